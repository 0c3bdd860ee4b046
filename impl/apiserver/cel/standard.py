"""Operators, conversions and optional values (cel-spec, "Standard Definitions"; cel-go, cel/library.go)."""

import math
import operator
import re
from collections.abc import Callable, Iterator, Mapping
from decimal import Decimal
from functools import partial
from itertools import permutations
from typing import Any, NoReturn

from kubeproof.impl.apiserver.cel.functions import PARSES, Bound, Cost, Overload, by_size, declare, scan, size_of
from kubeproof.impl.apiserver.cel.values import (
    ABSENT,
    NO_OVERLOAD,
    Duration,
    EvaluationError,
    Optional,
    Unordered,
    WithDefaults,
    compare,
    equal,
    integer,
    nested,
    type_of,
    unsigned,
)

NUMBERS = ("int", "uint", "double")
ORDERED = (*NUMBERS, "bool", "duration", "timestamp", "string", "bytes")
CONVERSIONS = (*ORDERED, "dyn", "type")
TRUTHS = {
    **dict.fromkeys(("1", "t", "T", "true", "TRUE", "True"), True),
    **dict.fromkeys(("0", "f", "F", "false", "FALSE", "False"), False),
}
DOUBLE = re.compile(r"[-+]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|inf|infinity)|nan", re.ASCII | re.IGNORECASE)

# ---- numbers


def _quotient(a: int, b: int) -> int:
    if not b:
        raise EvaluationError("division by zero")
    return abs(a) // abs(b) * (1 if (a < 0) == (b < 0) else -1)


def _remainder(a: int, b: int) -> int:
    if not b:
        raise EvaluationError("modulus by zero")
    return a - b * integer(_quotient(a, b)) if b < 0 else a - b * _quotient(a, b)


def _ratio(a: float, b: float) -> float:
    return a / b if b else a * math.copysign(math.inf, b)


def _checked(check: Callable[[int], int], operation: Callable[..., int], *numbers: int) -> int:
    return check(operation(*numbers))


def _ordered(holds: Callable[[int, int], bool], a: Any, b: Any) -> bool:
    return holds(compare(a, b), 0)


def _arithmetic() -> Iterator[Overload]:
    operations = {"+": operator.add, "-": operator.sub, "*": operator.mul, "/": _quotient, "%": _remainder}
    for sign, operation in operations.items():
        yield declare(f"_{sign}_(int, int) -> int", partial(_checked, integer, operation))
        yield declare(f"_{sign}_(uint, uint) -> uint", partial(_checked, unsigned, operation))
        if sign != "%":
            yield declare(f"_{sign}_(double, double) -> double", _ratio if sign == "/" else operation)
    for sign, holds in {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}.items():
        for a, b in (*zip(ORDERED, ORDERED, strict=True), *permutations(NUMBERS, 2)):
            cost = by_size(lambda a, b: scan(min(a, b))) if a in ("string", "bytes") else None
            yield declare(f"_{sign}_({a}, {b}) -> bool", partial(_ordered, holds), cost)


# ---- conversions


def _not_convertible(value: Any, target: str) -> NoReturn:
    raise EvaluationError(f"type conversion error from '{type_of(value)}' to '{target}'")


def _whole(value: Any, *, is_signed: bool) -> int:
    if isinstance(value, str) and not re.fullmatch(r"[-+]?[0-9]{1,999}" if is_signed else r"[0-9]{1,999}", value):
        _not_convertible(value, "int" if is_signed else "uint")
    if isinstance(value, float) and not (-(2.0**63) < value < 2.0**63 if is_signed else 0 <= value < 2.0**64):
        raise EvaluationError("integer overflow")
    return integer(int(value)) if is_signed else unsigned(int(value))


def _double(value: Any) -> float:
    if isinstance(value, str) and (not DOUBLE.fullmatch(value) or (math.isinf(float(value)) and "n" not in value.lower())):
        _not_convertible(value, "double")
    return float(value)


