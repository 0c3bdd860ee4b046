"""An administrator changes the membership and the leader, and never breaks a rule of Raft."""

import pytest

from kubeproof.impl.cluster import operations
from kubeproof.impl.cluster.operations import Operator
from kubeproof.impl.raft.types import ConfState, EntryType
from tests.impl.choices import Choices
from tests.impl.cluster.scripts import THREE, converge, script

# An administrator chooses the number of changes, the kind of each, and the transition.
ONE, TWO = 0, 3
ADD, DEMOTE, REMOVE = range(3)
EXPLICIT = 2


def change(made, operator, *picks, is_simple=False):
    """Change the members from the last to the first. The last is a new one."""
    choices = Choices(*picks, is_lucky=is_simple)
    choices.shuffled = lambda items: items[::-1]
    operator.change_membership(choices)
    converge(made)
    made.tick(1, 1)
    converge(made)
    return made.member(1).conf_state


def list_retired(made):
    return [id_ for id_, member in made.cluster.members.items() if member.retired]


@pytest.mark.parametrize(
    ("picks", "expected"),
    [
        ((ONE, ADD), ConfState(voters=(1, 2, 3, 4))),
        ((ONE, DEMOTE), ConfState(voters=THREE, learners=(4,))),
        ((TWO, ADD, REMOVE), ConfState(voters=(1, 2, 4))),
        ((TWO, DEMOTE, DEMOTE), ConfState(voters=(1, 2), learners=(3, 4))),
        pytest.param((-1, DEMOTE, REMOVE, REMOVE), ConfState(voters=(1, 2), learners=(4,)), id="two voters stay"),
        ((-1, ADD, ADD, REMOVE), ConfState(voters=(1, 3, 4))),
    ],
)
def test_a_change_reaches_the_new_member(picks, expected):
    made = script()
    assert change(made, Operator(made.cluster), *picks) == expected
    assert made.member(4).conf_state == expected


@pytest.mark.parametrize(
    ("number", "is_simple", "type_"),
    [(ONE, True, EntryType.EntryConfChange), (ONE, False, EntryType.EntryConfChangeV2), (TWO, True, EntryType.EntryConfChangeV2)],
)
def test_only_a_single_change_may_have_the_old_format(number, is_simple, type_):
    made = script()
    Operator(made.cluster).change_membership(Choices(number, is_lucky=is_simple))
    assert made.network.held[0].message.entries[0].type is type_


def test_a_member_is_stopped_when_all_voters_have_stored_that_it_has_left():
    made = script()
    operator = Operator(made.cluster)
    assert change(made, operator, TWO, ADD, REMOVE, EXPLICIT).voters_outgoing == THREE
    assert change(made, operator) == ConfState(voters=(1, 2, 4))
    made.cluster.add(5).start()
    operator.stop_removed()
    assert list_retired(made) == []
    operator.stop_removed()
    assert list_retired(made) == [3]


def test_a_new_member_is_started_only_if_none_is_idle_and_there_are_few(monkeypatch):
    monkeypatch.setattr(operations, "MEMBERS_MAX", 5)
    made = script()
    operator = Operator(made.cluster)
    for _ in range(2):
        operator.change_membership(Choices())
        converge(made)
    assert [*made.cluster.members] == [1, 2, 3, 4]
    for _ in range(3):
        change(made, operator)
    assert made.member(1).conf_state.voters == (1, 2, 3, 4, 5)


def test_the_leadership_is_transferred_or_forgotten():
    made = script()
    operator = Operator(made.cluster)
    operator.move_leader(Choices(1))
    converge(made)
    assert made.cluster.leader().id == 2
    operator.move_leader(Choices(2, is_lucky=True))
    assert [made.member(id_).propose(b"a") for id_ in THREE] == [True, True, False]
