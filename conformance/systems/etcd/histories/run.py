"""Reads a Run that `kubeproof record etcd` has written (docs/client-histories.md) as a client history.

It pairs each `invoke` event with its `return`, and sorts the operations into linearizable ones and serializable reads. Line
numbers serve as their logical times.

A Run has the full responses of etcd's API, with more than the common form of operations keeps. So some guarantees are checked
while reading: the responses about leases, errors about revisions, and the headers within transactions.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import msgspec

from kubeproof.conformance.run.reading.format import CannotBeJudged, Incomplete
from kubeproof.conformance.run.reading.ndjson import explain_validation_error
from kubeproof.conformance.run.reading.unread import Shape, get_unread_keys
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event as RunEvent
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories.deadlines import Deadline, Deadlines, Period, find_missed, list_alive
from kubeproof.conformance.systems.etcd.histories.exchanges import (
    convert_request,
    convert_response,
    forget_versions,
    has_versions,
    list_inner_revisions,
    mark_omitted_leases,
)
from kubeproof.conformance.systems.etcd.histories.faults import Fault, Pauses, convert_fault
from kubeproof.conformance.systems.etcd.histories.leases import Leases, Terms, classify_expiry
from kubeproof.conformance.systems.etcd.histories.operations import COMPACTED, FUTURE, NEVER, Answer, Operation, Request, Result
from kubeproof.conformance.systems.etcd.histories.order import WRITES, InitialStore, rank
from kubeproof.conformance.systems.etcd.histories.recording import UNNAMED, Recording, TimedExchange
from kubeproof.conformance.systems.etcd.histories.refusals import find_highest_compaction, find_unjustified_errors
from kubeproof.conformance.systems.etcd.histories.run_watches import Watchers, parse_number
from kubeproof.conformance.systems.etcd.histories.subjects import LEASE_KEPT
from kubeproof.conformance.systems.etcd.histories.watches import Absence, Broken, find_early_progress
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

DELIVERY_DEADLINE_MS = 5_000
"""The time within which an open watch must deliver a change."""
OUTCOMES = ("resp", "err", "unknown")
OWN_STREAMS = ("kubeproof record etcd", "kubeproof conform store")
"""The sources of Runs that request progress on a stream only after all its watches are confirmed."""
_OPTIONS = Shape("'options'", {"revision": None})
_ARGUMENTS = {
    "invoke": Shape("'invoke'", {"op": str, "req": dict, "member": str}),
    "return": Shape("'return'", dict.fromkeys(OUTCOMES)),
    "watch_request": Shape("'watch_request'", {"req": dict}),
    "watch_response": Shape("'watch_response'", {"resp": dict}),
    "fault": Shape("'fault'", {"seconds": int}),
    "panic": Shape("'panic'", {"reason": str}),
}


def read_run(path: str, blocks: Iterator[bytes], *, across_restores: bool = False, needs_versions: bool = True) -> Recording:
    """Read a Run, by default up to its first restore: the guarantees of a store hold only until then. Raises InvalidInput.

    A store need not have versions of keys. Unless it `needs_versions`, it may also omit them only from the events of watches.
    """
    run = RunReader[RunEvent](path, RunEvent, blocks)
    options = run.header.options
    get_unread_keys().note(path, 1, options, _OPTIONS)
    begin = InitialStore(options["revision"], is_shared=True) if isinstance(options.get("revision"), int) else InitialStore()
    omits_leases = str(options.get("server")).startswith("3.7.")
    reader = _Reader(path, begin, has_own_streams=run.header.source in OWN_STREAMS, omits_leases=omits_leases)
    with suppress(Incomplete):  # In a truncated Run, the requests in flight have an unknown outcome.
        for first, events in run.blocks():
            for line, event in enumerate(events, first):
                if event is None:
                    continue
                if event.action == "restore" and not across_restores:
                    reason = f"{path}:{line}: the store is restored from a backup; only --spec backup checks the rest"
                    return reader.finish(needs_versions=needs_versions)._replace(
                        unread=[Gap(GapKind.UNREAD, reason, place=(path, line))]
                    )
                reader.take_line(line, event)
    return reader.finish(needs_versions=needs_versions)


class _Reader:
    """Collects operations and watches, with line numbers as their times."""

    def __init__(self, path: str, begin: InitialStore, *, has_own_streams: bool, omits_leases: bool) -> None:
        self._omits_leases = omits_leases
        self._remarks: set[str] = set()
        self._has_own_streams = has_own_streams
        self._path = path
        self._begin = begin
        self._unread = get_unread_keys()
        self._operations: list[Operation] = []
        self._stale: list[Operation] = []
        self._rejected: list[Operation] = []
        """Reads that were rejected for their revision."""
        self._headers: list[Response] = []
        self._exchanges: list[tuple[Exchange, Request]] = []
        self._places: list[tuple[int, int]] = []
        """The lines of each exchange's request and response."""
        self._times: dict[int, int] = {}
        """The milliseconds of these lines."""
        self._members: dict[int, str] = {}
        self._lines: dict[int, int] = {}
        self._calls: dict[str, tuple[int, dict[str, Any]]] = {}
        self._member_events: list[tuple[int, str]] = []
        self._faults: list[Fault] = []
        self._pauses = Pauses()
        self._watched_members: dict[str, str] = {}
        """The member of each watcher's latest watch."""
        self._now = 0
        self._revisions: list[tuple[int, int]] = [(0, begin.revision)]
        """The time of each response, and its revision."""
        self._leases = Leases()
        self._deadlines = Deadlines(is_shared=begin.is_shared)
        self._watchers = Watchers(self._note)
        self._compared: dict[str, list[Broken]] = {}

    def take_line(self, line: int, event: RunEvent) -> None:
        """Process the event on a line. Raises InvalidInput."""
        try:
            self._dispatch(line, event)
        except msgspec.ValidationError as error:
            raise InvalidInput(self._path, line, f"args: {explain_validation_error(str(error), RunEvent)}") from error
        except CannotBeJudged as error:
            raise InvalidInput(self._path, line, f"args.{error}") from error

    def _dispatch(self, line: int, event: RunEvent) -> None:
        """Dispatch an event by its action. Faults affect how long leases may live, and are named in findings."""
        args = event.args or {}
        self._now = event.time_ms or self._now
        if shape := _ARGUMENTS.get(event.action):
            self._unread.note(self._path, line, args, shape)
        match event.action:
            case "invoke":
                if event.actor in self._calls:
                    raise CannotBeJudged(f"actor: expected a return of {event.actor} before its next request")
                if args.get("op") == "LeaseRevoke" and isinstance(args.get("req"), dict):
                    self._leases.revoke(args["req"].get("ID", 0))
                self._calls[event.actor] = line, args | {"time": self._now}
            case "return":
                called = self._calls.pop(event.actor, None)
                if called is None:
                    raise CannotBeJudged(f"actor: expected a request of {event.actor} before")
                if sum(args.get(outcome) is not None for outcome in OUTCOMES) != 1:
                    raise CannotBeJudged("resp: expected exactly one of resp, err and unknown")
                self._add_operation(event.actor, *called, line, args)
            case "watch_request":
                self._watchers.add_request(event.actor, args.get("req"), line, self._now)
                if args["req"].get("create_request") is not None:
                    self._members[line] = self._watched_members[event.actor] = str(args.get("member") or UNNAMED)
            case "watch_response":
                self._watchers.add_response(event.actor, args.get("resp"), line, self._now)
                self._members[line] = self._watched_members[event.actor]
            case _:
                self._member_events.append((line, event.action))
                self._deadlines.take_event(event.action, event.actor, args, self._now)
                self._pauses.take_event(line, event.action, event.actor, self._now)
                if fault := convert_fault(line, event.action, event.actor, args):
                    self._faults.append(fault)
                if event.action == "panic":
                    self._report_exit(event.actor, args.get("reason"), line)

    def _report_exit(self, member: str, last_message: object, line: int) -> None:
        self._members[line] = member
        quote = f": {shortened(conceal_output(str(last_message)))}" if last_message else ""
        # It has no kind, so that it cannot be accepted: that would hide every other panic.
        self._add_violation("members_run", line, f"{member} has exited by itself{quote}", kind="")

    def _add_operation(self, actor: str, call: int, request: dict[str, Any], end: int, outcome: dict[str, Any]) -> None:
        """Add a request with its outcome, given by the lines and the arguments of their two events."""
        exchange: Exchange = msgspec.convert(
            {"op": request.get("op"), "req": request.get("req")}
            | {key: outcome[key] for key in ("resp", "err") if key in outcome},
            Exchange,
        )
        if self._omits_leases and mark_omitted_leases(exchange.req, exchange.resp):
            self._remarks.add("etcd 3.7 omits leases from a range with keys_only (etcd#22209), so these are not checked")
        client = parse_number(actor)
        is_unknown = outcome.get("unknown") is not None
        response = Answer() if is_unknown else convert_response(exchange)
        converted = convert_request(exchange)
        self._exchanges.append((exchange, converted))
        self._places.append((call, end))
        self._times[end] = self._now
        self._times[call] = request["time"]
        self._members[call] = str(request.get("member") or UNNAMED)
        self._deadlines.take_exchange(exchange, self._members[call], request["time"], self._now)
        if suspects := self._leases.take(exchange, converted, request["time"], self._now):
            self._compare_lifetimes(suspects, request["time"], end)
        operation = Operation(converted, call, response or Answer(), NEVER if is_unknown else end, client)
        is_stale = _may_be_stale(converted)
        if response is None:
            self._record_rejection(operation, exchange.err.msg if exchange.err else "")
        elif converted.type == "lease" or (converted.compact and not is_unknown):
            header = exchange.resp and exchange.resp.header
            self._headers.append(Response(revision=header.revision if header else 0))
            self._note(self._headers[-1], end)
        elif not is_unknown and response.revision < 1:
            raise CannotBeJudged(f"resp.header.revision: expected at least 1, got {response.revision}")
        # Rejected requests, queries and renewals of leases, and reads without a response are not part of the order.
        if response is None or converted.type == "lease" or (is_unknown and (converted.range or is_stale)):
            return
        if isinstance(exchange.resp, recorded.TxnResponse):
            self._compare_headers(exchange.resp, operation)
        self._note(operation, call)
        self._revisions.append((self._now, max(0, response.revision)))
        if is_stale:
            self._stale.append(operation)
        else:
            self._operations.append(operation)

    def _compare_lifetimes(self, suspects: list[int], sent_ms: int, line: int) -> None:
        """Check a response which reports that one of some leases is missing."""
        if left_ms := min(self._leases.compute_remaining_ms(lease, sent_ms, self._now) for lease in suspects):
            reason = f"the lease is reported as expired {left_ms} ms too early"
            kind = classify_expiry(min(self._leases.granted_until.get(lease, 0) for lease in suspects), self._now)
            self._add_violation(LEASE_KEPT, line, reason, kind, absence=Absence(suspects, self._now))

    def _record_rejection(self, operation: Operation, message: str) -> None:
        for error in (COMPACTED, FUTURE):
            if error in message:
                operation.answer.client_error = error
                self._rejected.append(operation)
                self._note(operation, operation.end)

    def _compare_headers(self, response: recorded.TxnResponse, operation: Operation) -> None:
        """Check the headers within a transaction. A put has its revision; other operations may have the one before its write."""
        revision = operation.answer.revision
        for inner, is_put in list_inner_revisions(response):
            self._compared.setdefault("header_revision", [])
            lowest = revision - 1 if rank(operation) == WRITES and not is_put else revision
            if not lowest <= inner <= revision:
                reason = f"a response within a transaction at revision {revision} has revision {inner} in its header"
                self._add_violation("header_revision", operation.end, reason, "inner", operation)

    def _compare_terms(self) -> None:
        if self._leases.renewals:
            self._compared["lease_terms"] = []
        terms = Terms(self._exchanges)
        for (exchange, _), (_, line) in zip(self._exchanges, self._places, strict=True):
            for kind, problem in terms.find_problems(exchange):
                self._add_violation("lease_terms", line, problem, kind)

    def _compare_deadlines(self) -> dict[int, list[Deadline]]:
        """Check the responses that are no part of the order. Return the deadlines of the leases that no client has revoked."""
        answered = (self._times[operation.call] for operation in self._operations if operation.end != NEVER)
        deadlines = self._deadlines.compute(self._now)
        unreported = dict(deadlines)
        for (exchange, _), (call, end) in zip(self._exchanges, self._places, strict=True):
            if not unreported:
                break
            for lease in list_alive(exchange, is_current=self._deadlines.has_one_member):
                if missed := find_missed(unreported.get(lease, ()), Period(self._times[call], self._times[end])):
                    del unreported[lease]
                    self._add_violation("leases_end", end, f"lease {lease} still exists, although {missed.cause}", missed.kind)
        last_ms = max(answered, default=0)
        return {
            lease: of_lease
            for lease, of_lease in deadlines.items()
            if any(not deadline.is_revoked and deadline.due_ms < last_ms for deadline in of_lease)
        }

    def finish(self, *, needs_versions: bool) -> Recording:
        """Return the whole history. Requests without a return get an unknown outcome."""
        for actor, (call, _) in [*self._calls.items()]:
            self.take_line(call, RunEvent(action="return", actor=actor, args={"unknown": "the recording ended"}))
        self._leases.finish()
        watchers = self._watchers
        is_shared = self._begin.is_shared
        if watchers.lack_versions and not (needs_versions and has_versions(self._iter_results())):
            watchers.forget_versions()
            forget_versions(self._iter_results())
            self._remarks.add("the store has no versions of keys, so none are checked")
        if self._has_own_streams and (early := [*find_early_progress(watchers.watches)]):
            self._compared["watch_bookmarkable"] = early
        if not is_shared:  # else others grant leases and compact, too
            self._compare_terms()
            if self._rejected or watchers.compactions:
                self._compared["error_justified"] = [
                    *find_unjustified_errors(self._rejected, watchers.compactions, self._operations)
                ]
        deadlines = self._compare_deadlines() if self._leases.renewals else {}
        long_ago = self._now - DELIVERY_DEADLINE_MS
        return Recording(
            self._operations,
            self._stale,
            watchers.watches,
            None,
            False,
            lambda item: (self._path, self._lines[id(item)]),
            begin=self._begin._replace(expiring=frozenset(self._leases.renewals)),
            renewals=self._leases.renewals,
            deadlines=deadlines,
            times=self._times,
            members=self._members,
            compared=self._compared,
            awaited=watchers.list_open_since(long_ago),
            settled=max((revision for time, revision in self._revisions if time < long_ago), default=0),
            remark="; ".join(sorted(self._remarks)),
            received=lambda response: self._lines[id(response)],
            headers=[*self._headers, *watchers.confirmations],
            compacted=NEVER if is_shared else find_highest_compaction(self._operations),
            refused=self._rejected,
            exchanges=[
                TimedExchange(exchange, call, end if exchange.resp or exchange.err else NEVER, (self._path, end))
                for (exchange, _), (call, end) in zip(self._exchanges, self._places, strict=True)
            ],
            cancellations=watchers.compactions,
            member_events=self._member_events,
            faults=self._faults,
            pauses=self._pauses.ended,
            has_one_member=self._deadlines.has_one_member,
        )

    def _iter_results(self) -> Iterator[Result | None]:
        for operation in (*self._operations, *self._stale):
            yield operation.answer.range
            if operation.answer.txn:
                yield from operation.answer.txn.results or ()

    def _note(self, item: Operation | Response | Watch, line: int) -> None:
        self._lines[id(item)] = line

    def _add_violation(
        self,
        guarantee: str,
        line: int,
        reason: str,
        kind: str,
        operation: Operation | None = None,
        absence: Absence | None = None,
    ) -> None:
        """Record that the response on a line violates a guarantee."""
        broken = Broken(Response(), reason, kind, operation, absence)
        self._compared.setdefault(guarantee, []).append(broken)
        self._note(broken.item, line)


def _may_be_stale(request: Request) -> bool:
    """Return whether a member may serve a request locally: a serializable read, or a transaction with only such reads."""
    if request.txn is None:
        return request.range is not None and request.range.serializable
    steps = [*(request.txn.operations_on_success or ()), *(request.txn.operations_on_failure or ())]
    return all(step.range is not None and step.range.serializable for step in steps)
