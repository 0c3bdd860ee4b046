"""A PodDisruptionBudget: evictions leave as many healthy pods as it needs.

For any number of pods and API servers. Each needed pod, and each unit of `status.disruptionsAllowed`, is a place that a healthy
pod keeps. An API server takes one allowance and lists the pod in `disruptedPods` by one compare-and-swap, and deletes the pod
afterwards. The evicted pod need not be the one that kept the allowance: then that one takes over its place.

Pods that fail by themselves are excused. Until the first disruption is allowed, the workload may have too few pods.

The controller counts the healthy pods in its cache, of which the proofs know only that each was healthy at some time. Its status
write names a resourceVersion, so it builds on the stored `disruptedPods`. Both are true of a former leader, too.
"""

from kubeproof.models.hypotheses import CONTROLLER_STATUS
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod that the budget selects, by its UID."""


class Place(Element):
    """A slot for one healthy pod: either one that the budget requires, or one that backs an allowed disruption."""


class Server(Element):
    """An API server that serves one eviction."""


disruption = Specification(
    "disruption",
    "Evictions leave as many healthy pods as a PodDisruptionBudget requires.",
    (Pod, Place, Server),
    universes=({"pod": 2, "place": 2, "server": 2}, {"pod": 3, "place": 3, "server": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The controller can allow a disruption for a pod whose failure it has not observed yet.",
            (
                "The controller forgets an entry of `disruptedPods` after two minutes, so a pod whose deletion takes longer "
                "to be applied or observed counts as healthy again."
            ),
        ),
    ),
)

STATUS = Hypothesis(
    "observed_health",
    "the pods that the controller counts when it allows a disruption have not failed or been deleted since it has observed them",
    unmet=True,
    guards=("disruption.allow.health_is_observed", "disruption.keep.health_is_observed"),
)
PROMPT_DELETIONS = Hypothesis(
    "prompt_deletions",
    "an evicted pod is deleted before the controller forgets its entry of `disruptedPods`",
    unmet=True,
    guards=("disruption.allow.is_not_disrupted", "disruption.keep.is_not_disrupted"),
)
FIXED_BUDGET = Hypothesis(
    "fixed_budget",
    "the budget is not deleted, and always requires the same number of pods: its spec does not change, nor do the replicas of"
    " the workloads from which it computes maxUnavailable or a percentage",
)
FIXED_SELECTION = Hypothesis(
    "pods_stay_selected", "no pod loses a label that the budget selects; the controller does not notice that at once"
)
READY_RUN = Hypothesis(
    "ready_pods_run", "a pod that is ready has the phase Running; the eviction of a pending or ended one ignores the budget"
)

needed = disruption.relation(
    "needed", Place, rigid=True, says="the budget requires a pod in this slot; their number is desiredHealthy"
)
allowance = disruption.relation("allowance", Place, says="the slot is an allowed disruption; their number is disruptionsAllowed")
healthy = disruption.relation("healthy", Pod, says="the pod is healthy")
cached_healthy = disruption.relation("cached_healthy", Pod, says="it is healthy in the controller's cache")
disrupted = disruption.relation("disrupted", Pod, says="it is listed in disruptedPods, or was deleted after that")
keeps = disruption.relation("keeps", Pod, Place, says="the pod is counted for this slot")
excused = disruption.relation("excused", Place, says="its pod has failed by itself")
opened = disruption.relation("opened", ghost=True, says="the controller has allowed a disruption, now or earlier")
was_healthy = disruption.relation("was_healthy", Pod, ghost=True, says="the pod has been healthy at some time")
kept = disruption.relation("kept", Pod, Place, ghost=True, says="the pod had this slot when a disruption was last allowed")
has_read = disruption.relation("has_read", Server, Place, says="the server has read a status with this allowance")
is_current = disruption.relation("is_current", Server, says="the budget has not changed since the server has read it")

disruption.init("pods", forall(Pod, Place, lambda p, x: ~healthy(p) & ~cached_healthy(p) & ~disrupted(p) & ~keeps(p, x)))
disruption.init("history", forall(Pod, Place, lambda p, x: ~was_healthy(p) & ~kept(p, x)))
disruption.init("budget", forall(Place, Server, lambda x, s: ~allowance(x) & ~excused(x) & ~is_current(s)) & ~opened())


def counts(x: Place) -> Formula:
    return ((needed(x) & opened()) | allowance(x)) & ~excused(x)


def has_cached_keeper(x: Place) -> Formula:
    return exists(Pod, lambda p: keeps(p, x) & cached_healthy(p))


def give(do: Action, p: Pod, x: Place) -> None:
    """A pod without a place keeps this one from now on."""
    do.require(~disrupted(p), "is_not_disrupted")
    do.require(forall(Place, lambda y: ~keeps(p, y)), "is_spare")
    do.set(keeps, lambda q, y: ((y == x) & (q == p)) | ((y != x) & keeps(q, y)))
    do.remove(excused, x)


@disruption.action
def become_healthy(do: Action, p: Pod) -> None:
    """A pod becomes ready."""
    do.add(healthy, p)
    do.add(was_healthy, p)


@disruption.action
def fail(do: Action, p: Pod) -> None:
    """A pod fails, or is deleted without an eviction: by a user, a workload, a preemption or a taint."""
    do.remove(healthy, p)
    do.remove(keeps, p, ANY)
    do.set(excused, lambda x: excused(x) | keeps(p, x))


@disruption.action
def keep(do: Action, p: Pod, x: Place) -> None:
    """Bookkeeping only: a pod without a slot, which is or seems healthy, takes over a slot from any other pod."""
    do.require(healthy(p) | cached_healthy(p), "is_healthy")
    do.require(cached_healthy(p) >> healthy(p), "health_is_observed")
    give(do, p, x)


@disruption.action
def observe(do: Action, p: Pod) -> None:
    """The controller's cache gets the present state of a pod."""
    do.set(cached_healthy, lambda q: ((q == p) & healthy(q)) | ((q != p) & cached_healthy(q)))


