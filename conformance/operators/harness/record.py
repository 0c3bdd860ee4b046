"""The output types of the operator harness: everything that was observed in one test.

A `Record` has the converged state after each step, every write with its author, a timeline of faults and log lines, and the
reason why the test ended. The oracles check it, faults/ derives further tests from it, and reports quote it. It consists of
plain values, so that a worker process can return it.

`OnlineChecker` is the callback through which the caller can end a step or a test early.
"""

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import Literal, NamedTuple, Protocol

from kubeproof.conformance.operators.harness.inputs import THE_OPERATOR, FaultKind, OperatorTest, Point
from kubeproof.conformance.operators.harness.surroundings import Stub
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Served, Write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.strategy import Object

OPERATOR = "operator"
USER = "user"
OTHER_PARTY = "another party"
"""Actors. The others are built-in components, named by their user agents."""
SKIPPED = "the step is skipped: "
"""The start of the entry about an optional step that was rejected."""
WORKLOADS = "deployments.apps", "statefulsets.apps", "daemonsets.apps"
FaultLimit = Literal[
    "patience",
    "silence",
    "stale_writes",
    "horizon",
    "refused_webhook",
    "missed_events",
    "lease",
    "write_in_flight",
    "errors",
    "resyncs",
]
"""The waiting times and counts that can end a fault. operators/limits.py describes them."""


class Key(NamedTuple):
    """Identifies an object. `resource` is as kubectl has it: pods, statefulsets.apps."""

    resource: str
    namespace: str
    name: str

    @property
    def kind(self) -> str:
        """The plural, as a Write has it. A custom kind keeps its group, since a built-in one may have the same plural."""
        plural, _, group = self.resource.partition(".")
        return plural if "." not in group or group.endswith(".k8s.io") else self.resource

    def __str__(self) -> str:
        return f"{self.resource} {self.namespace}/{self.name}" if self.namespace else f"{self.resource} {self.name}"


State = Mapping[Key, Object | None]
"""The objects that were written since the setup, with None for a deleted one of the setup. They are shared: do not mutate.

Events, Leases, other locks of leader election and allocated addresses are neither in states nor in writes.
"""


class RecordedWrite(NamedTuple):
    """A write as a test keeps it: with its step, and with its request only if the operator has sent that.

    `old` and `new` are as in a Write.
    Writes of the operator have the number of their `replica`, from 1, and the first of each request has a `point`.
    `hits_newer_uid` marks the deletion of an object of which that replica has observed only a predecessor with the same name.
    `controller` is the sender as its user agent names it. The replica has certainly `observed` so many of the test's writes.
    """

    step: int
    actor: str
    verb: str
    key: Key
    old: Object | None
    new: Object | None
    replica: int = 0
    point: Point | None = None
    hits_newer_uid: bool = False
    controller: str = ""
    observed: int = 0
    is_by_former_leader: bool = False
    request: Request = NO_REQUEST

    @property
    def starts_rollout(self) -> bool:
        """Whether it gives a built-in workload its first pod template, or another one."""
        if not self.new or self.key.resource not in WORKLOADS:
            return False
        return not self.old or self.old["spec"].get("template") != self.new["spec"].get("template")

    def to_write(self) -> Write:
        """Return it in the form that rules have. Only a write of the tested component has an actor."""
        return Write(self.controller, self.key.kind, self.old, self.new)


def build_history(setup: Mapping[Key, Object], writes: Sequence[RecordedWrite]) -> History:
    """Return the history of a test. The state with the number N is the one before the write with the index N."""
    history = History()
    history.start_from((key.kind, value) for key, value in setup.items())
    for write in writes:
        history.add(write.to_write())
    return history


class RecordedRequest(NamedTuple):
    """A request of the leader. It `has_target` if the object that it names exists, and `can_touch` if `touch` finds an object."""

    point: Point
    has_target: bool = False
    can_touch: bool = False
    is_in_webhook: bool = False


class Exchange(NamedTuple):
    """A request of a replica, with the number of writes when it was served. Only a write keeps its `response`."""

    position: int
    request: Request
    code: int
    response: object = None


class RequestName(NamedTuple):
    """What the attempts of a request have in common. `target` is NAMESPACE/NAME, as far as it has these."""

    verb: str
    resource: str
    target: str = ""

    def __str__(self) -> str:
        return " ".join(filter(None, self))


