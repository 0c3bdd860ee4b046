"""A load balancer notices each kind of failure after its checks, and gives new connections only to healthy servers."""

import pytest

from kubeproof.impl.control_plane import endpoint
from kubeproof.impl.control_plane.endpoint import Balancer, Endpoint
from kubeproof.impl.control_plane.machine import Machine
from tests.impl.choices import Choices
from tests.impl.control_plane.clusters import Pair, run, wait

NEVER = 100


@pytest.fixture(autouse=True)
def stub_etcd(monkeypatch):
    monkeypatch.setattr(endpoint, "has_etcd", lambda server: server.has_etcd)


def start(**settings):
    """Return two servers and their balancer, whose first checks are after a whole interval of 5 s."""
    pair = Pair()
    pair.world.stream = lambda _name: Choices()
    for server in (pair.a, pair.b):
        server.api = server.has_etcd = True
    balancer = Balancer(Machine(pair.world, "balancer"), pair.connections, [pair.a, pair.b], Endpoint(**settings))
    balancer.start()
    return pair, balancer


FAILURES = {
    "none": lambda _server, _balancer: None,
    "exit": lambda server, _: vars(server).update(api=None, has_etcd=False),
    "pause": lambda server, _: server.pause(),
    "power": lambda server, _: setattr(server.machine, "is_up", False),
    "etcd": lambda server, _: setattr(server, "has_etcd", False),
    "shutdown": lambda server, balancer: balancer.stopping.add(server.name),
}


@pytest.mark.parametrize(
    ("failure", "settings", "seconds"),
    [
        ("none", {}, NEVER),
        ("exit", {}, 10),
        ("exit", {"check_failures": 3}, 15),
        ("exit", {"checks_readiness": False}, 10),
        ("exit", {"has_check": False}, NEVER),
        ("exit", {"checks_port": False}, NEVER),
        ("power", {"checks_port": False}, 15),
        ("pause", {}, 15),
        ("pause", {"is_sequential": True}, 20),
        ("etcd", {}, 12),
        ("etcd", {"check_timeout_s": 1}, 11),
        ("etcd", {"checks_readiness": False}, NEVER),
        ("shutdown", {}, 10),
    ],
)
def test_when_a_server_is_taken_out(failure, settings, seconds):
    pair, balancer = start(**settings)
    FAILURES[failure](pair.a, balancer)
    assert wait(pair, lambda: "a" not in balancer.list_healthy(), NEVER) == seconds
    assert "b" in balancer.list_healthy()


@pytest.mark.parametrize(("checks", "healthy"), [("-+-+-", "yyyyy"), ("--++", "ynny"), ("++--+-++", "yyynnnny")])
def test_only_checks_in_a_row_count(checks, healthy):
    pair, balancer = start(check_successes=2)
    for check, expected in zip(checks, healthy, strict=True):
        pair.a.api = True if check == "+" else None
        run(pair, 5)
        assert ("a" in balancer.list_healthy()) == (expected == "y")


def test_new_connections_go_to_the_healthy_servers_in_turn():
    _, balancer = start()
    assert [balancer.connect("client") for _ in range(3)] == ["a", "b", "a"]
    balancer.is_pinned = True
    assert [balancer.connect("client") for _ in range(2)] == ["a", "a"]
    balancer.remove("a")
    assert balancer.connect("client") == "b"
    balancer.take_out("b")
    assert balancer.connect("client") is None


def test_a_balancer_without_checks_keeps_all_servers_until_it_is_down():
    _, balancer = start(has_check=False)
    balancer.take_out("a")
    assert balancer.list_healthy() == ["a", "b"]
    balancer.is_down = True
    assert balancer.connect("client") is None


@pytest.mark.parametrize("closes", [False, True])
@pytest.mark.parametrize("is_removed", [False, True])
def test_only_the_connections_to_a_failed_server_may_be_closed(closes, is_removed):
    pair, balancer = start(closes_connections=closes)
    clients = {balancer.connect(name): pair.add(name) for name in "cd"}
    pair.a.api = None
    run(pair, 6)
    assert clients["a"].got == []
    if is_removed:
        balancer.remove("a")
    run(pair, 1 if is_removed else 5)
    assert (bool(clients["a"].got), clients["b"].got) == (closes, [])
    balancer.close_connections()
    run(pair, 1)
    assert (clients["a"].got, clients["b"].got) == (["without a"], ["without b"])
