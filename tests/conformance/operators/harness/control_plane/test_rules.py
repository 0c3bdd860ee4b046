"""The rules of Kubernetes check each test. They blame neither the operator for what it does to built-in workloads, nor these."""

import json
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.preparation import prepare
from kubeproof.conformance.operators.harness.control_plane.server import Origin
from kubeproof.conformance.operators.harness.record import OPERATOR
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import named
from kubeproof.impl.client.requests import create, merge
from kubeproof.impl.controllers.rollout import Rollout
from tests.conformance.operators.harness import widgets

CORE, APPS, BATCH = (f"/{group}/v1/namespaces/default" for group in ("api", "apis/apps", "apis/batch"))
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
KINDS = {"pods": CORE, "persistentvolumeclaims": CORE, "services": CORE, "jobs.batch": BATCH}
KINDS |= {f"{kind}.apps": APPS for kind in ("deployments", "replicasets", "statefulsets", "daemonsets", "controllerrevisions")}


def pod(app, image="nginx", **spec):
    container = {"name": "app", "image": image, "resources": {"requests": {"cpu": "300m"}}}
    return {"metadata": {"labels": {"app": app}}, "spec": {"containers": [container], **spec}}


def workload(app, **spec):
    return {"metadata": {"name": app}, "spec": {"selector": {"matchLabels": {"app": app}}, "template": pod(app), **spec}}


def creations():
    claims = [{"metadata": {"name": "data"}, "spec": CLAIM}]
    job = {"template": pod("job", restartPolicy="Never"), "parallelism": 2, "completions": 3}
    balancer = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}
    return [
        create(f"{APPS}/deployments", workload("web", replicas=3)),
        create(f"{APPS}/deployments", workload("once", replicas=2, strategy={"type": "Recreate"})),
        create(f"{APPS}/replicasets", workload("own", replicas=2)),
        create(f"{APPS}/statefulsets", workload("db", replicas=2, serviceName="db", volumeClaimTemplates=claims)),
        create(f"{APPS}/daemonsets", workload("agent")),
        create(f"{BATCH}/jobs", {"metadata": {"name": "job"}, "spec": job}),
        create(f"{CORE}/services", {"metadata": {"name": "web"}, "spec": balancer}),
        create(f"{CORE}/persistentvolumeclaims", {"metadata": {"name": "data-db-2"}, "spec": CLAIM}),
    ]


def meddle(cluster: Cluster, random: Random) -> Request:
    """Return a write to a pod, a ReplicaSet, a claim or a workload, whoever controls it."""
    key = random.choice([key for key in sorted(cluster.objects) if key.resource in KINDS and key.namespace == "default"])
    path, value = f"{KINDS[key.resource]}/{key.resource.partition('.')[0]}/{key.name}", cluster.objects[key]
    app = random.choice(["web", "own", "db", "agent", "other"])
    stray, sibling = pod(app, nodeName=random.choice(["", "node-1"])), pod(app)
    stray["metadata"]["generateName"] = "stray-"
    sibling["metadata"] = {field: value["metadata"].get(field) for field in ("labels", "ownerReferences")} | {
        "generateName": "s-"
    }
    return random.choice(
        [
            random.choice(creations()),
            create(f"{CORE}/pods", stray),
            create(f"{CORE}/pods", sibling),
            merge(path, {"spec": {"replicas": random.randrange(5)}}),
            merge(path, {"spec": {"template": {"metadata": {"annotations": {"restart": str(random.randrange(3))}}}}}),
            merge(path, {"metadata": {"labels": {"app": app}}}),
            merge(path, {"metadata": {"ownerReferences": None}}),
            Request("DELETE", path, {"propagationPolicy": random.choice(["Background", "Foreground", "Orphan"])}),
            Request("DELETE", path, {"gracePeriodSeconds": "0"}),
        ]
    )


@pytest.fixture(scope="module")
def snapshot():
    return prepare(widgets.operator()).snapshot


