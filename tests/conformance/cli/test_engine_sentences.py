"""What `simulate`, `replay` and `interaction` say can be read without the manual."""

import json
import shutil
from pathlib import Path

from kubeproof.conformance.nodes.narration import describe_changes, name_message
from kubeproof.conformance.nodes.node import Entry, Observed, Progress, Role, Sent
from tests import commands

ROOT = Path(__file__).parents[3]
FENCING = str(ROOT / "docs/examples/fencing.py")


def tell(exit_code, *arguments, folder=None):
    done = commands.run([*map(str, arguments)], folder)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout


def test_a_simulation_says_what_holds(screen):
    screen(tell(0, "simulate", "raft", "--events", 300), match="election_safety")
    assert tell(0, "simulate", "--spec", FENCING, "--events", 20).count("]\n") == 2


def test_a_simulation_claims_nothing_that_it_has_not_checked():
    assert "election_safety" not in tell(0, "simulate", "raft", "--events", 10)


def test_a_simulation_explains_more_events_than_were_requested(screen):
    screen(tell(0, "simulate", "raft", "--events", 10).splitlines()[-1], match="49 events .* 10")


def test_a_false_property_names_its_elements_and_not_its_variables(screen):
    text = tell(1, "simulate", "--spec", ROOT / "docs/examples/failover.py", "--events", 500)
    screen(text, match=r"one_primary .* db\d and db\d: ")


def test_a_bug_that_all_seeds_miss_counts_once():
    text = tell(2, "simulate", "raft", "--bug", "vote_not_stored", "--events", 10, "--seeds", 2, "--jobs", 1)
    assert text.splitlines()[-1].startswith("FAILED: 1 missed bug (")


def test_many_seeds_say_once_what_holds(screen):
    text = tell(0, "simulate", "--spec", FENCING, "--events", 20, "--seeds", 3, "--jobs", 1)
    assert (text.count("HOLDS"), text.count("]\n")) == (1, 2)
    screen(text, match="^HOLDS .* 3 ")


def test_a_replay_without_a_violation_says_what_it_has_compared(screen):
    text = tell(0, "replay", ROOT / "traces/good-plain.ndjson")
    assert "602 events, 1 property" in text
    screen(text)


def test_replays_give_their_advice_once(screen, tmp_path):
    path = ROOT / "traces/bad-vote-not-stored.ndjson"
    text = tell(0, "replay", path, shutil.copy(path, tmp_path))
    assert (text.count("REPRODUCED"), text.count("[durable_state]\n"), text.count("to test a fix")) == (2, 2, 1)
    screen(text, match="^REPRODUCED")


def test_an_interaction_names_who_differs(screen, tmp_path):
    (tmp_path / "a.txt").write_text("log-level info\n----\nfine\n")
    first, place, *_ = tell(1, "interaction", "a.txt", folder=tmp_path).splitlines()
    assert place == "  --> a.txt:1"
    screen(first)


def test_an_invalid_input_is_no_reason_for_an_unchecked_property(tmp_path):
    (tmp_path / "a.txt").write_text("hello\n")
    assert len(tell(3, "replay", "a.txt", "-v", folder=tmp_path).splitlines()) == 3


def test_an_unknown_bug_gets_the_list_of_the_known_ones():
    problem = tell(3, "simulate", "raft", "--bug", "unknown").splitlines()[0]
    assert problem.startswith("INVALID  --bug: expected one of ")
    assert " vote_not_stored, " in problem


def test_a_wrong_size_of_a_simulation_names_its_flag(screen):
    screen(tell(3, "simulate", "raft", "--nodes", "0"), match="^INVALID  --nodes: ")


def test_a_message_of_a_node_is_told_without_its_envelope():
    body = json.dumps({"from": 1, "to": 2, "type": "MsgApp", "term": 1, "entries": [{"index": 2, "term": 1, "data": "x"}]})
    assert name_message(Sent(2, "MsgApp", body)) == "MsgApp (term 1, entries at index 2)"
    assert name_message(Sent(2, "vote", "{}")) == "vote"


def test_a_step_of_a_node_is_told_by_its_changes():
    log = tuple(Entry(index=index, term=1) for index in range(3))
    before = Observed(Role.CANDIDATE, 2, log, 1, voted_for=3)
    assert [*describe_changes(3, before, before)] == []
    assert [*describe_changes(3, before, before._replace(role=Role.LEADER, commit_index=2))] == [
        "becomes leader in term 2 with a log that ends at entry 2",
        "commits up to entry 2",
    ]
    assert [*describe_changes(3, before, before._replace(log=log[:2], voted_for=0))] == ["forgets its vote", "loses entry 2"]


def test_a_leader_need_not_have_a_next_index(screen):
    before = Observed(Role.LEADER, 2, (), 0, progress=(Progress(2, 0),))
    after = before._replace(progress=(Progress(2, 1),))
    [change] = describe_changes(1, before, after)
    screen(change, match="member 2 .* entry 1$")
