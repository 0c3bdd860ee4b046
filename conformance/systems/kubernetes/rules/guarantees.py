"""The table of aliases for guarantees that several commands check under different ids.

For example, "a pod is bound only once" is both `bound_once` and `bind_once`. Ids appear in users' files, so they cannot be
renamed. Each command prints its own id, and uses `translate_id` to accept all the others.

The canonical id, the key in ALIASES, is that of the specification in models/, or else that of the rule.
docs/generated/properties.md lists all guarantees.
"""

from collections.abc import Container

ALIASES = {
    "acknowledged_write_is_kept": ("lost_write",),
    "addresses_are_unique": ("unique_cluster_ip", "own_address"),
    "anti_affinity_is_kept": ("domains_are_exclusive", "spread_over_nodes"),
    "balancer_has_service": ("balancers_have_a_service",),
    "bind_to_existing_node": ("gone_nodes_get_no_pods",),
    "bound_once": ("bind_once", "pod_is_bound_at_most_once"),
    "budget_is_kept": ("budgets_are_kept", "exceeded_budget"),
    "capacity_is_kept": ("bind_within_capacity", "nodes_have_room", "room_on_nodes", "overcommitted_node"),
    "conditions_are_right": ("remaining_objects_shown",),
    "controllers_delete_their_own": ("released_pods_stay",),
    "deletion_hits_uid": ("delete_hits_uid", "deletes_what_was_meant"),
    "endpoints_are_ready_pods": ("endpoints_converge",),
    "enough_are_available": ("enough_stay_available",),
    "evicted_pods_stay": ("pods_end_first",),
    "garbage_is_collected": ("dependents_go",),
    "intolerant_pods_are_evicted": ("dead_nodes_are_evicted",),
    "list_consistent": ("lists_are_right", "lists_are_newest"),
    "machines_have_capacity": ("machines_have_room",),
    "namespace_is_usable": ("own_writes_seen",),
    "namespaces_are_open": ("no_orphans",),
    "no_container_is_left": ("containers_end",),
    "no_eviction_in_an_outage": ("outage_evicts_nobody",),
    "no_healthy_node_is_evicted": ("no_evict_healthy",),
    "no_live_owner": ("owned_objects_stay", "dependents_live"),
    "no_lost_pod": ("missing_pod",),
    "no_lost_update": ("cas_no_lost_update", "updates_kept"),
    "no_lost_write": ("deleted_replacement",),
    "no_surplus_pods": ("replicas_not_exceeded", "no_more_pods", "more_pods"),
    "nominations_are_respected": ("promises_are_kept",),
    "nothing_after_removal": ("no_change_after_delete",),
    "one_daemon_per_node": ("one_daemon",),
    "one_leader_per_role": ("one_active_leader", "two_leaders"),
    "one_running_pod_per_identity": ("one_of_a_name",),
    "only_silent_nodes_are_unknown": ("silent_nodes_only", "alive_nodes_are_ready"),
    "ordinals_start_in_order": ("pods_in_order", "in_order"),
    "pods_that_fit_are_bound": ("pods_that_fit_run",),
    "quota_is_kept": ("quotas_are_kept", "quota_never_exceeded"),
    "quotas_show_the_usage": ("usage_is_right",),
    "ranges_do_not_overlap": ("ranges_are_disjoint", "unique_pod_cidr", "own_range"),
    "removed_namespace_is_empty": ("namespaces_end_empty",),
    "removed_node_has_no_instance": ("nodes_with_instances_stay", "node_has_instance", "new_nodes_stay", "stopped_nodes_stay"),
    "skew_is_kept": ("spread_evenly",),
    "successes_count_once": ("jobs_count_each_pod_once", "miscounted_job"),
    "surge_is_kept": ("sizes_within_surge",),
    "view_has_no_gap": ("watch_reliable", "nothing_missed"),
}
_IDS = {name: (id_, *aliases) for id_, aliases in ALIASES.items() for name in (id_, *aliases)}


def find_ids(name: str) -> tuple[str, ...]:
    """Return the canonical id of a guarantee followed by its aliases, given any of them."""
    return _IDS.get(name, (name,))


def translate_id(name: str, own: Container[str]) -> str:
    """Return the id under which a command knows a guarantee, given the command's `own` ids. An unknown name is unchanged."""
    return next((other for other in (name, *find_ids(name)) if other in own), name)
