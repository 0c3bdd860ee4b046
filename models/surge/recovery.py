"""A rollout ends, from any sizes, pods, caches and requests in flight.

Once the last leader has the stored Deployment, each of its requests brings a size closer to the final one, however stale its
ReplicaSets are. So the sizes come to rest, and then the pods (by the theorem of replica_set), their status and the cache. A
controller with that cache would resize again, unless the rollout has ended.
"""

from typing import Any

from kubeproof.models import replica_set as inner
from kubeproof.models.hypotheses import CONTROLLER_STATUS, CURRENT_CACHES, ROLLING, WORKLOAD_STAYS
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, ite, those
from kubeproof.models.surge.state import (
    ANNOTATED,
    Pod,
    ReplicaSet,
    Resize,
    active,
    available,
    cached,
    changing,
    counted,
    deployment_cache,
    environment,
    growth,
    has_work,
    is_stalled,
    latest,
    must_grow,
    n_active,
    n_available,
    owner,
    queued,
    replicas,
    reported,
    resizing,
    runs,
    size,
    surge,
    takes_effect,
    target,
    unannotated,
    wanted,
)

SOURCE = "Deployment, complete deployment"
SCOPE = ROLLING, CONTROLLER_STATUS, CURRENT_CACHES, WORKLOAD_STAYS


def find_final_size(o: Any) -> Any:
    return ite(o == latest(), replicas(), 0)


def measure_gap(o: Any) -> Any:
    gap = find_final_size(o) - size(o)
    return ite(gap >= 0, gap, 0 - gap)


def is_setback(r: Any) -> Formula:
    final = find_final_size(target(r))
    return resizing(r) & ite(growth(r) > 0, wanted(r) > final, wanted(r) < final)


def is_effective(r: Any) -> Formula:
    return resizing(r) & takes_effect(r, target(r))


def is_starting(p: Any) -> Formula:
    return active(p) & ~available(p) & (owner(p) == latest())


def is_stale(c: Any) -> Formula:
    return (counted(c, latest()) != reported(latest())) | exists(ReplicaSet, lambda o: cached(c, o) != size(o))


def has_all_pods(o: Any) -> Formula:
    return (n_active(o) == replicas()) & forall(Pod, lambda p: active(p) >> (owner(p) == o))


def is_due_to_shrink(c: Any) -> Formula:
    return has_work(c) & ~must_grow(c)


distance = surge.total("distance", ReplicaSet, measure_gap)
IS_UNREPORTED = reported(latest()) != n_available(latest())
IS_COMPLETE = has_all_pods(latest()) & ~exists(Pod, is_starting)

live = Liveness(surge)
live.start_anywhere("numbers_are_valid", "available_pods_are_active")
live.stop("roll_over", "scale", "fail", "reject", "deliver", "deliver_deployment")
leader = environment.end_failovers(live)
live.assume(
    "names_remain",
    forall(ReplicaSet, lambda o: (n_active(o) < size(o)) >> exists(Pod, lambda p: (owner(p) == o) & ~active(p))),
    "only finitely many UIDs are in use",
)
live.assume("requests_remain", exists(Resize, lambda r: ~resizing(r)), "only finitely many requests are in flight")
live.calms("finish", lambda has_failed: ~has_failed, "requests stop failing")
live.calms("create_pod", lambda p: n_active(owner(p)) < size(owner(p)), "a ReplicaSet that has recovered creates no surplus pod")
live.calms("remove_pod", lambda p: size(owner(p)) < n_active(owner(p)), "evictions stop, and only surplus pods are deleted")
live.calms("report", lambda o, n: n == n_available(o), "the cache of the ReplicaSet controller catches up")
live.fair("catch_up", because="the Deployment is not paused in the end")
live.fair("observe_deployment", each="c", only=lambda c: ~deployment_cache.is_current(c))
live.fair("observe", each="c", only=lambda c: runs(c) & is_stale(c))
live.fair("resize", each="r")
live.fair("resync", each="c", only=lambda c: runs(c) & has_work(c) & ~queued(c), because="an informer resyncs within 24 hours")
# A resize by more equals that one and a request for a single replica, which arrives just after it and has no effect. So fairness
# to single replicas excludes no real run, and spares the solver a quantifier over numbers.
live.fair("grow", each="c", only=lambda c, n: has_work(c) & (n == 1))
live.fair("shrink", each="c", only=lambda c, n: is_due_to_shrink(c) & (n == 1))
live.fair("report", only=lambda o: (o == latest()) & IS_UNREPORTED)
live.fair("become_available", each="p", only=is_starting, because="pods of the latest template start; those of old ones need not")

