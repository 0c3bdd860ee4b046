"""The protection of PVCs that are in use, as Kubernetes is released: with any number of leaders, stale caches and late requests.

A deleted claim keeps a finalizer while a pod on a node names it (pkg/controller/volume/pvcprotection). The controller looks for
such a pod in its cache, and then in a LIST from the API server. If it finds none, it removes the finalizer by an update, which
depends on the version of the claim but not on the pods. So a pod can lose its claim in two ways:

- Since 1.32, one LIST serves all queued claims of a namespace, also one that is deleted after it. A running pod that is missing
  in that LIST and in the cache loses its claim (findings/claim-lost-under-its-pod.md). The hypothesis `fresh_list` excludes that.
- A pod gets its node between the LIST and the update. Its kubelet never starts it, since the claim is already being deleted. The
  hypothesis `no_late_pods` excludes that.

A pod names each claim that ever has the name in its volume. The specification omits ephemeral volumes, whose claims are released
once their pod has shut down. It has no work queue: recovery assumes that the controller gets to each claim again.
"""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import LISTS
from kubeproof.models.logic import (
    Action,
    Boolean,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Script,
    Specification,
    View,
    exists,
    forall,
    ite,
    those,
)
from kubeproof.models.quiet import After

SOURCE = "Persistent Volumes, Storage Object in Use Protection"


class Claim(Element):
    """A PersistentVolumeClaim, by its UID."""


class Pod(Element):
    """A pod, by its UID."""


class Controller(Element):
    """One run of a controller process."""


OWN_FINALIZER = Hypothesis(
    "own_finalizer", "each PVC is created with the finalizer kubernetes.io/pvc-protection, and only the controller removes that"
)
FRESH_LIST = Hypothesis(
    "fresh_list",
    "the controller lists the pods after it has observed the deletion of a PVC; since 1.32 it may reuse an earlier LIST",
    unmet=True,
)
NO_LATE_PODS = Hypothesis("no_late_pods", "no pod gets a node after a PVC with a name in its volumes was deleted", unmet=True)

claim_protection = Specification(
    "claim_protection",
    "With any number of leaders, a deleted PVC stays for the pods that every leader has observed on a node.",
    (Claim, Pod, Controller),
    universes=({"claim": 1, "pod": 1, "controller": 2}, {"claim": 2, "pod": 2, "controller": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The controller uses one LIST of pods for all queued PVCs of a namespace, also for one that is deleted after it.",
            "The API server accepts a pod or a binding although a PVC of that pod is being deleted.",
        ),
    ),
    hypotheses=(OWN_FINALIZER,),
)

# ---- state

names = claim_protection.relation("names", Pod, Claim, rigid=True, says="a volume of the pod has the name of the claim")
placed = claim_protection.relation("placed", Pod, says="the pod has got a node, and may have been removed since")
removed = claim_protection.relation("removed", Pod, says="the pod was removed after it had got a node")
deleted = claim_protection.relation("deleted", Claim, says="the claim has got a deletionTimestamp")
released = claim_protection.relation("released", Claim, says="the claim has lost the finalizer, so its data may be deleted")
early = claim_protection.relation("early", Pod, Claim, ghost=True, says="the pod got its node before the claim was deleted")
raced = claim_protection.relation(
    "raced", Pod, Claim, ghost=True, says="the pod got its node while a leader had a LIST, or had decided to release the claim"
)

claim_protection.in_use(Pod, placed)
claim_protection.in_use(Claim, deleted)
claim_protection.init("no_pods", forall(Pod, lambda p: ~placed(p) & ~removed(p)))
claim_protection.init("no_deletions", forall(Claim, lambda k: ~deleted(k) & ~released(k)))
claim_protection.init("history", forall(Pod, Claim, lambda p, k: ~early(p, k) & ~raced(p, k)))

environment = Environment(claim_protection, Controller, stored=[placed, removed, deleted, released])
leads = environment.leads
releases = environment.requests("releasing", Claim, says="an update without the finalizer is in flight", applies_once=True)
releasing = releases.in_flight