@disruption.action
def allow(do: Action, p: Pod, x: Place) -> None:
    """The controller counts a healthy pod beyond those that are needed, and allows one more disruption."""
    do.require(~needed(x), "beyond_the_needed")
    do.require(cached_healthy(p) >> healthy(p), "health_is_observed")
    do.require(forall(Place, lambda y: (needed(y) | allowance(y)) >> has_cached_keeper(y)), "needed_are_healthy")
    do.require(cached_healthy(p), "is_healthy")
    give(do, p, x)
    do.add(allowance, x)
    do.add(opened)
    do.set(kept, lambda q, y: ((y == x) & (q == p)) | ((y != x) & keeps(q, y)))
    do.remove(is_current, ANY)


@disruption.action
def withdraw(do: Action, x: Place) -> None:
    """The controller allows one disruption less."""
    do.remove(allowance, x)
    do.set(keeps, lambda p, y: keeps(p, y) & ((y != x) | needed(x)))
    do.remove(is_current, ANY)


@disruption.action
def read(do: Action, s: Server) -> None:
    """An API server reads the budget."""
    do.set(has_read, lambda t, x: ((t == s) & allowance(x)) | ((t != s) & has_read(t, x)))
    do.add(is_current, s)


@disruption.action
def evict(do: Action, s: Server, p: Pod, x: Place) -> None:
    """The API server takes an allowance for a pod, unless the budget has changed."""
    do.require(has_read(s, x), "is_allowed")
    do.require(is_current(s), "compare_and_swap")
    do.remove(allowance, x)
    do.add(disrupted, p)
    do.set(keeps, lambda q, y: (q != p) & (y != x) & (keeps(q, y) | (keeps(p, y) & keeps(q, x))))
    do.set(excused, lambda y: excused(y) | (keeps(p, y) & excused(x)))
    do.remove(is_current, ANY)


@disruption.action
def delete(do: Action, p: Pod) -> None:
    """The API server deletes a healthy pod for an eviction."""
    do.require(disrupted(p), "was_counted")
    do.remove(healthy, p)


# An API server checks these on the version that it has read.
disruption.assume_guards("evict.compare_and_swap")


@disruption.invariant
def reads_are_right(s: Server, x: Place) -> Formula:
    return (is_current(s) & has_read(s, x)) >> allowance(x)


@disruption.invariant
def needed_are_not_allowed(x: Place) -> Formula:
    return allowance(x) >> ~needed(x)


@disruption.invariant(assumes=[STATUS, PROMPT_DELETIONS])
def keepers_stay(p: Pod, x: Place) -> Formula:
    return keeps(p, x) >> (healthy(p) & ~disrupted(p))


@disruption.invariant
def one_keeper(p: Pod, q: Pod, x: Place) -> Formula:
    return (keeps(p, x) & keeps(q, x)) >> (p == q)


@disruption.invariant
def one_place(p: Pod, x: Place, y: Place) -> Formula:
    return (keeps(p, x) & keeps(p, y)) >> (x == y)


@disruption.invariant
def cache_shows_the_past(p: Pod) -> Formula:
    return (healthy(p) | cached_healthy(p)) >> was_healthy(p)


@disruption.invariant(source="PodDisruptionBudget, disruptionsAllowed", assumes=(FIXED_BUDGET, CONTROLLER_STATUS))
def pods_count_once(x: Place) -> Formula:
    """A PodDisruptionBudget counts no pod twice. Once its disruptionsAllowed has been positive, that plus its desiredHealthy is
    at most the number of its pods that have been healthy at some time, including deleted ones."""
    has_own_pod = exists(Pod, lambda p: was_healthy(p) & kept(p, x) & forall(Place, lambda y: kept(p, y) >> (y == x)))
    return (opened() & (needed(x) | allowance(x))) >> has_own_pod


