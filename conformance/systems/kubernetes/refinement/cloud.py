"""The refinement mapping from the cloud controllers to models/cloud.py: load balancers, node removal and pod CIDRs.

With it, `explore --refines cloud` checks that no load balancer leaks, no node with an instance is deleted, and no CIDR is
assigned twice. abstraction.py explains how a mapping works.

All controllers count as one leader. A decision is checked in the sender's step, against what that has cached or read. So if the
API server's step finds that a range is taken, the sender has not observed it, which breaks the hypothesis `ranges_observed`.

Requests to the cloud are complete when the controller's step ends. Whether an instance exists is read from the simulated cloud
when the deletion of its node is sent.
"""

import json
from collections.abc import Iterator, Sequence
from typing import Any, cast

from kubeproof.conformance.explore.system import Transition
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    is_deleted,
    items,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import CLOUD_MANAGER, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import CONTROLLER
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    format_object_path,
    list_known,
    list_requests,
    sets_deletion_timestamp,
)
from kubeproof.conformance.systems.kubernetes.rules.cloud import FINALIZER, UNINITIALIZED
from kubeproof.impl.client.requests import NODES, SERVICES
from kubeproof.impl.cloud.cloud import State
from kubeproof.models import cloud as spec

LEADER = {"c": CONTROLLER}
IDLE: Tuples = {spec.leads: [CONTROLLER], spec.creating: (), spec.assigning: ()}
"""Between two steps no request is in flight."""


