"""The writes in logs reach the rules of rules/ in their order, and a rule holds only where the logs have all that it reads."""

import json

import pytest

import kubeproof
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import Tallies
from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, is_active, labels, namespace, node_of
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, CREATES, DELETES, SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.lag import BEYOND_SEARCH
from kubeproof.conformance.systems.kubernetes.rules.nodes import evicted_for_a_taint
from kubeproof.conformance.systems.kubernetes.rules.rule import expect, on
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, STEP_S, Logs, pod_spec, time
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings

CONTROLLER, BINDER = "system:serviceaccount:kube-system:pod-maker", "system:kube-scheduler"
EVICTOR = "system:serviceaccount:kube-system:node-controller"
AUDIT, WATCHES, ETCD = "audit.log", "watches.ndjson", "etcd.ndjson"
SOURCES = [(AUDIT,), (AUDIT, WATCHES), (AUDIT, ETCD), (AUDIT, WATCHES, ETCD)]
SPEC = pod_spec("1m", schedulerName="default-scheduler")


@on("pods", by="pod-maker", when=CREATES, source="pods")
def two_pods(write, history):
    """A namespace has at most two pods."""
    count = sum(map(is_active, history.objects.all("pods", namespace(write.value))))
    return expect(count <= 2, "at most 2 pods", count)


@on("pods", by=SCHEDULER, when=BINDS, reads="nodes", source="nodes")
def fast_disks(write, history):
    """A pod is bound to a node with a fast disk."""
    disks = [labels(state.get("nodes", node_of(write.value))).get("disk") for state in history.iter_recent_states("nodes")]
    return expect("ssd" in disks, "ssd", disks[0])


@on("pods", when=DELETES, source="pods")
def no_deletion(_write, _history):
    """No pod is deleted."""
    return expect(False, "no deletion", "one")


def check(logs, files=(AUDIT,), rules=(two_pods, fast_disks), **options):
    texts = {name: "".join(json.dumps(line) + "\n" for line in lines) for name, lines in logs.files(*files).items()}
    recordings = [Recording(name, iter([text.encode()])) for name, text in texts.items()]
    # These objects have only the fields that the rules read, so the reference cannot run on them.
    return decide_recordings(recordings, Limits(), rules=rules, custom_controllers=["all"], **options)


def verdict(logs, rule, files=(AUDIT,), **options):
    return check(logs, files, **options).properties.get(rule.id, "not checked")


def cluster(*pods):
    logs = Logs()
    logs.write("admin", "namespaces", "/team")
    logs.write("admin", "nodes", "/a", metadata={"labels": {"disk": "ssd"}})
    for name in pods:
        logs.write(CONTROLLER, "pods", f"team/{name}", spec=SPEC, status={})
    return logs


def ended(logs):
    logs.write("admin", "services", "team/last", spec={})
    logs.bookmarks()
    return logs


@pytest.mark.parametrize("files", SOURCES)
def test_a_violation_names_actor_object_values_and_line(files):
    [violation] = check(ended(cluster("a", "b", "c")), files).violations
    assert violation.message.endswith("pod-maker creates Pod team/c: expected at most 2 pods, got 3")
    assert (violation.evidence[0].file, violation.evidence[0].line) == (AUDIT, 5)


@pytest.mark.parametrize("files", SOURCES)
@pytest.mark.parametrize("with_status", [False, True])
def test_a_deletion_counts_with_or_without_a_version(files, with_status):
    logs = cluster("a", "b")
    logs.delete("admin", "pods", "team/a", with_status=with_status)
    logs.write(CONTROLLER, "pods", "team/c", spec=SPEC)
    assert verdict(ended(logs), two_pods, files) == "holds"


@pytest.mark.parametrize("files", [*SOURCES, (WATCHES,)])
@pytest.mark.parametrize(("disk", "expected"), [("ssd", "holds"), ("hdd", "violated")])
def test_a_binding_is_checked_although_its_response_has_no_version(files, disk, expected):
    logs = cluster("a")
    logs.write("admin", "nodes", "/b", metadata={"labels": {"disk": disk}})
    logs.bind(BINDER, "team/a", "b")
    assert verdict(ended(logs), fast_disks, files) == expected


def taint_pods(*names):
    logs = cluster()
    logs.write("admin", "nodes", "/b", spec={"taints": [{"key": "broken", "effect": "NoExecute"}]})
    for name in names:
        logs.write("admin", "pods", f"team/{name}", spec=SPEC | {"nodeName": "b"}, status={})
    return logs


