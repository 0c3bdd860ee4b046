"""Single syncs of the Service controller."""

import pytest

from kubeproof.impl.cloud.balancers import EXCLUDED, FINALIZER, list_backends
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import Balancer, Resources
from kubeproof.impl.cloud.services import SYNCED_SERVICES, controllers
from kubeproof.impl.cloud.taints import TO_BE_DELETED
from tests.impl.syncs import (
    DELETED,
    KEY,
    NOW,
    Sync,
    edit,
    holds,
    list_keys,
    make,
    make_node,
    make_view,
)

NEW = make("Service", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
WEB = edit(NEW, metadata={"finalizers": [FINALIZER]}, status={"loadBalancer": {"ingress": [{"ip": "192.0.2.10"}]}})
INTERNAL = make("Service", spec={"type": "ClusterIP"})
OF_SERVICES, OF_NODES = controllers(Cloud())
ENSURE, DELETE = "EnsureLoadBalancer", "EnsureLoadBalancerDeleted"


def make_cloud():
    return Cloud(Resources(balancers=(Balancer("default/web", (), (), "192.0.2.10"),)))


def list_calls(cloud):
    return [type(call).__name__ for call in cloud.changes]


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [
        (None, NEW, [KEY]),
        (None, INTERNAL, []),
        (NEW, WEB, []),
        (INTERNAL, NEW, [KEY]),
        (WEB, edit(WEB, metadata={"annotations": {"a": "b"}}), [KEY]),
        (WEB, edit(WEB, metadata=DELETED), [KEY]),
        (None, edit(WEB, spec={"type": "ClusterIP"}), [KEY]),
    ],
)
def test_the_changes_of_a_service_that_start_a_sync(old, new, keys):
    assert list_keys(OF_SERVICES, old, new) == keys


@pytest.mark.parametrize(
    ("change", "is_backend", "starts_sync"),
    [
        ({"status": holds("Ready", "False")}, True, False),
        ({"spec": {"providerID": "id"}}, True, True),
        ({"metadata": {"labels": {EXCLUDED: ""}}}, False, True),
        ({"metadata": {"labels": {EXCLUDED: "false"}}}, True, False),
        ({"metadata": DELETED}, False, False),
        ({"spec": {"taints": [{"key": "other"}, {"key": TO_BE_DELETED}]}}, False, False),
    ],
)
def test_the_changes_of_a_node(change, is_backend, starts_sync):
    node = make_node(**change)
    assert bool(list_backends(make_view(node))) == is_backend
    assert bool(list_keys(OF_NODES, make_node(), node)) == starts_sync


@pytest.mark.parametrize(
    ("cached", "synced", "codes", "calls", "has_failed"),
    [
        ([WEB], WEB, [], [ENSURE], False),
        ([], WEB, [], [DELETE], False),
        ([], INTERNAL, [], [], False),
        ([NEW], None, [404], [], True),
        ([NEW], None, [200, 404], [ENSURE], False),
        ([NEW], None, [200, 400], [ENSURE], True),
        ([edit(WEB, spec={"loadBalancerClass": "other"})], None, [], [DELETE], False),
    ],
)
def test_the_calls_of_a_release(cached, synced, codes, calls, has_failed):
    cloud, view = make_cloud(), make_view(*cached)
    view.put(SYNCED_SERVICES, KEY, synced)
    done = Sync(controllers(cloud)[0].reconcile(view, None, KEY, NOW), cached, {"PATCH": codes})
    assert (list_calls(cloud), done.has_failed) == (calls, has_failed)
