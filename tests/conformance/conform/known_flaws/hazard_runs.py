"""Checks a recorded test of a plan that ships, with the plan's invariants and hazards."""

from functools import cache

from kubeproof.conformance.conform.campaign import select_hazards
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.invariants import check_invariants
from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.conform.scripts import make_script_plan
from kubeproof.conformance.conform.tester import list_findings
from kubeproof.conformance.operators.plan import read_plan


@cache
def load_plan(name):
    """Return a plan that ships, with its hazards."""
    for component in COMPONENTS.values():
        path = component.find_plans().get(name)
        if plan := read_plan(str(path)) if path else make_script_plan(name, component):
            return plan, select_hazards(plan, component)
    raise LookupError(name)


def replay(name, recording):
    """Return a function that applies excuses to the findings of a recorded test of a plan."""
    plan, _ = load_plan(name)
    operator, setup, record = recording.replay()
    operator = operator._replace(script=plan.script)
    converged = {event.step for event in recording.events if getattr(event, "method", "") == "check_converged"}
    states = [None] * (len(recording.rests) + 1)
    for step in converged:
        states[step] = {write.key: write.new for write in record.writes if write.step <= step}
    findings = [*check_invariants(plan.invariants, setup, record._replace(states=states)), *list_findings(record)]
    return lambda excuses: excuse_findings(findings, excuses, operator, setup, record)
