"""The files of installers and balancers, dumps of broken clusters, and `--describe`."""

import json
import random
import shutil
import subprocess
from math import inf
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli import wrong_files
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.outages.describing import format_description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, SERVING, Health, Vrrp
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.record.etcd.server import find_free_ports, run_etcd_cluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.control_plane.cluster import API_SERVER
from tests.conformance.outages import files
from tests.conformance.outages.clusters import MANAGER, check_spec, make_workload
from tests.conformance.outages.files import HAPROXY, KEEPALIVED, KUBE_VIP, SECRET, ZONES
from tests.conformance.outages.inputs.test_reading import KUBEADM, make_node, make_static_pod

NODES = ("m1", "m2", "m3")
CRASHING = {"containerStatuses": [{"name": "main", "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]}
NOT_READY = {"conditions": [{"type": "Ready", "status": "Unknown"}]}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(*texts):
    """Write the files a, b and so on: kinds are recognised without names."""
    for name, text in zip("abcde", texts, strict=False):
        Path(name).write_text(text)
    return [*"abcde"[: len(texts)]]


def read(*texts):
    """Read some files, and check that their description means the same."""
    spec = read_spec(write(*texts), Limits())
    Path("elsewhere").mkdir(exist_ok=True)
    Path("elsewhere/described").write_text("\n".join(format_description(spec)))
    again = read_spec(["elsewhere/described"], Limits())
    assert (again.plane, again.limits, again.scripted) == (spec.plane, spec.limits, spec.scripted)
    assert ({*again.unmodelled}, len(again.profiles)) == ({*spec.unmodelled}, len(spec.profiles))
    assert (again.unresolved, again.are_members_known) == (spec.unresolved, spec.are_members_known)
    return spec


def read_plane(*texts):
    spec = read(*texts)
    assert list_gaps(spec) == []
    return spec.plane


def list_gaps(spec):
    """Return what was not understood. Many of these files say nothing of an endpoint, which test_defaults.py is about."""
    return [gap for gap in spec.unmodelled + spec.unresolved if "which the input does not describe" not in gap]


def dump(*others, flags=None, statuses=None, without=()):
    """Return a healthy cluster with some changes, by the names of its objects."""
    objects = []
    for number, node in enumerate(NODES, 1):
        objects.append(make_node(node, "a") | {"status": {"addresses": [{"type": "InternalIP", "address": f"192.0.2.{number}"}]}})
        for component in (ETCD, *SERVING):
            own = [flag for key, flag in (flags or {}).items() if key in (component, f"{component}-{node}")]
            usual = "--etcd-servers=https://127.0.0.1:2379" if component == API_SERVER else "--v=2"
            objects.append(make_static_pod(component, usual, *own, node=node))
    for value in objects:
        value.setdefault("status", {}).update((statuses or {}).get(value["metadata"]["name"], {}))
    return json.dumps([*[value for value in objects if value["metadata"]["name"] not in without], *others], indent=1)


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (dump(), "holds"),
        (dump(statuses={"kube-scheduler-m1": CRASHING}), "holds"),
        (dump(flags={API_SERVER: "--etcd-servers=https://m1:2379,https://192.0.2.2:2379"}), "holds"),
        (dump(statuses={"etcd-m3": CRASHING}), "violated"),
        (dump(statuses={"etcd-m3": {"phase": "Pending"}}), "violated"),
        (dump(statuses={"m3": NOT_READY}), "violated"),
        (dump(statuses={"kube-apiserver-m1": NOT_READY, "kube-scheduler-m2": CRASHING}), "violated"),
        (dump(without=["kube-scheduler-m1", "kube-scheduler-m2"]), "violated"),
        (dump(KUBEADM, without=["kube-scheduler-m1", "kube-scheduler-m2"]), "violated"),
        (dump(flags={API_SERVER: "--etcd-servers=https://192.0.2.2:2379"}), "violated"),
        (dump(flags={MANAGER: "--master=https://192.0.2.2:6443"}), "violated"),
        (dump(flags={"kube-scheduler-m2": "--leader-elect-resource-namespace=other"}), "violated"),
        (dump(flags={MANAGER: "--leader-elect=false"}), "violated"),
        (dump(flags={MANAGER: "--leader-elect-resource-name=kube-scheduler"}), "violated"),
        (dump(flags={MANAGER: "--leader-elect-resource-name=other"}), "holds"),
        (dump(KUBEADM | {"controlPlaneEndpoint": "m3.example.org:6443"}), "violated"),
        (dump(KUBEADM), "unknown"),
        (dump(without=[f"kube-scheduler-{node}" for node in NODES]), "unknown"),
        (dump(without=["m3"]), "unknown"),
        (dump(flags={"kube-apiserver-m1": "--etcd-servers=https://192.0.2.99:2379"}), "unknown"),
        (dump(flags={"kube-apiserver-m1": "--etcd-prefix=/other"}), "unknown"),
        (dump(flags={"kube-apiserver-m1": "--bind-address=127.0.0.1"}), "unknown"),
        (dump(flags={"etcd-m1": "--listen-client-urls=https://192.0.2.1:2379"}), "unknown"),
        (dump(flags={"etcd-m1": "--initial-cluster=m1=https://m1:2380,old=https://192.0.2.9:2380"}), "unknown"),
    ],
    ids=lambda value: value if len(value) < 10 else "",
)
def test_the_loss_of_a_machine_depends_on_each_process_of_a_dump(text, verdict):
    endpoint = "" if "controlPlaneEndpoint" in text else "endpoint: balancer"
    assert max(result.verdict.value for result in check_spec(read(f"failures: [machine]\n{endpoint}", text))) == verdict


def test_a_description_keeps_the_workloads_of_a_dump_and_the_users_keys():
    keys = "require: {leader: 1m}\nstories: {'no': [{at: 1.5, lose: etcd on m1}]}\noperators: {mine: {}}"
    assert len(read(keys, dump(make_workload())).profiles) == 1


def test_a_later_dump_gives_its_health_to_described_machines():
    described = "\n".join(format_description(read(dump())))
    assert read_plane(described, dump(statuses={"etcd-m2": CRASHING})).get("m2", ETCD).health is Health.DOWN


def test_cluster_api_has_machines_flags_and_kube_vip():
    spec = read(files.CLUSTER_API)
    assert (spec.unmodelled, len(spec.plane.list_hosts(ETCD))) == ((), 5)
    assert {"    leader-elect-lease-duration: 1m  # a:11", "    lease-duration: 30s  # a:26"} <= {*format_description(spec)}


@pytest.mark.parametrize(("text", "distribution", "seconds"), [(files.K3S, "k3s", 5), (files.RKE2, "rke2", 8)])
def test_k3s_and_rke2_have_a_slow_etcd_and_a_proxy_that_closes_connections(text, distribution, seconds):
    plane = read_plane(ZONES, text)
    assert (plane.version.distribution, plane.get("cp-3", ETCD).timers.etcd_election) == (distribution, seconds)
    assert (plane.node_endpoint.kind, plane.node_endpoint.balancing.closes_connections) == ("local", True)


def test_in_a_cloud_only_the_balancer_of_the_provider_is_unknown():
    text = files.CLUSTER_API.partition("    files:")[0].replace("external", "azure, cloud-config: /etc/azure.json")
    spec = read(text, "apiVersion: infrastructure.cluster.x-k8s.io/v1beta1\nkind: AzureCluster")
    [gap] = spec.unmodelled + spec.unresolved
    assert "the provider's balancer" in gap


@pytest.mark.parametrize(
    ("path", "value", "is_gap"),
    [
        ("imageRepository", "valueFrom: {variable: x}", False),
        ("etcd", "valueFrom: {template: 'local: {imageTag: {{ .x }} }'}", False),
        ("apiServer/extraArgs", "value: {v: '2'}", False),
        ("scheduler/extraArgs", "value: {v: '2'}", True),
        ("etcd", "valueFrom: {variable: x}", True),
        ("etcd", "valueFrom: {template: 'local: ['}", True),
        ("etcd/local/extraArgs/election-timeout", "value: '5000'", True),
    ],
)
def test_a_patch_of_a_class_is_a_gap_if_it_adds_or_overwrites_something_decisive(path, value, is_gap):
    operation = f"op: add, path: /spec/template/spec/kubeadmConfigSpec/clusterConfiguration/{path}, {value}"
    spec = read(f"{files.CLUSTER_CLASS}      - {{{operation} }}")
    assert (len(spec.plane.workers), spec.plane.get("cp-3", "kube-scheduler").timers.scheduler_qps) == (2, 7)
    assert bool(spec.unmodelled) == is_gap


@pytest.mark.parametrize(
    ("old", "new"),
    [("class: usual", "class: other"), ("{name: plane}", "{name: other}"), ("definitions", "external")],
)
def test_a_part_of_a_class_that_is_elsewhere_is_a_gap(old, new):
    assert len(read(files.CLUSTER_CLASS.replace(old, new)).unmodelled) == 1


def test_k3s_without_a_datastore_has_one_server():
    assert read("disable: [servicelb]").plane.list_hosts(API_SERVER) == ["cp-1"]


@pytest.mark.parametrize(
    ("text", "line"),
    [(f"{files.K3S}node-ip: 192.0.2.1", 7), (files.TALOS.replace("eth0", "eth0\n      addresses: [192.0.2.1/24]"), 8)],
    ids=["k3s", "talos"],
)
def test_an_address_has_its_own_line(text, line):
    assert f"    addresses: [192.0.2.1]  # b:{line}" in format_description(read(ZONES, text))


def test_talconfig_has_machines_an_address_and_patches():
    plane = read_plane(files.TALHELPER)
    assert (plane.list_hosts(ETCD), {*plane.workers}, plane.version.label) == (["m1", "m2"], {"w1"}, "1.35")
    assert (plane.endpoint.kind, plane.get("m2", ETCD).timers.etcd_election) == ("etcd-session", 3)
    assert plane.get("m1", MANAGER).endpoint.kind == "local"


def test_an_entry_of_a_list_has_its_own_line():
    assert "    node-monitor-grace-period: 20s  # b:4" in format_description(read(ZONES, files.K3S))


@pytest.mark.parametrize("words", [["election-timeout=9000"], ["--election-timeout", "9000"]])
def test_the_flags_of_k3s_are_read_from_each_node(words):
    nodes = [make_node(name, "a") for name in NODES]
    for node, own in zip(nodes, (["--etcd-arg", *words], [], []), strict=True):
        node["metadata"]["labels"]["node-role.kubernetes.io/etcd"] = "true"
        node["metadata"]["annotations"] = {"k3s.io/node-args": json.dumps(["server", "--cluster-init", *own])}
    assert [member.timers.etcd_election for member in read_plane(json.dumps(nodes)).list_processes(ETCD)] == [9, 5, 5]


@pytest.mark.parametrize(
    "patch",
    [
        "cluster: {etcd: {extraArgs: {election-timeout: 3000}}}",
        "- {op: add, path: /cluster/etcd/extraArgs/election-timeout, value: 3000}",
    ],
)
def test_a_patch_overrides_the_configuration_of_talos(patch):
    plane = read_plane(ZONES, patch, files.TALOS)
    assert (plane.version.label, plane.get("cp-1", ETCD).timers.etcd_election) == ("1.35", 3)
    assert (plane.endpoint.kind, plane.node_endpoint.kind) == ("etcd-session", "local")


@pytest.mark.parametrize(
    ("text", "lease", "renew", "through"), [(KUBE_VIP, 30, 10, "single"), (files.DAEMON_SET, 5, 3, "service")]
)
def test_naming_the_kind_keeps_the_timers_of_kube_vip(text, lease, renew, through):
    holder = read_plane(f"{ZONES}endpoint: vip", text).get("cp-2", ENDPOINT)
    assert (holder.timers.election.lease_duration, holder.timers.election.renew_deadline) == (lease, renew)
    assert holder.endpoint.kind == through


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", {"check_every_s": 5, "check_timeout_s": 5, "check_failures": 2, "check_successes": 2, "idle_timeout_s": 20}),
        ("", "", {"checks_readiness": True, "closes_connections": False}),
        ("fall 2", "on-marked-down shutdown-sessions", {"check_failures": 3, "closes_connections": True}),
        ("option httpchk", "option httpchk\n option ssl-hello-chk", {"checks_readiness": False}),
        ("option httpchk", "timeout check 3s\n timeout tunnel 1h", {"check_timeout_s": 3, "idle_timeout_s": 3600}),
        (".2:6443", ".2:6443 no-check", {"has_check": False}),
        ("frontend", "defaults\nfrontend", {"check_every_s": 2, "idle_timeout_s": inf}),
    ],
)
def test_haproxy_inherits_and_overrides(old, new, expected):
    endpoint = read_plane(ZONES, HAPROXY.replace(old, new)).endpoint
    values = vars(endpoint) | endpoint.balancing._asdict()
    assert {name: values[name] for name in expected} == expected


