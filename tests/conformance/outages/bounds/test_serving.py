"""Servers that can be reached and do not serve: the bounds against simulations, and both against real API servers."""

import json
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.outages.bounds import bounds
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.bounds.test_bounds import generate_cluster, list_excesses
from tests.conformance.outages.clusters import BALANCER, KEEPING, change, check, check_spec, format_results, make_zones, read
from tests.sampling import sample

RECORDED = Path(__file__).parents[4] / "benchmarks/real_failover/cut-peers.ndjson"
RUNS = [json.loads(line) for line in RECORDED.read_text().splitlines()]
EXTERNAL = {"external": {"a": 1, "b": 1, "c": 1}}
LIMIT = {"api-writes": "90s"}
SERVER = "kube-apiserver on cp-1"
CUT = {"cut-peers": "cp-1"}


@pytest.mark.parametrize("run", [run for run in RUNS if run["phase"] == "cut"], ids="{0[members]}".format)
def test_the_share_of_failed_writes_is_that_of_a_real_api_server(tmp_path, run):
    spec = read(tmp_path, zones=make_zones(1), etcd=EXTERNAL, story=[{"cut-peers": "etcd-1", "for": 20}])
    spec = change(spec, "kube-apiserver", ["cp-1"], members=("etcd-1", "etcd-2", "etcd-3")[: run["members"]])
    real = run["failed"]["write"] / run["requests"]
    assert (check_spec(spec)[0].details.times["api-writes"].share or 1) == pytest.approx(real, abs=0.01)
    seen = simulate(spec.plane, spec.scripted[0].schedule, Goal(("api-writes",), (), 40, order=("etcd-3",)), 0, Limits())
    assert seen.shares["api-writes"] == pytest.approx(real, abs=0.1)


def test_a_third_of_the_writes_fails_until_the_member_is_stopped_as_advised(tmp_path):
    [result] = check(tmp_path, etcd=EXTERNAL, failures=["cut-peers"], require=LIMIT)
    assert result.details.properties["leader"] == "unknown"
    assert "33% of API writes fail permanently" in format_results([result])
    assert "stop etcd on etcd-1 within 60 s" in result.details.excesses[0].fix
    for seconds, holds in ((60, True), (180, False)):
        [result] = check(
            tmp_path, etcd=EXTERNAL, story=[{"cut-peers": "etcd-1"}, {"at": seconds, "lose": "etcd-1"}], require=LIMIT
        )
        assert (result.verdict == "holds") == holds
        assert seconds <= result.details.times["api-writes"].worst <= seconds + 20


@pytest.mark.parametrize(
    ("step", "endpoint", "verdict"),
    [
        (CUT, BALANCER, "holds"),
        (CUT, BALANCER | {"check": {"path": "/livez"}}, "holds"),
        (CUT, BALANCER | {"check": {"path": "tcp"}}, "violated"),
        (CUT, KEEPING, "unknown"),
        (CUT, {"kind": "vip", "vrrp": {"machine": 4}}, "violated"),
        (CUT, "lease", "holds"),
        (CUT, "etcd-session", "holds"),
        ({"cut-peers": ["cp-1", "cp-2"]}, BALANCER, "violated"),
        ({"errors": ["etcd on cp-1", "etcd on cp-2"]}, BALANCER, "holds"),
        ({"cut-peers": SERVER}, BALANCER, "holds"),
        ({"errors": SERVER}, BALANCER, "violated"),
        ({"errors": SERVER, "checks": "fail"}, BALANCER, "holds"),
        ({"errors": SERVER, "checks": "fail", "share": "20%"}, BALANCER, "violated"),
        ({"errors": SERVER}, "lease", "holds"),
        ({"errors": SERVER, "share": "20%"}, "lease", "violated"),
        ({"hang": SERVER}, "etcd-session", "violated"),
        ({"hang": SERVER, "for": 8, "every": 60, "times": 20}, BALANCER, "holds"),
        ({"hang": SERVER, "for": 8, "every": 9, "times": 20}, BALANCER, "unknown"),
    ],
)
def test_what_each_endpoint_makes_of_it(tmp_path, step, endpoint, verdict):
    [result] = check(tmp_path, story=[step], endpoint=endpoint, require=LIMIT)
    assert result.verdict == verdict


