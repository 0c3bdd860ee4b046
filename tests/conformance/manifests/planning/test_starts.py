"""Events start from the new version, and also from the fewest replicas that an autoscaler may leave."""

import pytest

from kubeproof.conformance.manifests.problem import Problem
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import explored, results
from tests.conformance.manifests.model.test_events import outcome


def queue(replicas, *more):
    return (*b.nodes(4), b.workload("web", replicas), b.budget("web", minAvailable=2), *more)


@pytest.mark.parametrize(("old", "new", "verdict"), [(3, 2, "violated"), (2, 3, "holds")])
@pytest.mark.parametrize("event", ["drain", "rollout,drain"])
def test_a_drain_meets_the_new_version(old, new, verdict, event):
    assert outcome(Problem(queue(new), queue(old)), event).properties["drain_ends"] == verdict


@pytest.mark.parametrize(("cpu", "verdict"), [(0, "violated"), (1, "holds")])
def test_the_pods_of_a_dump_stay_unless_their_template_changes(cpu, verdict):
    web = b.workload("web", 2)
    old = (*b.nodes(2), web, b.service("web"), b.running(web, "web-a", "n0"), b.running(web, "web-b", "n0"))
    new = (*b.nodes(2), b.workload("web", 2, cpu=cpu), b.service("web"))
    assert outcome(Problem(new, old), "node_loss").properties["available"] == verdict


@pytest.mark.parametrize(("least", "verdict"), [(2, "violated"), (3, "holds")])
def test_an_event_also_starts_from_the_minimum_of_an_autoscaler(least, verdict):
    found = outcome(queue(4, b.autoscaler("web", least, 5)), "drain")
    assert found.properties["drain_ends"] == verdict
    assert all(each.is_at_minimum for each in found.counterexamples)


def test_a_violation_at_the_minimum_replays_and_is_fixed_by_a_higher_one(tmp_path):
    objects = [b.workload("web", 4), b.budget("web", minAvailable=2), b.autoscaler("web", 2, 5)]
    [result] = explored(tmp_path, objects, "--event", "drain", "--out", tmp_path)
    assert "at the autoscaler's minimum" in result["violations"][0]["start"]["sentence"]
    assert any("minReplicas: 3" in each["patch"] and "maxReplicas" not in each["patch"] for each in result["suggestions"])
    assert results("check", result["counterexample"])[0]["property"] == "drain_ends"


@pytest.mark.long
@pytest.mark.parametrize(("replicas", "is_said"), [(1, True), (2, True), (3, False)])
def test_a_workload_that_is_installed_at_the_minimum_is_said_to_be(tmp_path, replicas, is_said):
    objects = [b.workload("web", replicas), b.budget("web", maxUnavailable=0), b.autoscaler("web", 2, 5)]
    [result] = explored(tmp_path, objects, "--event", "drain", "--no-suggestions")
    assert ("at the autoscaler's minimum" in result["violations"][0]["start"]["sentence"]) == is_said
