"""Says in words why a run does not converge, and what to do about it. ../story.py tells its requests."""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.models.typed_store.convergence.calm import Continuation, Moment
from kubeproof.models.typed_store.convergence.formulas import list_denial
from kubeproof.models.typed_store.convergence.loops import Loop
from kubeproof.models.typed_store.convergence.roles import can_affect, list_active, list_persistent, list_removals
from kubeproof.models.typed_store.convergence.stalls import Stall
from kubeproof.models.typed_store.decisions import Actor, Decision, Ending, Guard, Miss, Operation, Property, Read
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.scopes import is_never_collected
from kubeproof.models.typed_store.story import ACTORS, name_object
from kubeproof.models.typed_store.terms import describe


class Explanation(NamedTuple):
    """How a run goes on after its last write."""

    reasons: list[str]
    advice: str


def name_decision(decision: Decision) -> str:
    """Return what a result calls a decision."""
    return decision.name if decision.name.isidentifier() else ACTORS[decision.actor]


def list_crashes(outline: Outline, run: History, *, is_final: bool) -> Iterator[tuple[int, str]]:
    """Yield the position of each write whose reconcile could go on and does not, with a remark that says so.

    Unless nothing follows the run, which `is_final` says, the last reconcile may simply not have got further yet.
    """
    own = [position for position, move in enumerate(run.moves) if move.step.decision.actor is Actor.CONTROLLER]
    continued = {move.continues for move in run.moves}
    for position in own if is_final else own[:-1]:
        if position not in continued and Moment(outline, Continuation(run, position + 1)).can_go_on():
            write = next(step.write for step in outline.steps if step.previous is run.moves[position].step)
            request = f"{write.verb}s the {write.kind.label} in line {write.origin.line}"
            yield position, f"then the controller crashes, or a request fails, before it {request}"


def explain_loop(loop: Loop) -> Explanation:
    """Return what repeats."""
    reason = f"{_name_steps(loop.start, len(loop.run.moves))} can repeat for ever, although no user writes and nothing fails"
    if loop.grows:
        reason += "; each repetition adds to the store"
        advice = "first look for what an earlier reconcile has added, as with `do.missing`, or use a fixed name"
    elif loop.start + 1 == len(loop.run.moves):
        advice = "add a condition that is false after this write, or write the same value each time"
    else:
        advice = "let these writes agree on the result, or add a condition under which one of them is not sent"
    others = [f"{name_decision(each)} can also write, but changes nothing that this loop depends on" for each in loop.postponed]
    return Explanation([reason, *others], advice)


def explain_stall(outline: Outline, goal: Property, stall: Stall) -> Explanation:
    """Return why nothing is written any more."""
    end = Moment(outline, stall.run)
    after = f"after step {end.length}" if end.length else "in the empty store"
    possible = [*filter(end.can_take, list_active(outline))]
    if waiting := [each for each in possible if each in list_persistent(outline)]:
        return _explain_missed_event(stall, f"{waiting[0].name} could be taken {after}")
    for decision in sorted(possible, key=lambda each: not can_affect(each, list_denial(goal))):
        if kinds := list_removals(decision):
            return Explanation(
                [f"{decision.name} needs the event of a removal, which a controller that was down never gets"],
                f"look for what a removed {kinds[0].label} has left with `do.missing`, or let the garbage collector delete that",
            )
        return Explanation(
            [f"{decision.name} could be taken {after}, but its request can fail, and it is not retried"],
            f"let {decision.name} return its error, so that it is retried",
        )
    stuck = [f"the design is stuck {after}: no decision can change anything", *_list_obstacles(outline, goal, end)]
    stored = stall.run.list_stored()
    for orphan in (each for each in stored if is_never_collected(each.kind) and each.values.get("owner")):
        if all(each.values["uid"] != orphan.values["owner"] for each in stored):
            reason = f"the garbage collector never deletes {name_object(orphan)}: it is cluster-scoped, and its owner namespaced"
            advice = f"let the controller delete such a {orphan.kind.label}, in a sweep for those whose owner is missing"
            return Explanation([*stuck, reason], advice)
    return Explanation(
        stuck,
        "add a decision for this state, or weaken the condition of one, or exclude this state in the goal",
    )


def _explain_missed_event(stall: Stall, work: str) -> Explanation:
    reasons = [f"{work}, but no watch reports {_name_steps(stall.noticed, len(stall.run.moves))}"]
    advice = "watch for this change, or let the decision poll"
    if all(move.step.write.kind.is_external for move in stall.run.moves[stall.noticed :]):
        advice = "nothing outside the cluster has events, so try this decision on a timer, and declare that with polls=True"
    if stall.ending is Ending.CONFLICT:
        reasons.append(f"step {stall.noticed + 1} makes the controller's request conflict, and that is not retried")
        advice = "retry after a conflict, or watch for this change"
    elif stall.ending is Ending.SUCCESS:
        name = stall.run.moves[stall.noticed].step.decision.name
        reasons.append(f"the controller does not run again by itself after {name}")
        advice = f"requeue after {name}, or watch for this change"
    return Explanation(reasons, advice)


def _name_steps(start: int, end: int) -> str:
    if start + 1 == end:
        return f"step {end}"
    return f"steps {start + 1} {'and' if start + 2 == end else 'to'} {end}"


def _list_obstacles(outline: Outline, goal: Property, end: Moment) -> Iterator[str]:
    """Yield how far each decision gets that writes something which the goal reads."""
    for decision in outline.decisions:
        if decision.actor is Actor.CONTROLLER and can_affect(decision, list_denial(goal)):
            if reached := [each for each in decision.operations if each in end.obstacles]:
                last = reached[-1]
                yield f"{decision.name} ends in line {last.origin.line}, because {_describe_obstacle(last, end)}"


def _describe_obstacle(operation: Operation, end: Moment) -> str:
    match operation:
        case Read():
            return f"it finds no such {operation.version.kind.label}"
        case Miss():
            return f"it finds {name_object(end.obstacles[operation][0])}"
        case Guard():
            return f"`{describe(operation.condition)}` is false"
    return f"its request is refused: {end.refusals[operation]}"
