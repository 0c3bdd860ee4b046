"""Runtime classes, API services, flow control, CSI objects, devices and ranges of services."""

from typing import Any

import pytest

from tests.impl.apiserver.client import MERGE, Client, causes, rejections

RUNTIMES = "/apis/node.k8s.io/v1/runtimeclasses"
SERVICES = "/apis/apiregistration.k8s.io/v1/apiservices"
FLOWS, LEVELS = (f"/apis/flowcontrol.apiserver.k8s.io/v1/{name}" for name in ("flowschemas", "prioritylevelconfigurations"))
NODES, ATTACHMENTS = (f"/apis/storage.k8s.io/v1/{name}" for name in ("csinodes", "volumeattachments"))
CLAIMS = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
RANGES = "/apis/networking.k8s.io/v1/servicecidrs"
FLOW = {"priorityLevelConfiguration": {"name": "a"}}
RULE = {"subjects": [{"kind": "User", "user": {"name": "a"}}]}
DRIVER = {"name": "a", "nodeID": "n"}
REQUEST = {"name": "r", "exactly": {"deviceClassName": "gpu"}}


def queued(**queuing: int) -> dict[str, Any]:
    return {"type": "Limited", "limited": {"limitResponse": {"type": "Queue", "queuing": queuing}}}


@pytest.mark.parametrize(
    ("path", "spec", "expected"),
    [
        (SERVICES, {"group": "b", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}, "metadata.name Invalid"),
        (FLOWS, FLOW | {"matchingPrecedence": 1}, "spec.matchingPrecedence Invalid"),
        (FLOWS, FLOW | {"rules": [RULE]}, "spec.rules[0] Required"),
        (FLOWS, FLOW | {"rules": [RULE | {"nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["/a/*", "/"]}]}]}, ""),
        (
            FLOWS,
            FLOW | {"rules": [RULE | {"nonResourceRules": [{"verbs": ["*", "get"], "nonResourceURLs": ["/a*"]}]}]},
            "spec.rules[0].nonResourceRules[0].nonResourceURLs[0] Invalid, spec.rules[0].nonResourceRules[0].verbs Invalid",
        ),
        (LEVELS, {"type": "Exempt"}, "spec.type Invalid"),
        (LEVELS, queued(queues=4), "spec.limited.limitResponse.queuing.handSize Invalid"),
        (NODES, {"drivers": [DRIVER, DRIVER]}, "spec.drivers[1].name Duplicate"),
        (ATTACHMENTS, {"attacher": "a", "nodeName": "n"}, "spec.source Required"),
        (CLAIMS, {"devices": {"requests": [{"name": "r"}]}}, "spec.devices.requests[0] Required"),
        (
            CLAIMS,
            {"devices": {"requests": [REQUEST], "constraints": [{"requests": ["s"], "matchAttribute": "a.com/b"}]}},
            "spec.devices.constraints[0].requests[0] Invalid",
        ),
        (RANGES, {"cidrs": ["10.1.0.0/24", "10.2.0.0/24"]}, "spec.cidrs Invalid"),
    ],
)
def test_refused(path: str, spec: dict[str, Any], expected: str) -> None:
    assert rejections(path, {"spec": spec}) == expected


def test_defaults() -> None:
    client = Client()
    assert client.create("a", FLOWS, spec=FLOW)["spec"]["matchingPrecedence"] == 1000
    limited = client.create("a", LEVELS, spec=queued())["spec"]["limited"]
    assert limited["nominalConcurrencyShares"] == 30
    assert limited["limitResponse"]["queuing"] == {"handSize": 8, "queues": 64, "queueLengthLimit": 50}
    [request] = client.create("a", CLAIMS, spec={"devices": {"requests": [REQUEST]}})["spec"]["devices"]["requests"]
    assert request["exactly"] == {"deviceClassName": "gpu", "allocationMode": "ExactCount", "count": 1}


@pytest.mark.parametrize(
    ("path", "value", "patch", "field"),
    [
        (RUNTIMES, {"handler": "a"}, {"handler": "b"}, "handler"),
        (NODES, {"spec": {"drivers": [DRIVER]}}, {"spec": {"drivers": [DRIVER | {"nodeID": "m"}]}}, "spec.drivers"),
        (CLAIMS, {}, {"spec": {"devices": {"requests": [REQUEST]}}}, "spec"),
        (RANGES, {"spec": {"cidrs": ["10.1.0.0/24"]}}, {"spec": {"cidrs": ["10.2.0.0/24"]}}, "spec.cidrs[0]"),
    ],
)
def test_immutable(path: str, value: dict[str, Any], patch: dict[str, Any], field: str) -> None:
    client = Client()
    client.create("a", path, **value)
    assert causes(client.send("PATCH", f"{path}/a", patch, MERGE)[1]) == {(field, "FieldValueInvalid")}


def test_only_a_local_api_service_is_available_from_its_creation():
    client = Client()
    spec = {"version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}
    local = client.create("v1.a.io", SERVICES, spec=spec | {"group": "a.io"})
    (condition,) = local["status"]["conditions"]
    assert (condition["type"], condition["status"], condition["reason"]) == ("Available", "True", "Local")
    assert condition["lastTransitionTime"] == local["metadata"]["creationTimestamp"]
    remote = spec | {"group": "b.io", "service": {"namespace": "default", "name": "b"}}
    assert client.create("v1.b.io", SERVICES, spec=remote, status=local["status"])["status"] == {}


def test_an_update_of_an_api_service_needs_a_version():
    client = Client()
    spec = {"group": "a.io", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}
    client.create("v1.a.io", SERVICES, spec=spec)
    assert client.send("PUT", f"{SERVICES}/v1.a.io", {"metadata": {"name": "v1.a.io"}, "spec": spec})[0] == 422
