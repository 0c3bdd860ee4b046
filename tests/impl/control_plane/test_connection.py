"""The client's side of requests and watches, against servers that a test plays."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import NODES, PODS, create, get
from kubeproof.impl.control_plane.api_server import NO_ANSWER
from kubeproof.impl.control_plane.connection import Connection
from kubeproof.impl.control_plane.endpoint import Balancer, Endpoint
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.messages import Events, Reply
from tests.impl.choices import Choices
from tests.impl.control_plane.clusters import FENCED, REAL, Pair, run, wait

READ = get(PODS.everywhere)
WRITE = create(PODS.path("default"), {})


class Client(Pair):
    """A client of the servers `a` and `b`, whose jitter doubles each wait."""

    def __init__(self, mode=REAL, *, is_balanced=False):
        super().__init__(**mode)
        self.world.stream = lambda _name: Choices()
        self.responses, self.shown, self.unknown, self.notified = [], [], [], []
        self.connections.unanswered = self.unknown.append
        self.process = self.add("client")
        self.balancer = Balancer(Machine(self.world, "balancer"), self.connections, [self.a, self.b], Endpoint())
        address = self.balancer if is_balanced else ["a", "b"]
        self.connection = Connection(self.process, address, lambda _, message: self.shown.extend(message.events))
        self.process.disconnected = self.connection.disconnected

    def send(self, request, *timeout_s):
        self.connection.send(request, self.responses.append, *timeout_s)

    def open(self, request=READ):
        watch = self.connection.open(request).body
        watch.notify = lambda: self.notified.append(watch)
        return watch


@pytest.mark.parametrize(("sent", "code", "unknown"), [(WRITE, 409, []), (WRITE, 500, [WRITE]), (READ, 500, [])])
def test_a_request_has_one_response(sent, code, unknown):
    client = Client()
    client.send(sent)
    run(client, 1)
    [call] = client.a.got
    client.connection.receive(Reply("a", call.number, Response(code)))
    run(client, 60)
    assert (call.request, client.responses, client.unknown) == (sent, [Response(code)], unknown)


def test_a_response_after_the_timeout_is_ignored():
    client = Client()
    client.send(WRITE, 7)
    assert wait(client, lambda: client.responses) == 7
    client.connection.receive(Reply("a", 0, Response(201)))
    assert (client.responses, client.unknown) == ([NO_ANSWER], [WRITE])


@pytest.mark.parametrize("is_balanced", [False, True])
def test_a_client_that_has_lost_its_server_uses_the_next(is_balanced):
    client = Client(is_balanced=is_balanced)
    client.send(READ)
    client.send(READ)
    client.connection.disconnected("b")
    assert client.responses == []
    client.connection.disconnected("a")
    client.send(WRITE)
    run(client, 1)
    assert client.responses == [NO_ANSWER] * 2
    assert [call.request for call in client.b.got] == [WRITE]


def test_a_balancer_that_is_down_refuses_requests_and_watches():
    client = Client(is_balanced=True)
    client.balancer.is_down = True
    client.send(READ)
    watch = client.open()
    run(client, 2)
    assert (client.responses, watch.is_over) == ([NO_ANSWER], True)


@pytest.mark.parametrize(
    ("timeout_s", "is_silent", "has_responded", "kept_s"),
    [(30, True, False, 10.1), (5, True, False, 5.1), (30, True, True, 100), (30, False, False, 100)],
)
def test_a_handshake_with_a_silent_server_times_out(timeout_s, is_silent, has_responded, kept_s):
    client = Client(is_balanced=True)
    client.send(READ, timeout_s)
    if has_responded:
        client.connection.receive(Reply("a", 0, Response(200)))
    if is_silent:
        client.a.pause()
    assert wait(client, lambda: client.connection.server is None) == kept_s


def test_a_watch_delivers_its_events_until_it_ends():
    client = Client()
    watch = client.open()
    assert (watch.has_ended, watch.take(""), watch.has_ended) == (False, [], False)
    client.connection.receive(Events("a", 0, ("x",), False))
    watch.close()
    client.connection.receive(Events("a", 0, ("y",), True))
    client.connection.receive(Events("a", 0, ("z",), False))
    assert (watch.take(""), watch.has_ended) == (["x", "y"], True)
    assert (client.shown, client.notified) == (["x", "y"], [watch])


@pytest.mark.parametrize(("mode", "waits_s"), [(REAL, [1.6, 3.2, 6.4, 12.8, 25.6, 51.2, 60, 60]), (FENCED, [1, 1, 1])])
def test_an_informer_backs_off_and_starts_anew_after_two_minutes(mode, waits_s):
    client = Client(mode)
    for number, wait_s in enumerate(waits_s):
        watch = client.open()
        client.connection.disconnected(client.connection.server)
        client.connection.receive(Reply("a", number, Response(429)))
        assert wait(client, lambda: client.notified) == wait_s
        assert (client.notified.pop(), watch.is_over) == (watch, True)
    run(client, 61)
    client.open()
    client.connection.receive(Reply("a", len(waits_s), Response(429)))
    assert wait(client, lambda: client.notified) == waits_s[0]
    watch = client.open()
    client.connection.disconnected(client.connection.server)
    assert wait(client, lambda: watch.is_over) == waits_s[1]


def test_the_events_of_a_delayed_collection_keep_their_order():
    client = Client()
    pods = client.open()
    nodes = client.open(get(NODES.everywhere))
    client.connection.late_until["pods"] = client.process.machine.now + 5
    client.connection.receive(Events("a", 0, ("x",), False))
    client.connection.receive(Events("a", 1, ("node",), False))
    client.connection.late_until.clear()
    client.connection.receive(Events("a", 0, ("y",), False))
    assert nodes.pending == ["node"]
    assert wait(client, lambda: pods.pending) == 5
    assert pods.pending == ["x", "y"]


@pytest.mark.parametrize(("sent", "survives"), [(READ, True), (create(NODES.everywhere, {}), True), (WRITE, False)])
def test_a_process_can_crash_after_a_write_to_one_collection(sent, survives):
    client = Client()
    client.connection.last_write = "pods"
    client.send(sent)
    client.connection.receive(Reply("a", 0, Response(200)))
    assert client.process.is_running == bool(client.responses) == survives
