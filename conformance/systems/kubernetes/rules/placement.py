"""Rules about the scheduler: what the filters promise, stated anew from the documentation of Kubernetes, and preemption."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    amount,
    at,
    claims,
    controller,
    has_ended,
    is_active,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    selects,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, Rule, converged, on
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, VOLUMES, bound_volume

SCHEDULER = "kube-scheduler"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"

Filter = Callable[[Object, Object, Objects], bool]
"""Whether a pod may be placed on a node, beside the other pods of a state."""


def is_binding(write: Write) -> bool:
    """Whether a write gives a pod its node."""
    return write.old is not None and not node_of(write.old) and bool(node_of(write.new))


def placed(objects: Objects, besides: Object) -> list[Object]:
    """Return the other pods that occupy a node which exists."""
    others = [pod for pod in objects.all("pods") if not has_ended(pod) and uid(pod) != uid(besides)]
    return [pod for pod in others if objects.get("nodes", node_of(pod))]


def _neighbours(pod: Object, node: Object, objects: Objects) -> list[Object]:
    return [other for other in placed(objects, pod) if node_of(other) == name(node)]


def request(pod: Object, resource: str) -> Fraction:
    """Return the peak of a pod's requests. An init container runs beside the sidecars before it."""
    sidecars = peak = Fraction(0)
    for container in items(pod, "spec", "initContainers"):
        own = amount(at(container, "resources", "requests", resource))
        peak = max(peak, sidecars + own)
        sidecars += own if container.get("restartPolicy") == "Always" else 0
    running = sidecars + sum(amount(at(container, "resources", "requests", resource)) for container in pod["spec"]["containers"])
    return Fraction(1) if resource == "pods" else max(peak, running)


def capacity_is_kept(pod: Object, node: Object, objects: Objects) -> bool:
    """The requests of a node's pods do not exceed what it has of any resource."""
    pods, allocatable = [pod, *_neighbours(pod, node, objects)], node["status"]["allocatable"]
    resources = [resource for resource in ("pods", "cpu", "memory", "example.com/gpu") if request(pod, resource)]
    return all(sum(request(other, resource) for other in pods) <= amount(allocatable.get(resource)) for resource in resources)


def _is_among(node: Object, selector: Object | None) -> bool:
    return selector is None or any(selects(term, labels(node)) for term in selector["nodeSelectorTerms"])


def nodes_are_selected(pod: Object, node: Object, _objects: Objects) -> bool:
    """A pod is bound to a node that its node selector and its required node affinity match."""
    has_labels = selects({"matchLabels": at(pod, "spec", "nodeSelector")}, labels(node))
    return has_labels and _is_among(node, at(pod, "spec", "affinity", "nodeAffinity", REQUIRED))


def strict_taints(node: Object) -> list[Object]:
    """Return the taints that keep new pods away. A cordon counts as one."""
    cordon = [{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}] if node["spec"].get("unschedulable") else []
    return taints(node, "NoSchedule", "NoExecute") + cordon


def taints_are_tolerated(pod: Object, node: Object, _objects: Objects) -> bool:
    """A pod is bound to a node whose taints and cordon it tolerates."""
    return all(tolerations(pod, taint) for taint in strict_taints(node))


def share_a_port(pod: Object, other: Object) -> bool:
    """Whether two pods want the same port and protocol on an address of their node."""
    ours, theirs = (
        [port for each in one["spec"]["containers"] for port in items(each, "ports") if "hostPort" in port]
        for one in (pod, other)
    )
    return any(
        (one["hostPort"], one["protocol"]) == (two["hostPort"], two["protocol"])
        and (one.get("hostIP") == two.get("hostIP") or "hostIP" not in one or "hostIP" not in two)
        for one in ours
        for two in theirs
    )


def ports_are_exclusive(pod: Object, node: Object, objects: Objects) -> bool:
    """No two pods of a node have the same host port."""
    return not any(share_a_port(pod, other) for other in _neighbours(pod, node, objects))


def _matches(term: Object, pod: Object, other: Object, objects: Objects) -> bool:
    """Whether a term of a pod's affinity is about another pod."""
    listed = items(term, "namespaces") or ([] if "namespaceSelector" in term else [namespace(pod)])
    is_selected = selects(term.get("namespaceSelector"), labels(objects.get("namespaces", namespace(other))))
    return (namespace(other) in listed or is_selected) and selects(term["labelSelector"], labels(other))


