"""The refinement mapping from owner references and the garbage collector to models/ownership.

With it, `explore --refines ownership` checks adoption, orphaning and collection, such as that no object with a live owner is
collected. abstraction.py explains how a mapping works.

The reads of a client are mapped when its deletion arrives. That is sound because the deletion names the version that was read,
so the object has not changed since, and because an owner that was absent at its look-up stays absent. A deletion
without a version is checked when the garbage collector sends it, against the responses that it has got.

For liveness, the garbage collector's own steps are mapped too. Its local state gives its work queue, and the removals that it
has yet to observe. Its cache plus its pending watch events also give the stored objects.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.judge import Abstract
from kubeproof.conformance.refinement.maps import Progress, Reading
from kubeproof.conformance.systems.kubernetes.model.api import Got
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.programs import Answered, Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    name,
    namespace,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import CONTROLLER_MANAGER, Write, identify_actor
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
    rename_elements,
)
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    list_requests,
)
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.controllers.garbage_collector import Item
from kubeproof.models.logic.structures import Structure
from kubeproof.models.ownership import state as spec

COLLECTOR = "generic-garbage-collector"
REPLICA_SETS = "replicaset-controller"
"""It deletes pods by their version. Other controllers do not, and count as users."""
CLIENT = "client"
RUNS = CLIENT, "restarted client"
STOPPED: Tuples = {spec.runs: (), spec.event: (), spec.queued: ()}
NOTHING_IN_FLIGHT: Tuples = {spec.collecting: (), spec.repeating: (), spec.finalizing: ()}
CONFLICT = 409


class Ownership(StoreAbstraction):
    """Maps the owner references of objects of all kinds."""

    specification = spec.ownership
    progress = Progress(unneeded=frozenset(["processes_remain"]))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._waiting: set[str] = set()
        self._versions: dict[tuple[str | None, str | None], Object] = {}
        self._prior: Tuples = {}

    def get_prior_facts(self) -> Tuples:
        return self._prior

    def compute_state(self) -> Tuples:
        references = [(object_uid, owner) for object_uid, write in self.last.items() for owner in owners(write.value)]
        return {
            spec.created: self.last,
            spec.removed: [object_uid for object_uid, write in self.last.items() if write.new is None],
            spec.orphaning: [object_uid for object_uid, write in self.last.items() if _stays_orphaning(write)],
            spec.waiting: self._waiting,
            spec.owner: [(object_uid, owner["uid"]) for object_uid, owner in references],
            spec.controls: [(object_uid, owner["uid"]) for object_uid, owner in references if owner.get("controller")],
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        # The first objects are not in the order of their creation. A graceful deletion is two writes of one request.
        for write in writes:
            if write.creates:
                yield "create", {"o": uid(write.value)}
        self._before = {uid(write.value): write.old for write in reversed(writes)}
        # A write does not show the graph. An empty one is always possible, and is current exactly if no dependent is left.
        self._prior = {spec.runs: [CLIENT], spec.sees_owner: ()}
        yield from super().follow(writes, step)
        if isinstance(step, ApiServerStep):
            yield from self._explain_conflict(step)

    def _explain_conflict(self, step: ApiServerStep) -> Iterator[Proposal]:
        """Map a DELETE of the garbage collector that names an outdated version."""
        codes = [body.answer.code for body in step.sends if isinstance(body, Answered) and isinstance(body.answer, Got)]
        if step.sent is None or identify_actor(step.sent.agent) != COLLECTOR or CONFLICT not in codes:
            return
        named = _read_preconditions(step.sent.to_request())
        if read := self._versions.get((named.get("uid"), named.get("resourceVersion"))):
            self._prior = {**self._prior, spec.read: [(CLIENT, uid(read), owner) for owner in _list_owners(read)]}
            yield from explain_decision(read)
            yield "conflict", identify_deletion(read)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.new is None:
            yield from self._explain_removal(write)
            return
        self._versions[uid(write.new), at(write.new, "metadata", "resourceVersion")] = write.new
        yield from explain_references(write.old, write.new)
        if is_waiting(write.new) and uid(write.new) not in self._waiting:
            self._waiting.add(uid(write.new))
            yield "delete_in_foreground", {"w": uid(write.new)}

    def _explain_removal(self, write: Write) -> Iterator[Proposal]:
        """Map the removal of an object, depending on who has requested it."""
        removed = uid(write.value)
        if _stays_orphaning(write):
            yield "end_orphaning", {"g": CLIENT, "w": removed}
            yield "finish_orphaning", {"w": removed}
            return
        if is_orphaning(write.old):
            yield "withdraw_orphaning", {"w": removed}
        if write.actor not in (COLLECTOR, REPLICA_SETS) or is_waiting(write.old):
            yield "delete", {"o": removed}
            return
        before = self._before[removed]
        if before and at(write.body, "preconditions", "resourceVersion") == before["metadata"]["resourceVersion"]:
            yield "get", {"g": CLIENT, "o": removed}
        if write.actor == REPLICA_SETS:
            yield "delete_controlled", identify_deletion(write.value)
        elif _is_unversioned_deletion(write.request):
            # The sender's step has checked the request. Its effect does not depend on the owner for which it was sent.
            self._prior = {spec.repeating: [(removed, removed)]}
            yield "collect_unversioned", {"o": removed, "w": removed}
        else:
            yield from explain_decision(write.value)
            yield "collect", identify_deletion(write.value)

    def lacks_for_goals(self, programs: Sequence[Program]) -> list[str]:
        return [] if any(map(self.covers, programs)) else ["a garbage collector"]

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and program.controller_names == [COLLECTOR]

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of the garbage collector by comparing its local states before and after."""
        _, before, _, (after, *_) = taken
        if isinstance(after, Suspended) and any(_is_unversioned_deletion(sent.to_request()) for sent in list_requests(taken)):
            return _explain_repetition(after)
        old = _read_collector(before)
        new = _read_collector(after)
        client = {"g": CLIENT}
        if new is None:
            return STUTTER if old is None else MappedStep.of({spec.runs: [CLIENT]}, [("crash", client)], STOPPED)
        if old is None:
            proposals = [("start", client)]
            known: Tuples = {**STOPPED, **NOTHING_IN_FLIGHT, spec.has_skipped: ()}
            queued: Set[str] = set()
        else:
            proposals = [("observe_removal", client | {"w": object_uid}) for object_uid in sorted(old.removals - new.removals)]
            # A removal is among the events from the write on, which is a step of the API server.
            known = _describe_collector(new._replace(removals=old.removals | new.removals, queued=old.queued))
            queued = old.queued & new.owners.keys()
        proposals += [("enqueue", client | {"o": object_uid}) for object_uid in sorted(new.queued - queued)]
        proposals += [("dequeue", client | {"o": object_uid}) for object_uid in sorted(queued - new.queued)]
        return MappedStep.of({**known, **_describe_store(new)}, proposals, _describe_collector(new))


