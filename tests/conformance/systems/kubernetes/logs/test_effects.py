"""What accepted writes must do, what definitions may change, and requests that race."""

import json

import pytest

from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, time
from tests.conformance.systems.kubernetes.logs.test_history import AUDIT, WATCHED, move_on, result_of, violated, with_pods

EFFECT, GENERATION = "write_takes_effect", "generation_counts_changes"
CONTAINERS = [{"name": "a", "image": "a:1", "cpu": "500m"}, {"name": "b", "image": "b:1"}]


def patched(body, subresource=""):
    """A patch of a Deployment is answered with the object as it was."""
    logs = Logs()
    metadata = {"labels": {"app/name": "web"}, "finalizers": ["x"]}
    spec = {"replicas": 2, "since": "2026-01-01T00:00:00Z", "containers": CONTAINERS}
    logs.write("admin", "deployments", "n/a", metadata=metadata, spec=spec, status={"replicas": 2})
    logs.touch("admin", "deployments", "n/a")
    logs.audit[-1]["requestObject"] = body
    logs.audit[-1]["objectRef"]["subresource"] = subresource
    return logs


def step(op, path, value=None):
    return {"op": op, "path": path, "value": value}


@pytest.mark.parametrize(
    "body",
    [
        {"spec": {"replicas": 9}},
        {"spec": {"replicas": 0}},
        {"spec": {"paused": True}},
        {"metadata": {"labels": {"tier": "db"}}},
        {"metadata": {"annotations": {"note": "x"}}},
        {"metadata": {"labels": {"app/name": None}}},
        {"metadata": {"finalizers": None}},
        {"metadata": {"finalizers": ["x", "y"]}},
        {"spec": {"template": {"metadata": {"annotations": {"restartedAt": "now"}}}}},
        {"spec": {"containers": [{"name": "a", "image": "a:2"}]}},
        {"spec": {"containers": [{"name": "a", "cpu": "0.6"}]}},
        {"spec": {"containers": [{"name": "c"}]}},
        {"spec": {"containers": [{"name": "b", "$patch": "delete"}]}},
        {"kind": "Deployment", "spec": {"since": "2026-01-01T00:00:05Z"}},
        [step("test", "/spec/replicas", 2), step("replace", "/spec/replicas", 9)],
        [step("remove", "/metadata/labels/app~1name")],
        [step("add", "/spec/containers/-", {"name": "c"})],
        [step("replace", "/spec/containers/0/image", "a:2"), step("replace", "/spec/replicas", 2)],
    ],
)
def test_a_patch_that_is_lost(body):
    assert violated(patched(body), AUDIT) == EFFECT


@pytest.mark.parametrize(
    "body",
    [
        {"spec": {"replicas": 2, "unknown": 1, "paused": False}},
        {"spec": {"replicas": None, "since": ""}},
        {"status": {"replicas": 9}, "metadata": {"generation": 7}},
        {"metadata": {"labels": {"tier": None}}},
        {"kind": "Deployment", "metadata": {"finalizers": None}},
        {"spec": {"since": "2026-01-01T01:00:00.5+01:00"}},
        {"spec": {"$setElementOrder/containers": [{"name": "z"}], "containers": [{"name": "a", "cpu": 0.5}]}},
        {"spec": {"containers": [{"name": "c", "$patch": "delete"}, {"$patch": "replace"}]}},
        {"spec": {"containers": [{"name": "a", "image": "a:0"}, {"name": "a", "image": "a:1"}]}},
        [step("replace", "/spec/replicas", 9), step("replace", "/spec/replicas", 2)],
        [step("add", "/spec/containers/0", {"name": "c"}), step("remove", "/spec/containers/0")],
        [step("remove", "/spec/containers/2"), step("remove", "/spec/replicas"), {"op": "copy"}],
    ],
)
def test_a_patch_that_rightly_changes_nothing(body):
    assert result_of(move_on(patched(body)), AUDIT).properties[EFFECT] == "holds"


@pytest.mark.parametrize(("body", "property_"), [({"status": {"replicas": 9}}, EFFECT), ({"spec": {"replicas": 9}}, None)])
def test_a_patch_of_the_status(body, property_):
    assert violated(patched(body, "status"), AUDIT) == property_


def test_a_patch_of_the_status_that_only_raises_the_version():
    logs = with_pods("n/a", status={"phase": "Pending"})
    logs.write("admin", "pods", "n/a", verb="patch", spec={}, status={"phase": "Pending"})
    logs.audit[-1]["objectRef"]["subresource"] = "status"
    assert violated(logs) is None
    logs.audit[-1]["requestObject"] = {"status": {"phase": "Running"}}
    assert violated(logs) == EFFECT


