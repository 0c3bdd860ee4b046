"""The refinement mapping from the garbage collector in the failover model to models/ownership, under every fault.

With it, `explore failover --refines ownership` checks each deletion and each orphaning, by whichever leader. Between syncs a
process of this model has only its graph, and a graph of the specification may go back. So one client stands for all processes.

The model has no work queue, and a pod counts as removed once it is terminating.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import COLLECTORS
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import DeletedReplicaSet, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import LATEST, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, Move
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.ownership import (
    CLIENT,
    Ownership,
    explain_decision,
    explain_references,
    identify_deletion,
    is_orphaning,
    is_waiting,
)
from kubeproof.models.logic import Hypothesis
from kubeproof.models.ownership import state as spec

Objects = dict[str, Item]
"""The ReplicaSet and its pods, by their keys."""


def _index_objects(state: State) -> Objects:
    pods = [pod for pod in select_collection(state.items, "pods") if not is_deleted(pod.value)]
    return {item.key: item for item in (*pods, *select_collection(state.items, "replicasets"))}


def _list_in_flight(state: State) -> list[Item]:
    return [request for delay in state.delays if delay.is_in_flight and delay.task.kind in COLLECTORS for request in delay.items]


def _list_decided(move: Move) -> list[Item]:
    """Return the requests on which a garbage collector decides in a move."""
    if move.task.kind not in COLLECTORS or move.name == ARRIVE or move.effect is None:
        return []
    requests = [exchange.request for exchange in move.effect.exchanges]
    if move.begun and move.begun.is_in_flight:
        requests += move.begun.items
    return requests


def _select_targets(requests: Iterable[Item], method: str, objects: Objects) -> Objects:
    return {
        request.key: objects[request.key] for request in requests if request.value["method"] == method and request.key in objects
    }


def _select_finalized(requests: Iterable[Item], objects: Objects) -> Objects:
    return {key: item for key, item in _select_targets(requests, "PATCH", objects).items() if is_orphaning(item.value)}


class _Explanation:
    """Explains one move: first the updates of objects, then the decisions, the removals, and last the requests that fail."""

    def __init__(self, step: FailoverStep) -> None:
        self._step = step
        self._old = _index_objects(step.before)
        self._new = _index_objects(step.after)
        self._removed = [item for key, item in self._old.items() if key not in self._new]
        self._decided = _list_decided(step.move)
        self._requests = [*_list_in_flight(step.before), *self._decided]
        self._remaining = _list_in_flight(step.after)
        cache = step.move.ended
        pods = cache.items if cache and cache.collection == "pods" else self._old.values()
        self._dependents = {pod.key: pod for pod in pods if pod.owner}

    def build_step(self) -> MappedStep:
        """Return the move in the terms of the specification."""
        before = {
            **self._describe(self._old, (), _list_in_flight(self._step.before)),
            spec.unchanged: [(CLIENT, pod.uid) for pod in self._select_versioned().values()],
            spec.sees_owner: [(CLIENT, pod.uid, pod.owner) for pod in self._dependents.values()],
        }
        proposals = [*self._explain_updates(), *self._explain_decisions(), *self._explain_removals(), *self._explain_failures()]
        return MappedStep.of(before, proposals, self._describe(self._new, self._removed, self._remaining))

    def _describe(self, stored: Objects, removed: Iterable[Item], requests: list[Item]) -> Tuples:
        known = [*stored.values(), *removed]
        references = [(item.uid, item.owner) for item in known if item.owner]
        created = {item.uid for item in known} | {item.owner for item in (*self._old.values(), *self._new.values()) if item.owner}
        return {
            spec.created: created,
            spec.removed: created - {item.uid for item in stored.values()},
            spec.owner: references,
            spec.controls: references,
            spec.orphaning: [item.uid for item in known if is_orphaning(item.value)],
            spec.waiting: [item.uid for item in known if is_waiting(item.value)],
            spec.collecting: [
                (CLIENT, pod.uid, pod.owner) for pod in _select_targets(requests, "DELETE", stored).values() if pod.owner
            ],
            spec.finalizing: [item.uid for item in _select_finalized(requests, stored).values()],
            spec.runs: [CLIENT],
            spec.has_skipped: (),
        }

    def _select_versioned(self) -> Objects:
        """Return the objects whose stored version a DELETE names."""
        return _select_targets([request for request in self._requests if LATEST in request.text], "DELETE", self._old)

    def _explain_updates(self) -> Iterator[Proposal]:
        for key, item in self._new.items():
            old = self._old[key].value if key in self._old else None
            if old is None:
                yield "create", {"o": item.uid}
            yield from explain_references(old, item.value)
            if is_waiting(item.value) and not is_waiting(old):
                yield "delete_in_foreground", {"w": item.uid}

    def _explain_decisions(self) -> Iterator[Proposal]:
        for key, pod in _select_targets(self._decided, "DELETE", self._old).items():
            if key in self._select_versioned():
                yield "get", {"g": CLIENT, "o": pod.uid}
            yield from explain_decision(pod.value)
        for owner in _select_finalized(self._decided, self._old).values():
            for pod in _select_targets(self._decided, "PATCH", self._dependents).values():
                yield "observe_reference", {"g": CLIENT, "o": pod.uid, "w": owner.uid, "is_listed": False}
            yield "end_orphaning", {"g": CLIENT, "w": owner.uid}

    def _explain_removals(self) -> Iterator[Proposal]:
        for item in self._removed:
            if is_orphaning(item.value):
                yield "finish_orphaning", {"w": item.uid}
            elif self._is_collected(item):
                yield "collect", identify_deletion(item.value)
            else:
                yield "delete", {"o": item.uid}

    def _is_collected(self, item: Item) -> bool:
        return item in self._removed and self._step.move.task.kind in COLLECTORS and not is_waiting(item.value)

    def _explain_failures(self) -> Iterator[Proposal]:
        for key, pod in _select_targets(self._requests, "DELETE", self._old).items():
            if key not in _select_targets(self._remaining, "DELETE", self._new) and not self._is_collected(pod):
                yield "reject_collection", identify_deletion(pod.value)
        for key, owner in _select_finalized(self._requests, self._new).items():
            if key not in _select_finalized(self._remaining, self._new):
                yield "reject_finalization", {"w": owner.uid}


class Collector(Abstraction):
    """Graphs and requests in flight are not stored, so it compares the states before and after a step."""

    specification = spec.ownership
    progress = Ownership.progress

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        return _Explanation(step).build_step()


def _list_uncovered(cluster: Cluster) -> list[str]:
    if isinstance(cluster.settings.workload, DeletedReplicaSet):
        return []
    return ["other workloads than orphan-deletion and foreground-deletion"]


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    broken = list_broken_hypotheses(cluster)
    return [*broken, spec.CHECK, spec.GRAPH] if "delays" in cluster.settings.allowed else broken


OWNERSHIP = build_failover_mapping(Collector, _list_uncovered, breaks=_list_broken)
