"""Says when a pass may rest on the scheduler's scores, which only prefer to spread pods.

By default the search lets these scores count, as they do in a cluster whose nodes are equally loaded. In a busy cluster, two pods
can end up in one zone although another is free, and `kubeproof failover` assumes that they do.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.detail import tells_nodes_apart
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.settings import IN_CONFIGURATION
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

DOMAINS = {ZONE: "zones", HOSTNAME: "nodes"}
NAMED_MAX = 2
PREFERENCE = "the scheduler spreads the pods of"


def state_preference(inventory: Inventory, outcomes: Sequence[Outcome]) -> Iterator[str]:
    """Yield the assumption that the scheduler spreads pods, if another placement could change an event that has passed."""
    problem = inventory.problem
    if problem.scores == "any":
        return
    passed = [outcome for outcome in outcomes if outcome.checked and not outcome.counterexamples]
    events = {event for outcome in passed for stage in parse_event(outcome.event) for event in stage.events}
    reads_nodes = any(map(tells_nodes_apart, problem.invariants))
    domains = {}
    for workload in filter(_has_pods_to_place, inventory.workloads):
        keys = [*DOMAINS] if passed and reads_nodes else _list_lost_domains(inventory, workload, events)
        if key := next((key for key in keys if not _is_kept_apart(inventory, workload, key)), None):
            domains[str(workload.ref)] = DOMAINS[key]
    if not domains:
        return
    names = [*domains]
    if len(names) > NAMED_MAX:
        names = [names[0], format_count(len(names) - 1, "other workload")]
    setting = f'`scores = "any"` {IN_CONFIGURATION}' if problem.is_configured else "--scores any"
    yield (
        f"{PREFERENCE} {join_with_and(names)} over {join_with_and(sorted({*domains.values()}))}, "
        f"which it prefers but does not guarantee; {setting} checks every placement"
    )


def _has_pods_to_place(workload: Workload) -> bool:
    """Whether the scheduler places several of its pods. Those of a dump are on their nodes already."""
    is_lasting = workload.ref.kind in ("Deployment", "StatefulSet", "ReplicaSet") and not workload.is_load
    return is_lasting and not workload.pods and workload.count_replicas(()) > 1


def _list_lost_domains(inventory: Inventory, workload: Workload, events: set[str]) -> list[str]:
    """Return the topology keys of which the events take all pods in one domain. A budget keeps a drain from doing that."""
    keys = [ZONE] if "zone_loss" in events else []
    labels = inventory.samples[workload][0].labels
    budgets = [budget for budget in inventory.budgets if fields.namespace(budget) == workload.ref.namespace]
    has_budget = any(fields.selects(budget["spec"].get("selector"), labels) for budget in budgets)
    if "node_loss" in events or (events & {"drain", "upgrade"} and not has_budget):
        keys.append(HOSTNAME)
    return keys


def _is_kept_apart(inventory: Inventory, workload: Workload, key: str) -> bool:
    """Whether a required rule spreads its pods as evenly as the scores would. Pods in different zones share no node."""
    pod = inventory.samples[workload][0]
    if any(term.key in (key, ZONE) and term.selects(pod) for term in affinity_of(pod).required_anti):
        return True
    rules = [rule for rule in constraints_of(pod, "DoNotSchedule") if rule.max_skew == 1 and rule.selector.matches(pod.labels)]
    if any(rule.key in (key, ZONE) for rule in rules):
        return True
    return key == HOSTNAME and any(port.get("hostPort") for each in pod.spec["containers"] for port in each.get("ports", ()))
