"""The refinement mapping from PVCs and the pods that use them to models/claim_protection.py.

The specification says when a PVC may lose its finalizer. Such a write becomes the decision `release` and the arrival of its
request (see ../abstraction.py). In a world, that decision is checked against the controller's real cache and its latest LIST of
pods. In a script, `FollowedLeaders` also checks how each leader has come by them. Of a real controller only the writes are known:
`check` and `conform` try each state that its cache may have had, and its LIST may be from any earlier time.
"""

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    items,
    name,
    namespace,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.conduct import MANAGER
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, PROTECTION, PROTECTOR, ends_protection
from kubeproof.conformance.systems.kubernetes.scripted.caches import PodList, ProtectorSnapshot, SenderCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, ERROR, EXIT, PAUSE, RESUME, Step
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models import claim_protection as spec
from kubeproof.models.hypotheses import ONE_WRITER
from kubeproof.models.logic import Hypothesis

LEADER = "leader"
UNMET = spec.FRESH_LIST, spec.NO_LATE_PODS
"""The hypotheses that the reference breaks, as the release does."""


class ClaimProtection(Abstraction):
    """Identifies claims and pods by UID. It ignores the pods that have no node, or name no claim."""

    specification = spec.claim_protection
    kinds = ("pods", CLAIMS)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._placed: dict[str, Object] = {}
        self._removed: set[str] = set()
        self._deleted: set[str] = set()
        self._released: set[str] = set()
        self._memory: Tuples = {}
        """What the controller had before the latest step, if that has released a claim."""

    def list_uncovered(self) -> list[str]:
        is_forced = any(write.actor != PROTECTOR and ends_protection(write) for write in self.writes)
        return ["users who remove the finalizer of a PVC"] if is_forced else []

    def compute_rigid(self, elements: Elements) -> Tuples:
        claims = [self.last[claim].value for claim in elements[spec.Claim]]
        pods = [self._placed[pod] for pod in elements[spec.Pod]]
        return {spec.names: [(pod, uid(claim)) for claim in claims for pod in _select_users(claim, pods)]}

    def compute_state(self) -> Tuples:
        return {
            spec.placed: self._placed,
            spec.removed: self._removed,
            spec.deleted: self._deleted,
            spec.released: self._released,
            spec.releasing: (),
        }

    def get_prior_facts(self) -> Tuples:
        return self._memory

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        self._memory = {}
        for write in writes:
            self.last[uid(write.value)] = write
            if write.kind == CLAIMS:
                yield from self._explain_claim(write, step.sender_cache)
            elif node_of(write.value) and _list_names(write.value):
                yield from self._explain_pod(write)

    def _explain_pod(self, write: Write) -> Iterator[Proposal]:
        pod = uid(write.value)
        if pod not in self._placed:
            self._placed[pod] = write.value
            yield "place", {"p": pod}
        if write.new is None:
            self._removed.add(pod)
            yield "remove", {"p": pod}

    def _explain_claim(self, write: Write, cache: SenderCache | None) -> Iterator[Proposal]:
        claim = uid(write.value)
        if ends_protection(write):
            self._released.add(claim)
            yield from self._explain_release(write, cache)
        elif is_deleted(write.new) and claim not in self._deleted:
            self._deleted.add(claim)
            yield "delete", {"k": claim}

    def _explain_release(self, write: Write, cache: SenderCache | None) -> Iterator[Proposal]:
        claim = write.value
        present = _select_users(claim, [pod for key, pod in self._placed.items() if key not in self._removed])
        cached = _select_users(claim, cache.pods) if cache else present
        # A real LIST may be older than each pod, and nothing shows whether it has followed the deletion.
        listed = cache.listed_pods if cache else ()
        users = _select_users(claim, listed or ())
        self._memory = {
            spec.leads: [LEADER],
            **dict.fromkeys((spec.cached_deleted, spec.cached_placed, spec.cached_removed), ()),
            spec.has_list: [] if listed is None else [LEADER],
            spec.listed: [(LEADER, pod) for pod in users],
            spec.listed_after: [] if cache else [(LEADER, uid(claim))],
        }
        # The update names a resourceVersion, so its sender has cached the claim that it replaces.
        yield "deliver_claim", {"c": LEADER, "k": uid(claim), "is_deleted": is_deleted(write.old)}
        for pod in cached:
            yield "deliver_pod", {"c": LEADER, "p": pod, "is_placed": True, "is_removed": False}
        if listed is not None and users == present and is_deleted(write.old):
            yield "list_pods", {"c": LEADER}
        yield "release", {"c": LEADER, "k": uid(claim)}
        yield "apply_release", {"k": uid(claim)}


