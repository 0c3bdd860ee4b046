"""Nodes that become unreachable, and the taints that they get."""

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED, NO_BUGS
from kubeproof.impl.controllers.node_lifecycle import Memory, Sign, node_lifecycle
from kubeproof.impl.controllers.zones import EXCLUDED, FULL, NORMAL, Zone, rate_of, state_of
from tests.impl.controllers.nodes import MERGE, NODES, PODS, READY, Nodes
from tests.impl.syncs import (
    NOW,
    ago,
    list_keys,
    make,
    make_node,
    make_pod,
    sync,
)


def test_a_silent_node() -> None:
    nodes = Nodes()
    nodes.run(200)
    assert nodes.ready(f"{NODES}/n0") == "True"
    nodes.silent = {"n0"}
    nodes.run(70)
    assert nodes.ready(f"{NODES}/n0") == "Unknown"
    assert nodes.taints("n0") == {("unreachable", "NoSchedule"), ("unreachable", "NoExecute")}
    assert [nodes.ready(f"{PODS}/{name}") for name in ("n0", "n1")] == ["False", "True"]
    nodes.do("PATCH", f"{NODES}/n0/status", {"status": {"conditions": READY}}, **MERGE)
    nodes.silent = set()
    nodes.run(10)
    assert not nodes.taints("n0")


def test_nobody_is_evicted_when_all_nodes_are_silent() -> None:
    nodes = Nodes()
    nodes.silent = {*nodes.names}
    nodes.run(200)
    assert {nodes.ready(f"{NODES}/{name}") for name in nodes.names} == {"Unknown"}
    assert {taint for name in nodes.names for taint in nodes.taints(name)} == {("unreachable", "NoSchedule")}


CONTROLLER = node_lifecycle(DEFAULT, NO_BUGS)
HEALTHY = Zone(NORMAL, 0.1)
FRESH = Sign("", "", NOW)


def monitor(*cached, sign=FRESH, zone=HEALTHY, due_s=0, **options):
    """Run a step for the node `node`, which is known by a sign of life, in a zone with the healthy node `other`."""
    signs = {"node": sign, "other": FRESH} if sign else {}
    return sync(CONTROLLER, make_node("other"), *cached, memory=Memory(NOW + due_s, (*signs.items(),), (("/", zone),)), **options)


def taint(name):
    return {"taints": [{"key": f"node.kubernetes.io/{name}", "effect": "NoExecute"}]}


def renew(age_s):
    return make("Lease", "node", metadata={"namespace": "kube-node-lease"}, spec={"renewTime": ago(age_s)})


def register(age_s):
    return make("Node", "node", metadata={"creationTimestamp": ago(age_s)})


@pytest.mark.parametrize(
    ("cached", "sign", "reason"),
    [
        ([make_node()], Sign("", "", NOW - 50), None),
        ([make_node()], Sign("", "", NOW - 51), "NodeStatusUnknown"),
        ([make_node()], Sign("earlier", "", NOW - 51), None),
        ([register(100)], Sign("removed", "", NOW - 61), "NodeStatusNeverUpdated"),
        ([make_node(), renew(99)], Sign("", ago(100), NOW - 51), None),
        ([make_node(), renew(101)], Sign("", ago(100), NOW - 51), "NodeStatusUnknown"),
        ([make_node()], None, None),
        ([register(60)], None, None),
        ([register(61)], None, "NodeStatusNeverUpdated"),
        ([register(61), renew(99)], None, None),
    ],
)
def test_a_node_is_unknown_after_its_grace_period_without_a_new_sign_of_life(cached, sign, reason):
    assert monitor(*cached, sign=sign).conditions.get("Ready") == reason


@pytest.mark.parametrize(
    ("node", "sign", "patches", "waiting"),
    [
        (make_node(ready="False"), FRESH, 0, ("node",)),
        (make_node(ready="False", spec=taint("not-ready")), FRESH, 0, ()),
        (make_node(ready="False", spec=taint("not-ready")), None, 1, ()),
        (make_node(ready="False", spec=taint("unreachable")), FRESH, 2, ()),
        (make_node(spec=taint("unreachable")), FRESH, 1, ()),
    ],
)
def test_only_the_first_taint_of_a_node_waits_for_its_turn(node, sign, patches, waiting):
    done = monitor(node, sign=sign)
    assert (len(done.writes), done.memory.zones[0][1].waiting, done.after_s) == (patches, waiting, 0.1 if waiting else 5)


@pytest.mark.parametrize("spec", [{}, taint("not-ready")])
def test_a_node_that_does_not_count_and_is_alone_in_its_zone_is_tainted_after_each_pass(spec):
    labels = {"topology.kubernetes.io/zone": "edge", "node.kubernetes.io/exclude-disruption": ""}
    done = monitor(make_node(ready="False", spec=spec, metadata={"labels": labels}))
    assert dict(done.memory.zones)["/edge"].waiting == ("node",)


def test_a_zone_taints_one_unhealthy_node_every_ten_seconds():
    zone = Zone(NORMAL, 0.1, NOW, ("deleted", "other", "node", "next"))
    done = monitor(make_node(ready="False"), make_node("next", "False"), zone=zone, due_s=30)
    assert (done.writes, done.memory.zones[0][1].waiting, done.after_s) == (["PATCH nodes/node"], ("next",), 10)
    assert monitor(make_node(), zone=HEALTHY.add("node")).memory.zones[0][1] == HEALTHY


@pytest.mark.parametrize(
    ("ready", "down", "rate"), [(1, 2, 0.1), (3, 3, 0.1), (2, 3, 0), (9, 11, 0), (20, 30, 0), (20, 31, 0.01), (0, 3, 0.1)]
)
def test_a_partly_disrupted_zone_slows_down_or_stops(ready, down, rate):
    assert rate_of(state_of([True] * ready + [False] * down, DEFAULT), ready + down, DEFAULT) == rate


