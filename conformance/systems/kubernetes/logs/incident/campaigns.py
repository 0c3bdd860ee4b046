"""Adds failed elections to the incident timeline: Raft members that keep campaigning, and candidates that cannot get a Lease.

During an outage, a process logs the same attempt hundreds of times. This module groups the attempts of one outage into a "run",
and draws it as one band with one sentence, such as "etcd-1 campaigns 40 times in 62.0 s and is still without a leader".
ordinary.py calls it with the parsed logs of the components.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise

from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Band, Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span, shorten_lease_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import Belief
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import Cluster
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import FAILED, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import find_leader_witnesses

PAUSE_S = 600.0
"""Attempts with a longer pause between them belong to two outages."""
REPEAT_S = 60.0
"""Elections with a longer pause between them are unrelated."""


def draw_campaigns(cluster: Cluster, timeline: Timeline) -> None:
    """Draw each member's repeated campaigns, except those with which it starts."""
    won = {witness.term for witness in find_leader_witnesses(cluster)}
    for member, processes in cluster.members.items():
        name = cluster.name_member(member)
        entries = [entry for process in processes for entry in process.entries]
        highest = max(entry.term or 0 for entry in entries)
        starts = _find_starts(entries)
        brief: list[Entry] = []
        for lines, end in _find_campaigns(entries, won):
            # The first member of a cluster campaigns until a quorum has started.
            if end is not None and lines[0] in starts and end.time - starts[lines[0]].time <= START_S:
                continue
            *earlier, last = split_runs(lines, PAUSE_S)
            for run in earlier:
                _draw_run(name, run, None, timeline, is_overtaken=False)
            own_terms = [entry.term for entry in last if entry.term]
            is_outage = _draw_run(name, last, end, timeline, is_overtaken=max(own_terms, default=highest) < highest)
            # terms.py draws a campaign that wins.
            has_won = end is not None and (end.kind is Kind.WINS or end.other == "leader")
            if not is_outage and (not has_won or _count_campaigns(last) > 1):
                brief += last
        _draw_repeats(name, brief, timeline)
        _draw_jumps(name, entries, won, timeline)


def _find_starts(entries: Iterable[Entry]) -> dict[Entry, Entry]:
    """Return the start of each process that campaigns before it has known a leader, by the first line of that campaign."""
    starts = {}
    start = None
    for entry in entries:
        if entry.kind is Kind.START:
            start = entry
        elif entry.kind is Kind.KNOWS:
            start = None
        elif start is not None and _is_campaign(entry):
            starts[entry] = start
            start = None
    return starts


def _is_campaign(entry: Entry) -> bool:
    return entry.kind is Kind.CAMPAIGNS or (entry.kind in (Kind.ROLE, Kind.ENTERS) and entry.other.endswith("candidate"))


def _draw_repeats(name: str, lines: Sequence[Entry], timeline: Timeline) -> None:
    """Mark campaigns that follow each other closely, although none is an outage. A stable cluster has no elections."""
    for run in split_runs(lines, REPEAT_S):
        if (count := _count_campaigns(run)) > 1:
            what = f"{name} campaigns {count:,} times in {format_time_span(run[-1].time - run[0].time)}"
            timeline.add(name, make_mark(run[0], Weight.FAULT, what))


def _count_campaigns(lines: Sequence[Entry]) -> int:
    # A campaign has several lines, each at most once, and an excerpt may have only some of them.
    return max(Counter((entry.kind, entry.other) for entry in lines).values())


def _draw_jumps(name: str, entries: Iterable[Entry], won: Collection[int], timeline: Timeline) -> None:
    """Mark where a member jumps to a term without a leader.

    A peer whose campaigns fail gets far ahead, and pulls others along.
    """
    for earlier, later in pairwise(entry for entry in entries if entry.term):
        is_jump = (later.term or 0) > (earlier.term or 0) + 1
        if is_jump and (later.kind, later.other) == (Kind.ROLE, "follower") and later.term not in won:
            what = f"{name} jumps from term {earlier.term} to term {later.term}, which has no leader in these logs"
            timeline.add(name, make_mark(later, Weight.FAULT, what))


def _find_campaigns(entries: Iterable[Entry], won: Collection[int]) -> Iterator[tuple[list[Entry], Entry | None]]:
    """Yield the lines of successive campaigns, and the one from which on the member has a leader."""
    lines: list[Entry] = []
    for entry in entries:
        if _is_campaign(entry):
            lines.append(entry)
        elif lines and _has_leader(entry, lines[0], won):
            yield lines, entry
            lines = []
    if lines:
        yield lines, None


