"""Counts the guards that the refinements of `kubeproof verify --shipped` reach (conformance/refinement/guards.py).

Looking for each guard in each exploration would add half to their time. So guards.tsv, which `python -m tools.guards`
writes, says which scenario looks for which guards. That only directs the work: a guard counts if this run has found it, and is
listed as unreached otherwise.
"""

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.commands.verify.changes import has_expected_outcome
from kubeproof.conformance.commands.verify.parts import Part
from kubeproof.conformance.refinement.guards import list_exempt_guards, list_guards
from kubeproof.conformance.report.diagnosis import Note
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.models.catalogue import load

MEASURED = (
    *("election", "coordinated_election", "control_plane"),
    *("scheduling", "filters", "conditional_binding"),
    *("replica_set", "surge", "rolling_update", "availability", "stateful_set", "daemon_set", "job"),
    *("disruption", "volume_binding", "claim_protection", "ownership", "endpoints", "accounts"),
    *("nodes", "taint_eviction", "cloud", "load_balancers", "routes"),
)
"""The specifications of the elector, the scheduler and the controllers, including those of nodes and of the cloud."""
SOUGHT = Path(__file__).with_name("guards.tsv")


def read_sought_guards() -> dict[str, list[str]]:
    """Return the guards to look for in each scenario."""
    rows = [row.split("\t") for row in SOUGHT.read_text().splitlines()[1:]]
    return {scenario: sought.split() for scenario, sought in rows}


def list_measured_guards() -> list[str]:
    """Return the guards of these specifications, as "specification.action.guard"."""
    return [f"{name}.{guard}" for name in MEASURED for guard in list_guards(load(name))]


def collect_reached_guards(results: Sequence[Result]) -> set[str]:
    """Return the guards that the results without a violation have reached."""
    reached = set[str]()
    for result in filter(has_expected_outcome, results):
        if isinstance(result.details, ExplorationDetails):
            for name, counts in (result.details.refines or {}).items():
                reached.update(f"{name}.{guard}" for guard in counts.reached_guards or ())
    return reached


def note_unreached_guards(results: Sequence[Result], parts: Sequence[Part]) -> Iterator[Note]:
    """Yield the guards of some parts that never alone stop a step, and then the uncounted ones, unless none was reached."""
    names = [name for part in parts for name in part.specifications if name in MEASURED]
    if reached := {guard for guard in collect_reached_guards(results) if guard.partition(".")[0] in names}:
        unreached = [*_describe_unreached(names, reached)]
        share = f"{len(reached)} of {len(reached) + len(unreached)} guards"
        count = f"this run has seen {share} stop a step on their own; the others are:"
        yield Note("untested guards", (count, *unreached, *_describe_uncounted(names)))


def _describe_unreached(names: Sequence[str], reached: Collection[str]) -> Iterator[str]:
    for name in names:
        specification = load(name)
        for guard in list_guards(specification):
            if (full_name := f"{name}.{guard}") not in reached:
                hypothesis = specification.find_hypothesis(guard)
                yield f"{full_name} (the hypothesis {hypothesis.name})" if hypothesis else full_name


def _describe_uncounted(names: Sequence[str]) -> Iterator[str]:
    for name in names:
        for guard, reason in list_exempt_guards(load(name)).items():
            yield f"{name}.{guard} (not counted: {reason})"
