"""Scripts that test the cloud controllers (load balancers, routes, nodes and disks) against the simulated cloud.

Each call to the cloud is a step of its own, so the explorer can inject a crash, an error or a user's request between any two
calls. Some scripts also make the cloud slow, or have it refuse calls. Each function in SCRIPTS builds one test case
(../script.py), mostly for the rules of rules/cloud.py.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE, at
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.rules import cloud, placement
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER, CONDUCT, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.rules.resyncs import resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.rules.volumes import (
    claims_are_provisioned,
    claims_get_their_own_volume,
    claims_have_their_capacity,
    data_is_retained,
    disks_are_changed_safely,
    disks_suit_their_claim,
)
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    bound_volume,
    claim,
    claim_spec,
    managed_node,
    namespace,
    node,
    pod,
    remove,
    report,
    report_mounts,
    report_node,
    taint,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Change,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.restrictions import grow
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.conformance.systems.kubernetes.scripted.scripts.volumes import CONTROLLERS
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, SERVICES, STORAGE_CLASSES
from kubeproof.impl.cloud import Cloud, attach_detach, external_attacher, node_lifecycle, services
from kubeproof.impl.cloud import nodes as node_controller
from kubeproof.impl.cloud import routes as route_controller
from kubeproof.impl.cloud.bugs import AS_RELEASED, NO_BUGS, Bugs
from kubeproof.impl.cloud.cloud import Behaviour
from kubeproof.impl.cloud.provisioner import DRIVER, provisioner
from kubeproof.impl.cloud.resources import Disk, Instance, Route
from kubeproof.impl.cloud.volumes import ATTACHMENTS

UNINITIALIZED = {"key": cloud.UNINITIALIZED, "value": "true", "effect": "NoSchedule"}
BEYOND_RESYNCS_S = 125
"""The Service controller resyncs Services every 30 s, and nodes every 100 s."""


def cloud_has(sentence: str, **resources: object) -> Change:
    """Return the change after which the cloud has these resources."""

    def apply(history: History) -> None:
        history.cloud.set(history.now, None, **resources)

    return Change(sentence, apply)


def cloud_refuses(*calls: str, slow_s: float = 0) -> Change:
    """Return the change after which the cloud refuses exactly these calls, and takes so long for a change."""
    sentence = f"the cloud refuses {', '.join(calls) or 'nothing'}, and takes {slow_s:g} s for a change"
    return Change(sentence, lambda history: history.cloud.set(history.now, Behaviour(frozenset(calls), slow_s)))


def _create_service(name: str, metadata: dict[str, Any] | None = None, **spec: Any) -> Send:
    return create(SERVICES, name, metadata=metadata or {}, spec={"type": "LoadBalancer", "ports": [{"port": 80}]} | spec)


def balancers() -> Script:
    """One Service is deleted while its load balancer is being created. Another gets a node, and then changes its type."""
    plain = patch(SERVICES, "web", spec={"type": "ClusterIP"})
    actions = (
        _create_service("brief"),
        racing(delete(SERVICES, "brief")),
        _create_service("web"),
        node("b"),
        Converge(6),
        plain,
        Converge(6),
    )
    rules = cloud.balancers_have_a_service, cloud.services_have_their_balancer
    return Script(rules, [node("a")], actions, cloud_controllers=services.controllers)


def slow_balancers() -> Script:
    """A node joins just after a Service is created. If the cloud is slow, the load balancer lacks that node."""
    actions = _create_service("web"), node("b"), Converge(BEYOND_RESYNCS_S)
    hazards = cloud.services_have_their_balancer, resync_changes_nothing
    prevention = "a cloud provider that serializes the calls for each Service; changing an annotation of the Service repairs it"
    rules = [cloud.balancers_have_a_service]
    return Script(rules, [node("a")], actions, cloud_controllers=services.controllers, hazards=hazards, prevention=prevention)


def late_balancers() -> Script:
    """A Service is created and deleted. If the cloud applies a call after its timeout, the load balancer leaks."""
    actions = _create_service("web"), Wait(6), delete(SERVICES, "web"), Converge(BEYOND_RESYNCS_S)
    hazards = cloud.balancers_have_a_service, cloud.services_have_their_balancer
    prevention = (
        "a cloud provider that waits for its earlier operations on a load balancer, or cancels them, before it reports it as"
        " deleted; until then, delete load balancers without a Service in the cloud"
    )
    return Script([], [node("a")], actions, cloud_controllers=services.controllers, hazards=hazards, prevention=prevention)


def paused_balancers() -> Script:
    """A paused leader leaks one load balancer, and restores the old backends of another. An annotation repairs those."""
    actions = (
        together(_create_service("brief"), _create_service("web"), _create_service("internal", type="ClusterIP")),
        together(node("b"), delete(SERVICES, "brief")),
        Converge(BEYOND_RESYNCS_S),
        patch(SERVICES, "web", metadata={"annotations": {"example.com/resync": "1"}}),
        Converge(6),
    )
    hazards = cloud.balancers_have_a_service, cloud.services_have_their_balancer, resync_changes_nothing
    prevention = "no setting; after a failover, change an annotation of each Service, and delete load balancers without a Service"
    return Script([], [node("a")], actions, cloud_controllers=services.controllers, hazards=hazards, prevention=prevention)


def _make_route_controllers(provider: Cloud, bugs: Bugs = AS_RELEASED) -> list[Controller]:
    return [route_controller.controller(provider, 10, "10.0.0.0/16", bugs)]


def routes() -> Script:
    """A node joins just as its old route is looked at, and another leaves. The cloud has a route that is not for pods."""
    new_routes = Route("10.0.2.0/24", "b", "old"), Route("192.168.0.0/24", "gateway", "foreign")
    setup = node("a", podCIDR="10.0.1.0/24"), Wait(10), node("c", podCIDR="10.0.3.0/24")
    actions = [
        *(cloud_has("an administrator replaces all routes", routes=new_routes), node("b", podCIDR="10.0.2.0/24"), Wait(10)),
        *(delete(NODES, "a"), Converge(20)),
    ]
    rules = cloud.routes_stay, cloud.available_networks_have_routes
    return Script(rules, setup, actions, cloud_controllers=_make_route_controllers)


def instances() -> Script:
    """Nodes become unready whose instances are running, shut down, new or deleted. The node of the deleted one is replaced."""
    existing = Instance("running", "demo://running"), Instance("stopped", "demo://stopped", is_shut_down=True)
    new = node("new", taints=[UNINITIALIZED])
    names = "running", "stopped", "gone", "ready"
    setup = (
        cloud_has("the cloud has two instances", instances=existing),
        new,
        *(node(name, providerID=f"demo://{name}") for name in names),
    )
    fail = together(*(report_node(name, "Unknown") for name in ("new", *names[:3])))
    actions = fail, Wait(5), racing(delete(NODES, "gone"), node("gone", providerID="demo://gone")), Wait(5)
    rules = cloud.nodes_with_instances_stay, cloud.uninitialized_nodes_stay
    fixed = Script(rules, setup, actions, cloud_controllers=lambda provider: [node_lifecycle.controller(provider, 5)])
    hazards = cloud.nodes_with_instances_stay, cloud.uninitialized_nodes_stay
    return fixed.as_released(hazards, cloud_controllers=lambda provider: [node_lifecycle.controller(provider, 5, AS_RELEASED)])


def make_attachers(provider: Cloud) -> list[Controller]:
    """Return the attach-detach controller, and the driver that carries out its attachments."""
    return [attach_detach.controller(), external_attacher.controller(provider)]


def _make_attached_disk() -> list[Action]:
    nodes = managed_node("a"), managed_node("b")
    user = pod("old", nodeName="a", volumes=uses("data"))
    return [ACCOUNT, *nodes, bound_volume("disk", "data"), user, report_mounts("a", "disk"), Wait(1)]


def disks() -> Script:
    """A pod moves to another node with its disk, while the old node is unreachable for a while. Another disk is not free."""
    taken = cloud_has("an administrator attaches a disk to another instance", disks=(Disk("taken", "c"),))
    setup = taken, *_make_attached_disk(), bound_volume("taken", "taken")
    actions = [
        *(pod("early", nodeName="b", volumes=uses("data")), report_node("a", "Unknown"), Converge()),
        *(remove("old"), Converge(2), report_node("a", "True"), Wait(1), remove("early"), Converge()),
        # After a restart, an attachment that its node does not list counts as mounted until that node changes.
        *(report_mounts("a"), Wait(2), Converge(2), report_node("a", "False"), Wait(2), Converge(2)),
        *(pod("new", nodeName="b", volumes=uses("data")), Wait(1), Converge(2), pod("late", nodeName="a", volumes=uses("taken"))),
    ]
    rules = cloud.disks_have_one_node, cloud.disks_in_use_stay_attached, cloud.mounted_volumes_stay_attached
    return Script(rules, setup, actions, cloud_controllers=make_attachers, disturbed=("cloud", "volumeattachments"))


def uncertain_disks() -> Script:
    """A pod waits for the disk of another node. If the detachment fails or is interrupted, both nodes get an attachment."""
    actions = pod("new", nodeName="b", volumes=uses("data")), remove("old"), report_mounts("a"), Wait(2), Converge(2)
    return Script(
        [cloud.disks_in_use_stay_attached, cloud.mounted_volumes_stay_attached],
        _make_attached_disk(),
        actions,
        cloud_controllers=make_attachers,
        hazards=[cloud.disks_have_one_node],
        prevention="storage that refuses to attach a volume to a second node",
    )


def provisioning() -> Script:
    """Disks are provisioned immediately or for a pod, in the zones of their classes. They grow, and their claims are deleted."""

    def class_(name: str, driver: str = DRIVER, **fields: Any) -> Send:
        return create(STORAGE_CLASSES, name, provisioner=driver, allowVolumeExpansion=True, **fields)

    def disk_of(name: str) -> Callable[[Objects], str]:
        return lambda objects: at(objects.get("persistentvolumeclaims", name), "spec", "volumeName") or "absent"

    def former_disk(objects: Objects) -> str:
        disks = objects.all("persistentvolumes")
        return next((disk["metadata"]["name"] for disk in disks if at(disk, "spec", "claimRef", "name") == "saved"), "absent")

    second = [{"matchLabelExpressions": [{"key": ZONE, "values": ["two"]}, {"key": HOSTNAME, "values": ["a", "b"]}]}]
    setup = [
        *(ACCOUNT, node("a", {ZONE: "one"}), node("b", {ZONE: "two"}), class_("other", "example.com/disk")),
        *(class_("kept", reclaimPolicy="Retain", allowedTopologies=second), class_("brief")),
        volume("foreign", storageClassName="other", persistentVolumeReclaimPolicy="Delete"),
        claim("foreign", storageClassName="other"),
        patch(PERSISTENT_VOLUMES, "foreign", metadata={"annotations": {"pv.kubernetes.io/provisioned-by": "example.com/disk"}}),
    ]
    classes = {
        "later": "standard",
        "late": "standard",
        "unused": "standard",
        "kept": "kept",
        "brief": "brief",
        "attached": "brief",
        "saved": "brief",
        "waiting": "other",
    }
    attachment = {"attacher": DRIVER, "nodeName": "a", "source": {"persistentVolumeName": disk_of("attached")}}
    actions = [
        together(
            *(claim(name, "2Gi", storageClassName=class_name) for name, class_name in classes.items()),
            claim("shared", mode="ReadWriteMany", storageClassName="brief"),
        ),
        pod("db", nodeSelector={ZONE: "one"}, volumes=uses("late", "later")),
        create(ATTACHMENTS, "attached", spec=attachment),
        patch(PERSISTENT_VOLUMES, disk_of("kept"), spec={"capacity": {"storage": "9Gi"}}),
        together(grow("kept", "3Gi"), grow("brief", "3Gi"), grow("foreign", "3Gi")),
        *(Converge(), Fail("DELETE", "persistentvolumes")),
        together(*(delete(PERSISTENT_VOLUME_CLAIMS, name) for name in ("kept", "brief", "attached", "foreign", "saved"))),
        *(Delay(["persistentvolumes"]), patch(PERSISTENT_VOLUMES, former_disk, spec={"persistentVolumeReclaimPolicy": "Retain"})),
        *(Fail(), Wait(5), Converge(5)),
    ]
    rules = (
        *CONDUCT,
        claims_are_provisioned,
        claims_have_their_capacity,
        claims_get_their_own_volume,
        disks_suit_their_claim,
        disks_are_changed_safely,
        data_is_retained,
        placement.volumes_are_usable,
    )
    return Script(rules, setup, actions, CONTROLLERS, provisioner, CORRECT)


def refused_balancers() -> Script:
    """Load balancers are created and deleted while the cloud is slow or refuses, and while Services are observed late."""
    nodes = [node(name, {cloud.EXCLUDED: value}) for name, value in (("a", "false"), ("b", ""), ("c", "true"))]
    setup = (
        *nodes,
        _create_service("foreign", BYSTANDER, loadBalancerClass="example.com/balancer"),
        _create_service("plain", BYSTANDER, type="NodePort"),
    )
    recovers = cloud_refuses(), Converge(60)
    actions = [
        *(
            Fail("PATCH", "services/status"),
            _create_service("gone"),
            Delay(["services"]),
            delete(SERVICES, "gone"),
            Fail(),
            Wait(6),
        ),
        *(
            Converge(60),
            cloud_refuses(slow_s=10),
            _create_service("brief"),
            delete(SERVICES, "brief"),
            Wait(15),
            Wait(15),
            *recovers,
        ),
        _create_service("web", HOLD),
        _create_service("second"),
        cloud_refuses("UpdateLoadBalancer", "EnsureLoadBalancer"),
        node("d"),
        *recovers,
        *(cloud_refuses("GetLoadBalancer"), delete(SERVICES, "web"), cloud_refuses("EnsureLoadBalancerDeleted"), Wait(6)),
        *(cloud_refuses(), Wait(60), patch(SERVICES, "web", metadata={"finalizers": None}), Converge(1)),
    ]
    rules = what_is_foreign_stays, cloud.balancers_have_a_service, cloud.services_have_their_balancer
    return Script(rules, setup, actions, cloud_controllers=services.controllers)


def refused_routes() -> Script:
    """Routes are refused or slow, nodes cannot be read or are observed late, and a node returns without its range."""
    new_routes = (
        Route("10.0.2.0/24", "b", "old"),
        Route("10.0.9.0/24", "plain", "old"),
        Route("192.168.0.0/24", "gateway", "foreign"),
    )
    actions = [
        cloud_refuses("CreateRoute"),
        node("a", podCIDR="10.0.1.0/24"),
        Wait(11),
        cloud_refuses(slow_s=15),
        Wait(11),
        Wait(10),
        cloud_refuses(),
        node("plain"),
        Converge(10),
        Delay(["nodes"]),
        Fail("GET", "nodes"),
        node("b", podCIDR="10.0.2.0/24"),
        *(cloud_has("an administrator replaces all routes", routes=new_routes), Wait(10), Converge(20)),
        cloud_refuses("ListRoutes"),
        delete(NODES, "a"),
        node("c", podCIDR="10.0.1.0/24"),
        Wait(10),
        cloud_refuses(),
        Converge(20),
    ]
    rules = what_is_foreign_stays, cloud.routes_stay, cloud.available_networks_have_routes, cloud.routes_lead_to_their_nodes
    return Script(rules, [], actions, cloud_controllers=_make_route_controllers)


def unobserved_node() -> Script:
    """A node joins, and gets its route from another leader while the controller's watch lags."""
    actions = [
        node("a", podCIDR="10.0.1.0/24"),
        Delay(["nodes"]),
        Fail("PATCH", "nodes/status"),  # After a write, the reference would wait for its watch.
        node("b", podCIDR="10.0.2.0/24"),
        Wait(10),
        cloud_has("another leader creates a route", routes=(Route("10.0.1.0/24", "a", "a"), Route("10.0.2.0/24", "b", "b"))),
        Wait(20),
        delete(NODES, "a"),
        Converge(20),
    ]
    fixed = Script([cloud.routes_stay], [], actions, cloud_controllers=partial(_make_route_controllers, bugs=NO_BUGS))
    return fixed.as_released([cloud.routes_stay], cloud_controllers=_make_route_controllers)


