"""What users of `kubectl` see of a cluster, without kubectl and HTTP."""

import json
from collections import Counter
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import named
from kubeproof.impl.client.requests import create
from kubeproof.impl.controllers.rollout import Rollout
from tests.conformance.serve.cluster import DEPLOYMENTS, MERGE, PODS, Cluster, shown

pytestmark = pytest.mark.fast

REPLICA_SETS = "/apis/apps/v1/namespaces/default/replicasets"


def statuses(cluster: Cluster, path: str = PODS) -> Counter[str]:
    return Counter(shown(cluster.items(path)).values())


def test_a_cluster_at_rest() -> None:
    cluster = Cluster(nodes=2)
    nodes = cluster.items("/api/v1/nodes")
    assert [node["metadata"]["name"] for node in nodes] == ["node-1", "node-2"]
    assert not any(node["spec"].get("taints") for node in nodes)
    accounts = cluster.items("/api/v1/serviceaccounts")
    assert len(accounts) == len(cluster.items("/api/v1/namespaces"))
    before = cluster.run.tell()
    cluster.wait(5)
    assert cluster.run.tell() == before, "a cluster at rest sends requests"


def test_leases_are_renewed() -> None:
    cluster = Cluster(nodes=1)
    cluster.wait(25)
    (lease,) = cluster.items("/apis/coordination.k8s.io/v1/leases")
    assert lease["spec"]["renewTime"] == "2026-01-01T00:00:20.000000Z"


@pytest.mark.long
def test_deployment() -> None:
    cluster = Cluster()
    cluster.deploy(replicas=3)
    first = shown(cluster.items(PODS))
    assert [*first.values()] == ["Running"] * 3
    addresses = {pod["status"]["podIP"] for pod in cluster.items(PODS)}
    assert len(addresses) == 3

    gone = min(first)
    cluster.do("DELETE", f"{PODS}/{gone}")
    assert statuses(cluster) == {"Terminating": 1, "Running": 3}, "a terminating pod is replaced at once"
    cluster.wait(1)
    assert statuses(cluster) == {"Running": 3}
    assert gone not in shown(cluster.items(PODS))

    for replicas in (5, 1):
        cluster.do("PATCH", f"{DEPLOYMENTS}/web/scale", {"spec": {"replicas": replicas}}, MERGE)
        cluster.wait(1)
        assert statuses(cluster) == {"Running": replicas}

    cluster.do("DELETE", f"{DEPLOYMENTS}/web")
    cluster.wait(1)
    assert not cluster.items(PODS)
    assert not cluster.items(REPLICA_SETS)


@pytest.mark.long
def test_rollout_keeps_its_limits() -> None:
    """25% of four pods: one more than wanted, and one not available."""
    cluster = Cluster()
    cluster.deploy(replicas=4)
    deployment = cluster.send("GET", f"{DEPLOYMENTS}/web")
    deployment["spec"]["template"]["spec"]["containers"][0]["image"] = "nginx:2"
    cluster.send("PUT", f"{DEPLOYMENTS}/web", deployment)
    for _ in cluster.components.settle():
        pods = [pod for pod in cluster.items(PODS) if "deletionTimestamp" not in pod["metadata"]]
        assert len(pods) <= 5
        assert sum(pod["status"]["phase"] == "Running" for pod in pods) >= 3
    cluster.wait(1)
    assert {pod["spec"]["containers"][0]["image"] for pod in cluster.items(PODS)} == {"nginx:2"}
    status = cluster.send("GET", f"{DEPLOYMENTS}/web")["status"]
    assert (status["observedGeneration"], status["updatedReplicas"], status["availableReplicas"]) == (2, 4, 4)
    assert {each["type"]: each["status"] for each in status["conditions"]} == {"Available": "True", "Progressing": "True"}

    deployment["spec"]["template"]["spec"]["containers"][0]["image"] = "nginx"  # as `kubectl rollout undo`
    deployment["metadata"].pop("resourceVersion")
    cluster.do("PUT", f"{DEPLOYMENTS}/web", deployment)
    sets = {each["metadata"]["annotations"]["deployment.kubernetes.io/revision"]: each for each in cluster.items(REPLICA_SETS)}
    assert {revision: each["spec"]["replicas"] for revision, each in sets.items()} == {"2": 0, "3": 4}


