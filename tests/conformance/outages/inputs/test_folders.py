"""Folders as people have them: with scripts, applications and patches beside the files of the control plane."""

import json
import tarfile
from pathlib import Path

import pytest

from kubeproof.conformance.failover_search.reading import read_cluster
from kubeproof.conformance.outages.inputs.flags import GATES_FLAG, is_decisive
from kubeproof.conformance.outages.inputs.readers.addresses import is_ip
from kubeproof.conformance.outages.inputs.readers.texts import nest
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.clusters import make_workload
from tests.conformance.outages.files import K3S, SECRET, ZONES

SERVERS = [f"  server m{number} 192.0.2.{number}:6443 check\n" for number in (1, 2, 3)]
HAPROXY = "listen api\n  bind *:8443\n" + "".join(SERVERS)
KEEPALIVED = "vrrp_instance api {\n  virtual_ipaddress {\n    192.0.2.10\n  }\n}\n"
ETCD_POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd, namespace: kube-system}\nspec: {containers: [{name: etcd}]}\n"
BALANCER_ALONE = {"lb/haproxy.cfg": HAPROXY, "lb/keepalived.conf": KEEPALIVED}
BALANCER = BALANCER_ALONE | {"lb/etcd.yaml": ETCD_POD}
TALCONFIG = """\
clusterName: lab
endpoint: https://192.0.2.10:6443
nodes:
- {hostname: m1, ipAddress: 192.0.2.1, controlPlane: true, networkInterfaces: [{vip: {ip: 192.0.2.10}}]}
"""
PATCHED = f'{TALCONFIG}patches: ["@./patches/etcd.yaml"]\n'
SLOW_ETCD = "cluster: {etcd: {extraArgs: {election-timeout: 3000}}}"
TALOS_ID = "aB" * 21 + "c="
SOPS = "ENC[AES256_GCM,data:AA==]"
WEB = json.dumps(make_workload())


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read(texts, *paths):
    for name, text in texts.items():
        Path("repo", name).parent.mkdir(parents=True, exist_ok=True)
        Path("repo", name).write_text(text)
    return read_spec(paths or ["repo"], Limits())


def list_gaps(spec):
    return [*spec.unmodelled, *spec.unresolved, *spec.aggravations]


UNRELATED = {
    "install.sh": "#!/bin/sh\napt-get install haproxy\nsed -i /swap/d /etc/fstab\ncp haproxy.cfg /etc/haproxy/haproxy.cfg",
    "remarks.sh": "# --node-monitor-grace-period=9m\necho now run kubeadm init\nmkdir -p /etc/kubernetes/manifests",
    "look.sh": "ls /etc/kubernetes/manifests\nsed -n /server/p /etc/haproxy/haproxy.cfg",
    "look.yml": "- stat:\n    path: /etc/kubernetes/manifests/etcd.yaml",
    "copy.sh": "sudo cp keepalived.conf /etc/kubernetes/manifests/",
    "calico.yaml": "apiVersion: operator.tigera.io/v1\nkind: APIServer\nmetadata: {name: default}",
    "backup.sh": "ETCD_BACKUP_DIR=/backup\netcdctl snapshot save $ETCD_BACKUP_DIR/db",
    "hosts": "192.0.2.10 api",
    "inventory.ini": "[masters]\nm1\nm2\nm3\n[workers]\nw1",
    "all.yml": "kube_version: 1.34\ncni: calico\ntoken: abc",
    "site.yml": "- hosts: all\n  tasks:\n  - template: {src: haproxy.cfg, dest: /etc/haproxy/haproxy.cfg}",
    "state.tf": 'terraform {\n  backend "s3" {}\n}',
    "default.vcl": 'backend default {\n  .host = "web";\n}',
    "settings.yaml": "machines:\n- {name: m1, memory: 2048}",
    "cilium/values.yaml": "cni: {exclusive: false}\nk8sServicePort: 6443",
    "operator/values.yaml": "extraArgs: [--leader-elect-lease-duration=60s]\nbaseDomain: example.org",
    "database/values.yaml": "cluster: {type: postgresql}",
    "app/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: [a.yaml]",
    "app/broken.yaml": "apiVersion: v1\nkind: [",
    "app/haproxy.cfg": "listen web\n  server a web:80",
    "app/nginx.conf": "upstream web {\n  server web:80;\n}",
    "app/service.yaml": "{{- if .Values.on }}\napiVersion: v1\nkind: Service\n{{- end }}",
    "motd.j2": "{% if a %}\nhello: {{ b }}\n{% endif %}",
}


@pytest.mark.parametrize("name", UNRELATED)
def test_a_file_without_a_setting_is_counted_and_ignored(name):
    spec = read(BALANCER | {name: UNRELATED[name]})
    assert (list_gaps(spec), spec.plane.version.distribution) == ([], "kubeadm")
    assert "ignored 1 file without any setting of a control plane, and has read 3 files in repo/lb" in spec.scope[0]


def test_an_archive_and_a_dangling_link_are_ignored():
    read(BALANCER)
    with tarfile.open("repo/chart.tgz", "w:gz") as archive:
        archive.add("repo/lb")
    Path("repo/result").symlink_to("nowhere")
    assert list_gaps(read({})) == []


