"""The watch cache: what a server shows that has not seen everything yet."""

from contextlib import suppress
from itertools import product
from random import Random

import pytest

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.selectors import parse_fields, parse_labels
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.storage import ListOptions, VersionMatch, WatchCaches
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.store import Server
from kubeproof.impl.store.records import Event
from kubeproof.impl.store.requests import RangeRequest
from tests.impl.apiserver.client import MAPS, NOW, Client, events, names


def change(store: Server, random: Random) -> tuple[Event, ...]:
    """Write or delete one of a few pods."""
    name, made = random.choice(["a/a", "a/b", "a-b/a", "b"]), []

    def answer(request: object) -> object:
        applied = store.do(request, 0)  # type: ignore[arg-type]
        made.extend(applied.events)
        return applied.answer

    value = {"metadata": {"name": name, "labels": {"n": str(random.randrange(2))}}}
    wanted = storage.update(f"/pods/{name}", lambda _: value, ignore_not_found=True)
    with suppress(storage.NotFound):
        storage.run(wanted if random.random() < 0.7 else storage.delete(f"/pods/{name}"), answer)  # type: ignore[arg-type]
    return tuple(made)


@pytest.mark.parametrize("seed", range(20))
def test_the_cache_shows_the_state_that_the_store_had(seed: int) -> None:
    """Exact reads of the store are the oracle."""
    random, store = Random(seed), Server.alone()
    for _ in range(random.randrange(4)):
        change(store, random)
    caches = storage.run(WatchCaches.start(), lambda request: store.answer(request, 0))
    made: list[Event] = []
    for _ in range(20):
        for _ in range(random.randrange(4)):
            made += change(store, random)
        caches.observe(made, store.store.revision)
        version = str(store.store.revision)
        made = [*change(store, random)]  # the cache has not seen this one
        cache = caches.of("/pods")
        for key, limit, labels, fields in product(("/pods", "/pods/a"), (0, 1, 2), ("", "n=1"), ("", "metadata.name!=b")):
            options = ListOptions(True, "", VersionMatch.UNSET, limit, "", parse_labels(labels), parse_fields(fields))
            newest = options._replace(resource_version=version, match=VersionMatch.NOT_OLDER_THAN)
            exact = options._replace(resource_version=version, match=VersionMatch.EXACT)
            shown, expected = (
                storage.run(read, lambda request: store.answer(request, 0))
                for read in (storage.cached_list(cache, key, newest), storage.list_(key, exact))
            )
            assert shown == expected


class Cluster:
    """Two API servers on one store. Each sees changes only when its cache advances."""

    def __init__(self) -> None:
        self.store = Server.alone()
        self.made: list[Event] = []
        self.servers = [ApiServer(storage.run(WatchCaches.start(), self.answer)) for _ in range(2)]
        self.send(0, "POST", "/api/v1/namespaces", b'{"metadata": {"name": "default"}}')

    def answer(self, request: object) -> object:
        applied = self.store.do(request, 0)  # type: ignore[arg-type]
        self.made += applied.events
        return applied.answer

    def send(self, server: int, method: str, url: str, body: bytes = b"") -> Response:
        request = Request.to(method, url, body=body)
        return storage.run(self.servers[server].handle(request, Context(NOW, Random(0))), self.answer)  # type: ignore[arg-type]

    def catch_up(self, server: int) -> None:
        self.servers[server].caches.observe(self.made, self.store.store.revision)


def test_servers_of_one_store_lag_differently() -> None:
    cluster = Cluster()
    created = cluster.send(0, "POST", MAPS, b'{"metadata": {"name": "a"}}').body
    version = created["metadata"]["resourceVersion"]
    cluster.catch_up(0)
    for server, shown in enumerate((["a"], [])):
        assert names(cluster.send(server, "GET", f"{MAPS}?resourceVersion=0").body) == shown
        assert names(cluster.send(server, "GET", MAPS).body) == ["a"], "a consistent read is never stale"
        assert cluster.send(server, "GET", f"{MAPS}/a?resourceVersion=0").code == (200 if shown else 404)
        assert cluster.send(server, "GET", f"{MAPS}/a").code == 200
    for url in (f"{MAPS}?resourceVersion={version}", f"{MAPS}/a?resourceVersion={version}"):
        early = cluster.send(1, "GET", url)
        assert (early.code, early.headers, early.awaited_version) == (504, {"Retry-After": "1"}, int(version))
    cluster.catch_up(1)
    assert cluster.send(1, "GET", f"{MAPS}/a?resourceVersion={version}").body == created


