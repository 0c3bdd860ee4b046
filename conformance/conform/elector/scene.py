"""The candidates of one test, and the phases of which the scripts are made: leading, stepping down, taking over."""

import asyncio
from collections.abc import Callable
from functools import partial

from kubeproof.conformance.conform.elector.driver import Driver, Launch, Markers
from kubeproof.conformance.conform.elector.rival import Rival
from kubeproof.conformance.conform.elector.testbed import Testbed, Unfinished
from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.systems.election.trace.events import WITHOUT_FAULT, Fault
from kubeproof.conformance.systems.election.trace.progress import EXITS_MAX, compute_patience_s

SETTLING_S = 0.2
"""The time for a process to read a response."""
OVERTIME = 0.75
"""A leader that should have stopped is watched for so many further lease durations."""


class Scene:
    """`driver` is the first copy of the driver, which has not started yet."""

    def __init__(self, testbed: Testbed, launch: Launch, markers: Markers) -> None:
        self.testbed = testbed
        self.timers = testbed.timers
        self.drivers: list[Driver] = []
        self.handed_over: list[Fault] = []
        """The faults that the script has not come to, and that are to get tests of their own."""
        self._rivals: list[Rival] = []
        self._launch = launch
        self._markers = markers
        self.driver = self.add_driver()

    def add_driver(self) -> Driver:
        """Return a further copy of the driver."""
        self.drivers.append(Driver(f"driver-{len(self.drivers) + 1}", self.testbed, self._launch, self._markers))
        return self.drivers[-1]

    def start_rival(self, skew_s: float = 0, stretch: int = 1) -> Rival:
        """Start the reference as a candidate."""
        self._rivals.append(Rival(self.testbed, skew_s, stretch))
        return self._rivals[-1]

    def close(self) -> None:
        """End all candidates."""
        for rival in self._rivals:
            rival.crash()
        for driver in self.drivers:
            driver.close()

    async def wait_for_progress(self, condition: Callable[[], object]) -> bool:
        """Wait for a condition until a driver that is not leader violates `a_candidate_leads`. Return whether it holds."""
        return await self.testbed.wait(condition, compute_patience_s(self.timers, self.testbed.duration_ms) + SETTLING_S)

    async def elect(self, driver: Driver, when: str = "") -> None:
        """Wait until a driver is leader. It is started again when it exits. Raises Unfinished, whose text ends with `when`."""
        for _ in range(EXITS_MAX + 1):
            if not driver.is_running:
                await driver.start()
            await self.wait_for_progress(lambda: driver.leads or not driver.is_running)
            if driver.is_running:
                break
        if not driver.leads:
            raise Unfinished(f"{driver.name} does not become leader {when}".strip())

    async def lead(self) -> None:
        """Let the first driver become leader, and return between two of its renewals. Raises Unfinished."""
        driver = self.driver
        await self.elect(driver, WITHOUT_FAULT)
        await asyncio.sleep(self.timers.retry / 2)  # client-go renews a first time immediately.
        if not await self.wait_for_renewal():
            what = "does not renew the lock" if driver.leads else "steps down"
            raise Unfinished(f"{driver.name} {what} {WITHOUT_FAULT}")
        await asyncio.sleep(SETTLING_S)

    async def follow(self, skew_s: float = 0, stretch: int = 1) -> None:
        """Start the first driver under a rival, and return after its first attempt. Raises Unfinished."""
        await self.driver.start(partial(self.start_rival, skew_s, stretch))
        await asyncio.sleep(self.timers.retry / 2)

    async def wait_for_renewal(self) -> bool:
        """Wait until the first driver renews or steps down, or clearly should have. Return whether it has renewed as leader."""
        driver = self.driver
        timers = self.timers
        renewals = driver.renewals
        allowed_s = max(timers.retry + 2 * timers.renew, timers.lease, self.testbed.duration_ms / 1000)
        await self.testbed.wait(lambda: not driver.leads or driver.renewals > renewals, allowed_s + OVERTIME * timers.lease)
        return driver.leads and driver.renewals > renewals

    async def watch_leader(self) -> None:
        """Watch the first driver renew twice, if it is leader. The first renewal may still follow from its acquisition."""
        for _ in range(2):
            await asyncio.sleep(self.timers.retry / 2)
            if not await self.wait_for_renewal():
                return

    async def wait_for_rival(self, rival: Rival) -> None:
        """Wait until a rival has taken over. Raises Unfinished."""
        if not await self.wait_for_progress(lambda: rival.leads):
            raise Unfinished("the rival does not become leader")

    async def wait_for_release(self) -> None:
        """Give the first driver the time to release the lock, and to exit."""
        timeout_s = self.timers.lease if self.driver.is_terminating else self.timers.retry + 1
        await self.testbed.wait(lambda: not self.driver.is_running, timeout_s)

    async def recover(self) -> None:
        """End the faults and the rivals, and wait until the first driver is leader, unless it exits or is shut down."""
        driver = self.driver
        if driver.leads and is_accepting():  # If that is accepted, the rest of the test must still show other mistakes.
            driver.heal()
            await self.wait_for_renewal()
        if driver.leads:
            return
        driver.heal()
        await self.wait_for_release()
        for rival in self._rivals:
            rival.stop()
        if not driver.is_terminating:
            await self.wait_for_progress(lambda: driver.leads or not driver.is_running)
