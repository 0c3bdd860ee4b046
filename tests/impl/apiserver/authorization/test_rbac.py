"""RBAC: rules, impersonation, reviews and escalation."""

import json
from typing import Any

import pytest

from kubeproof.impl.apiserver.access import OPEN, Access, digest
from kubeproof.impl.apiserver.bugs import AS_RELEASED
from kubeproof.impl.apiserver.messages import Request
from tests.impl.apiserver.client import MAPS, Client, in_default

GROUP = "rbac.authorization.k8s.io"
RBAC = f"/apis/{GROUP}/v1"
ROLES, BINDINGS = f"{RBAC}/namespaces/default/roles", f"{RBAC}/namespaces/default/rolebindings"
REVIEWS, WHO = "/apis/authorization.k8s.io/v1", "/apis/authentication.k8s.io/v1/selfsubjectreviews"
ANN = {"Impersonate-User": "ann"}


def rule(verbs: str, resources: str, group: str = "", *names: str) -> dict[str, Any]:
    return {"verbs": verbs.split(), "apiGroups": [group], "resources": resources.split(), "resourceNames": [*names]}


def granting(*rules: dict[str, Any], scope: str = "Role", subject: dict[str, str] | None = None) -> Client:
    """A server on which ann has some rules, in the namespace default or everywhere."""
    client, place = (
        Client(AS_RELEASED, Access("RBAC", digest("secret"))),
        f"{RBAC}/namespaces/default" if scope == "Role" else RBAC,
    )
    client.create("own", f"{place}/{scope.lower()}s", rules=rules)
    subjects = [subject or {"kind": "User", "name": "ann"}]
    client.create("own", f"{place}/{scope.lower()}bindings", roleRef={"kind": scope, "name": "own"}, subjects=subjects)
    return client


@pytest.mark.parametrize(
    ("granted", "method", "path", "code"),
    [
        (rule("list", "configmaps"), "GET", MAPS, 200),
        (rule("list", "configmaps"), "GET", f"{MAPS}/missing", 403),
        (rule("list", "configmaps"), "GET", f"{MAPS}?watch=1", 403),
        (rule("list", "configmaps"), "GET", "/api/v1/watch/namespaces/default/configmaps", 403),
        (rule("list", "configmaps"), "GET", "/api/v1/configmaps", 403),
        (rule("list", "configmaps"), "GET", "/api/v1/namespaces//configmaps", 403),
        (rule("list", "configmaps", "apps"), "GET", MAPS, 403),
        (rule("get", "configmaps"), "GET", f"{MAPS}/missing", 404),
        (rule("delete", "configmaps"), "DELETE", MAPS, 403),
        (rule("deletecollection", "configmaps"), "DELETE", MAPS, 200),
        (rule("*", "configmaps", "", "a"), "GET", MAPS, 403),
        (rule("*", "configmaps", "", "a"), "GET", f"{MAPS}?fieldSelector=metadata.name=a", 200),
        (rule("*", "configmaps", "", "a"), "GET", f"{MAPS}?fieldSelector=metadata.name!=a", 403),
        (rule("*", "configmaps", "", "a"), "POST", MAPS, 403),
        (rule("get", "pods"), "GET", in_default("pods/a/status"), 403),
        (rule("get", "pods/*"), "GET", in_default("pods/a/status"), 403),
        (rule("get", "*/status"), "GET", in_default("pods/a/status"), 404),
        (rule("get", "*/status"), "GET", in_default("pods/a"), 403),
        (rule("get", "pods/exec"), "GET", in_default("pods/a/exec"), 403),
        (rule("get create", "pods/exec"), "GET", in_default("pods/a/exec?command=ls&stdout=true"), 404),
        (rule("get", "namespaces"), "GET", "/api/v1/namespaces/default", 200),
        (rule("get", "namespaces"), "GET", "/api/v1/namespaces/kube-system", 403),
        (rule("get", "pods"), "GET", "/apis/unknown.io/v1/things", 403),
        (rule("get", "pods"), "GET", "/apis/apps/v1", 200),
        (rule("*", "*", "*"), "GET", "/metrics", 403),
    ],
)
def test_rules_decide(granted: dict[str, Any], method: str, path: str, code: int) -> None:
    assert granting(granted).send(method, path, None, ANN)[0] == code


