"""A Deployment's rolling update: it never makes more pods unavailable than it may.

For any number of pods. `replicas - maxUnavailable` pods are needed: each of them is a place that one available pod keeps. The
Deployment only says that a ReplicaSet shall have one pod less; the ReplicaSet chooses which. So the Deployment may say that
when more pods are available than are needed or may still be deleted. If another pod than expected is deleted, the two exchange
their places.

Pods that fail by themselves are excused. The upper bound, maxSurge, is in rolling_update.py.
"""

from __future__ import annotations

from kubeproof.models.control_plane import ONE_WRITER
from kubeproof.models.logic import Action, Element, Formula, Specification, View, exists, forall, ite
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Place(Element):
    """A pod that is needed, or one that may be deleted."""


availability = Specification(
    "availability",
    "During a rolling update enough pods stay available.",
    (Pod, Place),
    universes=({"pod": 2, "place": 2}, {"pod": 3, "place": 3}),
)

STATUS = "the Deployment observes which pods are available; a failure that it has not observed yet counts as a later one"

needed = availability.relation("needed", Place, rigid=True, says="there are replicas - maxUnavailable of them")
condemned = availability.relation("condemned", Place, says="a ReplicaSet was reduced by one pod, and has not deleted it yet")
available = availability.relation("available", Pod)
excused = availability.relation("excused", Place, says="its pod has failed by itself, or there was none yet")
keeper = availability.function("keeper", Place, to=Pod, says="the available pod that fills the slot")

availability.init("nothing", forall(Pod, lambda p: ~available(p)) & forall(Place, lambda x: ~condemned(x) & excused(x)))


def counts(x: Place) -> Formula:
    return (needed(x) | condemned(x)) & ~excused(x)


def is_spare(p: Pod) -> Formula:
    """More pods are available than are needed or may still be deleted."""
    return available(p) & forall(Place, lambda x: counts(x) >> (keeper(x) != p))


@availability.action
def become_available(do: Action, p: Pod) -> None:
    """A pod is ready for minReadySeconds."""
    do.add(available, p)


@availability.action
def keep(do: Action, p: Pod, x: Place) -> None:
    """Nothing happens, but a spare pod fills a slot from now on whose pod had failed."""
    do.require(is_spare(p), "is_spare")
    do.remove(excused, x)
    do.assign(keeper, (x,), p)


@availability.action
def shrink(do: Action, p: Pod, x: Place) -> None:
    """The Deployment reduces the size of a ReplicaSet by one."""
    do.require(~needed(x) & ~condemned(x), "new_place")
    do.require(is_spare(p), "more_than_needed")
    do.add(condemned, x)
    do.remove(excused, x)
    do.assign(keeper, (x,), p)


@availability.action
def delete(do: Action, p: Pod, x: Place) -> None:
    """The ReplicaSet deletes a pod of its choice. The pod that was meant fills its slot from now on."""
    do.require(condemned(x), "was_reduced")
    do.remove(condemned, x)
    do.remove(available, p)
    do.set(excused, lambda y: excused(y) | (excused(x) & (keeper(y) == p)))
    do.set(keeper, lambda y: ite(keeper(y) == p, keeper(x), keeper(y)))


@availability.action
def fail(do: Action, p: Pod) -> None:
    """A pod becomes unavailable by itself."""
    do.remove(available, p)
    do.set(excused, lambda x: excused(x) | (keeper(x) == p))


@availability.invariant
def needed_are_not_condemned(x: Place) -> Formula:
    return condemned(x) >> ~needed(x)


@availability.invariant(source="Deployment, maxUnavailable", assumes=(ONE_WRITER, STATUS))
def enough_are_available(x: Place, y: Place) -> Formula:
    """At least replicas - maxUnavailable pods are available, without those that have failed by themselves."""
    return counts(x) >> (available(keeper(x)) & ((counts(y) & (keeper(x) == keeper(y))) >> (x == y)))


# ---- pictures


@availability.picture(Place)
def draw(view: View, x: object) -> str:
    """`needed, kept by p1`."""
    marks = {"needed": needed, "condemned": condemned}
    kept = "excused" if view.holds(excused, x) else f"kept by {view.value(keeper, x)}"
    return ", ".join([*(word for word, relation in marks.items() if view.holds(relation, x)), kept])


@availability.picture(Pod)
def draw_pod(view: View, p: object) -> str:
    return "available" if view.holds(available, p) else "unavailable"


# ---- witnesses and mutants

two = {"pod": 2, "place": 2}
one_needed = exists(Place, needed) & ~forall(Place, needed)
ready: Steps = (("become_available", {"p": 0}), ("keep", {"p": 0}))

availability.sometimes(
    "another_pod_is_deleted",
    "A second pod is available. The ReplicaSet deletes the first one, and the second fills its slot.",
    Script((*ready, ("become_available", {"p": 1}), ("shrink", {"p": 1}), ("delete", {"p": 0})), two, one_needed),
    exists(Pod, available) & exists(Place, lambda x: needed(x) & ~excused(x)),
)
availability.mutant(
    "reductions_are_not_counted",
    "The Deployment counts available pods, without those that a ReplicaSet will still delete.",
    breaks="enough_are_available",
    without=["shrink.more_than_needed"],
    script=Script((*ready, ("shrink", {"p": 0}), ("delete", {"p": 0})), two, one_needed),
)
