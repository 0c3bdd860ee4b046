"""The real controllers and those of the reference bring the same objects to the same state at rest, each on a server of its own.

Each scenario has a namespace and some steps. After each step, everything comes to rest.
"""

import json
import re
import subprocess
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import ClusterObject, Names
from tests.conformance.serve.real_components import CONTROLLER_MANAGER, component, find
from tests.conformance.serve.server import Cluster, served

pytestmark = pytest.mark.xdist_group("processes")


pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

GROUPS = {
    "/apis/apps/v1": ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "ControllerRevision"),
    "/apis/batch/v1": ("Job",),
    "/apis/discovery.k8s.io/v1": ("EndpointSlice",),
    "/apis/policy/v1": ("PodDisruptionBudget",),
    "/api/v1": ("ConfigMap", "PersistentVolumeClaim", "Pod", "ResourceQuota", "Service"),
}
PATHS = {kind: (group, f"{kind.lower()}s") for group, kinds in GROUPS.items() for kind in kinds}
QUIET_S, LONGEST_S = 9, 75
LABELS = {"app": "web"}


class Act(NamedTuple):
    """Creates an object if there is none of this name, else merges the fields into it. Without fields, it is deleted."""

    kind: str
    fields: Any = None
    name: str = "web"
    policy: str = "Background"


def workload(kind: str, image: str = "app:1", **spec: Any) -> Act:
    """A new workload."""
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "main", "image": image}]}}
    return Act(kind, {"spec": {"selector": {"matchLabels": LABELS}, "template": template} | spec})


def job(image: str, **spec: Any) -> Act:
    """A new Job."""
    pod = {"containers": [{"name": "main", "image": image}], "restartPolicy": "Never"}
    return Act("Job", {"spec": {"template": {"spec": pod}} | spec})


def image(kind: str, name: str) -> Act:
    """A rollout of another image."""
    return Act(kind, {"spec": {"template": {"spec": {"containers": [{"name": "main", "image": name}]}}}})


def spec(kind: str, **fields: Any) -> Act:
    """A change of a spec, or a new object with this one."""
    return Act(kind, {"spec": fields})


AT_ONCE = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
SCENARIOS: dict[str, list[list[Act]]] = {
    "deployment-history": [[workload("Deployment", replicas=1, revisionHistoryLimit=0)], [image("Deployment", "app:2")]],
    "deployment-stuck": [
        [workload("Deployment", replicas=3, strategy=AT_ONCE)],
        [image("Deployment", "unready")],
        [spec("Deployment", replicas=5)],
        [image("Deployment", "app:3")],
    ],
    "deployment-rollover": [
        [workload("Deployment", replicas=2)],
        [image("Deployment", "pending:1")],
        [image("Deployment", "pending:2")],
        [image("Deployment", "app:1")],
    ],
    "deployment-late": [[workload("Deployment", "pending", replicas=1, progressDeadlineSeconds=2)], [image("Deployment", "app")]],
    "deployment-quota": [
        [spec("ResourceQuota", hard={"pods": "1"})],
        [workload("Deployment", replicas=2)],
        [spec("ResourceQuota", hard={"pods": "5"})],
    ],
    "deployment-orphans": [
        [workload("Deployment", replicas=1)],
        [Act("Deployment", policy="Orphan")],
        [workload("Deployment", replicas=2)],
    ],
    "statefulset-on-delete": [
        [workload("StatefulSet", replicas=2, updateStrategy={"type": "OnDelete"})],
        [image("StatefulSet", "app:2")],
        [Act("Pod", name="web-0")],
    ],
    "statefulset-start": [
        [workload("StatefulSet", replicas=2, ordinals={"start": 3})],
        [spec("StatefulSet", replicas=1, ordinals={"start": 2})],
    ],
    "statefulset-parallel": [
        [workload("StatefulSet", replicas=3, podManagementPolicy="Parallel")],
        [image("StatefulSet", "unready")],
        [spec("StatefulSet", replicas=1)],
        [image("StatefulSet", "app:2")],
    ],
    "daemonset-broken": [[workload("DaemonSet")], [image("DaemonSet", "unready")], [image("DaemonSet", "app:3")]],
    "daemonset-surge": [
        [workload("DaemonSet", updateStrategy={"rollingUpdate": {"maxSurge": "100%", "maxUnavailable": 0}})],
        [image("DaemonSet", "unready")],
        [image("DaemonSet", "app:1")],
    ],
    "job-deleted-later": [[job("done", ttlSecondsAfterFinished=2)]],
    "job-too-many-indexes": [
        [job("fails", completions=3, parallelism=3, completionMode="Indexed", backoffLimitPerIndex=0, maxFailedIndexes=1)]
    ],
    "job-suspended": [
        [job("app", completions=2, parallelism=2, suspend=True)],
        [spec("Job", suspend=False)],
        [spec("Job", parallelism=0)],
    ],
    "service-manual": [
        [spec("Service", type="ExternalName", externalName="example.com")],
        [spec("Service", type="ClusterIP", externalName=None, selector=LABELS, ports=[{"port": 80}])],
        [workload("Deployment", "stays", replicas=2)],
        [spec("Deployment", replicas=1)],
    ],
    "budget": [
        [
            workload("StatefulSet", replicas=3),
            spec("PodDisruptionBudget", selector={"matchLabels": LABELS}, maxUnavailable="30%"),
        ],
        [spec("StatefulSet", replicas=5)],
        [spec("PodDisruptionBudget", maxUnavailable=0)],
    ],
    "foreground": [[workload("ReplicaSet", "stays", replicas=1)], [Act("ReplicaSet", policy="Foreground")]],
}


