"""Rules about the cloud: load balancers, routes, instances and disks."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.fields import (
    at,
    claims,
    finalizers,
    has,
    has_ended,
    is_deleted,
    items,
    name,
    node_of,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.scripted.history import CLOUD, History, Objects, Write, converged, on
from kubeproof.impl.cloud.calls import DeleteRoute, DetachDisk

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
FOREIGN = "192.168."
"""Routes to such addresses are not for pods."""


@on(CLOUD, "services")
def balancers_have_a_service(_cause: object, history: History) -> bool | None:
    """While a load balancer exists, its Service has the finalizer that keeps it."""
    services = [balancer.service.partition("/")[2] for balancer in history.cloud.state.resources.balancers]
    return all(FINALIZER in finalizers(history.objects.get("services", service)) for service in services) if services else None


@converged
def services_have_their_balancer(history: History) -> bool:
    """Exactly the Services of type LoadBalancer have one, with all nodes behind it and its address in their status."""
    nodes = tuple(sorted(map(name, history.objects.all("nodes"))))
    services = [service for service in history.objects.all("services") if service["spec"]["type"] == "LoadBalancer"]
    shown = {
        (f"default/{name(found)}", nodes, *[ingress["ip"] for ingress in items(found, "status", "loadBalancer", "ingress")])
        for found in services
    }
    return shown == {(found.service, found.nodes, found.address) for found in history.cloud.state.resources.balancers}


@on(CLOUD)
def routes_stay(call: object, history: History) -> bool | None:
    """A route is deleted only if it is for pods, and its node does not have that range."""
    if not isinstance(call, DeleteRoute):
        return None
    states = history.states[history.read :]
    return not call.cidr.startswith(FOREIGN) and any(
        call.cidr != at(state.get("nodes", call.node), "spec", "podCIDR") for state in states
    )


@on("nodes")
def available_networks_have_routes(write: Write, history: History) -> bool | None:
    """A node's network is declared available only when the cloud has its route."""
    if write.actor != "route-controller" or has(write.new, "NetworkUnavailable"):
        return None
    return (name(write.value), write.value["spec"]["podCIDR"]) in [
        (route.node, route.cidr) for route in history.cloud.state.resources.routes
    ]


@on("nodes")
def nodes_with_instances_stay(write: Write, history: History) -> bool | None:
    """The cloud's controller deletes only a node that is initialized, is not ready, and has no instance."""
    if write.actor == "user" or not write.deletes:
        return None
    is_lost = any(
        not has(node, "Ready") and not taints(node, "NoSchedule") for node in history.versions("nodes", uid(write.value))
    )
    return is_lost and name(write.value) not in [instance.name for instance in history.cloud.state.resources.instances]


@on("volumeattachments")
def disks_have_one_node(write: Write, history: History) -> bool | None:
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
def disks_in_use_stay_attached(call: object, history: History) -> bool | None:
    """A disk is detached only if no pod on its node needs it, and the node is ready, so that it has unmounted the disk."""
    if not isinstance(call, DetachDisk):
        return None

    def is_unused(objects: Objects) -> bool:
        used = [claim for pod in objects.all("pods") if node_of(pod) == call.node and not has_ended(pod) for claim in claims(pod)]
        return all(at(objects.get("persistentvolumeclaims", claim), "spec", "volumeName") != call.volume for claim in used)

    return any(map(is_unused, history.recent)) and any(has(state.get("nodes", call.node), "Ready") for state in history.recent)
