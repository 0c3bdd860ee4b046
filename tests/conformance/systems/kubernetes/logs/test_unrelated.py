"""An audit log that lacks a write hides nothing that another file proves about it."""

import json

import pytest

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, pod_spec, story
from tests.conformance.systems.kubernetes.logs.test_other_schedulers import TAINTED, list_events, place, start


def check(folder, **files):
    for name, lines in files.items():
        (folder / name).write_text("".join(json.dumps(line) + "\n" for line in lines))
    return check_file(str(folder), None, Limits())


def make_other_audit_log(revision):
    logs = Logs()
    logs.revision = revision
    for port in range(2):
        logs.write("other", "configmaps", "other/settings", data={"port": str(port)})
    return logs.audit


@pytest.mark.parametrize("revision", [10, 1000])
@pytest.mark.parametrize(("node", "verdict"), [(TAINTED, "violated"), ({}, "holds")])
def test_a_watch_keeps_its_verdict_beside_an_unrelated_audit_log(tmp_path, node, verdict, revision):
    result = check(tmp_path, watch=list_events(place(start(**node), "a")), audit=make_other_audit_log(revision))
    assert result.verdict == verdict
    assert not result.gaps


@pytest.mark.parametrize(("node", "verdicts"), [(TAINTED, ("violated", "unknown")), ({}, ("holds",))])
def test_a_binding_before_the_audit_log_of_its_cluster_is_checked(tmp_path, node, verdicts):
    logs = place(start(**node), "a")
    logs.write("admin", "nodes", "/n", status={})
    assert check(tmp_path, watch=list_events(logs), audit=logs.audit[-1:]).verdict in verdicts


@pytest.mark.parametrize(("node", "verdict"), [("p.spec.nodeName", "holds"), ("'absent'", "unknown")])
def test_an_invariant_may_relate_the_objects_of_files_that_share_no_uid(tmp_path, node, verdict):
    events = list_events(place(start(), "a"))
    check(tmp_path, **{kind: [event for event in events if event["object"]["kind"] == kind] for kind in ("Node", "Pod")})
    rule = f'objects("pods").all(p, !has(p.spec.nodeName) || objects("nodes").exists(n, n.metadata.name == {node}))'
    assert kubeproof.check(tmp_path, always={"placed": rule}, jobs=1).verdict == verdict


@pytest.mark.parametrize(("generation", "verdict"), [(3, "violated"), (2, "holds")])
def test_a_watch_has_each_change_of_its_objects_beside_an_audit_log(tmp_path, generation, verdict):
    logs = story()
    logs.revision += 10
    logs.write("admin", "pods", "other/web", spec=pod_spec("1"))
    logs.revision += 10
    logs.write("admin", "pods", "other/web", spec=pod_spec("2"), metadata={"generation": generation})
    assert check(tmp_path, watch=list_events(logs), audit=logs.audit[:2]).verdict == verdict


@pytest.mark.parametrize(("address", "verdict"), [("10.0.0.1", "violated"), ("10.0.0.2", "holds")])
def test_a_list_keeps_its_verdict_beside_an_unrelated_audit_log(tmp_path, address, verdict):
    logs = Logs()
    logs.write("admin", "services", "team/web", spec={"clusterIP": "10.0.0.1"})
    logs.write("admin", "services", "team/db", spec={"clusterIP": address})
    items = [{"apiVersion": "v1", "kind": "Service"} | service for service in logs.objects.values()]
    listed = {"apiVersion": "v1", "kind": "List", "metadata": {}, "items": items}
    assert check(tmp_path, snapshot=[listed]).verdict == verdict
    assert check(tmp_path, audit=make_other_audit_log(1000)).verdict == verdict
