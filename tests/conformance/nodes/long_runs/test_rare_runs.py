"""Shrunk runs of the shipped libraries that take hundreds of seeds to draw. As scripts, they outlast changes of the storm."""

import pytest

from kubeproof.conformance.nodes.long_runs.features import FIXED, Features
from kubeproof.conformance.nodes.long_runs.hazards import find_hazard
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import Case, repeat_run
from kubeproof.conformance.nodes.long_runs.storm import Move
from kubeproof.conformance.nodes.programs import TIKV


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
    return [getattr(find_hazard(program.name, failure), "id", key) for key, (failure, _) in run.failures.items()]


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
