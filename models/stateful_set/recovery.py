"""That a StatefulSet gets its pods back from any state, although late deletions may hit healthy ones on the way.

The last leader comes to rest with a current cache. By then the pods are right, or the key is not queued, since the deletion of a
claim wakes nobody. The resync repairs that. Nothing repairs two surplus pods that block each other.
"""

from typing import Any

from kubeproof.models.hypotheses import CURRENT_CACHES, WORKLOAD_STAYS
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, those
from kubeproof.models.stateful_set.actions import (
    block_each_other,
    has_work,
    is_failed_member,
    is_quiet,
    sees_blockade,
    waits_for_claim,
)
from kubeproof.models.stateful_set.safety import WELL_FORMED
from kubeproof.models.stateful_set.state import (
    FREE_NAMES,
    RETRIED,
    UNBLOCKED,
    Controller,
    Ordinal,
    Pod,
    cached,
    cached_claim,
    claim_cache,
    created,
    creating,
    deleting,
    environment,
    failed,
    is_healthy,
    is_vacant,
    leads,
    outdated,
    pod_cache,
    precedes,
    queued,
    ready,
    replicas_cache,
    stale_claim,
    stateful_set,
    stored,
    template_cache,
    terminating,
    wanted,
)


@stateful_set.invariant(layer=1, using=["leader_has_led"], assumes=[RETRIED])
def work_is_queued(c: Controller) -> Formula:
    return (leads(c) & has_work(c)) >> queued(c)


def has_current_spec(c: Any) -> Formula:
    return forall(Pod, Ordinal, lambda p, i: replicas_cache.is_current(c, i) & template_cache.is_current(c, p))


def has_current_pods(c: Any) -> Formula:
    return forall(Pod, Ordinal, lambda p, i: pod_cache.is_current(c, p, i))


def may_proceed(c: Any) -> Formula:
    """The process waits for no pod, no claim and no write of its own. In each release and with each policy it acts then."""
    return has_current_pods(c) & is_quiet(c) & ~waits_for_claim(c)


def is_unrequested(i: Any) -> Formula:
    return forall(Pod, lambda p: ~creating(p, i))


def lacks_pod(i: Any) -> Formula:
    return wanted(i) & is_vacant(i)


def is_first_gap(i: Any) -> Formula:
    return lacks_pod(i) & forall(Ordinal, lambda j: precedes(j, i) >> (wanted(j) & ~is_vacant(j)))


def is_unwanted(p: Any, i: Any) -> Formula:
    return failed(p) | ~wanted(i) | outdated(p)


is_blocked = block_each_other(lambda p, i: stored(p, i) & failed(p) & ~wanted(i))
has_members = forall(Ordinal, lambda i: wanted(i) >> exists(Pod, lambda p: stored(p, i) & is_healthy(p)))
has_no_others = forall(Pod, Ordinal, lambda p, i: stored(p, i) >> (is_healthy(p) & ~is_unwanted(p, i)))
has_recovered = has_members & (has_no_others | is_blocked)

live = Liveness(stateful_set)
live.start_anywhere(*WELL_FORMED)
live.stop("scale_up", "scale_down", "update", "evict", "force_delete", "become_unready", "fail")
live.stop("deliver_replicas", "deliver_template", "deliver_pod", "deliver_claim")
# A sync waits for its responses, so only a timeout or another leader leaves a second, equal request in flight.
live.stop("delete_again")
live.calms("reject_creation", lambda i: ~is_vacant(i), "in the end a creation fails only if the name is in use")
live.calms("lose_request", is_vacant, "in the end a deletion fails only if no pod has the name")
live.calms("give_claim_to_pod", lambda p, i: stored(p, i) & ~wanted(i), "only finitely many such writes are late")
live.assume("uids_remain", exists(Pod, lambda p: ~created(p) & ~outdated(p)), "there are infinitely many UIDs for each template")
leader = environment.end_failovers(live, "leader_runs")
live.fair("observe_spec", each="c", only=lambda c: leads(c) & ~has_current_spec(c))
live.fair("observe", each="c", only=lambda c: leads(c) & ~has_current_pods(c))
live.fair("observe_claim", each="c i", only=lambda c, i: ~claim_cache.is_current(c, i))
live.fair("request_pod", each="c", only=lambda c, i: may_proceed(c) & is_unrequested(i))
live.fair(
    "condemn", each="c", only=lambda c, p, i: may_proceed(c) & ~deleting(i) & (is_failed_member(c, p, i) | ~sees_blockade(c))
)
live.fair("create", each="p i n")
live.fair("delete", each="p i", only=lambda p: ~terminating(p))
live.fair("remove", each="p i", only=lambda p, i: stored(p, i), because="the kubelet responds, and no finalizer stays")
live.fair("collect_claim", each="i", only=lambda i: stale_claim(i))
live.fair(
    "become_ready",
    each="p i",
    only=lambda p: ~ready(p) & ~failed(p) & ~terminating(p),
    because="all pods start, those of old templates included",
)


