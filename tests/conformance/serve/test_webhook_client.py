"""The client of webhooks. Its resolver and its connector are replaced: it never connects to anything but the mock."""

import asyncio
from base64 import b64encode
from datetime import UTC, datetime

import pytest

pytest.importorskip("httptools")
pytest.importorskip("cryptography")

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import generate_certificate
from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.webhook_client import RESPONSE_MAX, WebhookClient
from kubeproof.impl.apiserver.webhook_calls import Call
from tests.conformance.serve.mock_webhook import mock_webhook

FAR = "192.0.2.1"
NAMES = {"localhost": ["127.0.0.1"], "far.example": [FAR], "both.example": [FAR, "127.0.0.1"], "near.example": ["127.0.0.1"]}
OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"


@pytest.fixture(scope="module")
def mock(tmp_path_factory):
    with mock_webhook(tmp_path_factory.mktemp("webhook")) as mock:
        mock.responses["ok"] = lambda _: OK
        yield mock


def called(mock, url, services=(), networks=(), seconds=30, **fields):
    """The result of a call, and the addresses to which the client has wanted to connect."""
    addresses = []

    async def resolve(host):
        return NAMES.get(host, [host])

    async def connect(address, port, **tls):
        addresses.append(address)
        if (address, port) != ("127.0.0.1", mock.port):
            raise ConnectionRefusedError
        return await asyncio.open_connection("127.0.0.1", mock.port, **tls)

    async def result():
        client = WebhookClient(Destinations.parse(services, networks), resolve, connect)
        call = Call("a.b.c", url.replace("PORT", str(mock.port)), {"request": {}}, 30, mock.ca_bundle)._replace(**fields)
        return await client.call_all([call], asyncio.get_running_loop().time() + seconds)

    return asyncio.run(result())[0], addresses


def redirect(url):
    return lambda _: f"HTTP/1.1 307 X\r\nLocation: {url}\r\nContent-Length: 0\r\n\r\n".encode()


@pytest.mark.parametrize("host", [FAR, "far.example", f"[::ffff:{FAR}]", "[2001:db8::1]", "0.0.0.0"])
def test_only_loopback_is_called(mock, host):
    mock.responses["away"] = redirect(f"https://{host}/ok")
    for (result, addresses), expected in (
        (called(mock, f"https://{host}/ok"), []),
        (called(mock, "https://b.a.svc/ok", [f"a/b=https://{host}"], service="a/b"), []),
        (called(mock, "https://localhost:PORT/away"), ["127.0.0.1"]),
    ):
        assert (result.outcome, addresses) == ("failed", expected)
        assert "--webhook-network" in result.text


def test_a_flag_allows_a_network_and_no_other(mock):
    assert called(mock, "https://both.example/ok")[1] == ["127.0.0.1"]
    assert called(mock, "https://far.example/ok", networks=["192.0.2.0/24"])[1] == [FAR]
    assert called(mock, "https://far.example/ok", networks=["198.51.100.0/24"])[1] == []


def test_certificates_are_verified(mock):
    other = b64encode(generate_certificate("127.0.0.1", datetime.now(UTC)).certificate).decode()
    assert called(mock, "https://localhost:PORT/ok")[0] == ("responded", "{}", 200)
    assert "failed to verify" in called(mock, "https://near.example:PORT/ok")[0].text
    assert "failed to verify" in called(mock, "https://localhost:PORT/ok", ca_bundle=other)[0].text
    assert "unable to load" in called(mock, "https://localhost:PORT/ok", ca_bundle="AAAA")[0].text
    services = [f"a/b=https://localhost:{mock.port}"]
    for bundle, outcome in ((mock.ca_bundle, "responded"), ("", "responded"), (other, "failed")):
        assert called(mock, "https://b.a.svc:443/ok", services, service="a/b", ca_bundle=bundle)[0].outcome == outcome


def test_a_service_without_a_url_is_skipped_if_it_exists(mock):
    assert called(mock, "https://b.a.svc/", service="a/b")[0].outcome == "skipped"
    assert called(mock, "https://b.a.svc/", service="a/b", is_service_missing=True) == (
        ("failed", 'service "b" not found', 0),
        [],
    )


@pytest.mark.parametrize(
    ("response", "text"),
    [
        (lambda _: b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n", "{}"),
        (lambda _: b"HTTP/1.1 100 Continue\r\n\r\n" + OK, "{}"),
        (redirect("/ok"), "{}"),
        (redirect("/odd"), "stopped after 10 redirects"),
        (redirect("http://localhost/ok"), "expected an https URL"),
        (lambda _: b"", "unexpected EOF"),
        (lambda _: OK[:-1], "unexpected EOF"),
        (lambda _: b"\0rubbish", "malformed HTTP response"),
        (lambda _: b"HTTP/1.0 200 OK\r\n\r\n" + b" " * RESPONSE_MAX, "has more than"),
    ],
)
def test_responses(mock, response, text):
    mock.responses["odd"] = response
    result, _ = called(mock, "https://localhost:PORT/odd")
    assert text in result.text
    assert (result.outcome == "responded") == (text == "{}")


def test_nothing_is_called_for_a_request_without_time_left(mock):
    result, addresses = called(mock, "https://localhost:PORT/ok", seconds=0)
    assert (result.outcome, addresses) == ("late", [])


@pytest.mark.parametrize(
    "text", ["a=https://h", "a/b", "a/b=h:1", "a/b=ftp://h", "a/b=https://h:x", "a/b=https://u@h", "A/b=http://h"]
)
def test_bad_options(text):
    with pytest.raises(InvalidInput, match="expected NAMESPACE/NAME="):
        Destinations.parse([text])
    with pytest.raises(InvalidInput, match="expected an address"):
        Destinations.parse(networks=[text])


def test_a_kept_connection_serves_further_calls_and_is_replaced_when_the_webhook_closes_it() -> None:
    connections = []

    async def respond_twice(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connections.append(writer)
        for _ in range(2):
            await reader.readuntil(b"{}")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
        writer.close()

    async def call_four_times() -> list[int]:
        async with await asyncio.start_server(respond_twice, "127.0.0.1", 0) as server:
            url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
            client = WebhookClient(Destinations({"a/b": url}, keeps_connections=True))
            call = Call("hook", "https://b.a.svc/", {}, 30, service="a/b")
            end = asyncio.get_running_loop().time() + 60
            codes = [(await client.call_all([call], end))[0].code for _ in range(4)]
            for (streams,) in client._idle.values():
                streams[1].close()
            return codes

    assert asyncio.run(call_four_times()) == [200] * 4
    assert len(connections) == 2
