"""Resolves the names in logs against a specification, and collects the elements and the initial values that they give."""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import chain, filterfalse
from typing import Any, NamedTuple, TypeGuard

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.compiler import simplify_number
from kubeproof.conformance.validation.evaluation.majorities import AllMajorities, require_majorities
from kubeproof.conformance.validation.evaluation.tables import OPEN, Cell, Place, Rows, Universes
from kubeproof.conformance.validation.events import Event, Header, Log, Named
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.booleans import Boolean
from kubeproof.models.logic.definitions import Definition, Enumeration, Majorities, Majority
from kubeproof.models.logic.formulas import Function, Integer, Quantified, Real, Relation, Sort, Symbol, name_of
from kubeproof.models.logic.rewriting import symbols_of, walk
from kubeproof.models.logic.specification import MEMBERS_MAX, Specification

NUMBER_LENGTH_MAX = 400
"""Longer texts are not converted to numbers, which takes quadratic time."""


class Facts(NamedTuple):
    """What is known about one state."""

    values: dict[Cell, Any]
    sets: dict[Cell, Rows]
    """All true tuples of a relation that start with a prefix."""

    def covers(self, symbol: Symbol, place: Place) -> bool:
        """Return whether the facts give the value at a place."""
        return (symbol, place) in self.values or any((symbol, place[:length]) in self.sets for length in range(len(place)))

    def list_symbols(self) -> list[Symbol]:
        """Return the symbols that the facts are about."""
        return [*dict.fromkeys(symbol for symbol, _ in (*self.values, *self.sets))]


NO_FACTS = Facts({}, {})


class Observation(NamedTuple):
    """An event in the terms of the specification."""

    event: Event
    action: Action | None
    given: tuple[int, ...]
    """The positions of the parameters that the event gives."""
    arguments: Place
    """Their values."""
    facts: Facts = NO_FACTS
    framed: frozenset[Symbol] = frozenset()
    """The symbols that change only where the facts give a value."""

    @property
    def is_determined(self) -> bool:
        """Whether at most one step can fit it."""
        return len(self.given) == len(self.action.parameters) if self.action else not self.event.step


class InitialValues:
    """The values that a trace gives for its first state. The first value that is given for a cell counts."""

    def __init__(self) -> None:
        self.values: dict[Symbol, dict[Place, Any]] = defaultdict(dict)
        self.closed: dict[Symbol, set[Place]] = defaultdict(set)
        """The prefixes under which a relation has no further tuples."""

    def get(self, symbol: Symbol, place: Place) -> Any:
        """Return a value, or OPEN."""
        value = self.values[symbol].get(place, OPEN)
        closed = self.closed[symbol]
        if value is OPEN and closed and any(place[:length] in closed for length in range(len(place))):
            return False
        return value

    def add(self, symbol: Symbol, place: Place, value: Any) -> bool:
        """Add a value, and return whether it agrees with the earlier ones."""
        known = self.get(symbol, place)
        if known is OPEN:
            self.values[symbol][place] = value
        return known is OPEN or known == value

    def extend(self, cells: Mapping[Cell, Any]) -> InitialValues:
        """Return a copy with more values."""
        copy = InitialValues()
        copy.values.update({symbol: dict(values) for symbol, values in self.values.items()})
        copy.closed = self.closed
        for (symbol, place), value in cells.items():
            copy.add(symbol, place, value)
        return copy


