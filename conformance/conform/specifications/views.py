"""Reconstructs the cluster states that a controller may have observed when it made a write.

Controllers act on informer caches, so a write that looks wrong in the current state can be right in a slightly older one. For
checking.py, `Views` provides the stored objects before each write of a test, and the stale alternatives. It gets those by
undoing earlier writes, back to the last one that the controller has certainly observed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from kubeproof.conformance.operators.harness.record import Key, RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Store
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write


class Views:
    """The objects before each write of a test. In `writes`, only those of the tested component have an actor."""

    def __init__(self, setup: Mapping[Key, Object], recorded: Sequence[RecordedWrite]) -> None:
        self._recorded = recorded
        self.writes = [Write(write.controller, get_kind(write.key), write.old, write.new) for write in recorded]
        self._store = Store()
        for key, value in setup.items():
            self._store.add(0, Write("", get_kind(key), None, value))
        for number, write in enumerate(self.writes, 1):
            self._store.add(number, write)

    def get_present(self, index: int) -> Objects:
        """Return what was stored before the write with an index."""
        return Objects({}, self._store, index)

    def list_stale(self, index: int, kinds: Collection[str]) -> Iterator[Objects]:
        """Yield the states in which the informers of all these kinds lag, or of one of them."""
        yield from self._rewind(index, kinds)
        if len(kinds) > 1:
            for kind in kinds:
                yield from self._rewind(index, [kind])

    def list_relabelled(self, index: int) -> Iterator[Write]:
        """Yield a binding with the earlier labels that the scheduler may have had of its pod, since it names no version."""
        write = self.writes[index]
        recorded = self._recorded[index]
        if write.change != BINDS:
            return
        for earlier in self._recorded[recorded.observed : index]:
            if earlier.old and uid(earlier.old) == uid(write.value) and labels(earlier.old) != labels(write.value):
                yield write._replace(old=earlier.old, new=write.value | {"metadata": earlier.old["metadata"]})

    def _rewind(self, index: int, kinds: Collection[str]) -> Iterator[Objects]:
        """Undo one write after the other, as far as the replica may have missed them.

        What its own controller has written stays, in whichever replica: to account for that is what specifications demand.
        So does an eviction, which the budget lists until the controller has observed it.
        """
        actor = self.writes[index].actor
        known = {self._recorded[index].key}
        changes: defaultdict[str, dict[tuple[str, str], Object | None]] = defaultdict(dict)
        for earlier in reversed(range(self._recorded[index].observed, index)):
            recorded = self._recorded[earlier]
            write = self.writes[earlier]
            if recorded.verb == "evict" or (write.actor == actor and not _reports_earlier_spec(write)):
                known.add(recorded.key)
            elif write.kind in kinds and recorded.key not in known:
                changes[write.kind][recorded.key.namespace, recorded.key.name] = write.old
                yield Objects({kind: dict(values) for kind, values in changes.items()}, self._store, index)


def get_kind(key: Key) -> str:
    """Return the plural of a built-in kind. A custom one keeps its group, since it may have the same plural."""
    plural, _, group = key.resource.partition(".")
    return plural if "." not in group or group.endswith(".k8s.io") else key.resource


def _reports_earlier_spec(write: Write) -> bool:
    """Whether a write is a status for an outdated spec.

    After a conflict, the ReplicaSet controller reads the object again, but writes the status that it computed from its cache.
    """
    observed = at(write.new, "status", "observedGeneration")
    is_status = write.old is not None and at(write.old, "spec") == at(write.new, "spec")
    return is_status and observed is not None and observed != at(write.new, "metadata", "generation")
