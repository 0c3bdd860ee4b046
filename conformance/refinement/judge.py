"""The core of the refinement check: decides whether one step of the implementation is allowed by the specification.

A refinement mapping (maps.py) describes the step as an `Abstract`: the component's state before and after, and the actions of
the specification that should explain it. The guards of these actions must hold, and their effects must produce the state after.
A step without actions is a *stutter*, and must change nothing.

A step changes one component, and an action reads only that component's tuples and the messages sent. So a step is checked with
the knowledge of its component alone, once for all global states: everything else is unknown, and a guard must hold for all of
its values (three-valued logic). tests/conformance/refinement/locality.py checks that a specification meets this condition.
"""

from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, NamedTuple, cast

from kubeproof.conformance.refinement.once import ContentInterner
from kubeproof.conformance.refinement.scope import Scope
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.definitions import add_definitions
from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import Formula, Function, Integer, Relation, Sort, Symbol, Variable, name_of
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Indexed, Lazily, Open, Structure, Tuples

Tuple = tuple[Any, ...]
Fact = tuple[Relation, Tuple]
"""A relation and a tuple for which it holds."""
Facts = frozenset[Fact]
NONE: Tuples = set()
Values = Mapping[Function, Mapping[Tuple, Any]]


class Call(NamedTuple):
    """An action with its arguments by name."""

    action: str
    arguments: tuple[tuple[str, Any], ...]


@dataclass(frozen=True, slots=True, eq=False)
class Known:
    """The part of the specification's state that a component's local state determines. All other tuples are unknown.

    Instances are compared by identity, which makes them cheap keys of caches. They must not change once they are checked.
    """

    true: dict[Relation, Tuples] = field(default_factory=dict)
    """The tuples that are known to be true."""
    closed: dict[Relation, Tuples] = field(default_factory=dict)
    """Prefixes of tuples. A tuple with such a prefix is false unless it is in `true`."""
    values: dict[Function, dict[Tuple, Any]] = field(default_factory=dict)
    """The known values of functions, by their arguments."""

    def set(self, relation: Relation, arguments: Tuple, holds: bool) -> None:
        """Record that the relation holds for these arguments, or that it does not."""
        tuples = self.true if holds else self.closed
        tuples.setdefault(relation, set()).add(arguments)

    def restrict_to(self, symbols: AbstractSet[Symbol]) -> Known:
        """Return the knowledge about these symbols only."""
        return Known(
            {relation: tuples for relation, tuples in self.true.items() if relation in symbols},
            {relation: prefixes for relation, prefixes in self.closed.items() if relation in symbols},
            {function: values for function, values in self.values.items() if function in symbols},
        )

    def keeps(self, after: Known, besides: AbstractSet[Symbol]) -> bool:
        """Return whether everything known in `after` is known here, too, except for the symbols `besides`."""
        relations = {*after.true, *after.closed} - besides
        functions = after.values.keys() - besides
        if not all(self._keeps(after, relation) for relation in relations):
            return False
        return all(after.values[function].items() <= self.values.get(function, {}).items() for function in functions)

    def _keeps(self, after: Known, relation: Relation) -> bool:
        true = self.true.get(relation, NONE)
        true_after = after.true.get(relation, NONE)
        if not true_after <= true or not after.closed.get(relation, NONE) <= self.closed.get(relation, NONE):
            return False
        return not any(after.is_false(relation, at) for at in true - true_after)

    def content(self) -> Hashable:
        """Return the content as one value, which is equal for equal knowledge."""
        sets = [
            frozenset([(symbol, frozenset(tuples)) for symbol, tuples in table.items()]) for table in (self.true, self.closed)
        ]
        values = frozenset([(symbol, *at, value) for symbol, values in self.values.items() for at, value in values.items()])
        return (*sets, values)

    def is_false(self, relation: Relation, arguments: Tuple) -> bool:
        """Return whether the relation is known not to hold for these arguments."""
        closed = any(arguments[:end] in self.closed.get(relation, NONE) for end in range(len(arguments) + 1))
        return closed and arguments not in self.true.get(relation, NONE)

    def agrees_on(self, other: Known, relation: Relation) -> bool:
        """Return whether both have the same knowledge of a relation."""
        same_true = self.true.get(relation) == other.true.get(relation)
        return same_true and self.closed.get(relation) == other.closed.get(relation)

    def close(self, relation: Relation, prefix: Tuple, *ends: Any) -> None:
        """Record that of all tuples with this prefix, the relation holds exactly for those with one of these ends."""
        self.closed.setdefault(relation, set()).add(prefix)
        self.true.setdefault(relation, set()).update([(*prefix, end) for end in ends])

    def assign(self, function: Function, arguments: Tuple, value: Any) -> None:
        """Record the value of a function."""
        self.values.setdefault(function, {})[arguments] = value


