"""Requests that random traffic never sends, since they need an extreme value or an exact time.

They go only to a cluster that we have started, in the calm before its first fault. So a wrong response has no other cause.
Their leases have no keys: a member that has lost one keeps the revisions of its peers, and so hides no later violation.
"""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import cycle

from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import CATCH_UP_S, Load
from kubeproof.conformance.record.etcd.traffic import SAFE_TTL_S, SHORT_TTL_S, parse_release
from kubeproof.impl.etcd.requests import DefragmentRequest
from kubeproof.impl.store.requests import DeleteRangeRequest

INT64_MIN = -(2**63)
INT64_MAX = 2**63 - 1
EXTREME_LEASES = -1, INT64_MIN, INT64_MAX, INT64_MAX - 1
"""A member stores ids as unsigned bytes, and may not load these again (etcd#14239)."""
FRESH_LEASES = range(1, 4)
LATE_RENEWALS_S = {11: -0.02, 12: 0.01}
"""For each of these leases, the time from its expiry to its renewal. The ids of traffic.py are all higher."""
REVOCATION_S = 0.6
"""A leader looks for expired leases every 500 ms."""
SYNC_S = 0.16
"""A member serves the watches that are behind every 100 ms."""
BACKLOG = 8
"""So many defragmentations and so many writes keep a leader behind its followers."""
GRANT_ATTEMPTS = 3
"""A busy machine causes elections, and each drops the requests that are on their way to the leader."""


def list_negative_revisions(server: str) -> tuple[int, ...]:
    """Return the negative revisions from which a release is watched.

    Debian's 3.4, which is the default, has etcd#20707. It would make the other watchers of each recording lose events.
    """
    return (-1, INT64_MIN) if parse_release(server) >= (3, 5) else ()


def watch_before_compaction(load: Load, server: str) -> None:
    """Watch a store that was never compacted from negative revisions, beside a watch that is catching up.

    A member reads the past once for all watches that are behind, from the lowest of their revisions. It may take -1 for a
    revision that it still has (etcd#20707).
    """
    if negative := list_negative_revisions(server):
        load.sleep(SYNC_S)  # The clients make a past, and the lasting watches catch up, so that they stay unharmed.
        _watch(load, [load.latest])  # etcd 3.6 keeps the events of its last read, and this makes it drop the older ones.
        _watch(load, [*negative, 1])


def watch_after_compaction(load: Load, server: str) -> None:
    """Watch from negative revisions once more, when the clients have had time to compact the store."""
    if negative := list_negative_revisions(server):
        _watch(load, negative)


@contextmanager
def hold_extreme_leases(load: Load) -> Iterator[None]:
    """Hold leases with extreme ids during the block. A member responds to a revocation from its own state."""
    grants = zip(EXTREME_LEASES, cycle(load.members.all), strict=False)
    granted = [lease for lease, member in grants if _grant(load, member, lease, SAFE_TTL_S)]
    yield
    for lease, member in zip(granted, cycle(load.members.list_up()), strict=False):
        load.send(member, "LeaseTimeToLive", {"ID": lease})
        load.send(member, "LeaseRevoke", {"ID": lease})


def renew_at_lagging_leader(load: Load, leader: Endpoint) -> None:
    """Renew leases at the leader right after a follower has granted them.

    A renewal does not go through the log, so the leader must first apply what is committed (etcd#13932). Defragmentations
    delay that, while the followers go on.
    """
    followers = [member for member in load.members.all if member != leader]
    absent = DeleteRangeRequest(f"{load.workload.claim_spare_key()}/absent".encode())
    for lease, follower in zip(FRESH_LEASES, cycle(followers), strict=False):
        defragmentations = leader.client.send_burst(DefragmentRequest(), BACKLOG)
        follower.client.send_burst(absent, BACKLOG).wait()
        is_granted = _grant(load, follower, lease, SAFE_TTL_S)
        if is_granted:
            time.sleep(0.001)  # The checker takes a grant for earlier only if its millisecond is.
            load.send(leader, "LeaseKeepAlive", {"ID": lease})
        if defragmentations.wait() < BACKLOG or not is_granted:
            return


def renew_at_expiry(load: Load, member: Endpoint) -> None:
    """Renew leases as they expire. One whose renewal has succeeded must survive the next round of revocations."""
    due_s = {}
    for lease, delay_s in LATE_RENEWALS_S.items():
        if _grant(load, member, lease, SHORT_TTL_S):
            due_s[lease] = time.monotonic() + SHORT_TTL_S + delay_s
    for lease, renewal_s in due_s.items():
        _sleep_until(renewal_s)
        load.send(member, "LeaseKeepAlive", {"ID": lease})
    for lease, renewal_s in due_s.items():
        _sleep_until(renewal_s + REVOCATION_S)
        load.send(member, "LeaseTimeToLive", {"ID": lease})


def _watch(load: Load, starts: Sequence[int]) -> None:
    with load.watch(load.members.all[:1], starts) as watchers:
        load.wait(lambda: all(watcher.has_started for watcher in watchers), CATCH_UP_S)
        load.sleep(SYNC_S)


def _grant(load: Load, member: Endpoint, lease: int, ttl_s: int) -> bool:
    """Grant a lease at a member, and return whether that has succeeded."""
    for attempt in range(GRANT_ATTEMPTS):
        if member in load.members.down and load.read_at([member], CATCH_UP_S):
            return False
        if attempt:
            load.send(member, "LeaseRevoke", {"ID": lease})  # The failed grant may have been applied.
        if load.send(member, "LeaseGrant", {"ID": lease, "TTL": ttl_s}):
            return True
    return False


def _sleep_until(due_s: float) -> None:
    time.sleep(max(0, due_s - time.monotonic()))
