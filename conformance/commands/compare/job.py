"""Chooses how a Raft library is compared with the reference: in every state, by its messages, or along random walks."""

from kubeproof.conformance.commands.compare.options import CompareOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.options import DEFAULT_SEED, list_assignments
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result


def make_jobs(options: CompareOptions, execution: Execution) -> list[Job]:
    """Return a job for each scenario. Raises InvalidInput."""
    from kubeproof.conformance.explore.progress import progress_line
    from kubeproof.conformance.scenarios.compare import compare as compare_all
    from kubeproof.conformance.scenarios.compare import compare_at_random, compare_observable

    options.require_valid()
    settings = list_assignments(options.settings)
    seed = DEFAULT_SEED if options.seed is None else options.seed

    def compare_scenario(name: str, limits: Limits) -> Result:
        if options.steps:
            return compare_at_random(name, settings, options.node, options.steps, seed, limits)
        with progress_line() as show:
            if options.observable:
                return compare_observable(name, settings, options.node, limits, show)
            return compare_all(name, settings, options.node, limits, execution.processors, show)

    return [Job(options.kind, name, compare_scenario) for name in options.scenarios]
