"""Words the kinds of failure of `kubeproof failover-time`. Their short names stay the keys of its JSON."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.run.details.timing import CLOCK_BEHIND

CLAUSES = {
    "crash": "the leader crashes",
    "SIGTERM": "the leader gets SIGTERM",
    "pause": "the leader is paused",
    "partition": "the leader is cut off",
    "slow API server": "the API server is slow",
    "dead connections": "dead connections after a crash",
    "crash with its API server": "leader and API server crash",
    "crash and lost write": "a write is lost after a crash",
    "older candidate": "an older version starts",
    CLOCK_BEHIND: "the leader's clock is behind",
}


def state_condition(names: Iterable[str]) -> str:
    """Return the condition that one of these failures happens, as in "if the leader is paused"."""
    return f"if {' or '.join(CLAUSES[name] for name in names)}"
