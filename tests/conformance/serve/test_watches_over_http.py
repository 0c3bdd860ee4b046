"""Watches and late answers, as an ASGI server passes them on."""

import asyncio
import json
import ssl
from itertools import chain
from pathlib import Path
from typing import Any

import pytest
import websocket

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.serve import handler
from kubeproof.conformance.serve.application import Application
from kubeproof.impl.apiserver import watch
from tests.conformance.serve.cluster import Cluster
from tests.conformance.serve.server import served
from tests.timing import TIMEOUT_S, run_in_virtual_time

MAPS = "/api/v1/namespaces/default/configmaps"


class Server:
    """Takes requests as an ASGI server does."""

    def __init__(self) -> None:
        self.cluster = Cluster(nodes=0)
        self.application = Application(self.cluster.handler, "token")

    async def send(self, method: str, url: str, body: Any = None, *, leaves: bool = False) -> tuple[int, list[Any]]:
        """The status, and the JSON values of the answer's lines. A client that leaves does not wait for the answer."""
        path, _, query = url.partition("?")
        headers = [(b"authorization", b"Bearer token"), (b"content-type", b"application/json")]
        sent: list[dict[str, Any]] = []
        scope = {"method": method, "raw_path": path.encode(), "query_string": query.encode(), "headers": headers}
        messages = iter([{"type": "http.request", "body": b"" if body is None else json.dumps(body).encode()}])
        if leaves:
            messages = chain(messages, [{"type": "http.disconnect"}])

        async def receive() -> dict[str, Any]:
            return next(messages, None) or await asyncio.Future()

        async def send(message: Any) -> None:
            sent.append(message)

        await self.application(scope, receive, send)
        return sent[0]["status"], [json.loads(line) for each in sent[1:] for line in each.get("body", b"").splitlines()]


def test_a_watch_has_events_as_they_happen_and_a_bookmark_before_its_end(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(watch, "BOOKMARK_BEFORE_END_S", 0.5)
    server = Server()

    async def run() -> tuple[int, list[Any]]:
        query = f"{MAPS}?watch=1&timeoutSeconds=1&allowWatchBookmarks=true&fieldSelector=metadata.name%3Da"
        opened = asyncio.ensure_future(server.send("GET", query))
        for name in "ab":
            await asyncio.sleep(0)
            assert (await server.send("POST", MAPS, {"metadata": {"name": name}}))[0] == 201
        return await opened

    code, events = run_in_virtual_time(run())
    assert (code, [event["type"] for event in events]) == (200, ["ADDED", "BOOKMARK"])
    versions = [int(event["object"]["metadata"]["resourceVersion"]) for event in events]
    assert versions[1] == versions[0] + 1, "the bookmark covers what the watch does not show"
    path = tmp_path / "run"
    path.write_bytes(server.cluster.run.getvalue())
    assert check_file(str(path), None, Limits()).verdict is Verdict.HOLDS


def test_a_watch_over_a_websocket_has_a_message_for_each_event(tmp_path: Path) -> None:
    with served(tmp_path, "--api-only") as server, server.client() as client:

        def connect(query: str) -> websocket.WebSocket:
            url = f"wss://{client.host}:{client.port}{MAPS}?watch=1&labelSelector=a&{query}"
            options = {"context": ssl.create_default_context(cadata=server.certificate)}
            return websocket.create_connection(url, TIMEOUT_S, header=server.headers, sslopt=options, http_no_proxy=["*"])

        socket = connect("")
        for size in (1, 70_000):
            value = {"metadata": {"name": f"a{size}", "labels": {"a": ""}}, "data": {"a": "x" * size}}
            assert server.send(client, "POST", MAPS, value)[0] == 201
            kind, message = socket.recv_data()
            assert (kind, json.loads(message)["object"]["data"]) == (websocket.ABNF.OPCODE_TEXT, value["data"])
        socket.ping("there?")
        assert socket.recv_data(control_frame=True) == (websocket.ABNF.OPCODE_PONG, b"there?")
        socket.send_close()
        assert socket.recv_frame().opcode == websocket.ABNF.OPCODE_CLOSE
        socket.shutdown()

        socket = connect("timeoutSeconds=1&fieldSelector=metadata.name%3Db")
        assert socket.recv_frame().opcode == websocket.ABNF.OPCODE_CLOSE
        socket.shutdown()
        with pytest.raises(websocket.WebSocketBadStatusException, match="400"):
            connect("fieldSelector=a%3Db")


def test_a_watch_ends_when_its_client_leaves() -> None:
    run_in_virtual_time(asyncio.wait_for(Server().send("GET", f"{MAPS}?watch=1", leaves=True), timeout=10))


def test_a_list_waits_for_a_version_that_is_about_to_come(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(handler, "LATE_S", 0.2)

    async def run() -> list[tuple[int, list[Any]]]:
        server = Server()
        created = (await server.send("POST", MAPS, {"metadata": {"name": "a"}}))[1][0]
        version = int(created["metadata"]["resourceVersion"])
        early = [asyncio.ensure_future(server.send("GET", f"{MAPS}?resourceVersion={version + n}")) for n in (1, 2)]
        await asyncio.sleep(0)
        await server.send("POST", MAPS, {"metadata": {"name": "b"}})
        return [await each for each in early]

    (code, (there,)), (late, (status,)) = run_in_virtual_time(run())
    assert (code, [item["metadata"]["name"] for item in there["items"]][:2]) == (200, ["a", "b"])
    assert (late, status["reason"], status["details"]["retryAfterSeconds"]) == (504, "Timeout", 1)
