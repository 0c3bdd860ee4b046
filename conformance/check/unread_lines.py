"""Works out what the lines that look like events, but were not read, mean for the result of `kubeproof check`.

Such a line may have any event, so no property holds. Its lack may also make a right trace look wrong: without one vote, the next
leader seems to have no quorum. So a finding that it could explain is only a possible violation, and an error that it could
explain is replaced by one about the line. A violation stands if it is complete before the line, or if its
checker has allowed for the line.
"""

from collections.abc import Sequence

from msgspec import UNSET, structs

from kubeproof.conformance.run.reading.format import CheckedTrace, Rejected, TraceFinding
from kubeproof.conformance.run.reading.skipped_lines import SkippedLines, UnreadLine
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Citation, Evidence, PropertyViolation
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput

LISTED_MAX = 20


def describe_skipped_lines(skipped: SkippedLines) -> CheckDetails:
    """Return the number of skipped lines, and the first unread ones."""
    listed = [Evidence(unread.file, unread.line, unread.advice) for unread in skipped.unread[:LISTED_MAX]]
    return CheckDetails(skipped_lines=skipped.count or UNSET, unread_lines=listed or UNSET)


def explain_error(error: InvalidInput, unread: Sequence[UnreadLine]) -> InvalidInput:
    """Return the error to report: that of the first unread line, unless its reader continues soundly without it."""
    first = next((each for each in unread if each.could_explain is None), None)
    if first is None or (first.file, first.line) == error.args[:2]:
        return error
    return InvalidInput(first.file, first.line, "this line looks like an event, but cannot be read", advice=first.advice)


def omit_after_unread_line(subject: str, rejections: list[Rejected], unread: Sequence[UnreadLine]) -> list[Rejected]:
    """Return the rejected events before the first unread line. If there is none, return all, of which none will be confirmed."""
    if not unread:
        return rejections
    return [each for each in rejections if (each.details(subject).line or 0) < unread[0].line] or rejections


def add_unread_lines(subject: str, trace: CheckedTrace, unread: Sequence[UnreadLine]) -> CheckedTrace:
    """Return the trace with a gap for its unread lines, and without the violations that one of them could explain."""
    if not unread:
        return trace
    account = trace.account
    account.gaps.insert(0, _make_gap(unread))
    doubted = []
    for finding in trace.violations:
        if cause := next((each for each in unread if _could_explain(each, finding, subject, trace)), None):
            file, line = _locate(finding, trace.details) or (cause.file, cause.line)
            doubt = _describe_doubt(cause, file)
            account.findings.remove(finding)
            account.gaps.append(Gap(GapKind.UNSETTLED, doubt, (finding.property,)))
            doubted.append(
                PropertyViolation(finding.property, finding.sentence or finding.message, [Evidence(file, line, doubt)])
            )
    if not doubted:
        return trace
    # The details of a single violation describe it, whereas those of logs describe a whole incident.
    details = trace.details if trace.details.incident else CheckDetails(contents=trace.details.contents)
    details |= CheckDetails(unconfirmed=[*doubted, *(trace.details.unconfirmed or ())])
    return trace._replace(details=_doubt_writes(details, doubted, trace.violations))


def _locate(finding: TraceFinding, details: CheckDetails) -> tuple[str | None, int | None] | None:
    """Return the line that completes a finding, if it cites any."""
    if not finding.evidence:
        return None
    completing = finding.evidence[-1 if details.citation is Citation.TRACE_ORDER else 0]
    return completing.file, completing.line


def _doubt_writes(details: CheckDetails, doubted: Sequence[PropertyViolation], standing: Sequence[TraceFinding]) -> CheckDetails:
    """Return the details in which a write that differs from the reference's proves nothing unless its violation stands."""
    writes = details.unexplained_writes or []
    places = {(write.file, write.line) for write in writes if not write.doubt}
    cited = [each.evidence[0] for each in doubted if (each.evidence[0].file, each.evidence[0].line) in places]
    if not cited:
        return details
    places -= {(item.file, item.line) for finding in standing for item in finding.evidence}
    writes = [structs.replace(write, doubt=cited[0].what) if (write.file, write.line) in places else write for write in writes]
    # Such a write is now reported with its doubt and its diff, so it is no further possible violation.
    others = [each for each in details.unconfirmed or () if not set(each.evidence).intersection(cited)]
    return structs.replace(details, unexplained_writes=writes, unconfirmed=others)


def _could_explain(unread: UnreadLine, finding: TraceFinding, subject: str, trace: CheckedTrace) -> bool:
    if trace.is_certain:
        return False
    if unread.could_explain:
        return unread.could_explain(finding)
    # Only a checker that takes the events of one file in order names the line at which it has stopped.
    stopped_at = trace.details.line
    return not (unread.file == subject and stopped_at and stopped_at < unread.line)


def _make_gap(unread: Sequence[UnreadLine]) -> Gap:
    first = unread[0]
    if len(unread) == 1:
        what = f"line {first.line} of {first.file} looks like an event, but was not read"
    else:
        what = f"{len(unread):,} lines look like events, but were not read, first line {first.line} of {first.file}"
    return Gap(GapKind.UNREAD, f"{what}: {first.advice}", place=(first.file, first.line))


def _describe_doubt(cause: UnreadLine, file: str | None) -> str:
    where = f"line {cause.line}" if cause.file == file else f"line {cause.line} of {cause.file}"
    return f"the event on {where}, which was not read, may explain this"
