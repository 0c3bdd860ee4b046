"""Tells whether a simulated or searched cluster ever has an object that an invariant reads.

Most expressions are true of an empty list, so such an invariant would hold whatever it says. The engines of `failover` ask
before they count it as checked.
"""

from collections.abc import Collection, Iterable

from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json

CREATED = {
    "Deployment": ("ReplicaSet", "Pod"),
    "ReplicaSet": ("Pod",),
    "StatefulSet": ("ControllerRevision", "Pod"),
    "DaemonSet": ("ControllerRevision", "Pod"),
    "CronJob": ("Job", "Pod"),
    "Job": ("Pod",),
}
"""The kinds that controllers create for each kind of workload."""


def collect_kinds(objects: Iterable[Json]) -> set[str]:
    """Return the kinds that a cluster with some objects has sooner or later."""
    kinds = {"Node"}
    for value in objects:
        kinds.update((value["kind"], *CREATED.get(value["kind"], ())))
        if value["kind"] in CREATED and _creates_claims(value):
            kinds.add("PersistentVolumeClaim")
    return kinds


def _creates_claims(workload: Json) -> bool:
    volumes = fields.items(find_pod_template(workload), "spec", "volumes")
    return bool(fields.at(workload, "spec", "volumeClaimTemplates")) or any("ephemeral" in volume for volume in volumes)


def has_subject(invariant: Invariant, kinds: Collection[str]) -> bool:
    """Whether an invariant is about one of some kinds, or else needs no object."""
    read = invariant.subjects or invariant.kinds
    return not read or any(kind.name in kinds for kind in read)


def demand_invariant(invariant: Invariant) -> Demand:
    """Return the demand that an invariant is evaluated on some object."""
    read = join_with_and(dict.fromkeys(kind.plural for kind in invariant.subjects or invariant.kinds))
    problem = f"the invariant {invariant.name} applies to no object of this check" + (f": it reads {read}" if read else "")
    place = Place("", invariant.file, invariant.line) if invariant.line else None
    return Demand(
        DemandKind.INVARIANT, invariant.name, problem, "give or select a workload that it is about, or remove it", place
    )
