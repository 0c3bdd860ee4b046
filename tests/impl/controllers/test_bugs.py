"""Each documented bug of the controllers breaks a promise, which holds without it. Most need a view that is late."""

import json
from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    LEASES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    SECRETS,
    SERVICE_ACCOUNTS,
    SERVICES,
)
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import KNOWN_BUGS, NO_BUGS, Bugs
from kubeproof.impl.controllers.daemon_set import DAEMON_SET, daemon_set
from kubeproof.impl.controllers.deployment import deployment_controller
from kubeproof.impl.controllers.disruption import disruption_controller
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.namespace import namespace
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.controllers.tokens import tokens
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import claim_protection
from tests.impl.apiserver.client import MAPS, MERGE, in_default, names
from tests.impl.apiserver.servers import Servers
from tests.impl.controllers.world import World

POD = {"spec": {"containers": [{"name": "c", "image": "i"}]}}
LABELS = {"app": "web"}
TEMPLATE = {"metadata": {"labels": LABELS}, **POD}
READY = [{"type": "Ready", "status": "True"}]
ALL_PODS, ALL_SECRETS, APPS = in_default("pods"), in_default("secrets"), "/apis/apps/v1/namespaces/default"


def run(world: World, name: str, ready: str = "True") -> None:
    """The kubelet reports that a pod runs."""
    status = {
        "phase": "Running",
        "podIP": "10.0.0.1",
        "podIPs": [{"ip": "10.0.0.1"}],
        "conditions": [{"type": "Ready", "status": ready}],
    }
    code, answer = world.send("PATCH", f"{ALL_PODS}/{name}/status", {"status": status}, MERGE)
    assert code == 200, answer


def workload(world: World, kind: str, **spec: Any) -> None:
    """A workload whose pods have the labels."""
    world.create("web", f"{APPS}/{kind}", spec={"selector": {"matchLabels": LABELS}, "template": TEMPLATE, **spec})


# ---- workloads


def deleted_pods_are_replaced(bugs: Bugs) -> bool:
    world = World(replica_set(bugs))
    workload(world, "replicasets", replicas=1)
    world.settle()
    world.pass_time(1)
    (pod,) = names(world.get(ALL_PODS))
    world.send("DELETE", f"{ALL_PODS}/{pod}")
    world.settle()
    return len(names(world.get(ALL_PODS))) == 1


def released_pods_stay(bugs: Bugs) -> bool:
    world = World(replica_set(bugs))
    workload(world, "replicasets", replicas=1)
    world.settle()
    (pod,) = names(world.get(ALL_PODS))
    world.patch(f"{ALL_PODS}/{pod}", {"metadata": {"ownerReferences": None, "labels": {"app": "mine"}}})
    world.patch(f"{APPS}/replicasets/web", {"spec": {"replicas": 0}})
    world.settle(late=(PODS,))
    world.pass_time(1)
    return world.find(f"{ALL_PODS}/{pod}") is not None


def pods_are_created_after_ready_ones(bugs: Bugs) -> bool:
    world = World(stateful_set(bugs))
    workload(world, "statefulsets", replicas=1, serviceName="web")
    world.settle()
    run(world, "web-0")
    world.settle()
    run(world, "web-0", "False")
    world.patch(f"{APPS}/statefulsets/web", {"spec": {"replicas": 2}})
    world.settle(late=(PODS,))
    return names(world.get(ALL_PODS)) == ["web-0"]


