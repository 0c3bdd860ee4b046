"""OpenAPI documents: a document for each version of a group, with the addresses and the types of its kinds.

kubectl reads there whether a kind can be validated by the server, and how lists are merged; `kubectl explain` prints the types
and their descriptions.
Subresources and parameters of reads are left out.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import cached_property
from hashlib import sha256

from kubeproof.impl.apiserver.openapi_schemas import PREFIX, Schema, common_fields, components, name_of
from kubeproof.impl.apiserver.schema import type_named, type_of
from kubeproof.impl.apiserver.strategy import Kind, Object

METADATA = "meta.v1.ObjectMeta"
JSON = "application/json"
PATCHES = (
    "application/apply-patch+yaml",
    "application/json-patch+json",
    "application/merge-patch+json",
    "application/strategic-merge-patch+json",
)
WRITE_OPTIONS = ("dryRun", "fieldManager", "fieldValidation")
COLLECTION = {"get": "list", "post": "post"}
OBJECT = {"get": "get", "put": "put", "patch": "patch", "delete": "delete"}
"""The methods of an address, and their actions."""


class Documents:
    """The documents about the kinds of each version of each group."""

    def __init__(self, groups: Mapping[str, Mapping[str, Iterable[Kind]]]) -> None:
        self._kinds = {
            f"apis/{group}/{version}" if group else f"api/{version}": kinds
            for group, versions in groups.items()
            for version, kinds in versions.items()
        }

    def at(self, path: str) -> Object | None:
        """The document at a path below /openapi/v3, or the index of all. None if there is none."""
        return self._documents.get(path) if path else {"paths": self._index}

    @cached_property
    def _documents(self) -> dict[str, Object]:
        return {path: _document(path, [*kinds]) for path, kinds in self._kinds.items()}

    @cached_property
    def _index(self) -> Object:
        """Clients keep a document as long as its address is the same."""
        hashes = {path: sha256(json.dumps(each).encode()).hexdigest().upper() for path, each in self._documents.items()}
        return {path: {"serverRelativeURL": f"/openapi/v3/{path}?hash={value}"} for path, value in hashes.items()}


def _document(path: str, kinds: list[Kind]) -> Object:
    types = [(kind, type_of(kind.api_version, kind.name)) for kind in kinds]
    schemas = components(type_ or type_named(METADATA) for _, type_ in types)
    addresses: Object = {}
    for kind, type_ in types:
        name = name_of(type_) if type_ else _custom_name(kind)
        named = {"x-kubernetes-group-version-kind": [_names(kind)]}
        schemas[name] = (schemas[name] if type_ else _custom_schema(kind)) | named
        collection = f"/{path}/{'namespaces/{namespace}/' if kind.namespaced else ''}{kind.plural}"
        is_stored = "" not in kind.strategy.actions
        addresses[collection] = _operations(kind, name, COLLECTION if is_stored else {"post": "post"})
        if is_stored:
            addresses[f"{collection}/{{name}}"] = _operations(kind, name, OBJECT)
    info = {"title": "Kubernetes", "version": "v1.36.3"}
    return {"openapi": "3.0.0", "info": info, "paths": addresses, "components": {"schemas": schemas}}


def _operations(kind: Kind, schema: str, methods: Mapping[str, str]) -> Object:
    """The methods of an address. Its variables, such as the name, are parameters too."""
    content = {JSON: {"schema": {"$ref": PREFIX + schema}}}
    operations: Object = {}
    for method, action in methods.items():
        operation: Object = {"responses": {"200": {"description": "OK", "content": content}}}
        if method in ("post", "put", "patch"):
            is_custom = kind.strategy.is_custom
            patches = {each: {"schema": {"type": "object"}} for each in PATCHES if not (is_custom and "strategic" in each)}
            operation["parameters"] = [_parameter(each) for each in WRITE_OPTIONS]
            operation["requestBody"] = {"content": patches if method == "patch" else content, "required": True}
        operations[method] = operation | {"x-kubernetes-action": action, "x-kubernetes-group-version-kind": _names(kind)}
    variables = [*(["namespace"] if kind.namespaced else []), *(["name"] if "delete" in methods else [])]
    return operations | ({"parameters": [_parameter(each, "path") for each in variables]} if variables else {})


def _parameter(name: str, place: str = "query") -> Object:
    required = {"required": True} if place == "path" else {}
    return {"name": name, "in": place, "schema": {"type": "string", "uniqueItems": True}} | required


def _names(kind: Kind) -> dict[str, str]:
    return {"group": kind.group, "version": kind.version, "kind": kind.name}


# ---- kinds that are not built in


def _custom_name(kind: Kind) -> str:
    return ".".join([*reversed(kind.group.split(".")), kind.version, kind.name])


def _custom_schema(kind: Kind) -> Schema:
    """The schema of the definition, with the fields that every object has."""
    schema = kind.strategy.schema or {}
    return {"type": "object"} | schema | {"properties": schema.get("properties", {}) | common_fields()}
