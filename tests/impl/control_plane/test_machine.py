"""Processes stop, stand still and go on; connections break as a whole; clocks differ."""

import pytest

from kubeproof.impl.control_plane.machine import KEEPALIVE_MS, RESET_MS, STALL_MS
from tests.impl.control_plane.clusters import Pair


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


def test_a_message_to_a_process_that_is_down_resets_the_connection_once():
    pair = Pair()
    pair.b.crash()
    pair.run(10)
    assert pair.a.got == []
    pair.a.send("b", 1)
    pair.run(10)
    assert (pair.a.take(), pair.a.peers, pair.b.got) == (["without b"], {}, [])
    pair.connections.reset("a", "b")
    pair.connections.reset("b", "a")
    pair.run(10)
    assert pair.a.got == ["without b"]


def test_a_broken_connection_leaves_the_others_alone():
    pair = Pair()
    other = pair.add("c")
    pair.connections.reset("a", "b")
    pair.a.send("c", 1)
    pair.run(10)
    assert other.got == [1]


def test_a_second_start_or_pause_loses_nothing():
    pair = Pair()
    pair.b.after(0.1, pair.b.receive, "timer")
    pair.b.start()
    pair.b.pause()
    pair.run(200)
    pair.b.pause()
    pair.b.resume()
    assert pair.b.got == ["timer"]


def test_a_process_that_is_down_has_no_timers_and_no_peers_and_needs_its_machine():
    pair = Pair()
    pair.b.send("a", 1)
    pair.b.after(0.1, pair.b.receive, "timer")
    pair.b.crash()
    pair.b.pause()
    pair.b.machine.is_up = False
    pair.b.start()
    assert (pair.b.is_running, pair.b.is_paused, pair.b.peers) == (False, False, {})
    pair.run(200)
    assert pair.b.got == []
    assert not pair.connections.are_linked("a", "b")
    assert not pair.connections.are_linked("b", "a")


@pytest.mark.parametrize(("paused_ms", "got"), [(STALL_MS, [1]), (STALL_MS + 1, [])])
def test_only_a_long_pause_is_a_stall(paused_ms, got):
    pair = Pair()
    pair.b.after_stall = lambda _waiting: []
    pair.run(5000)
    pair.b.pause()
    pair.a.send("b", 1)
    pair.run(paused_ms)
    pair.b.resume()
    assert pair.b.got == got
