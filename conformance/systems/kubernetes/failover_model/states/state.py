"""The state of the failover model: the cluster's objects, a few delays, the remaining budgets, and some history.

A process whose cache is up to date needs no state of its own. Only deviations from that are stored, each as a `Delay`: a stale
cache, requests in flight, or an old backup. This is what keeps the state space small.

The functions here carry the delays over to the next state. They mark the copies of changed objects as outdated, and apply the
renamings of symmetry reduction.
"""

from collections import Counter
from functools import cache, lru_cache
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from kubeproof.conformance.explore.derived import Derived
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.scopes import select_for_workloads
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Task
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    NOT_STORED,
    TOKEN,
    Item,
    Items,
    Renaming,
    intern_tuple,
    intern_value,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Roster
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import BY_SHAPE, rename_items
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Exchange, select_named

CURRENT, FORMER, NETWORK, REPLICA, BACKUP = "current", "former", "network", "replica", "backup"
"""The holders of a delay: the current leader or process, a paused former leader, the network, a stale API server, or a backup."""
FIRST_DELETED = 100
"""Deleted pods that only delays still mention are numbered from here."""


class Delay(NamedTuple):
    """Old data that can still take effect. There are three forms:

    - A stale cache has a `collection`. Its `items` are old versions of the task's objects in that collection. For its
      `backlog`, see `transitions/expectations.py`.
    - A backup has the holder BACKUP. Its `items` are all objects that were stored at the time.
    - Otherwise the `items` are the requests of a sync that have not reached the API server yet.
    """

    holder: str
    task: Task
    collection: str
    items: Items
    backlog: tuple[Items | None, ...] = ()

    @property
    def is_in_flight(self) -> bool:
        """Whether the items are requests."""
        return not self.collection and self.holder != BACKUP


Delays = tuple[Delay, ...]


class Left(NamedTuple):
    """The remaining budgets: how often each of these may still happen."""

    faults: int
    delays: int
    deletions: int
    scalings: int
    outages: int


class Past(NamedTuple):
    """History variables: what has happened that the objects do not reveal.

    `former` has the kinds of process of which a former leader is still active. `successes` counts the containers that have
    exited with code 0. `sizes` are those to which users have scaled the workload, in order. For `idle`, see
    `checks/work_queue.py`. `has_left_dependents` says that an owner was removed while pods still referred to it. For `roster`,
    see `transitions/maintenance.py`. `withdrawn_size` is the largest size from which a leader with a stale cache has scaled down
    a Deployment's new ReplicaSet.
    """

    former: tuple[str, ...] = ()
    lost_machines: int = 0
    is_restored: bool = False
    successes: int = 0
    sizes: tuple[int, ...] = ()
    idle: Task | None = None
    has_left_dependents: bool = False
    roster: Roster | None = None
    withdrawn_size: int = 0


class State(Struct, frozen=True, gc=False):
    """A state of the whole cluster. `marks` flags what the last step has done, for the properties about steps."""

    items: Items
    delays: Delays
    left: Left
    past: Past = Past()
    marks: frozenset[str] = frozenset()

    # Many states agree in these parts of their objects.
    named = Derived(select_named, "items")
    workloads = Derived(select_for_workloads, "items")


@lru_cache(1 << 16)
def select_stored(items: Items) -> Items:
    """Return the stored objects."""
    return tuple([item for item in items if item.collection not in NOT_STORED])


@cache
def postpone(exchange: Exchange) -> Item:
    """Return the request of an exchange for later delivery, tagged with the UID of the object that it was meant for."""
    return Item.intern(({"about": exchange.before.uid} if exchange.before else {}) | exchange.request.value)


@cache
def count_missed(cached: Items, current: Items) -> int:
    """Return the lag of a stale cache or a backup: the largest number of objects of one kind in which it differs."""
    keys = {item.key for item in {*current}.symmetric_difference(cached)}
    return max(Counter([key.partition("/")[0] for key in keys]).values(), default=0)


def mark_outdated(delays: Delays, changed: frozenset[str]) -> tuple[Delays, bool]:
    """Mark the delays' copies of the changed objects as outdated. Also return whether a delay may now be void or too old."""
    if not _list_copied_keys(delays).isdisjoint(changed):
        return intern_tuple([mark_items_outdated(delay, changed) for delay in delays]), True
    collections = _list_collections(changed)
    return delays, any(delay.holder == BACKUP or delay.collection in collections for delay in delays)


def mark_items_outdated(delay: Delay, changed: frozenset[str]) -> Delay:
    """Mark one delay's copies of the changed objects as outdated."""

    def mark(items: Items) -> Items:
        return tuple([item.outdated if item.key in changed else item for item in items])

    return Delay(*delay[:3], mark(delay.items), tuple([pods and mark(pods) for pods in delay.backlog]))


