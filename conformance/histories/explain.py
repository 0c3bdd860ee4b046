"""Shrinks a history that is not linearizable to a few operations that conflict whatever the others did: its *core*.

Simply deleting operations could create new violations, such as a read of a value without a write. So operations only lose
their responses. Such an operation may have happened at any time, or never, which only allows more orders. Responses are removed
as long as no order is legal, and each one that remains is needed. judge.py calls this when the search has failed.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.histories.frontier import Found, OutOfSteps, search
from kubeproof.conformance.histories.history import NEVER, History, Operation, erase_responses
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.limits import LimitReached, Limits

STEPS = 10_000
"""The steps of one attempt."""
MOST_FAILURES = 20
"""After this many attempts without a result, no further one is made."""
LARGEST_CORE = 20
"""A larger conflict would explain nothing to a reader, so none is reported."""
MOST_OPERATIONS = 500_000
"""The operations of all attempts together, which bounds the time of an explanation."""
LEAST_ATTEMPTS = 40
"""Fewer attempts would hardly find a conflict, so a history that is too long for them gets none."""


class Explanation(NamedTuple):
    """Says why no order of a history is legal."""

    stuck: Operation
    """The operation whose response no order allows."""
    core: list[Operation]
    """The operations that conflict, including `stuck`. If finding them would take too long, it has only the latest, or none."""
    conflict: Operation | None
    """The last other operation of the core that had returned."""
    prefix: list[Operation]
    """A legal order of the operations before `stuck` returned."""
    last_update: Operation | None = None
    """For a read without a core: the last update of its object that had returned before it began."""

    def format_reason(self, model: Model) -> str:
        """Return the explanation as one sentence."""
        return f"{self.state_news(model)}: {self.state_cause(model)}"

    def state_news(self, model: Model) -> str:
        """Return which operation is wrong."""
        return f"{describe_operation(model, self.stuck)} cannot be linearized"

    def state_cause(self, model: Model) -> str:
        """Return which other operations exclude it."""
        text = "no order of the operations that fits their times gives this result"
        if self.last_update:
            update = "update" if model.partition(self.stuck.request) is None else "update of its key"
            return f"{text}; the last {update} that had returned before it began is {describe_operation(model, self.last_update)}"
        if self.conflict is None:
            return text
        text += f"; it conflicts with {describe_operation(model, self.conflict)}"
        if self.conflict.end < self.stuck.call:
            text += ", which had returned before it began"
        if (others := len(self.core) - 2) > 0:
            text += f", and with {others} other {'operation' if others == 1 else 'operations'}"
        return text


def describe_operation(model: Model, operation: Operation) -> str:
    """Describe an operation for people."""
    return f"{model.describe(operation.request, operation.answer)} by process {operation.process}"


def explain(model: Model, history: History, found: Found, limits: Limits) -> Explanation:
    """Explain the result of a search that got stuck. The explanation has no core if a limit was reached."""
    assert found.stuck is not None
    end = history[found.stuck].end
    prefix = [history[index] for index in found.order]
    if model.look_ahead(history) is not None or _is_legal(model, _truncate(history, end), limits):
        # The search may have used later responses, so the return at which it got stuck need not be the first illegal one.
        end, prefix = _find_longest_legal_prefix(model, history, prefix, limits)
    stuck = next(operation for operation in history if operation.end == end)
    core = _find_core(model, _truncate(history, end), limits)
    others = [operation for operation in core if operation != stuck]
    before = [operation for operation in others if operation.end < stuck.call]
    conflict = max(before or others, key=lambda operation: operation.end, default=None)
    return Explanation(stuck, core, conflict, prefix, None if core else _find_last_update(model, history, stuck))


def _find_last_update(model: Model, history: History, read: Operation) -> Operation | None:
    if not model.is_read(read.request, read.answer):  # A custom model may not tell reads from updates at all.
        return None
    updates = [each for each in history if each.end < read.call and not model.is_read(each.request, each.answer)]
    return max(updates, key=lambda operation: operation.end, default=None)


def _truncate(history: History, end: float) -> list[Operation]:
    """Return the history as it was known at a time."""
    called = [operation for operation in history if operation.call <= end]
    return erase_responses(called, [index for index, operation in enumerate(called) if operation.end > end])


def _is_legal(model: Model, history: History, limits: Limits) -> bool:
    """Return whether an order is found in a few steps."""
    try:
        return search(model, history, limits, STEPS).stuck is None
    except OutOfSteps, LimitReached:
        return False


def _find_longest_legal_prefix(
    model: Model, history: History, prefix: list[Operation], limits: Limits
) -> tuple[float, list[Operation]]:
    """Return the first return after which no order is legal, and a legal order of what was before it."""
    ends = sorted(operation.end for operation in history if operation.end != NEVER)
    legal = -1
    illegal = len(ends) - 1
    while illegal - legal > 1:
        middle = (legal + illegal) // 2
        known = _truncate(history, ends[middle])
        try:
            found = search(model, known, limits, STEPS)
        except OutOfSteps, LimitReached:
            break
        if found.stuck is None:
            legal = middle
            prefix = [known[index] for index in found.order]
        else:
            illegal = middle
    return ends[illegal], prefix


def _find_core(model: Model, history: History, limits: Limits) -> list[Operation]:
    """Return the operations that exclude each other; none if it would take too long to find them."""
    attempts = MOST_OPERATIONS // len(history)
    if attempts < LEAST_ATTEMPTS:
        return []
    completed = [index for index, operation in enumerate(history) if operation.end != NEVER]
    failures = 0

    def is_illegal(kept: list[int]) -> bool | None:
        """Return whether no order is legal if only these keep their responses, or None if the search takes too long."""
        nonlocal failures
        if failures == MOST_FAILURES:
            return None
        try:
            return search(model, erase_responses(history, {*completed}.difference(kept)), limits, STEPS).stuck is not None
        except OutOfSteps:
            failures += 1
            return None

    try:
        needed = minimize_conflict(completed, is_illegal, attempts)
    except LimitReached:
        return []
    return [history[index] for index in needed]


def minimize_conflict[Item](items: Sequence[Item], is_illegal: Callable[[list[Item]], bool | None], attempts: int) -> list[Item]:
    """Return a minimal illegal subset of illegal items, or none if that takes too many attempts.

    Its items are found from the end on, each by bisection: the last one that is needed besides those found before. If
    `is_illegal` cannot tell whether the next one is needed, the result ends there, so it never has an irrelevant item.
    """
    needed: list[Item] = []
    rest = [*items]
    while rest and not (without := is_illegal(needed)):
        legal = 0
        illegal = len(rest)
        while illegal - legal > 1:
            attempts -= 1
            middle = (legal + illegal) // 2
            if found := is_illegal(rest[:middle] + needed):
                illegal = middle
            else:
                legal = middle
                without = found
        if without is None:
            return needed if len(needed) > 1 else []
        needed.insert(0, rest[illegal - 1])
        del rest[illegal - 1 :]
        if attempts < 0 or len(needed) > LARGEST_CORE:
            return []
    return needed
