"""Mutation tests: every property fails for some incorrect protocol, and the removal of any guard makes some property fail.

A specification lists its redundant guards, each with a reason. For these a proof shows that no property needs them. The
properties are mutated, too (weakening.py): a run of `never` should notice each that says less.
"""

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
from kubeproof.models.logic.satisfiable import ScriptedRuns, run
from kubeproof.models.logic.specification import Kind, Mutant, Specification
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import Status, Try, prove
from kubeproof.models.logic.weakening import WEAKENED, Weakening, list_weakenings

SEARCH_S = 60.0
RUN_S = 120.0
EQUIVALENCE = (Try(0.5),)


class Change(NamedTuple):
    """A mutated specification: a mutant by its name, "without action.guard", or a name of `list_weakenings`."""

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
    noticed_by: str = ""
    """The run of `never`, or the obligation, that fails for a weakened property."""
    is_equivalent: bool = False
    """Whether a weakened property is proven to say the same."""

    @property
    def is_allowed(self) -> bool:
        """Whether the specification itself has a run that must be impossible."""
        return self.status is Status.UNKNOWN and bool(self.problem) and bool(self.picture)


def changes(spec: Specification) -> list[Change]:
    """The mutants, then every guard."""
    guards = [f"{action.name}.{guard}" for action in spec.actions.values() for guard in action.guards]
    return [Change(spec.name, name) for name in (*spec.mutants, *(WITHOUT + guard for guard in guards))]


def is_weakening(spec: Specification, change: Change) -> bool:
    """Whether the change is one of a property, and not of the protocol."""
    return change.mutant.startswith(WEAKENED) and change.mutant not in spec.mutants


def expected_to_hold(spec: Specification, change: Change) -> bool:
    """Whether the specification lists the guard as redundant."""
    return change.mutant.removeprefix(WITHOUT) in spec.redundant


