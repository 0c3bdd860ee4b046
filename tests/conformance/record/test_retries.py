"""Transient failures are repeated as in client-go, and nothing else is."""

import pytest

from kubeproof.conformance.record.kubernetes.retries import NO_RESPONSE, send_with_retries
from kubeproof.impl.apiserver.messages import Request, Response

BUSY = Response(429, {}, headers={"retry-after": "3"})
BUDGET = BUSY._replace(body={"details": {"causes": [{"reason": "DisruptionBudget"}]}})


def respond(*codes):
    return [Response(code, {}) for code in codes]


@pytest.mark.parametrize(
    ("request_", "retry_s", "responses", "code", "pauses"),
    [
        ("GET /pods", 0, [BUSY, *respond(200)], 200, [3]),
        ("GET /pods", 0, [BUSY] * 11, 429, [3] * 10),
        ("GET /pods", 0, respond(503), 503, []),
        ("GET /pods", 3600, respond(503, NO_RESPONSE, 200), 200, [0.5, 0.5]),
        ("GET /pods", 3600, respond(501), 501, []),
        ("POST /pods", 3600, respond(403), 403, []),
        ("POST /pods", 3600, respond(NO_RESPONSE, 409), 200, [0.5]),
        ("POST /pods", 3600, [BUSY, *respond(409)], 409, [3]),
        ("DELETE /pods/a", 3600, respond(504, 404), 200, [0.5]),
        ("POST /pods/a/eviction", 3600, [BUSY, BUDGET], 429, [3]),
    ],
)
def test_a_request_is_repeated_only_while_that_may_help(request_, retry_s, responses, code, pauses):
    remaining = iter(responses)
    waited = []
    response = send_with_retries(lambda _: next(remaining), Request(*request_.split()), retry_s, waited.append)
    assert (response.code, waited, [*remaining]) == (code, pauses, [])
