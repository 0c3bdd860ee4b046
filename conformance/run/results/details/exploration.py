"""The fields of the results of `kubeproof explore`, and of `kubeproof bugs`, which explores each bug's scenario twice."""

from typing import Literal

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import EvidenceDetails, FailedGuard, Place
from kubeproof.conformance.run.results.verdict import Verdict


class SearchBound(Struct):
    """A bound or budget that has pruned transitions of a search."""

    value: int
    """Its value."""
    dropped: int
    """The number of pruned transitions."""
    is_size: bool
    """Whether `--set` changes it. Otherwise it is written in the model."""


class RefinementCounts(Struct):
    """The outcome of checking the steps of a search against one specification."""

    local_steps: int = 0
    """The number of checked steps."""
    refused: int = 0
    """The number of steps that the specification does not allow."""
    actions: dict[str, int] = {}
    """For each action of the specification, the number of steps that took it."""
    refused_by: dict[str, int] = {}
    """The number of rejected steps for each reason, such as a guard."""
    without: list[str] | UnsetType = UNSET
    """The hypotheses that the explored system breaks. The properties that need one of them do not carry over to it."""
    reached_guards: list[str] | UnsetType = UNSET
    """Of the guards that `verify --shipped` has looked for here, those that alone stop a step in some state, as action.guard."""
    worlds: int | UnsetType = UNSET
    """In a sample of random worlds, the number that have a checked step. Only rules check the others."""


class LastStep(Struct):
    """The last step of a counterexample in a control plane."""

    actor: str
    """The component that takes it."""
    step: int
    """Its number, counted from 1."""
    line: int
    """Its line in the Run."""


class CodePlace(Struct):
    """A line of the reference that a counterexample executes."""

    file: str
    """The file, within the package."""
    line: int
    """The line, counted from 1."""
    function: str
    """The function that has it."""
    role: Literal["sent", "stepped", "ran"]
    """It has `sent` the last request of the offending step, has `stepped` in a step without one, or just `ran` on the path."""


class PathSummary(Struct):
    """What explains the path to a hazard or a violation."""

    faults: list[str] | None
    """The kind of each fault on it; null if the model does not tell that."""
    key_steps: list[str]
    """The steps that matter, in short; empty if the model does not tell them."""
    conflict: str
    """The objects that contradict each other at its end, if the model names them."""
    cause: str = ""
    """Its last fault in words, such as "losing zone a", where the kind says too little."""
    client: str = ""
    """The client that this fault cuts off from the API, if the cluster itself keeps working."""
    code: str | UnsetType = UNSET
    """For a Raft library, the kind of its last step, or the text of the panic without numbers."""


class SearchSize(Struct, frozen=True):
    """The size and the depth of a search of a failover."""

    replicas: int
    """The number of the workload's pods."""
    delays: int
    """The most late writes and stale caches in a run."""


class HazardCause(Struct):
    """One way to a hazard: the faults that it takes, and how long they must last."""

    faults: list[str]
    """The kind of each fault; empty if the hazard needs none."""
    key_steps: list[str]
    """The steps that matter on the shortest path with these faults."""
    seconds: float | None = None
    """The pause, lag or partition must be longer than this; null if no timer sets a minimum."""
    timing: str = ""
    """What must last so long, and the timers that say so."""
    is_lag: bool = False
    """Whether `seconds` is the lag of a cache, and not the duration of the fault."""
    found_with: SearchSize | UnsetType = UNSET
    """With files, the search that has found this way."""


class HazardExtent(Struct):
    """How large a harm gets."""

    unit: str
    """What is counted, such as `pods`."""
    reached: int
    """The largest number in the search."""
    allowed: int
    """The largest number that would be no hazard in that state."""
    theorem: str | None = None
    """The theorem that bounds it at any size, as `specification.id`; null if none applies."""
    bound: str = ""
    """That bound in words."""
    found_with: SearchSize | UnsetType = UNSET
    """With files, the search that has reached this number."""


