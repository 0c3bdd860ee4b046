"""What users, the Deployment controller, ReplicaSets and kubelets do (pkg/controller/deployment)."""

from kubeproof.models.hypotheses import COUNTED_PODS, OWN_SIZES
from kubeproof.models.logic import ANY, Action, Boolean, Formula, Integer, forall, ite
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
    cached_edition,
    cached_limit,
    cached_total,
    changing,
    deployment_cache,
    edition,
    environment,
    generation,
    growth,
    has_work,
    highest,
    informed,
    latest,
    limit,
    n_active,
    needed,
    observed,
    owner,
    queued,
    reduced,
    replicas,
    reported,
    resizes,
    resizing,
    set_cache,
    size,
    surge,
    takes_effect,
    target,
    unannotated,
    wanted,
)

# ---- users


@surge.action
def roll_over(do: Action, o: ReplicaSet) -> None:
    """A user changes the template, or rolls it back."""
    do.assign(latest, (), o)
    do.assign(edition, (), edition() + 1)


@surge.action
def scale(do: Action, least: Integer, n: Integer, most: Integer) -> None:
    """A user sets replicas to n, and the limits below and above it. A pause is such a change, with the same numbers."""
    do.require((n >= 0) & (least <= n) & (n <= most), "is_valid")
    do.assign(needed, (), least)
    do.assign(replicas, (), n)
    do.assign(limit, (), most)
    do.assign(highest, (), ite(highest() < most, most, highest()))
    do.assign(edition, (), edition() + 1)
    do.add(changing)


# ---- processes and their caches


@environment.start
def start(do: Action, c: Process) -> None:
    """A process becomes leader, and queues the Deployment."""
    do.add(queued, c)


@environment.stop
def stop(do: Action, c: Process) -> None:
    """A process crashes, or notices that it has lost its Lease."""


@deployment_cache.delivery
def deliver_deployment(do: Action, c: Process, g: Integer, most: Integer) -> None:  # noqa: ARG001
    """The informer delivers any version of the Deployment."""
    do.add(queued, c)


@set_cache.delivery
def deliver(do: Action, c: Process, o: ReplicaSet, g: Integer, n: Integer, ready: Integer) -> None:  # noqa: ARG001
    """The informer delivers any version of a ReplicaSet."""
    do.add(queued, c)


@surge.action
def observe_deployment(do: Action, c: Process) -> None:
    """The informer delivers the stored Deployment."""
    deployment_cache.catch_up(do, c)
    do.add(queued, c)


@surge.action
def observe(do: Action, c: Process) -> None:
    """The informer delivers the stored ReplicaSets."""
    set_cache.list_all(do, c)
    do.set(awaits, lambda d: awaits(d) & ~((d == c) & resizes.have_ended()))
    do.add(queued, c)


@surge.action
def resync(do: Action, c: Process) -> None:
    """A timer queues the Deployment. That of the informer takes 12 to 24 hours."""
    do.add(queued, c)


# ---- syncs


@surge.action
def catch_up(do: Action, skips_annotation: Boolean) -> None:
    """The Deployment is not paused, and the controller has spread the latest change of replicas for the last time."""
    do.require(changing(), "is_changing")
    do.assume(ANNOTATED, ~skips_annotation, "annotates")
    do.remove(changing)
    do.set(unannotated, lambda: skips_annotation)
    do.add(queued, ANY)


def rolls(c: Process) -> Formula:
    return (cached_edition(c) == edition()) & ~changing()


def send(do: Action, c: Process, r: Resize, o: ReplicaSet, n: Integer) -> None:
    do.require(queued(c), "syncs")
    do.require(~resizing(r), "new_request")
    resizes.send(do, r)
    do.assign(target, (r,), o)
    do.assign(wanted, (r,), n)
    do.add(awaits, c)


@environment.decision
def grow(do: Action, c: Process, r: Resize, o: ReplicaSet, n: Integer) -> None:
    """The controller enlarges a ReplicaSet by n replicas, or creates it with so many."""
    send(do, c, r, o, cached(c, o) + n)
    do.assume(OWN_SIZES, ~awaits(c), "own_write_is_observed")
    do.require(n >= 1, "is_larger")
    do.require(cached_total(c) + n <= cached_limit(c), "all_sizes_are_counted")
    do.require(rolls(c) >> ((o == latest()) & (cached(c, o) + n <= replicas())), "is_latest_and_too_small")
    do.assign(growth, (r,), n)
    do.assign(basis, (r,), cached_limit(c))
    do.set(informed, lambda s: ite(s == r, forall(ReplicaSet, lambda q: size(q) <= cached(c, q)), informed(s)))


@environment.decision
def shrink(do: Action, c: Process, r: Resize, o: ReplicaSet, n: Integer) -> None:
    """The controller reduces a ReplicaSet by n replicas, or deletes it. The specification availability says how far it may go."""
    send(do, c, r, o, cached(c, o) - n)
    do.require(cached(c, o) - n >= ite(rolls(c) & (o == latest()), replicas(), 0), "is_old_or_too_large")
    do.assign(growth, (r,), 0)


@environment.decision
def finish(do: Action, c: Process, has_failed: Boolean) -> None:
    """A sync ends, and neither a retry nor the event of its own write will follow."""
    do.require(has_failed | ~has_work(c), "nothing_to_do")
    do.assume(RETRIED, ~has_failed, "retries")
    do.remove(queued, c)


# ---- requests


@resizes.arrival
def resize(do: Action, r: Resize, o: ReplicaSet) -> None:
    """A request arrives. It conflicts if the ReplicaSet no longer has a size that it fits."""
    do.require(target(r) == o, "its_replica_set")
    grows = takes_effect(r, o) & (growth(r) > 0)
    do.assign(size, (o,), ite(takes_effect(r, o), wanted(r), size(o)))
    do.assign(generation, (o,), generation(o) + ite(takes_effect(r, o), 1, 0))
    do.assign(allowed, (), ite(grows, basis(r), allowed()))
    do.assign(blind, (), ite(grows, ite(informed(r), 0, blind() + growth(r)), blind()))
    do.set(informed, lambda s: informed(s) & ~grows)


@resizes.rejection
def reject(do: Action, r: Resize) -> None:
    """A request is lost or fails, or conflicts with a write of another field."""


@environment.timeout
def time_out(do: Action, c: Process) -> None:
    """The controller takes a request for failed."""
    do.remove(awaits, c)


# ---- ReplicaSets and kubelets


@surge.action
def observe_size(do: Action, o: ReplicaSet, n: Integer) -> None:
    """The ReplicaSet controller observes a size, which may be outdated."""
    do.assign(observed, (o,), n)
    do.set(reduced, lambda q: reduced(q) | ((q == o) & (n < observed(o))))


@surge.action
def create_pod(do: Action, p: Pod) -> None:
    """A ReplicaSet creates a pod. The specification replica_set says how many it creates if it misses some."""
    do.assume(COUNTED_PODS, n_active(owner(p)) < observed(owner(p)), "too_few_pods")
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
def report(do: Action, o: ReplicaSet, n: Integer) -> None:
    """A ReplicaSet writes a number of available pods to its status, which may be outdated."""
    do.assign(reported, (o,), n)


# An API server checks this on the version that it has read.
surge.assume_guards("become_available.is_active")
environment.close()
