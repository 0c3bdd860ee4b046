"""The requests of an operator and its user. A mistake in one would leave nothing to check, so it is an error."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any
from urllib.parse import parse_qs

from kubeproof.conformance.explore.system import Event, Message, Transition
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Api, Got, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.objects import names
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


def checked(method: object, path: object, value: Any = None, server: int = 0) -> Sent:
    """A request as a value. Raises ValueError."""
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


def given(field: str, changes: Sequence[Change]) -> tuple[Sent, ...]:
    """The requests in an argument of the model. Raises InvalidInput."""
    requests = []
    for number, each in enumerate(changes):
        try:
            if not isinstance(each, tuple | list) or len(each) not in (2, 3):
                raise ValueError(f"expected (method, path) or (method, path, value), got {each!r:.60}")
            requests.append(checked(*each))
        except ValueError as error:
            raise InvalidInput(f"{field}[{number}]", None, str(error)) from None
    return tuple(requests)


def shown(sent: Sent | None) -> str:
    """A request for people; None is the end of a pass."""
    return "no further request" if sent is None else f"{sent.method} {sent.url}"


class Changes(User):
    """The user. A change may come too early or too late and be rejected, but an invalid new object is an error immediately."""

    def do(self, state: Answers, event: Event) -> Work:
        done = yield from super().do(state, event)
        sent: Any = self.requests[len(state)]
        responses: Any = done and done.state
        if sent.method == "POST" and responses[-1].code in MALFORMED:
            raise _rejected(sent, responses[-1], "expected that the API server accepts the change")
        return done


def require_effects(server: Api, components: Sequence[str], steps: Iterable[Transition]) -> None:
    """Raise InvalidInput if the steps of a whole search show a request that is in vain in every state."""
    of_user: dict[Sent, set[Got]] = {}
    of_operator: dict[tuple[str, str], dict[Got, Sent]] = {}
    states: set[Stored] = set()
    for _, _, cause, step in steps:
        if isinstance(cause, Message) and isinstance(cause.body, Asked):
            sent, response, stored = _served(cause.body, step)
            states.add(stored)
            if components[cause.body.caller] == USER:
                of_user.setdefault(sent, set()).add(response)
            else:
                of_operator.setdefault((sent.method, sent.url), {})[response] = sent
    for sent, responses in of_user.items():
        if min(responses).code >= 300:
            raise _rejected(sent, max(responses), "expected that the API server accepts the change in some state")
    has_written = any(min(each).code < 300 for (method, _), each in of_operator.items() if method != "GET")
    for (method, url), each in of_operator.items():
        # An operator that gets its work done may well probe for an optional kind, or try to change an immutable field.
        if all(map(_is_futile, each)) and (method == "POST" or not has_written):
            raise _rejected(each[min(each)], min(each), "expected that the operator's request can succeed in some state")
        if not has_written and (found := NAMESPACE.search(url)) and not _exists(server, found[1], states):
            raise InvalidInput(f"{method} {url}", None, f"expected a namespace of the setup or the changes, got {found[1]}")
    if not any(each.log for each in states):
        raise InvalidInput("reconcile", None, "expected that the operator or the user changes an object, or no rule could fail")


def _served(asked: Any, step: Any) -> tuple[Sent, Got, Stored]:
    return asked.request, step.sends[-1].body.answer, step.state


def _is_futile(response: Got) -> bool:
    """Whether a response says more than that an object is missing, exists, or has changed."""
    if response.code == 404:
        details = (response.body.get("details") if isinstance(response.body, dict) else None) or {}
        return not details.get("name") or details.get("kind") == "namespaces"
    return response.code in (403, *MALFORMED)


def _exists(server: Api, namespace: str, states: Iterable[Stored]) -> bool:
    return any(namespace in names(View(server, each).all("namespaces")) for each in states)


def _rejected(sent: Sent, response: Got, expected: str) -> InvalidInput:
    body = response.body
    message = body.get("message") if isinstance(body, dict) else body
    return InvalidInput(shown(sent), None, f"{expected}, got {response.code}: {' '.join(str(message).split())}")
