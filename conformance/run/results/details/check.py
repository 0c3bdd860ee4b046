"""The fields of a result of `kubeproof check`. Most are optional, since each format of trace has its own."""

from collections.abc import Sequence

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.evidence import Evidence, PropertyViolation, RejectionDetails
from kubeproof.conformance.run.results.details.proof import SpecificationState
from kubeproof.conformance.run.results.details.story import ObjectStory
from kubeproof.conformance.run.results.features import Feature


class WrongResponse(Struct):
    """Where a client history is wrong, and what to do about it."""

    evidence: list[Evidence]
    """The lines of the wrong response and of those that contradict it."""
    advice: list[str]
    """Alternatives, the most likely first."""


class ClientOperation(Struct):
    """An operation in a client history. Only the order of the times matters."""

    process: str
    """The client."""
    operation: str
    """The request and its response, in words."""
    call: int | float
    """When the request was sent."""
    end: int | float | None
    """When the response arrived. Without one it is null, or later than every other time."""
    line: int | None
    """The line of the operation."""


class LeaseHolder(Struct, rename={"since": "from"}):
    """The start of one holder's time with a Lease."""

    lease: str
    """The Lease."""
    holder: str | None
    """The identity of the holder; null if the Lease was released."""
    since: str
    """When it started."""


class TimelineBand(Struct):
    """A period on the timeline of an incident."""

    begin: float
    """Its start, in seconds since 1970, or since the start of an elector's test."""
    end: float
    """Its end, likewise."""
    kind: str
    """`leader`; `former` for a leader that is still active after its successor's election; or `gap` without a leader.

    A process that fails is `down`, and a service that fails has an `outage`.
    A test of an elector also has `paused`, `overlap` of two leaders, and a lock that is `held` or `expired`.
    """
    what: str
    """Its description."""
    file: str
    """The log that it was read from."""
    line: int
    """The line in that log."""


class TimelineMark(Struct, omit_defaults=True):
    """An event on the timeline of an incident."""

    time: float
    """Its time, in seconds since 1970, or since the start of an elector's test."""
    what: str
    """What happened."""
    file: str
    """The log that it was read from."""
    line: int
    """The line in that log."""
    kind: str
    """`wrong` (a violation), `doubt` (a possible one), `unfenced` (a stale write), `leader`, `fault`, `hint`, `drawn`."""
    severity: int = 0
    """How bad it is, from 0 for a normal event to 6 for a violation."""
    subject: str = ""
    """The Lease, cluster, workload or process that it affects."""
    error: str = ""
    """The error that the log states as its cause."""
    depth: int = 0
    """How much it explains of other events: 0 for nothing, 1 for a timeout, 2 for a symptom, 3 for a stop, 4 for a root cause."""
    diff: list[str] = []
    """In a report, the fields of a write, as the lines of a diff."""
    cause: str = ""
    """A sentence about what another line shows of its cause, such as a sync of the disk that spans an election."""
    duration_s: float = 0.0
    """How long the time with a stale leader, or without a leader, has lasted that ends with it."""
    is_complaint: bool = False
    """Whether it is an unknown message that its program marks as an error."""
    is_broken_link: bool = False
    """Whether members of etcd keep failing to reach a peer from then on."""

    def describe(self) -> str:
        """Return what happened, with the quoted error."""
        return self.what if self.error in self.what else f'{self.what}: "{self.error}"'


class TimelineLane(Struct):
    """The row of one process, cluster, Lease or workload on the timeline of an incident."""

    name: str
    """What the row is about."""
    bands: list[TimelineBand]
    """Its latest periods."""
    marks: list[TimelineMark]
    """Its latest events."""


class StatePeriod(Struct, omit_defaults=True):
    """A part of a control plane has one state for some time. A time without a period is unknown."""

    subject: str
    """Of etcd: `member`, `cluster`, `leader`, `quorum`, `alarm` or `stores`. Of Kubernetes: `apiserver`, `api` for all of
    these, `candidate` for a Lease, `election` for all of these, `lease`, `witness` for a process without a substitute, or
    `dependency` for a webhook or a KMS plugin."""
    name: str
    """The process, the Lease or the dependency. It is empty for etcd or the API as a whole."""
    value: str
    """A cluster id, a leader, a holder or an alarm. A process is `up`, `serving`, `leaderless`, `unreachable`, `failing`,
    `stalled`, `crashed`, `stopped` or `removed`. A service is `present`, `lost`, `stalled` or `split`, or `doubtful` if it fails
    as far as these logs show."""
    start: float
    """Its start, in seconds since 1970."""
    end: float
    """Its end, or the last time at which the logs show it."""
    is_open: bool
    """Whether no line shows its end."""
    file: str
    """The log that shows its start."""
    line: int
    """The line in that log."""
    sentence: str = ""
    """What is wrong, unless the state is healthy."""
    error: str = ""
    """The error that its lines state."""
    cause: str = ""
    """Why it lasts, if the logs show that."""


