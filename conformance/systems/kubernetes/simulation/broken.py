"""The safety properties whose violation stops a cluster simulation, and the exception that reports one.

A property counts as holding only if the run has exercised it: without a binding, nothing is known about `room_on_nodes`.
`NEEDS` names what each property requires, so that the result can say why it was not checked. The checks themselves are in
safety.py, renewals.py and the shared rules.
"""

from collections.abc import Iterable

from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.rules.guarantees import translate_id
from kubeproof.impl.apiserver.messages import Request

NEEDS = {
    "evicted_for_a_taint": "evictions by taints",
    "gone_nodes_get_no_pods": "bindings after the deletion of a node",
    "node_has_instance": "deletions of Nodes",
    "outage_evicts_nobody": "time in which all nodes are unreachable",
    "own_writes_seen": "writes into new namespaces",
    "owned_objects_stay": "objects that belong to a ServiceAccount",
    "pods_end_first": "deletions of running pods",
    "pods_in_order": "second pod of a StatefulSet",
    "rejected_leaders_look": "rejected renewals of a Lease",
    "released_pods_stay": "pods that are taken from their ReplicaSet",
    "remaining_objects_shown": "namespaces that become empty",
    "replicas_not_exceeded": "creations of pods by ReplicaSets while all outcomes are known",
    "room_on_nodes": "bindings",
    "routes_stay": "deletions of routes",
    "silent_nodes_only": "nodes whose state becomes unknown",
    "spread_over_nodes": "bindings of pods with anti-affinity",
    "stopped_leaders_release": "leaders that are told to stop",
    "unique_pod_cidr": "nodes that get a pod CIDR",
    "updates_kept": "--workload scripts",
}
"""What must happen in a run for each property to be checked. Their violation ends a run; that of other rules does not."""
PRINTED = {"tokens_stay": "owned_objects_stay"}
"""The rules that are part of such a property without being its alias."""


def find_printed_id(rule: str) -> str:
    """Return the id under which a simulation reports a rule."""
    return PRINTED.get(rule) or translate_id(rule, NEEDS)


class PropertyViolated(Exception):
    """Ends a run at a finding, whose cause is a `request` or an `actor` if that is known. `line` is that of the request."""

    def __init__(
        self, property_: str, reason: str, actor: str = "", request: Request | None = None, names: Iterable[str] = ()
    ) -> None:
        super().__init__(reason)
        self.property = property_
        self.finding: Finding[str, object] = Finding(property_, reason, objects=tuple(names))
        self.actor = actor
        self.request = request
        self.line: int | None = None
