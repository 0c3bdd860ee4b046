"""Sends recorded requests to the reference (impl/etcd/sole_member.py), and compares its responses with the recorded ones.

What a trace cannot determine is taken from it: the lease ids that the server chose, the size of its database, and times to live
within a tolerance. After a difference, the reference does what the server has done, so that the same fault is not reported
again by every later response. Where it cannot, the replay `is_lost`.
"""

import re
from typing import TypeGuard

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.store.recorded_responses.convert import (
    NotBytes,
    convert_any_request,
    convert_response,
)
from kubeproof.conformance.systems.store.recorded_responses.difference import (
    NOTHING,
    Difference,
    format_value,
    iter_differences,
)
from kubeproof.conformance.systems.store.recorded_responses.journal import Journal
from kubeproof.conformance.systems.store.recorded_responses.known_bugs import KnownBug, find_known_bug, is_out_of_space
from kubeproof.conformance.systems.store.recorded_responses.recorded import (
    AnyExchange,
    Error,
    LeaseGrant,
    LeaseKeepAlive,
)
from kubeproof.conformance.systems.store.recorded_responses.start import InitialStateEvidence
from kubeproof.impl.etcd.alarms import QUOTA_BYTES
from kubeproof.impl.etcd.errors import DATA_LOSS, RESOURCE_EXHAUSTED, ErrCorrupt, ErrNoSpace
from kubeproof.impl.etcd.requests import (
    AlarmAction,
    AlarmMember,
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    DefragmentRequest,
    HashKVRequest,
)
from kubeproof.impl.etcd.sole_member import Request, Response, SoleMember
from kubeproof.impl.store import Options, Server, StoreError, StorePanic, Version, as_released, errors, requests
from kubeproof.impl.store.requests import LeaseGrantRequest, LeaseTimeToLiveResponse
from kubeproof.impl.store.server import needs_consensus

UNAVAILABLE = 14
"""gRPC's code for a connection that was closed before the response."""
CODE_NAMES = errors.CODE_NAMES | {RESOURCE_EXHAUSTED: "ResourceExhausted", DATA_LOSS: "DataLoss"}
MODEL = "kubeproof's model of etcd"
"""What messages call the reference."""


class CannotBeReplayed(CannotBeJudged):
    """A line that cannot come from a recorder: invalid input, not a violation."""


class Replay:
    """A server of the reference that gets the requests of a recording."""

    def __init__(
        self,
        version: Version,
        max_request_bytes: int = 1_572_864,
        min_lease_ttl: int = 2,
        quota_bytes: int = QUOTA_BYTES,
        member_id: int = 0,
    ) -> None:
        options = Options(version, max_request_bytes, min_lease_ttl=min_lease_ttl, bugs=as_released(version))
        self._member = SoleMember(member_id, Server.alone(options), quota_bytes)
        self._journal = Journal(self._member, 0)
        self._now_ms = 0
        self.died = False
        self.is_lost = False
        """Whether a difference has left the reference with other keys or leases than the recorded server."""
        self.known_bug: KnownBug | None = None
        """The bug that explains the latest difference."""
        self.further_fields: list[str] = []
        """The other fields in which that response differs, without the positions in lists."""
        self.start = InitialStateEvidence()

    @property
    def server(self) -> Server:
        """The store. A difference may replace it, and so may a caller that has restored a backup."""
        return self._member.kv

    @server.setter
    def server(self, server: Server) -> None:
        self._member = SoleMember(self._member.id, server, self._member.applier.quota_bytes)
        self._journal = Journal(self._member, self._now_ms)

    def compare(self, exchange: AnyExchange, longest_s: int) -> Difference | None:
        """Send a recorded request, and return where the responses differ, if they do. The trace took at most `longest_s`."""
        self.known_bug = None
        self.further_fields = []
        if self.died:
            raise CannotBeReplayed("expected no request after the server has panicked")
        if (exchange.resp is None) == (exchange.err is None):
            raise CannotBeReplayed("expected either resp or err")
        try:
            request = convert_any_request(exchange)
            got = convert_response(exchange)
        except NotBytes as error:
            raise CannotBeReplayed(str(error)) from error
        except RecursionError as error:
            raise CannotBeReplayed("expected transactions that are not so deeply nested") from error
        if isinstance(exchange, LeaseGrant) and isinstance(request, LeaseGrantRequest):
            request = _adopt_lease_id(request, exchange)
        if isinstance(exchange, (LeaseGrant, LeaseKeepAlive)):
            # LeaseLeases has the leases in the order in which they expire: one that is granted or renewed later expires later.
            self._now_ms += 1
        try:
            return self._compare(request, got, exchange, max(longest_s, exchange.elapsed_s + 1))
        except StorePanic as panic:
            self.died = self.is_lost = True
            return _compare_panic(str(panic), exchange.err)

    def _compare(self, request: Request, got: Response | None, exchange: AnyExchange, longest_s: int) -> Difference | None:
        applier = self._member.applier
        err = exchange.err
        if exchange.db_size is not None:
            applier.space.size = exchange.db_size
        alarms = applier.alarms.alarms
        expected = self._member.answer(request, self._now_ms)
        differences = _compare(expected, got, err, longest_s)
        difference = differences[0] if differences else None
        self.further_fields = [*dict.fromkeys(re.sub(r"\[\d+\]", "[]", each.field) for each in differences[1:])]
        self.start.learn(difference is None, expected, got, err, self.server.store.revision)
        if difference is None:
            self._journal.note(self._member, request, expected, self._now_ms)
            return None
        applier.alarms.alarms = alarms
        self.known_bug = find_known_bug(applier, request, expected, got, err)
        if _is_write(request) and isinstance(expected, (ErrNoSpace, ErrCorrupt)):  # The server has ignored the restriction.
            expected = self._member.answer_unrestricted(request, self._now_ms)
            if _compare(expected, got, err, longest_s):
                self.known_bug = None
        self._follow(request, expected, got, err)
        self._member.applier.alarms.alarms = _follow_alarms(alarms, request, got)
        if is_out_of_space(err) and not self._member.applier.alarms.is_raised(AlarmType.NOSPACE):
            self._member.raise_no_space()
        return difference

    def _follow(self, request: Request, expected: Response | StoreError, got: Response | None, err: Error | None) -> None:
        """Take back a write that the server has refused, and find out whether both stores still have the same content."""
        if err is None:
            self._journal.note(self._member, request, expected, self._now_ms)
            self.is_lost = _is_write(request) and _summarize_effect(expected) != _summarize_effect(got)
        else:
            if _is_write(request) and not isinstance(expected, StoreError):
                self._member = self._journal.rebuild(self._member)
            self.is_lost = err.code == UNAVAILABLE  # The server has crashed, or the outcome is unknown.

    def check_start(self, where: str, difference: Difference) -> None:
        """Raise CannotBeReplayed if a difference comes from a store that was not empty when the recording began."""
        if self.start.was_in_use:
            field, expected, got = difference
            raise CannotBeReplayed(
                f"expected a trace that starts with an empty store, but {where} shows earlier use: "
                f"{contrast(Difference(field, shortened(expected), shortened(got)))}"
            )


