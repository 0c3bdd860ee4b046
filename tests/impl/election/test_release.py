"""The requests with which a leader releases its lease: client-go's release and tryRelease."""

import pytest

from kubeproof.impl.election import Answer, ElectorState, LeaderElectionRecord, Options, Outcome, Verb, release
from kubeproof.impl.election.record import NO_VERSION

OWN, FOREIGN = LeaderElectionRecord("a", 15, leader_transitions=4), LeaderElectionRecord("b", 15)
LEADER = ElectorState(observed_record=OWN, observed_age=3, resource_version=7)
READ, CONFLICT, WRITTEN = (
    Answer("a", 0, Outcome.OK, OWN, 8),
    Answer("a", 0, Outcome.CONFLICT),
    Answer("a", 0, Outcome.OK, None, 9),
)
AT_ONCE = {"release_gets_first": False}


def answer_all(options, answers, state=LEADER):
    state = release.begin("a", options, state)
    for answer in answers:
        state = release.go_on("a", options, state, answer)
    return state


@pytest.mark.parametrize(
    ("options", "answers", "verb"),
    [
        ({}, [], Verb.GET),
        ({}, [None], None),
        ({}, [Answer("a", 0, Outcome.NOT_FOUND)], None),
        ({}, [READ], Verb.UPDATE),
        ({}, [READ._replace(record=FOREIGN)], Verb.UPDATE),
        ({"release_only_own": True}, [READ._replace(record=FOREIGN)], None),
        ({"recovery": True}, [READ._replace(record=FOREIGN)], None),
        ({"release_only_own": True}, [READ], Verb.UPDATE),
        ({}, [READ, WRITTEN], None),
        ({}, [READ, CONFLICT], Verb.GET),
        ({}, [READ, Answer("a", 0, Outcome.NOT_FOUND)], None),
        ({"release_retries": False}, [READ, CONFLICT], None),
        (AT_ONCE, [], Verb.UPDATE),
        (AT_ONCE, [CONFLICT], None),
    ],
)
def test_the_next_request(options, answers, verb):
    request = answer_all(Options(**options), answers).request
    assert (request and request.verb) == verb


@pytest.mark.parametrize("answers", [[READ], [READ, CONFLICT]])
@pytest.mark.parametrize("left", [0, 1])
def test_nothing_is_sent_after_the_deadline(answers, left):
    state = answer_all(Options(), answers[:-1])._replace(deadline_left=left)
    assert (release.go_on("a", Options(), state, answers[-1]).request is None) == (left == 0)


@pytest.mark.parametrize("state", [LEADER._replace(observed_record=FOREIGN), LEADER._replace(resource_version=NO_VERSION)])
def test_only_a_leader_that_remembers_the_lease_writes(state):
    assert answer_all(Options(**AT_ONCE), [], state).request is None


def test_a_released_lease_has_no_holder_and_keeps_its_transitions():
    state = answer_all(Options(), [READ, WRITTEN])
    assert state.observed_record == LeaderElectionRecord("", 1, leader_transitions=4)
    assert (state.observed_age, state.resource_version) == (0, 9)
