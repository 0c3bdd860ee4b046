"""Checks the liveness theorems of a specification on the state graph of the implementation.

Refinement carries only safety over: a controller that does nothing refines every specification. So the goal of each theorem is
checked again, on the states that the refinement mapping gives, and under the model's own fairness: every move that stays
enabled is taken, unless it is a fault. A run counts only if it eventually becomes *calm*: its faults stop, and the theorem's
assumptions hold.

A mapping may leave parts of a state unknown, and bounds may cut a run short. So there are two searches for a fair run
(explore/fair_graph.py): `holds` requires that no run can possibly miss the goal, and `violated` that one certainly does.
"""

from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.fair_graph import OUTSIDE, FairGraph, Runs
from kubeproof.conformance.explore.fairness import Marks
from kubeproof.conformance.explore.liveness import Lasso
from kubeproof.conformance.explore.state_graph import StateGraph
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.refinement.mapped_graph import MappedGraph, Truth, WhollyMappedGraph
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.refinement.whole import StateMapping
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic.evaluator import UNKNOWN
from kubeproof.models.logic.formulas import Formula, Real, Variable, name_of
from kubeproof.models.logic.rewriting import closed, free_variables
from kubeproof.models.logic.theorems import Shape, Theorem

VACUOUS = "vacuous: its goal is missed in no state"
NEVER_CALM = "vacuous: in no fair run that misses its goal at first do its faults stop and its assumptions hold"
UNDETERMINED = "the mapping does not determine whether a run reaches its goal and meets its assumptions"

Values = Mapping[Variable, Any]
Mapped = MappedGraph | WhollyMappedGraph


class Outcome(NamedTuple):
    """A goal holds, unless a `lasso` misses it, or there is a reason why it is `unchecked`.

    It `is_open` if its theorem applies to the model, and a run might miss it.
    """

    lasso: Lasso | None = None
    unchecked: str = ""
    is_open: bool = False


def list_theorems(mapping: RefinementMap | StateMapping) -> dict[str, Theorem]:
    """Return the theorems whose goals are checked, by their ids in a result.

    A shipped theorem without a source only supports proofs. A user's needs none, but its goal must not name a chosen element.
    """
    theorems = {}
    for name, theorem in mapping.specification.theorems.items():
        is_about_states = free_variables(theorem.when & theorem.goal).isdisjoint(theorem.chosen)
        if theorem.source or (isinstance(mapping, StateMapping) and is_about_states):
            theorems[f"{mapping.specification.name}.{name}"] = theorem
    return theorems


def check_goals(mapping: RefinementMap | StateMapping, model: Model, graph: FairGraph, limits: Limits) -> dict[str, Outcome]:
    """Check each theorem of a mapping's specification. Raises LimitReached."""
    mapped: Mapped
    if isinstance(mapping, StateMapping):
        assert isinstance(graph, StateGraph)
        mapped = WhollyMappedGraph(mapping, graph, limits)
    else:
        mapped = MappedGraph(mapping.specification, mapping.read(model, graph.steps), graph)
    theorems = list_theorems(mapping)
    return {id_: _check_theorem(theorem, model, mapped, limits) for id_, theorem in theorems.items()}


def _check_theorem(theorem: Theorem, model: Model, mapped: Mapped, limits: Limits) -> Outcome:
    """Check a theorem for each value of its variables. It is vacuous only if it is so for all."""
    goal = theorem.goal
    # A number, such as a bound in an assumption, cannot be enumerated. It stays unknown.
    fixed: dict[Variable, Any] = {variable: UNKNOWN for variable in theorem.variables if variable.sort is Real}
    fixed |= mapped.progress.values
    variables = tuple([variable for variable in theorem.variables if variable not in fixed])
    if theorem.shape is Shape.SETTLES and not _is_assumed_of_variables(theorem):
        # A finite graph has finitely many elements, so all of them settle if each does. This needs no lasting names.
        goal = closed(variables, goal)
        variables = ()
    for variable in variables:
        if variable.sort not in mapped.universes:
            reason = f"it is about one {name_of(variable.sort)}, and the mapping names these anew in each step"
            return Outcome(unchecked=reason, is_open=True)
    outcomes = set()
    for elements in product(*(mapped.universes[variable.sort] for variable in variables)):
        limits.check()
        outcome = _check_instance(theorem, goal, fixed | dict(zip(variables, elements, strict=True)), model, mapped)
        if outcome.lasso is not None:
            return outcome
        outcomes.add(outcome)
    # An open outcome takes precedence, then one that holds (whose reason is empty), then a vacuous one.
    return min(outcomes, key=lambda outcome: (not outcome.is_open, outcome.unchecked), default=Outcome(unchecked=VACUOUS))


