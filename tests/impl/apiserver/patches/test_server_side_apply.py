"""Server-side apply: who owns which fields, and what follows from it."""

import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.impl.apiserver.client import MAPS, Client

APPLY = {"Content-Type": "application/apply-patch+yaml"}
SERVICES, NODES = "/api/v1/namespaces/default/services", "/api/v1/nodes"


@pytest.fixture
def client():
    return Client()


def apply(client, manager, fields=None, path=f"{MAPS}/a", *, force=False, kind="ConfigMap"):
    """Apply a configuration; `fields` are its data, or all fields besides the metadata."""
    fields = ({"data": fields} if fields else {}) if kind == "ConfigMap" else fields
    config = {"apiVersion": "v1", "kind": kind, "metadata": {"name": "a"}, **fields}
    return client.send("PATCH", f"{path}?fieldManager={manager}{'&force=true' if force else ''}", config, APPLY)


def owners(value):
    """The fields of each manager."""
    return {(entry["manager"], entry["operation"]): entry["fieldsV1"] for entry in value["metadata"].get("managedFields", [])}


def data(*names):
    return {"f:data": {f"f:{name}": {} for name in names}}


def test_a_field_belongs_to_all_who_apply_its_value(client):
    assert apply(client, "one", {"a": "1", "b": "2"})[0] == 201
    code, value = apply(client, "two", {"b": "2", "c": "3"})
    assert (code, value["data"]) == (200, {"a": "1", "b": "2", "c": "3"})
    assert owners(value) == {("one", "Apply"): data("a", "b"), ("two", "Apply"): data("b", "c")}


def test_another_value_is_a_conflict_unless_it_is_forced(client):
    apply(client, "one", {"a": "1", "b": "2"})
    code, status = apply(client, "two", {"b": "3", "c": "4"})
    assert (code, status["message"]) == (409, 'Apply failed with 1 conflict: conflict with "one": .data.b')
    assert [(cause["reason"], cause["field"]) for cause in status["details"]["causes"]] == [("FieldManagerConflict", ".data.b")]
    _, value = apply(client, "two", {"b": "3"}, force=True)
    assert value["data"] == {"a": "1", "b": "3"}
    assert owners(value) == {("one", "Apply"): data("a"), ("two", "Apply"): data("b")}


def test_a_field_that_nobody_applies_any_longer_is_removed(client):
    apply(client, "one", {"a": "1", "b": "2"})
    apply(client, "two", {"b": "2"})
    assert apply(client, "one", {"a": "1"})[1]["data"] == {"a": "1", "b": "2"}
    assert apply(client, "two", {})[1]["data"] == {"a": "1"}


def test_other_writes_take_what_they_change(client):
    apply(client, "one", {"a": "1", "b": "2"})
    client.wait()
    value = client.patch(f"{MAPS}/a?fieldManager=editor", {"data": {"a": "5", "c": "3"}})
    assert owners(value) == {("one", "Apply"): data("b"), ("editor", "Update"): data("a", "c")}
    assert [entry["time"] for entry in value["metadata"]["managedFields"]] == ["2026-01-01T00:00:00Z", "2026-01-01T00:01:00Z"]
    assert apply(client, "one", {"b": "2"})[1]["data"] == {"a": "5", "b": "2", "c": "3"}


def test_all_fields_of_a_new_object_belong_to_its_creator(client):
    body = {"metadata": {"name": "a", "labels": {"x": "y"}}, "data": {"a": "1"}}
    _, value = client.send("POST", MAPS, body, {"User-Agent": "kubectl/v1 (linux)"})
    fields = {"f:data": {".": {}, "f:a": {}}, "f:metadata": {"f:labels": {".": {}, "f:x": {}}}}
    assert value["metadata"]["managedFields"] == [
        {
            "manager": "kubectl",
            "operation": "Update",
            "apiVersion": "v1",
            "time": "2026-01-01T00:00:00Z",
            "fieldsType": "FieldsV1",
            "fieldsV1": fields,
        }
    ]


def test_elements_of_lists_have_owners(client):
    path, http, https = f"{SERVICES}/a", {"name": "http", "port": 80}, {"name": "https", "port": 443}
    apply(client, "one", {"spec": {"ports": [http]}}, path, kind="Service")
    _, value = apply(client, "two", {"spec": {"ports": [https, http]}}, path, kind="Service")
    assert [port["name"] for port in value["spec"]["ports"]] == ["https", "http"]
    fields = {".": {}, "f:name": {}, "f:port": {}}
    keys = ['k:{"port":80,"protocol":"TCP"}', 'k:{"port":443,"protocol":"TCP"}']
    assert owners(value)["one", "Apply"] == {"f:spec": {"f:ports": {keys[0]: fields}}}
    assert owners(value)["two", "Apply"] == {"f:spec": {"f:ports": dict.fromkeys(keys, fields)}}
    _, value = apply(client, "two", {"spec": {"ports": [https]}}, path, kind="Service")
    assert [port["name"] for port in value["spec"]["ports"]] == ["https", "http"]


