"""The guarantees and hazards of coordinated leader election."""

from collections.abc import Callable
from functools import cache

from kubeproof.conformance.explore.system import Property, Recoverable
from kubeproof.conformance.systems.coordinated_election.state import IDLE, Condition, State
from kubeproof.conformance.systems.coordinated_election.steps import BUDGET, CURRENT, Election
from kubeproof.impl.election.coordinator import has_expired

LEADER_RETURNS = "leader_returns"
_GATE_OFF = "turning the feature gate CoordinatedLeaderElection off"
_REGRANT = f"{_GATE_OFF}, or a patched API server (--set fixes=regrant models that); restarting the holder ends the outage"
HAZARDS = {
    "leaderless_after_lost_write": (
        "There is permanently no leader: the new holder's first renewal is lost, and nobody renews or grants the expired Lease.",
        _REGRANT,
    ),
    "leaderless_with_preferred_holder": (
        "There is permanently no leader: the holder yields to a preferredHolder that has exited.",
        _REGRANT,
    ),
    "election_stalled": (
        "There is no leader for up to five minutes: the API server's election controller does not retry a failed write.",
        f"{_GATE_OFF}, or a patched API server (--set fixes=requeue_after_error models that); "
        "restarting a candidate ends the outage",
    ),
    "two_leaders_by_clock": (
        "Two processes act as leader, since the clock of a candidate is behind that of the API server.",
        f"keeping the clocks of control-plane nodes within 3 s of each other, or {_GATE_OFF}",
    ),
    "deposed_leader": (
        "A healthy leader has to exit for a better candidate, even if that one does not stay.",
        "starting no older version unless it is to lead, since the election prefers the oldest by design",
    ),
}
"""The sentence of each hazard, and what prevents it."""
PERMANENT = ("leaderless_after_lost_write", "leaderless_with_preferred_holder")
ONE_LEADER = Property(
    "one_leader",
    "At most one process acts as leader, unless a clock has been behind.",
    lambda state: state.was_skewed or len(state.list_leaders()) <= 1,
)


class Properties:
    """The properties that depend on what can follow a state."""

    def __init__(self, election: Election) -> None:
        self._election = election
        self.is_stuck = cache(self._is_stuck)

    def define_hazards(self) -> tuple[Property, ...]:
        """Return a property for each of HAZARDS."""

        def define(name: str, occurs: Callable[[State], object]) -> Property:
            return Property(name, HAZARDS[name][0], lambda state: not occurs(state))

        return (
            define("leaderless_after_lost_write", lambda state: not state.lease.preferred_holder and self.is_stuck(state)),
            define("leaderless_with_preferred_holder", lambda state: state.lease.preferred_holder and self.is_stuck(state)),
            define("election_stalled", _is_stalled),
            define("two_leaders_by_clock", lambda state: state.was_skewed and len(state.list_leaders()) > 1),
            define("deposed_leader", _is_deposed),
        )

    def define_recovery(self) -> Recoverable:
        """Return that a leader can return. As released, it says that the hazards are the only ways to have none."""
        is_fixed = self._election.coordinator.regrant
        return Recoverable(
            LEADER_RETURNS,
            "While a candidate runs, one can become leader without another fault.",
            lambda state: bool(state.list_leaders()) or (not is_fixed and self.is_stuck(state)),
            lambda state: any(candidate.is_running for candidate in state.candidates),
            (BUDGET,),
        )

    def _is_stuck(self, state: State) -> bool:
        """Whether the holder has read the Lease without renewing it, and a fair run from here never has a leader."""
        holder = state.find_holder()
        if holder is None or holder.elector.observed_version != CURRENT or holder.elector.request or not _is_vacant(state):
            return False
        visited = set()
        while state not in visited and not state.list_leaders():
            visited.add(state)
            state = self._election.apply(state, next(self._election.list_progress(state)))
        return state in visited


def _is_vacant(state: State) -> bool:
    """Whether the Lease is free and no candidate is leader, although all lasting faults are over."""
    is_free = not state.lease.holder_identity or has_expired(state.lease, 0)
    return is_free and not state.list_leaders() and all(each.condition is Condition.HEALTHY for each in state.candidates)


def _is_stalled(state: State) -> bool:
    running = [candidate for candidate in state.candidates if candidate.is_running]
    can_act = any(each.candidacy.is_pinged or each.name == state.lease.holder_identity for each in running)
    return state.controller == IDLE and bool(running) and not can_act and _is_vacant(state)


def _is_deposed(state: State) -> bool:
    holder = state.find_holder()
    return bool(state.lease.preferred_holder and holder and holder.elector.guarded and holder.condition is Condition.HEALTHY)