@pytest.mark.parametrize(
    "text",
    [
        "#!/bin/sh\nsed -i s/a/b/ /etc/kubernetes/manifests/*.yaml",
        "#!/bin/sh\nsed -i 's/inter 2s/inter 9m/' \\\n  /etc/haproxy/haproxy.cfg",
        'FILE=/etc/keepalived/keepalived.conf\nsed -i s/1/9/ "$FILE"',
        f"set -e\ncat > a <<END\n{HAPROXY}END".replace("> a", "> haproxy.cfg"),
        "- name: tune\n  lineinfile:\n    line: x\n    path: /etc/haproxy/haproxy.cfg",
        f"token: {SECRET}\nleader_elect_lease_duration: 10m\nuser: me",
        "{% if slow %}\nETCD_ELECTION_TIMEOUT={{ slow }}\n{% endif %}".replace("ETCD_", "etcd_"),
        "arguments:\n- name: node-monitor-grace-period\n  value: 9m",
        "[all]\n[etcd]\nm1",
        "[all]\n[k8s_etcd]\ne1",
        "[Service]\nExecStart=/usr/bin/etcd --name e1",
        "set -e\nsed s/2s/9m/ /etc/haproxy/haproxy.cfg > new\nmv new /etc/haproxy/haproxy.cfg",
        "set -e\nsed -e 's|2s|9m|' -i /etc/haproxy/*.cfg",
        "cd /etc/kubernetes\nperl -pi -e s/a/b/ manifests/kube-scheduler.yaml",
        "import sys\nopen('/etc/haproxy/haproxy.cfg', 'a').write(sys.argv[1])",
        "set -e\nkubectl scale kcp main --replicas=1",
        "patches:\n- target:\n    kind: KubeadmControlPlane\n  path: smaller.json",
        "locals {\n  patch = yamlencode({ cluster = { scheduler = { disabled = true } } })\n}",
        "user: me\narguments: ['--controllers=*,-nodelifecycle']",
        "#!/bin/sh\nkubeadm init --upload-certs",
        "#!/bin/sh\nkubeadm init --config elsewhere.yaml",
        "#!/bin/sh\nkubeadm init --control-plane-endpoint 192.0.2.1:6443",
        "API=192.0.2.77\nkubeadm init --control-plane-endpoint=$API:6443",
        "#!/bin/sh\ncurl https://get.k3s.io | sh -",
        "#!/bin/sh\nk3s server --cluster-init --kube-scheduler-arg=leader-elect=false",
        "#!/bin/sh\nk0s install controller",
        "#!/bin/sh\nsystemctl disable keepalived",
    ],
)
def test_a_script_that_may_change_a_setting_is_a_gap_at_its_line(text):
    [gap] = list_gaps(read((BALANCER_ALONE if "--cluster-init" in text else BALANCER) | {"tools/tune": text}))
    assert "repo/tools/tune:2" in gap
    assert SECRET not in gap


def test_a_script_that_edits_a_file_that_was_read_is_a_gap():
    texts = {"api.cfg": HAPROXY, "first.conf": KEEPALIVED, "etcd.yaml": ETCD_POD, "tune.sh": "sed -i s/a/b/ notes.txt"}
    assert list_gaps(read(texts)) == []
    assert "tune.sh" in read({"tune.sh": "sed -i s/a/b/ ./api.cfg"}).ignorable


@pytest.mark.parametrize(("line", "is_gap"), [("export EVERY=9m", True), ("EVERY=2s", False), ("RARELY_EVERY=9m", False)])
def test_a_file_that_overrides_the_default_of_a_variable_is_a_gap(line, is_gap):
    texts = {"lb/haproxy.cfg": HAPROXY.replace("check", "check inter ${EVERY:-2s}"), ".env": line}
    assert bool(list_gaps(read(BALANCER | texts))) == is_gap


def test_a_script_tells_the_endpoint_and_the_distribution():
    assert list_gaps(read(BALANCER_ALONE | {"a.sh": "kubeadm init \\\n --control-plane-endpoint 192.0.2.10:8443"})) == []
    spec = read({"a.sh": "curl https://get.k3s.io | sh -s - server --cluster-init"})
    assert (list_gaps(spec), spec.plane.version.distribution) == ([], "k3s")


@pytest.mark.parametrize(
    "text", ["apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd: [", HAPROXY.replace("check", "check fall x")]
)
def test_a_damaged_file_of_the_control_plane_is_not_ignored(text):
    with pytest.raises(InvalidInput, match="repo/lb/own"):
        read(BALANCER | {"lb/own": text})


@pytest.mark.parametrize(
    "texts",
    [
        {"lb/haproxy.cfg": HAPROXY},
        BALANCER_ALONE,
        BALANCER | {"lb/haproxy.cfg": HAPROXY.replace(SERVERS[0], "")},
        BALANCER | {"lb/haproxy.cfg": HAPROXY.replace("api", "masters").replace("6443", "6379")},
        BALANCER | {"kubeadm.yaml": "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration"},
    ],
    ids=["one balancer", "no file about etcd", "two servers", "a guessed backend", "kubeadm without an endpoint"],
)
def test_the_servers_of_a_balancer_are_a_gap_if_it_matters_what_they_run(texts):
    assert "zones" in read(texts).ignorable


@pytest.mark.parametrize("path", ["repo", "repo/talconfig.yaml"])
def test_the_patches_beside_talconfig_are_read(path):
    spec = read({"talconfig.yaml": PATCHED, "patches/etcd.yaml": SLOW_ETCD}, path)
    assert (list_gaps(spec), spec.plane.get("m1", ETCD).timers.etcd_election) == ([], 3)


def test_a_patch_that_cannot_matter_is_no_gap():
    removal = "- {op: remove, path: /machine/nodeLabels/example.org~1role}"
    unlisted = "machine:\n  network: {nameservers: [192.0.2.53]}"
    assert list_gaps(read({"talconfig.yaml": PATCHED, "patches/etcd.yaml": removal, "patches/dns.yaml": unlisted})) == []
    assert list_gaps(read({"patches/etcd.yaml": removal.replace("nodeLabels", "network/interfaces")}))


@pytest.mark.parametrize(
    ("text", "gap"),
    [
        (PATCHED.replace("etcd.yaml", "lost.yaml"), "talconfig.yaml:5 names"),
        (TALCONFIG, "patches/etcd.yaml:1"),
        (TALCONFIG.replace("m1,", 'm1, patches: ["@patches/etcd.yaml"],'), "the single node"),
    ],
    ids=["missing", "not listed", "for one node"],
)
def test_a_patch_that_may_not_apply_to_all_nodes_is_a_gap(text, gap):
    assert gap in " ".join(list_gaps(read({"talconfig.yaml": text, "patches/etcd.yaml": SLOW_ETCD})))


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (TALCONFIG, TALCONFIG),
        (KEEPALIVED, KEEPALIVED.replace(".10", ".20")),
        (f"{K3S}node-name: a", f"{K3S}node-name: b"),
    ],
    ids=["talos", "keepalived", "k3s"],
)
def test_several_clusters_are_named_and_not_mixed(first, second):
    with pytest.raises(InvalidInput, match="repo/live and repo/test have different ones"):
        read({"live/files/own": first, "test/own": second})


