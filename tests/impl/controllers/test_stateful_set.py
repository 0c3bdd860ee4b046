"""StatefulSet: the order in which its pods come, go and change, and what becomes of their volumes."""

from typing import Any

import pytest

from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.controllers.bench import Bench, names, new_image, workload

CLAIM = {
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": "manual"},
}


def running(image: str = "app:1", fixes: Fixes = NO_FIXES, release: Release = DEFAULT_RELEASE, **spec: Any) -> Bench:
    bench = Bench(stateful_set(NO_BUGS, fixes), release=release)
    bench.create("StatefulSet", "db", spec=workload(image, serviceName="db", **spec))
    return bench


def images(bench: Bench) -> dict[str, str]:
    """The images of the pods."""
    return {each["metadata"]["name"]: each["spec"]["containers"][0]["image"] for each in bench.all("Pod")}


def test_starts_in_order() -> None:
    bench = running("unready:1", replicas=3)
    assert names(bench.all("Pod")) == ["db-0"]
    bench.report("db-0")
    assert names(bench.all("Pod")) == ["db-0", "db-1"]
    bench.report("db-1")
    bench.report("db-2")
    status = bench.get("StatefulSet", "db")["status"]
    assert {
        status[name] for name in ("replicas", "readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas")
    } == {3}
    assert status["currentRevision"] == status["updateRevision"] == names(bench.all("ControllerRevision"))[0]


def test_identity() -> None:
    pod = running(replicas=1, ordinals={"start": 5}).get("Pod", "db-5")
    labels = {"statefulset.kubernetes.io/pod-name": "db-5", "apps.kubernetes.io/pod-index": "5", "app": "web"}
    assert labels.items() <= pod["metadata"]["labels"].items()
    assert (pod["spec"]["hostname"], pod["spec"]["subdomain"]) == ("db-5", "db")


def test_parallel() -> None:
    bench = running("unready:1", replicas=3, podManagementPolicy="Parallel")
    assert names(bench.all("Pod")) == ["db-0", "db-1", "db-2"]
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    assert names(bench.all("Pod")) == ["db-0"]


def test_scales_down_one_after_the_other() -> None:
    bench = running("stays:1", replicas=3)
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 0}})
    for number in (2, 1, 0):
        leaving = [each["metadata"]["name"] for each in bench.all("Pod") if "deletionTimestamp" in each["metadata"]]
        assert leaving == [f"db-{number}"]
        bench.delete("Pod", f"db-{number}", gracePeriodSeconds=0)
    assert not bench.all("Pod")


def test_scales_down_before_it_updates() -> None:
    bench = running("stays:1", replicas=2)
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1, "template": workload("stays:2")["template"]}})
    for name in ("db-1", "db-0"):
        assert [each["metadata"]["name"] for each in bench.all("Pod") if "deletionTimestamp" in each["metadata"]] == [name]
        bench.delete("Pod", name, gracePeriodSeconds=0)


def test_replaces_ended_pods() -> None:
    bench = running(replicas=2)
    uid = bench.get("Pod", "db-1")["metadata"]["uid"]
    bench.report("db-1", "Failed", exit_code=1)
    assert bench.get("Pod", "db-1")["metadata"]["uid"] != uid


def test_updates_down_to_the_partition() -> None:
    bench = running(replicas=4, updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"partition": 2}})
    bench.writes()
    bench.patch("StatefulSet", "db", new_image("app:2"))
    assert bench.writes()[1:] == ["delete pods/db-3", "create pods", "delete pods/db-2", "create pods"]
    bench.delete("Pod", "db-0")
    assert images(bench) == {"db-0": "app:1", "db-1": "app:1", "db-2": "app:2", "db-3": "app:2"}
    status = bench.get("StatefulSet", "db")["status"]
    assert (status["currentReplicas"], status["updatedReplicas"]) == (2, 2)
    bench.patch("StatefulSet", "db", {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}})
    assert set(images(bench).values()) == {"app:2"}


def test_pod_that_is_never_ready_stops_the_update() -> None:
    bench = running(replicas=3)
    bench.patch("StatefulSet", "db", new_image("unready:2"))
    bench.patch("StatefulSet", "db", new_image("app:3"))
    assert images(bench) == {"db-0": "app:1", "db-1": "app:1", "db-2": "unready:2"}
    bench.delete("Pod", "db-2")
    assert set(images(bench).values()) == {"app:3"}


def test_on_delete() -> None:
    bench = running(replicas=2, updateStrategy={"type": "OnDelete"})
    bench.patch("StatefulSet", "db", new_image("app:2"))
    bench.delete("Pod", "db-0")
    assert images(bench) == {"db-0": "app:2", "db-1": "app:1"}


def test_revisions() -> None:
    bench = running(replicas=1, revisionHistoryLimit=1)
    for image in ("app:2", "app:1", "app:3", "app:4"):
        bench.patch("StatefulSet", "db", new_image(image))
    kept = {each["data"]["spec"]["template"]["spec"]["containers"][0]["image"]: each for each in bench.all("ControllerRevision")}
    assert {image: each["revision"] for image, each in kept.items()} == {"app:3": 4, "app:4": 5}


