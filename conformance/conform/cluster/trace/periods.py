"""Cuts a trace into the periods between its rests, and orders the changes of each.

Each kind has a watch of its own, so an effect may be delivered before its cause. Versions tell the true order only if the
cluster draws them from one counter.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf
from statistics import median
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.trace.completion import parse_version
from kubeproof.conformance.conform.cluster.trace.trace import Change, Rest, Sent, Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import at, has, parse_epoch_seconds

REST_S = 5.0
"""A cluster that has written nothing for this long is at rest, unless the test names its rests."""
LONG_REST_S = 60.0
"""After this time, the periodic passes and backoffs of Kubernetes have come, too."""
SKEW_S = 2.0
"""Timestamps have whole seconds, and an event takes time to arrive."""


class Period(NamedTuple):
    """What has happened up to a rest. The last period has none."""

    changes: list[Change]
    requests: list[Sent]
    faults: list[float]
    rest: Rest | None


def infer_rests(trace: Trace, quiet_s: float = REST_S) -> Iterator[Rest]:
    """Yield a rest for each silence that a request of the test or the end of the recording has ended.

    A silence that the cluster ends was none. Neither is one before a list that shows missed writes, or while a watch fails.
    """
    end = find_end(trace)
    activity = [*trace.listed_at.values(), *[change.time for change in trace.changes if not is_heartbeat(change)]]
    relisted = max((change.time for change in trace.changes if change.is_listed), default=-inf)
    since = max(relisted, *trace.listed_at.values())
    for rest in sorted([*[Rest(sent.began, sent.line) for sent in trace.requests], Rest(end)], key=lambda rest: rest.time):
        if since < rest.time <= end:
            earlier = [time for time in activity if time <= rest.time]
            earlier += [sent.ended for sent in trace.requests if sent.began < rest.time]
            earlier += [resumed for failed, resumed in trace.outages if failed <= rest.time]
            silence_s = rest.time - max(earlier)
            if silence_s >= quiet_s:
                yield rest._replace(is_short=silence_s < LONG_REST_S)


def find_end(trace: Trace) -> float:
    """Return the time until which all watches have delivered their events."""
    return min([trace.end, *trace.broken_at.values()])


def is_heartbeat(change: Change) -> bool:
    """Whether a change only renews the status of a node, which also happens at rest."""
    old, new = [(at(node, "spec"), has(node, "Ready")) for node in (change.old, change.new)]
    return change.kind == "nodes" and old == new


def has_global_versions(trace: Trace) -> bool:
    """Whether the versions of all events fit one counter: they are distinct, and grow in each watch and after each response."""
    events = [(change, parse_version(change.version)) for change in trace.changes if not change.is_listed]
    numbers = [number for _, number in events]
    if not all(numbers) or len({*numbers}) < len(numbers):
        return False
    for kind in trace.listed_at:
        if any(first > second for first, second in pairwise(number for change, number in events if change.kind == kind)):
            return False
    latest = max((parse_version(change.version) for change in trace.start), default=0)
    listed_at = max(trace.listed_at.values(), default=0)
    if any(number <= latest for change, number in events if change.time > listed_at + SKEW_S):
        return False
    # A uid that several objects share stands for the first of them.
    creations = [(change.new["metadata"]["uid"], number) for change, number in events if change.new and not change.old]
    created = dict(sorted(creations, reverse=True))
    created |= {change.new["metadata"]["uid"]: 0 for change in trace.start if change.new}
    return all(
        created.get(owner["uid"], 0) < number
        for change, number in events
        for owner in at(change.new, "metadata", "ownerReferences") or ()
    )


def list_periods(trace: Trace, rests: Sequence[Rest], delays_s: Mapping[str, float] = {}) -> Iterator[Period]:
    """Yield the periods. Without global versions, changes are ordered as if the watches of some kinds had been delayed."""
    is_counted = has_global_versions(trace)
    since = -inf
    for rest in (*sorted(rests, key=lambda rest: rest.time), None):
        until = rest.time if rest else inf
        changes = [change for change in trace.changes if since < change.time <= until]
        if is_counted and not any(change.is_listed for change in changes):
            changes.sort(key=lambda change: parse_version(change.version))
        else:
            changes.sort(key=lambda change: change.time + delays_s.get(change.kind, 0))
        requests = [sent for sent in trace.requests if since <= sent.began < until]
        yield Period(changes, requests, [time for time in trace.faults if since <= time < until], rest)
        since = until


def estimate_offset_s(trace: Trace) -> float:
    """Return how far the clock of the cluster is ahead of that of the test, or 0 if that is within the skew."""
    offsets = [
        parse_epoch_seconds(change.new["metadata"]["creationTimestamp"]) - change.time
        for change in trace.changes
        if change.new and not change.old and not change.is_listed
    ]
    # A slow delivery makes the cluster's clock seem to be behind, so the fastest tells most.
    return max(offsets) if offsets and min(abs(max(offsets)), abs(median(offsets))) > SKEW_S else 0.0
