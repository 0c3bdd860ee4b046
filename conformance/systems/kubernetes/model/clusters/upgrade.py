"""A rolling upgrade: masters get a new version one after the other, and whoever is first leads."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise
from kubeproof.conformance.systems.kubernetes.model.leadership import LEASES, Leases, acquired
from kubeproof.conformance.systems.kubernetes.model.programs import Done, Program, Work

MASTERS = tuple([f"master {number}" for number in range(3)])
SERVER = "API server"
MANAGER = "controller manager"


class Version(NamedTuple):
    """The programs of a master that are new, and whether its controller manager leads."""

    new: frozenset[str] = frozenset()
    leads: bool = False


@dataclass(frozen=True)
class Master(Program):
    """A master whose controller manager leads when it can."""

    name: str

    def initial(self) -> Version:
        return Version()

    def events(self, state: Version) -> Iterator[Event]:
        if not state.leads:
            yield Event("lead")

    def do(self, state: Version, _event: Event) -> Work:
        return Done(state._replace(leads=True)) if (yield from acquired(self.name, 0)) else None

    def observe(self, state: Version, change: str, *, can_wait: bool = True) -> Version:  # noqa: ARG002
        """A program is replaced by a new one."""
        return Version(state.new | {change}, state.leads and change != MANAGER)


@dataclass(frozen=True)
class Operator(Program):
    """Upgrades the programs of masters in an order, several at once."""

    order: tuple[tuple[tuple[str, str], ...], ...]

    def initial(self) -> int:
        return 0

    def events(self, state: int) -> Iterator[Event]:
        if state < len(self.order):
            yield Event("upgrade")

    def do(self, state: int, _event: Event) -> Work:
        yield from ()
        replaced = self.order[state]
        ended = [(LEASES, master) for master, program in replaced if program == MANAGER]
        return Done(state + 1, notifications=(*replaced, *ended))


def rolling_upgrade(_bugs: Bugs, *, servers_first: bool = False) -> Cluster:
    """Three masters are upgraded one after the other; or first their API servers, and then their controller managers."""

    def fits(_view: View, states: Mapping[str, Any]) -> bool:
        masters = [states[name] for name in MASTERS]
        are_old = any(SERVER not in each.new for each in masters)
        return not (are_old and any(each.leads and MANAGER in each.new for each in masters))

    promise = Promise("no_version_skew", "No leader is newer than an API server.", fits)
    together = tuple([((name, SERVER), (name, MANAGER)) for name in MASTERS])
    apart = tuple([((name, program),) for program in (SERVER, MANAGER) for name in MASTERS])
    masters = {name: Master(name) for name in MASTERS}
    return Cluster(promise, {LEASES: Leases(1), **masters, "operator": Operator(apart if servers_first else together)})


CLUSTERS: Clusters = {"rolling-upgrade": rolling_upgrade, "servers-first": partial(rolling_upgrade, servers_first=True)}
