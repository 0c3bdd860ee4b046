"""The known bugs of the shipped releases. Each is tied to its causes, so the same symptom with another cause still fails.

A bug belongs here only after it was confirmed without kubeproof, and has a page under findings/.
"""

from typing import NamedTuple

from kubeproof.conformance.nodes.long_runs import authority, cluster, reads, safety, stalls
from kubeproof.conformance.nodes.long_runs.authority import Refusal
from kubeproof.conformance.nodes.long_runs.properties import Failure
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP, TIKV


class Hazard(NamedTuple):
    """A bug of a library, with the page that describes it, and the causes of failure as which it shows."""

    id: str
    page: str
    causes: tuple[str, ...]


_LOST_LEADER = "raft-lost-leader.md"
_NON_VOTERS = "hashicorp-raft-non-voters.md"
_STALE_ENTRIES = "hashicorp-raft-stale-entries.md"
_FORMER_VOTER = Hazard("former_voter_blocks_election", _LOST_LEADER, (stalls.BEST_LOG_WITHOUT_VOTE,))
_IGNORED_TERMS = (
    Hazard("candidate_never_learns_term", "raft-ignored-terms.md", (stalls.name_refusal(Refusal.OUTRUN),)),
    Hazard("leader_never_learns_term", "raft-ignored-terms.md", (stalls.LEADER_IGNORED,)),
)

HAZARDS: dict[str | None, tuple[Hazard, ...]] = {
    ETCD.name: (
        _FORMER_VOTER,
        *_IGNORED_TERMS,
        Hazard("vote_requested_before_write", "etcd-raft-vote-request-before-write.md", (safety.CAMPAIGN_FORGOTTEN,)),
        Hazard("sole_voter_reads_early", "etcd-raft.md", (reads.SOLE_VOTER,)),
    ),
    HASHICORP.name: (
        _FORMER_VOTER,
        Hazard("no_voter_left", _LOST_LEADER, (stalls.NO_VOTER_LEFT,)),
        Hazard("unknown_candidate_refused", _LOST_LEADER, (stalls.name_refusal(Refusal.STRANGER),)),
        Hazard("promoted_candidate_refused", _LOST_LEADER, (stalls.name_refusal(Refusal.NON_VOTER),)),
        Hazard("candidate_keeps_leader", "hashicorp-raft-candidate-keeps-leader.md", (stalls.CANDIDATE_HAS_LEADER,)),
        Hazard("non_voters_confirm_reads", _NON_VOTERS, (reads.NON_VOTERS_COUNT,)),
        Hazard("read_awaits_removed_member", _NON_VOTERS, (stalls.READ_AWAITS_REMOVED,)),
        Hazard("transfer_to_non_voter", _NON_VOTERS, (authority.NAMED_TARGET, authority.HANDED_OVER)),
        Hazard("stale_entries_kept", _STALE_ENTRIES, (safety.SUPERSEDED_ENTRY, safety.CONFLICT_KEPT)),
        Hazard("stale_last_entry_decides_vote", _STALE_ENTRIES, (authority.LOG_SHORTENED,)),
        Hazard("compacted_entries_rejected", _STALE_ENTRIES, (stalls.COMPACTED_REJECTED,)),
        Hazard("snapshot_loop", _STALE_ENTRIES, (stalls.SNAPSHOT_REPEATED,)),
        Hazard("old_snapshot_installed", "hashicorp-raft-recorded.md", (safety.SNAPSHOT_OF_KNOWN_ENTRY, safety.CHANGE_UNDONE)),
    ),
    TIKV.name: (
        *_IGNORED_TERMS,
        Hazard("sole_voter_leads_before_write", "tikv-raft-sole-voter.md", (safety.CAMPAIGN_FORGOTTEN,)),
        Hazard("sole_voter_panics_during_write", "tikv-raft-sole-voter.md", (cluster.CAMPAIGN_WHILE_WRITING,)),
        Hazard("older_snapshot_serves_request", "tikv-raft-older-snapshot.md", (safety.OLDER_THAN_REQUESTED,)),
        Hazard("requested_snapshot_blocks_commits", "tikv-raft-requested-snapshot.md", (stalls.UNCOMMITTED_REQUESTED,)),
    ),
}
"""The bugs by the name of a library's shipped adapter. A checkout or a fork of the library has them too."""


def find_hazard(family: str | None, failure: Failure) -> Hazard | None:
    """Return the known bug of a library that explains a failure."""
    return next((hazard for hazard in HAZARDS.get(family, ()) if failure.cause in hazard.causes), None)
