"""Repeats the requests that a busy or restarting API server has failed. Every command that repeats a request uses this.

As in client-go (rest/with_retry.go), a response with Retry-After is repeated up to ten times. client-go repeats a broken
connection only for reads, and leaves the rest to its callers' queues. kubeproof has none, so it repeats writes as well.
"""

import time
from collections.abc import Callable, Collection
from http import HTTPStatus

from kubeproof.conformance.systems.kubernetes.objects.fields import items
from kubeproof.impl.apiserver.messages import Request, Response

NO_RESPONSE = 599
UNAVAILABLE = (429, 502, 503, 504, NO_RESPONSE)
"""These say nothing about the request."""
TRANSIENT = (500, *UNAVAILABLE)
RETRY_AFTER = "retry-after"
RETRIES_MAX = 10
PAUSE_S = 0.5
LONGEST_PAUSE_S = 30
RETRY_S = 2.0
"""How long a request is repeated unless its sender has a reason for another time."""
DONE_BEFORE = {"POST": HTTPStatus.CONFLICT, "DELETE": HTTPStatus.NOT_FOUND}
"""The response to a repeated request whose earlier attempt has taken effect."""


def send_with_retries(
    send: Callable[[Request], Response],
    request: Request,
    retry_s: float,
    wait: Callable[[float], object] = time.sleep,
    transient: Collection[int] = TRANSIENT,
) -> Response:
    """Send a request, and repeat it for some time after a transient failure. Retry-After is obeyed beyond that time."""
    deadline = time.monotonic() + retry_s
    retries_left = RETRIES_MAX
    may_be_done = False
    while True:
        response = send(request)
        if may_be_done and response.code == DONE_BEFORE.get(request.method):
            return Response(HTTPStatus.OK, {})
        if not _is_transient(request, response, transient):
            return response
        asked_s = response.headers.get(RETRY_AFTER, "")
        if asked_s.isdecimal() and retries_left:
            retries_left -= 1
            wait(min(float(asked_s), LONGEST_PAUSE_S))
        elif time.monotonic() < deadline:
            wait(PAUSE_S)
        else:
            return response
        may_be_done |= response.code >= HTTPStatus.INTERNAL_SERVER_ERROR


def _is_transient(request: Request, response: Response, transient: Collection[int]) -> bool:
    if response.code == HTTPStatus.TOO_MANY_REQUESTS and request.path.endswith("/eviction"):
        # A disruption budget refuses with the same status as a busy server, but names a cause.
        return RETRY_AFTER in response.headers and not items(response.body, "details", "causes")
    return response.code in transient