def repelling_keys(pod: Object, other: Object, objects: Objects) -> set[str]:
    """Return the topology keys in whose domains the required anti-affinity of a pod forbids another."""
    terms = items(pod, "spec", "affinity", "podAntiAffinity", REQUIRED)
    return {term["topologyKey"] for term in terms if _matches(term, pod, other, objects)}


def share_a_domain(key: str, node: Object, other: Object | None) -> bool:
    """Whether two nodes have the same value of a topology key."""
    return key in labels(node) and labels(node)[key] == labels(other).get(key)


def anti_affinity_is_kept(pod: Object, node: Object, objects: Objects) -> bool:
    """No two pods are in the same topology domain if the required anti-affinity of either forbids it."""
    return not any(
        share_a_domain(key, node, objects.get("nodes", node_of(other)))
        for other in placed(objects, pod)
        for key in repelling_keys(pod, other, objects) | repelling_keys(other, pod, objects)
    )


def affinity_is_kept(pod: Object, node: Object, objects: Objects) -> bool:
    """A pod is bound to the domain of a pod that its required affinity names, unless it is the first of its own kind."""
    terms = items(pod, "spec", "affinity", "podAffinity", REQUIRED)
    matching = [other for other in placed(objects, pod) if all(_matches(term, pod, other, objects) for term in terms)]
    if not matching and all(_matches(term, pod, pod, objects) for term in terms):
        return all(term["topologyKey"] in labels(node) for term in terms)
    nodes = [objects.get("nodes", node_of(other)) for other in matching]
    return all(any(share_a_domain(term["topologyKey"], node, its) for its in nodes) for term in terms)


def _counts(constraint: Object, pod: Object, node: Object, objects: Objects) -> bool:
    """Whether the policies of a spread constraint let a node count."""
    is_selected = constraint.get("nodeAffinityPolicy") == "Ignore" or nodes_are_selected(pod, node, objects)
    are_tolerated = all(tolerations(pod, taint) for taint in taints(node, "NoSchedule", "NoExecute"))
    return is_selected and (are_tolerated or constraint.get("nodeTaintsPolicy") != "Honor")


def skew_is_kept(pod: Object, node: Object, objects: Objects) -> bool:
    """A pod is bound to a domain that then has at most maxSkew matching pods more than the emptiest eligible one."""
    for constraint in items(pod, "spec", "topologySpreadConstraints"):
        key, selector = constraint["topologyKey"], constraint["labelSelector"]
        if constraint["whenUnsatisfiable"] != "DoNotSchedule":
            continue
        eligible = [other for other in objects.all("nodes") if key in labels(other) and _counts(constraint, pod, other, objects)]
        counts = Counter(dict.fromkeys([labels(other)[key] for other in eligible], 0))
        for other in eligible:
            peers = [peer for peer in _neighbours(pod, other, objects) if namespace(peer) == namespace(pod)]
            counts[labels(other)[key]] += sum(selects(selector, labels(peer)) and not is_deleted(peer) for peer in peers)
        least = min(counts.values()) if len(counts) >= constraint.get("minDomains", 1) else 0
        if key not in labels(node) or counts[labels(node)[key]] + selects(selector, labels(pod)) - least > constraint["maxSkew"]:
            return False
    return True


def volumes_are_usable(pod: Object, node: Object, objects: Objects) -> bool:
    """A pod's claims are bound to volumes that its node reaches and can attach, and no other pod has one that is for one pod."""
    zone = "topology.kubernetes.io/zone"
    for claim in (objects.get(CLAIMS, its_name) for its_name in claims(pod)):
        volume = objects.get(VOLUMES, bound_volume(claim))
        if claim is None or volume is None or is_deleted(claim):
            return False
        if name(claim).startswith(f"{name(pod)}-") and controller(claim) != uid(pod):  # an ephemeral volume of another pod
            return False
        is_in_zone = labels(volume).get(zone) in (None, labels(node).get(zone))
        is_shared = any(name(claim) in claims(other) for other in placed(objects, pod))
        if not is_in_zone or not _is_among(node, at(volume, "spec", "nodeAffinity", "required")):
            return False
        if is_shared and claim["spec"]["accessModes"] == ["ReadWriteOncePod"]:
            return False
    others = {claim for other in _neighbours(pod, node, objects) for claim in claims(other)}
    others |= {name(found) for found in objects.all("volumeattachments") if found["spec"]["nodeName"] == name(node)}
    limits = [driver["allocatable"]["count"] for driver in items(objects.get("csinodes", name(node)), "spec", "drivers")]
    return {*claims(pod)} <= others or all(len({*claims(pod), *others}) <= limit for limit in limits)


