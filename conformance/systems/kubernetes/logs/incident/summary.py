"""Sums up an incident in the three sentences with which a report opens: what happened, to what, and why.

What happened is the most severe mark of the timeline. Its cause is the error that its own lines state, or a stall that spans
it. An event that is merely close in time may be a coincidence, so it is offered as a sign, and never as the cause.
"""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import PurePath

from kubeproof.conformance.run.details.check import Incident, TimelineMark
from kubeproof.conformance.run.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, classify_error

EPISODE_S = 600.0
"""Events with a longer pause between them belong to two incidents."""
BEFORE_S = 30.0
"""A sign of the cause is at most this long before an event. That is twice the default duration of a Lease."""
AFTER_S = 5.0
"""Or it is this long after it, since clocks differ, and a slow operation is logged when it has ended."""


def summarize_incident(incident: Incident, violation: str) -> list[str]:
    """Return the three sentences. `violation` is the result's, if any: the timeline lacks it if its line has no time."""
    episode = find_main_events(incident)
    if violation and not any(mark.severity == Severity.VIOLATION for mark in episode):
        return [f"A property is violated: {violation}.", "The cited lines show what this affects.", "Its cause is not known."]
    if not incident.lanes:
        return [
            f"The timeline is empty: it uses no line of {join_names(incident.files or ['the input'])}.",
            "That does not rule out a failure or a change of leader.",
            "Add the logs of etcd and the control plane, from before the incident on.",
        ]
    if not episode:
        covered = join_names([lane.name for lane in incident.lanes])
        return [
            "The timeline has no failure, and no leader is replaced.",
            f"It covers {covered}.",
            "There is no cause to report.",
        ]
    main = episode[0]
    if main.severity == Severity.WARNING:
        # Every cluster has warnings, so only an equal error connects two.
        episode = [main, *(mark for mark in episode if mark.error and mark.error == main.error)]
    stale_writes = [mark for lane in incident.lanes for mark in lane.marks if mark.kind == "unfenced" and mark.subject]
    return [
        f"At {_format_time(main)} UTC, {main.what.rstrip('.')}.",
        f"This affects {join_names([mark.subject for mark in episode + stale_writes])}.",
        _describe_cause(main, _find_sign(main, incident)) + _describe_longest(main, incident),
    ]


def find_main_events(incident: Incident) -> list[TimelineMark]:
    """Return the most severe marks in the order of time: all violations, or else those of the latest incident."""
    marks = [mark for lane in incident.lanes for mark in lane.marks if mark.severity]
    severity = max((mark.severity for mark in marks), default=Severity.NONE)
    worst = sorted((mark for mark in marks if mark.severity == severity), key=lambda mark: mark.time)
    if severity >= Severity.DOUBT:
        return worst
    if severity == Severity.WARNING:
        depth = max(mark.depth for mark in worst)
        worst = [mark for mark in worst if mark.depth == depth]
    starts = [index for index in range(1, len(worst)) if worst[index].time - worst[index - 1].time > EPISODE_S]
    return worst[max(starts, default=0) :]


def list_causes(mark: TimelineMark, incident: Incident, *, has_timeouts: bool = False) -> list[str]:
    """Return what the logs tell about the cause of an event. A timeout is only a symptom, so by default it is omitted."""
    causes = []
    if mark.error and mark.error not in mark.what and (has_timeouts or mark.depth != Depth.TIMEOUT):
        causes.append(f'the logs state {"only the timeout" if mark.depth == Depth.TIMEOUT else "the cause"} "{mark.error}"')
    elif mark.cause:
        causes.append(mark.cause)
    if sign := _find_sign(mark, incident):
        causes.append(f"this may be related: {_describe_sign(sign)}")
    return causes


def _describe_sign(sign: TimelineMark) -> str:
    return f"at {_format_time(sign)} {sign.describe()} ({PurePath(sign.file).name}:{sign.line})"


def _find_sign(main: TimelineMark, incident: Incident) -> TimelineMark | None:
    """Return the nearby event that explains most, if that is more than the main event's own error does."""
    marks = [mark for lane in incident.lanes for mark in lane.marks]
    # What precedes an earlier failover of the same Lease or cluster explains that one.
    failovers = [mark.time for mark in marks if (mark.severity, mark.subject) == (Severity.FAILOVER, main.subject)]
    settled = max((time for time in failovers if time < main.time - AFTER_S), default=0.0)
    begin = max(settled, main.time - BEFORE_S)
    signs = [mark for mark in marks if begin <= mark.time <= main.time + AFTER_S and _explains_more(mark, main)]
    return max(signs, key=lambda mark: (mark.depth, mark.time <= main.time, -abs(mark.time - main.time)), default=None)


def _explains_more(mark: TimelineMark, main: TimelineMark) -> bool:
    if mark.what == main.what or (mark.file, mark.line) == (main.file, main.line):
        return False
    if mark.error and mark.depth == Depth.SYMPTOM and not classify_error(mark.error):
        return False  # An unknown error explains only its own line.
    if main.cause:
        return mark.depth > Depth.SYMPTOM  # Other slow operations add nothing to a stall.
    if main.severity == Severity.WARNING and not mark.severity and not mark.error:
        return False  # A slow apply is not explained by a less slow one.
    return mark.depth > (main.depth if main.error else Depth.TIMEOUT)


def _describe_cause(main: TimelineMark, sign: TimelineMark | None) -> str:
    stated = main.cause or "The logs state no cause"
    if main.error:
        stated = f'The logs state {"only the timeout" if main.depth == Depth.TIMEOUT else "the cause"} "{main.error}"'
    if sign is None:
        return f"{stated}."
    link = ", and" if main.error and main.depth > Depth.TIMEOUT else "; this may be related:"
    return f"{stated}{link} {_describe_sign(sign)}."


def _describe_longest(main: TimelineMark, incident: Incident) -> str:
    """Return a sentence about the longest time with a stale leader or without one, if that of the main event is shorter.

    Both may belong to one incident, and the main event may have no known length. So the sentence does not compare them.
    """
    marks = [mark for lane in incident.lanes for mark in lane.marks if main.duration_s or mark.severity == main.severity]
    longest = max(marks, key=lambda mark: mark.duration_s)
    if round(longest.duration_s, 1) <= round(main.duration_s, 1):
        return ""
    return f" Also, at {_format_time(longest)} {longest.what}."


def _format_time(mark: TimelineMark) -> str:
    return f"{datetime.fromtimestamp(mark.time, UTC):%H:%M:%S}"
