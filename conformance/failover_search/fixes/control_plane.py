"""The changes of a control plane that may remove a hazard. Those of its machines are the ones that the table of outages tries."""

from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from math import floor

from kubeproof.conformance.failover_search.fixes.remedy import Remedy
from kubeproof.conformance.failover_search.losses import find_zone_loss, list_machine_losses
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.outages.advice.changes import (
    FENCING_DRAWBACK,
    FENCING_S,
    Change,
    find_drawback,
    list_changes,
    list_redirections,
)
from kubeproof.conformance.outages.advice.locating import ELECTION_FLAGS
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.layout import build_plane
from kubeproof.conformance.outages.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.outages.inputs.readers.facts import add_source
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, Process, Source
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.election.takeover import find_overlap
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import PAUSE, RESTORE
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.release import Behaviour

ASSUMED_PLANE = {
    "machines": {f"cp-{number}": {"runs": [ETCD, API_SERVER, *ELECTED]} for number in (1, 2, 3)},
    "endpoint": {"kind": "balancer"},
}
"""The description of the control plane that a search has if the files have none."""


def add_redundancy(cluster: ClusterFiles, faults: int, limits: Limits, *, loses_zones: bool) -> Remedy | None:
    """Return few changes with which a cluster survives so many lost machines, and perhaps zones. Raises LimitReached."""
    plane = cluster.plane
    if plane is None or cluster.lines is None:
        return None
    spec = ClusterSpec(plane, (), (), {}, lines=cluster.lines)

    def survives(changes: Sequence[Change]) -> bool:
        _, changed = _apply_changes(spec, changes)
        if loses_zones and find_zone_loss(changed, faults, limits):
            return False
        return not any(list_machine_losses(changed, faults, limits))

    known = [*list_redirections(plane), *list_changes(API_WRITES, faults)]
    needed = next((known[:count] for count in range(len(known) + 1) if survives(known[:count])), [])
    if not needed:
        return None
    for change in needed[::-1]:
        fewer = [other for other in needed if other is not change]
        if survives(fewer):
            needed = fewer
    sentences, changed = _apply_changes(spec, needed)
    place = _locate(cluster, _choose_key(plane, changed))
    drawback = ", and ".join(dict.fromkeys(filter(None, map(find_drawback, needed))))
    return Remedy(", and ".join(sentences), replace(cluster, plane=changed), place, None, drawback, unaffected=RESTORE)


def _choose_key(plane: Plane, changed: Plane) -> str:
    """Return the key of a description that has the largest of some changes."""
    if changed.hosts != plane.hosts:
        return "zones"
    return "endpoint" if changed.endpoint != plane.endpoint else "clients"


def _apply_changes(spec: ClusterSpec, changes: Sequence[Change]) -> tuple[list[str], Plane]:
    sentences = []
    for change in changes:
        if changed := change(spec):
            sentence, spec = changed
            sentences.append(sentence)
    return sentences, spec.plane


def lengthen_leases(cluster: ClusterFiles, components: Sequence[str]) -> Remedy | None:
    """Let the Leases of some components outlast a leader that is cut off."""
    plane = cluster.plane or build_plane(convert(ASSUMED_PLANE, Description), add_source(ASSUMED_PLANE, Source("", 0)))
    unsafe: dict[str, Process] = {}
    seconds = 0
    for process in plane.processes:
        if process.component in components and (overlap := find_overlap(process.timers.election)) is not None:
            unsafe.setdefault(process.component, process)
            seconds = max(seconds, floor(process.timers.election.lease_duration + overlap) + 1)
    if not unsafe:
        return None

    def lengthen(process: Process) -> Process:
        timing = process.timers.election
        longer = replace(timing, lease_duration=max(timing.lease_duration, Fraction(seconds)))
        return replace(process, timers=process.timers._replace(election=longer))

    processes = tuple(lengthen(process) if process.component in unsafe else process for process in plane.processes)
    changed = replace(cluster, plane=replace(plane, processes=processes))
    first = next(iter(unsafe.values()))
    drawback = "each failover then waits for the longer Lease"
    if first.component in plane.operators:
        change = f"give {first.component} a lease duration of {seconds} s"
        return Remedy(change, changed, cluster.operators.get(first.component), None, drawback, unaffected=PAUSE)
    change = f"give {join_with_and(unsafe)} --leader-elect-lease-duration={seconds}s"
    patch = {"flags": {component: {"leader-elect-lease-duration": f"{seconds}s"} for component in unsafe}}
    place = cluster.lines.locate_flag(first, *ELECTION_FLAGS) if cluster.lines else None
    return Remedy(change, changed, place, patch, drawback, unaffected=PAUSE)


def fence_nodes(cluster: ClusterFiles) -> Remedy | None:
    """Let something outside Kubernetes declare a lost node dead, so that its pods are deleted."""
    if cluster.fences_nodes:
        return None
    plane = cluster.plane and replace(cluster.plane, fencing=FENCING_S)
    return Remedy(
        "power a lost node off, and taint it `node.kubernetes.io/out-of-service`",
        replace(cluster, fences_nodes=True, plane=plane),
        _locate(cluster, "fencing"),
        {"fencing": f"{FENCING_S:g}s"},
        FENCING_DRAWBACK,
    )


def upgrade(cluster: ClusterFiles, behaviour: Behaviour) -> Remedy | None:
    """Take the first release that has a behaviour."""
    release = behaviour.value.since
    if release is None or cluster.release.has(behaviour):
        return None
    changed = replace(cluster, choice=choose_release(release))
    return Remedy(f"upgrade to Kubernetes {release}", changed, _locate(cluster, "release"), {"release": release.value})


def _locate(cluster: ClusterFiles, key: str) -> Place | None:
    return cluster.lines.locate_key(key) if cluster.lines else None
