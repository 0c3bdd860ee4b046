"""Historical bugs of Raft libraries as switches, each at the guard that prevents it. All are off by default.

References: etcd#N and raft#N are issues or pull requests of etcd-io/etcd and etcd-io/raft, a bare hash is a commit of etcd's
history, a section is the Raft paper's (extended version).
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of the library; bugs of applications are in cluster/bugs.py."""

    # elections
    vote_erased_on_reset: bool = bug("9d2a465", "safety", "A reset clears the vote although the term stays the same.")
    vote_granted_twice: bool = bug(
        "Raft paper, section 5.2", "safety", "A vote is granted although another candidate already has it."
    )
    vote_for_shorter_log: bool = bug(
        "Raft paper, section 5.4.1", "safety", "A vote is granted to a candidate whose log is less up to date."
    )
    election_without_joint_quorum: bool = bug(
        "thesis section 4.3", "safety", "In a joint configuration a majority of the incoming half suffices to elect a leader."
    )
    learner_counted_as_voter: bool = bug("thesis section 4.2.1", "safety", "Learners count towards the quorum that commits.")
    campaign_with_unapplied_conf_change: bool = bug(
        "etcd#7280", "safety", "A node campaigns with committed membership changes that it has not applied."
    )
    second_change_admitted: bool = bug(
        "thesis section 4.1", "safety", "A leader accepts a membership change while another one is unapplied."
    )
    unapplied_check_ignores_v2: bool = bug(
        "etcd#12133",
        "safety",
        "The check for unapplied membership changes before a campaign ignores the newer form, ConfChangeV2.",
    )
    unapplied_check_skipped_for_transfer: bool = bug(
        "etcd#12133", "safety", "A campaign for a leader transfer skips the check for unapplied membership changes."
    )
    # replication
    commit_older_term_by_counting: bool = bug(
        "Raft paper, section 5.4.2", "safety", "A leader commits entries of older terms by counting replicas."
    )
    commit_beyond_matched_prefix: bool = bug(
        "Raft paper, section 5.3",
        "safety",
        "A follower commits up to the leader's commit index, beyond the entries that the append has matched.",
    )
    truncate_without_conflict: bool = bug(
        "hashicorp/raft#113", "safety", "Every append truncates the log after its entries, even without a conflict."
    )
    compacted_prev_term_zero: bool = bug(
        "raft#31", "safety", "An append after a compacted entry is sent with term 0 for it, which matches an empty follower."
    )
    single_voter_commits_before_write: bool = bug(
        "etcd#14370", "safety", "A single voter returns an entry as committed before it is written."
    )
    pagination_skips_entries: bool = bug(
        "etcd#9982",
        "safety",
        "When the size limit cuts the committed entries of a Ready, the remaining ones count as handed out too.",
    )
    append_response_without_term: bool = bug(
        "raft#8", "safety", "The append thread's response counts even if the log has been rewritten in a later term."
    )
    # reads
    read_index_before_own_commit: bool = bug(
        "etcd#7331", "reads", "A new leader serves reads before it has committed an entry of its term."
    )
    read_index_context_reused: bool = bug(
        "raft#397",
        "reads",
        "Heartbeats carry the request's own context, so a response to an earlier attempt confirms a later read.",
    )
    # liveness
    pre_vote_answered_with_own_term: bool = bug(
        "etcd#8243", "liveness", "A pre-vote is granted with the voter's term, so the pre-candidate ignores it as an old message."
    )
    lower_term_pre_vote_ignored: bool = bug(
        "etcd#8501", "liveness", "Pre-votes and leaders' messages of a lower term get no response under PreVote."
    )
    pre_candidate_keeps_leader: bool = bug(
        "etcd#9586", "liveness", "A pre-candidate keeps its old leader, whose lease makes it ignore other candidates."
    )
    pre_candidate_keeps_votes: bool = bug("8edd37a", "liveness", "A new pre-election counts the votes of the previous one.")
    stale_leader_unanswered: bool = bug(
        "etcd#5468", "liveness", "With CheckQuorum a node of a higher term does not respond to the leader of a lower one."
    )
    learner_refuses_votes: bool = bug(
        "etcd#10998", "liveness", "A learner that has not applied its promotion yet rejects vote requests."
    )
    joint_conf_state_lost: bool = bug(
        "e515a67", "safety", "A restart or a snapshot restores voters and learners only, so a joint membership is lost."
    )
    campaign_with_pending_snapshot: bool = bug(
        "etcd#12163", "panic", "A node campaigns with a pending snapshot, and reads entries that no longer exist."
    )
    snapshot_that_demotes_refused: bool = bug("etcd#10864", "liveness", "A voter rejects the snapshot that makes it a learner.")
    snapshot_check_ignores_outgoing: bool = bug(
        "etcd#12631", "liveness", "A node rejects the snapshot in which it is only an outgoing voter."
    )
    auto_leave_only_by_proposer: bool = bug(
        "etcd#12136",
        "liveness",
        "Only the leader that proposed a joint change leaves the joint configuration automatically; a new leader never does.",
    )
    auto_leave_repeated: bool = bug(
        "etcd#11046", "panic", "A leader proposes several times to leave a joint configuration, and the second entry finds none."
    )
    snapshot_ack_below_pending_ignored: bool = bug(
        "raft#110", "liveness", "Acknowledgements below the pending snapshot do not end StateSnapshot."
    )
    lost_append_not_repeated: bool = bug(
        "etcd#2089",
        "liveness",
        "Heartbeats neither resume a paused probe nor repeat a lost append, so nothing more is committed.",
    )
    inflight_bytes_leak: bool = bug(
        "raft#54", "liveness", "Resetting the window of appends keeps its byte counter, so the window stays full permanently."
    )
    uncommitted_size_leak: bool = bug(
        "etcd#10167",
        "liveness",
        "Uncommitted bytes are added with the entry's overhead but subtracted without it, until every proposal is dropped.",
    )
    read_index_dropped_before_own_commit: bool = bug(
        "etcd#12680", "liveness", "Reads that arrive before the leader's first commit are dropped instead of queued."
    )
    commit_not_checked_after_removal: bool = bug(
        "2902537", "liveness", "After a removal, entries that the smaller quorum already has are not committed."
    )
    read_index_forwarded_with_term: bool = bug(
        "etcd#6744", "liveness", "A forwarded read request gets a term, so a deposed leader drops it instead of forwarding it."
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
