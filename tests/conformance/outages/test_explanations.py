"""The result of a story names its deepest cause, and what it rests on."""

import pytest

from tests.conformance.outages.clusters import MANAGER, check, diagnose, make_workload, make_zones, read

SERVER = "kube-apiserver on cp-1"
RKE2 = {"release": "v1.34.1+rke2r1", "node_endpoint": "local", "require": {"kubelet": 600}}


@pytest.mark.parametrize(
    ("members", "others", "is_blamed"),
    [(2, [], True), (3, [], False), (2, [{"at": 0, "lose": "kube-apiserver on control-plane", "for": 250}], False)],
)
def test_a_lost_majority_is_the_cause_if_writes_wait_for_it(tmp_path, members, others, is_blamed):
    story = [{"stop": "cp-1", "for": 180}, *others]
    [result] = check(tmp_path, zones=make_zones(members), endpoint="lease", story=story)
    assert ("no majority" in result.details.times["api-writes"].cause) == is_blamed


def test_a_permanent_hang_says_what_ends_it(tmp_path):
    [endless] = check(tmp_path, story=[{"hang": SERVER}, {"at": 80, "crash": SERVER}])
    assert "only `for` ends a `hang`" in diagnose([endless]).problems[0].why[0]
    assert any("write `pause`" in note for note in endless.details.notes)
    [cured] = check(tmp_path, story=[{"hang": SERVER, "for": 80}, {"at": 80, "crash": SERVER}])
    assert cured.verdict == "holds"


@pytest.mark.parametrize(("release", "verdict"), [("v1.34.1+rke2r1", "unknown"), ("v1.34.1+k3s1", "holds")])
def test_a_tunnel_reveals_a_paused_server_only_in_the_same_process(tmp_path, release, verdict):
    # All kubelets use the proxy here, since that of the paused server would have the longest outage.
    keys = RKE2 | {"release": release, "clients": {"kubelet": "node-endpoint"}}
    [result] = check(tmp_path, story=[{"pause": SERVER}], **keys)
    assert result.details.properties["kubelet"] == verdict
    assert "the API server on cp-1 is paused" in result.details.times["kubelet"].cause


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"story": [{"stop": "cp-1", "for": 120}]}, "starts without the API"),
        ({"story": [{"crash": SERVER}]}, "starts without the API"),
        ({"story": [{"stop": "cp-1"}], **RKE2}, "the bugs of its releases"),
        ({"story": [{"stop": "cp-1"}]}, "the load balancer never fails"),
    ],
)
def test_a_story_that_passes_says_what_it_rests_on(tmp_path, keys, expected):
    untried, line = diagnose(check(tmp_path, **{"require": {"leader": 600}} | keys)).scope
    assert untried.startswith("other failures were not tried")
    assert expected in line


@pytest.mark.parametrize(("verb", "exits"), [("isolate", True), ("pause", False), ("lose", False)])
def test_an_isolated_leader_exits(tmp_path, verb, exits):
    [result] = check(tmp_path, story=[{verb: f"leader {MANAGER}", "for": 30}])
    note = f"a leader of {MANAGER} that stays cut off exits within 12 s, and restarts 10 s later"
    assert (note in result.details.notes) == exits


def test_no_assumption_counts_the_control_plane_nodes_of_a_description(tmp_path):
    role = "node-role.kubernetes.io/control-plane"
    workload = make_workload(nodeSelector={role: ""}, tolerations=[{"key": role, "operator": "Exists"}])
    assumptions = read(tmp_path, [workload]).assumptions
    assert [text for text in assumptions if role in text] == [text for text in assumptions if "have the taint" in text] != []
