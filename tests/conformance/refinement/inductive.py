"""Cross-checks a proof against the implementation, by evaluating its invariants in the states that the code really reaches.

A proof shows that the invariants are inductive, independently of any system. Here the specification is executed in lock step
with an exploration or a random run, including its *history* (ghost) variables, which the code does not have. Every invariant is
evaluated in every state. If one is false, the proof or the refinement mapping is wrong.
"""

from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from random import Random
from typing import Any

from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Action, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call
from kubeproof.conformance.refinement.maps import Reading, RefinementMap
from kubeproof.models.logic.clauses import clauses
from kubeproof.models.logic.definitions import add_definitions
from kubeproof.models.logic.evaluator import after, evaluate, solutions
from kubeproof.models.logic.formulas import (
    Formula,
    Function,
    Quantified,
    Relation,
    Sort,
    Symbol,
    Variable,
    conjunction,
    disjunction,
)
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.specification import Kind, Specification
from kubeproof.models.logic.structures import Structure
from tests.conformance.cached_steps import cache_steps
from tests.models.initial import initial_state

Location = tuple[Function, tuple[Any, ...]]
"""A function with its arguments."""


class Disproved(Exception):
    """A state that the system reaches contradicts the specification."""

    def __init__(self, name: str, why: str) -> None:
        super().__init__(f"{name}: {why}")
        self.name = name


@dataclass(frozen=True, slots=True)
class Held:
    """The number of states checked, and the number of invariants that held in all of them."""

    states: int
    invariants: int


