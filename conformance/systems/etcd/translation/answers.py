"""Reads recorded answers (`etcd-answers`) as client histories: one for a trace, and one for each case.

They have requests that the clients of a Run never send, such as puts that keep a value, and compares over a range.
"""

from collections import deque
from collections.abc import Iterator
from itertools import count

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CannotBeJudged, Incomplete
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.etcd.histories.exchanges import convert_range, convert_request, convert_response
from kubeproof.conformance.systems.etcd.histories.operations import (
    COMPACTED,
    DELETE,
    FUTURE,
    PUT,
    RANGE,
    Answer,
    Delete,
    Operation,
    Put,
    Request,
    Step,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.recording import Recording, TimedExchange
from kubeproof.conformance.systems.etcd.histories.run_watches import Watchers
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch
from kubeproof.conformance.systems.etcd.translation.compares import convert_compare
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.reading import AnswersReader, Overlaid
from kubeproof.conformance.systems.store.recorded_responses.recorded import AnyExchange, Exchange

ALL_WATCHES = -1
"""The watch id of a response to a progress request."""


class KeepingPut(Put):
    """A put that keeps the value or the lease of a key, which must exist."""

    keeps_value: bool = False
    keeps_lease: bool = False


def read_answers(path: str, blocks: Iterator[bytes], limits: Limits) -> list[Recording]:
    """Read a file. Raises InvalidInput."""
    reader = AnswersReader(path, blocks, limits)
    clients = [] if reader.recording is None else [_Client()]
    remark = ""
    try:
        for first, events in reader.blocks():
            limits.check()
            for line, event in enumerate(events, first):
                if isinstance(event, recorded.Case):
                    clients.append(_Client())
                    for exchange in event.steps:
                        clients[-1].take(path, line, exchange)
                elif isinstance(event, Overlaid):
                    clients[-1].take(event.file, event.line, event.exchange)
                elif event is not None:
                    clients[-1].take(path, line, event)
    except Incomplete as end:
        remark = str(end)
    return [client.finish(remark) for client in clients]


class _Client:
    """Collects the requests of one client to one server. Its clock counts their calls and ends."""

    def __init__(self) -> None:
        self._clock = count(1)
        self._place = ("", 0)
        self._places: dict[int, tuple[str, int]] = {}
        self._times: dict[int, int] = {}
        self._operations: list[Operation] = []
        self._refused: list[Operation] = []
        self._exchanges: list[TimedExchange] = []
        self._watchers = Watchers(self._note)
        self._requested: deque[recorded.WatchCreateRequest] = deque()
        self._open: set[int] = set()

    def take(self, path: str, line: int, event: AnyExchange | recorded.Step) -> None:
        """Add a line, or an exchange of a case. Raises InvalidInput."""
        self._place = (path, line)
        try:
            if isinstance(event, recorded.Step):
                self._add_step(event)
            elif not isinstance(event, recorded.Maintenance):  # The specifications have no alarms and no hashes.
                self._add_exchange(event)
        except (CannotBeJudged, msgspec.DecodeError) as error:
            raise InvalidInput(path, line, str(error)) from error
        except RecursionError as error:
            raise InvalidInput(path, line, "expected transactions that are not so deeply nested") from error

    def finish(self, remark: str) -> Recording:
        """Return the history."""
        return Recording(
            self._operations,
            (),
            self._watchers.watches,
            None,
            False,
            lambda item: self._places[id(item)],
            remark=remark,
            received=lambda response: self._times[id(response)],
            refused=self._refused,
            exchanges=self._exchanges,
            cancellations=self._watchers.compactions,
            has_one_member=True,
            is_sequential=True,
        )

    def _note(self, item: Operation | Response | Watch, time: int) -> None:
        self._places[id(item)] = self._place
        self._times[id(item)] = time

    def _add_exchange(self, exchange: Exchange) -> None:
        if (exchange.resp is None) == (exchange.err is None):
            raise CannotBeJudged("expected either resp or err")
        operation = Operation(_convert_request(exchange), next(self._clock), _convert_response(exchange), next(self._clock))
        self._exchanges.append(TimedExchange(exchange, operation.call, operation.end, self._place))
        if exchange.resp is not None:
            self._operations.append(operation)
        elif operation.answer.client_error:
            self._refused.append(operation)
        else:
            return
        self._note(operation, operation.end)

    def _add_step(self, step: recorded.Step) -> None:
        if isinstance(step, recorded.Request):
            self._add_exchange(msgspec.json.decode(step.exchange(), type=Exchange))
        elif isinstance(step, recorded.Create):
            self._requested.append(step.req)
        for response in step.got:
            if response.created:
                self._confirm_watch(response)
            elif response.watch_id == ALL_WATCHES and not (response.events or response.canceled):
                for watch_id in sorted(self._open):
                    self._deliver(watch_id, response)
            elif response.watch_id in self._open:
                self._deliver(response.watch_id, response)
            elif not response.canceled:
                raise CannotBeJudged(f"got: expected a response to an open watch, got one to {response.watch_id}")

    def _confirm_watch(self, response: recorded.WatchResponse) -> None:
        if not self._requested:
            raise CannotBeJudged("got: expected a request for each watch that is created")
        request = self._requested.popleft()
        if response.canceled or request.start_revision < 0:
            return
        self._watchers.add_request(str(response.watch_id), {"create_request": request}, next(self._clock), 0)
        self._open.add(response.watch_id)
        self._deliver(response.watch_id, response)

    def _deliver(self, watch_id: int, response: recorded.WatchResponse) -> None:
        self._watchers.add_response(str(watch_id), response, next(self._clock), 0)
        if response.canceled:
            self._open.remove(watch_id)


def _convert_request(exchange: Exchange) -> Request:
    match exchange.req:
        case recorded.PutRequest() as put:
            return Request("txn", txn=Txn(operations_on_success=[_convert_step(recorded.RequestOp(request_put=put))]))
        case recorded.TxnRequest() as txn:
            return Request("txn", txn=_convert_txn(txn))
    return convert_request(exchange)


def _convert_txn(txn: recorded.TxnRequest) -> Txn:
    return Txn([*map(convert_compare, txn.compare)], [*map(_convert_step, txn.success)], [*map(_convert_step, txn.failure)])


def _convert_step(operation: recorded.RequestOp) -> Step:
    if put := operation.request_put:
        return Step(PUT, put=KeepingPut(put.key, Value(put.value), put.lease, put.ignore_value, put.ignore_lease))
    if delete := operation.request_delete_range:
        return Step(DELETE, delete=Delete(delete.key, delete.range_end))
    if read := operation.request_range:
        # In a transaction, etcd may find a negative revision compacted (checkRange). If not, it is the latest, as elsewhere.
        return Step(RANGE, range=msgspec.structs.replace(convert_range(read), revision=read.revision))
    return Step("txn", txn=_convert_txn(operation.request_txn or recorded.TxnRequest()))


def _convert_response(exchange: Exchange) -> Answer:
    """Convert a response. That of a transaction has no results if they are not those of its branch."""
    if exchange.resp is None:
        assert exchange.err is not None
        return Answer(client_error=next((error for error in (COMPACTED, FUTURE) if error in exchange.err.msg), ""))
    try:
        answer = convert_response(exchange) or Answer()
    except CannotBeJudged:
        assert isinstance(exchange.resp, recorded.TxnResponse)
        answer = Answer(txn=TxnAnswer(not exchange.resp.succeeded))
    if exchange.resp.header is None or exchange.resp.header.revision < 1:
        raise CannotBeJudged("resp.header.revision: expected at least 1")
    answer.revision = exchange.resp.header.revision
    return answer
