"""The known bugs of the shipped releases. Each is tied to its causes, to the steps that it needs, and to the code that has it.

A bug belongs here only after it was confirmed without kubeproof, and has a page under findings/ and, for each of its causes,
a line in reproductions.ndjson.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.nodes.catalogue import NAMES, is_checkout
from kubeproof.conformance.nodes.long_runs import authority, cluster, flaws, reads, safety, stalls
from kubeproof.conformance.nodes.long_runs.authority import Refusal
from kubeproof.conformance.nodes.long_runs.flaws import Passage
from kubeproof.conformance.nodes.long_runs.members import READ, REQUEST_SNAPSHOT, SNAPSHOT, TIMEOUT_NOW
from kubeproof.conformance.nodes.long_runs.properties import Failure
from kubeproof.conformance.nodes.long_runs.steps import Step
from kubeproof.conformance.nodes.node import RESTART
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP, TIKV
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER


class Hazard(NamedTuple):
    """A bug of a library, with the page that describes it, and the causes of failure as which it shows."""

    id: str
    page: str
    causes: tuple[str, ...]
    needs: tuple[str, ...]
    """The names of the faults or other steps, at least one of which must come before the failure."""
    flaw: Passage
    fix: tuple[Passage, ...] = ()
    """What the library's own fix has added, if it has one."""


_LOST_LEADER = "raft-lost-leader.md"
_NON_VOTERS = "hashicorp-raft-non-voters.md"
_STALE_ENTRIES = "hashicorp-raft-stale-entries.md"
_SOLE_VOTER = "tikv-raft-sole-voter.md"


def _define_former_voter(flaw: Passage) -> Hazard:
    return Hazard("former_voter_blocks_election", _LOST_LEADER, (stalls.BEST_LOG_WITHOUT_VOTE,), (CHANGE,), flaw)


def _define_ignored_terms(of_candidate: Passage, of_leader: Passage) -> tuple[Hazard, Hazard]:
    page = "raft-ignored-terms.md"
    return (
        Hazard("candidate_never_learns_term", page, (stalls.name_refusal(Refusal.OUTRUN),), (CHANGE,), of_candidate),
        Hazard("leader_never_learns_term", page, (stalls.LEADER_IGNORED,), (CHANGE,), of_leader),
    )


