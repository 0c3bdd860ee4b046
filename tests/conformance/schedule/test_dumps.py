"""`kubeproof schedule` on objects as an API server returns them: each counts, or is named in the result."""

import json

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.schedule.placement import place
from tests.conformance.schedule.test_schedule import listed, node, pod
from tests.recorded import TESTDATA

FIELD = TESTDATA / "field" / "schedule"
NOW = "2026-01-01T00:00:00Z"


def new(kind, name, api_version="v1", metadata=None, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields}


def saved(value):
    return value | {"metadata": value["metadata"] | {"uid": "1", "resourceVersion": "7", "creationTimestamp": NOW}}


def workload(kind="Deployment", spec=None, **fields):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spec or pod("web")["spec"]}
    return new(kind, "web", "apps/v1", spec={"selector": {"matchLabels": {"app": "web"}}, "template": template, **fields})


@pytest.fixture
def placed(tmp_path):
    """Place a manifest on a node with 2 CPUs, one of which a pod has."""

    def placed(cluster, *manifest):
        (tmp_path / "cluster").write_text(json.dumps(listed(node("only"), pod("old", nodeName="only"), *cluster)))
        (tmp_path / "manifest").write_text(json.dumps(manifest))
        return place([str(tmp_path / "cluster")], str(tmp_path / "manifest"), None, Limits())

    return placed


PLAIN = {"containers": [{"name": "main", "image": "web"}]}
LIMITS = new("LimitRange", "limits", spec={"limits": [{"type": "Container", "defaultRequest": {"cpu": "2"}}]})
SANDBOX = new("RuntimeClass", "sandbox", "node.k8s.io/v1", handler="runsc", overhead={"podFixed": {"cpu": "1"}})
URGENT = new("PriorityClass", "urgent", "scheduling.k8s.io/v1", value=5)


@pytest.mark.parametrize("is_in_manifest", [False, True])
@pytest.mark.parametrize("form", [saved, dict])
@pytest.mark.parametrize(
    ("given", "manifest", "message"),
    [
        (LIMITS, workload(spec=PLAIN), "Insufficient cpu"),
        (LIMITS | {"metadata": {"name": "limits", "namespace": "other"}}, workload(spec=PLAIN), "goes to only"),
        (SANDBOX, pod("web", runtimeClassName="sandbox"), "Insufficient cpu"),
        (SANDBOX | {"metadata": {"name": "sandbox", "namespace": "x"}}, pod("web", runtimeClassName="sandbox"), "Insufficient"),
        (URGENT, pod("web", "2", priorityClassName="urgent"), "The scheduler evicts default/old"),
        (URGENT | {"globalDefault": True}, pod("web", "2"), "The scheduler evicts default/old"),
        (new("Namespace", "shop"), pod("web") | {"metadata": {"name": "web", "namespace": "shop"}}, "shop/web goes to only"),
    ],
)
def test_admission_reads_saved_objects(placed, is_in_manifest, form, given, manifest, message):
    result = placed([], form(given), manifest) if is_in_manifest else placed([form(given)], manifest)
    assert message in result.message
    assert result.verdict is (Verdict.HOLDS if "goes to" in message else Verdict.VIOLATED)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (new("Namespace", "default", metadata={"deletionTimestamp": NOW}), "because it is being terminated"),
        (new("ResourceQuota", "few", status={"hard": {"pods": "1"}, "used": {"pods": "1"}}), "exceeded quota: few"),
        (URGENT | {"apiVersion": "v1"}, "cluster:1: PriorityClass urgent: apiVersion: expected scheduling.k8s.io/v1, got 'v1'"),
        (listed() | {"metadata": {"continue": "more"}}, "metadata.continue: expected a whole list"),
        (LIMITS | {"metadata": {"name": ".."}}, "LimitRange ..: metadata: expected a valid name"),
    ],
)
def test_what_cannot_be_placed_is_invalid(placed, given, message):
    with pytest.raises(InvalidInput, match=message):
        placed([saved(given)], pod("web"))


