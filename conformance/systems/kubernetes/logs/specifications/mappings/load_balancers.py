"""Maps the Service controller's writes to models/load_balancers/.

It adds its finalizer before it ensures a load balancer, writes the addresses afterwards, and removes the finalizer when it has
deleted the load balancer.
"""

from functools import cache

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cloud import (
    SERVICE_CONTROLLERS,
    qualify_rejection,
    sets_addresses,
)
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, REMOVES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.conformance.systems.kubernetes.rules.cloud import FINALIZER
from kubeproof.models.load_balancers import state as spec

NEEDS = "writes of Services by the cloud's Service controller, with their bodies"
CHOICES = f"the cloud has done what the controller's writes say, with the right backends; {ANY_LAG}"


@cache
def build_run(*actions: str, is_wanted: bool) -> Run:
    """Return the run in which a leader that has cached a Service takes some actions."""
    observed = ("change_service", "observe_service") if is_wanted else ()
    arguments = {"c": "controller", "k": "call", "s": "service", "nodes": "nodes", "is_wanted": is_wanted}
    calls: list[Proposal] = [(action, arguments) for action in (*observed, *actions)]
    before: Tuples = {spec.eligible: [("nodes",)], spec.leads: ["controller"], spec.cached_nodes: [("controller", "nodes")]}
    return Run.of(spec.load_balancers, before, calls)


def _decide(checker: StepChecker, write: Write, history: History) -> Decision | None:
    had_finalizer = FINALIZER in finalizers(write.old)
    has_finalizer = FINALIZER in finalizers(write.new)
    actions: tuple[str, ...]
    if had_finalizer != has_finalizer:
        actions = ("start_ensure",) if has_finalizer else ("delete_balancer", "complete_deletion")
    elif sets_addresses(write):
        actions = "start_ensure", "complete_ensure"
    else:
        return None
    services = history.find_cached("services", make_object_key(write.value))
    # The controller removes only a finalizer that it has read.
    read = [service for service in services if service and (FINALIZER in finalizers(service) or "start_ensure" in actions)]
    runs = (build_run(*actions, is_wanted=_wants_balancer(service)) for service in read or [write.value])
    return qualify_rejection(decide(checker, runs), write, services)


def _follow_node(checker: StepChecker, _write: Write, _history: History) -> Decision:
    return follow(checker, build_run("change_nodes", is_wanted=False))


def _wants_balancer(service: Object) -> bool:
    is_ours = at(service, "spec", "type") == "LoadBalancer" and at(service, "spec", "loadBalancerClass") is None
    return is_ours and not is_deleted(service)


ORACLES = (
    WriteOracle("load_balancers", _decide, NEEDS, ("services",), SERVICE_CONTROLLERS, (UPDATES, REMOVES), choices=CHOICES),
    WriteOracle("load_balancers", _follow_node, NEEDS, ("nodes",), changes=(CREATES,), is_selective=True),
)
