"""Each property finds its planted bug in the logs of a small control plane, and nothing in them as they are."""

import copy
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import PROPERTIES
from kubeproof.models import catalogue
from tests.conformance.check.screens import format_result
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs, pod_spec, story, time
from tests.conformance.systems.kubernetes.logs.edits import checked, encoded


def judged(folder: Path, logs: Logs) -> Result:
    return check_file(str(logs.save(folder)), None, Limits())


def answers(logs: Logs, verb: str, resource: str, name: str = "") -> list[Any]:
    found = [line for line in logs.audit if line["verb"] == verb and line["objectRef"]["resource"] == resource]
    return [line for line in found if f"{line['objectRef']['namespace']}/{line['objectRef']['name']}" == name or not name]


def events(logs: Logs, stream: str, type_: str = "") -> list[Any]:
    found = [line for line in logs.watches if line["kind"] == "EVENT" and line["stream"] == stream]
    return [line for line in found if line["type"] == type_ or (not type_ and line["type"] != "BOOKMARK")]


def later(logs: Logs, line: Any, of: Any) -> None:
    """Insert a line behind another one."""
    logs.watches.insert(logs.watches.index(of) + 1, line)


# ---- the bugs


def no_change_after_delete(logs: Logs) -> None:
    deleted = events(logs, "a1/pods", "DELETED")[0]
    last = events(logs, "a1/pods")[-1]
    changed = copy.deepcopy(deleted) | {"type": "MODIFIED"}
    changed["object"]["metadata"]["resourceVersion"] = str(int(last["object"]["metadata"]["resourceVersion"]) + 1)
    later(logs, changed, last)


def revision_not_reused(logs: Logs) -> None:
    logs.revision = 105
    logs.write("admin", "services", "team/new", spec={})


def revision_unique(logs: Logs) -> None:
    first, second, *_ = answers(logs, "create", "services")
    second["responseObject"]["metadata"]["resourceVersion"] = first["responseObject"]["metadata"]["resourceVersion"]
    second["requestReceivedTimestamp"] = second["stageTimestamp"] = first["stageTimestamp"]


def cas_no_lost_update(logs: Logs) -> None:
    renewal = answers(logs, "update", "leases", LEASE)[1]
    renewal["objectRef"]["resourceVersion"] = answers(logs, "update", "leases", LEASE)[0]["objectRef"]["resourceVersion"]


def watch_unique(logs: Logs) -> None:
    event = events(logs, "a1/pods")[1]
    later(logs, event, event)


def watch_bookmark(logs: Logs) -> None:
    bookmark = events(logs, "a2/nodes", "BOOKMARK")[0]
    logs.watches.remove(bookmark)
    later(logs, bookmark, events(logs, "a2/nodes")[0])


def watch_resumable(logs: Logs) -> None:
    event = events(logs, "a1/nodes")[0]
    version = event["object"]["metadata"]["resourceVersion"]
    line = {"kind": "WATCH", "stream": "a1/nodes", "t": time(0), "watch": 2, "resourceVersion": version}
    logs.watches.insert(logs.watches.index(event), line)


def watch_ordered(logs: Logs) -> None:
    event = events(logs, "a1/nodes")[0]
    logs.watches.remove(event)
    later(logs, event, events(logs, "a1/nodes")[0])


def watch_reliable(logs: Logs) -> None:
    logs.watches.remove(events(logs, "a2/pods")[2])


def delete_hits_uid(logs: Logs) -> None:
    answers(logs, "delete", "pods")[0]["requestObject"]["preconditions"]["uid"] = "of-another"


def bind_once(logs: Logs) -> None:
    binding = next(line for line in answers(logs, "create", "pods", "team/b") if "subresource" in line["objectRef"])
    again = copy.deepcopy(binding) | {"stageTimestamp": binding["stageTimestamp"].replace("00Z", "01Z")}
    logs.audit.insert(logs.audit.index(binding) + 1, again)


