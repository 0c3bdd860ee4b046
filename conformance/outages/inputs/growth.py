"""Adds the records of the machines that a schedule creates, so that the bounds and the simulation know their processes."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count

from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import COMPONENTS, KUBELET, Endpoint, Health, Process, point_to
from kubeproof.conformance.outages.inputs.steps import Action, Step


def add_machines(plane: Plane, steps: Sequence[Step]) -> Plane:
    """Return the plane with each machine that some steps create, and each backend that they add."""
    stopped = {step.host for step in steps if step.action is Action.STOP and step.component is None}
    for step in steps:
        if step.action is Action.CREATE and step.host not in plane.by_name:
            # The replicas of operators move to a machine that replaces theirs.
            moving = plane.operators if step.value in stopped else []
            plane = _copy_machine(plane, step.value, step.host, [*COMPONENTS, *moving])
        elif step.action is Action.ADD_BACKEND:
            for endpoint in (plane.endpoint, plane.node_endpoint):
                if endpoint.is_balancing and step.host not in endpoint.backends:
                    plane = plane.swap_endpoint(endpoint, replace(endpoint, backends=(*endpoint.backends, step.host)))
    return plane


def list_free_names(plane: Plane) -> Iterator[str]:
    """Yield names for new machines."""
    return (name for number in count(1) if (name := f"new-{number}") not in plane.by_name)


def _copy_machine(plane: Plane, old: str, new: str, components: Sequence[str]) -> Plane:
    """Add a machine with the processes of another. It has no kubelet, since it has none of the user's pods to lose."""

    def widen(endpoint: Endpoint) -> Endpoint:
        if endpoint.kind == "single" or old not in endpoint.backends:
            return endpoint
        return replace(endpoint, backends=(*endpoint.backends, new))

    def copy(process: Process) -> Process:
        members = tuple(new if member == old else member for member in process.members)
        endpoint = point_to(new) if process.endpoint == point_to(old) else process.endpoint
        return replace(process, host=new, health=Health.UP, symptom="", members=members, endpoint=endpoint)

    originals = [plane.get(old, component) for component in components if component != KUBELET]
    processes = [*plane.processes, *map(copy, filter(None, originals))]
    return replace(
        plane,
        hosts=(*plane.hosts, plane.by_name[old]._replace(name=new)),
        processes=tuple(replace(own, endpoint=widen(own.endpoint)) if own.endpoint else own for own in processes),
        endpoint=widen(plane.endpoint),
        service=plane.service and widen(plane.service),
        clients={name: widen(endpoint) for name, endpoint in plane.clients.items()},
    )
