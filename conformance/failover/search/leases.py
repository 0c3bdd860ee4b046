"""Takes the timers of a user's Leases into the search: those of Kubernetes' own components, and those of operators.

The model of workloads cannot run an operator, so each one has a search of its own, of one takeover.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.failover.inputs.plane import Plane
from kubeproof.conformance.failover.inputs.records import Process
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario
from kubeproof.conformance.systems.election import takeover
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.conformance.systems.kubernetes.model.failover import faults, syncs
from kubeproof.conformance.systems.kubernetes.model.failover.given_plane import Lease
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

PROCESSES = {CONTROLLER_MANAGER: syncs.MANAGER, SCHEDULER: syncs.SCHEDULER}
CAUSES = {
    takeover.CRASH: (faults.CRASH,),
    takeover.PAUSE: (faults.PAUSE,),
    takeover.PARTITION: (faults.PARTITION, faults.API_SERVER, faults.MACHINE, faults.NODE),
}
"""The faults that can have each effect on an operator's leader. It is also cut off while it waits on a dead connection."""
REDUCTION = "an operator has one takeover, and at least one standby, as in its rollout; `kubeproof operator` tests its writes"


def list_leases(plane: Plane | None) -> Iterator[Lease]:
    """Yield the distinct timers of each component. Without a control plane, they are the defaults."""
    for component, process in PROCESSES.items():
        timings = [Timing(release_on_cancel=component == SCHEDULER)]
        is_remote = False
        if plane:
            candidates = plane.list_running(component)
            timings = [candidate.timers.election for candidate in candidates]
            is_remote = not all(_is_local(plane, candidate) for candidate in candidates)
        for timing in dict.fromkeys(timings):
            overlap = takeover.find_overlap(timing) if plane is None or len(timings) > 1 else None
            seconds = float(timing.lease_duration), float(timing.renew_deadline), float(timing.retry_period)
            yield Lease(process, *seconds, None if overlap is None else float(overlap), is_remote)


def _is_local(plane: Plane, candidate: Process) -> bool:
    server = plane.get(candidate.host, API_SERVER)
    return candidate.is_local and server is not None and server.is_local


def build_takeover(plane: Plane, operator: str, kinds: Sequence[str]) -> Scenario | None:
    """Return the search of an operator's Lease, unless none of these kinds of fault deposes its leader."""
    effects = [effect for effect, causes in CAUSES.items() if any(kind in causes for kind in kinds)]
    if not effects:
        return None
    replicas = plane.list_processes(operator)
    timing = replicas[0].timers.election
    options: dict[str, bool | str] = {
        "component": operator,
        "fault": ",".join(effects),
        "lease_duration": f"{float(timing.lease_duration):f}s",
        "renew_deadline": f"{float(timing.renew_deadline):f}s",
        "retry_period": f"{float(timing.retry_period):f}s",
        "release_on_cancel": timing.release_on_cancel,
    }
    size = {"candidates": max(len(replicas), takeover.CANDIDATES_MIN)}
    return validate_scenario(f"operators.{operator}", Scenario(takeover.SYSTEM, size=size, options=options))
