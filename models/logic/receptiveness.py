"""The proof that a link (links.py) blocks no step of its lower specification: receptiveness, as for I/O automata.

A condition such as "the store now has the value that was put" would discard the runs in which the store is wrong, and so assume
what the link should prove. A caller can only decide whether it calls an action, and with which arguments. So a condition of a
joint step is one of two kinds (Lynch and Tuttle, "An introduction to input/output automata", 1989):

    on inputs   The action is called by the upper layer. The condition reads no state of the lower layer, and of the action's
                parameters only those that the caller chooses. It says how the upper layer calls the lower one, and is trusted.
    any other   It is proven: wherever the lower action is enabled and some step calls it, some step has all its conditions.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Formula, Sort, Symbol, Variable, conjunction, disjunction
from kubeproof.models.logic.rewriting import for_some, free_variables, substitute, symbols_of


@dataclass(frozen=True, slots=True, eq=False)
class Conditions:
    """The conditions of a joint step, in terms of its parameters."""

    parameters: tuple[Variable, ...]
    shared: tuple[Variable, ...]
    """The parameters that are the instance and the arguments of the lower action, in this order."""
    enabled: Formula
    """The guards of the lower action."""
    given: Mapping[str, Formula]
    """The conditions on inputs, and the guards that a hypothesis or another link provides."""
    needed: Mapping[str, Formula]
    """All other conditions."""


def find_hidden(state: Collection[Symbol], steps: Sequence[Action]) -> set[Symbol]:
    """Return the state of the lower layer, with the variables of the link that are computed from it."""
    hidden = set(state)
    updates = [(symbol, update.body) for step in steps for symbol, update in step.updates.items()]
    while more := {symbol for symbol, body in updates if not hidden.isdisjoint(symbols_of(body))} - hidden:
        hidden |= more
    return hidden


def is_on_inputs(condition: Formula, outputs: Collection[Any], hidden: set[Symbol]) -> bool:
    """Whether the caller of an action can evaluate the condition before the call."""
    return free_variables(condition).isdisjoint(outputs) and hidden.isdisjoint(symbols_of(condition))


def state_receptiveness(steps: Sequence[Conditions]) -> tuple[tuple[Variable, ...], Formula]:
    """Return variables and a formula, which says that the joint steps of one lower action do not block it."""
    shared = tuple(Variable(parameter.name, parameter.domain) for parameter in steps[0].shared)
    chosen: dict[tuple[str, Sort], Variable] = {}
    for step in steps:
        mentioned = free_variables(conjunction(*step.given.values())) - frozenset(step.shared)
        for parameter in step.parameters:
            if parameter in mentioned:
                chosen.setdefault((parameter.name, parameter.domain), Variable(parameter.name, parameter.domain))
    calls = []
    joins = []
    for step in steps:
        values: dict[Variable, Any] = {
            own: chosen[own.name, own.domain] for own in step.parameters if (own.name, own.domain) in chosen
        }
        values |= dict(zip(step.shared, shared, strict=True))
        witnesses = tuple(parameter for parameter in step.parameters if parameter not in values)
        calls.append(substitute(conjunction(*step.given.values()), values))
        joins.append(calls[-1] & substitute(for_some(witnesses, conjunction(*step.needed.values())), values))
    enabled = substitute(steps[0].enabled, dict(zip(steps[0].shared, shared, strict=True)))
    return (*shared, *chosen.values()), (enabled & disjunction(*calls)) >> disjunction(*joins)
