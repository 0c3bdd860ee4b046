"""S17: pods are not evicted from nodes that are alive."""

from functools import partial
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, Moment, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts import Heartbeat, Node, Removal, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property

NAMESPACE = "kube-node-lease"


class _Renewal(NamedTuple):
    place: int
    lease: Heartbeat
    at: Moment


class NoEvictHealthy(Property):
    """A node is alive if it has renewed its Lease twice within the Lease's duration: one renewal may not have been seen yet.

    One that was given up while it was silent may still get the taint when it is back, until it has reported its state.
    """

    id = "no_evict_healthy"
    sentence = "No node gets the taint that evicts its pods as unreachable while it renews its Lease."
    about = "nodes that get the taint while their Leases are seen"
    resources = ("leases", "nodes")
    guard = ("nodes", "evict", "grace_period")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._renewals: dict[str, tuple[_Renewal | None, _Renewal]] = {}
        """The last two of each node."""
        self._unreachable: set[str] = set()
        self._given_up: dict[str, bool] = {}
        """The nodes whose state is unknown, and whether they were silent when that was noted."""

    def changed(self, fact: Write | Shown) -> None:
        namespace, _, name = fact.name.partition("/")
        if isinstance(fact.state, Heartbeat) and namespace == NAMESPACE:
            _, latest = self._renewals.get(name, (None, None))
            self._renewals[name] = latest, _Renewal(fact.place, fact.state, self.history.clocks.moment(fact))
        elif isinstance(fact.state, Node):
            if fact.state.unknown is None:
                self._given_up.pop(name, None)
            elif name not in self._given_up:
                self._given_up[name] = not self._is_alive(name, fact.state.unknown)
            if fact.state.unreachable is None:
                self._unreachable.discard(name)
            elif name not in self._unreachable:
                self._unreachable.add(name)
                self._judge(name, fact, fact.state.unreachable)

    def removed(self, fact: Write | Shown | Removal) -> None:
        namespace, _, name = fact.name.partition("/")
        if fact.resource == "nodes":
            self._unreachable.discard(name)
            self._given_up.pop(name, None)
        elif namespace == NAMESPACE:
            self._renewals.pop(name, None)

    def _is_alive(self, name: str, time: str) -> bool:
        renewal, _ = self._renewals.get(name, (None, None))
        if renewal is None or not renewal.lease.renewed or not time:
            return False
        return seconds_between(renewal.lease.renewed, time) + CLOCKS_DIFFER_S < renewal.lease.seconds

    def _judge(self, name: str, fact: Write | Shown, time: str) -> None:
        renewal, latest = self._renewals.get(name, (None, None))
        if renewal is None or latest is None:
            return
        self.is_judged = True
        lease = renewal.lease
        if self._is_alive(name, time) and not self._given_up.get(name):
            self.violated(
                f"{name} gets the taint unreachable:NoExecute, although it renews its Lease of {lease.seconds:g} s",
                (renewal.place, f"{name} renews its Lease at {lease.renewed}"),
                (latest.place, f"{name} renews its Lease again"),
                (fact.place, f"{name} gets the taint at {time}"),
                is_certain=partial(self.history.clocks.is_within, lease.seconds, renewal.at, self.history.clocks.moment(fact)),
            )
