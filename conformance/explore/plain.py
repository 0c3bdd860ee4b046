"""The plain semantics of a model: whole states and their successors, without any table.

It is the reference for the explorer: tests compare the two, and every counterexample is replayed here, step by step.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from itertools import combinations
from typing import NamedTuple

from kubeproof.conformance.explore.interning import same_types
from kubeproof.conformance.explore.predicates import has_result, size_of
from kubeproof.conformance.explore.system import (
    DROP,
    DUPLICATE,
    LINK,
    MESSAGES,
    Action,
    Costs,
    Event,
    JointEvent,
    Local,
    Message,
    Model,
    Network,
    Property,
    Taken,
    budgets_of,
)

ANYBODY = -1

RECEIVE = "receive"
_NETWORK = {DROP: "drop", DUPLICATE: "duplicate"}
"""The names of the network's actions, by the budget that they take from."""

Budgets = tuple[int | None, ...]


class UnderWay(NamedTuple):
    """A message in flight. `sender` matters only on FIFO links, where messages keep their order; elsewhere it is ANYBODY."""

    message: Message
    sender: int = ANYBODY

    def __eq__(self, other: object) -> bool:
        return isinstance(other, UnderWay) and self.sender == other.sender and same(self.message, other.message)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(tuple(self))


class GlobalState(NamedTuple):
    """Local states by component, messages in flight, and the remaining budgets.

    On FIFO links messages are sorted by link, and then in the order of sending; elsewhere by `repr`, although their order has
    no meaning.
    """

    locals: tuple[Local, ...]
    messages: tuple[UnderWay, ...]
    budgets: Budgets

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, GlobalState) or self.budgets != other.budgets or len(self.locals) != len(other.locals):
            return False
        return all(map(same, self.locals, other.locals)) and _same_messages(self.messages, other.messages)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash((self.locals, frozenset(self.messages), self.budgets))


class Move(NamedTuple):
    """A candidate for the next action, and its cost: events of components, or delivery, loss or duplication of a message."""

    name: str
    events: tuple[tuple[int, Event], ...]
    under_way: UnderWay | None
    costs: Costs = None


Reached = tuple[Action, GlobalState]
"""An action, and the state that it leads to."""


def same(one: Local, other: Local) -> bool:
    """Whether two values are equal and have the same types at every depth: True differs from 1, and Read(1) from Delete(1)."""
    return one is other or (one == other and same_types(one, other))


def _same_messages(one: tuple[UnderWay, ...], other: tuple[UnderWay, ...]) -> bool:
    """Whether messages are equal: on FIFO links in order, elsewhere in any order, as equal sets may print differently."""
    return one == other or (all(each.sender == ANYBODY for each in one) and Counter(one) == Counter(other))


def first_state(model: Model) -> GlobalState:
    """The initial state of the system."""
    return GlobalState(tuple(model.system.initial()), (), tuple(model.budgets.values()))


def successors(model: Model, state: GlobalState) -> Iterator[tuple[Action, GlobalState]]:
    """All enabled actions with the states that they lead to, within the bounds."""
    yield from (each for each in all_successors(model, state) if is_inside(model, each[1]))


def is_inside(model: Model, state: GlobalState) -> bool:
    """Whether the number of messages in flight is within the bounds."""
    return _exceeded(model, state) is None


def _exceeded(model: Model, state: GlobalState) -> str | None:
    """The bound of the network that a state exceeds."""
    if len(state.messages) > model.messages_max:
        return MESSAGES
    if model.link_max is not None and any(count > model.link_max for count in Counter(map(_link, state.messages)).values()):
        return LINK
    return None


def all_successors(model: Model, state: GlobalState) -> Iterator[tuple[Action, GlobalState]]:
    """All enabled actions with the states that they lead to, even those with too many messages in flight."""
    for move in moves(model, state):
        if (reached := take(model, state, move)) is not None:
            yield reached


