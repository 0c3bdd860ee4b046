"""A cluster with shared uids, repeated versions or wrong types gets that reported once, and is checked for the rest."""

import json
from collections import Counter
from copy import deepcopy
from functools import cache

import pytest

import kubeproof
from kubeproof.conformance.conform.cluster.checker.checking import join_plans
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY, WITHOUT_ROW
from kubeproof.conformance.run.results.decision import decide
from kubeproof.impl.client.requests import REPLICA_SETS, create, delete_by_name
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, list_objects, start_cluster

TYPED = "fields_have_their_types"
UNIQUE = "uids_are_unique"


def create_replica_set(name):
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": "app:1"}]}}
    spec = {"replicas": 1, "selector": {"matchLabels": labels}, "template": template}
    return create(REPLICA_SETS.path("default"), {"metadata": {"name": name}, "spec": spec})


@cache
def record_two_sets():
    recording = Recording(start_cluster()).step(create_replica_set("web"), create_replica_set("db"))
    return recording.step(delete_by_name(REPLICA_SETS.path("default", "web"))).lines


@pytest.fixture
def lines():
    return deepcopy(record_two_sets())


def select(lines, kind, prefix=""):
    values = list_objects([line for line in lines if line[1].get("stream") == f"a/{kind}"])
    return [value for value in values if value["metadata"]["name"].startswith(prefix)]


def list_violated(lines):
    return [finding.property for finding in decide(check_lines(lines)).violations]


def replace_uids(lines, uids):
    return json.loads(
        json.dumps(lines), object_hook=lambda value: value | {"uid": uids[value["uid"]]} if value.get("uid") in uids else value
    )


def share_uid(lines, *values):
    return replace_uids(lines, {value["metadata"]["uid"]: "shared" for value in values})


def leak_pod(lines):
    """Remove the events in which the garbage collector deletes the pod of web."""
    deleted = [pod for pod in select(lines, "pods", "web") if "deletionTimestamp" in pod["metadata"]]
    return [line for line in lines if line[1].get("object") not in deleted]


def miscount(lines, name):
    for value in select(lines, "replicasets", name):
        value["status"]["replicas"] += 1


def test_uids_that_are_counted_for_each_kind_are_one_finding(lines):
    counts = Counter()
    uids = {}
    for _, args in lines:
        for value in list_objects([("watch", args)]):
            if value["metadata"]["uid"] not in uids:
                counts[args["stream"]] += 1
                uids[value["metadata"]["uid"]] = f"uid-{counts[args['stream']]}"
    decision = decide(check_lines(replace_uids(lines, uids)))
    assert [finding.property for finding in decision.violations] == [UNIQUE]
    assert decision.properties.keys() - {UNIQUE} == decide(check_lines(lines)).properties.keys()


@pytest.mark.parametrize(("sharer", "violated"), [("web", [UNIQUE]), ("db", [UNIQUE, "garbage_is_collected"])])
def test_the_collector_is_excused_only_for_an_owner_with_a_shared_uid(lines, sharer, violated):
    lines = share_uid(leak_pod(lines), select(lines, "replicasets", sharer)[0], select(lines, "nodes")[0])
    assert list_violated(lines) == violated


@pytest.mark.parametrize(("kind", "is_blamed"), [("nodes", True), ("replicasets", False)])
def test_a_controller_is_excused_only_by_a_sharer_of_its_own_kind(lines, kind, is_blamed):
    miscount(lines, "db")
    lines = share_uid(lines, select(lines, "replicasets", "db")[0], select(lines, kind)[0])
    assert ("replica_sets_report_their_pods" in list_violated(lines)) is is_blamed


def test_a_change_needs_a_new_version(lines):
    first, *later = select(lines, "replicasets", "db")
    for value in later:
        value["metadata"]["resourceVersion"] = first["metadata"]["resourceVersion"]
    assert list_violated(lines) == ["revision_unique"]


def test_a_wrong_type_that_no_rule_needs_is_one_finding_and_silences_no_rule(lines):
    right = decide(check_lines(lines))
    for pod in select(lines, "pods"):
        pod["spec"]["containers"][0]["tty"] = "a secret"
    decision = decide(join_plans([check_lines(lines), check_lines(lines)]))
    [finding] = decision.violations
    assert (finding.property, finding.code) == (TYPED, "pods spec.containers.tty")
    assert "secret" not in finding.message
    assert right.properties.keys() - decision.properties.keys() <= {"writes_are_explained"}


@pytest.mark.parametrize(("wrong", "is_found"), [("web", False), ("db", True)])
def test_a_wrong_type_silences_a_rule_only_for_its_object(lines, wrong, is_found):
    miscount(lines, wrong)
    for value in select(lines, "replicasets", "web"):
        value["status"]["replicas"] = str(value["status"]["replicas"])
    decision = decide(check_lines(lines))
    assert [finding.property for finding in decision.violations] == ["replica_sets_report_their_pods"] * is_found + [TYPED]
    assert is_found or "it needs status.replicas" in decision.not_judged["replica_sets_report_their_pods"]


def test_a_wrong_type_silences_only_the_specifications_that_read_it(lines):
    for value in select(lines, "replicasets"):
        value["spec"]["replicas"] = "1"
    decision = decide(check_lines(lines))
    assert "it needs spec.replicas" in decision.not_judged["replica_set"]
    assert decision.properties["ownership"] == "holds"


@pytest.mark.parametrize(
    ("kind", "part", "field", "content"),
    [
        ("pods", "metadata", "ownerReferences", "web"),
        ("pods", "metadata", "labels", ["web"]),
        ("pods", "metadata", "resourceVersion", 7),
        ("pods", "spec", "containers", [1]),
        ("pods", "spec", "nodeName", 1),
        ("pods", "status", "conditions", {}),
        ("nodes", "spec", "unschedulable", "false"),
        ("replicasets", "spec", "selector", "app=web"),
    ],
)
def test_no_controller_is_blamed_for_a_wrong_type(lines, kind, part, field, content):
    for value in select(lines, kind):
        value[part][field] = content
    assert list_violated(lines) == [TYPED]


def test_logs_with_a_test_s_requests_get_the_advice_to_check_them_as_a_whole(lines, tmp_path):
    start = int(select(lines, "replicasets")[0]["metadata"]["resourceVersion"]) - 1
    for _, args in lines:
        if args.get("kind") == "LIST":
            args["resourceVersion"] = str(start)
    for name in "watch", "request":
        (tmp_path / f"{name}.ndjson").write_text("".join(json.dumps(args) + "\n" for action, args in lines if action == name))
        assert ("--whole-cluster" in kubeproof.check(tmp_path).message) is (name == "request")


def test_a_converged_rule_that_lacks_its_row_is_named_as_not_checked(lines, monkeypatch):
    monkeypatch.delitem(ESTABLISHED_BY, "replicas_are_reached")
    assert check_lines(lines).outside["replicas_are_reached"] == WITHOUT_ROW
