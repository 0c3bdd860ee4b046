"""Mutation tests: every property fails for some incorrect protocol, and the removal of any guard makes some property fail.

A specification lists its redundant guards, each with a reason. For these a proof shows that no property needs them.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from kubeproof.models.logic.counterexamples import Counterexample, InSmallUniverses
from kubeproof.models.logic.forbidden import explain_refusal
from kubeproof.models.logic.formulas import TRUE
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.obligations import Obligation, names_below, obligation
from kubeproof.models.logic.pictures import describe_lasso, picture, run_picture
from kubeproof.models.logic.satisfiable import run, violation
from kubeproof.models.logic.specification import Kind, Mutant, Script, Specification
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.unbounded import Status

SEARCH_S = 60.0
RUN_S = 120.0


class Change(NamedTuple):
    """A mutated specification: a mutant by its name, or "without action.guard"."""

    spec: str
    mutant: str


WITHOUT = "without "


@dataclass(frozen=True, slots=True)
class ChangeOutcome:
    """The outcome of a change. `breaks` is a property that fails; PROVED means that all were tried and none fails."""

    change: Change
    status: Status
    seconds: float
    breaks: str | None = None
    picture: tuple[str, ...] = ()
    problem: str = ""
    """What is wrong with a run that must be impossible."""

    @property
    def is_allowed(self) -> bool:
        """Whether the specification itself has a run that must be impossible."""
        return self.status is Status.UNKNOWN and bool(self.problem) and bool(self.picture)


def changes(spec: Specification) -> list[Change]:
    """The mutants, then every guard."""
    guards = [f"{action.name}.{guard}" for action in spec.actions.values() for guard in action.guards]
    return [Change(spec.name, name) for name in (*spec.mutants, *(WITHOUT + guard for guard in guards))]


def expected_to_hold(spec: Specification, change: Change) -> bool:
    """Whether the specification lists the guard as redundant."""
    return change.mutant.removeprefix(WITHOUT) in spec.redundant


@dataclass(slots=False)
class Breaker:
    """Finds the properties that changes violate. Each process keeps its invariants on small universes for the next change."""

    specs: Mapping[str, Specification]
    hints: Mapping[str, Hints] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._universes: dict[tuple[object, ...], InSmallUniverses] = {}
        self._strategies: dict[str, Strategy] = {}

    def __call__(self, change: Change) -> ChangeOutcome:
        begun = time.perf_counter()
        spec = self.specs[change.spec]
        mutant = spec.mutants.get(change.mutant)
        if mutant is not None and mutant.breaks in spec.theorems:
            status, lines, problem = self._miss_goal(spec, mutant)
            breaks = mutant.breaks if lines and not problem else None
            return ChangeOutcome(change, status, time.perf_counter() - begun, breaks, tuple(lines), problem)
        if mutant is not None and mutant.script is not None:
            try:
                outcome = _run_script(spec, mutant, mutant.script, change)
            except TimeoutError:
                outcome = ChangeOutcome(change, Status.UNKNOWN, 0.0)
            return replace(outcome, seconds=time.perf_counter() - begun)
        if mutant is not None:
            status, found = self._judge(spec.mutated(mutant), list(_obligations(spec, mutant)))
        else:
            status, found = self._judge_guard(spec, change)
        seconds = time.perf_counter() - begun
        if found is None:
            return ChangeOutcome(change, status, seconds)
        return ChangeOutcome(change, status, seconds, found.obligation.target, tuple(picture(spec, found)))

    def _miss_goal(self, spec: Specification, mutant: Mutant) -> tuple[Status, list[str], str]:
        """Return the status of a theorem in the mutated protocol, the picture, and what is wrong with the mutant."""
        wrong = spec.mutated(mutant)
        theorem = spec.theorems[mutant.breaks]
        if mutant.script is None:
            return self._fail_premise(wrong, names_below(wrong, theorem))
        try:
            found = find_lasso(wrong, theorem, mutant.script, RUN_S)
            allowed = find_lasso(spec, theorem, mutant.script, RUN_S) if mutant.forbidden else None
        except TimeoutError as late:
            return Status.UNKNOWN, [], str(late)
        if allowed is not None:
            return Status.UNKNOWN, describe_lasso(spec, theorem, allowed), f"{spec.name} allows this run"
        if found is None:
            return Status.UNKNOWN, [], "the script is no fair lasso that misses the goal: correct it"
        return Status.REFUTED, describe_lasso(wrong, theorem, found), ""

    def _fail_premise(self, wrong: Specification, names: list[str]) -> tuple[Status, list[str], str]:
        """A counterexample to a premise refutes the proof, so the theorem is unknown."""
        strategy = Strategy(self.hints.get(wrong.name, Hints()))
        status = Status.PROVED
        for name in names:
            each = obligation(wrong, name)
            if not each.is_hypothesis and strategy.first(each).status is not Status.PROVED:
                status = Status.UNKNOWN
                if (found := self._search(wrong, [name])) is not None:
                    return status, picture(wrong, found), ""
        return status, [], ""

    def _judge_guard(self, spec: Specification, change: Change) -> tuple[Status, Counterexample | None]:
        guard = change.mutant.removeprefix(WITHOUT)
        action = guard.partition(".")[0]
        wrong = spec.mutated(Mutant(change.mutant, "", "", without=(guard,)))
        every = [f"{action}: {each.name}" for each in spec.properties.values() if each.kind is not Kind.COROLLARY]
        if expected_to_hold(spec, change):
            return self._prove(wrong, every)
        likely = self.hints[spec.name].breaks.get(guard) if spec.name in self.hints else None
        if f"{action}: {likely}" in every:
            found = self._search(wrong, [f"{action}: {likely}"])
            if found is not None:
                return Status.REFUTED, found
        return self._judge(wrong, every)

    def _judge(self, wrong: Specification, names: list[str]) -> tuple[Status, Counterexample | None]:
        found = self._search(wrong, names)
        return (Status.REFUTED, found) if found is not None else self._prove(wrong, names)

    def _search(self, wrong: Specification, names: list[str]) -> Counterexample | None:
        """A counterexample to one of the obligations. Those with the same hypotheses are searched together."""
        groups: dict[tuple[str, ...], list[Obligation]] = {}
        for name in names:
            each = obligation(wrong, name)
            groups.setdefault((each.action, *each.hypotheses), []).append(each)
        for together in groups.values():
            try:
                found = self._small(wrong).search(together, SEARCH_S)
            except TimeoutError:
                continue
            if found is not None:
                return found
        return None

    def _small(self, wrong: Specification) -> InSmallUniverses:
        """The invariants under these axioms, in small universes."""
        key = (wrong.name, *map(id, wrong.axioms.values()))
        if key not in self._universes:
            self._universes[key] = InSmallUniverses(wrong, wrong.universes)
        return self._universes[key]

    def _prove(self, wrong: Specification, names: list[str]) -> tuple[Status, None]:
        hints = self.hints.get(wrong.name, Hints())
        strategy = self._strategies.setdefault(wrong.name, Strategy(hints))
        for name in names:
            each = obligation(wrong, name)
            if strategy.first(each).status is not Status.PROVED and strategy.later(each).status is not Status.PROVED:
                return Status.UNKNOWN, None  # only a checked counterexample refutes
        return Status.PROVED, None


def _run_script(spec: Specification, mutant: Mutant, script: Script, change: Change) -> ChangeOutcome:
    """Find a run of the mutant that violates its property, and check that a forbidden one is impossible. Raises TimeoutError."""
    if mutant.forbidden and (allowed := run(spec, script, TRUE, RUN_S)):
        problem = f"{spec.name} allows this run, which breaks the sentence of {mutant.breaks}"
        return ChangeOutcome(change, Status.UNKNOWN, 0.0, None, tuple(run_picture(spec, allowed)), problem)
    wrong = spec.mutated(mutant)
    if found := violation(wrong, script, spec.properties[mutant.breaks], RUN_S):
        lines = run_picture(wrong, found)
        if mutant.forbidden:
            lines.append(explain_refusal(spec, script, found, RUN_S))
        return ChangeOutcome(change, Status.REFUTED, 0.0, mutant.breaks, tuple(lines))
    if not mutant.forbidden:
        return ChangeOutcome(change, Status.PROVED, 0.0)
    if unnoticed := run(wrong, script, TRUE, RUN_S):
        problem = f"the formula of {mutant.breaks} accepts this run, which breaks its sentence"
        return ChangeOutcome(change, Status.PROVED, 0.0, None, tuple(run_picture(wrong, unnoticed)), problem)
    return ChangeOutcome(change, Status.PROVED, 0.0, problem="the mutant has no such run either: correct the script")


def _obligations(spec: Specification, mutant: Mutant) -> Iterator[str]:
    """The obligations of the property that the mutant must violate, for each changed action; for all if axioms are changed."""
    changed = {guard.partition(".")[0] for guard in mutant.without} | {action.name for action in mutant.actions}
    actions = spec.mutated(mutant).actions if mutant.axioms else changed
    yield from (f"{action}: {mutant.breaks}" for action in actions)