def test_a_refusal_says_who_cannot_do_what() -> None:
    client = granting(rule("get", "configmaps"))
    assert client.send("GET", f"{MAPS}/a", None, ANN)[0] == 404
    client.send("DELETE", f"{ROLES}/own")
    assert client.send("GET", f"{MAPS}/a", None, ANN)[1]["message"] == (
        'configmaps "a" is forbidden: User "ann" cannot get resource "configmaps" in API group "" in the namespace "default": '
        f'RBAC: role.{GROUP} "own" not found'
    )


@pytest.mark.parametrize(("verbs", "code"), [("patch", 403), ("create", 403), ("create patch", 201)])
def test_an_apply_that_creates_needs_two_verbs(verbs: str, code: int) -> None:
    body, headers = (
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}},
        ANN | {"Content-Type": "application/apply-patch+yaml"},
    )
    assert granting(rule(verbs, "configmaps")).send("PATCH", f"{MAPS}/a?fieldManager=m", body, headers)[0] == code


def test_a_service_account_acts_with_its_token() -> None:
    client = granting(rule("list", "configmaps"), subject={"kind": "ServiceAccount", "name": "robot"})
    for name, code in (("robot", 200), ("other", 403)):
        client.create(name, in_default("serviceaccounts"))
        token = client.send("POST", in_default(f"serviceaccounts/{name}/token"), {"spec": {}})[1]["status"]["token"]
        headers = {"Authorization": f"Bearer {token}"}
        assert client.send("GET", MAPS, None, headers)[0] == code
        assert client.send("GET", MAPS, None, headers | {"Impersonate-User": "admin"})[1]["details"]["kind"] == "users"


def test_each_part_of_an_identity_needs_impersonate() -> None:
    account = {"kind": "ServiceAccount", "name": "robot", "namespace": "default"}
    client = granting(rule("impersonate", "users groups", "", "ann", "a,b"), scope="ClusterRole", subject=account)
    client.create("robot", in_default("serviceaccounts"))
    token = client.send("POST", in_default("serviceaccounts/robot/token"), {"spec": {}})[1]["status"]["token"]
    headers = ANN | {"Authorization": f"Bearer {token}", "Impersonate-Group": "a,b"}
    shown = client.send("POST", WHO, {}, headers)[1]["status"]["userInfo"]
    assert shown == {"username": "ann", "groups": ["a,b", "system:authenticated"]}
    for more in ({"Impersonate-Group": "a,b\nsystem:masters"}, {"Impersonate-Uid": "1"}, {"Impersonate-Extra-Scope": "x"}):
        assert client.send("POST", WHO, {}, headers | more)[0] == 403
    assert client.send("POST", WHO, {}, {"Impersonate-Group": "a,b"})[0] == 400


def test_reviews_report_the_decision_and_the_rules() -> None:
    client = granting(rule("list", "secrets"))

    def status(verb: str) -> Any:
        spec = {"resourceAttributes": {"verb": verb, "resource": "secrets", "namespace": "default"}}
        own = client.send("POST", f"{REVIEWS}/selfsubjectaccessreviews", {"spec": spec}, ANN)[1]["status"]
        assert client.send("POST", f"{REVIEWS}/subjectaccessreviews", {"spec": spec | {"user": "ann"}})[1]["status"] == own
        return own

    assert status("list") == {"allowed": True, "reason": 'RBAC: allowed by RoleBinding "own/default" of Role "own" to User "ann"'}
    assert status("get") == {"allowed": False}
    rules = client.send("POST", f"{REVIEWS}/selfsubjectrulesreviews", {"spec": {"namespace": "default"}}, ANN)[1]["status"]
    assert [each["resources"][0] for each in rules["resourceRules"]] == [
        "selfsubjectaccessreviews",
        "selfsubjectreviews",
        "secrets",
    ]


