"""Runs `kubeproof serve` in a background thread for the duration of a `with` block.

This is how `kubeproof serve -- COMMAND` and Python tests get a temporary cluster. The block starts once the server accepts
requests, and gets its URL and kubeconfig. A failure of the server is raised in the caller's thread.
"""

from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from pathlib import Path
from threading import Event
from typing import Any, NamedTuple

from kubeproof.conformance.serve.server import Options, run

IN_CLUSTER = ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT")
"""With these variables, many clients in a pod, such as a CI job, prefer the cluster of that pod to the kubeconfig."""


class Cluster(NamedTuple):
    """A running cluster: the URL of its API server, the administrator's kubeconfig, and the Run that it records."""

    url: str
    kubeconfig: Path
    run: Path

    @property
    def environment(self) -> dict[str, str]:
        """The variables with which clients and controller-runtime's envtest use this cluster."""
        return {"KUBECONFIG": str(self.kubeconfig), "USE_EXISTING_CLUSTER": "true"}

    def has_requests(self) -> bool:
        """Whether the Run has more than its header."""
        with self.run.open("rb") as file:
            return bool(file.readline() and file.read(1))


@contextmanager
def serve_in_background(options: Options, complete: Path) -> Iterator[Cluster]:
    """Serve during a block, and record a Run. Raises InvalidInput, also at the end if the server has failed meanwhile.

    The file `complete` gets the Run with all values. Its verdict counts if that of `out` is `unknown` for lack of them.
    """
    stop = Event()
    ready = Future[Cluster]()

    def on_ready(url: str, kubeconfig: Path) -> None:
        ready.set_result(Cluster(url, kubeconfig.absolute(), Path(options.out or complete)))

    with ThreadPoolExecutor(1, "kubeproof-serve") as thread:
        try:
            server = thread.submit(run, options._replace(complete_out=str(complete)), on_ready, stop)
            either: list[Future[Any]] = [server, ready]
            wait(either, return_when=FIRST_COMPLETED)
            if not ready.done():
                server.result()
            yield ready.result()
        finally:
            stop.set()
    server.result()
