"""Tells a hazard that a user's workloads cannot have from one that a search or a sweep has not looked for.

A forbidden hazard of the first kind passes, like a guard for a kind that the repository does not have yet. One of the second
kind is an unmet demand.
"""

from collections.abc import Collection, Iterable, Iterator

from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import EVICTION, SCALING
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import PINNED_POD
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import JOBS, UserWorkload, get_job_spec

OF_DELETED_OWNERS = {"deleted_orphan": "orphan-deletion", "remaining_dependent": "foreground-deletion"}
"""Any workload has these hazards once it is deleted, which happens only to these built-in ones."""
OVERCOMMITTED = "overcommitted_node"
OF_ANY_CLUSTER = ("more_pods", "two_leaders", "outage", "lost_write", *OF_DELETED_OWNERS)
NEEDED_FAULTS = {"outage": "machine_loss", "lost_write": "restore", "duplicate_pod": "restore", "stranded_pod": "node_loss"}
NEEDED_ACTIVITIES = {"exceeded_budget": EVICTION, "deleted_claim": SCALING, "missing_pod": SCALING}


def list_hazards(owner: UserWorkload) -> set[str]:
    """Return the hazards that a workload may have under some fault, beyond those of any cluster."""
    kind = owner.ref.kind
    spec = get_job_spec(owner.value)
    omitted = {name for omission in owner.list_omissions(is_detailed=False) for name in omission.hides}
    is_possible = {
        "more_pods": True,
        OVERCOMMITTED: OVERCOMMITTED in omitted or owner.can_fill_node(),
        "broken_anti_affinity": "broken_anti_affinity" in omitted or bool(owner.placement.apart),
        "exceeded_budget": "exceeded_budget" in omitted or owner.allowed_evictions > 0,
        PINNED_POD: PINNED_POD in omitted,
        "stranded_pod": kind != "DaemonSet",
        "miscounted_job": kind in JOBS and spec.get("completionMode") != "Indexed",
        "repeated_work": kind in JOBS and ("completions" in spec or "parallelism" not in spec),
        "unexpected_job": kind == "CronJob",
        "concurrent_jobs": owner.value["spec"].get("concurrencyPolicy") == "Forbid",
        **dict.fromkeys(("deleted_replacement", "duplicate_pod"), kind == "StatefulSet"),
        **dict.fromkeys(("deleted_claim", "missing_pod"), owner.deletes_claims),
    }
    return {hazard for hazard, may_happen in is_possible.items() if may_happen}


def list_reachable(owner: UserWorkload, activity: str) -> set[str]:
    """Return the hazards of a workload that one of its activities can have."""
    return {hazard for hazard in list_hazards(owner) if NEEDED_ACTIVITIES.get(hazard, activity) == activity}


def demand_hazard(hazard: str, owners: Iterable[UserWorkload]) -> Demand:
    """Return the demand that a search looks for a forbidden hazard."""
    problem = f"{hazard} is forbidden, but no search with these settings looks for it"
    having = next((owner for owner in owners if hazard in list_hazards(owner)), None)
    fix = f"let `workload` select all searches of {having.ref}" if having else "give and select a workload that can have it"
    if hazard in OF_DELETED_OWNERS:
        fix = f"search a built-in workload without your files, with --set workload={OF_DELETED_OWNERS[hazard]}"
    elif hazard in NEEDED_FAULTS and (having or hazard in OF_ANY_CLUSTER):
        fix = f"add the fault that causes it, with --set fault={NEEDED_FAULTS[hazard]}"
    return Demand(DemandKind.HAZARD, hazard, problem, fix)


def list_capacity_gaps(forbidden: Collection[str], cluster: ClusterFiles) -> Iterator[Gap]:
    """Yield a gap if `overcommitted_node` is forbidden for pods that request resources, and no node can be full."""
    if OVERCOMMITTED not in forbidden or not cluster.has_ample_nodes:
        return
    pods = [template["spec"] for template in map(find_pod_template, cluster.objects) if template]
    containers = [container for pod in pods for container in (*pod.get("initContainers", ()), *pod["containers"])]
    if any(each.get("resources") for each in (*pods, *containers)):
        reason = f"{OVERCOMMITTED} was not checked, as your files give no capacity; add your Nodes, or the key `node-size`"
        yield Gap(GapKind.UNREAD, reason, (OVERCOMMITTED,))
