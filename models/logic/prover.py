"""Proves obligations, first with hints, and searches for a counterexample if no proof is found."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from kubeproof.models.logic.alternation import cycle
from kubeproof.models.logic.counterexamples import Counterexample, InSmallUniverses
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.obligations import Obligation, obligation
from kubeproof.models.logic.pictures import picture
from kubeproof.models.logic.smtlib import smtlib
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.unbounded import Answer, Status

SEARCH_S = 20.0
OPINION_S = (60.0, 60.0)

Opinion = Callable[[str, float], bool | None]
"""Another solver: given SMT-LIB text and a budget in seconds of work, whether the text is satisfiable; None if undecided."""


class Task(NamedTuple):
    """An obligation of a specification, both by name."""

    spec: str
    obligation: str


@dataclass(frozen=True, slots=True)
class Outcome:
    """The outcome of a task. `used` is set if requested, `picture` if the obligation is refuted.

    `second` is the answer of the second solver. `cycle` is the reason why the obligation is outside EPR.
    """

    task: Task
    status: Status
    seconds: float
    used: tuple[str, ...] | None = None
    fingerprint: str = ""
    second: Status | None = None
    cycle: tuple[str, ...] = ()
    picture: tuple[str, ...] = ()


@dataclass(slots=False)
class Prover:
    """Proves the obligations of tasks. Each process has its own, which keeps translated formulas."""

    specs: Mapping[str, Specification]
    hints: Mapping[str, Hints] = field(default_factory=dict)
    ask_used: bool = False
    opinion: Opinion | None = None

    @cached_property
    def strategies(self) -> dict[str, Strategy]:
        return {name: Strategy(self.hints.get(name, Hints())) for name in self.specs}

    def __call__(self, task: Task) -> Outcome:
        begun = time.perf_counter()
        spec = self.specs[task.spec]
        each = obligation(spec, task.obligation)
        answer, found = self._answer(spec, each)
        return Outcome(
            task,
            answer.status,
            time.perf_counter() - begun,
            answer.used,
            each.fingerprint() if self.ask_used else "",
            self._second(each, answer.only) if self.opinion is not None else None,
            tuple(map(str, cycle(each) or ())),
            tuple(picture(spec, found)) if found is not None else (),
        )

    def _answer(self, spec: Specification, each: Obligation) -> tuple[Answer, Counterexample | None]:
        """The answer, and the counterexample if there is one. No solver is needed for a goal that is a hypothesis."""
        if each.is_hypothesis:
            itself = (f"invariant {each.target}",)
            return Answer(Status.PROVED, 0.0, itself, itself), None
        strategy = self.strategies[spec.name]
        answer = strategy.first(each, ask_used=self.ask_used)
        if answer.status is Status.PROVED:
            return answer, None
        # Outside EPR, Z3 may spend all its tries on a false obligation. So all universes are searched before the long tries.
        searched_first = len(spec.universes) if cycle(each) else 1
        found = _counterexample(InSmallUniverses(spec, spec.universes[:searched_first]), each)
        if found is None:
            answer = strategy.later(each, ask_used=self.ask_used)
            if answer.status is Status.PROVED:
                return answer, None
            found = _counterexample(InSmallUniverses(spec, spec.universes[searched_first:]), each)
        if found is not None:
            answer = Answer(Status.REFUTED, answer.seconds)
        return answer, found

    def _second(self, each: Obligation, only: tuple[str, ...] | None) -> Status:
        """Tries the hypotheses that sufficed for the first solver, then all."""
        assert self.opinion is not None
        for names, limit_s in ((only, OPINION_S[0]), (None, OPINION_S[1])):
            satisfiable = self.opinion(smtlib(each, names), limit_s)
            if satisfiable is False:
                return Status.PROVED
            if satisfiable and names is None:
                return Status.REFUTED
        return Status.UNKNOWN


def _counterexample(universes: InSmallUniverses, each: Obligation) -> Counterexample | None:
    try:
        return universes.search([each], SEARCH_S)
    except TimeoutError:
        return None
