"""A member that is exported and restored at any step goes on like the original."""

import pytest

from kubeproof.impl.etcd.member import Member
from kubeproof.impl.etcd.requests import MemberRemoveRequest, StatusRequest
from kubeproof.impl.store.requests import CompactionRequest, LeaseGrantRequest, LeaseKeepAliveRequest, PutRequest, RangeRequest
from tests.impl.etcd.cluster import Cluster, options

PUT = PutRequest(b"a", b"1")


class Stepping(Cluster):
    """Takes single steps. If it `restores`, it replaces a member by a copy after each."""

    def __init__(self, settings, *, restores):
        self.restores = False
        self.sent = []
        super().__init__(3, settings)
        self.restores = restores

    def settle(self):
        while sum(map(self.step, self.members)):
            pass

    def step(self, id_):
        member = self.members[id_]
        has_worked = member.step(self.now_ms) or member.apply_next(self.now_ms)
        self.answers |= {(id_, answer.id): answer.answer for answer in member.take_answers()}
        messages = member.take_messages()
        self.sent += messages
        for message in messages:
            self._carry(message)
        if self.restores and has_worked:
            state = member.export(self.now_ms)
            self.members[id_] = Member.restore(id_, self.options, state, self.now_ms, lambda ticks: ticks)
            assert self.members[id_].export(self.now_ms) == state
        return has_worked or bool(messages)


def play(cluster):
    cluster.now_ms += 1000
    cluster.cut(3)
    cluster.begin(3, RangeRequest(b"a"))
    for request in (PUT, PUT, LeaseGrantRequest(10, 5), LeaseKeepAliveRequest(5), CompactionRequest(3, physical=True)):
        cluster.ask(2, request)
    cluster.join()
    cluster.ticks(1)
    cluster.ask(3, StatusRequest())
    cluster.ask(3, MemberRemoveRequest(3))
    assert [member.server.kv.store.revision for member in cluster.members.values()] == [3, 3, 3]
    return cluster.sent, repr(cluster.answers), [member.export(cluster.now_ms) for member in cluster.members.values()]


@pytest.mark.parametrize("setting", ["applies_apart", "syncs_in_parallel"])
def test_a_cluster_of_copies_does_the_same(setting):
    settings = options(snapshot_count=3, catch_up_entries=0, **{setting: True})
    assert play(Stepping(settings, restores=True)) == play(Stepping(settings, restores=False))


def test_an_exported_state_has_relative_times():
    cluster = Cluster(3)
    cluster.cut(3)
    cluster.begin(3, RangeRequest(b"a"))
    state = cluster.members[3].export(100).server
    [(_, waiting)] = state.waits.waiting
    assert {waiting.since_ms, state.reads.round.begun_ms, state.reads.round.sent_ms, state.leadership.since_ms} == {-100}
    assert waiting.deadline_ms == 6900
