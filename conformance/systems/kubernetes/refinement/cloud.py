"""Load balancers, the removal of nodes, and the pod ranges of nodes, in the terms of models/cloud.py.

Each write of a controller is explained as that of a leader which has just begun, with what is stored at that moment. So it does
not matter how long the real one has run: it may not do what a new one could not do. Requests to the cloud are done when the
controller's step ends.
"""

from __future__ import annotations

import json
from collections.abc import Hashable, Iterator
from typing import Any

from kubeproof.conformance.refinement.judge import Abstract, Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Got, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.outside import Clouds
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Suspended
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    NOTHING,
    Change,
    Proposal,
    StoreMap,
    abstract,
    of_store,
    only,
)
from kubeproof.impl.client.requests import Object
from kubeproof.impl.cloud.cloud import State
from kubeproof.impl.cloud.services import FINALIZER
from kubeproof.impl.cloud.taints import UNINITIALIZED, has_taint
from kubeproof.models import cloud as spec

SERVICES, NODES = "/registry/services/", "/registry/nodes/"
CONTROLLER = "controller"
CLOUD_MANAGER = "cloud-controller-manager"


class Cloud(StoreMap):
    """An instance has the uid of its node, and a load balancer that of its Service."""

    specification = spec.cloud

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and isinstance(program.outside, Clouds)

    def world(self) -> World:
        nodes = [name for name, change in self.every.items() if change.key.startswith(NODES)]
        ranges = {each for log in self.logs for changes in self.changes(log) for change in changes for each in _ranges(change)}
        return World(
            universes={
                spec.Service: [name for name, change in self.every.items() if change.key.startswith(SERVICES)],
                spec.Node: nodes,
                spec.Instance: nodes,
                spec.Range: sorted(ranges),
                spec.Controller: [CONTROLLER],
            },
            rigid={},
            values={spec.instance: {(each,): each for each in nodes}},
        )

    def known(self, state: Stored | None) -> Known:
        known, last = _nobody_leads(), self.last(state)
        services = {name: change for name, change in last.items() if change.key.startswith(SERVICES)}
        nodes = {name: change for name, change in last.items() if change.key.startswith(NODES)}
        known.close(spec.present, (), *(name for name, change in services.items() if change.new))
        known.close(
            spec.deleting, (), *(name for name, change in services.items() if change.new is None or _is_deleted(change.new))
        )
        known.close(spec.finalizer, (), *(name for name, change in services.items() if change.new and _is_protected(change.new)))
        known.close(spec.registered, (), *(name for name, change in nodes.items() if change.new))
        only(known, spec.has_range, ((name, each) for name, change in nodes.items() for each in _ranges(change)))
        for name, change in self.every.items():
            if change.key.startswith(NODES) and name not in nodes:
                known.set(spec.gone, (name,), False)
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        if before == after and sent is not None:
            yield from self._rejected(after, sent)
        for change in self.new(before, after):
            if change.key.startswith(SERVICES):
                yield from _of_service(change)
            elif change.key.startswith(NODES):
                gone = [name for name, each in self.last(before).items() if each.key == change.key and each.new is None]
                yield from _of_node(change, sent, *gone)
                if change.new is None and _ranges(change):
                    yield "observe_deletion", {"c": CONTROLLER, "n": change.uid}

    def _rejected(self, state: Stored, sent: Sent) -> Iterator[Proposal]:
        """A range that the API server has not given to a node. If a node has it meanwhile, the request is a stutter."""
        wanted = json.loads(sent.body) if sent.method == "PATCH" and '"podCIDRs"' in sent.body else {"spec": {}}
        taken = {each for change in self.last(state).values() for each in _ranges(change)}
        for each in wanted["spec"].get("podCIDRs", ()):
            if each not in taken and (node := wanted.get("metadata", {}).get("uid")):
                yield from _led(("assign_range", {"n": node, "r": each}), ("reject_range", {"n": node, "r": each}))

    def of_program(self, before: Hashable, after: Hashable) -> Abstract:
        """The end of a controller's step, with the load balancers that it has made or deleted."""
        if not isinstance(before, Suspended) or not isinstance(before.before, Managing) or not isinstance(after, Managing):
            return NOTHING
        if not isinstance(after.outside, State):
            return NOTHING
        shown = [each.answer.body for each in before.answers if isinstance(each.answer, Got)]
        protected = frozenset((spec.finalizer, (each["metadata"]["uid"],)) for each in shown if _is_protected(each))
        was, is_ = self._balancers(before.before), self._balancers(after)
        calls: list[Proposal] = []
        for each in sorted(is_ - was):
            calls += _led(("request_balancer", {"s": each}), ("create_balancer", {"s": each}))
        calls += [("delete_balancer", {"c": CONTROLLER, "s": each}) for each in sorted(was - is_)]
        known, then = _nobody_leads(), _nobody_leads()
        known.close(spec.balancer, (), *was)
        then.close(spec.balancer, (), *is_)
        return abstract(known, calls, then, protected)

    def _balancers(self, state: Managing) -> set[str]:
        """The Services with load balancers, which have their names."""
        outside: Any = state.outside
        names = {SERVICES + each.service for each in outside.resources.balancers}
        return {name for name, change in self.every.items() if change.key in names}


