"""A cloud may delete a node that a plan has made unready. That excuses no other deletion, and earns no feature a pass."""

from pathlib import Path
from unittest.mock import patch

import pytest

from kubeproof.conformance.conform.cluster import campaign
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Pace, play
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.operators.properties import STEPS_ACCEPTED
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding
from tests.conformance.conform.cluster.served import conform, list_features, open_testbed, serving
from tests.conformance.conform.cluster.test_campaign import make_played

WHOLE = Survey(frozenset(load_probes()), confines_pods=True)
FAIL = "- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {conditions: [{type: Ready, status: 'False'}]}}\n"
RECOVER = FAIL.replace("False", "True")
LOSE = "- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: trigger}}\n"


@pytest.mark.parametrize(
    ("steps", "node", "is_excused"),
    [
        pytest.param(FAIL + LOSE, "node-1", True, id="unready"),
        pytest.param(FAIL + RECOVER + LOSE, "node-1", True, id="recovered"),
        pytest.param(FAIL + LOSE, "node-2", False, id="another node"),
        pytest.param(LOSE + FAIL, "node-1", False, id="still ready"),
    ],
)
def test_only_the_deletion_of_a_node_that_the_plan_has_made_unready_is_no_gap(steps, node, is_excused):
    def delete_the_node(request):
        if b'"trigger"' not in request.body:
            return request
        sandbox = request.path.split("/")[4]
        return request._replace(method="DELETE", path=f"/api/v1/nodes/{sandbox}-{node}", body=b"")

    Path("plan.yaml").write_text(f"replaces: [node-lifecycle-controller]\nnodes: 2\nsteps:\n{steps}")
    with open_testbed(delete_the_node, without=["cloud-controller-manager"]) as bed:
        played = play(bed, WHOLE, *load_cases(["plan.yaml"]), Pace(0.3))
    gaps = [] if is_excused else [f"the plan plan.yaml has ended early: another client has deleted the Node {node}"]
    assert [gap.reason for gap in played.account.gaps] == gaps
    assert (played.has_lost_unready_node, played.is_complete, played.differences) == (is_excused, False, {})


@pytest.mark.parametrize(
    ("others", "found", "support", "verdict"),
    [
        pytest.param(["replicaset"], [], "unknown", "unknown", id="with another feature"),
        pytest.param(["node-pressure"], [], "unknown", "unknown", id="with a complete plan for the same feature"),
        pytest.param([], [], "unknown", "unknown", id="alone"),
        pytest.param(["node-pressure"], [Finding(STEPS_ACCEPTED, "it differs")], "differs", "violated", id="after a difference"),
    ],
)
def test_the_feature_of_a_plan_that_a_cloud_has_cut_short_does_not_conform(others, found, support, verdict):
    def lose_the_node(_bed, _survey, case, _pace, _failover):
        if case.name in others:
            return make_played(case)._replace(account=Account([STEPS_ACCEPTED]))
        return make_played(case)._replace(account=Account(findings=[*found]), has_lost_unready_node=True)

    with serving(), patch.object(campaign, "survey_cluster", return_value=WHOLE), patch.object(campaign, "play", lose_the_node):
        tested = conform("node-conditions-1", *others, no_shrink=True)
    assert (list_features(tested)["node-lifecycle-controller"], tested.verdict) == (support, verdict)
    assert found or "has ended early, since its unready node was deleted" in tested.text
    assert tested.skipped_plans == {"node-conditions-1": "a cloud that keeps an unready node"}


@pytest.mark.long
@pytest.mark.parametrize(
    ("named", "image", "lack"),
    [
        pytest.param(["deployment", "daemonset"], "pause", "simulated nodes", id="named"),
        pytest.param([], None, "kube-scheduler", id="default"),
        pytest.param([], "pause", None, id="ruled out by --cluster-nodes"),
    ],
)
def test_a_requested_feature_whose_plans_cannot_start_prevents_a_pass(named, image, lack):
    def succeed(_bed, _survey, case, _pace, _failover):
        return make_played(case)._replace(account=Account([STEPS_ACCEPTED]))

    with (
        serving(),
        patch.object(campaign, "survey_cluster", return_value=WHOLE._replace(present=WHOLE.present - {lack})),
        patch.object(campaign, "play", succeed),
        patch("kubeproof.conformance.conform.components.list_chosen", return_value=["deployment", "daemonset"]),
    ):
        Path("accepted.toml").write_text('absent = ["kube-scheduler"]')
        tested = conform(*named, cluster_nodes=image, accepted="accepted.toml")
    assert tested.properties[STEPS_ACCEPTED] == "holds"
    assert "daemonset" in tested.skipped_plans
    if lack:
        assert (list_features(tested)["daemonset-controller"], tested.verdict) == ("unknown", "unknown")
        assert f"daemonset-controller was not tested completely: the plan daemonset needs {lack}" in tested.text
        assert "name only the plans that it can run" in tested.text
    else:
        assert tested
        assert "daemonset-controller" not in list_features(tested)


@pytest.mark.long
def test_a_difference_that_does_not_recur_leaves_its_feature_unknown_until_it_is_accepted():
    def differ_in_the_first_run(_bed, _survey, case, pace, _failover):
        found = [Finding("converges", "it differs")] if pace.quiet_s == campaign.QUICK_S else []
        return make_played(case)._replace(account=Account([STEPS_ACCEPTED], found))

    with (
        serving(),
        patch.object(campaign, "survey_cluster", return_value=WHOLE),
        patch.object(campaign, "play", differ_in_the_first_run),
    ):
        before = conform("cordon", accepted="accepted.toml", update_accepted=True)
        after = conform("cordon", accepted="accepted.toml")
    assert (before.verdict, list_features(before)) == ("unknown", {"kube-scheduler": "unknown"})
    assert (after.verdict, list_features(after)) == ("holds", {"kube-scheduler": "differs"})


@pytest.mark.long
def test_a_missing_verb_that_cuts_the_only_feature_short_leaves_the_verdict_unknown():
    def miss_a_verb(_bed, _survey, case, _pace, _failover):
        if case.name == "node-pressure":
            return make_played(case)._replace(account=Account([STEPS_ACCEPTED]))
        return make_played(case)._replace(account=Account(), lack="patch Node")

    with serving(), patch.object(campaign, "survey_cluster", return_value=WHOLE), patch.object(campaign, "play", miss_a_verb):
        tested = conform("node-conditions-1", "node-pressure", no_shrink=True)
    assert tested.verdict == "unknown"
    assert "node-lifecycle-controller was not tested completely" in tested.text
