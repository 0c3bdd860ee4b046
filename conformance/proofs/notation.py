"""The notation of the formal model that `kubeproof spec` prints: its legend, its formulas, and updates as assignments.

The legend explains only what a specification uses, so a small one has a short legend.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import count

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import And, Choice, Equal, Expression, Not, Or, Quantified, Symbol, Variable
from kubeproof.models.logic.rewriting import Update, children, free_variables, substitute, with_children
from kubeproof.models.logic.specification import Kind, Specification
from kubeproof.models.logic.text import text

KINDS = {
    Kind.INVARIANT: "An invariant must be true in every reachable state.",
    Kind.COROLLARY: "A corollary is an invariant that follows from other invariants.",
    Kind.STEP: "A step property must be true of every step. In it, x' is the value of x after the step.",
}


def explain_notation(spec: Specification) -> Iterator[str]:
    """Yield the sentences of the legend."""
    yield "The system starts in an initial state and takes one step at a time. A step is any action whose guards are all true."
    yield "`name(a, b)` is true or false for each two values of the types a and b. `name(a): b` maps each a to a b."
    yield "`if name: formula` is a guard: a named condition that the action needs."
    if spec.assumed:
        yield "This model relies on a guard that is marked (assumed): another specification ensures it, or it is an assumption."
    yield "`x becomes y` is an effect of the action, where y is computed before the step. All other state stays the same."
    yield "In an effect or a property, a variable that is not declared stands for every value."
    kinds = {each.kind for each in spec.properties.values()}
    yield from (sentence for kind, sentence in KINDS.items() if kind in kinds)
    if spec.theorems or spec.redundant:
        yield "Safety means that something bad never happens, and liveness that something good happens eventually."
    if spec.theorems:
        yield "`in the end` and `eventually always` mean from some time on, and `again and again` means infinitely often."
        yield "Weak fairness to an action means that it is eventually taken if it stays possible."
        yield "A liveness proof has ranks, which measure the remaining work, and helpful actions, which reduce it."


def format_formula(expression: Expression) -> str:
    """Return an expression as text, in which no quantifier seems to bind a variable from outside it."""
    return text(avoid_capture(expression))


def avoid_capture(expression: Expression) -> Expression:
    """Return an expression in which no quantified variable has the name of one from outside its quantifier."""
    if isinstance(expression, Quantified):
        expression = Quantified(expression.universal, *_rename(expression.variables, expression.body, free_variables(expression)))
    rewritten: Expression = with_children(expression, tuple(map(avoid_capture, children(expression))))
    return rewritten


def _rename(variables: Sequence[Variable], body: Expression, outer: Iterable[Variable]) -> Update:
    """Return some variables and a body with them, after numbering each variable that has the name of an `outer` one."""
    clashing = {each.name for each in outer}
    taken = clashing | {each.name for each in variables}
    renamed = {}
    for each in variables:
        if each.name in clashing:
            name = next(name for number in count(2) if (name := f"{each.name}{number}") not in taken)
            taken.add(name)
            renamed[each] = Variable(name, each.domain)
    return Update(tuple(renamed.get(each, each) for each in variables), substitute(body, renamed))


def list_updates(action: Action) -> Iterator[tuple[Symbol, tuple[Variable, ...], Expression]]:
    """Yield the symbol, variables and body of each update. No variable has the name of one of the action's parameters."""
    for symbol, update in action.updates.items():
        yield symbol, *_rename(*update, action.parameters)


def format_assignment(symbol: Symbol, parameters: Sequence[Variable], body: Expression) -> str:
    """Return an update as an assignment, such as `a(n) becomes true`, or else as the new value for all arguments."""
    if assignment := _split_assignment(_format_place(symbol, parameters), body):
        conditions, value = assignment
        places = {each.left: each.right for each in conditions if isinstance(each, Equal) and isinstance(each.left, Variable)}
        others = [*places.values(), *([] if isinstance(value, str) else [value])]
        is_independent = all(free_variables(each).isdisjoint(places) for each in others)
        if len(places) == len(conditions) and places.keys() <= set(parameters) and is_independent:
            return format_update(symbol, [places.get(each, each) for each in parameters], value)
    return format_update(symbol, parameters, body)


def _split_assignment(before: str, body: Expression) -> tuple[Sequence[Expression], Expression | str] | None:
    """Return where an update changes its symbol and to what, if it has the shape that `add`, `remove` or `assign` gives it."""
    value: Expression | str
    match body:
        case Or(parts=(kept, where)):
            value = "true"
        case And(parts=(kept, Not(part=where))):
            value = "false"
        case Choice(condition=where, yes=value, no=kept):
            pass
        case _:
            return None
    if text(kept) != before:
        return None
    return where.parts if isinstance(where, And) else (where,), value


def format_update(symbol: Symbol, arguments: Sequence[Expression], value: Expression | str) -> str:
    """Return what a symbol becomes for some arguments."""
    return f"{_format_place(symbol, arguments)} becomes {value if isinstance(value, str) else format_formula(value)}"


def _format_place(symbol: Symbol, arguments: Sequence[Expression]) -> str:
    return f"{symbol.name}({', '.join(map(text, arguments))})" if arguments else symbol.name
