"""Z3 terms, created without the conversions of Z3's Python layer, which take longer than most proofs. Z3 still checks sorts."""

import gc
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import z3

Made = Any
"""A Z3 term or formula."""

_USUAL_WEIGHT = 1
_UNITS = "rlimit count"

_context = z3.main_ctx()
_ref = _context.ref()
_counter = z3.SimpleSolver()
"""It never solves anything, so it has few statistics besides those of the context."""
_TRUE_ID: int = z3.BoolVal(True).get_id()
"""It is the same in every context, because Z3 makes this term when it creates one."""
_shared: list[tuple[Made, Callable[[], Made]]] = []


def share(make: Callable[[], Made]) -> Made:
    """Return a term or a sort for a constant of a module. It is made anew in each new context."""
    made = make()
    _shared.append((made, make))
    _shared.sort(key=lambda each: each[0].sexpr())  # The order of imports varies.
    return made


_BOOL = share(z3.BoolSort)


@contextmanager
def use_new_context() -> Iterator[None]:
    """Make Z3's results within the block independent of all earlier work. Only shared terms may enter it, and none leave it.

    Z3's search depends on the ids of terms, and a context reuses those of freed terms. So Python's collector of cycles is
    paused, too: when it frees a term depends on all that the process has done.
    """
    outer = _context, _counter
    kept = [(made, made.__dict__) for made, _ in _shared]
    twins = []  # They own the references to the new terms.
    was_collecting = gc.isenabled()
    gc.disable()
    try:
        context = z3.Context()
        _switch(context, z3.SimpleSolver(context))
        for made, make in _shared:
            twins.append(make())
            made.__dict__ = vars(twins[-1])
        yield
    finally:
        _switch(*outer)
        for made, fields in kept:
            made.__dict__ = fields
        if was_collecting:
            gc.collect(0)  # A few small objects in a cycle can keep the whole context, whose size Python does not see.
            gc.enable()


def _switch(context: Any, counter: Any) -> None:
    global _context, _ref, _counter
    _context = z3.z3._main_ctx = context  # Z3 has no function that sets its default.
    _ref = context.ref()
    _counter = counter


def count_units() -> int:
    """Return Z3's own count of the work that it has done in the current context."""
    statistics = _counter.statistics()
    return next((int(value) for key, value in statistics if key == _UNITS), 0)


def constant(name: str, sort: Any) -> Made:
    """Create a constant of the sort."""
    return _term(z3.Z3_mk_const(_ref, z3.Z3_mk_string_symbol(_ref, name), sort.ast), sort)


def apply(function: Any, arguments: Sequence[Made]) -> Made:
    """Apply a function that is declared in Z3."""
    return _term(z3.Z3_mk_app(_ref, function.ast, len(arguments), _array(arguments)), function.range())


def apply_plainly(function: Any, arguments: Sequence[Made]) -> Made:
    """Like `apply`, and several times faster, but the term has none of Python's operators."""
    return z3.ExprRef(z3.Z3_mk_app(_ref, function.ast, len(arguments), _array(arguments)), _context)


def substitute(formula: Made, old: Made, new: Made) -> Made:
    """Replace a constant in a formula."""
    return _formula(z3.Z3_substitute(_ref, formula.ast, 1, _array([old]), _array([new])))


def identify(model: Any, term: Made) -> int:
    """Return a number for the value of a term in a model. The model must keep that value alive, as it does its elements."""
    value = (z3.Ast * 1)()
    z3.Z3_model_eval(_ref, model.model, term.ast, True, value)
    return z3.Z3_get_ast_id(_ref, value[0])


def is_true(model: Any, formula: Made) -> bool:
    """Whether a formula holds in a model."""
    return identify(model, formula) == _TRUE_ID


def proposition(name: str) -> Made:
    """Create a propositional variable."""
    return _formula(z3.Z3_mk_const(_ref, z3.Z3_mk_string_symbol(_ref, name), _BOOL.ast))


def holds(relation: Any, arguments: Sequence[Made]) -> Made:
    """Apply a relation that is declared in Z3."""
    return _formula(z3.Z3_mk_app(_ref, relation.ast, len(arguments), _array(arguments)))


def equality(left: Made, right: Made) -> Made:
    """Return the equality of two terms, or the equivalence of two formulas."""
    return _formula(z3.Z3_mk_eq(_ref, left.ast, right.ast))


def negation(part: Made) -> Made:
    """Return the negation."""
    return _formula(z3.Z3_mk_not(_ref, part.ast))


def conjunction(parts: Sequence[Made]) -> Made:
    """Return the conjunction."""
    return _formula(z3.Z3_mk_and(_ref, len(parts), _array(parts)))


def disjunction(parts: Sequence[Made]) -> Made:
    """Return the disjunction."""
    return _formula(z3.Z3_mk_or(_ref, len(parts), _array(parts)))


def implication(premise: Made, conclusion: Made) -> Made:
    """Return the implication."""
    return _formula(z3.Z3_mk_implies(_ref, premise.ast, conclusion.ast))


def less(left: Made, right: Made) -> Made:
    """Return the formula that one number is below another."""
    return _formula(z3.Z3_mk_lt(_ref, left.ast, right.ast))


def quantified(universal: bool, constants: Sequence[Made], body: Made, pattern: Sequence[Made] = ()) -> Made:
    """Quantify the body over the constants, universally or existentially. Without a pattern Z3 chooses one."""
    patterns = [z3.Z3_mk_pattern(_ref, len(pattern), _array(pattern))] if pattern else []
    bound, given = _array(constants), (z3.Pattern * len(patterns))(*patterns)
    return _formula(
        z3.Z3_mk_quantifier_const(_ref, universal, _USUAL_WEIGHT, len(constants), bound, len(patterns), given, body.ast)
    )


def add(solver: Any, *formulas: Made) -> None:
    """Assert the formulas."""
    for formula in formulas:
        z3.Z3_solver_assert(_ref, solver.solver, formula.ast)


def _term(ast: Any, sort: Any) -> Made:
    return (z3.ArithRef if sort.kind() in (z3.Z3_REAL_SORT, z3.Z3_INT_SORT) else z3.ExprRef)(ast, _context)


def _formula(ast: Any) -> Made:
    return z3.BoolRef(ast, _context)


def _array(parts: Sequence[Made]) -> Any:
    return (z3.Ast * len(parts))(*[part.ast for part in parts])
