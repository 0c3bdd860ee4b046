"""Runs the reference's elector (impl/election) as the driver's rival, in the harness's own event loop and without faults."""

import asyncio
import dataclasses
import json
from collections import deque

from kubeproof.conformance.conform.elector.locks import TIMES, read_spec
from kubeproof.conformance.conform.elector.testbed import Testbed
from kubeproof.conformance.systems.election.trace.events import RIVAL
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.candidate import DEFAULT, Call, Candidate, set_timing
from kubeproof.impl.client.times import micro_timestamp, seconds

OPTIONS = dataclasses.replace(DEFAULT, release_on_cancel=True)
OFFSET_S = 0.001237
"""The reference's clock has quarters of a second. A real one hardly ever gives a round time, which Python prints differently."""


class Rival:
    """It starts immediately, and never adds jitter to its retry period. Its wall clock is ahead by `skew_s`.

    With a `stretch`, its lease is so many times as long as the driver's, and it renews it just as seldom.
    """

    def __init__(self, testbed: Testbed, skew_s: float = 0, stretch: int = 1) -> None:
        self.leads = False
        self._testbed = testbed
        self._skew_s = skew_s
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._has_exited = False
        timers = testbed.timers
        lease_s = stretch * timers.lease
        if stretch == 1:
            options = set_timing(OPTIONS, lease_s, timers.renew, timers.retry / 2)
        else:
            options = set_timing(OPTIONS, lease_s, 0, 0.4 * lease_s)
        self._candidate = Candidate("", RIVAL, self._loop.time(), min, options)
        testbed.note("start", RIVAL)
        self._run(self._candidate.start(*self._read_clocks()))

    def stop(self) -> None:
        """Release the lock if it is the holder, and exit."""
        if not self._has_exited:
            self._run(self._candidate.stop(*self._read_clocks()))

    def crash(self) -> None:
        """Exit without a release."""
        if self._timer:
            self._timer.cancel()
        if not self._has_exited:
            self._has_exited = True
            self.leads = False
            self._testbed.note("exit", RIVAL)

    def _read_clocks(self) -> tuple[float, float]:
        return self._loop.time(), self._testbed.read_wall_clock() + self._skew_s

    def _run(self, calls: list[Call]) -> None:
        """Serve its requests, and those that follow from the responses. Then set its next timer."""
        pending = deque(calls)
        self._note_leadership()
        while pending:
            number, request = pending.popleft()
            pending += self._candidate.receive(number, self._serve(request), *self._read_clocks())
            self._note_leadership()
        if self._timer:
            self._timer.cancel()
        if (time := self._candidate.next_time()) is None:
            self.crash()
        else:
            self._timer = self._loop.call_at(time, lambda: self._run(self._candidate.advance(*self._read_clocks())))

    def _note_leadership(self) -> None:
        if self.leads != self._candidate.leads:
            self.leads = self._candidate.leads
            self._testbed.note("leading" if self.leads else "stopped", RIVAL)

    def _serve(self, request: Request) -> Response:
        """Serve a request for a Lease on the test's lock, whatever its kind is."""
        stored = self._testbed.stored
        if stored is None and request.method != "POST":
            return Response(404, ApiError(404, "NotFound", "").status())
        if request.method != "GET":
            lease = json.loads(request.body)
            if lease["metadata"].get("resourceVersion") != (stored and stored["metadata"]["resourceVersion"]):
                return Response(409, ApiError(409, "Conflict", "").status())
            times = {name: micro_timestamp(seconds(lease["spec"][name]) + OFFSET_S) for name in TIMES if name in lease["spec"]}
            response = self._testbed.write(RIVAL, lease["spec"] | times)
            if response.code >= 400:
                return response
            stored = response.body
        assert stored is not None
        return Response(200, {"metadata": stored["metadata"], "spec": read_spec(stored)})
