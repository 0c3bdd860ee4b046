"""An example model for `kubeproof explore`: a register on servers that do not replicate it.

Each client writes a value and then reads it back. With one server, every read returns a written value. With two, which clients
use in turn, a client can miss its own write, and the explorer finds that counterexample.
"""

from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.explore.system import Action, Event, Message, Model, Narrated, Property, Step

NOTHING = "nothing"
BEGIN = Event("begin")


class Client(NamedTuple):
    """What a client is doing, and what it has read in the end."""

    phase: str = "idle"
    read: Hashable = NOTHING


class Request(NamedTuple):
    """From a client to a server; `value` is None for a read."""

    client: int
    value: Hashable = None


class Register:
    """Components 0 to servers - 1 are servers, whose state is the value they hold; the others are clients."""

    def __init__(self, servers: int, clients: int) -> None:
        self.servers = servers
        self.clients = clients

    def initial(self) -> tuple[Hashable, ...]:
        """Return the initial states, in which nothing is written yet."""
        return (*(NOTHING for _ in range(self.servers)), *(Client() for _ in range(self.clients)))

    def events(self, _component: int, state: Hashable) -> Iterator[Event]:
        """Offer an idle client the event that starts it."""
        if isinstance(state, Client) and state.phase == "idle":
            yield BEGIN

    def step(self, component: int, _state: Hashable, _event: Event) -> Step | None:
        """Let a client write its own value."""
        return Step(Client("writing"), (Message(component % self.servers, Request(component, f"value {component}")),))

    def receive(self, component: int, state: Hashable, message: Message) -> Step | None:
        """Handle a message. A server responds immediately, and a client reads at the next server when its write is done."""
        request = message.body
        if isinstance(request, Request):
            value = state if request.value is None else request.value
            return Step(value, (Message(request.client, (request.value is None, value)),))
        assert isinstance(request, tuple)
        is_read, value = request
        if is_read:
            return Step(Client("done", value))
        return Step(Client("reading"), (Message((component + 1) % self.servers, Request(component)),))


def reads_a_write(state: Hashable) -> bool:
    """A client has written before it reads, so it cannot find nothing."""
    return not isinstance(state, Client) or state.phase != "done" or state.read != NOTHING


def reads_anothers(state: Hashable, component: int) -> bool:
    """A client has read what another client wrote."""
    return isinstance(state, Client) and state.phase == "done" and state.read not in (NOTHING, f"value {component}")


def narrate(names: Sequence[str], path: Sequence[tuple[object, Action]]) -> list[Narrated]:
    """Word each step of a path."""
    return [Narrated(names[action.component], f"{names[action.component]} {_word(names, action)}") for _, action in path]


def _word(names: Sequence[str], action: Action) -> str:
    if not action.taken:
        return f"has a message in flight, and the network takes the step {action.name!r}"
    state = action.taken[0].step.state
    if not action.sends:
        assert isinstance(state, Client)
        return f"receives the result of its read: {state.read}"
    [sent] = action.sends
    peer = names[sent.to]
    if isinstance(sent.body, Request):
        if sent.body.value is None:
            return f"learns that its write is done, and sends a read to {peer}"
        return f"sends a write of {sent.body.value!r} to {peer}"
    assert action.message is not None
    request = action.message.body
    assert isinstance(request, Request)
    return f"answers the read of {peer} with {state}" if request.value is None else f"stores {state!r}, and tells {peer}"


def model(servers: int = 1, clients: int = 2) -> Model:
    """Build the model with this many servers and clients."""
    names = (*(f"server {number}" for number in range(servers)), *(f"client {number}" for number in range(clients)))
    return Model(
        Register(servers, clients),
        names,
        messages_max=clients,
        narrate=partial(narrate, names),
        always=(Property("reads_a_write", "A client that has written never reads an empty register.", reads_a_write),),
        sometimes=(
            Property(
                "reads_anothers",
                "A client reads what another one wrote.",
                lambda *states: any(reads_anothers(state, component) for component, state in enumerate(states)),
                None,
            ),
        ),
    )
