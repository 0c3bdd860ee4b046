"""Simulates the kubelets of a sandbox through the API, with the reference's kubelet. No container runs."""

import json
import time
from collections.abc import Callable, Mapping, Sequence
from fractions import Fraction
from math import ceil, inf

from kubeproof.conformance.conform.cluster.foreign import find_host
from kubeproof.conformance.conform.cluster.isolation import SANDBOX, Isolation
from kubeproof.conformance.conform.cluster.trace.completion import complete, identify
from kubeproof.conformance.record.kubernetes.inert import EXCLUSIONS
from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, condition, name, node_of, parse_amount, uid
from kubeproof.conformance.systems.kubernetes.rules.pools import sum_pod_requests
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Failed
from kubeproof.impl.client.requests import LEASES, NODES, PODS, create, merge, replace
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.node.bugs import NO_BUGS
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE, make_node
from kubeproof.impl.node.kubelet import sync_pod
from kubeproof.impl.node.machine import CAPACITY, Machine
from kubeproof.impl.node.stand_in import Rule, StandIn

HEARTBEAT_S = 8
RETRY_S = 0.5
SOON_S = 2.5
"""A container that starts or exits within this time belongs to the present step."""


class _UnreachableMachine(Machine):
    """The hostIP of its pods is reserved for documentation, so that no component connects to a real host."""

    @property
    def address(self) -> str:
        return f"203.0.113.{self.number}"


