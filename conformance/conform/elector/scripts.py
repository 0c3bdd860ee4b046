"""The tests of an elector (docs/reference/elector-tests.md). A script causes faults and waits; it decides nothing.

Five *surveys* have no fault. The requests in their traces are the *points* at which further tests inject each fault.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from functools import partial
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM, Signals
from typing import NamedTuple

from kubeproof.conformance.conform.elector.locks import DURATION, TIMES
from kubeproof.conformance.conform.elector.scene import SETTLING_S, Scene
from kubeproof.conformance.conform.elector.testbed import Unfinished
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.election.trace.changes import list_changes, list_releases
from kubeproof.conformance.systems.election.trace.events import ADMIN, READS, RIVAL, Event, Fault, Trace
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import micro_timestamp

CREATE = "create"
TAKEOVER = "takeover"
FOLLOW = "follow"
RENEW = "renew"
RELEASE = "release"
ERRORS: tuple[Fault, ...] = ("refused", "409", "429", "500", "502", "lost")
"""The faults that end a request immediately. A lost response is last, since that write changes the lock."""
ONLY_OF_WRITES = ("409", "lost", "late-request")
LENGTHS = {CREATE: 4, TAKEOVER: 5, FOLLOW: 5, RENEW: 3, RELEASE: 2}
"""The `length` of the tests in each phase."""
WRITES = ("create", "update", "patch", "delete")
SHORT_LEASE_S = 2
"""The duration in the record of a rival that has crashed, so that a takeover costs little time."""
SKEW_S = 3600
POINTS_OF_VERB = 2
STRETCH = 4


class Test(NamedTuple):
    """`length` is roughly the number of lease durations that it takes at worst, so that the longest can start first."""

    name: str
    script: Callable[[Scene], Awaitable[None]]
    length: int
    parts: Mapping[Fault, Test] = {}
    """For a test of several faults, a test of each one alone. Those run that it has not come to."""


class Point(NamedTuple):
    """A request in a phase: the first with its verb after so many `skips`."""

    phase: str
    verb: str
    skips: int = 0

    @property
    def name(self) -> str:
        return f"{self.phase}-{self.verb}" + (f"{self.skips + 1}" if self.skips else "")


# ---- records that a driver finds


def _make_spec(scene: Scene, holder: str, duration_s: int, skew_s: int = 0) -> Object:
    times = dict.fromkeys(TIMES, micro_timestamp(scene.testbed.read_wall_clock() + skew_s))
    return {"holderIdentity": holder, DURATION: duration_s, "leaseTransitions": 1, **times}


def _leave_expiring_lock(scene: Scene) -> None:
    scene.testbed.write(RIVAL, _make_spec(scene, RIVAL, SHORT_LEASE_S))


def _leave_empty_lock(scene: Scene) -> None:
    scene.testbed.write(ADMIN, {})


def _leave_released_lock(scene: Scene) -> None:
    scene.testbed.write(ADMIN, _make_spec(scene, "", 1))


def _leave_lock_without_times(scene: Scene) -> None:
    scene.testbed.write(RIVAL, {"holderIdentity": RIVAL, DURATION: SHORT_LEASE_S})


def _leave_lock_of_the_future(scene: Scene) -> None:
    scene.start_rival(SKEW_S).crash()


async def _take_over(leave: Callable[[Scene], None], scene: Scene) -> None:
    await scene.driver.start(partial(leave, scene))
    await scene.elect(scene.driver)


# ---- faults at one request


async def _provoke(scene: Scene, point: Point, fault: Fault) -> None:
    """Start the driver, and return when a fault has hit it at a point. Raises Unfinished."""
    driver = scene.driver
    if point.phase in (RENEW, RELEASE):
        await scene.lead()
    elif point.phase == FOLLOW:
        await scene.follow()
    driver.inject(fault, point.verb, point.skips)
    if point.phase == RELEASE:
        driver.signal(SIGTERM)
    elif point.phase == TAKEOVER:
        await driver.start(partial(_leave_expiring_lock, scene))
    elif point.phase == CREATE:
        await driver.start()
    await scene.wait_for_progress(lambda: not driver.has_trap or not driver.is_running)
    if driver.has_trap:
        raise Unfinished(f"{driver.name} does not send the {point.verb} at which the fault {fault} waits")


async def _inject_errors(point: Point, faults: Sequence[Fault], scene: Scene) -> None:
    """Starting a process may take seconds. So one gets the faults in turn, for as long as it promptly returns to the point."""
    driver = scene.driver

    def has_left() -> bool:
        return not driver.is_running or driver.leads != (point.phase == RENEW)

    await _provoke(scene, point, faults[0])
    for fault in faults[1:]:
        if point.phase == RENEW:
            if not await scene.wait_for_renewal():
                break
            await asyncio.sleep(SETTLING_S)
        driver.inject(fault, point.verb, point.skips)
        timeout_s = scene.timers.renew + scene.timers.retry
        await scene.testbed.wait(lambda: not driver.has_trap or has_left(), timeout_s)
        if driver.has_trap:
            break
    driver.disarm()
    await scene.wait_for_renewal()
    await scene.recover()


async def _inject_hang(point: Point, scene: Scene) -> None:
    await _provoke(scene, point, "hanging")
    if scene.driver.leads:
        scene.start_rival()
        await scene.wait_for_renewal()
    await scene.recover()


async def _inject_delay(point: Point, fault: Fault, scene: Scene) -> None:
    """The request or its response arrives when the rival has taken over."""
    driver = scene.driver
    await _provoke(scene, point, fault)
    renewals = driver.renewals
    rival = scene.start_rival()
    await scene.wait_for_progress(lambda: rival.leads or driver.renewals > renewals)
    if not rival.leads:  # It has tried again in time.
        await asyncio.sleep(scene.timers.retry)
        if fault == "late-response":
            driver.deliver()
            await scene.recover()
            return
        driver.signal(SIGKILL)
        await scene.wait_for_rival(rival)
    await asyncio.sleep(scene.timers.retry)
    driver.deliver()
    await scene.testbed.wait(lambda: driver.leads or not driver.is_running, scene.timers.retry)
    await scene.wait_for_renewal()
    await scene.recover()


def list_fault_tests(points: Sequence[Point]) -> Iterator[Test]:
    """Yield a test for each fault at each point."""
    for point in points:
        errors = [fault for fault in ERRORS if point.verb not in READS or fault not in ONLY_OF_WRITES]
        length = LENGTHS[point.phase]
        parts = {fault: Test(f"{point.name}-{fault}", partial(_inject_errors, point, [fault]), length - 1) for fault in errors}
        if point.phase == RELEASE:  # A process releases only once.
            yield from parts.values()
        else:
            yield Test(f"{point.name}-errors", partial(_inject_errors, point, errors), length, parts)
        yield Test(f"{point.name}-hanging", partial(_inject_hang, point), length)
        if point.phase == FOLLOW:  # The rival leads already, so a delay would change nothing.
            continue
        yield Test(f"{point.name}-late-response", partial(_inject_delay, point, "late-response"), length)
        if point.verb not in READS:
            yield Test(f"{point.name}-late-request", partial(_inject_delay, point, "late-request"), length)


def list_possible_names(phase: str) -> list[str]:
    """Return the name of a survey, and those of all tests to which it may lead."""
    points = [Point(phase, verb, skips) for verb in (*READS, *WRITES) for skips in range(POINTS_OF_VERB)]
    return [phase, *(part.name for test in list_fault_tests(points) for part in (test, *test.parts.values()))]


def find_points(survey: Trace) -> list[Point]:
    """Return the points in the trace of a survey. Reads repeat while a candidate waits, so only the first of them is one."""
    if survey.events[-1].args.text:  # The survey is unfinished, and so a gap or a violation.
        return []
    points = []
    verbs = Counter(event.args.verb for event in _select_phase(survey) if event.action == "request")
    for verb, count in verbs.items():
        distinct = 1 if verb in READS else min(count, POINTS_OF_VERB)
        points += [Point(survey.options.test, verb, skips) for skips in range(distinct)]
    return points


def _select_phase(survey: Trace) -> Sequence[Event]:
    """Return the events of a survey that belong to its phase, and not to the way there."""
    phase = survey.options.test
    events = survey.events
    writes = [index for index, change in list_changes(survey).items() if change.is_holding and change.write.is_of_driver]
    if phase == RELEASE:
        start = next((index for index, event in enumerate(events) if event.args.signal == "SIGTERM"), len(events))
        return events[start : max(list_releases(survey), default=0)]
    if phase == FOLLOW:
        start_ms = next(event.time_ms for event in events if event.actor == RIVAL)
        since_ms = (start_ms + events[-1].time_ms) / 2
        return [event for event in events if event.time_ms > since_ms and event.args.verb in READS and not writes]
    if not writes:
        return []
    if phase == RENEW:
        since_ms = events[writes[-1]].time_ms - 1000 * survey.options.timers.retry / 2
        return [event for event in events if event.time_ms >= since_ms]
    return events[: writes[0]]


# ---- leaders


async def _create(scene: Scene) -> None:
    await scene.elect(scene.driver)


async def _renew(scene: Scene) -> None:
    """The first renewal may coincide with requests that are sent only once, such as a watch."""
    await scene.lead()
    await scene.wait_for_renewal()


async def _terminate(scene: Scene) -> None:
    await scene.lead()
    scene.driver.signal(SIGTERM)
    await scene.wait_for_renewal()
    await scene.wait_for_release()


async def _crash(scene: Scene) -> None:
    await scene.lead()
    first = scene.testbed.record
    second = scene.add_driver()
    await second.start()
    await scene.testbed.wait(lambda: second.leads, scene.timers.compute_takeover_s())
    record = scene.testbed.record
    if second.renewals and first and record and record.holder == first.holder and scene.driver.name not in first.holder:
        raise InvalidInput("COMMAND", None, f"expected each copy to use its ELECTOR_ID, got two with the identity {first.holder}")
    if second.leads:
        await scene.wait_for_renewal()
    scene.driver.signal(SIGKILL)
    await scene.elect(second)


async def _cut_off(fault: Fault, scene: Scene, *, only_writes: bool = False) -> None:
    await scene.lead()
    scene.start_rival()
    scene.driver.cut_off(fault, only_writes=only_writes)
    await scene.wait_for_renewal()
    await scene.recover()


async def _pause(signals: Sequence[Signals], scene: Scene) -> None:
    await scene.lead()
    rival = scene.start_rival()
    scene.driver.signal(SIGSTOP)
    await scene.wait_for_rival(rival)
    await asyncio.sleep(scene.timers.retry)
    for number in signals:
        scene.driver.signal(number)
    await scene.wait_for_renewal()
    await scene.recover()


async def _delete_lock(scene: Scene) -> None:
    await scene.lead()
    scene.testbed.delete()
    await scene.wait_for_renewal()
    await scene.elect(scene.driver)


async def _replace_lock(scene: Scene) -> None:
    await scene.lead()
    scene.testbed.delete()
    scene.start_rival()
    await scene.wait_for_renewal()
    await scene.recover()


# ---- rivals


async def _follow(scene: Scene, skew_s: int = 0, stretch: int = 1) -> None:
    driver = scene.driver
    timers = scene.timers
    await scene.follow(skew_s, stretch)
    await scene.testbed.wait(lambda: driver.leads or not driver.is_running, timers.compute_takeover_s())
    if not driver.is_running:
        raise Unfinished(f"{driver.name} exits while the rival is leader, with {driver.last_exit}")
    if driver.leads:
        await asyncio.sleep(timers.retry + timers.renew)


async def _outlast_slow_clock(scene: Scene) -> None:
    await _follow(scene, -SKEW_S)
    await scene.recover()


async def _terminate_follower(scene: Scene) -> None:
    await scene.follow()
    scene.driver.signal(SIGTERM)
    await scene.wait_for_release()


async def _find_own_name(scene: Scene) -> None:
    """A restarted pod finds its identity in an expired record, and the rival takes that before the pod's write arrives."""
    scene.testbed.write(scene.driver.name, _make_spec(scene, scene.driver.name, 1))
    await asyncio.sleep(1 + SETTLING_S)
    driver = scene.driver
    driver.cut_off("late-request", only_writes=True)
    await driver.start()
    await scene.wait_for_progress(lambda: driver.has_delayed or not driver.is_running)
    await scene.wait_for_rival(scene.start_rival())
    await asyncio.sleep(scene.timers.retry)
    driver.heal()
    driver.deliver()
    await scene.testbed.wait(lambda: driver.leads, scene.timers.retry)
    await scene.wait_for_renewal()


