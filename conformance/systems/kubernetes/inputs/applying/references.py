"""Lists the objects that a pod spec refers to and cannot run without.

These are its namespace, ServiceAccount, classes and claims, and the ConfigMaps and Secrets, down to single keys, in its
environment and volumes. `kubeproof manifests --from` compares them with what a new release removes, to find pods that could no
longer be created, scheduled or started.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.strategy import Object

CLASSES = {"priorityClassName": "PriorityClass", "runtimeClassName": "RuntimeClass"}
SOURCES = {"ConfigMap": "configMap", "Secret": "secret"}
"""The kinds that have keys, with the word by which the fields of a pod name them."""
SECRET_MAKERS = ("Secret", "Certificate", "OnePasswordItem")
"""The suffixes of custom kinds whose controllers create a Secret: ExternalSecret, SealedSecret, VaultStaticSecret."""


class Reference(NamedTuple):
    """An object, or one key of a ConfigMap or Secret."""

    target: Ref
    key: str = ""

    def __str__(self) -> str:
        return f"the key {self.key} of {self.target}" if self.key else str(self.target)


def find_references(namespace: str, spec: Object) -> Iterator[Reference]:
    """Yield what the specification of a pod requires. Optional sources and secrets for pulling images are not required."""
    yield Reference(Ref("Namespace", "", namespace))
    if account := spec.get("serviceAccountName"):
        yield Reference(Ref("ServiceAccount", namespace, account))
    for field, kind in CLASSES.items():
        if spec.get(field):
            yield Reference(Ref(kind, "", spec[field]))
    mounted = set()
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        mounted.update([mount["name"] for mount in container.get("volumeMounts", ())])
        yield from _find_in_environment(namespace, container)
    for volume in spec.get("volumes") or ():
        if claim := volume.get("persistentVolumeClaim"):
            yield Reference(Ref("PersistentVolumeClaim", namespace, claim["claimName"]))
        elif volume["name"] in mounted:  # The kubelet skips the others (desired_state_of_world_populator.go).
            yield from _find_in_volume(namespace, volume)


def find_scale_target(autoscaler: Object) -> Ref:
    """Return the workload that an autoscaler names."""
    target = autoscaler["spec"]["scaleTargetRef"]
    return Ref(target["kind"], autoscaler["metadata"]["namespace"], target["name"])


def find_made_secrets(ref: Ref, value: Object) -> Iterator[Ref]:
    """Yield the Secrets that a controller creates for an object."""
    if ref.kind != "Secret" and ref.kind.endswith(SECRET_MAKERS):
        spec = get_mapping(value, "spec")
        target = get_mapping(spec, "target") or get_mapping(spec, "destination")
        yield Ref("Secret", ref.namespace, str(spec.get("secretName") or target.get("name") or ref.name))
    if ref.kind == "SecretProviderClass" and isinstance(synced := get_mapping(value, "spec").get("secretObjects"), list):
        yield from (Ref("Secret", ref.namespace, str(get_mapping(entry).get("secretName"))) for entry in synced)
    for name, text in get_mapping(get_mapping(value, "metadata"), "annotations").items():
        if name.endswith(".openshift.io/serving-cert-secret-name"):
            yield Ref("Secret", ref.namespace, str(text))


def _find_in_environment(namespace: str, container: Object) -> Iterator[Reference]:
    for kind, word in SOURCES.items():
        for source in container.get("envFrom", ()):
            yield from _require(kind, namespace, source.get(f"{word}Ref"))
        for variable in container.get("env", ()):
            yield from _require(kind, namespace, variable.get("valueFrom", {}).get(f"{word}KeyRef"))


def _find_in_volume(namespace: str, volume: Object) -> Iterator[Reference]:
    yield from _require("Secret", namespace, volume.get("azureFile"))
    yield from _require("Secret", namespace, volume.get("csi", {}).get("nodePublishSecretRef"))
    for source in (volume, *(volume.get("projected", {}).get("sources") or ())):
        for kind, word in SOURCES.items():
            yield from _require(kind, namespace, source.get(word))


def _require(kind: str, namespace: str, source: Object | None) -> Iterator[Reference]:
    """Yield the references of a ConfigMap or Secret source, unless it is optional: the object, and each key that it names."""
    if not source or source.get("optional"):
        return
    target = Ref(kind, namespace, source.get("name") or source.get("secretName", ""))
    yield Reference(target)
    for item in (source, *source.get("items", ())):
        if "key" in item:
            yield Reference(target, item["key"])
