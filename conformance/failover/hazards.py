"""The hazards that `kubeproof explore failover` finds for each kind of workload.

They depend on the kind, the fault and the release, and on nothing else of a user's cluster. A search takes seconds for each cell,
so the results are listed here, and tests compare them with the searches.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from kubeproof.conformance.failover.faults import Schedule
from kubeproof.conformance.failover.plane import Plane
from kubeproof.conformance.failover.records import ELECTED, ETCD, KUBELET
from kubeproof.conformance.run.details.failover import FailoverHazard
from kubeproof.conformance.systems.kubernetes.model.failover.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.release import Behaviour, Release

LATE_WRITES = ("partition", "apiserver", "etcd-leader")
"""The faults after which a write can arrive late, or without a response."""
FAULTS = ("crash", *LATE_WRITES, "node")
WORKLOADS = {
    "ReplicaSet": "replicaset",
    "Deployment": "deployment",
    "StatefulSet": "statefulset",
    "Job": "job",
    "CronJob": "cronjob",
    "PodDisruptionBudget": "disruption-budget",
}


def tabulate_hazards(release: Release) -> dict[str, dict[str, tuple[str, ...]]]:
    """Return for each workload of the search its hazards, with the faults that lead to them."""
    overcommitting = LATE_WRITES if release.has(Behaviour.SCHEDULER_STARTS_CONSISTENTLY) else ("crash", *LATE_WRITES)
    awaits_writes = release.has(Behaviour.OWN_WRITES_AWAITED)
    return {
        "replicaset": {"more_pods": LATE_WRITES},
        "deployment": {"more_pods": LATE_WRITES, "overcommitted_node": overcommitting},
        "statefulset": {"deleted_replacement": (*LATE_WRITES, "node")},
        "statefulset-claims": {
            "overcommitted_node": overcommitting,
            "deleted_replacement": (*LATE_WRITES, "node"),
            "missing_pod": FAULTS,
        },
        "job": {"more_pods": LATE_WRITES, "repeated_work": LATE_WRITES if awaits_writes else FAULTS},
        "cronjob": {
            "more_pods": LATE_WRITES,
            "unexpected_job": () if release.has(Behaviour.EXISTING_JOBS_ADOPTED) else FAULTS,
            "concurrent_jobs": ("crash", *LATE_WRITES),
            "repeated_work": LATE_WRITES if awaits_writes else (*LATE_WRITES, "node"),
        },
        "disruption-budget": {"more_pods": LATE_WRITES, "exceeded_budget": ("node",)},
    }


def list_hazards(plane: Plane, objects: Iterable[Json], schedule: Schedule) -> Iterator[FailoverHazard]:
    """Yield the hazards of some objects in a schedule."""
    table = tabulate_hazards(plane.release)
    faults = set(_translate_faults(plane, schedule))
    kinds = {
        _choose_workload(value): value["kind"] for value in objects if value["kind"] in WORKLOADS and not fields.owners(value)
    }
    for workload, kind in kinds.items():
        for id_, causes in table[workload].items():
            if fault := next((cause for cause in causes if cause in faults), None):
                command = f"kubeproof explore failover -v --release {plane.release} --set workload={workload} fault={fault}"
                yield FailoverHazard(id_, kind, HAZARDS[id_].sentence, HAZARDS[id_].prevention, command)


def _choose_workload(value: Json) -> str:
    deletes_claims = fields.at(value, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled") == "Delete"
    return "statefulset-claims" if deletes_claims else WORKLOADS[value["kind"]]


def _translate_faults(plane: Plane, schedule: Schedule) -> Iterator[str]:
    for fault in schedule:
        names = {ETCD: "etcd-leader", API_SERVER: "apiserver", KUBELET: "node"}
        names |= dict.fromkeys(ELECTED, "crash" if fault.manner.ends_processes else "partition")
        components = (
            [fault.component] if fault.component else {name for host in fault.hosts for name in plane.list_components(host)}
        )
        yield from (names[component] for component in components if component in names)
