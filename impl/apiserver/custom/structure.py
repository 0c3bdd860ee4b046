"""Structural schemas: all fields are known without allOf, anyOf, oneOf and not.

apiextensions-apiserver, pkg/apiserver/schema: validation.go and complete.go; defaulting/validation.go.
"""

from collections.abc import Iterator
from copy import deepcopy

from kubeproof.impl.apiserver.custom import embedded
from kubeproof.impl.apiserver.custom.conformity import Conformity
from kubeproof.impl.apiserver.custom.structural import EMBEDDED, KEYS, LIST_TYPE, MAP_TYPE, MIXED, OPEN, Schema, of_field, prune
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.libraries import Libraries

ROOT, ITEMS, FIELDS = "at the root", "for specified array items", "for specified object fields"
ONLY_OUTSIDE = {
    **dict.fromkeys(("type", "title", "description", KEYS, "x-kubernetes-validations"), "empty"),
    **dict.fromkeys(("nullable", MIXED, OPEN, EMBEDDED), "false"),
    **dict.fromkeys(("additionalProperties", "default", LIST_TYPE, MAP_TYPE), "undefined"),
}
"""Fields that allOf, anyOf, oneOf and not must leave to the schema around them."""
COMBINATIONS = ("allOf", "anyOf", "oneOf")
INTEGER_OR_STRING = [{"type": "integer"}, {"type": "string"}]
"""The one use of anyOf with types."""


def problems(schema: Schema, field: str, place: str = ROOT) -> Iterator[Cause]:
    """Problems with a schema, and with those of its fields."""
    yield from _type(schema, field, place)
    yield from _extensions(schema, field)
    yield from _combinations(schema, field, schema, field)
    properties = schema.get("properties", {})
    if place == ROOT or schema.get(EMBEDDED):
        for name, kind in (("apiVersion", "string"), ("kind", "string"), ("metadata", "object")):
            if name in properties and properties[name].get("type") != kind:
                yield invalid_value(f"{field}.properties[{name}].type", properties[name].get("type", ""), f"must be {kind}")
    if place == ROOT and "metadata" in properties:
        yield from _metadata(properties["metadata"], f"{field}.properties[metadata]")
    for name, each in properties.items():
        yield from problems(each, f"{field}.properties[{name}]", FIELDS)
    for name, inside in (("items", ITEMS), ("additionalProperties", FIELDS)):
        if isinstance(schema.get(name), dict):
            yield from problems(schema[name], f"{field}.{name}", inside)


def _type(schema: Schema, field: str, place: str) -> Iterator[Cause]:
    kind = schema.get("type")
    if place == ROOT and kind and kind != "object":
        yield invalid_value(f"{field}.type", kind, "must be object at the root")
    if schema.get(EMBEDDED):
        if kind != "object":
            message = f"must be object if {EMBEDDED} is true"
            yield invalid_value(f"{field}.type", kind, message) if kind else required(f"{field}.type", message)
    elif not kind and not schema.get(MIXED) and not schema.get(OPEN):
        yield required(f"{field}.type", f"must not be empty {place}")
    if "additionalProperties" in schema and (place == ROOT or schema.get(EMBEDDED)):
        yield forbidden_field(f"{field}.additionalProperties", "must not be used for resources")
    if kind == "array" and "items" not in schema:
        yield required(f"{field}.items", "must be specified")


def _metadata(schema: Schema, field: str) -> Iterator[Cause]:
    """Every object has metadata: a schema can only restrict the name."""
    names = schema.get("properties", {}).keys()
    given = schema.keys() - {"type", "default"} - ({"properties"} if names <= {"name", "generateName"} else {*()})
    if given:
        message = "must not specify anything other than name and generateName, but metadata is implicitly specified"
        yield forbidden_field(field, message)


def _extensions(schema: Schema, field: str) -> Iterator[Cause]:
    for name in (OPEN, EMBEDDED):
        if schema.get(MIXED) and schema.get(name):
            yield invalid_value(f"{field}.{name}", True, f"must be false if {MIXED} is true")
    if schema.get(EMBEDDED) and not schema.get(OPEN) and not schema.get("properties"):
        yield required(f"{field}.properties", f"must not be empty if {EMBEDDED} is true without {OPEN}")


def _combinations(schema: Schema, field: str, outer: Schema | None, place: str) -> Iterator[Cause]:
    """The schemas in allOf, anyOf, oneOf and not. They only restrict the fields of the `outer` schema, which is at `place`."""
    is_first_mixed = schema.get("allOf", [{}])[0].get("anyOf") == INTEGER_OR_STRING
    for name in COMBINATIONS:
        for number, each in enumerate(schema.get(name, ())):
            if name != "anyOf" or schema[name] != INTEGER_OR_STRING:
                is_mixed = name == "allOf" and not number and is_first_mixed
                inner = {key: value for key, value in each.items() if key != "anyOf"} if is_mixed else each
                yield from _restriction(inner, f"{field}.{name}[{number}]", outer, place)
    if "not" in schema:
        yield from _restriction(schema["not"], f"{field}.not", outer, place)


def _restriction(schema: Schema, field: str, outer: Schema | None, place: str) -> Iterator[Cause]:
    for name, wanted in ONLY_OUTSIDE.items():
        if schema.get(name) not in (None, False):
            yield forbidden_field(f"{field}.{name}", f"must be {wanted} to be structural")
    if "metadata" in schema.get("properties", {}):
        yield forbidden_field(f"{field}.properties[metadata]", "must not be specified in a nested context")
    if outer is None:
        yield required(place, f"because it is defined in {field}")
    yield from _combinations(schema, field, outer, place)
    if isinstance(schema.get("items"), dict):
        yield from _restriction(schema["items"], f"{field}.items", outer and outer.get("items"), f"{place}.items")
    for name, each in schema.get("properties", {}).items():
        inner = outer and of_field(outer, name)
        yield from _restriction(each, f"{field}.properties[{name}]", inner, f"{place}.properties[{name}]")


def wrong_defaults(schema: Schema, field: str, libraries: Libraries | None, warnings: list[str]) -> Iterator[Cause]:
    """A default is itself a value of its schema."""
    if (value := schema.get("default")) is not None:
        place = f"{field}.default"
        if unknown := prune(deepcopy(value), schema, is_resource=False):
            yield invalid_value(place, value, f"must not have unknown fields: {', '.join(unknown)}")
        yield from [*embedded.problems(value, schema, place)] or Conformity(libraries, warnings, place).problems(value, schema)
    for name, each in schema.get("properties", {}).items():
        if name != "metadata" or not schema.get(EMBEDDED):  # its fields are those of all metadata, whatever the schema says
            yield from wrong_defaults(each, f"{field}.properties[{name}]", libraries, warnings)
    if "items" in schema:
        yield from wrong_defaults(schema["items"], f"{field}.items", libraries, warnings)