@dataclass(frozen=True, slots=True)
class Trace:
    """The logs of one run, without a common order, and what their headers say."""

    spec: Specification
    origin: Header
    """Where messages about the first state point."""
    universes: Universes
    initial: InitialValues
    logs: Sequence[Sequence[Observation]] = ()
    hidden: Sequence[Action] = ()
    gap: int | None = None
    actions: Sequence[Action] = ()
    """The actions that a run may take."""
    spare: Universes = field(default_factory=dict)
    """The elements that only `sorts` names."""
    listed: frozenset[Sort] = frozenset()
    """The sorts of which a header lists elements."""
    minority: tuple[Event, str] | None = None
    """The first event with a set that should be a majority and is none, and the reason."""

    def list_candidates(self, sort: Sort) -> Iterable[Any]:
        """Return the elements for an open value. Spare ones come first, as a constant such as `absent` is mostly one of them."""
        spare = self.spare.get(sort, ())
        return chain(spare, filterfalse({*spare}.__contains__, self.universes[sort]))

    def list_open_sorts(self) -> list[Sort]:
        """Return the sorts whose elements are neither defined, nor the members of majorities."""
        members = {each.among for each in self.spec.definitions.values() if isinstance(each, Majorities)}
        return [sort for sort in self.spec.list_free_sorts() if sort not in members]

    @property
    def has_many_majorities(self) -> bool:
        """Whether they are too many to list."""
        return any(len(each.members) > MEMBERS_MAX for each in self.universes.values() if isinstance(each, AllMajorities))

    @property
    def length(self) -> int:
        """The number of events."""
        return sum(map(len, self.logs))

    @property
    def is_determined(self) -> bool:
        """Whether at most one sequence of steps can explain it."""
        return len(self.logs) == 1 and not self.hidden and all(observation.is_determined for observation in self.logs[0])


def resolve_trace(spec: Specification, logs: Iterable[Log], *, takes_any_action: bool = False) -> Trace:
    """Read logs, of which one at least has a line. Raises InvalidInput for what does not fit the specification.

    With `takes_any_action` the logs need no event, because the steps are yet to be chosen.
    """
    resolver = _Resolver(spec)
    resolved = [[*resolver.read_log(log)] for log in logs]
    named = {observation.action for log in resolved for observation in log if observation.event.step}
    actions = [*spec.actions.values()]
    if None not in named and not takes_any_action:
        actions = [action for action in actions if action in named or action in resolver.hidden]
    if not any(resolved) and not takes_any_action:
        raise InvalidInput(resolver.origin.file, None, "expected a line with `action` or `state`, but the trace has no event")
    resolver.complete_enumerations()
    spec = resolver.choose_quorums(is_generated=takes_any_action)
    universes = resolver.list_universes(spec, actions)
    for symbol in spec.symbols:
        if is_constant(symbol) and symbol.name in resolver.list_elements(symbol.result) and symbol not in resolver.left_to_axioms:
            resolver.initial.add(symbol, (), symbol.name)
    hidden = [*resolver.hidden] if resolver.gap != 0 else []
    unordered = [sort for sort in spec.list_free_sorts() if not sort.ordered]
    spare = {sort: sorted(resolver.declared[sort] - resolver.elements[sort], key=str) for sort in unordered}
    listed = frozenset(sort for sort, declared in resolver.declared.items() if declared)
    events = [*filter(None, resolved)]
    minority = resolver.find_minority(universes)
    return Trace(
        spec, resolver.origin, universes, resolver.initial, events, hidden, resolver.gap, actions, spare, listed, minority
    )


def resolve_facts(spec: Specification, state: Named, universes: Universes) -> Facts:
    """Read values of these elements that are written like the `state` of an event. Raises ValueError."""
    facts = Facts({}, {})
    resolver = _Resolver(spec)
    resolver.read_state("state", state, facts)
    for sort, elements in resolver.elements.items():
        known = universes[sort]
        if isinstance(known, AllMajorities):
            if others := {element for element in elements if element not in known}:
                raise ValueError(f"{name_of(sort)}: {known.explain_minority(min(others, key=str))}")
        elif others := elements.difference(known):
            raise ValueError(f"{name_of(sort)}: {explain_unknown_value(str(min(others)), map(str, universes[sort]))}")
    return facts


def is_constant(symbol: Symbol) -> TypeGuard[Function]:
    """Return whether a symbol stands for one element or number throughout a run."""
    return isinstance(symbol, Function) and symbol.rigid and not symbol.sorts


