"""Registers recordings of real Kubernetes controllers as a file format of `kubeproof check`.

These are `kubernetes-answers` files whose header has `"of": "controllers"`. recording.py reads them, and checker.py compares
them with the reference controllers. Both are imported only when such a file is opened, which keeps startup fast.
"""

from collections.abc import Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Checker, Reader
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.formats import (
    make_answers_format,
)
from kubeproof.impl.release import Release


def _open(path: str, blocks: Iterator[bytes], _limits: Limits, release: Release) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.checker import ControllersChecker
    from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.recording import StepReader

    reader = StepReader(path, blocks)
    return reader, ControllersChecker(reader.header, release)


FORMATS = (make_answers_format("controllers", _open),)
