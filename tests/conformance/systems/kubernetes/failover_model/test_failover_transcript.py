"""The Runs of `explore failover` describe each step as data."""

import json
from pathlib import Path

import msgspec
import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Step, Takeover


def find_run(hazard, *settings):
    result = explore("failover", settings, Limits(), How(forbids=(hazard,)))
    return Path(result.details["counterexample"])


def read_steps(path):
    _, *events = map(json.loads, path.read_text().splitlines())
    return [msgspec.convert(each["args"], Step) for each in events]


def test_a_delayed_binding_stays_in_flight_during_a_takeover():
    path = find_run("overcommitted_node", "fault=pause", "replicas=2", "deletions=0")
    create, delay, pause, bind, resume = read_steps(path)
    assert [each["kind"] for each in create.objects].count("Node") == 2
    assert [each.object["metadata"]["name"] for each in create.requests if each.code == 201] == ["web-1", "web-2"]
    assert pause.takeover == Takeover("scheduler", "scheduler-0", "scheduler-1", "pause")
    (delayed,) = delay.in_flight
    assert pause.in_flight == bind.in_flight == [delayed]
    assert delayed.path == "/api/v1/namespaces/default/pods/web-1/binding"
    assert delayed.preconditions == {"uid": "Pod:1"}
    assert [(each.sender, each.body["target"]) for each in (*bind.requests, *resume.requests)] == [
        ("scheduler-1", delayed.body["target"]),
        ("scheduler-0", delayed.body["target"]),
    ]
    assert not resume.in_flight


def test_a_stale_cache_names_its_process_and_its_objects():
    steps = read_steps(find_run("more_pods", "fault=pause", "deletions=0"))
    (cache,) = steps[-2].stale
    assert (cache.holder, cache.collection, cache.objects) == ("controller-manager-0", "pods", [])


def test_a_write_without_a_response_has_no_code():
    steps = read_steps(find_run("more_pods", "fault=etcd-leader", "deletions=0"))
    assert [each.method for step in steps for each in step.requests if each.code is None] == ["POST"]


def test_a_run_without_the_data_still_replays():
    path = find_run("more_pods", "fault=pause", "deletions=0")
    header, *events = map(json.loads, path.read_text().splitlines())
    old = [event | {"args": {"sends": [], "sentence": event["args"]["sentence"]}} for event in events]
    path.write_text("".join(json.dumps(each) + "\n" for each in (header, *old)))
    assert replay(str(path), Limits()).verdict is Verdict.HOLDS


def find_surplus(tmp_path, *settings):
    scenario = tmp_path / "few.yaml"
    few = "objects('pods').filter(p, !has(p.metadata.deletionTimestamp)).size() <= 2"
    scenario.write_text(f"system: failover\ninvariants:\n  few: {few}\n")
    return Path(explore(str(scenario), ["nodes=1", *settings], Limits()).details["counterexample"])


@pytest.mark.parametrize("fault", ["pause", "partition"])
def test_each_former_leader_keeps_its_own_request(fault, tmp_path):
    steps = read_steps(find_surplus(tmp_path, f"fault={fault}", "faults=2", "delays=2"))
    senders = [each.sender for step in steps for each in step.requests if each.code == 201]
    assert sorted(senders) == [f"controller-manager-{number}" for number in range(3)]
    assert [each.sender for each in steps[-3].in_flight] == senders[1:]


def test_a_cache_that_advances_stays_with_its_process(tmp_path):
    path = find_surplus(tmp_path, "fault=pause", "deletions=1", "release=1.34")
    (step,) = [step for step in read_steps(path) if step.observed]
    assert (step.observed, step.requests[0].sender) == (1, "controller-manager-0")
    assert [(cache.holder, cache.objects) for cache in step.stale] == [("controller-manager-0", [])]
    assert replay(str(path), Limits()).verdict is Verdict.HOLDS
