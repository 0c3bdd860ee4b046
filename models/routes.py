"""Routes: the cloud sends the packets for each pod range to its node, and the node's condition NetworkUnavailable says so.

For any number of nodes, ranges and crashes. The route controller works in periodic passes, and remembers nothing between them.
A pass lists the cloud's routes, and reads the nodes from a cache that lags. Then it deletes routes, creates routes and patches
conditions, and each of these may fail. An administrator may add and remove routes at any time.

The specification follows any one process. To that, the calls and patches of other leaders are like an administrator's, and so
are its own late creations and patches. So no property needs fencing.

Routes and patches name a node without its UID, as in the release. So a node that replaces another one under its name can be
declared available without a route, until a later pass.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import ATOMIC_WRITES
from kubeproof.models.logic import (
    ANY,
    ENABLED,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Specification,
    Strength,
    View,
    exists,
    forall,
    iff,
    ite,
    those,
)
from kubeproof.models.logic.specification import Script


class Node(Element):
    """A node, or another target of a route, by its name."""


class Range(Element):
    """A range of addresses (CIDR)."""


class Revision(Element, ordered=True):
    """The state of all nodes at one time."""


After = Callable[[Any], Any]

CALLS = Hypothesis(
    "timely_route_calls",
    "the cloud lists the routes that it has, and applies a call before the next pass or never, and only to the route it names",
    unmet=True,
)
TARGETS = Hypothesis(
    "steady_targets",
    "the cloud reports no route of an existing node as a blackhole, or with other addresses than the node's; those are deleted",
    unmet=True,
)
NODES = Hypothesis(
    "routed_nodes_observed",
    "a leader's cache never goes back, and has the nodes for which another leader or an administrator has created routes",
    unmet=True,
)
REPLACEMENT = Hypothesis(
    "routes_are_replaced", "a new route replaces any other one to the same range, which the properties do not count as a deletion"
)
PERIODIC = Hypothesis("periodic_passes", "the gate CloudControllerManagerWatchBasedRoutesReconciliation is off")
CONDITIONS = Hypothesis(
    "conditions_observed",
    "the controller's cache gets each change of NetworkUnavailable; the controller skips a patch if its cache already"
    " has that value",
)

routes = Specification(
    "routes",
    "The route controller deletes only routes that no node needs, and eventually each node's pod CIDR has its route.",
    (Node, Range, Revision),
    universes=({"node": 2, "range": 2, "revision": 3},),
    hypotheses=(ATOMIC_WRITES, REPLACEMENT),
    release=Release(
        "Kubernetes",
        unmet=(
            "A new or former leader whose cache lacks a node deletes that node's route (kubernetes#60646).",
            "A cloud can apply a deletion after the controller has stopped waiting, when the route is needed again.",
            "A pass that deletes a node's route as a blackhole still counts it, and may declare the network available.",
        ),
    ),
)

# ---- the store and the cloud

has_range = routes.relation("has_range", Revision, Node, Range, rigid=True, says="the node exists, and has it in spec.podCIDRs")
for_pods = routes.relation("for_pods", Range, rigid=True, says="its first or last address is in --cluster-cidr")
nodes = routes.function("nodes", to=Revision, says="the stored state of the nodes")
available = routes.relation("available", Node, says="its condition NetworkUnavailable is False")
route = routes.relation("route", Node, Range, says="the cloud routes the range to the node")
made_for = routes.relation("made_for", Revision, Node, Range, says="the route's creator has read that the node had the range")

# ---- the controller

read = routes.function("read", to=Revision, says="the cached nodes, as the latest pass has read them")
listed = routes.relation("listed", Node, Range, says="the pass has listed or created the route, and not deleted or replaced it")

# ---- history

deleted = routes.relation("deleted", Node, Range, ghost=True, says="the controller has deleted the route since its creation")
existed = routes.relation("existed", Node, Range, ghost=True, says="the cloud has had the route during the latest pass")
declared = routes.relation("declared", Node, ghost=True, says="the latest pass has declared the node's network available")

# ---- initially

routes.init("cloud", forall(Revision, Node, Range, lambda r, n, c: ~route(n, c) & ~made_for(r, n, c) & ~listed(n, c)))
routes.init("nodes", (read() == nodes()) & forall(Node, lambda n: ~available(n)))
routes.init("history", forall(Node, Range, lambda n, c: ~deleted(n, c) & ~existed(n, c) & ~declared(n)))


def put_route(do: Action, r: Any, n: Any, c: Any) -> None:
    """Add a route for the nodes of a revision. It replaces any other route to the range."""
    do.remove(route, ANY, c)
    do.add(route, n, c)
    do.set(made_for, lambda q, m, d: ((d != c) & made_for(q, m, d)) | ((q == r) & (m == n) & (d == c) & has_range(r, n, c)))
    do.remove(deleted, n, c)
    do.add(existed, n, c)


def drop_route(do: Action, n: Any, c: Any) -> None:
    """Delete a route for the controller."""
    do.require(for_pods(c), "is_for_pods")
    do.remove(route, n, c)
    do.remove(made_for, ANY, n, c)
    do.add(deleted, n, c)


def has_ranges(n: Any) -> Formula:
    return exists(Range, lambda c: has_range(read(), n, c))


def has_routes(n: Any) -> Formula:
    return forall(Range, lambda c: has_range(read(), n, c) >> listed(n, c))


# ---- other clients of the store and the cloud


@routes.action
def change_nodes(do: Action, r: Revision) -> None:
    """Nodes are registered, get their ranges, or are deleted. Other changes, such as heartbeats, need no step."""
    do.require(nodes() < r, "is_later")
    do.assign(nodes, (), r)


@routes.action
def flip_condition(do: Action, n: Node) -> None:
    """Another client, such as a network plugin, changes a node's condition, or it is deleted with its node."""
    do.set(available, lambda m: ((m == n) & ~available(m)) | ((m != n) & available(m)))


