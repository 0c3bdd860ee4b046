"""Collects the timeline of one operator test, and passes each write to the check of the invariants.

The timeline has the steps, faults, process starts and exits, error responses and the operator's output. Each entry notes its
position among the cluster's writes, so that a report can interleave the two. Output is capped, since an operator in a hot loop
may print without end. `Ended` is the exception by which any part of the harness stops a test early.
"""

from collections import Counter, deque
from typing import Literal

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.server import only_updates_times
from kubeproof.conformance.operators.harness.inputs import FaultKind, OperatorTest
from kubeproof.conformance.operators.harness.record import (
    OPERATOR,
    Ending,
    Entry,
    ErrorResponse,
    FailedRequest,
    FaultLimit,
    HandlerRun,
    Key,
    OnlineChecker,
    Reason,
    RequestName,
    Status,
)
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.timeline.handler_runs import read_handler_run
from kubeproof.conformance.operators.harness.timeline.reconcile_errors import ErrorReader
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.systems.kubernetes.objects.fields import items

LINES_MAX = 400
"""How many log lines and error responses are kept from the start of each step, and again from the end of the test."""
REPORTS_MAX = 10_000
"""How many of the last errors of reconciles are kept, and how many runs of handlers. A test that reaches it has a gap."""


class Ended(Exception):
    """Stops a test early, with the reason."""

    def __init__(self, ending: Ending) -> None:
        super().__init__(ending.message)
        self.ending = ending


class Log:
    """What a test has observed in addition to the writes, which the cluster records."""

    def __init__(self, cluster: Cluster, test: OperatorTest, judge: OnlineChecker | None, title: str) -> None:
        self.title = title
        """The name of the tested command in messages."""
        self.rests: dict[tuple[int, int], None] = {}
        """The step and the number of writes at each moment of rest, as in `Record.rests`."""
        self.observed: set[tuple[int, str]] = set()
        self.warnings: dict[str, None] = {}
        self.silences_s: list[float] = []
        """How long the operator was idle before each of its writes."""
        self.failed: dict[tuple[int, RequestName], FailedRequest] = {}
        """By step and request, those whose last attempt has failed."""
        self.errors: dict[ErrorResponse, None] = {}
        self.reconciles = ErrorReader()
        self.handler_runs = deque[HandlerRun](maxlen=REPORTS_MAX)
        self.limits: list[tuple[FaultLimit, FaultKind]] = []
        self.judged = 0
        """The number of writes that have been checked."""
        self._cluster = cluster
        self._test = test
        self._judge = judge
        self._objects = dict(cluster.objects)
        self._entries: list[tuple[int, Entry]] = []
        self._latest = deque[tuple[int, Entry]](maxlen=LINES_MAX)
        self._count = 0
        self._has_dropped_errors = False
        self._lines = Counter[int]()
        self._writes = Counter[int]()

    @property
    def timeline(self) -> tuple[Entry, ...]:
        """All entries that were kept, in their order."""
        return tuple(entry for _, entry in sorted([*self._entries, *self._latest]))

    @property
    def gaps(self) -> tuple[Gap, ...]:
        """A gap if reports may have been dropped, since one of them may have shown a failure that lasts."""
        if not self._has_dropped_errors and len(self.handler_runs) < REPORTS_MAX:
            return ()
        problem = f"{self.title} has logged {REPORTS_MAX:,} errors or runs of handlers in one test, so only the last were checked"
        return (Gap(GapKind.LIMIT, f"{problem}; let it log less, or shorten the plan", (), limit=Limit.SIZE),)

    def name(self, replica: Replica) -> str:
        """Return the name of a replica in messages."""
        return self._test.name_replica(replica.number, self.title)

    def note_role(self, replica: Replica, text: str, status: Status) -> None:
        """Add an entry about a lock, if the test has replicas that compete for it."""
        if self._test.has_rivals:
            self.note("lease", text, replica, None if replica.is_killed or replica.is_paused else status)

    def note(
        self,
        kind: Literal["step", "fault", "process", "lease", "error", "log", "stub", "violation"],
        text: str,
        replica: Replica | int = 0,
        status: Status | None = None,
    ) -> None:
        """Add an entry."""
        step = self._cluster.step
        number = replica if isinstance(replica, int) else replica.number
        self._count += 1
        if kind == "log" and not self._test.faults:
            moment = step, len(self._cluster.writes), self._cluster.wall.read()
            self.reconciles.read(text, *moment)
            self._has_dropped_errors |= len(self.reconciles.errors) > REPORTS_MAX
            del self.reconciles.errors[:-REPORTS_MAX]
            if run := read_handler_run(text, *moment):
                self.handler_runs.append(run)
        is_line = kind in ("log", "error", "stub")
        if is_line:
            self._lines[step] += 1
        entry = Entry(step, len(self._cluster.writes), kind, text, number, status)
        if is_line and self._lines[step] > LINES_MAX:
            self._latest.append((self._count, entry))
        else:
            self._entries.append((self._count, entry))

    def note_failure(self, request: RequestName, code: int, message: str) -> None:
        """Note a failure after which the operator should send its request again."""
        step = self._cluster.step
        earlier = self.failed.get((step, request))
        attempts = earlier.attempts + 1 if earlier else 1
        self.failed[step, request] = FailedRequest(step, request, code, message, attempts, len(self._cluster.writes))

    def note_success(self, request: RequestName) -> None:
        """Note that a request needs no further attempt."""
        self.failed.pop((self._cluster.step, request), None)
        if self.reconciles.errors:
            namespace, _, name = request.target.rpartition("/")
            target = self._objects.get(Key(request.resource.partition("/")[0], namespace, name), {})
            owners = [owner["name"] for owner in items(target, "metadata", "ownerReferences")]
            self.reconciles.note_reconcile([name, *owners], self._cluster.step)

    def note_limit(self, limit: FaultLimit, kind: FaultKind) -> None:
        """Note that a waiting time or a count has ended a fault."""
        self.limits.append((limit, kind))

    def warn(self, text: str) -> None:
        """Note something that the cluster has omitted."""
        self.warnings[text] = None

    def count_operator_writes(self) -> int:
        """Return the number of the operator's writes in this step that have been checked."""
        return self._writes[self._cluster.step]

    def check_new_writes(self) -> bool:
        """Check the invariants after each new write. Returns whether one has changed more than timestamps. Raises Ended."""
        has_changed = False
        for write in self._cluster.writes[self.judged :]:
            self.judged += 1
            if write.actor == OPERATOR:
                self._writes[write.step] += 1
            has_changed = has_changed or not only_updates_times(write.old, write.new)
            if write.new:
                self._objects[write.key] = write.new
            else:
                self._objects.pop(write.key, None)
            if self._judge and (names := tuple(self._judge.violated(self._objects, write))):
                message = f"{', '.join(names)} does not hold after the {write.verb} of {write.key} by {write.actor}"
                raise Ended(Ending("invariant", write.step, message, names))
        return has_changed

    def make_ending(self, reason: Reason, problem: str, replica: Replica | None = None) -> Ended:
        """Return the exception that ends the test, with the last output of a replica."""
        if replica:
            output = replica.process.read_last_output()
            problem += f"; its last output: {output}" if output else "; it has printed nothing"
        return Ended(Ending(reason, self._cluster.step, problem))
