"""`AppVersion`: one version of an application, with an index of what it provides and what its pods need.

`changing` and `review/` read it. They run before the search, which knows no ConfigMaps and no Secrets.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import join_nearest
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import read_selector
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference, find_made_secrets, find_references
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import ROLLING
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

BUILT_IN = {
    "ServiceAccount": ("default",),
    "ConfigMap": ("kube-root-ca.crt",),
    "Namespace": ("default", "kube-system", "kube-public"),
    "PriorityClass": ("system-cluster-critical", "system-node-critical"),
}
"""Objects that a cluster creates again, or refuses to delete."""
ACCESS = {
    "NetworkPolicy": "networkpolicies",
    "Role": "roles",
    "ClusterRole": "clusterroles",
    "RoleBinding": "rolebindings",
    "ClusterRoleBinding": "clusterrolebindings",
}
VALID_KEY = re.compile(r"[\w.-]{1,253}")
CLASSES = ("StorageClass", "PriorityClass", "RuntimeClass")


@dataclass(frozen=True)
class AppVersion:
    """One version of the input."""

    objects: Sequence[Found]
    unread: Mapping[Ref, Manifest]
    """The objects that were not decoded."""
    given: Sequence[tuple[Ref, Manifest]]
    """All objects, as they are written."""
    is_release_guessed: bool = False
    """Whether kubeproof has rendered it from a chart without knowing the name of the Helm release."""

    @cached_property
    def by_ref(self) -> dict[Ref, Found]:
        """The decoded objects."""
        return {found.ref: found for found in self.objects}

    @cached_property
    def users(self) -> dict[Reference, list[Ref]]:
        """Everything that pod templates refer to, with the workloads that use it."""
        users: dict[Reference, list[Ref]] = {}
        for workload in self.objects:
            if template := find_pod_template(workload.value):
                # A StatefulSet replaces the volumes that are named like its claim templates.
                own = {claim["metadata"].get("name") for claim in workload.value["spec"].get("volumeClaimTemplates", ())}
                volumes = [volume for volume in template["spec"].get("volumes", ()) if volume["name"] not in own]
                for reference in dict.fromkeys(find_references(workload.ref.namespace, template["spec"] | {"volumes": volumes})):
                    users.setdefault(reference, []).append(workload.ref)
        return users

    @cached_property
    def providers(self) -> dict[Ref, list[Manifest]]:
        """The manifests that create each object. A hook may have the name of another object, and a Secret may be made."""
        providers: dict[Ref, list[Manifest]] = {}
        for ref, manifest in self.given:
            own = ref._replace(namespace="") if ref.kind in (*CLASSES, "Namespace") else ref
            for provided in (own, *find_made_secrets(ref, manifest.value)):
                providers.setdefault(provided, []).append(manifest)
        return providers

    @cached_property
    def pod_labels(self) -> dict[Ref, Mapping[str, str]]:
        """The labels in the template of each workload whose pods keep running."""
        workloads = [found for found in self.objects if found.kind.name in (*ROLLING, "ReplicaSet")]
        return {found.ref: found.value["spec"]["template"]["metadata"].get("labels", {}) for found in workloads}

    @cached_property
    def selected(self) -> dict[Ref, list[Found]]:
        """Those of these workloads that each Service and budget selects."""
        by_labels = LabelIndex((ref, ref.namespace, labels) for ref, labels in self.pod_labels.items())
        selected = {}
        for found in (*self.list_kind("Service"), *self.list_kind("PodDisruptionBudget")):
            selected[found.ref] = [self.by_ref[ref] for ref in by_labels.select(read_selector(found.value), found.ref.namespace)]
        return selected

    @cached_property
    def access(self) -> dict[str, list[Found]]:
        """The objects that give or deny access, by their kinds. One that is malformed is omitted."""
        access: dict[str, list[Found]] = {kind: [] for kind in ACCESS}
        decoder = Decoder(ACCESS.values(), is_strict=False)
        for ref, manifest in self.unread.items():
            if ref.kind in ACCESS:
                with suppress(InvalidInput):
                    access[ref.kind] += decoder.decode_all([manifest], ref.namespace)
        return {kind: [*filter(_is_valid, objects)] for kind, objects in access.items()}

    def may_be_in(self, ref: Ref, namespace: str) -> bool:
        """Whether an object may be in a namespace. If neither it nor its deployer names one, it may be applied to any."""
        is_named = ref.namespace != "default" or any(each.metadata.get("namespace") for each in self.providers.get(ref, ()))
        return ref.namespace == namespace or not is_named

    def get_pod(self, workload: Ref) -> Json:
        """Return the specification of a workload's pods."""
        return get_mapping(find_pod_template(self.by_ref[workload].value), "spec")

    def list_kind(self, kind: str) -> list[Found]:
        """Return the decoded objects of a kind."""
        return [found for found in self.objects if found.kind.name == kind]


def exists_everywhere(ref: Ref) -> bool:
    """Whether every cluster has an object."""
    return ref.name in BUILT_IN.get(ref.kind, ())


def read_keys(manifest: Manifest, fields: Iterable[str] = ("data", "binaryData", "stringData")) -> set[str]:
    """Return the keys of a ConfigMap or Secret."""
    return {str(key) for field in fields for key in get_mapping(manifest.value, field)}


def read_template(origin: Origin) -> str:
    """Return the template of a chart from which an object was rendered, or "" if that is not on this machine."""
    if origin.foreign_source or not Path(origin.file).is_file():
        return ""
    return Path(origin.file).read_text(errors="replace")


def may_have(manifest: Manifest, key: str) -> bool:
    """Whether what a manifest provides may have a key. If it lists none, something else writes them."""
    keys = read_keys(manifest) or _read_made_keys(manifest)
    return not key or not keys or key in keys


def name_other_keys(manifests: Iterable[Manifest], key: str) -> str:
    """Return the end of a sentence about a missing key, with the existing ones. A malformed key may be a misplaced value."""
    keys = {other for manifest in manifests for other in read_keys(manifest) or _read_made_keys(manifest)}
    names = join_nearest(key, filter(VALID_KEY.fullmatch, keys))
    return f" (it has {names})" if names else ""


def _read_made_keys(manifest: Manifest) -> set[str]:
    """Return the keys of the Secret that a controller makes of an object, or none if it does not list them all."""
    spec = get_mapping(manifest.value, "spec")
    if manifest.value["kind"] == "SealedSecret" and "sealedsecrets.bitnami.com/patch" not in manifest.origin.text:
        return {*get_mapping(spec, "encryptedData"), *get_mapping(spec, "template", "data")}
    target = get_mapping(spec, "target")
    template = get_mapping(target, "template")
    if manifest.value["kind"] != "ExternalSecret" or target.get("creationPolicy") == "Merge" or template.get("templateFrom"):
        return set()
    keys = {*get_mapping(template, "data")}
    if not keys or template.get("mergePolicy") == "Merge":
        if spec.get("dataFrom"):
            return set()
        keys |= {str(entry.get("secretKey") or entry.get("name")) for entry in list_mappings(spec, "data")}
    return set() if "{{" in "".join(keys) else keys


def _is_valid(found: Found) -> bool:
    return not any(found.kind.strategy.validate(found.value, None, ""))
