"""Descriptions with mistakes, and clusters that are given as a dump with kubeadm's files."""

import json
from math import inf

import pytest

from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import convert
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, read

KUBEADM = {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration", "controlPlaneEndpoint": "api:6443"}


def make_node(name, zone):
    labels = {"topology.kubernetes.io/zone": zone, "node-role.kubernetes.io/control-plane": ""}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}}


def make_static_pod(component, *flags, node=None):
    metadata = {"name": f"{component}-{node}".lower(), "namespace": "kube-system", "labels": {"component": component}}
    spec = {"containers": [{"name": component, "image": f"{component}:v1.35.1", "command": [component, *flags]}]}
    if node:
        metadata["ownerReferences"] = [{"apiVersion": "v1", "kind": "Node", "name": node, "uid": node, "controller": True}]
        spec["nodeName"] = node
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def write_dump(folder, *objects):
    path = folder / "dump.json"
    path.write_text(json.dumps([make_node("m1", "a"), make_node("m2", "a"), make_node("m3", "b"), *objects], indent=1))
    return [str(path)]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("endpont: vip", "did you mean endpoint"),
        ("endpoint: {check: {every: 0s}}", "at least 100ms"),
        ("require: {leader: soon}", "expected a duration"),
        ("require: {leaders: 1s}", "did you mean leader"),
        ("failures: [zones]", "did you mean zone"),
        ("failures: []", "expected a failure or a story"),
        ("release: latest", "expected a version of Kubernetes"),
        ("stories: {s: [{lose: cp-4}]}", "cp-4"),
        ("stories: {s: [{at: 1s}]}", "expected one of crash"),
        ("stories: {s: [{stall: worker-1}]}", "expected a member of etcd"),
        ("flags: {etcd: {election-timeout: 1s}}", "expected a number"),
        ("flags: {kube-scheduler: {leader-elect-lease-duration: 5s}}", "greater than renew deadline"),
        ("always: {few: 'true'}", "expected `workloads`"),
        ("zones: {}", "once"),
    ],
)
def test_a_mistake_is_reported_at_its_line(tmp_path, text, problem):
    path = tmp_path / "cluster.yaml"
    path.write_text(f"zones:\r\n  a: {{control-plane: 3, workers: 1}}\r\n{text}\r\n", "utf-16")
    with pytest.raises(InvalidInput, match=problem) as error:
        read_spec([str(path)], Limits())
    assert error.value.line == 3


def test_a_dump_needs_no_description_but_that_of_its_endpoint(tmp_path):
    paths = write_dump(tmp_path, *[make_static_pod("etcd", "--data-dir=/x", node=node) for node in ("m1", "m2", "m3")])
    (tmp_path / "endpoint.yaml").write_text("endpoint: balancer")
    results = check_failover([*paths, str(tmp_path / "endpoint.yaml")], Limits(), seeds=0)
    assert [(result.details.failure, result.verdict) for result in results if result.verdict != "holds"] == [
        ("lose zone a", "violated")
    ]


@pytest.mark.parametrize(
    "arguments", [{"node-monitor-grace-period": "20s"}, [{"name": "node-monitor-grace-period", "value": "20s"}]]
)
def test_flags_come_from_kubeadm_and_from_static_pods(tmp_path, arguments):
    data = {"ClusterConfiguration": json.dumps(KUBEADM | {"controllerManager": {"extraArgs": arguments}})}
    stored = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kubeadm-config"}, "data": data}
    scheduler = make_static_pod(SCHEDULER, "--leader-elect", "--leader-elect-lease-duration", "1m", "--kubeconfig=/x")
    spec = read_spec(write_dump(tmp_path, stored, scheduler), Limits())
    [timers] = spec.plane.eviction_timers
    assert (timers.controllers.node_monitor_grace_period, spec.plane.get("m1", SCHEDULER).timers.election.lease_duration) == (
        20,
        60,
    )
    assert (spec.plane.release, spec.unmodelled, spec.profiles) == ("1.35", (), ())


@pytest.mark.parametrize(
    ("probe", "seconds"),
    [
        ({"httpGet": {"path": "/livez", "port": 6443}, "failureThreshold": 20}, 200),
        ({"exec": {"command": ["kubectl", "get", "--raw=/livez"]}}, 30),
        ({"httpGet": {"path": "/livez?exclude=etcd", "port": 6443}}, inf),
        ({"tcpSocket": {"port": 6443}}, inf),
        (None, inf),
    ],
)
def test_the_probe_of_an_api_server_is_read(tmp_path, probe, seconds):
    pod = make_static_pod("kube-apiserver")
    pod["spec"]["containers"][0]["livenessProbe"] = probe
    assert read_spec(write_dump(tmp_path, KUBEADM, pod), Limits()).plane.get("m1", "kube-apiserver").timers.liveness == seconds


def test_a_limit_on_the_writes_of_a_dump_needs_its_endpoint(tmp_path):
    (tmp_path / "limits.yaml").write_text("require: {api-writes: 1h}")
    [text] = read_spec([*write_dump(tmp_path, KUBEADM), str(tmp_path / "limits.yaml")], Limits()).unresolved
    assert "the endpoint" in text


@pytest.mark.parametrize(
    ("release", "label", "seconds"), [(1.30, "1.30", 40), ("v1.31.4+rke2r1", "1.31", 40), ("1.32", "1.32", 50)]
)
def test_an_older_version_has_its_own_grace_period(tmp_path, release, label, seconds):
    plane = read(tmp_path, release=release).plane
    assert (plane.version.label, plane.eviction_timers[0].controllers.node_monitor_grace_period) == (label, seconds)


def test_without_an_endpoint_kubeadm_uses_the_first_node(tmp_path):
    assert read_spec(write_dump(tmp_path, KUBEADM | {"controlPlaneEndpoint": ""}), Limits()).plane.endpoint.backends == ("m1",)


@pytest.mark.parametrize(
    ("objects", "doubt"),
    [
        ([], "where etcd runs"),
        ([KUBEADM | {"etcd": {"external": {"endpoints": ["https://e1:2379", "https://e2:2379"]}}}], "zones of the external etcd"),
        ([KUBEADM, make_static_pod(SCHEDULER, "--config=/x")], "config of kube-scheduler"),
        (
            [KUBEADM, make_static_pod(MANAGER, "--kube-api-qps=5"), make_static_pod(MANAGER, "--kube-api-qps=9")],
            "different values",
        ),
        ([KUBEADM, make_static_pod(MANAGER, "--kube-api-qps=5"), make_static_pod(MANAGER, "--v=2")], "only some"),
    ],
)
def test_what_a_dump_leaves_open_is_named(tmp_path, objects, doubt):
    [text] = read_spec(write_dump(tmp_path, *objects), Limits()).unmodelled
    assert doubt in text


def test_a_wrong_name_is_told_the_table_that_its_key_also_takes():
    with pytest.raises(InvalidInput, match=r"one of managed, stacked, \{external: \.\.\.\}, got 'STACKED'"):
        convert({"etcd": "STACKED"}, Description)
