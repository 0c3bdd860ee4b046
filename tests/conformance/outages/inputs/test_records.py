"""What follows from the records of a control plane: its defects, its kinds of endpoints, operators, and accepted failures."""

from fractions import Fraction
from math import inf

import pytest

from kubeproof.conformance.commands.failover.outages import format_cell
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.inputs.records import ETCD, Health, Timers, point_to
from kubeproof.conformance.outages.result import Checker, check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from tests.conformance.outages.clusters import (
    BALANCER,
    KEEPING,
    MANAGER,
    SCHEDULER,
    change,
    check,
    diagnose,
    make_workload,
    make_zones,
    read,
    write,
)

NODES = ["cp-1", "cp-2", "cp-3"]
QUICK = {"lease-duration": 5, "renew-deadline": 3, "retry-period": 1}
SELECTOR = {"labelSelector": {"matchLabels": {"app": "web"}}}
APART = {"requiredDuringSchedulingIgnoredDuringExecution": [SELECTOR | {"topologyKey": "kubernetes.io/hostname"}]}
SPREAD = SELECTOR | {"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}


def check_all(spec):
    return [Checker(spec, 0, Limits()).check("cluster", failure) for failure in spec.list_failures(1)]


@pytest.mark.parametrize(
    ("component", "hosts", "fields", "fix"),
    [
        (ETCD, NODES[1:2], {"health": Health.DOWN}, "repair etcd on cp-2"),
        (SCHEDULER, NODES[1:], {"health": Health.DOWN}, "repair kube-scheduler on cp-2 and"),
        (API_SERVER, NODES, {"members": ("cp-1",)}, "only its own member"),
        (MANAGER, NODES, {"endpoint": point_to("cp-1")}, "of the same node"),
    ],
)
def test_machines_whose_records_differ_are_tried_apart(tmp_path, component, hosts, fields, fix):
    results = check_all(change(read(tmp_path, failures=["machine"]), component, hosts, **fields))
    assert [(result.details.failure, result.verdict) for result in results] == [("lose cp-1", "violated"), ("lose cp-2", "holds")]
    assert fix in results[0].details.excesses[0].fix


def test_a_degraded_cluster_says_so_first(tmp_path):
    spec = change(read(tmp_path, failures=["worker"]), ETCD, ["cp-2"], health=Health.DOWN, symptom="CrashLoopBackOff")
    [result] = check_all(spec)
    assert result.message.startswith("already degraded: etcd on cp-2 is down (CrashLoopBackOff)")
    [warning] = [problem for problem in diagnose([result]).problems if problem.sentence == "the cluster is already degraded"]
    assert warning.why[1] == "etcd has 2 of 3 members, and can lose no more"


def test_different_leases_are_a_violation_that_no_failure_accepts(tmp_path):
    [result] = check_all(change(read(tmp_path, failures=["worker"], accept=["lose worker-1"]), MANAGER, ["cp-2"], lease="other"))
    assert (result.verdict, result.property) == ("violated", "leader")


def test_a_candidate_waits_for_the_lease_that_the_leader_has_written(tmp_path):
    stories = {host: [{"crash": f"{MANAGER} on {host}"}] for host in NODES[:2]}
    spec = change(read(tmp_path, failures=[], stories=stories), MANAGER, ["cp-2"], timers=Timers(Timing(Fraction(120))))
    usual, slow = (result.details.times[MANAGER].worst for result in check_all(spec))
    assert slow - usual == pytest.approx(120 - 15)


@pytest.mark.parametrize(
    ("endpoint", "step", "seconds"),
    [
        ({"kind": "lease"}, {"lose": "etcd on cp-1"}, 4 + 23.8 + 2),
        ({"kind": "lease", "election": QUICK}, {"lose": "kube-apiserver on cp-1"}, 9.4 + 2),
        ({"kind": "lease", "through": "service"}, {"lose": "kube-apiserver on cp-1"}, inf),
        ({"kind": "etcd-session"}, {"silence": "cp-1"}, 4 + 62.2 + 2),
        ({"kind": "etcd-session"}, {"lose": "kube-apiserver on cp-1"}, inf),
        ({"check": {"path": "none"}}, {"lose": "cp-1"}, inf),
        ({"check": {"path": "none"}}, {"crash": "kube-apiserver on cp-1"}, 10 + 5 + 1),
        (KEEPING | {"idle-timeout": "20s"}, {"silence": "cp-1"}, 45 + 1),
        (BALANCER | {"backends": ["cp-2"]}, {"lose": "cp-2"}, inf),
        (BALANCER | {"backends": ["cp-2"]}, {"lose": "kube-apiserver on cp-1"}, 0),
        ({"machines": ["lb-1", "lb-2"]}, {"lose": "lb-1"}, 4 + 1),
        ({"machines": ["lb-1", "lb-2"]}, {"silence": "lb-1"}, 4 + 5 + 1),
        ({"machines": NODES}, {"lose": "endpoint on cp-1"}, inf),
        ({"machines": NODES, "vrrp": {"process": 9}}, {"lose": "endpoint on cp-1"}, 9 + 1),
    ],
)
def test_the_outage_behind_each_kind_of_endpoint(tmp_path, endpoint, step, seconds):
    spec = read(tmp_path, endpoint=endpoint, story=[step])
    assert bound_failure(spec, *spec.scripted)["api-writes"].worst.length == pytest.approx(seconds)


def test_a_stall_of_etcd_removes_an_address_that_follows_a_lease(tmp_path):
    keys = {"story": [{"stall": NODES, "for": 6}], "seeds": 1}
    [leased] = check(tmp_path, endpoint={"kind": "lease", "election": QUICK}, **keys)
    assert any("remove the address" in note for note in leased.details.notes)
    assert leased.details.times["api-writes"].worst > check(tmp_path, endpoint="vip", **keys)[0].details.times["api-writes"].worst


@pytest.mark.parametrize(
    ("endpoint", "limit", "verdict"), [("vip", 20, "unknown"), ("vip", 90, "holds"), ({"kind": "vip", "vrrp": {}}, 20, "holds")]
)
def test_a_virtual_address_without_timers_may_be_as_slow_as_that_of_talos(tmp_path, endpoint, limit, verdict):
    assert check(tmp_path, endpoint=endpoint, failures=["machine"], require={"api-writes": limit})[0].verdict == verdict


@pytest.mark.parametrize(("release", "seconds"), [("v1.34.3", 46), ("v1.34.3+k3s1", 62)])
def test_the_proxy_of_k3s_waits_for_its_tunnel(tmp_path, release, seconds):
    [result] = check(tmp_path, release=release, endpoint="local", story=[{"silence": "kube-apiserver on cp-1"}])
    assert result.details.times["api-writes"].worst == seconds


def test_no_balancer_frees_the_clients_of_the_service(tmp_path):
    [result] = check(tmp_path, seeds=1, failures=["silent-machine"], require={"api-writes": 30, "service-writes": 30})
    assert result.details.properties == {"api-writes": "holds", "service-writes": "violated", "leader": "holds"}


@pytest.mark.parametrize(
    ("operator", "seconds", "fix"),
    [({"replicas": 1}, 50 + 300 + 15, "further replica"), ({"replicas": 2, "election": {"lease-duration": 137}}, 137, "lease")],
)
def test_an_operator_waits_for_its_lease_or_its_only_pod(tmp_path, operator, seconds, fix):
    hit, spared = check(tmp_path, seeds=1, operators={"own": operator}, failures=["worker"], require={"own": "1m"})
    assert (hit.verdict, hit.property, spared.verdict) == ("violated", "own", "holds")
    assert hit.details.times["own"].typical == pytest.approx(seconds, abs=10)
    assert fix in hit.details.excesses[0].fix


def test_what_was_not_read_cannot_be_accepted(tmp_path):
    path = write(tmp_path, failures=["worker"], accept=["lose worker-1"], require={"pods-replaced": "1h"})
    row, limit = check_failover([path], Limits(), seeds=0)
    assert (row.details.accepted, limit.verdict) == (None, "unknown")
    assert "no workload has pods" in limit.message


@pytest.mark.parametrize(("zones", "warns"), [((1, 1), False), ((1, 1, 1), True)])
def test_an_accepted_failure_that_the_cluster_survives_gets_a_warning(tmp_path, zones, warns):
    path = write(tmp_path, zones=make_zones(*zones), failures=["zone"], accept=["lose zone a"])
    results = check_failover([path], Limits(), seeds=0)
    assert all(results)
    assert any("has not needed" in concern.sentence for result in results for concern in result.details.concerns) == warns


def test_only_the_named_failure_is_accepted(tmp_path):
    results = check(tmp_path, zones=make_zones(1, 1), failures=["zone", "machine"], accept={"lose zone a": "we have two sites"})
    assert [result.verdict for result in results] == ["holds", "violated"]
    assert "accepted: no API writes permanently" in results[0].message
    assert format_cell(results[0].details, ["api-writes"]) == "permanent, accepted"


@pytest.mark.parametrize(
    ("replicas", "pod", "failure", "words"),
    [
        (1, {}, "worker", ", 1 of 1"),
        (3, {}, "worker", ", up to 3 of 3"),
        (3, {}, "cold-start", ", 3 of 3"),
        (3, {"affinity": {"podAntiAffinity": APART}}, "worker", ", 1 of 3"),
        (3, {"affinity": {"podAntiAffinity": APART}}, "zone", ", up to 2 of 3"),
        (3, {"topologySpreadConstraints": [SPREAD]}, "worker", ", 1 of 3"),
    ],
)
def test_the_table_tells_a_missing_pod_from_a_workload_that_is_down(tmp_path, replicas, pod, failure, words):
    [result] = check(tmp_path, [make_workload(replicas=replicas, **pod)], failures=[failure])
    assert format_cell(result.details, ["Deployment web"]).endswith(words)


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ({"accept": ["lose zone x"]}, "lose zone a"),
        ({"endpoint": {"backends": ["worker-1"]}}, "cp-1"),
        ({"endpoint": {"election": QUICK}}, "only with the kind lease"),
        ({"endpoint": {"kind": "lease", "election": {"lease-duration": 5}}}, "greater than renew deadline"),
        ({"endpoint": "etcd-session", "etcd": "managed"}, "a member of etcd on cp-1"),
        ({"operators": {"etcd": {}}}, "not that of a component"),
        ({"operators": {"own": {"replicas": 7}}}, "a node for each"),
    ],
)
def test_a_mistake_is_rejected(tmp_path, keys, problem):
    with pytest.raises(InvalidInput, match=problem):
        read(tmp_path, **keys)