@pytest.mark.parametrize(("name", "seconds"), [("vip_leaseduration", 30), ("vip_leaseDuration", 5)])
def test_the_chart_values_of_kube_vip_count_only_in_lower_case(name, seconds):
    spec = read(ZONES, f"image: {{tag: v0.8.0}}\nconfig: {{address: 192.0.2.10}}\nenv: {{cp_enable: 'true', {name}: '30'}}")
    assert (spec.unmodelled, spec.plane.get("cp-1", ENDPOINT).timers.election.lease_duration) == ((), seconds)
    assert any(f"{name} at b:3 has no effect" in text for text in spec.assumptions) == (not name.islower())


def test_the_servers_of_haproxy_are_resolved_to_nodes():
    assert read_plane(dump(), HAPROXY.replace(".1:6443", ".1:6443 disabled")).endpoint.backends == ("m2", "m3")


def test_keepalived_moves_an_address_among_api_servers_or_balancers():
    alone = read_plane(ZONES, KEEPALIVED).endpoint
    assert (alone.kind, alone.vrrp.machine_s, alone.balancing.checks_readiness) == ("vip", 7, True)
    plane = read_plane(ZONES, files.ALL["both"])
    assert (plane.endpoint.kind, plane.endpoint.vrrp, plane.list_hosts(ENDPOINT)) == ("balancer", Vrrp(7, 13), ["lb-1", "lb-2"])


