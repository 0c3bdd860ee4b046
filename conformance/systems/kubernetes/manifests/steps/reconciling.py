"""Steps of the controllers of workloads: one reconcile each, with every way to break its ties."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from itertools import chain, product
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.manifests.cluster.webhooks import CREATE_POD
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Write
from kubeproof.conformance.systems.kubernetes.manifests.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    DEAD,
    GONE,
    NOWHERE,
    PHASE,
    STARTING,
    TEMPLATE,
    TERMINATING,
    UNREACHABLE,
    Counts,
    Memo,
    Move,
    PodChange,
    State,
    in_phase,
)
from kubeproof.conformance.systems.kubernetes.manifests.world.controllers import (
    Creation,
    Deletion,
    Objects,
    Operation,
    Plan,
    Tie,
    Update,
    updated,
)
from kubeproof.conformance.systems.kubernetes.manifests.world.topology import AS_SEEN
from kubeproof.conformance.systems.kubernetes.manifests.world.world import World

Pods = Sequence[tuple[int, int]]
"""Pods with their places, sorted."""


class Reconcile(NamedTuple):
    """What a controller is about to do for a workload."""

    workload: int
    plan: Plan
    pods: Pods
    """Those that it has seen."""


class Reconciling:
    """Finds what the controllers of a world want to do, and does it."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._controllers = world.controllers
        self._templates = world.templates
        self._kinds = [each.ref.kind for each in world.group.workloads]
        self._of_daemon_set, self._of_rollout = Memo(self._daemon_plan), Memo(self._rollout_plans)
        self._uids: Memo[int, str] = Memo(lambda pod: (self._templates.of(pod).owner or {})["metadata"]["uid"])

    def reconciles(self, state: State, pods: Pods) -> Iterator[Reconcile]:
        """Each reconcile that would change something."""
        for workload, own in enumerate(self.by_workload(pods)):
            yield from self.of_workload(state, workload, own)

    def by_workload(self, pods: Pods) -> Sequence[Pods]:
        """The pods of each workload."""
        if len(self._kinds) == 1:
            return [pods]
        templates = self._templates.all
        split: list[list[tuple[int, int]]] = [[] for _ in self._kinds]
        for each in pods:
            split[templates[each[0] >> TEMPLATE].workload].append(each)
        return split

    def of_workload(self, state: State, workload: int, pods: Pods) -> list[Reconcile]:
        """The reconciles for one workload that would change something."""
        objects = state.workloads[workload]
        kind = self._kinds[workload]
        if not objects or kind == "Pod":
            return []
        codes = tuple([pod for pod, _ in pods])
        if kind == "Deployment":
            plans, _ = self._of_rollout[workload, objects, codes]
            return [self._with_crowds(workload, objects, position, plan, pods, indexes) for position, plan, indexes in plans]
        plan = self.plan(state, workload, pods)
        return [] if plan.is_idle else [Reconcile(workload, plan, pods)]

    def plan(self, state: State, workload: int, pods: Pods) -> Plan:
        """The plan for a workload that is no Deployment."""
        objects = state.workloads[workload]
        if self._kinds[workload] != "DaemonSet":
            return self._controllers.of_set[workload, objects, 0, tuple([pod for pod, _ in pods]), ()]
        hosts = self._world.hosts.all
        return self._of_daemon_set[workload, objects, tuple(pods), tuple([AS_SEEN[hosts[each].phase] for each in state.nodes])]

    def counts(self, state: State, workload: int, pods: Pods) -> Counts:
        """The fresh statuses of the ReplicaSets of a Deployment. Other workloads have none."""
        if self._kinds[workload] != "Deployment" or not state.workloads[workload]:
            return ()
        return self._of_rollout[workload, state.workloads[workload], tuple([pod for pod, _ in pods])][1]

    def deployment_plan(self, workload: int, objects: Objects, counts: Counts, codes: Sequence[int]) -> Plan:
        """The plan of a Deployment whose ReplicaSets have these statuses. Only one that recreates its pods looks at them."""
        recreates = self._controllers.objects[objects[0]]["spec"]["strategy"]["type"] == "Recreate"
        present = tuple(dict.fromkeys([in_phase(pod & ~AWAITED, TERMINATING) for pod in codes])) if recreates else ()
        return self._controllers.of_deployment[workload, objects, counts, present]

    def moves(self, state: State, reconcile: Reconcile, *, is_distinct: bool = True) -> Iterator[Move]:
        """The moves of a reconcile. With `is_distinct`, of those that are symmetric only one."""
        for operations in self.ways(state, reconcile, is_distinct=is_distinct):
            if move := self.done(state, reconcile, operations):
                yield move

    def ways(self, state: State, reconcile: Reconcile, *, is_distinct: bool = True) -> Iterator[Sequence[Operation]]:
        """The operations of a reconcile that admission lets pass, for each way to break its ties."""
        plan = reconcile.plan
        chosen = [self._choices(state, reconcile, tie, is_distinct) for tie in plan.ties]
        # One tie among many pods can have millions of ways, which `product` would list before it yields the first.
        for choice in zip(*chosen, strict=True) if len(chosen) == 1 else product(*chosen):
            operations = [*plan.operations, *chain.from_iterable(choice)] if choice else plan.operations
            admitted, rejection = self.admitted(state, reconcile, operations)
            if rejection and self._kinds[reconcile.workload] == "DaemonSet":
                # Nodes come in the order of a map, so that any of them may get the pods that a quota still allows.
                others = [each for each in admitted if not isinstance(each, Creation)]
                tie = Tie(tuple([each for each in operations if isinstance(each, Creation)]), len(admitted) - len(others))
                yield from [[*others, *some] for some in self._choices(state, reconcile, tie, is_distinct)]
            else:
                yield admitted

    def rejection(self, state: State, reconcile: Reconcile) -> str:
        """Why admission rejects a pod of a reconcile, or ""."""
        plan = reconcile.plan
        return self.admitted(
            state, reconcile, [*plan.operations, *[one for tie in plan.ties for one in tie.options[: tie.size]]]
        )[1]

    def done(self, state: State, reconcile: Reconcile, operations: Sequence[Operation]) -> Move | None:
        """The move that consists of these operations, if it changes something."""
        world = self._world
        workload = reconcile.workload
        objects = state.workloads[workload]
        creates = False
        changes: list[PodChange | Write] = []
        of_pods: list[PodChange] = []
        for operation in operations:
            if isinstance(operation, Update):
                objects = updated(objects, operation)
                changes.append(operation.write)
                continue
            if isinstance(operation, Deletion):
                pod, place = reconcile.pods[operation.pod]
                of_pods.append(world.deletion("delete", state, place, pod))
            else:
                of_pods.append(creation(world, operation))
                creates = True
            changes.append(of_pods[-1])
        if not changes or (creates and self._piles_up(state)):
            return None
        after = world.hosts.changed(state, of_pods) if of_pods else state
        if objects is not state.workloads[workload]:
            after = after._replace(workloads=(*state.workloads[:workload], objects, *state.workloads[workload + 1 :]))
        return Move(reconcile.plan.actor, tuple(changes), after)

    def _piles_up(self, state: State) -> bool:
        world = self._world
        pods = self._world.hosts.pods(state)
        if len(pods) <= world.terminating_max:
            return False
        ending = [place for pod, place in pods if TERMINATING <= pod & PHASE < COMPLETED]
        return sum(world.hosts.phase(state, place) < DEAD for place in ending) > world.terminating_max

    def _rollout_plans(self, key: tuple[int, Objects, tuple[int, ...]]) -> tuple[list[tuple[int, Plan, list[int]]], Counts]:
        """The plans of a Deployment and its ReplicaSets, each with the indexes of its pods, as if no two pods shared a node."""
        workload, objects, codes = key
        plans = []
        counts = []
        for position, number in enumerate(objects[1:], 1):
            uid = self._controllers.objects[number]["metadata"]["uid"]
            indexes = [index for index, pod in enumerate(codes) if self._uids[pod] == uid and pod & PHASE < TERMINATING]
            plan = self._controllers.of_replica_set[workload, number, tuple([codes[index] for index in indexes])]
            counts.append((plan.status["replicas"], plan.status.get("availableReplicas", 0)))
            plans.append((position, plan, indexes))
        plans.append((0, self.deployment_plan(workload, objects, tuple(counts), codes), []))
        return [each for each in plans if not each[1].is_idle], tuple(counts)

    def _with_crowds(
        self, workload: int, objects: Objects, position: int, plan: Plan, pods: Pods, indexes: list[int]
    ) -> Reconcile:
        """A ReplicaSet first deletes pods that share a node with others of the Deployment."""
        if self._world.is_merged or not plan.deletes:
            return Reconcile(workload, plan, [pods[index] for index in indexes])
        active = [each for each in pods if each[0] & PHASE < TERMINATING]
        numbers: dict[int, int] = {}
        nodes = tuple([numbers.setdefault(place, len(numbers)) for _, place in active])
        plan = self._controllers.of_set[workload, objects, position, tuple([pod for pod, _ in active]), nodes]
        return Reconcile(workload, plan, active)

    def _daemon_plan(self, key: tuple[int, Objects, tuple[tuple[int, int], ...], tuple[int, ...]]) -> Plan:
        workload, objects, pods, phases = key
        topology = self._world.topology
        nodes = [dict(topology.infos[each].object) for each in enumerate(phases)]
        return self._controllers.of_daemon_set(workload, objects, [(pod, topology.names[place]) for pod, place in pods], nodes)

    def _choices(self, state: State, reconcile: Reconcile, tie: Tie, is_distinct: bool) -> Iterator[list[Operation]]:
        topology = self._world.topology
        subjects = [
            reconcile.pods[each.pod] if isinstance(each, Deletion) else (each.pod, topology.number[each.node])
            for each in tie.options
        ]
        places = [place for _, place in subjects]
        equal: dict[Hashable, list[Operation]] = {}
        for option, (pod, place) in zip(tie.options, subjects, strict=True):
            is_alone = is_distinct and place != NOWHERE and places.count(place) == 1
            equal.setdefault((pod, topology.block_of[place], state.nodes[place]) if is_alone else (pod, place), []).append(option)
        return _selections([*equal.values()], tie.size)

    def admitted(self, state: State, reconcile: Reconcile, operations: Sequence[Operation]) -> tuple[Sequence[Operation], str]:
        """The operations without the creations that are rejected, and the first reason. A StatefulSet gives up at that one."""
        world = self._world
        created = [each for each in operations if isinstance(each, Creation)]
        if not created:
            return operations, ""
        is_limited = world.group.workloads[reconcile.workload].ref.namespace in world.group.limited
        present = self._using_quota(state) if is_limited else []
        for number, each in enumerate(created):
            template = self._templates.of(each.pod)
            rejection = template.rejection or (world.quota_rejections[each.pod, tuple(sorted(present))] if is_limited else "")
            rejection = self._templates.get_obstacles(state, each.pod).creation or rejection
            if template.node_name and template.node_name not in world.topology.number:
                rejection = f"its nodeName {template.node_name} is not among the nodes"
            rejection = rejection or world.gates.find_rejection(state, CREATE_POD, template)
            if rejection:
                start = [index for index, one in enumerate(operations) if isinstance(one, Creation)][number]
                stopped = (Creation, Deletion) if self._kinds[reconcile.workload] == "StatefulSet" else Creation
                return [*operations[:start], *[one for one in operations[start:] if not isinstance(one, stopped)]], rejection
            present.append(in_phase(each.pod, AVAILABLE))
        return operations, ""

    def _using_quota(self, state: State) -> list[int]:
        """A pod whose grace period has passed, as on an unreachable node, counts like one that has completed."""
        hosts = self._world.hosts
        return [
            in_phase(pod & ~AWAITED, COMPLETED if has_ended else AVAILABLE)
            for pod, place in hosts.pods(state)
            for has_ended in [
                pod & PHASE == COMPLETED or (pod & PHASE >= TERMINATING and hosts.phase(state, place) == UNREACHABLE)
            ]
        ]


def creation(world: World, operation: Creation) -> PodChange:
    """A new pod. One that names its node is there at once."""
    named = world.templates.of(operation.pod).node_name
    if named:
        return PodChange("create", NOWHERE, GONE, world.topology.number[named], in_phase(operation.pod, STARTING))
    return PodChange("create", NOWHERE, GONE, world.topology.number[operation.node] if operation.node else NOWHERE, operation.pod)


def _selections(classes: Sequence[Sequence[Operation]], size: int) -> Iterator[list[Operation]]:
    """All ways to take so many of operations that are equal within each class."""
    if not size:
        yield []
        return
    for index, some in enumerate(classes):
        spare = sum(map(len, classes[index + 1 :]))
        for count in range(min(size, len(some)), max(1, size - spare) - 1, -1):
            for rest in _selections(classes[index + 1 :], size - count):
                yield [*some[:count], *rest]
