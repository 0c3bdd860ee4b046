"""For each known bug, an edit of its recording after which something similar is wrong that the bug does not explain.

Each function returns the name of that object. Either the cause occurs, but to another object, or the object lacks just the cause.
"""

from functools import partial

OTHER = "other"


def add_twin(pattern, recording):
    """A copy is created after the cause, and is as wrong as the original."""
    recording.copy(pattern, OTHER)
    return OTHER


def nominate_another_node(recording):
    recording.write("pods default/urgent", {"status": {"nominatedNodeName": "node-2"}})
    return "urgent"


def also_ignore_the_affinity_of_the_volume(recording):
    term = {"matchExpressions": [{"key": "disk", "operator": "DoesNotExist"}]}
    recording.edit("persistentvolumes disk", {"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}})
    return "web"


def free_the_port_on_another_node(recording):
    recording.edit("pods default/second", {"spec": {"nodeName": "node-2"}})
    return "third"


def also_overlook_an_observed_pod(recording):
    recording.copy("pods default/first", OTHER, {"spec": {"nodeName": "node-1"}}, step=3)
    return recording.select("pods *", replica=1, verb="create")[-1].key.name


def delete_a_pod_without_a_predecessor(recording):
    [deletion] = recording.select("pods default/victim", replica=1, verb="delete")
    recording.copy("pods default/urgent", OTHER)
    recording.write("pods default/other", None, actor=deletion.actor, replica=1, observed=deletion.observed)
    return OTHER


def add_a_service_that_is_not_mirrored(recording):
    recording.copy("services default/web", OTHER).copy("endpoints default/web", OTHER)
    return OTHER


def also_omit_a_running_pod(recording):
    recording.copy(
        "pods default/web", OTHER, {"status": {"phase": "Running", "podIP": "10.0.0.99", "podIPs": [{"ip": "10.0.0.99"}]}}
    )
    return "web"


def hold_the_pods_instead(recording):
    recording.faults = [(fault._replace(resource="pods"), position) for fault, position in recording.faults]
    return "web"


def also_ignore_the_size(recording):
    recording.edit("persistentvolumes *", {"spec": {"capacity": {"storage": "1Mi"}}})
    return "disk"


def hold_another_watch(recording):
    recording.faults = [(fault._replace(resource="pods"), position) for fault, position in recording.faults]
    return recording.select("replicasets.apps *", verb="create")[-1].key.name


def let_the_user_create_the_claim(recording):
    [creation] = recording.select("persistentvolumeclaims *", verb="create")
    creation.actor = "user"
    creation.replica = 0
    return creation.key.name


def give_one_daemon_another_generation(recording):
    recording.write("pods default/web-*", {"metadata": {"labels": {"pod-template-generation": "7"}}})
    return "web"


def add_a_daemon_for_a_node_that_never_was(recording):
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [OTHER]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    recording.copy("pods default/web-*", OTHER, {"spec": {"affinity": affinity}})
    return "web"


def allow_more_than_ever_before(recording):
    recording.write("poddisruptionbudgets.policy default/web", {"status": {"disruptionsAllowed": 5}})
    return "web"


def add_a_job_without_a_failure(recording):
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": OTHER, "uid": OTHER, "controller": True}
    recording.copy("jobs.batch default/web", OTHER, {"status": {"failed": None}})
    recording.copy("pods default/web-*", "other-pod", {"metadata": {"ownerReferences": [owner]}, "status": {"phase": "Pending"}})
    return OTHER


def keep_the_owner_of_the_success(recording):
    [release] = recording.select("pods *", step=3, actor="user")
    recording.drop(str(release.key), step=3)
    return recording.select("pods *", step=3, verb="delete")[0].key.name


def end_a_pod_that_is_not_reserved(recording):
    recording.copy("pods default/first", OTHER).edit("pods default/first", {"status": {"phase": "Running"}}, step=5)
    return "shared"


def leave_an_attachment_of_another_driver(recording):
    recording.copy("volumeattachments.*", OTHER, {"spec": {"attacher": "other.example.com"}})
    return OTHER


TWINS = {
    "deletion_of_orphan_is_awaited": "replicasets.apps default/web",
    "spread_overlooks_termination": "pods default/new",
    "spread_overlooks_selected_label": "pods default/new",
    "repelling_pod_leaves": "pods default/web",
    "affinity_overlooks_own_labels": "pods default/web",
    "anti_affinity_needs_all_terms": "pods default/new",
    "affinity_overlooks_namespace_labels": "pods default/new",
    "affinity_overlooks_last_peer": "pods default/new",
    "anti_affinity_overlooks_nodes": "pods default/web",
    "first_timer_stays": "pods default/web",
    "ended_pod_stalls_recreation": "deployments.apps default/web",
    "failed_list_stalls_recreation": "deployments.apps default/web",
    "recreation_ignores_scaling": "deployments.apps default/web",
    "scaling_without_effect_never_ends": "deployments.apps default/web",
    "freed_name_starts_no_sync": "statefulsets.apps default/web",
    "adopted_pod_lacks_claim": "statefulsets.apps default/web",
    "removed_claim_starts_no_sync": "statefulsets.apps default/web",
    "release_of_terminating_pod_starts_no_sync": "jobs.batch default/web",
    "suspended_job_lacks_start_time": "jobs.batch default/web",
    "new_template_starts_no_sync": "pods default/web",
}
ADDITIONS = {name: partial(add_twin, pattern) for name, pattern in TWINS.items()} | {
    "namesake_is_deleted": delete_a_pod_without_a_predecessor,
    "slices_outlive_selector": add_a_service_that_is_not_mirrored,
    "end_of_unready_pod_starts_no_sync": also_omit_a_running_pod,
    "adopted_daemon_counts_as_updated": give_one_daemon_another_generation,
    "deleted_node_starts_no_sync": add_a_daemon_for_a_node_that_never_was,
    "budget_keeps_relabelled_pod": allow_more_than_ever_before,
    "budget_overlooks_scaling": allow_more_than_ever_before,
    "backoff_hides_active_pods": add_a_job_without_a_failure,
    "attachment_outlives_requirement": leave_an_attachment_of_another_driver,
    "victim_ends_first": nominate_another_node,
}
"""The edits that only add writes to the last step, which may also be a later one than that of the bug."""
NEAR_MISSES = ADDITIONS | {
    "modes_of_reserved_volume_are_ignored": also_ignore_the_size,
    "stale_slice_causes_backoff": hold_the_pods_instead,
    "zone_label_is_ignored": also_ignore_the_affinity_of_the_volume,
    "shared_port_is_freed": free_the_port_on_another_node,
    "binding_of_another_is_unknown": also_overlook_an_observed_pod,
    "lost_binding_frees_capacity": also_overlook_an_observed_pod,
    "own_replica_set_is_unobserved": hold_another_watch,
    "own_claim_is_unobserved": let_the_user_create_the_claim,
    "adopted_success_is_counted_again": keep_the_owner_of_the_success,
    "ended_pod_is_reserved_again": end_a_pod_that_is_not_reserved,
}
