"""What a user names for the table of outages, and which of that each row tests.

A row has a cell for every limit, but the loss of a worker says nothing about API writes. So a row tests a limit only if its
failure hits a process on which that outage depends.
"""

from collections.abc import Collection, Iterator
from math import inf

from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.lasting import LASTING
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD, KUBELET
from kubeproof.conformance.outages.inputs.spec import LEADER, PODS_REPLACED, ClusterSpec
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.failover import LONG_OUTAGE, STUCK_CLIENTS, TWO_LEADERS
from kubeproof.conformance.run.settings.failures import OUTAGES, name_failure
from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds, demand_invariant, has_subject
from kubeproof.impl.control_plane.cluster import API_SERVER

PAIRS = Demand(
    DemandKind.BUDGET,
    "--pairs",
    "--pairs has found no two failures that can coincide",
    "add a kind to `failures`, or omit --pairs",
)
OF_API = (ETCD, API_SERVER, ENDPOINT)
"""Every outage depends on these components."""
HAZARDS = {
    STUCK_CLIENTS: ("no failure leaves a process broken for good", "remove the key `failures`, or add a lasting fault to it"),
    LONG_OUTAGE: ("the description has no limit that an outage could exceed", "set one with the key `require`"),
}
"""Why a table may not look for each hazard, and what to do then."""


def list_demands(spec: ClusterSpec) -> Iterator[Demand]:
    """Yield the limits, invariants, kinds of failure and forbidden hazards of a cluster."""
    for name in _list_limited(spec):
        problem = f"no failure that was tried tests the limit {name}"
        fix = "add a failure that can cause this outage, or remove the limit"
        if name == PODS_REPLACED and not (spec.profiles or spec.omitted):
            problem = f"`require` has {name}, but no workload has pods that are replaced"
            fix = "name manifests in `workloads`, or remove the limit"
        yield Demand(DemandKind.LIMIT, name, problem, fix, spec.lines.locate_key("require", name))
    yield from map(demand_invariant, spec.invariants)
    for kind in spec.kinds:
        if kind.is_requested:
            problem = f"this cluster can have no failure `{name_failure(OUTAGES, kind.name)}`"
            yield Demand(DemandKind.VALUE, kind.name, problem, "remove it from `failures`", spec.lines.locate_key("failures"))
    for hazard in sorted(spec.forbidden):
        reason, fix = HAZARDS[hazard]
        yield Demand(DemandKind.HAZARD, hazard, f"{hazard} is forbidden, but {reason}", fix)


def list_tested(spec: ClusterSpec, failure: Failure, outages: Collection[OutageBound]) -> Iterator[Demand]:
    """Yield the demands that the row of a failure tests. The search of its workloads has the invariants."""
    plane = spec.add_machines(failure.schedule).plane
    hit = {*_list_hit_components(plane, failure)}
    for name in _list_limited(spec):
        own = [outage for outage in outages if outage.limit == name]
        has_column = bool(own) or name != PODS_REPLACED or bool(spec.omitted)
        if any(outage.periods for outage in own) or (has_column and not hit.isdisjoint(_list_needed_components(plane, name))):
            yield Demand(DemandKind.LIMIT, name)
            yield Demand(DemandKind.HAZARD, LONG_OUTAGE)
    yield from (Demand(DemandKind.VALUE, kind) for kind in failure.kinds)
    if LASTING.keys() & {*failure.kinds} or any(fault.component and fault.end == inf for fault in failure.schedule):
        yield Demand(DemandKind.HAZARD, STUCK_CLIENTS)
    if len(failure.parts) > 1:
        yield PAIRS


def list_applicable_invariants(spec: ClusterSpec) -> list[Demand]:
    """Return the demands of the invariants that read some object of the workloads."""
    kinds = collect_kinds(spec.workloads.problem.objects) if spec.workloads and spec.invariants else ()
    return [demand_invariant(invariant) for invariant in spec.invariants if has_subject(invariant, kinds)]


def _list_limited(spec: ClusterSpec) -> list[str]:
    """An operator inherits the limit of `leader`, which the user has not named for it."""
    return [name for name in spec.limits if name in spec.lines.tree.get("require", ())]


def _list_hit_components(plane: Plane, failure: Failure) -> Iterator[str]:
    for fault in failure.schedule:
        if fault.component:
            yield fault.component
        else:
            yield from (component for host in fault.hosts for component in plane.list_components(host))


def _list_needed_components(plane: Plane, limit: str) -> tuple[str, ...]:
    if limit in (LEADER, TWO_LEADERS):
        return (*OF_API, *ELECTED, *plane.operators)
    if limit == PODS_REPLACED:
        return (*OF_API, KUBELET)
    operator = plane.operator_services.get(limit, limit)
    return (*OF_API, operator) if operator in plane.operators else OF_API
