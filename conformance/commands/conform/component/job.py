"""The jobs of `kubeproof conform` for a controller manager or a scheduler: one for each plan, or one for generated plans."""

from __future__ import annotations

import os

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job, choose_subfolder
from kubeproof.conformance.commands.operator.job import configure_campaign
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.result import KIND, check_component, demand_hazards
from kubeproof.conformance.conform.scripts import list_scripts
from kubeproof.conformance.operators.campaign import FAULT_FREE_RUNS, TESTS_PER_PROCESSOR_MAX
from kubeproof.conformance.operators.demands import UPGRADE, list_campaign_demands
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.options import Options, split_command
from kubeproof.conformance.operators.result import prepare_campaign
from kubeproof.conformance.run.details.campaign import ComponentDetails
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import Result
from kubeproof.conformance.systems.kubernetes.explain.calls import ALL
from kubeproof.conformance.systems.kubernetes.explain.subjects import SUBJECTS
from kubeproof.conformance.workers.processes import Supervisors


def make_jobs(options: ComponentOptions, execution: Execution, name: str) -> list[Job]:
    """Return the jobs for the component of this name. Raises InvalidInput."""
    component = COMPONENTS[name]
    campaign = configure_campaign(options, execution)
    # The older version decides the release of the cluster, so the replay of any test needs it.
    demands = [demand for demand in list_campaign_demands(campaign) if not (options.replay and demand == UPGRADE)]
    plans = [*options.plans]
    if options.scripts:
        plans += list_scripts(component)
        if not (campaign.only or campaign.replay):
            campaign = campaign._replace(replay=NO_FAULT)
    controllers = [subject.name for subject in SUBJECTS if component.can_replace(subject.name)]
    require_known("--custom-controller", options.custom_controllers, {ALL, *controllers})
    subject = ComponentUnderTest(
        component,
        (*component.require_command(split_command(options.command), has_own_flags=options.no_flags),),
        options.no_flags,
        frozenset(options.forbid),
        frozenset(options.custom_controllers),
    )
    options.require_valid(name)
    if options.generate:
        job = _make_generating_job(subject, options.generate, options, campaign)
        return share_demands(add_acceptance([job], options.accepted, updates=options.update_accepted), demands)
    subject = subject._replace(is_survey=not (plans or campaign.only or campaign.replay or campaign.has_pairs))
    further = component.find_further_plans() if subject.is_survey and not campaign.upgrade_from else {}
    plans = plans or [*component.find_plans(), *further]
    if options.forbid:
        demands += demand_hazards(options.forbid, plans, component)
    # A plan without faults has only a few runs, which mostly wait. So several such plans run at a time.
    tests_at_a_time = campaign.jobs or TESTS_PER_PROCESSOR_MAX * available_processors()
    supervisors = Supervisors(max(1, tests_at_a_time // FAULT_FREE_RUNS))

    def check_plan(plan: str, limits: Limits) -> Result:
        chosen = campaign._replace(
            progress=lambda text: show_progress(f"{plan}: {text}"), out=choose_subfolder(campaign.out, plan)
        )
        result = check_component(plan, subject, chosen._replace(replay=NO_FAULT) if plan in further else chosen, limits)
        if isinstance(result.details, ComponentDetails) and result.details.fixed_ports:
            supervisors.size = 1  # They start only after the written plans.
        return result

    jobs = add_acceptance([Job(KIND, plan, check_plan) for plan in plans], options.accepted, updates=options.update_accepted)
    if further and not execution.cluster:
        jobs[-len(further) :] = execution.distribute(jobs[-len(further) :], supervisors)
    return share_demands(jobs, demands)


def _make_generating_job(subject: ComponentUnderTest, count: int, options: ComponentOptions, campaign: Options) -> Job:
    prepare_campaign(campaign, KIND, "hypothesis")
    from kubeproof.conformance.conform.generated.campaign import Generation
    from kubeproof.conformance.conform.generated.result import SUBJECT, check_generated

    baseline: list[str] = []
    if options.baseline is not None:
        words = [options.baseline] if os.path.exists(options.baseline) else split_command(options.baseline)
        baseline = subject.component.require_command(words or [""], has_own_flags=options.no_flags)
    generation = Generation(count, options.seed or 0, (*baseline,), (*options.families,))

    def check(_subject: str, limits: Limits) -> Result:
        return check_generated(subject, generation, campaign._replace(progress=show_progress), limits)

    return Job(KIND, SUBJECT, check)
