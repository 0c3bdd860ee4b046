"""What components and users can do to the objects of a state, and the effect of that. Both are computed once for each state."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, lru_cache, partial
from itertools import combinations, filterfalse
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.failover import components, reductions
from kubeproof.conformance.systems.kubernetes.model.failover.components import OPTIONS, PLACED, UNREACHABLE, End, Reply, Select
from kubeproof.conformance.systems.kubernetes.model.failover.dialogue import Ask, Dialogue
from kubeproof.conformance.systems.kubernetes.model.failover.items import CONTAINERS, OUTAGES, OUTDATED, Item, Items, Renaming
from kubeproof.conformance.systems.kubernetes.model.failover.server import Api, Served
from kubeproof.conformance.systems.kubernetes.model.failover.symmetry import canonical, compacted
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import OWNERS, of
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.view import Index, Key
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.node.bugs import Bugs as NodeBugs

MANAGER, SCHEDULER, KUBELET, USER = "controller-manager", "scheduler", "kubelet", "user"
NODE_MONITOR, EVICTION, HEARTBEAT = "node lifecycle", "taint eviction", "heartbeat"
RELEASE = "release"
"""The Job controller's key for a pod that no Job counts any more."""
BOUND_AGAIN, OVERWRITTEN = "bound again", "overwritten"
"""What a write must never do: move a pod, or take effect on another version or incarnation than the one that it names."""
NO_RESPONSE = Served(504, Item.of({"kind": "Status", "message": "its outcome is unknown"}), None)
FIRST_NEW = 500
"""The numbers of the pods that a step creates begin here, until the state is renamed."""


class Task(NamedTuple):
    """A key of a component. The `kind` of a workload's controller is its collection."""

    kind: str
    name: str = ""
    node: str = ""

    @property
    def process(self) -> str:
        """The kind of process that it runs in."""
        return KUBELET if self.kind == HEARTBEAT else self.kind if self.kind in (SCHEDULER, KUBELET, USER) else MANAGER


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


@dataclass(frozen=True, slots=True, eq=False)
class Effect:
    """The `items` after some `exchanges` and some changes `outside` of etcd, canonically named by `renaming`.

    `changed` has the keys of all changed objects, `breaches` what the writes must not have done, and `successes` counts the
    containers that have exited with code 0. Everything but `items` has the names from before.
    """

    before: Items
    exchanges: tuple[Exchange, ...]
    outside: tuple[Change, ...]
    items: Items
    renaming: Renaming
    changed: frozenset[str]
    breaches: frozenset[str]
    successes: int


class Sync(NamedTuple):
    """A sync that has changed something. It has to observe its writes to the `awaited` collections before the next one."""

    task: Task
    effect: Effect
    awaited: frozenset[str]


class Lost(NamedTuple):
    """The request of a sync with this number gets no response. It may have been applied all the same."""

    number: int
    is_applied: bool


