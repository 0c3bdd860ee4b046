"""Bugs of applications that embed Raft, as switches.

A correct library does not make a correct cluster: what is durable, when messages are sent, and when a membership is applied are
obligations of the application (etcd-io/raft doc.go, "Usage"; each bug here violates one of them). All are off by default.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class ApplicationBugs:
    """One switch for each bug of an application; bugs of the library are in raft/bugs.py."""

    # storage
    vote_not_stored: bool = bug("Raft paper, section 5.2", "safety", "A HardState is stored without its vote.")
    hard_state_not_stored: bool = bug(
        "etcd-io/raft doc.go", "safety", "No HardState is ever stored: term, vote and commit index are lost in a crash."
    )
    sent_before_written: bool = bug(
        "etcd#10166", "safety", "Votes and acknowledgements are sent before the state they confirm is written."
    )
    last_entries_lost_at_restart: bool = bug("etcd#10166", "safety", "The last stored entries are missing after a restart.")
    restored_from_backup: bool = bug("etcd disaster recovery", "safety", "A member starts from an old copy of its disk.")
    empty_disk_at_restart: bool = bug(
        "etcd runtime reconfiguration", "safety", "A member starts with an empty disk under its old id."
    )
    snapshot_labelled_with_last_index: bool = bug(
        "Raft paper, section 7", "safety", "A snapshot is labelled with the last index of the log instead of the applied one."
    )
    # membership
    removal_not_applied: bool = bug("etcd#7280", "safety", "Members do not apply membership changes that remove another member.")
    conf_change_applied_when_proposed: bool = bug(
        "thesis section 4.1", "safety", "A leader applies a membership change when it proposes it, before it is committed."
    )
    bootstrapped_with_other_peers: bool = bug(
        "etcd-io/raft bootstrap.go", "safety", "One member bootstraps with a different peer list."
    )
    removed_id_used_again: bool = bug(
        "raft#349",
        "liveness",
        "A new member gets the id of a removed one, so a delayed acknowledgement of the old member counts for an empty log.",
    )
    entries_applied_over_snapshot: bool = bug(
        "etcd-io/raft v3.7.0, ApplyConfChange",
        "panic",
        "Entries of an earlier Ready are applied although a snapshot received since then covers them.",
    )
    # reads
    read_served_locally: bool = bug("thesis section 6.4", "reads", "A read is served from local state without ReadIndex.")
    read_served_before_applied: bool = bug(
        "thesis section 6.4", "reads", "A confirmed read is served before its index is applied."
    )


KNOWN_BUGS = bugs_of(ApplicationBugs)
"""Every switch of ApplicationBugs by name, with its Bug."""
