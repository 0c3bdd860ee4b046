"""Says in words why a step is impossible: the first false guard, or the property, with the values that make it false."""

from collections.abc import Iterable, Iterator, Mapping
from fractions import Fraction
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.conformance.proofs.notation import avoid_capture, format_formula
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.initial import Start
from kubeproof.conformance.validation.evaluation.majorities import AllMajorities
from kubeproof.conformance.validation.evaluation.matching import Matcher
from kubeproof.conformance.validation.evaluation.normal_form import normalize
from kubeproof.conformance.validation.evaluation.tables import OPEN, Cell, Place
from kubeproof.conformance.validation.evaluation.trace import Observation
from kubeproof.conformance.validation.evaluation.transitions import Difference, Transition
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.definitions import Majority
from kubeproof.models.logic.formulas import (
    TRUE,
    And,
    Apply,
    Count,
    Expression,
    Formula,
    Holds,
    Or,
    Quantified,
    Symbol,
    Variable,
    conjunction,
    name_of,
)
from kubeproof.models.logic.rewriting import free_variables, symbols_of, walk
from kubeproof.models.logic.specification import Kind, Property

VALUES_MAX = 8
FORMULA_LENGTH_MAX = 160
CANDIDATES_MAX = 500
"""Of so many enabled steps, the one that comes closest to an event is described."""
ENABLED = 1_000_000
FITS = 2 * ENABLED
"""The progress of a step that all guards allow, and of one that leads to the logged values. Each true guard adds one."""

Values = Mapping[Variable, Any]


class Obstacle(NamedTuple):
    """Why an event has no step in one state."""

    call: str
    """The step in words, as far as it is known."""
    reason: str
    action: str = ""
    guard: str = ""
    property: str = ""
    progress: int = 0
    """How close the step comes to being possible."""
    symbols: tuple[Symbol, ...] = ()
    """Those whose values are at fault."""
    cells: Mapping[Cell, Any] = {}
    """The values that the reason names."""

    def describe(self) -> str:
        """Return the step and the reason in one sentence."""
        return f"{self.call}: {self.reason}" if self.call else self.reason


class Culprits(NamedTuple):
    """The values that make a formula false."""

    text: str
    cells: Mapping[Cell, Any]


