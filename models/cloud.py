"""Cloud controllers: load balancers of Services, nodes whose instances are gone, and the pod ranges of nodes.

For any number of Services, nodes and crashes. The cloud is outside the store: a controller that crashes between two writes
leaves one side behind. So a token in the store precedes each thing in the cloud, and is removed after it: a load balancer is
requested only for a Service with a finalizer, which keeps the Service until the load balancer is deleted.

A cloud request may be applied late, or its response may be lost. The properties assume that the controller reckons with that.
"""

from typing import Any

from kubeproof.models.hypotheses import KNOWN_OUTCOMES, NO_FENCING, ONE_WRITER, UNDISTURBED_REMOVALS
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Service(Element):
    """A Service of type LoadBalancer, by its UID."""


class Node(Element):
    """A Node object, by its UID."""


class Instance(Element):
    """A machine in the cloud. One that is deleted never comes back."""


class Range(Element):
    """A range of pod addresses (podCIDR)."""


class Controller(Element):
    """One run of a controller process as leader: after a restart it counts as another one."""


cloud = Specification(
    "cloud",
    "The cloud controllers leave no load balancer without its Service, delete only Nodes whose instance is gone, and give no two"
    " nodes the same pod CIDR.",
    (Service, Node, Instance, Range, Controller),
    universes=(
        {"service": 1, "node": 2, "instance": 2, "range": 1, "controller": 2},
        {"service": 2, "node": 2, "instance": 2, "range": 2, "controller": 2},
    ),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "Kubernetes deletes a node by its name, and can hit a newer one.",
            "A Service loses its finalizer to a patch that has timed out, or to a deletion that began before it was added.",
            (
                "A cloud can apply a request after the controller has stopped waiting, and some clouds report a new "
                "instance as missing (kubernetes#81636)."
            ),
            "The allocator reuses a pod CIDR after most errors, although the update of the node may have been applied.",
            "The controllers trust their caches, which may be stale, for the pod CIDRs of nodes and the finalizers of Services.",
        ),
    ),
)

CLOUD = Hypothesis(
    "truthful_cloud",
    "the cloud reports an instance as missing only if it is deleted; some clouds also report new instances as missing",
    unmet=True,
)
FINALIZERS = Hypothesis(
    "finalizer_removal_observed",
    "when the controller requests a load balancer, the finalizer that it has cached has not been removed since",
    unmet=True,
)
TIMELY = Hypothesis(
    "timely_cloud_calls",
    "the cloud applies no call to a load balancer after the controller has stopped waiting for it",
    unmet=True,
)
FINALIZER_STAYS = Hypothesis("cleanup_finalizer_stays", "no user removes the controller's finalizer from a Service")
BY_UID = Hypothesis("node_deletions_by_uid", "the deletion of a node names its UID", unmet=True)
PROVIDER_IDS = Hypothesis("true_provider_ids", "a node's providerID, or else its name, is that of its instance")
ALLOCATED = Hypothesis(
    "allocated_ranges", "only the controller sets podCIDRs, and always with the same --cluster-cidr and size of the mask"
)
RANGES = Hypothesis(
    "ranges_observed",
    "the controller has observed the ranges that other leaders have assigned, as a single leader has after a consistent list",
    unmet=True,
)

# ---- the store and the cloud

present = cloud.relation("present", Service, says="the Service exists")
deleting = cloud.relation("deleting", Service, says="it is removed as soon as it has no finalizer")
finalizer = cloud.relation("finalizer", Service, says="service.kubernetes.io/load-balancer-cleanup")
balancer = cloud.relation("balancer", Service, says="the cloud has a load balancer for the Service")

instance = cloud.function("instance", Node, to=Instance, rigid=True, says="the node's instance")
registered = cloud.relation("registered", Node, says="the node has registered, and is not deleted")
gone = cloud.relation("gone", Instance, says="the instance is deleted")
has_range = cloud.relation("has_range", Node, Range, says="spec.podCIDR of the node, which cannot be changed")

# ---- controllers

leads = cloud.relation("leads", Controller, says="the controller acts as leader")
creating = cloud.relation(
    "creating", Controller, Service, says="it has requested a load balancer, which the cloud may yet create"
)
protected = cloud.relation("protected", Controller, Service, says="it has added the finalizer, or has it in its cache")
cleaned = cloud.relation("cleaned", Controller, Service, says="the cloud has confirmed that there is no load balancer")
missing = cloud.relation("missing", Controller, Instance, says="the cloud has reported that there is no such instance")
occupied = cloud.relation("occupied", Controller, Node, Range, says="the controller believes that the node has the range")
assigning = cloud.relation("assigning", Node, Range, says="an update gives the node the range, and may yet be applied")

