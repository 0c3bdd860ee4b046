"""Names that lead nowhere: of objects, keys, ports and the targets of autoscalers."""

import pytest

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import (
    MOUNTS_CLAIM,
    SETTINGS,
    annotate,
    claim,
    decide,
    read_versions,
)
from tests.conformance.manifests.mechanisms import check
from tests.conformance.manifests.reading.test_changing import plain, service, web

NAMED = {
    "ServiceAccount": lambda name: web(pod={"serviceAccountName": name}),
    "ConfigMap": lambda name: web(envFrom=[{"configMapRef": {"name": name}}]),
    "Secret": lambda name: web(envFrom=[{"secretRef": {"name": name}}]),
    "PriorityClass": lambda name: web(pod={"priorityClassName": name}),
    "PersistentVolumeClaim": lambda name: web(pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}),
}
PROVIDED = {"PriorityClass": b.priority_class("data", 1), "PersistentVolumeClaim": claim(accessModes=["ReadWriteMany"])}
HTTP = [{"name": "http", "containerPort": 80}]


@pytest.mark.parametrize("kind", NAMED)
def test_the_evidence_decides_what_a_name_outside_the_input_means(kind):
    provided = PROVIDED.get(kind, plain(kind, name="data"))
    good, bad = map(NAMED[kind], ("data", "data2"))
    declared = annotate(bad, {"kubeproof.io/accept": "external: the platform has it"})
    assert decide([provided, bad], [provided, good], only_new=True).verdict == "violated"
    assert decide([provided, declared], [provided, good]).verdict == "holds"
    assert f"{kind} data2 may not exist" in decide([bad], [web()], only_new=True).details.warnings[0].what
    for inputs in (read_versions([bad]), read_versions([bad], [bad])):
        assert (inputs.risks, inputs.change.missing) == ((), ())
        assert f"{kind} data2" in " ".join(inputs.assumptions)
    misspelt = read_versions([provided, bad])
    assert misspelt.change.missing == ()
    assert [risk.effect.name for risk in misspelt.risks] == ["WARNING"]


@pytest.mark.parametrize(("key", "verdict"), [("mode", "holds"), ("other", "violated")])
def test_a_key_must_be_in_its_config_map(key, verdict):
    variable = {"name": "MODE", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": key}}}
    assert decide([SETTINGS, web(replicas=1, env=[variable])]).verdict == verdict


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({"readinessProbe": {"httpGet": {"port": "http"}}}, set()),
        ({"readinessProbe": {"httpGet": {"port": "web"}}}, {"pods_ready"}),
        ({"startupProbe": {"tcpSocket": {"port": "web"}}}, {"pods_ready"}),
        ({"livenessProbe": {"tcpSocket": {"port": "web"}}}, set()),
        ({"securityContext": {"runAsNonRoot": True, "runAsUser": 0}}, {"pods_placed"}),
    ],
)
def test_the_kubelet_needs_the_port_of_a_probe_and_a_permitted_user(container, expected):
    assert check([web(replicas=1, ports=HTTP, **container)], "install") == expected


@pytest.mark.parametrize(("port", "expected"), [("http", set()), ("web", {"ports_served"})])
def test_a_service_needs_its_named_port(port, expected):
    assert check([web(replicas=1, ports=HTTP), service(port)], "install") == expected


def scale(name="web", metric=None, **target):
    value = b.autoscaler(name, 1, 2)
    value["spec"]["scaleTargetRef"] |= target
    if metric:
        source = metric | {"target": {"type": "Utilization", "averageUtilization": 70}}
        of_container = {"type": "ContainerResource", "containerResource": source}
        value["spec"]["metrics"] = [of_container if "container" in metric else {"type": "Resource", "resource": source}]
    return value


def rename(value):
    return value | {"metadata": {"name": "other"}}