def test_the_data_of_tests_counts_only_without_another_control_plane():
    assert read({"cmd/testdata/old/talconfig.yaml": TALCONFIG}).plane.version.distribution == "talos"
    spec = read({"live/talconfig.yaml": TALCONFIG})
    assert (list_gaps(spec), spec.scope) == ([], ("kubeproof has skipped the test data in repo/cmd/testdata",))


@pytest.mark.parametrize(
    ("start", "name"),
    [
        ("provisioning.cattle.io/v1\nkind: Cluster", "Rancher"),
        ("controlplane.cluster.x-k8s.io/v1beta1\nkind: KubeadmControlPlane", "Cluster API"),
    ],
)
def test_a_chart_that_makes_a_cluster_is_no_application(start, name):
    template = f"apiVersion: {start}\n{{{{- if .Values.a }}}}\nspec: [\n{{{{- end }}}}"
    assert name in read({"Chart.yaml": "apiVersion: v2\nname: a", "templates/cluster.yaml": template}).ignorable


def test_an_encrypted_value_is_named_as_such():
    spec = read({"talconfig.yaml": PATCHED, "patches/etcd.yaml": f"machine: {{features: {{kubePrism: {{enabled: '{SOPS}'}}}}}}"})
    [gap] = list_gaps(spec)
    assert "which SOPS has encrypted" in gap
    assert (spec.ignorable, spec.plane.node_endpoint.kind) == (("encrypted",), "local")


@pytest.mark.parametrize("name", ["encrypted", "malformed"])
def test_an_encrypted_machine_is_one_gap_and_changes_no_setting(name):
    text = f"machine:\n  type: {SOPS}\n  features:\n    kubePrism:\n      enabled: {SOPS}\ncluster:\n  controlPlane: {{}}"
    [gap] = list_gaps(read({"talconfig.yaml": TALCONFIG, "generated/w1.yaml": text}))
    assert gap.startswith("the configuration at repo/generated/w1.yaml:1, which SOPS has encrypted")
    spec = read({"plane.yaml": f"from: [.]\nignore: [{name}]"}, "repo/plane.yaml")
    assert (list_gaps(spec), spec.plane.node_endpoint.kind) == ([], "local")


@pytest.mark.parametrize(
    ("path", "patch", "is_gap"),
    [
        ("patches/name.yaml", "apiVersion: v1alpha1\nkind: HostnameConfig\nhostname: m1", False),
        ("patches/name.yaml", "{{ include }}", True),
        ("patches/name.yaml", json.dumps({"data": SOPS, "sops": {}}), True),
        ("patches/name.yaml", "- op: remove\n  path: [", True),
        ("patches/name.yaml", "machine: {nodeLabels: {topology.kubernetes.io/zone: a}}", True),
        ("elsewhere/name.yaml", "apiVersion: v1alpha1\nkind: HostnameConfig\nhostname: m1", True),
    ],
    ids=["without a setting", "template", "encrypted", "broken", "zone", "missing"],
)
def test_the_patch_that_a_script_gives_to_talos_is_looked_up(path, patch, is_gap):
    script = "talosctl apply-config --config-patch @patches/name.yaml"
    assert bool(list_gaps(read({"talconfig.yaml": TALCONFIG, "apply.sh": script, path: patch}))) == is_gap


MACHINE = "machine: {type: controlplane}\ncluster: {controlPlane: {endpoint: 'https://192.0.2.10:6443'}}"
ROLE = "node-role.kubernetes.io/control-plane"


def make_document(kind, fields):
    return f"apiVersion: v1alpha1\nkind: {kind}Config\n{fields}"


def list_patch_gaps(base, patch):
    """Return the names of the gaps that a patch adds, if a script applies it."""
    before = read({"base.yaml": base}, "repo/base.yaml").facts.gaps
    gaps = read({"apply.sh": "talosctl apply-config --config-patch @patch.yaml", "patch.yaml": patch}).facts.gaps
    added = {name: texts for name, texts in gaps.items() if name not in before}
    assert all("repo/patch.yaml:" in text for texts in added.values() for text in texts)
    return [*added]


@pytest.mark.parametrize("base", [TALCONFIG, MACHINE], ids=["talhelper", "machine"])
@pytest.mark.parametrize(
    ("kind", "planted", "gap", "clean"),
    [
        ("KubeNode", "taints: {gpu: NoSchedule}", "taints", "taints: {gpu: PreferNoSchedule}"),
        ("KubeNode", f"labels: {{{ROLE}: ''}}", "taints", f"labels: {{{ROLE}: ''}}\ntaints: {{{ROLE}: NoSchedule}}"),
        ("KubeNode", f"taints: {{{ROLE}: {{$patch: delete}}}}", "taints", "annotations: {rack: {$patch: delete}}"),
        ("KubeNode", "skipNodeRegistration: true", "taints", "registerWithFQDN: true"),
        ("Kubelet", "config: {$patch: delete}", "patches", "clusterDNS: [10.96.0.10]"),
        ("Kubelet", "config: {registerWithTaints: [{key: a, effect: NoSchedule}]}", "taints", "config: {maxPods: 200}"),
        ("KubeCluster", "endpoint: https://192.0.2.1:6443", "KubeClusterConfig", "clusterName: lab"),
        ("KubeNode", "$patch: delete", "patches", "nodeIP: {$patch: delete}"),
        ("KubeAuthorizer", "webhook: {timeout: 3s}", "KubeAuthorizerConfig", "type: RBAC"),
        ("KubeStaticPod", "name: kube-vip", "KubeStaticPodConfig", "name: nginx"),
        ("Novel", "name: a", "NovelConfig", "metadata: {name: a}"),
    ],
    ids=range(11),
)
def test_a_document_of_talos_is_a_gap_only_if_it_could_matter(base, kind, planted, gap, clean):
    assert list_patch_gaps(base, make_document(kind, clean)) == []
    assert list_patch_gaps(base, make_document(kind, planted)) == [gap]


@pytest.mark.parametrize("kind", ["UserVolume", "RegistryMirror", "TimeSync", "KubeAPIServerCA", "KubeEtcdEncryption"])
def test_most_documents_of_talos_cannot_matter(kind):
    assert list_patch_gaps(TALCONFIG, make_document(kind, "name: etcd")) == []


