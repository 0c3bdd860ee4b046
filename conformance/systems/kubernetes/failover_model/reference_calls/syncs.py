"""Computes the syncs that components can run in a state of the failover model.

A *task* is one key of one component, such as the ReplicaSet controller's key `web`. `Syncs` lists the tasks of a state, runs
each through the code of `impl/` (`components`), and returns the `Effect`s of those that change something. A sync can run with
an up-to-date cache (`list_fresh`), with a stale one (`list_stale`), or with a lost response (`failed`). `transitions/steps.py`
and `transitions/faults.py` turn the results into transitions.

Running `impl/` is slow, so syncs are memoized in layers: by the objects that concern the component (`scopes`), by what it
asks its cache for and the objects that it writes to (`dialogue`), by the responses alone, and up to the names of pods and nodes
(`aliases`).
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import cache, lru_cache, partial
from itertools import combinations, pairwise
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions, shortcuts
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import components, pod_stages, scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.aliases import Aliases
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.components import (
    OPTIONS,
    PLACED,
    UNREACHABLE,
    Reply,
    Select,
    SyncResult,
)
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import (
    CLAIM_PROTECTION,
    COLLECTORS,
    OWNERS,
    POD_COLLECTOR,
    name_collector,
)
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.dialogue import Ask, MemoizedByReads
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import EVICTION_PATH, Api, Served
from kubeproof.conformance.systems.kubernetes.failover_model.setup import placing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import DEADLINE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import (
    BUDGETS,
    CLAIMS,
    CONTAINERS,
    NOT_STORED,
    OUTAGES,
    QUOTAS,
    TOKEN,
    Item,
    Items,
    intern_tuple,
    intern_value,
)
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import EqualPods
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import (
    Change,
    Effect,
    Exchange,
    apply_difference,
    compute_effect,
)
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.view import Index, Key
from kubeproof.impl.controllers import volume_protection
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.garbage_collector import Item as Collected
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_pods import is_tracked
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.pods import is_active, is_deleted, is_ready
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.node.bugs import Bugs as NodeBugs
from kubeproof.impl.node.containers import TERMINATED

MANAGER = "controller-manager"
SCHEDULER = "scheduler"
KUBELET = "kubelet"
USER = "user"
NODE_MONITOR = "node lifecycle"
EVICTION = "taint eviction"
HEARTBEAT = "heartbeat"
RELEASE = "release"
"""The Job controller's key for a pod that no Job counts any more."""
_BACKOFF = "backoff"
"""The kind of task under which the syncs of `list_in_backoff` are memoized."""
NO_RESPONSE = Served(504, Item.intern({"kind": "Status", "message": "its outcome is unknown"}), None)
REMOVAL_SYNCS = 2
"""A kubelet may report the status of a terminating pod before it stops its containers and deletes it."""
FIRST_NEW = 500
"""The numbers of the pods that a step creates start here, until the state is renamed."""
_ALL_QUOTAS = Select(QUOTAS, components.index_all, None)
ALL_CACHED = frozenset([collection for owner in OWNERS.values() for collection in owner.collections])


class Task(NamedTuple):
    """One key in the work queue of one component. The `kind` of a workload controller is its collection."""

    kind: str
    name: str = ""
    node: str = ""

    @property
    def process(self) -> str:
        """The kind of process that it runs in."""
        if self.kind == HEARTBEAT:
            return KUBELET
        return self.kind if self.kind in (SCHEDULER, KUBELET, USER) else MANAGER


class Sync(NamedTuple):
    """A sync that has changed something. It has to observe its writes to the `awaited` collections before the next one."""

    task: Task
    effect: Effect
    awaited: frozenset[str]


class Lost(NamedTuple):
    """A lost response: the index of the request within its sync, and whether that request was applied nevertheless.

    With a `size`, so many requests from there on share that fate.
    """

    number: int
    is_applied: bool
    size: int = 1


class _Ended(NamedTuple):
    """A sync that has run to its end. `sync` is None if it has changed nothing, although it may have sent requests."""

    sync: Sync | None
    result: SyncResult
    discarded: frozenset[str]
    """The keys of the objects that it has tried to delete, or has found deleted."""


