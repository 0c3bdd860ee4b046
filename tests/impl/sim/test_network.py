"""What networks promise: order, loss, duplication, delay, cuts; and the held network of scripts."""

from typing import Any

import pytest

from kubeproof.impl.sim.network import Conditions, HeldNetwork, Network
from kubeproof.impl.sim.world import World

pytestmark = pytest.mark.fast


COUNT = 200


def sent(network: Network, world: World, count: int = COUNT) -> list[int]:
    """What endpoint b receives when endpoint a sends it 0, 1, 2, ..."""
    received: list[int] = []
    network.attach("b", received.append)
    for number in range(count):
        network.send("a", "b", number)
    world.run()
    return received


def test_a_link_keeps_its_order() -> None:
    world = World(1)
    assert sent(Network(world), world) == list(range(COUNT))


def test_late_messages_are_overtaken_but_arrive() -> None:
    world = World(1)
    network = Network(world)
    network.conditions.late = 0.3
    received = sent(network, world)
    assert sorted(received) == list(range(COUNT)) != received


def test_lost_messages_are_observed_and_the_sender_does_not_know() -> None:
    world = World(1)
    seen: list[Any] = []
    network = Network(world, lambda what, sender, receiver, message: seen.append((what, sender, receiver, message)))
    network.conditions.loss = 0.5
    received = sent(network, world)
    assert 0 < len(received) < COUNT
    assert sorted(received + [number for _, _, _, number in seen]) == list(range(COUNT))
    assert {(what, sender, receiver) for what, sender, receiver, _ in seen} == {("drop", "a", "b")}


def test_duplicates_arrive_twice_and_are_observed() -> None:
    world = World(1)
    seen: list[Any] = []
    network = Network(world, lambda what, _sender, _receiver, message: seen.append((what, message)))
    network.conditions.duplicate = 1.0
    assert sorted(sent(network, world, 3)) == [0, 0, 1, 1, 2, 2]
    assert seen == [("duplicate", 0), ("duplicate", 1), ("duplicate", 2)]


def test_a_cut_link_loses_what_is_sent_but_not_what_is_under_way() -> None:
    world = World(1)
    received: list[str] = []
    network = Network(world)
    network.attach("a", received.append)
    network.attach("b", received.append)
    assert network.send("a", "b", "before")
    network.cut(["a"], ["b"])
    assert not network.send("a", "b", "lost")
    assert network.send("b", "a", "other way")
    network.heal()
    assert network.send("a", "b", "after")
    world.run()
    assert sorted(received) == ["after", "before", "other way"]


def test_each_partition_restores_its_own_links() -> None:
    network = Network(World(1))
    network.cut(["a", "b"], ["c"])
    network.cut(["a"], ["c", "d"])
    network.restore(["a", "b"], ["c"])
    assert [network.send(*link, "") for link in ("ac", "ad", "bc")] == [False, False, True]
    network.heal()
    network.restore(["a"], ["c", "d"])
    assert network.send("a", "c", "")


def test_swallowed_messages_are_lost() -> None:
    world = World(1)
    network = Network(world)
    network.swallow = lambda message: message % 2 == 0
    assert sent(network, world, 5) == [1, 3]


def test_nobody_there() -> None:
    world = World(1)
    seen: list[Any] = []
    network = Network(world, lambda what, _sender, _receiver, message: seen.append((what, message)))
    network.attach("b", seen.append)
    network.send("a", "b", "x")
    network.detach("b")
    world.run()
    assert (seen, network.delivered) == ([("drop", "x")], 0)


def test_a_held_network_delivers_what_a_script_wants() -> None:
    network = HeldNetwork()
    received: list[str] = []
    network.attach("b", received.append)
    for message in ("x", "y", "z"):
        network.send("a", "b", message)
    assert network.deliver(lambda held: held.message != "y") == 2
    assert network.duplicate(lambda _: True) == 1
    assert network.drop(lambda _: True) == 2
    assert (received, network.held) == (["x", "z"], [])


def test_what_a_delivery_causes_stays_held() -> None:
    network = HeldNetwork()
    network.attach("b", lambda _: network.send("b", "a", "answer"))
    network.send("a", "b", "question")
    assert network.deliver(lambda _: True) == 1
    assert network.held == [("b", "a", "answer")]


@pytest.mark.parametrize(("late", "lag", "arrival_ms"), [(0, None, 103), (1, None, 123), (0, lambda *_: 7, 110)])
def test_the_delays_of_a_message_add_up(late, lag, arrival_ms):
    world = World(1)
    world.run(100)
    network = Network(world)
    network.conditions = Conditions(late=late, delay_ms=(3, 3), late_ms=(20, 20))
    network.lag = lag
    assert sent(network, world, 1) == [0]
    assert (world.now_ms, network.delivered) == (arrival_ms, 1)


def test_a_link_is_cut_if_either_direction_is():
    events = []
    network = Network(World(1), lambda *event: events.append(event))
    network.cut(["a"], ["b"])
    assert [network.is_cut(*link) for link in ("ab", "ba", "ac")] == [True, True, False]
    assert [network.send(*link, 1) for link in ("ab", "ba")] == [False, True]
    assert events == [("drop", "a", "b", 1)]


def test_faults_that_are_off_take_no_random_numbers():
    """Otherwise a new kind of fault would change the run of each known seed."""
    world, expected = World(1), World(1).stream("network")
    network = Network(world)
    network.conditions.delay_ms = 1, 10**6
    for _ in range(2):
        arrival_ms = world.now_ms + expected.between(1, 10**6)
        sent(network, world, 1)
        assert world.now_ms == arrival_ms


def test_a_held_network_observes_what_it_does_not_simply_deliver():
    events = []
    network = HeldNetwork(lambda what, *_: events.append(what))
    network.attach("b", events.append)
    network.detach("b")
    network.send("a", "b", 1)
    network.duplicate(bool)
    network.deliver(bool)
    network.send("a", "b", 2)
    network.drop(bool)
    assert events == ["duplicate", "drop", "drop", "drop"]


def test_only_some_messages_are_duplicated_or_late():
    world, arrivals_ms = World(1), []
    network = Network(world)
    network.conditions = Conditions(duplicate=0.5, late=0.5, delay_ms=(1, 1), late_ms=(20, 20))
    network.attach("b", lambda _: arrivals_ms.append(world.now_ms))
    for number in range(COUNT):
        network.send("a", "b", number)
    world.run()
    assert {*arrivals_ms} == {1, 21}
    assert COUNT < len(arrivals_ms) < 2 * COUNT


def test_withdrawn_messages_arrive_later_and_before_those_that_follow() -> None:
    world = World(1)
    network = Network(world)
    received: list[tuple[str, int]] = []
    network.attach("b", received.append)
    for number in range(3):
        network.send("a", "b", ("a", number))
    assert network.find_arrival() == ("a", "b", ("a", 0))
    network.send("c", "b", ("c", 0))
    for held in network.withdraw("a", "b"):
        network.deliver_after(100, held)
    network.send("a", "b", ("a", 3))
    world.run(99)
    assert received == [("c", 0)]
    world.step()
    assert (world.now_ms, received[1:]) == (100, [("a", 0)])
    world.run()
    assert received[1:] == [("a", number) for number in range(4)]
