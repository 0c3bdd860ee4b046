"""The three laws of verdicts hold under the policies of clouds and the filters of shippers. The oracle is the whole log."""

import json
from functools import cache
from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import reduce_object
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import Servers
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    JOBS,
    LEASES,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
    create,
    delete_by_name,
)
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings
from tests.conformance.systems.kubernetes.logs.shippers import CLOUDS, LOSSES, MASKS, drop, get_resource, get_user
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.logs.test_snapshots import as_transcript, take_snapshot
from tests.sampling import sample, sample_pairs

FILTERS = CLOUDS | MASKS | LOSSES | {"no cleaner": lambda events: drop(lambda event: get_user(event) == "cleaner", events)}


def build_spec(app, password):
    template = build_template(app, "app:1")
    template["spec"]["containers"][0]["env"] = [{"name": "PASSWORD", "value": password}]
    return {"selector": {"matchLabels": {"app": app}}, "template": template}


@cache
def record_text():
    """Return the log of two API servers, which starts after its workloads, and snapshots from its start and its end."""
    cluster = AuditedCluster()

    def pause(count=3):
        for _ in range(count):
            for server in "ab":
                cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"generateName": "beat-"}}))
                cluster.events[-1]["user"] = {"username": "system:apiserver", "uid": server}
            cluster.run_for(6)

    cluster.create(SERVICES, "web", selector={"app": "web"}, ports=[{"port": 80}])
    cluster.create(DEPLOYMENTS, "web", **build_spec("web", "old"))
    cluster.create(STATEFUL_SETS, "db", **build_spec("db", "old"))
    template = build_spec("report", "secret")["template"]
    template["spec"]["restartPolicy"] = "Never"
    cluster.create(JOBS, "report", template=template)
    cluster.events.clear()
    pause(1)
    snapshots = [take_snapshot(cluster)]
    pause()
    cluster.change(DEPLOYMENTS, "web", replicas=2)
    pause()
    cluster.change(DEPLOYMENTS, "web", **build_spec("web", "other"))
    cluster.audit(delete_by_name(PODS.path(NAMESPACE, "db-0")))
    cluster.change(STATEFUL_SETS, "db")
    pause()
    cluster.change(STATEFUL_SETS, "db", **build_spec("db", "other"))
    cluster.audit(Request("DELETE", JOBS.path(NAMESPACE, "report"), body=b'{"propagationPolicy": "Background"}'))
    select(cluster.events, "delete", "jobs")[0]["user"] = {"username": "cleaner"}
    pause()
    snapshots.append(take_snapshot(cluster))
    pause(1)
    for event in cluster.events:
        if event["verb"] == "list":
            event["user"] = {"username": "admin"}
        elif event["userAgent"] != "kubectl":
            event["user"] = {"username": "system:kube-controller-manager"}
        event.setdefault("user", {"username": "system:node:node" if event["objectRef"].get("subresource") else "admin"})
    return json.dumps([cluster.events, snapshots])


def encode(records):
    return "".join(json.dumps(record) + "\n" for record in records)


def check(events, *others):
    texts = [encode(events), *others]
    return decide_recordings([Recording(f"file-{n}", iter([text.encode()])) for n, text in enumerate(texts)], Limits())


def describe(result):
    return "; ".join([*[finding.message for finding in result.account.findings], *[gap.reason for gap in result.account.gaps]])


def watch_pods(events, snapshot, *, is_reduced):
    """Return the recording of a watch of pods, which ends before the first deletion."""
    form = reduce_object if is_reduced else dict
    shared = {"stream": "c/pods", "t": events[0]["stageTimestamp"], "watch": 1, "reduced": is_reduced}
    start = shared | {"resourceVersion": str(max(int(value["metadata"]["resourceVersion"]) for value in snapshot))}
    items = [form(value) for value in snapshot if value["kind"] == "Pod"]
    lines = [start | {"kind": "LIST", "t0": start["t"], "page": 1, "more": False, "items": items}, start | {"kind": "WATCH"}]
    for event in events[: events.index(select(events, "delete", "pods")[0])]:
        if get_resource(event) == "pods" and event["verb"] != "list":
            change = {"type": "ADDED" if event["verb"] == "create" else "MODIFIED", "object": form(event["responseObject"])}
            lines.append(shared | change | {"kind": "EVENT", "t": event["stageTimestamp"]})
    return encode(lines)


def list_supplements(events, snapshots):
    return [*map(as_transcript, snapshots), *[watch_pods(events, snapshots[0], is_reduced=each) for each in (True, False)]]


