"""The refinement mapping from the nodes and pods of the failover model to models/taint_eviction, under every fault.

It checks that each new taint and each eviction is justified when a leader decides on it, and that a late one was in flight. In
this model both controllers decide on current caches, and a sync lasts until its timers have fired. So a step starts without
timers, and first delivers the objects that it decides on. Scripts check the times and the rates (../scripted/taint_eviction.py).
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from fractions import Fraction
from functools import cache
from http import HTTPStatus
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import EVICTION, MANAGER, NODE_MONITOR, Task
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTAGES, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import has, is_deleted, taints
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.taint_eviction import CONTROLLER, read_toleration
from kubeproof.models.logic import Hypothesis
from kubeproof.models.taint_eviction import state as spec

SUCCESSOR = "successor"
NO_NODE = ""
ZONE = "zone"


class _PlacedPod(NamedTuple):
    """An element of the sort Pod, with all that is rigid about it."""

    uid: str
    name: str
    node: str = NO_NODE
    tolerates: bool = False
    toleration_s: int = 0


@cache
def _place(pod: Item) -> _PlacedPod:
    seconds = read_toleration(pod.value)
    return _PlacedPod(pod.uid, pod.name, pod.node, seconds is None, seconds or 0)


class _Order(NamedTuple):
    """A request in flight: the eviction of a `target`, or else a taint. `key` is that of the object which it writes."""

    key: str
    sender: str
    attempt: int
    target: _PlacedPod | None

    @property
    def contents(self) -> dict[str, object]:
        if self.target is None:
            return {"c": self.sender, "n": _get_name(self.key)}
        return {"a": self.attempt, "c": self.sender, "p": self.target}


class _StoredNodes(NamedTuple):
    """The nodes and pods of a state. A node that is connected again counts as lost until it is ready."""

    lost: set[str]
    ready: set[str]
    tainted: set[str]
    bound: set[_PlacedPod]

    @classmethod
    def of(cls, state: State) -> _StoredNodes:
        nodes = select_collection(state.items, "nodes")
        ready = {node.name for node in nodes if _is_ready(node)}
        unreachable = {outage.name for outage in select_collection(state.items, OUTAGES)}
        return cls(
            unreachable | ({node.name for node in nodes} - ready),
            ready,
            {node.name for node in nodes if taints(node.value, "NoExecute")},
            {_place(pod) for pod in select_collection(state.items, "pods") if not is_deleted(pod.value)},
        )

    def describe(self) -> Tuples:
        return {spec.lost: {*self.lost}, spec.ready: {*self.ready}, spec.tainted: {*self.tainted}, spec.bound: {*self.bound}}


@cache
def _is_ready(node: Item) -> bool:
    return has(node.value, "Ready")


def _get_name(key: str) -> str:
    return key.partition("/")[2]


@cache
def _is_order(task: Task, request: Item) -> bool:
    """Whether a request is an eviction, or writes a taint NoExecute."""
    if task.kind == EVICTION:
        return bool(request.value["method"] == "DELETE")
    return task.kind == NODE_MONITOR and request.value["method"] == "PATCH" and bool(taints(request.value["body"], "NoExecute"))


def _select_orders(delay: Delay) -> Iterator[Item]:
    """Yield the requests of a delay that are decided. A taint is not, while the node has yet to be declared unreachable."""
    undeclared = set()
    for request in delay.items if delay.is_in_flight else ():
        if request.value["method"] == "PUT":
            undeclared.add(request.key)
        elif _is_order(delay.task, request) and request.key not in undeclared:
            yield request


class _EvictionMove:
    """Explains one move: first its requests, then all other changes of the store, and last a takeover."""

    def __init__(self, step: FailoverStep) -> None:
        self._step = step
        self._store = _StoredNodes.of(step.before)
        self._pods = {pod.key: _place(pod) for pod in select_collection(step.before.items, "pods")}
        self._attempts = count()
        self._has_observed = False
        self._orders: list[_Order] = []
        delays = step.before.delays
        own = delays.index(step.move.ended) if step.move.name == ARRIVE else None
        for position, delay in enumerate(delays):
            sender = CONTROLLER if position == own else f"sender {position}"
            self._orders += [self._make_order(request, sender) for request in _select_orders(delay)]

    def build_step(self) -> MappedStep:
        """Return the move in the terms of the specification."""
        move = self._step.move
        before = {
            **self._store.describe(),
            **self._describe_orders(),
            spec.created: self._pods.values(),
            spec.leads: [CONTROLLER],
            spec.paused: (),
            spec.timer: (),
        }
        proposals: list[Proposal] = []
        for exchange in move.effect.exchanges if move.effect else ():
            proposals += self._explain_exchange(exchange)
        proposals += self._explain_delays()
        after = _StoredNodes.of(self._step.after)
        proposals += self._explain_others(after)
        if move.name in TAKEOVERS and move.task.process == MANAGER:
            if move.name != PAUSE:
                proposals.append(("stop", {"c": CONTROLLER}))
            proposals.append(("restart", {"c": SUCCESSOR}))
        return MappedStep.of(before, proposals, {**after.describe(), **self._describe_orders()})

    def _make_order(self, request: Item, sender: str) -> _Order:
        target = self._pods.get(request.key)
        meant = request.value.get("about")
        if request.value["method"] == "DELETE" and meant and (target is None or target.uid != meant):
            target = _PlacedPod(meant, _get_name(request.key))
        return _Order(request.key, sender, next(self._attempts), target)

    def _describe_orders(self) -> Tuples:
        return {
            spec.tainting: [(*order.contents.values(),) for order in self._orders if order.target is None],
            spec.evicting: [(*order.contents.values(),) for order in self._orders if order.target],
        }

    def _explain_exchange(self, exchange: Exchange) -> Iterator[Proposal]:
        move = self._step.move
        request = exchange.request
        if _is_order(move.task, request):
            if move.name != ARRIVE:
                yield from self._decide(request)
            *_, order = [order for order in self._orders if order.key == request.key and order.sender == CONTROLLER]
            if exchange.has_changed:
                yield from self._apply(order)
            if order.target and exchange.served.code == HTTPStatus.GATEWAY_TIMEOUT:
                yield "time_out", {"c": CONTROLLER, "p": order.target}
        elif (node := exchange.served.after) and node.collection == "nodes":
            if node.name in self._store.ready and not _is_ready(node):
                self._store.ready.remove(node.name)
                yield "mark_unready", {"n": node.name}

    def _decide(self, request: Item) -> Iterator[Proposal]:
        order = self._make_order(request, CONTROLLER)
        pod = order.target
        node = pod.node if pod else _get_name(order.key)
        cached = {"is_ready": node in self._store.ready, "is_tainted": node in self._store.tainted}
        yield "deliver_node", {"c": CONTROLLER, "n": node, **cached}
        if pod and not self._has_observed:  # A sync is one event, so a second deletion needs a timeout.
            self._has_observed = True
            yield "deliver_pod", {"c": CONTROLLER, "p": pod, "is_bound": True}
            yield "observe", {"c": CONTROLLER, "p": pod}
            yield "time_passes", {"d": Fraction(pod.toleration_s)}
        if all(other.contents != order.contents for other in self._orders):
            self._orders.append(order)
        yield "evict" if pod else "taint", order.contents

    def _apply(self, order: _Order) -> Iterator[Proposal]:
        if order.target is None:
            self._orders.remove(order)
            self._store.tainted.add(_get_name(order.key))
            yield "apply_taint", order.contents
        elif (victim := self._pods[order.key]) in self._store.bound:
            self._orders.remove(order)
            self._store.bound.remove(victim)
            yield "apply_eviction", order.contents | {"q": victim}

    def _explain_delays(self) -> Iterator[Proposal]:
        """Send the requests that are newly in flight, and reject those that no delay has any more."""
        unmatched = Counter([order.key for order in self._orders])
        for delay in self._step.after.delays:
            for request in _select_orders(delay):
                unmatched[request.key] -= 1
                if unmatched[request.key] < 0:
                    yield from self._decide(request)
        for order in [*self._orders]:
            if unmatched[order.key] > 0:
                unmatched[order.key] -= 1
                self._orders.remove(order)
                yield "reject_eviction" if order.target else "reject_taint", order.contents

    def _explain_others(self, new: _StoredNodes) -> Iterator[Proposal]:
        old = self._store
        returned = (new.ready - old.ready) | (old.lost - new.lost)
        changes = {"report_ready": returned, "lose": new.lost - (old.lost - returned), "untaint": old.tainted - new.tainted}
        for action, nodes in changes.items():
            yield from ((action, {"n": node}) for node in sorted(nodes))
        yield from (("delete", {"p": pod}) for pod in sorted(old.bound - new.bound))
        yield from (("bind", {"p": pod}) for pod in sorted(new.bound - old.bound))


class TaintEviction(Abstraction):
    """Requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.taint_eviction
    constants = {spec.grace.symbol: Fraction(0)}  # noqa: RUF012
    # A former leader acts only within the budget of delays.
    progress = Progress(unneeded=frozenset(["one_leader_remains", "attempts_remain"]))

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        return _EvictionMove(step).build_step()

    def list_fixed_elements(self) -> Elements:
        return {spec.Zone: [ZONE], spec.Node: [NO_NODE]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        pods = elements[spec.Pod]
        return {
            spec.zone: [(node, ZONE) for node in elements[spec.Node]],
            spec.node: [(pod, pod.node) for pod in pods],
            spec.name: [(pod, pod.name) for pod in pods],
            spec.tolerates: [pod for pod in pods if pod.tolerates],
            spec.toleration: [(pod, Fraction(pod.toleration_s)) for pod in pods],
        }


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    return [*list_broken_hypotheses(cluster), spec.BY_UID]


TAINT_EVICTION = build_failover_mapping(TaintEviction, lambda _: [], breaks=_list_broken)
