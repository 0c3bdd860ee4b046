"""The traces of other schedulers and controllers, and the evidence that makes a violation a hazard."""

import json

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.check.hazards import is_hazard
from kubeproof.conformance.run.limits import Limits
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs, pod_spec, time

AUDIT = ("audit.log",)
WATCH = ("watches.ndjson",)
BOTH = AUDIT + WATCH
TAINTED = {"taints": [{"key": "reserved", "effect": "NoSchedule"}]}
CAPACITY = "bind_within_capacity"
TERM = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "web"}}}
APART = {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [TERM]}}}


def start(**spec):
    logs = Logs()
    logs.write("admin", "nodes", "/n", metadata={"labels": {"zone": "a"}}, spec=spec, status={"allocatable": {"cpu": "1"}})
    return logs


def create(logs, name, cpu="100m", **spec):
    logs.write("admin", "pods", f"team/{name}", metadata={"labels": {"app": "web"}}, spec=pod_spec(cpu, **spec), status={})


def place(logs, name, cpu="100m", user="packer", **spec):
    create(logs, name, cpu, **spec)
    logs.bind(user, f"team/{name}", "n")
    return logs


def list_events(logs):
    """Return the changes as one watch."""
    kinds = {"a1/nodes": "Node", "a1/pods": "Pod"}
    return [
        {"type": line["type"], "object": {"apiVersion": "v1", "kind": kinds[line["stream"]]} | line["object"]}
        for line in logs.watches
        if line["stream"] in kinds and line.get("type") in ("ADDED", "MODIFIED")
    ]


@pytest.fixture
def check(tmp_path):
    def check_logs(logs, form, *profiles):
        if isinstance(form, tuple):
            logs.bookmarks()
            path = logs.save(tmp_path, form)
        else:
            path = tmp_path / "trace.json"
            lines = [event if form == "events" else event["object"] for event in list_events(logs)]
            path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return check_file(str(path), None, Limits(), scheduler_profiles=profiles)

    return check_logs


@pytest.mark.parametrize("form", ["objects", "events", WATCH], ids=str)
@pytest.mark.parametrize(
    ("node", "pod", "violated"),
    [
        (TAINTED, {}, "taints_are_tolerated"),
        ({"unschedulable": True}, {}, "taints_are_tolerated"),
        ({}, {"nodeSelector": {"zone": "b"}}, "nodes_are_selected"),
        ({}, APART, "anti_affinity_is_kept"),
    ],
)
def test_a_watch_proves_a_wrong_binding(check, form, node, pod, violated):
    result = check(place(place(start(**node), "a", **pod), "b", **pod), form)
    assert result.property == violated
    assert "Node n" in result.details.violations[0].evidence[1].what


@pytest.mark.parametrize("form", ["objects", "events", WATCH], ids=str)
def test_a_right_binding_is_checked(check, form):
    result = check(place(start(**TAINTED), "a", tolerations=[{"key": "reserved", "operator": "Exists"}]), form)
    assert result.details.properties["taints_are_tolerated"] == "holds"
    assert not result.details.warnings


@pytest.mark.parametrize("form", ["objects", WATCH, BOTH], ids=str)
@pytest.mark.parametrize("scheduler", ["packer", "default-scheduler"])
def test_a_scheduler_of_any_name_is_held_to_taints_and_selectors(check, form, scheduler):
    tainted = check(place(start(**TAINTED), "a", schedulerName=scheduler), form)
    assert tainted.property == "taints_are_tolerated"
    assert f"{'packer' if form == BOTH else scheduler} binds" in tainted.message
    assert check(place(start(), "a", schedulerName=scheduler, nodeSelector={"zone": "b"}), form).property == "nodes_are_selected"
    assert check(place(start(), "a", schedulerName=scheduler), form).details.properties["taints_are_tolerated"] == "holds"


@pytest.mark.parametrize("form", ["objects", WATCH, BOTH], ids=str)
def test_another_scheduler_is_held_to_all_filters_if_it_is_named(check, form):
    logs = place(place(start(), "a", schedulerName="packer", **APART), "b", schedulerName="packer", **APART)
    unnamed = check(logs, form)
    assert unnamed.verdict == "holds"
    assert "--scheduler-profile packer" in unnamed.details.not_judged["anti_affinity_is_kept"]
    assert check(logs, form, "packer").property == "anti_affinity_is_kept"