class SpecificationRunner:
    """Updates the specification's state along a system's steps."""

    def __init__(self, specification: Specification, reading: Reading) -> None:
        self._specification = specification
        self._reading = reading
        abstracts = [reading.lasting(reading.abstract(step)) for step in (*reading.prepared, *reading.steps)]
        self._universes = {**reading.world.universes, **_collect_messages(abstracts)}
        self._contents = _collect_message_contents(abstracts)
        self._guards = {name: action.guard() for name, action in specification.actions.items()}
        self._possible = _EnabledFormulas(self._guards)
        self._carried = [
            symbol for symbol in specification.symbols if isinstance(symbol, Function) and symbol.rigid and symbol.ghost
        ]
        state_properties = [property_ for property_ in specification.properties.values() if property_.kind is not Kind.STEP]
        self.invariants = {invariant.name: _split_into_clauses(invariant.formula()) for invariant in state_properties}
        self._speaks_of = {name: frozenset(symbols_of(formula)) for name, formula in self.invariants.items()}

    def make_initial_state(self) -> Structure:
        """Return the state in which the search starts. Raises Disproved unless all invariants hold in it."""
        world = self._reading.world
        first = [known for known, _ in self._reading.first]
        relations: dict[Relation, set[tuple[Any, ...]]] = {}
        values: dict[Function, dict[tuple[Any, ...], Any]] = {}
        for symbol in self._specification.symbols:
            if isinstance(symbol, Relation):
                if symbol.rigid:
                    relations[symbol] = set(world.rigid.get(symbol, ()))
                else:
                    relations[symbol] = {arguments for known in first for arguments in known.true.get(symbol, ())}
            elif isinstance(symbol, Function):
                values[symbol] = dict(world.values.get(symbol, {})) | self._contents.get(symbol, {})
                for known in first:
                    values[symbol].update(known.values.get(symbol, {}))
        given = Structure.known(self._universes, relations, values)
        state = initial_state(self._specification, add_definitions(self._specification.definitions.values(), given))
        self._require(self.invariants, state)
        for step in self._reading.prepared:
            state = self.follow(state, [step])
        return state

    def follow(self, state: Structure, steps: Iterable[Transition]) -> Structure:
        """Return the state after these local steps. Raises Disproved unless all invariants hold in it.

        The steps belong to one action of the system, so invariants need not hold between them.
        """
        before = state
        for taken in steps:
            step = self._reading.placed(self._reading.lasting(self._reading.abstract(taken)), state)
            self._require_facts(step.given, state)
            for call in step.calls:
                state = self._apply_action(call, state)
            self._require_known(step, state)
            self._require_facts(step.claims, state)
        changed = {symbol for symbol in self._specification.symbols if _differs(symbol, before, state)}
        self._require({name: formula for name, formula in self.invariants.items() if self._speaks_of[name] & changed}, state)
        return state

    def _apply_action(self, call: Call, state: Structure) -> Structure:
        """Return the state after an action, with values of the history variables that satisfy its guards."""
        action = self._specification.actions[call.action]
        given = dict(call.arguments)
        arguments = {parameter: given[parameter.name] for parameter in action.parameters if parameter.name in given}
        missing = tuple(parameter for parameter in action.parameters if parameter.name not in given)
        possible = self._possible[call.action, missing]
        for chosen in _generate_history_choices(state, self._list_unassigned_history(arguments, state), possible, arguments):
            found = solutions(self._guards[call.action], missing, chosen, arguments)
            if found:
                return after(action, chosen, arguments | dict(zip(missing, min(found, key=repr), strict=True)))
        raise Disproved(call.action, "its guards do not hold together, whatever history is chosen")

    def _list_unassigned_history(self, arguments: Mapping[Variable, Any], state: Structure) -> list[Location]:
        """Return the history variables that the action's messages carry, and that have no value yet."""
        unassigned: list[Location] = []
        for function in self._carried:
            for variable, element in arguments.items():
                if function.sorts[0] is not variable.sort:
                    continue
                for rest in product(*(state.universes[sort] for sort in function.sorts[1:])):
                    if (element, *rest) not in state.values[function]:
                        unassigned.append((function, (element, *rest)))
        return unassigned

    def _require(self, formulas: Mapping[str, Formula], state: Structure) -> None:
        for name, formula in formulas.items():
            if evaluate(formula, state) is not True:
                raise Disproved(name, "it does not hold in a state that the system reaches")

    def _require_facts(self, facts: Iterable[tuple[Relation, tuple[Any, ...]]], state: Structure) -> None:
        for relation, arguments in facts:
            if arguments not in state.true[relation]:
                raise Disproved(relation.name, f"a state or a message stands for it, but it is not so: {arguments}")

    def _require_known(self, step: Abstract, state: Structure) -> None:
        for relation, tuples in step.after.true.items():
            if wrong := tuples - state.true[relation]:
                raise Disproved(relation.name, f"true in the system, not in the specification: {min(wrong, key=repr)}")
        for relation in step.after.closed:
            if wrong := {at for at in state.true[relation] if step.after.is_false(relation, at)}:
                raise Disproved(relation.name, f"true in the specification, not in the system: {min(wrong, key=repr)}")
        for function, values in step.after.values.items():
            for at, value in values.items():
                if state.values[function].get(at) != value:
                    raise Disproved(function.name, f"it has another value in the system: {at}")


def _split_into_clauses(formula: Formula) -> Formula:
    """Return an equivalent formula. The evaluator finds the values for a clause in its relations, instead of trying them all."""
    return conjunction(*(disjunction(*clause) for clause in clauses(formula)))


class _EnabledFormulas(dict[tuple[str, tuple[Variable, ...]], Formula]):
    """A cache of the formulas "this action is enabled for some values of these parameters"."""

    def __init__(self, guards: Mapping[str, Formula]) -> None:
        self._guards = guards

    def __missing__(self, key: tuple[str, tuple[Variable, ...]]) -> Formula:
        action, parameters = key
        guard = self._guards[action]
        self[key] = Quantified(False, parameters, guard) if parameters else guard
        return self[key]


