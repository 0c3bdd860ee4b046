"""Clients outside the simulated world always get one response from the port of an API server or of a member of etcd."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.api_server import NO_ANSWER
from kubeproof.impl.control_plane.messages import Close, Events, Reply, StoreAnswer, StoreEvents
from kubeproof.impl.control_plane.port import Port
from kubeproof.impl.control_plane.store_port import StorePort
from kubeproof.impl.etcd.errors import ErrStopped
from tests.impl.control_plane.clusters import Pair, call, run, wait


def send(kind):
    """Send a request through a port to the server `a`."""
    pair, responses = Pair(), []
    port = kind(pair.a)
    port.start()
    port.ask("request", responses.append)
    pair.run(10)
    assert [message.request for message in pair.a.take()] == ["request"]
    return pair, port, responses


@pytest.mark.parametrize(("kind", "reply"), [(Port, Reply), (StorePort, StoreAnswer)])
def test_a_response_is_passed_on_once(kind, reply):
    pair, port, responses = send(kind)
    port.receive(reply("a", 0, "response"))
    port.receive(reply("a", 0, "again"))
    run(pair, 60)
    assert responses == ["response"]


@pytest.mark.parametrize(("kind", "failure"), [(Port, Response), (StorePort, ErrStopped)])
def test_requests_fail_with_the_server_or_the_port(kind, failure):
    pair, port, responses = send(kind)
    pair.a.crash()
    pair.run(10)
    assert [*map(type, responses)] == [failure]
    port.crash()
    assert type(call(pair, port, "request")) is failure
    assert pair.world.now_ms == 20


def test_a_request_times_out():
    pair, _, responses = send(Port)
    assert wait(pair, lambda: responses) == 30
    assert responses == [NO_ANSWER]


@pytest.mark.parametrize("end", [lambda port: port.receive(Events("a", 0, (), True)), Port.crash], ids=["server", "port"])
def test_a_client_learns_of_the_end_of_its_watch(end):
    _, port, responses = send(Port)
    port.receive(Events("a", 0, ("x",), False))
    watch, taken = responses[0].body, []
    watch.notify = lambda: taken.append((watch.take(""), watch.has_ended))
    port.receive(Events("a", 0, ("y",), False))
    end(port)
    assert taken == [(["x", "y"], False), ([], True)]


def test_the_server_learns_of_a_closed_watch():
    pair, port, _ = send(Port)
    port.receive(Events("a", 0, (), False))
    port.close(0)
    port.close(0)
    pair.run(10)
    assert pair.a.got == [Close(port.name, 0)]


def test_a_watch_stream_ends_with_its_member():
    pair, port, _ = send(StorePort)
    taken = []
    stream = port.open(lambda: taken.append(([*stream.responses], stream.has_ended)))
    stream.request("create")
    pair.a.send(stream.name, StoreEvents("a", ("x",)))
    pair.run(10)
    pair.a.crash()
    pair.run(10)
    assert taken == [(["x"], False), (["x"], True)]
    pair.a.machine.is_up = False
    assert port.open(list).has_ended
