"""The silent server of HTTP/2 observes a client's pings."""

import asyncio
from types import SimpleNamespace

import pytest

from kubeproof.conformance.conform.elector.pings import SilentServer
from kubeproof.conformance.systems.election.trace.events import Pings
from tests.timing import run_in_virtual_time

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SETTINGS = bytes.fromhex("000006 04 00 00000000 000400100000")
PING = bytes.fromhex("000008 06 00 00000000 0606060606060606")
PING_RESPONSE = bytes.fromhex("000008 06 01 00000000 0606060606060606")


def observe(protocol, frames, closes_s):
    async def talk():
        loop = asyncio.get_running_loop()
        reader = asyncio.StreamReader()
        reader.feed_data(PREFACE + SETTINGS)
        for time_s, frame in frames:
            loop.call_at(time_s, reader.feed_data, frame)
        loop.call_at(closes_s, reader.feed_eof)
        tls = SimpleNamespace(selected_alpn_protocol=lambda: protocol)
        writer = SimpleNamespace(get_extra_info=lambda _: tls, write=sent.append, transport=SimpleNamespace(abort=lambda: None))
        server = SilentServer()
        await server.serve(reader, writer)
        return server.pings

    sent = []
    return run_in_virtual_time(talk()), b"".join(sent)


def test_it_notes_the_first_ping_and_the_close():
    pings, sent = observe("h2", [(30, PING), (40, PING)], 45)
    assert pings == Pings(30_000, 45_000)
    assert sent == bytes.fromhex("000000 04 00 00000000 000000 04 01 00000000")


@pytest.mark.parametrize(("protocol", "frames"), [("h2", []), ("h2", [(1, PING_RESPONSE)]), (None, [(1, PING)])])
def test_a_client_without_pings_has_none(protocol, frames):
    assert observe(protocol, frames, 45)[0] is None
