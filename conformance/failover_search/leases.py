"""Takes the timers of a user's Leases into the search: those of Kubernetes' own components, and those of operators.

The model of workloads cannot run an operator, so each one has a search of its own, of one takeover.
"""

from collections.abc import Iterator, Sequence

import msgspec

from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD, Process
from kubeproof.conformance.scenarios.scenario import Scenario, validate_scenario
from kubeproof.conformance.systems.election import takeover
from kubeproof.conformance.systems.election.failover_time import Timing, compute_shortest_pause
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import syncs
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane, Lease
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

PROCESSES = {CONTROLLER_MANAGER: syncs.MANAGER, SCHEDULER: syncs.SCHEDULER}
USUAL_CUTS = [faults.PARTITION, faults.API_SERVER]
ELECTION_TIMEOUTS = 5
"""etcd serves again within so many of its election timeouts, after one split vote."""
REDUCTION = (
    "an operator has a correct elector, one takeover, and at least one standby, as in its rollout; `kubeproof operator` tests "
    "its code"
)
OMITTED_OVERLAP = "a leader that is cut off and outlasts its Lease, which the model with informers lacks"


def list_leases(plane: Plane | None) -> Iterator[Lease]:
    """Yield the distinct timers of each component. Without a control plane, they are the defaults."""
    for component, process in PROCESSES.items():
        if plane is None:
            yield _make_lease(process, Timing(release_on_cancel=component == SCHEDULER), USUAL_CUTS)
            continue
        candidates = plane.list_running(component)
        cuts = _list_cuts(plane, candidates) if len(candidates) > 1 else []
        for timing in plane.list_timings(component):
            yield _make_lease(process, timing, cuts)


def _make_lease(process: str, timing: Timing, cuts: list[str]) -> Lease:
    overlap = takeover.find_overlap(timing) if cuts else None
    seconds = float(timing.lease_duration), float(timing.renew_deadline), float(timing.retry_period)
    return Lease(process, *seconds, None if overlap is None else float(overlap), cuts)


def _list_cuts(plane: Plane, candidates: Sequence[Process]) -> list[str]:
    """Return the kinds of fault that can cut a leader off. Any dead connection counts, however soon a balancer closes it."""
    election_s = ELECTION_TIMEOUTS * max(member.timers.etcd_election for member in plane.list_processes(ETCD))
    if any(_may_expire(candidate.timers.election, election_s) for candidate in candidates):
        return [*USUAL_CUTS, faults.ETCD_LEADER, faults.MACHINE]
    if all(_is_local(plane, candidate) for candidate in candidates):
        return USUAL_CUTS
    return [*USUAL_CUTS, faults.MACHINE]


def _may_expire(timing: Timing, outage_s: float) -> bool:
    """Whether an outage can last until a takeover, with the attempt to renew that it wastes."""
    return outage_s + timing.request_timeout + timing.retry_period > compute_shortest_pause(timing)


def _is_local(plane: Plane, candidate: Process) -> bool:
    server = plane.get(candidate.host, API_SERVER)
    return candidate.is_local and server is not None and server.is_local


def allows_overlap(scenario: Scenario) -> bool:
    """Whether a fault of a search can cut off a leader whose timers may let it outlast its Lease."""
    kinds = faults.read_faults(str(scenario.options.get("fault", faults.CRASH)))
    if scenario.system == takeover.SYSTEM:
        return takeover.PARTITION in kinds
    return bool(msgspec.convert(scenario.plane, GivenPlane).group_overlaps(kinds))


def omits_overlap(scenario: Scenario) -> bool:
    """Whether such a search gets the model with informers, which has a component for each process, and no timers."""
    return allows_overlap(scenario) and not scenario.model().is_whole


def build_takeover(plane: Plane, operator: str, kinds: Sequence[str]) -> Scenario | None:
    """Return the search of an operator's Lease, unless none of these kinds of fault deposes its leader."""
    replicas = plane.list_processes(operator)
    effects = [kind for kind in (takeover.CRASH, takeover.PAUSE) if kind in kinds]
    if any(kind in kinds for kind in (*_list_cuts(plane, replicas), faults.NODE)):
        effects.append(takeover.PARTITION)
    if not effects:
        return None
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