def test_recreate_waits_for_old_pods() -> None:
    cluster = Cluster()
    cluster.deploy(replicas=2)
    change = {"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}, "template": {"metadata": {"labels": {"x": "y"}}}}}
    cluster.send("PATCH", f"{DEPLOYMENTS}/web", change, MERGE)
    for _ in cluster.components.settle():
        active = [pod for pod in cluster.items(PODS) if "deletionTimestamp" not in pod["metadata"]]
        assert len({pod["metadata"]["labels"].get("x") for pod in active}) <= 1
    cluster.wait(1)
    assert [pod["metadata"]["labels"]["x"] for pod in cluster.items(PODS)] == ["y", "y"]


def test_pods_wait_for_room() -> None:
    """Each node has 4 CPUs."""
    cluster = Cluster(nodes=2)
    cluster.deploy(replicas=3, resources={"requests": {"cpu": "2500m"}})
    pods = cluster.items(PODS)
    assert sorted(pod["spec"].get("nodeName", "") for pod in pods) == ["", "node-1", "node-2"]
    (waits,) = [pod for pod in pods if pod["status"]["phase"] == "Pending"]
    assert [(each["type"], each["reason"]) for each in waits["status"]["conditions"]] == [("PodScheduled", "Unschedulable")]
    cluster.do("PATCH", f"{DEPLOYMENTS}/web/scale", {"spec": {"replicas": 2}}, MERGE)
    assert waits["metadata"]["name"] not in shown(cluster.items(PODS)), "pods without a node go first"


def test_cordoned_nodes_get_no_pods() -> None:
    cluster = Cluster(nodes=2)
    cluster.do("PATCH", "/api/v1/nodes/node-1", {"spec": {"unschedulable": True}}, MERGE)
    cluster.deploy(replicas=2)
    assert {pod["spec"]["nodeName"] for pod in cluster.items(PODS)} == {"node-2"}


@pytest.mark.parametrize(("grace", "seconds"), [(None, 1), (0, 0), (30, 1)])
def test_pod_deletion(grace: int | None, seconds: int) -> None:
    cluster = Cluster(nodes=1)
    pod = {"metadata": {"name": "one"}, "spec": {"containers": [{"name": "one", "image": "nginx"}]}}
    cluster.do("POST", PODS, pod)
    cluster.do("DELETE", f"{PODS}/one", {} if grace is None else {"gracePeriodSeconds": grace})
    assert statuses(cluster) == ({"Terminating": 1} if seconds else {})
    cluster.wait(seconds)
    assert not cluster.items(PODS)


def test_load_balancer() -> None:
    cluster = Cluster(nodes=2)
    services = "/api/v1/namespaces/default/services"
    spec = {"type": "LoadBalancer", "ports": [{"port": 80}]}
    cluster.do("POST", services, {"metadata": {"name": "web"}, "spec": spec})
    assert cluster.send("GET", f"{services}/web")["status"]["loadBalancer"]["ingress"][0]["ip"] == "192.0.2.10"
    cluster.do("DELETE", f"{services}/web")
    assert len(cluster.items(services)) == 1, "that of the API server"


@pytest.mark.long
def test_namespace_deletion() -> None:
    cluster = Cluster()
    cluster.do("POST", "/api/v1/namespaces", {"metadata": {"name": "x"}})
    cluster.deploy(path="/apis/apps/v1/namespaces/x/deployments")
    cluster.do("POST", "/api/v1/namespaces/x/configmaps", {"metadata": {"name": "map"}})
    cluster.do("DELETE", "/api/v1/namespaces/x")
    cluster.wait(5)
    assert statuses(cluster, "/api/v1/namespaces/x/pods") == {"Terminating": 3}
    assert cluster.items("/api/v1/namespaces/x/configmaps"), "pods go first"
    cluster.wait(20)
    assert "x" not in {each["metadata"]["name"] for each in cluster.items("/api/v1/namespaces")}
    assert not cluster.items("/api/v1/namespaces/x/configmaps")


@pytest.mark.parametrize(("policy", "left"), [("Background", 0), ("Foreground", 0), ("Orphan", 3)])
def test_dependents(policy: str, left: int) -> None:
    cluster = Cluster()
    cluster.deploy()
    (replica_set,) = cluster.items(REPLICA_SETS)
    cluster.do("DELETE", f"{DEPLOYMENTS}/web", {"propagationPolicy": policy})
    assert bool(cluster.items(DEPLOYMENTS)) == (policy == "Foreground"), "the owner waits for its dependents"
    cluster.wait(2)
    assert not cluster.items(DEPLOYMENTS)
    assert statuses(cluster) == ({"Running": left} if left else {})
    assert ["ownerReferences" in each["metadata"] for each in cluster.items(REPLICA_SETS)] == [False] * bool(left)
    assert replica_set["metadata"]["ownerReferences"][0]["controller"]


def test_one_owner_is_enough() -> None:
    cluster = Cluster(nodes=1)
    owners = []
    for name in ("a", "b"):
        cluster.deploy(name, replicas=0)
        uid = cluster.send("GET", f"{DEPLOYMENTS}/{name}")["metadata"]["uid"]
        owners.append({"apiVersion": "apps/v1", "kind": "Deployment", "name": name, "uid": uid})
    metadata = {"name": "one", "ownerReferences": owners}
    cluster.do("POST", PODS, {"metadata": metadata, "spec": {"containers": [{"name": "one", "image": "nginx"}]}})
    cluster.do("DELETE", f"{DEPLOYMENTS}/a")
    assert [each["name"] for each in cluster.items(PODS)[0]["metadata"]["ownerReferences"]] == ["b"]
    cluster.do("DELETE", f"{DEPLOYMENTS}/b")
    cluster.wait(1)
    assert not cluster.items(PODS)


# ---- the Run


def lines(cluster: Cluster) -> list[dict[str, object]]:
    """The Run without the times for people."""
    return [
        {name: value for name, value in json.loads(line).items() if name != "time_ms"}
        for line in cluster.run.getvalue().splitlines()
    ]


def checked(path: Path, run: bytes) -> Result:
    path.write_bytes(run)
    return check_file(str(path), None, Limits())


@pytest.mark.long
def test_runs(tmp_path: Path) -> None:
    """The same seed gives the same Run. Its answers are those of the reference, until one is changed."""
    clusters = [Cluster(seed=seed) for seed in (1, 1, 2)]
    for cluster in clusters:
        number, response = cluster.handler.handle(Request.to("GET", f"{PODS}?watch=1&allowWatchBookmarks=true"))
        cluster.deploy()
        cluster.handler.take_events(number, response.body)
        cluster.wait(11)
        cluster.handler.take_events(number, response.body, with_bookmark=True)
    one, same, other = map(lines, clusters)
    assert one == same != other
    run = clusters[0].run.getvalue()
    assert checked(tmp_path / "run", run).verdict is Verdict.HOLDS
    damaged = checked(tmp_path / "run", run.replace(b'"phase":"Running"', b'"phase":"Failed"', 3))
    assert damaged.verdict is Verdict.VIOLATED
    assert damaged.property == "same_answers"
    without_requests = b"\n".join(line for line in run.splitlines() if not line.startswith(b'{"action":"request"'))
    assert checked(tmp_path / "run", without_requests).verdict is Verdict.INVALID
    later_one = run.replace(b'"revision":1', b'"revision":7', 1)
    assert checked(tmp_path / "run", later_one).verdict is Verdict.INVALID, "the objects of the beginning are not in the Run"


def run_of_rollout() -> bytes:
    cluster = Cluster()
    cluster.deploy(replicas=2)
    cluster.do("PATCH", f"{DEPLOYMENTS}/web", {"spec": {"template": {"metadata": {"annotations": {"a": "b"}}}}}, MERGE)
    cluster.wait(2)
    return cluster.run.getvalue()


@pytest.mark.long
def test_the_rules_check_a_run(tmp_path: Path) -> None:
    result = checked(tmp_path / "run", run_of_rollout())
    assert result.verdict is Verdict.HOLDS
    assert {"same_answers", "surge_is_kept", "replicas_not_exceeded", "capacity_is_kept"} <= {*result.details["properties"]}


@pytest.mark.long
def test_a_controller_with_a_mistake_violates_a_rule(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Rollout, "max_surge", 3)
    run = run_of_rollout()
    monkeypatch.undo()
    result = checked(tmp_path / "run", run)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "surge_is_kept")
    assert "deployment-controller creates ReplicaSet default/web-" in result.message
    assert "Deployment default/web: expected at most 3" in result.message
    assert json.loads(run.splitlines()[result.details["line"] - 1])["args"]["path"] == REPLICA_SETS


