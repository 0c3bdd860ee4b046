"""Shows the objects of a state of the failover model as those of the user's own workload, for expressions in CEL.

A state has only what components act on: its pods have one dummy container, and all are in one namespace. `Observer` gives them
the namespace, labels and containers of the `originals` instead. A status is the stored one if the search keeps what its
invariants read (`setup/fidelity.py`). Only a goal of stepping by hand, and a Run of the first revision, get counts of the present
pods.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cache
from hashlib import sha256

from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Given
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import NEW, NOT_STORED, OUTAGES, TOKEN, Item, Items
from kubeproof.conformance.systems.kubernetes.invariants.invariant import WITH_PODS
from kubeproof.conformance.systems.kubernetes.invariants.offences import View
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.cel.values import WithDefaults

RESTARTED = "kubectl.kubernetes.io/restartedAt"
"""The annotation that a rollout sets, as `kubectl rollout restart` does."""
COUNTS = {
    "Deployment": ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas", "unavailableReplicas"),
    "ReplicaSet": ("readyReplicas", "availableReplicas", "fullyLabeledReplicas"),
    "StatefulSet": ("readyReplicas", "availableReplicas", "updatedReplicas", "currentReplicas"),
    "DaemonSet": ("desiredNumberScheduled", "numberReady", "numberAvailable", "numberUnavailable", "updatedNumberScheduled"),
    "Job": ("active", "ready", "succeeded", "failed"),
    "PodDisruptionBudget": ("currentHealthy", "desiredHealthy", "disruptionsAllowed"),
}
"""The counts that a status may lack while they are 0."""
_OWNERS_OF_PODS = (*WITH_PODS, "ReplicaSet", "Job")
_SET_BY_SERVER = ("uid", "generation", "creationTimestamp", "resourceVersion")
_GRACE_PERIOD_S = 30
_LAST_NUMBER = re.compile(r"\d+(?=\D*$)")


class Observer:
    """Shows the objects of a search with some `fidelity`. Absent counts read as 0, and absent conditions as empty."""

    def __init__(self, given: Given, fidelity: Fidelity) -> None:
        self._fidelity = fidelity
        self._original = given.originals[0] if given.originals else None
        self._admitted = next((value["spec"] for value in given.originals if value["kind"] == "Pod"), None)
        self._others = {make_ref(value): value for value in given.originals[1:] if value["kind"] != "Pod"}
        self._idle_pods = {ref: [*_make_idle_pods(value)] for ref, value in self._others.items()}
        self._restore_item = cache(lambda item: self._restore(item.value))

    def observe(self, items: Items) -> View:
        """Return what expressions read of the objects of a state."""
        stored = [item for item in items if item.collection not in NOT_STORED]
        pods = [item for item in stored if item.collection == "pods"]
        nodes = sum(item.collection == "nodes" for item in stored)
        unreachable = {item.name for item in items if item.collection == OUTAGES}
        objects = []
        pods_by_owner = dict(self._idle_pods)
        for item in stored:
            objects.append(self._restore_item(item))
            if item.value["kind"] not in _OWNERS_OF_PODS:
                continue
            # A state has one workload, so all pods are those of its Deployment.
            own = [pod for pod in pods if item.collection == "deployments" or pod.owner == item.uid]
            pods_by_owner[make_ref(objects[-1])] = [*map(self._restore_item, own)]
            if not self._fidelity.is_observed:
                objects[-1] = objects[-1] | {"status": _count_pods(item.value, [pod.value for pod in own], nodes)}
        present = {*map(make_ref, objects)}
        for ref, value in self._others.items():
            if ref not in present:
                idle = self._idle_pods[ref]
                status = {"status": _count_pods(value, idle, len(idle))} if value["kind"] in WITH_PODS else {}
                objects += [value | status, *idle]

        def list_pods(owner: Ref, only_ready: bool) -> list[Json]:
            own = pods_by_owner.get(owner, [])
            return (
                [pod for pod in own if fields.is_healthy(pod) and fields.node_of(pod) not in unreachable] if only_ready else own
            )

        return View(lambda kind: [value for value in objects if value["kind"] == kind.name], list_pods)

    def observe_real(self, stored: Sequence[Json]) -> View:
        """Return what expressions read of a real cluster in which a Run was replayed."""
        return self.observe(tuple(map(Item.intern, stored)))

    def _restore(self, value: Json) -> Json:
        """Return an object of the model with what the user has written in the place of its dummy fields."""
        kind = value["kind"]
        if "status" in value:
            value = value | {"status": self._complete_status(value)}
        original = self._original
        if original is None or kind == "Node":
            return value
        value = value | {"metadata": value["metadata"] | {"namespace": fields.namespace(original)}}
        if kind == "Pod":
            return self._restore_pod(value)
        if kind == original["kind"]:
            return self._restore_workload(original, value)
        if written := self._others.get(make_ref(value)):
            return written | {"status": value["status"]}
        if "template" not in value.get("spec", {}):
            return value | {"metadata": value["metadata"] | {"labels": self._restore_labels(fields.labels(value))}}
        template = self._restore_template(value["spec"]["template"])
        spec = value["spec"] | {"template": template}
        if kind == "ReplicaSet":
            selector = original["spec"]["selector"]
            added = _omit_dummy_labels(spec["selector"]["matchLabels"])
            spec["selector"] = selector | {"matchLabels": selector.get("matchLabels", {}) | added}
        return value | {"metadata": value["metadata"] | {"labels": fields.labels(template)}, "spec": spec}

    def _complete_status(self, value: Json) -> Json:
        kind = value["kind"]
        status = dict(value["status"])
        if kind == "Pod" and not self._fidelity.has_pod_details and not fields.has(value, "Ready"):
            if fields.node_of(value) or not self._fidelity.is_observed:
                status["conditions"] = [{"type": "Ready", "status": "False"}]
        if kind == "ReplicaSet":  # States fill in these two counts.
            status = {
                name: count for name, count in status.items() if count or name not in ("readyReplicas", "availableReplicas")
            }
        defaults: Json = {"conditions": []} | dict.fromkeys(COUNTS.get(kind, ()), 0)
        return WithDefaults(status, defaults)

    def _restore_workload(self, original: Json, value: Json) -> Json:
        stored = value["metadata"]
        metadata = original["metadata"] | {name: stored[name] for name in _SET_BY_SERVER if name in stored}
        spec = original["spec"] | {
            name: value["spec"][name] for name in ("replicas", "parallelism", "completions") if name in value["spec"]
        }
        if "template" in spec:
            spec["template"] = self._restore_template(value["spec"]["template"])
        return original | {"metadata": metadata | _merge_annotations(original, value), "spec": spec, "status": value["status"]}

    def _restore_template(self, stored: Json, spec: Json | None = None) -> Json:
        """Return the user's template, or a pod with its `spec`, in the version of a stored one."""
        written = self._get_template()
        template = written | {"spec": spec or written["spec"]}
        if fields.image(stored) == NEW:
            template = update_template(template)
        metadata = {"labels": self._restore_labels(fields.labels(stored))} | _merge_annotations(template, stored)
        return {"metadata": metadata, "spec": template["spec"]}

    def _restore_pod(self, pod: Json) -> Json:
        template = self._restore_template(pod, self._admitted)
        metadata = pod["metadata"] | template["metadata"]
        for owner in fields.owners(pod):
            metadata["generateName"] = f"{owner['name']}-"
            if TOKEN.fullmatch(metadata["name"]):
                metadata["name"] = f"{owner['name']}-{metadata['name']}"
        if metadata.get("deletionGracePeriodSeconds"):
            metadata["deletionGracePeriodSeconds"] = template["spec"].get("terminationGracePeriodSeconds", _GRACE_PERIOD_S)
        spec = _add_assigned_fields(template["spec"], pod)
        if self._original and (service := self._original["spec"].get("serviceName")):
            spec["subdomain"] = service
        status = pod["status"]
        if reported := status.get("containerStatuses"):
            containers = [{name: each[name] for name in ("name", "image")} for each in template["spec"]["containers"]]
            status = status | {"containerStatuses": [reported[0] | container for container in containers]}
        return pod | {"metadata": metadata, "spec": spec, "status": status}

    def _restore_labels(self, labels: dict[str, str]) -> dict[str, str]:
        return _omit_dummy_labels(labels) | fields.labels(self._get_template())

    def _get_template(self) -> Json:
        assert self._original is not None
        template: Json = self._original["spec"].get("jobTemplate", self._original)["spec"]["template"]
        return template