@routes.action
def add_route(do: Action, n: Node, c: Range) -> None:
    """An administrator adds a route."""
    put_route(do, nodes(), n, c)


@routes.action
def remove_route(do: Action, n: Node, c: Range) -> None:
    """An administrator or the cloud removes a route."""
    do.remove(route, n, c)
    do.remove(made_for, ANY, n, c)


# ---- the controller


@routes.action
def start_pass(do: Action, r: Revision) -> None:
    """The controller lists the routes, and reads its cache of the nodes."""
    do.assume(NODES, read() <= r, "never_goes_back")
    do.require(r <= nodes(), "was_written")
    do.assign(read, (), r)
    do.set(listed, route)
    do.set(existed, route)
    do.remove(declared, ANY)


@routes.action
def delete_route(do: Action, n: Node, c: Range) -> None:
    """The controller deletes a route for pods whose node does not have the range."""
    drop_route(do, n, c)
    do.require(~has_range(read(), n, c), "is_unused")
    do.assume(NODES, forall(Revision, lambda r: made_for(r, n, c) >> (r <= read())), "node_is_observed")
    do.remove(listed, n, c)


@routes.action
def create_route(do: Action, n: Node, c: Range) -> None:
    """The controller creates the route for a range of a node, even outside of --cluster-cidr."""
    do.require(has_range(read(), n, c), "node_has_range")
    put_route(do, read(), n, c)
    do.remove(listed, ANY, c)
    do.add(listed, n, c)


@routes.action
def mark_available(do: Action, n: Node) -> None:
    """The controller sets NetworkUnavailable to False, so that the node gets pods."""
    do.require(has_ranges(n), "has_ranges")
    do.require(has_routes(n), "has_routes")
    do.add(available, n)
    do.add(declared, n)


@routes.action
def mark_unavailable(do: Action, n: Node) -> None:
    """The controller sets NetworkUnavailable to True."""
    do.require(~has_ranges(n) | ~has_routes(n), "lacks_route")
    do.remove(available, n)


# ---- faults of the cloud


@routes.action
def delete_late(do: Action, n: Node, c: Range) -> None:
    """The cloud applies a deletion of an earlier pass, to whichever route the range has now."""
    do.violate(CALLS)
    drop_route(do, n, c)


@routes.action
def list_stale(do: Action, n: Node, c: Range) -> None:
    """The cloud's list has a route that is gone, or lacks a new one."""
    do.violate(CALLS)
    do.set(listed, lambda m, d: ite((m == n) & (d == c), ~route(m, d), listed(m, d)))


@routes.action
def delete_blackhole(do: Action, n: Node, c: Range) -> None:
    """The controller deletes a route that the cloud reports as a blackhole. The pass still counts it."""
    do.violate(TARGETS)
    drop_route(do, n, c)


# ---- invariants


@routes.invariant
def cache_lags() -> Formula:
    return read() <= nodes()


@routes.invariant(assumes=[CALLS])
def listed_routes_existed(n: Node, c: Range) -> Formula:
    return listed(n, c) >> existed(n, c)


@routes.invariant
def routes_were_needed(r: Revision, n: Node, c: Range) -> Formula:
    return made_for(r, n, c) >> ((r <= nodes()) & has_range(r, n, c) & ~deleted(n, c))


# ---- promised properties

SOURCE = "cloud-provider route_controller.go"


@routes.invariant(source=f"{SOURCE}, isResponsibleForRoute")
def foreign_routes_stay(n: Node, c: Range) -> Formula:
    """The controller deletes a route only if its first or last address is in --cluster-cidr."""
    return deleted(n, c) >> for_pods(c)


