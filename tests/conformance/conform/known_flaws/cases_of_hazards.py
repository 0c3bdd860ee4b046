"""For each hazard, a recorded test that it excuses, and an edit of that after which it must not.

A recording is named after its plan. Where no test of a plan has the violation, an edit adds the writes that lead to it.
"""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.systems.kubernetes.rules.identities import get_target_node

REVISION = "deployment.kubernetes.io/revision"
UNBOUND = "pods_that_fit_are_bound"


class Case(NamedTuple):
    recording: str
    properties: str
    near_miss: Callable
    prepare: Callable = lambda _: None

    @property
    def plan(self):
        return self.recording.partition(".")[0]


def sent_like(change):
    """Return the fields of a further write by the same replica, with the same cache."""
    return {"actor": change.actor, "replica": change.replica, "observed": change.observed, "step": change.step}


def create_more_pods(recording):
    """The former leader does not even account for its own pods."""
    creation = recording.select("pods *", replica=1, verb="create")[-1]
    for number in range(4):
        name = f"other-{number}"
        pod = creation.new | {"metadata": creation.new["metadata"] | {"name": name, "uid": name}}
        recording.add(creation.key._replace(name=name), pod, verb="create", **sent_like(creation))


def delete_the_other_pod(recording):
    """Both leaders observe two pods, and each deletes that of the other."""
    kept = recording.select("pods *", replica=2, verb="create")[0]
    deletion = recording.select("pods *", replica=2, verb="delete")[0]
    metadata = {"deletionTimestamp": kept.new["metadata"]["creationTimestamp"]}
    sender = sent_like(deletion) | {"replica": 1, "observed": deletion.position, "has_former_leader_written": True}
    recording.write(str(kept.key), {"metadata": metadata}, verb="delete", **sender)


def observe_all(recording):
    """The faults and the writes are the same, but no cache was stale."""
    for change in recording.select("*"):
        change.observed = change.position or 0


def delete_no_other_claim(recording):
    """The controller has no earlier LIST, so it must have trusted its cache."""
    recording.drop("persistentvolumeclaims default/cache-*")


def hold_another_watch(recording):
    recording.faults = [(Fault("hold", 1, resource="services", span=9), 0)]


def fail_for_another_object(recording):
    recording.errors = [error._replace(key=error.key._replace(name="other")) for error in recording.errors]


def lose_another_response(recording):
    recording.faults = [(fault, position + 1) for fault, position in recording.faults]


def bind_a_pod_that_fits_no_node(recording):
    container = {"name": "web", "image": "web", "resources": {"requests": {"cpu": "5"}}}
    [binding] = recording.select("pods *", replica=1, verb="create")
    for pod in (dict(recording.setup)[binding.key], *(change.new for change in recording.select(str(binding.key)))):
        pod["spec"]["containers"] = [container]


def bind_another_pod(recording):
    """The former leader does not even account for its own binding."""
    [binding] = recording.select("pods *", replica=1, verb="create")
    pod = dict(recording.setup)[binding.key]
    recording.setup.append((binding.key._replace(name="c"), pod | {"metadata": pod["metadata"] | {"name": "c", "uid": "c"}}))
    recording.write("pods default/c", {"spec": {"nodeName": "node-1"}}, **sent_like(binding))


def allow_all_evictions(recording):
    recording.edit("poddisruptionbudgets*", {"status": {"disruptionsAllowed": 2}}, replica=1, step=1)


def invent_a_success(recording):
    recording.select("jobs*", replica=1)[-1].new["status"]["succeeded"] += 1


def bind_daemons_immediately(recording):
    for creation in recording.select("pods *", replica=1, verb="create"):
        creation.new["spec"]["nodeName"] = get_target_node(creation.new)


def delay_availability(recording):
    recording.edit("daemonsets*", {"spec": {"minReadySeconds": 1}})


def taint_the_healthy_node(recording):
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}
    recording.write("nodes node-1", {"spec": {"taints": [taint]}}, actor="node-controller", replica=1)


def add_a_wrong_taint_before_the_error(recording):
    patch = recording.select("nodes node-2", replica=1)[-1]
    patch.new["spec"]["taints"].append({"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"})


