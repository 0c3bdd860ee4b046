"""What `simulate`, `replay` and `interaction` say can be read without the manual."""

import json
import re
import shutil
from pathlib import Path

from kubeproof.conformance.nodes.narration import describe_changes, name_message
from kubeproof.conformance.nodes.node import Entry, Observed, Progress, Role, Sent
from tests import commands

ROOT = Path(__file__).parents[3]
FENCING = str(ROOT / "docs/examples/fencing.py")


def tell(*arguments, folder=None):
    return [line.strip() for line in commands.run([*map(str, arguments)], folder).stdout.splitlines()]


def test_a_simulation_says_what_holds():
    assert tell("simulate", "raft", "--events", 300)[1].startswith("the checked properties include election_safety, ")
    assert sum(line.endswith("]") for line in tell("simulate", "--spec", FENCING, "--events", 20)) == 2


def test_a_simulation_claims_nothing_that_it_has_not_checked():
    assert not any("election_safety" in line for line in tell("simulate", "raft", "--events", 10))


def test_a_simulation_explains_more_events_than_were_requested():
    assert "49 events for a requested minimum of 10, no leader elected yet" in tell("simulate", "raft", "--events", 10)[-1]


def test_a_false_property_names_its_elements_and_not_its_variables():
    lines = tell("simulate", "--spec", ROOT / "docs/examples/failover.py", "--events", 500)
    assert re.search(r"one_primary is false for db\d and db\d: ", lines[2])


def test_a_bug_that_all_seeds_miss_counts_once():
    lines = tell("simulate", "raft", "--bug", "vote_not_stored", "--events", 10, "--seeds", 2, "--jobs", 1)
    assert lines[-1].startswith("FAILED: 1 missed bug (")


def test_many_seeds_say_once_what_holds():
    lines = tell("simulate", "--spec", FENCING, "--events", 20, "--seeds", 3, "--jobs", 1)
    assert lines.count("HOLDS  no checked property is violated in 3 random runs") == 1
    assert sum(line.endswith("]") for line in lines) == 2


def test_a_replay_without_a_violation_says_what_it_has_compared():
    claim = "HOLDS  the replay gives exactly the events in the file, and reproduces no violation"
    assert tell("replay", ROOT / "traces/good-plain.ndjson")[:-1] == [claim, "extent: 602 events, 1 property checked"]


def test_replays_give_their_advice_once(tmp_path):
    path = ROOT / "traces/bad-vote-not-stored.ndjson"
    lines = tell("replay", path, shutil.copy(path, tmp_path))
    assert lines.count("REPRODUCED  the saved run was repeated, and its violation occurs again [durable_state]") == 2
    assert sum("to test a fix" in line for line in lines) == 1


def test_an_interaction_names_who_differs(tmp_path):
    (tmp_path / "a.txt").write_text("log-level info\n----\nfine\n")
    first, place, *_ = tell("interaction", "a.txt", folder=tmp_path)
    assert first.startswith("VIOLATED  kubeproof's Raft prints other output than the file")
    assert place == "--> a.txt:1"


def test_an_invalid_input_is_no_reason_for_an_unchecked_property(tmp_path):
    (tmp_path / "a.txt").write_text("hello\n")
    assert len(tell("replay", "a.txt", "-v", folder=tmp_path)) == 3


def test_an_unknown_bug_gets_the_list_of_the_known_ones():
    problem = tell("simulate", "raft", "--bug", "unknown")[0]
    assert problem.startswith("INVALID  --bug: expected one of ")
    assert " vote_not_stored, " in problem


def test_a_wrong_size_of_a_simulation_names_its_flag():
    assert tell("simulate", "raft", "--nodes", "0")[0] == "INVALID  --nodes: expected 1 to 99, got 0"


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


def test_a_leader_need_not_have_a_next_index():
    before = Observed(Role.LEADER, 2, (), 0, progress=(Progress(2, 0),))
    after = before._replace(progress=(Progress(2, 1),))
    assert [*describe_changes(1, before, after)] == ["notes that member 2 has the log up to entry 1"]
