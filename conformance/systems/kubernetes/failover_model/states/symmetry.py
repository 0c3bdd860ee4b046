"""Symmetry reduction for the failover model: canonical names for pods and nodes.

A state with `pod-0` on `node-1` behaves like the one with that pod on `node-0`, so only one of them needs to be explored.
`canonicalize` sorts the nodes, and then the pods, by the shapes of the objects that mention them, and numbers them in that order.
Where there are ties, `find_automorphisms` lists the renamings that change nothing, with which `state` canonicalizes the delays.

The result need not be perfect. Any renaming gives an equivalent state, and if two equivalent states get different names, the
search only takes longer.
"""

import sys
from bisect import bisect
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache
from itertools import chain, groupby, islice, permutations, product
from operator import attrgetter
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, Items, Renaming, intern_value

AUTOMORPHISMS_MAX = 48
BY_KEY = attrgetter("key")
BY_SHAPE = attrgetter("shape")
EqualPods = tuple[tuple[str, ...], ...]
"""Classes of pods, each of which can be permuted in any way."""


def canonicalize(items: Sequence[Item]) -> tuple[Items, Renaming]:
    """Return the renamed objects in the order of their keys, and the renaming."""
    shapes, node_by_pod, nodes, pods = _describe_tokens(items)
    nodes.sort(key=shapes.__getitem__)
    pods.sort(key=_rank_pods(shapes, node_by_pod, nodes, pods).__getitem__)
    renaming = _number_in_order(tuple(nodes), tuple(pods))
    return rename_items(items, renaming), renaming


def compact(items: Sequence[Item]) -> tuple[Items, Renaming]:
    """Close the gaps in the numbers of pods. This replaces `canonicalize` if symmetry reduction is off."""
    tokens = sorted({token for item in items for token in item.tokens}, key=lambda token: (len(token), token))
    pods = [token for token in tokens if token.startswith("pod")]
    renaming = Renaming.intern(tuple(({token: token for token in tokens} | _number("pod", pods)).items()))
    return rename_items(items, renaming), renaming


@cache
def find_automorphisms(items: Items) -> tuple[Renaming, ...]:
    """Return the renamings that leave canonical objects as they are, except for the identity."""
    candidates = [
        renaming for renaming in islice(_generate_renamings(items), AUTOMORPHISMS_MAX) if [*renaming] != [*renaming.values()]
    ]
    return tuple([renaming for renaming in candidates if rename_items(items, renaming) == items])


class Classes(NamedTuple):
    """The automorphisms that only permute `pods`, for objects with these `tokens`."""

    pods: EqualPods
    tokens: tuple[str, ...]


@cache
def find_classes(items: Items) -> Classes | None:
    """Return the classes of pods that objects do not tell apart, if there are any."""
    places = defaultdict[str, list[tuple[int, tuple[str, ...]]]](list)
    for item in sorted(items, key=BY_SHAPE):
        for token in item.tokens:
            # Two pods that one object mentions differ in their positions there.
            places[token].append((item.shape, tuple(["" if each == token else each for each in item.tokens])))
    classes = defaultdict[Hashable, list[str]](list)
    for token in sorted(places):
        if token.startswith("pod"):
            classes[tuple(places[token])].append(token)
    several = tuple([tuple(pods) for pods in classes.values() if len(pods) > 1])
    return intern_value(Classes(several, tuple(sorted(places)))) if several else None


def rename_items(items: Iterable[Item], renaming: Renaming) -> Items:
    """Return the renamed objects in the order of their keys."""
    return tuple(sorted(map(renaming.item, items), key=BY_KEY))


def _describe_tokens(items: Sequence[Item]) -> tuple[dict[str, list[int]], dict[str, str], list[str], list[str]]:
    """Return the shapes of the objects that mention each token, the node of each pod, all nodes, and all pods."""
    shapes = defaultdict[str, list[int]](list)
    node_by_pod = {}
    for item in sorted(items, key=BY_SHAPE):
        for token in item.tokens:
            shapes[token].append(item.shape)
        if item.node in shapes:
            node_by_pod[item.uid] = item.node
    tokens = sorted(shapes)
    # All tokens "node-N" sort before all tokens "pod-N".
    first_pod = bisect(tokens, "pod")
    return shapes, node_by_pod, tokens[:first_pod], tokens[first_pod:]


def _rank_pods(
    shapes: dict[str, list[int]], node_by_pod: dict[str, str], nodes: list[str], pods: list[str]
) -> dict[str, tuple[list[int], int]]:
    """Return the sort key of each pod: what mentions it, and then the position of its node."""
    return {pod: (shapes[pod], nodes.index(node_by_pod[pod]) if pod in node_by_pod else -1) for pod in pods}


def _generate_renamings(items: Sequence[Item]) -> Iterator[Renaming]:
    """Yield the renamings that sort nodes and pods as `canonicalize` does, with each way to break ties."""
    shapes, node_by_pod, nodes, pods = _describe_tokens(items)
    for node_order in _generate_orders(nodes, shapes.__getitem__):
        for pod_order in _generate_orders(pods, _rank_pods(shapes, node_by_pod, node_order, pods).__getitem__):
            yield _number_in_order(tuple(node_order), tuple(pod_order))


def _generate_orders(tokens: list[str], key: Callable[[str], Any]) -> Iterator[list[str]]:
    """Yield the sorted orders of tokens that differ in how they break ties."""
    ties = [islice(permutations(tied), AUTOMORPHISMS_MAX) for _, tied in groupby(sorted(tokens, key=key), key)]
    return ([*chain(*choice)] for choice in product(*ties))


@cache
def _number_in_order(nodes: tuple[str, ...], pods: tuple[str, ...]) -> Renaming:
    return Renaming.intern(tuple((_number("node", nodes) | _number("pod", pods)).items()))


def _number(kind: str, tokens: Iterable[str]) -> dict[str, str]:
    return {token: sys.intern(f"{kind}-{number}") for number, token in enumerate(tokens)}
