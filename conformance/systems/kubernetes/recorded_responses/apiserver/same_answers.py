"""The property `same_answers` (every recorded response of an API server is one that the reference may give) and its violation.

The three checkers in this package make a `ResponseMismatch` of a response that differs. It names the request and the
field. If the checker knows which earlier requests make the response impossible, they are attached as a minimal
counterexample, in the same form as for a history that is not linearizable.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.features import Consequence
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, split_path
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import Cause
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Described, Difference
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import MODEL, Agreement, Mismatch

SAME_ANSWERS = Agreement("same_answers", "Every response is one that the reference may give.")


class RecordedRequest(NamedTuple):
    """A request of a recording."""

    line: int
    request: str


class ResponseMismatch(Mismatch):
    """A response that differs from the reference's. `excluded_by` are the earlier requests that rule it out, if known."""

    def __init__(
        self, line: int, request: str, difference: Difference, excluded_by: Sequence[RecordedRequest] | None = None
    ) -> None:
        field, *values = difference
        concealer = Concealer(shows_config_maps=True)
        request = concealer.conceal(request)
        kind = "ConfigMap" if "/configmaps" in request else ""
        expected, seen = (
            value if isinstance(value, Described) else concealer.conceal(value, split_path(field), kind) for value in values
        )
        self._difference = difference
        super().__init__(SAME_ANSWERS, line, (request,), CheckDetails(request=request, field=field), expected, seen)
        self._asked = RecordedRequest(line, request)
        self._excluded_by = excluded_by

    def contrast(self, expected: str, seen: str) -> str:
        """Say what the server has sent, and what the reference sends."""
        if self._difference.expected is None and self._difference.field in ("webhook", "event"):
            expected = "none"
        match self._difference:
            case Difference("code"):
                return f"the server responds with the status code {seen}, but {MODEL} with {expected}"
            case Difference("wrong"):
                return f"the recording lists {seen} as a wrong response, but {MODEL} allows it"
            case Difference("webhook", seen=None):
                return f"the server responds without waiting for the webhook {expected}, which {MODEL} calls"
            case Difference("webhook"):
                return f"the server calls the webhook {seen}, but {MODEL} calls {expected}"
            case Difference("event", seen=None):
                return f"the server sends no watch event, but {MODEL} sends {expected}"
            case Difference("event"):
                return f"the server sends the watch event {seen}, but {MODEL} sends {expected}"
        path = self._difference.field.removeprefix("answer").removeprefix(".")
        return f"the server sends {seen}{f' in {path}' if path else ''}, but {MODEL} sends {expected}"

    def details(self, path: str) -> CheckDetails:
        """Return the details for the result."""
        details = super().details(path)
        if self._excluded_by is not None:
            earlier = [Evidence(path, line, request) for line, request in self._excluded_by]
            details.evidence = [*(details.evidence or ()), *earlier]
            details.core = [_to_client_operation(step) for step in (*self._excluded_by, self._asked)]
        return details


class RankedMismatch(ResponseMismatch):
    """The first difference that has some cause. `steps` are the requests that reproduce it, if they are known.

    With `--accepted`, a `variant` says where it is, so that its key covers no response that has agreed.
    """

    def __init__(self, request: RecordedRequest, difference: Difference, cause: Cause, variant: str = "") -> None:
        super().__init__(*request, difference)
        self.cause = cause
        self.variant = variant
        self.line = request.line
        self.steps: Sequence[str] = ()

    def details(self, path: str) -> CheckDetails:
        """Return the details for the result."""
        details = super().details(path)
        details.evidence = [*(details.evidence or ()), *(Evidence(None, None, step) for step in self.steps)]
        return details

    def make_finding(self) -> TraceFinding:
        """Return the violation, with what it does to a client."""
        finding = super().make_finding()._replace(code=self.cause.name, variant=self.variant)
        if self.cause.consequence is Consequence.LOST_UPDATE:
            return finding._replace(sentence=f"{self._where} is accepted despite a conflict: a lost update")
        if self.cause.consequence is Consequence.FORM:
            return finding._replace(sentence=f"{finding.sentence} in form")
        return finding


def _to_client_operation(asked: RecordedRequest) -> ClientOperation:
    """Convert a request to an operation of a client history. Requests were sequential, so line numbers serve as times."""
    line, request = asked
    return ClientOperation("client", request, call=2 * line, end=2 * line + 1, line=line)