@pytest.mark.long
def test_a_stale_cache_justifies_a_write_within_the_assumed_lag(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Cluster()
    cluster.deploy(replicas=3)
    cluster.do("PATCH", f"{DEPLOYMENTS}/web", {"spec": {"replicas": 1}}, MERGE)
    cluster.wait(20)
    metadata = cluster.items(PODS)[0]["metadata"]
    pod = {"metadata": {field: metadata[field] for field in ("generateName", "labels", "ownerReferences")}}
    pod["spec"] = cluster.items(REPLICA_SETS)[0]["spec"]["template"]["spec"]
    cluster.handler.handle(named(create(PODS, pod), "kube-controller-manager/replicaset-controller"))
    assumed = checked(tmp_path / "run", cluster.run.getvalue())
    assert assumed.verdict is Verdict.UNKNOWN
    lag_s = int(assumed.message.partition("--cache-lag ")[2].partition("s")[0])
    assert 20 <= lag_s <= 30
    assert check_file(str(tmp_path / "run"), None, Limits(), cache_lag_s=5).property == "replicas_not_exceeded"
    assert check_file(str(tmp_path / "run"), None, Limits(), cache_lag_s=lag_s).verdict is Verdict.HOLDS
    monkeypatch.setattr("kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run.SPARE_WRITES", 0)
    assert "a very stale cache may explain" in check_file(str(tmp_path / "run"), None, Limits()).message


@pytest.mark.long
def test_a_rule_that_fails_on_a_valid_object_is_an_internal_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rule = load_all_rules()["surge_is_kept"]
    monkeypatch.setitem(load_all_rules(), rule.id, rule._replace(holds=lambda write, _: write.creates or write.value["absent"]))
    with pytest.raises(KeyError, match="absent"):
        checked(tmp_path / "run", run_of_rollout())


def test_a_run_with_a_wrong_time_is_invalid(tmp_path: Path) -> None:
    header, rest = Cluster().run.getvalue().split(b"\n", 1)
    result = checked(tmp_path / "run", header + b"\n" + rest.replace(b"2026-01-01T00:00:00Z", b"noon", 1))
    assert result.verdict is Verdict.INVALID
    assert "args.time: expected a time" in result.message
