"""The properties that `kubeproof explore --node` checks on a cluster of any Raft implementation.

They read only a node's `Observed` values (role, term, log, commit index, progress), so they need no knowledge of its internals.
There are invariants, witnesses that a meaningful search must reach, and one recovery property. Those that systems/raft/model
also has have the same ids there.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Local, Property, Recoverable
from kubeproof.conformance.nodes.member import Member, Panicked
from kubeproof.conformance.nodes.node import Entry, Observed, Role
from kubeproof.conformance.run.results.result import InvalidInput

Observe = Callable[[Member], Observed]


@dataclass(frozen=True, slots=True)
class PropertyLifter:
    """Converts properties of observations to properties of local states."""

    observe: Observe

    def lift_binary(self, holds: Callable[[Observed, Observed], bool]) -> Callable[[Local, Local], bool]:
        """Convert a property of two members. It holds if one of them has panicked."""

        def check(one: Local, other: Local) -> bool:
            if not (isinstance(one, Member) and isinstance(other, Member)):
                return True
            return holds(self.observe(one), self.observe(other))

        return check

    def lift_unary(self, holds: Callable[[Observed], bool]) -> Callable[[Local], bool]:
        """Convert a property of one member. It holds if the member has panicked."""
        return lambda state: not isinstance(state, Member) or holds(self.observe(state))


# ---- Raft paper, figure 3


def election_safety(one: Observed, other: Observed) -> bool:
    """Two leaders never have the same term."""
    return not (one.role is other.role is Role.LEADER and one.term == other.term)


def log_matching(one: Observed, other: Observed) -> bool:
    """If two logs have an entry with the same index and term, they are equal up to this entry."""
    other_entries = {entry.index: entry for entry in other.log}
    shared = [entry.index for entry in one.log if entry.index in other_entries and other_entries[entry.index].term == entry.term]
    return _agree(one.log, other.log, max(shared, default=0))


def state_machine_safety(one: Observed, other: Observed) -> bool:
    """Two members agree on the entries that both know to be committed."""
    return _agree(one.log, other.log, min(one.commit_index, other.commit_index))


def leader_completeness(one: Observed, other: Observed) -> bool:
    """A leader has all entries that members of its term or an earlier one know to be committed."""
    return _has_committed_entries(one, other) and _has_committed_entries(other, one)


def _has_committed_entries(leader: Observed, member: Observed) -> bool:
    if leader.role is not Role.LEADER or member.term > leader.term:
        return True
    last = leader.log[-1].index if leader.log else 0
    return last >= member.commit_index and _agree(leader.log, member.log, member.commit_index)


def _agree(mine: tuple[Entry, ...], theirs: tuple[Entry, ...], last: int) -> bool:
    """Return whether two logs agree up to an index, where both have entries. A log's first entry has only its term."""
    if not mine or not theirs:
        return True
    first = max(mine[0].index, theirs[0].index)
    their_entries = {entry.index: entry for entry in theirs}
    common = [
        (entry, their_entries[entry.index]) for entry in mine if first <= entry.index <= last and entry.index in their_entries
    ]
    return all(entry.term == other.term and (entry.index == first or entry == other) for entry, other in common)


# ---- progress


def next_index_above_match_index(leader: Observed) -> bool:
    """A leader never resends entries that a follower is known to have."""
    return all(peer.next_index is None or peer.match_index < peer.next_index for peer in leader.progress)


# ---- all properties

STEP_PROPERTIES = {
    "term_never_falls": "A node's term never falls, over restarts either.",
    "votes_once": "A node votes once in a term, over restarts too.",
    "commit_index_never_falls": "The commit index falls at restarts only.",
    "match_index_never_falls": "The match index of a follower never falls within a leader's term.",
    "own_term_committed": "A leader commits by counting only entries of its term.",
    "acknowledged_entries_kept": "A node keeps the entries that it has acknowledged, as long as the term lasts.",
}
"""The properties that member.py checks at each step."""
WITH_CAUSES = ("no_panic", *STEP_PROPERTIES)
"""The properties that one step of one member violates, which is then the cause."""


