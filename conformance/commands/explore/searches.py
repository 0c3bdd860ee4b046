"""Formats what `kubeproof explore failover` has made of a user's files: its searches, their sizes, and what they lack."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.report.diagnosis import Note, make_table
from kubeproof.conformance.run.details.exploration import ExplorationDetails, WorkloadSearch
from kubeproof.conformance.run.verdict import Verdict

NOTES_MAX = 3
FEWER_REPLICAS = "the search has fewer replicas than your manifests, and misses what needs more; --set replicas=N changes that"


def state_scope(details: ExplorationDetails) -> Iterator[str]:
    """Yield which workloads were searched, and the most important ways in which the searches differ from the files."""
    by_workload: dict[str, list[str]] = {}
    for search in details.searches or ():
        by_workload.setdefault(search.workload, []).append(_name_activity(search))
    searched = [f"{workload}: {', '.join(activities)}" for workload, activities in by_workload.items()]
    yield from _keep_first(searched, "workload")
    yield from _keep_first([f"not modelled: {text}" for text in details.not_modelled or ()], "omission")


def _name_activity(search: WorkloadSearch) -> str:
    return f"{search.activity or 'a built-in example'} (replicas: {_format_size(search.replicas, search.real_replicas)})"


def _keep_first(lines: list[str], noun: str) -> list[str]:
    if len(lines) <= NOTES_MAX:
        return lines
    return [*lines[: NOTES_MAX - 1], f"and {len(lines) - NOTES_MAX + 1:,} more {noun}s"]


def note_searches(details: ExplorationDetails) -> Iterator[Note]:
    """Yield a table with a row for each search, and all that they lack. A scenario without files has none."""
    if not details.control_plane:
        return
    searches = details.searches or ()
    lines = [f"control plane: {details.control_plane}"]
    if any(search.replicas < (search.real_replicas or 0) for search in searches):
        lines.append(FEWER_REPLICAS)
    lines += [f"simplified: {text}" for text in details.reductions or ()]
    lines += [f"not modelled: {text}" for text in details.not_modelled or ()]
    table = make_table([("workload", "during", "replicas used", "nodes used", "result"), *map(_format_row, searches)])
    yield Note("searches", tuple(lines), table if searches else None)


def _format_row(search: WorkloadSearch) -> tuple[str, ...]:
    sizes = _format_size(search.replicas, search.real_replicas), _format_size(search.nodes, search.real_nodes)
    return search.workload, search.activity or "a built-in example", *sizes, "; ".join(_list_outcomes(search))


def _format_size(size: int, real: int | None) -> str:
    if real is None or real == size:
        return str(size)
    return f"{size} of {real}" if size < real else f"{size}, not {real}"


def _list_outcomes(search: WorkloadSearch) -> Iterator[str]:
    if search.property:
        from kubeproof.conformance.failover.search.result import ALL_HAZARDS

        yield f"forbidden hazard: {search.property}" if search.property in ALL_HAZARDS else f"violates {search.property}"
    elif search.verdict is not Verdict.HOLDS:
        yield search.verdict.value
    elif not search.hazards:
        yield "nothing found in this search"
    if search.hazards:
        yield f"hazards: {', '.join(search.hazards)}"
