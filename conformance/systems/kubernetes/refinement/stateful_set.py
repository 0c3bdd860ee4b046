"""The refinement mapping from StatefulSets and their pods to models/stateful_set.py.

The specification proves that there is one pod for each ordinal, that none is deleted without a reason, and that the pods
converge. The mapping (see abstraction.py) takes a pod's host name as its ordinal, since that is how its peers know it. If its
name in the store differs, the specification rejects its creation.

In scripts and in the failover model, a creation or deletion is checked against the controller's cache. Where only writes are
known, as of a real controller, it is checked against the stored pods; no safety property depends on the cache's age.

When all informers of a script have caught up, the mapping declares the work queue empty. The specification allows that only if no
work is left, which detects a lost wake-up.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has,
    has_ended,
    is_deleted,
    labels,
    make_template_key,
    name,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.refinement.store import StoreAbstraction, build_store_mapping
from kubeproof.conformance.systems.kubernetes.rules.identities import ordinals_are_complete
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.scripted.caches import SenderCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, ERROR, Step
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models import stateful_set as spec
from kubeproof.models.logic import exists, forall

AGENT = "statefulset-controller"
REVISION_LABEL = "controller-revision-hash"

IS_SETTLED = forall(
    spec.Pod, spec.Ordinal, lambda p, i: spec.stored(p, i) >> (~spec.terminating(p) & (spec.ready(p) | spec.failed(p)))
) & forall(spec.Ordinal, lambda i: spec.stale_claim(i) >> exists(spec.Pod, lambda p: spec.stored(p, i)))
"""Kubelets and the garbage collector have nothing left to do. Scripts and small clusters may end before that."""


class Members(NamedTuple):
    """The wanted ordinals, the ordinal of each stored pod, and the pods in each condition. A removed pod keeps its conditions."""

    wanted: set[str]
    stored: dict[str, str]
    outdated: set[str]
    ready: set[str]
    failed: set[str]
    terminating: set[str]


class StatefulSet(StoreAbstraction):
    """The pods that StatefulSets have created."""

    specification = spec.stateful_set
    kinds = ("statefulsets", "controllerrevisions", "pods", "persistentvolumeclaims")
    progress = Progress(unneeded=frozenset({"uids_remain"}), settled=IS_SETTLED)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._members = Members(set(), {}, set(), set(), set(), set())
        self._pods: dict[str, Write] = {}
        """The latest write of each pod that belonged to a StatefulSet when it was created."""
        self._stale_claims: set[str] = set()
        self._may_retry = False
        self._cache: Tuples = {}
        """The cache with which the controller has decided on the latest step, if that is known."""

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {spec.name_for: [(ordinal, ordinal) for ordinal in elements[spec.Ordinal]]}

    def list_fixed_elements(self) -> Elements:
        ordinals = [ordinal for stateful_set in self.list_versions("statefulsets") for ordinal in _list_ordinals(stateful_set)]
        return {spec.Name: [*ordinals, *map(get_ordinal, self.list_versions("pods"))]}

    def compute_state(self) -> Tuples:
        return {
            spec.runs: [()],
            spec.wanted: self._members.wanted,
            spec.stored: self._members.stored.items(),
            spec.name: [(pod, name(write.value)) for pod, write in self._pods.items()],
            spec.outdated: self._members.outdated,
            spec.ready: self._members.ready,
            spec.failed: self._members.failed,
            spec.terminating: self._members.terminating,
            spec.stale_claim: self._stale_claims,
        }

    def get_prior_facts(self) -> Tuples:
        return self._cache

    def _describe_cache(self, cache: SenderCache) -> Tuples:
        owner_names = [owner["name"] for claim in cache.claims for owner in owners(claim) if owner["kind"] == "Pod"]
        pods = [*filter(_has_stateful_set, cache.pods)]
        return {
            spec.queued: [()],
            spec.cached: [(uid(pod), get_ordinal(pod)) for pod in pods],
            spec.cached_failed: [uid(pod) for pod in pods if has_ended(pod)],
            spec.cached_claim: owner_names,
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        if isinstance(step, Step):
            is_decision = any(write.actor == AGENT for write in writes)
            self._cache = self._describe_cache(step.sender_cache) if is_decision and step.sender_cache else {}
            yield from self._explain_event(step)
        yield from super().follow(writes, step)

    def _explain_event(self, step: Step) -> Iterator[Proposal]:
        if step.name == CRASH:
            yield "stop", {}
            yield "start", {}
        elif step.name == ERROR:
            self._may_retry = True
            if isinstance(step.cause, Request) and step.cause.method == "DELETE":
                for pod in self._members.stored:
                    if step.cause.path.endswith(f"/pods/{name(self._pods[pod].value)}"):
                        yield "lose_request", {"p": pod}
        elif step.name == CAUGHT_UP and not self._may_retry and not self._may_wait():
            yield "observe", {}
            yield "finish", {}

    def _may_wait(self) -> bool:
        """Whether the controller may wait for minReadySeconds or a stale claim, or no longer serves a StatefulSet."""
        if (self._stale_claims & self._members.wanted) - {*self._members.stored.values()}:
            return True
        stateful_sets = [write.new for write in self.get_latest_writes("statefulsets").values()]
        return any(is_deleted(stateful_set) or at(stateful_set, "spec", "minReadySeconds") for stateful_set in stateful_sets)

    def explain(self, write: Write) -> Iterator[Proposal]:
        old = self._members
        pod = uid(write.value)
        is_member = pod in self._pods or (write.kind == "pods" and write.creates and _has_stateful_set(write.value))
        if is_member:
            self._pods[pod] = write
        self._members = self._find_members()
        if is_member and write.creates:
            ordinal = get_ordinal(write.value)
            if not self._cache:
                yield "observe", {}
                yield "observe_claim", {"i": ordinal}
            yield "create", {"p": pod, "i": ordinal, "n": name(write.value)}
        elif is_member and write.deletes and write.actor == AGENT:
            yield from self._explain_deletion(write, old)
            old = old._replace(terminating=old.terminating | {pod})
        yield from _explain_others(old, self._members)
        yield from self._explain_claims()

    def _explain_claims(self) -> Iterator[Proposal]:
        """Map the changes of claims. One is stale from when a surplus pod owns it, until none does and its ordinal has no pod."""
        claims = [write.new for write in self.get_latest_writes("persistentvolumeclaims").values() if write.new]
        holders = {owner["uid"] for claim in claims for owner in owners(claim)} & self._pods.keys()
        for pod, ordinal in self._members.stored.items():
            if pod in holders and ordinal not in self._members.wanted | self._stale_claims:
                self._stale_claims.add(ordinal)
                yield "give_claim_to_pod", {"p": pod, "i": ordinal}
        held = {get_ordinal(self._pods[pod].value) for pod in holders}
        for ordinal in sorted(self._stale_claims - held - {*self._members.stored.values()}):
            self._stale_claims.remove(ordinal)
            yield "collect_claim", {"i": ordinal}

    def _explain_deletion(self, write: Write, old: Members) -> Iterator[Proposal]:
        """Map a deletion by the controller. Without a UID or a reason, it was meant for an earlier pod of that name, if any."""
        pod = uid(write.value)
        arguments = {"p": pod, "i": old.stored[pod]}
        intended = at(write.body, "preconditions", "uid")
        if intended is None:
            has_reason = pod in old.failed | old.outdated or old.stored[pod] not in old.wanted
            namesakes = [other for other, last in self._pods.items() if name(last.value) == name(write.value)]
            intended = pod if has_reason else namesakes[0]
        if intended == pod:
            if not self._cache:
                yield "observe", {}
            yield "condemn", arguments
        yield "delete", arguments | {"q": intended}

    def _find_members(self) -> Members:
        stateful_sets = [write.new for write in self.get_latest_writes("statefulsets").values() if write.new]
        pods = self._pods.items()
        return Members(
            wanted={ordinal for stateful_set in stateful_sets for ordinal in _list_ordinals(stateful_set)},
            stored={pod: get_ordinal(write.value) for pod, write in pods if write.new},
            outdated={pod for pod, write in pods if self._is_outdated(write.value)},
            ready={pod for pod, write in pods if has(write.value, "Ready")},
            failed={pod for pod, write in pods if has_ended(write.value)} | self._members.failed,
            terminating={pod for pod, write in pods if is_deleted(write.new)},
        )

    def _is_outdated(self, pod: Object) -> bool:
        """Whether the update strategy replaces a pod. One whose revision is unknown may have any template."""
        if controller(pod) not in self.last:
            return False
        stateful_set = self.last[controller(pod)].value
        strategy = stateful_set["spec"].get("updateStrategy") or {}
        partition = at(strategy, "rollingUpdate", "partition") or 0
        if strategy.get("type") == "OnDelete" or get_ordinal(pod) in _list_ordinals(stateful_set)[:partition]:
            return False
        revisions = [write.value for write in self.get_latest_writes("controllerrevisions").values()]
        templates = [
            make_template_key(revision["data"]) for revision in revisions if name(revision) == labels(pod).get(REVISION_LABEL)
        ]
        return make_template_key(stateful_set) not in templates


def _explain_others(old: Members, new: Members) -> Iterator[Proposal]:
    """Yield what users, kubelets and other clients have done."""
    for action, parameter, elements in (
        ("scale_up", "i", new.wanted - old.wanted),
        ("scale_down", "i", old.wanted - new.wanted),
        ("update", "p", new.outdated ^ old.outdated),
        ("become_unready", "p", old.ready - new.ready),
        ("fail", "p", new.failed - old.failed),
        ("evict", "p", new.terminating - old.terminating),
    ):
        for element in sorted(elements):
            yield action, {parameter: element}
    ordinals = old.stored | new.stored
    for pod in sorted(new.ready - old.ready):
        yield "become_ready", {"p": pod, "i": ordinals[pod]}
    for pod in sorted(old.stored.keys() - new.stored.keys()):
        yield "remove", {"p": pod, "i": ordinals[pod]}


def _has_stateful_set(pod: Object) -> bool:
    return any(owner.get("controller") and owner["kind"] == "StatefulSet" for owner in owners(pod))


def get_ordinal(pod: Object) -> str:
    """Return the name under which the peers of a pod know it."""
    return at(pod, "spec", "hostname") or name(pod)


def _list_ordinals(stateful_set: Object) -> list[str]:
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return [f"{name(stateful_set)}-{number}" for number in range(start, start + get_spec_replicas(stateful_set))]


STATEFUL_SET = build_store_mapping(StatefulSet)
OF_SCRIPTS = build_script_mapping(StatefulSet)._replace(hazards={"pods_converge": [ordinals_are_complete.id]})