def bind_to_existing_node(logs: Logs) -> None:
    for line in logs.audit:
        if line["requestObject"].get("target") == {"name": "node-2"}:
            line["requestObject"]["target"]["name"] = "node-7"
    for line in events(logs, "a1/pods") + events(logs, "a2/pods"):
        if line["object"]["spec"].get("nodeName") == "node-2":
            line["object"]["spec"]["nodeName"] = "node-7"
    logs.watches.remove([line for line in logs.watches if line["kind"] == "LIST"][-1])


def quota_never_exceeded(logs: Logs) -> None:
    logs.write("admin", "pods", "team/d", spec={})
    logs.bookmarks()


def unique_cluster_ip(logs: Logs) -> None:
    logs.write("admin", "services", "team/new", spec={"clusterIP": "10.0.0.2"})
    logs.bookmarks()


def release_only_own(logs: Logs) -> None:
    logs.lease("scheduler-1", LEASE, "")


def lease_takeover_after_expiry(logs: Logs) -> None:
    logs.lease("scheduler-1", LEASE, "one", 60)
    logs.lease("scheduler-2", LEASE, "two")


def one_active_leader(logs: Logs) -> None:
    logs.write("admin", "pods", "other/d", spec={})
    logs.bind("scheduler-2", "other/d", "node-1")
    logs.read("admin", "pods")


def no_evict_healthy(logs: Logs) -> None:
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": time(logs.now)}
    logs.write("controllers", "nodes", "/node-2", spec={"taints": [taint]})


def list_consistent(logs: Logs) -> None:
    answers(logs, "list", "services")[0]["responseObject"]["metadata"]["resourceVersion"] = "110"


def acknowledged_write_is_kept(logs: Logs) -> None:
    logs.read("admin", "leases", LEASE)
    logs.audit[-1]["responseObject"] = answers(logs, "create", "leases", LEASE)[0]["responseObject"]


def bind_within_capacity(logs):
    logs.write("admin", "pods", "other/big", spec=pod_spec("700m"))
    logs.bind("scheduler-3", "other/big", "node-1")
    logs.bookmarks()


def revisions_follow_time(logs):
    logs.revision += 1
    logs.write("admin", "services", "team/first", spec={})
    logs.revision -= 2
    logs.write("admin", "services", "team/second", spec={})
    del logs.watches[-4:]


def metadata_never_goes_back(logs):
    logs.write("admin", "services", "team/web", spec={}, metadata={"generation": 1})


def lease_transitions_counted(logs):
    logs.write("scheduler-3", "leases", LEASE, spec=logs.objects["leases", LEASE]["spec"] | {"leaseTransitions": 9})


def rejection_is_justified(logs):
    logs.reject("admin", "create", "services", "team/free", 409, "AlreadyExists")
    logs.write("admin", "services", "team/other", spec={})


def rejected_write_has_no_effect(logs):
    answers(logs, "patch", "services")[0] |= {"responseStatus": {"code": 403}, "responseObject": {"kind": "Status"}}


def watch_makes_progress(logs):
    del logs.watches[-len(logs.streams()) :]
    logs.write("admin", "nodes", "/node-3", spec={})
    logs.watches.pop()
    for number in range(3):
        logs.write("admin", "services", f"other/s{number}", spec={})
    logs.close()


def write_takes_effect(logs):
    logs.touch("admin", "services", "team/web")
    logs.audit[-1]["requestObject"] = {"spec": {"ports": [443]}}


def generation_counts_changes(logs):
    spec = logs.objects["pods", "team/b"]["spec"] | pod_spec("300m")
    logs.write("admin", "pods", "team/b", spec=spec, metadata={"generation": 1})


def patch_keeps_other_fields(logs, kept=()):
    logs.write("admin", "services", "other/patched", spec={}, metadata={"labels": {"first": "x"}})
    logs.write(
        "admin", "services", "other/patched", verb="patch", spec={}, metadata={"labels": dict.fromkeys([*kept, "second"], "x")}
    )
    logs.audit[-1]["requestObject"] = {"metadata": {"labels": {"second": "x"}}}


