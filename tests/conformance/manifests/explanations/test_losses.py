"""Losses that no placement avoids are notes, and violations with --strict."""

import pytest

from tests.conformance.manifests.explanations.shops import ZONE, budget, explored, results, service, workload

CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
VOLUMES = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
FOUR = [workload(replicas=4), budget(maxUnavailable=1)]
DAEMON = workload(kind="DaemonSet")
del DAEMON["spec"]["replicas"]
LOSSES = {
    "Deployment": ([workload(replicas=1, volumes=VOLUMES)], "pods_placed"),
    "StatefulSet": ([workload(replicas=1, kind="StatefulSet", spec={"volumeClaimTemplates": [CLAIM]})], "pods_placed"),
    "only pod": ([workload(replicas=1), service(), budget(minAvailable=1)], "budget_kept"),
    "four replicas": (FOUR, "budget_kept"),
    "DaemonSet": ([DAEMON, budget(minAvailable=3)], "budget_kept"),
}


@pytest.mark.parametrize("event", ["node_loss", "zone_loss"])
@pytest.mark.parametrize("name", LOSSES)
def test_a_loss_is_a_note_and_never_holds(name, event, tmp_path):
    objects, broken = LOSSES[name]
    [result] = explored(tmp_path, objects, "--event", event)
    assert result["verdict"] == "holds"
    assert not {broken, "available"} & result["properties"].keys()
    assert "--strict" in result["not_judged"][broken]
    assert result["notes"]
    [result] = explored(tmp_path, objects, "--event", event, "--strict", "--no-suggestions", "--out", tmp_path / "runs")
    assert result["properties"][broken] == "violated"
    assert results("replay", result["counterexample"])[0]["verdict"] != "invalid"


def test_a_greater_loss_is_a_violation_that_a_spread_fixes(tmp_path):
    [result] = explored(tmp_path, FOUR, "--event", "zone_loss", "--scores", "any")
    assert result["message"].endswith("requires 3 ready pods and has 1")
    assert "over zones" in result["suggestions"][0]["what"]


def test_two_zones_excuse_nothing_and_a_further_replica_is_no_fix(tmp_path):
    [result] = explored(tmp_path, [workload(replicas=3), budget(maxUnavailable=1)], "--event", "zone_loss", "--zones", 2)
    assert result["verdict"] == "violated"
    assert result["suggestions"]
    assert all("add a zone" in each["what"] for each in result["suggestions"])


def test_a_pod_that_its_own_selector_keeps_in_the_zone_is_a_violation(tmp_path):
    [result] = explored(tmp_path, [workload(replicas=1, nodeSelector={ZONE: "a"})], "--event", "zone_loss", "--no-suggestions")
    assert result["properties"]["pods_placed"] == "violated"


@pytest.mark.parametrize(("address", "verdict"), [({"clusterIP": "None"}, "holds"), ({}, "violated")])
def test_a_headless_service_of_single_replicas_is_a_note(address, verdict, tmp_path):
    peers = [workload(name, 1) for name in ("reader", "writer")]
    for each in peers:
        each["spec"]["template"]["metadata"]["labels"]["ring"] = "one"
    ring = service("ring")
    ring["spec"] |= {"selector": {"ring": "one"}, **address}
    [result] = explored(tmp_path, [*peers, ring], "--event", "drain", "--no-suggestions")
    assert result["verdict"] == verdict
    assert result["properties"].get("available") != "holds"


def test_an_upgrade_that_one_workload_blocks_leaves_the_placement_of_others_unchecked(tmp_path):
    objects = [workload(replicas=1), budget(minAvailable=1), workload("other", 2)]
    [result] = explored(tmp_path, objects, "--event", "upgrade", "--no-suggestions")
    assert result["properties"]["drain_ends"] == "violated"
    assert "pods_placed" not in result["properties"]
    assert "the event drain" in result["not_judged"]["pods_placed"]
