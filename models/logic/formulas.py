"""Sorts, terms and formulas: the syntax tree of specifications. Nodes are immutable and compared by identity.

A sort is a class: `class Node(Element)` declares it, and `Node` annotates the variables of that sort. Python's operators build
formulas: `& | ~ >>` (implication), `== !=`, and `< <= > >=` for ordered sorts. Real also has `+ - *`.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, ClassVar, TypeGuard

from kubeproof.models.logic.signatures import read_parameters


class LanguageError(TypeError):
    """An invalid formula or specification; the message says what to write instead."""


class Expression:
    """The common base of terms and formulas."""

    __slots__ = ()

    def __bool__(self) -> bool:
        raise LanguageError("a formula has no truth value: write & | ~ >> instead of and, or, not, if, and no chained comparison")

    __hash__ = object.__hash__


class Formula(Expression):
    """A statement that is true or false in a state."""

    __slots__ = ()

    def __and__(self, other: Formula) -> Formula:
        return conjunction(self, other)

    def __or__(self, other: Formula) -> Formula:
        return disjunction(self, other)

    def __invert__(self) -> Formula:
        return Not(self)

    def __rshift__(self, other: Formula) -> Formula:
        return disjunction(Not(check_formula(self)), other)

    def __eq__(self, other: object) -> Any:
        raise LanguageError("formulas are not compared with == or !=: write iff(a, b)")

    __ne__ = __eq__
    __hash__ = object.__hash__


class Element(Expression):
    """A term. Its subclasses declare sorts; those with `ordered=True` are totally ordered."""

    __slots__ = ()
    ordered: ClassVar[bool] = False
    sort: type[Element]

    def __init_subclass__(cls, ordered: bool = False, **rest: Any) -> None:
        super().__init_subclass__(**rest)
        cls.ordered = ordered or cls.ordered

    def __eq__(self, other: object) -> Any:
        return Equal(self, _like(self, other))

    def __ne__(self, other: object) -> Any:
        return Not(Equal(self, _like(self, other)))

    def __le__(self, other: Any) -> Formula:
        return LessOrEqual(self, _like(self, other))

    def __lt__(self, other: Any) -> Formula:
        return Not(LessOrEqual(_like(self, other), self))

    def __ge__(self, other: Any) -> Formula:
        return LessOrEqual(_like(self, other), self)

    def __gt__(self, other: Any) -> Formula:
        return Not(LessOrEqual(self, _like(self, other)))

    def __add__(self, other: Any) -> Any:
        return Arithmetic("+", self, _like(self, other))

    def __sub__(self, other: Any) -> Any:
        return Arithmetic("-", self, _like(self, other))

    def __mul__(self, other: Any) -> Any:
        return Arithmetic("*", self, _like(self, other))

    def __rsub__(self, other: Any) -> Any:
        return Arithmetic("-", _like(self, other), self)

    __radd__ = __add__
    __rmul__ = __mul__

    __hash__ = object.__hash__


Sort = type[Element]


class Real(Element, ordered=True):
    """The real numbers, with their order and arithmetic. The solver may not decide a formula that quantifies over them."""

    __slots__ = ()


class Integer(Real):
    """Whole numbers, as parameters of actions and as values of functions. They mix with reals, and their terms have that sort."""

    __slots__ = ()


def is_sort(value: object) -> TypeGuard[type[Element]]:
    """Whether the value is a sort."""
    return isinstance(value, type) and issubclass(value, Element)


def name_of(sort: Sort) -> str:
    """Return the name of a sort, for readers and solvers."""
    return sort.__name__.lower()


def check_sort(what: str, element: object, sort: Sort) -> None:
    """Raise LanguageError unless `element` is a term of `sort`."""
    if not isinstance(element, Element) or not hasattr(element, "sort"):
        raise LanguageError(f"{what}: expected a term of sort {name_of(sort)}, got {element!r}")
    if element.sort is not sort:
        raise LanguageError(f"{what}: expected sort {name_of(sort)}, got {name_of(element.sort)}")


def check_formula(value: object) -> Formula:
    """Return the value if it is a formula, else raise LanguageError."""
    if not isinstance(value, Formula):
        raise LanguageError(f"expected a formula, got {value!r}; mind that & and | bind closer than == and <=")
    return value


def convert_number(value: Any) -> Any:
    """Return a plain whole number or fraction as a term, and any other value as it is."""
    return number(value) if isinstance(value, int | Fraction) and not isinstance(value, bool) else value


def _like(element: Element, other: object) -> Element:
    """Convert `other` to a term of the same sort; for Real it may be a number."""
    if element.sort is Real:
        other = convert_number(other)
    check_sort("comparison", other, element.sort)
    assert isinstance(other, Element)
    return other


# ---- terms


class Variable(Element):
    """A variable that a quantifier, an action or a property binds. It ranges over its `domain`: its sort, or Integer."""

    __slots__ = ("domain", "name", "sort")

    def __init__(self, name: str, domain: Sort) -> None:
        self.name = name
        self.domain = domain
        self.sort = Real if domain is Integer else domain


class Number(Element):
    """A rational number."""

    __slots__ = ("value",)
    sort = Real

    def __init__(self, value: Fraction) -> None:
        self.value = value


ZERO: Element = Number(Fraction(0))
ONE: Element = Number(Fraction(1))


class Arithmetic(Element):
    """`left operator right`, on reals."""

    __slots__ = ("left", "operator", "right")
    sort = Real

    def __init__(self, operator: str, left: Element, right: Element) -> None:
        check_sort(f"left of {operator}", left, Real)
        check_sort(f"right of {operator}", right, Real)
        self.operator, self.left, self.right = operator, left, right


class Apply(Element):
    """A function applied to arguments; a constant has none."""

    __slots__ = ("arguments", "sort", "symbol")

    def __init__(self, symbol: Function, arguments: tuple[Element, ...]) -> None:
        self.symbol, self.arguments, self.sort = symbol, arguments, symbol.result


class Choice(Element):
    """`yes` where `condition` holds, else `no`."""

    __slots__ = ("condition", "no", "sort", "yes")

    def __init__(self, condition: Formula, yes: Element, no: Element) -> None:
        check_sort("ite", no, yes.sort)
        self.condition, self.yes, self.no, self.sort = check_formula(condition), yes, no, yes.sort


class Count(Element):
    """The sum of `weight` over the values of `member` for which the body holds: a size or a total, for these arguments.

    If `is_next`, it is the size after a step, and body and weight say that in terms of the state before.
    """

    __slots__ = ("arguments", "body", "is_next", "member", "size", "weight")
    sort = Real

    def __init__(
        self, size: Size, arguments: tuple[Element, ...], member: Variable, body: Formula, weight: Element, is_next: bool
    ) -> None:
        self.size = size
        self.arguments = arguments
        self.member = member
        self.body = body
        self.weight = weight
        self.is_next = is_next


def is_whole(term: Element) -> bool:
    """Whether the form of a term shows that its value is always a whole number."""
    match term:
        case Variable():
            return term.domain is Integer
        case Number():
            return term.value.denominator == 1
        case Apply():
            return term.symbol.whole
        case Arithmetic():
            return is_whole(term.left) and is_whole(term.right)
        case Choice():
            return is_whole(term.yes) and is_whole(term.no)
    return isinstance(term, Count) and is_whole(term.size.weight)


def can_be(variable: Variable, term: Element) -> bool:
    """Whether the form of a term of the variable's sort shows that the variable can take its value."""
    return variable.domain is not Integer or is_whole(term)


