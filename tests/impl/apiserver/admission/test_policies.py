"""Admission policies. The expected values are those of kube-apiserver with the same policies."""

import json
from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.alone import Alone
from tests.impl.apiserver.admission.hooks import REGISTRATION, Hooked, rule, webhook
from tests.impl.apiserver.client import MAPS, NOW, Client, causes, rejections

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
TEMPLATE = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
DEPLOYMENT = {"metadata": {"name": "a"}, "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": TEMPLATE}}
MATCH = {"matchConstraints": {"resourceRules": [rule("deployments", "CREATE")]}}
PARAMS = {"paramKind": {"apiVersion": "v1", "kind": "ConfigMap"}}
IGNORE, WARN = {"failurePolicy": "Ignore"}, {"validationActions": ["Warn"]}
ONE_MORE = "Object{spec: Object.spec{replicas: object.spec.replicas + 1}}"


def checks(expression, **fields):
    return {"validations": [{"expression": expression, **fields}]}


def applies(expression):
    return {"mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}]}


def patches(expression):
    return {"mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}]}


def param(name, if_missing="Deny"):
    return {"paramRef": {"name": name, "parameterNotFoundAction": if_missing}}


def with_policy(policy, binding, client=None):
    client = client or Client()
    client.create("limits", data={"most": "1"})
    is_mutating = "mutations" in policy
    path = f"{REGISTRATION}/{'mutating' if is_mutating else 'validating'}admissionpolic"
    client.create("p", f"{path}ies", spec=MATCH | ({"reinvocationPolicy": "Never"} if is_mutating else {}) | policy)
    client.create(
        "b", f"{path}ybindings", spec={"policyName": "p"} | ({} if is_mutating else {"validationActions": ["Deny"]}) | binding
    )
    return client


@pytest.mark.parametrize(
    ("policy", "binding", "code", "end"),
    [
        (checks("object.spec.replicas == 1 && namespaceObject.metadata.name == request.namespace"), {}, 201, ""),
        (checks("false"), {}, 422, "'p' with binding 'b' denied request: failed expression: false"),
        (checks("false", reason="Forbidden", messageExpression="'no ' + request.name"), {}, 403, ": no a"),
        (checks("false", message="plain", messageExpression="string(object.x)"), {}, 422, ": plain"),
        (checks("false"), {"matchResources": {"excludeResourceRules": [rule("*") | {"resourceNames": ["a"]}]}}, 201, ""),
        (checks("object.x == 1"), {}, 422, "no such key: x"),
        (checks("object.x == 1") | IGNORE, {}, 201, ""),
        (checks("true") | {"variables": [{"name": "unused", "expression": "object.x"}]}, {}, 201, ""),
        (
            checks("variables.b")
            | {"variables": [{"name": "a", "expression": "1"}, {"name": "b", "expression": "variables.a > 1"}]},
            {},
            422,
            "variables.b",
        ),
        (checks("false") | {"matchConditions": [{"name": "a", "expression": "request.dryRun"}]}, {}, 201, ""),
        (checks("authorizer.requestResource.check('delete').allowed()"), {}, 201, ""),
        (checks("object.spec.replicas < int(params.data.most)") | PARAMS, param("limits"), 422, "int(params.data.most)"),
        (checks("false") | PARAMS, param("none", "Allow"), 201, ""),
        (checks("true") | PARAMS, param("none") | WARN, 422, "parameterNotFoundAction"),
        (checks("true") | {"paramKind": {"apiVersion": "a.b/v1", "kind": "No"}}, {}, 422, "'a.b/v1, Kind=No'"),
        (checks("lists.range(1000).all(a, lists.range(1000).all(b, a + b >= 0))"), {}, 422, "cost limit exceeded"),
        (applies("Object{spec: Object.other{}}"), {}, 403, 'expected "Object.spec"'),
        (applies("Object{spec: Object.spec{selector: Object.spec.selector{}}}"), {}, 403, "structs: .spec.selector"),
        (applies("Object{spec: Object.spec{other: 1}}"), {}, 403, '"spec.other"'),
        (applies("Object{spec: Object.spec{replicas: object.x}}") | IGNORE, {}, 201, ""),
        (patches("[JSONPatch{op: 'remove', path: '/a/b'}]"), {}, 403, "/a/b"),
        (patches("[JSONPatch{op: 'add', path: '/spec/other', value: 1}]") | IGNORE, {}, 500, '"spec.other"'),
    ],
)
def test_decisions(policy, binding, code, end):
    found, body = with_policy(policy, binding).send("POST", DEPLOYMENTS, DEPLOYMENT)
    assert found == code, json.dumps(body)
    assert body.get("message", "").endswith(end)


def test_a_binding_that_warns():
    client = with_policy(checks("false", message="no"), WARN)
    assert client.send("POST", DEPLOYMENTS, DEPLOYMENT)[0] == 201
    assert client.warnings == ["Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': no"]


@pytest.mark.parametrize(
    ("policy", "replicas"),
    [
        (applies(ONE_MORE), 2),
        ({"mutations": applies(ONE_MORE)["mutations"] * 2}, 3),
        (applies(ONE_MORE) | {"reinvocationPolicy": "IfNeeded"}, 3),
        (patches("[JSONPatch{op: 'replace', path: '/spec/replicas', value: 4}]"), 4),
        (patches("[JSONPatch{op: 'test', path: '/spec/replicas', value: 2}, JSONPatch{op: 'remove', path: '/spec'}]"), 1),
    ],
)
def test_mutations(policy, replicas):
    assert with_policy(policy, {}).create("a", DEPLOYMENTS, **DEPLOYMENT)["spec"]["replicas"] == replicas


def test_policies_come_before_webhooks():
    for policy, sort, replicas in ((applies(ONE_MORE), "mutating", [2]), (checks("false"), "validating", [])):
        client = with_policy(policy, {}, Hooked())
        client.configure(sort, webhook("w", rules=[rule("deployments")]))
        client.send("POST", DEPLOYMENTS, DEPLOYMENT)
        assert [request["object"]["spec"]["replicas"] for _, request in client.calls] == replicas


def test_the_author_of_a_policy_must_be_allowed_to_read_its_parameters():
    client, rbac = Client(), "/apis/rbac.authorization.k8s.io/v1"
    client.server = Alone(lambda: NOW, Random(1), libraries=LIBRARIES, access=Access("RBAC"))
    client.create("a", f"{rbac}/clusterroles", rules=[{"apiGroups": ["*"], "resources": ["*"], "verbs": ["create"]}])
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "a"}
    client.create("a", f"{rbac}/clusterrolebindings", roleRef=role, subjects=[{"kind": "User", "name": "ann"}])
    path, ann = f"{REGISTRATION}/validatingadmissionpolicies", {"Impersonate-User": "ann"}
    code, status = client.send("POST", path, {"metadata": {"name": "a"}, "spec": MATCH | checks("true") | PARAMS}, ann)
    assert (code, causes(status)) == (422, {("spec.paramKind", "FieldValueForbidden")})
    assert client.send("POST", path, {"metadata": {"name": "a"}, "spec": MATCH | checks("true")}, ann)[0] == 201
    assert client.send("POST", MAPS, {"metadata": {"name": "a"}}, ann)[0] == 201


@pytest.mark.parametrize(
    ("spec", "problem"),
    [
        (checks("object.a"), "validations[0].expression Invalid"),
        (checks("params == null"), "validations[0].expression Invalid"),
        (checks("request.other == 1"), "validations[0].expression Invalid"),
        (checks("true", messageExpression="1"), "validations[0].messageExpression Invalid"),
        (checks("true", message="a\nb"), "validations[0].message Invalid"),
        (checks("true") | {"variables": [{"name": "in", "expression": "1"}]}, "variables[0].name Invalid"),
        (checks("true") | {"matchConstraints": {}}, "matchConstraints.resourceRules Required"),
        (applies("Object{}"), "reinvocationPolicy Required"),
        (applies("{}") | {"reinvocationPolicy": "Never"}, "mutations[0].applyConfiguration.expression Invalid"),
    ],
)
def test_invalid_policies(spec, problem):
    path = f"{REGISTRATION}/{'mutating' if 'mutations' in spec else 'validating'}admissionpolicies"
    assert rejections(path, {"spec": MATCH | spec}) == f"spec.{problem}"
