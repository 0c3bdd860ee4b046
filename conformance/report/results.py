"""Formats a result of any kind for the terminal, and has the helpers that the formatters of single commands share.

The first line has the verdict, the input and the counts among the details, such as `VIOLATED  raft.log  (10 events, ...)`.
Indented below are the violated property, its evidence, and the command that reproduces it. lines.py marks what only `-v`
prints. Text from the input is escaped with `make_printable`, since a log may contain terminal sequences.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence

import click
from msgspec import UNSET
from msgspec.structs import asdict

from kubeproof.conformance.report.fields import get_evidence, get_incident, get_line, get_replay_command, get_violations
from kubeproof.conformance.report.lines import INDENT as INDENT
from kubeproof.conformance.report.lines import abridge, detail, indent, keep_first, keep_whole
from kubeproof.conformance.report.lines import make_printable as make_printable
from kubeproof.conformance.report.opening import advise, describe_work, state_outcome
from kubeproof.conformance.run.details.check import CheckDetails, UnexplainedWrite
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard, PropertyViolation, RejectionDetails
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.details.manifests import ManifestsDetails
from kubeproof.conformance.run.details.raft import InteractionDetails
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.properties import list_unchecked
from kubeproof.conformance.run.verdict import Result, Verdict

ResultFormatter = Callable[[Result], list[str]]
"""Formats a result for people."""


_COLOUR = {Verdict.HOLDS: "green", Verdict.VIOLATED: "red", Verdict.UNKNOWN: "yellow", Verdict.INVALID: "magenta"}
COLOURED = {verdict: click.style(verdict.value.upper().ljust(8), fg=colour, bold=True) for verdict, colour in _COLOUR.items()}

SHOWN_MAX = 5
"""By default at most this many writes of one sort are printed, and this many fields of each."""


def format_result(result: Result, *, all_violations: bool = False) -> list[str]:
    """Return the verdict's line, the findings, and what was not checked."""
    return [
        *format_heading(result),
        *indent([*format_findings(result, all_violations=all_violations), *format_unchecked(result)]),
    ]


def format_heading(result: Result, remark: str = "") -> list[str]:
    """Return the line with the verdict, the input, and what was checked."""

    def compose(work: str) -> str:
        figures = f"({work}, {result.seconds:.2f} s)" if work else ""
        return "  ".join([format_verdict(result.verdict), *map(make_printable, filter(None, (result.subject, figures, remark)))])

    return abridge([compose(describe_work(result, has_statistics=True))], [compose(describe_work(result))])


def format_findings(result: Result, *, all_violations: bool = False) -> list[str]:
    """Return each finding with its cause and what to do. By default, only the first of each property is printed."""
    details = result.details
    lines = [*_format_main_violation(result)]
    command = get_replay_command(result)
    if isinstance(details, SimulationDetails) and details.run:
        command = f"kubeproof replay {shlex.quote(details.run)}"
        if details.spec:
            command = f"kubeproof check {shlex.quote(details.run)} --spec {shlex.quote(details.spec)}"
    if command and result.verdict is Verdict.VIOLATED:
        lines.append(keep_whole(f"replay: {command}"))
    if isinstance(details, InteractionDetails) and details.diff:
        lines += details.diff.splitlines()
    if advice := advise(result):
        lines.append(advice)
    return [*lines, *_format_other_violations(result, all_violations=all_violations)]


def format_unchecked(result: Result) -> list[str]:
    """Return the properties and files that were not checked, with the reasons. That of an `unknown` is in its message."""
    unchecked = list_unchecked(result)
    by_reason: dict[str, list[str]] = {}
    for name, reason in unchecked.items():
        by_reason.setdefault(reason, []).append(name)
    reasons = [f"not checked: {', '.join(names)}: {reason}" for reason, names in by_reason.items()]
    lines = detail(reasons, "unchecked property", len(unchecked))
    if isinstance(result.details, CheckDetails) and (skipped := result.details.skipped_files):
        lines += detail([f"skipped, not recognised: {', '.join(skipped)}"], "unrecognised file", len(skipped))
    return lines


def _format_main_violation(result: Result) -> Iterator[str]:
    """Yield the message of a result, and the guard and the evidence of its first violation."""
    rejection = result.details if isinstance(result.details, RejectionDetails) else RejectionDetails()
    if outcome := state_outcome(result):
        yield outcome
    is_against_specification = isinstance(rejection, CheckDetails) and rejection.spec
    if rejection.guard and not is_against_specification:  # With --spec, the message names the guard.
        yield format_guard(rejection.guard)
    if result.verdict is Verdict.HOLDS and isinstance(result.details, ReplayDetails):
        yield from detail([item.what for item in get_evidence(result)], "step", result.details.steps or None)
        return
    line = get_line(result)
    for item in sort_evidence_by_time(get_evidence(result), result):
        # The message already describes the violating line, except by the paper's rules, where that has a sentence of its own.
        if is_against_specification and item is get_evidence(result)[0]:
            continue
        if line is None or item.line != line or rejection.rules == "raft":
            yield f"{_format_place(item, result)}{make_printable(item.what)}"
        elif rejection.event is not UNSET:  # The message names this event, but not its line.
            yield f"{_format_place(item, result)}event {rejection.event}"


def _format_other_violations(result: Result, *, all_violations: bool) -> Iterator[str]:
    """Yield the violations after the main one. Each advice is given only once."""
    violations = get_violations(result)
    if not violations:
        return
    main, *others = violations
    named = {main.property}
    advised = {main.advice}
    for other in others:
        lines = [f"{other.property}: {other.message}"]
        if other.guard:
            lines.append(format_guard(other.guard))
        lines += [f"{_format_place(item, result)}{item.what}" for item in sort_evidence_by_time(other.evidence, result)]
        if other.advice and other.advice not in advised:
            lines.append(other.advice)
        if other.property in named and not all_violations:
            yield from detail(lines, "similar violation", 1)
        else:
            named.add(other.property)
            advised.add(other.advice)
            yield from lines


