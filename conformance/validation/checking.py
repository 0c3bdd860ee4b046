"""Checks logs against a specification, and reports what a run had to assume, or why no run explains them."""

from collections import Counter
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain

from msgspec.structs import astuple

from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import pause_collector, throttle_collector
from kubeproof.conformance.run.reading.format import CheckedTrace, Claim, TraceFinding, cite_finding
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, RunAssumptions
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.validation.evaluation.matching import Run
from kubeproof.conformance.validation.evaluation.properties import account_for_properties
from kubeproof.conformance.validation.evaluation.trace import Observation, Trace, resolve_trace
from kubeproof.conformance.validation.events import Log
from kubeproof.conformance.validation.explanation.choices import describe_choices
from kubeproof.conformance.validation.explanation.elements import suggest_elements
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS, Unexplained, explain_minority, explain_rejection
from kubeproof.conformance.validation.search.deciding import Decider
from kubeproof.conformance.validation.search.depth_first import Outcome
from kubeproof.models.logic.specification import Property, Specification

ACTIONS_SHOWN = 12


def check_logs(
    spec: Specification,
    logs: Sequence[Log],
    limits: Limits,
    properties: Sequence[Property] | None = None,
    *,
    suggests_header: bool = False,
    proven: Collection[str] = (),
) -> CheckedTrace:
    """Check whether some run explains the logs and has the properties, by default all. Raises InvalidInput and LimitReached.

    `suggests_header` is for logs that the user has written: a rejection then says if a further element would remove it.
    `proven` names the properties that each run of the specification has. They hold with the trace, and are not evaluated.
    """
    if properties is None:
        properties = [*spec.properties.values()]
    with pause_collector():
        trace = resolve_trace(spec, logs)
    if trace.minority:
        return _reject(trace, explain_minority(trace, *trace.minority), CheckDetails(spec=spec.name), properties)
    watched = [claim for claim in properties if claim.name not in proven]
    decider = Decider(trace, watched, limits)
    stop = LimitReached("the search was given up" + ("" if limits.has_time_limit else "; --time-limit lets it run longer"))
    try:
        with apply_limits(limits), throttle_collector():
            outcome = decider.decide()
    except LimitReached as limit:
        stop = limit
        outcome = replace(decider.best, is_exhaustive=False)
    if outcome.run:
        checked = _describe_run(trace, outcome.run, properties)
    elif outcome.is_exhaustive:
        checked = _reject(trace, *explain_rejection(trace, outcome, watched), properties)
        if suggests_header:
            checked = checked._replace(remarks=[*suggest_elements(trace, outcome, watched, limits)])
    else:
        checked = _describe_doubt(trace, outcome, properties, stop)
    return checked._replace(details=checked.details | CheckDetails(spec=spec.name))


def _describe_run(trace: Trace, run: Run, properties: Sequence[Property]) -> CheckedTrace:
    moves = run.list_moves()
    counts = Counter(move.action for move in moves)
    actions = {name: counts[action] for name, action in trace.spec.actions.items()}
    logged = [move for move in moves if move.observation]
    assumed = RunAssumptions(
        hidden_steps=len(moves) - len(logged),
        actions=sum(move.action is not move.observation.action for move in logged if move.observation),
        arguments=sum(len(move.arguments) - len(move.observation.given) for move in logged if move.observation),
        initial_values=len(run.initial),
    )
    details = CheckDetails(actions=actions, assumed=assumed)
    if not any(_is_constraining(trace, observation, properties) for observation in chain(*trace.logs)):
        reason = "the trace constrains nothing: no event has an action with a guard, or a value that can change"
        return CheckedTrace(trace.length, Account(gaps=[Gap(GapKind.UNCHECKED, reason)]), details=details)
    account = Account([FOLLOWS])
    account.extend(account_for_properties(trace.spec, properties, filter(None, counts)))
    choices = [*describe_choices(trace, run, filter(None, counts))]
    claim = Claim(f"the trace follows the specification {trace.spec.name}")
    remarks = [claim, list_actions(actions), _list_assumptions(assumed, len(trace.logs)), *choices]
    return CheckedTrace(trace.length, account, sum(astuple(assumed)), remarks, details, choices=choices)


def _is_constraining(trace: Trace, observation: Observation, properties: Sequence[Property]) -> bool:
    """Return whether an event could have been rejected."""
    if observation.facts.list_symbols():
        return True
    action = observation.action
    if action is None:
        return False
    if action.guards or not observation.framed.isdisjoint(action.updates):
        return True
    return bool(account_for_properties(trace.spec, properties, [action]).checked)


def list_actions(actions: dict[str, int]) -> str:
    """Return the remark about how often each action is taken."""
    taken = sorted((name for name in actions if actions[name]), key=lambda name: -actions[name])
    if not taken:
        return "the run has no steps"
    noun = "step" if sum(actions.values()) == 1 else "steps"
    text = f"the run has {_enumerate([f'{actions[name]:,} {name}' for name in taken])} {noun}"
    if missing := [name for name in actions if not actions[name]]:
        text += (
            f"; {_enumerate(missing)} {'never occurs, so it is' if len(missing) == 1 else 'never occur, so they are'} untested"
        )
    return text


def _enumerate(items: Sequence[str]) -> str:
    if len(items) > ACTIONS_SHOWN:
        items = [*items[:ACTIONS_SHOWN], f"{len(items) - ACTIONS_SHOWN} more"]
    *others, last = items
    return f"{', '.join(others)} and {last}" if others else last


def _list_assumptions(assumed: RunAssumptions, logs: int) -> str:
    nouns = ("hidden step", "action name", "argument", "initial value")
    parts = [f"{count:,} {noun}{'s' if count > 1 else ''}" for count, noun in zip(astuple(assumed), nouns, strict=True) if count]
    if logs > 1:
        parts.append(f"an order of the {logs} logs")
    if not parts:
        return "nothing had to be assumed"
    return f"the trace omits {_enumerate(parts)}; the specification has a run that matches everything else"


def _reject(trace: Trace, finding: TraceFinding, details: CheckDetails, properties: Sequence[Property]) -> CheckedTrace:
    others = tuple(name for name in (FOLLOWS, *[claim.name for claim in properties]) if name != finding.property)
    gaps = [Gap(GapKind.STOPPED, "the check has stopped at the rejected event", others)] if others else []
    return CheckedTrace(trace.length, Account(findings=[finding], gaps=gaps), details=details)


def _describe_doubt(trace: Trace, outcome: Outcome, properties: Sequence[Property], stop: LimitReached) -> CheckedTrace:
    reason = f"{stop}; the best run explains {max(outcome.events, 0):,} of {trace.length:,} events"
    if outcome.furthest:
        with suppress(Unexplained, LimitReached, TimeoutError):
            finding, _ = explain_rejection(trace, outcome, properties)
            reason += f", and stops at {cite_finding(finding)}"
    advice = "to shorten the search, log more arguments and values"
    if trace.hidden and trace.gap is None:
        advice += ", or bound the hidden steps with `gap`"
    gap = Gap(GapKind.LIMIT, shortened(reason), (FOLLOWS, *[claim.name for claim in properties]), limit=stop.limit)
    remarks = [] if trace.origin.wording else [advice]  # The user has not chosen what a real system logs.
    return CheckedTrace(trace.length, Account(gaps=[gap]), remarks=remarks, details=CheckDetails(accepted=max(outcome.events, 0)))
