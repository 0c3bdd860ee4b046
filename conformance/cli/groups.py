"""Prints many results as a line for each group, followed by the results that do not hold."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterable, Sequence

import click

from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.report.results import coloured
from kubeproof.conformance.run.verdict import Result, Verdict, exit_code


def print_groups(groups: Iterable[tuple[str, Iterable[Result]]], report: Report, *, verbose: bool = False) -> int:
    """Print named groups of results, and return the exit code. JSON and `verbose` have every result instead."""
    results: list[Result] = []
    if report.as_json or verbose:
        results = [report.print(result) for _, group in groups for result in group]
    else:
        for name, group in groups:
            started = time.perf_counter()
            finished = [*map(report.final, group)]
            click.echo(_line(name, finished, time.perf_counter() - started))
            results += finished
        for result in results:
            if result.verdict is not Verdict.HOLDS:
                report.print(result)
    if not report.as_json:
        click.echo(f"{len(results)} parts, {sum(result.verdict is Verdict.HOLDS for result in results)} hold")
    return report.end(results)


def _line(name: str, results: Sequence[Result], seconds: float) -> str:
    """Return the line of a group. Its verdict is the one that decides the exit code."""
    counts = Counter(result.verdict for result in results)
    worst = next((each for each in counts if exit_code([each]) == exit_code(counts)), Verdict.UNKNOWN)
    others = "".join(f", {count} {verdict}" for verdict, count in counts.items() if verdict is not Verdict.HOLDS)
    return f"{coloured(worst)}  {name}  ({counts[Verdict.HOLDS]} of {len(results)} hold{others}, {seconds:.1f} s)"