def double_text(value: float) -> str:
    """Write a number as Go's %g does, with the fewest digits."""
    if not math.isfinite(value):
        return "NaN" if value != value else "+Inf" if value > 0 else "-Inf"
    number = Decimal(repr(value)).normalize()
    return f"{number:f}" if -4 <= number.adjusted() < 6 else f"{value:.{len(number.as_tuple().digits) - 1}e}"


def _decoded(value: bytes) -> str:
    try:
        return value.decode()
    except UnicodeDecodeError:
        raise EvaluationError("invalid UTF-8 in bytes, cannot convert to string") from None


# ---- lists, maps and optional values


def found_in(container: Any, key: Any) -> Optional:
    """Look up an element or a field. What is in an optional value is looked into."""
    if isinstance(container, Optional):
        return found_in(container.value, key) if container.has_value else ABSENT
    if isinstance(container, Mapping) and isinstance(key, str | int | float):
        try:
            return Optional(True, container[key])
        except KeyError:
            return ABSENT
    if isinstance(container, list) and isinstance(key, int | float) and not isinstance(key, bool) and key % 1 == 0:
        return Optional(True, container[int(key)]) if 0 <= key < len(container) else ABSENT
    if isinstance(container, list | Mapping):
        raise EvaluationError(f"unsupported index type '{type_of(key)}'")
    return ABSENT


def element(container: Any, key: Any) -> Any:
    """Return an element or a field, which must exist unless the container is optional."""
    found = found_in(container, key)
    if isinstance(container, Optional):
        return found
    if not found.has_value:
        if isinstance(container, WithDefaults) and key in container.defaults:
            return container.defaults[key]
        raise EvaluationError(f"{'index out of bounds' if isinstance(container, list) else 'no such key'}: {key}")
    return found.value


def contains(elements: list[Any], wanted: Any) -> bool:
    """Whether a list has an element."""
    return wanted in elements if type(wanted) is str else any(equal(each, wanted) for each in elements)


def _inserted(entries: dict[Any, Any], *added: Any) -> dict[Any, Any]:
    """Add to the map that a macro builds, which nothing else holds."""
    for key, value in added[0].items() if len(added) == 1 else [added]:
        if key in entries:
            raise EvaluationError(f"insert failed: key {key} already exists")
        entries[key] = value
    return entries


def _value(optional: Optional) -> Any:
    if not optional.has_value:
        raise EvaluationError("optional.none() dereference")
    return optional.value


def _unless_zero(value: Any) -> Optional:
    return Optional(True, value) if value and value != Duration(0) else ABSENT


def _unwrapped(optionals: list[Any]) -> list[Any]:
    if not all(isinstance(each, Optional) for each in optionals):
        raise EvaluationError(NO_OVERLOAD)
    return [each.value for each in optionals if each.has_value]


def _estimated_equality(a: Bound, b: Bound) -> int:
    return 1 if a.type == b.type and a.type.name.startswith(("net.", "kubernetes.")) else scan(min(a.size, b.size))


def _equality(a: Any, b: Any) -> int:
    return 1 if type(a) is int else scan(min(size_of(a), size_of(b))) + nested(a)


def _same(value: Any) -> Any:
    return value


