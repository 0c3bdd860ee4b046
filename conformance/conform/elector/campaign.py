"""Runs the tests of an elector side by side in one event loop, and checks each trace.

Tests mostly wait, but starting a process may cost seconds of a processor. So only a few start at a time, the longest tests
first. A test that a busy machine has left undecided is run once more, after the others have started.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Any, NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.conform.elector import scripts
from kubeproof.conformance.conform.elector.driver import DELAY_MIN_S, Launch, Markers
from kubeproof.conformance.conform.elector.locks import LockFormat
from kubeproof.conformance.conform.elector.points import find_points, list_fault_tests, list_possible_names
from kubeproof.conformance.conform.elector.scene import Scene
from kubeproof.conformance.conform.elector.scripts import Test
from kubeproof.conformance.conform.elector.testbed import Testbed, Unfinished
from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.election.trace.causes import NO_DEADLINE
from kubeproof.conformance.systems.election.trace.checking import check_trace
from kubeproof.conformance.systems.election.trace.events import HARNESS, Options, Pings, Timers, Trace

TICK_S = 0.1
TICKS_BETWEEN_SAMPLES = 10
"""Reading the delays of all threads is too costly for each tick."""


class Setup(NamedTuple):
    """The driver and the machine. `epoch` is as in Testbed, and `can_start` gets the numbers of starting and running tests."""

    timers: Timers
    markers: Markers
    launch: Launch
    observe_pings: Callable[[], Awaitable[Pings | None]]
    can_start: Callable[[int, int], bool]
    epoch: float
    only: re.Pattern[str] | None = None
    forbidden: Collection[str] = ()


class CheckedTest(NamedTuple):
    """A test that has run."""

    trace: Trace
    account: Account
    output: Sequence[str]


class Campaign:
    """After `run`, `tests` has the tests by name, and `gaps` what has kept others from running."""

    def __init__(self, setup: Setup, limits: Limits, announce: Callable[[str], None]) -> None:
        self.tests: dict[str, CheckedTest] = {}
        self.gaps: list[Gap] = []
        self.lock: LockFormat | None = None
        self._setup = setup
        self._limits = limits
        self._announce = announce
        self._queue: list[Test] = []
        self._running: dict[asyncio.Task[Trace], tuple[Test, Scene]] = {}
        self._pings: asyncio.Future[Pings | None] | None = None

    async def run(self) -> None:
        """Run all tests, until a limit is reached. Raises InvalidInput if the command is no driver."""
        self._queue.append(scripts.FIRST)
        try:
            await self._supervise()
            await self._consider_pings()
        except LimitReached as limit:
            self.gaps.append(Gap(GapKind.LIMIT, f"{limit}, with {len(self._queue) + len(self._running)} tests to go"))
            self._withhold_blame()
        finally:
            tasks: list[asyncio.Future[Any]] = [*self._running]
            if self._pings:
                tasks.append(self._pings)
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await asyncio.sleep(TICK_S)  # The requests that still hang end when their connections have closed.
        only = self._setup.only
        if only and not self.gaps and not any(map(self._is_selected, self.tests)):
            raise InvalidInput("--only", None, f"expected a pattern that matches the name of a test, got {only.pattern!r}")

    async def _supervise(self) -> None:
        loop = asyncio.get_running_loop()
        ticks = 0
        lag_s = 0.0
        while self._queue or self._running:
            due = loop.time() + TICK_S
            self._limits.check()
            for task in [task for task in self._running if task.done()]:
                test, scene = self._running.pop(task)
                self._finish(test, task.result(), [*scene.testbed.output])
            self._start_next()
            self._announce(f"{len(self.tests)} tests done, {len(self._running)} running, {len(self._queue)} waiting")
            await asyncio.sleep(due - loop.time())
            ticks += 1
            lag_s += loop.time() - due
            for _, scene in self._running.values():
                if lag_s >= DELAY_MIN_S:
                    scene.testbed.note("delay", HARNESS, ms=round(1000 * lag_s))
                for driver in scene.drivers:
                    driver.poll()
                    if ticks % TICKS_BETWEEN_SAMPLES == 0:
                        driver.measure_delay()
            if lag_s >= DELAY_MIN_S:
                lag_s = 0.0

    def _start_next(self) -> None:
        if not self._queue:
            return
        drivers = [driver for _, scene in self._running.values() for driver in scene.drivers]
        starting = sum(driver.is_starting() for driver in drivers)
        if not self._running or self._setup.can_start(starting, len(self._running)):
            test = self._queue.pop(0)
            setup = self._setup
            scene = Scene(Testbed(setup.timers, setup.epoch, self.lock), setup.launch, setup.markers)
            self._running[asyncio.create_task(self._run_test(test, scene))] = test, scene

    async def _run_test(self, test: Test, scene: Scene) -> Trace:
        testbed = scene.testbed
        obstacle = ""
        try:
            try:
                await test.script(scene)
            except Unfinished as error:
                obstacle = str(error)
            await asyncio.sleep(2 * TICK_S)  # A delay of the harness is noticed at the next tick.
            for driver in scene.drivers:
                driver.measure_delay()
            testbed.note("end", HARNESS, text=obstacle)
        finally:
            scene.close()
        self.lock = self.lock or testbed.lock
        return Trace(Options(test.name, testbed.timers, self.lock.kind if self.lock else "lock"), testbed.events)

    def _finish(self, test: Test, trace: Trace, output: Sequence[str]) -> None:
        is_repeated = test.name in self.tests
        account = check_trace(trace, self._setup.forbidden, self._limits)
        self.tests[test.name] = CheckedTest(trace, account, output)
        if test is scripts.FIRST:
            _require_driver(trace, self._setup.markers)
        if account.gaps and not is_repeated and all(finding.excuse for finding in account.findings):
            self._queue.append(test._replace(length=-1) if test.length < scripts.SURVEY_LENGTH else test)
        elif test is scripts.FIRST and self.lock is None:
            self.gaps.append(Gap(GapKind.STOPPED, "the other tests need a driver that acquires a lock"))
        elif test is scripts.FIRST or test in scripts.SURVEYS:
            self._enqueue(test, trace)
        else:
            injected = {event.args.fault for event in trace.events}
            self._queue += [part for fault, part in test.parts.items() if fault not in injected]
        self._queue.sort(key=lambda waiting: -waiting.length)

    def _enqueue(self, survey: Test, trace: Trace) -> None:
        """Add the tests that a survey makes possible."""
        tests = [*list_fault_tests(find_points(trace))]
        if survey is scripts.FIRST:
            self._pings = asyncio.ensure_future(self._setup.observe_pings())
            for other in scripts.SURVEYS:
                if any(map(self._is_selected, list_possible_names(other.name))):
                    self._queue.append(other)
            tests += scripts.TESTS
        for test in tests:
            if self._is_selected(test.name):
                self._queue.append(test)
            else:
                self._queue += [part for part in test.parts.values() if self._is_selected(part.name)]

    def _is_selected(self, name: str) -> bool:
        return self._setup.only is None or bool(self._setup.only.search(name))

    def _list_suspects(self) -> list[str]:
        """Return the tests whose violations the driver's pings may excuse."""
        return [
            name
            for name, (trace, account, _) in self.tests.items()
            if any(finding.code == NO_DEADLINE.id for finding in account.findings)
            and any(event.args.fault == "hanging" for event in trace.events)
        ]

    async def _consider_pings(self) -> None:
        if self._pings is None or not self._list_suspects():
            return
        self._announce("waiting for a ping of HTTP/2")
        while not self._pings.done():
            self._limits.check()
            await asyncio.sleep(TICK_S)
        if pings := self._pings.result():
            for name in self._list_suspects():
                trace, _, output = self.tests[name]
                trace = trace._replace(options=replace(trace.options, pings=pings))
                self.tests[name] = CheckedTest(trace, check_trace(trace, self._setup.forbidden, Limits()), output)

    def _withhold_blame(self) -> None:
        """Drop the tests that cannot be decided without knowing the driver's pings."""
        if self._pings and not (self._pings.done() and self._pings.result() is None):
            for name in self._list_suspects():
                del self.tests[name]


def _require_driver(trace: Trace, markers: Markers) -> None:
    """Raise InvalidInput if the first test shows that the command does not follow the protocol."""
    actions = {event.action for event in trace.events if event.is_of_driver}
    durations = [event.duration_ms for event in trace.events if event.holder]
    problem = ""
    if "request" not in actions:
        problem = f"expected a driver that elects a leader, but {trace.events[-1].args.text}"
    elif "leading" not in actions and durations:
        problem = f"expected a line that matches {markers.leading.pattern} once it holds the lock: flush it, or set --leading"
    elif "leading" not in actions and "exit" in actions:
        ending = next(event.args.text for event in reversed(trace.events) if event.action == "exit")
        problem = f"expected a driver that acquires the lock, but it exits with {ending}"
    elif "leading" in actions and not durations:
        problem = "expected a holder in a Lease, or in the leader annotation of a ConfigMap, when it prints that it is leader"
    elif durations and max(durations) > 2000 * trace.options.timers.lease:
        lease_s = trace.options.timers.lease
        problem = f"expected the duration of ELECTOR_LEASE, {lease_s} s, in its lock, got {max(durations) // 1000} s: set --lease"
    if problem:
        raise InvalidInput("COMMAND", None, problem)
