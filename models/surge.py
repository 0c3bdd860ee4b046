"""A Deployment's rolling update: the sizes of its ReplicaSets add up to at most replicas + maxSurge, and the rollout ends.

For any number of ReplicaSets, pods, updates, changes of `replicas` and crashes. Each unit of the limit is a place, and a
ReplicaSet's size is the number of its places. The controller adds up the sizes in its cache, which has its own writes before it
acts again. It learns of pods only from the status of the ReplicaSets.

Each ReplicaSet creates pods up to the size that it has observed. So all together exceed the limit only by the pods that reduced
ReplicaSets have yet to delete, and by terminating pods. rolling_update.py shows what a controller would have to wait for to bound
those, too. That a ReplicaSet gets its pods at all is not assumed here: it is the theorem of replica_set.py.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models import replica_set as inner
from kubeproof.models.hypotheses import (
    CONTROLLER_STATUS,
    CURRENT_CACHES,
    FINAL_PHASES,
    NO_FENCING,
    ONE_WRITER,
    OWN_PODS,
    OWN_SETS,
    OWN_SIZES,
    ROLLING,
    WORKLOAD_STAYS,
)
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
    ite,
    those,
)
from kubeproof.models.logic.specification import Script, Steps


class ReplicaSet(Element):
    """A ReplicaSet of the Deployment, and its template."""


class Place(Element):
    """A slot for one pod. There are replicas + maxSurge slots."""


class Replica(Element):
    """One of the replicas that the Deployment wants."""


class Pod(Element):
    """A pod, by its UID."""


COUNTED = Hypothesis(
    "sets_count_all_pods",
    "the ReplicaSet controller counts all pods of each ReplicaSet",
    unmet=True,
    like=("replica_set.no_surplus_pods",),
)
SETTLED = Hypothesis(
    "no_resize_in_flight",
    "the ReplicaSet controller observes no new size of a ReplicaSet while it is creating a pod for it",
    unmet=True,
)

surge = Specification(
    "surge",
    "The sizes of a Deployment's ReplicaSets add up to at most replicas + maxSurge, and its rollout finishes.",
    (ReplicaSet, Place, Replica, Pod),
    universes=({"replicaset": 2, "place": 1, "replica": 1, "pod": 2}, {"replicaset": 2, "place": 2, "replica": 2, "pod": 2}),
    release=Release(
        "Kubernetes",
        differs=(
            "Unlike the model, the real controller does not wait until its cache has its own writes. A resourceVersion"
            " protects only the ReplicaSet that is written, so the limit can be exceeded if the template changes twice in quick"
            " succession (the mutant `stale_cache`).",
        ),
        unmet=(NO_FENCING,),
    ),
    hypotheses=(OWN_SETS,),
)

# ---- the Deployment

latest = surge.function("latest", to=ReplicaSet, says="the ReplicaSet of the present template")
wanted = surge.relation("wanted", Replica, says="the Deployment wants this replica; their number is spec.replicas")
needed = surge.relation("needed", Replica, says="this replica must stay available; their number is replicas - maxUnavailable")
allowed = surge.relation("allowed", Place, says="this slot may be used; their number is replicas + maxSurge")
changing = surge.relation("changing", says="the controller may still act on an earlier version, or scale proportionally")

# ---- its ReplicaSets and pods

given = surge.relation(
    "given", ReplicaSet, Place, says="the ReplicaSet has this slot; the number of its slots is its spec.replicas"
)
observed = surge.relation("observed", ReplicaSet, Place, says="the sizes in the cache of the ReplicaSet controller")
owner = surge.function("owner", Pod, to=ReplicaSet, rigid=True, says="the pod's ReplicaSet")
active = surge.relation("active", Pod, says="it exists, has not ended, and is not terminating")
available = surge.relation("available", Pod, says="the pod is available")
reported = surge.relation("reported", Pod, says="the status of its ReplicaSet counts it as available")
reduced = surge.relation("reduced", ReplicaSet, ghost=True, says="it has observed a reduction since it last created a pod")

# ---- the Deployment controller

runs = surge.relation("runs", says="there is a leader")
queued = surge.relation("queued", says="the Deployment is in the leader's work queue")
cached = surge.relation("cached", ReplicaSet, Place, says="the sizes in the controller's cache")
counted = surge.relation("counted", Pod, says="the cached status of its ReplicaSet counts it as available")
awaits = surge.relation("awaits", says="the controller has resized a ReplicaSet, and has not observed that yet")

surge.finite(ReplicaSet, Place, Replica)
surge.in_use(Pod, lambda p: active(p) | reported(p) | counted(p))
replicas = surge.size("replicas", Replica, lambda r: wanted(r))
n_needed = surge.size("n_needed", Replica, lambda r: needed(r))
limit = surge.size("limit", Place, lambda x: allowed(x))
total = surge.size("total", Place, lambda x: exists(ReplicaSet, lambda o: given(o, x)))
size = surge.size("size", ReplicaSet, Place, lambda o, x: given(o, x))
n_observed = surge.size("n_observed", ReplicaSet, Place, lambda o, x: observed(o, x))
n_active = surge.size("n_active", ReplicaSet, Pod, lambda o, p: active(p) & (owner(p) == o))
n_counted = surge.size("n_counted", ReplicaSet, Pod, lambda o, p: counted(p) & (owner(p) == o))

surge.init("no_replicas", forall(Replica, lambda r: ~wanted(r) & ~needed(r)))
surge.init("no_sizes", forall(ReplicaSet, Place, lambda o, x: ~allowed(x) & ~given(o, x) & ~observed(o, x) & ~cached(o, x)))
surge.init("no_pods", forall(Pod, lambda p: ~active(p) & ~available(p) & ~reported(p) & ~counted(p)))
surge.init("no_writes", ~awaits() & forall(ReplicaSet, lambda o: ~reduced(o)))


def is_old(o: Any, x: Any) -> Formula:
    return given(o, x) & (o != latest())


def is_free(x: Any) -> Formula:
    return allowed(x) & forall(ReplicaSet, lambda o: ~cached(o, x))


def has_spare(minimum: Any) -> Formula:
    """Old ReplicaSets can shrink, if their pods count as available (rolling.go, maxScaledDown)."""
    return minimum + size(latest()) < total() + n_counted(latest())


def find_minimum() -> Any:
    """If maxSurge and maxUnavailable are both 0, one pod may be unavailable (ResolveFenceposts)."""
    return ite(n_needed() < limit(), n_needed(), n_needed() - 1)


def must_shrink(o: Any, spare: Formula) -> Formula:
    return ite(o == latest(), replicas() < size(o), spare)


def has_work(spare: Formula) -> Formula:
    """A sync would resize a ReplicaSet. Unless the controller awaits a write, the cached sizes are the stored ones."""
    must_grow = (size(latest()) < replicas()) & exists(Place, is_free)
    return ~awaits() & (must_grow | exists(ReplicaSet, Place, lambda o, x: given(o, x) & must_shrink(o, spare)))


SPARE = has_spare(find_minimum())


def note_change(do: Action) -> None:
    do.add(changing)
    do.add(queued)


def cache_replica_sets(do: Action) -> None:
    do.set(cached, given)
    do.set(counted, reported)
    do.remove(awaits)
    do.add(queued)


# ---- users


@surge.action
def roll_over(do: Action, o: ReplicaSet) -> None:
    """A user changes the template, or rolls it back."""
    do.assign(latest, (), o)
    note_change(do)


@surge.action
def scale_up(do: Action, r: Replica) -> None:
    """A user raises replicas by one."""
    do.add(wanted, r)
    note_change(do)


@surge.action
def scale_down(do: Action, r: Replica) -> None:
    """A user lowers replicas by one."""
    do.remove(wanted, r)
    note_change(do)


@surge.action
def raise_minimum(do: Action, r: Replica) -> None:
    """One more pod has to stay available."""
    do.add(needed, r)
    note_change(do)


@surge.action
def lower_minimum(do: Action, r: Replica) -> None:
    """One pod less has to stay available."""
    do.remove(needed, r)
    note_change(do)


@surge.action
def raise_limit(do: Action, x: Place) -> None:
    """A user raises replicas + maxSurge by one."""
    do.add(allowed, x)
    note_change(do)


@surge.action
def lower_limit(do: Action, x: Place) -> None:
    """A lower limit takes effect, once the controller has observed it and has reduced its ReplicaSets."""
    do.require(forall(ReplicaSet, lambda o: ~given(o, x)), "sizes_are_reduced")
    do.remove(allowed, x)
    do.add(queued)


@surge.action
def pause(do: Action) -> None:
    """A user pauses the rollout, or changes another field."""
    note_change(do)


# ---- the Deployment controller


@surge.action
def start(do: Action) -> None:
    """A new leader lists the ReplicaSets consistently, and queues the Deployment."""
    do.add(runs)
    cache_replica_sets(do)


@surge.action
def stop(do: Action) -> None:
    """The leader crashes, or loses its Lease."""
    do.remove(runs)
    do.remove(queued)


@surge.action
def observe(do: Action) -> None:
    """The informer delivers the present ReplicaSets, which queues the Deployment."""
    cache_replica_sets(do)


@surge.action
def catch_up(do: Action) -> None:
    """The controller has observed the latest Deployment, which is not paused, and has spread any change of replicas."""
    do.remove(changing)


@surge.action
def grow(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller enlarges a ReplicaSet by one, or creates it with one replica."""
    do.require(runs() & queued(), "syncs")
    do.require(~awaits(), "own_write_is_observed")
    do.require(allowed(x), "within_limit")
    do.require(forall(ReplicaSet, lambda q: ~cached(q, x)), "all_sizes_are_counted")
    do.require(changing() | ((o == latest()) & (size(o) < replicas())), "is_latest_and_too_small")
    do.add(given, o, x)
    do.add(awaits)


