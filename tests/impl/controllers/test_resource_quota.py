"""The status of quotas shows what is used, after whatever happened."""

from typing import Any

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.resource_quota import resource_quota
from tests.impl.apiserver.client import MERGE, in_default
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    KEY,
    edit,
    list_keys,
    make,
    make_pod,
    sync,
)

QUOTAS, PODS = in_default("resourcequotas"), in_default("pods")


def world(**hard: str) -> World:
    """A cluster with a quota and two pods, which request half a CPU each."""
    made = World(resource_quota(DEFAULT))
    container = {"name": "c", "image": "i", "resources": {"requests": {"cpu": "500m"}}}
    for name in "ab":
        made.create(name, PODS, spec={"nodeName": "n", "containers": [container]})
    made.create("q", QUOTAS, spec={"hard": hard})
    made.settle()
    return made


def used(cluster: World) -> dict[str, Any]:
    found: dict[str, Any] = cluster.get(f"{QUOTAS}/q")["status"]["used"]
    return found


@pytest.mark.parametrize(
    ("method", "path", "body", "expected"),
    [
        ("PATCH", "a/status", {"status": {"phase": "Succeeded"}}, {"pods": "1", "count/pods": "2", "requests.cpu": "500m"}),
        ("DELETE", "a", {"gracePeriodSeconds": 0}, {"pods": "1", "count/pods": "1", "requests.cpu": "500m"}),
        ("DELETE", "a", {}, {"pods": "2", "count/pods": "2", "requests.cpu": "1"}),
    ],
)
def test_pods(method: str, path: str, body: dict[str, Any], expected: dict[str, str]) -> None:
    cluster = world(**{"pods": "5", "count/pods": "5", "requests.cpu": "2"})
    assert used(cluster) == {"pods": "2", "count/pods": "2", "requests.cpu": "1"}
    cluster.do(method, f"{PODS}/{path}", body, **(MERGE if method == "PATCH" else {}))
    assert used(cluster) == expected


def test_wrong_usage_is_corrected_in_each_period() -> None:
    cluster = world(pods="5")
    cluster.do("PATCH", f"{QUOTAS}/q/status", {"status": {"used": {"pods": "4"}}}, **MERGE)
    assert used(cluster) == {"pods": "4"}
    cluster.pass_time(300)
    assert used(cluster) == {"pods": "2"}


HARD = {"pods": "5", "services.nodeports": "1", "count/widgets.example.com": "1"}
QUOTA = make("ResourceQuota", spec={"hard": HARD}, status={"hard": HARD})
SERVICE = make("Service", spec={"type": "NodePort"})


def report_cpu(cpu):
    return edit(make_pod(), status={"containerStatuses": [{"name": "app", "resources": {"requests": {"cpu": cpu}}}]})


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [
        (None, make_pod(), []),
        (make_pod(), make_pod(state="unready"), []),
        (make_pod(state="failed"), make_pod(state="failed deleted"), []),
        (SERVICE, SERVICE, []),
        (SERVICE, edit(SERVICE, spec={"type": "ClusterIP"}), [KEY]),
        (edit(SERVICE, spec={"type": "ClusterIP"}), edit(SERVICE, spec={"type": "ExternalName"}), []),
        (make_pod(), edit(make_pod(state="deleted"), metadata={"deletionGracePeriodSeconds": 0}), [KEY]),
        (make_pod(), edit(make_pod(), spec={"activeDeadlineSeconds": 1}), [KEY]),
        (report_cpu("2"), report_cpu("1"), [KEY]),
        (QUOTA, edit(QUOTA, spec={"scopes": ["BestEffort"]}), []),
        (QUOTA, edit(QUOTA, spec={"hard": {"pods": "6"}}), [KEY]),
        (make("Secret"), None, []),
        (make("Secret"), make("Secret"), []),
    ],
)
def test_only_a_change_that_frees_a_limited_resource_starts_a_count(old, new, keys):
    assert list_keys(resource_quota(DEFAULT), old, new, QUOTA) == keys


@pytest.mark.parametrize(
    ("old", "new"), [(make("PersistentVolumeClaim"), make("PersistentVolumeClaim")), (make("ResourceQuota", "other"), None)]
)
def test_any_update_of_a_claim_and_the_deletion_of_a_quota_start_a_count(old, new):
    quota = edit(QUOTA, status={"hard": {"requests.storage": "1", "resourcequotas": "2"}})
    assert list_keys(resource_quota(DEFAULT), old, new, quota) == [KEY]


def test_the_usage_of_an_unknown_kind_is_left_as_it_is():
    quota = edit(QUOTA, status={"used": {"count/widgets.example.com": "1", "secrets": "1"}})
    expected = {"pods": "0", "services.nodeports": "0", "count/widgets.example.com": "1"}
    assert sync(resource_quota(DEFAULT), quota).status["used"] == expected