@pytest.mark.parametrize(
    ("objects", "cause"),
    [
        ([scale(metric={"name": "cpu"})], None),
        ([scale(), b.workload("other", 1), scale("other")], None),
        ([scale(), rename(scale())], "AmbiguousSelector"),
        ([scale(), rename(web()), scale("other")], "AmbiguousSelector"),
        ([scale(), plain("ScaledObject", "keda.sh/v1alpha1", spec={"scaleTargetRef": {"name": "web"}})], "AmbiguousSelector"),
        ([scale(metric={"name": "memory"})], "requests no memory"),
        ([scale(metric={"name": "cpu", "container": "app"})], "measures the container app"),
        ([scale(apiVersion="extensions/v1beta1")], "API group"),
        ([web(kind="DaemonSet"), scale(kind="DaemonSet")], "has no scale"),
    ],
)
def test_an_autoscaler_needs_pods_of_its_own_and_their_requests(objects, cause):
    assert check([web(), *objects], "install") == ({"autoscalers_active"} if cause else set())
    assert (cause or "") in decide([web(), *objects]).message


def test_a_change_must_keep_the_target_of_an_autoscaler():
    old = [web(), scale()]
    assert "the change removes Deployment web" in decide([rename(web()), scale()], old, only_new=True).message
    assert decide([web(), scale(kind="StatefulSet")], old, only_new=True).verdict == "violated"
    twice = [*old, rename(scale())]
    assert decide(twice, old, only_new=True).verdict == "violated"
    assert decide([web("2"), *twice[1:]], twice, only_new=True).verdict == "holds"


@pytest.mark.parametrize("keys", [["topology.kubernetes.io/region", b.ZONE], [b.HOST], ["openebs.io/nodename", b.ZONE], ["rack"]])
def test_invented_nodes_have_the_labels_of_volumes(keys):
    objects = []
    for name in "abcd":
        terms = [{"matchExpressions": [{"key": key, "operator": "In", "values": [name]} for key in keys]}]
        spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "storageClassName": "disks"}
        spec |= {"local": {"path": "/data"}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}
        pod = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}
        objects += [plain("PersistentVolume", name=name, spec=spec), claim(volumeName=name) | {"metadata": {"name": name}}]
        objects.append(b.workload(name, 1, pod=pod))
    assert decide(objects).verdict == "holds"


def test_an_invented_node_has_the_name_that_a_pod_requires():
    assert decide([web(replicas=1, pod={"nodeName": "edge"})]).verdict == "holds"


def test_the_secret_of_an_additional_workload_is_assumed_but_not_that_of_a_replacement():
    other = b.workload("other", 1)
    user = NAMED["Secret"]("token")
    synced = plain("SecretProviderClass", "secrets-store.csi.x-k8s.io/v1", spec={"secretObjects": [{"secretName": "token"}]})
    assert not read_versions([other, user], [other]).risks
    assert [risk.code for risk in read_versions([user], [other]).risks] == ["absent", "removed"]
    assert [risk.code for risk in read_versions([user, synced], [other]).risks] == ["removed"]


@pytest.mark.parametrize(("name", "verdict"), [("disks", "violated"), ("nfs-client", "holds")])
def test_a_missing_class_attaches_its_volumes_unless_it_is_named_after_a_file_server(name, verdict):
    assert decide([web(replicas=1, pod=MOUNTS_CLAIM), claim(storageClassName=name)], event="rollout").verdict == verdict


@pytest.mark.parametrize(
    ("kind", "spec", "is_lacking"),
    [
        ("SealedSecret", {"encryptedData": {"b": "x"}}, True),
        ("SealedSecret", {"encryptedData": {"a": "x"}}, False),
        ("ExternalSecret", {"data": [{"secretKey": "b"}]}, True),
        ("ExternalSecret", {"data": [{"secretKey": "a"}]}, False),
        ("ExternalSecret", {"data": [{"secretKey": "b"}], "dataFrom": [{}]}, False),
        ("ExternalSecret", {"data": [{"secretKey": "a"}], "target": {"template": {"data": {"b": ""}}}}, True),
    ],
)
def test_a_secret_that_a_controller_makes_has_only_the_listed_keys(kind, spec, is_lacking):
    user = web(env=[{"name": "A", "valueFrom": {"secretKeyRef": {"name": "thing", "key": "a"}}}])
    for old in (), [web()]:
        assert bool(read_versions([user, plain(kind, "example.com/v1", spec=spec)], old).change.missing) == is_lacking
