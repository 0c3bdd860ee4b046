"""A StatefulSet: one pod for each ordinal, no deletion without a reason, and in the end the pods that it wants.

For any number of pods, ordinals, changes and crashes. The controller names a pod after its ordinal, and the API server rejects a
name that is in use. So creating pods needs no counting, however stale the cache is. Deletions need a UID, or else a delayed one
hits the next pod of the same name.

The order of ordinals is omitted: the controller may act on any of them, and has to act only when no pod is starting or
terminating. That covers both OrderedReady and Parallel.
"""

from __future__ import annotations

from typing import Any

from kubeproof.models.hypotheses import CURRENT_CACHES, FINAL_PHASES, NO_FENCING, ONE_WRITER, OWN_PODS, WORKLOAD_STAYS
from kubeproof.models.logic import (
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Ordinal(Element):
    """The identity of a member, from `ordinals.start` on."""


class Name(Element):
    """The name under which the API server stores a pod."""


BY_UID = Hypothesis("deletions_by_uid", "deletions name the UID of the pod", unmet=True)
RETRIED = Hypothesis(
    "retried_syncs", "a sync that waits for the deletion of a claim is retried; Kubernetes does not do that", unmet=True
)
UNBLOCKED = Hypothesis(
    "surplus_pods_proceed",
    "with OrderedReady, no two surplus pods are unhealthy at once; they would block each other's deletion",
    unmet=True,
)
FREE_NAMES = Hypothesis(
    "names_of_members_free",
    "no foreign pod keeps the name of one of the StatefulSet's pods, and none of its claims stays terminating forever",
)

stateful_set = Specification(
    "stateful_set",
    "A StatefulSet has one pod for each ordinal, and deletes only pods that have failed, or were surplus or outdated.",
    (Pod, Ordinal, Name),
    universes=({"pod": 2, "ordinal": 1, "name": 2}, {"pod": 3, "ordinal": 2, "name": 2}),
    release=Release(
        "Kubernetes",
        differs=(
            "The real controller deletes pods by name, without their UID, so `only_failed_are_deleted` is false if a request"
            " is delayed (docs/findings/statefulset-deletion-by-name.md). The model deletes by UID (the fix"
            " `deletes_with_uid`).",
            "Nothing requeues a StatefulSet that waits for the deletion of a claim, so `pods_converge` is false with"
            " `whenScaled: Delete` (docs/findings/statefulset-missing-pod.md). The model retries (the fix"
            " `retries_stale_claims`).",
        ),
        unmet=(
            NO_FENCING,
            "The proofs assume that each surplus pod is eventually deleted. With OrderedReady, two surplus pods that have both"
            " failed block each other's deletion (processCondemned).",
        ),
    ),
    hypotheses=(OWN_PODS,),
)

# ---- the StatefulSet, as the controller has cached it

name_for = stateful_set.function("name_for", Ordinal, to=Name, rigid=True, says="the pod name of the ordinal, such as db-0")
wanted = stateful_set.relation(
    "wanted", Ordinal, says="the StatefulSet wants a pod of this ordinal; their number is spec.replicas"
)
outdated = stateful_set.relation("outdated", Pod, says="the update strategy wants another template for its ordinal")

# ---- the store

stored = stateful_set.relation("stored", Pod, Ordinal, says="the pod exists, and has this ordinal")
name = stateful_set.function("name", Pod, to=Name, says="the pod's name")
created = stateful_set.relation("created", Pod, ghost=True, says="the pod was created, and may have been removed since")
ready = stateful_set.relation("ready", Pod, says="the pod is ready")
failed = stateful_set.relation("failed", Pod, says="its phase is Failed or Succeeded")
terminating = stateful_set.relation("terminating", Pod, says="its deletion has started")
stale_claim = stateful_set.relation("stale_claim", Ordinal, says="its claim belongs to a pod, and will be deleted after it")

# ---- the controller

runs = stateful_set.relation("runs", says="there is a leader")
queued = stateful_set.relation("queued", says="the StatefulSet is in the leader's work queue, or waits for a retry")
cached = stateful_set.relation("cached", Pod, Ordinal, says="the controller's cache has the pod, with this ordinal")
cached_healthy = stateful_set.relation("cached_healthy", Pod, says="the cached pod is healthy")
cached_failed = stateful_set.relation("cached_failed", Pod, says="it has failed, and is not terminating")
cached_claim = stateful_set.relation("cached_claim", Ordinal, says="the cache has a stale claim")
condemned = stateful_set.relation("condemned", Pod, says="its deletion was sent, and may be applied late or twice")

# ---- history

deleted = stateful_set.relation("deleted", Pod, ghost=True, says="a deletion of the controller has hit it")
displaced = stateful_set.relation("displaced", Pod, ghost=True, says="a change has made it surplus or outdated")

stateful_set.axiom(
    "names_differ", forall(Ordinal, lambda i, j: (name_for(i) == name_for(j)) >> (i == j)), "a name ends with its ordinal"
)
stateful_set.init("no_ordinals", forall(Pod, Ordinal, lambda p, i: ~wanted(i) & ~stored(p, i) & ~cached(p, i)))
stateful_set.init("no_claims", forall(Ordinal, lambda i: ~stale_claim(i) & ~cached_claim(i)))
stateful_set.init("no_pods", forall(Pod, lambda p: ~outdated(p) & ~ready(p) & ~failed(p) & ~terminating(p)))
stateful_set.init("no_memory", forall(Pod, lambda p: ~cached_healthy(p) & ~cached_failed(p) & ~condemned(p)))
stateful_set.init("no_history", forall(Pod, lambda p: ~created(p) & ~deleted(p) & ~displaced(p)))


def is_healthy(p: Any) -> Formula:
    return ready(p) & ~failed(p) & ~terminating(p)


def is_missing(i: Any) -> Formula:
    return wanted(i) & forall(Pod, lambda p: ~cached(p, i))


def must_go(p: Any, i: Any) -> Formula:
    return cached(p, i) & (cached_failed(p) | ~wanted(i) | outdated(p))


def is_quiet() -> Formula:
    """The cache has no pod that is starting or terminating, for which OrderedReady would wait."""
    return forall(Pod, Ordinal, lambda p, i: cached(p, i) >> (cached_healthy(p) | cached_failed(p)))


def has_work() -> Formula:
    return is_quiet() & (exists(Ordinal, is_missing) | exists(Pod, Ordinal, lambda p, i: must_go(p, i) & ~condemned(p)))


def cache_pods(do: Action) -> None:
    do.set(cached, stored)
    do.set(cached_healthy, is_healthy)
    do.set(cached_failed, lambda p: failed(p) & ~terminating(p))
    do.add(queued)


# ---- users


@stateful_set.action
def scale_up(do: Action, i: Ordinal) -> None:
    """The StatefulSet wants another ordinal."""
    do.add(wanted, i)
    do.add(queued)


@stateful_set.action
def scale_down(do: Action, i: Ordinal) -> None:
    """The StatefulSet no longer wants an ordinal."""
    do.remove(wanted, i)
    do.set(displaced, lambda p: displaced(p) | stored(p, i) | cached(p, i))
    do.add(queued)


@stateful_set.action
def update(do: Action, p: Pod) -> None:
    """A change of the template or the partition makes a pod outdated, or up to date again."""
    do.set(outdated, lambda q: iff(outdated(q), q != p))
    do.add(displaced, p)
    do.add(queued)


@stateful_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.add(terminating, p)


# ---- the controller


@stateful_set.action
def start(do: Action) -> None:
    """A new leader lists all objects, and queues the StatefulSet. It does not know what its predecessor has sent."""
    do.add(runs)
    cache_pods(do)
    do.set(cached_claim, stale_claim)


@stateful_set.action
def stop(do: Action) -> None:
    """The leader crashes, or loses its Lease."""
    do.remove(runs)
    do.remove(queued)


@stateful_set.action
def observe(do: Action) -> None:
    """The informer delivers the present pods, which queues the StatefulSet."""
    cache_pods(do)


@stateful_set.action
def observe_claim(do: Action, i: Ordinal) -> None:
    """The informer delivers a claim. That queues nothing."""
    do.set(cached_claim, lambda j: ((j == i) & stale_claim(i)) | ((j != i) & cached_claim(j)))


@stateful_set.action
def create(do: Action, p: Pod, i: Ordinal, n: Name) -> None:
    """The controller creates a pod that its cache lacks, and the API server accepts the name."""
    do.require(runs() & queued(), "syncs")
    do.require(~created(p), "new_pod")
    do.require(n == name_for(i), "named_after_ordinal")
    do.require(forall(Pod, Ordinal, lambda q, j: stored(q, j) >> (name(q) != n)), "name_is_free")
    do.require(is_missing(i), "is_missing")
    do.require(~cached_claim(i), "claim_is_not_stale")
    do.add(stored, p, i)
    do.assign(name, (p,), n)
    do.add(created, p)
    for relation in (outdated, ready, failed, terminating, displaced):
        do.remove(relation, p)


@stateful_set.action
def give_claim_to_pod(do: Action, p: Pod, i: Ordinal) -> None:
    """With `whenScaled: Delete`, the controller makes a surplus pod the owner of its claim."""
    do.require(stored(p, i) & ~wanted(i), "is_surplus")
    do.add(stale_claim, i)


@stateful_set.action
def condemn(do: Action, p: Pod, i: Ordinal) -> None:
    """The controller sends the deletion of a cached pod that has failed, or is surplus or outdated."""
    do.require(runs() & queued(), "syncs")
    do.require(must_go(p, i), "has_failed_or_is_displaced")
    do.add(condemned, p)


@stateful_set.action
def lose_request(do: Action, p: Pod) -> None:
    """A deletion fails, and the sync is retried."""
    do.remove(condemned, p)
    do.add(queued)


@stateful_set.action
def finish(do: Action) -> None:
    """A sync ends without a retry. A sync that waits for the deletion of a claim is retried instead."""
    do.require(~has_work(), "nothing_to_do")
    do.remove(queued)


# ---- the API server, kubelets and the garbage collector


@stateful_set.action
def delete(do: Action, p: Pod, i: Ordinal, q: Pod) -> None:
    """The API server applies the deletion of pod q, and finds pod p under that name."""
    do.require(p == q, "uid_precondition")
    do.require(stored(p, i) & condemned(q) & (name(p) == name(q)), "name")
    do.add(terminating, p)
    do.add(deleted, p)


@stateful_set.action
def become_ready(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod has been ready for minReadySeconds."""
    do.require(stored(p, i), "exists")
    do.add(ready, p)


@stateful_set.action
def become_unready(do: Action, p: Pod) -> None:
    """A pod fails its readiness probe."""
    do.remove(ready, p)


@stateful_set.action
def fail(do: Action, p: Pod) -> None:
    """A pod ends permanently."""
    do.add(failed, p)


@stateful_set.action
def remove(do: Action, p: Pod, i: Ordinal) -> None:
    """A pod that was terminating is removed from the store."""
    do.require(terminating(p), "is_terminating")
    do.remove(stored, p, i)


@stateful_set.action
def collect_claim(do: Action, i: Ordinal) -> None:
    """The garbage collector deletes a claim whose pod is removed."""
    do.require(forall(Pod, lambda p: ~stored(p, i)), "pod_is_removed")
    do.remove(stale_claim, i)


# An API server checks these on the version that it has read.
stateful_set.assume_guards("create.name_is_free", "delete.name", "become_ready.exists", "remove.is_terminating")

# ---- invariants


@stateful_set.invariant
def pods_are_named(p: Pod, i: Ordinal) -> Formula:
    return (stored(p, i) | cached(p, i)) >> (created(p) & (name(p) == name_for(i)))


@stateful_set.invariant
def reasons_are_real(p: Pod, i: Ordinal) -> Formula:
    """However stale the cache is, a reason that it shows for deleting a pod was true at some time."""
    is_surplus = (stored(p, i) | cached(p, i)) & ~wanted(i)
    has_failed = (cached(p, i) & cached_failed(p)) >> failed(p)
    return has_failed & ((is_surplus | outdated(p)) >> displaced(p))


@stateful_set.invariant
def condemned_have_reasons(p: Pod) -> Formula:
    return (condemned(p) | deleted(p)) >> (created(p) & (failed(p) | displaced(p)))


# ---- promised properties


@stateful_set.invariant(source="StatefulSet, at most one pod with a given identity")
def one_pod_per_ordinal(p: Pod, q: Pod, i: Ordinal) -> Formula:
    """The API has at most one pod for each ordinal, terminating pods included. After a forced deletion two may still run."""
    return (stored(p, i) & stored(q, i)) >> (p == q)


@stateful_set.invariant(source="kubernetes#29522", assumes=(ONE_WRITER, BY_UID, FINAL_PHASES))
def only_failed_are_deleted(p: Pod) -> Formula:
    """The controller deletes no healthy pod, unless a change of the replicas, the first ordinal or the template has made that
    very pod surplus or outdated. A pod that has ended is not healthy."""
    return deleted(p) >> (failed(p) | displaced(p))


for guard in ("create.syncs", "create.claim_is_not_stale", "condemn.syncs"):
    stateful_set.needs_not(guard, "it only decides whether the controller makes progress")
for guard in ("give_claim_to_pod.is_surplus", "become_ready.exists", "remove.is_terminating", "collect_claim.pod_is_removed"):
    stateful_set.needs_not(guard, "it only decides whether the controller makes progress")

# ---- liveness


@stateful_set.invariant(layer=1)
def work_is_queued() -> Formula:
    return (runs() & has_work()) >> queued()


def is_stale() -> Formula:
    members = forall(Pod, Ordinal, lambda p, i: iff(cached(p, i), stored(p, i)))
    health = forall(Pod, lambda p: iff(cached_healthy(p), is_healthy(p)) & iff(cached_failed(p), failed(p) & ~terminating(p)))
    return ~(members & health)


def may_proceed() -> Formula:
    """OrderedReady waits for no pod and for no claim."""
    return is_quiet() & forall(Ordinal, lambda i: is_missing(i) >> ~cached_claim(i))


def is_unwanted(p: Any, i: Any) -> Formula:
    return failed(p) | ~wanted(i) | outdated(p)


stateful_set.finite(Ordinal)
stateful_set.in_use(Pod, created)
live = Liveness(stateful_set)
live.stop("scale_up", "scale_down", "update", "evict", "stop", "lose_request", "become_unready", "fail")
live.assume("uids_remain", exists(Pod, lambda p: ~created(p)), "there are infinitely many UIDs")
live.fair("start", only=lambda: ~runs())
live.fair("observe", only=is_stale)
live.fair("observe_claim", each="i", only=lambda i: ~iff(cached_claim(i), stale_claim(i)))
live.fair("create", only=may_proceed)
live.fair("condemn", only=lambda p: may_proceed() & ~condemned(p))
live.fair("delete", each="p i", only=lambda p: ~terminating(p))
live.fair("remove", each="p i", only=lambda p, i: stored(p, i), because="the kubelet responds, and no finalizer stays")
live.fair("collect_claim", each="i", only=lambda i: stale_claim(i))
live.fair(
    "become_ready",
    each="p i",
    only=lambda p: ~ready(p) & ~failed(p) & ~terminating(p),
    because="all pods start, those of old templates included",
)
live.settles("leader_runs", "A leader runs.", runs(), rank=[those(~runs())], helpful={"start": ENABLED})
live.settles(
    "pods_converge",
    "Eventually a StatefulSet has and keeps a pod for each of its ordinals and no other, all ready and up to date.",
    forall(Ordinal, lambda i: wanted(i) >> exists(Pod, lambda p: stored(p, i)))
    & forall(Pod, Ordinal, lambda p, i: stored(p, i) >> (is_healthy(p) & ~is_unwanted(p, i))),
    rank=[
        those(Pod, Ordinal, lambda p, i: stored(p, i) & ~wanted(i) & ~stale_claim(i)),
        those(Pod, Ordinal, lambda p, i: (stored(p, i) | cached(p, i)) & is_unwanted(p, i) & ~condemned(p)),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & condemned(p) & ~terminating(p)),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & terminating(p)),
        those(Ordinal, lambda i: wanted(i) & forall(Pod, lambda p: ~stored(p, i))),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & ~ready(p)),
        those(Ordinal, stale_claim),
        those(Ordinal, lambda i: ~iff(cached_claim(i), stale_claim(i))),
        those(is_stale()),
    ],
    helpful=dict.fromkeys(
        ("observe", "observe_claim", "create", "condemn", "delete", "remove", "collect_claim", "become_ready"), ENABLED
    ),
    source="StatefulSet, deployment and scaling guarantees",
    assumes=(ONE_WRITER, RETRIED, BY_UID, UNBLOCKED, FREE_NAMES, CURRENT_CACHES, WORKLOAD_STAYS),
)

# ---- pictures


@stateful_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`exists as o1, failed`."""
    places = [f"exists as {i}" for i in view.those(stored, p)] + [f"cached as {i}" for i in view.those(cached, p)]
    marks = {"ready": ready, "failed": failed, "outdated": outdated, "deletion sent": condemned, "terminating": terminating}
    return ", ".join([*places, *(word for word, relation in marks.items() if view.holds(relation, p))])


@stateful_set.picture(Ordinal)
def draw_ordinal(view: View, i: object) -> str:
    """`wanted, stale claim`."""
    marks = {"wanted": wanted, "stale claim": stale_claim, "stale claim in the cache": cached_claim}
    return ", ".join(word for word, relation in marks.items() if view.holds(relation, i))


# ---- witnesses, and runs that are impossible

one = {"pod": 2, "ordinal": 1, "name": 2}
FIRST, SECOND = {"p": 0}, {"p": 1}
begin: Steps = ("scale_up", "start", ("create", FIRST))
removal: Steps = ("observe", ("condemn", FIRST), ("delete", FIRST), ("remove", FIRST))
replacement: Steps = ("observe", ("create", SECOND), ("become_ready", SECOND))

stateful_set.sometimes(
    "pod_is_replaced",
    "A failed pod is replaced.",
    Script((*begin, ("fail", FIRST), *removal, *replacement), one),
    exists(Pod, Ordinal, lambda p, i: stored(p, i) & is_healthy(p)),
)
stateful_set.never(
    "name_is_not_checked",
    "The cache lacks a new pod, so the controller creates its ordinal again, and the API server accepts both.",
    breaks="one_pod_per_ordinal",
    without=["create.name_is_free"],
    script=Script((*begin, ("create", SECOND)), one),
)
stateful_set.never(
    "names_are_generated",
    "The cache lacks a new pod, so the controller creates its ordinal again, under another name.",
    breaks="one_pod_per_ordinal",
    without=["create.named_after_ordinal"],
    script=Script((*begin, ("create", SECOND)), one),
)
stateful_set.never(
    "healthy_pod_is_deleted",
    "The controller deletes a healthy pod that is wanted and up to date.",
    breaks="only_failed_are_deleted",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script((*begin, ("become_ready", FIRST), *removal), one),
)
stateful_set.never(
    "kubernetes_29522",
    "The deletion of a failed pod is applied twice, without its UID. The second time it hits the new pod.",
    breaks="only_failed_are_deleted",
    without=["delete.uid_precondition"],
    script=Script((*begin, ("fail", FIRST), *removal, *replacement, ("delete", SECOND)), one),
)
stateful_set.never(
    "update_hits_replacement",
    "As released, the delayed deletion of an outdated pod hits the updated one.",
    breaks="only_failed_are_deleted",
    without=["delete.uid_precondition"],
    script=Script((*begin, ("update", FIRST), *removal, *replacement, ("delete", SECOND)), one),
)
stateful_set.never(
    "scale_down_hits_replacement",
    "As released, the delayed deletion of a surplus pod hits the one that a later scale-up has created.",
    breaks="only_failed_are_deleted",
    without=["delete.uid_precondition"],
    script=Script((*begin, "scale_down", *removal, "scale_up", *replacement, ("delete", SECOND)), one),
)
stateful_set.never(
    "earlier_update_excuses_deletion",
    "The template changes, two pods are created from the new one, and the controller deletes the first, which is healthy.",
    breaks="only_failed_are_deleted",
    without=["condemn.has_failed_or_is_displaced"],
    script=Script(
        (("update", FIRST), *begin, "scale_up", ("create", SECOND), ("become_ready", FIRST), *removal), {**one, "ordinal": 2}
    ),
)

# ---- runs that converge, and bugs with which they do not

scaled_down: Steps = (*begin, ("become_ready", FIRST), "scale_down", "give_claim_to_pod", "observe_claim")
rescaled: Steps = (*scaled_down, *removal[:3], "scale_up", ("remove", FIRST), "observe")
collection: Steps = ("collect_claim", "observe_claim")

stateful_set.admits(
    "pod_returns_after_its_claim",
    "A StatefulSet is scaled down and up again. It waits for the deletion of the claim, and then creates the pod.",
    Script((*rescaled, *collection, *replacement[1:], "observe"), one | {"pod": 3}),
    "pods_converge",
)


def finish_despite_stale_claim(do: Action) -> None:
    """A sync finds a stale claim, and ends without an error."""
    do.require(exists(Ordinal, lambda i: is_missing(i) & cached_claim(i)), "claim_is_stale")
    do.remove(queued)


def finish_despite_ended_pod(do: Action) -> None:
    """A sync finds a pod that has succeeded, and waits for it to become ready."""
    do.require(exists(Pod, Ordinal, lambda p, i: cached(p, i) & cached_failed(p)), "pod_has_ended")
    do.remove(queued)


stateful_set.mutant(
    "missing_pod",
    "As released, a sync that finds a stale claim is not retried, and the claim's deletion queues nothing: a pod stays missing.",
    breaks="pods_converge",
    actions=[finish_despite_stale_claim],
    script=Script((*rescaled, "finish_despite_stale_claim", *collection), one),
)
stateful_set.mutant(
    "kubernetes_121389",
    "The controller replaces only pods in phase Failed, so one that has ended as Succeeded stays.",
    breaks="pods_converge",
    actions=[finish_despite_ended_pod],
    script=Script((*begin, ("fail", FIRST), "observe", "finish_despite_ended_pod"), one),
)
