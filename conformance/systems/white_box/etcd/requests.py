"""Generates the requests of clients and administrators for the randomized tests of etcd (cluster.py, server.py).

They cover writes, reads, leases, membership changes and maintenance. They are chosen with the committed state in view, so that
they mostly name existing leases and members. They often conflict, and some must be rejected.
"""

from collections.abc import Callable
from itertools import count

from kubeproof.conformance.systems.white_box.etcd.history import History, State
from kubeproof.impl.etcd import requests as cluster
from kubeproof.impl.etcd.requests import AlarmAction, AlarmRequest, AlarmType, Request
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import requests as store

KEYS = b"a", b"b", b"c"
EVERYTHING = store.RangeRequest(b"\0", store.FROM_KEY)
URLS = tuple(f"https://peer-{number}" for number in range(1, 8))
MIXES = (5, 3, 2, 0, 1), (2, 1, 8, 0, 0), (1, 1, 0, 8, 1), (3, 2, 3, 2, 2)
"""The weights of writes, reads, leases, membership changes and maintenance."""
INVALID = store.TxnRequest((), (store.PutRequest(b"a"), store.PutRequest(b"a")))
"""A request that must be rejected before consensus."""
MEMBERS_MAX = 5
UNKNOWN_MEMBER = 99
"""An id that no member has."""
KEPT = 1
"""The member that is not removed, so that a voter remains."""


class Requests:
    """The generator of one execution. It uses one of MIXES throughout, so that it gets deep into one topic."""

    def __init__(self, stream: Stream, history: History) -> None:
        self._stream = stream
        self._history = history
        self._numbers = count(1)
        self._urls = URLS[-1:]
        kinds = self._draw_write, self._draw_read, self._draw_lease_request, self._draw_membership_change, self._draw_maintenance
        weights = stream.choose(MIXES)
        self._kinds: list[Callable[[State], Request]] = [
            kind for kind, weight in zip(kinds, weights, strict=True) for _ in range(weight)
        ]

    def draw(self) -> Request:
        """Return a request that suits the committed state."""
        return self._stream.choose(self._kinds)(self._history.states[-1])

    def _choose(self, *requests: Request) -> Request:
        return self._stream.choose(requests)

    def _draw_put(self, state: State) -> store.PutRequest:
        lease = self._stream.choose([0, *(granted.id for granted in state.content.leases)])
        return store.PutRequest(self._stream.choose(KEYS), b"%d" % next(self._numbers), lease, prev_kv=self._stream.chance(0.3))

    def _draw_write(self, state: State) -> Request:
        stream = self._stream
        content = state.content
        if stream.chance(len(content.events) / 30):
            return store.CompactionRequest(content.revision - stream.below(3), physical=stream.chance(0.5))
        key = stream.choose(KEYS)
        put = self._draw_put(state)
        delete = store.DeleteRangeRequest(key, stream.choose((b"", b"d")))
        exists = store.Compare(store.CompareResult.GREATER, key=key)
        both = store.TxnRequest((), (put._replace(key=b"a"), self._draw_put(state)._replace(key=b"b")))
        either = store.TxnRequest((exists,), (delete,), (store.TxnRequest((), (put,)), EVERYTHING))
        return self._choose(put, put, put, delete, both, either, INVALID)

    def _draw_read(self, _state: State) -> Request:
        local = EVERYTHING._replace(serializable=True)
        mixed = store.TxnRequest((), (local, EVERYTHING)), store.TxnRequest((), (local,), (EVERYTHING,))
        return self._choose(EVERYTHING, EVERYTHING, local, *mixed, cluster.MemberListRequest(linearizable=True))

    def _draw_lease_request(self, state: State) -> Request:
        stream = self._stream
        leases = state.content.leases
        if not stream.chance(len(leases) / 2.2):
            return store.LeaseGrantRequest(stream.choose((1, 2, 4, 7)), next(self._numbers))
        id_ = stream.choose(leases).id
        return self._choose(
            *[store.LeaseKeepAliveRequest(id_)] * 4, store.LeaseTimeToLiveRequest(id_), store.LeaseRevokeRequest(id_)
        )

    def _draw_membership_change(self, state: State) -> Request:
        stream = self._stream
        ids = [member.id for member in state.members]
        if stream.chance(0.7):  # otherwise an added member may get the id of the one before
            self._urls = tuple(stream.shuffled(URLS)[: stream.between(1, 2)])
        if not stream.chance(len(ids) / MEMBERS_MAX):
            return cluster.MemberAddRequest(self._urls, is_learner=stream.chance(0.6))
        id_ = stream.choose([*ids, *state.conf_state.learners * 3, *state.removed[-1:], UNKNOWN_MEMBER])
        remove = [] if id_ == KEPT else [cluster.MemberRemoveRequest(id_)]
        return self._choose(*remove, cluster.MemberPromoteRequest(id_), cluster.MemberUpdateRequest(id_, self._urls))

    def _draw_maintenance(self, state: State) -> Request:
        stream = self._stream
        if state.alarms and stream.chance(0.7):
            return AlarmRequest(AlarmAction.DEACTIVATE, *stream.choose(state.alarms))
        kind = stream.choose((AlarmType.NOSPACE, AlarmType.CORRUPT))
        alarm = AlarmRequest(stream.choose([*AlarmAction]), stream.between(1, 2), kind)
        move = cluster.MoveLeaderRequest(stream.choose([*(member.id for member in state.members), UNKNOWN_MEMBER]))
        return self._choose(alarm, move, move, cluster.DefragmentRequest())