class _Resolver:
    """Its methods raise ValueError with the field and the expectation, to which `read_log` adds the line."""

    def __init__(self, spec: Specification) -> None:
        self.spec = spec
        self.origin = Header("", None)
        self.elements: dict[Sort, set[Any]] = {sort: set() for sort in spec.sorts if sort is not Real}
        self.declared: dict[Sort, set[Any]] = {sort: set() for sort in self.elements}
        """Those under `sorts`. They are in `elements` only if something else names them."""
        self.left_to_axioms: set[Symbol] = set()
        """Constants that get an element of their name, but need not be it."""
        self.initial = InitialValues()
        self.hidden: dict[Action, None] = {}
        self.gap: int | None = None
        self._symbols = {symbol.name: symbol for symbol in spec.symbols}
        self._mutable = frozenset(symbol for symbol in spec.symbols if not symbol.rigid and not symbol.ghost)
        self._defined = spec.list_defined_symbols()
        self._record: Header | Event = self.origin
        self._sets: dict[tuple[Sort, Majority], Header | Event] = {}
        """Each set that stands for a quorum, with the first line that has it."""
        self._definitions: dict[Sort, Definition] = {**spec.definitions, **spec.quorum_systems}
        self._types = {sort: int if sort.ordered else str for sort in self.elements if sort not in self._definitions}
        """The type of the values that are elements as they stand."""
        for sort, definition in spec.definitions.items():
            if isinstance(definition, Enumeration):
                self.declared[sort].update(definition.list_elements({}))
        self._shapes: dict[tuple[Any, ...], tuple[tuple[int, ...], list[tuple[str, Sort]]]] = {}

    def read_log(self, log: Log) -> Iterator[Observation]:
        for record in log:
            if not self.origin.file:
                self.origin = Header(record.file, None)
            self._record = record
            try:
                if isinstance(record, Event):
                    yield self._read_event(record)
                else:
                    self._read_header(record)
            except ValueError as error:
                label = f"{record.label}: " if record.label else ""
                raise InvalidInput(record.file, record.line, f"{label}{error}") from None

    def list_elements(self, sort: Sort) -> set[Any]:
        return set() if sort is Real else self.elements[sort] | self.declared[sort]

    def complete_enumerations(self) -> None:
        """If all elements of a sort are named after constants, give its other constants elements, too.

        Otherwise a phase that never occurs would be taken for one that does, and a guard that waits for it would be true.
        """
        in_axioms = {symbol for axiom in self.spec.axioms.values() for symbol in symbols_of(axiom.formula)}
        for sort in self.spec.list_free_sorts():
            constants = [symbol for symbol in self.spec.symbols if is_constant(symbol) and symbol.result is sort]
            elements = self.list_elements(sort)
            if elements and elements <= {symbol.name for symbol in constants}:
                missing = [symbol for symbol in constants if symbol.name not in elements and not self.initial.values[symbol]]
                self.declared[sort].update(symbol.name for symbol in missing)
                self.left_to_axioms.update(in_axioms.intersection(missing))

    def choose_quorums(self, *, is_generated: bool) -> Specification:
        """Return the specification for this trace. A sort of quorums has all majorities, unless the trace names its own."""
        spec = self.spec
        for sort, definition in self._definitions.items():
            if not isinstance(definition, Majorities):
                continue
            member = definition.member
            elements = self.list_elements(sort)
            is_given = bool(self.initial.values[member] or self.initial.closed[member])
            if not is_given and all(isinstance(element, Majority) for element in elements):
                spec = replace(spec, definitions={**spec.definitions, sort: definition})
                continue
            for quorum in (element for element in elements if isinstance(element, Majority)):
                for node in self.list_elements(definition.among):
                    self.initial.add(member, (node, quorum), node in quorum)
            if sort in spec.definitions or not (is_given or is_generated):
                spec = require_majorities(spec, definition)
        return spec

    def find_minority(self, universes: Universes) -> tuple[Event, str] | None:
        """Return the first event with a set that is no majority. Raises InvalidInput if a header has one."""
        for (sort, members), record in self._sets.items():
            known = universes[sort]
            if isinstance(known, AllMajorities) and members not in known:
                if isinstance(record, Event):
                    return record, known.explain_minority(members)
                raise InvalidInput(record.file, record.line, known.explain_minority(members))
        return None

    def list_universes(self, spec: Specification, actions: Sequence[Action]) -> Universes:
        """Return the elements of each sort. A sort that neither the trace nor the actions need gets one, as logic demands."""
        needed = {parameter.sort for action in actions for parameter in action.parameters}
        for action in actions:
            quantifiers = [part for part in walk(action.guard()) if isinstance(part, Quantified)]
            needed.update(variable.sort for quantifier in quantifiers for variable in quantifier.variables)
        majorities = [definition for definition in spec.definitions.values() if isinstance(definition, Majorities)]
        needed.update(definition.among for definition in majorities if definition.sort in needed)
        universes: dict[Sort, Sequence[Any]] = {}
        for sort in self.elements:
            if isinstance(spec.definitions.get(sort), Majorities):
                continue
            elements = self.list_elements(sort)
            if not elements and sort in needed:
                example = json.dumps({"sorts": {name_of(sort): [0, 1] if sort.ordered else ["a", "b"]}})
                raise InvalidInput(
                    self.origin.file, None, f"expected some {name_of(sort)}: list them in a header, as in {example}"
                )
            universes[sort] = sorted(elements, key=None if sort.ordered else str) or [0 if sort.ordered else name_of(sort)]
        for definition in majorities:
            universes[definition.sort] = AllMajorities(definition, universes[definition.among])
        return universes

    def _read_header(self, header: Header) -> None:
        sorts = {name_of(sort): sort for sort in self.elements}
        for name, elements in header.sorts.items():
            sort = _look_up("sorts", name, sorts)
            if not isinstance(elements, list | tuple | range):
                raise ValueError(f"sorts.{name}: expected a list, got {_show(elements)}")
            named = {*self.elements[sort]}
            self.declared[sort].update(self._read_element(f"sorts.{name}", sort, element) for element in elements)
            self.elements[sort] = named
        for name in header.hidden:
            self.hidden[_look_up("hidden", name, self.spec.actions)] = None
        if header.gap is not None:
            if self.gap not in (None, header.gap):
                raise ValueError(f"gap: expected {self.gap}, as in an earlier header, got {header.gap}")
            self.gap = header.gap
        facts = Facts({}, {})
        self.read_state("initial", header.initial, facts)
        if header.initial:
            self.origin = header
        for cell, value in facts.values.items():
            if not self.initial.add(*cell, value):
                raise ValueError(f"initial.{cell[0].name}: expected the values that an earlier line gives")
        for (symbol, prefix), rows in facts.sets.items():
            earlier = [place for place, value in self.initial.values[symbol].items() if value and place[: len(prefix)] == prefix]
            if not self._close(symbol, prefix, rows) or not rows.keys() >= {*earlier}:
                raise ValueError(f"initial.{symbol.name}: expected the values that an earlier line gives")

    def _close(self, symbol: Symbol, prefix: Place, rows: Rows) -> bool:
        agreements = [self.initial.add(symbol, row, True) for row in rows]
        self.initial.closed[symbol].add(prefix)
        return all(agreements)

    def _read_event(self, event: Event) -> Observation:
        if not event.step and event.action is not None:
            raise ValueError("action: expected none with `step`: false")
        if event.action is None:
            if event.args:
                raise ValueError("args: expected an action to which they belong")
            action = None
            given: tuple[int, ...] = ()
            arguments: Place = ()
        else:
            action = self.spec.actions.get(event.action) or _look_up("action", event.action, self.spec.actions)
            given, parameters = self._shapes.get((action, *event.args)) or self._add_shape(action, event.args)
            arguments = tuple([self._read_element(name, sort, event.args[name], "args.") for name, sort in parameters])
        if not (event.state or event.changed or event.unchanged):
            return Observation(event, action, given, arguments)
        facts = Facts({}, {})
        self.read_state("state", event.state, facts)
        if event.changed:
            self.read_state("changed", event.changed, facts)
        self._move_rigid_facts(facts)
        if not (event.changed or event.unchanged):
            return Observation(event, action, given, arguments, facts)
        return Observation(event, action, given, arguments, facts, self._read_frame(event))

    def _add_shape(self, action: Action, names: Iterable[str]) -> tuple[tuple[int, ...], list[tuple[str, Sort]]]:
        positions = {parameter.name: position for position, parameter in enumerate(action.parameters)}
        given = tuple(sorted(_look_up(f"args of {action.name}", name, positions) for name in names))
        shape = (given, [(action.parameters[position].name, action.parameters[position].domain) for position in given])
        self._shapes[action, *names] = shape
        return shape

    def _read_frame(self, event: Event) -> frozenset[Symbol]:
        framed = frozenset([self._symbols[name] for name in event.changed])
        if event.unchanged is True:
            return framed | self._mutable.difference(self._symbols[name] for name in event.state)
        if event.unchanged:
            if both := [name for name in event.unchanged if name in event.state or name in event.changed]:
                raise ValueError(f"unchanged: expected no symbol of `state` or `changed`, got {both[0]}")
            return framed.union(_look_up("unchanged", name, self._symbols) for name in event.unchanged)
        return framed

    def _move_rigid_facts(self, facts: Facts) -> None:
        """Make them initial values. One that contradicts an earlier one stays with its event, which no step then explains."""
        for symbol, place in [cell for cell in facts.values if cell[0].rigid]:
            if self.initial.add(symbol, place, facts.values[symbol, place]):
                del facts.values[symbol, place]
        for (symbol, prefix), rows in facts.sets.items():
            if symbol.rigid:
                self._close(symbol, prefix, rows)

    def read_state(self, field_: str, state: Named, facts: Facts) -> None:
        for name, value in state.items():
            symbol = self._symbols.get(name) or _look_up(field_, name, self._symbols)
            try:
                self._read_values(symbol, (), value, facts)
            except ValueError as error:
                raise ValueError(f"{field_}.{error}") from None

    def _read_values(self, symbol: Symbol, prefix: Place, value: Any, facts: Facts) -> None:
        if len(prefix) == len(symbol.sorts):
            if isinstance(symbol, Function):
                value = self._read_element(symbol.name, symbol.domain, value)
                if symbol in self._defined and value != symbol.name:
                    raise ValueError(f"{symbol.name}: expected {symbol.name}, as it is a value of an enumeration, got {value}")
            elif not isinstance(value, bool):
                raise ValueError(f"{symbol.name}: expected true or false, got {_show(value)}")
            if facts.values.setdefault((symbol, prefix), value) != value:
                raise ValueError(f"{symbol.name}: expected one value for each place, got two")
            return
        sorts = symbol.sorts[len(prefix) :]
        if isinstance(value, dict):
            for key, inner in value.items():
                self._read_values(symbol, (*prefix, self._read_element(symbol.name, sorts[0], key)), inner, facts)
        elif isinstance(symbol, Relation) and isinstance(value, list | tuple):
            rows = dict.fromkeys([prefix + self._read_row(symbol, sorts, row) for row in value])
            if facts.sets.setdefault((symbol, prefix), rows) != rows:
                raise ValueError(f"{symbol.name}: expected one list of its tuples, got two")
        else:
            or_list = ", or a list of the true tuples" if isinstance(symbol, Relation) else ""
            raise ValueError(
                f"{symbol.name}: expected an object with a key for each {name_of(sorts[0])}{or_list}, got {_show(value)}"
            )

    def _read_row(self, symbol: Symbol, sorts: Sequence[Sort], row: Any) -> Place:
        field_ = symbol.name
        definition = self._definitions.get(sorts[0])
        is_set = len(sorts) == 1 and isinstance(definition, Majorities) and symbol is not definition.member
        elements = row if isinstance(row, list | tuple) and not is_set else [row]
        if len(elements) != len(sorts):
            raise ValueError(f"{field_}: expected tuples [{', '.join(map(name_of, sorts))}], got {_show(row)}")
        return tuple([self._read_element(field_, sort, element) for sort, element in zip(sorts, elements, strict=True)])

    def _read_element(self, field_: str, sort: Sort, value: Any, within: str = "") -> Any:
        if type(value) is self._types.get(sort):
            self.elements[sort].add(value)
            return value
        is_special = sort is Integer or sort in self._definitions
        if is_special and (special := self._read_special(f"{within}{field_}", sort, value)) is not None:
            return special
        if sort is Real or sort.ordered:
            element = value if type(value) is int else _read_number(value)
            if sort is Real and element is not None:
                return element
            if not isinstance(element, int):
                expected = "a number" if sort is Real else f"an integer for the ordered sort {name_of(sort)}"
                raise ValueError(f"{within}{field_}: expected {expected}, got {_show(value)}")
        elif isinstance(value, str):
            element = value  # type: ignore[assignment]
        elif isinstance(value, int):
            element = json.dumps(value)  # type: ignore[assignment]
        else:
            raise ValueError(f"{within}{field_}: expected a string or an integer as {name_of(sort)}, got {_show(value)}")
        self.elements[sort].add(element)
        return element

    def _read_special(self, field_: str, sort: Sort, value: Any) -> Any:
        """Return an integer, a value of an enumeration, or a set of members. The name of a quorum gives None."""
        if sort is Integer:
            number = value if type(value) is int else _read_number(value)
            if not isinstance(number, int):
                raise ValueError(f"{field_}: expected an integer, got {_show(value)}")
            return number
        if sort is Boolean:
            if not isinstance(value, bool):
                raise ValueError(f"{field_}: expected true or false, got {_show(value)}")
            return value
        definition = self._definitions[sort]
        if isinstance(definition, Enumeration):
            name = value if isinstance(value, str) else _show(value)
            if name not in self.declared[sort]:
                raise ValueError(f"{field_}: {explain_unknown_value(shortened(name), definition.list_elements({}))}")
            return name
        if isinstance(value, str) and value.startswith("{") and value.endswith("}"):  # as a key, and in ITF
            value = value[1:-1].split(", ") if value != "{}" else []
        if not isinstance(value, list | tuple | set | frozenset):
            return None
        members = Majority(sorted({self._read_element(field_, definition.among, member) for member in value}))
        self.elements[sort].add(members)
        self._sets.setdefault((sort, members), self._record)
        return members


def _read_number(value: object) -> int | Fraction | None:
    """Convert a number, or a text such as "1/3". A float stands for its shortest decimal form, so 0.1 is a tenth."""
    if isinstance(value, str) and (len(value) > NUMBER_LENGTH_MAX or "e" in value.lower()):
        return None
    if isinstance(value, str) and value.isdecimal():  # The keys of JSON objects are text.
        return int(value)
    if not isinstance(value, str | float | Fraction):
        return None
    try:
        return simplify_number(Fraction(str(value)))
    except ValueError, ZeroDivisionError:
        return None


def _look_up[T](field_: str, name: str, known: Mapping[str, T]) -> T:
    if name not in known:
        raise ValueError(f"{field_}: {explain_unknown_value(shortened(str(name)), known)}")
    return known[name]


def _show(value: object) -> str:
    return shortened(json.dumps(value, default=str))
