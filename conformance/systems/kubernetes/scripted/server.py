"""The reference API server, instrumented for the execution of a script.

It starts from a copy of the setup's store, so that the setup runs only once for all executions. It adds each write to the
history that rules read, and lets execution.py interleave other requests between a request's read and its compare-and-swap. It
also calls the script's stand-ins for webhooks, and can let its watch cache lag.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.server import OWN, ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.bugs import NO_BUGS
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.webhook_calls import Calls, Webhooks
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.store import Server
from kubeproof.impl.store.backend import Backend
from kubeproof.impl.store.records import Event

REPAIR = OWN._replace(path="/repair")
"""Stands for a run of the loop that frees unused cluster IPs and node ports."""


class Api(ReportingServer):
    """Begins with the objects of the `setup`, and adds its writes to a history before it calls `note` with them.

    `interrupt` is called before each read and each compare-and-swap of a request that writes, and may send other requests.
    """

    def __init__(
        self,
        history: History,
        script: Script,
        setup: Api | None,
        interrupt: Callable[[Request], None],
        note: Callable[[Write], None],
    ) -> None:
        self._history = history
        self._webhooks = script.webhooks
        self._interrupt = interrupt
        self._note = note
        self._unobserved: list[Event] = []
        store = _copy_store(setup)
        options = {"store": store, "bugs": NO_BUGS, "access": script.access, "bootstraps": False}
        super().__init__(
            lambda: timestamp(history.now),
            Random(store.store.revision - 1),
            self._add,
            settings=Settings(release=script.release),
            **options,
        )

    def handle(self, request: Request, webhooks: Webhooks = Webhooks.SKIPPED) -> Response:
        """Serve a request, with the webhooks of the script."""
        self.update_caches(())
        if request is REPAIR:
            self.run_for(request, repair(self.context()))
            return Response(200, {})
        return super().handle(request, Webhooks.CALLED if self._webhooks else webhooks)

    def copy(self, now: float, report: Callable[[Write], None]) -> ReportingServer:
        """Return a server with the same objects and a stopped clock, whose writes are no part of the history."""
        options = {"store": _copy_store(self), "bugs": NO_BUGS, "access": self._access, "bootstraps": False}
        return ReportingServer(lambda: timestamp(now), Random(self.revision), report, settings=self._settings, **options)

    def before_access(self, request: Any) -> Any:
        """Respond to a request's webhook calls, or let others interleave before its access to the store."""
        if self._webhooks and isinstance(request, Calls):
            return [*map(self._webhooks, request)]
        if self.request.method != "GET":
            self._interrupt(self.request)
        return None

    def update_caches(self, events: Sequence[Event]) -> None:
        """Hold the events back while the script lets the caches lag."""
        self._unobserved += events
        if self._unobserved and not self._history.is_cache_behind:
            events = self._unobserved
            self._unobserved = []
            super().update_caches(events)

    def _add(self, write: Write) -> None:
        """Add a write to the history. A custom kind loses its group, since scripts name it by the plural alone."""
        old = _strip_managed_fields(write.old)
        new = _strip_managed_fields(write.new)
        write = write._replace(kind=write.kind.partition(".")[0], old=old, new=new, time=self._history.now)
        self._history.add(write)
        self._note(write)


def _copy_store(api: Api | None) -> Server:
    return Server.alone(backend=Backend(committed=api.store.backend.written() if api else None))


def _strip_managed_fields(value: Object | None) -> Object | None:
    """Return an object without managedFields. Scripts send such objects back, and must not claim their fields for others."""
    if value is None:
        return None
    return value | {"metadata": {name: field for name, field in value["metadata"].items() if name != "managedFields"}}
