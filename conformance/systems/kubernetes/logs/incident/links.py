"""Adds the broken links between members of etcd to the incident timeline, where summary.py finds them as causes.

A member logs every few seconds which peer it cannot reach. It cannot know whether the peer or the network has failed, so the
sentence names both ends. If a log shows that one end has exited, then that is the cause, and the link is not drawn.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.incident.repeats import describe_repeats, split_runs
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, QUIET_S, Period, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import Member, Store
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import SIMULTANEOUS_S, Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, rate_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind


class _Break(NamedTuple):
    """The lines in which some members, from about the same time on, fail to reach one peer."""

    witnesses: list[str]
    peer: str
    lines: list[Entry]


def draw_links(store: Store, periods: Sequence[Period], timeline: Timeline) -> set[Entry]:
    """Draw the broken links of a store, and return their lines. `periods` are the state of the control plane."""
    states = [period for period in periods if period.subject is Subject.MEMBER]
    breaks = _join_witnesses([each for member in store.members for each in _find_breaks(store, member, states)])
    for each in breaks:
        first, *others = each.lines
        repeats = f" ({describe_repeats(each.lines)})" if each.lines[-1].time - first.time >= SIMULTANEOUS_S else ""
        what = f"{join_names(sorted(each.witnesses))} cannot reach {each.peer}{repeats}"
        # A peer that is not up has a sentence of its own in the state.
        weight, severity = (Weight.FAULT, Severity.FAULT) if _is_peer_up(each, states) else (Weight.HINT, Severity.WARNING)
        timeline.add(each.peer, make_mark(first, weight, what, severity)._replace(is_broken_link=True))
        for line in others:
            timeline.add(each.peer, make_mark(line, Weight.DRAWN, f"{line.log.name} cannot reach {each.peer}"))
    return {line for each in breaks for line in each.lines}


def _find_breaks(store: Store, witness: Member, states: Sequence[Period]) -> Iterator[_Break]:
    exits = [period for period in states if period.value in (Status.STOPPED, Status.CRASHED, Status.REMOVED)]
    leaderless = [period for period in states if (period.name, period.value) == (witness.name, Status.LEADERLESS)]
    cut_off = min((period.start - LAG_S for period in leaderless if period.is_open), default=inf)
    by_peer: dict[str, list[Entry]] = defaultdict(list)
    for line in witness.select(Kind.UNREACHABLE, Kind.PROBE_FAILS):
        peer = store.name_member(line.other)
        around = (line.time - LAG_S, line.time + CLOCKS_DIFFER_S)
        has_exited = any(period.name in (witness.name, peer) and period.overlaps(around) for period in exits)
        # A rejected certificate explains more than the link that it breaks, so errors.py draws that line.
        if not has_exited and rate_error(line.error) < Depth.ROOT:
            by_peer[peer].append(line)
    for peer, lines in by_peer.items():
        for run in split_runs(lines, QUIET_S):
            # Healthy members reconnect now and then. But one failed probe counts if its writer never has a leader again.
            is_final = run[-1].kind is Kind.PROBE_FAILS and run[-1].time >= cut_off
            if is_final or run[-1].time - run[0].time > CLOCKS_DIFFER_S:
                yield _Break([witness.name], peer, [*run])


def _join_witnesses(breaks: Sequence[_Break]) -> list[_Break]:
    joined: list[_Break] = []
    for each in sorted(breaks, key=lambda each: (each.peer, each.lines[0].time)):
        last = joined[-1] if joined else None
        if last and last.peer == each.peer and each.lines[0].time - last.lines[0].time <= LAG_S:
            lines = sorted([*last.lines, *each.lines], key=attrgetter("time"))
            joined[-1] = _Break([*last.witnesses, *each.witnesses], each.peer, lines)
        else:
            joined.append(each)
    return joined


def _is_peer_up(broken: _Break, states: Sequence[Period]) -> bool:
    span = (broken.lines[0].time, broken.lines[-1].time)
    return {period.value for period in states if period.name == broken.peer and period.overlaps(span)} == {Status.UP}
