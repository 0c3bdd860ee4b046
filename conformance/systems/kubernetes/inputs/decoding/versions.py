"""Resolves the `apiVersion` and `kind` of a manifest to a built-in kind of the reference API server.

Old charts still use removed API versions, such as `policy/v1beta1`. Those that mean the same as their successors are converted,
and the others are errors. A misspelt built-in kind is an error too, since it would otherwise pass for a custom resource and go
unchecked. `decoding` calls this for every manifest.
"""

from collections.abc import Collection
from difflib import get_close_matches

from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, quote_value
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.release import parse_version

SAME_MEANING = {
    ("apps/v1beta2", "DaemonSet"): "1.16",
    ("apps/v1beta2", "Deployment"): "1.16",
    ("apps/v1beta2", "ReplicaSet"): "1.16",
    ("apps/v1beta2", "StatefulSet"): "1.16",
    ("autoscaling/v2beta1", "HorizontalPodAutoscaler"): "1.25",
    ("autoscaling/v2beta2", "HorizontalPodAutoscaler"): "1.26",
    ("batch/v1beta1", "CronJob"): "1.25",
    ("node.k8s.io/v1beta1", "RuntimeClass"): "1.25",
    ("policy/v1beta1", "PodDisruptionBudget"): "1.25",
    ("scheduling.k8s.io/v1beta1", "PriorityClass"): "1.22",
    ("storage.k8s.io/v1beta1", "CSIDriver"): "1.22",
    ("storage.k8s.io/v1beta1", "CSINode"): "1.22",
    ("storage.k8s.io/v1beta1", "CSIStorageCapacity"): "1.27",
    ("storage.k8s.io/v1beta1", "StorageClass"): "1.22",
}
"""Removed versions that mean what their successors mean, and the release without them (the Deprecated API Migration Guide).

Workloads of extensions/v1beta1 and apps/v1beta1 are not among them: they had other defaults for rollouts.
"""
OTHER_MEANING = {
    ("discovery.k8s.io/v1beta1", "EndpointSlice"): "1.25",
    ("events.k8s.io/v1beta1", "Event"): "1.25",
    ("extensions/v1beta1", "Ingress"): "1.22",
    ("flowcontrol.apiserver.k8s.io/v1beta1", "FlowSchema"): "1.26",
    ("flowcontrol.apiserver.k8s.io/v1beta1", "PriorityLevelConfiguration"): "1.26",
    ("flowcontrol.apiserver.k8s.io/v1beta2", "FlowSchema"): "1.29",
    ("flowcontrol.apiserver.k8s.io/v1beta2", "PriorityLevelConfiguration"): "1.29",
    ("flowcontrol.apiserver.k8s.io/v1beta3", "FlowSchema"): "1.32",
    ("flowcontrol.apiserver.k8s.io/v1beta3", "PriorityLevelConfiguration"): "1.32",
    ("networking.k8s.io/v1beta1", "Ingress"): "1.22",
    ("policy/v1beta1", "PodSecurityPolicy"): "1.25",
}
"""Further removed versions of that guide, for which charts ask. They are not converted."""
NOT_SERVED = ("ComponentStatus", "PodSecurityPolicy")
"""Kinds of Kubernetes' own groups that the reference lacks."""
_BY_VERSION = {(kind.api_version, kind.name): kind for kind in KINDS}
_BY_NAME = {kind.name: kind for kind in sorted(KINDS, key=lambda kind: kind.version)}


def get_api_group(manifest: Manifest) -> str:
    """Return the API group of an object."""
    return str(manifest.value["apiVersion"]).rpartition("/")[0]


def resolve_kind(manifest: Manifest, resources: Collection[str]) -> Kind | None:
    """Return an object's kind if it is built in and among these resources. Raises InvalidInput if it is misspelt."""
    version = manifest.value["apiVersion"]
    name = manifest.value["kind"]
    group = get_api_group(manifest)
    # The group of a custom resource has a dot, and does not end as those of Kubernetes do.
    is_built_in = "." not in group or group.endswith(".k8s.io")
    meant = _BY_NAME.get(name)
    if meant and is_built_in and meant.plural in resources:
        if kind := _BY_VERSION.get((str(version), name)):
            return kind
        if (str(version), name) in SAME_MEANING:
            return meant
        raise manifest.invalid(f"apiVersion: expected {meant.api_version}, got {quote_value(version or None)}", "apiVersion")
    if not meant and name not in NOT_SERVED:
        siblings = [kind.name for kind in KINDS if kind.group == group]
        if (version and "." not in group) or get_close_matches(name, siblings, cutoff=0.85):
            hint = suggest_similar(name, siblings) or suggest_similar(name, _BY_NAME)
            raise manifest.origin.make_error(f"kind: expected a kind of {version}, got {quote_value(name)}{hint}", "kind")
        if not version and (close := get_close_matches(name, _BY_NAME, cutoff=0.85)):
            raise manifest.origin.make_error(f"kind: got {quote_value(name)}, did you mean {close[0]}?", "kind")
    return None


def is_removed(api_version: str, kind: str, minor: int) -> bool:
    """Whether Kubernetes 1.`minor` no longer serves a kind in an API version."""
    removal = "1.25" if kind == "PodSecurityPolicy" else SAME_MEANING.get((api_version, kind))
    return removal is not None and (1, minor) >= parse_version(removal)


def list_former_kinds(minor: int) -> list[tuple[str, str]]:
    """Return the removed versions and kinds that Kubernetes 1.`minor` still serves."""
    return [key for key, removal in (SAME_MEANING | OTHER_MEANING).items() if (1, minor) < parse_version(removal)]


def has_unknown_version(manifest: Manifest) -> bool:
    """Whether an object of a built-in kind has a version that is neither served nor converted, as an old Ingress does."""
    key = str(manifest.value["apiVersion"]), manifest.value["kind"]
    return not is_custom(manifest) and key not in _BY_VERSION and key not in SAME_MEANING


def is_custom(manifest: Manifest) -> bool:
    """Whether an object is of a kind that Kubernetes itself does not have."""
    group = get_api_group(manifest)
    return manifest.value["kind"] not in _BY_NAME or ("." in group and not group.endswith(".k8s.io"))


def convert_version(manifest: Manifest, kind: Kind) -> Manifest:
    """Convert an object from a removed API version to that of its kind. Raises InvalidInput where their meanings differ."""
    version = manifest.value["apiVersion"]
    spec = manifest.value.get("spec")
    value = manifest.value | {"apiVersion": kind.api_version}
    if isinstance(spec, dict) and version == "autoscaling/v2beta1":  # Metrics had another form, and only the limits are read.
        value["spec"] = {name: content for name, content in spec.items() if name != "metrics"}
    if isinstance(spec, dict) and version == "policy/v1beta1" and spec.get("selector") == {}:
        problem = "spec.selector: expected labels: an empty selector selects no pod in policy/v1beta1, and all in policy/v1"
        raise manifest.invalid(problem, "spec", "selector")
    return Manifest(value, manifest.origin)