class IncidentOutage(StatePeriod, omit_defaults=True):
    """A period in which etcd, the API or an election fails."""

    parts: list[str] = []
    """The sentences about the processes and the other services that fail in it."""


class Incident(Struct):
    """The timeline of leaders, faults and violations in the logs of a control plane."""

    lanes: list[TimelineLane]
    """The rows of the timeline."""
    sentences: list[TimelineMark]
    """The most important events, in the order of time."""
    omitted: int = 0
    """The number of important events that did not fit into `sentences`."""
    files: list[str] = []
    """The audit logs and watches, from which a report reads the cited writes."""
    summary: list[str] = []
    """In a report, three sentences: what happened, to what, and the cause that the logs state."""
    limit: str | UnsetType = UNSET
    """The limit that has kept a report from reading the cited writes and the failed requests."""
    states: list[StatePeriod] = []
    """The state of the control plane, in the order of time: its latest 1,000 periods, and all that are open."""
    outages: list[IncidentOutage] = []
    """Its 20 worst outages: first one that continues, and then the longest."""
    is_shut_down: bool = False
    """Whether the logs end with all members of etcd, or else all API servers, shut down in order."""
    main_error: TimelineMark | UnsetType = UNSET
    """The error that explains most, of those that a process keeps logging or has not got over."""


class WriteCounts(Struct):
    """What became of the writes of one controller when they were compared with the reference."""

    explained: int
    """The reference sends them from some recent cache, or they change nothing."""
    unexplained: int
    """No such cache was found."""
    undecided: int
    """The logs lack what is needed to tell."""
    missing: int
    """The reference sends them, and they never came."""
    exempt: int
    """The reference has no such controller, or it was declared as custom. Only the rules apply to them."""


class FieldDifference(Struct):
    """A field in which a logged write differs from that of the reference. Values are shortened JSON, or `unset`."""

    field: str
    """Its path."""
    logged: str
    """Its value in the log."""
    reference: str
    """Its value in the write of the reference."""


class UnexplainedWrite(Struct):
    """A write of a built-in controller that the reference does not explain."""

    controller: str
    """The controller."""
    status: str
    """`unexplained`, `undecided` or `missing`."""
    file: str
    """The log."""
    line: int
    """The line of the write. For a missing one, that of the change which called for it."""
    time: float
    """The time of that line, in seconds since 1970."""
    what: str
    """One sentence about it."""
    request: str | None
    """Its method and path; null if it is missing."""
    reference: str | None
    """The method and path of the nearest write of the reference; null if that writes nothing."""
    differences: list[FieldDifference]
    """The fields in which the two differ. A side that does not write the object has its stored values."""
    doubt: str | None
    """Why it proves no violation; null if it does."""


class RunAssumptions(Struct):
    """What a run of a specification has that its trace does not say."""

    hidden_steps: int
    """The steps without an event."""
    actions: int
    """The steps whose event names no action."""
    arguments: int
    """The arguments that events omit."""
    initial_values: int
    """The constants and initial values that were open, and were read."""


class SpecificationCounts(Struct):
    """What became of the writes in logs of Kubernetes that one specification is about."""

    accepted: int
    """Its actions explain them."""
    rejected: int
    """It forbids them."""
    undecided: int
    """The logs lack what is needed to tell."""
    outside: int
    """They use a feature that it omits, a hypothesis excludes them, or a known flaw has caused them."""