@pytest.mark.parametrize(("priority", "moves"), [("99", True), ("90", False)])
def test_a_weight_must_outweigh_the_priorities(priority, moves):
    first = KEEPALIVED.replace("fall 2", "weight -2")
    assert read_plane(ZONES, first, first.replace("100", priority)).endpoint.balancing.checks_port == moves


@pytest.mark.parametrize("owner", ["priority 255", "state MASTER"])
@pytest.mark.parametrize(("weight", "moves"), [("weight -2", False), ("weight 0", True)])
def test_the_owner_of_an_address_ignores_a_script_with_a_weight(owner, weight, moves):
    text = KEEPALIVED.replace("fall 2", weight).replace("priority 100", owner)
    assert read_plane(ZONES, text).endpoint.balancing.checks_port == moves


def test_a_backup_waits_for_the_given_number_of_advertisements():
    assert read_plane(ZONES, KEEPALIVED.replace("priority 100", "down_timer_adverts 5")).endpoint.vrrp.machine_s == 11


@pytest.mark.parametrize(("timeout", "expected"), [(0, (3, False)), (10, (10, True))])
def test_the_runs_of_a_script_do_not_overlap(timeout, expected):
    balancing = read_plane(ZONES, KEEPALIVED.replace("fall 2", f"timeout {timeout}")).endpoint.balancing
    assert (balancing.check_timeout_s, balancing.is_sequential) == expected


