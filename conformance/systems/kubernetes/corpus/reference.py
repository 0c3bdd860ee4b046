"""Runs a case on the reference, with a simulated clock."""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from math import floor, inf
from random import Random
from typing import NamedTuple, cast

import msgspec

from kubeproof.conformance.systems.kubernetes.corpus.case import (
    COLD_STEPS,
    REFUSAL_S,
    STEP_S,
    STEPS_MAX,
    Action,
    Answer,
    Case,
    Moments,
    Object,
    Observation,
)
from kubeproof.conformance.systems.kubernetes.corpus.families import (
    CLEAN_UP_PERIOD_S,
    DISABLED_PLUGINS,
    FAMILIES,
    KINDS,
    OPTIONS,
    Family,
)
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.conformance.systems.kubernetes.corpus.session import Session
from kubeproof.conformance.systems.kubernetes.in_process.cluster import BEGIN
from kubeproof.conformance.systems.kubernetes.in_process.driver import Processes
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client.controller import Controller, Step
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Unrest
from kubeproof.impl.client.requests import NAMESPACES, collection_of, create
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import View
from kubeproof.impl.cloud import attach_detach
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER, get_flag_name
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.legacy_tokens import legacy_token_cleaner
from kubeproof.impl.controllers.pod_garbage_collector import Missing
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.process import SchedulerProcess
from kubeproof.impl.store.records import Event

FIRST_SECOND = 4
"""The second of a minute at which a case starts, so that no minute begins near the end of a step."""
USUAL_CLOCK = tuple(
    Moments(start, start + STEP_S - 0.5) for start in (BEGIN + FIRST_SECOND + STEP_S * step for step in range(STEPS_MAX))
)
SLOW_REQUEST_S, SLOW_REQUESTS_S = 1, 4
WRITES_MAX = 300
"""A step may have so many writes of one sort. They are counted by sort, since each retry of a namespace has dozens of sorts."""
ROUNDS_MAX = 10 * WRITES_MAX
"""Components that make progress reach the limit of writes before this one."""
REPEATS_MAX = 100
"""Components spin if they send the same write more often at one moment."""
_VERSION = re.compile(rb'"resourceVersion": ?"\d*"')
_OPERATIONS = {"POST": "CREATE", "PUT": "UPDATE", "PATCH": "UPDATE", "DELETE": "DELETE"}
FORBIDDEN = Response(403, {"kind": "Status", "status": "Failure", "code": 403, "reason": "Forbidden", "message": "refused"})


class TooManyWrites(Unrest):
    """A step has more writes than the limit. Unlike any other Unrest, this does not show that the components spin."""


class Chance(NamedTuple):
    """What a case must not depend on. The seed decides generated names, uids and ties, such as the scheduler's."""

    seed: int = 0
    is_slow: bool = False
    """Whether requests take time, and the components react between two actions."""


USUAL_CHANCE = Chance()


def name_write(request: Request) -> str:
    """Return the sort of a write as a refusal names it, such as `UPDATE.jobs.status`."""
    resource, _namespace = collection_of(request.path)
    _name, _, subresource = request.path.rpartition(f"/{resource.plural}/")[2].partition("/")
    is_named = not request.path.endswith(f"/{resource.plural}")
    return f"{_OPERATIONS[request.method]}.{resource.plural}" + (f".{subresource}" if is_named and subresource else "")


@cache
def find_controllers(family: Family, *, is_reversed: bool = False) -> list[Controller]:
    """Return the reference's controllers of a family. With `is_reversed`, their ties go the other way."""
    attacher = attach_detach.controller(partial(sorted, reverse=is_reversed))
    controllers = (*all_controllers(OPTIONS), ROLE_AGGREGATION, attacher, legacy_token_cleaner(CLEAN_UP_PERIOD_S))
    return [_collect_late(each) if is_reversed else each for each in controllers if get_flag_name(each) in family.controllers]


def _collect_late(controller: Controller) -> Controller:
    """A node's quarantine lasts exactly two periods of the pod garbage collector, so its end races a pass. Let the pass win."""

    def reconcile(view: View, missing: Missing | None, key: str, now: float) -> Step:
        after = yield from cast("Step", controller.reconcile(view, missing, key, now))
        assert after
        since = cast("Missing", after.memory)
        return after._replace(memory=tuple((name, time + 1 if time == now else time) for name, time in since))

    return controller._replace(reconcile=reconcile) if controller.name == "pod-garbage-collector" else controller


def make_settings(release: Release) -> Settings:
    """Return the settings of the reference's API server."""
    return Settings(disabled_plugins=DISABLED_PLUGINS, release=release, notes_managers=False)


def list_writes(events: Sequence[Event]) -> Iterator[tuple[str, Object, bool]]:
    """Yield the kind, the object and whether it is gone, for each event of the store about a kind that is compared."""
    for event in events:
        is_gone = not event.kv.value
        stored = event.prev_kv if is_gone else event.kv
        assert stored is not None
        value = msgspec.json.decode(stored.value) if stored.value.startswith(b"{") else {}
        if kind := KINDS.get(value.get("kind", "")):
            yield kind.name, kind.strategy.served(value), is_gone