cached_deleted = environment.relation("cached_deleted", Claim, says="the cached claim has a deletionTimestamp")
cached_placed = environment.relation("cached_placed", Pod, says="the informer has delivered the pod with its node")
cached_removed = environment.relation("cached_removed", Pod, says="the informer has delivered the removal of the pod")
has_list = environment.relation("has_list", says="the process has a LIST of the pods")
listed = environment.relation("listed", Pod, says="that LIST has the pod, with a node")
listed_after = environment.relation("listed_after", Claim, says="it had observed the deletion of the claim before that LIST")

claim_cache = environment.cache(
    "claim_cache",
    {cached_deleted: deleted},
    was_stored=lambda k, is_deleted: is_deleted >> deleted(k),
    is_not_older=lambda c, k, is_deleted: cached_deleted(c, k) >> is_deleted,
)
pod_cache = environment.cache(
    "pod_cache",
    {cached_placed: placed, cached_removed: removed},
    was_stored=lambda p, is_placed, is_removed: (is_placed >> placed(p)) & (is_removed >> (is_placed & removed(p))),
    is_not_older=lambda c, p, is_placed, is_removed: (cached_placed(c, p) >> is_placed) & (cached_removed(c, p) >> is_removed),
)


def uses(p: Any, k: Any) -> Formula:
    return names(p, k) & placed(p) & ~removed(p)


def is_held_by(p: Any, k: Any) -> Formula:
    """Every leader has observed the pod on its node, and no leader has decided to release the claim."""
    return ~released(k) & ~releasing(k) & forall(Controller, lambda c: leads(c) >> cached_placed(c, p))


@claim_protection.picture(Claim)
def draw_claim(view: View, k: object) -> str:
    """`deleted, release in flight`."""
    marks = {"deleted": deleted, "release in flight": releasing, "released": released}
    return ", ".join(mark for mark, relation in marks.items() if view.holds(relation, k))


# ---- users, schedulers and kubelets


@claim_protection.action
def place(do: Action, p: Pod) -> None:
    """A pod is bound, or is created with a nodeName."""
    do.assume(NO_LATE_PODS, forall(Claim, lambda k: names(p, k) >> ~deleted(k)), "claims_are_not_deleted")
    do.add(placed, p)
    do.set(early, lambda q, k: early(q, k) | ((q == p) & ~deleted(k)))
    is_in_batch = exists(Controller, lambda c: leads(c) & has_list(c))
    do.set(raced, lambda q, k: raced(q, k) | ((q == p) & ~placed(p) & (is_in_batch | releasing(k) | released(k))))


@claim_protection.action
def remove(do: Action, p: Pod) -> None:
    """A pod that has a node is removed. Until then it holds its claims, even if it has ended."""
    do.require(placed(p), "has_node")
    do.add(removed, p)


@claim_protection.action
def delete(do: Action, k: Claim) -> None:
    """A claim is deleted. Its finalizer keeps it."""
    do.add(deleted, k)


# ---- the controller


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader fills its caches."""


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@environment.timeout
def time_out(do: Action, c: Controller) -> None:
    """A response is lost. The controller may decide again."""


@claim_cache.delivery
def deliver_claim(do: Action, c: Controller, k: Claim, is_deleted: Boolean) -> None:
    """The informer delivers a state of a claim."""


@pod_cache.delivery
def deliver_pod(do: Action, c: Controller, p: Pod, is_placed: Boolean, is_removed: Boolean) -> None:
    """The informer delivers a state of a pod."""


@claim_protection.action
def observe_claim(do: Action, c: Controller, k: Claim) -> None:
    """The informer delivers the stored state of a claim."""
    claim_cache.catch_up(do, c, k)


@claim_protection.action
def observe_pod(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers the stored state of a pod."""
    pod_cache.catch_up(do, c, p)


@claim_protection.action
def list_pods(do: Action, c: Controller) -> None:
    """The controller lists the pods by a consistent read, and keeps the response for its whole batch (LazyLivePodList)."""
    do.require(leads(c), "leads")
    do.add(has_list, c)
    do.set(listed, lambda d, p: ite(d == c, placed(p) & ~removed(p), listed(d, p)))
    do.set(listed_after, lambda d, k: ite(d == c, cached_deleted(c, k), listed_after(d, k)))


