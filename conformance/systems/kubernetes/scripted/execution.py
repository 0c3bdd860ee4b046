"""Runs a script once, deterministically and with a given list of faults, and checks its rules after each step.

Without faults, each action of the user comes when all processes are idle, and all watch events arrive immediately. On its way
the execution passes numbered fault points: a request may fail, its sender may crash, the user's next action may race with it,
and a watch may lag or break. A call to the cloud may also be slow, or be applied after its timeout. A controller manager may be
paused before a write or such a call.

The given faults are injected at their points. Each point after the last of them is recorded in `offers`, from which model.py
starts further executions with one more fault.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from copy import copy
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT, Processes, choose_by_priority
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write, identify_actor
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated
from kubeproof.conformance.systems.kubernetes.rules.conduct import MANAGER
from kubeproof.conformance.systems.kubernetes.rules.rule import CLOUD, CONVERGED, FORBIDDEN, RESPONSE, RESYNC, WRITE, Outcome
from kubeproof.conformance.systems.kubernetes.rules.volumes import PROTECTOR
from kubeproof.conformance.systems.kubernetes.scripted.caches import (
    DECISIONS,
    CacheSnapshot,
    DaemonCache,
    PodList,
    ProtectorSnapshot,
    SenderCache,
    read_cached,
    read_daemon_cache,
    read_protector,
    read_sender_cache,
)
from kubeproof.conformance.systems.kubernetes.scripted.cloud_calls import describe_call
from kubeproof.conformance.systems.kubernetes.scripted.processes import KUBELET, REQUESTS_MAX, SCHEDULER, build_starters
from kubeproof.conformance.systems.kubernetes.scripted.resyncs import Resync
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Change,
    Converge,
    Decide,
    Delay,
    Deliver,
    Fail,
    Interrupt,
    Script,
    Send,
    Wait,
)
from kubeproof.conformance.systems.kubernetes.scripted.server import Api
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY, DISCONNECT, EXPIRE, Connection
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.releases.kinds import is_served
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.client.requests import collection_of
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.cloud.calls import Change as CloudChange
from kubeproof.impl.cloud.calls import Read
from kubeproof.impl.cloud.cloud import Refusal
from kubeproof.impl.cloud.resources import Route
from kubeproof.impl.node import Machine

START = 1_767_225_600.0
"""2026-01-01T00:00:00Z"""
RACE = "race"
"""The fault by which the user's next action comes just before a request takes effect."""
CRASH = "crash"
"""The fault by which a process crashes just after its write."""
LAG = "lag"
"""The fault by which a watch of a process is delayed from that process's own write on."""
ERROR = "error"
"""The fault by which a request fails without an effect."""
SLOW_CALL = "slow call"
"""The fault by which a call to the cloud takes until all other workers have reacted to the user's next action."""
LATE_CALL = "late call"
"""The fault by which a call to the cloud times out, and is applied before one of the user's later actions."""
PAUSE = "pause"
"""The fault by which a controller manager is paused, until a new leader has reacted to the user's next action."""
RESUME = "resume"
"""The step after which a paused process completes its turn, with the caches that it had."""
EXIT = "exit"
"""The step in which that process then exits."""
CALL = "call"
"""The step in which a process changes the cloud."""
CAUGHT_UP = "catch up"
"""The step after which all caches have the present state."""
SETUP = "setup_is_accepted"
"""The property that fails if the API server rejects a request of the setup."""
PASSES_MAX = 500
RETRIES_S = 0.5
"""Retries that are due within this time belong to the work that an action causes."""
FAILED = Response(500, {"kind": "Status", "code": 500, "message": "etcdserver: request timed out"})
NO_EVENTS = Response(403, {"kind": "Status", "code": 403, "message": "Events are not stored"})


class Fault(NamedTuple):
    """A fault at one of the points of an execution, which are numbered in their order."""

    point: int
    name: str


