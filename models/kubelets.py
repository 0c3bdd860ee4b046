"""Kubelets: at most one pod of an identity runs, as long as a deletion waits for the kubelet.

For any number of pods and nodes, with kubelets that restart or cannot be reached. A pod of a StatefulSet has an identity, which
its replacement gets as well. The API server keeps the pod until its kubelet has confirmed that all containers have stopped;
only then is the name free. A forced deletion does not wait: two pods of one identity can run. See stateful_set for the
names.

A kubelet that restarts loses its memory, but its containers run on. It must not start pods from a list that is older than what
it has confirmed.
"""

from kubeproof.models.hypotheses import UNDISTURBED_REMOVALS
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Identity(Element):
    """The name of a StatefulSet's pod, with its storage and address."""


class Kubelet(Element):
    """The kubelet of a node."""


kubelets = Specification(
    "kubelets",
    "At most one pod with a given name, such as db-0 of a StatefulSet, runs at a time, if deletions wait for the kubelet.",
    (Pod, Identity, Kubelet),
    universes=({"pod": 2, "identity": 1, "kubelet": 2}, {"pod": 3, "identity": 2, "kubelet": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            (
                "Deletions do not always wait for the kubelet. Users force them, and so does the pod garbage collector for "
                "nodes that are deleted or out of service."
            ),
            (
                "A kubelet that restarts can get its list from an API server that lags, and start a removed pod again "
                "(kubernetes#59848)."
            ),
            "An API server that has decided to remove an unbound pod does so even if the pod is bound meanwhile.",
            "After etcd is restored from a backup, a pod can run twice.",
        ),
    ),
)

FORCE = Hypothesis(
    "no_forced_deletion",
    "no pod is deleted with a grace period of 0, whether set in the pod or in the request, before its containers have stopped",
    unmet=True,
)
PHASES = Hypothesis(
    "phases_of_kubelets",
    "a pod gets the phase Succeeded or Failed only when its containers have stopped; the deletion of such a pod does not wait"
    " for the kubelet",
    unmet=True,
)
CURRENT_LISTS = Hypothesis(
    "kubelet_lists_are_current",
    "when a kubelet lists its pods, it gets none that is already removed",
    unmet=True,
)
NO_MIRRORS = Hypothesis("no_static_pods", "no pod is the mirror of a static pod, whose containers outlive its deletion")
NODE_NAMES = Hypothesis("unique_node_names", "no two machines run a kubelet under the same node name")

# ---- the store

identity = kubelets.function("identity", Pod, to=Identity, rigid=True, says="the pod's name")
created = kubelets.relation("created", Pod, says="the pod was created, and may have been removed since")
removed = kubelets.relation("removed", Pod, says="the pod was removed")
bound = kubelets.relation("bound", Pod, Kubelet, says="the pod was bound to the kubelet's node")
deleting = kubelets.relation("deleting", Pod, says="the pod has a deletionTimestamp")

# ---- kubelets

sees = kubelets.relation("sees", Kubelet, Pod, says="the kubelet's cache contains the pod")
stopped = kubelets.relation("stopped", Kubelet, Pod, says="the kubelet remembers that it has stopped the containers permanently")
runs = kubelets.relation("runs", Kubelet, Pod, says="containers of the pod run on the node")

kubelets.init("store", forall(Pod, Kubelet, lambda p, k: ~created(p) & ~removed(p) & ~deleting(p) & ~bound(p, k)))
kubelets.init("nodes", forall(Kubelet, Pod, lambda k, p: ~sees(k, p) & ~stopped(k, p) & ~runs(k, p)))


def present(p: Pod) -> Formula:
    return created(p) & ~removed(p)


# ---- the API server


@kubelets.action
def create(do: Action, p: Pod) -> None:
    """A pod is created under a name that is free."""
    do.require(~created(p), "new_pod")
    do.require(forall(Pod, lambda q: present(q) >> (identity(q) != identity(p))), "name_is_free")
    do.add(created, p)


@kubelets.action
def bind(do: Action, p: Pod, k: Kubelet) -> None:
    """A pod is bound to a node."""
    do.require(present(p) & ~deleting(p), "exists")
    do.require(forall(Kubelet, lambda j: ~bound(p, j)), "not_bound")
    do.add(bound, p, k)


