"""The steps of schedulers and API servers, in the terms of models/scheduling.py.

Known of a scheduler: the pods and nodes in its cache, and the pods that may be bound. Known of the API servers: which pods are
bound or deleted. A request is answered within the step in which it is sent, so none is in flight when a scheduler starts, and
its sender knows what the answer says. Of the resources only CPUs are compared.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Known, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.api import Api, Got, Seen, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.programs import Answered, Asked, Notification, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import STUTTER, Proposal, abstract
from kubeproof.conformance.systems.kubernetes.refinement.store import api_of
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.scheduler.binding import Binding, Point
from kubeproof.impl.scheduler.cache import CacheState
from kubeproof.models import scheduling as spec

UNIT = 5 * 10**8
"""Half a CPU, in nanos: no pod of the explored clusters requests less."""
UNITS_MAX = 6
PODS = "/registry/pods/"


class Share(NamedTuple):
    """The units of a node from `first` to `end`, if the node has so many."""

    node: str
    first: int
    end: int
    exists: bool


Division = tuple[tuple[str, Share], ...]
"""The share of each pod."""


class Pod(NamedTuple):
    """A stored pod; `node` is "" if it is not bound."""

    uid: str
    node: str


def leaves_out(model: Model) -> list[str]:
    """Why a model cannot be checked; empty if it can."""
    if not isinstance(model.system, Programs):
        return ["other systems than control-plane"]
    if not any(isinstance(each, SchedulerProgram) for each in model.system.programs):
        return ["clusters without a scheduler"]
    has_nodes = any(pod.node for pod in _pods(api_of(model.system).first).values())
    return ["pods that are created with a node"] if has_nodes else []


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """The steps of API servers and schedulers."""
    assert isinstance(model.system, Programs)
    covered = [at for at, each in enumerate(model.system.programs) if isinstance(each, Api | SchedulerProgram)]
    steps = [step for step in taken if step[0] in covered]
    mapped, initial = Map(model.system, steps), model.system.initial()
    return Reading(mapped.world, [First(mapped.known(at, initial[at]), frozenset()) for at in covered], steps, mapped.abstract)


class Map:
    """Maps the steps of these programs."""

    def __init__(self, system: Programs, steps: Iterable[Transition]) -> None:
        self._names, self._api = system.names, api_of(system)
        schedulers = [
            name for name, each in zip(system.names, system.programs, strict=True) if isinstance(each, SchedulerProgram)
        ]
        logs = {state.log for _, state, _, _ in steps if isinstance(state, Stored)}
        logs |= {step.state.log for _, _, _, step in steps if isinstance(step.state, Stored)}
        objects = [self._api.first, *(dict(changes) for log in logs for changes in log)]
        nodes = sorted({key.rpartition("/")[2] for each in objects for key in each if key.startswith("/registry/nodes/")})
        pods = [
            json.loads(data) for data in {data for each in objects for key, data in each.items() if data and key.startswith(PODS)}
        ]
        shares = [Share(*each) for each in product(nodes, range(UNITS_MAX), range(UNITS_MAX + 1), (True, False))]
        self.world = World(
            universes={
                spec.Pod: sorted({pod.uid for each in objects for pod in _pods(each).values()}),
                spec.Node: nodes,
                spec.Unit: list(product(nodes, range(UNITS_MAX))),
                spec.Share: shares,
                spec.Scheduler: schedulers,
            },
            rigid={
                spec.repels: {
                    (one["metadata"]["uid"], two["metadata"]["uid"]) for one, two in product(pods, pods) if _repel(one, two)
                },
                spec.has: {(share, (share.node, unit)) for share in shares for unit in range(share.first, share.end)},
            },
            values={spec.node: {(share,): share.node if share.exists else None for share in shares}},
        )

    # ---- states

    def known(self, component: int, state: Any) -> Known:
        """What the local state of a component determines."""
        known, name = Known(), self._names[component]
        if isinstance(state, Stored):
            stored, pods = self._stored(state), self._all_pods(state)
            _close(known, spec.bound, (), {(pod.uid, pod.node) for pod in pods if pod.node})
            _close(known, spec.deleted, (), {(pod.uid,) for pod in pods - set(stored.values())})
            return known
        scheduling = _at_rest(state)
        known.set(spec.active, (name,), isinstance(scheduling, Scheduling))
        if isinstance(scheduling, Scheduling):
            cache = scheduling.scheduler.cache
            _close(known, spec.counts, (name,), {(name, pod.uid, pod.node_name) for pod in cache.pods})
            _close(known, spec.sees_node, (name,), {(name, node.name) for node in cache.nodes})
            known.close(spec.maybe_bound, (name,), *_maybe_bound(state))
        return known

    def _stored(self, state: Stored) -> dict[str, Pod]:
        return _pods(dict(self._api.first) | {key: data for changes in state.log for key, data in changes})

    def _all_pods(self, state: Stored) -> set[Pod]:
        """The last state of each pod, also of deleted ones."""
        last: dict[str, Pod] = {}
        for objects in (self._api.first, *map(dict, state.log)):
            last |= {pod.uid: pod for pod in _pods(objects).values()}
        return set(last.values())

    # ---- steps

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification."""
        component, before, cause, (after, sends, *_) = taken
        if not isinstance(before, Stored) and self._names[component] not in self.world.universes[spec.Scheduler]:
            return abstract(STUTTER)
        body = cause.body if isinstance(cause, Message) else None
        known, then = self.known(component, before), self.known(component, after)
        given = {*_remembered(before), *_facts(body)}
        claims = {*_remembered(after), *(fact for each in sends for fact in _facts(each.body))}
        if isinstance(before, Stored):
            assert isinstance(after, Stored)
            return _abstract(known, given, self._of_api(before, after), then, claims)
        name, was, is_ = self._names[component], _at_rest(before), _at_rest(after)
        if (binding := _sent(before)) and _is_error(body):
            given.add((spec.in_flight, (binding.uid, binding.node)))
        if (looked := _looked_for(before)) and isinstance(body, Answered):
            known.close(spec.in_flight, (looked,))
            if _is_error(body):
                given.add((spec.deleted, (looked,)))
        division = _divide(is_.scheduler.cache) if isinstance(is_, Scheduling) else ()
        if not isinstance(was, Scheduling) and isinstance(is_, Scheduling):
            _close(known, spec.in_flight, (), set())
            _close(known, spec.bound, (), {(pod.uid, pod.node_name) for pod in is_.scheduler.cache.pods})
            for pod in is_.scheduler.cache.pods:
                known.set(spec.deleted, (pod.uid,), False)
        calls = [
            (action, {"s": name} | arguments) for action, arguments in _of_scheduler(was, is_, before, cause, after, division)
        ]
        return _abstract(known, given, calls, then, claims, division)

    def _of_api(self, before: Stored, after: Stored) -> Iterator[Proposal]:
        was, is_ = self._stored(before), self._stored(after)
        for key, pod in was.items():
            if key not in is_ or is_[key].uid != pod.uid:
                yield "delete", {"p": pod.uid}
            elif is_[key].node != pod.node:
                yield "bind", {"p": pod.uid, "n": is_[key].node}


