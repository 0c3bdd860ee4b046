"""A candidate for leadership (impl/election) whose lock is a Lease in the API server (client-go, tools/leaderelection)."""

import dataclasses
from collections.abc import Callable
from math import floor
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import LEASES, Object, create, get, replace
from kubeproof.impl.client.times import MICROS, micro_timestamp, seconds
from kubeproof.impl.election import (
    Answer,
    Callback,
    Elector,
    LeaderElectionRecord,
    Options,
    Outcome,
    Output,
    Phase,
    Signal,
    Tick,
    Verb,
)
from kubeproof.impl.election import Request as LeaseRequest
from kubeproof.impl.election.clock import deadline_has_passed, retry_is_due
from kubeproof.impl.election.record import NO_VERSION

TICKS = 4
"""The ticks of an elector in a second."""
NAMESPACE = "kube-system"
DEFAULT = Options(
    lease_duration=15 * TICKS,
    renew_deadline=10 * TICKS,
    retry_period=2 * TICKS,
    request_timeout=5 * TICKS,
    release_only_own=True,
    cancel_before_release=True,
)
"""The times of the control plane's components, without the defects of client-go's release."""
WRITES_S = 7.0
"""The time after a renewal in which a leader may write. client-go has no such limit: see Options.write_gate."""
UNKNOWN_CODE = 500
"""From this code on, a request may have been carried out."""