ABOUT_THE_NODE = nodes_are_selected, taints_are_tolerated, affinity_is_kept
"""A stale cache may make the scheduler violate these, as nodes change and pods leave. The others hold in the true state."""
FILTERS = (*ABOUT_THE_NODE, capacity_is_kept, ports_are_exclusive, anti_affinity_is_kept, skew_is_kept, volumes_are_usable)


def _rule(allows: Filter) -> Rule:
    def holds(write: Write, history: History) -> Finding:
        if not is_binding(write):
            return None
        states = history.recent() if allows in ABOUT_THE_NODE else [history.objects]
        nodes = [(state.get("nodes", node_of(write.value)), state) for state in states]
        return any(node is not None and allows(write.value, node, state) for node, state in nodes)

    return on("pods")(holds)._replace(id=allows.__name__, sentence=allows.__doc__ or "")


def bindings(*filters: Filter) -> list[Rule]:
    """Return the rules that each binding passes these filters."""
    return [*map(_rule, filters)]


def without_lag(rule: Rule) -> Rule:
    """Return a rule for scripts without faults, in which the scheduler has observed all that the user has done."""

    def holds(cause: object, history: History) -> Finding:
        last = max(number for number, write in enumerate(history.writes, 1) if write.actor == "user")
        return rule.holds(cause, replace(history, observed=last))

    return rule._replace(holds=holds)


def _is_ours(pod: Object) -> bool:
    return pod["spec"]["schedulerName"] == "default-scheduler" and not pod["spec"].get("schedulingGates")


@on("pods")
def only_own_pods_are_bound(write: Write, _history: History) -> Finding:
    """The scheduler binds only pods that name it, and have no scheduling gate."""
    return _is_ours(write.value) if is_binding(write) else None


@on("pods")
def nominations_are_respected(write: Write, history: History) -> Finding:
    """A pod is bound to a node only if it also fits with the pods of at least its priority that are nominated for it."""
    pod, objects = write.value, history.objects
    if not is_binding(write) or not (node := objects.get("nodes", node_of(pod))):
        return None
    for other in objects.all("pods"):
        if at(other, "status", "nominatedNodeName") == name(node) and other["spec"]["priority"] >= pod["spec"]["priority"]:
            objects = objects.with_("pods", [other | {"spec": other["spec"] | {"nodeName": name(node)}}])
    return capacity_is_kept(pod, node, objects) and anti_affinity_is_kept(pod, node, objects)


@converged()
def pods_that_fit_are_bound(history: History) -> bool:
    """No pod is pending while a node passes all filters for it."""
    objects = history.objects
    pending = [pod for pod in objects.all("pods") if not node_of(pod) and is_active(pod) and _is_ours(pod)]
    return not any(all(allows(pod, node, objects) for allows in FILTERS) for pod in pending for node in objects.all("nodes"))


@on("pods")
def victims_make_way(write: Write, history: History) -> Finding:
    """A pod is preempted only for a pending pod of higher priority that may preempt, and that fits without the pods of lower
    priority on that node, but not without those alone that were preempted before."""
    if write.actor != SCHEDULER or not write.deletes:
        return None
    victim = write.value
    for state in history.recent():
        node = state.get("nodes", node_of(victim))
        pending = [pod for pod in state.all("pods") if not node_of(pod) and is_active(pod)]
        pending = [pod for pod in pending if pod["spec"]["preemptionPolicy"] != "Never"]
        if node and any(_needs(pod, victim, node, state, history.objects) for pod in pending):
            return True
    return False


def _needs(pod: Object, victim: Object, node: Object, state: Objects, now: Objects) -> bool:
    """Whether a pod fits on a node without some pods of lower priority, of which it needs the victim to go."""
    lower = [other for other in _neighbours(pod, node, state) if other["spec"]["priority"] < pod["spec"]["priority"]]
    others = [other for other in lower if uid(other) != uid(victim)]
    gone = [other for other in others if is_deleted(now.with_uid("pods", uid(other)))]

    def fits(*leaving: Object) -> bool:
        return all(allows(pod, node, state.without("pods", leaving)) for allows in FILTERS)

    return len(others) < len(lower) and fits(*lower) and not fits(*gone)
