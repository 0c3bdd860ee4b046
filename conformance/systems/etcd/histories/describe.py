"""Operations for people."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.systems.etcd.histories.operations import Operation, Range, Step


def described(operation: Operation) -> str:
    """A request, with the client and the revision that its answer shows."""
    request = operation.request
    answer = operation.answer
    if request.txn is not None:
        conditions = [each.key for each in request.txn.conditions or ()]
        text = _steps(request.txn.operations_on_success or ())
        if conditions:
            text = f"transaction on {', '.join(conditions)}: {text}" + (
                " (it failed)" if answer.txn and answer.txn.failure else ""
            )
    elif request.range is not None:
        text = _range(request.range)
    elif request.compact is not None:
        text = f"compaction at {request.compact.revision}" + (f": {answer.client_error}" if answer.client_error else "")
    else:
        lease = request.lease_grant or request.lease_revoke
        text = f"{'grant' if request.lease_grant else 'end'} of lease {lease.lease_id if lease else ''}"
    shown = f" at revision {answer.revision}" if answer.revision > 0 else ""
    return f"{text} by client {operation.client}{shown}"


def _steps(steps: Iterable[Step]) -> str:
    texts = []
    for step in steps:
        if step.put is not None and step.put.key:
            texts.append(f"put {step.put.key} = {step.put.value}")
        elif step.delete is not None and step.delete.key:
            texts.append(f"delete {step.delete.key}")
        elif step.range is not None:
            texts.append(_range(step.range))
    return ", ".join(texts) or "nothing"


def _range(wanted: Range) -> str:
    keys = f"{wanted.start} to {wanted.end!r}" if wanted.end else wanted.start
    return f"read {keys}" + (f" of revision {wanted.revision}" if wanted.revision else "")
