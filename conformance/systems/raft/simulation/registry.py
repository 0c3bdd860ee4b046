"""The table of documented Raft bugs that can be injected, each with the property it violates and a script that reproduces it.

The bugs test the checker itself: it must report each one, and nothing once the bug is off. A bug belongs to one of three
layers. Those of the library are switches in impl/raft/bugs.py, and those of the application around it are in
impl/cluster/bugs.py. Flaws of the original etcd-io/raft are always present, and an option fixes them. The scripts are in
`schedules/`, and docs/generated/bugs.md lists all bugs.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from kubeproof.conformance.systems.raft.simulation.schedules import applications, elections, liveness, reads, replication, storage
from kubeproof.impl.cluster.bugs import KNOWN_BUGS as APPLICATION_BUGS
from kubeproof.impl.cluster.bugs import ApplicationBugs
from kubeproof.impl.cluster.member import MemberBugs
from kubeproof.impl.cluster.script import Script
from kubeproof.impl.raft.bugs import KNOWN_BUGS, Bugs

Layer = Literal["library", "application", "original"]
Steps = Callable[[Script], None]
LIVENESS = "liveness_after_heal"
READS = "reads_are_linearizable"
PANIC = "no_panic"
CAMPAIGN = "config_change"


@dataclass(frozen=True, slots=True)
class Bug:
    """A bug. `breaks` is the first property to be violated in the schedule `steps` with `options`.

    `off` are the options that fix a flaw of the original. In other layers the switch is turned off instead.
    """

    name: str
    layer: Layer
    reference: str
    sentence: str
    kind: str
    breaks: str
    steps: Steps
    options: Mapping[str, Any] = field(default_factory=dict)
    off: Mapping[str, Any] = field(default_factory=dict)


def inject_bugs(names: Iterable[str]) -> MemberBugs:
    """Return the switches with these bugs turned on."""
    layers = {name: BUGS[name].layer for name in names}
    return MemberBugs(
        Bugs(**{name: True for name, layer in layers.items() if layer == "library"}),
        ApplicationBugs(**{name: True for name, layer in layers.items() if layer == "application"}),
    )


def collect_needed_options(names: Iterable[str]) -> dict[str, Any]:
    """Return the options that these bugs need to have any effect."""
    return {option: value for name in names for option, value in BUGS[name].options.items()}


def _define_library_bug(name: str, breaks: str, steps: Steps, **options: Any) -> Bug:
    bug = KNOWN_BUGS[name]
    return Bug(name, "library", bug.reference, bug.sentence, bug.kind, breaks, steps, options)


def _define_application_bug(name: str, breaks: str, steps: Steps, **options: Any) -> Bug:
    bug = APPLICATION_BUGS[name]
    return Bug(name, "application", bug.reference, bug.sentence, bug.kind, breaks, steps, options)


_BUGS = (
    _define_library_bug("vote_erased_on_reset", "one_vote_per_term", elections.candidate_meets_winner_then_rival),
    _define_library_bug("vote_granted_twice", "one_vote_per_term", elections.two_candidates_ask_one_voter),
    _define_library_bug("vote_for_shorter_log", "vote_up_to_date", elections.candidate_with_a_shorter_log),
    _define_library_bug("election_without_joint_quorum", "election_quorum", elections.candidate_with_half_of_a_joint_quorum),
    _define_library_bug("learner_counted_as_voter", "commit_quorum", elections.learner_acknowledges),
    _define_library_bug(
        "campaign_with_unapplied_conf_change", CAMPAIGN, elections.campaign_before_applying_a_v1_change, apply_ms=(1, 1)
    ),
    _define_library_bug("second_change_admitted", "one_change_at_a_time", elections.two_removals_are_proposed_at_once),
    _define_library_bug("unapplied_check_ignores_v2", CAMPAIGN, elections.campaign_before_applying_a_v2_change, apply_ms=(1, 1)),
    _define_library_bug(
        "unapplied_check_skipped_for_transfer",
        CAMPAIGN,
        elections.transfer_before_applying,
        apply_ms=(1, 1),
        async_storage_writes=True,
    ),
    _define_library_bug(
        "commit_older_term_by_counting", "commit_quorum", replication.older_term_is_on_a_majority, max_size_per_msg=1
    ),
    _define_library_bug("commit_beyond_matched_prefix", "commit_quorum", replication.follower_holds_entries_of_a_lost_leader),
    _define_library_bug("truncate_without_conflict", "log_matching", replication.old_append_arrives_again),
    _define_library_bug(
        "compacted_prev_term_zero",
        "log_matching",
        replication.follower_needs_what_is_compacted,
        max_inflight_msgs=1,
        keep_entries=0,
    ),
    _define_library_bug(
        "single_voter_commits_before_write",
        "commit_quorum",
        replication.single_voter_crashes_while_writing,
        apply_while_writing=True,
    ),
    _define_library_bug(
        "pagination_skips_entries",
        "state_machine_safety",
        replication.follower_learns_of_several_commits_at_once,
        max_committed_size_per_ready=50,
    ),
    _define_library_bug(
        "append_response_without_term", "state_machine_safety", storage.old_write_is_confirmed_late, async_storage_writes=True
    ),
    _define_library_bug("read_index_before_own_commit", READS, reads.new_leader_is_asked_at_once),
    _define_library_bug("read_index_context_reused", READS, reads.old_leader_gets_late_acknowledgements),
    _define_library_bug("joint_conf_state_lost", "config_change", storage.member_restarts_in_a_joint_membership, keep_entries=0),
    _define_library_bug(
        "campaign_with_pending_snapshot", PANIC, storage.election_timeout_while_a_snapshot_is_stored, keep_entries=0
    ),
    _define_library_bug(
        "pre_vote_answered_with_own_term",
        LIVENESS,
        liveness.candidate_ahead_of_a_member_that_thinks_it_is_a_learner,
        pre_vote=True,
    ),
    _define_library_bug("lower_term_pre_vote_ignored", LIVENESS, liveness.pre_vote_is_rolled_out),
    _define_library_bug(
        "pre_candidate_keeps_leader", LIVENESS, liveness.leader_of_three_dies, pre_vote=True, check_quorum=True, election_tick=2
    ),
    _define_library_bug("pre_candidate_keeps_votes", LIVENESS, liveness.votes_split, pre_vote=True),
    _define_library_bug("stale_leader_unanswered", LIVENESS, liveness.cut_off_member_comes_back, check_quorum=True),
    _define_library_bug("lost_append_not_repeated", LIVENESS, liveness.appends_are_lost),
    _define_library_bug("learner_refuses_votes", LIVENESS, liveness.promoted_without_knowing),
    _define_library_bug("snapshot_that_demotes_refused", LIVENESS, liveness.voter_becomes_learner_by_snapshot, keep_entries=0),
    _define_library_bug("snapshot_check_ignores_outgoing", LIVENESS, liveness.outgoing_voter_needs_a_snapshot, keep_entries=0),
    _define_library_bug(
        "auto_leave_only_by_proposer", LIVENESS, liveness.leader_of_a_joint_membership_dies, step_down_on_removal=True
    ),
    _define_library_bug(
        "auto_leave_repeated", PANIC, liveness.joint_membership_with_more_to_apply, max_committed_size_per_ready=1
    ),
    _define_library_bug(
        "snapshot_ack_below_pending_ignored",
        LIVENESS,
        liveness.old_snapshot_arrives_instead,
        keep_entries=1,
        report_snapshots=False,
    ),
    _define_library_bug(
        "inflight_bytes_leak", LIVENESS, liveness.windows_are_reset_again_and_again, max_inflight_bytes=100, max_size_per_msg=50
    ),
    _define_library_bug(
        "uncommitted_size_leak", LIVENESS, liveness.many_payloads_are_committed, max_uncommitted_entries_size=100
    ),
    _define_library_bug("read_index_dropped_before_own_commit", LIVENESS, liveness.read_before_the_first_commit),
    _define_library_bug("commit_not_checked_after_removal", LIVENESS, liveness.removal_makes_a_quorum),
    _define_library_bug("read_index_forwarded_with_term", LIVENESS, liveness.follower_is_asked_for_a_read),
    _define_application_bug("vote_not_stored", "durable_state", applications.vote_then_restart),
    _define_application_bug("hard_state_not_stored", "durable_state", applications.vote_then_restart),
    _define_application_bug("sent_before_written", "durable_state", applications.vote_before_write_then_restart),
    _define_application_bug("last_entries_lost_at_restart", "durable_state", applications.acknowledge_then_restart),
    _define_application_bug("restored_from_backup", "durable_state", applications.acknowledge_then_restart),
    _define_application_bug("empty_disk_at_restart", "durable_state", applications.acknowledge_then_restart),
    _define_application_bug(
        "snapshot_labelled_with_last_index",
        "state_machine_safety",
        applications.snapshot_is_taken_while_entries_wait,
        keep_entries=0,
    ),
    _define_application_bug("removal_not_applied", "config_change", applications.two_members_are_removed),
    _define_application_bug("conf_change_applied_when_proposed", "config_change", applications.leader_proposes_removal),
    _define_application_bug("bootstrapped_with_other_peers", "config_change", applications.cluster_starts),
    _define_application_bug("removed_id_used_again", "durable_state", liveness.removed_member_is_replaced),
    _define_application_bug(
        "entries_applied_over_snapshot",
        PANIC,
        applications.snapshot_overtakes_entries,
        apply_ms=(1, 1),
        keep_entries=0,
        max_size_per_msg=1,
    ),
    _define_application_bug("read_served_locally", READS, applications.read_at_a_follower_that_lags),
    _define_application_bug("read_served_before_applied", READS, applications.read_at_a_follower_that_lags),
    Bug(
        "vote_request_before_write",
        "original",
        "etcd-io/raft v3.7.0, AsyncStorageWrites",
        "With asynchronous storage writes MsgVote is sent before term, vote and log are written, so a crash can lose them.",
        "known hole",
        "leader_completeness",
        storage.vote_request_outlives_its_term,
        {"async_storage_writes": True},
        off={"vote_request_after_write": True},
    ),
    Bug(
        "single_voter_reads_at_once",
        "original",
        "etcd-io/raft v3.7.0, stepLeader",
        "A single voter serves reads before it has committed an entry of its term; its old commit index may not be stored.",
        "known hole",
        READS,
        storage.single_voter_forgets_its_commit,
        off={"sync_commit": True},
    ),
    Bug(
        "lease_outlives_election",
        "original",
        "etcd-io/raft v3.7.0, ReadOnlyLeaseBased",
        "A leader serves lease-based reads for nearly two election timeouts after its last contact; its followers wait for one.",
        "known hole",
        READS,
        reads.old_leader_answers_under_its_lease,
        {"check_quorum": True, "lease_based_reads": True},
        off={"lease_based_reads": False},
    ),
)
BUGS = {bug.name: bug for bug in _BUGS}
"""Every bug by name."""