def test_objects_need_no_fields_that_only_a_server_sets(placed):
    default = {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    storage = new(
        "StorageClass", "usual", "storage.k8s.io/v1", default, provisioner="x", volumeBindingMode="WaitForFirstConsumer"
    )
    quota = new("ResourceQuota", "many", status={"hard": {"pods": "9"}, "used": {"pods": "1"}})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    manifest = workload("StatefulSet", volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": spec}])
    assert placed([storage, quota], manifest).verdict is Verdict.HOLDS


def test_no_pod_hides_another(placed):
    unnamed = pod("", "500m", nodeName="only") | {"metadata": {"generateName": "job-"}}
    assert placed([unnamed], pod("web", "500m")).verdict is Verdict.HOLDS
    assert placed([unnamed, unnamed], pod("web", "500m")).verdict is Verdict.VIOLATED
    assert placed([pod("web", nodeName="only")], workload()).verdict is Verdict.VIOLATED


def test_a_claim_that_exists_keeps_its_volume(placed):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = new("PersistentVolumeClaim", "data", spec=spec)
    completed = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    bound = new("PersistentVolumeClaim", "data", metadata=completed, spec=spec | {"volumeName": "disk"})
    user = pod("web", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    assert placed([saved(bound), saved(new("PersistentVolume", "disk", spec={}))], claim, user).verdict is Verdict.HOLDS
    assert placed([], claim, user).verdict is Verdict.VIOLATED


def test_what_is_not_considered_is_named(placed):
    hook = new("MutatingWebhookConfiguration", "mesh", "admissionregistration.k8s.io/v1")
    custom = new("Node", "only", "longhorn.io/v1beta2")
    result = placed([hook, custom, custom], workload())
    assert result.message == (
        "default/web goes to only (ignored: 1 MutatingWebhookConfiguration.admissionregistration.k8s.io, 2 Node.longhorn.io)"
    )
    assert result.details["ignored"]["Node.longhorn.io"] == 2


def test_all_replicas_must_fit(placed):
    small = pod("web", "300m")["spec"]
    assert placed([], workload(spec=small, replicas=3)).verdict is Verdict.HOLDS
    result = placed([], workload(spec=small, replicas=4))
    assert (result.verdict, result.message.endswith("(3 of 4 new replicas were placed)")) == (Verdict.VIOLATED, True)


def running(kind, owner, name, spec, **labels):
    """A ready pod of a workload, on the only node."""
    reference = {"apiVersion": "apps/v1", "kind": kind, "name": owner, "uid": owner, "controller": True}
    metadata = {"labels": {"app": "web", **labels}, "ownerReferences": [reference]}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": NOW}]}
    return saved(new("Pod", name, metadata=metadata, spec=spec | {"nodeName": "only"}, status=status))


@pytest.mark.parametrize(
    ("strategy", "verdict"),
    [
        ({}, "violated"),
        ({"type": "Recreate"}, "holds"),
        ({"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}, "holds"),
        ({"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}, "holds"),
    ],
)
def test_a_new_version_needs_capacity_beside_the_old(placed, strategy, verdict):
    spec = pod("web")["spec"]
    earlier = running("ReplicaSet", "web-abc", "web-abc-1", spec, **{"pod-template-hash": "abc"})
    assert (
        placed([earlier], workload(strategy=strategy, minReadySeconds=5000, progressDeadlineSeconds=6000)).verdict.value
        == verdict
    )


def test_a_workload_that_does_not_change_needs_no_pod(placed):
    earlier = running("ReplicaSet", "web-abc", "web-abc-1", pod("web")["spec"], **{"pod-template-hash": "abc"})
    result = placed([saved(workload()), earlier], workload())
    assert (result.verdict, result.message) == (Verdict.HOLDS, "Deployment web: no new pod is created")
    assert placed([saved(workload()), earlier], workload(replicas=2)).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("kind", "name"), [("StatefulSet", "web-0"), ("DaemonSet", "web-x")])
@pytest.mark.parametrize(("cpu", "verdict"), [("900m", "holds"), ("1100m", "violated")])
def test_a_pod_that_is_replaced_frees_its_capacity(placed, kind, name, cpu, verdict):
    labels = {"controller-revision-hash": "abc", "pod-template-generation": "1"}
    result = placed([running(kind, "web", name, pod("web")["spec"], **labels)], workload(kind, pod("web", cpu)["spec"]))
    assert (result.verdict.value, len(result.details["pods"])) == (verdict, 1)


def test_workloads_of_one_file_share_the_nodes(placed):
    result = placed([], workload(spec=pod("web", "600m")["spec"]), pod("other", "600m"))
    assert result.verdict is Verdict.VIOLATED
    assert [each["node"] for each in result.details["pods"]] == ["only", None]
    assert placed([], workload(spec=pod("web", "400m")["spec"]), pod("other", "600m")).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("replicas", "verdict"), [(2, "holds"), (3, "violated")])
def test_a_quota_counts_every_replica(placed, replicas, verdict):
    quota = new("ResourceQuota", "few", spec={"hard": {"pods": "3"}})
    result = placed([saved(quota)], workload(spec=PLAIN, replicas=replicas))
    assert (result.verdict.value, "exceeded quota: few" in result.message) == (verdict, verdict == "violated")


@pytest.mark.parametrize(("replicas", "verdict"), [(1, "holds"), (2, "violated")])
@pytest.mark.parametrize("mode", ["Immediate", "WaitForFirstConsumer"])
def test_each_replica_takes_a_volume(placed, mode, replicas, verdict):
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "local"}
    local = new("StorageClass", "local", "storage.k8s.io/v1", provisioner="kubernetes.io/no-provisioner", volumeBindingMode=mode)
    disk = new("PersistentVolume", "disk", spec=spec | {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/disk"}})
    claims = [{"metadata": {"name": "data"}, "spec": spec | {"resources": {"requests": {"storage": "1Gi"}}}}]
    result = placed([local, saved(disk)], workload("StatefulSet", PLAIN, replicas=replicas, volumeClaimTemplates=claims))
    assert result.verdict.value == verdict, result.message


def test_an_autoscaler_sets_the_replicas(placed):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 3}
    assert (
        "1 of 2 new replicas"
        in placed([], workload(), new("HorizontalPodAutoscaler", "web", "autoscaling/v1", spec=spec)).message
    )


def test_endless_replicas_end_with_the_capacity(placed):
    assert "(1 of 2000000000 new replicas were placed)" in placed([], workload(replicas=2_000_000_000)).message


def test_a_misplaced_field_is_no_pod_without_requests(placed):
    with pytest.raises(InvalidInput, match=r"spec.resources.request: unknown field, did you mean requests"):
        placed([], workload(spec=PLAIN | {"resources": {"request": {"cpu": "9"}}}))


@pytest.mark.parametrize(
    ("mode", "replicas", "verdict"),
    [
        (None, 1, "violated"),
        ("Immediate", 1, "unknown"),
        ("WaitForFirstConsumer", 1, "holds"),
        ("WaitForFirstConsumer", 2, "holds"),
    ],
)
def test_claim_templates(placed, mode, replicas, verdict):
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "1Gi"}}}
    classes = [new("StorageClass", "fast", "storage.k8s.io/v1", provisioner="example.com/disk", volumeBindingMode=mode)]
    template = {"containers": [{"name": "main", "image": "web", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}
    claims = [{"metadata": {"name": "data"}, "spec": spec}]
    result = placed(classes if mode else [], workload("StatefulSet", template, replicas=replicas, volumeClaimTemplates=claims))
    assert result.verdict.value == verdict, result.message


@pytest.mark.parametrize("name", ["data", "unbound immediate PersistentVolumeClaims"])
def test_a_missing_claim_awaits_no_provisioner_whatever_the_message_quotes(placed, name):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
    assert placed([], pod("web", volumes=volumes)).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("name", "fits"),
    [
        *[(name, True) for name in ("own-namespace", "priority", "claim-static", "claim-default-class", "stateful-fits")],
        *[(name, False) for name in ("stateful-other-zone", "daemonset-port", "chart")],
        *[
            (name, False)
            for name in ("limit-range", "runtime", "stateful-no-class", "replicas-apart", "replicas-large", "rolling")
        ],
    ],
)
def test_the_real_scheduler_agrees(name, fits):
    result = place([str(FIELD / "cluster.json.gz")], str(FIELD / f"{name}.yaml"), None, Limits())
    assert result.verdict is (Verdict.HOLDS if fits else Verdict.VIOLATED)


FAST = new("StorageClass", "fast", "storage.k8s.io/v1", provisioner="example.com/disk")
WANTED = {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "1Gi"}}}


@pytest.mark.parametrize(
    ("cluster", "manifest", "outcome", "advice"),
    [
        (
            [URGENT],
            pod("web", "2", priorityClassName="urgent"),
            "pod default/web fits only by evicting ",
            "fix:  lower the pod's requests",
        ),
        (
            [saved(new("ResourceQuota", "few", spec={"hard": {"pods": "2"}}))],
            workload(spec=PLAIN, replicas=2),
            "the API server rejects a pod of Deployment web",
            "fix:  change Deployment web, or the object for which the API server rejects its pod",
        ),
        (
            [FAST, new("PersistentVolumeClaim", "data", spec=WANTED)],
            pod("web", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]),
            "the provisioner chooses the zone of a new volume",
            "fix:  save the cluster again once the claim is Bound",
        ),
    ],
    ids=["eviction", "quota", "unbound claim"],
)
def test_the_advice_fits_the_obstacle(placed, cluster, manifest, outcome, advice):
    text = format_plain_text([present(placed(cluster, manifest))])
    assert outcome in text
    assert advice in text
