"""Load balancers, the removal of nodes, and the pod ranges of nodes, in the terms of models/cloud.py.

Each write of a controller is explained as that of a leader which has just begun, with what is stored at that moment. So it does
not matter how long the real one has run: it may not do what a new one could not do. Requests to the cloud are done when the
controller's step ends.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.outside import Clouds
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    items,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import STUTTER, Elements, Explained, Partly, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import CONTROLLER, lead
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, is_marked, of_store, path_of
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.cloud.cloud import State
from kubeproof.impl.cloud.services import FINALIZER
from kubeproof.impl.cloud.taints import UNINITIALIZED, has_taint
from kubeproof.models import cloud as spec

IDLE: Tuples = dict.fromkeys((spec.leads, spec.creating, spec.assigning), ())
"""Between two steps no leader is active, and no request is in flight."""


class Cloud(OfStore):
    """An instance has the uid of its node, and a load balancer that of its Service."""

    specification, kinds = spec.cloud, ("services", "nodes")

    def fixed(self) -> Elements:
        nodes = [*map(uid, self.versions("nodes"))]
        return {spec.Node: nodes, spec.Instance: nodes}

    def rigid(self, elements: Elements) -> Tuples:
        return {spec.instance: [(node, node) for node in elements[spec.Node]]}

    def state(self) -> Tuples:
        services, nodes = self.latest("services"), self.latest("nodes")
        return {
            **IDLE,
            spec.present: [service for service, write in services.items() if write.new],
            spec.deleting: [service for service, write in services.items() if is_deleted(write.new)],
            spec.finalizer: [service for service, write in services.items() if _is_protected(write.new)],
            spec.registered: [node for node, write in nodes.items() if write.new],
            spec.has_range: [(node, cidr) for node, write in nodes.items() for cidr in _ranges(write.value)],
            Partly(spec.gone): [(node, False) for node in self.fixed()[spec.Node] if node not in nodes],
        }

    def follow(self, writes: Sequence[Write], step: Served) -> Iterator[Proposal]:
        if step.sent and not writes:
            yield from self._rejected(step.sent)
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        return _of_service(write) if write.kind == "services" else self._of_node(write)

    def _rejected(self, sent: Sent) -> Iterator[Proposal]:
        """A range that the API server has not given to a node. If a node has it meanwhile, the request is a stutter."""
        wanted = json.loads(sent.body) if sent.method == "PATCH" and '"podCIDRs"' in sent.body else None
        taken = {cidr for write in self.last.values() for cidr in _ranges(write.value)}
        # The patch names the node only in its path.
        name = sent.url.partition("?")[0].rpartition("/")[2]
        nodes = [write.value for write in self.last.values() if write.kind == "nodes"]
        node = next((uid(each) for each in reversed(nodes) if at(each, "metadata", "name") == name), None)
        for cidr in _ranges(wanted):
            if cidr not in taken and node:
                yield from lead(("assign_range", {"n": node, "r": cidr}), ("reject_range", {"n": node, "r": cidr}))

    def _of_node(self, write: Write) -> Iterator[Proposal]:
        node = {"n": uid(write.value)}
        if write.creates:
            yield "register", node
        for cidr in _ranges(write.new):
            if cidr not in _ranges(write.old):
                yield from lead(("assign_range", node | {"r": cidr}), ("write_range", node | {"r": cidr}))
        if write.new:
            return
        if write.request.headers.get("user-agent", "").startswith(USER_AGENT):
            # A deletion without a UID was meant for the first node of that name.
            first = next(each for each, other in self.last.items() if path_of(other) == path_of(write))
            seen = at(write.body, "preconditions", "uid") or first
            if not has_taint(write.value, UNINITIALIZED):  # otherwise the cloud may not show the instance yet
                yield "terminate", {"i": seen}
            yield "look_up", {"c": CONTROLLER, "i": seen}
            yield "delete_node", {"c": CONTROLLER, "seen": seen} | node
        else:
            yield "delete_node_by_hand", node
        if _ranges(write.old):
            yield "observe_deletion", {"c": CONTROLLER} | node

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and isinstance(program.outside, Clouds)

    def explain_other(self, taken: Transition) -> Explained:
        """The end of a controller's step, with the load balancers that it has made or deleted."""
        _, before, _, (after, *_) = taken
        if not isinstance(before, Suspended) or not isinstance(before.before, Managing) or not isinstance(after, Managing):
            return STUTTER
        if not isinstance(after.outside, State):
            return STUTTER
        shown = [each.answer.body for each in before.answers if isinstance(each.answer, Got)]
        protected = frozenset((spec.finalizer, (uid(each),)) for each in shown if _is_protected(each))
        was, is_ = self._balancers(before.before.outside), self._balancers(after.outside)
        calls: list[Proposal] = []
        for each in sorted(is_ - was):
            calls += lead(("request_balancer", {"s": each}), ("create_balancer", {"s": each}))
        calls += [("delete_balancer", {"c": CONTROLLER, "s": each}) for each in sorted(was - is_)]
        return Explained.of({**IDLE, spec.balancer: was}, calls, {**IDLE, spec.balancer: is_})._replace(given=protected)

    def _balancers(self, cloud: Any) -> set[str]:
        """The Services with load balancers, which have their names."""
        paths = {f"services/{balancer.service}" for balancer in cloud.resources.balancers}
        return {uid(write.value) for write in self.writes if path_of(write) in paths}


def _of_service(write: Write) -> Iterator[Proposal]:
    service = {"s": uid(write.value)}
    if write.creates:
        yield "create_service", service
    if _is_protected(write.new) and not _is_protected(write.old):
        yield "add_finalizer", {"c": CONTROLLER} | service
    if write.deletes or is_marked(write):
        yield "delete_service", service
    if _is_protected(write.old) and not _is_protected(write.new):
        yield from lead(("delete_balancer", service), ("remove_finalizer", service))


def _ranges(node: Object | None) -> list[str]:
    return items(node, "spec", "podCIDRs")


def _is_protected(service: Object | None) -> bool:
    return FINALIZER in finalizers(service)


CLOUD = of_store(Cloud)