@kubelets.action
def delete(do: Action, p: Pod) -> None:
    """A deletion sets the deletionTimestamp of a pod."""
    do.require(present(p), "exists")
    do.add(deleting, p)


@kubelets.action
def remove_unbound(do: Action, p: Pod) -> None:
    """A pod that is not bound is removed immediately."""
    do.require(forall(Kubelet, lambda k: ~bound(p, k)), "not_bound")
    do.require(present(p), "exists")
    do.add(removed, p)


@kubelets.action
def confirm(do: Action, k: Kubelet, p: Pod) -> None:
    """The kubelet has stopped the containers of a deleted pod, and removes it."""
    do.require(present(p) & deleting(p) & bound(p, k), "deleting")
    do.require(stopped(k, p), "containers_have_stopped")
    do.add(removed, p)


@kubelets.action
def force_delete(do: Action, p: Pod) -> None:
    """A pod is deleted with a grace period of 0, without its kubelet."""
    do.violate(FORCE)
    do.add(removed, p)


@kubelets.action
def remove_misreported(do: Action, p: Pod) -> None:
    """Another client than its kubelet has given a pod the phase Failed or Succeeded, so a deletion removes it at once."""
    do.violate(PHASES)
    do.add(removed, p)


@kubelets.action
def remove_late(do: Action, p: Pod) -> None:
    """An API server removes a pod that was written after its decision to do so, for instance by a binding."""
    do.violate(UNDISTURBED_REMOVALS)
    do.add(removed, p)


# ---- kubelets


@kubelets.action
def observe(do: Action, k: Kubelet, p: Pod) -> None:
    """The kubelet observes a pod that is bound to its node, in a list or a watch."""
    do.require(bound(p, k), "bound")
    do.assume(CURRENT_LISTS, ~removed(p), "exists")
    do.add(sees, k, p)


@kubelets.action
def run(do: Action, k: Kubelet, p: Pod) -> None:
    """The kubelet starts the containers of a pod."""
    do.require(sees(k, p), "sees_pod")
    do.require(~stopped(k, p), "not_stopped")
    do.add(runs, k, p)


@kubelets.action
def stop(do: Action, k: Kubelet, p: Pod) -> None:
    """The kubelet stops the containers of a pod permanently, because it is deleted or has terminated."""
    do.remove(runs, k, p)
    do.add(stopped, k, p)


@kubelets.action
def restart(do: Action, k: Kubelet) -> None:
    """The kubelet restarts. Its containers run on, and it lists its pods anew."""
    do.remove(sees, k, ANY)
    do.remove(stopped, k, ANY)


@kubelets.action
def reboot(do: Action, k: Kubelet) -> None:
    """The node restarts, and all containers end."""
    do.remove(runs, k, ANY)
    do.remove(sees, k, ANY)
    do.remove(stopped, k, ANY)


# An API server checks these on the version that it has read.
kubelets.assume_guards("create.name_is_free", "bind.exists", "bind.not_bound", "delete.exists", "remove_unbound.exists")
kubelets.assume_guards("remove_unbound.not_bound", "confirm.deleting")

# ---- invariants


@kubelets.invariant
def store_is_consistent(p: Pod, k: Kubelet, j: Kubelet) -> Formula:
    """A pod is created before it is bound, and is bound once."""
    return (bound(p, k) >> created(p)) & ((bound(p, k) & bound(p, j)) >> (k == j))


@kubelets.invariant
def names_are_unique(p: Pod, q: Pod) -> Formula:
    return (present(p) & present(q) & (identity(p) == identity(q))) >> (p == q)


@kubelets.invariant
def stopped_do_not_run(k: Kubelet, p: Pod) -> Formula:
    return (stopped(k, p) >> ~runs(k, p)) & ((sees(k, p) | runs(k, p)) >> bound(p, k))


@kubelets.invariant(assumes=(FORCE, PHASES, UNDISTURBED_REMOVALS, CURRENT_LISTS))
def removed_never_run(k: Kubelet, p: Pod) -> Formula:
    """The containers of a removed pod have stopped, and no kubelet starts them again."""
    return (removed(p) & bound(p, k)) >> (~runs(k, p) & (sees(k, p) >> stopped(k, p)))


# ---- promised properties


