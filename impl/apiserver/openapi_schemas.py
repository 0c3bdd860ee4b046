"""OpenAPI schemas of the built-in types: field names, types, descriptions and how lists are merged."""

from collections.abc import Iterable
from typing import Any

from kubeproof.impl.apiserver.schema import Field, Type, description, type_named

Schema = dict[str, Any]

PREFIX = "#/components/schemas/"
MACHINERY = "io.k8s.apimachinery.pkg."
PACKAGES = {
    "meta": f"{MACHINERY}apis.",
    "apiextensions": "io.k8s.apiextensions-apiserver.pkg.apis.",
    "apiregistration": "io.k8s.kube-aggregator.pkg.apis.",
}
PLAIN: dict[str, Schema] = {
    "string": {"type": "string"},
    "bool": {"type": "boolean"},
    "int32": {"type": "integer", "format": "int32"},
    "int64": {"type": "integer", "format": "int64"},
    "bytes": {"type": "string", "format": "byte"},
    "JSON": {"type": "object"},
    "float64": {"type": "number", "format": "double"},
    "SchemaOrBool": {},
    "SchemaOrList": {},
}
"""Types without a name of their own."""
NAMED: dict[str, tuple[str, Schema]] = {
    "Time": (f"{MACHINERY}apis.meta.v1.Time", {"type": "string", "format": "date-time"}),
    "MicroTime": (f"{MACHINERY}apis.meta.v1.MicroTime", {"type": "string", "format": "date-time"}),
    "FieldsV1": (f"{MACHINERY}apis.meta.v1.FieldsV1", {"type": "object"}),
    "Quantity": (f"{MACHINERY}api.resource.Quantity", {"oneOf": [{"type": "string"}, {"type": "number"}]}),
    "IntOrString": (
        f"{MACHINERY}util.intstr.IntOrString",
        {"format": "int-or-string", "oneOf": [{"type": "integer"}, {"type": "string"}]},
    ),
}
"""Types without fields that have a name."""


def name_of(type_: Type) -> str:
    """The name of a schema: io.k8s.api.apps.v1.Deployment"""
    if type_.name in NAMED:
        return NAMED[type_.name][0]
    return PACKAGES.get(type_.name.partition(".")[0], "io.k8s.api.") + type_.name


def components(roots: Iterable[Type]) -> dict[str, Schema]:
    """The schemas of types, and of all types that their fields have, by their names."""
    found: dict[str, Schema] = {}
    waiting = [*roots]
    while waiting:
        type_ = waiting.pop()
        if type_.element:
            waiting.append(type_.element)
        elif type_.name in NAMED:
            found[name_of(type_)] = _text(type_) | NAMED[type_.name][1]
        elif type_.name not in PLAIN and name_of(type_) not in found:
            found[name_of(type_)] = _struct(type_)
            waiting += [field.type for field in type_.fields.values()]
    return dict(sorted(found.items()))


def common_fields() -> dict[str, Schema]:
    """The fields that every object has."""
    config_map = type_named("core.v1.ConfigMap")
    return {name: _field(config_map, config_map.fields[name]) for name in ("apiVersion", "kind", "metadata")}


def _struct(type_: Type) -> Schema:
    required = [name for name, field in type_.fields.items() if field.is_required]
    return {
        **_text(type_),
        "type": "object",
        **({"properties": {name: _field(type_, field) for name, field in sorted(type_.fields.items())}} if type_.fields else {}),
        **({"required": required} if required else {}),
        **({"x-kubernetes-map-type": "atomic"} if type_.is_atomic else {}),
    }


def _text(type_: Type, field: str = "") -> Schema:
    text = description(type_.name, field)
    return {"description": text} if text else {}


def _field(type_: Type, field: Field) -> Schema:
    merging = {
        "patch-strategy": field.patch_strategy,
        "patch-merge-key": field.patch_merge_key,
        "list-type": field.list_type,
        "list-map-keys": [*field.list_map_keys],
        "map-type": "atomic" if field.is_atomic else "",
    }
    more = _text(type_, field.name) | {f"x-kubernetes-{name}": value for name, value in merging.items() if value}
    schema = _value(field.type)
    if field.values:
        enum = {"enum": [*field.values]}
        schema = schema | ({"items": schema["items"] | enum} if field.type.is_list else enum)
    return {"allOf": [schema]} | more if more and "$ref" in schema else schema | more


def _value(type_: Type) -> Schema:
    if type_.element and type_.is_map:
        return {"type": "object", "additionalProperties": _value(type_.element)}
    if type_.element:
        return {"type": "array", "items": _value(type_.element)}
    return PLAIN[type_.name] if type_.name in PLAIN else {"$ref": PREFIX + name_of(type_)}
