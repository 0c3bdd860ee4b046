"""Formats what `kubeproof explore failover` has made of a user's files: its searches, their sizes, and what they lack."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.report.lines import keep_first, keep_whole
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.exploration import ExplorationDetails, WorkloadSearch
from kubeproof.conformance.run.verdict import Verdict

NOTES_MAX = 3
FEWER_REPLICAS = "the search has fewer replicas than your manifests, and misses what needs more; --set replicas=N changes that"


def format_searches(details: ExplorationDetails) -> list[str]:
    """Return a table with a row for each search, and the notes on it. A scenario without files has none."""
    if not details.control_plane:
        return []
    return [f"control plane: {details.control_plane}", *tabulate(list_rows(details), heads=1), *format_notes(details)]


def list_rows(details: ExplorationDetails) -> list[tuple[str, ...]]:
    """Return the heads of the table and a row for each search, or nothing if there are no files."""
    if not (details.control_plane and details.searches):
        return []
    return [("workload", "during", "replicas used", "nodes used", "result"), *map(_format_row, details.searches)]


def format_notes(details: ExplorationDetails) -> list[str]:
    """Return the further replays, and how the searches differ from the files."""
    if not details.control_plane:
        return []
    lines = []
    if searches := details.searches:
        others = [search for search in searches if search.replay and search.replay != details.replay]
        lines += [keep_whole(f"replay for {search.workload}: {search.replay}") for search in others]
        if any(search.replicas < (search.real_replicas or 0) for search in searches):
            lines.append(FEWER_REPLICAS)
    lines += keep_first([f"simplified: {text}" for text in details.reductions or ()], NOTES_MAX, "more simplification")
    lines += keep_first([f"not modelled: {text}" for text in details.not_modelled or ()], NOTES_MAX, "more omission")
    return lines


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
