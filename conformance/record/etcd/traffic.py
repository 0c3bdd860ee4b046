"""Generates a random etcd workload: puts, ranges, deletions, transactions, compactions and lease requests.

`Traffic` is the ordinary workload of `kubeproof record etcd`. `OddTraffic` adds invalid requests and edge cases, for
differential testing, and `TimedTraffic` adds what only a concurrent history can check. Requests are in the JSON format of
store/recorded_responses/recorded.py, and depend only on the seed and on earlier responses.

Two restrictions keep the responses to the first two deterministic. No lease ever expires: TTLs are at least 10^6 s, and a
shorter lease is revoked by the next request. And there are at most 12 keys, because up to that number etcd's sort is stable
(Go's sort.Sort uses insertion sort).
"""

import re
from collections.abc import Callable
from random import Random

from kubeproof.conformance.record.etcd.client import JSON
from kubeproof.impl.store.versions import Version

MethodAndRequest = tuple[str, JSON]

END = "\0"
KEYS = ("a", "b", "c", "d", "e", "aa", "ab")
ODD_KEYS = ("\0", "\0\0", "a\0", "\xff", "\xff\xff")
LEASED_KEYS = ("A", "B", "C", "D")
"""They sort before the others, so no request overwrites or deletes them before their leases end."""
COMPARE_TARGETS = (
    ("VERSION", "version"),
    ("CREATE", "create_revision"),
    ("MOD", "mod_revision"),
    ("VALUE", "value"),
    ("LEASE", "lease"),
)
SHORT_TTL_S = 1
SAFE_TTL_S = 10**6
"""A lease with at least this TTL cannot expire during a recording."""


def parse_release(server: str) -> tuple[int, ...]:
    """Return the major and the minor number of a version."""
    return tuple(map(int, re.findall(r"\d+", server)[:2]))


