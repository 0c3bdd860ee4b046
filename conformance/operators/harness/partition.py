"""Plays the faults `lease-hangs` and `lease-fails`: the leader is cut off from its lock, and from nothing else.

A successor may start once the lock's duration has passed since the last renewal. Until then the test only waits. Then play.py
takes a step on which the operator would act, and the record says what it has still written (leadership.py checks that).

The wait is in real time, since the operator's timers are. It is extended by the time for which a busy machine has delayed the
operator, and ends when that is idle. So load cannot make an operator look late. It can make the test late, which the record says.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from kubeproof.conformance.operators.harness.cluster import Cluster
from kubeproof.conformance.operators.harness.endpoint import Call
from kubeproof.conformance.operators.harness.load import DelayMeter
from kubeproof.conformance.operators.harness.lock_step import SLICE_S, LockStep
from kubeproof.conformance.operators.harness.locks import read_lock
from kubeproof.conformance.operators.harness.log import Log
from kubeproof.conformance.operators.harness.record import OPERATOR, Cut
from kubeproof.conformance.operators.harness.server import LEASES, Origin
from kubeproof.conformance.operators.harness.service import Service
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.messages import Response

MARGIN_S = 0.25
"""The time in which a successor takes over. It keeps a timer that is due exactly at the expiry from racing with the step."""
LATENESS_MAX_S = 1.5
"""If the step comes later than this after the expiry, an operator that does not act on it may have stopped too late."""
POLL_S = 0.25
WRITING_S = 5
"""How much longer a test follows an operator that has written after the expiry, unless that comes to rest."""


class Partition:
    """Cuts the present leader off from its locks. Its requests for them get the `error`, or without one no response."""

    def __init__(self, cluster: Cluster, service: Service, lock_step: LockStep, log: Log, error: Response | None) -> None:
        self._cluster = cluster
        self._service = service
        self._lock_step = lock_step
        self._log = log
        self._error = error
        self._replica = lock_step.leader
        self._locks = [lock for lock in service.held_locks.values() if lock.is_contested]
        self._attempts: list[Call] = []
        """The requests for the locks since the cut."""
        self._decisive: int | None = None
        """The index of the attempt that shows what the elector was doing at the first late write, if one was in flight."""
        self.cut = Cut(max(self._locks, key=lambda lock: lock.duration_s))
        """What has been observed so far."""

    @property
    def has_exited(self) -> bool:
        """Whether the operator has exited, which is the usual way to step down."""
        return self._replica.process.exit_code is not None

    async def start(self) -> None:
        """Cut the leader off just after its next renewal, so that no earlier delay can have shifted its timers."""
        renewed_at = self._service.renewed_at
        await self._wait(self.cut.lock.duration_s, lambda: self._service.renewed_at > renewed_at, SLICE_S)
        self._lock_step.intercept = self._intercept

    async def await_expiry(self) -> None:
        """Serve the operator until a successor may start, or until it has exited."""
        lock = self.cut.lock
        await self._wait(lock.duration_s + MARGIN_S)
        age_s = self._measure_age_s()
        self.cut = self.cut._replace(is_overdue=age_s > lock.duration_s + LATENESS_MAX_S)
        if not self.has_exited:
            self._log.note("process", f"{lock} has expired, {age_s:.1f} s after its last renewal: a successor may start")

    async def observe_work(self, patience_s: float) -> None:
        """Run until the operator has acted on the step that was just taken, or has ignored it for its patience."""
        lock_step = self._lock_step
        silence = lock_step.silence
        self.cut = self.cut._replace(position=len(self._cluster.writes))
        turns = None
        writing_until = None
        while not self.has_exited:
            await lock_step.work(turns)
            turns = None
            has_written = bool(self.cut.list_late_writes(self._cluster.writes))
            if has_written and writing_until is None:
                self._note_late_request()
                writing_until = silence.in_step_s + WRITING_S
            if writing_until is not None and silence.in_step_s > writing_until:
                break
            if silence.missing_s > 0 and silence.unchanged_s < patience_s:
                await lock_step.sleep(min(silence.missing_s, POLL_S))
            elif self._cluster.jump():
                turns = self._cluster.components.sync()
            elif has_written or silence.unchanged_s >= patience_s:
                break
            else:
                await lock_step.sleep(POLL_S)
        if self.cut.list_late_writes(self._cluster.writes):
            await self._follow_release()

    async def _wait(self, seconds: float, is_over: Callable[[], bool] = lambda: False, poll_s: float = POLL_S) -> None:
        """Serve the operator until it has had this much time, and has acted on the timers that are due by then."""
        meter = DelayMeter(self._cluster.wall.read)
        meter.measure_s(self._replica.process.pids)
        end = self._cluster.wall.read() + seconds
        while True:
            now = self._cluster.wall.read()
            was_over = is_over()
            await self._lock_step.sleep(0)  # It makes the lock step look at the processes again.
            await self._lock_step.work()
            end += meter.measure_s(self._replica.process.pids)
            remaining_s = end - now
            if was_over or remaining_s <= 0 or self.has_exited:
                return
            await self._lock_step.sleep(min(remaining_s, poll_s))

    def _measure_age_s(self) -> float:
        return self._cluster.wall.read() - self._service.renewed_at

    # ---- requests

    def _intercept(self, call: Call) -> bool:
        """Take a request that has just arrived if it is for a lock, and return whether it is."""
        if not self._is_for_lock(call):
            if self.cut.position is not None and call.request.method != "GET" and not self._service.is_background(call):
                self._note_late_request()
            return False
        self._attempts.append(call)
        if self._error:
            # With an immediate response, a client that retries without a backoff would never be idle.
            asyncio.get_running_loop().call_later(SLICE_S, call.respond, self._error)
        return True

    def _is_for_lock(self, call: Call) -> bool:
        attributes = call.attributes
        if attributes.verb == "watch":
            return False  # It has no events, since nothing writes the lock.
        for lock in self._locks:
            if (call.resource, attributes.namespace) == (lock.key.resource, lock.key.namespace):
                # A creation and a list have no name in their paths.
                if attributes.name == lock.key.name or (call.resource == LEASES and not attributes.name):
                    return True
        return False

    def _note_late_request(self) -> None:
        """Note the first write request after the expiry, and respond to a read of the lock that hangs.

        A renewal and a release may both start with a read, so only the write that follows tells them apart. That hangs, too.
        """
        if self.cut.active_s is not None:
            return
        self.cut = self.cut._replace(active_s=self._measure_age_s())
        if self._error or not self._attempts or self._attempts[-1].response.done():
            return
        self._decisive = len(self._attempts) - 1
        if self._attempts[-1].request.method == "GET":
            self._decisive += 1
            self._lock_step.serve_background(self._replica, self._attempts[-1])

    # ---- a late release

    async def _follow_release(self) -> None:
        """Find out whether the operator has written while it tried to release its lock, with a deadline.

        client-go gives that attempt a renew deadline, which is shorter than the lock's duration. That the work ends
        with it is left to `lease-fails`, in which the attempt takes no time.
        """
        if self._decisive is None or self._decisive >= len(self._attempts):
            return
        attempt = self._attempts[self._decisive]
        if not self._is_release(attempt):
            return
        self._log.note("process", f"{self._log.title} has meanwhile tried to release {self.cut.lock}", self._replica)
        await self._wait(self.cut.lock.duration_s, attempt.response.cancelled)
        self.cut = self.cut._replace(is_releasing=self.has_exited or attempt.response.cancelled())

    def _is_release(self, call: Call) -> bool:
        """Whether a request would leave the lock without a holder. The API server decodes it, and does not apply it."""
        writes: list[Write] = []

        def refuse(write: Write) -> bool:
            writes.append(write)
            return False

        self._cluster.start_request(call.request, Origin(OPERATOR, call.attributes.verb, refuse))
        return any(read_lock(write, self._cluster.step) is None for write in writes)
