"""The order in which facts are judged: that of one file, or one in which the files of several nodes can have happened.

The facts of a node keep their order. A fact that needs one of another node waits for it, so no clock is necessary.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from math import inf, isnan
from typing import NamedTuple

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.raft.facts import damage, lines, steps
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, Premature
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.trace.times import seconds
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Violation

_LOOK_BEHIND = 1000
"""So many facts after a violation are read to see whether the trace is damaged."""
_ENTRIES_AHEAD = 256
"""Without a clock, a node gets at most so far ahead of the others, whose entries it must not have forgotten yet."""
LINE_BITS = 40
"""The number of a fact has its line in so many bits, and its file above them."""


def line_of(number: int) -> int:
    """The line of a fact in its file."""
    return number & ((1 << LINE_BITS) - 1)


class Failure(Exception):
    """A fact is a violation, or cannot be judged."""

    def __init__(self, number: int, fact: lines.Fact, error: Violation | CannotBeJudged) -> None:
        self.number = number
        self.fact = fact
        self.error = error


class Order:
    """Gives the facts to the steps, and counts them. Its methods raise Failure."""

    def __init__(self, readers: Sequence[FactReader], *, merges: bool, clock_skew: float | None) -> None:
        versions = [each for reader in readers for each in reader.versions]
        self.count = 0
        self.skew = max((skew for _, skew in versions if skew is not None), default=None)
        if clock_skew is not None:
            self.skew = clock_skew
        self.is_exact = any(ordered for ordered, _ in versions)
        hooks = {hook for reader in readers for hook in reader.hooks}
        self.cluster = FactCluster(hooks, has_real_order=not merges or self.skew is not None)
        self._readers = readers
        self._merges = merges
        self._times: dict[lines.Id, float] = {}
        self._goes_back: tuple[int, lines.Fact] | None = None

    def _time(self, number: int, fact: lines.Fact) -> float:
        """The time of a fact; without one, that of the node's fact before. A time that goes back is noted."""
        last = self._times.get(fact.node, -inf)
        if fact.time is None or isnan(time := seconds(fact.time)):
            if last == -inf and self._merges:
                self.cluster.has_real_order = False
            return last
        if time < last and self._goes_back is None:
            self._goes_back = number, fact
        self._times[fact.node] = time
        return time

    def _failure(self, number: int, fact: lines.Fact, error: Violation | CannotBeJudged) -> Failure:
        # Threads read the clock before they take the lock of a file. If the file is ordered, its times prove nothing against it.
        if self._goes_back is None or self.is_exact or not isinstance(error, Violation):
            return Failure(number, fact, error)
        reason = "time: expected the facts of a node in the order of their times, but this one is older than the one before"
        return Failure(*self._goes_back, CannotBeJudged(f"{reason}; print them under one lock, or sort them"))

    def _reviewed(
        self, number: int, fact: lines.Fact, error: Violation | CannotBeJudged, following: Sequence[damage.Numbered]
    ) -> Failure:
        """A violation stands unless the facts after it show that the trace is damaged."""
        node = self.cluster.nodes.get(error.node) if isinstance(error, Violation) else None
        if node is not None and not isinstance(fact, lines.Start | lines.Append | lines.Snapshot):
            own = [each for each in following if str(each[1].node) == node.id]
            if found := damage.next_gap(node, own):
                return Failure(*found[0], found[1])
            if isinstance(fact, lines.Apply) and not self.is_exact and (late := damage.late_apply(node, (number, fact), own)):
                early = node.applied_line if late == number else number
                return Failure(early, fact, damage.out_of_order("the apply of an earlier entry", line_of(late)))
        if not self._merges:  # what comes too early may be the fact itself
            for each in following:
                self._time(*each)
        return self._failure(number, fact, error)

    # ---- one file

    def follow(self) -> None:
        """Judge the facts of the only file as they stand there."""
        cluster = self.cluster
        table = steps.STEPS
        facts = self._readers[0].facts
        count = 0
        try:
            for line, fact in facts:
                count += 1
                cluster.line = line
                if fact.time is not None:
                    self._time(line, fact)
                node = cluster.running.get(fact.node)
                if node is None:
                    steps.take(cluster, fact)
                else:
                    table[type(fact)](cluster, node, fact)
        except Premature as premature:
            raise self._search(line, fact, premature, facts) from None
        except (Violation, CannotBeJudged) as error:
            raise self._reviewed(line, fact, error, _first(facts)) from None
        finally:
            self.count = count

    def _search(self, line: int, fact: lines.Fact, premature: Premature, rest: Iterator[tuple[int, lines.Fact]]) -> Failure:
        """A fact lacks its cause. If that comes later in a file that may be out of order, the file is what is wrong."""
        cluster = self.cluster
        error = premature.explain(())
        latest = inf if self.skew is None or fact.time is None else self._times.get(fact.node, inf) + self.skew
        ignored: set[lines.Id] = set()
        for later_line, later in () if self.is_exact else rest:
            if later.node in ignored or isinstance(later, lines.Apply) or self._time(later_line, later) > latest:
                continue
            if later.node == fact.node and not _completes_write(later, fact):
                if isinstance(later, lines.Start | lines.Crash):
                    ignored.add(later.node)
                continue
            cluster.line = later_line
            try:
                steps.take(cluster, later)
            except CannotBeJudged as lack:
                return Failure(later_line, later, lack)
            except (Premature, Violation):
                if isinstance(later, lines.Start | lines.Append | lines.Snapshot):
                    ignored.add(later.node)
                continue
            cluster.line = line
            with suppress(Premature):
                with suppress(Violation, CannotBeJudged):
                    steps.take(cluster, fact)
                return Failure(line, fact, damage.out_of_order(premature.needs, later_line))
        return self._failure(line, fact, error)

    # ---- several files

    def merge(self) -> None:
        """Judge the facts of all files: by their times, else by the terms of their nodes, and always after their causes."""
        files = [_File(at << LINE_BITS, reader.facts) for at, reader in enumerate(self._readers)]
        waiting: dict[str, _Waiting] = {}
        files = [each for each in files if self._read(each)]
        try:
            while files:
                file = min(files, key=lambda each: (each.node in waiting, each.key))
                if self.skew is not None and file.node not in waiting:
                    self._require_in_time(waiting, file.next.time)
                if not self._advance(file, waiting):
                    files.remove(file)
                self._resume(waiting)
        except Failure as failure:
            following = [each[1:] for queue in waiting.values() for each in queue.facts]
            for file in files:
                following += [file.next[1:], *((file.first + line, fact) for line, fact in _first(file.facts))]
            following = [each for each in following if each[0] != failure.number]
            raise self._reviewed(failure.number, failure.fact, failure.error, following) from None
        if waiting:
            raise self._never(waiting)

    def _advance(self, file: _File, waiting: dict[str, _Waiting]) -> bool:
        """Judge the facts of a file that are equally early, until one has to wait. Returns whether the file has more."""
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
        file.node, file.next = str(fact.node), _Numbered(self._time(number, fact), number, fact)
        node = self.cluster.nodes.get(file.node)
        if node is None:
            file.key = file.next.time, fact.term if isinstance(fact, lines.Start) else 0, 0
        else:
            file.key = file.next.time, node.term, node.log.last // _ENTRIES_AHEAD
        return True

    def _try(self, numbered: _Numbered) -> Premature | None:
        self.cluster.line = numbered.number
        try:
            steps.take(self.cluster, numbered.fact)
        except Premature as premature:
            return premature
        except (Violation, CannotBeJudged) as error:
            raise self._failure(numbered.number, numbered.fact, error) from None
        self.count += 1
        return None

    def _resume(self, waiting: dict[str, _Waiting]) -> None:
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
        """A cause is not later than its effect, apart from the skew of the clocks."""
        for node, queue in waiting.items():
            if -inf < queue.facts[0].time < now - (self.skew or 0):
                raise self._never({node: queue}, waiting)

    def _never(self, waiting: dict[str, _Waiting], others: Container[str] = ()) -> Failure:
        """Facts wait for a cause that does not come. A damaged trace explains that better than a violation does."""
        failures = []
        for queue in waiting.values():
            time, number, fact = queue.facts[0]
            term = self.cluster.nodes[str(fact.node)].term if str(fact.node) in self.cluster.nodes else 0
            last = {str(node): each for node, each in self._times.items()}
            incomplete = [
                each.id
                for each in self.cluster.nodes.values()
                if each.up and each.term <= term and each.id not in waiting and each.id not in others
                if last.get(each.id, -inf) <= time + (self.skew or 0)
            ]
            failures.append((time, self._failure(number, fact, queue.premature.explain(incomplete))))
        return min(failures, key=lambda each: (isinstance(each[1].error, Violation), each[0]))[1]


def _completes_write(later: lines.Fact, fact: lines.Fact) -> bool:
    """Return whether a later fact of the same node may be the write by which it counts itself."""
    if isinstance(later, lines.Vote):
        return isinstance(fact, lines.Role) and later.term == fact.term
    return isinstance(later, lines.Stored)


def _first(facts: Iterator[damage.Numbered]) -> list[damage.Numbered]:
    """The next facts, as far as they can be read."""
    first: list[damage.Numbered] = []
    with suppress(InvalidInput):
        first.extend(islice(facts, _LOOK_BEHIND))
    return first


class _Numbered(NamedTuple):
    time: float
    number: int
    fact: lines.Fact


@dataclass(slots=True)
class _File:
    """`first` is the number of its line 0. `key` says how early its next fact is, which is one of `node`."""

    first: int
    facts: Iterator[tuple[int, lines.Fact]]
    next: _Numbered = field(init=False)
    node: str = ""
    key: tuple[float, int, int] = (0, 0, 0)


@dataclass(slots=True)
class _Waiting:
    """The facts of a node, of which the first waits."""

    premature: Premature
    facts: deque[_Numbered]