# ---- history

removed = cloud.relation("removed", Node, ghost=True, says="a cloud controller has deleted the node")

# ---- initially

cloud.init("services", forall(Service, lambda s: ~present(s) & ~finalizer(s) & ~deleting(s) & ~balancer(s)))
cloud.init("nodes", forall(Node, Range, lambda n, r: ~registered(n) & ~removed(n) & ~has_range(n, r) & ~assigning(n, r)))
cloud.init("controllers", forall(Controller, Service, lambda c, s: ~leads(c) & ~creating(c, s)))
cloud.init("reports", forall(Controller, Instance, lambda c, i: ~missing(c, i)))


# ---- leadership


@cloud.action
def start(do: Action, c: Controller) -> None:
    """A new leader starts with consistent lists of Services and nodes."""
    do.assume(ONE_WRITER, forall(Controller, lambda d: ~leads(d)), "no_other_leader")
    do.assume(ONE_WRITER, forall(Controller, Service, lambda d, s: ~creating(d, s)), "no_late_request")
    do.assume(ONE_WRITER, forall(Node, Range, lambda n, r: ~assigning(n, r)), "no_late_write")
    do.add(leads, c)
    do.remove(cleaned, c, ANY)
    do.set(protected, lambda d, s: ((d == c) & finalizer(s)) | ((d != c) & protected(d, s)))
    do.set(occupied, lambda d, n, r: ((d == c) & registered(n) & has_range(n, r)) | ((d != c) & occupied(d, n, r)))