def release_finalizer(logs):
    """Remove a terminating object by a patch, and return the line of that."""
    logs.write("admin", "services", "other/held", spec={}, metadata={"finalizers": ["x"], "deletionTimestamp": time(0)})
    logs.touch("admin", "services", "other/held")
    del logs.audit[-1]["responseObject"]["metadata"]["finalizers"]
    logs.delete("admin", "services", "other/held")
    logs.audit.pop()
    return logs.audit[-1]


def removal_is_requested(logs):
    patch = release_finalizer(logs)
    finalizers_delay_removal(logs)
    logs.audit[-1] = patch | {"stageTimestamp": time(logs.now)}


def finalizers_delay_removal(logs):
    logs.write("admin", "services", "other/held", spec={}, metadata={"finalizers": ["x"]})
    logs.delete("admin", "services", "other/held", with_status=True)


def start_watch(logs, nodes, revision):
    stream = {"stream": "a3/nodes", "t": time(logs.now + 5)}
    logs.watches.append({"kind": "WATCH", **stream})
    logs.watches += [{"kind": "EVENT", **stream, "type": "ADDED", "object": node} for node in nodes]
    logs.watches.append(
        {"kind": "EVENT", **stream, "type": "BOOKMARK", "object": {"metadata": {"resourceVersion": str(revision)}}}
    )


def list_nodes(logs):
    return [logs.objects["nodes", name] for name in ("/node-1", "/node-2")]


def watch_initial_state(logs):
    start_watch(logs, list_nodes(logs)[1:], logs.revision)


def watch_starts_fresh(logs):
    nodes = list_nodes(logs)
    logs.write("admin", "nodes", "/node-1", spec={"unschedulable": True})
    start_watch(logs, nodes, logs.revision - 1)


def future_version_is_too_large(logs, code=500, message="etcdserver: mvcc: required revision is a future revision"):
    logs.read("admin", "nodes", query="?resourceVersion=9999&resourceVersionMatch=Exact")
    logs.audit[-1] |= {"responseStatus": {"code": code, "message": message}, "responseObject": {"kind": "Status"}}


BUGS: dict[str, Callable[[Logs], None]] = {
    bug.__name__: bug
    for bug in (
        no_change_after_delete,
        revision_not_reused,
        revision_unique,
        cas_no_lost_update,
        watch_unique,
        watch_bookmark,
        watch_resumable,
        watch_ordered,
        delete_hits_uid,
        bind_once,
        bind_to_existing_node,
        bind_within_capacity,
        quota_never_exceeded,
        unique_cluster_ip,
        release_only_own,
        lease_takeover_after_expiry,
        one_active_leader,
        no_evict_healthy,
        acknowledged_write_is_kept,
        list_consistent,
        watch_reliable,
        revisions_follow_time,
        metadata_never_goes_back,
        lease_transitions_counted,
        rejection_is_justified,
        rejected_write_has_no_effect,
        watch_makes_progress,
        write_takes_effect,
        generation_counts_changes,
        patch_keeps_other_fields,
        removal_is_requested,
        finalizers_delay_removal,
        watch_initial_state,
        watch_starts_fresh,
        future_version_is_too_large,
    )
}


def test_every_property_has_a_planted_bug() -> None:
    assert list(BUGS) == [each.id for each in PROPERTIES]


def test_guards_are_those_of_specifications() -> None:
    for spec, action, guard in [each.guard for each in PROPERTIES if each.guard]:
        catalogue.load(spec).guard(f"{action}.{guard}")  # raises LanguageError if there is none


