"""A webhook makes unknown what it could change, also if it fails open."""

import json

import pytest

from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.clusters import check_spec, make_workload, read, write

NAME = "kubernetes.io/metadata.name"
LIMIT = {"require": {"pods-replaced": "10m"}}


def make_webhooks(count=1, kind="Validating", group="*", resource="*", operations=("CREATE", "UPDATE"), **keys):
    rule = {"apiGroups": [group], "apiVersions": ["*"], "operations": [*operations], "resources": [resource]}
    webhook = {"admissionReviewVersions": ["v1"], "sideEffects": "None", "failurePolicy": "Ignore", "rules": [rule]}
    webhook["clientConfig"] = {"url": "https://policy.example.com"}
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": f"{kind}WebhookConfiguration",
        "metadata": {"name": "policy"},
        "webhooks": [webhook | keys | {"name": f"policy-{number}.example.com"} for number in range(count)],
    }


def exempt(*namespaces):
    return {"matchExpressions": [{"key": NAME, "operator": "NotIn", "values": [*namespaces]}]}


@pytest.mark.parametrize(
    ("webhooks", "keys", "unknown"),
    [
        (make_webhooks(), {}, "all"),
        (make_webhooks(timeoutSeconds=5), {}, "all"),
        (make_webhooks(timeoutSeconds=2), {}, ""),
        (make_webhooks(timeoutSeconds=2), LIMIT, "all"),
        (make_webhooks(timeoutSeconds=2), {"operators": {"own": {"election": {"renew-deadline": "4s"}}}}, "all"),
        (make_webhooks(2, timeoutSeconds=3), {}, ""),
        (make_webhooks(2, "Mutating", timeoutSeconds=3), {}, "all"),
        (make_webhooks(timeoutSeconds=2, failurePolicy="Fail"), {}, "all"),
        (make_webhooks(namespaceSelector=exempt("kube-system", "kube-node-lease")), {}, ""),
        (make_webhooks(namespaceSelector=exempt("kube-system")), {}, "all"),
        (make_webhooks(namespaceSelector=exempt("kube-system", "kube-node-lease")), {"operators": {"own": {}}}, "all"),
        (make_webhooks(group="", resource="pods"), {}, ""),
        (make_webhooks(group="", resource="pods"), LIMIT, "pods"),
        (make_webhooks(group="", resource="pods/exec", operations=["CONNECT"]), LIMIT, ""),
        (make_webhooks(group="networking.k8s.io"), LIMIT, ""),
        (make_webhooks(), {"ignore": ["webhooks"]}, ""),
    ],
)
def test_a_webhook_is_a_gap_for_what_it_could_change(tmp_path, webhooks, keys, unknown):
    spec = read(tmp_path, [make_workload(), webhooks], **keys)
    assert (bool(spec.unmodelled + spec.aggravations), bool(spec.unread_pods)) == (unknown == "all", unknown == "pods")


@pytest.mark.parametrize(("limit", "verdict"), [("1m", "violated"), ("10m", "unknown")])
def test_a_webhook_that_fails_open_excuses_no_outage_that_is_too_long_without_it(tmp_path, limit, verdict):
    objects = [make_workload(), make_webhooks(timeoutSeconds=3)]
    [result] = check_spec(read(tmp_path, objects, failures=["node_loss"], require={"pods-replaced": limit}), seeds=1)
    assert result.verdict == verdict


def test_a_webhook_counts_without_any_workload(tmp_path):
    (tmp_path / "webhook.json").write_text(json.dumps(make_webhooks()))
    spec = read_spec([write(tmp_path), str(tmp_path / "webhook.json")], Limits())
    assert (len(spec.aggravations), spec.ignorable) == (1, ("webhooks",))
