"""The refinement mapping from the ReplicaSet controller to models/replica_set.

The specification has controllers with a work queue, a lagging informer cache and expectations, which reach their
replicas. There are two mappings (see abstraction.py). `ReplicaSetWrites` observes only writes, and serves `kubeproof
conform` for a real controller. `ReplicaSetController` also reads the local state of an explored controller: its cache, its
queue, and the writes that it waits for. Its cache plus its pending watch events also give the stored objects.

Pods are identified by name, which the explored clusters do not reuse. A step omits the pods that were deleted and have left the
cache, since no guard counts them.
"""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import lru_cache
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Message, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract
from kubeproof.conformance.refinement.maps import Reading
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.programs import Answered, Asked, Notification, Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_active, is_deleted, name, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
    rename_elements,
)
from kubeproof.conformance.systems.kubernetes.refinement.store import ApiServerStep, StoreAbstraction, build_store_mapping
from kubeproof.models.logic import Relation, Structure
from kubeproof.models.replica_set import state as spec

CONTROLLER = "controller"
RUNS = CONTROLLER, "restarted controller"
"""The processes along a path with one crash. A single step calls its own process CONTROLLER."""
AGENT = "replicaset-controller"
NEW = "the new pod"
"""The pod of a creation in flight. It has no name before the API server has generated one."""
NO_REQUESTS: Tuples = {spec.creating: (), spec.deleting: ()}
"""A request is served within the step that sends it."""


class _StoredPods(StoreAbstraction):
    """The active pods that the ReplicaSet controls, and its replicas."""

    specification = spec.replica_set
    kinds = ("replicasets", "pods")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._replicas = 0
        self._is_present: dict[str, bool] = {}

    def compute_state(self) -> Tuples:
        return {
            **NO_REQUESTS,
            spec.created: self._is_present,
            spec.removed: [pod for pod, is_present in self._is_present.items() if not is_present],
            spec.wanted: range(self._replicas),
        }

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "replicasets":
            old = self._replicas
            self._replicas = at(write.new, "spec", "replicas") or 0
            yield from explain_scaling(old, self._replicas)
        elif _is_own(write.old) != _is_own(write.new):
            pod = name(write.value)
            self._is_present[pod] = _is_own(write.new)
            if _is_own(write.new):
                yield from self.explain_request("create", "apply_creation", pod)
            elif write.actor == AGENT:
                yield from self.explain_request("delete_surplus", "apply_deletion", pod)
            else:
                yield "evict", {"p": pod}

    def explain_request(self, decision: str, effect: str, pod: str) -> list[Proposal]:
        """Return the actions of a write of the controller, which is the `effect` of a `decision`."""
        raise NotImplementedError


class ReplicaSetWrites(_StoredPods):
    """For a controller of which only the writes are observable, such as a real one.

    Each write is explained as that of a leader which has just listed the given objects. So only the counts in the guards bind the
    controller. Its queue and its expectations do not.
    """

    def compute_state(self) -> Tuples:
        return {**super().compute_state(), spec.leads: ()}

    def explain_request(self, decision: str, effect: str, pod: str) -> list[Proposal]:
        return wrap_in_new_leader((decision, {"p": pod}), (effect, {"p": pod}))


