"""Runs the reference's controllers or scheduler as the component under test, inside the harness's own event loop.

`kubeproof conform` uses this to put the reference through the same faults as a real component. Its requests and events pass
through the replica's endpoint like those of any process, so every fault applies. Running in-process only saves the waits for
timers, and the start of Python, TLS and HTTP, which would cost more than all the rest of a test.
"""

from __future__ import annotations  # The method `signal` hides that module from annotations.

import asyncio
import signal
from collections import deque
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from random import Random
from zoneinfo import ZoneInfo

from kubeproof.conformance.operators.harness.control_plane.endpoint import Endpoint, Stream
from kubeproof.conformance.operators.harness.control_plane.replacement import read_options
from kubeproof.conformance.operators.harness.control_plane.wall_clock import WallClock
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.users import ADMIN
from kubeproof.impl.apiserver.watch import INITIAL_EVENTS_END, Event
from kubeproof.impl.client.candidate import Candidate
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Requests
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.cloud import cloud_controllers
from kubeproof.impl.control_plane.components import Master, cloud_of, master
from kubeproof.impl.control_plane.names import ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names, get_flag_name
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.configuration import Configuration

STALE_LISTS = "--stale-lists="
"""The resources, between commas, that it first lists with resourceVersion=0, as client-go does without WatchListClient."""
RELEASE = "--release="
"""The release of Kubernetes whose component it stands in for."""
WATCH_OPTIONS = ("watch", "sendInitialEvents", "resourceVersionMatch", "allowWatchBookmarks")


class InProcess:
    """Stands in for a ProcessTree. `root_ca` has the certificates with which pods verify the API server."""

    def __init__(self, command: Sequence[str], identity: str, endpoint: Endpoint, root_ca: str, wall: WallClock) -> None:
        self._now = wall.read
        self.pids: set[int] = set()
        self.exit_code: int | None = None
        self._identity = identity
        self._endpoint = endpoint
        flags = [word.removeprefix(STALE_LISTS) for word in command if word.startswith(STALE_LISTS)]
        self._stale_lists = ",".join(flags).split(",")
        self._tasks: list[asyncio.Task[None]] = []
        self._is_running = asyncio.Event()
        self._is_running.set()
        for component in _select_components(command[1:], root_ca):
            self._spawn(self._run(component))

    # ---- what the harness asks of a process

    def find_children(self) -> bool:
        """Return whether it has new processes, which it never has."""
        return False

    def find_listeners(self) -> set[tuple[str, int]]:
        """Return its ports, of which it has none."""
        return set()

    def measure_processor_s(self) -> float:
        """Return no time, since that of the harness includes it."""
        return 0.0

    def read_last_output(self) -> str:
        """Return its output, of which it has none."""
        return ""

    def signal(self, number: signal.Signals) -> None:
        """Pause at SIGSTOP, and resume at SIGCONT."""
        if number == signal.SIGSTOP:
            self._is_running.clear()
        elif number == signal.SIGCONT:
            self._is_running.set()

    def kill(self) -> None:
        """End it. A request that it has sent can still be served."""
        for task in self._tasks:
            task.cancel()

    # ---- the component

    def _spawn(self, work: Coroutine[None, None, None]) -> None:
        self._tasks.append(asyncio.create_task(work))
        self._tasks[-1].add_done_callback(self._report_crash)

    def _report_crash(self, task: asyncio.Task[None]) -> None:
        """Let the harness raise the exception of a task: it is a bug of kubeproof, and no behaviour to compare."""
        if not task.cancelled() and (error := task.exception()):
            self._endpoint.error = error
            self.kill()

    async def _run(self, component: Master) -> None:
        await self._acquire(component.lease)
        has_events = asyncio.Event()
        program = component.start(self._open_watch, has_events.set)
        while True:
            await self._is_running.wait()
            has_events.clear()
            if program.update(self._now()) or component.period_s:
                await self._send_all(program.work(self._now()))
            wait_s = min(component.period_s or inf, (program.next_time() or inf) - self._now())
            with suppress(TimeoutError):
                async with asyncio.timeout(None if wait_s == inf else wait_s):
                    await has_events.wait()

    async def _acquire(self, lease: str) -> None:
        """Become leader. It never renews, like a release whose retry period is longer than a test."""
        candidate = Candidate(lease, self._identity, self._now(), min)
        calls = deque(candidate.start(self._now(), self._now()))
        while not candidate.leads:
            if calls:
                number, request = calls.popleft()
                response = await self._send(request)
                calls += candidate.receive(number, response, self._now(), self._now())
            else:
                await asyncio.sleep((candidate.next_time() or 0) - self._now())
                calls += candidate.advance(self._now(), self._now())

    async def _send_all(self, work: Requests) -> None:
        with suppress(StopIteration):
            request = next(work)
            while True:
                request = work.send(await self._send(request))

    async def _send(self, request: Request) -> Response:
        if request.method in ("POST", "PUT", "PATCH") and attributes_of(request, ADMIN).resource == "events":
            return Response(201, {})  # No fault happens at an Event and no record has one, but they are a third of all writes.
        await self._is_running.wait()
        _, response = await self._endpoint.respond(request)
        await self._is_running.wait()
        return response

    # ---- watches

    def _open_watch(self, request: Request) -> Response:
        """Respond before the harness does, since informers cannot wait. To them the watch has no events yet."""
        watch = _Watch(self._endpoint)
        self._spawn(self._connect(watch, request))
        return Response(200, watch)

    async def _connect(self, watch: _Watch, request: Request) -> None:
        if request.is_set("sendInitialEvents") and self._take_stale_list(request):
            query = {name: value for name, value in request.query.items() if name not in WATCH_OPTIONS}
            listed = await self._send(request._replace(query=query | {"resourceVersion": "0"}))
            if listed.code != 200:
                watch.connect(None)
                return
            version = listed.body["metadata"]["resourceVersion"]
            # The items of a list lack their type, which the objects of events have.
            type_ = {"apiVersion": listed.body["apiVersion"], "kind": listed.body["kind"].removesuffix("List")}
            watch.listed = [Event("ADDED", type_ | value) for value in listed.body["items"]]
            watch.listed.append(Event("BOOKMARK", {"metadata": {"resourceVersion": version, "annotations": INITIAL_EVENTS_END}}))
            request = request._replace(query=query | {"watch": "1", "resourceVersion": version})
        response = await self._send(request)
        watch.connect(response.body if isinstance(response.body, Stream) else None)

    def _take_stale_list(self, request: Request) -> bool:
        """Return whether this list allows any version. Later ones do not (client-go, relistResourceVersion)."""
        attributes = attributes_of(request, ADMIN)
        resource = ".".join(filter(None, (attributes.resource, attributes.group)))
        if resource not in self._stale_lists:
            return False
        self._stale_lists.remove(resource)
        return True


