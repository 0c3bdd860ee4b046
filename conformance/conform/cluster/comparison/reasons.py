"""Demands a reason for each write of a cluster: the reference must have the same effect, on some cache since the last rest.

A watch shows no requests, and another implementation may split its work differently. So only these effects are compared: a
creation with its content, a deletion, a new condition, and the size of a ReplicaSet. Any other field counts at rest
(reference.py). Where Kubernetes leaves a choice, the reference is steered to the one that the cluster has made.

A partial implementation (trace/completion.py) need not keep the pace of Kubernetes. Its write is wrong only if the reference
makes one of the same sort, but with another content or victim.

The result names each field of a new object that only admission can explain, since a controller may have set that field too.
Tolerations, volumes, resources and the other fields that default admission plugins add are allowed without being named.
"""

from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.conform.cluster.comparison.controllers import CLAIMS, SUBJECTS, Subject, may_be_refused
from kubeproof.conformance.conform.cluster.comparison.differences import HASHES, combine_mismatches, make_mismatch
from kubeproof.conformance.conform.cluster.comparison.preemption import compare_victim
from kubeproof.conformance.conform.cluster.comparison.surplus import compare_surplus
from kubeproof.conformance.conform.cluster.comparison.syncs import StateView, list_intended, search_caches
from kubeproof.conformance.conform.cluster.trace.actors import CLUSTER, OF_WORKLOAD, POD_COLLECTOR, is_foreign
from kubeproof.conformance.conform.cluster.trace.completion import MANAGED_BY, Fields, is_default_addition, join_path
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    has,
    has_ended,
    items,
    labels,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.quotas import may_reject_revision
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, SCHEDULER, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.ownership import NAMESPACES
from kubeproof.conformance.systems.kubernetes.rules.readiness import BUDGETS
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_values
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers import job, job_pods
from kubeproof.impl.controllers.daemon_pods import target_of
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM
from kubeproof.impl.controllers.job_pods import INDEX
from kubeproof.impl.controllers.rollout import DESIRED
from kubeproof.impl.release import Release

CREATION, DELETION, CONDITION, SCALING = "creation", "deletion", "condition", "scaling"
TARGET = "DisruptionTarget"
FROM_TEMPLATES = ("pods", "replicasets", "jobs", CLAIMS)
OF_INDEX = frozenset({INDEX, job_pods.FAILURES, job_pods.IGNORED_FAILURES, "hostname", "generateName"})
"""The fields in which the pods of an Indexed Job differ."""
REPLICATORS = (OF_WORKLOAD["replicasets"], OF_WORKLOAD["replicationcontrollers"])
DELETED_BY_CONTROLLERS = frozenset(
    {*OF_WORKLOAD, BUDGETS, CLAIMS, "configmaps", "controllerrevisions", "endpoints", "endpointslices", "pods", "services"}
    | {"priorityclasses", "resourcequotas", "runtimeclasses", "serviceaccounts", "storageclasses"}
)
"""The reference has all components that delete a user's objects of these kinds. It has no cloud and no driver of volumes."""
REVISIONS = ("replicasets", "controllerrevisions")
"""A sync ends if it cannot create the object of one of these kinds that holds its template."""
FAILURES = {"replicasets": "pods", "replicationcontrollers": "pods", "deployments": "replicasets"}
"""The kinds that report a refused request in a condition, each with the kind of that request."""


class Effect(NamedTuple):
    """What a write does to an object of a kind. A condition has a `type` and a `status`."""

    sort: str
    kind: str
    type: str = ""
    status: str = ""

    def __str__(self) -> str:
        if self.type and self.kind in ("namespaces", "nodes"):  # These get many at a time, of which none is compared.
            return f"conditions of {self.kind}"
        return f"{self.sort} {self.type}={self.status} of {self.kind}" if self.type else f"{self.sort} of {self.kind}"


def list_effects(write: Write) -> list[Effect]:
    """Return the effects of a write that need a reason. The test's requests need none, nor does what its evictions write."""
    if write.request.method:
        return []
    if write.change in (CREATES, DELETES):
        return [Effect(CREATION if write.creates else DELETION, write.kind)]
    if write.change != UPDATES or _is_of_eviction(write):
        return []
    if write.actor == OF_WORKLOAD["deployments"] and _is_resized(write):
        return [Effect(SCALING, write.kind)]
    old = _list_conditions(write.kind, write.old)
    return [effect for effect in _list_conditions(write.kind, write.new) if effect not in old]


def _list_conditions(kind: str, value: Object | None) -> list[Effect]:
    return [
        Effect(CONDITION, kind, each.get("type", ""), each.get("status", "")) for each in items(value, "status", "conditions")
    ]


def _is_of_eviction(write: Write) -> bool:
    old, new = [condition(value, TARGET).get("reason") for value in (write.old, write.new)]
    return old != new == "EvictionByEvictionAPI" or (write.kind, write.actor) == (BUDGETS, CLUSTER)


