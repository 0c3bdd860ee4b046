"""A value of the wrong shape, an unknown keyword or a lost brace is a gap, and is never taken for an absent setting."""

import pytest

from kubeproof.conformance.outages.inputs.discovery import discover
from kubeproof.conformance.outages.inputs.readers.facts import MALFORMED
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages import files
from tests.conformance.outages.files import CLUSTER_API, HAPROXY, K3S, KEEPALIVED, KUBE_VIP, TALHELPER, TALOS

KUBEADM = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nscheduler: {extraArgs: {v: '2'}}\n"
VALID = {
    **files.ALL,
    "talhelper": TALHELPER,
    "cluster-class": files.CLUSTER_CLASS,
    "talos-vlan": TALOS.replace("eth0\n", "eth0\n      vlans: [{vlanId: 2, addresses: [192.0.2.7/24], vip: {ip: 192.0.2.9}}]\n"),
    "talos-deletion": "machine: {network: {interfaces: {$patch: delete}}}",
    "talos-operation": "- {op: add, path: /cluster/apiServer/extraArgs/audit-policy, value: [a, b]}",
    "haproxy-sections": f"global\n  nbthread 2\n{HAPROXY}  no option redispatch\nmailers m\n  mailer a 192.0.2.9:25\n",
    "haproxy-old-spelling": f"{HAPROXY}  option independant-streams\n",
    "haproxy-spaces": f'{HAPROXY}  server a 192.0.2.8:6443 agent-send "are you up" check\n  default-server agent-send a\\ b\n',
    "keepalived-condition": KEEPALIVED.replace("priority", "@first priority"),
}


def list_malformed(text):
    return [*discover([Text("a", text)], Limits()).gaps.get(MALFORMED, ())]


@pytest.mark.parametrize("name", VALID)
def test_a_valid_file_is_not_malformed(name):
    assert list_malformed(VALID[name]) == []


@pytest.mark.parametrize(
    ("text", "old", "new", "gap"),
    [
        (KUBEADM, "{extraArgs: {v: '2'}}", "[{extraArgs: {}}]", "`scheduler` at a:3, which must be a mapping, but is a list"),
        (KUBEADM, "scheduler", "schedular", "the key at a:3, which may be a misspelling of `scheduler`"),
        (KUBEADM, "scheduler:", "scheduler\xa0:", "a no-break space"),
        (KUBEADM, "{extraArgs: {v: '2'}}", "{leader-elect: false}", "may belong inside `extraArgs`"),
        (KUBEADM, "{extraArgs: {v: '2'}}", "{controllerManager: {}}", "may be indented too far"),
        (KUBEADM, "'2'", "{a: b}", "an entry of `extraArgs` at a:3"),
        (CLUSTER_API, "      controllerManager", "    - controllerManager", "`clusterConfiguration` at a:9"),
        (TALOS, "{enabled: true}", "{enabled: 7}", "must be true or false"),
        (TALOS, "    ca:", "  - ca:", "`etcd` at a:13"),
        (TALHELPER, "  patches:", "  inlinePatch:", "`inlinePatch` at a:10"),
        (K3S, "kubelet-arg", "kubelet-ar", "may be a misspelling of `kubelet-arg`"),
        (KUBE_VIP, "env:", "envs:", "may be a misspelling of `env`"),
        (HAPROXY, "default-server inter", "default-servers inter", "the line at a:5"),
        (HAPROXY, "inter 5s", "intr 5s", "the line at a:5"),
        (HAPROXY, "timeout connect", "timeout conect", "the line at a:2"),
        (HAPROXY, "1s\n", "1s", "the line at a:2"),
        (HAPROXY, "defaults", "global", "the line at a:2"),
        (HAPROXY, "two 192", "two192", "the line at a:19"),
        (KEEPALIVED, "advert_int", "advert-int", "the line at a:10"),
        (KEEPALIVED, "  fall 2\n}", "  fall 2\n", "the block at a:2, which lacks a closing brace"),
        (KEEPALIVED, "one\n{", "one\n", "the brace at a:16, which closes no block"),
    ],
    ids=lambda value: value if len(value) < 25 else "",
)
def test_a_slip_is_a_gap(text, old, new, gap):
    assert old in text
    gaps = "\n".join(list_malformed(text.replace(old, new)))
    assert gap in gaps
    assert files.SECRET not in gaps


@pytest.mark.parametrize("variable", ["${KEY}", "{{ key }}", "$key"])
@pytest.mark.parametrize(
    ("text", "key"),
    [
        (KUBE_VIP, "env"),
        (f"{KUBEADM}apiServer:\n  extraArgs:\n    goaway-chance: '0'\n", "goaway-chance"),
        ("config: {address: 192.0.2.9}\nenv:\n  cp_enable: 'true'\n  vip_leaseduration: '300'\n", "vip_leaseduration"),
    ],
    ids=["a field", "a flag", "the values of a chart"],
)
def test_a_key_that_is_a_variable_is_a_gap(text, key, variable):
    assert "template" not in discover([Text("a", text)], Limits()).gaps
    [gap] = discover([Text("a", text.replace(f"{key}:", f"{variable}:"))], Limits()).gaps["template"]
    assert gap.startswith("the key at a:")


@pytest.mark.parametrize("key", ["$schema", "$setElementOrder/containers", "GOGC"])
def test_a_key_that_is_meant_literally_is_no_gap(key):
    assert not discover([Text("a", f"{KUBEADM}{key}: a\n")], Limits()).gaps.keys() & {"template", MALFORMED}


@pytest.mark.parametrize("variable", ["${ON}", "{{ on }}"])
@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("machine:\n  features:\n    kubePrism:\n      enabled: true\n", "`enabled` at a:4"),
        ("cluster:\n  allowSchedulingOnControlPlanes: true\n", "`allowSchedulingOnControlPlanes` at a:2"),
        ("tls-san: [a]\ncluster-init: true\n", "`cluster-init` at a:2"),
        (f"{KUBEADM}featureGates:\n  EtcdLearnerMode: true\n", "`EtcdLearnerMode` at a:5"),
    ],
    ids=["KubePrism", "scheduling", "k3s", "kubeadm"],
)
def test_a_switch_that_is_a_variable_is_a_gap(text, key, variable):
    assert "template" not in discover([Text("a", text)], Limits()).gaps
    gaps = discover([Text("a", text.replace("true", variable))], Limits()).gaps
    assert [*gaps["template"]] == [f"{key}, which is a variable (give the rendered file)"]
