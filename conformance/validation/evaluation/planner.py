"""Chooses the loops that find the values of variables for which a formula holds, like the plan of a join in a database.

An equation binds a variable. A relation that must hold supplies tuples from an index, and of two such relations the one with
fewer tuples does. Bounds on an ordered variable become a binary search. Only the remaining variables range over their sort.
A majority is chosen last, among the members that its conditions admit.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, islice, permutations
from operator import itemgetter
from typing import Any, NamedTuple, Protocol

from kubeproof.conformance.validation.evaluation.majorities import AllMajorities
from kubeproof.conformance.validation.evaluation.normal_form import list_conjuncts, normalize, propagate_literals
from kubeproof.conformance.validation.evaluation.tables import Place, SetTable, State
from kubeproof.models.logic.formulas import (
    And,
    Element,
    Equal,
    Expression,
    Formula,
    Holds,
    LessOrEqual,
    Not,
    Or,
    Quantified,
    Real,
    Variable,
    can_be,
    conjunction,
)
from kubeproof.models.logic.rewriting import free_variables, has_quantifier, substitute

SPLITS_MAX = 3
"""So often a plan may branch into cases. Each time multiplies the size of the source."""
LARGE_SORT = 32
"""For a sort with fewer elements, a sorted index or a choice of relations costs more than it saves."""

Unbound = dict[Variable, None]
"""The variables that still need a loop, in their order."""


class Writer(Protocol):
    """What a plan needs of the compiler."""

    state: State

    def write(self, expression: Expression) -> str: ...
    def write_tuple(self, terms: Iterable[Element]) -> str: ...
    def write_exists(self, variables: Sequence[Variable], body: Formula) -> str: ...
    def write_samples(self, variable: Variable, formula: Formula, unknown: Collection[Variable]) -> str: ...
    def refer_to(self, value: object) -> str: ...


class _Bound(NamedTuple):
    """One end of a range: the function that finds it in a sorted list, and the source of its value."""

    bisect: Callable[..., int]
    value: str


def plan_loops(
    writer: Writer,
    formula: Formula,
    variables: Iterable[Variable],
    outputs: Iterable[Variable],
    *,
    is_lazy: bool = False,
    witnesses: frozenset[Variable] = frozenset(),
) -> str:
    """Return the clauses of a comprehension over the variables, of which only the outputs are sure to be bound after them.

    If it `is_lazy`, the tables may change between two results, so it loops over copies of their tuples. For a majority among
    the `witnesses`, one value is enough.
    """
    return _Plan(writer, list_conjuncts(formula), dict.fromkeys(variables), {*outputs}, is_lazy, witnesses).write_clauses()


@dataclass(slots=True)
class _Plan:
    """The parts of a conjunction that are not tested yet, and the variables that are not bound yet."""

    writer: Writer
    parts: list[Formula]
    unbound: Unbound
    outputs: set[Variable]
    is_lazy: bool
    witnesses: frozenset[Variable]
    splits: int = SPLITS_MAX

    def write_clauses(self, first: Holds | None = None) -> str:
        """Return all clauses. The `first` loop may be prescribed."""
        self.unbound = dict(self.unbound)
        clauses = [self._look_up(first)] if first is not None else []
        clauses += self._test_ready_parts()
        while self.unbound:
            clauses += [self._bind(), *self._test_ready_parts()]
        if not clauses or clauses[0].startswith("if"):
            clauses.insert(0, "for _ in (0,)")
        return " ".join(clauses)

    def _is_ready(self, expression: Expression) -> bool:
        return free_variables(expression).isdisjoint(self.unbound)

    def _test_ready_parts(self) -> list[str]:
        parts = propagate_literals(self.parts)
        self.parts = []
        ready = []
        while parts:
            part = parts.pop(0)
            if self._is_ready(part):
                ready.append(part)
            elif isinstance(part, Quantified) and not part.universal:
                self.unbound.update(dict.fromkeys(part.variables))
                parts[:0] = list_conjuncts(part.body)
            else:
                self.parts.append(part)
        return [f"if {self.writer.write(part)}" for part in sorted(ready, key=has_quantifier)]

    def _bind(self) -> str:
        """Return a clause that takes care of at least one variable."""
        if equation := _find_equation(self.parts, self.unbound):
            return self._assign(*equation)
        groups = _group_variables(self.parts, self.unbound)
        if len(groups) > 1 and (apart := next((group for group in groups if self.outputs.isdisjoint(group)), None)):
            return self._test_apart(apart)
        atoms = [atom for atom in self._list_sources(self.parts, self.unbound) if not any(map(self._should_wait, atom.arguments))]
        atoms.sort(key=self._count_ready, reverse=True)
        if self.splits and not (atoms and self._count_ready(atoms[0])):
            for part in self.parts:
                if isinstance(part, Or) and self._is_selective(part, self.unbound):
                    return self._split(part)
        if not atoms:
            return self._scan()
        if self.splits > 1 and len(atoms) > 1 and any(map(self._is_large, self.unbound)):
            return self._choose_smallest(atoms[:SPLITS_MAX])
        return self._look_up(atoms[0])

    def _is_large(self, term: Element) -> bool:
        return term.sort is not Real and len(self.writer.state.universes[term.sort]) >= LARGE_SORT

    def _should_wait(self, argument: Element) -> bool:
        """Return whether an argument such as `version(node)` is better computed for the few nodes, and then looked up."""
        variables = [variable for variable in free_variables(argument) if variable in self.unbound]
        return bool(variables) and self._is_large(argument) and not any(map(self._is_large, variables))

    def _count_ready(self, atom: Holds) -> int:
        return sum(map(self._is_ready, atom.arguments))

    def _assign(self, equation: Formula, variable: Variable, term: Element) -> str:
        self.parts = [part for part in self.parts if part is not equation]
        if isinstance(term, Variable):  # Parts may become equal, and then cancel each other.
            self.parts = list_conjuncts(normalize(substitute(conjunction(*self.parts), {variable: term})))
        del self.unbound[variable]
        return f"for {self.writer.write(variable)} in ({self.writer.write(term)},)"

    def _test_apart(self, variables: Unbound) -> str:
        """Test those parts once that no other variable concerns."""
        own = [part for part in self.parts if not free_variables(part).isdisjoint(variables)]
        self.parts = [part for part in self.parts if free_variables(part).isdisjoint(variables)]
        self.unbound = {variable: None for variable in self.unbound if variable not in variables}
        return f"if {self.writer.write_exists([*variables], conjunction(*own))}"

    def _list_sources(self, parts: Iterable[Formula], unbound: Unbound) -> list[Holds]:
        """Return the atoms whose tuples can be listed to bind a variable."""
        atoms = [part for part in parts if isinstance(part, Holds) and self._get_set(part)]
        return [atom for atom in atoms if any(argument in unbound for argument in atom.arguments)]

    def _get_set(self, atom: Holds) -> SetTable | None:
        table = self.writer.state.tables[atom.symbol]
        return table if isinstance(table, SetTable) else None

    def _is_selective(self, formula: Formula, unbound: Unbound) -> bool:
        """Return whether each case of a formula binds a variable without a scan, or can be tested at once."""
        if isinstance(formula, And | Or):
            combine = any if isinstance(formula, And) else all
            return combine(
                self._is_selective(part, unbound) for part in formula.parts if not free_variables(part).isdisjoint(unbound)
            )
        if isinstance(formula, Quantified):
            return not formula.universal and self._is_selective(formula.body, unbound | dict.fromkeys(formula.variables))
        return bool(_find_equation([formula], unbound) or self._list_sources([formula], unbound))

    # ---- plans that branch

    def _split(self, cases: Or) -> str:
        others = [part for part in self.parts if part is not cases]
        plans = [replace(self, parts=[*list_conjuncts(case), *others], splits=self.splits - 1) for case in cases.parts]
        target = self._write_outputs()
        sources = [f"({target} {plan.write_clauses()})" for plan in plans]
        return self._finish(f"{self.writer.refer_to(chain)}({', '.join(sources)})")

    def _choose_smallest(self, atoms: Sequence[Holds]) -> str:
        target = self._write_outputs()
        sizes = [f"len({self._write_rows(atom)})" for atom in atoms]
        sources = [f"({target} {replace(self, splits=self.splits - 2).write_clauses(atom)})" for atom in atoms]
        source = sources[-1]
        for at in reversed(range(len(atoms) - 1)):
            source = f"{sources[at]} if {sizes[at]} <= min([{', '.join(sizes[at + 1 :])}]) else {source}"
        return self._finish(f"({source})")

    def _write_outputs(self) -> str:
        return self.writer.write_tuple(variable for variable in self.unbound if variable in self.outputs)

    def _finish(self, source: str) -> str:
        clause = f"for {self._write_outputs()} in {source}"
        self.parts = []
        self.unbound = {}
        return clause

    # ---- single loops

    def _look_up(self, atom: Holds) -> str:
        """Return a loop over the tuples that match the bound arguments. The atom itself is tested later."""
        rows = self._write_rows(atom)
        for at, argument in enumerate(atom.arguments):
            if isinstance(argument, Variable) and argument in self.unbound and self._is_large(argument):
                low, high = self._find_bounds(argument)
                if low or high:
                    rows = self._write_range(self._write_rows(atom, sorted_by=at), low, high, itemgetter(at))
                    break
        targets = []
        for argument in atom.arguments:
            if isinstance(argument, Variable) and argument in self.unbound:
                targets.append(self.writer.write(argument))
                del self.unbound[argument]
            else:
                targets.append("_")
        return f"for ({', '.join(targets)},) in {f'[*{rows}]' if self.is_lazy else rows}"

    def _write_rows(self, atom: Holds, sorted_by: int | None = None) -> str:
        table = self._get_set(atom)
        assert table is not None
        known = {at: term for at, term in enumerate(atom.arguments) if self._is_ready(term)}
        if sorted_by is None and not known:
            return self.writer.refer_to(table.rows)
        index = table.index_by(tuple(known)) if sorted_by is None else table.sort_by(tuple(known), sorted_by)
        return f"{self.writer.refer_to(index)}.get(({', '.join(map(self.writer.write, known.values()))}), ())"

    def _scan(self) -> str:
        """Return a loop over the elements of one variable's sort. A real comes last, as its values depend on the others."""
        universes = self.writer.state.universes
        others = [candidate for candidate in self.unbound if not isinstance(universes.get(candidate.sort), AllMajorities)]
        if not others:
            return self._scan_majorities(next(iter(self.unbound)))
        variable = min(others, key=lambda candidate: (candidate.sort is Real, self._is_large(candidate)))
        if variable.sort is Real:
            elements = self.writer.write_samples(variable, conjunction(*self.parts), self.unbound)
        else:
            elements = self.writer.refer_to(self.writer.state.universes[variable.sort])
            low, high = self._find_bounds(variable)
            high = self._find_successor_bound(variable) or high
            if (low or high) and self._is_large(variable):
                elements = self._write_range(elements, low, high, None, self._write_excluded(variable))
        del self.unbound[variable]
        return f"for {self.writer.write(variable)} in {elements}"

    def _scan_majorities(self, variable: Variable) -> str:
        """Return a loop over the majorities that satisfy the parts which have no other unbound variable."""
        universe = self.writer.state.universes[variable.sort]
        assert isinstance(universe, AllMajorities)
        del self.unbound[variable]
        ready = [part for part in self.parts if self._is_ready(part)]
        self.parts = [part for part in self.parts if not self._is_ready(part)]
        name = self.writer.write(variable)
        groups = universe.classify(ready, variable)
        tests = ", ".join(f"lambda {name}: {self.writer.write(And(tuple(parts)))}" for parts in groups)
        source = f"{self.writer.refer_to(universe)}.select({tests})"
        is_needed = variable in self.outputs and variable not in self.witnesses
        if not is_needed and not any(variable in free_variables(part) for part in self.parts):
            source = f"{self.writer.refer_to(islice)}({source}, 1)"
        return f"for {name} in {source}"

    def _write_excluded(self, variable: Variable) -> str:
        """Return the sorted tuples of a relation that must not hold of the variable, and its position in them."""
        for part in self.parts:
            if isinstance(part, Not) and isinstance(atom := part.part, Holds) and self._get_set(atom):
                positions = [at for at, argument in enumerate(atom.arguments) if not self._is_ready(argument)]
                if len(positions) == 1 and atom.arguments[positions[0]] is variable:
                    return f"{self._write_rows(atom, sorted_by=positions[0])}, {self.writer.refer_to(itemgetter(positions[0]))}"
        return ""

    def _find_bounds(self, variable: Variable) -> tuple[_Bound | None, _Bound | None]:
        low = high = None
        for part in self.parts:
            atom = part.part if isinstance(part, Not) else part
            if not isinstance(atom, LessOrEqual):
                continue
            is_strict = atom is not part
            smaller, greater = (atom.right, atom.left) if is_strict else (atom.left, atom.right)
            if greater is variable and self._is_ready(smaller):
                low = _Bound(bisect_right if is_strict else bisect_left, self.writer.write(smaller))
            elif smaller is variable and self._is_ready(greater):
                high = _Bound(bisect_left if is_strict else bisect_right, self.writer.write(greater))
        return low, high

    def _find_successor_bound(self, variable: Variable) -> _Bound | None:
        """Recognise "for all x: x <= last or variable <= x", by which a language without arithmetic says "the next"."""
        for part in self.parts:
            if isinstance(part, Quantified) and part.universal and len(part.variables) == 1 and isinstance(part.body, Or):
                [other] = part.variables
                for one, two in permutations(part.body.parts) if len(part.body.parts) == 2 else ():
                    if isinstance(one, LessOrEqual) and isinstance(two, LessOrEqual):
                        has_form = one.left is other and two.left is variable and two.right is other
                        if has_form and self._is_ready(one.right) and other not in free_variables(one.right):
                            return _Bound(_bisect_after_next, self.writer.write(one.right))
        return None

    def _write_range(self, items: str, low: _Bound | None, high: _Bound | None, key: object, excluded: str = "") -> str:
        refer_to = self.writer.refer_to
        start = f"{refer_to(low.bisect)}({items}, {low.value}, key={refer_to(key)})" if low else "0"
        stop = f"{refer_to(high.bisect)}({items}, {high.value}, key={refer_to(key)})" if high else f"len({items})"
        return f"{refer_to(_list_range)}({items}, {start}, {stop}, {excluded})"


