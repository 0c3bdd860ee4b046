"""Processes stop, stand still and go on; connections break as a whole; clocks differ."""

from __future__ import annotations

from typing import Any

import pytest

from kubeproof.impl.control_plane.machine import KEEPALIVE_MS, RESET_MS, Connections, Machine, Process
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World


class Peer(Process):
    """Keeps what it has received."""

    def __init__(self, name: str, connections: Connections, world: World) -> None:
        super().__init__(name, Machine(world, f"{name}-host"), connections)
        self.got: list[Any] = []
        self.start()

    def receive(self, message: Any) -> None:
        self.got.append(message)

    def disconnected(self, peer: str) -> None:
        self.got.append(f"without {peer}")


class Pair:
    def __init__(self) -> None:
        self.world = World(1)
        self.network = Network(self.world, lambda *lost: self.connections.lost(*lost))
        self.connections = Connections(self.world, self.network)
        self.a, self.b = (Peer(name, self.connections, self.world) for name in "ab")

    def run(self, ms: int) -> None:
        self.world.run(self.world.now_ms + ms)


def test_no_message_is_lost_in_the_middle() -> None:
    pair = Pair()
    pair.a.send("b", 1)
    pair.run(10)
    pair.network.cut(["a"], ["b"])
    pair.a.send("b", 2)
    pair.network.heal()
    pair.a.send("b", 3)
    pair.run(KEEPALIVE_MS)
    pair.a.send("b", 4)
    pair.run(10)
    assert (pair.a.got, pair.b.got) == (["without b"], [1, "without a", 4])


@pytest.mark.parametrize(("is_up", "after_ms"), [(True, RESET_MS), (False, KEEPALIVE_MS)])
def test_the_end_of_a_process_is_noticed(is_up: bool, after_ms: int) -> None:
    pair = Pair()
    pair.a.send("b", 1)
    pair.run(10)
    pair.b.machine.is_up = is_up
    pair.b.crash()
    pair.run(after_ms - 1)
    assert pair.a.got == []
    pair.run(1)
    assert pair.a.got == ["without b"]


def test_what_comes_during_a_pause_waits() -> None:
    pair = Pair()
    pair.b.after(0.1, pair.b.receive, "timer")
    pair.b.pause()
    pair.a.send("b", 1)
    pair.run(1000)
    assert pair.b.got == []
    pair.b.resume()
    assert pair.b.got == [1, "timer"]


def test_timers_end_with_their_process() -> None:
    pair = Pair()
    pair.b.after(1, pair.b.receive, "timer")
    pair.b.crash()
    pair.b.start()
    pair.run(2000)
    assert pair.b.got == []


def test_clocks_differ() -> None:
    pair = Pair()
    begin, machine = pair.a.machine.now, pair.a.machine
    machine.rate = 2.0
    pair.a.after(2, pair.a.receive, "timer")
    pair.run(1000)
    assert (pair.a.got, machine.now - begin) == (["timer"], 2.0)
    machine.rate, machine.ahead_s = 1.0, -5.0
    pair.run(1000)
    assert (machine.now - begin, machine.wall - begin) == (3.0, -2.0)
