"""Rules of the schemas in CustomResourceDefinitions (apiextensions-apiserver, pkg/apis/apiextensions/validation)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.custom import structure
from kubeproof.impl.apiserver.custom.structural import KEYS, LIST_TYPE, MAP_TYPE, META, OPEN, Schema, has_rules
from kubeproof.impl.apiserver.custom.structure import COMBINATIONS
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.libraries import Libraries, warn_of_skipped

TYPES = ("array", "boolean", "integer", "number", "object", "string")
LIST_TYPES, MAP_TYPES = ("atomic", "set", "map"), ("atomic", "granular")
UNSUPPORTED = ("id", "$ref", "patternProperties", "dependencies", "additionalItems", "definitions", "$schema")


def problems(schema: Schema, field: str, libraries: Libraries | None, warnings: list[str]) -> Iterator[Cause]:
    """All problems of the schema of a kind."""
    if schema.get("nullable"):
        yield forbidden_field(f"{field}.nullable", "nullable cannot be true at the root")
    nested = _nested(schema, field)
    unsupported = [cause for place, each in nested for cause in _unsupported(each, place)]
    causes = [*_forbidden_defaults(schema, field), *(cause for place, each in nested for cause in _problems(each, place))]
    unsound: list[Cause] = []
    if not unsupported:
        unstructured = [*structure.problems(schema, field), *_wrong_patterns(nested, libraries, warnings)]
        unsound = unstructured or [*structure.wrong_defaults(schema, field, libraries, warnings)]
    yield from unsound + unsupported + causes
    if not has_rules(schema):
        return
    if libraries is None:
        warn_of_skipped(warnings, "the rules of the schema")
    else:
        from kubeproof.impl.apiserver.custom.rules import definitions

        yield from definitions.problems(schema, field, libraries, causes, is_sound=not unsupported and not unsound)


def _nested(schema: Schema, field: str) -> list[tuple[str, Schema]]:
    """A schema and all inside it, with their places."""
    found = [(field, schema)]
    for place, each in found:
        found += _inner(each, place)
    return found


def _wrong_patterns(nested: list[tuple[str, Schema]], libraries: Libraries | None, warnings: list[str]) -> Iterator[Cause]:
    for field, pattern in [(f"{place}.pattern", each["pattern"]) for place, each in nested if "pattern" in each]:
        if libraries is None:
            warn_of_skipped(warnings, "the patterns of the schema")
            return
        try:
            libraries.pattern(pattern)
        except ValueError as error:
            yield invalid_value(field, pattern, f"must be a valid regular expression, but isn't: {error}")


def _forbidden_defaults(root: Schema, field: str) -> Iterator[Cause]:
    for name in META:
        for place, each in _nested(root.get("properties", {}).get(name, {}), f"{field}.properties[{name}]"):
            if each.get("default") is not None:
                yield forbidden_field(f"{place}.default", f"must not be set in top-level {name}")


def _unsupported(schema: Schema, field: str) -> Iterator[Cause]:
    """Parts of OpenAPI that definitions may not use."""
    for name in UNSUPPORTED:
        if schema.get(name):
            yield forbidden_field(f"{field}.{name}", f"{name} is not supported")
    if isinstance(schema.get("items"), list):
        yield forbidden_field(f"{field}.items", "items must be a schema object and not an array")


def _inner(schema: Schema, field: str) -> Iterator[tuple[str, Schema]]:
    """The schemas in a schema, with their places."""
    for name, each in schema.get("properties", {}).items():
        yield f"{field}.properties[{name}]", each
    for name in ("additionalProperties", "items", "not"):
        if isinstance(schema.get(name), dict):
            yield f"{field}.{name}", schema[name]
    for name in COMBINATIONS:
        for number, each in enumerate(schema.get(name, ())):
            yield f"{field}.{name}[{number}]", each


def _problems(schema: Schema, field: str) -> Iterator[Cause]:
    """Problems with a schema, apart from those inside it."""
    kind = schema.get("type")
    if kind and kind not in TYPES:
        yield not_supported(f"{field}.type", kind, TYPES)
    if kind == "null":
        yield forbidden_field(f"{field}.type", "type cannot be set to null, use nullable as an alternative")
    if schema.get("uniqueItems"):
        message = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic"
        yield forbidden_field(f"{field}.uniqueItems", message)
    if schema.get("properties") and schema.get("additionalProperties", True) is not True:
        yield forbidden_field(f"{field}.additionalProperties", "additionalProperties and properties are mutual exclusive")
    if schema.get(OPEN) is False:
        yield invalid_value(f"{field}.{OPEN}", False, "must be true or undefined")
    for name, allowed, wanted in ((LIST_TYPE, LIST_TYPES, "array"), (MAP_TYPE, MAP_TYPES, "object")):
        if name in schema and kind != wanted:
            message = f"must be {wanted} if {name} is specified"
            yield invalid_value(f"{field}.type", kind, message) if kind else required(f"{field}.type", message)
        if name in schema and schema[name] not in allowed:
            yield not_supported(f"{field}.{name}", schema[name], allowed)
    yield from _list_type(schema, field)


def _list_type(schema: Schema, field: str) -> Iterator[Cause]:
    """Elements of sets and maps are found by their values or keys, so these must be there."""
    kind, keys, items = schema.get(LIST_TYPE), schema.get(KEYS, []), schema.get("items")
    if keys and kind != "map":
        message = f"must be map if {KEYS} is non-empty"
        yield (
            invalid_value(f"{field}.{LIST_TYPE}", kind, message)
            if kind is not None
            else required(f"{field}.{LIST_TYPE}", message)
        )
    if kind == "map" and not keys:
        yield required(f"{field}.{KEYS}", f"must not be empty if {LIST_TYPE} is map")
    if kind == "map" and items is None:
        yield required(f"{field}.items", f"must have a schema if {LIST_TYPE} is map")
    if kind not in ("set", "map") or not isinstance(items, dict):
        return
    if items.get("nullable"):
        yield forbidden_field(f"{field}.items.nullable", f"cannot be nullable when {LIST_TYPE} is {kind}")
    if kind == "map":
        yield from _keys(keys, items, field)
    elif schema.get("type") == "array":
        part = {"array": LIST_TYPE, "object": MAP_TYPE}.get(items.get("type", ""), "")
        if part and items.get(part, "atomic" if part == LIST_TYPE else "granular") != "atomic":
            yield invalid_value(
                f"{field}.items.{part}", items.get(part), f"must be atomic as item of a list with {LIST_TYPE}=set"
            )


def _keys(keys: list[str], items: Schema, field: str) -> Iterator[Cause]:
    if items.get("type") != "object":
        message = f"must be object if parent array's {LIST_TYPE} is map"
        yield invalid_value(f"{field}.items.type", items.get("type", ""), message)
    for number, key in enumerate(keys):
        found, place = items.get("properties", {}).get(key), f"{field}.items.properties[{key}]"
        if key in keys[:number]:
            yield invalid_value(f"{field}.{KEYS}", keys, "must not contain duplicate entries")
        if found is None:
            if items.get("type") == "object":
                yield invalid_value(f"{field}.{KEYS}", keys, "entries must all be names of item properties")
            continue
        if found.get("type") in ("array", "object"):
            yield invalid_value(f"{place}.type", found["type"], f"must be a scalar type if parent array's {LIST_TYPE} is map")
        if key not in items.get("required", ()) and found.get("default") is None:
            message = f"this property is in {KEYS}, so it must have a default or be a required property"
            yield required(f"{place}.default", message)
        if found.get("nullable"):
            yield forbidden_field(f"{place}.nullable", f"this property is in {KEYS}, so it cannot be nullable")
