"""Runs a single sync of a controller, a kubelet or the scheduler of `impl/` for the failover model.

Each sync is a pure function of a callback `ask`, through which it reads its cache (`Select`) and sends its requests. So `syncs`
can give it current or stale objects, or withhold a response, and `dialogue` can memoize it.

A component keeps nothing between two syncs. The assumption is that, once its cache has caught up, it acts like one that has
just listed all objects. The model in `informers` makes no such assumption, and tests compare the two.
"""

import json
from collections.abc import Callable, Hashable, Iterable
from functools import cache
from typing import Any, NamedTuple

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.dialogue import Ask
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import Served, intern_request
from kubeproof.conformance.systems.kubernetes.failover_model.setup import placing
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import CLAIMS, CLOCKS, CONTAINERS, NOW, Item, Items
from kubeproof.conformance.systems.kubernetes.in_process.cluster import REQUESTS_MAX
from kubeproof.conformance.systems.kubernetes.in_process.driver import limit_turn
from kubeproof.conformance.systems.kubernetes.model.api import START
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Controller, Step
from kubeproof.impl.client.process import answered, named
from kubeproof.impl.client.requests import LEASES, NODES, PERSISTENT_VOLUME_CLAIMS, PODS, Object, Resource, collection_of
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.client.view import Index, Key, View, by_node
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pods import has_ended
from kubeproof.impl.node import Machine
from kubeproof.impl.node.bugs import Bugs as NodeBugs
from kubeproof.impl.node.containers import Run
from kubeproof.impl.node.heartbeats import Memory as Registration
from kubeproof.impl.node.heartbeats import beat
from kubeproof.impl.node.images import Behaviour
from kubeproof.impl.node.kubelet import heartbeats, pods_controller
from kubeproof.impl.node.pods import sync_containers
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.bugs import AS_RELEASED
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.claims import BIND_COMPLETED
from kubeproof.impl.scheduler.scheduler import Scheduler

CAPACITY = {"cpu": "1", "pods": "10"}
OPTIONS = DEFAULT._replace(node_monitor_period=DEFAULT.node_monitor_grace_period + 1)
"""The node lifecycle controller looks at the nodes once in a grace period, as nothing happens in the passes between."""
WAITS_MAX = 3
"""How often a sync is repeated if it changes nothing but requeues its key with a delay."""
JOB_S = 60
"""How long the container of a Job runs."""


class Select(Struct, frozen=True, cache_hash=True):
    """A look-up in the informer cache by index, like client-go's `ByIndex`. The response has the objects.

    With a `function`, it has only what that makes of them: of each one if it `is_projection` (`View.project`), and otherwise of
    all, as the `value` of a single item (`View.derive`).
    """

    collection: str
    index: Index
    value: Hashable
    function: Callable[..., Any] | None = None
    arguments: Item | None = None
    is_projection: bool = False


class Reply(NamedTuple):
    """What `ask` returns for an API request: the response, and whether the request has changed its object."""

    served: Served
    has_changed: bool


UNREACHABLE, PLACED = "unreachable", "placed"
"""The queries for the nodes whose kubelets cannot reach the API server, and for the pods that occupy nodes
(`reduce_to_placement`).
"""


class SyncResult(NamedTuple):
    """The result of a sync.

    `awaited` has the collections in which the controller expects to observe its own writes. `containers` is what a kubelet now
    has of the pod on its machine. `is_requeued` says that the key will be synced again without an event.
    """

    awaited: frozenset[str] = frozenset()
    containers: Item | None = None
    is_requeued: bool = False


def index_by_name(value: Object) -> Iterable[Hashable]:
    """Index objects by their name."""
    return (value["metadata"]["name"],)


def index_all(_value: Object) -> Iterable[Hashable]:
    """Index all objects under None."""
    return (None,)