@routes.step(source=f"{SOURCE}; kubernetes#60646", assumes=(NODES, CALLS, TARGETS))
def needed_routes_stay(r: Revision, n: Node, c: Range, after: After) -> Formula:
    """The controller deletes a route that was created for a node's range only if that node has been deleted since."""
    was_deleted = exists(Revision, lambda q: (r < q) & (q <= nodes()) & ~has_range(q, n, c))
    return (made_for(r, n, c) & after(deleted(n, c))) >> was_deleted


@routes.invariant(source=f"{SOURCE}, updateNetworkingCondition", strength=Strength.VIEW_RELATIVE, assumes=[CALLS])
def available_nodes_had_routes(n: Node, c: Range) -> Formula:
    """The controller marks a node's network as available only if the cached node has pod CIDRs, and each of them has had its
    route during that pass over the routes."""
    return declared(n) >> (has_ranges(n) & (has_range(read(), n, c) >> existed(n, c)))


routes.needs_not(
    "start_pass.never_goes_back", "it is only how the controller meets the guard `node_is_observed` for its own routes"
)
routes.needs_not("create_route.node_has_range", "only liveness needs it")
routes.needs_not("mark_unavailable.lacks_route", "only liveness needs it")

# ---- liveness


def is_missing(n: Any, c: Any) -> Formula:
    return has_range(read(), n, c) & ~listed(n, c)


def is_surplus(n: Any, c: Any) -> Formula:
    return listed(n, c) & for_pods(c) & ~has_range(read(), n, c)


def is_right(n: Any, c: Any) -> Formula:
    is_needed = has_range(nodes(), n, c)
    return (is_needed >> (route(n, c) & available(n))) & ((route(n, c) & for_pods(c)) >> is_needed)


IS_CURRENT = (read() == nodes()) & forall(Node, Range, lambda n, c: iff(listed(n, c), route(n, c)))

routes.finite(Node, Range)
live = Liveness(routes)
live.stop("change_nodes", "flip_condition", "add_route", "remove_route", "delete_late", "list_stale")
live.calms("start_pass", lambda r: read() <= r, "one leader remains, and lists from API servers that lag come to an end")
live.assume(
    "ranges_differ",
    forall(Node, Node, Range, lambda n, m, c: (has_range(nodes(), n, c) & has_range(nodes(), m, c)) >> (n == m)),
    "cloud.ranges_do_not_overlap states it for the ranges that the allocator assigns",
)
live.fair("start_pass", only=lambda r: r == nodes(), because="a leader runs, its watch catches up, and passes are periodic")
live.fair("delete_route", "n c", only=is_surplus, because="the cloud does not refuse a call for ever")
live.fair("create_route", "n c", only=is_missing, because="the cloud does not refuse a call for ever, as it does above a quota")
live.fair("mark_available", "n", only=lambda n: ~available(n), because="each pass repeats a patch that has failed")
live.settles(
    "passes_catch_up",
    "The passes have the stored nodes and the cloud's routes.",
    IS_CURRENT,
    rank=[those(~IS_CURRENT)],
    helpful={"start_pass": lambda: ~IS_CURRENT},
    assumes=[TARGETS],
    using=["cache_lags"],
)
live.settles(
    "routes_are_created",
    "Each range has its route.",
    ~exists(Node, Range, is_missing),
    rank=[those(Node, Range, is_missing)],
    helpful={"create_route": ENABLED},
    assumes=[TARGETS],
    using=[],
)
live.settles(
    "routes_converge",
    "Once one leader remains, calls succeed in time and no nodes share a pod CIDR, each node with pod CIDRs gets their routes"
    " and an available network, and --cluster-cidr has no other routes.",
    forall(Node, Range, is_right),
    rank=[those(Node, Range, is_surplus), those(Node, lambda n: has_ranges(n) & ~available(n))],
    helpful={"delete_route": ENABLED, "mark_available": ENABLED},
    source="Kubernetes, cloud controller manager, route controller",
    assumes=(TARGETS, CONDITIONS, PERIODIC),
    using=["routes_were_needed"],
)

# ---- pictures


@routes.picture(Node)
def draw_node(view: View, n: object) -> str:
    """`route for r1, available`."""
    marks = ["available"] if view.holds(available, n) else []
    return ", ".join([*(f"route for {c}" for c in view.those(route, n)), *marks])


# ---- witnesses

one = {"node": 1, "range": 1, "revision": 2}
two = {"node": 2, "range": 2, "revision": 2}

