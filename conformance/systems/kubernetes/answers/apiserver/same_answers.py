"""The property of recorded answers: they are those of the reference."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.run.format import Rejected
from kubeproof.conformance.run.verdict import shortened
from kubeproof.conformance.systems.kubernetes.answers.apiserver.comparison import Difference, shown


class AnswersProperty(NamedTuple):
    """A property of a recording."""

    id: str
    sentence: str


SAME_ANSWERS = AnswersProperty("same_answers", "Every response is one that the reference may give.")


class Asked(NamedTuple):
    """A request of a recording."""

    line: int
    request: str


class OtherAnswer(Rejected):
    """An answer that differs from that of the reference. `excluded_by` are the earlier requests that exclude it, if known."""

    def __init__(self, line: int, request: str, difference: Difference, excluded_by: Sequence[Asked] | None = None) -> None:
        super().__init__(SAME_ANSWERS.id, request)
        self._excluded_by = excluded_by
        self._line, self._request, self._field = line, request, difference.field
        self._expected, self._seen = shortened(shown(difference.expected)), shortened(shown(difference.seen))

    @property
    def message(self) -> str:
        """One sentence for people."""
        return f"line {self._line}: {self._request}: {self._field}: expected {self._expected}, got {self._seen}"

    def details(self, path: str) -> dict[str, object]:
        """For the details of a result."""
        what = f"{self._request}: {self._field}: expected {self._expected}, got {self._seen}"
        others = self._excluded_by or ()
        core = {"core": [_in_order(each) for each in (*others, Asked(self._line, self._request))]}
        return {
            "line": self._line,
            "request": self._request,
            "field": self._field,
            "expected": self._expected,
            "seen": self._seen,
            "evidence": [
                {"file": path, "line": self._line, "what": what},
                *({"file": path, "line": line, "what": request} for line, request in others),
            ],
            **(core if self._excluded_by is not None else {}),
        }


def _in_order(asked: Asked) -> dict[str, object]:
    """A request as operations of client histories are shown. One followed the other, so lines are their times."""
    line, request = asked
    return {"process": "client", "operation": request, "call": 2 * line, "end": 2 * line + 1, "line": line}
