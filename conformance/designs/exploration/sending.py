"""The requests with which a user creates, changes and deletes an object. None has a resourceVersion, so none can be stale."""

import json
from collections.abc import Mapping

from kubeproof.conformance.designs.exploration.edits import make_patch, put
from kubeproof.conformance.designs.exploration.samples import identify
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, node_of, owners
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.requests import Resource

Store = Mapping[tuple[str, str, str], Object]
"""The stored objects by their kinds, namespaces and names."""
_PLURALS = {kind.name: kind.plural for kind in KINDS}


def get_plural(value: Object) -> str:
    """Return the resource of an object, without its group."""
    return _PLURALS[value["kind"]]


def create(value: Object) -> tuple[Request, ...]:
    """Return the creation of an object. The API server drops the status of most kinds, so that needs a further request."""
    requests = [_make_request("POST", value, value)]
    if value["kind"] == "Node":
        # Admission taints each new node as not ready, and the controller that would remove the taint does not run.
        requests.append(patch(value, {"spec": {"taints": at(value, "spec", "taints")}}))
    if value.get("status"):
        requests.append(patch(value, {"status": value["status"]}, "/status"))
    return tuple(requests)


def update(old: Object, new: Object) -> tuple[Request, ...]:
    """Return the requests that change an object and its status. There are none for a pod that would leave its node."""
    requests = []
    if old["kind"] == "Pod" and node_of(old) != node_of(new):
        if node_of(old):
            return ()
        binding = {"metadata": {"name": old["metadata"]["name"]}, "target": {"kind": "Node", "name": node_of(new)}}
        requests.append(_make_request("POST", old, {"apiVersion": "v1", "kind": "Binding", **binding}, "/binding"))
        new = put(new, ("spec", "nodeName"), None)
    if old["kind"] == "Namespace" and at(old, "spec") != at(new, "spec"):
        # Only this subresource changes the finalizers of a namespace. Nothing else is in its spec.
        finalized = put(old | {"spec": new.get("spec", {})}, ("metadata", "resourceVersion"), None)
        requests.append(_make_request("PUT", old, finalized, "/finalize"))
        new = put(new, ("spec",), old.get("spec"))
    changes = make_patch(old, new)
    if rest := {key: part for key, part in changes.items() if key != "status"}:
        requests.append(patch(old, rest))
    if "status" in changes:
        requests.append(patch(old, {"status": changes["status"]}, "/status"))
    return tuple(requests)


def patch(value: Object, changes: Object, subresource: str = "") -> Request:
    """Return a merge patch of an object."""
    return _make_request("PATCH", value, changes, subresource)


def delete(value: Object, *, is_forced: bool = False) -> tuple[Request, ...]:
    """Return the deletion of an object, as kubectl sends it."""
    options: Object = {"propagationPolicy": "Background"}
    if is_forced:
        options["gracePeriodSeconds"] = 0
    return (_make_request("DELETE", value, options),)


def list_referred(value: Object) -> list[tuple[tuple[str | int, ...], tuple[str, str, str]]]:
    """Return the paths of the references in an object that have a UID, each with the key of the object that it names."""
    namespace = value["metadata"].get("namespace", "")
    found: list[tuple[tuple[str | int, ...], tuple[str, str, str]]] = []
    for position, owner in enumerate(owners(value)):
        is_namespaced = all(kind.namespaced for kind in KINDS if kind.name == owner.get("kind"))
        key = owner.get("kind", ""), namespace if is_namespaced else "", owner.get("name", "")
        found.append((("metadata", "ownerReferences", position), key))
    if claim := at(value, "spec", "claimRef"):
        found.append((("spec", "claimRef"), ("PersistentVolumeClaim", claim.get("namespace", ""), claim.get("name", ""))))
    return found


def resolve_references(value: Object, store: Store) -> Object:
    """Return an object whose references have the UIDs of the stored objects that they name. No sample can know these."""
    for path, key in list_referred(value):
        if key in store:
            value = put(value, (*path, "uid"), store[key]["metadata"]["uid"])
    return value


def _make_request(method: str, value: Object, body: Object, subresource: str = "") -> Request:
    _, namespace, name = identify(value)
    version = value["apiVersion"]
    resource = Resource(f"/apis/{version}" if "/" in version else f"/api/{version}", get_plural(value))
    path = resource.path(namespace, "" if method == "POST" and not subresource else name) + subresource
    headers = {"content-type": "application/merge-patch+json" if method == "PATCH" else "application/json", "user-agent": "user"}
    return Request(method, path, {}, headers, json.dumps(body).encode())