def test_nothing_is_wrong_without_a_bug(tmp_path: Path) -> None:
    logs = story()
    start_watch(logs, list_nodes(logs), logs.revision)
    patch_keeps_other_fields(logs, kept=["first"])
    release_finalizer(logs)
    future_version_is_too_large(logs, 504, "Timeout: Too large resource version: 9999, current: 140")
    result = judged(tmp_path, logs)
    assert result.verdict is Verdict.HOLDS, result.message
    assert all(result.details["comparisons"].values())
    assert set(result.details["properties"].values()) == {"holds"}
    assert len(result.details["properties"]) >= len(PROPERTIES) - 1  # nothing is evicted


@pytest.mark.parametrize("name", BUGS)
def test_planted_bug(tmp_path: Path, name: str) -> None:
    logs = story()
    BUGS[name](logs)
    result = judged(tmp_path, logs)
    assert result.property == name, result.message
    assert all(item["line"] for item in result.details["evidence"])
    guards = {each.id: each.guard for each in PROPERTIES}
    assert all(tuple(each.get("guard", {}).values()) == (guards[each["property"]] or ()) for each in result.details["violations"])
    if guards[name] is None:
        return
    spec, action, guard = guards[name]
    assert result.details["guard"] == {"spec": spec, "action": action, "guard": guard}
    assert f"`kubeproof help {spec}.{action}.{guard}` explains" in format_result(result, is_verbose=True)


def test_an_address_is_given_to_another_service(tmp_path: Path) -> None:
    logs = story()
    logs.delete("admin", "services", "team/db")
    logs.write("admin", "services", "team/new", spec={"clusterIP": "10.0.0.2"})
    assert judged(tmp_path, logs).verdict is Verdict.HOLDS
    logs.write("admin", "services", "team/more", spec={"clusterIP": "10.0.0.2"})
    logs.delete("admin", "services", "team/more")
    logs.delete("admin", "services", "team/new")
    assert judged(tmp_path, logs).property == "unique_cluster_ip"


@pytest.mark.parametrize("leads_again", [True, False])
def test_a_patch_without_a_change_has_an_old_version(tmp_path: Path, leads_again: bool) -> None:
    logs = story()
    logs.write("scheduler-3", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    if leads_again:
        logs.lease("scheduler-3", LEASE, "")
        logs.lease("scheduler-2", LEASE, "two again")
    logs.touch("scheduler-2", "services", "team/web")
    assert judged(tmp_path, logs).property == (None if leads_again else "one_active_leader")


@pytest.mark.parametrize(("pauses", "verdict"), [(4, Verdict.HOLDS), (0, Verdict.VIOLATED)])
@pytest.mark.parametrize("lost", ["renewal", "takeover"])
def test_the_clock_of_a_leader_is_ahead(tmp_path: Path, lost: str, pauses: int, verdict: Verdict) -> None:
    """One of two writes is in no audit log, so that only the writes around it show how long the Lease was held."""
    logs = story()
    logs.lease("scheduler-3", LEASE, "three", 45)
    logs.objects["leases", LEASE]["spec"]["renewTime"] = time(logs.now + 60)
    if lost == "renewal":
        logs.audit.pop()
    for _ in range(pauses):
        logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    logs.lease("scheduler-4", LEASE, "four")
    if lost == "takeover":
        logs.audit.pop()
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    result = judged(tmp_path, logs)
    assert (result.verdict, result.property) == (verdict, None if verdict is Verdict.HOLDS else "lease_takeover_after_expiry")


@pytest.mark.parametrize(("silent_s", "verdict"), [(100, Verdict.HOLDS), (0, Verdict.VIOLATED)])
def test_a_node_is_back_before_it_gets_the_taint(tmp_path: Path, silent_s: int, verdict: Verdict) -> None:
    """It was given up while it was silent, or while it renewed its Lease."""
    logs = story()
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.now += silent_s
    unknown = {"type": "Ready", "status": "Unknown", "lastTransitionTime": time(logs.now + 10)}
    logs.write("controllers", "nodes", "/node-2", spec={}, status={"conditions": [unknown]})
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": time(logs.now)}
    logs.write("controllers", "nodes", "/node-2", spec={"taints": [taint]}, status={"conditions": [unknown]})
    assert judged(tmp_path, logs).verdict is verdict


@pytest.mark.parametrize(
    ("silent_s", "renewals", "violated"),
    [(100, 0, None), (100, 1, None), (100, 2, "no_evict_healthy"), (0, 0, "no_evict_healthy")],
)
def test_a_node_reports_that_it_is_ready_before_it_gets_the_taint(
    tmp_path: Path, silent_s: int, renewals: int, violated: str | None
) -> None:
    """The controller's cache may lack the report until two renewals have followed. That excuses only a node that was silent."""
    logs = story()
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    logs.now += silent_s
    unknown = {"type": "Ready", "status": "Unknown", "lastTransitionTime": time(logs.now + 10)}
    logs.write("controllers", "nodes", "/node-2", spec={}, status={"conditions": [unknown]})
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    ready = {"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": time(logs.now)}]}
    logs.write("kubelet", "nodes", "/node-2", spec={}, status=ready)
    for _ in range(renewals):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": time(logs.now)}
    logs.write("controllers", "nodes", "/node-2", spec={"taints": [taint]}, status=ready)
    result = judged(tmp_path, logs)
    assert (result.verdict, result.property) == (Verdict.VIOLATED if violated else Verdict.HOLDS, violated)


