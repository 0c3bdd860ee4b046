"""The compact state on which the search of `kubeproof manifests` works.

A search may visit millions of states, so they consist of small integers instead of API objects, and have no names, UIDs,
versions or clocks. A pod is a single integer:

    template number << TEMPLATE | AWAITED (if a drain waits for it) | phase

Interchangeable pods are therefore equal. The content of a node (`Host`) is interned by `Hosts`, so a state holds just one
number per node. A pod's *slot* is the index of its node, or NOWHERE. `model/world/` converts these numbers back to objects
whenever code of `impl/` must be called.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.events import INSTALLED, Version
from kubeproof.conformance.manifests.outcomes import Verb, Write
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.client.times import timestamp

PENDING, NOMINATED, STARTING, UNREADY, READY, AVAILABLE, TERMINATING, PREEMPTED, COMPLETED = range(9)
"""The phases of a pod. A READY pod becomes AVAILABLE after minReadySeconds. A PREEMPTED pod is terminating, too."""
PHASE, AWAITED, TEMPLATE = 15, 16, 5
"""The mask of the phase, the bit that says that a drain waits for the pod, and the shift of the template's number."""
NO_POD = -1
"""Stands for a pod that does not exist."""
NOWHERE = -1
"""The slot of pods without a node. Pending pods of DaemonSets, and nominated pods, are at the node for which they wait."""
UP, DRAINING, UPGRADING, CORDONED, DEAD, UNREACHABLE = range(6)
"""The phases of a node. The control plane has not yet noticed the failure of one that is DEAD."""

NOW = 1_767_225_600.0
"""The time of every call of impl/. What waits for a time is a step of its own instead, which may come at any moment."""
LONG_AGO = timestamp(NOW - 1_000_000)
SINGLE_CHANGES_MAX = 100
"""Above this many changes in one step, rebuilding all nodes is faster than interning each intermediate `Host`."""


class Memo[Key: Hashable, Value](dict[Key, Value]):
    """The results of a function, each computed when it is first looked up."""

    def __init__(self, compute: Callable[[Key], Value]) -> None:
        self._compute = compute

    def __missing__(self, key: Key) -> Value:
        value = self[key] = self._compute(key)
        return value


def change_phase(pod: int, phase: int) -> int:
    """Return the same pod in another phase."""
    return pod & ~PHASE | phase


class Host(NamedTuple):
    """The content of a node: its phase, its sorted pods, and its local volumes."""

    phase: int = UP
    pods: tuple[int, ...] = ()
    claims: tuple[int, ...] = ()
    """The claims whose volumes were provisioned on this node."""


class Due(NamedTuple):
    """A part of an event that has yet to happen."""

    event: str
    workload: int = -1
    version: Version = INSTALLED
    rank: int = 0
    """Its position in a release, from 1 on. It waits for all lower positions. An entry without one may happen at any time."""


class BudgetStatus(NamedTuple):
    """The status of a PodDisruptionBudget."""

    allowed: int
    healthy: int
    desired: int
    observed_generation: int


class StoredBudget(NamedTuple):
    """The status of a PodDisruptionBudget as the search of an invariant stores it."""

    status: BudgetStatus = BudgetStatus(0, 0, 0, 0)
    expected: int = 0
    disrupted: int = 0
    """The number of its `disruptedPods`."""


Counts = tuple[tuple[int, int], ...]
"""The replicas and the available replicas in the status of each ReplicaSet of a Deployment."""


class Outage(NamedTuple):
    """The statuses that are frozen while the controller manager has no leader."""

    budgets: tuple[BudgetStatus, ...]
    counts: tuple[Counts, ...]


class Excess(NamedTuple):
    """A budget that the default rollout of some Deployments exceeds (default_rollouts.py)."""

    budget: int
    rolling: tuple[Ref, ...]
    pods: int
    """The pods of all its workloads after the rollout."""
    required: int
    """How many of them it requires."""
    floor: int
    """How many the rollout leaves it."""


class Promise(NamedTuple):
    """The Services and budgets that were healthy when a stage started, and must stay so. They are given by their indexes."""

    services: tuple[int, ...] = ()
    single_services: tuple[int, ...] = ()
    """The Services with a single replica, whose outage is only a note."""
    budgets: tuple[tuple[int, int], ...] = ()
    """Each budget, with the number of healthy pods that it requires."""
    carried_budgets: tuple[tuple[int, int], ...] = ()
    """The same for budgets that are met only under their former selectors. Old pods count until new ones replace them."""
    floors: tuple[tuple[int, int], ...] = ()
    """The budgets that no placement keeps, or that have an excess, each with the number of healthy pods that must remain."""
    excesses: tuple[Excess, ...] = ()


OpenSyncs = tuple[tuple[tuple[int, int], int], ...]
"""The `owner` and `left` of each `SyncPart` whose status is still to be written."""


class State(NamedTuple):
    """The state of one group of workloads. It has everything on which the next steps depend."""

    nodes: tuple[int, ...]
    """The number of each node's Host."""
    waiting: tuple[int, ...]
    """The pods that are NOWHERE, sorted."""
    workloads: tuple[tuple[int, ...], ...]
    """For each workload the numbers of its objects: itself, then its ReplicaSets or ControllerRevisions."""
    zones: tuple[tuple[int, ...], ...]
    """The claims whose volumes were provisioned in each zone."""
    volumes: tuple[tuple[int, str], ...] = ()
    """The claims that the scheduler has bound to given volumes."""
    agenda: tuple[Due, ...] = ()
    promise: Promise = Promise()
    outage: Outage | None = None
    is_pruned: bool = False
    """Whether new pods lack what the change has removed."""
    is_installed: bool = False
    """Whether the installation has converged."""
    budgets: tuple[StoredBudget, ...] = ()
    """The statuses of the budgets, if the search stores them."""
    late_taints: tuple[tuple[int, str, str], ...] = ()
    """Each taint that the node controller has yet to add or to remove, as its node, key and effect."""
    unwritten: tuple[tuple[int, int], ...] = ()
    """Each workload whose current sync has only its status left to write, with the number of an object that has this status."""
    burst: str = ""
    """In a search of ordinary orders, the kind of the last step if that was a timed one (`model/steps/overtaking.py`)."""
    open_syncs: OpenSyncs = ()
    """Only a search of ordinary orders keeps these (`model/steps/skipping.py`)."""


