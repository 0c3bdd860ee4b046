"""Checks that a formula means its sentence, with a run that breaks the sentence in plain words (`Specification.never`).

The script is written from the sentence, and is checked twice:

- The specification has no such run. The property's formula plays no part in this, so a guard that is too weak is found.
- The mutant has such a run, and it violates the formula. So the script is not impossible by a typo, and a formula that says less
  than its sentence is found.

The mutant's run is then replayed in the specification, up to the step that it refuses.
"""

from __future__ import annotations

from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.specification import Specification


def explain_refusal(spec: Specification, run: Run) -> str:
    """Say where the specification parts from a run of one of its mutants. All earlier steps are possible."""
    for axiom in spec.axioms.values():
        if not evaluate(axiom.formula, run.initial):
            return f"{spec.name} excludes this run by the axiom {axiom.name}"
    state = run.initial
    for number, step in enumerate(run.steps, start=1):
        action = spec.actions[step.action]
        by_name = {parameter.name: element for parameter, element in step.arguments.items()}
        arguments = {parameter: by_name[parameter.name] for parameter in action.parameters}
        failed = [guard for guard, holds in enabled(action, state, arguments).items() if not holds]
        if failed:
            return f"{spec.name} refuses step {number}, {action.name}, by {', '.join(failed)}"
        state = after(action, state, arguments)
    return f"{spec.name} allows all steps, but they do not have this outcome"
