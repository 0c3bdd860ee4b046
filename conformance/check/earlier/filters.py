"""The earlier vocabulary of `filters`, for stored traces only."""

from kubeproof.models.logic import ANY, Action, Element, Formula, Specification, forall


class Pod(Element):
    """A pod, by its UID."""


class Node(Element):
    """A node with its labels and taints. After they change, it counts as another node."""


class Taint(Element):
    """A taint with the effect NoSchedule or NoExecute, or a cordon."""


class Key(Element):
    """A topology key, such as that of zones."""


filters = Specification("filters", "The earlier vocabulary of filters.", (Pod, Node, Taint, Key))

selects = filters.relation(
    "selects", Pod, Node, rigid=True, says="the pod's node selector and required node affinity match the node"
)
tainted = filters.relation("tainted", Node, Taint, rigid=True, says="the node has the taint")
tolerates = filters.relation("tolerates", Pod, Taint, rigid=True, says="the pod tolerates the taint")
same_port = filters.relation(
    "same_port", Pod, Pod, rigid=True, says="their containers or sidecars want the same host port, protocol and address"
)
repels = filters.relation("repels", Pod, Pod, Key, rigid=True, says="the first pod's anti-affinity has a term for the second")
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
bound = filters.relation("bound", Pod, Node, says="the pod occupies the node")

filters.init("nothing", forall(Pod, Node, lambda p, n: ~counts(p, n) & ~bound(p, n)))


@filters.action
def assume(do: Action, p: Pod, n: Node) -> None:
    """All filters accept a node for a pod, and the scheduler counts the pod there from now on."""
    do.require(selects(p, n), "node_affinity")
    do.require(forall(Taint, lambda t: tainted(n, t) >> tolerates(p, t)), "taint_toleration")
    do.require(forall(Pod, Node, lambda q, m: (counts(q, m) & same_machine(n, m)) >> ~same_port(p, q)), "node_ports")
    do.require(forall(Pod, Node, Key, lambda q, m, k: (counts(q, m) & near(n, m, k)) >> ~repels(p, q, k)), "own_anti_affinity")
    do.require(forall(Pod, Node, Key, lambda q, m, k: (counts(q, m) & near(n, m, k)) >> ~repels(q, p, k)), "their_anti_affinity")
    do.add(counts, p, n)


@filters.action
def bind(do: Action, p: Pod, n: Node) -> None:
    """The API server applies the binding of an assumed pod."""
    do.require(counts(p, n), "is_assumed")
    do.add(bound, p, n)


@filters.action
def remove(do: Action, p: Pod) -> None:
    """A pod terminates, or is removed. One that is only terminating still occupies its node."""
    do.remove(bound, p, ANY)


@filters.action
def forget(do: Action, p: Pod) -> None:
    """The scheduler observes that a pod is removed, or that its binding has failed."""
    do.require(forall(Node, lambda n: ~bound(p, n)), "is_not_bound")
    do.remove(counts, p, ANY)


@filters.invariant(source="NodeAffinity, TaintToleration, NodeUnschedulable")
def nodes_are_acceptable(p: Pod, n: Node, t: Taint) -> Formula:
    """A pod is bound only to a node that it selects, and whose NoSchedule and NoExecute taints it tolerates. The labels and
    taints are those that the scheduler observed before the binding."""
    return bound(p, n) >> (selects(p, n) & (tainted(n, t) >> tolerates(p, t)))


@filters.invariant(source="NodePorts")
def ports_are_exclusive(p: Pod, q: Pod, n: Node, m: Node) -> Formula:
    """No two pods of a node have the same host port for the same protocol and address. Pods that have ended and plain init
    containers do not count."""
    return (bound(p, n) & bound(q, m) & same_machine(n, m) & (p != q)) >> ~same_port(p, q)


@filters.invariant(source="InterPodAffinity")
def domains_are_exclusive(p: Pod, q: Pod, n: Node, m: Node, k: Key) -> Formula:
    """No pod shares a topology domain with a pod that its required anti-affinity matches, whichever of them came first. Pods that
    have ended do not count."""
    return (bound(p, n) & bound(q, m) & (p != q) & near(n, m, k)) >> ~repels(p, q, k)
