"""`kubeproof verify`: the one command for CI, which runs every check that a repository's configuration names.

Each entry of kubeproof.toml, such as a chart, an operator, a trace or a specification, becomes the job that its own command
would run. All jobs share one time limit and one summary (groups.py). After an interruption, unchanged traces and scenarios that
have passed are not checked again. Without a configuration, it checks kubeproof's own proofs, scenarios and traces instead
(scenarios/verify.py).
"""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.groups import BASE_SUBJECT, print_groups, print_jobs, write_summary
from kubeproof.conformance.cli.manifests import collect_results, generate_event_jobs
from kubeproof.conformance.cli.operator import make_operator_job
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    keep_runs_in,
    keep_steps_option,
    out_option,
    release_option,
)
from kubeproof.conformance.cli.output import Job, Report, split_job
from kubeproof.conformance.cli.replay import check_replay
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.exploration import format_exploration
from kubeproof.conformance.report.proofs import format_proof
from kubeproof.conformance.report.results import format_check_result
from kubeproof.conformance.run.decision import Account, decide
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.unfinished import UnfinishedResults, hash_input
from kubeproof.conformance.run.verdict import EXIT_CODES, InvalidInput, Result, Verdict
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.scenarios.project import Project, Subject
    from kubeproof.conformance.systems.kubernetes.manifests.base import Base
    from kubeproof.conformance.workers.cluster import Cluster


@click.command(cls=Command, manual="ci.md")
@click.option("--quick", is_flag=True, help="20 simulated seeds instead of 200.")
@click.option("--shipped", is_flag=True, help="Check what ships with kubeproof, whatever the configuration says.")
@click.option("--no-shipped", is_flag=True, help="Fail without a configuration, instead of checking what ships.")
@click.option(
    "--base", metavar="REF", help="Explore only the manifests that differ from this commit, and fail only on what is new."
)
@click.option("--summary", type=click.Path(dir_okay=False), metavar="FILE", help="Also write the failures to FILE, as Markdown.")
@out_option
@release_option
@keep_steps_option
@cluster_option
@add_engine_options
def verify(
    quick: bool,
    shipped: bool,
    no_shipped: bool,
    base: str | None,
    summary: str | None,
    out: Path | None,
    release: Release | None,
    keep_steps: bool,
    cluster: Cluster | None,
    report: Report,
) -> int:
    """Check a repository, or what ships with kubeproof.

    In a folder with a kubeproof.toml, or whose pyproject.toml has a table [tool.kubeproof], this is what that names: manifests,
    operators, traces, and custom scenarios, models, specifications and nodes (`kubeproof init` creates it). Elsewhere it is what
    ships with kubeproof: recorded runs, proofs, interaction files, the quick scenarios and simulated seeds. The time limit is
    for all.

    \b
    Examples:
      kubeproof verify --out evidence --junit results.xml
      kubeproof verify --base origin/main
      kubeproof verify --shipped --quick
    """
    from kubeproof.conformance.scenarios.project import (
        FILE,
        OWN_FILE,
        TABLE,
        Project,
        list_subjects,
        name_configuration,
        read_project,
    )

    if shipped and no_shipped:
        raise click.UsageError("--shipped and --no-shipped exclude each other")
    if shipped and base:
        raise click.UsageError("--shipped and --base exclude each other")
    if summary:
        file = click.get_current_context().with_resource(write_atomically(summary, "--summary"))
        report = replace(report, files=(*report.files, (write_summary, file)))
    folder = Path()
    keep_runs_in(out)
    end = None if report.time_limit is None else time.monotonic() + report.time_limit

    def limits() -> Limits:
        return Limits(None if end is None else max(0.0, end - time.monotonic()), report.memory_limit)

    project = None if shipped else read_project(folder)
    if project is None and base and not no_shipped:
        project = Project(manifests=["."])
    if project is None:
        if no_shipped:
            raise click.ClickException(f"neither {OWN_FILE} nor {TABLE} in {FILE} says what to check; run `kubeproof init`")
        if release:
            raise click.UsageError("--release needs a configuration: what ships has pinned outcomes for the default")
        if not shipped:
            click.echo(f"no {TABLE} in {FILE}: checking what ships with kubeproof (`kubeproof init` adds the table)", err=True)
        from kubeproof.conformance.scenarios.verify import describe_skipped, run_groups

        if line := describe_skipped():
            click.echo(line, err=True)
        return print_groups(run_groups(20 if quick else 200, limits, cluster), report, verbose=report.verbose)
    for node in project.nodes:
        if not node.scenarios:
            click.echo(
                f"{name_configuration(folder)}: the node {node.command!r} is not checked, as it has no scenarios", err=True
            )
    found = [*list_subjects(project, folder, release)]
    if not (found or project.manifests or project.operators or project.prove):
        raise click.ClickException(f"{name_configuration(folder)} names nothing to check")
    # Requirements are applied when a result is printed, so also to one that an interrupted run has left.
    is_single = len(found) + len(project.operators) == 1 and not (project.manifests or project.prove)
    report = replace(report, required=(*project.require, *report.required), is_single=is_single)
    operators = (
        _point_at_keys(make_operator_job(entry, out, cluster, release), folder, "operators", position)
        for position, entry in enumerate(project.operators)
    )
    manifests: Iterable[Job] = ()
    if project.manifests:
        opened = _open_base(base, project, folder, release) if base else None
        if opened:
            from kubeproof.conformance.systems.kubernetes.manifests.properties import PROPERTIES
            from kubeproof.conformance.systems.kubernetes.manifests.traffic import HAZARDS
            from kubeproof.conformance.systems.kubernetes.manifests.wiring import WIRING

            report = replace(report, skipped=(*PROPERTIES, *WIRING, *HAZARDS, *project.invariants))
        results = _check_manifests(project, folder, opened, out, cluster, release, limits)
        manifests = _generate_manifest_jobs(results, has_notes=report.verbose and not report.as_json)
    explored = chain(manifests, operators, _generate_proof_jobs(project, folder))
    work = report.run_jobs if report.verbose or report.as_json else partial(print_jobs, report)
    if cluster is not None:
        return work(chain(explored, _distribute_jobs(found, limits, cluster, keep_steps)), limits)
    unfinished = UnfinishedResults("verify")
    jobs = (_make_resumable(_make_job(subject, keep_steps=keep_steps), subject, unfinished) for subject in found)
    jobs = (_point_at_keys(job, folder) for job in jobs)
    code = work(chain(explored, jobs), limits)
    if code != EXIT_CODES[Verdict.UNKNOWN]:  # a limit may also have stopped a model or a node, which `unfinished` does not see
        unfinished.end()
    return code


