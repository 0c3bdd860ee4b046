"""A Deployment's rolling update, as Kubernetes does it: the sizes of its ReplicaSets add up to at most replicas + maxSurge.

For any number of ReplicaSets, updates and changes of `replicas`. Each unit of the limit is a place, and a ReplicaSet's size is
the number of its places. The controller adds up the sizes in its cache, which has its own writes before it acts again.

This bounds the sizes, not the pods: rolling_update.py shows what a controller would have to wait for to bound those.
"""

from __future__ import annotations

from kubeproof.models.control_plane import ONE_WRITER
from kubeproof.models.logic import Action, Element, Formula, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script


class ReplicaSet(Element):
    """A ReplicaSet of the Deployment."""


class Place(Element):
    """One unit of replicas + maxSurge."""


surge = Specification(
    "surge",
    "The ReplicaSets of a Deployment together are no larger than replicas and surge.",
    (ReplicaSet, Place),
    universes=({"replicaset": 2, "place": 1}, {"replicaset": 2, "place": 2}),
)

allowed = surge.relation("allowed", Place, says="there are replicas + maxSurge of them")
given = surge.relation("given", ReplicaSet, Place, says="the spec.replicas of a ReplicaSet count its slots")
cached = surge.relation("cached", ReplicaSet, Place, says="the sizes in the controller's cache")
awaits = surge.relation("awaits", says="the controller has enlarged a ReplicaSet, and has not observed that yet")

surge.init("nothing", forall(ReplicaSet, Place, lambda o, x: ~allowed(x) & ~given(o, x) & ~cached(o, x)) & ~awaits())


@surge.action
def raise_limit(do: Action, x: Place) -> None:
    """A user raises replicas or maxSurge by one."""
    do.add(allowed, x)


@surge.action
def lower_limit(do: Action, x: Place) -> None:
    """A lower limit takes effect, once the controller has observed it and has reduced its ReplicaSets."""
    do.require(forall(ReplicaSet, lambda o: ~given(o, x)), "sizes_are_reduced")
    do.remove(allowed, x)


@surge.action
def observe(do: Action) -> None:
    """The controller's cache gets the present sizes, by its watch or by the consistent list of a new leader."""
    do.set(cached, lambda o, x: given(o, x))
    do.remove(awaits)


@surge.action
def grow(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller enlarges a ReplicaSet by one, or creates it with one replica."""
    do.require(~awaits(), "own_write_is_observed")
    do.require(allowed(x), "within_limit")
    do.require(forall(ReplicaSet, lambda q: ~cached(q, x)), "all_sizes_are_counted")
    do.add(given, o, x)
    do.add(awaits)


@surge.action
def shrink(do: Action, o: ReplicaSet, x: Place) -> None:
    """The controller reduces a ReplicaSet by one, or deletes it."""
    do.remove(given, o, x)


@surge.invariant
def cache_has_all_sizes(o: ReplicaSet, x: Place) -> Formula:
    return (given(o, x) & ~awaits()) >> cached(o, x)


@surge.invariant(source="Deployment, maxSurge", assumes=(ONE_WRITER,))
def surge_is_kept(o: ReplicaSet, q: ReplicaSet, x: Place) -> Formula:
    """The sizes of all ReplicaSets together are at most replicas + maxSurge."""
    return given(o, x) >> (allowed(x) & (given(q, x) >> (o == q)))


@surge.picture(ReplicaSet)
def draw(view: View, o: object) -> str:
    """`size 1, cached as 0`."""
    return f"size {len(view.those(given, o))}, cached as {len(view.those(cached, o))}"


one = {"replicaset": 2, "place": 1}
old, new = ("grow", {"o": 0}), ("grow", {"o": 1})

surge.sometimes(
    "place_is_handed_over",
    "The old ReplicaSet releases its slot, and the new one gets it.",
    Script(("raise_limit", old, ("shrink", {"o": 0}), "observe", new), one),
    exists(ReplicaSet, Place, given),
)
surge.mutant(
    "old_sizes_are_not_counted",
    "The controller compares only the new ReplicaSet with the limit.",
    breaks="surge_is_kept",
    without=["grow.all_sizes_are_counted"],
    script=Script(("raise_limit", old, "observe", new), one),
)
surge.mutant(
    "stale_cache",
    "The template changes again before the controller has observed its last ReplicaSet, and two get the same slot.",
    breaks="surge_is_kept",
    without=["grow.own_write_is_observed"],
    script=Script(("raise_limit", old, new), one),
)
