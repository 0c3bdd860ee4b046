"""Claims get disks in the zone of their pod, which are attached, enlarged and deleted."""

from typing import Any

from kubeproof.impl.cloud.provisioner import DRIVER, ZONE
from tests.conformance.serve.cluster import MERGE, PODS, Cluster

CLAIMS, VOLUMES = "/api/v1/namespaces/default/persistentvolumeclaims", "/api/v1/persistentvolumes"
CLASSES, ATTACHMENTS = "/apis/storage.k8s.io/v1/storageclasses", "/apis/storage.k8s.io/v1/volumeattachments"


def claim(cluster: Cluster, name: str = "data", **spec: Any) -> None:
    usual = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    cluster.do("POST", CLAIMS, {"metadata": {"name": name}, "spec": usual | spec})


def use(cluster: Cluster, name: str = "user", **spec: Any) -> None:
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    usual = {"containers": [{"name": "main", "image": "nginx"}], "volumes": volumes}
    cluster.do("POST", PODS, {"metadata": {"name": name}, "spec": usual | spec})
    cluster.wait(3)


def zones(cluster: Cluster) -> list[str]:
    terms = [each["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0] for each in cluster.items(VOLUMES)]
    return sorted(each["matchExpressions"][0]["values"][0] for each in terms)


def test_the_life_of_a_disk() -> None:
    cluster = Cluster()
    claim(cluster)
    assert not cluster.items(VOLUMES)
    use(cluster, nodeSelector={ZONE: "zone-b"})
    assert zones(cluster) == ["zone-b"]
    assert [each["status"]["phase"] for each in cluster.items(PODS)] == ["Running"]
    assert [(each["spec"]["nodeName"], each["status"]["attached"]) for each in cluster.items(ATTACHMENTS)] == [("node-2", True)]
    use(cluster, "far", nodeSelector={ZONE: "zone-c"})
    assert "PersistentVolume's node affinity" in cluster.send("GET", f"{PODS}/far")["status"]["conditions"][0]["message"]
    cluster.do("PATCH", f"{CLAIMS}/data", {"spec": {"resources": {"requests": {"storage": "3Gi"}}}}, MERGE)
    assert cluster.items(VOLUMES)[0]["spec"]["capacity"] == cluster.items(CLAIMS)[0]["status"]["capacity"] == {"storage": "3Gi"}
    cluster.do("DELETE", f"{CLAIMS}/data")
    assert cluster.items(VOLUMES)
    cluster.do("DELETE", PODS)
    cluster.wait(5)
    assert cluster.items(VOLUMES) == cluster.items(ATTACHMENTS) == []


def test_a_class_of_a_user_spreads_disks_over_its_zones_and_retains_them() -> None:
    cluster, allowed = Cluster(), [{"matchLabelExpressions": [{"key": ZONE, "values": ["zone-b", "zone-c"]}]}]
    own = {"provisioner": DRIVER, "reclaimPolicy": "Retain", "allowedTopologies": allowed}
    cluster.do("POST", CLASSES, {"metadata": {"name": "kept"}, **own})
    for name in "abcd":
        claim(cluster, name, storageClassName="kept")
    assert zones(cluster) == ["zone-b", "zone-b", "zone-c", "zone-c"]
    cluster.do("DELETE", CLAIMS)
    assert {each["status"]["phase"] for each in cluster.items(VOLUMES)} == {"Released"}


def test_what_a_disk_cannot_do_is_reported() -> None:
    cluster = Cluster()
    claim(cluster, accessModes=["ReadWriteMany"])
    use(cluster)
    (event,) = cluster.items("/api/v1/namespaces/default/events?fieldSelector=reason=ProvisioningFailed")
    assert "ReadWriteMany is not supported" in event["message"]
    assert event["count"] > 1
    assert not cluster.items(VOLUMES)


def test_claims_of_other_drivers_are_left_alone() -> None:
    cluster = Cluster()
    cluster.do("POST", CLASSES, {"metadata": {"name": "other"}, "provisioner": "example.com/disks"})
    claim(cluster, storageClassName="other")
    assert not cluster.items(VOLUMES)


def test_an_ephemeral_volume_comes_and_goes_with_its_pod() -> None:
    cluster, spec = Cluster(), {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    use(cluster, volumes=[{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": spec}}}])
    assert [(each["metadata"]["name"], each["status"]["phase"]) for each in cluster.items(CLAIMS)] == [("user-scratch", "Bound")]
    assert [each["status"]["attached"] for each in cluster.items(ATTACHMENTS)] == [True]
    cluster.do("DELETE", PODS)
    cluster.wait(5)
    assert cluster.items(CLAIMS) == cluster.items(VOLUMES) == []
