"""The view of a client never goes back in time. Each documented bug breaks this, when the next server is behind."""

import pytest

from kubeproof.impl.apiserver import watch
from kubeproof.impl.client.bugs import Bugs
from kubeproof.impl.client.controller import Controller, Watched, Work
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import CONFIG_MAPS
from kubeproof.impl.client.view import Key, View, key_of
from tests.impl.apiserver.client import MAPS
from tests.impl.apiserver.servers import Servers

pytestmark = pytest.mark.fast


def look(_view: View, _memory: None, _key: Key, _now: float) -> Work:
    return
    yield


READER = Controller("reader", (Watched(CONFIG_MAPS),), look)


def goes_back(bugs: Bugs, *, restarts: bool) -> bool:
    """Whether a client sees less than before when its next watch is served by another server."""
    servers, number = Servers(), 0

    def started() -> ControllerManager:
        return ControllerManager([READER], lambda request: servers.handle(number, request), lambda: None, bugs=bugs)

    def seen() -> set[Key]:
        client.update(0)
        return {key_of(each) for each in client.view.all(CONFIG_MAPS)}

    def create(*names: str) -> None:
        for name in names:
            servers.send(0, "POST", MAPS, {"metadata": {"name": name}})
        servers.catch_up(0)

    client = started()
    create("a")
    before, number = seen(), 1
    if restarts:
        client = started()
    else:
        create("b", "c")  # more changes than its watch takes
    return not before <= seen()


@pytest.mark.parametrize(("name", "restarts"), [("any_state_at_the_start", True), ("any_state_after_a_break", False)])
def test_each_bug_is_triggered(monkeypatch: pytest.MonkeyPatch, name: str, restarts: bool) -> None:
    monkeypatch.setattr(watch, "PENDING_LIMIT", 1)
    assert goes_back(Bugs(**{name: True}), restarts=restarts)
    assert not goes_back(Bugs(), restarts=restarts)
