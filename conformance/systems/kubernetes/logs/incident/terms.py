"""Adds a Raft cluster, such as etcd, to the incident timeline: the leader of each term, the gaps between them, and restarts.

ordinary.py calls it with the members' parsed logs. A `Witness` is a line that names the leader of a term. The end of a term
must often be inferred, since a killed leader logs nothing: then it is when the peers lose their connection to it. A leader that
steps down long after its successor's election is drawn as stale.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from heapq import heappop, heappush
from itertools import zip_longest
from math import inf
from operator import attrgetter
from pathlib import PurePath

from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Band, Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import format_time_span
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import Cluster
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import SYNCS_SLOWLY, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import Witness, find_leader_witnesses

LATE_S = 1.5
"""A leader that steps down this long after its successor was elected did not hear of it in time. Some logs have whole seconds."""
ELECTION_S = 30.0
"""A connection that broke longer before an election is not its cause."""

Entries = Sequence[tuple[str, Entry]]
"""Log entries, each with the id of its member."""
_get_time = attrgetter("time")


class _Index:
    """Finds the lines around an election without a scan of the log, since a cluster may go through 500,000 terms."""

    def __init__(self, entries: Entries, elections: Iterable[Witness], syncs: Entries) -> None:
        self.positions = {entry: position for position, (_, entry) in enumerate(entries)}
        self.own_ends = _find_own_ends(entries, elections)
        self._first_positions: dict[str, int] = {}
        self._losses: dict[str, list[Entry]] = defaultdict(list)
        self._candidacies: dict[str, list[Entry]] = defaultdict(list)
        self._broken: dict[str, list[Entry]] = defaultdict(list)
        self._syncs: dict[str, list[Entry]] = defaultdict(list)
        for member, entry in sorted(syncs, key=lambda pair: _compute_sync_end(pair[1])):
            self._syncs[member].append(entry)
        for position, (member, entry) in enumerate(entries):
            self._first_positions.setdefault(member, position)
            if entry.kind is Kind.LOSES:
                self._losses[member].append(entry)
            elif (entry.kind, entry.other) == (Kind.ENTERS, "candidate"):
                self._candidacies[member].append(entry)
            elif entry.kind is Kind.UNREACHABLE:
                self._broken[entry.other].append(entry)

    def list_members(self, before: Entry) -> list[str]:
        """Return the members that have logged anything before a line."""
        return [member for member, position in self._first_positions.items() if position < self.positions[before]]

    def find_loss(self, member: str, since: float, before: Entry) -> Entry | None:
        """Return where a member loses its leader in a period. hashicorp/raft shows that only by its first candidacy."""
        if found := self._find_period(self._candidacies[member], since, before):
            return self._candidacies[member][found[0]]
        if found := self._find_period(self._losses[member], since, before):
            return self._losses[member][found[-1]]
        return None

    def list_broken_connections(self, peer: str, begin: float, end: float) -> list[Entry]:
        """Return the lines between two times in which a member loses its connection to a peer."""
        lines = self._broken[peer]
        return lines[bisect_right(lines, begin, key=_get_time) : bisect_left(lines, end, key=_get_time)]

    def find_sync(self, member: str, time: float) -> Entry | None:
        """Return the slow sync of its disk that a member was waiting for at a time. A member syncs one write at a time."""
        syncs = self._syncs[member]
        position = bisect_left(syncs, time, key=_compute_sync_end)
        if position < len(syncs) and _compute_sync_end(syncs[position]) - syncs[position].duration_s < time:
            return syncs[position]
        return None

    def _find_period(self, lines: Sequence[Entry], since: float, before: Entry) -> range:
        end = bisect_left(lines, self.positions[before], key=self.positions.__getitem__)
        return range(bisect_left(lines, since, key=_get_time), end)


def _compute_sync_end(sync: Entry) -> float:
    """Return when the longest of some repeated slow syncs has ended, which is when etcd logs it."""
    return sync.time + sync.longest_after_s


def _describe_stall(cluster: Cluster, leader: Witness, successor: Witness, index: _Index) -> str:
    """Return what a leader's own log shows of a sync that spans the election of its successor, if there is one.

    etcd measures a sync by the clock, so one during which its process is paused looks the same as one of a slow disk.
    """
    sync = index.find_sync(leader.leader, successor.entry.time)
    if sync is None or leader.leader == successor.leader:
        return ""
    before_s = successor.entry.time - (_compute_sync_end(sync) - sync.duration_s)
    return (
        f"The log of {cluster.name_member(leader.leader)} shows a sync that took {format_time_span(sync.duration_s)}, "
        f"and began {format_time_span(before_s)} before the election "
        f"({PurePath(sync.log.path).name}:{sync.longest_line or sync.line}): a slow disk, or a pause of the process"
    )


def _find_own_ends(entries: Entries, elections: Iterable[Witness]) -> dict[tuple[int, str], Entry]:
    """Return for each term and its leader the line in which that steps down, stops or restarts, if it has logged one."""
    by_line = {witness.entry: witness for witness in elections}
    open_terms: dict[str, list[int]] = defaultdict(list)
    ends = {}
    for member, entry in entries:
        if witness := by_line.get(entry):
            heappush(open_terms[witness.leader], witness.term)
        terms = open_terms[member]
        while terms and _ends_term(entry, terms[0]):
            ends[heappop(terms), member] = entry
    return ends


def draw_cluster(cluster: Cluster, timeline: Timeline) -> None:
    """Add the lanes of a cluster's members, and one for the times without a leader."""
    all_entries = cluster.list_entries()
    entries = [(member, entry) for member, entry in all_entries if entry.kind is not Kind.HINT]
    syncs = [(member, entry) for member, entry in all_entries if entry.hint == SYNCS_SLOWLY]
    for member in sorted(cluster.members, key=cluster.name_member):
        _draw_member(cluster, member, timeline)
    elected: dict[tuple[int, str], Witness] = {}
    for witness in find_leader_witnesses(cluster):
        elected.setdefault((witness.term, witness.leader), witness)
    index = _Index(entries, elected.values(), syncs)
    previous = cut_off = None
    for witness, following in zip_longest(elected.values(), [*elected.values()][1:]):
        _draw_election(cluster, previous, cut_off, witness, index, timeline)
        cut_off = _draw_term(cluster, witness, following, index, timeline)
        previous = witness
    election_positions = [index.positions[witness.entry] for witness in elected.values()]
    _draw_losses(cluster, entries[: min(election_positions, default=0)], timeline)
    _draw_losses(cluster, entries[max(election_positions, default=0) :], timeline)


