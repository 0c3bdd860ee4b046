"""Rules about the scheduler: each binding passes its filters, pods that fit get bound, and preemption is justified.

The filters (node affinity, taints, capacity, host ports, pod affinity, topology spread and volumes) are written from
Kubernetes' documentation, independently of impl/scheduler. Each is a function of a pod, a node and a `SchedulerCache`.

The scheduler decides on an informer cache that may be stale, plus the pods that it has "assumed" on nodes but not yet bound. So
the decorator `_filter`, which turns a filter into a rule (see rule.py), reports a binding only if it fails both in the present
state and in every cache that the scheduler could have had.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial, wraps
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    HOSTNAME,
    REQUIRED,
    ZONE,
    Object,
    at,
    controller,
    find_tolerations,
    has_ended,
    is_active,
    is_deleted,
    is_release_since,
    is_sidecar,
    items,
    labels,
    list_claim_names,
    matches_node_terms,
    name,
    namespace,
    node_of,
    selects,
    selects_node,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, DELETES, SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules.pools import explain_node_shortage, find_node_shortages, sum_pod_requests
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    SCRIPT,
    Check,
    Mismatch,
    Rule,
    converged,
    expect,
    for_all,
    on,
)
from kubeproof.conformance.systems.kubernetes.rules.volumes import ATTACHMENTS, CLAIMS, VOLUMES, get_bound_volume

SCHEDULING = "concepts/scheduling-eviction/"
ASSIGNMENT = f"{SCHEDULING}assign-pod-node/"
PRIORITY = f"{SCHEDULING}pod-priority-preemption/"
DEFAULT_SCHEDULER = "default-scheduler"
EVERY_ADDRESS = "0.0.0.0"
OTHER_PROFILE = "other_profile"
"""The code of a binding that a further profile of the scheduler would make right."""
ZONE_LABEL_IGNORED = "zone_label_is_ignored"
"""Only the label of a volume excludes the node, and the plugin VolumeZone skips such a claim."""
on_binding = partial(on, "pods", by=SCHEDULER, when=BINDS)
on_preemption = partial(on, "pods", by=SCHEDULER, when=DELETES, source=f"{PRIORITY}#preemption")


class SchedulerCache(NamedTuple):
    """Bounds on what the scheduler knew when it chose a node.

    It knew the `pods` for certain, and the `objects` of other kinds. It may also have counted the `possible` versions of bound
    pods, and may have assumed the pods of `list_pending` on any node.
    """

    objects: Objects
    pods: Objects
    possible: Sequence[Object] = ()
    list_pending: Callable[[], Sequence[Object]] = tuple

    def find_node(self, pod: Object) -> Object | None:
        """Return the node of a pod."""
        return self.objects.get("nodes", node_of(pod), "")

    def find_neighbours(self, pod: Object, node: Object) -> list[Object]:
        """Return the other pods that occupy a node."""
        return _select_placed(self.pods.list_on_node("pods", name(node)), pod)

    def find_peers(self, pod: Object, term: Object) -> list[Object]:
        """Return the other bound pods that an affinity term or a spread constraint of a pod selects."""
        others = _list_candidates(term, pod, self.pods)
        return [other for other in _select_placed(others, pod) if _matches(term, pod, other, self.objects)]


def _list_candidates(term: Object, pod: Object, objects: Objects) -> list[Object]:
    """Return the pods with the namespaces and matchLabels of a pod's term. That rules out most before the full test."""
    namespaces = [None] if "namespaceSelector" in term else term.get("namespaces") or [namespace(pod)]
    return [other for within in namespaces for other in objects.list_labelled_pods(within, term.get("labelSelector"))]


def _select_placed(pods: Iterable[Object], besides: Object) -> list[Object]:
    """Return the pods that occupy a node, except for one."""
    return [pod for pod in pods if node_of(pod) and not has_ended(pod) and uid(pod) != uid(besides)]


def get_scheduler_name(pod: Object) -> str:
    """Return the scheduler that a pod names. A trace that no API server has written may omit the default."""
    return str(at(pod, "spec", "schedulerName") or DEFAULT_SCHEDULER)


