"""How a function is declared: its signature, its code, and its cost (cel-go, checker/cost.go; apiserver, pkg/cel/library)."""

import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.cel.values import EvaluationError

UNBOUNDED = 2**64 - 1


class Bound(NamedTuple):
    """What is known of an argument before any object exists."""

    type: Type
    size: int
    """The greatest length; 1 for a number."""
    element_size: int
    literal: Any
    """Its value if it is a literal, else None."""


class Cost(NamedTuple):
    """The cost of a call, from the values of its arguments or from their bounds. `size` bounds the size of the result."""

    actual: Callable[..., int]
    estimated: Callable[..., int]
    size: Callable[..., int] | None = None


class Overload(NamedTuple):
    """One signature of a function. The receiver of a method is its first parameter."""

    name: str
    is_method: bool
    parameters: tuple[Type, ...]
    result: Type
    code: Callable[..., Any]
    cost: Cost | None
    """None stands for a cost of 1."""


def size_of(value: Any) -> int:
    """Return the size of a value, as costs count it."""
    return len(value) if isinstance(value, str | bytes | list | Mapping) else 1


def scan(size: int) -> int:
    """Return the cost of reading a text."""
    return -(-size // 10)


def by_size(cost: Callable[..., int], size: Callable[..., int] | None = None) -> Cost:
    """Declare a cost, and the size of the result, as functions of the sizes of the arguments."""
    return Cost(
        lambda *values: cost(*map(size_of, values)),
        lambda *bounds: cost(*[each.size for each in bounds]),
        (lambda *bounds: size(*[each.size for each in bounds])) if size else None,
    )


SCANS = by_size(lambda text, *_: scan(text))
"""The cost of a function that reads its first argument."""
COPIES = by_size(lambda text, *_: scan(text), lambda text, *_: text)
"""The same, if the result is no longer than that argument."""
PARSES = Cost(lambda text, *_: 1 + size_of(text) // 100, lambda *_: 1)
"""The cost of a function that reads a text, and costs 1 in Kubernetes. Here a long text costs more, so that loops end in time."""


def succeeds(parse: Callable[..., Any], *arguments: Any) -> bool:
    """Whether a conversion has a result."""
    try:
        parse(*arguments)
    except EvaluationError:
        return False
    return True


_SIGNATURE = re.compile(r"(?:(\S+) \. )?(\S+?)\((.*)\) -> (\S+)")
_SHORT = {"duration": types.DURATION, "timestamp": types.TIMESTAMP, "optional": types.OPTIONAL}


def declare(signature: str, code: Callable[..., Any], cost: Cost | None = None) -> Overload:
    """Declare a function such as "size(map<$K,$V>) -> int", or a method such as "string . split(string, int) -> list<string>"."""
    found = _SIGNATURE.fullmatch(signature)
    assert found, signature
    receiver, name, others, result = found.groups()
    parameters = tuple(_type(each) for each in (receiver, *others.split(", ")) if each)
    return Overload(name, bool(receiver), parameters, _type(result), code, cost)


def _type(text: str) -> Type:
    name, _, inner = text.removesuffix(">").partition("<")
    parameters = re.split(r",(?![^<]*>)", inner) if inner else ()
    return Type(_SHORT[name].name if name in _SHORT else name, tuple(map(_type, parameters)))
