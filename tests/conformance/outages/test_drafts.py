"""The description that takes the place of a table, for files that leave the machines open or that have no reader."""

import json
import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages import files
from tests.conformance.outages.clusters import diagnose
from tests.conformance.outages.files import SECRET

KUBEADM = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: api.example.org:6443\n"
KUBESPRAY = f"[kube_control_plane]\nm1 ansible_password={SECRET}\nm2\nm3\n[kube_node]\nw[1:4]\n"
KOPS = """\
apiVersion: kops.k8s.io/v1alpha2
kind: Cluster
spec:
  subnets: [{name: one, zone: east}, {name: two, zone: west}]
  etcdClusters: [{etcdMembers: [{instanceGroup: m1}, {instanceGroup: m2}, {instanceGroup: m3}]}]
""" + "".join(
    f"---\n{{apiVersion: kops.k8s.io/v1alpha2, kind: InstanceGroup, metadata: {{name: {name}}}, spec: {{{spec}}}}}\n"
    for name, spec in [
        ("m1", "subnets: [one]"),
        ("m2", "subnets: [one]"),
        ("m3", "subnets: [two]"),
        ("w", "role: Node, minSize: 3, subnets: [one, two]"),
    ]
)
K0S = """\
apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts: [{role: controller+worker}, {role: worker}]
"""
OPENSHIFT = f"apiVersion: v1\nbaseDomain: example.org\ncontrolPlane: {{replicas: 3}}\npullSecret: {SECRET}\n"
OPEN = "{a: {control-plane: FILL_IN, workers: FILL_IN}}"
ANSWERS = {"zones": "{a: {control-plane: 3}}", "etcd": "stacked", "endpoint": "balancer", "flags": "{}"}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def draft(*texts):
    """Return the keys of the description that the files of a folder get, with their values."""
    Path("given").mkdir()
    for number, text in enumerate(texts):
        Path("given", f"file{number}").write_text(text)
    [result] = check_failover(["given"], Limits(), seeds=0)
    diagnosis = diagnose([result])
    assert (result.verdict, diagnosis.tables, diagnosis.passed) == ("unknown", (), ())
    assert SECRET not in str((result, diagnosis))
    [problem] = diagnosis.problems
    return dict(line.partition("  # ")[0].split(": ", 1) for line in problem.fixes[0].code)


def save(keys):
    Path("plane.yaml").write_text("".join(f"{key}: {value}\n" for key, value in keys.items()))
    return ["plane.yaml"]


@pytest.mark.parametrize(
    ("text", "zones", "etcd"),
    [
        (KUBEADM, OPEN, None),
        (f"{KUBESPRAY}[etcd:children]\nkube_control_plane", "{a: {control-plane: 3, workers: 4}}", "stacked"),
        (f"{KUBESPRAY}[etcd]\ne1", "{a: {control-plane: 3, workers: 4}}", "{external: {a: 1}}"),
        (f"{KUBESPRAY}[etcd]\nm1", "{a: {control-plane: 3, workers: 4}}", "FILL_IN"),
        (f"{KUBESPRAY}{{{{ more }}}}", OPEN, "FILL_IN"),
        ("all:\n children:\n  kube_control_plane: {hosts: {m: }}\n  etcd: {hosts: {m: }}", "{a: {control-plane: 1}}", "stacked"),
        (KOPS, "{east: {control-plane: 2, workers: 2}, west: {control-plane: 1, workers: 1}}", "stacked"),
        (K0S, "{a: {control-plane: 1, workers: 1}}", "stacked"),
        (f"{K0S}  storage:\n    type: kine", "{a: {control-plane: 1, workers: 1}}", "FILL_IN"),
        (OPENSHIFT, "{a: {control-plane: 3}}", "stacked"),
        (f"{OPENSHIFT}platform: {{aws: {{zones: [x, y]}}}}", "{FILL_IN: {control-plane: 3}}", "stacked"),
        ("nodes:\n- address: a\n  role: [controlplane, etcd]", "{a: {control-plane: 1}}", "stacked"),
        (f"#!/bin/sh\nkubeadm init --token {SECRET}", OPEN, "FILL_IN"),
    ],
    ids=range(13),
)
def test_a_description_has_what_is_known_and_must_be_completed(text, zones, etcd):
    keys = draft(text)
    assert (keys["zones"], keys.get("etcd")) == (zones, etcd)
    with pytest.raises(InvalidInput, match="your own value in place of FILL_IN"):
        read_spec(save(keys), Limits())
    open_keys = [key for key, value in keys.items() if "FILL_IN" in value]
    answers = {key: ANSWERS.get(key) or keys[key].replace("FILL_IN", "template, file0") for key in open_keys}
    spec = read_spec(save(keys | answers), Limits())
    assert (len(open_keys) <= 5, spec.ignorable) == (True, ())


