"""A problem points at the line that has to change, and quotes it."""

import shutil
from pathlib import Path

import pytest

from tests.conformance.manifests.explanations.shops import (
    HOST,
    STUCK_DRAIN,
    ZONE,
    alone_on_node,
    budget,
    results,
    saved,
    selector,
    service,
    workload,
)

QUICK = ("--nodes", 2, "--node-size", "cpu=2", "--jobs", 1, "--no-suggestions")
SETTINGS = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"url": "hunter2"}}
QUOTA = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "team"}, "spec": {"hard": {"pods": 1}}}


def make_container(**fields):
    return workload(containers=[{"name": "main", "image": "shop:1", "args": ["hunter2"], **fields}])


def make_service(**fields):
    return service() | {"spec": service()["spec"] | fields}


def make_spread(key, action):
    constraint = {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": action, "labelSelector": selector()}
    return workload(topologySpreadConstraints=[constraint])


def make_autoscaler(name):
    metric = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}
    spec = {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
        "minReplicas": 2,
        "maxReplicas": 2,
        "metrics": [metric],
    }
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec}


def find_problem(path, event, *options):
    [result] = results("manifests", path, "--event", event, *options, *QUICK)
    [problem] = result["diagnosis"]["problems"]
    place = problem["places"][0]
    assert place["quote"] in Path(place["file"]).read_text().splitlines()[place["line"] - 1]
    assert "hunter2" not in str(result)
    return problem["heading"], Path(place["file"]).name, place["quote"]


LACKING_KEY = {"name": "URL", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "uri"}}}
VIOLATIONS = {
    "minAvailable: 1": ("drain", STUCK_DRAIN),
    "maxUnavailable: 2": ("upgrade", [workload(), service(), budget(maxUnavailable=2)]),
    "targetPort: web": ("install", [workload(), make_service(ports=[{"port": 80, "targetPort": "web"}])]),
    "port: health": ("install", [make_container(readinessProbe={"tcpSocket": {"port": "health"}})]),
    "type: Recreate": ("rollout", [workload(spec={"strategy": {"type": "Recreate"}}), service()]),
    "podAntiAffinity:": ("rollout", [workload(affinity=alone_on_node())]),
    "cpu: 5": ("install", [make_container(resources={"requests": {"cpu": 5}})]),
    "key: uri": ("install", [make_container(env=[LACKING_KEY]), SETTINGS]),
    "pods: 1": ("install", [workload(), QUOTA]),
    "topologyKey: rack": ("install", [make_spread("rack", "DoNotSchedule")]),
    f"topologyKey: {ZONE}s": ("install", [make_spread(f"{ZONE}s", "DoNotSchedule")]),
    "runAsUser: 0": ("install", [make_container(securityContext={"runAsNonRoot": True, "runAsUser": 0})]),
    "image: Shop": ("install", [make_container(image="Shop")]),
    "name: main": ("install", [workload(), make_autoscaler("web")]),
    f"{HOST}: a": ("drain", [workload(nodeSelector={HOST: "a"})]),
}
SLIPS = {
    "app: wbe": [workload(), service("wbe")],
    "tier: front": [workload(), make_service(selector={"app": "web", "tier": "front"})],
    "app: db": [workload(kind="StatefulSet"), service("db")],
    "app: wep": [workload(), budget("wep", maxUnavailable=1)],
    "port: 80": [make_container(ports=[{"containerPort": 8080}]), service()],
    "name: wbe": [workload(), make_autoscaler("wbe")],
    "name: setings": [make_container(envFrom=[{"configMapRef": {"name": "setings"}}]), SETTINGS],
    f"topologyKey: {ZONE}s": [make_spread(f"{ZONE}s", "ScheduleAnyway")],
}


@pytest.mark.parametrize("quote", VIOLATIONS)
def test_a_violation_quotes_its_cause(tmp_path, quote):
    event, objects = VIOLATIONS[quote]
    assert find_problem(saved(tmp_path, objects), event) == ("violated", "shop.yaml", quote)


@pytest.mark.parametrize("quote", SLIPS)
def test_a_likely_typo_is_a_warning(tmp_path, quote):
    assert find_problem(saved(tmp_path, SLIPS[quote]), "install") == ("warning", "shop.yaml", quote)


def make_object(kind, name, **metadata):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **metadata}}


READER = make_container(envFrom=[{"secretRef": {"name": "db"}}])
READER_IN_SHOP = READER | {"metadata": {"name": "web", "namespace": "shop"}}
CLAIM = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
CANDIDATES = {
    ("serviceAccountName: web", "name: web-sa"): [
        workload(volumes=[{"name": "a", "configMap": {"name": "web"}}], serviceAccountName="web"),
        make_object("ServiceAccount", "web-sa"),
    ],
    ("name: db", "name: shop-db"): [READER, make_object("Secret", "shop-db")],
    ("name: db", "namespace: default"): [READER_IN_SHOP, make_object("Secret", "db", namespace="default")],
    ("claimName: data", "name: data-pvc"): [
        workload(replicas=1, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]),
        make_object("PersistentVolumeClaim", "data-pvc") | {"spec": CLAIM},
    ],
}


