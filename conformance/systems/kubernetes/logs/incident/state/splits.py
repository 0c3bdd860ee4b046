"""Finds a split brain: two stores that claim the same members, and each have a leader at the same time.

Raft cannot prevent that, because it is done to Raft from outside: one member is restored from a backup, starts with an empty
disk as a cluster of its own, or gets --force-new-cluster. The same steps are right once the other members have stopped, and a
restore of all members passes through a time with two cluster ids. So a split needs lines that confirm both leaders. If members
only keep rejecting each other's cluster id, it is `doubtful`.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LAG_S,
    OVERDUE_S,
    Period,
    Status,
    Subject,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member, Store
from kubeproof.conformance.systems.kubernetes.logs.incident.state.views import View
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind


class Side(NamedTuple):
    """A view with a leader. `origin` is the line with which its member has entered its cluster, and `rejections` are its own."""

    member: Member
    view: View
    origin: Entry | None
    rejections: list[Entry]

    @property
    def cluster(self) -> str:
        return self.origin.other if self.origin else ""

    @property
    def is_forced(self) -> bool:
        return self.origin is not None and self.origin.kind is Kind.FORCED


class Split(NamedTuple):
    """The `newer` side has got its leader while the `older` one had its own."""

    period: Period
    older: Side
    newer: Side


def find_split(store: Store) -> Split | None:
    """Return the first split of a store."""
    signs = [line for member in store.members for line in member.select(Kind.CLUSTER, Kind.FORCED, Kind.FOREIGN)]
    if all(line.kind is Kind.CLUSTER and line.other == signs[0].other for line in signs):
        return None
    sides = sorted((side for member in store.members for side in _list_sides(member)), key=lambda side: side.view.period.start)
    pairs = []
    concurrent: list[Side] = []
    for newer in sides:
        concurrent = [side for side in concurrent if side.view.confirmed[-1] > newer.view.period.start + CLOCKS_DIFFER_S]
        pairs += [(older, newer) for older in concurrent if _are_rivals(older, newer)]
        concurrent.append(newer)
    if not pairs:
        return None
    older, newer = pairs[0]
    period = newer.view.period._replace(subject=Subject.STORES, name=store.name, value=Status.SPLIT, end=store.end, error="")
    over = max(min(side.view.period.span[1] for side in pair) for pair in pairs)
    rejected = max((line.last_time for line in signs if line.kind is Kind.FOREIGN), default=store.end)
    return Split(period.last_until(min(over, rejected) if store.end - rejected > OVERDUE_S else over), older, newer)


def find_mismatch(store: Store) -> Period | None:
    """Return the period up to the end of the logs in which members reject each other's cluster id."""
    lines = sorted((line for member in store.members for line in member.select(Kind.FOREIGN)), key=lambda line: line.time)
    if not lines:
        return None
    *_, run = split_runs(lines, OVERDUE_S)
    last = max(line.last_time for line in run)
    rejecting = {line.log for line in run if line.last_time > last - CLOCKS_DIFFER_S}
    # Members retry ten times a second, so the mismatch is over if they go on without it, or have shut down.
    for member in store.members:
        view = member.views[-1]
        is_running = view.period.value in (Status.UP, Status.LEADERLESS)
        if view.lines[-1].log in rejecting and is_running and view.period.end < last + OVERDUE_S:
            return open_period(Subject.STORES, store.name, Status.DOUBTFUL, run[0])._replace(end=last)
    return None


def _list_sides(member: Member) -> Iterator[Side]:
    origin = None
    has_led = False
    for view in member.views:
        has_led |= view.leader in member.ids
        if view.confirmed:
            yield Side(member, view, origin, [line for line in view.lines if line.kind is Kind.FOREIGN])
        for line in view.lines:
            if line.kind is Kind.FORCED or (line.kind is Kind.CLUSTER and (origin is None or origin.other != line.other)):
                origin = line
                has_led = False
            elif line.kind in (Kind.VOTE, Kind.REQUESTS) and has_led and origin and origin.kind is Kind.FORCED:
                origin = None  # It has peers again.


def _are_rivals(older: Side, newer: Side) -> bool:
    """Whether two concurrent sides are different stores, of which one still counts a member of the other as its own."""
    if older.member is newer.member or (older.view.leader and older.view.leader == newer.view.leader):
        return False
    for side, other in (older, newer), (newer, older):
        start, end = other.view.period.span
        if any(line.other in other.member.ids and start + CLOCKS_DIFFER_S < line.time < end for line in side.rejections):
            return True
    is_released = any(
        line.other in newer.member.ids and line.time < newer.view.period.start for line in older.member.select(Kind.REMOVES)
    )
    are_different = bool(older.cluster and newer.cluster) and older.cluster != newer.cluster
    has_left = any(
        side.is_forced and side.view.leader in side.member.ids and _has_stayed(other, side)
        for side, other in ((older, newer), (newer, older))
    )
    return has_left or (are_different and not is_released)


def _has_stayed(side: Side, forced: Side) -> bool:
    """Whether a member is still in the cluster that a forced one has left: it has another leader, or keeps missing that one."""
    since = forced.origin.time if forced.origin else 0.0
    # Once it has joined, the two may differ about the leader as any members do.
    if any(
        since < view.period.start <= side.view.period.start and view.leader in forced.member.ids for view in side.member.views
    ):
        return False
    misses = [line for line in side.view.lines if line.kind is Kind.PROBE_FAILS and line.other in forced.member.ids]
    return bool(side.view.leader) or (side.view.period.start < since and any(line.time > since + LAG_S for line in misses))
