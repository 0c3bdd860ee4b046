"""Maps the finalizers of Services, the deletions of nodes and the ranges of their pods in logs to models/cloud.py."""

from functools import lru_cache
from ipaddress import IPv4Network, IPv6Network, ip_network

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import ANY_LAG
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.cached import add_doubt, find_creation, is_settled
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, decide, follow, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, finalizers, has, is_deleted, items, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decision
from kubeproof.conformance.systems.kubernetes.rules.cloud import CLOUD_NODES, FINALIZER
from kubeproof.impl.apiserver.addresses import normalize
from kubeproof.models import cloud as spec

NEEDS = "a range that a controller gives to a node, or a finalizer for a load balancer, with their bodies"
CHOICES = (
    "the cloud may have lost the instance of a node that is not ready, and has deleted the load balancer of a released Service; "
    f"{ANY_LAG}"
)
SHARED_ACCOUNT = "cloud-controller-manager"
"""Without --use-service-account-credentials, all controllers of the manager usually have this one."""
SERVICE_CONTROLLERS = "service-controller", SHARED_ACCOUNT
NODE_CONTROLLERS = *CLOUD_NODES, SHARED_ACCOUNT
OWN_CONTROLLER = "the provider has a Service controller of its own, with another finalizer"
INGRESS = "status", "loadBalancer", "ingress"
_ARGUMENTS = {"c": "controller", "s": "service", "n": "node", "seen": "node", "i": "instance", "r": "range"}


def _explain(state: Tuples, *actions: str) -> Run:
    calls: list[Proposal] = [(action, _ARGUMENTS) for action in actions]
    return Run.of(spec.cloud, {spec.instance: [("node", "instance")], **state}, calls)


def _decide_service(checker: StepChecker, write: Write, history: History) -> Decision | None:
    had_finalizer = FINALIZER in finalizers(write.old)
    has_finalizer = FINALIZER in finalizers(write.new)
    state: Tuples = {spec.present: ["service"], spec.deleting: list_if(is_deleted(write.old), "service")}
    if write.creates or write.deletes:
        is_balanced = at(write.value, "spec", "type") == "LoadBalancer"
        return follow(checker, _explain({}, "create_service" if write.creates else "delete_service")) if is_balanced else None
    if write.actor not in SERVICE_CONTROLLERS:
        return None
    if had_finalizer == has_finalizer:
        return _decide_addresses(checker, write, history) if sets_addresses(write) else None
    if has_finalizer:
        return decide(checker, [_explain(state, "start", "add_finalizer")])
    return follow(checker, _explain(state, "start", "delete_balancer", "remove_finalizer"))


def sets_addresses(write: Write) -> bool:
    """Whether a write gives a Service new addresses of a load balancer."""
    return items(write.new, *INGRESS) not in ([], items(write.old, *INGRESS))


def _decide_addresses(checker: StepChecker, write: Write, history: History) -> Decision | None:
    """A call to the cloud may take any time, so the finalizer may be that of any earlier version."""
    services = history.find_cached("services", make_object_key(write.value))
    versions = (version.write.value for version in iter_version_chain(services.latest))
    is_protected = any(FINALIZER in finalizers(service) for service in versions)
    if not (is_protected or find_creation(write, history)):
        return None
    state: Tuples = {spec.present: ["service"], spec.finalizer: list_if(is_protected, "service")}
    decision = decide(checker, [_explain(state, "start", "request_balancer", "create_balancer")])
    return qualify_rejection(decision, write, services)


def qualify_rejection(decision: Decision, write: Write, services: Cached) -> Decision:
    """Return the decision about a write of a Service, which may be that of a provider's own controller under the same account.

    Such a controller gives itself away by a finalizer that the manager's own never adds.
    """
    if not decision.rejection:
        return decision
    writes = [version.write for version in iter_version_chain(services.latest) if uid(version.write.value) == uid(write.value)]
    for each in (write, *writes):
        if each.actor == write.actor and {*finalizers(each.new)} - {*finalizers(each.old), FINALIZER}:
            return Decision(caveat=OWN_CONTROLLER)
    return add_doubt(decision, services)


def _decide_node(checker: StepChecker, write: Write, history: History) -> Decision | None:
    is_controller = write.actor in NODE_CONTROLLERS
    if write.creates:
        return follow(checker, _explain({}, "register"))
    if write.deletes:
        return (
            _decide_deletion(checker, write, history) if is_controller else follow(checker, _explain({}, "delete_node_by_hand"))
        )
    had = items(write.old, "spec", "podCIDRs")
    if not is_controller or items(write.new, "spec", "podCIDRs") in ([], had):
        return None
    holders = [node for node in history.before.all("nodes") if _overlaps(node, write.value)]
    observed = list_if(any(_is_observed(node, write, history) for node in holders), ("controller", "other", "range"))
    state: Tuples = {
        spec.leads: ["controller"],
        spec.registered: ["node", "other"],
        spec.has_range: [*list_if(holders, ("other", "range")), *list_if(had, ("node", "former range"))],
        spec.occupied: observed,
    }
    # Without the guard for what it has observed, a controller could have overlooked the range, too.
    states = [state, {**state, spec.occupied: ()}]
    return decide(checker, (_explain(each, "assign_range", "write_range") for each in states))


def _decide_deletion(checker: StepChecker, write: Write, history: History) -> Decision:
    """All that logs show of the end of an instance is that its node is not ready."""
    nodes = history.find_cached("nodes", make_object_key(write.value))
    if any(node and not has(node, "Ready") for node in nodes):
        return decide(checker, [_explain({}, "terminate", "look_up", "delete_node")])
    return add_doubt(decide(checker, [_explain({}, "look_up", "delete_node"), _explain({}, "delete_node")]), nodes)


def _is_observed(other: Object, write: Write, history: History) -> bool:
    """Whether the sender of a write has assigned another node's range, or that is older than the written node."""
    cached = history.find_cached("nodes", make_object_key(other), find_creation(write, history))
    writes = [version.write for version in iter_version_chain(cached.latest) if uid(version.write.value) == uid(other)]
    is_own = any(each.actor == write.actor and _parse_ranges(each.old) != _parse_ranges(each.new) for each in writes)
    return is_own or (is_settled(cached, history) and all(map(_parse_ranges, cached)))


def _overlaps(other: Object, node: Object) -> bool:
    return uid(other) != uid(node) and any(one.overlaps(own) for one in _parse_ranges(other) for own in _parse_ranges(node))


def _parse_ranges(node: Object | None) -> frozenset[IPv4Network | IPv6Network]:
    return _parse_cidrs(*items(node, "spec", "podCIDRs"))


@lru_cache(1 << 14)
def _parse_cidrs(*cidrs: str) -> frozenset[IPv4Network | IPv6Network]:
    return frozenset(ip_network(normalize(cidr), strict=False) for cidr in cidrs)


ORACLES = (
    WriteOracle("cloud", _decide_service, NEEDS, ("services",), is_selective=True),
    WriteOracle("cloud", _decide_node, NEEDS, ("nodes",), choices=CHOICES, is_selective=True),
)
