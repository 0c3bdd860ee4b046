"""The state of the cluster: its objects, and what is delayed. Processes have no state while they are up to date."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import cache, lru_cache
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, OUTAGES, TOKEN, Item, Items, Renaming
from kubeproof.conformance.systems.kubernetes.model.failover.symmetry import automorphisms, renamed
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import SCHEDULER, Effect, Exchange, Task, concerned

CURRENT, FORMER, NETWORK, REPLICA, BACKUP = "current", "former", "network", "replica", "backup"
"""Who has a delay: the process that is in charge, a paused former leader, nobody, an API server that lags, or a backup."""
FIRST_GONE = 100
"""Pods that only delays still mention are numbered from here."""


class Delay(NamedTuple):
    """Something old that can still take effect.

    With a `collection`, the `items` are older states of the task's objects in it: a stale cache. Those of a backup are all stored
    objects. Otherwise they are the requests of a sync that have not reached the API server yet.
    """

    holder: str
    task: Task
    collection: str
    items: Items

    @property
    def is_in_flight(self) -> bool:
        """Whether the items are requests."""
        return not self.collection and self.holder != BACKUP

    def blocks(self, task: Task) -> bool:
        """Whether the process in charge is busy with this task. The scheduler has a single one."""
        return self.holder == CURRENT and (self.task == task or self.task.kind == task.kind == SCHEDULER)


class Left(NamedTuple):
    """How often each of these may still happen."""

    faults: int
    delays: int
    deletions: int
    scalings: int
    outages: int


class Past(NamedTuple):
    """The kinds of processes of which a former leader is still active, and what else the objects do not tell."""

    former: tuple[str, ...] = ()
    lost_machines: int = 0
    is_restored: bool = False
    successes: int = 0


class State(NamedTuple):
    """`marks` says what the last step has done that a property is about."""

    items: Items
    delays: tuple[Delay, ...]
    left: Left
    past: Past = Past()
    marks: frozenset[str] = frozenset()


def in_etcd(items: Items) -> Items:
    """Return the stored objects."""
    return tuple([each for each in items if each.collection not in (CONTAINERS, OUTAGES)])


@cache
def postponed(exchange: Exchange) -> Item:
    """Return a request that is going to arrive later, with the uid of the object for which it was made."""
    return Item.of(exchange.request.value | ({"about": exchange.before.uid} if exchange.before else {}))


def missed(delay: Delay, items: Items) -> int:
    """Return how many objects of one kind have changed that a stale cache or a backup lacks, at most."""
    current = in_etcd(items) if delay.holder == BACKUP else concerned(items, delay.task, delay.collection)
    keys = {each.key for each in {*current}.symmetric_difference(delay.items)}
    return max(Counter([key.partition("/")[0] for key in keys]).values(), default=0)


def outdated(delay: Delay, effect: Effect) -> Delay:
    """Return a delay after others have changed objects."""
    return delay._replace(items=tuple([each.outdated if each.key in effect.changed else each for each in delay.items]))


def carried(delays: tuple[Delay, ...], effect: Effect, *, has_symmetry: bool) -> tuple[tuple[Delay, ...], Renaming]:
    """Return the delays with the names of the state after an effect, and the renaming from the state before."""
    mentioned = [token for each in delays for token in _tokens(each.task, each.items)]
    gone = (f"pod-{number}" for number in count(FIRST_GONE))
    lost = {token: next(gone) for token in dict.fromkeys(mentioned) if token not in effect.renaming}
    found = []
    for same in _automorphisms(effect.items) if has_symmetry else (None,):
        renaming = {old: same[new] if same else new for old, new in effect.renaming.items()} | lost
        found.append((tuple([_renamed(each, renaming) for each in delays]), renaming))
    return found[0] if len(found) == 1 else min(found, key=lambda each: [*map(_order, each[0])])


_automorphisms = lru_cache(1 << 18)(automorphisms)


@lru_cache(1 << 16)
def _tokens(task: Task, items: Items) -> tuple[str, ...]:
    def mentions() -> Iterator[str]:
        yield from TOKEN.findall(task.name)
        for item in sorted(items, key=lambda each: each.shape):
            yield from item.tokens

    return tuple(dict.fromkeys(mentions()))


def _renamed(delay: Delay, renaming: Renaming) -> Delay:
    kind, name, node = delay.task
    task = Task(kind, renaming.get(name, name), renaming.get(node, node))
    items = tuple([each.renamed(renaming) for each in delay.items]) if delay.is_in_flight else renamed(delay.items, renaming)
    return Delay(delay.holder, task, delay.collection, items)


def _order(delay: Delay) -> tuple[Task, list[tuple[int, tuple[str, ...]]]]:
    return delay.task, [(each.shape, each.tokens) for each in delay.items]