@pytest.mark.parametrize(
    ("common", "own", "expected"),
    [
        ("", "TCP_CHECK { }", (60, 5, 2, False)),
        ("delay_loop 2", "SSL_GET { url { path /readyz } }", (3, 5, 2, True)),
        ("connect_timeout 9\nretry 7", "retry 3\nTCP_CHECK { delay_loop 4 }", (4, 9, 4, False)),
    ],
)
def test_the_checks_of_a_virtual_server_inherit_and_override(common, own, expected):
    reals = "".join(f"real_server 192.0.2.{number} 6443 {{\n{own}\n}}\n" for number in (1, 2))
    endpoint = read_plane(ZONES, f"virtual_server 192.0.2.10 6443 {{\n{common}\n{reals}}}").endpoint
    balancing = endpoint.balancing
    assert (endpoint.backends, balancing.is_sequential) == (("cp-1", "cp-2"), True)
    assert (balancing.check_every_s, balancing.check_timeout_s, balancing.check_failures, balancing.checks_readiness) == expected


def test_an_unknown_script_matters_only_if_a_process_fails():
    text = KEEPALIVED.replace("curl", "/etc/keepalived/c")
    assert read(ZONES, text).unmodelled
    read_plane(f"{ZONES}failures: [machine]", text)
    read_plane(ZONES, text, "#!/bin/sh\nnc -z localhost 6443")