def is_threatened(i: Any) -> Formula:
    """The leader may send any number of deletions for this name."""
    return exists(Pod, lambda p: cached(leader, p, i) & is_unwanted(p, i))


live.settles(
    "spec_is_observed",
    "The leader's cache has the stored StatefulSet.",
    has_current_spec(leader),
    rank=[those(~has_current_spec(leader))],
    helpful={"observe_spec": ENABLED},
)
live.settles(
    "pods_rest",
    "No pod is starting or terminating, and the leader's cache has the stored pods.",
    has_current_pods(leader) & is_quiet(leader),
    rank=[
        # Late creations bring unwanted pods. The leader observes these, and then their removal.
        those(Pod, Ordinal, lambda p, i: creating(p, i) & (~wanted(i) | outdated(p))),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & ~cached(leader, p, i) & is_unwanted(p, i)),
        those(Pod, Ordinal, lambda p, i: cached(leader, p, i) & is_unwanted(p, i)),
        # A deletion is the last of its name, or hits a pod that the leader cannot yet replace.
        those(Ordinal, lambda i: deleting(i) & ~is_threatened(i)),
        those(Pod, Ordinal, lambda p, i: (creating(p, i) | (stored(p, i) & ~terminating(p))) & is_threatened(i)),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & terminating(p)),
        those(Ordinal, is_vacant),
        those(Pod, Ordinal, lambda p, i: stored(p, i) & ~ready(p)),
        those(~has_current_pods(leader)),
    ],
    helpful=dict.fromkeys(("observe", "remove", "become_ready"), ENABLED),
)
live.settles(
    "claims_rest",
    "An ordinal without a pod has no stale claim, in the store or in the leader's cache.",
    forall(Ordinal, lambda i: is_vacant(i) >> (~stale_claim(i) & ~cached_claim(leader, i))),
    rank=[
        those(Ordinal, lambda i: is_vacant(i) & stale_claim(i)),
        those(Ordinal, lambda i: is_vacant(i) & ~claim_cache.is_current(leader, i)),
    ],
    helpful={
        "collect_claim": ENABLED,
        "observe_claim": lambda c, i: leads(c) & is_vacant(i) & ~claim_cache.is_current(c, i),
    },
)
live.assume(
    "gaps_have_a_first",
    exists(Ordinal, lacks_pod) >> exists(Ordinal, is_first_gap),
    "the wanted ordinals are consecutive numbers, so one of those without a pod is the lowest",
)
# With pods at rest, no pod is removed any more, so each creation and deletion lowers one of these.
writes = those(Ordinal, is_vacant), those(Pod, Ordinal, lambda p, i: stored(p, i) & ~terminating(p))
live.settles(
    "leader_rests",
    "The pods have recovered, or the key is not queued.",
    queued(leader) >> has_recovered,
    rank=[
        *writes,
        those(Ordinal, lambda i: is_vacant(i) & is_unrequested(i)),
        those(Ordinal, lambda i: ~is_vacant(i) & ~deleting(i)),
    ],
    helpful=dict.fromkeys(("request_pod", "condemn", "create", "delete"), ENABLED),
)

live.start_initially()
live.assume("no_blockade", ~is_blocked, "the controller deletes neither of them", under=UNBLOCKED)
live.settles(
    "pods_converge",
    "Eventually a StatefulSet has and keeps a pod for each of its ordinals and no other, all ready and up to date.",
    has_members & has_no_others,
    rank=[],
    helpful={},
    source="StatefulSet, deployment and scaling guarantees",
    assumes=(RETRIED, UNBLOCKED, FREE_NAMES, CURRENT_CACHES, WORKLOAD_STAYS),
)

live.start_anywhere(*WELL_FORMED)
live.fair("enqueue", each="c", because="an informer resyncs every 12 to 24 hours")
live.settles(
    "pods_recover",
    "Each ordinal that a StatefulSet wants gets and keeps a ready pod. That holds from any state, once one leader remains,"
    " requests succeed, changes and faults stop, all pods become ready, including those of old templates, and deleted pods"
    " terminate. Surplus pods go, and so do those that the update strategy replaces, unless two surplus pods have ended under"
    " OrderedReady. It may take until the resync after 12 to 24 hours.",
    has_recovered,
    rank=[*writes, those(~has_recovered & ~queued(leader))],
    helpful={"enqueue": lambda c: leads(c) & ~has_recovered},
    source="StatefulSet, deployment and scaling guarantees",
    assumes=(FREE_NAMES, CURRENT_CACHES, WORKLOAD_STAYS),
)
