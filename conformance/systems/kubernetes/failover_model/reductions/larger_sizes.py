"""Chooses the reductions of a search whose workload `is_reduced`, as all but its first and smallest search are.

`simplifications` declares them. Each applies only where its argument holds, so a search can always ask.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import shortcuts
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import DEADLINE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.placing import fits_anywhere
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import DaemonSet, StatefulSetWithClaims, Workload
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import NEW, Item

COUNTED_PODS = "counted_pods"
PROMPT_KUBELETS = "prompt_kubelets"
CLASSES = "classes_of_pods"
SHORT_STATUSES = "short_statuses"
NOTICED_OUTAGES = "noticed_outages"
LATE_RETURNS = "late_returns"
FINAL_RETURNS = "final_returns"
PROMPT_CREATIONS = "prompt_creations"
FORGOTTEN_PODS = "forgotten_pods"
LINGERING_PODS = "lingering_pods"


class Circumstances(NamedTuple):
    """What can happen to a workload in a search, and which of the model's other reductions it has."""

    outages: int
    """How often a node can be lost."""
    has_other_faults: bool
    nodes: int
    is_scaled: bool
    has_bugs: bool
    has_shortcuts: bool
    removes_pods: bool


def choose_reductions(workload: Workload, circumstances: Circumstances, excluded: frozenset[str]) -> frozenset[str]:
    """Return the names of the reductions that a search gets, without those that its invariants have `excluded`.

    The arguments rely on what correct components do, so a search with a planted bug gets none. Nor does one that mixes lost nodes
    with other faults, as stepping by hand does, which must offer every step.
    """
    if circumstances.has_bugs or (circumstances.outages and circumstances.has_other_faults):
        return frozenset()
    chosen = {SHORT_STATUSES} if workload.given.kind in ("Deployment", "ReplicaSet") else set()
    if COUNTED_PODS in excluded or not _may_count_pods(workload, is_scaled=circumstances.is_scaled):
        return frozenset(chosen)
    chosen |= {COUNTED_PODS, CLASSES, PROMPT_KUBELETS}
    # The next scheduled time of a CronJob waits for the deadline of its Job, unless a node is lost.
    if circumstances.outages and DEADLINE not in workload.given.job:
        chosen.add(NOTICED_OUTAGES)
        if circumstances.outages == 1 < circumstances.nodes and LATE_RETURNS not in excluded:
            chosen.add(LATE_RETURNS)
    if LATE_RETURNS in chosen and _may_lose_brief_readiness(workload):
        chosen.add(FINAL_RETURNS)
    if workload.allows_shortcuts and circumstances.outages and not circumstances.has_shortcuts:
        chosen.add(PROMPT_CREATIONS)
    if workload.allows_shortcuts and shortcuts.ignores_leaving_pods(workload.given):
        if not circumstances.removes_pods:
            chosen.add(LINGERING_PODS if FORGOTTEN_PODS in excluded else FORGOTTEN_PODS)
        elif circumstances.outages:
            chosen.add(FORGOTTEN_PODS)
    return frozenset(chosen - excluded)


def choose_for_leaving_pods(reductions: frozenset[str]) -> Callable[[list[Item]], list[Item]] | None:
    """Return what a search with these reductions does to leaving pods that no kubelet removes immediately."""
    if LINGERING_PODS in reductions:
        return shortcuts.let_pods_linger
    return shortcuts.forget_leaving_pods if FORGOTTEN_PODS in reductions else None


def _may_lose_brief_readiness(workload: Workload) -> bool:
    """Whether a moment in which a pod is ready changes neither a hazard nor the largest number of pods.

    A budget and a StatefulSet act on each such moment themselves, and the pod of a Job can finish in it. Without a grace period
    no pod terminates, so a bound on all pods is one on the active ones.
    """
    has_grace_period = workload.given.pod.get("terminationGracePeriodSeconds") != 0
    return workload.given.kind in ("Deployment", "ReplicaSet") and has_grace_period and not workload.has_budget


def _may_count_pods(workload: Workload, *, is_scaled: bool) -> bool:
    """Whether no controller cares where its pods are bound, or when. A claim is protected only while a bound pod uses it."""
    deletes_claims = isinstance(workload, StatefulSetWithClaims) or (is_scaled and "volumeClaimTemplates" in workload.given.spec)
    return fits_anywhere(workload.make_pod_template(NEW)) and not deletes_claims and not isinstance(workload, DaemonSet)
