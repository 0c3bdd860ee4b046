"""Turns the outcome of the linearizability check (judge.py) into a result of `kubeproof check`.

A violation gets the conflicting operations with their lines in the file. A history in which no response could have been wrong
(contradictable.py) is reported as not checked, instead of as holding.
"""

from __future__ import annotations

from collections.abc import Collection

from kubeproof.conformance.histories.contradictable import is_contradictable
from kubeproof.conformance.histories.explain import Explanation, describe_operation
from kubeproof.conformance.histories.history import NEVER, History, Operation
from kubeproof.conformance.histories.judge import LINEARIZABLE, judge
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.format import CheckedTrace
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import shortened


def check_history_file(path: str, model: Model, history: History, limits: Limits) -> CheckedTrace:
    """Check the history that was read from `path`."""
    found = judge(model, history, limits)
    account = found.make_account()
    details = CheckDetails(contents=describe_operations(len(history), {operation.process for operation in history}))
    if explanation := found.explanation:
        reason = shortened(explanation.format_reason(model))
        account.findings[0] = account.findings[0]._replace(
            message=reason,
            evidence=_collect_evidence(path, model, explanation),
            sentence=explanation.state_news(model),
            cause=shortened(explanation.state_cause(model)),
        )
        details.legal_prefix = [describe_operation(model, operation) for operation in explanation.prefix]
        details.core = [_report_operation(model, operation) for operation in explanation.core]
    elif account.checked and not is_contradictable(model, found.orders):
        is_completed = any(operation.end != NEVER for operation in history)
        lacking = "no response that could be wrong, such as that of a read" if is_completed else "no successful operation"
        account = Account(outside={LINEARIZABLE: lacking})
    return CheckedTrace(len(history), account, details=details)


def describe_operations(count: int, clients: Collection[object]) -> str:
    """Return the size of a history."""
    operations = "1 operation" if count == 1 else f"{count:,} operations"
    return f"{operations} of {len(clients):,} {'client' if len(clients) == 1 else 'clients'}"


def _report_operation(model: Model, operation: Operation) -> ClientOperation:
    """Return an operation with its times. Its end is None if the client never got a response."""
    process, request, response, call, end, line = operation
    text = shortened(model.describe(request, response))
    return ClientOperation(str(process), text, call, None if end == NEVER else end, line)


def _collect_evidence(path: str, model: Model, explanation: Explanation) -> list[Evidence]:
    """List the operation that cannot be linearized, and then those that exclude it, in the order of the file."""
    others = sorted((op for op in explanation.core if op != explanation.stuck), key=lambda op: op.call)
    if explanation.last_update:
        others.append(explanation.last_update)
    return [Evidence(path, op.line, shortened(describe_operation(model, op))) for op in (explanation.stuck, *others)]