def _is_resized(write: Write) -> bool:
    """Whether a write sets a size. A ReplicaSet that gets no share of a scaling only notes the Deployment's new one."""
    paths = (("spec", "replicas"), ("metadata", "annotations", DESIRED))
    return write.change == UPDATES and any(at(write.old, *path) != at(write.new, *path) for path in paths)


def compare_effect(
    effect: Effect, write: Write, trace: Trace, uncompared: set[str], history: History, release: Release, fields: Fields
) -> Check:
    """Expect that the latest write has a reason for an effect. Return None if the reference or the trace cannot tell.

    If a new object differs only in fields that may come from admission, it passes, and those are added to `uncompared`.
    """
    try:
        if not _is_modelled(effect, write, history):
            return None
        if write.actor == NAMESPACES:
            return True
        if write.actor == CLUSTER:
            return Mismatch("that it stays, since no controller has a reason to delete it", "its deletion", code=DELETION)
        if write.actor == SCHEDULER:
            return None if fields.is_partial else compare_victim(write.old or {}, history, release)
        result = _compare_with_syncs(effect, write, uncompared, history, release, fields)
        if isinstance(result, Mismatch) and write.actor == POD_COLLECTOR and write.old and has_ended(write.old):
            return compare_surplus(write.old, history, trace) if effect.sort == DELETION else None
        return result
    except Unrecorded:
        return None


def _is_modelled(effect: Effect, write: Write, history: History) -> bool:
    if write.actor == CLUSTER:
        return (
            effect.sort == DELETION and write.kind in DELETED_BY_CONTROLLERS and not is_foreign(write.kind, write.value, history)
        )
    if write.actor == OF_WORKLOAD["jobs"]:
        owner = write.value if write.kind == "jobs" else history.objects.get_by_uid("jobs", controller(write.value))
        if at(owner, "spec", "managedBy") not in (None, job.NAME):
            return False
    if effect.sort != CONDITION:
        return True
    # By convention, the condition of an extension has a domain in its type.
    return effect.type == TARGET if write.kind == "pods" else write.kind in (*OF_WORKLOAD, BUDGETS) and "/" not in effect.type


def _compare_with_syncs(
    effect: Effect, write: Write, uncompared: set[str], history: History, release: Release, fields: Fields
) -> Check:
    syncs = [
        (subject, key) for subject in SUBJECTS if subject.actor == write.actor for key in _list_keys(subject, write, history)
    ]
    differences: list[Mismatch] = []
    withheld = [] if fields.is_partial else _list_withheld(write, history)

    def check(view: StateView, *, is_refused: bool = False) -> Check:
        if fields.is_partial and write.actor in REPLICATORS:  # It need not spread its victims over the nodes.
            view.hide_owners(WORKLOADS[write.actor])
        for sync in _iter_syncs(syncs, write, view, history, is_refused=is_refused):
            for intended in sync:
                if intended.creates and intended.kind in withheld:
                    expected = f"no such write while a quota refuses the new {intended.value['kind']}, as in the reference"
                    differences.append(Mismatch(expected, f"the {effect}", code=f"{effect.sort} after refusal"))
                    break
                result = _compare(effect, write, intended, fields)
                if result:
                    uncompared.update(_name_admitted_fields(write, intended.value, fields))
                    return True
                if result is not None:
                    differences.append(result)
        return Mismatch("no such write, as in the reference", f"the {effect}", code=f"{effect.sort} {effect.type}".strip())

    result = search_caches(history, release, check) if syncs else None
    if not isinstance(result, Mismatch):
        return result
    if effect.sort == CONDITION and write.kind in FAILURES:
        # No watch delivers a refusal. But unless something in the trace explains one, its objects must still be missing.
        is_likely = may_be_refused(write.value, history)
        refused = search_caches(history, release, partial(check, is_refused=True), "" if is_likely else FAILURES[write.kind])
        if not isinstance(refused, Mismatch):
            return refused if is_likely else None
    if fields.is_partial:
        is_relied_on = write.actor in REPLICATORS or (effect.sort == CREATION and write.kind in ("pods", "replicasets"))
        return differences[0] if differences and is_relied_on else None
    return next(iter(differences), None if effect.sort == SCALING else result)


def _list_withheld(write: Write, history: History) -> list[str]:
    """Return the kinds of revisions for which a quota has had no room, and of which none has been created since the last rest."""
    created = {each.kind for each in history.writes[history.observed :] if each.creates}
    return [kind for kind in REVISIONS if kind not in created and may_reject_revision(history.get_headroom(write.value), kind)]


def _list_keys(subject: Subject, write: Write, history: History) -> list[Hashable]:
    keys = [key_of(write.value)] if write.kind in subject.kinds else subject.find_owners(write, history)
    return [subject.make_key(write.kind, key) for key in dict.fromkeys(keys)]


