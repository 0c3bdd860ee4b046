"""The small clauses from which a strengthening is chosen. They are never listed: a clause is computed when it is needed.

A state gives a row of truth values of all atoms for each value of the variables. A clause that is false in one row and true in
the admitted ones is a set of atoms in which no admitted row agrees with that row. Sets of rows are the bits of an integer.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, compress, pairwise, product
from math import prod
from operator import itemgetter
from typing import Any, NamedTuple

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.alternation import Graph, adds_cycle, build_graph
from kubeproof.models.logic.budgets import spend
from kubeproof.models.logic.evaluator import solutions
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Relation,
    Sort,
    Symbol,
    Variable,
    conjunction,
    disjunction,
    name_of,
)
from kubeproof.models.logic.rewriting import closed, for_some, free_variables, list_free_variables, substitute, walk
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.structures import Structure, Tuples
from kubeproof.models.logic.text import text

Widths = Mapping[Sort, int]
"""The number of variables of each sort."""
Row = str
"""For each atom, 1 if it is true and else 0."""

ROWS_MAX = 7000
"""The most rows that a list of widths may give a state with three elements of each sort."""

# The costs for each atom (budgets.py).
ATOM_WORK = 1
COMPARISON_WORK = 3
COLUMN_WORK = 40


def list_widths(spec: Specification, extra: int) -> list[Widths]:
    """Return the variables that one fact about the state needs, with `extra` more of as many sorts at once as is affordable.

    A sort that only rigid symbols have, such as that of quorums, is two variables behind: guards say what matters about it.
    """
    facts = [_list_sorts(symbol) for symbol in spec.symbols if not symbol.rigid]
    least = {sort: max((fact.count(sort) for fact in facts), default=0) for sort in spec.sorts if sort is not Real}
    if extra:  # A rigid relation such as the order of a ring says nothing with fewer variables than it has arguments.
        widest = {sort: max((symbol.sorts.count(sort) for symbol in spec.symbols), default=0) for sort in least}
        least = {sort: max(width, widest[sort] - 1) if width else 0 for sort, width in least.items()}
    most = {sort: width + extra if width else max(0, extra - 1) for sort, width in least.items()}
    growing = [sort for sort in least if least[sort] < most[sort]]
    for count in range(len(growing), 0, -1):
        choices = [least | {sort: most[sort] for sort in chosen} for chosen in combinations(growing, count)]
        if sum(map(_count_rows, choices)) <= ROWS_MAX:
            return [*choices]
    if extra and growing:
        return []
    return [least if _count_rows(least) <= ROWS_MAX else {sort: min(width, 1) for sort, width in least.items()}]


def _count_rows(widths: Widths) -> int:
    return prod(3**width for width in widths.values())


def _list_sorts(symbol: Symbol) -> tuple[Sort, ...]:
    return (*symbol.sorts, symbol.result) if isinstance(symbol, Function) else symbol.sorts


class Shape(NamedTuple):
    """A family of clauses."""

    extra: int
    """The variables of a sort, beyond those that one fact about the state needs."""
    literals_max: int
    has_projections: bool = False
    """Whether a clause may conclude that a relation holds for some values of some of its arguments."""


class Candidates:
    """The clauses of one shape that hold in the admitted states."""

    def __init__(self, spec: Specification, shape: Shape, check_limits: Callable[[], None]) -> None:
        self._tables = [_Table(spec, _make_variables(spec, each), shape) for each in list_widths(spec, shape.extra)]
        self._graph = build_graph(_list_asserted(spec))
        self._literals_max = shape.literals_max
        self._check_limits = check_limits

    def admit(self, state: Structure) -> None:
        """Drop the clauses that are false in the state."""
        self._check_limits()
        for table in self._tables:
            table.admit(state)

    def exclude(self, state: Structure, chosen: Sequence[Property]) -> Property | None:
        """Return a shortest clause that is false in the state, as an invariant without a name. None if all are true.

        Together with the chosen clauses, it adds no cycle of sorts, on which the prover may search for ever (alternation.py).
        Only the cause of an update may, and `hoist_witnesses` removes that cycle afterwards.
        """
        graph = self._graph.union(*(_build_invariant_graph(clause.holds()) for clause in chosen))
        rows = [(table, row, table.compare(row, graph)) for table in self._tables for row in table.list_new_rows(state)]
        for count in range(1, self._literals_max + 1):
            found = [
                (sorted(atoms, reverse=True), table, row)
                for table, row, agreeing in rows
                if (atoms := self._separate(table.admitted, agreeing, count)) is not None
            ]
            for atoms, table, row in sorted(found, key=itemgetter(0)):
                if not adds_cycle(graph, table.collect_edges(atoms, row)):
                    return table.make_clause(atoms, row)
        return None

    def hoist_witnesses(self, clause: Property) -> Property:
        """Return a clause whose witnesses are the same for all values of the variables that would close a cycle.

        "Each leader of a term has a quorum" becomes "each term has a quorum for all its leaders", which is stronger.
        """
        body = clause.holds()
        parts = body.parts if isinstance(body, Or) else (body,)
        some = [part for part in parts if isinstance(part, Quantified) and not part.universal]
        witnesses = tuple(variable for part in some for variable in part.variables)
        edges = {each: frozenset((each.sort, witness.sort) for witness in witnesses) for each in clause.variables}
        inner = tuple(each for each in clause.variables if adds_cycle(self._graph, edges[each]))
        if not inner:
            return clause
        opened: dict[Formula, Formula] = {part: part.body for part in some}
        hoisted = for_some(witnesses, closed(inner, disjunction(*(opened.get(part, part) for part in parts))))
        return replace(clause, variables=tuple(each for each in clause.variables if each not in frozenset(inner)), body=hoisted)

    def _separate(self, rows: int, agreeing: Mapping[int, int], count: int) -> list[int] | None:
        """Return at most `count` atoms such that none of the rows agrees in all. Early atoms are preferred."""
        spend(ATOM_WORK * len(agreeing))
        if count == 1:
            return next(([atom] for atom, agree in agreeing.items() if not rows & agree), None)
        self._check_limits()
        others = dict(agreeing)
        for atom in _list_differences(rows, agreeing):
            if (atoms := self._separate(rows & others.pop(atom), others, count - 1)) is not None:
                return [atom, *atoms]
        return None


def _list_asserted(spec: Specification) -> Iterator[Formula]:
    """Yield what the obligations of steps assert without any clause."""
    yield from (axiom.formula for axiom in spec.axioms.values())
    yield from (action.guard() for action in spec.actions.values())
    for each in spec.invariants():
        yield from (each.formula(), ~each.holds())
    for symbol in spec.symbols:
        if isinstance(symbol, Function):
            value = symbol(*(Variable("x", sort) for sort in symbol.sorts))
            yield value == Variable("y", symbol.result)


def _build_invariant_graph(body: Formula) -> Graph:
    """Return the edges of a formula that is both assumed for all values of its variables, and proven."""
    if not any(isinstance(part, Quantified) for part in walk(body)):
        return frozenset()
    return build_graph([closed(tuple(free_variables(body)), body), ~body])


def _list_differences(rows: int, agreeing: Mapping[int, int]) -> Iterator[int]:
    """Yield the atoms in which one of the rows disagrees. They are few, and a clause needs one of them."""
    for atom, agree in agreeing.items():
        if closer := rows & agree:
            rows = closer
        else:
            yield atom


class _Atom(NamedTuple):
    """A formula, and the pattern from which it results with these arguments. Atoms share patterns, which are evaluated once."""

    formula: Formula
    pattern: Formula
    parameters: tuple[Variable, ...]
    arguments: tuple[Variable, ...]


class _Table:
    """The rows of the admitted states, for some variables."""

    def __init__(self, spec: Specification, variables: Sequence[Variable], shape: Shape) -> None:
        self._variables = variables
        formulas = _list_atoms(spec, variables)
        self._first_cause = len(formulas)
        causes = [cause for action in spec.actions.values() for cause in _list_causes(action)]
        formulas += _rename({text(each): each for each in causes}.values(), variables)
        of_causes = range(self._first_cause, len(formulas))
        if shape.has_projections:
            formulas += _rename(_list_projections(spec), variables)
        self._atoms = _share_patterns(formulas)
        self._graphs = [
            {"0": frozenset() if atom in of_causes else _build_invariant_graph(formula), "1": _build_invariant_graph(~formula)}
            for atom, formula in enumerate(formulas)
        ]
        """For each atom and its value in a row: the edges of the literal that is false there."""
        self._rows: set[Row] = set()
        self._columns = [0] * len(self._atoms)
        self._layouts: dict[tuple[Any, ...], _Layout] = {}

    @property
    def admitted(self) -> int:
        """The set of all rows."""
        return (1 << len(self._rows)) - 1

    def admit(self, state: Structure) -> None:
        """Add the rows of the state."""
        rows = sorted(set(self._compute_rows(state)) - self._rows)
        self._rows.update(rows)
        for atom, column in enumerate(_transpose(rows)):
            self._columns[atom] = self._columns[atom] << len(rows) | int(column, 2)

    def list_new_rows(self, state: Structure) -> list[Row]:
        """Return the rows of the state that are not admitted, but for those that only exchange variables."""
        return sorted(set(compress(self._compute_rows(state), self._lay_out(state).is_sorted)) - self._rows)

    def compare(self, row: Row, graph: Graph) -> dict[int, int]:
        """Return the admitted rows that agree with the row in each atom. Of atoms with the same rows, the first is enough."""
        spend(COMPARISON_WORK * len(self._columns))
        admitted = self.admitted
        first: dict[int, int] = {}
        for atom, column in enumerate(self._columns):
            edges = self._graphs[atom][row[atom]]
            if edges and adds_cycle(graph, edges):
                continue
            if row[atom] == "0":
                first.setdefault(admitted ^ column, atom)
            elif atom < self._first_cause:  # a cause is no premise: more variables say the same
                first.setdefault(column, atom)
        return {atom: rows for rows, atom in first.items() if rows != admitted}

    def collect_edges(self, atoms: Iterable[int], row: Row) -> Graph:
        """Return the edges of the clause of these atoms that is false in the row."""
        return frozenset(edge for atom in atoms for edge in self._graphs[atom][row[atom]])

    def make_clause(self, atoms: Iterable[int], row: Row) -> Property:
        """Write the clause of these atoms that is false in the row, as an implication."""
        premises = [self._atoms[atom].formula for atom in sorted(atoms) if row[atom] == "1"]
        conclusions = [self._atoms[atom].formula for atom in sorted(atoms) if row[atom] == "0"]
        if not conclusions and premises:
            conclusions = [Not(premises.pop())]
        body = conjunction(*premises) >> disjunction(*conclusions) if premises else disjunction(*conclusions)
        used = free_variables(body)
        return Property("", Kind.INVARIANT, "", tuple(variable for variable in self._variables if variable in used), body)

    def _compute_rows(self, state: Structure) -> Iterator[Row]:
        layout = self._lay_out(state)
        spend(len(self._atoms) * COLUMN_WORK)
        patterns = {atom.pattern: atom.parameters for atom in self._atoms}
        true = {pattern: solutions(pattern, parameters, state, {}) for pattern, parameters in patterns.items()}
        return _transpose([layout.write_column(atom.arguments, true[atom.pattern]) for atom in self._atoms])

    def _lay_out(self, state: Structure) -> _Layout:
        universes = tuple(tuple(state.universes[variable.sort]) for variable in self._variables)
        if universes not in self._layouts:
            self._layouts[universes] = _Layout(self._variables, universes)
        return self._layouts[universes]


class _Layout:
    """The values of the variables in each row of a state of one size."""

    def __init__(self, variables: Sequence[Variable], universes: Sequence[Sequence[Any]]) -> None:
        places = [dict(zip(variables, elements, strict=True)) for elements in product(*universes)]
        neighbors = [(one, other) for one, other in pairwise(variables) if one.sort is other.sort]
        self.is_sorted = [all(place[one] <= place[other] for one, other in neighbors) for place in places]
        self._count = len(places)
        self._rows: dict[tuple[Variable, Any], int] = defaultdict(int)
        for number, place in enumerate(reversed(places)):
            for variable_and_element in place.items():
                self._rows[variable_and_element] |= 1 << number

    def write_column(self, variables: Sequence[Variable], true: Tuples) -> str:
        """Return for each row 1 if the values of these variables are among the true ones, and else 0."""
        column = 0
        every = (1 << self._count) - 1
        for elements in true:
            rows = every
            for variable_and_element in zip(variables, elements, strict=True):
                rows &= self._rows[variable_and_element]
            column |= rows
        return f"{column:0{self._count}b}"


def _transpose(lines: Sequence[str]) -> Iterator[str]:
    joined = "".join(lines)
    width = len(lines[0]) if lines else 0
    return (joined[start::width] for start in range(width))


def _share_patterns(formulas: Iterable[Formula]) -> list[_Atom]:
    patterns: dict[tuple[Any, ...], tuple[Formula, tuple[Variable, ...]]] = {}
    atoms = []
    for formula in formulas:
        arguments = list_free_variables(formula)
        numbered = {each: Variable(f"#{number}", each.domain) for number, each in enumerate(arguments)}
        key = text(substitute(formula, numbered)), *(each.sort for each in arguments)
        atoms.append(_Atom(formula, *patterns.setdefault(key, (formula, arguments)), arguments))
    return atoms


def _make_variables(spec: Specification, widths: Widths) -> tuple[Variable, ...]:
    """Name the variables after their sort, and unlike any symbol."""
    taken = {symbol.name for symbol in spec.symbols}
    variables = []
    for sort, width in widths.items():
        stem = name_of(sort)[0]
        while any(f"{stem}{number}" in taken for number in range(1, width + 1)):
            stem += name_of(sort)[len(stem) : len(stem) + 1] or "_"
        variables += [Variable(f"{stem}{number}", sort) for number in range(1, width + 1)]
        taken |= {variable.name for variable in variables}
    return tuple(variables)


def _list_atoms(spec: Specification, variables: Sequence[Variable]) -> list[Formula]:
    """Return the relations and comparisons of simple terms, then the atoms and quantified formulas of the specification."""
    parts = [part for formula in _list_formulas(spec) for part in walk(formula)]
    functions = [symbol for symbol in spec.symbols if isinstance(symbol, Function)]
    simple: list[Element] = [*variables, *(function() for function in functions if not function.sorts)]
    terms = simple + [function(*each) for function in functions if function.sorts for each in _combine(function.sorts, simple)]
    # A rigid function, such as the identity of a node, is another name of its argument.
    names = simple + [term for term in terms if isinstance(term, Apply) and term.arguments and term.symbol.rigid]
    atoms: list[Formula] = []
    for symbol in spec.symbols:
        if isinstance(symbol, Relation):
            atoms += [symbol(*each) for each in _combine(symbol.sorts, terms if len(symbol.sorts) == 1 else names)]
    terms += [part for part in parts if isinstance(part, Number)]
    terms += _rename((part for part in parts if isinstance(part, Arithmetic | Count)), variables)
    for one, other in combinations({text(term): term for term in terms}.values(), 2):
        if one.sort is other.sort and not (isinstance(one, Number) and isinstance(other, Number)):
            atoms += [one == other, one <= other, other <= one] if one.sort.ordered else [one == other]
    atoms += _rename((part for part in parts if isinstance(part, Holds | Equal | LessOrEqual)), variables)
    atoms += _rename((part for part in parts if isinstance(part, Quantified)), variables)
    return list({text(atom): atom for atom in atoms}.values())


def _list_causes(action: Action) -> Iterator[Formula]:
    """Yield what must have held for each update: the guards, for some values of the parameters that the update does not record.

    If `become_leader(n, q)` records only n, then the cause of a leader is that some quorum has voted for it. A cause that
    asks for one element for each other one of the same sort is left out, since it is a cycle by itself.
    """
    guards = [part for guard in action.guards.values() for part in (guard.parts if isinstance(guard, And) else [guard])]
    for update in action.updates.values():
        forgotten = frozenset(action.parameters) - free_variables(update.body)
        relevant = [guard for guard in guards if free_variables(guard) & forgotten]
        for cause in (*relevant, conjunction(*relevant)):
            hidden = tuple(each for each in action.parameters if each in forgotten & free_variables(cause))
            undecidable = {Real, *(each.sort for each in free_variables(cause) - forgotten)}
            if hidden and undecidable.isdisjoint(each.sort for each in hidden):
                yield for_some(hidden, cause)


def _list_projections(spec: Specification) -> Iterator[Formula]:
    """Yield each relation of the state with some arguments quantified, such as "some transfer has this key"."""
    for symbol in spec.symbols:
        if isinstance(symbol, Relation) and not symbol.rigid:
            variables = [Variable(f"x{place}", sort) for place, sort in enumerate(symbol.sorts)]
            for count in range(1, len(variables) + 1):
                yield from (for_some(hidden, symbol(*variables)) for hidden in combinations(variables, count))


def _list_formulas(spec: Specification) -> Iterator[Expression]:
    for action in spec.actions.values():
        yield from action.guards.values()
        yield from (update.body for update in action.updates.values())
    yield from (each.holds() for each in spec.properties.values() if each.kind is not Kind.STEP)
    # The quantifiers of an initial condition describe no later state.
    yield from (part for formula in spec.initially.values() for part in walk(formula) if isinstance(part, Number))


def _combine(sorts: Sequence[Sort], terms: Sequence[Element]) -> Iterator[tuple[Element, ...]]:
    return product(*([term for term in terms if term.sort is sort] for sort in sorts))


def _rename[E: Expression](expressions: Iterable[E], variables: Sequence[Variable]) -> Iterator[E]:
    """Yield the expressions with these variables in the place of their free ones, in every way."""
    for expression in expressions:
        free = sorted(list_free_variables(expression), key=lambda variable: variable.name)
        for chosen in _combine([variable.sort for variable in free], variables):
            yield substitute(expression, dict(zip(free, chosen, strict=True)))
