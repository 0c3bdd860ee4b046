"""Owners and their objects, in the terms of models/ownership.py.

What a client has read is explained when its deletion arrives. The deletion names the version that was read, so the object has
not changed since. An owner that was absent when the garbage collector looked it up is absent for good.

The local state of an explored garbage collector determines its work queue, and the removals that it has yet to observe. Its
watches have every later write among their pending events, so that state implies the stored objects, too.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import STUTTER, Explained, Partly, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, of_store
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.garbage_collector import Item
from kubeproof.models import ownership as spec

COLLECTOR = "generic-garbage-collector"
REPLICA_SETS = "replicaset-controller"
"""It deletes pods by their version. Other controllers do not, and count as users."""
CLIENT = "client"
STOPPED: Tuples = {spec.runs: (), spec.event: (), spec.queued: ()}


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

    def lacks_for_goals(self, programs: Sequence[Program]) -> list[str]:
        return [] if any(map(self.covers, programs)) else ["a garbage collector"]

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and program.controller_names == [COLLECTOR]

    def explain_other(self, taken: Transition) -> Explained:
        """The step of a garbage collector."""
        _, before, _, (after, *_) = taken
        old = _read_collector(before)
        new = _read_collector(after)
        client = {"g": CLIENT}
        if new is None:
            return STUTTER if old is None else Explained.of({spec.runs: [CLIENT]}, [("crash", client)], STOPPED)
        if old is None:
            proposals = [("start", client)]
            known = STOPPED
            queued: Set[str] = set()
        else:
            proposals = [("observe_removal", client | {"w": each}) for each in sorted(old.removals - new.removals)]
            # A removal is among the events from the write on, which is a step of the API server.
            known = _describe_collector(new._replace(removals=old.removals | new.removals, queued=old.queued))
            queued = old.queued & new.owners.keys()
        proposals += [("enqueue", client | {"o": each}) for each in sorted(new.queued - queued)]
        proposals += [("dequeue", client | {"o": each}) for each in sorted(queued - new.queued)]
        return Explained.of({**known, **_describe_store(new)}, proposals, _describe_collector(new))


class _Collector(NamedTuple):
    """The owners of each stored object, the removals that a collector has yet to observe, and the stored objects in its queue."""

    owners: Mapping[str, Set[str]]
    removals: Set[str]
    queued: Set[str]


def _read_collector(state: Any) -> _Collector | None:
    """Return None if it does not run. An object counts as queued during its sync, and while a new reference is on its way."""
    managing = state.before if isinstance(state, Suspended) else state
    assert isinstance(managing, Managing)
    if managing.workers is None:
        return None
    cache = [(resource.everywhere, json.loads(text)) for resource, objects in managing.workers.view for _, text in objects]
    stored = {(path, key_of(value)): value for path, value in cache}
    removals = set()
    for event in (event for events in managing.pending for event in events):
        value = json.loads(event.text)
        if event.type == "DELETED":
            del stored[event.path, key_of(value)]
            removals.add(uid(value))
        elif event.type != "ERROR":
            stored[event.path, key_of(value)] = value
    cached_owners = {uid(value): _list_owners(value) for _, value in cache}
    stored_owners = {uid(value): _list_owners(value) for value in stored.values()}
    (worker,) = managing.workers.workers
    keys = [*worker.queue.due, *(key for key, _ in worker.queue.waiting)]
    places = {(key.resource.everywhere, key.key) for key in keys if isinstance(key, Item)}
    queued = {uid(stored[place]) for place in places & stored.keys()}
    upcoming = {each for each, listed in stored_owners.items() if listed - cached_owners.get(each, set())}
    return _Collector(stored_owners, removals, queued | upcoming)


def _list_owners(value: Object) -> set[str]:
    return {owner["uid"] for owner in owners(value)}


def _describe_collector(collector: _Collector) -> Tuples:
    return {
        spec.runs: [CLIENT],
        spec.event: [(CLIENT, each) for each in collector.removals],
        Partly(spec.queued): [(CLIENT, each, each in collector.queued) for each in collector.owners],
    }


def _describe_store(collector: _Collector) -> Tuples:
    """A collector watches the kinds of all owners, so an owner that it does not know is removed."""
    objects = {*collector.owners}.union(*collector.owners.values())
    return {
        Partly(spec.removed): [(each, each not in collector.owners) for each in objects],
        **{Partly(spec.owner, each): [(each, owner, True) for owner in listed] for each, listed in collector.owners.items()},
    }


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
    removed = uid(write.value)
    listed = owners(write.old)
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
