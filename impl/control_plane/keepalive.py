"""Connections as TCP and client-go's HTTP/2 keep them: a silent one stalls, and is given up only after up to 45 s.

A client sends a ping when it has heard nothing for 30 s, and closes the connection if that gets no response in 15 s
(apimachinery, pkg/util/net/http.go). Until then TCP retransmits, so a shorter partition only delays messages. Connections to
etcd are treated alike, although their ping has only 10 s.
"""

from typing import Any

from kubeproof.impl.control_plane.machine import Connections, Process
from kubeproof.impl.release import Release
from kubeproof.impl.sim.network import Held, Network
from kubeproof.impl.sim.world import World

IDLE_MS = 30_000
DEAD_CONNECTION_MS = IDLE_MS + 15_000
RETRANSMISSION_MS = 1000


class Stall:
    """A silent connection, with the messages that wait in it. If a process has ended, it can only be reset."""

    def __init__(self, deadline_ms: int) -> None:
        self.deadline_ms = deadline_ms
        self.held: list[Held] = []
        self.has_ended = False


class StallingConnections(Connections):
    """The connections with the timeouts of Kubernetes."""

    def __init__(self, world: World, network: Network, release: Release, *, is_fenced: bool = False) -> None:
        super().__init__(world, network, release, is_fenced=is_fenced)
        self._stalls: dict[frozenset[str], Stall] = {}
        self._used_ms: dict[frozenset[str], int] = {}

    def transmit(self, sender: str, receiver: str, message: Any) -> None:
        """Send a message, or hold it while the connection is silent."""
        pair = frozenset((sender, receiver))
        if pair in self._broken:
            return
        if pair in self._stalls or not self.are_linked(sender, receiver):
            self._stall(sender, receiver).held.append(Held(sender, receiver, message))
        else:
            self._used_ms[pair] = self._world.now_ms
            self.network.send(sender, receiver, message)

    def ended(self, process: Process) -> None:
        """Also discard what the process has sent into silent connections."""
        super().ended(process)
        for pair, stall in self._stalls.items():
            if process.name in pair:
                stall.has_ended = True

    def _lose(self, client: str, process: Process) -> None:
        if not self.are_linked(client, process.name):
            self._stall(client, process.name).has_ended = True
        else:
            self.reset(client, process.name)

    def _stall(self, one: str, other: str) -> Stall:
        pair = frozenset((one, other))
        if pair not in self._stalls:
            now_ms = self._world.now_ms
            idle_ms = (now_ms - self._used_ms.get(pair, now_ms)) % IDLE_MS  # Earlier pings had their responses.
            self._stalls[pair] = Stall(now_ms - idle_ms + DEAD_CONNECTION_MS)
            self._world.after(RETRANSMISSION_MS, self._retransmit, one, other, self._stalls[pair])
        return self._stalls[pair]

    def _retransmit(self, one: str, other: str, stall: Stall) -> None:
        pair = frozenset((one, other))
        if self._stalls.get(pair) is not stall:
            return
        left_ms = stall.deadline_ms - self._world.now_ms
        if left_ms > 0 and not self.are_linked(one, other):
            self._world.after(min(RETRANSMISSION_MS, left_ms), self._retransmit, one, other, stall)
        elif left_ms <= 0 or stall.has_ended:
            self.reset(one, other)
        else:
            del self._stalls[pair]
            for held in stall.held:
                self.transmit(*held)

    def paused(self, process: Process) -> None:
        """Let the peers of a process give it up if it does not respond to their pings."""
        self._world.after(DEAD_CONNECTION_MS, self._give_up, process, self._world.now_ms)

    def _give_up(self, process: Process, paused_at_ms: int) -> None:
        if process.is_paused and process.paused_at_ms == paused_at_ms:
            for peer in process.peers:
                self.reset(peer, process.name)

    def _broke(self, one: str, other: str) -> None:
        pair = frozenset((one, other))
        self._stalls.pop(pair, None)
        self._used_ms.pop(pair, None)
        super()._broke(one, other)