def generate_step(random, plane):
    component = random.choice(["etcd", "kube-apiserver"])
    host = random.choice(plane.list_hosts(component))
    target = random.choice([host, f"{component} on {host}"])
    length = random.choice([{}, {"for": 4}, {"for": 25}, {"for": 7, "every": 15, "times": 2}])
    if random.random() < 0.4 and len(plane.list_hosts("etcd")) > 1:
        return {"cut-peers": target} | length
    options = {"share": random.choice(["100%", "100%", "70%", "30%"]), "checks": random.choice(["pass", "fail"])}
    return {random.choice(["errors", "hang"]): target} | options | length


@pytest.mark.parametrize("seed", sample(range(100), range(3)))
def test_no_simulation_exceeds_its_bound(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random)
    keys["endpoint"] = random.choice([*[keys["endpoint"]] * 4, "lease", "etcd-session" if keys["etcd"] == "stacked" else "lease"])
    keys["service-clients"] = seed % 5 == 4
    plane = read(tmp_path, **keys).plane
    story = [generate_step(random, plane)]
    if seed % 3 == 2:
        story.append({"at": random.randint(1, 30), random.choice(["lose", "crash"]): random.choice(plane.list_hosts("etcd"))})
    spec = read(tmp_path, story=story, **keys)
    doubted = {name for name, own in bound_failure(spec, spec.scripted[0]).items() if own.doubt or own.delay}
    assert [excess for excess in list_excesses(spec, seed) if excess[0] not in doubted] == [], (keys, story)


def test_a_bound_that_trusts_the_health_checks_is_found(tmp_path, monkeypatch):
    spec = read(tmp_path, story=[{"errors": SERVER, "share": "50%", "for": 15}, {"crash": "etcd on cp-3", "for": 1}])
    assert list_excesses(spec, 1) == []
    monkeypatch.setattr(bounds, "bound_impaired_backends", lambda *_: ())
    assert [name for name, _, _ in list_excesses(spec, 1)] == ["api-writes"]


@pytest.mark.parametrize(("latency", "verdict"), [("50ms", "holds"), ("mean 50ms", "unknown"), ("p99.9 50ms", "unknown")])
def test_only_the_longest_latency_can_hold(tmp_path, latency, verdict):
    results = check(tmp_path, failures=[f"slow-disk {latency}"], stories={"far": [{"slow-link": "cp-1", "latency": latency}]})
    assert {result.verdict for result in results} == {verdict}
    assert "the longest" in format_results(results)


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ({"errors": "worker-1"}, "expected an API server or a member of etcd"),
        ({"hang": "leader kube-scheduler"}, "expected an API server or a member of etcd"),
        ({"errors": SERVER, "share": 0.3}, "expected a share"),
        ({"errors": SERVER, "share": "0%"}, "expected a share"),
        (CUT | {"share": "5%"}, "only with errors, hang"),
        (CUT | {"for": 5, "every": 10}, "`every` and `times` together"),
        (CUT | {"every": 10, "times": 2}, "ends before it recurs"),
    ],
)
def test_bad_input_is_rejected(tmp_path, step, problem):
    with pytest.raises(InvalidInput, match=problem):
        read(tmp_path, story=[step])


def test_a_member_without_peers_does_not_learn_of_its_removal(tmp_path):
    [result] = check(tmp_path, etcd=EXTERNAL, story=[{"cut-peers": "etcd-1"}, {"at": 20, "remove-member": "etcd-1"}])
    assert (result.verdict, result.details.times["api-writes"].share) == ("violated", 0.333)
