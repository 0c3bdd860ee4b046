"""Resources inside custom objects: x-kubernetes-embedded-resource (apiextensions-apiserver, pkg/apiserver/schema/objectmeta)."""

from collections.abc import Iterator
from typing import Any

from kubeproof.impl.apiserver import checks, metadata
from kubeproof.impl.apiserver.custom.structural import EMBEDDED, Schema, containers
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, LABEL_1035, PATH_SEGMENT
from kubeproof.impl.apiserver.schema import NotDecodable, decode, unknown_path
from kubeproof.impl.apiserver.strategy import Object, Strategy


class _AnyKind(Strategy):
    """The rules of metadata that hold for all kinds."""

    name_format = PATH_SEGMENT
    needs_finalizer_domains = False


def prune_metadata(value: Any, schema: Schema) -> list[str]:
    """Remove the fields that metadata does not have from each resource, and return their paths. Raises NotDecodable."""
    unknown = []
    for resource, field in _resources(value, schema):
        try:
            found, problems = _decoded(resource)
        except NotDecodable as error:
            raise error.inside(f".{field}") from None
        if "metadata" in resource:
            resource["metadata"] = found
        unknown += [f"{field}.{unknown_path(each)}" for each in problems]
    return unknown


def problems(value: Any, schema: Schema, field: str = "") -> Iterator[Cause]:
    """Problems with the apiVersion, the kind and the metadata of each resource. A resource needs no name."""
    for resource, path in _resources(value, schema, field):
        try:
            given, _ = _decoded(resource)
        except NotDecodable as error:
            yield invalid_value(path, resource, str(error))
            continue
        yield from (required(f"{path}.{name}") for name in ("apiVersion", "kind") if name not in resource)
        if "apiVersion" in resource and (not resource["apiVersion"] or resource["apiVersion"].count("/") > 1):
            yield invalid_value(f"{path}.apiVersion", resource["apiVersion"], "must be VERSION or GROUP/VERSION")
        if "kind" in resource:
            yield from checks.formed(f"{path}.kind", resource["kind"].lower(), LABEL_1035)
        if given.get("namespace"):
            yield from checks.formed(f"{path}.metadata.namespace", given["namespace"], LABEL)
        for cause in metadata.validated({"metadata": {"name": "any"} | given}, None, _AnyKind()):
            yield cause._replace(field=f"{path}.{cause.field}")


def _resources(value: Any, schema: Schema, field: str = "") -> list[tuple[Object, str]]:
    found = containers(value, schema, field)
    return [(each, path) for each, inner, path in found if path and inner.get(EMBEDDED) and isinstance(each, dict)]


def _decoded(resource: Object) -> tuple[Object, list[str]]:
    """The metadata of a resource, and its unknown fields. Raises NotDecodable."""
    for name in ("apiVersion", "kind"):
        if not isinstance(resource.get(name, ""), str):
            raise NotDecodable("must be a string").inside(f".{name}")
    found, unknown = decode({"metadata": resource.get("metadata")}, "", "")
    return found["metadata"], unknown