@pytest.mark.parametrize(("quiet_s", "error", "verdict"), [(60, None, "violated"), (0, None, "unknown"), (60, "EOF", "unknown")])
def test_a_long_silence_of_the_nodes_replaces_their_bookmark(tmp_path, quiet_s, error, verdict):
    logs = place(start(**TAINTED), "a")
    logs.now += quiet_s
    logs.close()
    logs.watches = [line | {"error": error} if line["kind"] == "CLOSE" else line for line in logs.watches]
    assert check_file(str(logs.save(tmp_path, WATCH)), None, Limits()).verdict == verdict


def test_a_deletion_that_responds_with_the_version_before_keeps_its_sender(check):
    logs = place(start(), "a", terminationGracePeriodSeconds=30)
    logs.write("admin", "pods", "team/a", spec=logs.objects["pods", "team/a"]["spec"], status={"phase": "Running"})
    running = logs.objects["pods", "team/a"]
    logs.now += 20
    logs.delete("system:serviceaccount:kube-system:generic-garbage-collector", "pods", "team/a")
    logs.audit[-1]["responseObject"] = running
    properties = check(logs, BOTH).details.properties
    assert (properties["revision_unique"], properties["pods_end_first"]) == ("violated", "violated")


def test_a_pod_with_the_name_of_a_lease_is_no_paused_leader(check):
    logs = start()
    logs.write("admin", "pods", "kube-system/kube-scheduler", spec=pod_spec(), status={})
    logs.write("admin", "nodes", "/n", spec=TAINTED, status={})
    logs.now += 20
    assert check(place(logs, "a"), BOTH).details.properties["taints_are_tolerated"] == "unknown"


@pytest.mark.parametrize(("replicas", "verdict"), [(2, "holds"), (3, "unknown")])
@pytest.mark.parametrize("form", [WATCH, BOTH], ids=str)
def test_a_rule_that_has_seen_its_violation_does_not_hold_for_lack_of_an_actor(check, form, replicas, verdict):
    logs = Logs()
    logs.watches += [logs.watches[0] | {"stream": f"a1/{kind}"} for kind in ("deployments", "replicasets")]
    spec = {"replicas": 1, "selector": {}, "template": {"spec": pod_spec()}}
    logs.write("admin", "deployments", "team/web", spec=spec, status={})
    logs.write("toy", "deployments", "team/web", spec=spec, status={"replicas": 0})
    logs.audit[-1]["objectRef"]["subresource"] = "status"
    uid = logs.objects["deployments", "team/web"]["metadata"]["uid"]
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": uid, "controller": True}
    logs.write(
        "toy", "replicasets", "team/a", metadata={"ownerReferences": [owner]}, spec=spec | {"replicas": replicas}, status={}
    )
    result = check(logs, form)
    assert result.verdict == verdict
    assert [suspect.property for suspect in result.details.unconfirmed] == ["surge_is_kept"] * (verdict == "unknown")


@pytest.mark.parametrize("profiles", [(), ("default-scheduler",)], ids=str)
def test_an_update_after_an_unlogged_binding_is_no_binding(check, profiles):
    logs = start(**TAINTED)
    create(logs, "a")
    logs.bind("manager", "team/a", "n")
    logs.audit.pop()
    logs.write("manager", "pods", "team/a", spec=pod_spec("100m", nodeName="n"))
    details = check(logs, AUDIT, *profiles).details
    assert not details.warnings
    assert not details.violations
    assert not details.unconfirmed


def test_a_watch_without_nodes_says_that_it_lacks_them(check):
    [warning] = check(place(Logs(), "a"), "objects").details.warnings
    assert "taints and selectors" in warning.what
    assert "list of all nodes" in warning.what


def test_a_binding_that_only_a_stale_cache_justifies_is_named(check):
    logs = start()
    logs.write("admin", "nodes", "/n", spec=TAINTED, status={})
    result = check(place(logs, "a"), "objects")
    assert result.verdict == "holds"
    [warning] = result.details.warnings
    assert warning.line == 4
    assert "taints_are_tolerated" in warning.what