@pytest.mark.parametrize(
    ("status", "age_s", "is_new", "is_violated"),
    [
        pytest.param("Unknown", 30, False, False, id="marked before the log starts"),
        pytest.param("True", 0, False, False, id="has just come back"),
        pytest.param("Unknown", 0, False, True, id="marked while it renews"),
        pytest.param("True", 30, False, True, id="ready since before the renewals"),
        pytest.param("True", 0, True, True, id="has just been created"),
    ],
)
def test_a_rotated_log_may_lack_the_time_in_which_a_node_was_unreachable(
    status: str, age_s: int, is_new: bool, is_violated: bool
) -> None:
    logs = Logs()
    if not is_new:
        logs.write("kubelet", "nodes", "/node-2", spec={}, status={})
    logs.audit.clear()
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    state = {"conditions": [{"type": "Ready", "status": status, "lastTransitionTime": time(logs.now - age_s)}]}
    logs.write("kubelet", "nodes", "/node-2", spec={}, status=state)
    taint = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute", "timeAdded": time(logs.now)}
    logs.write("controllers", "nodes", "/node-2", spec={"taints": [taint]}, status=state)
    result = checked({"audit.log": encoded(logs.audit)})
    assert result.verdict is (Verdict.VIOLATED if is_violated else Verdict.HOLDS)
    assert result.properties.get("no_evict_healthy") is (Verdict.VIOLATED if is_violated else None)
    assert is_violated or "do not show whether it was unreachable" in result.not_judged["no_evict_healthy"]


@pytest.mark.parametrize(("drops_finalizer", "violated"), [(True, None), (False, "rejection_is_justified")])
def test_a_deletion_that_drops_the_last_finalizer_conflicts_with_the_latest_version(
    tmp_path: Path, drops_finalizer: bool, violated: str | None
) -> None:
    """kube-apiserver 1.34.3 then reports an empty precondition."""
    logs = story()
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"}, metadata={"finalizers": ["orphan"]})
    version = str(logs.revision)
    logs.reject("admin", "delete", "services", "team/web", 409, "Conflict", {"preconditions": {"resourceVersion": version}})
    problem = f"ResourceVersion in precondition: {'' if drops_finalizer else version}, ResourceVersion in object meta: {version}"
    logs.audit[-1]["responseStatus"]["message"] = f'Operation cannot be fulfilled on services "web": {problem}'
    for _ in range(2):
        logs.lease("kubelet", "kube-node-lease/node-2", "node-2", 40)
    assert judged(tmp_path, logs).property == violated
