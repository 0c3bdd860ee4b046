"""Every guard of the proven specifications is checked on facts, as a planted bug shows, or has a reason why it cannot be.

The guards are read from the specifications, so a new one fails here until the checker has an answer for it. A key is the name of
a guard, in every action that has it, or ACTION.GUARD, which takes precedence.
"""

import pytest

from kubeproof.models.membership import membership
from kubeproof.models.raft import raft
from kubeproof.models.reads import reads
from tests.conformance.systems.raft.facts.planted import BUGS, CAUSES
from tests.conformance.systems.raft.facts.samples import ORDERED, outcome

GUARDS = [
    (spec.name, action.name, guard)
    for spec in (raft, membership, reads)
    for action in spec.actions.values()
    for guard in action.guards
]

CHECKED = {
    "an older term": "newer_term",
    "a second vote": "voted_for_no_other",
    "a vote that elects a shorter log": "grant_vote.up_to_date",
    "a granted vote without a request": "grant_vote.requested",
    "a candidate that claims a longer log": "has_campaigned",
    "a vote that arrives before it is stored": "send_vote.written term_written",
    "an acknowledgement that arrives before its entry is stored": "entry_written acknowledge_own.has_entry",
    "a leader that has not voted": "is_candidate",
    "a leader by its own vote": "quorum_of_votes votes become_leader.incoming_half become_leader.outgoing_half",
    "a leader by the votes of a former membership": "become_leader.own_configuration",
    "two leaders": "no_other_leader",
    "a leader without a committed entry": "behind_commitments before_newer_leaders",
    "an entry that a deposed leader writes": (
        "propose.is_leader propose_simple.is_leader propose_joint.is_leader propose_leave.is_leader"
    ),
    "a leader that truncates": "next_index next_entry",
    "a follower that sends entries": "send_append.is_leader send_heartbeat.is_leader send_snapshot.is_leader own_term",
    "a message from nowhere": "sent addressed",
    "an append from the former leader after a vote": "receive_new_append.in_term receive_append.in_term",
    "an accepted append of a term that the node has left": "receive_known_append.in_term",
    "an entry behind another predecessor": "receive_new_append.previous_matches",
    "an acknowledgement of a missing entry": "receive_known_append.previous_matches receive_known_append.no_conflict",
    "a delayed append truncates": "conflict",
    "a follower that commits its stale entry": (
        "learn_commit.previous_matches learn_commit.no_conflict within_message within_match last_matches"
    ),
    "a follower that commits ahead of the quorum": "leader_committed learn_commit.told commit advance_commit.is_leader",
    "a lower commit index": "advances",
    "a commit alone": "quorum_of_acks acks advance_commit.has_entry",
    "one half of a joint membership": "advance_commit.incoming_half advance_commit.outgoing_half",
    "a commit by a membership that the leader has left": "advance_commit.own_configuration",
    "figure 8": "entry_of_own_term",
    "an entry applied when stored": "apply.committed",
    "an entry applied twice": "apply.advances",
    "a snapshot of an entry that is not committed": "committed",
    "a snapshot without its data": "state",
    "a restart with a commit index beyond the log": "not_above",
    "a restart with an applied entry that no quorum has": "applied_is_committed",
    "a lost entry": "keeps_stored not_older",
    "a change before a commit in the leader's term": "propose_simple.no_pending_change",
    "two changes at once": "no_pending_change",
    "a voter that is replaced in one step": "one_voter propose_simple.from_simple propose_simple.to_simple",
    "a joint membership without the old voters": "keeps_outgoing to_joint propose_joint.from_simple",
    "a joint membership that is left for other voters": "keeps_incoming from_joint propose_leave.to_simple",
    "a stale read": "applied_enough",
    "a read of what is not committed": "applied",
}
"""By the planted bug that breaks them."""

UNOBSERVABLE = {
    "It names a value of the node's own state or a witness for the proof, and forbids nothing.": (
        "in_term own_last own_applied own_commit own_stored justification witness top counted no_change commit_index "
        "term_begun behind_entry_0 without_pre_vote handed_over has_voted asked new_read"
    ),
    "A pre-vote or a transfer changes no stored state, and the election that follows it is checked.": (
        "no_older_term grant_pre_vote.requested grant_pre_vote.up_to_date quorum_of_pre_votes "
        "send_timeout_now.is_leader receive_timeout_now.told"
    ),
    "Facts do not have the contents of appends and snapshots in flight. What the receiver stores is checked.": (
        "previous last entries not_compacted last_differs acknowledge_own.is_leader tell_commit.is_leader"
    ),
    "Facts do not say how a read was confirmed. What it observes is checked.": (
        "receive_read.is_leader confirm_read.is_leader read_by_lease.is_leader answer_alone.is_leader committed_in_own_term "
        "new_number given_number pending quorum_of_answers lease_holds single_voter answered"
    ),
    "Other libraries are safe without this precaution of etcd's, so only the quorums that follow are checked.": (
        "no_unapplied_change request_votes.written not_below_snapshot"
    ),
}

PLANTED = {key: bug for bug, keys in CHECKED.items() for key in keys.split()}
EXCUSED = {key for keys in UNOBSERVABLE.values() for key in keys.split()}


def find_key(action: str, guard: str) -> str | None:
    return next((key for key in (f"{action}.{guard}", guard) if key in PLANTED or key in EXCUSED), None)


def test_every_guard_is_checked_or_named_as_unobservable() -> None:
    assert [guard for guard in GUARDS if find_key(*guard[1:]) is None] == []


def test_every_key_stands_for_a_guard_and_has_one_answer() -> None:
    assert {find_key(*guard[1:]) for guard in GUARDS} == PLANTED.keys() | EXCUSED
    assert not PLANTED.keys() & EXCUSED


@pytest.mark.parametrize("bug", CHECKED)
def test_the_bug_that_breaks_a_guard_is_found(bug: str) -> None:
    broken, *parts = BUGS.get(bug) or CAUSES[bug]
    assert outcome([ORDERED, *(fact for part in parts for fact in part)])[0] == broken
