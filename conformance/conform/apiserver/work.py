"""Keeps track of whether the concurrent clients get their work done.

The rules forbid wrong responses, so a server that rejects all concurrent requests would keep every guarantee. Hence each phase
needs a success of each verb, for each resource on each server.

If no write succeeds, all guarantees are `UNKNOWN`. If no get, no list or no watch succeeds, `requests_succeed` and the
guarantees about that verb are `UNKNOWN`.

While no fault is active, the only errors that other clients and compactions can cause are 404, 409, 410 and 422, each for the
verbs that can get it. Any other error, such as a 500, makes `requests_succeed` unknown. Three errors with the same status,
server and resource violate it, unless permissions, overload or a lost connection may be the cause.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from math import inf
from threading import Lock
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver.client import WRITE_METHODS, Request, Response
from kubeproof.conformance.conform.apiserver.journal import Journal
from kubeproof.conformance.conform.apiserver.watches import Watch
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import OF_API_SERVERS, SUCCEEDS
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import BLAMELESS, name_status

ATTEMPTS = 3
"""An error is a violation only if it comes so often."""
OVERLOAD = ("etcdserver: request timed out", "etcdserver: leader changed", "etcdserver: too many requests", "deadline exceeded")
"""What kube-apiserver says with status 500 when its machine is too busy for etcd."""
RESTING_ON = {
    "get": (SUCCEEDS.id, "acknowledged_write_is_kept"),
    "list": (SUCCEEDS.id, "acknowledged_write_is_kept", "list_consistent"),
    "watch": (SUCCEEDS.id, *(guarantee.id for guarantee in OF_API_SERVERS if guarantee.id.startswith("watch_"))),
}
"""The guarantees that rest on each verb of reading. All rest on writes."""


class Work(NamedTuple):
    """A sort of request that has to succeed."""

    server: str
    resource: str
    verb: str

    @classmethod
    def of(cls, server: str, request: Request) -> Work:
        """Return the sort of a request."""
        return cls(server, request.address.resource.name, request.verb)


class Tally:
    """The work that the present phase still needs, and the `gaps` of all phases. Threads share it."""

    def __init__(self, journal: Journal) -> None:
        self.gaps: list[Gap] = []
        self.due: frozenset[Work] = frozenset()
        self._journal = journal
        self._expected: frozenset[Work] = frozenset()
        self._healthy_since = 0.0
        self._errors: Counter[tuple[str, str, int]] = Counter()
        self._blamed: set[tuple[str, str, int, str]] = set()
        self._lock = Lock()

    def expect(self, work: Iterable[Work]) -> None:
        """Make this work due now, and again after each fault."""
        with self._lock:
            self.due = self._expected = frozenset(work)

    @contextmanager
    def suspend(self) -> Iterator[None]:
        """Ignore the requests that overlap a block, which contains a fault and the recovery from it."""
        self._healthy_since = inf
        yield
        self._healthy_since = self._journal.read_clock()
        self.expect(self._expected)

    def end_phase(self, phase: str) -> None:
        """Turn the work that is still due into gaps."""
        with self._lock:
            missing, self.due = self.due, frozenset()
        for work in sorted(missing):
            self.add_gap(work, phase)

    def add_gap(self, work: Work, phase: str) -> None:
        """Record that a phase had no success of some work."""
        reason = f"no {work.verb} of {work.resource} has succeeded on {work.server} {phase}"
        self.gaps.append(Gap(GapKind.FAILED_WORK, reason, RESTING_ON.get(work.verb)))

    def count_success(self, work: Work, started: float) -> None:
        """Record a write that was stored, a read, or a watch that has delivered an object."""
        with self._lock:
            if started >= self._healthy_since:
                self.due -= {work}

    def check_watch(self, watch: Watch) -> None:
        """Count the failure of a watch that the client has not closed yet."""
        if watch.failure and watch.started >= self._healthy_since:
            self.check_response(watch.request, watch.failure)

    def check_response(self, request: Request, response: Response) -> None:
        """Count an error that nothing explains."""
        entry = response.entry
        if response.is_success or entry.started < self._healthy_since or _is_explained(request, response):
            return
        form = f"concurrent {request.verb}"
        reason = f"{form} ({entry.resource}): {entry.server} responds with {response.describe()}"
        is_overload = any(text in str(response.body.get("message")) for text in OVERLOAD)
        doubt = Gap(GapKind.UNSETTLED, reason, (SUCCEEDS.id,))
        if not (is_overload or response.code in (0, *BLAMELESS)):  # It has the key of the violation that it may become.
            doubt = doubt._replace(key=f"{SUCCEEDS.id}: {entry.resource} {name_status(request.verb, response.code)}")
        self.gaps.append(doubt)
        if is_overload:
            return
        with self._lock:
            key = entry.server, entry.resource, response.code
            self._errors[key] += 1
            # Each verb gets a finding, or an accepted error of one would hide those of the others.
            if self._errors[key] >= ATTEMPTS and (*key, request.verb) not in self._blamed:
                self._blamed.add((*key, request.verb))
                entry.require(form)


def _is_explained(request: Request, response: Response) -> bool:
    """Return whether a correct server may reject a request so, because of another client's write or a compaction."""
    match response.code:
        case 404:
            return request.verb in ("get", "update", "patch", "delete")
        case 409:
            return request.verb in WRITE_METHODS
        case 410:
            return request.verb == "watch" or not request.query.keys().isdisjoint(("resourceVersion", "limit"))
        case 422:  # The uid is another one, the test of a JSON patch fails, or a terminating object would get a finalizer.
            return request.verb in ("update", "patch")
    return False
