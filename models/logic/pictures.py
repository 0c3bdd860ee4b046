"""Prints counterexamples and runs, with a line for each element that the specification draws, or else the whole state."""

from collections.abc import Iterator
from itertools import product
from typing import Any

from kubeproof.models.logic.counterexamples import Counterexample
from kubeproof.models.logic.formulas import Function, Relation, Symbol, name_of
from kubeproof.models.logic.lassos import Lasso, list_growing
from kubeproof.models.logic.obligations import FINITENESS, FOLLOWS, INITIALLY
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.structures import Structure, View
from kubeproof.models.logic.theorems import Shape, Theorem


def picture(spec: Specification, found: Counterexample) -> list[str]:
    """Describe a counterexample: the states, the action with its arguments, its changes, and the violated property."""
    obligation = found.obligation
    lines = ["before:", *_drawn(spec, found.before)]
    if found.after is not None and obligation.step is not None:
        own = len(obligation.step.parameters)
        lines += [f"{obligation.step.name}({_arguments(found, slice(own))})", "after:", *_drawn(spec, found.after)]
        lines += [f"  {change}" for change in changes(spec, found.before, found.after)]
        of = _arguments(found, slice(own, None))
    else:
        of = _arguments(found, slice(None))
    how = {INITIALLY: "does not hold initially", FOLLOWS: "does not follow"}.get(obligation.action, "is broken")
    if obligation.target == FINITENESS or obligation.target in spec.theorems:
        how = f"lacks the premise `{obligation.action}`"
    return [*lines, f"{obligation.target} {how}{' for ' if of else ''}{of}"]


def run_picture(spec: Specification, run: Run) -> list[str]:
    """Describe a run: each step with its arguments, and the final state."""
    lines = [
        f"{number}. {step.action}({', '.join(f'{each.name}={element}' for each, element in step.arguments.items())})"
        for number, step in enumerate(run.steps, start=1)
    ]
    return [*lines, "in the end:", *_drawn(spec, run.steps[-1].state if run.steps else run.initial)]


def describe_lasso(spec: Specification, theorem: Theorem, lasso: Lasso) -> list[str]:
    """Describe a run that misses the goal of a theorem: the stem, the state that it reaches, and the cycle."""
    steps = []
    for number, step in enumerate(lasso.run.steps, start=1):
        arguments = ", ".join(f"{each.name}={element}" for each, element in step.arguments.items())
        sentence = spec.actions[step.action].says.partition(". ")[0].removesuffix(".")
        steps.append(f"{number}. {step.action}({arguments})" + (f": {sentence}." if sentence else ""))
    lines = [*steps[: lasso.stem], "now:", *_drawn(spec, lasso.run.states[lasso.stem])]
    if steps[lasso.stem :]:
        lines += ["then again and again, which is fair to every action:", *steps[lasso.stem :]]
    else:
        lines.append("then nothing happens any more, because no fair action is enabled")
    if growing := list_growing(lasso):
        lines.append(f"each round changes only {', '.join(each.name for each in growing)}, always by the same amount")
    how = "is never reached" if theorem.shape is Shape.LEADS_TO else "never holds permanently"
    values = ", ".join(f"{each.name}={element}" for each, element in lasso.values.items())
    return [*lines, f"the goal of {theorem.name} {how}" + (f" for {values}" if values else "")]


def changes(spec: Specification, before: Structure, after: Structure) -> Iterator[str]:
    """Yield the tuples that are added (+) or removed (-) and the values that change (~), by symbol; ghosts are marked."""
    for symbol in spec.symbols:
        mark = "ghost " if symbol.ghost else ""
        if isinstance(symbol, Relation):
            old, new = before.true[symbol], after.true[symbol]
            yield from (f"+ {mark}{symbol.name}{_tuple(each)}" for each in sorted(new - old, key=str))
            yield from (f"- {mark}{symbol.name}{_tuple(each)}" for each in sorted(old - new, key=str))
        elif isinstance(symbol, Function):
            values, was = after.values[symbol].items(), before.values[symbol]
            yield from (f"~ {mark}{symbol.name}{_tuple(at)} = {each}, was {was[at]}" for at, each in values if was[at] != each)


def name_value(symbol: Symbol, at: tuple[Any, ...]) -> str:
    """Return the name of a symbol's value for some arguments."""
    return f"{symbol.name}{_tuple(at)}"


def list_values(spec: Specification, state: Structure) -> dict[str, bool | str]:
    """Return the value of every symbol for all its arguments, under names such as `holds(c1)`."""
    values: dict[str, bool | str] = {}
    for symbol in spec.symbols:
        for at in product(*(state.universes[sort] for sort in symbol.sorts)):
            name = name_value(symbol, at)
            if isinstance(symbol, Relation):
                values[name] = at in state.true[symbol]
            elif isinstance(symbol, Function):
                values[name] = str(state.values[symbol][at])
    return values


def list_changes(spec: Specification, before: Structure, after: Structure) -> list[str]:
    """Return what holds after a step and did not before it, such as `not holds(c1)` or `epoch = 2`."""
    old = list_values(spec, before)
    new = {name: value for name, value in list_values(spec, after).items() if value != old[name]}
    return [name if value is True else f"not {name}" if value is False else f"{name} = {value}" for name, value in new.items()]


def write_state(spec: Specification, state: Structure) -> Iterator[str]:
    """Yield the whole state: a line for each sort and for each symbol, except those that the language defines."""
    for sort, elements in state.universes.items():
        if sort not in spec.definitions:
            yield f"  {name_of(sort)} = {{{', '.join(map(str, elements))}}}"
    defined = spec.list_defined_symbols()
    for symbol in spec.symbols:
        if symbol in defined:
            continue
        if isinstance(symbol, Function):
            yield "  " + ", ".join(f"{symbol.name}{_tuple(at)} = {each}" for at, each in state.values[symbol].items())
        elif isinstance(symbol, Relation) and symbol.sorts:
            tuples = (str(at[0]) if len(at) == 1 else _tuple(at) for at in sorted(state.true[symbol]))
            yield f"  {symbol.name} = {{{', '.join(tuples)}}}"
        elif isinstance(symbol, Relation):
            yield f"  {symbol.name} = {'true' if state.true[symbol] else 'false'}"


def _drawn(spec: Specification, structure: Structure) -> Iterator[str]:
    return draw_pictures(spec, structure) if spec.pictures else write_state(spec, structure)


def draw_pictures(spec: Specification, structure: Structure) -> Iterator[str]:
    """Yield a line for each element that the specification draws."""
    view = View(structure)
    for sort, draw in spec.pictures.items():
        for element in structure.universes[sort]:
            line = draw(view, element)
            if line:
                yield f"  {element}: {line}"


def _arguments(found: Counterexample, which: slice) -> str:
    return ", ".join(f"{each.name}={found.values[each]}" for each in found.obligation.variables[which])


def _tuple(elements: tuple[Any, ...]) -> str:
    return f"({', '.join(map(str, elements))})" if elements else ""
