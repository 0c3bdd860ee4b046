"""Connects real writes to the specifications of disruption budgets, garbage collection, volumes and scheduling.

Each write of a controller is checked against its formal specification (deciding.py). A specification describes
only a small part of a cluster, such as one budget with its pods. So each `_select_` function cuts that part, an `Excerpt`, out
of the cluster, or returns None if the specification does not cover the write. The table at the end pairs them with refinement
mappings and controllers. workloads.py does the same for workloads.
"""

import json
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    is_healthy,
    is_release_since,
    name,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, SCHEDULER, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.ownership import COLLECTOR, Ownership, is_orphaning
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.capacity import Capacity
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.counts import set_spec, shorten
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Excerpt, Oracle, create_all, create_removed
from kubeproof.conformance.systems.kubernetes.refinement.scripted.claim_protection import ClaimProtection
from kubeproof.conformance.systems.kubernetes.refinement.scripted.disruption import BUDGETS, Disruption
from kubeproof.conformance.systems.kubernetes.refinement.scripted.filters import Filters
from kubeproof.conformance.systems.kubernetes.refinement.scripted.volume_binding import VolumeBinding
from kubeproof.conformance.systems.kubernetes.rules.placement import (
    SchedulerCache,
    find_anti_affinity_keys,
    find_conflict_candidates,
    find_shared_ports,
    list_host_ports,
    list_port_holders,
    share_a_domain,
)
from kubeproof.conformance.systems.kubernetes.rules.readiness import find_covered_pods
from kubeproof.conformance.systems.kubernetes.rules.volumes import (
    CLAIMS,
    PROTECTOR,
    VOLUMES,
    ends_protection,
    get_bound_volume,
    get_claim_uid,
)
from kubeproof.impl.apiserver.messages import Request
from kubeproof.models.ownership.state import FIRST_TRY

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
    status = write.new.get("status") or {}
    disrupted = status.get("disruptedPods") or ()
    pods = [pod for pod in find_covered_pods(objects, write.new) if is_healthy(pod)]
    evicted = [pod for pod in pods if name(pod) in disrupted]
    pods = [pod for pod in pods if name(pod) not in disrupted]
    (needed, allowed), [count] = shorten([needed, status.get("disruptionsAllowed") or 0], [len(pods)])
    empty: Object = set_spec(write.new, minAvailable=needed) | {"status": {}}
    write = write._replace(new=write.new | {"status": status | {"disruptionsAllowed": allowed}})
    pods = [*pods[:count], *evicted[:1]]
    return Excerpt([*create_all(BUDGETS, [empty]), *create_all("pods", pods)], write, objects=Objects().include("pods", pods))


# ---- garbage collection


def _select_family(objects: Objects, write: Write) -> Excerpt | None:
    """Select an object, its owners, and the dependents that it orphans. Otherwise it is removed once its deletion begins."""
    old = write.old
    if old is None or (is_deleted(old) and not is_orphaning(old)):
        return None
    dependents = objects.list_dependents(uid(old)) if is_orphaning(old) else []
    past = create_all(ANY_KIND, [old, *dependents])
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
    """Select an updated volume with the claims that it names, or an updated claim with the volumes that it names."""
    if write.kind not in (VOLUMES, CLAIMS) or write.old is None or write.new is None:
        return None
    if write.kind == CLAIMS:
        if get_bound_volume(write.new) == get_bound_volume(write.old):
            return None
        volume = objects.get(VOLUMES, get_bound_volume(write.new), "") if get_bound_volume(write.new) else None
        return Excerpt([*create_all(VOLUMES, filter(None, [volume])), *create_all(CLAIMS, [write.old])], write)
    is_reserved_anew = get_claim_uid(write.new) not in ("", get_claim_uid(write.old))
    if get_claim_uid(write.new) == get_claim_uid(write.old) and at(write.new, "status", "phase") != "Released":
        return None
    named = write.new if is_reserved_anew else write.old
    claim = _find_claim(objects, named)
    past = create_all(VOLUMES, [write.old])
    if claim is None:
        # If the claim was in the binder's cache and is removed by now, nothing is left to compare the volume with.
        if is_reserved_anew:
            return None
        is_recycled = at(write.old, "spec", "persistentVolumeReclaimPolicy") == "Recycle" and not get_claim_uid(write.new)
        caveat = "it recycles no volume (the hypothesis no_recycling)" if is_recycled else ""
        return Excerpt([*past, *create_removed(CLAIMS, get_claim_uid(named))], write, caveat)
    is_provisioned = at(write.new, "metadata", "annotations", "pv.kubernetes.io/provisioned-by")
    has_lost = uid(claim) == get_claim_uid(write.new) and _names_another(claim, write.new)
    caveat = "it releases no provisioned volume whose claim has got another" if is_provisioned and has_lost else ""
    if not get_claim_uid(write.new) and _names_another(claim, write.new) and not get_bound_volume(claim):
        caveat = "it frees no volume whose claim only names another, and is not bound to it"
    return Excerpt([*past, *create_all(CLAIMS, [claim])], write, caveat)


