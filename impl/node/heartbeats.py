"""Heartbeats: a kubelet registers its node, and shows that it is alive by a Lease and by the node's status.

The Lease is renewed four times in its duration. The status is written when it has changed, and every 5 minutes.
"""

from collections.abc import Generator
from contextlib import suppress
from hashlib import sha256
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import Condition, with_conditions
from kubeproof.impl.client.controller import Failed, Next, Step, sent
from kubeproof.impl.client.requests import LEASES, NODES, Object, create, get, patch
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.taints import UNINITIALIZED, has_taint
from kubeproof.impl.cloud.volumes import MANAGED
from kubeproof.impl.node.machine import Machine
from kubeproof.impl.node.mounts import sync_mounts

LEASE_NAMESPACE = "kube-node-lease"
REPORT_S = 300.0
HEALTHY = {
    "MemoryPressure": ("KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
    "DiskPressure": ("KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    "PIDPressure": ("KubeletHasSufficientPID", "kubelet has sufficient PID available"),
}
SCARCE = {
    "MemoryPressure": ("KubeletHasInsufficientMemory", "kubelet has insufficient memory available"),
    "DiskPressure": ("KubeletHasDiskPressure", "kubelet has disk pressure"),
    "PIDPressure": ("KubeletHasInsufficientPID", "kubelet has insufficient PID available"),
}


class Memory(NamedTuple):
    """The uid of the Lease, and when the status of the node was written last."""

    lease: str
    reported: float


def beat(machine: Machine, view: View, memory: Memory | None, _key: Key, now: float) -> Step:
    """Register the node at the start; then renew the Lease and report the status. What fails is tried at the next beat."""
    node = view.get(NODES, Key("", machine.name))
    if node and "podCIDR" in node["spec"]:
        machine.pod_cidr = node["spec"]["podCIDR"]
    if machine.waits_for_cloud:
        machine.is_ready = node is not None and not has_taint(node, UNINITIALIZED) and "podCIDR" in node["spec"]
    period_s = machine.lease_s / 4
    if memory is None:
        period_s *= machine.phase
    if not machine.is_cut_off:
        with suppress(Failed):
            memory = yield from (_report(machine, view, memory, now) if memory else _register(machine, view, now))
        yield from sync_mounts(machine, view)
    return Next(memory, period_s)


def _register(machine: Machine, view: View, now: float) -> Generator[Request, Response, Memory]:
    """Create what is missing. A node that is deleted later does not come back before its kubelet starts again."""
    clock = now + machine.clock_s
    node = view.get(NODES, Key("", machine.name))
    if node is None:
        yield from sent(create(NODES.path(""), make_node(machine, clock)))
    elif (node["metadata"].get("annotations") or {}).get(MANAGED) != "true":  # reconcileCMADAnnotationWithExistingNode
        change = {"metadata": {"annotations": {MANAGED: "true"}}}
        yield from sent(patch(f"{NODES.path('', machine.name)}/status", node["metadata"]["uid"], change))
    return (yield from _report(machine, view, Memory((yield from _new_lease(machine, clock)), now), now))


def _report(machine: Machine, view: View, memory: Memory, now: float) -> Generator[Request, Response, Memory]:
    node, clock = view.get(NODES, Key("", machine.name)), now + machine.clock_s
    renewal = patch(LEASES.path(LEASE_NAMESPACE, machine.name), memory.lease, {"spec": {"renewTime": micro_timestamp(clock)}})
    if (yield renewal).code >= 400:
        memory = memory._replace(lease=(yield from _new_lease(machine, clock)))
    if node is None or not (_has_changed(node, machine) or now >= memory.reported + REPORT_S):
        return memory
    change = {"status": {"conditions": _conditions(node, machine, clock), **_resources(machine)}}
    yield from sent(patch(f"{NODES.path('', machine.name)}/status", node["metadata"]["uid"], change))
    return memory._replace(reported=now)


def _new_lease(machine: Machine, clock: float) -> Generator[Request, Response, str]:
    """Create the Lease, or find the one that there is. Returns its uid."""
    spec = {"holderIdentity": machine.name, "leaseDurationSeconds": machine.lease_s, "renewTime": micro_timestamp(clock)}
    response = yield create(LEASES.path(LEASE_NAMESPACE), {"metadata": {"name": machine.name}, "spec": spec})
    if response.code == 409:
        response = yield get(LEASES.path(LEASE_NAMESPACE, machine.name))
    if response.code >= 400:
        raise Failed(f"the Lease of {machine.name}: {response.code}")
    uid: str = response.body["metadata"]["uid"]
    return uid


def _has_changed(node: Object, machine: Machine) -> bool:
    """Whether the node is shown otherwise than it is, as after others have declared it silent."""
    shown = {each["type"]: each["status"] for each in node["status"].get("conditions") or ()}
    is_wrong = any(shown.get(each.type) != each.status for each in _wanted(machine))
    return is_wrong or node["status"].get("capacity") != machine.capacity


def _wanted(machine: Machine) -> tuple[Condition, ...]:
    """The conditions as the kubelet sees them."""
    ready = Condition("Ready", "True", "KubeletReady", "kubelet is posting ready status")
    if not machine.is_ready:
        ready = Condition("Ready", "False", "KubeletNotReady", "container runtime is down")
    scarce = machine.pressures
    return *(Condition(each, str(each in scarce), *(SCARCE if each in scarce else HEALTHY)[each]) for each in HEALTHY), ready


def _conditions(node: Object, machine: Machine, clock: float) -> list[Object]:
    new = with_conditions(node, _wanted(machine), timestamp(clock))["status"]["conditions"]
    wanted = {each.type for each in _wanted(machine)}
    return [each | {"lastHeartbeatTime": timestamp(clock)} for each in new if each["type"] in wanted]


def _resources(machine: Machine) -> Object:
    return {"capacity": machine.capacity, "allocatable": machine.capacity}


def make_node(machine: Machine, clock: float) -> Object:
    """A node as its kubelet registers it."""
    identity = sha256(machine.name.encode()).hexdigest()[:32]
    info = {
        "machineID": identity,
        "systemUUID": identity,
        "bootID": identity,
        "kernelVersion": "6.12.0",
        "osImage": "kubeproof",
        "containerRuntimeVersion": "kubeproof://1",
        "kubeletVersion": machine.kubelet_version,
        "kubeProxyVersion": "",
        "operatingSystem": "linux",
        "architecture": "amd64",
    }
    labels = {"kubernetes.io/hostname": machine.name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
    addresses = [{"type": "InternalIP", "address": machine.address}, {"type": "Hostname", "address": machine.name}]
    spec: Object = {} if machine.is_given_addresses else {"podCIDR": machine.pod_cidr}
    of_cloud = [{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}] if machine.waits_for_cloud else []
    if taints := [*machine.taints, *of_cloud]:
        spec["taints"] = taints
    metadata = {"name": machine.name, "labels": labels | machine.labels, "annotations": {MANAGED: "true"}}
    node: Object = {"metadata": metadata, "spec": spec, "status": {}}
    status = {"conditions": _conditions(node, machine, clock), "addresses": addresses, "nodeInfo": info}
    return node | {"status": status | _resources(machine)}