def contrast(difference: Difference) -> str:
    """Say what the recorded store has done, and what the reference does."""
    field, expected, seen = difference
    if field == "server_died" and seen == format_value(True):
        return f"the store crashes, but {MODEL} does not"
    if field == "server_died":
        return f"the store keeps running, but {MODEL} crashes"
    if field == "err" and seen == NOTHING:
        return f"the store accepts the request, but {MODEL} fails it with {expected}"
    if field == "err" and expected == NOTHING:
        return f"{MODEL} accepts the request, but the store fails it with {seen}"
    return f"the store sends {seen} in {field}, but {MODEL} sends {expected}"


def _is_write(request: Request) -> TypeGuard[requests.Request]:
    return not isinstance(request, (AlarmRequest, HashKVRequest, DefragmentRequest)) and needs_consensus(request)


def _summarize_effect(response: object) -> object:
    """Return the parts of a response to a write that tell what the write has changed."""
    parts = [getattr(response, name, None) for name in ("header", "succeeded", "deleted", "id", "ttl")]
    return parts, [*map(_summarize_effect, getattr(response, "responses", ()))]


def _follow_alarms(before: tuple[AlarmMember, ...], request: Request, got: Response | None) -> tuple[AlarmMember, ...]:
    """Return the alarms that a server has according to its response."""
    if not (isinstance(request, AlarmRequest) and isinstance(got, AlarmResponse)):
        return before
    if request.action == AlarmAction.ACTIVATE:
        return (*before, *got.alarms)
    if request.action == AlarmAction.DEACTIVATE:
        return tuple(alarm for alarm in before if alarm != AlarmMember(request.member_id, request.alarm))
    unlisted = [alarm for alarm in before if request.alarm not in (AlarmType.NONE, alarm.alarm)]
    return (*unlisted, *got.alarms)


def _adopt_lease_id(request: LeaseGrantRequest, exchange: LeaseGrant) -> Request:
    """Take the id of a lease from the response if the server was free to choose it."""
    if request.id == 0 and exchange.resp is not None and exchange.resp.id > 0:
        return request._replace(id=exchange.resp.id)
    return request


def _compare_panic(panic: str, err: Error | None) -> Difference | None:
    if err is not None and err.code == UNAVAILABLE:
        return None
    return Difference("err", f"code {UNAVAILABLE}: the server panics ({panic})", _format_status(err) if err else NOTHING)


def _compare(expected: Response | StoreError, got: Response | None, err: Error | None, longest_s: int) -> list[Difference]:
    if isinstance(expected, StoreError):
        if err is None:
            return [Difference("err", _format_status(_convert_error(expected)), NOTHING)]
        return [*filter(None, [_compare_errors(_convert_error(expected), err)])]
    if err is not None:
        return [Difference("err", NOTHING, _format_status(err))]
    if isinstance(got, LeaseTimeToLiveResponse):
        got = _normalize_ttl(expected, got, longest_s)
    return [*iter_differences(expected, got, "resp")]


def _normalize_ttl(expected: Response, got: LeaseTimeToLiveResponse, longest_s: int) -> LeaseTimeToLiveResponse:
    """Replace a plausible recorded time to live by the reference's, since the trace has no times."""
    if isinstance(expected, LeaseTimeToLiveResponse) and expected.ttl >= 0 and 0 <= expected.granted_ttl - got.ttl <= longest_s:
        return got._replace(ttl=expected.ttl)
    return got


def _convert_error(error: StoreError) -> Error:
    return Error(error.code, error.text, CODE_NAMES[error.code])


def _compare_errors(expected: Error, got: Error) -> Difference | None:
    if got.code != expected.code:
        return Difference("err.code", _format_status(expected), _format_status(got))
    if got.name not in ("", expected.name):
        return Difference("err.name", expected.name, got.name)
    if got.msg != expected.msg:
        return Difference("err.msg", expected.msg, got.msg)
    return None


def _format_status(error: Error) -> str:
    return f"code {error.code}: {error.msg}"
