"""`--node` with a scenario file: what users write in their own file counts, what ships is about our implementation."""

import shlex
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import FOLDER, load

ALONE = """
import json, sys
node = None
for line in sys.stdin:
    call = json.loads(line)
    reply = {}
    if call["call"] == "hello":
        reply = {"version": 1, "name": "alone", "options": {"hard_state_not_stored": False, "forgets": False, "pause": 0}}
    elif call["call"] == "init":
        forgets = call["options"].get("hard_state_not_stored") or call["options"].get("forgets")
        node = {"role": "follower", "term": 0, "log": [{"index": 0, "term": 0}], "commit_index": 0}
    elif call["call"] == "step":
        reply = {"sends": None}
        match call["event"]["name"]:
            case "campaign":
                node = node | {"role": "leader", "term": node["term"] + 1}
            case "heartbeat" if "STUCK" not in sys.argv:
                node = node | {"commit_index": len(node["log"]) - 1}
            case "propose":
                entry = {"index": len(node["log"]), "term": node["term"], "data": "x"}
                node = node | {"log": [*node["log"], entry], "commit_index": 0 if forgets else node["commit_index"]}
    else:
        events = ["heartbeat", "propose"] if node["role"] == "leader" else ["campaign"]
        reply = node | {"voted_for": node["term"] and 1, "events": [{"name": name} for name in events], "state": {}}
    print(json.dumps(reply), flush=True)
"""
"""A cluster of one, which commits at heartbeats. With either of its switches, a proposal resets the commit index."""

OWN = "size: {%s: 1, terms: 1, proposals: 2, heartbeats: 2, messages: 1}\nexpected: holds\n"
CLUSTER = "system: cluster\n" + OWN % "members"
RAFT = "system: raft\n" + OWN % "members" + "bugs: [hard_state_not_stored]\n"


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    (tmp_path / "alone.py").write_text(ALONE)
    return shlex.join([sys.executable, str(tmp_path / "alone.py")])


def written(folder: Path, text: str) -> str:
    (folder / "own.yaml").write_text(text)
    return str(folder / "own.yaml")


def test_bugs_and_left_out_properties_of_a_file_count(tmp_path: Path, node: str) -> None:
    found = explore(written(tmp_path, RAFT), (), Limits(), How(node=node))
    assert (found.verdict, found.property, found.details["as_expected"]) == (Verdict.VIOLATED, "commit_index_never_falls", False)
    left_out = explore(written(tmp_path, RAFT + "leaves_out: [commit_index_never_falls]\n"), (), Limits(), How(node=node))
    assert (left_out.verdict, left_out.details["as_expected"]) == (Verdict.HOLDS, True)


def test_the_expected_outcome_of_a_file_counts(tmp_path: Path, node: str) -> None:
    expected = RAFT.replace("holds", "violated\nproperty: commit_index_never_falls").replace("bugs", "faults")
    assert explore(written(tmp_path, expected), (), Limits(), How(node=node)).details["as_expected"]
    result = explore(written(tmp_path, expected.replace("commit_index", "term")), (), Limits(), How(node=node))
    assert not result.details["as_expected"]


