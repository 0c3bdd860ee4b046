"""The fields of a result of `kubeproof failover --lease`, which computes what the timing of a leader election allows."""

from collections.abc import Iterable, Mapping

from msgspec import Struct, field

from kubeproof.conformance.run.results.details.base import Details

ONE_LEADER = "one_leader"
CLOCK_BEHIND = "clock behind"
UNAVOIDABLE = ("pause", CLOCK_BEHIND)
"""The failures after which no timing prevents two leaders."""
CLAUSES = {
    "crash": "the leader crashes",
    "SIGTERM": "the leader gets SIGTERM",
    "pause": "the leader is paused",
    "partition": "the leader cannot reach the API server",
    "slow API server": "the API server is slow",
    "dead connections": "the leader crashes and the standbys' connections hang",
    "crash with its API server": "the leader and an API server crash",
    "crash and lost write": "the successor's first Lease update is lost",
    "older candidate": "an older version preempts the leader",
    CLOCK_BEHIND: "the leader's clock is behind",
}
"""The words for each kind of failure. The short names are the keys in JSON."""


class FailoverTimes(Struct, omit_defaults=True):
    """What follows one kind of failure of the leader, in seconds."""

    first: float
    """The shortest time without a leader."""
    last: float
    """The longest time without a leader."""
    together: float | None
    """The longest time with two leaders; null if there cannot be two."""
    may_be_permanent: bool = False
    """Whether there may also be no leader until an administrator intervenes. `last` then applies only if one takes over."""


class TimingDetails(Details):
    """The result of `kubeproof failover --lease`."""

    failures: dict[str, FailoverTimes]
    """The times for each kind of failure of the first component. `release` applies only if it releases its Lease."""
    outage_survived: float
    """The leader survives an outage of the API server that is shorter than this many seconds."""
    components: dict[str, dict[str, FailoverTimes]]
    """The times for each component, by the kind of failure."""
    fencing_margins: dict[str, float] = field(default_factory=dict)
    """For each component, the seconds by which the Lease outlasts a leader's work. It fences the requests that take less."""


def state_condition(names: Iterable[str]) -> str:
    """Return the condition that one of these failures happens, as in "if the leader is paused"."""
    return f"if {' or '.join(CLAUSES[name] for name in names)}"


def list_unsafe(failures: Mapping[str, FailoverTimes]) -> list[str]:
    """Return the failures that allow two leaders, although other timers would prevent that."""
    return [name for name, times in failures.items() if times.together is not None and name not in UNAVOIDABLE]
