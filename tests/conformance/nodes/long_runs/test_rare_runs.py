"""Shrunk runs of the shipped libraries that take hundreds of seeds to draw. As scripts, they outlast changes of the storm."""

from itertools import count

import pytest

from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.features import FIXED, Features
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, find_hazard
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import Case, repeat_run
from kubeproof.conformance.nodes.long_runs.stalls import _was_interrupted_as_candidate
from kubeproof.conformance.nodes.long_runs.storm import Move
from kubeproof.conformance.nodes.node import Event, Role
from kubeproof.conformance.nodes.programs import HASHICORP, TIKV


def parse_move(text):
    """Read "LABEL MEMBER EVENT [ARGUMENT]", or "LABEL MEMBER TYPE POSITION ORIGIN"."""
    label, member, name, *rest = [int(word) if word.isdigit() else word for word in text.split()]
    return Move(label, member, name, *(rest or [None]))


def play(program, members, script, *, has_calm=False, **options):
    """Take every step of a script."""
    if reason := program.explain_not_built():
        pytest.skip(reason)
    moves = [*map(parse_move, script.split(","))]
    with open_library(program.name) as library:
        supported = {name: value for name, value in {**FIXED, **options}.items() if name in library.options}
        run = repeat_run(library, Case(Features(0, members, supported, 3, ()), moves, has_calm))
    assert run.script == moves
    return run


def list_hazards(program, *arguments, **options):
    """Return the hazard of each failure, or else its key."""
    run = play(program, *arguments, **options)
    hazards = HAZARDS[program.name]
    return [getattr(find_hazard(hazards, failure, run.list_steps(key)), "id", key) for key, (failure, _) in run.failures.items()]


def test_a_requested_snapshot_blocks_the_commits_of_tikv():
    script = """0 1 campaign, 1 2 MsgRequestPreVote 0 0, 2 1 MsgRequestPreVoteResponse 0 1, 3 2 MsgRequestVote 0 2,
        4 1 MsgRequestVoteResponse 0 3, 5 2 MsgAppend 0 4, 6 2 request_snapshot"""
    hazards = list_hazards(TIKV, 2, script, has_calm=True, pre_vote=True, request_snapshots=True)
    assert hazards == ["requested_snapshot_blocks_commits"]


def test_a_sole_voter_of_tikv_panics_during_a_write():
    script = """1 2 campaign, 2 1 MsgRequestVote 0 1, 3 2 MsgRequestVoteResponse 0 2, 7 1 MsgAppend 0 3,
        8 2 MsgAppendResponse 0 7, 17 2 change_membership l1, 18 1 MsgAppend 0 17, 19 2 MsgAppendResponse 0 18,
        48 2 change_membership v3, 54 2 change_membership r2, 97 2 compact, 398 2 restart, 409 2 campaign,
        412 3 MsgRequestVote 0 409, 419 3 write, 420 2 MsgRequestVoteResponse 0 419, 421 3 MsgAppend 0 420,
        422 2 MsgAppendResponse 0 421, 424 3 MsgSnapshot 0 422, 425 3 write, 426 2 MsgAppendResponse 0 425,
        427 3 MsgAppend 0 426, 430 2 propose, 433 3 write, 434 2 MsgAppendResponse 0 433, 435 3 MsgAppend 0 434,
        438 3 MsgAppend 1 434, 444 3 write, 445 2 MsgAppendResponse 0 444, 446 3 MsgAppend 0 445, 493 3 campaign"""
    assert list_hazards(TIKV, 3, script, uncommitted_bytes=12, slow_writes=1, learners=1) == ["sole_voter_panics_during_write"]


def test_a_sole_voter_may_lose_entries_that_it_has_never_sent():
    script = "1 1 campaign, 2 1 propose, 3 1 restart, 4 1 campaign, 5 1 change_membership v2"
    run = play(TIKV, 2, script, slow_writes=2, spares=1)
    lost, replacement = (run.cluster.history[at].after.state.log[-1] for at in (1, 4))
    assert (run.failures, lost[:2] == replacement[:2], lost.data == replacement.data) == ({}, True, False)


