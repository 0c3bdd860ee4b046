"""The schemas of custom kinds as OpenAPI documents have them (apiextensions-apiserver, pkg/controller/openapi/builder)."""

from collections.abc import Callable

from kubeproof.impl.apiserver.custom.structural import EMBEDDED, MIXED, OPEN, Schema
from kubeproof.impl.apiserver.custom.structure import INTEGER_OR_STRING
from kubeproof.impl.apiserver.openapi_schemas import common_fields
from kubeproof.impl.apiserver.strategy import Kind

UNPUBLISHED = ("example", "externalDocs")
ONLY_V3 = ("allOf", "anyOf", "oneOf", "not", "nullable", "default")


def published(kind: Kind, *, is_v2: bool = False) -> Schema:
    """The schema of a kind, with the fields that every object has."""
    schema = kind.strategy.schema or {}
    if is_v2 and schema.get(OPEN):
        found: Schema = {"type": "object"}  # with properties, kubectl would refuse all others
    else:
        found = _converted(schema, _for_v2 if is_v2 else _for_v3)
        found["properties"] = found.get("properties", {}) | common_fields()
    selectable = [{"fieldPath": path.removeprefix(".")} for path in kind.strategy.selectable_paths]
    return found | ({"x-kubernetes-selectable-fields": selectable} if selectable else {})


def _converted(schema: Schema, convert: Callable[[Schema], Schema]) -> Schema:
    found = convert({name: each for name, each in schema.items() if name not in UNPUBLISHED})
    if "properties" in found:
        found["properties"] = {name: _converted(each, convert) for name, each in found["properties"].items()}
    for name in ("items", "additionalProperties"):
        if isinstance(found.get(name), dict):
            found[name] = _converted(found[name], convert)
    if found.get(EMBEDDED) and found.get("type"):
        found["properties"] = found.get("properties", {}) | common_fields()
        found["required"] = [*dict.fromkeys([*found.get("required", ()), "kind", "apiVersion"])]
    return found


def _for_v3(schema: Schema) -> Schema:
    """Say in OpenAPI's own words that a field is an integer or a string."""
    if not schema.get(MIXED) or INTEGER_OR_STRING in (schema.get("anyOf"), schema.get("allOf", [{}])[0].get("anyOf")):
        return schema
    either = {"anyOf": INTEGER_OR_STRING}
    return schema | ({"allOf": [either, *schema.get("allOf", ())]} if "anyOf" in schema else either)


def _for_v2(schema: Schema) -> Schema:
    """Omit what version 2 cannot say, and whatever would then make kubectl refuse a valid object."""
    omitted = [*ONLY_V3]
    if schema.get("nullable") or schema.get(OPEN):
        omitted += ["items", "properties"]
        omitted += ["type"] if schema.get("nullable") or schema.get("type") in ("array", "object") else []
    found = {name: each for name, each in schema.items() if name not in omitted}
    nullable = [name for name, each in found.get("properties", {}).items() if each.get("nullable")]
    if required := [name for name in found.pop("required", ()) if name not in nullable]:
        found["required"] = required
    return found
