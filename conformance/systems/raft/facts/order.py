"""Feeds the lines of `raft-facts` traces to the checker in causal order.

A single file is checked line by line (`Order.follow`). The files of several nodes are interleaved (`Order.merge`), and the
facts of each node keep their order. A fact that depends on another node, such as a commit whose entry no majority has stored
yet, raises `Premature` and waits in a queue until its cause has been read. So no common clock is necessary.

Before a violation is reported, the following facts are searched for signs that the trace is only damaged or out of order.
"""

from collections import deque
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from math import inf, isnan
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.facts import damage, lines, steps
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, Premature
from kubeproof.conformance.systems.raft.facts.machines import Clock
from kubeproof.conformance.systems.raft.facts.streams import FactStream
from kubeproof.conformance.systems.raft.trace.times import parse_timestamp
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, WrongEvent

_LOOKAHEAD = 1000
"""How many facts after a violation are read to find out whether the trace is damaged."""
_ENTRIES_AHEAD = 256
"""Without a clock, how many entries a node may get ahead of the others, so that their entries are not forgotten too early."""
LINE_BITS = 40
"""A fact's number has its line in this many low bits, and the index of its file above them."""


def extract_line(number: int) -> int:
    """Return the line within its file of the fact with this number."""
    return number & ((1 << LINE_BITS) - 1)


class Declarations(NamedTuple):
    """What the version lines and the options say about a trace."""

    is_ordered: bool
    clock: Clock
    quorums: list[lines.QuorumSizes]


class Failure(Exception):
    """Raised for a fact that is a violation or cannot be checked."""

    def __init__(self, number: int, fact: lines.Fact, error: WrongEvent | CannotBeJudged) -> None:
        self.number = number
        self.fact = fact
        self.error = error


