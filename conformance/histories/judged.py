"""Turns the outcome of the linearizability check (judge.py) into a result of `kubeproof check`.

A violation gets the conflicting operations with their lines in the file. A history in which no response could have been wrong
(contradictable.py) is reported as not checked, instead of as holding.
"""

import shlex
from collections.abc import Callable, Collection
from typing import NamedTuple

from kubeproof.conformance.histories.contradictable import is_contradictable
from kubeproof.conformance.histories.explain import Explanation, describe_operation
from kubeproof.conformance.histories.history import NEVER, History, Operation
from kubeproof.conformance.histories.initial import find_initial_value
from kubeproof.conformance.histories.judge import LINEARIZABLE, judge
from kubeproof.conformance.histories.model import Model, format_edn
from kubeproof.conformance.histories.origins import find_lookalike, find_unwritten, find_writer, is_ever_sent
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, ClientOperation, WrongResponse
from kubeproof.conformance.run.results.details.evidence import Citation, Evidence
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.english import shortened

ASK_FOR_LINEARIZABLE = "make the clients ask for linearizable reads, as others may be stale"
LOG_AS_INFO = "log :info in place of :fail if the outcome is unknown, as after a timeout"
LOG_ALL_WRITES = "start with an empty store, and log the writes of all clients"
LOG_ONE_TYPE = "make the clients log a value in the same type when they write and read it"
CORRECT_LOGGING = "correct the clients, if they have logged a request or a response wrongly"
REPORT = "report this to the makers of the store"


class HistoryFile(NamedTuple):
    """What a file has besides its history. Only a violation needs that, so it is computed on demand."""

    path: str
    find_completion: Callable[[Operation], int | None]
    """Returns the line of an operation's response or failure."""
    list_failed: Callable[[], History]
    """Returns the operations that the history omits because they have failed."""


def check_history_file(file: HistoryFile, model: Model, history: History, limits: Limits, *, seeks_start: bool) -> CheckedTrace:
    """Check the history that was read from a file. With `seeks_start`, another initial value may explain it."""
    found = judge(model, history, limits)
    account = found.make_account()
    details = CheckDetails(contents=describe_operations(len(history), {operation.process for operation in history}))
    if explanation := found.explanation:
        account.findings[0], details.wrong_response = _explain_finding(account.findings[0], file, model, history, explanation)
        stuck = explanation.stuck
        if seeks_start and (value := find_initial_value(model, history, stuck, limits)) is not None:
            advice = f"give --initial-value {shlex.quote(shortened(format_edn(value)))} if the store starts with that value"
            # A value that a client sends may also have reached the wrong key, or have been read too early.
            if not is_ever_sent(model, [*history, *file.list_failed()], value):
                unwritten = f"process {stuck.process} reads a value that no client has written"
                reason = f"{unwritten}; {advice}, or --initial-value nil if it starts empty"
                gap = Gap(GapKind.UNSETTLED, reason, (LINEARIZABLE,), (file.path, file.find_completion(stuck)))
                return CheckedTrace(len(history), Account(gaps=[gap]), details=CheckDetails(contents=details.contents))
            details.wrong_response.advice.insert(1, f"{advice}, with which the history is linearizable")
        details.citation = Citation.INVOCATIONS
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


def _explain_finding(
    finding: AnyFinding, file: HistoryFile, model: Model, history: History, explanation: Explanation
) -> tuple[AnyFinding, WrongResponse]:
    """Return the finding with its texts, and the responses that show it."""

    def cite(operation: Operation) -> Evidence:
        return Evidence(file.path, file.find_completion(operation), shortened(describe_operation(model, operation)))

    stuck = explanation.stuck
    conflict = _list_conflict(explanation)
    finding = finding._replace(
        message=shortened(explanation.format_reason(model)),
        evidence=[Evidence(file.path, each.line, shortened(describe_operation(model, each))) for each in conflict],
    )
    item = find_unwritten(model, history, stuck)
    if item is None:
        advice = [CORRECT_LOGGING, REPORT]
        if any(model.is_read(each.request, each.answer) for each in conflict):
            advice.insert(0, ASK_FOR_LINEARIZABLE)
        finding = finding._replace(sentence=explanation.state_news(model), cause=shortened(explanation.state_cause(model)))
        return finding, WrongResponse([*map(cite, conflict)], advice)

    of_key = "" if item.key is None else f" from key {format_edn(item.key)}"
    reads = f"process {stuck.process} reads {shortened(format_edn(item.value))}{of_key}"
    writer = find_writer(model, file.list_failed(), item, stuck)
    if writer is None:
        finding = finding._replace(sentence=f"{reads}, which no operation has written there")
        if lookalike := find_lookalike(model, history, item):
            other, value = lookalike
            cause = f"process {other.process} writes {shortened(format_edn(value))}, which differs only in its type"
            write = Evidence(file.path, other.line, shortened(describe_operation(model, other)))
            return finding._replace(cause=cause), WrongResponse([cite(stuck), write], [LOG_ONE_TYPE])
        return finding, WrongResponse([cite(stuck)], [LOG_ALL_WRITES, CORRECT_LOGGING, REPORT])
    finding = finding._replace(
        sentence=f"{reads}, which only a failed operation has written",
        cause=":fail means that an operation has had no effect, so this is an aborted read (G1a)",
    )
    failure = Evidence(file.path, file.find_completion(writer), f"the write by process {writer.process} is logged as failed")
    return finding, WrongResponse([cite(stuck), failure], [LOG_AS_INFO, f"{REPORT}, if it has rejected that write"])


def _list_conflict(explanation: Explanation) -> list[Operation]:
    """List the operation that cannot be linearized, and then those that exclude it, the latest first."""
    others = sorted((op for op in explanation.core if op != explanation.stuck), key=lambda op: op.call, reverse=True)
    if explanation.last_update:
        others.append(explanation.last_update)
    return [explanation.stuck, *others]