@pytest.mark.parametrize(
    ("scaled", "deleted", "kept", "surplus"),
    [
        ("Retain", "Retain", [], []),
        ("Retain", "Delete", ["StatefulSet"], ["StatefulSet"]),
        ("Delete", "Delete", ["StatefulSet"], ["Pod"]),
    ],
)
def test_claims(scaled: str, deleted: str, kept: list[str], surplus: list[str]) -> None:
    policy = {"whenScaled": scaled, "whenDeleted": deleted}
    bench = running("stays:1", replicas=2, volumeClaimTemplates=[CLAIM], persistentVolumeClaimRetentionPolicy=policy)
    assert bench.get("Pod", "db-1")["spec"]["volumes"][0]["persistentVolumeClaim"] == {"claimName": "data-db-1"}
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    claims = bench.all("PersistentVolumeClaim")
    assert names(claims) == ["data-db-0", "data-db-1"]
    assert [[owner["kind"] for owner in each["metadata"].get("ownerReferences", ())] for each in claims] == [kept, surplus]


def test_adopts_by_selector_and_name() -> None:
    bench = Bench(stateful_set(NO_BUGS))
    for name in ("db-0", "db-7", "db-x"):
        spec = {"containers": [{"name": "main", "image": "app:0"}]}
        bench.create("Pod", name, metadata={"labels": {"app": "web"}}, spec=spec)
    bench.create("StatefulSet", "db", spec=workload(replicas=2, serviceName="db"))
    assert images(bench) == {"db-0": "app:1", "db-1": "app:1", "db-x": "app:0"}


@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
@pytest.mark.parametrize(("limit", "partition", "deleted"), [(3, 0, "432"), ("50%", 0, "43"), ("1%", 0, "4"), (4, 3, "43")])
def test_max_unavailable(policy: str, limit: int | str, partition: int, deleted: str) -> None:
    strategy = {"rollingUpdate": {"maxUnavailable": limit, "partition": partition}}
    bench = running(release=Release.V1_37, replicas=5, podManagementPolicy=policy, updateStrategy=strategy)
    bench.writes()
    bench.patch("StatefulSet", "db", new_image("unready:2"))
    assert [each for each in bench.writes() if each.startswith("delete pods")] == [f"delete pods/db-{each}" for each in deleted]


@pytest.mark.parametrize("has_uid", [False, True])
def test_pods_are_deleted_by_name(has_uid: bool) -> None:
    """realStatefulPodControlObjectManager.DeletePod sends empty DeleteOptions."""
    bench = running(fixes=Fixes(deletes_with_uid=has_uid), replicas=1)
    uid = bench.get("Pod", "db-0")["metadata"]["uid"]
    bench.patch("StatefulSet", "db", new_image("app:2"))
    assert bench.bodies("DELETE") == [{"preconditions": {"uid": uid}} if has_uid else {}]


@pytest.mark.parametrize(("fixes", "pods"), [(NO_FIXES, ["db-0"]), (Fixes(retries_stale_claims=True), ["db-0", "db-1"])])
def test_a_stale_claim_leaves_it_a_pod_short(fixes: Fixes, pods: list[str]) -> None:
    """processReplica returns no error if PodClaimIsStale."""
    policy = {"whenScaled": "Delete"}
    bench = running("stays:1", fixes, replicas=2, volumeClaimTemplates=[CLAIM], persistentVolumeClaimRetentionPolicy=policy)
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 1}})
    bench.patch("StatefulSet", "db", {"spec": {"replicas": 2}})
    bench.delete("Pod", "db-1", gracePeriodSeconds=0)
    bench.patch("PersistentVolumeClaim", "data-db-1", {"metadata": {"finalizers": None}})
    bench.delete("PersistentVolumeClaim", "data-db-1")
    bench.settle(120)
    assert names(bench.all("Pod")) == pods
    bench.patch("StatefulSet", "db", {"metadata": {"annotations": {"touched": "yes"}}})
    assert names(bench.all("Pod")) == ["db-0", "db-1"]


def test_one_status_reports_the_update_and_its_first_deletion() -> None:
    """updateStatefulSet decrements CurrentReplicas after the deletion."""
    bench = running("stays:1", replicas=2)
    bench.requests.clear()
    bench.patch("StatefulSet", "db", new_image("app:2"))
    assert [each["status"]["currentReplicas"] for each in bench.bodies("PUT", "/status")] == [1]


def test_a_failed_pod_below_the_first_ordinal_blocks_nothing() -> None:
    bench = running("unready:1", replicas=1)
    bench.patch("StatefulSet", "db", {"spec": {"ordinals": {"start": 1}}})
    bench.report("db-0", "Failed", ready=False)
    assert names(bench.all("Pod")) == ["db-0", "db-1"]
    bench.report("db-1")
    assert names(bench.all("Pod")) == ["db-1"]