class FailedRequest(NamedTuple):
    """A request that has not succeeded in its step since its `attempts`. The last of them came after `position` writes."""

    step: int
    request: RequestName
    code: int
    message: str
    attempts: int
    position: int


class ReconcileError(NamedTuple):
    """An error that the operator has logged in a reconcile, after `position` writes. The log may lack the three names.

    If it `is_returned`, the reconcile has ended with it. Otherwise the operator has only logged it.
    """

    step: int
    position: int
    time_s: float
    controller: str
    namespace: str
    name: str
    text: str
    is_returned: bool = True
    delay_s: float | None = None
    """The time until its retry: infinite if there is none or if the log cannot tell, and None under controller-runtime."""
    is_silent_until_retry: bool = False
    """Whether the operator chooses that time and logs no retry, so that only a later request or success shows one."""

    @property
    def subject(self) -> tuple[str, str, str]:
        """The controller and its object."""
        return self.controller, self.namespace, self.name


class HandlerRun(NamedTuple):
    """A run of one of kopf's handlers that has ended after `position` writes. Its `kind` is a word such as `timer`."""

    step: int
    position: int
    time_s: float
    kind: str
    id: str
    namespace: str
    name: str
    failure: str
    """What kopf says of it, or "" if it has succeeded."""
    delay_s: float | None = None
    """The time until its retry: infinite if there is none, and None if kopf does not say."""

    @property
    def subject(self) -> tuple[str, str, str, str]:
        """The handler and its object."""
        return self.kind, self.id, self.namespace, self.name


class ErrorResponse(NamedTuple):
    """An error that a replica has got for a write or a list after `position` writes, from the API server or by a fault.

    The `key` has a name only if the path of the request has one. `fields` are those that validation has rejected.
    """

    step: int
    position: int
    verb: str
    key: Key
    subresource: str
    code: int
    fields: tuple[str, ...] = ()


Status = Literal["runs", "leads", "paused", "ended"]
"""What a replica is doing. It `leads` while it holds a lock."""


class Entry(NamedTuple):
    """Something that has happened after `position` writes.

    It is a step of the plan, a fault, the start or end of a process, a change of a lock's holder, an error response to the
    operator, a line of its log or of a stub's, or a violation. If it changes the `status` of its replica, it has the new one.
    """

    step: int
    position: int
    kind: Literal["step", "fault", "process", "lease", "error", "log", "stub", "violation"]
    text: str
    replica: int = 0
    status: Status | None = None


class Denied(NamedTuple):
    """A request that RBAC has denied to the operator. `resource` includes a subresource."""

    verb: str
    group: str
    resource: str
    namespace: str


class Webhook(NamedTuple):
    """An admission webhook, or the conversion webhook of the resource with this name. Configurations may share a name."""

    name: str
    url: str


class Lock(NamedTuple):
    """A Lease or another lock that the operator has held from `step` on. `duration_s` is 0 if it has none."""

    key: Key
    kind: str
    holder: str
    duration_s: float
    step: int
    is_for_life: bool = False
    """Whether it lasts as long as the pod that owns it, which is then its `holder`."""

    @property
    def is_personal(self) -> bool:
        """Whether it is named after its holder, so that each replica has its own."""
        return self.key.name.endswith(self.holder)

    @property
    def is_contested(self) -> bool:
        """Whether replicas compete for it when they start."""
        return self.step == 0 and not self.is_personal

    def __str__(self) -> str:
        return format_object_name(self.kind, self.key.name, self.key.namespace)


class Cut(NamedTuple):
    """What a leader has done when it was cut off from its locks, of which `lock` lasts longest."""

    lock: Lock
    position: int | None = None
    """The number of writes when the lock had expired and the operator had work. None if it has exited, or the step failed."""
    active_s: float | None = None
    """The time from its last renewal to its first write request after that."""
    cause: Literal["release", "timers"] | None = None
    """Why it was late, if client-go can be so, too: it was trying to release the lock, or its renew deadline was to come."""
    is_overdue: bool = False
    """Whether the test has missed the moment of the expiry."""
    replica: int = 0
    end: int | None = None
    """The number of writes when the cut had ended."""

    def list_late_writes(self, writes: Sequence[RecordedWrite]) -> list[RecordedWrite]:
        """Return the operator's writes, among those of its test, that a successor could have met."""
        if self.position is None:
            return []
        return [write for write in writes[self.position : self.end] if (write.actor, write.replica) == (OPERATOR, self.replica)]


