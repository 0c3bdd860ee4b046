"""Small traces: a planted bug for each property, what libraries may do, and damaged traces."""

import json
from collections.abc import Callable
from itertools import zip_longest
from pathlib import Path

import jsonschema
import pytest

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.raft.facts import logs
from tests.conformance.check.screens import diagnose
from tests.conformance.systems.raft.facts.planted import (
    ACKNOWLEDGEMENT,
    ALONE,
    APPLIED,
    BUGS,
    CAUSES,
    CHANGE,
    DEFERRED,
    ELECTED,
    FIVE,
    JOINED,
    OVERTAKEN,
    SECOND,
    SHOWN_FOUR,
    STARTS,
    THIRD,
    VOTERS,
    A,
    B,
    append,
    config,
    elect,
    joint,
    restart,
    say,
    write,
)
from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome, text, without
from tools.schemas import STORED_FACTS, facts_schema, formatted


@pytest.mark.parametrize(("broken", "facts"), BUGS.values(), ids=BUGS)
def test_a_bug_is_found_at_its_fact(broken: str, facts: list[Fact]) -> None:
    found, explanation = outcome([ORDERED, *facts])
    assert found == broken, explanation
    assert explanation.rpartition("; ")[2].startswith(f"line {1 + len(facts)}: node {facts[-1]['node']} ")
    assert outcome([ORDERED, *facts[:-1]])[0] == "holds"


@pytest.mark.parametrize(("broken", "facts", "later"), CAUSES.values(), ids=CAUSES)
def test_a_step_is_blamed_that_later_facts_show_to_be_wrong(broken: str, facts: list[Fact], later: list[Fact]) -> None:
    found, explanation = outcome([ORDERED, *facts, *later])
    assert found == broken, explanation
    assert explanation.rpartition("; ")[2].startswith(f"line {1 + len(facts)}: node {facts[-1]['node']} ")


def test_a_declared_quorum_replaces_the_majority() -> None:
    starts = [say(each, "start", voters=[1, 2, 3, 4]) for each in (1, 2, 3, 4)]
    facts = [*starts, *elect(1, 1, 2, 3), *append(1, A, 1, 2), say(1, "commit", index=1)]

    def check(election: int, commit: int) -> str:
        return outcome([ORDERED | {"quorums": [{"voters": 4, "election": election, "commit": commit}]}, *facts])[0]

    assert (check(3, 2), check(3, 3), check(4, 2)) == ("holds", "commit_quorum", "election_quorum")
    assert outcome([ORDERED, *facts])[0] == "commit_quorum"


def test_each_group_is_checked_alone() -> None:
    def mix(first: list[Fact], second: list[Fact]) -> list[Fact]:
        pairs = zip_longest(({**each, "group": 1} for each in first), ({**each, "group": "b"} for each in second))
        return [fact for pair in pairs for fact in pair if fact]

    other = [*STARTS, *elect(2, 1, 3), *append(1, B, 2, 3), say(2, "apply", index=1, **B)]
    assert outcome([ORDERED, *mix(APPLIED, other)]) == outcome(*by_node(mix(APPLIED, other))) == ("holds", "")
    found, explanation = outcome([ORDERED, *mix([*APPLIED, say(2, "crash"), *append(2, B, 2)], BUGS["a lost vote"][1])])
    assert (found, explanation.startswith("in group b, node 2 has lost its vote")) == ("durable_state", True)


def test_a_read_is_stale_only_if_the_clocks_prove_it() -> None:
    facts = [say(1, "apply", index=1, time=1, **A), say(2, "read_request", id=1, time=3), say(2, "read_served", id=1, index=0)]
    version = {"kubeproof": "raft-facts", "version": 1}
    found = [outcome([version | {"clock_skew": skew}, facts[0]], facts[1:])[0] for skew in (1, 3)]
    assert found == ["reads_are_linearizable", "holds"]
    assert outcome(facts)[0] == "holds"


