"""That a ReplicaSet returns to its replicas from any state.

The last leader comes to rest with a current cache. By then it has the right number of pods, or its key is not queued, since an
expiry wakes nobody. The resync repairs that.
"""

from typing import Any

from kubeproof.models.hypotheses import WORKLOAD_STAYS
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, iff, ite, those
from kubeproof.models.replica_set.actions import may_rest, waits_in_vain
from kubeproof.models.replica_set.safety import COUNTS_BY_MAKER, WELL_FORMED
from kubeproof.models.replica_set.state import (
    EXPIRY_QUEUES,
    Controller,
    Pod,
    Replica,
    cached_replicas,
    creating,
    creations,
    deleting,
    deletions,
    environment,
    expected,
    expects_removal,
    has_yet_to_see,
    is_used,
    leads,
    pod_cache,
    pods,
    queued,
    reliable_pods,
    relies_on,
    removed,
    replica_set,
    replicas,
    sees_removed,
    spec_cache,
    unseen_pods,
)


def is_quiet(c: Any) -> Formula:
    """Nothing is in flight, and the process has a current cache and no expectations. In each release it may sync then."""
    is_current = forall(Pod, lambda p: pod_cache.is_current(c, p) & ~expects_removal(c, p))
    return creations.have_ended() & deletions.have_ended() & is_current & (expected(c) == 0)


def _measure_excess(term: Any, limit: Any) -> Any:
    return ite(limit < term, term - limit, 0)


@replica_set.invariant(layer=1, using=WELL_FORMED, assumes=[EXPIRY_QUEUES])
def work_is_queued(c: Controller) -> Formula:
    """No wake-up is lost: if a leader has something to do, the key is queued, or an event will queue it."""
    return (leads(c) & ~queued(c)) >> may_rest(c)


replica_set.leaves_epr("work_is_queued", COUNTS_BY_MAKER)

has_its_replicas = pods() == replicas()

live = Liveness(replica_set)
live.start_anywhere(*WELL_FORMED)
live.stop("scale_up", "scale_down", "observe_outdated_spec", "relist", "evict", "reject", "reject_deletion")
live.calms("expire", waits_in_vain, "a request and its event eventually take less than five minutes")
live.assume("names_remain", exists(Pod, lambda p: ~is_used(p)), "only finitely many UIDs are in use")
leader = environment.end_failovers(live)
live.fair("create", each="c", only=is_quiet, because="a sync waits for its expectations and its own writes")
live.fair("delete_surplus", each="c", only=is_quiet, because="a sync waits for its expectations and its own writes")
live.fair("expire", each="c p")
live.fair("apply_creation", each="p")
live.fair("apply_deletion", each="p")
live.fair("observe_spec", each="c x")
live.fair("observe", each="c p")
live.fair("observe_removal", each="c p")

live.settles(
    "spec_is_observed",
    "The leader's cache has the stored number of replicas.",
    forall(Replica, lambda x: spec_cache.is_current(leader, x)),
    rank=[those(Replica, lambda x: ~spec_cache.is_current(leader, x))],
    helpful={"observe_spec": ENABLED},
)
live.settles(
    "leader_rests",
    "The leader has observed all pods and expects nothing. Their number is right, or the key is not queued.",
    is_quiet(leader) & (queued(leader) >> has_its_replicas),
    rank=[
        # The faults have left deletions that the leader does not expect, and expectations that nothing will meet.
        those(Pod, lambda p: ~removed(p) & ~iff(deleting(p), expects_removal(leader, p))),
        those(Pod, lambda p: removed(p) & ~sees_removed(leader, p) & ~expects_removal(leader, p)),
        _measure_excess(expected(leader), unseen_pods(leader)),
        # Then it creates what is missing, and observes all new pods.
        _measure_excess(cached_replicas(leader), reliable_pods(leader) + expected(leader)),
        those(Pod, lambda p: creating(p)),
        those(Pod, lambda p: has_yet_to_see(leader, p)),
        # Then it deletes the surplus.
        those(Pod, lambda p: relies_on(leader, p)),
        those(Pod, lambda p: deleting(p)),
        those(Pod, lambda p: expects_removal(leader, p)),
    ],
    helpful=dict.fromkeys(
        ("create", "delete_surplus", "expire", "apply_creation", "apply_deletion", "observe", "observe_removal"), ENABLED
    ),
)

live.start_initially()
live.settles(
    "replicas_are_kept",
    "Even without a resync, a ReplicaSet reaches and keeps exactly as many pods as replicas, after any number of failovers.",
    has_its_replicas,
    rank=[],
    helpful={},
    source="ReplicaSet",
    assumes=(EXPIRY_QUEUES, WORKLOAD_STAYS),
)

live.start_anywhere(*WELL_FORMED)
live.fair("enqueue", each="c", because="an informer resyncs every 12 to 24 hours")
live.settles(
    "replicas_recover",
    "A ReplicaSet returns to exactly `replicas` active pods, and keeps them. That holds from any state, once one leader"
    " remains, requests succeed, watches lag by less than five minutes, and it is no longer scaled and loses no more pods. It"
    " may take until the resync after 12 to 24 hours.",
    has_its_replicas,
    rank=[those(~has_its_replicas & ~queued(leader))],
    helpful={"enqueue": lambda c: leads(c) & ~has_its_replicas},
    source="ReplicaSet",
    assumes=(WORKLOAD_STAYS,),
)
