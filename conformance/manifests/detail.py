"""`Detail`: what the search of some invariants keeps, although the search of the built-in properties omits it.

Each stored field and each further step multiplies the states. So a search lifts a simplification (`simplifications.LIFTED`) only
for the fields that its invariants read. An invariant about `status.readyReplicas` gets that counter with its lag, but no
terminating pods, and one about phases gets those, but no counters.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.manifests.simplifications import LIFTED, OF_NODES, POD_PHASES, POD_REPORTS, STATUS_FIELDS
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import PODS
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads

POD_CONDITIONS = "pods.status.conditions"


class Detail(NamedTuple):
    """The simplified fields that some invariants read, and whether they read them in every state or only in converged ones."""

    fields: frozenset[str]
    is_stepwise: bool

    def list_status_fields(self, resource: str) -> set[str]:
        """Return the names of the fields that are read in the status of a resource."""
        return {name for name in STATUS_FIELDS[resource] if f"{resource}.status.{name}" in self.fields}

    @property
    def has_pods(self) -> bool:
        """Whether pods other than ready ones are read."""
        return "pods" in self.fields

    @property
    def has_reports(self) -> bool:
        """Whether the conditions or containers of pods are read."""
        return not self.fields.isdisjoint(POD_REPORTS.fields)

    @property
    def has_phases(self) -> bool:
        """Whether anything is read that changes with the phase of a pod."""
        return self.has_reports or not self.fields.isdisjoint(POD_PHASES.fields)


def find_detail(invariants: Iterable[Invariant]) -> Detail:
    """Return the least detail in which all of some invariants can be decided."""
    fields: set[str] = set()
    is_stepwise = False
    for invariant in invariants:
        read = [field for simplification in LIFTED for field in simplification.list_read_fields(invariant)]
        if lists_pods(invariant):
            fields.update(read)
        else:
            # All pods in `readyPods` run and are ready, so only their other conditions can change: an eviction adds one.
            fields.update([field for field in read if field.partition(".")[0] != "pods"])
            fields.update({POD_CONDITIONS} & find_reads(invariant).named)
        is_stepwise |= not invariant.is_eventual
    return Detail(frozenset(fields), is_stepwise)


def lists_pods(invariant: Invariant) -> bool:
    """Whether an invariant reads pods other than the `readyPods` of a workload."""
    has_own_pods = bool(invariant.resources) and PODS in invariant.program.variables
    return has_own_pods or any(kind.name == "Pod" for kind in (*invariant.kinds, *invariant.subjects))


def tells_nodes_apart(invariant: Invariant) -> bool:
    """Whether an invariant may depend on which of two equal nodes a pod is on."""
    reads = find_reads(invariant)
    return reads.includes("nodes") or any(map(reads.includes_value, OF_NODES))
