"""ReplicaSet: how many pods there are, which ones go first, and whom they belong to."""

from collections import Counter
from typing import Any

import pytest

from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.bugs import AS_RELEASED, NO_BUGS
from kubeproof.impl.controllers.deletion_order import COST, by_loss
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from tests.impl.controllers.bench import Bench, conditions, names, template, workload
from tests.impl.syncs import (
    DELETED,
    NOW,
    SELECTOR,
    TEMPLATE,
    TERMINATING_NAMESPACE,
    ago,
    edit,
    holds,
    make,
    make_pod,
    sync,
)


def test_follows_its_size() -> None:
    bench = Bench(replica_set(NO_BUGS))
    bench.create("ReplicaSet", "web", spec=workload(replicas=3))
    status = {"replicas": 3, "fullyLabeledReplicas": 3, "readyReplicas": 3, "availableReplicas": 3}
    assert bench.get("ReplicaSet", "web")["status"] == status | {"observedGeneration": 1, "terminatingReplicas": 0}
    bench.patch("ReplicaSet", "web", {"spec": {"replicas": 1}})
    assert len(bench.all("Pod")) == bench.get("ReplicaSet", "web")["status"]["replicas"] == 1


def test_counts_terminating_pods_apart() -> None:
    bench = Bench(replica_set(NO_BUGS))
    bench.create("ReplicaSet", "web", spec=workload("stays:1", replicas=2))
    bench.delete("Pod", names(bench.all("Pod"))[0])
    status = bench.get("ReplicaSet", "web")["status"]
    assert len(bench.all("Pod")) == 3
    assert (status["replicas"], status["terminatingReplicas"]) == (2, 1)


def test_adopts_and_releases() -> None:
    bench = Bench(replica_set(NO_BUGS))
    spec = {"containers": [{"name": "main", "image": "app:1"}]}
    bench.create("Pod", "orphan", metadata={"labels": {"app": "web"}}, spec=spec)
    bench.create("ReplicaSet", "web", spec=workload(replicas=1))
    assert names(bench.all("Pod")) == ["orphan"]
    bench.patch("Pod", "orphan", {"metadata": {"labels": {"app": "debug"}}})
    assert len(bench.all("Pod")) == 2
    assert "ownerReferences" not in bench.get("Pod", "orphan")["metadata"]
    bench.patch("Pod", "orphan", {"metadata": {"labels": {"app": "web"}}})
    assert len(bench.all("Pod")) == 1


def test_reports_why_it_cannot_create() -> None:
    bench = Bench(replica_set(NO_BUGS))
    quota = {"kind": "ResourceQuota", "apiVersion": "v1", "metadata": {"name": "q"}, "spec": {"hard": {"pods": "2"}}}
    path = "/api/v1/namespaces/default/resourcequotas"
    created = bench.send("POST", path, quota)
    bench.send("PUT", f"{path}/q/status", created | {"status": {"hard": {"pods": "2"}, "used": {"pods": "0"}}})
    bench.create("ReplicaSet", "web", spec=workload(replicas=9))
    assert len(bench.all("Pod")) == 2
    assert conditions(bench.get("ReplicaSet", "web")) == {"ReplicaFailure": "True FailedCreate"}


def test_availability_needs_no_event() -> None:
    bench = Bench(replica_set(NO_BUGS))
    bench.create("ReplicaSet", "web", spec=workload(replicas=1, minReadySeconds=60))
    assert "availableReplicas" not in bench.get("ReplicaSet", "web")["status"]
    bench.settle(60)
    assert bench.get("ReplicaSet", "web")["status"]["availableReplicas"] == 1


