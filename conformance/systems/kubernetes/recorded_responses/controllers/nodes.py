"""A stub kubelet and a stub scheduler, equal to those with which the real controllers were recorded.

To replay a recording, the reference controllers need the same surroundings. The stub kubelet sends heartbeats and reports pod
statuses. A pod's image selects its behaviour: `pending`, `unready`, `done`, `fails`, `fails-1` (only completion index 1 fails)
or `stays` (it lingers when deleted). The stub scheduler binds each pod to the first suitable node.

The reference kubelet (impl/node) cannot serve here. A recorded step dictates the phase, readiness, restarts and conditions of a
pod in any combination. The stub also admits every pod, ignores probes, init containers and restart policies, and reports a
deleted pod as failed without a grace period. That would bypass everything in impl/node except the heartbeats.
"""

from functools import partial
from itertools import count
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import has
from kubeproof.impl.client.conditions import Condition, with_conditions
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, no_keys, sent
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Start
from kubeproof.impl.client.requests import LEASES, NODES, PODS, Object, create, delete, get, replace
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.client.view import Key, View, by_node
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated

ENDED = ("Succeeded", "Failed")
HEARTBEAT_S = 1.0
START_S = 0.2
"""Pods start one after the other, so that controllers see each of them become ready."""
LEASE_NAMESPACE = "kube-node-lease"
HEALTHY = (
    Condition("MemoryPressure", "False", "KubeletHasNoMemoryPressure"),
    Condition("DiskPressure", "False", "KubeletHasNoDiskPressure"),
    Condition("PIDPressure", "False", "KubeletHasNoPIDPressure"),
)


class Containers(NamedTuple):
    """The actual state of a pod's containers, whatever status the API server has."""

    phase: str = "Running"
    is_ready: bool = True
    exit_code: int = 0
    restarts: int = 0
    ready_since: str = ""


class StartSchedule:
    """Spaces out the starts of pods across all nodes."""

    def __init__(self) -> None:
        self._next = 0.0

    def reserve_start(self, now: float) -> float:
        """Reserve the next start, and return the seconds until then."""
        self._next = max(self._next, now) + START_S
        return self._next - now


class Machine:
    """A node. Its containers keep running when the kubelet stops."""

    def __init__(self, name: str, number: int, turns: StartSchedule) -> None:
        self.name = name
        self.number = number
        self.turns = turns
        self.containers: dict[str, Containers] = {}
        """By the uid of their pod."""
        self.removed: set[str] = set()
        """The UIDs of pods with the image `stays` whose deletion may now finish."""
        self._addresses = count(2)

    def allocate_address(self) -> str:
        """Return a new pod IP."""
        return f"10.244.{self.number}.{next(self._addresses)}"

    def make_kubelet(self, *, is_ready: bool) -> Start:
        """Return the function that starts this node's kubelet, which reports the given readiness."""
        pods = Watched(PODS, selector=f"fieldSelector=spec.nodeName={self.name}")
        node = Watched(NODES, selector=f"fieldSelector=metadata.name={self.name}")
        controllers = (
            Controller("pods", (pods,), partial(_run_pod, self)),
            Controller(
                "node", (node._replace(keys=no_keys),), partial(_send_heartbeat, self.name, is_ready), (Key("", self.name),)
            ),
        )
        return partial(ControllerManager, controllers, user_agent=f"kubelet/{self.name}")


def apply_container_status(pod: Object, containers: Containers, address: str, now: float) -> Object:
    """Return the pod with the status that its kubelet reports."""
    has_ended = containers.phase in ENDED
    is_ready = containers.is_ready and containers.phase == "Running"
    since = containers.ready_since or timestamp(now)
    state: Object = {"running": {"startedAt": timestamp(now)}}
    if has_ended:
        state = {"terminated": {"exitCode": containers.exit_code, "finishedAt": timestamp(now)}}
    elif containers.phase != "Running":
        state = {"waiting": {"reason": "ContainerCreating"}}
    statuses = [
        {"name": container["name"], "image": container["image"], "imageID": "", "ready": is_ready}
        | {"restartCount": containers.restarts, "state": state}
        for container in pod["spec"]["containers"]
    ]
    pod_ip = pod["status"].get("podIP") or address
    status = {"phase": containers.phase, "containerStatuses": statuses, "startTime": pod["status"].get("startTime", since)}
    if containers.ready_since:  # else it would be kept, as the pod was ready before
        status["conditions"] = [condition for condition in pod["status"].get("conditions") or () if condition["type"] != "Ready"]
    if containers.phase != "Pending":
        status |= {"podIP": pod_ip, "podIPs": [{"ip": pod_ip}]}
    updated = pod | {"status": pod["status"] | status}
    return with_conditions(updated, [Condition("Ready", str(is_ready))], since)


