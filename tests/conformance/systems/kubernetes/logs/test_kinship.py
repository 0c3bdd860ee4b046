"""Files that are named one by one are checked together if they are of one cluster, and only then."""

import json
from datetime import UTC, datetime, timedelta

import pytest

import kubeproof
from kubeproof.conformance.check.grouping import group_paths
from kubeproof.conformance.run.limits import Limits
from tests.commands import ROOT, run

START = datetime(2026, 3, 1, 10, tzinfo=UTC)
UID = "0a1b2c3d-0000-4000-8000-00000000000"


def format_time(seconds):
    return (START + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def make_etcd_log(member, term=2, cluster="9ddc6cf006df346c", at=0):
    """Return the log of a member that wins a term."""
    member = str(member) * 16
    lines = [{"msg": f"{member} became {role} at term {term}"} for role in ("candidate", "leader")]
    if cluster:
        lines.insert(0, {"msg": "starting local member", "local-member-id": member, "cluster-id": cluster})
    return "".join(
        json.dumps({"level": "info", "ts": format_time(at + step / 10), "caller": "raft/raft.go:1"} | line) + "\n"
        for step, line in enumerate(lines)
    )


def make_audit_log(*writes, uid=1):
    """Return updates of one ConfigMap, each as its time, the version that it expects, and the version that it makes."""

    def make_object(version):
        metadata = {"name": f"c{uid}", "namespace": "shop", "uid": f"{UID}{uid}", "resourceVersion": str(version)}
        return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"n": str(version)}}

    events = [
        {
            "auditID": f"{uid}-{made}",
            "stage": "ResponseComplete",
            "verb": "update",
            "requestURI": f"/api/v1/namespaces/shop/configmaps/c{uid}",
            "user": {"username": "admin"},
            "objectRef": {"resource": "configmaps", "namespace": "shop", "name": f"c{uid}", "apiVersion": "v1"},
            "responseStatus": {"code": 200},
            "requestObject": make_object(expected),
            "responseObject": make_object(made),
            "requestReceivedTimestamp": format_time(at),
            "stageTimestamp": format_time(at + 0.01),
        }
        for at, expected, made in writes
    ]
    return "".join(json.dumps(event) + "\n" for event in events)


def make_facts(node, term):
    facts = [{"fact": "start", "voters": [node]}, {"fact": "vote", "term": term, "vote": node}]
    facts.append({"fact": "role", "role": "leader", "term": term})
    return "".join(json.dumps({"node": node} | fact) + "\n" for fact in facts)


FIRST = make_audit_log((0, 9, 10), (1, 10, 11))
START_OF_ETCD = (
    json.dumps({"level": "info", "ts": format_time(-1), "caller": "embed/etcd.go:1", "msg": "starting an etcd server"}) + "\n"
)
CASES = {
    "two leaders": (make_etcd_log(1), make_etcd_log(2), True, "violated"),
    "two terms": (make_etcd_log(1), make_etcd_log(2, term=3, at=2), True, "holds"),
    "two clusters": (make_etcd_log(1), make_etcd_log(2, cluster="1234567890abcdef"), False, "holds"),
    "a cluster that may have been set up again": (make_etcd_log(1), make_etcd_log(2, at=9000), False, "unknown"),
    "a lost update": (FIRST, make_audit_log((2, 10, 12), (3, 12, 13)), True, "violated"),
    "a rotation": (FIRST, make_audit_log((2, 11, 12), (3, 12, 13)), True, "holds"),
    "a rotation between two objects": (FIRST, make_audit_log((2, 12, 13), (3, 13, 14), uid=2), True, "holds"),
    "a lost update after a pause": (FIRST, make_audit_log((900, 10, 12), (901, 12, 13)), False, "unknown"),
    "excerpts": (FIRST, make_audit_log((900, 20, 21), (901, 21, 22)), False, "holds"),
    "two stores in turn": (FIRST, make_audit_log((2, 9, 10), (3, 10, 11), uid=2), False, "holds"),
    "few objects of what may be one store": (FIRST, make_audit_log((0, 9, 10), (1, 10, 11), uid=2), False, "unknown"),
    "two nodes of Raft that each lead alone": (make_facts("a", 1), make_facts("b", 1), False, "unknown"),
    "two runs of one node": (make_facts("a", 1), make_facts("a", 2), False, "holds"),
    "a copy": (FIRST, FIRST, False, "holds"),
    "a copy of a member's log": (START_OF_ETCD + make_etcd_log(1), START_OF_ETCD + make_etcd_log(1), False, "holds"),
}


