"""Admission webhooks. The expected values are those of kube-apiserver with the same webhooks."""

import pytest

from kubeproof.impl.apiserver.webhook_calls import Result
from tests.impl.apiserver.admission.hooks import ALLOWED, REGISTRATION, Hooked, add, patch, rule, webhook
from tests.impl.apiserver.client import MAPS, MERGE, Client, in_default, rejections

MAP = {"metadata": {"name": "a"}, "data": {"k": ""}}
POD = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def appending(text):
    return lambda request: add("/data/k", request["object"]["data"]["k"] + text)


def test_mutation_comes_before_validation_and_validating_webhooks_after_it():
    client = Hooked(m=appending("m"), n=appending("n"))
    client.configure("validating", webhook("v"))
    client.configure("mutating", webhook("n"), name="b")
    client.configure("mutating", webhook("m"), name="a")
    code, created = client.send("POST", MAPS, MAP | {"metadata": {"generateName": "a"}})
    assert (code, created["data"], client.called) == (201, {"k": "mn"}, "m n v")
    first, last = client.calls[0][1], client.calls[2][1]
    assert "name" not in first
    assert (last["name"], last["object"]["metadata"]["uid"]) == (created["metadata"]["name"], created["metadata"]["uid"])
    client.calls.clear()
    assert client.send("POST", MAPS, MAP | {"metadata": {"name": "No"}})[0] == 422
    assert client.called == "m n"


def test_the_review_of_a_deletion():
    client = Hooked()
    old = client.create("a")
    client.configure("mutating", webhook("m"))
    client.send("DELETE", f"{MAPS}/a", {"dryRun": ["All"], "gracePeriodSeconds": 1})
    [(_, request)] = client.calls
    kind, resource = ({"group": "", "version": "v1"} | each for each in ({"kind": "ConfigMap"}, {"resource": "configmaps"}))
    assert request | {"uid": ""} == {
        "uid": "",
        "kind": kind,
        "requestKind": kind,
        "resource": resource,
        "requestResource": resource,
        "name": "a",
        "namespace": "default",
        "operation": "DELETE",
        "dryRun": True,
        "object": None,
        "oldObject": old,
        "userInfo": {"username": "admin", "uid": "admin", "groups": ["system:masters", "system:authenticated"]},
        "options": {"kind": "DeleteOptions", "apiVersion": "meta.k8s.io/v1", "dryRun": ["All"], "gracePeriodSeconds": 1},
    }


@pytest.mark.parametrize(("changing", "called"), [("", "a b c"), ("a", "a b c"), ("b", "a b c a"), ("abc", "a b c a c")])
def test_a_webhook_is_called_again_only_after_the_change_of_another(changing, called):
    client = Hooked(**{name: appending(name) for name in changing})
    again = {"reinvocationPolicy": "IfNeeded"}
    client.configure("mutating", webhook("a", **again), webhook("b"), webhook("c", **again))
    client.send("POST", MAPS, MAP)
    assert client.called == called


def test_an_injected_container_gets_defaults_and_the_token_of_its_account():
    client = Hooked(m=add("/spec/containers/-", {"name": "side", "image": "side"}))
    client.create("default", in_default("serviceaccounts"))
    client.configure("mutating", webhook("m", rules=[rule("pods")]))
    first, side = client.create("a", in_default("pods"), **POD)["spec"]["containers"]
    assert (side["imagePullPolicy"], side["volumeMounts"]) == ("Always", first["volumeMounts"])


@pytest.mark.parametrize(
    ("fields", "is_called"),
    [
        ({"rules": [rule("*")]}, True),
        ({"rules": [rule("configmaps/*")]}, True),
        ({"rules": [rule("*/status"), rule("secrets"), rule(operation="CREATE"), rule(group="apps")]}, False),
        ({"rules": [rule() | {"scope": "Cluster"}]}, False),
        ({"objectSelector": {"matchLabels": {"is": "old"}}}, True),
        ({"objectSelector": {"matchLabels": {"is": "other"}}}, False),
        ({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}}, True),
        ({"namespaceSelector": {"matchLabels": {"is": "new"}}}, False),
        ({"matchConditions": [{"name": "a", "expression": "oldObject.metadata.labels.is == 'old'"}]}, True),
        ({"matchConditions": [{"name": "a", "expression": "object.x == 1"}, {"name": "b", "expression": "false"}]}, False),
    ],
)
def test_matching(fields, is_called):
    client = Hooked()
    client.create("a", metadata={"labels": {"is": "old"}})
    client.configure("validating", webhook("v", **fields))
    client.patch(f"{MAPS}/a", {"metadata": {"labels": {"is": "new"}}})
    assert bool(client.calls) == is_called


def test_an_equivalent_version_is_converted_there_and_back():
    client = Hooked(m=add("/spec/targetCPUUtilizationPercentage", 7))
    old = [rule("horizontalpodautoscalers", version="v1")]
    client.configure("mutating", webhook("m", rules=old), webhook("exact", rules=old, matchPolicy="Exact"))
    spec = {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}}
    created = client.create("a", "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", spec=spec)
    assert (created["spec"]["metrics"][0]["resource"]["target"]["averageUtilization"], client.called) == (7, "m")