def test_a_request_for_a_snapshot_counts_although_it_waits_for_a_write():
    script = """1 1 campaign, 2 1 write, 3 2 MsgRequestVote 0 2, 4 2 write, 5 1 MsgRequestVoteResponse 0 4, 6 2 MsgAppend 0 5,
        7 1 election_timeout, 8 2 request_snapshot"""
    hazards = list_hazards(TIKV, 3, script, has_calm=True, check_quorum=True, request_snapshots=True, slow_writes=3, learners=1)
    assert hazards == ["requested_snapshot_blocks_commits"]


def test_an_older_snapshot_serves_the_request_of_a_member_of_tikv():
    script = """1 1 campaign, 2 3 MsgRequestPreVote 0 1, 3 1 MsgRequestPreVoteResponse 0 2, 4 3 MsgRequestVote 0 3,
        5 1 MsgRequestVoteResponse 0 4, 6 1 heartbeat, 7 3 MsgHeartbeat 0 6, 8 4 MsgHeartbeat 0 6,
        9 1 MsgHeartbeatResponse 0 7, 10 1 change_membership r4, 11 1 MsgHeartbeatResponse 0 8, 12 3 MsgAppend 0 9,
        13 4 MsgAppend 0 11, 14 1 MsgAppendResponse 0 12, 15 4 read, 16 1 MsgReadIndex 0 15, 17 4 MsgHeartbeat 0 16,
        18 1 compact, 19 1 MsgHeartbeatResponse 0 17, 20 4 request_snapshot, 21 4 MsgSnapshot 0 19"""
    options = {"learners": 1, "pre_vote": True, "request_snapshots": True}
    assert list_hazards(TIKV, 4, script, **options) == ["older_snapshot_serves_request"]
    assert list_hazards(TIKV, 4, script.replace("20 4 request_snapshot,", ""), **options) == []


def test_the_request_of_a_member_of_tikv_outlasts_a_pre_vote():
    script = """1 1 campaign, 2 3 MsgRequestPreVote 0 1, 3 1 MsgRequestPreVoteResponse 0 2, 4 3 MsgRequestVote 0 3,
        5 1 MsgRequestVoteResponse 0 4, 6 1 heartbeat, 7 3 MsgHeartbeat 0 6, 8 2 MsgHeartbeat 0 6,
        9 1 MsgHeartbeatResponse 0 7, 10 1 propose, 11 1 MsgHeartbeatResponse 0 8, 12 3 MsgAppend 0 9,
        13 2 MsgAppend 0 11, 14 1 MsgAppendResponse 0 12, 15 1 heartbeat, 16 2 MsgHeartbeat 0 15, 17 1 compact,
        18 1 MsgHeartbeatResponse 0 16, 19 2 request_snapshot, 20 2 campaign, 21 2 MsgSnapshot 0 18"""
    assert list_hazards(TIKV, 3, script, pre_vote=True, request_snapshots=True) == ["older_snapshot_serves_request"]


