"""The built-in roles and bindings."""

import gzip
import json
from random import Random
from typing import Any

from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.authorization.built_in import AUTOUPDATE
from tests.impl.apiserver.client import Client
from tests.recorded import TESTDATA

RBAC = "/apis/rbac.authorization.k8s.io/v1"
GIVEN = TESTDATA / "kubernetes-answers" / "extensions" / "built-in-roles.json.gz"
SINCE_1_34 = {
    "system:aggregate-to-edit": {"events.k8s.io events"},
    "system:aggregate-to-view": {"events.k8s.io events"},
    "system:node": {"events.k8s.io events"},
    "system:kube-scheduler": {"resource.k8s.io resourceclaims", "resource.k8s.io resourceclaims/binding"},
    "system:monitoring": {"/flagz", "/statusz"},
}
"""What Kubernetes 1.36 has added to the roles of the recorded version."""


def permissions(role: Any) -> set[tuple[str, str, str]]:
    return {
        (verb, what, name)
        for rule in role["rules"]
        for what in rule.get("nonResourceURLs") or [f"{g} {r}" for g in rule["apiGroups"] for r in rule["resources"]]
        for verb in rule["verbs"]
        for name in rule.get("resourceNames", [""])
    }


def test_they_are_those_of_a_real_server() -> None:
    client = Client(access=Access("RBAC"))
    own = {
        (kind, each["metadata"]["name"]): each
        for kind in ("ClusterRole", "ClusterRoleBinding")
        for each in client.get(f"{RBAC}/{kind.lower()}s")["items"]
    }
    real = {(each["kind"], each["metadata"]["name"]): each for each in json.loads(gzip.decompress(GIVEN.read_bytes()))["items"]}
    assert own.keys() == real.keys()
    for (kind, name), expected in real.items():
        found = own[kind, name]
        assert expected["metadata"].items() <= found["metadata"].items()
        if kind == "ClusterRole" and name in SINCE_1_34:
            assert permissions(expected) <= permissions(found)
            assert {what for _, what, _ in permissions(found) - permissions(expected)} == SINCE_1_34[name]
        else:
            for field in ("rules", "aggregationRule", "subjects", "roleRef"):
                assert found.get(field) == expected.get(field), name


def test_a_new_start_restores_them_unless_they_opt_out() -> None:
    client = Client(access=Access("RBAC"))
    path, added = f"{RBAC}/clusterroles/system:", {"verbs": ["get"], "nonResourceURLs": ["/mine"]}
    before = {name: client.get(path + name)["rules"] for name in ("discovery", "heapster")}
    client.patch(f"{path}discovery", {"rules": [added]})
    client.patch(f"{path}basic-user", {"metadata": {"annotations": {AUTOUPDATE: "false"}}, "rules": [added]})
    client.send("DELETE", f"{path}heapster")
    client.server = Alone(lambda: "2026-01-02T00:00:00Z", Random(2), client.server.store, access=Access("RBAC"))
    assert client.get(f"{path}discovery")["rules"] == [added, *before["discovery"]]
    assert client.get(f"{path}heapster")["rules"] == before["heapster"]
    assert client.get(f"{path}basic-user")["rules"] == [added]
