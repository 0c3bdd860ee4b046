"""Custom objects are explored by their descriptions, or make results unknown if they own pods."""

import re
import tomllib
from pathlib import Path

import pytest
import yaml

import kubeproof
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import explain_ownership
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_reading import APART, BUDGET, WEB

ROLLOUT = WEB.replace("apps/v1", "argoproj.io/v1alpha1").replace("Deployment", "Rollout")
STUCK = ROLLOUT + APART % "kubernetes.io/hostname"


def custom(kind, spec, name="x", **metadata):
    kind, _, group = kind.partition(".")
    return {"apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": name, **metadata}, "spec": spec}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check(event, *objects, suggestions=False, **settings):
    Path("a.yaml").write_text("---\n".join(each if isinstance(each, str) else yaml.safe_dump(each) for each in objects))
    [result] = kubeproof.manifests("a.yaml", events=[event], suggestions=suggestions, **{"nodes": 3, "zones": 1} | settings)
    return result


@pytest.mark.parametrize(
    ("kind", "spec", "is_owner"),
    [
        ("HelmRelease.helm.toolkit.fluxcd.io", {}, True),
        ("Kustomization.kustomize.toolkit.fluxcd.io", {}, True),
        ("Application.argoproj.io", {}, True),
        ("Kafka.kafka.strimzi.io", {}, True),
        ("RabbitmqCluster.rabbitmq.com", {}, True),
        ("ScaledJob.keda.sh", {}, True),
        ("Thing.example.com", {"pools": [{"replicas": 3}]}, True),
        ("Thing.example.com", {"instances": 1}, True),
        ("UptimeMonitor.example.com", {"template": {"spec": {"containers": []}}}, True),
        ("Thing.example.com", {"colour": "red"}, False),
        ("KafkaTopic.kafka.strimzi.io", {"replicas": 3}, False),
        ("ServiceMonitor.monitoring.coreos.com", {"endpoints": []}, False),
        ("Certificate.cert-manager.io", {}, False),
        ("Gateway.gateway.networking.k8s.io", {}, False),
        ("ExternalSecret.external-secrets.io", {"target": {"template": {}}}, False),
        ("VerticalPodAutoscaler.autoscaling.k8s.io", {"updatePolicy": {"minReplicas": 1}}, False),
    ],
)
def test_owners_are_told_from_harmless_kinds(kind, spec, is_owner):
    assert bool(explain_ownership(custom(kind, spec))) == is_owner


def test_an_owner_is_unknown_until_one_of_the_printed_lines_accepts_it():
    kind = "HelmRelease.helm.toolkit.fluxcd.io"
    result = check("install", WEB, custom(kind, {}))
    assert (result.verdict, {*result.properties.values()}) == ("unknown", {"unknown"})
    annotation, entry = re.findall("`(.*?)`", result.message)
    assert check("install", WEB, custom(kind, {}, annotations=yaml.safe_load(annotation))).holds
    assert check("install", WEB, custom(kind, {}), **tomllib.loads(entry)).holds
    assert not check("install", WEB, custom(kind, {}, "other"), **tomllib.loads(entry)).holds
    assert check("install", custom(kind, {})).verdict == "unknown"
    assert check("install", WEB, custom("Certificate.cert-manager.io", {})).holds


def test_a_rollout_is_named_and_fixed_in_its_own_fields():
    result = check("rollout", STUCK + "  strategy: {canary: {}}\n", nodes=2, suggestions=True)
    assert "the rollout of Rollout web stops" in result.message
    patch = yaml.safe_load(next(each["patch"] for each in result.suggestions if each["patch"]))
    assert (patch["kind"], patch["spec"]["strategy"]["canary"]["maxUnavailable"]) == ("Rollout", 1)
    assert check("rollout", STUCK + yaml.safe_dump({"x": patch["spec"]}).removeprefix("x:\n"), nodes=2).holds


@pytest.mark.parametrize("strategy", ["{canary: {steps: [{setWeight: 20}]}}", "{blueGreen: {activeService: web}}"])
def test_what_a_description_cannot_express_is_unknown_only_where_it_matters(strategy):
    text = f"{STUCK}  strategy: {strategy}\n"
    assert [check(event, text, nodes=2).verdict for event in ("rollout", "install")] == ["unknown", "holds"]


