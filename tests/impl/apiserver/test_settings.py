"""What the flags of kube-apiserver change. The expected responses are those of kube-apiserver 1.36."""

import json
from ipaddress import IPv4Network
from random import Random

from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.authentication import VERIFIED_USER
from kubeproof.impl.apiserver.settings import Settings
from tests.impl.apiserver.client import MAPS, NOW, Client, causes, in_default

RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
POD = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a", "securityContext": {"privileged": True}}]}}


def start(**settings):
    client = Client()
    client.server = Alone(lambda: NOW, Random(1), access=Access("RBAC"), settings=Settings(**settings))
    return client


def test_a_disabled_plugin_is_not_called():
    assert start().send("POST", in_default("pods"), POD)[0] == 403
    assert start(disabled_plugins={"ServiceAccount"}).send("POST", in_default("pods"), POD)[0] == 201


def test_privileged_containers_can_be_forbidden():
    _, status = start(disabled_plugins={"ServiceAccount"}, allows_privileged=False).send("POST", in_default("pods"), POD)
    assert causes(status) == {("spec.containers[0].securityContext.privileged", "FieldValueForbidden")}


def test_services_get_their_numbers_from_the_ranges():
    client = start(service_network=IPv4Network("10.5.0.0/28"), node_ports=range(100, 101))
    assert client.get(in_default("services/kubernetes"))["spec"]["clusterIP"] == "10.5.0.1"
    spec = client.create("a", in_default("services"), spec={"type": "NodePort", "ports": [{"port": 80}]})["spec"]
    assert (spec["clusterIP"].rpartition(".")[0], spec["ports"][0]["nodePort"]) == ("10.5.0", 100)


def test_a_disabled_version_is_not_served():
    assert start(disabled_versions={"batch/v1"}).send("GET", "/apis/batch/v1/jobs")[0] == 404


def test_owner_references_need_permissions_only_with_the_plugin():
    ann = {VERIFIED_USER: json.dumps({"username": "ann"})}
    owner = {"apiVersion": "v1", "kind": "Node", "name": "n", "uid": "1"}
    for plugins, expected in ((set(), [201, 201, 200]), ({"OwnerReferencesPermissionEnforcement"}, [403, 201, 403])):
        client = start(enabled_plugins=plugins)
        client.create(
            "r", f"{RBAC}/roles", rules=[{"verbs": ["create", "update"], "apiGroups": [""], "resources": ["configmaps"]}]
        )
        client.create(
            "r", f"{RBAC}/rolebindings", roleRef={"kind": "Role", "name": "r"}, subjects=[{"kind": "User", "name": "ann"}]
        )
        blocking = {"metadata": {"name": "a", "ownerReferences": [owner | {"blockOwnerDeletion": True}]}}
        assert [
            client.send("POST", MAPS, blocking, ann)[0],
            client.send("POST", MAPS, {"metadata": {"name": "b", "ownerReferences": [owner]}}, ann)[0],
            client.send("PUT", f"{MAPS}/b", {"metadata": {"name": "b"}}, ann)[0],
        ] == expected
