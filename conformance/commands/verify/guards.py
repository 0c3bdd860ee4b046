"""Counts the guards that the refinements of `kubeproof verify --shipped` reach (conformance/refinement/guards.py).

Looking for each guard in each exploration would add half to their time. So quick.tsv says which exploration looks for which
guards. That only directs the work: a guard counts if this run has found it, and is listed as unreached otherwise.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from kubeproof.conformance.refinement.guards import list_exempt_guards, list_guards
from kubeproof.conformance.report.diagnosis import Note
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.verdict import Result
from kubeproof.models.catalogue import load

MEASURED = (
    *("election", "coordinated_election", "control_plane"),
    *("scheduling", "filters", "conditional_binding"),
    *("replica_set", "surge", "rolling_update", "availability", "stateful_set", "job"),
    *("disruption", "volume_binding", "ownership", "endpoints", "accounts"),
    *("nodes", "taint_eviction", "cloud", "load_balancers", "routes"),
)
"""The specifications of the elector, the scheduler and the controllers, including those of nodes and of the cloud."""


def list_measured_guards() -> list[str]:
    """Return the guards of these specifications, as "specification.action.guard"."""
    return [f"{name}.{guard}" for name in MEASURED for guard in list_guards(load(name))]


def collect_reached_guards(results: Sequence[Result]) -> set[str]:
    """Return the guards that the results which hold have reached."""
    reached = set[str]()
    for result in filter(None, results):
        if isinstance(result.details, ExplorationDetails):
            for name, counts in (result.details.refines or {}).items():
                reached.update(f"{name}.{guard}" for guard in counts.reached_guards or ())
    return reached


def state_reached_guards(results: Sequence[Result]) -> Iterator[str]:
    """Yield how many guards were reached, if any were."""
    if reached := collect_reached_guards(results):
        share = f"{len(reached)} of {len(list_measured_guards())} guards"
        yield f"refinements test {share} of the elector, the scheduler and the controllers"


def note_unreached_guards(results: Sequence[Result]) -> Iterator[Note]:
    """Yield the guards that never alone stop a step in these results, and then the uncounted ones, unless none was reached."""
    if reached := collect_reached_guards(results):
        yield Note("untested guards", (*_describe_unreached(reached), *_describe_uncounted()))


def _describe_unreached(reached: Collection[str]) -> Iterator[str]:
    for name in MEASURED:
        specification = load(name)
        for guard in list_guards(specification):
            if (full_name := f"{name}.{guard}") not in reached:
                hypothesis = specification.find_hypothesis(guard)
                yield f"{full_name} (the hypothesis {hypothesis.name})" if hypothesis else full_name


def _describe_uncounted() -> Iterator[str]:
    for name in MEASURED:
        for guard, reason in list_exempt_guards(load(name)).items():
            yield f"{name}.{guard} (not counted: {reason})"
