"""Each finding and note says what is true of its own object, and no more."""

import pytest

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import alone_on_node, budget, explored, kubeproof, saved, service, workload


def show(folder, objects, *events) -> str:
    options = [part for event in events for part in ("--event", event)]
    return kubeproof("manifests", saved(folder, objects), "--jobs", 1, "--nodes", 3, *options)[1]


def test_a_rule_holds_only_for_the_range_of_a_workload_that_it_selects(tmp_path, monkeypatch):
    objects = [workload(), b.autoscaler("web", 2, 3), workload("aux"), b.autoscaler("aux", 2, 3)]
    objects[0]["metadata"]["labels"] = {"tier": "front"}
    saved(tmp_path, objects)
    (tmp_path / "kubeproof.toml").write_text(
        'manifests = [{ files = "shop.yaml", events = ["drain"] }]\n'
        '[invariants.some]\nresources = "deployments"\nobjectSelector.matchLabels = { tier = "front" }\n'
        'events = "drain"\nalways = "pods.size() <= 9"\n'
    )
    monkeypatch.chdir(tmp_path)
    lines = [line for line in kubeproof("verify", "--jobs", 1)[1].splitlines() if "scales from" in line]
    assert {("Deployment web" in line, "some holds" in line) for line in lines} == {(True, True), (False, False)}


def test_a_reset_of_the_replicas_is_not_blamed_for_an_upgrade(tmp_path):
    text = show(tmp_path, [workload(replicas=1), service(), b.autoscaler("web", 2, 3)], "upgrade")
    violation, _, warning = text.partition("WARNING")
    assert "fix:  add a PodDisruptionBudget" in violation
    assert "replicas: 1" not in violation
    assert "each release sets its replicas to 1" in warning


def single(surge=1, unavailable=1, replicas=1, **pod) -> dict:
    return workload(
        replicas=replicas, spec={"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}}, **pod
    )


def roll(folder, objects, *options) -> tuple[str, list[str]]:
    [result] = explored(folder, objects, "--event", "rollout", "--no-suggestions", *options)
    return result["verdict"], [each["advice"] for each in result["warnings"]]


@pytest.mark.parametrize("deployment", [single(), single("25%", "100%", volumes=[{"name": "a", "emptyDir": {}}])])
def test_a_rollout_that_needlessly_takes_the_only_pod_gets_a_warning(deployment, tmp_path):
    verdict, [advice] = roll(tmp_path, [deployment, service()])
    assert verdict == "holds"
    assert advice.startswith("set maxUnavailable: 0")


ACCEPTING = {"metadata": {"name": "web", "annotations": {"kubeproof.io/accept": "available on rollout: at night"}}}
QUIET = {
    "the fix": [single(unavailable=0)],
    "default": [workload(replicas=1)],
    "two pods": [single(replicas=2)],
    "no surge": [single(surge=0)],
    "Recreate": [workload(replicas=1, spec={"strategy": {"type": "Recreate"}})],
    "volume": [single(volumes=[{"name": "a", "hostPath": {"path": "/a"}}])],
    "host port": [single(containers=[{"name": "a", "image": "a", "ports": [{"containerPort": 80, "hostPort": 80}]}])],
    "anti-affinity": [single(affinity=alone_on_node())],
    "quota": [single(), b.namespaced("ResourceQuota", "a", hard={"pods": "1"})],
    "accepted": [single() | ACCEPTING],
}


@pytest.mark.parametrize("name", QUIET)
def test_an_outage_that_may_have_a_reason_gets_no_warning(name, tmp_path):
    assert roll(tmp_path, [*QUIET[name], service()]) == ("holds", [])


def test_a_needless_outage_of_the_deployed_version_is_no_news(tmp_path):
    old = saved(tmp_path, [single(), service()], "old.yaml")
    new = [single(containers=[{"name": "main", "image": "shop:2"}]), service()]
    assert roll(tmp_path, new, "--from", old, "--only-new") == ("holds", [])


def expose(port: int) -> list[dict]:
    value = service()
    value["spec"] |= {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}
    return [workload(), value]


@pytest.mark.parametrize(("deployed", "rollout"), [(None, "holds"), (8887, "holds"), (30080, "unknown")])
def test_an_unusual_node_port_leaves_open_only_the_rollout_that_introduces_it(deployed, rollout, tmp_path):
    options = ("--from", saved(tmp_path, expose(deployed), "old.yaml"), "--only-new") if deployed else ()
    found = explored(tmp_path, expose(8888), "--event", "rollout", "--event", "node_loss", *options)
    assert [result["verdict"] for result in found] == [rollout, "holds"]
    assert any("30000-32767" in each["what"] for each in found[0]["warnings"]) == (deployed is None)


def test_a_blocked_drain_heads_the_outage_that_has_its_fix(tmp_path):
    text = show(tmp_path, [workload(kind="StatefulSet"), budget(minAvailable=2)], "rollout", "drain")
    assert text.count("VIOLATED") == 1
    assert "[drain_ends, budget_kept]" in text.splitlines()[0]
    assert "also, PodDisruptionBudget web requires 2 ready pods and has 1 during a rollout" in text
    assert "this happens" not in text
    assert "run 3 replicas of StatefulSet web, but if its pods need a majority" in text


PROBED = [{"name": "main", "image": "shop:1", "readinessProbe": {"tcpSocket": {"port": 80}}}]


@pytest.mark.parametrize(
    ("objects", "count"),
    [
        ([workload(kind="StatefulSet"), budget(maxUnavailable=1)], 1),
        ([workload(kind="StatefulSet"), budget(maxUnavailable=1), service()], 1),
        ([workload(kind="StatefulSet", containers=PROBED), budget(maxUnavailable=1)], 0),
        ([workload(kind="StatefulSet"), service()], 0),
    ],
)
def test_a_budget_without_a_probe_gets_a_note(objects, count, tmp_path):
    assert show(tmp_path, objects, "install").count("neither its PodDisruptionBudget nor a rollout waits") == count
