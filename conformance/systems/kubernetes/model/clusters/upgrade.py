"""Example clusters for version skew during a rolling upgrade of three control-plane nodes.

A controller manager must not be newer than any API server. If the nodes are upgraded one by one, an upgraded controller manager
can win the election while old API servers remain. Upgrading all API servers first prevents that. Only the versions and the
leader election are modelled.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.leadership import LEASES, Leases, try_acquire
from kubeproof.conformance.systems.kubernetes.model.programs import Done, Program, Work

MASTERS = tuple([f"master {number}" for number in range(3)])
SERVER = "API server"
MANAGER = "controller manager"


class Version(NamedTuple):
    """The upgraded components of a control-plane node, and whether its controller manager is leader."""

    new: frozenset[str] = frozenset()
    leads: bool = False


@dataclass(frozen=True)
class ControlPlaneNode(Program):
    """A control-plane node whose controller manager tries to become leader."""

    name: str

    def initial(self) -> Version:
        return Version()

    def events(self, state: Version) -> Iterator[Event]:
        if not state.leads:
            yield Event("lead")

    def do(self, state: Version, _event: Event) -> Work:
        is_leader = yield from try_acquire(self.name, 0)
        return Done(state._replace(leads=True)) if is_leader else None

    def observe(self, state: Version, change: str, *, can_wait: bool = True) -> Version:  # noqa: ARG002
        """Upgrade the component that `change` names. A controller manager loses its leadership by that."""
        return Version(state.new | {change}, state.leads and change != MANAGER)


@dataclass(frozen=True)
class Administrator(Program):
    """Performs the upgrade. Each entry of `order` has the (node, component) pairs that are replaced in one step."""

    order: tuple[tuple[tuple[str, str], ...], ...]

    def initial(self) -> int:
        return 0

    def events(self, state: int) -> Iterator[Event]:
        if state < len(self.order):
            yield Event("upgrade")

    def do(self, state: int, _event: Event) -> Work:
        yield from ()  # A step must be a generator, even if it calls no other component.
        replaced = self.order[state]
        ended = [(LEASES, master) for master, program in replaced if program == MANAGER]
        return Done(state + 1, notifications=(*replaced, *ended))


def build_rolling_upgrade(_bugs: Bugs, *, servers_first: bool = False) -> Cluster:
    """Three control-plane nodes are upgraded one by one. With `servers_first`, all API servers are upgraded first."""

    def has_no_skew(_view: View, states: Mapping[str, Any]) -> bool:
        nodes = [states[name] for name in MASTERS]
        has_old_server = any(SERVER not in node.new for node in nodes)
        return not (has_old_server and any(node.leads and MANAGER in node.new for node in nodes))

    promise = ClusterProperty("no_version_skew", "No leader is newer than an API server.", has_no_skew)
    together = tuple([((name, SERVER), (name, MANAGER)) for name in MASTERS])
    apart = tuple([((name, program),) for program in (SERVER, MANAGER) for name in MASTERS])
    nodes = {name: ControlPlaneNode(name) for name in MASTERS}
    return Cluster(promise, {LEASES: Leases(1), **nodes, "operator": Administrator(apart if servers_first else together)})


CLUSTERS: Clusters = {
    "rolling-upgrade": build_rolling_upgrade,
    "servers-first": partial(build_rolling_upgrade, servers_first=True),
}
