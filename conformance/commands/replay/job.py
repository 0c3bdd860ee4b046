"""The jobs of `kubeproof replay`: on the code that has made a Run, or on real etcd and Kubernetes."""

from contextlib import closing
from functools import partial

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job, hash_inputs
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result


def make_jobs(options: ReplayOptions, execution: Execution) -> list[Job]:
    """Return a job for each Run. Raises InvalidInput."""
    options.require_valid()
    if options.real:
        return _make_real_jobs(options, execution)
    from kubeproof.conformance.scenarios.replay import CUSTOM_MODEL, CUSTOM_NODE, replay

    def replay_run(path: str, limits: Limits) -> Result:
        return replay(path, limits, options.node, options.model)

    jobs = [
        Job(options.kind, path, replay_run, fingerprint=partial(hash_inputs, ReplayOptions([path]), [path]))
        for path in options.files
    ]
    return share_demands(
        jobs, [demand for demand, value in ((CUSTOM_NODE, options.node), (CUSTOM_MODEL, options.model)) if value]
    )


def _make_real_jobs(options: ReplayOptions, execution: Execution) -> list[Job]:
    from kubeproof.conformance.conform.real_replay.replay import RealCluster
    from kubeproof.conformance.run.process.interruption import interrupt_on_signals

    execution.resources.enter_context(interrupt_on_signals())
    cluster = execution.resources.enter_context(closing(RealCluster(options.read_lasting())))
    return [Job(options.kind, path, cluster.replay, is_local=True) for path in options.files]