def cut(events, seed):
    """Return a random part of a log. The first seed keeps all."""
    random = Random(seed)
    third = len(events) // 3
    return events[random.randrange(third) : len(events) - random.randrange(third)] if seed else events


def plant_privilege(events):
    select(events, "create", "pods")[0]["requestObject"]["spec"]["containers"][0]["securityContext"] = {"privileged": True}


@pytest.mark.parametrize("seed", sample([0, 3, 5], quick=[0]))
@pytest.mark.parametrize("name", FILTERS)
def test_less_input_makes_no_right_log_violated(name, seed):
    events, snapshots = json.loads(record_text())
    supplement = list_supplements(events, snapshots)[seed % 4]
    result = check(FILTERS[name](cut(events, seed // 4)), supplement)
    assert result.verdict in ("holds", "unknown"), describe(result)


@pytest.mark.parametrize("seed", sample(range(2), quick=[0]))
@pytest.mark.parametrize(("name", "supplement"), sample_pairs([*CLOUDS, "redacted variables"], range(4)))
def test_more_input_makes_no_right_log_worse(name, supplement, seed):
    events, snapshots = json.loads(record_text())
    log = FILTERS[name](cut(events, seed))
    for others in [], [list_supplements(events, snapshots)[supplement]]:
        result = check(log, *others)
        assert result.verdict == "holds", describe(result)


@pytest.mark.parametrize("seed", sample([1, 2], quick=[1]))
@pytest.mark.parametrize("name", [*CLOUDS, *MASKS, "no cleaner", "bare deletions", "no reads"])
def test_neither_an_unrelated_lack_nor_more_input_hides_a_violation(name, seed):
    events, snapshots = json.loads(record_text())
    plant_privilege(events)
    result = check(FILTERS[name](events), list_supplements(events, snapshots)[seed])
    assert result.verdict == "violated"
    assert "securityContext" in describe(result)


@pytest.mark.parametrize(("is_restarted", "is_violated"), [(False, True), (True, False)])
def test_only_a_restart_of_an_api_server_excuses_an_old_cache(is_restarted, is_violated):
    events, snapshots = json.loads(record_text())
    if is_restarted:
        for event in events[2:]:
            if event["user"].get("uid") == "b":
                event["user"]["uid"] = "c"
    status = select(events, "update", "deployments", "status")[0]
    for part in "requestObject", "responseObject":
        status[part]["status"]["readyReplicas"] = status[part]["status"]["availableReplicas"] = 0
    assert (check(CLOUDS["EKS"](events), as_transcript(snapshots[0])).verdict == "violated") == is_violated


@pytest.mark.parametrize("has_moved", [True, False])
def test_the_log_of_a_server_whose_kubelet_has_moved_lacks_nothing_after_its_end(has_moved):
    clocks = Clocks()
    for requests in [(100, "a"), (130, "a")], [(100, "b"), (140, "a" if has_moved else "b"), (300, "b")]:
        servers = Servers(clocks, Processes())
        for time, node in requests:
            servers.pass_time(time)
            servers.add_actor((json.dumps({"username": f"system:node:{node}"}).encode(), b"[]", "kubelet"))
    assert clocks.find_common_time() == (100, 300 if has_moved else 130)
    assert clocks.restarts == ([130] if has_moved else [])


def test_gke_may_hide_that_a_patch_of_a_status_is_a_dry_run():
    events, _ = json.loads(record_text())
    status = select(events, "update", "deployments", "status")[-1]
    change = {"status": {"collisionCount": 7}}
    patch = {"auditID": "dry", "verb": "patch", "user": {"username": "admin"}, "userAgent": "kubectl", "requestObject": change}
    events.insert(events.index(status) + 1, status | patch | {"responseObject": status["responseObject"] | change})
    assert check(events).verdict == "violated"
    assert check(CLOUDS["GKE"](events)).verdict == "holds"


def test_a_snapshot_raises_no_suspicion_after_a_patch_without_bodies():
    cluster = AuditedCluster()
    cluster.create(REPLICA_SETS, "web", **build_spec("web", "old"))
    cluster.run_for(20)
    cluster.events.clear()
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "first"}}))
    cluster.run_for(1)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "second"}}))
    snapshot = as_transcript(take_snapshot(cluster))
    cluster.run_for(20)
    cluster.change(REPLICA_SETS, "web", replicas=0)
    cluster.run_for(20)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    for event in cluster.events:
        event["user"] = {"username": "admin" if event["userAgent"] == "kubectl" else "system:kube-controller-manager"}
    result = check(LOSSES["bare patches"](cluster.events), snapshot)
    assert result.verdict == "holds", describe(result)
