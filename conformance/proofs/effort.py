"""Spends what remains of `--time-limit` on the specifications of users that their default budgets have left `unknown`.

Such a file is proven again with ever larger budgets, after every input has had its default ones. A round replaces the results
only if it decides more, so those of a file that stays `unknown` do not depend on how many rounds the machine has managed.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from kubeproof.conformance.run.limits import FirstTurn, Limits
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

GROWTH = 4
"""Each round has so many times the budgets of the one before."""

ProveBatch = Callable[[list[str], int, Limits], list[Result]]
"""Returns the results of a file, or of specifications that ship, with so many times the default budgets.

It asks its limits for more if larger budgets could decide more.
"""


@dataclass(slots=True)
class _Input:
    """Some names with a time limit of their own, and their best results so far."""

    names: list[str]
    results: list[Result] = field(default_factory=list)
    spent_s: float = 0.0
    effort: int = 1
    is_open: bool = True

    def prove(self, prove_batch: ProveBatch, limits: Limits) -> None:
        """Do the next round."""
        turn = FirstTurn(limits.resume(self.spent_s))
        started = time.monotonic()
        results = prove_batch(self.names, self.effort, turn)
        self.spent_s += time.monotonic() - started
        self.effort *= GROWTH
        stop = next((gap for result in results for gap in result.gaps if gap.depends_on_runner), None)
        # A file that is wrong has to be changed anyway.
        is_wrong = any(result.verdict is Verdict.VIOLATED or result.verdict is Verdict.INVALID for result in results)
        unknown = _find_unknown(results)
        if not self.results or is_wrong or unknown < _find_unknown(self.results):
            self.results = results
        elif stop:
            self.results = [_add_stop(each, stop) if each.verdict is Verdict.UNKNOWN else each for each in self.results]
        self.is_open = turn.wants_more and bool(unknown) and not is_wrong and not stop and limits.ask_for_more()


def prove_in_rounds(prove_batch: ProveBatch, batches: Iterable[list[str]], limits: Limits) -> Iterator[Result]:
    """Yield the results of the batches in their order. Those from the first open file onwards wait for the last round."""
    waiting: list[_Input] = []
    for each in map(_Input, batches):
        each.prove(prove_batch, limits)
        if waiting or each.is_open:
            waiting.append(each)
        else:
            yield from each.results
    while undecided := [each for each in waiting if each.is_open]:
        for each in undecided:
            each.prove(prove_batch, limits)
    for each in waiting:
        yield from each.results


def _find_unknown(results: Sequence[Result]) -> set[str]:
    return {result.subject for result in results if result.verdict is Verdict.UNKNOWN}


def _add_stop(result: Result, stop: Gap) -> Result:
    message = f"{result.message}; a longer search was stopped: {stop.reason}"
    return replace(result, message=message, gaps=(*result.gaps, stop._replace(properties=())))
