"""JSON paths such as .status.conditions[?(@.type=="Ready")].status, in Kubernetes' dialect (client-go, util/jsonpath)."""

import operator
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import lru_cache, partial
from itertools import islice
from typing import Any

Step = Callable[[list[Any]], Iterable[Any]]
"""Leads from the values that are found so far to the next ones."""
NAME = r"(?:\\.|[^\s.,\[\]$@{}\\])"
TEXT = r"""(?:"(?:\\.|[^"\\])*+"|'(?:\\.|[^'\\])*+')"""
TOKEN = re.compile(
    rf"""(?P<nothing>[ @$])
    |\[\?\((?P<filter>(?:{TEXT}|[^)"'])*+)\)\]
    |(?P<descent>\.(?=\.\w)|\.\.(?!\.\.))
    |\.(?P<field>{NAME}*+)
    |\[(?P<brackets>[^\]]*+)\]
    |(?P<text>{TEXT})
    |(?P<number>[-+]?\d++(?:\.\d*+)?)
    |(?P<word>\w{NAME}*+)""",
    re.VERBOSE,
)
SLICE = re.compile(r"(-?\d{1,18})?(?:(:)(-?\d{1,18})?(?::(-?\d{1,18})?)?)?")
COMPARISON = re.compile(r"([^!<>=]++)((?>[!<>=]+(?=.)))(.+)")
OPERATORS = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
FOUND_MAX = 100_000
"""Each union and each .. can multiply the values."""


class InvalidPath(ValueError):
    """The text is no path, or the value is not one that the path can be followed in."""


def found_at(value: Any, path: str) -> list[Any]:
    """The values at a path: none if a field is missing, several if it leads through elements of a list. Raises InvalidPath."""
    return _followed(steps_of(path), [value])


@lru_cache(maxsize=1024)
def steps_of(path: str) -> tuple[Step, ...]:
    """Parse a path. Raises InvalidPath."""
    steps: list[Step] = []
    place = 0
    while place < len(path):
        token = TOKEN.match(path, place)
        if token is None or token.lastgroup is None:
            raise InvalidPath(f"cannot be read from character {place + 1} on: {path}")
        steps += _steps(token.lastgroup, token[token.lastgroup])
        place = token.end()
    return tuple(steps)


def _steps(sort: str, text: str) -> Iterator[Step]:
    match sort:
        case "field":
            yield _children if text == "*" else partial(_field, text.replace("\\", ""))
        case "descent":
            yield _descendants
        case "brackets":
            yield partial(_union, [_in_brackets(part.strip(" ") if "," in text else part) for part in text.split(",")])
        case "filter" if compared := COMPARISON.fullmatch(text):
            yield partial(_filtered, partial(_holds, steps_of(compared[1]), compared[2], steps_of(compared[3])))
        case "filter":
            yield partial(_filtered, partial(_exists, steps_of(text)))
        case "text":
            yield lambda _: [re.sub(r"\\(.)", r"\1", text[1:-1])]
        case "number":
            yield lambda _: [float(text) if "." in text or len(text) > 18 else int(text)]
        case "word":
            yield partial(_word, text)


def _in_brackets(text: str) -> tuple[Step, ...]:
    if re.fullmatch("'[^']*'", text):
        return steps_of(f".{text[1:-1]}")  # so a dot in the name still needs a backslash
    found = SLICE.fullmatch(":" if text == "*" else text)
    if found is None:
        raise InvalidPath(f"invalid array index {text}")
    start = int(found[1] or 0)
    end = (int(found[3]) if found[3] else None) if found[2] else start + 1 or None
    return (partial(_sliced, start, end, int(found[4] or 1)),)


def _followed(steps: Iterable[Step], values: list[Any]) -> list[Any]:
    for step in steps:
        values = [*islice(step(values), FOUND_MAX + 1)]
        if len(values) > FOUND_MAX:
            raise InvalidPath(f"leads to more than {FOUND_MAX} values")
    return values


def _union(alternatives: list[tuple[Step, ...]], values: list[Any]) -> Iterable[Any]:
    return (each for steps in alternatives for each in _followed(steps, values))


def _field(name: str, values: list[Any]) -> Iterable[Any]:
    return [each[name] for each in values if isinstance(each, dict) and name in each]


def _children(values: list[Any]) -> Iterator[Any]:
    for each in values:
        yield from each.values() if isinstance(each, dict) else each if isinstance(each, list) else ()


def _descendants(values: list[Any]) -> Iterator[Any]:
    for each in values:
        if children := [*_children([each])]:
            yield each
            yield from _descendants(children)


def _sliced(start: int, end: int | None, step: int, values: list[Any]) -> Iterator[Any]:
    for each in values:
        if each is None:
            continue
        size = len(_list(each))
        first, last = start + size * (start < 0), size if end is None else end + size * (end < 0)
        if first == last:
            return  # Go does not look at the further lists
        if not 0 <= first < last <= size or step <= 0:
            raise InvalidPath(f"array index out of bounds: length {size}")
        yield from each[first:last:step]


def _filtered(is_wanted: Callable[[Any], bool], values: list[Any]) -> Iterable[Any]:
    return [element for each in values for element in _list(each) if is_wanted(element)]


def _list(value: Any) -> list[Any]:
    if not isinstance(value, list):
        raise InvalidPath("expected a list")
    return value


def _exists(steps: tuple[Step, ...], element: Any) -> bool:
    with suppress(InvalidPath):
        return bool(_followed(steps, [element]))
    return True  # Go passes over the error, and keeps the element


def _holds(left: tuple[Step, ...], relation: str, right: tuple[Step, ...], element: Any) -> bool:
    ones, others = _followed(left, [element]), _followed(right, [element])
    if not ones or not others:
        return False
    comparable = (str, int, float, bool) if relation in ("==", "!=") else (str, int, float)
    if len(ones + others) > 2 or relation not in OPERATORS or type(ones[0]) is not type(others[0]):
        raise InvalidPath("expected one value of the same type on each side of a known operator")
    if type(ones[0]) not in comparable:
        raise InvalidPath("invalid type for comparison")
    return bool(OPERATORS[relation](ones[0], others[0]))


def _word(word: str, values: list[Any]) -> Iterable[Any]:
    if word not in ("true", "false"):
        raise InvalidPath(f"unrecognized identifier {word}")
    return [word == "true"] * len(values)