class Syncs:
    """Runs the components on the objects of states."""

    def __init__(self, bugs: Bugs, fidelity: Fidelity, *, is_revised: bool) -> None:
        self._fidelity = fidelity
        self._is_revised = is_revised
        self._node_tasks = partial(_generate_node_tasks, evicts_after_return=not is_revised)
        self._workload_tasks = partial(_generate_workload_tasks, collects_pods=fidelity.collects_pods)
        self._api = Api(bugs.apply_to(ServerBugs()), fidelity, bugs.release)
        self.release = bugs.release
        self.fixes = bugs.fixes
        self.client_bugs = bugs.apply_to(ClientBugs())
        self._bugs = bugs
        self._by_reads = cache(lambda task: MemoizedByReads(partial(self._run_to_end, task)))
        self._dialogue = cache(lambda task: MemoizedByReads(partial(self._run_with_aliases, task)))
        self._anonymous = cache(lambda task: MemoizedByReads(self._make_sync_function(task)))
        self._exchange = cache(self._serve_request)
        self._of_tasks = cache(self._sync_all)
        self._of_workloads = cache(self._sync_workloads)
        self._of_node = cache(self._sync_node)
        self._of_nodes = cache(self._sync_cluster)
        self._with_cache = lru_cache(1 << 18)(self._sync_stale)
        self._removal = cache(self._remove_from_node)
        self.failed = cache(self._sync_with_lost_response)
        self._is_done = cache(self._has_no_work)

    def repeat(self, items: Items, task: Task, collection: str = "", cached: Items = ()) -> None:
        """Run the sync of a task with nothing memoized. It may have older states of its objects in one collection."""
        fresh = self.copy_empty()
        if collection:
            fresh.list_stale(items, task, collection, cached)
        else:
            fresh._sync_with_ties(task, _Reader(items, _group_by_collection(items)))

    def copy_empty(self) -> Syncs:
        """Return the same components with nothing memoized."""
        return Syncs(self._bugs, self._fidelity, is_revised=self._is_revised)

    def list_fresh(self, items: Items, equal: EqualPods = ()) -> tuple[Sync, ...]:
        """Return all syncs with a cache that is up to date. Of `equal` pods, a controller deletes only the first ones."""
        return self.list_for_workloads(scopes.select_for_workloads(items), equal) + self.list_for_cluster(
            scopes.select_for_cluster(items)
        )

    def list_for_workloads(self, scope: Items, equal: EqualPods = ()) -> tuple[Sync, ...]:
        """Return the fresh syncs of the workload controllers, for the objects that concern them."""
        return self._of_workloads(scope, equal)

    def list_for_cluster(self, scope: Items) -> tuple[Sync, ...]:
        """Return the fresh syncs of all other components, for the objects that concern them."""
        return self._of_nodes(scope)

    def select_cached(self, items: Items, task: Task, collection: str) -> Items:
        """Return what a task's cache of one collection keeps of these objects."""
        relevant = select_relevant(items, task, collection)
        if self._is_revised and task.kind == BUDGETS and collection == "pods":
            return tuple(map(reductions.reduce_for_budget, relevant))
        return relevant

    def list_stale(self, items: Items, task: Task, collection: str, cached: Items, equal: EqualPods = ()) -> tuple[Sync, ...]:
        """Return the syncs of a task that has older states of its objects in one collection."""
        return self._with_cache(scopes.select_for_workloads(items), task, collection, cached, equal)

    def list_in_backoff(self, items: Items, task: Task) -> tuple[Sync, ...]:
        """Return the fresh syncs of a Job that may not replace its failed pods yet."""
        syncs = self._sync_with_ties(Task(_BACKOFF, task.name), _Reader(items, _group_by_collection(items)))
        return tuple([Sync(task, sync.effect, self.find_awaited(task.kind)) for sync in syncs])

    def is_done(self, items: Items, task: Task) -> bool:
        """Whether a fresh sync of a workload's controller changes nothing, and does not requeue its key."""
        return self._is_done(scopes.select_for_workloads(items), task)

    def make_controller(self, kind: str) -> Controller:
        """Return the controller of kube-controller-manager that has tasks of this kind, with the flaws of the release."""
        bugs = self._bugs.apply_to(AS_RELEASED)
        if kind in OWNERS:
            return OWNERS[kind].controller(bugs, self._bugs.fixes)
        if kind in COLLECTORS:
            return garbage_collector(bugs)
        if kind == NODE_MONITOR:
            return node_lifecycle(OPTIONS, bugs)
        if kind == EVICTION:
            return taint_eviction(bugs)
        if kind == POD_COLLECTOR:
            return pod_garbage_collector(OPTIONS, self._bugs.fixes)
        return {RELEASE: JOB, CLAIM_PROTECTION: volume_protection.claim_protection(bugs)}[kind]

    def find_awaited(self, kind: str) -> frozenset[str]:
        """Return the collections whose writes the controller of a kind observes before it syncs the same key again."""
        expects = self.make_controller(kind).find_awaited(self.release) if kind in OWNERS else None
        return ALL_CACHED if expects is None else frozenset([resource.plural for resource in expects])

    def send(self, items: Items, request: Item) -> Effect:
        """Return the effect of a single request."""
        if request.value["url"].endswith(EVICTION_PATH):
            return self._evict(items, request)
        return compute_effect((self.serve(items, request),))

    def serve(self, items: Items, request: Item) -> Exchange:
        """Serve a single request, and return the exchange."""
        exchange, reply = self._exchange(request, _find_by_key(items, request.key), 0)
        if _creates_pod(exchange):
            for quota in select_collection(items, QUOTAS):
                exchange, reply = self._charge(exchange, reply, quota)
        return exchange

    def find_removals(self, items: Items) -> tuple[Effect, ...]:
        """Return the syncs by which kubelets remove the pods that are leaving."""
        pods = filter(shortcuts.is_leaving, items)
        return tuple([effect for pod in pods for effect in self._removal(scopes.select_for_node(items, pod.node), pod)])

    def _evict(self, items: Items, request: Item) -> Effect:
        pod = _find_by_key(items, request.key)
        assert pod is not None
        (budget,) = select_collection(items, BUDGETS)
        served, charged = self._api.evict(request, pod, budget)
        return compute_effect((Exchange(request, pod, served),), () if charged is budget else ((budget, charged),))

    def _has_no_work(self, items: Items, task: Task) -> bool:
        sync, end, _ = self._by_reads(task)(_Reader(items, _group_by_collection(items)).respond)
        return sync is None and not end.is_requeued

    def _remove_from_node(self, items: Items, pod: Item) -> tuple[Effect, ...]:
        """Return the kubelet's syncs that remove a terminating pod. If it can hinder others, they must leave its node empty."""
        task = Task(KUBELET, pod.uid, pod.node)
        effects = list[Effect]()
        for _ in range(REMOVAL_SYNCS):
            for sync in self._of_node(items):
                if sync.task == task and not sync.effect.successes:
                    effects.append(sync.effect)
                    items = apply_difference(items, sync.effect.named)
        if self._is_revised and placing.is_always_admitted(pod.value):
            return tuple(effects) if all(item.uid != pod.uid for item in items) else ()
        return tuple(effects) if all(item.collection == "nodes" for item in items) else ()

    def _sync_workloads(self, items: Items, equal: EqualPods) -> tuple[Sync, ...]:
        """Return the syncs of the workload controllers, followed by those that only the deadline of a Job causes."""
        syncs = self._sync_all(self._workload_tasks, items, equal)
        match select_collection(items, "jobs"):
            # The search ends before the deadline of the second Job, which would only repeat the steps of the first.
            case [job] if DEADLINE in job.value["spec"]:
                overdue = self._sync_stale(items, Task("jobs", job.name), "jobs", (_expire(job),))
                syncs += tuple([sync for sync in overdue if _reports_deadline(sync.effect)])
        return syncs

    def _sync_cluster(self, items: Items) -> tuple[Sync, ...]:
        """Return the syncs of the scheduler and the node lifecycle controller, followed by those for each node."""
        per_node = [self._of_node(scopes.select_for_node(items, node.name)) for node in select_collection(items, "nodes")]
        return sum(per_node, self._of_tasks(_generate_cluster_tasks, scopes.select_for_control_plane(items)))

    def _sync_node(self, items: Items) -> tuple[Sync, ...]:
        """Return the syncs of one kubelet, and the evictions from its node."""
        if not self._is_revised:
            return self._sync_all(self._node_tasks, items)
        return tuple(
            dict.fromkeys([sync for part in scopes.split_node(items) for sync in self._of_tasks(self._node_tasks, part)])
        )

    def _sync_all(self, tasks: Callable[[Items], Iterable[Task]], items: Items, equal: EqualPods = ()) -> tuple[Sync, ...]:
        reader = _Reader(items, _group_by_collection(items))
        syncs = [sync for task in tasks(items) for sync in self._sync_with_ties(task, reader, equal)]
        if self._fidelity.has_phases:
            syncs += [other for sync in syncs if sync.task.kind == KUBELET for other in self._generate_stages(items, sync)]
        return tuple(syncs)

    def reports_stage(self, items: Items, sync: Sync) -> bool:
        """Whether a sync reports one of the `pod_stages`. The kubelet itself does not send that, so it cannot be repeated."""
        if not self._fidelity.has_phases or sync.task.kind != KUBELET or not sync.effect.exchanges:
            return False
        repeated = self.failed(items, sync, Lost(0, is_applied=False)).effect.exchanges
        return not repeated or repeated[0].request is not sync.effect.exchanges[0].request

    def _generate_stages(self, items: Items, sync: Sync) -> Iterator[Sync]:
        """Yield the syncs in which a kubelet reports one of the `pod_stages` instead."""
        # The kubelet forgets stopped containers only once it has reported the end of their pod.
        outside = tuple([(before, after or _make_exited(before)) for before, after in sync.effect.outside])
        for request, pod, _, _ in sync.effect.exchanges:
            if pod is None or request.value["method"] != "PUT":
                continue
            body = request.value["body"]
            for status, has_containers_changed in pod_stages.generate_stages(pod.value, body["status"]):
                exchange = self.serve(items, Item.intern(request.value | {"body": body | {"status": status}}))
                if exchange.has_changed:
                    yield sync._replace(effect=compute_effect((exchange,), outside if has_containers_changed else ()))

    def _sync_stale(self, items: Items, task: Task, collection: str, cached: Items, equal: EqualPods = ()) -> tuple[Sync, ...]:
        collections = _group_by_collection(items)
        stale = _replace_owned(collections.get(collection, _EMPTY), task, collection, cached)
        return self._sync_with_ties(task, _Reader(items, collections | {collection: stale}), equal)

    def _sync_with_lost_response(self, items: Items, sync: Sync, lost: Lost) -> Sync:
        """Run a fresh sync again, and withhold the response to one of its requests."""
        collections = _group_by_collection(items)
        if _reports_deadline(sync.effect):
            collections = collections | {"jobs": _make_collection(tuple(map(_expire, collections["jobs"].objects)))}
        reader = _Reader(items, collections)
        reader = reader.replace_pods(_move_to_front(reader.pods, _list_deleted_pods(sync.effect)))
        return self._run_to_end(sync.task, reader.respond, lost).sync or sync._replace(effect=compute_effect())

    def _sync_with_ties(self, task: Task, reader: _Reader, equal: EqualPods = ()) -> tuple[Sync, ...]:
        """Run a sync. If it deletes pods, also run it for every other choice among pods that it cannot tell apart."""
        run = self._by_reads(task)
        sync, _, discarded = run(reader.respond)
        if not discarded or task.kind not in OWNERS:
            return (sync,) if sync else ()
        # The choice is made in the cache. One that falls on a pod which is gone already changes nothing, but others do.
        orders = _list_other_orders(reader.pods, _select_active(reader.pods, discarded), _rank_for_deletion, equal)
        others = [run(reader.replace_pods(pods).respond).sync for pods in orders]
        return tuple(dict.fromkeys(filter(None, [sync, *others])))

    def _run_to_end(self, task: Task, respond: Ask, lost: Lost | None = None) -> _Ended:
        """Run a sync, which learns of the state only from a reader's responses."""
        exchanges: list[Exchange] = []
        # A query that is repeated would only make the path in the memo longer.
        read = cache(respond) if lost is None else respond
        written = dict[str, Item | None]()

        def ask(query: Any) -> Any:
            # An Item is a request to the API server. Any other query reads the cache.
            if type(query) is not Item:
                return read(query)
            key = query.key
            before = written[key] if key in written else read(_Stored(key))
            if before is not None and query.value["method"] == "DELETE" and (uid := read(_Replaced(before))):
                query = Item.intern(query.value | {"about": uid})
            exchange, reply = self._exchange(query, before, len(exchanges))
            if _creates_pod(exchange):
                for quota in read(_ALL_QUOTAS):
                    exchange, reply = self._charge(exchange, reply, _find_charged(exchanges, quota))
            if lost is not None and lost.number <= len(exchanges) < lost.number + lost.size:
                served = NO_RESPONSE._replace(after=exchange.served.after if lost.is_applied else before)
                exchange = exchange._replace(served=served)
                reply = Reply(NO_RESPONSE, lost.is_applied)
            exchanges.append(exchange)
            if (after := exchange.served.after) is not before:
                written[after.key if after else key] = after
            return reply

        end: SyncResult = self._dialogue(task)(ask)
        outside: tuple[Change, ...] = ()
        if task.kind == KUBELET:
            before = read(_Stored(f"{CONTAINERS}/{task.node}/{task.name}"))
            outside = () if before is end.containers else ((before, end.containers),)
        discarded = intern_value(frozenset([exchange.request.key for exchange in exchanges if _discards(exchange)]))
        if lost is None and not outside and not written:
            return _Ended(None, end, discarded)
        return _Ended(Sync(task, compute_effect(tuple(exchanges), outside), end.awaited), end, discarded)

    def _serve_request(self, request: Item, before: Item | None, number: int) -> tuple[Exchange, Reply]:
        """Serve the request with the index `number` within its sync."""
        served = self._api.serve(request, before, f"pod-{FIRST_NEW + number}")
        has_changed = served.after is not before and served.code < 400
        return Exchange(request, before, served), Reply(served._replace(after=None), has_changed)

    def _charge(self, creation: Exchange, reply: Reply, quota: Item) -> tuple[Exchange, Reply]:
        """Return what becomes of the creation of a pod under a quota."""
        admitted = self._api.admit(creation.request, quota)
        if isinstance(admitted, Served):
            return creation._replace(served=admitted), Reply(admitted, False)
        return creation._replace(charges=((quota, admitted),)), reply

    def _run_with_aliases(self, task: Task, ask: Ask) -> SyncResult:
        # The scheduler rates all nodes, and the task says which of the best ones it takes.
        aliases = Aliases(keeps_order=task.kind != SCHEDULER)
        name, node = [aliases[part] if TOKEN.fullmatch(part) else part for part in (task.name, task.node)]
        return aliases.run(self._anonymous(Task(task.kind, name, node)), ask)

    def _make_sync_function(self, task: Task) -> Callable[[Ask], SyncResult]:
        if task.kind == SCHEDULER:
            schedule = partial(components.schedule, is_revised=self._is_revised, reports_failures=self._fidelity.has_pod_details)
            return partial(schedule, self.release, task.name, task.node)
        if task.kind == KUBELET:
            return partial(components.sync_pod, self._bugs.apply_to(NodeBugs()), task.node, task.name)
        if task.kind == HEARTBEAT:
            return partial(components.report_node, task.node)
        key = _make_queue_key(task)
        keeps_counts = self._fidelity.keeps_any(reductions.UNREAD_COUNTS)
        if task.kind == _BACKOFF:
            return partial(
                components.reconcile_in_backoff, self.release, self.make_controller("jobs"), key, keeps_counts=keeps_counts
            )
        controller = self.make_controller(task.kind)
        if task.kind == NODE_MONITOR:
            return partial(components.monitor_nodes, self.release, controller)
        has_timeouts = OWNERS[task.kind].has_timeouts if task.kind in OWNERS else task.kind != POD_COLLECTOR
        return partial(
            components.reconcile,
            reductions.drop_terminating_count(self.release) if task.kind == "replicasets" and not keeps_counts else self.release,
            controller,
            self.client_bugs,
            key,
            has_timeouts=has_timeouts,
            keeps_counts=keeps_counts,
        )


