"""Steps and their outcomes, on the reference's API server. A user sends the writes, so that no component is needed."""

import json
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest

from kubeproof.conformance.conform.real_replay import writes
from kubeproof.conformance.conform.real_replay.attempt import Attempt
from kubeproof.conformance.conform.real_replay.component import Component
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.conform.real_replay.gate import REJECTED, HeldWrite
from kubeproof.conformance.conform.real_replay.hazards import CHECKS
from kubeproof.conformance.conform.real_replay.requests import find_target
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, Refuted
from kubeproof.conformance.run.limits import Limits
from tests.conformance.conform.real_replay.runs import bind_one_pod_twice, find_lines, find_overcommitment, write_run


def take(client, folder, lines):
    for event in lines[1:]:
        event["args"].pop("takeover", None)
        for request in event["args"]["requests"]:
            request["sender"] = "user"
    counterexample = read_counterexample(write_run(folder / "run.ndjson", lines), Limits())
    with closing(Attempt(SimpleNamespace(client=client), counterexample.steps, Limits())) as attempt:
        return CHECKS[counterexample.violated](attempt.run())


@pytest.mark.parametrize(
    ("hazard", "settings", "finding"),
    [
        ("overcommitted_node", ("fault=pause", "replicas=2", "deletions=0"), "request 2 CPUs of Node node-0, which has 1"),
        ("more_pods", ("fault=pause", "deletions=0"), "ReplicaSet web has 2 active pods, and has never requested more than 1"),
    ],
)
def test_a_hazard_is_decided_on_the_stored_objects(client, tmp_path, hazard, settings, finding):
    assert finding in take(client, tmp_path, find_lines(hazard, *settings))
    assert take(client, tmp_path, find_lines(hazard, *settings)[:-1]) is None


def test_a_rejected_write_refutes_its_step(client, tmp_path):
    with pytest.raises(Refuted, match=r"step 5: .* is rejected with 409"):
        take(client, tmp_path, bind_one_pod_twice(find_overcommitment()))


def test_a_write_that_should_fail_refutes_its_step(client, tmp_path):
    lines = find_overcommitment()
    lines[-1]["args"]["requests"][0] |= {"code": 409, "changed": False}
    with pytest.raises(Refuted, match=r"step 5: .* takes effect"):
        take(client, tmp_path, lines)


def test_another_outcome_refutes_its_step(client, tmp_path):
    lines = find_overcommitment()
    lines[-1]["args"]["requests"][0]["object"]["spec"]["nodeName"] = "node-1"
    with pytest.raises(Refuted, match='node: expected "node-1", got "node-0"'):
        take(client, tmp_path, lines)


def test_containers_need_a_pod_on_their_node(client, tmp_path):
    lines = find_overcommitment()
    lines[-1]["args"]["containers"] = [{"pod": "web-1", "uid": "Pod:1", "node": "node-1"}]
    with pytest.raises(Refuted, match="was never bound to node-1"):
        take(client, tmp_path, lines)


def hold(method, path, body):
    content_type = "application/merge-patch+json"
    return HeldWrite(method, path, content_type, json.dumps(body).encode(), find_target(method, path), "scheduler", 0, None)


def test_bookkeeping_passes_other_writes_fail_and_a_timeout_refutes_nothing(client, tmp_path, monkeypatch):
    steps = read_counterexample(write_run(tmp_path / "run.ndjson", find_overcommitment()), Limits()).steps
    client.clear()
    replayed = writes.Writes(client, Limits())
    replayed.create_objects(steps[0].data.objects)
    for creation in steps[0].writes:
        replayed.send(creation)
    pod = f"/api/v1/namespaces/default/pods/{replayed.names.to_real('web-1')}"
    note = hold("PATCH", f"{pod}/status", {"status": {"message": "waits"}})
    wrong, right = (hold("POST", f"{pod}/binding", {"target": {"name": node}}) for node in ("node-1", "node-0"))
    gate = SimpleNamespace(waiting=[note, wrong])
    scheduler = SimpleNamespace(gate=gate, wait_until_idle=lambda: None, catch_up=lambda: None)
    scheduler.reject = partial(Component.reject, scheduler)
    (expected,) = steps[-1].writes

    monkeypatch.setattr(writes, "PATIENCE_S", 0)
    with pytest.raises(Inconclusive, match=r"timed out .* it has requested create pods/web-1/binding to node-1$"):
        replayed.wait_for_write(scheduler, "scheduler", expected)
    assert note.responses.get_nowait().code == 200
    assert wrong.responses.get_nowait() == REJECTED

    gate.waiting.append(right)
    assert replayed.wait_for_write(scheduler, "scheduler", expected) is right
