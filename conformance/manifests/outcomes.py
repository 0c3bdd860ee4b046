"""The result types of the search behind `kubeproof manifests`.

An `Exploration` has an `Outcome` for each event, with what was checked, found and missed. Each violation has a
`Counterexample`: a list of `Step`s, each with its `Write`s and the `Placement` of pods on nodes after it.

These types are plain data with fixed names for pods and nodes, unlike the compact states of the search. `explanations/` builds
the reports from them.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple

from kubeproof.conformance.manifests.model.causes import CAUSE_PREFIX, Cause
from kubeproof.conformance.manifests.model.cluster.obstacles import Obstacle
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.invariants.offences import CODE_PREFIX
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

PodPhase = Literal["pending", "nominated", "starting", "unready", "ready", "terminating", "completed"]
NodePhase = Literal["ready", "draining", "cordoned", "dead", "unreachable"]
Verb = Literal[
    "apply",  # a workload gets another template or specification; `detail` says which
    "create",  # a pod, ReplicaSet, ControllerRevision or claim
    "reject_create",  # admission rejects a pod of the workload `target`; `detail` is the API server's message
    "reject_request",  # a webhook rejects another request for the workload `target`; `detail` is REQUEST: REASON
    "scale",  # `before` and `after` are the replicas
    "update",  # any other write to a workload, a ReplicaSet or the status of a budget; `detail` says what
    "report",  # a write of a status in the search of an invariant; `detail` has what it changes
    "delete",
    "bind",
    "nominate",
    "clear_nomination",
    "preempt",  # `target` is the victim, `detail` the name of the pod that it makes room for
    "provision",  # the claim `target` gets a volume; `detail` says where it can be used
    "start",  # the pod runs, and is not ready
    "ready",
    "unready",  # the pod is no longer ready; `detail` says what it waits for
    "available",  # minReadySeconds have passed
    "complete",  # a pod of a Job has succeeded
    "healthy",  # the deployer finds the workload `target` rolled out or complete, and stops waiting for it
    "reject_pod",  # the kubelet rejects a pod; `detail` is the reason
    "terminated",  # the pod has stopped, and its object is gone
    "cordon",
    "admit_eviction",  # a budget has allowed the eviction of the pod, which is not yet deleted
    "evict",
    "reject_eviction",  # `detail` is the API server's message, `budgets` are those that select the pod
    "drained",
    "uncordon",
    "fail",  # `target` is a Node, a Zone (followed by its Nodes), or the Component whose leader is lost
    "take_over",  # a new leader of the Component `target` begins
    "taint",  # the node is found unreachable, and its pods are marked as not ready
]
Violation = Finding[Ref, Obstacle]
"""Its object is the Service, budget or workload whose guarantee is broken, or the offender of an invariant, if any."""
PENDING = "pending"
"""The code of `pods_placed` for a pod that lacks nothing but a node."""
PORT_RENAMED = "port_renamed"
"""The code of `available` for a Service whose pods lack its named port during a change."""
Target = tuple[str, Ref | None] | tuple[str, Ref | None, str]
"""A property, the object for which it may fail, and the code of its cause or offence. Without a code, any will do."""


class Identity(NamedTuple):
    """What identifies a violation, also in another version of the objects."""

    event: str
    property: str
    subject: Ref | None
    """The object for which the property fails."""
    code: str
    """The code of its cause or offence, if it has one."""

    def omit_code(self) -> Identity:
        """Return what the violation shares with those that differ only in their cause or offence."""
        return self._replace(code="")


class Write(NamedTuple):
    """One thing that a step does to one object. Stored Runs have digests of it, so its fields and details stay as they are."""

    verb: Verb
    target: Ref
    node: str = ""
    """The node of the pod, if it has one."""
    detail: str = ""
    before: int | None = None
    after: int | None = None
    budgets: tuple[Ref, ...] = ()


class PodView(NamedTuple):
    """A pod at one moment. It keeps its name throughout a counterexample."""

    name: str
    workload: Ref
    node: str
    """Empty while the pod is pending."""
    phase: PodPhase
    revision: int
    """0 for the template that was installed, and higher for later ones."""
    message: str = ""
    """Why the pod cannot be scheduled, in the scheduler's words, or why it cannot start or become ready."""


class NodeView(NamedTuple):
    """A node at one moment."""

    name: str
    zone: str
    phase: NodePhase


class Placement(NamedTuple):
    """All nodes, and the pods of the workloads that were explored together."""

    nodes: tuple[NodeView, ...]
    pods: tuple[PodView, ...]


@dataclass(frozen=True, slots=True)
class Step:
    """One atomic step of one actor."""

    stage: str
    """The part of the event to which the step belongs: `install`, `drain`, `rollout+drain`."""
    actor: str
    """`user`, `drain`, `fault`, `scheduler`, `kubelet`, `autoscaler`, or a controller such as `deployment-controller`."""
    writes: tuple[Write, ...]
    placement: Placement
    """The placement after the step."""
    key: str
    """Identifies the step among those that were possible. A replay needs nothing else."""


def get_target(violation: Violation) -> Target:
    """Return what tells a violation from others in one event."""
    target = violation.property, violation.objects[0] if violation.objects else None
    return (*target, violation.code) if violation.code.startswith((CODE_PREFIX, CAUSE_PREFIX)) else target


class Overtaking(NamedTuple):
    """A step comes before a component has done what is already due."""

    component: str
    step: int
    """The index of the last such step."""
    skips_status: bool = False
    """Whether the step is the component's own next sync. To be slow is then not enough: a status write has to fail."""


