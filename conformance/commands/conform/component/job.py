"""The jobs of `kubeproof conform` for a controller manager or a scheduler: one for each plan, and one for the corpus.

Generated plans have one job together.
"""

import os

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job, choose_subfolder
from kubeproof.conformance.commands.operator.job import configure_campaign
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS, Component
from kubeproof.conformance.conform.corpus.selection import CORPUS, is_custom, list_families, names_cases
from kubeproof.conformance.conform.result import KIND, check_component, demand_hazards
from kubeproof.conformance.conform.scripts import list_scripts
from kubeproof.conformance.operators.campaign import FAULT_FREE_RUNS, TESTS_PER_PROCESSOR_MAX
from kubeproof.conformance.operators.demands import UPGRADE, list_campaign_demands
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.options import Options, split_command
from kubeproof.conformance.operators.result import prepare_campaign
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.details.campaign import ComponentDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.conformance.workers.processes import Supervisors


def make_jobs(options: ComponentOptions, execution: Execution, name: str) -> list[Job]:
    """Return the jobs for the component of this name. Raises InvalidInput."""
    component = COMPONENTS[name]
    campaign = configure_campaign(options, execution)
    # The older version decides the release of the cluster, so the replay of any test needs it.
    demands = [demand for demand in list_campaign_demands(campaign) if not (options.replay and demand == UPGRADE)]
    plans = [name for name in options.plans if not names_cases(name)]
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
    subject = subject._replace(is_survey=not (options.plans or options.scripts or options.generate or _selects_tests(campaign)))
    cases = [name for name in options.plans if names_cases(name)]
    if subject.is_survey and _can_run_corpus(subject, campaign):
        cases.append(CORPUS)
    options.require_valid(name, has_cases=bool(cases))
    if options.generate:
        job = _make_generating_job(subject, options.generate, options, campaign)
        return share_demands(add_acceptance([job], options.accepted, updates=options.update_accepted), demands)
    further = component.find_further_plans() if subject.is_survey and not campaign.upgrade_from else {}
    if not options.plans:
        plans = plans or [*component.find_plans(), *further]
    require_known("--family", options.families, list_families(component))
    baseline = _read_baseline(options, component)
    if options.forbid:
        demands += demand_hazards(options.forbid, plans, component)
    # A plan without faults has only a few runs, which mostly wait. So several such plans run at a time.
    tests_at_a_time = campaign.jobs or TESTS_PER_PROCESSOR_MAX * available_processors()
    supervisors = Supervisors(max(1, tests_at_a_time // FAULT_FREE_RUNS))
    fixed_ports: set[int] = set()

    def check_plan(plan: str, limits: Limits) -> Result:
        chosen = campaign._replace(
            progress=lambda text: show_progress(f"{plan}: {text}"), out=choose_subfolder(campaign.out, plan)
        )
        result = check_component(plan, subject, chosen._replace(replay=NO_FAULT) if plan in further else chosen, limits)
        if isinstance(result.details, ComponentDetails) and result.details.fixed_ports:
            supervisors.size = 1  # They start only after the written plans.
            fixed_ports.update(result.details.fixed_ports)
        return result

    def check_corpus(name: str, limits: Limits) -> Result:
        chosen = campaign._replace(out=choose_subfolder(campaign.out, name), jobs=1 if fixed_ports else campaign.jobs)
        prepare_campaign(campaign, KIND)
        from kubeproof.conformance.conform.corpus.result import Selection, check_cases

        return check_cases(Selection(name, (*options.families,), baseline, options.accepted), subject, chosen, limits)

    jobs = [*(Job(KIND, plan, check_plan) for plan in plans), *(Job(KIND, name, check_corpus, is_local=True) for name in cases)]
    jobs = add_acceptance(jobs, options.accepted, updates=options.update_accepted)
    if further and not execution.cluster:
        last = slice(len(plans) - len(further), len(plans))
        jobs[last] = execution.distribute(jobs[last], supervisors)
    return share_demands(jobs, demands)


def _selects_tests(campaign: Options) -> bool:
    return bool(campaign.only or campaign.replay or campaign.has_pairs)


def _can_run_corpus(subject: ComponentUnderTest, campaign: Options) -> bool:
    """A case needs flags that choose the controllers and their timers. It has no upgrade."""
    if subject.has_own_flags or campaign.upgrade_from:
        return False
    return any(not is_custom(family, subject.custom) for family in list_families(subject.component))


def _read_baseline(options: ComponentOptions, component: Component) -> tuple[str, ...]:
    if options.baseline is None:
        return ()
    words = [options.baseline] if os.path.exists(options.baseline) else split_command(options.baseline)
    return (*component.require_command(words or [""], has_own_flags=options.no_flags),)


def _make_generating_job(subject: ComponentUnderTest, count: int, options: ComponentOptions, campaign: Options) -> Job:
    prepare_campaign(campaign, KIND, "hypothesis")
    from kubeproof.conformance.conform.generated.campaign import Generation
    from kubeproof.conformance.conform.generated.result import SUBJECT, check_generated

    generation = Generation(count, options.seed or 0, _read_baseline(options, subject.component), (*options.families,))

    def check(_subject: str, limits: Limits) -> Result:
        return check_generated(subject, generation, campaign._replace(progress=show_progress), limits)

    return Job(KIND, SUBJECT, check)