def format_value(value: object) -> str:
    """Return an element, a number or a truth value as a trace has it."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, Fraction) and Fraction(str(float(value))) == value:
        return str(float(value))
    return str(value)


def format_cell(name: str, place: Iterable[object]) -> str:
    """Return a symbol with its arguments."""
    arguments = ", ".join(map(format_value, place))
    return f"{name}({arguments})" if arguments else name


def format_call(action: Action, values: Values) -> str:
    """Return an action with those of its arguments that are known."""
    return format_cell(action.name, [f"{name.name}={format_value(values[name])}" for name in action.parameters if name in values])


def find_obstacle(matcher: Matcher, observation: Observation) -> Obstacle | None:
    """Return why an event has no step in the current state, or None if it has one."""
    if observation.action:
        return _find_obstacle_of(matcher, observation.action, observation)
    stuttering = _explain_step(matcher, None, (), observation)
    if stuttering is None or not observation.event.step:
        return stuttering
    differing = {symbol for symbol, _, _ in matcher.start.insist(lambda: matcher.select_differences(observation.facts))}
    better = []
    for action in matcher.start.trace.actions:
        obstacle = _find_obstacle_of(matcher, action, observation)
        if obstacle is None:
            return None
        if obstacle.progress > stuttering.progress and not differing.isdisjoint(action.updates):
            better.append(obstacle)
    if not better:
        return stuttering._replace(reason=f"{stuttering.reason}, and no step explains that")
    closest, *others = sorted(better, key=lambda obstacle: -obstacle.progress)
    if closest.property:
        return closest
    reason = f"no step leads to the logged values; closest is {closest.describe()}"
    if closest.guard and (enabled := next((obstacle for obstacle in others if not obstacle.guard), None)):
        reason += f"; of the enabled steps, {enabled.describe()}"
    return closest._replace(call="", reason=reason)


def _find_obstacle_of(matcher: Matcher, action: Action, observation: Observation) -> Obstacle | None:
    """Prefer the arguments that lead to the logged values, even if a guard forbids them."""
    start = matcher.start
    known = {action.parameters[position]: value for position, value in zip(observation.given, observation.arguments, strict=True)}
    if len(known) < len(action.parameters) and (observation.facts.values or observation.facts.sets):
        unguarded = Action(action.name, action.parameters, action.says)
        unguarded.updates = action.updates
        differences = start.insist(lambda: matcher.select_differences(observation.facts))
        differences = [difference for difference in differences if difference[0] in action.updates]
        if differences:
            transition = Transition(unguarded, start.compiler, ())
            steps = start.insist(
                lambda: [
                    *islice(transition.list_arguments(observation.given, observation.arguments, differences), CANDIDATES_MAX)
                ]
            )
            if steps:
                return _choose_closest(_explain_call(matcher, action, arguments, observation) for arguments in steps)
    if obstacle := explain_guards(start, action, known):
        return obstacle
    transition = matcher.transitions[action]
    steps = start.insist(lambda: [*islice(transition.list_arguments(observation.given, observation.arguments), CANDIDATES_MAX)])
    return _choose_closest(_explain_step(matcher, action, arguments, observation) for arguments in steps)


def _choose_closest(obstacles: Iterable[Obstacle | None]) -> Obstacle | None:
    closest = None
    for obstacle in obstacles:
        if obstacle is None:
            return None
        if closest is None or obstacle.progress > closest.progress:
            closest = obstacle
    return closest


def _explain_call(matcher: Matcher, action: Action, arguments: Place, observation: Observation) -> Obstacle | None:
    guard = explain_guards(matcher.start, action, dict(zip(action.parameters, arguments, strict=True)))
    effect = _explain_step(matcher, action, arguments, observation)
    if guard is None:
        return effect
    if effect is None or effect.property:
        return guard._replace(progress=FITS + guard.progress)
    return guard


def explain_guards(start: Start, action: Action, known: Values) -> Obstacle | None:
    """Return the first guard that no arguments satisfy together with the earlier ones, or None."""
    guards = [*action.guards.values()]
    values = _find_values(start, TRUE, action.parameters, known)
    for count, name in enumerate(action.guards):
        assert values is not None
        better = _find_values(start, conjunction(*guards[: count + 1]), action.parameters, known)
        if better is None:
            formula = format_formula(guards[count])
            quoted = f" (the specification requires `{formula}`)" if len(formula) <= FORMULA_LENGTH_MAX else ""
            open_ = [parameter for parameter in action.parameters if parameter not in known]
            culprits = find_culprits(start, guards[count], values)
            reason = f"guard {name} is false{_name_majorities(start, open_, guards[count])}{quoted}"
            if shortfall := _describe_shortfall(start, open_, guards[count], values):
                reason = f"guard {name} is false, since {shortfall}{quoted}"
            elif culprits.text:
                example = f"for example with {_format_values(open_, values)}, " if open_ else ""
                reason += f": {example}{culprits.text}"
            call = format_call(action, known)
            return Obstacle(call, reason, action.name, name, "", count, symbols_of(guards[count]), culprits.cells)
        values = better
    return None


def _name_majorities(start: Start, open_: Iterable[Variable], guard: Formula) -> str:
    for parameter in open_:
        universe = start.state.universes.get(parameter.sort)
        if isinstance(universe, AllMajorities) and parameter in free_variables(guard):
            return f" for each majority of {universe.describe_members()}"
    return ""


def _describe_shortfall(start: Start, open_: Iterable[Variable], guard: Formula, values: Values) -> str:
    """Return which members satisfy a guard that asks something of each member of a majority, if they are too few."""
    used = [parameter for parameter in open_ if parameter in free_variables(guard)]
    universe = start.state.universes.get(used[0].sort) if len(used) == 1 else None
    if not isinstance(universe, AllMajorities):
        return ""
    fewer, _, _ = universe.classify([normalize(guard)], used[0])
    if not fewer:
        return ""
    admitted = Majority(each for each in universe.members if _evaluate(start, guard, {**values, used[0]: Majority((each,))}))
    if admitted in universe:
        return ""
    who = f"only {admitted}" if admitted else "none of them"
    return f"it needs a majority ({len(universe.members) // 2 + 1} of {universe.describe_members()}), but holds for {who}"


def _explain_step(matcher: Matcher, action: Action | None, arguments: Place, observation: Observation) -> Obstacle | None:
    """Return what is wrong with the effects of a step."""
    state = matcher.state

    def attempt() -> Obstacle | None:
        mark = len(state.trail)
        try:
            return _take_and_explain(matcher, action, arguments, observation)
        finally:
            state.undo(mark)

    obstacle: Obstacle | None = matcher.start.insist(attempt)
    if obstacle is None or action is None:
        return obstacle
    return obstacle._replace(call=format_call(action, dict(zip(action.parameters, arguments, strict=True))), action=action.name)


def _take_and_explain(matcher: Matcher, action: Action | None, arguments: Place, observation: Observation) -> Obstacle | None:
    state = matcher.state
    mark = len(state.trail)
    writes = matcher.transitions[action].list_writes(*arguments) if action else []
    unlogged = matcher.find_unlogged_change(writes, observation)
    of_step = matcher.monitor.check_step(action, arguments, writes) if action else []
    step_violation = explain_property(matcher.start, of_step[0], action, arguments) if of_step else None
    state.write(writes)
    if difference := matcher.impose(observation.facts):
        count = sum(1 for _ in matcher.list_differences(observation.facts))
        return Obstacle(
            "",
            describe_difference(matcher.start, difference),
            progress=ENABLED - count,
            symbols=(difference[0],),
            cells={difference[:2]: state.tables[difference[0]].peek(difference[1])},
        )
    if unlogged:
        table, place, value = unlogged
        reason = f"the step makes {format_cell(table.symbol.name, place)} {format_value(value)}, but the event has no such change"
        return Obstacle("", reason, progress=ENABLED, symbols=(table.symbol,), cells={(table.symbol, place): value})
    if invariants := matcher.monitor.check_changes(mark):
        return explain_property(matcher.start, invariants[0])
    return step_violation


def describe_difference(start: Start, difference: Difference) -> str:
    """Return a logged value together with that in the current state."""
    symbol, place, logged = difference
    value = start.state.tables[symbol].peek(place)
    actual = "the axioms or `init` exclude that" if value is OPEN else f"the specification has {format_value(value)}"
    return f"{format_cell(symbol.name, place)} is logged as {format_value(logged)}, but {actual}"


def explain_property(start: Start, claim: Property, action: Action | None = None, arguments: Place = ()) -> Obstacle:
    """Describe an invariant that is false now, or a property of steps that a step from here violates."""
    known: Values = {}
    if claim.kind is Kind.STEP:
        assert action is not None
        known = dict(zip(action.parameters, arguments, strict=True))
        body = claim.across_action(action)
    else:
        body = claim.holds()
    values = _find_values(start, ~body, claim.variables, known) or {}
    reason = f"property {claim.name} is false"
    culprits = find_culprits(start, body, {**known, **values})
    if instance := [_name_element(variable, values) for variable in claim.variables]:
        reason += f" for {' and '.join(instance)}"
    if culprits.text:
        reason += f": before the step, {culprits.text}" if claim.kind is Kind.STEP else f": {culprits.text}"
    return Obstacle("", reason, property=claim.name, progress=FITS + ENABLED, cells=culprits.cells)


def find_culprits(start: Start, formula: Formula, values: Values) -> Culprits:
    """Return the values that make a formula false. A universal quantifier is shown by one instance."""
    found = dict(islice(dict(_list_culprits(start, normalize(formula), values)).items(), VALUES_MAX))
    return Culprits(", ".join(found), dict(filter(None, found.values())))


def _list_culprits(start: Start, formula: Formula, values: Values) -> Iterator[tuple[str, tuple[Cell, Any] | None]]:
    if isinstance(formula, And):
        yield from _list_culprits(start, next(part for part in formula.parts if not _evaluate(start, part, values)), values)
    elif isinstance(formula, Or):
        for part in formula.parts:
            yield from _list_culprits(start, part, values)
    elif isinstance(formula, Quantified) and formula.universal:
        witness = _find_values(start, ~formula.body, formula.variables, values)
        assert witness is not None
        shown = [*_list_culprits(start, formula.body, witness)]
        yield from shown or [(_format_values(formula.variables, witness), None)]
    else:
        for atom in walk(formula):
            if isinstance(atom, Holds | Apply | Count) and free_variables(atom) <= values.keys():
                name = atom.size.name if isinstance(atom, Count) else atom.symbol.name
                place = tuple(_evaluate(start, argument, values) for argument in atom.arguments)
                found = _evaluate(start, atom, values)
                cell = None if isinstance(atom, Count) else ((atom.symbol, place), found)
                value = format_value(found)
                is_evident = not isinstance(atom, Count) and atom.symbol in start.trace.spec.list_defined_symbols()
                if not is_evident and (place or value != name):  # A constant may be the element of its own name.
                    yield f"{format_cell(name, place)} is {value}", cell
        if isinstance(renamed := avoid_capture(formula), Quantified):
            names = " and ".join(f"{name_of(variable.sort)} {variable.name}" for variable in renamed.variables)
            yield f"no {names} has {shortened(format_formula(renamed.body))}", None


def _evaluate(start: Start, expression: Expression, values: Values) -> Any:
    compute = start.compiler.compile_value(expression, tuple(values))
    return start.insist(lambda: compute(*values.values()))


def _find_values(start: Start, formula: Formula, variables: Iterable[Variable], known: Values) -> Values | None:
    """Return the known values, and those of the variables for which the formula holds."""
    outputs = tuple(variables)
    query = start.compiler.compile_query(formula, tuple(known), outputs)
    found = start.insist(lambda: next(query(*known.values()), None))
    return None if found is None else {**known, **dict(zip(outputs, found, strict=True))}


def _name_element(variable: Variable, values: Values) -> str:
    """Return the value of a variable with its sort, as in "node a", unless it has that in its name, as "db1" has."""
    sort = name_of(variable.sort)
    value = format_value(values[variable])
    return value if value.startswith(sort) else f"{sort} {value}"


def _format_values(variables: Iterable[Variable], values: Values) -> str:
    return ", ".join(f"{variable.name}={format_value(values[variable])}" for variable in variables)
