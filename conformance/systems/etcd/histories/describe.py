"""Formats an etcd operation as a short phrase, for the explanation of a violation.

An example is `put a = '1' by client 3 at revision 7`.
"""

from collections.abc import Iterable

from kubeproof.conformance.systems.etcd.histories.operations import ALL, DELETE, PUT, Operation, Range, Step, Txn


def describe_operation(operation: Operation) -> str:
    """Describe a request, with its client and the revision of its response."""
    request = operation.request
    response = operation.answer
    if request.txn is not None:
        conditions = [_format_key(condition.key) for condition in request.txn.conditions or ()]
        text = _describe_steps(request.txn.operations_on_success or ())
        if conditions:
            text = f"transaction on {', '.join(conditions)}: {text}"
            if response.txn and response.txn.failure:
                text += " (it failed)"
    elif request.range is not None:
        text = _describe_range(request.range)
    elif request.compact is not None:
        text = f"compaction at {request.compact.revision}" + (f": {response.client_error}" if response.client_error else "")
    else:
        lease = request.lease_grant or request.lease_revoke
        text = f"{'grant' if request.lease_grant else 'end'} of lease {lease.lease_id if lease else ''}"
    at_revision = f" at revision {response.revision}" if response.revision > 0 else ""
    return f"{text} by client {operation.client}{at_revision}"


def classify_operation(operation: Operation) -> str:
    """Return the sort of an operation, which stays the same from run to run, such as `failed creation`."""
    request = operation.request
    response = operation.answer
    if request.txn is not None:
        sort = _classify_txn(request.txn)
        return f"failed {sort}" if response.txn and response.txn.failure else sort
    if request.range is None:
        return "compaction" if request.compact else "lease"
    if request.range.revision:
        return "read of a past revision"
    if request.range.end:
        return "page" if request.range.limit else "list"
    return "get" if response.range and (response.range.pairs or response.range.count > 0) else "get of an absent key"


def _classify_txn(txn: Txn) -> str:
    types = [step.type for step in txn.operations_on_success or ()]
    if types == [DELETE]:
        return "deletion"
    if types != [PUT]:
        return "transaction"
    if not txn.conditions:
        return "put"
    return "creation" if all(condition.holds(None) for condition in txn.conditions) else "update"


def _describe_steps(steps: Iterable[Step]) -> str:
    texts = []
    for step in steps:
        # The robustness tests also write the requests that a step does not use, so only its type tells what it does.
        if step.type == PUT and step.put is not None:
            texts.append(f"put {_format_key(step.put.key)} = {step.put.value}")
        elif step.type == DELETE and step.delete is not None:
            texts.append(f"delete {_describe_keys(step.delete.key, step.delete.end)}")
        elif step.txn is not None:
            texts.append("a nested transaction")
        elif step.range is not None:
            texts.append(_describe_range(step.range))
    return ", ".join(texts) or "nothing"


def _describe_range(wanted: Range) -> str:
    keys = _describe_keys(wanted.start, wanted.end)
    return f"read {keys}" + (f" of revision {wanted.revision}" if wanted.revision else "")


def _describe_keys(start: str, end: str) -> str:
    """Describe one key or a range. Clients send a NUL byte for an open start or end, as `etcdctl get --from-key ''` does."""
    if not end:
        return _format_key(start)
    if end != ALL:
        return f"{start!r} to {end!r}"
    return "all keys" if start <= ALL else f"all keys from {start!r}"


def _format_key(key: str) -> str:
    """Return a key as it is, or quoted with escapes if a terminal would not show all of it."""
    return key if key and key.isprintable() else repr(key)
