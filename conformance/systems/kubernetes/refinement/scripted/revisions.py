"""Numbers the states of a collection, for the specifications in which a cache is one of the store's past states."""

from collections.abc import Iterable

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write


class Revisions:
    """The states that a collection has had, each with its objects by UID. State 0 is empty."""

    def __init__(self) -> None:
        self.states: list[dict[str, Object]] = [{}]
        self.cached = 0

    @property
    def latest(self) -> int:
        """The number of the stored state."""
        return len(self.states) - 1

    def add(self, write: Write) -> int:
        """Add the state after a write, and return its number."""
        state = self.states[-1] | {uid(write.value): write.value}
        if write.new is None:
            del state[uid(write.value)]
        self.states.append(state)
        return self.latest

    def observe(self, cache: Iterable[Object]) -> bool:
        """Set `cached` to the state that a cache has, if possible without going back. Return whether it has changed.

        A cache that the store has never had gets a number in the future, which no specification allows.
        """
        versions = _collect_versions(cache)
        before = self.cached
        numbers = (*range(before, len(self.states)), *range(before))
        self.cached = next((n for n in numbers if _collect_versions(self.get(n)) == versions), len(self.states))
        return self.cached != before

    def get(self, number: int) -> Iterable[Object]:
        """Return the objects of a state. One in the future has none."""
        return self.states[number].values() if number <= self.latest else ()


def _collect_versions(values: Iterable[Object]) -> set[str]:
    return {value["metadata"]["resourceVersion"] for value in values}
