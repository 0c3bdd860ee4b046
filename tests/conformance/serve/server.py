"""`kubeproof serve` as a program of its own, with a client."""

import json
import ssl
import subprocess
import sys
from base64 import b64decode
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import yaml

from tests.timing import TIMEOUT_S

PROGRAM = Path(sys.executable).with_name("kubeproof")


class Cluster:
    """An API server with the credentials of a kubeconfig: the first one, or that of a context."""

    def __init__(self, kubeconfig: Path, context: str = "") -> None:
        self.kubeconfig = kubeconfig
        config = yaml.safe_load(kubeconfig.read_text())
        cluster = next(each["cluster"] for each in config["clusters"] if each["name"] == (context or config["current-context"]))
        self._address = urlsplit(cluster["server"])
        self.certificate = b64decode(cluster["certificate-authority-data"]).decode()
        self._trust = ssl.create_default_context(cadata=self.certificate)
        self.headers = {"Authorization": f"Bearer {config['users'][0]['user']['token']}"}

    @contextmanager
    def client(self) -> Iterator[HTTPSConnection]:
        """A connection."""
        with closing(
            HTTPSConnection(self._address.hostname or "", self._address.port, context=self._trust, timeout=TIMEOUT_S)
        ) as client:
            yield client

    def send(
        self, client: HTTPSConnection, method: str, path: str, body: Any = None, media_type: str = "application/json"
    ) -> tuple[int, Any]:
        """Send a request, and return status and answer. A body of bytes is sent as it is."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        client.request(method, path, data, self.headers | {"Content-Type": media_type})
        response = client.getresponse()
        return response.status, json.loads(response.read())


class Server(Cluster):
    """`kubeproof serve`, which is ready."""

    def __init__(self, process: subprocess.Popen[str], kubeconfig: Path) -> None:
        super().__init__(kubeconfig)
        self.process = process


@contextmanager
def served(folder: Path, *options: str, program: Sequence[str | Path] = (PROGRAM,)) -> Iterator[Server]:
    """Run a server until the block ends. It must end without an error, unless the test has ended it."""
    kubeconfig = folder / "kubeconfig"
    command = [*program, "serve", "--kubeconfig", kubeconfig, *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            assert process.stderr
            assert "ready: " in process.stdout.readline(), process.stderr.read()
            yield Server(process, kubeconfig)
        finally:
            was_running = process.poll() is None
            process.terminate()
            _, errors = process.communicate(timeout=TIMEOUT_S)
        if was_running:
            assert process.returncode == 0, errors
            assert not errors, errors