class CheckDetails(RejectionDetails):
    """The result of `kubeproof check` for a trace, a log or a folder."""

    format: str | UnsetType | None = UNSET
    """The format of the input; null if it was not recognised."""
    events: int | UnsetType = UNSET
    """The number of events that were checked."""
    assumptions: int | UnsetType = UNSET
    """The number of facts that the trace leaves open, and that the checker has assumed."""
    sentences: list[str] | UnsetType = UNSET
    """The steps of a counterexample, without their numbers."""
    recordings: int | UnsetType = UNSET
    """In `verify`, the number of shipped traces that this result sums up."""
    recorded_files: list[str] | UnsetType = UNSET
    """The first file of each of those traces, within kubeproof."""
    kept: str | UnsetType = UNSET
    """In `verify`, the time of the check in UTC, if the result comes from the cache."""
    violations: Sequence[PropertyViolation] | UnsetType = UNSET
    """The violations, the main one first. For a Run of `manifests`, each is a ManifestViolation."""
    warnings: list[Evidence] | UnsetType = UNSET
    """What looks like a mistake in the input and could change a verdict, such as a key that was not read."""
    excused: list[PropertyViolation] | UnsetType = UNSET
    """The findings that a known hazard has caused, and that fail no check."""
    features: list[Feature] | UnsetType = UNSET
    """What the recorded implementation serves, and whether that conforms."""
    themes: list[Feature] | UnsetType = UNSET
    """The same for each theme of the request scripts, in a recording of several."""
    contents: str | UnsetType = UNSET
    """What the trace is about, such as its nodes and terms, or its objects."""
    resources: list[str] | UnsetType = UNSET
    """The resources whose objects are in logs of Kubernetes."""
    claims: list[str] | UnsetType = UNSET
    """The parts of the message that say what follows a specification."""
    remarks: list[str] | UnsetType = UNSET
    """The parts of the message that say what was assumed or not checked, apart from the reasons for `unknown`."""
    wrong_response: WrongResponse | UnsetType = UNSET
    """In a history of Jepsen or porcupine, the completions of the violation. `line` and `evidence` have the invocations."""
    partly_screened: list[str] | UnsetType = UNSET
    """The long inputs of which only the start was searched for misspelt keys."""
    skipped_lines: int | UnsetType = UNSET
    """The number of lines without a readable event, apart from blank ones."""
    unread_lines: list[Evidence] | UnsetType = UNSET
    """The first 20 of those lines that look like events, each with what to do about it. They keep the result from holding."""
    skipped_files: list[str] | UnsetType = UNSET
    """The files, subfolders and sections of a bundle in which nothing was recognised."""
    core: list[ClientOperation] | UnsetType = UNSET
    """The operations of a history that contradict each other."""
    legal_prefix: list[str] | UnsetType = UNSET
    """A legal order of the operations before that conflict."""
    isolation: str | UnsetType = UNSET
    """The isolation level for which transactions were checked."""
    leaders: list[LeaseHolder] | UnsetType = UNSET
    """The successive holders of the Leases in logs of Kubernetes."""
    incident: Incident | UnsetType = UNSET
    """The timeline of those logs."""
    comparisons: dict[str, int] | UnsetType = UNSET
    """For each guarantee of API servers, the number of comparisons in those logs that could have failed."""
    audit_rules: dict[str, list[str]] | UnsetType = UNSET
    """Each rule that the audit policy lacks, with the properties that need it."""
    provider: str | UnsetType = UNSET
    """EKS, GKE or AKS, if the logs are of such a cluster. Its audit policy is fixed, so `audit_rules` is empty."""
    has_watch: bool | UnsetType = UNSET
    """Whether a recorded watch supplements the logs of such a cluster."""
    unconfirmed: list[PropertyViolation] | UnsetType = UNSET
    """Events that break a rule unless the input lacks something, which their evidence names. They make the rule `unknown`."""
    former_leaders: list[PropertyViolation] | UnsetType = UNSET
    """Writes of former leaders that break a rule. Kubernetes allows them, so they are no violations."""
    writes: dict[str, WriteCounts] | UnsetType = UNSET
    """For each built-in controller in audit logs, how many of its writes the reference explains."""
    unexplained_writes: list[UnexplainedWrite] | UnsetType = UNSET
    """Up to 200 of the other writes, the gravest first."""
    snapshot_command: str | UnsetType = UNSET
    """The command that makes a snapshot, if writes are undecided and the logs lack the objects from before their start."""
    cache_lag_s: int | float | UnsetType | None = UNSET
    """The assumed lag of informer caches in seconds; null if no checked rule depends on it."""
    replay: str | UnsetType = UNSET
    """In `verify`, the command that checks this input alone."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
    spec: str | UnsetType = UNSET
    """With `--spec`, the name of the specification, or `all`."""
    actions: dict[str, int] | UnsetType = UNSET
    """For each of its actions, the number of steps in the run that explains the trace. With `all`, the keys are SPEC.ACTION."""
    specifications: dict[str, SpecificationCounts] | UnsetType = UNSET
    """For each specification that takes the writes in logs one by one, what became of them."""
    assumed: RunAssumptions | UnsetType = UNSET
    """The parts of `assumptions` in that run."""
    states: list[SpecificationState] | UnsetType = UNSET
    """The last states before a rejected event, with the values at fault and those that have changed."""
    stories: list[ObjectStory] | UnsetType = UNSET
    """With `--object`, each object that has had the name, the oldest first."""