@pytest.mark.parametrize(("least", "verdict"), [(1, "violated"), (2, "holds")])
def test_keda_scales_a_rollout(least, verdict):
    scaler = custom("ScaledObject.keda.sh", {"scaleTargetRef": {"kind": "Rollout", "name": "web"}, "minReplicaCount": least})
    assert check("drain", ROLLOUT.replace("replicas: 2", "replicas: 0"), BUDGET, scaler).verdict == verdict


@pytest.mark.parametrize(
    ("annotations", "least", "verdict"),
    [
        ({"paused-replicas": "1"}, 2, "violated"),
        ({"paused-replicas": "2", "paused": "true"}, 1, "holds"),
        ({"paused-replicas": "0"}, 2, "unknown"),
        ({"paused-replicas": "few"}, 2, "unknown"),
        ({"paused": "true"}, 2, "unknown"),
        ({"paused": "no"}, 2, "unknown"),
        ({"paused": "False"}, 2, "holds"),
        ({"paused": "0"}, 1, "violated"),
    ],
)
def test_keda_pauses_at_a_number_of_replicas(annotations, least, verdict):
    spec = {"scaleTargetRef": {"name": "web"}, "minReplicaCount": least}
    prefixed = {f"autoscaling.keda.sh/{name}": text for name, text in annotations.items()}
    assert check("drain", WEB, BUDGET, custom("ScaledObject.keda.sh", spec, annotations=prefixed)).verdict == verdict


def make_autoscaler(**spec):
    return b.namespaced("HorizontalPodAutoscaler", "web", **b.autoscaler("web", 2, 2)["spec"], **spec)


def make_scaled_object(*triggers, name="", **metadata):
    spec = {"scaleTargetRef": {"name": "web"}, "minReplicaCount": 2, "maxReplicaCount": 2, "triggers": [*triggers]}
    return custom("ScaledObject.keda.sh", spec | {"advanced": {"horizontalPodAutoscalerConfig": {"name": name}}}, **metadata)


UTILIZATION = {"type": "Utilization", "averageUtilization": 70}
AVERAGE = {"type": "AverageValue", "averageValue": "70"}
QUEUE = {"type": "rabbitmq", "metadata": {"value": "5"}}


@pytest.mark.parametrize(
    ("resource", "target", "container", "verdict"),
    [
        ("cpu", UTILIZATION, "", "holds"),
        ("memory", UTILIZATION, "", "violated"),
        ("memory", AVERAGE, "", "holds"),
        ("cpu", UTILIZATION, "main", "holds"),
        ("memory", UTILIZATION, "main", "violated"),
        ("cpu", AVERAGE, "other", "violated"),
    ],
)
def test_a_trigger_gets_the_verdict_of_its_metric(resource, target, container, verdict):
    source = {"name": resource, "target": target}
    metric = {"type": "Resource", "resource": source}
    if container:
        metric = {"type": "ContainerResource", "containerResource": source | {"container": container}}
    metadata = {"value": "70", "containerName": container}
    scalers = [
        make_autoscaler(metrics=[metric]),
        make_scaled_object(QUEUE, {"type": resource, "metricType": target["type"], "metadata": metadata}),
        make_scaled_object({"type": resource, "metadata": metadata | {"type": target["type"]}}),
    ]
    assert [check("install", b.workload("web", 2, cpu=1), scaler).verdict for scaler in scalers] == [verdict] * 3


@pytest.mark.parametrize("trigger", [{"metadata": {"value": "70"}}, {"metricType": "Utilization", "metadata": {"value": "70%"}}])
def test_a_trigger_that_keda_cannot_read_is_no_pass(trigger):
    assert check("install", WEB, make_scaled_object({"type": "cpu", **trigger})).verdict == "unknown"


@pytest.mark.parametrize(
    ("name", "transfer", "verdict"), [("web", "true", "holds"), ("", "true", "violated"), ("web", "false", "unknown")]
)
def test_keda_takes_over_the_autoscaler_that_it_names(name, transfer, verdict):
    scaler = make_scaled_object(QUEUE, name=name, annotations={"scaledobject.keda.sh/transfer-hpa-ownership": transfer})
    assert check("install", WEB, make_autoscaler(), scaler).verdict == verdict


