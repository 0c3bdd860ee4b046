"""Registers recordings of cases as a file format of `kubeproof check`.

The checker is imported only when such a file is opened, which keeps startup fast.
"""

from collections.abc import Iterator

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Checker, Reader
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.formats import make_answers_format
from kubeproof.impl.release import Release


def _open(path: str, blocks: Iterator[bytes], limits: Limits, release: Release) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.kubernetes.corpus.case import Recording
    from kubeproof.conformance.systems.kubernetes.corpus.checker import CorpusChecker
    from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header, LineReader

    return LineReader(path, blocks, Recording, Header), CorpusChecker(release, limits)


FORMATS = (make_answers_format("corpus", _open),)
