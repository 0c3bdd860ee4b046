"""Rules about the controllers that manage cloud resources: load balancers, routes, instances and disks.

No transaction spans both the API server and the cloud, so a crash or a stale read can leak a resource, or delete one that is in
use. Most rules therefore compare API objects with the simulated cloud in `history.cloud`. A rule that is declared `@on(CLOUD)`
is checked after each call that changes the cloud (see rule.py).
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from hashlib import sha256
from ipaddress import ip_network
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    ZONE,
    Object,
    at,
    finalizers,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    list_claim_names,
    name,
    namespace,
    node_of,
    parse_epoch_seconds,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.nodes import NODE_CONTROLLER, OUT_OF_SERVICE, collect_taint_keys
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CLOUD,
    FLAGS,
    REFERENCE,
    SCRIPT,
    Check,
    Mismatch,
    converged,
    expect,
    on,
)
from kubeproof.conformance.systems.kubernetes.rules.volumes import (
    ATTACHER,
    CLAIMS,
    get_attached_volume,
    is_shareable,
    list_attachments,
)

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"
CLOUD_NODES = NODE_CONTROLLER, "cloud-node-controller"
UNMOUNT_TIMEOUT_S = 360
DISK_IDS = {
    "csi": "volumeHandle",
    "awsElasticBlockStore": "volumeID",
    "azureDisk": "diskURI",
    "cinder": "volumeID",
    "portworxVolume": "volumeID",
}
"""The sources of volumes that the simulated cloud attaches, each with the field that names the disk."""
FOREIGN_DISK = "taken", "outside"
"""Scripts attach this volume to an instance that is no node."""
INSTANCES = "concepts/architecture/cloud-controller/#node-controller"
ROUTES = "concepts/architecture/cloud-controller/#route-controller"
BALANCERS = "tasks/access-application-cluster/create-external-load-balancer/"
FORCED_DETACH = "concepts/cluster-administration/node-shutdown/#storage-force-detach-on-timeout"
DISKS = "concepts/storage/persistent-volumes/#access-modes"


def _list_recent_resources(history: History, kind: str) -> list[tuple[Any, ...]]:
    """Return the resources of a kind in each state of the cloud that a stale read may return."""
    state = history.cloud.state
    return [getattr(resources, kind) for resources in (state.resources, *[resources for _, resources in state.past])]


def _is_for_pods(cidr: str, history: History) -> bool:
    return ip_network(cidr).overlaps(ip_network(history.flags.cluster_cidr))


def _get_volume_and_node(attachment: Object) -> tuple[str, str]:
    return get_attached_volume(attachment), node_of(attachment)


def _has_mounted(node: Object | None, disk: str) -> bool:
    return any(entry.endswith(f"^{disk}") for entry in items(node, "status", "volumesInUse"))


def _find_disk_id(volume: Object | None) -> str:
    """Return the cloud's name for the disk of a volume, or "". An in-tree volume of EBS may have it as aws://ZONE/ID."""
    for source, field in DISK_IDS.items():
        if id_ := at(volume, "spec", source, field):
            return str(id_ if source == "csi" else re.sub("^aws://.*/", "", id_))
    return ""


@on(CLOUD, "services", needs=CLOUD, source=f"{BALANCERS}#garbage-collecting-load-balancers")
def balancers_have_a_service(_cause: object, history: History) -> Check:
    """While a load balancer exists, its Service has the finalizer that keeps it. Otherwise the load balancer leaks."""
    balancers = history.cloud.state.resources.balancers
    for balancer in balancers:
        service_namespace, service_name = balancer.service.split("/")
        if FINALIZER not in finalizers(history.objects.get("services", service_name, service_namespace)):
            return Mismatch(f"a Service {balancer.service} with the finalizer {FINALIZER}", "only its load balancer")
    return True if balancers else None


