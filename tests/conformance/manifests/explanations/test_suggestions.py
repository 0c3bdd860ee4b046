"""Suggestions. The oracle is what a user does: apply the printed patch to the manifests, and run the command again."""

from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.manifests.explanations import suggestions
from kubeproof.conformance.manifests.explanations.selectors import narrow_selector
from kubeproof.impl.apiserver.patches.merge import merged
from tests.conformance.manifests.explanations.shops import (
    HOST,
    STUCK_DRAIN,
    STUCK_ROLLOUT,
    UNPROTECTED,
    Json,
    budget,
    explored,
    kubeproof,
    saved,
    selector,
    service,
    workload,
)

SPREAD = {"maxSkew": 1, "topologyKey": HOST, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector()}
QUOTA = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "few"}, "spec": {"hard": {"pods": "2"}}}
LARGE = [{"name": "main", "image": "shop:1", "resources": {"requests": {"cpu": "2"}}}]
DAEMON = workload("agent", kind="DaemonSet", containers=LARGE)
del DAEMON["spec"]["replicas"]
AUTOSCALER = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}}
AUTOSCALER["spec"] = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 3}
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
CASES = {
    "wide budget": (
        [workload(replicas=1), workload("a", 1), budget(maxUnavailable=1), budget("all", maxUnavailable=1, selector={})],
        ["--event", "drain"],
        "select only the pods of Deployment a",
    ),
    "full node": (
        [workload(kind="StatefulSet", containers=LARGE), DAEMON],
        ["--event", "install", "--nodes", 2, "--node-size", "cpu=4", "--scores", "any"],
        "give DaemonSet agent a priority class",
    ),
    "surge": (STUCK_ROLLOUT, ["--event", "rollout"], "maxSurge: 0"),
    "only pod": (STUCK_DRAIN, ["--event", "drain"], "run 2 replicas"),
    "no budget": (UNPROTECTED, ["--event", "upgrade"], "add a PodDisruptionBudget"),
    "quota": ([workload(), QUOTA], ["--event", "rollout"], "raise ResourceQuota few to pods: 3"),
    "recreate": ([workload(spec={"strategy": {"type": "Recreate"}}), service()], ["--event", "rollout"], "maxUnavailable: 0"),
    "one zone": ([*UNPROTECTED, budget(maxUnavailable=1)], ["--event", "zone_loss", "--scores", "any"], "over zones"),
    "two budgets": (
        [workload(), budget(maxUnavailable=1), budget("all", maxUnavailable=1, selector=selector())],
        ["--event", "drain"],
        "delete PodDisruptionBudget",
    ),
}


def patched(objects: list[Json], text: str) -> list[Json]:
    by_name = {(each["kind"], each["metadata"]["name"]): each for each in objects}
    for patch in yaml.safe_load_all(text):
        key = patch["kind"], patch["metadata"]["name"]
        by_name[key] = merged(by_name.get(key), patch)
    return [each for each in by_name.values() if "$patch" not in each]


def violations(results: list[Json]) -> set[tuple[str, str, str]]:
    return {(result["event"], each["property"], each["object"]) for result in results for each in result["violations"]}


@pytest.mark.parametrize(
    ("name", "has_all_events"),
    [
        *[(name, False) for name in CASES],
        *[pytest.param(name, True, marks=() if name == "recreate" else pytest.mark.slow) for name in CASES],
    ],
)
def test_the_first_patch_removes_its_violation_and_adds_none(name: str, has_all_events: bool, tmp_path: Path) -> None:
    objects, options, expected = CASES[name]
    [result] = explored(tmp_path, objects, *options)
    violation = result["violations"][0]
    best = next(each for each in violation["suggestions"] if each["patch"])
    assert expected in best["what"]
    again = [*(options[2:] if has_all_events else options), "--no-suggestions"]
    before = violations(explored(tmp_path, objects, *again) if has_all_events else [result])
    after = violations(explored(tmp_path, patched(objects, best["patch"]), *again))
    assert after <= before - {(result["event"], violation["property"], violation["object"])}


