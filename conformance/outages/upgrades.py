"""Follows the versions of a cluster through the steps of a schedule."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.inputs.faults import Schedule, list_steps
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import Health, Process
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.outages.inputs.versions import parse_minor


def changes_versions(schedule: Schedule) -> bool:
    """Whether some step sets a version."""
    return any(step.action is Action.SET_VERSION for step in list_steps(schedule))


def list_stages(plane: Plane, schedule: Schedule) -> Iterator[tuple[Step, Plane]]:
    """Yield the cluster after each step that can succeed, if a schedule changes any version. Raises LimitReached.

    In a stage, a process that is stopped or not yet started is unreachable.
    """
    if not changes_versions(schedule):
        return
    bounds = Bounds(plane, next(list_outcomes(plane, schedule)).schedule)
    processes = bounds.plane.processes
    for time, step in bounds.membership.steps:
        processes = tuple(_set_version(process, step) for process in processes)
        stage = replace(bounds.plane, processes=tuple(_mark_absent(bounds, process, time) for process in processes))
        yield step, _detach_backends(bounds, stage, time)


def _set_version(process: Process, step: Step) -> Process:
    if step.action is Action.SET_VERSION and process.host == step.host and step.component in (None, process.component):
        return replace(process, minor=parse_minor(step.value))
    return process


def _mark_absent(bounds: Bounds, process: Process, time: float) -> Process:
    """Take out a process that only a step can bring back. One that returns by itself has no stage of its own, so it stays."""
    ends = {inf, *[later for later, _ in bounds.membership.steps]}
    for fault in bounds.find_given_faults(process.host, process.component):
        if fault.manner.ends_processes and fault.start <= time < fault.end and fault.end in ends:
            return replace(process, health=Health.UNREACHABLE)
    return process


def _detach_backends(bounds: Bounds, stage: Plane, time: float) -> Plane:
    def is_attached(host: str) -> bool:
        return not any(period.start <= time < period.end for period in bounds.membership.list_detached(host))

    for endpoint in (stage.endpoint, stage.node_endpoint):
        if endpoint.is_balancing:
            stage = stage.swap_endpoint(endpoint, replace(endpoint, backends=tuple(filter(is_attached, endpoint.backends))))
    return stage