def test_a_candidate_of_hashicorp_keeps_the_leader_that_has_sent_a_snapshot():
    script = """1 1 campaign, 2 2 RequestPreVote 0 1, 3 1 RequestPreVoteResponse 0 2, 4 2 RequestVote 0 3,
        5 1 RequestVoteResponse 0 4, 6 3 AppendEntries 0 5, 7 1 AppendEntriesResponse 0 6, 8 3 AppendEntries 0 7,
        9 1 fail_request 3, 10 1 change_membership v3, 11 1 AppendEntriesResponse 0 8, 12 1 fail_request 2,
        13 1 fail_request 2, 14 2 AppendEntries 0 12, 15 1 AppendEntriesResponse 0 14, 16 1 propose, 17 2 AppendEntries 0 16,
        18 3 AppendEntries 0 16, 19 1 AppendEntriesResponse 0 17, 20 1 fail_request 3, 21 1 AppendEntriesResponse 0 18,
        22 1 compact, 23 3 AppendEntries 0 20, 24 1 AppendEntriesResponse 0 23, 25 3 AppendEntries 0 24,
        26 1 AppendEntriesResponse 0 25, 27 3 AppendEntries 0 26, 28 1 AppendEntriesResponse 0 27, 29 1 compact,
        30 1 fail_request 2, 31 3 compact, 32 1 change_membership r1, 33 3 AppendEntries 0 32, 34 3 campaign,
        35 1 fail_request 3, 36 1 fail_request 2, 37 3 campaign, 38 3 campaign, 39 2 campaign, 40 3 campaign, 41 3 campaign,
        42 2 campaign, 43 1 heartbeat, 44 3 campaign, 45 1 heartbeat, 46 1 heartbeat, 47 2 InstallSnapshot 0 46"""
    options = {"learners": 1, "max_append_entries": 1, "monotonic_log": True, "pipeline": True, "trailing_logs": 2}
    assert list_hazards(HASHICORP, 3, script, has_calm=True, pre_vote=True, **options) == ["candidate_keeps_leader"]


@pytest.mark.parametrize(("conflicts", "hazards"), [(3, ["stale_last_entry_decides_vote"]), (1, [])])
def test_a_stale_last_entry_decides_a_vote_of_hashicorp(conflicts, hazards):
    """Members 1 and 4 have entries that were never committed. Member 1 gets a snapshot, and then member 4 campaigns."""
    if reason := HASHICORP.explain_not_built():
        pytest.skip(reason)
    labels = count()

    def take(number, name, group=(), is_done=lambda: False):
        """Take an event, and deliver messages within a group until something is done. The others are lost."""
        cluster.take(number, Event(name), next(labels))
        while cluster.flight and not is_done():
            packet = cluster.flight.pop(0)
            if packet.sender in group and packet.message.to in group:
                cluster.deliver(packet, next(labels))
        cluster.flight = []

    def has_snapshot():
        return cluster.views[1].state.log[0].index == 4

    with open_library(HASHICORP.name) as library:
        options = {name: value for name, value in FIXED.items() if name in library.options}
        cluster = Cluster(library, Features(0, 5, {**options, "monotonic_log": True}, 3, ()))
        take(1, "campaign", {1, 2, 3, 4, 5})
        for _ in range(conflicts):
            take(1, "propose", {1, 4})
        for number in 1, 3, 5:
            take(number, "restart")
        for name in "campaign", "propose", "compact":
            take(2, name, {2, 3, 5})
        for _ in range(3):
            take(2, "heartbeat", {1, 2, 3, 5}, has_snapshot)
        take(1, "campaign")
        for _ in range(4):
            take(4, "campaign", {1, 4})
    assert has_snapshot()
    failures = [failure for failure, _ in cluster.record.failures.values()]
    assert [find_hazard(HAZARDS[HASHICORP.name], failure, cluster.history).id for failure in failures] == hazards


def test_a_candidate_of_hashicorp_keeps_the_leader_that_has_handed_over_to_it():
    script = """1 1 campaign, 2 2 RequestPreVote 0 1, 3 1 RequestPreVoteResponse 0 2, 4 2 RequestVote 0 3,
        5 1 RequestVoteResponse 0 4, 6 2 AppendEntries 0 5, 7 1 AppendEntriesResponse 0 6, 8 2 AppendEntries 0 7,
        9 1 AppendEntriesResponse 0 8, 10 1 transfer_leader 2, 11 1 heartbeat, 12 2 campaign, 13 2 TimeoutNow 0 10,
        14 2 AppendEntries 0 11, 15 1 restart"""
    run = play(HASHICORP, 2, script, pre_vote=True)
    candidate = run.cluster.views[2].state
    assert (candidate.role, candidate.leader) == (Role.PRE_CANDIDATE, 1)
    assert [_was_interrupted_as_candidate(run.cluster.history, number) for number in (1, 2)] == [False, True]