def update_template(template: Json) -> Json:
    """Return the template of pods after a rollout, with the next version of each image."""
    spec = dict(template["spec"])
    for name in ("containers", "initContainers"):
        if name in spec:
            spec[name] = [container | {"image": _find_next_image(container.get("image", ""))} for container in spec[name]]
    metadata = template.get("metadata", {})
    return {"metadata": metadata | {"annotations": (metadata.get("annotations") or {}) | {RESTARTED: "1"}}, "spec": spec}


def _find_next_image(image: str) -> str:
    """Change as little as possible, so that a rule about registries or the form of tags holds for the new image too."""
    reference, at, digest = image.partition("@")
    if at:
        digest = f"sha256:{sha256(digest.encode()).hexdigest()}"
    folder, slash, name = reference.rpartition("/")
    name, _, tag = name.partition(":")
    if _LAST_NUMBER.search(tag):
        tag = _LAST_NUMBER.sub(lambda number: str(int(number[0]) + 1), tag)
    elif not at:
        tag = f"{tag}-2" if tag else "2"
    return f"{folder}{slash}{name}{':' if tag else ''}{tag}{at}{digest}"


def _omit_dummy_labels(labels: dict[str, str]) -> dict[str, str]:
    return {key: value for key, value in labels.items() if key not in LABELS}