def _make_exited(containers: Item | None) -> Item | None:
    return containers and Item.intern(containers.value | {"status": {"exitCode": TERMINATED}})


def _creates_pod(exchange: Exchange) -> bool:
    return exchange.before is None and exchange.served.after is not None and exchange.served.after.collection == "pods"


def _discards(exchange: Exchange) -> bool:
    """A Job removes the finalizer of a pod before it deletes it, and stops there if the pod is gone."""
    return exchange.request.value["method"] == "DELETE" or exchange.served.code == 404


def _find_charged(exchanges: Sequence[Exchange], quota: Item) -> Item:
    """Return a quota as the earlier requests of a sync have left it."""
    versions = [after for exchange in exchanges if exchange.has_changed for _, after in exchange.charges if after]
    return versions[-1] if versions else quota


@cache
def _expire(job: Item) -> Item:
    """Return a Job as its controller reads it after its deadline. A state has no start time from which that could count."""
    return Item.intern(job.value | {"spec": job.value["spec"] | {DEADLINE: 0}})


@cache
def _reports_deadline(effect: Effect) -> bool:
    """Whether an effect is the first to mark a Job as overdue."""
    return any(_is_overdue(exchange.served.after) and not _is_overdue(exchange.before) for exchange in effect.exchanges)


def _is_overdue(job: Item | None) -> bool:
    conditions = fields.items(job.value, "status", "conditions") if job else ()
    return any(condition.get("reason") == "DeadlineExceeded" for condition in conditions)


