"""Load balancers, the removal of nodes, and the pod ranges of nodes, in the terms of models/cloud.py.

Each write of a controller is explained as that of a leader which has just begun, with what is stored at that moment. So it does
not matter how long the real one has run: it may not do what a new one could not do. Requests to the cloud are done when the
controller's step ends. Whether an instance is gone is read from the simulated cloud when the deletion of its node is sent.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import Any, cast

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.outside import Clouds
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    items,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import STUTTER, Elements, Explained, Partly, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import CONTROLLER, lead
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, is_marked, of_store, path_of
from kubeproof.impl.client.requests import NODES
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.cloud.calls import InstanceExists
from kubeproof.impl.cloud.cloud import State
from kubeproof.impl.cloud.services import FINALIZER
from kubeproof.impl.cloud.taints import UNINITIALIZED, has_taint
from kubeproof.models import cloud as spec

IDLE: Tuples = dict.fromkeys((spec.leads, spec.creating, spec.assigning), ())
"""Between two steps no leader is active, and no request is in flight."""


class Cloud(OfStore):
    """An instance has the uid of its node, and a load balancer that of its Service."""

    specification = spec.cloud
    kinds = ("services", "nodes")

    def fixed(self) -> Elements:
        nodes = [*map(uid, self.versions("nodes"))]
        return {spec.Node: nodes, spec.Instance: nodes}

    def rigid(self, elements: Elements) -> Tuples:
        return {spec.instance: [(node, node) for node in elements[spec.Node]]}

    def state(self) -> Tuples:
        services = self.latest("services")
        nodes = self.latest("nodes")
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
        nodes = [write.value for write in self.last.values() if write.kind == "nodes"]
        node = next((uid(each) for each in reversed(nodes) if name(each) == _name_in(sent)), None)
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
            seen = self._find_meant(name(write.value), write.body)
            # The sender's step has shown that the cloud lacks the instance. That of an uninitialized node may yet appear.
            if not has_taint(write.value, UNINITIALIZED):
                yield "terminate", {"i": seen}
            yield "look_up", {"c": CONTROLLER, "i": seen}
            yield "delete_node", {"c": CONTROLLER, "seen": seen} | node
        else:
            yield "delete_node_by_hand", node
        if _ranges(write.old):
            yield "observe_deletion", {"c": CONTROLLER} | node

    def _find_meant(self, node: str, options: Object | None) -> str:
        """A deletion without a UID was meant for the first node of that name."""
        first = next(uid(each) for each in self.versions("nodes") if name(each) == node)
        return at(options, "preconditions", "uid") or first

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and isinstance(program.outside, Clouds)

    def explain_other(self, taken: Transition) -> Explained:
        """A controller deletes a node, or its step ends with the load balancers that it has made or deleted."""
        _, before, _, (after, sends, *_) = taken
        for sent in [message.body.request for message in sends if isinstance(message.body, Asked)]:
            if isinstance(sent, Sent) and sent.method == "DELETE" and sent.url.startswith(NODES.everywhere):
                assert isinstance(after, Suspended)
                return self._explain_deletion(after, sent)
        if not isinstance(before, Suspended) or not isinstance(before.before, Managing) or not isinstance(after, Managing):
            return STUTTER
        if not isinstance(after.outside, State):
            return STUTTER
        shown = [each.answer.body for each in before.answers if isinstance(each.answer, Got)]
        protected = frozenset((spec.finalizer, (uid(each),)) for each in shown if _is_protected(each))
        was = self._balancers(before.before.outside)
        is_ = self._balancers(after.outside)
        calls: list[Proposal] = []
        for each in sorted(is_ - was):
            calls += lead(("request_balancer", {"s": each}), ("create_balancer", {"s": each}))
        calls += [("delete_balancer", {"c": CONTROLLER, "s": each}) for each in sorted(was - is_)]
        # The API server's step has assumed `delete_balancer` before the removal of a finalizer. This shows whether that is true.
        released = {uid(each) for each in shown if each.get("kind") == "Service" and not _is_protected(each)}
        for each in sorted(released & was & is_):
            calls += lead(("remove_finalizer", {"s": each}))
        return Explained.of({**IDLE, spec.balancer: was}, calls, {**IDLE, spec.balancer: is_})._replace(given=protected)

    def _explain_deletion(self, busy: Suspended, deletion: Sent) -> Explained:
        """If the cloud has the instance, no `look_up` can have missed it. Otherwise the API server's step has the actions."""
        kept = [each.answer for each in busy.answers if isinstance(each.answer, State)]
        cloud: Any = kept[0] if kept else cast(Managing, busy.before).outside
        meant = self._find_meant(_name_in(deletion), json.loads(deletion.body or "{}"))
        versions = [each for each in self.versions("nodes") if uid(each) == meant]
        provider_id = max(at(each, "spec", "providerID") or "" for each in versions)  # It cannot be changed once it is set.
        if InstanceExists(_name_in(deletion), provider_id).read(cloud.resources) is None:
            return STUTTER
        return Explained.of({Partly(spec.gone): [(meant, False)]}, [("look_up", {"c": CONTROLLER, "i": meant})], {})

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


def _name_in(sent: Sent) -> str:
    return sent.url.partition("?")[0].rpartition("/")[2]


def _ranges(node: Object | None) -> list[str]:
    return items(node, "spec", "podCIDRs")


def _is_protected(service: Object | None) -> bool:
    return FINALIZER in finalizers(service)


CLOUD = of_store(Cloud)