@cloud.action
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or stops because it has lost its Lease."""
    do.remove(leads, c)


# ---- load balancers


@cloud.action
def create_service(do: Action, s: Service) -> None:
    """A user creates a Service."""
    do.add(present, s)


@cloud.action
def delete_service(do: Action, s: Service) -> None:
    """A user deletes a Service, which stays as long as it has a finalizer."""
    do.add(deleting, s)
    do.set(present, lambda t: present(t) & ((t != s) | finalizer(t)))


@cloud.action
def add_finalizer(do: Action, c: Controller, s: Service) -> None:
    """The controller adds its finalizer. The API server rejects that for a Service that is being deleted."""
    do.require(present(s) & ~deleting(s), "not_deleted")
    do.add(finalizer, s)
    do.add(protected, c, s)


@cloud.action
def request_balancer(do: Action, c: Controller, s: Service) -> None:
    """The controller requests a load balancer from the cloud."""
    do.require(leads(c), "leads")
    do.require(protected(c, s), "has_finalizer")
    do.assume(FINALIZERS, protected(c, s) >> finalizer(s), "removal_is_observed")
    do.remove(cleaned, c, s)
    do.add(creating, c, s)


@cloud.action
def create_balancer(do: Action, c: Controller, s: Service) -> None:
    """The cloud creates a load balancer. The response may be lost."""
    do.require(creating(c, s), "requested")
    do.remove(creating, c, s)
    do.add(balancer, s)


@cloud.action
def lose_request(do: Action, c: Controller, s: Service) -> None:
    """A request never has an effect."""
    do.remove(creating, c, s)


@cloud.action
def delete_balancer(do: Action, c: Controller, s: Service) -> None:
    """The cloud confirms the deletion of a load balancer."""
    do.assume(TIMELY, ~creating(c, s), "requests_have_ended")
    do.remove(balancer, s)
    do.add(cleaned, c, s)


@cloud.action
def remove_finalizer(do: Action, c: Controller, s: Service) -> None:
    """The controller removes its finalizer. A Service that is being deleted is removed with it. The cache may keep both."""
    do.require(leads(c), "leads")
    do.require(cleaned(c, s), "balancer_is_deleted")
    do.remove(finalizer, s)
    do.set(present, lambda t: present(t) & ((t != s) | ~deleting(t)))


@cloud.action
def remove_finalizer_late(do: Action, s: Service) -> None:
    """The patch of an earlier cleanup, which has timed out, removes the finalizer. It has no precondition."""
    do.violate(KNOWN_OUTCOMES)
    do.remove(finalizer, s)
    do.set(present, lambda t: present(t) & ((t != s) | ~deleting(t)))


@cloud.action
def remove_service(do: Action, s: Service) -> None:
    """An API server removes a Service that had no finalizer when it read it."""
    do.violate(UNDISTURBED_REMOVALS)
    do.remove(present, s)


# ---- nodes


@cloud.action
def register(do: Action, n: Node) -> None:
    """The kubelet of a running instance registers its node."""
    do.require(~gone(instance(n)), "instance_exists")
    do.require(forall(Range, lambda r: ~has_range(n, r)), "new_node")
    do.add(registered, n)


@cloud.action
def terminate(do: Action, i: Instance) -> None:
    """An instance is terminated."""
    do.add(gone, i)


@cloud.action
def look_up(do: Action, c: Controller, i: Instance) -> None:
    """The cloud reports that there is no such instance."""
    do.require(gone(i), "not_found")
    do.add(missing, c, i)


@cloud.action
def report_missing(do: Action, c: Controller, i: Instance) -> None:
    """The cloud does not show a new instance yet."""
    do.violate(CLOUD)
    do.add(missing, c, i)


@cloud.action
def delete_node(do: Action, c: Controller, n: Node, seen: Node) -> None:
    """The controller deletes a node without an instance. The API server finds node n under the name of the one it has cached."""
    do.require(missing(c, instance(seen)), "instance_is_missing")
    do.assume(BY_UID, n == seen, "uid_precondition")
    do.remove(registered, n)
    do.add(removed, n)


@cloud.action
def delete_node_by_hand(do: Action, n: Node) -> None:
    """A user deletes a node."""
    do.remove(registered, n)


# ---- pod ranges


@cloud.action
def assign_range(do: Action, c: Controller, n: Node, r: Range) -> None:
    """The controller gives a node a range that no other node has, as far as it knows."""
    do.require(leads(c), "leads")
    do.require(forall(Node, lambda m: ~occupied(c, m, r)), "range_is_free")
    do.assume(RANGES, forall(Node, lambda m: (registered(m) & has_range(m, r)) >> occupied(c, m, r)), "range_is_observed")
    do.add(occupied, c, n, r)
    do.add(assigning, n, r)


@cloud.action
def write_range(do: Action, n: Node, r: Range) -> None:
    """The API server applies the update, unless the node has a range. The response may be lost."""
    do.require(assigning(n, r), "requested")
    do.require(registered(n), "exists")
    do.require(forall(Range, lambda q: ~has_range(n, q)), "has_no_range")
    do.remove(assigning, n, r)
    do.add(has_range, n, r)


@cloud.action
def reject_range(do: Action, c: Controller, n: Node, r: Range) -> None:
    """The controller learns that an update was not applied, and reuses the range."""
    do.require(assigning(n, r), "requested")
    do.remove(assigning, n, r)
    do.remove(occupied, c, n, r)


@cloud.action
def observe_deletion(do: Action, c: Controller, n: Node) -> None:
    """The controller observes that a node is deleted, and reuses its range."""
    do.require(~registered(n), "deleted")
    do.assume(KNOWN_OUTCOMES, forall(Range, lambda r: ~assigning(n, r)), "updates_have_ended")
    do.remove(occupied, c, n, ANY)


@cloud.action
def overlook_range(do: Action, c: Controller, n: Node) -> None:
    """The controller's list is from an API server that lags, and lacks a node or its range."""
    do.violate(RANGES)
    do.remove(occupied, c, n, ANY)


@cloud.action
def give_up(do: Action, c: Controller, n: Node, r: Range) -> None:
    """An update times out, and the controller takes that for a failure."""
    do.violate(KNOWN_OUTCOMES)
    do.remove(occupied, c, n, r)


# An API server checks these on the version that it has read.
cloud.assume_guards("add_finalizer.not_deleted", "write_range.exists", "write_range.has_no_range")

# ---- invariants

FOR_BALANCERS = (ONE_WRITER, FINALIZERS, TIMELY, KNOWN_OUTCOMES, UNDISTURBED_REMOVALS)
FOR_RANGES = (ONE_WRITER, RANGES, KNOWN_OUTCOMES)


@cloud.invariant(assumes=[ONE_WRITER])
def one_leads(c: Controller, d: Controller) -> Formula:
    return (leads(c) & leads(d)) >> (c == d)


@cloud.invariant(assumes=FOR_BALANCERS)
def finalizer_precedes_balancer(c: Controller, s: Service) -> Formula:
    """A load balancer that exists or may be created belongs to a Service with a finalizer, which keeps it."""
    return ((balancer(s) | creating(c, s)) >> finalizer(s)) & (finalizer(s) >> present(s))


@cloud.invariant(assumes=FOR_BALANCERS)
def leader_memory_is_right(c: Controller, s: Service) -> Formula:
    return (leads(c) & cleaned(c, s)) >> (~balancer(s) & ~creating(c, s))


@cloud.invariant(assumes=[ONE_WRITER])
def only_leader_requests(c: Controller, d: Controller, s: Service) -> Formula:
    return (leads(c) & creating(d, s)) >> (c == d)


