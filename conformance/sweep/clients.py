"""Users who reach the API through the endpoint, and keep their connection as client-go does."""

import re
from collections.abc import Callable
from functools import partial
from typing import Any

from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.sweep.building import get_balancer
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items, name
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.process import named
from kubeproof.impl.client.requests import LEASES, create, get
from kubeproof.impl.control_plane.api_server import NO_ANSWER
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.connection import TIMEOUT_S, Connection
from kubeproof.impl.control_plane.machine import Machine, Process
from kubeproof.impl.control_plane.workloads.rivals import is_final

RETRY_S = 1.0
CACHE_S = 0.1
"""A healthy watch cache has a write by then."""
PROBES = LEASES.path("default")
"""No controller reads these Leases, and they count as renewals. So they change nothing."""


def describe_error(response: Response) -> str:
    """Return what a client gets, without the numbers in which equal errors differ."""
    if response is NO_ANSWER:
        return "no response"
    is_of_server = response.code >= 500 or at(response.body, "reason") == "TooManyRequests"
    text = str(at(response.body, "message" if is_of_server else "reason")).removeprefix("Internal error occurred: ")
    return f"{response.code} ({shortened(re.sub(r'[0-9]+', 'N', text))})"


class Client(Process):
    """Repeats each request until it knows the outcome. `errors` says what it has got meanwhile."""

    def __init__(self, cluster: Cluster, process_name: str, role: str) -> None:
        super().__init__(process_name, Machine(cluster.world, "client", cluster.options.begin_s), cluster.connections)
        self.errors: set[str] = set()
        self.role = role
        self.waiting = 0
        """The number of its requests without a known outcome."""
        self._balancer = get_balancer(cluster)
        self._connection = Connection(self, self._balancer, lambda *_: None)
        self.start()

    def receive(self, message: Any) -> None:
        """Take a response."""
        self._connection.receive(message)

    def disconnected(self, peer: str) -> None:
        """Give up what was sent."""
        self._connection.disconnected(peer)

    def ask(self, request: Request, what: str, then: Callable[[Response], object]) -> None:
        """Send a request, which errors call `what`."""
        self.waiting += 1
        self._try(request, what, then)

    def _try(self, request: Request, what: str, then: Callable[[Response], object]) -> None:
        sent_s = self.machine.now

        def take(response: Response) -> None:
            if response.code >= 400:
                error = describe_error(response)
                if response is NO_ANSWER:
                    is_late = self.machine.now - sent_s >= TIMEOUT_S - RETRY_S
                    error = f"no response within {TIMEOUT_S:g} s" if is_late else "a broken or refused connection"
                self.errors.add(f"{self.role} {what} gets {error}")
            # A budget rejects an eviction with 429, too.
            if is_final(response) or "disruption budget" in str(at(response.body, "message")):
                self.waiting -= 1
                then(response)
            else:
                self.after(RETRY_S, self._try, request, what, then)

        self._connection.send(named(request, "kubectl"), take)


class Probe(Client):
    """A bystander that is connected to one API server when a story starts, and sends requests at each of its steps."""

    def __init__(self, cluster: Cluster, server: str) -> None:
        super().__init__(cluster, f"client-of-{server}", "a client's")
        self.longest_wait_ms = 0
        """From the first attempt of a write to its success."""
        self._server = server

    def connect(self) -> bool:
        """Open its connection, and return whether the endpoint leads to its server."""
        if not any(self._balancer.connect(self.name) == self._server for _ in self._balancer.list_healthy()):
            return False
        self._connection.server = self._server
        return True

    def probe(self, *, reads_cache: bool) -> None:
        """Write and read, unless it still tries that. With `reads_cache`, also look for the write in the watch cache."""
        if not self.waiting:
            then = partial(self._take_write, self.machine.world.now_ms, reads_cache)
            self.ask(create(PROBES, {"metadata": {"generateName": "probe-"}}), "write", then)
            self.ask(get(PROBES), "read", lambda _: None)

    def _take_write(self, sent_ms: int, reads_cache: bool, written: Response) -> None:
        self.longest_wait_ms = max(self.longest_wait_ms, self.machine.world.now_ms - sent_ms)

        def take_list(listed: Response) -> None:
            if name(written.body) not in map(name, items(listed.body, "items")):
                self.errors.add(f"{self.role} list with resourceVersion=0 lacks its own write")

        if reads_cache and written.code < 400:
            self.after(CACHE_S, self.ask, Request.to("GET", f"{PROBES}?resourceVersion=0"), "read", take_list)
            latest = f"resourceVersion={written.body['metadata']['resourceVersion']}&resourceVersionMatch=NotOlderThan"
            what = "list at the resourceVersion of its own write"
            self.after(CACHE_S, self.ask, Request.to("GET", f"{PROBES}?{latest}"), what, lambda _: None)