@dataclass
class _Leader:
    """The memory of one run of the controller, by UIDs."""

    name: str
    deleted: set[str]
    placed: set[str]
    removed: set[str]
    leads: bool = True
    has_list: bool = False
    listed: set[str] = field(default_factory=set)
    listed_after: set[str] = field(default_factory=set)
    pod_list: PodList | None = None


class FollowedLeaders(ClaimProtection):
    """Follows each leader of a script from its start to its end, by the snapshots of its caches and its LISTs.

    A snapshot shows what the leader has done since the previous step, so its actions precede those of the step's write.
    """

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._leaders: list[_Leader] = []
        self._acting: list[_Leader] = []
        """The last of these acts. Before it is the present leader, if a former one has resumed."""
        self._paused: list[_Leader] = []
        self._namespaces = {namespace(claim) for claim in self.list_versions(CLAIMS) if is_deleted(claim)}
        """Those of the deleted claims. A LIST of any other namespace says nothing about their pods."""

    def list_uncovered(self) -> list[str]:
        # The specification has one LIST for each leader.
        return super().list_uncovered() + (["deleted PVCs in several namespaces"] if len(self._namespaces) > 1 else [])

    def compute_state(self) -> Tuples:
        leaders = self._leaders
        return {
            **super().compute_state(),
            spec.leads: [each.name for each in leaders if each.leads],
            spec.cached_deleted: [(each.name, claim) for each in leaders for claim in each.deleted],
            spec.cached_placed: [(each.name, pod) for each in leaders for pod in each.placed],
            spec.cached_removed: [(each.name, pod) for each in leaders for pod in each.removed],
            spec.has_list: [each.name for each in leaders if each.has_list],
            spec.listed: [(each.name, pod) for each in leaders for pod in each.listed],
            spec.listed_after: [(each.name, claim) for each in leaders for claim in each.listed_after],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if step.protector:
            yield from self._follow_leader(step, step.protector)
        yield from super().follow(writes, step)

    def _follow_leader(self, step: Step, snapshot: ProtectorSnapshot) -> Iterator[Proposal]:
        event = step.name if step.process == MANAGER else ""
        if not self._leaders:
            yield self._start()
        if event == RESUME:
            self._acting.append(self._paused.pop())
        elif event == EXIT:
            yield self._stop()
        leader = self._acting[-1]
        is_idle = step.name == CAUGHT_UP
        if snapshot.claims is not None:
            yield from self._follow_claims(leader, snapshot.claims, has_caught_up=is_idle)
        if snapshot.pods is not None:
            yield from self._follow_pods(leader, snapshot.pods, has_caught_up=is_idle)
        pod_list = snapshot.pod_list
        if pod_list and pod_list is not leader.pod_list and pod_list.namespace in self._namespaces:
            yield self._list_pods(leader, pod_list)
        if is_idle and leader.has_list:  # A batch that has keys left keeps its process from being idle.
            leader.has_list = False
            yield "end_batch", {"c": leader.name}
        if event == ERROR and (claim := _find_released_claim(step.cause)):
            yield "release", {"c": leader.name, "k": claim}
            yield "reject_release", {"k": claim}
        elif event == CRASH:
            yield self._stop()
            yield self._start()
        elif event == PAUSE:
            self._paused.append(self._acting.pop())
            yield self._start()

    def _start(self) -> Proposal:
        leader = _Leader(f"{LEADER} {len(self._leaders) + 1}", {*self._deleted}, {*self._placed}, {*self._removed})
        self._leaders.append(leader)
        self._acting.append(leader)
        return "start", {"c": leader.name}

    def _stop(self) -> Proposal:
        leader = self._acting.pop()
        leader.leads = False
        return "stop", {"c": leader.name}

    def _follow_claims(self, leader: _Leader, cached: Sequence[Object], *, has_caught_up: bool) -> Iterator[Proposal]:
        """Map the changes of the cache. A claim that has left it keeps its last state."""
        for claim in sorted(cached, key=uid):
            key = uid(claim)
            if is_deleted(claim) == (key in leader.deleted):
                continue
            leader.deleted ^= {key}
            if has_caught_up and is_deleted(claim) == (key in self._deleted):
                yield "observe_claim", {"c": leader.name, "k": key}
            else:
                yield "deliver_claim", {"c": leader.name, "k": key, "is_deleted": is_deleted(claim)}

    def _follow_pods(self, leader: _Leader, cached: Sequence[Object], *, has_caught_up: bool) -> Iterator[Proposal]:
        """Map the changes of the cache. A pod that has left it counts as removed."""
        present = _select_placed(cached)
        for pod in sorted(present ^ (leader.placed - leader.removed)):
            is_removed = pod not in present
            leader.placed.add(pod)
            leader.removed = leader.removed | {pod} if is_removed else leader.removed - {pod}
            if has_caught_up and is_removed == (pod in self._removed):
                yield "observe_pod", {"c": leader.name, "p": pod}
            else:
                yield "deliver_pod", {"c": leader.name, "p": pod, "is_placed": True, "is_removed": is_removed}

    def _list_pods(self, leader: _Leader, pod_list: PodList) -> Proposal:
        """Map a LIST. That of the specification also has the stored pods of all other namespaces."""
        others = {key for key, pod in self._placed.items() if namespace(pod) != pod_list.namespace} - self._removed
        leader.pod_list = pod_list
        leader.has_list = True
        leader.listed = _select_placed(pod_list.pods) | others
        leader.listed_after = {*leader.deleted}
        return "list_pods", {"c": leader.name}

    def _explain_release(self, write: Write, cache: SenderCache | None) -> Iterator[Proposal]:  # noqa: ARG002
        claim = uid(write.value)
        yield "release", {"c": self._acting[-1].name, "k": claim}
        yield "apply_release", {"k": claim}


def _find_released_claim(request: object) -> str:
    """Return the UID of the claim whose protection a request of the controller would end, or "" for any other request."""
    if not (isinstance(request, Request) and request.method == "PUT" and request.headers["user-agent"].endswith(PROTECTOR)):
        return ""
    claim = json.loads(request.body)
    return "" if PROTECTION in finalizers(claim) else uid(claim)


def _select_placed(pods: Iterable[Object]) -> set[str]:
    """Return the UIDs of those pods that have a node and name any claim."""
    return {uid(pod) for pod in pods if node_of(pod) and _list_names(pod)}


def _list_names(pod: Object) -> list[str]:
    """Return the names of the claims of a pod, without those of its ephemeral volumes."""
    return [*filter(None, [at(volume, "persistentVolumeClaim", "claimName") for volume in items(pod, "spec", "volumes")])]


def _select_users(claim: Object, pods: Iterable[Object]) -> list[str]:
    """Return the UIDs of those pods that have a node and name a claim."""
    return sorted(
        uid(pod) for pod in pods if node_of(pod) and namespace(pod) == namespace(claim) and name(claim) in _list_names(pod)
    )


def _list_broken(model: Model) -> list[Hypothesis]:
    has_pauses = isinstance(model.system, Executions) and PAUSE in model.system.kinds
    return [*UNMET, ONE_WRITER] if has_pauses else [*UNMET]


CLAIM_PROTECTION = build_script_mapping(FollowedLeaders, follows_pauses=True)._replace(
    breaks=_list_broken, lacks_for_goals=lambda _: ["a leader whose work queue the mapping follows"]
)
