"""A ControllerManager runs steps for each change and after failures, and never on a view that lacks their own writes."""

from typing import Any

import pytest

from kubeproof.impl.apiserver import watch
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Next, Step, Watched, Work, no_keys, sent
from kubeproof.impl.client.manager import DISCOVERY_S, RESYNC_S, ControllerManager
from kubeproof.impl.client.requests import DEFINITIONS, Resource, create, replace
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.control_plane.connection import RemoteWatch
from tests.impl.apiserver.client import MAPS, Client, in_default

pytestmark = pytest.mark.fast


CONFIG_MAPS, SECRETS = Resource("/api/v1", "configmaps"), Resource("/api/v1", "secrets")
COPIES = in_default("secrets")


def copy(view: View, _memory: None, key: Key, _now: float) -> Work:
    """A secret for each ConfigMap, whatever secrets there are: names are made by the server."""
    if view.get(CONFIG_MAPS, key) and not any(each["metadata"]["generateName"] == key.name for each in view.all(SECRETS)):
        yield from sent(create(SECRETS.path(key.namespace), {"metadata": {"generateName": key.name}}))


COPY = Controller("copies", (Watched(CONFIG_MAPS), Watched(SECRETS, no_keys)), copy)


def run(manager: ControllerManager, now: float = 0) -> int:
    """Run until nothing is due. Returns the number of requests."""
    count = 0
    while manager.update(now):
        count += sum(1 for _ in manager.sync(now))
    return count


def test_a_change_runs_the_step_of_its_key() -> None:
    client = Client()
    manager = ControllerManager([COPY], client.server.handle, lambda: None)
    assert run(manager) == 0
    client.create("a")
    client.create("b")
    assert run(manager) == 2
    client.patch(f"{MAPS}/a", {"data": {"x": "1"}})
    assert run(manager) == 0


def test_a_step_waits_for_its_own_writes() -> None:
    """Nothing but the wait prevents a second secret: its name is another one."""
    client = Client()
    manager = ControllerManager([COPY], client.server.handle, lambda: None)
    client.create("a")
    manager.update(0)
    assert len([*manager.sync(0)]) == 1
    client.patch(f"{MAPS}/a", {"data": {"x": "1"}})
    manager.update(0, late=(SECRETS,))
    assert not [*manager.sync(0)]
    assert run(manager, now=1) == 0
    assert len(client.get(COPIES)["items"]) == 1


def test_failures_are_tried_again() -> None:
    client, codes = Client(), [500, 500]

    def handle(request: Request) -> Response:
        is_refused = request.method == "POST" and codes
        return Response(codes.pop(), {"message": "not now"}) if is_refused else client.server.handle(request)

    manager = ControllerManager([COPY], handle, lambda: None)
    client.create("a")
    assert run(manager, 0) == 1
    assert run(manager, 0.004) == 0
    assert run(manager, 0.005) == 1
    assert manager.next_time() == pytest.approx(0.015)
    assert run(manager, 0.015) == 1
    assert manager.next_time() is None


def test_memory_and_timers() -> None:
    seen: list[Any] = []

    def tick(_view: View, memory: int | None, _key: str, now: float) -> Step:
        seen.append((memory, now))
        return Next((memory or 0) + 1, 10) if now < 30 else None
        yield

    manager = ControllerManager([Controller("clock", (), tick, ("tick",))], Client().server.handle, lambda: None)
    now: float | None = 0
    while now is not None:
        run(manager, now)
        now = manager.next_time()
    assert seen == [(None, 0), (1, 10), (2, 20), (3, 30)]


def test_deletions_are_noticed_after_a_break(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "PENDING_LIMIT", 3)
    client, seen = Client(), []

    def look(view: View, _memory: None, key: Key, _now: float) -> Step:
        seen.append((key.name, view.get(CONFIG_MAPS, key) is not None))
        return None
        yield

    manager = ControllerManager([Controller("looks", (Watched(CONFIG_MAPS),), look)], client.server.handle, lambda: None)
    client.create("a")
    run(manager)
    client.send("DELETE", f"{MAPS}/a")
    for name in "bcde":
        client.create(name)
    run(manager)
    assert seen == [("a", True), ("a", False), *[(name, True) for name in "bcde"]]


