"""Applies the writes of a step to a state of the failover model.

An `Effect` is a diff: the objects that a step removes and adds. It does not depend on the untouched objects, so many states
share it. `Outcomes` applies an effect, drops what no longer matters (`reductions/`), and gives pods and nodes their canonical
names (`states/symmetry.py`).

Renaming is the expensive part, and concerns only the objects that mention a pod or a node. So these `named` objects and the
other, `plain` ones are processed and cached separately.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions, shortcuts
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import Served
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    CONTAINERS,
    OUTDATED,
    Item,
    Items,
    Renaming,
    intern_tuple,
    intern_value,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import (
    BY_KEY,
    Classes,
    canonicalize,
    compact,
    find_automorphisms,
    find_classes,
)

BOUND_AGAIN, OVERWRITTEN = "bound again", "overwritten"
"""What a write must never do: move a pod, or take effect on another version or incarnation than the one that it names."""
REPLACEMENT_DELETED = "replacement deleted"
"""A deletion that names no uid has hit a later object with the same name."""


class Exchange(NamedTuple):
    """A request, its target object before it, and the API server's result."""

    request: Item
    before: Item | None
    served: Served
    charges: tuple[Change, ...] = ()
    """What admission has done to a quota."""

    @property
    def has_changed(self) -> bool:
        """Whether the request has changed the object."""
        return self.served.after is not self.before


Change = tuple[Item | None, Item | None]
Difference = tuple[frozenset[Item], frozenset[Item]]
"""The objects that are removed, and those that are added."""


@dataclass(frozen=True, slots=True, eq=False)
class Effect:
    """The API `exchanges` of a step and its changes `outside` them, such as to containers, in the names of the state before.

    `changed` has the keys of all changed objects, `collections` their collections, and `breaches` the forbidden things that the
    writes have done. `successes` counts the containers that have exited with code 0. `plain` is the diff of the objects without
    tokens, and `named` that of the others.
    """

    exchanges: tuple[Exchange, ...]
    outside: tuple[Change, ...]
    changed: frozenset[str]
    collections: frozenset[str]
    breaches: frozenset[str]
    successes: int
    plain: Difference
    named: Difference


@cache
def compute_effect(exchanges: tuple[Exchange, ...] = (), outside: tuple[Change, ...] = ()) -> Effect:
    """Return the effect of writes and other changes."""
    writes = [exchange for exchange in exchanges if exchange.has_changed]
    removed = set[Item]()
    latest = dict[str, Item | None]()
    charges = [charge for exchange in writes for charge in exchange.charges]
    for before, after in (*[(exchange.before, exchange.served.after) for exchange in writes], *charges, *outside):
        if before is not None:
            removed.add(before)
            latest[before.key] = None
        if after is not None:
            latest[after.key] = after
    plain_removed, named_removed = _split(removed)
    plain_added, named_added = _split(filter(None, latest.values()))
    plain = frozenset(plain_removed), frozenset(plain_added)
    named = frozenset(named_removed), frozenset(named_added)
    breaches = frozenset([breach for exchange in writes for breach in _find_breaches(exchange)])
    successes = sum(1 for before, after in outside if _has_succeeded(after) and not _has_succeeded(before))
    return Effect(
        exchanges,
        outside,
        intern_value(frozenset(latest)),
        intern_value(frozenset([key.partition("/")[0] for key in latest])),
        intern_value(breaches),
        successes,
        intern_value(plain),
        intern_value(named),
    )


Same = tuple[Renaming, ...] | Classes | None
"""The renamings that leave some objects unchanged: all automorphisms, or only the `classes` of a reduced search."""


class Outcome(Struct, frozen=True, gc=False):
    """The canonical `items` after an effect, and after the `removals` of pods that follow immediately.

    `renaming` maps the old tokens to the canonical ones.
    """

    items: Items
    renaming: Renaming
    same: Same
    removals: tuple[Effect, ...]


