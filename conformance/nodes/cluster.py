"""Builds the model that `kubeproof explore --node` searches: a cluster of a third-party Raft implementation.

An adapter (node.py) knows only how to take one step of one node. This module adds the rest: a network of FIFO connections or of
datagrams, its faults, the budgets that limit how often each event happens, and the properties to check.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore.system import (
    DROP,
    DUPLICATE,
    LINK,
    MESSAGES,
    Action,
    Event,
    Local,
    Message,
    Model,
    Narrated,
    Network,
    Step,
    Symmetry,
)
from kubeproof.conformance.nodes import causes, properties
from kubeproof.conformance.nodes.member import Member, Panicked, advance_member
from kubeproof.conformance.nodes.narration import describe_changes, format_briefly, name_message
from kubeproof.conformance.nodes.node import (
    CAMPAIGN,
    HEARTBEAT,
    PROPOSE,
    RESTART,
    Answer,
    Node,
    Observed,
    Panic,
    Renaming,
    Sent,
    State,
)
from kubeproof.conformance.nodes.node import Event as NodeEvent
from kubeproof.conformance.run.results.result import InvalidInput

BREAK = "break"
BREAKS = "breaks"
RECEIVE = "receive"
COSTS = {PROPOSE: "proposals", RESTART: "restarts", HEARTBEAT: "heartbeats"}
"""The budget that each event of a node consumes. Other events are unlimited."""
NETWORK = (BREAKS, DROP, DUPLICATE)
CAUSES = {
    CAMPAIGN: "times out",
    HEARTBEAT: "sends heartbeats",
    PROPOSE: "receives a proposal from a client",
    RESTART: "crashes and restarts",
    "write": "completes a write to its disk",
}
"""What a member does in the events that nodes commonly have."""


class Delivered(NamedTuple):
    """A message in flight, with its sender."""

    sender: int
    message: Sent


@dataclass(frozen=True)
class Cluster:
    """The system: a component for each node. If nodes are `connected`, a broken connection loses its messages in flight.

    Events that consume a budget in `never` do not happen. A failure whose key is `known` is no violation, so a search goes on
    to the other causes of the same property.
    """

    node: Node
    members: int
    terms: int
    candidates: int
    connected: bool
    never: frozenset[str]
    costs: Mapping[str, str] = field(default_factory=lambda: COSTS)
    known: frozenset[str] = frozenset()
    _seen: dict[tuple[int, State], Observed] = field(default_factory=dict)

    def initial(self) -> tuple[Local, ...]:
        """Return nodes that have just started."""
        return tuple([Member(number, self.node.initial(number)) for number in range(1, self.members + 1)])

    def observe(self, member: Member) -> Observed:
        """Return the observation of a member. Each state is observed once."""
        key = member.number, member.state
        if key not in self._seen:
            self._seen[key] = self.node.observe(*key)
        return self._seen[key]

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Yield the events of a node, and breaks of its connections to members with higher numbers."""
        return (event for event in self._generate_events(component, state) if event.costs not in self.never)

    def _generate_events(self, component: int, state: Local) -> Iterator[Event]:
        if isinstance(state, Member):
            for name, argument in self.node.events(state.number, state.state):
                if name != CAMPAIGN or state.number <= self.candidates:
                    yield Event(name, argument, self.costs.get(name))
        if self.connected:
            for other in range(component + 1, self.members):
                yield Event(BREAK, other, BREAKS)

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Take one of these events."""
        if event.name == BREAK:
            assert isinstance(event.argument, int)
            return Step(state, cuts=(event.argument,))
        assert isinstance(state, Member)
        if event.name == CAMPAIGN and self.observe(state).term >= self.terms:
            return Step(state, beyond="terms")
        own = NodeEvent(event.name, event.argument)
        step = self._take_step(state, event, lambda: self.node.step(state.number, state.state, own))
        if step is not None and event.name == RESTART and self.connected:
            step = step._replace(cuts=tuple([other for other in range(self.members) if other != component]))
        return step

    def receive(self, component: int, state: Local, message: Message) -> Step | None:  # noqa: ARG002
        """Deliver a message to a node. A node that has panicked ignores it."""
        if not isinstance(state, Member):
            return Step(state)
        body = message.body
        assert isinstance(body, Delivered)
        return self._take_step(state, message, lambda: self.node.receive(state.number, state.state, body.sender, body.message))

    def _take_step(self, member: Member, cause: Event | Message, call_node: Callable[[], Answer | None]) -> Step | None:
        try:
            result = call_node()
        except Panic as panic:
            # A member that has panicked takes no further step, so nothing is lost without this one.
            is_known = causes.make_key("no_panic", causes.name_panic(str(panic))) in self.known
            return None if is_known else Step(Panicked(member.number, str(panic)))
        if result is None:
            return None
        reached = self.node.observe(member.number, result.state)
        event = RECEIVE if isinstance(cause, Message) else cause.name
        state = advance_member(member, self.observe(member), reached, result, event)
        if state.broken and self.known:
            keys = {name: causes.make_key(name, _name_cause(cause)) for name in state.broken}
            if any(key + causes.AND_LATER in self.known for key in keys.values()):
                return None
            state = state._replace(broken=tuple([name for name, key in keys.items() if key not in self.known]))
        return Step(state, tuple([Message(sent.to - 1, Delivered(member.number, sent)) for sent in result.sends]))


def _name_cause(cause: Event | Message) -> str:
    if isinstance(cause, Event):
        return causes.name_step(cause.name)
    assert isinstance(cause.body, Delivered)
    return causes.name_step(cause.body.message.type)


def model(
    node: Node,
    members: int,
    terms: int,
    budgets: Mapping[str, int | None],
    *,
    candidates: int = 0,
    capacity: int = 0,
    messages: int = 0,
    leaves_out: Collection[str] = (),
    costs: Mapping[str, str] = COSTS,
    recovery: bool = False,
    symmetry: bool = False,
) -> Model:
    """Build a cluster of `members` nodes of the same implementation. No node campaigns beyond term `terms`.

    - `budgets` limit how often events happen, for all members together. `costs` maps events of nodes to budgets. None is
      unlimited.
    - With a `capacity`, each pair of nodes is connected. Each direction has at most this many messages in flight, which arrive
      in order. `breaks` connections break and are reestablished, which loses their messages in flight.
    - Without a `capacity`, messages are datagrams. At most `messages` are in flight, and arrive in any order; `drops` of them
      are lost, and `duplicates` arrive twice.
    - Only the first `candidates` members campaign; 0 means all.
    - `leaves_out` names properties that are not checked, and the keys of single failures that are not (causes.py).
    - With `recovery`, a leader must also be able to commit: see properties.can_commit.
    - With `symmetry`, states that differ only in the numbers of candidates are equal. InvalidInput if the node cannot be
      renamed.
    """
    network_faults = (BREAKS,) if capacity else (DROP, DUPLICATE)
    # Drop the budgets that are zero, and those for the faults of the other kind of network.
    active_budgets = {
        name: budget for name, budget in budgets.items() if budget != 0 and (name in network_faults or name not in NETWORK)
    }
    never = frozenset((*costs.values(), BREAKS)) - active_budgets.keys()
    finite = tuple([name for name, budget in active_budgets.items() if budget is not None])
    known = frozenset(key for key in leaves_out if key.startswith(tuple(f"{name}: " for name in properties.WITH_CAUSES)))
    cluster = Cluster(node, members, terms, candidates or members, capacity > 0, never, costs, known)
    return Model(
        cluster,
        tuple([f"member {number}" for number in range(1, members + 1)]),
        Network.FIFO if capacity else Network.CONSUMED,
        capacity * members * (members - 1) if capacity else messages,
        capacity or None,
        active_budgets,
        symmetry=_build_symmetry(node, candidates or members) if symmetry else None,
        always=properties.list_invariants(cluster.observe, {*leaves_out} - known),
        sometimes=properties.list_witnesses(cluster.observe, proposes=COSTS[PROPOSE] in active_budgets),
        recoverable=(properties.define_can_commit(cluster.observe, finite),) if recovery else (),
        describe=Describer(cluster).describe,
        narrate=Describer(cluster).narrate,
        bounds={"terms": terms},
        set_by=dict.fromkeys((MESSAGES, LINK), "capacity" if capacity else "messages"),
        faults=(RESTART, BREAK),
        timeouts=(CAMPAIGN, HEARTBEAT),
    )


def _build_symmetry(node: Node, alike: int) -> Symmetry:
    """Make the symmetry of the first `alike` members, which differ only in their numbers."""
    if not isinstance(node, Renaming):
        raise InvalidInput("symmetry", None, f"expected a node that can be renamed, which {node.name} cannot")

    def rename(value: object, permutation: Sequence[int]) -> object:
        numbers = [component + 1 for component in permutation]
        match value:
            case Member(number, state):
                return value._replace(number=numbers[number - 1], state=node.rename_state(number, state, numbers))
            case Panicked(number):
                return value._replace(number=numbers[number - 1])
            case Delivered(sender, message):
                return Delivered(numbers[sender - 1], node.rename_message(message, numbers))
        raise TypeError(f"no state or message of a cluster: {value}")

    return Symmetry(tuple(range(alike)), rename)


@dataclass(frozen=True, slots=True)
class Describer:
    """Describes local states and messages for people."""

    cluster: Cluster

    def describe(self, value: object) -> str:
        """Describe a value in a short line."""
        match value:
            case Member():
                return _format_observation(self.cluster.observe(value))
            case Panicked(_, reason):
                return f"dead: {reason}"
            case Delivered(sender, message):
                return f"{name_message(message)} from member {sender} to member {message.to}"
        return str(value)

    def narrate(self, path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
        """Word each step of a path by its cause and its effects."""
        return [self._narrate_action(states, action) for states, action in path]

    def _narrate_action(self, states: tuple[Local, ...], action: Action) -> Narrated:
        actor = f"member {action.component + 1}"
        if not action.taken:
            assert action.message is not None
            return Narrated(actor, f"the network {action.name}s {self.describe(action.message.body)}")
        _, cause, step = action.taken[0]
        before = states[action.component]
        clauses = [_describe_cause(cause)]
        code = _name_cause(cause)
        if not isinstance(before, Member):
            clauses.append("stays down")
        elif isinstance(step.state, Panicked):
            clauses.append(f"panics: {step.state.reason}")
            code = causes.name_panic(step.state.reason)
        elif isinstance(step.state, Member):
            clauses += describe_changes(before.number, self.cluster.observe(before), self.cluster.observe(step.state))
        *first, last = clauses
        return Narrated(actor, f"{actor} {', '.join([*first, f'and {last}']) if first else last}", code=code)


def _describe_cause(cause: Event | Message) -> str:
    if isinstance(cause, Message):
        assert isinstance(cause.body, Delivered)
        return f"receives {name_message(cause.body.message)} from member {cause.body.sender}"
    if cause.name == BREAK:
        assert isinstance(cause.argument, int)
        return f"loses its connection to member {cause.argument + 1}, with the messages in flight"
    argument = "" if cause.argument is None else f" ({format_briefly(cause.argument)})"
    return CAUSES.get(cause.name, f"handles its event {cause.name}{argument}")


def _format_observation(observed: Observed) -> str:
    parts = [f"{observed.role.value} in term {observed.term}"]
    if observed.voted_for:
        parts.append(f"voted for {observed.voted_for}")
    parts.append(f"commit index {observed.commit_index}")
    parts.append(_format_log(observed))
    for peer in observed.progress:
        next_index = "" if peer.next_index is None else f" and next {peer.next_index}"
        parts.append(f"member {peer.node} has match index {peer.match_index}{next_index}")
    return ", ".join(parts)


def _format_log(observed: Observed) -> str:
    """Describe a log. Its first entry stands for all up to it, and so for none if its index is 0."""
    entries = [entry for entry in observed.log if entry.index]
    if not entries:
        return "empty log"
    start = f" from index {entries[0].index} on" if entries[0].index > 1 else ""
    return f"log up to index {entries[-1].index} with terms {' '.join(str(entry.term) for entry in entries)}{start}"
