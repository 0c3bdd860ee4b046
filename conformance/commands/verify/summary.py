"""Prints the summary of `kubeproof verify`, which can have hundreds of results.

Each group, such as the proofs or the traces, gets one line when it has finished, and only the results that do not hold follow
in full. For a user's repository, the line also names what `holds` would hide: reachable hazards, accepted violations, and what
was not checked.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import groupby
from typing import BinaryIO

import click

from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.text import (
    format_closing_notes,
    format_comparison,
    format_coverage,
    format_failures,
    format_patches,
    list_warnings,
)
from kubeproof.conformance.commands.requirements import decide_ci_verdict
from kubeproof.conformance.report.hazards import list_reachable_hazards
from kubeproof.conformance.report.lines import select_brief
from kubeproof.conformance.report.opening import format_release
from kubeproof.conformance.report.results import ResultFormatter, format_result, format_verdict, make_printable
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.manifests import BaseDetails, ManifestsDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_position
from kubeproof.conformance.run.properties import list_outside
from kubeproof.conformance.run.verdict import SEVERITY, Result, Verdict

NAMED_MAX = 4
"""A group's line names at most so many hazards, properties or files."""
SUMMARY_BYTES_MAX = 1_000_000
"""GitHub drops a summary of more than 1 MiB."""
_SUMMARIZED = "failover", "manifests"
"""Several results of these kinds share a table or a cause."""
_GROUPS = {"operator": "operators", "check": "traces", "replay": "replays", "exploration": "explorations", "proof": "proofs"}


def print_groups(groups: Iterable[tuple[str, Iterable[Result]]], report: Report, *, verbose: bool = False) -> int:
    """Print named groups of results, and return the exit code. JSON and `verbose` have every result instead."""
    results: list[Result] = []
    if report.as_json or verbose:
        results = [report.print(result) for _, group in groups for result in group]
    else:
        for name, group in groups:
            results += _print_line(name, group, report)
        for result in results:
            if decide_ci_verdict(result) is not Verdict.HOLDS:
                report.print(result)
    if not report.as_json:
        report.print_lines([_format_total(results)])
    return report.end(results)


def print_jobs(report: Report, jobs: Iterable[Job], limits: Callable[[], Limits]) -> int:
    """Run the jobs of a user's repository, with a group for each kind, and return the exit code."""
    if report.as_json or report.verbose:
        return _print_each(report, jobs, limits)
    results: list[Result] = []
    lines: list[ResultFormatter] = []

    def run(job: Job) -> Result:
        lines.append(job.lines)
        return job.run(limits())

    started = time.perf_counter()  # Manifests are explored when their first job is requested.
    for kind, group in groupby(jobs, lambda job: job.kind):
        results += _print_line(_GROUPS.get(kind, kind), map(run, group), report, _list_caveats, started)
        started = time.perf_counter()
    for result, its_lines in zip(results, lines, strict=True):
        if result.kind not in _SUMMARIZED and decide_ci_verdict(result) is not Verdict.HOLDS:
            report.print(result, its_lines)
    if not _is_skipped(results):
        report.omitted["passed part"] += sum(map(bool, results))
    report.annotate(*[result for result in results if result.kind == "failover"])
    report.print_lines([*_summarize_failovers(results), *_summarize_manifests(results), _format_total(results)])
    return report.end(results)


def _print_each(report: Report, jobs: Iterable[Job], limits: Callable[[], Limits]) -> int:
    results = [report.print(job.run(limits()), job.lines) for job in jobs]
    if manifests := [result for result in results if result.kind == "manifests"]:
        report.print_lines([*format_closing_notes(manifests), *format_patches(manifests)])
    return report.end(results)


def write_summary(file: BinaryIO, results: Sequence[Result]) -> None:
    """Write the failures as Markdown, for the summary of a job. In an indented block, no text of the input is markup."""
    failed = [result for result in results if result.kind not in _SUMMARIZED and decide_ci_verdict(result) is not Verdict.HOLDS]
    lines = [
        *[line for result in failed for line in format_result(result)],
        *_summarize_failovers(results),
        *_summarize_manifests(results, has_warnings=False),
    ]
    block = "".join(f"    {make_printable(click.unstyle(line))}\n" for line in select_brief(lines, Counter())).encode()
    if warnings := list_warnings(results):
        folded = "".join(f"    {line}\n" for line in warnings)
        block += f"\n<details><summary>Warnings: {len(warnings)}</summary>\n\n{folded}\n</details>\n".encode()
    if len(block) > SUMMARY_BYTES_MAX:
        block = block[:SUMMARY_BYTES_MAX].rpartition(b"\n")[0] + b"\n\nThe log of the job has the rest.\n"
    title = "; ".join(filter(None, [format_coverage(results), _format_total(results)]))
    file.write(f"### kubeproof: {title}\n\n".encode() + block)


