"""The verdict on a history as that of a recording."""

from __future__ import annotations

from kubeproof.conformance.histories.contradictable import is_contradictable
from kubeproof.conformance.histories.explain import Explanation, described
from kubeproof.conformance.histories.history import NEVER, History, Operation
from kubeproof.conformance.histories.judge import judge
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.details.check import CheckDetails, ClientOperation
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.format import Judged, Violation
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict, shortened

LINEARIZABLE = "linearizable"


def judged(path: str, model: Model, history: History, limits: Limits) -> Judged:
    """Judge the history of a file."""
    verdict, orders, explanation, limit = judge(model, history, limits)
    if verdict is Verdict.HOLDS and not is_contradictable(model, orders):
        is_completed = any(each.end != NEVER for each in history)
        lacking = "no response that could be wrong, such as that of a read" if is_completed else "no successful operation"
        return Judged(len(history), {}, not_judged={LINEARIZABLE: lacking})
    if explanation is None:
        return Judged(len(history), {LINEARIZABLE: verdict}, remark=limit)
    reason = f"line {explanation.stuck.line}: {shortened(explanation.reason(model))}"
    violation = Violation(LINEARIZABLE, reason, _evidence(path, model, explanation))
    prefix = [described(model, each) for each in explanation.prefix]
    core = [_shown(model, each) for each in explanation.core]
    return Judged(len(history), {LINEARIZABLE: verdict}, [violation], details=CheckDetails(legal_prefix=prefix, core=core))


def _shown(model: Model, operation: Operation) -> ClientOperation:
    """An operation with its time. `end` is null if the client never got an answer."""
    process, request, answer, call, end, line = operation
    text = shortened(model.describe(request, answer))
    return ClientOperation(str(process), text, call, None if end == NEVER else end, line)


def _evidence(path: str, model: Model, explanation: Explanation) -> list[Evidence]:
    """The operation without a place, and then the others that exclude it, in the order of the file."""
    others = sorted((each for each in explanation.core if each != explanation.stuck), key=lambda each: each.call)
    return [Evidence(path, each.line, shortened(described(model, each))) for each in (explanation.stuck, *others)]