def test_what_keeps_the_guarantee_comes_first(tmp_path: Path) -> None:
    [result] = explored(tmp_path, STUCK_DRAIN, "--event", "drain")
    assert [each["keeps_guarantee"] for each in result["suggestions"]] == [True, False]
    assert "weakens" in result["suggestions"][1]["drawback"]


def test_a_change_that_breaks_another_event_is_completed(tmp_path: Path) -> None:
    """A second replica survives the drain, but then an upgrade can take both."""
    objects = [workload(replicas=1), service()]
    [result] = explored(tmp_path, objects, "--event", "upgrade", "--single-replicas")
    assert result["suggestions"][0]["what"].startswith("run 2 replicas of Deployment web; and add a PodDisruptionBudget")


def test_harm_to_another_event_is_named_and_excludes_a_change_if_that_event_was_asked_for(tmp_path: Path) -> None:
    """Pods that may leave the domain of a cordoned node do not come back when it is uncordoned."""
    objects = [workload(replicas=3, topologySpreadConstraints=[SPREAD])]
    [result] = explored(tmp_path, objects, "--event", "drain")
    best = result["suggestions"][0]
    assert "nodeTaintsPolicy: Honor" in best["what"]
    assert best["drawback"].startswith("in the event upgrade, ")
    result, _ = explored(tmp_path, objects, "--event", "drain", "--event", "upgrade")
    assert ["ScheduleAnyway" in each["what"] for each in result["suggestions"]] == [True]


def test_a_selector_excludes_a_workload_by_no_label_of_a_release():
    selected = {"web": {"version": "2", "app": "web"}, "a": {"version": "1", "app": "a"}, "b": {"version": "1", "app": "b"}}
    assert narrow_selector({}, selected, ["web"]) == {
        "matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]
    }
    assert narrow_selector({}, {"web": {"app": "a"}, "a": {"app": "a"}}, ["web"]) is None


def test_an_autoscaler_gets_the_smallest_minimum(tmp_path):
    [result] = explored(tmp_path, [workload(replicas=3), AUTOSCALER, budget(minAvailable=1)], "--event", "scale,drain")
    [patch] = yaml.safe_load_all(result["suggestions"][0]["patch"])
    assert patch["spec"] == {"minReplicas": 2}


def test_a_zonal_volume_gets_a_node_to_move_to(tmp_path):
    objects = [workload(replicas=1, kind="StatefulSet", spec={"volumeClaimTemplates": [CLAIM]})]
    [result] = explored(tmp_path, objects, "--event", "drain")
    assert result["suggestions"][0]["what"] == "add a node to each zone of the cluster"


def test_a_violation_without_a_fix_says_why(tmp_path):
    [result] = explored(tmp_path, [workload(nodeSelector={HOST: "one"})], "--event", "node_loss")
    assert "didn't match Pod's node affinity/selector" in result["violations"][0]["why_no_suggestion"]
    objects = [workload(replicas=1, kind="StatefulSet", spec={"volumeClaimTemplates": [CLAIM]})]
    [result] = explored(tmp_path, objects, "--event", "node_loss", "--strict")
    assert "no other pod can take over the volume" in result["violations"][0]["why_no_suggestion"]


def test_equal_violations_are_printed_once(tmp_path):
    objects = [each for name in ("web", "web-2", "api") for each in (workload(name), service(name))]
    file = saved(tmp_path, [*objects, workload("only", 1), budget("only", minAvailable=1)])
    text = kubeproof("manifests", file, "--event", "upgrade", "--jobs", 1, "--nodes", 3)[1]
    assert text.count("has no ready pod") == 1
    assert "[drain_ends]" in text
    assert [line.split()[-1] for line in text.splitlines() if ": also Deployment " in line] == ["web-2", "api"]


def test_a_limit_ends_the_search_and_changes_no_verdict(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(suggestions, "STATES_MAX", 0)
    [result] = explored(tmp_path, STUCK_DRAIN, "--event", "drain")
    assert (result["verdict"], result["suggestions"]) == ("violated", [])
    assert not result["violations"][0]["suggestions_complete"]
    assert "was stopped" in result["violations"][0]["why_no_suggestion"]
