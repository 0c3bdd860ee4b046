"""A whole cluster in this process: the control plane, its nodes and a user, with a clock that the test sets."""

import json
from io import BytesIO
from random import Random
from typing import Any

from kubeproof.conformance.serve.components import Components, assemble_control_plane
from kubeproof.conformance.serve.handler import Clock, Handler
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run_events import Options
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.client.times import seconds
from kubeproof.impl.release import DEFAULT_RELEASE

MERGE = "application/merge-patch+json"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"


class Cluster:
    """Everything has settled after each request of the user."""

    def __init__(self, nodes: int = 3, seed: int = 1) -> None:
        self.now = "2026-01-01T00:00:00Z"
        self.run = BytesIO()
        clock = Clock(lambda: self.now)
        options = Options(seed=seed, time=self.now, release=DEFAULT_RELEASE, exact_definitions=True, exact_grace_periods=True)
        recording = Recording(self.run, options)
        self.handler = Handler(Alone(clock, Random(seed)), clock, lambda: None, recording)
        self.components = Components(assemble_control_plane(nodes, Random(seed)), self.handler, lambda: seconds(self.now))
        self.wait(0)

    def wait(self, duration: int) -> None:
        """Let time pass."""
        for _ in range(max(1, duration)):
            self.now = later(self.now, min(1, duration))
            for _ in self.components.sync():
                pass

    def send(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> Any:
        """Send a request that must succeed, and return its answer."""
        data = b"" if body is None else json.dumps(body).encode()
        headers = {"user-agent": "kubectl", "content-type": content_type}
        _, response = self.handler.handle(Request.to(method, path, headers, data))
        assert response.code < 300, response.body
        return response.body

    def do(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> None:
        """Send a request, and let the cluster settle."""
        self.send(method, path, body, content_type)
        for _ in self.components.settle():
            pass

    def items(self, path: str) -> list[Any]:
        """The objects of a collection."""
        items: list[Any] = self.send("GET", path)["items"]
        return items

    def deploy(self, name: str = "web", replicas: int = 3, path: str = DEPLOYMENTS, **container: Any) -> None:
        """As `kubectl create deployment --image=nginx`."""
        labels = {"app": name}
        pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "nginx", "image": "nginx"} | container]}}
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": pod}
        self.do("POST", path, {"metadata": {"name": name, "labels": labels}, "spec": spec})


def shown(pods: list[Any]) -> dict[str, str]:
    """The pods by name, with what `kubectl get pods` calls their status."""
    return {pod["metadata"]["name"]: "Terminating" if _is_leaving(pod) else pod["status"]["phase"] for pod in pods}


def _is_leaving(pod: Any) -> bool:
    return "deletionTimestamp" in pod["metadata"]
