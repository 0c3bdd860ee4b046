"""`kubeproof operator`: tests an unmodified operator with crashes, stale caches and changes of leader.

A plan is a YAML file with a user's steps, and a campaign runs it many times, each with another fault. This module has the
options of a campaign, which `kubeproof conform` shares. Without a command line for the operator, it takes that and the defaults
from the repository's configuration, as `kubeproof verify` does. The campaign starts in operators/result.py.
"""

from __future__ import annotations

import os
import re
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.options import (
    MIX,
    add_engine_options,
    add_pairs_option,
    cluster_option,
    make_jobs_option,
    make_release_option,
    parse_pattern,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.operator.job import add_releases, make_operator_job
from kubeproof.conformance.operators.options import PATIENCE_S, Configured, Options, split_command
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from collections.abc import Callable

    from kubeproof.conformance.workers.cluster import Cluster


def add_campaign_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of a campaign, and those of every engine. The command receives Options and a Report."""

    @add_pairs_option
    @click.option(
        "--patience",
        type=Seconds(),
        default=PATIENCE_S,
        help=f"A state has converged after this time without a write. Default: {PATIENCE_S:g}s.",
    )
    @click.option("--only", metavar="REGEX", callback=parse_pattern, help="Run only the tests whose names match.")
    @click.option("--replay", metavar="TEST", help="Run only the test of this name.")
    @click.option(
        "--out", type=click.Path(file_okay=False), metavar="DIR", help="Write the timeline and the log of each group to DIR."
    )
    @make_jobs_option("6 to 12 tests for each processor")
    @click.option("--resume", is_flag=True, help="Skip the tests that an interrupted run of the same command has passed.")
    @click.option(
        "--upgrade-from", metavar="OLDER", help="Also test an upgrade from this command, after each of its steps and writes."
    )
    @make_release_option(f"that of the plan, or {MIX}; `conform` compares a component with its own")
    @cluster_option
    @add_engine_options
    @wraps(command)
    def with_options(
        faults: int,
        patience: float,
        only: re.Pattern[str] | None,
        replay: str | None,
        out: str | None,
        jobs: int | None,
        resume: bool,
        upgrade_from: str | None,
        release: Release | None,
        cluster: Cluster | None,
        **arguments: Any,
    ) -> int:
        options = Options(faults, None, patience, only, replay, out, jobs, cluster, resume, release=release)
        if upgrade_from is not None:
            options = options._replace(upgrade_from=(*split_command(upgrade_from),) or ("",))
        return command(options=options, **arguments)

    return with_options


@click.command(cls=Command, manual="operators.md")
@click.argument("plan")
@click.argument("command", nargs=-1, metavar="-- COMMAND...")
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
def operator(
    plan: str,
    command: tuple[str, ...],
    service_account: str | None,
    stubs: tuple[str, ...],
    network: str | None,
    groups: tuple[str, ...],
    options: Options,
    report: Report,
) -> int:
    """Test an unmodified operator with each crash, stale cache and change of leader.

    PLAN is a YAML file with the setup of the cluster and the steps of a user. COMMAND starts the operator, with your rights and a
    kubeconfig of a new cluster. Each test has one fault, and must converge to the state that the steps have without it.
    Without COMMAND, the entry of `operators` in the repository's configuration counts.

    \b
    Examples:
      kubeproof operator plan.yaml -- ./bin/manager --leader-elect
      kubeproof operator plan.yaml --stub 6379=redis-server -- ./bin/manager
      kubeproof operator plan.yaml --pairs --time-limit 10m -- kopf run --all-namespaces handlers.py
      kubeproof operator plan.yaml --accept same_state-1a2b3c
    """
    if groups:
        from kubeproof.conformance.operators.accepting import accept

        accept(plan, groups)
        click.echo(f"{plan} accepts {', '.join(groups)}", err=True)
        if not command:
            return 0
    configured = None
    if not command:
        configured = _find_entry(plan)
        context = click.get_current_context()
        if context.get_parameter_source("faults") is ParameterSource.DEFAULT and not context.params["pairs"]:
            options = options._replace(faults=configured.faults)
        if context.get_parameter_source("patience") is ParameterSource.DEFAULT:
            options = options._replace(patience_s=configured.patience)
        command = (*split_command(configured.command),)
        service_account = service_account or configured.service_account
        options = options._replace(upgrade_from=options.upgrade_from or (*split_command(configured.upgrade_from),))
        stubs = stubs or (*configured.stubs,)
        network = network or configured.network
    options = add_releases(options, configured)
    job = make_operator_job(plan, command, options._replace(service_account=service_account), network or "loopback", stubs)
    return report.run_all(job)


def _find_entry(plan: str) -> Configured:
    """Return the configuration's entry for a plan. Raises UsageError unless there is exactly one."""
    from kubeproof.conformance.commands.verify.project import read_project

    project = read_project(Path())
    found = [each for each in project.operators if os.path.abspath(each.plan) == os.path.abspath(plan)] if project else []
    if len(found) != 1:
        raise click.UsageError(
            "expected the operator's command after --, or one entry for this plan in the configuration's `operators`"
        )
    return found[0]