class _Session(View):
    """A component's cache and API connection, both backed by `ask`.

    Node Leases are not stored. They are made up on demand: a reachable kubelet has always just renewed its own.
    """

    def __init__(self, ask: Ask, node: str = "", release: Release = DEFAULT_RELEASE, *, keeps_counts: bool = False) -> None:
        super().__init__(release)
        self._keeps_counts = keeps_counts
        self._ask = ask
        self._node = node
        self.now = NOW
        self.has_changed = False

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        return self._make_lease(key[1]) if resource == LEASES else next(iter(self.select(resource, index_by_name, key[1])), None)

    def all(self, resource: Resource) -> list[Object]:
        return self.select(resource, index_all, None)

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        found: Items = self._ask(Select(resource.plural, index, value))
        # A kubelet watches only the pods of its node.
        return [item.value for item in found if not self._node or resource != PODS or item.node == self._node]

    def derive[Derived](
        self, resource: Resource, index: Index, value: Hashable, function: Callable[..., Derived], *arguments: Any
    ) -> Derived:
        assert not self._node, "the function would get the pods of other nodes"
        (derived,) = self._ask(Select(resource.plural, index, value, function, Item.intern({"value": arguments})))
        return derived.value["value"]  # type: ignore[no-any-return]

    def project(
        self, resource: Resource, index: Index, value: Hashable, function: Callable[..., Object | None], *arguments: Any
    ) -> list[Object]:
        assert not self._node, "the function would get the pods of other nodes"
        query = Select(resource.plural, index, value, function, Item.intern({"value": arguments}), is_projection=True)
        return [item.value for item in self._ask(query)]

    def send(self, request: Request) -> Response:
        """Send a request, and return its response."""
        if request.path.startswith(LEASES.group_version):
            return Response(200, self._make_lease(self._node or request.path.rpartition("/")[2]))
        resource, namespace = collection_of(request.path)
        if resource.plural == "events":  # No component reads them.
            return Response(201, json.loads(request.body))
        if request.method == "GET" and request.path == resource.path(namespace):
            # Only the protection of claims lists objects. Its cache is stale only if it reuses a LIST of the same age.
            return Response(200, {"items": self.all(resource)})
        reply: Reply = self._ask(intern_request(request, keeps_counts=self._keeps_counts))
        self.has_changed |= reply.has_changed
        return reply.served.to_response()

    def run(self, workers: Workers, key: Hashable, agent: str, waits: int = WAITS_MAX) -> None:
        """Sync a key. While that only requeues it, advance the time and sync again, at most `waits` times."""
        workers.view = self
        for _ in range(1 + waits):
            for _ in limit_turn(answered(workers.work_on(0, key, self.now, agent), self.send), agent, REQUESTS_MAX):
                pass
            time = workers.next_time()
            is_error_retry = time is not None and time < self.now + 0.1
            if self.has_changed or time is None or is_error_retry:
                return
            self.now = time

    def _make_lease(self, node: str) -> Object:
        renewed = START if node in self._ask(UNREACHABLE) else self.now
        return {"kind": "Lease", "metadata": {"uid": node}, "spec": {"renewTime": micro_timestamp(renewed)}}


def reconcile(
    release: Release, controller: Controller, bugs: Bugs, key: Hashable, ask: Ask, *, has_timeouts: bool, keeps_counts: bool
) -> SyncResult:
    """Let a controller of kube-controller-manager sync a key. Without timeouts it does so once, at the time of the clock."""
    workers = Workers([controller], bugs, release=release)
    session = _Session(ask, release=release, keeps_counts=keeps_counts)
    if not has_timeouts:
        session.now = next((clock.value["time"] for clock in ask(Select(CLOCKS, index_all, None))), NOW)
    session.run(workers, key, "kube-controller-manager", WAITS_MAX if has_timeouts else 0)
    written = [write for _, writes in workers.export(0).workers[0].written for write in writes]
    awaited = frozenset([write.resource.plural for write in written if not workers.has_seen(write, session.now)])
    return SyncResult(awaited, is_requeued=workers.next_time() is not None)