def test_the_status_belongs_to_who_writes_it(client):
    client.create("n", NODES, metadata={"labels": {"a": "1"}})
    client.wait()
    value = client.patch(
        f"{NODES}/n/status?fieldManager=kubelet", {"status": {"phase": "Running"}, "spec": {"podCIDR": "10.0.0.0/24"}}
    )
    entry = value["metadata"]["managedFields"][-1]
    assert (entry["manager"], entry["subresource"], entry["fieldsV1"]) == ("kubelet", "status", {"f:status": {"f:phase": {}}})


def test_an_owner_alone_is_a_new_version_and_a_repetition_is_none(client):
    _, first = apply(client, "one", {"a": "1"})
    client.wait()
    _, again = apply(client, "one", {"a": "1"})
    _, other = apply(client, "two", {"a": "1"})
    assert again == first
    assert other["metadata"]["resourceVersion"] != first["metadata"]["resourceVersion"]


def test_owners_can_be_removed_and_come_back_with_the_next_apply(client):
    apply(client, "one", {"a": "1"})
    for entries in ([{"manager": "x"}], None):
        assert owners(client.patch(f"{MAPS}/a", {"metadata": {"managedFields": entries}})) == {("one", "Apply"): data("a")}
    assert owners(client.patch(f"{MAPS}/a?dryRun=All", {"metadata": {"managedFields": []}})) == {}
    assert owners(client.patch(f"{MAPS}/a", {"metadata": {"managedFields": [{}]}})) == {}
    assert owners(client.patch(f"{MAPS}/a", {"data": {"b": "2"}})) == {}
    _, value = apply(client, "two", {"c": "3"})
    assert owners(value) == {
        ("before-first-apply", "Update"): {"f:data": {".": {}, "f:a": {}, "f:b": {}}},
        ("two", "Apply"): data("c"),
    }


def test_kubectl_takes_over_what_it_has_applied_by_itself(client):
    annotation = "kubectl.kubernetes.io/last-applied-configuration"
    last = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a": "1", "b": "2"}}
    value = client.create("a", data=last["data"], metadata={"annotations": {annotation: json.dumps(last)}})
    client.patch(f"{MAPS}/a?fieldManager=editor", {"data": {"b": "3"}})
    assert apply(client, "other", {"a": "5"})[0] == 409
    code, status = apply(client, "kubectl", {"a": "5", "b": "5"})
    assert (code, [cause["field"] for cause in status["details"]["causes"]]) == (409, [".data.b"])
    code, value = apply(client, "kubectl", {"a": "5"})
    assert (code, value["data"]) == (200, {"a": "5", "b": "3"})
    assert json.loads(value["metadata"]["annotations"][annotation])["data"] == {"a": "5"}


def test_custom_resources(client):
    """Their schemas say which lists have elements with owners of their own."""
    element = {"type": "object", "required": ["name"], "properties": {"name": {"type": "string"}, "size": {"type": "integer"}}}
    merged = {"type": "array", "items": element, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}
    properties = {"spec": {"type": "object", "properties": {"merged": merged, "atomic": {"type": "array", "items": element}}}}
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "schema": {"openAPIV3Schema": {"type": "object", "properties": properties}},
    }
    names = {"plural": "boxes", "kind": "Box"}
    spec = {"group": "x.io", "scope": "Cluster", "names": names, "versions": [version]}
    client.create("boxes.x.io", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", spec=spec)

    def apply_box(manager, spec):
        config = {"apiVersion": "x.io/v1", "kind": "Box", "metadata": {"name": "a"}, "spec": spec}
        return client.send("PATCH", f"/apis/x.io/v1/boxes/a?fieldManager={manager}", config, APPLY)

    assert apply_box("one", {"merged": [{"name": "a", "size": 1}], "atomic": [{"name": "a"}]})[0] == 201
    code, value = apply_box("two", {"merged": [{"name": "b"}]})
    assert (code, value["spec"]["merged"]) == (200, [{"name": "a", "size": 1}, {"name": "b"}])
    code, status = apply_box("two", {"atomic": [{"name": "b"}]})
    assert (code, [cause["field"] for cause in status["details"]["causes"]]) == (409, [".spec.atomic"])
    for mistake in ({"strange": 1}, {"merged": [{"name": 1}]}):
        assert apply_box("two", mistake)[0] == 500


def test_scale(client):
    """The number of replicas belongs to who has scaled last."""
    path, labels = "/apis/apps/v1/namespaces/default/deployments", {"app": "a"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "i:1"}]}}
    client.create("a", path, spec={"replicas": 1, "selector": {"matchLabels": labels}, "template": template})
    config = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "a"}, "spec": {"replicas": 3}}
    code, status = client.send("PATCH", f"{path}/a/scale?fieldManager=one", config, APPLY)
    assert (code, [cause["field"] for cause in status["details"]["causes"]]) == (409, [".spec.replicas"])
    code, scale = client.send("PATCH", f"{path}/a/scale?fieldManager=one&force=true", config, APPLY)
    assert (code, scale["spec"]["replicas"]) == (200, 3)
    client.send("PUT", f"{path}/a/scale?fieldManager=two", config | {"spec": {"replicas": 4}})
    entry = client.get(f"{path}/a")["metadata"]["managedFields"][0]
    assert (entry["manager"], entry["operation"], entry["subresource"]) == ("two", "Update", "scale")
    assert (entry["fieldsV1"], "time" in entry) == ({"f:spec": {"f:replicas": {}}}, False)


