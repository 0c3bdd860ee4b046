"""The refinement mapping from a ReplicaSet in the failover model to models/replica_set, under every fault.

With it, `explore failover --refines replica_set` checks that each leader creates and deletes only what its cache and its
expectations justify. A step (see ../abstraction.py) has the store, all requests in flight, and one process: the former leader if
that moves, and otherwise the current one. The other processes only observe, which they always may.

This model has no work queue for ReplicaSets: a sync may start in any state, so the key counts as always queued. It stores no
expectations either, so after each move a process must expect nothing but its requests in flight.
"""

from collections.abc import Iterable, Iterator
from itertools import count
from typing import NamedTuple

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, BEGIN
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import is_active
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import (
    CONTROLLER,
    NEW,
    assign_to,
    describe_memory,
    explain_cached_spec,
    explain_scaling,
)
from kubeproof.models.expectations import OWN_CREATIONS
from kubeproof.models.logic import Hypothesis
from kubeproof.models.replica_set import state as spec

KIND = "replicasets"
SUCCESSOR = "successor"
TIMED_OUT = 504


class _Snapshot(NamedTuple):
    """The active pods and the replicas, with the requests in flight: those of the whole cluster, or as one process knows them.

    The deletion of a pod that is not active changes nothing, so it counts as applied.
    """

    pods: set[str]
    replicas: int
    creations: int
    deletions: set[str]


def _take_snapshot(state: State, delays: Iterable[Delay]) -> _Snapshot:
    own = [delay for delay in delays if delay.task.kind == KIND]
    stored_pods = tuple(select_collection(state.items, "pods"))
    caches = {delay.collection: delay.items for delay in own}
    (replica_set,) = caches.get(KIND) or select_collection(state.items, KIND)
    requests = [request for delay in own if delay.is_in_flight for request in delay.items]
    return _Snapshot(
        _select_active(caches.get("pods", stored_pods)),
        replica_set.value["spec"]["replicas"],
        sum(map(_is_creation, requests)),
        {request.key for request in requests if _is_deletion(request)} & _select_active(stored_pods),
    )


def _read_cluster(state: State) -> _Snapshot:
    return _take_snapshot(state, [delay for delay in state.delays if delay.is_in_flight])


def _read_process(step: FailoverStep) -> tuple[_Snapshot, _Snapshot]:
    """Return the step's process before and after it. After a takeover, that is the successor."""
    before, move, after, _ = step
    holder = FORMER if move.holder == FORMER and move.task.kind == KIND else CURRENT
    old = [delay for delay in before.delays if delay.holder == holder]
    new = [delay for delay in after.delays if delay.holder == holder]
    if holder == FORMER:
        assert move.ended is not None
        old = [move.ended]
        new = [move.kept] if move.kept else []
    return _take_snapshot(before, old), _take_snapshot(after, new)


def _select_active(pods: Items) -> set[str]:
    return {pod.key for pod in pods if is_active(pod.value)}


def _is_creation(request: Item) -> bool:
    return request.key == "pods/"


def _is_deletion(request: Item) -> bool:
    return request.key.startswith("pods/") and request.value["method"] == "DELETE"