def test_subresources_are_reviewed_in_their_own_kinds():
    client = Hooked(m=add("/spec/replicas", 7), v={"allowed": False, "status": {"code": 429}})
    client.create("default", in_default("serviceaccounts"))
    client.configure("mutating", webhook("m", rules=[rule("*/scale")]))
    client.configure("validating", webhook("v", rules=[rule("pods/eviction")]))
    client.create("a", DEPLOYMENTS, spec={"selector": {"matchLabels": {"a": "b"}}, "template": POD})
    client.create("a", in_default("pods"), **POD)
    client.patch(f"{DEPLOYMENTS}/a/scale", {"spec": {"replicas": 2}})
    assert client.get(f"{DEPLOYMENTS}/a")["spec"]["replicas"] == 7
    assert client.send("POST", in_default("pods/a/eviction"), {"metadata": {"name": "a"}})[0] == 429
    assert [(each["kind"]["kind"], each["object"]["kind"]) for _, each in client.calls] == [("Scale",) * 2, ("Eviction",) * 2]


def test_what_is_sent_to_a_subresource_gets_its_defaults_again():
    client = Hooked(m=add("/spec", None))
    client.create("a", in_default("serviceaccounts"))
    client.configure("mutating", webhook("m", rules=[rule("*/token")]))
    assert client.send("POST", in_default("serviceaccounts/a/token"), {"spec": {}})[1]["spec"]["expirationSeconds"] == 3600


def test_a_write_that_is_overtaken_while_it_waits_is_reviewed_again():
    client = Hooked()
    client.create("a")
    client.configure("validating", webhook("v"))

    def meanwhile(_request):
        client.responses.clear()
        client.patch(f"{MAPS}/a", {"data": {"inner": ""}})
        return ALLOWED

    client.responses["v"] = meanwhile
    assert client.patch(f"{MAPS}/a", {"data": {"outer": ""}})["data"] == {"inner": "", "outer": ""}
    assert client.called == "v v v"


@pytest.mark.parametrize(
    ("response", "code", "ignored"),
    [
        ({"allowed": False}, 400, 400),
        ({"allowed": False, "status": {"code": 409, "message": "no"}}, 409, 409),
        ({"allowed": False, "status": {"code": 10**9}}, 500, 500),
        ({"allowed": "yes"}, 500, 201),
        (ALLOWED | {"uid": "other"}, 500, 201),
        (ALLOWED | {"warnings": [1]}, 500, 201),
        (ALLOWED | {"patch": "W10="}, 500, 201),
        (ALLOWED | {"patch": "!", "patchType": "JSONPatch"}, 500, 201),
        (ALLOWED | {"patch": "e30=", "patchType": "JSONPatch"}, 500, 201),
        (Result("responded", "<html>", 200), 500, 201),
        (Result("responded", "[" * 100_000, 200), 500, 201),
        (Result("responded", "{}", 503), 500, 201),
        (Result("failed", "context deadline exceeded"), 500, 201),
        (Result("late", ""), 504, 504),
        (patch({"op": "remove", "path": "/x/y"}), 500, 500),
        (add("/data/k", 1), 500, 500),
        (add("/kind", "Secret"), 500, 500),
        (add("/metadata/namespace", "kube-system"), 400, 400),
        (add("/data/a b", ""), 422, 422),
        (add("/unknown", 1), 201, 201),
    ],
    ids=lambda value: str(value)[:40],
)
def test_denials_and_rubbish(response, code, ignored):
    for policy, expected in (("Fail", code), ("Ignore", ignored)):
        client = Hooked(m=response)
        client.configure("mutating", webhook("m", failurePolicy=policy))
        assert client.send("POST", MAPS, MAP)[0] == expected
        assert client.send("GET", f"{MAPS}/a")[0] == (200 if expected == 201 else 404)


def test_all_validating_webhooks_are_heard_and_none_may_patch():
    client = Hooked(a=add("/data/k", "x"), b=ALLOWED | {"warnings": ["w", "w", "", "a\r\nb"]})
    client.configure("validating", webhook("a"), webhook("b"))
    code, status = client.send("POST", MAPS, MAP)
    assert (code, client.warnings) == (500, ["w"])
    assert status["message"].endswith("validating webhook may not return response.patch")


def test_a_webhook_that_denies_everything_can_be_removed():
    client = Hooked(v={"allowed": False})
    client.configure("validating", webhook("v", rules=[rule("*/*")]))
    assert client.send("PATCH", "/api/v1/namespaces/default", {}, MERGE)[0] == 400
    assert client.send("DELETE", f"{REGISTRATION}/validatingwebhookconfigurations/a")[0] == 200
    client.create("a")


def test_a_server_that_calls_nothing_says_so():
    client = Client()
    client.create("a", f"{REGISTRATION}/validatingwebhookconfigurations", webhooks=[webhook("v")])
    client.create("a")
    assert [each.partition(":")[0] for each in client.warnings] == ['kubeproof has skipped the webhook "v.example.com"']


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"name": "a.b"}, "name Invalid"),
        ({"sideEffects": "Some"}, "sideEffects NotSupported"),
        ({"timeoutSeconds": 31}, "timeoutSeconds Invalid"),
        ({"clientConfig": {"url": "http://a"}}, "clientConfig.url Invalid"),
        ({"clientConfig": {"url": "https://a:b"}}, "clientConfig.url Required"),
        ({"clientConfig": {"service": {"name": "a"}}}, "clientConfig.service.name Required"),
        ({"rules": [rule() | {"resources": ["a/*", "a/b"]}]}, "rules[0].resources[1] Invalid"),
        ({"matchConditions": [{"name": "a", "expression": "object.a"}]}, "matchConditions[0].expression Invalid"),
        ({"matchConditions": [{"name": "a", "expression": "params == null"}]}, "matchConditions[0].expression Invalid"),
    ],
)
def test_invalid_configurations(fields, problem):
    value = {"webhooks": [webhook("a") | fields]}
    assert rejections(f"{REGISTRATION}/mutatingwebhookconfigurations", value) == f"webhooks[0].{problem}"
