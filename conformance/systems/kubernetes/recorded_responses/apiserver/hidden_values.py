"""Decides whether a mismatch in the replay of a redacted trace may be caused by the redaction.

`kubeproof serve` replaces confidential values in its trace by placeholders. Replaying such a trace (run.py) is exact as long as
the API server only stores and compares those values. But validation and CEL expressions can inspect them, and may treat a
placeholder differently from the true value. A difference that could arise this way is not reported as a violation, and the rest
of the trace is left unchecked.
"""

from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.confidential import OMITTED, PLACEHOLDER
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import MISSING, Comparison, Difference
from kubeproof.impl.apiserver.bodies import content_type
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.patches import JSON_PATCH
from kubeproof.impl.apiserver.registry.kinds import KINDS

INVALID = 422
ADMISSION = "/apis/admissionregistration.k8s.io/"
BUILT_IN = ("/api/", *{f"/apis/{kind.group}/" for kind in KINDS if kind.group})


class ComparisonWithOmissions(Comparison):
    """Accepts any text where the Run has omitted one."""

    def find_difference(self, expected: Any, recorded: Any, field: str = "") -> Difference | None:
        """Return the first difference between a response of the reference and the recorded one."""
        if recorded == OMITTED and isinstance(expected, str):
            return None
        return super().find_difference(expected, recorded, field)


class HiddenValues:
    """Follows the requests of a Run, to tell which differences its placeholders may explain."""

    def __init__(self) -> None:
        self._has_placeholders = False
        self._has_expressions = False
        """Whether there has been a policy, or a webhook with match conditions."""

    def note_request(self, request: Request) -> None:
        """Note what a client has sent."""
        self._has_placeholders = self._has_placeholders or _sends_placeholder(request)

    def note_review(self, text: str) -> None:
        """Note what a webhook has sent. Its patch may have placeholders, which base64 makes hard to find."""
        self._has_placeholders |= '"patch"' in text

    def note_response(self, request: Request, response: Response) -> None:
        """Note a response of the reference."""
        if request.method != "GET" and request.path.startswith(ADMISSION):
            self._has_expressions |= b'"expression"' in msgspec.json.encode(response.body)

    def may_explain(self, request: Request, codes: tuple[int, ...], difference: Difference) -> bool:
        """Whether the true values may give the recorded response. `codes` are those of the two responses, if there are any."""
        if _has_placeholder(difference.seen) and difference.expected is not MISSING and not _has_placeholder(difference.expected):
            return True  # The server has made the value, as the default of an enclosing field or by a policy.
        passes_admission = request.method != "GET" or bool(request.command)
        if not (passes_admission and self._has_placeholders):
            return False
        is_json_patch = content_type(request) == JSON_PATCH
        if self._has_expressions or (is_json_patch and b'"from"' in request.body):  # `copy` and `move` reach any field.
            return True
        # Built-in kinds limit the size of what is sent. Schemas and `test` also read what is stored.
        may_inspect_values = is_json_patch or not request.path.startswith(BUILT_IN) or _sends_placeholder(request)
        return may_inspect_values and INVALID in codes


def _sends_placeholder(request: Request) -> bool:
    return any(map(_has_placeholder, (request.body.decode("latin-1"), *request.command)))


def _has_placeholder(value: object) -> bool:
    return isinstance(value, str) and bool(PLACEHOLDER.search(value))
