"""Finds the causes for which pods, evictions and rollouts wait in a converged state.

Kubernetes reports the first obstacle that a request meets. This module finds all that apply, so that an old one hides no new
one, and so that repairing one does not make the next look new.
"""

from collections import Counter
from collections.abc import Iterator

from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.cluster import webhooks
from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.obstacles import (
    find_root_user,
    list_failing_probes,
    list_lacking,
)
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    DEAD,
    NOMINATED,
    PHASE,
    STARTING,
    TERMINATING,
    UNREADY,
    UP,
    Memo,
    State,
    change_phase,
)
from kubeproof.conformance.manifests.model.steps.probing import explain_unready, is_follower
from kubeproof.conformance.manifests.model.steps.reconciling import Pods, Reconciling, list_created
from kubeproof.conformance.manifests.model.steps.running import list_attaching_nodes
from kubeproof.conformance.manifests.model.world.templates import Template
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Json


class Diagnosis:
    """Finds the causes in the states of one search."""

    def __init__(self, world: World, reconciling: Reconciling) -> None:
        self._world = world
        self._reconciling = reconciling
        self._of_admission = Memo(self._diagnose_admission)
        self._of_template = Memo(self._diagnose_template)

    def diagnose_rollout(self, state: State, workload: int, pods: Pods) -> Iterator[Cause]:
        """Yield why the rollout of a workload has stalled."""
        yield from self.diagnose_creation(state, workload, pods)
        for pod, slot in pods:
            yield from self.diagnose_placement(state, slot, pod)
            yield from self.diagnose_readiness(state, slot, pod)
        for operation in (webhooks.APPLY, webhooks.CREATE_SET, webhooks.UPDATE_SET, webhooks.DELETE_POD):
            yield from self._diagnose_request(state, operation, workload)

    def diagnose_creation(self, state: State, workload: int, pods: Pods) -> Iterator[Cause]:
        """Yield why the next pod of a workload is rejected."""
        for reconcile in self._reconciling.list_reconciles(state, workload, pods):
            for pod in list_created(reconcile)[:1]:
                template = self._world.templates.get(pod)
                yield from self._of_admission[pod, tuple(sorted(self._reconciling.list_for_quota(state)))]
                yield from self._diagnose_request(state, webhooks.CREATE_POD, template)
                if state.is_pruned:
                    yield from self._of_template[template]

    def diagnose_placement(self, state: State, slot: int, pod: int) -> Iterator[Cause]:
        """Yield why a pod does not run."""
        world = self._world
        template = world.templates.get(pod)
        if pod & PHASE <= STARTING and state.is_pruned:
            yield from self._of_template[template]
        if world.hosts.get_phase(state, slot) >= DEAD:
            yield Cause(Reason.DEAD_NODE)
        elif pod & PHASE <= NOMINATED:
            yield from [Cause(Reason.UNSCHEDULABLE, rules) for rules in world.scheduling.list_blocking_rules(state, slot, pod)]
            yield from self._diagnose_request(state, webhooks.BIND_POD, template)
        elif pod & PHASE == STARTING and (nodes := list_attaching_nodes(world, state, slot, pod)):
            yield Cause(Reason.VOLUME_ATTACHED)
            # A wait that depends on the scheduler's choice must not excuse one that no choice avoids.
            nodes = [node for node in nodes if world.hosts.get_phase(state, node) == UP]
            if world.inventory.problem.tells_causes and nodes and world.scheduling.is_kept_off(state, slot, pod, nodes):
                yield Cause(Reason.VOLUME_ATTACHED, ("inevitably",))

    def diagnose_readiness(self, state: State, slot: int, pod: int) -> Iterator[Cause]:
        """Yield why a pod does not become ready, even if it gets a node."""
        world = self._world
        template = world.templates.get(pod)
        if pod & PHASE > UNREADY:
            return
        if template.final <= UNREADY:
            probes = list_failing_probes(template.pod["spec"])
            yield from [Cause(Reason.PROBE, (container, field)) for container, field, _ in probes] or [Cause(Reason.CONTAINER)]
        if pod & PHASE == STARTING:
            yield from self._diagnose_request(state, webhooks.REPORT_POD, template)
        if explain_unready(world, state, slot, pod) and not is_follower(world, state, slot, pod):
            down = [service for service in template.needs.services if world.endpoints.is_down(state, service)]
            yield from [Cause(Reason.DEPENDENCY, tuple(service)) for service in down] or [Cause(Reason.DEPENDENCY)]

    def diagnose_drain(self, state: State, pods: Pods) -> Iterator[Cause]:
        """Yield why a drain waits for some of these pods."""
        for pod in [pod for pod, _ in pods if pod & AWAITED]:
            template = self._world.templates.get(pod)
            for operation in (webhooks.EVICT_POD, webhooks.DELETE_POD):
                yield from self._diagnose_request(state, operation, template)
            if len(template.budgets) > 1:
                yield Cause(Reason.SEVERAL_BUDGETS)
            for budget in template.budgets:
                yield from self._diagnose_budget(state, budget)

    def _diagnose_budget(self, state: State, budget: int) -> Iterator[Cause]:
        world = self._world
        status = world.budgets.compute_statuses(state)[budget]
        if status.allowed:
            return
        if not status.observed_generation:
            yield Cause(Reason.STRICT_BUDGET, ("SyncFailed",))
            return
        covered = Counter[int]()
        for pod, _ in world.hosts.list_pods(state):
            template = world.templates.get(pod)
            if budget in template.budgets and pod & PHASE < TERMINATING and template.final != COMPLETED:
                covered[template.workload] += 1
        # A pod that is rejected, or that a StatefulSet holds back, would count once it is ready.
        for workload in {template.workload for template in world.templates.all if budget in template.budgets}:
            for number in state.workloads[workload][:1]:
                covered[workload] = world.controllers.objects[number]["spec"].get("replicas", covered[workload])
        if covered.total() <= max(status.desired, status.healthy):
            yield Cause(Reason.STRICT_BUDGET)
        if status.healthy < covered.total():
            yield Cause(Reason.SPENT_BUDGET)

    def _diagnose_request(self, state: State, operation: webhooks.Operation, subject: Template | int) -> Iterator[Cause]:
        for webhook in self._world.gates.list_rejecting(state, operation, subject):
            yield Cause(Reason.WEBHOOK, tuple(webhook.service or ()))

    def _diagnose_template(self, template: Template) -> list[Cause]:
        world = self._world
        spec = template.body["spec"]
        lacking = list_lacking(world.inventory.problem.change.missing, world.group.workloads[template.workload].ref, spec)
        causes = [Cause(Reason.MISSING_OBJECT, (*entry.reference.target, entry.reference.key)) for entry in lacking]
        if find_root_user(spec):
            causes.append(Cause(Reason.CONTAINER, ("runAsNonRoot",)))
        return causes

    def _diagnose_admission(self, key: tuple[int, tuple[int, ...]]) -> list[Cause]:
        pod, present = key
        world = self._world
        api = world.inventory.api
        template = world.templates.get(pod)
        namespace = template.pod["metadata"]["namespace"]
        causes = []
        if namespace in world.group.limited:
            counts = Counter([*present, change_phase(pod, AVAILABLE)])
            copies = [(world.templates.object(other, "n", 0), count) for other, count in counts.items()]
            causes += [Cause(Reason.QUOTA, (resource,)) for resource in api.list_exceeded(namespace, copies)]
        if any(world.inventory.storage.claims[claim].rejection for claim in template.claims):
            causes.append(Cause(Reason.QUOTA, ("persistentvolumeclaims",)))
        if isinstance(api.admit(namespace, template.body), str):
            causes += [*_diagnose_policies(world.inventory, namespace, template.body)] or [Cause(Reason.ADMISSION)]
        if template.rejection and not causes:  # The pod does not specify a resource that a quota limits.
            causes.append(Cause(Reason.QUOTA))
        return causes