@pytest.mark.parametrize(
    ("header", "body", "expected"),
    [
        (
            "kind.x-k8s.io/v1alpha4 Cluster",
            "nodes: [{role: control-plane}, {image: x}, {role: worker}]",
            {"zones": "{a: {control-plane: 2, workers: 1}}", "etcd": "stacked"},
        ),
        (
            "k3d.io/v1alpha5 Simple",
            "servers: 3\nagents: 2",
            {"zones": "{a: {control-plane: 3, workers: 2}}", "etcd": "stacked", "distribution": "k3s"},
        ),
        (
            "kubeone.k8c.io/v1beta2 KubeOneCluster",
            "controlPlane: {hosts: [{id: 1}, {id: 2}]}\nstaticWorkers: {hosts: [{id: 3}]}\ndynamicWorkers: [{replicas: 4}]",
            {"zones": "{a: {control-plane: 2, workers: 5}}", "etcd": "stacked"},
        ),
        (
            "kubekey.kubesphere.io/v1alpha2 Cluster",
            "spec:\n roleGroups: {etcd: ['n[1:3]'], control-plane: [n1, n2], worker: ['n[1:5]']}",
            {"zones": "{a: {control-plane: 2, etcd: 1, workers: 2}}", "etcd": "stacked"},
        ),
        (
            "anywhere.eks.amazonaws.com/v1alpha1 Cluster",
            "spec:\n controlPlaneConfiguration: {count: 2}\n externalEtcdConfiguration: {count: 3}\n"
            " workerNodeGroupConfigurations: [{count: 2}, {name: b}]",
            {"zones": "{a: {control-plane: 2, workers: 3}}", "etcd": "{external: {a: 3}}"},
        ),
        (
            "provisioning.cattle.io/v1 Cluster",
            "spec:\n kubernetesVersion: v1.33.1+rke2r1\n rkeConfig:\n"
            "  machinePools: [{controlPlaneRole: true, etcdRole: true, quantity: 3}, {workerRole: true}]",
            {"zones": "{a: {control-plane: 3, workers: 1}}", "etcd": "stacked", "distribution": "rke2", "release": '"1.33"'},
        ),
    ],
    ids=["kind", "k3d", "KubeOne", "KubeKey", "EKS-Anywhere", "Rancher"],
)
def test_the_machines_of_an_installer_without_a_reader_are_counted(header, body, expected):
    version, kind = header.split()
    keys = draft(f"apiVersion: {version}\nkind: {kind}\nmetadata: {{name: one}}\n{body}\n")
    assert {key: value for key, value in keys.items() if key not in ("from", "endpoint", "flags", "ignore")} == expected
    assert read_spec(save(keys | {"endpoint": "balancer", "flags": "{}"}), Limits()).ignorable == ()


