"""Claims and ingresses get the default class. Claims are protected while they are used, and grow if their class allows it."""

from typing import Any

import pytest

from tests.impl.apiserver.client import Client, in_default

CLAIMS = in_default("persistentvolumeclaims")
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
DEFAULT = {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}


def spec(size: str, **more: Any) -> Any:
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}} | more


def test_a_claim_gets_the_newest_default_class() -> None:
    client = Client()
    client.create("plain", CLASSES, provisioner="a")
    client.create("old", CLASSES, provisioner="a", metadata=DEFAULT)
    client.wait()
    client.create("new", CLASSES, provisioner="a", metadata=DEFAULT)
    claim = client.create("a", CLAIMS, spec=spec("1Gi"))
    assert (claim["spec"]["storageClassName"], claim["metadata"]["finalizers"]) == ("new", ["kubernetes.io/pvc-protection"])
    assert client.create("b", CLAIMS, spec=spec("1Gi", storageClassName=""))["spec"]["storageClassName"] == ""


def test_an_ingress_gets_the_default_class() -> None:
    client, ingresses = Client(), "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
    default = {"annotations": {"ingressclass.kubernetes.io/is-default-class": "true"}}
    client.create("usual", "/apis/networking.k8s.io/v1/ingressclasses", metadata=default, spec={"controller": "example.com/a"})
    backend = {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}
    assert client.create("a", ingresses, spec=backend)["spec"]["ingressClassName"] == "usual"


@pytest.mark.parametrize(("phase", "grows", "code"), [("Bound", True, 200), ("Bound", False, 403), ("Pending", True, 422)])
def test_a_claim_grows_if_its_class_allows_it(phase: str, grows: bool, code: int) -> None:
    client = Client()
    client.create("c", CLASSES, provisioner="a", allowVolumeExpansion=grows)
    claim = client.create("a", CLAIMS, spec=spec("1Gi", storageClassName="c", volumeName="v"))
    claim["status"] = {"phase": phase, "capacity": {"storage": "1Gi"}}
    changed = client.send("PUT", f"{CLAIMS}/a/status", claim)[1]
    changed["spec"]["resources"]["requests"]["storage"] = "2Gi"
    assert client.send("PUT", f"{CLAIMS}/a", changed)[0] == code