def test_scaling_to_the_present_number_takes_it_from_others(client):
    """This is a new version, and both entries of the creator are united by the next write."""
    path, labels = "/apis/apps/v1/namespaces/default/deployments", {"app": "a"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "i:1"}]}}
    first = client.create("a", path, spec={"replicas": 1, "selector": {"matchLabels": labels}, "template": template})
    scale = client.get(f"{path}/a/scale")
    assert client.send("PUT", f"{path}/a/scale", scale)[0] == 200
    second = client.get(f"{path}/a")
    assert second["metadata"]["resourceVersion"] != first["metadata"]["resourceVersion"]
    assert ["time" in entry for entry in second["metadata"]["managedFields"]] == [False, True]
    third = client.patch(f"{path}/a", {"spec": {"paused": True}})
    assert len(third["metadata"]["managedFields"]) == 1


def test_only_ten_managers_of_updates_are_remembered(client):
    client.create("a", data={"a": "1"})
    for number in range(15):
        client.wait()
        value = client.patch(f"{MAPS}/a?fieldManager=m{number}", {"data": {f"k{number}": "1"}})
    entries = value["metadata"]["managedFields"]
    assert [entry["manager"] for entry in entries] == ["ancient-changes", *[f"m{number}" for number in range(6, 15)]]
    assert {f"f:k{number}" for number in range(6)} <= entries[0]["fieldsV1"]["f:data"].keys()


@pytest.mark.parametrize(
    ("query", "change", "code"),
    [
        ("", {}, 422),
        ("?fieldManager=", {}, 422),
        ("?fieldManager=one", {"kind": "Pod"}, 400),
        ("?fieldManager=one", {"apiVersion": "v2"}, 400),
        ("?fieldManager=one", {"metadata": {"name": "b"}}, 400),
        ("?fieldManager=one", {"metadata": {}}, 400),
        ("?fieldManager=one", {"metadata": {"name": "a", "managedFields": []}}, 400),
        ("?fieldManager=one", {"strange": 1}, 500),
        ("?fieldManager=one", {"data": {"a": 1}}, 500),
        ("?fieldManager=one", {"metadata": {"name": "a", "finalizers": ["x.io/a", "x.io/a"]}}, 500),
        ("?fieldManager=one", {"metadata": {"name": "a", "ownerReferences": [{"name": "b"}]}}, 422),
        ("?fieldManager=one", {"metadata": {"name": "a", "uid": "b"}}, 409),
        ("?fieldManager=one", {"data": {"A B": "1"}}, 422),
    ],
)
def test_configurations_that_are_rejected(client, query, change, code):
    config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}} | change
    assert client.send("PATCH", f"{MAPS}/a{query}", config, APPLY)[0] == code
    assert client.send("GET", f"{MAPS}/a")[0] == 404


CONFIGURATIONS = st.dictionaries(st.sampled_from("abcd"), st.sampled_from("12"))


@settings(max_examples=30, deadline=None)
@given(st.lists(st.tuples(st.sampled_from(["one", "two"]), CONFIGURATIONS), min_size=1, max_size=6))
def test_applying_twice_changes_nothing(steps):
    client = Client()
    for manager, fields in steps:
        _, once = apply(client, manager, fields, force=True)
        client.wait()
        assert apply(client, manager, fields, force=True) == (200, once)
        assert fields.items() <= once.get("data", {}).items()


@settings(max_examples=30, deadline=None)
@given(st.lists(st.tuples(st.sampled_from(["one", "two"]), CONFIGURATIONS), min_size=1, max_size=6))
def test_managers_with_different_fields_never_conflict(steps):
    client, last = Client(), {}
    for manager, fields in steps:
        last[manager] = {f"{manager}-{name}": value for name, value in fields.items()}
        code, value = apply(client, manager, last[manager])
        assert code in (200, 201)
        assert value.get("data", {}) == {name: each for fields in last.values() for name, each in fields.items()}
