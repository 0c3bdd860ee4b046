"""Pods: problems of new ones, and permitted changes."""

from copy import deepcopy

import pytest

from tests.impl.apiserver.client import Client, causes, rejections

TEMPLATES, PODS = "/api/v1/namespaces/default/podtemplates", "/api/v1/namespaces/default/pods"
MAIN = {"name": "a", "image": "a:1"}
AFFINITY = "requiredDuringSchedulingIgnoredDuringExecution"


def problems(**spec):
    """Problems of a template, in which pods have their rules without needing a service account."""
    return rejections(TEMPLATES, {"template": {"spec": {"containers": [MAIN]} | spec}}).replace("template.spec.", "")


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"name": "", "image": ""}, "image Required, name Required"),
        (
            {"ports": [{"containerPort": 0}, {"containerPort": 70000}]},
            "ports[0].containerPort Required, ports[1].containerPort Invalid",
        ),
        ({"envFrom": [{}]}, "envFrom Invalid"),
        ({"env": [{"name": "A", "valueFrom": {}}]}, "env[0].valueFrom Invalid"),
        (
            {"env": [{"name": "A", "valueFrom": {"fileKeyRef": {"key": "k", "path": "../p"}}}]},
            "env[0].valueFrom.fileKeyRef.path Invalid, env[0].valueFrom.fileKeyRef.volumeName Required",
        ),
        ({"resources": {"requests": {"cpu": "2"}, "limits": {"cpu": "1"}}}, "resources.requests Invalid"),
        ({"resources": {"limits": {"hugepages-2Mi": "3Mi", "cpu": "1"}}}, "resources.limits[hugepages-2Mi] Invalid"),
        ({"resources": {"claims": [{"name": "x"}, {}]}}, "resources.claims[0] NotFound, resources.claims[1] Required"),
        (
            {"restartPolicyRules": [{"action": "X"}]},
            "restartPolicy Required, restartPolicyRules[0].action NotSupported, restartPolicyRules[0].exitCodes Required",
        ),
        ({"volumeMounts": [{"name": "v", "mountPath": "/"}]}, "volumeMounts[0].name NotFound"),
        ({"lifecycle": {"preStop": {"sleep": {"seconds": 60}}}}, "lifecycle.preStop.sleep Invalid"),
        ({"livenessProbe": {"exec": {}}}, "livenessProbe.exec.command Required"),
        (
            {"securityContext": {"windowsOptions": {"runAsUserName": "a\\b\\c"}}},
            "securityContext.windowsOptions.runAsUserName Invalid",
        ),
    ],
)
def test_containers(fields, expected):
    assert problems(containers=[MAIN | fields]).replace("containers[0].", "") == expected


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"containers": []}, "containers Required"),
        (
            {"containers": [{"image": "a"}] * 2},
            "containers[0].name Required, containers[1].name Duplicate, containers[1].name Required",
        ),
        ({"initContainers": [MAIN]}, "initContainers[0].name Duplicate"),
        ({"ephemeralContainers": [{"name": "e", "image": "e"}]}, "ephemeralContainers Forbidden"),
        ({"overhead": {"x": "1"}}, "overhead.limits[x] Invalid"),
        ({"resources": {"limits": {"ephemeral-storage": "1"}}}, "resources.limits[ephemeral-storage] NotSupported"),
        ({"tolerations": [{"operator": "Equal"}]}, "tolerations[0].operator Invalid"),
        ({"dnsPolicy": "None"}, "dnsConfig Required"),
        ({"hostUsers": False, "hostNetwork": True}, "hostNetwork Forbidden"),
        ({"os": {"name": "windows"}, "hostPID": True}, "hostPID Forbidden"),
        ({"securityContext": {"windowsOptions": {"hostProcess": True}}}, "hostNetwork Invalid"),
        (
            {"topologySpreadConstraints": [{"maxSkew": 0, "topologyKey": "z", "whenUnsatisfiable": "X"}]},
            "topologySpreadConstraints[0].maxSkew Invalid, topologySpreadConstraints[0].whenUnsatisfiable NotSupported",
        ),
    ],
)
def test_specifications(spec, expected):
    assert problems(**spec) == expected


@pytest.fixture
def client():
    client = Client()
    client.create("default", "/api/v1/namespaces/default/serviceaccounts")
    return client


def test_selectors_get_the_labels_that_they_name(client):
    term = {"topologyKey": "zone", "labelSelector": {}, "matchLabelKeys": ["app"], "mismatchLabelKeys": ["team", "none"]}
    spec = {"containers": [MAIN], "affinity": {"podAffinity": {AFFINITY: [term]}}}
    pod = client.create("p", PODS, metadata={"labels": {"app": "web", "team": "red"}}, spec=spec)
    assert pod["spec"]["affinity"]["podAffinity"][AFFINITY][0]["labelSelector"]["matchExpressions"] == [
        {"key": "app", "operator": "In", "values": ["web"]},
        {"key": "team", "operator": "NotIn", "values": ["red"]},
    ]


