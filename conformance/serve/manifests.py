"""`--apply`: reads manifests, and applies them as `kubectl apply --server-side` does."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import read_text
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.serve.notes import note
from kubeproof.conformance.systems.kubernetes.answers.apiserver.yaml_bodies import NotYaml, documents
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object

SUFFIXES = (".yaml", ".yml", ".json")
KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
FIRST = ("Namespace", "CustomResourceDefinition", "PriorityClass", "RuntimeClass", "ServiceAccount")
"""Other objects are rejected until these exist."""
LAST = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
"""The webhooks of a test suite do not listen yet."""
HEADERS = {"content-type": "application/apply-patch+yaml", "user-agent": "kubeproof"}
QUERY = {"fieldManager": "kubeproof", "fieldValidation": "Strict", "force": "true"}

Handle = Callable[[Request], Response]


class Manifest(NamedTuple):
    """An object that has an apiVersion, a kind and a name, and its file."""

    file: str
    value: Object

    def __str__(self) -> str:
        return f"{self.value['kind']} {self.value['metadata']['name']}"


def read_manifests(paths: Iterable[str]) -> list[Manifest]:
    """The objects in files and folders, in the order in which they are applied. Raises InvalidInput."""
    files = [file for path in paths for file in _files(path)]
    values = ((file, value) for file in files for value in _values(file))
    return sorted((each for file, value in values for each in _manifests(file, value)), key=_rank)


def apply(manifest: Manifest, handle: Handle) -> None:
    """Create or update an object. Raises InvalidInput if the server rejects it."""
    response = handle(Request("PATCH", _path(manifest, handle), QUERY, HEADERS, json.dumps(manifest.value).encode()))
    if response.code >= 300:
        message = response.body.get("message") if isinstance(response.body, dict) else response.body
        raise InvalidInput(manifest.file, None, f"{manifest}: {' '.join(str(message).split())}")
    for warning in response.warnings:
        note(f"{manifest.file}: {manifest}: {warning}")


def _files(path: str) -> list[str]:
    folder = Path(path)
    if not (path and folder.is_dir()):
        return [path]
    if any((folder / name).exists() for name in KUSTOMIZATIONS):
        raise InvalidInput(path, None, "expected manifests, got a kustomization: apply the output of `kustomize build`")
    found = sorted(str(each) for each in folder.glob("*") if each.suffix in SUFFIXES)
    if not found:
        raise InvalidInput(path, None, f"expected a folder with files whose names end in {', '.join(SUFFIXES)}")
    return found


def _values(file: str) -> list[Any]:
    try:
        values = [value for value in map(json.loads, documents(read_text(file, Limits()))) if value is not None]
    except NotYaml as error:
        raise InvalidInput(file, None, f"expected JSON or YAML: {error}") from None
    if not values:
        raise InvalidInput(file, None, "expected Kubernetes objects, got an empty file")
    return values


def _manifests(file: str, value: Any) -> Iterator[Manifest]:
    if not isinstance(value, dict):
        raise InvalidInput(file, None, f"expected a Kubernetes object, got {json.dumps(value)[:60]}")
    if str(value.get("kind")).endswith("List") and isinstance(value.get("items"), list):
        for item in value["items"]:
            yield from _manifests(file, item)
        return
    metadata = value["metadata"] if isinstance(value.get("metadata"), dict) else {}
    names = {"apiVersion": value.get("apiVersion"), "kind": value.get("kind"), "metadata.name": metadata.get("name")}
    for field, text in (names | {"metadata.namespace": metadata.get("namespace") or "default"}).items():
        if not (text and isinstance(text, str)) or ("/" in text and field != "apiVersion"):
            label = " ".join(str(each) for each in (value.get("kind"), metadata.get("name")) if each) or "an object"
            raise InvalidInput(file, None, f"{label}: {field}: expected a name, got {json.dumps(text)[:60]}")
    yield Manifest(file, value)


def _rank(manifest: Manifest) -> int:
    kind = manifest.value["kind"]
    return FIRST.index(kind) if kind in FIRST else len(FIRST) + (kind in LAST)


def _path(manifest: Manifest, handle: Handle) -> str:
    """The path of an object, by the discovery of the server."""
    version, kind, metadata = (manifest.value[name] for name in ("apiVersion", "kind", "metadata"))
    root = f"/apis/{version}" if "/" in version else f"/api/{version}"
    discovered = handle(Request("GET", root, {}, HEADERS)).body
    for resource in discovered.get("resources", ()) if isinstance(discovered, dict) else ():
        if resource["kind"] == kind and "/" not in resource["name"]:
            namespace = f"/namespaces/{metadata.get('namespace') or 'default'}" if resource["namespaced"] else ""
            return f"{root}{namespace}/{resource['name']}/{metadata['name']}"
    problem = f"the server has no kind {kind} in {version}: correct it, or also apply its CustomResourceDefinition"
    raise InvalidInput(manifest.file, None, f"{manifest}: {problem}")