class ReplicaSetController(_StoredPods):
    """For an explored controller. It decides in the step that sends a request, and the API servers apply or reject that."""

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._in_flight: Tuples = {}
        versions = [write.new for write in writes if write.kind == "replicasets"]
        if any(map(is_deleted, versions)):
            raise InvalidInput("--refines", None, "the specification replica_set does not cover the deletion of a ReplicaSet")

    def list_uncovered_components(self, programs: Sequence[Program]) -> list[str]:
        return [] if sum(map(self.covers, programs)) == 1 else ["clusters without one process of the ReplicaSet controller alone"]

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and program.controller_names == [AGENT]

    def list_uncovered(self) -> list[str]:
        if len({*map(uid, self.list_versions("replicasets"))}) != 1:
            return ["clusters without exactly one ReplicaSet at the start"]
        return ["pods that a ReplicaSet may adopt"] if self.list_versions("pods") else []

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [NEW], spec.Controller: [CONTROLLER]}

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        self._in_flight = {}
        proposals = [*super().follow(writes, step)]
        yield from proposals
        if not proposals and step.sent and (pod := _find_requested_pod(step.sent)):
            self._in_flight = {spec.creating if pod == NEW else spec.deleting: [pod]}
            yield "reject" if pod == NEW else "reject_deletion", {"p": pod}

    def explain_request(self, decision: str, effect: str, pod: str) -> list[Proposal]:
        self._in_flight = {spec.creating if decision == "create" else spec.deleting: [pod]}
        return [(effect, {"p": pod})]

    def get_prior_facts(self) -> Tuples:
        return self._in_flight

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of the controller by comparing its local states before and after."""
        _, before, cause, (after, sends, *_) = taken
        body = cause.body if isinstance(cause, Message) else None
        if isinstance(body, Notification):
            return STUTTER
        if isinstance(body, Answered) and isinstance(before, Suspended):
            before = before._replace(answers=(*before.answers, body))
        old = _read_controller(before)
        new = _read_controller(after)
        if new is None:
            stop: list[Proposal] = [] if old is None else [("stop", {})]
            return _explain({spec.leads: [CONTROLLER] if stop else []}, stop, {spec.leads: ()})
        if old is None:
            known = {**_describe_store(new, new.cached | new.upcoming), spec.leads: ()}
            return _explain(known, [("start", {})], _describe_controller(new, new.cached))
        requests = [message.body.request for message in sends if isinstance(message.body, Asked)]
        requested = [pod for request in requests if isinstance(request, Sent) and (pod := _find_requested_pod(request))]
        return _explain_leader(old, new, requested)


class _Controller(NamedTuple):
    """The active pods and the replicas in a controller's cache and in the store, its own writes, and whether its key is queued.

    `upcoming` are the pods that its watch has yet to add.
    """

    cached: Set[str]
    upcoming: Set[str]
    stored: Set[str]
    cached_replicas: int
    stored_replicas: int
    written: Set[str]
    is_queued: bool


@lru_cache(1 << 12)
def _read_controller(state: Any) -> _Controller | None:
    """Summarize a controller's local state, or return None if it does not run.

    During a sync the key counts as queued, and the responses so far add to its writes.
    """
    managing = state.before if isinstance(state, Suspended) else state
    assert isinstance(managing, Managing)
    if managing.workers is None:
        return None
    cache = {resource.plural: [json.loads(text) for _, text in objects] for resource, objects in managing.workers.view}
    cached = {name(pod) for pod in cache.get("pods", ()) if _is_own(pod)}
    cached_replicas = sum(replica_set["spec"]["replicas"] for replica_set in cache.get("replicasets", ()))
    stored = {*cached}
    added = set()
    stored_replicas = cached_replicas
    for event in (event for events in managing.pending for event in events):
        value = json.loads(event.text)
        if value.get("kind") == "ReplicaSet":
            stored_replicas = value["spec"]["replicas"]
        elif value.get("kind") == "Pod" and event.type != "DELETED" and _is_own(value):
            stored.add(name(value))
            added.add(name(value))
        elif value.get("kind") == "Pod":
            stored.discard(name(value))
    (worker,) = managing.workers.workers
    written = {write.key.name for _, writes in worker.written for write in writes}
    if isinstance(state, Suspended):
        responses = [reply.answer.body for reply in state.answers if isinstance(reply.answer, Got)]
        written |= {name(response) for response in responses if response.get("kind") == "Pod"}
    is_queued = bool(worker.queue.due or worker.queue.waiting)
    return _Controller(cached, added - cached, stored, cached_replicas, stored_replicas, written, is_queued)


def _explain_leader(old: _Controller, new: _Controller, requested: Sequence[str]) -> MappedStep:
    """Return a step of a running controller, which sends requests about some pods."""
    pods = old.cached | old.upcoming | new.cached | new.upcoming
    # A pod that is neither cached nor upcoming is history: its removal was delivered. It must not come back.
    delivered = pods - old.upcoming
    missed = old.upcoming - new.upcoming - new.cached
    proposals: list[Proposal] = [
        *[("observe", {"p": pod}) for pod in sorted(old.upcoming & new.cached)],
        *[("observe_removal", {"p": pod}) for pod in sorted(old.cached - new.cached - new.upcoming)],
        *[("relist", {"p": pod, "is_created": True, "is_removed": True}) for pod in sorted(missed)],
        *[("expire", {"p": pod}) for pod in sorted(missed & old.written)],
        *explain_cached_spec(old.cached_replicas, new.cached_replicas, new.stored_replicas),
        *[("create" if pod == NEW else "delete_surplus", {"p": pod}) for pod in requested],
    ]
    if not proposals and old.is_queued != new.is_queued:
        proposals.append(("enqueue" if new.is_queued else "done", {}))
    before = {**_describe_store(new, pods), **_describe_controller(old, delivered)}
    sent = new._replace(written=new.written | {*requested}, upcoming=new.upcoming | {NEW})
    return _explain(before, proposals, _describe_controller(sent, pods - new.upcoming))


def explain_scaling(old: int, new: int) -> list[Proposal]:
    """Return the actions by which the stored replicas change from `old` to `new`."""
    return [("scale_up" if old < new else "scale_down", {"x": replica}) for replica in range(min(old, new), max(old, new))]


def explain_cached_spec(old: int, new: int, stored: int) -> Iterator[Proposal]:
    """Yield the actions by which the cached replicas change from `old` to `new`."""
    for replica in range(min(old, new), max(old, new)):
        is_current = (replica < new) == (replica < stored)
        yield "observe_spec" if is_current else "observe_outdated_spec", {"x": replica, "is_wanted": replica < new}


def _describe_store(controller: _Controller, pods: Set[str]) -> Tuples:
    return {
        **NO_REQUESTS,
        spec.created: pods,
        spec.removed: pods - controller.stored,
        spec.wanted: range(controller.stored_replicas),
    }


def _describe_controller(controller: _Controller, delivered: Set[str]) -> Tuples:
    created = controller.written & controller.upcoming
    deleted = controller.written & controller.cached
    return {
        spec.leads: [CONTROLLER],
        **_describe_sets(CONTROLLER, {spec.sees: delivered, spec.sees_removed: delivered - controller.cached}),
        **describe_memory(CONTROLLER, controller.cached_replicas, created, deleted, is_queued=controller.is_queued),
    }


def describe_memory(process: str, replicas: int, created: Collection[str], deleted: Iterable[str], *, is_queued: bool) -> Tuples:
    """Return the cached replicas of a process, its queue, and that it expects just these creations and deletions."""
    return {
        PartialRelation(spec.queued): [(process, is_queued)],
        spec.expected: [(process, len(created))],
        **_describe_sets(process, {spec.sees_wanted: range(replicas), spec.expects: created, spec.expects_removal: deleted}),
    }


def _describe_sets(process: str, members: Mapping[Relation, Iterable[object]]) -> Tuples:
    return {PartialRelation(relation, process): [(process, each, True) for each in some] for relation, some in members.items()}


def assign_to(process: str, proposals: Iterable[Proposal]) -> list[Proposal]:
    """Return the actions as those of a process."""
    return [(action, {"c": process} | arguments) for action, arguments in proposals]


def _explain(before: Tuples, proposals: Iterable[Proposal], after: Tuples) -> MappedStep:
    return MappedStep.of(before, assign_to(CONTROLLER, proposals), after)


def _find_requested_pod(sent: Sent) -> str | None:
    """Return the pod that a request of the controller creates or deletes."""
    _, is_of_pods, pod = sent.url.partition("?")[0].partition("/pods")
    if not is_of_pods or not sent.agent.endswith(AGENT):
        return None
    return {"POST": NEW, "DELETE": pod.removeprefix("/")}.get(sent.method)


def wrap_in_new_leader(*proposals: Proposal) -> list[Proposal]:
    """Return the actions as those of a new leader, which starts just before them and stops right after."""
    return assign_to(CONTROLLER, [("start", {}), *proposals, ("stop", {})])


def _is_own(pod: Object | None) -> bool:
    is_controlled = any(owner["kind"] == "ReplicaSet" and owner.get("controller") for owner in owners(pod))
    return pod is not None and is_controlled and is_active(pod)


def _give_lasting_names(step: Abstract, state: Structure) -> Abstract:
    """Name the process by its run, and a requested pod as the API servers will. They generate names in ascending order."""
    actions = {call.action for call in step.calls}
    starts = len(state.true[spec.has_led]) + ("start" in actions)
    names = {CONTROLLER: RUNS[starts - 1]}
    if "create" in actions:
        unused = [pod for pod in state.universes[spec.Pod] if pod != NEW and (pod,) not in state.true[spec.created]]
        names[NEW] = min(unused, default=NEW)
    return rename_elements(step, names)


def _read(model: Model, taken: Iterable[Transition]) -> Reading:
    reading = _UNNAMED.read(model, taken)
    return replace(reading, lasting=lambda step: replace(step, elements={spec.Controller: RUNS}), placed=_give_lasting_names)


_UNNAMED = build_store_mapping(ReplicaSetController)
REPLICA_SET = _UNNAMED._replace(read=_read)