def sort_evidence_by_time(evidence: Sequence[Evidence], result: Result) -> Sequence[Evidence]:
    """Sort evidence if the incident has the times of all its lines. JSON starts with the line that completes the violation."""
    incident = get_incident(result)
    if incident is None:
        return evidence
    times: dict[tuple[str | None, int | None], float]
    times = {(band.file, band.line): band.begin for lane in incident.lanes for band in lane.bands if band.kind == "leader"}
    times |= {(mark.file, mark.line): mark.time for lane in incident.lanes for mark in lane.marks}
    if all((item.file, item.line) in times for item in evidence):
        return sorted(evidence, key=lambda item: times[item.file, item.line])
    return evidence


def format_guard(guard: FailedGuard) -> str:
    """Return which guard of a specification forbids something."""
    return f"rejected by {guard.spec}.{guard.action}: guard {guard.guard} fails"


def _format_place(item: Evidence, result: Result) -> str:
    if item.line is None:
        return ""
    return f"line {item.line}: " if item.file == result.subject else f"{make_printable(str(item.file))}:{item.line}: "


def get_manifests_event(result: Result) -> str:
    """Return the event of a result about manifests, such as `drain`. It is empty for all other results."""
    return result.details.event if isinstance(result.details, ManifestsDetails) else ""


def format_title(result: Result) -> str:
    """Return a title that distinguishes a result from the others of its command."""
    if isinstance(result.details, FailoverDetails):
        return f"{result.subject}: {result.details.failure}"
    return ": ".join(filter(None, (result.subject, get_manifests_event(result))))


def format_verdict(verdict: Verdict) -> str:
    """Return a verdict, eight characters wide, and in colour on a terminal."""
    is_coloured = sys.stdout is not None and sys.stdout.isatty() and not os.environ.get("NO_COLOR")
    return COLOURED[verdict] if is_coloured else click.unstyle(COLOURED[verdict])


def format_check_result(result: Result, *, all_violations: bool = False) -> list[str]:
    """Return the lines of a result, with what was assumed and what is in doubt, and how to check more."""
    details = result.details
    lines = format_result(result, all_violations=all_violations)
    if not isinstance(details, CheckDetails):
        return lines
    body = []
    if isinstance(lag_s := details.cache_lag_s, int | float):
        body += detail([f"assumed: caches lag by at most {lag_s:g} s, or longer after a disturbance (--cache-lag)"], "assumption")
    body += _format_writes(details)
    body += keep_first([f"hazard: {_cite_write(hazard)}" for hazard in details.former_leaders or ()], 1, "more hazard")
    doubted = set()
    for suspect in details.unconfirmed or ():
        doubt = [f"unconfirmed: {_cite_write(suspect)}", *[f"  {write.what}" for write in suspect.evidence]]
        body += detail(doubt, "more unconfirmed write", 1) if suspect.property in doubted else doubt
        doubted.add(suspect.property)
    if details.snapshot_command:
        body.append(f"to decide more writes, take a snapshot, copy the log again, and check both: `{details.snapshot_command}`")
    body += _advise_on_policy(details)
    return [*lines, *indent(body)]


def _cite_write(violation: PropertyViolation) -> str:
    write = violation.evidence[0]
    return f"{write.file}:{write.line}: {violation.property}: {violation.message}"


def _advise_on_policy(details: CheckDetails) -> list[str]:
    if details.provider and details.not_judged:
        advice = "to check more, run `kubeproof record kubernetes --all-fields`, and add the audit log of that time"
        return [f"the audit policy of {details.provider} is fixed: {advice}"]
    if not details.audit_rules:
        return []
    from kubeproof.conformance.systems.kubernetes.logs.policy import lacks_writes

    lines = detail([keep_whole(f"audit rule for {', '.join(names)}: {rule}") for rule, names in details.audit_rules.items()])
    if lacks_writes(details.audit_rules):
        lines.append("to check more, log with the policy of `kubeproof check --audit-policy`")
    return lines


def _format_writes(details: CheckDetails) -> list[str]:
    """Return how many writes of controllers the reference explains, and the first unexplained ones with their diffs."""
    totals: Counter[str] = Counter()
    for counts in (details.writes or {}).values():
        totals += Counter(asdict(counts))
    if not totals:
        return []
    lines = detail(["writes of controllers: " + ", ".join(f"{count:,} {status}" for status, count in totals.most_common())])
    for number, write in enumerate(write for write in details.unexplained_writes or () if write.status != "undecided"):
        diff = abridge(format_write_diff(write), format_write_diff(write, SHOWN_MAX))
        if write.doubt:
            diff.append(f"not proven: {write.doubt}")
        entry = [f"{write.status}: {write.file}:{write.line}: {write.controller}", *indent(diff, "  ")]
        lines += entry if number < SHOWN_MAX else detail(entry, f"more {write.status} write", 1)
    return lines


def format_write_diff(write: UnexplainedWrite, max_fields: int | None = None) -> list[str]:
    """Return the lines of a diff from the reference's write to the logged one."""
    lines = [f"- reference: {write.reference or 'no write'}", f"+ logged:    {write.request or 'no write'}"]
    for difference in write.differences[:max_fields]:
        lines += [f"- {difference.field}: {difference.reference}", f"+ {difference.field}: {difference.logged}"]
    return lines