def _bisect_after_next(items: Sequence[Any], value: Any, key: None) -> int:
    return min(len(items), bisect_right(items, value, key=key) + 1)


def _list_range(items: Sequence[Any], start: int, stop: int, excluded: Sequence[Place] = (), key: Any = None) -> Iterator[Any]:
    """Yield a part of a sorted list. Its beginning is skipped if all of that is excluded, as the committed part of a log is."""
    if excluded and start < stop:
        first = bisect_left(excluded, items[start], key=key)
        count = bisect_right(excluded, items[stop - 1], key=key) - first
        if count and key(excluded[first + count - 1]) == items[start + count - 1]:
            start += count
    return map(items.__getitem__, range(start, stop))


def _find_equation(parts: Iterable[Formula], unbound: Unbound) -> tuple[Formula, Variable, Element] | None:
    for part in parts:
        if isinstance(part, Equal):
            for variable, term in ((part.left, part.right), (part.right, part.left)):
                is_known = free_variables(term).isdisjoint(unbound)
                if isinstance(variable, Variable) and variable in unbound and is_known and can_be(variable, term):
                    return part, variable, term
    return None


def _group_variables(parts: Iterable[Formula], unbound: Unbound) -> list[Unbound]:
    """Return the groups of unbound variables that no part connects."""
    groups: list[Unbound] = [{variable: None} for variable in unbound]
    for part in parts:
        joined = [group for group in groups if not free_variables(part).isdisjoint(group)]
        groups = [group for group in groups if free_variables(part).isdisjoint(group)]
        groups.append(dict.fromkeys(chain(*joined)))
    return groups