def test_the_kubelet_of_talos_is_read_from_its_own_documents():
    kubelet = make_document("Kubelet", "config: {nodeLeaseDurationSeconds: 20}")
    environment = make_document("Environment", "variables: {HTTP2_PING_TIMEOUT_SECONDS: '90', http_proxy: a}")
    spec = read({"talconfig.yaml": f"{TALCONFIG}---\n{kubelet}\n---\n{environment}"})
    assert (spec.plane.get("m1", KUBELET).timers.node_lease, spec.ignorable) == (20, ("HTTP2_PING_TIMEOUT_SECONDS",))


@pytest.mark.parametrize("base", [TALCONFIG, MACHINE], ids=["talhelper", "machine"])
@pytest.mark.parametrize(
    ("patch", "gaps"),
    [
        ("machine: {$patch: delete}", ["patches"]),
        ("cluster: {$$patch: delete}", ["patches"]),
        ("version: v1alpha1\n$patch: delete", ["patches"]),
        ("$patch: delete", ["patches"]),
        ("$$patch: delete", ["patches"]),
        ("machine: {features: {$patch: delete}}", ["patches"]),
        ("machine: {install: {$patch: delete}}", []),
    ],
    ids=["machine", "cluster", "document", "bare", "escaped", "parent", "unrelated"],
)
def test_a_patch_that_deletes_a_setting_is_a_gap(base, patch, gaps):
    assert list_patch_gaps(base, patch) == gaps


@pytest.mark.parametrize(
    ("section", "flag", "gaps"),
    [
        ("etcd", "election-timeout", ["encrypted"]),
        ("controllerManager", "node-monitor-grace-period", ["encrypted"]),
        ("scheduler", "leader-elect", ["encrypted"]),
        ("etcd", "quota-backend-bytes", []),
    ],
)
def test_an_encrypted_flag_is_a_gap_if_it_could_matter(section, flag, gaps):
    patch = json.dumps({"cluster": {section: {"extraArgs": {flag: SOPS}}}})
    assert list_patch_gaps(MACHINE, patch) == gaps
    assert [*read({"other.yaml": patch.replace("AA", "BB")}).facts.gaps.keys() & {"encrypted", flag}] == gaps


FULL = f"""\
machine: {{type: controlplane, network: {{interfaces: [{{vip: {{ip: 192.0.2.10}}}}]}}}}
cluster: {{controlPlane: {{endpoint: 'https://192.0.2.10:6443'}}}}
---
{SLOW_ETCD}
"""


def discards(base, patch):
    return "patches" in read({"base.yaml": base, "patches/etcd.yaml": patch}).ignorable


@pytest.mark.parametrize("base", [f"{PATCHED}inlinePatch: {{{SLOW_ETCD}}}", FULL], ids=["talhelper", "machine"])
@pytest.mark.parametrize(
    ("operation", "path", "planted", "clean"),
    [
        ("replace", "/machine/network", "{nameservers: [192.0.2.53]}", "{interfaces: [{vip: {ip: 192.0.2.10}}]}"),
        ("replace", "/machine/network/interfaces/0", "{dhcp: true}", "{dhcp: true, vip: {ip: 192.0.2.10}}"),
        ("add", "/machine/features", "{rbac: true}", "{kubePrism: {enabled: true}}"),
        ("add", "/cluster/etcd/extraArgs", "{log-level: info}", "{election-timeout: 3000}"),
    ],
    ids=["network", "interface", "KubePrism", "flag"],
)
def test_a_json_patch_is_a_gap_if_it_discards_a_setting(base, operation, path, planted, clean):
    assert not discards(base, f"- {{op: {operation}, path: {path}, value: {clean}}}")
    assert discards(base, f"- {{op: {operation}, path: {path}, value: {planted}}}")


def test_a_json_patch_discards_nothing_that_it_inserts_or_adds_later():
    insertion = "- {op: add, path: /machine/network/interfaces/0, value: {dhcp: true}}"
    parent = "- {op: add, path: /cluster/etcd/extraArgs, value: {}}"
    flag = "- {op: add, path: /cluster/etcd/extraArgs/election-timeout, value: 3000}"
    assert not discards(PATCHED, f"{insertion}\n{parent}\n{flag}")
    assert discards(PATCHED, f"{flag}\n{parent}")


def test_a_json_patch_escapes_the_slash_in_the_label_of_the_zone():
    patch = "- {op: add, path: /machine/nodeLabels/topology.kubernetes.io~1zone, value: a}"
    assert [*read({"talconfig.yaml": PATCHED, "patches/etcd.yaml": patch}).facts.unplaced_zones] == ["a"]


@pytest.mark.parametrize("name", ["a.yaml", "z.yaml"])
def test_a_patch_overrides_its_base_whatever_its_name(name):
    base = FULL.replace("type:", "features: {kubePrism: {enabled: true}}, type:")
    spec = read({"base.yaml": base, name: "machine: {features: {kubePrism: {enabled: false}}}"})
    assert spec.plane.node_endpoint.kind == "etcd-session"
    assert "patches" not in spec.ignorable


@pytest.mark.parametrize("base", ["", f"{MACHINE}\n---\n"], ids=["alone", "with a base"])
@pytest.mark.parametrize("values", [("true", "false"), ("false", "true"), ("true", "true"), ("false", "false")], ids="-".join)
@pytest.mark.parametrize(
    ("patch", "gap", "answer"),
    [
        ("machine: {features: {kubePrism: {enabled: VALUE}}}", "patches", "node-endpoint: null"),
        ("cluster: {allowSchedulingOnControlPlanes: VALUE}", "taints", "schedulable-control-plane: false"),
    ],
    ids=["KubePrism", "scheduling"],
)
def test_patches_that_disagree_are_a_gap_until_the_description_decides(base, values, patch, gap, answer):
    texts = {f"{number}.yaml": base + patch.replace("VALUE", value) for number, value in enumerate(values)}
    assert (gap in read(texts).facts.gaps) == (values[0] != values[1])
    assert gap not in read({"plane.yaml": f"from: [0.yaml, 1.yaml]\n{answer}"}, "repo/plane.yaml").facts.gaps