@pytest.mark.parametrize(
    ("inventory", "zones"),
    [
        ("[master]\nm\n[workers]\nw[1:2]\n[servers:children]\nmaster\nworkers\n", "{a: {control-plane: 1, workers: 2}}"),
        ("[servers]\nm[1:3]\n[agents]\nw\n[servers:vars]\nuser=me\n", "{a: {control-plane: 3, workers: 1}}"),
        ("[first_master]\nm1\n[masters]\nm[1:3]\n", "{a: {control-plane: 3}}"),
        ("[first_master]\nm1\n[masters]\nm[2:3]\n", OPEN),
    ],
    ids=range(4),
)
def test_only_sure_control_plane_nodes_of_an_inventory_are_counted(inventory, zones):
    assert draft(KUBEADM, inventory)["zones"] == zones


def test_etcd_on_only_some_servers_is_not_described_as_further_members():
    keys = draft(f"{KUBESPRAY}[etcd]\nm1\ne[1:2]")
    assert (keys["zones"], keys["etcd"]) == ("{a: {control-plane: 3, workers: 4}}", "FILL_IN")


def test_names_from_the_input_add_no_key_to_a_description():
    folder = Path("a], b #\nrequire: {}")
    folder.mkdir()
    (folder / "x\naccept: [y]").write_text(KUBESPRAY.replace("m2", "m2]}"))
    (folder / "z\nfailures: []").write_text("#!/bin/sh\netcd --election-timeout=$1\n")
    [problem] = diagnose(check_failover([str(folder)], Limits(), seeds=0)).problems
    described = yaml.safe_load("\n".join(problem.fixes[0].code))
    assert ([*described], described["from"]) == (
        ["from", "zones", "etcd", "endpoint", "node-endpoint", "flags", "ignore"],
        [str(folder)],
    )


def test_a_lone_haproxy_decides_neither_the_nodes_nor_whether_it_is_one_machine():
    keys = draft(files.HAPROXY)
    assert (keys["zones"], keys["endpoint"]) == (OPEN, "FILL_IN")
    endpoint = read_spec(
        save(keys | {"zones": ANSWERS["zones"], "etcd": "stacked", "endpoint": "{zone: a}"}), Limits()
    ).plane.endpoint
    assert (endpoint.is_hosted, endpoint.idle_timeout_s) == (True, 20)


def test_the_offered_address_with_a_check_survives_a_dead_api_server():
    Path("kubeadm.yaml").write_text(KUBEADM)
    [problem] = diagnose(check_failover(["kubeadm.yaml"], Limits(), seeds=0, release="1.35")).problems
    assert 'release: "1.35"  # --release' in problem.fixes[0].code
    [offered] = re.findall(r"\{kind: vip.*\}", "\n".join(problem.fixes[0].code))
    keys = {"from": "[kubeadm.yaml]", "zones": ANSWERS["zones"], "endpoint": offered, "failures": "[]"}
    keys["stories"] = "{dead: [{lose: kube-apiserver on cp-1}]}"
    assert [result.verdict for result in check_failover(save(keys), Limits(), seeds=0)] == ["holds"]


def test_only_unread_timers_are_named_and_names_to_ignore_have_their_quotes():
    Path("kubeadm.yaml").write_text(f"{KUBEADM}scheduler:\n  extraArgs: {{leader-elect-lease-duration: 30s}}\n")
    Path("inventory").write_text(KUBESPRAY)
    Path("a #b").write_text("#!/bin/sh\netcd --election-timeout=$1\n")
    [problem] = diagnose(check_failover(["."], Limits(), seeds=0)).problems
    *_, flags, ignore = problem.fixes[0].code
    assert (flags.partition("; see ")[2], ignore.rpartition(": ")[2]) == ("./a #b:2", '"a #b"')


def test_inventories_that_disagree_give_no_number():
    assert draft(KUBESPRAY, KUBESPRAY.replace("m2\n", ""))["zones"] == OPEN


