"""The taints, labels and zones of nodes are read from the files, and what these leave open is not guessed."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects import fields
from tests.conformance.outages import files
from tests.conformance.outages.clusters import check_spec, format_results, make_workload
from tests.conformance.outages.files import ZONES
from tests.conformance.outages.inputs.test_readers import dump, read
from tests.conformance.outages.inputs.test_reading import make_node

ROLE = "node-role.kubernetes.io/control-plane"
INIT = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
JOIN = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n"
AGENT = "token: a\nnode-taint: [gpu=true:NoSchedule]\n"
WEB = json.dumps(make_workload())


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def list_taints(spec, node):
    [value] = [value for value in spec.workloads.problem.objects if value["kind"] == "Node" and fields.name(value) == node]
    return [taint["key"] for taint in fields.items(value, "spec", "taints")]


def list_verdicts(spec):
    return {result.details.failure: result.verdict.value for result in check_spec(spec)}


@pytest.mark.parametrize(
    ("text", "taints"),
    [
        (files.K3S, []),
        (files.RKE2, []),
        (f"{files.RKE2}node-taint: ['CriticalAddonsOnly=true:NoExecute']", ["CriticalAddonsOnly"]),
        (f"{files.K3S}node-taint: ['node.cilium.io/agent-not-ready=true:NoExecute', 'a:PreferNoSchedule']", []),
        (files.K3S.replace("max-pods=200", "register-with-taints=a:NoSchedule,b=c:NoExecute"), ["a", "b"]),
        (INIT, [ROLE]),
        (f"{INIT}nodeRegistration: {{taints: null}}", [ROLE]),
        (f"{INIT}nodeRegistration: {{taints: []}}", []),
        (f"{INIT}nodeRegistration: {{taints: [{{key: own, effect: NoSchedule}}]}}", ["own"]),
        (f"{INIT}skipPhases: [mark-control-plane]", []),
        (files.TALOS, [ROLE]),
        (files.TALOS.replace("  features:", "  nodeTaints: {own: 'a:NoSchedule'}\n  features:"), ["own", ROLE]),
    ],
    ids=lambda value: "" if isinstance(value, str) else "-".join(value)[:20],
)
def test_a_control_plane_node_has_the_taints_of_its_installer(text, taints):
    spec = read(ZONES, text, WEB)
    assert (list_taints(spec, "cp-2"), list_taints(spec, "worker-1"), spec.unread_pods) == (taints, [], ())


def test_a_file_that_lists_the_usual_taint_agrees_with_one_that_lists_none():
    listing = f"{INIT}nodeRegistration: {{taints: [{{key: {ROLE}, effect: NoSchedule}}]}}"
    spec = read(ZONES, listing, f"{JOIN}controlPlane: {{}}", WEB)
    assert (list_taints(spec, "cp-2"), spec.unread_pods) == ([ROLE], ())


def test_the_description_overrides_the_taints_of_the_files():
    assert list_taints(read(f"{ZONES}schedulable-control-plane: false", files.K3S, WEB), "cp-1") == [ROLE]
    tainted = f"{files.K3S}node-taint: ['a:NoSchedule']"
    assert list_taints(read(f"{ZONES}schedulable-control-plane: true", tainted, WEB), "cp-1") == []


def test_a_pod_that_tolerates_the_taint_of_the_servers_may_run_there():
    tainted = f"{files.K3S}node-taint: ['CriticalAddonsOnly=true:NoExecute']"
    dns = make_workload("dns", tolerations=[{"key": "CriticalAddonsOnly", "operator": "Exists"}])
    spec = read(ZONES, tainted, json.dumps([dns, make_workload()]))
    assert {profile.ref.name: len(profile.nodes) for profile in spec.profiles} == {"dns": 5, "web": 2}


def test_the_taint_of_a_worker_counts_for_the_machine_that_its_file_names():
    spec = read(ZONES, files.K3S, f"{AGENT}node-name: worker-2", WEB)
    assert (list_taints(spec, "worker-1"), list_taints(spec, "worker-2"), spec.unread_pods) == ([], ["gpu"], ())


@pytest.mark.parametrize(
    "texts",
    [
        [AGENT, WEB],
        [f"{files.K3S}node-taint: ['${{TAINT}}']", WEB],
        [f"{INIT}nodeRegistration: {{taints: []}}", f"{JOIN}controlPlane: {{}}", WEB],
        ["token: a\nnode-label: [disk=ssd]", json.dumps(make_workload(nodeSelector={"disk": "ssd"}))],
    ],
    ids=["any-worker", "variable", "disagreement", "label"],
)
def test_an_unknown_taint_or_label_silences_only_the_pods(texts):
    [result] = check_spec(read(f"{ZONES}endpoint: balancer\nfailures: [node_loss]", *texts))
    assert {name for name, verdict in result.details.properties.items() if verdict != "holds"} == {"pods-replaced"}
    assert result.verdict == "unknown"
    assert list_verdicts(read(f"{ZONES}endpoint: balancer\nfailures: [node_loss]", *texts[:-1])) == {"lose worker-1": "holds"}


def test_a_label_that_no_pod_selects_changes_nothing():
    assert read(ZONES, "token: a\nnode-label: [disk=ssd]", WEB).unread_pods == ()


def test_the_label_of_a_server_of_k3s_has_a_value():
    [profile] = read(ZONES, files.K3S, json.dumps(make_workload(nodeSelector={ROLE: "true"}))).profiles
    assert [*profile.nodes] == ["cp-1", "cp-2", "cp-3"]


def test_a_malformed_taint_is_rejected_at_its_line():
    runs = "[etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet]"
    with pytest.raises(InvalidInput, match=r"a:4: .*KEY=VALUE:EFFECT"):
        read(f"machines:\n  one:\n    runs: {runs}\n    taints: [gpu]", WEB)


@pytest.mark.parametrize(
    "texts",
    [
        [ZONES, files.ALL["both"]],
        [f"{ZONES}endpoint: {{machines: [lb-1, lb-2]}}"],
        [ZONES, "tls-san: api\ndatastore-endpoint: https://e1:2379,https://e2:2379,https://e3:2379"],
    ],
    ids=["keepalived", "described", "external-etcd"],
)
def test_machines_without_a_zone_form_no_second_zone(texts):
    spec = read(*texts)
    assert "" in spec.plane.zones
    assert not [failure.name for failure in spec.list_failures(1) if "zone" in failure.name]


def test_a_fix_moves_no_member_to_a_zone_without_a_name():
    results = check_spec(read(f"{ZONES}failures: [zone_loss]\nendpoint: {{machines: [lb-1, lb-2]}}"))
    assert "from zone a to a new zone" in " ".join(format_results(results).split())


def test_a_node_without_the_label_of_its_zone_may_fail_with_any_zone():
    nodes = [make_node(name, zone) for name, zone in zip(("m1", "m2", "m3"), "abc", strict=True)]
    keys = "etcd: stacked\nendpoint: balancer\nfailures: [zone_loss, machine_loss]"
    assert {*list_verdicts(read(keys, json.dumps(nodes))).values()} == {"holds"}
    del nodes[2]["metadata"]["labels"][fields.ZONE]
    assert list_verdicts(read(keys, json.dumps(nodes))) == {"lose zone a": "unknown", "lose m1": "holds"}
    described = Path("elsewhere/described").read_text()
    assert list_verdicts(read(described)) == {"lose zone a": "unknown", "lose m1": "holds"}


def test_the_files_of_k3s_put_their_nodes_into_zones():
    texts = [f"{files.K3S}node-name: m{number}\nnode-label: [{fields.ZONE}={zone}]" for number, zone in enumerate("aab")]
    assert list_verdicts(read("failures: [zone_loss]", *texts))["lose zone a"] == "violated"


def test_a_dump_overrides_the_taints_of_the_files():
    assert read(dump(make_workload()), AGENT).unread_pods == ()