def _open_base(ref: str, project: Project, folder: Path, release: Release | None) -> Base:
    """Return the base, whose files exist until the command ends. Without a usable configuration it gets today's."""
    from kubeproof.conformance.scenarios.project import list_manifests, read_project
    from kubeproof.conformance.systems.kubernetes.inputs.checkouts import copy_base
    from kubeproof.conformance.systems.kubernetes.manifests.base import Base

    copy = click.get_current_context().with_resource(copy_base(ref))
    former = [*list_manifests(project, copy, release)]
    with suppress(InvalidInput):
        former = [*list_manifests(read_project(copy) or project, copy, release)]
    return Base(ref, copy, former, [*list_manifests(project, folder, release)])


def _check_manifests(
    project: Project,
    folder: Path,
    base: Base | None,
    out: Path | None,
    cluster: Cluster | None,
    release: Release | None,
    limits: Callable[[], Limits],
) -> Iterator[Result]:
    """Yield a result for each event of each entry of `manifests`, and one for the comparison with the base."""
    from kubeproof.conformance.scenarios.project import list_manifests, read_expectations
    from kubeproof.conformance.systems.kubernetes.manifests.checking import check_applications
    from kubeproof.conformance.workers.processes import make_local_executor

    invariants, accepted = read_expectations(folder)
    executor = cluster or make_local_executor(available_processors())
    runs = None if out is None else str(out)
    check = partial(check_applications, invariants=invariants, accepted=accepted, out=runs, executor=executor, base=base)
    entries = [*list_manifests(project, folder, release)]
    for position, settings in enumerate(entries):
        check_entry = partial(check, settings, is_last=position == len(entries) - 1)
        for result in collect_results(settings.subject, check_entry, limits()):
            yield _point_at_key(result, folder, ("manifests", position))
    if base and (comparison := base.describe()):
        yield decide(Account(["compared_with_base"])).make_summary(BASE_SUBJECT, "manifests", message=comparison)


def _generate_manifest_jobs(pending: Iterable[Result], *, has_notes: bool) -> Iterator[Job]:
    """Yield a job for each result, once all are known: they share causes and assumptions."""
    from kubeproof.conformance.report.manifests import format_closing_notes, format_patches

    results = [*pending]
    yield from generate_event_jobs(results, None)
    if has_notes:
        print_text([*format_closing_notes(results), *format_patches(results)])


