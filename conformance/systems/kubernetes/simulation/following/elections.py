"""The mapping from the electors of a simulated cluster to models/election, with one run for each Lease.

Each start of a process is a new candidate, as it has a new identity. Its requests and responses are steps when it sends and gets
them, and an update is one when etcd applies it, however late. Time passes by each candidate's own clock, in the ticks that it
reads. A timer may be late only if the process was paused, or its clock has changed speed, since its last request.

The specification is that of the release: the guards of a release of the Lease that client-go lacks are waived, unless the
electors have the options that provide them.
"""

from collections.abc import Callable
from dataclasses import dataclass
from math import floor
from operator import attrgetter
from typing import Any

import msgspec

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation.following.tally import Tally
from kubeproof.conformance.validation.following import Follower
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.candidate import TICKS, Candidate
from kubeproof.impl.control_plane.connection import TIMEOUT_S
from kubeproof.impl.control_plane.program import Elected
from kubeproof.impl.election import Options
from kubeproof.models import election as spec
from kubeproof.models.logic.formulas import Symbol

ROUNDING_S = 1e-6
"""Clocks are floating-point numbers."""


@dataclass(slots=True, eq=False)
class _Elector:
    """A candidate of the specification. Its times are those of its machine's clock."""

    component: Elected
    candidate: Candidate
    begun_s: float
    ticks: int = 0
    request: Request | None = None
    """Its last request. It has abandoned all earlier ones."""
    has_abandoned: bool = False
    """Whether it has abandoned its last request, too, by ceasing to lead without sending another one."""
    sent_ms: int = 0
    sent_s: float = 0.0
    rate: float = 1.0
    """The speed of its clock at that request."""

    @property
    def is_running(self) -> bool:
        return self.component.candidate is self.candidate

    def read_clock(self) -> int:
        """Return the ticks since its clock was last read."""
        before = self.ticks
        self.ticks = floor((self.component.machine.now - self.begun_s) * TICKS + ROUNDING_S)
        return self.ticks - before

    def may_be_late(self) -> bool:
        """Whether something has delayed its timers since its last request."""
        process = self.component
        machine = process.machine
        expected_s = self.sent_s + (machine.world.now_ms - self.sent_ms) * self.rate / 1000
        return process.is_paused or process.resumed_at_ms > self.sent_ms or abs(machine.now - expected_s) > 100 * ROUNDING_S


@dataclass(slots=True, eq=False)
class _Update:
    """A request of the specification, with the `spec` of the Lease that it writes."""

    request: Request
    sender: _Elector
    over: int
    record: object

    @property
    def empties(self) -> bool:
        return not at(self.record, "holderIdentity")


