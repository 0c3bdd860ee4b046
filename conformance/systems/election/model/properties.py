"""The properties that `kubeproof explore` checks in the leader election model.

The central invariant is that at most one candidate acts as leader. Others concern releases, the count of transitions, and
fencing. Witnesses are states that a meaningful search must reach, such as a failover. The recovery and liveness properties say
that there can be, or will be, a leader again.

Each predicate is applied to the states of all kinds of components, so it first tests which kind it has got.
"""

from kubeproof.conformance.explore.system import Eventually, Local, Property, Recoverable
from kubeproof.conformance.systems.election.model.candidate import CANCELS, CRASHES, FAILURES, PAUSES, Candidate
from kubeproof.conformance.systems.election.model.lease import Lease, Resource
from kubeproof.impl.election import Phase, guarded_leader, works
from kubeproof.impl.election.record import NO_IDENTITY


def is_acting_leader(state: Local) -> bool:
    """Return whether this is a candidate that acts as leader."""
    return isinstance(state, Candidate) and guarded_leader(state.elector)


def is_working(state: Local) -> bool:
    """Return whether this is a candidate whose guarded work runs."""
    return isinstance(state, Candidate) and works(state.elector)


def is_running(state: Local) -> bool:
    """Return whether this is a candidate whose Run has been called and has not returned."""
    return isinstance(state, Candidate) and state.elector.phase not in (Phase.IDLE, Phase.STOPPED)


def is_release_tried(state: Local) -> bool:
    """Return false for a leader that has exited without trying to release the Lease."""
    return not (isinstance(state, Candidate) and state.left)


def is_released_only_by_holder(state: Local) -> bool:
    """Return false for a Lease that a candidate other than its holder has released."""
    return not (isinstance(state, Lease) and state.robbed)


def is_counted_correctly(state: Local) -> bool:
    """Return false for a Lease whose transitions a write has miscounted."""
    return not (isinstance(state, Lease) and state.miscounted)


def is_written_in_order(state: Local) -> bool:
    """Return false for a resource that a former leader has written after a later one."""
    return not (isinstance(state, Resource) and state.disordered)


# ---- witnesses


def has_leader(*states: Local) -> bool:
    """Return whether any candidate acts as leader."""
    return any(map(is_acting_leader, states))


def has_failed_over(candidate: Local, lease: Local) -> bool:
    """Return whether a candidate is leader after taking the Lease from another."""
    return is_acting_leader(candidate) and isinstance(lease, Lease) and lease.taken_over


def is_released(state: Local) -> bool:
    """Return whether the Lease exists and has no holder."""
    return isinstance(state, Lease) and state.stored.record is not None and state.stored.record.holder_identity == NO_IDENTITY


def has_ambiguous_renewal(candidate: Local, lease: Local) -> bool:
    """Return whether a leader rereads the Lease, and will find that a renewal without a response was applied."""
    if not isinstance(candidate, Candidate) or not _is_holder(candidate, lease):
        return False
    assert isinstance(lease, Lease)
    elector = candidate.elector
    reads = elector.phase is Phase.RENEW and elector.draft is not None and candidate.answer is None
    return reads and elector.resource_version != lease.stored.resource_version


def _is_holder(candidate: Candidate, lease: Local) -> bool:
    """Return whether the candidate is leader, and the Lease is its own."""
    if not isinstance(lease, Lease) or lease.stored.record is None or not candidate.elector.guarded:
        return False
    return lease.stored.record.holder_identity == candidate.elector.observed_record.holder_identity


# ---- recovery


def is_ready_to_renew(candidate: Local, lease: Local, *_: Local) -> bool:
    """Return whether the only candidate is leader, holds the Lease, and may try to renew it now."""
    if not isinstance(candidate, Candidate) or not _is_holder(candidate, lease):
        return False
    elector = candidate.elector
    return elector.phase is Phase.RENEW_WAIT or elector.retry_ready


def has_renewed(candidate: Local, *_: Local) -> bool:
    """Return whether the only candidate is leader, and has just renewed."""
    return (
        is_acting_leader(candidate)
        and isinstance(candidate, Candidate)
        and candidate.elector.phase is Phase.RENEW_WAIT
        and not candidate.elector.waited
    )


ONE_GUARDED_LEADER = Property(
    "one_guarded_leader",
    "At most one candidate acts as leader.",
    lambda one, other: not (is_acting_leader(one) and is_acting_leader(other)),
    2,
)
ONE_WORKING_LEADER = Property(
    "one_working_leader",
    "The guarded work of at most one candidate runs.",
    lambda one, other: not (is_working(one) and is_working(other)),
    2,
)
RELEASE_ONLY_OWN = Property("release_only_own", "Only the holder of the lease releases it.", is_released_only_by_holder)
RELEASE_IS_TRIED = Property("release_is_tried", "A holder that stops tries to release the lease.", is_release_tried)
TRANSITIONS = Property(
    "transitions_counted", "A write counts one transition if it makes another the holder, and else none.", is_counted_correctly
)
WRITES_IN_ORDER = Property(
    "no_write_of_a_former_leader", "No write of a former leader is accepted after one of a later leader.", is_written_in_order
)

A_LEADER = Property("a_leader", "A candidate is leader.", is_acting_leader)
A_FAILOVER = Property("a_failover", "A candidate is leader after taking the lease from another.", has_failed_over, 2)
A_RELEASE = Property("a_release", "The lease is released.", is_released)
AN_AMBIGUOUS_RENEWAL = Property(
    "an_ambiguous_renewal",
    "A leader reads the lease after a renewal that was applied without a response.",
    has_ambiguous_renewal,
    2,
)

BUDGETS = (CRASHES, CANCELS, FAILURES, PAUSES)
LEADER_AGAIN = Recoverable("leader_again", "A candidate can become leader again.", goal=has_leader, without=BUDGETS)
CAN_RENEW = Recoverable(
    "can_renew", "A leader that still holds the lease can renew it.", goal=has_renewed, when=is_ready_to_renew, without=BUDGETS
)
LED_IN_THE_END = Eventually(
    "led_in_the_end",
    "As long as a candidate runs, one eventually becomes leader.",
    goal=lambda *states: has_leader(*states) or not any(map(is_running, states)),
)
