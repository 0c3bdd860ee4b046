"""The refinement mapping from a Deployment in the failover model to models/surge, under every fault.

The general mapping in ../surge.py has to guess caches and requests. This subclass reads them from the delays of the model's
state. That state has no generations, so a process of the specification gets its cache only when it decides. Nor has it names of
processes: LEADER is whoever holds the Lease, and FORMER the paused one that a step is about.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTDATED, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, FORMER, State
from kubeproof.conformance.systems.kubernetes.failover_model.system import Cluster
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import ARRIVE, STALE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import SCALINGS
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, controller, image, is_active, name
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement import surge
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    FailoverStep,
    Sight,
    build_failover_mapping,
    list_broken_hypotheses,
)
from kubeproof.conformance.systems.kubernetes.refinement.surge import LEADER, NOT_CREATED, PROMPT
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas, get_status_count
from kubeproof.models.hypotheses import COUNTED_PODS, OWN_SIZES
from kubeproof.models.logic import Hypothesis
from kubeproof.models.surge import state as spec

KIND = "replicasets"
EARLIER, STORED = 0, 1
"""The generations of an object before a step."""


class Resize(NamedTuple):
    """A request in flight that can still change a size."""

    target: str
    wanted: int
    growth: int


class Surge(surge.Surge):
    """The leader `awaits` a write while the sizes in its cache are not the stored ones."""

    progress = Progress(unneeded=frozenset({"one_leader_remains", "create_pod", "remove_pod", "report"}))

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._step: FailoverStep | None = None
        self._mentioned: list[Object] = []
        self._mover = LEADER
        self._processes = {LEADER}
        self._requests: dict[int, Resize] = {}
        self._cached: Counter[str] | None = None
        """The sizes with which the sync of this step has started, once it has decided something."""

    def identify(self, replica_set: Object) -> str:
        """Return the name, which a ReplicaSet has before it has a UID."""
        return name(replica_set)

    def find_latest(self, deployment: Object) -> str:
        return min((name(each) for each in self._mentioned if _get_image(each) == _get_image(deployment)), default=NOT_CREATED)

    def compute_state(self) -> Tuples:
        return {
            **super().compute_state(),
            spec.runs: self._processes,
            spec.resizing: self._requests,
            spec.target: [(number, request.target) for number, request in self._requests.items()],
            spec.wanted: [(number, request.wanted) for number, request in self._requests.items()],
            spec.growth: [(number, request.growth) for number, request in self._requests.items()],
        }

    def get_prior_facts(self) -> Tuples:
        assert self._step is not None
        if self._cached is None:
            return {}
        is_stale = self._cached != _count_sizes(select_collection(self._step.before.items, KIND))
        return {
            spec.awaits: [self._mover] if is_stale else [],
            spec.cached_edition: [(self._mover, EARLIER)],
            spec.cached_generation: [(self._mover, owner, EARLIER) for owner in self.replica_sets],
            spec.generation: [(owner, STORED) for owner in self.replica_sets],
        }

    def resume(self, past: Iterable[Write], step: object) -> None:
        assert isinstance(step, FailoverStep)
        self._mentioned = [*_list_replica_sets(step.before), *_list_replica_sets(step.after)]
        self.replica_sets.update(map(name, self._mentioned))
        super().resume(past, None)
        self._step = step
        self._mover = FORMER if step.move.holder == FORMER else LEADER
        self._processes.add(self._mover)
        self._requests = dict(enumerate(_list_requests(step.before), PROMPT + 1))
        self.observed = _count_observed(step.before)

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        yield from super().follow(writes, step)
        yield from self.catch_up()
        if not isinstance(step, FailoverStep):
            return
        yield from self._follow_requests(step)
        yield from self._explain_fault(step)
        observed = _count_observed(step.after)
        for owner in sorted(self.replica_sets):
            yield from self.observe_size(owner, observed[owner])

    def explain_observed_size(self, _write: Write) -> Iterator[Proposal]:
        """Yield nothing: `follow` reads the observed size from the state after the step."""
        yield from ()

    def explain_resize(self, owner: str, size: int) -> Iterator[Proposal]:
        if self._step is None:
            return
        number = PROMPT
        if self._step.move.name == ARRIVE:
            number = next((each for each, request in self._requests.items() if request[:2] == (owner, size)), PROMPT)
            self._requests.pop(number, None)
        else:
            yield from self._send(self._step, number, owner, size)
        yield "resize", {"r": number, "o": owner}

    def _follow_requests(self, step: FailoverStep) -> Iterator[Proposal]:
        """Yield the requests that the step makes futile, and those that it leaves in flight."""
        new = [*_list_requests(step.after)]
        for number, request in [*self._requests.items()]:
            if request in new:
                new.remove(request)
            else:
                del self._requests[number]
                yield "reject", {"r": number}
        for number, request in enumerate(new, max(self._requests, default=PROMPT) + 1):
            self._requests[number] = request
            yield from self._send(step, number, request.target, request.wanted)

    def _send(self, step: FailoverStep, number: int, owner: str, size: int) -> Iterator[Proposal]:
        if self._cached is None:
            self._cached = _count_sizes(_select_cached(step, KIND))
            yield from self._fill_cache(step)
        yield self.decide(self._mover, number, owner, self._cached[owner], size)

    def _fill_cache(self, step: FailoverStep) -> Iterator[Proposal]:
        (deployment,) = _select_cached(step, "deployments")
        edition = self.edition if deployment.value["spec"] == at(self.deployment, "spec") else EARLIER
        yield "deliver_deployment", {"c": self._mover, "g": edition, "most": compute_rollout_limits(deployment.value)[1]}
        cached = {item.name: item.value for item in _select_cached(step, KIND)}
        for owner in sorted(self.replica_sets):
            size = get_spec_replicas(cached.get(owner))
            generation = STORED if size == self.sizes[owner] else EARLIER
            ready = get_status_count(cached.get(owner))
            yield "deliver", {"c": self._mover, "o": owner, "g": generation, "n": size, "ready": ready}

    def _explain_fault(self, step: FailoverStep) -> Iterator[Proposal]:
        move = step.move
        if move.task.kind == "deployments" and move.effect and any(each.served.code == 504 for each in move.effect.exchanges):
            yield "time_out", {"c": self._mover}
        if move.name not in TAKEOVERS or move.task.process != MANAGER:
            return
        if move.name == faults.PAUSE:
            # The two exchange their names. Nothing tells them apart before their next decisions.
            self._processes.add(FORMER)
            yield "start", {"c": FORMER}
        else:
            yield "stop", {"c": LEADER}
            yield "start", {"c": LEADER}


def _list_requests(state: State) -> Iterator[Resize]:
    stored = _count_sizes(select_collection(state.items, KIND))
    for body in _list_bodies(state):
        if growth := get_spec_replicas(body) - stored[name(body)]:
            yield Resize(name(body), get_spec_replicas(body), max(0, growth))


def _count_sizes(replica_sets: Iterable[Item]) -> Counter[str]:
    return Counter({replica_set.name: get_spec_replicas(replica_set.value) for replica_set in replica_sets})


def _count_observed(state: State) -> Counter[str]:
    return Counter({each.name: _find_observed_size(state, each) for each in select_collection(state.items, KIND)})


def _get_image(workload: Object) -> str:
    return image(workload["spec"]["template"])


def _list_replica_sets(state: State) -> Iterator[Object]:
    """Yield the ReplicaSets that are stored, cached by the Deployment controller, or in its requests."""
    yield from (item.value for item in select_collection(state.items, KIND))
    for delay in state.delays:
        if delay.task.kind == "deployments" and delay.collection == KIND:
            yield from (item.value for item in delay.items)
    yield from _list_bodies(state)


def _list_bodies(state: State) -> Iterator[Object]:
    for delay in state.delays:
        if delay.task.kind == "deployments" and delay.is_in_flight:
            yield from (request.value["body"] for request in delay.items if _can_resize(request, state))


def _select_cached(step: FailoverStep, collection: str) -> Sequence[Item]:
    stale = step.move.ended if step.move.name == STALE else None
    return stale.items if stale and stale.collection == collection else select_collection(step.before.items, collection)


def _can_resize(request: Item, state: State) -> bool:
    if not request.key.startswith(KIND):
        return False
    if request.value["method"] == "POST":
        return all(item.key != request.key for item in state.items)
    return request.value["method"] == "PUT" and OUTDATED not in request.text


def _find_observed_size(state: State, replica_set: Item) -> int:
    """Return the size by which a ReplicaSet acts. While creations are in flight, that is at least the one that led to them."""
    observed = get_spec_replicas(replica_set.value)
    for delay in state.delays:
        if (delay.task.kind, delay.task.name) != (KIND, replica_set.name):
            continue
        if (delay.holder, delay.collection) == (CURRENT, KIND):
            observed = sum(get_spec_replicas(cached.value) for cached in delay.items)
        elif delay.is_in_flight and (creations := sum(request.key == "pods/" for request in delay.items)):
            pods = [
                pod
                for pod in select_collection(state.items, "pods")
                if controller(pod.value) == replica_set.uid and is_active(pod.value)
            ]
            observed = max(observed, len(pods) + creations)
    return observed


def _list_uncovered(cluster: Cluster) -> list[str]:
    if cluster.settings.workload is not WORKLOADS["deployment"]:
        return ["other workloads than deployment"]
    return [SCALINGS] if SCALINGS in cluster.settings.allowed else []


def _list_broken(cluster: Cluster) -> list[Hypothesis]:
    """With faults, a ReplicaSet can miss pods, and a state does not say whose write a cache lacks."""
    broken = list_broken_hypotheses(cluster)
    return [*broken, COUNTED_PODS, OWN_SIZES] if broken else []


SURGE = build_failover_mapping(
    Surge, _list_uncovered, breaks=_list_broken, sight=Sight(("deployments", KIND, "pods"), ("deployments", KIND))
)
