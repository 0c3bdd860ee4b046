"""`kubeproof compare --observable`: any node beside the reference, by its messages and its public state."""

from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.compare import compare, compare_observable
from tests.conformance.nodes.programs import edited, written
from tests.timing import expire_after

SMALL = ["members=2", "terms=1", "messages=2"]

DISGUISED = """
import json, sys
from kubeproof.conformance.nodes.node import Event, Sent
from kubeproof.conformance.nodes.reference import Reference

for call in map(json.loads, sys.stdin):
    reply = {}
    if call["call"] == "hello":
        reply = {"version": 1, "name": "disguised"}
    elif call["call"] == "init":
        number, node = call["node"], Reference(call["members"], {"proposals": 1})
        state = node.initial(number)
    elif call["call"] == "observe":
        seen = node.observe(number, state)
        reply = {
            **seen._asdict(),
            "role": seen.role.value,
            "log": [{**each._asdict(), "data": each.data.upper()} for each in seen.log],
            "progress": [{"node": each.node, "match_index": each.match_index} for each in seen.progress],
            "events": [{"name": each.name} for each in node.events(number, state)],
            "state": repr(state),
        }
    else:
        if "event" in call:
            answer = node.step(number, state, Event(call["event"]["name"]))
        else:
            answer = node.receive(number, state, call["from"], Sent(number, "", call["message"]["body"][::-1]))
        state = answer.state
        reply = {"sends": [{**each._asdict(), "type": "letter", "body": each.body[::-1]} for each in answer.sends]}
    print(json.dumps(reply), flush=True)
"""
"""The reference with other states, bodies, types and entries, and without options or next indexes."""


def fields_of(result: Result) -> list[list[str]]:
    differences: Any = result.details["differences"]
    return [each["fields"] for each in differences]


def test_what_cannot_be_observed_does_not_count(tmp_path: Path) -> None:
    node = written(tmp_path, DISGUISED)
    result = compare_observable("raft-replication", SMALL, node, Limits())
    itself = compare_observable("raft-replication", SMALL, "reference", Limits())
    assert (result.verdict, result.details["states"]) == (Verdict.HOLDS, itself.details["states"])
    assert result.details["local_transitions"] == itself.details["local_transitions"] > 20


@pytest.mark.parametrize(
    ("text", "instead", "fields"),
    [
        ("each.body[::-1]", "each.body.replace('commit\":1', 'commit\":0')[::-1]", ["commit_index"]),
        ("in answer.sends]", "in answer.sends if each.acknowledges is None]", ["sends"]),
        ('"letter"', '"MsgVote"', ["sends.type"]),
        ("node.events(number, state)", "()", ["enabled"]),
    ],
)
def test_a_planted_difference_is_found(tmp_path: Path, text: str, instead: str, fields: list[str]) -> None:
    result = compare_observable("raft-replication", SMALL, written(tmp_path, DISGUISED.replace(text, instead)), Limits())
    assert (result.verdict, result.property, fields_of(result)) == (Verdict.VIOLATED, "agreement", [fields])


@pytest.mark.essential
def test_a_difference_in_the_first_state_is_shown(tmp_path: Path) -> None:
    node = written(tmp_path, DISGUISED.replace('"role":', '"term": 7, "role":'))
    result = compare_observable("raft-elections", SMALL, node, Limits())
    assert (result.verdict, fields_of(result)) == (Verdict.VIOLATED, [["term"]])
    assert "the first states of 2 members differ" in result.message


def test_a_limit_is_no_pass() -> None:
    assert compare_observable("raft-crash", [], "reference", expire_after(checks=3)).verdict is Verdict.UNKNOWN


def test_reads_cannot_be_observed() -> None:
    with pytest.raises(InvalidInput, match="reads: expected none: only messages between members"):
        compare_observable("raft-read-index", [], "reference", Limits())


def test_the_full_comparison_points_here(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match="--observable compares any other node"):
        compare("raft-elections", [], edited(tmp_path, {}), Limits())
