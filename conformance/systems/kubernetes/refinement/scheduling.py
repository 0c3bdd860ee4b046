"""The refinement mapping from schedulers and API servers to models/scheduling/.

The specification proves that a pod is bound once, and how full a node can get. To avoid arithmetic, a node is a set of
"units", a pod takes a "share" of them, and pods fit if there is a "division" that gives each its own share. Here a share has
a range of each resource that its pod requests. Two ranges overlap only if one has the start of the other, so these starts are the
only units. A node is identified by name, and has the most of each resource that it ever has. While it is absent, it excludes all
pods.

From a scheduler's state the mapping (see abstraction.py) reads the cached pods and nodes, the pods that may be bound, and which
others are queued or parked as unschedulable. From the API servers it reads which pods are bound or deleted, and which nodes
exist. A request gets its response within the step that sends it, so none is in flight when a scheduler starts.
"""

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Transition
from kubeproof.conformance.refinement.judge import Fact
from kubeproof.conformance.systems.kubernetes.model.api import Got, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.programs import Answered, Asked, Notification, Program, Suspended
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.amounts import Amounts, parse_amounts, take_maxima
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.store import ApiServerStep, StoreAbstraction, build_store_mapping
from kubeproof.conformance.systems.kubernetes.rules import placement
from kubeproof.conformance.systems.kubernetes.rules.pools import sum_pod_requests
from kubeproof.impl.scheduler.binding import Binding, Point
from kubeproof.impl.scheduler.cache import CacheState
from kubeproof.models import scheduling as spec
from kubeproof.models.logic.formulas import Symbol

WAKING = ("observe_node", "observe_labels", "forget", "observe_deletion")
"""These actions can queue all parked pods."""


class Range(NamedTuple):
    """The part of a resource from `first` to `end`, in billionths."""

    resource: str
    first: int
    end: int


class Share(NamedTuple):
    """What a pod takes of a node."""

    node: str
    ranges: tuple[Range, ...]

    def has(self, node: str, resource: str, unit: int) -> bool:
        """Whether a unit is in one of the ranges."""
        return node == self.node and any(part.resource == resource and part.first <= unit < part.end for part in self.ranges)


NO_SHARE = Share("", ())
"""It belongs to no node."""
Division = tuple[tuple[str, Share], ...]
"""The share of each pod that has one."""
Excluded = set[tuple[str, str]]
"""Each node with each pod that it does not suit."""


class Pod(NamedTuple):
    """A stored pod; `node` is "" if it is not bound."""

    uid: str
    node: str


class _Queue(NamedTuple):
    """The pods for which a scheduler has yet to find a node, and those of them that it has queued or parked."""

    waiting: set[str]
    queued: set[str]
    parked: set[str]


