"""Recorded steps of Raft members count only if the reference reproduces them, and the specification allows them."""

import gzip

import pytest
import yaml
from msgspec import json

from kubeproof.conformance.check.coverage.checking import check_coverage, check_edit
from kubeproof.conformance.check.coverage.claims import FOLDER, Claims, Edit, Recording
from kubeproof.conformance.check.coverage.edits import Change
from kubeproof.conformance.check.coverage.replayed import check_replayed
from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.outcome import encode_reference_outcome
from kubeproof.conformance.nodes.recorded_steps import INIT, Header, Step, digest, take_step
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import CAMPAIGN, Members
from kubeproof.conformance.systems.raft.model.setup import Setup

JOINT = FOLDER / "raft/membership-joint.ndjson.gz"
CAMPAIGNS = system.Event(CAMPAIGN)
IS_ASKED = system.Message(0, Ask(1, again=True))
WINS = 104
"""The line in which the vote of member 1 elects member 2, by the voters 1, 2, 4 and the outgoing voters 1, 2, 3."""


def check(folder, name, lines):
    path = folder / "run.ndjson.gz"
    path.write_bytes(gzip.compress(json.Encoder().encode_lines(lines)))
    return check_replayed(name, [str(path)], Limits())


def read_joint():
    return [json.decode(line) for line in gzip.decompress(JOINT.read_bytes()).splitlines()]


def record_steps(fields, causes):
    """Return the recording of a library that behaves as the reference does with these fields."""
    members = Members(Setup(**fields))
    step = system.Step(members.initial()[0])
    lines = [Header("a library", fields), Step(INIT, 1, digest=digest(encode_reference_outcome(members, 1, step)))]
    for cause in causes:
        step = take_step(members, 0, step.state, cause)
        lines.append(Step.of(cause, encode_reference_outcome(members, 1, step)))
    return lines


@pytest.mark.parametrize(
    ("name", "actions", "guards"),
    [pytest.param("membership", "21 of 21", "32 of 107", marks=pytest.mark.slow), ("reads", "13 of 14", "18 of 45")],
)
def test_the_shipped_claims_hold(name, actions, guards):
    result = check_coverage(name, Limits())
    assert result.verdict is Verdict.HOLDS
    assert result.message == f"{actions} actions occur, {guards} guards reject an edit"


@pytest.mark.parametrize(
    ("name", "fields", "mistake", "causes", "action", "guard"),
    [
        (
            "membership",
            {"slow_writes": 3, "vote_request_after_write": True},
            {"vote_request_after_write": False},
            [CAMPAIGNS],
            "request_votes",
            "written",
        ),
        ("reads", {"reads": 1}, {"bugs": ["read_served_locally"]}, [IS_ASKED, CAMPAIGNS], "serve_read", "answered"),
    ],
)
def test_a_mistake_that_library_and_reference_share_is_rejected(tmp_path, name, fields, mistake, causes, action, guard):
    assert check(tmp_path, name, record_steps(fields, causes)).verdict is Verdict.HOLDS
    result = check(tmp_path, name, record_steps(fields | mistake, causes))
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
    result = check_replayed(name, [str(JOINT)], Limits())
    assert result.verdict is Verdict.INVALID
    assert message in result.message


def test_an_action_that_does_not_occur_is_not_covered(tmp_path):
    recording = {"files": str(JOINT), "replayed": True, "actions": ["propose_joint", "hand_over"]}
    (tmp_path / "membership.yaml").write_text(yaml.safe_dump({"recordings": [recording]}))
    result = check_coverage("membership", Limits(), folder=tmp_path)
    assert result.verdict is Verdict.VIOLATED
    assert result.message.endswith("has no step of hand_over")


def test_a_run_without_any_action_does_not_hold(tmp_path):
    result = check(tmp_path, "membership", read_joint()[:2])
    assert result.verdict is Verdict.INVALID
    assert "expected a step that is an action of membership" in result.message


def claim(guard, change):
    """Return the decision about the claim that this guard alone rejects a change of the joint recording."""
    claims = Claims([Recording([str(JOINT)], replayed=True)], {guard: Edit("", str(JOINT), [change])})
    return decide(check_edit("membership", claims, guard, Limits()))


@pytest.mark.parametrize(
    ("guard", "values", "problem"),
    [
        ("outgoing_half", {"received.body.from_": 1}, "outgoing_half: expected violated, got holds"),
        ("incoming_half", {"received.body.from_": 4}, "its guard outgoing_half does not hold"),
        ("incoming_half", {"received.body.reject": True}, "its guard outgoing_half does not hold"),
        ("outgoing_half", {"received.body.from_": 4, "after.node.raft.vote": 3}, "without that guard: expected holds"),
    ],
    ids=["a right step", "another guard", "two guards", "a wrong effect"],
)
def test_a_false_claim_about_an_edit_is_noticed(guard, values, problem):
    assert claim("become_leader.outgoing_half", Change(WINS, set={"received.body.from_": 4})).verdict is Verdict.HOLDS
    decision = claim(f"become_leader.{guard}", Change(WINS, set=values))
    assert decision.verdict is Verdict.VIOLATED
    assert problem in decision.explain()


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        (Change(2, set={"sent": []}), "line 2 has no step"),
        (Change(WINS, drop=True), "only `line` and `set`"),
        (Change(WINS, set={"received.body.sender": 4}), "no received.body.sender that can be 4"),
        (Change(WINS, set={"sent.9.body.term": 4}), "no sent.9.body.term that can be 4"),
        (Change(WINS, set={"held.node.raft.term": "ten"}), "no held.node.raft.term that can be 'ten'"),
        (Change(WINS, set={"after.node.raft.state": "King"}), "no after.node.raft.state that can be 'King'"),
    ],
)
def test_an_edit_that_does_not_fit_is_invalid(change, problem):
    result = check_replayed("membership", [str(JOINT)], Limits(), changes=[change])
    assert result.verdict is Verdict.INVALID
    assert problem in result.message
