"""Adds leader election by Leases to the incident timeline: each holder, the gaps between holders, and stale leaders.

There are two sources. A component's own log shows when it believed that it held the Lease (a `Belief`). An audit log shows who
really held it (a `Tenure`), and what a former leader still wrote afterwards (`Unfenced`). ordinary.py draws the first, and
verdicts.py then adds the others.
"""

import re
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure, Unfenced
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import (
    Band,
    Mark,
    Place,
    Severity,
    Timeline,
    Weight,
    make_mark,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span, shorten_lease_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief, find_overlapping_beliefs
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

RENEWING_S = 120.0
"""A failed request at most this long before a leader gives up is one of its last attempts to renew its Lease."""
LEASE_S = 15.0
"""The default duration of a Lease. A shorter pause of its renewals is only a warning."""
_UUID = re.compile(r"_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")


def draw_beliefs(
    beliefs: Sequence[Belief], timeline: Timeline, wrong: Collection[Entry], *, is_coordinated: bool = False
) -> None:
    """Add what the candidates for one Lease have logged. `wrong` are the lines that complete violations."""
    lease = shorten_lease_name(beliefs[0].lease)
    subject = f"Lease {beliefs[0].lease}"
    overlapping = dict(find_overlapping_beliefs(beliefs))
    for index, belief in enumerate(beliefs):
        name = belief.name
        first = belief.first
        last = belief.last
        previous = beliefs[index - 1] if index else None
        following = beliefs[index + 1] if index + 1 < len(beliefs) else None
        what = f"{name} acquires Lease {lease}"
        if previous and previous.name != name:
            what += f" from {previous.name}"
        if previous is not None and previous.is_given_up and previous.last.time < first.time:
            gap = f"at least {format_time_span(first.time - previous.last.time)} without a leader"
            what += f", after {gap}"
            timeline.add_vacancy(
                f"no holder of {lease}", Band(previous.last.time, first.time, "gap", gap, (first.log.path, first.line))
            )
        elif previous is not None and previous.last.time <= first.time and previous.name != name:
            what += ", whose log does not say when it gave the Lease up"
        if first.kind is Kind.ACQUIRES:
            severity = Severity.FAILOVER if previous else Severity.NONE
            timeline.add(name, make_mark(first, Weight.LEADER, what, severity, subject))
        # A holder that has logged no end has held the Lease until its successor acquired it, at most.
        ends = []
        if belief.restart:
            ends.append(belief.restart.time)
        if following:
            ends.append(following.first.time)
        if belief.is_given_up:
            ends.append(last.time)
        end = min(ends, default=inf)
        label = f"Lease {lease}"
        if ends and not belief.is_given_up:
            label += " (at most)"
        timeline.add(name, Band(first.time, end, "leader", label, (first.log.path, first.line)))
        if successor := overlapping.get(belief):
            timeline.add(name, Band(end, last.time, "former", f"stale leader of Lease {lease}", (last.log.path, last.line)))
            after = f"{format_time_span(last.time - successor.first.time)} after {successor.name} has acquired it"
            why = "its clock is behind, or it was paused" if is_coordinated else "it was paused or stalled"
            what = f"{name} does not give up Lease {lease} until {after}: {why}"
            weight, severity = (Weight.WRONG, Severity.VIOLATION) if last in wrong else (Weight.LEADER, Severity.OUTAGE)
            mark = make_mark(last, weight, what, severity, subject)._replace(duration_s=last.time - successor.first.time)
            timeline.add(name, mark.attribute_to(_list_last_errors(belief)))
        elif belief.is_given_up and last.kind is Kind.STOPS:
            what = f"{name} is shut down while it holds Lease {lease}"
            timeline.add(name, make_mark(last, Weight.FAULT, what, Severity.FAULT, subject, Depth.STOP))
        elif belief.is_given_up:
            # A process that shuts down cancels its own renewal.
            severity = Severity.FAULT if last.error in ("", "context canceled") else Severity.OUTAGE
            mark = make_mark(last, Weight.FAULT, f"{name} fails to renew Lease {lease}", severity, subject)
            timeline.add(name, mark.attribute_to(_list_last_errors(belief)))
        if belief.restart is not None:
            timeline.add(name, make_mark(belief.restart, Weight.DRAWN, f"{name} restarts"))


def _list_last_errors(belief: Belief) -> list[Entry]:
    """Return the failed requests that have ended a belief. Its last line says only that the deadline has passed."""
    last = belief.last
    entries = last.log.entries
    begin = bisect_left(entries, max(belief.first.time, last.time - RENEWING_S), key=lambda entry: entry.time)
    end = bisect_right(entries, last.time, key=lambda entry: entry.time)
    errors = [entry for entry in entries[begin:end] if entry.kind is Kind.LEASE_ERROR and entry.pid == last.pid]
    return [entry for entry in reversed(errors) if entry.other in ("", belief.lease)]


def draw_tenures(tenures: Sequence[Tenure], timeline: Timeline, place: Callable[[int], Place]) -> None:
    """Add the holders of one Lease, and the times without a renewal."""
    lease = shorten_lease_name(tenures[0].lease)
    subject = f"Lease {tenures[0].lease}"
    logged = sorted(timeline.failovers[subject])
    for previous, tenure in pairwise([None, *_split_at_pauses(tenures)]):
        assert tenure is not None
        name = _name_lane(tenure.holder, lease)
        first = tenure.first
        timeline.add(name, Band(first.time, tenure.last.time, "leader", f"Lease {lease}", place(first.place)))
        mark = Mark(first.time, Weight.HINT, f"{name} holds Lease {lease}", place(first.place), subject=subject)
        if previous is None:
            timeline.add(name, mark)
            continue
        seconds = max(0.0, first.time - previous.last.time)
        gap = f"{format_time_span(seconds)} without a renewal"
        lane = f"no renewal of {lease}"
        what = f"{name} updates Lease {lease}, after {gap}"
        if bisect_left(logged, first.time - CLOCKS_DIFFER_S) < bisect_right(logged, first.time + CLOCKS_DIFFER_S):
            severity = Severity.NONE  # The new leader's own log has this failover already.
            if tenure.holder != previous.holder:
                what += f" by {_strip_uuid(previous.holder)}"
        elif tenure.is_anonymous and tenure.holder == previous.holder:
            what += "; the audit log does not tell whether its holder has changed"
            severity = Severity.FAILOVER if seconds >= LEASE_S else Severity.WARNING
        else:
            lane = f"no holder of {lease}"
            what = f"{name} acquires Lease {lease} from {_strip_uuid(previous.holder)}, after {gap}"
            severity = Severity.FAILOVER
        weight = Weight.LEADER if severity is Severity.FAILOVER else Weight.HINT
        timeline.add_vacancy(lane, Band(previous.last.time, first.time, "gap", gap, place(previous.last.place)))
        timeline.add(name, mark._replace(weight=weight, what=what, severity=severity))


def _split_at_pauses(tenures: Sequence[Tenure]) -> Iterator[Tenure]:
    """Yield the periods in which a holder has renewed its Lease without a pause."""
    for tenure in tenures:
        first = tenure.first
        for before, after in tenure.pauses:
            yield replace(tenure, first=first, last=before)
            first = after
        if tenure.holder:
            yield replace(tenure, first=first)


def draw_unfenced(unfenced: Unfenced, tenures: Sequence[Tenure], timeline: Timeline, place: Callable[[int], Place]) -> None:
    """Mark the writes of a former leader. The first one gets a sentence, with their number."""
    lease = shorten_lease_name(unfenced.lease)
    lines = sorted(unfenced.writes)
    name = _name_lane(unfenced.identity, lease) if _UUID.search(unfenced.identity) else unfenced.process
    acquired = [
        tenure.first.time for tenure in tenures if tenure.holder == unfenced.holder and tenure.first.time <= lines[0].time
    ]
    holder = _strip_uuid(unfenced.holder)
    if acquired:
        when = f", {format_time_span(lines[0].time - max(acquired))} after {holder} has acquired Lease {lease}"
    else:
        when = f" without Lease {lease}"
    count = f" ({unfenced.count:,} such writes)" if unfenced.count > 1 else ""
    for line in lines:
        is_first = line is lines[0]
        what = f"{name} {unfenced.writes[line]}" + (when + count if is_first else f" without Lease {lease}")
        timeline.add(name, Mark(line.time, Weight.WRONG if is_first else Weight.UNFENCED, what, place(line.place)))


def _strip_uuid(holder: str) -> str:
    """Return the host in a holderIdentity. Components call themselves HOST_UUID, with a new UUID at each start."""
    return _UUID.sub("", holder)


def _name_lane(holder: str, lease: str) -> str:
    return f"{lease.rpartition('/')[2]} on {_strip_uuid(holder)}" if _UUID.search(holder) else holder
