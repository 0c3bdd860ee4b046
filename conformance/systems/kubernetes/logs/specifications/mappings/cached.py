"""Lists the versions of one object that the cache of a controller may have had at its write."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LAG_S
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import describe_lacking_version
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Key, Version, iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.oracles.deciding import Decision


class Cached:
    """What a name has had before the latest write, from the state with the number `since` on. Raises Unrecorded."""

    def __init__(self, history: History, kind: str, key: Key, since: int = 0) -> None:
        store = history.store
        assert isinstance(store, RecordedStore)
        store.require_object(kind, key)
        latest = store.latest[kind].get(key)
        if latest is None:
            store.require_absence(kind, key)
        self._store = store
        self._now = history.now
        self._kind = kind
        self._key = key
        self._since = max(history.observed, since)
        self.latest = latest.previous if latest and latest.number == history.count else latest

    def iter_versions(self) -> Iterator[Version]:
        """Yield the known versions, the latest first."""
        for version in iter_version_chain(self.latest):
            yield version
            if version.number <= self._since:
                return

    def __iter__(self) -> Iterator[Object | None]:
        """Yield the objects, the latest first, with None while the name was free."""
        first = None
        for first in self.iter_versions():
            yield first.write.new
            if first.number > self._since and (marked := _mark_removed_pod(first.write)):
                yield marked
        if first is None:
            yield None
        elif first.number > self._since and (first.write.old or self._store.is_creation(first)):
            yield first.write.old

    def is_settled(self) -> bool:
        """Whether the logs have all versions, and the latest is so old that each handler of an informer has got it."""
        return not self.find_doubt() and self.latest is not None and self.latest.write.time < self._now - LAG_S

    def find_doubt(self) -> str:
        """Say that the logs lack a version which the cache may have had, or return ""."""
        versions = [*self.iter_versions()]
        if not versions:
            return ""
        first = versions[-1]
        has_start = first.number <= self._since or self._store.is_creation(first)
        if has_start and self._store.is_known_since(self._kind, self._key, max(first.number, self._since)):
            return ""
        return describe_lacking_version(self._kind, self._key)


def _mark_removed_pod(write: Write) -> Object | None:
    """Return the version that a deletion without a grace period stores before it removes a pod. No response has it."""
    if write.kind != "pods" or write.new is not None or is_deleted(write.old):
        return None
    marks = {"deletionTimestamp": format_timestamp(write.time), "deletionGracePeriodSeconds": 0}
    return write.value | {"metadata": write.value["metadata"] | marks}


def add_doubt(decision: Decision, *read: Cached) -> Decision:
    """Return a decision that has a doubt if it is a rejection, and the logs lack a version of an object that was read."""
    if not decision.rejection:
        return decision
    return decision._replace(doubt=next(filter(None, (cached.find_doubt() for cached in read)), ""))


def find_creation(write: Write, history: History) -> int:
    """Return the number of the state in which the written object was new, or 0 if the logs lack that."""
    store = history.store
    assert isinstance(store, RecordedStore)
    for version in iter_version_chain(store.latest[write.kind][make_object_key(write.value)]):
        if version.write.old is None:
            return version.number if uid(version.write.value) == uid(write.value) and store.is_creation(version) else 0
    return 0