class Term(NamedTuple):
    """A replica has acquired a lock in a step, after `position` writes. Until then it `has_waited` as a standby, or started."""

    replica: int
    lock: Lock
    step: int
    position: int
    has_waited: bool = False


BreachCause = Literal[
    "standby-writes",
    "early-release",
    "same-identity",
    "early-takeover",
    "foreign-release",
    "other-lock",
    "no-campaign",
    "no-acquisition",
    "failed-holder",
    "not-ready",
    "not-live",
    "no-webhook",
]


class Breach(NamedTuple):
    """Something that a replica has done against the rules of an election. If it is a write, that has a `resource`."""

    cause: BreachCause
    message: str
    step: int
    resource: str = ""


Reason = Literal["completed", "no-start", "exit", "no-convergence", "no-leader", "step-rejected", "invariant", "unexpected-state"]


class Ending(NamedTuple):
    """Why a test has ended, in which step, and a one-line message. `invariants` has the names of the violated ones."""

    reason: Reason
    step: int
    message: str = ""
    invariants: tuple[str, ...] = ()


class Witness(NamedTuple):
    """The evidence that a rule, a specification or the reference has against a test, after `position` of its writes."""

    position: int
    write: RecordedWrite | None = None
    """The next write, if that is what is wrong."""
    values: tuple[Object, ...] = ()
    """The objects of the finding, as they were checked."""


RuleFinding = Finding[Key, Witness]


def find_witness(finding: AnyFinding) -> Witness | None:
    """Return the witness among the evidence of a finding."""
    return next((evidence for evidence in finding.evidence if isinstance(evidence, Witness)), None)


