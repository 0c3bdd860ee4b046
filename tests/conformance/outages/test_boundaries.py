"""What the table says at the edges of its model: unusual setups, its assumptions, and times near a limit."""

import json

import pytest

from kubeproof.conformance.commands.failover.outages import format_cell
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, check, format_results, make_workload, make_zones, read

SERVER = ["etcd", "kube-apiserver", MANAGER, SCHEDULER, "kubelet"]
RESTART = [{"restart": "kube-apiserver on cp-1"}]


@pytest.mark.parametrize(("typical", "shown"), [(10.3, "10.3/"), (9.8, "10/"), (10.6, "11/")])
def test_rounding_hides_no_excess(tmp_path, typical, shown):
    [result] = check(tmp_path, story=[{"silence": "cp-1"}], require={"api-writes": 10})
    result.details.times["api-writes"].typical = typical
    assert format_cell(result.details, ["api-writes"]).startswith(shown)


def test_two_failures_are_both(tmp_path):
    assert "from both failures" in format_results(check(tmp_path, failures=[], stories={"one": RESTART, "two": RESTART}))


def test_a_long_heading_leaves_its_condition_to_the_cause_and_a_missing_flag_says_so(tmp_path):
    flags = {"kube-apiserver": {"v": 2}}
    output = format_results(check(tmp_path, story=RESTART, flags=flags, require={"service-writes": 1}))
    assert 'if "story" happens, the Service `kubernetes` leads to cp-1' in output
    assert "add the flag here" in output


@pytest.mark.parametrize("node", ["cp-1", "cp-2"])
def test_the_column_of_kubelets_covers_each_that_works(tmp_path, node):
    machines = {name: {"runs": SERVER, "uses": {"kubelet": [name]}} for name in ("cp-1", "cp-2", "cp-3")}
    stories = {"server": [{"lose": f"kube-apiserver on {node}"}], "node": [{"isolate": node}]}
    server, isolated = check(
        tmp_path, seeds=1, zones={}, machines=machines, failures=[], stories=stories, require={"kubelet": 40}
    )
    assert (server.verdict, server.property) == (Verdict.VIOLATED, "kubelet")
    assert isolated.verdict is Verdict.HOLDS
    assert "its column omits that time" in format_results([isolated])


@pytest.mark.parametrize(
    ("release", "limit", "verdict"), [("1.34", 5, Verdict.UNKNOWN), ("1.34", 60, Verdict.HOLDS), ("1.35", 5, Verdict.HOLDS)]
)
def test_an_older_kubelet_forgets_that_its_pods_are_ready(tmp_path, release, limit, verdict):
    web = make_workload(containers=[{"name": "web", "image": "web", "readinessProbe": {"tcpSocket": {"port": 80}}}])
    results = check(
        tmp_path, [web], release=release, story=[{"restart": "kubelet on worker-1"}], require={"pods-replaced": limit}
    )
    assert results[0].verdict is verdict
    assert ("run on while their kubelet" if verdict is Verdict.HOLDS else "until their probes pass") in format_results(results)


def test_the_only_member_is_said_to_return_with_its_data(tmp_path):
    procedures = {"again": [{"lose": "cp-1"}, {"start": "cp-1"}]}
    assert "has its data" in format_results(check(tmp_path, zones=make_zones(1), failures=[], procedures=procedures))


@pytest.mark.parametrize(
    ("keys", "advice"),
    [
        ({"distribution": "MicroK8s"}, "etcd: managed"),
        ({"etcd": "dqlite"}, "etcd: managed"),
        ({"endpoint": "anycast"}, "stays on its node"),
        ({"node-endpoint": {"kind": "bgp"}}, "stays on its node"),
        ({"story": [{"wipe": "cp-1"}]}, "`lose` without `for`"),
    ],
)
def test_a_known_setup_without_a_model_gets_advice(tmp_path, keys, advice):
    with pytest.raises(InvalidInput, match=advice):
        read(tmp_path, **keys)


def test_a_dump_of_microk8s_is_not_taken_for_etcd(tmp_path):
    labels = {"microk8s.io/cluster": "true", "node.kubernetes.io/microk8s-controlplane": "microk8s-controlplane"}
    nodes = [{"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}} for name in "ab"]
    (tmp_path / "nodes.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": nodes}))
    keys = {"from": ["nodes.json"], "zones": {}, "story": [{"silence": "a"}, {"lose": "datastore", "for": 60}]}
    [result] = check(tmp_path, **keys)
    assert result.verdict is Verdict.UNKNOWN
    assert "MicroK8s" in result.message
    assert check(tmp_path, etcd="managed", **keys)[0].verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("address", "is_used", "is_gap"),
    [("192.0.2.9", True, True), ("192.0.2.9", False, False), ("192.0.2.{}", True, False), ("0.0.0.0", True, False)],
)
def test_a_shared_advertised_address_leaves_the_service_unknown(tmp_path, address, is_used, is_gap):
    machines = {
        f"cp-{number}": {"runs": SERVER, "flags": {"kube-apiserver": {"advertise-address": address.format(number)}}}
        for number in (1, 2, 3)
    }
    [result] = check(tmp_path, zones={}, machines=machines, story=RESTART, service_clients=is_used)
    assert result.verdict is (Verdict.UNKNOWN if is_gap else Verdict.HOLDS)
    assert ("same advertise-address" in result.message) == is_gap
