"""Single syncs of the Service controller, in a release and in the mix."""

import pytest

from kubeproof.impl.cloud.balancers import EXCLUDED, FINALIZER, encode_fields, list_backends
from kubeproof.impl.cloud.cloud import Behaviour, Cloud
from kubeproof.impl.cloud.merged_service_sync import Memory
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
    sync,
)

NEW = make("Service", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
WEB = edit(NEW, metadata={"finalizers": [FINALIZER]}, status={"loadBalancer": {"ingress": [{"ip": "192.0.2.10"}]}})
INTERNAL = make("Service", spec={"type": "ClusterIP"})
OF_SERVICES, OF_NODES, MERGED = controllers(Cloud())
SYNCED = Memory(encode_fields(WEB))
ENSURE, UPDATE, DELETE = "EnsureLoadBalancer", "UpdateLoadBalancer", "EnsureLoadBalancerDeleted"


def make_cloud(*refused, **behaviour):
    return Cloud(
        Resources(balancers=(Balancer("default/web", (), (), "192.0.2.10"),)), Behaviour(frozenset(refused), **behaviour)
    )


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
    assert list_keys(OF_SERVICES, old, new) == list_keys(MERGED, old, new) == keys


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
    assert bool(list_keys(OF_NODES, make_node(), node)) == bool(list_keys(MERGED, make_node(), node, WEB)) == starts_sync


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


@pytest.mark.parametrize(
    ("cached", "memory", "refused", "calls", "writes"),
    [
        ([NEW], None, [], [ENSURE], 2),
        ([WEB], SYNCED, [], [], 0),
        ([WEB, make_node()], None, [], [ENSURE], 0),
        ([WEB, make_node()], SYNCED, [], [UPDATE], 0),
        ([WEB, make_node()], SYNCED, [UPDATE], [UPDATE, ENSURE], 0),
        ([edit(WEB, metadata=DELETED)], SYNCED, [], [DELETE], 2),
        ([INTERNAL], SYNCED, [], [DELETE], 0),
        ([], SYNCED, [], [DELETE], 0),
        ([], None, [], [], 0),
    ],
)
def test_the_calls_of_the_mix(cached, memory, refused, calls, writes):
    cloud = make_cloud(*refused)
    done = sync(controllers(cloud)[2], *cached, memory=memory)
    assert (list_calls(cloud), len(done.writes)) == (calls, writes)


@pytest.mark.parametrize(
    ("refused", "code", "failures", "after_s", "counted"), [([], 200, 1, 3, 1), ([ENSURE], 200, 1, 10, 2), ([], 500, 9, 300, 10)]
)
def test_the_mix_waits_for_a_slow_call_and_backs_off_after_a_failure(refused, code, failures, after_s, counted):
    done = sync(controllers(make_cloud(*refused, slow_s=3))[2], NEW, memory=Memory(failures=failures), fails={"PATCH": code})
    assert (done.after_s, done.memory.failures) == (after_s, counted)
