"""Checks the guarantees of Kubernetes (systems/kubernetes/rules) on every write during a test of the operator harness.

These rules are the main oracle when `kubeproof conform` tests a real controller manager or scheduler. They accept a write if
some state that the writer's cache could hold justifies it. So this module keeps the history of writes, and tells the rules what
the harness knows: when all caches were last current, which responses were lost, and how far the clocks differ. After each step
it also checks the rules about converged states.
"""

from collections.abc import Iterable, Sequence
from math import inf

from kubeproof.conformance.operators.harness.control_plane.replacement import (
    ATTACHER,
    AUTOSCALER,
    BINDER,
    CRON_JOBS,
    NODE_LIFECYCLE,
    NODE_RANGES,
    TAINT_EVICTION,
    Replacement,
)
from kubeproof.conformance.operators.harness.control_plane.scripts import find_due_rules
from kubeproof.conformance.operators.harness.control_plane.server import derive_object_key
from kubeproof.conformance.operators.harness.control_plane.wall_clock import WallClock
from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.writes import NO_REQUEST, Write
from kubeproof.conformance.systems.kubernetes.rules.checker import (
    Checker,
    describe,
    is_violated,
    load_all_rules,
    select_rules_with,
)
from kubeproof.conformance.systems.kubernetes.rules.monitor import Monitor
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    BODIES,
    CLOUD,
    CONFORM,
    CONVERGED,
    FLAGS,
    MACHINES,
    Check,
    Mismatch,
)
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER
from kubeproof.impl.node.machine import POD_ADDRESSES, Machine

REFERENCE_CHECKER = Checker(select_rules_with(BODIES, CLOUD, FLAGS, MACHINES))
RELEASE_CHECKER = Checker(select_rules_with(BODIES, CLOUD, CONFORM, FLAGS, MACHINES))
QUOTAS = "quotas_show_the_usage"
ESTABLISHED_BY = {
    "autoscalers_reach_their_range": (AUTOSCALER,),
    "broken_ordinals_are_repaired": ("statefulset-controller",),
    "budgets_show_the_allowance": ("disruption-controller",),
    "claims_follow_the_policy": ("statefulset-controller",),
    "claims_that_fit_are_bound": (BINDER,),
    "cron_jobs_forget_ended_jobs": (CRON_JOBS,),
    "daemon_sets_report_their_pods": ("daemonset-controller",),
    "daemons_are_replaced": ("daemonset-controller",),
    "daemons_are_where_they_belong": ("daemonset-controller",),
    "deployments_report_their_pods": ("deployment-controller",),
    "endpoints_are_ready_pods": ("endpoints-controller", "endpointslice-controller", "endpointslice-mirroring-controller"),
    "ephemeral_volumes_get_claims": ("ephemeral-volume-controller",),
    "expired_jobs_are_deleted": ("ttl-after-finished-controller",),
    "garbage_is_collected": ("garbage-collector-controller",),
    "intolerant_pods_are_evicted": (TAINT_EVICTION,),
    "jobs_make_progress": ("job-controller",),
    "jobs_report_their_pods": ("job-controller",),
    "namespaces_are_furnished": ("namespace-controller", "root-ca-certificate-publisher-controller", "serviceaccount-controller"),
    "new_cron_jobs_start": (CRON_JOBS,),
    "nodes_get_ranges": (NODE_RANGES,),
    "ordinals_are_complete": ("statefulset-controller",),
    "pods_get_their_device_claims": ("resourceclaim-controller",),
    "pods_that_fit_are_bound": (SCHEDULER,),
    "pods_with_free_devices_are_bound": (SCHEDULER,),
    QUOTAS: ("resourcequota-controller",),
    "replica_sets_report_their_pods": ("replicaset-controller", "replicationcontroller-controller"),
    "replicas_are_reached": ("replicaset-controller", "replicationcontroller-controller"),
    "roles_aggregate_what_they_select": ("clusterrole-aggregation-controller",),
    "rollouts_complete": ("deployment-controller",),
    "slices_describe_their_pods": ("endpointslice-controller",),
    "stateful_sets_report_their_pods": ("statefulset-controller",),
    "suited_nodes_have_daemons": ("daemonset-controller",),
    "taints_follow_conditions": (NODE_LIFECYCLE,),
    "taints_follow_readiness": (NODE_LIFECYCLE,),
    "unused_claims_are_released": ("persistentvolumeclaim-protection-controller",),
    "unused_devices_are_released": ("resourceclaim-controller",),
    "unused_volumes_are_detached": (ATTACHER,),
    "volumes_report_their_phase": (BINDER,),
}
"""The rules about converged states, each with the controllers that establish it. It is checked only if one is replaced.

With an operator none is: the clock does not jump to all timers, and a webhook may block a controller.
"""
WITHOUT_ROW = "ESTABLISHED_BY in conformance/operators/harness/control_plane/rules.py does not name its controllers"
SKEW_S = 2.0
"""Timestamps have whole seconds, and a request waits for its turn."""


