"""Checks `no_evict_healthy` in logs: a node that keeps renewing its Lease is not tainted as unreachable.

The taint unreachable:NoExecute evicts the node's pods. A controller manager that was paused can mistake its own pause for a
failure of the nodes. This rule remembers each node's last two renewals, and compares them with the time at which the taint
appears. A violation is a hazard only if the Lease of the controller managers shows such a pause.

A taint just after one missed renewal may be due to a short `--node-monitor-grace-period`, so it is only noted. A node that has
just come back can be tainted from a stale cache, which is a violation only once it has renewed its Lease twice.
"""

from collections import defaultdict, deque
from enum import IntEnum, auto
from functools import partial

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Moment, measure_seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ADDED
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import IN_NODE_LEASES, Condition, Lease, LeaseSpec, Node
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

ID = "no_evict_healthy"
UNREACHABLE = "node.kubernetes.io/unreachable"
RENEWALS_PER_DURATION = 4
"""A kubelet renews its Lease so often within the Lease's duration (nodeLeaseRenewIntervalFraction)."""
JITTER_S = 1
MANAGERS_LEASE = "kube-system/kube-controller-manager"
LONGEST_PAUSE_S = 300
"""An interruption of that Lease explains taints for so long: a former leader may stay paused well after it was replaced."""


def is_overdue(age_s: float, duration_s: int) -> bool:
    """Whether a node has missed a renewal. The grace period is not known, and may be so short that this is enough."""
    return age_s > duration_s / RENEWALS_PER_DURATION + JITTER_S


def _get_readiness(version: Version | None) -> Condition | None:
    node = version.object if version else None
    conditions = node.status.conditions if type(node) is Node else None
    return next((condition for condition in conditions or () if condition.type == "Ready"), None)


class _Heartbeat(IntEnum):
    """How a node renews its Lease. Whether an overdue one may be given up depends on the grace period."""

    PUNCTUAL = auto()
    UNLOGGED = auto()
    OVERDUE = auto()
    SILENT = auto()


class _Absence(Struct, gc=False):
    """A time in which a node's state is unknown."""

    heartbeat: _Heartbeat
    """How the node renewed its Lease when that time started."""
    ended_at: int | None = None
    """The revision at which the node reported its state again."""


class _Renewal(Struct, gc=False):
    place: int
    revision: int
    lease: LeaseSpec
    at: Moment

    def measure_age_s(self, time: str | None) -> float:
        """Return how long before a time it was made, or 0 if that is unknown."""
        return measure_seconds_between(self.lease.renew_time or "", time or "") or 0

    def is_followed_by_pause(self, until: str | None) -> bool:
        """Whether an elector has missed renewals up to a time. It sends several within half the duration of its Lease."""
        return self.measure_age_s(until) > (self.lease.lease_duration_seconds or 0) / 2