def _make_queue_key(task: Task) -> Hashable:
    """Return the key that a task has in the queue of its controller."""
    key = Key(DEFAULT, task.name)
    if task.kind in COLLECTORS:
        return Collected(COLLECTORS[task.kind], key)
    if task.kind == POD_COLLECTOR:
        return task.name
    return ("pod", key) if task.kind == RELEASE else key


class _Stored(NamedTuple):
    """The query for the current object with a key, if there is one."""

    key: str


class _Replaced(NamedTuple):
    """The query for the UID of a cached object that this namesake has replaced in the store, if there is one."""

    stored: Item


class _Collection(dict[Select, Items]):
    """The cached `objects` of one collection, and the response to each query for them. `_make_collection` interns it."""

    __slots__ = ("objects",)
    __hash__ = object.__hash__  # type: ignore[assignment]
    __eq__ = object.__eq__

    def __init__(self, objects: Items) -> None:
        super().__init__()
        self.objects = objects

    def __missing__(self, query: Select) -> Items:
        response = self[query] = intern_tuple(_select(self.objects, query))
        return response


_make_collection = lru_cache(1 << 16)(_Collection)
_EMPTY = _make_collection(())


class _Reader:
    """All that a sync depends on: the current objects, and the collections in its informer cache."""

    __slots__ = ("_collections", "_items")

    def __init__(self, items: Items, collections: dict[str, _Collection]) -> None:
        self._items = items
        self._collections = collections

    @property
    def pods(self) -> _Collection:
        return self._collections.get("pods", _EMPTY)

    def replace_pods(self, pods: _Collection) -> _Reader:
        return _Reader(self._items, self._collections | {"pods": pods})

    def respond(self, query: Select | _Stored | _Replaced | str) -> Hashable:
        if type(query) is Select:
            return self._collections.get(query.collection, _EMPTY)[query]
        if type(query) is _Stored:
            return _find_by_key(self._items, query.key)
        if type(query) is _Replaced:
            return self._find_replaced(query.stored)
        if query == UNREACHABLE:
            return tuple([outage.name for outage in self._collections.get(OUTAGES, _EMPTY).objects])
        assert query == PLACED
        return _list_placements(self.pods)

    def _find_replaced(self, stored: Item) -> str | None:
        for cached in self._collections.get(stored.collection, _EMPTY).objects:
            if cached.key == stored.key and cached.uid != stored.uid:
                return cached.uid
        return None


