"""Volumes that need no attaching or reach several zones, and the labels of invented nodes."""

import pytest

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.mechanisms import check, read

GOOGLE, AZURE, GKE_ZONE = "pd.csi.storage.gke.io", "disk.csi.azure.com", "topology.gke.io/zone"
APP = b.workload("app", 1, pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]})
CLAIM = b.namespaced(
    "PersistentVolumeClaim",
    "data",
    accessModes=["ReadWriteOnce"],
    storageClassName="disk",
    resources={"requests": {"storage": "1Gi"}},
)


def storage_class(provisioner, mode="WaitForFirstConsumer", **fields):
    head = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disk"}}
    return head | {"provisioner": provisioner, "volumeBindingMode": mode, **fields}


def volume(driver, **spec):
    spec |= {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "storageClassName": "disk"}
    spec["csi"] = {"driver": driver, "volumeHandle": "1"}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "given"}, "spec": spec}


@pytest.mark.parametrize("source", [storage_class("disks.example.com"), volume("disks.example.com")])
@pytest.mark.parametrize("is_required", [True, False])
def test_only_an_attached_volume_blocks_a_surge(source, is_required):
    driver = {"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "disks.example.com"}}
    objects = [*b.nodes(2, 1), driver | {"spec": {"attachRequired": is_required}}, source, CLAIM, APP]
    assert check(objects, "rollout") == ({"rollout_ends", "pods_placed"} if is_required else set())


@pytest.mark.parametrize(
    ("class_", "event", "is_stuck"),
    [
        (storage_class(GOOGLE), "drain", True),
        (storage_class("csi.san.synology.com"), "drain", False),
        (storage_class(GOOGLE, parameters={"replication-type": "regional-pd"}), "drain", False),
        (storage_class(GOOGLE, "Immediate", parameters={"replication-type": "regional-pd"}), "drain", False),
        (storage_class(GOOGLE, parameters={"replication-type": "regional-pd"}), "drain,drain", True),
        (storage_class(AZURE, parameters={"skuName": "Premium_LRS"}), "drain", True),
        (storage_class(AZURE, parameters={"skuName": "Premium_ZRS"}), "drain,drain", False),
    ],
)
def test_a_pod_follows_its_volume_to_the_zones_of_its_replicas(class_, event, is_stuck):
    assert check([*b.nodes(3), class_, CLAIM, APP], event) == ({"pods_placed"} if is_stuck else set())


def test_invented_nodes_are_in_the_zones_of_volumes_and_classes():
    zones = {"key": GKE_ZONE, "values": ["west-b", "west-c"]}
    given = volume(GOOGLE, nodeAffinity={"required": {"nodeSelectorTerms": [{"matchExpressions": [zones | {"operator": "In"}]}]}})
    assert not check([given, CLAIM, APP], "drain,drain")
    assert not check([storage_class(GOOGLE, allowedTopologies=[{"matchLabelExpressions": [zones]}]), CLAIM, APP], "drain")


def comparing(name, **values):
    expressions = [{"key": "generation", "operator": operator, "values": [value]} for operator, value in values.items()]
    return b.workload(
        name, 1, pod={"affinity": {"nodeAffinity": {b.REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": expressions}]}}}}
    )


@pytest.mark.parametrize(
    ("workloads", "generations"),
    [
        ([comparing("a", Gt="4")], {"5"}),
        ([comparing("a", Gt="4", Lt="8", NotIn="5")], {"6"}),
        ([comparing("a", Gt="4"), comparing("b", Gt="2"), comparing("c", Lt="3")], {"5", "1"}),
    ],
)
def test_invented_nodes_satisfy_comparisons(workloads, generations):
    nodes = [each for each in read(workloads).objects if each["kind"] == "Node"]
    assert {each["metadata"]["labels"]["generation"] for each in nodes} == generations
    assert not check(workloads, "install")


def test_no_node_satisfies_contradictory_comparisons():
    assert "pods_placed" in check([comparing("a", Gt="4", Lt="5")], "install")


@pytest.mark.parametrize(("replicas", "violated"), [(1, set()), (2, {"pods_placed"})])
def test_only_a_single_pod_may_wait_for_the_drained_node_of_its_volume(replicas, violated):
    host = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["storage"]}
    given = volume("local.example.com", nodeAffinity={"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}})
    claim = CLAIM | {"spec": CLAIM["spec"] | {"volumeName": "given"}}
    assert check([given, claim, APP | {"spec": APP["spec"] | {"replicas": replicas}}], "drain") == violated