class Evictions(Rule):
    """A node is alive if it has renewed its Lease twice within the Lease's duration: one renewal may not have been observed yet.

    One that was marked as unknown while it was unreachable may still get the taint when it is back, until it has reported its
    state and then renewed its Lease twice. The controller reads that state from its cache, and does not check it again when it
    writes the taint (node_lifecycle_controller.go, doNoExecuteTaintingPass).
    """

    resources = ("leases", "nodes")

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._renewals: dict[str, deque[_Renewal]] = defaultdict(partial(deque, maxlen=2))
        """The last two of each node, by the name of its Lease."""
        self._tainted: set[str] = set()
        self._absences: dict[str, _Absence] = {}
        """The last one of each node."""
        self._of_manager: _Renewal | None = None
        """The last renewal by a controller manager."""
        self._after_pause: _Renewal | None = None
        """The last of these that was overdue."""

    def changed(self, version: Version, known: Version | None) -> None:
        new = version.object
        if type(new) is Lease:
            if version.life.name.startswith(IN_NODE_LEASES):
                renewal = _Renewal(version.fullest.place, version.at, new.spec, self.clocks.bound_change_time(version.write))
                self._renewals[version.life.name].append(renewal)
            elif version.life.name == MANAGERS_LEASE:
                renewal = _Renewal(version.fullest.place, version.at, new.spec, self.clocks.bound_change_time(version.write))
                if self._of_manager and self._of_manager.is_followed_by_pause(new.spec.renew_time):
                    self._after_pause = renewal
                self._of_manager = renewal
        elif type(new) is Node:
            name = version.life.name.partition("/")[2]
            self._take_readiness(name, version, known)
            self._take_taints(name, version, new)

    def _take_readiness(self, name: str, version: Version, known: Version | None) -> None:
        ready = _get_readiness(version)
        is_unknown = ready is not None and ready.status == "Unknown"
        ended_at = None if is_unknown else version.at
        absence = self._absences.get(name)
        if absence and absence.ended_at is None:
            absence.ended_at = ended_at
        elif ready and ready != _get_readiness(known) and self._may_follow_unlogged_absence(name, version, ready):
            self._absences[name] = _Absence(_Heartbeat.UNLOGGED, ended_at)
        elif ready and is_unknown:
            self._absences[name] = _Absence(self._classify_heartbeat(name, ready.last_transition_time))

    def _may_follow_unlogged_absence(self, name: str, version: Version, ready: Condition) -> bool:
        """Whether the logs may lack the write that has marked a node as unknown, as a rotated one does.

        That mark is then older than the last renewals, or the report that has ended it is not.
        """
        renewals = self._renewals.get(IN_NODE_LEASES + name)
        if not renewals or not ready.last_transition_time or version.is_direct or version.change == ADDED:
            return False
        # The time of a condition is rounded down to a second.
        is_older = renewals[0].measure_age_s(ready.last_transition_time) <= -1
        return is_older if ready.status == "Unknown" else not is_older

    def _take_taints(self, name: str, version: Version, new: Node) -> None:
        taints = [taint for taint in new.spec.taints or () if (taint.key, taint.effect) == (UNREACHABLE, "NoExecute")]
        if not taints:
            self._tainted.discard(name)
        elif name not in self._tainted:
            self._tainted.add(name)
            self._check(name, version, taints[0].time_added)

    def retired(self, life: Life) -> None:
        if life.resource == "nodes":
            self._tainted.discard(life.name[1:])
            self._absences.pop(life.name[1:], None)
        elif life.resource == "leases":
            self._renewals.pop(life.name, None)

    def _classify_heartbeat(self, name: str, time: str | None) -> _Heartbeat:
        renewals = self._renewals.get(IN_NODE_LEASES + name, deque())
        if len(renewals) < 2:
            return _Heartbeat.SILENT
        duration_s = renewals[0].lease.lease_duration_seconds or 0
        first_age_s, last_age_s = (measure_seconds_between(each.lease.renew_time or "", time or "") for each in renewals)
        if first_age_s is None or last_age_s is None or first_age_s + CLOCKS_DIFFER_S >= duration_s:
            return _Heartbeat.SILENT
        return _Heartbeat.OVERDUE if is_overdue(last_age_s, duration_s) else _Heartbeat.PUNCTUAL

    def _cite_pause(self, time: str | None) -> list[Citation]:
        """Return the line which shows that a controller manager was interrupted at a time or shortly before, if any."""
        if self._of_manager and self._of_manager.is_followed_by_pause(time):
            return [(self._of_manager.place, "the controller manager renews its Lease, and then pauses")]
        if self._after_pause and self._after_pause.measure_age_s(time) <= LONGEST_PAUSE_S:
            return [(self._after_pause.place, "the Lease of the controller managers is renewed after a pause")]
        return []

    def _check(self, name: str, version: Version, time: str | None) -> None:
        renewals = self._renewals.get(IN_NODE_LEASES + name, deque())
        if len(renewals) < 2:
            return
        renewal, latest = renewals
        seconds = renewal.lease.lease_duration_seconds or 0
        heartbeat = self._classify_heartbeat(name, time)
        absence = self._absences.get(name)
        if absence and (absence.ended_at is None or renewal.revision < absence.ended_at):
            heartbeat = max(heartbeat, absence.heartbeat)
        if heartbeat is _Heartbeat.UNLOGGED:
            reason = f"{name} gets the taint unreachable:NoExecute while it renews its Lease"
            self.findings.obstacles.setdefault(ID, f"{reason}, but the logs do not show whether it was unreachable just before")
            return
        if heartbeat is _Heartbeat.OVERDUE:
            reason = f"{name} gets the taint unreachable:NoExecute soon after it has missed a renewal of its Lease of {seconds} s"
            self.findings.obstacles.setdefault(ID, f"{reason}, which is right only with a short --node-monitor-grace-period")
            return
        self.checked(ID)
        if heartbeat is _Heartbeat.PUNCTUAL:
            self.violated(
                ID,
                version.life,
                f"{name} gets the taint unreachable:NoExecute, although it renews its Lease of {seconds} s",
                (renewal.place, f"{name} renews its Lease at {renewal.lease.renew_time}"),
                (latest.place, f"{name} renews its Lease again"),
                (version.place, f"{name} gets the taint at {time}"),
                is_certain=partial(self.clocks.is_within, seconds, renewal.at, self.clocks.bound_change_time(version.write)),
                cite_hazard=self._cite_pause(time).copy,
            )
