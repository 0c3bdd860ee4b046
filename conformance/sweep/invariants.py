"""Evaluates a user's invariants on what etcd has committed. Unlike the state of a search, that has every field."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.sweep.work import list_own_pods
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.impl.apiserver.strategy import Kind

_REPLICAS = ("replicas", "readyReplicas", "availableReplicas")
COUNTS = {
    "Deployment": (*_REPLICAS, "updatedReplicas", "unavailableReplicas"),
    "StatefulSet": (*_REPLICAS, "updatedReplicas", "currentReplicas"),
    "ReplicaSet": _REPLICAS,
    "DaemonSet": ("numberReady", "numberAvailable", "numberUnavailable", "updatedNumberScheduled"),
    "Job": ("active", "succeeded", "failed", "ready"),
    "PodDisruptionBudget": (),
    "Pod": (),
}
"""As in a search, these counts read as 0 if they are absent, and the conditions of these kinds as empty."""


class Invariants:
    """`findings` has the first offence of each."""

    def __init__(self, checked: CheckedCluster, table: Mapping[str, Any]) -> None:
        self.all = [invariant.resolve(READABLE) for invariant in read_invariants(table, "invariants", has_tables=True)]
        self.findings: dict[str, AnyFinding] = {}
        self.absent_nodes: Collection[str] = ()
        """The nodes that have failed permanently. Their pods are not ready, whatever their status says."""
        self._checked = checked

    def take_write(self, write: Write) -> None:
        """Check those that must always hold, and read what a write has changed."""
        for invariant in self.all:
            kinds = [kind.plural for kind in (*invariant.kinds, *invariant.subjects)]
            if not invariant.is_eventual and (write.kind in kinds or (write.kind == "pods" and invariant.reads_own_pods)):
                self._check(invariant, self._checked.recording.line, (write,))

    def check_state(self, *, is_converged: bool) -> None:
        """Check those that apply to the present state."""
        for invariant in self.all:
            if is_converged or not invariant.is_eventual:
                self._check(invariant, None if is_converged else self._checked.recording.line, ())

    def _check(self, invariant: Invariant, line: int | None, evidence: tuple[Write, ...]) -> None:
        if invariant.name not in self.findings:
            for finding in find_offences(invariant, View(self._list_objects, self._list_pods)):
                self.findings.setdefault(invariant.name, finding._replace(step=line, evidence=evidence))

    def _list_objects(self, kind: Kind) -> Sequence[Json]:
        return [*map(_add_zeros, self._checked.safety.history.objects.all(kind.plural))]

    def _list_pods(self, ref: Ref, only_ready: bool) -> Sequence[Json]:
        objects = self._checked.safety.history.objects
        workload = objects.get(f"{ref.kind.lower()}s", ref.name, ref.namespace)
        pods = [*map(_add_zeros, list_own_pods(objects, workload))] if workload else []
        return [
            pod for pod in pods if not only_ready or (fields.is_healthy(pod) and fields.node_of(pod) not in self.absent_nodes)
        ]


def _add_zeros(value: Json) -> Json:
    if value["kind"] not in COUNTS:
        return value
    return value | {"status": {"conditions": [], **dict.fromkeys(COUNTS[value["kind"]], 0), **value.get("status", {})}}
