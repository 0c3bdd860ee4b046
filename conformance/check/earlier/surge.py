"""The earlier vocabulary of `surge`, for stored traces only."""

from typing import Any

from kubeproof.models.logic import Action, Element, Formula, Specification, exists, forall, ite


class ReplicaSet(Element):
    """A ReplicaSet of the Deployment, and its template."""


class Place(Element):
    """A slot for one pod. There are replicas + maxSurge slots."""


class Replica(Element):
    """One of the replicas that the Deployment wants."""


class Pod(Element):
    """A pod, by its UID."""


surge = Specification("surge", "The earlier vocabulary of surge.", (ReplicaSet, Place, Replica, Pod))

latest = surge.function("latest", to=ReplicaSet, says="the ReplicaSet of the present template")
wanted = surge.relation("wanted", Replica, says="the Deployment wants this replica; their number is spec.replicas")
needed = surge.relation("needed", Replica, says="this replica must stay available; their number is replicas - maxUnavailable")
allowed = surge.relation("allowed", Place, says="this slot may be used; their number is replicas + maxSurge")
changing = surge.relation("changing", says="the controller may still act on an earlier version, or scale proportionally")

given = surge.relation(
    "given", ReplicaSet, Place, says="the ReplicaSet has this slot; the number of its slots is its spec.replicas"
)
observed = surge.relation("observed", ReplicaSet, Place, says="the sizes in the cache of the ReplicaSet controller")
owner = surge.function("owner", Pod, to=ReplicaSet, rigid=True, says="the pod's ReplicaSet")
active = surge.relation("active", Pod, says="it exists, has not ended, and is not terminating")
available = surge.relation("available", Pod, says="the pod is available")
reported = surge.relation("reported", Pod, says="the status of its ReplicaSet counts it as available")
reduced = surge.relation("reduced", ReplicaSet, ghost=True, says="it has observed a reduction since it last created a pod")

runs = surge.relation("runs", says="there is a leader")
queued = surge.relation("queued", says="the Deployment is in the leader's work queue")
cached = surge.relation("cached", ReplicaSet, Place, says="the sizes in the controller's cache")
counted = surge.relation("counted", Pod, says="the cached status of its ReplicaSet counts it as available")
awaits = surge.relation("awaits", says="the controller has resized a ReplicaSet, and has not observed that yet")

surge.finite(ReplicaSet, Place, Replica)
surge.in_use(Pod, lambda p: active(p) | reported(p) | counted(p))
replicas = surge.size("replicas", Replica, lambda r: wanted(r))
n_needed = surge.size("n_needed", Replica, lambda r: needed(r))
limit = surge.size("limit", Place, lambda x: allowed(x))
total = surge.size("total", Place, lambda x: exists(ReplicaSet, lambda o: given(o, x)))
size = surge.size("size", ReplicaSet, Place, lambda o, x: given(o, x))
n_observed = surge.size("n_observed", ReplicaSet, Place, lambda o, x: observed(o, x))
n_active = surge.size("n_active", ReplicaSet, Pod, lambda o, p: active(p) & (owner(p) == o))
n_counted = surge.size("n_counted", ReplicaSet, Pod, lambda o, p: counted(p) & (owner(p) == o))

surge.init("no_replicas", forall(Replica, lambda r: ~wanted(r) & ~needed(r)))
surge.init("no_sizes", forall(ReplicaSet, Place, lambda o, x: ~allowed(x) & ~given(o, x) & ~observed(o, x) & ~cached(o, x)))
surge.init("no_pods", forall(Pod, lambda p: ~active(p) & ~available(p) & ~reported(p) & ~counted(p)))
surge.init("no_writes", ~awaits() & forall(ReplicaSet, lambda o: ~reduced(o)))


def is_free(x: Any) -> Formula:
    return allowed(x) & forall(ReplicaSet, lambda o: ~cached(o, x))


def has_spare(minimum: Any) -> Formula:
    """Old ReplicaSets can shrink, if their pods count as available (rolling.go, maxScaledDown)."""
    return minimum + size(latest()) < total() + n_counted(latest())


def find_minimum() -> Any:
    """If maxSurge and maxUnavailable are both 0, one pod may be unavailable (ResolveFenceposts)."""
    return ite(n_needed() < limit(), n_needed(), n_needed() - 1)


def must_shrink(o: Any, spare: Formula) -> Formula:
    return ite(o == latest(), replicas() < size(o), spare)


def has_work(spare: Formula) -> Formula:
    """A sync would resize a ReplicaSet. Unless the controller awaits a write, the cached sizes are the stored ones."""
    must_grow = (size(latest()) < replicas()) & exists(Place, is_free)
    return ~awaits() & (must_grow | exists(ReplicaSet, Place, lambda o, x: given(o, x) & must_shrink(o, spare)))


SPARE = has_spare(find_minimum())