def test_the_surplus_pod_of_an_unknown_sender_is_named(check):
    logs = Logs()
    logs.write("admin", "replicasets", "team/web", spec={"replicas": 1, "selector": {}, "template": {}}, status={})
    uid = logs.objects["replicasets", "team/web"]["metadata"]["uid"]
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": uid, "controller": True}
    for name in "team/a", "team/b":
        logs.write("toy", "pods", name, metadata={"ownerReferences": [owner]}, spec=pod_spec())
    details = check(logs, WATCH).details
    assert "no audit log tells who has written" in details.not_judged["replicas_not_exceeded"]
    assert any("at most 1 active pods, got 2" in warning.what for warning in details.warnings)


def cite(result, property_):
    [violation] = [each for each in result.details.violations if each.property == property_]
    return "\n".join(line.what for line in violation.evidence)


@pytest.mark.parametrize("form", ["objects", WATCH, BOTH], ids=str)
def test_one_scheduler_has_no_excuse(check, form):
    result = check(place(place(start(), "a", "600m"), "b", "600m"), form)
    assert result.property == CAPACITY
    assert not is_hazard(result, CAPACITY)
    assert "no second scheduler" in result.details.violations[0].cause


@pytest.mark.parametrize(("cpu", "pause_s", "is_excused"), [("600m", 0, True), ("600m", 600, False), ("2", 0, False)])
def test_a_second_scheduler_excuses_only_what_it_explains(check, cpu, pause_s, is_excused):
    logs = place(start(), "a", "600m", "spreader")
    logs.now += pause_s
    result = check(place(logs, "b", cpu), BOTH)
    assert is_hazard(result, CAPACITY) == is_excused
    assert ("spreader binds team/a" in cite(result, CAPACITY)) == is_excused


def test_a_watch_shows_two_schedulers_by_their_names(check):
    result = check(place(place(start(), "a", "600m", schedulerName="spreader"), "b", "600m"), WATCH)
    assert is_hazard(result, CAPACITY)
    assert "team/a is bound by spreader" in cite(result, CAPACITY)


@pytest.mark.parametrize("is_pending", [True, False])
def test_a_takeover_excuses_only_pods_that_were_pending(check, is_pending):
    logs = start()
    logs.lease("first", LEASE, "one", 5)
    if not is_pending:
        logs.lease("second", LEASE, "two", 5)
    create(logs, "b", "600m")
    logs.lease("second", LEASE, "two", 5)
    place(logs, "a", "600m").bind("first", "team/b", "n")
    result = check(logs, WATCH)
    assert is_hazard(result, CAPACITY) == is_pending
    assert ("two takes Lease" in cite(result, CAPACITY)) == is_pending


@pytest.mark.parametrize(("pause_s", "is_excused"), [(0, True), (600, False)])
def test_only_a_recently_deleted_node_can_be_cached(check, pause_s, is_excused):
    logs = start()
    logs.delete("admin", "nodes", "/n")
    logs.now += pause_s
    result = check(place(logs, "a"), BOTH)
    assert result.property == "bind_to_existing_node"
    assert is_hazard(result, result.property) == is_excused


@pytest.mark.parametrize("was_leader", [True, False])
def test_only_a_former_leader_is_excused_for_its_write(check, was_leader):
    logs = start()
    if was_leader:
        logs.lease("scheduler-1", LEASE, "one", 5)
    logs.lease("scheduler-2", LEASE, "two", 5)
    logs.read("scheduler-1", "leases", LEASE)
    place(logs, "a", user="scheduler-1").lease("scheduler-2", LEASE, "two", 5)
    result = check(logs, AUDIT)
    assert result.property == "one_active_leader"
    assert is_hazard(result, result.property) == was_leader


@pytest.mark.parametrize("is_paused", [True, False])
def test_only_a_paused_manager_is_excused_for_a_taint(check, is_paused):
    logs = start()
    logs.lease("manager", "kube-system/kube-controller-manager", "one", 15 if is_paused else 120)
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/n", "n", 40)
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": time(logs.now)}
    logs.write("manager", "nodes", "/n", spec={"taints": [taint]})
    result = check(logs, BOTH)
    assert is_hazard(result, "no_evict_healthy") == is_paused
    assert ("pauses" in cite(result, "no_evict_healthy")) == is_paused
