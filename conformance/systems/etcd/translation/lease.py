"""Translates the requests about leases into steps of `lease`.

Leases are independent, so their steps follow each other lease by lease. No recording has the terms: one member leads throughout,
which allows the earliest expiry, since a new leader only extends leases. Time passes only before a lease is found to be gone.
Then it is the real time since the call of its last grant or keepalive. A member that is alone leads anew after each restart.

The specification has only one lock. So each handover of a lock is a run of its own, with its two leases.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum, auto
from fractions import Fraction
from operator import attrgetter
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, PUT, Operation
from kubeproof.conformance.systems.etcd.histories.recording import Recording, TimedExchange
from kubeproof.conformance.systems.etcd.translation.locks import Taking, find_handovers
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named, Wording

FIRST_LEADER: dict[str, Any] = {"m": "leader", "t": 1}
NOT_FOUND = "requested lease not found"
EXISTS = "lease already exists"


class Kind(Enum):
    """What a response says about a lease."""

    GRANTED = auto()
    REVOKED = auto()
    RENEWED = auto()
    NOT_RENEWED = auto()
    PRESENT = auto()
    ABSENT = auto()
    LOCKED = auto()
    UNLOCKED = auto()


SAYS = {
    Kind.GRANTED: "lease {} is granted",
    Kind.REVOKED: "lease {} is revoked",
    Kind.RENEWED: "lease {} is renewed",
    Kind.NOT_RENEWED: "the keepalive finds lease {} gone",
    Kind.PRESENT: "the response shows that lease {} exists",
    Kind.ABSENT: "the response shows that lease {} is gone",
    Kind.LOCKED: "lease {} takes the lock",
    Kind.UNLOCKED: "lease {} loses the lock to another one",
}
WORDING = Wording(
    values={
        "granted": "lease {0} was granted before",
        "not granted": "lease {0} was never granted",
        "not known": "lease {1} was never granted",
        "revoked": "lease {0} is already revoked or expired",
        "gone": "lease {1} is already revoked or expired",
        "not revoked": "lease {0} is neither revoked nor expired",
        "not gone": "lease {1} is neither revoked nor expired",
        "owns_lock": "lease {0} holds it",
        "remaining": "lease {1} has at least {value} s left",
        "ttl": "lease {0} was granted with a TTL of {value} s",
    }
)


class _Statement(NamedTuple):
    """What a request says about one lease. Only a grant or a revocation may lack its response, and then has no end."""

    kind: Kind
    call: int
    end: int
    place: tuple[str, int | None]
    label: str
    ttl: int | None = None

    @property
    def is_change(self) -> bool:
        return self.kind in (Kind.GRANTED, Kind.REVOKED)

    @property
    def says_gone(self) -> bool:
        return self.kind in (Kind.NOT_RENEWED, Kind.ABSENT, Kind.UNLOCKED)

    def overlaps(self, other: _Statement) -> bool:
        return self is not other and self.call <= other.end and other.call <= self.end


class Leases:
    """The steps of the leases of one history."""

    def __init__(self, recording: Recording, statements: Mapping[int, Sequence[_Statement]], limits: Limits) -> None:
        self.gaps: list[Gap] = []
        self.unordered = 0
        """The number of responses that are concurrent with the grant or the revocation of their lease."""
        self.inferred = 0
        """The number of grants and revocations that only later responses show."""
        self.regranted = 0
        self.untimed = 0
        """The number of expiries in a Run without times."""
        self._times = recording.times
        self._has_clock = any(self._times.values())
        self._steps: list[Event] = []
        self._initial: dict[str, dict[str, Any]] = {"ttl": {}, "lease_of": {}, "passes": {}, "ticks": {}}
        self._leader = FIRST_LEADER
        self._starts = [line for line, action in recording.member_events if action == "start" and recording.has_one_member]
        self._name = ""
        self._unanswered: list[_Statement] = []
        self._is_granted = self._is_revoked = False
        self._renewed = self._lives = 0
        unnamed = [grant for grant in statements.get(0, ()) if grant.end == NEVER]  # The server has chosen their identifiers.
        for lease, own in statements.items():
            limits.check()
            self._translate(lease, [*own, *(grant for grant in unnamed if lease and grant.kind is Kind.GRANTED)])

    def make_log(self) -> list[Header | Event]:
        """Return the steps with their header, or nothing without a request about a lease."""
        if not self._steps:
            return []
        file = self._steps[0].file
        initial = {"extend": 0, "clock_ratio": 1, **self._initial}
        if not self._initial["passes"]:
            initial |= {"passes": {"no time": 0}, "ticks": {"no time": {"leader": 0}}}
        start = [Event(file, None, action, FIRST_LEADER) for action in ("become_leader", "promote")]
        return [Header(file, None, initial=initial, wording=WORDING), *start, *self._steps]

    def _translate(self, lease: int, statements: Sequence[_Statement]) -> None:
        answered = [statement for statement in statements if statement.end != NEVER]
        changes = sorted((statement for statement in answered if statement.is_change), key=attrgetter("call"))
        # A server may grant more than was requested, so the time to live of a grant without a response is the one told later.
        told = next((statement.ttl for statement in answered if statement.ttl), None)
        self._unanswered = [statement._replace(ttl=told or statement.ttl) for statement in statements if statement.end == NEVER]
        self._lives = 0
        self._begin_life(lease)
        # A lease may have been renewed at the call, and may have lasted until the response that misses it.
        for statement in sorted(answered, key=lambda statement: statement.end if statement.says_gone else statement.call):
            called = bisect_right(changes, statement.end, key=attrgetter("call"))
            if not any(map(statement.overlaps, changes[max(called - 2, 0) : called])):
                self._take(lease, statement)
            elif statement.is_change:
                file, line = statement.place
                reason = f"{file}:{line}: lease {lease} is granted or revoked twice at once; to check its rest, omit --spec"
                self.gaps.append(Gap(GapKind.UNREAD, reason, place=statement.place))
                return
            else:
                self.unordered += 1

    def _begin_life(self, lease: int) -> None:
        """The specification grants no identifier twice, so one that is granted again is another lease."""
        self._lives += 1
        self._name = f"{lease}" if self._lives == 1 else f"{lease} (grant {self._lives})"
        self._initial["ttl"][self._name] = 1
        self._is_granted = self._is_revoked = False

    def _take(self, lease: int, statement: _Statement) -> None:
        is_alive = self._is_granted and not self._is_revoked
        if statement.says_gone or statement.kind is Kind.GRANTED:
            if is_alive:
                self._explain_end(statement)
        elif not is_alive and (grant := self._use_unanswered(Kind.GRANTED, statement)):
            self._grant(lease, grant)
        match statement.kind:
            case Kind.GRANTED:
                self._grant(lease, statement)
            case Kind.REVOKED:
                self._revoke(statement, "revoke")
            case Kind.RENEWED | Kind.NOT_RENEWED:
                self._keep_alive(statement)
            case Kind.PRESENT:
                self._add(
                    statement, None, {"granted": {self._name: True}, "revoked": {self._name: False}} | self._tell(statement)
                )
            case Kind.LOCKED:
                self._add(statement, "take_lock", x=self._name)
            case Kind.ABSENT:
                self._add(statement, None, {"revoked": {self._name: self._is_granted}})

    def _use_unanswered(self, kind: Kind, statement: _Statement) -> _Statement | None:
        """Return a request without a response that may have taken effect before a statement. Each does so once."""
        found = next((other for other in self._unanswered if other.kind is kind and other.call <= statement.end), None)
        if found:
            self._unanswered.remove(found)
            self.inferred += 1
        return found

    def _explain_end(self, statement: _Statement) -> None:
        """End a lease by a revocation without a response, or by expiry. Only in a Run can a lease expire."""
        if self._use_unanswered(Kind.REVOKED, statement):
            self._revoke(statement, "revoke")
        elif self._times:
            passage = f"until line {statement.place[1]}, for {self._name}"
            seconds = self._measure_wait(statement)
            if statement.kind is Kind.UNLOCKED and seconds < self._initial["ttl"][self._name]:
                return  # No response says that the lease is gone, so it is the next owner of the lock that is rejected.
            self._initial["passes"][passage] = seconds
            self._initial["ticks"][passage] = {"leader": seconds}
            self._add(statement, "time_passes", p=passage)
            self._add(statement, "propose_expired", x=self._name, **self._leader)
            self._revoke(statement, "revoke_expired")

    def _measure_wait(self, statement: _Statement) -> Fraction:
        """Return the seconds since the last renewal. In a Run without times, they are enough."""
        if self._has_clock:
            return Fraction(self._times[statement.end] + 1 - self._times[self._renewed], 1000)  # Times are rounded down.
        self.untimed += 1
        return Fraction(self._initial["ttl"][self._name] + 1)

    def _grant(self, lease: int, statement: _Statement) -> None:
        if self._is_revoked:
            self.regranted += 1
            self._begin_life(lease)
        self._add(statement, "grant", x=self._name, **self._leader)
        if not self._is_granted:
            self._initial["ttl"][self._name] = max(statement.ttl or 1, 1)
            self._add(statement, "apply_grant", m="leader", x=self._name)
        self._is_granted = True
        self._renewed = statement.call

    def _revoke(self, statement: _Statement, action: str) -> None:
        self._add(statement, action, x=self._name, **self._leader)
        if self._is_granted:
            self._add(statement, "apply_revoke", m="leader", x=self._name)
        self._is_revoked = True

    def _keep_alive(self, statement: _Statement) -> None:
        if statement.kind is Kind.RENEWED and any(self._renewed < line < statement.call for line in self._starts):
            self._elect_again(statement)
        keepalive = str(len(self._initial["lease_of"]) + 1)
        self._initial["lease_of"][keepalive] = self._name
        self._add(statement, "ask", a=keepalive)
        self._add(statement, "ensure_leadership", a=keepalive, **self._leader)
        if statement.kind is Kind.RENEWED:
            self._add(statement, "renew", self._tell(statement), a=keepalive, **self._leader)
            self._renewed = statement.call
        else:
            self._add(statement, "answer_not_found", a=keepalive, **self._leader)

    def _elect_again(self, statement: _Statement) -> None:
        self._add(statement, "demote", **self._leader)
        self._leader = self._leader | {"t": self._leader["t"] + 1}
        self._add(statement, "become_leader", **self._leader)
        self._add(statement, "promote", **self._leader)

    def _tell(self, statement: _Statement) -> dict[str, Any]:
        """Return the time to live in a response, if it has one."""
        return {"ttl": {self._name: statement.ttl}} if statement.ttl is not None and self._is_granted else {}

    def _add(self, statement: _Statement, action: str | None, state: Named = NOTHING, **args: Any) -> None:
        says = SAYS[statement.kind].format(self._name)
        if statement.ttl:
            says += f" with a TTL of {statement.ttl} s"
        self._steps.append(Event(*statement.place, action, args, state, label=statement.label, step=bool(action), says=says))


def select_handovers(
    recording: Recording, statements: Mapping[int, Sequence[_Statement]], limits: Limits
) -> Iterator[dict[int, list[_Statement]]]:
    """Yield what decides about each handover of a lock, if both leases were granted once, and before they took it."""

    def state(kind: Kind, taking: Taking) -> _Statement:
        operation = taking.operation
        return _Statement(kind, operation.call, operation.end, recording.place(operation), f"lock {taking.key!r}")

    for first, second in find_handovers(recording, limits):
        selected = {}
        for taking in (first, second):
            grants = [each for each in statements[taking.lease] if each.kind is Kind.GRANTED]
            if len(grants) == 1 and grants[0].end < taking.operation.call:
                selected[taking.lease] = [*grants, state(Kind.LOCKED, taking)]
        if len(selected) == 2:
            own = statements[first.lease]
            renewals = [each for each in own if each.kind is Kind.RENEWED and each.end < second.operation.call]
            # A revocation releases the lock at some time after its call, like one without a response.
            revocations = [each._replace(end=NEVER) for each in own if each.kind is Kind.REVOKED]
            selected[first.lease] += [*renewals[-1:], *revocations, state(Kind.UNLOCKED, second)]
            yield selected


def collect_statements(recording: Recording) -> dict[int, list[_Statement]]:
    """Return what the requests say about each lease."""
    statements: defaultdict[int, list[_Statement]] = defaultdict(list)
    for sent in recording.exchanges:
        for lease, kind, ttl in _read_exchange(sent, recording.has_one_member):
            statements[lease].append(_Statement(kind, sent.call, sent.end, sent.place, type(sent.exchange).__name__, ttl))
    for operation in recording.operations:
        for lease, kind in _read_operation(operation, with_leases=not recording.exchanges):
            statements[lease].append(
                _Statement(kind, operation.call, operation.end, recording.place(operation), operation.request.type)
            )
    if recording.has_one_member and not recording.begin.is_shared:
        _add_lists(recording.exchanges, statements)
    return statements


def _read_exchange(sent: TimedExchange, has_one_member: bool) -> Iterator[tuple[int, Kind, int | None]]:
    """Yield the lease that a request is about, what its outcome says, and its time to live."""
    exchange = sent.exchange
    error = exchange.err.msg if exchange.err else ""
    match exchange:
        case recorded.LeaseGrant(req=request, resp=granted):
            if granted:
                yield granted.id, Kind.GRANTED, granted.ttl
            elif not error or EXISTS in error:
                yield request.id, Kind.PRESENT if error else Kind.GRANTED, None if error else request.ttl
        case recorded.LeaseRevoke(req=revoked) if not error or NOT_FOUND in error:
            yield revoked.id, Kind.ABSENT if error else Kind.REVOKED, None
        case recorded.LeaseKeepAlive(resp=renewed) if renewed:
            yield renewed.id, Kind.RENEWED if renewed.ttl > 0 else Kind.NOT_RENEWED, renewed.ttl
        case recorded.LeaseTimeToLive(resp=told) if told and has_one_member:  # Others may answer from an old state.
            yield told.id, Kind.PRESENT if told.granted_ttl else Kind.ABSENT, told.granted_ttl
        case recorded.Put(req=put) if NOT_FOUND in error:
            yield put.lease, Kind.ABSENT, None


def _read_operation(operation: Operation, *, with_leases: bool) -> Iterator[tuple[int, Kind]]:
    """Yield the leases to which an operation has attached keys, and in a report also those that it grants or revokes."""
    request = operation.request
    if request.txn and operation.answer.txn and operation.end != NEVER:
        for step, _ in request.txn.iter_executed(operation.answer.txn):
            if step.put and step.type == PUT and step.put.lease_id:
                yield step.put.lease_id, Kind.PRESENT
    if with_leases and request.lease_grant:
        yield request.lease_grant.lease_id, Kind.GRANTED
    if with_leases and request.lease_revoke:
        yield request.lease_revoke.lease_id, Kind.REVOKED


def _add_lists(exchanges: Sequence[TimedExchange], statements: defaultdict[int, list[_Statement]]) -> None:
    """Add what each list of all leases says about those that it has, and about those that the list before could have."""
    grants = sorted((each.end, lease) for lease, own in statements.items() for each in own if each.kind is Kind.GRANTED)
    candidates: set[int] = set()
    for sent in exchanges:
        if isinstance(sent.exchange, recorded.LeaseLeases) and sent.exchange.resp:
            while grants and grants[0][0] < sent.call:
                candidates.add(grants.pop(0)[1])
            listed = {status.id for status in sent.exchange.resp.leases}
            for lease in sorted(listed | candidates):
                kind = Kind.PRESENT if lease in listed else Kind.ABSENT
                statements[lease].append(_Statement(kind, sent.call, sent.end, sent.place, "LeaseLeases"))
            candidates = listed
