"""What never happens to a ReplicaSet, how bad it can get, and what fencing would add."""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Formula, exists, forall, ite
from kubeproof.models.quiet import After, begins, ends, stays_within
from kubeproof.models.replica_set.state import (
    Controller,
    Pod,
    Replica,
    always_wanted,
    cached_pods,
    cached_replicas,
    counts,
    created,
    creating,
    deleting,
    ever_wanted,
    evicted,
    expected,
    expects,
    expects_removal,
    has_led,
    has_made,
    is_active,
    is_cached,
    lapses,
    leads,
    maker,
    pod_cache,
    pods,
    removed,
    replica_set,
    replicas,
    sees,
    sees_removed,
    sees_wanted,
    size,
    spec_cache,
    timed_out,
    unseen_pods,
    wanted,
)


def may_exist(p: Any) -> Formula:
    return is_active(p) | creating(p)


def is_taken_away(p: Any) -> Formula:
    """A controller has deleted the pod, or has requested that, and no other client was first."""
    return (deleting(p) | removed(p)) & ~evicted(p)


@replica_set.invariant
def lives_once(p: Pod) -> Formula:
    """A pod is created before it is removed, and once."""
    return ((removed(p) | deleting(p)) >> created(p)) & (evicted(p) >> removed(p)) & ~(creating(p) & created(p))


@replica_set.invariant
def expects_own_requests(c: Controller, p: Pod) -> Formula:
    """A process expects only pods that it has requested and not observed, and only the removal of cached ones."""
    of_creation = expects(c, p) >> (has_made(c, p) & ~sees(c, p))
    of_deletion = (leads(c) & expects_removal(c, p)) >> is_cached(c, p)
    return of_creation & of_deletion & (expected(c) >= 0) & (has_made(c, p) >> has_led(c))


@replica_set.invariant
def spec_is_recorded(x: Replica) -> Formula:
    """The history of the spec includes its stored version."""
    return spec_cache.was_stored(x, wanted(x))


WELL_FORMED = "leader_has_led", "pod_cache_shows_the_past", "lives_once", "expects_own_requests"
"""These allow any pods, any requests in flight, any stale caches, and any expected number."""
BASICS = *WELL_FORMED, "spec_cache_shows_the_past"

# ---- what never happens

lowest_replicas = size("lowest_replicas", Replica, lambda x: always_wanted(x), says="the lowest spec.replicas so far")
created_pods = size("created_pods", Pod, lambda p: created(p), says="the pods that the ReplicaSet has ever had")


@replica_set.invariant(layer=1, using=BASICS, source="ReplicaSet")
def no_deletion_without_surplus(p: Pod) -> Formula:
    """The ReplicaSet controller deletes no pod of a ReplicaSet that never had a surplus. It deletes one only after more pods have
    been created for the ReplicaSet than its lowest `replicas` so far."""
    return is_taken_away(p) >> (lowest_replicas() < created_pods())


# ---- how bad it can get

highest_replicas = size("highest_replicas", Replica, lambda x: ever_wanted(x), says="the highest spec.replicas so far")
makers = size(
    "makers",
    Controller,
    lambda c: exists(Pod, lambda p: has_made(c, p) & is_active(p)),
    says="the leaders, past or present, that have created an active pod",
)
own_pods = size(
    "own_pods",
    Controller,
    Pod,
    lambda c, p: has_made(c, p) & ~sees_removed(c, p),
    says="the pods that it has requested, and whose removal it has not observed",
)
all_lapses = replica_set.total("all_lapses", Controller, lambda c: ite(has_led(c), lapses(c), 0), says="the lapses of all")


@replica_set.invariant(layer=1, using=BASICS)
def cache_is_past(c: Controller, p: Pod) -> Formula:
    """A process has observed only removals that have happened, also if it has stopped since."""
    return sees_removed(c, p) >> removed(p)


@replica_set.invariant(layer=1, using=(*BASICS, "cache_is_past"))
def own_pods_are_bounded(c: Controller) -> Formula:
    """A process counts as many pods as it has, except for its lapses. So it has no more than the replicas and these."""
    counted = own_pods(c) - lapses(c)
    keeps_count = leads(c) >> (counted <= cached_pods(c) + expected(c))
    return keeps_count & (counted <= highest_replicas()) & (lapses(c) >= 0)


