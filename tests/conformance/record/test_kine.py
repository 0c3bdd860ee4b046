"""A recording of kine, as docs/client-histories.md describes it."""

import shutil
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd.command import record_running
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.record.etcd.server import find_free_ports
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.acceptance import accept_keys
from tests.timing import wait_until

pytestmark = pytest.mark.xdist_group("processes")


KINE = shutil.which("kine")


@pytest.fixture
def address(tmp_path: Path) -> Iterator[str]:
    address = f"127.0.0.1:{find_free_ports(1)[0]}"
    command = [str(KINE), "--listen-address", address, "--metrics-bind-address", "0", "--endpoint", "sqlite://"]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.DEVNULL) as kine:
        try:
            _wait_for(address)
            yield address
        finally:
            kine.terminate()


def _wait_for(address: str) -> None:
    host, port = address.split(":")

    def is_listening() -> bool:
        with socket.socket() as client:
            return client.connect_ex((host, int(port))) == 0

    wait_until(is_listening)


@pytest.mark.long
@pytest.mark.skipif(KINE is None, reason="no kine is installed")
def test_a_recording_of_kine(address: str, tmp_path: Path) -> None:
    path = str(tmp_path / "kine.ndjson")
    record_running(f"http://{address}", Plan(clients=4, operations=200), path)
    result = check_file(path, None, Limits())
    assert "the store has no versions of keys" in result.message
    violated = {name for name, verdict in dict(result.details["properties"]).items() if verdict != "holds"}  # type: ignore[call-overload]
    assert violated <= {"header_revision", "revision_monotone", "watch_bookmarkable", "linearizable"}
    with accept_keys(()) as acceptance:
        check_file(path, None, Limits())
    with accept_keys(acceptance.found):  # A conflict, such as a lost write, has no key.
        assert check_file(path, None, Limits()).verdict == "holds"
