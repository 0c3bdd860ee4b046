"""Rewrites the objects of a plan, so that it disturbs neither other plans nor the rest of the cluster.

Namespaces and cluster-scoped objects get the name of the sandbox as a prefix. Its nodes have a label that its pods select, and
taints that only they tolerate. Its claims and volumes have a storage class of their own, so no real disk is provisioned.

kubelets.py makes the simulated nodes, so that nothing outside the sandbox acts on them.

A selector keeps the test's pods on the simulated nodes. If a wrong scheduler binds one to a real node, the test deletes that
pod immediately, and reports it. A pod on a real node meets none of the full or tainted nodes that its plan has prepared. So the
plan then runs again, with pods that also request an extended resource which only the simulated nodes have.
"""

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER

PREFIX = re.compile(r"kubeproof-[0-9a-f]{6}\b")
"""The name of a run, with which the names of its sandboxes start."""
RUN = "kubeproof.io/run"
"""Each object that the test creates has this label, whose value is the name of its run."""
SANDBOX = "kubeproof.io/sandbox"
PLANNED_IMAGE = "KUBEPROOF_IMAGE"
"""The variable with the image of the plan, in a container that runs another."""
EFFECTS = ("NoSchedule", "NoExecute", "PreferNoSchedule")
"""Many workloads tolerate every taint of one effect, or of the first two. The third still makes them prefer a real node."""
POD_SECURITY = "pod-security.kubernetes.io/enforce"
NO_SCHEDULER = "kubeproof-none"
NODE_NAME = re.compile(r"node-\d+")
REFERENCES = (
    "nodeName",
    "volumeName",
    "priorityClassName",
    "runtimeClassName",
    "namespace",
    "namespaces",
    "kubernetes.io/hostname",
)
UNCONFINED = (
    "externalIPs",
    "globalDefault",
    "namespaceSelector",
    "nodeAffinityPolicy",
    "resourceClaims",
    "storageclass.beta.kubernetes.io/is-default-class",
    "storageclass.kubernetes.io/is-default-class",
)
"""With these fields, an object affects or reads what lies outside its sandbox."""
UNCONFINED_VALUES = (("type", "LoadBalancer"), ("persistentVolumeReclaimPolicy", "Recycle"))
"""A cloud would create a load balancer, and a pod would erase the volume's path on a real node."""
NO_PROVISIONER = "kubernetes.io/no-provisioner"
POD_SPECS = {"Pod": ("spec",), "CronJob": ("spec", "jobTemplate", "spec", "template", "spec")}


