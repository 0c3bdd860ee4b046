"""The randomized test of one server (server.py) at the ends of its ranges, which ordinary requests seldom reach.

The quota is so small that the backend is often full, and each kind of request meets it, alone and within transactions. Leases
have ids of either sign and of any width, which must survive restarts, snapshots and backups.
"""

from dataclasses import replace
from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules, server
from kubeproof.conformance.systems.white_box.etcd.history import State, count_quota_bytes
from kubeproof.conformance.systems.white_box.etcd.requests import EVERYTHING, KEYS, Requests
from kubeproof.conformance.systems.white_box.etcd.settings import draw_server_options
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.etcd.errors import ErrNoSpace
from kubeproof.impl.etcd.requests import Request
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import StoreError
from kubeproof.impl.store import requests as store

RULES = (*server.RULES, rules.ROOM)
SITUATIONS = (rules.A_FULL_BACKEND,)
QUOTAS_BYTES = 600, 1200
"""They have room for two records, or for four."""
ID_OFFSETS = 0, 2**31, 2**32, 2**63 - 2**20
"""The id of a lease is any int64 but 0 (etcd api/etcdserverpb/rpc.proto)."""


class ExtremeRequests(Requests):
    """A generator that adds transactions without a put, and spreads the ids of leases over their whole range."""

    def _draw_write(self, state: State) -> Request:
        stream = self._stream
        if stream.chance(0.6):
            return super()._draw_write(state)
        delete = store.DeleteRangeRequest(stream.choose(KEYS))
        branches = (), (delete,), (EVERYTHING, delete), (store.TxnRequest((), (delete,)),)
        exists = store.Compare(store.CompareResult.GREATER, key=delete.key)
        return store.TxnRequest((exists,), stream.choose(branches[1:]), stream.choose(branches))

    def _draw_lease_request(self, state: State) -> Request:
        request = super()._draw_lease_request(state)
        if isinstance(request, store.LeaseGrantRequest):
            return request._replace(id=self._stream.choose((1, -1)) * (self._stream.choose(ID_OFFSETS) + request.id))
        return request


class ExtremeServer(server.Server):
    """One execution of the test."""

    def __init__(self, monitor: Monitor, stream: Stream) -> None:
        super().__init__(monitor, stream, replace(draw_server_options(stream), quota_bytes=stream.choose(QUOTAS_BYTES)))
        self._requests = ExtremeRequests(stream, self._history)

    def _check_response(self, id_: int, response: Any) -> None:
        request = self._history.sent[id_]
        if not count_quota_bytes(request):
            self._monitor.require(rules.ROOM, not isinstance(response, ErrNoSpace), f"{request} fails for lack of space")
            self._monitor.witness(rules.A_FULL_BACKEND, not isinstance(response, StoreError) and not self._fits_quota(request))
        super()._check_response(id_, response)