def test_the_release_and_the_distribution_of_a_script_are_filled_in():
    keys = draft("kubernetes_version: v1.33.2\n", "#!/bin/sh\ntalosctl bootstrap\n", "[master]\nm1\nm2\n")
    assert (keys["release"], keys["distribution"], keys["zones"]) == ('"1.33"', "talos", "{a: {control-plane: 2}}")


@pytest.mark.parametrize("line", ["version: v1.33.2+k3s1", "talosctl gen config --kubernetes-version 1.33.2"])
def test_the_release_is_taken_from_a_version_of_k3s_or_from_a_flag(line):
    assert draft(KUBESPRAY, f"{line}\n# --kubernetes-version=1.20.0\n")["release"] == '"1.33"'


def test_a_description_names_the_address_that_was_read_and_asks_nothing_twice():
    Path("kubeadm.yaml").write_text(f"{KUBEADM}apiServer:\n  extraArgs: {{default-not-ready-toleration-seconds: 9}}\n")
    Path("inventory").write_text(KUBESPRAY)
    Path("etcd.yml").write_text("etcd_deployment_type: host\n")
    [problem] = diagnose(check_failover(["."], Limits(), seeds=0)).problems
    *_, endpoint, _, flags, ignore = problem.fixes[0].code
    assert "what provides api.example.org at ./kubeadm.yaml:3?" in endpoint
    assert ("; see " in flags, ignore.partition("  #")[0]) == (False, "ignore: [Kubespray]")


def test_a_hazard_does_not_say_that_no_setting_helps_if_none_was_tried():
    Path("haproxy.cfg").write_text("listen api\n" + "".join(f"  server m{n} 192.0.2.{n}:6443 check\n" for n in (1, 2, 3)))
    keys = {"from": "[haproxy.cfg]", "zones": ANSWERS["zones"], "flags": "{etcd: {odd: 1}}"}
    problems = diagnose(check_failover(save(keys), Limits(), seeds=0)).problems
    assert any("stuck_clients" in problem.ids for problem in problems)
    assert "no setting that was tried helps" not in str(problems)


def test_a_command_in_a_comment_installs_nothing():
    with pytest.raises(InvalidInput):
        draft("#!/bin/sh\n# kubeadm init\n")


def test_a_description_may_lie_in_the_folder_that_it_lists():
    Path("kubeadm.yaml").write_text(KUBEADM)
    assert read_spec(save({"from": "[.]"} | ANSWERS), Limits()).ignorable == ()


def test_known_machines_keep_their_table_and_get_a_description_as_the_fix():
    Path("talconfig.yaml").write_text(files.TALHELPER.partition("\ncontrolPlane:")[0])
    diagnosis = diagnose(check_failover(["talconfig.yaml"], Limits(), seeds=0))
    [code] = [fix.code for problem in diagnosis.problems for fix in problem.fixes if fix.code]
    assert diagnosis.tables
    assert [line.partition("  #")[0] for line in code] == ["from: [talconfig.yaml]", "endpoint: FILL_IN"]


def test_each_front_end_has_the_description():
    Path("install-config.yaml").write_text(OPENSHIFT)
    result = CliRunner().invoke(cli, ["failover", "install-config.yaml", "--json", "--report=page"], catch_exceptions=False)
    row = json.loads(result.stdout.splitlines()[0])
    assert (row["verdict"], row["failure"], row["times"], bool(row["not_modelled"])) == ("unknown", "", {}, True)
    assert "endpoint: FILL_IN" in Path("page").read_text()


@pytest.mark.parametrize(("provider", "kind"), [("AWSCluster", "balancer"), ("AWSMachineTemplate", "single")])
def test_one_server_is_not_taken_for_the_endpoint_if_a_provider_creates_that(provider, kind):
    Path("capi.yaml").write_text(
        "apiVersion: controlplane.cluster.x-k8s.io/v1beta1\nkind: KubeadmControlPlane\nspec: {replicas: 1}\n---\n"
        f"apiVersion: infrastructure.cluster.x-k8s.io/v1beta2\nkind: {provider}\nmetadata: {{name: one}}\n"
    )
    spec = read_spec(["capi.yaml"], Limits())
    assert (spec.plane.endpoint.kind, "endpoint" in spec.ignorable) == (kind, kind == "balancer")


