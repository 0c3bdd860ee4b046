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
from kubeproof.conformance.systems.raft.facts import lines, steps
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, Premature
from kubeproof.conformance.systems.raft.facts.reader import FactReader
from kubeproof.conformance.systems.raft.trace.times import seconds
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Violation

_NEXT_TIMES = 100
LINE_BITS = 40
"""The number of a fact has its line in so many bits, and its file above them."""


class Failure(Exception):
    """A fact is a violation, or cannot be judged."""

    def __init__(self, number: int, fact: lines.Fact, error: Violation | CannotBeJudged) -> None:
        self.number = number
        self.fact = fact
        self.error = error


class Order:
    """Gives the facts to the steps, and counts them. Its methods raise Failure."""

    def __init__(self, readers: Sequence[FactReader], *, merges: bool) -> None:
        versions = [each for reader in readers for each in reader.versions]
        self.count = 0
        self.skew = max((skew for _, skew in versions if skew is not None), default=None)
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
        if self._goes_back is None or not isinstance(error, Violation):
            return Failure(number, fact, error)
        reason = "time: expected the facts of a node in the order of their times, but this one is older than the one before"
        return Failure(*self._goes_back, CannotBeJudged(f"{reason}; print them under one lock, or sort them"))

    # ---- one file

    def follow(self) -> None:
        """Judge the facts of the only file as they stand there."""
        cluster, table, facts = self.cluster, steps.STEPS, self._readers[0].facts
        count = 0
        try:
            for count, (line, fact) in enumerate(facts, 1):  # noqa: B007 - the count is wanted however the loop ends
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
            with suppress(InvalidInput):
                self._look_at_next_times(facts)
            raise self._failure(line, fact, error) from None
        finally:
            self.count = count

    def _look_at_next_times(self, facts: Iterator[tuple[int, lines.Fact]]) -> None:
        """What comes too early may be the fact at hand: those after it show that."""
        for line, fact in islice(facts, _NEXT_TIMES if self._times else 0):
            self._time(line, fact)

    def _search(self, line: int, fact: lines.Fact, premature: Premature, rest: Iterator[tuple[int, lines.Fact]]) -> Failure:
        """A fact lacks its cause. If that comes later in a file that may be out of order, the file is what is wrong."""
        cluster, error = self.cluster, premature.explain(())
        latest = inf if self.skew is None or fact.time is None else self._times.get(fact.node, inf) + self.skew
        ignored = {fact.node}
        for later_line, later in () if self.is_exact else rest:
            if later.node in ignored or self._time(later_line, later) > latest:
                continue
            cluster.line = later_line
            try:
                steps.take(cluster, later)
            except CannotBeJudged as damage:
                return Failure(later_line, later, damage)
            except (Premature, Violation):
                if isinstance(later, lines.Start | lines.Append | lines.Snapshot):
                    ignored.add(later.node)
                continue
            cluster.line = line
            with suppress(Premature):
                with suppress(Violation):
                    steps.take(cluster, fact)
                return Failure(line, fact, _out_of_order(premature.needs, later_line))
        return self._failure(line, fact, error)

    # ---- several files

    def merge(self) -> None:
        """Judge the facts of all files: by their times, else by the terms of their nodes, and always after their causes."""
        files = [_File(at << LINE_BITS, reader.facts) for at, reader in enumerate(self._readers)]
        waiting: dict[str, _Waiting] = {}
        files = [each for each in files if self._read(each)]
        while files:
            file = min(files, key=lambda each: (each.node in waiting, each.key))
            next_ = file.next
            if self.skew is not None and file.node not in waiting:
                self._require_in_time(waiting, next_.time)
            if file.node in waiting:
                waiting[file.node].facts.append(next_)
            elif (premature := self._try(next_)) is not None:
                waiting[file.node] = _Waiting(premature, deque((next_,)))
            elif waiting:
                self._resume(waiting)
            if not self._read(file):
                files.remove(file)
        if waiting:
            raise self._never(waiting)

    def _read(self, file: _File) -> bool:
        """Read the next fact of a file, if there is one."""
        if (found := next(file.facts, None)) is None:
            return False
        number, fact = file.first + found[0], found[1]
        file.node, file.next = str(fact.node), _Numbered(self._time(number, fact), number, fact)
        node = self.cluster.nodes.get(file.node)
        file.key = file.next.time, getattr(fact, "term", 0) or 0 if node is None else node.term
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
        while before != self.count:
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


def _out_of_order(needs: str, line: int) -> CannotBeJudged:
    return CannotBeJudged(
        f"expected {needs} before this fact, but it takes until line {line}: the lines of the nodes are out of order "
        '(--merge orders them), or a hook prints too late. If neither can be, say "ordered":true in the version line'
    )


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
    key: tuple[float, int] = (0, 0)


@dataclass(slots=True)
class _Waiting:
    """The facts of a node, of which the first waits."""

    premature: Premature
    facts: deque[_Numbered]