def moves(model: Model, state: GlobalState) -> Iterator[Move]:
    """Candidates for the next action; `take` returns None for those that are disabled."""
    for component, local in enumerate(state.locals):
        for event in model.system.events(component, local):
            yield Move(event.name, ((component, event),), None, event.costs)
    for joint in model.joint_events:
        yield Move(joint.name, tuple(parts(joint)), None, joint.costs)
    for under_way in _deliverable(model, state):
        yield Move(RECEIVE, (), under_way)
        for name in (DROP, DUPLICATE):
            if name in model.budgets:
                yield Move(_NETWORK[name], (), under_way, name)


def take(model: Model, state: GlobalState, move: Move) -> Reached | None:
    """Apply a move, even if too many messages are in flight then. None if it is disabled, or dropped by another bound."""
    reached = _applied(model, state, move)
    return None if isinstance(reached, str) else reached


def attempt(model: Model, state: GlobalState, move: Move) -> Reached | str | None:
    """Apply a move within the bounds. Returns the name of the bound or budget that drops it, None if it is disabled."""
    reached = _applied(model, state, move)
    return _exceeded(model, reached[1]) or reached if isinstance(reached, tuple) else reached


def _applied(model: Model, state: GlobalState, move: Move) -> Reached | str | None:
    budgets = _spend(model, state.budgets, move)
    if move.under_way is None:
        return _happens(model, state, move, budgets)
    if move.name == RECEIVE:
        return _arrives(model, state, move.under_way)
    return budgets if isinstance(budgets, str) else _lost_or_doubled(state, move.name, move.under_way, budgets)


def parts(joint: JointEvent) -> list[tuple[int, Event]]:
    """The components that take part, with their events."""
    return [(component, event) for component, event in enumerate(joint.parts) if event is not None]


def broken(model: Model, state: GlobalState) -> Property | None:
    """The first property that does not hold in a state."""
    for each in model.always:
        if any(has_result(each, False, [*combinations(state.locals, size_of(each, len(state.locals)))])):
            return each
    return None


def _happens(model: Model, state: GlobalState, move: Move, budgets: Budgets | str) -> Reached | str | None:
    taken = []
    for component, event in move.events:
        step = model.system.step(component, state.locals[component], event)
        if step is None:
            return None
        taken.append(Taken(component, event, step))
    if bound := _beyond(model, move.name, taken):
        return bound
    return budgets if isinstance(budgets, str) else _reached(model, state, move.name, None, taken, budgets)


def _beyond(model: Model, name: str, taken: Iterable[Taken]) -> str | None:
    """The bound that the first of these steps is beyond."""
    bound = next((each.step.beyond for each in taken if each.step.beyond is not None), None)
    if bound not in (None, MESSAGES, LINK, *model.bounds):
        raise unknown_bound(name, str(bound))
    return bound


def _arrives(model: Model, state: GlobalState, under_way: UnderWay) -> Reached | str | None:
    message = under_way.message
    step = model.system.receive(message.to, state.locals[message.to], message)
    if step is None:
        return None
    left = state if model.network is Network.KEPT else state._replace(messages=_without(state.messages, under_way))
    taken = [Taken(message.to, message, step)]
    return _beyond(model, RECEIVE, taken) or _reached(model, left, RECEIVE, message, taken, state.budgets)


def _lost_or_doubled(state: GlobalState, name: str, under_way: UnderWay, budgets: Budgets) -> tuple[Action, GlobalState]:
    at = state.messages.index(under_way)
    doubled = (*state.messages[:at], under_way, *state.messages[at:])
    messages = _without(state.messages, under_way) if name == _NETWORK[DROP] else doubled
    return Action(name, under_way.message, ()), GlobalState(state.locals, messages, budgets)


