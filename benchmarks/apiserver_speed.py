"""Speed of the API server: creations, gets, lists and watches in process, and requests over HTTPS.

Arguments are kubeconfigs of other servers, such as the real one, to which the same requests are sent.
"""

from __future__ import annotations

import json
import ssl
import subprocess
import sys
import tempfile
import time
from base64 import b64decode
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.client import HTTPSConnection
from pathlib import Path
from random import Random
from urllib.parse import urlsplit

import yaml

from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.watch import Watch

NOW = "2026-01-01T00:00:00Z"
DEFAULT = "/api/v1/namespaces/default"
PODS, MAPS = f"{DEFAULT}/pods", f"{DEFAULT}/configmaps"
HEADERS = {"accept": "application/json", "content-type": "application/json", "user-agent": "benchmark"}
OBJECTS = 5_000
ROUNDS = 3
WATCHES = (1, 100, 1_000)
CHANGES = 1_000
REQUESTS, CONNECTIONS = 5_000, 4


def config_map(number: int) -> bytes:
    value = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"map-{number}"}, "data": {"key": "value"}}
    return json.dumps(value).encode()


def pod(number: int, node: int = 0) -> bytes:
    """A pod as a ReplicaSet makes it."""
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "00000000-0000-0000-0000-000000000001"}
    metadata = {"name": f"pod-{number}", "labels": {"app": "web"}, "ownerReferences": [owner | {"controller": True}]}
    container = {"name": "nginx", "image": "nginx", "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}}}
    spec = {"nodeName": f"node-{node}", "containers": [container]}
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}).encode()


class Server:
    """An API server with a namespace in which pods can be created."""

    def __init__(self) -> None:
        self._server = Alone(lambda: NOW, Random(0))
        self.send("POST", f"{DEFAULT}/serviceaccounts", b'{"metadata": {"name": "default"}}')

    def send(self, method: str, url: str, body: bytes = b"") -> object:
        response = self._server.handle(Request.to(method, url, HEADERS, body))
        assert response.code < 300, response.body
        return response.body

    def watch(self, url: str) -> Watch:
        watch = self.send("GET", url)
        assert isinstance(watch, Watch)
        return watch


def seconds(work: Callable[[], object]) -> float:
    """Processor seconds of one call."""
    begun = time.process_time()
    work()
    return time.process_time() - begun


def creations_a_second(path: str, body: Callable[[int], bytes]) -> float:
    def create_all() -> None:
        for each in bodies:
            server.send("POST", path, each)

    best, bodies = float("inf"), [*map(body, range(OBJECTS))]
    for _ in range(ROUNDS):
        server = Server()
        best = min(best, seconds(create_all))
    return OBJECTS / best


def filled(path: str, body: Callable[[int], bytes]) -> Server:
    server = Server()
    for number in range(OBJECTS):
        server.send("POST", path, body(number))
    return server


def gets_a_second(server: Server, urls: list[str]) -> float:
    def get_all() -> None:
        for url in urls:
            server.send("GET", url)

    return len(urls) / min(seconds(get_all) for _ in range(ROUNDS))


def change_us(watches: int, query: str) -> float:
    """Microseconds of a new pod while so many watches are open, until one of them that shows it is served."""
    server = Server()
    opened = [server.watch(f"/api/v1/pods?watch=1{query.format(number)}") for number in range(watches)]

    def change_all() -> None:
        for number in range(CHANGES):
            node = number % watches
            server.send("POST", PODS, pod(number, node))
            assert len(opened[node].take(NOW)) == 1 if query else opened[node].take(NOW)

    return seconds(change_all) / CHANGES * 1e6


@contextmanager
def served() -> Iterator[Path]:
    """Run `kubeproof serve --api-only`. Returns the kubeconfig."""
    with tempfile.TemporaryDirectory() as folder:
        kubeconfig = Path(folder) / "kubeconfig"
        program = Path(sys.executable).with_name("kubeproof")
        command: list[str | Path] = [program, "serve", "--api-only", "--kubeconfig", kubeconfig]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert process.stdout is not None
                assert "is ready" in process.stdout.readline()
                yield kubeconfig
            finally:
                process.terminate()


class Clients:
    """Clients of a server over HTTPS. Figures are a second of the clock, in which they share the machine with the server."""

    def __init__(self, kubeconfig: Path) -> None:
        config = yaml.safe_load(kubeconfig.read_text())
        cluster, self._token = config["clusters"][0]["cluster"], config["users"][0]["user"]["token"]
        self._address = urlsplit(cluster["server"])
        self._trust = ssl.create_default_context(cadata=b64decode(cluster["certificate-authority-data"]).decode())

    def requests_a_second(self, method: str, path: str, body: Callable[[int], bytes]) -> float:
        """Send requests from several clients at once."""

        def send(client: int) -> None:
            connection = HTTPSConnection(self._address.hostname or "", self._address.port, context=self._trust, timeout=30)
            headers = HEADERS | {"Authorization": f"Bearer {self._token}"}
            for number in range(client, REQUESTS, CONNECTIONS):
                connection.request(method, path.format(number), body(number), headers)
                response = connection.getresponse()
                response.read()
                assert response.status in (200, 201)
            connection.close()

        with ThreadPoolExecutor(CONNECTIONS) as clients:
            begun = time.perf_counter()
            for _ in clients.map(send, range(CONNECTIONS)):
                pass
            return REQUESTS / (time.perf_counter() - begun)


def print_over_https(name: str, kubeconfig: Path) -> None:
    """Print a line for a server, whose config maps are deleted afterwards."""
    clients = Clients(kubeconfig)
    rates = [
        clients.requests_a_second(method, path, body)
        for method, path, body in (
            ("POST", MAPS, config_map),
            ("GET", f"{MAPS}/map-{{}}", _nothing),
            ("DELETE", f"{MAPS}/map-{{}}", _nothing),
        )
    ]
    print("config maps over HTTPS, {}: {:,.0f} creations, {:,.0f} gets, {:,.0f} deletions a second".format(name, *rates))


def _nothing(_number: int) -> bytes:
    return b""


def main() -> None:
    """Print one line a figure."""
    print(f"creations of config maps: {creations_a_second(MAPS, config_map):,.0f} a second")
    print(f"creations of pods: {creations_a_second(PODS, pod):,.0f} a second")
    maps = filled(MAPS, config_map)
    print(f"gets of config maps: {gets_a_second(maps, [f'{MAPS}/map-{n}' for n in range(OBJECTS)]):,.0f} a second")
    pods = filled(PODS, pod)
    print(f"gets of pods: {gets_a_second(pods, [f'{PODS}/pod-{n}' for n in range(OBJECTS)]):,.0f} a second")
    first, later = (min(seconds(lambda: pods.send("GET", PODS)) for _ in range(count)) * 1000 for count in (1, ROUNDS))
    print(f"a list of {OBJECTS:,} pods: {later:.1f} ms, the first time {first:.1f} ms")
    for watches in WATCHES:
        of_node, of_all = change_us(watches, "&fieldSelector=spec.nodeName%3Dnode-{}"), change_us(watches, "")
        print(
            f"a new pod with {watches:,} watches: {of_node:.0f} us if each is of one node, {of_all:.0f} us if each is of all pods"
        )
    with served() as kubeconfig:
        print_over_https("kubeproof serve", kubeconfig)
    for other in sys.argv[1:]:
        print_over_https(other, Path(other))


if __name__ == "__main__":
    main()
