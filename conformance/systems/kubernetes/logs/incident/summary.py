"""Sums up an incident in the three sentences with which a report opens: what happened, to what, and why.

What happened is a violation, or else the worst state of the control plane (state/). Its cause is the error that its own lines
state, a stall that spans it, or the links between members of etcd that break with it. Any other event that is close in time may
be a coincidence, so it is offered as a sign, and never as the cause.
"""

from datetime import UTC, datetime
from pathlib import PurePath

from kubeproof.conformance.run.results.details.check import Incident, StatePeriod, TimelineMark
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, PROCESSES, QUIET_S, Status, Subject
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth, classify_error, rate_error

BEFORE_S = 30.0
"""A sign of the cause is at most this long before an event. That is twice the default duration of a Lease."""
AFTER_S = 5.0
"""Or it is this long after it, since clocks differ, and a slow operation is logged when it has ended."""
COMPLAINTS_SHOWN = 3
LINKS_SHOWN = 5
STATE = "state"
"""The kind of a mark that stands for a period, and whose sentence has its times."""


def summarize_incident(incident: Incident, violation: str) -> list[str]:
    """Return the three sentences. `violation` is the result's, if any: the timeline lacks it if its line has no time."""
    main = find_main_event(incident)
    if violation and (main is None or main.severity != Severity.VIOLATION):
        return [f"A property is violated: {violation}.", "The cited lines show what this affects.", "Its cause is not known."]
    if main is None and not incident.lanes:
        return [
            f"The timeline is empty: it uses no line of {join_names(incident.files or ['the input'])}.",
            "That does not rule out a failure or a change of leader.",
            "Add the logs of etcd and the control plane, from before the incident on.",
        ]
    if main is None:
        covered = join_names([lane.name for lane in incident.lanes])
        return [
            "The timeline has no failure, and no leader is replaced.",
            f"It covers {covered}.",
            "There is no cause to report.",
        ]
    marks = _list_marks(incident)
    if main.severity >= Severity.DOUBT:
        related = [mark for mark in marks if mark.severity == main.severity]
    else:
        related = [mark for mark in marks if mark.severity and mark.error and mark.error == main.error]
    stale_writes = [mark for mark in marks if mark.kind == "unfenced" and mark.subject]
    return [
        f"{main.what}." if main.kind == STATE else f"At {_format_time(main)} UTC, {main.what.rstrip('.')}.",
        f"This affects {join_names([mark.subject for mark in (main, *related, *stale_writes)])}.",
        _describe_cause(main, incident),
    ]


def find_main_event(incident: Incident) -> TimelineMark | None:
    """Return what a summary is about: the first violation, or else the start of the worst state.

    If the state has no outage and no loss, that is the change of leader that took longest. Logs that show no state at all have
    only the error that explains most.
    """
    marks = [mark for mark in _list_marks(incident) if mark.severity]
    if wrong := [mark for mark in marks if mark.severity >= Severity.DOUBT]:
        return max(wrong, key=lambda mark: mark.severity)
    if periods := [*list_losses(incident), *incident.outages]:
        return mark_start(periods[0])
    if changes := [mark for mark in marks if mark.severity >= Severity.FAILOVER]:
        return max(changes, key=lambda mark: (mark.severity, mark.duration_s))
    return max(marks, key=lambda mark: mark.depth, default=incident.main_error or None)


def list_losses(incident: Incident) -> list[StatePeriod]:
    """Return the processes that fail at the end of the logs, unless these end in an outage or a shutdown. Members come first."""
    if incident.is_shut_down or any(outage.is_open for outage in incident.outages):
        return []
    losses = [period for period in incident.states if period.is_open and period.sentence and period.subject in PROCESSES]
    # A pod that is shut down is usually replaced under another name.
    losses = [period for period in losses if (period.subject, period.value) != (Subject.CANDIDATE, Status.STOPPED)]
    return sorted(losses, key=lambda period: period.subject != Subject.MEMBER)


def mark_start(period: StatePeriod) -> TimelineMark:
    """Return the start of a failure as an event."""
    subject = f"Lease {period.name}" if period.subject == Subject.ELECTION else period.name or "the whole control plane"
    if period.subject == Subject.DEPENDENCY:
        subject = f"the requests that need {period.name}"
    return TimelineMark(
        period.start,
        period.sentence,
        period.file,
        period.line,
        STATE,
        severity=Severity.FAULT if period.subject in PROCESSES else Severity.OUTAGE,
        subject=subject,
        error=period.error,
        depth=rate_error(period.error),
        cause=period.cause,
    )


