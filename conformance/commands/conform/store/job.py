"""The job of `kubeproof conform store`."""

from __future__ import annotations

from kubeproof.conformance.commands.conform.store.presenter import format_store_result
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.conform.store.result import KIND, Options, check_store
from kubeproof.conformance.record.etcd.client import User
from kubeproof.conformance.record.etcd.endpoint import Security
from kubeproof.conformance.record.interruption import interrupt_on_signals
from kubeproof.conformance.run.configuration import read_pattern
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.entries import StoreEntry
from kubeproof.impl.release import parse_version


def make_store_job(entry: StoreEntry, user: User | None = None) -> Job:
    """Return the job that tests a running store. Raises InvalidInput."""
    try:
        release = None if entry.release is None else parse_version(entry.release)
    except ValueError as error:
        raise InvalidInput("--release", None, str(error)) from None
    security = Security(entry.cacert, entry.cert, entry.key, user)
    options = Options(security, entry.compact, read_pattern(entry.only, "--only"), entry.timeout, entry.duration, release)

    def check(url: str, limits: Limits) -> Result:
        with interrupt_on_signals():
            return check_store(url, options, limits, show_progress)

    return Job(KIND, entry.endpoint, check, format_store_result)
