"""The causes and lines of some problems, and details of the files that must not change a result."""

import re
from itertools import permutations

import pytest

from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.clusters import check_spec, format_results, read

ZONES = "zones: {a: {control-plane: 3}}\n"
MACHINE = "  cp-{}:\n    zone: {}\n    runs: [etcd, kube-apiserver, kube-controller-manager{}]\n"
MACHINES = "machines:\n" + MACHINE.format(1, "a", ", kube-scheduler") + MACHINE.format(2, "b", "") + MACHINE.format(3, "b", "")


def read_text(folder, text):
    (folder / "cluster.yaml").write_text(text)
    return read_spec([str(folder / "cluster.yaml")], Limits())


@pytest.mark.parametrize(
    ("text", "failure", "line", "cause"),
    [
        (MACHINES, "machine", 7, "kube-scheduler runs only on cp-1, so"),
        (MACHINES.replace("manager]", "manager, kube-scheduler]"), "zone", 9, "1 of 3 members"),
        (ZONES + "etcd:\n  external: {a: 2}\n", "machine", 3, "1 of 2 members"),
        (ZONES + "flags:\n  kube-controller-manager:\n    node-monitor-grace-period: 8s\n", "machine", 4, "every 10 s"),
        (ZONES + "flags:\n  kubelet:\n    nodeLeaseDurationSeconds: 400\n", "machine", 4, "every 100 s"),
        (ZONES + "release: '1.25'\nfencing: 1m\n", "machine", 3, "fencing in Kubernetes 1.25"),
    ],
    ids=["scheduler", "zone", "members", "grace-period", "heartbeats", "fencing"],
)
def test_a_problem_has_its_cause_and_its_line(tmp_path, text, failure, line, cause):
    output = format_results(check_spec(read_text(tmp_path, f"{text}failures: [{failure}]\n")))
    assert f"cluster.yaml:{line}" in output
    assert cause in output


@pytest.mark.parametrize("words", ["check", r"\S+"])
def test_colour_codes_do_not_change_a_balancer(tmp_path, words):
    plain = "listen api\n  bind :6443\n" + "".join(f"  server cp-{n} 192.0.2.{n}:6443 check inter 3s\n" for n in (1, 2, 3))
    planes = []
    for text in (plain, re.sub(words, "\x1b[01;31m\x1b[K\\g<0>\x1b[m\x1b[K", plain)):
        (tmp_path / "haproxy.cfg").write_text(text)
        planes.append(read_text(tmp_path, ZONES + "from: [haproxy.cfg]\n").plane)
    assert planes[0] == planes[1]
    assert planes[1].endpoint.balancing.check_every_s == 3


@pytest.mark.parametrize("names", [*map("".join, permutations("abc"))])
def test_the_zones_of_an_operator_depend_neither_on_their_order_nor_on_their_names(tmp_path, names):
    zones = {name: {"control-plane": names.index(name), "workers": 1} for name in "abc"}
    plane = read(tmp_path, zones=zones, operators={"billing": {"replicas": 2}}).plane
    assert {plane.by_name[host].zone for host in plane.list_hosts("billing")} == {*names[1:]}
