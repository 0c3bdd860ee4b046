"""Checks that a formula means its sentence, with a run that breaks the sentence in plain words (`Specification.never`).

The script is written from the sentence, and is checked twice:

- The specification has no such run. The property's formula plays no part in this, so a guard that is too weak is found.
- The mutant has such a run, and it violates the formula. So the script is not impossible by a typo, and a formula that says less
  than its sentence is found.

The report names the first step that the specification refuses, whatever arguments the script has left open.
"""

from collections.abc import Iterator

from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import TRUE
from kubeproof.models.logic.satisfiable import Run, run
from kubeproof.models.logic.specification import Script, Specification


def explain_refusal(spec: Specification, script: Script, wrong: Run, limit_s: float) -> str:
    """Say why the specification has no run of the script, of which a mutant has the run `wrong`. Raises TimeoutError."""
    for axiom in spec.axioms.values():
        if not evaluate(axiom.formula, wrong.initial):
            return f"{spec.name} excludes this run by the axiom {axiom.name}"
    for number, step in enumerate(wrong.steps, start=1):
        if step.action not in spec.actions:
            return f"{spec.name} refuses step {number}, {step.action}, which a hypothesis excludes"
    has_diverged = False
    for number, failed in enumerate(_replay(spec, wrong), start=1):
        # As long as the specification follows the mutant's run, that run shows that the prefix is possible.
        has_diverged = has_diverged or bool(failed)
        if has_diverged and not _allows_prefix(spec, script, number, limit_s):
            guards = f", by {', '.join(failed)}" if failed else ""
            return f"{spec.name} refuses step {number}, {wrong.steps[number - 1].action}{guards}"
    return f"{spec.name} allows all steps, but they do not have this outcome"


def _allows_prefix(spec: Specification, script: Script, length: int, limit_s: float) -> bool:
    """Whether the specification has a run of the first steps of a script that it refuses as a whole."""
    if length == len(script.steps) and script.ends is TRUE:
        return False
    return run(spec, Script(script.steps[:length], script.sizes, script.given), TRUE, limit_s) is not None


def _replay(spec: Specification, wrong: Run) -> Iterator[list[str]]:
    """Take each step of a mutant's run with the specification's action, and yield the guards that do not hold."""
    state = wrong.initial
    for step in wrong.steps:
        action = spec.actions[step.action]
        by_name = {parameter.name: element for parameter, element in step.arguments.items()}
        arguments = {parameter: by_name[parameter.name] for parameter in action.parameters}
        yield [guard for guard, holds in enabled(action, state, arguments).items() if not holds]
        state = after(action, state, arguments)
