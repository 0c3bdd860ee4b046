"""Takes a batch of cases through their steps by the clock, and measures whether the machine has kept up.

The control plane is *calm* at a moment if no thread of it runs or waits for a processor, and no request has just passed. Whatever
was due before that moment has then been done. So the time from the last calm moment to a write bounds how much that write was
delayed. A step is stretched by that delay, and ends only at a calm moment. If the delay is more than a comparison allows for, the
case is not recorded. Each case also begins its step at a calm moment, which spreads the work of a batch.
"""

import os
import time
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from enum import Enum, auto
from math import floor, inf
from typing import NamedTuple

import psutil

from kubeproof.conformance.conform.corpus.programs import start_program
from kubeproof.conformance.conform.corpus.traffic import Server, Tenant, Traffic
from kubeproof.conformance.conform.real_replay.control_plane import Process
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.sandbox.activity import get_probe
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.systems.kubernetes.corpus.case import (
    COLD_STEPS,
    REFUSAL_S,
    STEP_S,
    Case,
    Moments,
    Object,
    Observation,
    Recording,
)
from kubeproof.conformance.systems.kubernetes.corpus.comparing import EARLY_S, LATE_S, NEAR_END_S
from kubeproof.conformance.systems.kubernetes.corpus.reference import FIRST_SECOND, SLOW_REQUESTS_S
from kubeproof.impl.client.requests import NAMESPACES, create, merge

SAMPLE_S = 0.02
CALM_FOR_S = 0.5
"""A step may end so long after a calm moment, unless its case has had a write since."""
STARTED_S = 0.3
"""A controller looks every 0.1 s whether its caches are filled (client-go, WaitForCacheSync), and may then open more."""
START_MAX_S = 120
BUSY_MAX_S = 60
"""Programs that are not calm for so long spoil their batch."""
DELAY_MAX_S = LATE_S - 1
SHORTER_S = 3
"""The components get a whole step, less this time, even if their start or the actions have taken longer."""
MINUTE_S = 60


class Loss(Enum):
    """Why a run of a case does not count."""

    LATE = auto()
    """The machine has not kept up with it."""
    NO_START = auto()
    """No component has begun to work."""
    BATCH = auto()
    """A program has exited or has not come to rest. Any case of the batch may be the cause."""
    TOO_MANY_WRITES = auto()
    """A step has had more writes than the limit."""


class Unrecorded(NamedTuple):
    """A case that could not be run fairly. Another run may succeed."""

    case: Case
    reason: str
    loss: Loss = Loss.LATE


class Throttled(Recording, frozen=True):
    """A run in which the traffic has refused writes that the case allows, because there were too many."""


