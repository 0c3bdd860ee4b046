"""The recovery properties of the Raft model, which find states in which a cluster is stuck permanently.

Each says that from every state that satisfies `when`, some path reaches the `goal` (AG EF in temporal logic). For example,
while a majority is up, a leader can be elected and commit. The path must not use the events whose budgets are listed in
`without`, so that a recovery which needs a lucky crash does not count.
"""

from kubeproof.conformance.explore.system import Local, Recoverable
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft.quorum import VoteResult


def list_recovery_properties(setup: Setup) -> tuple[Recoverable, ...]:
    """Return the recovery properties that apply to a setup. There are none unless it sets `recovery`."""
    if not setup.recovery:
        return ()
    properties = [] if setup.candidates else [_define_commits_again(setup)]  # every voter may have to campaign
    if setup.check_quorum and not setup.changes:
        properties.append(_define_all_follow(setup))
    if setup.replace and not setup.explicit:
        properties.append(_define_joint_is_left(setup))
    if setup.remove_leader:
        properties.append(_define_removed_leader_steps_down())
    return tuple(properties)


def _define_commits_again(setup: Setup) -> Recoverable:
    # without PreVote a leader of a lower term may have to be deposed first by a candidate that cannot win
    terms = 1 if setup.pre_vote and not setup.pre_vote_rollout else 2
    return Recoverable(
        "commits_again",
        "While a majority is up, a leader can be elected that commits an entry of its own.",
        goal=lambda *states: any(_has_committed_in_term(state) for state in states),
        when=lambda *states: _can_elect(setup, states, terms),
        without=("crashes", "stops", "partitions", "transfers", "changes", "compactions"),
    )


def _define_all_follow(setup: Setup) -> Recoverable:
    """A member that has lost its leader must be able to rejoin while the leader's heartbeats arrive in time (etcd#5468)."""
    return Recoverable(
        "all_follow",
        "All members can follow one leader again, without first losing contact with the present one.",
        goal=lambda *states: _has_common_leader(states),
        when=lambda *states: _can_elect(setup, states) and _has_majority_leader(states),
        without=("crashes", "stops", "partitions", "transfers", "timeouts", "quorum_checks"),
    )


def _define_joint_is_left(setup: Setup) -> Recoverable:
    return Recoverable(
        "joint_is_left",
        "A joint membership that is to be left automatically can be left.",
        goal=lambda *states: (
            not any(isinstance(state, Running) and state.leads and state.config.is_joint for state in states)
            and any(_has_committed_in_term(state) for state in states)
        ),
        when=lambda *states: _can_elect(setup, states),
        without=("crashes", "stops", "partitions", "transfers", "changes"),
    )


def _define_removed_leader_steps_down() -> Recoverable:
    """A removed leader that stays leader accepts no proposals, and its heartbeats keep others from campaigning (raft#77)."""
    return Recoverable(
        "removed_leader_steps_down",
        "A removed leader steps down although its heartbeats arrive in time.",
        goal=lambda *states: not any(_is_removed_leader(state) for state in states),
        without=("crashes", "stops", "partitions", "transfers", "changes", "timeouts", "quorum_checks"),
    )


def _select_running(states: tuple[Local, ...]) -> list[Running]:
    return [state for state in states if isinstance(state, Running)]


def _has_committed_in_term(state: Local) -> bool:
    """Return whether the member is leader and has committed an entry of its term."""
    return (
        isinstance(state, Running)
        and state.leads
        and any(entry.term == state.term and entry.index <= state.commit for entry in state.log)
    )


def _can_elect(setup: Setup, states: tuple[Local, ...], terms: int = 1) -> bool:
    """Return whether terms are left to campaign in, and each running voter's membership has a running quorum."""
    up = _select_running(states)
    votes = {member.id: True for member in up}
    voters = [member for member in up if member.id in member.config.voters.ids()]
    return (
        bool(voters)
        and max(member.term for member in up) + terms <= setup.terms
        and not any(member.cut_off for member in up)
        and all(member.config.voters.vote_result(votes) is VoteResult.VoteWon for member in voters)
    )


def _has_majority_leader(states: tuple[Local, ...]) -> bool:
    """Return whether a majority follows one leader."""
    up = _select_running(states)
    return any(2 * _count_followers(leader, up) > len(states) for leader in up if leader.leads)


def _has_common_leader(states: tuple[Local, ...]) -> bool:
    up = _select_running(states)
    return any(_count_followers(leader, up) == len(up) for leader in up if leader.leads)


def _count_followers(leader: Running, members: list[Running]) -> int:
    """Count the members that follow the leader, itself included."""
    return sum((member.term, member.node.raft.lead) == (leader.term, leader.id) for member in members)


def _is_removed_leader(state: Local) -> bool:
    return isinstance(state, Running) and state.leads and state.id not in state.config.voters.ids()