def roll_out(bugs, *, is_ready, **strategy):
    """Change the template of a Deployment of one pod, which is slow to end. Return the sizes of its ReplicaSets."""
    world = World(deployment_controller(bugs=bugs), replica_set(bugs))
    workload(world, "deployments", replicas=1, strategy=strategy)
    world.settle()
    (pod,) = names(world.get(ALL_PODS))
    world.patch(f"{ALL_PODS}/{pod}", {"metadata": {"finalizers": ["example.com/slow"]}})
    run(world, pod, str(is_ready))
    world.settle()
    world.patch(f"{APPS}/deployments/web", {"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}})
    world.pass_time(1)
    return sorted(value["spec"]["replicas"] for value in world.get(f"{APPS}/replicasets")["items"])


def evicted_pods_are_not_healthy(bugs):
    budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
    world = World(disruption_controller(bugs=bugs))
    world.create("web", budgets, spec={"selector": {}, "minAvailable": 0})
    world.create("a", ALL_PODS, **POD)
    run(world, "a")
    world.settle()
    world.send("POST", f"{ALL_PODS}/a/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "a"}})
    world.settle(late=(PODS,))
    return not world.get(f"{budgets}/web")["status"]["currentHealthy"]


def tainted_nodes_get_no_daemons(bugs: Bugs) -> bool:
    world = World(daemon_set(bugs=bugs))
    world.create("n", "/api/v1/nodes", spec={"taints": [{"key": "x", "effect": "NoSchedule"}]})
    workload(world, "daemonsets")
    world.settle()
    return not names(world.get(ALL_PODS))


def claims_of_unseen_pods_stay(bugs: Bugs) -> bool:
    claims = in_default("persistentvolumeclaims")
    world = World(claim_protection(bugs))
    world.create("data", claims, spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
    world.settle()
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    world.create("p", ALL_PODS, spec=POD["spec"] | {"nodeName": "n", "volumes": volumes})
    world.send("DELETE", f"{claims}/data")
    world.settle(late=(PODS,))
    return world.find(f"{claims}/data") is not None


def volumes_of_unseen_claims_stay(bugs):
    volumes = "/api/v1/persistentvolumes"
    size = {"storage": "1Gi"}
    modes = {"accessModes": ["ReadWriteOnce"]}
    world = World(volume_binder(DEFAULT, bugs=bugs))
    world.settle()
    claim = world.create("data", in_default("persistentvolumeclaims"), spec=modes | {"resources": {"requests": size}})
    reference = {name: claim["metadata"][name] for name in ("namespace", "name", "uid")}
    world.create("disk", volumes, spec=modes | {"capacity": size, "hostPath": {"path": "/data"}, "claimRef": reference})
    world.settle(late=(PERSISTENT_VOLUME_CLAIMS,))
    return world.get(f"{volumes}/disk")["status"]["phase"] != "Released"


# ---- owners and namespaces


def objects_live_as_long_as_their_owner(bugs: Bugs) -> bool:
    world = World(garbage_collector(bugs))
    world.settle()
    uid = world.create("owner", ALL_SECRETS)["metadata"]["uid"]
    owner = {"apiVersion": "v1", "kind": "Secret", "name": "owner", "uid": uid}
    world.create("child", metadata={"ownerReferences": [owner]})
    world.settle(late=(SECRETS,))
    return world.find(f"{MAPS}/child") is not None


def objects_go_after_their_owner(bugs: Bugs) -> bool:
    world = World(garbage_collector(bugs))
    uid = world.create("owner")["metadata"]["uid"]
    world.create("child", metadata={"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid}]})
    world.settle()
    world.send("DELETE", f"{MAPS}/owner")
    world.restart()
    world.settle()
    return not names(world.get(MAPS))


def namespaces_show_what_holds_them(bugs: Bugs) -> bool:
    world = World(namespace(bugs))
    world.create("demo", "/api/v1/namespaces")
    world.create("default", "/api/v1/namespaces/demo/serviceaccounts")
    world.create("p", "/api/v1/namespaces/demo/pods", metadata={"finalizers": ["example.com/hold"]}, **POD)
    world.do("DELETE", "/api/v1/namespaces/demo")
    world.pass_time(6)
    conditions = world.get("/api/v1/namespaces/demo")["status"]["conditions"]
    return {"type": "NamespaceContentRemaining", "status": "True"}.items() <= conditions[-2].items()


def accounts_keep_their_tokens(bugs: Bugs) -> bool:
    world = World(tokens(DEFAULT, bugs))
    world.settle()
    world.create("bot", in_default("serviceaccounts"))
    annotations = {"kubernetes.io/service-account.name": "bot"}
    world.create("t", ALL_SECRETS, metadata={"annotations": annotations}, type="kubernetes.io/service-account-token")
    world.settle(late=(SERVICE_ACCOUNTS,))
    return world.find(f"{ALL_SECRETS}/t") is not None


# ---- nodes


def with_node(world: World) -> World:
    """A cluster with two nodes, one of which has a ready pod and falls silent."""
    for name in ("n", "other"):
        world.create(name, "/api/v1/nodes", status={"conditions": READY})
        world.create(name, LEASES.path("kube-node-lease"), spec={})
    world.create("p", ALL_PODS, spec=POD["spec"] | {"nodeName": "n"})
    run(world, "p")
    world.settle()
    return world


def renew(world: World, name: str) -> None:
    world.patch(LEASES.path("kube-node-lease", name), {"spec": {"renewTime": micro_timestamp(world.now)}})


def status(world: World, path: str) -> str:
    conditions = world.get(path)["status"]["conditions"]
    return str(next(each["status"] for each in conditions if each["type"] == "Ready"))


def nodes_that_renew_are_alive(bugs: Bugs) -> bool:
    world = with_node(World(node_lifecycle(DEFAULT, bugs)))
    for _ in range(7):
        renew(world, "n")
        world.pass_time(10, late=(LEASES,))
    return status(world, "/api/v1/nodes/n") == "True"


def pods_of_silent_nodes_are_not_ready(bugs: Bugs) -> bool:
    world = with_node(World(node_lifecycle(DEFAULT, bugs)))
    while status(world, "/api/v1/nodes/n") == "True":
        world.now += 5
        renew(world, "other")
        world.manager.update(world.now)
        for _ in world.manager.sync(world.now):
            if status(world, "/api/v1/nodes/n") == "Unknown":
                break  # the controller crashes right after this write
    world.restart()
    for _ in range(8):
        renew(world, "other")
        world.pass_time(10)
    return status(world, f"{ALL_PODS}/p") == "False"


def tainted(world: World) -> list[str]:
    """The nodes whose pods are evicted."""
    nodes = world.get("/api/v1/nodes")["items"]
    return [each["metadata"]["name"] for each in nodes if '"NoExecute"' in json.dumps(each["spec"].get("taints"))]


def an_outage_evicts_nobody(bugs: Bugs) -> bool:
    world = with_node(World(node_lifecycle(DEFAULT, bugs)))
    world.pass_time(70)
    return not tainted(world)


def evictions_go_on_after_an_outage(bugs: Bugs) -> bool:
    world = with_node(World(node_lifecycle(DEFAULT._replace(node_eviction_rate=1), bugs)))
    world.pass_time(70)
    world.patch("/api/v1/nodes/other/status", {"status": {"conditions": READY}})
    for _ in range(10):
        renew(world, "other")
        world.pass_time(10)
    return tainted(world) == ["n"]


def evictions_have_a_reason(bugs: Bugs) -> bool:
    world = with_node(World(taint_eviction(bugs)))
    tolerations = [{"key": "x", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 6}]
    world.create("patient", ALL_PODS, spec=POD["spec"] | {"nodeName": "n", "tolerations": tolerations})
    world.patch("/api/v1/nodes/n", {"spec": {"taints": [{"key": "x", "effect": "NoExecute"}]}})
    world.settle()
    world.patch("/api/v1/nodes/n", {"spec": {"taints": None}})
    world.pass_time(10, late=(NODES,))
    return "deletionTimestamp" not in world.get(f"{ALL_PODS}/patient")["metadata"]


def evicted_pods_stay_until_their_kubelet_has_ended_them(bugs: Bugs) -> bool:
    world = with_node(World(taint_eviction(bugs)))
    world.patch("/api/v1/nodes/n", {"spec": {"taints": [{"key": "x", "effect": "NoExecute"}]}})
    world.settle()
    return world.find(f"{ALL_PODS}/p") is not None


def evictions_outlast_errors(bugs: Bugs) -> bool:
    world = with_node(World(taint_eviction(bugs)))
    world.fail("DELETE", 5)
    world.patch("/api/v1/nodes/n", {"spec": {"taints": [{"key": "x", "effect": "NoExecute"}]}})
    world.pass_time(10)
    return "deletionTimestamp" in world.get(f"{ALL_PODS}/p")["metadata"]


def nodes_have_their_own_ranges(bugs: Bugs) -> bool:
    controller = node_ipam(DEFAULT._replace(cluster_cidr="10.0.0.0/16"), bugs)
    world, view = World(), View()
    world.create("old", "/api/v1/nodes", spec={"podCIDR": "10.0.0.0/24"})
    view.put(NODES, Key("", "new"), world.create("new", "/api/v1/nodes"))
    step: Any = controller.reconcile(view, None, "ranges", world.now)
    answer = None
    try:
        while True:
            answer = world.server.handle(step.send(answer))
    except StopIteration:
        return bool(world.get("/api/v1/nodes/new")["spec"]["podCIDR"] != "10.0.0.0/24")


def ended_pods_are_no_endpoints(bugs: Bugs) -> bool:
    world = World(endpoint_slices(DEFAULT, bugs=bugs))
    labels = {"app": "web"}
    world.create("p", PODS.path("default"), metadata={"labels": labels}, spec={"containers": [{"name": "c", "image": "i"}]})
    failed = {"status": {"phase": "Failed", "podIP": "10.0.0.1"}}
    world.do("PATCH", f"{PODS.path('default', 'p')}/status", failed, **{"Content-Type": "application/merge-patch+json"})
    world.create(
        "web", SERVICES.path("default"), spec={"selector": labels, "ports": [{"port": 80}], "publishNotReadyAddresses": True}
    )
    world.pass_time(1)
    (only,) = world.get(ENDPOINT_SLICES.path("default"))["items"]
    return not only.get("endpoints")


PROMISES: dict[str, Callable[[Bugs], bool]] = {
    "released_pods_deleted": released_pods_stay,
    "pod_events_ignored": deleted_pods_are_replaced,
    "past_readiness_trusted": pods_are_created_after_ready_ones,
    "old_pods_not_awaited": lambda bugs: roll_out(bugs, is_ready=True, type="Recreate") == [0],
    "unavailable_rounded_up": lambda bugs: roll_out(bugs, is_ready=True) == [1, 1],
    "unhealthy_pods_kept": lambda bugs: roll_out(bugs, is_ready=False, rollingUpdate={"maxUnavailable": 1}) == [0, 1],
    "evicted_pods_healthy": evicted_pods_are_not_healthy,
    "daemons_ignore_taints": tainted_nodes_get_no_daemons,
    "unseen_claims_missing": volumes_of_unseen_claims_stay,
    "unseen_pods_missing": claims_of_unseen_pods_stay,
    "unseen_owners_missing": objects_live_as_long_as_their_owner,
    "deletions_of_owners_only": objects_go_after_their_owner,
    "remaining_pods_denied": namespaces_show_what_holds_them,
    "ended_pods_published": ended_pods_are_no_endpoints,
    "unseen_accounts_missing": accounts_keep_their_tokens,
    "unseen_renewals_missing": nodes_that_renew_are_alive,
    "pods_marked_once": pods_of_silent_nodes_are_not_ready,
    "unseen_taints_stay": evictions_have_a_reason,
    "evictions_abandoned": evictions_outlast_errors,
    "evicted_pods_forgotten": evicted_pods_stay_until_their_kubelet_has_ended_them,
    "unit_rate_lost": evictions_go_on_after_an_outage,
    "outage_leaves_taint": an_outage_evicts_nobody,
    "ranges_of_unseen_nodes_free": nodes_have_their_own_ranges,
}


@pytest.mark.parametrize("name", KNOWN_BUGS)
def test_each_bug_breaks_its_promise(name: str) -> None:
    assert PROMISES[name](NO_BUGS)
    assert not PROMISES[name](Bugs(**{name: True}))


# ---- controllers that go on before they see their own writes


def replicas(bugs: ClientBugs) -> bool:
    """A ReplicaSet has no more pods than it specifies."""
    world = World(replica_set(NO_BUGS), bugs=bugs)
    workload(world, "replicasets", replicas=1)
    world.pass_time(2000, late=(PODS,))
    return len(names(world.get(ALL_PODS))) == 1


def daemons(bugs: ClientBugs) -> bool:
    """A DaemonSet has one pod on each node."""
    world = World(DAEMON_SET, bugs=bugs)
    world.create("n", "/api/v1/nodes")
    world.patch("/api/v1/nodes/n", {"spec": {"taints": None}})
    workload(world, "daemonsets")
    world.settle(late=(PODS,))
    world.patch(f"{APPS}/daemonsets/web", {"metadata": {"annotations": {"a": "b"}}})
    world.settle(late=(PODS,))
    return len(names(world.get(ALL_PODS))) == 1


def endpoints(bugs: ClientBugs) -> bool:
    """Endpoints are ready when their pods are, however fast these change."""
    world = World(ENDPOINTS_OF_SERVICES, bugs=bugs)
    world.create("web", in_default("services"), spec={"selector": LABELS, "ports": [{"port": 80}]})
    world.create("p", ALL_PODS, metadata={"labels": LABELS}, spec=POD["spec"] | {"nodeName": "n"})
    run(world, "p")
    world.settle()
    for ready in ("False", "True"):
        run(world, "p", ready)
        world.settle(late=(ENDPOINTS,))
    world.pass_time(1)
    return "addresses" in world.get(in_default("endpoints/web"))["subsets"][0]


@pytest.mark.parametrize(
    ("name", "promise"),
    [("own_writes_awaited_briefly", replicas), ("own_writes_not_awaited", daemons), ("own_writes_not_awaited", endpoints)],
)
def test_own_writes(name: str, promise: Callable[[ClientBugs], bool]) -> None:
    assert promise(ClientBugs())
    assert not promise(ClientBugs(**{name: True}))


@pytest.mark.parametrize(("bugs", "pods"), [(ClientBugs(), 1), (ClientBugs(any_state_at_the_start=True), 2)])
def test_new_leaders_need_the_newest_state(bugs: ClientBugs, pods: int) -> None:
    """A ReplicaSet gets too many pods when the API server of a new leader is behind (k/k#41675)."""
    servers, sets = Servers(), f"{APPS}/replicasets"
    servers.send(0, "POST", in_default("serviceaccounts"), {"metadata": {"name": "default"}})
    spec = {"replicas": 1, "selector": {"matchLabels": LABELS}, "template": TEMPLATE}
    assert servers.send(0, "POST", sets, {"metadata": {"name": "web"}, "spec": spec})[0] == 201
    for number in (0, 1):
        servers.catch_up(number)
    for number in (0, 1):
        leader = ControllerManager((replica_set(NO_BUGS),), partial(servers.handle, number), lambda: None, bugs=bugs)
        leader.update(0)
        for _ in leader.sync(0):
            pass
        servers.catch_up(0)
    assert len(servers.send(0, "GET", ALL_PODS)[1]["items"]) == pods


def test_collections_can_be_late() -> None:
    world = World(garbage_collector(NO_BUGS))
    world.create("a")
    world.settle(late=(CONFIG_MAPS,))
    assert not world.manager.view.all(CONFIG_MAPS)
