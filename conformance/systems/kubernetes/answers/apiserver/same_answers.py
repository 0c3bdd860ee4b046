"""The property of recorded answers: they are those of the reference."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.run.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import Difference
from kubeproof.conformance.systems.kubernetes.answers.comparing import Agreement, Mismatch

SAME_ANSWERS = Agreement("same_answers", "Every response is one that the reference may give.")


class Asked(NamedTuple):
    """A request of a recording."""

    line: int
    request: str


class OtherAnswer(Mismatch):
    """An answer that differs from that of the reference. `excluded_by` are the earlier requests that exclude it, if known."""

    def __init__(self, line: int, request: str, difference: Difference, excluded_by: Sequence[Asked] | None = None) -> None:
        field, expected, seen = difference
        super().__init__(SAME_ANSWERS, line, (request, field), CheckDetails(request=request, field=field), expected, seen)
        self._asked = Asked(line, request)
        self._excluded_by = excluded_by

    def details(self, path: str) -> CheckDetails:
        """For the details of a result."""
        details = super().details(path)
        if self._excluded_by is not None:
            earlier = [Evidence(path, line, request) for line, request in self._excluded_by]
            details.evidence = [*(details.evidence or ()), *earlier]
            details.core = [_in_order(each) for each in (*self._excluded_by, self._asked)]
        return details


def _in_order(asked: Asked) -> ClientOperation:
    """A request as operations of client histories are shown. One followed the other, so lines are their times."""
    line, request = asked
    return ClientOperation("client", request, call=2 * line, end=2 * line + 1, line=line)
