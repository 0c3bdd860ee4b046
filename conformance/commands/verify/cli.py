"""`kubeproof verify`: the one command for CI, which runs every check that a repository's configuration names.

job.py makes the jobs, and summary.py formats their summary. Without a configuration, it checks kubeproof's own
proofs, scenarios and traces instead (shipped.py).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    fill_options,
    jobs_option,
    keep_steps_option,
    out_option,
    release_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.text import format_closing_notes, format_patches
from kubeproof.conformance.commands.prove.text import count_conditional
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.parts import format_parts, list_properties
from kubeproof.conformance.commands.verify.summary import (
    GROUP_NAMES,
    format_ending,
    format_group,
    format_kept,
    format_passed,
    format_total,
    list_caveats,
    list_checks,
    list_single_failures,
    write_summary,
)
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_position
from kubeproof.conformance.run.verdict import Result, Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


@click.command(cls=Command, manual="ci.md")
@click.option("--quick", is_flag=True, help="Of what ships, run all proofs, and the checks that notice mistakes soonest.")
@click.option("--shipped", is_flag=True, help="Check what ships with kubeproof, whatever the configuration says.")
@click.option("--no-shipped", is_flag=True, help="Fail without a configuration, instead of checking what ships.")
@click.option(
    "--base", metavar="REF", help="Explore only the manifests that differ from this commit, and fail only on what is new."
)
@click.option("--summary", type=click.Path(dir_okay=False), metavar="FILE", help="Also write the failures to FILE, as Markdown.")
@out_option
@release_option
@keep_steps_option
@jobs_option
@cluster_option
@add_engine_options
def verify(
    summary: str | None, out: Path | None, jobs: int | None, cluster: Cluster | None, report: Report, **values: Any
) -> int:
    """Check a repository, or what ships with kubeproof.

    In a folder with a kubeproof.toml, or whose pyproject.toml has a table [tool.kubeproof], this is what that names: manifests,
    control planes, operators, components, traces, and custom scenarios, models, specifications and nodes (`kubeproof init`
    creates it). Elsewhere it is what ships with kubeproof: recorded runs, proofs, interaction files, the quick scenarios and
    simulated seeds. The time limit is for all.

    \b
    Examples:
      kubeproof verify --out evidence --junit results.xml
      kubeproof verify --base origin/main
      kubeproof verify --shipped --quick
    """
    from kubeproof.conformance.commands.verify.job import Verification, check_shipped, choose_project

    options = fill_options(VerifyOptions, values | {"time_limit": report.time_limit, "memory_limit": report.memory_limit})
    if summary:
        file = click.get_current_context().with_resource(write_atomically(summary, "--summary"))
        report = replace(report, files=(*report.files, (write_summary, file)))
    execution = report.make_execution(jobs, cluster, out)
    project = choose_project(options)
    if project is None:
        return print_groups(check_shipped(options, execution), report)
    verification = Verification(project, options, execution)
    report = replace(report, time_limit=verification.time_limit, memory_limit=verification.memory_limit)
    # Requirements are applied when a result is printed, so also to one that an interrupted run has left.
    report = replace(report, required=verification.make_requirements(report.required.properties))
    print_jobs = _print_each if report.as_json or report.verbose else _print_summary
    code = print_jobs(report, verification.generate_jobs(), verification.limits)
    verification.end(code)
    return code


def print_groups(groups: Iterable[tuple[str, Iterable[Result]]], report: Report) -> int:
    """Print a line for each group of what ships, the table of parts, and the failures. JSON and `-v` have each result."""
    from kubeproof.conformance.commands.verify.advice import present_shipped

    presenters: list[AnyPresenter] = []
    if report.as_json or report.verbose:
        presenters = [report.print(result, present_shipped) for _, group in groups for result in group]
        report.print_lines(format_parts([presenter.result for presenter in presenters]))
    else:
        for name, group in groups:
            pending = (present_shipped(report.required.apply(result)) for result in group)
            presenters += _print_group(name, pending, report, time.perf_counter(), has_caveats=False)
        report.print_lines(format_parts([presenter.result for presenter in presenters]))
        has_limit = report.time_limit is not None or report.memory_limit is not None  # Then the last lines name it.
        for presenter in presenters:
            if has_limit and _is_only_stopped(presenter.result):
                report.omitted["stopped check"] += 1
                report.annotate(presenter)
            elif not presenter.has_passed:
                report.show(presenter)
    report.print_lines([format_total([presenter.result for presenter in presenters])])
    return report.end(presenters)


def _is_only_stopped(result: Result) -> bool:
    """Whether a limit is all that a result has to tell. Once the time is up, hundreds are like that."""
    causes = {gap.kind for gap in result.gaps} - {GapKind.STOPPED}  # A search also lists what the limit has left open.
    return result.verdict is Verdict.UNKNOWN and causes == {GapKind.LIMIT}


def _print_each(report: Report, jobs: Iterable[Job], limits: Callable[[], Limits]) -> int:
    presenters = [report.print(job.run(limits()), job.present) for job in jobs]
    results = [presenter.result for presenter in presenters]
    report.print_lines([*format_closing_notes(results, is_configured=True), *format_patches(results)])
    return report.end(presenters)


def _print_summary(report: Report, jobs: Iterable[Job], limits: Callable[[], Limits]) -> int:
    """Run the jobs of a user's repository, with a group for each kind, and return the exit code."""
    presenters: list[AnyPresenter] = []
    started = time.perf_counter()  # Manifests are explored when their first job is requested.
    for kind, group in groupby(jobs, lambda job: job.kind):
        pending = (job.present(report.required.apply(job.run(limits()))) for job in group)
        presenters += _print_group(GROUP_NAMES.get(kind, kind), pending, report, started, has_caveats=True)
        started = time.perf_counter()
    for presenter in list_single_failures(presenters):
        report.show(presenter)
    results = [presenter.result for presenter in presenters]
    report.omitted["passed check"] += sum(present(result).has_passed for result in list_checks(results))
    report.annotate(*[presenter for presenter in presenters if presenter.result.kind == "failover"])
    report.print_lines(format_ending(results))
    return report.end(presenters, format_patches(results))


def _print_group(
    name: str, pending: Iterable[AnyPresenter], report: Report, started: float, *, has_caveats: bool
) -> list[AnyPresenter]:
    """Wait for the results of a group, print its line, and return them."""
    presenters = []
    show_position(name)
    for presenter in pending:
        presenters.append(presenter)
        show_position(f"{name}, part {len(presenters) + 1}")
    results = [presenter.result for presenter in presenters]
    if has_caveats:
        remarks = filter(None, [count_conditional(results), *list_caveats(results)])
    else:
        remarks = filter(None, [format_kept(results), count_conditional(list_properties(results))])
    report.print_lines([format_group(name, results, time.perf_counter() - started, remarks, shows_hazards=has_caveats)])
    if has_caveats:
        report.print_lines(format_passed(presenters))
    return presenters
