"""The state of each test of a campaign, and which one to run next.

A failure is reported only if it recurs. One replay confirms a group, since its other tests have shown the same effect. If that
replay passes, nothing follows for the others, and each of them is replayed.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import ORDERS, Fault, Order
from kubeproof.conformance.operators.harness.record import Denied, Record
from kubeproof.conformance.operators.oracles import Finding

NO_FAULT = "no fault"
TRIES = 3
"""How often a test is run until its fault counts as not reached."""
REPLAYS = 2
"""How often a failed test is replayed until its failure counts as not recurring."""


class Case(NamedTuple):
    """What identifies a test. Its text is the name that `--replay` takes."""

    faults: tuple[Fault, ...]
    order: Order

    @property
    def kinds(self) -> str:
        """The kinds of its faults."""
        return " + ".join(fault.kind for fault in self.faults) or NO_FAULT

    def __str__(self) -> str:
        name = " + ".join(map(str, self.faults)) or NO_FAULT
        return name if self.order == ORDERS[0] else f"{name} ({self.order})"


class Pass(NamedTuple):
    """What remains of a test that has passed. `accepted` has the id and the effect of each accepted finding.

    `hazards` has the properties that it has violated as a release of Kubernetes is known to.
    """

    notes: Sequence[str] = ()
    accepted: Sequence[tuple[str, str]] = ()
    denied: Sequence[Denied] = ()
    followers: Sequence[tuple[int, Fault]] = ()
    hazards: Sequence[str] = ()


class Failure(NamedTuple):
    """A run with findings that are not accepted. The first one decides its group."""

    record: Record
    broken: Mapping[str, int]
    findings: Sequence[Finding]


class Status(Enum):
    """How far a test is."""

    WAITING = auto()
    PASSED = auto()
    FAILED = auto()
    CONFIRMED = auto()
    NOT_REACHED = auto()


@dataclass(slots=True)
class Entry:
    """A test. A lower `rank` means a simpler fault."""

    case: Case
    rank: int
    status: Status = Status.WAITING
    tries: int = 0
    replays: int = 0
    is_running: bool = False
    passed: Pass | None = None
    failure: Failure | None = None


def _seldom_has_news(case: Case) -> bool:
    """Faults at writes in the second order run last, since a new group at the end would be replayed with idle processors."""
    return case.order != ORDERS[0] and len(case.faults) == 1 and case.faults[0].point is not None


class Ledger:
    """All tests of a campaign, in the order in which they were added."""

    def __init__(self) -> None:
        self.entries: dict[Case, Entry] = {}
        self._waiting: deque[Entry] = deque()
        self._failed: dict[Case, Entry] = {}
        self._doubted: set[str] = set()

    def add(self, cases: Iterable[Case]) -> list[Entry]:
        """Add tests, which then wait for their turn."""
        added = [self.entries.setdefault(case, Entry(case, len(self.entries))) for case in cases]
        self._waiting += sorted(added, key=lambda each: _seldom_has_news(each.case))
        return added

    def take(self) -> Entry | None:
        """The next test to run, if there is one now. Replays come first: they wait longest, and a limit may end the campaign."""
        for id_, members in self.groups().items():
            candidates = [each for each in members if each.status is Status.CONFIRMED or each.replays < REPLAYS]
            is_in_doubt = id_ in self._doubted and all(each.status is Status.FAILED for each in members)
            for each in candidates if is_in_doubt else candidates[:1]:
                if each.status is Status.FAILED and not each.is_running:
                    each.is_running = True
                    return each
        while self._waiting:
            each = self._waiting.popleft()
            if each.status is Status.WAITING and not each.is_running:
                each.is_running = True
                return each
        return None

    def groups(self) -> dict[str, list[Entry]]:
        """The failed tests by the id of their effect, the simplest first."""
        found: dict[str, list[Entry]] = {}
        for each in sorted(self._failed.values(), key=lambda each: each.rank):
            assert each.failure
            found.setdefault(each.failure.findings[0].id, []).append(each)
        return found

    def replayed(self, entry: Entry) -> None:
        """Record that a failed test has been replayed, before its outcome is."""
        assert entry.failure
        entry.replays += 1
        self._doubted.add(entry.failure.findings[0].id)

    def passed(self, entry: Entry, passed: Pass) -> None:
        """Record that a test has passed."""
        entry.status = Status.PASSED
        entry.passed = passed
        entry.failure = None
        self._failed.pop(entry.case, None)

    def failed(self, entry: Entry, failure: Failure, *, is_replay: bool = False) -> None:
        """Record a failure. It replaces a confirmed one only if it is confirmed, too."""
        if is_replay or entry.status is not Status.CONFIRMED:
            entry.status = Status.CONFIRMED if is_replay else Status.FAILED
            entry.passed = None
            entry.failure = failure
            self._failed[entry.case] = entry

    def undecided(self, entry: Entry) -> None:
        """Record that a test has shown nothing, and run it again unless it has had its tries."""
        entry.tries += 1
        entry.status = Status.WAITING if entry.tries < TRIES else Status.NOT_REACHED
        entry.failure = None
        self._failed.pop(entry.case, None)
        self._waiting.appendleft(entry)

    def having(self, *statuses: Status) -> list[Entry]:
        """The tests with one of these statuses."""
        return [each for each in self.entries.values() if each.status in statuses]
