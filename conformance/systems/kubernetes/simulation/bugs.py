"""For each documented bug, a seed and faults with which `kubeproof simulate cluster` finds it.

The reference has switches that inject documented bugs (docs/generated/bugs.md). This table is the evidence that the simulation
detects them: with the bug injected, each row's run violates the named property.

Some of the bugs are still in released Kubernetes. `NOT_GUARANTEED` derives from them the properties that a result must not
report as holding.
"""

from typing import NamedTuple

from kubeproof.impl.control_plane.bugs import RELEASED_NAMES


class BugReproduction(NamedTuple):
    """A run that violates the property if the bug is injected, and in which everything holds otherwise.

    Any change to the traces can invalidate a seed: tests/conformance/systems/kubernetes/simulation/seeds.py finds new ones.
    """

    bug: str
    faults: str
    seed: int
    property: str
    masters: int = 3
    workload: str = ""


NODES = 8
"""The number of nodes in each of these runs."""
FOUND = (
    BugReproduction("any_progress_counts_as_newest", "partition,pause,slow_disk", 1, "list_consistent"),
    BugReproduction("any_state_after_a_break", "quick_restart,late_server", 39, "replicas_not_exceeded", workload="agents,tuned"),
    BugReproduction("any_state_at_the_start", "restart,late_server", 4, "replicas_not_exceeded", workload="agents,tuned"),
    BugReproduction("assumed_pods_queued", "late_server", 14, "spread_over_nodes", workload="agents"),
    BugReproduction("assumed_pods_expire", "silent_watch", 3, "room_on_nodes", workload="backlog,reservations"),
    BugReproduction("balancers_without_finalizer", "crash", 1, "convergence"),
    BugReproduction("bound_pods_bound_again", "", 1, "bind_once", workload="scripts"),
    BugReproduction("consistent_index_saved_apart", "crash,machine_crash", 2, "silent_nodes_only"),
    BugReproduction("containers_forgotten", "crash", 3, "convergence", workload="agents"),
    BugReproduction("deadline_waits_for_answer", "partition,pause", 7, "one_active_leader", workload="legacy"),
    BugReproduction("deleted_namespace_remembered", "late_server", 1, "convergence"),
    BugReproduction("deletions_of_owners_only", "crash", 5, "convergence"),
    BugReproduction("ended_servers_keep_their_address", "", 1, "convergence", workload="losses"),
    BugReproduction("evicted_pods_forgotten", "node_failure", 1, "pods_end_first"),
    BugReproduction("expiry_by_renew_time", "clock_step", 2, "lease_takeover_after_expiry"),
    BugReproduction("failed_creations_stay_counted", "", 1, "convergence", workload="quotas"),
    BugReproduction("failed_update_forgets_lease", "restart,slow_disk", 3, "stopped_leaders_release", workload="legacy"),
    BugReproduction("fast_path_without_fallback", "quick_restart,slow_disk", 15, "rejected_leaders_look"),
    BugReproduction("first_observation_by_renew_time", "crash,clock_step", 17, "lease_takeover_after_expiry"),
    BugReproduction("forgotten_changes_not_noted", "partition", 1, "convergence", workload="tuned"),
    BugReproduction("generations_restart", "silent_watch", 8, "convergence", workload="agents,reservations"),
    BugReproduction("last_known_state_trusted", "quick_restart,late_events", 10, "convergence", workload="agents"),
    BugReproduction("lost_leader_keeps_renewing", "partition,pause", 1, "one_active_leader"),
    BugReproduction("missed_node_deletions", "quick_restart", 27, "gone_nodes_get_no_pods", workload="losses"),
    BugReproduction("missed_pod_deletions", "quick_restart", 4, "convergence", workload="agents"),
    BugReproduction("new_instances_missing", "node_replacement,cloud", 5, "convergence", workload="joining"),
    BugReproduction("nodes_deleted_by_name", "node_failure,late_events", 30, "node_has_instance", workload="pool"),
    BugReproduction("nominated_after_eviction", "slow_disk", 2, "convergence", workload="agents,priorities"),
    BugReproduction("old_changes_taken_again", "late_server,quick_restart", 1, "no_change_after_delete", workload="agents"),
    BugReproduction("outage_leaves_taint", "outage,clock_rate", 1, "outage_evicts_nobody"),
    BugReproduction("own_lease_duration_used", "partition,pause", 3, "lease_takeover_after_expiry", workload="tuned"),
    BugReproduction("own_writes_awaited_briefly", "late_events", 5, "replicas_not_exceeded"),
    BugReproduction("own_writes_not_awaited", "late_events", 5, "replicas_not_exceeded"),
    BugReproduction("past_readiness_trusted", "late_events", 7, "pods_in_order", workload="databases"),
    BugReproduction("pending_reservations_freed", "quick_restart,slow_disk", 8, "unique_cluster_ip", workload="scripts"),
    BugReproduction("pod_events_ignored", "node_failure", 1, "convergence"),
    BugReproduction("pods_deleted_by_name", "late_server", 7, "pods_end_first"),
    BugReproduction("pods_forgotten_with_node", "node_replacement", 1, "spread_over_nodes"),
    BugReproduction("pods_marked_once", "unfinished_work", 2, "convergence", workload="losses"),
    BugReproduction("progress_only_by_own_changes", "", 1, "convergence"),
    BugReproduction("quota_usage_overwritten", "late_server", 29, "convergence", workload="quotas"),
    BugReproduction("ranges_of_unseen_nodes_free", "restart", 4, "unique_pod_cidr", workload="pool"),
    BugReproduction("released_pods_deleted", "late_events", 6, "released_pods_stay", workload="ownership"),
    BugReproduction("remaining_pods_denied", "", 1, "remaining_objects_shown"),
    BugReproduction("renewals_not_observed", "", 1, "lease_takeover_after_expiry"),
    BugReproduction("separate_caches", "", 9, "spread_over_nodes", workload="agents"),
    BugReproduction("single_member_answers_before_sync", "crash", 15, "revision_not_reused", masters=1),
    BugReproduction("stopped_instances_missing", "node_failure", 1, "node_has_instance"),
    BugReproduction("synced_after_snapshot", "partition,slow_disk,cloud", 2, "convergence"),
    BugReproduction("uid_of_deletion_ignored", "late_server", 7, "pods_end_first"),
    BugReproduction("unit_rate_lost", "outage", 1, "convergence", workload="losses"),
    BugReproduction("unknown_binding_forgotten", "late_server,partition", 18, "spread_over_nodes", workload="agents"),
    BugReproduction("unknown_outcome_taken_as_renewed", "partition,pause,slow_disk", 1, "one_active_leader"),
    BugReproduction("unseen_accounts_missing", "late_events", 2, "owned_objects_stay", workload="ownership"),
    BugReproduction("unseen_namespace_missing", "late_server", 3, "own_writes_seen"),
    BugReproduction("unseen_nodes_without_routes", "late_events", 9, "routes_stay", masters=1, workload="inventory"),
    BugReproduction("unseen_owners_missing", "late_events", 2, "owned_objects_stay", workload="ownership"),
    BugReproduction("unseen_renewals_missing", "late_events", 3, "silent_nodes_only", workload="maintenance"),
    BugReproduction("unseen_taints_stay", "late_events", 3, "evicted_for_a_taint", workload="maintenance"),
    BugReproduction("update_without_resource_version", "", 1, "convergence"),
    BugReproduction("version_never_required", "", 1, "updates_kept", workload="scripts"),
)

FINALIZER_RACES = {
    "last_finalizer_removes_successor": "removal_is_requested",
    "deletion_ignores_new_finalizer": "finalizers_delay_removal",
}
"""The races of the released API server, with their properties. No workload aims at them, but `kubeproof bugs` finds them."""

NOT_GUARANTEED = {
    row.property: f"real Kubernetes can violate it, but this simulation only with --bug {row.bug}"
    for row in FOUND
    if row.bug in RELEASED_NAMES
} | {"one_active_leader": "real Kubernetes can violate it, since it does not fence a former leader as this simulation does"}
"""The properties that the simulated cluster keeps only because it is better than the release. They never count as holding."""
NOT_GUARANTEED |= {
    id_: f"real Kubernetes can violate it by a race; `kubeproof help {bug}` describes that"
    for bug, id_ in FINALIZER_RACES.items()
}
