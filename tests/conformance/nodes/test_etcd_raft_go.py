"""go.etcd.io/raft, unmodified, explored: as big as the reference, planted bugs are found, and the one that it has."""

import json
import subprocess
from pathlib import Path

import pytest

from kubeproof.conformance.nodes.catalogue import REFERENCE, create_node
from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from tests.conformance.nodes.go import NODE, needed, nodes_of
from tests.sampling import sample_first
from tests.timing import TIMEOUT_S


@pytest.mark.long
@needed
@pytest.mark.parametrize(
    ("name", "settings"),
    sample_first(
        [("raft-elections", ["messages=3"]), ("raft-elections", []), ("raft-snapshot", []), ("raft-membership", ["messages=2"])]
    ),
    ids=str,
)
def test_a_cluster_of_it_has_as_many_states_as_one_of_the_reference(name: str, settings: list[str]) -> None:
    theirs, ours = [explore_scenario(name, load(name, settings, node), Limits()).details for node in (NODE, REFERENCE)]
    figures = "distinct", "generated", "depth", "events", "local_steps"
    assert [theirs[each] for each in figures] == [ours[each] for each in figures]


KNOWN_BUGS = {
    "vote_not_stored": ("raft-vote-not-stored", "votes_once", 2),
    "sent_before_written": ("raft-sent-before-written", "acknowledged_entries_kept", 6),
    "last_entries_lost_at_restart": ("raft-last-entries-lost-at-restart", "acknowledged_entries_kept", 3),
}


@pytest.mark.long
@needed
@pytest.mark.parametrize("size", sample_first([["members=3", "messages=3"], []]), ids=["small", "shipped"])
@pytest.mark.parametrize("bug", KNOWN_BUGS)
def test_a_planted_bug_is_found_and_nothing_without_it(
    bug: str, size: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    name, broken, steps = KNOWN_BUGS[bug]
    found = explore_scenario(name, nodes_of(name, NODE, [bug], [], *size), Limits())
    assert (found.verdict, found.property, found.details["steps"]) == (Verdict.VIOLATED, broken, steps)
    assert explore_scenario(name, nodes_of(name, NODE, [], [], *size), Limits()).verdict is Verdict.HOLDS


@pytest.mark.long
@needed
@pytest.mark.parametrize(
    ("bug", "name", "broken"),
    sample_first(
        [
            ("sent_before_written", "raft-sent-before-written", "election_safety"),
            ("vote_not_stored", "raft-crash", "election_safety"),
            ("last_entries_lost_at_restart", "raft-last-entries-lost-at-restart", "leader_completeness"),
        ]
    ),
)
def test_planted_bugs_end_in_what_raft_promises(
    bug: str, name: str, broken: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    leaves_out = ["votes_once", "acknowledged_entries_kept", "term_never_falls"]
    found = explore_scenario(name, nodes_of(name, NODE, [bug], leaves_out, "messages=4"), Limits())
    assert (found.verdict, found.property) == (Verdict.VIOLATED, broken)


@needed
@pytest.mark.slow
def test_a_promise_that_a_crash_forgets_is_found_and_replayed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    name = "raft-asynchronous-writes-as-in-etcd"
    found = explore_scenario(name, load(name, [], NODE), Limits())
    assert (found.verdict, found.property, found.details["steps"]) == (Verdict.VIOLATED, "leader_completeness", 16)
    assert replay(str(found.details["counterexample"]), Limits()).verdict is Verdict.HOLDS


@pytest.mark.long
@needed
def test_a_bug_of_the_library_is_none_of_its_options() -> None:
    with pytest.raises(InvalidInput, match="expected one of them, got vote_granted_twice"):
        explore_scenario("twice", nodes_of("raft-elections", NODE, ["vote_granted_twice"], []), Limits())


# ---- the program


def answers(*calls: object) -> list[dict[str, object]]:
    text = "".join(json.dumps(call) + "\n" for call in calls)
    done = subprocess.run([ETCD.locate_binary()], input=text, capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


INIT = {"call": "init", "node": 1, "members": 1, "options": {"proposals": 1}}
OBSERVE = {"call": "observe"}


def step(name: str) -> dict[str, object]:
    return {"call": "step", "event": {"name": name}}


@pytest.mark.long
@needed
def test_states_are_restored_where_they_were_told() -> None:
    _, first, *_, later, later_state = answers(INIT, OBSERVE, step("campaign"), OBSERVE, step("propose"), OBSERVE)
    assert later == {}  # a single voter has nobody to send to
    restore = {**INIT, "call": "restore", "state": first["state"]}
    here = answers(
        INIT, OBSERVE, step("campaign"), step("propose"), OBSERVE, restore, OBSERVE, step("campaign"), step("propose"), OBSERVE
    )
    assert here[5:7] == [{"restored": True}, first]
    assert here[4] == here[9] == later_state
    assert answers(restore) == [{"restored": False}]


@pytest.mark.long
@needed
def test_a_copy_has_a_clock_of_its_own() -> None:
    """A leader whose tick were that of the node it was copied from would never step down."""
    options = {"check_quorum": True}
    init = {"call": "init", "node": 1, "members": 3, "options": options}
    vote = {"type": "MsgVoteResp", "to": 1, "from": 2, "term": 1}
    elected = {"call": "step", "from": 2, "message": {"to": 1, "type": "MsgVoteResp", "term": 1, "body": vote}}
    told = answers(init, step("campaign"), elected, OBSERVE, step("election_timeout"), OBSERVE)
    assert [told[at]["role"] for at in (3, 5)] == ["leader", "follower"]


@pytest.mark.long
@needed
def test_a_state_that_keeps_no_copies_is_not_restored() -> None:
    init = {**INIT, "options": {"keeps_states": False}}
    _, told = answers(init, OBSERVE)
    assert answers(init, OBSERVE, {**init, "call": "restore", "state": told["state"]})[2] == {"restored": False}


def test_who_has_not_built_it_is_told_how(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    with pytest.raises(InvalidInput, match=r"etcd-raft is not built.*kubeproof adapters"):
        create_node(NODE, 3, {})
    monkeypatch.setenv("PATH", "")
    assert "install Go 1.27" in str(ETCD.explain_not_built())