@pytest.mark.parametrize(
    ("is_mutated", "path", "property_"),
    [(False, None, EFFECT), (True, None, None), (True, "/spec/replicas", None), (True, "/metadata/labels/x", EFFECT)],
)
def test_a_webhook_explains_what_it_has_changed(is_mutated, path, property_):
    logs = patched({"spec": {"replicas": 9}})
    notes = {"mutation": {"webhook": "w", "mutated": is_mutated}} | ({"patch": {"patch": [step("add", path, 2)]}} if path else {})
    logs.audit[-1]["annotations"] = {f"{key}.webhook.admission.k8s.io/round_0_index_0": json.dumps(notes[key]) for key in notes}
    assert violated(logs, AUDIT) == property_


@pytest.mark.parametrize(("verb", "property_"), [("update", EFFECT), ("patch", None)])
def test_only_an_update_clears_the_labels_that_it_omits(verb, property_):
    logs = patched({"kind": "Deployment", "metadata": {"labels": {}}})
    logs.audit[-1]["verb"] = verb
    assert violated(logs, AUDIT) == property_


def test_admission_may_add_to_a_list_that_a_patch_has_emptied():
    logs = with_pods("n/a", metadata={"finalizers": ["first"]})
    logs.write("admin", "pods", "n/a", verb="patch", spec={}, metadata={"finalizers": ["another"]})
    logs.audit[-1]["requestObject"] = {"metadata": {"finalizers": None}}
    assert violated(logs) is None


def test_an_admission_policy_may_have_changed_anything():
    logs = Logs()
    logs.write("admin", "mutatingadmissionpolicies", "/p", spec={})
    logs.write("admin", "deployments", "n/a", spec={"replicas": 2})
    logs.audit[-1]["requestObject"]["spec"]["replicas"] = 9
    assert "MutatingAdmissionPolicies" in result_of(logs, AUDIT).not_judged[EFFECT]


@pytest.mark.parametrize(("sent", "returned", "property_"), [(2, 2, None), (9, 2, EFFECT), (9, 9, EFFECT)])
def test_a_scale(sent, returned, property_):
    logs = patched({"spec": {"replicas": sent}}, "scale")
    logs.audit[-1]["responseObject"] |= {"kind": "Scale", "spec": {"replicas": returned}}
    assert violated(logs, AUDIT) == property_


@pytest.mark.parametrize(("sent", "property_"), [("a", None), ("c", EFFECT)])
def test_a_write_that_is_logged_without_its_response(sent, property_):
    logs = with_pods("n/a", spec={"image": "a"})
    logs.write("admin", "pods", "n/a", verb="patch", spec={"image": "a", "priority": 1})
    logs.audit[-1] |= {"requestObject": {"spec": {"image": sent}}}
    del logs.audit[-1]["responseObject"]
    assert violated(move_on(logs)) == property_


@pytest.mark.parametrize(("has_options", "property_"), [(True, "acknowledged_write_is_kept"), (False, None)])
def test_a_deletion_without_a_response_and_without_effect(has_options, property_):
    """Without its options it may be a dry run."""
    logs = with_pods("n/a")
    logs.touch("admin", "pods", "n/a")
    logs.audit[-1] |= {"verb": "delete", "requestObject": {"kind": "DeleteOptions"}}
    for body in ("responseObject", "requestObject")[: 2 - has_options]:
        del logs.audit[-1][body]
    assert violated(move_on(logs)) == property_


@pytest.mark.parametrize(
    ("resource", "spec", "generation", "property_"),
    [
        ("deployments", {"replicas": 3}, 2, None),
        ("deployments", {"replicas": 3}, 1, GENERATION),
        ("deployments", {"replicas": 3}, 3, GENERATION),
        ("deployments", {"replicas": 0, "paused": True}, 1, GENERATION),
        ("deployments", {"replicas": 0, "newDefault": True}, 1, None),
        ("gadgets.demo.example", {"replicas": 3}, 1, GENERATION),
        ("services", {"replicas": 3}, 1, None),
    ],
)
def test_the_generation_after_a_change(resource, spec, generation, property_):
    logs = Logs()
    logs.write("admin", resource, "n/a", spec={"replicas": 0})
    logs.write("admin", resource, "n/a", spec=spec, metadata={"generation": generation})
    assert violated(logs, AUDIT) == property_


def test_a_status_does_not_raise_the_generation():
    logs = with_pods("n/a")
    logs.write("admin", "pods", "n/a", status={}, metadata={"generation": 2})
    assert violated(logs, AUDIT) == GENERATION


# ---- definitions

SIZE = {"size": {"type": "integer"}}
TIER = SIZE | {"tier": {"type": "string", "default": "small"}}
NESTED = SIZE | {"limits": {"type": "object", "default": {}, "properties": {"max": {"default": 3}}}}


def define(logs, fields, group):
    schema = {"openAPIV3Schema": {"properties": {"spec": {"properties": fields}}}}
    logs.write("admin", "customresourcedefinitions", f"/gadgets.{group}", spec={"versions": [{"name": "v1", "schema": schema}]})