def reconcile_in_backoff(release: Release, controller: Controller, key: Hashable, ask: Ask, *, keeps_counts: bool) -> SyncResult:
    """Let a controller sync a key once, at a time when no backoff has ended."""
    session = _Session(ask, release=release, keeps_counts=keeps_counts)
    # A deleted pod counts as failed from the start of its grace period, which is before the stored time.
    session.now = START - (NOW - START)
    session.run(Workers([controller], release=release), key, "kube-controller-manager", waits=0)
    return SyncResult()


def monitor_nodes(release: Release, controller: Controller, ask: Ask) -> SyncResult:
    """Let the node lifecycle controller, which has known all nodes while they were healthy, watch them for a grace period."""
    session = _Session(ask, release=release)
    workers = Workers([controller], Bugs(own_writes_not_awaited=True), release=release)
    for node in session.all(NODES):
        healthy = node | {"spec": {}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}
        workers.view.put(NODES, Key("", node["metadata"]["name"]), healthy)
    (key,) = controller.starts
    # The first pass only records the heartbeats, from which the grace period is counted.
    requests = [*workers.work_on(0, key, NOW - OPTIONS.node_monitor_period, "")]
    assert not requests, "the controller has written to a healthy node"
    session.run(workers, key, "kube-controller-manager")
    return SyncResult()


def report_node(node: str, ask: Ask) -> SyncResult:
    """Let a kubelet that has already registered report the status of its node."""
    session = _Session(ask, node)
    machine = Machine(node, 1, CAPACITY)

    def report(view: View, _memory: None, key: Key, now: float) -> Step:
        return beat(machine, view, Registration(lease=node, reported=now), key, now)

    workers = Workers([heartbeats(machine)._replace(reconcile=report)], NO_BUGS)
    workers.view = session
    for _ in answered(workers.work_on(0, Key("", node), NOW, f"kubelet/{node}"), session.send):
        pass
    return SyncResult()


def sync_pod(bugs: NodeBugs, node: str, uid: str, ask: Ask) -> SyncResult:
    """Let a kubelet, which may have restarted, sync a pod."""
    containers: Items = ask(Select(CONTAINERS, by_node, node))
    known = {item.uid: item.value for item in containers}
    machine = _build_machine(node, containers)
    session = _Session(ask, node)
    controller = pods_controller(machine, bugs)
    pod = next((cached for cached in session.select(PODS, by_node, node) if cached["metadata"]["uid"] == uid), None)
    if pod is not None or uid in controller.starts:
        session.run(Workers([controller], NO_BUGS), uid, f"kubelet/{node}")
    node_pod = machine.pods.get(uid)
    run = node_pod and node_pod.containers[0].run
    if node_pod is None or run is None:
        return SyncResult()
    restart_policy = "Never" if node_pod.containers[0].how.ends_s == JOB_S else "Always"
    container = _reduce_container(pod or known[uid], node_pod.containers[0].image)
    spec = {"nodeName": node, "restartPolicy": restart_policy, "containers": [container]}
    status = {} if node_pod.is_running(session.now) else {"exitCode": run.exit_code}
    metadata = {"namespace": node_pod.namespace, "name": node_pod.name, "uid": uid}
    return SyncResult(containers=Item.intern({"kind": "Containers", "metadata": metadata, "spec": spec, "status": status}))


def make_container(image: str, cpu: str = CAPACITY["cpu"]) -> Object:
    """Return the container of a pod, which by default needs a whole node."""
    return {"name": "c", "image": image, "resources": {"requests": {"cpu": cpu}}}


def _reduce_container(pod: Object, image: str) -> Object:
    """Return a container that takes as much of a node as that of a pod."""
    container = make_container(image, _get_cpu(pod))
    if ports := pod["spec"]["containers"][0].get("ports"):
        container["ports"] = ports
    return container


