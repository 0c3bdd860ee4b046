"""Pods are not evicted from nodes that are alive."""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, Moment, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.objects import NODE_LEASES, Lease, LeaseSpec, Node
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

ID = "no_evict_healthy"
UNREACHABLE = "node.kubernetes.io/unreachable"


class _Renewal(NamedTuple):
    place: int
    lease: LeaseSpec
    at: Moment


class Evictions(Rule):
    """A node is alive if it has renewed its Lease twice within the Lease's duration: one renewal may not have been observed yet.

    One that was marked as unknown while it was unreachable may still get the taint when it is back, until it reports its state.
    """

    resources = ("leases", "nodes")

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._renewals: dict[str, tuple[_Renewal | None, _Renewal]] = {}
        """The last two of each node."""
        self._tainted: set[str] = set()
        self._unknown: dict[str, bool] = {}
        """The nodes whose state is unknown, and whether they had stopped renewing when that was noted."""

    def changed(self, version: Version, _known: Version | None) -> None:
        new, (namespace, _, name) = version.object, version.life.name.partition("/")
        if isinstance(new, Lease) and namespace == NODE_LEASES:
            _, latest = self._renewals.get(name, (None, None))
            self._renewals[name] = latest, _Renewal(version.place, new.spec, self.clocks.moment(version.write))
        elif isinstance(new, Node):
            unknown = [each for each in new.status.conditions or () if (each.type, each.status) == ("Ready", "Unknown")]
            taints = [each for each in new.spec.taints or () if (each.key, each.effect) == (UNREACHABLE, "NoExecute")]
            if not unknown:
                self._unknown.pop(name, None)
            elif name not in self._unknown:
                self._unknown[name] = not self._is_alive(name, unknown[0].last_transition_time)
            if not taints:
                self._tainted.discard(name)
            elif name not in self._tainted:
                self._tainted.add(name)
                self._check(name, version, taints[0].time_added)

    def retired(self, life: Life) -> None:
        if life.resource == "nodes":
            self._tainted.discard(life.name[1:])
            self._unknown.pop(life.name[1:], None)
        elif life.resource == "leases" and life.name.startswith(f"{NODE_LEASES}/"):
            self._renewals.pop(life.name.partition("/")[2], None)

    def _is_alive(self, name: str, time: str | None) -> bool:
        renewal, _ = self._renewals.get(name, (None, None))
        passed = renewal and seconds_between(renewal.lease.renew_time or "", time or "")
        return (
            renewal is not None and passed is not None and passed + CLOCKS_DIFFER_S < (renewal.lease.lease_duration_seconds or 0)
        )

    def _check(self, name: str, version: Version, time: str | None) -> None:
        renewal, latest = self._renewals.get(name, (None, None))
        if renewal is None or latest is None:
            return
        self.checked(ID)
        seconds = renewal.lease.lease_duration_seconds or 0
        if self._is_alive(name, time) and not self._unknown.get(name):
            self.violated(
                ID,
                f"{name} gets the taint unreachable:NoExecute, although it renews its Lease of {seconds} s",
                (renewal.place, f"{name} renews its Lease at {renewal.lease.renew_time}"),
                (latest.place, f"{name} renews its Lease again"),
                (version.place, f"{name} gets the taint at {time}"),
                is_certain=partial(self.clocks.is_within, seconds, renewal.at, self.clocks.moment(version.write)),
            )
