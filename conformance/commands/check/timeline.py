"""Adds the incident in the logs of a control plane to a diagnosis: its state, causes, cited writes, and a table of events.

If a property is violated, the table has only the other changes of leader. Otherwise the events are the answer, so it has all.
"""

from collections.abc import Collection, Sequence
from datetime import UTC, datetime

from msgspec import structs

from kubeproof.conformance.commands.check.findings import DIFF_LINES_MAX, EXPLAINED, NOTHING_CHECKED, add_diff
from kubeproof.conformance.commands.check.state import add_cause, describe_state
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.check import Incident, TimelineMark
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import find_main_event, list_causes, list_losses
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import RECOVERS


def add_incident(diagnosis: Diagnosis, incident: Incident, result: Result) -> Diagnosis:
    """Return the diagnosis with what the timeline tells."""
    is_violated = result.verdict is Verdict.VIOLATED
    main = find_main_event(incident)
    state = [*describe_state(incident, {id_ for gap in result.gaps for id_ in gap.properties or ()})]
    stated = {problem.sentence for problem in state}
    state = [add_cause(problem, incident) for problem in state]
    marks = {(mark.file, mark.line): mark for lane in incident.lanes for mark in lane.marks if mark.severity >= Severity.DOUBT}
    problems = []
    for problem in diagnosis.problems:
        if problem.sentence in stated:
            continue
        mark = marks.get((problem.places[0].file, problem.places[0].line or 0)) if problem.places else None
        is_shown_finding = problem.ids and not problem.is_similar
        problems.append(_explain(problem, mark, incident) if mark and is_shown_finding else problem)
    cited = _list_cited(problems)
    if is_violated:
        problems += state
    else:
        troubles = [mark for mark in _list_troubles(main, incident, has_state=bool(state)) if (mark.file, mark.line) not in cited]
        described = [_describe_trouble(mark, incident) for mark in troubles]
        cited = _list_cited([*problems, *described])
        problems = _open_with_failure([*described, *state], problems, has_only_ordinary_logs=not incident.files)

    events = incident.sentences
    shown = [mark for mark in events if (mark.file, mark.line) not in cited]
    title = "other events" if len(shown) < len(events) else "timeline"
    if is_violated:
        shown = [mark for mark in shown if mark.severity == Severity.FAILOVER]
        title = "other changes of leader"
    table = _tabulate(shown, f"{title} (UTC)", 0 if is_violated else incident.omitted)
    whole = _tabulate(events, "events (UTC)", incident.omitted) if shown != events else None
    # The sentences about a violation without a time say nothing that its problem does not.
    has_summary = not is_violated or (main is not None and main.severity == Severity.VIOLATION)
    note = Note("incident", (" ".join(incident.summary),) if has_summary else (), whole)
    scope = tuple(text for text in diagnosis.scope if text not in stated)
    if incident.is_shut_down and not any(outage.is_open for outage in incident.outages):
        scope += ("the logs end with an orderly shutdown",)
    if incident.limit:
        scope += (f"the timeline lacks the cited writes and the failed requests: {incident.limit}",)
    return structs.replace(diagnosis, problems=tuple(problems), scope=scope, tables=(table,), notes=(note, *diagnosis.notes))


def _open_with_failure(
    failures: Sequence[Problem], problems: Sequence[Problem], *, has_only_ordinary_logs: bool
) -> list[Problem]:
    """Return all problems. A gap would outrank the warning that the user is looking for, so the warning takes its word."""
    if not failures:
        return [*problems]
    first, *others = failures
    if [problem.sentence for problem in problems] == [NOTHING_CHECKED]:
        [gap] = problems
        why = (*first.why, f"{gap.sentence}: {'; '.join(gap.why)}")
        return [structs.replace(first, heading=gap.heading, why=why, fixes=first.fixes + gap.fixes), *others]
    # The gaps of ordinary logs are about lost or unclear lines, unless they cite a crash.
    gaps = [problem for problem in problems if problem.heading is Heading.UNKNOWN]
    if has_only_ordinary_logs and gaps and first.heading is Heading.WARNING and not any(RECOVERS in gap.ids for gap in gaps):
        first = structs.replace(first, heading=Heading.UNKNOWN)
    return [first, *others, *problems]


def _list_troubles(main: TimelineMark | None, incident: Incident, *, has_state: bool) -> list[TimelineMark]:
    """Return the events that get a problem besides those of the state. A process that is down says more than any error."""
    troubles = [main] if main and not has_state and _is_trouble(main, incident) else []
    is_down = incident.is_shut_down or list_losses(incident) or any(outage.is_open for outage in incident.outages)
    is_explained = main is not None and (main.severity >= Severity.DOUBT or (troubles and main.severity != Severity.FAILOVER))
    if incident.main_error and not (is_down or is_explained):
        return [incident.main_error, *troubles]
    return troubles


def _list_cited(problems: Sequence[Problem]) -> Collection[tuple[str, int | None]]:
    return {(place.file, place.line) for problem in problems if not problem.is_similar for place in problem.places}


def _explain(problem: Problem, mark: TimelineMark, incident: Incident) -> Problem:
    problem = structs.replace(problem, why=(*problem.why, *list_causes(mark, incident)))
    if 0 < len(mark.diff) <= DIFF_LINES_MAX and EXPLAINED not in problem.ids:  # A longer one is only on the page.
        return add_diff(problem, "the write changes", mark.diff)
    return problem


def _is_trouble(mark: TimelineMark, incident: Incident) -> bool:
    """Even without an outage, users ask about a stale leader, a lost Lease or a crash, and about a failover with a cause."""
    if mark.severity == Severity.OUTAGE:
        return True
    if incident.is_shut_down or mark.depth == Depth.STOP:
        return False
    return mark.severity in (Severity.FAULT, Severity.FAILOVER) and bool(list_causes(mark, incident))


def _describe_trouble(mark: TimelineMark, incident: Incident) -> Problem:
    if mark is incident.main_error:
        mark = structs.replace(mark, what=mark.describe())
    sentence = f"at {datetime.fromtimestamp(mark.time, UTC):%H:%M:%S} UTC, {mark.what}"
    why = list_causes(mark, incident, has_timeouts=True)
    return Problem(Heading.WARNING, sentence, places=(Place("", mark.file, mark.line),), why=tuple(why))


def _tabulate(marks: Sequence[TimelineMark], title: str, omitted: int) -> Table:
    times = [datetime.fromtimestamp(mark.time, UTC) for mark in marks]
    form = "%H:%M:%S" if len({time.date() for time in times}) == 1 else "%m-%d %H:%M:%S"
    rows = [(f"{time:{form}}", mark.describe()) for time, mark in zip(times, marks, strict=True)]
    if omitted:
        rows.append(("", f"and {omitted:,} more, which are on the page that --report FILE writes"))
    return structs.replace(make_table(rows, title, heads=0), is_drawn=True)