@surge.action
def shrink(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller reduces a ReplicaSet by one, or deletes it. The specification availability says how far it may go."""
    do.require(runs() & queued() & given(o, x), "syncs")
    do.require(changing() | (o != latest()) | (replicas() < size(o)), "is_old_or_too_large")
    do.remove(given, o, x)
    do.add(awaits)


@surge.action
def finish(do: Action) -> None:
    """A sync ends without a retry."""
    do.require(~has_work(SPARE), "nothing_to_do")
    do.remove(queued)


# ---- ReplicaSets and kubelets


@surge.action
def observe_size(do: Action, o: ReplicaSet, x: Place) -> None:
    """The ReplicaSet controller observes that a size has changed by one."""
    do.set(observed, lambda q, y: ite((q == o) & (y == x), given(o, x), observed(q, y)))
    do.set(reduced, lambda q: reduced(q) | ((q == o) & observed(o, x) & ~given(o, x)))


@surge.action
def create_pod(do: Action, p: Pod) -> None:
    """A ReplicaSet has fewer pods than the size that it has observed, and creates one."""
    do.require(n_active(owner(p)) < n_observed(owner(p)), "too_few_pods")
    do.add(active, p)
    do.remove(reduced, owner(p))


@surge.action
def remove_pod(do: Action, p: Pod) -> None:
    """A pod ends, or its deletion starts."""
    do.remove(active, p)
    do.remove(available, p)


@surge.action
def become_available(do: Action, p: Pod) -> None:
    """A pod has been ready for minReadySeconds."""
    do.require(active(p), "is_active")
    do.add(available, p)


@surge.action
def fail(do: Action, p: Pod) -> None:
    """A pod ceases to be available, for instance because it fails its readiness probe."""
    do.remove(available, p)


@surge.action
def report(do: Action, o: ReplicaSet) -> None:
    """A ReplicaSet writes the number of its available pods to its status."""
    do.set(reported, lambda p: ite(owner(p) == o, available(p), reported(p)))


# An API server checks this on the version that it has read.
surge.assume_guards("become_available.is_active")

# ---- invariants


@surge.invariant
def cache_has_all_sizes(o: ReplicaSet, x: Place) -> Formula:
    return ~awaits() >> iff(given(o, x), cached(o, x))


@surge.invariant
def available_pods_are_active(p: Pod) -> Formula:
    return available(p) >> active(p)


# ---- promised properties


@surge.invariant(source="Deployment, maxSurge", assumes=(ONE_WRITER, OWN_SIZES))
def surge_is_kept(o: ReplicaSet, q: ReplicaSet, x: Place) -> Formula:
    """The sizes of all ReplicaSets together are at most replicas + maxSurge. If you lower that limit, the new one applies once
    the ReplicaSets have shrunk to it."""
    return given(o, x) >> (allowed(x) & (given(q, x) >> (o == q)))


@surge.invariant(source="Deployment, maxSurge", assumes=(COUNTED, OWN_PODS, FINAL_PHASES))
def pods_within_sizes(o: ReplicaSet) -> Formula:
    """A ReplicaSet has no more active pods than the size that its controller has observed, unless that size was reduced since it
    last created a pod."""
    return reduced(o) | (n_active(o) <= n_observed(o))


# ---- liveness


@surge.invariant(layer=1)
def work_is_queued() -> Formula:
    return (runs() & has_work(SPARE)) >> queued()


def is_unreported(p: Any) -> Formula:
    return ~iff(reported(p), available(p))


def is_unobserved(o: Any, x: Any) -> Formula:
    return ~iff(observed(o, x), given(o, x))


def is_stale() -> Formula:
    return awaits() | exists(Pod, lambda p: ~iff(counted(p), reported(p)))


live = Liveness(surge)
live.stop("roll_over", "scale_up", "scale_down", "raise_minimum", "lower_minimum", "raise_limit", "lower_limit", "pause")
live.stop("stop", "fail")
live.assume(
    "limits_are_valid", (n_needed() <= replicas()) & (replicas() <= limit()), "maxSurge and maxUnavailable are not negative"
)
live.assume(
    "names_remain",
    forall(ReplicaSet, lambda o: (n_active(o) < size(o)) >> exists(Pod, lambda p: (owner(p) == o) & ~active(p))),
    "only finitely many UIDs are in use",
)
live.calms("remove_pod", lambda p: n_observed(owner(p)) < n_active(owner(p)), "evictions stop, and only surplus pods are deleted")
live.fair("observe_size", each="o x", only=is_unobserved)
live.fair("start", only=lambda: ~runs())
live.fair("catch_up", only=lambda: changing(), because="the Deployment is not paused in the end")
live.fair("observe", only=is_stale)
live.fair("grow", only=lambda: ~changing())
live.fair("shrink", only=lambda o: ~awaits() & must_shrink(o, SPARE))
live.fair("report", each="o", only=lambda o: exists(Pod, lambda p: (owner(p) == o) & is_unreported(p)))
live.fair(
    "become_available",
    each="p",
    only=lambda p: (owner(p) == latest()) & ~available(p),
    because="pods of the latest template start; those of old ones need not",
)
live.settles(
    "controller_is_current",
    "A leader runs, and acts on the latest Deployment.",
    runs() & ~changing(),
    rank=[those(~runs()), those(changing())],
    helpful={"start": ENABLED, "catch_up": ENABLED},
)
resizes = [
    those(ReplicaSet, Place, is_old),
    ite(size(latest()) <= replicas(), replicas() - size(latest()), size(latest()) - replicas()),
]
live.settles(
    "sizes_are_observed",
    "The ReplicaSet controller has observed all sizes.",
    ~exists(ReplicaSet, Place, is_unobserved),
    rank=[*resizes, those(ReplicaSet, Place, is_unobserved)],
    helpful={"observe_size": ENABLED},
)
live.relies_on(
    "replica_sets_converge",
    inner.replica_set,
    "replicas_are_kept",
    each=ReplicaSet,
    inputs=[(inner.replicas(), size)],
    outputs=[(inner.pods(), n_active)],
    rank=resizes,
)
live.settles(
    "status_is_cached",
    "The controller knows that all pods of the latest template are available.",
    ~is_stale()
    & (n_counted(latest()) == size(latest()))
    & forall(Pod, lambda p: (active(p) & (owner(p) == latest())) >> available(p)),
    rank=[
        *resizes,
        those(Pod, lambda p: active(p) & ~available(p)),
        those(Pod, is_unreported),
        those(is_stale()),
    ],
    helpful=dict.fromkeys(("become_available", "report", "observe"), ENABLED),
)
live.settles(
    "rollout_ends",
    "Eventually a Deployment has and keeps exactly `replicas` active pods, all available and of its latest template.",
    (n_active(latest()) == replicas()) & forall(Pod, lambda p: active(p) >> ((owner(p) == latest()) & available(p))),
    rank=resizes,
    helpful={
        "grow": lambda: (size(latest()) < replicas()) & (total() < limit()),
        "shrink": lambda: (replicas() < size(latest())) | (exists(ReplicaSet, Place, is_old) & SPARE),
    },
    source="Deployment, complete deployment",
    assumes=(ONE_WRITER, SETTLED, OWN_SIZES, ROLLING, CONTROLLER_STATUS, CURRENT_CACHES, WORKLOAD_STAYS),
)

surge.needs_not("grow.is_latest_and_too_small", "without it a rollout need not end")
surge.needs_not("shrink.is_old_or_too_large", "without it a rollout need not end")
for guard in ("grow.syncs", "shrink.syncs"):
    surge.needs_not(guard, "it only decides whether the controller makes progress")
for name in surge.properties:
    surge.leaves_epr(name, "the sizes are counted, and a slot counts for the total if some ReplicaSet has it")

# ---- pictures


@surge.picture(ReplicaSet)
def draw(view: View, o: object) -> str:
    """`latest, size 1, cached as 0, has observed 1`."""
    sizes = {"size": given, "cached as": cached, "has observed": observed}
    words = ", ".join(f"{word} {len(view.those(relation, o))}" for word, relation in sizes.items())
    return f"latest, {words}" if view.value(latest) == o else words


@surge.picture(Pod)
def draw_pod(view: View, p: object) -> str:
    """`of r1, active, available`."""
    marks = {"active": active, "available": available, "reported": reported, "counted": counted}
    words = [word for word, relation in marks.items() if view.holds(relation, p)]
    return ", ".join([f"of {view.value(owner, p)}", *words]) if words else ""


# ---- witnesses, and runs that are impossible

one = {"replicaset": 2, "place": 1, "replica": 1, "pod": 2}
OLD, NEW = {"o": 0}, {"o": 1}
begin: Steps = ("raise_limit", "start", ("grow", OLD))
first_pod: Steps = (*begin, ("observe_size", OLD), ("create_pod", {"p": 0}))
same_owner = forall(Pod, lambda p, q: owner(p) == owner(q))

surge.sometimes(
    "place_is_handed_over",
    "The old ReplicaSet releases its slot, and the new one gets it.",
    Script((*begin, ("shrink", OLD), "observe", ("grow", NEW)), one),
    exists(ReplicaSet, Place, given),
)
surge.sometimes(
    "pods_exceed_the_limit",
    "The new ReplicaSet creates its pod before the reduced one has deleted its own. Kubernetes allows that.",
    Script((*first_pod, ("shrink", OLD), "observe", ("grow", NEW), ("observe_size", NEW), ("create_pod", {"p": 1})), one),
    forall(Pod, active),
)
surge.never(
    "old_sizes_are_not_counted",
    "The controller compares only the new ReplicaSet with the limit.",
    breaks="surge_is_kept",
    without=["grow.all_sizes_are_counted"],
    script=Script((*begin, "observe", ("grow", NEW)), one),
)
surge.never(
    "stale_cache",
    "The template changes again before the controller has observed its last ReplicaSet, and two get the same slot.",
    breaks="surge_is_kept",
    without=["grow.own_write_is_observed"],
    script=Script((*begin, ("roll_over", NEW), ("grow", NEW)), one),
)
surge.never(
    "surplus_pod",
    "The sizes are within the limit, but a ReplicaSet of size 1 creates a second pod.",
    breaks="pods_within_sizes",
    without=["create_pod.too_few_pods"],
    script=Script((*first_pod, ("create_pod", {"p": 1})), one, same_owner),
)
surge.never(
    "reduced_replica_set_creates",
    "A ReplicaSet has observed its reduction to 0, and still replaces its pod.",
    breaks="pods_within_sizes",
    without=["create_pod.too_few_pods"],
    script=Script(
        (*first_pod, ("shrink", OLD), ("observe_size", OLD), ("remove_pod", {"p": 0}), ("create_pod", {"p": 1})), one, same_owner
    ),
)
surge.never(
    "limit_is_ignored",
    "The controller enlarges a ReplicaSet, although replicas + maxSurge is 0.",
    breaks="surge_is_kept",
    without=["grow.within_limit"],
    script=Script(("start", "grow"), one),
)
surge.never(
    "same_size_excuses_surplus",
    "A ReplicaSet of size 1 creates a second pod, and then observes a size that has not fallen.",
    breaks="pods_within_sizes",
    without=["create_pod.too_few_pods"],
    script=Script((*first_pod, ("create_pod", {"p": 1}), "observe_size"), {**one, "place": 2}, same_owner),
)
surge.never(
    "another_reduction_excuses_surplus",
    "A ReplicaSet of size 0 creates a pod, and another one observes its own reduction.",
    breaks="pods_within_sizes",
    without=["create_pod.too_few_pods"],
    script=Script((*first_pod, ("create_pod", {"p": 1}), ("shrink", OLD), ("observe_size", OLD)), one, ~same_owner),
)

# ---- rollouts that end, and bugs with which they do not

two = {"replicaset": 2, "place": 2, "replica": 1, "pod": 2}
OLD_POD, NEW_POD = {"p": 0}, {"p": 1}
deployed: Steps = (("roll_over", OLD), "scale_up", "raise_minimum", *first_pod)
surged: Steps = (("roll_over", NEW), "catch_up", "observe", ("grow", NEW), ("observe_size", NEW), ("create_pod", NEW_POD))
counts_new_pod: Steps = (("become_available", NEW_POD), ("report", NEW), "observe")
scaled_down: Steps = (("shrink", OLD), ("observe_size", OLD), "remove_pod", "observe")

surge.admits(
    "rollout_after_a_crash",
    "The old pod never becomes available, and the leader crashes. The next one completes the rollout.",
    Script((*deployed, "raise_limit", *surged, "stop", "start", *counts_new_pod, *scaled_down), two),
    "rollout_ends",
)


def finish_without_fenceposts(do: Action) -> None:
    """A sync ends, with a minimum that may equal the limit."""
    do.require(~has_work(has_spare(n_needed())), "nothing_to_do")
    do.remove(queued)


def finish_without_cleanup(do: Action) -> None:
    """A sync ends, unless more pods are available than needed."""
    available_pods = n_counted(latest())  # The old pods of the script are all unavailable.
    do.require(~has_work(n_needed() < available_pods), "nothing_to_do")
    do.remove(queued)


def declare_early_report() -> Callable[..., None]:
    """Return the action that replaces `report`, which has to have the same name."""

    def report(do: Action, o: ReplicaSet) -> None:
        """A ReplicaSet syncs before minReadySeconds have passed, and not again afterwards."""
        do.require(forall(Pod, lambda p: (owner(p) == o) >> ~available(p)), "is_too_early")

    return report


surge.mutant(
    "origin_7700",
    "maxSurge and maxUnavailable are both 0 after rounding, so neither ReplicaSet can be resized.",
    breaks="rollout_ends",
    actions=[finish_without_fenceposts],
    script=Script((*deployed, ("roll_over", NEW), "catch_up", "observe", "finish_without_fenceposts"), one),
)
surge.mutant(
    "kubernetes_16737",
    "Old ReplicaSets shrink only while more pods are available than needed, so an unhealthy old pod stays.",
    breaks="rollout_ends",
    actions=[finish_without_cleanup],
    script=Script((*deployed, "raise_limit", *surged, *counts_new_pod, "finish_without_cleanup"), two),
)
surge.mutant(
    "kubernetes_41641",
    "The status of the new ReplicaSet never counts its pod as available, so the old ReplicaSet keeps its replica.",
    breaks="rollout_ends",
    actions=[declare_early_report()],
    script=Script((*deployed, "raise_limit", *surged, ("become_available", NEW_POD), "observe", "finish"), two),
)
