"""The refinement mapping from the route controller in a script to models/routes.py.

Each call and each patch of the controller counts as a pass of its own, with the cloud's present routes and the nodes that the
controller has cached (see ../abstraction.py). All other changes of routes are an administrator's.
"""

from collections.abc import Iterator, Sequence
from ipaddress import ip_network

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    condition,
    items,
    name,
)
from kubeproof.conformance.systems.kubernetes.objects.history import Flags
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.revisions import Revisions
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.scripted.execution import CALL, Step
from kubeproof.impl.cloud.calls import CreateRoute, DeleteRoute
from kubeproof.models import routes as spec

CONTROLLER = "route-controller"
CLUSTER = ip_network(Flags().cluster_cidr)


class Routes(Abstraction):
    """Identifies a node by its name, and a route by its node and its range."""

    specification = spec.routes
    kinds = ("nodes",)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._nodes = Revisions()
        self._routes: dict[tuple[str, str], int] = {}
        """Each route, with the revision that its creator has read."""

    def list_uncovered(self) -> list[str]:
        return [] if any(write.actor == CONTROLLER for write in self.writes) else ["scripts without a route controller"]

    def compute_state(self) -> Tuples:
        return {
            spec.nodes: [(self._nodes.latest,)],
            spec.read: [(self._nodes.cached,)],
            spec.available: [name(node) for node in self._nodes.get(self._nodes.latest) if _is_available(node)],
            spec.route: self._routes,
            spec.made_for: [(r, *route) for route, r in self._routes.items() if route in self._list_ranges(r)],
        }

    def list_fixed_elements(self) -> Elements:
        ranges = [pair for r in range(self._nodes.latest + 1) for pair in self._list_ranges(r)]
        return {spec.Node: [node for node, _ in ranges], spec.Range: [cidr for _, cidr in ranges]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {
            spec.has_range: [(r, *pair) for r in elements[spec.Revision] for pair in self._list_ranges(r)],
            spec.for_pods: [cidr for cidr in elements[spec.Range] if any(ip_network(cidr)[end] in CLUSTER for end in (0, -1))],
        }

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        call = step.cause if step.name == CALL and isinstance(step.cause, CreateRoute | DeleteRoute) else None
        routes = {(route.node, route.cidr) for route in step.routes}
        if call is None:
            yield from (("remove_route", {"n": n, "c": c}) for n, c in sorted(self._routes.keys() - routes))
            yield from (("add_route", {"n": n, "c": c}) for n, c in sorted(routes - self._routes.keys()))
        if call or any(write.actor == CONTROLLER for write in writes):
            assert step.sender_cache is not None
            self._nodes.observe(step.sender_cache.nodes)
            yield "start_pass", {"r": self._nodes.cached}
        if call:
            self._routes.pop((call.node, call.cidr), None)
            yield "create_route" if isinstance(call, CreateRoute) else "delete_route", {"n": call.node, "c": call.cidr}
        revision = self._nodes.cached if call else self._nodes.latest
        self._routes = {route: self._routes.get(route, revision) for route in routes}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        node = {"n": name(write.value)}
        if write.actor == CONTROLLER:
            yield "mark_available" if _is_available(write.new) else "mark_unavailable", node
        elif _is_available(write.old) != _is_available(write.new):
            yield "flip_condition", node
        yield "change_nodes", {"r": self._nodes.add(write)}

    def _list_ranges(self, revision: int) -> list[tuple[str, str]]:
        return [(name(node), cidr) for node in self._nodes.get(revision) for cidr in items(node, "spec", "podCIDRs")]


def _is_available(node: Object | None) -> bool:
    return condition(node, "NetworkUnavailable").get("status") == "False"


ROUTES = build_script_mapping(Routes)
