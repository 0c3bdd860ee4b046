"""`kubeproof record etcd --endpoint`: two recordings of one running store at the same time."""

import json
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd.client import Client, Failed, User
from kubeproof.conformance.record.etcd.command import CannotBeRecorded, record_running
from kubeproof.conformance.record.etcd.endpoint import Security, connect
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.record.etcd.server import make_etcd_environment, run_etcd_cluster
from kubeproof.conformance.record.etcd.shared import record_endpoint
from kubeproof.conformance.run.limits import Limits
from tests.conformance.record.etcd import BINARY, IMPATIENT, needs_etcd
from tests.timing import TIMEOUT_S, wait_until

pytestmark = pytest.mark.xdist_group("processes")


KUBEPROOF = Path(sys.executable).with_name("kubeproof")


@pytest.fixture
def url() -> Iterator[str]:
    process = subprocess.Popen([KUBEPROOF, "serve", "--etcd"], stdout=subprocess.PIPE, text=True)
    assert process.stdout is not None
    try:
        yield process.stdout.readline().split()[0]
    finally:
        process.send_signal(signal.SIGTERM)
        process.communicate(timeout=TIMEOUT_S)


@pytest.mark.long
def test_a_store_that_others_use(url: str, tmp_path: Path) -> None:
    paths = [str(tmp_path / f"{number}.ndjson") for number in range(2)]

    def recorded(path: str) -> int:
        with open(path, "wb") as file:
            return record_endpoint(url, Plan(clients=3, operations=120), file, Security(), pytest.fail).counts["invoke"]

    with ThreadPoolExecutor() as threads:
        assert [*threads.map(recorded, paths)] == [121, 121]  # with the last read
    for path in paths:
        assert (check_file(path, None, Limits()).verdict, check_file(path, None, Limits()).message) == ("holds", "")
    with connect(url, Security(), 5) as client:
        left = client.ask("Range", {"key": "/kubeproof/", "range_end": "/kubeproof0"})
    assert "kvs" not in left["resp"]

    lines = Path(paths[0]).read_text().splitlines()
    at = max(number for number, line in enumerate(lines) if '"resp":{"count":' in line)
    answer = json.loads(lines[at])
    answer["args"]["resp"]["kvs"][0]["version"] += 1
    Path(paths[0]).write_text("\n".join([*lines[:at], json.dumps(answer), *lines[at + 1 :]]))
    assert check_file(paths[0], None, Limits()).property == "linearizable"


@pytest.mark.parametrize("endpoint", ["ftp://127.0.0.1:1", "http://127.0.0.1:1/path", "http://"])
def test_what_is_no_endpoint(endpoint: str, tmp_path: Path) -> None:
    with pytest.raises(CannotBeRecorded, match="--endpoint: expected a URL"):
        record_running(endpoint, Plan(), str(tmp_path / "run"))


@pytest.mark.parametrize(
    ("endpoint", "security", "problem"),
    [
        ("http://root:secret@127.0.0.1:1", Security(), "expected a URL without a user; name the user with --user$"),
        ("http://127.0.0.1:1", Security(cacert=__file__), "expected https://"),
        ("127.0.0.1:1", Security(cacert=__file__), "--cacert: .* expected certificates in PEM"),
        ("127.0.0.1:1", Security(cacert="none"), "--cacert: none: cannot be read"),
        ("127.0.0.1:1", Security(cert=__file__), "expected both --cert and --key"),
        ("127.0.0.1:1", Security(cert=__file__, key=__file__), "expected a certificate and its unencrypted key"),
    ],
)
def test_credentials_that_cannot_be_used(endpoint: str, security: Security, problem: str, tmp_path: Path) -> None:
    with pytest.raises(CannotBeRecorded, match=problem):
        record_running(endpoint, Plan(), str(tmp_path / "run"), security)


def is_watch_accepted(client: Client) -> bool:
    """Return False while the member is down. It must not refuse the watch."""
    with suppress(Failed), client.watch() as stream:
        stream.send({"create_request": {"key": "a"}})
        resp = stream.receive(TIMEOUT_S)
        assert resp
        assert not resp.get("canceled"), resp
        return True
    return False


@pytest.mark.long
@needs_etcd
@pytest.mark.skipif(not shutil.which("etcdctl"), reason="no etcdctl is installed")
def test_users(tmp_path: Path) -> None:
    assert BINARY is not None
    out = tmp_path / "run"
    with run_etcd_cluster(BINARY, more=(*IMPATIENT, "--bcrypt-cost=4")) as cluster:
        url = f"http://127.0.0.1:{cluster.members[0].client_port}"

        def record(name: str, password: str) -> None:
            record_running(url, Plan(operations=20), str(out), Security(user=User(name, password)))

        record("root", "not needed yet")
        roles = "role add r", "role grant-permission r read /kubeproof/ --prefix", "user grant-role reader r"
        for words in ("user add root:secret", "user add reader:secret", *roles, "auth enable"):
            subprocess.run(
                ["etcdctl", "--endpoints", url, *words.split()], env=make_etcd_environment(), check=True, capture_output=True
            )
        record("root", "secret")
        assert (check_file(str(out), None, Limits()).verdict, "secret" in out.read_text()) == ("holds", False)
        with pytest.raises(CannotBeRecorded, match="invalid user ID or password"):
            record("root", "wrong")
        with pytest.raises(CannotBeRecorded, match="permission denied: expected a role"):
            record("reader", "secret")
        with connect(url, Security(user=User("root", "secret")), TIMEOUT_S) as client:
            assert "resp" in client.ask("Range", {"key": "a"})
            [member] = cluster.members
            member.kill()  # That ends all tokens.
            member.start()
            wait_until(lambda: is_watch_accepted(client))
