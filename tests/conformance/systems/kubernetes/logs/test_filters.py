"""A filter makes no right log `violated`. The oracle is the whole log, which holds."""

import json
from functools import cache

import pytest

from kubeproof.impl.client.requests import DEPLOYMENTS, LEASES, NODES, SERVICES, create, merge
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.logs.test_snapshots import as_transcript, take_snapshot
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check

KUBELET = "system:node:node"
OPERATOR = "system:serviceaccount:shop:operator"


@cache
def record_text():
    """Return a log in which an administrator edits a node and a Service, and a snapshot from before the edits."""
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    cluster.events.clear()

    def pause():
        for user in (OPERATOR, "system:apiserver"):
            cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"generateName": "beat-"}}))
            cluster.events[-1]["user"] = {"username": user}
            cluster.run_for(12)

    pause()
    cluster.audit(merge(f"{NODES.path('', 'node')}/status", {"status": {"phase": "Running"}}))
    snapshot = take_snapshot(cluster)
    pause()
    cluster.audit(merge(NODES.path("", "node"), {"metadata": {"labels": {"topology.kubernetes.io/zone": "south"}}}))
    cluster.change(SERVICES, "web", ports=[{"port": 81}])
    cluster.create(DEPLOYMENTS, "api", selector={"matchLabels": {"app": "api"}}, template=build_template("api", "app:1"))
    pause()
    cluster.change(DEPLOYMENTS, "api", replicas=2)
    select(cluster.events, "patch", "deployments")[0]["user"] = {"username": "system:serviceaccount:kube-system:scaler"}
    pause()
    for event in cluster.events:
        if event["verb"] == "list":
            event |= {"userAgent": "kube-apiserver", "user": {"username": "system:apiserver"}}
        if event["userAgent"] == "kubectl":
            event.setdefault("user", {"username": KUBELET if event["objectRef"].get("subresource") else "admin"})
    return json.dumps([cluster.events, snapshot])


def omit(events, *names):
    """Return a log without some users and resources."""

    def list_names(event):
        return {
            event.get("user", {}).get("username"),
            "{resource}/{subresource}".format(**{"subresource": ""} | event["objectRef"]),
        }

    return [event for event in events if list_names(event).isdisjoint(names)]


def test_the_whole_log_holds():
    assert check(json.loads(record_text())[0]).verdict == "holds"


@pytest.mark.parametrize("omitted", [["nodes/"], ["admin", OPERATOR], [KUBELET]], ids=str)
def test_the_reaction_to_an_omitted_write_is_not_violated(omitted):
    events, _ = json.loads(record_text())
    result = check(omit(events, *omitted))
    assert result.verdict == "unknown"
    assert "unfiltered logs" in f"{result.message} {result.details.unconfirmed}"


def test_a_snapshot_does_not_stand_for_the_edits_of_its_omitted_author(tmp_path):
    events, snapshot = json.loads(record_text())
    (tmp_path / "snapshot").write_text(as_transcript(snapshot))
    kept = omit(events, "admin", "nodes/status")
    assert check_log(kept, is_eks=False, snapshot=tmp_path / "snapshot").verdict in ("holds", "unknown")


def test_a_filter_excuses_no_field_of_a_version_that_an_update_confirms():
    events = omit(json.loads(record_text())[0], "admin", OPERATOR)
    select(events, "create", "pods")[0]["requestObject"]["spec"]["containers"][0]["image"] = "wrong"
    assert check(events).verdict == "violated"
