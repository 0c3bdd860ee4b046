"""A scheduler and an API server between which everything is late or lost whenever a test says so."""

from typing import Any

from kubeproof.impl.apiserver.bugs import AS_RELEASED as SERVER_BUGS
from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.scheduler.bugs import NO_BUGS, Bugs
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration
from kubeproof.impl.scheduler.scheduler import Call, Scheduler
from tests.impl.apiserver.client import Client, in_default

PODS, NODES = in_default("pods"), "/api/v1/nodes"
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
NEWEST = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
CPU = "1"


class World:
    """Pods and nodes have one CPU unless a test says otherwise, so a node has room for one pod."""

    def __init__(
        self, bugs: Bugs = NO_BUGS, configuration: Configuration = DEFAULT, server_bugs: ServerBugs = SERVER_BUGS
    ) -> None:
        self.now = 0.0
        self.client, self.scheduler = Client(server_bugs), Scheduler(configuration, bugs)
        self.configuration, self.bugs = configuration, bugs
        self.calls: list[Call] = []
        """Requests that have not reached the API server."""
        self.client.create("default", in_default("serviceaccounts"))
        self._paths = {name: f"/api/v1/{name}" for name in ("pods", "nodes", "persistentvolumes", "persistentvolumeclaims")}
        self._paths["storageclasses"] = CLASSES
        self._watches = {name: self.client.watch(f"{path}?{NEWEST}") for name, path in self._paths.items()}

    # ---- users

    def add_node(self, name: str, cpu: str = CPU, **metadata: Any) -> None:
        self.client.create(name, NODES, metadata=metadata, status={"allocatable": {"cpu": cpu, "pods": "10"}})

    def add_pod(self, name: str, cpu: str = CPU, **spec: Any) -> None:
        container = {"name": "c", "image": "i", "resources": {"requests": {"cpu": cpu}}}
        self.client.create(name, PODS, spec={"containers": [container], "tolerations": [{"operator": "Exists"}], **spec})

    def delete(self, path: str) -> None:
        """Delete an object at once."""
        code, answer = self.client.send("DELETE", path, {"gracePeriodSeconds": 0})
        assert code == 200, answer

    def places(self) -> dict[str, str]:
        """The nodes of all pods."""
        return {pod["metadata"]["name"]: pod["spec"].get("nodeName", "") for pod in self.client.get(PODS)["items"]}

    def has_room(self) -> bool:
        """Whether no node has more pods than it has room for, and all nodes with pods are there."""
        free = {
            node["metadata"]["name"]: parse(node["status"]["allocatable"]["cpu"]).nanos
            for node in self.client.get(NODES)["items"]
        }
        for pod in self.client.get(PODS)["items"]:
            if node := pod["spec"].get("nodeName"):
                free[node] = free.get(node, 0) - parse(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"]).nanos
        return min(free.values()) >= 0

    # ---- the scheduler

    def see(self) -> None:
        """Deliver all events."""
        for name, watch in self._watches.items():
            for event in watch.take(""):
                self.calls += self.scheduler.observe(name, event.object, self.now, is_deleted=event.type == "DELETED")

    def miss(self) -> None:
        """Lose all events: the watches were broken, and begin again."""
        for name, watch in self._watches.items():
            watch.take("")
            self.calls += self.scheduler.replace(name, self.client.get(self._paths[name])["items"], self.now)

    def wait(self, seconds: float = 1) -> None:
        self.now += seconds
        self.calls += self.scheduler.tick(self.now)

    def schedule(self) -> None:
        """Let the scheduler try all pods that are due."""
        while (calls := self.scheduler.schedule(self.now, min)) is not None:
            self.calls += calls

    def answer(self, *, is_lost: bool = False) -> None:
        """Let the API server answer the first request. The response may get lost."""
        number, request = self.calls.pop(0)
        response = self.client.server.handle(request)
        self.calls += self.scheduler.receive(number, None if is_lost else response, self.now)

    def settle(self) -> None:
        """Let everything happen that is due."""
        self.see()
        self.schedule()
        while self.calls:
            self.answer()
            self.see()
            self.schedule()

    def restart(self) -> None:
        """Go on with a scheduler that is made of the state of this one."""
        state = self.scheduler.export(self.now)
        self.scheduler = Scheduler.restore(state, self.now, self.configuration, self.bugs)
        assert self.scheduler.export(self.now) == state
        assert hash(self.scheduler.export(self.now)) == hash(state)
