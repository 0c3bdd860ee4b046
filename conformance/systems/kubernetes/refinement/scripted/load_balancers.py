"""The refinement mapping from the Service controller in a script to models/load_balancers.py.

Writes give what Services want and which nodes are eligible, and calls to the cloud give the load balancers. An event counts as
outstanding until all informers have caught up. The queues stay unknown: a lost wake-up is a run that misses the theorem's goal.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, labels, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.cloud import EXCLUDED
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, CRASH, ERROR, LATE_CALL, SLOW_CALL, Step
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait
from kubeproof.impl.cloud.calls import EnsureLoadBalancer, EnsureLoadBalancerDeleted, UpdateLoadBalancer
from kubeproof.models import load_balancers as spec

Nodes = tuple[str, ...]


class LoadBalancers(Abstraction):
    """Identifies a Service and its load balancer by their shared name, and a set of nodes by their sorted names."""

    specification = spec.load_balancers
    kinds = ("services", "nodes")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._services = sorted({_format_key(each) for each in self.list_versions("services") if _wants_balancer(each)})
        self._wanting: set[str] = set()
        self._eligible: Nodes = ()
        self._backends: dict[str, Nodes] = {}
        self._requested: dict[str, Nodes] = {}
        self._unobserved: set[str] = set()
        self._has_node_event = False
        self._abandoned: list[object] = []
        """The calls that have timed out. A retry is an equal call, but another object."""
        self._prior: Tuples = {}

    def list_uncovered(self) -> list[str]:
        return [] if self._services else ["scripts without load balancers"]

    def list_fixed_elements(self) -> Elements:
        return {spec.Service: self._services}

    def compute_state(self) -> Tuples:
        return {
            spec.wants: self._wanting,
            spec.eligible: [(self._eligible,)],
            spec.balancer: self._backends,
            spec.backends: self._backends.items(),
            spec.ensuring: self._requested,
            spec.requested: self._requested.items(),
            spec.service_event: self._unobserved,
            spec.node_event: [()] if self._has_node_event else [],
        }

    def get_prior_facts(self) -> Tuples:
        return self._prior

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        self._prior = {}
        yield from super().follow(writes, step)
        if step.name == CRASH:
            self._requested.clear()
            yield "restart", {}
        elif step.name == CAUGHT_UP:
            yield from (("observe_service", {"s": service}) for service in sorted(self._unobserved))
            if self._has_node_event:
                yield "observe_nodes", {}
            self._unobserved.clear()
            self._has_node_event = False
        else:
            yield from self._explain_call(step)

    def _explain_call(self, step: Step) -> Iterator[Proposal]:
        match step.cause:
            case EnsureLoadBalancer(service, nodes) | UpdateLoadBalancer(service, nodes) if step.name in (ERROR, LATE_CALL):
                self._abandoned.append(step.cause)
                self._requested.pop(service, None)
                yield "fail", {"s": service, "nodes": nodes}
            case EnsureLoadBalancer(service, nodes):
                if service not in self._requested and not any(call is step.cause for call in self._abandoned):
                    self._requested[service] = nodes
                    yield "start_ensure", {"s": service, "nodes": nodes}
                if step.name != SLOW_CALL:
                    self._requested.pop(service, None)
                    self._backends[service] = nodes
                    yield "complete_ensure", {"s": service}
            case UpdateLoadBalancer(service, nodes) if step.name != SLOW_CALL:
                if service in self._backends:
                    # That the worker calls the cloud shows that it has noted other nodes.
                    self._prior = {spec.noted: [(service, self._backends[service])]}
                    self._backends[service] = nodes
                yield "update_backends", {"s": service, "nodes": nodes}
            case EnsureLoadBalancerDeleted(service) if step.name not in (ERROR, LATE_CALL, SLOW_CALL):
                self._backends.pop(service, None)
                yield "delete_balancer", {"s": service}

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "nodes":
            nodes = [each.new for each in self.get_latest_writes("nodes").values() if each.new]
            eligible = tuple(sorted(name(node) for node in nodes if labels(node).get(EXCLUDED, "false") == "false"))
            if eligible != self._eligible:
                self._eligible = eligible
                self._has_node_event = True
                yield "change_nodes", {"nodes": eligible}
        elif _wants_balancer(write.old) != _wants_balancer(write.new):
            service = _format_key(write.value)
            self._wanting ^= {service}
            self._unobserved.add(service)
            yield "change_service", {"s": service}


def _wants_balancer(service: Object | None) -> bool:
    if service is None or is_deleted(service):
        return False
    return service["spec"]["type"] == "LoadBalancer" and "loadBalancerClass" not in service["spec"]


def _format_key(service: Object) -> str:
    return f"{namespace(service)}/{name(service)}"


def _list_unsupported(script: Script) -> list[str]:
    if script.cloud_controllers is None:
        return ["scripts without cloud controllers"]
    is_plain = all(isinstance(action, Send | Wait | Converge) for action in script.actions)
    return [] if is_plain else ["scripts with other actions than requests and waiting, which may change the cloud"]


LOAD_BALANCERS = build_script_mapping(LoadBalancers, _list_unsupported)
