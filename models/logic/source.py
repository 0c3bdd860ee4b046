"""Invariants as Python source, to be pasted into a specification's file."""

from collections.abc import Mapping
from typing import TypeGuard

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
    Symbol,
    Variable,
)
from kubeproof.models.logic.rewriting import free_variables, substitute
from kubeproof.models.logic.specification import Property, Specification


class SourceWriter:
    """Writes source for a module with this namespace, which may call a symbol by another name than the specification does."""

    def __init__(self, spec: Specification, namespace: Mapping[str, object]) -> None:
        # The module has the specification as it was declared, and this may be a variant.
        same = (value for value in namespace.values() if isinstance(value, Specification) and value.symbols is spec.symbols)
        self._spec = next((value for value in same if value.name == spec.name), spec)
        self._names = {id(value): name for name, value in reversed([*namespace.items()])}
        self._constants: dict[Symbol, str] = {value.symbol: name for name, value in namespace.items() if _is_constant(value)}
        self._namespace = namespace
        self._used: set[str] = set()

    def write(self, invariants: list[Property]) -> str:
        """Return the declarations, after an import of what the module lacks."""
        blocks = [self._write_invariant(each) for each in invariants]
        if missing := sorted(self._used - self._namespace.keys()):
            blocks.insert(0, f"from kubeproof.spec import {', '.join(missing)}")
        return "\n\n".join(blocks)

    def _write_invariant(self, invariant: Property) -> str:
        parameters = ", ".join(f"{each.name}: {self._name(each.sort, each.sort.__name__)}" for each in invariant.variables)
        decorator = f"@{self._name(self._spec, self._spec.name)}.invariant"
        if invariant.assumes:
            decorator += f"(assumes=[{', '.join(self._name(each, repr(each)) for each in invariant.assumes)}])"
        return f"{decorator}\ndef {invariant.name}({parameters}):\n    return {self._write(invariant.holds())}"

    def _name(self, value: object, default: str) -> str:
        return self._names.get(id(value), default)

    def _use(self, name: str) -> str:
        self._used.add(name)
        return name

    def _write(self, expression: Expression) -> str:
        match expression:
            case Variable():
                return expression.name
            case Number():
                value = expression.value
                return f"{self._use('number')}({value if value.denominator == 1 else repr(str(value))})"
            case Apply() | Holds():
                return self._write_call(expression.symbol, expression.arguments)
            case Count():
                return f"{expression.size.name}({self._write_all(expression.arguments)})"
            case Choice():
                return f"{self._use('ite')}({self._write_all((expression.condition, expression.yes, expression.no))})"
            case Arithmetic():
                return self._join(expression.operator, expression.left, expression.right)
            case Equal():
                return self._join("==", expression.left, expression.right)
            case LessOrEqual():
                return self._join("<=", expression.left, expression.right)
            case Not(part=Equal() as part):
                return self._join("!=", part.left, part.right)
            case Not(part=LessOrEqual() as part):
                return self._join("<", part.right, part.left)
            case Not():
                return f"~{self._write_operand(expression.part)}"
            case And():
                return self._join("&", *expression.parts) or self._use("TRUE")
            case Or(parts=(Not() as first, second, *others)):
                return self._join(">>", first.part, Or((second, *others)) if others else second)
            case Or():
                return self._join("|", *expression.parts) or self._use("FALSE")
            case Quantified():
                return self._write_quantified(expression)
        raise AssertionError(expression)

    def _write_call(self, symbol: Symbol, arguments: tuple[Expression, ...]) -> str:
        return self._constants.get(symbol) or f"{self._name(symbol, symbol.name)}({self._write_all(arguments)})"

    def _write_quantified(self, formula: Quantified) -> str:
        """Rename the bound variables where they would hide a free one."""
        taken = {each.name for each in free_variables(formula)}
        renamed = {}
        for variable in formula.variables:
            name = variable.name
            while name in taken:
                name += "_"
            taken.add(name)
            renamed[variable] = Variable(name, variable.domain)
        sorts = ", ".join(self._name(each.domain, each.domain.__name__) for each in formula.variables)
        names = ", ".join(each.name for each in renamed.values())
        body = self._write(substitute(formula.body, renamed))
        return f"{self._use('forall' if formula.universal else 'exists')}({sorts}, lambda {names}: {body})"

    def _write_all(self, parts: tuple[Expression, ...]) -> str:
        return ", ".join(map(self._write, parts))

    def _join(self, operator: str, *parts: Expression) -> str:
        return f" {operator} ".join(map(self._write_operand, parts))

    def _write_operand(self, expression: Expression) -> str:
        """Put every binary operation in parentheses, because Python's precedence of & | >> and == misleads."""
        inner = expression.part if isinstance(expression, Not) else None
        is_binary = isinstance(expression, And | Or | Arithmetic | Equal | LessOrEqual) or isinstance(inner, Equal | LessOrEqual)
        return f"({self._write(expression)})" if is_binary else self._write(expression)


def _is_constant(value: object) -> TypeGuard[Apply]:
    return isinstance(value, Apply) and not value.arguments