class _Collector(NamedTuple):
    """The owners of each stored object, the removals that a collector has yet to observe, and the stored objects in its queue."""

    owners: Mapping[str, Set[str]]
    removals: Set[str]
    queued: Set[str]


def _read_collector(state: Any) -> _Collector | None:
    """Summarize a garbage collector's local state, or return None if it does not run.

    An object counts as queued during its sync, and while a watch event with a new owner reference is pending.
    """
    managing = state.before if isinstance(state, Suspended) else state
    assert isinstance(managing, Managing)
    if managing.workers is None:
        return None
    cache = [(resource.everywhere, json.loads(text)) for resource, objects in managing.workers.view for _, text in objects]
    stored = {(path, _identify(value)): value for path, value in cache}
    removals = set()
    for event in (event for events in managing.pending for event in events):
        value = json.loads(event.text)
        if event.type == "DELETED":
            del stored[event.path, _identify(value)]
            removals.add(uid(value))
        elif event.type != "ERROR":
            stored[event.path, _identify(value)] = value
    cached_owners = {uid(value): _list_owners(value) for _, value in cache}
    stored_owners = {uid(value): _list_owners(value) for value in stored.values()}
    (worker,) = managing.workers.workers
    keys = [*worker.queue.due, *(key for key, _ in worker.queue.waiting)]
    queued_keys = {(key.resource.everywhere, (key.key.namespace, key.key.name)) for key in keys if isinstance(key, Item)}
    queued = {uid(stored[queued_key]) for queued_key in queued_keys & stored.keys()}
    upcoming = {
        object_uid for object_uid, owner_uids in stored_owners.items() if owner_uids - cached_owners.get(object_uid, set())
    }
    return _Collector(stored_owners, removals, queued | upcoming)


def _identify(value: Object) -> tuple[str, str]:
    return namespace(value), name(value)


def _list_owners(value: Object) -> set[str]:
    return {owner["uid"] for owner in owners(value)}


