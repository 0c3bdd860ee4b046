"""Checks the responses of etcd's lease API against the grants and renewals in the same history.

The reader of Runs (run.py) uses both classes. `Leases` tracks how long each lease is guaranteed to live, and notices one that
is reported as expired too early (`lease_kept`). `Terms` checks that the ids, TTLs and attached keys in responses are ones that
clients have requested (`lease_terms`).
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, Delete, Request
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

TTL_FRACTION_MIN = 0.9
"""A lease may expire after this fraction of its TTL, as the clock of a member may be too fast."""
NOT_FOUND = "requested lease not found"


def compute_end_ms(asked_ms: int, ttl_s: int) -> int:
    """Return until when a lease lives at least, given the time of the request that has granted or renewed it."""
    return asked_ms + int(TTL_FRACTION_MIN * 1000 * ttl_s)


def classify_expiry(granted_until_ms: int, expired_ms: int) -> str:
    """Return the kind of an early expiry. A store that loses a renewal has another mistake than one that shortens a TTL."""
    return "before its ttl" if expired_ms < granted_until_ms else "despite its renewal"


class Leases:
    """Tracks the guaranteed lifetime of each lease. Times are in milliseconds."""

    def __init__(self) -> None:
        self.renewals: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
        """When each lease was granted or renewed, and until when it lives at least."""
        self.granted_until: dict[int, int] = {}
        """Until when each lease lives at least by its latest grant alone."""
        self._kept: dict[int, tuple[int, int]] = {}
        """When a client has last learned that a lease was granted or renewed, and until when it lives at least."""
        self._revoked: Counter[int] = Counter()
        self._unanswered: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
        """The lifetimes that grants without a response have requested."""

    def revoke(self, lease: int) -> None:
        """Record a request to revoke a lease, which may be missing from now on."""
        self._revoked[lease] += 1

    def take(self, exchange: Exchange, request: Request, asked_ms: int, now_ms: int) -> list[int]:
        """Record a response. If it reports a lease as missing, return those that it can mean."""
        response = exchange.resp
        if isinstance(response, recorded.LeaseGrantResponse) and response.ttl > 0:
            until = compute_end_ms(asked_ms, response.ttl)
            self.renewals[response.id].append((asked_ms, until))
            self._kept[response.id] = now_ms, until
            if isinstance(exchange, recorded.LeaseGrant):
                self.granted_until[response.id] = until
            return []
        match exchange:
            case recorded.LeaseGrant(resp=None, err=None) if exchange.req.id:
                self._unanswered[exchange.req.id].append((asked_ms, compute_end_ms(asked_ms, exchange.req.ttl)))
                return []
            case recorded.LeaseKeepAlive() if response is not None:
                suspects = [exchange.req.id]
            case recorded.LeaseTimeToLive() if exchange.resp is not None and exchange.resp.ttl < 0:
                suspects = [exchange.req.id]
            case recorded.LeaseRevoke() if exchange.err is not None and NOT_FOUND in exchange.err.msg:
                self._revoked[exchange.req.id] -= 1
                suspects = [exchange.req.id]
            case _ if exchange.err is not None and NOT_FOUND in exchange.err.msg and request.txn is not None:
                suspects = [step.put.lease_id for step in request.txn.iter_steps() if step.put and step.put.lease_id]
            case _:
                return []
        return suspects

    def finish(self) -> None:
        """Add the leases that only a grant without a response can have created. Any of these grants may have been the one."""
        for lease, lifetimes in self._unanswered.items():
            self.renewals.setdefault(lease, [min(lifetimes, key=lambda lifetime: lifetime[1])])

    def compute_remaining_ms(self, lease: int, sent_ms: int, now_ms: int) -> int:
        """Return how much longer a lease must live, for a request that was sent earlier and is answered now."""
        known_ms, until = self._kept.get(lease, (0, 0))
        # A renewal is binding only if it was acknowledged before this request was sent, and no client has revoked the lease.
        return max(0, until - now_ms) if known_ms < sent_ms and self._revoked[lease] <= 0 else 0


class Terms:
    """All TTLs and keys that clients have given to leases.

    Members respond to requests about a lease without consensus, so any state that it has ever had is accepted.
    """

    def __init__(self, exchanges: Iterable[tuple[Exchange, Request]]) -> None:
        self._ttls: dict[int, set[int | None]] = {}
        """None is the TTL of a grant without a response. If the server chose its id, that is 0."""
        self._keys: set[tuple[int, str]] = set()
        for exchange, request in exchanges:
            if isinstance(exchange, recorded.LeaseGrant) and exchange.err is None and request.lease_grant:
                self._ttls.setdefault(request.lease_grant.lease_id, set()).add(exchange.resp.ttl if exchange.resp else None)
            if request.txn is not None:
                self._keys.update((step.put.lease_id, step.put.key) for step in request.txn.iter_steps() if step.put)

    def find_problems(self, exchange: Exchange) -> Iterator[tuple[str, str]]:
        """Yield each way in which a response does not fit the leases of the clients: its kind and its reason."""
        wanted = getattr(exchange.req, "id", None)
        returned = getattr(exchange.resp, "id", None)
        server_chooses_id = not wanted and isinstance(exchange, recorded.LeaseGrant)
        if returned not in (None, wanted) and not server_chooses_id:
            yield "wrong id", f"the response is about lease {returned}, the request about {wanted}"
            return
        match exchange:
            case recorded.LeaseGrant(resp=recorded.LeaseGrantResponse() as grant) if grant.ttl < max(1, exchange.req.ttl):
                reason = f"lease {grant.id} is granted with a TTL of {grant.ttl} s, but {exchange.req.ttl} s were requested"
                yield "short grant", reason
            case recorded.LeaseKeepAlive(resp=recorded.LeaseGrantResponse() as renewal) if renewal.ttl:
                yield from self._check_ttl(renewal.id, renewal.ttl, "ttl of a renewal")
            case recorded.LeaseTimeToLive(resp=recorded.LeaseTimeToLiveResponse() as state) if state.ttl > 0 or state.granted_ttl:
                if _has_duplicate_or_impossible(state.keys, lambda key: (state.id, key) in self._keys):
                    keys = ", ".join(state.keys)
                    yield "wrong keys", f"lease {state.id} is returned with other keys than clients have attached to it: {keys}"
                yield from self._check_ttl(state.id, state.granted_ttl, "ttl of a query")
            case recorded.LeaseLeases(resp=recorded.LeaseLeasesResponse() as listed):
                if _has_duplicate_or_impossible(
                    [entry.id for entry in listed.leases], lambda lease: lease in self._ttls or 0 in self._ttls
                ):
                    yield "wrong list", "a lease is listed twice, or although it was never granted"

    def _check_ttl(self, lease: int, ttl: int, kind: str) -> Iterator[tuple[str, str]]:
        if self._ttls.get(lease, self._ttls.get(0, set())).isdisjoint((ttl, None)):
            yield kind, f"lease {lease} is returned with a TTL of {ttl} s, which it was never granted"


def _has_duplicate_or_impossible(items: Sequence[Any], is_possible: Callable[[Any], bool]) -> bool:
    return len({*items}) < len(items) or not all(map(is_possible, items))


def may_delete(request: Request, key: str) -> bool:
    """Return whether a request may delete a key."""
    steps = request.txn.iter_steps() if request.txn else ()
    return request.lease_revoke is not None or any(
        step.type == DELETE and step.delete is not None and _selects(step.delete, key) for step in steps
    )


def _selects(delete: Delete, key: str) -> bool:
    if not delete.end:
        return key == delete.key
    return delete.key <= key and (key < delete.end or delete.end == ALL)