class Traffic:
    """Generates the requests of one client, and never writes a value twice. Pass each response to `learn`.

    It omits requests that make the members of known releases diverge: reads of past revisions within a transaction
    (etcd#18667), and nested transactions that change a key twice (etcd#16380).
    """

    keys: tuple[str, ...] = KEYS
    depth = 0
    """The depth to which transactions are nested."""

    def __init__(self, seed: int, client: int) -> None:
        self.random = Random(f"{seed}/{client}")
        self._client = client
        self._count = 0
        self.revision = 1
        self.leases: list[int] = []
        self._kinds: dict[str, tuple[int, Callable[[], JSON]]] = {
            "Put": (30, self.draw_put),
            "DeleteRange": (8, self.draw_delete),
            "Range": (25, self.draw_range_at_any_revision),
            "Txn": (20, lambda: self.draw_txn(self.depth)),
            "Compact": (2, self.draw_compaction),
            "LeaseGrant": (4, self.make_grant),
            "LeaseRevoke": (2, self.draw_revoke),
            "LeaseKeepAlive": (3, lambda: {"ID": self.draw_lease()}),
            "LeaseTimeToLive": (3, self.draw_time_to_live),
            "LeaseLeases": (1, dict),
        }

    def generate_request(self) -> MethodAndRequest:
        """Return the next request with its method."""
        weights = [weight for weight, _ in self._kinds.values()]
        op = self.random.choices(list(self._kinds), weights)[0]
        return op, self._kinds[op][1]()

    def learn(self, resp: JSON) -> None:
        """Remember the current revision and the lease that a response contains."""
        self.revision = max(self.revision, resp.get("header", {}).get("revision", 0))
        if "ID" in resp and resp.get("TTL", 0) >= SAFE_TTL_S and resp["ID"] not in self.leases:
            self.leases.append(resp["ID"])

    # parts of requests

    def draw_chance(self, percent: int) -> bool:
        return self.random.randrange(100) < percent

    def draw_key(self) -> str:
        return self.random.choice(self.keys)

    def make_unique_value(self) -> str:
        self._count += 1
        return f"{self._client}-{self._count}"

    def draw_lease(self) -> int:
        return self.random.choice(self.leases) if self.leases else 0

    def draw_key_range(self) -> JSON:
        """Return a single key, a range of keys, or a range without an upper end."""
        one, other = sorted((self.draw_key(), self.draw_key()))
        ends = (None, None, other, END)
        end = self.random.choice(ends)
        return {"key": one} if end is None else {"key": one, "range_end": end}

    def draw_past_revision(self) -> int:
        return max(1, self.revision - self.random.randrange(30))

    # requests

    def draw_put(self) -> JSON:
        req: JSON = {"key": self.draw_key(), "value": self.make_unique_value()}
        if self.draw_chance(20) and (lease := self.draw_lease()):
            req["lease"] = lease
        if self.draw_chance(40):
            req["prev_kv"] = True
        return req

    def draw_delete(self) -> JSON:
        req = self.draw_key_range() if self.draw_chance(30) else {"key": self.draw_key()}
        return req | {"prev_kv": True} if self.draw_chance(50) else req

    def draw_range_at_any_revision(self) -> JSON:
        """Return a range request, which sometimes reads a past revision."""
        return self.draw_range() | ({"revision": self.draw_past_revision()} if self.draw_chance(20) else {})

    def draw_range(self) -> JSON:
        req = self.draw_key_range()
        if self.draw_chance(30):
            req["limit"] = self.random.randrange(1, 5)
        if self.draw_chance(30):
            req["sort_order"] = self.random.choice(("ASCEND", "DESCEND"))
            req["sort_target"] = self.random.choice(("KEY", "VERSION", "CREATE", "MOD", "VALUE"))
        if self.draw_chance(10):
            req[self.random.choice(("min", "max")) + self.random.choice(("_mod_revision", "_create_revision"))] = (
                self.draw_past_revision()
            )
        for flag in ("keys_only", "count_only"):
            if self.draw_chance(10):
                req[flag] = True
        return req

    def draw_compare(self) -> JSON:
        target, field = self.random.choice(COMPARE_TARGETS)
        operands = {"version": self.random.randrange(4), "value": f"{self._client}-{self._count}", "lease": self.draw_lease()}
        req: JSON = {
            "result": self.random.choice(("EQUAL", "GREATER", "LESS", "NOT_EQUAL")),
            "target": target,
            "key": self.draw_key(),
        }
        return req | {field: operands.get(field, self.draw_past_revision())}

    def draw_operation(self, depth: int) -> JSON:
        kind = self.random.choice(("request_put", "request_put", "request_range", "request_delete_range", "request_txn"))
        if kind == "request_put":
            return {kind: self.draw_put()}
        if kind == "request_range":
            return {kind: self.draw_range()}
        if kind == "request_delete_range":
            return {kind: {"key": self.draw_key()}}
        return {kind: self.draw_txn(depth - 1)} if depth else {"request_range": {"key": self.draw_key()}}

    def draw_txn(self, depth: int) -> JSON:
        return {
            "compare": [self.draw_compare() for _ in range(self.random.randrange(3))],
            "success": [self.draw_operation(depth) for _ in range(self.random.randrange(4))],
            "failure": [self.draw_operation(depth) for _ in range(self.random.randrange(3))],
        }

    def draw_compaction(self) -> JSON:
        return {"revision": max(1, self.revision - self.random.randrange(20)), "physical": True}

    def make_grant(self) -> JSON:
        """Return a lease grant with an id, so that a retry after a lost response has no effect. TTLs lie far apart."""
        self._count += 1
        return {"TTL": SAFE_TTL_S + 10_000 * self._count, "ID": 1_000_000 * (self._client + 1) + self._count}

    def draw_revoke(self) -> JSON:
        lease = self.draw_lease()
        if lease in self.leases:
            self.leases.remove(lease)
        return {"ID": lease}

    def draw_time_to_live(self) -> JSON:
        return {"ID": self.draw_lease(), "keys": True}


class TimedTraffic(Traffic):
    """Traffic whose responses depend on time and on the member: leases that expire, and reads without consensus.

    Each client has at most one short lease, with a key of its own. It renews the lease for a while, and then lets it expire.

    The requests suit the `server`'s version.
    """

    def __init__(self, server: str, seed: int, client: int) -> None:
        super().__init__(seed, client)
        self._requested_lease: int | None = None
        self._short_lease = 0
        self._renewals = 0
        self._next: list[MethodAndRequest] = []
        self._has_lease_queries = parse_release(server) >= (3, 3)
        """etcd 3.3 has added the list of leases, and the comparison of a key's lease."""
        if not self._has_lease_queries:
            del self._kinds["LeaseLeases"]

    def generate_request(self) -> MethodAndRequest:
        if self._next:
            return self._next.pop()
        if self._renewals and self.draw_chance(15):
            self._renewals -= 1
            return "LeaseKeepAlive", {"ID": self._short_lease}
        if not self._renewals and self._client < len(LEASED_KEYS) and self.draw_chance(1):
            self._requested_lease = self.make_grant()["ID"]
            return "LeaseGrant", {"TTL": SHORT_TTL_S, "ID": self._requested_lease}
        if self.draw_chance(3):
            return "Range", {"key": "\0", "range_end": END}
        return super().generate_request()

    def learn(self, resp: JSON) -> None:
        super().learn(resp)
        if resp.get("ID", 0) == self._requested_lease:
            self._requested_lease = None
            self._short_lease = resp["ID"]
            self._renewals = self.random.choice((0, 5, 20))
            self._next.append(("Put", {"key": LEASED_KEYS[self._client], "value": self.make_unique_value(), "lease": resp["ID"]}))

    def draw_range_at_any_revision(self) -> JSON:
        if self.draw_chance(10):
            return self.draw_range() | {"serializable": True}
        if self.draw_chance(5):
            return self.draw_range() | {"revision": self.revision + self.random.choice((1, 10, 10_000))}
        return super().draw_range_at_any_revision()

    def draw_compare(self) -> JSON:
        compare = super().draw_compare()
        return compare if self._has_lease_queries or compare["target"] != "LEASE" else self.draw_compare()