def is_for_scheduler(pod: Object, history: History) -> bool:
    """Whether a pod names one of the checked scheduler's profiles, and has no scheduling gate."""
    is_named = get_scheduler_name(pod) in history.flags.scheduler_names
    return is_named and not pod["spec"].get("schedulingGates")


Filter = Callable[[Object, Object, SchedulerCache], Check]
"""Checks that a pod may be placed on a node."""
FILTERS: dict[Rule, Filter] = {}


def _filter(source: str, *reads: str, is_mutual: bool = False, monotone: Collection[str] = ()) -> Callable[[Filter], Rule]:
    """Declare that each binding passes a filter. If it `is_mutual`, it does not matter which of two pods was placed first."""

    def declare(check: Filter) -> Rule:
        @wraps(check, assigned=("__name__", "__doc__"))
        def holds(write: Write, history: History) -> Check:
            pod = write.value
            present = SchedulerCache(history.objects, history.objects)
            if not is_for_scheduler(pod, history):
                return None
            node = present.find_node(pod)
            result = check(pod, node, present) if node else None
            if not isinstance(result, Mismatch):
                return result
            if CLAIMS not in reads and _has_waited(pod, history):
                return None
            # The binding is wrong in the present state. Look for a stale cache in which it was right.
            cache = _estimate_cache(pod, history, is_mutual=is_mutual)
            for state in history.iter_recent_states("nodes", "namespaces", *reads):
                node = state.get("nodes", node_of(pod), "")
                for version in filter(partial(is_for_scheduler, history=history), history.list_cached_versions("pods", uid(pod))):
                    if node and not isinstance(check(version, node, cache._replace(objects=state)), Mismatch):
                        return True
            return result

        rule = on_binding(reads=("nodes", "namespaces", *reads), monotone=monotone, source=source)(holds)
        FILTERS[rule] = check
        return rule

    return declare


def _has_waited(pod: Object, history: History) -> bool:
    """Whether the node may have been chosen before all recent states, since the binding waited for a volume or a device."""
    if not history.skew_s or not history.oldest.get_by_uid("pods", uid(pod)):
        return False
    were_bound = all(get_bound_volume(history.oldest.get(CLAIMS, claim, namespace(pod))) for claim in list_claim_names(pod))
    return not were_bound or bool(pod["spec"].get("resourceClaims"))


def _estimate_cache(pod: Object, history: History, *, is_mutual: bool) -> SchedulerCache:
    """Return the bounds of the scheduler's cache. It has its own bindings, even those that commit after that of this pod."""
    unknown = []
    versions = []
    for write in history.list_known_writes("pods"):
        old = write.old
        new = write.value
        versions += [old or new, new]
        if write.change == BINDS and write.actor == SCHEDULER and write.is_acknowledged and is_for_scheduler(new, history):
            # A later decision may commit first. If its pod has the same constraints, it has kept them for both.
            differs = any(new["spec"].get(key) != pod["spec"].get(key) for key in ("affinity", "topologySpreadConstraints"))
            is_unknown = differs and history.skew_s > 0 and not is_mutual
        else:
            is_unknown = (labels(old), old["spec"]) != (labels(new), new["spec"]) if old else bool(node_of(new))
        if is_unknown:
            unknown.append(new)
    pending = partial(_list_pending, pod, versions, history)
    return SchedulerCache(history.objects, history.objects.exclude("pods", unknown), _select_placed(versions, pod), pending)


def _list_pending(pod: Object, versions: list[Object], history: History) -> list[Object]:
    """Return the peers of a pod whose bindings may be in flight. `versions` are those of recently written pods."""
    if not history.skew_s:
        return []
    bound = {uid(version) for version in versions if node_of(version)}
    terms = items(pod, "spec", "affinity", "podAffinity", REQUIRED) + items(pod, "spec", "topologySpreadConstraints")
    candidates = [other for term in terms for other in _list_candidates(term, pod, history.objects)] + versions
    return [other for other in candidates if not node_of(other) and uid(other) not in bound and is_for_scheduler(other, history)]


