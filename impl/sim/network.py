"""Networks: messages between named endpoints, which may be lost, duplicated, delayed or cut off."""

from collections import Counter
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass
from itertools import product
from typing import Any, NamedTuple, Protocol

from kubeproof.impl.sim.world import World

Endpoint = Hashable
Receive = Callable[[Any], object]
# Called for messages that are not simply delivered: ("drop" or "duplicate", sender, receiver, message).
Observer = Callable[[str, Any, Any, Any], None]


def unobserved(_what: str, _sender: Endpoint, _receiver: Endpoint, _message: Any) -> None:
    """Ignore the event: the default observer."""


class Transport(Protocol):
    """The interface of a network that components use."""

    def attach(self, endpoint: Endpoint, receive: Receive) -> None: ...

    def detach(self, endpoint: Endpoint) -> None: ...

    def send(self, sender: Endpoint, receiver: Endpoint, message: Any) -> bool: ...


@dataclass(slots=True)
class Conditions:
    """The current behaviour of the network. Probabilities are per message, delays in milliseconds, both bounds included.

    With `late` = 0 a link keeps the order of its messages; a late message may overtake others and be overtaken.
    """

    loss: float = 0.0
    duplicate: float = 0.0
    late: float = 0.0
    delay_ms: tuple[int, int] = (1, 5)
    late_ms: tuple[int, int] = (20, 400)


class Network:
    """Delivers in simulated time. Messages in flight when a link is cut still arrive; messages sent over a cut link are lost."""

    def __init__(self, world: World, observer: Observer = unobserved) -> None:
        self.conditions = Conditions()
        self.delivered = 0
        # Messages for which this returns True are lost, whatever the conditions.
        self.swallow: Callable[[Any], bool] | None = None
        # The milliseconds that a slow link adds, by sender and receiver.
        self.lag: Callable[[Any, Any], int] | None = None
        # Called with the sender, the receiver and each message that is sent.
        self.tap: Callable[[Any, Any, Any], object] | None = None
        self._world = world
        self._stream = world.stream("network")
        self._observe = observer
        self._endpoints: dict[Endpoint, Receive] = {}
        self._cut: Counter[tuple[Endpoint, Endpoint]] = Counter()
        self._last_arrival_ms: dict[tuple[Endpoint, Endpoint], int] = {}

    def attach(self, endpoint: Endpoint, receive: Receive) -> None:
        """Deliver messages for `endpoint` to `receive`."""
        self._endpoints[endpoint] = receive

    def detach(self, endpoint: Endpoint) -> None:
        """Lose the messages that arrive for `endpoint` from now on."""
        self._endpoints.pop(endpoint, None)

    def cut(self, senders: Collection[Endpoint], receivers: Collection[Endpoint]) -> None:
        """Cut every link from a sender to a receiver; a symmetric partition needs a call for each direction."""
        self._cut.update(product(senders, receivers))

    def restore(self, senders: Collection[Endpoint], receivers: Collection[Endpoint]) -> None:
        """Undo such a call. Links that another one has cut stay so."""
        self._cut.subtract(product(senders, receivers))
        self._cut = +self._cut

    def is_cut(self, one: Endpoint, other: Endpoint) -> bool:
        """Whether the link between two endpoints is cut in either direction."""
        return (one, other) in self._cut or (other, one) in self._cut

    def heal(self) -> None:
        """Restore all links."""
        self._cut.clear()

    def send(self, sender: Endpoint, receiver: Endpoint, message: Any) -> bool:
        """Send a message, which arrives once, twice or never. False if the sender can detect that it will not arrive."""
        conditions, stream = self.conditions, self._stream
        if self.tap is not None:
            self.tap(sender, receiver, message)
        if self._cut and (sender, receiver) in self._cut:
            self._observe("drop", sender, receiver, message)
            return False
        if (conditions.loss and stream.chance(conditions.loss)) or (self.swallow is not None and self.swallow(message)):
            self._observe("drop", sender, receiver, message)
            return True
        self._forward(sender, receiver, message)
        if conditions.duplicate and stream.chance(conditions.duplicate):
            self._observe("duplicate", sender, receiver, message)
            self._forward(sender, receiver, message)
        return True

    def find_arrival(self) -> Held | None:
        """Return the message that arrives in the world's next action, if that is an arrival."""
        action, arguments = self._world.peek()
        return Held(*arguments) if action == self._arrive else None

    def withdraw(self, sender: Endpoint, receiver: Endpoint) -> list[Held]:
        """Remove the messages that are in flight on a link, and return them in the order of their arrival."""
        return [Held(*arguments) for arguments in self._world.cancel(self._arrive, sender, receiver)]

    def deliver_after(self, delay_ms: int, held: Held) -> None:
        """Let a withdrawn message arrive after some time. Later messages on its link wait for it."""
        link = held.sender, held.receiver
        self._last_arrival_ms[link] = max(self._last_arrival_ms.get(link, 0), self._world.now_ms + delay_ms)
        self._world.after(delay_ms, self._arrive, *held)

    def _forward(self, sender: Endpoint, receiver: Endpoint, message: Any) -> None:
        conditions, stream, now_ms = self.conditions, self._stream, self._world.now_ms
        arrival_ms = now_ms + stream.between(*conditions.delay_ms)
        if self.lag is not None:
            arrival_ms += self.lag(sender, receiver)
        if conditions.late and stream.chance(conditions.late):
            arrival_ms += stream.between(*conditions.late_ms)
        else:
            link = (sender, receiver)
            arrival_ms = max(arrival_ms, self._last_arrival_ms.get(link, 0))
            self._last_arrival_ms[link] = arrival_ms
        self._world.after(arrival_ms - now_ms, self._arrive, sender, receiver, message)

    def _arrive(self, sender: Endpoint, receiver: Endpoint, message: Any) -> None:
        receive = self._endpoints.get(receiver)
        if receive is None:
            self._observe("drop", sender, receiver, message)
            return
        self.delivered += 1
        receive(message)


