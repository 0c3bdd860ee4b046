"""Decides for `kubeproof replay` whether a saved counterexample still reproduces.

Its steps must have the recorded structure, and they must still violate a property (`find_violation`). Comparing the text is not
enough for that: a model without events of its own records states and messages as sentences for people, which a later version
may word differently. `adopt_wording` hides such changes from the comparison.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import msgspec

from kubeproof.conformance.explore import plain
from kubeproof.conformance.explore.fairness import is_fair
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.explore.system import DEADLOCK, Eventually, Model, Property, Recoverable, list_budget_names
from kubeproof.conformance.refinement.goals import list_theorems
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.scenarios.goals import find_missed_goal
from kubeproof.conformance.scenarios.recorded import SENTENCE, Way
from kubeproof.conformance.scenarios.refine import find_refinement_map

NUMBER = re.compile(r"\d+")


def adopt_wording(recorded: Event, made: Event) -> Event:
    """Return the recorded event in today's wording, which is that of the event that was `made` again.

    What remains to be compared is the action, its actor, the components that take part, and the receivers of messages.
    """
    state = _reword_fields(recorded.state, made.state)
    message = _reword_fields(recorded.message, made.message)
    args = recorded.args
    old = (args or {}).get("sends")
    new = (made.args or {}).get("sends", ())
    if args and isinstance(old, list) and len(old) == len(new):
        sends = [
            _reword_text(one, other) if _parse_receiver(one) == _parse_receiver(other) else one
            for one, other in zip(old, new, strict=True)
        ]
        args = args | {"sends": sends}
    if args is not None and made.args and SENTENCE in made.args:
        # A narration, in words or as data, is no part of the structure, and earlier releases have none.
        args = made.args | {"sends": args.get("sends")} if "sends" in args | made.args else made.args
    return msgspec.structs.replace(recorded, state=state, message=message, args=args)


def _reword_fields(old: dict[str, Any] | None, new: dict[str, Any] | None) -> dict[str, Any] | None:
    if old is None or new is None:
        return old
    return {name: _reword_text(text, new[name]) if name in new else text for name, text in old.items()}


def _parse_receiver(sent: object) -> str:
    return str(sent).partition(": ")[0]


def _reword_text(old: object, new: str) -> object:
    """Return the new description if it rewords the old one. The same words with other numbers describe another value."""
    return new if isinstance(old, str) and NUMBER.sub("0", old) != NUMBER.sub("0", new) else old


def find_violation(model: Model, way: Way, refines: Sequence[str], limits: Limits) -> AnyFinding | None:
    """Return what a path violates: a property of the model, or a goal of a specification. Raises LimitReached."""
    for name in refines:
        mapping = find_refinement_map(name, model)
        if goal := find_missed_goal(mapping, model, [*way], limits):
            return _make_finding(model, way, goal, list_theorems(mapping)[goal].sentence)
    if violated := _find_violated_property(model, way, limits):
        return _make_finding(model, way, violated.id, violated.sentence)
    return None


def list_findings_on_path(model: Model, way: Way, expected: Sequence[str]) -> list[AnyFinding]:
    """Return the violations and hazards of a path by hand, each at the first step that has it, even if it heals afterwards.

    The `expected` ones come first, and then the violations. There is none unless an expected one is at the path's end.
    """
    states = [plain.make_initial_state(model), *(state for _, state in way)]

    def is_present(wanted: Property, state: GlobalState) -> bool:
        return plain.find_violated_invariant(replace(model, always=(wanted,)), state) is not None

    if expected and not any(is_present(wanted, states[-1]) for wanted in model.always if wanted.id in expected):
        return []
    found: dict[str, AnyFinding] = {}
    hazards = {hazard.id for hazard in model.observable}
    for steps, state in enumerate(states):
        for wanted in (*model.always, *model.observable):
            if wanted.id not in found and is_present(wanted, state):
                found[wanted.id] = _make_finding(model, way[:steps], wanted.id, wanted.sentence)._replace(step=steps)
    return sorted(found.values(), key=lambda finding: (finding.property not in expected, finding.property in hazards))


def _make_finding(model: Model, way: Way, id_: str, sentence: str) -> AnyFinding:
    steps = format_step_count(len(way))
    prevention = model.preventions.get(id_)
    if prevention or any(hazard.id == id_ for hazard in model.observable):  # Only a hazard has a prevention.
        advice = f"it is prevented by {prevention}" if prevention else ""
        return Finding(id_, f"{sentence} This happens after {steps}.", advice=advice)
    return Finding(id_, f"{sentence} Violated after {steps}.")


def _find_violated_property(model: Model, way: Way, limits: Limits) -> Property | Eventually | Recoverable | None:
    states = [plain.make_initial_state(model), *(state for _, state in way)]
    last = states[-1]
    if invariant := plain.find_violated_invariant(model, last):
        return invariant
    if model.may_end is not None and not any(plain.generate_all_successors(model, last)) and not model.may_end(*last.locals):
        return DEADLOCK
    for liveness in model.eventually:
        if _never_reaches(model, liveness, states):
            return liveness
    return next((recovery for recovery in model.recoverable if _cannot_reach(model, recovery, last, limits)), None)


def _never_reaches(model: Model, wanted: Eventually, states: Sequence[GlobalState]) -> bool:
    """Return whether the goal is due and missed from some state on, until the path has no successor or ends in a fair loop."""
    reached = max((index for index, state in enumerate(states) if wanted.goal(*state.locals)), default=-1)
    rest = states[reached + 1 :]
    if not any(wanted.when(*state.locals) for state in rest):
        return False
    loops = [rest[index + 1 :] for index, state in enumerate(rest[:-1]) if state == rest[-1]]
    return not any(plain.generate_successors(model, rest[-1])) or any(is_fair(model, loop, wanted.unfair) for loop in loops)


def _cannot_reach(model: Model, wanted: Recoverable, first: GlobalState, limits: Limits) -> bool:
    if not wanted.when(*first.locals):
        return False
    waiting = [first]
    visited = {first}
    for state in waiting:
        limits.check()
        if wanted.goal(*state.locals):
            return False
        for move in plain.generate_moves(model, state):
            if not set(wanted.without).isdisjoint(list_budget_names(move.costs)):
                continue
            taken = plain.take(model, state, move)
            if taken is not None and taken[1] not in visited and plain.is_within_bounds(model, taken[1]):
                visited.add(taken[1])
                waiting.append(taken[1])
    return True
