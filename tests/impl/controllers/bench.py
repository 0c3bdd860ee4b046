"""Controllers beside an API server, with nodes that play the pods. Time passes only when nothing is left to do."""

import json
from collections.abc import Callable, Collection, Iterable
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.apiserver.client import start_server

PATHS = {
    "Pod": "/api/v1/namespaces/default/pods",
    "PersistentVolumeClaim": "/api/v1/namespaces/default/persistentvolumeclaims",
    "ReplicationController": "/api/v1/namespaces/default/replicationcontrollers",
    "HorizontalPodAutoscaler": "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers",
    "Event": "/api/v1/namespaces/default/events",
    "Node": "/api/v1/nodes",
    "Deployment": "/apis/apps/v1/namespaces/default/deployments",
    "ReplicaSet": "/apis/apps/v1/namespaces/default/replicasets",
    "StatefulSet": "/apis/apps/v1/namespaces/default/statefulsets",
    "DaemonSet": "/apis/apps/v1/namespaces/default/daemonsets",
    "ControllerRevision": "/apis/apps/v1/namespaces/default/controllerrevisions",
    "Job": "/apis/batch/v1/namespaces/default/jobs",
    "CronJob": "/apis/batch/v1/namespaces/default/cronjobs",
    "PodDisruptionBudget": "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
}
PATCHES = {dict: "application/merge-patch+json", list: "application/json-patch+json"}
MINUTE = 60