def _describe_collector(collector: _Collector) -> Tuples:
    return {
        spec.runs: [CLIENT],
        spec.has_skipped: (),
        spec.event: [(CLIENT, object_uid) for object_uid in collector.removals],
        PartialRelation(spec.queued): [(CLIENT, object_uid, object_uid in collector.queued) for object_uid in collector.owners],
    }


def _describe_store(collector: _Collector) -> Tuples:
    """Return the stored objects as a collector implies them. It watches all kinds of owners, so an unknown one is removed."""
    objects = {*collector.owners}.union(*collector.owners.values())
    return {
        PartialRelation(spec.removed): [(object_uid, object_uid not in collector.owners) for object_uid in objects],
        **{
            PartialRelation(spec.owner, object_uid): [(object_uid, owner, True) for owner in owner_uids]
            for object_uid, owner_uids in collector.owners.items()
        },
    }


def explain_references(old: Object | None, new: Object) -> Iterator[Proposal]:
    """Map the changes of an object's owner references, and of a deletion that orphans its dependents."""
    dependent = uid(new)
    before, after = ({owner["uid"]: owner for owner in owners(value)} for value in (old, new))
    for owner_uid in before:
        if owner_uid not in after:
            yield "release", {"o": dependent, "w": owner_uid}
    for owner_uid, owner in after.items():
        if owner_uid not in before:
            yield "adopt" if owner.get("controller") else "add_owner", {"o": dependent, "w": owner_uid}
    if is_orphaning(new) and not is_orphaning(old):
        yield "delete_orphaning", {"w": dependent}
    if is_orphaning(old) and not is_orphaning(new):
        yield "withdraw_orphaning", {"w": dependent}


def identify_deletion(value: Object) -> dict[str, Any]:
    """Return the arguments of the actions about the deletion of an object that a client has read."""
    # Without an owner, any object will do to fail the guard.
    return {"g": CLIENT, "o": uid(value), "w": min(_list_owners(value), default=uid(value))}


def explain_decision(value: Object) -> Iterator[Proposal]:
    """Map the garbage collector's decision to delete an object that it has read."""
    for reference in owners(value):
        yield "look_up", {"g": CLIENT, "w": reference["uid"]}
    yield "request_collection", identify_deletion(value)


def _read_preconditions(request: Request) -> Object:
    return at(json.loads(request.body or "{}"), "preconditions") or {}


def _is_unversioned_deletion(request: Request) -> bool:
    return request.method == "DELETE" and "resourceVersion" not in _read_preconditions(request)


def _explain_repetition(syncing: Suspended) -> MappedStep:
    """Map the sending of a DELETE without a version. The first response of a sync is its object."""
    responses = [reply.answer for reply in syncing.answers if isinstance(reply.answer, Got)]
    first = responses[0].body
    last = responses[-1].body
    arguments = identify_deletion(first)
    has_conflicted = any(response.code == CONFLICT for response in responses)
    known: Tuples = {
        spec.runs: [CLIENT],
        spec.conflicted: [tuple(arguments.values())] if has_conflicted else [],
        spec.read: [(CLIENT, uid(first), owner) for owner in _list_owners(first)],
        PartialRelation(spec.owner, uid(first)): [(uid(first), owner, True) for owner in _list_owners(last)],
    }
    return MappedStep.of(known, [("get", {"g": CLIENT, "o": uid(first)}), ("repeat_collection", arguments)], {})


def is_orphaning(value: Object | None) -> bool:
    """Whether an object is being deleted with the policy Orphan."""
    return is_deleted(value) and "orphan" in finalizers(value)


def _stays_orphaning(write: Write) -> bool:
    """Whether an object has the policy Orphan after a write. Only the garbage collector removes it without changing that."""
    return is_orphaning(write.value) and (write.new is not None or write.actor in (COLLECTOR, CONTROLLER_MANAGER))


def is_waiting(value: Object | None) -> bool:
    """Whether an object is being deleted with the policy Foreground."""
    return is_deleted(value) and "foregroundDeletion" in finalizers(value)


def _name_by_run(step: Abstract, state: Structure) -> Abstract:
    """Give the garbage collector another name after a restart."""
    starts = len(state.true[spec.environment.has_led]) + sum(call.action == "start" for call in step.calls)
    return rename_elements(step, {CLIENT: RUNS[starts - 1]})


def _read(model: Model, taken: Iterable[Transition]) -> Reading:
    reading = _UNNAMED.read(model, taken)
    return replace(reading, lasting=lambda step: replace(step, elements={spec.Client: RUNS}), placed=_name_by_run)


_UNNAMED = build_store_mapping(Ownership)
OWNERSHIP = _UNNAMED._replace(read=_read)
