"""The state of the cluster: its objects, and what is delayed. Processes have no state while they are up to date."""

from __future__ import annotations

from collections import Counter
from functools import cache, lru_cache
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.model.failover.effects import Exchange
from kubeproof.conformance.systems.kubernetes.model.failover.items import (
    NOT_STORED,
    TOKEN,
    Item,
    Items,
    Renaming,
    shared,
)
from kubeproof.conformance.systems.kubernetes.model.failover.symmetry import BY_SHAPE, renamed
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import Task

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


Delays = tuple[Delay, ...]


class Left(NamedTuple):
    """How often each of these may still happen."""

    faults: int
    delays: int
    deletions: int
    scalings: int
    outages: int


class Past(NamedTuple):
    """The kinds of processes of which a former leader is still active, and what else the objects do not tell.

    `sizes` are those to which users have scaled the workload, in their order. work_queue.py explains the `idle` task. An owner
    `has_left_dependents` if it was removed while pods still referred to it.
    """

    former: tuple[str, ...] = ()
    lost_machines: int = 0
    is_restored: bool = False
    successes: int = 0
    sizes: tuple[int, ...] = ()
    idle: Task | None = None
    has_left_dependents: bool = False


class State(Struct, frozen=True, gc=False):
    """`marks` says what the last step has done that a property is about."""

    items: Items
    delays: Delays
    left: Left
    past: Past = Past()
    marks: frozenset[str] = frozenset()


@lru_cache(1 << 16)
def in_etcd(items: Items) -> Items:
    """Return the stored objects."""
    return tuple([each for each in items if each.collection not in NOT_STORED])


@cache
def postponed(exchange: Exchange) -> Item:
    """Return a request that is going to arrive later, with the uid of the object for which it was made."""
    return Item.of(({"about": exchange.before.uid} if exchange.before else {}) | exchange.request.value)


@cache
def missed(cached: Items, current: Items) -> int:
    """Return how many objects of one kind have changed that a stale cache or a backup lacks, at most."""
    keys = {each.key for each in {*current}.symmetric_difference(cached)}
    return max(Counter([key.partition("/")[0] for key in keys]).values(), default=0)


@cache
def outdated(delays: Delays, changed: frozenset[str]) -> tuple[Delays, bool]:
    """Return the delays after the objects with these keys have changed, and whether that may end one or take it out of bounds."""
    keys = {each.key for delay in delays for each in delay.items}
    collections = {key.partition("/")[0] for key in changed}
    is_touched = not keys.isdisjoint(changed) or any(each.holder == BACKUP or each.collection in collections for each in delays)
    return shared(tuple([_outdated(each, changed) for each in delays])), is_touched


@cache
def carried(delays: Delays, renaming: Renaming) -> tuple[Delays, Renaming]:
    """Return the delays with the names of the next state, and the renaming, extended by the pods that only delays mention."""
    old = sorted(delays, key=lambda each: each[:3])
    gone = [token for token in dict.fromkeys([token for each in old for token in _tokens(each)]) if token not in renaming]
    renaming = _extended(renaming, tuple(gone))
    return shared(tuple([_renamed(each, renaming) for each in old])), renaming


@cache
def least(delays: Delays, automorphisms: tuple[Renaming, ...]) -> tuple[Delays, Renaming | None]:
    """Return the least delays among those that differ only in interchangeable pods and nodes, and the renaming to these."""
    found: list[tuple[Delays, Renaming | None]] = [(delays, None)]
    for same in automorphisms:
        gone = [token for each in delays for token in _tokens(each) if token not in same]
        renaming = _keeping(same, tuple(gone))
        found.append((shared(tuple([_renamed(each, renaming) for each in delays])), renaming))
    return min(found, key=lambda each: [*map(_order, each[0])])


def renamed_state(state: State, renaming: Renaming) -> State:
    """Return a state with other names. The renaming must have all of its own."""
    delays = tuple([_renamed(each, renaming) for each in state.delays])
    return replace(state, items=renamed(state.items, renaming), delays=delays)


def _outdated(delay: Delay, changed: frozenset[str]) -> Delay:
    return Delay(*delay[:3], tuple([each.outdated if each.key in changed else each for each in delay.items]))


@cache
def _extended(renaming: Renaming, gone: tuple[str, ...]) -> Renaming:
    return Renaming.of((*renaming.items(), *[(token, f"pod-{number}") for number, token in enumerate(gone, FIRST_GONE)]))


@cache
def _keeping(renaming: Renaming, gone: tuple[str, ...]) -> Renaming:
    return Renaming.of((*renaming.items(), *zip(gone, gone, strict=True)))


@cache
def _tokens(delay: Delay) -> tuple[str, ...]:
    mentions = [token for item in sorted(delay.items, key=BY_SHAPE) for token in item.tokens]
    return tuple(dict.fromkeys([*TOKEN.findall(delay.task.name), *mentions]))


@cache
def _renamed(delay: Delay, renaming: Renaming) -> Delay:
    kind, name, node = delay.task
    task = Task(kind, renaming.get(name, name), renaming.get(node, node))
    items = tuple(map(renaming.item, delay.items)) if delay.is_in_flight else renamed(delay.items, renaming)
    return Delay(delay.holder, task, delay.collection, items)


@cache
def _order(delay: Delay) -> tuple[Task, list[tuple[int, tuple[str, ...]]]]:
    return delay.task, [(each.shape, each.tokens) for each in delay.items]