# ---- formulas


class Holds(Formula):
    """A relation applied to arguments."""

    __slots__ = ("arguments", "symbol")

    def __init__(self, symbol: Relation, arguments: tuple[Element, ...]) -> None:
        self.symbol, self.arguments = symbol, arguments


class Equal(Formula):
    __slots__ = ("left", "right")

    def __init__(self, left: Element, right: Element) -> None:
        check_sort("==", right, left.sort)
        self.left, self.right = left, right


class LessOrEqual(Formula):
    __slots__ = ("left", "right")

    def __init__(self, left: Element, right: Element) -> None:
        if not left.sort.ordered:
            raise LanguageError(f"<=: sort {name_of(left.sort)} is not ordered; declare it with ordered=True")
        check_sort("<=", right, left.sort)
        self.left, self.right = left, right


class Not(Formula):
    __slots__ = ("part",)

    def __init__(self, part: Formula) -> None:
        self.part = check_formula(part)


class And(Formula):
    __slots__ = ("parts",)

    def __init__(self, parts: tuple[Formula, ...]) -> None:
        self.parts = parts


class Or(Formula):
    __slots__ = ("parts",)

    def __init__(self, parts: tuple[Formula, ...]) -> None:
        self.parts = parts


class Quantified(Formula):
    """For all (`universal`) or some values of the variables, the body holds."""

    __slots__ = ("body", "universal", "variables")

    def __init__(self, universal: bool, variables: tuple[Variable, ...], body: Formula) -> None:
        self.universal, self.variables, self.body = universal, variables, check_formula(body)


TRUE: Formula = And(())
FALSE: Formula = Or(())


def conjunction(*parts: Formula) -> Formula:
    """Return a formula that holds if all parts hold."""
    return _joined(And, parts)


def disjunction(*parts: Formula) -> Formula:
    """Return a formula that holds if at least one part holds."""
    return _joined(Or, parts)


def _joined(kind: type[And] | type[Or], parts: Sequence[Formula]) -> Formula:
    flat: list[Formula] = []
    for part in map(check_formula, parts):
        flat += part.parts if isinstance(part, kind) else [part]
    return flat[0] if len(flat) == 1 else kind(tuple(flat))


