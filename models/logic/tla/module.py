"""A specification as a TLA+ module, and a configuration with which TLC checks a small instance of it.

Rigid symbols are variables that never change, and not constants, so that TLC can try all their values.
"""

from collections.abc import Iterator, Mapping
from copy import copy
from typing import Any

from kubeproof.models.logic.actions import Action, sentence_of
from kubeproof.models.logic.definitions import Majority
from kubeproof.models.logic.formulas import TRUE, Formula, Function, Real, Relation, Symbol, Variable
from kubeproof.models.logic.rewriting import Update, closed
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.tla.expressions import Writer, write_string
from kubeproof.models.logic.tla.helpers import find_helpers
from kubeproof.models.logic.tla.instance import Instance
from kubeproof.models.logic.tla.layout import (
    AND,
    OR,
    annotate,
    choose_name,
    join,
    write_bullets,
    write_comment,
    write_definition,
    write_list,
    write_tuple,
)
from kubeproof.models.logic.tla.temporal import TheoremWriter, list_theorems, write_step
from kubeproof.models.logic.tla.values import InitialStates, write_value

STANDARD_MODULES = ("FiniteSets", "Integers", "Naturals", "Sequences")


class Module:
    """The two files for a specification. `namespace` has the names of its Python module, among which are its helpers."""

    def __init__(self, spec: Specification, namespace: Mapping[str, object], instance: Instance) -> None:
        self.name = choose_name(spec.name, STANDARD_MODULES)
        self._spec = spec
        self._instance = instance
        self._writer = Writer(spec, find_helpers(spec, namespace))
        self._names = self._writer.names
        self._initial = InitialStates.of(spec)
        self._sorts = spec.list_free_sorts()
        defined = spec.list_defined_symbols()
        self._rigid = [symbol for symbol in spec.symbols if symbol.rigid and symbol not in defined]
        self._mutable = [symbol for symbol in spec.symbols if not symbol.rigid]
        self._clocks = [symbol for symbol in self._mutable if isinstance(symbol, Function) and symbol.result is Real]
        self._needs_example = not instance.has_few_values(self._initial.free)

    def write_files(self) -> dict[str, str]:
        """Return the text of each file, by its name. Raises LanguageError for what TLC cannot express."""
        return {f"{self.name}.tla": self._write_module(), f"{self.name}.cfg": "\n".join(self._write_configuration()) + "\n"}

    def _write_module(self) -> str:
        sections = {
            "Initial states": [*self._write_initial_states()],
            "Actions": [*map(self._write_action, self._spec.actions.values()), *self._write_behaviours()],
            "Properties": [self._write_property(each) for each in self._spec.properties.values() if each.source],
            "Auxiliary invariants": [self._write_property(each) for each in self._spec.properties.values() if not each.source],
            "Liveness": TheoremWriter(self._writer).write(),
            f"The instance in {self.name}.cfg": [*self._write_instance()],
        }
        blocks = [
            f"---- MODULE {self.name} ----\n{write_comment(self._spec.sentence)}EXTENDS FiniteSets, Integers, TLC",
            *self._write_declarations(),
        ]
        for title, definitions in {"Helpers": [*self._writer.definitions.values()], **sections}.items():
            if definitions:
                blocks += [f"{'-' * 80}\n\\* {title}", *definitions]
        return "\n\n".join([*blocks, "====\n"])

    def _write_declarations(self) -> Iterator[str]:
        yield from _declare("CONSTANTS", {self._names[sort]: sentence_of(sort) for sort in self._sorts})
        for sort in self._sorts:
            if sort.ordered:
                yield f"ASSUME {self._names[sort]} \\subseteq Int"
        for sort, definition in self._spec.definitions.items():
            yield write_definition(self._names[sort], self._writer.write_elements(definition), sentence_of(sort))
        if Real in self._spec.sorts:
            yield "CONSTANT MaxNumber"
            yield write_definition("Real", "(-MaxNumber)..MaxNumber", "TLC has no real numbers, so a few integers replace them.")
        for block in _declare("VARIABLES", {self._names[symbol]: self._describe(symbol) for symbol in self._rigid}):
            yield write_comment("These never change. They are variables so that TLC can try all their values.") + block
            yield write_definition("rigid", write_list("<<", [self._names[symbol] for symbol in self._rigid], ">>"))
        yield from _declare("VARIABLES", {self._names[symbol]: self._describe(symbol) for symbol in self._mutable})
        yield write_definition("vars", write_list("<<", self._list_unchanged({}), ">>"))

    def _describe(self, symbol: Symbol) -> str:
        note = f"in {self._writer.write_type(symbol)}"
        if symbol.ghost:
            note += ", ghost"
        return f"{note}: {symbol.says}" if symbol.says else note

    def _list_unchanged(self, updates: Mapping[Symbol, Update]) -> list[str]:
        names = [self._names[symbol] for symbol in self._mutable if symbol not in updates]
        return [*names, "rigid"] if self._rigid else names

    def _write_initial_states(self) -> Iterator[str]:
        writer = self._writer
        defined = self._spec.list_defined_axioms()
        axioms = [
            write_comment(f"{axiom.name}: {axiom.because}") + writer.write_condition(axiom.formula, {})
            for axiom in self._spec.axioms.values()
            if axiom.name not in defined
        ]
        items = [*map(self._write_range, self._rigid)]
        if axioms:
            yield write_definition("Axioms", write_bullets(AND, axioms))
            items.append("Axioms")
        for symbol in self._mutable:
            if symbol in self._initial.defined:
                items.append(join(f"{self._names[symbol]} = ", write_value(writer, symbol, self._initial.defined[symbol], {})))
            else:
                items.append(self._write_range(symbol))
        items += (annotate(writer.write_condition(formula, {}), name) for name, formula in self._initial.conditions)
        yield write_definition("Init", write_bullets(AND, items))

    def _write_range(self, symbol: Symbol) -> str:
        return f"{self._names[symbol]} \\in {self._writer.write_type(symbol)}"

    def _write_action(self, action: Action) -> str:
        writer = self._writer
        scope = writer.bind(action.parameters, {})
        items = [annotate(writer.write_condition(guard, scope), name) for name, guard in action.guards.items()]
        for symbol, update in action.updates.items():
            items.append(join(f"{self._names[symbol]}' = ", write_value(writer, symbol, update, scope)))
        if unchanged := self._list_unchanged(action.updates):
            items.append(join("UNCHANGED ", write_tuple(unchanged)))
        head = writer.write_head(self._names[action], action.parameters, scope)
        return write_definition(head, write_bullets(AND, items), action.says)

    def _write_behaviours(self) -> Iterator[str]:
        steps = [write_step(self._writer, action, action.parameters, TRUE, {}) for action in self._spec.actions.values()]
        yield write_definition("Next", write_bullets(OR, steps))
        yield write_definition("Spec", "Init /\\ [][Next]_vars")

    def _write_property(self, claim: Property) -> str:
        if claim.kind is Kind.STEP:
            body = join("[][", self._writer.write(self._state_with_primes(claim), {}), "]_vars")
        else:
            body = self._writer.write(claim.formula(), {})
        return write_definition(self._names[claim.name], body, claim.sentence)

    def _state_with_primes(self, claim: Property) -> Formula:
        """Return a property of steps as a formula in which a primed copy of each symbol stands for its next value."""
        updates = {}
        for symbol in self._mutable:
            primed: Any = copy(symbol)
            self._names[primed] = f"{self._names[symbol]}'"
            variables = tuple(Variable("x", sort) for sort in symbol.sorts)
            updates[symbol] = Update(variables, primed(*variables))
        return closed(claim.variables, claim.across(updates))

    def _write_instance(self) -> Iterator[str]:
        if self._clocks:
            ranges = write_bullets(AND, [*map(self._write_range, self._clocks)])
            yield write_definition("Bounded", ranges, "TLC does not continue from a state with larger numbers.")
        if self._needs_example:
            values = [join(f"{self._names[symbol]} = ", self._write_example(symbol)) for symbol in self._initial.free]
            comment = "Init allows too many values to try them all. TLC starts from these, so it misses what needs others."
            yield write_definition("Example", write_bullets(AND, values), comment)
            yield write_definition("ExampleSpec", "Example /\\ Spec")

    def _write_example(self, symbol: Symbol) -> str:
        first = self._instance.first
        if isinstance(symbol, Relation):
            if not symbol.sorts:
                return "TRUE" if first.true[symbol] else "FALSE"
            return write_list("{", [self._write_elements(*place) for place in sorted(first.true[symbol])], "}")
        assert isinstance(symbol, Function)
        values = first.values[symbol]
        if not symbol.sorts:
            return self._write_elements(values[()])
        pairs = [f"{self._write_elements(*place)} :> {self._write_elements(values[place])}" for place in sorted(values)]
        return join("(", " @@\n".join(pairs), ")")

    def _write_elements(self, *elements: object) -> str:
        return write_tuple([*map(self._write_element, elements)])

    def _write_element(self, element: object) -> str:
        if isinstance(element, Majority):
            return write_list("{", [*map(self._write_element, element)], "}")
        if any(element == symbol.name for symbol in self._spec.list_defined_symbols()):
            return write_string(str(element))
        return f'"{choose_name(element, ())}"' if isinstance(element, str) else str(element)

    def _write_configuration(self) -> Iterator[str]:
        yield f"\\* A small instance of {self.name}.tla."
        yield f"SPECIFICATION {'ExampleSpec' if self._needs_example else 'Spec'}"
        yield "CHECK_DEADLOCK FALSE"
        for sort in self._sorts:
            elements = map(self._write_element, self._instance.first.universes[sort])
            yield f"CONSTANT {self._names[sort]} = {{{', '.join(elements)}}}"
        if Real in self._spec.sorts:
            yield f"CONSTANT MaxNumber = {self._instance.max_number}"
        if self._clocks:
            yield "CONSTRAINT Bounded"
        for claim in self._spec.properties.values():
            yield f"{'PROPERTY' if claim.kind is Kind.STEP else 'INVARIANT'} {self._names[claim.name]}"
        for theorem in list_theorems(self._spec):
            yield f"PROPERTY {self._names[theorem.name]}"


def _declare(keyword: str, notes: Mapping[str, str]) -> Iterator[str]:
    """Yield a declaration of the names with their comments, unless there are none."""
    lines = [keyword]
    for position, (name, note) in enumerate(notes.items(), 1):
        comma = "," if position < len(notes) else ""
        lines.append(annotate(f"  {name}{comma}", note))
    if notes:
        yield "\n".join(lines)
