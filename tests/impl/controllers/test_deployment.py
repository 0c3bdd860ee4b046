"""Deployment: how it rolls, scales, pauses and returns to old templates."""

from typing import Any

import pytest

from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.deployment import DEPLOYMENT, _in_proportion
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.rollout import Rollout
from tests.impl.controllers.bench import Bench, conditions, names, new_image, workload

REVISION, HISTORY = "deployment.kubernetes.io/revision", "deployment.kubernetes.io/revision-history"


def deployed(image: str = "app:1", **spec: Any) -> Bench:
    bench = Bench(DEPLOYMENT, replica_set(NO_BUGS))
    bench.create("Deployment", "web", spec=workload(image, **spec))
    return bench


def sizes(bench: Bench) -> dict[str, int]:
    """The sizes of the ReplicaSets by their images."""
    found = bench.all("ReplicaSet")
    return {each["spec"]["template"]["spec"]["containers"][0]["image"]: each["spec"]["replicas"] for each in found}


def test_rolls_to_a_new_template() -> None:
    bench = deployed(replicas=3)
    bench.patch("Deployment", "web", new_image("app:2"))
    assert sizes(bench) == {"app:1": 0, "app:2": 3}
    deployment = bench.get("Deployment", "web")
    assert deployment["metadata"]["annotations"][REVISION] == "2"
    counts = {"replicas": 3, "updatedReplicas": 3, "readyReplicas": 3, "availableReplicas": 3, "terminatingReplicas": 0}
    status = {name: each for name, each in deployment["status"].items() if name != "conditions"}
    assert status == counts | {"observedGeneration": 2}
    assert conditions(deployment) == {"Available": "True MinimumReplicasAvailable", "Progressing": "True NewReplicaSetAvailable"}


@pytest.mark.parametrize(
    ("replicas", "surge", "unavailable", "old", "new"),
    [
        (10, "25%", "25%", 8, 5),
        (3, "25%", "25%", 3, 1),
        (7, "30%", "20%", 6, 4),
        (3, 0, "1%", 2, 1),
        (3, 0, 9, 0, 3),
        (2, "100%", 0, 2, 2),
    ],
)
def test_keeps_its_limits(replicas: int, surge: int | str, unavailable: int | str, old: int, new: int) -> None:
    """A new template that never gets ready stops the rollout at the limits."""
    limits = {"maxSurge": surge, "maxUnavailable": unavailable}
    bench = deployed(replicas=replicas, strategy={"type": "RollingUpdate", "rollingUpdate": limits})
    bench.patch("Deployment", "web", new_image("unready:2"))
    assert sizes(bench) == {"app:1": old, "unready:2": new}


def test_replaces_broken_pods_first() -> None:
    bench = deployed(replicas=4)
    bench.patch("Deployment", "web", new_image("unready:2"))
    bench.patch("Deployment", "web", new_image("app:3"))
    assert sizes(bench) == {"app:1": 0, "unready:2": 0, "app:3": 4}


def test_recreates_when_the_last_old_pod_is_gone() -> None:
    bench = deployed("stays:1", replicas=2, strategy={"type": "Recreate"})
    bench.patch("Deployment", "web", new_image("app:2"))
    assert sizes(bench) == {"stays:1": 0}
    for name in names(bench.all("Pod")):
        bench.delete("Pod", name, gracePeriodSeconds=0)
    assert sizes(bench) == {"stays:1": 0, "app:2": 2}


