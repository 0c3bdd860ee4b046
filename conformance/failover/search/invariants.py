"""Decides which of the user's invariants each search checks, and which objects the search needs for them.

An invariant with a number in it is about the real size, so a workload that has one keeps its replicas. One that relates several
workloads is checked while one of them changes, and all others have their ready pods.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.manifests.events import includes_any, parse_event
from kubeproof.conformance.systems.kubernetes.invariants import ALWAYS, EVENTUALLY, Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.model.failover.conditions import find_untracked
from kubeproof.conformance.systems.kubernetes.model.failover.given import (
    CREATION,
    DELETION,
    EVICTION,
    ROLLOUT,
    RUN,
    SCALING,
    Activity,
)
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and
from kubeproof.conformance.systems.kubernetes.shrinking.owners import KINDS, UserWorkload
from kubeproof.impl.apiserver.label_selectors import OPERATORS
from kubeproof.impl.apiserver.selectors import Requirement

EVENTS = {ROLLOUT: "rollout", RUN: "rollout", DELETION: "drain", EVICTION: "drain", SCALING: "scale"}
"""The event of `kubeproof manifests` that is nearest to each activity, for the key `events` of an invariant."""
UNMODELLED = {"env", "envFrom", "command", "args", "annotations", "data", "binaryData", "managedFields"}
"""A search has these fields only if an invariant names them."""


def applies(invariant: Invariant, owner: UserWorkload, activity: Activity, *, loses_nodes: bool) -> bool:
    """Whether a search checks an invariant. As in `manifests`, a scaling does so only on request, and a creation never."""
    if activity == CREATION or not invariant.may_observe(owner.value):
        return False
    if not invariant.events:
        return activity != SCALING
    event = f"{EVENTS[activity]}+failover{'+node_loss' if loses_nodes else ''}"
    return includes_any(parse_event(event), invariant.events)


def explain_unsearchable(invariant: Invariant, owners: Sequence[UserWorkload]) -> str:
    """Return why no search can check an invariant, or nothing."""
    if untracked := find_untracked(invariant):
        return f"it reads {join_with_and(untracked)}, which this search does not keep"
    observed = [owner for owner in owners if invariant.may_observe(owner.value)]
    if invariant.is_per_workload or len(observed) < 2:
        return ""
    kinds = {kind.name for kind in (*invariant.kinds, *invariant.subjects)}
    words = list_words(invariant.program.tree)
    if kinds & {"ReplicaSet", "PersistentVolumeClaim", "PodDisruptionBudget"} or words & {"nodeName", "ownerReferences"}:
        return f"it relates the details of {len(observed)} workloads, which are searched one at a time: narrow it by labels"
    return ""


def list_read_labels(invariants: Sequence[Invariant]) -> set[str]:
    """Return the labels of nodes that invariants may read. It is empty if they do not tell nodes apart."""
    keys: set[str] = set()
    for invariant in invariants:
        words = list_words(invariant.program.tree)
        if "nodeName" in words or any(kind.name == "Node" for kind in (*invariant.kinds, *invariant.subjects)):
            keys |= {fields.HOSTNAME, *words}
    return keys


def collect_originals(
    invariants: Sequence[Invariant], owner: UserWorkload, owners: Sequence[UserWorkload], nodes: int
) -> list[Json]:
    """Return a workload, and then the other objects that invariants read, apart from so many `nodes` that the model has."""
    kinds = {kind.name for invariant in invariants for kind in (*invariant.kinds, *invariant.subjects)}
    related = [invariant for invariant in invariants if not invariant.is_per_workload]
    originals = [owner.value, *owner.budgets]
    for other in owners:
        if other is not owner and any(invariant.may_observe(other.value) for invariant in related):
            originals.append(other.value | {"status": {"desiredNumberScheduled": other.replicas}})
    modelled = owner.placement.nodes[:nodes]
    for value in owner.cluster.objects:
        if value["kind"] == "Node" and "Node" in kinds and value not in modelled:
            originals.append(value | {"metadata": value["metadata"] | {"name": f"other-{len(originals)}"}})
        elif value["kind"] in kinds - {*KINDS, "Node", "Pod", "ControllerRevision"} and value not in originals:
            originals.append(value)
    words = {word for invariant in invariants for word in list_words(invariant.program.tree)}
    concealer = Concealer(lambda field: field[0] in words, known=collect_values(originals), shows_annotations=True)
    return [concealer.conceal(_omit(value, UNMODELLED - words)) for value in originals]


def _omit(value: Any, names: set[str]) -> Any:
    if isinstance(value, dict):
        kept = {name: child for name, child in value.items() if name not in names or isinstance(child, str)}
        return {name: _omit(child, names) for name, child in kept.items()}
    return [_omit(child, names) for child in value] if isinstance(value, list) else value


def write_table(invariants: Sequence[Invariant]) -> dict[str, Any]:
    """Return invariants in the form of the configuration, without the keys that have chosen their searches."""
    tables = {}
    for invariant in invariants:
        table: dict[str, Any] = {EVENTUALLY if invariant.is_eventual else ALWAYS: invariant.expression}
        table |= {"resources": [*invariant.resources], "namespaces": [*invariant.namespaces], "message": invariant.message}
        if invariant.selector:
            table["objectSelector"] = {"matchExpressions": [*map(_write_requirement, invariant.selector.requirements)]}
        tables[invariant.name] = {key: value for key, value in table.items() if value}
    return tables


def _write_requirement(requirement: Requirement) -> Json:
    operator = next(name for name, symbol in OPERATORS.items() if symbol == requirement.operator)
    return {"key": requirement.key, "operator": operator, "values": [*requirement.values]}