def test_a_zone_changes_its_rate_with_its_state():
    assert monitor(*[make_node(name, "False") for name in "abc"]).memory.zones[0][1].rate == 0


@pytest.mark.parametrize(("state", "writes"), [(NORMAL, ["PATCH nodes/node"]), (FULL, [])])
def test_an_outage_of_all_counted_nodes_removes_their_taints_once(state, writes):
    excluded = make_node("other", metadata={"labels": {EXCLUDED: ""}})
    assert monitor(make_node(ready="False", spec=taint("not-ready")), excluded, zone=Zone(state, 0)).writes == writes


def test_after_an_outage_each_node_gets_a_new_grace_period():
    memory = monitor(make_node(), sign=Sign("", "", NOW - 40), zone=Zone(FULL, 0)).memory
    assert (dict(memory.signs)["node"], dict(memory.zones)) == (FRESH, {"/": HEALTHY})


@pytest.mark.parametrize(
    ("ready", "code", "marked", "known"),
    [
        ("True", 200, [], None),
        ("False", 200, ["b/status"], ("a", "b")),
        ("False", 404, ["b/status"], ("a", "b")),
        ("False", 400, ["b/status"], ("a",)),
    ],
)
def test_a_pod_that_appears_on_an_unready_node_is_marked(ready, code, marked, known):
    node, new = make_node(ready=ready), make_pod("b")
    done = monitor(node, make_pod("a"), new, sign=FRESH._replace(pods=("a",)), fails={"PUT": code})
    assert (done.list_names("PUT pods/"), dict(done.memory.signs)["node"].pods) == (marked, known)
    assert bool(list_keys(CONTROLLER, None, new, node)) == bool(marked)
    assert list_keys(CONTROLLER, new, new, node) == []


@pytest.mark.parametrize("old", [None, make_pod(state="unbound")])
def test_a_pod_that_arrives_unready_is_not_marked_when_it_becomes_ready(old):
    node, pod = make_node(ready="False"), make_pod(state="unready")
    assert list_keys(CONTROLLER, old, pod, node) == ["nodes"]
    sign = dict(monitor(node, pod, sign=FRESH._replace(pods=()), due_s=1).memory.signs)["node"]
    assert monitor(node, make_pod(), sign=sign).writes == []


EXPIRED = Sign("", "", NOW - 100)


@pytest.mark.parametrize(("codes", "attempts", "waiting"), [([409], 2, ("node", "sick")), ([403] * 5, 5, ("sick",))])
def test_a_failed_status_is_retried_and_holds_up_no_other_node(codes, attempts, waiting):
    done = monitor(make_node(), make_node("sick", "False"), sign=EXPIRED, fails={"PUT": codes})
    assert (done.writes, done.memory.zones[0][1].waiting) == (["PUT nodes/node/status"] * attempts, waiting)
    assert dict(done.memory.signs)["node"].time == EXPIRED.time


def test_a_new_attempt_notices_a_heartbeat_that_the_cache_lacks():
    alive = make_node(status={"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": ago(1)}]})
    done = monitor(make_node(), sign=EXPIRED, stored=[alive], fails={"PUT": [409]})
    assert (len(done.writes), dict(done.memory.signs)["node"].time) == (1, NOW)


def test_the_heartbeat_that_the_controller_writes_is_no_sign_of_life():
    sign = dict(monitor(register(100), sign=None).memory.signs)["node"]
    assert (sign.heartbeat, sign.time) == (ago(100), NOW - 100)


@pytest.mark.parametrize(("ready", "sign", "waiting"), [("True", FRESH, ("sick",)), ("False", None, ("node", "sick"))])
def test_a_taint_that_cannot_be_removed_holds_up_no_other_node(ready, sign, waiting):
    done = monitor(make_node(ready=ready, spec=taint("not-ready")), make_node("sick", "False"), sign=sign, fails={"PATCH": 403})
    assert done.memory.zones[0][1].waiting == waiting


def test_an_outage_stops_the_evictions_although_a_taint_cannot_be_removed():
    down = [make_node(name, "False", spec=taint("not-ready")) for name in ("other", "node")]
    done = monitor(*down, fails={"PATCH": [403]})
    assert (sorted(done.writes), done.has_failed) == (["PATCH nodes/node", "PATCH nodes/other"], False)
    assert dict(done.memory.zones) == {"/": Zone(FULL, 0)}


def test_a_new_attempt_takes_no_earlier_write_of_the_controller_for_a_sign_of_life():
    written = monitor(register(100), sign=None).status
    done = monitor(register(100), sign=None, stored=[register(100) | {"status": written}], fails={"PUT": [409]})
    assert dict(done.memory.signs)["node"].time == NOW - 100


def test_a_new_attempt_still_marks_the_pods_that_an_earlier_pass_could_not():
    controller = node_lifecycle(DEFAULT, AS_RELEASED)
    memory = Memory(NOW, (("node", EXPIRED._replace(has_unmarked_pods=True)),), ())
    done = sync(controller, make_node(), make_pod(), memory=memory, stored=[make_node(ready="Unknown")], fails={"PUT": [409]})
    assert done.list_names("PUT pods/") == ["web/status"]


def test_a_node_whose_taint_fails_loses_its_turn():
    zone = Zone(NORMAL, 0.1, NOW, ("node", "next"))
    done = monitor(make_node(ready="False"), make_node("next", "False"), zone=zone, due_s=30, fails={"PATCH": 403})
    assert (done.memory.zones[0][1].waiting, done.after_s) == (("next", "node"), 10)
