"""A Deployment, its ReplicaSets and their pods, and what each process of its controller knows of them."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import OWN_SETS
from kubeproof.models.logic import Element, Formula, Hypothesis, Integer, Release, Specification, View, exists, forall, ite


class ReplicaSet(Element):
    """A ReplicaSet of the Deployment, and its template. One that does not exist has the size 0."""


class Pod(Element):
    """A pod, by its UID."""


class Process(Element):
    """A run of the Deployment controller."""


class Resize(Element):
    """A request that creates, scales or deletes a ReplicaSet."""


RETRIED = Hypothesis(
    "resizes_retried",
    "the Deployment controller repeats each sync that has failed; Kubernetes drops the error of a scale-down, and any other"
    " after 15 retries",
    unmet=True,
)
ANNOTATED = Hypothesis(
    "scalings_annotated",
    "after a change of replicas, the Deployment controller also updates the annotation desired-replicas of a ReplicaSet that"
    " already has the new size",
    unmet=True,
)
UNSCALED = Hypothesis(
    "no_proportional_scaling",
    "neither a user nor an HPA scales or pauses the Deployment while, as any leader observes it, an old ReplicaSet has"
    " replicas; the controller would then spread the replicas in proportion, which after changes of maxSurge can exceed every"
    " limit so far",
)

SMALL = {"replicaset": 2, "pod": 2, "process": 2, "resize": 2}
surge = Specification(
    "surge",
    "A Deployment's ReplicaSets grow beyond its highest replicas + maxSurge only if one scale-up misses another, and return to"
    " its replicas.",
    (ReplicaSet, Pod, Process, Resize, Integer),
    universes=(SMALL,),
    release=Release(
        "Kubernetes",
        differs=(
            "The model does not say how a change of replicas is spread over the ReplicaSets, except that each scale-up fits the"
            " limit. If they were last resized under different limits, the real controller may enlarge one before it reduces"
            " another (sync.go, scale). It also multiplies a size that is above its annotation max-replicas: 5 can become 23,"
            " although the limit was never above 12.",
        ),
        unmet=(
            "Kubernetes has no fencing tokens, and the Deployment controller does not wait until its cache has its own writes."
            " So the limit can be exceeded if the template changes twice in quick succession (the mutant `stale_cache`).",
        ),
    ),
    hypotheses=(OWN_SETS, UNSCALED),
)

# ---- the Deployment

edition = surge.integer("edition", says="the Deployment's metadata.generation")
latest = surge.function("latest", to=ReplicaSet, says="the ReplicaSet of the present template")
replicas = surge.integer("replicas", says="the Deployment's spec.replicas")
needed = surge.integer("needed", says="replicas - maxUnavailable")
limit = surge.integer("limit", says="replicas + maxSurge")
highest = surge.integer("highest", ghost=True, says="the highest limit so far")
changing = surge.relation("changing", says="the controller may still scale proportionally, after a pause or a change of replicas")
unannotated = surge.relation("unannotated", says="a ReplicaSet has kept an outdated annotation desired-replicas")

# ---- its ReplicaSets and pods

generation = surge.integer("generation", ReplicaSet, says="how often the size has changed")
size = surge.integer("size", ReplicaSet, says="its spec.replicas")
reported = surge.integer("reported", ReplicaSet, says="its status.availableReplicas")
observed = surge.integer("observed", ReplicaSet, says="its size in the cache of the ReplicaSet controller")
reduced = surge.relation("reduced", ReplicaSet, ghost=True, says="it has observed a reduction since it last created a pod")
owner = surge.function("owner", Pod, to=ReplicaSet, rigid=True, says="the pod's ReplicaSet")
active = surge.relation("active", Pod, says="it exists, has not ended, and is not terminating")
available = surge.relation("available", Pod, says="the pod is available")

# ---- the processes of the controller

STORED = edition, latest, replicas, needed, limit, generation, size, reported, active, available
environment = Environment(surge, Process, STORED, leads="runs")
runs = environment.leads
queued = environment.relation("queued", says="the Deployment is in its work queue")
awaits = environment.relation("awaits", says="it has sent a resize, and has not observed the outcome yet")
cached_edition = environment.integer("cached_edition", says="the generation of the cached Deployment")
cached_limit = environment.integer("cached_limit", says="replicas + maxSurge of the cached Deployment")
cached_generation = environment.integer("cached_generation", ReplicaSet, says="the generation of the cached ReplicaSet")
cached = environment.integer("cached", ReplicaSet, says="the size of the cached ReplicaSet")
counted = environment.integer("counted", ReplicaSet, says="the available pods in the status of the cached ReplicaSet")

deployment_cache = environment.cache(
    "deployment_cache",
    {cached_edition: edition, cached_limit: limit},
    was_stored=lambda g, most: (g <= edition()) & (most <= highest()) & ((g == edition()) >> (most == limit())),
    is_not_older=lambda c, g, _: cached_edition(c) <= g,
)
set_cache = environment.cache(
    "set_cache",
    {cached_generation: generation, cached: size, counted: reported},
    was_stored=lambda o, g, n, _: (g <= generation(o)) & (n >= 0) & ((g == generation(o)) >> (n == size(o))),
    is_not_older=lambda c, o, g, *_: cached_generation(c, o) <= g,
)

# ---- their requests

resizes = environment.requests("resizing", Resize, says="the request is in flight", applies_once=True)
resizing = resizes.in_flight
target = surge.function("target", Resize, to=ReplicaSet, says="the ReplicaSet that it writes")
wanted = surge.integer("wanted", Resize, says="the size that it writes")
growth = surge.integer("growth", Resize, says="the replicas that it adds to the cached size; 0 for a scale-down")
basis = surge.integer("basis", Resize, ghost=True, says="the limit that its sender had cached")
informed = surge.relation("informed", Resize, ghost=True, says="its sender has missed no scale-up")
allowed = surge.integer("allowed", ghost=True, says="the limit that the sender of the latest scale-up had cached")
blind = surge.integer("blind", ghost=True, says="the replicas that were added since the latest informed scale-up")

surge.finite(ReplicaSet)
surge.in_use(Pod, lambda p: active(p) | available(p))
surge.in_use(Resize, resizing)
total = surge.total("total", ReplicaSet, lambda o: size(o))
cached_total = surge.total("cached_total", Process, ReplicaSet, lambda c, o: cached(c, o))
n_active = surge.size("n_active", ReplicaSet, Pod, lambda o, p: active(p) & (owner(p) == o))
n_available = surge.size("n_available", ReplicaSet, Pod, lambda o, p: available(p) & (owner(p) == o))

surge.init("no_replicas", (edition() == 0) & (replicas() == 0) & (needed() == 0) & (limit() == 0) & ~unannotated())
surge.init("no_sizes", forall(ReplicaSet, lambda o: (generation(o) == 0) & (size(o) == 0) & (observed(o) == 0) & ~reduced(o)))
surge.init("no_pods", forall(Pod, ReplicaSet, lambda p, o: ~active(p) & ~available(p) & (reported(o) == 0)))
surge.init("no_writes", (highest() == 0) & (allowed() == 0) & (blind() == 0))


def is_scale_up(r: Any) -> Formula:
    return resizing(r) & (growth(r) > 0)


def takes_effect(r: Any, o: Any) -> Formula:
    """A scale-up names the version that it enlarges. A scale-down need not, since a deletion has only a name."""
    return ite(growth(r) > 0, size(o) + growth(r) == wanted(r), wanted(r) < size(o))


# ---- what a sync decides, if it has the stored Deployment


def is_stalled(c: Any) -> Formula:
    """Each sync takes an outdated annotation for a change of replicas, and finds nothing to scale (sync.go, scale)."""
    has_all = exists(ReplicaSet, lambda o: forall(ReplicaSet, lambda q: cached(c, q) == ite(q == o, replicas(), 0)))
    return unannotated() & has_all


def has_spare(c: Any, minimum: Any) -> Formula:
    """Old ReplicaSets can shrink, if their pods count as available (rolling.go, maxScaledDown)."""
    return minimum + cached(c, latest()) < cached_total(c) + counted(c, latest())


MINIMUM = ite(needed() < limit(), needed(), needed() - 1)
"""If maxSurge and maxUnavailable are both 0, one pod may be unavailable (ResolveFenceposts)."""


def must_grow(c: Any) -> Formula:
    return (cached(c, latest()) < replicas()) & (cached_total(c) < limit())


def must_shrink(c: Any, o: Any, spare: Formula) -> Formula:
    return ite(o == latest(), replicas() < cached(c, o), (cached(c, o) > 0) & spare)


def can_resize(c: Any, spare: Formula) -> Formula:
    return must_grow(c) | exists(ReplicaSet, lambda o: must_shrink(c, o, spare))


def has_work(c: Any) -> Formula:
    return (cached_edition(c) == edition()) & ~is_stalled(c) & can_resize(c, has_spare(c, MINIMUM))


# ---- pictures


@surge.picture(ReplicaSet)
def draw(view: View, o: object) -> str:
    """`latest, size 1, has observed 1`."""
    words = f"size {view.value(size, o)}, has observed {view.value(observed, o)}"
    return f"latest, {words}" if view.value(latest) == o else words


@surge.picture(Pod)
def draw_pod(view: View, p: object) -> str:
    """`of r1, active, available`."""
    words = [relation.name for relation in (active, available) if view.holds(relation, p)]
    return ", ".join([f"of {view.value(owner, p)}", *words]) if words else ""


@surge.picture(Resize)
def draw_resize(view: View, r: object) -> str:
    """`r1 to 2`."""
    return f"{view.value(target, r)} to {view.value(wanted, r)}" if view.holds(resizing, r) else ""
