"""Each bug of an application changes what a member does. Those of its storage are in test_stable_store.py."""

import pytest

from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType
from tests.impl.cluster.scripts import THREE, converge, script, served

REMOVAL = ConfChange(type=ConfChangeType.ConfChangeRemoveNode, node_id=3)


def list_voters(made):
    return [made.member(id_).conf_state.voters for id_ in THREE]


def test_only_the_removed_member_applies_its_removal():
    made = script("removal_not_applied")
    made.member(1).propose_conf_change(REMOVAL)
    converge(made)
    assert list_voters(made) == [THREE, THREE, (1, 2)]


def test_a_leader_applies_a_change_that_is_not_committed():
    made = script("conf_change_applied_when_proposed")
    made.member(1).propose_conf_change(REMOVAL)
    assert list_voters(made) == [(1, 2), THREE, THREE]


def test_a_read_is_served_without_a_quorum():
    made = script("read_served_locally")
    made.member(2).read(b"r")
    assert served(made) == [(2, {"id": "r", "index": 4})]


@pytest.mark.parametrize(("bugs", "id_"), [((), 4), (("removed_id_used_again",), 2)])
def test_the_id_of_a_replacement(bugs, id_):
    assert script(*bugs).cluster.replacement_id(2) == id_
