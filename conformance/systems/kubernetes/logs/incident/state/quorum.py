"""Decides from the views of its members when a store has a quorum and a leader.

A member without a leader proves no loss of the quorum, since it may only be cut off. So each of its failures is compared with
the other logs. The part in which another member confirms a leader, or a write succeeds, is only that member's trouble. In the
rest the quorum is `lost`, or `doubtful` if the members without a log could form one. That lasts until a line shows a quorum.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import inf

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    COLLECTION_S,
    LAG_S,
    OVERDUE_S,
    QUIET_S,
    Period,
    Span,
    Status,
    Subject,
    find_next,
    get_start,
    merge,
    subtract,
    unite,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member, Store
from kubeproof.conformance.systems.kubernetes.logs.incident.state.views import NOTICE_S, View, find_last_loss
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind


def list_elections(store: Store) -> list[float]:
    """Return the times at which a member has learnt of a leader."""
    return sorted(view.period.start for member in store.members for view in member.views if view.leader)


def find_losses(store: Store, writes: list[float]) -> list[Period]:
    """Return the periods without a quorum. `writes` are the sorted times at which a write is known to have succeeded."""
    recoveries = sorted([*list_elections(store), *writes])
    losses = []
    for member in store.members:
        for view, following in pairwise([*member.views, None]):
            assert view is not None
            if not view.is_failure:
                continue
            # Otherwise its log ends, or its process does, and neither brings the quorum back.
            is_led_again = following.period.value == Status.UP if following else not view.period.is_open
            for part in subtract([view.period], _list_working(store, member, view, writes)):
                if part != view.period and part.duration_s < NOTICE_S:
                    continue
                value = Status.LOST if _is_certain(store, member, view, part) else Status.DOUBTFUL
                loss = part._replace(subject=Subject.QUORUM, name=store.name, value=value)
                if part.span[1] == view.period.span[1] and not is_led_again:
                    loss = loss.last_until(find_next(recoveries, part.end))
                losses.append(loss)
    return [loss for loss in merge(losses, NOTICE_S) if loss.is_open or loss.duration_s]


def find_unfinished_election(store: Store, writes: list[float], end: float) -> Period | None:
    """Return the time since a member has lost its leader, if its log ends soon after that and no other shows a leader.

    That is too short for an outage, but nothing shows that it is an ordinary election either. `end` is the last time in all logs.
    """
    unfinished = [
        view.period
        for member in store.members
        if (view := find_last_loss(member.views))
        and not _stays_removed(store, member)
        and end - member.views[-1].period.end <= COLLECTION_S
        and not _list_working(store, member, view, writes)
    ]
    if not unfinished:
        return None
    return min(unfinished, key=get_start)._replace(subject=Subject.QUORUM, name=store.name, value=Status.DOUBTFUL)


def _stays_removed(store: Store, member: Member) -> bool:
    """Whether a member has learnt of no leader since its first removal. A restore can bring it back under its old id."""
    removals = [line for peer in store.members for line in peer.select(Kind.REMOVES)]
    times = [min((line.time for line in removals if line.other == id_), default=inf) for id_ in member.ids]
    noticed = max(times, default=inf) + NOTICE_S  # Until it has noticed its removal, it may still follow an election.
    return noticed < inf and not any(view.leader and view.period.start > noticed for view in member.views)


def _list_working(store: Store, member: Member, failure: View, writes: list[float]) -> list[Span]:
    """Return the times of a member's failure in which the store works without it."""
    led = [span for other in store.witnesses if other is not member for span in _find_leadership(other, failure, member)]
    return [*led, *find_written(writes, failure.period)]


def find_written(writes: list[float], period: Period) -> Iterator[Span]:
    """Yield the time after each write of a period. What has just worked is not taken for broken by a mere silence."""
    for index in range(bisect_right(writes, period.start + CLOCKS_DIFFER_S), bisect_left(writes, period.span[1])):
        yield writes[index], writes[index] + QUIET_S


def _find_leadership(witness: Member, failure: View, failing: Member) -> Iterator[Span]:
    """Yield the times of another member's failure in which a witness has a leader."""
    for view in _list_views_during(witness, failure.period.span):
        since, until = view.period.span
        confirmed = _find_last_confirmation(view, failure.period)
        if _has_seen_loss(view, failure, failing):
            since = min(since, failure.period.start)
            confirmed = max(confirmed, failure.period.start)
        elif not _has_survived(view, failure.period, confirmed):
            continue
        elif view is witness.views[0] and not view.leader:
            since = failure.period.start  # Its leader was elected before its log begins.
        yield since, min(until, confirmed + QUIET_S)


