"""Kinds that users add: their definition, their objects, and the end of both."""

import json
from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Request
from tests.impl.apiserver.client import MERGE, Client, causes, names

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
CLOCKS = "/apis/example.com/v1/namespaces/default/clocks"
SPEC = {
    "type": "object",
    "required": ["zone"],
    "properties": {
        "zone": {"type": "string", "enum": ["utc", "local"], "default": "utc"},
        "hands": {"type": "integer", "minimum": 1, "maximum": 3, "default": 2},
        "label": {"type": "string", "pattern": "^[a-z]+$", "maxLength": 5},
        "size": {"x-kubernetes-int-or-string": True},
        "parts": {"type": "array", "items": {"type": "object", "properties": {"name": {"type": "string"}}}},
        "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
        "notes": {"type": "object", "additionalProperties": {"type": "string"}},
    },
}
STATUS = {"type": "object", "properties": {"hands": {"type": "integer"}, "selector": {"type": "string"}}}
VERSION: dict[str, Any] = {
    "name": "v1",
    "served": True,
    "storage": True,
    "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": SPEC, "status": STATUS}}},
    "subresources": {
        "status": {},
        "scale": {
            "specReplicasPath": ".spec.hands",
            "statusReplicasPath": ".status.hands",
            "labelSelectorPath": ".status.selector",
        },
    },
    "additionalPrinterColumns": [{"name": "Zone", "type": "string", "jsonPath": ".spec.zone"}],
}


def definition(*versions: dict[str, Any], plural: str = "clocks", scope: str = "Namespaced", **names: Any) -> dict[str, Any]:
    given = {"plural": plural, "kind": "Clock", "shortNames": ["ck"]} | names
    return {
        "metadata": {"name": f"{plural}.example.com"},
        "spec": {"group": "example.com", "scope": scope, "names": given, "versions": [*versions]},
    }


@pytest.fixture
def client() -> Client:
    client = Client()
    code, answer = client.send("POST", DEFINITIONS, definition(VERSION))
    assert code == 201, answer
    return client


def conditions(client: Client, name: str = "clocks.example.com") -> dict[str, str]:
    return {each["type"]: each["status"] for each in client.get(f"{DEFINITIONS}/{name}")["status"]["conditions"]}


def warnings(client: Client, path: str, value: Any) -> tuple[str, ...]:
    response = client.server.handle(Request.to("POST", path, body=json.dumps(value).encode()))
    assert response.code == 201, response.body
    return response.warnings


def test_a_definition_adds_a_kind(client: Client) -> None:
    assert conditions(client) == {"NamesAccepted": "True", "Established": "True"}
    resources = client.get("/apis/example.com/v1")["resources"]
    assert {each["name"] for each in resources} == {"clocks", "clocks/status", "clocks/scale"}
    created = client.create(
        "a", CLOCKS, spec={"unknown": 1, "parts": [{"name": "x", "more": 1}], "free": {"b": 1}, "notes": {"c": "d"}}
    )
    assert created["spec"] == {"zone": "utc", "hands": 2, "parts": [{"name": "x"}], "free": {"b": 1}, "notes": {"c": "d"}}
    assert (created["kind"], created["metadata"]["generation"]) == ("Clock", 1)
    assert client.get(CLOCKS)["kind"] == "ClockList"


@pytest.mark.parametrize(
    ("spec", "problems"),
    [
        ({"zone": "mars"}, {("spec.zone", "FieldValueNotSupported")}),
        ({"hands": 4}, {("spec.hands", "FieldValueInvalid")}),
        ({"hands": "2"}, {("spec.hands", "FieldValueTypeInvalid"), (".spec.hands", "FieldValueInvalid")}),
        ({"label": "A"}, {("spec.label", "FieldValueInvalid")}),
        ({"label": "abcdef", "hands": 0}, {("spec.label", "FieldValueTooLong"), ("spec.hands", "FieldValueInvalid")}),
        ({"size": "10%"}, set()),
        ({"size": 1.5}, {("spec.size", "FieldValueTypeInvalid")}),
        ({"parts": [{"name": 1}]}, {("spec.parts[0].name", "FieldValueTypeInvalid")}),
        ({"notes": {"a": 1}}, {("spec.notes.a", "FieldValueTypeInvalid")}),
    ],
)
def test_objects_conform_to_the_schema(client: Client, spec: Any, problems: Any) -> None:
    code, answer = client.send("POST", CLOCKS, {"metadata": {"name": "a"}, "spec": spec})
    assert (code, causes(answer) if problems else set()) == (422 if problems else 201, problems)


def test_unknown_fields_are_reported(client: Client) -> None:
    clock = {"metadata": {"name": "a", "color": 1}, "spec": {"zone": "utc", "parts": [{"size": 1}]}}
    code, answer = client.send("POST", f"{CLOCKS}?fieldValidation=Strict", clock)
    found = 'strict decoding error: unknown field "metadata.color", unknown field "spec.parts[0].size"'
    assert (code, found in answer["message"]) == (400, True)
    assert client.send("POST", f"{CLOCKS}?fieldValidation=Ignore", clock)[0] == 201


