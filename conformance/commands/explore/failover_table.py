"""Lays out the results of `kubeproof explore failover --all` as a table of hazards, with the workloads and faults of each.

Each pair of a workload and a fault is one exploration, which lists the hazards that it has reached: harmful situations that
Kubernetes allows, such as more pods than replicas. Workloads that have a hazard under the same faults share a row.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from kubeproof.conformance.commands.explore.hazards import list_reachable_hazards
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import NONE

Cells = Mapping[tuple[str, str], Result]
"""The results by their workloads and faults."""


def make_rows(cells: Cells) -> list[Sequence[str]]:
    """Return each hazard with its workloads, and with the faults that cause it."""
    causes = defaultdict[tuple[str, str], list[str]](list)
    for (workload, fault), result in cells.items():
        for hazard in _list_ids(result):
            causes[hazard, workload].append(join_with_and(name_faults(fault).split(",")))
    return _merge_workloads({key: ["no fault is needed"] if NONE in faults else faults for key, faults in causes.items()})


def make_pair_rows(cells: Cells) -> list[Sequence[str]]:
    """Return each hazard that needs a pair of faults, with its workloads and these pairs. A pair is two kinds with a comma.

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
                first, second = map(name_faults, kinds)
                needed[hazard, workload].append(f"{first} twice" if first == second else f"{first} and {second}")
    return _merge_workloads(needed)


def _merge_workloads(causes: Mapping[tuple[str, str], Sequence[str]]) -> list[Sequence[str]]:
    workloads = defaultdict[tuple[str, str], list[str]](list)
    for (hazard, workload), faults in causes.items():
        workloads[hazard, ", ".join(faults)].append(workload)
    return [(id_, ", ".join(own), faults) for id_ in HAZARDS for (hazard, faults), own in workloads.items() if hazard == id_]


def _list_ids(result: Result) -> list[str]:
    return [hazard.id for hazard in list_reachable_hazards(result)]