@converged("services", "nodes", needs=CLOUD, source=BALANCERS)
def services_have_their_balancer(history: History) -> Check:
    """Exactly the Services of type LoadBalancer without a class have one, with all nodes that are not excluded behind it, and its
    own address in their status. Otherwise a Service cannot be reached, or a load balancer leaks."""
    nodes = tuple(sorted(name(node) for node in history.objects.all("nodes") if labels(node).get(EXCLUDED, "false") == "false"))
    wanted = []
    for service in history.objects.all("services"):
        if service["spec"].get("type") == "LoadBalancer" and "loadBalancerClass" not in service["spec"]:
            addresses = [ingress.get("ip", "") for ingress in items(service, "status", "loadBalancer", "ingress")]
            wanted.append((f"{namespace(service)}/{name(service)}", nodes, *addresses))
    present = [(balancer.service, balancer.nodes, balancer.address) for balancer in history.cloud.state.resources.balancers]
    are_distinct = len({address for *_, address in present}) == len(present)
    return expect(are_distinct and sorted(wanted) == present, _describe_balancers(wanted), _describe_balancers(present))


def _describe_balancers(balancers: Iterable[tuple[Any, ...]]) -> str:
    """Describe load balancers, each of which is a Service, the nodes behind it, and its addresses."""
    texts = [
        f"a load balancer for {service} at {', '.join(addresses) or 'no address'} with the backends [{', '.join(nodes)}]"
        for service, nodes, *addresses in sorted(balancers)
    ]
    return " and ".join(texts) or "no load balancer"


@on(CLOUD, reads="nodes", needs=(CLOUD, FLAGS), source=ROUTES)
def routes_stay(call: Any, history: History) -> Check:
    """A route is deleted only if it is for pods, and its node does not have that range. Otherwise pods are cut off."""
    if type(call).__name__ != "DeleteRoute":
        return None
    if not _is_for_pods(call.cidr, history):
        return Mismatch(f"that the route to {call.cidr} stays, which is not for pods", "its deletion")
    nodes = [history.get_state(number).get("nodes", call.node) for number in range(history.read, history.count + 1)]
    is_unused = any(call.cidr not in items(node, "spec", "podCIDRs") for node in nodes)
    return expect(is_unused, f"that its route to {call.cidr} stays", "its deletion", nodes[-1])


@on("nodes", by="route-controller", when=UPDATES, needs=CLOUD, source=ROUTES)
def available_networks_have_routes(write: Write, history: History) -> Check:
    """A node's network is declared available only when the cloud has its route. Otherwise it gets unreachable pods."""
    if has(write.new, "NetworkUnavailable"):
        return None
    cidr = at(write.new, "spec", "podCIDR")
    routes = [(route.node, route.cidr) for routes in _list_recent_resources(history, "routes") for route in routes]
    return expect((name(write.value), cidr) in routes, f"a route to {cidr or 'its pods'}", "none")


@converged("nodes", needs=(CLOUD, FLAGS), source=ROUTES)
def routes_lead_to_their_nodes(history: History) -> Check:
    """The routes for pods are exactly those to the ranges of the nodes. Otherwise packets are lost, or routes leak."""
    routes = {(route.node, route.cidr) for route in history.cloud.state.resources.routes if _is_for_pods(route.cidr, history)}
    wanted = {(name(node), cidr) for node in history.objects.all("nodes") for cidr in items(node, "spec", "podCIDRs")}
    # If users have given two nodes the same range, only one of them can have its route.
    is_complete = routes <= wanted and {cidr for _, cidr in routes} == {cidr for _, cidr in wanted}
    return expect(is_complete, f"the routes {sorted(wanted - routes)}", sorted(routes - wanted))


@on("nodes", by=CLOUD_NODES, when=DELETES, needs=CLOUD, source=INSTANCES)
def nodes_with_instances_stay(write: Write, history: History) -> Check:
    """The cloud's controller deletes only a node that is not ready, and has no instance. Otherwise the pods of a running
    machine are collected."""
    if all(has(node, "Ready") for node in history.list_cached_versions("nodes", uid(write.value))):
        return Mismatch("a node that is not ready", "Ready")
    instance_id = at(write.value, "spec", "providerID") or name(write.value)
    states = _list_recent_resources(history, "instances")
    if UNINITIALIZED in collect_taint_keys(write.old):
        states = states[:1]  # It is new, so a read from before its instance was created is no reason.
    is_lost = any(all(instance_id not in (instance.provider_id, instance.name) for instance in instances) for instances in states)
    return expect(is_lost, "a node without an instance", f"the instance {instance_id}")