@claim_protection.action
def end_batch(do: Action, c: Controller) -> None:
    """The controller has worked on all claims of a batch, and forgets its LIST."""
    do.remove(has_list, c)


@environment.decision
def release(do: Action, c: Controller, k: Claim) -> None:
    """The controller finds no pod for a deleted claim, and sends an update without the finalizer (processPVC)."""
    do.require(cached_deleted(c, k), "is_deleted")
    do.require(~exists(Pod, lambda p: names(p, k) & cached_placed(c, p) & ~cached_removed(c, p)), "no_cached_pod")
    do.require(has_list(c) & ~exists(Pod, lambda p: names(p, k) & listed(c, p)), "no_listed_pod")
    do.assume(FRESH_LIST, listed_after(c, k), "list_is_fresh")
    releases.send(do, k)


@releases.arrival
def apply_release(do: Action, k: Claim) -> None:
    """The update is applied."""
    do.add(released, k)


@releases.rejection
def reject_release(do: Action, k: Claim) -> None:
    """The update conflicts, or is lost."""


environment.close()

for _guard in ("start.new_process", "start.no_other_leader", "start.no_late_write"):
    claim_protection.needs_not(_guard, "no property needs fencing")
for _guard in ("time_out.leads", "deliver_claim.leads", "deliver_pod.leads", "observe_claim.leads", "observe_pod.leads"):
    claim_protection.needs_not(_guard, "nothing reads the memory of a process that does not act")
claim_protection.needs_not("deliver_claim.never_goes_back", "an older claim only delays the release")
claim_protection.needs_not("reject_release.requested", "a rejection without a request changes nothing")

# ---- what is guaranteed


@claim_protection.invariant(source=SOURCE)
def only_deleted_claims_are_released(k: Claim) -> Formula:
    """A PVC loses its protection only after it has been deleted."""
    return (releasing(k) | released(k)) >> deleted(k)


@claim_protection.step(source=SOURCE, assumes=(LISTS,))
def observed_pods_hold_their_claims(p: Pod, k: Claim, after: After) -> Formula:
    """Once every leader has observed a pod on its node, and no update that releases its PVC is in flight, that PVC stays until
    the pod is removed."""
    return (uses(p, k) & is_held_by(p, k)) >> after(removed(p) | is_held_by(p, k))


@claim_protection.invariant(source=SOURCE)
def only_racing_pods_lose_claims(p: Pod, k: Claim) -> Formula:
    """A pod loses its PVC only if it got its node while a leader was working on a batch of deleted PVCs, or after a leader had
    decided to release that PVC."""
    return (uses(p, k) & (releasing(k) | released(k))) >> raced(p, k)


@claim_protection.invariant(source=SOURCE, assumes=(FRESH_LIST,))
def earlier_pods_keep_their_claims(p: Pod, k: Claim) -> Formula:
    """A PVC stays while a pod uses it that had its node before the PVC was deleted."""
    return (uses(p, k) & early(p, k)) >> (~releasing(k) & ~released(k))


@claim_protection.invariant(source=SOURCE, assumes=(FRESH_LIST, NO_LATE_PODS))
def used_claims_stay(p: Pod, k: Claim) -> Formula:
    """A deleted PVC stays while a pod on a node uses it."""
    return uses(p, k) >> ~released(k)


# ---- lemmas


@claim_protection.invariant
def pods_had_a_node(p: Pod, k: Claim) -> Formula:
    return (early(p, k) | removed(p)) >> placed(p)


@claim_protection.invariant
def later_lists_have_early_pods(c: Controller, p: Pod, k: Claim) -> Formula:
    return listed_after(c, k) >> (deleted(k) & ((early(p, k) & ~removed(p)) >> listed(c, p)))


@claim_protection.invariant
def lists_lack_only_racing_pods(c: Controller, p: Pod, k: Claim) -> Formula:
    return (leads(c) & has_list(c) & placed(p) & ~removed(p)) >> (listed(c, p) | raced(p, k))


@claim_protection.invariant(assumes=(NO_LATE_PODS,))
def all_pods_are_early(p: Pod, k: Claim) -> Formula:
    return (names(p, k) & placed(p)) >> early(p, k)


# ---- recovery


