"""No default decides a pass: the endpoint, an installer's timers, the API server of a kubelet, and the members of etcd."""

from math import inf
from pathlib import Path

import pytest

from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.clusters import check, diagnose, make_workload, make_zones
from tests.conformance.outages.files import HAPROXY, KUBE_VIP
from tests.conformance.outages.inputs.test_readers import dump

SERVERS = {
    f"s{number}/config.yaml": f"node-name: s{number}\nnode-ip: 192.0.2.{number}\ntls-san: [s]\n{start}\n"
    for number, start in enumerate(["cluster-init: true", *["server: https://192.0.2.1:6443"] * 2], 1)
}
ZONES = "zones: {a: {control-plane: 3}}\n"
INVENTORY = "[kube_control_plane]\nm[1:3]\n[etcd]\nm[1:3]\n"
MEMBER = "a1, started, one, https://{0}:2380, https://{0}:2379, false\n"
SERVICE = "apiVersion: v1\nkind: Service\nmetadata: {{name: web, annotations: {{{}}}}}\nspec: {{type: LoadBalancer, {}}}\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(files, keys=""):
    for name, text in files.items():
        Path("repo", name).parent.mkdir(parents=True, exist_ok=True)
        Path("repo", name).write_text(text)
    Path("plane.yaml").write_text(f"from: [repo]\nfailures: [machine_loss]\n{keys}")
    return ["plane.yaml"]


def decide(files, keys=""):
    return {result.verdict.value for result in check_failover(write(files, keys), Limits(), seeds=0)}


def draft(files):
    write(files)
    [problem] = diagnose(check_failover(["repo"], Limits(), seeds=0)).problems
    return dict(line.split(": ", 1) for line in problem.fixes[0].code)


@pytest.mark.parametrize("files", [SERVERS, {"dump.json": dump()}], ids=["k3s", "dump"])
def test_real_servers_do_not_pass_behind_an_invented_balancer(files):
    assert decide(files) == {"unknown"}
    assert decide(files, "endpoint: balancer") == decide(files, "ignore: [endpoint-timers]") == {"holds"}
    assert "violated" in decide(files, "endpoint: single")


@pytest.mark.parametrize("workers", [0, 2])
@pytest.mark.parametrize(("distribution", "verdict"), [("rke2", "violated"), ("k3s", "holds"), ("talos", "holds")])
def test_the_kubelet_of_an_rke2_server_has_no_other_api_server(tmp_path, distribution, verdict, workers):
    keys = {"zones": make_zones(3, workers=workers), "require": {"kubelet": "5m"}, "story": [{"lose": "kube-apiserver on cp-1"}]}
    [row] = check(tmp_path, distribution=distribution, **keys)
    assert row.verdict.value == verdict


@pytest.mark.parametrize(
    ("distribution", "step", "limits", "verdict"),
    [
        ("rke2", {"lose": "kube-apiserver on cp-1"}, {"service-writes": "2m"}, "unknown"),
        ("k3s", {"lose": "kube-apiserver on cp-1", "for": "10m"}, {"service-writes": "2m"}, "unknown"),
        ("rke2", {"lose": "kube-apiserver on cp-1", "for": "1m"}, {"service-writes": "2m"}, "holds"),
        ("rke2", {"lose": "cp-1"}, {"service-writes": "2m"}, "holds"),
        ("rke2", {"lose": "kube-apiserver on cp-1"}, {"api-writes": "2m"}, "holds"),
        ("talos", {"lose": "kube-apiserver on cp-1"}, {"service-writes": "2m"}, "holds"),
    ],
)
def test_the_service_stays_stale_on_the_node_of_a_broken_server(tmp_path, distribution, step, limits, verdict):
    [row] = check(tmp_path, distribution=distribution, zones=make_zones(3, workers=2), require=limits, story=[step])
    assert row.verdict.value == verdict


@pytest.mark.parametrize(("machine", "verdict"), [("cp-1", "unknown"), ("worker-1", "holds")])
def test_a_stale_service_concerns_only_the_operators_on_that_node(tmp_path, machine, verdict):
    keys = {"operators": {"billing": {"machines": [machine, "worker-2"]}}, "require": {"billing": "5m"}}
    [row] = check(
        tmp_path, distribution="rke2", zones=make_zones(3, workers=2), story=[{"lose": "kube-apiserver on cp-1"}], **keys
    )
    assert row.verdict.value == verdict


def test_only_the_node_of_a_broken_server_is_cut_off_and_its_pods_are_replaced(tmp_path):
    keys = {"distribution": "rke2", "zones": make_zones(3, workers=0), "story": [{"lose": "kube-apiserver on cp-1"}]}
    [row] = check(tmp_path, [make_workload()], seeds=1, **keys)
    assert row.verdict.value == "holds"
    assert 300 < row.details.times["Deployment web"].worst < inf
    [effect] = [concern for concern in row.details.concerns if concern.is_effect]
    assert effect.sentence.startswith("the node of a broken API server")
    assert "no setting" in effect.fix


@pytest.mark.parametrize("workers", [0, 2])
def test_only_agents_of_k3s_are_told_to_turn_their_proxy_off(tmp_path, workers):
    rows = check(tmp_path, distribution="k3s", zones=make_zones(3, workers=workers))
    effects = {(each.sentence, each.is_tested) for row in rows for each in row.details.concerns if "apiserver-lb" in each.fix}
    assert effects == ({("2 healthy nodes can lose the API permanently", True)} if workers else set())


