"""Weak fairness: runs in which an action stays enabled forever but never happens do not count."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from kubeproof.conformance.explore.compiled.graph import way_between
from kubeproof.conformance.explore.compiled.tables import Ints, Numbers
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.plain import RECEIVE, GlobalState, Move, UnderWay, is_inside, moves, take
from kubeproof.conformance.explore.system import Model

Marks = NDArray[np.bool_]


class Duty(NamedTuple):
    """A condition of a fair loop: it visits a state where some action is disabled (`idle`), or an edge on which it happens."""

    idle: Marks
    edges: set[tuple[int, int]]

    def is_done(self, way: Sequence[int]) -> bool:
        """Whether a path through these states meets the condition."""
        return any(self.idle[state] for state in way) or any(step in self.edges for step in pairwise(way))


def classes_of(steps: LocalSteps, via: Ints, unfair: frozenset[str]) -> Ints:
    """The fairness class of each edge by number, -1 for actions that need not happen."""
    kinds: dict[Hashable, int] = {None: -1}
    numbers = []
    each, which = np.unique(via, return_inverse=True)
    for one in each.tolist():
        kind = steps.kind(one)
        name = kind[1] if isinstance(kind, tuple) and not isinstance(kind, UnderWay) else kind
        numbers.append(-1 if name in unfair else kinds.setdefault(kind, len(kinds)))
    classes: Ints = np.array(numbers, np.int32)[which]
    return classes


def fair_component(component: Ints, source: Ints, target: Ints, classes: Ints) -> int | None:
    """A strongly connected component with a fair loop: every action enabled in all of its states happens inside it."""
    begins = component[source] >= 0
    stays = begins & (component[source] == component[target])
    sizes = np.bincount(component[component >= 0])
    fair = np.zeros(len(sizes), np.bool_)
    fair[component[source[stays]]] = True
    concerned = begins & (classes >= 0)
    width = np.array([classes.max(initial=0) + 1], np.int64)
    possible = np.unique(source[concerned] * width + classes[concerned])
    # A pair of a component and a class is one number, since numpy sorts numbers many times faster than rows.
    pairs, times = np.unique(component[possible // width] * width + possible % width, return_counts=True)
    is_done = stays & concerned
    neglected = np.setdiff1d(pairs[times == sizes[pairs // width]], component[source[is_done]] * width + classes[is_done])
    fair[neglected // width] = False
    return int(np.argmax(fair)) if fair.any() else None


def duties(members: Marks, source: Ints, target: Ints, classes: Ints) -> list[Duty]:
    """The conditions of a fair loop in a component, one for each fairness class."""
    begins = members[source] & (classes >= 0)
    found = []
    for each in np.unique(classes[begins]).tolist():
        of_class = begins & (classes == each)
        idle = members.copy()
        idle[source[of_class]] = False
        stays = of_class & members[target]
        found.append(Duty(idle, set(zip(source[stays].tolist(), target[stays].tolist(), strict=True))))
    return found


def round_trip(first: Numbers, targets: Ints, members: Marks, wanted: Sequence[Duty]) -> list[int]:
    """A loop through states of a component that meets all conditions. The first state is repeated at the end."""
    begin = int(np.argmax(members))
    way = [begin]
    for duty in wanted:
        if not duty.is_done(way):
            goals = duty.idle.copy()
            goals[[source for source, _ in duty.edges]] = True
            if not goals[way[-1]]:
                way += way_between(first, targets, members, way[-1], goals).tolist()[1:]
            if not duty.idle[way[-1]]:
                way.append(next(target for source, target in duty.edges if source == way[-1]))
    if len(way) == 1 or way[-1] != begin:
        back = np.zeros_like(members)
        back[begin] = True
        way += way_between(first, targets, members, way[-1], back).tolist()[1:]
    return way


# ---- fairness in the plain semantics


def is_fair(model: Model, loop: Sequence[GlobalState], unfair: frozenset[str]) -> bool:
    """Whether the loop through these states is fair in the plain semantics. The last state leads to the first."""
    always: set[Hashable] | None = None
    done: set[Hashable] = set()
    for state, following in zip(loop, [*loop[1:], loop[0]], strict=True):
        possible: set[Hashable] = set()
        for move in moves(model, state):
            reached = take(model, state, move)
            kind = _kind(model, move)
            if kind is not None and move.name not in unfair and reached is not None and is_inside(model, reached[1]):
                possible.add(kind)
                if reached[1] == following:
                    done.add(kind)
        always = possible if always is None else always & possible
    return always is not None and always <= done


def _kind(model: Model, move: Move) -> Hashable:
    """The fairness class of a move, as in LocalSteps.kind."""
    if move.under_way is not None:
        return move.under_way if move.name == RECEIVE else None
    if any(move.name == joint.name for joint in model.joint_events):
        return move.name
    [(component, _)] = move.events
    return component, move.name
