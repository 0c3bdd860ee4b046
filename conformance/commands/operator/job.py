"""The job that tests an operator, with what the repository's configuration says about it."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.commands.job import Job, choose_subfolder
from kubeproof.conformance.commands.operator.presenter import format_operator_result
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.operators.options import Configured, Options, split_command
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.releases import read_release
from kubeproof.conformance.run.verdict import Result


def make_configured_job(configured: Configured, options: Options) -> Job:
    """Return the job of `kubeproof verify` for an entry of `operators`."""
    options = add_releases(options, configured)._replace(
        faults=configured.faults,
        service_account=configured.service_account,
        patience_s=configured.patience,
        out=choose_subfolder(options.out, configured.plan),
        upgrade_from=(*split_command(configured.upgrade_from),),
    )
    return make_operator_job(configured.plan, configured.command, options, configured.network, configured.stubs)


def add_releases(options: Options, configured: Configured | None) -> Options:
    """Add the releases in the repository's configuration. That of an entry counts before the plan's, the general one after it."""
    from kubeproof.conformance.commands.verify.project import read_project

    if configured and configured.release and not options.release:
        return options._replace(release=read_release(configured.release))
    project = read_project(Path())
    return options._replace(default_release=read_release(project.release)) if project else options


def make_operator_job(plan: str, command: str | Sequence[str], options: Options, network: str, stubs: Sequence[str]) -> Job:
    """Return the job that tests an operator with a plan."""

    def check_plan(file: str, limits: Limits) -> Result:
        from kubeproof.conformance.operators.result import check_operator

        chosen = options._replace(progress=show_progress, surroundings=Surroundings.parse(network, stubs))
        return check_operator(file, split_command(command), chosen, limits)

    return Job("operator", plan, check_plan, format_operator_result)
