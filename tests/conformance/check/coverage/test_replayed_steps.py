"""Recorded steps of Raft members count only if the reference reproduces them, and the specification allows them."""

import gzip

import pytest
import yaml
from msgspec import json

from kubeproof.conformance.check.coverage.checking import check_coverage
from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.check.coverage.replayed import check_replayed
from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.outcome import encode_reference_outcome
from kubeproof.conformance.nodes.recorded_steps import INIT, Header, Step, digest, take_step
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import CAMPAIGN, Members
from kubeproof.conformance.systems.raft.model.setup import Setup

JOINT = FOLDER / "raft/membership-joint.ndjson.gz"
CAMPAIGNS = system.Event(CAMPAIGN)
IS_ASKED = system.Message(0, Ask(1, again=True))


def check(folder, name, lines):
    path = folder / "run.ndjson.gz"
    path.write_bytes(gzip.compress(json.Encoder().encode_lines(lines)))
    return check_replayed(name, str(path), Limits())


def read_joint():
    return [json.decode(line) for line in gzip.decompress(JOINT.read_bytes()).splitlines()]


def record_one_step(fields, cause):
    """Return the recording of a library that behaves as the reference does with these fields."""
    members = Members(Setup(**fields))
    first = system.Step(members.initial()[0])
    step = take_step(members, 0, first.state, cause)
    start = Step(INIT, 1, digest=digest(encode_reference_outcome(members, 1, first)))
    return [Header("a library", fields), start, Step.of(cause, encode_reference_outcome(members, 1, step))]


@pytest.mark.parametrize(("name", "actions"), [("membership", "21 of 21"), ("reads", "13 of 14")])
def test_the_shipped_recordings_hold(name, actions):
    result = check_coverage(name, Limits())
    assert result.verdict is Verdict.HOLDS
    assert result.message.startswith(f"{actions} actions occur, 0 of")


@pytest.mark.parametrize(
    ("name", "fields", "mistake", "cause", "action", "guard"),
    [
        (
            "membership",
            {"slow_writes": 3, "vote_request_after_write": True},
            {"vote_request_after_write": False},
            CAMPAIGNS,
            "request_votes",
            "written",
        ),
        ("reads", {"reads": 1}, {"bugs": ["read_served_locally"]}, IS_ASKED, "serve_read", "answered"),
    ],
)
def test_a_mistake_that_library_and_reference_share_is_rejected(tmp_path, name, fields, mistake, cause, action, guard):
    assert check(tmp_path, name, record_one_step(fields, cause)).verdict is Verdict.HOLDS
    result = check(tmp_path, name, record_one_step(fields | mistake, cause))
    assert result.verdict is Verdict.VIOLATED
    assert f"line 3: {action} is not possible: its guard {guard} " in result.message


def test_a_step_that_the_reference_does_not_reproduce_is_no_evidence(tmp_path):
    lines = read_joint()
    lines[9]["digest"] ^= 1
    result = check(tmp_path, "membership", lines)
    assert result.verdict is Verdict.VIOLATED
    assert "line 10: " in result.message
    assert "has another effect on member 1 in the reference" in result.message


def test_the_sender_of_each_message_must_be_recorded(tmp_path):
    lines = read_joint()
    second = next(at for at, line in enumerate(lines) if (line.get("event"), line.get("argument")) == (INIT, 2))
    result = check(tmp_path, "membership", lines[:second])
    assert result.verdict is Verdict.INVALID
    assert "sends this message" in result.message


@pytest.mark.parametrize(("name", "message"), [("reads", "covers, got changes"), ("mvcc", "expected membership or reads")])
def test_a_run_that_no_mapping_covers_is_invalid(name, message):
    result = check_replayed(name, str(JOINT), Limits())
    assert result.verdict is Verdict.INVALID
    assert message in result.message


def test_an_action_that_does_not_occur_is_not_covered(tmp_path):
    recording = {"files": str(JOINT), "replayed": True, "actions": ["propose_joint", "hand_over"]}
    (tmp_path / "membership.yaml").write_text(yaml.safe_dump({"recordings": [recording]}))
    result = check_coverage("membership", Limits(), folder=tmp_path)
    assert result.verdict is Verdict.VIOLATED
    assert result.message.endswith("has no step of hand_over")
