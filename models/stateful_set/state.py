"""The state of a StatefulSet, of its pods and claims, and of the processes of its controller."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import OWN_PODS
from kubeproof.models.logic import TRUE, Element, Formula, Hypothesis, Release, Specification, View, forall, iff


class Pod(Element):
    """A pod, by its UID. It stands for its template as well, even before it is created."""


class Ordinal(Element):
    """The identity of a member, from `ordinals.start` on."""


class Name(Element):
    """The name under which the API server stores a pod."""


class Controller(Element):
    """One run of a controller manager."""


BY_UID = Hypothesis("deletions_by_uid", "deletions name the UID of the pod", unmet=True)
RETRIED = Hypothesis(
    "retried_syncs", "a sync that waits for the deletion of a claim is retried; Kubernetes does not do that", unmet=True
)
UNBLOCKED = Hypothesis(
    "surplus_pods_proceed",
    "with OrderedReady, no two surplus pods have both ended, or somebody deletes one; they would block each other's deletion",
    unmet=True,
)
FREE_NAMES = Hypothesis(
    "names_of_members_free",
    "no foreign pod keeps the name of one of the StatefulSet's pods, and none of its claims stays terminating forever",
)

stateful_set = Specification(
    "stateful_set",
    "A StatefulSet has at most one pod for each ordinal. A failover can delete healthy ones, which are then replaced.",
    (Pod, Ordinal, Name, Controller),
    universes=({"pod": 2, "ordinal": 1, "name": 2, "controller": 1}, {"pod": 3, "ordinal": 2, "name": 2, "controller": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The controller deletes pods by name, so a late or repeated request deletes a healthy successor"
            " (findings/statefulset-deletion-by-name.md). Even with UIDs, a former leader or a stale list can take a new pod"
            " for surplus or outdated.",
            "Nothing requeues a StatefulSet that waits for the deletion of a claim, so with `whenScaled: Delete` a pod can be"
            " missing until the resync (findings/statefulset-missing-pod.md).",
            "With OrderedReady, two surplus pods that have both ended block each other's deletion, and all updates"
            " (processCondemned).",
        ),
    ),
    hypotheses=(OWN_PODS,),
)

# ---- the store

name_for = stateful_set.function("name_for", Ordinal, to=Name, rigid=True, says="the pod name of the ordinal, such as db-0")
ordered = stateful_set.relation("ordered", rigid=True, says="the podManagementPolicy is OrderedReady")
precedes = stateful_set.relation(
    "precedes",
    Ordinal,
    Ordinal,
    rigid=True,
    says="the first ordinal is one less than the second, and no version of the StatefulSet has the second as `ordinals.start`",
)
wanted = stateful_set.relation(
    "wanted", Ordinal, says="the StatefulSet wants a pod of this ordinal; their number is spec.replicas"
)
outdated = stateful_set.relation("outdated", Pod, says="the update strategy wants another template for its ordinal")
stored = stateful_set.relation("stored", Pod, Ordinal, says="the pod exists, and has this ordinal")
name = stateful_set.function("name", Pod, to=Name, says="the pod's name")
ready = stateful_set.relation("ready", Pod, says="the pod is ready")
failed = stateful_set.relation("failed", Pod, says="its phase is Failed or Succeeded")
terminating = stateful_set.relation("terminating", Pod, says="its deletion has started")
stale_claim = stateful_set.relation("stale_claim", Ordinal, says="its claim belongs to a pod, and will be deleted after it")

# ---- history

created = stateful_set.relation("created", Pod, ghost=True, says="the pod's creation was requested")
existed = stateful_set.relation("existed", Pod, Ordinal, ghost=True, says="the pod is or was stored, with this ordinal")
condemned = stateful_set.relation("condemned", Pod, says="a deletion was meant for this very pod")
deleted = stateful_set.relation("deleted", Pod, ghost=True, says="a deletion of the controller has hit it")
displaced = stateful_set.relation(
    "displaced", Pod, ghost=True, says="it is surplus or outdated by a later version of the StatefulSet than it was made from"
)
was_wanted = stateful_set.relation("was_wanted", Ordinal, ghost=True, says="some version of the StatefulSet wants the ordinal")
was_unwanted = stateful_set.relation("was_unwanted", Ordinal, ghost=True, says="some version does not want it")
was_ready = stateful_set.relation("was_ready", Ordinal, ghost=True, says="a pod of the ordinal is or was ready")
was_outdated = stateful_set.relation("was_outdated", Pod, ghost=True, says="some version wants another template than the pod's")
missed_scaling = stateful_set.relation(
    "missed_scaling", Controller, Ordinal, ghost=True, says="a version after the cached one has added or dropped the ordinal"
)
missed_update = stateful_set.relation(
    "missed_update", Controller, Pod, ghost=True, says="a version after the cached one has changed whether the pod is outdated"
)

stateful_set.axiom(
    "names_differ", forall(Ordinal, lambda i, j: (name_for(i) == name_for(j)) >> (i == j)), "a name ends with its ordinal"
)
stateful_set.init("first_version", forall(Ordinal, lambda i: (was_wanted(i) | ~wanted(i)) & (was_unwanted(i) | wanted(i))))
stateful_set.init("no_other_version", forall(Ordinal, lambda i: ~(was_wanted(i) & was_unwanted(i))))
stateful_set.init("no_ordinals", forall(Pod, Ordinal, lambda p, i: ~stored(p, i)))
stateful_set.init("no_claims", forall(Ordinal, lambda i: ~stale_claim(i)))
stateful_set.init("never_ready", forall(Ordinal, lambda i: ~was_ready(i)))
stateful_set.init("no_pods", forall(Pod, lambda p: ~outdated(p) & ~ready(p) & ~failed(p) & ~terminating(p) & ~condemned(p)))
stateful_set.init(
    "no_history", forall(Pod, Ordinal, lambda p, i: ~created(p) & ~existed(p, i) & ~deleted(p) & ~displaced(p) & ~was_outdated(p))
)
stateful_set.finite(Ordinal)
stateful_set.in_use(Pod, created)


def is_healthy(p: Any) -> Formula:
    return ready(p) & ~failed(p) & ~terminating(p)


def is_vacant(i: Any) -> Formula:
    return forall(Pod, lambda p: ~stored(p, i))


# ---- the processes

environment = Environment(
    stateful_set, Controller, stored=[wanted, outdated, stored, name, ready, failed, terminating, stale_claim]
)
leads = environment.leads
queued = environment.relation("queued", says="the StatefulSet is in the work queue, or a retry or its own write will queue it")
cached_wanted = environment.relation("cached_wanted", Ordinal, says="the cached StatefulSet wants the ordinal")
cached_outdated = environment.relation("cached_outdated", Pod, says="the cached StatefulSet wants another template")
cached = environment.relation("cached", Pod, Ordinal, says="the cache has the pod, with this ordinal")
cached_healthy = environment.relation("cached_healthy", Pod, Ordinal, says="the cached pod is healthy")
cached_failed = environment.relation("cached_failed", Pod, Ordinal, says="it has failed, and is not terminating")
cached_claim = environment.relation("cached_claim", Ordinal, says="the cache has a stale claim")

replicas_cache = environment.cache(
    "replicas_cache",
    {cached_wanted: wanted},
    was_stored=lambda i, is_wanted: (is_wanted & was_wanted(i)) | (~is_wanted & was_unwanted(i)),
    is_not_older=lambda c, i, is_wanted: iff(is_wanted, cached_wanted(c, i)) | missed_scaling(c, i),
)
template_cache = environment.cache(
    "template_cache",
    {cached_outdated: outdated},
    was_stored=lambda p, is_outdated: is_outdated >> was_outdated(p),
    is_not_older=lambda c, p, is_outdated: iff(is_outdated, cached_outdated(c, p)) | missed_update(c, p),
)
# No property depends on the order of the states of a pod or a claim, so these two may go back even with consistent lists.
pod_cache = environment.cache(
    "pod_cache",
    {
        cached: stored,
        cached_healthy: lambda p, i: stored(p, i) & is_healthy(p),
        cached_failed: lambda p, i: stored(p, i) & failed(p) & ~terminating(p),
    },
    was_stored=lambda p, i, is_present, is_up, has_failed: (
        is_present >> (existed(p, i) & (is_up >> was_ready(i)) & (has_failed >> failed(p)))
    ),
    is_not_older=lambda *_: TRUE,
)
claim_cache = environment.cache(
    "claim_cache",
    {cached_claim: stale_claim},
    was_stored=lambda i, is_stale: is_stale >> was_unwanted(i),
    is_not_older=lambda *_: TRUE,
)

creations = environment.requests("creating", Pod, Ordinal, says="the pod's creation is in flight", applies_once=True)
creating = creations.in_flight
deletions = environment.requests("deleting", Ordinal, says="a deletion of the pod with this ordinal's name is in flight")
deleting = deletions.in_flight

# ---- pictures


@stateful_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`exists as o1, failed`."""
    places = [f"exists as {i}" for i in view.those(stored, p)] + [f"requested as {i}" for i in view.those(creating, p)]
    marks = {"ready": ready, "failed": failed, "outdated": outdated, "deletion sent": condemned, "terminating": terminating}
    return ", ".join([*places, *(word for word, relation in marks.items() if view.holds(relation, p))])


@stateful_set.picture(Ordinal)
def draw_ordinal(view: View, i: object) -> str:
    """`wanted, stale claim`."""
    marks = {"wanted": wanted, "stale claim": stale_claim, "deletion in flight": deleting}
    return ", ".join(word for word, relation in marks.items() if view.holds(relation, i))


@stateful_set.picture(Controller)
def draw_controller(view: View, c: object) -> str:
    """`leader, wants o1, caches p1`."""
    if not view.holds(leads, c):
        return ""
    ordinals = [f"wants {i}" for i in view.those(cached_wanted, c)]
    pods = [f"caches {p}" for p in view.all(Pod) if view.those(cached, c, p)]
    claims = [f"caches a stale claim of {i}" for i in view.those(cached_claim, c)]
    return ", ".join(["leader", *ordinals, *pods, *claims])
