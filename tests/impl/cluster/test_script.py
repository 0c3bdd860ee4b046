"""A script selects messages, and controls clocks and disks."""

import pytest

from kubeproof.impl.raft.types import MessageType
from tests.impl.cluster.scripts import THREE, commit, notes, script


@pytest.mark.parametrize(
    ("which", "count"),
    [
        ({}, 5),
        ({"to": 2}, 2),
        ({"from_": 3}, 1),
        ({"type_": MessageType.MsgApp}, 2),
        ({"where": lambda message: message.entries}, 3),
        ({"to": 2, "type_": MessageType.MsgApp}, 1),
    ],
)
def test_messages_are_selected_by_all_given_keys(which, count):
    made = script()
    made.tick(1, 1)
    made.member(1).propose(b"a")
    made.member(3).propose(b"b")
    assert made.duplicate(**which) == count
    assert made.drop(**which) == 2 * count


def test_only_messages_among_the_given_members_are_settled():
    made = script()
    made.member(3).propose(b"a")
    made.tick(1, 1)
    made.settle(1, 2)
    assert [(held.sender, held.receiver) for held in made.network.held] == [(3, 1), (1, 3)]


def test_timeouts_lead_to_a_new_leader():
    made = script(apply_ms=(1, 1))
    made.crash(1)
    for _ in range(4):
        made.pass_timeout()
    assert made.cluster.leader().applied == 5


def test_a_disk_is_held_until_its_release_or_a_restart():
    made = script()
    made.hold_disk(2)
    made.hold_disk(3)
    made.release_disk(2)
    made.crash(3)
    made.restart(3)
    commit(made, b"a")
    assert [notes(made).applied(id_) for id_ in THREE] == [["a"]] * 3
