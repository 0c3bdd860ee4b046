"""Programs beside an API server, such as a ControllerManager."""

from collections.abc import Callable, Generator, Iterator
from typing import Protocol

from kubeproof.impl.apiserver.messages import Request, Response

Handle = Callable[[Request], Response]
"""Answers a request at once. A watch may stay without events for a while."""
Requests = Generator[Request, Response]
"""Yields requests, and is sent their responses."""


class Program(Protocol):
    """A program that needs API servers, wherever they are. Times are in seconds."""

    def update(self, now: float) -> bool:
        """Take the events of all watches. Returns whether there is something to do."""

    def work(self, now: float) -> Requests:
        """Do what is to be done."""

    def next_time(self) -> float | None:
        """When there is something to do although nothing changes, or None."""


class Running(Program, Protocol):
    """A program beside an API server that answers at once."""

    user_agent: str

    def sync(self, now: float) -> Iterator[None]:
        """Do what is to be done. Yields after each request."""


Start = Callable[[Handle, Callable[[], None]], Running]
"""Starts a process. The function is called when its watches have events."""


class Unrest(Exception):
    """Processes never run out of work, although nothing else changes.

    A process raises it if it spins without a request, since nothing else could stop it. Its driver counts the requests.
    """


def answered(work: Requests, handle: Handle) -> Iterator[None]:
    """Answer each request at once. Yields after each."""
    response: Response | None = None
    while True:
        try:
            request = next(work) if response is None else work.send(response)
        except StopIteration:
            return
        response = handle(request)
        yield


def named(request: Request, user_agent: str) -> Request:
    """The request with the name of its client."""
    return request._replace(headers={**request.headers, "user-agent": user_agent})


def sender(handle: Handle, user_agent: str) -> Handle:
    """Requests have the name of their client."""
    return lambda request: handle(named(request, user_agent))