def count_no_pods(recording):
    recording.edit("resourcequotas *", {"status": {"used": {"pods": "0"}}}, replica=1)


def attach_another_volume(recording):
    recording.edit("volumeattachments*", {"spec": {"source": {"persistentVolumeName": "other"}}})


def attach_by_one_leader(recording):
    """The successor itself attaches the volume to a second node."""
    recording.select("volumeattachments*", replica=1, verb="create")[-1].replica = 2


def fail_before_the_volume_is_listed(recording):
    """The controller has confirmed the first attachment after the error."""
    listing = recording.select("nodes node-1", replica=1, step=1)[0]
    recording.faults = [(fault, listing.position) for fault, _ in recording.faults]


def fail_for_another_node(recording):
    recording.faults = [(fault._replace(point=fault.point._replace(name="other")), at) for fault, at in recording.faults]


def keep_the_volume_listed(recording):
    """The controller has not started to detach the volume, so it is certain of the first attachment."""
    recording.drop("nodes node-1", replica=1, step=2)


def attach_to_a_node_without_pod(recording):
    for change in recording.select("volumeattachments*", replica=1, verb="create"):
        change.new["spec"]["nodeName"] = "node-3"


def scale_outside_of_both_ranges(recording):
    recording.select("replicasets*", replica=1)[0].new["spec"]["replicas"] = 5


def never_have_the_policy_delete(recording):
    [stateful_set] = [value for key, value in recording.setup if key.resource == "statefulsets.apps"]
    stateful_set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] = "Retain"


def own_the_claim_under_retain(recording):
    """The controller has observed the return to Retain, and gives the claim its owner again."""
    [claim] = [value for key, value in recording.setup if key.resource == "persistentvolumeclaims"]
    for owners in (None, claim["metadata"]["ownerReferences"]):
        patch = {"metadata": {"ownerReferences": owners}}
        recording.write("persistentvolumeclaims*", patch, step=1, actor="statefulset-controller", replica=1)


def lack_another_pod(recording):
    recording.edit("statefulsets*", {"spec": {"ordinals": {"start": 5}}})


def add_a_pod_without_its_claim(recording):
    creation = recording.select("pods default/db-0", verb="create")[0]
    report = {"type": "PodScheduled", "status": "False", "message": 'persistentvolumeclaim "data-db-0" not found'}
    recording.add(creation.key, creation.new | {"status": {"phase": "Pending", "conditions": [report]}}, step=1)


def let_that_pod_fail(recording):
    recording.write("pods default/db-0", {"status": {"phase": "Failed"}}, step=1)


def report_an_update(recording, **status):
    status |= {"replicas": 1, "readyReplicas": 1, "updatedReplicas": 1, "updateRevision": "db-new"}
    recording.write("statefulsets*", {"status": status}, actor="statefulset-controller", replica=1)


def resize_by_two_leaders(recording, first_size, second_size):
    """One leader resizes the first ReplicaSet. The other has not observed that, and resizes the second."""
    recording.add_step()
    for replica, pattern, size in zip((2, 3), name_replica_sets(recording), (first_size, second_size), strict=True):
        patch = {"metadata": {"annotations": {REVISION: str(replica + 1)}}, "spec": {"replicas": size}}
        recording.write(pattern, patch, actor="deployment-controller", replica=replica, verb="update")
    first, second = recording.select("replicasets*")[-2:]
    second.observed = first.position
    recording.faults = [(Fault("freeze", first.step), first.position)]


def shrink_by_two_leaders(recording):
    """Both ReplicaSets are old, and have one available pod more than the Deployment needs."""
    first, _ = name_replica_sets(recording)
    recording.write("deployments*", {"spec": {"template": {"spec": {"containers": [{"name": "web", "image": "web:3"}]}}}})
    recording.write(first, {"spec": {"replicas": 1}, "status": {"replicas": 1, "readyReplicas": 1, "availableReplicas": 1}})
    recording.add(*next((key, value) for key, value in recording.setup if key.resource == "pods"))
    resize_by_two_leaders(recording, 0, 1)


