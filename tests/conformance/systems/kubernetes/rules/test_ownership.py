"""The rules about owners, namespaces and tokens, in cases of real clusters that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.states import Store, Unrecorded
from kubeproof.conformance.systems.kubernetes.rules import ownership
from kubeproof.conformance.systems.kubernetes.rules.ownership import COLLECTOR, FOREGROUND, NAMESPACES
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, changed, make, owned_by, timestamp

PROXY = make("Proxy", "edge")
POD = make("Pod", "p", owned_by(PROXY, "example.com/v1"))
SHOP = make("Namespace", "shop", {"namespace": ""})
DELETED = {"deletionTimestamp": timestamp()}
UNDISCOVERED = {"conditions": [{"type": "NamespaceDeletionDiscoveryFailure", "status": "True"}]}


@pytest.fixture
def cluster():
    return Cluster(ownership)


def test_a_custom_owner_that_caches_may_lack_keeps_its_dependent(cluster):
    cluster.put(PROXY, kind="proxies.example.com")
    cluster.put(POD)
    assert cluster.write(COLLECTOR, POD, None) == {
        "owned_objects_stay": "expected only removed or waiting owners, got Proxy edge"
    }


@pytest.mark.parametrize(("kind", "is_owner"), [("Node", False), ("proxy", True), ("PartialObjectMetadata", True)])
def test_an_owner_of_another_kind_is_absent(cluster, kind, is_owner):
    cluster.put(PROXY | {"kind": kind}, POD)
    assert ("owned_objects_stay" in cluster.write(COLLECTOR, POD, None)) == is_owner


def test_an_owner_in_another_namespace_is_absent(cluster):
    cluster.put(changed(PROXY, metadata={"namespace": "blog"}), POD)
    assert cluster.write(COLLECTOR, POD, None) == {}


@pytest.mark.parametrize("is_settled", [False, True])
def test_an_owner_may_have_been_read_while_it_waited(cluster, is_settled):
    cluster.put(POD, *[changed(PROXY, metadata=DELETED | {"finalizers": [finalizer]}) for finalizer in (FOREGROUND, "a.io/b")])
    if is_settled:
        cluster.settle()
    assert ("owned_objects_stay" in cluster.write(COLLECTOR, POD, None)) == is_settled


@pytest.mark.parametrize("is_settled", [False, True])
def test_an_owner_waits_only_for_observed_dependents(cluster, is_settled):
    owner = changed(PROXY, metadata=DELETED | {"finalizers": [FOREGROUND]})
    cluster.put(owner, POD)
    if is_settled:
        cluster.settle()
    assert ("owners_wait_for_dependents" in cluster.write(COLLECTOR, owner, None)) == is_settled


def test_a_token_outlives_the_time_before_its_account(cluster):
    token = make("Secret", "bot", {"annotations": {"kubernetes.io/service-account.name": "bot"}})
    account = make("ServiceAccount", "bot")
    cluster.put(account, token)
    assert [*cluster.write("tokens-controller", token, None)] == ["tokens_stay"]
    cluster.put(token)
    cluster.write("alice", account, None)
    assert cluster.write("tokens-controller", token, None) == {}


def test_custom_objects_of_a_live_namespace_stay(cluster):
    cluster.put(SHOP, PROXY)
    assert [*cluster.write(NAMESPACES, PROXY, None)] == ["only_deleted_namespaces_are_emptied"]


def test_an_owner_is_missed_only_if_its_kind_is_defined(cluster):
    cluster.put(SHOP, POD)
    assert "garbage_is_collected" not in cluster.converge()
    spec = {"group": "example.com", "names": {"kind": "Proxy"}}
    cluster.put(make("CustomResourceDefinition", "proxies.example.com", {"namespace": ""}, spec=spec))
    assert cluster.converge()["garbage_is_collected"] == "Pod shop/p: expected owners that exist, got the removed Proxy edge"


def test_a_deleted_namespace_remains_only_for_a_finalizer(cluster):
    cluster.put(changed(SHOP, metadata=DELETED), PROXY)
    assert [*cluster.converge()] == ["namespaces_are_furnished"]
    cluster.put(changed(PROXY, metadata=DELETED | {"finalizers": ["a.io/b"]}))
    assert cluster.converge() == {}


@pytest.mark.parametrize(
    ("is_reported", "spec", "available", "waits"),
    [
        (True, {"service": {"name": "metrics"}}, "False", True),
        (True, {"service": {"name": "metrics"}}, "True", False),
        (True, {}, "Unknown", False),
        (False, {"service": {"name": "metrics"}}, "False", False),
    ],
)
def test_a_deleted_namespace_waits_for_an_aggregated_api_that_is_down(cluster, is_reported, spec, available, waits):
    status = {"conditions": [{"type": "Available", "status": available}]}
    cluster.put(make("APIService", "v1.example.com", {"namespace": ""}, spec=spec, status=status))
    cluster.put(changed(SHOP, metadata=DELETED, status=UNDISCOVERED if is_reported else {}))
    assert [*cluster.converge()] == ([] if waits else ["namespaces_are_furnished"])


def test_unwatched_aggregated_apis_leave_only_the_namespace_open_that_reports_one(cluster, monkeypatch):
    def require(_store, kind, *_):
        if kind == "apiservices":
            raise Unrecorded(kind)

    monkeypatch.setattr(Store, "require", require)
    cluster.put(changed(SHOP, metadata=DELETED, status=UNDISCOVERED))
    with pytest.raises(Unrecorded):
        ownership.namespaces_are_furnished.holds(None, cluster.history)
    cluster.put(make("Namespace", "blog", {"namespace": ""} | DELETED))
    assert cluster.converge()["namespaces_are_furnished"].startswith("Namespace blog: expected its removal")


def test_nothing_is_in_a_removed_namespace(cluster):
    cluster.put(PROXY)
    assert [*cluster.converge()] == ["garbage_is_collected"]
