"""A randomized test of the leader election that the reference's control-plane components use (impl/client/candidate.py).

Two candidates with kube-controller-manager's default timing compete for a Lease, through HTTP requests to an API server that is
slow, fails and throttles. Their clocks are independent, they get SIGTERM, and the Lease is sometimes deleted. The rules
(rules.py) are checked after every step: for example, a candidate may not write once its lease can have expired.
"""

import json
from typing import NamedTuple

from kubeproof.conformance.systems.white_box.election import rules
from kubeproof.conformance.systems.white_box.election.lease import Knowledge, Lease
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.candidate import Call, Candidate
from kubeproof.impl.election import Answer, LeaderElectionRecord, Options, Outcome, Request, Verb
from kubeproof.impl.sim.streams import Stream

RULES = rules.REGISTER, rules.TAKEOVER, rules.RECORD, rules.ACQUIRED, rules.DEADLINE, rules.FRESH
SITUATIONS = rules.A_TAKEOVER, rules.A_LATE_RESPONSE, rules.A_DELETION
TICKS_PER_S = 4
"""The resolution of the clocks."""
TIMES = Options(
    lease_duration=15 * TICKS_PER_S, renew_deadline=10 * TICKS_PER_S, retry_period=2 * TICKS_PER_S, release_only_own=True
)
"""The defaults of kube-controller-manager's --leader-elect flags."""
TIMEOUT = 5 * TICKS_PER_S
VERBS = {"GET": Verb.GET, "POST": Verb.CREATE, "PUT": Verb.UPDATE}
ERRORS = {
    Outcome.NOT_FOUND: (404, "NotFound"),
    Outcome.ALREADY_EXISTS: (409, "AlreadyExists"),
    Outcome.CONFLICT: (409, "Conflict"),
}
FAILURES = None, Response(500, {}), Response(504, {}), Response(429, {}), Response(403, {"reason": "Forbidden"})


class Exchange(NamedTuple):
    """A request in flight with the time at which it was sent, or its response."""

    sender: Process
    number: int
    request: Request
    sent: int
    response: Answer | None = None


class Process:
    """A candidate with the checks of each of its steps. Its clock does not start at 0, and its wall clock is skewed."""

    def __init__(self, monitor: Monitor, stream: Stream, lease: Lease, identity: str) -> None:
        self.knowledge = Knowledge(monitor, lease, identity, TIMES)
        self.knowledge.now = stream.below(1000)
        self._skew_s = stream.below(100)
        self.candidate = Candidate("lock", identity, self.times[0], stream.between)
        self.awaited: Exchange | None = None
        self._monitor = monitor
        self._led = False
        self._written = 0

    @property
    def times(self) -> tuple[float, float]:
        """The monotonic clock and the wall clock, in seconds."""
        return self.knowledge.now / TICKS_PER_S, self.knowledge.now / TICKS_PER_S + self._skew_s

    def receive(self, exchange: Exchange, response: Response | None) -> list[Exchange]:
        """Deliver the response to a request, or a failure. Returns the requests that the candidate sends next."""
        self._monitor.step(self.candidate.identity, f"gets {response and response.code} for its {exchange.request.verb.value}")
        is_awaited = self.awaited is not None and self.awaited.number == exchange.number
        holds = False
        if exchange.response is not None:
            has_written = exchange.request.record is not None and exchange.response.outcome is Outcome.OK
            if has_written:
                self._written = max(self._written, exchange.sent)
            self._monitor.witness(rules.A_LATE_RESPONSE, has_written and self.awaited and not is_awaited)
            holds = is_awaited and self.knowledge.learn(exchange.request, exchange.response)
        if is_awaited:
            self.awaited = None
        return self.finish_step(self.candidate.receive(exchange.number, response, *self.times), holds=holds)

    def finish_step(self, calls: list[Call], *, holds: bool = False) -> list[Exchange]:
        """Check a step, in which the candidate may have learned that it `holds` the lease. Returns the requests that it sends."""
        candidate = self.candidate
        now = self.knowledge.now
        exchanges = [Exchange(self, call.number, _parse_request(candidate.identity, call), now) for call in calls]
        for exchange in exchanges:
            self.knowledge.check_write(exchange.request)
            self.awaited = exchange
        if self.awaited is not None and now - self.awaited.sent >= TIMEOUT:
            self.awaited = None
        if candidate.leads:
            self._monitor.require(rules.ACQUIRED, self._led or holds, "it leads without a successful write")
            self.knowledge.check_deadline()
        # A leader must not write from the earliest expiry of its last successful write on, and any other candidate not now.
        expiry_s = (self._written + TIMES.lease_duration) / TICKS_PER_S if candidate.leads else self.times[0]
        self._monitor.require(rules.FRESH, not candidate.may_write(expiry_s), f"it may still write at {expiry_s} s")
        self._led = candidate.leads
        return exchanges