def _of_scheduler(
    was: Scheduling | str, is_: Scheduling | str, before: Any, cause: Event | Message, after: Any, division: Division
) -> Iterator[Proposal]:
    """The actions that a step of the scheduler may be, in their order."""
    if not isinstance(was, Scheduling) and isinstance(is_, Scheduling):
        yield "start", {}
    if isinstance(was, Scheduling) and not isinstance(is_, Scheduling):
        yield "stop", {}
    if not isinstance(is_, Scheduling):
        return
    cache, former = is_.scheduler.cache, was.scheduler.cache if isinstance(was, Scheduling) else CacheState()
    sees, saw = ({node.name for node in each.nodes} for each in (cache, former))
    yield from (("observe_node", {"n": node}) for node in sorted(sees - saw))
    yield from (("observe_node_deletion", {"n": node}) for node in sorted(saw - sees))
    if (binding := _sent(after)) and isinstance(cause, Event):
        yield "send_binding", {"p": binding.uid, "n": binding.node}
    if isinstance(was, Scheduling):
        counts, counted = ({(pod.uid, pod.node_name) for pod in each.pods} for each in (cache, former))
        gone = {uid for uid, _ in counted} - {uid for uid, _ in counts}
        known = {pod.uid for pod in is_.scheduler.pods if not _is_withdrawn(pod.object)}
        if (binding := _sent(before)) and isinstance(cause, Message) and _has_failed(cause, binding, is_):
            yield "reject_binding", {"p": binding.uid, "n": binding.node}
        elif binding and isinstance(cause, Message) and _is_error(cause.body):
            yield "lose_binding", {"p": binding.uid, "n": binding.node}
        if (looked := _looked_for(before)) in gone:
            yield "observe_unbound", {"p": looked}
        yield from (("forget" if uid in known else "observe_deletion", {"p": uid}) for uid in sorted(gone))
        deleted = {uid for _, (uid,) in _remembered(was)}
        for uid, node in sorted(counts - counted):
            yield "assume", {"p": uid, "n": node, "d": division}
            if uid in deleted and uid in _maybe_bound(is_):  # it has read that the pod is gone, and observes its binding late
                yield from (("send_binding", {"p": uid, "n": node}), ("lose_binding", {"p": uid, "n": node}))


def _repel(one: Object, two: Object) -> bool:
    """Whether two pods must not be on the same node, by a host port or by anti-affinity."""
    keys = placement.repelling_keys(one, two, Objects()) | placement.repelling_keys(two, one, Objects())
    return HOSTNAME in keys or bool(placement.shared_ports(one, two))


def _at_rest(state: Any) -> Any:
    """The scheduler's state, before the step that it is taking if there is one."""
    return state.before if isinstance(state, Suspended) else state


def _sent(state: Any) -> Pod | None:
    """The binding whose response is awaited."""
    if isinstance(state, Suspended) and state.event.name.startswith("request") and isinstance(state.before, Scheduling):
        (_, sent), *_ = state.before.calls
        return _binding(sent)
    return None