def _get_cpu(pod: Object) -> str:
    return str(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"])


def _build_machine(node: str, containers: Items) -> Machine:
    """Return a machine on which these containers have just started, or have exited. Those of Jobs exit by themselves."""
    machine = Machine(node, 1, CAPACITY)
    machine.behaviours = lambda pod, _: Behaviour(JOB_S) if pod["spec"]["restartPolicy"] == "Never" else Behaviour()
    for item in containers:
        node_pod = sync_containers(item.value, machine.create_sandbox(item.value, NOW), NOW, machine.behaviours)
        machine.admitted[item.uid] = PodInfo(item.value)
        if "exitCode" in item.value["status"]:
            exited = node_pod.containers[0]._replace(run=Run(START, START, item.value["status"]["exitCode"]))
            node_pod = node_pod._replace(containers=(exited,), is_stopping=True)
        machine.update_pod(node_pod, NOW)
    return machine


@cache
def reduce_to_placement(pod: Item) -> Item | None:
    """Reduce a pod to what matters for scheduling others: its node and requests. Return None if it is unbound or finished.

    Pods that are placed by one another's labels also keep these, their affinity, and whether they are terminating.
    """
    if not pod.node or has_ended(pod.value):
        return None
    spec = {"nodeName": pod.node, "containers": [_reduce_container(pod.value, "")]}
    affinity = {name: terms for name, terms in pod.value["spec"].get("affinity", {}).items() if name != "nodeAffinity"}
    if not affinity and "topologySpreadConstraints" not in pod.value["spec"]:
        return Item.intern({"spec": spec, "status": {}})
    metadata = {name: value for name, value in pod.value["metadata"].items() if name in ("labels", "deletionTimestamp")}
    return Item.intern({"metadata": metadata, "spec": spec | {"affinity": affinity}, "status": {}})


def _name_placement(placement: Object, name: str) -> Object:
    return placement | {"metadata": placement.get("metadata", {}) | {"namespace": "default", "name": name, "uid": name}}


def _bind(claim: Object) -> Object:
    """Return a claim with a volume that all nodes reach. Volumes are not stored: each claim gets one immediately."""
    metadata = claim["metadata"] | {"annotations": {BIND_COMPLETED: "yes"}}
    return claim | {"metadata": metadata, "spec": claim["spec"] | {"volumeName": metadata["name"]}}


def schedule(release: Release, name: str, node: str, ask: Ask, *, is_revised: bool, reports_failures: bool) -> SyncResult:
    """Let the scheduler bind a pod, if this node is among the best ones. If the model `is_revised`, `placing` applies.

    It is the scheduler as released, which takes a binding without a response for one that has failed. If it
    `reports_failures`, it marks a pod for which it finds no node, or whose binding has failed.
    """
    session = _Session(ask, release=release)
    scheduler = Scheduler(Configuration().with_release(release), AS_RELEASED)
    pending = session.select(PODS, index_by_name, name)
    placed = () if is_revised and all(map(placing.fits_anywhere, pending)) else ask(PLACED)
    others: Iterable[Any] = [_name_placement(placement.value, f"placed-{number}") for number, placement in enumerate(placed)]
    nodes = session.all(NODES)
    scheduler.replace("nodes", [*map(placing.add_no_schedule, nodes)] if is_revised else nodes, NOW)
    claims = [*map(_bind, session.all(PERSISTENT_VOLUME_CLAIMS))]
    scheduler.replace(CLAIMS, claims, NOW)
    scheduler.replace(
        "persistentvolumes", [{"metadata": {"name": claim["spec"]["volumeName"]}, "spec": {}} for claim in claims], NOW
    )
    scheduler.replace("pods", [*others, *pending], NOW)
    for number, request in scheduler.schedule(NOW, lambda best: node if node in best else best[0]) or ():
        if request.path.endswith("/binding") and intern_request(request).value["body"]["target"]["name"] == node:
            for _, report in scheduler.receive(number, session.send(named(request, "kube-scheduler")), NOW):
                if reports_failures and report.path.endswith("/status"):
                    session.send(named(report, "kube-scheduler"))
        elif reports_failures and request.path.endswith("/status") and node == nodes[0]["metadata"]["name"]:
            session.send(named(request, "kube-scheduler"))
    return SyncResult()
