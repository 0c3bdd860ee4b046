"""Converts requests and responses of etcd's API into the operations that the history checker works on.

An *exchange* is a request with its response, in the JSON of etcd's API (systems/store/recorded_responses/recorded.py). Runs and
write-ahead logs are read in that form. The checker uses the simpler form of etcd's robustness tests (operations.py), in which a
put, for example, is a transaction with one step.

Requests that kubeproof's clients never send are rejected: puts that keep a value or a lease, and compares over a range.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from operator import eq, gt, lt, ne
from typing import Any

from msgspec.structs import replace

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    COMPACTED,
    DELETE,
    FUTURE,
    NEVER,
    NO_VERSION,
    OMITTED_LEASE,
    PUT,
    RANGE,
    Answer,
    Compact,
    Condition,
    Delete,
    Lease,
    Page,
    Pair,
    Put,
    Range,
    Request,
    Result,
    Step,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.recorded import Exchange

_RELATIONS = {0: eq, "EQUAL": eq, 1: gt, "GREATER": gt, 2: lt, "LESS": lt, 3: ne, "NOT_EQUAL": ne}
_FIELDS: dict[str, Callable[[Pair], Any]] = {
    "VERSION": lambda pair: pair.version,
    "CREATE": lambda pair: pair.created,
    "MOD": lambda pair: pair.mod_revision,
    "VALUE": lambda pair: pair.value.value,
    "LEASE": lambda pair: pair.lease,
    "KEY": lambda pair: pair.key,
}


class Compare(Condition):
    """A condition on any field of a key."""

    target: str = ""
    relation: str | int = 0
    given: int | str = 0

    def holds(self, pair: Pair | None) -> bool:
        """Compare the key; one that is absent has zeros, but no value."""
        if pair is None and self.target == "VALUE":
            return False
        return bool(_RELATIONS[self.relation](_FIELDS[self.target](pair or Pair()), self.given))


# ---- requests


def convert_request(exchange: Exchange) -> Request:
    """Return the request of an exchange."""
    match exchange.req:
        case recorded.PutRequest() | recorded.DeleteRangeRequest():
            return Request("txn", txn=Txn(operations_on_success=[_convert_step(exchange.req)]))
        case recorded.TxnRequest() as txn:
            if exchange.resp is None and _keeps_what_it_deletes(txn):
                return Request("txn", txn=Txn())  # It can have had no effect.
            return Request("txn", txn=_convert_txn(txn))
        case recorded.RangeRequest() as read:
            return Request("range", range=convert_range(read))
        case recorded.CompactionRequest() as compaction:
            return Request("compact", compact=Compact(compaction.revision))
        case recorded.LeaseGrantRequest() as grant:
            id_ = grant.id or (exchange.resp.id if isinstance(exchange.resp, recorded.LeaseGrantResponse) else 0)
            return Request("leaseGrant", lease_grant=Lease(id_))
        case recorded.LeaseIdRequest() as revoke if isinstance(exchange, recorded.LeaseRevoke):
            return Request("leaseRevoke", lease_revoke=Lease(revoke.id))
    return Request("lease")


TxnOperation = recorded.PutRequest | recorded.DeleteRangeRequest | recorded.RangeRequest | recorded.TxnRequest
"""An operation of a transaction."""


def _convert_step(request: TxnOperation) -> Step:
    match request:
        case recorded.PutRequest():
            if request.ignore_value or request.ignore_lease:
                raise CannotBeJudged("req: expected a put with its value and lease, got ignore_value or ignore_lease")
            return Step(PUT, put=Put(request.key, Value(request.value), request.lease))
        case recorded.DeleteRangeRequest():
            return Step(DELETE, delete=Delete(request.key, request.range_end))
        case recorded.RangeRequest():
            return Step(RANGE, range=convert_range(request))
        case recorded.TxnRequest():
            return Step("txn", txn=_convert_txn(request))


def _convert_txn(txn: recorded.TxnRequest) -> Txn:
    return Txn([_convert_compare(compare) for compare in txn.compare], _convert_steps(txn.success), _convert_steps(txn.failure))


def _keeps_what_it_deletes(txn: recorded.TxnRequest) -> bool:
    """Return whether a transaction deletes a key and then keeps its value or lease, which etcd rejects in any state."""
    if txn.compare:
        return False
    deleted: list[recorded.DeleteRangeRequest] = []
    for operation in txn.success:
        if operation.request_delete_range:
            deleted.append(operation.request_delete_range)
        elif operation.request_put and (operation.request_put.ignore_value or operation.request_put.ignore_lease):
            key = operation.request_put.key
            return any(
                delete.key == key or (delete.key < key and (key < delete.range_end or delete.range_end == ALL))
                for delete in deleted
            )
    return False


def _convert_steps(operations: Iterable[recorded.RequestOp]) -> list[Step]:
    steps = []
    for operation in operations:
        request = _unwrap_request(operation)
        if request is None:
            raise CannotBeJudged("req: expected a request in each operation of a transaction")
        steps.append(_convert_step(request))
    return steps


def _unwrap_request(operation: recorded.RequestOp) -> TxnOperation | None:
    return operation.request_put or operation.request_delete_range or operation.request_range or operation.request_txn


def _convert_compare(compare: recorded.Compare) -> Condition:
    names = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value", "LEASE": "lease"}
    target = compare.target or "VERSION"
    if target not in names or compare.result not in _RELATIONS or compare.range_end:
        raise CannotBeJudged("req: expected compares of a key's version, create or mod revision, value or lease")
    return Compare(compare.key, target=str(target), relation=compare.result, given=getattr(compare, names[str(target)]))


def convert_range(request: recorded.RangeRequest) -> Range:
    """Convert a read, with its filters and its order."""
    lowest = (request.min_mod_revision, request.min_create_revision)
    highest = (request.max_mod_revision or NEVER, request.max_create_revision or NEVER)
    sort_key = _FIELDS.get(str(request.sort_target or "KEY"), _FIELDS["KEY"])
    is_plain = request.sort_order in (0, "NONE") and lowest == (0, 0) and highest == (NEVER, NEVER)
    is_cut_first = request.limit > 0 and is_plain

    def filter_and_sort(pairs: list[Pair], returned: Sequence[Pair]) -> list[Pair]:
        """Filter and sort as etcd does. Its sort is not stable, so equal pairs get the order in which they were `returned`.

        Without filters and an order it sorts only what is within the limit, and the next pair (executeRange).
        """
        if is_cut_first:
            pairs = pairs[: request.limit + 1]
        kept = [
            pair for pair in pairs if lowest[0] <= pair.mod_revision <= highest[0] and lowest[1] <= pair.created <= highest[1]
        ]
        positions = {pair.key: position for position, pair in enumerate(returned)}
        kept.sort(key=lambda pair: positions.get(pair.key, len(returned)))
        return sorted(kept, key=sort_key, reverse=request.sort_order == "DESCEND")

    limit = max(0, request.limit)
    revision = max(0, request.revision)
    return Range(
        request.key,
        request.range_end,
        limit,
        request.keys_only,
        revision,
        request.serializable,
        request.count_only,
        None if is_plain and sort_key is _FIELDS["KEY"] else filter_and_sort,
    )


# ---- responses


def convert_response(exchange: Exchange) -> Answer | None:
    """Return the response of an exchange, or None if the request was rejected and has had no effect."""
    if exchange.err is not None:
        if isinstance(exchange.req, recorded.CompactionRequest):
            for error in (FUTURE, COMPACTED):
                if error in exchange.err.msg:
                    return Answer(client_error=error, revision=-1)
        return None
    response = exchange.resp
    revision = 0 if response is None or response.header is None else response.header.revision
    match response:
        case recorded.PutResponse() | recorded.DeleteRangeResponse():
            return Answer(txn=TxnAnswer(results=[_convert_result(exchange.req, response)]), revision=revision)
        case recorded.TxnResponse():
            assert isinstance(exchange.req, recorded.TxnRequest)
            return Answer(txn=_convert_txn_response(exchange.req, response), revision=revision)
        case recorded.RangeResponse():
            return Answer(range=_convert_range_response(response), revision=revision)
    return Answer(revision=-1 if isinstance(exchange.req, recorded.CompactionRequest) else revision)


def _convert_range_response(response: recorded.RangeResponse) -> Result:
    return Page(_convert_pairs(response.kvs), response.count, more=response.more)


def _convert_pairs(kvs: Iterable[recorded.KeyValue]) -> list[Pair]:
    return [convert_pair(kv) for kv in kvs]


def convert_pair(kv: recorded.KeyValue) -> Pair:
    """Convert an existing key. A missing creation revision becomes -1, since 0 would exempt it from comparison."""
    return Pair(kv.key, Value(kv.value), kv.mod_revision, kv.version, kv.create_revision or -1, kv.lease)


def forget_versions(results: Iterable[Result | None]) -> None:
    """Mark the versions of all pairs in some results as not recorded."""
    for pairs in _iter_lists_of_pairs(results):
        pairs[:] = [replace(pair, version=NO_VERSION) for pair in pairs]


def has_versions(results: Iterable[Result | None]) -> bool:
    """Return whether a pair in some results has a version."""
    return any(pair.version > 0 for pairs in _iter_lists_of_pairs(results) for pair in pairs)


def _iter_lists_of_pairs(results: Iterable[Result | None]) -> Iterator[list[Pair]]:
    for result in results:
        if result is not None:
            yield from filter(None, (result.pairs, result.previous))
            if result.txn is not None:
                yield from _iter_lists_of_pairs(result.txn.results or ())


def mark_omitted_leases(request: object, response: object) -> bool:
    """Mark the leases that etcd 3.7 may have omitted from a response, and return whether there are any.

    It serves a range with `keys_only` from its index, which knows no leases, unless it has to sort by value (etcd#22209).
    """
    match request, response:
        case recorded.RangeRequest(keys_only=True) as read, recorded.RangeResponse(kvs=kvs) if read.sort_target != "VALUE":
            without_lease = [kv for kv in kvs if not kv.lease]
            for kv in without_lease:
                kv.lease = OMITTED_LEASE
            return bool(without_lease)
        case recorded.TxnRequest() as txn, recorded.TxnResponse() as outcome:
            marked = [
                mark_omitted_leases(_unwrap_request(operation), inner.response_range or inner.response_txn)
                for operation, inner in zip(txn.success if outcome.succeeded else txn.failure, outcome.responses, strict=False)
            ]
            return any(marked)
    return False


def _convert_result(request: object, response: object) -> Result:
    match request, response:
        case recorded.PutRequest(), recorded.PutResponse():
            previous = [] if response.prev_kv is None else [response.prev_kv]
            return Result(previous=_convert_pairs(previous) if request.prev_kv or previous else None)
        case recorded.DeleteRangeRequest(), recorded.DeleteRangeResponse():
            has_previous = request.prev_kv or response.prev_kvs
            return Result(deleted=response.deleted, previous=_convert_pairs(response.prev_kvs) if has_previous else None)
        case recorded.RangeRequest(), recorded.RangeResponse():
            return _convert_range_response(response)
        case recorded.TxnRequest(), recorded.TxnResponse():
            return Result(txn=_convert_txn_response(request, response))
    raise CannotBeJudged("resp: expected the response to each operation of the transaction")


def _convert_txn_response(request: recorded.TxnRequest, response: recorded.TxnResponse) -> TxnAnswer:
    operations: Sequence[recorded.RequestOp] = request.success if response.succeeded else request.failure
    if len(operations) != len(response.responses):
        raise CannotBeJudged(f"resp: expected {len(operations)} responses, got {len(response.responses)}")
    results = []
    for operation, inner in zip(operations, response.responses, strict=True):
        sent = _unwrap_request(operation)
        results.append(
            _convert_result(sent, inner.response_put or inner.response_delete_range or inner.response_range or inner.response_txn)
        )
    return TxnAnswer(not response.succeeded, results)


def list_inner_revisions(response: recorded.TxnResponse) -> Iterator[tuple[int, bool]]:
    """Yield the revisions in the headers within a transaction, each with whether it is that of a put. etcd leaves some empty."""
    for item in response.responses:
        inner = item.response_put or item.response_delete_range or item.response_range or item.response_txn
        if inner is not None and inner.header is not None and inner.header.revision:
            yield inner.header.revision, item.response_put is not None
        if item.response_txn is not None:
            yield from list_inner_revisions(item.response_txn)
