"""Which pods of a StatefulSet can exist, and which its controller can delete.

The number of needless deletions has no bound in terms of leaders and faults, since a process repeats a deletion for as long as
its cache is stale. They are only confined to certain ordinals.
"""

from typing import Any

from kubeproof.models.hypotheses import FINAL_PHASES, LISTS, ONE_WRITER, WORKLOAD_STAYS
from kubeproof.models.logic import Formula, exists, forall
from kubeproof.models.quiet import After, stays_settled
from kubeproof.models.stateful_set.state import (
    BY_UID,
    Controller,
    Ordinal,
    Pod,
    cached,
    cached_failed,
    cached_outdated,
    cached_wanted,
    condemned,
    created,
    creating,
    deleted,
    deleting,
    displaced,
    environment,
    existed,
    failed,
    leads,
    missed_scaling,
    missed_update,
    name,
    name_for,
    ordered,
    outdated,
    precedes,
    ready,
    replicas_cache,
    stale_claim,
    stateful_set,
    stored,
    template_cache,
    wanted,
    was_outdated,
    was_ready,
    was_unwanted,
    was_wanted,
)


@stateful_set.invariant
def pods_are_named(p: Pod, i: Ordinal, j: Ordinal) -> Formula:
    """A pod is requested for one ordinal, is created once, and has the name of that ordinal."""
    is_requested = creating(p, i) >> (created(p) & ~existed(p, j) & (creating(p, j) >> (i == j)))
    is_named = existed(p, i) >> (created(p) & (name(p) == name_for(i)))
    return is_requested & is_named & (stored(p, i) >> existed(p, i))


@stateful_set.invariant
def history_has_the_present(p: Pod, i: Ordinal) -> Formula:
    has_ordinal = (wanted(i) >> was_wanted(i)) & ((~wanted(i) | stale_claim(i)) >> was_unwanted(i))
    return has_ordinal & (outdated(p) >> was_outdated(p))


@stateful_set.invariant(source="StatefulSet, at most one pod with a given identity")
def one_pod_per_ordinal(p: Pod, q: Pod, i: Ordinal) -> Formula:
    """The API has at most one pod for each ordinal, terminating pods included. After a forced deletion two may still run."""
    return (stored(p, i) & stored(q, i)) >> (p == q)


@stateful_set.invariant
def readiness_is_recorded(p: Pod, i: Ordinal) -> Formula:
    return (stored(p, i) & ready(p)) >> was_ready(i)


WELL_FORMED = ("pods_are_named", "readiness_is_recorded", "pod_cache_shows_the_past", "one_pod_per_ordinal", "leader_has_led")
"""What recovery needs of its first state."""


@stateful_set.invariant
def ordinals_were_wanted(p: Pod, i: Ordinal) -> Formula:
    return (creating(p, i) | stored(p, i)) >> was_wanted(i)


@stateful_set.corollary(using=["one_pod_per_ordinal", "ordinals_were_wanted"], source="StatefulSet, ordinal index")
def pods_are_bounded(p: Pod, q: Pod, i: Ordinal) -> Formula:
    """A StatefulSet with a fixed `ordinals.start` never has more pods than its highest `replicas` so far. Each pod has an ordinal
    of its own that the StatefulSet has wanted at some time, whatever the number of leaders and faults."""
    return stored(p, i) >> (was_wanted(i) & (stored(q, i) >> (p == q)))


@stateful_set.invariant(source="StatefulSet, deployment and scaling guarantees")
def first_pods_start_in_order(p: Pod, i: Ordinal, j: Ordinal) -> Formula:
    """With OrderedReady, an ordinal gets its first pod only after a pod of the ordinal before it has been ready, unless it is the
    `ordinals.start` of some version of the StatefulSet. That holds with any number of leaders and with stale caches. But by the
    time of the creation, the earlier pod may have failed or be gone."""
    return (ordered() & precedes(j, i) & (creating(p, i) | existed(p, i))) >> was_ready(j)


