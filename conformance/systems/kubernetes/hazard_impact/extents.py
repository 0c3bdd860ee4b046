"""Measures the harm in the states of a hazard, and names the theorem of models/ that bounds it at any size.

Surplus pods are counted for one ReplicaSet, for one Job, or for one node of a DaemonSet. There are theorems for the pods of
ReplicaSets and Jobs, and for the pods on a node. They do not apply with a planted bug or a host port, or to a Job that is
Indexed, is scaled or is a work queue.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.run.results.details.exploration import HazardExtent
from kubeproof.conformance.systems.kubernetes.failover_model.checks.history import count_healthy_pods
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import count_requested_pods, list_unfinished_jobs
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import list_running_containers, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Settings
from kubeproof.conformance.systems.kubernetes.hazard_impact.wording import COPIES, NEIGHBOURS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.controllers.pods import has_ended, is_active

Counts = Iterable[tuple[int, int]]
"""Numbers in a state, each with the largest one that would be no hazard."""
_LAPSES = (
    "where L counts the creations that a leader has lost track of, through a lost response, an expired expectation, "
    "a stale list, or the end of another leader's pod while it waits for its own"
)
BOUNDS = {
    "replica_set.pods_are_bounded": f"a ReplicaSet has at most leaders * max(replicas) + L active pods, {_LAPSES}",
    "job.active_pods_are_bounded": f"a Job has at most leaders * parallelism + L active pods, {_LAPSES}",
    "scheduling.overcommitment_is_bounded": "each leader fills a node at most to its capacity, plus one pod per lost response",
}
_OF_SURPLUS = {
    "replicasets": "replica_set.pods_are_bounded",
    "deployments": "replica_set.pods_are_bounded",
    "jobs": "job.active_pods_are_bounded",
    "cronjobs": "job.active_pods_are_bounded",
}


def _count_surplus(settings: Settings, state: State) -> Counts:
    counts = count_requested_pods(settings, state.workloads, state.past.sizes, state.past.withdrawn_size)
    # A built-in workload has no `withdrawn_size`. A ReplicaSet with pods was asked for at least one.
    return [(count, max(1, requested)) for count, requested in counts]


def _count_loads(settings: Settings, state: State) -> Counts:
    loads = Counter(pod.node for pod in select_collection(state.items, "pods") if pod.node and not has_ended(pod.value))
    return [(load, settings.workload.given.pods_per_node) for load in loads.values()]


def _count_neighbours(_settings: Settings, state: State) -> Iterator[tuple[int, int]]:
    labels = {node.name: fields.labels(node.value) for node in select_collection(state.items, "nodes")}
    pods = [pod for pod in select_collection(state.items, "pods") if pod.node and is_active(pod.value)]
    for pod in pods:
        for term in fields.items(pod.value, "spec", "affinity", "podAntiAffinity", fields.REQUIRED):
            key = term["topologyKey"]
            if key in labels[pod.node]:
                others = [other for other in pods if other is not pod and labels[other.node].get(key) == labels[pod.node][key]]
                yield 1 + sum(fields.selects(term["labelSelector"], fields.labels(other.value)) for other in others), 1


def _count_successes(_settings: Settings, state: State) -> Counts:
    counted = sum(job.value["status"].get("succeeded", 0) for job in select_collection(state.items, "jobs"))
    return [(counted, state.past.successes)]


def _count_copies(_settings: Settings, state: State) -> Counts:
    return [(count, 1) for count in Counter(each.name for each in list_running_containers(state.items)).values()]


def _count_jobs(_settings: Settings, state: State) -> Counts:
    return [(len(list_unfinished_jobs(state.items)), 1)]


def _count_unavailable(settings: Settings, state: State) -> Counts:
    budgets = [budget.value["spec"]["minAvailable"] for budget in select_collection(state.items, BUDGETS)]
    if given := settings.workload.given.budget:  # A search may forget the object with the last eviction.
        budgets = [given.min_available]
    return [(settings.replicas - count_healthy_pods(state.items), settings.replicas - least) for least in budgets]


class Measure(NamedTuple):
    """What is counted for a hazard. States that agree in the `selected` objects and in their past are counted once."""

    unit: str
    list_counts: Callable[[Settings, State], Counts]
    selected: Callable[[State], Items] = attrgetter("named")


MEASURES = {
    "more_pods": Measure("pods", _count_surplus, attrgetter("workloads")),
    "overcommitted_node": Measure("pods on a node", _count_loads),
    "broken_anti_affinity": Measure(NEIGHBOURS, _count_neighbours),
    "miscounted_job": Measure("successes", _count_successes, attrgetter("workloads")),
    "duplicate_pod": Measure(COPIES, _count_copies),
    "concurrent_jobs": Measure("Jobs", _count_jobs, attrgetter("workloads")),
    "exceeded_budget": Measure("pods down", _count_unavailable),
}


def measure_extent(hazard: str, settings: Settings, states: Iterable[State]) -> HazardExtent | None:
    """Return the largest excess in some states of a hazard, if it has a size."""
    if hazard not in MEASURES:
        return None
    measure = MEASURES[hazard]
    distinct = {(measure.selected(state), state.past): state for state in states}
    sizes = [
        (reached - allowed, reached, not state.past.is_restored)
        for state in distinct.values()
        for reached, allowed in measure.list_counts(settings, state)
    ]
    if not sizes:
        return None
    excess, reached, has_all_writes = max(sizes)
    # The restore of a backup is no step of a specification.
    theorem = _find_bound(hazard, settings) if has_all_writes else None
    return HazardExtent(measure.unit, reached, reached - excess, theorem, BOUNDS[theorem] if theorem else "")


def _find_bound(hazard: str, settings: Settings) -> str | None:
    if hazard == "more_pods":
        return _OF_SURPLUS.get(settings.workload.resource.plural)
    if hazard == "overcommitted_node" and not settings.workload.given.host_port:  # The theorem is about resources.
        return "scheduling.overcommitment_is_bounded"
    return None
