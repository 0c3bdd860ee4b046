"""The kubelet of a machine: it sends the node's heartbeats, and syncs the pods that are bound to the node.

`sync_pod` does in one step what upstream divides among admission, the pod workers and the status manager (pkg/kubelet). It
compares two views of a pod: `pod` is the object of the API, and `runtime_pod` is what the container runtime has. Either may be
missing: a new pod has no containers yet, and the containers of a force-deleted pod outlive its object.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from math import inf

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Change, Controller, Next, Reporting, Step, Watched, no_keys, sent_unless_gone
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Requests, answered
from kubeproof.impl.client.requests import NODES, PODS, Object, delete, replace
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.cloud.volumes import list_claims
from kubeproof.impl.node.admission import Rejection, rejection
from kubeproof.impl.node.bugs import NO_BUGS, Bugs
from kubeproof.impl.node.heartbeats import beat
from kubeproof.impl.node.machine import Machine
from kubeproof.impl.node.mounts import sync_mounts
from kubeproof.impl.node.pod_status import ENDED, problems, reported
from kubeproof.impl.node.pods import NodePod, next_time, stop, sync_containers
from kubeproof.impl.scheduler.framework import NodeInfo, ObjectInfo, PodInfo

SYNC_S = 10.0
"""The period at which a pod is synced again while the API server is unreachable, or while its containers do not exit."""


def by_uid(pod: Object) -> Iterable[Hashable]:
    """Index pods by their uid, since a new pod may have the name of one whose containers still run."""
    return (pod["metadata"]["uid"],)


def _uids(_view: View, change: Change) -> Iterable[str]:
    return {pod["metadata"]["uid"] for pod in (change.old, change.new) if pod}


def sync_pod(machine: Machine, bugs: Bugs, view: View, _memory: None, uid: str, now: float) -> Reporting:
    """Admit a pod, start or stop its containers, and update its status. Remove a deleted pod once its containers have exited."""
    pod = next(iter(view.select(PODS, by_uid, uid)), None)
    runtime_pod = machine.pods.get(uid)
    if pod is None:
        return _sync_orphaned_pod(machine, runtime_pod, now) if runtime_pod else None
    is_deleted = "deletionTimestamp" in pod["metadata"]
    is_terminal = pod["status"]["phase"] in ENDED

    if runtime_pod is None and not is_terminal:
        if refusal := _admit_pod(machine, view, pod):
            yield from sent_unless_gone(_make_rejection(pod, refusal))
            return None
        runtime_pod = machine.create_sandbox(pod, now)
    if runtime_pod:
        if is_deleted or is_terminal:
            runtime_pod = stop(runtime_pod, now, pod["metadata"].get("deletionGracePeriodSeconds"))
        else:
            runtime_pod = sync_containers(pod, runtime_pod, now, machine.behaviours)
        machine.update_pod(runtime_pod, now)

    if machine.is_cut_off:
        return Next(after_s=SYNC_S)
    if runtime_pod and not is_terminal:
        updated = reported(pod, runtime_pod, machine.address, now, timestamp(now + machine.clock_s))
        if updated["status"] != pod["status"]:
            if machine.writes_events:
                yield from problems(pod, updated)
            pod = (yield from sent_unless_gone(_make_status_update(pod, updated["status"]))) or pod
    if is_deleted and not (runtime_pod and runtime_pod.is_running(now)):
        yield from _delete_terminated_pod(machine, pod, bugs)
        return None

    next_change = next_time(pod, runtime_pod, now) if runtime_pod else inf
    if next_change < inf:
        return Next(after_s=next_change - now)
    return _poll(machine) if is_deleted else None


def _sync_pod_and_mounts(machine: Machine, bugs: Bugs, view: View, memory: None, uid: str, now: float) -> Reporting:
    has_claims = any(map(list_claims, view.select(PODS, by_uid, uid))) or any(pod == uid for pod, _ in machine.mounts)
    result = yield from sync_pod(machine, bugs, view, memory, uid, now)
    if has_claims and not machine.is_cut_off:
        yield from sync_mounts(machine, view)
    return result


def _poll(machine: Machine) -> Next | None:
    """Return when to look again at containers that do not exit by themselves."""
    return Next(after_s=SYNC_S) if machine.may_end_containers else None


def _sync_orphaned_pod(machine: Machine, runtime_pod: NodePod, now: float) -> Next | None:
    """Stop the containers of a pod that is gone from the API, and then clean it up (SyncTerminatingRuntimePod)."""
    if not runtime_pod.is_running(now):
        machine.remove_pod(runtime_pod.uid)
        return None
    machine.update_pod(stop(runtime_pod, now), now)
    last_exit = max(container.run.ends for container in machine.pods[runtime_pod.uid].containers if container.run)
    if last_exit < inf:
        return Next(after_s=min(SYNC_S, last_exit - now))
    return _poll(machine)


def _admit_pod(machine: Machine, view: View, pod: Object) -> Rejection | None:
    """Reserve the node's resources for a new pod, or return why the node rejects it."""
    info = PodInfo(pod)
    node = view.get(NODES, Key("", machine.name))
    refusal = rejection(info, NodeInfo(ObjectInfo(node), tuple(machine.admitted.values()))) if node else None
    if refusal is None:
        machine.admitted[info.uid] = info
    return refusal