INVENTORY = f"{KUBESPRAY}[etcd:children]\nkube_control_plane\n"
RKE = "nodes:\n" + "".join(f"- address: m{number}\n  role: [controlplane, etcd]\n" for number in (1, 2, 3))
KUBEKEY = (
    "apiVersion: kubekey.kubesphere.io/v1alpha2\nkind: Cluster\nspec:\n roleGroups: {etcd: ['m[1:3]'], master: ['m[1:3]']}\n"
)


@pytest.mark.parametrize(
    ("texts", "members"),
    [
        ([INVENTORY], 3),
        ([INVENTORY, "etcd_deployment_type: host\n"], 3),
        ([INVENTORY, "etcd_deployment_type: kubeadm\n"], 1),
        ([f"{INVENTORY}[all:vars]\netcd_deployment_type=kubeadm\n"], 1),
        ([RKE], 3),
        ([KUBEKEY], 3),
        ([f"{KUBEKEY} etcd: {{type: kubeadm}}\n"], 1),
        ([OPENSHIFT], 3),
        ([KOPS], 1),
    ],
    ids=range(9),
)
def test_each_api_server_has_the_members_that_its_installer_gives_it(texts, members):
    keys = draft(*texts) | {"endpoint": "balancer"}
    for flags in (keys["flags"].replace("FILL_IN", "{}"), "{}"):  # An earlier description does not list them.
        plane = read_spec(save(keys | {"flags": flags}), Limits()).plane
        assert [len(server.members) for server in plane.list_processes("kube-apiserver")] == [members] * 3


@pytest.mark.parametrize(
    ("variables", "is_open"),
    [
        ('kube_apiserver_pod_eviction_unreachable_timeout_seconds: "900"', True),
        ("kube_apiserver_request_timeout: 5m", True),
        ("kube_controller_brand_new_period: 1s", True),
        ("kube_api_anonymous_auth: false", True),
        ("kube_kubeadm_apiserver_extra_args:\n  goaway-chance: 0.01", True),
        ("kube_kubeadm_controller_extra_args: {unhealthy-zone-threshold: 1}", True),
        ("kube_kubeadm_scheduler_extra_args: '{{ others }}'", True),
        ("etcd_extra_vars:\n  ETCD_PRE_VOTE: false", True),
        ("kube_feature_gates:\n- CoordinatedLeaderElection=true", True),
        ("kubeadm_patches:\n- target: etcd", True),
        ("etcd_deployment_type: '{{ chosen }}'", True),
        ("services:\n  kube-api:\n    extra_args:\n      novel: 1", True),
        ('kube_apiserver_pod_eviction_not_ready_timeout_seconds: "900"', False),
        ("kube_api_anonymous_auth: true\nkubeadm_patches: []\nkube_kubeadm_apiserver_extra_args: {}", False),
        ("kube_kubeadm_apiserver_extra_args:\n  audit-log-maxage: 3\ndns_timeout: 2", False),
        ("services:\n  etcd:\n    backup_config:\n      interval_hours: 6", False),
        ("# kube_apiserver_request_timeout: 5m\nkube_version: 1.34.1", False),
    ],
    ids=range(17),
)
def test_a_variable_that_could_change_a_failover_leaves_the_flags_open(variables, is_open):
    assert (draft(INVENTORY, variables)["flags"] == "FILL_IN") == is_open


def test_a_redundant_balancer_alone_does_not_say_where_etcd_runs():
    keys = draft(files.HAPROXY, files.KEEPALIVED)
    assert (keys["zones"], keys["etcd"]) == (OPEN, "FILL_IN")
