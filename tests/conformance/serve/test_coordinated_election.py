"""`kubeproof serve --feature-gates CoordinatedLeaderElection=true`."""

from contextlib import ExitStack

import pytest

import kubeproof
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.replay import replay
from tests.conformance.serve.real_components import SCHEDULER, component, find
from tests.conformance.serve.server import Cluster, served
from tests.conformance.serve.test_real_components import deploy
from tests.timing import wait_until

GATE = "CoordinatedLeaderElection=true"
CANDIDATES = "/apis/coordination.k8s.io/v1beta1/namespaces/kube-system/leasecandidates"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
SPEC = {
    "leaseName": "mine",
    "binaryVersion": "1.34.3",
    "emulationVersion": "1.34.0",
    "strategy": "OldestEmulationVersion",
    "renewTime": "2999-01-01T00:00:00.000000Z",
}
INVALID = [
    ({"leaseName": ""}, "spec.leaseName"),
    ({"binaryVersion": "v1.34"}, "spec.binaryVersion"),
    ({"emulationVersion": "1.35.0"}, "spec.binaryVersion"),
    ({"emulationVersion": ""}, "spec.emulationVersion"),
    ({"strategy": "Latest"}, "spec.strategy.strategy"),
]


def test_another_gate_is_invalid():
    with pytest.raises(InvalidInput, match="got 'WatchList=true'"), kubeproof.serve(feature_gates="WatchList=true"):
        pass


def test_the_server_validates_candidates_and_elects_one():
    with kubeproof.serve(nodes=0, feature_gates=GATE) as started, (cluster := Cluster(started.kubeconfig)).client() as client:
        for change, field in INVALID:
            _, status = cluster.send(client, "POST", CANDIDATES, {"metadata": {"name": "a_1"}, "spec": SPEC | change})
            assert {cause["field"] for cause in status["details"]["causes"]} == {field}
        assert cluster.send(client, "POST", CANDIDATES, {"metadata": {"name": "a_1"}, "spec": SPEC})[0] == 201
        wait_until(lambda: cluster.send(client, "GET", f"{LEASES}/mine")[0] == 200)
        spec = cluster.send(client, "GET", f"{LEASES}/mine")[1]["spec"]
        assert (spec["holderIdentity"], spec["leaseDurationSeconds"], spec["strategy"]) == ("a_1", 5, SPEC["strategy"])
        group = cluster.send(client, "GET", "/apis/coordination.k8s.io")[1]
        assert [each["version"] for each in (group["preferredVersion"], *group["versions"])] == ["v1", "v1", "v1beta1"]


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("options", [(), ("--masters", "3")], ids=["alone", "masters"])
def test_real_schedulers_fail_over(options, tmp_path):
    find(SCHEDULER)
    run = tmp_path / "run"
    flags = ("--leader-elect=true", f"--feature-gates={GATE}")
    with (
        served(tmp_path, "--out", str(run), "--feature-gates", GATE, "--without", SCHEDULER, *options) as server,
        server.client() as client,
        ExitStack() as standby,
    ):
        (tmp_path / "standby").mkdir()
        with component(SCHEDULER, tmp_path, server.kubeconfig, *flags):
            deploy(server, client)
            standby.enter_context(component(SCHEDULER, tmp_path / "standby", server.kubeconfig, *flags))
        deploy(server, client)
        assert server.send(client, "GET", f"{LEASES}/{SCHEDULER}")[1]["spec"]["strategy"] == SPEC["strategy"]
    kubeproof.check(run).require()
    assert not options or replay(str(run), Limits()).verdict is Verdict.HOLDS
