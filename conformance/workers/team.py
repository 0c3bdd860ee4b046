"""The interface to a group of stateful workers (actors), on which the distributed search runs (explore/distributed).

Each worker holds one object, whose methods are called by name. A call returns references instead of values, and these can be
arguments of further calls. So large results go from worker to worker without passing through the coordinator. cluster.py
implements this with ray.
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

Member = Any
"""The object of a worker. Its methods return tuples."""


class Team(Protocol):
    """Several workers, numbered from 0. A reference to a result can be an argument of further calls."""

    size: int

    def share(self, value: Any) -> Any:
        """Return a reference to a value that many calls need."""

    def call(self, member: int, method: str, *arguments: Any, results: int = 1) -> list[Any]:
        """Call a method, after all earlier calls of this member. Returns a reference to each item of the result."""

    def fetch(self, references: Sequence[Any], check: Callable[[], None]) -> list[Any]:
        """Wait for results, and call `check` twice a second. Raises WorkerLost if a member is lost, and what a method raises."""

    def end(self) -> None:
        """Terminate all workers, even in the middle of a call."""


Gather = Callable[[Callable[[int], Member]], Team]
"""Starts a team. Its argument is called in each worker with the worker's number, and creates the object there."""
