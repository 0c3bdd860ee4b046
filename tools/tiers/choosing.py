"""Decides from measurements which test functions are in the table."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path

from tools.tiers.measuring import Measurement
from tools.tiers.sharing import Name, find_shared_work, read_definitions

CASE_S = 0.1
FUNCTION_S = 2.0
"""A function is cheap if it takes at most `CASE_S` for an average case, and this for all."""
TOLERANCE = 5
"""A function leaves the default tier only at this multiple of the limits, so that it does not change with each machine."""


def update_table(root: Path, table: Mapping[str, float], measurements: Iterable[Measurement]) -> dict[str, float]:
    """Return the table after a run. A function that was not measured keeps its tier, and one that is deleted loses its row."""
    measured = group_by_function(measurements)
    updated = {}
    is_paid_in_long: dict[tuple[str, bool, Name], bool] = {}
    for path in sorted({function.partition("::")[0] for function in [*table, *measured]}):
        for name in read_definitions(root / path):
            function = f"{path}::{name}"
            if function not in measured:
                if function in table:
                    updated[function] = table[function]
                continue
            cases = measured[function]
            was_long = function in table or all("long" in case.markers for case in cases)
            # In each file and tier, the first test that needs some shared work pays for it.
            shared = [(path, was_long, work) for work in find_shared_work(root, Name(path, name))]
            is_long = _is_costly(cases, was_long=was_long) or any(map(is_paid_in_long.get, shared))
            if _is_exempt(cases):
                is_long = False
            for work in shared:
                is_paid_in_long.setdefault(work, is_long)
            if is_long:
                updated[function] = sum(case.seconds for case in cases)
    return updated


def group_by_function(measurements: Iterable[Measurement]) -> dict[str, Collection[Measurement]]:
    """Return the cases of each function. Of several measurements of a case, the least disturbed one counts."""
    functions: dict[str, dict[str, Measurement]] = defaultdict(dict)
    for measurement in sorted(measurements, key=lambda measurement: measurement.seconds):
        functions[measurement.function].setdefault(measurement.case, measurement)
    return {function: cases.values() for function, cases in functions.items()}


def _is_costly(cases: Collection[Measurement], *, was_long: bool) -> bool:
    limit = min(CASE_S * len(cases), FUNCTION_S)
    if not was_long:
        limit *= TOLERANCE
    return sum(case.seconds for case in cases) > limit


def _is_exempt(cases: Collection[Measurement]) -> bool:
    """Whether a function is `essential`, or divides its cases between the tiers itself."""
    marked_long = sum("long" in case.markers for case in cases)
    return any("essential" in case.markers for case in cases) or 0 < marked_long < len(cases)
