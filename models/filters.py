"""The scheduler's filters: node selection, taints, host ports, and anti-affinity in any topology.

For any number of pods, nodes, taints and topology keys. The filters compare a pod with the pods that the scheduler counts, which
include those that it has assumed. scheduling/ has the schedulers themselves, and the filter for resources. It shows when these
pods are all that may be bound. Without that hypothesis a decision may miss any pod here, and a binding may arrive at any time,
which covers any number of schedulers.
"""

from collections.abc import Callable

from kubeproof.models.hypotheses import DEFAULT_FILTERS, FINAL_PHASES, FIXED_LABELS, NAMESPACES_CACHED, SCHEDULED_PODS
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class Node(Element):
    """A node with its labels and taints. After they change, it counts as another node."""


class Taint(Element):
    """A taint with the effect NoSchedule or NoExecute, or a cordon."""


class Key(Element):
    """A topology key, such as that of zones."""


filters = Specification(
    "filters",
    "The scheduler binds a pod only to a node that it selects and whose taints it tolerates, and away from pods that conflict"
    " with its host ports or anti-affinity.",
    (Pod, Node, Taint, Key),
    universes=({"pod": 2, "node": 1, "taint": 1, "key": 1}, {"pod": 2, "node": 2, "taint": 1, "key": 1}),
    release=Release(
        "Kubernetes",
        unmet=(
            (
                "The scheduler does not always count all pods: a former leader can still bind, a binding without a response "
                "counts as failed, and a list can come from an API server that lags."
            ),
            (
                "The scheduler decides by its cached node. A label or a taint can change before the binding, and a pod that"
                " sets its own nodeName skips all filters."
            ),
            "If two pods of a node have the same host port, the scheduler considers the port free when one of them is deleted.",
        ),
    ),
    hypotheses=(SCHEDULED_PODS, DEFAULT_FILTERS),
)

COUNTED = Hypothesis(
    "all_pods_counted",
    "only one scheduler is active at a time, and it forgets no pod that is bound or whose binding may still be applied",
    unmet=True,
    like=("scheduling.all_are_counted",),
)

selects = filters.relation(
    "selects", Pod, Node, rigid=True, says="the pod's node selector and required node affinity match the node"
)
tainted = filters.relation("tainted", Node, Taint, rigid=True, says="the node has the taint")
tolerates = filters.relation("tolerates", Pod, Taint, rigid=True, says="the pod tolerates the taint")
same_port = filters.relation(
    "same_port", Pod, Pod, rigid=True, says="their containers or sidecars want the same host port, protocol and address"
)
repels = filters.relation("repels", Pod, Pod, Key, rigid=True, says="the first pod's anti-affinity has a term for the second")
by_namespace = filters.relation(
    "by_namespace", Pod, Pod, rigid=True, says="their anti-affinity depends on the labels of a namespace"
)
near = filters.relation("near", Node, Node, Key, rigid=True, says="the nodes have the same value of the key")
same_machine = filters.relation(
    "same_machine", Node, Node, rigid=True, says="they are one node, perhaps before and after a change"
)
filters.axiom(
    "machines",
    forall(Node, Node, lambda n, m: same_machine(n, n) & (same_machine(n, m) >> same_machine(m, n))),
    "a node is the same machine as itself, and the relation holds both ways",
)
filters.axiom("ports_are_mutual", forall(Pod, lambda p, q: same_port(p, q) >> same_port(q, p)), "the relation holds both ways")
filters.axiom(
    "near_both", forall(Node, Node, Key, lambda n, m, k: near(n, m, k) >> near(m, n, k)), "the relation holds both ways"
)

counts = filters.relation("counts", Pod, Node, says="the scheduler's cache has the pod on the node, assumed or bound")
sent = filters.relation("sent", Pod, Node, says="a binding was sent, and may be applied at any later time")
bound = filters.relation("bound", Pod, Node, says="the pod occupies the node")

