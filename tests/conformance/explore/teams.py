"""A team of workers for the distributed search that needs no ray."""

from collections.abc import Callable, Sequence
from typing import Any

from kubeproof.conformance.workers.team import Member


class InThisProcess:
    """A team whose members are objects of this process."""

    def __init__(self, size: int, make: Callable[[int], Member]) -> None:
        self.size = size
        self._members = [make(number) for number in range(size)]

    def share(self, value: Any) -> Any:
        return value

    def call(self, member: int, method: str, *arguments: Any, results: int = 1) -> list[Any]:
        found = getattr(self._members[member], method)(*arguments)
        assert len(found) == results
        return [*found]

    def fetch(self, references: Sequence[Any], check: Callable[[], None]) -> list[Any]:
        check()
        return [*references]

    def end(self) -> None:
        self._members = []
