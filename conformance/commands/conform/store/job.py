"""The job of `kubeproof conform store`."""

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.store.options import StoreOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.conform.store.campaign import Options
from kubeproof.conformance.conform.store.result import KIND, check_store
from kubeproof.conformance.record.etcd.client import User
from kubeproof.conformance.record.etcd.custom_faults import list_faults
from kubeproof.conformance.record.etcd.endpoint import Security
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.configuration import read_pattern
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.impl.release import parse_version


def make_jobs(options: StoreOptions, execution: Execution, user: User | None = None) -> list[Job]:
    """Return the job that tests a running store. Raises InvalidInput."""
    options.require_valid()
    try:
        release = None if options.release is None else parse_version(options.release)
    except ValueError as error:
        raise InvalidInput("--release", None, str(error)) from None
    security = Security(options.cacert, options.cert, options.key, user)
    only = read_pattern(options.only, "--only")
    faults = list_faults(options.custom_faults, options.rounds)
    plan = Options(security, options.compact, only, options.timeout, options.duration, release, faults, options.stress)
    urls = options.endpoint if isinstance(options.endpoint, str) else ",".join(options.endpoint)

    def check(url: str, limits: Limits) -> Result:
        with interrupt_on_signals():
            return check_store(url, plan, limits, show_progress, execution.tell)

    return add_acceptance([Job(KIND, urls, check)], options.accepted, updates=options.update_accepted)