def name_replica_sets(recording):
    [old] = [key for key, _ in recording.setup if key.resource == "replicasets.apps"]
    [creation] = recording.select("replicasets*", verb="create")
    return str(old), str(creation.key)


def resize_further(recording, size):
    recording.select("replicasets*")[-1].new["spec"]["replicas"] = size


def delete_the_token_of_another_account(recording):
    deletion = recording.select("secrets default/second", replica=1)[-1]
    recording.write("secrets default/kept", None, **sent_like(deletion))


def leave_a_small_pod_pending(recording):
    key, pod = next((change.key, change.new) for change in recording.select("pods *"))
    spec = {"schedulerName": "default-scheduler", "containers": [{"name": "c", "image": "app"}]}
    metadata = pod["metadata"] | {"name": "other", "uid": "other", "labels": {}}
    recording.add(key._replace(name="other"), pod | {"metadata": metadata, "spec": spec})


def edit_setup(recording, pattern, edit):
    for key, value in recording.setup:
        if str(key) == pattern:
            edit(value)


def let_the_predecessor_tolerate(recording):
    edit_setup(recording, "pods default/db", lambda pod: pod["spec"].update(tolerations=[{"operator": "Exists"}]))
    for step in (0, 1):
        recording.edit("pods default/db", {"spec": {"tolerations": [{"operator": "Exists"}]}}, step=step)


def never_publish(recording):
    edit_setup(recording, "services default/shop", lambda service: service["spec"].pop("publishNotReadyAddresses"))


def add_a_pod_after_the_outage(recording):
    [(_, outage)] = recording.faults
    recording.copy("pods default/web", "late", position=outage)


def fail_before_the_taint(recording):
    recording.faults = [(fault, 0) for fault, _ in recording.faults]


