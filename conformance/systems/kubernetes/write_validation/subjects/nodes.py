"""Explains the writes of the node controller: conditions, taints, unready pods and ranges of addresses.

The release passes over all nodes periodically, but decides on each by itself. So a sync here is the reference's pass over one
node, from each state that its memory may be in. Heartbeats are not among the calls: the rules check that a node was silent.
"""

from enum import Enum, auto
from ipaddress import ip_network
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import FORWARD, intercept, isolate
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import LEASES, NODES, PODS, Object
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.cloud.taints import SHUTDOWN
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS, add_old_labels
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import Memory, Sign, mark_pods, node_lifecycle
from kubeproof.impl.controllers.pods import condition
from kubeproof.impl.controllers.zones import FULL, Zone, zone_of

LIFECYCLE = node_lifecycle(DEFAULT, AS_RELEASED)


class Occasion(Enum):
    """Why the controller looks at a node."""

    CHANGED = auto()
    """Its conditions have changed, which decide its NoSchedule taints."""
    ALIVE = auto()
    SILENT = auto()
    QUEUED = auto()
    """Its zone's rate limit lets it get a NoExecute taint."""
    NEW = auto()
    """The controller has started, or all nodes are down. In both cases it removes the NoExecute taints."""


def _start_lifecycle(attempt: Attempt) -> Steps:
    body = attempt.calls[0].body if attempt.calls else None
    key = attempt.key
    view = isolate(attempt.view, NODES, key)
    node = view.get(NODES, key)
    if node is None:
        return
    if "taints" in (at(body, "spec") or ()) and _is_shut_down(node) != _is_shut_down(body):
        attempt.view.note_lack("the cloud's node controller may use the same account")
    if at(body, "metadata", "labels") and attempt.calls[0].method == "PATCH":
        yield from add_old_labels(node)  # The taints before them may have failed at a read, which few logs show.
    elif attempt.variant is Occasion.CHANGED:
        yield from NODE_CONDITIONS.reconcile(view, None, key, attempt.now)
    else:
        yield from intercept(LIFECYCLE.reconcile(view, _recall(node, attempt), "nodes", attempt.now), _hide_lease)


def _is_shut_down(node: Object | None) -> bool:
    return any(taint.get("key") == SHUTDOWN for taint in items(node, "spec", "taints"))


def _hide_lease(request: Request) -> object:
    return Response(404, {}) if request.path.startswith(LEASES.group_version) else FORWARD


def _recall(node: Object, attempt: Attempt) -> Memory:
    """Return the memory for an occasion. A zone that is known to be down keeps one failed node from counting as an outage."""
    name = node["metadata"]["name"]
    ready = condition(node, "Ready")
    heartbeat = ready.get("lastHeartbeatTime", "") if ready else None
    sign = Sign(heartbeat, "", -inf if attempt.variant is Occasion.SILENT else attempt.now)
    return Memory(
        due=inf if attempt.variant is Occasion.QUEUED else attempt.now,
        signs=() if attempt.variant is Occasion.NEW else ((name, sign),),
        zones=((zone_of(node), Zone(FULL, DEFAULT.node_eviction_rate, waiting=(name,))),),
    )


def _start_marker(attempt: Attempt) -> Steps:
    """Mark a pod of a node that is not ready. Besides its pass, the release does that for each pod new to it (processPod)."""
    name = at(attempt.view.get(PODS, attempt.key), "spec", "nodeName") or ""
    ready = condition(attempt.view.get(NODES, Key("", name)) or {"status": {}}, "Ready")
    if ready and ready["status"] != "True":
        yield from mark_pods(isolate(attempt.view, PODS, attempt.key), name, attempt.now)


def _start_ipam(attempt: Attempt) -> Steps:
    """Allocate from a cluster that has only the logged range, since the flags are unknown. So that range must be free."""
    spec = attempt.calls[0].body["spec"]
    if len(spec.get("podCIDRs") or ()) > 1:
        attempt.view.note_lack("the reference has no dual-stack ranges")
    options = DEFAULT._replace(cluster_cidr=spec["podCIDR"], node_cidr_mask_size=ip_network(spec["podCIDR"]).prefixlen)
    view = isolate(attempt.view, NODES, attempt.key)
    for holder in attempt.view.select(NODES, _index_by_range, spec["podCIDR"]):
        view.put(NODES, key_of(holder), holder)

    def respond(request: Request) -> object:
        return Response(200, {"items": view.all(NODES)}) if request.method == "GET" else FORWARD

    return intercept(node_ipam(options, AS_RELEASED).reconcile(view, 0, "ranges", attempt.now), respond)


def _index_by_range(node: Object) -> list[str]:
    return node["spec"].get("podCIDRs") or []


def _assigns_range(call: Call) -> bool:
    try:
        ip_network(at(call.body, "spec", "podCIDR") or "")
    except ValueError:
        return False
    return call.method == "PATCH"


OF_NODES = (
    Subject("node-ipam-controller", _start_ipam, sender=LIFECYCLE.name, claims=_assigns_range),
    Subject("node-lifecycle-controller", _start_marker, sender=LIFECYCLE.name, claims=lambda call: call.resource == PODS),
    Subject(
        "node-lifecycle-controller", _start_lifecycle, sender=LIFECYCLE.name, variants=tuple(Occasion), watcher=NODE_CONDITIONS
    ),
)