ALLOWING = "cluster: {allowSchedulingOnControlPlanes: true}"


@pytest.mark.parametrize("patch", ['patches: ["@allow.yaml"]', f'patches: ["{ALLOWING}"]', f"inlinePatch: {{{ALLOWING}}}"])
@pytest.mark.parametrize(("patched", "is_gap"), [("1", True), ("124", True), ("123", False)])
def test_scheduling_on_only_some_nodes_is_a_gap_until_the_description_decides(patch, patched, is_gap):
    nodes = [
        f"- {{hostname: m{n}, ipAddress: 192.0.2.{n}, controlPlane: {n != '4'}, {patch if n in patched else ''}}}\n"
        for n in "1234"
    ]
    texts = {"talconfig.yaml": TALCONFIG.partition("- ")[0] + "".join(nodes), "allow.yaml": ALLOWING}
    assert ("taints" in read(texts, "repo/talconfig.yaml").facts.gaps) == is_gap
    decided = {"plane.yaml": "from: [talconfig.yaml]\nschedulable-control-plane: false"}
    assert "taints" not in read(decided, "repo/plane.yaml").facts.gaps


@pytest.mark.parametrize(
    ("network", "nodes", "is_gap"),
    [
        ("hostname: m1", 3, True),
        ("interfaces: [{addresses: [192.0.2.1/24]}]", 3, True),
        ("hostname: m1", 1, False),
        ("nameservers: [192.0.2.53]", 3, False),
    ],
)
def test_a_patch_that_names_its_machine_allows_pods_only_there(network, nodes, is_gap):
    texts = {"base.yaml": MACHINE, "patch.yaml": f"machine: {{network: {{{network}}}}}\n{ALLOWING}"}
    texts["plane.yaml"] = f"from: [base.yaml, patch.yaml]\nzones: {{a: {{control-plane: {nodes}}}}}\nendpoint: balancer"
    assert ("taints" in read(texts, "repo/plane.yaml").facts.gaps) == is_gap


@pytest.mark.parametrize("patch", ['patches: ["@allow.yaml"]', f"inlinePatch: {{{ALLOWING}}}"])
@pytest.mark.parametrize("groups", [["worker"], ["controlPlane"], ["worker", "controlPlane"]], ids="-".join)
def test_a_patch_for_the_workers_allows_no_pods_on_the_control_plane(patch, groups):
    texts = {"talconfig.yaml": "".join(f"{group}: {{{patch}}}\n" for group in groups) + TALCONFIG, "allow.yaml": ALLOWING}
    assert ("taints" in read(texts, "repo/talconfig.yaml").facts.gaps) == (groups == ["worker"])
    decided = {"plane.yaml": "from: [talconfig.yaml]\nschedulable-control-plane: false"}
    assert "taints" not in read(decided, "repo/plane.yaml").facts.gaps


PRISM = "features: {kubePrism: {enabled: true}}"


@pytest.mark.parametrize(("patched", "is_gap"), [("1", True), ("123", False)])
def test_kube_prism_on_only_some_nodes_is_a_gap_until_the_description_decides(patched, is_gap):
    patch = "patches: ['@prism.yaml']"
    nodes = [
        f"- {{hostname: m{n}, ipAddress: 192.0.2.{n}, controlPlane: true, {patch if n in patched else ''}}}\n" for n in "123"
    ]
    texts = {"talconfig.yaml": TALCONFIG.partition("- ")[0] + "".join(nodes), "prism.yaml": f"machine: {{{PRISM}}}"}
    assert ("patches" in read(texts, "repo/talconfig.yaml").facts.gaps) == is_gap
    decided = {"plane.yaml": "from: [talconfig.yaml]\nnode-endpoint: local"}
    assert "patches" not in read(decided, "repo/plane.yaml").facts.gaps


@pytest.mark.parametrize(("base", "is_gap"), [("", True), (PRISM, False)])
def test_a_patch_that_names_its_machine_may_only_repeat_kube_prism_of_the_base(base, is_gap):
    texts = {"base.yaml": MACHINE.replace("controlplane", f"controlplane, {base}")}
    texts["patch.yaml"] = f"machine: {{{PRISM}, network: {{hostname: m1}}}}"
    texts["plane.yaml"] = "from: [base.yaml, patch.yaml]\nzones: {a: {control-plane: 3}}\nendpoint: balancer"
    assert ("patches" in read(texts, "repo/plane.yaml").facts.gaps) == is_gap


@pytest.mark.parametrize(
    ("groups", "setting", "is_gap"),
    [
        (["worker"], "enabled: false", True),
        (["controlPlane"], "enabled: false", True),
        (["controlPlane", "worker"], "enabled: false", False),
        (["controlPlane"], "enabled: true", False),
    ],
)
def test_kube_prism_that_is_off_in_only_one_group_is_a_gap(groups, setting, is_gap):
    patches = "".join(f"{group}: {{patches: ['@prism.yaml']}}\n" for group in groups)
    texts = {"talconfig.yaml": patches + TALCONFIG + "- {hostname: w1, ipAddress: 192.0.2.4}"}
    texts["prism.yaml"] = f"machine: {{{PRISM}}}".replace("enabled: true", setting)
    assert ("patches" in read(texts, "repo/talconfig.yaml").facts.gaps) == is_gap


def test_a_patch_of_one_node_does_not_settle_bases_that_disagree_about_kube_prism():
    texts = {"on.yaml": MACHINE.replace("controlplane", f"controlplane, {PRISM}"), "off.yaml": MACHINE}
    texts["patch.yaml"] = f"machine: {{{PRISM}, network: {{hostname: m1}}}}"
    texts["plane.yaml"] = "from: [on.yaml, off.yaml, patch.yaml]\nzones: {a: {control-plane: 3}}\nendpoint: balancer"
    assert "patches" in read(texts, "repo/plane.yaml").facts.gaps