def number(value: int | Fraction | str) -> Any:
    """A rational number as a term."""
    return Number(Fraction(value))


def iff(left: Formula, right: Formula) -> Formula:
    """Return a formula that holds if both formulas hold or neither does."""
    return (left >> right) & (right >> left)


def ite(condition: Formula, yes: Any, no: Any) -> Any:
    """`yes` where the condition holds, else `no`: two terms of one sort or two formulas."""
    if isinstance(yes, Formula):
        return (condition >> yes) & (condition | no)
    yes = convert_number(yes)
    if not isinstance(yes, Element):
        raise LanguageError(f'expected a term, a formula, a whole number or one such as number("0.5"), got {yes!r}')
    return Choice(condition, yes, convert_number(no))


def forall(*sorts_and_body: Any) -> Formula:
    """Universal quantifier: `forall(Node, Term, lambda n, t: ...)`. A single sort is that of all parameters."""
    return _quantified(True, sorts_and_body)


def exists(*sorts_and_body: Any) -> Formula:
    """Existential quantifier: `exists(Node, lambda n: ...)`."""
    return _quantified(False, sorts_and_body)


def _quantified(universal: bool, sorts_and_body: tuple[Any, ...]) -> Formula:
    *sorts, body = sorts_and_body
    if not sorts or not all(map(is_sort, sorts)) or not callable(body):
        raise LanguageError("a quantifier wants its sorts, then a function: forall(Node, lambda n: ...)")
    variables = variables_of(body, sorts)
    return Quantified(universal, variables, body(*variables))


def variables_of(body: Callable[..., object], sorts: Sequence[Sort]) -> tuple[Variable, ...]:
    """Return one variable for each parameter of `body` without a default value, or for each argument of a symbol."""
    if isinstance(body, Symbol):
        names = [f"x{place}" for place in range(len(body.sorts))]
    else:
        names = [name for name, each in read_parameters(body).items() if each.default is each.empty]
    if len(sorts) == 1:
        sorts = [sorts[0]] * len(names)
    if len(sorts) != len(names):
        raise LanguageError(f"{len(names)} parameters ({', '.join(names)}) for {len(sorts)} sorts")
    return tuple(Variable(name, sort) for name, sort in zip(names, sorts, strict=True))


# ---- symbols


class Symbol:
    """A relation or function. Rigid symbols never change. Ghost symbols are history that no implementation has to store."""

    __slots__ = ("ghost", "name", "rigid", "says", "sorts")

    def __init__(self, name: str, sorts: tuple[Sort, ...], *, rigid: bool, ghost: bool, says: str) -> None:
        self.name, self.sorts, self.rigid, self.ghost, self.says = name, sorts, rigid, ghost, says

    def __repr__(self) -> str:
        return self.name

    def _arguments(self, given: tuple[Any, ...]) -> tuple[Element, ...]:
        if len(given) != len(self.sorts):
            raise LanguageError(f"{self.name} wants {len(self.sorts)} arguments ({self.signature()}), got {len(given)}")
        for argument, sort in zip(given, self.sorts, strict=True):
            check_sort(f"argument of {self.name}", argument, sort)
        return given

    def signature(self) -> str:
        """Return the sorts of the arguments as text."""
        return ", ".join(map(name_of, self.sorts))


class Relation(Symbol):
    """A relation, which holds for a set of tuples."""

    __slots__ = ()

    def __call__(self, *arguments: Any) -> Formula:
        return Holds(self, self._arguments(arguments))


class Function(Symbol):
    """A function with one value, of sort `result`, for each tuple of arguments. If `whole`, its values are whole numbers."""

    __slots__ = ("result", "whole")

    def __init__(
        self, name: str, sorts: tuple[Sort, ...], result: Sort, *, rigid: bool, ghost: bool, says: str, whole: bool = False
    ) -> None:
        super().__init__(name, sorts, rigid=rigid, ghost=ghost, says=says)
        self.result = result
        self.whole = whole

    def __call__(self, *arguments: Any) -> Any:
        return Apply(self, self._arguments(arguments))

    @property
    def domain(self) -> Sort:
        """The domain of a variable for its values."""
        return Integer if self.whole else self.result


@dataclass(frozen=True, slots=True, eq=False)
class Size:
    """A size or a total: for given parameters, the sum of `weight` over the values of `member` for which the body holds."""

    name: str
    parameters: tuple[Variable, ...]
    member: Variable
    body: Formula
    says: str
    weight: Element = ONE

    @property
    def is_total(self) -> bool:
        """Whether it adds up a term, instead of counting."""
        return self.weight is not ONE

    @property
    def is_declared(self) -> bool:
        """Whether a specification has declared it. The prover marks the names of its own with a parenthesis."""
        return not self.name.startswith("(")
