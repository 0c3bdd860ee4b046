"""One process of a real component, behind a link of its own."""

import signal
import time
from collections.abc import Mapping
from contextlib import ExitStack

from urllib3 import HTTPSConnectionPool

from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK, REQUEST_S, ControlPlane, Process
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.impl.client.requests import Object, Resource
from tests.models.unfenced.link import Exchange, HeldRequest, Link
from tests.timing import wait_until

QUIET_S = 0.15
CONNECTIONS_MAX = 200
"""The garbage collector watches every resource."""


def make_token(plane: ControlPlane, executable: str) -> str:
    """Return the token of a component's user."""
    return f"{plane.client.token}-{executable}"


class Leader:
    """Ends with the `stack`. Its requests come from an `address` of loopback, by which an audit log tells leaders apart."""

    def __init__(self, stack: ExitStack, plane: ControlPlane, address: str, executable: str, flags: Mapping[str, object]) -> None:
        self._client = plane.client
        pool = HTTPSConnectionPool(
            LOOPBACK,
            plane.client.pool.port,
            ca_certs=str(plane.certificate_file),
            maxsize=CONNECTIONS_MAX,
            retries=False,
            timeout=REQUEST_S,
            source_address=(address, 0),
        )
        self._link = Link(stack.enter_context(pool), plane.make_tls_context())
        stack.callback(self._link.close)
        kubeconfig = plane.guard.folder / f"{self._link.server_port}.kubeconfig"
        write_kubeconfig(kubeconfig, {"link": self._link.url}, plane.identity.certificate, make_token(plane, executable))
        self.process = Process(plane.guard, executable, {"secure-port": 0, "kubeconfig": kubeconfig, **flags})
        stack.callback(self.kill)

    def pause(self) -> None:
        """Stop the process. Its clock continues."""
        self.settle()
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Let it continue. A former leader works until its renew deadline."""
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        """End the process. Its held requests can still be applied."""
        if self.process.popen.returncode is None:
            self.process.kill()

    def hold_events(self, *resources: Resource) -> None:
        """Let its caches of some resources get the changes so far, and no later ones."""
        self.settle()
        for resource in resources:
            self._link.feeds[resource.everywhere].is_held = True

    def deliver_event(self, resource: Resource) -> Object | None:
        """Deliver the oldest held event, and let the process react. Return the event, or None if the cache is current."""
        wait_until(self._has_all_events)
        event = self._link.feeds[resource.everywhere].deliver()
        self.settle()
        return event

    def release_events(self, *resources: Resource) -> None:
        """Deliver all held events of some resources, and hold no more."""
        for resource in resources:
            self._link.feeds[resource.everywhere].release()

    def expire_watch(self, resource: Resource) -> None:
        """Drop the held events of a resource, and wait until the informer has listed it again."""
        wait_until(self._has_all_events)
        feed = self._link.feeds[resource.everywhere]
        expired = feed.write
        feed.expire()
        wait_until(lambda: feed.write not in (None, expired))

    def list_events(self, resource: Resource) -> list[Object]:
        """Return the events that it has got."""
        return [*self._link.feeds[resource.everywhere].delivered]

    def hold_request(self, method: str, pattern: str) -> HeldRequest:
        """Hold the next such request, such as a POST to `/pods$`."""
        self._link.held.append(HeldRequest(method, pattern))
        return self._link.held[-1]

    def list_writes(self, resource: Resource) -> list[Exchange]:
        """Return its writes of a resource or its subresources that have reached the API server, rejected ones included."""
        writes = (exchange for exchange in self._link.exchanges if exchange.method != "GET")
        return [write for write in writes if resource.plural in write.path.split("/")]

    def is_watching(self) -> bool:
        """Whether its informers have started."""
        self.process.require_running()
        feeds = [feed for feed in self._link.feeds.values() if feed.mirror]
        return bool(feeds) and all(feed.write for feed in feeds)

    def settle(self, quiet_s: float = QUIET_S) -> None:
        """Wait until it has done all that needs no timer longer than `quiet_s`. Waiting for a processor counts as work."""

        def is_settled() -> bool:
            wait_until(self._is_idle)
            before = self._count_messages()
            time.sleep(quiet_s)
            wait_until(self._is_idle)
            return self._has_all_events() and self._count_messages() == before

        wait_until(is_settled)

    def _is_idle(self) -> bool:
        self.process.require_running()
        return get_probe().are_asleep([self.process.popen.pid]) and not self._link.in_flight

    def _count_messages(self) -> int:
        return len(self._link.exchanges) + sum(len(feed.delivered) for feed in self._link.feeds.values())

    def _has_all_events(self) -> bool:
        return all(feed.mirror.is_current(self._client) for feed in self._link.feeds.values() if feed.mirror and feed.write)
