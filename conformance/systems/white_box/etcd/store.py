"""A randomized test of the reference's key-value store (impl/store) against a plain dictionary.

The other tests of this folder use three keys. This one has thousands, so that the store's index splits into several chunks. It
puts and deletes ranges, lets leases expire, and crashes the store. After each step, it reads a random range and compares it.
"""

from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import Options, Server, requests

RULES = (rules.KEYS,)
SITUATIONS = rules.MANY_KEYS, rules.AN_EXPIRY
OPTIONS = Options(checkpoint_interval_ms=1000)
KEYS_MAX = 4000
TTL_S = 4
RUN = 60
"""The number of consecutive keys in one put. It is so small that the index inserts them one by one."""


class Store:
    """An execution. `_lease_of` has all keys; `_ends_ms` the earliest and the latest time at which each lease may expire."""

    def __init__(self, monitor: Monitor, stream: Stream) -> None:
        self._monitor = monitor
        self._stream = stream
        self._now_ms = 0
        self._server = Server.alone(OPTIONS)
        self._lease_of: dict[bytes, int] = {}
        self._ends_ms: dict[int, tuple[int, int]] = {}
        self._events = [*[self._put] * 20, *[self._tick, self._renew] * 4, self._grant, self._grant, self._delete, self._restart]

    def step(self) -> None:
        """Take a random step, then read a random range."""
        self._stream.choose(self._events)()
        key, end = self._draw_range()
        got = [(pair.key, pair.lease) for pair in self._send(requests.RangeRequest(key, end)).kvs]
        wrong = sorted(set(got) ^ {item for item in self._lease_of.items() if key <= item[0] < end})[:3]
        self._monitor.require(rules.KEYS, not wrong, f"the range from {key!r} to {end!r} is wrong about {wrong}")
        self._monitor.require(rules.KEYS, got == sorted(set(got)), f"the range from {key!r} to {end!r} is out of order")
        self._monitor.witness(rules.MANY_KEYS, len(self._lease_of) > 2048)

    def _send(self, request: requests.Request) -> Any:
        return self._server.answer(request, self._now_ms)

    def _draw_range(self) -> tuple[bytes, bytes]:
        first = self._stream.below(KEYS_MAX)
        return b"%04d" % first, b"%04d" % (first + self._stream.between(1, KEYS_MAX // 2))

    def _put(self) -> None:
        first = self._stream.below(KEYS_MAX)
        lease = self._stream.choose([0, *self._ends_ms]) if self._stream.chance(0.2) else 0
        self._monitor.step("a client", f"puts {RUN} keys from {first:04} on with lease {lease}")
        keys = [b"%04d" % number for number in range(first, first + RUN)]
        self._send(requests.TxnRequest((), tuple(requests.PutRequest(key, b"", lease) for key in keys)))
        self._lease_of |= dict.fromkeys(keys, lease)

    def _delete(self) -> None:
        key, end = self._draw_range()
        self._monitor.step("a client", f"deletes the keys from {key!r} to {end!r}, and compacts")
        self._send(requests.DeleteRangeRequest(key, end))
        self._send(requests.CompactionRequest(self._send(requests.PutRequest(b"other")).header.revision))
        self._lease_of = {stored: lease for stored, lease in self._lease_of.items() if not key <= stored < end}

    def _grant(self) -> None:
        self._monitor.step("a client", "is granted a lease")
        self._extend(self._send(requests.LeaseGrantRequest(TTL_S)).id)

    def _renew(self) -> None:
        if self._ends_ms:
            lease = self._stream.choose([*self._ends_ms])
            self._now_ms += 500  # it may expire before the next tick
            self._monitor.step("a client", f"renews lease {lease} at {self._now_ms} ms")
            lives = self._send(requests.LeaseKeepAliveRequest(lease)).ttl > 0
            self._check_lease(lease, lives=lives)
            if lives:
                self._extend(lease)

    def _tick(self) -> None:
        self._now_ms += 1000
        self._monitor.step("the server", f"ticks at {self._now_ms} ms")
        self._server.tick(self._now_ms)
        living = {status.id for status in self._send(requests.LeaseLeasesRequest()).leases}
        for lease in [*self._ends_ms]:
            self._check_lease(lease, lives=lease in living)

    def _restart(self) -> None:
        self._monitor.step("the server", "commits, writes more, crashes and restarts")
        backend = self._server.backend
        backend.commit()
        self._send(requests.DeleteRangeRequest(*self._draw_range()))
        for lease in self._ends_ms:
            self._send(requests.LeaseRevokeRequest(lease))
        backend.crash()
        self._server = Server.alone(OPTIONS, backend, self._now_ms)
        latest = self._now_ms + 1000 * TTL_S + OPTIONS.election_timeout_ms
        self._ends_ms = {lease: (earliest, latest) for lease, (earliest, _) in self._ends_ms.items()}

    def _extend(self, lease: int) -> None:
        end_ms = self._now_ms + 1000 * TTL_S
        self._ends_ms[lease] = end_ms, end_ms

    def _check_lease(self, lease: int, *, lives: bool) -> None:
        earliest, latest = self._ends_ms[lease]
        if lives:
            self._monitor.require(rules.KEYS, self._now_ms < latest, f"lease {lease} lives beyond {latest} ms")
        else:
            self._monitor.require(rules.KEYS, self._now_ms >= earliest, f"lease {lease} has ended before {earliest} ms")
            self._monitor.witness(rules.AN_EXPIRY)
            del self._ends_ms[lease]
            self._lease_of = {key: its_lease for key, its_lease in self._lease_of.items() if its_lease != lease}