def _merge_annotations(written: Json, stored: Json) -> Json:
    annotations = (fields.at(written, "metadata", "annotations") or {}) | (fields.at(stored, "metadata", "annotations") or {})
    return {"annotations": annotations} if annotations else {}


def _add_assigned_fields(spec: Json, pod: Json) -> Json:
    """Return the spec of a pod with what its controller and the scheduler have added to the stored one."""
    stored = pod["spec"]
    spec = spec | {name: stored[name] for name in ("nodeName", "hostname") if name in stored}
    if claims := {volume["name"]: volume for volume in stored.get("volumes", ())}:
        spec["volumes"] = [*({volume["name"]: volume for volume in spec.get("volumes", ())} | claims).values()]
    if any(owner["kind"] == "DaemonSet" for owner in fields.owners(pod)):
        spec["affinity"] = spec.get("affinity", {}) | {"nodeAffinity": stored["affinity"]["nodeAffinity"]}
        replaced = [(each.get("key"), each.get("effect")) for each in stored["tolerations"]]
        own = [each for each in spec.get("tolerations", ()) if (each.get("key"), each.get("effect")) not in replaced]
        spec["tolerations"] = [*own, *stored["tolerations"]]
    return spec


def _make_idle_pods(value: Json) -> Iterator[Json]:
    """Yield the ready pods of a workload to which nothing happens."""
    if value["kind"] not in WITH_PODS:
        return
    template = value["spec"]["template"]
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    for number in range(value["spec"].get("replicas", fields.at(value, "status", "desiredNumberScheduled") or 0)):
        metadata = template.get("metadata", {}) | {"name": f"{fields.name(value)}-{number}", "namespace": fields.namespace(value)}
        yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"], "status": status}


def _count_pods(value: Json, pods: Sequence[Json], nodes: int) -> Json:
    """Return the status that a workload with these pods has once it has converged. Counts that are 0 are present, too."""
    active = [*filter(fields.is_active, pods)]
    ready = sum(map(fields.is_healthy, active))
    updated = sum(fields.image(pod) == fields.image(value["spec"]["template"]) for pod in active)
    if value["kind"] == "Job":
        return {"succeeded": 0, "failed": 0, **value["status"], "active": len(active), "ready": ready}
    if value["kind"] == "DaemonSet":
        served = len({fields.node_of(pod) or fields.name(pod) for pod in active if fields.is_healthy(pod)})
        status = {"desiredNumberScheduled": nodes, "updatedNumberScheduled": min(updated, nodes)}
        return status | {"numberReady": served, "numberAvailable": served, "numberUnavailable": nodes - served}
    status = {"replicas": len(active), "readyReplicas": ready, "availableReplicas": ready, "updatedReplicas": updated}
    return status | {"unavailableReplicas": max(0, max(len(active), value["spec"]["replicas"]) - ready)}