@replica_set.corollary(using=["expects_own_requests", "cache_is_past", "own_pods_are_bounded"], source="ReplicaSet")
def pods_are_bounded() -> Formula:
    """A failover can multiply the pods of a ReplicaSet, but only within a bound. The active pods, which have not ended and are
    not terminating, are at most its highest `replicas` so far for each leader that has created some of them, plus one for each
    lapse. A lapse is a creation whose response is lost or whose expectation expires, a pod that a stale list sets back, or the
    end or deletion of another leader's pod that a leader observes while it has yet to observe a pod of its own. Before 1.36, a
    pod that a leader has not expected can be one, too."""
    is_bounded: Formula = pods() <= highest_replicas() * makers() + all_lapses()
    return is_bounded


SINCE_1_36 = OWN_CREATIONS, LISTS


def is_answerable(c: Any, p: Any) -> Formula:
    return may_exist(p) & ~timed_out(p) & (maker(p) == c)


answered_pods = size("answered_pods", Pod, lambda p: is_active(p) & ~timed_out(p), says="the active pods without a timeout")
answerable_pods = size("answerable_pods", Controller, Pod, is_answerable, says="its active or requested pods without a timeout")


@replica_set.invariant(layer=1, using=BASICS, assumes=SINCE_1_36)
def own_pods_are_counted(c: Controller, p: Pod) -> Formula:
    """A process counts each of its pods, unless the creation has timed out. So it has no more of these than the replicas."""
    return ((leads(c) & is_answerable(c, p)) >> counts(c, p)) & (answerable_pods(c) <= highest_replicas())


@replica_set.corollary(using=["own_pods_are_counted"], source="ReplicaSet; kubernetes#129795", assumes=SINCE_1_36)
def pods_per_leader() -> Formula:
    """A ReplicaSet has no more active pods than its highest number of replicas for each leader that has created some of them,
    besides the pods whose creation got no response."""
    is_bounded: Formula = answered_pods() <= highest_replicas() * makers()
    return is_bounded


# ---- since the last quiet state

most_replicas = size(
    "most_replicas", Controller, Replica, lambda c, x: wanted(x) | sees_wanted(c, x), says="the stored or cached replicas"
)
fewest_replicas = size(
    "fewest_replicas", Controller, Replica, lambda c, x: wanted(x) & sees_wanted(c, x), says="the stored and cached replicas"
)
unseen_removals = size(
    "unseen_removals",
    Controller,
    Pod,
    lambda c, p: removed(p) & ~sees_removed(c, p),
    says="the removals that it has not observed",
)
deletable_pods = size(
    "deletable_pods",
    Controller,
    Pod,
    lambda c, p: created(p) & ~sees_removed(c, p) & ~expects_removal(c, p),
    says="the pods that it has neither deleted nor observed as removed",
)


def has_current_caches(c: Any) -> Formula:
    return forall(Pod, lambda p: pod_cache.is_current(c, p)) & forall(Replica, lambda x: spec_cache.is_current(c, x))


@replica_set.step(source="ReplicaSet; ControllerExpectations")
def creations_follow_events(c: Controller, after: After) -> Formula:
    """A leader does not keep creating pods without a cause. Since a leader last had current caches and waited for no pod, as at
    its start, it has requested at most the pods that were missing then, plus one for each later event: a replica is added, a pod
    ends or is deleted, one of its creations fails, gets no response or is not observed within five minutes, or its cache gets an
    outdated replica or, by a stale list, an earlier state of a pod."""
    is_quiet = has_current_caches(c) & (expected(c) == 0)
    shortage = most_replicas(c) + unseen_removals(c) - cached_pods(c) - expected(c)
    stops_waiting = (after(expected(c)) < expected(c)) & ~exists(Pod, lambda p: begins(after, sees(c, p)))
    return (leads(c) & after(leads(c))) >> stays_within(
        after,
        spends=exists(Pod, lambda p: begins(after, has_made(c, p))),
        before=ite(is_quiet, replicas() - pods(), shortage),
        remaining=shortage,
        events=[
            exists(Replica, lambda x: begins(after, wanted(x) | sees_wanted(c, x))),
            exists(Pod, lambda p: begins(after, removed(p))),
            stops_waiting,
            exists(Pod, lambda p: ends(after, sees(c, p)) | ends(after, sees_removed(c, p))),
        ],
    )


