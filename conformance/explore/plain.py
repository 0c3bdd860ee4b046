"""The reference semantics of a model in plain Python: global states, and the successors of each.

This module defines how events, message delivery, synchronous calls, budgets and bounds work. `moves` lists what could happen
next in a state, and `take` applies one move by calling the system directly, without any cached table.

It is the oracle for the compiled search: tests compare the two, and every counterexample is replayed here step by step. Random
walks (walks.py) and the graphs of small models (state_graph.py) run on it, too.
"""

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from itertools import combinations
from typing import NamedTuple

from kubeproof.conformance.explore.interning import has_same_types
from kubeproof.conformance.explore.predicates import get_arity, has_result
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
    list_budget_names,
)

ANY_SENDER = -1

RECEIVE = "receive"
_NETWORK = {DROP: "drop", DUPLICATE: "duplicate"}
"""The names of the network's actions, by the budget that they take from."""

Budgets = tuple[int | None, ...]


class UnderWay(NamedTuple):
    """A message in flight. `sender` matters only on FIFO links, where messages keep their order; elsewhere it is ANYBODY."""

    message: Message
    sender: int = ANY_SENDER

    def __eq__(self, other: object) -> bool:
        return isinstance(other, UnderWay) and self.sender == other.sender and is_same_value(self.message, other.message)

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
        return all(map(is_same_value, self.locals, other.locals)) and _are_same_messages(self.messages, other.messages)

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


def is_same_value(one: Local, other: Local) -> bool:
    """Return whether two values are equal and have the same types at every depth, unlike True and 1, or Read(1) and Delete(1)."""
    return one is other or (one == other and has_same_types(one, other))


def _are_same_messages(one: tuple[UnderWay, ...], other: tuple[UnderWay, ...]) -> bool:
    """Compare messages in flight: on FIFO links in order, elsewhere in any order, as equal sets may print differently."""
    return one == other or (all(message.sender == ANY_SENDER for message in one) and Counter(one) == Counter(other))


def make_initial_state(model: Model) -> GlobalState:
    """Return the initial state of the system."""
    return GlobalState(tuple(model.system.initial()), (), tuple(model.budgets.values()))


def generate_successors(model: Model, state: GlobalState) -> Iterator[tuple[Action, GlobalState]]:
    """Yield all enabled actions within the bounds, with the states that they lead to."""
    for action, successor in generate_all_successors(model, state):
        if is_within_bounds(model, successor):
            yield action, successor


def is_within_bounds(model: Model, state: GlobalState) -> bool:
    """Return whether the number of messages in flight is within the bounds."""
    return find_exceeded_bound(model, state) is None


def find_exceeded_bound(model: Model, state: GlobalState) -> str | None:
    """Return the name of the network's bound that a state exceeds, if any."""
    if len(state.messages) > model.messages_max:
        return MESSAGES
    if model.link_max is not None and any(count > model.link_max for count in Counter(map(_get_link, state.messages)).values()):
        return LINK
    return None


def generate_all_successors(model: Model, state: GlobalState) -> Iterator[tuple[Action, GlobalState]]:
    """Yield all enabled actions with the states that they lead to, even those with too many messages in flight."""
    for move in generate_moves(model, state):
        if (reached := take(model, state, move)) is not None:
            yield reached


def generate_moves(model: Model, state: GlobalState) -> Iterator[Move]:
    """Yield the candidates for the next action. `take` returns None for those that are disabled."""
    for component, local in enumerate(state.locals):
        for event in model.system.events(component, local):
            yield Move(event.name, ((component, event),), None, event.costs)
    for joint in model.joint_events:
        yield Move(joint.name, tuple(list_joint_parts(joint)), None, joint.costs)
    for in_flight in _list_deliverable(model, state):
        yield Move(RECEIVE, (), in_flight)
        for name in (DROP, DUPLICATE):
            if name in model.budgets:
                yield Move(_NETWORK[name], (), in_flight, name)