class Step(NamedTuple):
    """A write, a fault, or another event, with the objects after it and the rules that it has kept and violated."""

    name: str
    what: Write | str
    objects: Objects
    kept: frozenset[str] = frozenset()
    violated: frozenset[str] = frozenset()
    time: float = START
    cause: object = None
    """The write, the call to the cloud, or the request that fails."""
    process: str = ""
    """The process that has the fault."""
    violation: str = ""
    """What a violated rule has expected, and what it got."""
    cached: CacheSnapshot | None = None
    """During a turn of kube-controller-manager, this is from its start: a key that is being processed is still queued."""
    sender_cache: SenderCache | None = None
    """For one of the `DECISIONS` of a process, or its call to the cloud, what it has cached."""
    routes: Sequence[Route] = ()
    """The cloud's routes after the step."""
    protector: ProtectorSnapshot | None = None
    """If the script protects PVCs, the state of the leader that acts. That is a former one from its RESUME until its EXIT."""
    daemon_cache: DaemonCache | None = None
    """That of the leader, or of a former one while it completes its turn."""

    @property
    def sentence(self) -> str:
        """Who has done what to which object."""
        what = self.what
        if isinstance(what, Write):
            what = sentences.compose_sentence(what.actor, [sentences.describe_object_change(what.old, what.new)])
        if not self.violation:
            return what
        return f"{what}; this breaks {join_with_and(sorted(self.violated))}: {self.violation}"


class _LateCall(NamedTuple):
    """A call that has timed out, and is applied when only so many actions are `left`."""

    left: int
    call: CloudChange
    sender_cache: SenderCache | None


class _Crashed(Exception):
    """The process that is working crashes."""


class _Violated(Exception):
    """The execution ends, as a rule is violated."""


class _Cloud(Cloud):
    """A cloud whose calls pass through the execution, so that a pass of a controller is several steps."""

    def __init__(self, call: Callable[[Read | CloudChange, Callable[[], Any]], Any]) -> None:
        super().__init__()
        self._call = call
        self.resync: Resync | None = None
        """While a resync is tried out, it gets the calls in place of the execution."""

    def answer(self, call: Read | CloudChange, now: float) -> Any:
        if self.resync:
            return self.resync.call_cloud(call, now)
        return self._call(call, partial(self.apply, call, now))

    def apply(self, call: Read | CloudChange, now: float) -> Any:
        """Respond to a call without any fault."""
        return super().answer(call, now)