def _deliverable(model: Model, state: GlobalState) -> Iterable[UnderWay]:
    """Each message that may be delivered next, once: on FIFO links the oldest."""
    if model.network is not Network.FIFO:
        return dict.fromkeys(state.messages)
    oldest: dict[tuple[int, int], UnderWay] = {}
    for each in state.messages:
        oldest.setdefault(_link(each), each)
    return oldest.values()


def _link(under_way: UnderWay) -> tuple[int, int]:
    return under_way.sender, under_way.message.to


def _reached(
    model: Model, state: GlobalState, name: str, message: Message | None, taken: list[Taken], budgets: Budgets
) -> Reached | str | None:
    """The state after these local steps and all that follow from synchronous messages; None if one of those is not accepted."""
    locals_ = list(state.locals)
    for each in taken:
        locals_[each.component] = each.step.state
        state = _cut(state, each)
    waiting = deque([(each.component, sent) for each in taken for sent in each.step.sends])
    put_under_way = []
    while waiting:
        sender, sent = waiting.popleft()
        if not sent.synchronous:
            put_under_way.append(UnderWay(sent, sender if model.network is Network.FIFO else ANYBODY))
            continue
        step = model.system.receive(sent.to, locals_[sent.to], sent)
        if step is None:
            return None
        if step.beyond is not None:
            return _beyond(model, RECEIVE, [Taken(sent.to, sent, step)])
        if len(taken) >= model.chain_max:
            raise endless(model, taken[0].component, name)
        taken.append(Taken(sent.to, sent, step))
        locals_[sent.to] = step.state
        state = _cut(state, taken[-1])
        waiting += [(sent.to, further) for further in step.sends]
    return Action(name, message, tuple(taken)), GlobalState(tuple(locals_), _together(model, state, put_under_way), budgets)


def endless(model: Model, component: int, event: str) -> ValueError:
    """The error of an action that has more local steps than `chain_max`."""
    cause = f"{model.component_names[component]}, {event}: {model.chain_max} local steps in one"
    return ValueError(f"{cause}: expected that synchronous messages come to an end, or a greater chain_max")


def unknown_budget(event: str, name: str) -> ValueError:
    """The error of an event that costs a budget which the model does not have."""
    return ValueError(f"event {event} costs {name!r}, and the model has no budget of that name")


def unknown_bound(event: str, name: str) -> ValueError:
    """The error of a step beyond a bound which the model does not have."""
    return ValueError(f"a step of {event} is beyond {name!r}, and the model has no bound of that name")


def _cut(state: GlobalState, taken: Taken) -> GlobalState:
    """The state without the messages in flight on connections that a step breaks."""
    broken = {link for other in taken.step.cuts for link in ((taken.component, other), (other, taken.component))}
    return state._replace(messages=tuple(each for each in state.messages if _link(each) not in broken)) if broken else state


def _together(model: Model, state: GlobalState, sent: list[UnderWay]) -> tuple[UnderWay, ...]:
    if model.network is Network.KEPT:
        sent = [each for each in dict.fromkeys(sent) if each not in state.messages]
    key = _link if model.network is Network.FIFO else repr
    return tuple(sorted((*state.messages, *sent), key=key))  # sorting is stable: on a link the newest comes last


def _without(messages: tuple[UnderWay, ...], under_way: UnderWay) -> tuple[UnderWay, ...]:
    at = messages.index(under_way)
    return messages[:at] + messages[at + 1 :]


def _spend(model: Model, budgets: Budgets, move: Move) -> Budgets | str:
    """The budgets after a move, or the name of one that is used up."""
    for name in budgets_of(move.costs):
        if name not in model.budgets:
            raise unknown_budget(move.name, name)
        left = less(budgets, list(model.budgets).index(name))
        if left is None:
            return name
        budgets = left
    return budgets


def less(budgets: Budgets, place: int) -> Budgets | None:
    """The budgets after one is taken from the budget at `place`; None if it is used up."""
    left = budgets[place]
    if left is None:
        return budgets
    return (*budgets[:place], left - 1, *budgets[place + 1 :]) if left else None
