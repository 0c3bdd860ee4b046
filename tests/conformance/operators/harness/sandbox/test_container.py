"""With `deploy`, the command finds what a kubelet would give to the operator's container."""

import json
import shutil
import sys
from pathlib import Path

import pytest
import yaml
from cryptography import x509

from kubeproof.conformance.operators.harness.control_plane.preparation import prepare
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.container import ContainerSpec, expand_references
from kubeproof.conformance.operators.harness.sandbox.pod import Host
from kubeproof.conformance.operators.harness.sandbox.volumes import Volumes, can_mount
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.operators.harness.sandbox.test_pod import needs_namespaces
from tests.conformance.operators.harness.timing.test_lock_step import HOOK, WEBHOOKS
from tests.conformance.operators.harness.widgets import Counts, operator, run

INSTALL = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      serviceAccountName: shop
      containers:
      - {name: proxy, image: proxy}
      - name: main
        image: shop
        command: [/manager, /shop-settings/mode]
        args: [/shop-mode, /etc/shop-tls/tls.crt, $(BOTH)]
        envFrom: [{prefix: X_, configMapRef: {name: settings}}]
        env:
        - {name: NS, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: APP, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}
        - {name: CPUS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
        - {name: ABSENT, valueFrom: {secretKeyRef: {name: absent, key: a, optional: true}}}
        - {name: BOTH, value: $(NS)-$(X_mode)}
        - {name: LD_PRELOAD, value: a.so}
        resources: {limits: {cpu: 1500m}}
        volumeMounts:
        - {name: settings, mountPath: /shop-settings}
        - {name: settings, mountPath: /shop-mode, subPath: mode}
        - {name: serving, mountPath: /etc/shop-tls}
      volumes:
      - {name: settings, configMap: {name: settings}}
      - {name: serving, secret: {secretName: serving}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: shop}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {mode: slow}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: a}, spec: {secretName: serving, dnsNames: [shop.shops.svc]}}
