"""Words the kinds of failure of `kubeproof failover-time`. Their short names stay the keys of its JSON."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.run.details.timing import CLOCK_BEHIND

CLAUSES = {
    "crash": "the leader crashes",
    "SIGTERM": "the leader gets SIGTERM",
    "pause": "the leader is paused",
    "partition": "the leader cannot reach the API server",
    "slow API server": "the API server is slow",
    "dead connections": "a crash leaves standbys on dead connections",
    "crash with its API server": "the leader and an API server crash",
    "crash and lost write": "the successor's first Lease update is lost",
    "older candidate": "an older version preempts the leader",
    CLOCK_BEHIND: "the leader's clock is behind",
}


def state_condition(names: Iterable[str]) -> str:
    """Return the condition that one of these failures happens, as in "if the leader is paused"."""
    return f"if {' or '.join(CLAUSES[name] for name in names)}"