def _move_to_front(pods: _Collection, uids: Sequence[str]) -> _Collection:
    """Return a collection that begins with the pods that have these uids."""
    return _make_collection(tuple(sorted(pods.objects, key=lambda pod: pod.uid not in uids)))


@lru_cache(1 << 14)
def _list_other_orders(
    pods: _Collection, deleted: tuple[str, ...], rank: Callable[[Item], Hashable], equal: EqualPods = ()
) -> list[_Collection]:
    """Return an order for each choice among the pods that rank like the deleted ones. It begins with that choice."""
    ranks = {rank(pod) for pod in pods.objects if pod.uid in deleted}
    choices = combinations([pod.uid for pod in pods.objects if rank(pod) in ranks], len(deleted))
    needed = [first for first in choices if _starts_classes(first, equal)]
    return [order for first in needed if (order := _move_to_front(pods, first)) is not pods]


def _starts_classes(chosen: tuple[str, ...], equal: EqualPods) -> bool:
    """Whether some pods are the first ones of their classes."""
    return all(earlier in chosen or later not in chosen for pods in equal for earlier, later in pairwise(pods))


def _select_active(pods: _Collection, keys: frozenset[str]) -> tuple[str, ...]:
    return tuple([pod.uid for pod in pods.objects if pod.key in keys and is_active(pod.value)])


