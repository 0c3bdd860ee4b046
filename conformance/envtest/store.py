"""Opens the store in which the API server of `kubeproof envtest` keeps its objects.

controller-runtime's envtest starts an `etcd` and a `kube-apiserver` for a test suite. Our `etcd` is only a stub (etcd.py), since
the store runs inside the API server. So this asks the stub for its --data-dir, and opens the store there. Objects then survive a
restart of the API server, as they would with a real etcd.
"""

import os
import socket
from urllib.parse import urlsplit

from kubeproof.conformance.envtest import etcd
from kubeproof.conformance.envtest.arguments import Arguments
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.journal import Journal

IRRELEVANT = ("listen-*", "*advertise-*", "initial-*", "name", "log*", "debug", "unsafe-no-fsync", "quota-backend-bytes")
TUNING = ("heartbeat-interval", "election-timeout", "snapshot-count", "max-request-bytes", "*watch-progress-notify-interval")
TIMEOUT_S = 20
FLAG = "kube-apiserver --etcd-servers"


def open_store(url: str, ignored: list[str]) -> Journal:
    """Open the store in the --data-dir of the etcd at a URL, and check that etcd's other flags. Raises InvalidInput."""
    arguments = Arguments("etcd", _fetch_arguments(url), ignored)
    folder = arguments.take("data-dir", "default.etcd")
    arguments.require_no_others(IRRELEVANT + TUNING, {})
    if os.path.exists(os.path.join(folder, "member")):
        raise arguments.invalid("data-dir", f"{folder} has the data of a real etcd, which kubeproof does not read")
    try:
        return Journal(folder, is_durable=False)
    except InvalidInput as error:
        raise arguments.invalid("data-dir", error.args[-1]) from None


def _fetch_arguments(url: str) -> list[str]:
    try:
        address = urlsplit(url)
        if address.scheme != "http" or not address.hostname or not address.port:
            raise InvalidInput(FLAG, None, f"expected http://HOST:PORT, got {url!r}")
        with socket.create_connection((address.hostname, address.port), TIMEOUT_S) as connection:
            connection.sendall(f"GET {etcd.ARGUMENTS} HTTP/1.0\r\n\r\n".encode())
            with connection.makefile("rb") as file:
                head, _, body = file.read().partition(b"\r\n\r\n")
    except (OSError, ValueError) as error:
        raise InvalidInput(FLAG, None, f"cannot reach {url}: {error}") from None
    if head.split()[1:2] != [b"200"]:
        raise InvalidInput(FLAG, None, f"expected the etcd of kubeproof envtest at {url}: unset TEST_ASSET_ETCD")
    return os.fsdecode(body).split("\0")
