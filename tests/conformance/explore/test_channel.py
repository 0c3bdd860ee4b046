"""Objects that are named to another process: equal on the other side, sent once, and known to both from then on."""

import pickle
from multiprocessing import Pipe

from kubeproof.conformance.explore import channel
from kubeproof.conformance.explore.channel import Channel

STATE = ("follower", tuple(range(100)))


def test_an_object_is_sent_once(monkeypatch) -> None:
    sizes = []

    def dumps(content: object, protocol: int) -> bytes:
        sizes.append(len(pickle.dumps(content, protocol)))
        return pickle.dumps(content, protocol)

    monkeypatch.setattr(channel, "pickle", type("Measured", (), {**vars(pickle), "dumps": staticmethod(dumps)}))
    one, other = map(Channel, Pipe())
    names = []
    for _ in range(2):
        one.send([one.make_handle(STATE)])
        names += other.receive()
    first, again = map(other.resolve_handle, names)
    assert first == STATE
    assert again is first
    assert sizes[1] < 50 < sizes[0]


def test_an_object_may_return_by_its_name() -> None:
    one, other = map(Channel, Pipe())
    one.send(one.make_handle(STATE))
    received = other.resolve_handle(other.receive())
    reply = ("leader",)
    other.send([other.make_handle(received), other.make_handle(reply), other.make_handle(received)])
    same, new, same_again = map(one.resolve_handle, one.receive())
    assert same is same_again is STATE
    assert new == reply


def test_something_arrives_or_not() -> None:
    one, other = map(Channel, Pipe())
    assert not other.poll()
    one.send(1)
    assert other.poll()
    assert other.receive() == 1
    one.close()
    assert other.poll()