def list_fields(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the keys and values of all mappings in a value."""
    if isinstance(value, dict):
        for key, child in value.items():
            yield key, child
            yield from list_fields(child)
    elif isinstance(value, list):
        for item in value:
            yield from list_fields(item)


def find_obstacle(step: Step) -> str:
    """Return what a step uses that a client cannot confine to a sandbox, or ""."""
    kind, namespace, name = step.target
    for part in (namespace, name, step.value.get("subresource", "")):
        if "/" in part or part == "..":
            return f"the name {part!r}"
    if step.verb == "lose-node" and kind != "Node":
        return "the step lose-node without the name of a node"
    if kind and kind not in KINDS:
        return f"the kind {kind}"
    if kind == "Node" and (step.verb in ("create", "delete") or not NODE_NAME.fullmatch(name)):
        return "a node other than node-1, node-2 and so on"
    if step.value.get("provisioner", NO_PROVISIONER) != NO_PROVISIONER:
        return "a provisioner"
    if at(step.value, "spec", "hostPath") and at(step.value, "spec", "persistentVolumeReclaimPolicy") == "Delete":
        return "a hostPath that the cluster would erase"
    for key, value in list_fields(step.value):
        if key in UNCONFINED:
            return f"the field {key}"
        if (key, value) in UNCONFINED_VALUES:
            return f"{key}: {value}"
    return ""


class Isolation(NamedTuple):
    """The rewriting for one sandbox."""

    sandbox: str
    image: str | None = None
    """If there is one, all containers run it on the cluster's nodes."""
    assigns_nodes: bool = False
    """Whether pods are created with a node, since no scheduler would keep them in the sandbox."""
    environment: Environment = Environment()
    is_fenced: bool = False
    """Whether its pods also request a resource that only its nodes have, since the scheduler has ignored their selector."""

    @property
    def labels(self) -> dict[str, str]:
        """The labels of each object that is created in the sandbox."""
        return {RUN: self.sandbox.rpartition("-")[0]}

    @property
    def taints(self) -> list[Object]:
        """The taints of its nodes."""
        return [{"key": SANDBOX, "value": self.sandbox, "effect": effect} for effect in EFFECTS]

    def rename(self, name: str) -> str:
        """Return the real name of a namespace or a cluster-scoped object."""
        return self.sandbox if name == "default" else f"{self.sandbox}-{name}"

    def restore_names(self, text: str) -> str:
        """Return a text with the names of the plan."""
        return text.replace(f"{self.sandbox}-", "").replace(self.sandbox, "default")

    def confine(self, given: Object, *, is_whole: bool) -> Object:
        """Return an object, or else a merge patch, for the sandbox."""
        value: Object = self._rewrite("", given)
        kind = value["kind"]
        metadata = value.setdefault("metadata", {})
        if KINDS[kind].namespaced:
            metadata["namespace"] = self.rename(at(given, "metadata", "namespace") or "default")
        else:
            metadata.pop("namespace", None)
            if "name" in metadata:
                metadata["name"] = self.rename(given["metadata"]["name"])
        if is_whole:
            metadata["labels"] = (metadata.get("labels") or {}) | self.labels
        if is_whole and kind == "Namespace" and self.environment.security:
            metadata["labels"].setdefault(POD_SECURITY, self.environment.security)
        if kind == "Node" and "taints" in (value.get("spec") or ()):
            value["spec"]["taints"] = [*(value["spec"]["taints"] or ()), *self.taints]
        spec = at(value, *POD_SPECS.get(kind, ("spec", "template", "spec")))
        if isinstance(spec, dict) and is_whole and self.environment.scheduler != DEFAULT_SCHEDULER:
            spec.setdefault("schedulerName", self.environment.scheduler)
        if isinstance(spec, dict) and not self.image:
            self._confine_pod(spec, is_whole=is_whole)
        return value

    def _confine_pod(self, spec: Object, *, is_whole: bool) -> None:
        if is_whole or "tolerations" in spec:
            own = [taint | {"operator": "Equal"} for taint in self.taints]
            learned = [{"key": key, "operator": "Exists"} for key in self.environment.taints]
            spec["tolerations"] = [*(spec.get("tolerations") or ()), *own, *learned]
        if is_whole or "nodeSelector" in spec:
            spec["nodeSelector"] = (spec.get("nodeSelector") or {}) | {SANDBOX: self.sandbox}
        if is_whole and self.assigns_nodes:
            spec.setdefault("nodeName", self.rename("node-1"))
        if self.is_fenced and spec.get("containers"):
            first = spec["containers"][0]
            resources = first.get("resources") or {}
            first["resources"] = resources | {key: (resources.get(key) or {}) | {SANDBOX: "1"} for key in ("requests", "limits")}

    def _rewrite(self, key: str, value: Any) -> Any:
        if isinstance(value, list):
            return [self._rewrite(key, item) for item in value]
        if isinstance(value, str) and value and (key in REFERENCES or (key == "values" and NODE_NAME.fullmatch(value))):
            return self.rename(value)
        if not isinstance(value, dict):
            return value
        fields = {field: self._rewrite(field, child) for field, child in value.items()}
        if "accessModes" in fields and key == "spec":
            fields["storageClassName"] = self.rename(fields.get("storageClassName") or "none")
        if self.image and "image" in fields and key == "containers":
            # A step that changes the image must still start a rollout.
            fields["env"] = [*fields.get("env", ()), {"name": PLANNED_IMAGE, "value": fields["image"]}]
            fields["image"] = self.image
        return fields
