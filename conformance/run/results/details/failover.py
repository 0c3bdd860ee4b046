"""The fields of a result of `kubeproof failover`, which says what one failure does to a user's control plane."""

from msgspec import Struct, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.verdict import Verdict

ASSUMED = "assumed"
"""The origin of a procedure that nothing in the files has selected."""
STEPS_ACCEPTED = "steps-accepted"
"""The property that etcd and the API accept each step of a procedure in the end, if nothing else fails."""
ROLLOUT_COMPLETES = "rollout-completes"
"""The property that the rolling update of an operator is not stuck."""
TWO_LEADERS = "two-leaders"
"""The limit on the time in which two replicas of a component work as its leader."""
STUCK_CLIENTS = "stuck_clients"
"""The hazard that the cluster may never recover from one process that runs, but does not serve."""
LONG_OUTAGE = "long_outage"
"""An outage that exceeds a limit. That always fails the check, but users may still forbid it."""
OUTAGE_HAZARDS = (STUCK_CLIENTS, LONG_OUTAGE)


class Outage(Struct):
    """A period on the timeline of a failure."""

    start: float
    """Its start, in seconds since that of the failure."""
    end: float | None
    """Its end; null for never."""


class MissingPods(Struct):
    """How much of a workload an outage takes. It is down if that is all its replicas."""

    most: int
    """The most pods that it may lack at once, by the longest cause of its outage."""
    replicas: int
    """The pods that it should have."""
    certain: bool
    """Whether it lacks so many if it is hit; false if that depends on where the scheduler has put them."""


class TwoLeaders(Struct):
    """The time in which a former leader works beside its successor."""

    typical: float | None
    """The median seconds of the simulations; null if there were none."""
    worst: float
    """The bound in seconds."""
    cause: str
    """How it happens."""
    is_usual: bool
    """Whether it needs no pause, and is no longer than with the default timers."""


class OutageTimes(Struct):
    """The time without API writes, without a leader, or without all pods of a workload."""

    typical: float | None
    """The median seconds of the simulations, or the mean of two outcomes; null for never, or if there were none."""
    worst: float | None
    """The bound in seconds; null for never."""
    cause: str
    """What takes that long."""
    possible: list[Outage]
    """The periods that the bound allows."""
    simulated: list[Outage] = []
    """The periods of the simulation that is nearest to `typical`."""
    doubt: str = ""
    """Why `worst` is no bound, if it is none."""
    pods: MissingPods | None = None
    """The pods that a workload lacks; null for writes and leaders."""
    share: float | None = None
    """The share of a client's writes that fail meanwhile, if the others succeed."""


class ClusterChange(Struct):
    """One of the changes that a fix needs together."""

    what: str
    """What to do."""
    places: list[Place]
    """The lines to edit, or the parents of absent keys."""
    drawback: str = ""
    """What the change costs, as a sentence."""


class Concern(Struct):
    """What is wrong with a cluster or its files, apart from the length of any outage."""

    sentence: str
    """What it is."""
    reasons: list[str]
    """The facts behind it."""
    places: list[Place]
    """Where it is written."""
    fix: str
    """What to do."""
    property: str = ""
    """The property that it violates, if any."""
    is_unread: bool = False
    """Whether it is input that is not modelled, so that nothing holds."""
    is_effect: bool = False
    """Whether it is a permanent effect of this failure, for which there is no limit."""
    hazard: str = ""
    """`stuck_clients` if that effect is this hazard."""
    is_tested: bool = False
    """Whether the cluster was checked again with the fix."""
    description: list[str] = []
    """The lines of a description that the fix asks the user to complete."""
    is_accepted: bool = False
    """Whether it is a hazard of a row that the user accepts."""


class Excess(Struct):
    """Why a limit or an invariant does not hold."""

    property: str
    """Its name."""
    verdict: Verdict
    """`violated` or `unknown`."""
    measures: list[str]
    """The keys of `times` that it is about."""
    cause: str
    """What is lacking for how long, and why."""
    fix: str | None = None
    """A change with which the bounds keep the limit, or the longer one that it names; null if none was found."""
    effect: str = ""
    """What happens, in a few words."""
    reason: str = ""
    """Why it happens."""
    doubt: str = ""
    """Why a bound over the limit is no violation, if it is none."""
    place: Place | None = None
    """The line of the workload, the limit or the invariant, or else of the failure."""
    remedies: list[ClusterChange] = []
    """The parts of `fix`."""
    is_tested: bool = False
    """Whether the cluster was checked again with them."""
    shortest: int | None = None
    """The seconds that remain with them, if that is still over the limit."""
    is_accepted: bool = False
    """Whether the user accepts it."""
    hazard: str = ""
    """`stuck_clients` if it is only a hazard, and so fails nothing."""


class FailoverHazard(Struct):
    """What `kubeproof failover --search` finds for a kind of workload in such a failure."""

    id: str
    """Its id."""
    workload: str
    """The kind, or the component whose election has the hazard."""
    sentence: str
    """What can happen."""
    prevention: str
    """What prevents it."""
    command: str
    """The command that prints its steps."""


class LatencyEffects(Struct):
    """What slow disks or links do, apart from any other fault."""

    request: float | None
    """The most seconds that they add to a request; null if a slow member completes none."""
    keeps_etcd_leader: bool | None
    """Whether etcd keeps its leader, wherever that is; null if it depends on chance or load."""
    renews_leases: bool | None
    """Whether leaders renew their Leases in time, wherever they are; null in the same way."""
    sentences: list[str]
    """The same in words, with the reasons."""


