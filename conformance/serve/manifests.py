"""Reads manifests and applies them to the reference API server, as `kubectl apply --server-side` does.

This implements `kubeproof serve --apply`, and the setup of operator tests. Objects are sorted so that Namespaces and CRDs come
before their users, and webhook configurations last. A rejection is reported with the manifest's file and line.

Validation is strict, and the subfolders of a folder are not read.
"""

import json
from collections.abc import Callable, Iterable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.notes import note
from kubeproof.conformance.systems.kubernetes.inputs.parsing import files
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_rejection
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object

__all__ = ["Manifest", "apply", "message_of", "path_of", "read_manifests"]

FIRST = ("Namespace", "CustomResourceDefinition", "PriorityClass", "RuntimeClass", "ServiceAccount")
"""Other objects are rejected until these exist."""
LAST = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
"""The webhooks of a test suite do not listen yet."""
HEADERS = {"content-type": "application/apply-patch+yaml", "user-agent": "kubeproof"}
QUERY = {"fieldManager": "kubeproof", "fieldValidation": "Strict", "force": "true"}

Handle = Callable[[Request], Response]


def read_manifests(paths: Iterable[str]) -> list[Manifest]:
    """Return the objects in files and folders, in the order in which they are applied. Raises InvalidInput."""
    return sort_for_apply(map(require_address, files.read_manifests(paths, Limits(), is_recursive=False)))


def sort_for_apply(manifests: Iterable[Manifest]) -> list[Manifest]:
    """Return the objects in the order in which they are applied."""
    return sorted(manifests, key=_rank)


def apply(manifest: Manifest, handle: Handle, warn: Callable[[str], None] = note) -> None:
    """Create or update an object. Raises InvalidInput if the server rejects it."""
    path = path_of(manifest.value, handle)
    if path is None:
        kind = f"{manifest.value['kind']} in {manifest.value['apiVersion']}"
        raise manifest.invalid(f"the server has no kind {kind}: correct it, or also apply its CustomResourceDefinition", "kind")
    response = handle(Request("PATCH", path, QUERY, HEADERS, json.dumps(manifest.value).encode()))
    if response.code >= 300:
        raise manifest.invalid(message_of(response))
    for warning in response.warnings:
        warn(f"{manifest.origin}: {manifest}: {warning}")


def message_of(response: Response) -> str:
    """Return the message of an error response, in one line and without confidential values."""
    message = response.body.get("message") if isinstance(response.body, dict) else response.body
    return " ".join(conceal_rejection(str(message)).split())


def require_address(manifest: Manifest) -> Manifest:
    """Check the fields of which the path of an object is made."""
    value = manifest.value
    metadata = value["metadata"] if isinstance(value.get("metadata"), dict) else {}
    names = {"apiVersion": value["apiVersion"], "kind": value["kind"], "metadata.name": metadata.get("name")}
    for field, text in (names | {"metadata.namespace": metadata.get("namespace") or "default"}).items():
        if not (text and isinstance(text, str)) or ("/" in text and field != "apiVersion"):
            raise manifest.invalid(f"{field}: expected a name, got {files.quote_value(text or None)}", *field.split("."))
    return manifest


def _rank(manifest: Manifest) -> int:
    kind = manifest.value["kind"]
    if kind in FIRST:
        return FIRST.index(kind)
    return len(FIRST) + 1 if kind in LAST else len(FIRST)


def path_of(value: Object, handle: Handle) -> str | None:
    """Return the API path of an object, using the server's discovery. Return None if it does not serve the kind."""
    version, kind, metadata = (value[name] for name in ("apiVersion", "kind", "metadata"))
    root = f"/apis/{version}" if "/" in version else f"/api/{version}"
    discovered = handle(Request("GET", root, {}, HEADERS)).body
    if not isinstance(discovered, dict):
        return None
    for resource in discovered.get("resources", ()):
        if resource["kind"] == kind and "/" not in resource["name"]:
            namespace = f"/namespaces/{metadata.get('namespace') or 'default'}" if resource["namespaced"] else ""
            return f"{root}{namespace}/{resource['name']}/{metadata['name']}"
    return None