class Schedulers(StoreAbstraction):
    """The pods as they are stored, and as each scheduler counts them. A scheduler has the number of its component."""

    specification = spec.scheduling
    kinds = ("pods", "nodes")
    _sender: int | None = None

    def list_uncovered_components(self, programs: Sequence[Program]) -> list[str]:
        return [] if any(map(self.covers, programs)) else ["clusters without a scheduler"]

    def list_uncovered(self) -> list[str]:
        return ["pods that are created with a node"] if any(map(fields.node_of, self.list_versions("pods"))) else []

    def list_fixed_elements(self) -> Elements:
        """Return all elements. There is a division for each way to place some pods, so that "it fits nowhere" covers them all."""
        nodes = [*self._sizes]
        placements = product([*nodes, ""], repeat=len(self._requests))
        divisions = [
            self._divide(dict(zip(self._requests, chosen_nodes, strict=True)), self._sizes) for chosen_nodes in placements
        ]
        shares = sorted({share for division in divisions for _, share in division})
        return {
            spec.Pod: [*self._requests],
            spec.Node: nodes,
            spec.Unit: sorted({(share.node, part.resource, part.first) for share in shares for part in share.ranges}),
            spec.Share: [NO_SHARE, *shares],
            spec.Division: divisions,
        }

    def compute_rigid(self, elements: Elements) -> Tuples:
        pods = self.list_versions("pods")
        shares = elements[spec.Share]
        return {
            spec.repels: [(fields.uid(one), fields.uid(two)) for one, two in product(pods, pods) if _repel(one, two)],
            spec.by_namespace: (),
            spec.starts_behind: (),
            spec.has: [(share, unit) for share in shares for unit in elements[spec.Unit] if share.has(*unit)],
            spec.node: [(share, share.node) for share in shares],
            spec.share: [
                (division, pod, dict(division).get(pod, NO_SHARE))
                for division in elements[spec.Division]
                for pod in self._requests
            ],
        }

    def compute_state(self) -> Tuples:
        """Return the stored pods and nodes.

        In the specification a pod is pending from the start. So it is left unknown whether one that is not yet created is
        deleted.
        """
        pods = self.get_latest_writes("pods")
        return {
            spec.available: [
                fields.name(write.value)
                for write in self.get_latest_writes("nodes").values()
                if self._has_full_capacity(write.new)
            ],
            spec.excludes: self._find_excluded(write.new for write in self.get_latest_writes("nodes").values()),
            spec.bound: [(pod, node) for pod, write in pods.items() if (node := fields.node_of(write.value))],
            PartialRelation(spec.deleted): [(pod, _is_withdrawn(write.new)) for pod, write in pods.items()],
        }

    def take(self, writes: Iterable[Write], step: ApiServerStep) -> MappedStep:
        self._uncreated = self._requests.keys() - self.last.keys()
        self._sender = step.sender
        claims = frozenset(fact for body in step.sends for fact in _derive_facts(body))
        return super().take(writes, step)._replace(given=frozenset(_derive_request(step.sender, step.sent)), claims=claims)

    def get_prior_facts(self) -> Tuples:
        return {PartialRelation(spec.deleted): [(pod, False) for pod in self._uncreated]}

    def explain(self, write: Write) -> Iterator[Proposal]:
        pod = fields.uid(write.value)
        node = fields.node_of(write.new)
        if write.kind == "nodes":
            yield from _explain_labels("relabel", self._find_excluded([write.old]), self._find_excluded([write.new]))
            if self._has_full_capacity(write.new) != self._has_full_capacity(write.old):
                yield "add_node" if self._has_full_capacity(write.new) else "delete_node", {"n": fields.name(write.value)}
        elif _is_withdrawn(write.new):
            if write.creates or not _is_withdrawn(write.old):
                yield "delete", {"p": pod}
        elif write.old and fields.node_of(write.old) != node:
            yield "bind", {"s": self._sender, "p": pod, "n": node}

    def covers(self, program: Program) -> bool:
        return isinstance(program, SchedulerProgram)

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of a scheduler by comparing its local states before and after."""
        scheduler, before, cause, (after, sends, *_) = taken
        body = cause.body if isinstance(cause, Message) else None
        old_state = _get_state_between_steps(before)
        new_state = _get_state_between_steps(after)
        old = self._read_queue(old_state)
        new = self._read_queue(new_state)
        known = _describe_scheduler(scheduler, before, old, self._read_excluded(old_state))
        given = {*_derive_known_facts(before), *_derive_facts(body)}
        claims = {*_derive_known_facts(after), *(fact for message in sends for fact in _derive_request(scheduler, message.body))}
        if (binding := _find_awaited_binding(before)) and _is_error(body):
            given.add((spec.in_flight, (scheduler, *binding)))
            if binding.uid not in _find_possibly_bound(old_state):  # It is the first request.
                known[PartialRelation(spec.bound_by)] = [(scheduler, binding.uid, False)]
        if (looked_up_pod := _find_looked_up_pod(before)) and isinstance(body, Answered):
            known[PartialRelation(spec.in_flight)] = [(scheduler, looked_up_pod, node, False) for node in self._sizes]
            if _is_error(body):
                given.add((spec.deleted, (looked_up_pod,)))
        division = self._divide_cache(new_state.scheduler.cache) if isinstance(new_state, Scheduling) else ()
        if not isinstance(old_state, Scheduling) and isinstance(new_state, Scheduling):
            listed = {pod.uid: pod.node_name for pod in new_state.scheduler.cache.pods}
            present = [(pod, False) for pod in (*listed, *new.waiting)]
            known |= {
                spec.in_flight: (),
                spec.excludes: self._read_excluded(new_state),
                spec.bound: listed.items(),
                PartialRelation(spec.deleted): present,
            }
        proposals = [*_explain_scheduler_step(old_state, new_state, before, cause, after, division)]
        if isinstance(old_state, Scheduling) and isinstance(new_state, Scheduling):
            proposals += _explain_labels("observe_labels", self._read_excluded(old_state), self._read_excluded(new_state))
        proposals += _explain_queue(old, new, proposals)
        calls = [(action, {"s": scheduler} | arguments) for action, arguments in proposals]
        explained = MappedStep.of(known, calls, _describe_scheduler(scheduler, after, new, self._read_excluded(new_state)))
        return explained._replace(given=frozenset(given), claims=frozenset(claims))

    @cached_property
    def _pods(self) -> dict[str, Object]:
        return {fields.uid(pod): pod for pod in self.list_versions("pods")}

    @cached_property
    def _requests(self) -> dict[str, Amounts]:
        return {uid: sum_pod_requests(pod) for uid, pod in self._pods.items()}

    @cached_property
    def _sizes(self) -> dict[str, Amounts]:
        """The most of each resource that each node ever has."""
        sizes: dict[str, Amounts] = {}
        for node in self.list_versions("nodes"):
            sizes[fields.name(node)] = take_maxima(sizes.get(fields.name(node), {}), _measure(node))
        return sizes

    def _has_full_capacity(self, node: Mapping[str, Any] | None) -> bool:
        """Whether a node exists, with all the units that it ever has."""
        return node is not None and _measure(node) == self._sizes[node["metadata"]["name"]]

    def _find_excluded(self, nodes: Iterable[Object | None]) -> Excluded:
        pairs = product(filter(None, nodes), self._pods.items())
        suited = {(fields.name(node), uid) for node, (uid, pod) in pairs if placement.suits_pod(node, pod)}
        return {*product(self._sizes, self._pods)} - suited

    def _read_excluded(self, state: Scheduling | str) -> Excluded:
        nodes = state.scheduler.cache.nodes if isinstance(state, Scheduling) else ()
        return self._find_excluded({**node.object} for node in nodes)

    def _read_queue(self, state: Scheduling | str) -> _Queue:
        """Return a scheduler's queue. A pod may be parked for the units that a node lacks for now; then it counts as queued."""
        if not isinstance(state, Scheduling):
            return _Queue(set(), set(), set())
        scheduler = state.scheduler
        waiting = {pod.uid for pod in scheduler.pods if not pod.node_name and not fields.is_deleted({**pod.object})}
        waiting -= {pod.uid for pod in scheduler.cache.pods}
        kept = {entry.pod.uid for subqueue in scheduler.queue for entry in subqueue} & waiting
        parked = set()
        if all(self._has_full_capacity(node.object) for node in scheduler.cache.nodes):
            parked = {entry.pod.uid for entry in scheduler.queue.rejected} & waiting
        return _Queue(waiting, kept - parked, parked)

    def _divide_cache(self, cache: CacheState) -> Division:
        """Divide the nodes as they are cached. A deleted one keeps its pods."""
        sizes = self._sizes | {node.name: _measure(node.object) for node in cache.nodes}
        return self._divide({pod.uid: pod.node_name for pod in cache.pods}, sizes)

    def _divide(self, nodes: Mapping[str, str], sizes: Mapping[str, Amounts]) -> Division:
        """Give each pod in turn a share of its node, if enough units are left."""
        used: Counter[tuple[str, str]] = Counter()
        division = []
        for pod, node in sorted(nodes.items()):
            requests = {resource: amount for resource, amount in sorted(self._requests[pod].items()) if amount}
            ranges = [Range(name, used[node, name], used[node, name] + amount) for name, amount in requests.items()]
            if node in sizes and all(part.end <= sizes[node].get(part.resource, 0) for part in ranges):
                used.update({(node, resource): amount for resource, amount in requests.items()})
                division.append((pod, Share(node, tuple(ranges))))
        return tuple(division)


