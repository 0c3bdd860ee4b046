"""Plays the faults `lease-hangs`, `lease-fails` and `lease-lost`: the leader is cut off from its lock, and from nothing else.

A successor may start once the lock's duration has passed since the last renewal. Until then the test only waits. Then play.py
takes a step on which the operator would act, and the record says what it has still written (leadership.py checks that).

The wait is in real time, since the operator's timers are. It is extended by the time for which a busy machine has delayed the
operator, and ends when that is idle. So load cannot make an operator look late. It can make the test late, which the record says.
"""

import asyncio
from collections.abc import Callable, Iterator
from math import inf
from typing import NamedTuple

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.control_plane.locks import read_lock
from kubeproof.conformance.operators.harness.control_plane.server import Origin
from kubeproof.conformance.operators.harness.inputs import FaultKind
from kubeproof.conformance.operators.harness.record import OPERATOR, Cut
from kubeproof.conformance.operators.harness.replicas.replica import CAMPAIGNS, Replica
from kubeproof.conformance.operators.harness.replicas.service import UNAVAILABLE, Service
from kubeproof.conformance.operators.harness.sandbox.load import DelayMeter
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, LockStep
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Response

MARGIN_S = 0.25
"""The time in which a successor takes over. It keeps a timer that is due exactly at the expiry from racing with the step."""
LATENESS_MAX_S = 1.5
"""If the step comes later than this after the expiry, an operator that does not act on it may have stopped too late."""
POLL_S = 0.25
JITTER_FACTOR = 1.2
WRITING_S = 5
"""How much longer a test follows an operator that has written after the expiry, unless that comes to rest."""


class Attempt(NamedTuple):
    """A request for a lock during the cut, with the operator's time of its arrival."""

    call: Call
    time: float


