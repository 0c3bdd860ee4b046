"""The reads that the test aims at a fault, since the random load would send the telling ones only by luck.

During the fault, an object changes through another server, and the affected server gets each form of read at once: it must not
respond from its stale cache. Afterwards it gets each form with a version from before the fault, and the next page of a list
from then: it must respond with all that has happened since, or say that the version has expired.
"""

from collections.abc import Sequence
from functools import partial
from threading import Thread

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.absences import FUTURE_VERSIONS
from kubeproof.conformance.conform.apiserver.client import Address, Request, Response
from kubeproof.conformance.conform.apiserver.reads import PAGED_LIST, READS, RESUMED_WATCH, WATCHES, Read, iter_pages
from kubeproof.conformance.conform.apiserver.survey import Survey, wait_for_watches
from kubeproof.conformance.conform.apiserver.testbed import MARKER, Testbed
from kubeproof.conformance.conform.apiserver.watches import Watch

FAR_AHEAD = 10**12
"""No store gets so many writes during a test."""


class Probe:
    """The reads of one resource on one server around one fault. Create it before the fault."""

    def __init__(self, bed: Testbed, survey: Survey, server: str, marker: Address) -> None:
        self._bed = bed
        self._server = server
        self._marker = marker
        self._forms = survey.select(marker.resource, (*READS, *WATCHES))
        self._threads: list[Thread] = []
        self._watches: list[Watch] = []
        self._before = bed.touch(server, marker)
        self._pages = iter_pages(bed.client, PAGED_LIST.build(marker, 0), lambda: server)
        next(self._pages)

    def start(self) -> Thread:
        """Change the marker and read it in the background, since any request may block until the fault ends."""

        def change_and_read() -> None:
            with self._bed.make_client("prober") as client:
                request = writes.patch(writes.Change(self._marker, client.make_mark()))
                version = client.send(self._bed.get_other(self._server), request).version
            self._send(self._forms, version or self._before)

        thread = self._bed.spawn(change_and_read)
        self._threads.append(thread)
        return thread

    def finish(self) -> None:
        """Read from before the fault, and wait for all responses. The servers must have recovered."""
        bed = self._bed
        list(self._pages)
        self._send([form for form in self._forms if form.takes_version], self._before)
        bed.join(self._threads)
        bed.wait(lambda: all(watch.opening or watch.ended.is_set() for watch in self._watches))
        version = bed.touch(self._server, self._marker)
        wait_for_watches(bed, dict.fromkeys(self._watches, version))
        for watch in self._watches:
            bed.tally.check_watch(watch)
            watch.close(awaited=version)

    def _send(self, forms: Sequence[Read], version: int) -> None:
        for form in forms:
            request = form.build(self._marker, version)
            if form.verb == "watch":
                self._watches.append(self._bed.start_watch("prober", self._server, request))
            else:
                self._threads.append(self._bed.spawn(partial(self._read, request)))

    def _read(self, request: Request) -> None:
        self._bed.tally.check_response(request, _read(self._bed, self._server, request))


def probe_timeouts(bed: Testbed, survey: Survey, namespace: str) -> None:
    """Send the requests that take a server some seconds: reads of a future version, and a watch that ends with a bookmark."""
    rejecting = set()

    def read_ahead(server: str, request: Request) -> None:
        if not _read(bed, server, request).is_success:
            rejecting.add(request.address.resource)

    threads = []
    watches = []
    for resource in bed.resources:
        marker = Address(resource, namespace, MARKER)
        for server in bed.servers:
            version = bed.touch(server, marker)
            request = RESUMED_WATCH.build(marker, version).add_query({"timeoutSeconds": "4"})
            if not bed.absences.has(resource.name, "watch"):
                watches.append(bed.start_watch("prober", server, request))
            bed.touch(server, marker)
            for form in survey.select(resource, READS):
                if form.takes_version:
                    threads.append(bed.spawn(partial(read_ahead, server, form.build(marker, version + FAR_AHEAD))))
    bed.join(threads)
    for resource in bed.resources:
        if resource not in rejecting:  # The rules report these responses as too old.
            bed.absences.add(resource.name, FUTURE_VERSIONS, "no such read fails")
    bed.wait(lambda: all(watch.ended.is_set() for watch in watches))
    for watch in watches:
        bed.tally.check_watch(watch)
        watch.close()


def _read(bed: Testbed, server: str, request: Request) -> Response:
    with bed.make_client("prober") as client:
        return client.send(server, request)