def test_pinned_counts_of_a_file_count(tmp_path: Path, node: str) -> None:
    pinned = CLUSTER + "distinct: [{size: {}, states: 7}, {size: {proposals: 1}, states: 8}]\n"
    result = explore(written(tmp_path, pinned), (), Limits(), How(node=node))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "pinned_count")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (CLUSTER + "refines: [raft]\n", ":4: refines: expected none with --node"),
        (CLUSTER + "bugs: [unheard_of]\n", "expected one of them, got unheard_of"),
        (CLUSTER + "options: {forgets: true}\n", ":4: options.forgets: .* the node's own options belong in node_options"),
        (CLUSTER + "node_options: {forget: true}\n", "node_options.forget: .*forgets"),
        (CLUSTER + "node_options: {forgets: 1}\n", "node_options.forgets: expected true or false, got 1"),
        (CLUSTER + "node_options: {pause: -1}\n", "node_options.pause: expected a number from 0, got -1"),
        (CLUSTER + "node_options: {pause: [1]}\n", ":4: node_options"),
        (CLUSTER + "leaves_out: [no_panics]\n", "no_panics"),
        (RAFT.replace("hard_state", "vote"), "expected one of them, got vote_not_stored"),
        ("system: register\nexpected: holds\n", "node: expected none for the system register"),
    ],
)
def test_what_cannot_apply_to_a_node_is_rejected_by_name(tmp_path: Path, node: str, text: str, problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        explore(written(tmp_path, text), (), Limits(), How(node=node))


@pytest.mark.parametrize(
    ("text", "settings"),
    [
        (CLUSTER + "node_options: {forgets: true}\n", ()),
        (CLUSTER + "bugs: [forgets]\n", ()),
        (RAFT.replace("hard_state_not_stored", "forgets"), ()),
        ("system: raft\n" + OWN % "members" + "node_options: {forgets: false, pause: 3}\n", ("node.forgets=true",)),
    ],
)
def test_a_scenario_sets_options_that_only_the_node_has(tmp_path: Path, node: str, text: str, settings: tuple[str, ...]) -> None:
    found = explore(written(tmp_path, text), settings, Limits(), How(node=node))
    assert (found.verdict, found.property) == (Verdict.VIOLATED, "commit_index_never_falls")
    assert replay(str(found.details["counterexample"]), Limits(), node).verdict is Verdict.HOLDS
    assert explore(written(tmp_path, text), ("node.forgets=false",), Limits(), How(node=node)).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("name", "setting", "problem"),
    [
        ("register", "node.forgets=true", "node_options: expected none for the system register"),
        ("raft-elections", "node.forgets=true", "node_options: expected --node"),
        ("raft-elections", "node.forgets", "expected node.KEY=VALUE"),
    ],
)
def test_options_of_a_node_need_one(name: str, setting: str, problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        explore(name, (setting,), Limits())


def test_counted_heartbeats_do_not_make_a_sound_node_stuck(tmp_path: Path, node: str) -> None:
    """`can_commit` presumes that heartbeats are sent, so they are not bounded where it is checked."""
    path = written(tmp_path, CLUSTER.replace("heartbeats: 2", "heartbeats: 1") + "options: {recovery: true}\n")
    assert explore(path, (), Limits(), How(node=node)).verdict is Verdict.HOLDS
    stuck = explore(path, (), Limits(), How(node=f"{node} STUCK"))
    assert (stuck.verdict, stuck.property) == (Verdict.VIOLATED, "can_commit")
    run = str(stuck.details["counterexample"])
    assert replay(run, Limits(), f"{node} STUCK").verdict is Verdict.HOLDS


def test_a_cluster_of_the_reference_does_all_that_the_file_allows(tmp_path: Path) -> None:
    """The reference offers only events that its options allow."""
    result = explore(
        written(tmp_path, CLUSTER.replace("members: 1", "members: 2, restarts: 1")), (), Limits(), How(node="reference")
    )
    assert (result.verdict, result.details["never"]) == (Verdict.HOLDS, [])
    assert result.details["events"].keys() == {"campaign", "receive", "heartbeat", "propose", "restart"}  # type: ignore[attr-defined]


@pytest.mark.parametrize(
    "name", ["raft-vote-granted-twice", str(FOLDER / "bugs" / "raft-vote-granted-twice.yaml")], ids=["name", "path"]
)
def test_what_is_pinned_in_a_scenario_that_ships_is_about_ours(name: str) -> None:
    scenario = load(name, (), "reference")
    assert (scenario.system, scenario.expected, scenario.property) == ("raft-nodes", Verdict.HOLDS, None)
    assert (scenario.bugs, scenario.distinct, scenario.refines) == ([], [], [])
    assert scenario.size.items() >= {"members": 3}.items()