@pytest.mark.parametrize(
    ("spec", "verdict"),
    [({"instances": 1}, "violated"), ({"instances": 1, "enablePDB": False}, "holds"), ({"instances": 2}, "unknown")],
)
def test_the_budget_of_a_postgres_cluster(spec, verdict):
    result = check("drain", custom("Cluster.postgresql.cnpg.io", spec, "db"))
    assert result.verdict == verdict
    if verdict == "violated":
        assert "Cluster db" in result.message
        assert "spec.enablePDB" in result.suggestions[-1]["what"]


def test_the_restart_of_a_single_instance_is_a_note_unless_the_user_wrote_the_budget():
    cluster = custom("Cluster.postgresql.cnpg.io", {"instances": 1}, "db")
    result = check("rollout", cluster)
    assert result.verdict == "holds"
    assert "budget_kept" not in result.properties
    assert "only stops evictions" in str(result.notes)
    assert check("rollout", cluster, strict=True).verdict == "violated"
    budget = custom("PodDisruptionBudget.policy", {"minAvailable": 1, "selector": {"matchLabels": {"cnpg.io/cluster": "db"}}})
    assert check("rollout", cluster, budget).message == "PodDisruptionBudget x requires 1 ready pod and has 0"


@pytest.mark.parametrize(("strength", "verdict"), [("required", "violated"), ("preferred", "holds")])
def test_the_anti_affinity_of_a_postgres_cluster(strength, verdict):
    cluster = custom("Cluster.postgresql.cnpg.io", {"instances": 3, "affinity": {"podAntiAffinityType": strength}})
    assert check("install", cluster, nodes=2).verdict == verdict


@pytest.mark.parametrize(("kind", "label"), [("Prometheus", "prometheus"), ("ThanosRuler", "thanos-ruler")])
def test_a_budget_selects_the_pods_of_prometheus_operator(kind, label):
    budget = BUDGET.replace("app: web", f"{label}: x")
    storage = {"volumeClaimTemplate": {"spec": {"storageClassName": "fast"}}}
    for replicas, verdict in (None, "violated"), (2, "holds"):
        owner = custom(f"{kind}.monitoring.coreos.com", {"replicas": replicas, "storage": storage})
        assert check("drain", owner, budget).verdict == verdict


def test_a_pooler_has_its_service():
    pooler = custom(
        "Pooler.postgresql.cnpg.io", {"cluster": {"name": "db"}, "instances": 2, "template": {"spec": {"containers": []}}}
    )
    assert check("upgrade", pooler).message == "Service x of Pooler x has no ready pod"


def test_a_dump_is_explored_through_what_the_controller_has_created():
    def dump(child):
        child["metadata"]["ownerReferences"] = [
            {"apiVersion": "example.com/v1", "kind": "Thing", "name": "x", "uid": "1", "controller": True}
        ]
        Path("a.yaml").write_text(yaml.safe_dump_all([child, custom("Thing.example.com", {"replicas": 2}, uid="1")]))
        return [each.ref.kind for each in read_inputs(["a.yaml"], Limits()).left_out]

    assert dump(yaml.safe_load(WEB)) == []
    assert dump(yaml.safe_load(WEB.replace("Deployment", "ReplicaSet"))) == ["Thing"]


def test_a_user_describes_a_kind():
    description = """
[[kinds]]
kind = "Cache.example.com"
like = "StatefulSet"
spec = { replicas = "spec.size", template.metadata.labels.app = "metadata.name" }
[[kinds]]
kind = "Cache.example.com"
like = "PodDisruptionBudget"
spec = { minAvailable = "spec.size / 2 + 1", selector.matchLabels.app = "metadata.name" }
"""
    Path("kubeproof.toml").write_text(description)
    for size, code in (2, 1), (3, 0), ("many", 3):
        Path("a.yaml").write_text(yaml.safe_dump(custom("Cache.example.com", {"size": size})))
        found, [result] = invoke("manifests a.yaml --event drain --nodes 4 --zones 1 --jobs 1 --no-suggestions")
        assert (found, code == 0 or "Cache x" in result["message"]) == (code, True)


def test_a_rollout_needs_its_images():
    result = check("install", ROLLOUT.replace("image:", "workingDir:"), nodes=2)
    assert result.verdict == "unknown"
    assert "has no image" in result.message