@dataclass(frozen=True, slots=True)
class World:
    """The facts that are the same in all steps: the elements of each sort, and the symbols that never change."""

    universes: Mapping[Sort, Sequence[Any]]
    rigid: Mapping[Relation, Tuples]
    values: Values


@dataclass(frozen=True, slots=True)
class Abstract:
    """A local step in the terms of the specification. Steps with the same `key` have the same verdict."""

    before: Known
    given: Facts
    """The facts that the state before and the received message imply. They hold, since an earlier step has claimed them."""
    calls: tuple[Call, ...]
    """The actions that should explain the step, in order. A stutter has none."""
    after: Known
    claims: Facts
    """The facts that the state after and the sent messages imply. They must be true after the actions."""
    elements: Mapping[Sort, Sequence[Any]] = field(default_factory=dict)
    """The messages received and sent, as elements of their sorts."""
    values: Values = field(default_factory=dict)
    """The contents of these messages."""

    @property
    def key(self) -> tuple[Hashable, ...]:
        """Return everything that the verdict depends on."""
        return self.before, self.given, self.calls, self.after, self.claims, self.messages

    @property
    def mapped(self) -> set[Symbol]:
        """Return the symbols of which some value is known before the step."""
        tables = self.values, self.before.true, self.before.closed, self.before.values
        return {*chain(*tables), *(relation for relation, _ in self.given)}

    @property
    def messages(self) -> tuple[Any, ...]:
        """Return the messages received and sent, and their contents."""
        if not self.elements:
            return ()
        elements = chain.from_iterable(self.elements.values())
        contents = chain.from_iterable((function, *values.items()) for function, values in self.values.items())
        return (*elements, *contents)


class NotAllowed(Exception):
    """No action allows the step. `action` is the closest one, if any; `guard` is the one of its guards that does not hold.

    It does not for the arguments of `call`.
    """

    def __init__(self, action: str | None, guard: str | None, symbol: Symbol | None, why: str, call: Call | None = None) -> None:
        super().__init__(why)
        self.call = call
        self.action = action
        self.guard = guard
        self.symbol = symbol

    @property
    def reason(self) -> str:
        """Return the guard, as "action.guard", or the relation or function that the step changes in another way."""
        if self.guard is not None:
            return f"{self.action}.{self.guard}"
        return "" if self.symbol is None else self.symbol.name


class Undetermined(NotAllowed):
    """A guard is neither true nor false. It reads the `unmapped` symbols, of which the step gives no value at all."""

    def __init__(self, call: Call, guard: str, unmapped: Sequence[Symbol]) -> None:
        why = f"{call.action} is not possible: its guard {guard} is not known to hold"
        if unmapped:
            why += f", since the mapping gives this step no value of {', '.join(symbol.name for symbol in unmapped)}"
        super().__init__(call.action, guard, None, why, call)
        self.unmapped = unmapped

    def blame_mapping(self, specification: str, lacking: Iterable[Symbol]) -> RuntimeError:
        """Return the internal error for symbols that the mapping should have given. The checked system is not to blame."""
        names = ", ".join(symbol.name for symbol in lacking)
        return RuntimeError(f"the mapping to {specification} gives no value to {names}, which the guard {self.reason} reads")


