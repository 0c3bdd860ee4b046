"""Follows the versions of a cluster through the steps of a schedule."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.failover.faults import Fault, Schedule, list_steps
from kubeproof.conformance.failover.growth import add_machines
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import Health, Process
from kubeproof.conformance.failover.steps import Action, Step
from kubeproof.conformance.failover.versions import parse_minor


def list_stages(plane: Plane, schedule: Schedule) -> Iterator[tuple[Step | None, Plane]]:
    """Yield a cluster as it is, and after each step of a schedule that changes a version.

    In a stage, a process that a step has stopped, or not yet started, is unreachable.
    """
    yield None, plane
    if not any(step.action is Action.SET_VERSION for step in list_steps(schedule)):
        return
    removed: set[str] = set()
    for entry in sorted(schedule, key=lambda entry: entry.start):
        step = entry.step
        if step is None:
            plane = replace(plane, processes=tuple(_suffer_fault(process, entry) for process in plane.processes))
            continue
        plane = add_machines(plane, [step])
        plane = replace(plane, processes=tuple(_take_step(process, step) for process in plane.processes))
        if step.action is Action.REMOVE_BACKEND:
            removed.add(step.host)
        elif step.action is Action.ADD_BACKEND:
            removed.discard(step.host)
        yield step, _remove_backends(plane, removed)


def _suffer_fault(process: Process, fault: Fault) -> Process:
    """Take out a process that is lost permanently. One that returns has its old version, so it still counts."""
    if fault.end == inf and fault.manner.ends_processes and fault.hits(process.host, process.component):
        return replace(process, health=Health.UNREACHABLE)
    return process


def _take_step(process: Process, step: Step) -> Process:
    if process.host != step.host or step.component not in (None, process.component):
        return process
    match step.action:
        case Action.CREATE | Action.STOP:
            return replace(process, health=Health.UNREACHABLE)
        case Action.START:
            return replace(process, health=Health.UP)
        case Action.SET_VERSION:
            return replace(process, minor=parse_minor(step.value))
    return process


def _remove_backends(plane: Plane, hosts: set[str]) -> Plane:
    for endpoint in (plane.endpoint, plane.node_endpoint):
        if endpoint.is_balancing:
            backends = tuple(host for host in endpoint.backends if host not in hosts)
            plane = plane.swap_endpoint(endpoint, replace(endpoint, backends=backends))
    return plane
