"""Runs the tests of an elector side by side in one event loop, and checks each trace.

Tests mostly wait, but starting a process may cost seconds of a processor. So only a few start at a time, the longest tests
first. A test that a busy machine has left undecided is run once more, after the others have started.
"""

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
from kubeproof.conformance.operators.harness.control_plane.server import LEADER
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys
from kubeproof.conformance.systems.election.trace.causes import CAUSES, NO_DEADLINE
from kubeproof.conformance.systems.election.trace.checking import check_trace
from kubeproof.conformance.systems.election.trace.events import ADMIN, HARNESS, Options, Pings, Timers, Trace

TICK_S = 0.1
TICKS_BETWEEN_SAMPLES = 10
"""Reading the delays of all threads is too costly for each tick."""


class Plan(NamedTuple):
    """What the user has asked for."""

    command: Sequence[str]
    timers: Timers
    markers: Markers
    only: re.Pattern[str] | None = None
    forbidden: Collection[str] = ()
    existing: LockFormat | None = None
    """The lock with which each test starts, if the driver does not create it."""
    jobs: int | None = None
    options: Sequence[str] = ()
    """The options with which a command line repeats a test, without `--forbid`."""
    names_stop: bool = False
    """Whether the user has chosen the marker for the end of the work. A test must then end a leader, whatever `only` selects."""


class Machine(NamedTuple):
    """Where the driver runs. `epoch` is as in Testbed, and `can_start` gets the number of processes that are starting."""

    launch: Launch
    observe_pings: Callable[[], Awaitable[Pings | None]]
    can_start: Callable[[int], bool]
    epoch: float


class CheckedTest(NamedTuple):
    """A test that has run."""

    trace: Trace
    account: Account
    output: Sequence[str]


class Campaign:
    """After `run`, `tests` has the tests by name, and `gaps` what has kept others from running."""

    def __init__(self, plan: Plan, machine: Machine, limits: Limits, announce: Callable[[str], None]) -> None:
        self.tests: dict[str, CheckedTest] = {}
        self.gaps: list[Gap] = []
        self.lock = plan.existing
        self.plan = plan
        self._machine = machine
        self._limits = limits
        self._announce = announce
        self._queue: list[Test] = []
        self._running: dict[asyncio.Task[Trace], tuple[Test, Scene]] = {}
        self._pings: asyncio.Future[Pings | None] | None = None

    @property
    def unfinished(self) -> list[str]:
        """The names of the tests that a limit has kept from their ends."""
        return [test.name for test in (*self._queue, *(test for test, _ in self._running.values()))]

    async def run(self) -> None:
        """Run all tests, until a limit is reached. Raises InvalidInput if the command is no driver."""
        self._queue.append(scripts.FIRST)
        try:
            await self._supervise()
            await self._consider_pings()
        except LimitReached as limit:
            self.gaps.append(Gap(GapKind.LIMIT, f"{limit}, with {len(self.unfinished)} tests to go", limit=limit.limit))
            self._withhold_blame()
        finally:
            tasks: list[asyncio.Future[Any]] = [*self._running]
            if self._pings:
                tasks.append(self._pings)
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await asyncio.sleep(TICK_S)  # The requests that still hang end when their connections have closed.
        only = self.plan.only
        if only and not self.gaps and not any(map(self._is_selected, self.tests)):
            raise InvalidInput("--only", None, f"expected a pattern that matches the name of a test, got {only.pattern!r}")

    async def _supervise(self) -> None:
        loop = asyncio.get_running_loop()
        ticks = 0
        lag_s = 0.0
        while self._queue or self._running:
            due = loop.time() + TICK_S
            self._limits.check()
            for test, scene in self._running.values():
                self._queue += [test.parts[fault] for fault in scene.handed_over]
                scene.handed_over.clear()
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
        if not self._queue or len(self._running) == self.plan.jobs:
            return
        drivers = [driver for _, scene in self._running.values() for driver in scene.drivers]
        if not self._running or self._machine.can_start(sum(driver.is_starting() for driver in drivers)):
            test = max(self._queue, key=lambda waiting: waiting.length)
            self._queue.remove(test)
            scene = Scene(Testbed(self.plan.timers, self._machine.epoch, self.lock), self._machine.launch, self.plan.markers)
            self._running[asyncio.create_task(self._run_test(test, scene))] = test, scene

    async def _run_test(self, test: Test, scene: Scene) -> Trace:
        testbed = scene.testbed
        obstacle = ""
        if self.plan.existing:
            testbed.write(ADMIN, {})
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
        account = check_trace(trace, self.plan.forbidden, self._limits)
        self.tests[test.name] = CheckedTest(trace, account, output)
        if test is scripts.FIRST:
            _require_driver(trace, self.plan.markers)
        if account.gaps and not is_repeated and all(finding.excuse for finding in account.findings):
            self._queue.append(test._replace(length=-1) if test.length < scripts.SURVEY_LENGTH else test)
        elif test is scripts.FIRST and not any(event.holder for event in trace.events):
            self.gaps.append(Gap(GapKind.STOPPED, "the other tests need a driver that acquires a lock"))
        elif test is scripts.FIRST or test in scripts.SURVEYS:
            self._enqueue(test, trace)
            if trace.events[-1].args.text and not account.gaps:  # A violation has ended it, so it has no points.
                self.gaps.append(
                    Gap(GapKind.STOPPED, f"the test {test.name} fails without a fault, so its variants with faults have not run")
                )

    def _enqueue(self, survey: Test, trace: Trace) -> None:
        """Add the tests that a survey makes possible."""
        tests = [*list_fault_tests(find_points(trace))]
        if survey is scripts.FIRST:
            self._pings = asyncio.ensure_future(self._machine.observe_pings())
            for other in scripts.SURVEYS:
                tries_marker = self.plan.names_stop and other.name == scripts.RELEASE
                if tries_marker or _is_control(other) or any(map(self._is_selected, list_possible_names(other.name))):
                    self._queue.append(other)
            tests += [test for test in scripts.TESTS if test is not scripts.DELETION or not self.plan.existing]
        for test in tests:
            if self._is_selected(test.name):
                self._queue.append(test)
            else:
                self._queue += [part for part in test.parts.values() if self._is_selected(part.name)]

    def _is_selected(self, name: str) -> bool:
        return self.plan.only is None or bool(self.plan.only.search(name))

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
                self.tests[name] = CheckedTest(trace, check_trace(trace, self.plan.forbidden, Limits()), output)

    def _withhold_blame(self) -> None:
        """Drop the tests that cannot be decided without knowing the driver's pings."""
        if self._pings and not (self._pings.done() and self._pings.result() is None):
            for name in self._list_suspects():
                del self.tests[name]