def _draw_losses(cluster: Cluster, entries: Entries, timeline: Timeline) -> None:
    """Mark the members that lose their leader.

    This is for before the first election and after the last, where no gap is drawn.
    """
    for member, entry in entries:
        if entry.kind is Kind.LOSES and entry.other != member:
            name = cluster.name_member(member)
            what = f"{name} loses its leader, {cluster.name_member(entry.other)}, in term {entry.term}"
            timeline.add(name, make_mark(entry, Weight.FAULT, what))


def _draw_member(cluster: Cluster, member: str, timeline: Timeline) -> None:
    name = cluster.name_member(member)
    has_stopped = None
    for process in cluster.members[member]:
        for entry in process.entries:
            if entry.kind is Kind.START and has_stopped is not None:
                # A missing shutdown proves no crash: k3s logs none for its etcd, and an excerpt may lack it.
                timeline.add(name, make_mark(entry, Weight.DRAWN if has_stopped else Weight.FAULT, f"{name} restarts"))
            elif entry.kind is Kind.START:
                timeline.add(name, make_mark(entry, Weight.DRAWN, f"{name} starts"))
            elif entry.kind is Kind.STOPS:
                timeline.add(name, make_mark(entry, Weight.FAULT, f"{name} is shut down", depth=Depth.STOP))
            elif entry.kind is Kind.NO_QUORUM:
                timeline.add(
                    name, make_mark(entry, Weight.FAULT, f"{name} steps down: it cannot reach a quorum", depth=Depth.SYMPTOM)
                )
            elif entry.kind is Kind.UNREACHABLE:
                timeline.add(
                    name, make_mark(entry, Weight.DRAWN, f"{name} loses its connection to {cluster.name_member(entry.other)}")
                )
        has_stopped = any(line.kind is Kind.STOPS for line in process.entries)


