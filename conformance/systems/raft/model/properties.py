"""The invariants that the explorer checks in every state of the Raft model.

They are the safety properties of the Raft paper's figure 3, etcd's rules for membership changes, and the guarantees to clients.
Each is a predicate on the local states of one or two members, or of the client.

The witnesses at the end are states that a search must reach, such as an elected leader. They show that the invariants do not
hold only because nothing has happened.
"""

from collections.abc import Callable
from functools import wraps

from kubeproof.conformance.explore.system import Local, Property
from kubeproof.conformance.systems.raft.model.client import Client, Contradicted
from kubeproof.conformance.systems.raft.model.setup import DIVERGED, INHERITED, Setup
from kubeproof.conformance.systems.raft.model.state import Panicked, Running
from kubeproof.impl.raft.types import Entry, EntryType, StateType


def restrict_to_running(holds: Callable[[Running], bool]) -> Callable[[Local], bool]:
    """Make a predicate hold trivially for stopped and panicked members. Panics violate a property of their own."""

    @wraps(holds)
    def check(state: Local) -> bool:
        return not isinstance(state, Running) or holds(state)

    return check


def restrict_to_two_running(holds: Callable[[Running, Running], bool]) -> Callable[[Local, Local], bool]:
    """Make a predicate on two members hold trivially unless both are running."""

    @wraps(holds)
    def check(one: Local, other: Local) -> bool:
        return not (isinstance(one, Running) and isinstance(other, Running)) or holds(one, other)

    return check


# ---- Raft paper, figure 3


@restrict_to_two_running
def election_safety(one: Running, other: Running) -> bool:
    """Two leaders have different terms."""
    return not (one.leads and other.leads and one.term == other.term)


@restrict_to_two_running
def log_matching(one: Running, other: Running) -> bool:
    """If two logs have an entry with the same term and index, they are identical up to it.

    This applies to members without pending writes: entries that are not written have not been acknowledged.
    """
    if one.writes or other.writes:
        return True
    mine = one.log
    theirs = other.log
    offset = theirs[0].index - mine[0].index  # The logs may be compacted at different indexes.
    side_by_side = zip(mine[max(0, offset) :], theirs[max(0, -offset) :], strict=False)
    last_shared = max([own.index for own, its in side_by_side if own.term == its.term], default=0)
    return _agree(mine, theirs, last_shared)


@restrict_to_two_running
def state_machine_safety(one: Running, other: Running) -> bool:
    """Two members have the same entries up to the lower of their commit indexes."""
    return _agree(one.log, other.log, min(one.commit, other.commit))


@restrict_to_two_running
def leader_completeness(one: Running, other: Running) -> bool:
    """A leader has all entries that are committed at members of the same or an earlier term."""
    return _has_committed_entries(one, other) and _has_committed_entries(other, one)


def _has_committed_entries(leader: Running, member: Running) -> bool:
    if not leader.leads or member.term > leader.term:
        return True
    return leader.log[-1].index >= member.commit and _agree(leader.log, member.log, member.commit)


def _agree(mine: tuple[Entry, ...], theirs: tuple[Entry, ...], last: int) -> bool:
    """Return whether two logs are identical up to an index, where both have entries.

    A log's first entry stands for its compacted prefix, so only its term is compared.
    """
    first = max(mine[0].index, theirs[0].index)
    last = min(last, mine[-1].index, theirs[-1].index)
    if first > last:
        return True
    own, its = (log[first - log[0].index : last + 1 - log[0].index] for log in (mine, theirs))
    return own[0].term == its[0].term and own[1:] == its[1:]


# ---- votes and membership


@restrict_to_two_running
def votes_are_kept(one: Running, other: Running) -> bool:
    """A vote counted by a candidate is still the voter's vote while the voter is in that term."""
    return _is_vote_kept(one, other) and _is_vote_kept(other, one)


def _is_vote_kept(candidate: Running, voter: Running) -> bool:
    if candidate.role is not StateType.StateCandidate or candidate.term != voter.term:
        return True
    counted = dict(candidate.node.raft.tracker.votes)
    return not counted.get(voter.id, False) or voter.node.raft.vote == candidate.id


@restrict_to_running
def campaigns_by_the_newest_membership(member: Running) -> bool:
    """A candidate has applied every membership change that it knows to be committed."""
    return not member.campaigns or all(change.index > member.commit for change in member.changes)


@restrict_to_running
def one_change_at_a_time(member: Running) -> bool:
    """A leader proposes a membership change only after all earlier ones were applied.

    Leaving a joint membership does not count.
    """
    changes = [change for change in member.changes if change.data]
    return not member.leads or all(change.term < member.term for change in changes[1:])


@restrict_to_running
def commit_quorum(member: Running) -> bool:
    """Entries committed by a leader in its own term are acknowledged by a quorum of its voters."""
    own = [entry.index for entry in member.log[1:] if entry.index <= member.commit and entry.term == member.term]
    if not member.leads or not own:
        return True
    progress = dict(member.node.raft.tracker.progress)
    return member.config.voters.committed_index(lambda voter: progress[voter].match if voter in progress else None) >= own[-1]


def no_panic(state: Local) -> bool:
    """The member has not panicked."""
    return not isinstance(state, Panicked)


# ---- properties of clients


def make_client_invariant(property_id: str) -> Callable[[Local], bool]:
    """Return the predicate that the client has found no violation of the property with this id."""
    return lambda state: not (isinstance(state, Contradicted) and state.promise == property_id)


