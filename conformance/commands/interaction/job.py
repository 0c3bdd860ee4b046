"""The jobs of `kubeproof interaction`."""

from functools import partial

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.interaction.options import InteractionOptions
from kubeproof.conformance.commands.job import Job


def make_jobs(options: InteractionOptions, _execution: Execution) -> list[Job]:
    """Return a job for each file."""
    from kubeproof.conformance.systems.raft.interaction import run_file

    return [Job(options.kind, path, partial(run_file, rewrite=options.rewrite)) for path in options.files]