def joining_instances() -> Script:
    """Nodes with a user's taint and label join while the cloud refuses or lacks their instances. Then instances stop and go."""
    user_taint = {"key": "example.com/dedicated", "effect": "NoSchedule"}
    running = Instance("a", "demo://a", zone="one", address="10.1.0.1"), Instance("b", "demo://b", zone="two")
    stopped = running[0]._replace(is_shut_down=True), running[1], Instance("vm", "demo://renamed")
    joins = [
        node(name, {"example.com/pool": "x", ZONE: "stale"}, taints=[user_taint, UNINITIALIZED]) for name in ("a", "b", "early")
    ]
    fail = [report_node(name, "Unknown") for name in ("a", "b", "early", "renamed", "gone")]
    actions = [
        cloud_has("the cloud has two instances", instances=running),
        cloud_refuses("InstanceMetadata"),
        *joins,
        cloud_refuses(),
        Converge(10),
        *(node("renamed", providerID="demo://renamed"), node("gone", providerID="demo://gone")),
        cloud_has("an instance stops, and another starts", instances=stopped),
        cloud_refuses("InstanceExists"),
        together(*fail),
        Wait(5),
        *(cloud_refuses(), Converge(10), report_node("a", "True"), Converge(10)),
    ]
    rules = (
        what_is_foreign_stays,
        cloud.nodes_get_the_facts_of_their_instance,
        *(cloud.nodes_with_instances_stay, cloud.uninitialized_nodes_stay),
        cloud.stopped_instances_have_a_taint,
    )

    def controllers(bugs: Bugs, provider: Cloud) -> list[Controller]:
        return [*node_controller.controllers(provider, 300), node_lifecycle.controller(provider, 5, bugs)]

    fixed = Script(rules, [], actions, cloud_controllers=partial(controllers, NO_BUGS))
    return fixed.as_released([cloud.uninitialized_nodes_stay], cloud_controllers=partial(controllers, AS_RELEASED))