def save(folder, *texts):
    paths = [folder / f"{number}.log" for number in range(len(texts))]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text)
    return [*map(str, paths)]


@pytest.mark.parametrize("case", CASES)
def test_named_logs_are_joined_by_their_content(tmp_path, case):
    first, second, is_joined, verdict = CASES[case]
    paths = save(tmp_path, first, second)
    assert all(kubeproof.check(path, jobs=1) for path in paths)
    assert (len(group_paths(paths, Limits())) == 1) == is_joined
    result = kubeproof.check(*paths, merge=False, jobs=1)
    assert result.verdict == verdict
    assert ("add --merge" in result.message) == (verdict == "unknown")


@pytest.mark.parametrize(("case", "inputs"), [("a rotation", 1), ("two stores in turn", 3), ("excerpts", 3), ("two clusters", 3)])
def test_an_ordinary_log_joins_no_unrelated_neighbours(tmp_path, case, inputs):
    scheduler = "I0301 10:00:01.000000 1 leaderelection.go:271] successfully acquired lease kube-system/kube-scheduler\n"
    paths = save(tmp_path, *CASES[case][:2], scheduler)
    assert len(group_paths(paths, Limits())) == inputs
    assert kubeproof.check(*paths, merge=False, jobs=1).verdict != "violated"


def test_recordings_of_parallel_clusters_are_not_doubted():
    paths = [ROOT / f"traces/specifications/audit/{name}.log.gz" for name in ("backends", "candidates", "restart", "short-grace")]
    assert kubeproof.check(*paths, merge=True, jobs=1).property == "revision_not_reused"
    assert kubeproof.check(*paths, merge=False, jobs=1)


def test_a_violated_log_casts_no_doubt_on_another(tmp_path):
    paths = save(tmp_path, make_etcd_log(1) + make_etcd_log(2, at=1), make_etcd_log(3, term=5, at=9000))
    done = run(["check", *paths, "--json"])
    assert [json.loads(line)["verdict"] for line in done.stdout.splitlines()] == ["violated", "holds"]


def test_folders_of_one_cluster_are_joined(tmp_path):
    for member in 1, 2:
        (tmp_path / f"node-{member}").mkdir()
        save(tmp_path / f"node-{member}", make_etcd_log(member))
    assert kubeproof.check(tmp_path / "node-1", tmp_path / "node-2", merge=False).property == "election_safety"


def test_a_configuration_joins_its_logs(tmp_path):
    save(tmp_path, make_etcd_log(1), make_etcd_log(2))
    (tmp_path / "kubeproof.toml").write_text('check = ["*.log"]')
    assert run(["verify", "--jobs", "1"], tmp_path).returncode == 1


def test_a_pipe_beside_a_log_does_not_pass(tmp_path):
    [path] = save(tmp_path, make_etcd_log(1))
    done = run(["check", "-", path], tmp_path, stdin=make_etcd_log(2))
    assert done.returncode == 2
    assert "--merge" in done.stdout


@pytest.mark.parametrize(("cluster", "groups"), [("c1", 1), ("c2", 3)])
def test_members_without_times_are_rivals_only_if_their_clusters_differ(tmp_path, cluster, groups):
    for member, own in ("a", "c1"), ("b", cluster):
        line = f"2026-03-01 10:00:00.1 I | etcdserver: starting member {member} in cluster {own}\n"
        (tmp_path / f"etcd-{member}.log").write_text(line)
    (tmp_path / "scheduler.log").write_text(
        "I0301 10:00:01.000000 1 le.go:1] successfully acquired lease kube-system/kube-scheduler\n"
    )
    assert len(group_paths([*map(str, sorted(tmp_path.iterdir()))], Limits())) == groups