def _nobody_leads() -> Known:
    """Between two steps no leader is at work, and no request is on its way."""
    known = Known()
    for relation in (spec.leads, spec.creating, spec.assigning):
        known.close(relation, ())
    return known


def _led(*proposals: Proposal) -> list[Proposal]:
    """What a new leader does."""
    led = [(name, {"c": CONTROLLER} | arguments) for name, arguments in proposals]
    return [("start", {"c": CONTROLLER}), *led, ("stop", {"c": CONTROLLER})]


def _of_service(change: Change) -> Iterator[Proposal]:
    old, new, service = change.old, change.new, {"s": change.uid}
    if old is None:
        yield "create_service", service
    if new and _is_protected(new) and not (old and _is_protected(old)):
        yield "add_finalizer", {"c": CONTROLLER} | service
    if (new is None or _is_deleted(new)) and not (old and _is_deleted(old)):
        yield "delete_service", service
    if old and _is_protected(old) and not (new and _is_protected(new)):
        yield from _led(("delete_balancer", service), ("remove_finalizer", service))


def _of_node(change: Change, sent: Sent | None, *gone: str) -> Iterator[Proposal]:
    """The change of a node. Others of the same name are `gone`: a deletion without a UID was meant for the first of them."""
    node = {"n": change.uid}
    if change.old is None:
        yield "register", node
    for each in _ranges(change) if change.new else ():
        if not change.old or each not in change.old["spec"].get("podCIDRs", ()):
            yield from _led(("assign_range", node | {"r": each}), ("write_range", node | {"r": each}))
    if change.new or change.old is None:
        return
    if sent is None or not sent.agent.startswith(CLOUD_MANAGER):
        yield "delete_node_by_hand", node
        return
    seen = json.loads(sent.body or "{}").get("preconditions", {}).get("uid") or (*gone, change.uid)[0]
    if not has_taint(change.old, UNINITIALIZED):  # otherwise the cloud may not show the instance yet
        yield "terminate", {"i": seen}
    yield "look_up", {"c": CONTROLLER, "i": seen}
    yield "delete_node", {"c": CONTROLLER, "seen": seen} | node


def _ranges(change: Change) -> list[str]:
    return change.value["spec"].get("podCIDRs") or [] if change.key.startswith(NODES) else []


def _is_deleted(value: Object) -> bool:
    return "deletionTimestamp" in value["metadata"]


def _is_protected(value: Object) -> bool:
    return FINALIZER in (value.get("metadata", {}).get("finalizers") or ())


CLOUD = of_store(Cloud)
