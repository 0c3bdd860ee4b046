"""The command of docs/manifests.md saves a real kube-apiserver; pods are then admitted here as that server admits them."""

import json
import re
import subprocess
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.schedule.applying import plan_change
from kubeproof.conformance.schedule.installation import install
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.impl.scheduler.framework import schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.conformance.schedule.test_dumps import LIMITS, PLAIN, SANDBOX, URGENT, new
from tests.conformance.schedule.test_schedule import listed, node
from tests.conformance.serve.real_components import API_SERVER, api_server, find
from tests.conformance.serve.server import Cluster
from tests.conformance.serve.test_etcd import served as served_etcd
from tests.conformance.serve.test_real_components import until_ready

PAGE = Path(__file__).parents[3] / "docs" / "manifests.md"
SHOP = {"namespace": "shop"}
OBJECTS = [
    node("only"),
    new("Namespace", "shop"),
    new("ServiceAccount", "default", metadata=SHOP),
    LIMITS | {"metadata": {"name": "limits", **SHOP}},
    SANDBOX | {"scheduling": {"nodeSelector": {"sandbox": "yes"}, "tolerations": [{"key": "sandbox", "operator": "Exists"}]}},
    URGENT,
    URGENT | {"metadata": {"name": "usual"}, "value": 2, "globalDefault": True, "preemptionPolicy": "Never"},
]
SPECS = [{}, {"priorityClassName": "urgent"}, {"runtimeClassName": "sandbox"}]


def decisive(pod):
    names = "priority", "preemptionPolicy", "overhead", "nodeSelector", "tolerations"
    return [pod["spec"].get(name) for name in names], pod["spec"]["containers"][0]["resources"]


@pytest.mark.long
def test_pods_are_admitted_as_by_the_real_server(tmp_path):
    find(API_SERVER)
    saving = re.search(r"^kubectl (get -A -o json \S+) > cluster.json$", PAGE.read_text(), re.MULTILINE)[1]
    pods = [new("Pod", "web", metadata=SHOP, spec=PLAIN | each) for each in SPECS]
    with ExitStack() as stack:
        url, _ = stack.enter_context(served_etcd())
        cluster = Cluster(stack.enter_context(api_server(tmp_path, url)))
        until_ready(cluster, stack.enter_context(cluster.client()))

        def kubectl(command, value=None):
            arguments = [find("kubectl"), f"--kubeconfig={cluster.kubeconfig}", f"--cache-dir={tmp_path}", *command.split()]
            return subprocess.run(arguments, input=json.dumps(value), capture_output=True, text=True, check=True).stdout

        kubectl("create -f -", listed(*OBJECTS))
        (tmp_path / "cluster.json").write_text(kubectl(saving))
        real = [json.loads(kubectl("create --dry-run=server -o json -f -", each)) for each in pods]
    decoder = Decoder()
    saved = decoder.decode_all(read_manifests([str(tmp_path / "cluster.json")], Limits()))
    for pod, expected in zip(pods, real, strict=True):
        (tmp_path / "pod.json").write_text(json.dumps(pod))
        change = plan_change(saved, decoder.decode_all(read_manifests([str(tmp_path / "pod.json")], Limits())))
        [attempt] = install(change, partial(schedule, DEFAULT_PROFILE), Limits(), ReleaseChoice()).attempts.values()
        assert decisive(attempt.decision.state.pod.object) == decisive(expected)
    assert not decoder.ignored
