"""What a step does to some objects, and the objects of a state after that.

An effect does not depend on the objects that it leaves alone, so many states share it. They also share the work of renaming,
which concerns only the objects that mention pods or nodes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, lru_cache
from itertools import filterfalse
from typing import NamedTuple

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.model.failover import reductions, shortcuts
from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, OUTDATED, Item, Items, Renaming, shared
from kubeproof.conformance.systems.kubernetes.model.failover.server import Served
from kubeproof.conformance.systems.kubernetes.model.failover.symmetry import BY_KEY, automorphisms, canonical, compacted

BOUND_AGAIN, OVERWRITTEN = "bound again", "overwritten"
"""What a write must never do: move a pod, or take effect on another version or incarnation than the one that it names."""
REPLACEMENT_DELETED = "replacement deleted"
"""A deletion that names no uid has hit a later object with the same name."""


class Exchange(NamedTuple):
    """A request with its object before, and what the API server has made of it."""

    request: Item
    before: Item | None
    served: Served

    @property
    def has_changed(self) -> bool:
        """Whether the request has changed the object."""
        return self.served.after is not self.before


Change = tuple[Item | None, Item | None]
Difference = tuple[frozenset[Item], frozenset[Item]]
"""The objects that are removed, and those that are added."""


@dataclass(frozen=True, slots=True, eq=False)
class Effect:
    """Some `exchanges`, and some changes `outside` of the objects that they address, with the names of the state before.

    `changed` has the keys of all changed objects, `breaches` what the writes must not have done, and `successes` counts the
    containers that have exited with code 0. `plain` is about the objects without tokens, and `named` about the others.
    """

    exchanges: tuple[Exchange, ...]
    outside: tuple[Change, ...]
    changed: frozenset[str]
    breaches: frozenset[str]
    successes: int
    plain: Difference
    named: Difference


@cache
def effect_of(exchanges: tuple[Exchange, ...] = (), outside: tuple[Change, ...] = ()) -> Effect:
    """Return the effect of writes and other changes."""
    writes = [each for each in exchanges if each.has_changed]
    removed = set[Item]()
    last = dict[str, Item | None]()
    for before, after in (*[(each.before, each.served.after) for each in writes], *outside):
        if before is not None:
            removed.add(before)
            last[before.key] = None
        if after is not None:
            last[after.key] = after
    plain, named = zip(*[map(frozenset, _split(tuple(filter(None, some)))) for some in (removed, last.values())], strict=True)
    breaches = frozenset([breach for each in writes for breach in _breaches(each)])
    successes = sum([_has_succeeded(after) and not _has_succeeded(before) for before, after in outside])
    return Effect(exchanges, outside, shared(frozenset(last)), shared(breaches), successes, shared(plain), shared(named))


class Outcome(Struct, frozen=True, gc=False):
    """The canonical `items` after an effect and the `removals` that follow at once.

    `renaming` leads to their names, and the renamings `same` leave them as they are.
    """

    items: Items
    renaming: Renaming
    same: tuple[Renaming, ...]
    removals: tuple[Effect, ...]


class Outcomes:
    """Applies effects to the objects of states, in which those without tokens come first.

    It `keeps_counted` pods if a restore can bring them back. With `removals`, it takes shortcuts (shortcuts.py).
    """

    def __init__(
        self, removals: Callable[[Items], tuple[Effect, ...]] | None, *, has_symmetry: bool, keeps_counted: bool
    ) -> None:
        self._removals = removals
        self._has_symmetry = has_symmetry
        self._keeps_counted = keeps_counted
        self._plain, self._named = cache(applied), cache(self._renamed)
        self._known: dict[Items, Items] = {}

    def of(self, items: Items, effect: Effect) -> Outcome:
        """Return the outcome of an effect."""
        plain, named = _split(items)
        found = self._named(named, effect.named)
        items = self._plain(plain, effect.plain) + found.items
        return Outcome(self._known.setdefault(items, items), found.renaming, found.same, found.removals)

    def _renamed(self, named: Items, difference: Difference) -> Outcome:
        items = applied(named, difference)
        removals = self._removals(items) if self._removals else ()
        for each in removals:
            items = applied(items, each.named)
        kept = [*filterfalse(reductions.is_rejected, items)]
        kept = kept if self._keeps_counted else reductions.without_counted(kept)
        kept = shortcuts.without_strays(shortcuts.with_retired(kept)) if self._removals else kept
        items, renaming = canonical(kept) if self._has_symmetry else compacted(kept)
        return Outcome(shared(items), renaming, automorphisms(items) if self._has_symmetry else (), removals)


def applied(items: Items, difference: Difference) -> Items:
    """Return the objects after a change, in the order of their keys."""
    removed, added = difference
    return tuple(sorted({*items} - removed | added, key=BY_KEY))


@lru_cache(1 << 16)
def _split(items: Items) -> tuple[Items, Items]:
    """Return the objects without tokens, and the others."""
    return tuple([each for each in items if not each.tokens]), shared(tuple([each for each in items if each.tokens]))


def _breaches(exchange: Exchange) -> Iterator[str]:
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