class Cloud(StoreAbstraction):
    """Maps Services and nodes. An instance is identified by its node's UID, and a load balancer by its Service's."""

    specification = spec.cloud
    kinds = ("services", "nodes")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._leads = False
        self._requested: list[str] = []
        """The ranges that the latest step's sender has taken for free."""

    def list_fixed_elements(self) -> Elements:
        nodes = [*map(uid, self.list_versions("nodes"))]
        return {spec.Node: nodes, spec.Instance: nodes}

    def compute_rigid(self, elements: Elements) -> Tuples:
        return {spec.instance: [(node, node) for node in elements[spec.Node]]}

    def compute_state(self) -> Tuples:
        services = self.get_latest_writes("services")
        nodes = self.get_latest_writes("nodes")
        return {
            **IDLE,
            spec.leads: [CONTROLLER] if self._leads else [],
            spec.present: [service for service, write in services.items() if write.new],
            spec.deleting: [service for service, write in services.items() if is_deleted(write.new)],
            spec.finalizer: [service for service, write in services.items() if _is_protected(write.new)],
            spec.registered: [node for node, write in nodes.items() if write.new],
            spec.has_range: [(node, cidr) for node, write in nodes.items() for cidr in _get_ranges(write.value)],
            PartialRelation(spec.gone): [(node, False) for node in self.list_fixed_elements()[spec.Node] if node not in nodes],
        }

    def get_prior_facts(self) -> Tuples:
        nodes = self.list_fixed_elements()[spec.Node]
        return {PartialRelation(spec.occupied): [(CONTROLLER, node, cidr, False) for node in nodes for cidr in self._requested]}

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        self._requested = []
        if not self._leads:
            self._leads = True
            yield "start", LEADER
        if step.sent and not writes:
            yield from self._explain_rejection(step.sent)
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        return _explain_service_write(write) if write.kind == "services" else self._explain_node_write(write)

    def _explain_rejection(self, sent: Sent) -> Iterator[Proposal]:
        """Map a rejected request to give a node a range. If a node has that range by now, the request is a stutter."""
        taken = {cidr for write in self.last.values() for cidr in _get_ranges(write.value)}
        nodes = [write.value for write in self.last.values() if write.kind == "nodes"]
        node = next((uid(candidate) for candidate in reversed(nodes) if name(candidate) == _get_target_name(sent)), None)
        for cidr in _read_wanted_ranges(sent):
            if cidr not in taken and node:
                self._requested.append(cidr)
                yield "assign_range", LEADER | {"n": node, "r": cidr}
                yield "reject_range", LEADER | {"n": node, "r": cidr}

    def _explain_node_write(self, write: Write) -> Iterator[Proposal]:
        node = {"n": uid(write.value)}
        if write.creates:
            yield "register", node
        for cidr in _get_ranges(write.new):
            if cidr not in _get_ranges(write.old):
                self._requested.append(cidr)
                yield "assign_range", LEADER | node | {"r": cidr}
                yield "write_range", node | {"r": cidr}
        if write.new:
            return
        if write.request.headers.get("user-agent", "").startswith(CLOUD_MANAGER):
            seen = self._find_intended_uid(name(write.value), write.body)
            # The sender's step has shown that the cloud lacks the instance. That of an uninitialized node may yet appear.
            if all(taint["key"] != UNINITIALIZED for taint in items(write.value, "spec", "taints")):
                yield "terminate", {"i": seen}
            yield "look_up", {"c": CONTROLLER, "i": seen}
            yield "delete_node", {"c": CONTROLLER, "seen": seen} | node
        else:
            yield "delete_node_by_hand", node
        if _get_ranges(write.old):
            yield "observe_deletion", LEADER | node

    def _find_intended_uid(self, node: str, options: Object | None) -> str:
        """Return the UID of the node that a deletion was meant for. Without a precondition, it is the first node of that name."""
        first = next(uid(version) for version in self.list_versions("nodes") if name(version) == node)
        return at(options, "preconditions", "uid") or first

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager)

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step in which the controller deletes a node, assigns a range, or ends a pass that has changed load balancers."""
        _, before, _, (after, *_) = taken
        for sent in list_requests(taken):
            if ranges := _read_wanted_ranges(sent):
                assert isinstance(after, Suspended)
                return _explain_assignment(after, _get_target_name(sent), ranges)
            if sent.agent.startswith(CLOUD_MANAGER) and sent.method == "DELETE" and sent.url.startswith(NODES.everywhere):
                assert isinstance(after, Suspended)
                return self._explain_deletion(after, sent)
        if not isinstance(before, Suspended) or not isinstance(before.before, Managing) or not isinstance(after, Managing):
            return STUTTER
        if not isinstance(after.outside, State):
            return STUTTER
        received = [reply.answer.body for reply in before.answers if isinstance(reply.answer, Got)]
        protected = [(CONTROLLER, uid(value)) for value in list_known(before, SERVICES, "Service") if _is_protected(value)]
        confirmed = frozenset((spec.finalizer, (uid(value),)) for value in received if _is_protected(value))
        old_balancers = self._find_balancers(before.before.outside)
        new_balancers = self._find_balancers(after.outside)
        calls: list[Proposal] = []
        for service in sorted(new_balancers - old_balancers):
            calls += [("request_balancer", LEADER | {"s": service}), ("create_balancer", LEADER | {"s": service})]
        calls += [("delete_balancer", {"c": CONTROLLER, "s": service}) for service in sorted(old_balancers - new_balancers)]
        # The API server's step has assumed `delete_balancer` before the removal of a finalizer. This shows whether that is true.
        released = {uid(value) for value in received if value.get("kind") == "Service" and not _is_protected(value)}
        leaked = sorted(released & old_balancers & new_balancers)
        calls += [("remove_finalizer", LEADER | {"s": service}) for service in leaked]
        known = {**IDLE, spec.balancer: old_balancers, spec.protected: protected}
        return MappedStep.of(known, calls, {**IDLE, spec.balancer: new_balancers})._replace(given=confirmed)

    def _explain_deletion(self, busy: Suspended, deletion: Sent) -> MappedStep:
        """Map the sending of a node's deletion.

        If the instance exists, return a `look_up` that the specification will reject. Otherwise the API server's step has the
        actions.
        """
        kept = [reply.answer for reply in busy.answers if isinstance(reply.answer, State)]
        cloud: Any = kept[0] if kept else cast(Managing, busy.before).outside
        meant = self._find_intended_uid(_get_target_name(deletion), json.loads(deletion.body or "{}"))
        versions = [version for version in self.list_versions("nodes") if uid(version) == meant]
        # The providerID cannot be changed once it is set.
        provider_id = max(at(version, "spec", "providerID") or "" for version in versions)
        instances = cloud.resources.instances
        existing = {instance.provider_id if provider_id else instance.name for instance in instances}
        if (provider_id or _get_target_name(deletion)) not in existing:
            return STUTTER
        return MappedStep.of({PartialRelation(spec.gone): [(meant, False)]}, [("look_up", {"c": CONTROLLER, "i": meant})], {})

    def _find_balancers(self, cloud: Any) -> set[str]:
        """Return the UIDs of the Services whose names have a load balancer in the cloud."""
        paths = {f"services/{balancer.service}" for balancer in cloud.resources.balancers}
        return {uid(write.value) for write in self.writes if format_object_path(write) in paths}


def _explain_service_write(write: Write) -> Iterator[Proposal]:
    service = {"s": uid(write.value)}
    if write.creates:
        yield "create_service", service
    if _is_protected(write.new) and not _is_protected(write.old):
        yield "add_finalizer", LEADER | service
    if write.deletes or sets_deletion_timestamp(write):
        yield "delete_service", service
    if _is_protected(write.old) and not _is_protected(write.new):
        yield "delete_balancer", LEADER | service
        yield "remove_finalizer", LEADER | service


def _explain_assignment(busy: Suspended, target: str, ranges: Sequence[str]) -> MappedStep:
    """Return an `assign_range` that the specification will reject if the sender knows that a range is taken.

    Otherwise the API server's step has the actions.
    """
    nodes = list_known(busy, NODES, "Node")
    occupied = [(CONTROLLER, uid(node), cidr) for node in nodes for cidr in _get_ranges(node)]
    taken = [cidr for *_, cidr in occupied if cidr in ranges]
    calls = [("assign_range", LEADER | {"n": uid(node), "r": cidr}) for node in nodes if name(node) == target for cidr in taken]
    return MappedStep.of({**IDLE, spec.occupied: occupied}, calls, {}) if calls else STUTTER


def _read_wanted_ranges(sent: Sent) -> list[str]:
    return _get_ranges(json.loads(sent.body)) if sent.method == "PATCH" and '"podCIDRs"' in sent.body else []


def _get_target_name(sent: Sent) -> str:
    return sent.url.partition("?")[0].rpartition("/")[2]


def _get_ranges(node: Object | None) -> list[str]:
    return items(node, "spec", "podCIDRs")


def _is_protected(service: Object | None) -> bool:
    return FINALIZER in finalizers(service)


CLOUD = build_store_mapping(Cloud)
