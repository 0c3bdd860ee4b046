"""The refinement mapping from a StatefulSet in the failover model to models/stateful_set, under every fault.

It extends the mapping of ../stateful_set.py by requests in flight and by takeovers. A step is about the one process that moves.
That gets its cache just before it decides, since the specification can deliver a past state at any time.

This model has kubelets, so the liveness goals are checked without assuming that pods start and terminate.
"""

from collections.abc import Iterable, Iterator, Sequence
from http import HTTPStatus
from itertools import count

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, BEGIN, STALE
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, name, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement import stateful_set
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import (
    AGENT,
    Members,
    find_member,
    get_ordinal,
    list_ordinals,
)
from kubeproof.conformance.systems.kubernetes.scripted.caches import SenderCache
from kubeproof.models.logic import TRUE, Hypothesis
from kubeproof.models.stateful_set import state as spec

KIND = "statefulsets"


def _select(requests: Iterable[Item], method: str) -> list[Item]:
    return [request for request in requests if request.key.startswith("pods/") and request.value["method"] == method]


def _list_in_flight(state: State, method: str) -> list[Item]:
    delays = [delay for delay in state.delays if delay.is_in_flight and delay.task.kind == KIND]
    return _select([request for delay in delays for request in delay.items], method)


def _get_target(request: Item) -> str:
    """Return the ordinal of a creation or a deletion."""
    if request.value["method"] == "POST":
        return get_ordinal(request.value["body"])
    return request.key.removeprefix("pods/")


def _list_cached(step: FailoverStep, collection: str) -> list[Object]:
    """Return the objects of a collection with which the process syncs."""
    delay = step.move.ended
    if step.move.name == STALE and delay and delay.collection == collection:
        return [item.value for item in delay.items]
    return [item.value for item in select_collection(step.before.items, collection)]