@cache
def _rank_for_deletion(pod: Item) -> Hashable:
    """Return what is equal for all pods among which ages may decide (deletion_order.py). A state has no ages.

    That is less than the shape, which also tells whether a cached copy is outdated. No controller can know that.
    """
    ordinal = "" if TOKEN.fullmatch(pod.name) else pod.name
    return pod.owner, ordinal, is_active(pod.value), bool(pod.node), pod.value["status"]["phase"], is_ready(pod.value)


def _list_placements(pods: _Collection) -> Items:
    return tuple(sorted(filter(None, map(components.reduce_to_placement, pods.objects)), key=lambda pod: pod.node))


def _select(items: Items, query: Select) -> Iterable[Item]:
    selected = tuple(filter(_make_filter(query.index, query.value), items))
    if query.function is None:
        return selected
    if query.is_projection:
        return filter(None, [_project(item, query.function, query.arguments) for item in selected])
    return _derive(selected, query.function, query.arguments)


@cache
def _make_filter(index: Index, value: Hashable) -> Callable[[Item], bool]:
    return cache(lambda item: value in index(item.value))


@cache
def _project(item: Item, function: Callable[..., Object | None], arguments: Item) -> Item | None:
    part = function(item.value, *arguments.value["value"])
    return None if part is None else Item.intern(part)


