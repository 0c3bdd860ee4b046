"""Finds what a lost node leaves behind if it never returns.

That needs no further states. Such a run ends where the node is still disconnected, and no component has anything left to do.
"""

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Syncs, is_healthy
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import Job, Workload, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES, Item, Items
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.controllers import node_taints
from kubeproof.impl.controllers.job import is_finished
from kubeproof.impl.controllers.pods import has_ended, is_active, is_ready

OUT_OF_SERVICE = {"key": node_taints.OUT_OF_SERVICE, "effect": "NoExecute"}


def may_rest_without_node(items: Items) -> bool:
    """Whether one node is known to be lost, and the pods of the others are ready. It reads only pods, nodes and outages."""
    if len(select_collection(items, OUTAGES)) != 1 or all(map(is_healthy, select_collection(items, "nodes"))):
        return False
    return all(map(_is_settled, _list_running_elsewhere(items)))


def is_stranded(workload: Workload, syncs: Syncs, items: Items, *, is_fenced: bool) -> bool:
    """Whether a workload lacks a pod for as long as one node stays lost. The small cluster has no second node to spare."""
    if not may_rest_without_node(items):
        return False
    nodes = select_collection(items, "nodes")
    wanted = _count_wanted(workload, items)
    if len(nodes) == 1:  # The model never comes to rest then, as it taints the only node and undoes that in turn.
        return wanted > 0
    is_evicted = is_fenced and not fields.find_tolerations({"spec": workload.given.pod}, OUT_OF_SERVICE)
    if is_evicted and (len(nodes) - 1) * _count_slots(workload) >= wanted:
        return False  # The taint out-of-service deletes the pods of the lost node, and their replacements fit.
    return len(_list_running_elsewhere(items)) < wanted and not syncs.list_fresh(items)


def _list_running_elsewhere(items: Items) -> list[Item]:
    (outage,) = select_collection(items, OUTAGES)
    return [pod for pod in select_collection(items, "pods") if pod.node and pod.node != outage.name and not has_ended(pod.value)]


def _is_settled(pod: Item) -> bool:
    return is_active(pod.value) and is_ready(pod.value)


def _count_wanted(workload: Workload, items: Items) -> int:
    """Count the pods that must run. One is enough for a Job to make progress."""
    if isinstance(workload, Job):
        return int(not all(is_finished(job.value) for job in select_collection(items, "jobs")))
    return sum(owner.value["spec"]["replicas"] for owner in select_collection(items, workload.resource.plural))


def _count_slots(workload: Workload) -> int:
    terms = fields.items(workload.given.pod, "affinity", "podAntiAffinity", fields.REQUIRED)
    return 1 if any(term["topologyKey"] == fields.HOSTNAME for term in terms) else workload.given.pods_per_node
