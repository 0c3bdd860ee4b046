"""Bugs of etcd's server, above Raft and the store, as switches, all off by default. Each one disables a guard where it stands.

References: etcd#N are issues or pull requests of etcd-io/etcd.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a server."""

    # leases
    stale_leader_revokes: bool = bug(
        "etcd#15247",
        "safety",
        "A leader that was deposed meanwhile revokes what is expired by its own clock: its proposal is forwarded to the new one.",
    )
    stale_leader_renews: bool = bug(
        "etcd#12528, etcd#16822",
        "safety",
        "A leader serves keepalives without confirming its leadership with a quorum.",
    )
    revocation_is_forwarded: bool = bug(
        "found here",
        "safety",
        "A leader that was confirmed, then deposed, proposes to revoke what was expired; forwarded, it counts in the newer term.",
    )
    answered_before_applied: bool = bug(
        "etcd#13675, etcd#20589",
        "safety",
        "A leader responds before it has applied what is committed: a granted lease is not found, a revoked one renewed.",
    )
    expired_is_renewed: bool = bug(
        "etcd#6570",
        "safety",
        "A lease that has expired is renewed while its revocation is in flight.",
    )
    checkpoint_is_not_cleared: bool = bug(
        "etcd lessor.go, Renew",
        "safety",
        "A lease is renewed and keeps its checkpoint: it gets only what was left then, here and at a new leader.",
    )
    checkpointed_while_renewed: bool = bug(
        "found here",
        "safety",
        "A lease is renewed while a checkpoint of it is in flight: it gets only what was left then, here or at a new leader.",
    )
    # reads
    read_index_id_reused: bool = bug(
        "etcd#20418",
        "reads",
        "A read index that is retried keeps its id: with raft#397, delayed responses to the first try confirm later reads.",
    )
    # durability
    single_member_answers_before_sync: bool = bug(
        "etcd#14370", "safety", "A cluster of one applies and responds while its write-ahead log is being written."
    )
    defragment_without_consistent_index: bool = bug(
        "etcd#14685", "safety", "Defragmentation commits what was written without the consistent index: a crash applies it again."
    )
    snapshot_file_released_early: bool = bug(
        "etcd#18055",
        "panic",
        "A second snapshot that arrives releases the first one's file, which is not applied yet: the member dies.",
    )
    # membership
    updated_learner_forgotten: bool = bug(
        "etcd#21694",
        "safety",
        "A learner whose URLs are updated is taken for a voter, which it is not to Raft: the quorum seems larger than it is.",
    )
    # space
    nested_puts_cost_nothing: bool = bug(
        "etcd#22134",
        "safety",
        "Puts in a nested transaction do not count for the quota: they are served in spite of NOSPACE.",
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
