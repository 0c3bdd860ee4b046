"""Schemas of CustomResourceDefinitions say which fields there are: they must be structural."""

from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.custom import schemas
from kubeproof.impl.apiserver.custom.conformity import Conformity

TEXT = {"type": "string"}
KEYED = {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}


@pytest.mark.parametrize(
    ("schema", "field"),
    [
        (TEXT, None),
        ({"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, {"type": "string"}]}, None),
        ({"x-kubernetes-preserve-unknown-fields": True}, None),
        ({"type": "object", "additionalProperties": TEXT}, None),
        ({"type": "array", "items": {"type": "object"}}, None),
        (KEYED | {"items": {"type": "object", "properties": {"name": TEXT}, "required": ["name"]}}, None),
        ({}, "type"),
        ({"type": "text"}, "type"),
        ({"type": "array"}, "items"),
        ({"type": "array", "items": [TEXT]}, "items"),
        ({"type": "array", "items": {}}, "items.type"),
        ({"type": "object", "properties": {"b": TEXT}, "additionalProperties": TEXT}, "additionalProperties"),
        ({"type": "object", "$ref": "#/definitions/a"}, "$ref"),
        ({"type": "string", "pattern": "("}, "pattern"),
        ({"type": "string", "pattern": "(?!a)"}, "pattern"),
        ({"type": "string", "default": 1}, "default"),
        ({"type": "object", "properties": {"b": TEXT}, "default": {"c": 1}}, "default"),
        ({"type": "string", "anyOf": [{"type": "string"}]}, "anyOf[0].type"),
        (
            {"type": "object", "properties": {"b": TEXT}, "not": {"properties": {"b": {"nullable": True}}}},
            "not.properties[b].nullable",
        ),
        ({"type": "object", "not": {"properties": {"b": {"maxLength": 1}}}}, "properties[b]"),
        (KEYED | {"items": {"type": "object"}}, "x-kubernetes-list-map-keys"),
        (KEYED | {"items": {"type": "object", "properties": {"name": TEXT}}}, "items.properties[name].default"),
        ({"type": "string", "x-kubernetes-list-type": "set"}, "type"),
        ({"type": "object", "x-kubernetes-preserve-unknown-fields": False}, "x-kubernetes-preserve-unknown-fields"),
    ],
)
def test_schemas_are_structural(schema: dict[str, Any], field: str | None) -> None:
    found = schemas.problems({"type": "object", "properties": {"a": schema}}, "schema", LIBRARIES, [])
    assert [each.field for each in found] == ([] if field is None else [f"schema.properties[a].{field}"])


@pytest.mark.parametrize(
    ("schema", "field"),
    [
        ({"type": "string"}, "schema.type"),
        ({"type": "object", "nullable": True}, "schema.nullable"),
        ({"type": "object", "additionalProperties": TEXT}, "schema.additionalProperties"),
        ({"type": "object", "properties": {"metadata": {"type": "object"}}}, None),
        ({"type": "object", "properties": {"metadata": {"type": "object", "properties": {"name": TEXT}}}}, None),
        (
            {"type": "object", "properties": {"metadata": {"type": "object", "properties": {"labels": TEXT}}}},
            "schema.properties[metadata]",
        ),
    ],
)
def test_every_object_has_metadata(schema: dict[str, Any], field: str | None) -> None:
    assert [each.field for each in schemas.problems(schema, "schema", LIBRARIES, [])] == ([] if field is None else [field])


@pytest.mark.parametrize(
    ("pattern", "text", "matches"),
    [
        ("^a$", "a", True),
        ("^(?i)a$", "A", True),
        (r"^\p{L}\Q.\E$", "é.", True),
        ("^(a+)+$", "a" * 100 + "b", False),
        ("^a$", "a\n", False),
        (r"a\z", "ba", True),
        (r"^[[:alpha:]$[]+$", "a$[", True),
        (r"^[^[:alpha:]]$", "a", False),
        (r"^\$\[$", "$[", True),
        (r"^[]\]a]+$", "]a", True),
        (r"^\d$", "\u0663", False),
    ],
)
def test_patterns_are_those_of_go(pattern: str, text: str, matches: bool) -> None:
    assert (not Conformity(LIBRARIES, []).problems(text, {"pattern": pattern})) == matches
