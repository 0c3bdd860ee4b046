"""Lays out the table of `kubeproof failover`: a row for each failure, and a column for each kind of outage."""

from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from math import ceil, inf

from msgspec import structs

from kubeproof.conformance.report.diagnosis import Note, Table, make_table
from kubeproof.conformance.report.tables import GAP
from kubeproof.conformance.run.results.details.failover import TWO_LEADERS, FailoverDetails, OutageTimes
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count

SUBJECTS = {
    "api-writes": "API writes",
    "service-writes": "API writes from pods",
    "kube-controller-manager": "controller manager",
    "kube-scheduler": "scheduler",
}
LEADERS = ("kube-controller-manager", "kube-scheduler")
NO_OUTAGE = "none"
NAMED_MAX = 3
CLAUSES_MAX = 2
ROWS_MAX = 10
FAILING_ROWS_MAX = 6
WORKLOAD_COLUMNS_MAX = 4
WIDTH_MAX = 100
TITLED_WIDTH_MAX = WIDTH_MAX - 2
"""A table is indented below its title."""


def list_tables(rows: Sequence[FailoverDetails]) -> Iterator[Table]:
    """Yield the table. Of many failures it has only the worst, and its leaders share a column if it is too wide."""
    if len(rows) <= ROWS_MAX:
        yield from _split_table(tabulate_outages(rows), WIDTH_MAX)
        return
    worst = _select_worst(rows)
    first, *others = _split_table(tabulate_outages(worst), TITLED_WIDTH_MAX)
    if others:
        first, *others = _split_table(tabulate_outages(worst, joins_leaders=True), TITLED_WIDTH_MAX)
    yield structs.replace(first, title=f"the worst of the {len(rows)} failures that were tried")
    yield from others


def list_notes(rows: Sequence[FailoverDetails]) -> Iterator[Note]:
    """Yield the whole table, if `list_tables` shortens it."""
    if len(rows) > ROWS_MAX:
        yield Note("all failures", table=make_table(tabulate_outages(rows)))


def _select_worst(rows: Sequence[FailoverDetails]) -> list[FailoverDetails]:
    """Return the rows that exceed a limit, and the worst of each column. If the former are many, one stands for its equals.

    The lasting faults of processes are many and alike, so they appear only as the worst of a column.
    """
    failing = [row for row in rows if row.excesses and not row.is_implied]
    if len(failing) > FAILING_ROWS_MAX:
        distinct: dict[Hashable, FailoverDetails] = {}
        for row in sorted(failing, key=lambda row: (row.accepted is not None, -_find_maximum([*row.times], row))):
            distinct.setdefault((row.accepted is None, *[times.worst for times in row.times.values()]), row)
        failing = [*distinct.values()][:FAILING_ROWS_MAX]
    longest = [max(rows, key=partial(_find_maximum, names)) for names in _choose_columns(rows).values()]
    if any(map(_find_unusual_overlap, rows)):
        longest.append(max(rows, key=_find_unusual_overlap))
    chosen = {row.failure for row in (*failing, *longest)}
    return [row for row in rows if row.failure in chosen]


def _find_maximum(names: Sequence[str], row: FailoverDetails) -> float:
    bounds = [row.times[name].worst for name in names]
    return max(inf if bound is None else bound for bound in bounds)


def _split_table(table: Sequence[Sequence[str]], width: int) -> Iterator[Table]:
    """Columns that would make a table too wide continue in another, which omits the failures that spare them."""
    names, *columns = zip(*table, strict=True)
    parts = [[names, columns[0]]]
    for column in columns[1:]:
        if sum(max(map(len, cells)) + len(GAP) for cells in parts[-1]) + max(map(len, column)) > width:
            parts.append([names])
        parts[-1].append(column)
    yield make_table(zip(*parts[0], strict=True))
    for part in parts[1:]:
        heads, *body = zip(*part, strict=True)
        yield make_table([heads, *([row for row in body if {*row[1:]} != {NO_OUTAGE}] or body)])


def tabulate_outages(rows: Sequence[FailoverDetails], *, joins_leaders: bool = False) -> list[list[str]]:
    """Return the table with its heads."""
    columns = _choose_columns(rows, joins_leaders=joins_leaders)
    is_simulated = any(times.typical is not None for row in rows for times in row.times.values())
    heads = ["outage, typical/max" if is_simulated else "outage", *columns]
    table = [heads, *[[row.failure, *[format_cell(row, names) for names in columns.values()]] for row in rows]]
    if TWO_LEADERS in rows[0].limits or any(map(_find_unusual_overlap, rows)):
        return [[*cells, last] for cells, last in zip(table, ["two leaders", *map(_format_overlap, rows)], strict=True)]
    return table


def _find_unusual_overlap(row: FailoverDetails) -> float:
    return max((overlap.worst for overlap in row.two_leaders.values() if not overlap.is_usual), default=0.0)