class Syncs:
    """Runs the components on the objects of states."""

    def __init__(self, bugs: Bugs, *, has_symmetry: bool, has_backup: bool) -> None:
        self._api, self._bugs = Api(bugs.of(ServerBugs())), bugs
        self._named = canonical if has_symmetry else compacted
        self._dialogue = cache(lambda task: Dialogue(self._function(task)))
        self._shared: dict[Any, Any] = {}
        self.fresh, self.stale = cache(self._fresh), cache(self._stale)
        self.failed, self.sent = cache(self._failed), cache(self._sent)
        # A restore brings back the pods that a Job has counted, and then it matters whether their containers are still known.
        self.effect = cache(partial(self._effect, keeps_counted=has_backup))
        self.without_counted = cache(lambda old: self._effect(old.before, old.exchanges, old.outside, keeps_counted=False))

    def _fresh(self, items: Items) -> tuple[Sync, ...]:
        """Return all syncs with a cache that is up to date."""
        reader = _Reader(items)
        return tuple([each for task in _tasks(items) for each in self._with_ties(items, task, reader)])

    def _stale(self, items: Items, task: Task, collection: str, cached: Items) -> tuple[Sync, ...]:
        """Return the syncs of a task that has older states of its objects in one collection."""
        current = _owned(items, task, collection)
        return tuple(self._with_ties(items, task, _Reader((*[each for each in items if each not in current], *cached))))

    def _failed(self, items: Items, sync: Sync, lost: Lost) -> Sync:
        """Return a fresh sync as it goes on when one of its requests gets no response."""
        deleted = _deleted(sync.effect.exchanges)
        return self._run(items, sync.task, _Reader(items, deleted), lost) or sync._replace(effect=self.effect(items, ()))

    def _sent(self, items: Items, request: Item) -> Effect:
        """Return the effect of a single request."""
        return self.effect(items, (self.served(items, request),))

    def served(self, items: Items, request: Item) -> Exchange:
        """Return what the API server makes of a single request."""
        before = _by_key(items).get(request.key)
        return Exchange(request, before, self._api.serve(request, before, f"pod-{FIRST_NEW}"))

    def _with_ties(self, items: Items, task: Task, reader: _Reader) -> Iterator[Sync]:
        """Yield the sync. If it deletes pods, it could also choose others that it cannot tell apart from these."""
        sync = self._run(items, task, reader)
        if sync is None:
            return
        yield sync
        deleted = _deleted(sync.effect.exchanges) if task.kind in OWNERS else ()
        pods = of(reader.items, "pods") if deleted else []
        shapes, effects = {each.shape for each in pods if each.uid in deleted}, {sync.effect}
        for first in combinations([each.uid for each in pods if each.shape in shapes], len(deleted)) if deleted else ():
            other = self._run(items, task, _Reader(reader.items, first))
            if other is not None and other.effect not in effects:
                effects.add(other.effect)
                yield other

    def _run(self, items: Items, task: Task, reader: _Reader, lost: Lost | None = None) -> Sync | None:
        """Return a sync, or None if it changes nothing."""
        exchanges: list[Exchange] = []
        objects: dict[str, Item | None] = {}

        def ask(question: Any) -> Hashable:
            if type(question) is not Item:
                return reader.answer(question)
            if not objects:
                objects.update(_by_key(items))
            before = objects.get(question.key)
            served = self._api.serve(question, before, f"pod-{FIRST_NEW + len(exchanges)}")
            if lost is not None and lost.number == len(exchanges):
                served = NO_RESPONSE._replace(after=served.after if lost.is_applied else before)
            exchanges.append(Exchange(question, before, served))
            if changed := served.after or before:
                objects[changed.key] = served.after
            return Reply(served._replace(after=None), served.after is not before and served.code < 400)

        end: End = self._dialogue(task)(ask)
        outside: tuple[Change, ...] = ()
        if task.kind == KUBELET:
            before = _by_key(items).get(f"{CONTAINERS}/{task.node}/{task.name}")
            outside = () if before is end.containers else ((before, end.containers),)
        if lost is None and not outside and not any(each.has_changed for each in exchanges):
            return None
        return Sync(task, self.effect(items, tuple(exchanges), outside), end.awaited)

    def _effect(
        self, items: Items, exchanges: tuple[Exchange, ...], outside: tuple[Change, ...] = (), *, keeps_counted: bool
    ) -> Effect:
        """Return the effect of writes and other changes."""
        objects, changed = _by_key(items).copy(), set()
        for before, after in (*[(each.before, each.served.after) for each in exchanges if each.has_changed], *outside):
            if before is not None:
                changed.add(objects.pop(before.key).key)
            if after is not None:
                objects[after.key] = after
                changed.add(after.key)
        kept = [*filterfalse(reductions.is_rejected, objects.values())]
        new, renaming = self._named(kept if keeps_counted else reductions.without_counted(kept))
        breaches = frozenset([breach for each in exchanges if each.has_changed for breach in _breaches(each)])
        successes = sum([_has_succeeded(after) and not _has_succeeded(before) for before, after in outside])
        new, keys, breaches = [self._shared.setdefault(each, each) for each in (new, frozenset(changed), breaches)]
        return Effect(items, exchanges, outside, new, renaming, keys, breaches, successes)

    def _function(self, task: Task) -> Callable[[Ask], End]:
        of_controllers, of_clients = self._bugs.of(ControllerBugs()), self._bugs.of(ClientBugs())
        if task.kind == SCHEDULER:
            return partial(components.schedule, task.name, task.node)
        if task.kind == KUBELET:
            return partial(components.sync_pod, self._bugs.of(NodeBugs()), task.node, task.name)
        if task.kind == HEARTBEAT:
            return partial(components.report_node, task.node)
        if task.kind == NODE_MONITOR:
            return partial(components.monitor_nodes, node_lifecycle(OPTIONS, of_controllers))
        if task.kind == RELEASE:
            return partial(components.reconcile, JOB, of_clients, ("pod", Key(DEFAULT, task.name)))
        controller = (taint_eviction if task.kind == EVICTION else OWNERS[task.kind].controller)(of_controllers)
        return partial(components.reconcile, controller, of_clients, Key(DEFAULT, task.name))


