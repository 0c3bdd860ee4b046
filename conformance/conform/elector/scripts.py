"""The tests of an elector. A script causes faults and waits; it decides nothing.

Five *surveys* have no fault, one for each phase. points.py derives further tests from the requests in their traces.

The other tests affect more than one request:

- `crash`: A second copy of the driver waits as a standby, and the leader is killed.
- `partition-silent`, `partition-refused`, `outage-429`, `outage-500`: All requests of the leader hang or fail, and its watches
  fall silent or end.
- `writes-409`, `writes-500`, `writes-stalled`: Only the leader's writes fail, or get no response although the connection is
  alive. The rival starts later.
- `pause`, `pause-sigterm`: The leader is paused until the rival has taken over. It then resumes, or is shut down.
- `lock-deleted`, `lock-replaced`: The leader's lock is deleted. In `lock-replaced`, the rival then creates a new one.
- `lock-empty`, `lock-released`, `lock-without-times`: The driver finds a record that has no fields, no holder, or only a holder
  and a duration.
- `lock-with-own-name`: The driver finds its own identity in an expired record, and the rival takes the lock before the driver's
  write arrives.
- `follower-sigterm`: The driver is shut down while the rival is leader.
- `rival-clock-behind`: The driver waits for a rival whose clock is an hour behind.
- `rival-clock-ahead`: The driver finds the lock of a crashed rival whose clock was an hour ahead.
- `rival-longer-lease`: The driver waits for a rival whose lease duration is eight times its own, and that renews eight times
  less often.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from signal import SIGCONT, SIGKILL, SIGSTOP, SIGTERM, Signals
from typing import NamedTuple

from kubeproof.conformance.conform.elector.locks import DURATION, TIMES
from kubeproof.conformance.conform.elector.scene import OVERTIME, SETTLING_S, Scene
from kubeproof.conformance.conform.elector.testbed import Unfinished
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.election.trace.events import ADMIN, RIVAL, Fault
from kubeproof.conformance.systems.election.trace.progress import compute_patience_s
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import micro_timestamp

CREATE = "create"
TAKEOVER = "takeover"
FOLLOW = "follow"
RENEW = "renew"
RELEASE = "release"
SHORT_LEASE_S = 2
"""The duration in the record of a rival that has crashed, so that a takeover costs little time."""
SKEW_S = 3600
STRETCH = 8


class Test(NamedTuple):
    """`length` is roughly the number of lease durations that it takes at worst, so that the longest can start first."""

    name: str
    script: Callable[[Scene], Awaitable[None]]
    length: int
    parts: Mapping[Fault, Test] = {}
    """For a test of several faults, a test of each one alone, for those that it hands over."""


# ---- records that a driver finds


def _make_spec(scene: Scene, holder: str, duration_s: int, skew_s: int = 0) -> Object:
    times = dict.fromkeys(TIMES, micro_timestamp(scene.testbed.read_wall_clock() + skew_s))
    return {"holderIdentity": holder, DURATION: duration_s, "leaseTransitions": 1, **times}


def leave_expiring_lock(scene: Scene) -> None:
    """Write the record of a rival that has crashed."""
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
    await asyncio.sleep(scene.timers.retry / 2)
    await scene.wait_for_renewal()  # It may have kept the short duration of the record that it has taken.


# ---- leaders


async def _create(scene: Scene) -> None:
    await scene.elect(scene.driver)
    await scene.testbed.wait(lambda: scene.driver.renewals, scene.timers.lease)  # It may wrongly lead before it writes.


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
    scene.driver.cut_off(fault, only_writes=only_writes)
    if only_writes:  # A leader that stops only when it reads of a successor would be late by too little to be certain.
        missing_s = max(scene.timers.lease - scene.testbed.duration_ms / 1000, 0)  # A short record would hasten the successor.
        await asyncio.sleep(missing_s + OVERTIME * scene.timers.lease / 2)
    scene.start_rival()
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
    # With a long lease the record stays the same, and the driver has as long to take it wrongly as it has to take it rightly.
    watch_s = timers.compute_takeover_s() if stretch == 1 else compute_patience_s(timers, 0)
    await scene.testbed.wait(lambda: driver.leads or not driver.is_running, watch_s)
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
    Test(TAKEOVER, partial(_take_over, leave_expiring_lock), SURVEY_LENGTH),
    Test(RELEASE, _terminate, SURVEY_LENGTH),
)
DELETION = Test("lock-deleted", _delete_lock, 4)
"""The test that needs an elector which creates its lock."""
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
    DELETION,
    Test("lock-replaced", _replace_lock, 3),
    Test("lock-empty", partial(_take_over, _leave_empty_lock), 4),
    Test("lock-released", partial(_take_over, _leave_released_lock), 4),
    Test("lock-without-times", partial(_take_over, _leave_lock_without_times), 4),
    Test("lock-with-own-name", _find_own_name, 2),
    Test("follower-sigterm", _terminate_follower, 0),
    Test("rival-clock-behind", _outlast_slow_clock, 4),
    Test("rival-clock-ahead", partial(_take_over, _leave_lock_of_the_future), 4),
    Test("rival-longer-lease", partial(_follow, stretch=STRETCH), 5),
)
