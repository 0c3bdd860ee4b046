"""Finds the branches on which the observations of a case depend.

Each attempt costs a run. After the first cases, only branches remain that matter in rare states or never, so these are reversed
in groups. A group is halved only if it changes something, as in the pooled testing of samples.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from math import sqrt
from random import Random

from tools.corpus.branches import Branches
from tools.corpus.chance import find_reversed_step
from tools.corpus.experiment import Trial

GROUP_MAX = 12
"""A larger group too often has two guards that stand in for each other. They matter together, but neither does alone."""


class Reversals:
    """Remembers what was attempted in one search."""

    def __init__(self, branches: Branches, random: Random) -> None:
        self._branches = branches
        self._random = random
        self._attempts = Counter[int]()
        self._successes = Counter[int]()
        """A branch is attempted again after a success if that has depended on chance. Mostly, the next one does so, too."""

    def find(self, trial: Trial, hits: Mapping[int, int], futile_runs: int) -> dict[int, int]:
        """Return some branches that matter, each with the first step that it changes.

        `hits` has the branches in question, and how many trials have taken each. It ends after so many groups without any.
        """
        found: dict[int, int] = {}
        for group in self._iter_groups(hits):
            self._attempts.update(group)
            mattering = self._search(trial, group)
            futile_runs -= not mattering or any(self._successes[branch] for branch in mattering)
            self._successes.update(mattering.keys())
            found |= mattering
            if not futile_runs:
                break
        return found

    def _iter_groups(self, hits: Mapping[int, int]) -> Iterator[list[int]]:
        """Yield groups in which about one branch may matter. Rarely taken and rarely attempted branches come first."""

        def rank(branch: int) -> float:
            familiarity = self._attempts[branch] * sqrt(1 + hits[branch])
            return familiarity * 4.0 ** self._successes[branch] * self._random.uniform(1, 2)

        group: list[int] = []
        expected = 0.0
        for branch in sorted(sorted(hits), key=rank):
            group.append(branch)
            expected += 1 / (1 + self._attempts[branch])
            if expected >= 1 or len(group) == GROUP_MAX:
                yield group
                group, expected = [], 0.0
        if group:
            yield group

    def _search(self, trial: Trial, group: Sequence[int]) -> dict[int, int]:
        step = find_reversed_step(trial, self._branches, *group)
        if step is None:
            return {}
        if len(group) == 1:
            return {group[0]: step}
        half, shorter = len(group) // 2, trial.cut(step + 1)
        return self._search(shorter, group[:half]) | self._search(shorter, group[half:])