def take(model: Model, state: GlobalState, move: Move) -> Reached | None:
    """Apply a move, even if it puts too many messages in flight. Returns None if it is disabled, or dropped by another bound."""
    reached = _apply_move(model, state, move)
    return None if isinstance(reached, str) else reached


def attempt(model: Model, state: GlobalState, move: Move) -> Reached | str | None:
    """Apply a move within the bounds. Returns the name of the bound or budget that drops it, None if it is disabled."""
    reached = _apply_move(model, state, move)
    if not isinstance(reached, tuple):
        return reached
    return find_exceeded_bound(model, reached[1]) or reached


def _apply_move(model: Model, state: GlobalState, move: Move) -> Reached | str | None:
    """Apply a move. Here and in the helpers, a string names the bound or budget that drops it, and None means disabled."""
    budgets = _spend(model, state.budgets, move)
    if move.under_way is None:
        return _apply_events(model, state, move, budgets)
    if move.name == RECEIVE:
        return _deliver(model, state, move.under_way)
    return budgets if isinstance(budgets, str) else _drop_or_duplicate(state, move.name, move.under_way, budgets)


def list_joint_parts(joint: JointEvent) -> list[tuple[int, Event]]:
    """Return the components that take part in a joint event, each with its own event."""
    return [(component, event) for component, event in enumerate(joint.parts) if event is not None]


def find_violated_invariant(model: Model, state: GlobalState) -> Property | None:
    """Return the first invariant that does not hold in a state, if any."""
    for invariant in model.always:
        if any(has_result(invariant, False, [*combinations(state.locals, get_arity(invariant, len(state.locals)))])):
            return invariant
    return None


def _apply_events(model: Model, state: GlobalState, move: Move, budgets: Budgets | str) -> Reached | str | None:
    taken = []
    for component, event in move.events:
        step = model.system.step(component, state.locals[component], event)
        if step is None:
            return None
        taken.append(Taken(component, event, step))
    if bound := _find_step_bound(model, move.name, taken):
        return bound
    return budgets if isinstance(budgets, str) else _complete_action(model, state, move.name, None, taken, budgets)


def _find_step_bound(model: Model, name: str, taken: Iterable[Taken]) -> str | None:
    """Return the first bound that one of these steps exceeds, if any."""
    bound = next((local_step.step.beyond for local_step in taken if local_step.step.beyond is not None), None)
    if bound not in (None, MESSAGES, LINK, *model.bounds):
        raise make_unknown_bound_error(name, str(bound))
    return bound


def _deliver(model: Model, state: GlobalState, in_flight: UnderWay) -> Reached | str | None:
    message = in_flight.message
    step = model.system.receive(message.to, state.locals[message.to], message)
    if step is None:
        return None
    remaining = state if model.network is Network.KEPT else state._replace(messages=_remove_message(state.messages, in_flight))
    taken = [Taken(message.to, message, step)]
    return _find_step_bound(model, RECEIVE, taken) or _complete_action(model, remaining, RECEIVE, message, taken, state.budgets)


def _drop_or_duplicate(state: GlobalState, name: str, in_flight: UnderWay, budgets: Budgets) -> tuple[Action, GlobalState]:
    index = state.messages.index(in_flight)
    doubled = (*state.messages[:index], in_flight, *state.messages[index:])
    messages = _remove_message(state.messages, in_flight) if name == _NETWORK[DROP] else doubled
    return Action(name, in_flight.message, ()), GlobalState(state.locals, messages, budgets)


def _list_deliverable(model: Model, state: GlobalState) -> Iterable[UnderWay]:
    """Return the distinct messages that may be delivered next. On a FIFO link that is only the oldest."""
    if model.network is not Network.FIFO:
        return dict.fromkeys(state.messages)
    oldest: dict[tuple[int, int], UnderWay] = {}
    for message in state.messages:
        oldest.setdefault(_get_link(message), message)
    return oldest.values()


def _get_link(in_flight: UnderWay) -> tuple[int, int]:
    return in_flight.sender, in_flight.message.to


