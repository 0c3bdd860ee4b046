"""`kubeproof verify`: the one command for CI, which runs every check that a repository's configuration names.

jobs/repository.py makes the jobs, and groups.py prints their summary. Without a configuration, it checks kubeproof's own
proofs, scenarios and traces instead (scenarios/verify.py).
"""

from __future__ import annotations

import sys
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    jobs_option,
    keep_runs_in,
    keep_steps_option,
    out_option,
    release_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.verify.summary import print_groups, print_jobs, write_summary
from kubeproof.conformance.run.files import write_atomically
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


@click.command(cls=Command, manual="ci.md")
@click.option("--quick", is_flag=True, help="Of what ships, run all proofs, and some traces, explorations and simulations.")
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
    quick: bool,
    shipped: bool,
    no_shipped: bool,
    base: str | None,
    summary: str | None,
    out: Path | None,
    release: Release | None,
    keep_steps: bool,
    jobs: int | None,
    cluster: Cluster | None,
    report: Report,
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
    from kubeproof.conformance.commands.verify.job import HERE, Verification, share_limits
    from kubeproof.conformance.commands.verify.project import FILE, OWN_FILE, TABLE, Project, name_configuration, read_project

    if shipped and no_shipped:
        raise click.UsageError("--shipped and --no-shipped exclude each other")
    if shipped and base:
        raise click.UsageError("--shipped and --base exclude each other")
    if summary:
        file = click.get_current_context().with_resource(write_atomically(summary, "--summary"))
        report = replace(report, files=(*report.files, (write_summary, file)))
    keep_runs_in(out)
    limits = share_limits(report.time_limit, report.memory_limit)
    project = None if shipped else read_project(HERE)
    if project is None and base and not no_shipped:
        project = Project(manifests=["."])
    if project is None:
        if no_shipped:
            raise click.ClickException(f"neither {OWN_FILE} nor {TABLE} in {FILE} says what to check; run `kubeproof init`")
        if release:
            raise click.UsageError("--release needs a configuration: what ships has pinned outcomes for the default")
        if not shipped:
            print_text(
                [f"no {TABLE} in {FILE}: checking what ships with kubeproof (`kubeproof init` adds the table)"], sys.stderr
            )
        from kubeproof.conformance.commands.verify.shipped import describe_skipped, run_groups

        if line := describe_skipped(is_quick=quick):
            print_text([line], sys.stderr)
        return print_groups(run_groups(limits, cluster, jobs=jobs, is_quick=quick), report, verbose=report.verbose)
    for node in project.nodes:
        if not node.scenarios:
            print_text(
                [f"{name_configuration(HERE)}: the node {node.command!r} is not checked, as it has no scenarios"], sys.stderr
            )
    verification = Verification(project, limits, base, out, release, jobs, keep_steps, cluster)
    # Requirements are applied when a result is printed, so also to one that an interrupted run has left.
    report = replace(report, required=verification.make_requirements(report.required.properties))
    with ExitStack() as resources:
        code = print_jobs(report, verification.generate_jobs(resources), limits)
    verification.end(code)
    return code
