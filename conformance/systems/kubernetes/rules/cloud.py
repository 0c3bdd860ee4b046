"""Rules about the cloud: load balancers, routes, instances and disks."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    claims,
    finalizers,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.nodes import OUT_OF_SERVICE
from kubeproof.conformance.systems.kubernetes.rules.rule import CLOUD, Finding, converged, on
from kubeproof.impl.cloud.calls import DeleteRoute, DetachDisk
from kubeproof.impl.cloud.resources import Disk

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
FOREIGN = "192.168."
"""Routes to such addresses are not for pods."""
UNINITIALIZED = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
UNMOUNT_S = 360
FOREIGN_DISK = Disk("taken", "outside")
"""It is attached to an instance that is no node."""


@on(CLOUD, "services")
def balancers_have_a_service(_cause: object, history: History) -> Finding:
    """While a load balancer exists, its Service has the finalizer that keeps it."""
    services = [balancer.service.partition("/")[2] for balancer in history.cloud.state.resources.balancers]
    return all(FINALIZER in finalizers(history.objects.get("services", service)) for service in services) if services else None


@converged()
def services_have_their_balancer(history: History) -> bool:
    """Exactly the Services of type LoadBalancer without a class have one, with all nodes that are not excluded behind it, and its
    address in their status."""
    nodes = tuple(sorted(name(node) for node in history.objects.all("nodes") if labels(node).get(EXCLUDED, "false") == "false"))
    services = [
        service
        for service in history.objects.all("services")
        if service["spec"]["type"] == "LoadBalancer" and "loadBalancerClass" not in service["spec"]
    ]
    shown = {
        (f"default/{name(found)}", nodes, *[ingress["ip"] for ingress in items(found, "status", "loadBalancer", "ingress")])
        for found in services
    }
    return len({address for *_, address in shown}) == len(shown) and shown == {
        (found.service, found.nodes, found.address) for found in history.cloud.state.resources.balancers
    }


@on(CLOUD)
def routes_stay(call: object, history: History) -> Finding:
    """A route is deleted only if it is for pods, and its node does not have that range."""
    if not isinstance(call, DeleteRoute):
        return None
    states = map(history.state, range(history.read, history.count + 1))
    return not call.cidr.startswith(FOREIGN) and any(
        call.cidr != at(state.get("nodes", call.node), "spec", "podCIDR") for state in states
    )


@on("nodes")
def available_networks_have_routes(write: Write, history: History) -> Finding:
    """A node's network is declared available only when the cloud has its route."""
    if write.actor != "route-controller" or has(write.new, "NetworkUnavailable"):
        return None
    return (name(write.value), write.value["spec"].get("podCIDR")) in [
        (route.node, route.cidr) for route in history.cloud.state.resources.routes
    ]


@on("nodes")
def nodes_with_instances_stay(write: Write, history: History) -> Finding:
    """The cloud's controller deletes only a node that is initialized, is not ready, and has no instance."""
    if write.actor == "user" or not write.deletes:
        return None
    is_lost = any(
        not has(node, "Ready") and not taints(node, "NoSchedule") for node in history.versions("nodes", uid(write.value))
    )
    return is_lost and write.value["spec"]["providerID"] not in [
        instance.provider_id for instance in history.cloud.state.resources.instances
    ]


@on("volumeattachments")
def disks_have_one_node(write: Write, history: History) -> Finding:
    """A volume for one node has one attachment at a time, which is reported as attached only while the cloud has it so."""
    if write.new is None:
        return None
    attachments = history.objects.all("volumeattachments")
    places = [(found["spec"]["source"]["persistentVolumeName"], found["spec"]["nodeName"]) for found in attachments]
    attached = {
        place for place, found in zip(places, attachments, strict=True) if found["status"]["attached"] and not is_deleted(found)
    }
    return len(places) == len(dict(places)) and attached <= {*history.cloud.state.resources.disks}


@on(CLOUD)
def disks_in_use_stay_attached(call: object, history: History) -> Finding:
    """A disk is detached only if no pod on its node needs it, and the node has unmounted it: it is ready, is out of service or
    gone, or has had six minutes."""
    if not isinstance(call, DetachDisk):
        return None

    def is_unused(objects: Objects) -> bool:
        pods = [pod for pod in objects.all("pods") if node_of(pod) == call.node and not has_ended(pod)]
        used = [objects.get("persistentvolumeclaims", claim, namespace(pod)) for pod in pods for claim in claims(pod)]
        return all(at(claim, "spec", "volumeName") != call.volume for claim in used)

    def has_unmounted(node: Object | None) -> bool:
        return node is None or has(node, "Ready") or OUT_OF_SERVICE in [taint["key"] for taint in items(node, "spec", "taints")]

    last_use = max(
        (time for state, time in ((history.state(n), w.time) for n, w in enumerate(history.writes)) if not is_unused(state)),
        default=0,
    )
    is_safe = history.now - last_use >= UNMOUNT_S or any(
        has_unmounted(state.get("nodes", call.node)) for state in history.recent()
    )
    return is_safe and any(map(is_unused, history.recent()))


@on(CLOUD, "volumeattachments")
def attached_disks_have_an_attachment(_cause: object, history: History) -> Finding:
    """While the cloud has a disk attached, its VolumeAttachment exists. That of another instance stays there."""
    places = [
        (found["spec"]["source"]["persistentVolumeName"], found["spec"]["nodeName"])
        for found in history.objects.all("volumeattachments")
    ]
    return {*history.cloud.state.resources.disks} - {*places} == {FOREIGN_DISK}


@on("nodes")
def nodes_get_the_facts_of_their_instance(write: Write, history: History) -> Finding:
    """A node loses the taint of new nodes only together with getting the ID and the zone of its instance."""
    if UNINITIALIZED not in taints(write.old, "NoSchedule") or UNINITIALIZED in taints(write.value, "NoSchedule"):
        return None
    facts = name(write.value), at(write.value, "spec", "providerID"), labels(write.value).get(ZONE)
    return facts in [(instance.name, instance.provider_id, instance.zone) for instance in history.cloud.state.resources.instances]


@converged()
def stopped_instances_have_a_taint(history: History) -> bool:
    """A node has the taint of a shutdown exactly if it is not ready and its instance is shut down."""
    stopped = [instance.provider_id for instance in history.cloud.state.resources.instances if instance.is_shut_down]
    return all(
        (at(node, "spec", "providerID") in stopped and not has(node, "Ready"))
        == ("node.cloudprovider.kubernetes.io/shutdown" in [taint["key"] for taint in taints(node, "NoSchedule")])
        for node in history.objects.all("nodes")
    )


@converged()
def routes_lead_to_their_nodes(history: History) -> bool:
    """The routes for pods are exactly those to the ranges of the nodes."""
    routes = {(route.node, route.cidr) for route in history.cloud.state.resources.routes if not route.cidr.startswith(FOREIGN)}
    return routes == {(name(node), cidr) for node in history.objects.all("nodes") for cidr in items(node, "spec", "podCIDRs")}
