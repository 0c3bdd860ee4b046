"""Custom objects against their schemas. The causes are those of kube-apiserver."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.custom.formats import has_format
from tests.impl.apiserver.client import MERGE, Client, causes, names
from tests.impl.apiserver.test_custom_resources import CLOCKS, DEFINITIONS, definition

TEXT, NUMBER = {"type": "string"}, {"type": "integer"}
LONG = TEXT | {"minLength": 2}
KEYED = {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"]}
RESOURCE = {"type": "object", "x-kubernetes-embedded-resource": True, "x-kubernetes-preserve-unknown-fields": True}
APPLY = {"Content-Type": "application/apply-patch+yaml"}
CLOCK = {"apiVersion": "example.com/v1", "kind": "Clock", "metadata": {"name": "a"}}


def fields(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def version(spec: dict[str, Any], name: str = "v1", **more: Any) -> dict[str, Any]:
    return {"name": name, "served": True, "storage": name == "v1", "schema": {"openAPIV3Schema": fields(spec=spec)}, **more}


def serving(*versions: dict[str, Any]) -> Client:
    client = Client()
    code, answer = client.send("POST", DEFINITIONS, definition(*versions))
    assert code == 201, answer
    return client


def redefine(client: Client, *versions: dict[str, Any]) -> None:
    client.patch(f"{DEFINITIONS}/clocks.example.com", {"spec": {"versions": [*versions]}})


def refusals(response: tuple[int, Any]) -> str:
    code, answer = response
    assert code in (200, 201, 422), answer
    return (
        ", ".join(f"{field} {reason.removeprefix('FieldValue')}" for field, reason in sorted(causes(answer)))
        if code == 422
        else ""
    )


@pytest.mark.parametrize(
    ("schema", "value", "expected"),
    [
        (TEXT | {"maxLength": 1, "pattern": "^a"}, "bb", "spec TooLong"),
        ({"type": "number", "multipleOf": 0.1}, 0.3, ""),
        ({"type": "number", "multipleOf": 0.1}, 0.35, "spec Invalid"),
        (NUMBER, 1.5, "spec TypeInvalid"),
        ({"x-kubernetes-preserve-unknown-fields": True, "enum": [1]}, True, "spec NotSupported"),
        (fields(a=TEXT, b=TEXT) | {"oneOf": [{"required": ["a"]}, {"required": ["b"]}]}, {}, "<nil> Invalid, spec.a Required"),
        (TEXT | {"not": {"enum": ["a"]}}, "a", "<nil> Invalid"),
        ({"type": "object", "additionalProperties": False}, {"a": 1}, "spec Invalid"),
        ({"type": "array", "items": TEXT, "x-kubernetes-list-type": "set"}, ["a"] * 3, "spec[1] Duplicate"),
        (RESOURCE, {"kind": "a b"}, "spec.apiVersion Required, spec.kind Invalid"),
        (RESOURCE, {"apiVersion": "v1", "kind": "A", "metadata": {"labels": {"a b": ""}}}, "spec.metadata.labels Invalid"),
    ],
)
def test_causes(schema: dict[str, Any], value: Any, expected: str) -> None:
    assert refusals(serving(version(schema)).send("POST", CLOCKS, CLOCK | {"spec": value})) == expected


@pytest.mark.parametrize(
    ("name", "valid", "invalid"),
    [
        ("hostname", "a-b.example.com", "1.2.3.4"),
        ("ipv4", "192.0.02.1", "::1"),
        ("cidr", "10.0.0.1/08", "10.0.0.0/255.0.0.0"),
        ("uri", "/a b", "http://a:x"),
        ("email", "A <a@b.c>", "a@b..c"),
        ("mac", "aa:bb:cc:dd:ee:ff", "aa:bb:cc:dd:ee:ff:00"),
        ("isbn", "978-0321751041", "0321751044"),
        ("creditcard", "4111 1111 1111 1111", "4111 1111 1111 1112"),
        ("rgbcolor", "rgb(1, 2,255)", "rgb(1,2,256)"),
    ],
)
def test_formats(name: str, valid: str, invalid: str) -> None:
    assert has_format(valid, name)
    assert not has_format(invalid, name)


@pytest.mark.parametrize(
    ("patch", "expected"),
    [
        ({"other": "x"}, ""),
        ({"text": "b"}, "spec.text Invalid"),
        ({"list": ["a", "bb"]}, "spec.list[0] Invalid"),
        ({"keyed": [{"k": "new", "v": "bb"}, {"k": "old", "v": "a"}]}, ""),
        ({"keyed": [{"k": "new", "v": "a"}]}, "spec.keyed[0].v Invalid"),
        ({"pair": {"a": "y"}}, "spec.pair.b Required"),
    ],
)
def test_invalid_values_may_stay_while_they_are_unchanged(patch: dict[str, Any], expected: str) -> None:
    def schema(text: dict[str, Any], required: list[str]) -> dict[str, Any]:
        keyed = KEYED | {"items": fields(k=TEXT, v=text) | {"required": ["k"]}}
        pair = fields(a=TEXT, b=TEXT) | {"required": required}
        return fields(text=text, other=TEXT, list={"type": "array", "items": text}, keyed=keyed, pair=pair)

    client = serving(version(schema(TEXT, [])))
    client.create("a", CLOCKS, spec={"text": "a", "list": ["a"], "keyed": [{"k": "old", "v": "a"}], "pair": {"a": "x"}})
    redefine(client, version(schema(LONG, ["b"])))
    assert refusals(client.send("PATCH", f"{CLOCKS}/a", {"spec": patch}, MERGE)) == expected


def test_the_storage_version_prunes_writes_and_defaults_reads() -> None:
    second = version(fields(both=NUMBER, new=TEXT | {"default": "x"}), "v2")
    client, path = serving(version(fields(both=NUMBER)), second), CLOCKS.replace("v1", "v2")
    assert client.create("a", path, spec={"new": "y"})["spec"] == {}
    redefine(client, version(fields(both=NUMBER | {"default": 7})), second)
    assert client.get(f"{path}/a")["spec"] == {"both": 7}
    assert client.patch(f"{CLOCKS}/a", {"metadata": {"labels": {"a": "b"}}})["metadata"]["generation"] == 1


def test_an_apply_without_changes_brings_no_defaults() -> None:
    client = serving(version(fields(a=TEXT)), version(fields(a=TEXT | {"default": "x"}), "v2"))
    client.create("a", CLOCKS, spec={})
    path = f"{CLOCKS.replace('v1', 'v2')}/a?fieldManager=m"
    _, answer = client.send("PATCH", path, CLOCK | {"apiVersion": "example.com/v2", "spec": {}}, APPLY)
    assert (answer["spec"], answer["metadata"]["generation"]) == ({}, 1)


def test_whole_numbers_lose_their_point() -> None:
    assert repr(serving(version({"type": "number"})).create("a", CLOCKS, spec=3.0)["spec"]) == "3"


def test_selectors_observe_defaults() -> None:
    selectable = [{"jsonPath": ".spec.on"}]
    client = serving(version(fields(on={"type": "boolean"}), selectableFields=selectable))
    client.create("a", CLOCKS, spec={})
    client.create("b", CLOCKS, spec={"on": False})
    redefine(client, version(fields(on={"type": "boolean", "default": True}), selectableFields=selectable))
    assert names(client.get(f"{CLOCKS}?fieldSelector=spec.on=true")) == ["a"]


@pytest.mark.parametrize("path", [".spec", ".spec.b", "spec.a", ".spec['a']", ".metadata.name"])
def test_selectable_fields_are_scalars_of_the_schema(path: str) -> None:
    given = definition(version(fields(a=TEXT), selectableFields=[{"jsonPath": path}]))
    assert refusals(Client().send("POST", DEFINITIONS, given)) == "spec.selectableFields[0].jsonPath Invalid"


def test_a_definition_needs_a_name() -> None:
    assert refusals(Client().send("POST", DEFINITIONS, definition(version(TEXT)) | {"metadata": {}})) == "metadata.name Required"


def test_finalizers_need_no_domain() -> None:
    client = serving(version(TEXT))
    client.create("a", CLOCKS, metadata={"finalizers": ["deletion.finalizers.example.com"]})
    assert ["prefer a domain-qualified finalizer name" in each for each in client.warnings] == [True]
    assert (
        refusals(client.send("PATCH", f"{CLOCKS}/a", {"metadata": {"finalizers": ["a b"]}}, MERGE))
        == "metadata.finalizers Invalid"
    )


def test_strict_validation_looks_into_embedded_metadata() -> None:
    client, value = serving(version(RESOURCE)), CLOCK | {"spec": CLOCK | {"metadata": {"odd": 1}}}
    code, answer = client.send("POST", f"{CLOCKS}?fieldValidation=Strict", value)
    assert (code, answer["message"].rpartition(": ")[2]) == (400, 'unknown field "spec.metadata.odd"')
    assert client.send("POST", CLOCKS, value)[1]["spec"]["metadata"] == {}


@pytest.mark.parametrize(
    ("spec", "code", "message"),
    [
        ('{"odd": 1}', 500, ".spec.odd: field not declared in schema"),
        ('{"a": 1}', 500, ".spec.a: expected string"),
        ('{"a": "x"}', 422, "must be of type ipv4"),
        ('{"a": "1.1.1.1",\n"a": "1.1.1.1"}', 400, 'line 2: key "a" already set in map'),
    ],
)
def test_apply_names_the_field(spec: str, code: int, message: str) -> None:
    client = serving(version(fields(a=TEXT | {"format": "ipv4"})))
    body = f'{{"apiVersion": "example.com/v1", "kind": "Clock", "metadata": {{"name": "a"}}, "spec": {spec}}}'
    found, answer = client.send("PATCH", f"{CLOCKS}/a?fieldManager=m&fieldValidation=Strict", body, APPLY)
    assert found == code
    assert message in answer["message"]