def _list_marks(incident: Incident) -> list[TimelineMark]:
    return sorted((mark for lane in incident.lanes for mark in lane.marks), key=lambda mark: mark.time)


def list_causes(mark: TimelineMark, incident: Incident, *, has_timeouts: bool = False) -> list[str]:
    """Return what the logs tell about the cause of an event. A timeout is only a symptom, so by default it is omitted."""
    links = _find_broken_links(mark, incident)
    causes = [*map(_describe_sign, links)]
    is_symptom = bool(links and classify_error(mark.error)) or (mark.depth == Depth.TIMEOUT and not has_timeouts)
    if mark.error and mark.error not in mark.what and not is_symptom:
        causes.append(f'the logs state {"only the timeout" if mark.depth == Depth.TIMEOUT else "the cause"} "{mark.error}"')
    elif mark.cause:
        causes.append(mark.cause)
    sign = _find_sign(mark, incident)
    if sign and (not links or sign.depth > Depth.SYMPTOM):
        causes.append(f"this may be related: {_describe_sign(sign)}")
    if mark.kind == STATE or mark.severity == Severity.OUTAGE:
        causes += map(_describe_sign, _find_complaints(mark, incident, has_cause=bool(links) or mark.depth == Depth.ROOT))
    return causes


def _find_broken_links(main: TimelineMark, incident: Incident) -> list[TimelineMark]:
    """Return the links that break with an event which has no cause of its own. etcd may notice that only at its next probe."""
    if main.cause or main.depth >= Depth.STOP or main.severity >= Severity.DOUBT:
        return []
    links = [mark for mark in _list_marks(incident) if mark.is_broken_link]
    if main.kind != STATE:  # That a member has become unreachable is not explained by those who cannot reach it.
        links = [mark for mark in links if mark.subject != main.subject]
    return [mark for mark in links if -BEFORE_S <= mark.time - main.time <= QUIET_S][:LINKS_SHOWN]


def _find_complaints(main: TimelineMark, incident: Incident, *, has_cause: bool) -> list[TimelineMark]:
    """Return the unknown errors that are new around an event. Those of its own log and the nearest ones are preferred.

    An API server logs several errors for each request that fails, such as "Handler timeout". They add nothing to a known cause.
    """
    servers = {period.name for period in incident.states if period.subject == Subject.API_SERVER}
    lanes = [lane for lane in incident.lanes if not (has_cause and lane.name in servers)]
    new = [mark for lane in lanes for mark in lane.marks if mark.is_complaint and mark is not main]
    near = [mark for mark in new if abs(mark.time - main.time) <= LAG_S]
    nearest = sorted(near, key=lambda mark: (mark.file != main.file, abs(mark.time - main.time)))
    distinct = {mark.error: mark for mark in reversed(nearest)}
    return sorted([mark for mark in nearest if distinct[mark.error] is mark][:COMPLAINTS_SHOWN], key=lambda mark: mark.time)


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
    if main.kind == STATE and mark.depth < Depth.ROOT:
        return False  # The state has the symptoms and the stops already.
    if mark.error and mark.depth == Depth.SYMPTOM and not classify_error(mark.error):
        return False  # An unknown error explains only its own line.
    if main.cause:
        return mark.depth > Depth.SYMPTOM  # Other slow operations add nothing to a stall.
    if main.severity == Severity.WARNING and not mark.severity and not mark.error:
        return False  # A slow apply is not explained by a less slow one.
    return mark.depth > (main.depth if main.error else Depth.TIMEOUT)


def _describe_cause(main: TimelineMark, incident: Incident) -> str:
    sign = _find_sign(main, incident)
    links = _find_broken_links(main, incident)
    if links and (sign is None or sign.depth < Depth.ROOT):
        return f"A link between members breaks: {_describe_sign(links[0])}."
    stated = main.cause or "The logs state no cause"
    if main.error:
        stated = f'The logs state {"only the timeout" if main.depth == Depth.TIMEOUT else "the cause"} "{main.error}"'
    if sign is None:
        return f"{stated}."
    link = ", and" if main.error and main.depth > Depth.TIMEOUT else "; this may be related:"
    return f"{stated}{link} {_describe_sign(sign)}."


def _format_time(mark: TimelineMark) -> str:
    return f"{datetime.fromtimestamp(mark.time, UTC):%H:%M:%S}"
