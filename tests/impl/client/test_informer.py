"""An informer sees every change once, goes on where its watch has ended, and begins again only when changes are forgotten."""

import pytest

from kubeproof.impl.apiserver import watch
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.informer import ATTEMPTS, Informer, News, Unavailable
from kubeproof.impl.control_plane.connection import RemoteWatch
from tests.impl.apiserver.client import MAPS, Client

pytestmark = pytest.mark.fast


class Seen:
    """An informer of ConfigMaps, and how its watches have begun."""

    def __init__(self) -> None:
        self.client, self.watches, self.notes = Client(), [], 0
        self.client.create("a")
        self._informer = Informer(MAPS, self._send, self._note)

    def take(self) -> tuple[list[tuple[str, str]], bool]:
        news: News = self._informer.take()
        return [(each.type, each.object["metadata"]["name"]) for each in news.events], news.is_new_beginning

    def _send(self, request: Request) -> Response:
        self.watches.append("sendInitialEvents" in request.query)
        return self.client.server.handle(request)

    def _note(self) -> None:
        self.notes += 1


def test_changes() -> None:
    seen = Seen()
    assert seen.take() == ([("ADDED", "a")], True)
    seen.client.create("b")
    seen.client.send("DELETE", f"{MAPS}/a")
    assert seen.notes == 2
    assert seen.take() == ([("ADDED", "b"), ("DELETED", "a")], False)
    assert seen.take() == ([], False)


def test_a_watch_goes_on(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "PENDING_LIMIT", 2)
    seen = Seen()
    seen.take()
    for name in "bcdef":
        seen.client.create(name)
    assert seen.take() == ([("ADDED", name) for name in "bcdef"], False)
    assert seen.watches == [True, False, False]


def test_a_watch_begins_again_when_changes_are_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "PENDING_LIMIT", 1)
    seen = Seen()
    seen.take()
    for name in "bc":
        seen.client.create(name)
    seen.client.send("DELETE", f"{MAPS}/a")
    seen.client.server.restart()  # its cache remembers no changes
    assert seen.take() == ([("ADDED", "b"), ("ADDED", "c")], True)
    assert seen.watches == [True, False, True]


def make_event(type_, version, **metadata):
    return watch.Event(type_, {"metadata": {"resourceVersion": str(version), **metadata}})


def test_a_list_is_delivered_only_when_it_is_complete():
    streams = []

    def send(request):
        assert (request.query["labelSelector"], request.query["sendInitialEvents"]) == ("a", "true")
        streams.append(RemoteWatch())
        return Response(200, streams[-1])

    informer = Informer(f"{MAPS}?labelSelector=a", send, pytest.fail)
    streams[0].pending = [make_event("ADDED", 3), make_event("BOOKMARK", 4)]
    assert informer.take() == News([])
    streams[0].is_over = True
    assert informer.take() == News([])
    streams[1].pending = [make_event("ADDED", 5), make_event("BOOKMARK", 7, annotations=watch.INITIAL_EVENTS_END)]
    assert informer.take() == News([make_event("ADDED", 5)], True, 7)
    informer.close()
    assert streams[1].notify is not pytest.fail


@pytest.mark.parametrize(("code", "requests"), [(403, 1), (200, ATTEMPTS + 1)])
def test_a_watch_that_is_rejected_or_keeps_ending_is_unavailable(code, requests):
    ended = RemoteWatch()
    ended.is_over = True
    responses = [Response(code, ended)] * requests
    with pytest.raises(Unavailable):
        Informer(MAPS, lambda _: responses.pop(), list).take()
    assert responses == []
