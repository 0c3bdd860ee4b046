"""Scripted API clients and a clock, as components of the model checker.

A `User` sends a fixed sequence of requests, and the explorer interleaves them with all other steps in every possible way. It
stands for a person with kubectl, or for a component whose logic is not being tested. `Clock` advances time in coarse steps, for
the clusters in which timeouts matter.
"""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model import api
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import API, CLOCK, Call, Done, Program, Work
from kubeproof.impl.client.requests import Object

WRITES_MAX = 6
"""An upper bound on the store writes of one request."""
MERGE = "application/merge-patch+json"


def send(method: str, url: str, value: Object | None = None, server: int = 0) -> Sent:
    """Return a request as kubectl would send it. A PATCH is a merge patch."""
    content_type = MERGE if method == "PATCH" else "application/json"
    return Sent(method, url, "" if value is None else json.dumps(value), content_type, "kubectl", server)


@dataclass(frozen=True)
class User(Program):
    """Sends requests in order. Its state is the responses so far, and a request may be a function of them.

    With `is_patient`, it retries each request until it succeeds.
    """

    requests: tuple[Sent | Callable[[Answers], Sent], ...]
    has_clock: bool = False
    is_patient: bool = False

    def initial(self) -> Answers:
        return ()

    def events(self, state: Answers) -> Iterator[Event]:
        if len(state) < len(self.requests):
            request = self.requests[len(state)]
            if isinstance(request, Sent) and request.meanwhile:
                # The concurrent requests may arrive after any number of this request's writes.
                yield from (Event("send", after) for after in range(WRITES_MAX))
            else:
                yield Event("send", 0)

    def do(self, state: Answers, event: Event) -> Work:
        request = self.requests[len(state)]
        after = event.argument
        assert isinstance(after, int)
        sent = request if isinstance(request, Sent) else request(state)
        now = sent.now
        if self.has_clock:
            now = api.START + (yield Call(CLOCK, None))
        sent = sent._replace(now=now, after=after)
        response = yield Call(API, sent, is_write=sent.method != "GET")
        return None if self.is_patient and response.code >= 400 else Done((*state, response))


@dataclass(frozen=True)
class Clock(Program):
    """A shared clock. Its state is the seconds since the start, which advance by `step_s` within the budget "time"."""

    step_s: int

    def initial(self) -> int:
        return 0

    def events(self, _state: int) -> Iterator[Event]:
        yield Event("time passes", costs="time")

    def do(self, state: int, _event: Event) -> Work:
        yield from ()  # A step must be a generator, even if it calls no other component.
        return Done(state + self.step_s)

    def serve(self, state: int, _request: object) -> Done:
        return Done(state, state)


def list_status_codes(state: Any) -> list[int]:
    """Return the status codes of the responses that a user has received."""
    return [response.code for response in state]
