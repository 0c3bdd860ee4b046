"""Cuts a trace into the stretches that the specification `raft` covers, and names what lies between them.

The specification has fixed members, and a node that stores its state before any message leaves. Where a trace departs from that,
the result gets a gap, and the next stretch starts at the next origin.
"""

from collections.abc import Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.translation.lines import TraceLine, Uncovered
from kubeproof.conformance.systems.raft.translation.origins import Origin, Origins, find_first_start
from kubeproof.conformance.systems.raft.translation.steps import Stretch
from kubeproof.conformance.systems.raft.translation.traffic import Traffic
from kubeproof.conformance.systems.raft.translation.voters import find_change_of_voters, find_dissent, find_first_voters
from kubeproof.conformance.validation.translation import Translation

LINES_BETWEEN_LIMITS = 4096
NO_ORIGIN = "the trace has neither a common first start of its nodes, nor a leader that commits its log: record a longer time"


def translate(lines: Sequence[TraceLine], limits: Limits) -> Translation:
    """Translate the events of all nodes, in which each message is sent before it is received."""
    translation = Translation(len(lines))
    departures: list[Uncovered] = []
    if voters := find_first_voters(lines):
        departures += filter(None, [find_change_of_voters(lines, voters) or find_dissent(lines, voters)])
        translation.remarks.append(
            f"the voters are taken to be {voters}, which is the membership that the first candidate or leader reports"
        )
    origins = Origins(lines)
    origin = find_first_start(lines) or origins.find_next(_find_common_start(lines))
    if absent := _find_absent_node(lines, origin):
        translation.gaps.append(absent)
        return translation
    if origin is None:
        translation.gaps.append(Gap(GapKind.UNREAD, NO_ORIGIN))
    elif origin.leader:
        first = lines[origin.position]
        translation.remarks.append(
            f"the trace starts in the middle: it is checked from line {first.number} of {first.file}, "
            f"where node {origin.leader} is leader of term {origin.term} with {origin.base:,} entries"
        )
    while origin is not None:
        stretch = Stretch(origin, lines[origin.position])
        following = None
        for position in range(origin.position, len(lines)):
            if position % LINES_BETWEEN_LIMITS == 0:
                limits.check()
            try:
                stretch.take(lines[position])
            except Uncovered as departure:
                departures.append(departure)
                following = origins.find_next(position + 1)
                break
        departures += filter(None, (stretch.recount, stretch.unreceived))
        translation.logs.append(stretch.finish())
        translation.assumptions += stretch.assumptions
        origin = following
    translation.gaps += _summarize(departures)
    return translation


def _find_absent_node(lines: Sequence[TraceLine], origin: Origin | None) -> Gap | None:
    """Return a gap if a message comes from a node that has no events, unless it may be from before the origin."""
    nodes = {line.event.actor for line in lines}
    for line in lines:
        if not isinstance(line.event, events.Receive) or (message := line.event.message).from_ in nodes:
            continue
        if origin is None or Traffic(origin).express_sent(message):
            reason = (
                f"line {line.number}: node {message.from_} has sent a message, but has no events: give all files, with --merge"
            )
            return Gap(GapKind.UNREAD, reason, place=(line.file, line.number))
    return None


def _find_common_start(lines: Sequence[TraceLine]) -> int:
    """Return the position from which no file lacks its node's events. Only a node that starts empty has no earlier ones."""
    starts: dict[str, int] = {}
    for position, line in enumerate(lines):
        is_new_node = isinstance(line.event, events.Start) and not line.last
        starts.setdefault(line.file, 0 if is_new_node else position)
    return max(starts.values(), default=0)


def _summarize(departures: Sequence[Uncovered]) -> list[Gap]:
    """Return one gap for each kind of departure, at its first line."""
    gaps: dict[str, Gap] = {}
    for departure in departures:
        line = departure.line
        reason = f"line {line.number}: {departure.what}, and {departure.limitation}; check it without --spec"
        gaps.setdefault(departure.limitation, Gap(GapKind.UNREAD, reason, place=(line.file, line.number)))
    return list(gaps.values())
