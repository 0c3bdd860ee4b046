"""The values and conditions of a design. Conditions are joined by the connectives of ../logic: `& | ~ >>`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from kubeproof.models.logic.formulas import FALSE, TRUE, And, Formula, LanguageError, Not, Or, disjunction

if TYPE_CHECKING:
    from kubeproof.models.typed_store.kinds import Kind


@dataclass(frozen=True, eq=False)
class ValueType:
    """The type of a field. Its values are only compared for equality, and each may be absent, except for a flag."""

    name: str
    choices: tuple[str, ...] = ()
    """All values of an enumeration. Any other type has infinitely many."""
    is_uid: bool = False
    """Whether the values are the UIDs of the kind with this name."""


FLAG = ValueType("bool")
Name = ValueType("Name")
"""The type of the names of objects and of namespaces."""


@dataclass(frozen=True, eq=False)
class Field:
    """A field of a kind, including its name, its UID, its owner and each of its finalizers."""

    name: str
    type: ValueType
    key_type: ValueType | None = None
    """The type of the keys, if the field is a map."""
    path: str = ""
    """Where a real object has it, such as `status.address`."""
    users: tuple[str, ...] = ()
    """The requests in which users may set it: "create", "update" or both."""
    required: bool = False
    """Whether users always give it a value."""
    finalizer: str | None = None
    """If the field says whether the object has a finalizer, the real name of that, or else "" if none was given."""

    @property
    def is_status(self) -> bool:
        """Whether its path is below `status`."""
        return self.path.split(".")[0] == "status"


@dataclass(frozen=True, eq=False)
class Version:
    """A variable for one version of an object."""

    name: str
    kind: Kind


class Term(Formula):
    """A value. One of the type FLAG is also a condition."""

    type: ValueType

    def __eq__(self, other: object) -> Any:
        value = convert(other, self.type, describe(self))
        _require_different(self, value)
        return Same(self, value)

    def __ne__(self, other: object) -> Any:
        return Not(self == other)

    __hash__ = object.__hash__

    @property
    def is_set(self) -> Formula:
        """The condition that the value is not absent."""
        return self if self.type is FLAG else Not(Same(self, Literal(self.type, None)))

    def is_in(self, *values: object) -> Formula:
        """Return the condition that the value is one of these."""
        return Or(tuple(self == value for value in values))

    def __lt__(self, other: object) -> Any:
        raise LanguageError(f"{describe(self)}: a design has no order and no arithmetic; compare values with == and !=")

    __le__ = __gt__ = __ge__ = __add__ = __radd__ = __sub__ = __lt__

    def __format__(self, _format: str) -> str:
        raise LanguageError(f"{describe(self)} is no text: to derive a name from it, give the kind a `template`")


@dataclass(frozen=True, eq=False)
class Literal(Term):
    """A fixed text, or None for an absent value."""

    type: ValueType
    value: str | None


@dataclass(frozen=True, eq=False)
class Variable(Term):
    """A value that a decision chooses, or for which a property must hold."""

    name: str
    type: ValueType
    may_be_absent: bool = False


@dataclass(frozen=True, eq=False)
class Attribute(Term):
    """A field of a version, or one entry of a field that is a map."""

    version: Version
    field: Field
    key: Formula | None = None

    @property
    def type(self) -> ValueType:  # type: ignore[override]
        """The type of the field, or of the map's values."""
        return self.field.type


@dataclass(frozen=True, eq=False)
class Same(Formula):
    """Two values are equal, or both are absent."""

    left: Formula
    right: Formula


@dataclass(frozen=True, eq=False)
class Exists(Formula):
    """The store has an object that meets the condition. It may be terminating. Only properties can say this."""

    version: Version
    condition: Formula
    is_past: bool = False
    """Whether any version that was ever stored counts."""


class Object:
    """What a user's function has in hand for a version. Each field is an attribute."""

    __slots__ = ("_version",)
    _version: Version

    def __init__(self, version: Version) -> None:
        object.__setattr__(self, "_version", version)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        field = self._version.kind.get_field(name)
        if field.key_type is None:
            return Attribute(self._version, field)
        return Entries(self._version, field)

    def __setattr__(self, name: str, value: object) -> None:
        raise LanguageError(f"an object changes only by a request: write do.update({self._version.name}, {name}=...)")

    def __eq__(self, other: object) -> Any:
        return self.uid == other

    def __ne__(self, other: object) -> Any:
        return self.uid != other

    def __bool__(self) -> bool:
        raise LanguageError("`do.get` always finds an object: for the case that it does not, write a decision with `do.missing`")

    def __iter__(self) -> Any:
        raise LanguageError("`do.get` returns any one object, and its decision can be taken for each: write it without a loop")

    __hash__ = object.__hash__


@dataclass(frozen=True, eq=False)
class Entries:
    """A field that is a map. Only single entries are values."""

    version: Version
    field: Field

    def __getitem__(self, key: object) -> Attribute:
        assert self.field.key_type is not None
        return Attribute(self.version, self.field, convert(key, self.field.key_type, f"the key of {self.field.name}"))

    def __eq__(self, other: object = None) -> Any:
        raise LanguageError(f"{self.field.name} is a map: use one entry, as in {self.version.name}.{self.field.name}[key]")

    __ne__ = __contains__ = __bool__ = __iter__ = __eq__
    __hash__ = object.__hash__


