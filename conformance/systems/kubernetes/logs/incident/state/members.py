"""Decides what has become of each member of a store, from its own log and from what its peers say of it.

A member that is killed logs nothing, but its peers log that it has become inactive, and later that it is active again. A member
that is cut off says the same of all others. So a member's own lines overrule its peers, and a member that is cut off or
removed is no witness.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    INSTANT_S,
    LASTING_S,
    OVERDUE_S,
    QUIET_S,
    Period,
    Span,
    Status,
    Subject,
    find_next,
    merge,
    open_period,
    subtract,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.quorum import list_confirmed
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stalls import list_stalls
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member, Store, read_ids
from kubeproof.conformance.systems.kubernetes.logs.incident.state.views import NOTICE_S, View
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind

PROBE_S = 15.0
"""A probe that has failed is repeated within this time: after 5 s, or after 11 s if it asks for the version."""
STABLE_S = 10.0
"""A member that stays up for this long has left its crash loop."""
EXPELLED = "it exits because a member that was started with --force-new-cluster rejects it as removed"
RESTARTED = "it was removed from the cluster, but is started again with its old data"


class _Layers(NamedTuple):
    """What the logs say of one member. Where periods overlap, that of the earlier field counts."""

    removed: list[Period]
    own_failures: list[Period]
    unreachable: list[Period]
    up: list[Period]


def follow_members(store: Store, losses: Sequence[Period]) -> Iterator[Period]:
    """Yield the periods of all members, also of those without a log. `losses` are the periods without a quorum."""
    returns = _list_returns(store)
    removals = [period.last_until(find_next(returns[period.name], period.start + NOTICE_S)) for period in _find_removals(store)]
    reported: dict[str, list[Period]] = defaultdict(list)
    for witness in store.members:
        failures = [view.period for view in witness.views if view.is_failure]
        cut_off = [period.span for period in subtract(failures, [loss.span for loss in losses]) if period.duration_s > NOTICE_S]
        cut_off += [view.period.span for view in witness.views if view.period.value == Status.REMOVED]
        cut_off += [period.span for period in removals if period.name == witness.name]
        for period in _list_unreachable(store, witness, returns):
            if not any(start - NOTICE_S <= period.start < end for start, end in cut_off):
                reported[period.name].append(period)
    logged = {member.name: member for member in store.members}
    for name in sorted({*logged, *reported}):
        removed = [period for period in removals if period.name == name]
        layers = _Layers(merge(removed), [], merge(reported[name]), [])
        if member := logged.get(name):
            layers = _add_own_account(member, store, layers, losses, returns[name])
            yield from _list_clusters(member)
        covered: list[Span] = []
        for layer in layers:
            yield from (part for part in subtract(layer, covered) if not _is_brief(part))
            covered += [period.span for period in layer]


def _add_own_account(member: Member, store: Store, layers: _Layers, losses: Sequence[Period], returns: list[float]) -> _Layers:
    """Return what its peers say of a member, completed and corrected by its own log."""
    own_failures = [*_list_own_failures(member, store, returns), *list_stalls(member, store)]
    is_expelled = any(period.cause == EXPELLED for period in own_failures)
    confirmed = [time for view in member.views for time in view.confirmed]
    reported = [period for period in layers.unreachable if not _is_refuted(period, confirmed)]
    silences = [*_list_silences(member, losses)]
    # A silent member may have failed at any time since its last line.
    unknown = [(max((time for time in confirmed if time < period.start), default=0), period.start) for period in silences]
    up = merge(subtract((period for _, period in list_confirmed(store, member)), unknown))
    # A removed member that starts again was probably not meant to be removed.
    starts = [view.period.start for view in member.views if view.is_start]
    removed = [period.last_until(min(period.span[1], find_next(starts, period.start))) for period in layers.removed]
    return _Layers([] if is_expelled else removed, own_failures, merge([*reported, *silences]), up)


def _is_brief(period: Period) -> bool:
    """Whether a period is only a reconnection, or the rest of one that the member's own log describes."""
    return period.value == Status.UNREACHABLE and not period.is_open and period.duration_s < 2 * SIMULTANEOUS_S


def _list_returns(store: Store) -> dict[str, list[float]]:
    """Return for each member the times at which it is known to take part."""
    returns = defaultdict(list)
    for member in store.members:
        for line in member.select(Kind.REACHABLE, Kind.KNOWS):
            returns[store.name_member(line.other)].append(line.time)
        returns[member.name] += [view.period.start for view in member.views if view.leader]
    return defaultdict(list, {name: sorted(times) for name, times in returns.items()})


def _list_unreachable(store: Store, witness: Member, returns: dict[str, list[float]]) -> Iterator[Period]:
    """Yield the periods in which a member cannot reach a peer. One that shuts down closes its connections itself."""
    end = witness.views[-1].period.end
    running = [view for view in witness.views if view.period.value in (Status.UP, Status.LEADERLESS)]
    for line in (line for view in running for line in view.lines if line.kind is Kind.UNREACHABLE):
        if end - line.time < SIMULTANEOUS_S and store.end - end > OVERDUE_S:
            continue  # These are the last words of the witness, whose shutdown the log may lack.
        if "permanently removed" in line.error:
            continue  # The peer has answered, and has said this of the witness.
        period = open_period(Subject.MEMBER, store.name_member(line.other), Status.UNREACHABLE, line)
        yield period._replace(end=end).last_until(find_next(returns[period.name], line.time - INSTANT_S))

    # Only probes show a peer that is paused, or that was lost before the log or the witness has started.
    probes: dict[str, list[Entry]] = defaultdict(list)
    for line in witness.select(Kind.PROBE_FAILS):
        probes[store.name_member(line.other)].append(line)
    for name, lines in probes.items():
        own = [line.time for member in store.members if member.name == name for line in member.lines]
        for run in split_runs(lines, PROBE_S):
            first, last = run[0].time, run[-1].time
            if last - first <= CLOCKS_DIFFER_S:
                continue  # A single probe may report an old failure.
            over = find_next(returns[name], first)
            if (resumed := find_next(own, first)) > last:
                over = min(over, resumed)
            if min(over, end) - last > PROBE_S:
                over = last
            yield open_period(Subject.MEMBER, name, Status.UNREACHABLE, run[0])._replace(end=last).last_until(over)


