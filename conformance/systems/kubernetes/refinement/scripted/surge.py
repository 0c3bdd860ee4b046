"""The refinement mapping from a Deployment in a script to models/surge.py, which proves maxSurge and that a rollout ends.

The general mapping in ../surge.py has to guess what the controllers have cached. This subclass reads their real informer cache
and work queue. An informer takes all pending events together, so the cache is either unchanged since the previous step, or
equal to the store.

When the Deployment is no longer in the real queue, the mapping yields the action `finish`. Its guard requires that no work is
left, which detects a lost wake-up.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement import surge
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas, get_status_count
from kubeproof.conformance.systems.kubernetes.scripted.caches import DEPLOYMENT_CONTROLLER, CacheSnapshot, is_current
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, ERROR, Step
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models import surge as spec

QUEUEING = ("pause", "roll_over", "lower_limit")
"""The actions of the base class that queue the Deployment. Its other changes by users follow a `pause`."""


class Surge(surge.Surge):
    """The sizes and the available pods that the Deployment controller has cached, and whether it has the key queued."""

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._versions: list[Object] = []
        """The ReplicaSets in the real cache when it last had the stored ones."""
        self._cached: list[tuple[str, int]] = []
        self._counted: set[str] = set()
        self._awaits = False
        self._is_queued = True
        self._has_dropped_error = False
        self._turn = -1
        self._knows_sizes = True
        """Whether the present sync has started with the stored sizes."""

    def compute_state(self) -> Tuples:
        return {
            **super().compute_state(),
            spec.cached: self._cached,
            spec.counted: self._counted,
            spec.awaits: [()] if self._awaits else [],
            spec.queued: [()] if self._is_queued else [],
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        assert isinstance(step, Step)
        for action, arguments in self._explain_step(writes, step):
            self._is_queued |= action in QUEUEING
            yield action, arguments

    def _explain_step(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        yield from self.pass_time(step.time)
        if step.cached:
            yield from self._follow_manager(step.cached)
        if step.name == CRASH:
            yield "stop", {}
            yield self._refresh_cache("start")
        if step.name == ERROR and isinstance(step.cause, Request):
            self._has_dropped_error |= self._shrinks_old(step.cause)
        yield from super().follow(writes, step)

    def _follow_manager(self, cached: CacheSnapshot) -> Iterator[Proposal]:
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
            yield self._refresh_cache("observe")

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
            yield "finish", {}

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
        self._cached = self.list_given()
        self._counted = {*self.reported}
        self._awaits = False
        self._knows_sizes = True
        self._is_queued = True
        return action, {}

    def explain_resize(self, action: str, arguments: dict[str, object]) -> Iterator[Proposal]:
        """Map a resize. A sync starts from its cache, and knows what it has written itself since."""
        if action == "grow" and self._awaits and self._knows_sizes:
            yield self._refresh_cache("observe")
        self._awaits = True
        yield action, arguments

    def explain_observed_size(self, _write: Write) -> Iterator[Proposal]:
        """Yield nothing: the real cache at a later step shows the observed size."""
        yield from ()


SURGE = build_script_mapping(Surge)
