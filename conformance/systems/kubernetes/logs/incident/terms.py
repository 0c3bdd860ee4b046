"""The lanes of a Raft cluster: its leaders, the gaps between them, and the starts and shutdowns of its members."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Band, Timeline, Weight, mark_of
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import lasting
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import AT_ONCE_S, Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import Cluster
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.raft import Witness, witnesses

LATE_S = 1.5
"""A leader that steps down so long after its successor was elected did not hear of it in time. Some logs have whole seconds."""
ELECTION_S = 30.0
"""A connection that broke longer before an election is not its cause."""

Entries = Sequence[tuple[str, Entry]]


def draw_cluster(cluster: Cluster, timeline: Timeline) -> None:
    """Add the lanes of a cluster's members, and one for the times without a leader."""
    entries = [(member, entry) for member, entry in cluster.entries() if entry.kind is not Kind.HINT]
    for member in sorted(cluster.members, key=cluster.name):
        _draw_member(cluster, member, timeline)
    elected: dict[tuple[int, str], Witness] = {}
    for witness in witnesses(cluster):
        elected.setdefault((witness.term, witness.leader), witness)
    places = {entry: index for index, (_, entry) in enumerate(entries)}
    previous = cut_off = None
    for witness, next_ in zip_longest(elected.values(), [*elected.values()][1:]):
        _draw_election(cluster, previous, cut_off, witness, entries[: places[witness.entry]], timeline)
        cut_off = _draw_term(cluster, witness, next_, entries[places[witness.entry] :], timeline)
        previous = witness
    ends = [places[witness.entry] for witness in elected.values()]
    _draw_losses(cluster, entries[: min(ends, default=0)], timeline)
    _draw_losses(cluster, entries[max(ends, default=0) :], timeline)


def _draw_losses(cluster: Cluster, entries: Entries, timeline: Timeline) -> None:
    """Tell who loses its leader before the first election or after the last. Between two, the gap tells that."""
    for member, entry in entries:
        if entry.kind is Kind.LOSES and entry.other != member:
            name = cluster.name(member)
            what = f"{name} loses its leader, {cluster.name(entry.other)}, in term {entry.term}"
            timeline.add(name, mark_of(entry, Weight.FAULT, what))


def _draw_member(cluster: Cluster, member: str, timeline: Timeline) -> None:
    name = cluster.name(member)
    has_stopped = None
    for process in cluster.members[member]:
        for entry in process.entries:
            if entry.kind is Kind.START and has_stopped is not None:
                # A missing shutdown proves no crash: k3s logs none for its etcd, and an excerpt may lack it.
                timeline.add(name, mark_of(entry, Weight.DRAWN if has_stopped else Weight.FAULT, f"{name} restarts"))
            elif entry.kind is Kind.START:
                timeline.add(name, mark_of(entry, Weight.DRAWN, f"{name} starts"))
            elif entry.kind is Kind.STOPS:
                timeline.add(name, mark_of(entry, Weight.FAULT, f"{name} is shut down"))
            elif entry.kind is Kind.NO_QUORUM:
                timeline.add(name, mark_of(entry, Weight.FAULT, f"{name} steps down: it cannot reach a quorum"))
            elif entry.kind is Kind.UNREACHABLE:
                timeline.add(name, mark_of(entry, Weight.DRAWN, f"{name} loses its connection to {cluster.name(entry.other)}"))
        has_stopped = any(each.kind is Kind.STOPS for each in process.entries)


def _draw_election(
    cluster: Cluster, previous: Witness | None, cut_off: Entry | None, witness: Witness, before: Entries, timeline: Timeline
) -> None:
    name = cluster.name(witness.leader)
    what = f"{cluster.name(witness.leader)} becomes leader of term {witness.term}"
    lost = cut_off or (_last_loss(previous, witness, before) if previous is not None else None)
    if previous is not None and previous.leader != witness.leader:
        what += f" instead of {cluster.name(previous.leader)}"
    if lost is not None and (seconds := witness.entry.time - lost.time) >= 0.005:
        gap = f"at least {lasting(seconds)} without a leader"
        timeline.add("no Raft leader", Band(lost.time, witness.entry.time, "gap", gap, (lost.log.path, lost.line)))
        what += f", after {gap}"
    timeline.add(name, mark_of(witness.entry, Weight.LEADER, what))


def _last_loss(previous: Witness, witness: Witness, before: Entries) -> Entry | None:
    """The line from which on no member of these logs had a leader. The outage has begun earlier, when the leader failed."""
    losses: dict[str, Entry] = {}
    for member, entry in reversed(before):
        if entry.time < previous.entry.time:
            break
        if entry.kind is Kind.LOSES:
            losses.setdefault(member, entry)
        elif (entry.kind, entry.other) == (Kind.ENTERS, "candidate"):
            losses[member] = entry
    is_telling = witness.leader in losses or previous.leader in losses or len(losses) == len({each for each, _ in before}) - 2 > 0
    return max(losses.values(), key=lambda each: each.time) if is_telling else None


def _draw_term(cluster: Cluster, witness: Witness, next_: Witness | None, after: Entries, timeline: Timeline) -> Entry | None:
    """Returns the line from which on its leader was unreachable, if the term has ended so."""
    name = cluster.name(witness.leader)
    begin = witness.entry.time
    place = (witness.entry.log.path, witness.entry.line)
    own = next((entry for member, entry in after if member == witness.leader and _ends_term(entry, witness)), None)
    end = min(own.time if own else inf, next_.entry.time if next_ else inf)
    cut_off = None
    if next_ is not None and (own is None or own.kind is Kind.START):
        # A leader that was killed logs nothing, but its peers notice the broken connections. Earlier ones were opened again.
        noticed = [entry for _, entry in after if (entry.kind, entry.other) == (Kind.UNREACHABLE, witness.leader)]
        if noticed := [each for each in noticed if max(begin, end - ELECTION_S) < each.time < end]:
            cut_off = next(each for each in noticed if noticed[-1].time - each.time <= AT_ONCE_S)
            end = cut_off.time
            timeline.add(name, mark_of(cut_off, Weight.FAULT, f"{name}, the leader, becomes unreachable"))
    elif next_ is not None and own is not None and own.time - next_.entry.time > LATE_S:
        late = f"{lasting(own.time - next_.entry.time)} after {cluster.name(next_.leader)} was elected"
        timeline.add(name, Band(end, own.time, "former", f"stale leader of term {witness.term}", (own.log.path, own.line)))
        timeline.add(name, mark_of(own, Weight.LEADER, f"{name} does not step down until {late}: it was paused or partitioned"))
    timeline.add(name, Band(begin, end, "leader", f"term {witness.term}", place))
    return cut_off


def _ends_term(entry: Entry, witness: Witness) -> bool:
    is_follower = entry.kind in (Kind.ROLE, Kind.ENTERS) and entry.other == "follower"
    return entry.kind in (Kind.START, Kind.STOPS) or (is_follower and (entry.term is None or entry.term >= witness.term))
