"""Watches: what they begin with, what selectors hide, and what happens when changes are forgotten."""

import pytest

from tests.impl.apiserver.client import MAPS, NOW, Client, events


@pytest.fixture
def client() -> Client:
    return Client()


def test_a_watch_goes_on_from_the_version_of_a_list(client: Client) -> None:
    """Nothing is missed and nothing comes twice, wherever the list was made."""
    versions = []
    for name in "abc":
        client.create(name)
        versions.append(client.get(MAPS)["metadata"]["resourceVersion"])
    watches = [client.watch(f"{MAPS}?watch=true&resourceVersion={version}") for version in versions]
    client.create("d")
    expected = [("ADDED", name) for name in "abcd"]
    assert [events(watch) for watch in watches] == [expected[1:], expected[2:], expected[3:]]
    assert [events(watch) for watch in watches] == [[], [], []]


def test_other_kinds_and_namespaces_are_not_shown(client: Client) -> None:
    watch = client.watch(f"{MAPS}?watch=1")
    client.create("other", "/api/v1/namespaces")
    client.create("a", "/api/v1/namespaces/other/configmaps")
    client.create("a", "/api/v1/namespaces/default/secrets")
    client.create("default-a", "/api/v1/namespaces")
    client.create("b", "/api/v1/namespaces/default-a/configmaps")
    assert events(watch) == []
    assert events(client.watch("/api/v1/configmaps?watch=1")) == [("ADDED", "b"), ("ADDED", "a")]


def test_an_object_that_ceases_to_match_is_deleted_as_it_was(client: Client) -> None:
    client.create("a", metadata={"labels": {"team": "red"}}, data={"n": "1"})
    watch = client.watch(f"{MAPS}?watch=1&labelSelector=team%3Dred")
    watch.take(NOW)
    changed = client.patch(f"{MAPS}/a", {"metadata": {"labels": {"team": "blue"}}, "data": {"n": "2"}})
    client.patch(f"{MAPS}/a", {"data": {"n": "3"}})
    (event,) = watch.take(NOW)
    assert event.type == "DELETED"
    assert event.object["data"] == {"n": "1"}
    assert event.object["metadata"]["labels"] == {"team": "red"}
    assert event.object["metadata"]["resourceVersion"] == changed["metadata"]["resourceVersion"]


def test_a_name_can_be_watched_before_it_exists(client: Client) -> None:
    for path in (f"{MAPS}?watch=1&fieldSelector=metadata.name%3Db", "/api/v1/watch/namespaces/default/configmaps/b"):
        watch = client.watch(path)
        client.create("a")
        client.create("b")
        client.send("DELETE", f"{MAPS}/a")
        client.send("DELETE", f"{MAPS}/b")
        assert events(watch) == [("ADDED", "b"), ("DELETED", "b")]


def test_initial_events_end_with_a_bookmark_that_other_watches_can_use(client: Client) -> None:
    client.create("a")
    query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    *initial, end = client.watch(f"{MAPS}?{query}").take(NOW)
    assert [event.type for event in initial] == ["ADDED"]
    assert end.type == "BOOKMARK"
    assert end.object["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}
    later = client.watch(f"{MAPS}?watch=1&resourceVersion={end.object['metadata']['resourceVersion']}")
    client.create("b")
    assert events(later) == [("ADDED", "b")]


def test_no_initial_events_without_a_version_means_from_now_on(client: Client) -> None:
    client.create("a")
    watch = client.watch(f"{MAPS}?watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan")
    client.create("b")
    assert events(watch) == [("ADDED", "b")]


def test_a_restart_forgets_and_a_compaction_does_not(client: Client) -> None:
    first = client.create("a")["metadata"]["resourceVersion"]
    client.create("b")
    client.server.compact()
    assert events(client.watch(f"{MAPS}?watch=1&resourceVersion={first}")) == [("ADDED", "b")]
    client.server.restart()
    watch = client.watch(f"{MAPS}?watch=1&resourceVersion={first}")
    (event,) = watch.take(NOW)
    assert (event.type, event.object["code"], event.object["reason"]) == ("ERROR", 410, "Expired")
    assert watch.has_ended
    assert watch.take(NOW) == []


def test_a_slow_client_is_cut_off_and_has_missed_nothing_until_then(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubeproof.impl.apiserver.watch.PENDING_LIMIT", 2)
    watch = client.watch(f"{MAPS}?watch=1")
    for name in "abc":
        client.create(name)
    assert events(watch) == [("ADDED", "a"), ("ADDED", "b")]
    assert watch.has_ended