def meddled(snapshot, seed: int, rounds: int = 12) -> Cluster:
    """The operator writes between any two requests of the components, with the user agent of a built-in controller."""
    cluster, random = Cluster(widgets.operator(), snapshot, "", ("forward", "reverse")[seed % 2], seed), Random(seed)

    def send(request):
        cluster.start_request(named(request, "kube-controller-manager/replicaset-controller"), Origin(OPERATOR, "patch"))

    cluster.converge()
    for request in creations():
        send(request)
    for step in range(1, rounds):
        cluster.start_step(step)
        while True:
            for _ in cluster.components.sync():
                if random.random() < 0.02:
                    send(meddle(cluster, random))
            cluster.note_settled()
            if not cluster.jump():
                break
        send(meddle(cluster, random))
    return cluster


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_an_operator_that_writes_what_controllers_own_raises_no_alarm(snapshot, seed):
    cluster = meddled(snapshot, seed)
    assert cluster.rules.findings == []
    assert {
        "replicas_not_exceeded",
        "surge_is_kept",
        "ordinals_start_in_order",
        "capacity_is_kept",
    } <= cluster.rules.monitor.checked


def test_a_load_balancer_that_the_operator_leaks_is_found(snapshot):
    cluster = meddled(snapshot, 0, rounds=0)
    cluster.converge()
    cluster.start_request(merge(f"{CORE}/services/web", {"metadata": {"finalizers": None}}), Origin(OPERATOR, "patch"))
    sentence = next(finding.message for finding in cluster.rules.findings if finding.property == "balancers_have_a_service")
    assert sentence.startswith("operator updates Service default/web: ")


def test_a_revision_that_the_operator_has_taken_away_is_still_used(snapshot):
    cluster = meddled(snapshot, 0, rounds=0)
    cluster.converge()
    (revision,) = (key.name for key in cluster.objects if key.resource.startswith("controllerrev") and key.name.startswith("db"))
    foreign = {"metadata": {"ownerReferences": None, "labels": {"app": "other"}}}
    cluster.start_request(merge(f"{APPS}/controllerrevisions/{revision}", foreign), Origin(OPERATOR, "patch"))
    cluster.converge()
    cluster.start_request(Request("DELETE", f"{CORE}/pods/db-1"), Origin(OPERATOR, "delete"))
    cluster.converge()
    assert cluster.rules.findings == []


@pytest.mark.parametrize("is_planted", [False, True])
@pytest.mark.usefixtures("one_order")
def test_a_campaign_reports_the_rules(tmp_path, monkeypatch, is_planted):
    if is_planted:
        monkeypatch.setattr(Rollout, "max_surge", 3)  # the workers are forked
    web = {"apiVersion": "apps/v1", "kind": "Deployment"} | workload("web", replicas=2)
    steps = [{"create": widgets.CREATE.value}, {"patch": web | {"spec": {"template": pod("web", "nginx:2")}}}]
    (tmp_path / "plan.yaml").write_text(json.dumps({"setup": [widgets.DEFINITION, web], "nodes": 1, "steps": steps}))
    result = kubeproof.operator(tmp_path / "plan.yaml", widgets.COMMAND, only="^kill-after 1.*a-1 #1$", patience_s=0.5)
    verdict = "violated" if is_planted else "holds"
    assert (result.verdict, result.properties["surge_is_kept"]) == (verdict, verdict), result
    if is_planted:
        assert "surge_is_kept is violated in step 2: deployment-controller creates ReplicaSet default/web-" in result.message
        assert "Deployment default/web: expected at most 3" in result.message


def test_an_attached_disk_does_not_keep_the_clock_jumping(snapshot):
    cluster = Cluster(widgets.operator(), snapshot, "", "forward", 0)
    cluster.converge()
    cluster.start_step(1)
    start = cluster.now
    database = workload("db", serviceName="db", volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}])
    cluster.start_request(create(f"{APPS}/statefulsets", database), Origin(OPERATOR, "create"))
    cluster.converge()
    assert any(value["status"].get("volumesAttached") for key, value in cluster.objects.items() if key.resource == "nodes")
    assert cluster.now - start < 30