def _is_unused(k: Any) -> Formula:
    return deleted(k) & ~released(k) & ~exists(Pod, lambda p: uses(p, k))


def _awaits_decision(k: Any) -> Formula:
    return _is_unused(k) & ~releasing(k)


def _has_current_list(c: Any) -> Formula:
    return has_list(c) & forall(Pod, lambda p: listed(c, p) >> (placed(p) & ~removed(p)))


SYNCS = "a deleted PVC is queued when it changes or its pod is removed, and at the latest at the resync after 12 to 24 hours"

live = Liveness(claim_protection)
live.start_anywhere("claim_cache_shows_the_past", "pod_cache_shows_the_past", "pods_had_a_node")
live.stop("place", "remove", "delete", "deliver_claim", "deliver_pod", "reject_release")
live.calms(
    "end_batch",
    lambda c: ~(_has_current_list(c) & exists(Claim, _awaits_decision)),
    "once nothing changes, a batch has all the PVCs that it could release",
)
leader = environment.end_failovers(live)
live.fair("observe_claim", each="c k")
live.fair("observe_pod", each="c p")
live.fair("list_pods", each="c", only=lambda c: leads(c) & exists(Claim, _awaits_decision), because=SYNCS)
live.fair("release", each="c k", because=SYNCS)
live.fair("apply_release", each="k")
live.settles(
    "caches_are_current",
    "The leader's caches have the stored claims and pods.",
    forall(Claim, lambda k: claim_cache.is_current(leader, k)) & forall(Pod, lambda p: pod_cache.is_current(leader, p)),
    rank=[those(Claim, lambda k: ~claim_cache.is_current(leader, k)), those(Pod, lambda p: ~pod_cache.is_current(leader, p))],
    helpful={
        "observe_claim": lambda c, k: (c == leader) & ~claim_cache.is_current(c, k),
        "observe_pod": lambda c, p: (c == leader) & ~pod_cache.is_current(c, p),
    },
)
live.settles(
    "unused_claims_are_removed",
    "Each deleted PVC that no pod on a node uses loses its protection. That holds from any state, once one leader remains,"
    " requests succeed, and PVCs and pods no longer change. It may take until the resync after 12 to 24 hours.",
    ~exists(Claim, _is_unused),
    rank=[
        those(Claim, _is_unused),
        those(Claim, _awaits_decision),
        those(Claim, lambda k: _awaits_decision(k) & ~_has_current_list(leader)),
    ],
    helpful={
        "list_pods": lambda c: (c == leader) & exists(Claim, _awaits_decision) & ~_has_current_list(c),
        "release": lambda c, k: (c == leader) & _awaits_decision(k) & _has_current_list(c),
        "apply_release": lambda k: _is_unused(k) & releasing(k),
    },
    source=SOURCE,
)

# ---- runs


def _after_start(*steps: Any, cycle: tuple[str, ...] = ()) -> Script:
    """Return a run with one pod that names one claim, which starts with a leader."""
    return Script(
        (("start", {"c": 0}), *steps), {"claim": 1, "pod": 1, "controller": 2}, given=forall(Pod, Claim, names), cycle=cycle
    )


