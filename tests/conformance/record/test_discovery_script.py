"""The shipped script about discovery: what it compares, what it keeps out of a trace, and how it waits for a slow server."""

import gzip
import json

import pytest

import kubeproof
from kubeproof.conformance.conform.responses import SHIPPED
from kubeproof.conformance.record.kubernetes import runner
from kubeproof.conformance.record.kubernetes.client import Client, HttpResponse
from kubeproof.conformance.record.kubernetes.record import record
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.discovery import normalize_entries
from kubeproof.impl.release import SUPPORTED
from tests.conformance.serve.server import served
from tests.timing import TIMEOUT_S

SCRIPT = SHIPPED / "discovery-kinds-1.ndjson.gz"
GROUP = "discovery-kinds-1.example.com"


def read_lines():
    return [*map(json.loads, gzip.decompress(SCRIPT.read_bytes()).splitlines())]


def check(tmp_path, lines):
    (tmp_path / "trace").write_text("\n".join(map(json.dumps, lines)))
    return kubeproof.check(tmp_path / "trace").verdict


@pytest.mark.parametrize("release", SUPPORTED)
def test_the_documents_are_the_same_in_each_release(tmp_path, release):
    header, *lines = read_lines()
    assert check(tmp_path, [header | {"kubernetes": f"v{release}.0"}, *lines]) == "holds"


@pytest.mark.parametrize(
    ("version", "code", "answer", "verdict"),
    [
        ("v1", 200, {"kind": "List", "apiVersion": "v1", "items": []}, "violated"),
        ("v1", 404, "404 page not found\n", "violated"),
        ("v2", 200, {"kind": "APIResourceList", "groupVersion": f"{GROUP}/v2", "resources": []}, "violated"),
        ("v2", 404, {"kind": "Status", "reason": "NotFound", "code": 404}, "holds"),
    ],
)
def test_exactly_the_served_versions_have_a_document(tmp_path, version, code, answer, verdict):
    lines = read_lines()
    next(line for line in lines if line.get("path") == f"/apis/{GROUP}/{version}").update(code=code, answer=answer)
    assert check(tmp_path, lines) == verdict


def test_no_group_of_a_user_is_kept_even_if_its_server_is_down():
    own = {"metadata": {"name": GROUP}, "versions": []}
    stale = {"metadata": {"name": "shop.example.org"}, "versions": [{"version": "v1", "freshness": "Stale"}]}
    assert normalize_entries({"items": [stale, own, "shop.example.org"]}, [GROUP]) == {"items": [own]}
    assert normalize_entries({"groups": [{"name": "shop.example.org"}]}, [GROUP]) == {"groups": []}


def test_the_address_of_the_server_is_masked():
    def describe(address):
        return {"groups": [{"name": GROUP, "serverAddressByClientCIDRs": [{"serverAddress": address}]}]}

    assert normalize_entries(describe("192.0.2.1:6443"), [GROUP]) == describe("<address>")


def test_a_document_that_lags_is_read_again(tmp_path, monkeypatch):
    pytest.importorskip("uvicorn")
    pytest.importorskip("cryptography")
    send = Client.send
    lagging = []
    stale = []

    def lag(client, method, path, *arguments):
        if method != "GET":
            lagging[:] = [HttpResponse(503)] * 2
        elif lagging and ".example.com/" in path:
            stale.append(path)
            return lagging.pop()
        return send(client, method, path, *arguments)

    monkeypatch.setattr(Client, "send", lag)
    monkeypatch.setattr(runner, "DISCOVERY_S", TIMEOUT_S)
    for pause in ("CATCH_UP_S", "POLL_S"):
        monkeypatch.setattr(runner, pause, 0)
    monkeypatch.setattr("kubeproof.conformance.record.kubernetes.cleanup.CONTROLLER_S", 0)
    with served(tmp_path, "--api-only") as server:
        record(str(server.kubeconfig), str(SCRIPT), str(tmp_path / "answers.ndjson"))
    assert kubeproof.check(tmp_path / "answers.ndjson").verdict == "holds"
    assert len(stale) == 2 * sum(line.get("method", "GET") != "GET" for line in read_lines()), "the script was sent only once"