@lru_cache(1 << 16)
def _derive(items: Items, function: Callable[..., Any], arguments: Item) -> Items:
    return (Item.intern({"value": function([item.value for item in items], *arguments.value["value"])}),)


def _find_by_key(items: Items, key: str) -> Item | None:
    for item in items:
        if item.key == key:
            return item
    return None


@lru_cache(1 << 14)
def _group_by_collection(items: Items) -> dict[str, _Collection]:
    groups = defaultdict[str, list[Item]](list)
    for item in items:
        groups[item.collection].append(item)
    return {name: _make_collection(tuple(group)) for name, group in groups.items()}


def _generate_workload_tasks(items: Items, *, collects_pods: bool) -> Iterator[Task]:
    yield from (Task(item.collection, item.name) for item in items if item.collection in OWNERS)
    yield from (Task(RELEASE, item.name) for item in select_collection(items, "pods") if is_tracked(item.value))
    yield from (Task(name_collector(item.collection), item.name) for item in _find_garbage(items))
    yield from (Task(CLAIM_PROTECTION, item.name) for item in select_collection(items, CLAIMS) if is_deleted(item.value))
    if collects_pods and any(is_deleted(pod.value) and not pod.node for pod in select_collection(items, "pods")):
        yield Task(POD_COLLECTOR, "pods")


