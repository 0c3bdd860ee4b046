"""Volumes of pods, PersistentVolumes and claims."""

import pytest

from tests.impl.apiserver.client import Client, rejections

POD = {"containers": [{"name": "a", "image": "a"}]}
TEMPLATES, VOLUMES = "/api/v1/namespaces/default/podtemplates", "/api/v1/persistentvolumes"
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


@pytest.mark.parametrize(
    ("source", "of_pod", "of_volume"),
    [
        ({"hostPath": {"path": "/a/../b"}}, "hostPath.path Invalid", "hostPath.path Invalid"),
        ({"hostPath": {"path": "/", "type": "X"}}, "hostPath.type NotSupported", "hostPath.type NotSupported"),
        ({"nfs": {"server": "s", "path": "a"}}, "nfs.path Invalid", "nfs.path Invalid"),
        (
            {"awsElasticBlockStore": {"volumeID": "v", "partition": 256}},
            "awsElasticBlockStore.partition Invalid",
            "awsElasticBlockStore.partition Invalid",
        ),
        ({"gcePersistentDisk": {}}, "persistentDisk.pdName Required", "persistentDisk.pdName Required"),
        (
            {"iscsi": {"targetPortal": "p", "iqn": "x", "lun": 300}},
            "iscsi.iqn Invalid, iscsi.lun Invalid",
            "iscsi.iqn Invalid, iscsi.lun Invalid",
        ),
        ({"fc": {"targetWWNs": ["a"]}}, "fc.lun Required", "fc.lun Required"),
        (
            {"azureDisk": {"diskName": "d", "diskURI": "x", "kind": "Managed"}},
            "azureDisk.diskURI NotSupported",
            "azureDisk.diskURI NotSupported",
        ),
        (
            {"flexVolume": {"driver": "d", "options": {"k8s.io/a": "b"}}},
            "flexVolume.options[k8s.io/a] Invalid",
            "flexVolume.options[k8s.io/a] Invalid",
        ),
        ({"azureFile": {"secretName": "s", "shareName": "s", "secretNamespace": ""}}, "", "azureFile.secretNamespace Required"),
        ({"cinder": {"volumeID": "v", "secretRef": {"name": "s"}}}, "", "cinder.secretRef.namespace Required"),
        ({"csi": {"driver": "A_b"}}, "csi.driver Invalid", "csi.driver Invalid, csi.volumeHandle Required"),
        ({"cephfs": {"monitors": ["m"]}, "nfs": {"server": "s", "path": "/"}}, "cephFS Forbidden", "cephFS Forbidden"),
    ],
)
def test_sources_have_the_same_rules_everywhere(source, of_pod, of_volume):
    template = {"template": {"spec": POD | {"volumes": [{"name": "v"} | source]}}}
    assert rejections(TEMPLATES, template).replace("template.spec.volumes[0].", "") == of_pod
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}} | source
    assert rejections(VOLUMES, {"spec": spec}).replace("spec.", "") == of_volume


@pytest.mark.parametrize(
    ("volume", "expected"),
    [
        ({"ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}}, ""),
        (
            {"ephemeral": {"volumeClaimTemplate": {"metadata": {"name": "x"}, "spec": CLAIM | {"accessModes": []}}}},
            "ephemeral.volumeClaimTemplate.metadata.name Forbidden, ephemeral.volumeClaimTemplate.spec.accessModes Required",
        ),
        ({"image": {}}, ""),
    ],
)
def test_volumes_of_pods(volume, expected):
    template = {"template": {"spec": POD | {"volumes": [{"name": "v"} | volume]}}}
    assert rejections(TEMPLATES, template).replace("template.spec.volumes[0].", "") == expected


def test_images_as_volumes_are_pulled_like_those_of_containers():
    value = {"template": {"spec": POD | {"volumes": [{"name": "v", "image": {"reference": "data"}}]}}}
    assert Client().create("t", TEMPLATES, **value)["template"]["spec"]["volumes"][0]["image"]["pullPolicy"] == "Always"


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"accessModes": [], "volumeMode": "X"}, "spec.accessModes Required, spec.volumeMode NotSupported"),
        ({"resources": {}}, "spec.resources[storage] Required"),
        (
            {"dataSourceRef": {"kind": "X"}},
            ", ".join(f"spec.{name} Invalid, spec.{name}.name Required" for name in ("dataSource", "dataSourceRef")),
        ),
        ({"storageClassName": "A"}, "spec.storageClassName Invalid"),
    ],
)
def test_claims(spec, expected):
    assert rejections(CLAIMS, {"spec": CLAIM | spec}) == expected


def test_claims_name_other_sources_only_in_the_newer_field():
    source = {"apiGroup": "example.com", "kind": "Disk", "name": "a"}
    specs = [Client().create("a", CLAIMS, spec=CLAIM | {field: source})["spec"] for field in ("dataSource", "dataSourceRef")]
    assert [(spec.get("dataSource"), spec.get("dataSourceRef")) for spec in specs] == [(None, None), (source, source)]


def test_a_local_volume_is_on_some_nodes():
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "local": {"path": "/a"}}
    assert rejections(VOLUMES, {"spec": spec}) == "spec.nodeAffinity Required"
    assert rejections(VOLUMES, {"spec": spec | {"nodeAffinity": {}}}) == "spec.nodeAffinity.required Required"


def topology(*values, key="zone"):
    return {"matchLabelExpressions": [{"key": key, "values": [*values]}]}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"allowedTopologies": [topology("a"), topology("b")]}, ""),
        ({"provisioner": ""}, "provisioner Required"),
        ({"reclaimPolicy": "Recycle", "volumeBindingMode": ""}, "reclaimPolicy NotSupported, volumeBindingMode NotSupported"),
        ({"parameters": {"": "x"}}, "parameters Invalid"),
        ({"parameters": {"a": "x" * 300_000}}, "parameters TooLong"),
        ({"allowedTopologies": [topology("a", "b"), topology("b", "a")]}, "allowedTopologies[1].matchLabelExpressions Duplicate"),
        (
            {"allowedTopologies": [topology("a", "a"), topology(key="-")]},
            "allowedTopologies[0].matchLabelExpressions[0].values[1] Duplicate, "
            "allowedTopologies[1].matchLabelExpressions[0].key Invalid, "
            "allowedTopologies[1].matchLabelExpressions[0].values Required",
        ),
    ],
)
def test_storage_classes(fields, expected):
    assert rejections("/apis/storage.k8s.io/v1/storageclasses", {"provisioner": "example.com/disk"} | fields) == expected


@pytest.mark.parametrize(
    ("status", "time"),
    [
        ({}, "2026-01-01T00:00:00Z"),
        ({"phase": "Bound"}, "2026-01-01T00:01:00Z"),
        ({"phase": "Bound", "lastPhaseTransitionTime": "2025-01-01T00:00:00Z"}, "2025-01-01T00:00:00Z"),
    ],
)
def test_volumes_have_the_time_of_their_last_phase(status, time):
    client = Client()
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}
    client.create("a", VOLUMES, spec=spec)
    client.wait()
    _, value = client.send("PUT", f"{VOLUMES}/a/status", {"metadata": {"name": "a"}, "status": status})
    assert value["status"]["lastPhaseTransitionTime"] == time