filters.init("nothing", forall(Pod, Node, lambda p, n: ~counts(p, n) & ~sent(p, n) & ~bound(p, n)))


@filters.action
def assume(do: Action, p: Pod, n: Node) -> None:
    """All filters accept a node for a pod, and the scheduler counts the pod there from now on."""

    def has_no_neighbour(conflicts: Callable[[Pod, Key], Formula]) -> Formula:
        return forall(Pod, Node, Key, lambda q, m, k: (counts(q, m) & near(n, m, k)) >> ~conflicts(q, k))

    do.require(selects(p, n), "node_affinity")
    do.require(forall(Taint, lambda t: tainted(n, t) >> tolerates(p, t)), "taint_toleration")
    do.require(forall(Pod, Node, lambda q, m: (counts(q, m) & same_machine(n, m)) >> ~same_port(p, q)), "node_ports")
    do.require(has_no_neighbour(lambda q, k: repels(p, q, k) & ~by_namespace(p, q)), "own_anti_affinity")
    do.require(has_no_neighbour(lambda q, k: repels(q, p, k) & ~by_namespace(p, q)), "their_anti_affinity")
    is_apart = has_no_neighbour(lambda q, k: (repels(p, q, k) | repels(q, p, k)) & by_namespace(p, q))
    do.assume(NAMESPACES_CACHED, is_apart, "namespaces_are_known")
    do.add(sent, p, n)
    do.add(counts, p, n)


@filters.action
def bind(do: Action, p: Pod, n: Node) -> None:
    """The API server applies the binding of an assumed pod."""
    do.assume(COUNTED, counts(p, n), "is_assumed")
    do.require(sent(p, n), "was_sent")
    do.add(bound, p, n)


@filters.action
def remove(do: Action, p: Pod) -> None:
    """A pod terminates, or is removed. One that is only terminating still occupies its node."""
    do.remove(bound, p, ANY)


@filters.action
def forget(do: Action, p: Pod) -> None:
    """The scheduler observes that a pod is removed, or that its binding has failed."""
    do.assume(COUNTED, forall(Node, lambda n: ~bound(p, n)), "is_not_bound")
    do.remove(counts, p, ANY)


@filters.invariant(assumes=[COUNTED])
def bound_are_counted(p: Pod, n: Node) -> Formula:
    return bound(p, n) >> counts(p, n)


@filters.invariant
def counted_are_accepted(p: Pod, n: Node, t: Taint) -> Formula:
    return (sent(p, n) | bound(p, n)) >> (selects(p, n) & (tainted(n, t) >> tolerates(p, t)))


@filters.invariant
def counted_ports_differ(p: Pod, q: Pod, n: Node, m: Node) -> Formula:
    return (counts(p, n) & counts(q, m) & (p != q)) >> ~(same_port(p, q) & same_machine(n, m))


@filters.invariant(assumes=[NAMESPACES_CACHED])
def counted_are_apart(p: Pod, q: Pod, n: Node, m: Node, k: Key) -> Formula:
    return (counts(p, n) & counts(q, m) & (p != q)) >> ~(repels(p, q, k) & near(n, m, k))


@filters.corollary(using=("counted_are_accepted",), source="NodeAffinity, TaintToleration, NodeUnschedulable")
def nodes_are_acceptable(p: Pod, n: Node, t: Taint) -> Formula:
    """A pod is bound only to a node that it selects, and whose NoSchedule and NoExecute taints it tolerates. The labels and
    taints are those that the scheduler observed before the binding."""
    return bound(p, n) >> (selects(p, n) & (tainted(n, t) >> tolerates(p, t)))


@filters.corollary(using=("bound_are_counted", "counted_ports_differ"), source="NodePorts", assumes=(COUNTED, FINAL_PHASES))
def ports_are_exclusive(p: Pod, q: Pod, n: Node, m: Node) -> Formula:
    """No two pods of a node have the same host port for the same protocol and address. Pods that have ended and plain init
    containers do not count."""
    return (bound(p, n) & bound(q, m) & same_machine(n, m) & (p != q)) >> ~same_port(p, q)


