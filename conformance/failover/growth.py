"""Adds the records of the machines that a schedule creates, so that the bounds and the simulation know their processes."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import COMPONENTS, KUBELET, Endpoint, Health, Process, point_to
from kubeproof.conformance.failover.steps import Action, Step


def add_machines(plane: Plane, steps: Iterable[Step]) -> Plane:
    """Return the plane with each machine that some steps create."""
    for step in steps:
        if step.action is Action.CREATE and step.host not in plane.by_name:
            plane = _copy_machine(plane, step.value, step.host)
    return plane


def _copy_machine(plane: Plane, old: str, new: str) -> Plane:
    """Add a machine with the control plane of another. It has no kubelet, since it has none of the user's pods to lose."""

    def widen(endpoint: Endpoint) -> Endpoint:
        if endpoint.kind == "single" or old not in endpoint.backends:
            return endpoint
        return replace(endpoint, backends=(*endpoint.backends, new))

    def copy(process: Process) -> Process:
        members = tuple(new if member == old else member for member in process.members)
        endpoint = point_to(new) if process.endpoint == point_to(old) else process.endpoint
        return replace(process, host=new, health=Health.UP, symptom="", members=members, endpoint=endpoint)

    originals = [plane.get(old, component) for component in COMPONENTS if component != KUBELET]
    processes = [*plane.processes, *map(copy, filter(None, originals))]
    return replace(
        plane,
        hosts=(*plane.hosts, plane.by_name[old]._replace(name=new)),
        processes=tuple(replace(own, endpoint=widen(own.endpoint)) if own.endpoint else own for own in processes),
        endpoint=widen(plane.endpoint),
        service=plane.service and widen(plane.service),
    )