class Stage:
    """Runs the tenants of a traffic on a server, with some programs. Its methods raise Inconclusive if the batch is spoiled.

    `check` is called regularly, and `count_step` at the end of each step of each case.
    """

    def __init__(
        self,
        server: Server,
        traffic: Traffic,
        programs: Sequence[Operator],
        check: Callable[[], None],
        count_step: Callable[[], None],
        step_s: float = STEP_S,
    ) -> None:
        self._server = server
        self._traffic = traffic
        self._programs = programs
        self._check = check
        self._count_step = count_step
        self._step_s = step_s
        self._tenants = [*traffic.tenants.values()]
        self.follows_minutes = any(tenant.case.family == "cronjob" for tenant in self._tenants)
        self._processes: list[Process] = []
        self._pids: list[int] = []
        """Those of the components. A command may be a script around the program."""
        self._sampled: Hashable = None
        self._caught_up = 0.0
        self._up: float | None = None
        self._starts: dict[Tenant, list[float]] = {tenant: [] for tenant in self._tenants}
        self._clocks: dict[Tenant, list[Moments]] = {tenant: [] for tenant in self._tenants}
        self._observations: dict[Tenant, list[Observation]] = {tenant: [] for tenant in self._tenants}
        self._spoiled: dict[Tenant, str] = {}

    def prepare(self) -> None:
        """Create what the cases count on. Admission waits for a namespace that it does not know yet, so these come early."""
        for family in sorted({tenant.session.family for tenant in self._tenants}):
            for path, value in family.list_shared():
                self._create(path, value)
        for tenant in self._tenants:
            if "Namespace" not in tenant.session.family.kinds:
                self._create_namespace(tenant)

    def wait_for_minute(self) -> None:
        """Wait for the second at which cases with CronJobs start."""
        start = time.time() + (FIRST_SECOND - time.time()) % MINUTE_S
        self._wait(lambda: time.time() >= start)

    def begin(self, step: int) -> None:
        """End the step before this one, and do the actions of this one."""
        before = [tenant for tenant in self._tenants if 0 < step <= len(tenant.case.steps)]
        current = [tenant for tenant in self._tenants if step < len(tenant.case.steps)]
        if step in COLD_STEPS:
            for tenant in before:
                self._wait_for_end(tenant)
            self.stop_components()
            for tenant in before:
                self._observe(tenant)
            for tenant in current:
                self._act(tenant, step)
            if current:
                self._start_components(current)
            return
        for tenant in before:
            self._wait_for_end(tenant)
            self._observe(tenant)
            if tenant in current:
                self._act(tenant, step)

    def list_results(self) -> list[Recording | Unrecorded]:
        """Return what has become of each case."""
        return [*map(self._make_result, self._tenants)]

    def stop_components(self) -> None:
        """Kill the components, if they run."""
        self._pids = []
        while self._processes:
            self._processes.pop().kill()
        self._server.stop_components()

    def _make_result(self, tenant: Tenant) -> Recording | Unrecorded:
        case = tenant.case
        if tenant in self._spoiled:
            return Unrecorded(case, self._spoiled[tenant])
        make = Throttled if tenant.is_throttled else Recording
        try:
            return make(
                case.name, case.family, case.steps, tenant.session.namespace, self._clocks[tenant], self._observations[tenant]
            )
        except ValueError as error:  # The machine was suspended, or its clock was set back.
            return Unrecorded(case, f"its recording is invalid: {error}")

    def _start_components(self, tenants: Sequence[Tenant]) -> None:
        """The controllers come first, as on the reference. Otherwise the scheduler would race with the binder of volumes."""
        for tenant in tenants:
            tenant.ready = inf
        self._server.start_components()
        for program in self._programs:
            self._start_program(program)
        self._up = self._traffic.last_watch
        for tenant in tenants:
            tenant.ready = self._up
            if tenant.first_write < self._up - EARLY_S:
                self._spoil(tenant, "the start of the components has taken too long")

    def _start_program(self, program: Operator) -> None:
        """Wait until it works, which it does as soon as the last of its informers watches."""
        launched = time.time()
        with defer_signals():
            process = start_program(program, self._server)
            self._processes.append(process)
        self._pids.append(process.popen.pid)
        if not self._wait(lambda: self._traffic.last_watch > launched, START_MAX_S):
            raise Inconclusive(f"{program.command[0]} has opened no watch within {START_MAX_S} s")
        with suppress(psutil.NoSuchProcess):  # The next sample says that it has exited.
            self._pids += [child.pid for child in psutil.Process(process.popen.pid).children(recursive=True)]
        self._require_calm(lambda: self._traffic.last_watch + STARTED_S)

    def _act(self, tenant: Tenant, step: int) -> None:
        session = tenant.session
        tenant.start = start = time.time()
        self._starts[tenant].append(start)
        tenant.ready = tenant.recovery = tenant.first_write = inf
        tenant.writes = 0
        tenant.delay_s = 0.0
        session.begin(start)
        if step == 0 and "Namespace" in session.family.kinds:
            self._create_namespace(tenant)
        if step in COLD_STEPS:
            session.refusal = None
        for action in tenant.case.steps[step]:
            session.perform(action, self._traffic.deliver_notes)
        tenant.ready = tenant.last_write = time.time()
        if step not in COLD_STEPS and tenant.ready - start > SLOW_REQUESTS_S:
            self._spoil(tenant, "the actions of a step have taken too long")

    def _wait_for_end(self, tenant: Tenant) -> None:
        self._wait(lambda: time.time() >= self._find_end(tenant))
        self._require_calm(lambda: max(tenant.last_write, time.time() - CALM_FOR_S))

    def _find_end(self, tenant: Tenant) -> float:
        """Return the earliest time at which the current step of a case may end."""
        starts = self._starts[tenant]
        # A longer delay spoils the case anyway. That of a program which never rests grows with each of its writes.
        ready = tenant.ready + min(tenant.delay_s, DELAY_MAX_S)
        if not self.follows_minutes:
            return max(starts[-1] + self._step_s, ready + self._step_s - SHORTER_S)
        # CronJobs have no timer but the minute. So their steps make up for lost time, and keep their distance from it.
        end = max(starts[0] + len(starts) * self._step_s, ready + self._step_s / 2)
        distance = (end + NEAR_END_S) % MINUTE_S
        return end if distance >= 2 * NEAR_END_S else end + 2 * NEAR_END_S - distance

    def _observe(self, tenant: Tenant) -> None:
        if tenant.last_write >= self._caught_up:
            self._caught_up = time.time()
            self._server.catch_up()
        end = time.time()
        self._traffic.deliver_notes()
        observations = self._observations[tenant]
        up = self._up if len(observations) in COLD_STEPS else None
        recovery = tenant.recovery if tenant.recovery < end else None
        moments = Moments(_shorten(self._starts[tenant][-1]), _shorten(end), up and _shorten(up), recovery and _shorten(recovery))
        self._clocks[tenant].append(moments)
        observations.append(tenant.session.observe())
        if tenant.delay_s > DELAY_MAX_S:
            self._spoil(tenant, f"the machine was so busy that a write may have been over {DELAY_MAX_S} s late")
        refusal = tenant.session.refusal
        if refusal and (not refusal.lasts or len(observations) == len(tenant.case.steps)):
            tenant.session.refusal = None
        self._count_step()

    def _require_calm(self, find_earliest: Callable[[], float]) -> None:
        """Wait for a calm moment after a time."""
        if not self._wait(lambda: self._traffic.calm > find_earliest(), BUSY_MAX_S):
            raise Inconclusive(f"the programs have not come to rest within {BUSY_MAX_S} s")

    def _wait(self, is_done: Callable[[], bool], limit_s: float = inf) -> bool:
        deadline = time.monotonic() + limit_s
        while not is_done():
            if time.monotonic() > deadline:
                return False
            time.sleep(max(SAMPLE_S, get_probe().choose_interval_s()))
            self._sample()
        return True

    def _sample(self) -> None:
        """Find out whether the control plane has been calm since the last call."""
        self._check()
        for process in self._processes:
            process.require_running()
        self._traffic.deliver_notes()
        now = time.time()
        is_asleep = get_probe().are_asleep([*self._pids, *self._server.list_pids(), os.getpid()])
        sample = self._traffic.changes, get_probe().read_progress(self._pids)
        if is_asleep and sample == self._sampled:
            self._traffic.calm = now
            self._schedule_recoveries(now)
        self._sampled = sample

    def _schedule_recoveries(self, calm: float) -> None:
        """A refusal holds until the components have had time to run into it."""
        for tenant in self._tenants:
            refusal = tenant.session.refusal
            if refusal and not refusal.lasts and tenant.recovery == inf and tenant.ready < calm:
                tenant.recovery = max(tenant.ready + REFUSAL_S, calm + REFUSAL_S / 2)

    def _spoil(self, tenant: Tenant, reason: str) -> None:
        self._spoiled.setdefault(tenant, reason)

    def _create_namespace(self, tenant: Tenant) -> None:
        self._create(NAMESPACES.path(""), {"metadata": {"name": tenant.session.namespace}})

    def _create(self, path: str, value: Object) -> None:
        request = create(path, value)
        code = self._server.send(request).code
        if code == 409:  # Another family shares this object, or the API server has created it at its start.
            request = merge(f"{path}/{value['metadata']['name']}", value)
            code = self._server.send(request).code
        if code >= 300:
            raise Inconclusive(f"the API server responds to {request.method} {request.path} with {code}")


def _shorten(moment: float) -> float:
    """Drop the digits that a recording does not need. It stays in its second, which the normal form has counted on."""
    return floor(moment * 100) / 100
