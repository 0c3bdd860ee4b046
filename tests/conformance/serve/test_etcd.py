"""`kubeproof serve --etcd` with clients over gRPC, and with etcdctl where it is installed."""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from threading import Event
from typing import Any

import pytest
from click.testing import CliRunner

from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.etcd.protobuf import decode, encode, encode_alternative
from kubeproof.impl.etcd.requests import StatusRequest, StatusResponse
from kubeproof.impl.store.records import EventType
from kubeproof.impl.store.requests import (
    CompactionRequest,
    CompactionResponse,
    Compare,
    CompareTarget,
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseGrantRequest,
    LeaseGrantResponse,
    LeaseKeepAliveRequest,
    LeaseKeepAliveResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchCreateRequest,
    WatchProgressRequest,
    WatchResponse,
)
from tests.conformance.serve.server import PROGRAM
from tests.timing import TIMEOUT_S, wait_until

grpc = pytest.importorskip("grpc")
ETCDCTL = shutil.which("etcdctl")
ALL = b"\x00"


class Client:
    """Sends messages, and returns the answers."""

    def __init__(self, channel: Any) -> None:
        self._channel = channel

    def send(self, method: str, request: Any, response: Any) -> Any:
        """Send a request over a method like KV/Put."""
        return self._channel.unary_unary(f"/etcdserverpb.{method}", encode, lambda data: decode(response, data))(
            request, timeout=TIMEOUT_S
        )

    def stream(self, method: str, write: Any, requests: Iterator[Any], response: Any) -> Any:
        """Open a stream."""
        return self._channel.stream_stream(f"/etcdserverpb.{method}", write, lambda data: decode(response, data))(
            requests, timeout=TIMEOUT_S
        )

    def error(self, method: str, request: Any) -> tuple[str, str]:
        """Code and text of the error with which a request ends."""
        with pytest.raises(grpc.RpcError) as caught:
            self.send(method, request, PutResponse)
        return caught.value.code().name, caught.value.details()


@contextmanager
def served(*options: str) -> Iterator[tuple[str, Client]]:
    """Run a store until the block ends. It must end without an error."""
    with subprocess.Popen(
        [PROGRAM, "serve", "--etcd", *options], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        try:
            assert process.stdout
            url = process.stdout.readline().partition(" is ready")[0]
            with grpc.insecure_channel(url.removeprefix("http://")) as channel:
                yield url, Client(channel)
        finally:
            process.terminate()
            _, errors = process.communicate(timeout=TIMEOUT_S)
        assert (process.returncode, errors) == (0, "")


def test_keys_watches_leases_and_status(tmp_path: Path) -> None:
    run = tmp_path / "run"
    with served("--out", str(run)) as (_, client):
        assert client.send("KV/Put", PutRequest(b"a", b"1"), PutResponse).header.revision == 2
        requests = iter([WatchCreateRequest(b"a", start_revision=2, prev_kv=True), WatchProgressRequest()])
        watch = client.stream("Watch/Watch", encode_alternative, _then_wait(requests), WatchResponse)
        assert next(watch).created
        assert [event.kv.value for event in next(watch).events] == [b"1"]
        progress = next(watch)
        assert (progress.watch_id, progress.events, progress.header.revision) == (-1, (), 2)
        client.send("KV/Put", PutRequest(b"a", b"2"), PutResponse)
        (event,) = next(watch).events
        assert (event.type, event.kv.value, event.prev_kv.value) == (EventType.PUT, b"2", b"1")
        watch.cancel()

        lease = client.send("Lease/LeaseGrant", LeaseGrantRequest(60), LeaseGrantResponse)
        (renewed,) = client.stream(
            "Lease/LeaseKeepAlive", encode, iter([LeaseKeepAliveRequest(lease.id)]), LeaseKeepAliveResponse
        )
        assert renewed.ttl == 60
        status = client.send("Maintenance/Status", StatusRequest(), StatusResponse)
        assert (status.version, status.leader) == ("3.6.14", 1)

        client.send("KV/Compact", CompactionRequest(3), CompactionResponse)
        compacted = "etcdserver: mvcc: required revision has been compacted"
        assert client.error("KV/Range", RangeRequest(b"a", revision=2)) == ("OUT_OF_RANGE", compacted)
        assert client.error("Auth/AuthEnable", StatusRequest())[0] == "UNIMPLEMENTED"

    events = [json.loads(line) for line in run.read_text().splitlines()[1:]]
    assert [event["args"]["op"] for event in events if event["action"] == "invoke"] == [
        "Put", "Put", "LeaseGrant", "LeaseKeepAlive", "Compact", "Range",
    ]  # fmt: skip
    assert [event["args"]["resp"].get("events") for event in events if event["action"] == "watch_response"][1][0]["kv"][
        "value"
    ] == "1"


def _then_wait(requests: Iterator[Any]) -> Iterator[Any]:
    """Send requests, and keep the stream open: it is canceled in the end."""
    yield from requests
    Event().wait(TIMEOUT_S)


@pytest.mark.parametrize(
    ("bugs", "keys", "verdict"), [((), [b"a"], "holds"), (("--bug", "tombstone_compacted"), [b"b"], "violated")]
)
def test_clients_see_a_bug_of_the_store(bugs: tuple[str, ...], keys: list[bytes], verdict: str, tmp_path: Path) -> None:
    """etcd#18089: a watch from the revision of a deletion misses it after a compaction there."""
    run = str(tmp_path / "run")
    with served(*bugs, "--out", run) as (_, client):
        client.send("KV/Put", PutRequest(b"a"), PutResponse)
        client.send("KV/DeleteRange", DeleteRangeRequest(b"a"), DeleteRangeResponse)
        client.send("KV/Compact", CompactionRequest(3, physical=True), CompactionResponse)
        requests = iter([WatchCreateRequest(ALL, ALL, start_revision=3)])
        watch = client.stream("Watch/Watch", encode_alternative, _then_wait(requests), WatchResponse)
        assert next(watch).created
        client.send("KV/Put", PutRequest(b"b"), PutResponse)
        assert [event.kv.key for event in next(watch).events] == keys
        watch.cancel()
    assert check_file(run, None, Limits()).verdict.value == verdict


def test_a_lease_that_expires_is_no_violation(tmp_path: Path) -> None:
    run = str(tmp_path / "run")
    with served("--out", run) as (_, client):
        lease = client.send("Lease/LeaseGrant", LeaseGrantRequest(2), LeaseGrantResponse).id
        create = TxnRequest((Compare(target=CompareTarget.MOD, key=b"a"),), (PutRequest(b"a", lease=lease),))
        assert client.send("KV/Txn", create, TxnResponse).succeeded
        wait_until(lambda: not client.send("KV/Range", RangeRequest(b"a"), RangeResponse).kvs)
        client.send("KV/Put", PutRequest(b"a"), PutResponse)
    assert check_file(run, None, Limits()).verdict.value == "holds"


def test_a_panic_ends_the_store() -> None:
    """etcd#13554."""
    command = [PROGRAM, "serve", "--etcd", "--bug", "unknown_sort_target_accepted"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert process.stdout
        url = process.stdout.readline().partition(" is ready")[0]
        with grpc.insecure_channel(url.removeprefix("http://")) as channel:
            request = RangeRequest(b"a", ALL, sort_order=1, sort_target=9)
            Client(channel).send("KV/Put", PutRequest(b"a"), PutResponse)
            assert Client(channel).error("KV/Range", request)[0] in ("UNAVAILABLE", "CANCELLED")
        _, errors = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 1
    assert errors.startswith("kubeproof serve: the store has panicked: ")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--etcd", "--bug", "tombstone_compacte"), "did you mean tombstone_compacted"),
        (("--etcd", "--nodes", "3"), "--nodes has no meaning with --etcd"),
        (("--bug", "tombstone_compacted"), "--bug needs --masters or --etcd"),
    ],
)
def test_wrong_options(options: tuple[str, ...], message: str) -> None:
    result = CliRunner().invoke(cli, ["serve", *options])
    assert result.exit_code != 0
    assert message in f"{result.output}{result.exception}"