@pytest.mark.parametrize(("text", "verdict"), [(HAPROXY, "unknown"), (files.MEMBERS, "violated")], ids=["backends", "members"])
def test_a_lost_majority_is_certain_only_if_the_members_are_known(text, verdict):
    [result] = check_failover(write(text, "failures: []\nstories: {all: [{lose: control-plane}]}"), Limits(), seeds=0)
    assert result.verdict == verdict


@pytest.mark.parametrize(
    "text",
    [
        "| a1 | started | unstarted | http://m1:2380 | http://m1:2379 |\n| a2 | unstarted | m2 | http://m2:2380 | |",
        "a1: name=m1 peerURLs=http://m1:2380 clientURLs=http://m1:2379 isLeader=true\na2[unstarted]: peerURLs=http://m2:2380",
    ],
    ids=["table", "v2"],
)
def test_the_status_of_a_member_decides_its_health(text):
    spec = read(text)
    assert any("once all are up" in line for line in format_description(spec))
    assert [member.health for member in spec.plane.list_processes(ETCD)] == [Health.UP, Health.DOWN]


def test_an_unstarted_member_votes_and_a_learner_does_not():
    for machines in (ZONES, dump()):
        members = read_plane(machines, files.MEMBERS).list_processes(ETCD)
        assert [member.health for member in members] == [Health.UP, Health.UP, Health.DOWN]


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("etcdctl"), reason="etcdctl is not installed")
def test_each_format_of_the_real_etcdctl_is_read():
    with run_etcd_cluster("etcd", 1) as store:
        command = ["etcdctl", f"--endpoints=127.0.0.1:{store.members[0].client_port}", "member"]
        subprocess.run([*command, "add", "new", "--learner", f"--peer-urls=http://127.0.0.1:{find_free_ports(1)[0]}"], check=True)
        for name in ("simple", "table", "json", "fields", "protobuf"):
            Path(name).write_bytes(subprocess.check_output([*command, "list", "-w", name]))
            spec = read_spec([name], Limits())
            assert len(spec.plane.list_hosts(ETCD)) == 1, name
            assert any("learner" in text for text in spec.assumptions), name


