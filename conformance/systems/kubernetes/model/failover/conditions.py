"""Evaluates users' CEL expressions on the states of the failover model: as invariants, or as the goal of a search by hand.

A state has only what components act on: its pods have one dummy container, and its workloads almost no status. `Observer` gives
an expression the objects that the user expects instead. They have the namespace, labels and containers of the `originals`, and
the counts that their controllers would write for the present pods. An expression that reads any other status is rejected.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, lru_cache, partial
from typing import Any

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant, read_expression, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.invariant import WITH_PODS
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences
from kubeproof.conformance.systems.kubernetes.model.failover.given import Given
from kubeproof.conformance.systems.kubernetes.model.failover.items import NEW, OUTAGES, Items
from kubeproof.conformance.systems.kubernetes.model.failover.properties import GUARANTEES, HAZARDS
from kubeproof.conformance.systems.kubernetes.model.failover.state import State, select_stored
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import Workload, select_collection
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.cel.syntax import Node

RESTARTED = "kubectl.kubernetes.io/restartedAt"
"""The annotation by which the new template of a rollout differs, as after `kubectl rollout restart`."""
TRACKED = frozenset(
    (
        *("phase", "reason", "conditions", "replicas", "readyReplicas", "availableReplicas", "updatedReplicas"),
        *("unavailableReplicas", "desiredNumberScheduled", "numberReady", "numberAvailable", "numberUnavailable"),
        *("updatedNumberScheduled", "active", "ready", "succeeded", "failed", "completedIndexes"),
        *("currentHealthy", "desiredHealthy", "disruptionsAllowed"),
    )
)
"""The fields of statuses that expressions can read."""
UNTRACKED_CONDITIONS = frozenset(
    (
        *("Available", "Progressing", "ReplicaFailure", "PodScheduled", "Initialized", "ContainersReady"),
        *("PodReadyToStartContainers", "DisruptionTarget", "DisruptionAllowed"),
    )
)


def compile_condition(expression: str, where: str = "--always", workload: Workload | None = None) -> Callable[[State], bool]:
    """Return whether an expression is true in a state. Without the model's `workload`, it reads the objects as they are stored.

    Raises InvalidInput, and so does the returned function if the expression has no value.
    """
    invariant = read_expression(Invariant("condition", "", file=where), expression, lambda *_: None)
    holds = _compile(_resolve(invariant), Observer(workload.given if workload else Given()))
    return lambda state: holds(state.items)


def read_model_invariants(table: Mapping[str, Any]) -> list[Invariant]:
    """Read the invariants of a scenario. Raises InvalidInput."""
    return [*map(_resolve, read_invariants(table, "invariants", field="", taken=(*GUARANTEES, *HAZARDS), has_tables=True))]


def define_invariants(table: Mapping[str, Any], workload: Workload) -> Iterator[Property]:
    """Yield a property for each invariant of a scenario. Raises InvalidInput."""
    observer = Observer(workload.given)
    has_converged = cache(lambda items: workload.has_converged(items) and not select_collection(items, OUTAGES))

    def check(holds: Callable[[Items], bool], is_eventual: bool, state: State) -> bool:
        if is_eventual and (state.delays or not has_converged(state.items)):
            return True
        return holds(state.items)

    for invariant in read_model_invariants(table):
        when = "converged state" if invariant.is_eventual else "state"
        sentence = f"In every {when}, {' '.join(invariant.expression.split())}."
        if invariant.message:
            sentence += f" {invariant.message.rstrip('.')}."
        yield Property(invariant.name, sentence, partial(check, _compile(invariant, observer), invariant.is_eventual))


def find_untracked(invariant: Invariant) -> list[str]:
    """Return what an expression reads of statuses, and no state has."""
    tree = invariant.program.tree
    read = {_name_field(node) for node in tree.walk() if node.parts and _name_field(node.parts[0]) == "status"}
    names = [f"status.{name}" for name in sorted(read - TRACKED - {""})]
    if "conditions" in read:
        names += [f"the condition {name}" for name in sorted(list_words(tree) & UNTRACKED_CONDITIONS)]
    return names


def _name_field(node: Node) -> str:
    """Return the field that a node reads in any of the forms a.b, has(a.b), a.?b and a["b"]."""
    if node.kind in ("select", "has"):
        return node.name
    if node.kind == "call" and node.name in ("_?._", "_[_]", "_[?_]") and isinstance(node.parts[1].value, str):
        return node.parts[1].value
    return ""


def _resolve(invariant: Invariant) -> Invariant:
    resolved = invariant.resolve(READABLE)
    if untracked := find_untracked(resolved):
        raise invariant.make_error(f"expected phases, readiness and counts, got {untracked[0]}, which this search does not keep")
    return resolved


def _compile(invariant: Invariant, observer: Observer) -> Callable[[Items], bool]:
    @cache
    def holds(items: Items) -> bool:
        return is_true(invariant, observer.observe(items))

    return holds


def is_true(invariant: Invariant, view: View) -> bool:
    """Whether an invariant is true of some objects. Raises InvalidInput."""
    if invariant.resources:
        return next(find_offences(invariant, view), None) is None
    return invariant.holds(view.objects)


class Observer:
    """Shows the objects of the model as the user's own."""

    def __init__(self, given: Given) -> None:
        self._given = given
        self._original = given.originals[0] if given.originals else None
        self._idle_pods = {make_ref(value): [*_make_idle_pods(value)] for value in given.originals[1:]}
        self.observe = lru_cache(1 << 10)(self._observe_items)

    def _observe_items(self, items: Items) -> View:
        unreachable = {outage.name for outage in select_collection(items, OUTAGES)}
        return self.build_view([item.value for item in select_stored(items)], unreachable)

    def build_view(self, stored: Sequence[Json], unreachable: set[str]) -> View:
        """Return what expressions read of the objects of a state, or of a real cluster in which a Run was replayed."""
        pods = [value for value in stored if value["kind"] == "Pod"]
        nodes = sum(value["kind"] == "Node" for value in stored)
        objects = []
        pods_by_owner = dict(self._idle_pods)
        for value in stored:
            if value["kind"] in (*WITH_PODS, "ReplicaSet", "Job"):
                # A state has one workload, so all pods are those of its Deployment.
                own = [pod for pod in pods if value["kind"] == "Deployment" or fields.controller(pod) == fields.uid(value)]
                objects.append(self._restore(_add_status(value, own, nodes)))
                pods_by_owner[make_ref(objects[-1])] = [*map(self._restore, own)]
            else:
                objects.append(self._restore(value))
        present = {*map(make_ref, objects)}
        for value in self._given.originals[1:]:
            if make_ref(value) not in present:
                idle = self._idle_pods[make_ref(value)]
                objects += [_add_status(value, idle, len(idle)) if value["kind"] in WITH_PODS else value, *idle]

        def list_pods(owner: Ref, only_ready: bool) -> list[Json]:
            own = pods_by_owner.get(owner, [])
            return (
                [pod for pod in own if fields.is_healthy(pod) and fields.node_of(pod) not in unreachable] if only_ready else own
            )

        return View(lambda kind: [value for value in objects if value["kind"] == kind.name], list_pods)

    def _restore(self, value: Json) -> Json:
        """Return an object of the model with what the user has written in the place of its dummy fields."""
        kind = value["kind"]
        if kind == "Pod" and not fields.has(value, "Ready"):
            value = value | {"status": value["status"] | {"conditions": [{"type": "Ready", "status": "False"}]}}
        original = self._original
        if original is None or kind == "Node":
            return value
        metadata = value["metadata"] | {"namespace": fields.namespace(original)}
        if kind == "Pod":
            pod = self._restore_template(value)
            added = {name: value["spec"][name] for name in ("nodeName", "hostname") if name in value["spec"]}
            return value | {"metadata": metadata | pod["metadata"], "spec": pod["spec"] | added}
        if kind == "PodDisruptionBudget":
            ref = make_ref(value | {"metadata": metadata})
            written = next(other for other in self._given.originals if make_ref(other) == ref)
            return written | {"status": value["status"]}
        if "template" not in (spec := value.get("spec", {})):
            return original | {"status": value["status"]} if kind == original["kind"] else value | {"metadata": metadata}
        template = self._restore_template(spec["template"])
        if kind != original["kind"]:
            return value | {"metadata": metadata | {"labels": fields.labels(template)}, "spec": spec | {"template": template}}
        sizes = {name: spec[name] for name in ("replicas", "parallelism", "completions") if name in spec}
        return original | {"spec": original["spec"] | sizes | {"template": template}, "status": value["status"]}

    def _restore_template(self, pod: Json) -> Json:
        assert self._original is not None
        spec = self._original["spec"]
        template = spec.get("jobTemplate", self._original)["spec"]["template"]
        labels = {key: value for key, value in fields.labels(pod).items() if key not in LABELS} | fields.labels(template)
        annotations = fields.at(template, "metadata", "annotations") or {}
        if fields.image(pod) == NEW:
            annotations = annotations | {RESTARTED: "1"}
        return {"metadata": {"labels": labels} | ({"annotations": annotations} if annotations else {}), "spec": template["spec"]}


