"""Shrinking and replay rely on a script giving the same run each time, although hashicorp/raft has goroutines that race."""

import pytest

from kubeproof.conformance.nodes.long_runs.features import FIXED, Features
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import Case, repeat_run
from kubeproof.conformance.nodes.long_runs.storm import Move
from kubeproof.conformance.nodes.node import Role
from kubeproof.conformance.nodes.programs import HASHICORP

pytestmark = pytest.mark.long

ELECTION = ((1, "campaign", None), (2, "RequestVote", 0, 0), (1, "RequestVoteResponse", 0, 1))
PROPOSE, READ, TICK, FAIL = (1, "propose", None), (1, "read", None), (1, "heartbeat", None), (1, "fail_request", 2)
REPETITIONS = 20
"""An even race between two outcomes goes unnoticed once in half a million times."""


def count_outcomes(*moves, **options):
    """Elect member 1 of three, take moves that depose it, and return in how many ways the repetitions have gone.

    The label of a move is its position, counted from the start of the election.
    """
    if reason := HASHICORP.explain_not_built():
        pytest.skip(reason)
    script = [Move(label, *move) for label, move in enumerate((*ELECTION, *moves))]
    with open_library(HASHICORP.name) as library:
        supported = {name: value for name, value in (FIXED | options).items() if name in library.options}
        runs = [repeat_run(library, Case(Features(0, 3, supported, 3, ()), script, False)) for _ in range(REPETITIONS)]
    assert all(run.script == script and run.cluster.views[1].state.role is Role.FOLLOWER for run in runs)
    return len({tuple(map(describe, run.cluster.history)) for run in runs})


def describe(step):
    return step.after, repr(step.results), tuple((sent.to, bytes(sent.body)) for sent in step.sends)


def test_a_leader_that_steps_down_before_its_requests_time_out_always_sends_the_same():
    # The failures shift the requests to member 2, so that one is due in the tick after the leader has stepped down.
    # The second proposal then gives its goroutine a choice between stopping and sending.
    assert count_outcomes(PROPOSE, TICK, FAIL, FAIL, TICK, TICK, PROPOSE, (1, "election_timeout", None)) == 1


def test_reads_that_a_follower_refuses_to_confirm_always_fail_alike():
    # The first read passes its barrier, and makes the leader send a heartbeat. Then member 2 moves on to a later term.
    probe = READ, (2, "AppendEntries", 0, 2), (1, "AppendEntriesResponse", 0, 4)
    barrier = (2, "AppendEntries", 0, 5), (1, "AppendEntriesResponse", 0, 6)
    refusal = (2, "campaign", None), (2, "AppendEntries", 0, 7), (1, "AppendEntriesResponse", 0, 12)
    assert count_outcomes(*probe, *barrier, READ, READ, READ, *refusal) == 1


def test_a_rejection_that_overtakes_a_response_always_ends_a_pipeline_alike():
    # Two requests fill the pipeline, and the second proposal waits. Member 2 gets them in the wrong order.
    probe = (2, "AppendEntries", 0, 2), (1, "AppendEntriesResponse", 0, 3)
    requests = (2, "AppendEntries", 0, 5), (2, "AppendEntries", 0, 4)
    responses = (1, "AppendEntriesResponse", 0, 7), (1, "AppendEntriesResponse", 0, 8)
    silence = TICK, (1, "election_timeout", None)
    assert count_outcomes(*probe, PROPOSE, PROPOSE, *requests, *responses, *silence, pipeline=True) == 1