def test_a_watch_on_a_server_that_lags_goes_on_where_another_one_stopped() -> None:
    cluster = Cluster()
    versions = [cluster.send(0, "POST", MAPS, b'{"metadata": {"name": "%c"}}' % name).body["metadata"] for name in b"abc"]
    watch = cluster.send(1, "GET", f"{MAPS}?watch=1&resourceVersion={versions[0]['resourceVersion']}").body
    assert events(watch) == []
    cluster.catch_up(1)
    cluster.catch_up(1)  # the same events again make no difference
    assert events(watch) == [("ADDED", "b"), ("ADDED", "c")]


def test_initial_events_of_a_version_that_the_server_has_not_seen() -> None:
    cluster = Cluster()
    cluster.send(0, "POST", MAPS, b'{"metadata": {"name": "a"}}')
    query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
    assert events(cluster.send(1, "GET", f"{MAPS}?{query}").body) == [("ADDED", "a")]
    early = cluster.send(1, "GET", f"{MAPS}?{query}&resourceVersion={cluster.store.store.revision}")
    (event,) = early.body.take(NOW)
    assert (early.code, early.awaited_version, event.type) == (200, cluster.store.store.revision, "ERROR")
    assert event.object["code"] == 504


def test_a_change_costs_only_the_watches_that_it_may_concern(monkeypatch: pytest.MonkeyPatch) -> None:
    client, added = Client(), []
    monkeypatch.setattr(Watch, "add", lambda watch, change: added.append((watch, change.key)))
    everything = client.watch("/api/v1/configmaps?watch=1")
    here = client.watch(f"{MAPS}?watch=1")
    named = [client.watch(f"{MAPS}?watch=1&fieldSelector=metadata.name%3Dn{number}") for number in range(50)]
    client.watch("/api/v1/namespaces/other/configmaps?watch=1")
    client.watch("/api/v1/secrets?watch=1")
    client.create("n7")
    assert {watch for watch, _ in added} == {everything, here, named[7]}
    for watch in (everything, here, *named):
        watch.close()
    client.create("n8")
    assert len(added) == 3


def test_bookmarks_come_each_minute_and_before_the_end() -> None:
    watch = Client().watch(f"{MAPS}?watch=1&allowWatchBookmarks=true")
    assert [watch.next_bookmark(now, 100) for now in (0, 30, 50, 97.9, 98, 200)] == [60, 90, 98, 98, None, None]
    assert Client().watch(f"{MAPS}?watch=1").next_bookmark(0, 100) is None


def test_a_bookmark_spares_the_next_watch_what_was_seen() -> None:
    client = Client()
    watch = client.watch(f"{MAPS}?watch=1")
    client.create("a")
    client.create("other", "/api/v1/namespaces")
    watch.take(NOW)
    version = watch.bookmark(NOW).object["metadata"]["resourceVersion"]
    client.create("b")
    assert events(client.watch(f"{MAPS}?watch=1&resourceVersion={version}")) == [("ADDED", "b")]


def test_a_cache_hears_of_changes_of_other_kinds_when_a_read_needs_it() -> None:
    client = Client()
    first = client.create("a")["metadata"]["resourceVersion"]
    later = client.create("other", "/api/v1/namespaces")["metadata"]["resourceVersion"]

    def version(query: str) -> str:
        return str(client.get(f"{MAPS}{query}")["metadata"]["resourceVersion"])

    assert version("?resourceVersion=0") == first
    assert version(f"?resourceVersion={later}") == later
    assert version("?resourceVersion=0") == later


@pytest.mark.parametrize("kind", ["deployments", "replicasets", "statefulsets", "daemonsets"])
def test_initial_events_of_workloads_end_with_a_bookmark(kind: str) -> None:
    query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    (end,) = Client().watch(f"/apis/apps/v1/{kind}?{query}").take(NOW)
    assert end.type == "BOOKMARK"
    assert end.object["spec"].get("replicas") == (None if kind == "daemonsets" else 0)


def test_the_cache_answers_reads_of_single_objects() -> None:
    store, random, caches = Server(), Random(1), WatchCaches(0)
    for _ in range(20):
        if made := change(store, random):
            caches.observe(made, made[-1].kv.mod_revision)
    held = {pair.key: pair for pair in caches.stored()}
    assert held
    for name in (b"a/a", b"a/b", b"a-b/a", b"b"):
        key = b"/registry/pods/" + name
        answer = caches.read(RangeRequest(key))
        assert (answer and answer.kvs) == ((held[key],) if key in held else None)
    assert caches.read(RangeRequest(b"/registry/pods/a/a", b"/registry/pods/b")) is None
