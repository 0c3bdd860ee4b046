"""Connects real writes to the specifications of disruption budgets, garbage collection, volume binding and scheduling.

Each write of a controller is checked against its formal specification (deciding.py). A specification describes
only a small part of a cluster, such as one budget with its pods. So each `_select_` function cuts that part, an `Excerpt`, out
of the cluster, or returns None if the specification does not cover the write. The table at the end pairs them with refinement
mappings and controllers. workloads.py does the same for workloads.
"""

from __future__ import annotations

import json
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    has_ended,
    is_deleted,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.oracles.excerpt import Excerpt, Oracle, create_all, create_removed
from kubeproof.conformance.systems.kubernetes.refinement.ownership import COLLECTOR, Ownership, is_orphaning
from kubeproof.conformance.systems.kubernetes.refinement.scripted.conditional_binding import ConditionalBinding
from kubeproof.conformance.systems.kubernetes.refinement.scripted.disruption import BUDGETS, Disruption
from kubeproof.conformance.systems.kubernetes.refinement.scripted.filters import Filters
from kubeproof.conformance.systems.kubernetes.refinement.scripted.shares import has_whole_processors
from kubeproof.conformance.systems.kubernetes.refinement.scripted.volume_binding import VolumeBinding
from kubeproof.conformance.systems.kubernetes.rules.readiness import find_covered_pods
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, VOLUMES, get_claim_uid
from kubeproof.impl.apiserver.messages import Request

ANY_KIND = "objects"
"""The kind of owners and dependents, which the specification does not tell apart."""


# ---- disruption budgets


def _select_budget(objects: Objects, write: Write) -> Excerpt | None:
    """Select a budget and its pods, for a write of its status.

    The controller recounts all pods each time, so a status must justify all disruptions that it allows, not only an increase.
    """
    if write.kind != BUDGETS or write.new is None:
        return None
    needed = at(write.new, "spec", "minAvailable")
    if not isinstance(needed, int):
        # It depends on the sizes of the workloads, and a rule checks that the controller has it right.
        needed = at(write.new, "status", "desiredHealthy") or 0
    elif at(write.new, "status", "observedGeneration") != write.new["metadata"]["generation"]:
        return None
    empty = write.new | {"spec": write.new["spec"] | {"minAvailable": needed}, "status": {}}
    return Excerpt([*create_all(BUDGETS, [empty]), *create_all("pods", find_covered_pods(objects, empty))], write)


# ---- garbage collection


def _select_family(objects: Objects, write: Write) -> Excerpt | None:
    """Return an object with its owners and dependents. It counts as removed once its deletion begins, unless it orphans them."""
    old = write.old
    if old is None or (is_deleted(old) and not is_orphaning(old)):
        return None
    past = create_all(ANY_KIND, [old, *objects.list_dependents(uid(old))])
    for reference in owners(old):
        owner = objects.find_owner(old, reference)
        if owner is None or (is_deleted(owner) and "foregroundDeletion" in finalizers(owner)):
            past += create_removed(ANY_KIND, reference["uid"])
        else:
            past += create_all(ANY_KIND, [owner])
    if is_deleted(write.new) and not is_orphaning(write.new):
        # A record has no requests. So the deletion is that of a client which has just read the object, and must be right for it.
        options = {"preconditions": {"resourceVersion": old["metadata"]["resourceVersion"]}}
        write = write._replace(new=None, request=Request("DELETE", "", body=json.dumps(options).encode()))
    return Excerpt(past, write)


# ---- volumes


def _select_volumes(objects: Objects, write: Write) -> Excerpt | None:
    """Select all volumes and claims, for an update of one of them."""
    if write.kind not in (VOLUMES, CLAIMS) or write.old is None or write.new is None:
        return None
    volumes = objects.all(VOLUMES)
    claims = objects.all(CLAIMS)
    present = {*map(uid, claims)}
    if get_claim_uid(write.new) != get_claim_uid(write.old) and get_claim_uid(write.new) not in {"", *present}:
        return None  # The claim was in the binder's cache, and is removed by now. Nothing is left to compare the volume with.
    past = [*create_all(VOLUMES, volumes), *create_all(CLAIMS, claims)]
    for claim in sorted({*map(get_claim_uid, volumes)} - {"", *present}):
        past += create_removed(CLAIMS, claim)
    is_provisioned = at(write.new, "metadata", "annotations", "pv.kubernetes.io/provisioned-by")
    has_lost = any(uid(claim) == get_claim_uid(write.new) and _names_another(claim, write.new) for claim in claims)
    caveat = "it releases no provisioned volume whose claim has got another" if is_provisioned and has_lost else ""
    return Excerpt(past, write, caveat)


def _names_another(claim: Object, volume: Object) -> bool:
    return at(claim, "spec", "volumeName") not in (None, "", volume["metadata"]["name"])


# ---- scheduling


def _select_placement(objects: Objects, write: Write) -> Excerpt | None:
    """Select all bound pods, for a binding."""
    if write.change != BINDS:
        return None
    pods = [pod for pod in objects.all("pods") if node_of(pod) and not has_ended(pod)]
    return Excerpt(create_all("pods", pods), write)


def _select_node(objects: Objects, write: Write) -> Excerpt | None:
    """Select the pods of the target node, for a binding."""
    if write.change != BINDS:
        return None
    pods = [pod for pod in objects.list_on_node("pods", node_of(write.new)) if not has_ended(pod)]
    caveat = "" if has_whole_processors([*pods, write.value]) else "its mapping has only whole processors"
    return Excerpt(create_all("pods", pods), write, caveat)


_OF_BINDINGS = partial(
    Oracle, controllers=[SCHEDULER], kinds=["pods"], changes=[BINDS], needs="bindings, with their pods and nodes"
)
CLUSTER = (
    Oracle(Disruption, ["disruption-controller"], _select_budget, ["pods"], [BUDGETS], needs="a budget that allows a disruption"),
    Oracle(Ownership, [COLLECTOR], _select_family, needs="writes of the garbage collector"),
    Oracle(
        VolumeBinding,
        ["persistent-volume-binder", SCHEDULER],
        _select_volumes,
        kinds=(VOLUMES, CLAIMS),
        changes=[UPDATES],
        needs="a volume that is bound or released",
    ),
    _OF_BINDINGS(ConditionalBinding, select=_select_node, cached=("pods", "nodes")),
    _OF_BINDINGS(Filters, select=_select_placement, cached=("pods", "nodes", "namespaces")),
)