@pytest.mark.parametrize(("spec", "user"), [({"token": "secret"}, "admin"), ({"token": "secret", "audiences": ["other"]}, None)])
def test_a_token_review_knows_the_administrator(spec: dict[str, Any], user: str | None) -> None:
    status = granting().send("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": spec})[1]["status"]
    assert status["user"].get("username") == user


@pytest.mark.parametrize(
    ("held", "wanted", "code"),
    [
        (rule("get list", "pods"), rule("get", "pods"), 201),
        (rule("get", "pods"), rule("get list", "pods"), 403),
        (rule("get", "pods"), rule("*", "pods"), 403),
        (rule("get", "*/status"), rule("get", "pods/status"), 201),
        (rule("get", "pods"), rule("get", "pods", "", "a"), 201),
        (rule("get", "pods", "", "a"), rule("get", "pods"), 403),
        (rule("get", "pods", "", ""), rule("get", "pods"), 403),
        (rule("escalate", "roles", GROUP), rule("*", "*", "*"), 201),
    ],
)
def test_a_role_has_only_what_its_author_has(held: dict[str, Any], wanted: dict[str, Any], code: int) -> None:
    client = granting(rule("create", "roles", GROUP), held)
    assert client.send("POST", ROLES, {"metadata": {"name": "new"}, "rules": [wanted]}, ANN)[0] == code


@pytest.mark.parametrize(("role", "code"), [("system:heapster", 201), ("cluster-admin", 403), ("view", 201), ("missing", 404)])
def test_a_binding_needs_the_rules_or_bind(role: str, code: int) -> None:
    client = granting(rule("create", "rolebindings", GROUP), rule("bind", "clusterroles", GROUP, "system:heapster"))
    body = {"metadata": {"name": "new"}, "roleRef": {"kind": "ClusterRole", "name": role}}
    assert client.send("POST", BINDINGS, body, ANN)[0] == code


@pytest.mark.parametrize(("metadata", "code"), [({"finalizers": ["a.io/b"]}, 200), ({"labels": {"a": "b"}}, 403)])
def test_only_the_fields_of_the_garbage_collector_are_exempt(metadata: dict[str, Any], code: int) -> None:
    client = granting(rule("patch", "clusterroles", GROUP), scope="ClusterRole")
    headers = ANN | {"Content-Type": "application/merge-patch+json"}
    assert client.send("PATCH", f"{RBAC}/clusterroles/view", {"metadata": metadata}, headers)[0] == code


def test_without_rbac_the_first_other_user_gets_a_warning() -> None:
    client = Client(AS_RELEASED, OPEN)
    assert client.get(f"{RBAC}/clusterroles")["items"] == client.warnings == []
    for expected in (1, 0):
        assert client.send("GET", MAPS, None, ANN)[0] == 200
        assert len([each for each in client.warnings if "--authorization RBAC" in each]) == expected


@pytest.mark.parametrize(
    ("path", "fields", "verb"),
    [
        (MAPS, {}, "create"),
        (ROLES, {"rules": [rule("get", "secrets")]}, "escalate"),
        (f"{RBAC}/clusterroles", {"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]}}, "escalate"),
        (BINDINGS, {"roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}}, "bind"),
        (in_default("pods"), {"spec": {"priorityClassName": "missing", "containers": [{"name": "a", "image": "a"}]}}, ""),
    ],
)
def test_only_a_refusal_by_rbac_names_the_verb_to_grant(path: str, fields: dict[str, Any], verb: str) -> None:
    client = granting(rule("create", "*", GROUP), rule("create", "pods"), scope="ClusterRole")
    body = json.dumps({"metadata": {"name": "new"}, **fields}).encode()
    response = client.server.handle(Request.to("POST", path, ANN, body))
    assert (response.code, response.denied_verb) == (403, verb)