class HazardRecovery(Struct):
    """What becomes of a hazard when the faults stop, former leaders exit, and the components run on."""

    heals: bool | None
    """Whether the harm ends without help; null if that is unknown."""
    seconds: float | None = None
    """About how long that takes once the fault has ended; null if it stays, or waits for pods to finish or terminate."""
    outcome: str = ""
    """How it heals, or what stays."""
    repair: str = ""
    """How to repair what stays."""
    theorem: str | None = None
    """The theorem about the recovery of that component, as `specification.id`; null if none applies."""
    proven: str = ""
    """What that theorem says, in short."""


class HazardAnswer(Struct):
    """What a hazard of a failover takes, how bad it gets, and whether it heals."""

    causes: list[HazardCause]
    """Each single fault that is enough, or else the faults of a shortest path. The cause that needs least is first."""
    restates_fault: bool = False
    """Whether it only says that its fault has happened. It is then shown as a finding only if it is forbidden."""
    extent: HazardExtent | None = None
    """How large the harm gets; null if it has no size."""
    recovery: HazardRecovery | None = None
    """Whether it heals; null if that was not tried."""
    is_complete: bool = True
    """False if a search has stopped early, so that there may be more causes, and a larger or more lasting harm."""


class TriedFix(Struct):
    """A change of a workload against a hazard, and what a second search with that change has found."""

    workload: str
    """The kind and name of the workload."""
    change: str
    """What to do, in a few words that start with a verb."""
    outcome: Literal["removed", "remains", "unknown"]
    """`removed` if the hazard is gone, and neither the search nor the table of outages got worse; `unknown` if undecided."""
    patch: list[str] = []
    """The lines of YAML to add."""
    caveat: str = ""
    """What the change costs or leaves, such as a hazard that only the second search has."""
    place: Place | None = None
    """The line to change, or the closest one that exists."""
    adds: list[str] = []
    """The hazards that only the searches with the change have reached."""
    drawback: str = ""
    """The part of `caveat` that says what the change costs."""


class SlowOrder(Struct):
    """The components that are behind in the steps to a violation, although no fault explains that."""

    components: dict[str, int]
    """Each of them in words, with the number of the last step that overtakes it."""
    failed_writes: dict[str, int]
    """Each controller that loses the write of a status, with the number of the step that starts its next sync."""
    is_needed: bool
    """Whether a complete search has shown that no ordinary order has this violation."""


class ExploredViolation(Struct):
    """The path to a violated property, or to a forbidden hazard."""

    property: str
    """The id of the property or the hazard."""
    sentence: str
    """What the property says, or what the hazard is."""
    steps: list[str]
    """The steps to the violation, and those of a loop after them."""
    summary: PathSummary
    """What explains them."""
    prevention: str | None
    """What prevents a hazard; null for a property."""
    sentences: list[str] | UnsetType = UNSET
    """The steps without their numbers."""
    answer: HazardAnswer | UnsetType = UNSET
    """For a hazard of a failover, its causes, its size and its end."""
    fixes: list[TriedFix] | UnsetType = UNSET
    """With files, the changes that were tried against the hazard."""
    remains: str | UnsetType = UNSET
    """With files, what remains and how to live with it, if no change removes the hazard from some workload."""
    names: dict[str, str] | UnsetType = UNSET
    """With files, what the steps say in place of each name that `replay` prints, such as `worker-1` for `node-1`."""
    slow: SlowOrder | UnsetType = UNSET
    """For a user's invariant in the search of a failover, the delays in these steps, unless their order is ordinary."""
    found_with: SearchSize | UnsetType = UNSET
    """With files, the search that has found these steps."""


