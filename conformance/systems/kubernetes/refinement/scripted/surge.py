"""The refinement mapping from a Deployment in a script to models/surge, which proves maxSurge and that a rollout ends.

The general mapping in ../surge.py has to guess what the controllers have cached. This subclass reads their real informer cache
and work queue. An informer takes all pending events together, so the cache is either unchanged since the previous step, or
equal to the store.

When the Deployment is no longer in the real queue, the mapping yields the action `finish`. Its guard requires that no work is
left, which detects a lost wake-up.
"""

import json
from collections import Counter
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement import surge
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.refinement.surge import LEADER, PROMPT
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas, get_status_count
from kubeproof.conformance.systems.kubernetes.scripted.caches import DEPLOYMENT_CONTROLLER, CacheSnapshot, is_current
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, ERROR, Step
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models.surge import state as spec

QUEUEING = ("start", "observe", "observe_deployment", "resync", "catch_up")
BY_LEADER = {"c": LEADER}


class Surge(surge.Surge):
    """The sizes and the available pods that the Deployment controller has cached, and whether it has the key queued."""

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._versions: list[Object] = []
        """The ReplicaSets in the real cache when it last had the stored ones."""
        self._runs = False
        self._cached_edition = 0
        self._cached_limit = 0
        self._cached = Counter[str]()
        self._counted = Counter[str]()
        self._awaits = False
        self._is_queued = False
        self._has_dropped_error = False
        self._turn = -1
        self._knows_sizes = True
        """Whether the present sync has started with the stored sizes."""

    def compute_state(self) -> Tuples:
        return {
            **super().compute_state(),
            spec.runs: [LEADER] if self._runs else [],
            spec.cached_edition: [(LEADER, self._cached_edition)],
            spec.cached_limit: [(LEADER, self._cached_limit)],
            spec.cached: self.tabulate(self._cached, LEADER),
            spec.counted: self.tabulate(self._counted, LEADER),
            spec.awaits: [LEADER] if self._awaits else [],
            spec.queued: [LEADER] if self._is_queued else [],
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        assert isinstance(step, Step)
        for action, arguments in self._explain_step(writes, step):
            self._is_queued |= action in QUEUEING
            yield action, arguments

    def _explain_step(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        if not self._runs:
            yield from self._start()
        yield from self.pass_time(step.time)
        if step.cached:
            yield from self._follow_manager(step.cached)
        if step.name == CRASH:
            yield "stop", BY_LEADER
            yield from self._start()
        if step.name == ERROR and isinstance(step.cause, Request):
            self._has_dropped_error |= self._shrinks_old(step.cause)
        yield from super().follow(writes, step)

    def _follow_manager(self, cached: CacheSnapshot) -> Iterator[Proposal]:
        if any(deployment["spec"] == at(self.deployment, "spec") for deployment in cached.deployments):
            yield from self._observe_deployment()
        if is_current(cached.replica_sets, self.get_latest_writes("replicasets")):
            yield from self._follow_informer(cached)
            if not cached.is_queued and is_current(cached.deployments, self.get_latest_writes("deployments")):
                yield from self._explain_idle(cached)
        if cached.writes != self._turn:
            self._turn = cached.writes
            self._knows_sizes = not self._awaits

    def _follow_informer(self, cached: CacheSnapshot) -> Iterator[Proposal]:
        if cached.replica_sets != self._versions:
            self._versions = cached.replica_sets
            self._has_dropped_error = False
            yield self._refresh_cache("observe")
            for owner, write in self.get_latest_writes("replicasets").items():
                yield from self.observe_size(owner, get_spec_replicas(write.new))
        elif cached.is_queued and not self._is_queued:
            yield "resync", BY_LEADER

    def _explain_idle(self, cached: CacheSnapshot) -> Iterator[Proposal]:
        """Map a controller with a current cache and an empty queue.

        The key stays queued where the real controller waits for something that the specification lacks.
        """
        if at(self.deployment, "spec", "paused"):
            return
        yield from self.catch_up()
        # Recreate waits for terminating pods, and RollingUpdate for the status of a reduced ReplicaSet.
        is_rolling = at(self.deployment, "spec", "strategy", "type") == "RollingUpdate"
        awaits_status = any(get_status_count(replica_set) > get_spec_replicas(replica_set) for replica_set in cached.replica_sets)
        if self._is_queued and is_rolling and not awaits_status and not self._has_dropped_error:
            self._is_queued = False
            yield "finish", {**BY_LEADER, "has_failed": False}

    def _shrinks_old(self, request: Request) -> bool:
        """Whether a request shrinks an old ReplicaSet.

        Kubernetes drops its error, and does not retry (reconcileOldReplicaSets).
        """
        if request.method != "PUT" or not request.headers["user-agent"].endswith(DEPLOYMENT_CONTROLLER):
            return False
        wanted = json.loads(request.body)
        stored = self.get_latest_writes("replicasets").get(uid(wanted))
        return (
            stored is not None
            and uid(wanted) != self.latest_replica_set
            and get_spec_replicas(wanted) < get_spec_replicas(stored.new)
        )

    def _refresh_cache(self, action: str) -> Proposal:
        self._cached = self.sizes.copy()
        self._counted = self.reported.copy()
        self._awaits = False
        self._knows_sizes = True
        return action, BY_LEADER

    def _observe_deployment(self) -> Iterator[Proposal]:
        if self._cached_edition != self.edition:
            self._cached_edition = self.edition
            self._cached_limit = self.limit
            yield "observe_deployment", BY_LEADER

    def _start(self) -> Iterator[Proposal]:
        self._runs = True
        yield self._refresh_cache("start")
        yield from self._observe_deployment()

    def explain_resize(self, owner: str, size: int) -> Iterator[Proposal]:
        """Map a resize. A sync starts from its cache, and knows what it has written itself since."""
        if size > self.sizes[owner] and self._awaits and self._knows_sizes:
            yield self._refresh_cache("observe")
        self._awaits = True
        yield self.decide(LEADER, PROMPT, owner, self._cached[owner], size)
        yield "resize", {"r": PROMPT, "o": owner}

    def explain_observed_size(self, _write: Write) -> Iterator[Proposal]:
        """Yield nothing: the real cache at a later step shows the observed size."""
        yield from ()


SURGE = build_script_mapping(Surge)
