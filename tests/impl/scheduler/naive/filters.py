"""The filters, each written from the documented facts, whose numbers the docstrings have.

A filter gets the cluster, the pod and a node, and returns None or a code with reasons. Nothing is prepared or kept.
"""

from collections import Counter

from tests.impl.scheduler.naive.cluster import allocatable, requests
from tests.impl.scheduler.naive.objects import labels, matches_node, namespace, selects, tolerates, untolerated

MAYBE, NEVER = "Unschedulable", "UnschedulableAndUnresolvable"


def node_unschedulable(_cluster, pod, node):
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    if (node.get("spec") or {}).get("unschedulable") and not tolerates(pod["spec"].get("tolerations") or [], taint):
        return NEVER, ["node(s) were unschedulable"]
    return None


def taint_toleration(_cluster, pod, node):
    """T1, T2."""
    return (NEVER, ["node(s) had untolerated taint(s)"]) if untolerated(pod, node) else None


def node_affinity(_cluster, pod, node):
    """N1, N2."""
    return None if matches_node(pod, node) else (NEVER, ["node(s) didn't match Pod's node affinity/selector"])


def conflict(_cluster, pod):
    """No node has all the names that any term requires."""
    affinity = (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}
    terms = (affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or {}).get("nodeSelectorTerms") or []
    names = [[{*each["values"]} for each in term.get("matchFields") or [] if each["operator"] == "In"] for term in terms]
    is_hopeless = names and all(each and not set.intersection(*each) for each in names)
    return "pod affinity terms conflict" if is_hopeless else None


def ports(pod):
    """Address, protocol and number of each host port."""
    sidecars = [each for each in pod["spec"].get("initContainers") or [] if each.get("restartPolicy") == "Always"]
    return [
        (each.get("hostIP") or "0.0.0.0", each.get("protocol", "TCP"), each["hostPort"])
        for container in pod["spec"]["containers"] + sidecars
        for each in container.get("ports") or []
        if each.get("hostPort")
    ]


def node_ports(cluster, pod, node):
    taken = [port for other in cluster.on(node) for port in ports(other)]
    if any(a[1:] == b[1:] and (a[0] == b[0] or "0.0.0.0" in (a[0], b[0])) for a in ports(pod) for b in taken):
        return MAYBE, ["node(s) didn't have free ports for the requested pod ports"]
    return None


def node_resources_fit(cluster, pod, node):
    """R5, R6."""
    room, used, wanted = allocatable(node), sum(map(requests, cluster.on(node)), Counter()), requests(pod)
    lacking = [key for key, value in wanted.items() if value > 0 and value > room[key] - used[key]]
    reasons = [f"Insufficient {key}" for key in lacking] + ["Too many pods"] * (len(cluster.on(node)) + 1 > room["pods"])
    return (NEVER if any(wanted[key] > room[key] for key in lacking) else MAYBE, reasons) if reasons else None


# ---- topology spread


def constraints(pod, action):
    """The pod's own constraints with this action, matchLabelKeys merged into the selectors."""
    for each in pod["spec"].get("topologySpreadConstraints") or []:
        if each["whenUnsatisfiable"] == action:
            selector = each.get("labelSelector")
            keys = [key for key in each.get("matchLabelKeys") or [] if key in labels(pod)]
            if keys and selector is not None:
                values = [{"key": key, "operator": "In", "values": [labels(pod)[key]]} for key in keys]
                selector = selector | {"matchExpressions": (selector.get("matchExpressions") or []) + values}
            yield each | {"labelSelector": selector}


def counted(cluster, pod, node, selector):
    """The pods on a node that count."""
    if not (selector and any(selector.values())):
        return 0
    return sum(
        namespace(other) == namespace(pod) and not other["metadata"].get("deletionTimestamp") and selects(selector, labels(other))
        for other in cluster.on(node)
    )


def admits(constraint, pod, node):
    """Whether a node counts by the constraint's policies."""
    affinity, taints = constraint.get("nodeAffinityPolicy", "Honor"), constraint.get("nodeTaintsPolicy", "Ignore")
    return (affinity == "Ignore" or matches_node(pod, node)) and (taints == "Ignore" or not untolerated(pod, node))


def topology_spread(cluster, pod, node):
    hard = [*constraints(pod, "DoNotSchedule")]
    reason = "node(s) didn't match pod topology spread constraints"
    for each in hard:
        key, selector = each["topologyKey"], each["labelSelector"]
        if key not in labels(node):
            return NEVER, [f"{reason} (missing required label)"]
        domains = Counter()
        for other in cluster["nodes"]:
            if all(one["topologyKey"] in labels(other) for one in hard) and admits(each, pod, other):
                domains[labels(other)[key]] += counted(cluster, pod, other, selector)
        fewest = 0 if len(domains) < each.get("minDomains", 1) else min(domains.values())
        if domains[labels(node)[key]] + selects(selector, labels(pod)) - fewest > each["maxSkew"]:
            return MAYBE, [reason]
    return None


# ---- pod affinity


def terms(pod, kind):
    """The required terms of podAffinity or podAntiAffinity."""
    affinity = (pod["spec"].get("affinity") or {}).get(kind) or {}
    return affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or []


def matches(cluster, owner, term, other, is_new=False):
    """Whether a term of its owner matches another pod (A1, for terms of the new pod A4)."""
    names, selector = term.get("namespaces") or [], term.get("namespaceSelector")
    if not names and selector is None:
        names = [namespace(owner)]
    within = cluster.find("namespaces", namespace(other))
    is_chosen = selects(selector, labels(within) if within else {}) or (is_new and selects(selector, {}))
    return (namespace(other) in names or is_chosen) and selects(term.get("labelSelector"), labels(other))


def neighbours(cluster, node, key):
    """The pods in the node's domain."""
    same = [each for each in cluster["nodes"] if key in labels(node) and labels(each).get(key) == labels(node)[key]]
    return [pod for each in same for pod in cluster.on(each)]


def pod_affinity(cluster, pod, node):
    """Affinity, anti-affinity, anti-affinity of the pods that are there."""
    near, away = terms(pod, "podAffinity"), terms(pod, "podAntiAffinity")

    def counts(other):
        return all(matches(cluster, pod, term, other, True) for term in near)

    with_keys = [(term, each) for term in near for each in cluster["nodes"] if term["topologyKey"] in labels(each)]
    is_first = counts(pod) and not any(counts(other) for _, each in with_keys for other in cluster.on(each))
    has_keys = all(term["topologyKey"] in labels(node) for term in near)
    has_company = all(any(map(counts, neighbours(cluster, node, term["topologyKey"]))) for term in near)
    if near and not (has_keys and (has_company or is_first)):
        return NEVER, ["node(s) didn't match pod affinity rules"]
    if any(matches(cluster, pod, term, other, True) for term in away for other in neighbours(cluster, node, term["topologyKey"])):
        return MAYBE, ["node(s) didn't match pod anti-affinity rules"]
    for home in cluster["nodes"]:
        for other in cluster.on(home):
            for term in terms(other, "podAntiAffinity"):
                value = labels(home).get(term["topologyKey"])
                if value is not None and labels(node).get(term["topologyKey"]) == value and matches(cluster, other, term, pod):
                    return MAYBE, ["node(s) didn't satisfy existing pods anti-affinity rules"]
    return None


FILTERS = {
    "NodeUnschedulable": node_unschedulable,
    "TaintToleration": taint_toleration,
    "NodeAffinity": node_affinity,
    "NodePorts": node_ports,
    "NodeResourcesFit": node_resources_fit,
    "PodTopologySpread": topology_spread,
    "InterPodAffinity": pod_affinity,
}