def test_scales_in_proportion_during_a_rollout() -> None:
    bench = deployed(replicas=10, strategy={"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 3, "maxUnavailable": 2}})
    bench.patch("Deployment", "web", new_image("unready:2"))
    assert sizes(bench) == {"app:1": 8, "unready:2": 5}
    bench.patch("Deployment", "web", {"spec": {"replicas": 15}})
    assert sizes(bench) == {"app:1": 11, "unready:2": 7}
    bench.patch("Deployment", "web", {"spec": {"replicas": 0}})
    assert sizes(bench) == {"app:1": 0, "unready:2": 0}


def test_no_replica_set_grows_once_the_decrease_is_distributed() -> None:
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 2}}
    active = [
        {"metadata": {"name": name, "creationTimestamp": "", "annotations": {MAXIMUM: maximum}}, "spec": {"replicas": size}}
        for name, size, maximum in (("old", 6, "12"), ("new", 2, "4"))
    ]
    rollout = Rollout({"spec": {"replicas": 5, "strategy": strategy}}, None, ())
    assert [size for _, size in _in_proportion(rollout, active)] == [5, 2]


def test_pause() -> None:
    bench = deployed(replicas=3)
    bench.patch("Deployment", "web", {"spec": {"paused": True}})
    assert conditions(bench.get("Deployment", "web"))["Progressing"] == "Unknown DeploymentPaused"
    bench.patch("Deployment", "web", new_image("app:2"))
    bench.patch("Deployment", "web", {"spec": {"replicas": 5}})
    assert sizes(bench) == {"app:1": 5}
    assert "updatedReplicas" not in bench.get("Deployment", "web")["status"]
    bench.patch("Deployment", "web", {"spec": {"paused": False}})
    assert sizes(bench) == {"app:1": 0, "app:2": 5}


def test_returns_to_an_old_template() -> None:
    bench = deployed(replicas=1)
    for image in ("app:2", "app:1", "app:2"):
        bench.patch("Deployment", "web", new_image(image))
    found = [each["metadata"]["annotations"] for each in bench.all("ReplicaSet")]
    assert sorted((each[REVISION], each.get(HISTORY)) for each in found) == [("3", "1"), ("4", "2")]
    assert bench.get("Deployment", "web")["metadata"]["annotations"][REVISION] == "4"


def test_keeps_some_old_revisions() -> None:
    bench = deployed(replicas=1, revisionHistoryLimit=1)
    for number in range(2, 6):
        bench.patch("Deployment", "web", new_image(f"app:{number}"))
    assert sizes(bench) == {"app:4": 0, "app:5": 1}


def test_deadline_changes_only_the_condition() -> None:
    bench = deployed(replicas=1, progressDeadlineSeconds=30)
    bench.patch("Deployment", "web", new_image("unready:2"))
    assert conditions(bench.get("Deployment", "web"))["Progressing"] == "True ReplicaSetUpdated"
    bench.settle(60)
    assert conditions(bench.get("Deployment", "web"))["Progressing"] == "False ProgressDeadlineExceeded"
    assert sizes(bench) == {"app:1": 1, "unready:2": 1}
    new = next(each for each in bench.all("Pod") if each["spec"]["containers"][0]["image"] == "unready:2")
    bench.report(new["metadata"]["name"])
    assert conditions(bench.get("Deployment", "web"))["Progressing"] == "True NewReplicaSetAvailable"


def test_corrects_others() -> None:
    bench = deployed(replicas=2)
    name = names(bench.all("ReplicaSet"))[0]
    bench.patch("ReplicaSet", name, {"spec": {"replicas": 5}})
    assert sizes(bench) == {"app:1": 2}
    bench.delete("ReplicaSet", name)
    assert sizes(bench) == {"app:1": 2}


def test_name_that_is_taken() -> None:
    bench = deployed(replicas=1)
    name = names(bench.all("ReplicaSet"))[0]
    other = Bench(DEPLOYMENT, replica_set(NO_BUGS))
    other.create("ReplicaSet", name, spec=workload(replicas=0) | {"selector": {"matchLabels": {"app": "web"}}})
    other.patch("ReplicaSet", name, {"metadata": {"labels": {"app": "other"}}})
    other.create("Deployment", "web", spec=workload(replicas=1))
    assert len(other.all("ReplicaSet")) == 2
    assert other.get("Deployment", "web")["status"]["collisionCount"] == 1
