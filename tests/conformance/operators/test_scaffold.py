"""`kubeproof init` makes a plan of what kubebuilder would deploy."""

import json
import shutil

import pytest

from kubeproof.conformance.operators.changes import find_patch, postpone_schedules
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.scaffold import PLAN, SETUP, generate_first_plan

NUMBER, TEXT = {"type": "integer", "format": "int32"}, {"type": "string"}
FIXED = {"x-kubernetes-validations": [{"rule": "self == oldSelf"}]}
SCHEMA = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"size": NUMBER}}}}
MANAGER = {
    "name": "manager",
    "args": ["--metrics-bind-address=:8443", "--leader-elect", "--webhook-cert-path=/tmp/k8s-webhook-server/serving-certs"],
    "env": [
        {"name": "NS", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}},
        {"name": "LD_PRELOAD", "value": "a.so"},
    ],
}


def make(api_version, kind, name, **spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **({"spec": spec} if spec else {})}


def write_project(folder, *further):
    versions = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}]
    spec = {"group": "a.example", "scope": "Namespaced", "names": {"kind": "Shop", "plural": "shops"}, "versions": versions}
    pod = {"serviceAccountName": "manager", "containers": [MANAGER]}
    parts = {
        "crd": make("apiextensions.k8s.io/v1", "CustomResourceDefinition", "shops.a.example", **spec),
        "rbac": make("v1", "ServiceAccount", "manager"),
        "manager": make("apps/v1", "Deployment", "manager", template={"spec": pod}),
        "webhook": make("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "hooks"),
        "certmanager": make("cert-manager.io/v1", "Certificate", "serving"),
        "samples": make("a.example/v1", "Shop", "a", size=1),
    }
    for name, value in parts.items():
        (folder / "config" / name).mkdir(parents=True)
        (folder / "config" / name / "a.yaml").write_text(json.dumps(value))
        (folder / "config" / name / "kustomization.yaml").write_text("resources: [a.yaml]")
    resources = [f"../{name}" for name in parts if name != "samples"]
    (folder / "config/default").mkdir()
    default = {"namespace": "shops", "namePrefix": "x-", "resources": [*resources, *further]}
    (folder / "config/default/kustomization.yaml").write_text(json.dumps(default))


@pytest.mark.long
@pytest.mark.skipif(not (shutil.which("kustomize") or shutil.which("kubectl")), reason="needs kustomize or kubectl")
def test_the_plan_has_what_config_default_renders(tmp_path):
    write_project(tmp_path)
    first = generate_first_plan(tmp_path)
    (tmp_path / PLAN).write_text(first.text)
    (tmp_path / SETUP).write_text(first.setup)
    plan = read_plan(str(tmp_path / PLAN))
    names = [each.value["metadata"]["name"] for each in plan.setup]
    assert names == ["shops", "certificates.cert-manager.io", "shops.a.example", "x-manager", "x-serving", "x-hooks"]
    assert [each.verb for each in plan.steps] == ["create", "patch", "delete", "create"]
    assert (plan.environment, first.service_account) == ({"NS": "shops"}, "shops/x-manager")
    assert first.command[3:] == ["--leader-elect", "--webhook-cert-path={certificates}"]


def test_a_remote_base_is_not_fetched(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    write_project(tmp_path, "https://example.invalid/base")
    first = generate_first_plan(tmp_path)
    assert "kubeproof downloads nothing" in first.notes[0]
    assert "ValidatingWebhookConfiguration" in first.setup


@pytest.mark.parametrize(
    ("spec", "fields", "patch"),
    [
        ({"port": 80, "size": 1}, {"port": NUMBER, "size": NUMBER}, {"size": 2}),
        ({"size": 3}, {"size": NUMBER | {"maximum": 3}}, {"size": 2}),
        ({"db": {"replicas": 1}}, {"db": {"properties": {"replicas": NUMBER}}}, {"db": {"replicas": 2}}),
        ({"size": 1, "tls": True}, {"size": NUMBER | FIXED, "tls": {"type": "boolean"}}, {"tls": False}),
        (None, {"foo": TEXT}, {"foo": "changed"}),
        ({"image": "a"}, {"image": TEXT, "mode": TEXT | {"enum": ["a"]}}, None),
    ],
)
def test_a_change_keeps_to_the_schema(spec, fields, patch):
    assert find_patch(spec, {"properties": fields}) == (patch and {"spec": patch})


def test_only_schedules_are_postponed():
    spec = {"backups": [{"schedule": "*/1 * * * *"}], "scheduler": "default", "text": "1 2 3 4 5"}
    assert postpone_schedules(spec) == spec | {"backups": [{"schedule": "0 0 29 2 *"}]}
