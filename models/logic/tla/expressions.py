"""Terms and formulas in TLA+. A sort is a constant set, a relation is a set of tuples, and a function is a function."""

import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import groupby

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.definitions import Definition, Enumeration
from kubeproof.models.logic.formulas import (
    ONE,
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LanguageError,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Size,
    Sort,
    Symbol,
    Variable,
    disjunction,
)
from kubeproof.models.logic.rewriting import walk
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.tla.helpers import Helper, fold
from kubeproof.models.logic.tla.layout import (
    AND,
    OR,
    attach,
    capitalize,
    choose_name,
    fits_line,
    join,
    write_bullets,
    write_call,
    write_definition,
    write_list,
    write_tuple,
)

OWN_NAMES = ("Axioms", "Bounded", "Example", "ExampleSpec", "Init", "MaxNumber", "Next", "Real", "Spec", "rigid", "vars")
IMPORTED_NAMES = (
    *("Any", "Assert", "Cardinality", "Int", "IsFiniteSet", "JavaTime", "Nat", "Permutations", "Print", "PrintT"),
    *("RandomElement", "SortSeq", "TLCEval", "TLCGet", "TLCSet", "ToString"),
)
SUM = "SumOfValues"

Scope = Mapping[Variable, str]
"""The names of the variables that are bound at some place."""


