"""The moves of the workload controllers in `kubeproof manifests`. One move is one whole reconcile, or in the search
of an invariant any first part of one.

`model/world/controllers.py` runs the reference controller and returns its `Plan`: pods to create or delete, and objects to
update. `Reconciling` turns that into moves. Where the controller's choice depends on something that states omit, such as the ages
of equal pods, the plan has a `Tie`, and there is a move for each way to break it. Creations that admission, a quota or a webhook
rejects are dropped.
"""

from collections.abc import Hashable, Iterator, Sequence
from itertools import chain, product, takewhile
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.obstacles import Obstacle
from kubeproof.conformance.manifests.model.cluster.webhooks import CREATE_POD
from kubeproof.conformance.manifests.model.detail import RETRYING
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    DEAD,
    NO_POD,
    NOWHERE,
    PHASE,
    STARTING,
    TEMPLATE,
    TERMINATING,
    UNREACHABLE,
    UP,
    Counts,
    Memo,
    Move,
    PodChange,
    State,
    SyncPart,
    change_phase,
)
from kubeproof.conformance.manifests.model.world.controllers import (
    Creation,
    Deletion,
    Listing,
    Objects,
    Operation,
    Plan,
    Tie,
    Untracking,
    Update,
    apply_update,
    is_report,
)
from kubeproof.conformance.manifests.model.world.statuses import DESIRED, UNCOUNTED
from kubeproof.conformance.manifests.model.world.topology import TAINTS, VISIBLE_PHASE
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.manifests.outcomes import Write
from kubeproof.conformance.manifests.simplifications import REJECTIONS, TERMINATING_PODS

Pods = Sequence[tuple[int, int]]
"""Pods with their slots, sorted."""


class Reconcile(NamedTuple):
    """What a controller is about to do for a workload."""

    workload: int
    plan: Plan
    pods: Pods
    """The pods that the controller was given. The plan refers to them by index."""
    position: int = 0
    """That of the reconciled object among those of the workload."""