@kubelets.corollary(
    using=["store_is_consistent", "names_are_unique", "stopped_do_not_run", "removed_never_run"],
    source="StatefulSet, at most one pod with a given identity; kubernetes#59848",
    assumes=(FORCE, PHASES, UNDISTURBED_REMOVALS, CURRENT_LISTS, NODE_NAMES, NO_MIRRORS),
)
def one_running_pod_per_identity(k: Kubelet, j: Kubelet, p: Pod, q: Pod) -> Formula:
    """At most one pod with a given name (its identity) runs at a time, and only on one node."""
    return (runs(k, p) & runs(j, q) & (identity(p) == identity(q))) >> ((p == q) & (k == j))


kubelets.needs_not("create.new_pod", "a UID is never used again")
kubelets.needs_not("remove_unbound.exists", "a pod without a node does not run")
kubelets.needs_not("delete.exists", "the deletion of a removed pod has no effect")

# ---- pictures


@kubelets.picture(Pod)
def draw(view: View, p: object) -> str:
    """`exists, on k1, runs on k1`."""
    marks = {"deleted": deleting, "removed": removed}
    state = [word for word, relation in marks.items() if view.holds(relation, p)] or ["exists"]
    where = [*(f"on {k}" for k in view.those(bound, p)), *(f"runs on {k}" for k in view.all(Kubelet) if view.holds(runs, k, p))]
    return ", ".join([str(view.value(identity, p)), *state, *where]) if view.holds(created, p) else ""


# ---- witnesses and mutants

one = {"pod": 2, "identity": 1, "kubelet": 2}
"""One identity, and two nodes."""


def begin(p: int, k: int) -> Steps:
    return ("create", {"p": p}), ("bind", {"p": p, "k": k}), ("observe", {"k": k, "p": p}), ("run", {"k": k, "p": p})


kubelets.sometimes(
    "pod_moves",
    "A pod is deleted, and its replacement runs on another node.",
    Script((*begin(0, 0), "delete", "stop", "confirm", *begin(1, 1)), one),
    exists(Kubelet, Pod, lambda k, p: runs(k, p)) & exists(Pod, removed),
)
kubelets.needs(
    FORCE,
    "A user forces the deletion of a pod whose node cannot be reached. The replacement runs at the same time.",
    breaks=("one_running_pod_per_identity",),
    script=Script((*begin(0, 0), "force_delete", *begin(1, 1)), one),
    name="forced_deletion",
)
kubelets.needs(
    PHASES,
    "A client marks a running pod as failed. It is deleted, and its replacement runs at the same time.",
    breaks=("one_running_pod_per_identity",),
    script=Script((*begin(0, 0), "remove_misreported", *begin(1, 1)), one),
)
kubelets.needs(
    UNDISTURBED_REMOVALS,
    "A pod is bound and starts while an API server removes it as unbound. Its replacement runs at the same time.",
    breaks=("one_running_pod_per_identity",),
    script=Script((*begin(0, 0), "remove_late", *begin(1, 1)), one),
)
kubelets.never(
    "kubernetes_59848",
    "A kubelet restarts, lists from a server that lags, and starts a removed pod again.",
    breaks="one_running_pod_per_identity",
    without=["observe.exists"],
    script=Script(
        (
            *begin(0, 0),
            "delete",
            "stop",
            "confirm",
            *begin(1, 1),
            ("restart", {"k": 0}),
            ("observe", {"k": 0}),
            ("run", {"k": 0}),
        ),
        one,
    ),
)
kubelets.never(
    "confirmed_while_running",
    "A deleted pod is removed while its containers run, and its replacement starts on another node.",
    breaks="one_running_pod_per_identity",
    without=["confirm.containers_have_stopped"],
    script=Script((*begin(0, 0), "delete", "confirm", *begin(1, 1)), one),
)
kubelets.never(
    "replacement_on_same_node",
    "A deleted pod is removed while its containers run, and its replacement starts on the same node.",
    breaks="one_running_pod_per_identity",
    without=["confirm.containers_have_stopped"],
    script=Script((*begin(0, 0), "delete", "confirm", *begin(1, 0)), one),
)
kubelets.never(
    "pod_runs_on_two_nodes",
    "A pod is bound twice, and runs on both nodes.",
    breaks="one_running_pod_per_identity",
    without=["bind.not_bound"],
    script=Script((*begin(0, 0), *begin(0, 1)[1:]), one),
)
