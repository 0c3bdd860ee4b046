"""How the sentences of an incident name durations and Leases."""

from __future__ import annotations


def short_lease(lease: str) -> str:
    """A Lease in a sentence."""
    return lease.removeprefix("kube-system/")


def lasting(seconds: float) -> str:
    """A duration in a sentence."""
    return f"{seconds:.2f} s" if seconds < 1 else f"{seconds:.1f} s" if seconds < 600 else f"{seconds / 60:,.0f} min"