def _summarize_failovers(results: Sequence[Result]) -> Iterator[str]:
    """Yield the table of each control plane that does not hold."""
    from kubeproof.conformance.commands.failover.outages import format_cluster

    failovers = [result for result in results if result.kind == "failover"]
    for _, group in groupby(failovers, lambda result: result.subject):
        if not all(own := [*group]):
            yield from format_cluster(own)


def _summarize_manifests(results: Sequence[Result], *, has_warnings: bool = True) -> Iterator[str]:
    manifests = [result for result in results if result.kind == "manifests"]
    for result in manifests:
        if isinstance(result.details, BaseDetails):
            yield from format_comparison(result)
    yield from format_failures(manifests)
    yield from format_closing_notes(manifests, has_warnings=has_warnings)
    yield from format_patches(manifests, is_brief=True)


def _print_line(
    name: str,
    group: Iterable[Result],
    report: Report,
    remarks: Callable[[Sequence[Result]], Iterable[str]] = lambda _: (),
    started: float | None = None,
) -> list[Result]:
    """Wait for the results of a group, print its line, and return them. Its verdict is the one that decides the exit code."""
    started = started or time.perf_counter()
    results = []
    show_position(name)
    for result in group:
        results.append(report.required.apply(result))
        show_position(f"{name}, part {len(results) + 1}")
    counts = Counter(map(decide_ci_verdict, results))
    worst = max(counts, key=SEVERITY.__getitem__, default=decide(Account()).verdict)
    others = "".join(f", {count} {verdict}" for verdict, count in counts.items() if verdict is not Verdict.HOLDS)
    figures = f"{counts[Verdict.HOLDS]} of {len(results)} hold{others}, {time.perf_counter() - started:.1f} s"
    label = format_verdict(worst)
    if coverage := format_coverage(results):
        figures = f"{coverage}{others}, {time.perf_counter() - started:.1f} s"
        if _is_skipped(results):
            label = "SKIPPED "
    report.print_lines([f"{label}  {name}  ({figures})  {make_printable('; '.join(remarks(results)))}".rstrip()])
    return results


def _list_caveats(results: Sequence[Result]) -> Iterator[str]:
    """Yield what `holds` does not say: hazards, accepted violations, and what was not checked for at least one subject."""
    manifests = [result.details for result in results if isinstance(result.details, ManifestsDetails)]
    checks = [result.details for result in results if isinstance(result.details, CheckDetails)]
    found = {
        "hazards reachable": [hazard.id for result in results for hazard in list_reachable_hazards(result)],
        "accepted violations": [violation.property for details in manifests for violation in details.accepted_violations],
        "not checked": [name for result in results for name in list_outside(result)],
        "skipped, not recognised": [file for details in checks for file in details.skipped_files or ()],
        "release": [*filter(None, map(format_release, results))],
    }
    for title, repeated in found.items():
        if names := [*dict.fromkeys(repeated)]:
            more = f" and {len(names) - NAMED_MAX:,} more" if len(names) > NAMED_MAX else ""
            yield f"{title}: {', '.join(names[:NAMED_MAX])}{more}"


def _is_skipped(results: Sequence[Result]) -> bool:
    """Whether only the comparison with the base has a result, and that has passed."""
    return len(results) == 1 and isinstance(results[0].details, BaseDetails) and decide_ci_verdict(results[0]) is Verdict.HOLDS


def _format_total(results: Sequence[Result]) -> str:
    if _is_skipped(results):
        return "nothing was checked"
    held = sum(decide_ci_verdict(result) is Verdict.HOLDS for result in results)
    noun = "part" if len(results) == 1 else "parts"
    verb = "holds" if held == 1 else "hold"
    return f"{len(results)} {noun}, {held} {verb}"
