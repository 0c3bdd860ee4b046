"""Rewrites the objects of a plan, so that it disturbs neither other plans nor the rest of the cluster.

Namespaces and cluster-scoped objects get the name of the sandbox as a prefix. Its nodes have a label that its pods select, and a
taint that only they tolerate. Its claims and volumes have a storage class of their own, so no real disk is provisioned.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS
from kubeproof.conformance.conform.cluster.environment import Environment
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER

SANDBOX = "kubeproof.io/sandbox"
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

    @property
    def taint(self) -> Object:
        """The taint of its nodes, which is also the toleration of its pods."""
        return {"key": SANDBOX, "value": self.sandbox, "effect": "NoSchedule"}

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
        if kind == "Node" and "taints" in (value.get("spec") or ()):
            value["spec"]["taints"] = [*(value["spec"]["taints"] or ()), self.taint]
        spec = at(value, *POD_SPECS.get(kind, ("spec", "template", "spec")))
        if isinstance(spec, dict) and is_whole and self.environment.scheduler != DEFAULT_SCHEDULER:
            spec.setdefault("schedulerName", self.environment.scheduler)
        if isinstance(spec, dict) and not self.image:
            self._confine_pod(spec, is_whole=is_whole)
        return value

    def _confine_pod(self, spec: Object, *, is_whole: bool) -> None:
        if is_whole or "tolerations" in spec:
            spec["tolerations"] = [*(spec.get("tolerations") or ()), self.taint | {"operator": "Equal"}]
        if is_whole or "nodeSelector" in spec:
            spec["nodeSelector"] = (spec.get("nodeSelector") or {}) | {SANDBOX: self.sandbox}
        if is_whole and self.assigns_nodes:
            spec.setdefault("nodeName", self.rename("node-1"))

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
            fields["env"] = [*fields.get("env", ()), {"name": "KUBEPROOF_IMAGE", "value": fields["image"]}]
            fields["image"] = self.image
        return fields
