"""A Deployment's rolling update: its ReplicaSets together have no more pods than replicas plus surge.

For any number of ReplicaSets, pods and updates. There is a place for each of `replicas + maxSurge` pods, and the Deployment
gives each place to one ReplicaSet at most. That bounds the sum of the sizes in the specs, which is what Kubernetes compares. It
does not bound the pods: a ReplicaSet that has been reduced still has its pod for a while, or even replaces it, as it lags. For
that the Deployment must wait until the ReplicaSet has observed its new size and the pod is gone.

That each ReplicaSet by itself keeps to its size is proven in replica_set/ and control_plane.py. How far a Deployment may
reduce its ReplicaSets is in availability.py.
"""

from kubeproof.models.hypotheses import COUNTED_PODS, FINAL_PHASES, OWN_PODS, OWN_SETS
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.missed_writes import CAUSES, NOTHING_IS_MISSED, declare_misses


class Pod(Element):
    """A pod, by its UID."""


class ReplicaSet(Element):
    """A ReplicaSet of the Deployment."""


class Place(Element):
    """The slot of one pod. There are `replicas + maxSurge` of them."""


FIXED_LIMIT = Hypothesis("fixed_surge", "`replicas` and maxSurge do not change; the specification surge covers such changes")

rolling_update = Specification(
    "rolling_update",
    "During a rolling update, a Deployment has at most replicas + maxSurge pods.",
    (Pod, ReplicaSet, Place),
    universes=(
        {"pod": 2, "replicaset": 2, "place": 1},
        {"pod": 2, "replicaset": 2, "place": 2},
        {"pod": 3, "replicaset": 2, "place": 2},
    ),
    release=Release(
        "Kubernetes",
        differs=(
            "The model waits until the pods of a scaled-down ReplicaSet are gone, which Kubernetes does only with the strategy"
            " Recreate. With RollingUpdate, `pods_within_surge` is false (the mutant `only_sizes_are_counted`); `kubeproof spec"
            " surge` says what holds instead.",
        ),
        unmet=("The controller adds up the sizes in its cache, which may lack its own writes and those of another leader.",),
    ),
    hypotheses=(OWN_SETS, FIXED_LIMIT),
)

WAITS = Hypothesis(
    "shrink_before_growth",
    "a ReplicaSet grows only after the scale-down of the others was observed and their surplus pods are gone; Kubernetes waits"
    " only with the strategy Recreate",
    unmet=True,
)

waits = rolling_update.relation("waits", rigid=True, says="the controller waits for old pods, as with the strategy Recreate")
rolling_update.axiom("old_pods_are_awaited", waits(), "the strategy is Recreate", under=WAITS)

owner = rolling_update.function("owner", Pod, to=ReplicaSet, rigid=True, says="the pod's ReplicaSet")
given = rolling_update.relation(
    "given", ReplicaSet, Place, says="the ReplicaSet has this slot; the number of its slots is its spec.replicas"
)
observed = rolling_update.relation(
    "observed", ReplicaSet, Place, says="the ReplicaSet controller has observed that the ReplicaSet has this slot"
)
present = rolling_update.relation("present", Pod, says="the pod exists")
place = rolling_update.function("place", Pod, to=Place, says="the slot that the pod occupies")
overlooked = rolling_update.relation("overlooked", ReplicaSet, Place, says="the next scale-up does not count this slot")

rolling_update.init("nothing_overlooked", ~exists(ReplicaSet, Place, overlooked))
rolling_update.init("nothing", forall(Pod, ReplicaSet, Place, lambda p, o, x: ~present(p) & ~given(o, x) & ~observed(o, x)))


# ---- the Deployment


@rolling_update.action
def grow(do: Action, o: ReplicaSet, x: Place) -> None:
    """The Deployment increases the size of a ReplicaSet by one."""
    do.require(forall(ReplicaSet, lambda q: given(q, x) >> overlooked(q, x)), "below_surge")
    do.require(waits() >> forall(ReplicaSet, lambda q: observed(q, x) >> (q == o)), "reduction_is_observed")
    do.require(waits() >> forall(Pod, lambda p: (present(p) & (place(p) == x)) >> (owner(p) == o)), "pod_is_gone")
    do.add(given, o, x)
    do.remove(overlooked, ANY, ANY)


def miss(do: Action, o: ReplicaSet, x: Place) -> None:
    """The Deployment controller misses the scale-up that has given a slot to a ReplicaSet."""
    do.add(overlooked, o, x)


declare_misses(rolling_update, miss)


@rolling_update.action
def shrink(do: Action, o: ReplicaSet, x: Place) -> None:
    """The Deployment reduces the size of a ReplicaSet by one."""
    do.remove(given, o, x)


# ---- the ReplicaSets


@rolling_update.action
def observe(do: Action, o: ReplicaSet) -> None:
    """The ReplicaSet's controller observes its present size, and reports it as observedGeneration."""
    do.set(observed, lambda q, x: ((q == o) & given(o, x)) | ((q != o) & observed(q, x)))


def is_free(p: Pod, x: Place) -> Formula:
    """No other pod of the same ReplicaSet has the place."""
    return forall(Pod, lambda q: (present(q) & (owner(q) == owner(p))) >> (place(q) != x))


@rolling_update.action
def create(do: Action, p: Pod, x: Place) -> None:
    """A ReplicaSet has fewer pods than the size that it has observed, and creates one."""
    do.require(~present(p), "new_pod")
    do.require(observed(owner(p), x), "too_few_pods")
    do.assume(COUNTED_PODS, is_free(p, x), "place_is_free")
    do.add(present, p)
    do.assign(place, (p,), x)


