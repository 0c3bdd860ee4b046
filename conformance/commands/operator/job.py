"""The job of `kubeproof operator`. The campaign starts in operators/result.py."""

from collections.abc import Collection

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.operator.options import CampaignOptions, OperatorOptions
from kubeproof.conformance.operators.demands import demand_stub, list_campaign_demands
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.operators.options import Options, split_command
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.configuration import read_pattern
from kubeproof.conformance.run.settings.releases import GivenRelease, check_release
from kubeproof.conformance.run.settings.unmet import add_demands
from kubeproof.conformance.run.text.progress import show_progress


def make_jobs(
    options: OperatorOptions, execution: Execution, default_release: GivenRelease = None, waived: Collection[Demand] = ()
) -> list[Job]:
    """Return the job that tests an operator. `default_release` counts if neither the options nor the plan name one.

    No test needs to use the demands that are `waived`.
    """
    campaign = configure_campaign(options, execution)._replace(
        faults=2 if options.pairs else options.faults,
        service_account=options.service_account,
        default_release=check_release(default_release),
        progress=show_progress,
        spec=options.spec,
    )

    def check_plan(file: str, limits: Limits) -> Result:
        from kubeproof.conformance.operators.result import check_operator

        surroundings = Surroundings.parse(options.network, options.stubs)
        demands = [*list_campaign_demands(campaign), *map(demand_stub, surroundings.stubs)]
        result = check_operator(file, split_command(options.command), campaign._replace(surroundings=surroundings), limits)
        return add_demands(result, [demand for demand in demands if demand not in waived])

    return [Job(options.kind, options.plan, check_plan)]


def configure_campaign(options: CampaignOptions, execution: Execution) -> Options:
    """Return what the engine takes. Raises InvalidInput."""
    return Options(
        faults=2 if options.pairs else 1,
        patience_s=options.patience,
        only=read_pattern(options.only, "--only"),
        replay=options.replay,
        out=str(execution.out) if execution.out else None,
        jobs=execution.jobs,
        cluster=execution.cluster,
        resume=options.resume,
        release=check_release(options.release),
        upgrade_from=(*split_command(options.upgrade_from),),
    )
