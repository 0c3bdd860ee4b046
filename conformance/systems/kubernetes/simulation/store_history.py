"""Records the requests of simulated API servers to etcd, and checks that their history is linearizable.

The checker is that of real client histories (systems/etcd/histories). An operation lasts from when the API server sends it until
the member sends its response, even if that is lost. What the members have committed tells the checker which of the requests
without a response have taken effect.
"""

from collections.abc import Callable
from itertools import count

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories import operations
from kubeproof.conformance.systems.etcd.histories.linearizable import check_linearizability
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Answer, Operation, Pair, Result, Step, Value
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from kubeproof.impl.control_plane.messages import StoreAnswer, StoreCall
from kubeproof.impl.store import requests
from kubeproof.impl.store.records import KeyValue, is_tombstone

LINEARIZABLE = "linearizable"


class StoreHistory:
    """The history. `get_line` returns the number of the trace's latest line, to which a finding points."""

    def __init__(self, get_line: Callable[[], int]) -> None:
        self._get_line = get_line
        self._clock = count(1)
        self._operations: list[Operation] = []
        self._awaited: dict[tuple[str, int], tuple[Operation, StoreCall]] = {}
        self._answers: dict[int, tuple[str, int]] = {}
        """Who has responded to which request, and the line of the trace then, by the end of the operation."""
        self._committed: dict[int, dict[str, Value | None]] = {}

    def take_call(self, call: StoreCall) -> None:
        """Note a request. Compactions change no pair, and a read of the past need not be linearizable."""
        match call.request:
            case requests.TxnRequest(compares, success, failure):
                conditions = [operations.Condition(_decode(compare.key), compare.mod_revision) for compare in compares]
                txn = operations.Txn(conditions, [*map(_convert_step, success)], [*map(_convert_step, failure)])
                request = operations.Request("txn", txn=txn)
            case requests.PutRequest():
                request = operations.Request("txn", txn=operations.Txn(operations_on_success=[_convert_step(call.request)]))
            case requests.RangeRequest(revision=0):
                request = operations.Request("range", range=_convert_step(call.request).range)
            case _:
                return
        operation = Operation(request, next(self._clock), Answer(), NEVER)
        self._operations.append(operation)
        self._awaited[call.sender, call.number] = operation, call

    def take_answer(self, server: str, message: StoreAnswer) -> None:
        """Note a response. After an error, the outcome stays unknown."""
        awaited = self._awaited.pop((server, message.number), None)
        response = message.answer
        if awaited is None or not isinstance(response, requests.RangeResponse | requests.TxnResponse | requests.PutResponse):
            return
        operation, call = awaited
        assert response.header is not None
        answer = operation.answer = Answer(revision=response.header.revision)
        if isinstance(response, requests.RangeResponse):
            answer.range = _convert_result(response)
        elif isinstance(response, requests.TxnResponse):
            answer.txn = operations.TxnAnswer(not response.succeeded, [*map(_convert_result, response.responses)])
        else:
            answer.txn = operations.TxnAnswer(results=[Result()])
        operation.end = next(self._clock)
        told = f"{message.sender} responds to {server}'s {_describe_request(call.request)} at revision {answer.revision}"
        self._answers[operation.end] = told, self._get_line()

    def take_commit(self, pair: KeyValue) -> None:
        """Note a change that a member has applied."""
        value = None if is_tombstone(pair) else Value(_decode(pair.value))
        self._committed.setdefault(pair.mod_revision, {})[_decode(pair.key)] = value

    def check(self, limits: Limits) -> Account:
        """Check the history so far."""
        if len(self._answers) < 2:
            return Account(outside={LINEARIZABLE: "this run had no two responses of etcd"})
        # A restore skips revisions, as if other clients had written other keys.
        is_restored = max(self._committed, default=1) > len(self._committed) + 1
        found = check_linearizability(self._operations, self._committed, InitialStore(is_shared=is_restored), limits)
        if found.limit:
            return Account(gaps=[Gap(GapKind.LIMIT, found.limit, (LINEARIZABLE,))])
        if found.conflict is None:
            return Account(checked=[LINEARIZABLE])
        told, line = self._answers.get(found.conflict.operation.end, ("the history of etcd is not linearizable", None))
        return Account(findings=[Finding(LINEARIZABLE, shortened(f"{told}: {found.conflict}"), step=line)])


def _decode(data: bytes) -> str:
    return data.decode("latin-1")


def _describe_request(request: object) -> str:
    if isinstance(request, requests.TxnRequest):
        return f"transaction on {', '.join(_decode(compare.key) for compare in request.compare)}"
    assert isinstance(request, requests.RangeRequest | requests.PutRequest)
    if request.key == operations.ALL.encode():
        return "read of all keys"
    return f"{'put' if isinstance(request, requests.PutRequest) else 'read'} of {_decode(request.key)}"


def _convert_step(request: requests.RequestOp) -> Step:
    if isinstance(request, requests.PutRequest):
        return Step(operations.PUT, put=operations.Put(_decode(request.key), Value(_decode(request.value))))
    if isinstance(request, requests.DeleteRangeRequest):
        return Step(operations.DELETE, delete=operations.Delete(_decode(request.key), _decode(request.range_end)))
    assert isinstance(request, requests.RangeRequest)
    key, end = _decode(request.key), _decode(request.range_end)
    return Step(operations.RANGE, operations.Range(key, end, request.limit, request.keys_only, count_only=request.count_only))


def _convert_result(response: object) -> Result:
    if isinstance(response, requests.RangeResponse):
        pairs = [Pair(_decode(kv.key), Value(_decode(kv.value)), kv.mod_revision, kv.version) for kv in response.kvs]
        return Result(pairs, response.count)
    return Result(deleted=response.deleted) if isinstance(response, requests.DeleteRangeResponse) else Result()
