"""Finds the requests that a driver sends in each phase, and makes a test for each fault at each of these *points*.

If the driver repeats a read, only the first gets faults. If it repeats a write, the first two do, and the second has a name
such as `patch2`. These faults can hit a request:

- `refused`: Its connection is reset before it is applied.
- `409`, `429`, `500`, `502`: It gets that response. Only writes get 409. The 429 has `Retry-After: 1`, and the 502 has an HTML
  body.
- `lost`: The write is applied, and then the connection is reset.
- `errors`: It gets all of the above in turn, in one process. Any that the driver does not reach in this way get tests of their
  own. In a release or a slow takeover, all of them get their own tests.
- `late-request`: The write is applied only after the rival has taken over. If the driver renews the lock in the meantime, it is
  killed.
- `late-response`: The request is served, but the response arrives only after the rival has taken over or the driver has
  renewed.
- `hanging`: Its connection is dead, so no response ever arrives.
"""

import asyncio
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from signal import SIGKILL, SIGTERM
from typing import NamedTuple

from kubeproof.conformance.conform.elector.scene import SETTLING_S, Scene
from kubeproof.conformance.conform.elector.scripts import CREATE, FOLLOW, RELEASE, RENEW, TAKEOVER, Test, leave_expiring_lock
from kubeproof.conformance.conform.elector.testbed import Unfinished
from kubeproof.conformance.systems.election.trace.changes import list_changes, list_releases
from kubeproof.conformance.systems.election.trace.events import READS, RIVAL, Event, Fault, Trace

ERRORS: tuple[Fault, ...] = ("refused", "409", "429", "500", "502", "lost")
"""The faults that end a request immediately. A lost response is last, since that write changes the lock."""
ONLY_OF_WRITES = ("409", "lost")
LENGTHS = {CREATE: 4, TAKEOVER: 5, FOLLOW: 5, RENEW: 3, RELEASE: 2}
"""The `length` of the tests in each phase."""
WRITES = ("create", "update", "patch", "delete")
POINTS_OF_VERB = 2


class Point(NamedTuple):
    """A request in a phase: the first with its verb after so many `skips`."""

    phase: str
    verb: str
    skips: int = 0
    is_prompt: bool = True
    """Whether a process gets there soon after its first request. If not, another attempt may take as long again."""

    @property
    def name(self) -> str:
        return f"{self.phase}-{self.verb}" + (f"{self.skips + 1}" if self.skips else "")


def find_points(survey: Trace) -> list[Point]:
    """Return the points in the trace of a survey. Reads repeat while a candidate waits, so only the first of them is one."""
    if survey.events[-1].args.text:  # The survey is unfinished, and so a gap or a violation.
        return []
    points = []
    phase = survey.options.test
    counts = Counter[str]()
    requests = [event for event in _select_phase(survey) if event.action == "request"]
    for request in requests:
        verb = request.args.verb
        if counts[verb] < (1 if verb in READS else POINTS_OF_VERB):
            is_prompt = phase != TAKEOVER or request.time_ms < requests[0].time_ms + 1000 * survey.options.timers.lease
            points.append(Point(phase, verb, counts[verb], is_prompt))
            counts[verb] += 1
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
        rest_ms = 1000 * survey.options.timers.retry / 2
        times_ms = [events[index].time_ms for index in writes]
        previous_ms = max((time_ms for time_ms in times_ms if time_ms < times_ms[-1] - rest_ms), default=times_ms[0])
        return [event for event in events if event.time_ms >= previous_ms + rest_ms]
    return events[: writes[0]]


def list_fault_tests(points: Sequence[Point]) -> Iterator[Test]:
    """Yield a test for each fault at each point."""
    for point in points:
        errors = [fault for fault in ERRORS if point.verb not in READS or fault not in ONLY_OF_WRITES]
        length = LENGTHS[point.phase]
        parts = {fault: Test(f"{point.name}-{fault}", partial(_inject_errors, point, [fault]), length - 1) for fault in errors}
        if point.phase == RELEASE or not point.is_prompt:  # A process releases only once.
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


# ---- scripts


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
        await driver.start(partial(leave_expiring_lock, scene))
    elif point.phase == CREATE:
        await driver.start()
    await scene.wait_for_progress(lambda: not driver.has_trap or not driver.is_running)
    if driver.has_trap:
        raise Unfinished(f"{driver.name} does not send the {point.verb} at which the fault {fault} waits")


async def _inject_errors(point: Point, faults: Sequence[Fault], scene: Scene) -> None:
    """Starting a process may take seconds. So one gets the faults in turn, for as long as it promptly returns to the point."""
    await _provoke(scene, point, faults[0])
    for index in range(1, len(faults)):
        if not await _provoke_again(scene, point, faults[index]):
            scene.handed_over += faults[index:]
            break
    await scene.wait_for_renewal()
    await _recover(scene, point)


async def _provoke_again(scene: Scene, point: Point, fault: Fault) -> bool:
    """Return whether a further fault has hit the same process at a point."""
    driver = scene.driver
    is_renewal = point.phase == RENEW
    if is_renewal:
        if not await scene.wait_for_renewal():
            return False
        await asyncio.sleep(SETTLING_S)
    driver.inject(fault, point.verb, point.skips)
    timeout_s = scene.timers.renew + scene.timers.retry
    await scene.testbed.wait(lambda: not driver.has_trap or not driver.is_running or driver.leads != is_renewal, timeout_s)
    has_hit = not driver.has_trap
    driver.disarm()
    return has_hit


async def _inject_hang(point: Point, scene: Scene) -> None:
    await _provoke(scene, point, "hanging")
    if scene.driver.leads:
        scene.start_rival()
        await scene.wait_for_renewal()
    await _recover(scene, point)


async def _recover(scene: Scene, point: Point) -> None:
    await scene.recover()
    if point.phase == CREATE:  # The fault may have ended something on which renewals depend, such as a watch.
        await scene.watch_leader()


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