def test_status_and_scale_are_written_apart(client: Client) -> None:
    client.create("a", CLOCKS, spec={"hands": 3}, status={"hands": 1})
    clock = f"{CLOCKS}/a"
    assert "status" not in client.get(clock)
    changed = client.patch(f"{clock}/status", {"spec": {"hands": 1}, "status": {"hands": 2, "selector": "a=b"}})
    assert (changed["spec"]["hands"], changed["status"]["hands"], changed["metadata"]["generation"]) == (3, 2, 1)
    scale = client.get(f"{clock}/scale")
    assert (scale["spec"], scale["status"]) == ({"replicas": 3}, {"replicas": 2, "selector": "a=b"})
    client.patch(f"{clock}/scale", {"spec": {"replicas": 1}})
    assert (client.get(clock)["spec"]["hands"], client.get(clock)["metadata"]["generation"]) == (1, 2)


def test_objects_without_numbers_have_no_scale(client: Client) -> None:
    scaled = VERSION | {"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
    plain = scaled | {"subresources": {"status": {}}}
    definitions, bells = f"{DEFINITIONS}/bells.example.com", CLOCKS.replace("clocks", "bells")
    client.send("POST", DEFINITIONS, definition(plain, plural="bells", kind="Bell", shortNames=[]))
    client.create("a", bells, spec=1)
    client.patch(definitions, {"spec": {"versions": [scaled]}})
    assert client.send("GET", f"{bells}/a/scale")[0] == 500
    assert client.send("PATCH", f"{bells}/a/scale", {"spec": {"replicas": 1}}, MERGE)[0] == 500


def test_updates_need_a_version(client: Client) -> None:
    client.create("a", CLOCKS)
    assert client.send("PUT", f"{CLOCKS}/a", {"metadata": {"name": "a"}, "spec": {"zone": "local"}})[0] == 422


def test_versions_show_the_same_objects(client: Client) -> None:
    second = VERSION | {
        "name": "v2",
        "storage": False,
        "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": SPEC}}},
    }
    client.patch(f"{DEFINITIONS}/clocks.example.com", {"spec": {"versions": [VERSION, second]}})
    client.create("a", CLOCKS.replace("v1", "v2"))
    assert [client.get(CLOCKS.replace("v1", each))["apiVersion"] for each in ("v1", "v2")] == ["example.com/v1", "example.com/v2"]
    assert client.get(f"{CLOCKS}/a")["apiVersion"] == "example.com/v1"


def test_a_deprecated_version_is_reported(client: Client) -> None:
    version = VERSION | {"deprecated": True}
    bells = definition(version, plural="bells", kind="Bell", shortNames=[])
    assert warnings(client, DEFINITIONS, bells) == ()
    assert warnings(client, CLOCKS.replace("clocks", "bells"), {"metadata": {"name": "a"}}) == (
        "example.com/v1 Bell is deprecated",
    )


def test_a_name_belongs_to_one_definition(client: Client) -> None:
    client.create("watches.example.com", DEFINITIONS, **definition(VERSION, plural="watches", kind="Watch"))
    assert conditions(client, "watches.example.com") == {"NamesAccepted": "False", "Established": "False"}
    assert client.send("GET", CLOCKS.replace("clocks", "watches"))[0] == 404
    client.send("DELETE", f"{DEFINITIONS}/clocks.example.com")
    assert conditions(client, "watches.example.com") == {"NamesAccepted": "True", "Established": "True"}


def test_objects_end_with_their_definition(client: Client) -> None:
    client.create("a", CLOCKS)
    client.create("b", CLOCKS, metadata={"finalizers": ["example.com/b"]})
    client.send("DELETE", f"{DEFINITIONS}/clocks.example.com")
    assert names(client.get(CLOCKS)) == ["b"]
    assert client.send("POST", CLOCKS, {"metadata": {"name": "c"}})[0] == 405
    client.patch(f"{CLOCKS}/b", {"metadata": {"finalizers": None}})
    assert client.send("GET", CLOCKS)[0] == 404
    assert client.send("GET", f"{DEFINITIONS}/clocks.example.com")[0] == 404


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"scope": "Galaxy"}, "spec.scope"),
        ({"group": "k8s"}, "spec.group"),
        ({"versions": []}, "spec.versions"),
        ({"versions": [VERSION | {"name": "1"}]}, "spec.versions[0].name"),
        ({"versions": [VERSION | {"schema": None}]}, "spec.versions[0].schema.openAPIV3Schema"),
        (
            {"versions": [VERSION | {"schema": {"openAPIV3Schema": {"type": "array"}}}]},
            "spec.validation.openAPIV3Schema.type",
        ),
    ],
)
def test_definitions_are_validated(client: Client, change: Any, field: str) -> None:
    new = definition(VERSION, plural="bells", kind="Bell")
    new["spec"] |= change
    code, answer = client.send("POST", DEFINITIONS, new)
    assert (code, field in {each for each, _ in causes(answer)}) == (422, True)


@pytest.mark.parametrize(
    "spec", [1, {"names": []}, {"versions": {}}, {"versions": [{"schema": {"openAPIV3Schema": {"type": 1}}}]}]
)
def test_definitions_of_wrong_types_cannot_be_read(client: Client, spec: Any) -> None:
    assert client.send("POST", DEFINITIONS, {"metadata": {"name": "a"}, "spec": spec})[0] == 400
