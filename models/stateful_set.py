"""A StatefulSet: one pod for each ordinal, with any number of controllers, however stale they are.

A pod's name is its ordinal, and the API server rejects a name that is in use. So creating pods needs neither counting nor an
election. Deletions need a UID, or else a late one hits the pod that has replaced a failed one.
"""

from __future__ import annotations

from kubeproof.models.logic import Action, Element, Formula, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script


class Pod(Element):
    """A pod, by its UID."""


class Ordinal(Element):
    """The number in a pod's name."""


stateful_set = Specification(
    "stateful_set",
    "There is one pod for each ordinal, and controllers delete no healthy pod.",
    (Pod, Ordinal),
    universes=({"pod": 2, "ordinal": 1}, {"pod": 3, "ordinal": 2}),
)

ordinal = stateful_set.function("ordinal", Pod, to=Ordinal, rigid=True)
present = stateful_set.relation("present", Pod)
failed = stateful_set.relation("failed", Pod)
condemned = stateful_set.relation("condemned", Pod, says="a controller has sent its deletion, which may be applied late or twice")
deleted = stateful_set.relation("deleted", Pod, ghost=True, says="a controller's deletion has removed it")

stateful_set.init("nothing", forall(Pod, lambda p: ~present(p) & ~failed(p) & ~condemned(p) & ~deleted(p)))


@stateful_set.action
def create(do: Action, p: Pod) -> None:
    """Any controller creates a pod, whatever its cache contains."""
    do.require(~failed(p) & ~deleted(p), "new_pod")
    do.require(forall(Pod, lambda q: present(q) >> (ordinal(q) != ordinal(p))), "name_is_free")
    do.add(present, p)


@stateful_set.action
def fail(do: Action, p: Pod) -> None:
    """A pod fails permanently."""
    do.add(failed, p)


@stateful_set.action
def condemn(do: Action, p: Pod) -> None:
    """Any controller observes that a pod has failed, and sends its deletion."""
    do.require(failed(p), "has_failed")
    do.add(condemned, p)


@stateful_set.action
def delete(do: Action, p: Pod, q: Pod) -> None:
    """The API server applies the deletion of pod q, and finds pod p under that name."""
    do.require(present(p) & condemned(q) & (ordinal(p) == ordinal(q)), "name")
    do.require(p == q, "uid_precondition")
    do.remove(present, p)
    do.add(deleted, p)


@stateful_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.remove(present, p)


@stateful_set.invariant
def condemned_have_failed(p: Pod) -> Formula:
    return condemned(p) >> failed(p)


@stateful_set.invariant(source="StatefulSet, at most one pod with a given identity")
def one_pod_per_ordinal(p: Pod, q: Pod) -> Formula:
    """The store has at most one pod of an ordinal."""
    return (present(p) & present(q) & (ordinal(p) == ordinal(q))) >> (p == q)


@stateful_set.invariant(
    source="kubernetes#29522", assumes=("deletions name the UID of the pod; the taint eviction controller omits it",)
)
def only_failed_are_deleted(p: Pod) -> Formula:
    """Controllers delete no healthy pod."""
    return deleted(p) >> failed(p)


stateful_set.needs_not("create.new_pod", "a UID is never used again")


@stateful_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`o1, exists, failed`."""
    marks = {"exists": present, "failed": failed, "deletion sent": condemned, "deleted": deleted}
    return ", ".join([str(view.value(ordinal, p)), *(word for word, relation in marks.items() if view.holds(relation, p))])


one = {"pod": 2, "ordinal": 1}

stateful_set.sometimes(
    "pod_is_replaced",
    "A failed pod is replaced.",
    Script(("create", "fail", "condemn", "delete", "create"), one),
    exists(Pod, present),
)
stateful_set.mutant(
    "name_is_not_checked",
    "Two controllers create the same ordinal, and the API server accepts both.",
    breaks="one_pod_per_ordinal",
    without=["create.name_is_free"],
    script=Script(("create", "create"), one),
)
stateful_set.mutant(
    "kubernetes_29522",
    "The deletion of a failed pod is applied twice, without its UID. The second time it hits the new pod.",
    breaks="only_failed_are_deleted",
    without=["delete.uid_precondition"],
    script=Script(("create", "fail", "condemn", "delete", "create", "delete"), one),
)
