"""The hazards below the table: what the search of `kubeproof explore failover` finds for the user's workloads in each failure."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.outages.bounds.slowness import translate_slowness
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, KUBELET
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.failover import FailoverHazard
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.workload_reduction.discovery import discover_owners
from kubeproof.conformance.systems.kubernetes.workload_reduction.survey import Survey, survey_hazards
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER

FAULTS = (faults.CRASH, faults.PARTITION, faults.API_SERVER, faults.ETCD_LEADER, faults.NODE)
"""The faults of the search that failures can include."""


def survey_workloads(spec: ClusterSpec, failures: Sequence[Failure], limits: Limits) -> Survey:
    """Search the user's own workloads for hazards, with each fault that some failure includes."""
    assert spec.workloads is not None
    release = spec.plane.release
    objects = spec.workloads.problem.objects
    try:
        api = Api(objects, limits, release, spec.plane.version.choice.unmodelled_minor)
        owners = discover_owners(objects, api.admit, spec.plane.list_timings(CONTROLLER_MANAGER)).owners
    except LimitReached as limit:
        return Survey(stop=str(limit))
    owners = [owner for owner in owners if owner.ref not in spec.stand_ins]
    included = {fault for failure in failures for fault in _translate_faults(spec.plane, failure)}
    kinds = [kind for kind in FAULTS if kind in included]
    has_standbys = len(spec.plane.list_running(API_SERVER)) > 1
    return survey_hazards(owners, kinds, release, limits, has_standbys=has_standbys)


def select_hazards(survey: Survey, plane: Plane, failure: Failure, files: Sequence[str]) -> list[FailoverHazard]:
    """Return the hazards of one failure, each once for a kind of workload."""
    included = {*_translate_faults(plane, failure)}
    hazards: dict[tuple[str, str], FailoverHazard] = {}
    for finding in survey.hazards:
        key = finding.hazard, finding.owner.ref.kind
        if finding.fault in included and key not in hazards:
            hazards[key] = FailoverHazard(*key, *HAZARDS[finding.hazard], finding.format_command(files, plane.version.choice))
    return [*hazards.values()]


def _translate_faults(plane: Plane, failure: Failure) -> Iterator[str]:
    """Yield the faults of the search that a failure includes."""
    for fault in translate_slowness(plane, failure.schedule):
        if fault.step:
            continue
        names = {ETCD: faults.ETCD_LEADER, API_SERVER: faults.API_SERVER, KUBELET: faults.NODE}
        names |= dict.fromkeys(ELECTED, faults.CRASH if fault.manner.ends_processes else faults.PARTITION)
        components = (
            [fault.component] if fault.component else {name for host in fault.hosts for name in plane.list_components(host)}
        )
        yield from (names[component] for component in components if component in names)