def list_rules_without_row() -> list[str]:
    """Return the rules that lack their row in ESTABLISHED_BY. Those about the cloud need none: no plan replaces its manager."""
    converged = [rule.id for rule in RELEASE_CHECKER.rules if CONVERGED in rule.kinds and CLOUD not in rule.needs]
    return [id_ for id_ in converged if id_ not in ESTABLISHED_BY]


class Rules:
    """The monitor of one test. The cluster keeps `step` up to date, and `position`, the number of its recorded writes."""

    def __init__(
        self, replacement: Replacement, cloud: Cloud, machines: Sequence[Machine], creations: Iterable[Write], wall: WallClock
    ) -> None:
        self._wall = wall
        flags = Flags(replacement.node_grace_s, POD_ADDRESSES, replacement.scheduler_names, replacement.startup_grace_s)
        self.history = History(wall.read(), cloud, {machine.name: machine for machine in machines}, flags=flags)
        self._plurals: dict[tuple[str, str], str] = {}
        for write in creations:
            self._plurals[_get_type(write.value)] = write.kind
            self.history.add(write)
        self.monitor = Monitor(RELEASE_CHECKER if replacement.names else REFERENCE_CHECKER, self.history, self._add_finding)
        self.findings: list[RuleFinding] = []
        self.unchecked = dict.fromkeys(list_rules_without_row() if replacement.names else [], WITHOUT_ROW)
        """The rules that could not judge some object at the end of a step, each with the reason."""
        self._unsettled: dict[str, str] = {}
        self.step = 0
        self.position = 0
        self._recorded: RecordedWrite | None = None
        self.has_former_leader_written = False
        self._replacement = replacement
        self._converged = {id_ for id_, names in ESTABLISHED_BY.items() if replacement.names.intersection(names)}
        if replacement.has_own_ranges and not replacement.script:
            self._converged.discard("nodes_get_ranges")
        self._requests: list[Request] = []
        """The requests of the replaced controllers whose writes the history still has."""
        self._settled = self.history.count
        self._ahead_s = 0.0
        self._behind_s = 0.0

    def list_creations(self) -> list[Write]:
        """Return writes that create all present objects, with which another history can start."""
        latest = [version.write for versions in self.history.store.latest.values() for version in versions.values()]
        return [write._replace(old=None, request=NO_REQUEST) for write in latest if write.new]

    def check_write(self, write: Write, now: float, recorded: RecordedWrite | None) -> None:
        """Check a write, which happens when the clock of the built-in components shows `now`."""
        self.check_cloud(now)
        if write.actor in self._replacement.actors:
            self._requests.append(write.request)
            self.history.skew_s = SKEW_S
        # A stale cache excuses no controller that must read from the API server first. Those of nodes trust their caches, and
        # a former leader may have read before its pause.
        may_be_old = write.actor == ACCOUNTS[NODE_LIFECYCLE] or self.has_former_leader_written
        self.history.read = self.history.observed if may_be_old else self._settled
        self._plurals[_get_type(write.value)] = write.kind
        self._recorded = recorded
        self.monitor.add(write)

    def check_cloud(self, now: float) -> None:
        """Check the calls that the cloud has got meanwhile."""
        self._set_time(now)
        while self.history.cloud.changes:
            call = self.history.cloud.changes.pop(0)
            self.monitor.note(self.monitor.checker.check_event(CLOUD, call, self.history), call)

    def is_converged(self, now: float) -> bool:
        """Whether the replaced controllers have established all that they should."""
        return not any(map(is_violated, self._evaluate_converged(now).values()))

    def find_period_s(self, now: float) -> float:
        """Return how long it may take until a periodic pass establishes what is still missing."""
        unmet = [id_ for id_, result in self._evaluate_converged(now).items() if is_violated(result)]
        return max((self._replacement.periods_s.get(name, 0) for id_ in unmet for name in ESTABLISHED_BY[id_]), default=0)

    def check_converged(self, now: float) -> None:
        """Check the state at the end of a step."""
        self.monitor.note(self._evaluate_converged(now), None)
        self.unchecked |= self._unsettled

    def note_settled(self, *, is_any_cache_stale: bool) -> None:
        """Note that no component has work. A replaced controller whose cache is stale may still act on earlier states."""
        self._settled = self.history.count
        if not (is_any_cache_stale and self._replacement.names):
            self.history.forget_until(inf)
            self._requests = []

    def note_unacknowledged(self, *, only_last: bool = False) -> None:
        """Note that the leader does not know that the earlier requests have taken effect, or only that the last one has."""
        unacknowledged = self._requests[-1:] if only_last else self._requests
        for request in unacknowledged:
            self.history.note_failure(request)

    def take_violations(self) -> list[str]:
        """Return the rules that are violated so far, and forget their findings, which are not those of a newer version."""
        violated = dict.fromkeys(finding.property for finding in self.findings)
        self.findings = []
        return [*violated]

    def note_failed_creation(self) -> None:
        """Note that admission may have counted an object that does not exist. A quota keeps that until its resync."""
        self._converged.discard(QUOTAS)

    def _evaluate_converged(self, now: float) -> dict[str, Check]:
        self._set_time(now)
        results = {}
        self._unsettled = {}
        due = self._converged
        if script := self._replacement.script:
            due = due & find_due_rules(script, self.step)
        # A result names the first violation, and a missing pod says more than a wrong count of pods.
        for id_ in sorted(due, key=lambda id_: (CONFORM in load_all_rules()[id_].needs, id_)):
            self.history.unsettled = ""
            results[id_] = load_all_rules()[id_].holds(None, self.history)
            if self.history.unsettled:
                self._unsettled[id_] = self.history.unsettled
        return results

    def _set_time(self, now: float) -> None:
        """Set the rules' clock. With a replaced component that is real time, and the built-in ones count as skewed."""
        if not self._replacement.names:
            self.history.now = now
            return
        self.history.now = self._wall.read()
        # A timer may start while their clock is behind, and end while it is ahead.
        self._ahead_s = max(self._ahead_s, now - self.history.now)
        self._behind_s = max(self._behind_s, self.history.now - now)
        self.history.skew_s = SKEW_S + self._ahead_s + self._behind_s

    def _add_finding(self, rule: str, mismatch: Mismatch, cause: object) -> None:
        values = [mismatch.about, *mismatch.related]
        recorded = None
        if isinstance(cause, Write):
            values.append(cause.value)
            recorded = self._recorded
        objects = {self._derive_key(value): value for value in values if value}
        witness = Witness(self.position, recorded, tuple(objects.values()))
        self.findings.append(Finding(rule, describe(mismatch, cause), mismatch.code, tuple(objects), self.step, (witness,)))

    def _derive_key(self, value: Object) -> Key:
        return derive_object_key(Write("", self._plurals[_get_type(value)], None, value))


def _get_type(value: Object) -> tuple[str, str]:
    return value["apiVersion"], value["kind"]
