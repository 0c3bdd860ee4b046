"""Each step of a model of Raft is a sentence."""

import random

import pytest

from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.scenario import GROUPS, list_shipped, load

OF_RAFT = [path.stem for group in GROUPS for path in list_shipped(group) if "system: raft\n" in path.read_text()]


def test_a_vote_is_a_sentence():
    result = explore("raft-vote-granted-twice", (), Limits())
    steps = [each["what"].partition(". ")[2] for each in result.details["evidence"]]
    votes = [each for each in steps if each.startswith("member 3 votes for member ")]
    assert sorted(each.partition(" (")[0] for each in votes) == [f"member 3 votes for member {k} in term 1" for k in (1, 2)]
    assert ", and becomes leader in term 1 (leader, term 1, commit index 0, " in steps[-1]
    assert "at" not in result.details  # the lines of its Run are events of Raft, not steps


@pytest.mark.parametrize("first", range(2))
def test_random_steps_have_sentences_without_notation(first):
    choose = random.Random(first).choice
    for name in OF_RAFT[first::2]:
        model = load(name).model()
        way, state = [], make_initial_state(model)
        while len(way) < 12 and (possible := [*generate_successors(model, state)]):
            way.append(choose(possible))
            state = way[-1][1]
        for step in recorded.narrate_path(model, way):
            assert step.sentence.startswith((f"{step.actor} ", "the network ")), name
            assert "panics" in step.sentence or not ("Msg" in step.sentence or "State" in step.sentence), name