def _explain_labels(action: str, old: Excluded, new: Excluded) -> list[Proposal]:
    return [(action, {"n": node, "p": pod, "is_excluded": (node, pod) in new}) for node, pod in sorted(old ^ new)]


def _explain_queue(old: _Queue, new: _Queue, earlier: Sequence[Proposal]) -> list[Proposal]:
    """Return what happens to the queue after the other actions of a step. A pod that an event leaves parked must fit nowhere."""
    actions = {action for action, _ in earlier}
    queued = set() if "start" in actions else new.queued - old.queued
    parked = new.parked - old.parked if actions.isdisjoint(WAKING) else new.parked
    return [
        *[("enqueue", {"p": pod}) for pod in sorted(queued)],
        *[(action, {"p": pod}) for pod in sorted(parked) for action in ("reject_pod", "park")],
    ]


def _describe_scheduler(
    scheduler: int, state: Any, queue: _Queue, excluded: Excluded
) -> dict[Symbol | PartialRelation, Iterable[Any]]:
    """Return the relations that the local state of a scheduler determines."""
    scheduling = _get_state_between_steps(state)
    if not isinstance(scheduling, Scheduling):
        return {PartialRelation(spec.active): [(scheduler, False)]}
    cache = scheduling.scheduler.cache
    return {
        PartialRelation(spec.active): [(scheduler, True)],
        PartialRelation(spec.has_missed): [(scheduler, False)],
        PartialRelation(spec.counts, scheduler): [(scheduler, pod.uid, pod.node_name, True) for pod in cache.pods],
        PartialRelation(spec.sees_pod, scheduler): [(scheduler, *pod, True) for pod in _find_observed(scheduling)],
        PartialRelation(spec.sees_excluded, scheduler): [(scheduler, node, pod, True) for node, pod in excluded],
        PartialRelation(spec.sees_node, scheduler): [(scheduler, node.name, True) for node in cache.nodes],
        PartialRelation(spec.maybe_bound, scheduler): [(scheduler, pod, True) for pod in _find_possibly_bound(state)],
        PartialRelation(spec.queued): [(scheduler, pod, pod in queue.queued) for pod in queue.waiting],
        PartialRelation(spec.parked): [(scheduler, pod, pod in queue.parked) for pod in queue.waiting],
    }


