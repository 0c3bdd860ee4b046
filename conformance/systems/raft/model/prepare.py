"""Computes the initial state of a Raft search that starts with a leader already elected (the option `elected`).

Exploring every interleaving of the first election would use up the search before it reaches, say, a membership change. So one
election is run in advance: member 1 campaigns, and all messages and writes complete. The steps are kept, so that the trace of a
counterexample can include them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Model
from kubeproof.conformance.systems.raft.model.member import ANSWER, APPLY, CAMPAIGN, WRITE, WRITTEN, Members
from kubeproof.conformance.systems.raft.model.setup import Setup

_SETTLING_ACTIONS = ("receive", WRITE, WRITTEN, ANSWER, APPLY)


def build_preparing_members(setup: Setup) -> Members:
    """Return the system that runs the first election. It has no injected bugs, and any voter may campaign."""
    return Members(replace(setup, candidates=0, bugs=()))


def prepare_initial_state(setup: Setup) -> tuple[Sequence[system.Local], list[Action]]:
    """Return the initial state of the search, and the actions of the implementation that lead to it."""
    members = build_preparing_members(setup)
    if not setup.elected:
        return members.initial(), []
    names = tuple(map(str, range(len(members.initial()))))
    world = Model(members, names, messages_max=10 * setup.members, budgets=dict.fromkeys(setup.collect_budgets()))
    actions: list[Action] = []
    state = _take(world, make_initial_state(world), CAMPAIGN, actions)
    while state.messages or any(action.name in _SETTLING_ACTIONS for action, _ in generate_successors(world, state)):
        state = _take(world, state, None, actions)
    return state.locals, actions


def _take(world: Model, state: GlobalState, name: str | None, actions: list[Action]) -> GlobalState:
    """Take the first action with this name or, without a name, the first that delivers a message or completes pending work."""
    action, reached = next(
        (action, reached)
        for action, reached in generate_successors(world, state)
        if action.name == name or (name is None and action.name in _SETTLING_ACTIONS)
    )
    actions.append(action)
    return reached