class Execution(Processes):
    """The execution of the actions after a `setup`, or of the setup itself if there is none.

    `offers` has the faults of the `kinds` that could follow the given `faults`, by the number of steps before them.
    """

    def __init__(
        self, script: Script, setup: Execution | None = None, kinds: Collection[str] = (), faults: Sequence[Fault] = ()
    ) -> None:
        self.steps: list[Step] = []
        self.offers: defaultdict[int, list[Fault]] = defaultdict(list)
        self._script = script
        self._is_setup = setup is None
        self._kinds = kinds
        self._faults = deque(faults)
        self._points = 0
        self._actions = deque(script.setup if setup is None else script.actions)
        self._checker = Checker(() if setup is None else [*script.rules, *script.hazards])
        self._rivals: list[Send | None] = []
        """What comes before each further access of the request that is being interrupted."""
        self._cloud = _Cloud(self._call_cloud)
        self.history = self._make_history(setup)
        self._api: Api = Api(
            self.history, script, setup._api if setup else None, self._interleave_before_access, self._note_write
        )
        super().__init__(
            self._api.handle, lambda: self.history.now, order=choose_by_priority, rounds_max=PASSES_MAX, requests_max=REQUESTS_MAX
        )
        self._starts = build_starters(script, self.history)
        self._connections: dict[str, list[Connection]] = {}
        self._faulty: dict[Connection, tuple[int, str]] = {}
        """For each faulty watch, the number of remaining actions at which it recovers, and its name."""
        self._delivered: set[Connection] = set()
        """The watches that have had their chance of a fault during the present action."""
        self._slow_calls = 0
        """The number of those that are in flight."""
        self._late_calls: list[_LateCall] = []
        self._resumed: ControllerManager | None = None
        """The former leader that is completing its turn. It has no further faults."""
        self._managers: list[ControllerManager] = [*setup._managers] if setup else []
        """All that were started, in their order."""
        self._delay = Delay(())
        self._failing = Fail()
        self._is_reading = self._is_converging = False
        self._cached_at_turn: CacheSnapshot | None = None
        self._sender_cache: SenderCache | None = None
        self._responses: list[Object] = []
        self._lists: dict[tuple[object, str, str], Object] = {}
        """The latest LIST of pods, by its process, its controller and its namespace."""
        self._is_starting = False
        """Whether a new process is opening its watches. Its predecessor then still counts as running."""
        self._protects_claims = any(controller.name == PROTECTOR for controller in script.controllers)
        self._protector_lists: dict[object, PodList] = {}
        """For each process, the latest LIST of the controller that protects PVCs."""
        if setup and setup.steps and SETUP in setup.steps[-1].violated:
            self.steps.append(setup.steps[-1])  # The setup is not explored, so its violation is the only step.
            return
        try:
            with suppress(_Violated):
                self._run()
        except Unrest as unrest:
            self.steps.append(Step("livelock", str(unrest), self.history.objects, violated=frozenset([QUIESCENT])))

    def _make_history(self, setup: Execution | None) -> History:
        cloud = self._cloud
        if setup is None:
            return History(START, cloud, {node: Machine(node, number) for number, node in enumerate(self._script.kubelets, 1)})
        old = setup.history
        cloud.state = setup.history.cloud.state
        machines = {node: _copy(machine) for node, machine in old.machines.items()}
        return old.copy(cloud=cloud, machines=machines, views={}, flags=self._script.flags)

    # ---- the script

    def _run(self) -> None:
        if self._is_setup:
            self._api.bootstrap()
        for name in self._starts:
            self._start(name)
        self._work()
        while self._actions:
            self._apply_late_calls()
            self._delivered.clear()
            self._act(self._actions.popleft())
            self._work()
            self._recover([watch for watch, (left, _) in self._faulty.items() if left >= len(self._actions)])
            self._check_resync()

    def _act(self, action: Action) -> None:
        match action:
            case Send():
                for make in action.requests:
                    self._send_as_user(make(self.history.objects), is_forbidden=action.must_fail(self._script.release))
            case Interrupt():
                self._rivals = [*map(action.rivals.get, range(max(action.rivals) + 1))]
                self._act(action.request)
                self._rivals = []
            case Wait():
                self._record_step("wait", f"the user waits for {action.seconds:g} s, while the components go on")
                self._pass_time(action.seconds)
            case Change():
                action.apply(self.history)
                self._record_step("change", action.sentence)
            case Decide():
                self._decide(action)
            case Delay():
                self._delay = action
                self._recover([watch for watch in self._faulty if watch.kind not in action.kinds])
            case Deliver():
                for watch, (_, name) in self._faulty.items():
                    if watch.kind == action.kind and watch.fault == DELAY:
                        self._record_step("delivery", f"{name} delivers only its oldest change")
                        watch.release_oldest()
            case Fail():
                self._failing = action
            case Converge():
                self._delay = Delay(())
                self._failing = Fail()
                self._is_converging = True
                self._recover([*self._faulty])
                self._pass_time(action.seconds)
                self._record_step(CONVERGED, "the cluster has converged", CONVERGED)
                self._is_converging = False

    def _decide(self, action: Decide) -> None:
        self._act(action.choose(self.history))
        if not (self._kinds or self._delay.kinds):
            self._catch_up()

    def _send_as_user(self, request: Request, *, is_forbidden: bool) -> None:
        read = self.history.read
        self.history.read = self.history.count
        revision = self._api.revision
        response = self._api.handle(request)
        self.history.read = read  # it may have come in the midst of another request
        self.history.responses += (response.body,)
        if response.code == 404:
            self._require_served(_parse_resource(request))
        if response.code >= 400 or is_forbidden or any(RESPONSE in rule.kinds for rule in self._checker.rules):
            said = sentences.describe_write_request(request, response)
            sentence = (
                sentences.compose_sentence("user", [said]) if said else f"user reads {request.url} with status {response.code}"
            )
            outcome = Outcome(request, response.code, self._api.revision > revision, response.body)
            name = "rejection" if response.code >= 400 else "acceptance"
            self._record_step(name, sentence, FORBIDDEN if is_forbidden else RESPONSE, outcome)
            if self._is_setup and response.code >= 400:
                violation = f"expected a success, got the status {response.code}"
                self.steps[-1] = self.steps[-1]._replace(violated=frozenset([SETUP]), violation=violation)
                raise _Violated

    def _require_served(self, plural: str) -> None:
        """Raise InvalidInput if the release lacks a kind that the script uses."""
        release = self._script.release
        if any(kind.plural == plural and not is_served(kind, release) for kind in self._api.api.directory.kinds):
            raise InvalidInput("release", None, f"expected one that serves {plural}, which this script uses, got {release}")

    def _recover(self, connections: Sequence[Connection]) -> None:
        for connection in connections:
            _, name = self._faulty.pop(connection)
            self._record_step("recovery", f"{name} {'delivers its events' if connection.fault == DELAY else 'ends'}")
            self.history.never_cached |= connection.list_lost_objects()
            connection.recover()
        if connections:
            self._work()
        if not self._faulty:
            self._catch_up()

    def _catch_up(self) -> None:
        if self.history.observed < self.history.count:
            self.history.observed = self.history.count
            self._record_step(CAUGHT_UP, "all informers have observed all writes")

    # ---- processes

    def _start(self, name: str) -> None:
        for connection in self._connections.get(name, ()):
            connection.close()
            self._faulty.pop(connection, None)
        self._connections[name] = []
        self._is_starting = True
        process = self._running[name] = self._starts[name](partial(self._send, name), lambda: None)
        self._is_starting = False
        if isinstance(process, ControllerManager):
            self.history.views[name] = process.view
            if name == MANAGER:
                self._managers.append(process)
                self.history.started = self.history.count

    def _pass_time(self, seconds: float) -> None:
        end = self.history.now + seconds
        while self.history.now < end:
            self.history.now = max(self.history.now, min(end, self.next_time()))
            self._work()
            if not self._faulty:
                self._catch_up()

    def _work(self) -> None:
        """Let the processes work until nothing is due but what waits for a later time."""
        end = self.history.now + RETRIES_S
        if SCHEDULER in self._running:  # it looks at the time without being notified
            self._running[SCHEDULER].update(self.history.now)
            for _ in self._take_turn(SCHEDULER):
                pass
        self.converge(lambda: self._advance(end))

    def _advance(self, end: float) -> bool:
        """Move the clock to the next timer before `end`. Return whether there is one."""
        time = self.next_time()
        if time <= self.history.now:
            raise Unrest("a timer is due, but no process has work")
        if time < end:
            self.history.now = time
        return time < end

    def _take_turn(self, name: str) -> Iterator[None]:
        self._is_reading = False
        self._responses = []
        self._cached_at_turn = read_cached(self._running.get(MANAGER), self.history)
        process = self._running[name]
        try:
            yield from super()._take_turn(name)
        except _Crashed:
            if self._running[name] is process:  # Otherwise it has restarted during a slow call.
                self._start(name)
        if self._resumed:
            self._resumed = None
            self._record_step(EXIT, f"the former {name} exits, as it has lost its Lease", process=name)
        self._cached_at_turn = None

    # ---- requests

    def _send(self, process: str, request: Request) -> Response:
        """Serve a request of a process."""
        if "/events" in request.path and request.method not in ("GET", "DELETE"):
            return NO_EVENTS
        if "watch" in request.query:
            return self._watch(process, request)
        subject = _parse_resource(request)
        if process == MANAGER and request.method != "GET":
            self._offer_pause(process, subject, f"sends {request.method} {request.path}")
        self._sender_cache = None
        sender = self._resumed or self._running.get(process)
        if (request.method, subject) in DECISIONS:
            listed = self._lists.get(_identify_list(sender, request))
            self._sender_cache = read_sender_cache(sender, self.history.now, self._responses, listed)
        writes = self.history.count
        if not self._is_reading:
            # Rules accept the states since a process's first GET in this turn, or else only the one before this request.
            self.history.read = writes
            self._is_reading = request.method == "GET"
        failure = f"{request.method} {request.path} of {process} fails with status 500"
        if Fail(request.method, subject) == self._failing:
            self._record_step(ERROR, failure, cause=request, process=process)
            return FAILED
        if self._pass_fault_point(process, subject, {ERROR: failure}, request):
            return FAILED
        response = self._api.handle(request)
        self._responses.append(response.body)
        if subject == "pods" and response.body.get("kind") == "PodList":
            self._lists[_identify_list(sender, request)] = response.body
            if request.headers["user-agent"].endswith(PROTECTOR):
                self._protector_lists[sender] = PodList(collection_of(request.path)[1], response.body["items"])
        if self.history.count > writes:
            self._offer_lag(process, subject, self.history.writes[writes:])
            self._offer_crash(process, subject)
        return response

    def _watch(self, process: str, request: Request) -> Response:
        kind = collection_of(request.path)[0].plural
        name = f"the watch of {process} on {kind}"
        if Fail("WATCH", kind) == self._failing:
            self._record_step("refusal", f"{name} fails to start with status 500", process=process)
            return FAILED
        response = self._api.handle(request)

        def choose(connection: Connection) -> str:
            faults = {DELAY: f"{name} is delayed", EXPIRE: f"{name} falls behind", DISCONNECT: f"{name} is cut off"}
            if kind in self._delay.kinds:
                self._faulty[connection] = -1, name
                self._record_step(self._delay.fault, faults[self._delay.fault], process=process)
                return self._delay.fault
            if connection in self._delivered:
                return ""
            self._delivered.add(connection)
            if fault := self._pass_fault_point(process, kind, faults):
                self._faulty[connection] = max(0, len(self._actions) - 1), name
            return fault

        if not isinstance(response.body, Watch):
            return response
        self._connections[process].append(Connection(response.body, kind, choose))
        return response._replace(body=self._connections[process][-1])

    def _call_cloud(self, call: Read | CloudChange, perform: Callable[[], Any]) -> Any:
        process = CLOUD_MANAGER
        self._sender_cache = read_sender_cache(self._resumed or self._running.get(process), self.history.now, self._responses)
        self._offer_race(process, CLOUD, f"{process} calls {describe_call(call)}")
        if self._pass_fault_point(process, CLOUD, {ERROR: f"the cloud refuses {describe_call(call)}"}, call):
            return Refusal("the cloud is unavailable")
        if not isinstance(call, Read) and self._offer_late_call(call):
            return Refusal("the call has timed out")
        self._offer_pause(process, CLOUD, f"calls {describe_call(call)}")
        is_slow = self._offer_slow_call(call)
        before = self.history.cloud.state.resources
        result = perform()
        if self.history.cloud.state.resources != before:
            opening = "the cloud completes" if is_slow else f"{process} calls"
            self._record_step(CALL, f"{opening} {describe_call(call)}", CLOUD, call)
            self._offer_crash(process, CLOUD)
        elif (is_slow or self._slow_calls or self._resumed) and not isinstance(call, Read):
            self._record_step(
                "idle call", f"{process} calls {describe_call(call)}, but this call changes nothing in the cloud", cause=call
            )
        return result

    def _interleave_before_access(self, request: Request) -> None:
        """Let the user act just before the API server accesses its store, as an Interrupt or a race demands."""
        if self._rivals:
            (rival, *later) = self._rivals
            self._rivals = []
            if rival:
                self._act(rival)
            self._rivals = later
        if self._kinds:
            actor = identify_actor(request.headers["user-agent"])
            stored = f"the API server accesses the store for {request.method} {request.path} of {actor}"
            self._offer_race(request.headers["user-agent"], _parse_resource(request), stored)

    def _note_write(self, write: Write) -> None:
        self.history.observed_at_write += (self.history.observed,)
        self._record_step(WRITE, write, cause=write)

    # ---- faults

    def _offer_race(self, process: str, subject: str, before: str) -> None:
        action = self._actions[0] if self._actions else None
        if not (isinstance(action, Send) and action.may_race):
            return
        if self._pass_fault_point(process, subject, {RACE: f"the user acts just before {before}"}):
            if action.unobserved:
                self._delay = Delay(action.unobserved)
            self._act(self._actions.popleft())

    def _offer_crash(self, process: str, subject: str) -> None:
        if self._pass_fault_point(process, subject, {CRASH: f"{process} crashes and restarts"}):
            raise _Crashed

    def _offer_lag(self, process: str, subject: str, writes: Sequence[Write]) -> None:
        """Let a process observe all that precedes its request, but not its effect. `writes` include those of a racing user."""
        kind = subject.partition("/")[0]
        revisions = [write.revision for write in writes if write.kind == kind and write.actor != "user"]
        watches = [each for each in self._connections[process] if each.kind == kind and not (each.fault or each.has_ended)]
        name = f"the watch of {process} on {kind}"
        if revisions and watches and self._pass_fault_point(process, subject, {LAG: f"{name} is delayed from this write on"}):
            for watch in watches:
                watch.delay_from(revisions[0])
                self._faulty[watch] = max(0, len(self._actions) - 1), name

    def _is_user_next(self) -> bool:
        return bool(self._actions) and isinstance(self._actions[0], Send | Change)

    def _offer_pause(self, process: str, subject: str, deed: str) -> None:
        sentence = f"{process} is paused just before it {deed}, and another one becomes leader"
        if not (self._is_user_next() and self._pass_fault_point(process, subject, {PAUSE: sentence})):
            return
        former = self._running[process]
        assert isinstance(former, ControllerManager)
        turn = self._is_reading, self._responses, self._sender_cache, self.history.read
        self._start(process)
        self._act(self._actions.popleft())
        self._work()
        self._is_reading, self._responses, self._sender_cache, self.history.read = turn
        self._resumed = former
        self._record_step(RESUME, f"the former {process} resumes", process=process)

    def _offer_slow_call(self, call: Read | CloudChange) -> bool:
        """Return whether a call is slow, after all that happens in the meantime."""
        sentence = f"{CLOUD_MANAGER} calls {describe_call(call)}, which takes long"
        if not (self._is_user_next() and self._pass_fault_point(CLOUD_MANAGER, CLOUD, {SLOW_CALL: sentence}, call)):
            return False
        manager = self._running[CLOUD_MANAGER]
        assert isinstance(manager, ControllerManager)
        turn = self._is_reading, self._responses, self._sender_cache, self.history.read
        self._slow_calls += 1
        with manager.workers.block():
            self._act(self._actions.popleft())
            self._work()
        self._slow_calls -= 1
        self._delivered.clear()
        self._is_reading, self._responses, self._sender_cache, self.history.read = turn
        if self._running[CLOUD_MANAGER] is not manager:
            if not isinstance(call, Read):
                self._late_calls.append(_LateCall(len(self._actions), call, self._sender_cache))
            raise _Crashed
        return True

    def _offer_late_call(self, call: CloudChange) -> bool:
        """Return whether a call times out. It has a fault point for each action before which it may be applied."""
        fault = {LATE_CALL: f"{CLOUD_MANAGER} calls {describe_call(call)}, which times out"}
        for left in range(len(self._actions), 0, -1):
            if self._pass_fault_point(CLOUD_MANAGER, CLOUD, fault, call):
                self._late_calls.append(_LateCall(left, call, self._sender_cache))
                return True
        return False

    def _apply_late_calls(self) -> None:
        for late in [late for late in self._late_calls if late.left >= len(self._actions)]:
            self._late_calls.remove(late)
            self._sender_cache = late.sender_cache
            self._cloud.apply(late.call, self.history.now)
            sentence = f"the cloud applies {describe_call(late.call)}, although the controller no longer waits for this call"
            self._record_step(CALL, sentence, CLOUD, late.call)

    def _pass_fault_point(self, process: str, subject: str, faults: dict[str, str], cause: object = None) -> str:
        """Pass a point at which these faults are possible, each given with its sentence. Return the one to inject, or ""."""
        script = self._script
        # A kubelet gets faults only if it is the component under test.
        is_supporting = process.startswith(KUBELET) and any((script.controllers, script.scheduler, script.cloud_controllers))
        possible = [name for name in faults if name in self._kinds]
        is_spared = is_supporting or self._is_converging or self._resumed is not None
        if script.disturbed and subject not in script.disturbed:
            possible = [name for name in possible if name == LAG]
        if not possible or is_spared:
            return ""
        self._points += 1
        if not self._faults:
            self.offers[len(self.steps)] += [Fault(self._points, name) for name in possible]
        elif self._faults[0].point == self._points:
            name = self._faults.popleft().name
            self._record_step(name, faults[name], cause=cause, process=process)
            return name
        return ""

    # ---- rules

    def _check_resync(self) -> None:
        """Check what a resync would change. That is a step only if it violates a rule."""
        if self._faults or self._faulty or not self.steps or not any(RESYNC in rule.kinds for rule in self._checker.rules):
            return
        resync = self._cloud.resync = Resync(self._api, self.history, self._script)
        overdue = [found for name, process in self._running.items() for found in resync.find_overdue(name, process)]
        self._cloud.resync = None
        findings = self._checker.check_event(RESYNC, overdue, self.history)
        if any(map(is_violated, findings.values())):
            self._record_step(RESYNC, "all processes are idle, but a resync would find work", RESYNC, overdue)
        else:
            self.steps[-1] = self.steps[-1]._replace(kept=self.steps[-1].kept | {*findings})

    def _record_step(self, name: str, what: Write | str, kind: str = "", cause: object = None, process: str = "") -> None:
        """Add a step, and check the rules about its kind. What precedes a given fault was checked in an earlier execution."""
        if self._faults:
            findings = {}
        elif isinstance(what, Write):
            findings = self._checker.check_write(what, self.history)
        else:
            findings = self._checker.check_event(kind, cause, self.history)
        kept = frozenset([id_ for id_, finding in findings.items() if finding])
        violated = {id_: describe(finding) for id_, finding in findings.items() if is_violated(finding)}
        objects = self.history.objects
        now = self.history.now
        violation = "; ".join(violated[id_] for id_ in sorted(violated))
        cached = self._cached_at_turn or read_cached(self._running.get(MANAGER), self.history)
        is_request = what.actor != "user" if isinstance(what, Write) else name in (ERROR, CALL)
        sender_cache = self._sender_cache if is_request else None
        routes = self.history.cloud.state.resources.routes
        leader = self._resumed or self._running.get(MANAGER)
        has_protector = self._protects_claims and not self._is_starting
        protector = read_protector(leader, self._protector_lists.get(leader)) if has_protector else None
        snapshots = cached, sender_cache, routes, protector, read_daemon_cache(self._managers, self._resumed, now)
        self.steps.append(Step(name, what, objects, kept, frozenset(violated), now, cause, process, violation, *snapshots))
        if violated.keys() - {rule.id for rule in self._script.hazards}:
            raise _Violated


def _parse_resource(request: Request) -> str:
    """Return the kind of a request's object, with the subresource if there is one. Discovery has no kind."""
    if request.path.count("/") < (3 if request.path.startswith("/api/") else 4):
        return ""
    resource, namespace = collection_of(request.path)
    _, _, subresource = request.path.removeprefix(resource.path(namespace)).removeprefix("/").partition("/")
    return f"{resource.plural}/{subresource}".removesuffix("/")


def _identify_list(process: object, request: Request) -> tuple[object, str, str]:
    return process, request.headers["user-agent"], collection_of(request.path)[1]


def _copy(machine: Machine) -> Machine:
    """Return a machine with the same containers, which are immutable."""
    other = copy(machine)
    other.pods = dict(machine.pods)
    other.admitted = dict(machine.admitted)
    return other