@pytest.mark.parametrize(
    ("text", "gap"),
    [
        ("apiVersion: kops.k8s.io/v1alpha2\nkind: Cluster", "kops at b:1 (in its place, write `zones`"),
        ("apiVersion: k0s.k0sproject.io/v1beta1\nkind: ClusterConfig", "k0s"),
        ("[kube_control_plane]\nnode1", "Kubespray"),
        ("nodes:\n- address: a\n  role: [controlplane, etcd]", "RKE"),
        ("apiVersion: v1\nbaseDomain: example.org", "OpenShift"),
        ("stream {\n upstream api {\n server a:6443;\n }\n server {\n listen 6443;\n }\n}", "nginx"),
        ("apiVersion: example.org/v1\nkind: Novel\nspec: {apiServer: {}}", "the Novel at b:1"),
        (f"{files.K3S}---\nnovel: 1", "b:8, which is of no known kind"),
        (SECRET, "no known kind"),
        ("cluster: {masters: 2}", "no known kind"),
        (f"token: {SECRET}\nmasters_pool: 2", "the key at b:2"),
        ("kind: Pod\nmetadata: {name: kube-scheduler}\nspec: {containers: [{name: kube-scheduler, args: [--novel]}]}", "novel"),
        (f"{HAPROXY}  server four 2001:db8::4:6443", "2001:db8::4 at b:21"),
        (files.K3S.replace("20s", "{{ grace }}"), "which is a variable"),
        (f"{{% if first %}}\n{files.K3S}{{% endif %}}", "the template generates at b:1"),
        (files.CLUSTER_API, "5 at b:6, but 3"),
        (files.TALOS.replace("//192.0.2.10", "//192.0.2.20"), "not the virtual address"),
        (KUBE_VIP.replace("bgp_peerpass", "bgp_enable"), "routers decide"),
        (f"{HAPROXY}  server four 192.0.2.4:6443", "192.0.2.4 at b:21"),
        ("virtual_server 192.0.2.10 6443 {\n quorum 2\n}", "quorum at b:"),
        ("server: https://api:6443\ndisable-apiserver-lb: true", "disable-apiserver-lb at b:2"),
        (files.K3S.replace("max-pods=200", "config-dir=/etc/kubelet"), "the setting config-dir"),
        ("machine: {type: worker, env: {HTTP2_PING_TIMEOUT_SECONDS: '90'}}", "HTTP2_PING_TIMEOUT_SECONDS"),
        ("machine: {features: {kubePrism: {$patch: delete}}}", "the deletion at b:1"),
        ("apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nskipPhases: [control-plane/scheduler]", "skips at b:3"),
        (json.dumps(KUBEADM | {"controlPlaneEndpoint": "", "featureGates": {"EtcdLearnerMode": False}}), "EtcdLearnerMode"),
        ("listen web\n  server a b:80", "which backend"),
    ],
    ids=lambda text: text[:20],
)
def test_what_is_not_understood_is_a_gap(text, gap):
    [found] = list_gaps(read(ZONES, text))
    assert gap in found
    assert SECRET not in found


@pytest.mark.parametrize(
    ("text", "gap"),
    [
        (KUBE_VIP.replace("v1.2.0", "latest"), "depend on its version"),
        (KEEPALIVED.replace("priority 100", "notify_master /etc/move.sh"), "the script that keepalived runs at b:9"),
    ],
    ids=["kube-vip", "keepalived"],
)
def test_an_address_with_unknown_timers_matters_only_for_a_limit(text, gap):
    read_plane(ZONES, text)
    [found] = read(f"{ZONES}require: {{api-writes: 1m}}", text).unmodelled
    assert gap in found


def test_a_flag_of_etcd_may_have_one_dash():
    assert read_plane(dump(flags={ETCD: "-election-timeout=9000"})).get("m1", ETCD).timers.etcd_election == 9


@pytest.mark.parametrize(("text", "seconds"), [(files.K3S, inf), (files.RKE2, 80)], ids=["k3s", "rke2"])
def test_only_an_api_server_in_a_pod_has_a_liveness_probe(text, seconds):
    assert read_plane(ZONES, text).get("cp-1", API_SERVER).timers.liveness == seconds


def test_init_names_these_files():
    Path("haproxy.cfg").write_text(HAPROXY)
    Path("config.yaml").write_text(files.K3S)
    output = CliRunner().invoke(cli, ["init"]).output
    assert "found settings of a control plane in config.yaml and haproxy.cfg; " in output
    assert output.count("lists them under `from`") == 1