@cloud.invariant(assumes=[CLOUD])
def missing_are_gone(c: Controller, i: Instance) -> Formula:
    return missing(c, i) >> gone(i)


def may_have(n: Any, r: Any) -> Formula:
    """The node has the range, or may get it."""
    return (registered(n) & has_range(n, r)) | assigning(n, r)


@cloud.invariant(assumes=FOR_RANGES)
def ranges_are_assigned_once(n: Node, r: Range) -> Formula:
    return (registered(n) & assigning(n, r)) >> ~has_range(n, r)


@cloud.invariant(assumes=FOR_RANGES)
def leader_reckons_with_ranges(c: Controller, n: Node, r: Range) -> Formula:
    return (leads(c) & may_have(n, r)) >> occupied(c, n, r)


@cloud.invariant(assumes=FOR_RANGES)
def leader_gives_each_range_once(c: Controller, n: Node, m: Node, r: Range) -> Formula:
    return (leads(c) & occupied(c, n, r) & occupied(c, m, r)) >> (n == m)


@cloud.invariant(assumes=FOR_RANGES)
def ranges_may_not_overlap(n: Node, m: Node, r: Range) -> Formula:
    """No two nodes have or may get the same range, even while no controller is leader."""
    return (may_have(n, r) & may_have(m, r)) >> (n == m)


# ---- promised properties


@cloud.corollary(
    using=["finalizer_precedes_balancer"],
    source="KEP-980, finalizer for load balancers; kubernetes#78124",
    assumes=(*FOR_BALANCERS, FINALIZER_STAYS),
)
def balancer_has_service(s: Service) -> Formula:
    """Each load balancer belongs to a Service that exists, although that may be terminating."""
    return balancer(s) >> present(s)


@cloud.invariant(source="cloud-provider node_lifecycle_controller.go; kubernetes#81636", assumes=(CLOUD, BY_UID, PROVIDER_IDS))
def removed_node_has_no_instance(n: Node) -> Formula:
    """A cloud controller deletes a node only if its instance is deleted."""
    return removed(n) >> gone(instance(n))


@cloud.corollary(using=["ranges_may_not_overlap"], source="kubernetes#127792", assumes=(*FOR_RANGES, ALLOCATED))
def ranges_do_not_overlap(n: Node, m: Node, r: Range) -> Formula:
    """No two nodes have the same pod CIDR."""
    return (registered(n) & registered(m) & has_range(n, r) & has_range(m, r)) >> (n == m)


cloud.needs_not("assign_range.range_is_observed", "a single leader that starts with a consistent list meets it")
cloud.needs_not("register.instance_exists", "a node whose instance no longer exists is deleted")
cloud.needs_not("write_range.exists", "a node that is deleted uses no range")
cloud.needs_not("write_range.has_no_range", "a second range would also belong to no other node")

# ---- pictures


@cloud.picture(Service)
def draw_service(view: View, s: object) -> str:
    """`exists, deleted, load balancer`."""
    marks = {"exists": present, "deleted": deleting, "finalizer": finalizer, "load balancer": balancer}
    requests = [f"requested by {c}" for c in view.all(Controller) if view.holds(creating, c, s)]
    return ", ".join([*(word for word, relation in marks.items() if view.holds(relation, s)), *requests])


@cloud.picture(Node)
def draw_node(view: View, n: object) -> str:
    """`registered, n1 on i1, has r1`."""
    marks = {"registered": registered, "removed by a controller": removed}
    state = [word for word, relation in marks.items() if view.holds(relation, n)]
    where = view.value(instance, n)
    ranges = [f"has {r}" for r in view.those(has_range, n)] + [f"may get {r}" for r in view.those(assigning, n)]
    return ", ".join([*state, f"on {where}{', which is deleted' if view.holds(gone, where) else ''}", *ranges]) if state else ""


# ---- witnesses

one = {"service": 1, "node": 2, "instance": 2, "range": 1, "controller": 2}
"""One Service, and one range, which two nodes need."""
protects: Steps = ("create_service", ("start", {"c": 0}), "add_finalizer", "request_balancer")
both_registered: Steps = (("register", {"n": 0}), ("register", {"n": 1}), ("start", {"c": 0}))


def assign(c: int, n: int) -> Steps:
    return ("assign_range", {"c": c, "n": n}), ("write_range", {"n": n})


