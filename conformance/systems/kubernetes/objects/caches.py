"""What the informer caches of a controller may have held when it sent a write. `History` finds that for its callers.

A watch delivers the writes of one kind in their order, and each kind has a watch of its own. So a cache lacks the last writes of
each kind, and only evidence limits how many: a state that the controller has certainly observed, or an own write of an object
for which it must account. Say that a pod was created, its ReplicaSet was scaled, and another pod was created. A cache may lack
the second pod, or both, and with each of these it may lack the scaling. It never has the second pod without the first.

The callers have the evidence, and decide what a possible cache means: a specification accepts a write that one justifies, and
a hazard excuses it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from operator import attrgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.effects import mark_deleted
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Store, Version, iter_version_chain
from kubeproof.conformance.systems.kubernetes.objects.writes import Write


@dataclass(frozen=True, slots=True)
class Cached:
    """What a cache may have had under one name: from the state with the number `since` up to the `latest` version."""

    store: Store
    latest: Version | None
    since: int

    def iter_versions(self) -> Iterator[Version]:
        """Yield the known versions, the latest first."""
        return iter_versions_since(self.latest, self.since)

    def iter_missed(self) -> Iterator[Version]:
        """Yield those that the cache may also have lacked."""
        return (version for version in self.iter_versions() if version.number > self.since)

    def __iter__(self) -> Iterator[Object | None]:
        """Yield the objects, the latest first, with None while the name was free."""
        first = None
        for first in self.iter_versions():
            write = first.write
            yield write.new
            if first.number > self.since and write.kind == "pods" and write.new is None and not is_deleted(write.old):
                # A deletion without a grace period stores this version before it removes a pod. No response has it.
                yield mark_deleted(write.value, write.time, 0)
        if first is None:
            yield None
        elif first.number > self.since and (first.write.old or self.store.is_creation(first)):
            yield first.write.old

    @property
    def is_complete(self) -> bool:
        """Whether the history has all of these versions. A log may start too late for that, or lack a response."""
        if self.latest is None:
            return True
        *_, first = self.iter_versions()
        has_start = first.number <= self.since or self.store.is_creation(first)
        return has_start and self.store.is_known_since(first.write.kind, first.key, max(first.number, self.since))

    def narrow(self, is_observed: Callable[[Version], bool]) -> Cached:
        """Return the versions from the last one on that the cache must have."""
        last = next(filter(is_observed, self.iter_missed()), None)
        return Cached(self.store, self.latest, last.number) if last else self


class StaleState(NamedTuple):
    """Caches that are `lacking` some writes of the `present` state. Those of one kind are in their order."""

    present: Objects
    lacking: Sequence[Version]

    def build_objects(self) -> Objects:
        """Return what the caches hold."""
        return self.present.undo([version.write for version in self.lacking])


class Caches:
    """The states that caches may have had while the store had the `present` one.

    They may have `missed` the writes of the `cached` objects. A write that does not `matter` to the caller adds no state.
    """

    def __init__(
        self, present: Objects, cached: Iterable[Cached], matters: Callable[[Write], bool] = lambda _write: True
    ) -> None:
        self._present = present
        self.missed = [version for each in cached for version in each.iter_missed() if matters(version.write)]
        self.missed.sort(key=attrgetter("number"))
        kinds = dict.fromkeys(version.write.kind for version in reversed(self.missed))
        self._by_kind = [[version for version in self.missed if version.write.kind == kind] for kind in kinds]

    def __iter__(self) -> Iterator[StaleState]:
        """Yield all states, the likeliest first: the present one, those with one lag, and those with a lag for each kind."""
        yield StaleState(self._present, ())
        yield from self.iter_with_one_lag()
        for starts in product(*[range(len(own), -1, -1) for own in self._by_kind]):
            tails = [own[start:] for own, start in zip(self._by_kind, starts, strict=True) if start < len(own)]
            if len(tails) > 1:
                yield StaleState(self._present, [version for tail in tails for version in tail])

    def iter_with_one_lag(self) -> Iterator[StaleState]:
        """Yield the stale states in which all watches are equally far behind, and then those in which only one is."""
        for missed in [self.missed, *self._by_kind] if len(self._by_kind) > 1 else [self.missed]:
            for start in reversed(range(len(missed))):
                yield StaleState(self._present, missed[start:])


def iter_versions_since(latest: Version | None, number: int) -> Iterator[Version]:
    """Yield the versions of an object, from the latest back to the one that it had in the state with a number."""
    for version in iter_version_chain(latest):
        yield version
        if version.number <= number:
            return
