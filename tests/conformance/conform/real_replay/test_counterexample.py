"""What `replay --real` reads from a Run, and what it says before it starts a process."""

import pytest

from kubeproof.conformance.conform.real_replay.attempt import find_obstacle
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.conform.real_replay.replay import RealCluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.conform.real_replay.runs import find_lines, find_overcommitment, write_run


def read(folder, lines):
    return read_counterexample(write_run(folder / "run.ndjson", lines), Limits())


def test_the_model_supplies_the_data_that_an_earlier_run_lacks(tmp_path):
    header, *events = find_overcommitment()
    old = [event | {"args": {"sends": [], "sentence": event["args"]["sentence"]}} for event in events]
    counterexample = read(tmp_path, [header, *old])
    assert counterexample == read(tmp_path, [header, *events])
    assert counterexample.violated == "overcommitted_node"
    with pytest.raises(InvalidInput, match="expected the requests of a step that is not the one in `way`"):
        read(tmp_path, [header, *old[1:]])


def test_a_component_need_not_end_its_sync_with_a_status_that_conflicts(tmp_path):
    last = read(tmp_path, find_lines("repeated_work", "workload=job", "fault=none", "release=1.34")).steps[-1]
    assert [request.code for request in last.data.requests] == [201, 409]
    assert [request.code for request in last.writes] == [201]


def test_etcd_has_several_members_only_if_some_are_lost(tmp_path):
    assert read(tmp_path, find_lines("outage", "fault=machine", "masters=2")).members == 2
    assert read(tmp_path, find_overcommitment()).members == 1


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"path": "/api/v1/namespaces/default/pods/web-1/proxy"}, "expected a write to a workload"),
        ({"path": "/apis/apiregistration.k8s.io/v1/apiservices"}, "expected a write to a workload"),
        ({"code": "201"}, "code"),
        ({"object": {"kind": "Pod"}}, "expected whole objects with a name"),
        ({"body": None}, "expected a body with metadata"),
    ],
)
def test_a_wrong_request_is_reported_with_its_line(tmp_path, change, problem):
    lines = find_overcommitment()
    lines[-1]["args"]["requests"][0] |= change
    with pytest.raises(InvalidInput, match=problem) as raised:
        read(tmp_path, lines)
    assert raised.value.line == len(lines)


def test_runs_of_other_systems_are_invalid(tmp_path):
    with pytest.raises(InvalidInput, match="expected failover"):
        read(tmp_path, [{"kubeproof": "run", "version": 1, "system": "raft"}])


def test_an_unknown_controller_is_an_obstacle(tmp_path):
    lines = find_overcommitment()
    assert find_obstacle(read(tmp_path, lines).steps) is None
    lines[1]["args"]["requests"][0]["controller"] = "endpoints"
    assert "endpoints" in find_obstacle(read(tmp_path, lines).steps)


def test_one_line_says_how_to_get_the_components(tmp_path, monkeypatch):
    run = write_run(tmp_path / "run.ndjson", find_overcommitment())
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(InvalidInput, match=r"^etcd, kube-apiserver, .*not on the PATH: .*kubernetes-server from conda-forge"):
        RealCluster().replay(run, Limits())
