"""The unmodified components of Kubernetes in place of those of the reference."""

from collections.abc import Callable
from contextlib import ExitStack
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.replay import replay
from tests.conformance.serve.real_components import API_SERVER, CONTROLLER_MANAGER, SCHEDULER, api_server, component, find
from tests.conformance.serve.server import Cluster, served
from tests.conformance.serve.test_etcd import served as served_etcd
from tests.sampling import sample
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"
REPLICAS = 2
READY = {"type": "Ready", "status": "True"}


def deploy(cluster: Cluster, client: HTTPSConnection, work: Callable[[], None] = lambda: None) -> None:
    """Create a Deployment of a few pods, roll out another image, and delete it. Call `work` meanwhile."""

    def until(condition: Callable[[], bool]) -> None:
        def work_and_check() -> bool:
            work()
            return condition()

        wait_until(work_and_check, every_s=0.2)

    def is_available() -> bool:
        _, found = cluster.send(client, "GET", f"{DEPLOYMENTS}/web")
        status = found["status"]
        is_seen = status.get("observedGeneration") == found["metadata"]["generation"]
        return is_seen and status.get("replicas") == status.get("updatedReplicas") == status.get("availableReplicas") == REPLICAS

    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "nginx", "image": "nginx"}]}}
    web = {"metadata": {"name": "web"}, "spec": {"replicas": REPLICAS, "selector": {"matchLabels": labels}, "template": template}}
    until(lambda: cluster.send(client, "GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] == 200)
    assert cluster.send(client, "POST", DEPLOYMENTS, web)[0] == 201
    until(is_available)
    image = {"spec": {"template": {"spec": {"containers": [{"name": "nginx", "image": "nginx:2"}]}}}}
    assert cluster.send(client, "PATCH", f"{DEPLOYMENTS}/web", image, "application/strategic-merge-patch+json")[0] == 200
    until(is_available)
    assert cluster.send(client, "DELETE", f"{DEPLOYMENTS}/web")[0] == 200
    until(lambda: not cluster.send(client, "GET", PODS)[1]["items"])


@pytest.mark.parametrize(
    "programs",
    sample([(SCHEDULER,), (CONTROLLER_MANAGER,), (SCHEDULER, CONTROLLER_MANAGER)], [(SCHEDULER, CONTROLLER_MANAGER)]),
    ids="+".join,
)
@pytest.mark.parametrize("options", [pytest.param((), marks=pytest.mark.slow), ("--masters", "3")], ids=["alone", "masters"])
def test_components_on_the_reference_api_server(options: tuple[str, ...], programs: tuple[str, ...], tmp_path: Path) -> None:
    for program in programs:
        find(program)
    run = str(tmp_path / "run")
    without = [option for program in programs for option in ("--without", program)]
    with served(tmp_path, "--out", run, *options, *without) as server, server.client() as client, ExitStack() as stack:
        for program in programs:
            stack.enter_context(component(program, tmp_path, server.kubeconfig))
        deploy(server, client)
    assert check_file(run, None, Limits()).verdict is Verdict.HOLDS
    assert not options or replay(run, Limits()).verdict is Verdict.HOLDS


def test_an_api_server_on_the_reference_store(tmp_path: Path) -> None:
    programs, run = (SCHEDULER, CONTROLLER_MANAGER), str(tmp_path / "run")
    for program in (API_SERVER, *programs):
        find(program)
    with ExitStack() as stack:
        url, _ = stack.enter_context(served_etcd("--out", run))
        cluster = Cluster(stack.enter_context(api_server(tmp_path, url)))
        client = stack.enter_context(cluster.client())
        until_ready(cluster, client)
        for program in programs:
            stack.enter_context(component(program, tmp_path, cluster.kubeconfig))
        nodes = Nodes(cluster, client)
        deploy(cluster, client, nodes.work)
    assert check_file(run, None, Limits()).verdict is Verdict.HOLDS


def until_ready(cluster: Cluster, client: HTTPSConnection) -> None:
    """Wait for an API server that starts."""

    def is_ready() -> bool:
        try:
            client.request("GET", "/readyz", headers=cluster.headers)
            return client.getresponse().read() == b"ok"
        except OSError:
            client.close()
            return False

    wait_until(is_ready, every_s=0.2)


class Nodes:
    """Three nodes, whose pods run as soon as they are bound, and end when they are deleted."""

    def __init__(self, cluster: Cluster, client: HTTPSConnection) -> None:
        self._cluster, self._client = cluster, client
        resources = {"cpu": "8", "memory": "16Gi", "pods": "110"}
        status = {"capacity": resources, "allocatable": resources, "conditions": [READY]}
        for number in range(3):
            self._send("POST", "/api/v1/nodes", {"metadata": {"name": f"node-{number}"}})
            self._send("PATCH", f"/api/v1/nodes/node-{number}/status", {"status": status})

    def work(self) -> None:
        """Run and end pods."""
        for pod in self._send("GET", PODS)["items"]:
            path = f"{PODS}/{pod['metadata']['name']}"
            if "deletionTimestamp" in pod["metadata"]:
                self._send("DELETE", f"{path}?gracePeriodSeconds=0")
            elif pod["spec"].get("nodeName") and pod["status"]["phase"] == "Pending":
                self._send("PATCH", f"{path}/status", {"status": {"phase": "Running", "conditions": [READY]}})

    def _send(self, method: str, path: str, body: Any = None) -> Any:
        code, answer = self._cluster.send(
            self._client,
            method,
            path,
            body,
            "application/strategic-merge-patch+json" if method == "PATCH" else "application/json",
        )
        assert code < 300, answer
        return answer
