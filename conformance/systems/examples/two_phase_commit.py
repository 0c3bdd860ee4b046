"""An example model for `kubeproof explore`: two-phase commit, with one coordinator and N resource managers.

It follows Gray and Lamport, "Consensus on Transaction Commit". The invariant is that no participant commits while another
aborts. Messages are a growing set, as in their TLA+ specification: what was once sent may be received at any later time, again
and again.
"""

from collections.abc import Hashable, Iterator
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Model, Network, Property, Step

COORDINATOR = 0
PREPARE = Event("prepare")
ABORT = Event("abort")
COMMIT = Event("commit")


class Coordinator(NamedTuple):
    """The coordinator: what it has decided, and which managers it knew to be prepared by then."""

    state: str = "undecided"
    prepared: frozenset[int] = frozenset()


class TwoPhaseCommit:
    """Component 0 is the coordinator, the others are managers: working, prepared, committed or aborted."""

    def __init__(self, managers: int) -> None:
        self.managers = tuple(range(1, managers + 1))

    def initial(self) -> tuple[Hashable, ...]:
        """Return the initial states, in which nothing is prepared or decided."""
        return (Coordinator(), *("working" for _ in self.managers))

    def events(self, _component: int, state: Hashable) -> Iterator[Event]:
        """A manager decides by itself until it is prepared, the coordinator until it has decided."""
        if isinstance(state, Coordinator):
            if state.state == "undecided":
                yield ABORT
                if state.prepared == frozenset(self.managers):
                    yield COMMIT
        elif state == "working":
            yield PREPARE
            yield ABORT

    def step(self, component: int, state: Hashable, event: Event) -> Step | None:
        """Apply an event: the coordinator announces its decision, or a manager prepares or aborts."""
        if isinstance(state, Coordinator):
            decision = "committed" if event is COMMIT else "aborted"
            return Step(state._replace(state=decision), tuple(Message(manager, decision) for manager in self.managers))
        if event is PREPARE:
            return Step("prepared", (Message(COORDINATOR, component),))
        return Step("aborted")

    def receive(self, _component: int, state: Hashable, message: Message) -> Step | None:
        """The coordinator collects who is prepared until it has decided, managers follow its decision."""
        if not isinstance(state, Coordinator):
            return Step(message.body)
        if state.state != "undecided":
            return Step(state)
        assert isinstance(message.body, int)
        return Step(state._replace(prepared=state.prepared | {message.body}))


def get_outcome(state: Hashable) -> Hashable:
    """Return whether a participant is undecided, working, prepared, committed or aborted."""
    return state.state if isinstance(state, Coordinator) else state


def are_consistent(one: Hashable, other: Hashable) -> bool:
    """No participant has committed while another has aborted."""
    return {get_outcome(one), get_outcome(other)} != {"committed", "aborted"}


def make_agreement_witness(decision: str) -> Property:
    """Return the witness that all participants can reach this decision."""
    return Property(f"all_{decision}", f"All have {decision}.", lambda *all_: {*map(get_outcome, all_)} == {decision}, None)


def model(managers: int = 3) -> Model:
    """Build the model with this many resource managers."""
    return Model(
        TwoPhaseCommit(managers),
        ("coordinator", *(f"manager {number}" for number in range(1, managers + 1))),
        Network.KEPT,
        messages_max=2 * managers,
        always=(Property("consistent", "No resource manager commits while another aborts.", are_consistent, 2),),
        sometimes=(make_agreement_witness("committed"), make_agreement_witness("aborted")),
    )