def _list_views_during(member: Member, span: Span) -> list[View]:
    start, end = span
    first = max(0, bisect_right(member.views, start, key=_get_start) - 1)
    return member.views[first : bisect_left(member.views, end, key=_get_start)]


def _find_last_confirmation(view: View, failure: Period) -> float:
    """Return the last time before the end of a failure at which a witness confirms its leader, or minus infinity."""
    _, limit = failure.span
    if failure.value != Status.CRASHED:
        # A paused witness resumes with its old view, and logs that shortly before the failure ends.
        limit = max(view.period.start, limit - NOTICE_S)
    count = bisect_right(view.confirmed, limit)
    return view.confirmed[count - 1] if count else -inf


def _has_survived(view: View, failure: Period, confirmed: float) -> bool:
    """Whether a witness has a leader after another member has failed. `confirmed` is the last time at which it shows one."""
    if confirmed == -inf:
        return False
    is_newly_elected = bool(view.leader) and view.period.start >= failure.start - SIMULTANEOUS_S
    # A crash says nothing about the others, but the loss of a leader may mean that they have just died.
    return failure.value == Status.CRASHED or is_newly_elected or confirmed > failure.start + CLOCKS_DIFFER_S


def _has_seen_loss(view: View, failure: View, failing: Member) -> bool:
    """Whether a witness has lost a running member when that has lost its leader. Then only the link has failed."""
    start, end = failure.period.span
    if failure.is_start or view.period.value != Status.UP or (view.leader and view.period.start > start):
        return False
    first = bisect_left(view.lines, start - NOTICE_S, key=lambda line: line.time)
    last = bisect_right(view.lines, min(start + LAG_S, end - NOTICE_S), key=lambda line: line.time)
    return any(line.kind is Kind.UNREACHABLE and line.other in failing.ids for line in view.lines[first:last])


def _get_start(view: View) -> float:
    return view.period.start


def _is_certain(store: Store, member: Member, failure: View, part: Period) -> bool:
    """Whether the members that may work during a part of one member's failure are too few for a quorum."""
    # Running peers would report a member that is cut off. But a log that falls silent later may just have been saved earlier.
    is_silence_evidence = failure.period.value == Status.LEADERLESS and part.start == failure.period.start
    out = 0
    for other in store.members:
        earlier = other.views[: bisect_right(other.views, part.start + NOTICE_S, key=_get_start)]
        has_failed = any(view.period.value != Status.UP and view.period.overlaps(part.span) for view in earlier[-2:])
        was_logged = other.lines[0].time <= part.start - (0 if any(view.leader for view in earlier[-1:]) else NOTICE_S)
        out += has_failed or (is_silence_evidence and was_logged)
    voters = store.count_voters(member, part.end)
    return voters - out <= voters // 2


def list_confirmed(store: Store, member: Member) -> Iterator[tuple[View, Period]]:
    """Yield the periods in which a member is up and has a leader.

    With the logs of all voters, a silence between two lines means that nothing has changed, since each would report the loss
    of another. With fewer, the logged members may all have been paused, so only the times between close lines count.
    """
    for view in member.views:
        period = view.period._replace(error="")
        is_watched = member.ids and len(store.members) >= store.count_voters(member, period.end)
        for part in unite((time, time + (inf if is_watched else OVERDUE_S)) for time in view.confirmed):
            last = view.confirmed[bisect_left(view.confirmed, part[1]) - 1]
            yield view, period._replace(start=part[0], end=last, is_open=period.is_open and store.end - last < NOTICE_S)


def find_leaders(store: Store, failures: Sequence[Period]) -> Iterator[Period]:
    """Yield the periods with a quorum, and those of each leader. `failures` are those of the quorum and of the members."""
    spans: dict[str, list[Span]] = defaultdict(list)
    for failure in failures:
        spans[failure.name].append(failure.span)
    followed: dict[str, list[Period]] = defaultdict(list)
    for member in store.members:
        own = [
            period._replace(value=store.name_member(view.leader)) for view, period in list_confirmed(store, member) if view.leader
        ]
        for period in subtract(own, spans[member.name]):
            followed[period.value].append(period._replace(subject=Subject.LEADER, name=store.name))
    leaders = [part for name, periods in followed.items() for part in subtract(merge(periods), spans[name] + spans[store.name])]
    yield from leaders
    yield from merge(period._replace(subject=Subject.QUORUM, value=Status.PRESENT) for period in leaders)