def _iter_syncs(
    syncs: Sequence[tuple[Subject, Hashable]], write: Write, view: StateView, history: History, *, is_refused: bool
) -> Iterator[list[Write]]:
    """Yield what each sync writes on a cache, in each state of its controller, and at each time that its clock may have."""

    def pick(candidates: Sequence[Any], count: int) -> Sequence[Any]:
        return sorted(candidates, key=lambda each: not _is_chosen(each, write))[:count]

    # A write may have waited in its client's rate limiter, so it may be as old as the step.
    started = history.writes[history.observed].time
    for now in (history.now, history.now + history.skew_s, started - history.skew_s):
        for subject, key in syncs:
            for reference in subject.make(pick):
                yield list_intended(reference, view, key, now, subject.recall(write.value), is_refused=is_refused)


def _is_chosen(candidate: Object | str, write: Write) -> bool:
    """Whether an object, or the name of a node, is the one for which the cluster has broken a tie."""
    if isinstance(candidate, str):
        return write.kind == "pods" and candidate == target_of(write.value)
    return uid(candidate) == uid(write.value)


def _compare(effect: Effect, write: Write, intended: Write, fields: Fields) -> Check:
    """Compare an effect with a write of the reference, if that is of the same sort."""
    if write.kind != intended.kind:
        return None
    is_same = uid(write.value) == uid(intended.value)
    if effect.sort == CONDITION:
        return (is_same and effect in _list_conditions(intended.kind, intended.new)) or None
    if effect.sort == SCALING:
        return _compare_sizes(write.value, intended.value) if is_same and _is_resized(intended) else None
    if write.kind == "endpointslices" and intended.change != DELETES:
        # A controller may divide the endpoints among slices in any way, so it may replace a slice instead of updating it.
        return labels(write.value).get(MANAGED_BY) == labels(intended.value).get(MANAGED_BY) or None
    if write.change != intended.change:
        return None
    if effect.sort == DELETION:
        expected = f"that {_describe_victim(intended.value)} goes first, as in the reference"
        return is_same or Mismatch(expected, _describe_victim(write.value), code="victim")
    return _compare_content(write, intended.value, fields) if write.kind in FROM_TEMPLATES else True


def _compare_sizes(written: Object, intended: Object) -> Check:
    """Compare the size of a ReplicaSet, and those annotations about its Deployment's size that it has."""
    mismatches = []
    for path in (("spec", "replicas"), *(("metadata", "annotations", key) for key in (DESIRED, MAXIMUM))):
        got = at(written, *path)
        wanted = at(intended, *path)
        if got not in (None, wanted):
            mismatches.append(make_mismatch(Difference(path, got, wanted), "replicasets"))
    return combine_mismatches(mismatches)


def _describe_victim(value: Object) -> str:
    if value["kind"] != "Pod":
        return f"the {value['kind']} {name(value)}"
    return f"the {'ready' if has(value, 'Ready') else 'unready'} pod {name(value)}"


def _compare_content(write: Write, intended: Object, fields: Fields) -> Check:
    """Compare a new object with one of the reference, unless that is for another node, ordinal or claim."""
    if _identify(write.value, write.actor) != _identify(intended, write.actor):
        return None
    mismatches = []
    for difference in _list_differences(write, intended, fields):
        is_added = difference.reference is None and fields.may_be_added(write.kind, *difference.path)
        if not (is_added or fields.is_set_by_admission(write.kind, *difference.path)):
            mismatches.append(make_mismatch(difference, write.kind))
    return combine_mismatches(mismatches)


def _name_admitted_fields(write: Write, intended: Object, fields: Fields) -> Iterator[str]:
    """Yield the fields of an accepted object that are left to admission, although its creator may have set them."""
    if write.creates and write.kind in FROM_TEMPLATES and not fields.is_partial:
        for difference in _list_differences(write, intended, fields):
            if difference.reference is not None or not is_default_addition(write.kind, difference.path):
                yield f"field {join_path(difference.path)} of new {write.kind}"


def _list_differences(write: Write, intended: Object, fields: Fields) -> Iterator[Difference]:
    """Yield the differences of a new object, except in the fields that its controller may choose or does not implement."""
    index, wanted_index = [at(value, "metadata", "annotations", INDEX) for value in (write.value, intended)]
    # Which index comes next depends on backoffs that no object has.
    ignored = HASHES | OF_INDEX if index and wanted_index and index != wanted_index else HASHES
    for difference in compare_values(_select_content(write.value), _select_content(intended)):
        path = difference.path
        is_free = fields.is_partial and path in (("spec", "replicas"), ("metadata", "generateName"))
        if ignored.isdisjoint(path) and not (is_free or fields.lacks(write.kind, *path)):
            yield difference


def _identify(value: Object, actor: str) -> str:
    """Return what tells a new object from the others of its sync."""
    if actor == OF_WORKLOAD["daemonsets"]:
        return target_of(value)
    return name(value) if actor == OF_WORKLOAD["statefulsets"] or value["kind"] == "PersistentVolumeClaim" else ""


def _select_content(value: Object) -> Object:
    """Return what a controller takes from a template. The annotations of a ReplicaSet count its revisions instead.

    Service meshes and collectors of telemetry derive the name of a pod's workload from its generateName.
    """
    names = ("labels", "finalizers", "annotations", "generateName") if value["kind"] == "Pod" else ("labels",)
    return {"metadata": {field: value["metadata"].get(field) for field in names}, "spec": value["spec"]}
