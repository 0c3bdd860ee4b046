"""The refinement mapping from a Job in the failover model to models/job, under every fault.

A step (see ../job.py) has the store and the process that moves. Each sync is checked against that process's caches. The model
stores no expectations, so a sync begins without any, and must have met its own by the end of the move. A request that arrives
late counts as in flight: the model delays only the requests of a sync that it also takes as a whole, where they are checked.
"""

from collections.abc import Iterable, Sequence
from http import HTTPStatus
from itertools import count
from typing import Any

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, EXIT, STALE, SYNC, Move
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import SCALINGS
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has, is_deleted, items
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import MappedStep
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.job import (
    CONTROLLER,
    CachedPod,
    Job,
    Request,
    count_successes,
    list_successes,
    propose,
)
from kubeproof.models.expectations import OWN_CREATIONS
from kubeproof.models.job import state as spec
from kubeproof.models.logic import Hypothesis

KIND = "jobs"
REJECTIONS = {
    spec.creating: "reject_creation",
    spec.deleting: "reject_deletion",
    spec.untracking: "reject_patch",
    spec.reporting: "reject_status",
}


def _list_stale(move: Move, collection: str) -> list[Object] | None:
    """Return the objects of a collection that a sync reads from a stale cache, or None if it reads the stored ones."""
    if move.name != STALE or move.ended is None or move.ended.collection != collection:
        return None
    return [item.value for item in move.ended.items]


def _keeps_stale_pods(step: FailoverStep) -> bool:
    """Whether the process that moves has a stale cache of pods afterwards."""
    move = step.move
    before, after = (
        sum((delay.holder, delay.task, delay.collection) == (move.holder, move.task, "pods") for delay in state.delays)
        for state in (step.before, step.after)
    )
    of_others = before if _list_stale(move, "pods") is None else before - 1
    return after > of_others


class FailoverJob(Job):
    """Also explains the requests that change nothing, and the changes of leader."""

    def resume(self, past: Iterable[Write], step: Any) -> None:
        """Start from the stored objects, and from the past that a stale cache reveals."""
        super().resume(past, step)
        self._unnamed = (f"request {number}" for number in count())
        self._uids = {pod.key: pod.uid for pod in select_collection(step.before.items, "pods")}
        # A pod that counts as failed may have succeeded after its deletion, and may be gone.
        failures = items(self._stored.job, "status", "uncountedTerminatedPods", "failed")
        if has(self._stored.job, "SuccessCriteriaMet"):
            failures = [*failures, *(f"failure {number}" for number in range(at(self._stored.job, "status", "failed") or 0))]
            self._stored.add_removed_successes(failures)
        self._stored.pods[spec.failed] |= self._stored.pods[spec.deleted].intersection(failures)
        for job in _list_stale(step.move, KIND) or ():
            counted = [pod for pod in list_successes(job) if pod not in list_successes(self._stored.job)]
            self._stored.add_removed_successes(counted)
            self._stored.counted[count_successes(job) : count_successes(job) + len(counted)] = counted
        if _list_stale(step.move, "pods"):
            for pod in step.move.ended.items:
                state = CachedPod.of(pod.value)
                is_removed = pod.key not in self._uids
                if is_removed:
                    state = state._replace(is_ended=True, is_untracked=True)
                self._stored.add_pod(pod.uid, state, is_terminating=is_removed or is_deleted(pod.value))
                self._uids[pod.key] = pod.uid

    def take(self, writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        """Also demand that a sync which has created pods ends without expectations."""
        mapped = super().take(writes, step)
        if step.move.name not in (SYNC, STALE) or len(self._batch) <= step.move.observed:
            return mapped  # Before 1.36, any new pods meet them.
        observed = [] if _keeps_stale_pods(step) else sorted(self._batch)
        end = MappedStep.of({}, [propose("observe_pod", pod) for pod in observed], {spec.expected: [(CONTROLLER, 0)]})
        return mapped._replace(calls=mapped.calls + end.calls, after=mapped.after + end.after)

    def _record_step(self, writes: Sequence[Write], step: FailoverStep) -> None:
        move = step.move
        exchanges = move.effect.exchanges if move.effect else ()
        if move.name == ARRIVE:
            self._in_flight = (
                self._read_request(exchanges[0].request, exchanges[0].served.after) if move.task.kind == KIND else []
            )
        elif move.name == EXIT and move.ended and move.task.kind == KIND:
            unsent = [request for item in move.ended.items for request in self._read_request(item, None)]
            self._in_flight = [*dict.fromkeys(unsent)]
        self._set_caches(_list_stale(move, "pods"), _list_stale(move, KIND))
        # After a crash, the next leader lists the status. After other faults, the writer of a status is not known.
        is_only_writer = {*step.kinds} <= {faults.CRASH, faults.NODE}
        self._prior = self._compute_prior_facts(self._stored.list_reported() if is_only_writer else ())
        changes = iter(writes)
        for exchange in exchanges:
            if exchange.has_changed and exchange.request.key.startswith(("pods/", "jobs/")):
                self._record_write(next(changes))
            if move.task.kind == KIND:
                self._record_response(exchange)
        if not (move.begun and move.begun.is_in_flight):
            self._actions += [(REJECTIONS[kind], {"p": pod}) for kind, pod in self._in_flight]
        if move.name in TAKEOVERS and move.task.process == MANAGER:
            if move.name != faults.PAUSE:
                self._actions.append(("stop", {"c": CONTROLLER}))
            self._actions.append(("start", {"c": "successor"}))

    def _record_response(self, exchange: Exchange) -> None:
        """Record the decision behind a creation or a patch that has changed nothing, and the loss of a response."""
        for kind, pod in self._read_request(exchange.request, exchange.served.after):
            if not exchange.has_changed and kind in (spec.creating, spec.untracking):
                if exchange.served.code < HTTPStatus.BAD_REQUEST:
                    self._record_arrival(kind, pod)
                else:
                    self._record_decision(kind, pod)
            if exchange.served.code == HTTPStatus.GATEWAY_TIMEOUT and kind is not spec.reporting:
                self._actions.append(propose("time_out", pod))
                # It may stay in flight, but a retry is a new decision.
                self._in_flight = [request for request in self._in_flight if request != (kind, pod)]

    def _read_request(self, request: Item, stored: Item | None) -> list[Request]:
        """Return what a request of the Job controller stands for."""
        method = request.value["method"]
        if method == "POST":
            return [(spec.creating, stored.uid if stored else next(self._unnamed))]
        if method == "PUT":
            changed = {*list_successes(self._stored.job)} ^ {*list_successes(request.value["body"])}
            return [(spec.reporting, pod) for pod in sorted(changed)]
        if request.key not in self._uids:
            return []
        return [(spec.deleting if method == "DELETE" else spec.untracking, self._uids[request.key])]


def _list_uncovered(cluster: Cluster) -> list[str]:
    if cluster.settings.workload is not WORKLOADS["job"]:
        return ["other workloads than job"]
    return [SCALINGS] if SCALINGS in cluster.settings.allowed else []


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    broken = [*list_broken_hypotheses(cluster), spec.DELETED_FAIL, spec.OWN_WRITES]
    if KIND in cluster.steps.expectations.kinds:
        broken.append(OWN_CREATIONS)
    if KIND not in cluster.steps.syncs.find_awaited(KIND):
        broken.append(spec.OWN_STATUS)
    return broken


JOB = build_failover_mapping(FailoverJob, _list_uncovered, breaks=_list_broken)