PANIC = Property("no_panic", "No member panics.", no_panic)
PAPER = (
    Property("election_safety", "No two members are leader in the same term.", election_safety, 2, ascending=True),
    Property("log_matching", "Logs that share an entry are identical up to it.", log_matching, 2, ascending=True),
    Property("state_machine_safety", "Members agree on what is committed.", state_machine_safety, 2, ascending=True),
    Property(
        "leader_completeness", "A leader has all entries committed in earlier terms.", leader_completeness, 2, ascending=True
    ),
    Property("votes_are_kept", "A member keeps its vote for the rest of the term.", votes_are_kept, 2, ascending=True),
)
COMMIT_QUORUM = Property("commit_quorum", "A leader commits only entries acknowledged by a quorum of voters.", commit_quorum)
MEMBERSHIP = (
    Property(
        "campaigns_by_the_newest_membership",
        "A member campaigns only after applying all membership changes that it knows to be committed.",
        campaigns_by_the_newest_membership,
    ),
    Property("one_change_at_a_time", "A leader accepts no membership change while another is unapplied.", one_change_at_a_time),
)
CLIENT = (
    Property("applied_in_order", "Entries are applied in order, without gaps.", make_client_invariant("applied_in_order")),
    Property(
        "acknowledged_writes_survive",
        "An applied, and so acknowledged, entry is never replaced.",
        make_client_invariant("acknowledged_writes_survive"),
    ),
    Property(
        "reads_are_linearizable",
        "A read observes all that was applied before it.",
        make_client_invariant("reads_are_linearizable"),
    ),
)


def list_invariants(setup: Setup) -> tuple[Property, ...]:
    """Return the invariants. `commit_quorum` needs a fixed membership: a new quorum may lack what an old one acknowledged."""
    invariants = [PANIC, *PAPER]
    if setup.changes:
        invariants += MEMBERSHIP
    else:
        invariants.append(COMMIT_QUORUM)
    if setup.has_client:
        invariants += CLIENT
    return tuple(invariants)


# ---- witnesses


def is_elected(state: Local) -> bool:
    """A member is leader."""
    return isinstance(state, Running) and state.leads


def has_committed_proposal(state: Local) -> bool:
    """A proposal is committed."""
    return isinstance(state, Running) and any(
        entry.data and entry.type is EntryType.EntryNormal for entry in state.log if entry.index <= state.commit
    )


def is_joint(state: Local) -> bool:
    """The membership is joint."""
    return isinstance(state, Running) and state.config.is_joint


def has_diverged(former: Local, new: Local) -> bool:
    """Two members act as leaders, and the one of the earlier term has the longer log."""
    if not (isinstance(former, Running) and isinstance(new, Running)):
        return False
    return former.leads and new.leads and former.term < new.term and former.log[-1].index > new.log[-1].index


def has_inherited(state: Local) -> bool:
    """A leader has an uncommitted entry of an earlier term."""
    if not (isinstance(state, Running) and state.leads):
        return False
    return any(entry.index > state.commit and entry.term < state.term for entry in state.log)


def list_witnesses(setup: Setup) -> tuple[Property, ...]:
    """Return the witnesses: the states that a meaningful search with this setup must reach."""
    first = setup.conf_state
    replaced = first.voters[-1]
    # What an opening leaves behind must not pass for a transfer or an installed snapshot.
    first_leader, first_term = (setup.voter_ids[-1], 2) if setup.opening == DIVERGED else (1, 1)

    def has_left_joint(state: Local) -> bool:
        return (
            isinstance(state, Running)
            and not state.config.is_joint
            and setup.replace
            and replaced not in state.config.voters.incoming
        )

    def has_promoted(state: Local) -> bool:
        return isinstance(state, Running) and any(
            member in state.config.voters.incoming for member in (*first.learners, *setup.spare_ids)
        )

    def has_served_read(state: Local) -> bool:
        return isinstance(state, Client) and state.asked > len(state.waiting)

    def has_transferred(state: Local) -> bool:
        return isinstance(state, Running) and state.leads and state.id != first_leader and state.term > first_term

    def has_installed_snapshot(state: Local) -> bool:
        return isinstance(state, Running) and not state.leads and state.storage.snapshot.term >= first_term

    changes_to_leave_joint = 2 if setup.explicit else 1
    choices = (
        (True, Property("elected", "A leader is elected.", is_elected)),
        (setup.opening == DIVERGED, Property(DIVERGED, "A deposed leader has a longer log than the new one.", has_diverged, 2)),
        (setup.opening == INHERITED, Property(INHERITED, "A leader has an uncommitted entry of an earlier term.", has_inherited)),
        (setup.proposals > 0, Property("committed", "A proposal is committed.", has_committed_proposal)),
        (setup.changes > 0 and setup.replace, Property("joint", "The membership becomes joint.", is_joint)),
        (
            setup.changes >= changes_to_leave_joint and setup.replace,
            Property("joint_left", "A joint membership is left.", has_left_joint),
        ),
        (setup.changes > 0 and setup.promote, Property("promoted", "A learner becomes a voter.", has_promoted)),
        (setup.compactions > 0, Property("snapshot_installed", "A follower installs a snapshot.", has_installed_snapshot)),
        (setup.reads > 0, Property("answered", "A read gets a response.", has_served_read)),
        (setup.transfers > 0, Property("transferred", "Another member is leader after a transfer.", has_transferred)),
    )
    return tuple(witness for is_expected, witness in choices if is_expected)
