"""Proves obligations with Z3, for any number of elements in every sort."""

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, NamedTuple

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.budgets import solve_within
from kubeproof.models.logic.obligations import Obligation, is_closed
from kubeproof.models.logic.translation import Translator


class Try(NamedTuple):
    """A budget, in seconds of work, and the names of the hypotheses to use; None means all."""

    budget_s: float
    only: tuple[str, ...] | None = None


# Times are heavy-tailed: some short tries with a fresh seed each beat one long try.
FROM_ALL = tuple(map(Try, (0.5, 1, 2, 4, 4, 8, 16, 32)))


class Status(StrEnum):
    """The result for an obligation."""

    PROVED = "proved"
    REFUTED = "refuted"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Answer:
    """The result of `prove`. `only` names the hypotheses of the successful try, None if it had all.

    `used` names the hypotheses that the proof used, if requested.
    """

    status: Status
    seconds: float
    only: tuple[str, ...] | None = None
    used: tuple[str, ...] | None = None


def prove(
    obligation: Obligation,
    translator: Translator,
    tries: Iterable[Try] = FROM_ALL,
    *,
    ask_used: bool = False,
) -> Answer:
    """Try to prove an obligation, each time with another seed. Only a try with all hypotheses can refute it."""
    begun = time.perf_counter()
    for seed, (budget_s, only) in enumerate(tries, start=1):
        solver = solver_for(obligation, translator, only=only, track=ask_used)
        solver.set(random_seed=seed)
        outcome = solve_within(solver, budget_s)
        if outcome == z3.unsat:
            return Answer(Status.PROVED, time.perf_counter() - begun, only, used_by(solver) if ask_used else None)
        if outcome == z3.sat and only is None:
            return Answer(Status.REFUTED, time.perf_counter() - begun)
    return Answer(Status.UNKNOWN, time.perf_counter() - begun)


def solver_for(obligation: Obligation, translator: Translator, *, only: Sequence[str] | None = None, track: bool = False) -> Any:
    """Return a solver that is satisfiable if and only if the obligation does not hold."""
    solver = z3.Solver() if only is None else z3.SimpleSolver()  # preprocessing takes longer than solving for few hypotheses
    values = {each: translator.constant(each) for each in obligation.variables}
    wanted = obligation.hypotheses if only is None else {name: obligation.hypotheses[name] for name in only}
    for name, formula in wanted.items():
        translated = translator.closed(formula) if is_closed(name) else translator.expression(formula, values)
        if track:
            solver.assert_and_track(translated, name)
        else:
            solver.add(translated)
    solver.add(z3_terms.negation(translator.expression(obligation.goal, values)))
    return solver


def used_by(solver: Any) -> tuple[str, ...]:
    """Return the names of the hypotheses that a proof has used."""
    return tuple(sorted(str(each).strip("|") for each in solver.unsat_core()))
