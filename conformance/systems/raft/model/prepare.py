"""Computes the initial state of a Raft search that starts with a leader already elected (the options `elected` and `opening`).

Exploring every interleaving of the first election would use up the search before it reaches, say, a membership change. So one
election is run in advance: member 1 campaigns, and all messages and writes complete. An opening adds further events, whose
messages reach only some members. The steps are kept, so that the trace of a counterexample can include them, and so that
specifications judge them.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.plain import RECEIVE, GlobalState, Move, generate_moves, make_initial_state, take
from kubeproof.conformance.explore.system import Action, Model
from kubeproof.conformance.systems.raft.model.member import ANSWER, APPLY, CAMPAIGN, PROPOSE, WRITE, WRITTEN, Members
from kubeproof.conformance.systems.raft.model.setup import DIVERGED, INHERITED, Setup

_PENDING_WORK = (WRITE, WRITTEN, ANSWER, APPLY)


class Episode(NamedTuple):
    """An event at a member, and all that follows from it. Messages are lost unless they go to one of the `receivers`."""

    member: int
    event: str
    receivers: tuple[int, ...]


def build_preparing_members(setup: Setup) -> Members:
    """Return the system that runs the episodes. It has no injected bugs, any voter may campaign, and any leader propose."""
    return Members(replace(setup, candidates=0, proposals=1, bugs=()))


def prepare_initial_state(setup: Setup) -> tuple[Sequence[system.Local], list[Action]]:
    """Return the initial state of the search, and the actions of the implementation that lead to it."""
    members = build_preparing_members(setup)
    if not setup.elected:
        return members.initial(), []
    names = tuple(map(str, range(len(members.initial()))))
    budgets: dict[str, int | None] = dict.fromkeys((*setup.collect_budgets(), system.DROP))
    world = Model(members, names, messages_max=10 * setup.members, budgets=budgets)
    actions: list[Action] = []
    state = make_initial_state(world)
    for episode in _list_episodes(setup):
        # A mistake in the implementation may leave the member without this event. The opening's witness is then missed.
        move = next((move for move in generate_moves(world, state) if _begins(move, episode)), None)
        while move is not None:
            reached = take(world, state, move)
            assert reached is not None
            action, state = reached
            actions.append(action)
            move = _find_consequence(world, state, episode)
    return state.locals, actions


def _list_episodes(setup: Setup) -> list[Episode]:
    first, last = setup.ids[0], setup.voter_ids[-1]
    openings = {
        "": [],
        DIVERGED: [Episode(first, PROPOSE, ()), Episode(first, PROPOSE, ()), Episode(last, CAMPAIGN, setup.ids[1:])],
        INHERITED: [Episode(first, PROPOSE, (last,))],
    }
    return [Episode(first, CAMPAIGN, setup.ids), *openings[setup.opening]]


def _begins(move: Move, episode: Episode) -> bool:
    return move.name == episode.event and move.events[0][0] == episode.member - 1


def _find_consequence(world: Model, state: GlobalState, episode: Episode) -> Move | None:
    """Return the first move that completes pending work, or that delivers or loses a message."""
    for move in generate_moves(world, state):
        if move.under_way is None:
            if move.name in _PENDING_WORK:
                return move
        elif move.name == (RECEIVE if move.under_way.message.to + 1 in episode.receivers else "drop"):
            return move
    return None