def pod(
    name: str,
    node: str = "n1",
    phase: str = "Running",
    ready_s: float = 1000,
    cost: str = "0",
    restarts: int = 0,
    age_s: float = 5000,
) -> Any:
    """A pod that has been ready for some time."""
    ready = {"type": "Ready", "status": "True" if ready_s else "False", "lastTransitionTime": timestamp(NOW - ready_s)}
    annotations = {"controller.kubernetes.io/pod-deletion-cost": cost}
    metadata = {"name": name, "uid": name, "annotations": annotations, "creationTimestamp": timestamp(NOW - age_s)}
    status = {"phase": phase, "conditions": [ready], "containerStatuses": [{"name": "main", "restartCount": restarts}]}
    return {"metadata": metadata, "spec": {"nodeName": node}, "status": status}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (pod("b", node="", phase="Pending"), pod("a", phase="Pending")),
        (pod("b", phase="Pending"), pod("a", phase="Unknown")),
        (pod("b", phase="Unknown"), pod("a")),
        (pod("b", ready_s=0, cost="9"), pod("a", cost="-9")),
        (pod("b", cost="-1"), pod("a")),
        (pod("b", cost="+7"), pod("a", cost="1")),
        (pod("b", node="crowded"), pod("a", ready_s=10)),
        (pod("b", ready_s=100), pod("a")),
        (pod("a", ready_s=1000), pod("b", ready_s=999, restarts=3)),
        (pod("b", restarts=1), pod("a")),
        (pod("b", age_s=1001), pod("a")),
    ],
)
def test_order_of_deletion(first: Any, second: Any) -> None:
    for pods in ([first, second], [second, first]):
        assert names(by_loss(pods, Counter(crowded=2), NOW)) == names([first, second])


def test_replication_controller() -> None:
    bench = Bench(replication_controller(NO_BUGS))
    bench.create("Pod", "orphan", **template())
    bench.create("Pod", "other", **template(labels={"app": "other"}))
    bench.create("ReplicationController", "web", spec={"replicas": 2, "template": template()})
    assert [len(each["metadata"].get("ownerReferences", ())) for each in bench.all("Pod")] == [1, 0, 1]
    counts = dict.fromkeys(("replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas"), 2)
    assert bench.get("ReplicationController", "web")["status"] == counts | {"observedGeneration": 1}
    bench.patch("Pod", "orphan", {"metadata": {"labels": {"app": "released"}}})
    bench.patch("ReplicationController", "web", {"spec": {"replicas": 0}}, "/scale")
    assert names(bench.all("Pod")) == ["orphan", "other"]


WEB = make("ReplicaSet", spec={"replicas": 7, "selector": SELECTOR, "template": TEMPLATE})


@pytest.mark.parametrize(
    ("value", "fails", "requests", "reason"),
    [
        (WEB, {"POST": [201, 400]}, 3, "FailedCreate"),
        (WEB, {"POST": TERMINATING_NAMESPACE}, 6, None),
        (edit(WEB, metadata=DELETED), {}, 0, None),
        (edit(WEB, spec={"replicas": 0}), {"DELETE": 404}, 1, None),
        (edit(WEB, spec={"replicas": 0}), {"DELETE": 400}, 1, "FailedDelete"),
    ],
)
def test_a_failed_request_ends_the_batches_and_becomes_a_condition(value, fails, requests, reason):
    done = sync(replica_set(AS_RELEASED), value, make_pod(owner=WEB), fails=fails)
    assert (len(done.writes) - 1, done.conditions.get("ReplicaFailure"), done.has_failed) == (requests, reason, bool(reason))


def restart_init(policy):
    status = {"initContainerStatuses": [{"name": "first", "restartCount": 1}]}
    return {"spec": {"initContainers": [{"name": "first", "restartPolicy": policy}]}, "status": status}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({"metadata": {"annotations": {COST: str(2**31)}}}, {"metadata": {"annotations": {COST: "1"}}}),
        ({"metadata": {"annotations": {COST: "+2"}}}, {"metadata": {"annotations": {COST: "1"}}}),
        ({"status": holds("Ready", lastTransitionTime="")}, {}),
        ({"status": holds("Ready", since_s=0)}, {}),
        ({"status": holds("Ready", since_s=61), "metadata": {"uid": "a"}}, {}),
        (restart_init("Always"), restart_init("")),
        ({"status": {"containerStatuses": [{"restartCount": 0}, {"restartCount": 1}]}}, restart_init("Always")),
        ({"metadata": {"creationTimestamp": ago(100)}}, {}),
    ],
)
def test_the_finer_criteria_of_a_deletion(first, second):
    pods = [make_pod("z", **first), make_pod("y", **second)]
    assert by_loss(pods, Counter(), NOW) == by_loss(pods[::-1], Counter(), NOW) == pods