class _Reader:
    """Answers the questions of components. Lists begin with the pods that have the uids `first`."""

    def __init__(self, items: Items, first: Sequence[str] = ()) -> None:
        self.items, self._answers = items, dict[Hashable, Hashable]()
        self._collections: dict[str, list[Item]] = {}
        for each in items:
            self._collections.setdefault(each.collection, []).append(each)
        if first:
            self._collections["pods"].sort(key=lambda each: each.uid not in first)

    def answer(self, question: Select | str) -> Hashable:
        if question not in self._answers:
            self._answers[question] = self._found(question)
        return self._answers[question]

    def _found(self, question: Select | str) -> Hashable:
        if question == UNREACHABLE:
            return tuple([each.name for each in self._collections.get(OUTAGES, ())])
        if question == PLACED:
            placed = filter(None, map(components.placed, self._collections.get("pods", ())))
            return tuple(sorted(placed, key=lambda each: each.node))
        assert isinstance(question, Select)
        collection, index, value = question
        return tuple([each for each in self._collections.get(collection, ()) if value in _indexed(each, index)])


@lru_cache(1 << 12)
def _by_key(items: Items) -> dict[str, Item]:
    return {each.key: each for each in items}


@cache
def _indexed(item: Item, index: Index) -> frozenset[Hashable]:
    return frozenset(index(item.value))


def _tasks(items: Items) -> Iterator[Task]:
    """Yield all keys. While no node has failed, the controllers of nodes have nothing to do."""
    nodes, pods, unreachable = of(items, "nodes"), of(items, "pods"), {each.name for each in of(items, OUTAGES)}
    yield from (Task(each.collection, each.name) for each in items if each.collection in OWNERS)
    yield from (Task(SCHEDULER, pod.name, node.name) for pod in pods if not pod.node for node in nodes)
    on_nodes = dict.fromkeys([(each.uid, each.node) for each in (*pods, *of(items, CONTAINERS)) if each.node])
    yield from (Task(KUBELET, uid, node) for uid, node in on_nodes if node not in unreachable)
    yield from (Task(RELEASE, each.name) for each in pods if is_tracked(each.value))
    yield Task(NODE_MONITOR)
    if unreachable or not all(map(is_healthy, nodes)):
        yield from (Task(EVICTION, each.name) for each in pods if each.node)
        yield from (Task(HEARTBEAT, node=each.name) for each in nodes if each.name not in unreachable)


@cache
def is_healthy(node: Item) -> bool:
    """Whether a node is ready and has no taint."""
    return node.value["status"]["conditions"][0]["status"] == "True" and not node.value["spec"].get("taints")


@lru_cache(1 << 16)
def concerned(items: Items, task: Task, collection: str) -> Items:
    """Return the objects in a collection on which a workload's controller acts for a key."""
    return tuple(filter(reductions.matters_in_a_cache, _owned(items, task, collection)))


def _owned(items: Items, task: Task, collection: str) -> Items:
    """Return the owner that a key names, or what it owns."""
    if collection == task.kind:
        return tuple([each for each in items if each.collection == collection and each.name == task.name])
    return tuple([each for each in items if each.collection == collection and each.owner.partition(":")[2] == task.name])


def _deleted(exchanges: Iterable[Exchange]) -> tuple[str, ...]:
    requests = [each.request.value for each in exchanges if each.request.key.startswith("pods/")]
    return tuple(
        [
            each["body"]["preconditions"]["uid"]
            for each in requests
            if each["method"] == "DELETE" and each["body"]["preconditions"]
        ]
    )


def _breaches(exchange: Exchange) -> Iterator[str]:
    request, before, after = exchange.request, exchange.before, exchange.served.after
    if before is None:
        return
    if before.node and after is not None and after.node != before.node:
        yield BOUND_AGAIN
    elif OUTDATED in request.text or request.value.get("about", before.uid) != before.uid:
        yield OVERWRITTEN


def _has_succeeded(item: Item | None) -> bool:
    return item is not None and item.collection == CONTAINERS and item.value["status"].get("exitCode") == 0
