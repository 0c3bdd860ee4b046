"""The job of `kubeproof schedule`. schedule/ makes the decision."""

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.schedule.options import ScheduleOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.releases import check_release


def make_jobs(options: ScheduleOptions, _execution: Execution) -> list[Job]:
    """Return the job that places a pod. Raises InvalidInput."""
    from kubeproof.conformance.schedule.placement import place

    release = check_release(options.release)

    def place_pod(pod: str, limits: Limits) -> Result:
        config = options.scheduler_config
        plugins = options.scheduler_plugins
        return place(options.cluster, pod, config, limits, plugins, without_bugs=options.without_bugs, release=release)

    return [Job(options.kind, options.pod, place_pod)]
