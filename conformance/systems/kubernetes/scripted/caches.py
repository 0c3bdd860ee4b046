"""Takes snapshots of the caches of processes, and of the Deployment work queue during a script.

Specifications describe what a controller has cached and whether its key is queued, which writes do not show. So
execution.py attaches a snapshot to each step, and the mappings in refinement/scripted/ read it.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.identities import DAEMON_SET_CONTROLLER
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Running
from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    LEASES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    SERVICES,
)
from kubeproof.impl.scheduler.process import SchedulerProcess

DEPLOYMENT_CONTROLLER = "deployment-controller"
DECISIONS = (
    ("POST", "pods"),
    ("DELETE", "pods"),
    ("PATCH", "pods"),
    ("POST", "pods/binding"),
    ("PUT", "jobs/status"),
    ("PUT", "nodes/status"),
    ("PATCH", "nodes/status"),
    ("POST", "endpointslices"),
    ("PUT", "endpointslices"),
    ("DELETE", "endpointslices"),
    ("PUT", "poddisruptionbudgets/status"),
    ("PUT", "persistentvolumeclaims"),
)
"""The requests for which a mapping needs the sender's cache, by method and resource."""


class CacheSnapshot(NamedTuple):
    """The state of kube-controller-manager after that many `writes`. Its controllers share their informers."""

    writes: int
    deployments: list[Object]
    replica_sets: list[Object]
    is_queued: bool
    """Whether a Deployment is due, or backs off after a failure. The timer of its progress deadline does not count."""


class SenderCache(NamedTuple):
    """What a process has cached when it sends a request. A scheduler has the pods that it counts on nodes, also assumed ones."""

    pods: Sequence[Object]
    nodes: Sequence[Object] = ()
    claims: Sequence[Object] = ()
    jobs: Sequence[Object] = ()
    leases: Sequence[Object] = ()
    services: Sequence[Object] = ()
    responses: Sequence[Object] = ()
    """The bodies of the responses that a controller manager has got in this turn, which may be newer than its cache."""
    listed_pods: Sequence[Object] | None = None
    """The pods in the sending controller's latest LIST of the request's namespace, or None if it has sent none."""


class PodList(NamedTuple):
    """The response to a LIST of the pods of a namespace."""

    namespace: str
    pods: Sequence[Object]


class ProtectorSnapshot(NamedTuple):
    """What the controller that protects PVCs has cached, and its latest LIST. A cache is None until it is filled."""

    claims: Sequence[Object] | None
    pods: Sequence[Object] | None
    pod_list: PodList | None


def read_protector(process: Running | None, pod_list: PodList | None) -> ProtectorSnapshot | None:
    """Return the state of a process that runs the controller that protects PVCs, or None if it has not started yet."""
    if not isinstance(process, ControllerManager):
        return None
    has_observed = process.workers.has_observed
    claims, pods = [process.view.all(kind) if has_observed(kind) else None for kind in (PERSISTENT_VOLUME_CLAIMS, PODS)]
    return ProtectorSnapshot(claims, pods, pod_list)


class DaemonCache(NamedTuple):
    """What the DaemonSet controller has cached. Its processes are numbered by their starts."""

    process: int
    daemon_set: Object | None
    """None until all informers have synced, and the controller has got a DaemonSet from them."""
    nodes: Sequence[Object]
    pods: Sequence[Object]
    awaited: frozenset[str]
    """The names of the pods that its latest sync has written, and that it must observe before the next."""


def read_daemon_cache(started: Sequence[ControllerManager], resumed: ControllerManager | None, now: float) -> DaemonCache | None:
    """Return the cache of the resumed process, or else of the latest. Return None if that has no DaemonSet controller."""
    process = resumed or (started[-1] if started else None)
    if process is None or not process.workers.sees_all(DAEMON_SETS):
        return None
    for controller, state in process.workers.states(now):
        if controller.name == DAEMON_SET_CONTROLLER:
            awaited = frozenset([write.key.name for _, writes in state.written for write in writes])
            daemon_set = next(iter(process.view.all(DAEMON_SETS)), None) if process.has_begun else None
            return DaemonCache(started.index(process), daemon_set, process.view.all(NODES), process.view.all(PODS), awaited)
    return None


def read_sender_cache(
    process: Running | None, now: float, responses: Sequence[Object], pod_list: Object | None = None
) -> SenderCache | None:
    """Return the cache of a scheduler or a controller manager, and None for other processes."""
    if isinstance(process, SchedulerProcess):
        cache = process.scheduler.export_cache(now)
        return SenderCache([dict(pod.object) for pod in cache.pods], [dict(node.object) for node in cache.nodes])
    if isinstance(process, ControllerManager):
        view = process.view
        return SenderCache(
            view.all(PODS),
            nodes=view.all(NODES),
            claims=view.all(PERSISTENT_VOLUME_CLAIMS),
            jobs=view.all(JOBS),
            leases=view.all(LEASES),
            services=view.all(SERVICES),
            responses=tuple(responses),
            listed_pods=pod_list["items"] if pod_list else None,
        )
    return None


def is_current(cached: Iterable[Object], latest: Mapping[str, Write]) -> bool:
    """Whether a cache is up to date with the `latest` write of each object of its kind, given by UID."""
    stored = {object_uid: write.new["metadata"]["resourceVersion"] for object_uid, write in latest.items() if write.new}
    return stored == {uid(value): value["metadata"]["resourceVersion"] for value in cached}


def read_cached(process: Running | None, history: History) -> CacheSnapshot | None:
    """Return the state of a process between its turns, or None if it has no Deployment controller."""
    if not isinstance(process, ControllerManager) or not process.workers.sees_all(DEPLOYMENTS):
        return None
    for controller, (queue, *_) in process.workers.states(history.now):
        if controller.name == DEPLOYMENT_CONTROLLER:
            failed = dict(queue.failures)
            is_queued = bool(queue.due) or any(wait_s <= 0 or key in failed for key, wait_s in queue.waiting)
            return CacheSnapshot(history.count, process.view.all(DEPLOYMENTS), process.view.all(REPLICA_SETS), is_queued)
    return None