def read_after_upgrade(fields, spec, group="demo.example"):
    logs, resource = Logs(), "gadgets" if group.endswith("k8s.io") else f"gadgets.{group}"
    define(logs, SIZE, group)
    logs.write("admin", resource, "n/g", apiVersion=f"{group}/v1", spec={"size": 1})
    define(logs, fields, group)
    logs.read("admin", resource, "n/g")
    logs.audit[-1]["responseObject"]["spec"] = spec
    return logs


@pytest.mark.parametrize("group", ["demo.example", "gateway.networking.k8s.io"])
@pytest.mark.parametrize(
    ("fields", "spec", "verdict"),
    [
        (TIER, {"size": 1, "tier": "small"}, "holds"),
        (NESTED, {"size": 1, "limits": {"max": 3}}, "holds"),
        ({}, {}, "holds"),
        (TIER, {"size": 1, "tier": "large"}, "violated"),
        (TIER, {"size": 2, "tier": "small"}, "violated"),
        (TIER, {"tier": "small"}, "violated"),
        (SIZE | {"tier": {"type": "string"}}, {"size": 1, "tier": "small"}, "violated"),
    ],
)
def test_a_read_after_the_definition_has_changed(group, fields, spec, verdict):
    assert result_of(read_after_upgrade(fields, spec, group), AUDIT).properties["revision_unique"] == verdict


@pytest.mark.parametrize("logged", ["without bodies", "in part", "never"])
@pytest.mark.parametrize(("spec", "is_proven"), [({"size": 1, "tier": "small"}, False), ({}, False), ({"size": 2}, True)])
def test_a_definition_whose_change_is_not_logged(logged, spec, is_proven):
    logs = read_after_upgrade(TIER, spec)
    del logs.audit[2]["requestObject"], logs.audit[2]["responseObject"]
    logs.audit = [logs.audit[at] for at in {"without bodies": (0, 1, 2, 3), "in part": (0, 1, 3), "never": (1, 3)}[logged]]
    result = result_of(logs, AUDIT)
    assert bool(result.violations) == is_proven
    assert is_proven or "CustomResourceDefinition" in result.not_judged["revision_unique"]


# ---- races in kube-apiserver

MARKED = {"deletionTimestamp": time(0), "deletionGracePeriodSeconds": 30}


@pytest.mark.parametrize(("is_marked", "property_"), [(True, None), (False, "acknowledged_write_is_kept")])
def test_the_later_of_two_deletions_returns_the_version_that_it_has_read(is_marked, property_):
    logs = with_pods("n/a")
    logs.touch("admin", "pods", "n/a")
    logs.audit[-1] |= {"verb": "delete", "stageTimestamp": time(logs.now + 12)}
    logs.audit[-1]["responseObject"]["metadata"] |= MARKED
    if is_marked:
        logs.write("admin", "pods", "n/a", spec={}, metadata=MARKED)
    assert violated(move_on(move_on(logs))) == property_


@pytest.mark.parametrize("files", [AUDIT, WATCHED])
@pytest.mark.parametrize("has_version", [False, True])
def test_a_deletion_that_another_overtakes_returns_its_marked_pod_without_a_version(files, has_version):
    """With a version, the response would claim a removal of its own."""
    logs = with_pods("n/a")
    logs.write("admin", "pods", "n/a", spec={}, metadata=MARKED | {"deletionGracePeriodSeconds": 0})
    logs.audit[-1] |= {"verb": "delete", "requestObject": {}, "stageTimestamp": time(logs.now + 12)}
    if not has_version:
        del logs.audit[-1]["responseObject"]["metadata"]["resourceVersion"]
    logs.delete("admin", "pods", "n/a")
    logs.audit[-1]["requestObject"] = {}
    assert bool(violated(move_on(move_on(logs)), files)) == has_version


@pytest.mark.parametrize("is_concurrent", [True, False])
def test_a_write_between_the_removal_of_the_last_finalizer_and_that_of_the_object(is_concurrent):
    logs = with_pods("n/a", metadata={"finalizers": ["x"], "deletionTimestamp": time(0), "deletionGracePeriodSeconds": 0})
    logs.touch("admin", "pods", "n/a")
    removal = logs.audit.pop()
    del removal["responseObject"]["metadata"]["finalizers"]
    logs.write("admin", "pods", "n/a", spec={"new": 1})
    logs.delete("admin", "pods", "n/a")
    logs.audit[-1] = removal | {"requestObject": {"metadata": {"resourceVersion": "101"}}, "stageTimestamp": time(logs.now)}
    logs.audit[-1]["requestReceivedTimestamp"] = time(logs.now - (11 if is_concurrent else 1))
    assert violated(move_on(logs)) == "cas_no_lost_update"
