"""Passes etcd's gRPC calls on to one member, through a switch. A message that the switch leaves alone passes byte for byte."""

import argparse
import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, get_args

import grpc

from benchmarks.replicated_bugs.journal import JOURNAL
from benchmarks.replicated_bugs.member import Member, read_header
from benchmarks.replicated_bugs.switches import SWITCHES, Call, Switch
from kubeproof.impl.etcd.protobuf import decode, decode_alternative, encode, encode_alternative
from kubeproof.impl.etcd.requests import StatusRequest, StatusResponse
from kubeproof.impl.store import requests as store

TYPES: Mapping[str, tuple[Any, Any]] = {
    "Range": (store.RangeRequest, store.RangeResponse),
    "Put": (store.PutRequest, store.PutResponse),
    "DeleteRange": (store.DeleteRangeRequest, store.DeleteRangeResponse),
    "Txn": (store.TxnRequest, store.TxnResponse),
    "Compact": (store.CompactionRequest, store.CompactionResponse),
    "LeaseGrant": (store.LeaseGrantRequest, store.LeaseGrantResponse),
    "LeaseRevoke": (store.LeaseRevokeRequest, store.LeaseRevokeResponse),
    "LeaseTimeToLive": (store.LeaseTimeToLiveRequest, store.LeaseTimeToLiveResponse),
    "Status": (StatusRequest, StatusResponse),
}
"""The unary methods that a switch sees."""

OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    ("grpc.enable_http_proxy", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 100),
    ("grpc.http2.max_ping_strikes", 0),
    ("grpc.so_reuseport", 0),
)


class Front:
    """A generic handler of gRPC. It notes `changed` for each message that its switch has changed or dropped."""

    def __init__(self, member: Member, switch: Switch) -> None:
        self._member = member
        self._switch = switch

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        if details.method.endswith(("/Watch", "/LeaseKeepAlive")):
            return grpc.stream_stream_rpc_method_handler(partial(self._pass_stream, details.method))
        return grpc.unary_unary_rpc_method_handler(partial(self._pass_request, details.method))

    async def _pass_request(self, method: str, data: bytes, context: grpc.aio.ServicerContext) -> Any:
        ask = partial(self._member.channel.unary_unary(method), metadata=context.invocation_metadata())
        try:
            if (types := TYPES.get(method.rpartition("/")[2])) is None:
                return await ask(data)
            call = Call()
            request = decode(types[0], data)
            changed = await self._switch.change_request(request, call)
            answer = await ask(data if changed == request else encode(changed))
            response = decode(types[1], answer)
            self._note_write(changed, response)
            return await self._change_response(response, answer, call)
        except grpc.aio.AioRpcError as error:
            await context.abort(error.code(), error.details())

    async def _pass_stream(self, method: str, requests: AsyncIterator[bytes], context: grpc.aio.ServicerContext) -> None:
        stream = self._member.channel.stream_stream(method)(metadata=context.invocation_metadata())
        is_watch = method.endswith("/Watch")

        async def pass_requests() -> None:
            with suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):  # The loop below reports the end of the stream.
                async for data in requests:
                    await stream.write(await self._change_watch_request(data, call) if is_watch else data)
                await stream.done_writing()

        call = Call()
        passing = asyncio.ensure_future(pass_requests())
        try:
            async for data in stream:
                answer = await self._change_response(decode(store.WatchResponse, data), data, call) if is_watch else data
                if answer is not None:
                    await context.write(answer)
        except grpc.aio.AioRpcError as error:
            await context.abort(error.code(), error.details())
        finally:
            passing.cancel()
            stream.cancel()

    async def _change_watch_request(self, data: bytes, call: Call) -> bytes:
        request = decode_alternative(get_args(store.WatchRequest), data)
        changed = await self._switch.change_request(request, call)
        return data if changed == request else encode_alternative(changed)

    async def _change_response(self, response: Any, data: bytes, call: Call) -> bytes | None:
        self._member.see_revision(response.header.revision if response.header else 0)
        changed = await self._switch.change_response(response, call)
        if changed == response:
            return data
        self._member.note("changed")
        if changed is None:
            return None
        return encode(changed._replace(header=read_header(data)._replace(revision=changed.header.revision)))

    def _note_write(self, request: Any, response: Any) -> None:
        """Note each put without a condition, on which a trigger depends."""
        for part in getattr(response, "responses", (response,)):
            if isinstance(part, store.PutResponse) and not getattr(request, "compare", ()):
                self._member.note("put", response.header.revision)


async def serve(arguments: argparse.Namespace) -> None:
    """Listen once the member serves. The member's files and the journal are in the current folder."""
    channel = grpc.aio.insecure_channel(f"127.0.0.1:{arguments.member_port}", OPTIONS)
    with Path(JOURNAL).open("ab", buffering=0) as journal:
        member = Member(arguments.number, channel, Path(), journal, loses_power=arguments.loses_power)
        await member.poll()
        switch = SWITCHES[arguments.bug](member)
        await switch.start()
        server = grpc.aio.server(handlers=[Front(member, switch)], options=OPTIONS)
        server.add_insecure_port(f"127.0.0.1:{arguments.port}")
        await server.start()
        await member.follow()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bug", choices=SWITCHES)
    for name in ("number", "port", "member_port"):
        parser.add_argument(name, type=int)
    parser.add_argument("--loses-power", action="store_true", help="a kill also loses the data that was not synced")
    asyncio.run(serve(parser.parse_args()))
