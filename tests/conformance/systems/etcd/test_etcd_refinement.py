"""The steps of whole members of etcd are steps of Raft's specification, unless their write-ahead log loses something."""

import pytest

from kubeproof.conformance.scenarios.refine import refine
from kubeproof.conformance.systems.etcd.model import model
from kubeproof.conformance.systems.etcd.refinement.raft import RAFT
from kubeproof.impl.etcd import member
from tests.conformance.refinement.steps import explored


def find_reasons():
    cluster = model(members=2, terms=3, candidates=1, proposals=0, crashes=1, messages=2)
    return {(each.why.action, each.why.reason) for each in refine(RAFT, *explored(cluster)).refused}


def test_a_vote_that_is_not_synced_is_rejected(monkeypatch):
    assert find_reasons() == set()
    sync = member._DOES[member.Phase.SYNC]
    monkeypatch.setitem(member._DOES, member.Phase.SYNC, lambda own, ready, now: not ready.entries or sync(own, ready, now))
    assert ("restart", "current") in find_reasons()


def test_the_replayed_election_ends_where_the_search_starts():
    cluster = model(members=3)
    reading = RAFT.read(cluster, [])
    last_steps = {step[0]: step for step in reading.prepared}
    assert len(last_steps) == 3
    for component, _, cause, step in last_steps.values():
        joint = reading.abstract((component, cluster.system.first[component], cause, step))
        assert joint.before.content() == joint.after.content()


@pytest.mark.parametrize("feature", ["learners", "stepwise", "snapshot_count"])
def test_what_the_mapping_does_not_cover_is_named(feature):
    assert RAFT.leaves_out(model(members=2, **{feature: 1})) == [feature]
