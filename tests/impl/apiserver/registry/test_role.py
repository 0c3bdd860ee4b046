"""Roles and their bindings."""

import pytest

from tests.impl.apiserver.client import Client, rejections

GROUP = "/apis/rbac.authorization.k8s.io/v1"
ROLES, CLUSTER_ROLES = f"{GROUP}/namespaces/default/roles", f"{GROUP}/clusterroles"
BINDINGS, CLUSTER_BINDINGS = f"{GROUP}/namespaces/default/rolebindings", f"{GROUP}/clusterrolebindings"
READ = {"verbs": ["get"], "apiGroups": [""], "resources": ["pods"]}
ROLE = {"kind": "ClusterRole", "name": "view"}


@pytest.mark.parametrize(
    ("path", "value", "expected"),
    [
        (ROLES, {"rules": [READ]}, ""),
        (ROLES, {"rules": [{}]}, "rules[0].apiGroups Required, rules[0].resources Required, rules[0].verbs Required"),
        (ROLES, {"rules": [{"verbs": ["get"], "nonResourceURLs": ["/x"]}]}, "rules[0].nonResourceURLs Invalid"),
        (CLUSTER_ROLES, {"rules": [{"verbs": ["get"], "nonResourceURLs": ["/x"]}]}, ""),
        (CLUSTER_ROLES, {"rules": [READ | {"nonResourceURLs": ["/x"]}]}, "rules[0].nonResourceURLs Invalid"),
        (CLUSTER_ROLES, {"aggregationRule": {}}, "aggregationRule.clusterRoleSelectors Required"),
        (
            CLUSTER_ROLES,
            {"aggregationRule": {"clusterRoleSelectors": [{}, {"matchExpressions": [{"key": "a", "operator": "In"}]}]}},
            (
                "aggregationRule.clusterRoleSelectors[1] Invalid, "
                "aggregationRule.clusterRoleSelectors[1].matchExpressions[0].values Required"
            ),
        ),
        (BINDINGS, {"roleRef": ROLE, "subjects": [{"kind": "ServiceAccount", "name": "a"}]}, ""),
        (
            CLUSTER_BINDINGS,
            {"roleRef": ROLE, "subjects": [{"kind": "ServiceAccount", "name": "a"}]},
            "subjects[0].namespace Required",
        ),
        (CLUSTER_BINDINGS, {"roleRef": {"kind": "Role"}}, "roleRef.kind NotSupported, roleRef.name Required"),
        (BINDINGS, {"roleRef": ROLE, "subjects": [{"kind": "X"}]}, "subjects[0].kind NotSupported, subjects[0].name Required"),
    ],
)
def test_rules(path, value, expected):
    assert rejections(path, value) == expected


def test_a_binding_keeps_its_role_and_completes_its_subjects():
    client = Client()
    binding = client.create("b", BINDINGS, roleRef=ROLE, subjects=[{"kind": "User", "name": "ann"}])
    assert binding["roleRef"]["apiGroup"] == binding["subjects"][0]["apiGroup"] == "rbac.authorization.k8s.io"
    assert client.send("PUT", f"{BINDINGS}/b", binding | {"roleRef": binding["roleRef"] | {"name": "edit"}})[0] == 422
