"""The steps of schedulers and API servers, in the terms of models/scheduling.py.

Known of a scheduler: the pods and nodes in its cache, and the pods that may be bound. Known of the API servers: which pods are
bound or deleted. A request is answered within the step in which it is sent, so none is in flight when a scheduler starts, and
its sender knows what the answer says. Of the resources only CPUs are compared.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Transition
from kubeproof.conformance.refinement.judge import Fact
from kubeproof.conformance.systems.kubernetes.model.api import Got, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import Answered, Asked, Notification, Program, Suspended
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.conformance.systems.kubernetes.model.users import User
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Explained, Partly, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, of_store
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.scheduler.binding import Binding, Point
from kubeproof.impl.scheduler.cache import CacheState
from kubeproof.models import scheduling as spec
from kubeproof.models.logic.formulas import Symbol

UNIT = 5 * 10**8
"""Half a CPU, in nanos: no pod of the explored clusters requests less."""
UNITS_MAX = 6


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


class Schedulers(OfStore):
    """The pods as they are stored, and as each scheduler counts them. A scheduler has the number of its component."""

    specification, kinds = spec.scheduling, ("pods",)

    def lacks(self, programs: Sequence[Program]) -> list[str]:
        return [] if any(map(self.covers, programs)) else ["clusters without a scheduler"]

    def lacks_for_goals(self, programs: Sequence[Program]) -> list[str]:
        # In the specification every node exists for ever, so a pod would seem to fit on a deleted one.
        requests = [request for program in programs if isinstance(program, User) for request in program.requests]
        deletes_node = any(isinstance(each, Sent) and each.method == "DELETE" and "/nodes/" in each.url for each in requests)
        return ["nodes that are not deleted"] if deletes_node else []

    def leaves_out(self) -> list[str]:
        return ["pods that are created with a node"] if any(map(fields.node_of, self.versions("pods"))) else []

    def fixed(self) -> Elements:
        nodes = {*map(fields.name, self.versions("nodes"))}
        shares = [Share(*each) for each in product(nodes, range(UNITS_MAX), range(UNITS_MAX + 1), (True, False))]
        pods, units = [*map(fields.uid, self.versions("pods"))], [*product(nodes, range(UNITS_MAX))]
        return {spec.Pod: pods, spec.Node: [*nodes], spec.Unit: units, spec.Share: shares}

    def rigid(self, elements: Elements) -> Tuples:
        pods, shares = self.versions("pods"), elements[spec.Share]
        return {
            spec.repels: [(fields.uid(one), fields.uid(two)) for one, two in product(pods, pods) if _repel(one, two)],
            spec.has: [(share, (share.node, unit)) for share in shares for unit in range(share.first, share.end)],
            spec.node: [(share, share.node if share.exists else None) for share in shares],
            spec.share: [(division, *pair) for division in elements[spec.Division] for pair in division],
        }

    def state(self) -> Tuples:
        return {
            spec.bound: [(pod, node) for pod, write in self.last.items() if (node := fields.node_of(write.value))],
            spec.deleted: [pod for pod, write in self.last.items() if _is_withdrawn(write.new)],
        }

    def take(self, writes: Iterable[Write], step: Served) -> Explained:
        claims = frozenset(fact for body in step.sends for fact in _facts(body))
        return super().take(writes, step)._replace(given=frozenset(_facts(step.sent)), claims=claims)

    def explain(self, write: Write) -> Iterator[Proposal]:
        pod, node = fields.uid(write.value), fields.node_of(write.new)
        if _is_withdrawn(write.new):
            if write.creates or not _is_withdrawn(write.old):
                yield "delete", {"p": pod}
        elif write.old and fields.node_of(write.old) != node:
            yield "bind", {"p": pod, "n": node}

    def covers(self, program: Program) -> bool:
        return isinstance(program, SchedulerProgram)

    def explain_other(self, taken: Transition) -> Explained:
        """The step of a scheduler."""
        scheduler, before, cause, (after, sends, *_) = taken
        body = cause.body if isinstance(cause, Message) else None
        known, was, is_ = _known(scheduler, before), _at_rest(before), _at_rest(after)
        given = {*_remembered(before), *_facts(body)}
        claims = {*_remembered(after), *(fact for each in sends for fact in _facts(each.body))}
        if (binding := _sent(before)) and _is_error(body):
            given.add((spec.in_flight, (binding.uid, binding.node)))
        if (looked := _looked_for(before)) and isinstance(body, Answered):
            known[Partly(spec.in_flight, looked)] = ()
            if _is_error(body):
                given.add((spec.deleted, (looked,)))
        division = _divide(is_.scheduler.cache) if isinstance(is_, Scheduling) else ()
        if not isinstance(was, Scheduling) and isinstance(is_, Scheduling):
            listed = {pod.uid: pod.node_name for pod in is_.scheduler.cache.pods}
            known |= {spec.in_flight: (), spec.bound: listed.items(), Partly(spec.deleted): [(pod, False) for pod in listed]}
        proposals = _of_scheduler(was, is_, before, cause, after, division)
        calls = [(action, {"s": scheduler} | arguments) for action, arguments in proposals]
        return Explained.of(known, calls, _known(scheduler, after))._replace(given=frozenset(given), claims=frozenset(claims))


def _known(scheduler: int, state: Any) -> dict[Symbol | Partly, Iterable[Any]]:
    """What the local state of a scheduler determines."""
    scheduling = _at_rest(state)
    if not isinstance(scheduling, Scheduling):
        return {Partly(spec.active): [(scheduler, False)]}
    cache = scheduling.scheduler.cache
    return {
        Partly(spec.active): [(scheduler, True)],
        Partly(spec.counts, scheduler): [(scheduler, pod.uid, pod.node_name, True) for pod in cache.pods],
        Partly(spec.sees_node, scheduler): [(scheduler, node.name, True) for node in cache.nodes],
        Partly(spec.maybe_bound, scheduler): [(scheduler, pod, True) for pod in _maybe_bound(state)],
    }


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
        known = {pod.uid for pod in is_.scheduler.pods if not _is_withdrawn({**pod.object})}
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
    """The facts that a message or a request implies."""
    request = body.request if isinstance(body, Asked) else body
    if isinstance(request, Sent) and (binding := _binding(request)):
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


def _is_withdrawn(pod: Object | None) -> bool:
    """Whether a pod is absent, or is being deleted before it has a node: the API server does not bind it any more."""
    return fields.is_deleted(pod) and not fields.node_of(pod)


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


SCHEDULING = of_store(Schedulers)