class StatefulSet(stateful_set.StatefulSet):
    """Explains one move: first the decisions, then the writes, then the requests that have failed, and last a takeover."""

    progress = stateful_set.StatefulSet.progress._replace(settled=TRUE)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._creating: dict[str, str] = {}
        """The ordinal of each pod whose creation is in flight."""
        self._deleting: list[str] = []
        self._arriving: dict[str, str] = {}
        """The UID of each pod that the move creates, by its ordinal."""
        self._unnamed = (f"request {number}" for number in count())
        self._ordinals: set[str] = set()

    def list_fixed_elements(self) -> Elements:
        names = [*super().list_fixed_elements()[spec.Name], *self._members.wanted, *self._ordinals]
        return {spec.Name: names, spec.Ordinal: [*self._ordinals]}

    def take(self, writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        move = step.move
        writes = self.select(writes)
        if move.task.kind == KIND:  # The writes of this model have no actor.
            writes = [write._replace(actor=AGENT) for write in writes]
        self._arriving = {get_ordinal(each.value): uid(each.value) for each in writes if each.kind == "pods" and each.creates}
        for request in _list_in_flight(step.before, "POST"):
            self._note_creation(_get_target(request), may_arrive=move.name == ARRIVE)
        deletions = _list_in_flight(step.before, "DELETE")
        self._deleting = [*map(_get_target, deletions)]
        meant = [at(request.value, "body", "preconditions", "uid") for request in deletions]
        before = {**self._describe(self._deleting), spec.condemned: [*filter(None, meant)]}

        proposals = [*self._explain_sync(step), *self.follow(writes, step)]
        proposals += self.follow(self._list_immediate_removals(step), step)
        still_deleting = [*map(_get_target, _list_in_flight(step.after, "DELETE"))]
        proposals += self._explain_failures([*map(_get_target, _list_in_flight(step.after, "POST"))], still_deleting)
        paused = []
        if move.name in TAKEOVERS and move.task.process == MANAGER:
            if move.name == PAUSE:
                paused.append(self._process)
            else:
                proposals.append(self._act("stop"))
            proposals.append(self._start())
        return MappedStep.of(before, proposals, {**self._describe(still_deleting), spec.leads: [*paused, self._process]})

    def _describe(self, deleting: Sequence[str]) -> Tuples:
        self._ordinals.update(deleting)
        return {**self.compute_state(), spec.creating: [*self._creating.items()], spec.deleting: [*deleting]}

    def _note_creation(self, ordinal: str, *, may_arrive: bool) -> str:
        """Name a pod whose creation is in flight: by the UID that it gets in this move, or else by a number."""
        pod = self._arriving.pop(ordinal) if may_arrive and ordinal in self._arriving else next(self._unnamed)
        self._creating[pod] = ordinal
        self._ordinals.add(ordinal)
        return pod

    def _explain_sync(self, step: FailoverStep) -> Iterator[Proposal]:
        move = step.move
        if move.task.kind != KIND or move.name == ARRIVE or move.effect is None:
            return
        requests = [exchange.request for exchange in move.effect.exchanges]
        if move.name == BEGIN and move.begun:
            requests += move.begun.items
        pods = _list_cached(step, "pods")
        if move.name == STALE:
            self._cache = SenderCache(pods)
        (owner,) = _list_cached(step, KIND)
        for ordinal in map(_get_target, _select(requests, "POST")):
            pod = self._note_creation(ordinal, may_arrive=True)
            yield from self._explain_view(owner, pod, ordinal, is_outdated=False)
            if previous := self._find_predecessor(ordinal):
                self._ordinals.add(previous)
                yield from self._replace_cached(previous, self._members, pods)
            yield self._act("request_pod", p=pod, i=ordinal)
        for ordinal in map(_get_target, _select(requests, "DELETE")):
            cached = find_member(pods, ordinal)
            pod = uid(cached) if cached else next(self._unnamed)
            self._deleting.append(ordinal)
            self._ordinals.add(ordinal)
            yield from self._explain_view(owner, pod, ordinal, is_outdated=cached is not None and self._replaces(owner, cached))
            yield self._act("condemn", p=pod, i=ordinal)
        if any(exchange.served.code == HTTPStatus.GATEWAY_TIMEOUT for exchange in move.effect.exchanges):
            yield self._act("time_out")

    def _explain_view(self, owner: Object, pod: str, ordinal: str, *, is_outdated: bool) -> Iterator[Proposal]:
        """Give the process all that it knows of an ordinal. It has cached the StatefulSet as `owner`."""
        if self._cache is None:
            yield self._act("observe_spec")
        else:
            yield self._act("deliver_replicas", i=ordinal, is_wanted=ordinal in list_ordinals(owner))
            yield self._act("deliver_template", p=pod, is_outdated=is_outdated)
        yield from self._explain_cache(ordinal, self._members)

    def _explain_creation(self, write: Write, _old: Members) -> Iterator[Proposal]:
        pod = write.value
        self._creating.pop(uid(pod), None)
        yield "create", {"p": uid(pod), "i": get_ordinal(pod), "n": name(pod)}

    def _explain_deletion(self, write: Write, _old: Members) -> Iterator[Proposal]:
        ordinal = get_ordinal(write.value)
        if ordinal in self._deleting:
            self._deleting.remove(ordinal)
        yield "delete_again" if ordinal in self._deleting else "delete", {"p": uid(write.value), "i": ordinal}

    def _list_immediate_removals(self, step: FailoverStep) -> list[Write]:
        """Return the removals by kubelets that a shortcut of the search has joined to the move."""
        remaining = {pod.name for pod in select_collection(step.after.items, "pods")}
        pods = [self._pods[pod].value for pod in self._members.stored if pod in self._members.terminating]
        return [Write("", "pods", pod, None) for pod in pods if name(pod) not in remaining]

    def _explain_failures(self, creating: list[str], deleting: list[str]) -> Iterator[Proposal]:
        """End all requests but those for these ordinals, which are still in flight."""
        for pod, ordinal in [*self._creating.items()]:
            if ordinal in creating:
                creating.remove(ordinal)
            else:
                del self._creating[pod]
                yield "reject_creation", {"p": pod, "i": ordinal}
        for ordinal in creating:  # No decision explains these, so the step is rejected.
            self._note_creation(ordinal, may_arrive=False)
        for ordinal in sorted({*self._deleting} - {*deleting}):
            yield "lose_request", {"i": ordinal}


def _list_uncovered(cluster: Cluster) -> list[str]:
    return [] if cluster.settings.workload is WORKLOADS["statefulset"] else ["other workloads than statefulset"]


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    broken = list_broken_hypotheses(cluster)
    return broken if cluster.steps.syncs.fixes.deletes_with_uid else [*broken, spec.BY_UID]


STATEFUL_SET = build_failover_mapping(StatefulSet, _list_uncovered, breaks=_list_broken)
