"""OpenAPI documents: a document for each version of a group, with the addresses and the types of its kinds.

kubectl reads there whether a kind can be validated by the server, and how lists are merged; `kubectl explain` prints the types
and their descriptions.
Subresources and parameters of reads are left out.
"""

import json
from collections.abc import Iterable, Mapping
from functools import cache, cached_property
from hashlib import sha256

from kubeproof.impl.apiserver.custom.published import published
from kubeproof.impl.apiserver.openapi_protobuf import as_protobuf
from kubeproof.impl.apiserver.openapi_schemas import PREFIX, Schema, common_fields, components, name_of
from kubeproof.impl.apiserver.openapi_v2 import swagger
from kubeproof.impl.apiserver.schema import type_named, type_of
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.release import Release

METADATA = ("meta.v1.ObjectMeta", "meta.v1.ListMeta")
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

    def __init__(self, groups: Mapping[str, Mapping[str, Iterable[Kind]]], release: Release) -> None:
        self._release = release
        self._kinds = {
            f"apis/{group}/{version}" if group else f"api/{version}": [*kinds]
            for group, versions in groups.items()
            for version, kinds in versions.items()
        }

    def at(self, path: str) -> Object | None:
        """The document at a path below /openapi/v3, or the index of all. None if there is none."""
        if not path:
            return {"paths": self._index}
        return _document(path, self._kinds[path], self._release) if path in self._kinds else None

    @cached_property
    def v2_json(self) -> bytes:
        """The document at /openapi/v2. Only its bytes are kept: as objects, it takes much memory."""
        return json.dumps(self._v2(), separators=(",", ":")).encode()

    @cached_property
    def v2_protobuf(self) -> bytes:
        """The document at /openapi/v2, in protobuf."""
        return as_protobuf(self._v2())

    def _v2(self) -> Object:
        return swagger(_document(path, kinds, self._release, is_v2=True) for path, kinds in self._kinds.items())

    @cached_property
    def _index(self) -> Object:
        """Clients keep a document as long as its address is the same."""
        return {
            path: {"serverRelativeURL": f"/openapi/v3/{path}?hash={_hash(path, kinds, self._release)}"}
            for path, kinds in self._kinds.items()
        }


def _hash(path: str, kinds: list[Kind], release: Release) -> str:
    if any(kind.strategy.is_custom for kind in kinds):
        return _digest(path, kinds, release)
    return _hash_of_built_in(path, tuple(kinds), release)


def _digest(path: str, kinds: Iterable[Kind], release: Release) -> str:
    return sha256(json.dumps(_document(path, [*kinds], release)).encode()).hexdigest().upper()


_hash_of_built_in = cache(_digest)
"""kubectl reads the index after each new definition, which leaves these documents as they are."""


def _document(path: str, kinds: list[Kind], release: Release, *, is_v2: bool = False) -> Object:
    types = [(kind, type_of(kind.api_version, kind.name)) for kind in kinds]
    schemas = components(each for _, type_ in types for each in ([type_] if type_ else map(type_named, METADATA)))
    addresses: Object = {}
    for kind, type_ in types:
        name = name_of(type_) if type_ else _custom_name(kind, kind.name)
        schema = schemas[name] if type_ else published(kind, is_v2=is_v2)
        schemas[name] = schema | {"x-kubernetes-group-version-kind": [_names(kind)]}
        if not type_:
            schemas[_custom_name(kind, kind.list_name)] = _custom_list(kind, name)
        collection = f"/{path}/{'namespaces/{namespace}/' if kind.namespaced else ''}{kind.plural}"
        is_stored = "" not in kind.strategy.actions
        addresses[collection] = _operations(kind, name, COLLECTION if is_stored else {"post": "post"})
        if is_stored:
            addresses[f"{collection}/{{name}}"] = _operations(kind, name, OBJECT)
    info = {"title": "Kubernetes", "version": release.git_version}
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


def _custom_name(kind: Kind, name: str) -> str:
    return ".".join([*reversed(kind.group.split(".")), kind.version, name])


def _custom_list(kind: Kind, schema: str) -> Schema:
    own = {
        "items": {"type": "array", "items": {"$ref": PREFIX + schema}},
        "metadata": {"$ref": PREFIX + name_of(type_named("meta.v1.ListMeta"))},
    }
    return {
        "description": f"{kind.list_name} is a list of {kind.name}",
        "type": "object",
        "required": ["items"],
        "properties": common_fields() | own,
        "x-kubernetes-group-version-kind": [_names(kind) | {"kind": kind.list_name}],
    }
