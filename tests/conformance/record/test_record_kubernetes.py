"""`kubeproof record kubernetes-answers` against the reference's own server."""

import json
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.kubernetes.numbering import Numbering
from kubeproof.conformance.record.kubernetes.record import EVERYDAY, record
from kubeproof.conformance.record.kubernetes.watches import PATHS
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.record.api_server import kubeconfig
from tests.conformance.serve.server import PROGRAM, Server, served
from tests.timing import TIMEOUT_S, wait_until

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

HEADER = {"format": "kubernetes-answers", "version": 1, "of": "api", "namespace": "story"}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with served(tmp_path_factory.mktemp("server"), "--api-only") as running:
        yield running


def namespaces(server: Server) -> list[str]:
    with server.client() as client:
        return [each["metadata"]["name"] for each in server.send(client, "GET", "/api/v1/namespaces")[1]["items"]]


def story(path: Path, *lines: dict[str, Any]) -> str:
    path.write_text("\n".join(json.dumps(line) for line in (HEADER, *({"i": i} | line for i, line in enumerate(lines)))))
    return str(path)


def test_the_reference_answers_as_the_reference(server: Server, tmp_path: Path) -> None:
    before, out = namespaces(server), tmp_path / "out"
    record(str(server.kubeconfig), EVERYDAY, str(out))
    assert namespaces(server) == before, "everything is deleted"
    assert check_file(str(out), None, Limits()).verdict is Verdict.HOLDS

    header, *lines = map(json.loads, out.read_text().splitlines())
    assert (header["kubernetes"], header["requests"]) == ("v1.36.3", len(lines))
    lines[-1]["answer"]["data"]["x"] = "another"
    damaged = tmp_path / "damaged"
    damaged.write_text("\n".join(map(json.dumps, [header, *lines])))
    result = check_file(str(damaged), None, Limits())
    assert (result.verdict, result.details["field"]) == (Verdict.VIOLATED, "answer.data.x")


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ({"restart": True}, "story:2: cannot be recorded: the server is restarted here"),
        ({"close": "none"}, "story:2: close: expected an open watch, got 'none'"),
        ({"method": "GET", "path": "/{{7:a}}"}, "story:2: cannot be recorded: {{7:a}}: the response to request 7 has no a"),
        ({}, "story:2: expected method or close"),
    ],
)
def test_stories_that_cannot_be_recorded(server: Server, tmp_path: Path, line: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput) as caught:
        record(str(server.kubeconfig), story(tmp_path / "story", line), str(tmp_path / "out"))
    assert problem in str(caught.value)


def test_numbers() -> None:
    """Equal things have equal numbers; what requests have asked for stays."""
    uid = "11111111-2222-3333-4444-555555555555"
    made = {"generateName": "p-", "name": "p-bcdfg", "uid": uid, "resourceVersion": "70"}
    answers = [
        {
            "kind": "Service",
            "metadata": made,
            "spec": {"clusterIP": "10.96.3.4", "ports": [{"nodePort": 30500}, {"nodePort": 30001}]},
        },
        {
            "kind": "ServiceList",
            "metadata": {"resourceVersion": "75"},
            "items": [{"metadata": {"name": "p-bcdfg", "resourceVersion": "80"}}],
        },
        {"kind": "Table", "rows": [{"cells": ["10.96.3.4", "80:30500/TCP"]}], "metadata": {"resourceVersion": "80"}},
    ]
    numbering = Numbering(answers, "nodePort: 30001")
    service, services, table = map(numbering.substitute, answers)
    assert service["metadata"] == {"generateName": "p-", "name": "p-<suffix 1>", "uid": "<uid 1>", "resourceVersion": "v1"}
    assert service["spec"] == {"clusterIP": "<ip 1>", "ports": [{"nodePort": "<port 1>"}, {"nodePort": 30001}]}
    assert services["metadata"] == {"resourceVersion": "v1+"}
    assert services["items"] == [{"metadata": {"name": "p-<suffix 1>", "resourceVersion": "v2"}}]
    assert (table["rows"], table["metadata"]) == ([{"cells": ["<ip 1>", "80:<port 1>/TCP"]}], {"resourceVersion": "v2+"})


def test_addresses_of_a_small_service_range_are_numbered() -> None:
    services = [{"clusterIP": f"10.0.0.{number}"} for number in (0, 1, 17, 170, 254)]
    numbered = Numbering(services, '"clusterIP": "10.0.0.170"').substitute(services)
    assert [service["clusterIP"] for service in numbered] == ["10.0.0.0", "10.0.0.1", "<ip 1>", "10.0.0.170", "<ip 2>"]


def test_watches_are_recorded_and_judged(server: Server, tmp_path: Path) -> None:
    out = tmp_path / "recorded"
    with subprocess.Popen(
        [PROGRAM, "record", "kubernetes", "--kubeconfig", server.kubeconfig, "--out", out], stdout=subprocess.PIPE, text=True
    ) as process:
        file = out / "watch-kubeproof.ndjson"
        wait_until(lambda: file.exists() and file.read_text().count('"WATCH"') == len(PATHS))
        service = {"metadata": {"name": "s"}, "spec": {"ports": [{"port": 80}]}}
        with server.client() as client:
            server.send(client, "POST", "/api/v1/namespaces/default/services", service)
            server.send(client, "DELETE", "/api/v1/namespaces/default/services/s")
            server.send(client, "POST", "/api/v1/namespaces/default/services", service)
        wait_until(lambda: '"ADDED"' in file.read_text().partition('"DELETED"')[2])
        process.send_signal(signal.SIGTERM)
        assert "lines from kubeproof" in process.communicate()[0]
    result = check_file(str(out), None, Limits())
    assert (result.verdict, result.details["properties"]["no_change_after_delete"]) == (Verdict.HOLDS, "holds")
    assert "watch_reliable" in result.details["not_judged"]  # nothing else shows what the only server should have shown


def test_a_server_that_does_not_answer(tmp_path: Path) -> None:
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))  # it does not listen
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        command = [PROGRAM, "record", "kubernetes-answers", "--kubeconfig", kubeconfig(tmp_path, a={"server": url})]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert (done.returncode, done.stdout) == (3, "")
    assert done.stderr == f"Error: {url}: no response to GET /version: Connection refused\n"