def _is_control(survey: Test) -> bool:
    """Whether a survey is needed to tell an accepted mistake with unusual records from the same mistake with all records."""
    words = {word for key in get_accepted_keys() for word in key.split()}
    has_special = any(cause.is_special and cause.id in words for cause in CAUSES.values())
    return has_special and survey.name in (scripts.FOLLOW, scripts.TAKEOVER)


def _require_driver(trace: Trace, markers: Markers) -> None:
    """Raise InvalidInput if the first test shows that the command does not follow the protocol."""
    actions = {event.action for event in trace.events if event.is_of_driver}
    durations = [event.duration_ms for event in trace.events if event.holder]
    codes = {event.args.code for event in trace.events if event.action == "response"}
    lease_s = trace.options.timers.lease
    problem = ""
    if "request" not in actions:
        problem = f"expected a driver that elects a leader, but {trace.events[-1].args.text}"
    elif codes == {401}:
        problem = "expected the token of KUBECONFIG or of the service account in its requests, which all get 401 Unauthorized"
    elif "leading" not in actions and durations:
        problem = f"expected a line that matches {markers.leading.pattern} once it holds the lock: flush it, or set --leading"
    elif "leading" not in actions and "exit" in actions:
        ending = next(event.args.text for event in reversed(trace.events) if event.action == "exit")
        problem = f"expected a driver that acquires the lock, but it exits with {ending}"
    elif "leading" in actions and not durations:
        problem = f"expected a leader to be the holderIdentity in the Lease ELECTOR_NAME, or in the annotation {LEADER}"
        problem += "; no other format of lock can be tested"
    elif durations and max(durations) / 1000 > 2 * lease_s:  # The tests would be too short for it.
        problem = f"expected the duration of ELECTOR_LEASE, {lease_s} s, in its lock, got {max(durations) // 1000} s: set --lease"
    if problem:
        raise InvalidInput("COMMAND", None, problem)