def get_version(found: Object) -> Version:
    """Return the variable behind an object."""
    return found._version  # A public attribute could hide a field.


def get_type(value: Formula) -> ValueType:
    """Return the type of a term, or FLAG for any other condition."""
    return value.type if isinstance(value, Term) else FLAG


def convert(value: object, expected: ValueType, what: str) -> Formula:
    """Return what a user has written as a term of a type. An object stands for its UID. Raises LanguageError."""
    if isinstance(value, Object):
        value = value.uid
    if isinstance(value, Formula):
        if get_type(value) is not expected:
            raise LanguageError(f"{what}: expected {_name(expected)}, but {describe(value)} is {_name(get_type(value))}")
        if any(isinstance(part, Exists) for part in walk(value)):
            raise LanguageError(f"{what}: `exists` is no value; to compare it with a flag, write iff(a, b)")
        return check_condition(value, what) if expected is FLAG else value
    if expected is FLAG:
        if isinstance(value, bool):
            return TRUE if value else FALSE
    elif value is None:
        return Literal(expected, None)
    elif isinstance(value, str) and value and not expected.is_uid:
        if expected.choices and value not in expected.choices:
            raise LanguageError(f"{what}: expected one of {', '.join(expected.choices)}, got {value!r}")
        return Literal(expected, value)
    if isinstance(value, Entries):
        raise LanguageError(f"{what}: {value.field.name} is a map; use one entry, as in {value.field.name}[key]")
    raise LanguageError(f"{what}: expected {_name(expected)}, got {value!r}")


def _name(value_type: ValueType) -> str:
    if value_type is FLAG:
        return "true or false"
    return f"the UID of a {value_type.name}" if value_type.is_uid else f"of the type {value_type.name}"


def check_condition(value: object, what: str) -> Formula:
    """Return a condition of a design, or raise LanguageError."""
    if not isinstance(value, Formula):
        raise LanguageError(f"{what}: expected a condition such as `claim.address.is_set`, got {value!r}; `is` makes none")
    if get_type(value) is not FLAG:
        raise LanguageError(f"{what}: {describe(value)} is neither true nor false; write {describe(value)}.is_set")
    if isinstance(value, Not | And | Or | Exists):
        for part in _list_parts(value):
            check_condition(part, what)
    elif not isinstance(value, Term | Same):
        raise LanguageError(f"{what}: a design has no `forall` or `exists`; use a parameter, or `Kind.exists(...)`")
    if isinstance(value, Or):
        # `>>` and `iff` compare two conditions in this form. Further premises may stand before them.
        for position, part in enumerate(value.parts[:-1]):
            if isinstance(part, Not):
                _require_different(part.part, disjunction(*value.parts[position + 1 :]))
    return value


def _require_different(left: Formula, right: Formula) -> None:
    """Raise LanguageError if both sides of a comparison are the same. A proof would then omit what the user has meant."""
    # Two objects may have one name, so equal texts are not enough.
    if describe(left) == describe(right) and find_variables(left) == find_variables(right):
        raise LanguageError(
            f"{describe(left)} is compared with itself: expected two different values; "
            "if the parameter of a lambda hides another variable, rename it"
        )


def _list_parts(formula: Formula) -> tuple[Formula, ...]:
    match formula:
        case Not():
            return (formula.part,)
        case And() | Or():
            return formula.parts
        case Same():
            return formula.left, formula.right
        case Exists():
            return (formula.condition,)
        case Attribute(key=Formula() as key):
            return (key,)
    return ()


def walk(formula: Formula) -> Iterator[Formula]:
    """Yield a term or condition, and all its parts."""
    yield formula
    for part in _list_parts(formula):
        yield from walk(part)


def find_variables(formula: Formula) -> set[Version | Variable]:
    """Return the free variables."""
    parts = list(walk(formula))
    used: set[Version | Variable] = {part.version for part in parts if isinstance(part, Attribute)}
    used.update(part for part in parts if isinstance(part, Variable))
    return used - {part.version for part in parts if isinstance(part, Exists)}


def describe(formula: Formula) -> str:
    """Return a term or condition as text, such as `record.owner == claim.uid and not claim.deleting`."""
    match formula:
        case Literal():
            return "None" if formula.value is None else f'"{formula.value}"'
        case Variable():
            return formula.name
        case Attribute():
            entry = "" if formula.key is None else f"[{describe(formula.key)}]"
            return f"{formula.version.name}.{formula.field.name}{entry}"
        case Same(right=And(parts=())):
            return describe(formula.left)
        case Same(right=Or(parts=())):
            return describe(Not(formula.left))
        case Same():
            return f"{_enclose(formula.left)} == {_enclose(formula.right)}"
        case Not(part=Not() as inner):
            return describe(inner.part)
        case Not(part=Same() as same):
            return f"{_enclose(same.left)} != {_enclose(same.right)}"
        case Not():
            return f"not {_enclose(formula.part)}"
        case And():
            return " and ".join(map(_enclose, formula.parts)) or "True"
        case Or():
            return " or ".join(map(_enclose, formula.parts)) or "False"
        case Exists():
            return f"some {formula.version.name} {'has had' if formula.is_past else 'has'} {_enclose(formula.condition)}"
    return "a formula of another specification"


def _enclose(formula: Formula) -> str:
    is_compound = isinstance(formula, And | Or) and len(formula.parts) > 1
    return f"({describe(formula)})" if is_compound else describe(formula)