def _diagnose_policies(inventory: Inventory, namespace: str, pod: Json) -> Iterator[Cause]:
    """Yield each policy that alone rejects a pod: the security level of its namespace, or the limits of one resource."""
    classes = inventory.list_kind("PriorityClass") + inventory.list_kind("RuntimeClass")

    def rejects(policies: list[Json]) -> bool:
        api = Api(classes + policies, release=inventory.problem.release, minor=inventory.problem.minor)
        return isinstance(api.admit(namespace, pod), str)

    if rejects([]):
        return
    if rejects(inventory.list_kind("Namespace")):
        yield Cause(Reason.ADMISSION, ("PodSecurity",))
    ranges = [value for value in inventory.list_kind("LimitRange") if value["metadata"]["namespace"] == namespace]
    limits = [limit for value in ranges for limit in value["spec"].get("limits") or () if limit["type"] in ("Pod", "Container")]
    for resource in sorted({name for limit in limits for field in limit.keys() - {"type"} for name in limit[field]}):
        alone = [
            ranges[0]
            | {"metadata": {"name": f"limit-{number}", "namespace": namespace}, "spec": {"limits": [_restrict(limit, resource)]}}
            for number, limit in enumerate(limits)
        ]
        if rejects(alone):
            yield Cause(Reason.ADMISSION, ("LimitRange", resource))


def _restrict(limit: Json, resource: str) -> Json:
    amounts = {field: {resource: limit[field][resource]} for field in limit.keys() - {"type"} if resource in limit[field]}
    return {"type": limit["type"], **amounts}
