"""Node-level admission: a kubelet rejects pods that do not fit, whoever has bound them (kubelet, lifecycle/predicate.go)."""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.impl.scheduler.framework import NodeInfo, PodInfo
from kubeproof.impl.scheduler.plugins.node_ports import has_free_ports
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes
from kubeproof.impl.scheduler.plugins.requests import allocatable, requests, used
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated


class Rejection(NamedTuple):
    """Why a pod may not run on a node."""

    reason: str
    message: str


def rejection(pod: PodInfo, node: NodeInfo) -> Rejection | None:
    """The first reason for which a node rejects a pod, or None. `node` has the pods that it runs."""
    return next(_rejections(pod, node), None)


def _rejections(pod: PodInfo, node: NodeInfo) -> Iterator[Rejection]:
    offered, taken = allocatable(node.node), used(node) | {"pods": len(node.pods)}
    for name, amount in {"pods": 1, **requests(pod)}.items():
        is_unknown = "/" in name and name not in offered
        if amount and not is_unknown and amount > offered.get(name, 0) - taken.get(name, 0):
            counts = f"requested: {amount}, used: {taken.get(name, 0)}, capacity: {offered.get(name, 0)}"
            yield Rejection(f"OutOf{name}", f"Node didn't have enough resource: {name}, {counts}")
    required = required_nodes(pod)
    if required and not required.matches(node.node):
        yield _failed("NodeAffinity", "node(s) didn't match Pod's node affinity/selector")
    if not has_free_ports(pod, node):
        yield _failed("NodePorts", "node(s) didn't have free ports for the requested pod ports")
    if untolerated(pod, [taint for taint in strict_taints(node.node) if taint.effect == "NoExecute"]):
        yield _failed("TaintToleration", "node(s) had taints that the pod didn't tolerate")


def _failed(name: str, reason: str) -> Rejection:
    return Rejection(name, f"Predicate {name} failed: {reason}")