class Bench:
    """The image of a pod says what becomes of it: `unready`, `pending`, `done` (succeeds), `fails`, `stays` (when deleted)."""

    def __init__(self, *controllers: Controller, release: Release = DEFAULT_RELEASE) -> None:
        self.now, self.log = 1_800_000_000.0, list[str]()
        self.requests: list[Request] = []
        """All requests of the controllers, also those that were rejected."""
        self.late: Collection[Resource] = ()
        """The collections whose events the controllers do not get."""
        self.fails: Callable[[Request], bool] = lambda _request: False
        """Whether a request of the controllers gets status 500."""
        self._server = start_server(lambda: timestamp(self.now), release)
        self.send("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
        self._manager = ControllerManager(controllers, self._handle, lambda: None, release=release)

    def send(self, method: str, path: str, body: Any = None, content_type: str = "application/json") -> Any:
        """Send a request that must succeed."""
        data = b"" if body is None else json.dumps(body).encode()
        response = self._server.handle(Request.to(method, path, {"content-type": content_type}, data))
        assert response.code < 300, response.body
        return response.body

    def create(self, kind: str, name: str, **fields: Any) -> Any:
        """Create an object, and let everything settle."""
        fields["metadata"] = {"name": name} | fields.get("metadata", {})
        status = fields.pop("status", None)
        created = self.send("POST", PATHS[kind], fields)
        if status is not None:
            created = self.send("PUT", f"{PATHS[kind]}/{name}/status", created | {"status": status})
        self.settle()
        return created

    def patch(self, kind: str, name: str, change: Any, subresource: str = "") -> Any:
        """Change an object, and let everything settle."""
        changed = self.send("PATCH", f"{PATHS[kind]}/{name}{subresource}", change, PATCHES[type(change)])
        self.settle()
        return changed

    def delete(self, kind: str, name: str, **options: Any) -> None:
        """Delete an object, and let everything settle."""
        self.send("DELETE", f"{PATHS[kind]}/{name}", options or None)
        self.settle()

    def get(self, kind: str, name: str) -> Any:
        """An object."""
        return self.send("GET", f"{PATHS[kind]}/{name}")

    def all(self, kind: str) -> list[Any]:
        """The objects of a kind, by their names."""
        return list(self.send("GET", PATHS[kind])["items"])

    def events(self, kind: str) -> list[str]:
        """The reasons and messages of the Events about objects of a kind, the oldest first."""
        found = [each for each in self.all("Event") if each["involvedObject"]["kind"] == kind]
        return [f"{each['reason']}: {each['message']}" for each in found]

    def writes(self) -> list[str]:
        """The writes of the controllers since the last call, without those to a status: `create pods`, `update replicasets/a`."""
        log, self.log = self.log, []
        return log

    def bodies(self, method: str, end: str = "") -> list[Any]:
        """The bodies of the controllers' requests with a method, and with a path that has this end."""
        return [json.loads(each.body) for each in self.requests if each.method == method and each.path.endswith(end)]

    def sent(self) -> list[str]:
        """The requests of the controllers in the default namespace since the last call, without Events: `PUT jobs/a/status`."""
        found = [f"{each.method} {each.path.split('/default/')[1]}" for each in self.requests if "/default/" in each.path]
        self.requests.clear()
        return [each for each in found if " events" not in each]

    def settle(self, seconds: float = 3) -> None:
        """Let the controllers and nodes work, until they have nothing to do for some seconds."""
        idle_at = self.now + seconds
        for _ in range(10_000):
            if self._manager.update(self.now, self.late):
                for _ in self._manager.sync(self.now):
                    pass
            elif sum(self._play(pod) for pod in self.all("Pod")):
                continue
            elif (due := self._manager.next_time()) is not None and due <= idle_at:
                self.now = max(due, self.now)
            else:
                self.now = idle_at
                return
        raise AssertionError(f"no rest: {self.log[-5:]}")

    def report(self, name: str, phase: str = "Running", *, ready: bool = True, exit_code: int = 0, **status: Any) -> None:
        """The kubelet reports the state of a pod."""
        pod = self.get("Pod", name)
        self._report(pod, phase, ready=ready and phase == "Running", exit_code=exit_code, **status)
        self.settle()

    def _report(self, pod: Any, phase: str, *, ready: bool, exit_code: int = 0, **status: Any) -> None:
        old = next((each for each in pod["status"].get("conditions", ()) if each["type"] == "Ready"), {})
        text = "True" if ready else "False"
        since = old["lastTransitionTime"] if old.get("status") == text else timestamp(self.now)
        state = {"running": {"startedAt": timestamp(self.now)}}
        if phase in ("Succeeded", "Failed"):
            state = {"terminated": {"exitCode": exit_code, "finishedAt": timestamp(self.now), "reason": "Ended"}}
        containers = [
            {"name": each["name"], "image": each["image"], "imageID": "", "ready": ready, "restartCount": 0, "state": state}
            for each in pod["spec"]["containers"]
        ]
        own = {"phase": phase, "containerStatuses": containers, "podIP": "10.0.0.1"} | status
        own.setdefault("startTime", pod["status"].get("startTime", timestamp(self.now)))
        own["conditions"] = [{"type": "Ready", "status": text, "lastTransitionTime": since}, *status.get("conditions", ())]
        path = f"{PATHS['Pod']}/{pod['metadata']['name']}"
        self.send("PUT", f"{path}/status", pod | {"status": pod["status"] | own})

    def _play(self, pod: Any) -> bool:
        """What the scheduler and the kubelet do next with a pod. Returns whether it was something."""
        name, image = pod["metadata"]["name"], pod["spec"]["containers"][0]["image"].split(":")[0]
        path, phase = f"{PATHS['Pod']}/{name}", pod["status"]["phase"]
        if "deletionTimestamp" in pod["metadata"]:
            if image == "stays":
                return False
            if phase not in ("Succeeded", "Failed"):
                self._report(pod, "Failed", ready=False, exit_code=143)
            elif pod["metadata"]["deletionGracePeriodSeconds"]:
                self.send("DELETE", path, {"gracePeriodSeconds": 0})
            else:
                return False
        elif "nodeName" not in pod["spec"]:
            self.send("POST", f"{path}/binding", {"metadata": {"name": name}, "target": {"kind": "Node", "name": _node(pod)}})
        elif phase == "Pending" and image != "pending":
            self._report(pod, "Running", ready=image != "unready")
        elif phase == "Running" and image in ("done", "fails"):
            self._report(pod, "Succeeded" if image == "done" else "Failed", ready=False, exit_code=int(image == "fails"))
        else:
            return False
        return True

    def _handle(self, request: Request) -> Any:
        self.requests.append(request)
        if self.fails(request):
            return Response(500, {"kind": "Status", "message": "etcdserver: request timed out"})
        response = self._server.handle(request)
        if request.method != "GET" and not request.path.endswith("/status") and response.code < 400:
            verb = {"POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}[request.method]
            self.log.append(f"{verb} {request.path.split('/namespaces/default/')[-1]}")
        return response


def _node(pod: Any) -> str:
    required = pod["spec"].get("affinity", {}).get("nodeAffinity", {}).get("requiredDuringSchedulingIgnoredDuringExecution", {})
    named = [field["values"][0] for term in required.get("nodeSelectorTerms", ()) for field in term.get("matchFields", ())]
    return str(named[0]) if named else "node-1"


def template(image: str = "app:1", *, labels: dict[str, str] | None = None, **spec: Any) -> Any:
    """A pod template."""
    return {"metadata": {"labels": labels or {"app": "web"}}, "spec": {"containers": [{"name": "main", "image": image}], **spec}}


def workload(image: str = "app:1", **spec: Any) -> Any:
    """The spec of a workload that selects its pods by app=web."""
    return {"selector": {"matchLabels": {"app": "web"}}, "template": template(image)} | spec


def new_image(image: str) -> Any:
    """A patch of the template."""
    return [{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image}]


def conditions(value: Any) -> dict[str, str]:
    """The conditions of an object: `True MinimumReplicasAvailable`."""
    return {each["type"]: f"{each['status']} {each.get('reason', '')}".strip() for each in value["status"].get("conditions", ())}


def names(values: Iterable[Any]) -> list[str]:
    """The names of objects."""
    return [each["metadata"]["name"] for each in values]
