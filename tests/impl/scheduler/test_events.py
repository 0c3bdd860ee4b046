"""The events that the scheduler writes about pods."""

from itertools import islice
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.scheduler import SchedulerProcess
from tests.impl.apiserver.client import Client, in_default

PODS, NODES, EVENTS = in_default("pods"), "/api/v1/nodes", in_default("events")
UNFIT = "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are available: "


def add_pod(client: Client, name: str, **spec: Any) -> None:
    container = {"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}
    client.create(name, PODS, spec={"containers": [container], "tolerations": [{"operator": "Exists"}], **spec})


def events_about(client: Client, name: str) -> list[tuple[str, str, str, int]]:
    """Type, reason, message and number of times, as `kubectl describe pod` shows them."""
    found = client.get(f"{EVENTS}?fieldSelector=involvedObject.name={name}")["items"]
    return [(each["type"], each["reason"], each["message"], (each.get("series") or {"count": 1})["count"]) for each in found]


def test_events_tell_where_pods_go_and_why_not() -> None:
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    client.create("high", "/apis/scheduling.k8s.io/v1/priorityclasses", value=1000)
    client.create("a", NODES, status={"allocatable": {"cpu": "1", "pods": "10"}})
    process = SchedulerProcess(min, client.server.handle, lambda: None)

    def run(now: float) -> None:
        while process.update(now):
            for _ in process.sync(now):
                pass

    add_pod(client, "web")
    run(0)
    add_pod(client, "late")
    run(1)
    add_pod(client, "important", priorityClassName="high")
    run(2)
    uid = client.get(f"{PODS}/important")["metadata"]["uid"]
    assert events_about(client, "web") == [
        ("Normal", "Scheduled", "Successfully assigned default/web to a", 1),
        ("Normal", "Preempted", f"Preempted by pod {uid} on node a", 1),
    ]
    message = f"{UNFIT}1 No preemption victims found for incoming pod."
    assert events_about(client, "late") == [("Warning", "FailedScheduling", message, 1)]


def test_a_forbidden_preemption_ends_the_turn_and_is_announced_when_it_succeeds() -> None:
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    client.create("high", "/apis/scheduling.k8s.io/v1/priorityclasses", value=1000)
    client.create("a", NODES, status={"allocatable": {"cpu": "1", "pods": "10"}})
    add_pod(client, "web", nodeName="a")
    add_pod(client, "important", priorityClassName="high")
    forbidden = {"DELETE"}

    def handle(request: Request) -> Response:
        return Response(403, {"message": "forbidden"}) if request.method in forbidden else client.server.handle(request)

    process = SchedulerProcess(min, handle, lambda: None)
    process.update(0)
    assert len([*islice(process.sync(0), 100)]) < 100
    assert events_about(client, "web") == []
    forbidden.clear()
    for _ in process.sync(1):
        pass
    assert [reason for _, reason, _, _ in events_about(client, "web")] == ["Preempted"]


def test_a_pod_that_is_deleted_while_it_waits_for_its_volume_gets_a_warning() -> None:
    client = Client()
    client.create("default", in_default("serviceaccounts"))
    client.create("a", NODES, status={"allocatable": {"cpu": "1", "pods": "10"}})
    classes = "/apis/storage.k8s.io/v1/storageclasses"
    client.create("late", classes, provisioner="example.com/disks", volumeBindingMode="WaitForFirstConsumer")
    claim = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    client.create("data", in_default("persistentvolumeclaims"), spec=claim)
    process = SchedulerProcess(min, client.server.handle, lambda: None)

    def list_reasons(now: float) -> list[str]:
        while process.update(now):
            for _ in process.sync(now):
                pass
        return [reason for _, reason, *_ in events_about(client, "web")]

    add_pod(client, "web", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    assert list_reasons(0) == []
    client.send("DELETE", f"{PODS}/web")
    assert list_reasons(1) == ["FailedScheduling"]