class ProcessLayout(Struct):
    """A process of the control plane, before any failure."""

    component: str
    """Its component."""
    machine: str
    """Its machine."""
    zone: str
    """The zone of that, or an empty text."""
    health: str
    """`up`, `down` or `unreachable`."""
    symptom: str
    """Why it is not up."""
    uses: list[str]
    """The machines of the members of etcd, or of the API servers, that it can reach."""


class PlaneLayout(Struct):
    """The control plane as it was understood."""

    processes: list[ProcessLayout]
    """All but the kubelets."""
    workers: dict[str, int]
    """Their number in each zone."""
    endpoint: str
    """The kind of the address that users have."""
    backends: list[str]
    """The machines that it leads to."""
    description: str
    """The output of `--describe`."""


class StepLayout(Struct):
    """The members of etcd after one step of a procedure."""

    step: str
    """What it does."""
    at: float
    """Its time in seconds, if no other failure delays it."""
    voters: list[str]
    """The machines of the voters."""
    learners: list[str]
    """The machines of the learners."""
    down: list[str]
    """Those of both that do not work."""
    stranded: list[str]
    """The machines whose API server runs, but knows no voter."""
    refusal: str = ""
    """Why the step does not succeed, if so."""
    permanent: list[str] = []
    """The failures that stop API writes permanently if they follow it: of a pair its other one, or else any loss."""


class ProcedureLayout(Struct):
    """A procedure, or the steps of maintenance in a story."""

    name: str
    """Its name."""
    origin: str
    """What has selected a shipped one, or `assumed`; an empty text for the user's own."""
    steps: list[StepLayout]
    """The state before it, and its steps up to the last that is tried."""
    beside: str = ""
    """The other failure of a pair."""
    risk: str = ""
    """After which steps a failure is permanent that the cluster otherwise survives, if after any."""
    proposal: str = ""
    """An order with fewer such failures, if one was found."""
    proposed_steps: list[StepLayout] = []
    """The steps of that."""
    place: Place | None = None
    """The line that has its steps, or that selects it."""
    is_requested: bool = False
    """Whether the files ask for it. Otherwise it is one of the usual failures."""


class FailoverDetails(Details):
    """The result of `kubeproof failover` for one failure."""

    failure: str
    """What fails, or the name of a story. It is empty if the files describe too little of the cluster to try any."""
    release: str
    """The release of Kubernetes."""
    times: dict[str, OutageTimes]
    """The times of `api-writes`, `service-writes` if wanted, each elected component and operator, and each workload."""
    excesses: list[Excess]
    """What does not hold, violations first."""
    notes: list[str]
    """What else the failure does."""
    hazards: list[FailoverHazard]
    """The hazards of the workloads."""
    assumptions_made: list[str]
    """What the times rest on."""
    not_modelled: list[str]
    """The settings and workloads that keep limits from holding."""
    limits: dict[str, float] = field(default_factory=dict)
    """The limits that the user has set, in seconds. Any other outage only has to end."""
    operators: list[str] = field(default_factory=list)
    """The keys of `times` that are the user's own operators."""
    clients: list[str] = field(default_factory=list)
    """The keys of `times` that are the writes of a client with an address of its own."""
    services: dict[str, str] = field(default_factory=dict)
    """The keys of `times` that are the time without an endpoint of an operator's Service, each with that operator."""
    two_leaders: dict[str, TwoLeaders] = field(default_factory=dict)
    """The components and operators that can have two leaders."""
    degraded: list[str] = field(default_factory=list)
    """What is wrong with the cluster before any failure."""
    unsafe_timers: list[str] = field(default_factory=list)
    """The components whose election timers allow two leaders for longer than the defaults, in words. They change no verdict."""
    accepted: str | None = None
    """The user's reason, which may be empty, for accepting the excesses of this failure; null if there are none or they count."""
    procedure: ProcedureLayout | None = None
    """The steps, if the failure has any."""
    latency: LatencyEffects | None = None
    """What its slow disks or links do; null if it has none."""
    forces_election: bool = False
    """Whether a member of etcd without PreVote returns, and so may depose a healthy leader."""
    layout: PlaneLayout | None = None
    """The control plane, in the first result of each cluster."""
    versions: list[str] = field(default_factory=list)
    """The minor versions that its processes are known to run, the oldest first."""
    hazards_incomplete: str | None = None
    """The limit of time or memory that has stopped the search for `hazards`, if one has."""
    hazards_states_max: int | None = None
    """The fewest states that this search was allowed for a workload and a fault; null if there was no search."""
    ignorable: list[str] = field(default_factory=list)
    """The names under which `ignore` accepts the settings that are not modelled."""
    concerns: list[Concern] = field(default_factory=list)
    """What is degraded, is not modelled, or looks like a mistake, with its lines."""
    main_assumption: str = ""
    """The one of `assumptions_made` on which this failure depends most, if any."""
    clause: str = ""
    """The failure in words that can follow "if"."""
    is_implied: bool = False
    """Whether it is a lasting fault of one process that is tried by default. It then has no typical times."""
    within: list[str] = field(default_factory=list)
    """For a lasting fault of one process, the other failures in which that process or its machine is lost."""
    untried: list[str] = field(default_factory=list)
    """The kinds of failure that are tried by default, but that the key `failures` leaves out."""
    input_scope: list[str] = field(default_factory=list)
    """How the files were read, such as how many of a folder were ignored."""
