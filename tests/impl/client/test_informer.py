"""An informer sees every change once, goes on where its watch has ended, and begins again only when changes are forgotten."""

from __future__ import annotations

import pytest

from kubeproof.impl.apiserver import watch
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.informer import Informer, News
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
