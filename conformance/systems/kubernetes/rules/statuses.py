"""Rules that the status of a workload is true whenever its controller rests, also while pods are missing or rejected.

replicas.py and identities.py check the status of a workload that is complete. But users read it most when a rollout is stuck.
Only `kubeproof conform` knows that a controller has then finished its work, so these rules run only there.
"""

from collections import defaultdict

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    has,
    has_ended,
    is_active,
    is_available,
    is_deleted,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules import identities, replicas
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas, get_status_count
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM, Check, Mismatch, converged, each_of, expect, on

SETS = replicas.REPLICA_CONTROLLERS.values()


def _check_counts(workload: Object, counts: dict[str, int]) -> Check:
    """Expect these numbers in a status that is about the latest spec."""
    expected = {"observedGeneration": workload["metadata"]["generation"], **counts}
    return each_of(_check_range(workload, field, count, count) for field, count in expected.items())


def _check_range(workload: Object, field: str, least: int, most: int) -> Check:
    got = get_status_count(workload, field)
    expected = least if least == most else f"from {least} to {most}"
    return expect(least <= got <= most, f"status.{field} {expected}", got, workload, code=field)


def _check_available(workload: Object, pods: list[Object], history: History) -> Check:
    """Check the number of available pods. That of a StatefulSet may include terminating ones."""
    counted_at = replicas.find_latest_recount(workload, history)
    least = sum(is_available(pod, workload, counted_at) for pod in pods)
    most = sum(is_deleted(pod) or is_available(pod, workload, history.now + history.skew_s) for pod in pods)
    return _check_range(workload, "availableReplicas", least, most)


@converged("pods", *SETS, needs=CONFORM, source=replicas.SET_PAGE)
def replica_sets_report_their_pods(history: History) -> Check:
    """The status of a ReplicaSet counts its active, available and terminating pods. Otherwise its Deployment rolls out by
    wrong numbers."""

    def check(replica_set: Object, pods: list[Object]) -> Check:
        active = [*filter(is_active, pods)]
        counts = {"replicas": len(active)}
        if at(replica_set, "status", "terminatingReplicas") is not None:
            counts["terminatingReplicas"] = sum(is_deleted(pod) and not has_ended(pod) for pod in pods)
        return each_of([_check_counts(replica_set, counts), _check_available(replica_set, active, history)])

    return each_of(check(*pair) for kind in SETS for pair in replicas.list_workloads(history, kind))


@converged("deployments", "replicasets", needs=CONFORM, source=replicas.PAGE + "#deployment-status")
def deployments_report_their_pods(history: History) -> Check:
    """The status of a Deployment has the sums of its ReplicaSets, unless it cannot create one. Otherwise
    `kubectl rollout status` hangs, or ends too early."""

    def check(deployment: Object, replica_sets: list[Object]) -> Check:
        if condition(deployment, "Progressing").get("reason") == "ReplicaSetCreateError":
            return None
        if replicas.may_await_replica_set(deployment, replica_sets, history):
            return None  # Without a deadline, or in a terminating namespace, the sync ends without a report (getNewReplicaSet).
        fields = "replicas", "readyReplicas", "availableReplicas"
        counts = {field: sum(get_status_count(replica_set, field) for replica_set in replica_sets) for field in fields}
        counts["updatedReplicas"] = get_status_count(replicas.find_new_replica_set(deployment, replica_sets), "replicas")
        return _check_counts(deployment, counts)

    return each_of(check(*pair) for pair in replicas.list_workloads(history, "deployments", "replicasets"))


def _check_current_revision(stateful_set: Object) -> Check:
    counts = {get_status_count(stateful_set, field) for field in ("replicas", "readyReplicas", "updatedReplicas")}
    if counts != {get_spec_replicas(stateful_set)}:
        return True
    current, updated = (at(stateful_set, "status", field) for field in ("currentRevision", "updateRevision"))
    return expect(current == updated, f"status.currentRevision {updated}", current, stateful_set, code="currentRevision")


@converged("statefulsets", "pods", needs=CONFORM, source=identities.PAGE)
def stateful_sets_report_their_pods(history: History) -> Check:
    """The status of a StatefulSet counts its pods, and the ready, available and updated ones. After a rolling update, their
    revision is the current one. Otherwise whatever waits for the update hangs, or goes on too early."""

    def check(stateful_set: Object, pods: list[Object]) -> Check:
        if identities.may_await_revision(stateful_set, history):
            return None
        ready = [pod for pod in pods if at(pod, "status", "phase") == "Running" and has(pod, "Ready")]
        revisions = [identities.get_revision(pod) for pod in pods if not is_deleted(pod)]
        updated = revisions.count(at(stateful_set, "status", "updateRevision"))
        counts = {"replicas": len(pods), "readyReplicas": len(ready), "updatedReplicas": updated}
        results = [_check_counts(stateful_set, counts), _check_available(stateful_set, ready, history)]
        if identities.has_rolling_strategy(stateful_set):
            results.append(_check_current_revision(stateful_set))
        return each_of(results)

    return each_of(check(*pair) for pair in identities.list_stateful_sets(history))


@on("statefulsets", by=identities.STATEFUL_SET_CONTROLLER, when=UPDATES, needs=CONFORM, source=identities.PAGE)
def manual_updates_complete(write: Write, _history: History) -> Check:
    """With the strategy OnDelete, too, a revision becomes the current one when all pods have it and are ready. Otherwise the
    update looks unfinished for ever."""
    stateful_set = write.value
    is_stale = get_status_count(stateful_set, "observedGeneration") != stateful_set["metadata"]["generation"]
    if is_stale or identities.has_rolling_strategy(stateful_set):
        return None
    return _check_current_revision(stateful_set)


@converged("daemonsets", "nodes", "pods", needs=CONFORM, source=identities.DAEMON_PAGE)
def daemon_sets_report_their_pods(history: History) -> Check:
    """The status of a DaemonSet is about its latest spec, and counts the nodes that have a pod, and a ready one. Otherwise a
    DaemonSet whose pods are rejected looks complete."""

    def check(daemon_set: Object, pods: list[Object]) -> Check:
        if identities.may_await_revision(daemon_set, history):
            return None
        readiness = defaultdict(list)
        for pod in pods:
            if not (is_deleted(pod) and has_ended(pod)):
                readiness[identities.get_target_node(pod)].append(has(pod, "Ready"))
        # Neither the deletion of a node nor a NoSchedule taint starts a sync. So the misplaced pods are taken as reported.
        if not all(history.objects.get("nodes", node, "") for node in readiness):
            return None
        misplaced = get_status_count(daemon_set, "numberMisscheduled")
        result = _check_counts(daemon_set, {"currentNumberScheduled": len(readiness) - misplaced})
        if isinstance(result, Mismatch):
            return result
        least = max(0, sum(map(all, readiness.values())) - misplaced)
        return _check_range(daemon_set, "numberReady", least, sum(map(any, readiness.values())))

    return each_of(check(*pair) for pair in replicas.list_workloads(history, "daemonsets"))