# ---- the node alone


@_filter(f"{ASSIGNMENT}#node-affinity", is_mutual=True)
def nodes_are_selected(pod: Object, node: Object, _cache: SchedulerCache) -> Check:
    """A pod is bound to a node that its node selector and its required node affinity match.
    Otherwise it runs without the hardware or outside the zone that it needs."""
    if selects_node(pod, node):
        return True
    selector = pod["spec"].get("nodeSelector")
    if selects({"matchLabels": selector}, labels(node)):
        wanted = f"its required node affinity {_format_node_terms(at(pod, 'spec', 'affinity', 'nodeAffinity', REQUIRED))}"
    else:
        wanted = f"its nodeSelector {_format_labels(selector)}"
    has = f" with the labels {_format_labels(labels(node))}" if labels(node) else ", which has no labels"
    return Mismatch(f"a node that matches {wanted}", f"{name(node)}{has}")


def _format_labels(given: Object) -> str:
    return ",".join(f"{key}={value}" for key, value in given.items())


def _format_node_terms(selector: Object) -> str:
    """Return the terms of a node selector, as in "(zone In a,b and gpu Exists) or (zone In c)"."""
    terms = [[*items(term, "matchExpressions"), *items(term, "matchFields")] for term in items(selector, "nodeSelectorTerms")]
    return " or ".join(f"({' and '.join(map(_format_requirement, term))})" for term in terms) or "(no terms)"


def _format_requirement(requirement: Object) -> str:
    values = ",".join(map(str, requirement.get("values") or ()))
    return f"{requirement.get('key')} {requirement.get('operator')} {values}".rstrip()


def suits_pod(node: Object, pod: Object) -> bool:
    """Whether a pod selects a node, and tolerates its taints."""
    return selects_node(pod, node) and all(find_tolerations(pod, taint) for taint in list_blocking_taints(node))


def list_blocking_taints(node: Object) -> list[Object]:
    """Return the taints that keep new pods away. A cordon counts as one."""
    cordon = [{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}] if at(node, "spec", "unschedulable") else []
    return taints(node, "NoSchedule", "NoExecute") + cordon


@_filter(f"{SCHEDULING}taint-and-toleration/", is_mutual=True)
def taints_are_tolerated(pod: Object, node: Object, _cache: SchedulerCache) -> Check:
    """A pod is bound to a node whose taints and cordon it tolerates. Otherwise no node can be reserved or drained."""
    for taint in list_blocking_taints(node):
        if not find_tolerations(pod, taint):
            return Mismatch("a node whose taints it tolerates", f"{name(node)} with {taint['key']}:{taint['effect']}")
    return True


# ---- the other pods of the node


