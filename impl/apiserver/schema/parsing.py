"""Parses JSON as the API server does (sigs.k8s.io/json): UTF-8 only, and what is no character becomes U+FFFD."""

import re
from collections.abc import Iterable
from json import JSONDecoder
from typing import Any

DEPTH_MAX = 200
"""Bodies that are nested deeper are rejected. The real server allows 10,000."""
TOO_DEEP = "exceeded max depth"
SURROGATE = re.compile("[\ud800-\udfff]")
ESCAPED_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]")


class Repeated(dict[str, Any]):
    """An object in which some fields are there twice. It has the last ones."""

    pairs: list[tuple[str, Any]]


class Number(float):
    """A number with a point or an exponent. Quantities keep the notation."""

    literal: str


def text_of(body: bytes) -> str:
    """The text of a body, with U+FFFD for each byte that is no UTF-8."""
    try:
        return body.decode()
    except UnicodeDecodeError:
        return SURROGATE.sub("\ufffd", body.decode(errors="surrogateescape"))


def parse(body: bytes) -> Any:
    """The JSON value of a body. Raises ValueError."""
    text = text_of(body)
    try:
        value = DECODER.decode(text)
    except RecursionError:
        raise ValueError(TOO_DEEP) from None
    if is_too_deep(value, body):
        raise ValueError(TOO_DEEP)
    return _without_surrogates(value) if ESCAPED_SURROGATE.search(text) else value


def plain(value: Any) -> Any:
    """The value with an ordinary object for each Repeated one."""
    if isinstance(value, dict):
        return {name: plain(each) for name, each in value.items()}
    return [plain(each) for each in value] if isinstance(value, list) else value


def merged(value: Any) -> Any:
    """The value with repeated objects merged, as Go reads them into structs and maps. Patches have the last one only."""
    if isinstance(value, list):
        return [merged(each) for each in value]
    if not isinstance(value, dict):
        return value
    found: dict[str, Any] = {}
    for name, each in members(value):
        found[name] = _union(found.get(name), merged(each))
    return {name: found.get(name, each) if isinstance(each, dict | list) else each for name, each in value.items()}


def _union(value: Any, later: Any) -> Any:
    if not isinstance(value, dict) or not isinstance(later, dict):
        return later
    return value | {name: _union(value.get(name), each) for name, each in later.items()}


def members(value: dict[str, Any]) -> Iterable[tuple[str, Any]]:
    """The fields of an object in the order of the text, each as often as it is there."""
    return value.pairs if isinstance(value, Repeated) else value.items()


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    value = dict(pairs)
    if len(value) == len(pairs):
        return value
    repeated = Repeated(value)
    repeated.pairs = pairs
    return repeated


def _number(literal: str) -> Number:
    value = Number(literal)
    value.literal = literal
    return value


def _constant(name: str) -> None:
    raise ValueError(f"invalid character {name[0]!r} looking for beginning of value")


DECODER = JSONDecoder(object_pairs_hook=_object, parse_float=_number, parse_constant=_constant)


def is_too_deep(value: Any, text: bytes | None = None) -> bool:
    """Whether a value has more than DEPTH_MAX levels. Its JSON `text`, if that is at hand, usually spares the search."""
    if text is not None and text.count(b"{") + text.count(b"[") <= DEPTH_MAX:
        return False
    level = [value]
    for _ in range(DEPTH_MAX + 1):
        containers = [each for each in level if isinstance(each, dict | list)]
        if not containers:
            return False
        level = [child for each in containers for child in _list_children(each)]
    return True


def _list_children(value: dict[str, Any] | list[Any]) -> Iterable[Any]:
    if isinstance(value, Repeated):
        return [child for _, child in value.pairs]
    return value.values() if isinstance(value, dict) else value


def _without_surrogates(value: Any) -> Any:
    """The value with halves of characters replaced, which no answer could show."""
    if isinstance(value, str):
        return SURROGATE.sub("\ufffd", value)
    if isinstance(value, list):
        return [_without_surrogates(each) for each in value]
    if isinstance(value, dict):
        for name in [name for name in value if SURROGATE.search(name)]:
            value[SURROGATE.sub("\ufffd", name)] = value.pop(name)
        value.update((name, _without_surrogates(each)) for name, each in value.items())
    return value