@on("nodes", by=CLOUD_NODES, when=DELETES, needs=REFERENCE, source=INSTANCES)
def uninitialized_nodes_stay(write: Write, _history: History) -> Check:
    """The cloud's controller deletes no node whose instance it has not found yet. Otherwise a new machine never joins."""
    return expect(UNINITIALIZED not in collect_taint_keys(write.old), "an initialized node", f"the taint {UNINITIALIZED}")


@on("nodes", by=CLOUD_NODES, when=UPDATES, needs=CLOUD, source=INSTANCES)
def nodes_get_the_facts_of_their_instance(write: Write, history: History) -> Check:
    """A node loses the taint of new nodes only together with getting the ID and the zone of its instance. Otherwise pods are
    bound to it regardless of its zone."""
    if UNINITIALIZED not in collect_taint_keys(write.old) - collect_taint_keys(write.new):
        return None
    got = at(write.new, "spec", "providerID"), labels(write.new).get(ZONE, "")
    instances = [
        instance
        for instances in _list_recent_resources(history, "instances")
        for instance in instances
        if instance.name == name(write.value)
    ]
    facts = {(instance.provider_id, instance.zone or got[1]) for instance in instances}
    return expect(got in facts, f"the ID and the zone of its instance, {sorted(facts)}", got)


@converged("nodes", needs=(CLOUD, SCRIPT), source=INSTANCES)
def stopped_instances_have_a_taint(history: History) -> Check:
    """A node has the taint of a shutdown exactly if it is not ready and its instance is shut down, unless that has restarted.
    Otherwise a stopped machine gets pods, or a running one gets none."""
    stopped = [instance.provider_id for instance in history.cloud.state.resources.instances if instance.is_shut_down]
    for node in history.objects.all("nodes"):
        is_stopped = at(node, "spec", "providerID") in stopped and not has(node, "Ready")
        if is_stopped != (SHUTDOWN in collect_taint_keys(node)):
            return Mismatch(f"{'the' if is_stopped else 'no'} taint {SHUTDOWN}", sorted(collect_taint_keys(node)), node)
    return True


@on("volumeattachments", reads="persistentvolumes", needs=CLOUD, source=DISKS)
def disks_have_one_node(write: Write, history: History) -> Check:
    """A volume for one node has one attachment at a time, which is reported as attached only while the cloud has it so.
    Otherwise two nodes corrupt its file system."""
    if is_deleted(write.new):
        return None
    volume, node = _get_volume_and_node(write.value)
    disk = _find_disk_id(history.objects.get("persistentvolumes", volume)) or volume
    if at(write.new, "status", "attached") and (disk, node) not in history.cloud.state.resources.disks:
        return Mismatch(f"that the cloud has attached {volume} to node {node}", "no such disk")
    nodes = [*map(node_of, list_attachments(history.objects, volume))]
    is_shared = is_shareable(history.objects.get("persistentvolumes", volume))
    return expect(len(nodes) == 1 or is_shared, f"one node for {volume}", nodes, code="nodes")


@on("volumeattachments", by=ATTACHER, when=DELETES, reads="nodes", source=FORCED_DETACH)
def mounted_volumes_stay_attached(write: Write, history: History) -> Check:
    """The attachment of a volume that its node reports as in use is deleted only if that node is out of service, or is not ready
    and may have had six minutes to unmount it. Otherwise a running machine loses writes."""
    attachment = write.old or write.value
    volume, node_name = _get_volume_and_node(attachment)

    def is_mounted(node: Object | None) -> bool:
        return any(_name_attachment(entry, node_name) == name(attachment) for entry in items(node, "status", "volumesInUse"))

    # Unless the detachment is forced, the controller asks the API server (verifyVolumeIsSafeToDetach).
    current = [state.get("nodes", node_name) for state in history.iter_fresh_states("nodes")]
    if not all(map(is_mounted, current)):
        return True
    cached = [state.get("nodes", node_name) for state in history.iter_recent_states("nodes")]
    if any(OUT_OF_SERVICE in collect_taint_keys(node) for node in cached):
        return True
    volume = volume or "the volume"
    if all(is_mounted(node) and has(node, "Ready") for node in cached):
        return Mismatch(f"that it has unmounted {volume}", "that in status.volumesInUse", current[0])
    return expect(_may_have_timed_out(attachment, history), f"{UNMOUNT_TIMEOUT_S} s to unmount {volume}", "less", current[0])