routes.sometimes(
    "successor_lacks_route",
    "A flaw: a node is replaced by one with its name and another range, which is declared available without a route.",
    Script(("create_route", "change_nodes", "mark_available"), two),
    exists(Node, Range, lambda n, c: available(n) & has_range(nodes(), n, c) & ~route(n, c)),
)
routes.admits(
    "node_is_replaced",
    "A node is replaced. Its route is deleted, and the new node gets one.",
    Script(
        ("create_route", "change_nodes", "start_pass", "delete_route", "create_route", "mark_available", "start_pass"),
        two,
        cycle=("start_pass",),
    ),
    "routes_converge",
)

# ---- mutants

routes.never(
    "late_deletion",
    "The deletion of an unused route times out, and is applied when a new node has got that route.",
    breaks="needed_routes_stay",
    without=[CALLS],
    script=Script(("add_route", "start_pass", "delete_route", "change_nodes", "start_pass", "create_route", "delete_late"), one),
)
routes.needs(
    CALLS,
    "The cloud still lists a route that was removed.",
    breaks="available_nodes_had_routes",
    script=Script(("add_route", "remove_route", "start_pass", "list_stale", "mark_available"), one),
)
routes.never(
    "blackhole_is_deleted",
    "The route of a node whose instance is stopped is deleted as a blackhole.",
    breaks="needed_routes_stay",
    without=[TARGETS],
    script=Script(("create_route", "start_pass", "delete_blackhole"), one),
)
routes.needs(
    TARGETS,
    "The route of a node whose instance is stopped is deleted and created for ever.",
    breaks="routes_converge",
    script=Script(
        ("create_route", "mark_available", "start_pass"),
        one,
        cycle=("delete_blackhole", "start_pass", "create_route", "start_pass"),
    ),
)
routes.never(
    "gateway_is_cut_off",
    "The controller deletes an administrator's route that is not for pods.",
    breaks="foreign_routes_stay",
    without=["delete_route.is_for_pods"],
    script=Script(("add_route", "start_pass", "delete_route"), one, given=~exists(Range, for_pods)),
)
for deletion in ("delete_late", "delete_blackhole"):
    routes.never(
        f"gateway_is_cut_off_by_{deletion}",
        "A fault of the cloud makes the controller delete an administrator's route that is not for pods.",
        breaks="foreign_routes_stay",
        without=[f"{deletion}.is_for_pods"],
        script=Script(("add_route", "start_pass", deletion), one, given=~exists(Range, for_pods)),
    )
routes.never(
    "kubernetes_60646",
    "A node joins and gets its route, which a controller that has not observed the node deletes.",
    breaks="needed_routes_stay",
    without=["delete_route.node_is_observed"],
    script=Script(
        ("change_nodes", "add_route", "start_pass", "delete_route"),
        one,
        ends=exists(Node, Range, lambda n, c: has_range(nodes(), n, c)),
    ),
)
routes.never(
    "own_route_is_deleted",
    "The controller deletes the route that it has created, although no node has changed.",
    breaks="needed_routes_stay",
    without=["delete_route.is_unused"],
    script=Script(("create_route", "start_pass", "delete_route"), one),
)
routes.never(
    "one_family_is_enough",
    "A node with two ranges is declared available when one of them has its route.",
    breaks="available_nodes_had_routes",
    without=["mark_available.has_routes"],
    script=Script(("create_route", "mark_available"), two, given=forall(Revision, Node, Range, has_range)),
)
routes.never(
    "routes_are_remembered",
    "The controller does not list the routes again, so one that is removed stays missing.",
    breaks="routes_converge",
    forgets=["start_pass.listed"],
    script=Script(("create_route", "mark_available", "remove_route", "start_pass"), one, cycle=("start_pass",)),
)
routes.never(
    "route_of_unchanged_node_is_deleted",
    "Other nodes change, and the controller deletes the route that it has created for a range outside of --cluster-cidr.",
    breaks="needed_routes_stay",
    without=["delete_route.is_unused", "delete_route.is_for_pods"],
    script=Script(
        ("create_route", "change_nodes", "start_pass", "delete_route"),
        one,
        given=forall(Revision, Node, Range, has_range) & ~exists(Range, for_pods),
    ),
)
routes.never(
    "node_without_range_is_available",
    "A node without a range is declared available.",
    breaks="available_nodes_had_routes",
    without=["mark_available.has_ranges"],
    script=Script(("mark_available",), one, given=~exists(Revision, Node, Range, has_range)),
)
routes.never(
    "route_to_another_node_is_enough",
    "A node is declared available although the route for one of its ranges leads to another node.",
    breaks="available_nodes_had_routes",
    without=["mark_available.has_routes"],
    script=Script(
        (
            *(("create_route", {"n": 1, "c": 0}), ("add_route", {"n": 1, "c": 0}), ("add_route", {"n": 0, "c": 1})),
            ("mark_available", {"n": 0}),
        ),
        two,
        given=forall(Revision, Node, Range, has_range),
    ),
)
