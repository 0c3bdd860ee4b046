"""Computes the time by which each lease in a history of etcd must have expired, for the property `leases_end`.

etcd guarantees no such time. A new leader gives each lease its whole TTL again (lessor.go, Promote), and without a leader none
expires. So a lease counts as overdue only after a long period without any renewal, fault or request of unknown outcome.

The reader of Runs (run.py) feeds all events to `Deadlines`. It and expiry.py then look for leases and keys that outlive their
deadline.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from heapq import merge
from itertools import islice
from typing import Any, NamedTuple

from kubeproof.conformance.systems.etcd.histories.leases import TTL_FRACTION_MIN
from kubeproof.conformance.systems.etcd.histories.operations import NEVER
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

GRACE_MS = 10_000
"""The time for an election, the election timeout that a new leader adds, and the revocation itself."""
REVOCATION_MS = 2
"""Each lease may delay the others by so much: etcd revokes about 750 a second."""

_STOPS = ("crash", "stop", "pause", "panic")
_STARTS = ("start", "resume")


class Period(NamedTuple):
    """An interval of time, in milliseconds."""

    begin: int
    end: int


class Deadline(NamedTuple):
    """A lease cannot exist after `due_ms`, until a client requests it again at `granted_again_ms`. `cause` says why."""

    due_ms: int
    granted_again_ms: int
    cause: str
    is_revoked: bool

    @property
    def kind(self) -> str:
        """The kind of the violation if a lease outlives it."""
        return "after its revocation" if self.is_revoked else "after its ttl"


def find_missed(deadlines: Iterable[Deadline], request: Period) -> Deadline | None:
    """Return the deadline that a lease has missed if it exists at some time during a request."""
    for deadline in deadlines:
        if deadline.due_ms < request.begin and request.end < deadline.granted_again_ms:
            return deadline
    return None


class Deadlines:
    """Collects what extends leases. A store that `is_shared` may have more members than the Run names."""

    def __init__(self, *, is_shared: bool) -> None:
        self._is_shared = is_shared
        self._members: set[str] = set()
        self._states: list[tuple[int, str, bool]] = []
        """When each member has started or stopped, and whether it runs from then on."""
        self._faults: list[Period] = []
        self._granted: list[tuple[int, int, Period]] = []
        """The id and TTL of each successful grant, and its time."""
        self._requested: defaultdict[int, list[int]] = defaultdict(list)
        """When grants were sent that may have succeeded."""
        self._renewals: defaultdict[int, list[Period]] = defaultdict(list)
        self._revoked: defaultdict[int, list[int]] = defaultdict(list)

    def take_event(self, action: str, actor: str, args: Mapping[str, Any], now_ms: int) -> None:
        """Record an event of a member or of the environment. One of an unknown kind may start an outage that never ends."""
        seconds = args.get("seconds")
        if action in _STARTS or action in _STOPS:
            self._members.add(actor)
            self._states.append((now_ms, actor, action in _STARTS))
            end = now_ms
        elif action == "move_leader":
            end = now_ms
        elif action == "fault" and isinstance(seconds, int):
            end = now_ms + 1000 * seconds
        else:
            end = NEVER
        self._faults.append(Period(now_ms, end))

    def take_exchange(self, exchange: Exchange, member: str, begin_ms: int, end_ms: int) -> None:
        """Record a request to a member, with its outcome."""
        self._members.add(member)
        if exchange.err is not None:
            return
        if exchange.resp is None:
            # A missing response is a sign of a fault.
            self._faults += Period(begin_ms, begin_ms), Period(end_ms, end_ms)
        if isinstance(exchange, recorded.LeaseGrant):
            lease = exchange.req.id if exchange.resp is None else exchange.resp.id
            self._requested[lease].append(begin_ms)
            if exchange.resp is not None:
                self._granted.append((lease, exchange.resp.ttl, Period(begin_ms, end_ms)))
            else:  # It may take effect after a later grant has ended.
                self._renewals[lease].append(Period(begin_ms, end_ms))
        elif isinstance(exchange, recorded.LeaseKeepAlive):
            self._renewals[exchange.req.id].append(Period(begin_ms, end_ms))
        elif isinstance(exchange, recorded.LeaseRevoke) and exchange.resp is not None:
            self._revoked[exchange.req.id].append(end_ms)

    @property
    def has_one_member(self) -> bool:
        """Whether the store is known to have no elections and no member that lags."""
        return len(self._members) == 1 and bool(self._states) and not self._is_shared

    def compute(self, last_ms: int) -> dict[int, list[Deadline]]:
        """Return the deadlines of each lease that lie before a time."""
        faults = _join(sorted([*self._faults, *self._find_outages()]))
        grace_ms = GRACE_MS + REVOCATION_MS * len(self._granted)
        # Members may elect a leader without any trace in the Run. One such election is allowed for.
        lives = 1 if self.has_one_member else 2
        deadlines: dict[int, list[Deadline]] = {}
        for lease, ttl, grant in self._granted:
            granted_again_ms = min((time_ms for time_ms in self._requested[lease] if time_ms > grant.begin), default=NEVER)
            quiet_ms = int(lives * 1000 * ttl / TTL_FRACTION_MIN) + grace_ms
            due_ms = _find_end_of_quiet_period(grant.end, quiet_ms, faults, sorted(self._renewals[lease]))
            cause = f"it has a TTL of {ttl} s, and has had no renewal or fault for more than {quiet_ms // 1000} s"
            deadline = Deadline(due_ms, granted_again_ms, cause, is_revoked=False)
            revoked_ms = min((time_ms for time_ms in self._revoked[lease] if time_ms > grant.end), default=NEVER)
            if revoked_ms < due_ms:
                cause = f"it was revoked more than {GRACE_MS // 1000} s before"
                deadline = Deadline(
                    _find_end_of_quiet_period(revoked_ms, GRACE_MS, faults, ()), granted_again_ms, cause, is_revoked=True
                )
            if deadline.due_ms < min(last_ms, granted_again_ms):
                deadlines.setdefault(lease, []).append(deadline)
        return deadlines

    def _find_outages(self) -> Iterator[Period]:
        """Yield the periods in which no majority runs."""
        stopped: set[str] = set()
        for following, (time, member, is_running) in enumerate(self._states, 1):
            if is_running:
                stopped.discard(member)
            else:
                stopped.add(member)
            if 2 * len(stopped) >= len(self._members):
                yield Period(time, self._states[following][0] if following < len(self._states) else NEVER)


def _join(periods: Iterable[Period]) -> list[Period]:
    """Join the sorted periods that overlap."""
    joined: list[Period] = []
    for period in periods:
        if joined and period.begin <= joined[-1].end:
            joined[-1] = Period(joined[-1].begin, max(joined[-1].end, period.end))
        else:
            joined.append(period)
    return joined


def _find_end_of_quiet_period(since_ms: int, quiet_ms: int, faults: Sequence[Period], renewals: Iterable[Period]) -> int:
    """Return the first time at which there has been no fault or renewal for `quiet_ms`."""
    first = bisect_left(faults, since_ms, key=lambda fault: fault.end)
    for start, end in merge(islice(faults, first, None), renewals):
        if start > since_ms + quiet_ms:
            break
        since_ms = max(since_ms, end)
    return since_ms + quiet_ms


def list_alive(exchange: Exchange, *, is_current: bool) -> list[int]:
    """Return the leases that a response proves to exist. A member's local state counts only if it `is_current`."""
    match exchange:
        case recorded.LeaseKeepAlive(resp=recorded.LeaseGrantResponse() as renewal) if renewal.ttl > 0:
            return [renewal.id]
        case recorded.LeaseTimeToLive(resp=recorded.LeaseTimeToLiveResponse() as state) if state.ttl > 0 or state.granted_ttl:
            return [state.id]
        case recorded.LeaseRevoke() if exchange.resp is not None:
            return [exchange.req.id]
        case recorded.LeaseLeases(resp=recorded.LeaseLeasesResponse() as listed) if is_current:
            return [lease.id for lease in listed.leases]
        case recorded.Range(resp=recorded.RangeResponse() as read) if is_current and exchange.req.serializable:
            return [] if exchange.req.revision > 0 else [pair.lease for pair in read.kvs]
    return []
