"""The refinement mapping from StatefulSets and their pods to models/stateful_set.

The specification proves that there is one pod for each ordinal, that none is deleted without a reason, and that the pods
converge. The mapping (see abstraction.py) takes a pod's host name as its ordinal, since that is how its peers know it. If its
name in the store differs, the specification rejects its creation.

There is one process at a time, and a request is applied in the step that sends it. failover_model/stateful_set.py has the other
cases. In scripts, a creation or deletion is checked against the controller's cache. Where only writes are known, as of a real
controller, it is checked against the stored pods, and against the last state in which the pod before was ready.

When all informers of a script have caught up, the mapping declares the work queue empty. The specification allows that only if no
work is left, which detects a lost wake-up.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.refinement.maps import Progress
from kubeproof.conformance.systems.kubernetes.model.programs import Programs
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has,
    has_ended,
    is_deleted,
    is_healthy,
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
from kubeproof.models.logic import Hypothesis, exists, forall
from kubeproof.models.stateful_set import state as spec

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
    progress = Progress(unneeded=frozenset({"uids_remain", "one_leader_remains", "gaps_have_a_first"}), settled=IS_SETTLED)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._members = Members(set(), {}, set(), set(), set(), set())
        self._pods: dict[str, Write] = {}
        """The latest write of each pod that belonged to a StatefulSet when it was created."""
        self._last_healthy: dict[str, Object] = {}
        """By ordinal, the latest version of a pod that was healthy."""
        self._stale_claims: set[str] = set()
        self._may_retry = False
        self._process = 0
        """The number of the present process, or 0 before the first has started."""
        self._cache: SenderCache | None = None
        """The cache with which the controller has decided on the latest step, if that is known."""

    def compute_rigid(self, elements: Elements) -> Tuples:
        ordinals = elements[spec.Ordinal]
        return {
            spec.name_for: [(ordinal, ordinal) for ordinal in ordinals],
            spec.precedes: [(previous, each) for each in ordinals if (previous := self._find_predecessor(each)) in ordinals],
            spec.ordered: [()] if any(map(is_ordered, self.list_versions("statefulsets"))) else [],
        }

    @cached_property
    def _independent(self) -> set[str]:
        """The ordinals that wait for no other in some version: the first, or with Parallel all."""
        versions = self.list_versions("statefulsets")
        return {ordinal for each in versions for ordinal in list_ordinals(each)[: 1 if is_ordered(each) else None]}

    def _find_predecessor(self, ordinal: str) -> str | None:
        prefix, _, number = ordinal.rpartition("-")
        if ordinal in self._independent or not number.isdecimal() or int(number) == 0:
            return None
        return f"{prefix}-{int(number) - 1}"

    def list_fixed_elements(self) -> Elements:
        ordinals = [ordinal for stateful_set in self.list_versions("statefulsets") for ordinal in list_ordinals(stateful_set)]
        return {spec.Name: [*ordinals, *map(get_ordinal, self.list_versions("pods"))]}

    def compute_state(self) -> Tuples:
        return {
            spec.leads: [self._process] if self._process else [],
            spec.creating: (),
            spec.deleting: (),
            spec.wanted: self._members.wanted,
            spec.stored: self._members.stored.items(),
            spec.name: [(pod, name(write.value)) for pod, write in self._pods.items()],
            spec.outdated: self._members.outdated,
            spec.ready: self._members.ready,
            spec.failed: self._members.failed,
            spec.terminating: self._members.terminating,
            spec.stale_claim: self._stale_claims,
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        if not self._process:
            yield self._start()
        if isinstance(step, Step):
            is_decision = any(write.actor == AGENT for write in writes)
            self._cache = step.sender_cache if is_decision else None
            yield from self._explain_event(step)
        yield from super().follow(writes, step)

    def _act(self, action: str, **arguments: object) -> Proposal:
        return action, {"c": self._process, **arguments}

    def _start(self) -> Proposal:
        self._process += 1
        return self._act("start")

    def _explain_event(self, step: Step) -> Iterator[Proposal]:
        if step.name == CRASH:
            yield self._act("stop")
            yield self._start()
        elif step.name == ERROR:
            self._may_retry = True
            yield self._act("enqueue")
        elif step.name == CAUGHT_UP and not self._may_retry and not self._may_wait():
            yield from map(self._act, ("observe_spec", "observe", "finish"))

    def _explain_cache(self, ordinal: str, members: Members) -> Iterator[Proposal]:
        """Give the process the pod and the claim of an ordinal with which it decides."""
        yield self._act("observe")
        if self._cache is None:
            yield self._act("observe_claim", i=ordinal)
            return
        yield from self._replace_cached(ordinal, members, self._cache.pods)
        holders = [owner["name"] for claim in self._cache.claims for owner in owners(claim) if owner["kind"] == "Pod"]
        yield self._act("deliver_claim", i=ordinal, is_stale=ordinal in holders)

    def _replace_cached(self, ordinal: str, members: Members, pods: Sequence[Object]) -> Iterator[Proposal]:
        """Give the process the one of some pods that has an ordinal, instead of the stored one."""
        for pod, its_ordinal in members.stored.items():
            if its_ordinal == ordinal:
                yield self._act("deliver_pod", p=pod, i=ordinal, is_present=False, is_up=False, has_failed=False)
        if cached := find_member(pods, ordinal):
            yield self._deliver(cached)

    def _deliver(self, pod: Object) -> Proposal:
        state = {"is_present": True, "is_up": is_healthy(pod), "has_failed": has_ended(pod)}
        return self._act("deliver_pod", p=uid(pod), i=get_ordinal(pod), **state)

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
            if is_healthy(write.new):
                self._last_healthy[get_ordinal(write.value)] = write.value
        self._members = self._find_members()
        if is_member and write.creates:
            yield from self._explain_creation(write, old)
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

    def _explain_creation(self, write: Write, old: Members) -> Iterator[Proposal]:
        pod = write.value
        ordinal = get_ordinal(pod)
        yield self._act("observe_spec")
        yield from self._explain_cache(ordinal, old)
        previous = self._find_predecessor(ordinal)
        if previous and write.actor == AGENT:
            yield from self._replace_cached(previous, old, self._cache.pods if self._cache else [*self._last_healthy.values()])
        elif previous:  # A scenario may start with any pods. They have a past that no write shows.
            yield self._act("deliver_pod", p=uid(pod), i=previous, is_present=True, is_up=True, has_failed=False)
        yield self._act("request_pod", p=uid(pod), i=ordinal)
        yield "create", {"p": uid(pod), "i": ordinal, "n": name(pod)}

    def _explain_deletion(self, write: Write, old: Members) -> Iterator[Proposal]:
        """Map a deletion by the controller. Without a UID or a reason, it was meant for an earlier pod of that name, if any."""
        pod = uid(write.value)
        ordinal = old.stored[pod]
        intended = at(write.body, "preconditions", "uid")
        if intended not in self._pods:
            doomed = [other for other in sorted(old.failed | old.outdated) if name(self._pods[other].value) == name(write.value)]
            has_reason = pod in doomed or ordinal not in old.wanted
            intended = pod if has_reason else next(iter(doomed), pod)
        yield self._act("observe_spec")
        if intended == pod:
            yield from self._explain_cache(ordinal, old)
        else:
            yield self._deliver(self._pods[intended].value)
        yield self._act("condemn", p=intended, i=ordinal)
        yield "delete", {"p": pod, "i": ordinal}

    def _find_members(self) -> Members:
        stateful_sets = [write.new for write in self.get_latest_writes("statefulsets").values() if write.new]
        pods = self._pods.items()
        return Members(
            wanted={ordinal for stateful_set in stateful_sets for ordinal in list_ordinals(stateful_set)},
            stored={pod: get_ordinal(write.value) for pod, write in pods if write.new},
            outdated={pod for pod, write in pods if self._is_outdated(write.value)},
            ready={pod for pod, write in pods if has(write.value, "Ready")},
            failed={pod for pod, write in pods if has_ended(write.value)} | self._members.failed,
            terminating={pod for pod, write in pods if is_deleted(write.new)},
        )

    def _is_outdated(self, pod: Object) -> bool:
        owner = self.last.get(controller(pod))
        return owner is not None and self._replaces(owner.value, pod)

    def _replaces(self, stateful_set: Object, pod: Object) -> bool:
        """Whether the update strategy replaces a pod. One whose revision is unknown may have any template."""
        strategy = stateful_set["spec"].get("updateStrategy") or {}
        partition = at(strategy, "rollingUpdate", "partition") or 0
        if strategy.get("type") == "OnDelete" or get_ordinal(pod) in list_ordinals(stateful_set)[:partition]:
            return False
        revisions = [write.value for write in self.get_latest_writes("controllerrevisions").values()]
        templates = [
            make_template_key(revision["data"]) for revision in revisions if name(revision) == labels(pod).get(REVISION_LABEL)
        ]
        return make_template_key(stateful_set) not in templates


def _explain_others(old: Members, new: Members) -> Iterator[Proposal]:
    """Yield what users, kubelets and other clients have done."""
    removed = old.stored.keys() - new.stored.keys()
    for action, parameter, elements in (
        ("scale_up", "i", new.wanted - old.wanted),
        ("scale_down", "i", old.wanted - new.wanted),
        ("update", "p", new.outdated ^ old.outdated),
        ("become_unready", "p", old.ready - new.ready),
        ("fail", "p", new.failed - old.failed),
        ("evict", "p", new.terminating - old.terminating - removed),
    ):
        for element in sorted(elements):
            yield action, {parameter: element}
    ordinals = old.stored | new.stored
    for pod in sorted(new.ready - old.ready):
        yield "become_ready", {"p": pod, "i": ordinals[pod]}
    for pod in sorted(removed):
        if pod in old.terminating:
            yield "remove", {"p": pod, "i": ordinals[pod]}
        else:
            yield "force_delete", {"p": pod}


def find_member(pods: Sequence[Object], ordinal: str) -> Object | None:
    """Return the pod of a StatefulSet that has this ordinal."""
    return next((pod for pod in pods if _has_stateful_set(pod) and get_ordinal(pod) == ordinal), None)


def _has_stateful_set(pod: Object) -> bool:
    return any(owner.get("controller") and owner["kind"] == "StatefulSet" for owner in owners(pod))


def get_ordinal(pod: Object) -> str:
    """Return the name under which the peers of a pod know it."""
    return at(pod, "spec", "hostname") or name(pod)


def is_ordered(stateful_set: Object) -> bool:
    """Whether each pod of a StatefulSet waits for the one before it."""
    return bool(at(stateful_set, "spec", "podManagementPolicy") != "Parallel")


def list_ordinals(stateful_set: Object) -> list[str]:
    """Return the ordinals that a StatefulSet wants."""
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return [f"{name(stateful_set)}-{number}" for number in range(start, start + get_spec_replicas(stateful_set))]


def _list_broken(model: Model) -> list[Hypothesis]:
    assert isinstance(model.system, Programs)
    return [] if model.system.fixes.deletes_with_uid else [spec.BY_UID]


STATEFUL_SET = build_store_mapping(StatefulSet)._replace(breaks=_list_broken)
# No script lasts until a resync.
_HAZARDS = {theorem: [ordinals_are_complete.id] for theorem in ("pods_converge", "pods_recover")}
OF_SCRIPTS = build_script_mapping(StatefulSet)._replace(hazards=_HAZARDS)