class Held(NamedTuple):
    """A message that has not been delivered yet."""

    sender: Any
    receiver: Any
    message: Any


Wanted = Callable[[Held], bool]


class HeldNetwork:
    """Holds every message until a script delivers or drops it; `held` lists them in the order of sending."""

    def __init__(self, observer: Observer = unobserved) -> None:
        self.held: list[Held] = []
        self._observe = observer
        self._endpoints: dict[Endpoint, Receive] = {}

    def attach(self, endpoint: Endpoint, receive: Receive) -> None:
        """Deliver messages for `endpoint` to `receive` when a script releases them."""
        self._endpoints[endpoint] = receive

    def detach(self, endpoint: Endpoint) -> None:
        """Lose the messages that are delivered to `endpoint` from now on."""
        self._endpoints.pop(endpoint, None)

    def send(self, sender: Endpoint, receiver: Endpoint, message: Any) -> bool:
        """Hold the message."""
        self.held.append(Held(sender, receiver, message))
        return True

    def deliver(self, wanted: Wanted) -> int:
        """Deliver the matching held messages, oldest first; the messages they cause stay held. Returns their number."""
        taken = self._take(wanted)
        for sender, receiver, message in taken:
            receive = self._endpoints.get(receiver)
            if receive is None:
                self._observe("drop", sender, receiver, message)
            else:
                receive(message)
        return len(taken)

    def drop(self, wanted: Wanted) -> int:
        """Drop the matching held messages. Returns their number."""
        taken = self._take(wanted)
        for sender, receiver, message in taken:
            self._observe("drop", sender, receiver, message)
        return len(taken)

    def duplicate(self, wanted: Wanted) -> int:
        """Hold a second copy of the matching held messages. Returns their number."""
        copies = [held for held in self.held if wanted(held)]
        for sender, receiver, message in copies:
            self._observe("duplicate", sender, receiver, message)
        self.held += copies
        return len(copies)

    def _take(self, wanted: Wanted) -> list[Held]:
        taken = [held for held in self.held if wanted(held)]
        self.held = [held for held in self.held if not wanted(held)]
        return taken