@pytest.mark.parametrize(
    ("keys", "text", "is_gap"),
    [
        ("", KUBE_VIP, True),
        ("", json.dumps(make_static_pod(MANAGER, "--v=2", node="m1")), True),
        ("from: [b]", KUBE_VIP, False),
        ("", KUBE_VIP.replace("cp_enable", "svc_enable"), False),
    ],
    ids=["kube-vip", "static-pod", "also-read", "only-services"],
)
def test_a_part_of_the_control_plane_among_the_workloads_is_a_gap(keys, text, is_gap):
    write(f"{ZONES}workloads: [b, c]\n{keys}", text, json.dumps(make_workload()))
    assert any("name it in `from`" in gap for gap in read_spec(["a"], Limits()).unmodelled) == is_gap


@pytest.mark.parametrize(
    ("name", "text", "gaps"),
    [("haproxy.cfg", HAPROXY, 1), ("config.yaml", files.K3S, 1), ("haproxy.cfg", HAPROXY.replace("6443", "80"), 0)],
    ids=["haproxy", "k3s", "of-an-application"],
)
def test_a_folder_of_workloads_hides_no_file_of_the_control_plane(name, text, gaps):
    Path("apps").mkdir()
    Path("apps", name).write_text(text)
    Path("apps/web.yaml").write_text(json.dumps(make_workload()))
    assert len(read_spec(write(f"{ZONES}workloads: [apps]"), Limits()).unmodelled) == gaps


def test_a_balancer_among_the_workloads_is_refused_without_a_quote():
    write(f"{ZONES}workloads: [b]", "vrrp_instance a {\n authentication { auth_pass hidden }\n}")
    with pytest.raises(InvalidInput, match=r"balancer: name it in `from`$"):
        read_spec(["a"], Limits())


def test_an_unrelated_object_is_only_named():
    spec = read(ZONES, "apiVersion: cert-manager.io/v1\nkind: Issuer\nmetadata: {name: a}")
    assert spec.unmodelled == ()
    assert any("Issuer at b:1" in text for text in spec.assumptions)


@pytest.mark.parametrize("name", files.ALL)
def test_a_file_alone_is_recognised_and_described(name):
    assert bool(read(files.ALL[name]).unmodelled) == (name != "cluster-api")
    assert wrong_files.recognise("a", Limits()) is wrong_files.PLANE_PART


@pytest.mark.parametrize("name", files.ALL)
def test_no_output_has_a_secret(name):
    options = ["--seeds=0", "--json", "--report=page", "--junit=junit", "--sarif=sarif"]
    paths = write("failures: [machine]\nignore: [zones]", files.ALL[name])
    result = CliRunner().invoke(cli, ["failover", *paths, *options], catch_exceptions=False)
    page, *others = (Path(name).read_text() for name in ("page", "junit", "sarif"))
    assert '<div class="plane">' in page
    assert SECRET not in "".join([result.output, page, *others])


@pytest.mark.parametrize("count", [pytest.param(10, marks=pytest.mark.long), pytest.param(300, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", files.ALL)
def test_a_damaged_file_is_read_or_rejected_without_its_secrets(name, count):
    for seed in range(count):
        draw = random.Random(seed)
        lines = files.ALL[name].split("\n")
        number = draw.randrange(len(lines))
        line = lines[number]
        cut = line[: draw.randrange(len(line) + 1)]
        value = draw.choice(["[]", "{}", "[[1]]", "0", "-1", "1.5", "x", "null", "{{ x }}"])
        lines[number] = draw.choice(["", cut, f"  {line}", line[2:], line.replace(":", ""), f"{line.rpartition(' ')[0]} {value}"])
        try:
            output = "\n".join(format_description(read(ZONES, "\n".join(lines))))
        except InvalidInput as error:
            output = str(error)
            assert output.startswith("b"), seed
        assert SECRET not in output, seed