class Outcomes:
    """Applies effects to the objects of states, with memoization. Objects without tokens come first in a state.

    `keeps_counted` keeps the pods that a Job has already counted, since a restore can bring them back. A state keeps up to
    `rejected_max` pods that kubelets have rejected. If `removals` is given, the reductions of `shortcuts` apply too. A
    reduced search `has_classes`, and may `reduce_leaving` pods that no removal has taken.
    """

    def __init__(
        self,
        removals: Callable[[Items], tuple[Effect, ...]] | None,
        *,
        has_symmetry: bool,
        keeps_counted: bool,
        rejected_max: int,
        has_classes: bool = False,
        reduce_leaving: Callable[[list[Item]], list[Item]] | None = None,
    ) -> None:
        self._reduce_leaving = reduce_leaving
        self._find_same: Callable[[Items], Same] = find_classes if has_classes else find_automorphisms
        self._removals = removals
        self._has_symmetry = has_symmetry
        self._keeps_counted = keeps_counted
        self._rejected_max = rejected_max
        self.apply = cache(self._apply)
        """Returns the outcome of an effect."""
        self._plain = cache(apply_difference)
        self._named = cache(self.apply_to_named)
        self._canonical = cache(self._canonicalize)

    def _apply(self, items: Items, effect: Effect) -> Outcome:
        plain, named = split_state(items)
        found = self._named(named, effect.named)
        return Outcome(join_state(self._plain(plain, effect.plain), found.items), found.renaming, found.same, found.removals)

    def apply_to_named(self, named: Items, difference: Difference) -> Outcome:
        """Return the outcome of a change for the objects with tokens."""
        return self._canonical(apply_difference(named, difference))

    def _canonicalize(self, items: Items) -> Outcome:
        removals = self._removals(items) if self._removals else ()
        for removal in removals:
            items = apply_difference(items, removal.named)
        kept = reductions.drop_rejected_pods(items, self._rejected_max)
        if not self._keeps_counted:
            kept = reductions.drop_counted_pods(kept)
        if self._removals:
            kept = shortcuts.drop_stray_containers(shortcuts.retire_finished_pods(kept))
        if self._reduce_leaving:
            kept = self._reduce_leaving(kept)
        items, renaming = canonicalize(kept) if self._has_symmetry else compact(kept)
        items = intern_tuple(items)
        return Outcome(items, renaming, self._find_same(items) if self._has_symmetry else (), removals)


def apply_difference(items: Items, difference: Difference) -> Items:
    """Return the objects after a change, in the order of their keys."""
    removed, added = difference
    return tuple(sorted({*items} - removed | added, key=BY_KEY))


def _split(items: Iterable[Item]) -> tuple[Items, Items]:
    """Return the objects without tokens, and the others."""
    plain = []
    named = []
    for item in items:
        if item.tokens:
            named.append(item)
        else:
            plain.append(item)
    return tuple(plain), tuple(named)


@cache
def split_state(items: Items) -> tuple[Items, Items]:
    """Return the plain and the named objects of a state."""
    plain, named = _split(items)
    return intern_tuple(plain), intern_tuple(named)


def select_named(items: Items) -> Items:
    """Return the objects of a state that mention a pod or a node."""
    return split_state(items)[1]


def join_state(plain: Items, named: Items) -> Items:
    """Return the objects of a state that has these two parts."""
    return intern_tuple(plain + named)


def _find_breaches(exchange: Exchange) -> Iterator[str]:
    """Yield the forbidden things that a successful write has done."""
    request = exchange.request
    before = exchange.before
    after = exchange.served.after
    if before is None:
        return
    if before.node and after is not None and after.node != before.node:
        yield BOUND_AGAIN
    elif OUTDATED in request.text:
        yield OVERWRITTEN
    elif request.value.get("about", before.uid) != before.uid:
        yield REPLACEMENT_DELETED if _deletes_by_name(request) else OVERWRITTEN


def _deletes_by_name(request: Item) -> bool:
    options = request.value["body"] or {}
    return request.value["method"] == "DELETE" and not options.get("preconditions")


def _has_succeeded(item: Item | None) -> bool:
    return item is not None and item.collection == CONTAINERS and item.value["status"].get("exitCode") == 0


NO_EFFECT = compute_effect()
