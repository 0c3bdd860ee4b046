"""Checks whether a client history is linearizable: each operation takes effect atomically, between its call and its end.

This is the entry point of the package. It splits the history into independent parts, such as one for each key, and searches
each for a legal order (frontier.py). An order is confirmed by a replay (witness.py), and a violation is minimized (explain.py).

The parts are searched in turns, with a growing number of steps, so that a hard part cannot hide a violation in an easy one.
"""

from typing import NamedTuple

from kubeproof.conformance.histories.explain import Explanation, explain
from kubeproof.conformance.histories.frontier import Found, OutOfSteps, search
from kubeproof.conformance.histories.history import History, Operation, partition_history
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.histories.witness import is_witness
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.verdict import Verdict

LINEARIZABLE = "linearizable"
FIRST_STEPS = 10_000
STEPS_GROWTH = 8
MOST_STEPS = FIRST_STEPS * STEPS_GROWTH**4
"""The limit for one part. A search that needs more steps hardly ever finishes."""


class Linearizability(NamedTuple):
    """What the search has found in a history."""

    orders: list[list[Operation]]
    """A confirmed linearization of each part that was decided. It is empty for a violation."""
    explanation: Explanation | None = None
    """The conflict, if a part has no legal order."""
    limit: str = ""
    """The limit that has left a part undecided, if one has."""

    @property
    def verdict(self) -> Verdict:
        """Whether the history is linearizable."""
        return decide(self.make_account()).verdict

    def make_account(self) -> Account:
        """Return the account of the search. The object of a finding is the operation that no order can include."""
        if self.explanation is not None:
            stuck = self.explanation.stuck
            return Account(findings=[Finding(LINEARIZABLE, "no order is legal", objects=(stuck,), step=stuck.line)])
        if self.limit:
            return Account(gaps=[Gap(GapKind.LIMIT, self.limit, (LINEARIZABLE,))])
        return Account(checked=[LINEARIZABLE])


def judge(model: Model, history: History, limits: Limits) -> Linearizability:
    """Check a history against a model."""
    parts = partition_history(history, model.partition)
    orders: list[list[Operation]] = []
    steps = FIRST_STEPS
    limit = ""
    while parts and not limit:
        waiting = []
        for part in parts:
            try:
                found = search(model, part, limits, steps)
            except OutOfSteps:
                waiting.append(part)
            except LimitReached as reached:
                limit = str(reached)
                break
            else:
                if found.stuck is not None:
                    return Linearizability([], explain(model, part, found, limits))
                orders.append(_confirm_order(model, part, found))
        parts = waiting
        steps = steps * STEPS_GROWTH
        if parts and steps > MOST_STEPS:
            limit = f"limit of {MOST_STEPS:,} steps for one search reached"
    return Linearizability(orders, limit=limit)


def _confirm_order(model: Model, part: History, found: Found) -> list[Operation]:
    # The replay shares none of the search's reductions, so a bug in them cannot produce a false `holds`.
    if not is_witness(model, part, found.order):
        raise AssertionError("the search has found an order that its replay rejects")
    return [part[index] for index in found.order]