def _make_step_invariant(property_id: str) -> Callable[[Local], bool]:
    return lambda state: not (isinstance(state, Member) and property_id in state.broken)


def list_invariants(observe: Observe, leaves_out: Collection[str]) -> tuple[Property, ...]:
    """Return the invariants, except those named in `leaves_out`. Raises InvalidInput for an unknown name."""
    observing = PropertyLifter(observe)
    two = observing.lift_binary
    properties = (
        Property("no_panic", "No node panics.", lambda state: not isinstance(state, Panicked)),
        Property("election_safety", "No two members are leader in the same term.", two(election_safety), 2, ascending=True),
        Property("log_matching", "Logs that share an entry are identical up to it.", two(log_matching), 2, ascending=True),
        Property("state_machine_safety", "Members agree on what is committed.", two(state_machine_safety), 2, ascending=True),
        Property(
            "leader_completeness",
            "A leader has all entries committed in earlier terms.",
            two(leader_completeness),
            2,
            ascending=True,
        ),
        Property(
            "next_index_above_match_index",
            "A leader never resends entries that a follower is known to have.",
            observing.lift_unary(next_index_above_match_index),
        ),
        *(Property(id_, sentence, _make_step_invariant(id_)) for id_, sentence in STEP_PROPERTIES.items()),
    )
    known = [invariant.id for invariant in properties]
    if unknown := sorted(set(leaves_out) - set(known)):
        raise InvalidInput("leaves_out", None, f"expected some of {', '.join(known)}, got {', '.join(unknown)}")
    return tuple([invariant for invariant in properties if invariant.id not in leaves_out])


def list_witnesses(observe: Observe, *, proposes: bool) -> tuple[Property, ...]:
    """Return the conditions that a search must reach at least once: otherwise it proves nothing."""

    def is_leader(state: Local) -> bool:
        return isinstance(state, Member) and observe(state).role is Role.LEADER

    def has_committed_proposal(state: Local) -> bool:
        if not isinstance(state, Member):
            return False
        observed = observe(state)
        return any(entry.data and entry.index <= observed.commit_index for entry in observed.log[1:])

    elected = Property("elected", "A leader is elected.", is_leader)
    committed = Property("committed", "A proposal is committed.", has_committed_proposal)
    return (elected, committed) if proposes else (elected,)


# ---- recovery


def define_can_commit(observe: Observe, without: tuple[str, ...]) -> Recoverable:
    """Return the property that a leader of the latest term can commit its entries, by heartbeats and deliveries alone.

    It does not apply after a panic. Recovery uses no budget, so heartbeats must be unlimited.
    """

    def has_uncommitted_entry(state: Local) -> bool:
        """Return whether the member is leader, and has an uncommitted entry of its term."""
        if not isinstance(state, Member):
            return False
        observed = observe(state)
        return (
            observed.role is Role.LEADER
            and observed.log[-1].term == observed.term
            and observed.log[-1].index > observed.commit_index
        )

    def has_committed_in_term(state: Local) -> bool:
        if not isinstance(state, Member):
            return False
        observed = observe(state)
        return any(entry.term == observed.term for entry in observed.log if entry.index <= observed.commit_index)

    def restrict_to_latest_term(holds: Callable[[Local], bool]) -> Callable[..., bool]:
        def check(*states: Local) -> bool:
            members = [state for state in states if isinstance(state, Member)]
            latest = max((observe(member).term for member in members), default=0)
            return len(members) == len(states) and any(
                holds(candidate) for candidate in members if observe(candidate).term == latest
            )

        return check

    sentence = "A leader can commit what it has appended."
    return Recoverable(
        "can_commit",
        sentence,
        restrict_to_latest_term(has_committed_in_term),
        restrict_to_latest_term(has_uncommitted_entry),
        without,
    )