@filters.corollary(
    using=("bound_are_counted", "counted_are_apart"),
    source="InterPodAffinity",
    assumes=(COUNTED, FINAL_PHASES, FIXED_LABELS, NAMESPACES_CACHED),
)
def domains_are_exclusive(p: Pod, q: Pod, n: Node, m: Node, k: Key) -> Formula:
    """No pod shares a topology domain with a pod that its required anti-affinity matches, whichever of them came first. Pods that
    have ended do not count."""
    return (bound(p, n) & bound(q, m) & (p != q) & near(n, m, k)) >> ~repels(p, q, k)


@filters.picture(Pod)
def draw(view: View, p: object) -> str:
    """`on node1, counted on node1`."""
    return ", ".join([*(f"on {n}" for n in view.those(bound, p)), *(f"counted on {n}" for n in view.those(counts, p))])


one = {"pod": 2, "node": 1, "taint": 1, "key": 1}


def placing(pod: int) -> Steps:
    return ("assume", {"p": pod}), ("bind", {"p": pod})


filters.sometimes(
    "port_is_used_again",
    "A pod gets the host port of one that was removed.",
    Script((*placing(0), ("remove", {"p": 0}), ("forget", {"p": 0}), *placing(1)), one, forall(Pod, Pod, same_port)),
    exists(Pod, Node, bound),
)
filters.needs(
    COUNTED,
    "A former leader binds a pod that the present one does not count.",
    breaks="domains_are_exclusive",
    script=Script((("assume", {"p": 0}), ("forget", {"p": 0}), *placing(1), ("bind", {"p": 0})), one),
)
filters.needs(
    NAMESPACES_CACHED,
    "The scheduler lacks the labels of a namespace, so a namespaceSelector does not match its pod.",
    breaks="domains_are_exclusive",
    script=Script((*placing(0), *placing(1)), one),
)
filters.never(
    "taints_are_ignored",
    "A pod is bound to a node whose taint it does not tolerate.",
    breaks="nodes_are_acceptable",
    without=["assume.taint_toleration"],
    script=Script(placing(0), one, forall(Pod, Node, Taint, lambda p, n, t: tainted(n, t) & ~tolerates(p, t))),
)
filters.never(
    "only_own_terms",
    "The scheduler checks the anti-affinity of the new pod, but not that of the pods that are there.",
    breaks="domains_are_exclusive",
    without=["assume.their_anti_affinity"],
    script=Script(
        (*placing(0), *placing(1)),
        one,
        forall(Node, Node, Key, near) & exists(Pod, Pod, Key, lambda p, q, k: (p != q) & repels(p, q, k)),
    ),
)
filters.never(
    "terminating_pods_are_forgotten",
    "The scheduler no longer counts a pod whose containers still listen on their port.",
    breaks="ports_are_exclusive",
    without=["forget.is_not_bound"],
    script=Script((*placing(0), ("forget", {"p": 0}), *placing(1)), one, forall(Pod, Pod, same_port)),
)
filters.never(
    "port_after_a_new_label",
    "A node gets a new label, and then a second pod with the same host port.",
    breaks="ports_are_exclusive",
    without=["assume.node_ports"],
    script=Script(
        (("assume", {"p": 0, "n": 0}), "bind", ("assume", {"p": 1, "n": 1}), ("bind", {"p": 1})),
        {**one, "node": 2},
        forall(Pod, Pod, same_port) & forall(Node, Node, same_machine),
    ),
)
filters.never(
    "affinity_is_ignored",
    "A pod is bound to a node that it does not select.",
    breaks="nodes_are_acceptable",
    without=["assume.node_affinity"],
    script=Script(placing(0), one, forall(Pod, Node, lambda p, n: ~selects(p, n))),
)
