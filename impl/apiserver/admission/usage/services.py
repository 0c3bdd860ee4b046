"""Counts services, their node ports and load balancers (kubernetes, pkg/quota/v1/evaluator/core/services.go)."""

from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.amounts import ONE, ZERO, Amounts, number
from kubeproof.impl.apiserver.context import Write
from kubeproof.impl.apiserver.strategy import Object


class ServiceUsage(ObjectUsage):
    """A service can change its type."""

    def __init__(self) -> None:
        self._names = frozenset({"count/services", "services", "services.nodeports", "services.loadbalancers"})

    def may_grow(self, write: Write) -> bool:
        return not write.target.subresource

    def of(self, value: Object, now: str) -> Amounts:  # noqa: ARG002
        spec = value["spec"]
        ports, is_balanced = spec.get("ports", []), spec["type"] == "LoadBalancer"
        if is_balanced and not spec.get("allocateLoadBalancerNodePorts", True):
            ports = [port for port in ports if port.get("nodePort")]
        return {
            "count/services": ONE,
            "services": ONE,
            "services.nodeports": number(len(ports)) if is_balanced or spec["type"] == "NodePort" else ZERO,
            "services.loadbalancers": ONE if is_balanced else ZERO,
        }