@_filter("concepts/configuration/manage-resources-containers/#how-pods-with-resource-requests-are-scheduled", is_mutual=True)
def capacity_is_kept(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """The requests of a node's pods do not exceed what it has of any resource. Otherwise its kubelet rejects the pod."""
    for shortage in find_node_shortages(node, [pod, *cache.find_neighbours(pod, node)], sum_pod_requests(pod)):
        return explain_node_shortage(shortage)._replace(about=node)
    return True


def list_host_ports(pod: Object, *, with_sidecars: bool = True) -> list[tuple[str, str]]:
    """Return each host port of a pod, as in 80/TCP, with its address."""
    containers = [*items(pod, "spec", "containers")]
    if with_sidecars:
        containers += filter(is_sidecar, items(pod, "spec", "initContainers"))
    ports = [port for container in containers for port in items(container, "ports") if port.get("hostPort")]
    return [(f"{port['hostPort']}/{port.get('protocol', 'TCP')}", port.get("hostIP") or EVERY_ADDRESS) for port in ports]


def find_shared_ports(pod: Object, other: Object, *, with_sidecars: bool = True) -> list[str]:
    """Return the ports, with their protocols, that two pods want on the same address of their node."""
    list_ports = partial(list_host_ports, with_sidecars=with_sidecars)
    pairs = [(port, {ours, theirs}) for port, ours in list_ports(pod) for same, theirs in list_ports(other) if port == same]
    return [port for port, addresses in pairs if len(addresses) == 1 or EVERY_ADDRESS in addresses]


def list_port_holders(pod: Object, objects: Objects) -> list[Object]:
    """Return the other pods on the node of a pod that have one of its host ports."""
    neighbours = _select_placed(objects.list_on_node("pods", node_of(pod)), pod)
    return [other for other in neighbours if find_shared_ports(pod, other)]


@_filter("reference/scheduling/config/#scheduling-plugins", is_mutual=True, monotone="pods")
def ports_are_exclusive(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """No two pods of a node have the same host port. Otherwise one of them cannot start."""
    if not list_host_ports(pod):
        return None
    for other in cache.find_neighbours(pod, node):
        # Older schedulers overlook the host ports of sidecars.
        if ports := find_shared_ports(pod, other, with_sidecars=is_release_since(node, (1, 34))):
            return Mismatch(f"a node with the host port {ports[0]} free", f"{name(node)}, where {name(other)} has it")
    return True


# ---- the pods of topology domains


def _selects_peer(term: Object, pod: Object, other: Object) -> bool:
    """Whether a term or a constraint of a pod selects the labels of another."""
    selector = term.get("labelSelector")
    ours = labels(pod)
    theirs = labels(other)
    if not selects(selector, theirs):
        return False
    if "maxSkew" not in term:
        return True  # Only the API server reads the keys of an affinity, so a label that the pod gets later does not count.
    # The API server may have merged these keys into the selector, with the values that the pod had at its creation.
    keys = ours.keys() - {requirement["key"] for requirement in items(selector, "matchExpressions")}
    return all(ours[key] == theirs.get(key) for key in keys.intersection(items(term, "matchLabelKeys")))


def _matches(term: Object, pod: Object, other: Object, objects: Objects) -> bool:
    """Whether a term of a pod's affinity is about another pod."""
    if not _selects_peer(term, pod, other):
        return False
    selector = term.get("namespaceSelector")
    within = namespace(other)
    if selector is None:
        return within in (term.get("namespaces") or [namespace(pod)])
    return not selector or within in items(term, "namespaces") or selects(selector, labels(objects.get("namespaces", within, "")))


def find_anti_affinity_keys(pod: Object, other: Object, objects: Objects) -> set[str]:
    """Return the topology keys in whose domains the required anti-affinity of a pod forbids another."""
    terms = items(pod, "spec", "affinity", "podAntiAffinity", REQUIRED)
    return {term["topologyKey"] for term in terms if _matches(term, pod, other, objects)}


def share_a_domain(key: str, node: Object, other: Object | None) -> bool:
    """Whether two nodes have the same value of a topology key."""
    return key in labels(node) and labels(node)[key] == labels(other).get(key)


def find_conflict_candidates(pod: Object, node: Object, cache: SchedulerCache) -> Iterator[Object]:
    """Yield the pods that may conflict with a pod by the anti-affinity of either. A host name is taken to identify one node."""
    terms = items(pod, "spec", "affinity", "podAntiAffinity", REQUIRED)
    if any(term["topologyKey"] == HOSTNAME for term in terms):
        yield from cache.find_neighbours(pod, node)
    else:
        yield from _select_placed(cache.pods.list_anti_affinity_pods_on_node(name(node)), pod)
    for term in terms:
        if term["topologyKey"] != HOSTNAME:
            yield from cache.find_peers(pod, term)
    yield from _select_placed(cache.pods.list_anti_affinity_pods(pod), pod)


@_filter(f"{ASSIGNMENT}#inter-pod-affinity-and-anti-affinity", is_mutual=True, monotone="pods")
def anti_affinity_is_kept(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """No two pods are in the same topology domain if the required anti-affinity of either forbids it.
    Otherwise the failure of one domain takes both."""

    def check(other: Object) -> Check:
        keys = find_anti_affinity_keys(pod, other, cache.objects) | find_anti_affinity_keys(other, pod, cache.objects)
        for key in sorted(keys):
            if share_a_domain(key, node, cache.find_node(other)):
                return Mismatch(f"another {key} than that of {namespace(other)}/{name(other)}", labels(node)[key])
        return True if keys else None

    result = for_all(find_conflict_candidates(pod, node, cache), check)
    return True if result is None and at(pod, "spec", "affinity", "podAntiAffinity", REQUIRED) else result


@_filter(f"{ASSIGNMENT}#inter-pod-affinity-and-anti-affinity")
def affinity_is_kept(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """A pod is bound to the domain of a pod that its required affinity names, unless it is the first of its own kind.
    Otherwise it runs far from what it depends on."""
    if not (terms := items(pod, "spec", "affinity", "podAffinity", REQUIRED)):
        return None

    def keep_matching(pods: Iterable[Object]) -> list[Object]:
        return [other for other in pods if all(_matches(term, pod, other, cache.objects) for term in terms)]

    keys = dict.fromkeys(term["topologyKey"] for term in terms)
    if missing := keys.keys() - labels(node).keys():
        return Mismatch(f"a {min(missing)} with a pod that its affinity selects", f"{name(node)} without one")
    certain = [cache.find_node(other) for other in keep_matching(cache.find_peers(pod, terms[0]))]
    possible = certain + [cache.find_node(other) for other in keep_matching(cache.possible)]
    has_peers = any(key in labels(other) for other in certain for key in keys)
    # A pod in flight may be anywhere, unless the same affinity ties it to these peers.
    loose = [other for other in cache.list_pending() if not has_peers or other["spec"].get("affinity") != pod["spec"]["affinity"]]
    may_go_anywhere = keep_matching(loose if has_peers else [pod, *loose])
    for key in keys:
        if not (may_go_anywhere or any(share_a_domain(key, node, other) for other in possible)):
            return Mismatch(f"a {key} with a pod that its affinity selects", labels(node)[key])
    return True


def _is_eligible(constraint: Object, pod: Object, node: Object) -> bool:
    """Whether the policies of a spread constraint let a node count."""
    if constraint.get("nodeAffinityPolicy") != "Ignore" and not selects_node(pod, node):
        return False
    honoured = taints(node, "NoSchedule", "NoExecute") if constraint.get("nodeTaintsPolicy") == "Honor" else []
    return all(find_tolerations(pod, taint) for taint in honoured)


def _count(constraint: Object, pod: Object, others: Iterable[Object], domains: dict[str, str]) -> Counter[str | None]:
    """Count the pods that a spread constraint selects, by the domains of their nodes. An empty selector selects none."""
    if not any((constraint.get("labelSelector") or {}).values()) and not constraint.get("matchLabelKeys"):
        return Counter()
    peers = [other for other in others if namespace(other) == namespace(pod) and _selects_peer(constraint, pod, other)]
    placements = {(uid(peer), domains.get(node_of(peer))) for peer in peers if not is_deleted(peer)}
    return Counter(domain for _, domain in placements)


@_filter(f"{SCHEDULING}topology-spread-constraints/")
def skew_is_kept(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """A pod is bound to a domain that then has at most maxSkew matching pods more than the emptiest eligible one.
    Otherwise the failure of one domain takes too many."""
    constraints = [
        spread for spread in items(pod, "spec", "topologySpreadConstraints") if spread["whenUnsatisfiable"] == "DoNotSchedule"
    ]
    if not constraints:
        return None
    keys = {constraint["topologyKey"] for constraint in constraints}
    if missing := keys - labels(node).keys():
        return Mismatch(f"a node with the label {min(missing)}", name(node))
    nodes = [other for other in cache.objects.all("nodes") if keys <= labels(other).keys()]
    for constraint in constraints:
        others = cache.find_peers(pod, constraint)
        key = constraint["topologyKey"]
        skew = constraint["maxSkew"]
        domains = {name(other): labels(other)[key] for other in nodes if _is_eligible(constraint, pod, other)}
        own = _count(constraint, pod, others, domains)[labels(node)[key]]
        if _selects_peer(constraint, pod, pod):
            own += 1
        if own <= skew:
            continue
        counts = _count(constraint, pod, [*others, *cache.possible], domains)
        sizes = [counts[domain] for domain in {*domains.values()}]
        has_too_few_domains = len(sizes) < constraint.get("minDomains", 1)
        # The other domains lack this many pods for the skew to hold. The scheduler may have assumed pending pods there.
        shortfall = sum(max(0, own - skew - size) for size in sizes)
        if has_too_few_domains or shortfall > _count(constraint, pod, cache.list_pending(), {}).total():
            least = 0 if has_too_few_domains else min(sizes)
            return Mismatch(f"at most {least + skew} matching pods in the {key} {labels(node)[key]}", own)
    return True


# ---- volumes

REGION = "topology.kubernetes.io/region"
BETA_REGION = "failure-domain.beta.kubernetes.io/region"
BETA_ZONE = "failure-domain.beta.kubernetes.io/zone"
CSI_ZONES = {
    "awsElasticBlockStore": "topology.ebs.csi.aws.com/zone",
    "cinder": "topology.cinder.csi.openstack.org/zone",
    "gcePersistentDisk": "topology.gke.io/zone",
}


def _find_volumes(pods: Iterable[Object], objects: Objects) -> list[Object]:
    used = [objects.get(CLAIMS, claim, namespace(pod)) for pod in pods for claim in list_claim_names(pod)]
    return [volume for claim in used if claim and (volume := objects.get(VOLUMES, get_bound_volume(claim), ""))]


def _list_targets(pod: Object) -> list[Object]:
    """Return the iSCSI targets of a pod. Two pods of a node share one only if both just read it."""
    return [volume["iscsi"] for volume in items(pod, "spec", "volumes") if "iscsi" in volume]


def _reaches(node: Object, volume: Object) -> bool:
    """Whether a node is in the topology of a volume. A label of a volume may have several zones."""
    zones = labels(volume).get(ZONE)
    zone = labels(node).get(ZONE)
    return (not zones or not zone or zone in zones.split("__")) and _has_affinity(node, volume)


def _has_affinity(node: Object, volume: Object) -> bool:
    """Whether a node matches the affinity of a volume. For an in-tree disk, the labels of its CSI driver may stand in."""
    required = at(volume, "spec", "nodeAffinity", "required")
    own = labels(node)
    for source, label in CSI_ZONES.items():
        if at(volume, "spec", source) and label in own:
            aliases = {ZONE: own[label], BETA_ZONE: own[label]} | ({BETA_REGION: own[REGION]} if REGION in own else {})
            if matches_node_terms({"metadata": {"name": name(node), "labels": {**own, **aliases}}}, required):
                return True
    return matches_node_terms(node, required)


def _waits_for_consumer(volume: Object, objects: Objects) -> bool:
    class_name = at(volume, "spec", "storageClassName")
    return bool(class_name and at(objects.get("storageclasses", class_name, ""), "volumeBindingMode") == "WaitForFirstConsumer")


@_filter("concepts/storage/persistent-volumes/#node-affinity", CLAIMS, VOLUMES, "storageclasses", is_mutual=True, monotone="pods")
def volumes_are_usable(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """A pod's claims are bound to volumes that its node reaches, and no other pod has one that is for one pod.
    Otherwise the pod never starts."""
    if _list_targets(pod):
        for other in cache.find_neighbours(pod, node):
            for ours, theirs in product(_list_targets(pod), _list_targets(other)):
                if ours["iqn"] == theirs["iqn"] and not (ours.get("readOnly") and theirs.get("readOnly")):
                    return Mismatch(f"a node on which no other pod has {ours['iqn']}", f"{name(node)} with {name(other)}")
    ephemeral = [f"{name(pod)}-{volume['name']}" for volume in items(pod, "spec", "volumes") if "ephemeral" in volume]

    def check(claim_name: str) -> Check:
        claim = cache.objects.get(CLAIMS, claim_name, namespace(pod))
        if not claim or is_deleted(claim) or (claim_name in ephemeral and controller(claim) != uid(pod)):
            return Mismatch(f"its claim {claim_name}", "one that is deleted or of another pod" if claim else "none")
        if not get_bound_volume(claim):
            return Mismatch("a bound claim", at(claim, "status", "phase"), claim)
        volume = cache.objects.get(VOLUMES, get_bound_volume(claim), "")
        if not volume or not _reaches(node, volume):
            code = ""
            if volume and _has_affinity(node, volume) and (claim_name in ephemeral or _waits_for_consumer(volume, cache.objects)):
                code = ZONE_LABEL_IGNORED
            return Mismatch(f"a node that reaches the volume {get_bound_volume(claim)}", name(node), code=code)
        if "ReadWriteOncePod" in items(claim, "spec", "accessModes"):
            for other in _select_placed(cache.pods.list_naming("pods", claim), pod):
                if claim_name in list_claim_names(other) and cache.find_node(other):
                    return Mismatch("one pod", f"{name(other)} and {name(pod)}", claim)
        return True

    return for_all(list_claim_names(pod), check)


@_filter("concepts/storage/storage-limits/", CLAIMS, VOLUMES, "csinodes", ATTACHMENTS, is_mutual=True)
def volumes_can_be_attached(pod: Object, node: Object, cache: SchedulerCache) -> Check:
    """A pod is bound only to a node that can attach its volumes, within the limit of their driver. Otherwise it never starts."""
    own = _find_volumes([pod], cache.objects)
    if not any("csi" in volume["spec"] for volume in own):
        return None
    others = _find_volumes(cache.find_neighbours(pod, node), cache.objects)
    if is_release_since(node, (1, 32)):  # Older ones do not read VolumeAttachments.
        attached = [
            at(attachment, "spec", "source", "persistentVolumeName")
            for attachment in cache.objects.list_on_node(ATTACHMENTS, name(node))
        ]
        others += filter(None, [cache.objects.get(VOLUMES, volume_name, "") for volume_name in attached if volume_name])
    for driver in items(cache.objects.get("csinodes", name(node), ""), "spec", "drivers"):
        before = _collect_volume_handles(others, driver)
        limit = at(driver, "allocatable", "count")
        total = len(before | _collect_volume_handles(own, driver))
        if limit is not None and total > max(limit, len(before)):
            return Mismatch(f"at most {limit} volumes of {driver['name']}", total, node)
    return True


def _collect_volume_handles(volumes: Iterable[Object], driver: Object) -> set[str]:
    return {volume["spec"]["csi"]["volumeHandle"] for volume in volumes if at(volume, "spec", "csi", "driver") == driver["name"]}


# ---- which pods are bound, and preemption


def find_violation(pod: Object, node: Object, objects: Objects, rules: Iterable[Rule] = FILTERS) -> Mismatch | None:
    """Return why a pod does not pass the filters of some rules on a node, or None."""
    results = (FILTERS[rule](pod, node, SchedulerCache(objects, objects)) for rule in rules)
    return next((result for result in results if isinstance(result, Mismatch)), None)


def _get_priority(pod: Object) -> int:
    return int(pod["spec"].get("priority", 0))


def _select_pending(pods: Iterable[Object]) -> list[Object]:
    return [pod for pod in pods if not node_of(pod) and is_active(pod)]


def _may_preempt(pod: Object, victim: Object) -> bool:
    return pod["spec"].get("preemptionPolicy") != "Never" and _get_priority(pod) > _get_priority(victim)


@on_binding(source="tasks/extend-kubernetes/configure-multiple-schedulers/")
def only_own_pods_are_bound(write: Write, history: History) -> Check:
    """The scheduler binds only pods that name one of its profiles, and have no scheduling gate.
    Otherwise it overrules the scheduler or the controller that is responsible for them."""
    spec = write.value["spec"]
    got = f"the gates {spec['schedulingGates']}" if spec.get("schedulingGates") else f"one of {spec.get('schedulerName')}"
    names = " or ".join(history.flags.scheduler_names)
    code = "" if spec.get("schedulingGates") else OTHER_PROFILE
    return expect(is_for_scheduler(write.value, history), f"a pod of {names} without scheduling gates", got, code=code)


def _place_nominated(pod: Object, node: Object, objects: Objects) -> Objects:
    """Return the objects as if the pods that are nominated for a node, with at least the priority of a pod, were on it."""
    for other in objects.all("pods"):
        if at(other, "status", "nominatedNodeName") == name(node) and _get_priority(other) >= _get_priority(pod):
            objects = objects.include("pods", [other | {"spec": other["spec"] | {"nodeName": name(node)}}])
    return objects


def fits_node(pod: Object, node: Object, objects: Objects) -> bool:
    """Whether a pod passes all filters both with and without the nominated pods (RunFilterPluginsWithNominatedPods)."""
    return find_violation(pod, node, objects) is None and find_violation(pod, node, _place_nominated(pod, node, objects)) is None


@on_binding(reads="nodes", needs=SCRIPT, source=f"{PRIORITY}#user-exposed-information")
def nominations_are_respected(write: Write, history: History) -> Check:
    """A pod is bound to a node only if it also fits with the pods of at least its priority that are nominated for it.
    Otherwise they preempt in vain. The real scheduler may drop a nomination before any write shows that."""
    pod = write.value
    objects = history.objects
    if not (node := objects.get("nodes", node_of(pod))):
        return None
    objects = _place_nominated(pod, node, objects)
    violation = find_violation(pod, node, objects, (capacity_is_kept, anti_affinity_is_kept))
    return True if violation is None else violation


@converged("pods", "nodes", CLAIMS, VOLUMES, "csinodes", ATTACHMENTS, source=f"{SCHEDULING}kube-scheduler/")
def pods_that_fit_are_bound(history: History) -> Iterator[Check]:
    """No pod is pending while a node passes all filters for it. Otherwise it waits although the cluster has capacity."""
    objects = history.objects
    for pod in _select_pending(objects.all("pods")):
        if is_for_scheduler(pod, history) and not pod["spec"].get("resourceClaims"):
            for node in objects.all("nodes"):
                if fits_node(pod, node, objects):
                    yield Mismatch(f"a node such as {name(node)}", "none", pod, related=[node])
                    break
    yield True if objects.all("pods") else None


@on_preemption()
def victims_have_lower_priority(write: Write, history: History) -> Check:
    """The scheduler deletes a pod only while one of higher priority is pending that may preempt.
    Otherwise a priority protects no pod."""
    versions = history.objects.list_unbound_pods() + [other.old for other in history.list_known_writes("pods") if other.old]
    is_outranked = any(_may_preempt(pod, write.value) for pod in _select_pending(versions))
    return expect(is_outranked, f"a pending pod that may preempt, with a priority above {_get_priority(write.value)}", "none")


@on_preemption(reads="nodes", needs=SCRIPT)
def victims_make_way(write: Write, history: History) -> Check:
    """A pod is preempted only for a pending pod that fits without the pods of lower priority on that node, but not without those
    alone that were preempted before. Otherwise it ends in vain. The real scheduler also counts pods that it has only assumed."""
    victim = write.value
    for state in history.iter_recent_states():
        node = state.get("nodes", node_of(victim))
        if node and any(_needs_victim(pod, victim, node, state, history.objects) for pod in _select_pending(state.all("pods"))):
            return True
    return Mismatch(f"a pending pod that needs its capacity on {node_of(victim)}", "none")


def _needs_victim(pod: Object, victim: Object, node: Object, state: Objects, now: Objects) -> bool:
    """Whether a pod needs a victim's capacity.

    That is so if it fits without the node's pods of lower priority, the victim among them, but not yet without those that are
    already deleted.
    """
    lower = [other for other in SchedulerCache(state, state).find_neighbours(pod, node) if _may_preempt(pod, other)]
    others = [other for other in lower if uid(other) != uid(victim)]
    deleted = [other for other in others if is_deleted(now.get_by_uid("pods", uid(other)))]

    def fits(*leaving: Object) -> bool:
        return find_violation(pod, node, state.exclude("pods", leaving)) is None

    return len(others) < len(lower) and fits(*lower) and not fits(*deleted)
