"""The work queue of a fault-injection campaign: the status of each test, and which one to run next.

A test starts as WAITING, and becomes PASSED, FAILED, or NOT_REACHED if several tries do not trigger its fault. A real process
is not deterministic, so a failure is reported only if a replay fails, too (CONFIRMED).

Failed tests with the same effect form a group, and one failing replay confirms the whole group. If that replay passes, nothing
follows for the other tests, and each of them is replayed. A standby may only be slow to take over, so where one has left a state
wrong, a replay stands only for the tests with the same kind of fault.
"""

from collections import Counter, deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple

from kubeproof.conformance.operators.effects import Effect, identify
from kubeproof.conformance.operators.harness.inputs import ORDERS, Fault, FaultKind, Order
from kubeproof.conformance.operators.harness.record import Denied, FaultLimit, Record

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


class Accepted(NamedTuple):
    """An effect in a test, with the `id` in the plan that accepts it, and the step in which it begins."""

    id: str
    effect: str
    step: int | None


class Pass(NamedTuple):
    """The summary that is kept of a passed test.

    `followers` are the possible second faults, each with its distance in writes. `hazards` has the properties that it violated
    in a way that is known of released Kubernetes, or for an operator the ids of those hazards.
    """

    notes: Sequence[str] = ()
    accepted: Sequence[Accepted] = ()
    denied: Sequence[Denied] = ()
    followers: Sequence[tuple[int, Fault]] = ()
    hazards: Sequence[str] = ()
    retry_s: float = 0.0
    """The delay of a retry for which not even the patience of a replay was enough."""
    is_event_refused: bool = False
    limits: Sequence[tuple[FaultLimit, FaultKind]] = ()
    keys: Sequence[str] = ()
    """The keys of its findings that `--accepted` lists."""
    ended_in_step: int | None = None
    """The step in which a finding with an excuse has ended it."""

    @property
    def has_excuse(self) -> bool:
        """Whether it has passed only because its findings are accepted or known."""
        return bool(self.accepted or self.hazards or self.keys)


class Failure(NamedTuple):
    """A run with findings that are not accepted. The first one decides its group."""

    record: Record
    broken: Mapping[str, Sequence[int]]
    findings: Sequence[Effect]


class Status(Enum):
    """The progress of a test."""

    WAITING = auto()
    PASSED = auto()
    FAILED = auto()
    CONFIRMED = auto()
    NOT_REACHED = auto()


DECIDED = Status.PASSED, Status.FAILED, Status.CONFIRMED


@dataclass(slots=True)
class Entry:
    """A test. A lower `rank` means a simpler fault."""

    case: Case
    rank: int
    status: Status = Status.WAITING
    tries: int = 0
    replays: int = 0
    is_running: bool = False
    was_starved: bool = False
    passed: Pass | None = None
    failure: Failure | None = None

    @property
    def is_cut_short(self) -> bool:
        """Whether it has passed, although a finding with an excuse has kept it from its last state."""
        return self.passed is not None and self.passed.ended_in_step is not None

    @property
    def has_reached_end(self) -> bool:
        """Whether the run that has decided it has taken all steps."""
        if self.failure:
            return self.failure.record.ending.reason == "completed"
        return self.passed is not None and not self.is_cut_short

    @property
    def limits(self) -> Sequence[tuple[FaultLimit, FaultKind]]:
        """The limits that have ended its faults in the run that has decided it."""
        if self.failure:
            return self.failure.record.limits
        return self.passed.limits if self.passed else ()


def _is_low_priority(case: Case) -> bool:
    """Whether a test seldom finds a new group: it has a fault at a write, in the second order.

    Such tests run last, since a group that is found at the very end is replayed while other processors are idle.
    """
    return case.order != ORDERS[0] and len(case.faults) == 1 and case.faults[0].point is not None


def _sort_by_promise(entries: Sequence[Entry]) -> list[Entry]:
    """Return tests in the order in which they are likely to find something new. Pairs keep theirs.

    The kinds of fault take turns. Within a kind, each verb and resource comes once before any comes again, and the operator's
    start comes last. Of the updates of one object in a step the last comes first, since no later one repairs its loss.
    """
    if any(len(entry.case.faults) != 1 for entry in entries):
        return [*entries]
    counts = Counter[object]()
    repetitions = {}
    last = {_identify_series(entry.case): entry for entry in entries}
    for entry in sorted(entries, key=lambda entry: entry is not last[_identify_series(entry.case)]):
        [fault] = entry.case.faults
        sort = fault.kind, fault.point[1:3] if fault.point else fault.resource
        counts[sort] += 1
        repetitions[entry.case] = _is_low_priority(entry.case), fault.step == 0, counts[sort]
    turns = {}
    for case in sorted(repetitions, key=repetitions.__getitem__):
        counts[case.kinds] += 1
        turns[case] = counts[case.kinds] > 1 and _is_low_priority(case), counts[case.kinds]
    return sorted(entries, key=lambda entry: turns[entry.case])


