"""Checks whether a client history is linearizable: each operation takes effect atomically, between its call and its end.

This is the entry point of the package. It splits the history into independent parts, such as one for each key, and searches
each for a legal order (frontier.py). An order is confirmed by a replay (witness.py), and a violation is minimized (explain.py).

The parts are searched in turns, with a growing number of steps, so that a hard part cannot hide a violation in an easy one.
"""

from __future__ import annotations

from typing import NamedTuple

from kubeproof.conformance.histories.explain import Explanation, explain
from kubeproof.conformance.histories.frontier import Found, OutOfSteps, search
from kubeproof.conformance.histories.history import History, Operation, partition_history
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.histories.witness import is_witness
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.verdict import Verdict

FIRST_STEPS = 10_000
STEPS_GROWTH = 8
MOST_STEPS = FIRST_STEPS * STEPS_GROWTH**4
"""The limit for one part. A search that needs more steps hardly ever finishes."""


class Linearizability(NamedTuple):
    """The verdict on a history, with its evidence."""

    verdict: Verdict
    orders: list[list[Operation]]
    """A confirmed linearization of each part that was decided. It is empty for a violation."""
    explanation: Explanation | None = None
    """It is set exactly if the verdict is `violated`."""
    limit: str = ""
    """It names the limit exactly if the verdict is `unknown`."""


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
                    return Linearizability(Verdict.VIOLATED, [], explain(model, part, found, limits))
                orders.append(_confirm_order(model, part, found))
        parts = waiting
        steps = steps * STEPS_GROWTH
        if parts and steps > MOST_STEPS:
            limit = f"limit of {MOST_STEPS:,} steps for one search reached"
    return Linearizability(Verdict.UNKNOWN if limit else Verdict.HOLDS, orders, limit=limit)


def _confirm_order(model: Model, part: History, found: Found) -> list[Operation]:
    # The replay shares none of the search's reductions, so a bug in them cannot produce a false `holds`.
    if not is_witness(model, part, found.order):
        raise AssertionError("the search has found an order that its replay rejects")
    return [part[index] for index in found.order]