def stranded_disks() -> Script:
    """Disks of each mode for one node are wanted elsewhere. Their nodes are unreachable, one of them later out of service."""
    attached = cloud_has("an administrator attaches a disk to another instance", disks=(Disk(*cloud.FOREIGN_DISK),))
    setup = [
        *(attached, ACCOUNT, namespace("other"), *map(managed_node, "abc")),
        *(bound_volume("once", "once"), bound_volume("single", "single", "ReadWriteOncePod")),
        *(bound_volume("other-once", "other/once"), bound_volume("taken", "taken")),
        *(pod("first", nodeName="a", volumes=uses("once")), report_mounts("a", "once")),
        *(pod("second", nodeName="b", volumes=uses("single")), report_mounts("b", "single"), Wait(1)),
    ]
    ephemeral = [{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}]

    def unreachable(name: str) -> Send:
        return together(report_node(name, "Unknown"), taint(name, "NoExecute", "node.kubernetes.io/unreachable"))

    out_of_service = taint("b", "NoExecute", "node.kubernetes.io/out-of-service")
    actions = [
        *(pod("own", nodeName="c", volumes=ephemeral), bound_volume("own-tmp", "own-tmp", owner="own")),
        *(pod("other/db", nodeName="c", volumes=uses("once")), Wait(1), report_mounts("c", "own-tmp", "other-once")),
        Delay(["volumeattachments"]),
        *(pod("new", nodeName="c", volumes=uses("once", "single")), Converge(), remove("other/db"), report("own", "False")),
        *(together(*map(unreachable, "ab")), Converge()),
        *(remove("first"), remove("second"), Wait(30), cloud_refuses("DetachDisk"), out_of_service, Wait(2)),
        *(cloud_refuses(), Converge(340), pod("thief", nodeName="c", volumes=uses("taken")), remove("thief"), Converge(5)),
    ]
    rules = (
        what_is_foreign_stays,
        cloud.disks_have_one_node,
        cloud.disks_in_use_stay_attached,
        cloud.mounted_volumes_stay_attached,
        cloud.attached_disks_have_an_attachment,
    )
    return Script(rules, setup, actions, cloud_controllers=make_attachers)


SCRIPTS = (
    *(balancers, slow_balancers, late_balancers, paused_balancers, routes, instances, disks, provisioning),
    *(refused_balancers, refused_routes, unobserved_node, joining_instances, stranded_disks, uncertain_disks),
)