def _has_leader(entry: Entry, first: Entry, won: Collection[int]) -> bool:
    """Whether a line shows that the campaigns since `first` have ended with a leader.

    etcd also becomes a follower when its pre-vote is rejected, but it stays in its term then.
    """
    if entry.kind is Kind.ROLE:
        return entry.other == "leader" or (entry.term in won and (entry.term or 0) > (first.term or 0))
    return entry.kind in (Kind.KNOWS, Kind.WINS, Kind.ENTERS)


def _draw_run(name: str, run: Sequence[Entry], end: Entry | None, timeline: Timeline, *, is_overtaken: bool) -> bool:
    """Draw a run of campaigns if it is an outage, and return whether it is. One `is_overtaken` by a later term has failed."""
    count = _count_campaigns(run)
    has_failed = is_overtaken or any(entry.hint == FAILED for entry in run)
    notable_count = 3 if end else 2
    if count < notable_count and not (has_failed and end is None):
        return False
    first = run[0]
    last = end if end is not None and end.time - run[-1].time < PAUSE_S else run[-1]
    duration = format_time_span(last.time - first.time)
    times = f"campaigns {count:,} times in {duration}" if count > 1 else "campaigns"
    outcome = "is without a leader until the last one ends" if last is end else "is still without a leader: no election succeeds"
    timeline.add(name, make_mark(first, Weight.LEADER, f"{name} {times} and {outcome}", Severity.OUTAGE))
    timeline.add(name, Band(first.time, last.time, "gap", f"campaigns for {duration}", (first.log.path, first.line)))
    return True


def draw_lease_errors(
    logs: Iterable[Log], beliefs: Mapping[str, Sequence[Belief]], drawn: Collection[Entry], timeline: Timeline
) -> None:
    """Draw the failed requests for Leases, separately for the periods in which the process does and does not hold the Lease."""
    for log in logs:
        errors: dict[tuple[str, int, bool], list[Entry]] = defaultdict(list)
        latest: dict[str, Entry] = {}
        lease = ""
        for entry in log.entries:
            if entry.kind in (Kind.ACQUIRES, Kind.FAILS) or (entry.kind is Kind.ATTEMPTS and _is_held(latest.get(entry.other))):
                latest[entry.other] = entry
            if entry.kind in (Kind.ATTEMPTS, Kind.ACQUIRES, Kind.FAILS, Kind.LEASE_ERROR):
                lease = entry.other or lease  # Up to 1.34, the error of an update does not name the Lease.
            if entry.kind is Kind.LEASE_ERROR and entry not in drawn:
                since = latest.get(lease)
                errors[lease, since.line if since else 0, _is_held(since)].append(entry)
        for (lease, _, is_held), group in errors.items():
            for run in split_runs(group, PAUSE_S):
                _draw_errors(log.name, lease, run, beliefs.get(lease, ()), timeline, is_held=is_held)


def _is_held(latest: Entry | None) -> bool:
    return latest is not None and latest.kind is Kind.ACQUIRES


def _draw_errors(
    name: str, lease: str, run: Sequence[Entry], beliefs: Sequence[Belief], timeline: Timeline, *, is_held: bool
) -> None:
    first = run[0]
    last = run[-1]
    what = f"Lease {shorten_lease_name(lease)}" if lease else "its Lease"
    subject = f"Lease {lease}" if lease else name
    # The log may start while the process is leader, which only its later failure to renew tells.
    is_held |= any(belief.first.log is first.log and belief.first.time <= first.time <= belief.last.time for belief in beliefs)
    if is_held or len(run) < 3:
        repeats = f" ({describe_repeats(run)})" if len(run) > 1 else ""
        mark = make_mark(first, Weight.HINT, f"{name} cannot read or update {what}{repeats}", Severity.WARNING, subject)
        timeline.add(name, mark.attribute_to(run))
        return
    sentence = f"{name} cannot acquire {what}: its requests fail {describe_repeats(run)}"
    earlier = [belief for belief in beliefs if belief.first.time <= last.time]
    if not earlier or (earlier[-1].is_given_up and earlier[-1].last.time <= last.time):
        sentence += ", and these logs have no leader by then"
    timeline.add(name, make_mark(first, Weight.LEADER, sentence, Severity.OUTAGE, subject).attribute_to(run))
    timeline.add(name, Band(first.time, last.time, "gap", f"cannot acquire {what}", (first.log.path, first.line)))
