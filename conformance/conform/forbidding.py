"""The demands of `--forbid` for a controller manager or a scheduler. A hazard is tested only under the faults that provoke it."""

from collections.abc import Collection, Iterable, Sequence

from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT, collect_conditions
from kubeproof.conformance.run.results.demands import Demand, DemandKind


def demand_hazard(name: str, conditions: Collection[str] = ()) -> Demand:
    """Return the demand that some test checks a hazard's property under one of its conditions."""
    fix = "run a plan that checks this property"
    if kinds := [kind for kind, brought in CONDITIONS_BY_FAULT.items() if not {*brought}.isdisjoint(conditions)]:
        fix += f", with a fault such as {kinds[0]}"
    problem = f"the hazard {name} is forbidden, but no test that has run could provoke it"
    return Demand(DemandKind.HAZARD, name, problem, f"{fix}, or do not forbid it")


def can_provoke(conditions: Iterable[str], faults: Sequence[Fault], *, has_races: bool) -> bool:
    """Whether a test brings about one of some conditions. A plan `has_races` if it takes a step without waiting for the last."""
    races = [Fault("next-step", 0)] if has_races else []
    return not collect_conditions([*faults, *races]).isdisjoint(conditions)
