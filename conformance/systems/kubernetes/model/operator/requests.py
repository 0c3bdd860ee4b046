"""Validates the requests of an operator model, so that a typo cannot make its rules hold vacuously.

An operator that writes to a misspelled path changes nothing, and so violates nothing. `parse_request` and `parse_changes`
reject malformed requests up front. After the search, `require_effects` rejects a model in which a request failed in every
state, or in which no object ever changed. All of these are reported as invalid input.
"""

import re
from collections.abc import Iterable, Sequence
from typing import Any
from urllib.parse import parse_qs

from kubeproof.conformance.explore.system import Event, Message, Transition
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Api, Got, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.objects import collect_names
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Work
from kubeproof.conformance.systems.kubernetes.model.users import User, send
from kubeproof.impl.client.requests import Object

Change = tuple[str, str] | tuple[str, str, Object]
"""A request of a user: method, path and object."""
USER = "user"
METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")
MALFORMED = (400, 405, 415, 422)
"""The codes of responses that blame the request, and not what the cluster has or lacks."""
NAMESPACE = re.compile(r"/namespaces/([^/?]+)/(?!status|finalize)")


def parse_request(method: object, path: object, value: Any = None, server: int = 0) -> Sent:
    """Validate a request, and return it as a hashable value. Raises ValueError."""
    if not isinstance(method, str) or method not in METHODS:
        raise ValueError(f"expected one of the methods {', '.join(METHODS)}, got {method!r}")
    if not isinstance(path, str) or not path.startswith("/"):
        raise ValueError(f"expected a path such as /api/v1/pods, got {path!r}")
    path_alone, _, query = path.partition("?")
    is_watch = parse_qs(query).get("watch", ["0"])[0].lower() not in ("0", "false")
    if is_watch or re.match(r"/(api|apis/[^/]+)/[^/]+/watch/", path_alone):
        raise ValueError(f"{method} {path}: expected a get or a list, got a watch")
    try:
        return send(method, path, value, server)
    except TypeError as error:
        raise ValueError(f"{method} {path}: expected a value of JSON: {error}") from None


def parse_changes(field: str, changes: Sequence[Change]) -> tuple[Sent, ...]:
    """Validate the requests in the argument `field` of the model. Raises InvalidInput."""
    requests = []
    for number, change in enumerate(changes):
        try:
            if not isinstance(change, tuple | list) or len(change) not in (2, 3):
                raise ValueError(f"expected (method, path) or (method, path, value), got {change!r:.60}")
            requests.append(parse_request(*change))
        except ValueError as error:
            raise InvalidInput(f"{field}[{number}]", None, str(error)) from None
    return tuple(requests)


def format_request(sent: Sent | None) -> str:
    """Format a request for an error message. None stands for the end of a pass."""
    return "no further request" if sent is None else f"{sent.method} {sent.url}"


class Changes(User):
    """The user. A change may come too early or too late and be rejected, but an invalid new object is an error immediately."""

    def do(self, state: Answers, event: Event) -> Work:
        done = yield from super().do(state, event)
        sent: Any = self.requests[len(state)]
        responses: Any = done and done.state
        if sent.method == "POST" and responses[-1].code in MALFORMED:
            raise _make_rejection_error(sent, responses[-1], "expected that the API server accepts the change")
        return done


def require_effects(server: Api, components: Sequence[str], steps: Iterable[Transition]) -> None:
    """Raise InvalidInput if the transitions of a complete search contain a request that fails in every state."""
    user_responses: dict[Sent, set[Got]] = {}
    operator_responses: dict[tuple[str, str], dict[Got, Sent]] = {}
    states: set[Stored] = set()
    for _, _, cause, step in steps:
        if isinstance(cause, Message) and isinstance(cause.body, Asked):
            sent, response, stored = _unpack_exchange(cause.body, step)
            states.add(stored)
            if components[cause.body.caller] == USER:
                user_responses.setdefault(sent, set()).add(response)
            else:
                operator_responses.setdefault((sent.method, sent.url), {})[response] = sent
    # Responses sort by their status code, so the smallest is the most successful.
    for sent, responses in user_responses.items():
        if min(responses).code >= 300:
            raise _make_rejection_error(sent, max(responses), "expected that the API server accepts the change in some state")
    has_written = any(min(outcomes).code < 300 for (method, _), outcomes in operator_responses.items() if method != "GET")
    for (method, url), requests_by_response in operator_responses.items():
        # An operator that gets its work done may well probe for an optional kind, or try to change an immutable field.
        if all(map(_is_futile, requests_by_response)) and (method == "POST" or not has_written):
            raise _make_rejection_error(
                requests_by_response[min(requests_by_response)],
                min(requests_by_response),
                "expected that the operator's request can succeed in some state",
            )
        if not has_written and (namespace := NAMESPACE.search(url)) and not _exists(server, namespace[1], states):
            raise InvalidInput(f"{method} {url}", None, f"expected a namespace of the setup or the changes, got {namespace[1]}")
    if not any(state.log for state in states):
        raise InvalidInput("reconcile", None, "expected that the operator or the user changes an object, or no rule could fail")


def _unpack_exchange(asked: Any, step: Any) -> tuple[Sent, Got, Stored]:
    return asked.request, step.sends[-1].body.answer, step.state


def _is_futile(response: Got) -> bool:
    """Whether a response says that the request itself is wrong, not just that its object is missing, exists or has changed."""
    if response.code == 404:
        details = (response.body.get("details") if isinstance(response.body, dict) else None) or {}
        return not details.get("name") or details.get("kind") == "namespaces"
    return response.code in (403, *MALFORMED)


def _exists(server: Api, namespace: str, states: Iterable[Stored]) -> bool:
    return any(namespace in collect_names(View(server, state).all("namespaces")) for state in states)


def _make_rejection_error(sent: Sent, response: Got, expected: str) -> InvalidInput:
    body = response.body
    message = body.get("message") if isinstance(body, dict) else body
    return InvalidInput(format_request(sent), None, f"{expected}, got {response.code}: {' '.join(str(message).split())}")
