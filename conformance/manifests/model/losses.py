"""Separates the unavoidable damage of a failure from the damage that better manifests would prevent.

With six replicas in three zones, the loss of one zone can take two pods however they are placed. Reporting that as a violation
of `maxUnavailable: 1` would not help anyone. Such a *loss* is outside the claim, and a violation only with `--strict`. So are a
pod whose volume fails together with its node, and a pod of a StatefulSet, which is not replaced on a dead node.

Anything worse than the best placement is still a violation, so a note hides nothing that could be avoided. The properties get
their lowered thresholds from `find_floors` and `find_tied_claims`, and `results/conclusions.py` calls `find_loss` on the
remaining violations.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from math import ceil

from kubeproof.conformance.manifests.model.causes import Reason, decode_cause
from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.groups import Relations, list_claims
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import Stage, generalize_event
from kubeproof.conformance.manifests.model.state import DEAD, Promise, State
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import PENDING, Counterexample, Loss
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.node_losses import is_removed_without_kubelet, is_replaced_on_dead_node
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes

DOMAINS = {"node_loss": "node", "zone_loss": "zone"}
DOMAINS_MIN = 3
"""No majority survives the loss of any one of two zones. A third zone is the known fix, so its lack excuses nothing."""
REPLICATED = ("Deployment", "StatefulSet", "ReplicaSet")


def find_failures(stages: Iterable[Stage]) -> list[str]:
    """Return what fails in some stages: "node" or "zone" for each failure."""
    return [DOMAINS[event] for stage in stages for event in stage.events if event in DOMAINS]


def count_survivors(scope: Scope, stage: Stage, pods: int) -> int:
    """Return how many of some pods the best placement saves. Of n pods in d domains, one domain has at least ceil(n / d)."""
    for domain in find_failures([stage]):
        domains = scope.inventory.domains[domain]
        pods -= ceil(pods / max(DOMAINS_MIN, len(domains) - (None in domains)))
    return pods


def find_floors(world: World, state: State, stage: Stage, budgets: Mapping[int, int]) -> Iterator[tuple[int, int]]:
    """Yield each budget that no placement can keep in a stage, with the healthy pods that the best placement preserves."""
    failures = find_failures([stage])
    if not failures:
        return
    for number, required in budgets.items():
        pods = [(world.templates.get(pod), slot) for pod, slot in world.hosts.list_ready_pods(state)]
        pods = [(template, slot) for template, slot in pods if number in template.budgets]
        floor = count_survivors(world.scope, stage, len(pods))
        if all(world.group.workloads[template.workload].ref.kind == "DaemonSet" for template, _ in pods):
            # The pods of a DaemonSet have only one placement, which is as uneven as the zones are.
            pods_per_domain = Counter([_get_domain(world.topology.nodes[slot], failures[0]) for _, slot in pods])
            floor = min(floor, len(pods) - max(pods_per_domain.values()))
        if floor < required:
            yield number, floor


def find_tied_claims(scope: Scope, workload: Workload) -> set[int]:
    """Return the claims of a workload that no other node can use once their node or zone has failed."""
    failures = find_failures(scope.stages)
    if not failures or workload.ref.kind not in (*REPLICATED, "CronJob") or not workload.count_replicas(scope.stages):
        return set()
    # A volume is detached from a dead node only once its pod is gone.
    stays = not all(is_removed_without_kubelet(dict(pod.spec)) for pod in scope.inventory.samples[workload])
    claims = scope.inventory.storage.claims
    return {
        number
        for number in list_claims(scope.inventory, workload)
        if (stays and claims[number].is_attached) or _is_tied(scope.inventory, number, failures)
    }


def waits_for_dead_pods(scope: Scope, workload: Workload) -> bool:
    """Whether an event can leave a workload with a pod on a dead node that it never replaces."""
    if not find_failures(scope.stages) or not workload.count_replicas(scope.stages):
        return False
    return not all(is_replaced_on_dead_node(workload.ref.kind, dict(pod.spec)) for pod in scope.inventory.samples[workload])


def find_lost_claims(world: World, state: State, tied: set[int]) -> set[int]:
    """Return the `tied` claims that are held by a pod on a dead node, or whose volumes only dead nodes reach."""
    if not tied:
        return set()
    dead = [pod for pod, slot in world.hosts.list_pods(state) if world.hosts.get_phase(state, slot) >= DEAD]
    held = {claim for pod in dead for claim in world.templates.get(pod).claims}
    return {number for number in tied if number in held or _is_out_of_reach(world, state, number)}


def _is_out_of_reach(world: World, state: State, claim: int) -> bool:
    topology = world.topology
    volume = dict(state.volumes).get(claim) or world.inventory.storage.claims[claim].object["spec"].get("volumeName", "")
    reaching = {*world.inventory.find_reaching(volume)["node"]}
    for node, name in enumerate(topology.names):
        if claim in world.hosts.all[state.nodes[node]].claims or claim in state.zones[topology.zone_of[node]]:
            reaching.add(name)
    return bool(reaching) and reaching <= world.list_dead(state)


def list_losses(scope: Scope, promises: Collection[Promise]) -> Iterator[Loss]:
    """Yield the losses of a group whose stages start with these healthy Services and budgets."""
    domain = "zone" if "zone" in find_failures(scope.stages) else "node"
    excesses = {excess.budget: excess for excess in sorted(excess for promise in promises for excess in promise.excesses)}
    for number in sorted({number for promise in promises for number, _ in promise.floors}):
        budget = make_ref(scope.group.budgets[number])
        if excess := excesses.get(number):
            spare, taken = excess.pods - excess.required, excess.pods - excess.floor
            reason = f"can spare {spare} of {excess.pods} pods, but a rollout takes down {taken} at a time"
            yield Loss("budget_kept", budget, reason, excess.rolling)
        else:
            yield Loss("budget_kept", budget, f"can be broken by the loss of one {domain}, wherever its pods are")
    for workload in scope.group.workloads:
        if not workload.is_load and find_tied_claims(scope, workload):
            reason = "loses a pod together with its volume if their node or zone fails: no other pod can take over the volume"
            yield Loss("pods_placed", workload.ref, reason)
        elif waits_for_dead_pods(scope, workload):
            reason = "does not replace the pod of a dead node until that Node is deleted or tainted as out-of-service"
            yield Loss("pods_placed", workload.ref, reason)


def find_loss(inventory: Inventory, example: Counterexample) -> Loss | None:
    """Return a violation as a loss, if it is only the outage of single pods."""
    if inventory.problem.strict or inventory.problem.single_replicas:
        return None
    violation = example.violation
    if (generalize_event(example.event), violation.property) == ("rollout", "budget_kept"):
        return _match_restart(inventory, example)
    if violation.property == "available":
        return _match_peers(inventory, example) or _match_conversion(inventory, example)
    cause = decode_cause(violation.code)
    lacks_node = cause.reason is Reason.UNSCHEDULABLE if cause else violation.code == PENDING
    if violation.property == "pods_placed" and lacks_node and example.event in ("drain", *DOMAINS):
        return _match_tied_pod(inventory, example)
    return None


def _match_tied_pod(inventory: Inventory, example: Counterexample) -> Loss | None:
    """Return a loss if the only pod of a workload cannot leave its node: its volume is there, or it names that node.

    A pod names a node for its hardware or its files. Only given nodes can show that another one would do.
    """
    placements = [example.start, *[step.placement for step in example.steps]]
    if not any(pod.node for placement in placements for pod in placement.pods if pod.workload == example.subject):
        return None  # It does not fit on its node even before the event.
    for workload in inventory.workloads:
        if workload.ref != example.subject or workload.ref.kind not in REPLICATED or workload.count_replicas(()) != 1:
            continue
        is_local = any(_is_tied(inventory, number, ["node"]) for number in list_claims(inventory, workload))
        is_pinned = inventory.problem.has_invented_nodes and _names_one_node(inventory.samples[workload][-1])
        if is_local or is_pinned:
            return Loss("pods_placed", workload.ref, "has a single pod, which is tied to one node, and waits while that is away")
    return None


def _names_one_node(pod: PodInfo) -> bool:
    selector = required_nodes(pod)
    if selector is None:
        return False
    requirements = [*selector.labels.requirements]
    if selector.terms and len(selector.terms) == 1:
        requirements += selector.terms[0].labels.requirements
    return any((term.key, term.operator, len(term.values)) == (HOSTNAME, "in", 1) for term in requirements)


def _match_conversion(inventory: Inventory, example: Counterexample) -> Loss | None:
    """Return a loss if a change gives the only pod of a Service another kind of workload. No strategy avoids that gap."""
    subject = example.subject
    if (
        example.event != "rollout"
        or subject is None
        or subject not in inventory.reroutings
        or inventory.reroutings[subject].ports
    ):
        return None
    [service] = [service for service in inventory.services if make_ref(service) == subject]
    backends = {*Relations(inventory).find_backends()[subject]}
    if service["spec"]["selector"] != inventory.old_selectors[subject] or len(backends) != 2:
        return None
    old, new = sorted(backends, key=lambda workload: workload.updated is not None)
    is_converted = not old.updated and not new.installed and old.ref.kind != new.ref.kind
    if is_converted and old.ref.kind in REPLICATED and old.count_replicas(()) == 1 and new.count_replicas(()):
        return Loss("available", subject, f"has a single pod, which is deleted before that of {new.ref} is ready")
    return None


def _match_restart(inventory: Inventory, example: Counterexample) -> Loss | None:
    """Return a loss if an operator has made the budget for the only pod of a StatefulSet.

    The operator restarts that pod to update it. Its budget is there to stop evictions, and states no goal of the user.
    """
    subject = example.subject
    controlled = [make_ref(budget) for budget in inventory.list_kind("PodDisruptionBudget") if find_controller_ref(budget)]
    if subject is None or subject not in controlled:
        return None
    workloads = [workload for workload in inventory.workloads if workload.ref in example.workloads]
    if [(workload.ref.kind, workload.count_replicas(())) for workload in workloads] != [("StatefulSet", 1)]:
        return None
    return Loss("budget_kept", subject, "only stops evictions: its operator restarts the single pod to update it")


def _match_peers(inventory: Inventory, example: Counterexample) -> Loss | None:
    """Return the outage of a headless Service as a loss, if it only joins workloads of one replica each.

    Such a Service lets different components find each other. None stands in for another, so this is the outage of single pods.
    """
    subject = example.subject
    if subject is None:
        return None
    is_headless = any(
        make_ref(service) == subject and service["spec"].get("clusterIP") == "None" for service in inventory.services
    )
    workloads = [workload for workload in inventory.workloads if workload.ref in example.workloads]
    if not is_headless or len(workloads) < 2 or subject in inventory.reroutings:
        return None
    if any(workload.ref.kind not in REPLICATED or workload.count_replicas(()) > 1 for workload in workloads):
        return None
    return Loss("available", subject, "is headless and only joins workloads of one pod each, which can all be down at once")


def _is_tied(inventory: Inventory, number: int, failures: Sequence[str]) -> bool:
    claim = inventory.storage.claims[number]
    if claim.reach == "node" or claim.reach in failures:
        return True
    reaching = inventory.find_reaching(claim.object["spec"].get("volumeName", ""))
    return any(len(reaching[domain]) == 1 for domain in failures)


def _get_domain(node: Json, domain: str) -> str | None:
    name: str | None = node["metadata"]["labels"].get(ZONE) if domain == "zone" else node["metadata"]["name"]
    return name
