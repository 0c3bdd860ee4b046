"""Turns the findings of all tests into one for each cause, with the best example and a text for the elector's maintainers."""

import re
import shlex
from collections.abc import Iterable, Sequence
from typing import NamedTuple, cast

from kubeproof.conformance.conform.elector.campaign import CheckedTest
from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.details.elector import ElectorExample, ElectorFinding
from kubeproof.conformance.systems.election.trace.causes import CAUSES, NEVER_LEADS, STEALS
from kubeproof.conformance.systems.election.trace.checking import GUARANTEES, LEADS, OUTPUT_MS
from kubeproof.conformance.systems.election.trace.events import FIRST_LINE, Trace
from kubeproof.conformance.systems.election.trace.hazards import HAZARDS
from kubeproof.conformance.systems.election.trace.lanes import draw_lanes
from kubeproof.conformance.systems.election.trace.progress import measure_leaderless_ms, measure_overlap_ms


class Occurrence(NamedTuple):
    """A finding in one test."""

    finding: TraceFinding
    trace: Trace


def group_by_cause(tests: Iterable[CheckedTest]) -> dict[str, list[Occurrence]]:
    """Return the occurrences of each cause and hazard. The gravest causes come first, and so does the best example of each."""
    occurrences = [Occurrence(cast(TraceFinding, finding), trace) for trace, account, _ in tests for finding in account.findings]
    codes = {finding.code for finding, _ in occurrences}
    groups: dict[str, list[Occurrence]] = {}
    for occurrence in sorted(occurrences, key=_rank):
        finding = occurrence.finding
        general = NEVER_LEADS if finding.property == LEADS else STEALS
        is_covered = _is_special(finding) and general.id in codes
        groups.setdefault(general.id if is_covered else finding.code, []).append(occurrence)
    for general in (NEVER_LEADS, STEALS):
        groups.get(general.id, []).sort(key=lambda occurrence: _is_special(occurrence.finding))
    return groups


def _is_special(finding: TraceFinding) -> bool:
    return finding.code in CAUSES and CAUSES[finding.code].is_special


def _rank(occurrence: Occurrence) -> tuple[bool, bool, bool, int, str]:
    """An example needs a timeline. Two leaders are worse than none, and a short timeline is easier to follow."""
    finding, trace = occurrence
    has_one_leader = _measure_overlap_ms(finding, trace) <= OUTPUT_MS
    return not finding.evidence, finding.property == LEADS, has_one_leader, len(finding.evidence), trace.options.test


def _measure_overlap_ms(finding: TraceFinding, trace: Trace) -> int:
    """Return for how long there are two leaders within the timeline of a finding. Later ones may have another cause."""
    if finding.property == LEADS:
        return 0
    return measure_overlap_ms(_cut_after_evidence(finding, trace))


def _cut_after_evidence(finding: TraceFinding, trace: Trace) -> Trace:
    last_line = max((evidence.line or 0 for evidence in finding.evidence), default=FIRST_LINE)
    return trace._replace(events=trace.events[: last_line - FIRST_LINE + 1])


def summarize_group(code: str, group: Sequence[Occurrence], options: Sequence[str], command: Sequence[str]) -> ElectorFinding:
    """Return the finding of a cause, without files. `options` are those of the command that its replay needs."""
    finding, trace = group[0]
    cause = CAUSES.get(code)
    properties = {other.property for other, _ in group}
    test = trace.options.test
    summary = ElectorFinding(
        id=code,
        title=cause.title if cause else HAZARDS[code].removesuffix("."),
        properties=[name for name in GUARANTEES if name in properties] or sorted(properties),
        guard=finding.guard,
        tests=[*dict.fromkeys(other.options.test for _, other in group)],
        message=finding.message,
        timeline=[evidence.what for evidence in finding.evidence],
        two_leaders_s=_measure_overlap_ms(finding, trace) / 1000,
        no_leader_s=measure_leaderless_ms(trace) / 1000 if finding.property == LEADS else 0.0,
        fix=cause.fix if cause else "",
        replay=shlex.join(["kubeproof", "conform", "elector", *options, "--only", f"^{test}$", "--", *command]),
        run=None,
        report="",
        report_file=None,
        lanes=draw_lanes(_cut_after_evidence(finding, trace)) if finding.evidence else [],
        line=finding.step,
    )
    summary.report = _compose_report(summary, trace, cause.see if cause else "")
    return summary


def choose_example(tests: Sequence[CheckedTest]) -> ElectorExample | None:
    """Return the test that tells most about an elector without a finding."""
    if not tests:
        return None
    trace = min(tests, key=_rank_example).trace
    return ElectorExample(trace.options.test, draw_lanes(trace))


def _rank_example(test: CheckedTest) -> tuple[bool, bool, bool, int]:
    """An undecided test needs a look. Otherwise a change of leader in an outage shows most, and a short one is easiest."""
    events = test.trace.events
    leaders = {event.actor for event in events if event.action == "leading"}
    has_outage = any(event.action == "outage" for event in events)
    return not test.account.gaps, len(leaders) < 2, not has_outage, len(events)


def _compose_report(finding: ElectorFinding, trace: Trace, see: str) -> str:
    timers = trace.options.timers
    effect = finding.describe_effect()
    others = ", ".join(finding.tests[1:])
    paragraphs = [
        f"# Leader election: {finding.title[0].lower()}{finding.title[1:]}",
        "## What happens",
        f"{finding.message}." + (f" The test has {effect}." if effect else ""),
        f"`driver-1` runs this library on a {trace.options.lock}, with a lease duration of {timers.lease} s, a renew deadline of "
        f"{timers.renew} s and a retry period of {timers.retry} s. `rival` is a candidate that follows the rules of client-go.",
        _fence("text", finding.timeline),
    ]
    if finding.fix:
        paragraphs += ["## What should happen", finding.fix + (f" For client-go, see {see}." if see else "")]
    paragraphs += [
        "## How to reproduce it",
        "The driver is a small program that runs the elector, and prints when it starts and stops leading. No cluster is needed.",
        _fence("sh", [finding.replay]),
    ]
    if others:
        paragraphs.append(f"The same cause fails these tests: {others}.")
    return "\n\n".join(paragraphs) + "\n"


def _fence(language: str, lines: Sequence[str]) -> str:
    """Return a block of code that no backticks in the driver's output can end."""
    text = "\n".join(lines)
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall(r"`+", text))])
    return f"{fence}{language}\n{text}\n{fence}"
