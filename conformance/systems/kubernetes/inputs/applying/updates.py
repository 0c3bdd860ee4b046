"""Checks that a new manifest can be applied over the deployed object, for `kubeproof manifests --from`.

A manifest that is valid by itself can still fail at release time, because it changes an immutable field such as a selector or a
StatefulSet's claim templates. `require_update` stores the deployed object in a fresh reference API server, and sends the merged
update (`merging`) as a dry run. If that is rejected, the error names the fields that differ, and says how to replace the object
safely.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import (
    is_deleted_first,
    is_hook,
    is_left_in_cluster,
    list_steps,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.merging import merge
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import state_problem
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client import requests
from kubeproof.impl.release import Release

RECREATED = {"argocd.argoproj.io/sync-options": "force=true"}
"""The annotations that make a tool recreate an object instead of updating it, each with a substring of the value."""
FORCED = {"kustomize.toolkit.fluxcd.io/force": "enabled"}
"""Flux recreates such an object, but only once the server has rejected the change of an immutable field."""
CREATED_ONCE = {"kustomize.toolkit.fluxcd.io/ssa": "ifnotpresent"}
FIELDS_SHOWN = 5
REPLACEMENTS = {
    "StatefulSet": "first delete the StatefulSet with --cascade=orphan, which leaves its pods and claims as they are",
    "PersistentVolumeClaim": "move the data to a claim with another name",
    "PersistentVolume": "move the data to a volume with another name",
}
"""How to change an immutable field of the kinds whose plain deletion would lose pods or data."""


class NotReplaced(InvalidInput):
    """The API server rejects the update from the deployed version of an object."""

    complaint: str
    """The problem without the name of the object."""


def require_update(deployed: Found, new: Found, classes: Iterable[Found], release: Release, deployer: Deployer) -> None:
    """Raise NotReplaced if the API server rejects the update. Admission reads the `classes` of storage, priority and runtime."""
    if not _is_updated(deployed, new, deployer):
        return
    server = admission.start_server(release)
    for class_ in classes:
        if class_.ref != new.ref:
            admission.store(server, _allow_expansion(class_) if class_.origin is None else class_)
    path = admission.make_resource(new.kind).path(new.ref.namespace, new.ref.name)
    live = _deploy(server, deployed, path)
    if live is None:
        return
    value = merge(deployed, live, new)
    if new.kind.name == "Service":
        value = _keep_address(value, deployed.value, new.value)
    metadata = live["metadata"] | {name: value["metadata"].get(name, {}) for name in ("labels", "annotations")}
    value = value | {"metadata": metadata}
    response = _try_update(server, path, value)
    if response.code < 300:
        return
    prefix = "cannot replace the deployed version: "
    if has_annotation(new.value, FORCED):
        if new.kind.name not in (*REPLACEMENTS, "Deployment", "DaemonSet"):
            return
        prefix = f"Flux's force deletes it with its pods or data, since it {prefix}"
    error = admission.make_rejection_error(new, response, prefix)
    fields = [*_find_rejected(server, path, live, value, response)]
    if not fields or not _can_be_created(server, new, value):
        raise _make_error(error, new)
    if len(fields) > FIELDS_SHOWN:
        fields[FIELDS_SHOWN:] = [format_count(len(fields) - FIELDS_SHOWN, "other field")]
    replacement = REPLACEMENTS.get(new.kind.name, f"first delete the {new.kind.name}")
    advice = f"The versions differ in {join_with_and(fields)}: keep what is deployed, or {replacement}"
    raise _make_error(error, new, advice)


def _make_error(rejection: InvalidInput, new: Found, advice: str = "") -> NotReplaced:
    def add_advice(text: str) -> str:
        return f"{text.rstrip('.')}. {advice}" if advice else text

    where, line, problem = rejection.args
    error = NotReplaced(where, line, add_advice(problem), source=rejection.source)
    error.complaint = add_advice(state_problem(rejection, new.ref))
    return error


def has_annotation(value: Object, parts: dict[str, str]) -> bool:
    """Whether an object has one of some annotations, with that part in its value."""
    annotations = value["metadata"].get("annotations")
    if not isinstance(annotations, dict):
        return False
    return any(name in annotations and part in str(annotations[name]).lower() for name, part in parts.items())


def _try_update(server: Alone, path: str, value: Object) -> Response:
    return server.handle(requests.replace(path, value)._replace(query={"dryRun": "All"}))


def _can_be_created(server: Alone, new: Found, value: Object) -> bool:
    """Whether deleting the deployed object would help. The server validates an object before it finds its name taken."""
    metadata = {name: content for name, content in value["metadata"].items() if name in ("name", "namespace")}
    fresh = admission.strip_addresses(new.value) | {"metadata": metadata}
    return admission.create(server, new.kind, fresh, is_dry=True).code in (201, 409)


def _find_rejected(server: Alone, path: str, live: Object, value: Object, response: Response) -> Iterator[str]:
    """Yield the changed fields that a response objects to. If it only names `spec`, each part of that is tried alone."""
    causes = [cause.get("field", "") for cause in (response.body.get("details") or {}).get("causes", ())]
    if "spec" in causes:
        causes.remove("spec")
        before = live["spec"]
        after = value["spec"]
        for name in before | after:
            alone = live | {"spec": before | {name: after.get(name)}}
            if before.get(name) != after.get(name) and _try_update(server, path, alone).code >= 300:
                causes.append(f"spec.{name}")
    for name in value:
        for field in _list_differences(live.get(name), value[name], name):
            if any(field == cause or field.startswith((f"{cause}.", f"{cause}[")) for cause in causes):
                yield field


def _list_differences(old: Any, new: Any, field: str) -> Iterator[str]:
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old | new:
            yield from _list_differences(old.get(name), new.get(name), f"{field}.{name}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, (before, after) in enumerate(zip(old, new, strict=True)):
            yield from _list_differences(before, after, f"{field}[{index}]")
    elif old != new:
        yield field


def _is_updated(deployed: Found, new: Found, deployer: Deployer) -> bool:
    """Whether an upgrade writes over the deployed object, rather than creating it anew or leaving it alone."""
    if "generateName" in new.value["metadata"] or has_annotation(new.value, RECREATED | CREATED_ONCE):
        return False
    if is_hook(new.value, deployer) and (is_deleted_first(new.value, deployer) or not list_steps(new.value, deployer, "upgrade")):
        return False
    return deployed.is_saved or is_left_in_cluster(deployed.value, deployer)


def _allow_expansion(assumed: Found) -> Found:
    """Let a made-up StorageClass expand volumes. Nothing is known of it, so it is no reason to reject a claim that grows."""
    if assumed.kind.name != "StorageClass":
        return assumed
    return assumed._replace(value=assumed.value | {"allowVolumeExpansion": True})


def _deploy(server: Alone, deployed: Found, path: str) -> Object | None:
    """Return the object as a cluster has it, or None if it is not valid by itself."""
    admission.prepare_namespace(server, deployed.value)
    if deployed.is_saved and deployed.kind.name != "Service":
        admission.store(server, deployed)
    else:
        value = admission.strip_addresses(deployed.value)
        metadata = {name: content for name, content in value["metadata"].items() if name in ("name", "namespace", "annotations")}
        admission.create(server, deployed.kind, value | {"metadata": metadata})
        if deployed.kind.name == "PersistentVolumeClaim":
            status = {"phase": "Bound", "capacity": value["spec"].get("resources", {}).get("requests")}
            server.handle(requests.merge(f"{path}/status", {"status": status}))
    response = server.handle(requests.get(path))
    return response.body if response.code == 200 else None


def _keep_address(merged: Object, deployed: Object, new: Object) -> Object:
    """Return a Service that requests an address only if that is known to differ from the deployed one."""
    before = deployed["spec"].get("clusterIP")
    after = new["spec"].get("clusterIP")
    value = admission.strip_addresses(merged)
    if before and after and before != after:
        return value | {"spec": value["spec"] | {"clusterIP": after}}
    return value