def note_change(do: Action) -> None:
    do.add(changing)
    do.add(queued)


def cache_replica_sets(do: Action) -> None:
    do.set(cached, given)
    do.set(counted, reported)
    do.remove(awaits)
    do.add(queued)


@surge.action
def roll_over(do: Action, o: ReplicaSet) -> None:
    """A user changes the template, or rolls it back."""
    do.assign(latest, (), o)
    note_change(do)


@surge.action
def scale_up(do: Action, r: Replica) -> None:
    """A user raises replicas by one."""
    do.add(wanted, r)
    note_change(do)


@surge.action
def scale_down(do: Action, r: Replica) -> None:
    """A user lowers replicas by one."""
    do.remove(wanted, r)
    note_change(do)


@surge.action
def raise_minimum(do: Action, r: Replica) -> None:
    """One more pod has to stay available."""
    do.add(needed, r)
    note_change(do)


@surge.action
def lower_minimum(do: Action, r: Replica) -> None:
    """One pod less has to stay available."""
    do.remove(needed, r)
    note_change(do)


@surge.action
def raise_limit(do: Action, x: Place) -> None:
    """A user raises replicas + maxSurge by one."""
    do.add(allowed, x)
    note_change(do)


@surge.action
def lower_limit(do: Action, x: Place) -> None:
    """A lower limit takes effect, once the controller has observed it and has reduced its ReplicaSets."""
    do.require(forall(ReplicaSet, lambda o: ~given(o, x)), "sizes_are_reduced")
    do.remove(allowed, x)
    do.add(queued)


@surge.action
def pause(do: Action) -> None:
    """A user pauses the rollout, or changes another field."""
    note_change(do)


@surge.action
def start(do: Action) -> None:
    """A new leader lists the ReplicaSets consistently, and queues the Deployment."""
    do.add(runs)
    cache_replica_sets(do)


@surge.action
def stop(do: Action) -> None:
    """The leader crashes, or loses its Lease."""
    do.remove(runs)
    do.remove(queued)


@surge.action
def observe(do: Action) -> None:
    """The informer delivers the present ReplicaSets, which queues the Deployment."""
    cache_replica_sets(do)


@surge.action
def catch_up(do: Action) -> None:
    """The controller has observed the latest Deployment, which is not paused, and has spread any change of replicas."""
    do.remove(changing)


@surge.action
def grow(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller enlarges a ReplicaSet by one, or creates it with one replica."""
    do.require(runs() & queued(), "syncs")
    do.require(~awaits(), "own_write_is_observed")
    do.require(allowed(x), "within_limit")
    do.require(forall(ReplicaSet, lambda q: ~cached(q, x)), "all_sizes_are_counted")
    do.require(changing() | ((o == latest()) & (size(o) < replicas())), "is_latest_and_too_small")
    do.add(given, o, x)
    do.add(awaits)


@surge.action
def shrink(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller reduces a ReplicaSet by one, or deletes it. The specification availability says how far it may go."""
    do.require(runs() & queued() & given(o, x), "syncs")
    do.require(changing() | (o != latest()) | (replicas() < size(o)), "is_old_or_too_large")
    do.remove(given, o, x)
    do.add(awaits)


@surge.action
def finish(do: Action) -> None:
    """A sync ends without a retry."""
    do.require(~has_work(SPARE), "nothing_to_do")
    do.remove(queued)


@surge.action
def observe_size(do: Action, o: ReplicaSet, x: Place) -> None:
    """The ReplicaSet controller observes that a size has changed by one."""
    do.set(observed, lambda q, y: ite((q == o) & (y == x), given(o, x), observed(q, y)))
    do.set(reduced, lambda q: reduced(q) | ((q == o) & observed(o, x) & ~given(o, x)))


@surge.action
def create_pod(do: Action, p: Pod) -> None:
    """A ReplicaSet has fewer pods than the size that it has observed, and creates one."""
    do.require(n_active(owner(p)) < n_observed(owner(p)), "too_few_pods")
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
def report(do: Action, o: ReplicaSet) -> None:
    """A ReplicaSet writes the number of its available pods to its status."""
    do.set(reported, lambda p: ite(owner(p) == o, available(p), reported(p)))


@surge.invariant(source="Deployment, maxSurge")
def surge_is_kept(o: ReplicaSet, q: ReplicaSet, x: Place) -> Formula:
    """The sizes of all ReplicaSets together are at most replicas + maxSurge. If you lower that limit, the new one applies once
    the ReplicaSets have shrunk to it."""
    return given(o, x) >> (allowed(x) & (given(q, x) >> (o == q)))


@surge.invariant(source="Deployment, maxSurge")
def pods_within_sizes(o: ReplicaSet) -> Formula:
    """A ReplicaSet has no more active pods than the size that its controller has observed, unless that size was reduced since it
    last created a pod."""
    return reduced(o) | (n_active(o) <= n_observed(o))