def _explain_scheduler_step(
    old_state: Scheduling | str, new_state: Scheduling | str, before: Any, cause: Event | Message, after: Any, division: Division
) -> Iterator[Proposal]:
    """Yield the actions of a scheduler's step, apart from those of its queue."""
    if not isinstance(old_state, Scheduling) and isinstance(new_state, Scheduling):
        yield "start", {}
    if isinstance(old_state, Scheduling) and not isinstance(new_state, Scheduling):
        yield "stop", {}
    if not isinstance(new_state, Scheduling):
        return
    cache = new_state.scheduler.cache
    old_cache = old_state.scheduler.cache if isinstance(old_state, Scheduling) else CacheState()
    new_nodes = {cached.name for cached in cache.nodes}
    old_nodes = {cached.name for cached in old_cache.nodes}
    for node in sorted(new_nodes - old_nodes):
        yield "observe_node", {"n": node}
    for node in sorted(old_nodes - new_nodes):
        yield "observe_node_deletion", {"n": node}
    if (binding := _find_awaited_binding(after)) and isinstance(cause, Event):
        yield "send_binding", {"p": binding.uid, "n": binding.node}
    if isinstance(old_state, Scheduling):
        new_pods = {(pod.uid, pod.node_name) for pod in cache.pods}
        old_pods = {(pod.uid, pod.node_name) for pod in old_cache.pods}
        dropped = {uid for uid, _ in old_pods} - {uid for uid, _ in new_pods}
        known = {pod.uid for pod in new_state.scheduler.pods if not _is_withdrawn({**pod.object})}
        if (binding := _find_awaited_binding(before)) and isinstance(cause, Message) and _has_failed(cause, binding, new_state):
            yield "reject_binding", {"p": binding.uid, "n": binding.node}
        elif binding and isinstance(cause, Message) and _is_error(cause.body):
            yield "lose_binding", {"p": binding.uid, "n": binding.node}
        if (looked_up_pod := _find_looked_up_pod(before)) in dropped:
            yield "observe_unbound", {"p": looked_up_pod}
        for uid in sorted(dropped):
            yield "forget" if uid in known else "observe_deletion", {"p": uid}
        for uid, node in sorted(_find_observed(new_state) - _find_observed(old_state)):
            yield "observe_pod", {"p": uid, "n": node, "is_there": True}
        for uid, node in sorted(new_pods - old_pods - _find_observed(new_state)):
            yield "assume", {"p": uid, "n": node, "d": division}


def _find_observed(state: Scheduling) -> set[Pod]:
    """Return the bound pods of the scheduler's informer, with which its cache has to agree."""
    return {Pod(pod.uid, pod.node_name) for pod in state.scheduler.pods if pod.node_name}


