"""Chooses the default bounds for a design, by searching again with larger ones while that is worth its cost.

Each further step multiplies the states by the number of things that users can do, which is 3 in one design and 30 in another. So
no fixed bounds suit all designs. The searches share what is memoized, and so cost little more than the last one. Work is counted
in steps and in turns of the controller, so the same bounds are chosen on every machine.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

from kubeproof.conformance.designs.exploration.model import make_model
from kubeproof.conformance.designs.exploration.outcome import list_empty_parts, list_unreached
from kubeproof.conformance.designs.exploration.system import Bounds, DesignedSystem
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits

GREATEST_BOUNDS = Bounds(steps=6, waits=5, faults=1)
CHEAP = 10_000
"""A search with less work than this is always made. It takes about two seconds."""
FOR_COVERAGE = 60_000
"""This much is spent to reach a decision, a property or a value that no path has had yet."""
FOR_COUNTEREXAMPLE = 200_000
"""This much is spent to reach a declared hazard, or a counterexample of the prover."""
WAIT_GROWTH = 3
"""The factor by which a further wait raises the work. It is between 1.3 and 4 in the shipped designs."""


class Deepening:
    """The searches of a model, from its own bounds upwards. Those that the user has `fixed` stay."""

    def __init__(
        self, model: Model, limits: Limits, fixed: Collection[str] = (), progress: Callable[[Any], object] | None = None
    ) -> None:
        assert isinstance(model.system, DesignedSystem)
        self._system = model.system
        self._limits = limits
        self._fixed = fixed
        self._progress = progress
        self._step_growth = 1.0
        self.search = WholeExploration(model, limits)
        """The largest search so far. One that a limit has stopped counts only if it has found more than the one before."""

    def start(self) -> None:
        """Search within the model's bounds, and within all larger ones that are cheap. Raises LimitReached."""
        bounds = self._system.bounds
        if "steps" in self._fixed:
            self._run(bounds)
        else:
            # A smaller search tells how fast the work grows.
            self._run(bounds._replace(steps=bounds.steps - 1))
            work = self._measure_work()
            self._run(bounds)
            self._step_growth = self._measure_work() / max(1, work)
        self.deepen()

    def deepen(self, refuted: Collection[str] = ()) -> None:
        """Go on while that is cheap, or while something is not reached yet, such as a `refuted` property. Raises LimitReached."""
        while self.search.is_complete and (larger := self._find_larger()):
            bounds, growth = larger
            if self._measure_work() * growth > self._choose_budget(refuted):
                return
            self._run(bounds)

    def _find_larger(self) -> tuple[Bounds, float] | None:
        """Return the next bounds that allow a further path, and by which factor they will raise the work."""
        bounds = Bounds(**self.search.model.bounds)
        raisable = self.search.statistics.dropped.keys() - self._fixed
        if "waits" in raisable and bounds.waits < bounds.steps - 1:
            return bounds._replace(waits=bounds.waits + 1), WAIT_GROWTH
        if "steps" in raisable and bounds.steps < GREATEST_BOUNDS.steps:
            return bounds._replace(steps=bounds.steps + 1), self._step_growth
        return None

    def _choose_budget(self, refuted: Collection[str]) -> int:
        if any(list_unreached(self.search, refuted)):
            return FOR_COUNTEREXAMPLE
        # A violation is often the cause of what is missing, and has to be repaired first.
        return FOR_COVERAGE if not self.search.broken and any(list_empty_parts(self.search)) else CHEAP

    def _run(self, bounds: Bounds) -> None:
        search = WholeExploration(make_model(self._system.with_bounds(bounds)), self._limits, self._progress, skips_covered=True)
        try:
            with suppress(Broken):
                search.run()
            if search.stopped_by:
                raise search.stopped_by
        except LimitReached:
            if not self.search.statistics.distinct or len(search.broken) > len(self.search.broken):
                self.search = search
            raise
        self.search = search

    def _measure_work(self) -> int:
        return self.search.statistics.generated + self._system.turns.count