live.settles(
    "controller_is_current",
    "The leader acts on the latest Deployment.",
    deployment_cache.is_current(leader) & ~changing(),
    rank=[those(~deployment_cache.is_current(leader)), those(changing())],
    helpful={"observe_deployment": ENABLED, "catch_up": ENABLED},
)
live.settles(
    "setbacks_end",
    "No request for an earlier version of the Deployment is in flight.",
    ~exists(Resize, is_setback),
    rank=[those(Resize, is_setback)],
    helpful={"resize": is_setback},
)
live.settles(
    "sizes_rest",
    "No request in flight would change a size.",
    ~exists(Resize, is_effective),
    rank=[distance()],
    helpful={"resize": is_effective},
)
live.relies_on(
    "replica_sets_converge",
    inner.replica_set,
    "replicas_recover",
    each=ReplicaSet,
    inputs=[(inner.replicas(), size)],
    outputs=[(inner.pods(), n_active)],
    rank=[distance()],
)
live.settles(
    "status_is_cached",
    "The controller knows all sizes, and that all pods of the latest template are available.",
    ~exists(Pod, is_starting) & ~is_stale(leader) & (reported(latest()) == size(latest())),
    rank=[those(Pod, is_starting), those(IS_UNREPORTED), those(is_stale(leader))],
    helpful=dict.fromkeys(("become_available", "report", "observe"), ENABLED),
)
live.settles(
    "work_ends",
    "The controller has nothing to resize.",
    ~has_work(leader),
    rank=[those(~exists(Resize, is_effective)), those(has_work(leader) & ~queued(leader))],
    helpful={
        "resync": lambda c: (c == leader) & has_work(leader) & ~queued(leader),
        "grow": lambda c: (c == leader) & queued(leader) & has_work(leader) & must_grow(leader),
        "shrink": lambda c: (c == leader) & queued(leader) & is_due_to_shrink(leader),
    },
)
live.settles(
    "sizes_are_final",
    "The latest ReplicaSet has all replicas, unless the rollout has stalled.",
    ~has_work(leader) & (is_stalled(leader) | forall(ReplicaSet, lambda o: size(o) == find_final_size(o))),
    rank=[],
    helpful={},
)
live.settles(
    "rollout_recovers",
    "A rolling update ends with exactly `replicas` active pods of one ReplicaSet. That is the latest one, or an old one whose"
    " annotation desired-replicas is outdated. It holds from any state, once one leader remains, requests succeed, watches lag"
    " by less than five minutes, the Deployment is neither changed nor paused, no more pods are lost, and its new pods become"
    " and stay available. It may take a resync (12 to 24 hours).",
    IS_COMPLETE | (unannotated() & exists(ReplicaSet, has_all_pods)),
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=SCOPE,
)


live.start_initially()
live.settles(
    "rollout_ends",
    "Eventually a Deployment has and keeps exactly `replicas` active pods, all available and of its latest template. After a"
    " fault, it may take a resync (12 to 24 hours).",
    IS_COMPLETE,
    rank=[],
    helpful={},
    source=SOURCE,
    assumes=(ANNOTATED, *SCOPE),
    using=["annotations_are_current"],
)
