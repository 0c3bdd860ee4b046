"""What a node does before its hooks print it is no violation, and does not hide one."""

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.systems.raft.facts.judge import judge
from tests.conformance.systems.raft.facts.planted import (
    ELECTED,
    STARTS,
    THIRD,
    VOTERS,
    A,
    B,
    append,
    config,
    elect,
    joint,
    message,
    restart,
    say,
    write,
)
from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome, text

GRANTED = [*STARTS, *message("MsgVote", 1, 2), say(2, "vote", term=1, vote=1), *message("MsgVoteResp", 2, 1)]
"""Node 1 has the vote of node 2, and has not printed its own term yet."""


def assert_holds(facts: list[Fact]) -> None:
    assert outcome([ORDERED, *facts]) == outcome(*by_node(facts)) == outcome(*by_node(facts)[::-1]) == ("holds", "")


def test_a_vote_counts_that_arrives_before_the_candidate_prints_its_term() -> None:
    assert_holds([*GRANTED, *elect(1, 1)])


def test_an_early_vote_counts_neither_in_another_term_nor_after_a_restart() -> None:
    granted = [ORDERED, *GRANTED, say(3, "term", term=1)]
    assert outcome([*granted, *elect(1, 2)])[0] == "election_quorum"
    assert outcome([*granted, restart(1, term=0, vote=None, entries=[]), *elect(1, 1)])[0] == "election_quorum"


def test_a_repeated_vote_counts_once_and_is_cited() -> None:
    starts = [say(each, "start", term=1, voters=[1, 2, 3, 4]) for each in (1, 2, 3, 4)]
    found, explanation = outcome([ORDERED, *starts, *GRANTED[len(STARTS) :], GRANTED[-1], *elect(1, 1)])
    assert found == "election_quorum"
    assert "line 11: node 1 receives the vote of node 2 again" in explanation


def test_an_acknowledgement_counts_that_arrives_before_the_leader_prints_its_term() -> None:
    stored = [*STARTS, say(2, "vote", term=1, vote=1), *append(1, A, 2), *message("MsgAppResp", 2, 1, index=1)]
    assert_holds([*stored, *elect(1, 1), *append(1, A, 1), say(1, "commit", index=1)])


def test_a_winner_may_send_entries_before_its_role_is_printed() -> None:
    *votes, role = elect(1, 1, 2)
    assert_holds([*STARTS, *votes, *message("MsgApp", 1, 2), role])
    terms = [say(each, "term", term=1) for each in VOTERS]
    assert outcome([ORDERED, *STARTS, *terms, votes[0], *message("MsgApp", 1, 2), role])[0] == "leader_only"


def test_a_quorum_of_a_membership_that_may_be_queued_is_unknown() -> None:
    """Two of four voters are a majority if the leader has already appended the removal of a third."""
    four = [*ELECTED, say(4, "start"), say(4, "term", term=1)]
    for node in (1, 2, 3, 4):
        four += write(node, 1, "append", index=1, entries=[A, config(1, 2, 3, 4), A])
    four.append(say(1, "apply", index=1))
    alone = [ORDERED, *four, say(1, "apply", index=3), *write(1, 2, "append", index=4, entries=[A])]
    with_second = [*alone, *write(2, 2, "append", index=4, entries=[A])]
    verdict, advice = outcome([*with_second, say(1, "apply", index=4)])
    assert (verdict, "print `append` where entries enter its memory" in advice) == ("unknown", True)
    assert outcome([*alone, say(1, "apply", index=4)])[0] == "commit_quorum"
    committed = [fact | {"fact": "commit"} if fact.get("fact") == "apply" else fact for fact in with_second]
    found, explanation = outcome([*committed, say(1, "commit", index=4)])
    assert found == "commit_quorum"
    assert "expected entry 4 on a majority of (1, 2, 3, 4), got it on (1, 2)" in explanation


def test_a_joint_membership_is_left_only_after_a_quorum_has_stored_it() -> None:
    def check(*holders: int) -> str:
        stored = [fact for node in holders for fact in write(node, 1, "append", index=1, entries=[joint([1], VOTERS)])]
        return outcome([ORDERED, *ELECTED, *stored, *write(1, 2, "append", index=2, entries=[A]), say(1, "apply", index=2)])[0]

    assert (check(1, 2), check(1)) == ("unknown", "commit_quorum")


def test_a_granted_vote_needs_a_stored_one_if_votes_are_printed() -> None:
    request, grant = message("MsgVote", 1, 2), message("MsgVoteResp", 2, 1)
    term = say(2, "term", term=1)
    at_once = [*STARTS, say(1, "vote", term=1, vote=1), *request]
    deferred = [*STARTS, *write(1, 1, "vote", term=1, vote=1), *request]
    failed = [say(2, "vote", term=1, vote=1, write=1), say(2, "failed", write=1)]
    for facts in ([*at_once, term, *grant], [*deferred, term, *grant], [*deferred, *failed, *grant]):
        for found, explanation in (outcome([ORDERED, *facts]), outcome(*by_node(facts))):
            assert found == "durable_state"
            assert "responds before it has stored its vote in term 1" in explanation
    assert_holds([*deferred, *write(2, 1, "vote", term=1, vote=1), *grant, say(1, "role", role="leader")])
    assert_holds([*deferred, *write(2, 1, "term", term=2), *grant, say(1, "role", role="leader")])  # one write for both terms
    assert_holds([*STARTS, say(1, "term", term=1), *request, term, *grant, say(1, "role", role="leader")])


def test_a_log_that_is_replayed_without_the_hook_needs_applied() -> None:
    def advise(*facts: Fact) -> list[str]:
        recording = Recording("file", iter((text([ORDERED, *THIRD, *facts, say(1, "apply", index=3, **A)]),)))
        return [violation.advice for violation in judge([recording], Limits(), merges=False).violations]

    [advice] = advise(restart(1, entries=[A, B, A], commit=3))
    assert "`applied` in `start`" in advice
    assert advise(restart(1, entries=[A, B, A], commit=3, applied=2)) == []
    assert advise() == [""]  # It skips an entry without a restart.