class Order:
    """Passes the facts to their handlers in `steps`, and counts them. Its methods raise Failure."""

    def __init__(self, streams: Sequence[FactStream], declared: Declarations, *, merges: bool) -> None:
        self.count = 0
        self.skew = declared.clock.skew
        self.is_exact = declared.is_ordered
        hooks = {hook for stream in streams for hook in stream.hooks}
        ids = {id_ for stream in streams for id_ in stream.ids}
        has_real_order = not merges or self.skew is not None
        self.cluster = FactCluster(hooks, ids, declared.clock, declared.quorums, has_real_order=has_real_order)
        self._streams = streams
        self._merges = merges
        self._times: dict[lines.Id, float] = {}
        self._goes_back: tuple[int, lines.Fact] | None = None

    @property
    def has_times(self) -> bool:
        """Whether any fact so far has had a time."""
        return bool(self._times)

    def _track_time(self, number: int, fact: lines.Fact) -> float:
        """Return the time of a fact, or else that of the node's previous fact. Remember the first time that goes backwards."""
        last = self._times.get(fact.node, -inf)
        if fact.time is None or isnan(time := parse_timestamp(fact.time)):
            if last == -inf and self._merges:
                self.cluster.has_real_order = False
            return last
        if time < last and self._goes_back is None:
            self._goes_back = number, fact
        self._times[fact.node] = time
        return time

    def _build_failure(self, number: int, fact: lines.Fact, error: WrongEvent | CannotBeJudged) -> Failure:
        # Threads read the clock before they take the lock of a file. If the file is ordered, its times prove nothing against it.
        if self._goes_back is None or self.is_exact or not isinstance(error, WrongEvent):
            return Failure(number, fact, error)
        reason = "time: expected the facts of a node in the order of their times, but this one is older than the one before"
        return Failure(*self._goes_back, CannotBeJudged(f"{reason}; print them under one lock, or sort them"))

    def _review_error(
        self, number: int, fact: lines.Fact, error: WrongEvent | CannotBeJudged, following: Sequence[lines.Numbered]
    ) -> Failure:
        """Return the failure to report: the given error, unless the following facts reveal that the trace is damaged."""
        node = self.cluster.nodes.get(error.node) if isinstance(error, WrongEvent) else None
        own_facts = [numbered for numbered in following if node is not None and str(numbered[1].node) == node.id]
        if node is not None and lines.Snapshot not in self.cluster.hooks and not isinstance(fact, lines.Term | lines.Vote):
            since = [(number, fact), *own_facts] if str(fact.node) == node.id else own_facts
            if lack := damage.find_unlogged_snapshot(node, since):
                return Failure(*lack[0], lack[1])
        if node is not None and not isinstance(fact, lines.Start | lines.Append | lines.Snapshot):
            if gap := damage.find_next_gap(node, own_facts):
                return Failure(*gap[0], gap[1])
            if (
                isinstance(fact, lines.Apply)
                and not self.is_exact
                and (late := damage.find_delayed_apply(node, (number, fact), own_facts))
            ):
                early = node.applied_line if late == number else number
                return Failure(early, fact, damage.explain_out_of_order("the apply of an earlier entry", extract_line(late)))
        if not self._merges:  # what comes too early may be the fact itself
            for numbered in following:
                self._track_time(*numbered)
        return self._build_failure(number, fact, error)

    # ---- one file

    def follow(self) -> None:
        """Check the facts of a single file in the order of its lines."""
        cluster = self.cluster
        table = steps.STEPS
        facts = self._streams[0].facts
        count = 0
        try:
            for line, fact in facts:
                count += 1
                cluster.line = line
                if fact.time is not None:
                    self._track_time(line, fact)
                node = cluster.running.get(fact.node)
                if node is None:
                    steps.check_fact(cluster, fact)
                else:
                    table[type(fact)](cluster, node, fact)
        except Premature as premature:
            raise self._search_for_cause(line, fact, premature, facts) from None
        except (WrongEvent, CannotBeJudged) as error:
            raise self._review_error(line, fact, error, _read_ahead(facts)) from None
        finally:
            self.count = count

    def _search_for_cause(
        self, line: int, fact: lines.Fact, premature: Premature, rest: Iterator[tuple[int, lines.Fact]]
    ) -> Failure:
        """Search the rest of the file for a fact's missing cause. If it comes later, blame the file instead of the library."""
        cluster = self.cluster
        error = premature.explain(())
        if self.is_exact:
            return self._build_failure(line, fact, error)
        latest = inf if self.skew is None or fact.time is None else self._times.get(fact.node, inf) + self.skew
        ignored: set[lines.Id] = set()
        for later_line, later in rest:
            if later.node in ignored or isinstance(later, lines.Apply) or self._track_time(later_line, later) > latest:
                continue
            if later.node == fact.node and not _completes_write(later, fact):
                if isinstance(later, lines.Start | lines.Crash):
                    ignored.add(later.node)
                continue
            cluster.line = later_line
            try:
                steps.check_fact(cluster, later)
            except CannotBeJudged as lack:
                return Failure(later_line, later, lack)
            except Premature, WrongEvent:
                if isinstance(later, lines.Start | lines.Append | lines.Snapshot):
                    ignored.add(later.node)
                continue
            # Retry the fact. Any outcome but Premature means that `later` was its missing cause.
            cluster.line = line
            with suppress(Premature):
                with suppress(WrongEvent, CannotBeJudged):
                    steps.check_fact(cluster, fact)
                return Failure(line, fact, damage.explain_out_of_order(premature.needs, later_line))
        return self._build_failure(line, fact, error)

    # ---- several files

    def merge(self) -> None:
        """Check the facts of all files: ordered by their times, else by the terms of their nodes, and always after their
        causes.
        """
        files = [_File(at << LINE_BITS, stream.facts) for at, stream in enumerate(self._streams)]
        waiting: dict[str, _Waiting] = {}
        files = [source for source in files if self._read(source)]
        try:
            while files:
                file = min(files, key=lambda source: (source.node in waiting, source.key))
                if self.skew is not None and file.node not in waiting:
                    self._require_in_time(waiting, file.next.time)
                if not self._advance(file, waiting):
                    files.remove(file)
                self._resume(waiting)
        except Failure as failure:
            following = [queued[1:] for queue in waiting.values() for queued in queue.facts]
            for file in files:
                following += [file.next[1:], *((file.first + line, fact) for line, fact in _read_ahead(file.facts))]
            following = [numbered for numbered in following if numbered[0] != failure.number]
            raise self._review_error(failure.number, failure.fact, failure.error, following) from None
        if waiting:
            raise self._explain_missing_cause(waiting)

    def _advance(self, file: _File, waiting: dict[str, _Waiting]) -> bool:
        """Check a file's next facts while their sort key stays the same and none has to wait. Return whether the file has
        more.
        """
        key = file.key
        while True:
            if (queue := waiting.get(file.node)) is not None:
                queue.facts.append(file.next)
            elif (premature := self._try(file.next)) is not None:
                queue = waiting[file.node] = _Waiting(premature, deque((file.next,)))
            if not self._read(file):
                return False
            if queue is not None or file.key != key:
                return True

    def _read(self, file: _File) -> bool:
        """Read the next fact of a file, if there is one."""
        if (found := next(file.facts, None)) is None:
            return False
        number = file.first + found[0]
        fact = found[1]
        file.node = str(fact.node)
        file.next = _Numbered(self._track_time(number, fact), number, fact)
        node = self.cluster.nodes.get(file.node)
        if node is None:
            file.key = file.next.time, fact.term if isinstance(fact, lines.Start) else 0, 0
        else:
            file.key = file.next.time, node.term, node.log.last // _ENTRIES_AHEAD
        return True

    def _try(self, numbered: _Numbered) -> Premature | None:
        self.cluster.line = numbered.number
        try:
            steps.check_fact(self.cluster, numbered.fact)
        except Premature as premature:
            return premature
        except (WrongEvent, CannotBeJudged) as error:
            raise self._build_failure(numbered.number, numbered.fact, error) from None
        self.count += 1
        return None

    def _resume(self, waiting: dict[str, _Waiting]) -> None:
        """Retry the waiting facts until none makes progress."""
        before = -1
        while waiting and before != self.count:
            before = self.count
            for node, queue in list(waiting.items()):
                while queue.facts and (premature := self._try(queue.facts[0])) is None:
                    queue.facts.popleft()
                if not queue.facts:
                    del waiting[node]
                elif premature is not None:
                    queue.premature = premature

    def _require_in_time(self, waiting: dict[str, _Waiting], now: float) -> None:
        """Fail if a fact has waited for longer than the clock skew, since a cause cannot be later than its effect."""
        for node, queue in waiting.items():
            if -inf < queue.facts[0].time < now - (self.skew or 0):
                raise self._explain_missing_cause({node: queue}, waiting)

    def _explain_missing_cause(self, waiting: dict[str, _Waiting], others: Container[str] = ()) -> Failure:
        """Return the failure for facts whose cause never comes. Prefer a damaged trace to a violation, then the earliest."""
        failures = []
        for queue in waiting.values():
            time, number, fact = queue.facts[0]
            term = self.cluster.nodes[str(fact.node)].term if str(fact.node) in self.cluster.nodes else 0
            last = {str(node): last_time for node, last_time in self._times.items()}
            # The running nodes whose files may simply end too early to contain the cause.
            incomplete = [
                other.id
                for other in self.cluster.nodes.values()
                if other.up and other.term <= term and other.id not in waiting and other.id not in others
                if last.get(other.id, -inf) <= time + (self.skew or 0)
            ]
            failures.append((time, self._build_failure(number, fact, queue.premature.explain(incomplete))))
        return min(failures, key=lambda timed: (isinstance(timed[1].error, WrongEvent), timed[0]))[1]


def _completes_write(later: lines.Fact, fact: lines.Fact) -> bool:
    """Return whether a later fact of the same node may be the write by which it counts itself."""
    if isinstance(later, lines.Vote):
        return isinstance(fact, lines.Role) and later.term == fact.term
    return isinstance(later, lines.Stored)


def _read_ahead(facts: Iterator[lines.Numbered]) -> list[lines.Numbered]:
    """Read the next facts, up to the limit or a damaged line."""
    first: list[lines.Numbered] = []
    with suppress(InvalidInput):
        first.extend(islice(facts, _LOOKAHEAD))
    return first


class _Numbered(NamedTuple):
    time: float
    number: int
    fact: lines.Fact


@dataclass(slots=True)
class _File:
    """A file that is being merged. `first` is the number of its line 0. `node` and the sort `key` belong to its `next` fact."""

    first: int
    facts: Iterator[tuple[int, lines.Fact]]
    next: _Numbered = field(init=False)
    node: str = ""
    key: tuple[float, int, int] = (0, 0, 0)


@dataclass(slots=True)
class _Waiting:
    """The queued facts of a node. The first one waits for its cause, and blocks the others."""

    premature: Premature
    facts: deque[_Numbered]