class Partition:
    """Cuts the present leader off from its locks. The `kind` of fault says what becomes of its requests for them.

    The *operator's time* is real time without the delays that a busy machine has caused it.
    """

    def __init__(self, cluster: Cluster, service: Service, lock_step: LockStep, log: Log, kind: FaultKind) -> None:
        self._cluster = cluster
        self._service = service
        self._lock_step = lock_step
        self._log = log
        self._kind = kind
        self._election = service.election
        self._replica = lock_step.leader
        self._meter = DelayMeter(cluster.wall.read)
        self._meter.measure_s(self._replica.process.pids)
        self._delay_s = 0.0
        self._started_at = 0.0
        self._renewed_at = 0.0
        self._alive_at = 0.0
        """The operator's latest time at which it had acted on all timers that were due, and had not exited."""
        self._attempts: list[Attempt] = []
        self._lock_writes: list[Attempt] = []
        """The attempts to write a lock that have hung at the first late write of the operator, or since."""
        self._was_waiting = False
        """Whether a request for a lock has hung at that moment."""
        assert self._election.longest
        self.cut = Cut(self._election.longest, replica=self._replica.number)
        """What has been observed so far."""

    @property
    def has_exited(self) -> bool:
        """Whether the operator has exited, which is the usual way to step down."""
        return self._replica.process.exit_code is not None

    async def start(self) -> None:
        """Cut the leader off just after its next renewal, so that no earlier delay can have shifted its timers."""
        election = self._election
        renewed_at = election.renewed_at
        await self._wait(self._read_time() + self.cut.lock.duration_s, lambda: election.renewed_at > renewed_at, SLICE_S)
        self._started_at = self._read_time()
        self._renewed_at = election.renewed_at
        self._lock_step.intercept = self._intercept

    async def await_expiry(self) -> None:
        """Serve the operator until a successor may start, or until it has exited."""
        lock = self.cut.lock
        if self._kind == "lease-lost":  # The successor has started, and only from now on can the former leader learn that.
            await self._wait(self._read_time() + lock.duration_s + MARGIN_S)
            return
        await self._wait(self._started_at + lock.duration_s + MARGIN_S)
        age_s = self._measure_age_s()
        self.cut = self.cut._replace(is_overdue=age_s > lock.duration_s + LATENESS_MAX_S)
        if not self.has_exited:
            text = f"{lock} has expired, {age_s:.1f} s after its last renewal: a successor may start"
            self._log.note_role(self._replica, text, "runs")

    def end(self) -> None:
        """Let the requests for locks succeed again. Those that hang fail, as they do when a connection is reset."""
        self._lock_step.intercept = lambda _replica, _call: False
        self.cut = self.cut._replace(end=len(self._cluster.writes))
        for attempt in self._attempts:
            _fail_soon(attempt.call)

    async def observe_work(self, patience_s: float) -> None:
        """Run until the operator has acted on the step that was just taken, or has ignored it for its patience."""
        silence = self._lock_step.silence
        self.cut = self.cut._replace(position=len(self._cluster.writes))
        turns = None
        writing_until = inf
        while not self.has_exited and silence.in_step_s < writing_until:
            await self._serve(turns)
            turns = None
            has_written = bool(self.cut.list_late_writes(self._cluster.writes))
            if has_written:
                self._note_late_request()
                writing_until = min(writing_until, silence.in_step_s + WRITING_S)
            if silence.missing_s > 0 and silence.unchanged_s < patience_s:
                await self._lock_step.sleep(min(silence.missing_s, POLL_S))
            elif self._cluster.jump():
                turns = self._cluster.components.sync()
            elif has_written or silence.unchanged_s >= patience_s:
                break
            else:
                await self._lock_step.sleep(POLL_S)
        if self.cut.list_late_writes(self._cluster.writes) and self._attempts:
            await self._find_cause()

    # ---- time

    async def _wait(self, until: float, is_over: Callable[[], bool] = lambda: False, poll_s: float = POLL_S) -> None:
        """Serve the operator until this time of its own, or until it exits. That is no part of the time that a step may take."""
        silence = self._lock_step.silence
        in_step_s = silence.in_step_s
        while True:
            was_over = is_over()
            await self._serve()
            if was_over or self._alive_at >= until or self.has_exited:
                silence.in_step_s = in_step_s
                return
            await self._lock_step.sleep(min(until - self._alive_at, poll_s))

    async def _serve(self, turns: Iterator[None] | None = None) -> None:
        """Serve the operator until it is idle."""
        now = self._cluster.wall.read()
        await self._lock_step.sleep(0)  # It makes the lock step look at the processes again.
        await self._lock_step.work(turns)
        delay_s = self._meter.measure_s(self._replica.process.pids)
        if not self.has_exited:
            self._delay_s += delay_s
            self._alive_at = now - self._delay_s

    def _read_time(self) -> float:
        return self._cluster.wall.read() - self._delay_s

    def _measure_age_s(self) -> float:
        """Return the real time since the last renewal."""
        return self._cluster.wall.read() - self._renewed_at

    # ---- requests

    def _intercept(self, replica: Replica, call: Call) -> bool:
        """Take a request that has just arrived if the fault hits it, and return whether it does."""
        is_for_lock = call.attributes.verb != "watch" and bool(self._election.list_requested(call))
        if replica is not self._replica:
            if is_for_lock and self._kind == "lease-fails":  # An outage of the API server hits the standbys, too.
                replica.may_exit = True
                replica.milestones.discard(CAMPAIGNS)
                _fail_soon(call)
                return True
            return False
        if not is_for_lock:
            if self.cut.position is not None and call.request.method != "GET" and not self._service.is_background(call):
                self._note_late_request()
            return False
        if self._kind == "lease-lost":
            return False
        attempt = Attempt(call, self._read_time())
        self._attempts.append(attempt)
        if self._kind == "lease-fails":
            _fail_soon(call)
        elif self.cut.active_s is not None:
            self._reveal(attempt)
        return True

    def _note_late_request(self) -> None:
        """Note a write request after the expiry, if it is the first."""
        if self.cut.active_s is not None:
            return
        self.cut = self.cut._replace(active_s=self._measure_age_s())
        if self._kind == "lease-hangs" and self._attempts and not self._attempts[-1].call.response.done():
            self._was_waiting = True
            self._reveal(self._attempts[-1])

    def _reveal(self, attempt: Attempt) -> None:
        """Serve a read of the lock, or keep a write. A renewal and a release may both start with a read."""
        if attempt.call.request.method == "GET":
            self._lock_step.serve_background(self._replica, attempt.call)
        else:
            self._lock_writes.append(attempt)

    # ---- what client-go allows, too

    async def _find_cause(self) -> None:
        """Follow an operator that has written too late, to find out whether it steps down as client-go does.

        client-go gives up a renew deadline after its first failed request, and may then try to release the lock for another
        one. It accepts any deadline between 1.2 retry periods and the lock's duration (NewLeaderElector).
        """
        duration_s = self.cut.lock.duration_s
        first = self._attempts[0]
        latest = first.time + duration_s + MARGIN_S
        await self._wait(latest, lambda: self._find_release() is not None)
        release = self._find_release()
        if release:
            self._log.note("process", f"{self._log.name(self._replica)} has tried to release {self.cut.lock}", self._replica)
            await self._wait(self._read_time() + duration_s, release.call.response.cancelled)
            if not (self.has_exited or release.call.response.cancelled()):
                return
            if self._was_waiting and release is self._lock_writes[0]:
                # That the work ends with the attempt is left to `lease-fails`, in which that takes no time.
                self.cut = self.cut._replace(cause="release")
                return
            await self._wait(release.time + duration_s)
        has_given_up_in_time = (release.time if release else self._alive_at) < latest
        retry_period_s = first.time - self._started_at
        if self.has_exited and has_given_up_in_time and self._read_time() - first.time > JITTER_FACTOR * retry_period_s:
            self.cut = self.cut._replace(cause="timers")

    def _find_release(self) -> Attempt | None:
        return next((attempt for attempt in self._lock_writes if self._is_release(attempt.call)), None)

    def _is_release(self, call: Call) -> bool:
        """Whether a request would leave the lock without a holder. The API server decodes it, and does not apply it."""
        writes: list[Write] = []

        def refuse(write: Write) -> bool:
            writes.append(write)
            return False

        self._cluster.start_request(call.request, Origin(OPERATOR, call.attributes.verb, refuse))
        return any(read_lock(write, self._cluster.step) is None for write in writes)


def _fail_soon(call: Call) -> None:
    """Respond with 503. With an immediate response, a client that retries without a backoff would never be idle."""
    asyncio.get_running_loop().call_later(SLICE_S, call.respond, Response(UNAVAILABLE.code, UNAVAILABLE.status()))