def _make_idle_pods(value: Json) -> Iterator[Json]:
    """Yield the ready pods of a workload to which nothing happens."""
    if value["kind"] not in WITH_PODS:
        return
    template = value["spec"]["template"]
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    for number in range(value["spec"].get("replicas", fields.at(value, "status", "desiredNumberScheduled") or 0)):
        metadata = template.get("metadata", {}) | {"name": f"{fields.name(value)}-{number}", "namespace": fields.namespace(value)}
        yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"], "status": status}


def _add_status(value: Json, pods: Sequence[Json], nodes: int) -> Json:
    """Return a workload with the counts of its pods. Those that are 0 are present, too."""
    active = [*filter(fields.is_active, pods)]
    ready = sum(map(fields.is_healthy, active))
    updated = sum(fields.image(pod) == fields.image(value["spec"]["template"]) for pod in active)
    if value["kind"] == "Job":
        status = {"succeeded": 0, "failed": 0} | value["status"] | {"active": len(active), "ready": ready}
    elif value["kind"] == "DaemonSet":
        served = len({fields.node_of(pod) or fields.name(pod) for pod in active if fields.is_healthy(pod)})
        status = {"desiredNumberScheduled": nodes, "updatedNumberScheduled": min(updated, nodes)}
        status |= {"numberReady": served, "numberAvailable": served, "numberUnavailable": nodes - served}
    else:
        status = {"replicas": len(active), "readyReplicas": ready, "availableReplicas": ready, "updatedReplicas": updated}
        status["unavailableReplicas"] = max(0, max(len(active), value["spec"]["replicas"]) - ready)
    return value | {"status": status}
