"""Black-box differential testing of any Raft implementation against impl/raft, for `kubeproof compare`.

`agreement` needs a program that encodes its whole state like the reference. This module compares only what can be observed from
outside: role, term, log and other public state, and the envelope of each message (all but its body).

The two implementations run in pairs. A pair has a state of each, and its messages have a body of each, so neither needs to
read the other's. Bodies are compared by their effects at the receiver. A cluster of pairs is explored like any other, so each
difference is reached by a real run.

The `type` of a message is compared only if it is one of etcd's names.
"""

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes import protocol
from kubeproof.conformance.nodes.encoding import decode_message
from kubeproof.conformance.nodes.node import Answer, Event, Node, Observed, Panic, Sent, State
from kubeproof.conformance.nodes.outcome import Cause, Died, Difference, Outcome, Reached, find_difference
from kubeproof.impl.raft.types import MessageType


class Pair(NamedTuple):
    """A state or a message of the reference, and its counterpart."""

    ours: Hashable
    theirs: Hashable


Result = Answer | Died | None
"""None if the step is not enabled."""


@dataclass
class Pairs:
    """A node that consists of the reference and another one. A step in which they differ is noted, and not taken."""

    ours: Node
    theirs: Node
    compared: dict[Hashable, Difference | None] = field(default_factory=dict)
    _histories: dict[tuple[int, State], tuple[Cause, ...]] = field(default_factory=dict)

    @property
    def name(self) -> str:
        return f"{self.ours.name} and {self.theirs.name}"

    def list_differences(self) -> list[Difference]:
        """Return the differences in the steps that were compared."""
        return [found for found in self.compared.values() if found is not None]

    def compare_initial_states(self, number: int) -> Difference | None:
        """Compare the first states of a member."""
        ours, theirs = self.initial(number)
        return find_difference(number, None, "init", *self._normalize_outcomes(number, Answer(ours), Answer(theirs)))

    # ---- the interface of a node

    def initial(self, number: int) -> Pair:
        """Return the first states of both."""
        return Pair(self.ours.initial(number), self.theirs.initial(number))

    def events(self, number: int, state: State) -> Iterable[Event]:
        """Return the reference's events, which are those that the scenario allows."""
        return self.ours.events(number, _cast_pair(state).ours)

    def step(self, number: int, state: State, event: Event) -> Answer | None:
        """Take an event in both."""
        before = _cast_pair(state)
        ours = _catch_panic(lambda: self.ours.step(number, before.ours, event))
        is_offered = event in self.theirs.events(number, before.theirs)
        theirs = _catch_panic(lambda: self.theirs.step(number, before.theirs, event)) if is_offered else None
        return self._compare_and_pair(number, before, event, system.Event(*event), ours, theirs)

    def receive(self, number: int, state: State, sender: int, message: Sent) -> Answer | None:
        """Deliver to each its own message."""
        before = _cast_pair(state)
        (our_message, their_message) = _cast_pair(message.body)
        assert isinstance(our_message, Sent)
        assert isinstance(their_message, Sent)
        ours = _catch_panic(lambda: self.ours.receive(number, before.ours, sender, our_message))
        theirs = _catch_panic(lambda: self.theirs.receive(number, before.theirs, sender, their_message))
        return self._compare_and_pair(
            number, before, message, system.Message(number - 1, decode_message(str(our_message.body))), ours, theirs
        )

    def observe(self, number: int, state: State) -> Observed:
        """Return the reference's observation, which is that of both."""
        return self.ours.observe(number, _cast_pair(state).ours)

    # ---- comparison

    def _compare_and_pair(
        self, number: int, before: Pair, step: Hashable, cause: Cause, ours: Result, theirs: Result
    ) -> Answer | None:
        """Record whether the two results differ. If they agree, return them as one step of the pair."""
        history = self._histories.get((number, before), ())
        observed = _encode_public_state(self.observe(number, before))
        found = find_difference(number, observed, cause, *self._normalize_outcomes(number, ours, theirs), history)
        self.compared[number, before, step] = found
        if found is not None or ours is None:
            return None
        if isinstance(ours, Died):
            raise Panic(ours.panic)
        assert isinstance(theirs, Answer)
        reached = Pair(ours.state, theirs.state)
        if reached != before:
            self._histories.setdefault((number, reached), (*history, cause))
        sends = zip(_sort_by_receiver(ours), _sort_by_receiver(theirs), strict=True)
        return Answer(reached, tuple([one._replace(body=Pair(one, other)) for one, other in sends]))

    def _normalize_outcomes(self, number: int, ours: Result, theirs: Result) -> tuple[Outcome, Outcome]:
        """Reduce two results to what is compared."""
        if isinstance(ours, Died) and isinstance(theirs, Died):
            return ours, ours  # The texts of two panics need not agree.
        one = _observe_outcome(self.ours, number, ours)
        other = _observe_outcome(self.theirs, number, theirs)
        if isinstance(ours, Answer) and isinstance(theirs, Answer):
            assert isinstance(one, Reached)
            assert isinstance(other, Reached)
            # Not every implementation has a next index. It is then omitted on both sides.
            if any(peer.next_index is None for peer in self.theirs.observe(number, theirs.state).progress):
                one = one._replace(told=_encode_public_state(self.ours.observe(number, ours.state), has_next_index=False))
            if len(one.sends) == len(other.sends):
                other = other._replace(sends=tuple(map(_align_type, one.sends, other.sends)))
        return one, other


def _cast_pair(value: object) -> Pair:
    assert isinstance(value, Pair)
    return value


def _catch_panic(step: Callable[[], Answer | None]) -> Result:
    try:
        return step()
    except Panic as panic:
        return Died(str(panic))


def _sort_by_receiver(result: Answer) -> list[Sent]:
    """Return a step's messages. Only the order of those to the same receiver can be observed."""
    return sorted(result.sends, key=lambda message: message.to)


def _observe_outcome(node: Node, number: int, result: Result) -> Outcome:
    if not isinstance(result, Answer):
        return result
    envelopes = [message._replace(body="null", term=message.term or None) for message in _sort_by_receiver(result)]
    return Reached(_encode_public_state(node.observe(number, result.state)), tuple(envelopes))


def _align_type(ours: Sent, theirs: Sent) -> Sent:
    """Ignore the type of their message, unless it is one of the reference's names."""
    return theirs if theirs.type in MessageType.__members__ else theirs._replace(type=ours.type)


def _encode_public_state(observed: Observed, *, has_next_index: bool = True) -> bytes:
    """Encode an observation without the data of entries, which each implementation makes up by itself."""
    progress = [protocol.Progress(node, match, next_ if has_next_index else None) for node, match, next_ in observed.progress]
    return protocol.encode_canonically(
        protocol.Observation(
            observed.role.value,
            observed.term,
            tuple([protocol.Entry(entry.index, entry.term) for entry in observed.log]),
            observed.commit_index,
            observed.voted_for,
            observed.leader,
            tuple(sorted(progress, key=lambda peer: peer.node)),
        )
    )
