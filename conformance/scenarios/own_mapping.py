"""Loads a user's refinement mapping for `kubeproof explore --refines FILE.py[:NAME]`.

The mapping is a function `mapping(components, messages)`. For a state of the model, it returns a dict with the elements of each
sort and the value of each symbol of a specification. This module validates that dict, and converts it for the check in
refinement/whole.py.

Such a file is a program, so only the command line and the configuration can name it, not a scenario file.
"""

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager, redirect_stdout
from fractions import Fraction
from itertools import product
from typing import Any

from kubeproof.conformance.explore.own_file import File, shorten_value
from kubeproof.conformance.explore.plain import GlobalState
from kubeproof.conformance.proofs.custom_file import SpecificationFile, choose_specification, split_name
from kubeproof.conformance.refinement.whole import StateMapping
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.logic.definitions import Majorities, Universes, add_definitions
from kubeproof.models.logic.formulas import Apply, Element, Function, Real, Relation, Sort, Symbol
from kubeproof.models.logic.mistakes import Mistake, require_well_formed
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.typed_store import Design

MODULE = "kubeproof_own_mapping"
DEFAULT_NAME = "mapping"


def has_design(name: str) -> bool:
    """Return whether FILE.py[:NAME] stands for a design, and not for a mapping. Raises InvalidInput."""
    path, chosen = split_name(name)
    with redirect_stdout(sys.stderr), File(path, MODULE).import_temporarily() as module:
        if (chosen or DEFAULT_NAME) in vars(module):
            return isinstance(vars(module)[chosen or DEFAULT_NAME], Design)
        return any(isinstance(value, Design) for value in vars(module).values())


@contextmanager
def import_mapping(name: str) -> Iterator[StateMapping]:
    """Import the function, and the one specification that its file declares or imports. Mistakes are InvalidInput."""
    path, chosen = split_name(name)
    file = File(path, MODULE)
    with redirect_stdout(sys.stderr), file.import_temporarily() as module:
        function = vars(module).get(chosen or DEFAULT_NAME)
        code = getattr(function, "__code__", None)
        if function is None or code is None:
            raise file.make_error(f"expected a function {chosen or DEFAULT_NAME}(components, messages)", line=1)
        if code.co_argcount - len(function.__defaults__ or ()) != 2:
            raise file.make_error(f"{code.co_name}: expected the parameters components and messages", line=code.co_firstlineno)
        spec = choose_specification(file, vars(module), None)
        try:
            require_well_formed(spec)
        except Mistake as mistake:
            raise SpecificationFile(file, vars(module), spec).explain(mistake) from None

        def reject(problem: str) -> InvalidInput:
            return file.make_error(f"{code.co_name}: {problem}", line=code.co_firstlineno)

        def abstract(state: GlobalState) -> Structure:
            return _Reader(spec, reject).read(function(state.locals, tuple(sent.message for sent in state.messages)))

        yield StateMapping(spec, abstract)


class _Reader:
    """Checks what a mapping returns: a dict with the elements of each sort, and the value of each symbol."""

    def __init__(self, spec: Specification, reject: Callable[[str], InvalidInput]) -> None:
        self._spec = spec
        self._reject = reject
        self._universes: Universes = {}

    def read(self, given: object) -> Structure:
        """Return the state that the dict describes."""
        if not isinstance(given, Mapping):
            raise self._reject(
                f"expected a dict with each sort and symbol of {self._spec.name}, got {shorten_value(repr(given))}"
            )
        # `constant` returns a term, which stands for its symbol.
        values = {key.symbol if isinstance(key, Apply) else key: value for key, value in given.items()}
        sorts = self._spec.list_free_sorts()
        defined = self._spec.list_defined_symbols()
        symbols = [symbol for symbol in self._spec.symbols if symbol not in defined]
        missing = [sort.__name__ for sort in sorts if sort not in values]
        missing += [symbol.name for symbol in symbols if symbol not in values]
        if missing:
            raise self._reject(f"expected also these sorts and symbols as keys: {', '.join(missing)}")
        universes = {sort: self._read_elements(sort, values[sort]) for sort in sorts}
        state = add_definitions(self._spec.definitions.values(), Structure.known(universes, {}, {}))
        self._universes = state.universes
        for symbol in symbols:
            if isinstance(symbol, Relation):
                state.true[symbol] = self._read_tuples(symbol, values[symbol])
            elif isinstance(symbol, Function):
                state.values[symbol] = self._read_values(symbol, values[symbol])
        return state

    def _read_elements(self, sort: Sort, given: object) -> tuple[Any, ...]:
        elements = tuple(given) if isinstance(given, Iterable) else ()
        kinds = {type(element) for element in elements}
        if kinds != {int} and (sort.ordered or kinds != {str}):
            expected = "integers" if sort.ordered else "integers or strings"
            raise self._reject(f"{sort.__name__}: expected one or more {expected}, got {shorten_value(repr(given))}")
        return tuple(sorted(set(elements)))

    def _read_tuples(self, relation: Relation, given: object) -> set[tuple[Any, ...]]:
        if not relation.sorts and isinstance(given, bool):
            return {()} if given else set()
        if not relation.sorts or not isinstance(given, Iterable) or isinstance(given, Mapping | str):
            expected = "a set of those for which it holds" if relation.sorts else "a bool"
            raise self._reject(f"{relation.name}: expected {expected}, got {shorten_value(repr(given))}")
        return {self._read_arguments(relation, arguments) for arguments in given}

    def _read_values(self, function: Function, given: object) -> dict[tuple[Any, ...], Any]:
        if not function.sorts:
            return {(): self._read_element(function, function.result, given)}
        if not isinstance(given, Mapping):
            raise self._reject(f"{function.name}: expected a dict from arguments to values, got {shorten_value(repr(given))}")
        values = {
            self._read_arguments(function, at): self._read_element(function, function.result, value)
            for at, value in given.items()
        }
        for at in product(*(self._universes[sort] for sort in function.sorts)):
            if at not in values:
                raise self._reject(f"{function.name}: expected a value for {', '.join(map(repr, at))}")
        return values

    def _read_arguments(self, symbol: Symbol, given: object) -> tuple[Any, ...]:
        arguments = given if isinstance(given, tuple) else (given,)
        if len(arguments) != len(symbol.sorts):
            raise self._reject(f"{symbol.name}: expected arguments ({symbol.signature()}), got {shorten_value(repr(given))}")
        return tuple(self._read_element(symbol, sort, argument) for sort, argument in zip(symbol.sorts, arguments, strict=True))

    def _read_element(self, symbol: Symbol, sort: Sort, given: object) -> Hashable:
        definition = self._spec.definitions.get(sort)
        if isinstance(given, Apply) and definition is not None and given.symbol in definition.symbols:
            return given.symbol.name
        if isinstance(given, frozenset | set) and isinstance(definition, Majorities):
            given = next((majority for majority in self._universes[sort] if {*majority} == given), given)
        is_whole = isinstance(symbol, Function) and symbol.whole
        if sort is Real and isinstance(given, int if is_whole else int | Fraction):
            return Fraction(given)
        if sort is Real or isinstance(given, Element) or given not in self._universes[sort]:
            raise self._reject(f"{symbol.name}: expected an element of {sort.__name__}, got {shorten_value(repr(given))}")
        return given
