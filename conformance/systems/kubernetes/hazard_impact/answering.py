"""Gives the answer for one path to a hazard, whether a search has found it or a user has taken it by hand."""

from collections.abc import Sequence

from msgspec.structs import replace

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.run.results.details.exploration import HazardAnswer, HazardCause
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.conformance.systems.election.takeover import TWO_LEADERS, find_overlap
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import SCHEDULER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import Job
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import OUTAGE, PAUSE, RESTORE
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move, Settings
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.users import SCALINGS
from kubeproof.conformance.systems.kubernetes.hazard_impact.durations import compute_duration
from kubeproof.conformance.systems.kubernetes.hazard_impact.extents import measure_extent
from kubeproof.conformance.systems.kubernetes.hazard_impact.recovery import Aftermath


def answer_path(hazard: Property, path: Sequence[Move], settings: Settings, aftermath: Aftermath) -> HazardAnswer:
    """Return what a path takes, and how large and how lasting the harm at its end is. The steps are not worded."""
    state = path[-1].after
    plane = aftermath.plane
    faults = [move for move in path if move.fault]
    kinds = [str(move.fault) for move in faults for _ in range(move.loss.faults if move.loss else 1)]
    overlaps = [_find_overlap(move, plane) for move in faults if move.name == PAUSE and state.past.former]
    return HazardAnswer(
        causes=[HazardCause(kinds, [], *compute_duration(hazard.id, path, plane))],
        restates_fault=any(_restates(hazard.id, move, plane) for move in faults),
        extent=measure_extent(hazard.id, settings, [state]),
        recovery=aftermath.assess(hazard, state, max(overlaps, default=0)),
    )


def omit_unproven(answer: HazardAnswer, settings: Settings, bugs: Sequence[str]) -> None:
    """Remove the theorems from an answer if a planted bug or the workload is outside their assumptions."""
    if not bugs and _is_specified(settings):
        return
    if answer.extent:
        answer.extent = replace(answer.extent, theorem=None, bound="")
    if answer.recovery:
        answer.recovery = replace(answer.recovery, theorem=None, proven="")


def _is_specified(settings: Settings) -> bool:
    """Whether a workload is no Job, or meets `no_indexes` and `fixed_job_counts` of models/job."""
    if not isinstance(settings.workload, Job):
        return True
    spec = settings.workload.make_job_spec(settings.replicas)
    return spec.get("completionMode") != "Indexed" and bool(spec["completions"]) and SCALINGS not in settings.allowed


def _restates(hazard: str, fault: Move, plane: GivenPlane) -> bool:
    """Whether a hazard is a part of a fault in any cluster: a restore starts with an outage, and a pause outlasts the Lease."""
    if hazard == OUTAGE:
        return fault.fault == RESTORE
    if hazard != TWO_LEADERS or fault.name != PAUSE:
        return False
    if fault.fault == PAUSE:
        return True
    usual = find_overlap(Timing(release_on_cancel=fault.task.process == SCHEDULER))
    return usual is not None and _find_overlap(fault, plane) <= usual


def _find_overlap(fault: Move, plane: GivenPlane) -> float:
    """Return for how long a former leader can be active beside its successor."""
    process = fault.task.process
    leases = [lease for lease in plane.leases if lease.process == process] or [plane.find_lease(process)]
    if fault.fault == PAUSE:
        return max(lease.renew_deadline for lease in leases)
    return max(lease.overlap or 0 for lease in leases)