class Kubelets:
    """They admit every pod: a rejection would turn one wrong binding into an endless series of replacements."""

    def __init__(self, isolation: Isolation, send: Callable[[Request], Response], images: Sequence[Rule], version: str) -> None:
        self.machines: dict[str, Machine] = {}
        self.failure = ""
        """Why the last report about a pod has failed, if it has."""
        self._isolation = isolation
        self._send = send
        self._images = images
        self._version = version
        self._pods: dict[Key, Object] = {}
        self._foreign: dict[Key, Object] = {}
        self._due: dict[Key, float] = {}
        self._unreachable: set[str] = set()
        self._heartbeat_at = 0.0

    @property
    def is_busy(self) -> bool:
        """Whether a pod or a node is about to change."""
        return bool(self._unreachable) or min(self._due.values(), default=inf) < time.time() + SOON_S

    def add_machine(self, node: str, labels: Mapping[str, str]) -> Request:
        """Start a kubelet, or that of a lost machine again, and return the request that registers its node."""
        machine = self.machines.get(node) or _UnreachableMachine(node, len(self.machines) + 1)
        machine.is_cut_off = False
        self._due |= {key: 0 for key, pod in self._pods.items() if node_of(pod) == node}
        machine.labels = {**machine.labels, **labels, **EXCLUSIONS, **self._isolation.labels, SANDBOX: self._isolation.sandbox}
        if self._isolation.is_fenced:
            machine.capacity = machine.capacity | {SANDBOX: machine.capacity["pods"]}
        machine.pod_cidr = f"198.18.{machine.number}.0/24"
        machine.may_end_containers = False
        machine.behaviours = StandIn(self._images).behaviour
        machine.kubelet_version = self._version
        self.machines[node] = machine
        # A simulator that manages all nodes becomes a second kubelet of one whose Lease is free (kwok, tryAcquireOrRenew).
        self._renew_lease(machine, time.time())
        return create(NODES.path(""), self._make_node(machine, time.time()))

    def lose_machine(self, node: str) -> None:
        """Stop a kubelet. Its pods keep their last state."""
        self.machines[node].is_cut_off = True
        self._unreachable.discard(node)

    def observe_pod(self, old: Object | None, new: Object | None) -> None:
        """Note the change of a pod."""
        if old:
            self._pods.pop(key_of(old), None)
            self._due.pop(key_of(old), None)
        if new and node_of(new) in self.machines:
            self._pods[key_of(new)] = new
            self._due[key_of(new)] = 0

    def observe_foreign_pod(self, pod: Object, *, is_removed: bool) -> None:
        """Enlarge a node by what the pods of others request, since many plans fill it exactly. None of those pods is started."""
        if is_removed:
            self._foreign.pop(key_of(pod), None)
        elif machine := self.machines.get(find_host(pod)):
            self._foreign[key_of(pod)] = pod
            requests = [sum_pod_requests(other) for other in self._foreign.values() if find_host(other) == machine.name]
            larger = {}
            for resource in ("cpu", "memory"):
                needed = parse_amount(CAPACITY[resource]) + Fraction(sum(each.get(resource, 0) for each in requests), ONE)
                if needed > parse_amount(machine.capacity[resource]):
                    larger[resource] = f"{ceil(needed * 1000)}m" if resource == "cpu" else str(ceil(needed))
            if larger:
                machine.capacity = machine.capacity | larger
                self._send(
                    merge(f"{NODES.path('', machine.name)}/status", {"status": {"capacity": larger, "allocatable": larger}})
                )

    def observe_node(self, node: Object) -> None:
        """Note whether a node is taken for unreachable, as after a long outage of the API server."""
        if condition(node, "Ready").get("status") == "Unknown":
            self._unreachable.add(name(node))
        else:
            self._unreachable.discard(name(node))

    def sync(self) -> None:
        """Send the reports and the heartbeats that are due."""
        now = time.time()
        for key, due in self._due.items():
            if due <= now:
                self._due[key] = now + self._sync_pod(self._pods[key], now)
        if now >= self._heartbeat_at:
            self._heartbeat_at = now + HEARTBEAT_S
            for machine in [machine for machine in self.machines.values() if not machine.is_cut_off]:
                self._renew_lease(machine, now)
                if machine.name in self._unreachable:
                    status = self._make_node(machine, now)["status"]
                    self._send(merge(f"{NODES.path('', machine.name)}/status", {"status": status}))

    def _make_node(self, machine: Machine, now: float) -> Object:
        """Return a node that nothing outside the sandbox acts on."""
        # A cloud deletes an unready node that it does not know (cloud-provider, MonitorNodes). kwok advises an id that is of no
        # cloud (its known issue "Nodes Unexpectedly Deleted").
        spec = {"taints": self._isolation.taints, "providerID": f"kubeproof://{machine.name}"}
        node: Object = make_node(machine, now) | {"apiVersion": "v1", "kind": "Node", "spec": spec}
        # The controller manager may allocate a podCIDR. kindnetd routes that to the node's InternalIP, and panics if it cannot
        # (makeNodesReconciler). flannel and Calico read a peer's address from annotations that its own agent writes
        # (SubnetKubeManaged, K8sNodeToCalico), and each agent of Cilium creates its own CiliumNode.
        del node["status"]["addresses"]
        # With its annotation, the cluster would ask a storage driver to attach disks to a machine that does not exist.
        del node["metadata"]["annotations"]
        # The cluster's own DaemonSets, such as kube-proxy, tolerate all taints. Most of them select this label.
        del node["metadata"]["labels"]["kubernetes.io/os"]
        node["metadata"]["labels"] |= self._isolation.environment.node_labels
        return node

    def _sync_pod(self, stored: Object, now: float) -> float:
        """Report the state of a pod, and return the time until it changes by itself."""
        if self.machines[node_of(stored)].is_cut_off:
            return inf
        pod = complete("pods", stored)
        identify(pod, None, 0)
        pod["status"] = {"phase": "Pending"} | (pod.get("status") or {})
        view = View()
        view.put(PODS, key_of(pod), pod)
        work = sync_pod(self.machines[node_of(pod)], NO_BUGS, view, None, uid(pod), now)
        response = None
        try:
            while True:
                request = work.send(response)
                assert isinstance(request, Request)
                if request.method == "PUT":  # The reference omits the spec, which another server may need.
                    request = replace(request.path, stored | {"status": json.loads(request.body)["status"]})
                response = self._send(request)
        except StopIteration as stop:
            self.failure = ""
            return float(stop.value.after_s) if stop.value else inf
        except Failed as failure:
            self.failure = str(failure)
            return RETRY_S

    def _renew_lease(self, machine: Machine, now: float) -> None:
        spec = {"holderIdentity": machine.name, "leaseDurationSeconds": machine.lease_s, "renewTime": micro_timestamp(now)}
        metadata = {"name": machine.name, "labels": self._isolation.labels}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}
        if self._send(merge(LEASES.path(LEASE_NAMESPACE, machine.name), lease)).code == 404:
            self._send(create(LEASES.path(LEASE_NAMESPACE), lease))