FREEDOMS = {
    "a term that jumps": [*APPLIED, *elect(2, 40, 3)],
    "a leader that goes on after a restart": [*APPLIED, restart(1), say(1, "role", role="leader"), *append(2, B, 1)],
    "a restart with a write that was not printed": [*APPLIED, restart(2, term=2, vote=3, entries=[A, B])],
    "a restart without a deferred write": [
        *STARTS,
        say(1, "vote", term=1, vote=1),
        restart(1, term=0, vote="", entries=[]),
        say(1, "stored"),
    ],
    "a restart without the second of two writes": [
        *STARTS,
        say(2, "vote", term=1, vote=1, write=1),
        say(2, "vote", term=2, vote=3, write=2),
        say(2, "stored", write=1),
        restart(2, entries=[]),
    ],
    "a restart without a write that a later one has overtaken": [*OVERTAKEN, restart(2, term=2, vote=None, entries=[])],
    "a snapshot that is stored before later entries": [
        *APPLIED,
        say(1, "append", index=2, entries=[B], write=1),
        *write(1, 2, "snapshot", index=1, term=1, restored=False),
        restart(1, base=1, base_term=1, entries=[]),
    ],
    "another vote after a failed one": [
        *APPLIED,
        *(say(each, "vote", term=2, vote=each) for each in (1, 2)),
        say(3, "vote", term=2, vote=1, write=1),
        say(3, "failed", write=1),
        *write(3, 2, "vote", term=2, vote=2),
    ],
    "a truncation that is printed before the term of its write": [
        *APPLIED,
        *append(2, B, 1),
        *elect(2, 2, 3),
        say(1, "append", index=2, entries=[]),
        say(1, "term", term=2),
    ],
    "a new leader that repeats an uncommitted membership": [
        *APPLIED,
        *append(2, config(1, 2), 1),
        *elect(1, 2, 2),
        *append(3, config(1, 2) | {"term": 2}, 1),
    ],
    "a candidate whose entries are printed after its election": [
        *APPLIED,
        *append(2, B, 1),
        *append(1, A, 3),
        *elect(2, 2, 1),
        *append(2, B, 2),
        *append(3, {"term": 2}, 2),
    ],
    "a stored vote for a loser that the node has only heard of": [*APPLIED, *elect(3, 2, 2)[:-1]],
    "a read that is concurrent with a write": [
        *SECOND,
        say(2, "commit", index=1),
        say(2, "apply", index=1),
        say(2, "read_request", id=1),
        say(1, "apply", index=2),
        say(2, "read_served", id=1, index=1),
    ],
    "a vote that cannot be named": [*APPLIED, restart(2, vote="?")],
    "an entry that is applied while its write is queued": [
        *DEFERRED,
        *append(1, A, 1, 2),
        say(1, "stored"),
        say(2, "stored"),
        say(3, "apply", index=1, **A),
        *append(1, A, 3),
    ],
    "a commit without the leader's disk": [
        *DEFERRED,
        *append(1, A, 1, 2, 3),
        say(2, "stored"),
        say(3, "stored"),
        say(1, "commit", index=1),
    ],
    "a leader without its own vote": [*ELECTED, say(3, "term", term=2), *elect(3, 2, 1, 2)[1:]],
    "a sole voter that is leader before its vote is stored": [*ALONE, say(1, "stored")],
    "a sole voter that commits a second one": [*ALONE, *append(1, config(1, 2), 1), say(1, "commit", index=1)],
    "a commit by the membership of the leader": [*without(FIVE, "commit"), *append(4, B, 1, 4, 5), say(1, "apply", index=4)],
    "a commit that is printed after the next membership": [
        *SHOWN_FOUR[:-1],
        *append(3, B, 1, 2),
        SHOWN_FOUR[-1],
        say(1, "commit", index=3),
    ],
    "voters that are replaced through joint memberships": [
        *JOINED,
        *append(2, joint([1, 4, 5], VOTERS), 1, 2, 4),
        *append(3, joint([4], [1, 4, 5]), 1, 4),
        *append(4, config(4), 1, 4),
        say(1, "commit", index=4),
    ],
    "two learners at once": [*JOINED, *append(2, {"term": 1, "config": {"voters": VOTERS, "learners": [4, 5]}}, 1)],
    "a leader whose removal is not committed": [*APPLIED, *append(2, config(2, 3), 1), *elect(1, 2, 2, 3)],
    "a state machine that is ahead of its own log": [*SECOND, restart(3, vote="", entries=[], applied=2)],
    "a follower before its leader": [*ELECTED, *append(1, A, 2, 1)],
    "a no-op that is not applied": [
        *ELECTED,
        *append(1, {"term": 1, "data": ""}, 1, 2),
        *append(2, A, 1, 2),
        say(1, "apply", index=2),
    ],
    "a membership that counts from its append": [
        *APPLIED,
        *append(2, config(1, 2), 1, 2),
        *append(3, config(1), 1),
        say(1, "commit", index=3),
    ],
    "an older snapshot that is restored": [
        *SECOND,
        say(1, "apply", index=2),
        say(1, "snapshot", index=1, term=1, restored=True),
        say(1, "apply", index=2),
    ],
    "entries below a snapshot": [*SECOND, say(3, "snapshot", index=2, term=1), *append(1, A, 3), *append(3, A, 1, 3)],
    "a leader whose snapshot overtakes its queue of entries": [
        *ELECTED,
        *append(1, A, 2, 3),
        *append(2, B, 2, 3),
        *write(1, 1, "snapshot", index=1, term=1),
        *write(1, 2, "append", index=1, entries=[A, B]),
    ],
    "a stored entry below a snapshot that is lost": [
        *SECOND,
        say(3, "snapshot", index=2, term=1, write=1),
        *write(3, 2, "append", index=1, entries=[A]),
        restart(3, vote=""),
    ],
    "a role that is printed after the leader has appended other voters": [
        *without(APPLIED, "role"),
        *append(2, config(1, 3), 1),
        say(1, "role", role="leader", term=1),
    ],
    "a role that is printed after the leader has applied other voters": [
        *without(ELECTED, "role"),
        *append(1, CHANGE, 1, 2),
        say(1, "config", voters=[1, 3]),
        say(1, "role", role="leader", term=1),
    ],
    "an acknowledgement whose write ends in the next term": [
        *ELECTED,
        *write(1, 1, "append", index=1, entries=[A]),
        say(2, "append", index=1, entries=[A], write=1),
        say(2, "term", term=2),
        say(2, "stored", writes=[1]),
        *elect(1, 2, 3),
        say(1, "apply", index=1, **A),
    ],
    "a bootstrap that commits itself": [STARTS[0], *append(1, config(*VOTERS), 1), say(1, "commit", index=1), *STARTS[1:]],
}