@pytest.mark.parametrize(("pause_s", "expected"), [(2, "holds"), (8, "unknown")])
def test_a_sweep_of_evictions_may_outlast_its_taint(pause_s, expected):
    logs = taint_pods(*"abcdef")
    logs.write("admin", "nodes", "/b", spec={})
    for name in "abcdef":
        logs.now += (pause_s if name == "f" else 2) - STEP_S
        logs.delete(EVICTOR, "pods", f"team/{name}")
    assert verdict(ended(logs), evicted_for_a_taint, rules=[evicted_for_a_taint]) == expected


def relabelled(seconds):
    logs = cluster("a")
    logs.write("admin", "nodes", "/a", metadata={"labels": {"disk": "hdd"}})
    logs.now += seconds - STEP_S
    return logs


@pytest.mark.parametrize(
    ("seconds", "lag_s", "expected"), [(4, None, "holds"), (6, None, "unknown"), (6, 8, "holds"), (4, 2, "violated")]
)
def test_a_stale_cache_justifies_a_write_for_the_assumed_lag(seconds, lag_s, expected):
    logs = relabelled(seconds)
    logs.bind(BINDER, "team/a", "a")
    assert verdict(ended(logs), fast_disks, cache_lag_s=lag_s) == expected


@pytest.mark.parametrize("seconds", [8, 300])
def test_a_write_that_needs_a_longer_lag_is_unknown_with_that_lag(seconds):
    logs = relabelled(seconds)
    logs.bind(BINDER, "team/a", "a")
    [doubt] = check(ended(logs)).details.unconfirmed
    assert f"--cache-lag {seconds + 1}s" in doubt.evidence[0].what
    assert [verdict(logs, fast_disks, cache_lag_s=lag_s) for lag_s in (seconds - 1, seconds + 1)] == ["violated", "holds"]


def test_a_discarded_state_is_a_doubt_only_if_it_may_have_justified_the_write(monkeypatch):
    monkeypatch.setattr(Tallies, "spare_writes", 2)
    logs = relabelled(8)
    logs.write(CONTROLLER, "pods", "team/b", spec=SPEC, status={})
    for number in range(6):
        logs.write("admin", "namespaces", f"/other-{number}")
    logs.bind(BINDER, "team/a", "a")
    logs.write(CONTROLLER, "pods", "team/c", spec=SPEC, status={})
    result = check(ended(logs))
    assert [result.properties[rule.id] for rule in (fast_disks, two_pods)] == ["unknown", "violated"]
    assert result.details.unconfirmed[0].evidence[0].what == BEYOND_SEARCH
    assert verdict(logs, fast_disks, cache_lag_s=5) == "violated"


@pytest.mark.parametrize(("seconds", "expected"), [(30, "holds"), (70, "unknown")])
def test_the_cache_of_a_leader_that_has_not_renewed_may_be_older(seconds, expected):
    logs = cluster("a")
    logs.lease(BINDER, LEASE, "one", 100)
    logs.write("admin", "nodes", "/a", metadata={"labels": {"disk": "hdd"}})
    logs.now += seconds - STEP_S
    logs.bind(BINDER, "team/a", "a")
    assert verdict(ended(logs), fast_disks) == expected


def test_the_write_of_a_former_leader_is_a_hazard():
    logs = cluster("a")
    logs.write("admin", "nodes", "/b", metadata={"labels": {"disk": "hdd"}})
    for address, holder in (("192.0.2.1", "one"), ("192.0.2.2", "two"), ("192.0.2.2", "two")):
        logs.lease(BINDER, LEASE, holder, 5)
        logs.audit[-1]["sourceIPs"] = [address]
    logs.bind(BINDER, "team/a", "b")
    logs.audit[-1]["sourceIPs"] = ["192.0.2.1"]
    logs.lease(BINDER, LEASE, "two", 5)
    logs.audit[-1]["sourceIPs"] = ["192.0.2.2"]
    found = check(ended(logs))
    assert [each.property for each in found.violations] == ["one_active_leader"]
    [hazard] = found.details["former_leaders"]
    assert hazard["property"] == "fast_disks"
    assert hazard["is_hazard"]
    assert "a former leader was still active" in hazard["cause"]
    assert any("writes while two holds the Lease" in line["what"] for line in hazard["evidence"])
    assert "former leader" in found.not_judged["fast_disks"]