HAZARDS: dict[str | None, tuple[Hazard, ...]] = {
    ETCD.name: (
        _define_former_voter(flaws.ETCD_REFUSAL),
        *_define_ignored_terms(flaws.ETCD_OLD_CANDIDATE, flaws.ETCD_OLD_LEADER),
        Hazard(
            "vote_requested_before_write",
            "etcd-raft-vote-request-before-write.md",
            (safety.CAMPAIGN_FORGOTTEN,),
            (RESTART,),
            flaws.ETCD_SEND,
        ),
        Hazard(
            "sole_voter_reads_early", "etcd-raft.md", (reads.SOLE_VOTER,), (RESTART, CHANGE), flaws.ETCD_READ, flaws.ETCD_READ_FIX
        ),
    ),
    HASHICORP.name: (
        _define_former_voter(flaws.HASHICORP_TIMEOUT),
        Hazard("no_voter_left", _LOST_LEADER, (stalls.NO_VOTER_LEFT,), (CHANGE,), flaws.HASHICORP_TIMEOUT),
        Hazard(
            "unknown_candidate_refused",
            _LOST_LEADER,
            (stalls.name_refusal(Refusal.STRANGER),),
            (CHANGE,),
            flaws.HASHICORP_STRANGER,
        ),
        Hazard(
            "promoted_candidate_refused",
            _LOST_LEADER,
            (stalls.name_refusal(Refusal.NON_VOTER),),
            (CHANGE,),
            flaws.HASHICORP_NON_VOTER,
        ),
        Hazard(
            "candidate_keeps_leader",
            "hashicorp-raft-candidate-keeps-leader.md",
            (stalls.CANDIDATE_HAS_LEADER,),
            (SNAPSHOT, TIMEOUT_NOW),
            flaws.HASHICORP_ELECTION,
        ),
        Hazard("non_voters_confirm_reads", _NON_VOTERS, (reads.NON_VOTERS_COUNT,), (READ,), flaws.HASHICORP_VERIFIERS),
        Hazard(
            "read_awaits_removed_member", _NON_VOTERS, (stalls.READ_AWAITS_REMOVED,), (CHANGE,), flaws.HASHICORP_VERIFY_QUORUM
        ),
        Hazard(
            "transfer_to_non_voter",
            _NON_VOTERS,
            (authority.NAMED_TARGET, authority.HANDED_OVER),
            (TRANSFER,),
            flaws.HASHICORP_TRANSFER,
        ),
        Hazard(
            "stale_entries_kept",
            _STALE_ENTRIES,
            (safety.SUPERSEDED_ENTRY, safety.CONFLICT_KEPT),
            (SNAPSHOT,),
            flaws.HASHICORP_KEPT_LOG,
        ),
        Hazard(
            "stale_last_entry_decides_vote", _STALE_ENTRIES, (authority.LOG_SHORTENED,), (SNAPSHOT,), flaws.HASHICORP_KEPT_LOG
        ),
        Hazard(
            "compacted_entries_rejected", _STALE_ENTRIES, (stalls.COMPACTED_REJECTED,), (COMPACT,), flaws.HASHICORP_PREVIOUS_ENTRY
        ),
        Hazard("snapshot_loop", _STALE_ENTRIES, (stalls.SNAPSHOT_REPEATED,), (SNAPSHOT,), flaws.HASHICORP_PREVIOUS_ENTRY),
        Hazard(
            "old_snapshot_installed",
            "hashicorp-raft-recorded.md",
            (safety.SNAPSHOT_OF_KNOWN_ENTRY, safety.CHANGE_UNDONE),
            (SNAPSHOT,),
            flaws.HASHICORP_SNAPSHOT,
        ),
    ),
    TIKV.name: (
        *_define_ignored_terms(flaws.TIKV_OLD_CANDIDATE, flaws.TIKV_OLD_LEADER),
        Hazard("sole_voter_leads_before_write", _SOLE_VOTER, (safety.CAMPAIGN_FORGOTTEN,), (RESTART,), flaws.TIKV_READY),
        Hazard("sole_voter_panics_during_write", _SOLE_VOTER, (cluster.CAMPAIGN_WHILE_WRITING,), (CHANGE,), flaws.TIKV_ASSERTION),
        Hazard(
            "older_snapshot_serves_request",
            "tikv-raft-older-snapshot.md",
            (safety.OLDER_THAN_REQUESTED,),
            (REQUEST_SNAPSHOT,),
            flaws.TIKV_RESTORE,
        ),
        Hazard(
            "requested_snapshot_blocks_commits",
            "tikv-raft-requested-snapshot.md",
            (stalls.UNCOMMITTED_REQUESTED,),
            (REQUEST_SNAPSHOT,),
            flaws.TIKV_REQUEST,
        ),
    ),
}
"""The bugs by the name of a library's shipped adapter."""


def list_hazards(family: str | None, node: str) -> Sequence[Hazard]:
    """Return the bugs of a library that the version behind `--node` may have. An unknown version has none that has been fixed."""
    hazards = HAZARDS.get(family, ())
    if node in NAMES:
        return hazards
    if is_checkout(node):
        return [hazard for hazard in hazards if flaws.has_flaw(node, hazard.flaw, hazard.fix)]
    return [hazard for hazard in hazards if not hazard.fix]


def list_unguaranteed(family: str | None, node: str) -> Sequence[str]:
    """Return the properties that the library's own scenarios may leave out, since a known bug of this version violates them."""
    has_flaw = node in NAMES or (is_checkout(node) and flaws.has_flaw(node, flaws.TIKV_NEXT_INDEX, flaws.TIKV_NEXT_INDEX_FIX))
    return ("next_index_above_match_index",) if family == TIKV.name and has_flaw else ()


def find_hazard(hazards: Iterable[Hazard], failure: Failure, steps: Sequence[Step]) -> Hazard | None:
    """Return the known bug that explains a failure after these steps."""
    fitting = (hazard for hazard in hazards if failure.cause in hazard.causes)
    return next((hazard for hazard in fitting if any(step.name in hazard.needs for step in steps)), None)
