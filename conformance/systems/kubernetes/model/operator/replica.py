"""Turns a user's `reconcile` function into a component that the explorer can stop between any two requests.

A running Python function cannot be copied, so the state of a pass (one call of the function) is the list of responses that it
has received. To find its next request, `Operator` calls the function again, replays these responses, and aborts it with an
exception at the first new request. This works only for a deterministic function, so a function that sends other requests on a
replay is reported as invalid input.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Protocol

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Answers, Sent
from kubeproof.conformance.systems.kubernetes.model.model import CHAIN_MAX
from kubeproof.conformance.systems.kubernetes.model.operator.requests import format_request, parse_request
from kubeproof.conformance.systems.kubernetes.model.programs import API, Call, Done, Program, Suspended, Work
from kubeproof.impl.client.requests import Object


class Request(Protocol):
    """Sends a request, and returns the code and the object of the response. Patches are merged."""

    def __call__(self, method: str, path: str, value: Object | None = None, /) -> tuple[int, Object]: ...


Reconcile = Callable[[Request], object]
"""One pass of an operator: it reads and writes by requests alone."""
IDLE, STANDBY = "idle", "standby"
"""The states between two passes: the replica may start one, or the leader is in the middle of one."""
RECONCILE = Event("reconcile")
REQUESTS_MAX = (CHAIN_MAX - 1) // 2
"""A whole pass must fit into one action, in which each request takes two local steps."""


class _Stop(BaseException):
    """Aborts a pass at its next request. It is no Exception, because operators catch those."""


@dataclass(frozen=True)
class Operator(Program):
    """A replica, which remembers nothing from one pass to the next.

    A pass is run again from its start for each response, until it has got them all.
    """

    reconcile: Reconcile
    server: int
    _next: dict[Answers, Sent | None] = field(default_factory=dict, compare=False)

    def initial(self) -> str:
        return IDLE

    def events(self, state: str) -> Iterator[Event]:
        if state == IDLE:
            yield RECONCILE
        yield Event("crash")

    def do(self, state: str, event: Event) -> Work:
        if event.name == "crash":
            return Done(state)
        responses: Answers = ()
        while sent := self.request_after(responses):
            responses = (*responses, (yield Call(API, sent, is_write=sent.method != "GET")))
        return None

    def observe(self, _state: str, change: str, *, can_wait: bool = True) -> str:  # noqa: ARG002
        return change

    def request_in(self, busy: Suspended) -> Sent | None:
        """Return the next request of a pass that has started."""
        responses: Any = tuple([response.answer for response in busy.answers])
        return self.request_after(responses)

    def request_after(self, responses: Answers) -> Sent | None:
        """Return the request that follows these responses, or None at the end of the pass. Raises InvalidInput."""
        if responses not in self._next:
            before = [self.request_after(responses[:count]) for count in range(len(responses))]
            first = self._run(responses)
            self._require_same(before, first)
            if first[-1] is None:  # The pass is complete. A second one reveals any state that it has left behind.
                self._require_same(first, self._run(responses))
            if first == [None]:
                raise make_function_error(
                    self.reconcile, "expected a function that calls its argument to send requests, it has sent none"
                )
            if first[-1] and len(responses) == REQUESTS_MAX:
                problem = f"expected a pass of at most {REQUESTS_MAX} requests, got one more: {format_request(first[-1])}"
                raise make_function_error(self.reconcile, f"{problem}; return instead of waiting for a change")
            self._next[responses] = first[-1]
        return self._next[responses]

    def _run(self, responses: Answers) -> list[Sent | None]:
        """Return the requests of a pass up to the first one without a response. If the pass ends earlier, append None."""
        requests: list[Sent | None] = []
        problems: list[str] = []

        def request(method: str, path: str, value: Object | None = None) -> tuple[int, Object]:
            if not problems and len(requests) <= len(responses):
                try:
                    requests.append(parse_request(method, path, value, self.server))
                except ValueError as error:
                    problems.append(str(error))
            if problems or len(requests) > len(responses):
                raise _Stop
            response = responses[len(requests) - 1]
            return response.code, response.body

        try:
            self.reconcile(request)
        except _Stop, Exception:
            # What the function does after it was stopped, in a bare `except` or in `finally`, does not happen in a real pass.
            if not problems and len(requests) <= len(responses):
                raise
        if problems:
            raise make_function_error(self.reconcile, problems[0])
        return requests if len(requests) > len(responses) else [*requests, None]

    def _require_same(self, first: list[Sent | None], again: list[Sent | None]) -> None:
        for one, other in zip(first, again, strict=False):
            if one != other:
                same_path = one and other and format_request(one) == format_request(other)
                got = f"{format_request(one)}, then {'another object in it' if same_path else format_request(other)}"
                advice = "keep no state between passes, and use no clock or random numbers"
                raise make_function_error(
                    self.reconcile, f"expected the same requests after the same responses, got {got}: {advice}"
                )


def make_function_error(function: object, problem: str) -> InvalidInput:
    """Return the error for a mistake in a user's function, with the file and line of its definition."""
    code = getattr(function, "__code__", None)
    if code is None:
        return InvalidInput(get_function_name(function), None, problem)
    return InvalidInput(code.co_filename, code.co_firstlineno, f"{get_function_name(function)}: {problem}")


def get_function_name(function: object) -> str:
    """Return the name of a function, of a partial function, or of a callable object."""
    return str(getattr(getattr(function, "func", function), "__name__", type(function).__name__))
