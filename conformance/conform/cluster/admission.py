"""Learns what admission adds to the pods of a plan's workloads, so that no controller is blamed for it.

A policy may select pods by their owner, their generateName, or a label that only a controller sets. So each pod that the
reference would create for a workload is sent as a dry run. The cluster's own pods are not used for that: they already have what
admission has added, and also what a wrong controller has.
"""

import time
from collections.abc import Iterator, Sequence

from kubeproof.conformance.conform.cluster.api import add_type
from kubeproof.conformance.conform.cluster.comparison.controllers import RESOURCES, SUBJECTS
from kubeproof.conformance.conform.cluster.comparison.syncs import list_intended
from kubeproof.conformance.conform.cluster.learning import compare_pods, find_added_fields
from kubeproof.conformance.conform.cluster.refusals import make_dry_run
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.conform.cluster.trace.actors import OF_WORKLOAD
from kubeproof.conformance.conform.cluster.trace.completion import complete, is_ordinary_addition, join_path
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, labels, name, uid
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.ties import first
from kubeproof.impl.release import Release

CREATORS = {
    kind: subject.make(first)[0]
    for kind in ("daemonsets", "jobs", "replicasets", "replicationcontrollers", "statefulsets")
    for subject in SUBJECTS
    if subject.actor == OF_WORKLOAD[kind]
}
"""The controllers that create pods, by the kinds of their workloads."""


class Admission:
    """That of one sandbox. `unusual_fields` are those that it has set in some pod, and that no bare cluster would."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.unusual_fields: set[str] = set()
        self._sandbox = sandbox
        self._synced: list[object] = []
        self._sent: list[Object] = []

    def learn(self) -> None:
        """Record what admission does to the pods of each workload so far, also of one that has changed or is gone by now."""
        sandbox = self._sandbox
        trace = sandbox.trace
        # The reference needs whole workloads. The pods of a partial implementation may have any further field anyway.
        if not sandbox.bed.environment.has_dry_run or trace.fields.is_partial or trace.mistypings.first:
            return
        nodes = [complete("nodes", node) for node in sandbox.list_own("Node")]
        placement = [(labels(node), node.get("spec")) for node in nodes]
        for change in trace.changes:
            owner = change.new
            if change.kind not in CREATORS or owner is None or is_deleted(owner):
                continue
            inputs = uid(owner), owner["spec"], change.kind == "daemonsets" and placement
            if inputs not in self._synced:
                self._synced.append(inputs)
                for pod in list_planned_pods(change.kind, owner, nodes, sandbox.bed.release):
                    self._try_pod(pod)

    def _try_pod(self, pod: Object) -> None:
        if pod in self._sent:
            return
        self._sent.append(pod)
        environment = self._sandbox.bed.environment
        # The trace has the name of the tested scheduler as the default one.
        if pod["spec"].get("schedulerName") == DEFAULT_SCHEDULER:
            pod = pod | {"spec": pod["spec"] | {"schedulerName": environment.scheduler}}
        admitted = self._sandbox.bed.api.send(make_dry_run(pod)).body
        if admitted.get("spec"):
            added = find_added_fields(admitted, pod)
            shifted = _find_shifted_fields(admitted, pod)
            self.unusual_fields |= {field for field in added if not is_ordinary_addition(field)} | shifted
        else:  # A rejection, as by a full quota, tells nothing. Admission may then add anything to the spec.
            added = {"spec"}
            shifted = set()
        added.update(environment.added_fields)
        self._sandbox.record("admission", scheduler=environment.scheduler, added=sorted(added), fields=sorted(shifted))


def list_planned_pods(kind: str, owner: Object, nodes: Sequence[Object], release: Release) -> Iterator[Object]:
    """Yield the pods that the reference sends for a new workload. Those with an ordinal or an index do not wait for others."""
    spec = owner["spec"]
    if kind == "statefulsets":
        spec = spec | {"podManagementPolicy": "Parallel"}
    elif spec.get("completionMode") == "Indexed":
        spec = spec | {"parallelism": spec.get("completions")}
    view = View(release)
    view.put(RESOURCES[kind], key_of(owner), complete(kind, owner | {"spec": spec, "status": {}}))
    for node in nodes:
        view.put(NODES, key_of(node), node)
    for write in list_intended(CREATORS[kind], view, key_of(owner), time.time()):
        if write.creates and write.kind == "pods":
            fields = ("namespace", "generateName", "labels", "annotations", "finalizers", "ownerReferences")
            metadata = {field: value for field in fields if (value := at(write.value, "metadata", field))}
            if kind == "statefulsets":  # A dry run is rejected if its name is taken.
                metadata["name"] = name(write.value).replace(name(owner), f"{name(owner)}-dry-run", 1)
            yield add_type("Pod", {"metadata": metadata, "spec": write.value["spec"]})


def _find_shifted_fields(admitted: Object, sent: Object) -> set[str]:
    """Return the fields that differ in a list which has grown. Lists are compared by position, and a new item may come first."""
    differences = compare_pods(admitted, sent)
    grown = [each.path[:-1] for each in differences if each.reference is None and each.path[-1].startswith("[")]
    changed = [each.path for each in differences if each.reference is not None]
    return {join_path(path) for path in changed if any(path[: len(prefix)] == prefix for prefix in grown)}
