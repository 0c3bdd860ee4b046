"""What a case can be kept for.

| sort | the case shows |
|---|---|
| `outcome` | a condition of the reference going one way, or another branch (effects.py) |
| `reversal` | that the reference behaves differently if it never takes that branch. So a wrong one would be found |
| `pair` | two outcomes, one directly after the other |
| `wake-up` | a change, and a write with which a component reacts to it, also after a restart |
| `timer` | a write that comes after a delay of some length, such as a backoff or a deadline |
| `refusal` | a write that is forbidden, or that succeeds after it was |
| `occasion` | a timer or a refusal after some change |
"""

from collections.abc import Iterable, Iterator, Sequence
from math import log2
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Create, Delete, Patch, Refuse

Goal = tuple[Any, ...]
"""A sort, and what tells this goal from the others of that sort."""
OUTCOME, REVERSAL, PAIR = "outcome", "reversal", "pair"
WAKE_UP, TIMER, REFUSAL, OCCASION = "wake-up", "timer", "refusal", "occasion"
WEIGHTS = {OUTCOME: 20, REVERSAL: 20, TIMER: 20, REFUSAL: 20, WAKE_UP: 6, OCCASION: 2, PAIR: 1}
"""How much a goal counts when not all can be kept."""
REACTION_S = 2
"""A later write is no reaction, but the work of a timer. Some controllers batch changes for a second."""


class Write(NamedTuple):
    """A write of a component that has changed an object, or that was refused."""

    what: str
    delay_s: float
    """The time since the last action, or since the last write that has changed something."""
    is_refused: bool


def weigh(goals: Iterable[Goal]) -> int:
    """Return how much some goals count together."""
    return sum(WEIGHTS[goal[0]] for goal in goals)


def name_change(actions: Sequence[Action]) -> str:
    """Return what the actions of a step have in common, such as `patch Pod status.phase`, or "" if that is nothing."""
    names = {_name_action(action) for action in actions if not isinstance(action, Refuse)}
    return names.pop() if len(names) == 1 else ""


def iter_write_goals(writes: Sequence[Write], change: str, *, is_cold: bool, has_actions: bool) -> Iterator[Goal]:
    """Yield the goals that the writes of a step reach. `change` names the actions of the latest step that had any."""
    refused = set()
    is_reaction = has_actions and bool(change)
    for what, delay_s, is_refused in writes:
        is_reaction &= delay_s < REACTION_S and not is_refused
        if is_refused:
            refused.add(what)
            yield REFUSAL, what
            yield OCCASION, REFUSAL, what, change
        elif refused:
            yield from ((REFUSAL if what == other else OCCASION, other, what) for other in refused)
        elif is_reaction:
            yield WAKE_UP, change, what, is_cold
        elif delay_s >= REACTION_S:
            yield TIMER, what, round(log2(delay_s))
            yield OCCASION, TIMER, what, change


def _name_action(action: Action) -> str:
    match action:
        case Patch():
            fields = [f"{part}.{name}" for part, child in action.patch.items() if isinstance(child, dict) for name in child]
            return f"patch {action.kind} {fields[0] if len(fields) == 1 else ' '.join(sorted(action.patch))}"
        case Delete():
            return f"delete {action.kind} {action.options}"
        case Create():
            return f"create {action.kind}"
    return type(action).__name__.lower()
