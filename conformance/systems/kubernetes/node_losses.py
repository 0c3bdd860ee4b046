"""What follows from a loss of nodes by counting alone. `kubeproof manifests` and `kubeproof failover` share these rules.

- Without a majority of etcd, or without a control-plane node, nothing is tainted, evicted or scheduled (kops#2064).
- A zone in which most nodes are dead, but not all, stops its evictions.
- A pod on a dead node stays Terminating, so a StatefulSet does not replace it (kubernetes#74689).
"""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import CONTROL_PLANE_ROLES, ROLE
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers import DEFAULT, Options
from kubeproof.impl.controllers.zones import FULL, rate_of, state_of

ETCD_PODS = (("component", "etcd"), ("k8s-app", "etcd-manager-main"), ("k8s-app", "etcd"))
"""The labels of etcd's static pods in kubeadm and RKE2, in kops, and in OpenShift."""
SYSTEM_NAMESPACES = ("kube-system", "openshift-etcd")


class ControlPlane(NamedTuple):
    """The nodes with API servers and controllers, and those with members of etcd. None are known in a managed cluster."""

    servers: frozenset[str] = frozenset()
    members: frozenset[str] = frozenset()

    def explain_outage(self, lost: Collection[str]) -> str | None:
        """Return why the control plane stops without these nodes, or None if it works."""
        kept = len(self.members.difference(lost))
        if self.members and not has_majority(kept, len(self.members)):
            return f"etcd keeps {kept} of {len(self.members)} members, which is no majority"
        if self.servers and self.servers.issubset(lost):
            return "no control-plane node is left"
        return None


def find_control_plane(nodes: Collection[Object], pods: Iterable[Object]) -> ControlPlane:
    """Find the control plane in a dump, by the roles of nodes and by mirror pods."""
    servers = {fields.name(node) for node in nodes if any(_has_role(node, role) for role in CONTROL_PLANE_ROLES)}
    members = {fields.name(node) for node in nodes if _has_role(node, f"{ROLE}etcd")}
    for pod in pods:
        node = fields.at(pod, "spec", "nodeName")
        if not node or fields.at(pod, "metadata", "namespace") not in SYSTEM_NAMESPACES:
            continue
        labels = fields.at(pod, "metadata", "labels") or {}
        if any(labels.get(key) == value for key, value in ETCD_PODS):
            members.add(node)
        if labels.get("component") == "kube-apiserver":
            servers.add(node)
    return ControlPlane(frozenset(servers), frozenset(members))


def _has_role(node: Object, role: str) -> bool:
    return fields.at(node, "metadata", "labels", role) not in (None, "false")


def has_majority(up: int, members: int) -> bool:
    """Whether so many members of etcd can elect a leader."""
    return 2 * up > members


def compute_eviction_rates(zones: Mapping[str, Collection[bool]], options: Options = DEFAULT) -> dict[str, float]:
    """Return how many dead nodes per second are tainted in each zone, given which of its nodes are ready. 0 means never.

    Nodes are noticed one by one, so the first ones can get their taints before the zone stops. No node can count on that.
    """
    states = {zone: state_of(are_ready, options) for zone, are_ready in zones.items()}
    if all(state == FULL for state in states.values()):
        return dict.fromkeys(zones, 0.0)
    return {zone: rate_of(state, len(zones[zone]), options) for zone, state in states.items()}


def is_removed_without_kubelet(pod_spec: Object) -> bool:
    """Whether an eviction removes a pod from a dead node. With a grace period, it waits for the kubelet forever."""
    return pod_spec.get("terminationGracePeriodSeconds") == 0


def is_replaced_on_dead_node(kind: str, pod_spec: Object) -> bool:
    """Whether a workload replaces a pod that is evicted from a dead node. A StatefulSet needs the pod's name for that."""
    return kind != "StatefulSet" or is_removed_without_kubelet(pod_spec)
