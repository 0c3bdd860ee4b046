"""People who work with a cluster: one action after the other, with pauses."""

from abc import ABC, abstractmethod
from collections.abc import Generator

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.process import Requests, named
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.sim.streams import Stream

PAUSE_S = 1, 6
"""The time between two actions."""
OK_CODES = range(200, 300)
CREATED = 201
IS_THERE = CREATED, 409
"""The codes after which a new object certainly exists."""

Operation = Generator[Request, Response]


def pods_of(application: str) -> Request:
    """The request for the pods with this label in the namespace `default`."""
    return Request.to("GET", f"{PODS.path('default')}?labelSelector=app={application}")


class People(ABC):
    """They work until `is_calm` (client/process.py, Program). An action without an answer may have been carried out or not."""

    user_agent = "kubectl"
    pause_s = PAUSE_S

    def __init__(self, stream: Stream) -> None:
        self.is_calm = False
        self.complaint: tuple[str, str] | None = None
        """A property that they have seen violated, and how."""
        self.checked: set[str] = set()
        """The properties that they could have seen violated."""
        self._stream, self._due = stream, 0.0

    @property
    def is_busy(self) -> bool:
        """Whether they have something to finish, though it is calm."""
        return False

    @abstractmethod
    def act(self) -> Operation:
        """The requests of the next action."""

    def update(self, now: float) -> bool:
        """Whether it is time for the next action."""
        return (self.is_busy or not self.is_calm) and now >= self._due

    def next_time(self) -> float | None:
        """When it is."""
        return self._due if self.is_busy or not self.is_calm else None

    def work(self, now: float) -> Requests:
        """Do something."""
        self._due = now + self._stream.between(*self.pause_s)
        work, response = self.act(), None
        while True:
            try:
                request = next(work) if response is None else work.send(response)
            except StopIteration:
                return
            response = yield named(request, self.user_agent)