class Reconciling:
    """Finds what the controllers of a world want to do, and does it."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._controllers = world.controllers
        self._templates = world.templates
        self._kinds = [workload.ref.kind for workload in world.group.workloads]
        self._of_daemon_set = Memo(self._plan_daemon_set)
        self._of_rollout = Memo(self._plan_rollout)
        self._uids: Memo[int, str] = Memo(lambda pod: (self._templates.get(pod).owner or {})["metadata"]["uid"])

    def generate_reconciles(self, state: State, pods: Pods) -> Iterator[Reconcile]:
        """Yield each reconcile that would change something."""
        for workload, own in enumerate(self.group_by_workload(pods)):
            yield from self.list_reconciles(state, workload, own)

    def group_by_workload(self, pods: Pods) -> Sequence[Pods]:
        """Return the pods of each workload."""
        if len(self._kinds) == 1:
            return [pods]
        templates = self._templates.all
        split: list[list[tuple[int, int]]] = [[] for _ in self._kinds]
        for entry in pods:
            split[templates[entry[0] >> TEMPLATE].workload].append(entry)
        return split

    def list_reconciles(self, state: State, workload: int, pods: Pods) -> list[Reconcile]:
        """Return the reconciles for one workload that would change something."""
        objects = state.workloads[workload]
        kind = self._kinds[workload]
        if not objects or kind == "Pod":
            return []
        for owner, computed in state.unwritten:
            if owner == workload:  # The syncs of one object are sequential.
                return [Reconcile(workload, self._controllers.of_unwritten[objects[0], computed], pods)]
        codes = tuple([pod for pod, _ in pods])
        if kind == "Deployment":
            plans, _ = self._of_rollout[workload, objects, codes]
            return [
                self._replan_with_nodes(workload, objects, position, plan, pods, indexes) for position, plan, indexes in plans
            ]
        if workload in self._world.late_jobs and not state.is_installed:
            return []
        if workload in self._world.stored.jobs:
            return self._list_job_reconciles(state, workload, pods)
        if kind == "DaemonSet" and self._world.stored.has_status(kind):
            return self._list_daemon_reconciles(state, workload, pods)
        plan = self.plan(state, workload, pods)
        return [] if plan.is_idle else [Reconcile(workload, plan, pods)]

    def _list_daemon_reconciles(self, state: State, workload: int, pods: Pods) -> list[Reconcile]:
        """Return the reconciles of a DaemonSet whose status is stored.

        The pods of an unreachable node may be marked as not ready before the controller observes its taints. The status tells
        for how many nodes it has yet to do so.
        """
        objects = state.workloads[workload]
        phases = [VISIBLE_PHASE[self._world.hosts.get_phase(state, node)] for node in range(len(state.nodes))]
        for node, key, effect in state.late_taints:
            if (key, effect) == TAINTS[UNREACHABLE][0]:
                phases[node] = UP
        plans = [self._of_daemon_set[workload, objects, tuple(pods), tuple(phases)]]
        unobserved = self._controllers.objects[objects[0]]["status"].get(DESIRED, 0) - plans[0].status[DESIRED]
        for node in [node for node, phase in enumerate(phases) if phase == UNREACHABLE][: max(0, unobserved)]:
            phases[node] = UP
            plans.append(self._of_daemon_set[workload, objects, tuple(pods), tuple(phases)])
        return [Reconcile(workload, plan, pods) for plan in plans if not plan.is_idle]

    def _list_job_reconciles(self, state: State, workload: int, pods: Pods) -> list[Reconcile]:
        """Return the reconciles of a Job that runs during the event. After a failure it may wait before it creates a pod."""
        plan = self.plan(state, workload, pods)
        key = workload, state.workloads[workload], tuple([pod for pod, _ in pods])
        waiting = self._controllers.of_backoff[key] if plan.operations else None
        return [Reconcile(workload, each, pods) for each in (plan, waiting) if each and not each.is_idle]

    def plan(self, state: State, workload: int, pods: Pods) -> Plan:
        """Return the plan for a workload other than a Deployment."""
        objects = state.workloads[workload]
        if self._kinds[workload] != "DaemonSet":
            return self._controllers.of_set[workload, objects, 0, tuple([pod for pod, _ in pods]), ()]
        hosts = self._world.hosts.all
        return self._of_daemon_set[
            workload, objects, tuple(pods), tuple([VISIBLE_PHASE[hosts[host].phase] for host in state.nodes])
        ]

    def count_replicas(self, state: State, workload: int, pods: Pods) -> Counts:
        """Return the up-to-date statuses of a Deployment's ReplicaSets. Other workloads have none."""
        if self._kinds[workload] != "Deployment" or not state.workloads[workload]:
            return ()
        return self._of_rollout[workload, state.workloads[workload], tuple([pod for pod, _ in pods])][1]

    def plan_deployment(self, workload: int, objects: Objects, counts: Counts, codes: Sequence[int]) -> Plan:
        """Return the plan of a Deployment whose ReplicaSets have these statuses. Only the strategy Recreate reads the pods."""
        recreates = self._controllers.objects[objects[0]]["spec"]["strategy"]["type"] == "Recreate"
        templates = self._templates
        running = [templates.unmark(pod & ~AWAITED) for pod in codes if not templates.has_ended(pod)] if recreates else ()
        present = tuple(dict.fromkeys([change_phase(pod, TERMINATING) for pod in running]))
        return self._controllers.of_deployment[workload, objects, counts, present]

    def generate_moves(self, state: State, reconcile: Reconcile, *, is_distinct: bool = True) -> Iterator[Move]:
        """Yield the moves of a reconcile. With `is_distinct`, only one of several symmetric moves is yielded."""
        report = reconcile.plan.report
        ways = self.break_ties(state, reconcile, is_distinct=is_distinct)
        is_stepwise = self._world.is_stepwise(state)
        may_skip_status = is_stepwise and self._kinds[reconcile.workload] not in RETRYING
        if is_stepwise:
            ways = self._generate_parts(reconcile, ways)
        elif report:
            ways = ([*operations, *report] for operations in ways)
        for operations in ways:
            if move := self.perform(state, reconcile, operations):
                if may_skip_status:
                    move = move._replace(sync_part=self._measure_part(move.state, reconcile, operations))
                yield move

    def _measure_part(self, after: State, reconcile: Reconcile, done: Sequence[Operation]) -> SyncPart:
        """Return how far some operations take a reconcile."""
        owner = reconcile.workload, reconcile.position
        whole = [*_choose_first(reconcile), *reconcile.plan.report]
        status_index = next((index for index, operation in enumerate(whole) if is_report(operation)), None)
        if status_index is not None and not any(map(is_report, done)):
            return SyncPart(owner, len(done), status_index - len(done))
        before_status = takewhile(lambda operation: not is_report(operation), done)
        writes = sum(not isinstance(operation, Untracking) for operation in before_status)
        # The sync of a Job that has listed uncounted pods goes on to count them, in a second status write.
        is_counting = self._controllers.objects[after.workloads[reconcile.workload][0]]["status"].get(UNCOUNTED)
        return SyncPart(owner, writes, 0 if is_counting else None)

    def _generate_parts(self, reconcile: Reconcile, ways: Iterator[Sequence[Operation]]) -> Iterator[Sequence[Operation]]:
        """Yield each whole reconcile, and the first parts of it after which the next reconcile would do the rest.

        A part ends with an update, or with the first write of a pod. Only a StatefulSet writes its pods in a fixed order.
        """
        report = reconcile.plan.report
        listed = [reconcile.pods[operation.pod][0] for operation in report if isinstance(operation, Listing)]
        if not all(map(self._templates.has_ended, listed)):
            # The next reconcile would not count a pod as failed that it has replaced, if that has succeeded meanwhile.
            yield from [[*operations, *report] for operations in ways]
            return
        is_ordered = self._kinds[reconcile.workload] == "StatefulSet"
        known: set[tuple[tuple[type, Operation], ...]] = set()
        for operations in ways:
            updates = [*takewhile(lambda operation: isinstance(operation, Update), operations)]
            of_pods = operations[len(updates) :] or [operation for operation in report if isinstance(operation, Untracking)]
            firsts = of_pods[:1] if is_ordered else [operation for operation in of_pods if type(operation) is type(of_pods[0])]
            parts = [[*operations, *report], *[[*updates, first] for first in firsts]]
            for part in [*parts, *[updates[:count] for count in range(len(updates), 0, -1)]]:
                # Operations of different types may be equal as tuples.
                if (key := tuple([(type(operation), operation) for operation in part])) not in known:
                    known.add(key)
                    yield part

    def break_ties(self, state: State, reconcile: Reconcile, *, is_distinct: bool = True) -> Iterator[Sequence[Operation]]:
        """Yield the admitted operations of a reconcile, once for each way to break its ties."""
        plan = reconcile.plan
        chosen = [self._generate_choices(state, reconcile, tie, is_distinct) for tie in plan.ties]
        # One tie among many pods can have millions of ways, which `product` would list before it yields the first.
        choices = zip(*chosen, strict=True) if len(chosen) == 1 else product(*chosen)
        for choice in choices:
            operations = [*plan.operations, *chain.from_iterable(choice)] if choice else plan.operations
            admitted, rejection = self.admit(state, reconcile, operations)
            if rejection and self._kinds[reconcile.workload] == "DaemonSet":
                # Nodes come in the order of a map, so that any of them may get the pods that a quota still allows.
                others = [operation for operation in admitted if not isinstance(operation, Creation)]
                tie = Tie(
                    tuple([operation for operation in operations if isinstance(operation, Creation)]), len(admitted) - len(others)
                )
                yield from [[*others, *creations] for creations in self._generate_choices(state, reconcile, tie, is_distinct)]
            else:
                yield admitted

    def find_rejection(self, state: State, reconcile: Reconcile) -> str:
        """Return why admission rejects a pod of a reconcile, or ""."""
        _, rejection = self.admit(state, reconcile, _choose_first(reconcile))
        return rejection

    def list_obstacles(self, state: State, reconcile: Reconcile) -> Iterator[Obstacle]:
        """Yield what the pods that a reconcile creates lack for their admission."""
        for pod in list_created(reconcile):
            if obstacle := self._templates.get_obstacles(state, pod).creation:
                yield obstacle

    def perform(self, state: State, reconcile: Reconcile, operations: Sequence[Operation]) -> Move | None:
        """Return the move that performs these operations, or None if they change nothing or too many pods are terminating."""
        world = self._world
        workload = reconcile.workload
        objects = state.workloads[workload]
        creates = False
        changes: list[PodChange | Write] = []
        pod_changes: list[PodChange] = []
        for operation in operations:
            if isinstance(operation, Update):
                objects = apply_update(objects, operation)
                changes.append(operation.write)
                continue
            if isinstance(operation, Deletion):
                pod, slot = reconcile.pods[operation.pod]
                pod_changes.append(world.make_deletion("delete", state, slot, pod))
            elif isinstance(operation, Listing | Untracking):
                pod_changes.append(self._count_pod(operation, *reconcile.pods[operation.pod]))
            else:
                pod_changes.append(make_creation(world, operation))
                creates = True
            changes.append(pod_changes[-1])
        if not changes or (creates and self._has_too_many_terminating(state)):
            return None
        after = world.hosts.apply(state, pod_changes) if pod_changes else state
        if objects is not state.workloads[workload]:
            after = after._replace(workloads=(*state.workloads[:workload], objects, *state.workloads[workload + 1 :]))
        if world.course.has_whole_syncs and self._kinds[workload] in RETRYING:
            after = _note_unwritten(after, reconcile, operations)
        return Move(reconcile.plan.actor, tuple(changes), after)

    def _count_pod(self, operation: Listing | Untracking, pod: int, slot: int) -> PodChange:
        if isinstance(operation, Listing):
            return PodChange(None, slot, pod, slot, self._templates.mark(pod, listed=operation.outcome))
        after = self._templates.mark(pod, listed="", is_released=True)
        return PodChange("update", slot, pod, slot, after, "to remove the finalizer")

    def _has_too_many_terminating(self, state: State) -> bool:
        """Whether creations must wait for pods to terminate. Without this bound, the states could grow without end."""
        world = self._world
        pods = self._world.hosts.list_pods(state)
        if len(pods) <= world.terminating_max:
            return False
        terminating = [slot for pod, slot in pods if TERMINATING <= pod & PHASE < COMPLETED]
        is_full = sum(world.hosts.get_phase(state, slot) < DEAD for slot in terminating) > world.terminating_max
        if is_full:
            world.met.add(TERMINATING_PODS)
        return is_full

    def _plan_rollout(self, key: tuple[int, Objects, tuple[int, ...]]) -> tuple[list[tuple[int, Plan, list[int]]], Counts]:
        """Return the plans of a Deployment and its ReplicaSets, as if no two pods shared a node, and the sets' statuses.

        Each plan comes with the position of its object and the indexes of its pods.
        """
        workload, objects, codes = key
        plans = []
        counts = []
        stored = self._world.stored
        end = COMPLETED if stored.has_field("ReplicaSet", "terminatingReplicas") else TERMINATING
        for position, number in enumerate(objects[1:], 1):
            uid = self._controllers.objects[number]["metadata"]["uid"]
            indexes = [index for index, pod in enumerate(codes) if self._uids[pod] == uid and pod & PHASE < end]
            plan = self._controllers.of_replica_set[workload, number, tuple([codes[index] for index in indexes])]
            if not stored.has_status("ReplicaSet"):
                counts.append((plan.status["replicas"], plan.status.get("availableReplicas", 0)))
            elif plan.report:
                plan = plan._replace(
                    report=tuple([each._replace(position=position) for each in plan.report if isinstance(each, Update)])
                )
            plans.append((position, plan, indexes))
        plan = self.plan_deployment(workload, objects, tuple(counts), codes)
        if plan.is_idle and stored.has_progress:
            plan = self._controllers.of_deadline[workload, objects] or plan
        plans.append((0, plan, []))
        return [entry for entry in plans if not entry[1].is_idle], tuple(counts)

    def _replan_with_nodes(
        self, workload: int, objects: Objects, position: int, plan: Plan, pods: Pods, indexes: list[int]
    ) -> Reconcile:
        """Plan a scale-down again with the pods' nodes: a ReplicaSet first deletes pods that share a node with their peers."""
        if self._world.is_merged or not plan.deletes:
            return Reconcile(workload, plan, [pods[index] for index in indexes], position)
        active = [entry for entry in pods if entry[0] & PHASE < TERMINATING]
        numbers: dict[int, int] = {}
        nodes = tuple([numbers.setdefault(slot, len(numbers)) for _, slot in active])
        (owners,) = self._controllers.without_statuses[objects,]
        placed = self._controllers.of_set[workload, owners, position, tuple([pod for pod, _ in active]), nodes]
        return Reconcile(workload, placed._replace(report=plan.report), active, position)

    def _plan_daemon_set(self, key: tuple[int, Objects, tuple[tuple[int, int], ...], tuple[int, ...]]) -> Plan:
        workload, objects, pods, phases = key
        topology = self._world.topology
        nodes = [dict(topology.infos[node_and_phase].object) for node_and_phase in enumerate(phases)]
        return self._controllers.plan_daemon_set(workload, objects, [(pod, topology.names[slot]) for pod, slot in pods], nodes)

    def _generate_choices(self, state: State, reconcile: Reconcile, tie: Tie, is_distinct: bool) -> Iterator[list[Operation]]:
        """Yield the ways to break one tie. Equal pods on one node are interchangeable, and so are lone ones on symmetric
        nodes.
        """
        topology = self._world.topology
        subjects = [
            reconcile.pods[operation.pod] if isinstance(operation, Deletion) else (operation.pod, topology.number[operation.node])
            for operation in tie.options
        ]
        slots = [slot for _, slot in subjects]
        equal: dict[Hashable, list[Operation]] = {}
        for option, (pod, slot) in zip(tie.options, subjects, strict=True):
            is_alone = is_distinct and slot != NOWHERE and slots.count(slot) == 1
            equal.setdefault((pod, topology.block_of[slot], state.nodes[slot]) if is_alone else (pod, slot), []).append(option)
        return _select([*equal.values()], tie.size)

    def admit(self, state: State, reconcile: Reconcile, operations: Sequence[Operation]) -> tuple[Sequence[Operation], str]:
        """Return the operations without the creations from the first rejected one on, and the reason for that rejection.

        A StatefulSet also skips its later deletions.
        """
        world = self._world
        created = [operation for operation in operations if isinstance(operation, Creation)]
        if not created:
            return operations, ""
        is_limited = world.group.workloads[reconcile.workload].ref.namespace in world.group.limited
        present = self.list_for_quota(state) if is_limited else []
        for number, operation in enumerate(created):
            template = self._templates.get(operation.pod)
            rejection = template.rejection or (
                world.quota_rejections[operation.pod, tuple(sorted(present))] if is_limited else ""
            )
            if obstacle := self._templates.get_obstacles(state, operation.pod).creation:
                rejection = obstacle.message
            if template.node_name and template.node_name not in world.topology.number:
                rejection = f"its nodeName {template.node_name} is not among the nodes"
            rejection = rejection or world.gates.find_rejection(state, CREATE_POD, template)
            if rejection:
                world.met.add(REJECTIONS)
                start = [index for index, other in enumerate(operations) if isinstance(other, Creation)][number]
                stopped = (Creation, Deletion) if self._kinds[reconcile.workload] == "StatefulSet" else Creation
                return [
                    *operations[:start],
                    *[other for other in operations[start:] if not isinstance(other, stopped)],
                ], rejection
            present.append(change_phase(operation.pod, AVAILABLE))
        return operations, ""

    def list_for_quota(self, state: State) -> list[int]:
        """Return the pods as quotas count them. One whose grace period has passed, on an unreachable node, counts as
        completed.
        """
        hosts = self._world.hosts
        pods = []
        for pod, slot in hosts.list_pods(state):
            is_overdue = pod & PHASE >= TERMINATING and hosts.get_phase(state, slot) == UNREACHABLE
            has_ended = is_overdue or self._templates.has_ended(pod)
            pods.append(change_phase(self._templates.unmark(pod & ~AWAITED), COMPLETED if has_ended else AVAILABLE))
        return pods