def set_timing(options: Options, lease_s: float, renew_s: float, retry_s: float) -> Options:
    """Return options with the flags of a component, in whole ticks and in the order that an elector requires."""
    retry = max(1, round(retry_s * TICKS))
    renew = max(floor(retry * options.jitter_factor) + 1, round(renew_s * TICKS))
    lease = max(renew + 1, round(lease_s * TICKS))
    timeout = max(TICKS, renew // 2)  # client-go, resourcelock.NewFromKubeconfig
    return dataclasses.replace(options, lease_duration=lease, renew_deadline=renew, retry_period=retry, request_timeout=timeout)


class Call(NamedTuple):
    """A request, with the number under which its response is awaited."""

    number: int
    request: Request


class Candidate:
    """Whoever runs it calls `advance` at `next_time`, and `receive` with each response. `wall` is the time that others see."""

    def __init__(
        self, lease: str, identity: str, now: float, draw: Callable[[int, int], int], options: Options = DEFAULT
    ) -> None:
        self.identity = identity
        self._path, self._lease = LEASES.path(NAMESPACE, lease), lease
        self._elector, self._draw = Elector(identity, options), draw
        self._state = self._elector.initial(0)
        self._begun, self._ticks, self._wait = now, 0, 0
        self._requests: dict[int, tuple[LeaseRequest, float]] = {}
        """Each with the time when it was sent."""
        self._sent = 0
        self._renewed = now
        """When the last request was sent that has renewed the Lease."""

    @property
    def leads(self) -> bool:
        """Whether the work that only a leader does may go on."""
        return self._state.guarded

    @property
    def is_holder(self) -> bool:
        """Whether the Lease was its own when it last looked."""
        return self._elector.is_leader(self._state)

    @property
    def renews(self) -> bool:
        """Whether it leads, and has not begun to give that up."""
        return self.leads and self._state.phase is not Phase.RELEASE

    def may_write(self, now: float) -> bool:
        """Whether the Lease was renewed so lately that nobody else can have taken it, though this program has stood still."""
        bugs = self._elector.options.bugs
        is_blind = bugs.deadline_waits_for_answer or bugs.lost_leader_keeps_renewing or bugs.unknown_outcome_taken_as_renewed
        return self.leads and (is_blind or now < self._renewed + WRITES_S)

    @property
    def has_ended(self) -> bool:
        """Whether it will not lead any more. The program has to start anew."""
        return self._state.phase is Phase.STOPPED

    def start(self, now: float, wall: float) -> list[Call]:
        """Compete from now on."""
        return self._step(Signal.START, now, wall)

    def stop(self, now: float, wall: float) -> list[Call]:
        """End, as after SIGTERM."""
        return self._step(Signal.CANCEL, now, wall)

    def advance(self, now: float, wall: float) -> list[Call]:
        """Do what is due."""
        self._let_time_pass(now)
        calls: list[Call] = []
        while (signal := self._due()) is not None:
            calls += self._step(signal, now, wall)
        return calls

    def receive(self, number: int, response: Response | None, now: float, wall: float) -> list[Call]:
        """Take the response to a request; None if there is none."""
        request, sent_at = self._requests.pop(number)
        if response is None or response.code >= UNKNOWN_CODE or response.code == 429:
            is_awaited = self._state.request is not None and self._state.request.request_id == request.request_id
            return self._step(Signal.REQUEST_FAILED, now, wall) if is_awaited else []
        if request.verb is not Verb.GET and response.code in (200, 201):
            self._renewed = sent_at
        return self._step(_answer(request, response), now, wall)

    def next_time(self) -> float | None:
        """When to call `advance`, if nothing happens before."""
        ticks = self._elector.slack(self._state)
        if self._state.phase is Phase.ACQUIRE_WAIT:
            ticks = max(0, self._wait - self._state.waited)
        return None if ticks is None else self._begun + (self._ticks + ticks) / TICKS

    def _let_time_pass(self, now: float) -> None:
        ticks = floor((now - self._begun) * TICKS + 1e-6) - self._ticks
        if ticks > 0 and (step := self._elector.step(self._state, Tick(ticks))):
            self._state, self._ticks = step[0], self._ticks + ticks

    def _due(self) -> Signal | None:
        options, state = self._elector.options, self._state
        if deadline_has_passed(options, state):
            return Signal.DEADLINE_EXCEEDED
        if state.request is not None and options.request_timeout and state.request_left == 0:
            return Signal.REQUEST_FAILED
        is_sleeping = state.phase is Phase.ACQUIRE_WAIT and state.waited < self._wait
        return Signal.RETRY if retry_is_due(options, state) and not is_sleeping else None

    def _step(self, event: Signal | Answer, now: float, wall: float) -> list[Call]:
        self._let_time_pass(now)
        step = self._elector.step(self._state._replace(wall_time=floor(wall * TICKS)), event)
        if step is None:
            return []
        before, (self._state, outputs) = self._state.phase, step
        if self._state.phase is Phase.ACQUIRE_WAIT and before is not Phase.ACQUIRE_WAIT:
            self._wait = self._draw(self._elector.options.retry_period, self._elector.options.acquire_wait_max)
        return [self._call(each, now) for each in outputs if not isinstance(each, Callback)]

    def _call(self, request: Output, now: float) -> Call:
        assert isinstance(request, LeaseRequest)
        self._sent += 1
        self._requests[self._sent] = request, now
        if request.verb is Verb.GET or request.record is None:
            return Call(self._sent, get(self._path))
        metadata = {"name": self._lease, "namespace": NAMESPACE}
        if request.resource_version != NO_VERSION:
            metadata["resourceVersion"] = str(request.resource_version)
        value = {"metadata": metadata, "spec": encode_record(request.record)}
        is_new = request.verb is Verb.CREATE
        return Call(self._sent, create(LEASES.path(NAMESPACE), value) if is_new else replace(self._path, value))


def encode_record(record: LeaderElectionRecord, ticks: int = TICKS) -> Object:
    """Return the spec of a Lease. A second has so many `ticks`."""
    coordinated = {"preferredHolder": record.preferred_holder, "strategy": record.strategy}
    times = {"acquireTime": record.acquire_time, "renewTime": record.renew_time}
    return {
        "holderIdentity": record.holder_identity,
        "leaseDurationSeconds": max(1, record.lease_duration // ticks),
        "leaseTransitions": record.leader_transitions,
        **{name: micro_timestamp(time / ticks) for name, time in times.items() if time is not None},
        **{name: text for name, text in coordinated.items() if text},
    }


def decode_record(spec: Object, ticks: int = TICKS) -> LeaderElectionRecord:
    """Return the record in the spec of a Lease. A second has so many `ticks`."""
    acquired, renewed = (_read_time(spec[name], ticks) if spec.get(name) else None for name in ("acquireTime", "renewTime"))
    duration, transitions = spec.get("leaseDurationSeconds", 0) * ticks, spec.get("leaseTransitions", 0)
    holder, preferred, strategy = (spec.get(name, "") for name in ("holderIdentity", "preferredHolder", "strategy"))
    return LeaderElectionRecord(holder, duration, acquired, renewed, transitions, preferred, strategy)


def _read_time(text: str, ticks: int) -> int:
    return round(seconds(text) * MICROS) * ticks // MICROS


def _answer(request: LeaseRequest, response: Response) -> Answer:
    body = response.body
    if response.code >= 400:
        outcomes = {"NotFound": Outcome.NOT_FOUND, "AlreadyExists": Outcome.ALREADY_EXISTS, "Conflict": Outcome.CONFLICT}
        return Answer(request.identity, request.request_id, outcomes.get(body.get("reason"), Outcome.INVALID))
    version = int(body["metadata"]["resourceVersion"])
    return Answer(request.identity, request.request_id, Outcome.OK, decode_record(body["spec"]), version)
