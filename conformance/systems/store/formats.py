"""Registers the format `etcd-answers` with `kubeproof check`.

Such a file has a sequence of requests to one real etcd server, with its responses. They are replayed on the reference store and
compared (recorded_responses/). The checker is imported only when such a file is found.
"""

from collections.abc import Iterator

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Checker, Format, Reader
from kubeproof.conformance.run.reading.signatures import Signature


def _open_answers(path: str, blocks: Iterator[bytes], limits: Limits) -> tuple[Reader, Checker]:
    from kubeproof.conformance.systems.store.recorded_responses import AnswersChecker, AnswersReader

    answers = AnswersReader(path, blocks, limits)
    return answers, AnswersChecker(answers.recording)


class _FirstLine(msgspec.Struct):
    """The fields by which the first line is recognized: that of a header, or that of a test case."""

    meta: msgspec.Raw = msgspec.Raw()
    case: msgspec.Raw = msgspec.Raw()


def _is_first(line: bytes) -> bool:
    try:
        first = msgspec.json.decode(line, type=_FirstLine)
    except ValueError, RecursionError:
        return False
    return bool(first.meta or first.case)


_SIGNATURE = Signature(("i", "op"), ("i", "do"), ("case", "steps"), ("meta", "server"), others=("req", "resp"))
_BEGINS = '"meta" or "case" (recorded answers of etcd)'
_CERTAIN = rb'"meta": ?\{[^{}]*"(operations|steps)":|"case": ?"[^{}]*"steps": ?\[|"i": ?\d+, ?"(op|do)":'
"""A header, a case or a request. Ordinary logs have the keys `meta` and `case`, too."""
FORMATS = (
    Format("etcd-answers", _is_first, _open_answers, _BEGINS, _SIGNATURE, marks=(b'"meta"', b'"case"'), certain_start=_CERTAIN),
)