class Record(NamedTuple):
    """All that one test has observed."""

    test: OperatorTest
    ending: Ending
    states: tuple[State | None, ...] = ()
    """The converged state before the first step, and after each. None where a step was joined with the next one."""
    writes: tuple[RecordedWrite, ...] = ()
    timeline: tuple[Entry, ...] = ()
    reached: tuple[int | None, ...] = ()
    """For each fault the number of writes before it; None if it has not happened."""
    denied: tuple[Denied, ...] = ()
    startup: frozenset[str] = frozenset()
    """What the operator had done before the first step: the resources that it watched, and whether it led."""
    observed: frozenset[tuple[int, str]] = frozenset()
    """Each step with the resources of which the operator got events in it."""
    stale_lists: Mapping[str, int] = {}
    """The resources that it has listed with resourceVersion=0, which allows a stale response, each with the first such step."""
    elects_leader: bool = False
    listeners: tuple[tuple[str, int], ...] = ()
    """The addresses and ports on which it listened, if the test has no faults."""
    fixed_ports: tuple[int, ...] = ()
    """The ports among them that every replica would take. Tests of such an operator cannot run at the same time."""
    webhook_calls: int = 0
    warnings: tuple[str, ...] = ()
    """What the cluster has omitted: webhooks that were not called, and fields that the reference only stores."""
    longest_silence_s: float = 0.0
    """The longest time for which the operator was idle before a write: its slowest timer that was observed."""
    total_silence_s: float = 0.0
    """The sum of these times."""
    processor_s: float = 0.0
    """The processor time of the harness and the operator together."""
    kinds: Mapping[str, str] = {}
    """The kind of each resource that the operator has read or tried to write."""
    checked_rules: frozenset[str] = frozenset()
    """The rules of Kubernetes that a write could have violated."""
    unchecked_rules: Mapping[str, str] = {}
    """The rules that could not check a write, each with the reason."""
    rule_findings: tuple[RuleFinding, ...] = ()
    """One for each wrong write, and one for each wrong object after each step."""
    gaps: tuple[Gap, ...] = ()
    """What the test should have checked, and has not."""
    title: str = THE_OPERATOR
    """The name of the tested command in messages."""
    rests: tuple[tuple[int, int], ...] = ()
    """The step and the number of writes at each *rest*: a moment at which only a timer could cause more work."""
    requests: tuple[RecordedRequest, ...] = ()
    """The leader's requests, without polls."""
    exchanges: tuple[Exchange, ...] = ()
    """The requests of an operator, for the comparison with its design. They do not leave the worker."""
    converged: tuple[tuple[int, int], ...] = ()
    """The step and the number of writes at each of the `states`."""
    converged_s: tuple[float, ...] = ()
    """The time at each of the `states`, in seconds since 1970."""
    reconcile_errors: tuple[ReconcileError, ...] = ()
    handler_runs: tuple[HandlerRun, ...] = ()
    """Both are collected only in a test without faults."""
    unanswered_hosts: Mapping[str, str] = {}
    """The hosts that the operator has looked up, and that no stub serves, each with the ports of its Service if it has one."""
    dialled_stubs: frozenset[Stub] = frozenset()
    images: frozenset[str] = frozenset()
    """The images of the pods that were written."""
    steps_without_effect: tuple[int, ...] = ()
    """The steps that the API server has accepted without a change."""
    started_at: float = 0.0
    """The time before the first process was started, in seconds since 1970."""
    journal: Sequence[Write | Served] = ()
    """If the command replaces a component, all that is needed to explain its writes by the reference."""
    skipped_steps: tuple[int, ...] = ()
    """The optional steps that were rejected."""
    unserved: tuple[str, ...] = ()
    """The paths of Kubernetes' own collections that the operator has asked for, and that the cluster lacks."""
    failed_requests: tuple[FailedRequest, ...] = ()
    errors: tuple[ErrorResponse, ...] = ()
    """If the command replaces a component, the errors that its writes and lists have got."""
    watched_since: Mapping[str, int] = {}
    """The resources that the operator has watched, each with the first such step."""
    restarted: State | None = None
    """If the last state is unexpected after an event that needs a repair, the state after a restart of the operator."""
    is_event_refused: bool = False
    """Whether the cluster has not allowed the everyday event of the test, such as the edit of an immutable child.

    A test about leadership has it if its step was rejected, or if its standby could not run.
    """
    exits: tuple[Ending, ...] = ()
    """The exits after which the operator was restarted, and the test has continued."""
    served_webhooks: frozenset[Webhook] = frozenset()
    unserved_webhooks: Mapping[Webhook, str] = {}
    """The webhooks of which no call has succeeded, or that a step has passed without a call, each with the reason."""
    locks: tuple[Lock, ...] = ()
    cut: Cut | None = None
    terms: tuple[Term, ...] = ()
    breaches: tuple[Breach, ...] = ()
    has_standby: bool = False
    """Whether a replica has waited while another one was leader."""
    is_standby_examined: bool = False
    """Whether the probes or webhooks of a standby were compared with those of the leader."""
    omitted_probes: str = ""
    """Which probes of a standby were not compared, and why."""
    has_released_lock: bool = False
    """Whether a leader has released its lock at SIGTERM."""
    kept_lock: Lock | None = None
    """The lock that a leader has not released at SIGTERM, so that it has to expire."""
    has_missed_renewal: bool = False
    """Whether the leader has exited when the renewal of its lock was overdue, although no fault had cut it off."""
    confidential: frozenset[str] = frozenset()
    """The confidential values that the operator may repeat in its output, or copy into other fields."""
    limits: tuple[tuple[FaultLimit, FaultKind], ...] = ()
    """The limits that have ended a fault, each with the kind of that fault."""

    @property
    def has_lock_for_life(self) -> bool:
        """Whether the leader changes only when its pod is deleted."""
        return any(lock.is_contested and lock.is_for_life for lock in self.locks)

    def mark_violations(self, findings: Sequence[AnyFinding]) -> Record:
        """Return the record with an entry in its timeline after each write that a finding is about."""
        entries = []
        for finding in findings:
            witness = find_witness(finding)
            if witness and witness.write:
                entries.append(Entry(witness.write.step, witness.position + 1, "violation", f"{finding.property} is violated"))
        return self._replace(timeline=tuple(sorted((*entries, *self.timeline), key=lambda entry: entry.position)))

    def conceal(self, text: str) -> str:
        """Return a text that quotes the operator or the API server, without confidential values."""
        return str(Concealer(known=self.confidential).conceal(text))


class Assessment(Enum):
    """What a state means for the step that has led to it. The harness asks again after each further write."""

    EXPECTED = auto()
    """The step ends immediately."""
    UNDECIDED = auto()
    """The harness waits until the state has not changed for the test's patience, and then takes the next step."""
    UNEXPECTED = auto()
    """The harness waits likewise, and then ends the test."""


class OnlineChecker(Protocol):
    """The checks that the harness calls while a test runs."""

    def violated(self, objects: Mapping[Key, Object], write: RecordedWrite) -> Sequence[str]:
        """Return the names of the invariants that the cluster's objects violate after a write. Any of them ends the test."""

    def assess(self, step: int, state: State) -> Assessment:
        """Say whether a state is the expected one after a step."""
