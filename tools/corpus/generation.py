"""Generates the cases of a family: it searches, chooses and reduces."""

from collections.abc import Iterable, Iterator, Sequence
from math import ceil
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.corpus.case import Case
from tools.corpus.branches import Branches
from tools.corpus.goals import OUTCOME, REVERSAL, WEIGHTS, Goal, weigh
from tools.corpus.material import MATERIALS
from tools.corpus.search import Search
from tools.corpus.selection import choose, reduce_all, reduce_crash, try_case

CANDIDATES_PER_CASE = 20
EXTENSION_SHARE = 0.25
"""An extension has at most this share of the cases of its family, by default."""


class Generated(NamedTuple):
    """The chosen cases with their goals, and a reduced case for each crash of the reference."""

    cases: list[Case]
    goals: set[Goal]
    crashes: dict[str, Case]


class Budget(NamedTuple):
    """How many candidates are tried, and how many cases are chosen at most. By default, the size of the family decides."""

    candidates: int | None = None
    cases: int | None = None


def generate(
    family: str, seed: int, branches: Branches, budget: Budget, inherited: Sequence[Case] = (), *, extends: bool = False
) -> Generated:
    """Return the best cases of a search that starts from the inherited ones.

    If it `extends` those, they stay as they are. It then returns only cases that add to them, but the goals of both.
    """
    search = Search(family, seed, branches)
    search.run(budget.candidates or CANDIDATES_PER_CASE * MATERIALS[family].cases, inherited)
    staying = search.inherited if extends else []
    count = budget.cases or ceil(MATERIALS[family].cases * (EXTENSION_SHARE if extends else 1))
    trials = reduce_all(choose(search.kept, count, staying), branches, staying)
    crashes = {text: reduce_crash(case, text, branches) for text, case in search.crashes.items()}
    return Generated([trial.case for trial in trials], {goal for trial in (*staying, *trials) for goal in trial.goals}, crashes)


def weigh_cases(cases: Iterable[Case], branches: Branches) -> int:
    """Return how much the goals of some cases count together. Reversals are left out, since each would cost a run."""
    trials = [try_case(case, branches) for case in cases]
    return weigh({goal for trial in trials if trial for goal in trial.goals})


def describe_coverage(family: str, goals: set[Goal], branches: Branches) -> Iterator[str]:
    """Yield what some goals cover of the family's own files, and how many there are of the other sorts."""
    own = [branch for branch, name in enumerate(branches.names) if MATERIALS[family].has_file(name.partition(":")[0])]
    for sort in WEIGHTS:
        if sort in (OUTCOME, REVERSAL):
            count = sum((sort, branch) in goals for branch in own)
            yield f"{sort}s: {count} of {len(own)} ({count / len(own):.0%})"
        else:
            yield f"{sort}s: {sum(goal[0] == sort for goal in goals)}"
