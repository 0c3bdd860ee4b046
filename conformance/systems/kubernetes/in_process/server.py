"""The reference API server with a callback for every write.

Rules must know who changed an object, but the store's events do not say so. `ReportingServer` remembers which request it is
serving, and reports each resulting event as a `Write` that carries this request and its sender.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.events import Decoder
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.store.records import Event

OWN = Request("POST", "", headers={"user-agent": "kube-apiserver"})
"""The stand-in request for writes that the API server makes on its own initiative."""


class ReportingServer(Alone):
    """Calls `report` with each write, which has no time yet. The `options` are those of Alone."""

    def __init__(self, now: Callable[[], str], random: Random, report: Callable[[Write], None], **options: Any) -> None:
        self.request = OWN
        """The request that is being served."""
        self._report = report
        self._decoder = Decoder()
        super().__init__(now, random, libraries=LIBRARIES, **options)

    @property
    def revision(self) -> int:
        """The revision of the latest write."""
        return self.store.store.revision

    def handle(self, request: Request, webhooks: Webhooks = Webhooks.SKIPPED) -> Response:
        """Serve a request."""
        return self.run_for(request, self.api.handle(request, self.context(webhooks)))

    def run_for[Result](self, request: Request, operation: Operation[Result]) -> Result:
        """Run an operation whose writes belong to a request. A hook may serve other requests meanwhile."""
        interrupted = self.request
        self.request = request
        try:
            return self.run(operation)
        finally:
            self.request = interrupted

    def after_write(self, events: Sequence[Event]) -> None:
        """Update the watch caches, then report."""
        super().after_write(events)
        for event in events:
            if write := self._decoder.decode(event, self.request):
                self._report(write)
