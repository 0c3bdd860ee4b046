"""Proves bounds on a number of pods, such as `pods.filter(p, ...).size() >= 1`, for the larger sizes of an autoscaler.

Whatever a filter reads, it keeps no more pods than there are. If it keeps every ready pod, it also keeps no fewer than those.
So such an invariant holds if it does for every number that `bounds` leaves possible. Otherwise it needs its search.
"""

from contextlib import suppress
from dataclasses import replace

from kubeproof.conformance.manifests.model.cluster.workloads import get_pod_template
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.census import take_census
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import OBJECT
from kubeproof.conformance.systems.kubernetes.invariants.listings import ignores_deleted_pods, keeps_ready_pods
from kubeproof.conformance.systems.kubernetes.invariants.sizes import counts_pods, reads_replicas, seeks_pod
from kubeproof.impl.apiserver.cel.programs import Budget, Program
from kubeproof.impl.apiserver.cel.syntax import Node
from kubeproof.impl.apiserver.cel.values import EvaluationError


def holds_for_all_counts(scope: Scope, invariant: Invariant, limits: Limits) -> bool:
    """Return whether an invariant with one count of pods holds for every number that the workloads of a scope can have."""
    tree = invariant.program.tree
    workloads = scope.group.workloads
    counts = [node for node in tree.walk() if counts_pods(node) or seeks_pod(node)]
    if scope.stages[-1].name not in DEFAULT_EVENTS or len(counts) != 1:
        return False
    # Only a search notices a filter that fails with an error, so the autoscaler's minimum still gets one.
    if not any(workload.is_scaled_up for workload in workloads):
        return False
    is_own = len(workloads) == 1 and all(kind.name in ("Deployment", "StatefulSet") for kind in invariant.subjects)
    replicas = workloads[0].count_replicas(scope.stages) if is_own else None
    if any(node.kind not in ("literal", "call") for node in _substitute(tree, 0, replicas).walk()):
        return False

    def fails_for(pods: int) -> bool:
        return Program(_substitute(tree, pods, replicas), LIBRARIES).evaluate({}, Budget()) is not True

    with suppress(EvaluationError, LimitReached):
        census = take_census(scope, Effort(limits))
        if census is None:
            return False
        tallies = [member.tally for member in census.members]
        if reads_replicas(invariant) and any(each.is_resized for each in tallies):
            return False
        most = sum(each.most_undeleted if ignores_deleted_pods(invariant) else each.most_pods for each in tallies)
        highest_failing = next(filter(fails_for, range(most, -1, -1)), None)
        if highest_failing is None:
            return True
        if replicas and highest_failing < replicas and _includes_ready_pods(scope, invariant, counts[0]):
            return not census.may_lose(census.members, census.members[0].replicas - highest_failing - 1)
    return False


def _includes_ready_pods(scope: Scope, invariant: Invariant, count: Node) -> bool:
    """Whether a count includes all pods that the bounds take for ready. An installation starts without any."""
    [workload] = scope.group.workloads
    labels = [get_pod_template(version)["metadata"]["labels"] for version in workload.versions]
    return len(scope.stages) > 1 and all(keeps_ready_pods(invariant, count, workload.ref.namespace, each) for each in labels)


def _substitute(node: Node, pods: int, replicas: int | None) -> Node:
    """Return an expression with numbers in the place of its count of pods, and of `object.spec.replicas` if that is known."""
    if counts_pods(node):
        return Node("literal", value=pods)
    if seeks_pod(node):
        return Node("literal", value=pods > 0)
    if replicas and node.kind == "select" and [each.name for each in node.walk()] == ["replicas", "spec", OBJECT]:
        return Node("literal", value=replicas)
    return replace(node, parts=[_substitute(part, pods, replicas) for part in node.parts])
