"""Machines beside an API server, without controllers and scheduler. Time passes only when nothing is left to do."""

import json
from collections.abc import Callable
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.node import Bugs, Kubelet, Machine
from tests.impl.apiserver.client import start_server

PODS, NODES = "/api/v1/namespaces/default/pods", "/api/v1/nodes"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


class World:
    """Each machine has its kubelet, until it is stopped."""

    def __init__(self, nodes: int = 1, bugs: Bugs = Bugs()) -> None:  # noqa: B008
        self.now, self._bugs = 1_800_000_000.0, bugs
        self.before: Callable[[Request], None] = lambda _request: None
        """Called before each request of a kubelet is answered."""
        self.server = start_server(lambda: timestamp(self.now))
        self.send("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
        self.machines = [Machine(f"node-{number}", number) for number in range(1, nodes + 1)]
        self._kubelets: dict[str, Kubelet] = {}
        for machine in self.machines:
            self.start(machine)

    def start(self, machine: Machine) -> None:
        """Start a kubelet, or start it anew."""
        self._kubelets[machine.name] = Kubelet(machine, self._handle, lambda: None, self._bugs)
        self.wait(0)

    def stop(self, machine: Machine) -> None:
        """End a kubelet. Containers go on."""
        del self._kubelets[machine.name]

    def _handle(self, request: Request) -> Response:
        self.before(request)
        return self.server.handle(request)

    def send(self, method: str, path: str, body: Any = None) -> Any:
        """Send a request that must succeed."""
        data = b"" if body is None else json.dumps(body).encode()
        headers = {"content-type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        response = self.server.handle(Request.to(method, path, headers, data))
        assert response.code < 300, response.body
        return response.body

    def run(self, name: str, image: str = "app", node: int = 1, finalizers: Any = (), **spec: Any) -> Any:
        """Create a pod that is bound to a node, and let everything settle."""
        metadata = {"name": name, "finalizers": list(finalizers)}
        spec = {"nodeName": f"node-{node}", "containers": [{"name": "main", "image": image}]} | spec
        created = self.send("POST", PODS, {"metadata": metadata, "spec": spec})
        self.wait(0)
        return created

    def delete(self, name: str, **options: Any) -> None:
        """Delete a pod, and let everything settle."""
        self.send("DELETE", f"{PODS}/{name}", options)
        self.wait(0)

    def pods(self) -> dict[str, str]:
        """The phases of all pods."""
        return {each["metadata"]["name"]: each["status"]["phase"] for each in self.send("GET", PODS)["items"]}

    def running(self) -> list[str]:
        """The names of the pods of which containers run, whatever the API server knows."""
        return sorted(pod.name for machine in self.machines for pod in machine.running(self.now))

    def wait(self, seconds: float) -> None:
        """Let time pass."""
        end = self.now + seconds
        while True:
            while busy := [each for each in self._kubelets.values() if each.update(self.now)]:
                for _ in (None for each in busy for _ in each.sync(self.now)):
                    pass
            times = [time for each in self._kubelets.values() if (time := each.next_time()) is not None]
            if not times or min(times) > end:
                break
            self.now = min(times)
        self.now = end