def _find_garbage(items: Items) -> Iterator[Item]:
    """Yield the objects that concern the garbage collector: an owner that is being deleted, and what has no live owner."""
    alive = {item.uid for item in items if _is_alive(item)}
    for item in items:
        is_deleted_owner = item.collection == "replicasets" and item.uid not in alive
        if is_deleted_owner or (item.owner and item.owner not in alive):
            yield item


@cache
def _is_alive(item: Item) -> bool:
    return item.collection not in NOT_STORED and not is_deleted(item.value)


def _generate_cluster_tasks(items: Items) -> Iterator[Task]:
    yield from (
        Task(SCHEDULER, pod.name, node.name)
        for pod in select_collection(items, "pods")
        if not pod.node
        for node in select_collection(items, "nodes")
    )
    yield Task(NODE_MONITOR)


def _generate_node_tasks(items: Items, *, evicts_after_return: bool) -> Iterator[Task]:
    """Yield the keys of kubelets and of evictions. While no node has failed, they concern only pods.

    A node that is ready again gets new pods some seconds before it loses its taint NoExecute, which they tolerate for minutes.
    The model has no such times, so with `evicts_after_return` it binds and evicts them in a loop.
    """
    nodes = select_collection(items, "nodes")
    pods = select_collection(items, "pods")
    unreachable = {outage.name for outage in select_collection(items, OUTAGES)}
    on_nodes = dict.fromkeys([(item.uid, item.node) for item in (*pods, *select_collection(items, CONTAINERS)) if item.node])
    yield from (Task(KUBELET, uid, node) for uid, node in on_nodes if node not in unreachable)
    if not all(map(is_healthy, nodes)):
        evicting = {node.name for node in nodes if evicts_after_return or not fields.has(node.value, "Ready")}
        yield from (Task(EVICTION, pod.name) for pod in pods if pod.node in evicting)
        yield from (Task(HEARTBEAT, node=node.name) for node in nodes if node.name not in unreachable)


@cache
def is_healthy(node: Item) -> bool:
    """Whether a node is ready and has no taint."""
    return node.value["status"]["conditions"][0]["status"] == "True" and not node.value["spec"].get("taints")


@lru_cache(1 << 16)
def select_relevant(items: Items, task: Task, collection: str) -> Items:
    """Return the objects in a collection on which a workload's controller acts for a key."""
    owned = _select_owned(items, task, collection)
    return tuple(filter(reductions.matters_in_a_cache, owned)) if task.kind == "replicasets" else owned


def _select_owned(items: Items, task: Task, collection: str) -> Items:
    """Return the owner that a key names, or what it owns. A budget, quota or Service covers all pods; claims have one owner."""
    if collection == task.kind:
        return tuple([item for item in items if item.collection == collection and item.name == task.name])
    if task.kind == CLAIM_PROTECTION:
        return tuple([pod for pod in select_collection(items, collection) if _holds_claim(pod, task.name)])
    if task.kind in (BUDGETS, QUOTAS, "services") or collection == CLAIMS:
        return tuple(select_collection(items, collection))
    return tuple([item for item in items if item.collection == collection and item.owner.partition(":")[2] == task.name])


def _holds_claim(pod: Item, claim: str) -> bool:
    return bool(pod.node) and claim in fields.list_claim_names(pod.value)


@lru_cache(1 << 16)
def _replace_owned(current: _Collection, task: Task, collection: str, cached: Items) -> _Collection:
    """Return a collection in which the objects that a key is about are the cached ones."""
    owned = _select_owned(current.objects, task, collection)
    return _make_collection((*[item for item in current.objects if item not in owned], *cached))


@cache
def _list_deleted_pods(effect: Effect) -> tuple[str, ...]:
    deletions = [exchange.before for exchange in effect.exchanges if exchange.request.value["method"] == "DELETE"]
    return tuple([item.uid for item in deletions if item and item.collection == "pods"])