def rename_delays(delays: Delays, kept: Delay | None, renaming: Renaming) -> tuple[Delays, Renaming]:
    """Add `kept` to the delays, and give all the names of the next state.

    Also return the renaming, extended by the pods that only delays mention.
    """
    ordered, tokens = _order_delays(delays, kept)
    if deleted := tuple([token for token in tokens if token not in renaming]):
        renaming = _extend_by_numbering(renaming, deleted)
    return _replace_tokens(ordered, tokens, tuple([renaming[token] for token in tokens])), renaming


@cache
def canonicalize_delays(delays: Delays, automorphisms: tuple[Renaming, ...]) -> tuple[Delays, Renaming | None]:
    """Return the smallest variant of the delays under the automorphisms of the objects, and the renaming that gives it."""
    variants: list[tuple[Delays, Renaming | None]] = [(delays, None)]
    variants += [permute_delays(delays, automorphism) for automorphism in automorphisms]
    return min(variants, key=lambda variant: ([*map(_make_sort_key, variant[0])], _list_backlog_tokens(variant[0])))


def permute_delays(delays: Delays, automorphism: Renaming) -> tuple[Delays, Renaming]:
    """Return the delays under an automorphism of the objects, and that extended by the pods that only delays mention."""
    deleted = [token for delay in delays for token in _list_tokens(delay) if token not in automorphism]
    renaming = _extend_by_identity(automorphism, tuple(deleted))
    return intern_tuple([_rename_delay(delay, renaming) for delay in delays]), renaming


def rename_state(state: State, renaming: Renaming) -> State:
    """Rename the pods and nodes of a state. The renaming must cover all of them."""
    delays = tuple([_rename_delay(delay, renaming) for delay in state.delays])
    return replace(state, items=rename_items(state.items, renaming), delays=delays)


@cache
def _list_copied_keys(delays: Delays) -> frozenset[str]:
    return intern_value(frozenset([item.key for delay in delays for items in list_copies(delay) for item in items]))


@cache
def _list_collections(keys: frozenset[str]) -> frozenset[str]:
    return frozenset([key.partition("/")[0] for key in keys])


@cache
def _order_delays(delays: Delays, kept: Delay | None) -> tuple[Delays, tuple[str, ...]]:
    """Return the delays in the order of a state, and the tokens that they mention."""
    ordered = sorted((*delays, kept) if kept else delays, key=lambda delay: delay[:3])
    tokens = [token for delay in ordered for token in (*_list_tokens(delay), *TOKEN.findall(delay.task.node))]
    return intern_tuple(ordered), intern_tuple(dict.fromkeys(tokens))


@cache
def _replace_tokens(delays: Delays, old: tuple[str, ...], new: tuple[str, ...]) -> Delays:
    """Most renamings differ only in tokens that the delays do not mention, so this has far fewer distinct arguments."""
    renaming = Renaming.intern(tuple(zip(old, new, strict=True)))
    return intern_tuple([_rename_delay(delay, renaming) for delay in delays])


def list_copies(delay: Delay) -> tuple[Items, ...]:
    """Return the items of a delay, and the entries of its backlog."""
    return delay.items, *filter(None, delay.backlog)


@cache
def _extend_by_numbering(renaming: Renaming, deleted: tuple[str, ...]) -> Renaming:
    return Renaming.intern(
        (*renaming.items(), *[(token, f"pod-{number}") for number, token in enumerate(deleted, FIRST_DELETED)])
    )


@cache
def _extend_by_identity(renaming: Renaming, deleted: tuple[str, ...]) -> Renaming:
    return Renaming.intern((*renaming.items(), *zip(deleted, deleted, strict=True)))


@cache
def _list_tokens(delay: Delay) -> tuple[str, ...]:
    mentions = [token for items in list_copies(delay) for item in sorted(items, key=BY_SHAPE) for token in item.tokens]
    return tuple(dict.fromkeys([*TOKEN.findall(delay.task.name), *mentions]))


@cache
def _rename_delay(delay: Delay, renaming: Renaming) -> Delay:
    kind, name, node = delay.task
    task = Task(kind, renaming.get(name, name), renaming.get(node, node))
    items = tuple(map(renaming.item, delay.items)) if delay.is_in_flight else rename_items(delay.items, renaming)
    backlog = tuple([pods and rename_items(pods, renaming) for pods in delay.backlog])
    return Delay(delay.holder, task, delay.collection, items, backlog)


def _list_backlog_tokens(delays: Delays) -> list[tuple[tuple[str, ...], int]]:
    return [(pod.tokens, pod.shape) for delay in delays for pods in delay.backlog for pod in pods or ()]


@cache
def _make_sort_key(delay: Delay) -> tuple[Task, list[tuple[int, tuple[str, ...]]]]:
    return delay.task, [(item.shape, item.tokens) for item in delay.items]
