"""Suggestions fit the size and the strategy of a workload, and say when they make pods overlap."""

import re

import pytest
import yaml

from kubeproof.conformance.manifests.explanations.paces import Pace
from kubeproof.conformance.manifests.explanations.suggestions import Adviser
from tests.conformance.manifests.explanations.shops import budget, explored, kubeproof, saved, service, workload

CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}},
}


def make_strategy(unavailable: int | str, surge: int | str = "25%") -> dict:
    return {"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": unavailable, "maxSurge": surge}}}


def make_store(*, is_read_only: bool = False) -> dict:
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data", "readOnly": is_read_only}}]
    return workload(replicas=1, spec={"strategy": {"type": "Recreate"}}, volumes=volumes)


@pytest.mark.parametrize(
    ("spec", "least", "most", "expected"),
    [
        (make_strategy("25%"), 3, 3, 1),
        (make_strategy("25%"), 2, 20, "25%"),
        (make_strategy("40%"), 100, 100, "40%"),
        (make_strategy(5), 100, 100, 5),
        (make_strategy(1), 100, 100, 1),
        (make_strategy(0), 100, 100, "10%"),
        (make_strategy(0), 8, 8, 1),
        (make_strategy(5), 2, 100, "25%"),
        (make_strategy("100%"), 100, 100, "25%"),
        ({"strategy": {"type": "Recreate"}}, 100, 100, "25%"),
        ({"strategy": {"type": "Recreate"}}, 3, 3, 1),
    ],
)
def test_a_budget_follows_the_rollout_and_leaves_a_pod(spec, least, most, expected):
    assert Pace(workload(spec=spec), least, most).choose_budget() == expected


def test_a_large_deployment_keeps_its_pace_and_gets_no_further_replica(tmp_path, monkeypatch):
    tried = []
    verify = Adviser._verify

    def record(self, counterexample, changes, **options):
        tried.extend(value["spec"].get("replicas") for value in changes.values())
        return verify(self, counterexample, changes, **options)

    monkeypatch.setattr(Adviser, "_verify", record)
    [result] = explored(tmp_path, [workload(replicas=10, spec=make_strategy("40%")), service()], "--event", "upgrade")
    assert [each["what"] for each in result["suggestions"]] == [
        "add a PodDisruptionBudget with maxUnavailable: 40% for Deployment web"
    ]
    assert tried == [None]


def test_a_rollout_that_breaks_its_budget_is_not_slowed_to_one_pod(tmp_path):
    [result] = explored(tmp_path, [workload(replicas=9, spec=make_strategy(4)), budget(maxUnavailable=3)], "--event", "rollout")
    assert result["suggestions"][0]["what"] == "roll out Deployment web with maxSurge: 4 and maxUnavailable: 0"


@pytest.mark.parametrize("is_read_only", [False, True])
def test_undoing_recreate_comes_after_an_acceptance_that_works(is_read_only, tmp_path):
    store = make_store(is_read_only=is_read_only)
    objects = [store, CLAIM, service(), budget(minAvailable=1)]
    [result] = explored(tmp_path, objects, "--event", "rollout")
    first, *others = result["violations"][0]["suggestions"]
    assert "Recreate has prevented" in others[0]["drawback"]
    assert ("two pods then write to the volume of PersistentVolumeClaim data" in others[0]["drawback"]) != is_read_only
    store["metadata"]["annotations"] = yaml.safe_load(re.findall("`(.*)`", first["what"])[0])
    assert explored(tmp_path, objects, "--event", "rollout")[0]["verdict"] == "holds"


def test_a_second_pod_on_a_volume_comes_after_a_weaker_budget(tmp_path):
    [result] = explored(tmp_path, [make_store(), CLAIM, budget(minAvailable=1)], "--event", "drain")
    first, second = result["suggestions"]
    assert (first["drawback"], first["causes_overlap"]) == ("that weakens it", False)
    assert second["what"] == "run 2 replicas of Deployment web"
    assert "corrupt" in second["drawback"]


def test_the_scope_names_the_object_and_has_one_line_for_what_results_share(tmp_path):
    file = saved(tmp_path, [workload(), service(), workload("aux", 1), service("aux")])
    scope = kubeproof("manifests", file, "--jobs", 1, "--event", "node_loss")[1].partition("scope:")[2]
    assert "tolerated: Service aux can be down, with only one pod (node_loss)" in scope
    assert (scope.count("assumed:"), scope.count("not checked"), scope.count("--")) == (1, 0, 0)
    verbose = " ".join(kubeproof("manifests", file, "--jobs", 1, "--event", "node_loss", "-v")[1].split())
    assert all(option in verbose for option in ("--single-replicas", "--scores any", "--forbid no_pre_stop"))
