"""Compares the seconds of a run with tests/long.tsv. It only reports, since no test may fail for its time."""

from collections.abc import Iterator, Mapping, Sequence
from statistics import median

from tools.tiers.seconds import Case, Tier, group_by_function
from tools.tiers.table import Row, add_up, is_costly

QUICK_BUDGET_S = 250
"""The processor time for all cases of `make test`, on the machine on which the table was measured."""
SLOWER = 2.5
NOTICEABLE_S = 3.0
"""A function is reported if it takes `SLOWER` times as long as its row says, and at least this much longer."""
NAMED_MAX = 20


def review_run(cases: Sequence[Case], table: Mapping[str, Row]) -> Iterator[str]:
    """Yield the lines that say what a run has cost, and what has become slower."""
    functions = group_by_function(cases)
    seconds = {function: add_up(its_cases).seconds for function, its_cases in functions.items()}
    ratios = [seconds[function] / table[function].seconds for function in seconds if _get_seconds(table, function) >= 1]
    slowness = median(ratios or [1]) or 1
    for tier in Tier:
        if its_cases := [case for case in cases if case.tier is tier]:
            row = add_up(its_cases)
            yield f"{tier}: {len(its_cases):,} cases, {row.seconds:,.0f} s of processor time, {row.clock:,.0f} s by the clock"
    yield f"A test takes {slowness:.2f} times as long here as tests/long.tsv says. The following times are corrected for that."
    quick_s = add_up([case for case in cases if case.tier is not Tier.LONG]).seconds / slowness
    comparison = "exceeds" if quick_s > QUICK_BUDGET_S else "is within"
    yield f"The tier of `make test` takes {quick_s:,.0f} s, which {comparison} its budget of {QUICK_BUDGET_S} s."
    if unlisted := [function for function in functions if function not in table and is_costly(functions[function])]:
        yield f"Costly functions without a row: {len(unlisted):,}. `make tiers` adds their rows."
    yield from _name_slower({function: spent / slowness for function, spent in seconds.items()}, table)


def is_much_slower(seconds: float, expected: float) -> bool:
    """Return whether a time is worth reporting."""
    return seconds > max(SLOWER * expected, expected + NOTICEABLE_S)


def _name_slower(seconds: Mapping[str, float], table: Mapping[str, Row]) -> Iterator[str]:
    slower = [function for function in seconds if is_much_slower(seconds[function], _get_seconds(table, function))]
    slower.sort(key=seconds.__getitem__, reverse=True)
    for function in slower[:NAMED_MAX]:
        row = f"its row has {table[function].seconds:.1f} s" if function in table else "it has no row"
        yield f"Much slower: {function} takes {seconds[function]:.1f} s, and {row}."
    if len(slower) > NAMED_MAX:
        yield f"Further functions that have become much slower: {len(slower) - NAMED_MAX:,}."


def _get_seconds(table: Mapping[str, Row], function: str) -> float:
    return table[function].seconds if function in table else 0.0
