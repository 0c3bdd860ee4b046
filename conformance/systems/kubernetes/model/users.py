"""People and tools that send a few requests, one after the other, and the time that passes."""

from __future__ import annotations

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
"""More than any request makes."""
MERGE = "application/merge-patch+json"


def send(method: str, url: str, value: Object | None = None, server: int = 0) -> Sent:
    """A request of a user. Patches are merged."""
    kind = MERGE if method == "PATCH" else "application/json"
    return Sent(method, url, "" if value is None else json.dumps(value), kind, "kubectl", server)


@dataclass(frozen=True)
class User(Program):
    """The requests in their order; one that depends on the answers before is a function of them. The state is the answers.

    Who `is_patient` repeats a request until it succeeds.
    """

    requests: tuple[Sent | Callable[[Answers], Sent], ...]
    has_clock: bool = False
    is_patient: bool = False

    def initial(self) -> Answers:
        return ()

    def events(self, state: Answers) -> Iterator[Event]:
        if len(state) < len(self.requests):
            request = self.requests[len(state)]
            others = isinstance(request, Sent) and request.meanwhile
            yield from (Event("send", after) for after in (range(WRITES_MAX) if others else (0,)))

    def do(self, state: Answers, event: Event) -> Work:
        request = self.requests[len(state)]
        after = event.argument
        assert isinstance(after, int)
        sent = request if isinstance(request, Sent) else request(state)
        now = api.START + ((yield Call(CLOCK, None)) if self.has_clock else 0)
        sent = sent._replace(now=now if self.has_clock else sent.now, after=after)
        answer = yield Call(API, sent, is_write=sent.method != "GET")
        return None if self.is_patient and answer.code >= 400 else Done((*state, answer))


@dataclass(frozen=True)
class Clock(Program):
    """The seconds since the beginning, which pass in steps."""

    step_s: int

    def initial(self) -> int:
        return 0

    def events(self, _state: int) -> Iterator[Event]:
        yield Event("time passes", costs="time")

    def do(self, state: int, _event: Event) -> Work:
        yield from ()
        return Done(state + self.step_s)

    def serve(self, state: int, _request: object) -> Done:
        return Done(state, state)


def codes(state: Any) -> list[int]:
    """The codes of the answers that a user has got."""
    return [each.code for each in state]
