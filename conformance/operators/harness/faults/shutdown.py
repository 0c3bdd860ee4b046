"""Plays the clean shutdown of a replica: it gets SIGTERM, is served until it exits, and is killed if that takes too long.

The patience of the test stands for the grace period of the pod. replicas/election.py checks what a leader writes after its
release.
"""

from collections.abc import Awaitable, Callable

from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.record import Lock
from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.launcher import Launcher
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, LockStep
from kubeproof.impl.apiserver.messages import Response

EXIT_POLL_S = 0.5
"""How often a waiting test checks whether the operator has exited."""
IN_FLIGHT_S = 0.5
"""How long a write of the leader takes if that gets SIGTERM meanwhile."""


class Shutdowns:
    """The shutdowns in one test. `sleep` waits for the replicas, and ends the test if objects never stop changing."""

    def __init__(
        self,
        launcher: Launcher,
        election: Election,
        lock_step: LockStep,
        log: Log,
        sleep: Callable[[float], Awaitable[None]],
        patience_s: float,
        *,
        overrides_lease: bool,
    ) -> None:
        self._launcher = launcher
        self._election = election
        self._lock_step = lock_step
        self._log = log
        self._sleep = sleep
        self._patience_s = patience_s
        self._overrides_lease = overrides_lease
        self.has_released_lock = False
        self.kept_lock: Lock | None = None
        self._last_write: Call | None = None
        """The request that was in flight when the leader got SIGTERM."""

    def start_at_write(self, leader: Replica, call: Call) -> None:
        """Send SIGTERM to a leader whose write has not been applied yet."""
        call.is_in_flight = True
        self._last_write = call
        self._lock_step.note_response(call, Response(200, {}))  # It has not failed, so the test need not wait for a retry.
        self._launcher.terminate(leader)

    async def vacate(self, leader: Replica) -> None:
        """Send SIGTERM to an idle leader, and return as soon as it has released its lock or has ended."""
        self._launcher.terminate(leader)
        await self.await_exit(leader, self._patience_s, lambda: not self._election.is_holder(leader))
        if leader.process.exit_code is not None or self._election.is_holder(leader):
            await self.finish(leader)

    async def finish(self, replica: Replica) -> None:
        """Serve a replica that has got SIGTERM until it exits. It can react to that before its last write arrives."""
        if call := self._last_write:
            self._last_write = None
            await self.await_exit(replica, IN_FLIGHT_S)
            if replica.process.exit_code is None and not call.response.done():
                call.is_in_flight = False
                self._log.note_limit("write_in_flight", "handover")
                await self._lock_step.serve(replica, call)
        await self.await_exit(replica, self._patience_s)
        if replica.process.exit_code is None:
            self._log.warn(f"{self._log.title} has not exited {self._patience_s:g} s after SIGTERM, and was killed")
        if replica.role == "leader" and not replica.is_older:
            self._note_release(replica)
        self._launcher.end(replica, "is killed" if replica.process.exit_code is None else "exits")
        self._lock_step.disturb()

    def _note_release(self, leader: Replica) -> None:
        lock = self._election.longest
        if not lock or lock.is_for_life:
            return
        if not self._election.is_holder(leader):
            self.has_released_lock = True
            return
        self.kept_lock = lock
        if leader.process.exit_code is not None:  # Else it has got the warning that it does not exit.
            wait = f"for up to {lock.duration_s:g} s" if lock.duration_s and not self._overrides_lease else "until that expires"
            self._log.warn(
                f"{self._log.title} does not release {lock} at SIGTERM, so each rolling update leaves it without a leader "
                f"{wait}: stop its work, release the lock, and only then exit"
            )

    async def await_exit(self, replica: Replica, patience_s: float, is_over: Callable[[], bool] = lambda: False) -> None:
        """Serve all replicas until this one exits, or nothing has changed for some time."""
        await self._lock_step.work()
        silence = self._lock_step.silence
        while replica.process.exit_code is None and silence.unchanged_s < patience_s and not is_over():
            await self._sleep(min(max(SLICE_S, silence.unchanged_s), EXIT_POLL_S))
            await self._lock_step.work()