def _run_pod(machine: Machine, view: View, start: float | None, key: Key, now: float) -> Step:
    """Reconcile one pod. `start` is what the previous call has remembered: the time at which the pod may start."""
    pod = view.get(PODS, key)
    if pod is None:
        return None
    uid = pod["metadata"]["uid"]
    image = pod["spec"]["containers"][0]["image"].partition(":")[0]
    containers = machine.containers.get(uid)
    if "deletionTimestamp" in pod["metadata"]:
        if image == "stays" and uid not in machine.removed:
            return None
        if pod["status"]["phase"] not in ENDED:
            ended = Containers("Failed", is_ready=False, exit_code=143)
            pod = yield from _report(pod, ended, machine, now)
        yield from sent(delete(PODS.path(*key), uid, gracePeriodSeconds=0))
        return None
    if containers is None:
        if image == "pending" or pod["status"]["phase"] in ENDED:
            return None
        if start is None:
            start = now + machine.turns.reserve_start(now)
        if now < start:
            return Next(start, start - now)
        containers = machine.containers[uid] = Containers(is_ready=image != "unready")
    final_state = _find_final_state(image, pod)
    if final_state and containers.phase == "Running" and pod["status"]["phase"] == "Running":
        containers = machine.containers[uid] = final_state
    if (pod["status"]["phase"], has(pod, "Ready")) != containers[:2]:
        yield from _report(pod, containers, machine, now)
    return None


def _find_final_state(image: str, pod: Object) -> Containers | None:
    """Return the state in which the containers of an image exit by themselves, or None if they keep running."""
    index = (pod["metadata"].get("annotations") or {}).get("batch.kubernetes.io/job-completion-index")
    if image == "fails" or (image == "fails-1" and index == "1"):
        return Containers("Failed", is_ready=False, exit_code=1)
    return Containers("Succeeded", is_ready=False) if image in ("done", "fails-1") else None


def _report(pod: Object, containers: Containers, machine: Machine, now: float) -> Any:
    path = PODS.path(pod["metadata"]["namespace"], pod["metadata"]["name"])
    return (yield from sent(replace(f"{path}/status", apply_container_status(pod, containers, machine.allocate_address(), now))))


def _send_heartbeat(name: str, is_ready: bool, view: View, memory: Any, _key: Key, now: float) -> Step:
    """Renew the node's Lease, and correct its conditions if they are outdated."""
    node = view.get(NODES, Key("", name))
    if node is None:
        return Next(memory, HEARTBEAT_S)
    spec = {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": micro_timestamp(now)}
    lease = {"metadata": {"name": name}, "spec": spec}
    path = LEASES.path(LEASE_NAMESPACE, name)
    found = yield get(path)
    if found.code == 404:
        yield from sent(create(LEASES.path(LEASE_NAMESPACE), lease))
    else:
        yield from sent(replace(path, found.body | {"spec": spec}))
    statuses = {condition["type"]: condition["status"] for condition in node["status"].get("conditions") or ()}
    if statuses.get("Ready") != str(is_ready) or "Unknown" in statuses.values():
        conditions = (make_ready_condition(is_ready=is_ready), *HEALTHY)
        yield from sent(replace(f"{NODES.path('', name)}/status", with_conditions(node, conditions, timestamp(now))))
    return Next(memory, HEARTBEAT_S)


def make_ready_condition(*, is_ready: bool) -> Condition:
    """Return a node's Ready condition, as its kubelet reports it."""
    return Condition("Ready", str(is_ready), "KubeletReady" if is_ready else "KubeletNotReady")


# ---- the stub scheduler


def _list_unbound_pods(view: View, _change: Change) -> list[Key]:
    return [Key(pod["metadata"]["namespace"], pod["metadata"]["name"]) for pod in view.select(PODS, by_node, "")]


def _bind(view: View, _memory: Any, key: Key, _now: float) -> Step:
    """Bind a pod to the first node by name where it may run."""
    value = view.get(PODS, key)
    if value is None or value["spec"].get("nodeName") or "deletionTimestamp" in value["metadata"]:
        return None
    pod = PodInfo(value)
    if pod.scheduler_name != "default-scheduler":
        return None
    required = required_nodes(pod)
    for node in map(ObjectInfo, view.all(NODES)):
        if not untolerated(pod, strict_taints(node)) and (required is None or required.matches(node)):
            target = {"target": {"kind": "Node", "name": node.name}}
            yield create(f"{PODS.path(*key)}/binding", target | {"metadata": {"name": pod.name}})
            return None
    return None


BINDER: Start = partial(
    ControllerManager,
    (Controller("binder", (Watched(PODS), Watched(NODES, _list_unbound_pods)), _bind),),
    user_agent="kube-scheduler",
)
