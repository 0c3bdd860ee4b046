"""`kubeproof serve` as a program: how it begins and ends, and what it does with input that it cannot use."""

import os
import resource
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.serve import notes
from tests.conformance.serve.server import PROGRAM, served
from tests.timing import TIMEOUT_S

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

MAPS = "/api/v1/namespaces/default/configmaps"


def run(*arguments: str) -> tuple[int, str]:
    """Exit code and standard error of a server that cannot start."""
    done = subprocess.run(
        [PROGRAM, "serve", "--api-only", *arguments], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    return done.returncode, done.stderr


PATIENT = """
from kubeproof.conformance.cli import main
from kubeproof.conformance.serve import https
https.CLOSING_S *= 1000
main()
"""
"""The program with a grace period so long that it hangs if it waits for a client."""


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_watches_and_idle_connections(number: signal.Signals, tmp_path: Path) -> None:
    program = sys.executable, "-c", PATIENT
    with served(tmp_path, "--api-only", program=program) as server, server.client() as idle, server.client() as client:
        assert server.send(idle, "POST", MAPS, {"metadata": {"name": "a"}})[0] == 201
        client.request("GET", f"{MAPS}?watch=1", headers=server.headers)
        watch = client.getresponse()
        assert b"ADDED" in watch.readline()
        server.process.send_signal(number)
        assert watch.read() == b""
        assert server.process.wait(timeout=TIMEOUT_S) == 0


def test_a_port_that_is_taken() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        assert run("--port", str(port)) == (
            3,
            f"Error: --port: cannot listen on 127.0.0.1, port {port}: Address already in use\n",
        )


def test_a_kubeconfig_of_somebody_else_is_kept(tmp_path: Path) -> None:
    path = tmp_path / "config"
    path.write_text("apiVersion: v1\n")
    code, errors = run("--kubeconfig", str(path))
    assert (code, path.read_text()) == (3, "apiVersion: v1\n")
    assert "and not a kubeconfig that kubeproof serve has written" in errors


@pytest.mark.parametrize("module", ["cryptography", "httptools", "uvicorn"])
def test_without_the_extra(module: str) -> None:
    program = f"import sys; sys.modules[{module!r}] = None\nfrom kubeproof.conformance.cli.main import main; main()"
    done = subprocess.run(
        [sys.executable, "-c", program, "serve"], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert (done.returncode, done.stderr.count("\n")) == (3, 1)
    assert "needs the extra `server`" in done.stderr


def test_notes_do_not_wait_for_a_reader(monkeypatch: pytest.MonkeyPatch) -> None:
    reader, writer = os.pipe()
    with open(writer, "w") as file, open(reader, "rb", buffering=0) as pipe:
        monkeypatch.setattr(sys, "stderr", file)
        for number in range(3000):  # more than a pipe holds
            notes.note(f"{number} {'x' * 100}")
        assert pipe.read(80).startswith(b"kubeproof serve: 0 xxx")


@pytest.mark.long
@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="needs Linux")
def test_the_limit_of_open_files_is_raised(tmp_path: Path) -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, hard))
    try:
        with served(tmp_path, "--api-only") as server:
            assert resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE) == (hard, hard)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