def test_a_printed_description_has_the_defaults_of_kubespray_which_apply_even_without_it():
    keys = draft({"inventory.ini": INVENTORY})
    assert "election-timeout: 5000, heartbeat-interval: 250" in keys["flags"]
    assert keys["node-endpoint"].startswith("local")
    described = f"{ZONES}endpoint: local\nignore: [Kubespray]\nrequire: {{api-writes: 8s}}\n"
    assert "holds" not in decide({}, f"{described}flags: {{}}")
    assert decide({}, f"{described}flags: {{etcd: {{election-timeout: 1000}}}}") == {"holds"}


def test_a_printed_description_has_no_liveness_probe_without_static_pods():
    assert "durations" not in draft({"inventory.ini": INVENTORY})
    assert "liveness: never" in draft({"inventory.ini": "", "install.sh": "k0s install controller\n"})["durations"]


def test_the_variables_of_an_inventory_reopen_the_defaults_of_kubespray():
    keys = draft({"inventory.ini": INVENTORY, "all.yml": "loadbalancer_apiserver: {port: 1}\netcd_election_timeout: 9000\n"})
    assert keys["flags"].startswith("FILL_IN")
    assert "node-endpoint" not in keys


def test_a_playbook_with_a_common_variable_is_not_called_kubespray():
    keys = draft({"main.yml": "kube_apiserver_port: 6443\n"})
    assert keys["flags"].startswith("FILL_IN")
    assert keys["ignore"].startswith("[Ansible")
    assert decide({}, f"{ZONES}endpoint: balancer\nignore: [Kubespray]") == {"holds"}


@pytest.mark.parametrize(("version", "wanted"), [('"v1.34.3+rke2r1"', "rke2"), ('"v1.34.3+k3s1"', "k3s"), ("var.v", "FILL_IN")])
def test_a_cluster_of_rancher_in_terraform_gets_its_distribution(version, wanted):
    keys = draft({"main.tf": f'resource "rancher2_cluster_v2" "a" {{\n  kubernetes_version = {version}\n}}\n'})
    assert keys["distribution"].split()[0] == wanted


@pytest.mark.parametrize("keys", ["", ZONES])
def test_the_member_list_of_another_cluster_is_a_gap_and_decides_nothing(keys):
    files = {"haproxy.cfg": HAPROXY, "notes.txt": MEMBER.format("198.51.100.7")}
    assert decide(files, keys) == {"unknown"}
    assert any("matches no known machine" in gap for gap in read_spec(["plane.yaml"], Limits()).unmodelled)


def test_a_member_list_counts_if_it_names_a_known_machine_also_beside_a_foreign_one():
    files = {"haproxy.cfg": HAPROXY, "members.txt": MEMBER.format("192.0.2.1"), "notes.txt": MEMBER.format("198.51.100.7")}
    assert "violated" in decide(files, ZONES)
    assert read_spec(["plane.yaml"], Limits()).plane.list_hosts(ETCD) == ["cp-1"]


@pytest.mark.parametrize(
    ("for_services", "annotations", "spec", "warnings"),
    [
        ("true", "", "loadBalancerIP: 192.0.2.10", 1),
        ("true", "kube-vip.io/loadbalancerIPs: '192.0.2.9, 192.0.2.10'", "", 1),
        ("true", "kube-vip.io/loadbalancerIPs: 192.0.2.9", "loadBalancerIP: 192.0.2.10", 0),
        ("true", "", "loadBalancerIP: 192.0.2.100", 0),
        ("true", "", "loadBalancerIP: 192.0.2.10, loadBalancerClass: other", 0),
        ("false", "", "loadBalancerIP: 192.0.2.10", 0),
    ],
)
def test_a_service_with_the_address_of_the_control_plane_gets_a_warning(for_services, annotations, spec, warnings):
    pod = f"{KUBE_VIP}    - {{name: svc_enable, value: '{for_services}'}}\n    - {{name: vip_arp, value: 'true'}}\n"
    files = {"kube-vip.yaml": pod, "run.txt": "text", "apps/web.yaml": SERVICE.format(annotations, spec)}
    row = check_failover(write(files, ZONES), Limits(), seeds=0)[0]
    assert row.verdict.value == "holds"
    assert sum("asks kube-vip" in concern.sentence for concern in row.details.concerns) == warnings


@pytest.mark.parametrize(
    ("values", "warnings"),
    [
        ("service:\n  loadBalancerIP: '192.0.2.10'\n", 1),
        ("service:\n  annotations:\n    kube-vip.io/loadbalancerIPs: 192.0.2.9,192.0.2.10\n", 1),
        ("service:\n  # loadBalancerIP: 192.0.2.10\n  loadBalancerIP: 192.0.2.100\n", 0),
        ("service:\n  loadBalancerIP: 192.0.2.10\n  loadBalancerClass: other\n", 0),
    ],
)
def test_the_values_of_a_chart_get_that_warning_too(values, warnings):
    pod = f"{KUBE_VIP}    - {{name: svc_enable, value: 'true'}}\n    - {{name: vip_arp, value: 'true'}}\n"
    row = check_failover(write({"kube-vip.yaml": pod, "apps/values.yaml": values}, ZONES), Limits(), seeds=0)[0]
    assert sum("asks kube-vip" in concern.sentence for concern in row.details.concerns) == warnings