@pytest.mark.parametrize("facts", FREEDOMS.values(), ids=FREEDOMS)
def test_what_raft_allows_holds(facts: list[Fact]) -> None:
    assert outcome([ORDERED, *facts]) == outcome(*by_node(facts)) == ("holds", "")


def test_a_leader_may_apply_other_voters_before_its_first_entry_leaves_the_queue() -> None:
    applied = [say(1, "config", voters=[1, 2]), say(1, "snapshot", index=1, term=1)]
    facts = [*ELECTED, *append(1, CHANGE, 2, 3), *applied]
    assert outcome([ORDERED, *facts]) == outcome(*by_node(facts)) == outcome(*by_node(facts)[::-1]) == ("holds", "")
    assert outcome([ORDERED, *ELECTED, *append(1, CHANGE, 2), *applied])[0] == "commit_quorum"


def test_a_role_that_is_printed_late_still_needs_a_quorum() -> None:
    terms = [say(each, "term", term=1) for each in VOTERS]
    late = [*append(1, config(1, 3), 1), say(1, "role", role="leader", term=1)]
    assert outcome([ORDERED, *STARTS, *terms, say(1, "vote", term=1, vote=1), *late])[0] == "election_quorum"


def test_a_leader_may_replace_an_entry_whose_write_has_failed() -> None:
    started = [ORDERED, *APPLIED, say(1, "append", index=2, entries=[A], write=1)]
    replaced = [*write(1, 2, "append", index=2, entries=[B]), *append(2, B, 2), say(1, "commit", index=2)]
    assert outcome([*started, say(1, "failed", write=1), *replaced]) == ("holds", "")
    assert outcome([*started, *replaced])[0] == "leader_append_only"


