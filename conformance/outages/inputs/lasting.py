"""The faults of one process that nobody repairs, for failures.py: each verb of a story, on each component that can have it.

A health check exists for these faults, so a cluster that only ever restarts its processes does not show whether it has one.
A server that fails requests fails its health checks too: no setup protects clients from one that keeps passing them.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.faults import VERBS, Fault, Schedule
from kubeproof.conformance.outages.inputs.liveness import restart_paused
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import BUNDLED, ETCD, KUBELET
from kubeproof.impl.control_plane.cluster import API_SERVER


class Lasting(NamedTuple):
    """A kind of failure that is one step of a story, without `for`."""

    verb: str
    name: str
    """The name of a row, with a place for a target such as `etcd on cp-1`."""
    servers: tuple[str, ...] = ()
    """The components that can have it. Without any, it hits a whole process, whatever that does."""


PROCESS_LOSS = "process_loss"
LASTING = {
    PROCESS_LOSS: Lasting("lose", "{} stays down"),
    "cut-peers": Lasting("cut-peers", "{} loses its peers", (ETCD,)),
    "cut_storage": Lasting("cut-peers", "{} loses etcd", (API_SERVER,)),
    "hang": Lasting("hang", "{} hangs", (ETCD, API_SERVER)),
    "errors": Lasting("errors", "{} fails requests", (ETCD, API_SERVER)),
    "disk_failure": Lasting("stall", "{} has a stuck disk", (ETCD,)),
    "freeze": Lasting("pause", "{} freezes"),
    "isolation": Lasting("isolate", "{} is cut off"),
}
"""By their ids. Of equally bad rows the first explains a problem, so the likelier ones come first."""


def fail_processes(plane: Plane, kind: str, host: str, running: Sequence[str]) -> Iterator[tuple[str, Schedule]]:
    """Yield the rows of a kind for the running components of a machine, with their names."""
    verb, name, servers = LASTING[kind]
    manner = VERBS[verb]
    targets = {own: [own] for own in running if own in servers} if servers else _group_processes(plane, running)
    if manner.cuts_peers and len(plane.list_hosts(ETCD)) == 1:
        targets.pop(ETCD, None)
    if kind != PROCESS_LOSS:  # Nothing connects to a kubelet, so its node looks the same in whichever way it fails.
        targets.pop(KUBELET, None)
    for target, components in targets.items():
        faults = tuple(Fault(manner, (host,), component) for component in components)
        yield name.format(f"{target} on {host}"), restart_paused(plane, faults)


def _group_processes(plane: Plane, running: Sequence[str]) -> dict[str, list[str]]:
    """Return the components in each process of a machine."""
    if not plane.version.is_one_process or set(running).isdisjoint(BUNDLED):
        return {component: [component] for component in running}
    bundled = [component for component in running if component in (*BUNDLED, KUBELET)]
    return {plane.version.distribution: bundled} | {component: [component] for component in running if component not in bundled}