def test_resync() -> None:
    client, seen = Client(), []

    def look(_view: View, _memory: None, key: Key, _now: float) -> Work:
        seen.append(key.name)
        return
        yield

    manager = ControllerManager([Controller("looks", (Watched(CONFIG_MAPS),), look)], client.server.handle, lambda: None)
    client.create("a")
    for now in (0, RESYNC_S - 1, RESYNC_S, RESYNC_S + 1, 2 * RESYNC_S, 2 * RESYNC_S + 1):
        run(manager, now)
    assert len(seen) == 3


def test_state() -> None:
    """A copy goes on as the original does, whatever it has seen, remembers, waits for and has to do."""
    client = Client()

    def count(view: View, memory: int | None, key: Key, now: float) -> Step:
        """Write how often the step has run, each 10 s."""
        value = view.get(CONFIG_MAPS, key)
        assert value
        yield from sent(replace(f"{MAPS}/{key.name}", value | {"data": {"runs": f"{memory or 0} at {now:.0f}"}}))
        return Next((memory or 0) + 1, 10, has_failed=key.name == "b")

    counter = Controller("counts", (Watched(CONFIG_MAPS, no_keys),), count, (Key("default", "a"), Key("default", "b")))
    for name in "ab":
        client.create(name)
    manager = ControllerManager([counter], client.server.handle, lambda: None)
    for now in (0, 0.004, 1):
        manager.update(now)
        assert [*manager.sync(now)] or now == 0.004
    state = manager.workers.export(now=1)
    assert hash(state)
    copy = Workers([counter])
    copy.restore(state, now=101)
    assert copy.export(now=101) == state
    time = manager.next_time()
    assert time is not None
    assert copy.next_time() == pytest.approx(time + 100)
    assert copy.view.all(CONFIG_MAPS) == manager.view.all(CONFIG_MAPS)


def test_nothing_is_due_before_all_informers_have_synced():
    client, watched, notified = Client(), [], []

    def handle(request):
        watched.append((request.path, request.headers["user-agent"]))
        return Response(200, RemoteWatch()) if "secrets" in request.path else client.server.handle(request)

    manager = ControllerManager([COPY, COPY], handle, lambda: notified.append(True), "tester")
    client.create("a")
    assert (manager.update(0), notified) == (False, [True])
    assert watched == [(CONFIG_MAPS.everywhere, "tester"), (SECRETS.everywhere, "tester")]


def test_only_selected_objects_are_cached_and_delayed_events_are_not_lost():
    client = Client()
    client.create("a")
    client.create("b")
    selective = COPY._replace(watches=(Watched(CONFIG_MAPS, selector="fieldSelector=metadata.name=b"),))
    manager = ControllerManager([selective], client.server.handle, list)
    assert not manager.update(0, late=[CONFIG_MAPS])
    assert manager.update(0)
    assert [value["metadata"]["name"] for value in manager.view.all(CONFIG_MAPS)] == ["b"]


def test_a_custom_resource_is_watched_while_it_is_defined():
    client, codes, notified = Client(), [404], []

    def handle(request):
        """Let Secrets stand for definitions, and ConfigMaps for a custom resource that is not served at first."""
        if request.path == DEFINITIONS.everywhere:
            return client.server.handle(request._replace(path=COPIES))
        return Response(codes.pop()) if codes else client.server.handle(request)

    def count_cached(now, late=()):
        manager.update(now, late)
        return len(manager.view.all(CONFIG_MAPS))

    def list_defined(view):
        return [Watched(CONFIG_MAPS) for _ in view.all(DEFINITIONS)]

    controller = Controller("generic", (Watched(DEFINITIONS),), copy, custom=list_defined)
    manager = ControllerManager([controller], handle, lambda: notified.append(True))
    client.create("a")
    assert count_cached(0) == 0
    client.create("first", COPIES)
    assert [count_cached(now) for now in (10, 9 + DISCOVERY_S, 10 + DISCOVERY_S)] == [0, 0, 1]
    client.create("b")
    assert [count_cached(50, [CONFIG_MAPS]), count_cached(50)] == [1, 2]
    client.create("c")
    client.create("second", COPIES)
    assert count_cached(50) == 3
    client.send("DELETE", COPIES)
    assert count_cached(50) == 0
    notified.clear()
    client.create("d")
    assert notified == []
    client.create("third", COPIES)
    assert count_cached(50) == 4
