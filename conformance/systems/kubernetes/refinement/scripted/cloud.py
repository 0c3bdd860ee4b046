"""The refinement mapping from the Service controller in a script to models/cloud.py.

The specification proves that no load balancer leaks, provided that its Service has a finalizer from before its creation until
after its deletion. In a script, each API write and each call to the cloud is a step of its own. So this mapping (see
../abstraction.py) checks their exact order, with crashes and failed calls in between. A request for a load balancer is checked
against the Service that the controller has cached, or has just got as a response.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, finalizers, is_deleted, name, namespace
from kubeproof.conformance.systems.kubernetes.objects.writes import CLOUD_MANAGER, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import build_script_mapping
from kubeproof.conformance.systems.kubernetes.rules.cloud import FINALIZER
from kubeproof.conformance.systems.kubernetes.scripted.caches import SenderCache
from kubeproof.conformance.systems.kubernetes.scripted.execution import CALL, CRASH, ERROR, Step
from kubeproof.impl.cloud.calls import EnsureLoadBalancer, EnsureLoadBalancerDeleted
from kubeproof.models import cloud as spec

LEADER = {"c": CLOUD_MANAGER}


class Balancers(Abstraction):
    """Identifies a Service and its load balancer by their shared name, so a script may not use a name twice."""

    specification = spec.cloud
    kinds = ("services",)

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._leads = False
        self._services: dict[str, Object | None] = {}
        self._balancers: set[str] = set()
        self._cache: Tuples = {}

    def list_uncovered(self) -> list[str]:
        names = [name(write.value) for write in self.writes if write.kind == "services" and write.creates]
        is_covered = len(names) == len({*names}) and any(
            service["spec"]["type"] == "LoadBalancer" for service in self.list_versions("services")
        )
        return [] if is_covered else ["scripts without load balancers, or that use the name of a Service twice"]

    def compute_state(self) -> Tuples:
        return {
            spec.leads: [CLOUD_MANAGER] if self._leads else [],
            spec.present: [key for key, service in self._services.items() if service],
            spec.deleting: [key for key, service in self._services.items() if is_deleted(service)],
            spec.finalizer: [key for key, service in self._services.items() if FINALIZER in finalizers(service)],
            spec.balancer: self._balancers,
            spec.creating: (),
        }

    def get_prior_facts(self) -> Tuples:
        return self._cache

    def follow(self, writes: Sequence[Write], step: Step) -> Iterator[Proposal]:
        self._cache = {}
        if step.name == CRASH:
            yield "stop", LEADER
        if step.name == CRASH or not self._leads:
            self._leads = True
            yield "start", LEADER
        yield from super().follow(writes, step)
        match step.cause if step.name in (CALL, ERROR) else None:
            case EnsureLoadBalancer(service):
                assert step.sender_cache is not None
                self._cache = _describe_cache(step.sender_cache)
                yield "request_balancer", LEADER | {"s": service}
                yield "lose_request" if step.name == ERROR else "create_balancer", LEADER | {"s": service}
                if step.name != ERROR:
                    self._balancers.add(service)
            case EnsureLoadBalancerDeleted(service) if step.name != ERROR:
                self._balancers.discard(service)
                yield "delete_balancer", LEADER | {"s": service}

    def explain(self, write: Write) -> Iterator[Proposal]:
        key = _format_key(write.value)
        self._services[key] = write.new
        service = {"s": key}
        had_finalizer, has_finalizer = (FINALIZER in finalizers(value) for value in (write.old, write.new))
        if write.creates:
            yield "create_service", service
        if write.deletes:
            yield "delete_service", service
        if has_finalizer and not had_finalizer:
            yield "add_finalizer", LEADER | service
        if had_finalizer and not has_finalizer:
            # The cloud has confirmed that there is no load balancer. If there still is one, the state shows it.
            yield "delete_balancer", LEADER | service
            yield "remove_finalizer", LEADER | service


def _describe_cache(cache: SenderCache) -> Tuples:
    received = [body for body in cache.responses if body.get("kind") == "Service"]
    known = {_format_key(service): service for service in (*cache.services, *received)}
    return {spec.protected: [(CLOUD_MANAGER, key) for key, service in known.items() if FINALIZER in finalizers(service)]}


def _format_key(service: Object) -> str:
    return f"{namespace(service)}/{name(service)}"


BALANCERS = build_script_mapping(Balancers)
