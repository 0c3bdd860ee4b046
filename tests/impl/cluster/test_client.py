"""A client sends unique proposals and reads, and waits for a cluster that makes no progress."""

import pytest

from kubeproof.impl.cluster.client import BACKLOG_MAX, Client
from tests.impl.choices import Choices
from tests.impl.cluster.scripts import THREE, commit, notes, script, served


def start(made, *picks, reads):
    """Start a client that proposes every 2 ms, and reads every 6 ms."""
    made.cluster.world.stream = lambda _name: Choices(*picks)
    client = Client(made.cluster, 1, reads=reads)
    client.start()
    return client


@pytest.mark.parametrize(("reads", "proposals", "names"), [(False, "123456", []), (True, "124568", ["r3", "r7"])])
def test_requests_are_numbered_until_the_client_stops(reads, proposals, names):
    made = script()
    client = start(made, reads=reads)
    for time_ms in range(30):
        made.cluster.world.run(time_ms)
        made.settle(*THREE)
        if time_ms == 12:
            client.stop()
    assert notes(made).applied(1) == [f"p{number}" for number in proposals]
    assert [arguments["id"] for _, arguments in served(made)] == names


def test_a_client_waits_for_the_backlog_and_the_read_of_its_member():
    made = script()
    start(made, reads=True)
    made.cluster.world.run(100)
    assert made.member(1).backlog == BACKLOG_MAX
    assert len(notes(made).select("read_request")) == 1


def test_a_client_of_a_follower_waits_for_the_backlog_of_the_leader():
    made = script()
    commit(made, *[b"a"] * BACKLOG_MAX, among=(1,))
    start(made, 1, reads=False)
    made.cluster.world.run(2)
    assert made.network.held == []


def test_a_client_outlasts_an_outage():
    made = script()
    start(made, reads=True)
    for id_ in THREE:
        made.member(id_).pause()
    made.cluster.world.run(6)
    made.member(1).resume()
    made.cluster.world.run(8)
    made.settle(*THREE)
    assert made.member(1).backlog == 1