@dataclass(frozen=True, slots=True)
class Counterexample:
    """The steps from an empty cluster, or from the pods of a dump, to a violation."""

    event: str
    violation: Violation
    workloads: tuple[Ref, ...]
    """The workloads whose pods are concerned, the most concerned first."""
    group: tuple[Ref, ...]
    """The workloads that were explored together."""
    start: Placement
    steps: tuple[Step, ...]
    """The steps of the installation come first."""
    blocked: tuple[Write, ...] = ()
    """What is tried and rejected in the last state: evictions, and creations of pods."""
    loop: int | None = None
    """For `comes_to_rest`: the steps from this index on repeat for ever."""
    is_at_minimum: bool = False
    """Whether the steps start from the fewest replicas that the autoscalers may leave."""
    webhooks: tuple[tuple[Ref, str], ...] = ()
    """The configuration and name of each webhook that no pod serves in the last state."""
    digests: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    """The digests of the pod templates, from which the names in the steps derive."""
    causes: tuple[Cause, ...] = field(default=(), compare=False)
    """Why pods or evictions wait in the last state, or which field is wrong."""
    detail: tuple[str, ...] = field(default=(), compare=False)
    """The simplified fields that its search has kept. The steps depend on them."""
    sizes: tuple[tuple[Ref, int], ...] = ()
    """The replicas that autoscalers have chosen at the start, if those are neither the written ones nor the fewest."""
    overtakings: tuple[Overtaking, ...] = field(default=(), compare=False)
    """The components that are slow in these steps, unless an ordinary order is known or none was sought."""
    needs_delay: bool = field(default=False, compare=False)
    """Whether a complete search has shown that no ordinary order has this violation."""
    conflict: int | None = field(default=None, compare=False)
    """The index of the last step before which the Deployment controller has lost a status write. That order is ordinary."""

    @classmethod
    def from_violation(cls, event: str, violation: Violation) -> Counterexample:
        """Return the counterexample of an invariant that needs no search. It has no `group`."""
        return cls(event, violation, (), (), Placement((), ()), ())

    @property
    def subject(self) -> Ref | None:
        """The object whose guarantee is broken."""
        return get_target(self.violation)[1]

    @property
    def identity(self) -> Identity:
        """The key that identifies the violation, also in another version of the objects."""
        return Identity(self.event, self.violation.property, self.subject, "".join(get_target(self.violation)[2:]))


class Note(NamedTuple):
    """Something that is worth knowing and is no violation."""

    subject: Ref | None
    text: str


class Loss(NamedTuple):
    """A property that fails for one object in a way that is only a note: see model/losses.py."""

    property: str
    subject: Ref
    reason: str
    """A sentence about the subject, without its name."""
    rolling: tuple[Ref, ...] = ()
    """The Deployments whose default rollout causes it, if one does. It then gets a warning: see model/default_rollouts.py."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """What the search has checked, found and missed in one event."""

    event: str
    checked: tuple[str, ...] = ()
    """Only the properties that could have failed. There are none if the event cannot happen; a gap then says why."""
    counterexamples: tuple[Counterexample, ...] = ()
    """One for each identity."""
    gaps: tuple[Gap, ...] = ()
    outages: tuple[Ref, ...] = ()
    """The Services that can lose their single pod, which is outside the claim."""
    states: int = 0
    seconds: float = 0.0
    losses: tuple[Loss, ...] = ()
    """Unless the problem is strict, `properties` only say whether anything worse can happen."""
    is_blocked: bool = False
    """Whether one group blocks an upgrade that was explored without it for the others. They may then converge otherwise."""
    undecided: tuple[tuple[Gap, tuple[Ref, ...]], ...] = ()
    """The workloads of each search that did not finish, with its gap."""
    exhausted: tuple[tuple[Ref, ...], ...] = ()
    """The workloads of each search that has used up its effort, and might finish with more."""
    kept: str = ""
    """The time of the search, if the cache has supplied the outcome."""
    caveats: tuple[str, ...] = ()
    """The limits that have omitted a step, and the invented values that an invariant reads."""

    @property
    def properties(self) -> dict[str, Verdict]:
        """The verdicts of the search alone, which knows neither the risks of the input nor what the user accepts."""
        return decide(Account([*self.checked], [example.violation for example in self.counterexamples], [*self.gaps])).properties

    @property
    def reasons(self) -> tuple[str, ...]:
        """Why properties are unknown, or why there are none."""
        return tuple(dict.fromkeys(gap.reason for gap in self.gaps))

    @property
    def interruption(self) -> Gap | None:
        """The first gap that is due to the clock, to a lack of memory or to a lost worker."""
        return next((gap for gap in self.gaps if gap.depends_on_runner), None)

    def add_checks(self, names: Iterable[str], found: Iterable[Counterexample]) -> Outcome:
        """Return the outcome with further properties that were checked, and their counterexamples."""
        return replace(self, checked=(*self.checked, *dict.fromkeys(names)), counterexamples=(*self.counterexamples, *found))


@dataclass(frozen=True, slots=True)
class Exploration:
    """The outcome of each event, and what they all rest on."""

    outcomes: tuple[Outcome, ...]
    assumptions: tuple[str, ...] = ()
    not_modelled: tuple[Note, ...] = ()
    groups: tuple[tuple[Ref, ...], ...] = ()
    notes: tuple[Note, ...] = ()
    """The notes about the manifests themselves, which apply to every event."""
    guesses: tuple[str, ...] = ()
    """The assumptions about this very input. `assumptions` has the general ones."""
    ranges: tuple[str, ...] = ()
    """A sentence for each autoscaled workload, with its range and the sizes that were checked."""
