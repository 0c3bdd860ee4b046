"""Creations, updates and deletions, beyond what recorded answers of the real server show."""

from collections.abc import Callable
from itertools import count
from typing import Any

import pytest

from kubeproof.impl.apiserver.bugs import Bugs
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse
from kubeproof.impl.store.requests import TxnRequest
from tests.impl.apiserver.client import MAPS, Client, causes, in_default, names

KEEP = {"finalizers": ["example.com/keep"]}


@pytest.fixture
def client() -> Client:
    return Client()


def interfered(client: Client, monkeypatch: pytest.MonkeyPatch, interfere: Callable[[], object], after: int = 0) -> None:
    """Let something happen just before a write of the next request, which has already made `after` others."""
    answer = client.server.access_store
    writes = count()

    def interrupted(request: StoreRequest) -> StoreResponse | StoreError:
        if isinstance(request, TxnRequest) and next(writes) == after:
            monkeypatch.undo()
            interfere()
        return answer(request)

    monkeypatch.setattr(client.server, "access_store", interrupted)


def test_a_patch_that_loses_a_race_is_applied_to_the_new_object(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    client.create("a", data={"x": "0", "y": "0"})
    interfered(client, monkeypatch, lambda: client.patch(f"{MAPS}/a", {"data": {"y": "1"}}))
    assert client.patch(f"{MAPS}/a", {"data": {"x": "1"}})["data"] == {"x": "1", "y": "1"}


def test_an_update_with_a_version_that_loses_a_race_is_a_conflict(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    old = client.create("a", data={"x": "0"})
    interfered(client, monkeypatch, lambda: client.patch(f"{MAPS}/a", {"data": {"x": "1"}}))
    assert client.send("PUT", f"{MAPS}/a", old | {"data": {"x": "2"}})[0] == 409
    assert client.get(f"{MAPS}/a")["data"] == {"x": "1"}


def test_a_corrected_deletion_that_loses_a_race_sees_new_finalizers(monkeypatch: pytest.MonkeyPatch) -> None:
    client = Client(Bugs(deletion_ignores_new_finalizer=False))
    client.create("a")
    interfered(client, monkeypatch, lambda: client.patch(f"{MAPS}/a", {"metadata": KEEP}))
    assert client.send("DELETE", f"{MAPS}/a")[1]["metadata"]["deletionTimestamp"]
    assert names(client.get(MAPS)) == ["a"]


@pytest.mark.parametrize(("writes", "code"), [(0, 404), (1, 200)])
def test_a_deletion_that_loses_a_race_succeeds_if_it_has_marked_its_pod(client, monkeypatch, writes, code):
    pods = in_default("pods")
    client.send("POST", in_default("serviceaccounts"), {"metadata": {"name": "default"}})
    assert client.send("POST", pods, {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a"}]}})[0] == 201
    interfered(client, monkeypatch, lambda: client.send("DELETE", f"{pods}/a"), after=writes)
    status, answer = client.send("DELETE", f"{pods}/a")
    assert status == code
    assert ("deletionTimestamp" in answer["metadata"]) == (code == 200)
    assert "resourceVersion" not in answer["metadata"]
    assert names(client.get(pods)) == []


def test_a_dry_run_changes_nothing(client: Client) -> None:
    client.create("a", metadata=KEEP, data={"x": "0"})
    client.create("b")
    before = client.get(MAPS)
    for method, path, body in (
        ("POST", MAPS, {"metadata": {"name": "c"}}),
        ("PUT", f"{MAPS}/a", {"metadata": {"name": "a"}}),
        ("DELETE", f"{MAPS}/a", None),
        ("DELETE", f"{MAPS}/b", None),
        ("DELETE", MAPS, None),
    ):
        assert client.send(method, f"{path}?dryRun=All", body)[0] in (200, 201)
    assert client.send("DELETE", f"{MAPS}/b", {"dryRun": ["All"]})[0] == 200
    assert client.get(MAPS) == before


def test_the_last_finalizer_ends_a_deleted_object(client: Client) -> None:
    client.create("a", metadata={"finalizers": ["example.com/a", "example.com/b"]})
    marked = client.send("DELETE", f"{MAPS}/a")[1]["metadata"]
    client.wait()
    assert client.send("DELETE", f"{MAPS}/a")[1]["metadata"] == marked
    client.patch(f"{MAPS}/a", {"metadata": {"finalizers": ["example.com/b"]}})
    assert names(client.get(MAPS)) == ["a"]
    client.patch(f"{MAPS}/a", {"metadata": {"finalizers": []}})
    assert names(client.get(MAPS)) == []


def test_a_dry_run_of_a_deletion_shows_nothing_of_an_object_whose_last_finalizer_it_removes(client: Client) -> None:
    client.create("a", metadata={"finalizers": ["orphan"]})
    client.send("DELETE", f"{MAPS}/a", {"propagationPolicy": "Orphan"})
    assert client.send("DELETE", f"{MAPS}/a", {"propagationPolicy": "Background", "dryRun": ["All"]}) == (
        200,
        {"kind": "ConfigMap", "apiVersion": "v1", "metadata": {}},
    )
    assert client.send("DELETE", f"{MAPS}/a", {"propagationPolicy": "Background"})[1]["status"] == "Success"


@pytest.mark.parametrize("finalizer", ["orphan", "foregroundDeletion"])
@pytest.mark.parametrize("policy", [{"propagationPolicy": "Background"}, {"orphanDependents": False}])
def test_a_deletion_that_drops_the_last_finalizer_fails_with_any_version(client: Client, finalizer: str, policy: Any) -> None:
    """The message is that of kube-apiserver 1.34.3."""
    created = client.create("a", metadata={"finalizers": [finalizer]})
    version = created["metadata"]["resourceVersion"]
    options = policy | {"preconditions": {"resourceVersion": version}}
    code, status = client.send("DELETE", f"{MAPS}/a", options)
    assert (code, status["reason"]) == (409, "Conflict")
    assert status["message"] == (
        'Operation cannot be fulfilled on configmaps "a": StorageError: invalid object, Code: 4, '
        "Key: /registry/configmaps/default/a, ResourceVersion: 0, AdditionalErrorMsg: "
        f"Precondition failed: ResourceVersion in precondition: , ResourceVersion in object meta: {version}"
    )
    assert client.get(f"{MAPS}/a") == created
    assert client.send("DELETE", f"{MAPS}/a", options | {"dryRun": ["All"]})[0] == 200
    assert client.send("DELETE", f"{MAPS}/a", policy)[1]["status"] == "Success"


@pytest.mark.parametrize(
    ("path", "finalizers", "fields", "afterwards"),
    [
        (MAPS, ["orphan", "example.com/keep"], {}, 200),
        ("/api/v1/namespaces/default/pods", ["orphan"], {"spec": {"containers": [{"name": "a", "image": "a"}]}}, 404),
    ],
)
def test_a_deletion_that_marks_the_object_may_name_its_version(
    client: Client, path: str, finalizers: list[str], fields: Any, afterwards: int
) -> None:
    client.create("default", "/api/v1/namespaces/default/serviceaccounts")
    version = client.create("a", path, metadata={"finalizers": finalizers}, **fields)["metadata"]["resourceVersion"]
    options = {"propagationPolicy": "Background", "preconditions": {"resourceVersion": version}}
    assert client.send("DELETE", f"{path}/a", options)[0] == 200
    assert client.send("GET", f"{path}/a")[0] == afterwards


def test_only_pods_keep_a_grace_period_that_a_new_object_brings(client: Client) -> None:
    ending = {"deletionTimestamp": "2025-01-01T00:00:00Z", "deletionGracePeriodSeconds": 5}
    client.create("a", metadata=KEEP | ending)
    assert client.send("DELETE", f"{MAPS}/a")[1]["metadata"]["deletionGracePeriodSeconds"] == 0


def test_the_propagation_policy_decides_the_finalizers_of_the_garbage_collector(client: Client) -> None:
    client.create("a", metadata=KEEP)
    policies: dict[str, list[str]] = {
        "Orphan": ["example.com/keep", "orphan"],
        "Foreground": ["example.com/keep", "foregroundDeletion"],
        "Background": ["example.com/keep"],
    }
    for policy, expected in policies.items():
        deleted = client.send("DELETE", f"{MAPS}/a", {"propagationPolicy": policy})[1]
        assert deleted["metadata"]["finalizers"] == expected


def test_a_collection_is_deleted_as_far_as_it_is_selected(client: Client) -> None:
    for name in "abc":
        client.create(name, metadata={"labels": {"odd": str(name != "b")}} | (KEEP if name == "c" else {}))
    assert names(client.send("DELETE", f"{MAPS}?labelSelector=odd%3DTrue")[1]) == ["a", "c"]
    assert names(client.get(MAPS)) == ["b", "c"]


@pytest.mark.parametrize(
    ("metadata", "field"),
    [
        ({"name": "A"}, "name"),
        ({"name": "a" * 254}, "name"),
        ({"name": "a..b"}, "name"),
        ({"generateName": "Ab-"}, "generateName"),
        ({"labels": {"a b": ""}}, "labels"),
        ({"labels": {"a": "x" * 64}}, "labels"),
        ({"labels": {"/a": "x"}}, "labels"),
        ({"annotations": {"a/b/c": ""}}, "annotations"),
        ({"annotations": {"a": "x" * 300_000}}, "annotations"),
        ({"finalizers": ["mine"]}, "finalizers[0]"),
        ({"finalizers": ["orphan", "foregroundDeletion"]}, "finalizers"),
        ({"generation": -1}, "generation"),
        ({"ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "p"}]}, "ownerReferences.uid"),
    ],
)
def test_wrong_metadata_are_rejected(client: Client, metadata: dict[str, Any], field: str) -> None:
    code, status = client.send("POST", MAPS, {"metadata": {"name": "a"} | metadata})
    assert code == 422
    assert {name for name, _ in causes(status)} == {f"metadata.{field}"}


def test_generated_names_keep_the_prefix(client: Client) -> None:
    made = {client.send("POST", MAPS, {"metadata": {"generateName": "a-"}})[1]["metadata"]["name"] for _ in range(20)}
    assert len(made) == 20
    assert all(name.startswith("a-") and len(name) == 7 for name in made)


def test_a_put_that_creates_is_meant_for_no_object_with_a_uid(client: Client) -> None:
    path = "/apis/coordination.k8s.io/v1/namespaces/default/leases/a"
    uid = "00000000-0000-0000-0000-000000000001"
    assert client.send("PUT", path, {"metadata": {"name": "a", "uid": uid}})[0] == 409
    code, created = client.send("PUT", path, {"metadata": {"name": "a"}})
    assert code == 201
    assert client.send("PUT", path, {"metadata": created["metadata"] | {"uid": uid}})[0] == 409


@pytest.mark.parametrize(
    ("options", "finalizers", "code"),
    [
        ({}, ["example.com/x"], 200),
        ({"orphanDependents": False}, ["example.com/x"], 202),
        ({"orphanDependents": False}, [], 200),
        ({"propagationPolicy": "Background"}, ["example.com/x"], 200),
    ],
)
def test_old_clients_hear_that_an_object_is_not_gone_yet(client: Client, options: Any, finalizers: list[str], code: int) -> None:
    client.create("a", metadata={"finalizers": finalizers})
    assert client.send("DELETE", f"{MAPS}/a", options | {"kind": "DeleteOptions", "apiVersion": "v1"})[0] == code


def test_a_namespace_that_is_ending_ignores_further_deletions(client: Client) -> None:
    path = "/api/v1/namespaces/a"
    client.create("a", "/api/v1/namespaces")
    code, ending = client.send("DELETE", f"{path}?propagationPolicy=Orphan")
    assert (code, ending["metadata"]["finalizers"]) == (200, ["orphan"])
    assert client.send("DELETE", f"{path}?propagationPolicy=Background") == (200, ending)


def test_the_first_update_of_some_kinds_is_written_though_nothing_changes(client: Client) -> None:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = "/api/v1/namespaces/default/persistentvolumeclaims"
    for path, fields, versions in ((MAPS, {}, 1), (claims, {"spec": claim}, 2)):
        created = client.create("same", path, **fields)
        shown = [created, *(client.patch(f"{path}/same", {}) for _ in range(2))]
        assert len({each["metadata"]["resourceVersion"] for each in shown}) == versions