def _list_silences(member: Member, losses: Sequence[Period]) -> Iterator[Period]:
    """Yield the losses of the quorum in which a member logs nothing. If it were running, it would campaign."""
    times = [line.time for line in member.lines]
    for loss in losses:
        start, end = loss.span
        is_silent = times[0] < start and find_next(times, start + NOTICE_S) >= end - NOTICE_S
        if loss.value == Status.LOST and loss.duration_s > LASTING_S and is_silent:
            yield loss._replace(subject=Subject.MEMBER, name=member.name, value=Status.UNREACHABLE, error="")


def _is_refuted(period: Period, confirmed: list[float]) -> bool:
    """Whether an unreachable member has a leader until the end of that time. Then only one of its links has failed."""
    index = bisect_left(confirmed, max(period.start + NOTICE_S, period.end - QUIET_S))
    return index < len(confirmed) and confirmed[index] < period.span[1] - NOTICE_S


def _list_own_failures(member: Member, store: Store, returns: list[float]) -> list[Period]:
    """Return the periods in which a member is down by its own account. A crash loop is one, with the starts in between."""
    rejections = [line.time for peer in store.members for line in peer.select(Kind.FOREIGN) if line.other in member.ids]
    sightings = sorted([*returns, *rejections])
    periods = []
    follows_start = False
    for view in member.views:
        period = view.period
        if period.value == Status.UP:
            if period.duration_s >= STABLE_S:
                periods.append(period)  # It keeps the crashes before it apart from those after it.
        elif period.value != Status.LEADERLESS:
            periods.append(_explain_exit(_find_downtime(view, store, sightings), store, follows_start=follows_start))
        elif view.is_failure:
            has_died = store.end - period.end > OVERDUE_S  # Otherwise it would still campaign.
            periods.append(period.close() if period.is_open and has_died else period)
        follows_start = view.is_start
    return [period for period in _join_crashes(periods) if period.value != Status.UP]


def _find_downtime(exited: View, store: Store, sightings: list[float]) -> Period:
    """Return the period from an exit to the next start. `sightings` are the times at which the member is known to run."""
    last_line = exited.lines[-1].time
    _, next_start = exited.period.span
    # If its peers meet it before its next start, the log of a process is missing, and only they can tell its state.
    if find_next(sightings, last_line + SIMULTANEOUS_S) < next_start - CLOCKS_DIFFER_S:
        return exited.period.last_until(last_line)
    return exited.period._replace(end=store.end).last_until(next_start)


def _explain_exit(period: Period, store: Store, *, follows_start: bool) -> Period:
    """Return the exit of a removed member as a crash with its cause, if the member was meant to run."""
    if period.value == Status.REMOVED and store.has_forced_start(period.start):
        return period._replace(value=Status.CRASHED, cause=EXPELLED)
    if period.value == Status.REMOVED and follows_start:
        return period._replace(value=Status.CRASHED, cause=RESTARTED)
    return period


def _join_crashes(periods: Sequence[Period]) -> list[Period]:
    """Return some periods with each series of crashes as one."""
    joined: list[Period] = []
    for period in periods:
        if joined and joined[-1].value == period.value == Status.CRASHED:
            joined[-1] = joined[-1]._replace(end=period.end, is_open=period.is_open, symptoms=period.symptoms)
        else:
            joined.append(period)
    return joined


def _find_removals(store: Store) -> list[Period]:
    """Return an open period for each removed member."""
    logged = {line.other: line for member in store.members for line in reversed(member.select(Kind.REMOVES))}
    lines = _find_silent_removals(store) | logged
    return [open_period(Subject.MEMBER, store.name_member(id_), Status.REMOVED, line) for id_, line in lines.items()]


def _find_silent_removals(store: Store) -> dict[str, Entry]:
    """Return the ids that the last configuration lacks, with its line. A restore or --force-new-cluster logs no removal."""
    survivor = max(store.members, key=_find_last_confirmation)
    configurations = survivor.select(Kind.VOTERS)
    if not configurations or not survivor.views[-1].leader:
        return {}
    last = configurations[-1]
    configured = {store.name_member(id_) for id_ in read_ids(last.other)}
    still_logging = {member.name for member in store.members if member.lines[-1].time > last.time}
    still_mentioned = {store.name_member(line.other) for line in survivor.lines if line.time > last.time + NOTICE_S}
    kept = configured | still_logging | still_mentioned
    return {id_: last for id_ in survivor.list_peers() if store.name_member(id_) not in kept}


def _find_last_confirmation(member: Member) -> float:
    return max((view.confirmed[-1] for view in member.views if view.confirmed), default=0)


def _list_clusters(member: Member) -> list[Period]:
    """Return the cluster id of each process of a member, as far as its file goes."""
    lines = [line for line in member.select(Kind.CLUSTER, Kind.FORCED) if line.other]
    periods = []
    for line, following in pairwise([*lines, None]):
        assert line is not None
        end = min(line.log.lines[-1].time, following.time if following else inf)
        periods.append(open_period(Subject.CLUSTER, member.name, line.other, line).last_until(end))
    return [period for _, equal in groupby(periods, key=lambda period: period.value) for period in merge(equal)]
