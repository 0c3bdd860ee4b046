"""Whether the API server lets a new manifest replace a deployed object."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.systems.kubernetes.inputs import admission
from kubeproof.conformance.systems.kubernetes.inputs.decoding import HOOK, Found
from kubeproof.conformance.systems.kubernetes.inputs.merging import merge
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client import requests

RECREATED = {
    HOOK: "",
    "argocd.argoproj.io/hook": "",
    "argocd.argoproj.io/sync-options": "force=true",
    "kustomize.toolkit.fluxcd.io/force": "enabled",
}
"""Annotations, each with a part of its value, for which an object is deleted and created instead of updated."""


def require_update(deployed: Found, new: Found, classes: Iterable[Found]) -> None:
    """Raise InvalidInput if the API server rejects the update. Admission reads the `classes` of storage, priority and runtime."""
    if _is_recreated(deployed, new):
        return
    server = admission.new_server()
    for each in classes:
        if each.ref != new.ref:
            admission.store(server, _allow_expansion(each) if each.origin is None else each)
    path = admission.resource_of(new.kind).path(new.ref.namespace, new.ref.name)
    live = _deploy(server, deployed, path)
    if live is None:
        return
    value = merge(deployed, live, new)
    if new.kind.name == "Service":
        value = _keep_address(value, deployed.value, new.value)
    metadata = live["metadata"] | {name: value["metadata"].get(name, {}) for name in ("labels", "annotations")}
    response = server.handle(requests.replace(path, value | {"metadata": metadata}))
    if response.code >= 300:
        raise admission.rejection(new, response, "cannot replace the deployed version: ")


def has_annotation(value: Object, parts: dict[str, str]) -> bool:
    """Whether an object has one of some annotations, with that part in its value."""
    annotations = value["metadata"].get("annotations")
    if not isinstance(annotations, dict):
        return False
    return any(name in annotations and part in str(annotations[name]).lower() for name, part in parts.items())


def _is_recreated(deployed: Found, new: Found) -> bool:
    """A Job that is deleted when it has finished is not there to be updated."""
    expires = "ttlSecondsAfterFinished" in deployed.value.get("spec", {}) and not deployed.is_saved
    return expires or "generateName" in new.value["metadata"] or has_annotation(new.value, RECREATED)


def _allow_expansion(assumed: Found) -> Found:
    """Nothing is known of an assumed class, so it is no reason to reject a claim that grows."""
    if assumed.kind.name != "StorageClass":
        return assumed
    return assumed._replace(value=assumed.value | {"allowVolumeExpansion": True})


def _deploy(server: Alone, deployed: Found, path: str) -> Object | None:
    """Return the object as a cluster has it, or None if it is not valid by itself."""
    admission.prepare_namespace(server, deployed.value)
    if deployed.is_saved and deployed.kind.name != "Service":
        admission.store(server, deployed)
    else:
        value = admission.without_addresses(deployed.value)
        metadata = {name: each for name, each in value["metadata"].items() if name in ("name", "namespace", "annotations")}
        admission.create(server, deployed.kind, value | {"metadata": metadata})
        if deployed.kind.name == "PersistentVolumeClaim":
            status = {"phase": "Bound", "capacity": value["spec"].get("resources", {}).get("requests")}
            server.handle(requests.merge(f"{path}/status", {"status": status}))
    response = server.handle(requests.get(path))
    return response.body if response.code == 200 else None


def _keep_address(merged: Object, deployed: Object, new: Object) -> Object:
    """Return a Service that asks for an address only if that is known to differ from the deployed one."""
    before, after = deployed["spec"].get("clusterIP"), new["spec"].get("clusterIP")
    value = admission.without_addresses(merged)
    if before and after and before != after:
        return value | {"spec": value["spec"] | {"clusterIP": after}}
    return value
