"""Explains the counterexamples that `kubeproof prove FILE.py` finds, since a solver's model is unreadable.

There are three kinds: a run from an initial state that violates an invariant; a lasso, which ends in a loop that never reaches
a goal; and a counterexample to induction, one step from a state that may be unreachable. They become sentences for the
terminal, a table of states for the HTML page, and a trace file for `kubeproof show`, `check` and `replay`.

That Run has the `system` `specification`, and `RunOptions`, whose `sizes` are the numbers of elements of the sorts. Its first
event is `initially`, and each further event is an action with its arguments. Every `state` has the values of all the
specification's variables and constants.
"""

from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta, Struct, to_builtins

from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.results.details.proof import ProofDetails, SpecificationState
from kubeproof.conformance.run.run import SPECIFICATION, Event, Header, write_run
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.run.text.story import Remark, Story, number_steps
from kubeproof.models.logic.counterexamples import Counterexample
from kubeproof.models.logic.formulas import Variable, name_of
from kubeproof.models.logic.lassos import Lasso
from kubeproof.models.logic.pictures import draw_pictures, list_changes, list_values, write_state
from kubeproof.models.logic.reachable import ViolatingRun
from kubeproof.models.logic.satisfiable import Run, Step
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.theorems import Theorem


def summarize(violation: ViolatingRun) -> str:
    """Say in one sentence what is violated, for which elements, and by which steps."""
    steps = violation.run.steps
    when = f"after {format_step_count(len(steps))}: {', '.join(map(_write_call, steps))}" if steps else "in an initial state"
    if not violation.target.sentence:
        return f"Violated{_write_for(violation.values)} {when}."
    # The sentence does not name the variables of the formula.
    elements = " and ".join(_list_elements(violation))
    return f"{violation.target.sentence} Violated{f' for {elements}' if elements else ''} {when}."


def add_story(details: ProofDetails, spec: Specification, violation: ViolatingRun) -> None:
    """Set the fields that tell by which steps, and for which elements, a property is violated."""
    details.story = [*_describe_steps(spec, violation.run)]
    details.elements = _list_elements(violation)


def _list_elements(violation: ViolatingRun) -> list[str]:
    return [*dict.fromkeys(map(str, violation.values.values()))]


def summarize_lasso(theorem: Theorem, lasso: Lasso) -> str:
    """Say in one sentence which goal is missed, and by which steps."""
    calls = [*map(_write_call, lasso.run.steps)]
    stem = f"after {', '.join(calls[: lasso.stem])}" if lasso.stem else "from the start"
    cycle = f"{', '.join(calls[lasso.stem :])} may repeat for ever" if calls[lasso.stem :] else "no fair action is enabled"
    return f"{theorem.sentence} Violated{_write_for(lasso.values)}: {stem}, {cycle}."


def narrate_run(spec: Specification, run: Run) -> list[str]:
    """Return the story of a run as lines with numbered steps."""
    return number_steps(tell_run(spec, run))


def tell_run(spec: Specification, run: Run) -> Story:
    """Describe the first state, each step with its changes, and the last state."""
    first = ["initially:", *_describe_state(spec, run.initial)]
    last = ["in the end:", *_describe_state(spec, run.states[-1])] if run.steps else []
    return [*map(Remark, first), *_describe_steps(spec, run), *map(Remark, last)]


def narrate_induction(spec: Specification, found: Counterexample) -> list[str]:
    """Describe a counterexample to induction, with the whole state before the step."""
    obligation = found.obligation
    run = convert_to_run(found)
    lines = ["in this state, which may be unreachable:", *_describe_state(spec, run.initial), *_describe_steps(spec, run)]
    # The variables of an obligation are the parameters of its action, followed by those of the property.
    parameters = len(obligation.step.parameters) if obligation.step else 0
    own = obligation.variables[parameters:]
    how = "is then violated" if run.steps else "does not hold"
    return [*lines, f"{obligation.target} {how}{_write_for({each: found.values[each] for each in own})}"]


def convert_to_run(found: Counterexample) -> Run:
    """Return the state and the step of a counterexample to induction."""
    action = found.obligation.step
    if action is None or found.after is None:
        return Run(found.before, ())
    return Run(found.before, (Step(action.name, {each: found.values[each] for each in action.parameters}, found.after),))


def tabulate(spec: Specification, run: Run) -> list[SpecificationState]:
    """Return each state with the step that leads to it. Tuples that are false throughout the run are omitted."""
    states = [list_values(spec, state) for state in run.states]
    names = [name for name in states[0] if any(state[name] is not False for state in states)]
    steps = ["", *map(_write_call, run.steps)]
    return [SpecificationState(step, {name: state[name] for name in names}) for step, state in zip(steps, states, strict=True)]


class RunOptions(Struct, omit_defaults=True):
    """The options in the header of such a Run. With its first state and its steps, they suffice for a replay."""

    property: str
    sizes: dict[str, Annotated[int, Meta(ge=1, le=1000)]]
    stem: Annotated[int, Meta(ge=0)] | None = None
    """The number of steps before the loop of a lasso."""
    values: dict[str, str] = {}
    """The elements for which a lasso misses the goal."""


def save_run(spec: Specification, name: str, run: Run, lasso: Lasso | None = None) -> Path:
    """Write the run of a property as a Run in a new temporary folder."""
    options = RunOptions(name, {name_of(sort): len(run.initial.universes[sort]) for sort in spec.list_free_sorts()})
    if lasso is not None:
        options.stem = lasso.stem
        options.values = {variable.name: str(element) for variable, element in lasso.values.items()}
    events = [Event(action="initially", actor=spec.name, state=list_values(spec, run.initial))]
    for step, sentence in zip(run.steps, _describe_steps(spec, run), strict=True):
        arguments = {each.name: str(element) for each, element in step.arguments.items()} | {"sentence": sentence}
        events.append(Event(action=step.action, actor=spec.name, args=arguments, state=list_values(spec, step.state)))
    path = make_evidence_folder() / f"{name}.ndjson"
    with write_atomically(str(path)) as file:
        write_run(file, Header(system=SPECIFICATION, source=f"kubeproof prove {spec.name}", options=to_builtins(options)), events)
    return path


def _describe_state(spec: Specification, state: Structure) -> Iterable[str]:
    return [*write_state(spec, state), *draw_pictures(spec, state)]


def _describe_steps(spec: Specification, run: Run) -> Iterator[str]:
    for before, step in zip(run.states, run.steps, strict=False):
        changes = list_changes(spec, before, step.state)
        effect = f"Now {', '.join(changes)}." if changes else "Nothing changes."
        yield " ".join(filter(None, (f"{_write_call(step)}:", spec.actions[step.action].says, effect)))


def _write_call(step: Step) -> str:
    return f"{step.action}({', '.join(map(str, step.arguments.values()))})"


def _write_for(values: Mapping[Variable, Any]) -> str:
    return f" for {', '.join(f'{each.name}={element}' for each, element in values.items())}" if values else ""
