"""Owners and their objects, in the terms of models/ownership.py.

What a client has read is explained when its deletion arrives. The deletion names the version that was read, so the object has
not changed since. An owner that was absent when the garbage collector looked it up is absent for good.
"""

from __future__ import annotations

import json
from collections.abc import Iterator

from kubeproof.conformance.refinement.judge import Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Sent, Stored
from kubeproof.conformance.systems.kubernetes.refinement.store import Change, Proposal, StoreMap, of_store, only, owners
from kubeproof.impl.client.requests import Object
from kubeproof.models import ownership as spec

ORPHAN = "orphan"
COLLECTOR = "generic-garbage-collector"
REPLICA_SETS = "replicaset-controller"
"""It deletes pods by their version. Other controllers do not, and count as users."""
CLIENT = "client"


class Ownership(StoreMap):
    """Every object may own others."""

    specification = spec.ownership

    def world(self) -> World:
        referred = {each["uid"] for change in self.every.values() for each in owners(change.value)}
        return World({spec.Object: sorted({*self.every, *referred}), spec.Client: [CLIENT]}, {}, {})

    def known(self, state: Stored | None) -> Known:
        known, last = Known(), self.last(state)
        known.close(spec.created, (), *last)
        known.close(spec.removed, (), *(each for each, change in last.items() if change.new is None))
        known.close(spec.orphaning, (), *(each for each, change in last.items() if _is_orphaning(change.value)))
        references = [(each, owner) for each, change in last.items() for owner in owners(change.value)]
        only(known, spec.owner, ((each, owner["uid"]) for each, owner in references))
        only(known, spec.controls, ((each, owner["uid"]) for each, owner in references if owner.get("controller")))
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        changes = self.new(before, after)
        yield from (("create", {"o": each.uid}) for each in changes if each.old is None)
        for each in changes:
            if each.new is None:
                yield from _removed(each, self.version(before, each.key), sent)
            else:
                yield from _referred(each)


def _referred(change: Change) -> Iterator[Proposal]:
    """The changes of an object's references, and the beginning of a deletion that leaves its own objects alone."""
    before, after = ({each["uid"]: each for each in (owners(value) if value else ())} for value in (change.old, change.new))
    yield from (("release", {"o": change.uid, "w": each}) for each in before if each not in after)
    for each, owner in after.items():
        if each not in before:
            yield "adopt" if owner.get("controller") else "add_owner", {"o": change.uid, "w": each}
    if _is_orphaning(change.value) and not (change.old and _is_orphaning(change.old)):
        yield "delete_orphaning", {"w": change.uid}


def _removed(change: Change, version: int, sent: Sent | None) -> Iterator[Proposal]:
    """The removal of an object with this version: by a controller, by the garbage collector, or by others."""
    assert change.old is not None
    removed, listed = change.uid, owners(change.old)
    if _is_orphaning(change.old):
        yield "finish_orphaning", {"w": removed}
        return
    if sent is None or not sent.agent.endswith((COLLECTOR, REPLICA_SETS)):
        yield "delete", {"o": removed}
        return
    if json.loads(sent.body)["preconditions"].get("resourceVersion") == str(version):
        yield "get", {"g": CLIENT, "o": removed}
    arguments = {"g": CLIENT, "o": removed, "w": listed[0]["uid"] if listed else None}
    if sent.agent.endswith(COLLECTOR):
        yield from (("look_up", {"g": CLIENT, "w": each["uid"]}) for each in listed)
        yield "collect", arguments
    else:
        yield "delete_controlled", arguments


def _is_orphaning(value: Object) -> bool:
    metadata = value["metadata"]
    return "deletionTimestamp" in metadata and ORPHAN in (metadata.get("finalizers") or ())


OWNERSHIP = of_store(Ownership)
