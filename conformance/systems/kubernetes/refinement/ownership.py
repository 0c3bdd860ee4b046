"""Owners and their objects, in the terms of models/ownership.py.

What a client has read is explained when its deletion arrives. The deletion names the version that was read, so the object has
not changed since. An owner that was absent when the garbage collector looked it up is absent for good.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, of_store
from kubeproof.models import ownership as spec

COLLECTOR = "generic-garbage-collector"
REPLICA_SETS = "replicaset-controller"
"""It deletes pods by their version. Other controllers do not, and count as users."""
CLIENT = "client"


class Ownership(OfStore):
    """Every object may own others."""

    specification = spec.ownership

    def state(self) -> Tuples:
        references = [(each, owner) for each, write in self.last.items() for owner in owners(write.value)]
        return {
            spec.created: self.last,
            spec.removed: [each for each, write in self.last.items() if write.new is None],
            spec.orphaning: [each for each, write in self.last.items() if is_orphaning(write.value)],
            spec.owner: [(each, owner["uid"]) for each, owner in references],
            spec.controls: [(each, owner["uid"]) for each, owner in references if owner.get("controller")],
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        # The first objects are not in the order of their creation. A graceful deletion is two writes of one request.
        yield from (("create", {"o": uid(write.value)}) for write in writes if write.creates)
        self._before = {uid(write.value): write.old for write in reversed(writes)}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        return _referred(write) if write.new else _removed(write, self._before[uid(write.value)])


def _referred(write: Write) -> Iterator[Proposal]:
    """The changes of an object's references, and the beginning of a deletion that leaves its own objects alone."""
    dependent = uid(write.value)
    before, after = ({owner["uid"]: owner for owner in owners(value)} for value in (write.old, write.new))
    yield from (("release", {"o": dependent, "w": each}) for each in before if each not in after)
    for each, owner in after.items():
        if each not in before:
            yield "adopt" if owner.get("controller") else "add_owner", {"o": dependent, "w": each}
    if is_orphaning(write.new) and not is_orphaning(write.old):
        yield "delete_orphaning", {"w": dependent}


def _removed(write: Write, before: Object | None) -> Iterator[Proposal]:
    """The removal of an object that the request has found as `before`: by a controller, the garbage collector, or others."""
    removed, listed = uid(write.value), owners(write.old)
    if is_orphaning(write.old):
        yield "finish_orphaning", {"w": removed}
        return
    if write.actor not in (COLLECTOR, REPLICA_SETS):
        yield "delete", {"o": removed}
        return
    if before and at(write.body, "preconditions", "resourceVersion") == before["metadata"]["resourceVersion"]:
        yield "get", {"g": CLIENT, "o": removed}
    arguments = {"g": CLIENT, "o": removed, "w": listed[0]["uid"] if listed else None}
    if write.actor == COLLECTOR:
        yield from (("look_up", {"g": CLIENT, "w": each["uid"]}) for each in listed)
        yield "collect", arguments
    else:
        yield "delete_controlled", arguments


def is_orphaning(value: Object | None) -> bool:
    """Whether an object is being deleted with the policy Orphan."""
    return is_deleted(value) and "orphan" in finalizers(value)


OWNERSHIP = of_store(Ownership)
