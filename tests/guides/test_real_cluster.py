"""The blocks of the guides that read or test a running cluster. It has the real components, and the reference's kubelets."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from threading import Event

import pytest
import yaml

from kubeproof.conformance.conform.real_replay.control_plane import Process, start_control_plane
from kubeproof.conformance.record.etcd.server import read_etcd_version
from kubeproof.conformance.record.kubernetes.record import EVERYDAY
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import ORDERS_PROGRESS_SINCE, lacks_fix
from tests.blocks import ROOT, read_block
from tests.guides.terminal import Terminal, add_options, fill_in, needs
from tests.packaging.repositories import BLOCKS_DRAINS
from tests.timing import wait_until
from tools.real_cluster.cluster import RealCluster

pytestmark = [
    pytest.mark.long,
    pytest.mark.slow,
    pytest.mark.xdist_group("processes"),
    needs("etcd", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"),
]


CHECKS = read_block("docs/checking-kubernetes.md", "check FOLDER")
SAVE_SNAPSHOT, CHECK_SNAPSHOT = read_block("docs/checking-kubernetes.md", "> snapshot.txt").splitlines()


def run_kubelets(cluster, is_over):
    while not is_over.is_set():
        cluster.run_for(1)


@pytest.fixture(scope="module")
def administrator(tmp_path_factory):
    """A terminal whose cluster runs a Deployment in the namespace `shop`. It has the audit log and a snapshot up to there."""
    terminal = Terminal(tmp_path_factory.mktemp("administrator"), tmp_path_factory.mktemp("temporary"))
    with ExitStack() as stack:
        cluster = RealCluster(stack, terminal.folder / "growing.log")
        for name in ("node-1", "node-2"):
            cluster.add_machine(name, {"disk": "ssd", "kubernetes.io/hostname": name})
        is_over = Event()
        kubelets = stack.enter_context(ThreadPoolExecutor()).submit(run_kubelets, cluster, is_over)
        stack.callback(kubelets.result)
        stack.callback(is_over.set)
        terminal.copy(cluster.kubeconfig, "config")
        terminal.variables["KUBECONFIG"] = "config"
        terminal.write("shop.yaml", BLOCKS_DRAINS)
        terminal.run("kubectl create namespace shop; kubectl apply -n shop -f shop.yaml")
        terminal.run("kubectl rollout status -n shop deployment/web --timeout 5m")
        terminal.run(SAVE_SNAPSHOT)
        terminal.write("audit.log", terminal.read("growing.log").rpartition("\n")[0] + "\n")
        yield terminal


def test_a_log_with_its_snapshot(administrator):
    assert administrator.run(CHECK_SNAPSHOT).startswith("HOLDS")


def test_the_forms_of_an_audit_log(administrator):
    *checks, _ = fill_in(CHECKS, {"FOLDER": "logs"}).splitlines()
    administrator.run("mkdir -p logs; cp audit.log logs; gzip -k audit.log")
    lines = administrator.read("audit.log").splitlines(keepends=True)
    for server in range(3):
        own = [line for line in lines if int(json.loads(line)["auditID"][:8], 16) % 3 == server]
        administrator.write(f"audit-{server + 1}.log", "".join(own))
    for command in checks:
        assert administrator.run(command).startswith("HOLDS")


def test_leases_against_the_specification(administrator):
    administrator.run("mkdir -p logs; cp audit.log logs")
    assert administrator.run(read_block("docs/proofs.md", "--spec election")).count("HOLDS") == 2


def test_a_log_and_a_snapshot_against_all_specifications(administrator):
    assert administrator.run(read_block("docs/proofs.md", "--spec all")).startswith("HOLDS")


def test_a_live_watch(administrator):
    """A right cluster gives the command no reason to exit, so the watch gets a timeout."""
    with administrator.start("while true; do kubectl annotate -n shop pods --all --overwrite n=$RANDOM; sleep 1; done"):
        assert "HOLDS" in administrator.run(fill_in(CHECKS.splitlines()[-1], {" -w ": " -w --request-timeout 20s "}))


def test_an_invariant_over_a_log(administrator):
    assert "selective" in administrator.run(read_block("docs/checking-kubernetes.md", "--always"), 1)


def test_recording_watches(administrator):
    assert "HOLDS" in administrator.run(fill_in(read_block("docs/checking-kubernetes.md", "record kubernetes"), {"10m": "20s"}))


def test_a_drain_of_the_running_workloads(administrator):
    _, command, _ = read_block("docs/manifests.md", "kubectl get nodes").splitlines()
    assert "drain_ends" in administrator.run(command, 1)


def test_the_decisions_of_the_scheduler(administrator):
    administrator.copy(ROOT / "docs/examples/web.yaml", "web.yaml")
    pod = administrator.run("kubectl get pods -n shop -o name").split()[0].removeprefix("pod/")
    output = administrator.run(fill_in(read_block("docs/manifests.md", "> cluster.json"), {"web-7d4b9c-x2x8p": pod}))
    assert "default/web goes to node-" in output
    assert f"shop/{pod} goes to node-" in output


def test_recorded_responses(administrator):
    """All scripts would take minutes."""
    record, check = read_block("docs/apiserver-responses.md", "record kubernetes-answers").splitlines()
    administrator.copy(Path(EVERYDAY), "everyday.ndjson")
    administrator.run(add_options(record, "--story everyday.ndjson"))
    assert "HOLDS" in administrator.run(check)


def test_servers_that_already_run(administrator):
    # On an old etcd, kube-apiserver refuses some watches (findings/apiserver-older-releases.md).
    expected = ["requests_succeed"] if lacks_fix(read_etcd_version("etcd"), ORDERS_PROGRESS_SINCE) else []
    config = yaml.safe_load(administrator.read("config"))
    config["contexts"] += [config["contexts"][0] | {"name": name} for name in ("a", "b", "test")]
    administrator.write("config", config)
    definition = (ROOT / "tests/guides/shops/config/default/crd.yaml").read_text()
    administrator.write("crd.yaml", fill_in(definition, {"shop": "widget", "Shop": "Widget"}))
    administrator.write("widget.yaml", {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}})
    administrator.run("kubectl create -f crd.yaml; kubectl wait --for condition=Established -f crd.yaml")
    block = fill_in(
        read_block("docs/conform-apiserver.md", "--context a"), {"ssh node-1 systemctl restart k3s": "touch restarted"}
    )
    for command in block.splitlines():
        [result] = administrator.collect_results(add_options(command, "--no-races --seed 1"), 1 if expected else 0)
        assert [name for name, verdict in result["properties"].items() if verdict == "violated"] == expected
    assert (administrator.folder / "restarted").exists()


def test_reproducing_a_finding_of_the_scheduler(terminal):
    terminal.copy(ROOT / "findings/kube-scheduler-spread-empty-selector.yaml", "finding.yaml")
    block = fill_in(read_block("findings/README.md", "kubectl taint"), {"FILE": "finding.yaml", "POD": "web-3"})
    create, untaint, delete, create_again, describe = block.splitlines()
    config = terminal.folder / "config"
    terminal.variables["KUBECONFIG"] = str(config)
    with start_control_plane(1, Limits()) as plane, ExitStack() as stack:
        write_kubeconfig(
            config, {"real": f"https://127.0.0.1:{plane.client.pool.port}"}, plane.identity.certificate, plane.client.token
        )
        flags = {"secure-port": 0, "kubeconfig": config, "leader-elect": "false"}
        stack.callback(Process(plane.guard, "kube-scheduler", flags).kill)
        terminal.run(create)
        terminal.run(untaint.removesuffix("-"))  # This server lacks the admission plugin that taints new nodes.
        terminal.run(f"{untaint}\n{delete}")
        assert "pod/web-3 created" in terminal.run(create_again, 1)
        wait_until(lambda: "Successfully assigned default/web-3 to a1" in terminal.run(describe))
