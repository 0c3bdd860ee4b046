"""What controllers do when an object changes under their request, or it fails. Each test names the function of Kubernetes."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import ENDPOINT_SLICES, JOBS, NODES, PERSISTENT_VOLUMES, PODS, SERVICE_ACCOUNTS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pod_garbage_collector import PERIOD_S, QUARANTINE_S, pod_garbage_collector
from kubeproof.impl.controllers.role_aggregation import CLUSTER_ROLES, ROLE_AGGREGATION
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import VOLUME, VOLUME_PROTECTION
from tests.impl.apiserver.client import in_default
from tests.impl.controllers.bench import PATHS, template, workload
from tests.impl.controllers.world import World

POD, NODE, DISK = PODS.path("default", "p"), NODES.path("", "a"), PERSISTENT_VOLUMES.path("", "disk")
ERROR = Response(500, {"message": "etcdserver: request timed out"})
READY = {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
SERVICE = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
HOST_PATH = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/tmp/disk"}}


def create_pod(world: World, node: str) -> None:
    world.create("p", PATHS["Pod"], spec=template(nodeName=node)["spec"])


def replace_pod(world: World, node: str) -> None:
    world.send("DELETE", POD, {"gracePeriodSeconds": 0})
    create_pod(world, node)


def count(world: World, method: str) -> int:
    return sum(request.method == method for request in world.requests)


@pytest.mark.parametrize("is_fixed", [False, True])
def test_an_eviction_for_a_taint_hits_a_successor_on_another_node(is_fixed: bool) -> None:
    """tainteviction, addConditionAndDeletePod."""
    world = World(taint_eviction(AS_RELEASED, Fixes(deletes_with_uid=is_fixed)))
    world.create("a", PATHS["Node"])
    create_pod(world, "a")
    world.settle()
    replace_pod(world, "b")
    world.patch(NODE, {"spec": {"taints": [{"key": "x", "effect": "NoExecute"}]}})
    world.settle(late=(PODS,))
    assert ("deletionTimestamp" in world.get(POD)["metadata"]) != is_fixed


@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_forced_deletion_of_the_pod_collector_hits_a_successor(is_fixed: bool) -> None:
    """podgc, markFailedAndDeletePodWithCondition."""
    world = World(pod_garbage_collector(DEFAULT, Fixes(deletes_with_uid=is_fixed)))
    create_pod(world, "gone")
    world.before("DELETE", lambda: replace_pod(world, "b"))
    world.pass_time(2 * PERIOD_S + 1)
    assert (world.find(POD) is not None) == is_fixed


def test_the_pod_collector_retries_only_after_another_quarantine() -> None:
    """podgc, gcOrphaned."""
    world = World(pod_garbage_collector(DEFAULT))
    create_pod(world, "gone")
    world.before("PATCH", lambda: ERROR)
    world.pass_time(2 * QUARANTINE_S - 1)
    assert world.find(POD)
    world.pass_time(2)
    assert not world.find(POD)


def test_a_taint_is_written_although_the_node_has_recovered() -> None:
    """controller_utils.go, AddOrUpdateTaintOnNode."""
    world = World(NODE_CONDITIONS)
    world.create("a", PATHS["Node"], status={"conditions": [{"type": "Ready", "status": "Unknown"}]})
    world.before("PATCH", lambda: world.patch(f"{NODE}/status", READY))
    world.manager.update(world.now)
    world.settle(late=(NODES,))
    assert [taint["key"] for taint in world.get(NODE)["spec"]["taints"]] == ["node.kubernetes.io/unreachable"]
    assert count(world, "PATCH") == 3  # One conflicts, one adds the taint, and one removes that of a new node.


def test_a_pod_that_conflicts_is_marked_in_the_next_pass() -> None:
    """util/node, MarkPodsNotReady; nodelifecycle, nodesToRetry."""
    world = World(node_lifecycle(DEFAULT, AS_RELEASED))
    world.create("a", PATHS["Node"], **READY)
    create_pod(world, "a")
    world.patch(f"{POD}/status", READY)
    world.settle()
    world.patch(POD, {"metadata": {"labels": {"a": "b"}}})
    world.pass_time(61, late=(PODS,))
    assert world.get(POD)["status"]["conditions"][0]["status"] == "True"
    world.pass_time(DEFAULT.node_monitor_period)
    assert world.get(POD)["status"]["conditions"][0]["status"] == "False"


def test_endpoints_are_deleted_by_name() -> None:
    """endpoint, syncService."""
    world, endpoints = World(ENDPOINTS_OF_SERVICES), in_default("endpoints")
    world.create("web", in_default("services"), spec=SERVICE)
    world.settle()
    world.before("DELETE", lambda: (world.send("DELETE", f"{endpoints}/web"), world.create("web", endpoints)))
    world.do("DELETE", in_default("services/web"))
    assert not world.find(f"{endpoints}/web")


def test_the_slice_of_a_former_service_is_not_reused() -> None:
    """k8s.io/endpointslice, finalize."""
    world = World(endpoint_slices(DEFAULT))
    world.create("web", in_default("services"), spec=SERVICE)
    world.settle()
    (placeholder,) = world.get(ENDPOINT_SLICES.path("default"))["items"]
    world.patch(ENDPOINT_SLICES.path("default", placeholder["metadata"]["name"]), {"endpoints": [{"addresses": ["10.0.0.1"]}]})
    world.send("DELETE", in_default("services/web"))
    world.create("web", in_default("services"), spec=SERVICE)
    world.settle()
    assert [method for _, method, path in world.writes if ENDPOINT_SLICES.plural in path] == ["POST", "POST", "DELETE"]


def test_a_volume_that_is_bound_anew_is_not_deleted() -> None:
    """volume/persistentvolume, deleteVolumeOperation."""
    world = World(volume_binder(DEFAULT))
    claim = {"namespace": "default", "name": "gone", "uid": "1"}
    world.create(
        "disk", PERSISTENT_VOLUMES.path(""), spec=HOST_PATH | {"claimRef": claim, "persistentVolumeReclaimPolicy": "Delete"}
    )
    world.patch(f"{DISK}/status", {"status": {"phase": "Released"}})
    world.before("GET", lambda: world.patch(DISK, {"spec": {"claimRef": None}}))
    world.settle()
    assert "deletionTimestamp" not in world.get(DISK)["metadata"]


def test_a_removed_protection_is_restored() -> None:
    """volume/pvprotection, processPV."""
    world = World(VOLUME_PROTECTION)
    world.create("disk", PERSISTENT_VOLUMES.path(""), spec=HOST_PATH)
    world.patch(DISK, {"metadata": {"finalizers": None}})
    world.settle()
    assert world.get(DISK)["metadata"]["finalizers"] == [VOLUME]


def test_a_failed_deletion_of_an_expired_job_is_retried() -> None:
    """ttlafterfinished, processJob."""
    world, job = World(TTL_AFTER_FINISHED), JOBS.path("default", "j")
    world.create("j", PATHS["Job"], spec={"ttlSecondsAfterFinished": 0, "template": template(restartPolicy="Never")})
    now = timestamp(world.now)
    conditions = [{"type": type_, "status": "True", "lastTransitionTime": now} for type_ in ("FailureTarget", "Failed")]
    world.patch(f"{job}/status", {"status": {"startTime": now, "conditions": conditions}})
    world.before("DELETE", lambda: ERROR)
    world.pass_time(1)
    assert "deletionTimestamp" in world.get(job)["metadata"]


def test_an_account_that_exists_already_is_not_created_again() -> None:
    """serviceaccount, syncNamespace."""
    world = World(SERVICE_ACCOUNT)
    world.settle()
    world.requests.clear()
    world.create("new", "/api/v1/namespaces")
    world.create("default", SERVICE_ACCOUNTS.path("new"))
    world.pass_time(1, late=(SERVICE_ACCOUNTS,))
    assert count(world, "POST") == 1


def test_an_aggregation_creates_a_deleted_role_again() -> None:
    """clusterroleaggregation, applyClusterRoles."""
    world, roles = World(ROLE_AGGREGATION), CLUSTER_ROLES.path("")
    rules: Any = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
    world.settle()
    world.create("part", roles, metadata={"labels": {"a": "b"}}, rules=rules)
    world.create("all", roles, aggregationRule={"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]})
    world.before("PATCH", lambda: world.send("DELETE", f"{roles}/all"))
    world.settle()
    assert world.get(f"{roles}/all")["rules"] == rules


def test_a_scale_that_conflicts_is_read_and_replaced_again() -> None:
    """podautoscaler, reconcileAutoscaler."""
    world, target = World(autoscaler(DEFAULT)), f"{PATHS['ReplicaSet']}/web"
    world.create("web", PATHS["ReplicaSet"], spec=workload(replicas=1))
    reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
    world.create("web", PATHS["HorizontalPodAutoscaler"], spec={"scaleTargetRef": reference, "minReplicas": 2, "maxReplicas": 5})
    world.before("PUT", lambda: world.patch(target, {"spec": {"replicas": 4}}))
    world.settle()
    assert [request.method for request in world.requests if request.path.endswith("/scale")] == ["GET", "PUT", "GET", "PUT"]
    assert world.get(target)["spec"]["replicas"] == 2