def test_times_that_go_back_do_not_hide_a_violation_in_an_ordered_file() -> None:
    facts = [*STARTS, say(1, "term", term=2, time=9), say(1, "term", term=1, time=8)]
    assert outcome([ORDERED, *facts])[0] == "monotone_term"


def test_a_stored_vote_need_not_cover_the_entries_that_another_thread_writes() -> None:
    *votes, role = elect(1, 1, 2)
    written = [ORDERED, *STARTS, *votes, say(1, "stored"), say(2, "stored"), role, *append(1, A, 1, 2)]
    assert outcome([*written, say(2, "stored", index=0), restart(2, entries=[])]) == ("holds", "")
    assert outcome([*written, say(2, "stored"), restart(2, entries=[])])[0] == "durable_state"


DAMAGES = {
    "a fact after a crash": ([*APPLIED, say(2, "crash"), say(2, "term", term=2)], "after its crash"),
    "one node after the other": ([each for facts in by_node(APPLIED) for each in facts], "--merge orders"),
    "a commit after its apply": ([*APPLIED[:-2], APPLIED[-1], APPLIED[-2]], "the hook for commit"),
    "two applies exchanged": ([*THIRD, say(1, "apply", index=3), say(1, "apply", index=2)], "out of order"),
    "times that go back": ([*STARTS, say(1, "term", term=2, time=9), say(1, "term", term=1, time=8)], "order of their times"),
    "quorums that need not overlap": ([ORDERED | {"quorums": [{"voters": 4, "election": 2, "commit": 2}]}, *STARTS], "overlap"),
    "an unknown fact": ([*STARTS, say(1, "apend")], "file0:4: fact: expected"),
    "an index 0": ([*STARTS, *append(0, A, 1)], "file0:4: index: expected"),
    "a later version": ([ORDERED | {"version": 2}, *STARTS], "file0:1: version: expected 1"),
}


@pytest.mark.parametrize(("facts", "advice"), DAMAGES.values(), ids=DAMAGES)
def test_a_damaged_trace_is_invalid(facts: list[Fact], advice: str) -> None:
    verdict, explanation = outcome(facts)
    assert verdict == "invalid", explanation
    assert advice in explanation


HOLES = {
    "a node that the others need": ([each for each in APPLIED if each["node"] != 2], "node 2 has no facts"),
    "a node that they do not need": ([each for each in APPLIED if each["node"] != 3], "expected facts of node 3"),
    "a gap": ([*APPLIED, *append(3, A, 2)], "has a gap"),
    "a gap that shows after a violation": ([*APPLIED, *elect(3, 2, 2), *append(2, {"term": 2}, 3)], "has a gap"),
    "no term": ([*APPLIED, *append(2, {"term": 2}, 2)], "the hook for term"),
    "different snapshots at the first start": (
        [say(1, "start", base=7, base_term=2), say(2, "start", base=5, base_term=2)],
        "first start",
    ),
}


@pytest.mark.parametrize(("facts", "advice"), HOLES.values(), ids=HOLES)
def test_a_trace_with_a_hole_is_unknown_and_still_shows_two_leaders(facts: list[Fact], advice: str) -> None:
    verdict, explanation = outcome(facts)
    assert verdict == "unknown", explanation
    assert advice in explanation
    assert outcome([*facts, *(say(each, "role", role="leader", term=9) for each in (1, 2))])[0].startswith("election_")


def test_a_second_vote_names_both_candidates() -> None:
    facts = [*(say(each, "start", voters=VOTERS) for each in VOTERS), *(say(2, "vote", term=1, vote=each) for each in (1, 3))]
    assert outcome(facts)[1].startswith("node 2 votes for node 3 in term 1 after it has voted for node 1")
    assert "expected" not in outcome(facts)[1]


def test_a_silent_node_may_be_a_bug_of_the_library() -> None:
    facts = [*(say(each, "start", voters=VOTERS) for each in VOTERS), *elect(1, 1, 2)]
    verdict, explanation = outcome([*facts, say(1, "append", index=1, entries=[A]), say(1, "commit", index=1)])
    assert verdict == "unknown"
    assert explanation.endswith("the library has a bug: node 1 has committed without a quorum")


