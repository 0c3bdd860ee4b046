"""Functions of lists and sets (apiserver, pkg/cel/library/lists.go; cel-go, ext/lists.go in version 3, and ext/sets.go)."""

from collections.abc import Callable, Iterable, Iterator
from functools import cmp_to_key, partial
from itertools import pairwise
from typing import Any

from kubeproof.impl.apiserver.cel.functions import UNBOUNDED, Bound, Cost, Overload, declare, scan
from kubeproof.impl.apiserver.cel.standard import ORDERED, contains
from kubeproof.impl.apiserver.cel.types import BYTES, STRING
from kubeproof.impl.apiserver.cel.values import (
    NO_OVERLOAD,
    Duration,
    EvaluationError,
    Uint,
    compare,
    equal,
    integer,
    nested,
    unsigned,
)

ORDER = cmp_to_key(compare)
ZEROS = {"int": 0, "uint": Uint(0), "double": 0.0, "duration": Duration(0)}
NEW_LIST = 11
"""The cost of a call that makes a list."""


def _sum(zero: Any, elements: list[Any]) -> Any:
    kind = type(elements[0] if elements else zero)
    if any(type(each) is not kind for each in elements) or kind not in map(type, ZEROS.values()):
        raise EvaluationError(NO_OVERLOAD)
    if kind is Duration:
        return Duration(integer(sum(each.nanos for each in elements)))
    total = 0.0 if kind is float else 0
    for each in elements:  # Python's sum rounds more exactly than Go does.
        total += each
    return total if isinstance(total, float) else unsigned(total) if kind is Uint else integer(total)


def _extreme(choose: Callable[..., Any], elements: list[Any]) -> Any:
    if not elements:
        raise EvaluationError(f"{choose.__name__} called on empty list")
    return choose(elements, key=ORDER)


def _index(numbered: Iterable[tuple[int, Any]], wanted: Any) -> int:
    return next((number for number, each in numbered if equal(each, wanted)), -1)


def _slice(elements: list[Any], start: int, end: int) -> list[Any]:
    if not 0 <= start <= end <= len(elements):
        raise EvaluationError(f"cannot slice({start}, {end}), list is length {len(elements)}")
    return elements[start:end]


def _flattened(elements: list[Any], depth: int = 1) -> list[Any]:
    if depth < 0:
        raise EvaluationError("level must be non-negative")
    return [inner for each in elements for inner in (_flattened(each, depth - 1) if depth and isinstance(each, list) else [each])]


def _distinct(elements: list[Any]) -> list[Any]:
    kept: list[Any] = []
    kept.extend(each for each in elements if not contains(kept, each))
    return kept


def _sorted_by(elements: list[Any], keys: list[Any]) -> list[Any]:
    return [elements[number] for number in sorted(range(len(keys)), key=lambda number: ORDER(keys[number]))]


def _has_all(elements: list[Any], wanted: list[Any]) -> bool:
    return all(contains(elements, each) for each in wanted)


# ---- costs


def _traversal(elements: list[Any], *_: Any) -> int:
    return sum(len(each) // 10 if isinstance(each, str | bytes) else 1 for each in elements) + nested(elements)


def _has_texts(elements: Bound) -> bool:
    return elements.type.parameters in ((STRING,), (BYTES,))


def _estimated_traversal(elements: Bound, *_: Bound) -> int:
    if not elements.type.parameters:
        return scan(elements.size)
    return elements.size * (1 + (scan(elements.element_size) if _has_texts(elements) else 0))


def _pairs(factor: int) -> Cost:
    return Cost(lambda a, b: 1 + factor * len(b) * (len(a) + nested(a) // 2), lambda a, b: 1 + factor * a.size * b.size)


def _allocates(actual: Callable[..., int], size: Callable[..., int], factor: Callable[..., float] = lambda *_: 1) -> Cost:
    return Cost(lambda *values: NEW_LIST + actual(*values), lambda *bounds: NEW_LIST + int(size(*bounds) * factor(*bounds)), size)


def _literal(bound: Bound, otherwise: int) -> int:
    return max(bound.literal, 0) if isinstance(bound.literal, int) else otherwise


_TRAVERSES = Cost(_traversal, _estimated_traversal)
_DISTINCT = _allocates(lambda a: len(a) * (2 * len(a) + nested(a) // 2), lambda a: a.size**2, lambda _: 2)
_SORTS = _allocates(lambda a, *_: 2 * len(a) ** 2, lambda a, *_: a.size**2, lambda *bounds: 2.1 if _has_texts(bounds[-1]) else 2)
_SLICES = _allocates(
    lambda a, start, end: len(a[start:end]), lambda a, start, end: (_literal(end, a.size) - _literal(start, 0)) % 2**64
)
_FLATTENS = _allocates(
    lambda a, *_: len(a) + nested(a), lambda a, *_: a.size, lambda _, depth=None: _literal(depth, UNBOUNDED) if depth else 1
)


def _of_ordered() -> Iterator[Overload]:
    for each in ORDERED:
        yield declare(f"list<{each}> . isSorted() -> bool", lambda a: all(compare(*two) <= 0 for two in pairwise(a)), _TRAVERSES)
        yield declare(f"list<{each}> . min() -> {each}", partial(_extreme, min), _TRAVERSES)
        yield declare(f"list<{each}> . max() -> {each}", partial(_extreme, max), _TRAVERSES)
        yield declare(f"list<{each}> . sort() -> list<{each}>", partial(sorted, key=ORDER), _SORTS)
        yield declare(f"list<$A> . @sortByAssociatedKeys(list<{each}>) -> list<$A>", _sorted_by, _SORTS)


FUNCTIONS = (
    *_of_ordered(),
    *[declare(f"list<{each}> . sum() -> {each}", partial(_sum, zero), _TRAVERSES) for each, zero in ZEROS.items()],
    declare("list<$A> . indexOf($A) -> int", lambda a, b: _index(enumerate(a), b), _TRAVERSES),
    declare("list<$A> . lastIndexOf($A) -> int", lambda a, b: _index(reversed([*enumerate(a)]), b), _TRAVERSES),
    declare("list<$A> . slice(int, int) -> list<$A>", _slice, _SLICES),
    declare("list<list<$A>> . flatten() -> list<$A>", _flattened, _FLATTENS),
    declare("list<dyn> . flatten(int) -> list<dyn>", _flattened, _FLATTENS),
    declare("list<$A> . distinct() -> list<$A>", _distinct, _DISTINCT),
    declare("list<$A> . reverse() -> list<$A>", lambda a: a[::-1], _allocates(len, lambda a: a.size)),
    declare(
        "lists.range(int) -> list<int>", lambda n: [*range(n)], _allocates(partial(max, 0), lambda n: _literal(n, UNBOUNDED))
    ),
    declare("sets.contains(list<$A>, list<$A>) -> bool", _has_all, _pairs(1)),
    declare("sets.intersects(list<$A>, list<$A>) -> bool", lambda a, b: any(contains(a, each) for each in b), _pairs(1)),
    declare("sets.equivalent(list<$A>, list<$A>) -> bool", lambda a, b: _has_all(a, b) and _has_all(b, a), _pairs(2)),
)