class _Explanation:
    """Explains one move: first the decisions, then what becomes of requests, then a takeover, and last the observations."""

    def __init__(self, step: FailoverStep) -> None:
        self._move = move = step.move
        self._old = _read_cluster(step.before)
        self._new = _read_cluster(step.after)
        self._knew, self._knows = _read_process(step)
        self._is_takeover = move.name in TAKEOVERS and move.task.process == MANAGER
        # A pod has no name while its creation is in flight. It gets the one with which it arrives, or a number.
        self._arrived = sorted(self._new.pods - self._old.pods)
        self._unnamed = (f"request {number}" for number in count())
        self._creating = [next(self._unnamed) for _ in range(self._old.creations)]
        """The creations in flight. Those of the process are the last ones."""
        if move.name == ARRIVE and self._arrived:
            self._creating[-1 if move.holder in (CURRENT, FORMER) else 0] = self._arrived[0]
        self._deleting = {*self._old.deletions}
        self._short_lived = {f"short-lived {n}" for n in range(move.observed - len(self._knows.pods - self._knew.pods))}
        """The pods that a slow watch delivers and removes again within the move."""

    def build_step(self) -> MappedStep:
        """Return the move in the terms of the specification."""
        existed = self._old.pods | self._knew.pods | self._knows.pods.difference(self._arrived) | self._short_lived
        before = {
            **self._describe_cluster(self._old, existed),
            **self._describe_process(CONTROLLER, self._knew),
            spec.leads: [CONTROLLER],
            spec.sees: [(CONTROLLER, pod) for pod in self._knew.pods],
            spec.sees_removed: (),
        }
        proposals = assign_to(CONTROLLER, [*self._explain_sync(), *self._explain_store()])
        process = CONTROLLER
        if self._is_takeover:
            process = SUCCESSOR
            if self._move.name != PAUSE:
                proposals.append(("stop", {"c": CONTROLLER}))
            proposals.append(("start", {"c": SUCCESSOR}))
        proposals += assign_to(process, self._explain_cache(self._new if self._is_takeover else self._knew))
        after = {**self._describe_cluster(self._new, existed | self._new.pods), **self._describe_process(process, self._knows)}
        if self._move.observed:  # Other pods have met its expectations, and it does not wait for its own.
            del after[PartialRelation(spec.expects, process)]
        if self._knows.creations:  # Other pods may lower the number early. It decides nothing until its sync ends.
            del after[spec.expected]
        return MappedStep.of(before, proposals, after)

    def _explain_sync(self) -> Iterator[Proposal]:
        move = self._move
        if move.task.kind != KIND or move.name == ARRIVE or move.effect is None:
            return
        lost = []
        for exchange in move.effect.exchanges:
            stored = exchange.served.after if exchange.has_changed else None
            for action, arguments in self._explain_request(exchange.request, stored):
                yield action, arguments
                if exchange.served.code == TIMED_OUT:
                    lost.append(arguments)
        if move.name == BEGIN and move.begun:
            for request in move.begun.items:
                yield from self._explain_request(request, None)
        yield from (("time_out", arguments) for arguments in lost)

    def _explain_request(self, request: Item, stored: Item | None) -> Iterator[Proposal]:
        if _is_creation(request):
            self._creating.append(stored.key if stored else next(self._unnamed))
            yield "create", {"p": self._creating[-1]}
        elif _is_deletion(request):
            self._deleting.add(request.key)
            yield "delete_surplus", {"p": request.key}

    def _explain_store(self) -> Iterator[Proposal]:
        old = self._old
        new = self._new
        waiting = [pod for pod in self._creating if pod not in self._arrived]
        self._creating = waiting[: new.creations]
        yield from _apply_to("apply_creation", self._arrived)
        yield from _apply_to("reject", waiting[new.creations :])
        if self._move.task.kind != KIND:
            yield from _apply_to("evict", old.pods - new.pods)
        yield from _apply_to("apply_deletion", self._deleting - new.pods)
        yield from _apply_to("reject_deletion", (self._deleting & new.pods) - new.deletions)
        # It has given up a deletion, while an equal one of another process is still in flight.
        if not self._is_takeover:
            yield from _apply_to("time_out", (self._knew.deletions & new.deletions) - self._knows.deletions)
        yield from explain_scaling(old.replicas, new.replicas)

    def _explain_cache(self, knew: _Snapshot) -> Iterator[Proposal]:
        added = self._knows.pods - knew.pods
        dropped = knew.pods - self._knows.pods
        revived = set() if self._move.observed else added - self._new.pods
        yield from _apply_to("observe", (added - revived) | self._short_lived)
        yield from _apply_to("observe_removal", (dropped - self._new.pods) | self._short_lived)
        for pod in sorted(revived | (dropped & self._new.pods)):
            yield "relist", {"p": pod, "is_created": pod in revived, "is_removed": False}
        yield from explain_cached_spec(knew.replicas, self._knows.replicas, self._new.replicas)

    def _describe_cluster(self, cluster: _Snapshot, created: set[str]) -> Tuples:
        return {
            spec.wanted: range(cluster.replicas),
            spec.created: created,
            spec.removed: created - cluster.pods,
            spec.creating: [*self._creating],
            spec.deleting: cluster.deletions,
        }

    def _describe_process(self, process: str, known: _Snapshot) -> Tuples:
        own = self._creating[len(self._creating) - known.creations :]
        return describe_memory(process, known.replicas, own, known.deletions, is_queued=True)


def _apply_to(action: str, pods: Iterable[str]) -> list[Proposal]:
    return [(action, {"p": pod}) for pod in sorted(pods)]


class ReplicaSet(Abstraction):
    """Caches and requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.replica_set
    # A former leader acts only within the budget of delays.
    progress = Progress(unneeded=frozenset(["one_leader_remains"]))

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        return _Explanation(step).build_step()

    def list_fixed_elements(self) -> Elements:
        return {spec.Pod: [NEW]}


def _list_uncovered(cluster: Cluster) -> list[str]:
    return [] if cluster.settings.workload is WORKLOADS["replicaset"] else ["other workloads than replicaset"]


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    broken = list_broken_hypotheses(cluster)
    return [*broken, OWN_CREATIONS] if KIND in cluster.steps.expectations.kinds else broken


REPLICA_SET = build_failover_mapping(ReplicaSet, _list_uncovered, breaks=_list_broken)
