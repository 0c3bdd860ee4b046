"""Processes of a real etcd are started, killed, paused and always removed; its client tells errors from no answer."""

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Thread

import pytest

from kubeproof.conformance.record.etcd.client import Client, Failed
from kubeproof.conformance.record.etcd.server import (
    Cluster,
    EtcdFailed,
    Member,
    find_free_ports,
    make_etcd_environment,
    read_etcd_version,
    run_etcd_cluster,
)
from kubeproof.impl.store.requests import RangeRequest
from tests.conformance.record.etcd import BINARY, IMPATIENT, needs_etcd

pytestmark = pytest.mark.xdist_group("processes")


PUT: tuple[str, dict[str, object]] = "Put", {"key": "a", "value": "1"}
GET: tuple[str, dict[str, object]] = "Range", {"key": "a"}


@contextmanager
def etcd() -> Iterator[Cluster]:
    assert BINARY is not None
    with run_etcd_cluster(BINARY, more=IMPATIENT) as cluster:
        yield cluster


def answered(member: Member, op: str, req: dict[str, object]) -> dict[str, object]:
    with member.connect() as client:
        line = client.ask(op, req)
    return dict(line["resp"])


# ---- processes


@pytest.mark.long
@needs_etcd
def test_what_was_acknowledged_is_there_after_a_kill_and_after_a_stop() -> None:
    with etcd() as cluster:
        [member] = cluster.members
        assert answered(member, *PUT)["header"] == {"revision": 2}
        for end in (member.kill, member.stop):
            end()
            assert not member.is_running
            member.start()
            member.wait_until_healthy()
            assert answered(member, *GET)["count"] == 1


@pytest.mark.long
@needs_etcd
def test_a_paused_member_answers_when_it_is_resumed() -> None:
    with etcd() as cluster:
        [member] = cluster.members
        member.pause()
        with member.connect(0.2) as client, pytest.raises(Failed):
            client.call(RangeRequest(b"a"))
        member.resume()
        assert answered(member, *PUT)["header"] == {"revision": 2}


@pytest.mark.long
@needs_etcd
def test_the_callers_options_are_not_passed_on(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With a configuration file a server ignores its command line."""
    data, config = tmp_path / "data", tmp_path / "etcd.yaml"
    urls = [f"http://127.0.0.1:{port}" for port in find_free_ports(2)]
    names = "listen-client-urls", "advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls"
    config.write_text(f"data-dir: {data}\ninitial-cluster: default={urls[1]}\n")
    with config.open("a") as file:
        file.writelines(f"{name}: {urls[place // 2]}\n" for place, name in enumerate(names))
    monkeypatch.setenv("ETCD_CONFIG_FILE", str(config))
    monkeypatch.setenv("ETCD_LOG_OUTPUTS", str(tmp_path / "log"))
    with etcd() as cluster:
        assert answered(cluster.members[0], *PUT)["header"] == {"revision": 2}
    assert list(tmp_path.iterdir()) == [config]


def test_one_variable_is_passed_on(monkeypatch: pytest.MonkeyPatch) -> None:
    options = "ETCD_CONFIG_FILE", "ETCD_DATA_DIR", "ETCDCTL_ENDPOINTS", "ETCDUTL_DATA_DIR"
    for name in (*options, "ETCD_UNSUPPORTED_ARCH", "OTHER"):
        monkeypatch.setenv(name, "x")
    assert make_etcd_environment().keys() == os.environ.keys() - set(options)


@pytest.mark.long
@needs_etcd
def test_nothing_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises(ZeroDivisionError), etcd() as cluster:
        fail_while_it_is_paused(cluster, tmp_path)
    [member] = cluster.members
    assert not member.is_running
    assert not list(tmp_path.iterdir())
    with pytest.raises(EtcdFailed):
        member.kill()


def fail_while_it_is_paused(cluster: Cluster, folder: Path) -> None:
    [member] = cluster.members
    assert list(folder.iterdir()) == [member.folder]
    member.pause()
    raise ZeroDivisionError


@pytest.mark.long
def test_what_does_not_start_is_told_with_its_last_words(tmp_path: Path) -> None:
    fake = tmp_path / "etcd"
    fake.write_text('#!/bin/sh\n[ "$1" = --version ] && echo "etcd Version: 3.6.0" && exit 0\necho "no more disk"\nexit 1\n')
    fake.chmod(0o755)
    with pytest.raises(EtcdFailed, match="no more disk"), run_etcd_cluster(str(fake)):
        pass
    fake.write_text("#!/bin/sh\necho hello\n")
    with pytest.raises(EtcdFailed, match="expected the version of etcd, got 'hello'"):
        read_etcd_version(str(fake))
    with pytest.raises(EtcdFailed, match="does not run"):
        read_etcd_version(str(tmp_path / "nothing"))


# ---- the client


@pytest.mark.long
@needs_etcd
def test_a_refusal_has_code_and_message() -> None:
    with etcd() as cluster, cluster.members[0].connect() as client:
        with pytest.raises(Failed, match="etcdserver: key is not provided") as refused:
            client.call(RangeRequest())
        assert refused.value.code == 3
        assert client.fetch_status().version == cluster.version


@pytest.mark.long
@needs_etcd
def test_a_stream_takes_requests_while_it_answers() -> None:
    with etcd() as cluster, cluster.members[0].connect() as client, client.watch() as stream:
        stream.send({"create_request": {"key": "a"}})
        assert (stream.receive(5) or {})["created"]
        assert stream.receive(0.05) is None
        large = "x" * 100_000
        client.ask("Put", {"key": "a", "value": large})
        [event] = (stream.receive(5) or {})["events"]
        assert event["kv"]["version"] == 1
        stream.send({"cancel_request": {"watch_id": 0}})
        assert (stream.receive(5) or {})["canceled"]
        cluster.members[0].kill()
        with pytest.raises(Failed):
            stream.receive(5)


def test_nobody_listens() -> None:
    with Client(f"127.0.0.1:{find_free_ports(1)[0]}") as client:
        with pytest.raises(Failed):
            client.call(RangeRequest())
        with pytest.raises(Failed), client.watch() as stream:
            stream.receive(30)


@pytest.mark.parametrize(
    "answer", [b"", b"nonsense", b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n[]", b"HTTP/1.1 200 OK\r\n\r\n{"]
)
def test_who_answers_is_no_etcd(answer: bytes) -> None:
    with server(answer) as port, Client(f"127.0.0.1:{port}", 5) as client, pytest.raises(Failed):
        client.call(RangeRequest())


@contextmanager
def server(answer: bytes) -> Iterator[int]:
    """Gives one connection that answer, and closes it."""
    with socket.create_server(("127.0.0.1", 0)) as listening:

        def serve() -> None:
            with listening.accept()[0] as connection:
                connection.recv(1 << 16)
                connection.sendall(answer)

        thread = Thread(target=serve)
        thread.start()
        yield listening.getsockname()[1]
        thread.join()


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux is known to keep these ports back")
def test_a_free_port_is_given_to_nobody_else():
    ports = find_free_ports(100)
    for _ in range(1000):  # Without the reservation, about two dozen of these get one of the ports.
        with socket.create_server(("127.0.0.1", 0)) as other:
            assert other.getsockname()[1] not in ports
    for port in ports:
        socket.create_server(("127.0.0.1", port)).close()
