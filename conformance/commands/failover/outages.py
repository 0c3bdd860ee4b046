"""Lays out the table of `kubeproof failover`: a row for each failure, and a column for each kind of outage."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import ceil, inf

from kubeproof.conformance.report.diagnosis import Table, make_table
from kubeproof.conformance.report.tables import GAP
from kubeproof.conformance.run.details.failover import FailoverDetails, OutageTimes
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count

SUBJECTS = {
    "api-writes": "API writes",
    "service-writes": "API writes from pods",
    "kube-controller-manager": "controller manager",
    "kube-scheduler": "scheduler",
}
NO_OUTAGE = "none"
NAMED_MAX = 3
WORKLOAD_COLUMNS_MAX = 4
WIDTH_MAX = 100


def list_tables(rows: Sequence[FailoverDetails]) -> Iterator[Table]:
    """Yield the table. Columns that would make it too wide continue in another, which omits the failures that spare them."""
    names, *columns = zip(*tabulate_outages(rows), strict=True)
    parts = [[names, columns[0]]]
    for column in columns[1:]:
        if sum(max(map(len, cells)) + len(GAP) for cells in parts[-1]) + max(map(len, column)) > WIDTH_MAX:
            parts.append([names])
        parts[-1].append(column)
    yield make_table(zip(*parts[0], strict=True))
    for part in parts[1:]:
        heads, *body = zip(*part, strict=True)
        yield make_table([heads, *([row for row in body if {*row[1:]} != {NO_OUTAGE}] or body)])


def tabulate_outages(rows: Sequence[FailoverDetails]) -> list[list[str]]:
    """Return the table with its heads."""
    columns = _choose_columns(rows)
    is_simulated = any(times.typical is not None for row in rows for times in row.times.values())
    heads = ["outage, typical/max" if is_simulated else "outage", *columns]
    return [heads, *[[row.failure, *[format_cell(row, names) for names in columns.values()]] for row in rows]]


def _choose_columns(rows: Sequence[FailoverDetails]) -> dict[str, list[str]]:
    """Return the keys of `times` under each head. Of many workloads, those that fare alike share a column."""
    others = [name for name in rows[0].times if name in SUBJECTS or name in rows[0].operators]
    workloads = [name for name in rows[0].times if name not in others]
    groups: dict[object, list[str]] = {}
    for name in workloads:
        fate = tuple((row.times[name].worst is None, find_excess(row, name), _may_be_down(row.times[name])) for row in rows)
        groups.setdefault(fate if len(workloads) > WORKLOAD_COLUMNS_MAX else name, []).append(name)
    columns = {name_column(rows[0], name): [name] for name in others}
    return columns | {f"pods of {name_first(names, 1)}": names for names in groups.values()}


def name_column(row: FailoverDetails, name: str) -> str:
    """Return the head for a key of `times`: what is lacking during its outage."""
    if name in row.operators:
        return f"leader of {name}"
    return SUBJECTS.get(name, f"pods of {name}")


def name_first(names: Sequence[str], most: int = NAMED_MAX) -> str:
    """Return the first of some names, which may have commas, and count the others."""
    text = "; ".join(names[:most])
    return f"{text} and {format_count(len(names) - most, 'other')}" if len(names) > most else text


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
    parts = [_format_times(times, has_bound=has_bound)]
    if times.pods and times.pods.most:
        parts.append(f"{'' if times.pods.certain else 'up to '}{times.pods.most} of {times.pods.replicas}")
    if verdict and row.accepted is not None:
        parts.append("accepted")
    elif verdict is Verdict.VIOLATED and times.worst is not None:
        parts.append("over limit")
    elif verdict is Verdict.UNKNOWN and times.worst is None:
        parts[0] = "maybe permanent"
    elif verdict is Verdict.UNKNOWN and has_bound:
        parts.append("maybe over limit")
    return ", ".join(parts)


def _format_times(times: OutageTimes, *, has_bound: bool) -> str:
    if times.worst is None:
        return "permanent"
    if not has_bound:
        return "unknown" if times.typical is None else f"{times.typical:.0f} s/unknown"
    if not times.worst:
        return NO_OUTAGE
    if times.typical is None:
        return f"max {ceil(times.worst)} s"
    return f"{times.typical:.0f}/{ceil(times.worst)} s"
