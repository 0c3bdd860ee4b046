"""The requests of `record etcd --format etcd-answers`: odd traffic with hashes, which fills the quota and raises each alarm.

They stop all writes and delete all keys, so they go only to a server that we have started. They have only values that etcd's
schema names, and omit the transactions that change a key twice, which can crash a server (findings/README.md). No lease is
short, so no response depends on the speed of the machine.
"""

from collections.abc import Iterator

import msgspec

from kubeproof.conformance.record.etcd.client import JSON
from kubeproof.conformance.record.etcd.traffic import END, SAFE_TTL_S, MethodAndRequest, OddTraffic
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.convert import convert_request
from kubeproof.impl.store import StoreError, Version
from kubeproof.impl.store.bugs import NO_BUGS, Bugs
from kubeproof.impl.store.validation import MAX_TXN_OPS, Validator

KEY_COUNT = 6
"""An etcd that was built before Go 1.19 keeps the order of ties only in a sorted range of so many keys."""
ALARMS = "NONE", "NOSPACE", "CORRUPT"
MEMBER_IDS = 1, 2
"""3.4 crashes on an alarm with neither a type nor a member (etcd#13084), so 0 is none of them."""
FILLER = "x" * 3000
FILLS_MAX = 2000
"""So many fillers exceed the quota with any size of page. The limit is for a server that has no quota."""


class MaintenanceTraffic(OddTraffic):
    """Traffic in rounds of about 500 requests. Pass each response to `learn`, and an empty one after an error."""

    draws_unnamed_values = False

    def __init__(self, seed: int, version: Version) -> None:
        super().__init__(seed, 0, version)
        self.keys = tuple(self.random.sample(self.keys, KEY_COUNT))
        self._kinds["HashKV"] = (8, self._draw_hash)
        self._kinds["Alarm"] = (3, self._draw_harmless_alarm)
        self._compactions: list[int] = []
        """The revisions of the requested compactions, including those that have failed."""
        self._response: JSON = {}
        self._requests = self._generate_rounds()

    def generate_request(self) -> MethodAndRequest:
        op, req = next(self._requests)
        if op == "Compact":
            self._compactions.append(req["revision"])
        return op, req

    def learn(self, resp: JSON) -> None:
        super().learn(resp)
        self._response = resp

    def make_grant(self) -> JSON:
        req = super().make_grant()
        return req if req["TTL"] >= SAFE_TTL_S else self.make_grant()

    def _generate_rounds(self) -> Iterator[MethodAndRequest]:
        """Never raise two types of alarm together: before 3.6, the last change of any alarm decides what is refused."""
        while True:
            yield from self._draw_requests(150)
            yield from self._fill_quota()
            yield from self._draw_requests(60)
            yield from self._disarm()
            yield from self._draw_requests(30)
            yield from self._free_space()
            for alarm in self.random.sample(ALARMS, len(ALARMS)):
                yield from self._disarm()
                yield "Alarm", {"action": "ACTIVATE", "memberID": self.random.choice(MEMBER_IDS), "alarm": alarm}
                yield from self._draw_requests(40)
            yield from self._disarm()

    def _draw_requests(self, count: int) -> Iterator[MethodAndRequest]:
        for _ in range(count):
            op, req = super().generate_request()
            if op != "Txn" or not may_change_a_key_twice(req):
                yield op, req

    def _fill_quota(self) -> Iterator[MethodAndRequest]:
        """Write until even a small value is refused. The last ones are small, so that the file can grow beyond the quota."""
        for value in (FILLER, FILLER[:100]):
            yield from self._disarm()
            for _ in range(FILLS_MAX):
                yield "Put", {"key": self.random.choice(self.keys), "value": value}
                if not self._response:
                    break

    def _free_space(self) -> Iterator[MethodAndRequest]:
        """Do what etcd's guide to maintenance advises, after deleting all leases and keys."""
        while self.leases:
            yield "LeaseRevoke", {"ID": self.leases.pop()}
        yield "DeleteRange", {"key": "\0", "range_end": END}
        yield "Compact", {"revision": self.revision, "physical": True}
        yield "Defragment", {}

    def _disarm(self) -> Iterator[MethodAndRequest]:
        yield "Alarm", {}
        for alarm in sorted(self._response.get("alarms", ()), key=str):
            yield "Alarm", {"action": "DEACTIVATE", **alarm}

    def _draw_harmless_alarm(self) -> JSON:
        action = self.random.choice(("GET", "DEACTIVATE"))
        return {"action": action, "memberID": self.random.choice(MEMBER_IDS), "alarm": self.random.choice(ALARMS)}

    def _draw_hash(self) -> JSON:
        revision = self.random.choice((0, self.draw_past_revision(), self.random.choice(self._compactions[-12:] or [0])))
        # The releases of 3.4 disagree on whether the revision of the last compaction can be hashed.
        return {} if self._version is Version.V3_4 and revision in self._compactions else {"revision": revision}


def may_change_a_key_twice(txn: JSON) -> bool:
    """Whether a transaction has a duplicate key that etcd overlooks (etcd#22445, etcd#16380)."""
    return _is_valid(txn, Bugs(open_range_not_seen=True)) and not _is_valid(txn, NO_BUGS)


def _is_valid(txn: JSON, bugs: Bugs) -> bool:
    try:
        Validator(max(Version), MAX_TXN_OPS, bugs).check(convert_request(msgspec.convert({"req": txn}, recorded.Txn)))
    except StoreError:
        return False
    return True