class Writer:
    """Writes the expressions of one specification, and collects the definitions of the helpers and sizes that they use."""

    def __init__(self, spec: Specification, helpers: Sequence[Helper]) -> None:
        self.spec = spec
        self.names: dict[object, str] = {Real: "Real"}
        """By sort, symbol, helper, size or action, and by the name of a property or theorem."""
        self.definitions: dict[Helper | Size | str, str] = {}
        """Each comes after those that it uses."""
        self._helpers = helpers
        self._taken = {*OWN_NAMES, *IMPORTED_NAMES}
        for sort in spec.sorts:
            if sort is not Real:
                self.names[sort] = self.reserve(sort.__name__)
        self._defined = spec.list_defined_symbols()
        for symbol in spec.symbols:
            self.names[symbol] = write_string(symbol.name) if symbol in self._defined else self.reserve(symbol.name)
        for name in (*spec.properties, *spec.theorems):
            self.names[name] = self.reserve(capitalize(name))
        operators: list[Action | Size | Helper] = [*spec.actions.values(), *spec.sizes.values(), *helpers]
        for operator in operators:
            self.names[operator] = self.reserve(capitalize(operator.name))

    def reserve(self, wanted: str) -> str:
        """Return a new name for the whole module."""
        name = choose_name(wanted, self._taken)
        self._taken.add(name)
        return name

    def bind(self, variables: Iterable[Variable], scope: Scope) -> Scope:
        """Return the scope with names for further variables."""
        inner = dict(scope)
        for variable in variables:
            inner[variable] = choose_name(variable.name, {*self._taken, *inner.values()})
        return inner

    def write_head(self, name: str, parameters: Iterable[Variable], scope: Scope) -> str:
        """Return an operator, applied to variables."""
        return write_call(name, [scope[parameter] for parameter in parameters])

    def write_bounds(self, variables: Iterable[Variable], scope: Scope) -> str:
        """Return the variables with their sorts, in their order."""
        groups = groupby(variables, lambda variable: variable.sort)
        return ", ".join(f"{', '.join(scope[variable] for variable in group)} \\in {self.names[sort]}" for sort, group in groups)

    def quantify(self, quantifier: str, variables: Sequence[Variable], scope: Scope, body: str) -> str:
        """Put a quantifier before a text, unless there are no variables."""
        return attach(f"{quantifier} {self.write_bounds(variables, scope)} :", body) if variables else body

    def write_product(self, sorts: Iterable[Sort]) -> str:
        """Return the set of all tuples of these sorts."""
        return " \\X ".join(self.names[sort] for sort in sorts)

    def write_type(self, symbol: Symbol) -> str:
        """Return the set of all values of a symbol."""
        domain = self.write_product(symbol.sorts)
        if isinstance(symbol, Function):
            return f"[{domain} -> {self.names[symbol.result]}]" if domain else self.names[symbol.result]
        if len(symbol.sorts) > 1:
            return f"SUBSET ({domain})"
        return f"SUBSET {domain}" if domain else "BOOLEAN"

    def write_elements(self, definition: Definition) -> str:
        """Return the set that a defined sort is."""
        if isinstance(definition, Enumeration):
            return write_list("{", [self.names[constant] for constant in definition.symbols], "}")
        [q] = self.bind([Variable("q", definition.sort)], {}).values()
        members = self.names[definition.among]
        return f"{{{q} \\in SUBSET {members} : 2 * Cardinality({q}) > Cardinality({members})}}"

    def write(self, expression: Expression, scope: Scope) -> str:
        """Return an expression for a place that it has to itself."""
        return self._write(fold(expression, self._helpers), scope)

    def write_operand(self, expression: Expression, scope: Scope) -> str:
        """Return an expression that can stand next to any operator."""
        return self._write_operand(fold(expression, self._helpers), scope)

    def write_condition(self, formula: Formula, scope: Scope) -> str:
        """Return a condition of an action or of the initial states.

        There TLC follows each true disjunct and each witness separately, which takes exponential time under a universal
        quantifier. It merely evaluates a comparison with TRUE.
        """
        universals = (part for part in walk(formula) if isinstance(part, Quantified) and part.universal)
        if any(_is_branch(part) for universal in universals for part in walk(universal)):
            return join(self.write_operand(formula, scope), " = TRUE")
        return self.write(formula, scope)

    def _write(self, expression: Expression, scope: Scope) -> str:
        match expression:
            case Variable():
                return scope[expression]
            case Number():
                if expression.value.denominator != 1:
                    raise LanguageError(
                        f"expected whole numbers, got {expression.value}; the TLC model checker lacks fractions: use a finer unit"
                    )
                return str(expression.value)
            case Holds(symbol=Helper() as helper):
                return write_call(self._define_helper(helper), self._write_all(expression.arguments, scope))
            case Count(is_next=False):
                return write_call(self._define_size(expression.size), self._write_all(expression.arguments, scope))
            case Count():
                return self._write_count(expression.member, expression.body, expression.weight, scope)
            case Apply(arguments=()) | Holds(arguments=()):
                return self.names[expression.symbol]
            case Apply():
                return write_list(f"{self.names[expression.symbol]}[", self._write_all(expression.arguments, scope), "]")
            case Holds():
                return self._write_membership(expression, "\\in", scope)
            case Not(part=Holds() as atom) if _is_membership(atom):
                return self._write_membership(atom, "\\notin", scope)
            case Choice():
                condition, yes, no = self._write_all((expression.condition, expression.yes, expression.no), scope)
                branches = (join("IF ", condition), join("THEN ", yes), join("ELSE ", no))
                return (" " if fits_line(*branches) else "\n").join(branches)
            case Arithmetic():
                return self._write_infix(expression.left, expression.operator, expression.right, scope)
            case Equal():
                return self._write_infix(expression.left, "=", expression.right, scope)
            case LessOrEqual():
                return self._write_infix(expression.left, "<=", expression.right, scope)
            case Not(part=Equal() as equal):
                return self._write_infix(equal.left, "#", equal.right, scope)
            case Not(part=LessOrEqual() as order):
                return self._write_infix(order.right, "<", order.left, scope)
            case Not():
                return join("~", self._write_operand(expression.part, scope))
            case Or(parts=(Not() as first, _, *_)):
                premise = self._write_clause(first.part, scope)
                return attach(join(premise, " =>"), self._write_clause(disjunction(*expression.parts[1:]), scope))
            case And() | Or():
                return self._write_junction(expression, scope)
            case Quantified():
                inner = self.bind(expression.variables, scope)
                quantifier = "\\A" if expression.universal else "\\E"
                return self.quantify(quantifier, expression.variables, inner, self._write(expression.body, inner))
        raise AssertionError(expression)

    def _write_all(self, expressions: Iterable[Expression], scope: Scope) -> list[str]:
        return [self._write(expression, scope) for expression in expressions]

    def _write_operand(self, expression: Expression, scope: Scope) -> str:
        text = self._write(expression, scope)
        return text if _is_atomic(expression) else join("(", text, ")")

    def _write_clause(self, formula: Formula, scope: Scope) -> str:
        """Return an operand of a connective, which binds more loosely than comparisons do."""
        if isinstance(formula, And | Or | Quantified):
            return self._write_operand(formula, scope)
        return self._write(formula, scope)

    def _write_infix(self, left: Expression, operator: str, right: Expression, scope: Scope) -> str:
        return join(self._write_operand(left, scope), f" {operator} ", self._write_operand(right, scope))

    def _write_membership(self, atom: Holds, operator: str, scope: Scope) -> str:
        arguments = [self._write_operand(argument, scope) for argument in atom.arguments]
        if atom.symbol in self._defined:  # A majority is the set of its members.
            return join(arguments[0], f" {operator} ", arguments[1])
        return join(write_tuple(arguments), f" {operator} {self.names[atom.symbol]}")

    def _write_junction(self, junction: And | Or, scope: Scope) -> str:
        sign = AND if isinstance(junction, And) else OR
        items = self._write_all(junction.parts, scope)
        if items and fits_line(*items):
            return f" {sign} ".join(self._write_clause(part, scope) for part in junction.parts)
        return write_bullets(sign, items)

    def _write_count(self, member: Variable, body: Formula, weight: Expression, scope: Scope) -> str:
        inner = self.bind([member], scope)
        members = attach(f"{self.write_bounds([member], inner)} :", self._write(body, inner))
        if weight is ONE:
            return join("Cardinality({", members, "})")
        terms = attach(join(f"[{inner[member]} \\in {{", members, "} |->"), self._write(weight, inner))
        return join(f"{self._define_sum()}(", terms, "])")

    def _define_sum(self) -> str:
        if SUM not in self.definitions:
            self.names[SUM] = self.reserve(SUM)
            terms, add, rest, x = self.bind([Variable(name, Real) for name in ("terms", "add", "rest", "x")], {}).values()
            lines = (
                f"LET {add}[{rest} \\in SUBSET DOMAIN {terms}] ==",
                f"      IF {rest} = {{}} THEN 0",
                f"      ELSE LET {x} == CHOOSE {x} \\in {rest} : TRUE IN {terms}[{x}] + {add}[{rest} \\ {{{x}}}]",
                f"IN {add}[DOMAIN {terms}]",
            )
            head = write_call(self.names[SUM], [terms])
            self.definitions[SUM] = write_definition(head, "\n".join(lines), "The sum of the values of a function.")
        return self.names[SUM]

    def _define_helper(self, helper: Helper) -> str:
        if helper not in self.definitions:
            scope = self.bind(helper.parameters, {})
            smaller = self._helpers[self._helpers.index(helper) + 1 :]
            head = self.write_head(self.names[helper], helper.parameters, scope)
            self.definitions[helper] = write_definition(head, self._write(fold(helper.body, smaller), scope), helper.says)
        return self.names[helper]

    def _define_size(self, size: Size) -> str:
        if size not in self.definitions:
            scope = self.bind(size.parameters, {})
            head = self.write_head(self.names[size], size.parameters, scope)
            body = self._write_count(size.member, fold(size.body, self._helpers), fold(size.weight, self._helpers), scope)
            self.definitions[size] = write_definition(head, body, size.says)
        return self.names[size]


def write_string(text: str) -> str:
    """Return a text as a string of TLA+, which has only ASCII."""
    return json.dumps(text if text.isascii() else ascii(text)[1:-1])


def _is_membership(atom: Holds) -> bool:
    return bool(atom.arguments) and not isinstance(atom.symbol, Helper)


def _is_atomic(expression: Expression) -> bool:
    match expression:
        case Number():
            return expression.value >= 0
        case Holds():
            return not _is_membership(expression)
        case And() | Or():
            return not expression.parts
    return isinstance(expression, Variable | Apply | Count)


def _is_branch(expression: Expression) -> bool:
    """Whether it is existential, or a disjunction that is not written as a plain implication."""
    match expression:
        case Quantified():
            return not expression.universal
        case Or(parts=(Not(), _)):
            return False
    return isinstance(expression, Or)