cloud.sometimes(
    "balancer_is_deleted",
    "A Service is deleted while no controller is leader, and the next leader deletes its load balancer.",
    Script(
        (*protects, "create_balancer", "stop", "delete_service", ("start", {"c": 1}), "delete_balancer", "remove_finalizer"), one
    ),
    exists(Service, lambda s: deleting(s) & ~present(s) & ~balancer(s)),
)
cloud.sometimes(
    "range_is_used_again",
    "A node's instance is terminated, the node is deleted, and another node gets its range.",
    Script(
        (*both_registered, *assign(0, 0), "terminate", "look_up", ("delete_node", {"n": 0}), "observe_deletion", *assign(0, 1)),
        one,
    ),
    exists(Node, Range, lambda n, r: registered(n) & has_range(n, r)) & exists(Node, removed),
)

# ---- mutants

cloud.never(
    "kubernetes_78124",
    "A load balancer is requested without a finalizer, and its Service is deleted while no controller is leader.",
    breaks="balancer_has_service",
    without=["request_balancer.has_finalizer"],
    script=Script(("create_service", "start", "request_balancer", "create_balancer", "stop", "delete_service"), one),
)
cloud.never(
    "stale_finalizer",
    "A load balancer is requested for a Service whose finalizer is only in the cache, and the Service is deleted.",
    breaks="balancer_has_service",
    without=["request_balancer.removal_is_observed"],
    script=Script(
        (
            *protects,
            "lose_request",
            "delete_balancer",
            "remove_finalizer",
            "request_balancer",
            "create_balancer",
            "delete_service",
        ),
        one,
    ),
)
cloud.never(
    "late_request",
    "The cloud applies a request of the former leader after the next one has deleted the load balancer.",
    breaks="balancer_has_service",
    without=["start.no_late_request"],
    script=Script(
        (*protects, "stop", "delete_service", ("start", {"c": 1}), "delete_balancer", "remove_finalizer", "create_balancer"), one
    ),
)
cloud.needs(
    TIMELY,
    "The cloud applies a request after its timeout, when the Service is removed.",
    breaks="balancer_has_service",
    script=Script((*protects, "delete_service", "delete_balancer", "remove_finalizer", "create_balancer"), one),
)
cloud.needs(
    KNOWN_OUTCOMES,
    "The removal of the finalizer times out, and is applied when the Service has a load balancer again.",
    breaks="balancer_has_service",
    script=Script(
        (
            *protects,
            "lose_request",
            "delete_balancer",
            "request_balancer",
            "create_balancer",
            "remove_finalizer_late",
            "delete_service",
        ),
        one,
    ),
)
cloud.needs(
    UNDISTURBED_REMOVALS,
    "The finalizer is added while an API server removes the Service.",
    breaks="balancer_has_service",
    script=Script((*protects, "remove_service", "create_balancer"), one),
)
cloud.needs(
    CLOUD,
    "The cloud reports a new instance as missing, and its node is deleted.",
    name="kubernetes_81636",
    breaks="removed_node_has_no_instance",
    script=Script(("register", "report_missing", "delete_node"), one),
)
cloud.never(
    "deletion_by_name",
    "The deletion of a node without an instance hits one that has registered under the same name.",
    breaks="removed_node_has_no_instance",
    without=["delete_node.uid_precondition"],
    script=Script(
        ("register", "terminate", "look_up", "delete_node_by_hand", "register", "delete_node"),
        one,
        ends=exists(Node, lambda n: removed(n) & ~gone(instance(n))),
    ),
)
cloud.needs(
    RANGES,
    "A new leader does not observe the range of a node, and gives it to another one.",
    name="kubernetes_127792",
    breaks="ranges_do_not_overlap",
    script=Script((*both_registered, *assign(0, 0), "stop", ("start", {"c": 1}), "overlook_range", *assign(1, 1)), one),
)
cloud.needs(
    KNOWN_OUTCOMES,
    "The update that gives a node its range times out, and the range is given to another node, too.",
    name="timeout_taken_for_failure",
    breaks="ranges_do_not_overlap",
    script=Script((*both_registered, "assign_range", "give_up", *assign(0, 1), "write_range"), one),
)
cloud.needs(
    ONE_WRITER,
    "The update of a former leader is applied after the next one has given the range to another node.",
    breaks="ranges_do_not_overlap",
    script=Script((*both_registered, "assign_range", "stop", "start", *assign(1, 1), "write_range"), one),
)
cloud.never(
    "range_is_given_twice",
    "Two nodes get the same range, from one leader and the next.",
    breaks="ranges_do_not_overlap",
    without=["assign_range.range_is_observed"],
    forgets=["start.occupied"],
    script=Script((*both_registered, *assign(0, 0), "stop", ("start", {"c": 1}), *assign(1, 1)), one),
)
