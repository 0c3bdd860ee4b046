"""The jobs of `kubeproof conform` for a controller manager or a scheduler: one for each plan, or one for generated plans."""

from __future__ import annotations

import os

from kubeproof.conformance.commands.conform.component.presenter import format_component_result
from kubeproof.conformance.commands.job import Job, choose_subfolder
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.result import KIND, check_component, require_hazards
from kubeproof.conformance.conform.scripts import list_scripts
from kubeproof.conformance.operators.ledger import NO_FAULT
from kubeproof.conformance.operators.options import Options, split_command
from kubeproof.conformance.operators.result import prepare_campaign
from kubeproof.conformance.run.configuration import read_pattern
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.entries import ComponentEntry, ComponentTests
from kubeproof.conformance.systems.kubernetes.explain.calls import ALL
from kubeproof.conformance.systems.kubernetes.explain.subjects import SUBJECTS


def add_entry_options(options: Options, entry: ComponentEntry) -> Options:
    """Add the options of a campaign that an entry sets. Raises InvalidInput."""
    return options._replace(
        faults=2 if entry.pairs else 1,
        only=read_pattern(entry.only, "only"),
        patience_s=entry.patience,
        upgrade_from=(*split_command(entry.upgrade_from),),
    )


def list_component_jobs(name: str, tests: ComponentTests, options: Options) -> list[Job]:
    """Return the jobs for a component. Raises InvalidInput."""
    component = COMPONENTS[name]
    plans = [*tests.plans]
    if tests.scripts:
        plans += list_scripts(component)
        if not (options.only or options.replay):
            options = options._replace(replay=NO_FAULT)
    require_known("--custom-controller", tests.custom_controllers, {ALL, *(subject.name for subject in SUBJECTS)})
    subject = ComponentUnderTest(
        component,
        (*component.require_command(split_command(tests.command), has_own_flags=tests.no_flags),),
        tests.no_flags,
        frozenset(tests.forbid),
        frozenset(tests.custom_controllers),
    )
    if tests.generate and plans:
        raise InvalidInput("--generate", None, "expected either plans or --generate")
    if tests.generate:
        return [_make_generating_job(subject, tests.generate, tests, options)]
    if tests.families or (tests.seed, tests.baseline) != (None, None):
        raise InvalidInput(name, None, "--seed, --baseline and --family need --generate")
    subject = subject._replace(is_survey=not (plans or options.only or options.replay or options.has_pairs))
    plans = plans or [*component.find_plans()]
    if tests.forbid:
        require_hazards(tests.forbid, plans, component)

    def check_plan(plan: str, limits: Limits) -> Result:
        chosen = options._replace(progress=lambda text: show_progress(f"{plan}: {text}"), out=choose_subfolder(options.out, plan))
        return check_component(plan, subject, chosen, limits)

    return [Job(KIND, plan, check_plan, format_component_result) for plan in plans]


def _make_generating_job(subject: ComponentUnderTest, count: int, tests: ComponentTests, options: Options) -> Job:
    prepare_campaign(options, KIND, "hypothesis")
    from kubeproof.conformance.conform.generated.campaign import Generation
    from kubeproof.conformance.conform.generated.result import SUBJECT, check_generated

    baseline: list[str] = []
    if tests.baseline is not None:
        words = [tests.baseline] if os.path.exists(tests.baseline) else split_command(tests.baseline)
        baseline = subject.component.require_command(words or [""])
    generation = Generation(count, tests.seed or 0, (*baseline,), (*tests.families,))

    def check(_subject: str, limits: Limits) -> Result:
        return check_generated(subject, generation, options._replace(progress=show_progress), limits)

    return Job(KIND, SUBJECT, check, format_component_result)