def _identify_series(case: Case) -> Case:
    """Return what the tests at repetitions of one update have in common."""
    [fault] = case.faults
    if not fault.point or fault.point.verb not in ("update", "patch"):
        return case
    return case._replace(faults=(fault._replace(point=fault.point._replace(number=0)),))


def _select_representatives(members: Sequence[Entry]) -> list[Entry]:
    """Return the simplest test of a group, and the simplest of each kind in which a standby may only have been slow."""
    simplest: dict[str, Entry] = {}
    for entry in members:
        assert entry.failure
        record = entry.failure.record
        may_be_slow = record.has_standby and record.ending.reason == "unexpected-state"
        simplest.setdefault(entry.case.kinds if may_be_slow else "", entry)
    return [*simplest.values()]


class Ledger:
    """All tests of a campaign, in the order in which they were added."""

    def __init__(self) -> None:
        self.entries: dict[Case, Entry] = {}
        self._waiting: deque[Entry] = deque()
        self._failed: dict[Case, Entry] = {}
        self._doubted: set[str] = set()
        self._started_kinds: set[str] = set()

    def add(self, cases: Iterable[Case]) -> list[Entry]:
        """Add tests, which then wait for their turn."""
        added = [self.entries.setdefault(case, Entry(case, len(self.entries))) for case in cases]
        self._waiting += _sort_by_promise(added)
        return added

    def take(self) -> Entry | None:
        """Return the next test to run, if any.

        Once each kind of fault has had a test, replays come first: they wait longest, and a limit may end the campaign.
        """
        if self._waiting and self._waiting[0].case.kinds not in self._started_kinds:
            return self._take_waiting() or self._take_replay()
        return self._take_replay() or self._take_waiting()

    def _take_replay(self) -> Entry | None:
        for id_, members in self.group_failures().items():
            candidates = [entry for entry in members if entry.status is Status.CONFIRMED or entry.replays < REPLAYS]
            is_in_doubt = id_ in self._doubted and all(entry.status is Status.FAILED for entry in members)
            if not is_in_doubt and self._may_get_simpler(members[0]):
                continue
            if not is_in_doubt:
                candidates = _select_representatives(candidates)
            for entry in candidates:
                if entry.status is Status.FAILED and not entry.is_running:
                    entry.is_running = True
                    return entry
        return None

    def _may_get_simpler(self, failed: Entry) -> bool:
        """Whether a simpler fault at the same write is being tested. It probably has the same effect, and saves this replay."""
        points = [fault.point for fault in failed.case.faults]
        running = (entry for entry in self.entries.values() if entry.is_running and entry.status is Status.WAITING)
        return any(points) and any(
            entry.rank < failed.rank and [fault.point for fault in entry.case.faults] == points for entry in running
        )

    def _take_waiting(self) -> Entry | None:
        while self._waiting:
            entry = self._waiting.popleft()
            self._started_kinds.add(entry.case.kinds)
            if entry.status is Status.WAITING and not entry.is_running:
                entry.is_running = True
                return entry
        return None

    def group_failures(self) -> dict[str, list[Entry]]:
        """Return the failed tests by the id of their effect, the simplest first."""
        found: dict[str, list[Entry]] = {}
        for entry in sorted(self._failed.values(), key=lambda entry: entry.rank):
            assert entry.failure
            found.setdefault(identify(entry.failure.findings[0]), []).append(entry)
        return found

    def group_accepted(self) -> dict[str, list[tuple[Case, Accepted]]]:
        """Return the accepted effects with their tests, by the id in the plan."""
        found: dict[str, list[tuple[Case, Accepted]]] = {}
        for entry in self.entries.values():
            for accepted in entry.passed.accepted if entry.passed else ():
                found.setdefault(accepted.id, []).append((entry.case, accepted))
        return found

    def mark_replayed(self, entry: Entry) -> None:
        """Count a replay of a failed test. Call this before recording the replay's outcome."""
        assert entry.failure
        entry.replays += 1
        self._doubted.add(identify(entry.failure.findings[0]))

    def mark_passed(self, entry: Entry, passed: Pass) -> None:
        """Record that a test has passed."""
        entry.status = Status.PASSED
        entry.passed = passed
        entry.failure = None
        self._failed.pop(entry.case, None)

    def mark_failed(self, entry: Entry, failure: Failure, *, is_replay: bool = False) -> None:
        """Record a failure. It replaces a confirmed one only if it is confirmed, too."""
        if is_replay or entry.status is not Status.CONFIRMED:
            entry.status = Status.CONFIRMED if is_replay else Status.FAILED
            entry.passed = None
            entry.failure = failure
            self._failed[entry.case] = entry

    def mark_undecided(self, entry: Entry) -> None:
        """Record that a run was inconclusive, and queue the test again unless its tries are used up."""
        entry.tries += 1
        entry.status = Status.WAITING if entry.tries < TRIES else Status.NOT_REACHED
        entry.failure = None
        self._failed.pop(entry.case, None)
        self._waiting.appendleft(entry)

    def list_with_status(self, *statuses: Status) -> list[Entry]:
        """Return the tests with one of these statuses."""
        return [entry for entry in self.entries.values() if entry.status in statuses]
