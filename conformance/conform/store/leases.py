"""The checks of etcd leases (TTLs of keys) in `kubeproof conform store`, which tests a store for use with Kubernetes.

Kubernetes uses them to expire Events and the addresses of dead API servers. It only grants leases, and neither renews nor
revokes any (storage/etcd3/lease_manager.go). So the checks require just that keys expire on time, with watch events, and that
rewriting a key detaches it from its old lease. needs.py lists them.
"""

import time

from kubeproof.conformance.conform.store.differences import DELETED
from kubeproof.conformance.conform.store.probe import (
    Probe,
    Undecided,
    Verification,
    Violated,
)
from kubeproof.conformance.conform.store.watch import Watch, open_watch
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.systems.etcd.histories.leases import TTL_FRACTION_MIN
from kubeproof.impl.store.requests import LeaseGrantRequest

SHORT_S = 2
LONG_S = 600
TOLERANCE_S = 0.5
"""Stores may round the time of an expiry."""
EXPIRING_S = (3, 6)
"""The TTLs of leases that end during a fault, or soon after it."""
LASTING_S = (30, 60, LONG_S)


def check_lease_expiry(probe: Probe) -> None:
    """All keys of a lease are deleted after its TTL and not before, with events that have their last values."""
    names = ["pods/a", "pods/b"]
    with open_watch(probe) as watch:
        probe.put("pods/b")
        started = time.monotonic()
        lease, ttl_s = _grant(probe, SHORT_S)
        for name in names:
            _attach(probe, name, lease, started)
        has_expired = _wait_for_deletion(watch, names, ttl_s, enough=1)
        elapsed_s = time.monotonic() - started
        if not (has_expired and _wait_for_deletion(watch, names, ttl_s, enough=len(names))):
            raise Undecided("a key with a lease got no event of its deletion, so the time of its expiry cannot be checked")
    probe.require(elapsed_s >= SHORT_S - TOLERANCE_S, f"a key with a lease of {SHORT_S} s was deleted after {elapsed_s:.1f} s")
    for change, previous in zip(watch.changes, watch.previous_values, strict=True):
        if change.type == DELETED:
            for last in probe.compute_state(change.name):
                watch.expect_previous_value(change, last.value, previous)
    probe.expect_same("list after the lease has expired", [], probe.read().entries)


def span_lease_expiry(probe: Probe) -> Verification:
    """A lease neither ends early nor is forgotten. A new leader may start its TTL again, as etcd does."""
    started = time.monotonic()
    granted_s = {ttl_s: _put_leased(probe, f"pods/{ttl_s}", ttl_s) for ttl_s in (*LASTING_S, *EXPIRING_S)}

    def verify() -> None:
        for ttl_s in LASTING_S:
            name = f"pods/{ttl_s}"
            entries = probe.read(name).entries
            if (age_s := time.monotonic() - started) < ttl_s * TTL_FRACTION_MIN:
                probe.expect_same(
                    f"read of {name} {age_s:.0f} s after its lease of {ttl_s} s began", probe.compute_state(name), entries
                )
        names = [f"pods/{ttl_s}" for ttl_s in EXPIRING_S]
        with open_watch(probe, start=probe.list_changes()[0].revision) as watch:
            _wait_for_deletion(watch, names, granted_s[max(EXPIRING_S)], enough=len(names))
        for name in names:
            probe.expect_same(f"read of {name} after its lease has expired", [], probe.read(name).entries)

    return verify


def _put_leased(probe: Probe, name: str, ttl_s: int) -> int:
    """Write a key with a new lease. Returns the granted TTL."""
    started = time.monotonic()
    lease, granted_s = _grant(probe, ttl_s)
    _attach(probe, name, lease, started)
    return granted_s


def check_lease_replaced(probe: Probe) -> None:
    """A key that is written again with a longer lease, or with none, outlives its first lease."""
    with open_watch(probe) as watch:
        _expect_replaced(watch, _replace_leases(probe, SHORT_S))


def span_lease_replaced(probe: Probe) -> Verification:
    """No member attaches a key to its former lease again."""
    started = time.monotonic()
    ttl_s = _replace_leases(probe, max(EXPIRING_S))

    def verify() -> None:
        if time.monotonic() - started > LONG_S / 2:
            raise Undecided(f"the fault has lasted too long for a lease of {LONG_S} s")
        with open_watch(probe, start=probe.list_changes()[0].revision) as watch:
            _expect_replaced(watch, ttl_s)

    return verify


def _replace_leases(probe: Probe, short_s: int) -> int:
    """Give three keys a short lease, and take it from two of them. Returns its granted TTL."""
    longer, _ = _grant(probe, LONG_S)
    started = time.monotonic()
    lease, ttl_s = _grant(probe, short_s)
    for name in ("pods/renewed", "pods/permanent", "pods/expiring"):
        _attach(probe, name, lease, started)
    _attach(probe, "pods/renewed", longer, started)
    _attach(probe, "pods/permanent", 0, started)
    return ttl_s


def _expect_replaced(watch: Watch, ttl_s: int) -> None:
    probe = watch.stream.probe
    if not _wait_for_deletion(watch, ["pods/expiring"], ttl_s, enough=1) and probe.read("pods/expiring").entries:
        raise Undecided("a lease has not expired, so it cannot be checked whether keys outlive their former lease")
    for name in ("pods/renewed", "pods/permanent"):
        probe.expect_state("after its former lease has expired", name)


def _grant(probe: Probe, ttl_s: int) -> tuple[int, int]:
    """Return the id and the TTL of a new lease. etcd raises a TTL below its minimum, which depends on the election timeout."""
    response = probe.call(LeaseGrantRequest(ttl_s))
    if not response.id:
        raise Violated("a granted lease has the id 0, which stands for no lease")
    return response.id, max(ttl_s, min(response.ttl, LONG_S))


def _attach(probe: Probe, name: str, lease: int, started: float) -> None:
    try:
        probe.put(name, lease=lease)
    except Failed, Violated:
        if time.monotonic() - started > SHORT_S - TOLERANCE_S:
            raise Undecided(f"the store was too slow to write a few keys within a lease of {SHORT_S} s") from None
        raise


def _wait_for_deletion(watch: Watch, names: list[str], ttl_s: int, enough: int) -> bool:
    """Require events for the deletion of enough keys, and return whether they have come."""

    def list_remaining() -> list[str]:
        deleted = {change.name for change in watch.changes if change.type == DELETED}
        return [name for name in names if name not in deleted]

    if watch.stream.wait(lambda: len(names) - len(list_remaining()) >= enough, extra_s=ttl_s):
        return True
    probe = watch.stream.probe
    for name in list_remaining():
        problem = "still exists" if probe.read(name).entries else "was deleted without an event"
        probe.require(False, f"{name} {problem}, {probe.timeout_s:g} s after the end of its lease of {ttl_s} s")
    return False
