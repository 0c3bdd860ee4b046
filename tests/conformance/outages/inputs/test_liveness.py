"""Each static pod has its own liveness probe, which ends a pause that would otherwise be permanent."""

from math import inf
from pathlib import Path

import pytest

from kubeproof.conformance.outages.describing import format_description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.files import ZONES

TALOS = "distribution: talos"
KUBESPRAY = "[kube_control_plane]\nm1\n"


def make_pod(component, probe):
    container = f"{{name: {component}, livenessProbe: {probe}}}"
    return f"apiVersion: v1\nkind: Pod\nmetadata: {{name: {component}}}\nspec: {{containers: [{container}]}}\n"


@pytest.mark.parametrize(
    ("component", "keys", "other", "seconds"),
    [
        ("kube-scheduler", "", "", 170),
        ("kube-scheduler", TALOS, "", 95),
        ("kube-controller-manager", TALOS, "", 95),
        ("kube-apiserver", TALOS, "", inf),
        ("etcd", TALOS, "", inf),
        ("kube-scheduler", "distribution: k3s", "", inf),
        ("kube-scheduler", "durations: {liveness: never}", "", inf),
        ("kube-scheduler", "flags: {kube-scheduler: {livenessProbe: never}}", "", inf),
        ("kube-scheduler", "", make_pod("kube-scheduler", "null"), inf),
        ("kube-scheduler", "", make_pod("kube-scheduler", "{tcpSocket: {port: 10259}}"), inf),
        ("kube-scheduler", "", make_pod("kube-scheduler", "{httpGet: {path: /livez}, timeoutSeconds: 60}"), 230),
        ("kube-apiserver", "", make_pod("kube-apiserver", "{httpGet: {path: '/livez?exclude=etcd'}}"), 95),
        ("kube-apiserver", "durations: {liveness: never}", make_pod("kube-apiserver", "{httpGet: {path: /livez}}"), inf),
        ("etcd", "", KUBESPRAY, inf),
        ("etcd", "", f"{KUBESPRAY}[all:vars]\netcd_deployment_type=kubeadm", 170),
    ],
    ids=range(15),
)
def test_a_frozen_process_is_restarted_by_its_own_probe(component, keys, other, seconds, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("plane.yaml").write_text(f"{ZONES}{keys}\nstories: {{frozen: [{{pause: {component} on cp-1}}]}}\n")
    Path("other").write_text(other)
    spec = read_spec(["plane.yaml", "other"] if other else ["plane.yaml"], Limits())
    Path("long.yaml").write_text("\n".join(format_description(spec)))
    assert [each.scripted[0].schedule[-1].end for each in (spec, read_spec(["long.yaml"], Limits()))] == [seconds] * 2