class ElectionMapping:
    """Follows the election for one Lease, until the first step that the specification forbids or does not describe."""

    def __init__(self, components: list[Elected], tally: Tally) -> None:
        self._tally = tally
        self._lease = components[0].lease
        self._has_stopped = False
        self._electors: dict[str, _Elector] = {}
        self._running: list[_Elector] = []
        self._updates: dict[int, _Update] = {}
        """By the id of the request."""
        self._accepted: dict[int, _Update] = {}
        """By the version that it has made."""
        options = components[0].options
        # The reading of a clock can advance by one tick more than the time that passes.
        response_delay = 1 + max(each.options.request_timeout or TIMEOUT_S * TICKS for each in components)
        rigid: dict[Symbol, Callable[..., Any]] = {
            spec.lease_duration: lambda elector: elector.component.options.lease_duration,
            spec.renew_deadline: lambda elector: elector.component.options.renew_deadline,
            spec.retry_period: lambda elector: elector.component.options.retry_period,
            spec.release_time: lambda elector: 0 if options.stops_first else elector.component.options.renew_deadline,
            spec.response_delay.symbol: lambda: response_delay,
            spec.rounding.symbol: lambda: 0,
            spec.elapsed: dict.__getitem__,
            spec.ticks: dict.__getitem__,
            spec.version_0.symbol: lambda: 0,
            **{symbol: attrgetter(symbol.name) for symbol in (spec.sender, spec.over, spec.empties)},
        }
        self._state = Follower(spec.election, {spec.Candidate: self._running}, rigid, _list_waived(options))
        if options.coordinated:
            self._omit(f"the API server grants Lease {self._lease}", "only `kubeproof check --spec` follows such an election")
        for component in components:
            self._find_elector(component)

    def send(self, component: Elected, request: Request) -> None:
        """Map a request of a component, which is its elector's or its work's."""
        is_electors = request.headers.get("user-agent", "").endswith("/leader-election")
        if self._has_stopped or (request.method == "GET" and not is_electors):
            return
        try:
            elector = self._find_elector(component)
            if is_electors:
                self._send(elector, request)
            else:
                self._state.take("work_write", elector)
        except NotAllowed as error:
            target = f"Lease {self._lease}" if is_electors else request.path
            self._reject(f"{component.name} sends a {request.method} of {target}", error)

    def _send(self, elector: _Elector, request: Request) -> None:
        state = self._state
        self._pass_time()
        machine = elector.component.machine
        elector.request = request
        elector.has_abandoned = False
        elector.sent_ms = machine.world.now_ms
        elector.sent_s = machine.now
        elector.rate = machine.rate
        if not elector.candidate.leads:
            self._stop(elector)
        elif state.get(spec.renew_wait, elector):
            state.take("elector_retry", elector)
        if request.method != "GET":
            body = msgspec.json.decode(request.body)
            update = _Update(request, elector, int(at(body, "metadata", "resourceVersion") or 0), body["spec"])
            self._updates[id(request)] = update
            state.take("elector_release" if update.empties else "elector_try", elector, update)

    def apply(self, write: Write) -> None:
        """Map a write of the Lease."""
        if self._has_stopped:
            return
        update = self._updates.get(id(write.request))
        if update is None:
            self._omit(f"{write.actor or 'a client'} changes Lease {self._lease}", "the specification has only electors' writes")
            return
        self._pass_time()
        try:
            self._state.take("lease_release" if update.empties else "lease_update", update, write.revision)
        except NotAllowed as error:
            sender = update.sender.component.name
            self._reject(f"etcd applies a write of Lease {self._lease} by {sender} over resourceVersion {update.over}", error)
            return
        self._accepted[write.revision] = update
        self._tally.accepted += 1

    def receive(self, component: Elected, request: Request, response: Response) -> None:
        """Map the response to a request of an elector. A failure tells it nothing."""
        elector = self._electors.get(component.name)
        if self._has_stopped or elector is None or elector.has_abandoned or (elector.request or request) is not request:
            return
        self._pass_time()
        version = int(at(response.body, "metadata", "resourceVersion") or 0)
        update = self._updates.get(id(request))
        try:
            if request.method == "GET" and response.code in (200, 404):
                if version != self._state.get(spec.observed_version, elector):
                    self._state.take("lease_get", elector, version)
            elif response.code in (200, 201) and update and not update.empties:
                self._succeed(elector, update, version)
        except NotAllowed as error:
            self._reject(f"{component.name} gets resourceVersion {version} for a {request.method} of Lease {self._lease}", error)

    def _succeed(self, elector: _Elector, update: _Update, version: int) -> None:
        state = self._state
        first = self._accepted.get(version)
        if first and first is not update and first.record == update.record:
            # The times in a record are ticks, so the first renewal can equal the acquisition. Both are then one request.
            state.put(spec.awaited, (elector, update), False)
            state.put(spec.awaited, (elector, first), True)
            update = first
        action = "elector_renewed" if self._leads(elector) else "elector_acquired"
        if not state.is_enabled(action, elector, update, version) and elector.may_be_late():
            state.take("process_pause", elector)
        state.take(action, elector, update, version)

    def compare(self, component: Elected) -> None:
        """Compare whether a component works with whether it leads in the specification."""
        if self._has_stopped:
            return
        elector = self._find_elector(component)
        self._pass_time()
        # A fenced leader that has to stop goes on renewing until its last request has a response.
        if not (component.leads or elector.candidate.leads):
            if self._leads(elector):
                elector.has_abandoned = True
            self._stop(elector)
        elif component.leads and not self._leads(elector):
            what = f"{component.name} works as leader without a response that grants it Lease {self._lease}"
            self._reject(what, NotAllowed("elector_acquired", "accepted", None, ""))

    def _find_elector(self, component: Elected) -> _Elector:
        elector = self._electors.get(component.name)
        if elector is None or not elector.is_running:
            assert component.candidate
            elector = self._electors[component.name] = _Elector(component, component.candidate, component.machine.now)
            self._running.append(elector)
        return elector

    def _leads(self, elector: _Elector) -> bool:
        return any(self._state.get(phase, elector) for phase in (spec.renew_wait, spec.renew, spec.release))

    def _stop(self, elector: _Elector) -> None:
        if self._leads(elector):
            self._state.take("elector_stop", elector)
            self._state.take("elector_work_returned", elector)

    def _pass_time(self) -> None:
        """Let the clocks advance to the present. A process that has ended takes no further steps."""
        state = self._state
        for elector in [elector for elector in self._running if not elector.is_running]:
            self._stop(elector)
            self._running.remove(elector)
        passage = _Passage({elector: elector.read_clock() for elector in self._running})
        if not any(passage.values()):
            return
        if not state.is_enabled("time_passes", passage):
            for elector in filter(self._leads, self._running):
                if elector.may_be_late():
                    state.take("process_pause", elector)
                elif state.get(spec.renew, elector) and self._is_overdue(elector, passage[elector]):
                    state.take("elector_lose", elector)  # Nothing shows it, since the work goes on during the release.
        try:
            state.take("time_passes", passage)
        except NotAllowed as error:
            names = " or ".join(elector.component.name for elector in filter(self._leads, self._running))
            self._reject(f"{names} still leads without having renewed Lease {self._lease} in time", error)

    def _is_overdue(self, elector: _Elector, ticks: int) -> bool:
        """Whether a leader has reached its renew deadline, and would pass it."""
        return ticks > 0 and bool(self._state.get(spec.timer, elector) >= elector.component.options.renew_deadline)

    def _reject(self, what: str, error: NotAllowed) -> None:
        self._tally.reject(what, error, self._lease)
        self._has_stopped = True

    def _omit(self, what: str, why: str) -> None:
        self._tally.omit(what, why)
        self._has_stopped = True


class _Passage(dict[_Elector, int]):
    """The ticks by which each candidate's clock advances."""

    __hash__ = object.__hash__  # type: ignore[assignment]


def _list_waived(options: Options) -> list[str]:
    waived = []
    if not options.cancels_first:
        waived += ["elector_release.context_has_ended", "elector_release.work_has_returned"]
    if not options.release_only_own:
        waived.append("elector_release.own_record")
    return waived
