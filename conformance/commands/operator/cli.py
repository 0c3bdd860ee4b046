"""`kubeproof operator`: tests an unmodified operator with crashes, stale caches and changes of leader.

A plan is a YAML file with a user's steps, and a campaign runs it many times, each with another fault. This module has the
options of a campaign, which `kubeproof conform` shares. Without a command line for the operator, it takes that and the defaults
from the repository's configuration, as `kubeproof verify` does. The campaign starts in operators/result.py.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from msgspec import structs

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    fill_options,
    make_jobs_option,
    make_release_option,
    pairs_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.configuration import HERE, read_project
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.operator.job import configure_campaign, make_jobs
from kubeproof.conformance.commands.operator.options import OperatorOptions
from kubeproof.conformance.operators.demands import PAIRS, UPGRADE, list_campaign_demands
from kubeproof.conformance.operators.options import PATIENCE_S, split_command
from kubeproof.impl.release import DEFAULT_RELEASE

if TYPE_CHECKING:
    from collections.abc import Callable

    from kubeproof.conformance.run.results.demands import Demand
    from kubeproof.conformance.workers.cluster import Cluster


def add_campaign_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of a campaign, and those of every engine. The command receives an Execution and a Report."""

    @pairs_option
    @click.option(
        "--patience",
        type=Seconds(),
        help=f"A state has converged after this time without a write. Default: {PATIENCE_S:g}s.",
    )
    @click.option("--only", metavar="REGEX", help="Run only the tests whose names match.")
    @click.option("--replay", metavar="TEST", help="Run only the test of this name.")
    @click.option(
        "--out",
        type=click.Path(file_okay=False, path_type=Path),
        metavar="DIR",
        help="Write the timeline and the log of each group to DIR.",
    )
    @make_jobs_option("6 to 12 tests for each processor")
    @click.option("--resume", is_flag=True, help="Skip the tests that an interrupted run of the same command has passed.")
    @click.option(
        "--upgrade-from", metavar="OLDER", help="Also test an upgrade from this command, after each of its steps and writes."
    )
    @make_release_option(f"that of the plan, or {DEFAULT_RELEASE}; `conform` compares a component with its own")
    @cluster_option
    @add_engine_options
    @wraps(command)
    def with_options(
        out: Path | None, jobs: int | None, cluster: Cluster | None, upgrade_from: str | None, report: Report, **values: Any
    ) -> int:
        if upgrade_from is not None:  # An unset variable in a script must not omit the upgrade.
            values["upgrade_from"] = split_command(upgrade_from) or [""]
        return command(execution=report.make_execution(jobs, cluster, out), report=report, **values)

    return with_options


@click.command(cls=Command, manual="operators.md")
@click.argument("plan")
@click.argument("command", nargs=-1, metavar="-- COMMAND...")
@click.option("--spec", metavar="FILE.py[:NAME]", help="Also check that a decision of this design explains each write.")
@click.option("--service-account", metavar="NAMESPACE/NAME", help="Run the operator under the RBAC rules of this account.")
@click.option(
    "--stub",
    "stubs",
    multiple=True,
    metavar="[NAME:]PORT=STUB",
    help="Lead connections to this port of pods, or of the pods, Services or host NAME, to a command or HOST:PORT. Repeatable.",
)
@click.option(
    "--network", type=click.Choice(["loopback", "host"]), help="With host, the operator shares this machine's network and ports."
)
@click.option(
    "--accept", "groups", multiple=True, metavar="GROUP", help="Record in the plan that this effect is intended. Repeatable."
)
@add_campaign_options
def operator(groups: tuple[str, ...], execution: Execution, report: Report, **values: Any) -> int:
    """Test your operator or controller with crashes, stale caches and changes of leader.

    PLAN is a YAML file that sets up a cluster and lists what a user does in it. COMMAND starts your operator, which runs with
    your rights and gets the kubeconfig of a new test cluster. Each test injects one fault, and passes if the cluster ends in
    the same state as without that fault. If you omit COMMAND, it is taken from the entry `operators` of kubeproof.toml.

    \b
    Examples:
      kubeproof operator plan.yaml -- ./bin/manager --leader-elect
      kubeproof operator plan.yaml --stub 6379=redis-server -- ./bin/manager
      kubeproof operator plan.yaml --spec design.py -- ./bin/manager
      kubeproof operator plan.yaml --pairs --time-limit 10m -- kopf run --all-namespaces handlers.py
      kubeproof operator plan.yaml --accept same_state-1a2b3c
    """
    options = fill_options(OperatorOptions, values)
    if groups:
        from kubeproof.conformance.operators.accepting import accept

        accept(options.plan, groups)
        click.echo(
            f"`accept` in {options.plan} now lists {', '.join(groups)}: such failures count as intended from now on", err=True
        )
        if not options.command:
            return 0
    project = read_project(HERE)
    waived: set[Demand] = set()
    if not options.command:
        if options.only or options.replay:  # They select among the tests that the configuration asks for.
            waived = {PAIRS, UPGRADE}.difference(list_campaign_demands(configure_campaign(options, execution)))
        given = {name: getattr(options, name) for name, value in values.items() if value not in (None, ()) and value is not False}
        options = structs.replace(_find_entry(options.plan, project.operators if project else ()), **given)
    release = project.release if project else read_configured_release([options.plan])
    return report.run_all(*make_jobs(options, execution, release, waived))


def _find_entry(plan: str, entries: Sequence[OperatorOptions]) -> OperatorOptions:
    """Return the configuration's entry for a plan. Raises UsageError unless there is exactly one."""
    found = [entry for entry in entries if os.path.abspath(entry.plan) == os.path.abspath(plan)]
    if len(found) != 1:
        raise click.UsageError(
            "expected the operator's command after --, or one entry for this plan in the configuration's `operators`"
        )
    return found[0]