class _Watch:
    """An informer's end of a watch. The `listed` events come before those of the stream."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.notify: Callable[[], None] = lambda: None
        self.has_ended = False
        self.listed: list[Event] = []
        self._endpoint = endpoint
        self._stream: Stream | None = None

    def connect(self, stream: Stream | None) -> None:
        """Take the stream with which the server has responded; None if it has rejected the watch."""
        self._stream = stream
        self.has_ended = stream is None
        if stream:
            stream.notify = self.notify
        self.notify()

    def take(self, _now: str) -> list[Event]:
        """Return the events since the last call."""
        if self._stream is None:
            return []
        events = self.listed + self._endpoint.take_events(0, self._stream)
        self.listed = []
        self.has_ended = self._stream.has_ended
        return events

    def close(self) -> None:
        """End the watch."""
        if self._stream:
            self._stream.close()


def _select_components(words: Sequence[str], root_ca: str) -> list[Master]:
    """Return the scheduler if it is named, and a controller manager with the named controllers if there are any."""
    wanted = {flag_name for name in words for flag_name in find_flag_names(name)}
    options = read_options(words)._replace(root_ca=root_ca, time_zones=ZoneInfo)
    configuration = Configuration(is_concurrent=True)
    others = ACCOUNTS.keys() - wanted
    release = next((Release(word.removeprefix(RELEASE)) for word in words if word.startswith(RELEASE)), DEFAULT_RELEASE)
    cloud = cloud_of(())
    components = master(
        cloud, Random(0).choice, configuration, options=options, is_complete=True, without=others, release=release
    )
    is_selected = {CONTROLLER_MANAGER: bool(wanted), SCHEDULER: SCHEDULER in words}
    selected = [component for component in components if is_selected.get(component.lease)]
    # The reference runs the attach-detach controller among those of the cloud.
    if of_cloud := [controller for controller in cloud_controllers(cloud) if get_flag_name(controller) in wanted]:
        selected.append(Master(CLOUD_MANAGER, partial(ControllerManager, of_cloud, release=release)))
    return selected