def _generate_proof_jobs(project: Project, folder: Path) -> Iterator[Job]:
    """Yield a job for each property of each entry of `prove`."""
    if not project.prove:
        return
    from kubeproof.conformance.proofs.custom import prove_all
    from kubeproof.conformance.proofs.prove import load_hints
    from kubeproof.conformance.proofs.work import ProofOptions
    from kubeproof.conformance.scenarios.project import list_specification_files
    from kubeproof.conformance.workers.processes import make_local_executor
    from kubeproof.models.catalogue import NAMES

    how = ProofOptions(make_local_executor(available_processors()), load_hints(set(project.prove) & set(NAMES)))

    def prove(name: str, limits: Limits) -> list[Result]:
        return [*prove_all([name], None, how, limits)]

    for name in list_specification_files(project, folder):
        for job in split_job("proof", name, partial(prove, name), partial(format_proof, explain=False)):
            yield _point_at_keys(job, folder)


def _point_at_keys(job: Job, folder: Path, *entry: str | int) -> Job:
    """Let the message about invalid input name its key in the configuration. `entry` is where the job's own keys are."""
    return job._replace(judge=lambda _, limits: _point_at_key(job.run(limits), folder, entry))


def _point_at_key(result: Result, folder: Path, entry: tuple[str | int, ...]) -> Result:
    from kubeproof.conformance.scenarios.project_errors import point_at_key

    if result.input_error and (error := point_at_key(result.input_error, folder, entry)):
        return error.make_result(result.subject, result.kind, result.details, seconds=result.seconds)
    return result


def _make_resumable(job: Job, subject: Subject, unfinished: UnfinishedResults) -> Job:
    """Let a job reuse the result of an interrupted run. Custom models and nodes may depend on any file, so they always run."""
    is_shipped = subject.kind == "exploration" and not Path(subject.name).suffix
    stamp = "" if is_shipped else hash_input(Path(subject.name))
    if stamp is None or subject.kind == "model" or subject.node:
        return job
    name = f"{subject.kind} {subject.name} {subject.settings} {subject.custom_controllers} {stamp}"
    return job._replace(judge=lambda path, limits: unfinished.recall_or_check(name, lambda: job.judge(path, limits)))


def _distribute_jobs(
    subjects: Sequence[Subject], limits: Callable[[], Limits], cluster: Cluster, keep_steps: bool
) -> Iterator[Job]:
    """Yield jobs whose results are computed ahead on a ray cluster. They are numbered, since names need not be unique."""
    from kubeproof.conformance.scenarios.ahead import Ahead

    by_number = {str(number): subject for number, subject in enumerate(subjects)}

    def check(number: str, its_limits: Limits) -> Result:
        subject = by_number[number]
        return _make_job(subject, threads=1, keep_steps=keep_steps).judge(subject.name, its_limits)

    ahead = Ahead("verify", check, [*by_number], limits, cluster)

    def fetch(number: str, job: Job, _subject: str, _limits: Limits) -> Result:
        return replace(ahead(number), kind=job.kind, subject=job.subject)

    for number, subject in by_number.items():
        job = _make_job(subject)
        yield job._replace(judge=partial(fetch, number, job))


def _make_job(subject: Subject, threads: int | None = None, *, keep_steps: bool = False) -> Job:
    """Return the job that checks an input as the command of its kind does."""
    from kubeproof.conformance.check import check_file
    from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario
    from kubeproof.conformance.scenarios.own_model import import_model

    how = How(threads or available_processors(), keeps_steps=True, node=subject.node, keeps_own_steps=keep_steps)

    def explore_model(name: str, limits: Limits) -> Result:
        with import_model(name) as own:
            return explore_scenario(name, own.make_scenario(), limits, replace(how, refines=subject.refines))

    def check(path: str, limits: Limits) -> Result:
        result = check_file(path, None, limits, custom_controllers=subject.custom_controllers, jobs=available_processors())
        options = [f"--custom-controller={name}" for name in subject.custom_controllers]
        return replace(result, details=result.details | CheckDetails(replay=shlex.join(["kubeproof", "check", path, *options])))

    match subject.kind:
        case "check":
            return Job("check", subject.name, check, format_check_result)
        case "replay":
            return Job("replay", subject.name, check_replay)
        case "model":
            return Job("exploration", subject.name, explore_model, format_exploration)
    return Job("exploration", subject.name, lambda name, limits: explore(name, subject.settings, limits, how), format_exploration)
