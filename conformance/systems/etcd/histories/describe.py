"""Formats an etcd operation as a short phrase, for the explanation of a violation.

An example is `put a = '1' by client 3 at revision 7`.
"""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.systems.etcd.histories.operations import Operation, Range, Step


def describe_operation(operation: Operation) -> str:
    """Describe a request, with its client and the revision of its response."""
    request = operation.request
    response = operation.answer
    if request.txn is not None:
        conditions = [condition.key for condition in request.txn.conditions or ()]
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


def _describe_steps(steps: Iterable[Step]) -> str:
    texts = []
    for step in steps:
        if step.put is not None and step.put.key:
            texts.append(f"put {step.put.key} = {step.put.value}")
        elif step.delete is not None and step.delete.key:
            texts.append(f"delete {step.delete.key}")
        elif step.range is not None:
            texts.append(_describe_range(step.range))
    return ", ".join(texts) or "nothing"


def _describe_range(wanted: Range) -> str:
    keys = f"{wanted.start} to {wanted.end!r}" if wanted.end else wanted.start
    return f"read {keys}" + (f" of revision {wanted.revision}" if wanted.revision else "")