def test_a_pod_with_limits_requests_what_its_containers_do(client):
    container = MAIN | {"resources": {"requests": {"cpu": "500m"}}}
    pod = client.create("p", PODS, spec={"containers": [container], "resources": {"limits": {"cpu": "2", "memory": "1Gi"}}})
    assert pod["spec"]["resources"]["requests"] == {"cpu": "500m", "memory": "1Gi"}


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({"controller.kubernetes.io/pod-deletion-cost": "-5"}, set()),
        (
            {"controller.kubernetes.io/pod-deletion-cost": "x"},
            {("metadata.annotations[controller.kubernetes.io/pod-deletion-cost]", "FieldValueInvalid")},
        ),
        ({"kubernetes.io/config.mirror": "x"}, {("metadata.annotations[kubernetes.io/config.mirror]", "FieldValueInvalid")}),
    ],
)
def test_annotations(client, annotations, expected):
    value = {"metadata": {"name": "p", "annotations": annotations}, "spec": {"containers": [MAIN]}}
    code, answer = client.send("POST", PODS, value)
    assert code == 201 if not expected else causes(answer) == expected


@pytest.mark.parametrize(
    ("subresource", "change", "expected"),
    [
        ("", lambda spec: spec["containers"][0].update(image="a:2"), set()),
        ("", lambda spec: spec["containers"][0].update(command=["x"]), {("spec", "FieldValueForbidden")}),
        ("", lambda spec: spec["containers"].append(MAIN | {"name": "b"}), {("spec.containers", "FieldValueForbidden")}),
        ("", lambda spec: spec.update(tolerations=[]), {("spec.tolerations", "FieldValueForbidden")}),
        ("", lambda spec: spec.update(activeDeadlineSeconds=90), set()),
        ("", lambda spec: spec.update(activeDeadlineSeconds=110), {("spec.activeDeadlineSeconds", "FieldValueInvalid")}),
        ("/resize", lambda spec: spec["containers"][0].update(resources={"requests": {"cpu": "2"}}), set()),
        (
            "/resize",
            lambda spec: spec["containers"][0].pop("resources"),
            {("spec", "FieldValueInvalid"), ("spec.containers[0].resources.requests", "FieldValueForbidden")},
        ),
        ("/resize", lambda spec: spec["containers"][0].update(name="b"), {("spec.containers[0].name", "FieldValueForbidden")}),
        ("/ephemeralcontainers", lambda spec: spec.update(ephemeralContainers=[{"name": "e", "image": "e"}]), set()),
    ],
)
def test_changes(client, subresource, change, expected):
    container = MAIN | {"resources": {"requests": {"cpu": "1"}}}
    spec = {"containers": [container], "activeDeadlineSeconds": 100, "tolerations": [{"key": "a", "operator": "Exists"}]}
    pod = deepcopy(client.create("p", PODS, spec=spec))
    change(pod["spec"])
    code, answer = client.send("PUT", f"{PODS}/p{subresource}", pod)
    assert code == 200 if not expected else causes(answer) == expected


@pytest.mark.parametrize(
    ("policy", "code", "may_restart"), [("Always", 0, True), ("OnFailure", 1, True), ("OnFailure", 0, False), ("Never", 1, False)]
)
def test_containers_that_have_ended_for_good_stay_so(client, policy, code, may_restart):
    client.create("p", PODS, spec={"containers": [MAIN], "restartPolicy": policy})
    ended = {"name": "a", "state": {"terminated": {"exitCode": code}}}
    client.patch(f"{PODS}/p/status", {"status": {"containerStatuses": [ended]}})
    running = {"status": {"containerStatuses": [{"name": "a", "state": {"running": {}}}]}}
    pod = client.get(f"{PODS}/p")
    assert client.send("PUT", f"{PODS}/p/status", pod | {"status": pod["status"] | running["status"]})[0] == (
        200 if may_restart else 422
    )


def test_an_account_with_a_strange_name_does_not_exist(client):
    value = {"metadata": {"name": "p"}, "spec": {"containers": [MAIN], "serviceAccountName": "../default"}}
    assert client.send("POST", PODS, value)[0] == 403


def test_an_update_without_service_account_has_no_tokens():
    client = Client()
    client.create("default", "/api/v1/namespaces/default/serviceaccounts")
    pod = client.create("p", PODS, spec={"containers": [MAIN]})
    for name in ("serviceAccountName", "serviceAccount"):
        del pod["spec"][name]
    code, answer = client.send("PUT", f"{PODS}/p", pod)
    token = "spec.volumes[0].projected.sources[0].serviceAccountToken"
    assert (code, causes(answer)) == (422, {("spec", "FieldValueForbidden"), (token, "FieldValueForbidden")})