def test_a_violation_names_both_causes(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(text(BUGS["a lost vote"][1]))
    [problem] = diagnose(check_file(str(tmp_path / "log"), None, Limits())).problems
    assert problem.ids == ("durable_state",)
    assert problem.sentence == "node 2 has lost its vote for node 1 in term 1 in a restart"
    assert [(place.line, place.what) for place in problem.places] == [
        (12, "node 2 restarts in term 1 without a vote, and its last log index is 1"),
        (5, "node 2 votes for node 1 in term 1"),
    ]


@pytest.mark.parametrize(
    "form",
    [
        lambda line: f"2026-01-01T00:00:00Z INFO raft: {line} caller=store.go\n[WARN] peers={{1 2}}\n",
        lambda line: f'{line}\n{{"level":"info","msg":"a fact"}}\n\n',
        lambda line: json.dumps({"level": "info", "msg": line}) + "\n",
    ],
)
def test_facts_are_read_from_a_log(tmp_path: Path, form: Callable[[str], str]) -> None:
    (tmp_path / "log").write_text("".join(form(json.dumps(each)) for each in (ORDERED, *BUGS["a commit alone"][1])))
    result = kubeproof.check(tmp_path / "log")
    assert (result.verdict, result.property) == ("violated", "commit_quorum")


def test_a_clock_shows_that_a_majority_came_too_late(tmp_path: Path) -> None:
    early = [
        *ELECTED,
        *append(1, A, 1),
        say(1, "commit", index=1),
        *append(1, A, 2),
        *({**ELECTED[-1], "node": n} for n in (2, 3)),
    ]
    paths = [tmp_path / str(node) for node in VOTERS]
    for path, facts in zip(paths, by_node([each | {"time": time} for time, each in enumerate(early)]), strict=True):
        path.write_bytes(text(facts))
    assert kubeproof.check(*paths, clock_skew_s=0.5).property == "commit_quorum"
    assert kubeproof.check(*paths, clock_skew_s=1.5).properties["commit_quorum"] == "holds"
    unclocked = kubeproof.check(*paths)
    assert (unclocked.verdict, "commit_quorum" in unclocked.properties) == ("holds", False)


def test_a_file_that_ends_early_is_unknown() -> None:
    first, second, third = by_node(SECOND)
    verdict, explanation = outcome(first, second[:-1], third)
    assert (verdict, "has no more facts" in explanation) == ("unknown", True)


def test_what_a_log_still_has_is_not_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logs, "_FORGET_EVERY", 1)
    compacted = [*THIRD, say(1, "snapshot", index=3, term=1)]
    assert outcome([*compacted, say(2, "apply", index=1, **B)])[0] == "state_machine_safety"
    assert outcome([*compacted, say(2, "apply", index=1, **A)])[0] == "holds"


def test_the_stored_schema_describes_the_facts() -> None:
    assert STORED_FACTS.read_bytes() == formatted(facts_schema), "run python -m tools.schemas"
    validator = jsonschema.Draft202012Validator(facts_schema())
    assert all(validator.is_valid(json.loads(text([each]))) for each in (ORDERED, *SECOND, *ACKNOWLEDGEMENT))
    assert not any(map(validator.is_valid, (say(1, "apend"), say(1, "term"), {"fact": "crash"})))


def test_a_log_may_be_discarded_before_a_snapshot_is_installed() -> None:
    """Node 3 has entry 1, which is committed, and lacks entry 2."""
    installed = [say(3, "append", index=1, entries=[]), say(3, "snapshot", index=2, term=1, voters=VOTERS)]
    facts = [*SECOND, *append(1, A, 3), *installed]
    assert outcome([ORDERED, *facts]) == outcome(*by_node(facts)) == outcome(*by_node(facts)[::-1]) == ("holds", "")


def test_a_vote_in_term_0_gets_a_verdict(tmp_path: Path) -> None:
    facts = [{"fact": "start", "vote": "a", "voters": ["a"]}, {"fact": "role", "role": "leader", "term": 1}]
    (tmp_path / "a").write_text("".join(f"{json.dumps({'node': 'a', **fact})}\n" for fact in facts))
    assert kubeproof.check(tmp_path / "a").verdict in ("holds", "violated", "unknown")