def _name_attachment(entry: str, node: str) -> str:
    """Return the name of the attachment for an entry of `volumesInUse` (getAttachmentName). Logs often lack the volume."""
    driver, _, handle = entry.removeprefix("kubernetes.io/csi/").partition("^")
    return f"csi-{sha256((handle + driver + node).encode()).hexdigest()}"


def _may_have_timed_out(attachment: Object, history: History) -> bool:
    """The six minutes start when no pod needs the volume. An attachment restarts them once its driver has confirmed it."""
    created = at(attachment, "metadata", "creationTimestamp")
    if not (created and history.now and at(attachment, "status", "attached")):
        return True
    latest_start = history.now + history.skew_s - UNMOUNT_TIMEOUT_S
    if parse_epoch_seconds(created) > latest_start:
        return False
    volume, node = _get_volume_and_node(attachment)
    recent = [key for key, released in history.claim_released_at.get(node, {}).items() if released > latest_start]

    def has_other_volume(key: tuple[str, str]) -> bool:
        its_namespace, claim = key
        return bool(at(history.objects.get(CLAIMS, claim, its_namespace), "spec", "volumeName") != volume)

    for key in recent:
        with suppress(Unrecorded):  # An unknown claim must not hide a known one.
            if not has_other_volume(key):
                return False
    # Logs that lack one of these claims, or a pod of the node, cannot show that the time has passed. The queries raise then.
    history.objects.list_on_node("pods", node)
    if any(history.unknown_release_at.get(each, latest_start) > latest_start for each in (node, "")):
        raise Unrecorded("pods")
    return all(map(has_other_volume, recent))


@on(CLOUD, needs=(CLOUD, SCRIPT), source=FORCED_DETACH)
def disks_in_use_stay_attached(call: Any, history: History) -> Check:
    """A disk is detached only if no pod on its node needs it, and the node does not report it as in use, is out of service, or
    is not ready and has had six minutes. Otherwise writes are lost."""
    if type(call).__name__ != "DetachDisk":
        return None

    def is_used(objects: Objects) -> bool:
        pods = [pod for pod in objects.list_on_node("pods", call.node) if not has_ended(pod)]
        used = [objects.get("persistentvolumeclaims", claim, namespace(pod)) for pod in pods for claim in list_claim_names(pod)]
        return any(at(claim, "spec", "volumeName") == call.volume for claim in used)

    if all(map(is_used, history.iter_recent_states())):
        return Mismatch(f"that no pod on node {call.node} uses {call.volume}", "one")
    nodes = [state.get("nodes", call.node) for state in history.iter_recent_states("nodes")]
    if any(not _has_mounted(node, call.volume) or OUT_OF_SERVICE in collect_taint_keys(node) for node in nodes):
        return True
    if all(has(node, "Ready") for node in nodes):
        return Mismatch(f"that the node has unmounted {call.volume}", "it in status.volumesInUse", nodes[0])
    last_used = max((write.time for number, write in enumerate(history.writes) if is_used(history.get_state(number))), default=0)
    unused_s = history.now - last_used
    return expect(
        unused_s >= UNMOUNT_TIMEOUT_S,
        f"{UNMOUNT_TIMEOUT_S} s to unmount {call.volume}",
        f"{unused_s:.0f} s",
        nodes[0],
    )


@on(CLOUD, "volumeattachments", needs=(CLOUD, SCRIPT), source=DISKS)
def attached_disks_have_an_attachment(_cause: object, history: History) -> Check:
    """While the cloud has a disk attached, its VolumeAttachment exists. That of another instance stays there. Otherwise no
    other node can use the disk."""
    unaccounted = {*history.cloud.state.resources.disks} - {*map(_get_volume_and_node, history.objects.all("volumeattachments"))}
    return expect(unaccounted == {FOREIGN_DISK}, f"only the disk {FOREIGN_DISK} without a VolumeAttachment", sorted(unaccounted))
