"""Defaults of rarely used parts of a pod (pkg/apis/core/v1/defaults.go)."""

import pytest

from tests.impl.apiserver.client import Client, in_default
from tests.impl.syncs import TEMPLATE, edit

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
FIELDS = {"items": [{"path": "a", "fieldRef": {"fieldPath": "metadata.name"}}]}
DISK = {"diskName": "a", "diskURI": "https://example.com/a"}
RBD = {"monitors": ["a"], "image": "a"}


@pytest.mark.parametrize(
    ("source", "path", "default"),
    [
        ({"volumeClaimTemplate": {"spec": CLAIM}}, "ephemeral.volumeClaimTemplate.spec.volumeMode", "Filesystem"),
        (FIELDS, "downwardAPI.items.0.fieldRef.apiVersion", "v1"),
        (FIELDS, "downwardAPI.defaultMode", 0o644),
        ({"sources": [{"downwardAPI": FIELDS}]}, "projected.sources.0.downwardAPI.items.0.fieldRef.apiVersion", "v1"),
        (
            {"sources": [{"serviceAccountToken": {"path": "a"}}]},
            "projected.sources.0.serviceAccountToken.expirationSeconds",
            3600,
        ),
        ({"path": "/a"}, "hostPath.type", ""),
        (DISK, "azureDisk.cachingMode", "ReadWrite"),
        (RBD, "rbd.keyring", "/etc/ceph/keyring"),
        ({"reference": "app"}, "image.pullPolicy", "Always"),
        ({"reference": "app:1"}, "image.pullPolicy", "IfNotPresent"),
        ({"reference": "app", "pullPolicy": "Never"}, "image.pullPolicy", "Never"),
    ],
)
def test_volumes(source, path, default):
    steps = [int(step) if step.isdecimal() else step for step in path.split(".")]
    template = edit(TEMPLATE, spec={"volumes": [{"name": "data", steps[0]: source}]})
    code, body = Client().send("POST", in_default("podtemplates"), {"metadata": {"name": "web"}, "template": template})
    assert code == 201, body
    [value] = body["template"]["spec"]["volumes"]
    for step in steps:
        value = value[step]
    assert value == default