class Player:
    """Plays all scenarios side by side on a server."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._names = cluster, {name: Names() for name in SCENARIOS}

    def play(self) -> dict[str, Any]:
        """The objects at rest, by scenario and step."""
        states = {}
        with self._cluster.client() as client:
            for name in SCENARIOS:
                self._send(client, "POST", "/api/v1/namespaces", {"metadata": {"name": name}})
            self._rest(client)
            for number in range(max(map(len, SCENARIOS.values()))):
                playing = {name: steps[number] for name, steps in SCENARIOS.items() if number < len(steps)}
                for name, step in playing.items():
                    for act in step:
                        self._act(client, name, act)
                found = self._rest(client)
                for name in playing:
                    own = [each for each in found if each.namespace == name and each.name != "kube-root-ca.crt"]
                    states[f"{name}, step {number + 1}"] = _without_nodes(self._names[name].canonicalize(number + 1, own))
        return states

    def _act(self, client: HTTPSConnection, namespace: str, act: Act) -> None:
        group, plural = PATHS[act.kind]
        collection = f"{group}/namespaces/{namespace}/{plural}"
        path = f"{collection}/{act.name}"
        if act.fields is None:
            code, answer = self._send(client, "DELETE", path, {"propagationPolicy": act.policy})
        elif self._send(client, "GET", path)[0] == 404:
            code, answer = self._send(client, "POST", collection, {"metadata": {"name": act.name}} | act.fields)
        else:
            code, answer = self._send(client, "PATCH", path, act.fields, "application/strategic-merge-patch+json")
        assert code < 300, answer

    def _rest(self, client: HTTPSConnection) -> list[ClusterObject]:
        """All objects, when they have not changed for some time."""
        begin = since = time.monotonic()
        last: list[ClusterObject] = []
        while time.monotonic() < min(since + QUIET_S, begin + LONGEST_S):
            found = [
                ClusterObject(kind, each)
                for kind, (group, plural) in PATHS.items()
                for each in self._send(client, "GET", f"{group}/{plural}")[1]["items"]
            ]
            if found != last:
                last, since = found, time.monotonic()
            time.sleep(1)
        return last

    def _send(self, client: HTTPSConnection, *request: Any) -> tuple[int, Any]:
        return self._cluster.send(client, *request)


def _without_nodes(value: Any) -> Any:
    """The scheduler takes any of the nodes that are equally good."""
    return json.loads(re.sub(r'"node-\d"', '"a node"', json.dumps(value)))


def _differences(ours: dict[str, Any], real: dict[str, Any]) -> Iterable[str]:
    for step, objects in real.items():
        for name in sorted({*objects, *ours[step]}):
            if (seen := ours[step].get(name)) != (expected := objects.get(name)):
                yield f"{step}, {name}: expected {expected}, got {seen}"


@pytest.mark.long
def test_same_state_as_with_the_real_controllers(tmp_path: Path) -> None:
    version = subprocess.run([find(CONTROLLER_MANAGER), "--version"], capture_output=True, text=True, check=True).stdout
    if " v1.36." not in version:
        pytest.skip(f"the reference writes the fields of Kubernetes 1.36, not of {version.strip()}")
    with ExitStack() as stack:
        folders = [tmp_path / name for name in ("ours", "real")]
        for each in folders:
            each.mkdir()
        ours = stack.enter_context(served(folders[0]))
        real = stack.enter_context(served(folders[1], "--without", CONTROLLER_MANAGER))
        stack.enter_context(component(CONTROLLER_MANAGER, folders[1], real.kubeconfig))
        with ThreadPoolExecutor() as threads:
            found, expected = threads.map(lambda each: Player(each).play(), (ours, real))
    assert [*_differences(found, expected)] == []
