"""Proves by counting that a workload's replacements find a node, which spares large clusters most searches.

Wherever all pods are, they can fill only so many nodes, and repel a pod from only so many. If more nodes than that survive, one
is free. This applies to pods whose only rules are about single nodes.
"""

import re
from collections import Counter
from collections.abc import Collection

from kubeproof.conformance.manifests.model.cluster.capacity import take_largest
from kubeproof.conformance.manifests.model.cluster.groups import DISKS, list_claims
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.manifests.model.world.topology import iter_strings
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.controllers.node_taints import UNREACHABLE
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.node_ports import host_ports
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

UNPREDICTABLE = re.compile(r"namespaceSelector|atchLabelKeys|-hash$|-generation$|pod-name$|-index$|job-name$|controller-uid$")
"""The words of a rule that depends on more than templates, such as on the labels that controllers add."""


def count_blocked_nodes(cluster: Cluster, workload: Workload, nodes: Collection[str]) -> int:
    """Return how many of the nodes that suit a workload may have no place for its next pod. All, if counting cannot tell."""
    if not nodes or not _is_plain(cluster, workload):
        return len(nodes)
    inventory = cluster.inventory
    pod = inventory.samples[workload][0]
    blocked = 0
    on_each_node: Counter[str] = Counter()
    in_total: Counter[str] = Counter()
    for other in inventory.workloads:
        sample = inventory.samples[other][0]
        is_daemon = other.ref.kind == "DaemonSet"
        pods = max(other.count_replicas(()), len(other.pods)) - (other is workload)
        keys = {
            term.key
            for one, two in ((pod, sample), (sample, pod))
            for term in affinity_of(one).required_anti
            if term.selects(two)
        }
        if keys:
            if is_daemon or keys != {fields.HOSTNAME}:
                return len(nodes)
            blocked += pods
        placed = [request for _, request in cluster.demand.placed[other]]
        for name, amount in take_largest([cluster.demand.requests[other], *placed]):
            if is_daemon:
                on_each_node[name] += amount
            else:
                in_total[name] += amount * pods
    for name, amount in cluster.demand.requests[workload]:
        slack = min(cluster.demand.offered[node].get(name, 0) for node in nodes) - on_each_node[name] - amount
        if slack < 0:
            return len(nodes)
        blocked += in_total[name] // (slack + 1)
    return blocked


def has_plain_anti_affinity(cluster: Cluster) -> bool:
    """Whether the templates alone tell which pods repel each other, and each node is a domain of its own."""
    inventory = cluster.inventory
    rules = [
        fields.at(dict(pod.spec), "affinity", "podAntiAffinity", fields.REQUIRED)
        for pods in inventory.samples.values()
        for pod in pods
    ]
    hostnames = {fields.labels(node)[fields.HOSTNAME] for node in inventory.nodes}
    return len(hostnames) == len(inventory.nodes) and not any(map(UNPREDICTABLE.search, iter_strings(rules)))


def _is_plain(cluster: Cluster, workload: Workload) -> bool:
    inventory = cluster.inventory
    pod = inventory.samples[workload][0]
    if pod.node_name or affinity_of(pod).required or constraints_of(pod, "DoNotSchedule") or host_ports(pod):
        return False
    if list_claims(inventory, workload) or any(kind in volume for volume in pod.spec.get("volumes") or () for kind in DISKS):
        return False
    if fields.find_tolerations({"spec": pod.spec}, {"key": UNREACHABLE, "effect": "NoSchedule"}):
        return False  # Its replacement may be bound to the dead node.
    template = get_pod_template(workload.versions[0])
    admitted = inventory.api.admit(workload.ref.namespace, template | {"metadata": template["metadata"] | {"name": "sample"}})
    return not isinstance(admitted, str)