_CONCATENATES = by_size(lambda a, b: scan(a + b), operator.add)
# Go joins lists without copying them. Here the copy is paid for, so that doubling a list cannot fill the memory.
_APPENDS = Cost(lambda a, b: 1 + (len(a) + len(b)) // 20, lambda *_: 1, lambda a, b: a.size + b.size)
_SEARCHES = Cost(lambda a, b: len(b) * (1 + nested(a)), lambda _, b: b.size)

FUNCTIONS = (
    *_arithmetic(),
    declare("-_(int) -> int", lambda a: integer(-a)),
    declare("-_(double) -> double", operator.neg),
    declare("!_(bool) -> bool", operator.not_),
    declare("_==_($A, $A) -> bool", equal, Cost(_equality, _estimated_equality)),
    declare("_!=_($A, $A) -> bool", lambda a, b: not equal(a, b), Cost(_equality, lambda a, b: scan(min(a.size, b.size)))),
    # The evaluator skips the arguments of these that it does not need.
    declare("_&&_(bool, bool) -> bool", operator.and_),
    declare("_||_(bool, bool) -> bool", operator.or_),
    declare("_?_:_(bool, $A, $A) -> $A", lambda condition, a, b: a if condition else b),
    declare("@not_strictly_false(bool) -> bool", _same),
    declare("optional<$A> . or(optional<$A>) -> optional<$A>", lambda a, b: a if a.has_value else b),
    declare("optional<$A> . orValue($A) -> $A", lambda a, b: a.value if a.has_value else b),
    declare("_+_(string, string) -> string", operator.add, _CONCATENATES),
    declare("_+_(bytes, bytes) -> bytes", operator.add, _CONCATENATES),
    declare("_+_(list<$A>, list<$A>) -> list<$A>", lambda a, b: a.joined(b) if isinstance(a, Unordered) else a + b, _APPENDS),
    declare("@in($A, list<$A>) -> bool", lambda a, b: contains(b, a), _SEARCHES),
    declare("@in($K, map<$K,$V>) -> bool", lambda a, b: isinstance(a, str | int | float) and a in b),
    declare("_[_](list<$V>, int) -> $V", element),
    declare("_[_](map<$K,$V>, $K) -> $V", element),
    declare("_[_](optional<list<$V>>, int) -> optional<$V>", element),
    declare("_[_](optional<map<$K,$V>>, $K) -> optional<$V>", element),
    declare("_[?_](list<$V>, int) -> optional<$V>", found_in),
    declare("_[?_](map<$K,$V>, $K) -> optional<$V>", found_in),
    declare("_[?_](optional<list<$V>>, int) -> optional<$V>", found_in),
    declare("_[?_](optional<map<$K,$V>>, $K) -> optional<$V>", found_in),
    declare("_?._(dyn, string) -> optional<dyn>", found_in),
    declare("cel.@mapInsert(map<$K,$V>, $K, $V) -> map<$K,$V>", _inserted),
    declare("cel.@mapInsert(map<$K,$V>, map<$K,$V>) -> map<$K,$V>", _inserted),
    *[declare(f"size({each}) -> int", len) for each in ("string", "bytes", "list<$A>", "map<$K,$V>")],
    *[declare(f"{each} . size() -> int", len) for each in ("string", "bytes", "list<$A>", "map<$K,$V>")],
    *[declare(f"{each}({each}) -> {each}", _same) for each in ORDERED],
    *[declare(f"int({each}) -> int", partial(_whole, is_signed=True)) for each in ("uint", "double", "string")],
    *[declare(f"uint({each}) -> uint", partial(_whole, is_signed=False)) for each in ("int", "double", "string")],
    *[declare(f"double({each}) -> double", _double, PARSES) for each in ("int", "uint", "string")],
    *[declare(f"string({each}) -> string", lambda value: str(value).lower()) for each in ("int", "uint", "bool")],
    declare("string(double) -> string", double_text),
    declare("string(bytes) -> string", _decoded, by_size(scan, _same)),
    declare("bytes(string) -> bytes", lambda text: text.encode(errors="replace"), by_size(scan, lambda size: 4 * size)),
    declare("bool(string) -> bool", lambda text: TRUTHS[text] if text in TRUTHS else _not_convertible(text, "bool")),
    declare("dyn($A) -> dyn", _same, by_size(lambda _: 1, _same)),
    declare("type($A) -> type", type_of),
    declare("optional.of($A) -> optional<$A>", lambda value: Optional(True, value)),
    declare("optional.ofNonZeroValue($A) -> optional<$A>", _unless_zero),
    declare("optional.none() -> optional<$A>", lambda: ABSENT),
    declare("optional.unwrap(list<optional<$A>>) -> list<$A>", _unwrapped),
    declare("list<optional<$A>> . unwrapOpt() -> list<$A>", _unwrapped),
    declare("optional<$A> . hasValue() -> bool", lambda optional: optional.has_value),
    declare("optional<$A> . value() -> $A", _value),
    declare("list<$A> . first() -> optional<$A>", lambda elements: found_in(elements, 0)),
    declare("list<$A> . last() -> optional<$A>", lambda elements: found_in(elements, len(elements) - 1)),
)
