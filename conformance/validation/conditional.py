"""Checks logs against a system as it is released, so that a step may break an unmet hypothesis.

A property that assumes the hypothesis says nothing from that step on.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.events import Log
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models import catalogue
from kubeproof.models.environment.processes import is_on_environment
from kubeproof.models.logic.formulas import FALSE
from kubeproof.models.logic.specification import Kind, Property, Specification


def relax_for_traces(spec: Specification) -> Specification:
    """Return what a recorded or simulated run obeys. It may break each unmet hypothesis that lists no `guards`.

    Of the shipped specifications, only those on the shared environment allow that. The others are protocols, such as an
    election, whose implementers want to know of each broken guard.
    """
    if spec.name in catalogue.NAMES and spec.release and not is_on_environment(spec):
        return spec
    return spec.relax(each for each in spec.mechanisms if each.unmet and not each.guards)


def check_as_released(spec: Specification, logs: Sequence[Log], limits: Limits, properties: Sequence[Property]) -> CheckedTrace:
    """Like `check_logs`, for logs that a user has written."""
    proven = _name_proven_steps(spec)
    if not spec.mechanisms:
        return check_logs(spec, logs, limits, properties, suggests_header=True, proven=proven)
    logs = [[*log] for log in logs]
    released = relax_for_traces(spec)
    judged = {claim.name: claim for claim in properties}
    excused: dict[str, str] = {}
    while True:
        checked = check_logs(released, logs, limits, [*judged.values()], suggests_header=True, proven=proven)
        claim = judged.pop(_name_violated(checked), None)
        if claim is None or not (assumed := [each.name for each in spec.list_hypotheses(claim) if each in spec.mechanisms]):
            break
        with suppress(InvalidInput):  # The logs were valid before, so they break the axiom of a hypothesis.
            strict = check_logs(_enforce_hypotheses(spec, claim), logs, limits, [claim])
            if not strict.account.findings and strict.account.gaps:
                return strict
            if _name_violated(strict) != FOLLOWS:
                break
        excused[claim.name] = f"the trace violates it, but is outside of what it assumes: {', '.join(assumed)}"
    checked.account.outside.update(excused)
    return checked._replace(remarks=[*checked.remarks, *(f"{name}: {reason}" for name, reason in excused.items())])


def _name_proven_steps(spec: Specification) -> set[str]:
    """Return the properties of steps that are proven for each run of a shipped specification, whichever hypotheses it breaks.

    Unlike an invariant, such a property can cost time for all objects at each step.
    """
    if spec.name not in catalogue.NAMES or spec is not catalogue.load(spec.name):
        return set()
    breakable = {each for each in spec.mechanisms if each.unmet}.union(*[action.violates for action in spec.actions.values()])
    of_steps = [claim for claim in spec.properties.values() if claim.kind is Kind.STEP]
    return {claim.name for claim in of_steps if breakable.isdisjoint(spec.list_hypotheses(claim))}


def _name_violated(checked: CheckedTrace) -> str:
    return next((finding.property for finding in checked.account.findings), "")


def _enforce_hypotheses(spec: Specification, claim: Property) -> Specification:
    """Return the variant of a claim. An excluded fault is never enabled, since a log may still name it."""
    variant = spec.select_for(claim)
    excluded = {name: action.copy() for name, action in spec.actions.items() if name not in variant.actions}
    for action in excluded.values():
        action.guards = {"excluded": FALSE}
    return replace(variant, actions=variant.actions | excluded)
