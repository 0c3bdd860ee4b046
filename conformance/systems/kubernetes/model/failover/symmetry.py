"""Names pods and nodes by their place in a state, so that states which differ only in these names are one.

Any renaming gives an equivalent state. If two equivalent states are named differently, the search only takes longer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import chain, groupby, islice, permutations, product
from operator import attrgetter
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.failover.items import Item, Items, Renaming

AUTOMORPHISMS_MAX = 48
BY_KEY = attrgetter("key")


def canonical(items: Iterable[Item]) -> tuple[Items, Renaming]:
    """Return the renamed objects in the order of their keys, and the renaming."""
    items = tuple(items)
    renaming = next(_renamings(items, lambda tokens, key: [sorted(tokens, key=key)]))
    return renamed(items, renaming), renaming


def compacted(items: Iterable[Item]) -> tuple[Items, Renaming]:
    """Like `canonical`, without symmetry: nodes keep their names, and pods their order."""
    items = tuple(items)
    tokens = sorted({token for each in items for token in each.tokens}, key=lambda token: (len(token), token))
    renaming = {token: token for token in tokens} | _numbered("pod", [each for each in tokens if each.startswith("pod")])
    return renamed(items, renaming), renaming


def automorphisms(items: Items) -> list[Renaming]:
    """Return renamings that leave canonical objects as they are, at least the identity."""
    found = [each for each in islice(_renamings(items, _orders), AUTOMORPHISMS_MAX) if renamed(items, each) == items]
    return found or [{token: token for each in items for token in each.tokens}]


def renamed(items: Iterable[Item], renaming: Renaming) -> Items:
    """Return the renamed objects in the order of their keys."""
    return tuple(sorted([each.renamed(renaming) if each.tokens else each for each in items], key=BY_KEY))


def _renamings(items: Items, orders: Callable[[list[str], Callable[[str], Any]], Iterable[list[str]]]) -> Iterator[Renaming]:
    """Yield renamings that sort nodes by what mentions them, and then pods by that and by their nodes."""
    mentions: dict[str, list[Item]] = {}
    for item in items:
        for token in item.tokens:
            mentions.setdefault(token, []).append(item)
    shapes = {token: sorted([each.shape for each in some]) for token, some in mentions.items()}
    tokens = sorted(mentions)
    pods = [each for each in tokens if each.startswith("pod")]
    for nodes in orders(tokens[: len(tokens) - len(pods)], shapes.__getitem__):
        of_nodes = _numbered("node", nodes)
        places = {pod: (shapes[pod], sorted([of_nodes.get(each.node, "") for each in mentions[pod]])) for pod in pods}
        for order in orders(pods, places.__getitem__):
            yield of_nodes | _numbered("pod", order)


def _orders(tokens: list[str], key: Callable[[str], Any]) -> Iterator[list[str]]:
    """Yield the ways to sort tokens, of which some have equal keys."""
    ties = [islice(permutations(some), AUTOMORPHISMS_MAX) for _, some in groupby(sorted(tokens, key=key), key)]
    return ([*chain(*each)] for each in product(*ties))


def _numbered(kind: str, tokens: Iterable[str]) -> dict[str, str]:
    return {token: f"{kind}-{number}" for number, token in enumerate(tokens)}