@rolling_update.action
def delete(do: Action, p: Pod) -> None:
    """A pod is deleted, by its ReplicaSet or by others."""
    do.remove(present, p)


@rolling_update.action
def rearrange(do: Action, p: Pod, x: Place) -> None:
    """Bookkeeping only: a pod moves to another slot of its ReplicaSet, because it does not matter which pod a scale-down
    deletes."""
    do.require(given(owner(p), x), "own_place")
    do.require(is_free(p, x), "place_is_free")
    do.assign(place, (p,), x)


# ---- invariants


@rolling_update.invariant(using=(), assumes=NOTHING_IS_MISSED)
def nothing_is_overlooked(o: ReplicaSet, x: Place) -> Formula:
    return ~overlooked(o, x)


@rolling_update.invariant(assumes=(*NOTHING_IS_MISSED, WAITS))
def places_are_observed_by_one(o: ReplicaSet, q: ReplicaSet, x: Place) -> Formula:
    return ((given(o, x) | observed(o, x)) & (given(q, x) | observed(q, x))) >> (o == q)


@rolling_update.invariant(assumes=(*NOTHING_IS_MISSED, WAITS))
def no_foreign_pod(p: Pod, o: ReplicaSet) -> Formula:
    """The pod in a slot belongs to the ReplicaSet that has the slot."""
    return (present(p) & (given(o, place(p)) | observed(o, place(p)))) >> (owner(p) == o)


# ---- promised properties


@rolling_update.invariant(using=["nothing_is_overlooked"], source="Deployment, maxSurge", assumes=NOTHING_IS_MISSED)
def sizes_within_surge(o: ReplicaSet, q: ReplicaSet, x: Place) -> Formula:
    """The sizes of all ReplicaSets together are at most replicas + maxSurge."""
    return (given(o, x) & given(q, x)) >> (o == q)


@rolling_update.invariant(
    source="Deployment, maxSurge", assumes=(*NOTHING_IS_MISSED, COUNTED_PODS, WAITS, OWN_PODS, FINAL_PHASES)
)
def pods_within_surge(p: Pod, q: Pod) -> Formula:
    """All ReplicaSets together have at most replicas + maxSurge pods."""
    return (present(p) & present(q) & (place(p) == place(q))) >> (p == q)


rolling_update.needs_not("create.new_pod", "a UID is never used again")

# ---- pictures


@rolling_update.picture(Pod)
def draw(view: View, p: object) -> str:
    return f"of {view.value(owner, p)}, in {view.value(place, p)}" if view.holds(present, p) else ""


@rolling_update.picture(ReplicaSet)
def draw_set(view: View, o: object) -> str:
    return f"size {len(view.those(given, o))}, has observed {len(view.those(observed, o))}"


# ---- witnesses

one = {"pod": 2, "replicaset": 2, "place": 1}
"""One place, which two ReplicaSets want."""
apart = exists(Pod, lambda p, q: owner(p) != owner(q))


def grows(o: int) -> Steps:
    return ("grow", {"o": o}), ("observe", {"o": o}), ("create", {"p": o})


rolling_update.sometimes(
    "rolls",
    "The pod of one ReplicaSet is replaced by that of another.",
    Script((*grows(0), "shrink", ("observe", {"o": 0}), "delete", *grows(1)), one, apart),
    exists(Pod, present),
)
rolling_update.sometimes(
    "any_pod_is_deleted",
    "A ReplicaSet deletes a pod, and the slot that is free is the one that the Deployment has taken back.",
    Script(
        (
            *(("grow", {"o": 0, "x": 0}), ("grow", {"o": 0, "x": 1}), "observe", ("create", {"p": 0, "x": 0})),
            *(("create", {"p": 1, "x": 1}), ("delete", {"p": 1}), ("rearrange", {"p": 0, "x": 1}), ("shrink", {"x": 0})),
            *("observe", ("grow", {"o": 1, "x": 0})),
        ),
        {"pod": 2, "replicaset": 2, "place": 2},
    ),
    exists(Pod, present),
)

# ---- runs that are impossible

rolling_update.never(
    "no_limit",
    "The Deployment does not compare the sizes with the limit.",
    breaks="sizes_within_surge",
    without=["grow.below_surge"],
    script=Script((("grow", {"o": 0}), ("grow", {"o": 1})), one),
)
rolling_update.never(
    "replaced_by_both",
    "A ReplicaSet has not observed that it was reduced, and replaces a pod after another one has got its slot.",
    breaks="pods_within_surge",
    without=["grow.reduction_is_observed"],
    script=Script((("grow", {"o": 0}), ("observe", {"o": 0}), "shrink", *grows(1), ("create", {"p": 0})), one, apart),
)
rolling_update.never(
    "only_sizes_are_counted",
    "The Deployment adds up sizes instead of pods, as Kubernetes does: the new pod coexists with the old one.",
    breaks="pods_within_surge",
    without=[WAITS],
    script=Script((*grows(0), "shrink", ("observe", {"o": 0}), *grows(1)), one, apart),
)
rolling_update.needs(
    COUNTED_PODS,
    "A ReplicaSet misses its pod, and creates a second one.",
    breaks=("pods_within_surge",),
    script=Script((*grows(0), "create"), one),
)
for fault, (hypothesis, cause) in CAUSES.items():
    rolling_update.needs(
        hypothesis,
        f"The controller misses a scale-up, and gives its slot to a second ReplicaSet. {cause}",
        breaks=("sizes_within_surge", "pods_within_surge"),
        script=Script((("grow", {"o": 0}), fault, *grows(1), ("observe", {"o": 0}), "create"), one, apart),
    )