@replica_set.step(source="ReplicaSet; ControllerExpectations")
def deletions_follow_events(c: Controller, after: After) -> Formula:
    """A leader does not keep deleting pods without a cause. Since a leader last had current caches and waited for no deletion, as
    at its start, it has deleted at most the pods that were surplus then, plus one for each later event: a replica is removed, a
    pod is created, one of its deletions fails, gets no response or is not observed within five minutes, or its cache gets an
    outdated replica or, by a stale list, an earlier state of a pod."""
    is_quiet = has_current_caches(c) & ~exists(Pod, lambda p: expects_removal(c, p))
    surplus = deletable_pods(c) - fewest_replicas(c)
    return (leads(c) & after(leads(c))) >> stays_within(
        after,
        spends=exists(Pod, lambda p: begins(after, expects_removal(c, p))),
        before=ite(is_quiet, pods() - replicas(), surplus),
        remaining=surplus,
        events=[
            exists(Replica, lambda x: ends(after, wanted(x) & sees_wanted(c, x))),
            exists(Pod, lambda p: begins(after, created(p))),
            exists(Pod, lambda p: ends(after, expects_removal(c, p)) & ~after(sees_removed(c, p))),
            exists(Pod, lambda p: ends(after, sees_removed(c, p))),
        ],
    )


# ---- what fencing would add

FENCED = ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES

possible_pods = size("possible_pods", Pod, may_exist, says="the pods that are active or may yet be created")
staying_pods = size(
    "staying_pods",
    Controller,
    Pod,
    lambda c, p: created(p) & ~is_taken_away(p) & ~sees_removed(c, p),
    says="the active pods that are not being deleted, and those whose eviction it has not observed",
)


@replica_set.invariant(using=(), assumes=FENCED)
def one_leads(c: Controller, d: Controller) -> Formula:
    """Only one process acts."""
    return (leads(c) & leads(d)) >> (c == d)


@replica_set.invariant(using=(*WELL_FORMED, "one_leads"), assumes=FENCED)
def leader_counts_all(c: Controller) -> Formula:
    """The leader expects as many pods as its informer may yet deliver."""
    return leads(c) >> (unseen_pods(c) <= expected(c))


@replica_set.invariant(assumes=FENCED)
def leader_counts_deletions(c: Controller, p: Pod) -> Formula:
    """The leader does not rely on pods that it or a former leader has deleted."""
    return (leads(c) & is_taken_away(p)) >> (sees_removed(c, p) | expects_removal(c, p))


@replica_set.invariant(assumes=FENCED)
def deleted_once(p: Pod) -> Formula:
    """No controller deletes a pod that a controller has removed."""
    return (deleting(p) & removed(p)) >> evicted(p)


@replica_set.invariant(using=WELL_FORMED, assumes=FENCED)
def pods_are_cached_or_unseen(c: Controller) -> Formula:
    """A pod that may exist is in the cache, or is yet to be delivered."""
    return leads(c) >> (possible_pods() <= cached_pods(c) + unseen_pods(c))


@replica_set.step(source="ReplicaSet; kubernetes#41675, kubernetes#129795", assumes=FENCED)
def no_surplus_pods(c: Controller, p: Pod, after: After) -> Formula:
    """The controller creates a pod only if the pods that exist or may yet be created are fewer than the replicas in its cache.
    Pods that have ended or are terminating do not count."""
    return (leads(c) & ~creating(p) & after(creating(p))) >> (possible_pods() < cached_replicas(c))


@replica_set.step(source="ReplicaSet", assumes=FENCED)
def only_surplus_is_deleted(c: Controller, p: Pod, after: After) -> Formula:
    """The controller deletes a pod only if there are more pods than the replicas in its cache. An evicted pod counts until the
    controller observes the eviction."""
    return (leads(c) & ~deleting(p) & after(deleting(p))) >> (cached_replicas(c) < staying_pods(c))


COUNTS_BY_MAKER = "each pod has a maker, and each process has a number of pods"
for name in replica_set.properties:
    replica_set.leaves_epr(name, COUNTS_BY_MAKER)