def _generate_history_choices(
    state: Structure, locations: Sequence[Location], possible: Formula, arguments: Mapping[Variable, Any]
) -> Iterator[Structure]:
    """Yield the state with every assignment to these locations, except for those that certainly disable the action."""
    if not locations:
        yield state
        return
    (function, at), *others = locations
    for element in state.universes[function.result]:
        values = state.values | {function: state.values[function] | {at: element}}
        chosen = Structure.known(state.universes, state.true, values)
        partly_known = Structure(state.universes, state.true, dict(state.true), values)
        if evaluate(possible, partly_known, arguments) is not False:
            yield from _generate_history_choices(chosen, others, possible, arguments)


def hold_in_every_state(mapping: RefinementMap, model: Model, taken: Sequence[Transition], *, one_history: bool = False) -> Held:
    """Check the invariants in every state of a model with these local steps, for every history that leads there.

    If history grows forever, as time does, `one_history` checks a single history per state. Raises Disproved.
    """
    runner = SpecificationRunner(mapping.specification, mapping.read(model, taken))
    model = cache_steps(model)
    start = make_initial_state(model), runner.make_initial_state()
    visited = {start[0] if one_history else _make_key(*start)}
    waiting = deque([start])
    while waiting:
        system, state = waiting.popleft()
        for action, reached in generate_successors(model, system):
            carried = runner.follow(state, list_local_steps(system, action))
            key = reached if one_history else _make_key(reached, carried)
            if key not in visited:
                visited.add(key)
                waiting.append((reached, carried))
    return Held(len(visited), len(runner.invariants))


def hold_along(mapping: RefinementMap, model: Model, steps: int, random: Random) -> Held:
    """Check the invariants along a random run of a model. Raises Disproved."""
    run = list(generate_random_run(model, steps, random))
    runner = SpecificationRunner(mapping.specification, mapping.read(model, [step for taken in run for step in taken]))
    state = runner.make_initial_state()
    for taken in run:
        state = runner.follow(state, taken)
    return Held(len(run) + 1, len(runner.invariants))


def generate_random_run(model: Model, steps: int, random: Random) -> Iterator[list[Transition]]:
    """Yield the local steps of up to `steps` actions, each chosen at random among the enabled ones."""
    model = cache_steps(model)
    state = make_initial_state(model)
    for _ in range(steps):
        possible = list(generate_successors(model, state))
        if not possible:
            return
        action, reached = random.choice(possible)
        yield list_local_steps(state, action)
        state = reached


def list_local_steps(state: GlobalState, action: Action) -> list[Transition]:
    """Return the local steps of an action, each with the local state before it."""
    locals_ = list(state.locals)
    taken: list[Transition] = []
    for component, cause, step in action.taken:
        taken.append((component, locals_[component], cause, step))
        locals_[component] = step.state
    return taken


def _make_key(system: GlobalState, state: Structure) -> Hashable:
    relations = frozenset((symbol, frozenset(tuples)) for symbol, tuples in state.true.items() if not symbol.rigid)
    functions = frozenset(
        (symbol, frozenset(values.items())) for symbol, values in state.values.items() if symbol.ghost or not symbol.rigid
    )
    return system, relations, functions


def _differs(symbol: Symbol, before: Structure, after: Structure) -> bool:
    if isinstance(symbol, Relation):
        return before.true[symbol] != after.true[symbol]
    assert isinstance(symbol, Function)
    return before.values[symbol] != after.values[symbol]


def _collect_messages(steps: Iterable[Abstract]) -> dict[Sort, Sequence[Any]]:
    """Return the messages of all steps, by sort."""
    found: dict[Sort, dict[Any, None]] = {}
    for step in steps:
        for sort, elements in step.elements.items():
            found.setdefault(sort, {}).update(dict.fromkeys(elements))
    return {sort: list(elements) for sort, elements in found.items()}


def _collect_message_contents(steps: Iterable[Abstract]) -> dict[Function, dict[tuple[Any, ...], Any]]:
    """Return the contents of the messages in all steps. What only the sender determines thus stays with the message."""
    found: dict[Function, dict[tuple[Any, ...], Any]] = {}
    for step in steps:
        for function, values in step.values.items():
            found.setdefault(function, {}).update({at: value for at, value in values.items() if value is not None})
    return found
