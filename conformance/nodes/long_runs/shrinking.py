"""Reduces a failed run to the steps, options and trials that its failure needs, by delta debugging (Zeller and Hildebrandt).

A smaller run counts only if it fails with the same cause. The work is limited by a number of steps, so the result is the same on
every machine.
"""

from collections.abc import Collection

from msgspec import structs

from kubeproof.conformance.nodes.long_runs.calm import FIRST_LABEL
from kubeproof.conformance.nodes.long_runs.features import ALL_DRAWN
from kubeproof.conformance.nodes.long_runs.members import Library
from kubeproof.conformance.nodes.long_runs.run import Case, Run, repeat_run
from kubeproof.conformance.run.limits import Limits


def cut_case(run: Run, key: str) -> Case:
    """Return the case of a run up to one of its failures."""
    label = run.failures[key][1]
    features = run.cluster.features
    if label >= FIRST_LABEL:
        return Case(features, run.script, has_calm=True)
    return Case(structs.replace(features, trials=()), [move for move in run.script if move.label <= label], has_calm=False)


class Shrinker:
    """Shrinks one case. `case` is the smallest so far."""

    def __init__(self, library: Library, case: Case, key: str, steps_max: int, limits: Limits) -> None:
        self.case = case
        self._library = library
        self._key = key
        self._steps_left = steps_max
        self._limits = limits

    def shrink(self, given: Collection[str]) -> None:
        """Shrink until nothing helps, or the budget is used up. The options that the user has `given` stay."""
        previous = None
        while self.case != previous:
            previous = self.case
            self._omit_trials()
            self._try(self.case._replace(script=[]))
            self._omit_kinds()
            self._omit_moves()
            self._omit_options(given)

    def _try(self, case: Case) -> bool:
        if case == self.case or self._steps_left <= 0 or self._limits.is_reached():
            return False
        run = repeat_run(self._library, case)
        self._steps_left -= len(run.cluster.history) + case.features.members
        if self._key not in run.failures:
            return False
        self.case = cut_case(run, self._key)
        return True

    def _omit_trials(self) -> None:
        for trial in self.case.features.trials:
            features = self.case.features
            rest = tuple(other for other in features.trials if other != trial)
            self._try(self.case._replace(features=structs.replace(features, trials=rest)))

    def _omit_kinds(self) -> None:
        for name in dict.fromkeys(move.name for move in self.case.script if move.origin is None):
            self._try(self.case._replace(script=[move for move in self.case.script if move.name != name]))

    def _omit_moves(self) -> None:
        """Omit ever shorter ranges. The last come first, since no later step depends on them."""
        size = len(self.case.script)
        while size > 1:
            size = (size + 1) // 2
            end = len(self.case.script)
            while end > 0:
                script = self.case.script
                self._try(self.case._replace(script=[*script[: max(0, end - size)], *script[end:]]))
                end = min(end - size, len(self.case.script))

    def _omit_options(self, given: Collection[str]) -> None:
        for name in ALL_DRAWN:
            features = self.case.features
            default = self._library.options.get(name)
            if default is not None and name not in given and features.options.get(name, default) != default:
                self._try(self.case._replace(features=structs.replace(features, options=features.options | {name: default})))
