"""Counterexamples to induction: a small state in which all hypotheses hold, and a step after which the property does not."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from kubeproof.models.logic.budgets import Meter
from kubeproof.models.logic.evaluator import after, evaluate
from kubeproof.models.logic.finiteness import is_counting_fact
from kubeproof.models.logic.formulas import Formula, Relation, Variable
from kubeproof.models.logic.grounded import Grounding, either
from kubeproof.models.logic.obligations import Obligation, is_closed
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure


class ReadersDisagree(Exception):
    """The solver and the evaluator disagree about a formula, which is a bug in kubeproof."""


@dataclass(frozen=True, slots=True, eq=False)
class Counterexample:
    """A state in which all hypotheses of an obligation hold and its goal does not, for these values of its variables."""

    obligation: Obligation
    before: Structure
    values: Mapping[Variable, Any]
    after: Structure | None
    """None if the obligation is not about a step."""


class InSmallUniverses:
    """Searches for counterexamples with a few elements of each sort. Expanded hypotheses are cached for the next search.

    Use one instance for each set of axioms: hypotheses other than guards and lemmas are cached by their names.
    """

    def __init__(self, spec: Specification, universes: Sequence[Mapping[str, int]]) -> None:
        self._groundings = [(Grounding(spec, sizes, spec.examples), dict[str, Any]()) for sizes in universes]

    def search(self, obligations: Sequence[Obligation], limit_s: float, *, shrinks: bool = True) -> Counterexample | None:
        """Return a counterexample to one of several obligations with the same hypotheses, or None if there is none.

        The smallest universe is searched first. Raises TimeoutError if none was found but a search was not completed.
        """
        obligations = [*map(_omit_counting_facts, obligations)]
        meter = Meter()
        late: TimeoutError | None = None
        for grounding, known in self._groundings:
            try:
                found = self._within(grounding, known, obligations, max(0.1, limit_s - meter.spent_s))
            except TimeoutError as error:
                late = error
                continue
            if found is not None:
                return shrink(found) if shrinks else found
        if late is not None:
            raise late
        return None

    def _within(
        self, grounding: Grounding, known: dict[str, Any], obligations: Sequence[Obligation], limit_s: float
    ) -> Counterexample | None:
        values = _free_choices(grounding, obligations)
        refuted = [grounding.formula(~each.goal, values) for each in obligations]
        hypotheses = _written_out(grounding, known, obligations[0].hypotheses, values)
        model = grounding.solve(limit_s, [*hypotheses, either(refuted)])
        if model is None:
            return None
        before = grounding.structure(model, 0)
        chosen = {each: grounding.chosen(model, cases) for each, cases in values.items()}
        broken = next((each for each in obligations if not evaluate(each.goal, before, chosen)), obligations[0])
        return counterexample(broken, before, {each: chosen[each] for each in broken.variables})


def _omit_counting_facts(obligation: Obligation) -> Obligation:
    """Omit the facts about sizes, which take long to expand, and say nothing where sizes are computed."""
    stated = {name: formula for name, formula in obligation.hypotheses.items() if not is_counting_fact(name)}
    return obligation if len(stated) == len(obligation.hypotheses) else replace(obligation, hypotheses=stated)


def _written_out(
    grounding: Grounding, known: dict[str, Any], hypotheses: Mapping[str, Formula], values: Mapping[Variable, Any]
) -> Iterator[Any]:
    """Expand the hypotheses. Only guards and lemmas depend on the values; closed formulas are expanded once."""
    for name, formula in hypotheses.items():
        if is_closed(name):
            if name not in known:
                known[name] = grounding.formula(formula)
            yield known[name]
        else:
            yield grounding.formula(formula, values)


def _free_choices(grounding: Grounding, obligations: Sequence[Obligation]) -> dict[Variable, Any]:
    variables = {variable: None for each in obligations for variable in each.variables}
    return {each: grounding.choose(each, f"{each.name} #{place}") for place, each in enumerate(variables)}


def counterexample(obligation: Obligation, before: Structure, values: Mapping[Variable, Any]) -> Counterexample:
    """Create a counterexample from a solver's model, after validating it."""
    validate(obligation, before, values)
    step = obligation.step
    return Counterexample(obligation, before, values, after(step, before, values) if step is not None else None)


def shrink(found: Counterexample) -> Counterexample:
    """Return the counterexample without the tuples that it does not need."""
    return counterexample(found.obligation, smaller(found.obligation, found.before, found.values), found.values)


def validate(obligation: Obligation, before: Structure, values: Mapping[Variable, Any]) -> None:
    """Raise ReadersDisagree unless the evaluator also finds every hypothesis true and the goal false."""
    wrong = [name for name, formula in obligation.hypotheses.items() if not evaluate(formula, before, values)]
    if evaluate(obligation.goal, before, values):
        wrong.append("the goal")
    if wrong:
        raise ReadersDisagree(f"{obligation.name}: solver and evaluator disagree about {', '.join(wrong)}")


def smaller(obligation: Obligation, before: Structure, values: Mapping[Variable, Any]) -> Structure:
    """Shrink the state of a counterexample: drop every tuple that is not needed."""
    for relation, tuples in before.true.items():
        if not relation.rigid:
            for each in sorted(tuples, key=str):
                fewer = _without(before, relation, each)
                if _is_counterexample(obligation, fewer, values):
                    before = fewer
    return before


def _without(structure: Structure, relation: Relation, left_out: tuple[Any, ...]) -> Structure:
    relations = {**structure.true, relation: structure.true[relation] - {left_out}}
    return Structure.known(structure.universes, relations, structure.values)


def _is_counterexample(obligation: Obligation, before: Structure, values: Mapping[Variable, Any]) -> bool:
    if evaluate(obligation.goal, before, values):
        return False
    return all(evaluate(formula, before, values) for formula in obligation.hypotheses.values())
