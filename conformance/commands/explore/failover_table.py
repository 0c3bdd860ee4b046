"""Lays out the results of `kubeproof explore failover --all` as a table of workloads by faults.

Each cell is one exploration, and lists the hazards that it has reached: harmful situations that Kubernetes allows, such as more
pods than replicas. So that the table fits a terminal, a letter stands for each hazard, and a legend explains the letters.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from string import ascii_uppercase

from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.run.verdict import Result, Verdict

NO_HAZARD = "-"
Cells = Mapping[tuple[str, str], Result]
"""The results by their workloads and faults."""


def assign_letters(hazards: Iterable[str]) -> dict[str, str]:
    """Return the letter of each hazard."""
    return {hazard: ascii_uppercase[position] for position, hazard in enumerate(hazards)}


def make_rows(cells: Cells, letters: Mapping[str, str]) -> list[Sequence[str]]:
    """Return the heads of the columns, and a row for each workload."""
    workloads = dict.fromkeys(workload for workload, _ in cells)
    faults = dict.fromkeys(fault for _, fault in cells)
    rows = [(workload, *[_make_cell(cells[workload, fault], letters) for fault in faults]) for workload in workloads]
    return [("workload", *faults), *rows]


def make_pair_rows(cells: Cells, letters: Mapping[str, str]) -> list[Sequence[str]]:
    """Return each workload and hazard that needs a pair of faults, with these pairs. A pair is two kinds with a comma.

    A pair is omitted if one of its kinds has the hazard alone, or by happening twice, or if it is not known whether it has.
    """

    def may_have(workload: str, fault: str, hazard: str) -> bool:
        result = cells.get((workload, fault))
        return result is not None and (result.verdict is not Verdict.HOLDS or hazard in _list_ids(result))

    needed = defaultdict[tuple[str, str], list[str]](list)
    for (workload, fault), result in cells.items():
        kinds = fault.split(",")
        parts = {*kinds, *[f"{kind},{kind}" for kind in kinds]} - {fault}
        for hazard in _list_ids(result):
            if len(kinds) == 2 and not any(may_have(workload, part, hazard) for part in parts):
                needed[workload, hazard].append(fault)
    return [(workload, f"{letters[hazard]} {hazard}", " ".join(pairs)) for (workload, hazard), pairs in needed.items()]


def make_legend(results: Iterable[Result], letters: Mapping[str, str]) -> list[Sequence[str]]:
    """Return the letter, the id and the sentence of each hazard that is reachable."""
    sentences = {hazard.id: hazard.sentence for result in results for hazard in list_reachable_hazards(result)}
    return [(letter, id_, sentences[id_]) for id_, letter in letters.items() if id_ in sentences]


def _make_cell(result: Result, letters: Mapping[str, str]) -> str:
    """Only a complete search has all hazards, so any other cell shows its verdict."""
    if result.verdict is not Verdict.HOLDS:
        return result.verdict.value
    return "".join(sorted(letters[hazard] for hazard in _list_ids(result))) or NO_HAZARD


def _list_ids(result: Result) -> list[str]:
    return [hazard.id for hazard in list_reachable_hazards(result)]
