"""The moves of components that do not run: kubelets, provisioners, and the controllers of another family.

Random edits rarely arrive at a ready pod or a finished Job, and most of a controller's work only begins there.
"""

import re
from collections.abc import Callable, Mapping
from random import Random

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Bind, Create, Delete, Object, Patch
from kubeproof.conformance.systems.kubernetes.corpus.families import HINTS, Family
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN, encode
from kubeproof.impl.controllers.autoscaler_metrics import USAGE
from kubeproof.impl.controllers.volumes import SELECTED_NODE
from tools.corpus.isolation import SHARED_NODE_NAMES
from tools.corpus.material import ALPHABETS
from tools.corpus.patches import make_patches
from tools.corpus.values import NOW, TIMES

NODES = (f"{OWN}-n1", f"{OWN}-n2")
ENDED = ("Failed", "Succeeded")
Move = Callable[[str], list[Action]]
"""Returns actions on the object with a key, or none if the move does not apply to it."""


class Absent:
    """The moves for a cluster that has these objects."""

    def __init__(self, random: Random, family: Family, objects: Mapping[str, Object]) -> None:
        self._random = random
        self._family = family
        self._objects = objects

    def list_moves(self, kind: str) -> dict[Move, float]:
        """Return the moves for a kind, with their weights."""
        components = self._family.components
        match kind:
            case "Pod":
                moves: dict[Move, float] = {self.start: 3, self.make_unready: 2, self.end: 5, self.start_all: 6, self.end_all: 1}
                moves[self.mix_all] = 2
                return moves | {self.use: 12} if "HorizontalPodAutoscaler" in self._family.kinds else moves
            case "Node":
                return {self.report: 3, self.report_all: 2, self.taint: 4}
            case "ReplicaSet" if "replicaset-controller" not in components:
                return {self.count_some: 6, self.count_all: 12 if "deployment-controller" in components else 2, self.fail: 2}
            case "Job" if "job-controller" not in components:
                return {self.finish: 12}
            case "PersistentVolumeClaim" if "PersistentVolume" in self._family.kinds:
                return {self.provision: 5, self.decline: 1}
        return {}

    # ---- the kubelet

    def start(self, key: str) -> list[Action]:
        """Make a pod ready."""
        return self._report_pod(key, "Running", is_ready=True)

    def make_unready(self, key: str) -> list[Action]:
        """Let a pod run without being ready, perhaps after restarts."""
        return self._report_pod(key, "Running", {"running": {}})

    def end(self, key: str, phase: str = "") -> list[Action]:
        """Let a pod fail or succeed."""
        phase = phase or self._random.choice(("Failed", *ENDED))
        code = self._random.choice((1, 42)) if phase == "Failed" else 0
        return self._report_pod(key, phase, {"terminated": {"exitCode": code, "finishedAt": self._random.choice((NOW, *TIMES))}})

    def start_all(self, _key: str) -> list[Action]:
        """Do what healthy kubelets would: start the new pods, and remove the deleted ones."""
        actions: list[Action] = []
        for key, pod in self._select("Pod").items():
            if "deletionTimestamp" in pod["metadata"]:
                actions.append(Delete("Pod", key.partition("/")[2], {"gracePeriodSeconds": 0}))
            elif pod.get("status", {}).get("phase", "Pending") == "Pending":
                actions += self.start(key)
        return actions

    def end_all(self, _key: str) -> list[Action]:
        """Let all pods end in the same way."""
        phase = self._random.choice(ENDED)
        return [action for key in self._select("Pod") for action in self.end(key, phase)]

    def mix_all(self, _key: str) -> list[Action]:
        """Let each pod go its own way, since a controller that ranks or counts pods needs some in each state."""
        moves = (self.start, self.start, self.make_unready, self.end)
        return [action for key in self._select("Pod") for action in self._random.choice(moves)(key)]

    def use(self, key: str) -> list[Action]:
        """Change what one pod uses, or what all do."""
        keys = self._random.choice([[key], [*self._select("Pod")]])
        patch = {"metadata": {"annotations": {USAGE: self._random.choice(ALPHABETS.entries[USAGE])}}}
        return [Patch("Pod", key.partition("/")[2], patch) for key in keys]

    def report(self, key: str) -> list[Action]:
        """Send a node's heartbeat, with a condition that may have changed."""
        type_ = self._random.choice(("Ready", "Ready", "Ready", *ALPHABETS.examples["NodeCondition.type"]))
        return self._report_node(key, type_, self._random.choice(("True", "False")))

    def report_all(self, _key: str) -> list[Action]:
        """Let all nodes report that they are ready, or that they are not."""
        status = self._random.choice(("True", "True", "False"))
        return [action for key in self._select("Node") for action in self._report_node(key, "Ready", status)]

    # ---- controllers

    def taint(self, key: str) -> list[Action]:
        """Add a taint to a node, or remove its taints."""
        taints = self._objects[key].get("spec", {}).get("taints", [])
        effect = self._random.choice(("NoExecute", "NoExecute", "NoSchedule", "PreferNoSchedule"))
        added = {"key": self._random.choice(ALPHABETS.examples["Taint.key"]), "effect": effect}
        new = None if taints and self._random.random() < 0.5 else [*taints, added]
        return [Patch("Node", key.partition("/")[2], {"spec": {"taints": new}})]

    def count_some(self, key: str) -> list[Action]:
        """Write the status of a ReplicaSet whose pods may be missing, surplus or unready."""
        wanted = self._objects[key]["spec"].get("replicas", 1)
        replicas = self._random.choice((wanted, wanted, wanted + 1, max(0, wanted - 1)))
        ready = self._random.randint(0, replicas)
        return self._count(key, replicas, ready, self._random.choice((ready, max(0, ready - 1))))

    def count_all(self, _key: str) -> list[Action]:
        """Let all ReplicaSets have the available pods that they want."""
        wanted = {key: value["spec"].get("replicas", 1) for key, value in self._select("ReplicaSet").items()}
        return [action for key, replicas in wanted.items() for action in self._count(key, replicas, replicas, replicas)]

    def fail(self, key: str) -> list[Action]:
        """Report that a ReplicaSet cannot create its pods, or that it cannot delete them."""
        reason = self._random.choice(("FailedCreate", "FailedDelete"))
        failure = {"type": "ReplicaFailure", "status": "True", "reason": reason, "lastTransitionTime": NOW}
        return self._write_status(key, {"conditions": [failure]})

    def finish(self, key: str) -> list[Action]:
        """Let a Job complete, fail, or begin to fail."""
        types = self._random.choice([("SuccessCriteriaMet", "Complete"), ("FailureTarget", "Failed")] * 2 + [("FailureTarget",)])
        conditions = [{"type": type_, "status": "True", "lastTransitionTime": NOW} for type_ in types]
        status: Object = {"startTime": self._random.choice(TIMES), "conditions": conditions}
        if "Complete" in types:
            status["completionTime"] = NOW
        return self._write_status(key, status)

    def provision(self, key: str) -> list[Action]:
        """Create a volume for a claim, as a CSI driver's provisioner would."""
        claim = self._objects[key]
        name = f"{OWN}-for-{claim['metadata']['name']}"
        spec = {
            field: claim["spec"][field] for field in ("accessModes", "storageClassName", "volumeMode") if field in claim["spec"]
        }
        spec |= {
            "capacity": claim["spec"]["resources"]["requests"],
            "claimRef": {"namespace": OWN, "name": claim["metadata"]["name"], "uid": claim["metadata"]["uid"]},
            "csi": {"driver": "example.com", "volumeHandle": name},
            "persistentVolumeReclaimPolicy": self._random.choice(("Delete", "Retain")),
        }
        if self._family.has_scheduler and self._random.random() < 0.5:
            spec["nodeAffinity"] = self._random.choice(ALPHABETS.examples["PersistentVolumeSpec.nodeAffinity"])
        metadata = {"name": name, "annotations": {"pv.kubernetes.io/provisioned-by": "example.com"}}
        return [Create({"kind": "PersistentVolume", "metadata": metadata, "spec": spec})]

    def decline(self, key: str) -> list[Action]:
        """Take the selected node from a claim, as a provisioner does that cannot create a volume there."""
        return [Patch("PersistentVolumeClaim", key.partition("/")[2], {"metadata": {"annotations": {SELECTED_NODE: None}}})]

    def _report_pod(self, key: str, phase: str, state: Object | None = None, *, is_ready: bool = False) -> list[Action]:
        pod = self._objects[key]
        old, is_bound = pod.get("status", {}), "nodeName" in pod["spec"]
        if old.get("phase") in ENDED or (self._family.has_scheduler and not is_bound):
            return []
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": self._random.choice(TIMES)}
        status: Object = {"phase": phase, "conditions": _replace_condition(old, ready)}
        if "Service" in self._family.kinds and "podIP" not in old:
            status["podIP"] = f"10.1.1.{self._random.randint(1, 9)}"
        if state:
            for field, containers in (("containerStatuses", "containers"), ("initContainerStatuses", "initContainers")):
                if containers in pod["spec"]:
                    status[field] = [self._report_container(container, state) for container in pod["spec"][containers]]
        if is_bound:
            return self._write_status(key, status)
        required = re.search(rf"{OWN}-n\d", encode(pod["spec"].get("affinity")))  # A DaemonSet's pod names its node there.
        node = required[0] if required else self._random.choice(SHARED_NODE_NAMES if self._family.name == HINTS else NODES)
        return [Bind("Pod", key.partition("/")[2], node), *self._write_status(key, status)]

    def _report_container(self, container: Object, state: Object) -> Object:
        if "terminated" in state and "restartPolicy" in container:  # A sidecar ends by itself, with its own code and time.
            state = {"terminated": {"exitCode": self._random.choice((0, 42)), "finishedAt": self._random.choice(TIMES)}}
        return {"name": container["name"], "restartCount": self._random.choice((0, 0, 1, 2, 7)), "state": state}

    def _report_node(self, key: str, type_: str, status: str) -> list[Action]:
        condition = {"type": type_, "status": status, "lastHeartbeatTime": NOW}
        return self._write_status(key, {"conditions": _replace_condition(self._objects[key].get("status", {}), condition)})

    def _count(self, key: str, replicas: int, ready: int, available: int) -> list[Action]:
        counts = {"replicas": replicas, "readyReplicas": ready, "availableReplicas": available}
        return self._write_status(key, counts | {"observedGeneration": self._objects[key]["metadata"].get("generation", 1)})

    def _write_status(self, key: str, fields: Object) -> list[Action]:
        old = self._objects[key]
        return make_patches(key, old, old | {"status": old.get("status", {}) | fields})

    def _select(self, kind: str) -> dict[str, Object]:
        return {key: value for key, value in self._objects.items() if value["kind"] == kind}


def _replace_condition(status: Object, condition: Object) -> list[Object]:
    return [*(other for other in status.get("conditions", ()) if other.get("type") != condition["type"]), condition]