"""
PRINTS = "import sys; print(*[open(path).read(10) for path in sys.argv[1:4]], sys.argv[4], sys.argv[2] == '/shop-mode')"


def load(folder, install=INSTALL, **deploy):
    (folder / "install.yaml").write_text(install)
    plan = {"deploy": {"from": "install.yaml", "namespace": "shops", **deploy}, "steps": [{"wait": 1}]}
    (folder / "plan.yaml").write_text(json.dumps(plan))
    return read_plan(str(folder / "plan.yaml")).make_operator([sys.executable, "-S", "-c", PRINTS])


@pytest.fixture(scope="module")
def spec(tmp_path_factory):
    operator = load(tmp_path_factory.mktemp("plan"))
    return ContainerSpec(operator.container, prepare(operator).snapshot.objects)


def test_variables(spec):
    warnings = []
    assert spec.read_variables(warnings.append) == {
        "X_mode": "slow",
        "NS": "shops",
        "APP": "shop",
        "CPUS": "2",
        "BOTH": "shops-slow",
    }
    assert "LD_PRELOAD is not set" in warnings[0]
    assert spec.own.service_account == "shops/shop"
    assert not any(key.resource == "pods" for key in spec.objects)


def test_references():
    assert expand_references("$(A) $$(A) $(B) $A $$$(A)", {"A": "$(A)!"}) == "$(A)! $(A) $(B) $A $$(A)!"


def test_a_certificate_is_issued(spec):
    certificate = x509.load_pem_x509_certificate(spec.read_data("secrets", {"name": "serving"})["tls.crt"])
    assert x509.DNSName("shop.shops.svc") in certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value


def test_a_volume_follows_its_object_unless_it_has_a_sub_path(spec, tmp_path):
    objects = dict(spec.objects)
    volumes = Volumes(ContainerSpec(spec.own, objects), tmp_path, Host(), lambda _: None)
    key = Key("configmaps", "shops", "settings")
    folder = Path(volumes.relocate("/shop-settings"))
    for data in ({"mode": "fast", "more": "1"}, {"more": "2"}):
        objects[key] = objects[key] | {"data": data}
        volumes.follow(key)
        assert {path.name: path.read_text() for path in folder.glob("[a-z]*")} == data
    del objects[key]
    volumes.follow(key)
    assert (folder / "more").read_text() == "2"
    assert Path(volumes.relocate("/shop-mode")).read_text() == "slow"
    with pytest.raises(InvalidInput, match=r"install.yaml:1: Deployment shop: .* without configmaps shops/settings"):
        Volumes(ContainerSpec(spec.own, objects), tmp_path / "next", Host(), lambda _: None)


@pytest.mark.parametrize("path", ["/etc", "/etc/ld.so.preload", "/usr/lib/absent", "/var/run/secrets", f"{sys.prefix}/absent"])
def test_no_volume_changes_the_software_of_the_machine(path):
    assert not can_mount(Path(path))


@pytest.mark.long
@pytest.mark.parametrize("has_pod", [False, pytest.param(True, marks=needs_namespaces)])
def test_the_command_finds_its_files(tmp_path, has_pod):
    record = run(load(tmp_path)._replace(surroundings=Surroundings() if has_pod else None))
    assert [entry.text for entry in record.timeline if entry.kind == "log"] == [f"slow slow -----BEGIN shops-slow {has_pod}"]
    assert not Path("/shop-mode").exists()


@pytest.mark.parametrize(
    ("command", "expected"),
    [(["python3", "-u", "/src/main.py", "-v"], "-v"), (["sh", "-c"], "runs a shell"), (["/a", "--master=b"], "another cluster")],
)
def test_the_executable_is_the_users(tmp_path, command, expected):
    own = load(tmp_path, INSTALL.replace("[/manager, /shop-settings/mode]", json.dumps(command))).container
    assert ContainerSpec(own._replace(takes_arguments=False), {}).read_arguments({}) == []
    if expected == "-v":
        assert ContainerSpec(own, {}).read_arguments({})[:2] == ["-v", "/shop-mode"]
    else:
        with pytest.raises(InvalidInput, match=expected):
            ContainerSpec(own, {}).read_arguments({})


@pytest.mark.parametrize(
    ("deploy", "problem"),
    [
        ({"container": "mian"}, "deploy.container: expected one of shop/main, shop/proxy"),
        ({"set": {"a": 1}}, "deploy.set: expected it only with a chart"),
        ({"files": {"a": "b"}}, "deploy.files: expected absolute paths"),
        ({"from": []}, "deploy: expected a chart"),
    ],
)
def test_mistakes(tmp_path, deploy, problem):
    with pytest.raises(InvalidInput, match=f"plan.yaml:1: {problem}"):
        load(tmp_path, **deploy)


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on the PATH")
def test_a_chart_is_rendered_with_its_values_and_without_its_tests(tmp_path):
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (tmp_path / "templates/all.yaml").write_text(INSTALL.replace("slow", "{{ .Values.mode }} "))
    test = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", "annotations": {"helm.sh/hook": "test"}}}
    (tmp_path / "templates/test.yaml").write_text(yaml.safe_dump(test))
    setup = {
        manifest.value["kind"]: manifest.value for manifest in load(tmp_path, **{"from": ".", "set": {"mode": "fast"}}).setup
    }
    assert setup["ConfigMap"]["data"] == {"mode": "fast"}
    assert "Pod" not in setup


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on the PATH")
@pytest.mark.parametrize(("named", "minor"), [(None, 34), ("1.35", 35)])
def test_a_chart_sees_the_release_in_which_its_plan_runs(tmp_path, named, minor):
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (tmp_path / "templates/all.yaml").write_text(INSTALL.replace("slow", "v{{ .Capabilities.KubeVersion.Minor }} "))
    created = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}}
    (tmp_path / "plan.yaml").write_text(json.dumps({"deploy": ".", "release": "1.34", "steps": [{"create": created}]}))
    plan = read_plan(str(tmp_path / "plan.yaml"), Options(release=named).name_release)
    assert [each.value["data"] for each in plan.setup if each.value["kind"] == "ConfigMap"] == [{"mode": f"v{minor}"}]


@pytest.mark.parametrize("has_service", [False, True])
def test_a_webhook_needs_its_service(tmp_path, has_service):
    identity = {key: HOOK["clientConfig"]["service"][key] for key in ("namespace", "name")}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": identity, "spec": {"ports": [{"port": 443}]}}
    own = operator("webhook={webhook_port}", setup=[WEBHOOKS, *[service] * has_service])
    container = load(tmp_path, INSTALL.partition("      - name: main")[0]).container
    record = run(own._replace(container=container), judge=Counts([2]))
    assert [webhook.name for webhook in record.unserved_webhooks] == [HOOK["name"]] * (not has_service)
