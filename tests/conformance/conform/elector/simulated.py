"""Runs whole campaigns in virtual time, with electors as tasks in place of processes."""

import asyncio
import dataclasses
import json
import random
import re
import signal
from contextlib import suppress
from functools import partial

from kubeproof.conformance.conform.elector.campaign import Campaign, Machine, Plan
from kubeproof.conformance.conform.elector.driver import Markers
from kubeproof.conformance.conform.elector.result import build_result
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call, ConnectionReset
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.election.trace.events import Timers
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.users import ADMIN
from kubeproof.impl.client.candidate import Candidate, set_timing
from tests.conformance.conform.elector.planted import Elector, choose_content_type
from tests.timing import run_in_virtual_time

EPOCH = 1_800_000_000
TIMERS = Timers(16, 6, 2)
MARKERS = Markers(re.compile("^LEADING"), re.compile("^STOPPED"))


class Task:
    """The `Process` of a driver, and the host of its elector."""

    def __init__(self, on_call, on_line):
        self.loop = asyncio.get_running_loop()
        self.on_call = on_call
        self.say = on_line
        self.awake = asyncio.Event()
        self.awake.set()
        self.task = None
        self.terminate = None

    def now(self):
        return self.loop.time()

    def wall(self):
        return EPOCH + self.now()

    async def sleep(self, seconds):
        await asyncio.sleep(seconds)
        await self.awake.wait()

    async def send(self, request, timeout):
        """Return the response, or None."""
        await self.sleep(0.002)
        call = Call(request, attributes_of(request, ADMIN), self.loop.create_future())
        self.on_call(call)
        response = None
        with suppress(TimeoutError, ConnectionReset):
            response = await asyncio.wait_for(call.response, timeout)
        await self.sleep(0.002)
        return response

    async def call(self, method, path, body, timeout):
        headers = {"content-type": choose_content_type(method)}
        response = await self.send(Request.to(method, path, headers, json.dumps(body).encode() if body else b""), timeout)
        return (response.code, response.body) if response else (0, None)

    def read_output(self):
        """Its lines arrive immediately."""

    def signal(self, number):
        if number == signal.SIGTERM:
            self.terminate()
        elif number == signal.SIGSTOP:
            self.awake.clear()
        elif number == signal.SIGCONT:
            self.awake.set()

    def describe_exit(self):
        if not self.task.done():
            return None
        error = self.task.exception()
        return f"code 1: {error!r}" if error else "code 0"

    def measure_delay_s(self, *, is_paused):  # noqa: ARG002
        return 0

    def is_active(self):
        return True

    def close(self):
        self.task.cancel()


class Starved(Task):
    """A process that gets no processor for 20 s after its second renewal, and whose meter says so."""

    def __init__(self, on_call, on_line):
        super().__init__(on_call, on_line)
        self.measured = self.now()
        self.starts = self.now() + 5
        self.loop.call_at(self.starts, self.awake.clear)
        self.loop.call_at(self.starts + 20, self.awake.set)

    def measure_delay_s(self, *, is_paused):  # noqa: ARG002
        since = max(self.measured, self.starts)
        self.measured = self.now()
        return max(min(self.now(), self.starts + 20) - since, 0)


def start_planted(traits, task, name, timers):
    elector = Elector(task, name, (timers.lease, timers.renew, timers.retry), traits)
    task.terminate = partial(setattr, elector, "is_terminating", True)
    return elector.run()


async def run_reference(options, task, name, timers):
    """Run impl/election, which is client-go, with these options."""
    timed = set_timing(options, timers.lease, timers.renew, timers.retry)
    if not options.request_timeout:
        timed = dataclasses.replace(timed, request_timeout=0)
    candidate = Candidate("lock", name, task.now(), random.Random(1).randint, timed)
    inputs = asyncio.Queue()
    task.terminate = partial(inputs.put_nowait, candidate.stop)
    inputs.put_nowait(candidate.start)
    leads = False

    async def exchange(number, request):
        inputs.put_nowait(partial(candidate.receive, number, await task.send(request, None)))

    pending = {}
    try:
        while not candidate.has_ended:
            step = candidate.advance
            with suppress(TimeoutError):
                async with asyncio.timeout_at(candidate.next_time()):
                    step = await inputs.get()
            await task.awake.wait()
            calls = step(task.now(), task.wall())
            if leads != candidate.leads:
                leads = candidate.leads
                task.say("LEADING" if leads else "STOPPED")
            for number, request in calls:
                for abandoned in pending.values():
                    abandoned.cancel()
                pending = {number: asyncio.create_task(exchange(number, request))}
    finally:
        for abandoned in pending.values():
            abandoned.cancel()


def run_campaign(start, only=None, *, timers=TIMERS, pings=None, forbidden=(), out=None, limits=None, host=Task, existing=None):
    """Return the result for the elector that `start` returns as a coroutine, given its host, name and timers."""

    async def launch(name, on_call, on_line):
        task = host(on_call, on_line)
        task.task = asyncio.create_task(start(task, name, timers))
        return task

    async def observe_pings():
        return pings

    plan = Plan(["./driver"], timers, MARKERS, only and re.compile(only), forbidden, existing)
    campaign = Campaign(plan, Machine(launch, observe_pings, lambda _: True, EPOCH), limits or Limits(), lambda _: None)
    run_in_virtual_time(campaign.run())
    return build_result("./driver", campaign, out, 0)


def run_planted(traits, only=None, **options):
    return run_campaign(partial(start_planted, traits.split()), only, **options)
