"""The network of a storm, which decides what may be delivered next. It loses, repeats, reorders and holds back messages."""

from collections.abc import Iterable, Sequence
from random import Random

from kubeproof.conformance.nodes.long_runs.steps import Packet


class Network:
    """The links between some members. It draws how unreliable it is. `open` has the messages that no fault stops."""

    def __init__(self, numbers: Sequence[int], random: Random) -> None:
        self.open: list[Packet] = []
        self.absent = 0
        """A member that is cut off for long, and so lags behind by whole memberships and snapshots."""
        self._numbers = numbers
        self._random = random
        self._loss = random.choice((0, 0, 0.03, 0.15))
        self._repetition = random.choice((0, 0, 0.05))
        self._disorder = random.choice((0, 0.1, 0.6))
        self._holds_back = random.random() < 0.5
        self._broken: set[tuple[int, int]] = set()
        self._stopped_type = ""
        """Transports have several connections, so heartbeats can pass while entries or snapshots wait."""
        self._types: dict[str, None] = {}
        self._held: list[Packet] = []

    def connects(self, sender: int, receiver: int) -> bool:
        return sender == receiver or ((sender, receiver) not in self._broken and self.absent not in (sender, receiver))

    def send(self, packets: Iterable[Packet]) -> None:
        for packet in packets:
            self._types[packet.message.type] = None
            if packet.message.type == self._stopped_type:
                self._held.append(packet)
            elif self.connects(packet.sender, packet.message.to):
                self.open.append(packet)
            elif self._holds_back:
                self._held.append(packet)

    def take(self) -> Packet | None:
        """Remove an open message, and return it unless it is lost."""
        random = self._random
        position = random.randrange(len(self.open)) if random.random() < self._disorder else 0
        packet = self.open.pop(position)
        if random.random() < self._repetition:
            self._held.append(packet)
        return None if random.random() < self._loss else packet

    def change_fault(self, focus: int) -> None:
        """Replace the fault by none, by broken links, by a stopped type of message, or by a partition, often around `focus`."""
        random = self._random
        links = [(one, other) for one in self._numbers for other in self._numbers]
        self._broken = set()
        self._stopped_type = ""
        [fault] = random.choices(("none", "links", "type", "partition"), (25, 10, 15, 50))
        if fault == "links":
            self._broken = {link for link in links if random.random() < 0.3}
        elif fault == "type" and self._types:
            self._stopped_type = random.choice([*self._types])
        elif fault == "partition":
            first = random.choice((focus, focus, random.choice(self._numbers)))
            group = {first, *random.sample(self._numbers, random.choice((0, 0, 1)))}
            self._broken = {(one, other) for one, other in links if (one in group) != (other in group)}
        self.resend()

    def resend(self) -> None:
        """Decide anew which messages are stopped."""
        packets = [*self.open, *self._held]
        self.open = []
        self._held = []
        self.send(packets)
