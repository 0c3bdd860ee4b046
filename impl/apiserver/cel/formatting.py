"""The method `format` of texts, as in version 2 of the extension for strings (cel-go, ext/formatting.go)."""

import math
import re
from collections.abc import Mapping
from typing import Any

from kubeproof.impl.apiserver.cel import times
from kubeproof.impl.apiserver.cel.standard import double_text
from kubeproof.impl.apiserver.cel.types import NAMED, Type
from kubeproof.impl.apiserver.cel.values import Duration, EvaluationError, Timestamp, type_of

CLAUSE = re.compile(r"%%|%(?:\.([0-9]{1,3}))?(.?)", re.DOTALL)
WHOLE = ("int", "uint")
TAKES: dict[str, tuple[str, ...]] = {
    "d": WHOLE,
    "o": WHOLE,
    "b": (*WHOLE, "bool"),
    "f": ("double", "string"),
    "e": ("double", "string"),
}
TAKES |= dict.fromkeys("xX", (*WHOLE, "string", "bytes"))
TAKES["s"] = tuple(name for name in NAMED if not name.startswith(("net.", "optional")))
"""The types that each verb takes."""
ESCAPES = str.maketrans(dict(zip('\a\b\f\n\r\t\v\\"', ["\\" + each for each in 'abfnrtv\\"'], strict=True)))


def quote(text: str) -> str:
    """Write a text as a literal."""
    return f'"{text.translate(ESCAPES)}"'


def check_clauses(text: str, types: list[Type], *, is_exact: bool) -> None:
    """Raise EvaluationError unless arguments of these types fit. Only literals must have no further arguments."""
    verbs = [each[2] for each in CLAUSE.finditer(text) if each[0] != "%%"]
    if len(verbs) > len(types):
        raise EvaluationError(f"index {len(types)} out of range")
    if is_exact and len(verbs) < len(types):
        raise EvaluationError(f"too many arguments supplied to string.format (expected {len(verbs)}, got {len(types)})")
    for verb, given in zip(verbs, types, strict=False):
        if verb not in TAKES:
            raise EvaluationError(f'could not parse formatting clause: unrecognized formatting clause "{verb}"')
        if given.name not in (*TAKES[verb], "dyn"):
            raise EvaluationError(f"error during formatting: %{verb} cannot be used on {given}")


def formatted(text: str, arguments: list[Any]) -> str:
    """Put the arguments in the place of the clauses."""
    check_clauses(text, [type_of(each) for each in arguments], is_exact=False)
    waiting = iter(arguments)
    return CLAUSE.sub(lambda each: "%" if each[0] == "%%" else _clause(each[2], int(each[1] or 6), next(waiting)), text)


def _clause(verb: str, precision: int, value: Any) -> str:
    if verb == "s":
        return _text(value)
    if verb in "fe":
        return _number(verb, precision, value)
    if isinstance(value, str | bytes):
        digits = (value.encode(errors="replace") if isinstance(value, str) else value).hex()
        return digits.upper() if verb == "X" else digits
    return format(int(value), verb)


def _number(verb: str, precision: int, value: float | str) -> str:
    """Write a number as the locale en-US does. For %e, cel-go takes the precision as a width."""
    if isinstance(value, str) and value not in ("NaN", "Infinity", "-Infinity"):
        raise EvaluationError(f"error during formatting: %{verb} cannot be used on string")
    number = float(value)
    if not math.isfinite(number):
        return "NaN" if number != number else "∞" if number > 0 else "-∞"
    if verb == "f":
        return f"{number:,.{precision}f}"
    digits, _, exponent = f"{number:e}".partition("e")
    raised = exponent.removeprefix("+").translate(str.maketrans("-0123456789", "⁻⁰¹²³⁴⁵⁶⁷⁸⁹"))
    return f"{digits}×10{raised}".rjust(precision)


def _text(value: Any) -> str:
    match value:
        case None | bool():
            return "null" if value is None else str(value).lower()
        case str() | int() | Type():
            return str(value)
        case float():
            return double_text(value)
        case bytes():
            return value.decode(errors="replace")
        case Duration():
            return times.duration_text(value)
        case Timestamp():
            return times.timestamp_text(value)
        case list():
            return f"[{', '.join(map(_literal, value))}]"
        case Mapping():
            return "{" + ", ".join(sorted(f"{_literal(key)}:{_literal(each)}" for key, each in value.items())) + "}"
    raise EvaluationError(f"error during formatting: %s cannot be used on {type_of(value)}")


def _literal(value: Any) -> str:
    match value:
        case str() | bytes():
            return ("b" if isinstance(value, bytes) else "") + quote(_text(value))
        case Duration() | Timestamp():
            return f'{type(value).__name__.lower()}("{_text(value)}")'
        case float():
            return f"{value:f}" if math.isfinite(value) else quote(_text(value))
    return _text(value)
