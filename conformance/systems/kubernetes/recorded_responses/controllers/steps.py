"""Performs the actions of a recording of controllers on the reference cluster, for checker.py.

An action such as `{"do": "delete", "kind": "Pod", "name": "web-~1"}` calls the method named after its `do`, here
`User._delete`, with the other fields as arguments. Some actions are API requests: create, patch, delete and evict. The others
change the environment: the status of a pod, a node or its kubelet, the cloud, or the time.
"""

import json
import re
from typing import Any

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.in_process.cluster import BEGIN, Cluster
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.actions import read_arguments
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.cloud import set_cloud
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import Names
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.nodes import (
    HEALTHY,
    Containers,
    Machine,
    StartSchedule,
    apply_container_status,
    make_ready_condition,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import KINDS_BY_NAME, Object
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.client.conditions import Condition, with_conditions
from kubeproof.impl.client.requests import NODES, PODS, Resource, create, get
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.cloud import Cloud

CONTENT_TYPES = {"json": "application/json-patch+json", "strategic": "application/strategic-merge-patch+json"}
MERGE = "application/merge-patch+json"
UID = re.compile(r"\{uid (\w+)/([^{}]+)\}")
SECONDS_AGO = re.compile(r"\{seconds ago (\d+)\}")


class User:
    """Performs actions. They refer to objects by the canonical names (names.py) of the last converged state."""

    def __init__(self, cluster: Cluster, names: Names, namespace: str, cloud: Cloud | None) -> None:
        self._cluster = cluster
        self._names = names
        self._namespace = namespace
        self.cloud = cloud
        self._machines: dict[str, Machine] = {}
        self._turns = StartSchedule()

    def perform(self, action: Object) -> Response | None:
        """Perform one action, and return the response if it was a request."""
        arguments = read_arguments(action)
        perform = getattr(self, f"_{action['do']}")
        response: Response | None = perform(**arguments)
        return response

    # ---- requests

    def _create(self, object: Object) -> Response:  # noqa: A002
        value = self._fill_placeholders(object)
        kind = _find_kind(value.get("kind"))
        namespace = value["metadata"].get("namespace", self._namespace) if kind.namespaced else ""
        path = make_resource(kind).path(namespace)
        response = self._cluster.send(create(path, {"apiVersion": kind.api_version, **value}))
        if "status" in value and response.code < 300:
            address = f"{path}/{response.body['metadata']['name']}/status"
            self._send("PATCH", address, {"status": value["status"]}, MERGE)
        return response

    def _patch(self, kind: str, name: str, patch: Any, subresource: str = "", type: str = "") -> Response:  # noqa: A002
        content_type = CONTENT_TYPES.get(type or ("json" if isinstance(patch, list) else ""), MERGE)
        path = self._resolve_path(kind, name) + (f"/{subresource}" if subresource else "")
        return self._send("PATCH", path, self._fill_placeholders(patch), content_type)

    def _delete(self, kind: str, name: str, **options: Any) -> Response:
        return self._send("DELETE", self._resolve_path(kind, name), {"kind": "DeleteOptions", "apiVersion": "v1", **options})

    def _evict(self, name: str) -> Response:
        actual = self._names.get_actual_name("Pod", self._namespace, name)
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": actual, "namespace": self._namespace}}
        return self._send("POST", f"{PODS.path(self._namespace, actual)}/eviction", eviction)

    # ---- the environment

    def _wait(self, seconds: float) -> None:
        self._cluster.run_for(seconds)

    def _pod(self, name: str, *, removed: bool = False, **report: Any) -> None:
        """Set the status of a pod as its kubelet would. With `removed`, let the deletion of a lingering pod finish instead."""
        path = self._resolve_path("Pod", name)
        pod = self._cluster.send(get(path)).body
        if pod.get("kind") != "Pod":
            raise CannotBeJudged(f"name: expected a pod that exists, got {name}")
        machine = self._machines.get(pod["spec"].get("nodeName", ""))
        if removed and machine:
            machine.removed.add(pod["metadata"]["uid"])
            self._cluster.start(machine.name, machine.make_kubelet(is_ready=True))
            return
        phase = report.get("phase", "Running")
        ready_since = self._fill_placeholders(report.get("readySince", ""))
        containers = Containers(
            phase, report.get("ready", phase == "Running"), report.get("exitCode", 0), report.get("restarts", 0), ready_since
        )
        address = "192.0.2.250"
        if machine:
            machine.containers[pod["metadata"]["uid"]] = containers
            address = machine.allocate_address()
        updated = apply_container_status(pod, containers, address, self._cluster.now)
        updated = with_conditions(updated, _parse_conditions(report.get("conditions", ())), timestamp(self._cluster.now))
        self._send("PUT", f"{path}/status", updated)

    def _node(self, name: str, kubelet: str = "", *, registers: bool = False, **given: Any) -> None:
        """Register a node, or stop or restart its kubelet."""
        if registers:
            self._register(name, **given)
        elif name not in self._machines:
            raise CannotBeJudged(f"name: expected a node that has registered, got {name}")
        elif kubelet == "stops":
            self._cluster.stop(name)
        elif kubelet in ("returns", "not ready"):
            self._cluster.start(name, self._machines[name].make_kubelet(is_ready=kubelet == "returns"))
        else:
            raise CannotBeJudged(f"kubelet: expected stops, returns or not ready, got {kubelet}")

    def register_all(self, count: int) -> None:
        """Create the nodes that are there from the start. In a cloud they are initialized."""
        for number in range(1, count + 1):
            name = f"node-{number}"
            spec = {"podCIDR": f"10.244.{number}.0/24", "providerID": f"demo://{name}"} if self.cloud else {}
            self._register(name, {"topology.kubernetes.io/zone": "zone-a"}, spec=spec)

    def _register(self, name: str, labels: Object | None = None, taints: Any = (), spec: Object | None = None) -> None:
        """Create a node and start its kubelet."""
        machine = self._machines[name] = Machine(name, len(self._machines) + 1, self._turns)
        metadata = {"name": name, "labels": {"kubernetes.io/hostname": name} | (labels or {})}
        node = {"metadata": metadata, "spec": {"taints": list(taints)} | (spec or {}), "status": {}}
        ready_node = with_conditions(node, (make_ready_condition(is_ready=True), *HEALTHY), timestamp(self._cluster.now))
        self._cluster.send(create(NODES.path(""), ready_node))
        self._cluster.start(name, machine.make_kubelet(is_ready=True))

    def _cloud(self, set: Object) -> None:  # noqa: A002
        if self.cloud is None:
            raise CannotBeJudged("do: expected a cloud in the header")
        set_cloud(self.cloud, self._cluster.now, set)

    # ---- requests with names of the recording

    def _resolve_path(self, kind: str, name: str) -> str:
        """Return the API path of an object. The name may include a namespace, as in other/web."""
        found = _find_kind(kind)
        namespace, _, name = name.rpartition("/")
        namespace = (namespace or self._namespace) if found.namespaced else ""
        return make_resource(found).path(namespace, self._names.get_actual_name(kind, namespace, name))

    def _send(self, method: str, path: str, body: Any, content_type: str = "application/json") -> Response:
        headers = {"content-type": content_type, "user-agent": "user"}
        return self._cluster.send(Request(method, path, headers=headers, body=json.dumps(body).encode()))

    def _fetch_uid(self, kind: str, name: str) -> str:
        response = self._cluster.send(get(self._resolve_path(kind, name)))
        if response.code != 200:
            raise CannotBeJudged(f"uid: expected an object that exists, got {kind}/{name}")
        return str(response.body["metadata"]["uid"])

    def _fill_placeholders(self, value: Any) -> Any:
        """Replace `{uid KIND/NAME}` and `{seconds ago N}` in a value by the UIDs and times of this cluster."""
        text = UID.sub(lambda found: self._fetch_uid(found[1], found[2]), json.dumps(value))
        return json.loads(SECONDS_AGO.sub(lambda found: timestamp(BEGIN - int(found[1])), text))


def _parse_conditions(given: Any) -> list[Condition]:
    """Parse conditions that are given as in the API, or as a map from the types of true conditions to their reasons."""
    if isinstance(given, dict):
        return [Condition(name, "True", reason) for name, reason in given.items()]
    return [Condition(condition["type"], condition["status"], condition.get("reason", "")) for condition in given]


def _find_kind(name: Any) -> Kind:
    if name not in KINDS_BY_NAME:
        raise CannotBeJudged(f"kind: expected one that the reference serves, got {name}")
    return KINDS_BY_NAME[name]


def make_resource(kind: Kind) -> Resource:
    """Return the API resource that serves a kind."""
    return Resource(f"/apis/{kind.api_version}" if kind.group else "/api/v1", kind.plural)