@dataclass(slots=False)
class Breaker:
    """Finds the properties that changes violate. Each process keeps its invariants on small universes for the next change."""

    specs: Mapping[str, Specification]
    hints: Mapping[str, Hints] = field(default_factory=dict)
    is_strict: bool = False
    """Whether each run of a script of `never` must violate the formula, and not only one. That notices an exempted case."""

    def __post_init__(self) -> None:
        self._weakenings: dict[str, dict[str, Weakening]] = {}
        self._runs: dict[tuple[str, str], ScriptedRuns] = {}
        """The runs of the scripts of one specification, which its weakenings share."""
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
        if (mutant is not None and mutant.script is not None) or is_weakening(spec, change):
            try:
                outcome = self._weaken(spec, change) if mutant is None else self._run_script(spec, mutant, change)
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

    def _run_script(self, spec: Specification, mutant: Mutant, change: Change) -> ChangeOutcome:
        """Find a run of the mutant that violates its property, and check that a forbidden one is impossible."""
        script = mutant.script
        assert script is not None
        claim = spec.properties[mutant.breaks]
        right = spec.select_for(claim)
        if mutant.forbidden and (allowed := run(right, script, TRUE, RUN_S)):
            problem = f"{spec.name} allows this run, which breaks the sentence of {mutant.breaks}"
            return ChangeOutcome(change, Status.UNKNOWN, 0.0, None, tuple(run_picture(spec, allowed)), problem)
        wrong = spec.mutated(mutant).select_for(claim)
        if not script.fits(wrong):
            return ChangeOutcome(
                change, Status.PROVED, 0.0, problem=f"a hypothesis of {claim.name} excludes a step of the script"
            )
        runs = ScriptedRuns(wrong, script)
        found = runs.find_where(claim, RUN_S, holds=False)
        if mutant.forbidden and (self.is_strict or not found) and (unnoticed := runs.find_where(claim, RUN_S, holds=True)):
            problem = f"the formula of {mutant.breaks} accepts this run, which breaks its sentence"
            return ChangeOutcome(change, Status.PROVED, 0.0, None, tuple(run_picture(wrong, unnoticed)), problem)
        if found is None:
            problem = "the mutant has no such run either: correct the script" if mutant.forbidden else ""
            return ChangeOutcome(change, Status.PROVED, 0.0, problem=problem)
        lines = run_picture(wrong, found)
        if mutant.forbidden:
            lines.append(explain_refusal(right, script, found, RUN_S))
        return ChangeOutcome(change, Status.REFUTED, 0.0, mutant.breaks, tuple(lines))

    def _weaken(self, spec: Specification, change: Change) -> ChangeOutcome:
        """Find what notices a weakened property. A changed history may also break the proof."""
        if spec.name not in self._weakenings:
            self._weakenings = {spec.name: list_weakenings(spec)}
        weakening = self._weakenings[spec.name][change.mutant]
        for mutant in spec.mutants.values():
            if mutant.forbidden and mutant.breaks in weakening.claims and self._notices(mutant, weakening):
                return ChangeOutcome(change, Status.REFUTED, 0.0, mutant.breaks, noticed_by=mutant.name)
        if prove(weakening.is_equivalent, Translator(), EQUIVALENCE).status is Status.PROVED:
            return ChangeOutcome(change, Status.PROVED, 0.0, is_equivalent=True)
        if weakening.action and (found := self._search(weakening.spec, _list_inductions(spec, weakening.action))):
            return ChangeOutcome(change, Status.REFUTED, 0.0, found.obligation.target, noticed_by=found.obligation.name)
        return ChangeOutcome(change, Status.PROVED, 0.0)

    def _notices(self, mutant: Mutant, weakening: Weakening) -> bool:
        """Whether a run of `never` fails with a weakened property."""
        assert mutant.script is not None
        spec = weakening.spec
        claim = spec.properties[mutant.breaks]
        wrong = spec.mutated(mutant).select_for(claim)
        if not mutant.script.fits(wrong):
            return False
        if weakening.action:
            if all(name != weakening.action for name, _ in mutant.script.calls()):
                return False
            runs = ScriptedRuns(wrong, mutant.script)
        else:
            key = spec.name, mutant.name
            if key not in self._runs:
                self._runs = {(name, own): each for (name, own), each in self._runs.items() if name == spec.name}
                self._runs[key] = ScriptedRuns(wrong, mutant.script)
            runs = self._runs[key]
        if self.is_strict and runs.find_where(claim, RUN_S, holds=True):
            return True
        if self.is_strict and not weakening.action:
            return False  # The script has the same runs as before. With another history, its `ends` can be out of reach.
        return runs.find_where(claim, RUN_S, holds=False) is None

    def _miss_goal(self, spec: Specification, mutant: Mutant) -> tuple[Status, list[str], str]:
        """Return the status of a theorem in the mutated protocol, the picture, and what is wrong with the mutant."""
        wrong = spec.mutated(mutant)
        theorem = wrong.theorems[mutant.breaks]
        if mutant.script is None:
            return self._fail_premise(wrong, names_below(wrong, theorem))
        try:
            found = find_lasso(wrong, theorem, mutant.script, RUN_S)
            allowed = find_lasso(spec, spec.theorems[mutant.breaks], mutant.script, RUN_S) if mutant.forbidden else None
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
        every = _list_inductions(spec, action)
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


def _list_inductions(spec: Specification, action: str) -> list[str]:
    """Return the obligations that an action preserves each property."""
    inductive = (each for each in spec.properties.values() if each.kind is not Kind.COROLLARY)
    return [f"{action}: {each.name}" for each in inductive if action in spec.select_for(each).actions]


def _obligations(spec: Specification, mutant: Mutant) -> Iterator[str]:
    """The obligations of the property that the mutant must violate, for each changed action; for all if axioms are changed."""
    changed = {guard.partition(".")[0] for guard in mutant.without} | {action.name for action in mutant.actions}
    actions = spec.mutated(mutant).select_for(spec.properties[mutant.breaks]).actions
    yield from (f"{action}: {mutant.breaks}" for action in actions if mutant.axioms or mutant.lacks or action in changed)