class ReferenceRun(Alone):
    """The reference's API server and the components of a family. Call `play`, or `begin`, `perform` and `finish` for each step.

    `writes` has the sorts of the writes that the components have sent in the step.
    """

    def __init__(
        self,
        family: Family,
        release: Release,
        chance: Chance = USUAL_CHANCE,
        clock: Sequence[Moments] = USUAL_CLOCK,
        namespace: str = OWN,
    ) -> None:
        self.session = Session(self.handle, family, namespace)
        self.writes: list[str] = []
        self._requests: list[tuple[float, Request]] = []
        """The same writes in full, with their times."""
        self._release, self._chance, self._clock = release, chance, clock
        self._step, self._time = -1, clock[0].start
        settings = make_settings(release)
        super().__init__(
            lambda: timestamp(self._time), Random(chance.seed), libraries=LIBRARIES, bootstraps=False, settings=settings
        )
        self._processes = Processes(self.serve, lambda: self._time, rounds_max=ROUNDS_MAX)

    @property
    def time(self) -> float:
        """The simulated time, in seconds since 1970."""
        return self._time

    def play(self, case: Case) -> Iterator[Observation]:
        """Yield what happens in each step of a case. Raises Unrest."""
        for actions in case.steps:
            self.begin()
            for action in actions:
                self.perform(action)
            yield self.finish()

    def begin(self) -> None:
        """Start the next step."""
        self._step += 1
        self._time = self._clock[self._step].start
        self.writes = []
        self._requests = []
        self.session.begin(self._time)
        if self._step == 0:
            self.handle(create(NAMESPACES.path(""), {"metadata": {"name": self.session.namespace}}))
            for path, value in self.session.family.list_shared():
                self.handle(create(path, value))
        if self._step in COLD_STEPS:
            self._processes.stop(CONTROLLER_MANAGER)
            self._processes.stop(SCHEDULER)
            self.session.refusal = None

    def perform(self, action: Action) -> Answer:
        """Do one action of the step."""
        return self.session.perform(action, self._pause)

    def finish(self) -> Observation:
        """Let the rest of the step pass. Raises Unrest."""
        self._pass_time()
        return self.session.observe()

    def _pass_time(self) -> None:
        moments, has_scheduler = self._clock[self._step], self.session.family.has_scheduler
        if self._step in COLD_STEPS:
            self._time = max(self._time, moments.up or 0)
            self._start_components()
        is_brief = self.session.refusal and not self.session.refusal.lasts
        recovery = (moments.recovery or self._time + REFUSAL_S) if is_brief else inf
        while True:
            self._processes.converge(syncs=has_scheduler)
            # The scheduler tells no timer. It ends backoffs at each full second, and a later look would delay all further ones.
            due = min(self._processes.next_time(), floor(self._time) + 1 if has_scheduler else inf)
            if is_brief and min(due, moments.end) >= min(recovery, moments.end):
                self.session.refusal = None
            if due > moments.end:
                return
            self._time = max(self._time + 0.001, due)

    def after_write(self, events: Sequence[Event]) -> None:
        """Show the session what a watch would."""
        super().after_write(events)
        for kind, value, is_gone in list_writes(events):
            self.session.note(kind, value, self._time, is_gone=is_gone)

    def _start_components(self) -> None:
        family = self.session.family
        if family.controllers:
            self._processes.start(CONTROLLER_MANAGER, self._make_manager)
        if family.has_scheduler:
            self._processes.start(SCHEDULER, self._make_scheduler)

    def _make_manager(self, handle: Handle, notify: Callable[[], None]) -> ControllerManager:
        controllers = find_controllers(self.session.family, is_reversed=self._chance.seed % 3 > 0)
        return ControllerManager(controllers, handle, notify, release=self._release)

    def _make_scheduler(self, handle: Handle, notify: Callable[[], None]) -> SchedulerProcess:
        return SchedulerProcess(Random(self._chance.seed).choice, handle, notify, Configuration().with_release(self._release))

    def serve(self, request: Request) -> Response:
        """Answer a request of a component."""
        # The real token controller signs tokens itself, so its counterpart's request for one is no write that could be refused.
        if request.method == "GET" or ("/serviceaccounts/" in request.path and request.path.endswith("/token")):
            return self.handle(request)
        what = name_write(request)
        if what.endswith(".events"):  # Nothing reads them, so they need not be stored.
            if request.method == "POST":
                self.session.note_event(msgspec.json.decode(request.body))
            return Response(201, {"kind": "Event", "metadata": {}})
        self.writes.append(what)
        self._requests.append((self._time, request))
        if self.writes.count(what) > WRITES_MAX:
            problem = Unrest if self._is_spinning() else TooManyWrites
            raise problem(f"the components send {what} more than {WRITES_MAX} times in one step")
        if self.session.refusal and self.session.refusal.what == what:
            return FORBIDDEN
        self._spend_time()
        return self.handle(request)

    def _is_spinning(self) -> bool:
        """Whether a write recurs while no time passes. Equal requests with a generated name create different objects."""
        repeats = Counter(
            (time, request.method, request.path, _VERSION.sub(b"", request.body))
            for time, request in self._requests
            if not (request.method == "POST" and b'"generateName"' in request.body)
        )
        return any(count > REPEATS_MAX for count in repeats.values())

    def _pause(self) -> None:
        if self._chance.is_slow:
            self._spend_time()
            self._processes.converge()

    def _spend_time(self) -> None:
        if self._chance.is_slow:
            self._time = max(self._time, min(self._time + SLOW_REQUEST_S, self._clock[self._step].start + SLOW_REQUESTS_S))


def play(
    case: Case, release: Release, chance: Chance = USUAL_CHANCE, clock: Sequence[Moments] = USUAL_CLOCK, namespace: str = OWN
) -> Iterator[Observation]:
    """Yield what the reference does in each step of a case. Raises Unrest."""
    return ReferenceRun(FAMILIES[case.family], release, chance, clock, namespace).play(case)