def _make_rejection(pod: Object, refusal: Rejection) -> Request:
    """Return the request that marks a pod as failed because it was not admitted (rejectPod)."""
    failure = {"phase": "Failed", "reason": refusal.reason, "message": f"Pod was rejected: {refusal.message}"}
    return _make_status_update(pod, pod["status"] | failure)


def _make_status_update(pod: Object, status: Object) -> Request:
    """Return the request that writes a status. It omits the spec, which the server would ignore."""
    return replace(f"{PODS.path(*key_of(pod))}/status", {name: pod[name] for name in pod if name != "spec"} | {"status": status})


def _delete_terminated_pod(machine: Machine, pod: Object, bugs: Bugs) -> Step:
    """Complete the graceful deletion of a pod whose containers have exited, as the status manager does.

    One without a grace period goes by itself when its finalizers are removed. If it has none, its deletion was cut short: the
    server sets the period to 0, and removes the object in a second write (apiserver, pkg/registry/rest/delete.go).
    """
    metadata = pod["metadata"]
    if metadata.get("deletionGracePeriodSeconds") or not metadata.get("finalizers"):
        by_name = {"preconditions": None} if bugs.pods_deleted_by_name else {}
        yield from sent_unless_gone(delete(PODS.path(*key_of(pod)), metadata["uid"], gracePeriodSeconds=0, **by_name))
    machine.remove_pod(metadata["uid"])
    return None


def heartbeats(machine: Machine) -> Controller:
    """Return the controller that renews the node's Lease and updates its status."""
    return Controller("node", (_watch_node(machine),), partial(beat, machine), (Key("", machine.name),))


def pods_controller(machine: Machine, bugs: Bugs) -> Controller:
    """Return the controller that syncs pods. It starts with those of the runtime, to find orphans after a restart."""
    pods = Watched(PODS, _uids, f"fieldSelector=spec.nodeName={machine.name}")
    runtime_uids = () if bugs.containers_forgotten else tuple(machine.pods)
    return Controller("pods", (pods, _watch_node(machine)), partial(sync_pod, machine, bugs), runtime_uids)


def _watch_node(machine: Machine) -> Watched:
    return Watched(NODES, no_keys, f"fieldSelector=metadata.name={machine.name}")


class Kubelet:
    """A kubelet's process. It starts once it reaches the API server, and keeps running pods if it is cut off later."""

    def __init__(self, machine: Machine, handle: Handle, notify: Callable[[], None], bugs: Bugs = NO_BUGS) -> None:
        self.user_agent = f"kubelet/{machine.name}"
        self._machine = machine
        self._handle = handle
        pods = pods_controller(machine, bugs)._replace(reconcile=partial(_sync_pod_and_mounts, machine, bugs))
        self._start = partial(ControllerManager, (heartbeats(machine), pods), handle, notify, self.user_agent)
        self._manager: ControllerManager | None = None

    @property
    def workers(self) -> Workers | None:
        """Its controllers, once it has started."""
        return self._manager.workers if self._manager else None

    def restart(self) -> None:
        """Lose its caches and its memory. It then registers its node again, if that was deleted."""
        self._manager = None

    def update(self, now: float) -> bool:
        """Take the events of all watches. Returns whether there is something to do."""
        if self._manager is None and not self._machine.is_cut_off:
            self._manager = self._start()
        return self._manager is not None and self._manager.update(now, (NODES, PODS) if self._machine.is_cut_off else ())

    def work(self, now: float) -> Requests:
        """Do what is due."""
        if self._manager:
            yield from self._manager.work(now)

    def sync(self, now: float) -> Iterator[None]:
        """Do what is due, with an API server that answers at once. Yields after each request."""
        return answered(self.work(now), self._handle)

    def next_time(self) -> float | None:
        """When there is something to do although nothing changes, or None."""
        return self._manager.next_time() if self._manager else None

    def timers(self) -> Iterator[tuple[str, float]]:
        """The name of each of its controllers that has something to do although nothing changes, and when."""
        if self._manager:
            yield from self._manager.workers.timers()