class ExploredHazard(Struct):
    """A hazard that a search has looked for: a harmful situation that the system allows, and so no violation."""

    id: str
    """Its id, which `--forbid` takes."""
    sentence: str
    """What can happen, or that it happens in no explored state."""
    steps: list[str] | None = None
    """The steps that lead to it; null if it was not reached."""
    run: str | UnsetType = UNSET
    """The path of the Run with these steps."""
    replay: str | UnsetType = UNSET
    """The command that replays that Run."""
    actor: str | UnsetType = UNSET
    """The component that takes the last step."""
    step: int | UnsetType = UNSET
    """The number of the last step."""
    line: int | UnsetType = UNSET
    """The line of the last step in the Run."""
    prevention: str | None = None
    """What prevents it; null if that is not known."""
    summary: PathSummary | UnsetType = UNSET
    """What explains its steps."""
    sentences: list[str] | UnsetType = UNSET
    """Its steps without their numbers."""
    answer: HazardAnswer | UnsetType = UNSET
    """For a hazard of a failover, its causes, its size and its end."""
    fixes: list[TriedFix] | UnsetType = UNSET
    """With files, the changes that were tried against the hazard."""
    remains: str | UnsetType = UNSET
    """With files, what remains and how to live with it, if no change removes the hazard from some workload."""
    names: dict[str, str] | UnsetType = UNSET
    """With files, what the steps say in place of each name that `replay` prints, such as `worker-1` for `node-1`."""
    found_with: SearchSize | UnsetType = UNSET
    """With files, the search that has found these steps."""


class ExploredScenario(Struct):
    """What a search is about, apart from its sizes."""

    system: str
    """The name of the system."""
    origin: Literal["shipped", "changed", "file", "model"] = "file"
    """A scenario that ships, one of these with other settings or another node, the user's scenario, or a custom model."""
    description: str = ""
    """What happens in a scenario that ships, if it is unchanged."""
    options: dict[str, bool | str] = {}
    """The options of a system that ships."""
    bugs: list[str] = []
    """The injected bugs."""
    control: str = ""
    """For a documented bug that ships, the settings with which the scenario holds."""
    has_node: bool = False
    """Whether the system is a cluster of third-party nodes."""
    claims: dict[str, str] = {}
    """What it means that each property of the model holds."""
    has_sentences: bool = True
    """Whether the model words its steps. Otherwise they name an event and a state."""


class DesignViolation(Struct):
    """A shortest run of the reference that violates a property of a design. It has a fault only if no run without one does so."""

    property: str
    """The id of the property or goal, or `follows_specification` for a write that no decision explains."""
    sentence: str
    """What the property says."""
    needs_fault: bool
    """Whether only runs with a fault violate it, within the bounds."""
    is_hazard: bool
    """Whether it needs a fault, and the design declares that as a hazard."""
    fails: bool
    """False for a hazard that is not forbidden."""
    effect: str
    """What goes wrong in the last step."""
    cause: str
    """Why that is wrong, or the cause that the design gives for a hazard."""
    advice: str
    """What to do about it."""
    place: Place
    """The line of the design that it is about."""
    sentences: list[str]
    """The steps."""
    run: str
    """The path of the Run with these steps."""
    replay: str
    """The command that replays that Run."""


class RefusedStep(Struct):
    """Something that users do in a design, and that the API server has refused in every state."""

    intent: str
    """What they try, such as `create Pod p`."""
    message: str
    """The API server's reason."""
    advice: str
    """What to write in the samples."""


class ExploredDesign(Struct):
    """The exploration of a controller of the reference against a design."""

    sender: str
    """The controller, as the design names it."""
    samples: str | None
    """The file of the samples; null if there are none."""
    violations: list[DesignViolation]
    """One for each violated property, those that fail the check first."""
    taken: dict[str, int]
    """For each decision, the number of checked writes that it explains."""
    refused: list[RefusedStep]
    """The users' steps that were never possible."""
    remarks: list[str]
    """What else limits the result."""


SearchPurpose = Literal["main", "smaller_budget", "forbidden", "second_delay", "smallest_size"]


