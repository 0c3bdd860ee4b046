"""A control plane with nodes, users who change its objects, and crashes of its components."""

from collections.abc import Iterator
from functools import partial
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import Running, Start
from kubeproof.impl.client.requests import Object, create, delete, get, merge
from kubeproof.impl.control_plane.bugs import AS_RELEASED, Bugs
from kubeproof.impl.control_plane.components import cloud_of, machines, master
from kubeproof.impl.node import Kubelet

PATHS = {
    "Deployment": "/apis/apps/v1{}/deployments",
    "StatefulSet": "/apis/apps/v1{}/statefulsets",
    "DaemonSet": "/apis/apps/v1{}/daemonsets",
    "ReplicaSet": "/apis/apps/v1{}/replicasets",
    "ControllerRevision": "/apis/apps/v1{}/controllerrevisions",
    "Job": "/apis/batch/v1{}/jobs",
    "Pod": "/api/v1{}/pods",
    "Service": "/api/v1{}/services",
    "EndpointSlice": "/apis/discovery.k8s.io/v1{}/endpointslices",
    "PodDisruptionBudget": "/apis/policy/v1{}/poddisruptionbudgets",
    "ServiceAccount": "/api/v1{}/serviceaccounts",
    "ConfigMap": "/api/v1{}/configmaps",
    "Namespace": "/api/v1/namespaces",
    "Node": "/api/v1/nodes",
}
NODES = 3


def spec_of(kind: str, app: str, version: int, size: int) -> Object:
    """The spec of an object for an app. Jobs of version 0 fail."""
    labels = {"app": app, "kind": kind}
    pod: Object = {"containers": [{"name": "main", "image": f"app:{version}"}]}
    match kind:
        case "Service":
            return {"selector": {"app": app}, "ports": [{"port": 80 + version}]}
        case "PodDisruptionBudget":
            return {"selector": {"matchExpressions": [], "matchLabels": {"app": app}}, "minAvailable": size}
        case "Job":
            pod = {"containers": [{"name": "main", "image": "done" if version else "fails"}], "restartPolicy": "Never"}
            job = {"completions": size, "parallelism": 2, "backoffLimit": 20 if version else 1}
            return {"template": {"metadata": {"labels": labels}, "spec": pod}, **job}
    workload = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    return workload | ({} if kind == "DaemonSet" else {"replicas": size})


class Mortal:
    """A process that ends after so many requests."""

    def __init__(self, process: Running) -> None:
        self.user_agent, self._process, self.left = process.user_agent, process, -1

    def update(self, now: float) -> bool:
        return self.left != 0 and self._process.update(now)

    def sync(self, now: float) -> Iterator[None]:
        for _ in self._process.sync(now):
            self.left -= 1
            if self.left == 0:
                return
            yield

    def next_time(self) -> float | None:
        return self._process.next_time() if self.left else None


class Story:
    """`wanted` has the specs of the objects that users want, by kind, namespace and name."""

    kinds = tuple(PATHS)

    def __init__(self, bugs: Bugs = AS_RELEASED) -> None:
        self.cluster, self.machines, self.wanted = Cluster(), machines(NODES), dict[tuple[str, str, str], Object]()
        masters = master(cloud_of(self.machines), Random(1).choice, bugs=bugs)
        self._starts: dict[str, Start] = {each.lease: each.start for each in masters}
        self._starts |= {each.name: partial(Kubelet, each) for each in self.machines}
        self._processes: dict[str, Mortal] = {}
        self.start()
        self.cluster.run_for(1)

    def send(self, request: Request, *failures: int) -> Any:
        """Send the request of a user, which must succeed, or fail with one of these codes."""
        response = self.cluster.send(request)
        assert response.code < 300 or response.code in failures, response.body
        return response.body

    def all(self, kind: str) -> list[Object]:
        """The objects of a kind in all namespaces."""
        return list(self.send(get(PATHS[kind].format("")))["items"])

    # ---- components

    def start(self) -> None:
        """Start each component that has ended. No other will end before the next crash."""
        for name, start in self._starts.items():
            if name not in self._processes or not self._processes[name].left:
                self.cluster.start(name, partial(self._started, name, start))
            self._processes[name].left = -1

    def crash(self, name: str, requests: int) -> None:
        """End a component, now or after some requests."""
        if self._processes[name].left:
            self._processes[name].left = requests

    def _started(self, name: str, start: Start, *arguments: Any) -> Running:
        self._processes[name] = Mortal(start(*arguments))
        return self._processes[name]

    # ---- users

    def apply(self, kind: str, namespace: str, name: str, spec: Object) -> None:
        """Create an object, or change its spec. In a namespace that is gone or about to go nothing happens."""
        path, key = PATHS[kind].format(f"/namespaces/{namespace}"), (kind, namespace, name)
        if key in self.wanted:
            self.send(merge(f"{path}/{name}", {"spec": spec}))
        elif self.send(create(path, {"metadata": {"name": name}, "spec": spec}), 403, 404, 409)["kind"] == "Status":
            return
        self.wanted[key] = spec

    def remove(self, kind: str, namespace: str, name: str, policy: str) -> None:
        """Delete an object with what it owns."""
        if self.wanted.pop((kind, namespace, name), None):
            path = f"{PATHS[kind].format(f'/namespaces/{namespace}')}/{name}"
            self.send(delete(path, self.send(get(path))["metadata"]["uid"], propagationPolicy=policy))

    def create_namespace(self, name: str) -> None:
        """Create a namespace, unless there is one of this name."""
        self.send(create(PATHS["Namespace"], {"metadata": {"name": name}}), 409)

    def remove_namespace(self, name: str) -> None:
        """Delete a namespace with all that is in it."""
        found = self.send(get(f"{PATHS['Namespace']}/{name}"), 404)
        if found["kind"] == "Namespace":
            self.send(delete(f"{PATHS['Namespace']}/{name}", found["metadata"]["uid"]), 409)
            self.wanted = {key: spec for key, spec in self.wanted.items() if key[1] != name}

    def kill_pod(self, number: int) -> None:
        """Delete one of the pods that there are."""
        if pods := self.all("Pod"):
            metadata = pods[number % len(pods)]["metadata"]
            path = PATHS["Pod"].format(f"/namespaces/{metadata['namespace']}")
            self.send(delete(f"{path}/{metadata['name']}", metadata["uid"]))

    def cordon(self, node: str, *, is_on: bool) -> None:
        """Let no more pods come to a node, or let them come again."""
        self.send(merge(f"{PATHS['Node']}/{node}", {"spec": {"unschedulable": is_on}}))
