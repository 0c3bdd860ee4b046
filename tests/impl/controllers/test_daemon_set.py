"""DaemonSet: on which nodes its pods are, and how they are replaced."""

from typing import Any

import pytest

from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from tests.impl.controllers.bench import Bench, new_image, workload

TAINT = "example.com/full"


def running(image: str = "app:1", nodes: int = 3, **spec: Any) -> Bench:
    bench = Bench(DAEMON_SET)
    for number in range(1, nodes + 1):
        bench.create("Node", f"n{number}", metadata={"labels": {"number": str(number)}})
        bench.patch("Node", f"n{number}", {"spec": {"taints": None}})
    bench.create("DaemonSet", "agent", spec=workload(image) | spec)
    return bench


def images(bench: Bench) -> dict[str, list[str]]:
    """The images of the pods on each node."""
    found: dict[str, list[str]] = {}
    for pod in bench.all("Pod"):
        found.setdefault(pod["spec"]["nodeName"], []).append(pod["spec"]["containers"][0]["image"])
    return {node: sorted(each) for node, each in sorted(found.items())}


def counts(bench: Bench) -> tuple[int, int, int]:
    """Desired, current and misscheduled pods in the status."""
    status = bench.get("DaemonSet", "agent")["status"]
    return status["desiredNumberScheduled"], status["currentNumberScheduled"], status["numberMisscheduled"]


def taints(*effects: str) -> Any:
    return {"spec": {"taints": [{"key": TAINT, "effect": effect} for effect in effects]}}


def test_one_pod_on_each_node() -> None:
    bench = running(nodes=2)
    assert images(bench) == {"n1": ["app:1"], "n2": ["app:1"]}
    bench.create("Node", "n3")
    bench.patch("Node", "n3", {"spec": {"taints": None}})
    assert counts(bench) == (3, 3, 0)
    status = bench.get("DaemonSet", "agent")["status"]
    assert status["numberReady"] == status["numberAvailable"] == status["updatedNumberScheduled"] == 3


def test_taints() -> None:
    """As released, a taint that leaves the pods alone leaves the status alone as well."""
    bench = running(nodes=2)
    bench.patch("Node", "n1", taints("NoSchedule"))
    assert (images(bench), counts(bench)) == ({"n1": ["app:1"], "n2": ["app:1"]}, (2, 2, 0))
    bench.patch("Node", "n1", taints("NoExecute"))
    assert (images(bench), counts(bench)) == ({"n2": ["app:1"]}, (1, 1, 0))
    bench.patch("Node", "n1", taints())
    assert images(bench) == {"n1": ["app:1"], "n2": ["app:1"]}


def test_pods_stay_on_silent_nodes() -> None:
    """Whatever time the template gives them there."""
    silent = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    template = workload("app:1")["template"]
    given = template | {"spec": template["spec"] | {"tolerations": [silent | {"tolerationSeconds": 12}]}}
    (pod,) = running(nodes=1, template=given).all("Pod")
    assert [each for each in pod["spec"]["tolerations"] if each["key"] == silent["key"]] == [silent]


def test_follows_the_labels_of_nodes() -> None:
    template = workload()["template"]
    bench = running(template=template | {"spec": template["spec"] | {"nodeSelector": {"number": "2"}}})
    assert images(bench) == {"n2": ["app:1"]}
    bench.patch("Node", "n3", {"metadata": {"labels": {"number": "2"}}})
    bench.patch("Node", "n2", {"metadata": {"labels": {"number": "3"}}})
    assert images(bench) == {"n3": ["app:1"]}


@pytest.mark.parametrize(("limit", "replaced"), [(1, 1), ("34%", 2), (3, 3)])
def test_rolling_update(limit: int | str, replaced: int) -> None:
    bench = running(updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": limit}})
    bench.patch("DaemonSet", "agent", new_image("unready:2"))
    assert sum(each == ["unready:2"] for each in images(bench).values()) == replaced
    bench.patch("DaemonSet", "agent", new_image("app:3"))
    assert images(bench) == {"n1": ["app:3"], "n2": ["app:3"], "n3": ["app:3"]}


def test_surge() -> None:
    bench = running(updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
    bench.patch("DaemonSet", "agent", new_image("unready:2"))
    assert sorted(images(bench).values()) == [["app:1"], ["app:1"], ["app:1", "unready:2"]]
    new = next(pod for pod in bench.all("Pod") if pod["spec"]["containers"][0]["image"] == "unready:2")
    bench.report(new["metadata"]["name"])
    assert sorted(images(bench).values()) == [["app:1"], ["app:1", "unready:2"], ["unready:2"]]


def test_on_delete() -> None:
    bench = running(nodes=2, updateStrategy={"type": "OnDelete"})
    bench.patch("DaemonSet", "agent", new_image("app:2"))
    bench.delete("Pod", bench.all("Pod")[0]["metadata"]["name"])
    assert sorted(images(bench).values()) == [["app:1"], ["app:2"]]


def test_old_template_again() -> None:
    bench = running(nodes=1)
    for image in ("app:2", "app:1"):
        bench.patch("DaemonSet", "agent", new_image(image))
    assert sorted(each["revision"] for each in bench.all("ControllerRevision")) == [2, 3]


def test_failed_pods_are_replaced_more_slowly_each_time() -> None:
    bench = running("fails:1", nodes=1)
    bench.writes()
    bench.settle(60)
    assert bench.writes().count("create pods") in (4, 5)


def test_pod_beside_an_older_one() -> None:
    bench = running(nodes=1)
    spec = {"nodeName": "n1", "containers": [{"name": "main", "image": "other:1"}]}
    bench.now += 60
    bench.create("Pod", "stranger", metadata={"labels": {"app": "web"}}, spec=spec)
    assert images(bench) == {"n1": ["app:1"]}