class WorkloadSearch(Struct):
    """One search of `kubeproof explore failover` with files: one workload, and one thing that happens to it."""

    workload: str
    """Its kind and name, or the name of a built-in one."""
    activity: str
    """`rollout`, `creation`, `eviction`, `scaling`, `deletion` of a pod, `run` of a Job, `election`, or empty if built in."""
    replicas: int
    """The number of its pods in the search."""
    real_replicas: int | None
    """That number in the files; null for a built-in workload, and for a DaemonSet without known nodes."""
    nodes: int
    """The number of nodes in the search."""
    real_nodes: int | None
    """The number of nodes on which its pods can run; null if the files have none, or no workload."""
    settings: str
    """The sizes and options of the search."""
    verdict: Verdict
    """The verdict of this search alone."""
    property: str | None
    """The property that it violates."""
    replay: str | None
    """The command that replays that violation."""
    distinct: int
    """The number of distinct states."""
    hazards: dict[str, str]
    """The hazards that it has reached, each with the path of its Run."""
    same_as: str | None
    """The workload that differs only in its names, and whose search and Runs stand for this one."""
    place: Place | None = None
    """Where the workload is written; null if it is built in."""
    violation: ExploredViolation | None = None
    """The path to the property that it violates."""
    purpose: SearchPurpose = "main"
    """`smaller_budget` if a main search was too large for its full size, and `forbidden` if it ran only for forbidden hazards.

    `second_delay` if it adds a delay at the smallest size, and need not finish. `smallest_size` if the main search starts above.
    """
    delays: int | None = None
    """The most late writes and stale caches in a run; null for an election."""
    held: list[str] = []
    """The properties and forbidden hazards that it has shown to hold, for its `replicas` and `delays`."""
    simplifications: list[str] = []
    """The reductions on which that rests. generated/simplifications.md in the manual explains them."""


class SweepOutcome(Struct):
    """The branches of a sweep that end alike."""

    elections: list[str]
    """The components that have held an election: `etcd`, `kube-controller-manager` or `kube-scheduler`."""
    created_pods: int
    """The number of pods that were created."""
    has_unacknowledged_write: bool
    """Whether a write has taken effect although its sender got no success, or was no longer the leader."""
    hazards: list[str]
    """The hazards that have occurred."""
    faults: dict[str, int]
    """The number of these branches for each kind of fault, or for their story."""
    workload: str = ""
    """What the users do meanwhile."""
    story: str | None = None
    """The name of the story that these branches play; null if they have a single fault."""
    errors: list[str] = []
    """Which errors users and components have got. Those of components include no conflicts, which are ordinary."""
    relists: list[str] = []
    """The components with an informer that has listed again, although its process has not restarted."""
    resumed_watches: list[str] = []
    """The components that have reopened their watches without a list."""
    exits: list[str] = []
    """The components of which a leader has exited. An API server is among them if it was restarted for lack of etcd."""
    remarks: list[str] = []
    """What else has happened to nodes, pods and Jobs."""
    is_finished: bool = True
    """Whether the controllers have finished the work."""
    work_ms: tuple[int, int] = (0, 0)
    """The least and the most time from the start of the work to the last write of a pod or a workload."""
    wait_ms: int = 0
    """The longest time that a client has needed for a write that it has sent at a step of the story, with its retries."""
    is_unchanged: bool = False
    """Whether the fault has changed nothing that a client could notice. Such a branch does not count as survived."""


class SweepSummary(Struct):
    """What a sweep has tried, and what has come of it."""

    workload: str
    """What the users do."""
    faults: list[str]
    """The kinds of fault."""
    masters: int
    """The number of control-plane nodes."""
    nodes: int
    """The number of worker nodes."""
    topology: str
    """Whether etcd is `stacked` on the control plane or `external`."""
    seed: int
    """The seed of the schedule."""
    apply_ms: int
    """How long a member of etcd takes to apply an entry, in milliseconds."""
    selection: str
    """The setting `moments`, which says at which moments faults are tried."""
    moments: int
    """The number of moments of the schedule that have a fault to try."""
    branches: int
    """The number of faults to try at all these moments."""
    tried: int
    """The number of branches that were run. A violation or a limit ends the sweep early."""
    outcomes: list[SweepOutcome]
    """These branches by their outcome, the most frequent first."""
    forbidden_hazard: str | None
    """The forbidden hazard that has ended the sweep; null if none has."""
    schedules: dict[str, int] = {}
    """For each thing that the users do, the milliseconds that it takes without a fault."""
    leaders: dict[str, str] = {}
    """The machine of each component's leader before the fault."""
    invariants: list[str] = []
    """The names of the user's invariants that some branch checks."""
    has_files: bool = False
    """Whether the cluster and the workloads are those of the user's files."""
    assumptions: list[str] = []
    """What was assumed in place of something that these files do not say, and what they say for other commands."""


