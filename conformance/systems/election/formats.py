"""Registers the Runs of `kubeproof conform elector` with `kubeproof check`. The checker is imported only for such a file."""

from collections.abc import Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.run import make_run_format
from kubeproof.conformance.systems.election.trace import SYSTEM


def _check(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.systems.election.trace.checking import check_run

    return check_run(path, blocks, limits)


FORMATS = (make_run_format(SYSTEM, _check),)