@pytest.mark.parametrize(("steady_s", "expected"), [(2, "unknown"), (20, "violated")])
def test_a_former_leader_excuses_no_write_whose_inputs_it_has_cached(steady_s, expected):
    logs = cluster("a")
    logs.write("admin", "nodes", "/b", metadata={"labels": {"disk": "hdd"}})
    logs.now += 20
    logs.write("admin", "nodes", "/b", metadata={"labels": {"disk": "tape"}})
    logs.now += steady_s - STEP_S
    for holder in ("one", "two", "two"):
        logs.lease(BINDER, LEASE, holder, 5)
    logs.bind(BINDER, "team/a", "b")
    assert verdict(ended(logs), fast_disks) == expected


def test_logs_that_begin_after_the_namespace_do_not_tell_its_pods():
    logs = ended(cluster("a", "b"))
    del logs.audit[0]
    assert "2 writes could not be checked: the logs lack pods" in check(logs).not_judged["two_pods"]
    assert verdict(logs, two_pods, (AUDIT, WATCHES)) == "holds"


def test_a_missing_request_makes_a_violation_uncertain():
    logs = cluster("a", "b")
    logs.write("admin", "pods", "team/a", spec=SPEC, status={"phase": "Failed"})
    del logs.audit[-1]
    logs.write(CONTROLLER, "pods", "team/c", spec=SPEC)
    logs.write("admin", "pods", "team/a", spec=SPEC, status={"phase": "Failed", "reason": "Evicted"})
    found = check(ended(logs))
    [write] = found.details.unconfirmed
    assert (found.properties["two_pods"], write.evidence[0].line) == ("unknown", 5)
    assert write.evidence[0].what.startswith("the logs lack writes of pods")
    assert "pod-maker creates Pod team/c" in found.gaps[0].reason


def test_writes_without_bodies_get_an_audit_rule():
    logs = ended(cluster("a", "b", "c"))
    for line in logs.audit:
        if line["objectRef"]["resource"] == "pods":
            del line["requestObject"], line["responseObject"]
    found = check(logs)
    assert found.not_judged["two_pods"].startswith("3 writes could not be checked")
    assert any("two_pods" in ids and "pods, pods/*" in rule for rule, ids in found.details["audit_rules"].items())


@pytest.mark.parametrize(("pods", "expected"), [("ab", "holds"), ("abc", "not checked")])
def test_a_watch_alone_blames_no_controller(pods, expected):
    assert verdict(ended(cluster(*pods)), two_pods, (WATCHES,)) == expected


def test_a_user_is_not_held_to_the_rule_of_a_controller():
    logs = cluster("a", "b")
    logs.write("admin", "pods", "team/c", spec=SPEC)
    assert verdict(ended(logs), two_pods) == "holds"


@pytest.mark.parametrize(("pause_s", "expected"), [(2, "unknown"), (12, "holds")])
def test_renewals_without_bodies_show_that_a_leader_was_paused(pause_s, expected):
    logs = relabelled(STEP_S)
    for waited_s in 1.5, 1.5, 1.5, pause_s:
        logs.now += waited_s - STEP_S
        logs.lease(BINDER, "kube-system/kube-scheduler", "one")
        del logs.audit[-1]["requestObject"], logs.audit[-1]["responseObject"]
        logs.audit[-1]["userAgent"] = "kube-scheduler/leader-election"
    logs.now += 1 - STEP_S
    logs.bind(BINDER, "team/a", "a")
    assert verdict(ended(logs), fast_disks) == expected


def test_an_object_that_a_rule_cannot_read_is_no_pass():
    logs = cluster("a")
    logs.write("admin", "nodes", "/a", metadata={"labels": ["ssd"]})
    logs.bind(BINDER, "team/a", "a")
    assert "invalid" in check(ended(logs)).not_judged["fast_disks"]


@pytest.mark.parametrize(("profiles", "expected"), [(("default-scheduler",), "violated"), (("packing",), "holds")])
def test_the_user_names_the_profiles_of_the_scheduler(profiles, expected, tmp_path):
    logs = cluster()
    logs.write("admin", "pods", "team/a", spec=SPEC | {"schedulerName": "packing"})
    logs.bind(BINDER, "team/a", "a")
    found = kubeproof.check(ended(logs).save(tmp_path), scheduler_profiles=profiles)
    assert found.properties["only_own_pods_are_bound"] == expected
    assert ("--scheduler-profile" in found.text) == (expected == "violated")


def test_a_binding_with_an_unknown_outcome_explains_no_deletion(tmp_path):
    logs = cluster("a")
    logs.bind(BINDER, "team/a", "a")
    logs.audit[-1]["responseStatus"]["code"] = 504
    logs.now -= STEP_S - 1
    logs.delete("admin", "pods", "team/a")
    del logs.audit[-1]
    logs.now -= STEP_S - 1
    assert kubeproof.check(ended(logs).save(tmp_path), custom_controllers=["all"]).holds