class ExplorationDetails(EvidenceDetails):
    """The result of `kubeproof explore` for one scenario or model."""

    workload: str | UnsetType = UNSET
    """With `--all`, the row of the table."""
    fault: str | UnsetType = UNSET
    """With `--all`, the column of the table."""
    settings: str | UnsetType = UNSET
    """For the system `failover`, the sizes and options of the search, as `--set` takes them."""
    sweep: SweepSummary | UnsetType = UNSET
    """For the system `sweep`, its branches. It has no states."""
    design: ExploredDesign | UnsetType = UNSET
    """For a design, each violation, and what the controller and the users have done."""
    control_plane: str | UnsetType = UNSET
    """With files, what the search has taken from those of the control plane."""
    is_plane_given: bool | UnsetType = UNSET
    """With files, whether they describe a control plane."""
    searches: list[WorkloadSearch] | UnsetType = UNSET
    """With files, each search. `distinct` and `generated` are then sums, and `observable` and `bounds` are those of all.

    The other fields are those of the first violated search, or else of the first one.
    """
    reductions: list[str] | UnsetType = UNSET
    """With files, how the model is simpler than they are, apart from the sizes in `searches`."""
    not_modelled: list[str] | UnsetType = UNSET
    """With files, the objects and fields that the searches lack."""
    assumed: list[str] | UnsetType = UNSET
    """For the system `failover`, what the model assumes, also where the files say nothing."""
    complete: bool | UnsetType = UNSET
    """Whether the search has visited every state within the bounds."""
    counterexample: str | UnsetType | None = UNSET
    """The path of the counterexample's Run; null without one."""
    steps: int | UnsetType | None = UNSET
    """The number of steps to the violation; null without one."""
    loop: int | UnsetType = UNSET
    """For a violation of liveness, the number of further steps that repeat forever."""
    needs_all_steps: bool | UnsetType = UNSET
    """True if the violation depends on the bounds, since a pruned step might lead to the goal."""
    replay: str | UnsetType = UNSET
    """The command that replays the counterexample."""
    at: LastStep | UnsetType = UNSET
    """The step that violates the property, in a control plane."""
    code: list[CodePlace] | UnsetType = UNSET
    """In `verify --shipped`, the line that has taken the offending step, and then a ranked guess at where the mistake is."""
    guard: FailedGuard | UnsetType = UNSET
    """In `verify --shipped`, the guard that rejects that step, if one does."""
    prevention: str | UnsetType = UNSET
    """What prevents the violation, if it is a forbidden hazard."""
    violation: ExploredViolation | UnsetType = UNSET
    """The violated property with its path."""
    sentences: list[str] | UnsetType = UNSET
    """The steps of a counterexample without their numbers, unless `violation` has them."""
    invariants: dict[str, Place] | UnsetType = UNSET
    """With files, where the user's invariants are written."""
    accepted_if_slow: dict[str, str] | UnsetType = UNSET
    """With files, the invariants that only a slow component violates, each with the user's reason to accept that."""
    second_delay: list[str] | UnsetType = UNSET
    """The forbidden hazards of a failover that the smallest size does not reach even with two delays."""
    walks: int | UnsetType = UNSET
    """With `--walks`, the number of walks until the violation was found."""
    observable: list[ExploredHazard] | UnsetType = UNSET
    """The hazards of the model, reached or not."""
    refines: dict[str, RefinementCounts] | UnsetType = UNSET
    """The refinement check for each specification."""
    bounds: dict[str, SearchBound] | UnsetType = UNSET
    """The bounds that have pruned transitions, by the names of their settings."""
    limits: list[str] | UnsetType = UNSET
    """For the system `failover`, the limits of the model that may have omitted a step of a complete search."""
    sizes: dict[str, int] | UnsetType = UNSET
    """For other systems than `failover`, all sizes that `--set` changes, also those that have pruned no transition."""
    scenario: ExploredScenario | UnsetType = UNSET
    """For other systems than `failover`, what was explored."""
    distinct: int | UnsetType = UNSET
    """The number of distinct states."""
    generated: int | UnsetType = UNSET
    """The number of generated successors, including repeated ones."""
    depth: int | UnsetType = UNSET
    """The number of levels of the breadth-first search."""
    levels: list[int] | UnsetType = UNSET
    """The number of new states in each level."""
    outside: int | UnsetType = UNSET
    """The number of successors beyond the bounds."""
    ends: int | UnsetType = UNSET
    """The number of states without a successor."""
    budgets: dict[str, int | None] | UnsetType = UNSET
    """How often each limited event, such as a crash, may happen in one run; null for no limit."""
    witnessed: dict[str, int] | UnsetType = UNSET
    """The depth at which each witness or hazard was first reached."""
    events: dict[str, int] | UnsetType = UNSET
    """How often each event occurred."""
    labels: dict[str, int] | UnsetType = UNSET
    """How often each label of a step occurred."""
    never: list[str] | UnsetType = UNSET
    """The events and labels that never occurred."""
    collision_probability: float | UnsetType = UNSET
    """An upper bound for the probability that a collision of fingerprints has hidden a state."""
    resumed: bool | UnsetType = UNSET
    """Whether the search was resumed from a checkpoint."""
    walked: int | UnsetType = UNSET
    """With `--walks`, the number of steps taken."""
    local_steps: int | UnsetType = UNSET
    """The number of steps of single components that were computed, and not taken from a cache."""
    local_step_seconds: float | UnsetType = UNSET
    """The time spent on computing them."""
    seed: int | UnsetType = UNSET
    """With `--walks`, the seed."""
    expected: Verdict | UnsetType = UNSET
    """The verdict that the scenario expects."""
    expected_property: str | UnsetType | None = UNSET
    """The property that the scenario expects to be violated."""
    as_expected: bool | UnsetType | None = UNSET
    """Whether the outcome is the expected one; null if it is not, but options have changed the scenario."""
    other_count: str | UnsetType = UNSET
    """The warning that a custom scenario of Kubernetes pins another number of states."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
    kept: str | UnsetType = UNSET
    """The time of the search in UTC, if the result comes from the cache."""


class BugDetails(Details):
    """The result of `kubeproof bugs` for one documented bug. It holds if the bug is found, and nothing is found without it."""

    bug: str
    """The id of the bug."""
    reference: str
    """The source that documents it."""
    fault: str
    """Its cause: the injected bug, or the options that differ."""
    engine: str
    """The engine that has looked for it: `explore`."""
    off: Verdict
    """The verdict without the bug."""
    on: Verdict
    """The verdict with the bug."""
    steps: int | None
    """The length of the counterexample; null without one."""
    states: int
    """The number of states that were explored with the bug."""
    counterexample: str | None
    """The path of the counterexample's Run."""
    refused_by: dict[str, str]
    """For each specification, the guard that must reject a step with the bug."""
    violation: str
    """The message of the exploration with the bug."""
    story: list[str]
    """The steps of the counterexample."""
    replay: str | None
    """The command that replays them."""
    effect: str | UnsetType = UNSET
    """What happens at their end."""
    sentences: list[str] | UnsetType = UNSET
    """The steps without their numbers."""
    description: str | UnsetType = UNSET
    """What the injected bug does wrong."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