def was_disturbed(i: Any) -> Formula:
    return was_unwanted(i) | exists(Pod, lambda p: existed(p, i) & (failed(p) | was_outdated(p)))


@stateful_set.invariant
def only_past_pods_are_deleted(p: Pod, i: Ordinal) -> Formula:
    return (deleted(p) | condemned(p)) >> (created(p) & ~creating(p, i))


@stateful_set.invariant(layer=1, source="kubernetes#29522", assumes=(FINAL_PHASES, WORKLOAD_STAYS))
def deletions_are_confined(i: Ordinal) -> Formula:
    """The StatefulSet controller deletes no pod of an ordinal that was never disturbed. An ordinal is disturbed if some version
    of the StatefulSet, past or present, does not want it or has another revision than one of its pods, or if one of its pods has
    ended."""
    return (deleting(i) | exists(Pod, lambda p: existed(p, i) & deleted(p))) >> was_disturbed(i)


# ---- since the last quiet state


@stateful_set.step(source="StatefulSet, ordinal index")
def dropped_ordinals_stay_vacant(i: Ordinal, after: After) -> Formula:
    """Once each leader has observed that an ordinal is not wanted, and its pod neither exists nor is being created, it gets none
    until the StatefulSet wants that ordinal again, or a stale list gives a leader an earlier version."""
    may_have_pod = exists(Pod, lambda p: stored(p, i) | creating(p, i))
    return stays_settled(after, environment, stored=~wanted(i), cached=lambda c: ~cached_wanted(c, i), safe=~may_have_pod)


@stateful_set.step(source="kubernetes#29522", assumes=(FINAL_PHASES, WORKLOAD_STAYS))
def settled_members_stay(p: Pod, i: Ordinal, after: After) -> Formula:
    """The StatefulSet controller leaves a pod alone that is wanted, is up to date and has not ended. Once each leader has
    observed that, and no deletion of its name is in flight, the controller sends none until that very pod ends, is removed, or
    becomes surplus or outdated, or a stale list gives a leader an earlier state. It does not matter what has happened to earlier
    pods of that name."""

    def is_cached(c: Any) -> Formula:
        is_alone = forall(Pod, lambda q: cached(c, q, i) >> (q == p))
        return cached_wanted(c, i) & ~cached_outdated(c, p) & ~cached_failed(c, p, i) & is_alone

    is_needed = stored(p, i) & wanted(i) & ~failed(p) & ~outdated(p)
    return stays_settled(after, environment, stored=is_needed, cached=is_cached, safe=~deleting(i))


# ---- what UIDs and fencing would add


@stateful_set.invariant(assumes=(ONE_WRITER, LISTS))
def reasons_are_real(c: Controller, d: Controller, p: Pod, i: Ordinal) -> Formula:
    """The only leader has no older version of the StatefulSet than any pod was made from."""
    has_replicas = replicas_cache.is_current(c, i) | missed_scaling(c, i)
    has_template = template_cache.is_current(c, p) | missed_update(c, p)
    has_changed = ~wanted(i) | outdated(p) | (leads(c) & (missed_scaling(c, i) | missed_update(c, p)))
    is_real = ((existed(p, i) | creating(p, i)) & has_changed) >> displaced(p)
    return is_real & (leads(c) >> (has_replicas & has_template & (leads(d) >> (c == d))))


@stateful_set.invariant(assumes=(ONE_WRITER, LISTS))
def condemned_have_reasons(p: Pod) -> Formula:
    return condemned(p) >> (failed(p) | displaced(p))


@stateful_set.invariant(source="kubernetes#29522", assumes=(ONE_WRITER, LISTS, BY_UID, FINAL_PHASES))
def only_failed_are_deleted(p: Pod) -> Formula:
    """The controller deletes no healthy pod, unless a change of the replicas, the first ordinal or the template has made that
    very pod surplus or outdated. A pod that has ended is not healthy."""
    return deleted(p) >> (failed(p) | displaced(p))
