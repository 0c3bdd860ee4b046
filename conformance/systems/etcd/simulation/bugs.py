"""For each documented bug of etcd, the seed and the faults with which `kubeproof simulate etcd` reproduces it.

These bugs can be injected into the reference (docs/generated/bugs.md). The table is the evidence that the simulation and its
checks would find them. Any change to the simulation's random draws can make a seed obsolete.
"""

from typing import NamedTuple


class Found(NamedTuple):
    """A reproduction: with the bug, the seed violates the property, and without it everything holds.

    A bug that occurs only together with `others` violates a property that these alone do not.
    """

    bug: str
    faults: str
    seed: int
    property: str
    nodes: int = 3
    others: tuple[str, ...] = ()


FOUND = (
    Found("answered_before_applied", "slow_apply", 2, "lease_kept"),
    Found("checkpoint_is_not_cleared", "", 1, "lease_kept"),
    Found("checkpointed_while_renewed", "disk_stall,slow_disk", 1, "lease_kept"),
    Found("checkpoints_not_persisted", "all", 2, "lease_runs_down", nodes=1),
    Found("compacted_watch_blocks_progress", "", 4, "progress_reported"),
    Found("consistent_index_saved_apart", "failpoint", 9, "members_agree"),
    Found("defragment_without_consistent_index", "failpoint", 4, "watch_reliable"),
    Found("expired_is_renewed", "disk_stall", 7, "lease_kept"),
    Found("future_watch_taken_for_past", "partition", 2, "watch_reliable"),
    Found("keys_only_without_lease", "", 1, "linearizable"),
    Found("lease_forgotten_apart", "crash", 4, "linearizable", nodes=1),
    Found("lone_tombstone_not_restored", "failpoint", 2, "watch_resumable"),
    Found("nested_puts_cost_nothing", "", 2, "quota_kept"),
    Found("open_range_not_seen", "", 1, "watch_unique"),
    Found("previous_looked_up_before_txn", "", 1, "members_run", others=("open_range_not_seen",)),
    Found("progress_not_synchronised", "", 1, "watch_bookmarkable"),
    Found("ranges_dropped_where_nobody_waits", "", 1, "linearizable"),
    Found("read_buffer_has_duplicates", "", 1, "watch_unique"),
    Found("read_index_id_reused", "late_messages,leader_pause", 319, "linearizable", others=("read_index_context_reused",)),
    Found("revocation_is_forwarded", "disk_stall,slow_disk", 14, "lease_kept"),
    Found("scheduled_compaction_forgotten", "failpoint", 6, "linearizable", others=("tombstone_compacted",)),
    Found("second_change_compacted", "", 3, "members_run", others=("open_range_not_seen",)),
    Found("single_member_answers_before_sync", "all", 24, "watch_is_create", nodes=1),
    Found("snapshot_file_released_early", "disk_stall,machine_crash", 3, "members_run"),
    Found("stale_leader_renews", "leader_pause", 26, "lease_kept"),
    Found("stale_leader_revokes", "disk_stall,slow_disk", 3, "lease_kept"),
    Found("starved_watch_taken_for_synced", "", 1, "watch_resumable"),
    Found("synced_after_snapshot", "partition", 1, "watch_resumable"),
    Found("told_revision_not_noted", "partition", 2, "watch_ordered"),
    Found("tombstone_compacted", "", 1, "watch_resumable"),
    Found("unknown_sort_target_accepted", "", 1, "members_run"),
    Found("updated_learner_forgotten", "", 1, "members_agree"),
)
