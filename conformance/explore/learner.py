"""Handles the cache misses of the compiled search.

Workers can use only the local steps (reactions of one component to an event or message) that are in the tables, and report
those that are not. Between two rounds of the search, explorer.py passes these to the `Learner`. It has the system compute them
(asking.py), adds them to the tables (local_steps.py, moves.py), and publishes the new tables to the workers.
"""

import time
from collections.abc import Iterable

from kubeproof.conformance.explore.asking import StepPool
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.moves import KnownMoves, KnownSteps
from kubeproof.conformance.explore.system import Model


class Learner:
    """Fills the tables of local steps. `known` has what workers may use, and `seconds` is the time spent on computing it."""

    def __init__(self, model: Model, steps: LocalSteps, processes: int) -> None:
        self.seconds = 0.0
        self._steps = steps
        self._askers = StepPool(model, steps.parts, processes)
        self._moves = KnownMoves(steps.ids.images)
        self.known: KnownSteps = self._moves.learn(steps.get_table(), len(steps.kinds), len(steps.ids.locals))

    def __enter__(self) -> Learner:
        self.learn(())  # the steps that were restored
        return self

    def __exit__(self, *_: object) -> None:
        self._askers.__exit__()

    def learn(self, missing: Iterable[tuple[int, int]]) -> None:
        """Compute missing steps."""
        started = time.perf_counter()
        self._steps.learn(list(dict.fromkeys(missing)), self._askers)
        self.known = self._moves.learn(self._steps.get_table(), len(self._steps.kinds), len(self._steps.ids.locals))
        self.seconds += time.perf_counter() - started
