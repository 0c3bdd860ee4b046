"""The EPR check: Z3 decides an obligation if no cycle of edges leads from a sort back to itself.

A function has edges from the sorts of its arguments to the sort of its value. "For all x there is some y", where y depends on
x, has an edge from the sort of x to that of y, like the Skolem function for y (Piskac, de Moura and Bjorner, "Deciding
effectively propositional logic using DPLL and substitution sets", 2010; Padon et al., "Paxos made EPR", 2017).
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache

from kubeproof.models.logic.formulas import (
    And,
    Element,
    Expression,
    Formula,
    Function,
    Not,
    Or,
    Quantified,
    Sort,
    Variable,
    name_of,
)
from kubeproof.models.logic.obligations import Obligation
from kubeproof.models.logic.rewriting import children, free_variables, has_quantifier, symbols_of


@dataclass(frozen=True, slots=True)
class Edge:
    """An edge between two sorts; `why` names the function or the quantifier alternation that causes it."""

    source: Sort
    target: Sort
    why: str

    def __str__(self) -> str:
        return f"{name_of(self.source)} -> {name_of(self.target)} ({self.why})"


def cycle(obligation: Obligation) -> list[Edge] | None:
    """Return the edges of a cycle that puts the obligation outside EPR, or None."""
    asserted = {**obligation.hypotheses, "the goal": Not(obligation.goal)}
    edges: dict[tuple[Sort, Sort], Edge] = {}
    for name, formula in asserted.items():
        for edge in _edges(name, formula):
            edges.setdefault((edge.source, edge.target), edge)
    return _find_cycle(list(edges.values()))


Graph = frozenset[tuple[Sort, Sort]]
"""The sources and targets of edges."""


def build_graph(asserted: Iterable[Formula]) -> Graph:
    """Return the edges of formulas. Their free variables are constants."""
    return frozenset((edge.source, edge.target) for formula in asserted for edge in _edges("", formula))


@lru_cache(maxsize=1000)
def adds_cycle(graph: Graph, added: Graph) -> bool:
    """Whether one of the added edges is on a cycle."""
    edges = graph | added
    for source, target in added - graph:
        reached = {target}
        while further := {end for start, end in edges if start in reached} - reached:
            reached |= further
        if source in reached:
            return True
    return False


@lru_cache(maxsize=1000)  # hypotheses occur in many obligations
def _edges(name: str, formula: Formula) -> tuple[Edge, ...]:
    return (*_function_edges(formula), *_alternations(formula, True, {}, name))


def _function_edges(formula: Formula) -> Iterator[Edge]:
    for symbol in sorted(symbols_of(formula), key=lambda each: each.name):
        if isinstance(symbol, Function):
            yield from (Edge(sort, symbol.result, f"function {symbol.name}") for sort in symbol.sorts)


Dependencies = Mapping[Variable, frozenset[Variable]]
"""The universal variables on which each bound variable depends. A universal variable depends only on itself."""


def _alternations(formula: Expression, positive: bool, bound: Dependencies, where: str) -> Iterator[Edge]:
    if not has_quantifier(formula):
        return
    match formula:
        case Not():
            yield from _alternations(formula.part, not positive, bound, where)
        case And() | Or():
            for part in formula.parts:
                yield from _alternations(part, positive, bound, where)
        case Quantified():
            if formula.universal == positive:
                own = {each: frozenset([each]) for each in formula.variables}
            else:
                # the witness depends only on the variables that occur free in the formula
                outer = frozenset[Variable]().union(*(bound.get(each, frozenset()) for each in free_variables(formula)))
                own = dict.fromkeys(formula.variables, outer)
                for each in sorted(outer, key=lambda variable: name_of(variable.sort)):
                    yield from (Edge(each.sort, inner.sort, f"alternation in {where}") for inner in formula.variables)
            yield from _alternations(formula.body, positive, {**bound, **own}, where)
        case _:
            # conditions inside terms occur with both polarities
            for condition in _conditions(formula):
                yield from _alternations(condition, True, bound, where)
                yield from _alternations(condition, False, bound, where)


def _conditions(expression: Expression) -> Iterator[Formula]:
    for child in children(expression):
        if isinstance(child, Formula):
            yield child
        elif isinstance(child, Element) and not isinstance(child, Variable):
            yield from _conditions(child)


def _find_cycle(edges: list[Edge]) -> list[Edge] | None:
    out: dict[Sort, list[Edge]] = {}
    for edge in edges:
        out.setdefault(edge.source, []).append(edge)
    for start in out:
        paths = [[edge] for edge in out[start]]
        seen: set[Sort] = set()
        while paths:
            path = paths.pop()
            at = path[-1].target
            if at is start:
                return path
            if at not in seen:
                seen.add(at)
                paths += [[*path, edge] for edge in out.get(at, [])]
    return None