class PodChange(NamedTuple):
    """A pod is created, removed, moved or changes its phase: `before` in the slot `source` becomes `after` in `target`.

    A change without a verb does not appear in counterexamples.
    """

    verb: Verb | None
    source: int
    before: int
    target: int
    after: int
    detail: str = ""


class SyncPart(NamedTuple):
    """How much a move does of the sync of a Deployment, a ReplicaSet or a Job."""

    owner: tuple[int, int]
    """The number of the workload, and the position of the object among those of that workload."""
    writes: int
    """How many objects it creates, updates or deletes before it writes a status."""
    left: int | None
    """The writes that remain before that of the status, or None if no status remains to be written."""


class Move(NamedTuple):
    """A step from one state to the next."""

    actor: str
    changes: tuple[PodChange | Write, ...]
    state: State
    is_certain: bool = True
    """False for a binding that pods of other groups might prevent."""
    sync_part: SyncPart | None = None


class Hosts:
    """Interns the contents of nodes, and reads and updates the pods of states. An empty node that is up has the number 0."""

    def __init__(self) -> None:
        self.all: list[Host] = []
        self.numbers: Memo[Host, int] = Memo(self._add)
        self._changed: Memo[tuple[int, int, int], int] = Memo(self._change)
        empty = self.numbers[Host()]  # The lookup interns it.
        assert empty == 0

    def apply(self, state: State, changes: Sequence[PodChange]) -> State:
        """Return the state after some changes of pods."""
        if len(changes) > SINGLE_CHANGES_MAX:
            return self._apply_in_bulk(state, changes)
        nodes = [*state.nodes]
        waiting = state.waiting
        for _, source, before, target, after, _ in changes:
            if source == target != NOWHERE:
                nodes[source] = self._changed[nodes[source], before, after]
                continue
            if source != NOWHERE:
                nodes[source] = self._changed[nodes[source], before, NO_POD]
            elif before != NO_POD:
                waiting = _replace_pod(waiting, before, NO_POD)
            if target != NOWHERE:
                nodes[target] = self._changed[nodes[target], NO_POD, after]
            elif after != NO_POD:
                waiting = _replace_pod(waiting, NO_POD, after)
        return State(tuple(nodes), waiting, *state[2:])

    def replace_host(self, state: State, node: int, host: Host) -> State:
        """Return the state with another content of one node."""
        return state._replace(nodes=(*state.nodes[:node], self.numbers[host], *state.nodes[node + 1 :]))

    def set_phase(self, state: State, node: int, phase: int) -> State:
        """Return the state with one node in another phase."""
        return self.replace_host(state, node, self.all[state.nodes[node]]._replace(phase=phase))

    def list_pods(self, state: State) -> list[tuple[int, int]]:
        """Return all pods with their slots, sorted."""
        hosts = self.all
        pods = [(pod, node) for node, number in enumerate(state.nodes) if number for pod in hosts[number].pods]
        pods += [(pod, NOWHERE) for pod in state.waiting]
        pods.sort()
        return pods

    def list_ready_pods(self, state: State) -> list[tuple[int, int]]:
        """Return the ready pods on live nodes, with their slots."""
        ready = [(pod, slot) for pod, slot in self.list_pods(state) if pod & PHASE in (READY, AVAILABLE)]
        return [(pod, slot) for pod, slot in ready if self.get_phase(state, slot) < DEAD]

    def get_phase(self, state: State, slot: int) -> int:
        """Return the phase of the node in a slot, or UP for NOWHERE."""
        return UP if slot == NOWHERE else self.all[state.nodes[slot]].phase

    def _add(self, host: Host) -> int:
        self.all.append(host)
        return len(self.all) - 1

    def _apply_in_bulk(self, state: State, changes: Sequence[PodChange]) -> State:
        pods = {slot: Counter(self.all[number].pods) for slot, number in enumerate(state.nodes)}
        pods[NOWHERE] = Counter(state.waiting)
        for change in changes:
            if change.before != NO_POD:
                pods[change.source][change.before] -= 1
            if change.after != NO_POD:
                pods[change.target][change.after] += 1
        held = {slot: tuple(sorted(counts.elements())) for slot, counts in pods.items()}
        nodes = [self.numbers[self.all[number]._replace(pods=held[slot])] for slot, number in enumerate(state.nodes)]
        return state._replace(nodes=tuple(nodes), waiting=held[NOWHERE])

    def _change(self, key: tuple[int, int, int]) -> int:
        number, before, after = key
        phase, pods, claims = self.all[number]
        return self.numbers[Host(phase, _replace_pod(pods, before, after), claims)]


def _replace_pod(pods: tuple[int, ...], before: int, after: int) -> tuple[int, ...]:
    changed = [*pods]
    if before != NO_POD:
        changed.remove(before)
    if after != NO_POD:
        changed.append(after)
        changed.sort()
    return tuple(changed)
