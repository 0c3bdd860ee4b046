"""Audit logs and snapshots of the reference's controllers, with all workloads in one namespace."""

import json
from collections.abc import Iterable
from pathlib import Path

from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.logs import explanations
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import decode_body
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import parse_path
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client import requests
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import DEPLOYMENTS, NAMESPACES, NODES, PODS, SERVICES, Object, Resource
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.controllers import controllers
from kubeproof.impl.controllers.kinds import STORED
from kubeproof.impl.release import Release

NAMESPACE = "shop"
TICK_S = 0.003
VERBS = {method: verb for verb, method in explanations.METHODS.items() if verb != "deletecollection"}
OMITTED = ("node-controller", "root-ca-cert-publisher")


class AuditedCluster(Cluster):
    """The reference's controllers on one node. `events` is the audit log of their writes and of those of a user."""

    def __init__(self, release: Release = Release.V1_36) -> None:
        super().__init__(release=release)
        self.events: list[Object] = []
        self._release = release
        self._time = self.now
        running = [controller for controller in controllers() if controller.name not in OMITTED]
        self.start("manager", lambda _, notify: ControllerManager(running, self.audit, notify, release=release))
        self.run_for(1)
        self.events.clear()
        self.audit(requests.create(NAMESPACES.path(""), {"metadata": {"name": NAMESPACE}}))
        self.audit(requests.create(NODES.path(""), {"metadata": {"name": "node"}}))
        self.run_for(1)

    def audit(self, request: Request) -> Response:
        """Send a request, and log it if it is a write."""
        response = self.send(request)
        if request.method == "GET":
            return response
        resource, key = parse_path(request.path)
        group, _, version = resource.group_version.split("/", 2)[2].rpartition("/")
        subresource = request.path.removeprefix(resource.path(*key)).removeprefix("/")
        controller = request.headers.get("user-agent", "").rpartition("/")[2]
        self._time = max(self._time, self.now) + 2 * TICK_S
        reference = {"resource": resource.plural, "apiGroup": group, "apiVersion": version, "subresource": subresource}
        event = {
            "auditID": str(len(self.events)),
            "stage": "ResponseComplete",
            "requestURI": request.path,
            "verb": VERBS[request.method],
            "userAgent": f"kube-controller-manager/{self._release.git_version}/{controller}" if controller else "kubectl",
            "objectRef": reference | key._asdict(),
            "responseStatus": {"code": response.code},
            "requestObject": decode_body(request),
            "responseObject": response.body,
            "requestReceivedTimestamp": micro_timestamp(self._time - TICK_S),
            "stageTimestamp": micro_timestamp(self._time),
        }
        self.events.append(event)
        return response

    def create(self, resource: Resource, name: str, **spec: object) -> None:
        """Create an object, and let the cluster converge."""
        self.audit(requests.create(resource.path(NAMESPACE), {"metadata": {"name": name}, "spec": spec}))
        self._run_pods(name)

    def change(self, resource: Resource, name: str, **spec: object) -> None:
        """Patch the spec of an object, and let the cluster converge."""
        self.audit(requests.merge(resource.path(NAMESPACE, name), {"spec": spec}))
        self._run_pods(name)

    def roll_out(self, name: str) -> None:
        """Create a Deployment with a Service, and change its image."""
        self.create(SERVICES, name, selector={"app": name}, ports=[{"port": 80}])
        self.create(
            DEPLOYMENTS, name, replicas=2, selector={"matchLabels": {"app": name}}, template=build_template(name, "app:1")
        )
        self.change(DEPLOYMENTS, name, template=build_template(name, "app:2"))

    def _run_pods(self, app: str) -> None:
        """Stand in for the kubelet, until all pods of an application run."""
        while True:
            self.run_for(0.2)
            pods = self.send(Request("GET", PODS.path(NAMESPACE), {"labelSelector": f"app={app}"})).body["items"]
            pending = [pod["metadata"]["name"] for pod in pods if pod["status"]["phase"] == "Pending"]
            if not pending:
                return
            address = "10.0.{}.{}".format(*divmod(len(self.events), 256))
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": timestamp(self.now)}
            status = {"phase": "Running", "conditions": [ready], "podIP": address, "podIPs": [{"ip": address}]}
            self.audit(requests.patch_by_name(f"{PODS.path(NAMESPACE, pending[0])}/status", {"status": status}))


def build_template(app: str, image: str) -> Object:
    """Return the template of pods that need no scheduler, and no kubelet to terminate."""
    spec = {"nodeName": "node", "terminationGracePeriodSeconds": 0, "containers": [{"name": "main", "image": image}]}
    return {"metadata": {"labels": {"app": app}}, "spec": spec}


def write_log(path: Path, events: Iterable[Object]) -> str:
    """Write an audit log, and return its path."""
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    return str(path)


def list_objects(cluster: AuditedCluster) -> list[Object]:
    """Return the items that `kubectl get` prints for all kinds."""
    objects = []
    for kind in STORED:
        listed = cluster.send(requests.get(kind.resource.everywhere)).body
        type_ = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
        for item in listed.get("items") or ():
            metadata = {name: value for name, value in item["metadata"].items() if name != "managedFields"}
            objects.append(type_ | item | {"metadata": metadata})
    return objects
