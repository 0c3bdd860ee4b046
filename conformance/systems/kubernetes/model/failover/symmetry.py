"""Names pods and nodes by their place in a state, so that states which differ only in these names are one.

Any renaming gives an equivalent state. If two equivalent states are named differently, the search only takes longer.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from itertools import chain, groupby, islice, permutations, product
from operator import attrgetter
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.failover.items import Item, Items, Renaming

AUTOMORPHISMS_MAX = 48
BY_KEY = attrgetter("key")
BY_SHAPE = attrgetter("shape")


def canonical(items: Sequence[Item]) -> tuple[Items, Renaming]:
    """Return the renamed objects in the order of their keys, and the renaming."""
    renaming = next(_renamings(items, lambda tokens, key: [sorted(tokens, key=key)]))
    return renamed(items, renaming), renaming


def compacted(items: Sequence[Item]) -> tuple[Items, Renaming]:
    """Like `canonical`, without symmetry: nodes keep their names, and pods their order."""
    tokens = sorted({token for each in items for token in each.tokens}, key=lambda token: (len(token), token))
    pods = [each for each in tokens if each.startswith("pod")]
    renaming = Renaming.of(tuple(({token: token for token in tokens} | _numbered("pod", pods)).items()))
    return renamed(items, renaming), renaming


@cache
def automorphisms(items: Items) -> tuple[Renaming, ...]:
    """Return the renamings that leave canonical objects as they are, except for the identity."""
    found = [each for each in islice(_renamings(items, _orders), AUTOMORPHISMS_MAX) if [*each] != [*each.values()]]
    return tuple([each for each in found if renamed(items, each) == items])


def renamed(items: Iterable[Item], renaming: Renaming) -> Items:
    """Return the renamed objects in the order of their keys."""
    return tuple(sorted(map(renaming.item, items), key=BY_KEY))


def _renamings(
    items: Sequence[Item], orders: Callable[[list[str], Callable[[str], Any]], Iterable[list[str]]]
) -> Iterator[Renaming]:
    """Yield renamings that sort nodes by what mentions them, and then pods by that and by their nodes."""
    shapes: dict[str, list[int]] = {}
    places: dict[str, str] = {}
    for item in sorted(items, key=BY_SHAPE):
        for token in item.tokens:
            shapes.setdefault(token, []).append(item.shape)
        if item.node in shapes:
            places[item.uid] = item.node
    tokens = sorted(shapes)
    first_pod = bisect(tokens, "pod")
    for nodes in orders(tokens[:first_pod], shapes.__getitem__):
        ranks = {pod: (shapes[pod], nodes.index(places[pod]) if pod in places else -1) for pod in tokens[first_pod:]}
        for pods in orders(tokens[first_pod:], ranks.__getitem__):
            yield _in_order(tuple(nodes), tuple(pods))


def _orders(tokens: list[str], key: Callable[[str], Any]) -> Iterator[list[str]]:
    """Yield the ways to sort tokens, of which some have equal keys."""
    ties = [islice(permutations(some), AUTOMORPHISMS_MAX) for _, some in groupby(sorted(tokens, key=key), key)]
    return ([*chain(*each)] for each in product(*ties))


@cache
def _in_order(nodes: tuple[str, ...], pods: tuple[str, ...]) -> Renaming:
    return Renaming.of(tuple((_numbered("node", nodes) | _numbered("pod", pods)).items()))


def _numbered(kind: str, tokens: Iterable[str]) -> dict[str, str]:
    return {token: f"{kind}-{number}" for number, token in enumerate(tokens)}
