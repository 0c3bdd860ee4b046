"""The refinement mapping from a Service in the failover model to models/endpoints, under every fault.

A step (see ../abstraction.py) has the store, all requests in flight, and one process: the former leader if that moves, and
otherwise the current one. The other processes only observe, which they always may. The model stores no tracker, so after each
move a process must have cached all its writes that have got a response.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER, NO_RESPONSE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import SLICES, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, BEGIN
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.endpoints import (
    DECISIONS,
    LEADER,
    PROGRESS,
    PUBLISH,
    Change,
    Listing,
    Pod,
    describe_contents,
    describe_slices,
    index_pods,
    iter_changes,
    read_slice,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.models.endpoints import state as spec

KIND = "services"
SUCCESSOR = "successor"
CACHED, BEFORE, AFTER = 1, 2, 3
"""The revisions of the pods in a step. A stale list has the revision 0."""


class _Snapshot(NamedTuple):
    """The pods and the slices, as they are stored or as a process has cached them."""

    pods: dict[Pod, Object]
    slices: Listing


class _Request(NamedTuple):
    """The part of a request that concerns one endpoint, and what becomes of the request if it is served in this step."""

    change: Change
    is_own: bool
    exchange: Exchange | None


def _take_snapshot(state: State, delays: Iterable[Delay] = ()) -> _Snapshot:
    caches = {delay.collection: delay.items for delay in delays if delay.task.kind == KIND}
    pods, slices = (caches.get(name, select_collection(state.items, name)) for name in ("pods", SLICES))
    listing = {endpoint: is_ready for item in slices for endpoint, is_ready in read_slice(item.key, item.value).items()}
    # All get the same resourceVersion, so that a cached pod stays equal when the stored one changes.
    return _Snapshot(index_pods(pod.outdated.value for pod in pods), listing)


def _list_in_flight(state: State) -> list[Delay]:
    return [delay for delay in state.delays if delay.is_in_flight and delay.task.kind == KIND]


def _identify(change: Change) -> tuple[str, Pod, bool, bool]:
    """Return what stays the same while a request is in flight, and the stored slice changes."""
    return change.slice, change.pod, change.action == PUBLISH, change.is_ready


class _Explanation:
    """Explains one move: first the decisions, then what becomes of requests, then a takeover, and last the observations."""

    def __init__(self, step: FailoverStep) -> None:
        self._step = step
        self._move = move = step.move
        self._is_former = move.holder == FORMER and move.task.kind == KIND
        self._old = _take_snapshot(step.before)
        self._new = _take_snapshot(step.after)
        self._knew = _take_snapshot(step.before, self._select_own(step.before, move.ended))
        self._knows = _take_snapshot(step.after, self._select_own(step.after, move.kept))
        self._pods = sorted(
            {pod for snapshot in (self._old, self._new) for pod in (*snapshot.pods, *(p for _, p in snapshot.slices))}
        )
        self._numbers = count()
        self._requests: dict[int, _Request] = {}
        self._answered: set[tuple[str, Pod]] = set()

    def build_step(self) -> MappedStep:
        """Return the move in the terms of the specification."""
        self._add_earlier_requests()
        contents = self._describe_contents()
        before = {
            **contents,
            **self._describe_requests(),
            **describe_slices(LEADER, self._old.slices, self._knew.slices),
            spec.pods: [(BEFORE,)],
            spec.leads: [LEADER],
            spec.cached_pods: [(LEADER, CACHED)],
            spec.cached_service: [(LEADER, 0)],
            spec.tracks: [(LEADER, *endpoint) for endpoint in self._find_awaited()],
        }
        proposals = [*self._explain_sync(), *self._explain_arrivals(), *self._explain_rejections(), ("change_pods", {"r": AFTER})]
        leaders = [LEADER]
        cached = self._knew.slices
        awaited = self._find_awaited()
        if self._move.name in TAKEOVERS and self._move.task.process == MANAGER:
            if self._move.name != PAUSE:
                proposals.append(("stop", {"c": leaders.pop()}))
            proposals.append(("start", {"c": SUCCESSOR}))
            leaders.append(SUCCESSOR)
            cached = self._new.slices
            awaited = set()
        process = leaders[-1]
        proposals += self._explain_caches(process, cached, awaited)
        slices = dict(describe_slices(process, self._new.slices, self._knows.slices))
        slices[spec.tracks] = [(process, *endpoint) for endpoint in awaited]
        for relation in spec.sees, spec.sees_ready, spec.tracks:
            slices[PartialRelation(relation, process)] = [(*row, True) for row in slices.pop(relation)]
        after = {**contents, **slices, **self._describe_requests(), spec.pods: [(AFTER,)], spec.leads: leaders}
        del after[spec.waits_for]
        return MappedStep.of(before, proposals, after)

    def _select_own(self, state: State, used: Delay | None) -> list[Delay]:
        if self._is_former:
            return [used] if used else []
        return [delay for delay in state.delays if delay.holder == CURRENT]

    def _split(self, request: Item, cached: Listing, exchange: Exchange | None = None) -> Iterator[Change]:
        # A slice has no name while its creation is in flight. It gets the one with which it arrives.
        key = exchange.served.after.key if exchange and exchange.served.after else request.key
        body = request.value["body"]
        overwrites = request.value["method"] != "POST" and not at(body, "metadata", "resourceVersion")
        return iter_changes(key, cached, read_slice(key, body), self._pods if overwrites else ())

    def _add(self, request: _Request) -> int:
        number = next(self._numbers)
        self._requests[number] = request
        return number

    def _add_earlier_requests(self) -> None:
        move = self._move
        delays = _list_in_flight(self._step.before)
        used = delays.index(move.ended) if move.ended in delays else None
        for position, delay in enumerate(delays):
            is_own = position == used if self._is_former else delay.holder == CURRENT
            arriving = iter(move.effect.exchanges if move.effect and move.name == ARRIVE and position == used else ())
            for request in delay.items:
                exchange = next(arriving, None)
                for change in self._split(request, self._old.slices, exchange):
                    self._add(_Request(change, is_own, exchange))

    def _explain_sync(self) -> Iterator[Proposal]:
        move = self._move
        if move.task.kind != KIND or move.name == ARRIVE or move.effect is None:
            return
        sent: list[tuple[Item, Exchange | None]] = [(exchange.request, exchange) for exchange in move.effect.exchanges]
        if move.name == BEGIN and move.begun:
            sent += [(request, None) for request in move.begun.items]
        if sent:
            yield "sync", {"c": LEADER}
        requests = [
            _Request(change, True, exchange)
            for item, exchange in sent
            for change in self._split(item, self._knew.slices, exchange)
        ]
        for request in sorted(requests, key=lambda request: DECISIONS.index(request.change.action)):
            yield request.change.propose(request.change.action, c=LEADER, w=self._add(request))

    def _explain_arrivals(self) -> Iterator[Proposal]:
        for number, (change, _, exchange) in [*self._requests.items()]:
            if exchange is None:
                continue
            if exchange.served.code == NO_RESPONSE.code:
                self._requests[number] = _Request(change, False, None)
                yield change.propose("time_out", c=LEADER)
                if not exchange.has_changed:
                    continue
            del self._requests[number]
            self._answered.add((change.slice, change.pod))
            yield change.propose("apply" if exchange.has_changed or exchange.served.code < 400 else "reject", w=number)

    def _explain_rejections(self) -> Iterator[Proposal]:
        """The model drops the requests that are never sent, or can only fail."""
        items = [item for delay in _list_in_flight(self._step.after) for item in delay.items]
        remaining = Counter(_identify(change) for item in items for change in self._split(item, self._new.slices))
        for number, (change, _, _) in sorted(self._requests.items(), key=lambda entry: entry[1].is_own):
            if remaining[_identify(change)]:
                remaining[_identify(change)] -= 1
            else:
                del self._requests[number]
                yield change.propose("reject", w=number)

    def _explain_caches(self, process: str, cached: Listing, awaited: set[tuple[str, Pod]]) -> Iterator[Proposal]:
        revision = max(number for number, pods in enumerate(self._list_revisions()) if pods == self._knows.pods)
        yield "observe_pods", {"c": process, "r": revision}
        for e, p in sorted({*cached, *self._knows.slices, *self._answered}):
            is_ready = self._knows.slices.get((e, p))
            if is_ready != cached.get((e, p)):
                yield (
                    "deliver_slice",
                    {"c": process, "e": e, "p": p, "is_listed": is_ready is not None, "is_ready": bool(is_ready)},
                )
                yield "enqueue", {"c": process}
            if (e, p) in self._answered - awaited and is_ready == self._new.slices.get((e, p)):
                yield "observe_slice", {"c": process, "e": e, "p": p}

    def _find_awaited(self) -> set[tuple[str, Pod]]:
        return {(change.slice, change.pod) for change, is_own, _ in self._requests.values() if is_own}

    def _list_revisions(self) -> Sequence[dict[Pod, Object]]:
        return self._knows.pods, self._knew.pods, self._old.pods, self._new.pods

    def _describe_contents(self) -> Tuples:
        (service,) = select_collection(self._step.before.items, KIND)
        pods = {(number, key): pod for number, pods in enumerate(self._list_revisions()) for key, pod in pods.items()}
        # Only running pods have an address in this model.
        return {**describe_contents({0: service.value}, pods), spec.ended: (), spec.service: [(0,)]}

    def _describe_requests(self) -> Tuples:
        changes = {number: request.change for number, request in self._requests.items()}
        return {
            spec.writing: [(number, change.slice, change.pod) for number, change in changes.items()],
            spec.waits_for: [(LEADER, number) for number, request in self._requests.items() if request.is_own],
            PartialRelation(spec.lists): [(number, change.action == PUBLISH) for number, change in changes.items()],
            PartialRelation(spec.lists_ready): [(number, change.is_ready) for number, change in changes.items()],
            PartialRelation(spec.adds): [(number, change.adds) for number, change in changes.items()],
        }


class Endpoints(Abstraction):
    """Caches and requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.endpoints
    # Each step ends with an observation of the pods, also if they have not changed.
    progress = PROGRESS._replace(unneeded=PROGRESS.unneeded | {"observe_pods"})

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        return _Explanation(step).build_step()


def _list_uncovered(cluster: Cluster) -> list[str]:
    return [] if cluster.settings.workload is WORKLOADS["service"] else ["other workloads than service"]


ENDPOINTS = build_failover_mapping(Endpoints, _list_uncovered, breaks=list_broken_hypotheses)