@disruption.invariant(
    source="PodDisruptionBudget; Eviction API",
    assumes=(STATUS, PROMPT_DELETIONS, FIXED_BUDGET, FIXED_SELECTION, READY_RUN, CONTROLLER_STATUS),
)
def budget_is_kept(x: Place) -> Formula:
    """Once a disruption was allowed, there is a healthy pod for each pod that the budget requires (desiredHealthy) and for
    each disruption that it allows, unless the pod counted for it has failed by itself or was deleted without an eviction."""
    return counts(x) >> exists(Pod, lambda p: healthy(p) & keeps(p, x))


disruption.leaves_epr("pods_count_once", "each slot has a pod, which has no other slot")


@disruption.picture(Pod)
def draw(view: View, p: object) -> str:
    """`healthy, keeps place1`."""
    marks = {"healthy": healthy, "disrupted": disrupted}
    return ", ".join(
        [*(word for word, mark in marks.items() if view.holds(mark, p)), *(f"keeps {x}" for x in view.those(keeps, p))]
    )


two = {"pod": 2, "place": 2, "server": 2}
one_needed = exists(Place, needed) & ~forall(Place, needed)
two_needed = exists(Place, lambda x, y: needed(x) & needed(y) & (x != y))
both_observed: Steps = [(action, {"p": p}) for action in ("become_healthy", "observe") for p in (0, 1)]
one_is_spare: Steps = (*both_observed, ("keep", {"p": 0}))
both_healthy: Steps = (*one_is_spare, ("allow", {"p": 1}))
both_read: Steps = (("read", {"s": 0}), ("read", {"s": 1}))

disruption.sometimes(
    "either_pod_is_evicted",
    "The pod that was needed is evicted, and the other one takes its slot.",
    Script((*both_healthy, "read", ("evict", {"p": 0}), ("delete", {"p": 0})), two, one_needed),
    exists(Pod, Place, lambda p, x: needed(x) & keeps(p, x)),
)
disruption.never(
    "allowance_is_used_twice",
    "Two API servers read the same allowance, and both evict a pod.",
    breaks="budget_is_kept",
    without=["evict.compare_and_swap"],
    script=Script((*both_healthy, *both_read, ("evict", {"s": 0, "p": 0}), ("evict", {"s": 1, "p": 1})), two, one_needed),
)
disruption.never(
    "disrupted_pods_are_counted",
    "The controller counts a pod as healthy whose eviction is in flight, and allows another disruption.",
    breaks="budget_is_kept",
    without=["allow.is_not_disrupted"],
    script=Script((*both_healthy, "read", ("evict", {"p": 1}), ("allow", {"p": 1}), ("delete", {"p": 1})), two, one_needed),
)
disruption.never(
    "failure_is_not_observed",
    "The spare pod has failed, and the controller allows a disruption because its cache has that pod as healthy.",
    breaks="budget_is_kept",
    without=["allow.health_is_observed"],
    script=Script((*one_is_spare, ("fail", {"p": 1}), ("allow", {"p": 1})), two, one_needed),
)
disruption.never(
    "only_needed_pod_is_evicted",
    "One pod is needed, and one is healthy. No pod fails, and that one is evicted.",
    breaks="budget_is_kept",
    without=["allow.needed_are_healthy"],
    script=Script(
        ("become_healthy", "observe", "allow", "read", "evict", "delete"),
        {**two, "pod": 1},
        one_needed,
        ends=~exists(Pod, healthy),
    ),
)
disruption.never(
    "needed_pod_counts_as_spare",
    "The only pod counts as the needed one, and for an allowed disruption.",
    breaks="pods_count_once",
    without=["allow.is_spare"],
    script=Script(("become_healthy", "keep", "observe", "allow"), {**two, "pod": 1}, one_needed),
)
disruption.never(
    "pod_counts_as_two_needed",
    "Two pods are needed. One counts for both, so that a disruption is allowed for the only other one.",
    breaks="pods_count_once",
    without=["keep.is_spare"],
    script=Script((*one_is_spare, ("keep", {"p": 0}), ("allow", {"p": 1})), {**two, "place": 3}, two_needed),
)
disruption.never(
    "pod_allows_two_disruptions",
    "No pod is needed, and the only one counts for two allowed disruptions.",
    breaks="pods_count_once",
    without=["allow.is_spare"],
    script=Script(
        ("become_healthy", "observe", ("allow", {"x": 0}), ("allow", {"x": 1})), {**two, "pod": 1}, ~exists(Place, needed)
    ),
)
disruption.never(
    "unhealthy_pod_allows_a_disruption",
    "A disruption is allowed for a pod that was never healthy.",
    breaks="pods_count_once",
    without=["allow.is_healthy"],
    script=Script(("allow",), {**two, "pod": 1}, ~exists(Place, needed)),
)
disruption.never(
    "needed_pods_are_not_counted",
    "Two pods are needed and two are healthy, and a disruption is allowed.",
    breaks="pods_count_once",
    without=["allow.needed_are_healthy"],
    script=Script((*both_observed, "allow"), {**two, "place": 3}, two_needed),
)