def test_an_unknown_object_that_is_older_than_the_logs_hides_nothing_new():
    logs = Logs()
    logs.write("admin", "pods", "old/x", spec=SPEC)
    logs.write("admin", "pods", "old/x", verb="patch", metadata={"labels": {"a": "b"}})
    logs.audit[-1]["responseObject"]["kind"] = "PartialObjectMetadata"
    del logs.audit[0]
    logs.write("admin", "namespaces", "/team")
    for name in "abc":
        logs.write(CONTROLLER, "pods", f"team/{name}", spec=SPEC)
    assert verdict(ended(logs), two_pods) == "violated"


def test_a_change_just_before_the_logs_begin_is_no_gap():
    logs = Logs()
    logs.write("admin", "services", "old/x", spec={})
    logs.read("admin", "services", query="?resourceVersion=101&resourceVersionMatch=Exact")
    logs.write("admin", "services", "old/x", spec={"ports": [80]})
    logs.audit = logs.audit[1:2]
    logs.write("admin", "namespaces", "/team")
    logs.write("admin", "services", "old/x", spec={"ports": [81]})
    for name in "abc":
        logs.write(CONTROLLER, "pods", f"team/{name}", spec=SPEC)
    assert verdict(ended(logs), two_pods) == "violated"


def test_a_rejected_renewal_shows_a_former_leader_whose_tenure_is_not_logged():
    logs = relabelled(100)
    logs.reject(BINDER, "update", "leases", LEASE, 409, "Conflict")
    logs.bind(BINDER, "team/a", "a")
    found = check(ended(logs))
    assert (found.violations, len(found.details["former_leaders"])) == ([], 1)


@pytest.mark.parametrize(
    "parts",
    [
        {"metadata": {"ownerReferences": [{"kind": "Job"}]}},
        {"status": {"conditions": ["Ready"]}},
        {"spec": SPEC | {"nodeName": "a", "affinity": {"podAntiAffinity": {REQUIRED: [{}]}}}},
    ],
)
def test_an_object_that_cannot_be_indexed_is_no_pass_and_no_error(parts):
    logs = cluster("a")
    logs.write(CONTROLLER, "pods", "team/b", **{"spec": SPEC, **parts})
    assert verdict(ended(logs), two_pods) == "unknown"


def test_of_two_requests_with_one_version_the_deletion_has_deleted():
    logs = cluster("a")
    logs.write("admin", "pods", "team/a", verb="patch", spec=SPEC, metadata={"deletionTimestamp": time(100), "finalizers": ["x"]})
    logs.audit.append(logs.audit[-1] | {"verb": "delete", "user": {"username": CONTROLLER}, "stageTimestamp": time(logs.now + 2)})
    logs.audit[-2]["requestObject"] = logs.audit[-1]["requestObject"] = {}
    [violation] = check(ended(logs), rules=[no_deletion]).violations
    assert "pod-maker deletes Pod team/a" in violation.message


def test_a_controller_may_react_to_a_deletion_before_the_pod_is_removed():
    logs = cluster("a", "b")
    began = logs.now + 1
    logs.write(CONTROLLER, "pods", "team/c", spec=SPEC)
    logs.delete("admin", "pods", "team/a")
    logs.audit[-1]["requestReceivedTimestamp"] = time(began)
    assert verdict(ended(logs), two_pods) == "holds"


def test_a_deletion_in_flight_hides_no_write_that_is_wrong_in_either_order():
    logs = cluster("a", "b")
    logs.write("admin", "pods", "team/c", spec=SPEC)
    logs.delete("admin", "pods", "team/a", with_status=True)
    logs.write(CONTROLLER, "pods", "team/d", spec=SPEC)
    logs.audit[-2]["stageTimestamp"] = time(logs.now + 1)
    assert verdict(ended(logs), two_pods) == "violated"


def test_a_single_write_is_no_history(tmp_path):
    logs = Logs()
    owner = {"kind": "Job", "name": "a", "uid": "1", "controller": True, "blockOwnerDeletion": True}
    logs.write(
        "system:serviceaccount:kube-system:job-controller", "pods", "team/a", spec=SPEC, metadata={"ownerReferences": [owner]}
    )
    assert kubeproof.check(logs.save(tmp_path, (AUDIT,))).verdict == "unknown"
