"""The controllers of a cloud, whose passes are interrupted between any two calls."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.conformance.systems.kubernetes.scripted.fields import at
from kubeproof.conformance.systems.kubernetes.scripted.history import History, Objects
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, ZONE, claim, node, pod, remove, uses, volume
from kubeproof.conformance.systems.kubernetes.scripted.rules import cloud, placement
from kubeproof.conformance.systems.kubernetes.scripted.rules.volumes import (
    claims_get_their_own_volume,
    data_is_retained,
    disks_are_changed_safely,
    disks_suit_their_claim,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Change,
    Converge,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.conformance.systems.kubernetes.scripted.scripts.volumes import CONTROLLERS
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SERVICES, STORAGE_CLASSES
from kubeproof.impl.cloud import node_lifecycle, services, volumes
from kubeproof.impl.cloud import routes as route_controller
from kubeproof.impl.cloud.provisioner import DRIVER, provisioner
from kubeproof.impl.cloud.resources import Disk, Instance, Route


def _cloud_has(sentence: str, **resources: object) -> Change:
    def apply(history: History) -> None:
        history.cloud.set(history.now, None, **resources)

    return Change(sentence, apply)


def _ready(name: str, status: str) -> Send:
    return patch(NODES, name, status={"conditions": [{"type": "Ready", "status": status}]})


def balancers() -> Script:
    """One Service is deleted while its load balancer is being created. Another gets a node, and then changes its type."""

    def service(name: str) -> Send:
        return create(SERVICES, name, spec={"type": "LoadBalancer", "ports": [{"port": 80}]})

    plain = patch(SERVICES, "web", spec={"type": "ClusterIP"})
    actions = service("brief"), racing(delete(SERVICES, "brief")), service("web"), node("b"), Converge(6), plain, Converge(6)
    rules = cloud.balancers_have_a_service, cloud.services_have_their_balancer
    return Script(rules, [node("a")], actions, cloud_controllers=lambda its: [services.controller(its)])


def routes() -> Script:
    """A node joins just as its old route is looked at, and another leaves. The cloud has a route that is not for pods."""
    found = Route("10.0.2.0/24", "b", "old"), Route("192.168.0.0/24", "gateway", "foreign")
    setup = node("a", podCIDR="10.0.1.0/24"), Wait(10), node("c", podCIDR="10.0.3.0/24")
    actions = [
        *(_cloud_has("an administrator replaces all routes", routes=found), node("b", podCIDR="10.0.2.0/24"), Wait(10)),
        *(delete(NODES, "a"), Converge(20)),
    ]
    rules = cloud.routes_stay, cloud.available_networks_have_routes
    return Script(rules, setup, actions, cloud_controllers=lambda its: [route_controller.controller(its, 10, "10.0.0.0/16")])


def instances() -> Script:
    """Nodes are not ready, whose instances run, are shut down, are new, or are gone. One of the last is replaced."""
    found = Instance("running", "demo://running"), Instance("stopped", "demo://stopped", is_shut_down=True)
    new = node("new", taints=[{"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}])
    names = "running", "stopped", "gone", "ready"
    setup = (
        _cloud_has("the cloud has two instances", instances=found),
        new,
        *(node(name, providerID=f"demo://{name}") for name in names),
    )
    fail = together(*(_ready(name, "Unknown") for name in ("new", *names[:3])))
    actions = fail, Wait(5), racing(delete(NODES, "gone"), node("gone", providerID="demo://gone")), Wait(5)
    rules = [cloud.nodes_with_instances_stay]
    return Script(rules, setup, actions, cloud_controllers=lambda its: [node_lifecycle.controller(its, 5)])


def disks() -> Script:
    """A pod moves to another node with its disk, while the old node is unreachable for a while. Another disk is not free."""
    setup = (
        ACCOUNT,
        node("a"),
        node("b"),
        volume("disk"),
        claim("data", volumeName="disk"),
        _cloud_has("an administrator attaches a disk to another instance", disks=(Disk("taken", "c"),)),
        *(volume("taken"), claim("taken", volumeName="taken")),
        pod("old", nodeName="a", volumes=uses("data")),
    )
    actions = [
        *(
            pod("new", nodeName="b", volumes=uses("data")),
            delete(PODS, "old"),
            _ready("a", "Unknown"),
            Converge(),
            remove("old"),
            Converge(2),
        ),
        *(_ready("a", "True"), Wait(1), Converge(2), pod("late", nodeName="a", volumes=uses("taken"))),
    ]
    rules = cloud.disks_have_one_node, cloud.disks_in_use_stay_attached
    return Script(rules, setup, actions, cloud_controllers=volumes.controllers, disturbed=("cloud", "volumeattachments"))


def provisioning() -> Script:
    """Disks are provisioned at once or for a pod, in zones that their classes allow. They grow, and their claims are deleted."""

    def class_(name: str, driver: str = DRIVER, **fields: Any) -> Send:
        return create(STORAGE_CLASSES, name, provisioner=driver, allowVolumeExpansion=True, **fields)

    def grow(name: str, size: str) -> Send:
        return patch(PERSISTENT_VOLUME_CLAIMS, name, spec={"resources": {"requests": {"storage": size}}})

    def disk_of(name: str) -> Callable[[Objects], str]:
        return lambda objects: at(objects.get("persistentvolumeclaims", name), "spec", "volumeName") or "absent"

    second = [{"matchLabelExpressions": [{"key": ZONE, "values": ["two"]}]}]
    setup = [
        *(ACCOUNT, node("a", {ZONE: "one"}), node("b", {ZONE: "two"}), class_("other", "example.com/disk")),
        *(class_("kept", reclaimPolicy="Retain", allowedTopologies=second), class_("brief")),
        *(
            volume("foreign", storageClassName="other", persistentVolumeReclaimPolicy="Delete"),
            claim("foreign", storageClassName="other"),
        ),
        patch(PERSISTENT_VOLUMES, "foreign", metadata={"annotations": {"pv.kubernetes.io/provisioned-by": "example.com/disk"}}),
    ]
    classes = {
        "later": "standard",
        "late": "standard",
        "unused": "standard",
        "kept": "kept",
        "brief": "brief",
        "attached": "brief",
        "waiting": "other",
    }
    attachment = {"attacher": DRIVER, "nodeName": "a", "source": {"persistentVolumeName": disk_of("attached")}}
    actions = [
        together(
            *(claim(name, "2Gi", storageClassName=its) for name, its in classes.items()),
            claim("shared", mode="ReadWriteMany", storageClassName="brief"),
        ),
        *(
            pod("db", nodeSelector={ZONE: "one"}, volumes=uses("late", "later")),
            create(volumes.ATTACHMENTS, "attached", spec=attachment),
        ),
        patch(PERSISTENT_VOLUMES, disk_of("kept"), spec={"capacity": {"storage": "9Gi"}}),
        together(grow("kept", "3Gi"), grow("brief", "3Gi"), grow("foreign", "3Gi")),
        *(together(*(delete(PERSISTENT_VOLUME_CLAIMS, name) for name in ("kept", "brief", "attached", "foreign"))), Converge(1)),
    ]
    rules = (
        claims_get_their_own_volume,
        disks_suit_their_claim,
        disks_are_changed_safely,
        data_is_retained,
        *placement.bindings(placement.volumes_are_usable),
    )
    return Script(rules, setup, actions, CONTROLLERS, provisioner, CORRECT)


SCRIPTS = balancers, routes, instances, disks, provisioning
