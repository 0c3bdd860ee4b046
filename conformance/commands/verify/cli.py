"""`kubeproof verify`: the one command for CI. It checks some manifests, or all that a repository's configuration names.

choice.py finds the configuration, and job.py makes the jobs. With `--shipped`, it checks kubeproof's own proofs, scenarios and
traces instead (shipped.py), and overview.py sums them up.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

import click

from kubeproof.conformance.cli.command import Command, Option, list_outputs
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    fill_options,
    jobs_option,
    keep_steps_option,
    out_option,
    release_option,
)
from kubeproof.conformance.cli.output import Diagnose, Report, print_note
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.parts import PART_IDS, PARTS, Part, select_parts
from kubeproof.conformance.commands.verify.summary import write_summary
from kubeproof.conformance.report.diagnosis import Diagnosis
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import DIFF, SUMMARY
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.progress import log_progress, show_position

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


@click.command(cls=Command, manual="ci.md")
@click.argument("files", metavar="[FILE]...", nargs=-1)
@click.option("--quick", is_flag=True, help="With --shipped: run only the proofs, the cheap checks and the main searches.")
@click.option("--shipped", is_flag=True, help="Check kubeproof's own proofs, models and traces, instead of your files.")
@click.option("--part", metavar="PART", help=f"With --shipped: check only this part, one of {', '.join(PART_IDS)}.")
@click.option("--no-shipped", is_flag=True, help="Fail if there is no configuration, even with --base.")
@click.option(
    "--base",
    metavar="REF",
    help="For a pull request: check the manifests that differ from this commit, and fail only on new problems.",
)
@click.option(
    "--summary",
    cls=Option,
    writes=SUMMARY,
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Also write the failures to FILE, as Markdown.",
)
@click.option(
    "--diff",
    cls=Option,
    writes=DIFF,
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="With --base: test fixes in a copy, and write those that work to FILE, for `git apply`.",
)
@out_option
@release_option
@keep_steps_option
@jobs_option
@cluster_option
@add_engine_options
def verify(
    summary: str | None,
    diff: str | None,
    out: Path | None,
    jobs: int | None,
    cluster: Cluster | None,
    report: Report,
    **values: Any,
) -> int:
    """Verify invariants in CI. Check that your manifests survive rollouts, drains and the loss of a node or a zone, or run
    all the checks that kubeproof.toml names.

    FILE is a file or a folder with manifests, a Helm chart, a kustomization, or - for standard input. No cluster is needed.
    The invariants in kubeproof.toml apply to these files, too. To choose the events or the nodes, or to give an invariant on
    the command line, use `kubeproof manifests`. A trace that kubeproof has saved gets the verdict of `kubeproof check`.

    Without FILE, it runs every check in kubeproof.toml, or in the table [tool.kubeproof] of pyproject.toml. `kubeproof init`
    writes that configuration. It is looked for in the named or the current folder, and from there up to the top of the
    repository. The time limit is for all checks together.

    It does not read the --leader-elect flags of your controllers. To learn whether their timers allow two leaders, give
    them to `kubeproof failover --lease DURATION --renew DURATION --retry DURATION`.

    `kubeproof help generated/properties.md` lists all properties that kubeproof checks, and says what each means.

    \b
    Examples:
      kubeproof verify deploy/web.yaml
      kubeproof verify --out evidence --junit results.xml
      kubeproof verify --base origin/main
      kubeproof verify --shipped --quick
    """
    from kubeproof.conformance.commands.verify.choice import choose_project
    from kubeproof.conformance.commands.verify.job import Verification, check_shipped

    values["tests_edits"] = bool(diff)
    options = fill_options(VerifyOptions, values | {"time_limit": report.time_limit, "memory_limit": report.memory_limit})
    file = click.get_current_context().with_resource(write_atomically(summary, "--summary")) if summary else None
    if diff:
        diff_file = click.get_current_context().with_resource(write_atomically(diff, "--diff"))
        report = replace(report, files=(*report.files, (_write_diff, diff_file)))
    origin = Path.cwd()
    outputs = list_outputs(click.get_current_context())
    project, execution = choose_project(options, report.make_execution(jobs, cluster, out))
    if Path.cwd() != origin:
        outputs = [output._replace(path=str(origin / output.path)) for output in outputs]
    if project is None:
        skipped: list[str] = []
        if not report.as_json:  # The text has these remarks in its scope.
            execution = execution._replace(tell=skipped.append)
        groups = check_shipped(options, execution)
        return print_groups(groups, report, file, skipped, parts=select_parts(options.part))
    verification = Verification(project, options, execution, outputs)
    report = replace(report, time_limit=verification.time_limit, memory_limit=verification.memory_limit)
    # Requirements are applied when a result is taken, so also to one that an interrupted run has left.
    report = replace(report, required=verification.make_requirements(report.required.properties))
    code = _end(report, _run_jobs(report, verification.generate_jobs(), verification.limits), _diagnose_repository, file)
    verification.end(code)
    return code


def print_groups(
    groups: Iterable[tuple[str, Iterable[Result]]],
    report: Report,
    summary: BinaryIO | None = None,
    skipped: Sequence[str] = (),
    *,
    parts: Sequence[Part] = PARTS,
) -> int:
    """Wait for each group of what ships, print their overview, and return the exit code."""
    from kubeproof.conformance.commands.verify.advice import present_shipped
    from kubeproof.conformance.commands.verify.overview import Overview

    overview = Overview(None if report.as_json else print_note, skipped, parts)
    take = partial(report.take, present=present_shipped)
    taken = (presenter for name, results in groups for presenter in overview.follow_group(name, map(take, results)))
    with log_progress("running checks", print_note):
        return _end(report, taken, overview.diagnose, summary)


def _run_jobs(report: Report, jobs: Iterable[Job], limits: Callable[[], Limits]) -> Iterator[AnyPresenter]:
    for number, job in enumerate(jobs, 1):
        show_position(f"check {number:,}")
        yield report.take(job.run(limits()), job.present)


def _diagnose_repository(presenters: Sequence[AnyPresenter]) -> Diagnosis:
    """Name even a single input, since the command line does not. The results of manifests name their objects instead."""
    return diagnose_all(presenters, is_named=any(presenter.result.kind != "manifests" for presenter in presenters))


def _write_diff(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    from kubeproof.conformance.commands.manifests.causes import list_repairs
    from kubeproof.conformance.manifests.repairs.diffs import format_diff
    from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import find_checkout

    edits = [edit for repair in list_repairs(presenter.result for presenter in presenters) for edit in repair.edits]
    file.write(format_diff(edits, find_checkout(Path()).root).encode(errors="surrogateescape"))


def _end(report: Report, taken: Iterable[AnyPresenter], diagnose: Diagnose, summary: BinaryIO | None) -> int:
    if summary:
        report = replace(report, files=(*report.files, (partial(write_summary, diagnose=diagnose), summary)))
    return report.end(taken, diagnose)
