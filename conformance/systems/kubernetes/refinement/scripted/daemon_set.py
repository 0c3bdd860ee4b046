"""The refinement mapping from a DaemonSet in a script to models/daemon_set.

The general mapping in ../daemon_set.py observes only writes. This subclass follows each leader, and reads its real cache at each
step. A change of that cache is a delivery, of the stored state or of a past one. A request that fails is a decision and its
rejection.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, has_ended, is_deleted, name, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write, identify_actor
from kubeproof.conformance.systems.kubernetes.refinement import daemon_set
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import PartialRelation, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.daemon_set import (
    NO_NODE,
    describe_profile,
    get_template_generation,
    is_daemon,
)
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import NEW, assign_to
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.conduct import MANAGER
from kubeproof.conformance.systems.kubernetes.rules.identities import DAEMON_SET_CONTROLLER, get_target_node
from kubeproof.conformance.systems.kubernetes.scripted.caches import DaemonCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import ERROR, EXIT, PAUSE, Step
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models.daemon_set import state as spec
from kubeproof.models.hypotheses import ONE_WRITER


class _Seen(NamedTuple):
    """How far an informer has followed a pod. The fields are the parameters of `observe_past`."""

    is_created: bool = True
    has_ended: bool = False
    is_deleted: bool = False
    is_removed: bool = False


UNSEEN = _Seen(is_created=False)


@dataclass
class _Leader:
    template: str
    profiles: dict[str, str]
    pods: dict[str, _Seen]
    expected: set[str] = field(default_factory=set)


class DaemonSet(daemon_set.DaemonSet):
    """The caches and the expectations of the leader, and of those that are paused."""

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._leaders: dict[str, _Leader] = {}
        self._acting = ""
        self._paused: list[str] = []

    def compute_state(self) -> Tuples:
        leaders = self._leaders.items()
        state = {
            **super().compute_state(),
            spec.leads: [*self._leaders],
            spec.sees_template: [(c, leader.template) for c, leader in leaders],
            spec.sees_profile: [(c, node, leader.profiles.get(node, NO_NODE)) for c, leader in leaders for node in self._names],
        }
        for c, leader in leaders:
            state[PartialRelation(spec.expects, c)] = [(c, p, True) for p in leader.expected]
            for index, relation in enumerate((spec.sees, spec.sees_ended, spec.sees_deleted, spec.sees_removed)):
                state[PartialRelation(relation, c)] = [(c, p, True) for p, seen in leader.pods.items() if seen[index]]
        return state

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if step.name == EXIT and step.process == MANAGER:
            yield from self._stop(self._paused.pop())
        if cache := step.daemon_cache:
            yield from self._follow_process(f"leader {cache.process}")
        if cache and cache.daemon_set:
            leader = self._leaders[self._acting]
            yield from assign_to(self._acting, self._follow_placement(leader, cache.daemon_set, cache.nodes))
            yield from assign_to(self._acting, self._follow_pods(leader, cache))
            if step.name == ERROR and isinstance(step.cause, Request):
                yield from assign_to(self._acting, _explain_failure(step.cause, cache))
        if step.name == PAUSE and step.process == MANAGER:
            self._paused.append(self._acting)
        yield from super().follow(writes, step)

    def explain_request(self, *proposals: Proposal) -> list[Proposal]:
        if leader := self._leaders.get(self._acting):
            leader.expected.update(arguments["p"] for action, arguments in proposals if action == "create")
        return assign_to(self._acting, proposals)

    def _stop(self, process: str) -> Iterator[Proposal]:
        if self._leaders.pop(process, None):
            yield "stop", {"c": process}

    def _follow_process(self, process: str) -> Iterator[Proposal]:
        if process not in self._leaders:
            if self._acting not in self._paused:
                yield from self._stop(self._acting)
            self._leaders[process] = _Leader(self._template, {**self._profiles}, {p: self._get_stored(p) for p in self._pods})
            yield "start", {"c": process}
        self._acting = process

    def _get_stored(self, p: str) -> _Seen:
        pod = self._pods[p]
        return _Seen(has_ended=pod.has_ended, is_deleted=pod.is_deleted, is_removed=pod.is_removed)

    def _follow_placement(self, leader: _Leader, owner: Object, nodes: Sequence[Object]) -> Iterator[Proposal]:
        """Yield the deliveries of the DaemonSet and of nodes."""
        template = get_template_generation(owner)
        if template != leader.template:
            yield ("observe_template", {}) if template == self._template else ("observe_past_template", {"t": template})
        profiles = {name(node): describe_profile(node) for node in nodes}
        for node in sorted(self._names):
            profile = profiles.get(node, NO_NODE)
            if profile != leader.profiles.get(node, NO_NODE):
                is_stored = profile == self._profiles.get(node, NO_NODE)
                yield ("observe_node", {"n": node}) if is_stored else ("observe_past_node", {"n": node, "f": profile})
        leader.template = template
        leader.profiles = profiles

    def _follow_pods(self, leader: _Leader, cache: DaemonCache) -> Iterator[Proposal]:
        cached = {uid(pod): _read_pod(pod) for pod in cache.pods if is_daemon(pod)}
        given_up = [p for p in sorted(leader.expected - cached.keys()) if name(self.last[p].value) not in cache.awaited]
        unexpected = sorted(cached.keys() - leader.pods.keys() - leader.expected)
        for p, other in zip(given_up, unexpected, strict=False):
            leader.expected.remove(p)
            leader.pods[other] = _Seen()
            yield "mistake", {"p": p, "other": other}
        # A pod that the cache lacks was removed, perhaps before the informer showed it. Otherwise the cache has gone back.
        known = *leader.pods, *given_up[len(unexpected) :]
        absent = {p: self._get_stored(p) if self._pods[p].is_removed else UNSEEN for p in known}
        for p, seen in (absent | cached).items():
            if seen != leader.pods.get(p, UNSEEN):
                leader.pods[p] = seen
                leader.expected.discard(p)
                yield ("observe", {"p": p}) if seen == self._get_stored(p) else ("observe_past", {"p": p, **seen._asdict()})


def _read_pod(pod: Object) -> _Seen:
    return _Seen(has_ended=has_ended(pod), is_deleted=is_deleted(pod), is_removed=has_ended(pod) and is_deleted(pod))


def _explain_failure(request: Request, cache: DaemonCache) -> Iterator[Proposal]:
    """Yield the decision behind a request that has failed, and its rejection."""
    _, is_of_pods, pod_name = request.path.partition("/pods")
    if not is_of_pods or identify_actor(request.headers["user-agent"]) != DAEMON_SET_CONTROLLER:
        return
    if request.method == "POST":
        yield "create", {"p": NEW, "n": get_target_node(json.loads(request.body))}
        yield "reject", {"p": NEW}
    elif request.method == "DELETE":
        pod = {"p": next((uid(pod) for pod in cache.pods if name(pod) == pod_name.removeprefix("/")), NEW)}
        yield "delete", pod
        yield "reject_deletion", pod


def _has_pauses(model: Model) -> bool:
    return isinstance(model.system, Executions) and PAUSE in model.system.kinds


DAEMON_SET = build_script_mapping(DaemonSet, follows_pauses=True)._replace(
    lacks_for_goals=lambda _: ["a leader whose work queue the mapping follows"],
    breaks=lambda model: [ONE_WRITER] if _has_pauses(model) else [],
)
