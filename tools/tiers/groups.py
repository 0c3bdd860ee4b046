"""Divides the tests into the groups that pytest-xdist hands to its workers, so that these finish at about the same time."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence

from tools.tiers.seconds import name_function
from tools.tiers.table import Row

USUAL_CASE_S = 0.01
"""The time of a case without a row."""
GROUPS_PER_WORKER = 8
"""A file is divided if it takes longer than such a part of a worker's share."""


def estimate_cases(case_ids: Sequence[str], table: Mapping[str, Row]) -> list[float]:
    """Return the seconds by the clock that each case is expected to take."""
    functions = [*map(name_function, case_ids)]
    counts = Counter(functions)
    return [table[function].clock / counts[function] if function in table else USUAL_CASE_S for function in functions]


def divide_files(case_ids: Sequence[str], seconds: Sequence[float], workers: int) -> list[str]:
    """Return the group of each case. The cases of a file share fixtures and searches, so only a large one has several groups."""
    group_s = sum(seconds) / (workers * GROUPS_PER_WORKER) or 1
    spent = defaultdict[str, float](float)
    groups = []
    for case_id, case_s in zip(case_ids, seconds, strict=True):
        file = case_id.partition("::")[0]
        groups.append(f"{file}-{spent[file] // group_s:.0f}")
        spent[file] += case_s
    return groups