def _draw_election(
    cluster: Cluster, previous: Witness | None, cut_off: Entry | None, witness: Witness, index: _Index, timeline: Timeline
) -> None:
    name = cluster.name_member(witness.leader)
    what = f"{cluster.name_member(witness.leader)} becomes leader of term {witness.term}"
    lost = cut_off
    if lost is None and previous is not None:
        lost = _find_last_loss(previous, witness, index)
    if previous is not None and previous.leader != witness.leader and previous.term == witness.term:
        what += f", which {cluster.name_member(previous.leader)} has already won"
        lost = None  # With two leaders of one term, the loss of one proves no time without a leader.
    elif previous is not None and previous.leader != witness.leader:
        what += f" instead of {cluster.name_member(previous.leader)}"
    seconds = witness.entry.time - lost.time if lost else 0.0
    if lost is not None and seconds >= 0.005:
        gap = f"at least {format_time_span(seconds)} without a leader"
        timeline.add_vacancy("no Raft leader", Band(lost.time, witness.entry.time, "gap", gap, (lost.log.path, lost.line)))
        what += f", after {gap}"
    stall = ""
    if previous is not None and (stall := _describe_stall(cluster, previous, witness, index)):
        what += f", during a long sync of {cluster.name_member(previous.leader)}"
    severity = Severity.FAILOVER if previous else Severity.NONE
    timeline.add(
        name,
        make_mark(witness.entry, Weight.LEADER, what, severity, cluster.title)._replace(
            cause=stall, duration_s=max(0.0, seconds)
        ),
    )


def _find_last_loss(previous: Witness, witness: Witness, index: _Index) -> Entry | None:
    """Return the line from which on no member in these logs had a leader. The outage started earlier, when the leader failed."""
    members = index.list_members(witness.entry)
    losses = {member: loss for member in members if (loss := index.find_loss(member, previous.entry.time, witness.entry))}
    # The losses prove a gap if they include the old or the new leader, or else all other members.
    other_members = len(members) - 2
    proves_gap = witness.leader in losses or previous.leader in losses or len(losses) == other_members > 0
    return max(losses.values(), key=lambda loss: loss.time) if proves_gap else None


def _draw_term(cluster: Cluster, witness: Witness, following: Witness | None, index: _Index, timeline: Timeline) -> Entry | None:
    """Draw one leader's term. If it has ended because the leader became unreachable, return the line that shows this."""
    name = cluster.name_member(witness.leader)
    start = witness.entry.time
    place = (witness.entry.log.path, witness.entry.line)
    own_end = index.own_ends.get((witness.term, witness.leader))
    end = min(own_end.time if own_end else inf, following.entry.time if following else inf)
    cut_off = None
    if following is not None and (own_end is None or own_end.kind is Kind.START):
        # A leader that was killed logs nothing, but its peers notice the broken connections. Earlier ones were opened again.
        if noticed := index.list_broken_connections(witness.leader, max(start, end - ELECTION_S), end):
            cut_off = next(line for line in noticed if noticed[-1].time - line.time <= SIMULTANEOUS_S)
            end = cut_off.time
            timeline.add(name, make_mark(cut_off, Weight.DRAWN, f"{name}, the leader, becomes unreachable", depth=Depth.STOP))
    elif following is not None and own_end is not None and own_end.time - following.entry.time > LATE_S:
        delay_s = own_end.time - following.entry.time
        successor = cluster.name_member(following.leader)
        timeline.add(
            name, Band(end, own_end.time, "former", f"stale leader of term {witness.term}", (own_end.log.path, own_end.line))
        )
        stall = _describe_stall(cluster, witness, following, index)
        why = "it was paused, or its disk stalled" if stall else "it was paused, stalled or partitioned"
        what = f"{name} does not step down until {format_time_span(delay_s)} after {successor} was elected: {why}"
        mark = make_mark(own_end, Weight.LEADER, what, Severity.OUTAGE, cluster.title)
        timeline.add(name, mark._replace(cause=stall, duration_s=delay_s))
    timeline.add(name, Band(start, end, "leader", f"term {witness.term}", place))
    return cut_off


def _ends_term(entry: Entry, term: int) -> bool:
    is_follower = entry.kind in (Kind.ROLE, Kind.ENTERS) and entry.other == "follower"
    return entry.kind in (Kind.START, Kind.STOPS) or (is_follower and (entry.term is None or entry.term >= term))