class StepChecker:
    """Checks the steps of one world. Changes of the symbols in `ignoring` are not checked, as a control for tests."""

    def __init__(self, specification: Specification, world: World, ignoring: AbstractSet[Symbol] = frozenset()) -> None:
        self._world = world = _add_definitions(specification, world)
        self._ignoring = ignoring
        self._defined = specification.definitions
        self._actions = {name: erase_ghosts(action) for name, action in specification.actions.items()}
        axioms = {name: axiom.formula for name, axiom in specification.axioms.items()}
        self._axioms = {name: formula for name, formula in axioms.items() if self._is_fixed(*symbols_of(formula))}
        self._axioms_of_steps = {name: formula for name, formula in axioms.items() if name not in self._axioms}
        self._initially = {name: formula for name, formula in specification.initially.items() if not has_ghosts(formula)}
        self._rigid = {relation: cast(Tuples, Indexed(tuples)) for relation, tuples in world.rigid.items()}
        self._nothing = self._build_unknown_structure(specification)
        of_steps = [relation for relation in self._nothing.possible if not self._is_fixed(relation)]
        self._about = {sort: [relation for relation in of_steps if sort in relation.sorts] for sort in specification.sorts}
        self._befores: dict[Known, Structure] = {}
        self._scopes: dict[tuple[str, ...], Scope] = {}
        self._known: dict[tuple[Known, Scope], Known] = {}
        self._facts: dict[tuple[Facts, Scope], Facts] = {}
        self._alike: ContentInterner[Known] = ContentInterner()
        self._kept: dict[tuple[Known, Known, Scope], bool] = {}
        self._allowed: dict[tuple[Hashable, ...], bool] = {}
        self._told = Scope(frozenset(chain.from_iterable(map(symbols_of, self._axioms_of_steps.values()))), frozenset())
        self._well_told: dict[tuple[Hashable, ...], bool] = {}

    def check(self, step: Abstract) -> tuple[str, ...]:
        """Return the names of the actions that explain the step; none for a stutter. Raises NotAllowed."""
        names = tuple([call.action for call in step.calls])
        # The cached check can only accept. Every other step is checked in full, which also finds the reason for a rejection.
        if self._is_allowed_within_scope(step, names):
            return names
        return self._check_fully(step)

    def _is_allowed_within_scope(self, step: Abstract, names: tuple[str, ...]) -> bool:
        """Return whether the step is allowed within the scope of its actions, and changes nothing outside of it.

        Many steps are equal within the scope, so the verdict is cached.
        """
        if names not in self._scopes:
            self._scopes[names] = Scope.from_actions(self._actions[name] for name in names)
        scope = self._scopes[names]
        newly_claimed = {relation for relation, _ in step.claims - step.given}
        if not newly_claimed <= scope.symbols or not self._keeps(step.before, step.after, scope):
            return False
        if not names:
            return self._has_valid_messages(step)
        narrow = self._narrow(step, scope)
        key = narrow.key
        if key not in self._allowed:
            self._allowed[key] = self._is_allowed(narrow)
        return self._allowed[key] and self._has_valid_messages(step)

    def _keeps(self, before: Known, after: Known, scope: Scope) -> bool:
        if before is after:
            return True
        key = before, after, scope
        if key not in self._kept:
            self._kept[key] = before.keeps(after, scope.symbols)
        return self._kept[key]

    def _narrow(self, step: Abstract, scope: Scope) -> Abstract:
        """Return the part of a step that is in scope."""
        return Abstract(
            self._restrict_known(step.before, scope),
            self._restrict_facts(step.given, scope),
            step.calls,
            self._restrict_known(step.after, scope),
            self._restrict_facts(step.claims, scope),
            {sort: elements for sort, elements in step.elements.items() if sort in scope.sorts},
            {function: values for function, values in step.values.items() if function in scope.symbols},
        )

    def _restrict_known(self, known: Known, scope: Scope) -> Known:
        key = known, scope
        if key not in self._known:
            self._known[key] = self._alike(known.restrict_to(scope.symbols))
        return self._known[key]

    def _restrict_facts(self, facts: Facts, scope: Scope) -> Facts:
        key = facts, scope
        if key not in self._facts:
            self._facts[key] = frozenset([fact for fact in facts if fact[0] in scope.symbols])
        return self._facts[key]

    def _is_allowed(self, step: Abstract) -> bool:
        try:
            self._follow(step, self.build_structure(step))
        except NotAllowed:
            return False
        return True

    def _has_valid_messages(self, step: Abstract) -> bool:
        """Return whether the messages received and sent satisfy the axioms."""
        if not self._axioms_of_steps:
            return True
        key = self._restrict_known(step.before, self._told), self._restrict_facts(step.given, self._told), step.messages
        if key not in self._well_told:
            self._well_told[key] = _find_untrue_axiom(self._axioms_of_steps, self.build_structure(step)) is None
        return self._well_told[key]

    def find_unmet_axiom(self) -> str | None:
        """Return the name of an axiom that is not known to hold in the world. The specification then guarantees nothing."""
        return _find_untrue_axiom(self._axioms, self._build_initial_structure(Known()))

    def find_violated_initial_condition(self, first: Known) -> str | None:
        """Return the name of a condition on initial states that is false in the given one."""
        state = self._build_initial_structure(first)
        return next((name for name, formula in self._initially.items() if evaluate(formula, state) is False), None)

    def trace(self, step: Abstract) -> Iterator[tuple[Call, Structure]]:
        """Yield each action of a step with the state before it. Guards are not checked."""
        return zip(step.calls, self.list_states(step), strict=False)

    def list_states(self, step: Abstract) -> Iterator[Structure]:
        """Yield the state before a step, and the state after each of its actions. Guards are not checked."""
        state = self.build_structure(step)
        yield state
        for call in step.calls:
            action = self._actions[call.action]
            state = after(action, state, _bind(action, call))
            yield state

    def _build_initial_structure(self, first: Known) -> Structure:
        return self.build_structure(Abstract(first, frozenset(), (), first, frozenset()))

    def _check_fully(self, step: Abstract) -> tuple[str, ...]:
        state = self.build_structure(step)
        if (axiom := _find_untrue_axiom(self._axioms_of_steps, state)) is not None:
            raise NotAllowed(None, None, None, f"the step violates an axiom: {axiom}")
        return self._follow(step, state)

    def _follow(self, step: Abstract, state: Structure) -> tuple[str, ...]:
        """Apply the actions one after the other, and compare the result with the step."""
        done: list[str] = []
        for call in step.calls:
            state = self._apply_action(call, state, step)
            done.append(call.action)
        self._require_known(step, state, done)
        self._require_claims(step.claims, state, done)
        return tuple(done)

    def _apply_action(self, call: Call, state: Structure, step: Abstract) -> Structure:
        action = self._actions[call.action]
        arguments = _bind(action, call)
        for parameter, value in arguments.items():
            if parameter.domain is Integer and value % 1:
                raise NotAllowed(call.action, parameter.name, None, f"{call.action} is not possible: {value} is no integer")
            if parameter.sort in self._defined and value not in state.universes[parameter.sort]:
                what = f"{value} is no {name_of(parameter.sort)}"
                raise NotAllowed(call.action, parameter.name, None, f"{call.action} is not possible: {what}")
        for guard, holds in enabled(action, state, arguments).items():
            if holds is False:
                why = f"{call.action} is not possible: its guard {guard} does not hold"
                raise NotAllowed(call.action, guard, None, why, call)
            # A guard that is unknown might be false, so it rejects the step, too.
            if holds is not True:
                raise Undetermined(call, guard, self._list_unmapped(action.guards[guard], step, call))
        return after(action, state, arguments)

    def _list_unmapped(self, guard: Formula, step: Abstract, call: Call) -> list[Symbol]:
        """Return the symbols without any value that a guard reads, also through the actions before its call."""
        read = {*symbols_of(guard)}
        earlier = [self._actions[each.action].updates for each in step.calls[: step.calls.index(call)]]
        for updates in reversed(earlier):
            read |= {source for symbol in read & updates.keys() for source in symbols_of(updates[symbol].body)}
        mapped = {*chain(self._world.rigid, self._world.values, *earlier), *step.mapped}
        return sorted(read - mapped, key=lambda symbol: symbol.name)

    def _require_known(self, step: Abstract, state: Structure, done: Sequence[str]) -> None:
        """Compare the local state after the step with the result of the actions. All else must be as it was before."""
        changed = {symbol for name in done for symbol in self._actions[name].updates}
        for relation, tuples in step.after.true.items():
            if relation in changed or tuples != step.before.true.get(relation):
                self._require(relation, _subtract(tuples, state.true[relation]), "true", done)
        for relation, prefixes in step.after.closed.items():
            if relation in changed or not step.before.agrees_on(step.after, relation):
                possible = (at for prefix in prefixes for at in _select_by_prefix(prefix, state.possible[relation]))
                self._require(relation, _subtract(possible, step.after.true.get(relation, NONE)), "false", done)
        for function, values in step.after.values.items():
            if function in changed or values != step.before.values.get(function):
                computed = state.values[function]
                self._require(function, {at for at, value in values.items() if computed.get(at) != value}, "another value", done)

    def _require_claims(self, claims: Facts, state: Structure, done: Sequence[str]) -> None:
        """Check that the facts implied by the local state and the sent messages hold after the actions."""
        for relation, arguments in claims:
            if arguments not in state.true[relation]:
                self._require(relation, {arguments}, "counted on or told", done)

    def _require(self, symbol: Symbol, wrong: Tuples, expected: str, done: Sequence[str]) -> None:
        if wrong and symbol not in self._ignoring:
            # The order of a set depends on the hash seed, and the message must be the same in every run.
            arguments = ", ".join(map(str, min(wrong, key=str)))
            what = f"{symbol.name}({arguments}) is {expected} afterwards"
            raise NotAllowed(done[-1] if done else None, None, symbol, f"{what}, but {_describe_actions(done)}")

    # ---- knowledge as a structure

    def build_structure(self, step: Abstract) -> Structure:
        """Return what is known before a step."""
        before = self._build_local_structure(step.before)
        implied: dict[Relation, Tuples] = {}
        for relation, arguments in step.given:
            implied.setdefault(relation, set(before.true[relation])).add(arguments)
        universes = {**before.universes, **step.elements}
        contents = {function: {**values, **before.values.get(function, {})} for function, values in step.values.items()}
        about = chain.from_iterable(self._about[sort] for sort in step.elements)
        possible = {each: self._make_possible_tuples(each, step.before, universes) for each in about}
        return Structure(universes, {**before.true, **implied}, {**before.possible, **possible}, {**before.values, **contents})

    def _build_local_structure(self, known: Known) -> Structure:
        """Return the part of the structure that does not depend on the received message. Many steps share it."""
        if known not in self._befores:
            nothing = self._nothing
            true = {**nothing.true, **known.true, **self._rigid}
            closed = {relation: self._make_possible_tuples(relation, known, nothing.universes) for relation in known.closed}
            values = {function: {**nothing.values[function], **assigned} for function, assigned in known.values.items()}
            possible = {**nothing.possible, **closed}
            self._befores[known] = Structure(nothing.universes, true, possible, {**nothing.values, **values})
        return self._befores[known]

    def _build_unknown_structure(self, specification: Specification) -> Structure:
        """Return the structure in which only the facts of the world are known."""
        symbols = [symbol for symbol in specification.symbols if symbol.rigid or not symbol.ghost]
        universes = {**dict.fromkeys(specification.sorts, ()), **self._world.universes}
        relations = [symbol for symbol in symbols if isinstance(symbol, Relation)]
        return Structure(
            universes,
            {**dict.fromkeys(relations, NONE), **self._rigid},
            {**{relation: self._make_possible_tuples(relation, Known(), universes) for relation in relations}, **self._rigid},
            {symbol: dict(self._world.values.get(symbol, {})) for symbol in symbols if isinstance(symbol, Function)},
        )

    def _make_possible_tuples(self, relation: Relation, known: Known, universes: Mapping[Sort, Sequence[Any]]) -> Open:
        elements = [universes[sort] for sort in relation.sorts]
        return Open(elements, known.true.get(relation, NONE), known.closed.get(relation, NONE))

    def _is_fixed(self, *symbols: Symbol) -> bool:
        """Return whether the elements of the symbols' sorts are the same in all steps."""
        return all(sort in self._world.universes for symbol in symbols for sort in symbol.sorts)