@pytest.mark.parametrize("quotes", CANDIDATES)
def test_an_absent_object_is_cited_with_the_one_that_may_be_meant(tmp_path, quotes):
    [result] = results("manifests", saved(tmp_path, CANDIDATES[quotes]), "--event", "install", *QUICK)
    [problem] = result["diagnosis"]["problems"]
    assert problem["heading"] == "warning"
    assert tuple(place["quote"] for place in problem["places"]) == quotes


IN_ONE_ZONE = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["a"]}]}]}
PINS = {
    f"{ZONE}: a": {"nodeSelector": {ZONE: "a"}},
    "- a": {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": IN_ONE_ZONE}}},
}


@pytest.mark.parametrize("quote", PINS)
def test_the_loss_of_a_zone_points_at_the_pin_and_names_the_lost_pods(tmp_path, quote):
    file = saved(tmp_path, [workload(**PINS[quote]), service(), budget(maxUnavailable=1)])
    [result] = results("manifests", file, "--event", "zone_loss", *QUICK)
    [problem] = [each for each in result["diagnosis"]["problems"] if "budget_kept" in each["ids"]]
    assert problem["places"][0]["quote"] == quote
    assert problem["why"][0] == "zone a fails: node-1, with pods web-1 and web-2"


PROXY = {"name": "proxy", "image": "proxy:1", "restartPolicy": "Always", "ports": [{"containerPort": 80}]}
MAIN = {"name": "main", "image": "shop:1", "ports": [{"containerPort": 8080}]}
IDIOMS = {
    "a namespace that the deployer sets": [READER_IN_SHOP, make_object("Secret", "db")],
    "a copied Secret": [READER_IN_SHOP, make_object("Secret", "db", namespace="a", annotations={"kubed.appscode.com/sync": ""})],
    "a Secret with another purpose": [READER, make_object("Secret", "db-tls")],
    "a Secret with another user": [READER, make_object("Secret", "my-db"), workload("api", imagePullSecrets=[{"name": "my-db"}])],
    "a sidecar's port": [workload(containers=[MAIN], initContainers=[PROXY]), service()],
    "a leader's label": [workload(kind="StatefulSet"), make_service(selector={"app": "web", "role": "leader"})],
    "the cluster's pods": [workload(), service("dns") | {"metadata": {"name": "dns", "namespace": "kube-system"}}],
}


@pytest.mark.parametrize("name", IDIOMS)
def test_an_idiom_of_real_charts_is_no_warning(tmp_path, name):
    [result] = results("manifests", saved(tmp_path, IDIOMS[name]), "--event", "install", *QUICK)
    assert (result["verdict"], result["warnings"]) == ("holds", [])


def test_a_change_that_breaks_a_selector_is_one_problem(tmp_path):
    old = saved(tmp_path, [workload(), service()], "old.yaml")
    new = saved(tmp_path, [workload(), make_service(selector={"app": "wbe"})])
    assert find_problem(new, "rollout", "--from", old) == ("violated", "shop.yaml", "app: wbe")


def test_a_typo_that_is_deployed_is_no_new_warning(tmp_path):
    file = saved(tmp_path, SLIPS["app: wbe"])
    [result] = results("manifests", file, "--from", file, "--only-new", "--event", "install", *QUICK)
    assert result["warnings"] == []


@pytest.mark.skipif(not shutil.which("helm"), reason="needs helm")
def test_a_field_of_a_chart_is_traced_to_its_value(tmp_path):
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (tmp_path / "values.yaml").write_text("other: 1\nbudget:\n  least: 1\n")
    template = saved(tmp_path / "templates", STUCK_DRAIN)
    assert find_problem(tmp_path, "drain") == ("violated", "shop.yaml", "minAvailable: 1")
    template.write_text(template.read_text().replace("minAvailable: 1", "minAvailable: {{ .Values.budget.least }}"))
    assert find_problem(tmp_path, "drain") == ("violated", "values.yaml", "least: 1")


@pytest.mark.skipif(not shutil.which("kustomize"), reason="needs kustomize")
@pytest.mark.parametrize(("least", "file"), [(1, "shop.yaml"), (0, "patch.yaml")])
def test_a_field_of_an_overlay_is_traced_to_its_patch(tmp_path, least, file):
    saved(tmp_path, [workload(replicas=1), budget(minAvailable=least)])
    saved(tmp_path, [budget(minAvailable=1)], "patch.yaml")
    (tmp_path / "kustomization.yaml").write_text("{resources: [shop.yaml], patches: [{path: patch.yaml}]}")
    assert find_problem(tmp_path, "drain") == ("violated", file, "minAvailable: 1")
