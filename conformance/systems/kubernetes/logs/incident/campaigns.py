"""Adds the signs of unstable elections to the incident timeline, which are too brief to change the state (state/).

These are members of Raft that campaign repeatedly or jump ahead, and failed requests for Leases. A series gets one sentence.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_errors, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member
from kubeproof.conformance.systems.kubernetes.logs.incident.state.views import count_campaigns, is_campaign
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span, shorten_lease_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import find_leader_witnesses

PAUSE_S = 600.0
"""Failed requests with a longer pause between them get two sentences."""
REPEAT_S = 60.0
"""Elections with a longer pause between them are unrelated."""


def draw_campaigns(member: Member, timeline: Timeline) -> None:
    """Mark the campaigns of a member that follow each other closely. A stable cluster has no elections."""
    lines = []
    for view, following in pairwise([*member.views, None]):
        assert view is not None
        has_won = following is not None and following.leader in member.ids  # terms.py draws that.
        if not view.is_start and not view.is_failure and not (has_won and count_campaigns(view.lines) == 1):
            lines += [*filter(is_campaign, view.lines)]
    for run in split_runs(lines, REPEAT_S):
        if (count := count_campaigns(run)) > 1:
            what = f"{member.name} campaigns {count:,} times in {format_time_span(run[-1].time - run[0].time)}"
            timeline.add(member.name, make_mark(run[0], Weight.FAULT, what))
    _draw_jumps(member, timeline)


def _draw_jumps(member: Member, timeline: Timeline) -> None:
    """Mark where a member jumps to a term without a leader.

    A peer whose campaigns fail gets far ahead, and pulls others along.
    """
    won = {witness.term for cluster in member.clusters for witness in find_leader_witnesses(cluster)}
    for earlier, later in pairwise(line for line in member.lines if line.term):
        is_jump = (later.term or 0) > (earlier.term or 0) + 1
        if is_jump and (later.kind, later.other) == (Kind.ROLE, "follower") and later.term not in won:
            what = f"{member.name} jumps from term {earlier.term} to term {later.term}, which has no leader in these logs"
            timeline.add(member.name, make_mark(later, Weight.FAULT, what))


def draw_lease_errors(logs: Iterable[Log], drawn: Collection[Entry], timeline: Timeline) -> None:
    """Mark the failed requests for each Lease."""
    for log in logs:
        errors: dict[str, list[Entry]] = defaultdict(list)
        lease = ""
        for entry in log.entries:
            if entry.kind in (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.FAILS, Kind.LEASE_ERROR):
                lease = entry.other or lease  # Up to 1.34, the error of an update does not name the Lease.
            if entry.kind is Kind.LEASE_ERROR and entry not in drawn:
                errors[lease].append(entry)
        for lease, group in errors.items():
            what = f"{log.name} cannot read or update " + (f"Lease {shorten_lease_name(lease)}" if lease else "its Lease")
            for run in split_errors(group, PAUSE_S):
                repeats = f" ({describe_repeats(run)})" if len(run) > 1 else ""
                mark = make_mark(run[0], Weight.HINT, what + repeats, Severity.WARNING, f"Lease {lease}" if lease else "")
                timeline.add(log.name, mark)
