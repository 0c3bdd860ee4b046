"""Formulas as text, for readers and for fingerprints."""

from hashlib import sha256

from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Equal,
    Expression,
    Holds,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Variable,
    name_of,
)

_ATOM, _SUM, _COMPARISON, _AND, _OR, _IMPLIES, _QUANTIFIER = range(7)


def text(expression: Expression) -> str:
    """Return the expression on one line."""
    return _written(expression)[0]


def digest(*expressions: Expression) -> str:
    """Return a short fingerprint that changes if one of the expressions does."""
    return sha256("\n".join(map(text, expressions)).encode()).hexdigest()[:16]


def _written(expression: Expression) -> tuple[str, int]:
    """Return the text and its precedence; a greater number binds more loosely."""
    match expression:
        case Variable():
            return expression.name, _ATOM
        case Number():
            return str(expression.value), _ATOM
        case Apply() | Holds():
            arguments = ", ".join(map(text, expression.arguments))
            return f"{expression.symbol.name}({arguments})" if arguments else expression.symbol.name, _ATOM
        case Count():
            name = expression.size.name + ("'" if expression.is_next else "")
            arguments = ", ".join(map(text, expression.arguments))
            return f"{name}({arguments})" if arguments else name, _ATOM
        case Arithmetic(operator="*", left=Arithmetic(operator="+" | "-")):
            return f"({text(expression.left)}) * {_in(expression.right, _ATOM)}", _SUM
        case Arithmetic():
            return f"{_in(expression.left, _SUM)} {expression.operator} {_in(expression.right, _ATOM)}", _SUM
        case Choice():
            return f"({text(expression.yes)} if {text(expression.condition)} else {text(expression.no)})", _ATOM
        case Equal():
            return f"{_in(expression.left, _SUM)} = {_in(expression.right, _SUM)}", _COMPARISON
        case LessOrEqual():
            return f"{_in(expression.left, _SUM)} <= {_in(expression.right, _SUM)}", _COMPARISON
        case Not(part=Equal() as part):
            return f"{_in(part.left, _SUM)} != {_in(part.right, _SUM)}", _COMPARISON
        case Not(part=LessOrEqual() as part):
            return f"{_in(part.right, _SUM)} < {_in(part.left, _SUM)}", _COMPARISON
        case Not():
            return f"not {_in(expression.part, _ATOM)}", _COMPARISON
        case And():
            return " and ".join(_in(part, _COMPARISON) for part in expression.parts) or "true", _AND
        case Or():
            return _disjunction(expression)
        case Quantified():
            kind = "for all" if expression.universal else "for some"
            bound = ", ".join(f"{each.name}: {name_of(each.domain)}" for each in expression.variables)
            return f"{kind} {bound}: {text(expression.body)}", _QUANTIFIER
    raise AssertionError(expression)


def _disjunction(formula: Or) -> tuple[str, int]:
    """Write a disjunction, or an implication if the first part is negated, because implications are built that way."""
    if not formula.parts:
        return "false", _ATOM
    first, *rest = formula.parts
    if isinstance(first, Not) and rest:
        return f"{_in(first.part, _OR)} implies {_in(Or(tuple(rest)) if len(rest) > 1 else rest[0], _IMPLIES)}", _IMPLIES
    return " or ".join(_in(part, _AND) for part in formula.parts), _OR


def _in(expression: Expression, loosest: int) -> str:
    """Return the text, in parentheses if it binds more loosely than its context allows."""
    written, model = _written(expression)
    return written if model <= loosest else f"({written})"