def _is_assumed_of_variables(theorem: Theorem) -> bool:
    return any(not free_variables(formula).isdisjoint(theorem.variables) for formula in _list_assumed(theorem))


def _list_assumed(theorem: Theorem) -> Iterator[Formula]:
    yield from (assumption.formula for assumption in theorem.assumptions.stable.values())
    yield from (assumption.guard.formula for assumption in theorem.assumptions.calm.values())


def _check_instance(theorem: Theorem, goal: Formula, values: Values, model: Model, mapped: Mapped) -> Outcome:
    """Check a theorem for one assignment of its variables."""
    graph = mapped.graph
    missed = ~mapped.evaluate(goal, values)
    waits = missed & mapped.evaluate(theorem.when, values)
    if not waits.possibly.any():
        return Outcome(unchecked=VACUOUS)
    stable = mapped.evaluate(mapped.progress.settled, values)
    for name, assumption in theorem.assumptions.stable.items():
        if name not in mapped.progress.unneeded:
            stable &= mapped.evaluate(assumption.formula, values)
    is_fault = graph.edges.is_fault
    calm = mapped.evaluate_calm(theorem.assumptions, values) & Truth(~is_fault, ~is_fault)
    obligatory = ~is_fault
    if not model.omits_interleavings:
        obligatory &= ~mapped.mark_only({*theorem.assumptions.faults} - mapped.progress.unneeded)
    # A run that waits goes on waiting until it reaches the goal (the premise `waits`), so its calm part starts in such a state.
    inside = stable & missed if theorem.shape is Shape.LEADS_TO else stable

    possible = Runs(waits.possibly, inside.possibly, missed.possibly, calm.possibly, obligatory & ~graph.edges.is_dropped)
    if (doubtful := graph.find_fair_run(possible)) is None:
        if theorem.shape is Shape.LEADS_TO and _has_edge(graph, waits & stable, calm, stable & ~missed):
            return Outcome()
        return _check_vacuity(graph, waits.certainly, possible._replace(inside=stable.possibly))
    certain = Runs(waits.certainly, inside.certainly, missed.certainly, calm.certainly, obligatory)
    if (found := graph.find_fair_run(certain)) is not None:
        return Outcome(graph.make_lasso(found, certain))
    if (bound := graph.name_bound(doubtful.loop[0])) is not None:
        return Outcome(
            unchecked=f"the bound {model.set_by.get(bound, bound)} ends a run before it reaches the goal", is_open=True
        )
    return Outcome(unchecked=UNDETERMINED, is_open=True)


def _has_edge(graph: FairGraph, before: Truth, edges: Truth, after: Truth) -> bool:
    source, target, *_ = graph.edges
    return bool((before.certainly[source] & edges.certainly & (target != OUTSIDE) & after.certainly[target]).any())


def _check_vacuity(graph: FairGraph, waits: Marks, runs: Runs) -> Outcome:
    """Check a goal that no fair run misses for vacuity: some run to which the theorem applies must have had to reach it."""
    if not waits.any():
        return Outcome(unchecked=VACUOUS)
    later = graph.mark_reachable(waits)
    if graph.find_fair_run(runs._replace(begin=later, recurring=later)) is None:
        return Outcome(unchecked=NEVER_CALM)
    return Outcome()