def _find_claim(objects: Objects, volume: Object) -> Object | None:
    """Return the claim for which a volume is reserved, unless it is removed."""
    if not get_claim_uid(volume):
        return None
    reference = volume["spec"]["claimRef"]
    claim = objects.get(CLAIMS, reference.get("name", ""), reference.get("namespace", ""))
    return claim if claim and uid(claim) == get_claim_uid(volume) else None


def _names_another(claim: Object, volume: Object) -> bool:
    return at(claim, "spec", "volumeName") not in (None, "", volume["metadata"]["name"])


def _select_users(objects: Objects, write: Write) -> Excerpt | None:
    """Select a claim that loses its protection, and the pods that name it."""
    if write.old is None or not ends_protection(write):
        return None
    return Excerpt([*create_all(CLAIMS, [write.old]), *create_all("pods", objects.list_naming("pods", write.old))], write)


# ---- scheduling


def _select_rivals(objects: Objects, write: Write) -> Excerpt | None:
    """Select for a binding the bound pods that have one of its host ports, or an anti-affinity between them and its pod."""
    pod = write.value
    node = objects.get("nodes", node_of(pod)) if write.change == BINDS else None
    if node is None:
        return None
    holders = list_port_holders(pod, objects) if list_host_ports(pod) else []
    # Older schedulers overlook the host ports of sidecars.
    with_sidecars = is_release_since(node, (1, 34))
    rivals = {uid(other): other for other in holders if find_shared_ports(pod, other, with_sidecars=with_sidecars)}
    for other in find_conflict_candidates(pod, node, SchedulerCache(objects, objects)):
        keys = find_anti_affinity_keys(pod, other, objects) | find_anti_affinity_keys(other, pod, objects)
        if any(share_a_domain(key, node, objects.get("nodes", node_of(other))) for key in keys):
            rivals[uid(other)] = other
    return Excerpt(create_all("pods", rivals.values()), write, _name_profile(pod), next(iter(rivals.values()), node))


def _select_node(objects: Objects, write: Write) -> Excerpt | None:
    """Select the pods of the target node, for a binding."""
    node = objects.get("nodes", node_of(write.value)) if write.change == BINDS else None
    if node is None:
        return None
    pods = SchedulerCache(objects, objects).find_neighbours(write.value, node)
    return Excerpt(create_all("pods", pods), write, _name_profile(write.value), node)


def _name_profile(pod: Object) -> str:
    return "" if is_for_default_scheduler(pod) else "it has only the default scheduler, and another may lack a filter"


def is_for_default_scheduler(pod: Object) -> bool:
    """Whether a pod names the default profile of kube-scheduler."""
    return at(pod, "spec", "schedulerName") in (None, "default-scheduler")


BINDINGS_NEEDED = "bindings, with their pods and nodes"
_OF_BINDINGS = partial(
    Oracle,
    controllers=[SCHEDULER],
    kinds=["pods"],
    changes=[BINDS],
    monotone=["pods"],
    needs=BINDINGS_NEEDED,
)
CLUSTER = (
    Oracle(Disruption, ["disruption-controller"], _select_budget, ["pods"], [BUDGETS], needs="a budget that allows a disruption"),
    Oracle(Ownership, [COLLECTOR], _select_family, needs="writes of the garbage collector", versioned_deletions=FIRST_TRY.name),
    Oracle(
        VolumeBinding,
        ["persistent-volume-binder", SCHEDULER],
        _select_volumes,
        cached=[VOLUMES],
        kinds=(VOLUMES, CLAIMS),
        changes=[UPDATES],
        needs="a volume that is bound or released",
    ),
    Oracle(
        ClaimProtection,
        [PROTECTOR],
        _select_users,
        cached=["pods"],
        kinds=[CLAIMS],
        monotone=["pods"],
        needs="a PVC that loses its protection",
    ),
    _OF_BINDINGS(Capacity, select=_select_node, cached=("pods", "nodes")),
    _OF_BINDINGS(Filters, select=_select_rivals, cached=("pods", "nodes", "namespaces")),
)
