"""A randomized test of the compares of the reference's transactions (impl/store) against a plain dictionary.

The explorations of the store compare only the mod revision of one key. Here a transaction has several compares, of any field
and relation, on single keys and on ranges, and may be nested in another that has already written.
"""

import operator
from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import KeyValue, Server, requests
from kubeproof.impl.store.requests import Compare, CompareResult, CompareTarget, TxnRequest

RULES = rules.COMPARES, rules.KEYS
KEYS = b"a", b"b", b"c"
END = b"d"
VALUES = b"", b"x", b"y"
LEASES = 0, 1, 2
RELATIONS = {
    CompareResult.EQUAL: operator.eq,
    CompareResult.NOT_EQUAL: operator.ne,
    CompareResult.GREATER: operator.gt,
    CompareResult.LESS: operator.lt,
}
FIELDS = {
    CompareTarget.VALUE: "value",
    CompareTarget.VERSION: "version",
    CompareTarget.CREATE: "create_revision",
    CompareTarget.MOD: "mod_revision",
    CompareTarget.LEASE: "lease",
}
"""The field of each target, which has the same name in a compare and in a pair."""


class Transactions:
    """An execution. `_pairs` and `_revision` are what the store must have."""

    def __init__(self, monitor: Monitor, stream: Stream) -> None:
        self._monitor = monitor
        self._stream = stream
        self._server = Server.alone()
        self._pairs: dict[bytes, KeyValue] = {}
        self._revision = 1
        for lease in LEASES[1:]:
            self._send(requests.LeaseGrantRequest(10, lease))

    def step(self) -> None:
        """Send a transaction that puts one key and, depending on its compares, puts or deletes another."""
        stream = self._stream
        first, second, _ = stream.shuffled(KEYS)
        compares = tuple([self._draw_compare() for _ in range(stream.between(1, 2))])
        puts = [requests.PutRequest(key, stream.choose(VALUES), stream.choose(LEASES)) for key in (first, second)]
        request = TxnRequest(compares, (puts[1],), (requests.DeleteRangeRequest(second),))
        is_nested = stream.chance(0.5)
        if is_nested:
            request = TxnRequest((), (puts[0], request))
        self._monitor.step("a client", f"sends {request}")
        succeeds = all(map(self._holds, compares))
        response = self._send(request)
        got = response.responses[1] if is_nested else response
        self._monitor.expect(rules.COMPARES, "whether the compares succeed", got.succeeded, succeeds)
        self._revision += is_nested or succeeds or second in self._pairs
        if is_nested:
            self._put(puts[0])
        if succeeds:
            self._put(puts[1])
        else:
            self._pairs.pop(second, None)
        stored = list(self._send(requests.RangeRequest(KEYS[0], END)).kvs)
        self._monitor.expect(rules.KEYS, "the keys", stored, sorted(self._pairs.values()))

    def _send(self, request: requests.Request) -> Any:
        return self._server.answer(request, 0)

    def _draw_compare(self) -> Compare:
        """Draw a compare with a value that some key has, or that a missing key has."""
        stream = self._stream
        target = stream.choose([*FIELDS])
        given = {FIELDS[target]: getattr(stream.choose([KeyValue(b""), *self._pairs.values()]), FIELDS[target])}
        return Compare(stream.choose([*RELATIONS]), target, stream.choose(KEYS), range_end=stream.choose((b"", END)), **given)

    def _holds(self, compare: Compare) -> bool:
        """Without a key in its range, a compare of the value fails, and any other one reads 0."""
        pairs = [pair for key, pair in self._pairs.items() if key == compare.key or compare.key < key < compare.range_end]
        if not pairs and compare.target is CompareTarget.VALUE:
            return False
        field = FIELDS[CompareTarget(compare.target)]
        relation = RELATIONS[CompareResult(compare.result)]
        return all(relation(getattr(pair, field), getattr(compare, field)) for pair in pairs or [KeyValue(b"")])

    def _put(self, put: requests.PutRequest) -> None:
        before = self._pairs.get(put.key, KeyValue(put.key, self._revision))
        self._pairs[put.key] = before._replace(
            mod_revision=self._revision, version=before.version + 1, value=put.value, lease=put.lease
        )
