"""Nodes with their Leases and pods, and the controllers that look after them."""

from typing import Any

from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import NO_BUGS, Bugs
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.world import World

NODES, PODS = "/api/v1/nodes", in_default("pods")
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
MERGE = {"Content-Type": "application/merge-patch+json"}
READY = [{"type": "Ready", "status": "True"}]


class Nodes(World):
    """Nodes in one zone, each with a Lease and a pod."""

    def __init__(self, count: int = 3, bugs: Bugs = NO_BUGS, **options: Any) -> None:
        self.silent: set[str] = set()
        given = DEFAULT._replace(node_eviction_rate=1, **options)
        super().__init__(NODE_CONDITIONS, node_lifecycle(given, bugs), taint_eviction(bugs), pod_garbage_collector(given))
        self.names = [f"n{number}" for number in range(count)]
        for name in self.names:
            self.create(name, NODES, status={"conditions": READY})
            self.create(name, LEASES, spec={})
            self.add_pod(name, name)
        self.pass_time(1)

    def add_pod(self, name: str, node: str, **tolerations: Any) -> None:
        """A pod that is ready."""
        spec = {
            "nodeName": node,
            "containers": [{"name": "c", "image": "i"}],
            "tolerations": [{"operator": "Exists"} | tolerations],
        }
        self.create(name, PODS, spec=spec)
        self.do("PATCH", f"{PODS}/{name}/status", {"status": {"phase": "Running", "conditions": READY}}, **MERGE)

    def run(self, seconds: int) -> None:
        """Let time pass. Nodes that are not silent renew their Leases."""
        for _ in range(0, seconds, 10):
            for name in self.names:
                if name not in self.silent:
                    self.patch(f"{LEASES}/{name}", {"spec": {"renewTime": micro_timestamp(self.now)}})
            self.pass_time(10)

    def taints(self, name: str) -> set[tuple[str, str]]:
        taints = self.get(f"{NODES}/{name}")["spec"].get("taints") or ()
        return {(each["key"].removeprefix("node.kubernetes.io/"), each["effect"]) for each in taints}

    def ready(self, path: str) -> str:
        conditions = self.get(path)["status"]["conditions"]
        return str(next(each["status"] for each in conditions if each["type"] == "Ready"))