def _note_unwritten(state: State, reconcile: Reconcile, done: Sequence[Operation]) -> State:
    """Record in a state whether a reconcile has done everything but the write of its status."""
    unwritten = [entry for entry in state.unwritten if entry[0] != reconcile.workload]
    report = reconcile.plan.report
    is_only_report_left = report and report[-1] not in done and len(done) == len(_choose_first(reconcile))
    if is_only_report_left and isinstance(report[-1], Update):
        unwritten.append((reconcile.workload, report[-1].object))
    return state._replace(unwritten=tuple(sorted(unwritten)))


def make_creation(world: World, operation: Creation) -> PodChange:
    """Return the change that creates a pod. A pod with a nodeName is bound from the start."""
    node_name = world.templates.get(operation.pod).node_name
    if node_name:
        return PodChange("create", NOWHERE, NO_POD, world.topology.number[node_name], change_phase(operation.pod, STARTING))
    return PodChange(
        "create", NOWHERE, NO_POD, world.topology.number[operation.node] if operation.node else NOWHERE, operation.pod
    )


def _select(classes: Sequence[Sequence[Operation]], size: int) -> Iterator[list[Operation]]:
    """Yield all ways to choose `size` operations, where those within a class are interchangeable."""
    if not size:
        yield []
        return
    for index, members in enumerate(classes):
        spare = sum(map(len, classes[index + 1 :]))
        for count in range(min(size, len(members)), max(1, size - spare) - 1, -1):
            for rest in _select(classes[index + 1 :], size - count):
                yield [*members[:count], *rest]


def list_created(reconcile: Reconcile) -> list[int]:
    """Return the pods that a reconcile tries to create."""
    return [operation.pod for operation in _choose_first(reconcile) if isinstance(operation, Creation)]


def _choose_first(reconcile: Reconcile) -> list[Operation]:
    """Return the operations of a reconcile that takes the first options of each tie."""
    plan = reconcile.plan
    return [*plan.operations, *[operation for tie in plan.ties for operation in tie.options[: tie.size]]]