class Candidates:
    """An execution of two candidates, which restart when they have lost the lease."""

    def __init__(self, monitor: Monitor, stream: Stream) -> None:
        self._monitor = monitor
        self._stream = stream
        self._lease = Lease(monitor)
        self._processes: dict[str, Process] = {}
        self._exchanges: list[Exchange] = []
        self._haste = stream.choose((0.5, 0.7, 0.9))
        """The probability that a step transmits a message if one is in flight."""

    def step(self) -> None:
        """Take a random step."""
        stream = self._stream
        identity = stream.choose("ab")
        process = self._processes.get(identity)
        if process is None or process.candidate.has_ended:
            self._monitor.step(identity, "starts")
            process = self._processes[identity] = Process(self._monitor, stream, self._lease, identity)
            self._exchanges += process.finish_step(process.candidate.start(*process.times))
        elif self._exchanges and stream.chance(self._haste):
            self._transmit(self._exchanges.pop(-1 if stream.chance(0.7) else stream.below(len(self._exchanges))))
        elif stream.chance(0.01):
            self._lease.delete()
        elif stream.chance(0.02):
            self._monitor.step(identity, "gets SIGTERM")
            self._exchanges += process.finish_step(process.candidate.stop(*process.times))
            self._monitor.require(rules.DEADLINE, not process.candidate.leads, "it still leads")
        else:
            due = round(TICKS_PER_S * (process.candidate.next_time() or process.times[0] + 60))
            process.knowledge.now = due if stream.chance(0.6) else stream.between(process.knowledge.now, due)
            if process.knowledge.now < due:
                return  # a response may arrive before it wakes
            self._monitor.step(identity, f"wakes at {process.times[0]} s")
            self._exchanges += process.finish_step(process.candidate.advance(*process.times))
            self._monitor.require(
                rules.DEADLINE, process.candidate.next_time() != process.times[0], "a timer is due, but none fires"
            )

    def _transmit(self, exchange: Exchange) -> None:
        if self._stream.chance(0.1):
            self._exchanges += exchange.sender.receive(exchange._replace(response=None), self._stream.choose(FAILURES))
        elif exchange.response is None:
            self._exchanges.append(exchange._replace(response=self._lease.serve(exchange.request)))
        else:
            self._exchanges += exchange.sender.receive(exchange, _make_http_response(exchange.request, exchange.response))


def _parse_request(identity: str, call: Call) -> Request:
    """Parse a request as the API server does. Its timestamps are omitted, since no decision may depend on them."""
    if not call.request.body:
        return Request(identity, call.number, VERBS[call.request.method])
    lease = json.loads(call.request.body)
    spec = lease["spec"]
    version = int(lease["metadata"].get("resourceVersion", 0))
    record = LeaderElectionRecord(
        spec["holderIdentity"], spec["leaseDurationSeconds"] * TICKS_PER_S, None, None, spec["leaseTransitions"]
    )
    return Request(identity, call.number, VERBS[call.request.method], record, version)


def _make_http_response(request: Request, response: Answer) -> Response:
    if (record := response.record) is None:
        code, reason = ERRORS.get(response.outcome, (422, "Invalid"))
        return Response(code, {"reason": reason})
    spec = {
        "holderIdentity": record.holder_identity,
        "leaseDurationSeconds": record.lease_duration // TICKS_PER_S,
        "leaseTransitions": record.leader_transitions,
    }
    return Response(
        201 if request.verb is Verb.CREATE else 200,
        {"metadata": {"resourceVersion": str(response.resource_version)}, "spec": spec},
    )
