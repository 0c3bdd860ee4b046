"""The rules about nodes and the cloud, on histories that no script has."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules import cloud, nodes
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.cloud.calls import DeleteRoute
from kubeproof.impl.cloud.resources import Instance, Resources
from tests.conformance.systems.kubernetes.rules.clusters import NOW, changed, make, timestamp

UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}
TERMINATING = {"deletionTimestamp": timestamp(), "deletionGracePeriodSeconds": 30}


def node(name="n", ready="True", **spec):
    metadata = {"namespace": "", "creationTimestamp": timestamp(-100)}
    return make("Node", name, metadata, spec=spec, status={"conditions": [{"type": "Ready", "status": ready}]})


def pod(**spec):
    return make("Pod", "web", spec={"nodeName": "n", "terminationGracePeriodSeconds": 30} | spec)


def put(history, value, actor="alice", ago_s=100):
    """Return a write that is added to a history. Caches lag by five seconds."""
    kind, metadata = f"{value['kind'].lower()}s", value["metadata"]
    old = history.objects.get(kind, metadata["name"], metadata["namespace"])
    write = Write(actor, kind, old, value, time=NOW - ago_s)
    history.forget_until(write.time - 5)
    history.add(write)
    return write


def remove(history, value, actor):
    write = Write(actor, f"{value['kind'].lower()}s", value, None, time=NOW)
    history.forget_until(NOW - 5)
    history.add(write)
    return write


def history_of(*values, **parts):
    history = History(NOW, **parts)
    for value in (*values, make("Secret", "last")):
        put(history, value)
    return history


@pytest.mark.parametrize(("tolerated_s", "is_kept"), [(60, True), (61, False), (None, False)])
def test_a_toleration_is_checked_although_the_taint_is_older_than_any_cache(tolerated_s, is_kept):
    toleration = {"operator": "Exists"} | ({"tolerationSeconds": tolerated_s} if tolerated_s else {})
    history = history_of(node(), pod(tolerations=[toleration]))
    put(history, node(taints=[UNREACHABLE]), ago_s=60)
    write = put(history, changed(pod(tolerations=[toleration]), metadata=TERMINATING), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.evicted_for_a_taint.holds(write, history)) is is_kept


@pytest.mark.parametrize(("ago_s", "is_kept"), [(2, True), (20, False)])
def test_only_a_stale_cache_justifies_an_eviction_for_a_removed_taint(ago_s, is_kept):
    history = history_of(node(taints=[UNREACHABLE]), pod())
    put(history, node(), ago_s=ago_s)
    put(history, make("Secret", "later"), ago_s=0)
    write = put(history, changed(pod(), metadata=TERMINATING), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.evicted_for_a_taint.holds(write, history)) is is_kept


@pytest.mark.parametrize(
    ("taints", "tolerated_s", "is_kept"), [([UNREACHABLE], 60, True), ([UNREACHABLE], 61, False), ([], 0, False)]
)
def test_a_timer_outlasts_the_removal_of_its_node(taints, tolerated_s, is_kept):
    web = pod(tolerations=[{"operator": "Exists", "tolerationSeconds": tolerated_s}])
    history = history_of(node(), web)
    put(history, node(taints=taints), ago_s=60)
    history.add(Write("alice", "nodes", node(taints=taints), None, time=NOW - 30))
    put(history, make("Secret", "later"), ago_s=10)
    write = put(history, changed(web, metadata=TERMINATING), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.evicted_for_a_taint.holds(write, history)) is is_kept


@pytest.mark.parametrize(("key", "is_kept"), [("maintenance", True), (UNREACHABLE["key"], False)])
def test_only_an_administrator_evicts_pods_in_an_outage(key, is_kept):
    history = history_of(node(ready="Unknown", taints=[UNREACHABLE | {"key": key}]), pod())
    write = put(history, changed(pod(), metadata=TERMINATING), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.outage_evicts_nobody.holds(write, history)) is is_kept


@pytest.mark.parametrize(("actor", "is_violated"), [("replicaset-controller", False), (KUBELET, True)])
def test_a_deletion_may_race_with_the_binding(actor, is_violated):
    history = history_of(pod(nodeName=""))
    put(history, pod(), SCHEDULER, 0)
    assert (nodes.pods_end_first.holds(remove(history, pod(), actor), history) is not None) is is_violated


def test_a_kubelet_deletes_mirror_pods_immediately():
    mirror = changed(pod(), metadata={"annotations": {"kubernetes.io/config.mirror": "hash"}})
    history = history_of(mirror)
    assert nodes.pods_end_first.holds(remove(history, mirror, KUBELET), history) is None


def test_a_terminating_pod_of_a_deleted_node_is_collected():
    history = history_of(changed(pod(), metadata=TERMINATING))
    write = remove(history, changed(pod(), metadata=TERMINATING), nodes.COLLECTOR)
    assert nodes.only_stranded_pods_are_collected.holds(write, history) is True


@pytest.mark.parametrize(("ago_s", "is_kept"), [(40, False), (51, True)])
def test_a_renewal_postpones_the_end_of_the_grace_period(ago_s, is_kept):
    history = history_of(node(), make("Lease", "n", {"namespace": "kube-node-lease"}, spec={"renewTime": timestamp(-ago_s)}))
    write = put(history, node(ready="Unknown"), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.only_silent_nodes_are_unknown.holds(write, history)) is is_kept


@pytest.mark.parametrize(("first", "is_kept"), [("alice", True), (nodes.NODE_CONTROLLER, False)])
@pytest.mark.parametrize("cidr", ["10.0.0.0/23", "010.0.0.0/23"])
def test_the_allocator_knows_at_least_its_own_ranges(first, is_kept, cidr):
    history = history_of(node("a"), node("b"))
    put(history, node("a", podCIDRs=["fd00:1::/64", cidr]), first, 1)
    write = put(history, node("b", podCIDRs=["10.0.1.0/24"]), nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.ranges_are_disjoint.holds(write, history)) is is_kept


@pytest.mark.parametrize(("ago_s", "is_kept"), [(2, True), (20, False)])
def test_a_deleted_node_gets_pods_only_while_it_may_be_cached(ago_s, is_kept):
    history = history_of(node(), pod(nodeName=""))
    history.add(Write("alice", "nodes", node(), None, time=NOW - ago_s))
    put(history, make("Secret", "later"), ago_s=0)
    assert bool(nodes.gone_nodes_get_no_pods.holds(put(history, pod(), SCHEDULER, 0), history)) is is_kept


@pytest.mark.parametrize(("ago_s", "is_kept"), [(2, True), (20, False)])
def test_a_node_loses_its_route_only_if_it_has_just_come(ago_s, is_kept):
    history = history_of()
    put(history, node(podCIDRs=["10.0.1.0/24"]), ago_s=ago_s)
    put(history, make("Secret", "later"), ago_s=0)
    history.forget_until(NOW - 5)
    assert bool(cloud.routes_stay.holds(DeleteRoute("n", "10.0.1.0/24"), history)) is is_kept


@pytest.mark.parametrize("is_new", [True, False])
def test_a_node_without_a_provider_id_has_the_instance_of_its_name(is_new):
    history = history_of(node(ready="Unknown"), cloud=Cloud(Resources((Instance("n", "demo://1"),))))
    if is_new:
        history.cloud.state = history.cloud.state._replace(past=((NOW, Resources()),))
    write = remove(history, node(ready="Unknown"), nodes.NODE_CONTROLLER)
    assert bool(cloud.nodes_with_instances_stay.holds(write, history)) is is_new


@pytest.mark.parametrize("has_condition", [False, True])
def test_only_a_node_without_a_ready_condition_gets_the_startup_grace(has_condition):
    new = changed(node(), metadata={"creationTimestamp": timestamp(-55)})
    history = history_of(new if has_condition else new | {"status": {}})
    write = put(history, new | {"status": node(ready="Unknown")["status"]}, nodes.NODE_CONTROLLER, 0)
    assert bool(nodes.only_silent_nodes_are_unknown.holds(write, history)) == has_condition