SWITCHES = {
    "KubePrism": ("patches", "/machine/features/kubePrism/enabled", False, "write `node-endpoint`"),
    "scheduling on control-plane nodes": (
        "taints",
        "/cluster/allowSchedulingOnControlPlanes",
        True,
        "add your Nodes to `from`, or write `schedulable-control-plane`",
    ),
}
RUNS = "runs: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet]"
NAMED = "machines:\n" + "".join(f"  m{number}: {{{RUNS}}}\n" for number in "123")
ADDRESSED = "machines:\n" + "".join(f"  m{number}: {{{RUNS}, addresses: [192.0.2.{number}]}}\n" for number in "123")
COUNTED = "zones: {a: {control-plane: 3}}\n"


def make_patch(subject, hosts=""):
    """Return a patch that sets one of SWITCHES, and has the hostname and the addresses among `hosts`."""
    _, path, value, _ = SWITCHES[subject]
    patch = nest(path.split("/")[1:], value)
    network = patch.setdefault("machine", {}).setdefault("network", {})
    for host in hosts.split():
        if is_ip(host):
            network.setdefault("interfaces", []).append({"addresses": [f"{host}/24"]})
        else:
            network["hostname"] = host
    return json.dumps(patch)


def make_talconfig(*keys):
    """Return a talconfig.yaml whose control-plane nodes have these keys. The first node is on line 4."""
    nodes = [f"- {{hostname: m{n}, ipAddress: 192.0.2.{n}, controlPlane: true, {own}}}\n" for n, own in enumerate(keys, 1)]
    return TALCONFIG.partition("- ")[0] + "".join(nodes)


def assert_single_nodes(spec, subject, places):
    gap, _, _, advice = SWITCHES[subject]
    expected = {f"{subject}, which repo/{place} sets for a single node ({advice})" for place in places}
    assert {*spec.facts.gaps.get(gap, ())} == expected


@pytest.mark.parametrize("subject", SWITCHES)
@pytest.mark.parametrize(
    ("machines", "hosts", "is_gap"),
    [
        pytest.param(ADDRESSED, ["m1", "192.0.2.1", "m2"], True, id="name and address of one"),
        pytest.param(ADDRESSED, ["m1", "192.0.2.2", "m3"], False, id="name or address of each"),
        pytest.param(ADDRESSED, ["m1.lab.example", "192.0.2.1", "m2"], True, id="domain and address of one"),
        pytest.param(ADDRESSED, ["m1.lab.example", "m2", "m3 10.0.0.3"], False, id="domain and second interface"),
        pytest.param(ADDRESSED, ["m1", "m2", "w9"], True, id="unknown name"),
        pytest.param(ADDRESSED, ["m1", "m2", "10.0.0.1"], True, id="unknown address"),
        pytest.param(ADDRESSED, ["m1", "m2", "m3 192.0.2.1"], True, id="contradiction"),
        pytest.param(NAMED, ["m1", "m2", "w9"], True, id="unknown name without addresses"),
        pytest.param(COUNTED, ["m1", "m2", "m3"], False, id="counted names"),
        pytest.param(COUNTED, ["m1", "192.0.2.1", "m2"], True, id="counted name and address"),
        pytest.param(COUNTED, ["m1", "m1.lab.example", "m2"], True, id="counted name and domain"),
        pytest.param(COUNTED, ["192.0.2.1", "10.0.0.1", "192.0.2.2"], True, id="counted addresses"),
        pytest.param(COUNTED.replace("3", "3, workers: 1"), ["m1", "m2", "w1"], True, id="counted worker"),
    ],
)
def test_patches_that_name_their_machines_are_a_gap_unless_they_reach_all(subject, machines, hosts, is_gap):
    texts = {f"p{number}.yaml": make_patch(subject, own) for number, own in enumerate(hosts)}
    places = [f"{name}:1" for name in texts if is_gap]
    texts["base.yaml"] = MACHINE.replace("controlplane", f"controlplane, {PRISM}")
    texts["plane.yaml"] = f"from: [{', '.join(texts)}]\n{machines}endpoint: balancer"
    assert_single_nodes(read(texts, "repo/plane.yaml"), subject, places)


@pytest.mark.parametrize("subject", SWITCHES)
def test_the_second_interface_of_a_node_is_no_further_node(subject):
    texts = {"a.yaml": make_patch(subject, "10.0.0.1"), "b.yaml": make_patch(subject)}
    texts["talconfig.yaml"] = make_talconfig("patches: ['@a.yaml']", "patches: ['@b.yaml']", "")
    assert_single_nodes(read(texts, "repo/talconfig.yaml"), subject, ["a.yaml:1", "talconfig.yaml:4", "talconfig.yaml:5"])


@pytest.mark.parametrize("subject", SWITCHES)
@pytest.mark.parametrize("is_inline", [False, True], ids=["file", "string"])
@pytest.mark.parametrize(
    "mention",
    [
        "# kubePrism, allowSchedulingOnControlPlanes and extraArgs stay\nmachine: {install: {disk: /dev/sda}}",
        "machine: {install: {disk: /dev/sda}}  # kubePrism and allowSchedulingOnControlPlanes stay",
        "machine: {features: {kubePrism: {port: 7445}}}",
    ],
    ids=["comment", "trailing comment", "port"],
)
def test_a_patch_that_only_mentions_a_setting_does_not_set_it(subject, is_inline, mention):
    setting = "patches: ['@set.yaml']"
    mentioning = f"patches: [{json.dumps(mention if is_inline else '@mention.yaml')}]"
    texts = {"set.yaml": make_patch(subject), "mention.yaml": mention}
    spec = read(texts | {"talconfig.yaml": make_talconfig(setting, setting, mentioning)}, "repo/talconfig.yaml")
    assert_single_nodes(spec, subject, ["talconfig.yaml:4", "talconfig.yaml:5"])
    assert_single_nodes(read({"talconfig.yaml": make_talconfig("", "", mentioning)}, "repo/talconfig.yaml"), subject, [])
    groups = f"controlPlane: {{{mentioning}}}\nworker: {{{setting}}}\n"
    spec = read({"talconfig.yaml": groups + TALCONFIG}, "repo/talconfig.yaml")
    (gap,) = spec.facts.gaps[SWITCHES[subject][0]]
    assert gap.startswith(f"{subject}, which repo/talconfig.yaml:2 sets for only ")


