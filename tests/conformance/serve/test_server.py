"""`kubeproof serve` over HTTPS."""

import http.client
import socket
import threading
from contextlib import suppress
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.serve.server import Server, served
from tests.timing import wait_until

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

MAPS = "/api/v1/namespaces/default/configmaps"


def create_until_killed(server: Server, created: list[str]) -> None:
    with server.client() as client, suppress(OSError, http.client.HTTPException):
        while True:
            name = f"m{len(created)}"
            code, _ = server.send(client, "POST", MAPS, {"metadata": {"name": name}})
            assert code == 201
            created.append(name)


def test_killed_server_keeps_what_it_has_answered(tmp_path: Path) -> None:
    data = ("--data", str(tmp_path / "data"), "--nodes", "1")
    created: list[str] = []
    with served(tmp_path, *data) as server:
        writer = threading.Thread(target=create_until_killed, args=(server, created))
        writer.start()
        wait_until(lambda: len(created) >= 20)
        server.process.kill()
        server.process.wait()
        writer.join()
    with served(tmp_path, *data) as server, server.client() as client:
        _, answer = server.send(client, "GET", MAPS)
        maps = {item["metadata"]["name"]: item["data"] for item in answer["items"] if "data" in item}
        assert maps == {"kube-root-ca.crt": {"ca.crt": server.certificate}}, "pods verify the new server"
        present = {item["metadata"]["name"] for item in answer["items"]} - {*maps}
        assert present >= {*created}
        assert len(present - {*created}) <= 1, "only the last request may have an unknown outcome"


def test_run_of_a_server(tmp_path: Path) -> None:
    """All that clients and components have done is in the Run, and `kubeproof check` judges it."""
    run = tmp_path / "run"
    with served(tmp_path, "--out", str(run)) as server, server.client() as client:
        labels = {"app": "web"}
        pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "nginx", "image": "nginx"}]}}
        spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": pod}
        path = "/apis/apps/v1/namespaces/default/deployments"
        assert server.send(client, "POST", path, {"metadata": {"name": "web"}, "spec": spec})[0] == 201
        wait_until(lambda: server.send(client, "GET", f"{path}/web")[1]["status"].get("availableReplicas") == 2)
    assert '"exact_definitions":true' in run.read_text().partition("\n")[0], "it must not pass for a Run of an earlier release"
    result = check_file(str(run), None, Limits())
    assert (result.verdict, result.message) == (Verdict.HOLDS, "")


def test_the_body_of_an_answer_does_not_wait_until_the_head_is_confirmed() -> None:
    from kubeproof.conformance.serve.https import listen

    with (
        listen("127.0.0.1", 0) as listener,
        socket.create_connection(listener.getsockname()),
        listener.accept()[0] as accepted,
    ):
        assert accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