SURVEY_LENGTH = 9
"""Other tests wait for the surveys, which therefore count as the longest."""
FIRST = Test(CREATE, _create, SURVEY_LENGTH)
"""The survey that also finds the lock."""
SURVEYS = (
    Test(FOLLOW, _follow, SURVEY_LENGTH),
    Test(RENEW, _renew, SURVEY_LENGTH),
    Test(TAKEOVER, partial(_take_over, _leave_expiring_lock), SURVEY_LENGTH),
    Test(RELEASE, _terminate, SURVEY_LENGTH),
)
TESTS = (
    Test("crash", _crash, 5),
    Test("partition-silent", partial(_cut_off, "hanging"), 3),
    Test("partition-refused", partial(_cut_off, "refused"), 3),
    Test("outage-429", partial(_cut_off, "429"), 3),
    Test("outage-500", partial(_cut_off, "500"), 3),
    Test("writes-409", partial(_cut_off, "409", only_writes=True), 3),
    Test("writes-500", partial(_cut_off, "500", only_writes=True), 3),
    Test("writes-stalled", partial(_cut_off, "stalled", only_writes=True), 3),
    Test("pause", partial(_pause, [SIGCONT]), 3),
    Test("pause-sigterm", partial(_pause, [SIGTERM, SIGCONT]), 3),
    Test("lock-deleted", _delete_lock, 4),
    Test("lock-replaced", _replace_lock, 3),
    Test("lock-empty", partial(_take_over, _leave_empty_lock), 4),
    Test("lock-released", partial(_take_over, _leave_released_lock), 4),
    Test("lock-without-times", partial(_take_over, _leave_lock_without_times), 4),
    Test("lock-with-own-name", _find_own_name, 2),
    Test("follower-sigterm", _terminate_follower, 0),
    Test("rival-clock-behind", _outlast_slow_clock, 4),
    Test("rival-clock-ahead", partial(_take_over, _leave_lock_of_the_future), 4),
    Test("rival-longer-lease", partial(_follow, stretch=STRETCH), 2),
)