@pytest.mark.parametrize("subject", SWITCHES)
def test_each_form_of_a_patch_reaches_its_node(subject):
    _, path, value, _ = SWITCHES[subject]
    operations = json.dumps([{"op": "add", "path": path, "value": value}])
    texts = {
        "json.yaml": operations,
        "template.yaml": f"machine:\n  install:\n    disk: {{{{ .disk }}}}\n---\n{make_patch(subject)}",
    }
    forms = [f"configPatches: {operations}", "patches: ['@json.yaml']", "patches: ['@template.yaml']"]
    assert_single_nodes(read(texts | {"talconfig.yaml": make_talconfig(*forms)}, "repo/talconfig.yaml"), subject, [])
    spec = read({"talconfig.yaml": make_talconfig(*forms, "")}, "repo/talconfig.yaml")
    assert_single_nodes(spec, subject, [f"talconfig.yaml:{line}" for line in (4, 5, 6)])


@pytest.mark.parametrize(
    ("patch", "name", "gap"),
    [
        ("machine: {features: [", "patches", "the patch at repo/talconfig.yaml:4, which is not valid YAML"),
        (f"machine: {{{PRISM}}}".replace("true", "$ON"), "template", "`enabled` at repo/talconfig.yaml:4, which is a variable"),
    ],
    ids=["broken", "variable"],
)
def test_a_patch_of_one_node_whose_effect_is_unknown_is_a_gap(patch, name, gap):
    spec = read({"talconfig.yaml": make_talconfig(f"patches: ['{patch}']", "", "")}, "repo/talconfig.yaml")
    assert any(text.startswith(gap) for text in spec.facts.gaps[name])


def test_a_whole_configuration_forbids_pods_on_its_control_plane_node_by_default():
    allowing = MACHINE.replace("cluster: {", "cluster: {allowSchedulingOnControlPlanes: true, ")
    assert "taints" in read({"a.yaml": allowing, "b.yaml": MACHINE}).facts.gaps
    assert "taints" not in read({"patch.yaml": ALLOWING}).facts.gaps


@pytest.mark.parametrize(("role", "is_gap"), [("controlplane", True), ("worker", False)])
def test_a_worker_has_no_say_in_the_scheduling_on_control_plane_nodes(role, is_gap):
    allowing = MACHINE.replace("cluster: {", "cluster: {allowSchedulingOnControlPlanes: true, ")
    spec = read({"a.yaml": allowing, "b.yaml": allowing.replace("true", "false").replace("controlplane", role)})
    assert ("taints" in spec.facts.gaps) == is_gap


@pytest.mark.parametrize(
    ("replicas", "domains", "keys", "is_gap"),
    [
        (3, "[{name: a}, {name: b}]", "", True),
        (5, "{a: {}, b: {}}", "", True),
        (3, "{a: {controlPlane: true}, b: {controlPlane: true}, c: {controlPlane: false}}", "", True),
        (3, "'${DOMAINS}'", "", True),
        (3, "[a, b, c]", "", False),
        (5, "[a, b, c]", "", False),
        (1, "[a, b]", "", False),
        (3, "[{name: '${ZONE}'}]", "", False),
        (3, "[a, b]", "zones: {a: {control-plane: 2}, b: {control-plane: 1}}", False),
        (3, "[a, b]", "failures: [machine_loss]", False),
        (3, "[a, b]", "etcd: managed", False),
    ],
    ids=["list", "mapping", "marked", "variable", "spread", "minority", "single", "one zone", "described", "untried", "managed"],
)
def test_failure_domains_are_a_gap_if_the_cluster_cannot_lose_one(replicas, domains, keys, is_gap):
    plane = f"apiVersion: controlplane.cluster.x-k8s.io/v1beta1\nkind: KubeadmControlPlane\nspec: {{replicas: {replicas}}}"
    cluster = f"apiVersion: infrastructure.cluster.x-k8s.io/v1beta1\nkind: DockerCluster\nspec: {{failureDomains: {domains}}}"
    texts = {"cluster.yaml": f"{plane}\n---\n{cluster}", "plane.yaml": f"from: [cluster.yaml]\nendpoint: balancer\n{keys}"}
    spec = read(texts, "repo/plane.yaml")
    assert (len(spec.aggravations), spec.unmodelled) == (is_gap, ())


@pytest.mark.parametrize(
    "wrap",
    [
        lambda text: f"cluster: {{inlineManifests: [{{name: a, contents: {text}}}]}}",
        lambda text: make_document("KubeInlineManifest", f"manifest: {text}"),
    ],
    ids=["configuration", "document"],
)
@pytest.mark.parametrize(
    ("group", "resource", "gaps"),
    [("'*'", "leases", ["webhooks"]), ("''", "pods", ["pod-webhooks"]), ("example.org", "'*'", []), ("[", "", ["webhooks"])],
    ids=["leases", "pods", "unrelated", "broken"],
)
def test_a_webhook_in_an_inline_manifest_is_a_gap_if_it_could_matter(wrap, group, resource, gaps):
    manifest = f"kind: MutatingWebhookConfiguration\nwebhooks:\n- rules: [{{apiGroups: [{group}], resources: [{resource}]}}]"
    assert list_patch_gaps(TALCONFIG, wrap(json.dumps(manifest))) == gaps


@pytest.mark.parametrize(("authorizer", "gaps"), [("type: RBAC", []), ("webhook: {timeout: 3s}", ["authorizationConfig"])])
def test_an_authorizer_of_talos_is_a_gap_if_it_is_a_webhook(authorizer, gaps):
    assert list_patch_gaps(TALCONFIG, f"cluster: {{apiServer: {{authorizationConfig: [{{{authorizer}}}]}}}}") == gaps


@pytest.mark.parametrize("patch", ["machine:\n  nodeLabels:", make_document("KubeNode", "labels:")], ids=["machine", "document"])
@pytest.mark.parametrize(("zones", "count"), [("ab", 2), ("aa", 0), (["$ZONE", "$ZONE"], 1)], ids=["two", "one", "variable"])
def test_the_zones_of_patches_are_a_gap_if_there_may_be_several(patch, zones, count):
    texts = {f"{number}.yaml": f"{patch} {{topology.kubernetes.io/zone: {zone}}}" for number, zone in enumerate(zones)}
    spec = read(texts | {"talconfig.yaml": f"{TALCONFIG}patches: ['@0.yaml', '@1.yaml']"})
    assert (len(spec.aggravations), spec.unmodelled) == (count, ())
    assert list_gaps(read({"plane.yaml": "from: [.]\nzones: {a: {control-plane: 1}}"}, "repo/plane.yaml")) == []