class OddTraffic(Traffic):
    """Traffic with many unusual requests: those that are rejected, and those that leave a choice to the server."""

    keys: tuple[str, ...] = KEYS + ODD_KEYS
    depth = 2
    draws_unnamed_values = True
    """Whether enums also get numbers for which etcd's schema has no name."""

    def __init__(self, seed: int, client: int, version: Version) -> None:
        super().__init__(seed, client)
        self._version = version
        self._granted_short: list[int] = []

    def generate_request(self) -> MethodAndRequest:
        if self._granted_short:
            return "LeaseRevoke", {"ID": self._granted_short.pop()}
        return super().generate_request()

    def learn(self, resp: JSON) -> None:
        super().learn(resp)
        if "ID" in resp and 0 < resp.get("TTL", 0) < SAFE_TTL_S:
            self._granted_short.append(resp["ID"])

    def draw_key(self) -> str:
        return "" if self.draw_chance(1) else super().draw_key()

    def draw_key_range(self) -> JSON:
        req = super().draw_key_range()
        return req | {"range_end": self.draw_key()} if self.draw_chance(10) else req  # may lie before the key

    def draw_lease(self) -> int:
        return self.random.choice((0, 1, -1, 2**63 - 1)) if self.draw_chance(10) else super().draw_lease()

    def draw_past_revision(self) -> int:
        return self.random.choice((-1, 0, self.revision + 1, 2**62)) if self.draw_chance(10) else super().draw_past_revision()

    def draw_put(self) -> JSON:
        req = super().draw_put()
        if self.draw_chance(2):
            req["value"] = "x" * self.random.choice((3000, 5000))
        for flag, field in (("ignore_value", "value"), ("ignore_lease", "lease")):
            if self.draw_chance(10):
                req[flag] = True
                if self.draw_chance(80):
                    req.pop(field, None)
        return req

    def draw_range(self) -> JSON:
        req = super().draw_range()
        if self.draw_chance(10):
            req["revision"] = self.draw_past_revision()
        if self.draw_chance(5):
            req["limit"] = self.random.choice((-1, 0, 2**63 - 1))
        if self.draws_unnamed_values and self.draw_chance(4):
            req["sort_order"] = self.random.choice((-1, 3, 7))
        if self.draws_unnamed_values and self.draw_chance(4) and self._version >= Version.V3_6:  # the others panic (etcd#13554)
            req["sort_target"] = self.random.choice((-1, 5, 9))
        return req

    def draw_compare(self) -> JSON:
        req = super().draw_compare()
        if self.draw_chance(20):
            req["range_end"] = self.random.choice((END, self.draw_key()))
        if self.draws_unnamed_values and self.draw_chance(5):
            req["result"] = self.random.choice((-1, 4))
        if self.draw_chance(5):
            req["target"] = self.random.choice((-1, 5, "MOD")) if self.draws_unnamed_values else "MOD"
        if self.draw_chance(5):
            req.pop(self.random.choice(("result", "target", "key")), None)
        return req

    def draw_operation(self, depth: int) -> JSON:
        if self.draw_chance(1):
            return {}
        if self.draw_chance(5):
            return {"request_delete_range": self.draw_key_range()}
        return super().draw_operation(depth)

    def draw_txn(self, depth: int) -> JSON:
        req = super().draw_txn(depth)
        if self.draw_chance(1):
            many = self.random.choice((63, 128, 129))
            req["success"] = [{"request_range": {"key": super(OddTraffic, self).draw_key()}} for _ in range(many)]
        return req

    def draw_compaction(self) -> JSON:
        req = super().draw_compaction()
        return req | {"revision": self.random.choice((-1, 0, self.revision, self.revision + 1))} if self.draw_chance(30) else req

    def make_grant(self) -> JSON:
        req = super().make_grant()
        if self.draw_chance(20):
            req["TTL"] = self.random.choice((-1, 0, 1, 9_000_000_000, 9_000_000_001))
        if self.draw_chance(30):
            req["ID"] = self.random.choice((0, -req["ID"], self.draw_lease()))
        return req
