"""Gives stable names to the pods along a path, and so converts the search's moves into readable `Step`s.

In a state, pods are anonymous numbers. `Narration` follows a path move by move, names each new pod (`web-1`, `web-2`), and
decides which of several equal pods a change refers to. It also explains why a pod is pending or an eviction is rejected, and
computes the key by which a replay recognizes a step. `counterexamples` drives it; the sentences come later, from
`explanations/narratives.py`.
"""

from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator
from typing import NamedTuple, TypeGuard
from zlib import crc32

from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.obstacles import Obstacle, find_failing_probe
from kubeproof.conformance.manifests.model.state import (
    AWAITED,
    COMPLETED,
    DEAD,
    NO_POD,
    NOMINATED,
    NOWHERE,
    PHASE,
    STARTING,
    TERMINATING,
    UNREADY,
    Move,
    PodChange,
    State,
)
from kubeproof.conformance.manifests.model.steps.placing import compute_outlook
from kubeproof.conformance.manifests.model.steps.probing import explain_unready
from kubeproof.conformance.manifests.model.steps.reconciling import Reconciling
from kubeproof.conformance.manifests.model.steps.running import is_attached_elsewhere
from kubeproof.conformance.manifests.model.steps.starting import NamedPod
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import (
    NodePhase,
    NodeView,
    Placement,
    PodPhase,
    PodView,
    Step,
    Write,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref

POD_PHASES: tuple[PodPhase, ...] = (
    "pending", "nominated", "starting", "unready", "ready", "ready", "terminating", "terminating", "completed",
)  # fmt: skip
NODE_PHASES: tuple[NodePhase, ...] = ("ready", "draining", "draining", "cordoned", "dead", "unreachable")
REVISIONS = " of revision "
"""The key of a step that creates pods ends with this and their revisions. Older Runs lack that part."""
EXPLAINED_MAX = 10


class _NamedMove(NamedTuple):
    """The writes of a move, and after it the named pods and the last number that each workload has given to a pod."""

    writes: tuple[Write, ...]
    pods: list[NamedPod]
    created: Counter[str]


class Narration:
    """The current state of a path, with the names of its pods."""

    def __init__(self, world: World, state: State, pods: Iterable[NamedPod]) -> None:
        self._world = world
        self.state = state
        self._pods = sorted(pods)
        """The oldest first, apart from those of the first state."""
        self._taken = {named.name for named in self._pods}
        self._created: Counter[str] = Counter()
        self._order = [world.topology.number[name] for name in world.scope.cluster.node_classes.sort(world.topology.number)]

    def list_writes(self, move: Move) -> tuple[Write, ...]:
        """Return what a move would write."""
        return self._name_changes(move).writes

    def compute_key(self, move: Move, nodes: Container[str] | None = None) -> str:
        """Return a key that identifies a move among the possible ones, whichever reductions are enabled.

        An abridged topology lacks the writes to the other nodes of a lost zone. Given its `nodes`, the key lacks them too.
        """
        writes = sorted(self.list_writes(move), key=repr)
        if nodes is not None:
            writes = [write for write in writes if write.target.kind != "Node" or write.target.name in nodes]
        digest = crc32(repr([writes, len(move.state.agenda)]).encode())
        key = f"{move.actor} {writes[0].verb} {writes[0].target.name} {digest:08x}"
        # The old and the new ReplicaSet would give their next pod the same name, so their writes can be equal.
        revisions = sorted({self._world.templates.get(change.after).revision for change in move.changes if _is_creation(change)})
        return f"{key}{REVISIONS}{','.join(map(str, revisions))}" if revisions else key

    def has_key(self, move: Move, key: str, nodes: Container[str] | None) -> bool:
        """Whether a recorded key fits a move."""
        own = self.compute_key(move, nodes)
        return key in (own, own.partition(REVISIONS)[0])

    def take(self, stage: str, move: Move) -> Step:
        """Advance by a move, and return its step."""
        key = self.compute_key(move)
        writes, self._pods, self._created = self._name_changes(move)
        self.state = move.state
        return Step(stage, move.actor, writes, self.describe_placement(), key)

    def describe_placement(self) -> Placement:
        """Return where the pods are now."""
        world = self._world
        world.effort.spend(len(self._pods) + len(self._order))
        nodes = [
            NodeView(
                world.topology.names[node],
                world.topology.nodes[node]["metadata"]["labels"].get(ZONE, ""),
                self._get_node_phase(node),
            )
            for node in self._order
        ]
        queued = self._find_queued()
        pods = [self._view_queued(named) if named in queued else self._view(named) for named in self._pods]
        return Placement(tuple(nodes), tuple(pods))

    def _find_queued(self) -> set[NamedPod]:
        """Return the pending pods if there are many, and the first can be bound. Explaining each one calls the scheduler."""
        pending = [named for named in self._pods if named.place == NOWHERE and named.pod & PHASE < NOMINATED]
        if len(pending) <= EXPLAINED_MAX or self._view(pending[0]).message:
            return set()
        return {*pending}

    def _view_queued(self, named: NamedPod) -> PodView:
        template = self._world.templates.get(named.pod)
        return PodView(named.name, self._world.group.workloads[template.workload].ref, "", "pending", template.revision)

    def list_blocked(self, reconciling: Reconciling) -> Iterator[Write]:
        """Yield the evictions and creations that are attempted and rejected in the current state."""
        world = self._world
        state = self.state
        for name, pod, slot in self._pods:
            awaits_eviction = pod & AWAITED and pod & PHASE < TERMINATING
            if awaits_eviction and (rejection := world.budgets.evict(pod, world.budgets.compute_statuses(state))[0]):
                budgets = tuple([make_ref(world.group.budgets[number]) for number in world.templates.get(pod).budgets])
                rejection = self._explain_uncounted(pod) or self._explain_unsized(pod) or rejection
                yield Write(
                    "reject_eviction", self._make_pod_ref(name, pod), world.topology.names[slot], rejection, budgets=budgets
                )
        for reconcile in reconciling.generate_reconciles(state, world.hosts.list_pods(state)):
            if rejection := reconciling.find_rejection(state, reconcile):
                yield Write("reject_create", world.group.workloads[reconcile.workload].ref, detail=rejection)

    def list_obstacles(self, reconciling: Reconciling, workloads: Collection[Ref]) -> Iterator[Obstacle]:
        """Yield what stops the pods of some workloads, and those for which they may wait: unready and rejected ones."""
        world = self._world
        for _, pod, _ in self._pods:
            is_own = world.group.workloads[world.templates.get(pod).workload].ref in workloads
            if (is_own or pod & PHASE == UNREADY) and (obstacle := self._find_obstacle(pod)):
                yield obstacle
        for reconcile in reconciling.generate_reconciles(self.state, world.hosts.list_pods(self.state)):
            yield from reconciling.list_obstacles(self.state, reconcile)

    def _find_obstacle(self, pod: int) -> Obstacle | None:
        templates = self._world.templates
        if pod & PHASE <= NOMINATED:
            return templates.get_obstacles(self.state, pod).scheduling
        if pod & PHASE == STARTING:
            return templates.get_obstacles(self.state, pod).start
        if pod & PHASE == UNREADY:
            return find_failing_probe(templates.get(pod).pod["spec"])
        return None

    def _explain_uncounted(self, pod: int) -> str:
        """Return why a pod's only budget has no status, if a Job is the cause. The API server's message does not say so."""
        world = self._world
        budgets = self._world.templates.get(pod).budgets
        if len(budgets) != 1 or world.budgets.compute_statuses(self.state)[budgets[0]].observed_generation:
            return ""
        for name, other, _ in self._pods:
            template = world.templates.get(other)
            if template.final == COMPLETED and budgets[0] in template.budgets:
                budget = make_ref(world.group.budgets[budgets[0]])
                owner = world.group.workloads[template.workload].ref
                return f"{budget} also selects the pod {name} of {owner}, and allows no eviction as a Job has no scale"
        return ""

    def _explain_unsized(self, pod: int) -> str:
        """Return that a pod's only budget has no size. Its controller then expects no pods, and so allows no disruption."""
        budgets = [self._world.group.budgets[number] for number in self._world.templates.get(pod).budgets]
        if len(budgets) != 1 or any(budgets[0]["spec"].get(key) is not None for key in ("minAvailable", "maxUnavailable")):
            return ""
        name = make_ref(budgets[0]).name
        return f"PodDisruptionBudget {name} has neither minAvailable nor maxUnavailable, so it allows no eviction"

    def _get_node_phase(self, node: int) -> NodePhase:
        phase = NODE_PHASES[self._world.hosts.get_phase(self.state, node)]
        return "cordoned" if phase == "ready" and self._world.topology.nodes[node]["spec"].get("unschedulable") else phase

    def _view(self, named: NamedPod) -> PodView:
        world = self._world
        name, pod, slot = named
        template = world.templates.get(pod)
        phase = pod & PHASE
        message = ""
        if obstacle := self._find_obstacle(pod):
            message = obstacle.message
        elif phase <= NOMINATED:
            message = compute_outlook(world, self.state, slot, pod)[0].message
        elif (
            phase == STARTING
            and world.hosts.get_phase(self.state, slot) < DEAD
            and is_attached_elsewhere(world, self.state, slot, pod)
        ):
            message = "its volume is attached to another node"
        elif phase == UNREADY:
            message = explain_unready(world, self.state, slot, pod)
        node = world.topology.names[slot] if phase >= NOMINATED and slot != NOWHERE else ""
        return PodView(name, world.group.workloads[template.workload].ref, node, POD_PHASES[phase], template.revision, message)

    def _make_pod_ref(self, name: str, pod: int) -> Ref:
        return Ref("Pod", self._world.templates.get(pod).pod["metadata"]["namespace"], name)

    def _name_changes(self, move: Move) -> _NamedMove:
        """Assign each change of a move to a named pod, without advancing. Of several equal pods, the first is taken."""
        pods: list[NamedPod | None] = [*self._pods]
        created = self._created.copy()
        writes = []
        touched: set[int] = set()
        for change in self._order_changes(move):
            if isinstance(change, Write):
                writes.append(change)
                continue
            if change.before == NO_POD:
                index = len(pods)
                pods.append(NamedPod(self._generate_name(change.after, created), change.after, change.target))
            else:
                wanted = change.before, change.source
                index = next(i for i, named in enumerate(pods) if named and named[1:] == wanted and i not in touched)
            touched.add(index)
            name = (pods[index] or NamedPod("", 0, 0)).name
            pods[index] = None if change.after == NO_POD else NamedPod(name, change.after, change.target)
            writes += self._convert_change(change, name, writes)
        return _NamedMove(tuple(writes), [named for named in pods if named], created)

    def _order_changes(self, move: Move) -> list[PodChange | Write]:
        """Return the changes of a move, with consecutive creations sorted by the order of their nodes in the input."""
        runs: list[list[PodChange | Write]] = []
        for change in move.changes:
            if _is_creation(change) and runs and _is_creation(runs[-1][-1]):
                runs[-1].append(change)
            else:
                runs.append([change])
        rank: dict[object, int] = {node: index for index, node in enumerate(self._order)}
        ordered: list[PodChange | Write] = []
        for run in runs:
            ordered += sorted(run, key=lambda change: rank.get(change.target, -1) if _is_creation(change) else 0)
        return ordered

    def _generate_name(self, pod: int, created: Counter[str]) -> str:
        template = self._world.templates.get(pod)
        if template.name:
            return template.name
        prefix = self._world.group.workloads[template.workload].ref.name
        created[prefix] += 1
        while f"{prefix}-{created[prefix]}" in self._taken:
            created[prefix] += 1
        return f"{prefix}-{created[prefix]}"

    def _convert_change(self, change: PodChange, name: str, earlier: list[Write]) -> list[Write]:
        if change.verb is None:
            return []
        pod = change.after if change.before == NO_POD else change.before
        slot = change.source if change.target == NOWHERE else change.target
        ref = self._make_pod_ref(name, pod)
        node = "" if slot == NOWHERE else self._world.topology.names[slot]
        writes = [Write(change.verb, ref, node, earlier[0].target.name if change.verb == "preempt" else change.detail)]
        is_removed = change.verb in ("delete", "evict", "preempt") and change.after == NO_POD
        # The search may remove a running pod in a single step. The reader is still told that it terminates.
        if is_removed and STARTING <= pod & PHASE < TERMINATING and self._world.hosts.get_phase(self.state, slot) < DEAD:
            writes.append(Write("terminated", ref, node))
        return writes


def _is_creation(change: PodChange | Write) -> TypeGuard[PodChange]:
    return isinstance(change, PodChange) and change.before == NO_POD