CASES = (
    Case("replaced-pod.unavailable", "intolerant_pods_are_evicted", fail_before_the_taint),
    Case("replaced-pod.unavailable", "intolerant_pods_are_evicted", add_a_pod_after_the_outage),
    Case("replaced-pod.hold", "evicted_for_a_taint tolerant_pod_is_kept", let_the_predecessor_tolerate),
    Case("replaced-pod.hold", "evicted_for_a_taint tolerant_pod_is_kept", observe_all),
    Case("node-filters.unavailable", "pods_are_bound_or_rejected", fail_for_another_object),
    Case("replaced-node.hold", "unsuited_node_gets_no_pod", observe_all),
    Case("unready-endpoint.hold", "unready_pod_gets_no_traffic", never_publish),
    Case("unready-endpoint.hold", "unready_pod_gets_no_traffic", observe_all),
    Case("replicaset.freeze", "replicas_not_exceeded replica_set at_most_one_pod", create_more_pods),
    Case("replicaset.freeze", "replicas_not_exceeded replica_set at_most_one_pod", observe_all),
    Case("replicaset.freeze", "only_surplus_is_deleted", observe_all, delete_the_other_pod),
    Case(
        "deployment.no-fault",
        "surge surge_is_kept",
        partial(resize_further, size=4),
        partial(resize_by_two_leaders, first_size=1, second_size=3),
    ),
    Case("deployment.no-fault", "availability old_pods_go_when_spare", partial(resize_further, size=0), shrink_by_two_leaders),
    Case("statefulset-rollout.freeze", "stateful_set updated_pods_stay one_pod_serves", observe_all),
    Case("statefulset-scaling.freeze", "stateful_set claims_are_kept", observe_all),
    Case("statefulset-scaling.freeze", "ordinals_are_complete pods_follow_replicas claims_follow_replicas", lack_another_pod),
    Case("statefulset-scaling.freeze", "broken_ordinals_are_repaired", let_that_pod_fail, add_a_pod_without_its_claim),
    Case("statefulset-scaling.hold", "claims_follow_replicas", hold_another_watch),
    Case("statefulset-rescaling.no-fault", "ordinals_are_complete has_its_pod", lack_another_pod),
    Case(
        "statefulset-rescaling.no-fault",
        "manual_updates_complete",
        partial(report_an_update, currentRevision="other"),
        report_an_update,
    ),
    Case("daemonset.creation", "one_daemon_per_node daemon_set", create_more_pods),
    Case("daemonset.creation", "one_pod_on_a_node", observe_all, bind_daemons_immediately),
    Case("daemonset.deletion", "daemons_stay_available one_pod_serves", observe_all),
    Case("daemonset.deletion", "daemons_stay_available", observe_all, delay_availability),
    Case("job.creation", "job parallelism_is_kept completions_not_exceeded pods_are_released", create_more_pods),
    Case("job.creation", "one_pod_works", observe_all),
    Case("job.count", "job successes_are_real", invent_a_success),
    Case("cronjob.reject", "one_job_at_a_time", fail_for_another_object),
    Case("cronjob.freeze", "one_job_at_a_time", observe_all),
    Case("cronjob.kill", "knows_its_job", lambda recording: recording.drop("jobs*")),
    Case("budget.freeze", "disruption allows_only_spare_pods", allow_all_evictions),
    Case("garbage-collection.hold", "ownership orphan_is_kept", hold_another_watch),
    Case("node-loss.lose-response", "taints_follow_readiness", lose_another_response),
    Case("node-loss.lose-response", "taints_follow_readiness", taint_the_healthy_node),
    Case("node-loss.reject", "taints_follow_conditions", taint_the_healthy_node),
    Case("node-loss.reject", "taints_follow_conditions", add_a_wrong_taint_before_the_error),
    Case("node-loss.reject", "taints_follow_conditions", fail_for_another_object),
    Case("node-loss.lag", "healthy_pod_is_kept", hold_another_watch),
    Case("attachments.pause", "unused_volumes_are_detached attachment_follows_pod", attach_another_volume),
    Case("attachment-move.pause", "disks_have_one_node", attach_by_one_leader),
    Case("attachment-move.pause", "disks_have_one_node", attach_to_a_node_without_pod),
    Case("attachment-move.fail-read", "disks_have_one_node unused_volumes_are_detached", keep_the_volume_listed),
    Case("attachment-move.fail-read", "disks_have_one_node unused_volumes_are_detached", fail_before_the_volume_is_listed),
    Case("attachment-move.fail-read", "disks_have_one_node unused_volumes_are_detached", fail_for_another_node),
    Case("attachment-modes.no-fault", "claim_modes_limit_nodes", attach_to_a_node_without_pod),
    Case("job-backoff-limit.freeze", "no_pod_after_backoff_limit", observe_all),
    Case("autoscaler-range.next-step", "scaling_is_in_stored_range", observe_all),
    Case("autoscaler-range.next-step", "scaling_is_in_stored_range", scale_outside_of_both_ranges),
    Case("statefulset-restored-retention.down", "retained_claims_stay", never_have_the_policy_delete),
    Case("statefulset-restored-retention.down", "retained_claims_stay", own_the_claim_under_retain),
    Case("quota.expire", "quotas_show_the_usage usage_is_exact usage_is_not_too_low", count_no_pods),
    Case("quota.hold", "quotas_show_the_usage usage_is_exact", hold_another_watch),
    Case("binding.freeze", "capacity_is_kept node_is_not_overcommitted", bind_a_pod_that_fits_no_node),
    Case("binding.freeze", "capacity_is_kept conditional_binding", bind_another_pod),
    Case("binding.lose-response", "conditional_binding node_is_not_overcommitted", lose_another_response),
    Case("devices.stale-restart", "used_devices_stay_reserved", fail_for_another_object),
    Case("scripted-accounts.no-fault", "tokens_stay", delete_the_token_of_another_account),
    Case("scripted-assumed-pods.no-fault", UNBOUND, leave_a_small_pod_pending),
    Case("scripted-churn.no-fault", UNBOUND, leave_a_small_pod_pending),
    Case("scripted-unblocked-rivals.no-fault", UNBOUND, leave_a_small_pod_pending),
    Case("scripted-shared-pod-list.hold", "claims_in_use_stay", observe_all),
    Case("scripted-shared-pod-list.hold", "claims_in_use_stay", delete_no_other_claim),
    Case("scripted-stateful-set.hold", "ordinals_start_in_order", hold_another_watch),
)
