"""How large the ReplicaSets of a Deployment can get.

Sizes that a cache has too high leave less room, so only a missed scale-up does harm. The hypotheses of `surge_is_kept` are the
four ways to miss one.
"""

from kubeproof.models.hypotheses import COUNTED_PODS, FINAL_PHASES, OWN_PODS
from kubeproof.models.logic import TRUE, Formula, forall
from kubeproof.models.missed_writes import NOTHING_IS_MISSED
from kubeproof.models.quiet import After, larger, stays_settled
from kubeproof.models.surge.state import (
    ANNOTATED,
    RETRIED,
    Pod,
    Process,
    ReplicaSet,
    Resize,
    active,
    allowed,
    available,
    awaits,
    basis,
    blind,
    cached,
    cached_generation,
    cached_limit,
    environment,
    generation,
    growth,
    has_work,
    highest,
    informed,
    is_scale_up,
    limit,
    n_active,
    needed,
    observed,
    queued,
    reduced,
    replicas,
    resizing,
    runs,
    size,
    surge,
    total,
    unannotated,
    wanted,
)

SOURCE = "Deployment, maxSurge"

# ---- in any failover


@surge.invariant(using=())
def numbers_are_valid(o: ReplicaSet, r: Resize, c: Process) -> Formula:
    """No size is negative, and neither is maxSurge or maxUnavailable."""
    limits = (replicas() >= 0) & (needed() <= replicas()) & (replicas() <= limit()) & (limit() <= highest())
    return limits & (size(o) >= 0) & (cached(c, o) >= 0) & (resizing(r) >> (wanted(r) >= 0))


@surge.invariant(using=())
def available_pods_are_active(p: Pod) -> Formula:
    return available(p) >> active(p)


@surge.invariant
def scale_ups_fit(r: Resize) -> Formula:
    has_room = informed(r) >> (total() + growth(r) <= basis(r))
    return is_scale_up(r) >> ((wanted(r) <= basis(r)) & (basis(r) <= highest()) & has_room)


@surge.invariant(layer=1, source=SOURCE)
def no_oversized_set(o: ReplicaSet) -> Formula:
    """No ReplicaSet of a Deployment is ever larger than the Deployment's highest replicas + maxSurge so far. That is about its
    spec.replicas, and not its pods, and does not hold if the Deployment is scaled or paused during a rollout."""
    return size(o) <= highest()


@surge.invariant(layer=1, source=SOURCE)
def surge_is_bounded() -> Formula:
    """A Deployment exceeds maxSurge only if one scale-up misses another. Unless it is scaled or paused during a rollout, the
    spec.replicas of its ReplicaSets together exceed the highest replicas + maxSurge so far by at most the replicas that blind
    scale-ups in a row have added. A scale-up is blind if it is applied after another one that its sender's cache lacked, which
    needs no failover. There may be more pods than that."""
    return total() <= highest() + blind()


# ---- since the last quiet state

requests_fit = forall(Resize, lambda r: is_scale_up(r) >> (basis(r) <= limit()))


@surge.step(source=SOURCE)
def former_limits_stay_unused(after: After) -> Formula:
    """Once no leader's cache and no scale-up in flight has a higher replicas + maxSurge than the Deployment, none has until that
    sum is lowered, or a stale list gives a leader an earlier version of the Deployment."""
    is_lowered = after(limit()) < limit()
    return is_lowered | stays_settled(
        after, environment, stored=TRUE, cached=lambda c: cached_limit(c) <= limit(), safe=requests_fit
    )


@surge.step(source=SOURCE)
def growth_keeps_present_limit(o: ReplicaSet, after: After) -> Formula:
    """A lower replicas + maxSurge takes effect once the controller has observed it. While no scale-up in flight is based on a
    higher sum than the present one, the spec.replicas of no ReplicaSet grows beyond that, and all together do so only by the
    replicas that blind scale-ups add. It does not matter how large they have once been."""
    informed_total = total() - blind()
    is_kept = (after(size(o)) <= larger(size(o), limit())) & (after(informed_total) <= larger(informed_total, limit()))
    return requests_fit >> is_kept


# ---- under hypotheses


@surge.invariant(layer=1, assumes=NOTHING_IS_MISSED)
def cache_has_all_sizes(c: Process, d: Process, o: ReplicaSet, r: Resize, s: Resize) -> Formula:
    """The only leader has all sizes unless it awaits a write. So one scale-up at most is in flight, and it is not blind."""
    is_alone = (runs(c) & runs(d)) >> (c == d)
    knows = (runs(c) & ~awaits(c)) >> (~resizing(r) & (cached_generation(c, o) == generation(o)))
    return is_alone & knows & (is_scale_up(r) >> (informed(r) & (is_scale_up(s) >> (r == s))))


@surge.invariant(layer=1, source=SOURCE, assumes=NOTHING_IS_MISSED)
def surge_is_kept() -> Formula:
    """The sizes of all ReplicaSets together are at most replicas + maxSurge, as the controller had observed these at its latest
    scale-up."""
    return total() <= allowed()


@surge.invariant(layer=2, using=(), source=SOURCE, assumes=(COUNTED_PODS, OWN_PODS, FINAL_PHASES))
def pods_within_sizes(o: ReplicaSet) -> Formula:
    """A ReplicaSet has no more active pods than the size that its controller has observed, unless that size was reduced since it
    last created a pod."""
    return reduced(o) | (n_active(o) <= observed(o))


@surge.invariant(
    layer=2, using=["deployment_cache_shows_the_past"], source="Deployment, progressing deployment", assumes=(RETRIED,)
)
def work_is_queued(c: Process) -> Formula:
    """A controller that would resize a ReplicaSet for the stored Deployment does not wait for a resync."""
    return (runs(c) & has_work(c)) >> queued(c)


@surge.invariant(layer=2, using=(), assumes=(ANNOTATED,))
def annotations_are_current() -> Formula:
    return ~unannotated()


surge.needs_not("grow.is_latest_and_too_small", "without it a rollout need not end")
surge.needs_not("catch_up.is_changing", "without it a rollout need not end")
surge.needs_not("resize.its_replica_set", "without it a rollout need not end")
for guard in ("grow.syncs", "shrink.syncs", "finish.runs"):
    surge.needs_not(guard, "it only decides whether the controller makes progress")
for guard in ("grow.new_request", "shrink.new_request"):
    surge.needs_not(guard, "without it another request is lost")
for guard in ("deliver.leads", "deliver_deployment.leads", "observe_deployment.leads", "time_out.runs", "start.new_process"):
    surge.needs_not(guard, "a process forgets everything when it starts")
surge.needs_not("deliver_deployment.never_goes_back", "a scale-up is measured by the limit that its sender has cached")
surge.needs_not("reject.requested", "without it the step changes nothing")
for name in surge.properties:
    surge.leaves_epr(name, "sizes are numbers")
