"""A silent connection stalls, and client-go closes it 15 s after a ping, which it sends after 30 s without a message."""

import pytest

from kubeproof.impl.control_plane.keepalive import StallingConnections
from tests.impl.control_plane.clusters import Pair, run, wait


@pytest.fixture
def pair():
    pair = Pair(StallingConnections)
    run(pair, 7)
    pair.a.send("b", 0)
    pair.b.send("a", 0)
    pair.run(10)
    assert pair.a.take() == pair.b.take() == [0]
    return pair


def test_a_short_partition_delays_messages_and_keeps_their_order(pair):
    pair.network.cut(["b"], ["a"])
    pair.a.send("b", 1)
    run(pair, 5.5)
    pair.network.heal()
    pair.a.send("b", 2)
    assert pair.b.got == []
    run(pair, 1)
    assert pair.b.got == [1, 2]
    assert wait(pair, lambda: pair.a.got) == 100


@pytest.mark.parametrize(("idle_s", "closed_s"), [(0, 45), (20.5, 24.5), (40, 35)])
def test_a_long_partition_closes_the_connection(pair, idle_s, closed_s):
    run(pair, idle_s)
    pair.network.cut(["a"], ["b"])
    pair.a.send("b", 1)
    assert wait(pair, lambda: pair.a.take() == ["without b"]) == closed_s
    pair.a.send("b", 2)
    assert wait(pair, pair.a.take) == 45.1
    pair.network.heal()
    pair.a.send("b", 3)
    run(pair, 1)
    assert pair.b.got == ["without a", "without a", 3]


def test_a_reset_discards_what_waits_and_what_is_sent_meanwhile(pair):
    pair.network.cut(["a"], ["b"])
    pair.a.send("b", 1)
    pair.network.heal()
    for message in (2, 3):
        pair.connections.reset("a", "b")
        pair.a.send("b", message)
        run(pair, 50)
        assert pair.b.take() == ["without a"]


def test_a_crash_is_noticed_immediately(pair):
    pair.b.crash()
    assert wait(pair, lambda: pair.a.got) == 0.1


def test_a_dead_machine_is_noticed_when_it_is_back(pair):
    pair.b.machine.is_up = False
    pair.b.crash()
    assert wait(pair, lambda: pair.a.got, 10.5) == 10.5
    pair.b.machine.is_up = True
    assert wait(pair, lambda: pair.a.got) <= 1


def test_only_the_messages_of_a_crashed_sender_are_not_retransmitted(pair):
    sender = pair.add("c")
    pair.network.cut(["a", "c"], ["b"])
    pair.a.send("b", 1)
    sender.send("b", 2)
    sender.crash()
    pair.network.heal()
    run(pair, 2)
    assert {*pair.b.got} == {1, "without c"}


@pytest.mark.parametrize("between_s", [1, 60])
def test_only_an_unbroken_pause_closes_the_connection(pair, between_s):
    pair.b.pause()
    run(pair, 30)
    pair.b.resume()
    run(pair, between_s)
    pair.b.pause()
    assert wait(pair, lambda: pair.a.got) == 45.1