_deletion = "delete", "deliver_claim"
claim_protection.sometimes(
    "claim_follows_its_pod",
    "A deleted claim is released by the next leader, after its pod has been removed.",
    _after_start("place", "delete", ("stop", {"c": 0}), "remove", ("start", {"c": 1}), "list_pods", "release", "apply_release"),
    exists(Claim, released),
)
claim_protection.needs(
    FRESH_LIST,
    "The controller lists the pods for another PVC. Then a pod is bound, and its PVC is deleted. The cache of pods lags, so the"
    " controller finds the pod neither there nor in its LIST.",
    breaks=("earlier_pods_keep_their_claims", "used_claims_stay"),
    script=_after_start("list_pods", "place", *_deletion, "release", "apply_release"),
)
claim_protection.needs(
    NO_LATE_PODS,
    "A pod is bound between the controller's LIST and its update.",
    breaks="used_claims_stay",
    script=_after_start(*_deletion, "list_pods", "release", "place", "apply_release"),
)
claim_protection.needs(
    LISTS,
    "An informer lists from an API server that lags, and so loses a pod that it had.",
    breaks="observed_pods_hold_their_claims",
    script=_after_start("place", ("deliver_pod", {"is_placed": 1}), ("deliver_pod", {"is_placed": 0})),
)
claim_protection.never(
    "cache_is_trusted",
    "The controller releases a claim because its cache lacks the pod (kubernetes#76703).",
    breaks="earlier_pods_keep_their_claims",
    without=["release.no_listed_pod"],
    script=_after_start("place", *_deletion, "list_pods", "release"),
)
claim_protection.never(
    "list_is_trusted",
    "The controller releases a claim because an earlier LIST lacks the pod, although its cache has it.",
    breaks="observed_pods_hold_their_claims",
    without=["release.no_cached_pod"],
    script=_after_start("list_pods", "place", ("deliver_pod", {"is_placed": 1}), *_deletion, "release"),
)
claim_protection.never(
    "live_claim_is_released",
    "The controller releases a claim that no user has deleted.",
    breaks="only_deleted_claims_are_released",
    without=["release.is_deleted", FRESH_LIST],
    script=_after_start("list_pods", "release"),
)
claim_protection.never(
    "used_claim_loses_finalizer",
    "An update that no leader has sent releases a claim under its pod.",
    breaks="earlier_pods_keep_their_claims",
    without=["apply_release.requested"],
    script=_after_start("place", "delete", "apply_release"),
)
claim_protection.never(
    "live_claim_loses_finalizer",
    "An update that no leader has sent releases a claim that no user has deleted.",
    breaks="only_deleted_claims_are_released",
    without=["apply_release.requested"],
    script=_after_start("apply_release"),
)
claim_protection.never(
    "observed_claim_loses_finalizer",
    "An update that no leader has sent releases a claim whose pod the leader has observed.",
    breaks="observed_pods_hold_their_claims",
    without=["apply_release.requested"],
    script=_after_start("place", ("deliver_pod", {"is_placed": 1}), "delete", "apply_release"),
)
claim_protection.never(
    "cache_forgets_pod",
    "A cache loses a pod that still exists.",
    breaks="observed_pods_hold_their_claims",
    without=["deliver_pod.never_goes_back"],
    script=_after_start("place", ("deliver_pod", {"is_placed": 1}), ("deliver_pod", {"is_placed": 0})),
)
claim_protection.never(
    "settled_pod_is_overlooked",
    "The controller trusts its cache, which lacks a pod that got its node before the batch.",
    breaks="only_racing_pods_lose_claims",
    without=["release.no_listed_pod"],
    script=_after_start("place", *_deletion, "list_pods", "release"),
)
claim_protection.never(
    "settled_pod_loses_claim",
    "An update that no leader has sent releases a claim outside of any batch.",
    breaks="only_racing_pods_lose_claims",
    without=["apply_release.requested"],
    script=_after_start("place", "delete", "apply_release"),
)
claim_protection.never(
    "finalizer_stays",
    "The update keeps the finalizer, so an unused claim terminates for ever.",
    breaks="unused_claims_are_removed",
    forgets=["apply_release.released"],
    script=_after_start(
        "delete", "observe_claim", "list_pods", cycle=("observe_claim", "observe_pod", "list_pods", "release", "apply_release")
    ),
)
claim_protection.never(
    "other_races_are_no_excuse",
    "The controller trusts its cache. The pod that loses its claim got its node between two batches, and another in one.",
    breaks="only_racing_pods_lose_claims",
    without=["release.no_listed_pod"],
    script=Script(
        (
            *(("start", {"c": 0}), "list_pods", ("stop", {"c": 0}), ("start", {"c": 1}), ("place", {"p": 0})),
            *("list_pods", ("place", {"p": 1}), ("place", {"p": 0}), *_deletion, "release"),
        ),
        {"claim": 1, "pod": 2, "controller": 2},
        given=forall(Pod, Claim, names),
    ),
)
claim_protection.never(
    "running_pod_loses_claim",
    "The controller trusts its cache, and its update removes the claim of a running pod.",
    breaks="used_claims_stay",
    without=["release.no_listed_pod"],
    script=_after_start("place", *_deletion, "list_pods", "release", "apply_release"),
)