def _add_definitions(specification: Specification, world: World) -> World:
    given = Structure.known(world.universes, dict(world.rigid), {})
    whole = add_definitions(specification.definitions.values(), given)
    return World(whole.universes, whole.true, {**world.values, **whole.values})


def _bind(action: Action, call: Call) -> dict[Variable, Any]:
    """Return the values of an action's parameters. A call omits those that only history variables read."""
    given = dict(call.arguments)
    return {parameter: given[parameter.name] for parameter in action.parameters if parameter.name in given}


def _subtract(found: Iterable[Tuple], known: Container[Tuple]) -> Tuples:
    return {at for at in found if at not in known}


def _select_by_prefix(prefix: Tuple, tuples: AbstractSet[Tuple]) -> Iterable[Tuple]:
    """Return the tuples with this prefix."""
    if isinstance(tuples, Lazily):
        return tuples.matching(dict(enumerate(prefix)))
    return (at for at in tuples if at[: len(prefix)] == prefix)


def _find_untrue_axiom(axioms: Mapping[str, Formula], state: Structure) -> str | None:
    return next((name for name, formula in axioms.items() if evaluate(formula, state) is not True), None)


def erase_ghosts(action: Action) -> Action:
    """Return the action as implementations must satisfy it, without history variables."""
    erased = Action(action.name, action.parameters, action.says)
    ghost_guards = find_ghost_guards(action)
    erased.guards = {name: guard for name, guard in action.guards.items() if name not in ghost_guards}
    erased.updates = {symbol: update for symbol, update in action.updates.items() if not symbol.ghost}
    return erased


def find_ghost_guards(action: Action) -> set[str]:
    """Return the guards that read history variables. An invariant must ensure that a suitable history exists."""
    return {name for name, guard in action.guards.items() if has_ghosts(guard)}


def has_ghosts(formula: Formula) -> bool:
    """Return whether a formula contains history variables."""
    return any(symbol.ghost and not symbol.rigid for symbol in symbols_of(formula))


def _describe_actions(done: Sequence[str]) -> str:
    return f"not by {', '.join(done)}" if done else "no action explains it"
