"""Registers recorded decisions of kube-scheduler as a file format of `kubeproof check`.

These are `kubernetes-answers` files whose header has `"of": "scheduler"`. recording.py defines their lines, and checker.py
compares them with the reference scheduler. Both are imported only when such a file is opened, which keeps startup fast.
"""

from collections.abc import Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Checker, Reader
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.formats import (
    make_answers_format,
)
from kubeproof.impl.release import Release


def _open(path: str, blocks: Iterator[bytes], _limits: Limits, release: Release) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import LineReader
    from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.checker import DecisionChecker
    from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.recording import Case, SchedulerHeader

    reader = LineReader(path, blocks, Case, SchedulerHeader)
    return reader, DecisionChecker(path, reader.header, release)


FORMATS = (make_answers_format("scheduler", _open),)
