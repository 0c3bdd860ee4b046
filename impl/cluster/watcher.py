"""The observer of a cluster: receives all events of a recorded run, in the order in which they happen."""

from collections.abc import Mapping
from typing import Any, Protocol


class Watcher(Protocol):
    """Callbacks for the events of a cluster. A cluster without a watcher spends no time on them."""

    def trace(self, action: str, node: object, subject: object, /) -> None:
        """An event that Raft traces (raft/config.py, Tracer)."""

    def observe(self, action: str, id_: int, arguments: Mapping[str, Any], /) -> None:
        """Another event of a member: apply, read_request, read_served, crash, panic."""

    def network(self, what: str, sender: Any, receiver: Any, message: Any, /) -> None:
        """A message that is not simply delivered; `what` is drop or duplicate."""

    def partition(self, groups: tuple[tuple[int, ...], ...], /) -> None:
        """From now on messages pass only within each group; without groups, everywhere."""