def make_talos_nodes(*ids, authority):
    return {
        f"m{number}/machine.yaml": f"machine: {{type: controlplane, network: {{hostname: m{number}, "
        f"interfaces: [{{addresses: [192.0.2.{number}/24]}}]}}}}\n"
        f"cluster: {{id: '{id_}', ca: {{crt: '{authority}'}}, controlPlane: {{endpoint: 'https://192.0.2.{number}:6443'}}}}"
        for number, id_ in enumerate(ids, 1)
    }


@pytest.mark.parametrize(("id_", "authority"), [(TALOS_ID, ""), ("", "aB" * 300)], ids=["id", "authority"])
def test_the_machines_of_one_talos_cluster_may_have_their_own_folders_and_endpoints(id_, authority):
    plane = read(make_talos_nodes(id_, id_, id_, authority=authority)).plane
    assert (plane.list_hosts(ETCD), plane.endpoint.kind) == (["m1", "m2", "m3"], "single")


@pytest.mark.parametrize(
    ("ids", "authority"),
    [
        ((TALOS_ID, TALOS_ID.swapcase()), "aB" * 300),
        (("", ""), "aB" * 24),
        (("REPLACE_this_with_the_id_from_the_file_of_your_secrets",) * 2, ""),
        (("x" * 43 + "=",) * 2, ""),
    ],
    ids=["shared authority", "shortened authority", "placeholder", "redacted"],
)
def test_only_a_real_id_joins_talos_machines_with_different_endpoints(ids, authority):
    with pytest.raises(InvalidInput, match="or each of them if they belong to one cluster"):
        read(make_talos_nodes(*ids, authority=authority))
    assert read({}, "repo/m1", "repo/m2").plane


@pytest.mark.parametrize(
    ("keys", "is_gap"), [("timeouts: {upgradeManifests: 9m}", False), ("node: {patches: {directory: a}}", True)]
)
def test_the_configuration_of_an_upgrade_matters_only_if_it_changes_the_components(keys, is_gap):
    text = f"apiVersion: kubeadm.k8s.io/v1beta4\nkind: UpgradeConfiguration\n{keys}"
    assert bool(list_gaps(read(BALANCER | {"upgrade.yaml": text}))) == is_gap


def test_a_field_of_the_scheduler_is_not_called_a_flag():
    text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{schedulerName: a}]"
    assert list_gaps(read(BALANCER | {"own.yaml": text})) == ["the setting profiles of kube-scheduler at repo/own.yaml:3"]


def test_the_clients_of_one_cluster_may_have_different_addresses():
    kubeconfig = "apiVersion: v1\nkind: Config\nclusters: [{name: a, cluster: {server: 'https://NAME.example.org'}}]"
    assert list_gaps(read(BALANCER | {f"{name}/config": kubeconfig.replace("NAME", name) for name in ("inner", "outer")})) == []


def test_a_folder_without_a_control_plane_is_refused():
    with pytest.raises(InvalidInput, match="got 22 files without any"):
        read({name: text for name, text in UNRELATED.items() if name != "copy.sh"})
    assert "zones" in read({"README.md": "Run `kubeadm init`."}).ignorable


@pytest.mark.parametrize("text", [WEB.replace("apps/v1", "apps/v1beta9"), "apiVersion: v1\nkind: Pod\ncontainers: ["])
def test_a_mistake_in_a_workload_is_an_error_only_in_a_folder_that_was_collected_for_kubeproof(text):
    with pytest.raises(InvalidInput, match=r"web\.yaml"):
        read({"talconfig.yaml": TALCONFIG, "web.yaml": text})
    assert any("were not checked" in sentence for sentence in read({"Makefile": "all:"}).scope)


@pytest.mark.parametrize(
    ("texts", "count"),
    [
        ({"lb/web.yaml": WEB, "Makefile": "all:"}, 1),
        ({"apps/web.yaml": WEB, "Makefile": "all:"}, 0),
        ({"apps/web.yaml": WEB, "README.md": "Ours."}, 1),
    ],
    ids=["beside", "elsewhere in a repository", "in a collected folder"],
)
def test_the_stray_workloads_of_a_repository_are_not_timed(texts, count):
    spec = read(BALANCER | texts | {"plane.yaml": f"{ZONES}from: [.]"}, "repo/plane.yaml")
    assert (len(spec.profiles), any("were not checked" in text for text in spec.scope)) == (count, not count)


def test_a_description_with_a_slip_is_not_ignored():
    with pytest.raises(InvalidInput, match="did you mean require"):
        read(BALANCER | {"plane.yaml": "etcd: stacked\nrequir: {leader: 1s}"})


def test_a_webhook_counts_wherever_it_lies():
    rule = {"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"]}
    hook = {"name": "all.example.org", "rules": [rule], "clientConfig": {"service": {"name": "a", "namespace": "b"}}}
    header = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    spec = read(BALANCER | {"apps/hook.json": json.dumps(header | {"metadata": {"name": "a"}, "webhooks": [hook]})})
    assert "webhooks" in spec.ignorable
    # A patch neither hides it, nor is a second definition.
    assert "webhooks" in read({"apps/patch.json": json.dumps(header | {"metadata": {"name": "a"}})}).ignorable
    assert read_cluster(["repo"], (), (), None, Limits()).plane


@pytest.mark.parametrize(
    ("gates", "is_gap"),
    [
        ("ImageVolume=true, kube:UserNamespacesSupport=true,EphemeralContainers=true", False),
        ("GracefulNodeShutdown=true", False),
        ("GracefulNodeShutdown=false", True),
        ("ImageVolume=true,ControllerManagerReleaseLeaderElectionLockOnExit=true", True),
        ("SeparateTaintEvictionController=false", True),
        ("AllAlpha=true", True),
        ("ImageVolumes=true", True),
    ],
)
def test_a_feature_gate_is_a_gap_only_if_it_could_change_a_failover(gates, is_gap):
    assert is_decisive(GATES_FLAG, gates) == is_gap
