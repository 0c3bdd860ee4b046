"""Weakens a trace by forgetting some symbols, with the guards and logged values that are about them.

Every run that explains the trace also explains its projection. So if the projection is rejected, the trace is, without a search
through all the choices that concern only forgotten symbols. If it is accepted, nothing follows.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from kubeproof.conformance.validation.evaluation.normal_form import normalize
from kubeproof.conformance.validation.evaluation.trace import Facts, Observation, Trace
from kubeproof.conformance.validation.search.reductions import add_sources
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import TRUE, And, Formula, Or, Quantified, Symbol
from kubeproof.models.logic.rewriting import children, symbols_of, with_children


def project_to_log(trace: Trace, number: int) -> Trace:
    """Return one log without hidden steps. All that other logs and hidden steps can change is forgotten."""
    log = trace.logs[number]
    others = [observation for other in trace.logs if other is not log for observation in other]
    own = _list_actions(trace, log)
    forgotten = {symbol for action in (*trace.hidden, *_list_actions(trace, others)) for symbol in action.updates}
    updates = [(symbol, update) for action in own for symbol, update in action.updates.items()]
    while more := {symbol for symbol, update in updates if not forgotten.isdisjoint(symbols_of(update.body))} - forgotten:
        forgotten |= more
    return _forget(replace(trace, logs=[log], hidden=(), gap=None, actions=own), forgotten)


def project_to_symbols(trace: Trace, symbols: Iterable[Symbol]) -> Trace:
    """Return the trace with only these symbols, those from which they are computed, and the rigid ones that it gives."""
    return _forget(trace, {*list_choices(trace)} - add_sources(trace, symbols))


def list_choices(trace: Trace) -> list[Symbol]:
    """Return the symbols in which runs may differ: the mutable ones, and the rigid ones of which the trace says nothing."""
    initial = trace.initial
    return [symbol for symbol in trace.spec.symbols if not (symbol.rigid and (initial.values[symbol] or initial.closed[symbol]))]


def _forget(trace: Trace, forgotten: set[Symbol]) -> Trace:
    actions = {action: _weaken_action(action, forgotten) for action in trace.actions}
    return replace(
        trace,
        spec=replace(trace.spec, actions={action.name: action for action in actions.values()}),
        logs=[[_weaken_event(observation, actions, forgotten) for observation in log] for log in trace.logs],
        hidden=[actions[action] for action in trace.hidden if actions[action].updates],
        actions=[*actions.values()],
    )


def _list_actions(trace: Trace, observations: Iterable[Observation]) -> list[Action]:
    named = {observation.action for observation in observations if observation.event.step}
    return [action for action in trace.actions if action in named or None in named]


def _weaken_action(action: Action, forgotten: set[Symbol]) -> Action:
    weaker = Action(action.name, action.parameters, action.says)
    weaker.updates = {symbol: update for symbol, update in action.updates.items() if symbol not in forgotten}
    for name, guard in action.guards.items():
        is_kept = forgotten.isdisjoint(symbols_of(guard))
        weaker.guards[name] = guard if is_kept else normalize(_weaken_formula(normalize(guard), forgotten))
    return weaker


def _weaken_formula(formula: Formula, forgotten: set[Symbol]) -> Formula:
    """Replace the literals that read a forgotten symbol by TRUE, in a formula in normal form."""
    if isinstance(formula, And | Or | Quantified):
        parts = tuple(_weaken_formula(part, forgotten) for part in children(formula) if isinstance(part, Formula))
        weaker: Formula = with_children(formula, parts)
        return weaker
    return formula if forgotten.isdisjoint(symbols_of(formula)) else TRUE


def _weaken_event(observation: Observation, actions: dict[Action, Action], forgotten: Collection[Symbol]) -> Observation:
    facts = Facts(
        {cell: value for cell, value in observation.facts.values.items() if cell[0] not in forgotten},
        {cell: rows for cell, rows in observation.facts.sets.items() if cell[0] not in forgotten},
    )
    action = actions[observation.action] if observation.action else None
    return observation._replace(action=action, facts=facts, framed=observation.framed.difference(forgotten))