def _format_overlap(row: FailoverDetails) -> str:
    """Return the longest time with two leaders, and whose they are."""
    if not row.two_leaders:
        return "never"
    name, overlap = max(row.two_leaders.items(), key=lambda item: item[1].worst)
    typical = "max " if overlap.typical is None else f"{overlap.typical:.0f}/"
    return f"{typical}{ceil(overlap.worst)} s, {SUBJECTS.get(name, name)}"


def _choose_columns(rows: Sequence[FailoverDetails], *, joins_leaders: bool = False) -> dict[str, list[str]]:
    """Return the keys of `times` under each head. Of many workloads, those that fare alike share a column."""
    others = [name for name in rows[0].times if name in (*SUBJECTS, *rows[0].operators, *rows[0].services, *rows[0].clients)]
    workloads = [name for name in rows[0].times if name not in others]
    groups: dict[object, list[str]] = {}
    for name in workloads:
        groups.setdefault(_find_fate(rows, name) if len(workloads) > WORKLOAD_COLUMNS_MAX else name, []).append(name)
    joined = LEADERS if joins_leaders and len({_find_fate(rows, name) for name in LEADERS}) == 1 else ()
    columns: dict[str, list[str]] = {}
    for name in others:
        columns.setdefault("controllers, scheduler" if name in joined else name_column(rows[0], name), []).append(name)
    return columns | {f"pods of {name_first(names, 1)}": names for names in groups.values()}


def _find_fate(rows: Sequence[FailoverDetails], name: str) -> Hashable:
    """Return what two outages must have in common to share a column."""
    return tuple((row.times[name].worst is None, find_excess(row, name), _may_be_down(row.times[name])) for row in rows)


def name_column(row: FailoverDetails, name: str) -> str:
    """Return the head for a key of `times`: what is lacking during its outage."""
    if name in row.operators:
        return f"leader of {name}"
    if name in row.clients:
        return f"API writes of {name}"
    if name in row.services:
        return f"Service of {row.services[name]}"
    return SUBJECTS.get(name, f"pods of {name}")


def name_first(names: Sequence[str], most: int = NAMED_MAX) -> str:
    """Return the first of some names, which may have commas, and count the others."""
    text = "; ".join(names[:most])
    return f"{text} and {format_count(len(names) - most, 'other')}" if len(names) > most else text


def state_condition(clauses: Sequence[str]) -> str:
    """Return the first of some failures after "if", and count the others."""
    conditions = [f"if {clause}" for clause in clauses[:CLAUSES_MAX]]
    if others := clauses[CLAUSES_MAX:]:
        conditions.append(f"in {format_count(len(others), 'other failure')}")
    return ", or ".join(conditions)


def _may_be_down(times: OutageTimes) -> bool:
    return times.pods is not None and 0 < times.pods.replicas == times.pods.most


def find_excess(row: FailoverDetails, name: str) -> Verdict | None:
    """Return the verdict of an outage that does not keep its limit."""
    return next((excess.verdict for excess in row.excesses if name in excess.measures), None)


def format_cell(row: FailoverDetails, names: Sequence[str]) -> str:
    """Return the longest time of some outages, the pods that are missing, and whether that is too long."""
    name = max(names, key=lambda name: row.times[name].worst or 0)
    times = row.times[name]
    verdict = find_excess(row, name)
    limit = min((row.limits.get(excess.property, inf) for excess in row.excesses if name in excess.measures), default=inf)
    # If a limit is undecided although the bound keeps it, then that bound is in doubt.
    has_bound = not times.doubt and (verdict is not Verdict.UNKNOWN or (times.worst or 0) > limit)
    parts = [_format_times(times, limit, has_bound=has_bound)]
    if times.share:
        parts.append(f"{times.share:.0%} fail")
    if times.pods and times.pods.most:
        parts.append(f"{'' if times.pods.certain else 'up to '}{times.pods.most} of {times.pods.replicas}")
    if verdict and all(excess.is_accepted for excess in row.excesses if name in excess.measures):
        parts.append("accepted")
    elif any(excess.hazard for excess in row.excesses if name in excess.measures):
        parts.append("hazard")
    elif verdict is Verdict.VIOLATED and times.worst is not None:
        parts.append("over limit")
    elif verdict is Verdict.UNKNOWN and times.worst is None:
        parts[0] = "maybe permanent"
    elif verdict is Verdict.UNKNOWN and has_bound:
        parts.append("maybe over limit")
    return ", ".join(parts)


def _format_times(times: OutageTimes, limit: float, *, has_bound: bool) -> str:
    if times.worst is None:
        return "permanent"
    if not has_bound:
        return "unknown" if times.typical is None else f"{times.typical:.0f} s/unknown"
    if not times.worst:
        return NO_OUTAGE
    if times.typical is None:
        return f"max {ceil(times.worst)} s"
    # Rounding must not move a time to the other side of its limit.
    digits = 0 if (times.typical > limit) == (round(times.typical) > limit) else 1
    return f"{times.typical:.{digits}f}/{ceil(times.worst)} s"