@pytest.mark.long
@pytest.mark.skipif(ETCDCTL is None, reason="no etcdctl is installed: install Debian's etcd-client")
def test_etcdctl() -> None:
    with served() as (url, _):

        def etcdctl(*arguments: str, text: str = "") -> str:
            environment = {**os.environ, "ETCDCTL_API": "3"}
            command = [str(ETCDCTL), "--endpoints", url, *arguments]
            return subprocess.run(
                command, input=text, capture_output=True, text=True, timeout=TIMEOUT_S, check=True, env=environment
            ).stdout

        assert etcdctl("put", "a", "1") == "OK\n"
        assert etcdctl("txn", text='value("a") = "1"\n\ndel a\n\n\n').split() == ["SUCCESS", "1"]
        assert etcdctl("get", "a", "--rev", "2") == "a\n1\n"
        assert "3.6.14" in etcdctl("endpoint", "status")


def test_members_of_a_cluster(tmp_path: Path) -> None:
    """What is written at one member is read and watched at another."""
    run = tmp_path / "run"
    command = [PROGRAM, "serve", "--etcd", "--masters", "3", "--out", run]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert process.stdout
        urls = process.stdout.readline().partition(" are ready")[0].split()
        with ExitStack() as stack:
            channels = [stack.enter_context(grpc.insecure_channel(url.removeprefix("http://"))) for url in urls]
            first, second, third = map(Client, channels)
            requests = iter([WatchCreateRequest(b"a")])
            watch = third.stream("Watch/Watch", encode_alternative, _then_wait(requests), WatchResponse)
            assert next(watch).created
            revision = first.send("KV/Put", PutRequest(b"a", b"1"), PutResponse).header.revision
            assert second.send("KV/Range", RangeRequest(b"a"), RangeResponse).kvs[0].mod_revision == revision
            assert [event.kv.value for event in next(watch).events] == [b"1"]
            leaders = {each.send("Maintenance/Status", StatusRequest(), StatusResponse).leader for each in (first, second, third)}
            assert len(leaders) == 1
            watch.cancel()
        process.terminate()
        _, errors = process.communicate(timeout=TIMEOUT_S)
    assert (process.returncode, errors) == (0, "")
    assert check_file(str(run), None, Limits()).verdict.value == "holds"
