"""A cluster without kubelets beside a cloud. Time passes only when nothing is left to do."""

import json
from collections.abc import Callable
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.cloud import Bugs, Cloud, Options, cloud_controllers
from kubeproof.impl.cloud.resources import Instance, Resources
from kubeproof.impl.release import Release
from tests.impl.apiserver.client import start_server

NODES, SERVICES = "/api/v1/nodes", "/api/v1/namespaces/default/services"
OPTIONS = Options(cluster_cidr="10.244.0.0/16", node_status_update_frequency=60)
MERGE = "application/merge-patch+json"


def instance(number: int, **fields: Any) -> Instance:
    """The instance of the node with a number."""
    name = f"node-{number}"
    return Instance(name, f"demo://{name}", "small", "zone-a", "region-1", f"192.0.2.{number}")._replace(**fields)


class World:
    """`crash` starts the controllers again, without their memory."""

    def __init__(self, bugs: Bugs = Bugs(), nodes: int = 0, release: Release = Release.V1_34) -> None:  # noqa: B008
        self.now, self.bugs = 1_800_000_000.0, bugs
        self.release = release
        self.writes: list[tuple[str, str]] = []
        self.cloud = Cloud(Resources(tuple(instance(number) for number in range(1, nodes + 1))))
        self.server = start_server(lambda: timestamp(self.now))
        for number in range(1, nodes + 1):
            self.add_node(number)
        self.manager: ControllerManager | None = None
        self.crash()

    def add_node(self, number: int, *, ready: str = "True", **spec: Any) -> None:
        conditions = [{"type": "Ready", "status": ready, "reason": "Kubelet"}]
        metadata = {"name": f"node-{number}", "labels": {"own": "label"}}
        spec = {"podCIDR": f"10.244.{number}.0/24"} | spec
        self.send("POST", NODES, {"metadata": metadata, "spec": spec, "status": {"conditions": conditions}})

    def ready(self, number: int, status: str) -> None:
        path = f"{NODES}/node-{number}/status"
        self.do("PATCH", path, {"status": {"conditions": [{"type": "Ready", "status": status, "reason": "Kubelet"}]}}, MERGE)

    def crash(self) -> None:
        self.manager = None
        self.start()

    def start(self) -> None:
        self.manager = ControllerManager(
            cloud_controllers(self.cloud, OPTIONS, self.bugs), self._handle, lambda: None, release=self.release
        )
        self.wait(0)

    def send(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> Any:
        data = b"" if body is None else json.dumps(body).encode()
        response = self.server.handle(Request.to(method, path, {"content-type": content_type}, data))
        assert response.code < 300, response.body
        return response.body

    def do(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> Any:
        answer = self.send(method, path, body, content_type)
        self.wait(0)
        return answer

    def names(self, path: str = NODES) -> list[str]:
        return [each["metadata"]["name"] for each in self.send("GET", path)["items"]]

    def wait(self, seconds: float) -> None:
        end = self.now + seconds
        while self.manager:
            while self.manager.update(self.now):
                for _ in self.manager.sync(self.now):
                    pass
            time = self.manager.next_time()
            if time is None or time > end:
                break
            self.now = time
        self.now = end

    def until(self, done: Callable[[], object]) -> float:
        """The seconds until something is so."""
        begin = self.now
        while not done():
            assert self.now < begin + 1000
            self.wait(1)
        return self.now - begin

    def _handle(self, request: Request) -> Response:
        if request.method != "GET":
            self.writes.append((request.method, request.path))
        return self.server.handle(request)