def _repel(one: Object, two: Object) -> bool:
    """Whether two pods must not be on the same node, by a host port or by anti-affinity."""
    keys = placement.find_anti_affinity_keys(one, two, Objects()) | placement.find_anti_affinity_keys(two, one, Objects())
    return HOSTNAME in keys or bool(placement.find_shared_ports(one, two))


def _get_state_between_steps(state: Any) -> Any:
    """Return the scheduler's state, or if it is in the middle of a step, its state before that step."""
    return state.before if isinstance(state, Suspended) else state


def _find_awaited_binding(state: Any) -> Pod | None:
    """Return the binding whose response the scheduler is waiting for."""
    if isinstance(state, Suspended) and state.event.name.startswith("request") and isinstance(state.before, Scheduling):
        (_, sent), *_ = state.before.calls
        return _parse_binding(sent)
    return None


def _find_looked_up_pod(state: Any) -> str:
    """Return the pod that the scheduler is reading to learn whether a binding without a response has worked, or ""."""
    if isinstance(state, Suspended) and state.event.name == "request" and isinstance(state.before, Scheduling):
        (number, _), *_ = state.before.calls
        task = dict(state.before.scheduler.tasks)[number]
        return task.pod.uid if isinstance(task, Binding) and task.point is Point.LOOK else ""
    return ""


def _parse_binding(sent: Sent) -> Pod | None:
    if not sent.url.endswith("/binding"):
        return None
    body = json.loads(sent.body)
    return Pod(body["metadata"]["uid"], body["target"]["name"])


def _has_failed(message: Message, binding: Pod, after: Scheduling) -> bool:
    """Whether the scheduler learns that its binding has failed. It is still in doubt if an earlier request got no response."""
    return _is_error(message.body) and binding.uid not in _find_possibly_bound(after)


def _is_error(body: object) -> bool:
    return isinstance(body, Answered) and isinstance(body.answer, Got) and body.answer.code >= 300


def _find_possibly_bound(state: Any) -> set[str]:
    """Return the pods that are observed on a node, or for which a binding was sent that has not definitely failed."""
    scheduler = _get_state_between_steps(state).scheduler
    sent = _find_awaited_binding(state)
    bindings = {task.pod.uid: task for _, task in scheduler.tasks if isinstance(task, Binding)}
    counted = {pod.uid for pod in scheduler.cache.pods if pod.uid not in bindings or bindings[pod.uid].is_doubtful}
    return counted | {pod.uid for pod in _find_observed(_get_state_between_steps(state))} | ({sent.uid} if sent else set())


def _derive_request(sender: int | None, body: Any) -> Iterator[Fact]:
    """Yield that a binding is in flight, if a message or a request is one."""
    request = body.request if isinstance(body, Asked) else body
    if isinstance(request, Sent) and (binding := _parse_binding(request)):
        yield spec.in_flight, (sender, *binding)


def _derive_facts(body: Any) -> Iterator[Fact]:
    """Yield the facts that a message implies."""
    if isinstance(body, Notification) and isinstance(body.change, Seen):
        yield from _derive_from_events([body.change])


def _derive_known_facts(state: Any) -> Iterator[Fact]:
    """Yield the facts that a scheduler's state implies: pending watch events, and pods that it binds but no longer caches."""
    if isinstance(scheduling := _get_state_between_steps(state), Scheduling):
        yield from _derive_from_events(event for events in scheduling.pending for event in events)
        counted = {pod.uid for pod in scheduling.scheduler.cache.pods}
        bindings = [task.pod.uid for _, task in scheduling.scheduler.tasks if isinstance(task, Binding)]
        yield from ((spec.deleted, (uid,)) for uid in bindings if uid not in counted)


def _derive_from_events(events: Iterable[Seen]) -> Iterator[Fact]:
    for event in events:
        value = json.loads(event.text)
        if value.get("kind") == "Pod" and (event.type == "DELETED" or _is_withdrawn(value)):
            yield spec.deleted, (fields.uid(value),)
        if value.get("kind") == "Pod" and fields.node_of(value):
            yield spec.bound, (fields.uid(value), fields.node_of(value))


def _is_withdrawn(pod: Object | None) -> bool:
    """Whether a pod is absent, or is being deleted before it has a node: the API server does not bind it any more."""
    return fields.is_deleted(pod) and not fields.node_of(pod)


def _measure(node: Mapping[str, Any]) -> Amounts:
    return parse_amounts(node["status"]["allocatable"])


SCHEDULING = build_store_mapping(Schedulers)