def _looked_for(state: Any) -> str:
    """The pod that the scheduler reads to learn whether a binding without a response has worked, or ""."""
    if isinstance(state, Suspended) and state.event.name == "request" and isinstance(state.before, Scheduling):
        (number, _), *_ = state.before.calls
        task = dict(state.before.scheduler.tasks)[number]
        return task.pod.uid if isinstance(task, Binding) and task.point is Point.LOOK else ""
    return ""


def _binding(sent: Sent) -> Pod | None:
    if not sent.url.endswith("/binding"):
        return None
    body = json.loads(sent.body)
    return Pod(body["metadata"]["uid"], body["target"]["name"])


def _has_failed(message: Message, binding: Pod, after: Scheduling) -> bool:
    """Whether the scheduler learns that its binding has failed. It is still in doubt if an earlier request got no response."""
    return _is_error(message.body) and binding.uid not in _maybe_bound(after)


def _is_error(body: object) -> bool:
    return isinstance(body, Answered) and isinstance(body.answer, Got) and body.answer.code >= 300


def _maybe_bound(state: Any) -> set[str]:
    """The pods for which a binding was sent that has not definitely failed."""
    scheduler, sent = _at_rest(state).scheduler, _sent(state)
    bindings = {task.pod.uid: task for _, task in scheduler.tasks if isinstance(task, Binding)}
    counted = {pod.uid for pod in scheduler.cache.pods if pod.uid not in bindings or bindings[pod.uid].is_doubtful}
    return counted | ({sent.uid} if sent else set())


def _facts(body: Any) -> Iterator[Fact]:
    """The facts that a message implies."""
    if isinstance(body, Asked) and isinstance(body.request, Sent) and (binding := _binding(body.request)):
        yield spec.in_flight, (binding.uid, binding.node)
    if isinstance(body, Notification) and isinstance(body.change, Seen):
        yield from _deletions([body.change])


def _remembered(state: Any) -> Iterator[Fact]:
    """The deletions that a scheduler's state implies: it has still to see them, or binds a pod that it no longer counts."""
    if isinstance(at_rest := _at_rest(state), Scheduling):
        yield from _deletions(event for events in at_rest.pending for event in events)
        counted = {pod.uid for pod in at_rest.scheduler.cache.pods}
        bindings = [task.pod.uid for _, task in at_rest.scheduler.tasks if isinstance(task, Binding)]
        yield from ((spec.deleted, (uid,)) for uid in bindings if uid not in counted)


def _deletions(events: Iterable[Seen]) -> Iterator[Fact]:
    for event in events:
        value = json.loads(event.text)
        if value.get("kind") == "Pod" and (event.type == "DELETED" or _is_withdrawn(value)):
            yield spec.deleted, (value["metadata"]["uid"],)


def _is_withdrawn(pod: Mapping[str, Any]) -> bool:
    """Whether a pod is being deleted before it has a node. It counts as deleted, as the API server does not bind it any more."""
    return "deletionTimestamp" in pod["metadata"] and "nodeName" not in pod["spec"]


def _divide(cache: CacheState) -> Division:
    """Give each pod units of its node, one pod after the other."""
    sizes = {node.name: _units(node.status["allocatable"]) for node in cache.nodes}
    used: Counter[str] = Counter()
    division = []
    for pod in cache.pods:
        node, first = pod.node_name, used[pod.node_name]
        used[node] += sum(_units(each.get("resources", {}).get("requests", {})) for each in pod.spec["containers"])
        division.append((pod.uid, Share(node, first, used[node], node not in sizes or used[node] <= sizes[node])))
    return tuple(division)


def _units(amounts: Any) -> int:
    return int(parse(amounts.get("cpu", "0")).nanos // UNIT)


def _pods(objects: Mapping[str, str | None]) -> dict[str, Pod]:
    """The pods among stored objects, by their keys."""
    found = {key: json.loads(data) for key, data in objects.items() if data and key.startswith(PODS)}
    return {
        key: Pod(value["metadata"]["uid"], value["spec"].get("nodeName", ""))
        for key, value in found.items()
        if not _is_withdrawn(value)
    }


def _close(known: Known, relation: Any, beginning: tuple[Any, ...], tuples: set[tuple[Any, ...]]) -> None:
    """Record that among the tuples with this beginning, the relation holds for these only."""
    known.closed.setdefault(relation, set()).add(beginning)
    known.true.setdefault(relation, set()).update(tuples)


def _abstract(
    before: Known, given: Iterable[Fact], calls: Iterable[Proposal], after: Known, claims: Iterable[Fact], division: Division = ()
) -> Abstract:
    return Abstract(
        before,
        frozenset(given),
        tuple([Call(name, tuple(arguments.items())) for name, arguments in calls]),
        after,
        frozenset(claims),
        {spec.Division: [division]},
        {spec.share: {(division, uid): share for uid, share in division}},
    )


SCHEDULING = RefinementMap(spec.scheduling, leaves_out, read)