def _complete_action(
    model: Model, state: GlobalState, name: str, message: Message | None, taken: list[Taken], budgets: Budgets
) -> Reached | str | None:
    """Apply these local steps and all that their synchronous messages cause. Returns None if a receiver rejects one."""
    locals_ = list(state.locals)
    for local_step in taken:
        locals_[local_step.component] = local_step.step.state
        state = _cut(state, local_step)
    waiting = deque([(local_step.component, sent) for local_step in taken for sent in local_step.step.sends])
    newly_in_flight = []
    while waiting:
        sender, sent = waiting.popleft()
        if not sent.synchronous:
            newly_in_flight.append(UnderWay(sent, sender if model.network is Network.FIFO else ANY_SENDER))
            continue
        step = model.system.receive(sent.to, locals_[sent.to], sent)
        if step is None:
            return None
        if step.beyond is not None:
            return _find_step_bound(model, RECEIVE, [Taken(sent.to, sent, step)])
        if len(taken) >= model.chain_max:
            raise make_endless_chain_error(model, taken[0].component, name)
        taken.append(Taken(sent.to, sent, step))
        locals_[sent.to] = step.state
        state = _cut(state, taken[-1])
        waiting += [(sent.to, further) for further in step.sends]
    return Action(name, message, tuple(taken)), GlobalState(tuple(locals_), _add_messages(model, state, newly_in_flight), budgets)


def make_endless_chain_error(model: Model, component: int, event: str) -> ValueError:
    """Return the error for an action that has more local steps than `chain_max`."""
    cause = f"{model.component_names[component]}, {event}: {model.chain_max} local steps in one"
    return ValueError(f"{cause}: expected that synchronous messages come to an end, or a greater chain_max")


def make_unknown_budget_error(event: str, name: str) -> ValueError:
    """Return the error for an event that takes from a budget which the model does not have."""
    return ValueError(f"event {event} costs {name!r}, and the model has no budget of that name")


def make_unknown_bound_error(event: str, name: str) -> ValueError:
    """Return the error for a step beyond a bound which the model does not have."""
    return ValueError(f"a step of {event} is beyond {name!r}, and the model has no bound of that name")


def _cut(state: GlobalState, taken: Taken) -> GlobalState:
    """Remove the messages in flight on the connections that a step breaks."""
    broken = {link for other in taken.step.cuts for link in ((taken.component, other), (other, taken.component))}
    if not broken:
        return state
    return state._replace(messages=tuple(message for message in state.messages if _get_link(message) not in broken))


def _add_messages(model: Model, state: GlobalState, sent: list[UnderWay]) -> tuple[UnderWay, ...]:
    """Return the messages in flight including the `sent` ones, in canonical order."""
    if model.network is Network.KEPT:
        sent = [message for message in dict.fromkeys(sent) if message not in state.messages]
    key = _get_link if model.network is Network.FIFO else repr
    return tuple(sorted((*state.messages, *sent), key=key))  # sorting is stable: on a link the newest comes last


def _remove_message(messages: tuple[UnderWay, ...], in_flight: UnderWay) -> tuple[UnderWay, ...]:
    index = messages.index(in_flight)
    return messages[:index] + messages[index + 1 :]


def _spend(model: Model, budgets: Budgets, move: Move) -> Budgets | str:
    """Return the budgets after a move, or the name of one that is exhausted."""
    for name in list_budget_names(move.costs):
        if name not in model.budgets:
            raise make_unknown_budget_error(move.name, name)
        left = decrement_budget(budgets, list(model.budgets).index(name))
        if left is None:
            return name
        budgets = left
    return budgets


def decrement_budget(budgets: Budgets, position: int) -> Budgets | None:
    """Return the budgets with the one at `position` reduced by one, or None if it is exhausted."""
    left = budgets[position]
    if left is None:
        return budgets
    return (*budgets[:position], left - 1, *budgets[position + 1 :]) if left else None
