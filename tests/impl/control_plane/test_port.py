"""Clients outside the simulated world reach each API server at its port."""

from __future__ import annotations

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import create
from kubeproof.impl.control_plane.api_server import NO_ANSWER, Unobserved
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.sim.world import World

MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture
def cluster() -> Cluster:
    cluster = Cluster(World(1), Options(masters=3, nodes=0), Unobserved())
    wait(cluster, 10)
    return cluster


def wait(cluster: Cluster, seconds: float) -> None:
    cluster.world.run(until_ms=cluster.world.now_ms + int(seconds * 1000))


def ask(cluster: Cluster, master: int, request: Request, seconds: float = 1) -> Response:
    """The response that has come after a while."""
    responses: list[Response] = []
    cluster.ports[master].ask(request, responses.append)
    wait(cluster, seconds)
    (response,) = responses
    return response


@pytest.mark.long
def test_a_write_at_one_server_is_seen_by_a_watch_at_another(cluster: Cluster) -> None:
    watch = ask(cluster, 1, Request.to("GET", f"{MAPS}?watch=1")).body
    assert ask(cluster, 0, create(MAPS, {"metadata": {"name": "a"}})).code == 201
    events: list[Any] = watch.take("")
    assert [(event.type, event.object["metadata"]["name"]) for event in events][-1] == ("ADDED", "a")
    assert not watch.has_ended


@pytest.mark.long
def test_a_rejected_watch_has_a_response(cluster: Cluster) -> None:
    assert ask(cluster, 0, Request.to("GET", "/api/v1/nothing?watch=1")).code == 404


@pytest.mark.long
def test_clients_notice_the_end_of_a_server(cluster: Cluster) -> None:
    watch = ask(cluster, 0, Request.to("GET", f"{MAPS}?watch=1")).body
    cluster.servers[0].crash()
    assert ask(cluster, 0, Request.to("GET", MAPS)) == NO_ANSWER
    watch.take("")
    assert watch.has_ended


@pytest.mark.long
def test_a_machine_that_is_off_does_not_answer(cluster: Cluster) -> None:
    cluster.ports[0].crash()
    assert ask(cluster, 0, Request.to("GET", MAPS), seconds=0) == NO_ANSWER


@pytest.mark.long
def test_requests_wait_for_a_server_that_is_paused(cluster: Cluster) -> None:
    responses: list[Response] = []
    cluster.servers[0].pause()
    cluster.ports[0].ask(Request.to("GET", MAPS), responses.append)
    wait(cluster, 0.5)
    assert not responses
    cluster.servers[0].resume()
    wait(cluster, 0.5)
    assert [each.code for each in responses] == [200]


@pytest.mark.long
def test_a_server_may_see_changes_late(cluster: Cluster) -> None:
    cluster.servers[1].behind_s = 3.0
    watch = ask(cluster, 1, Request.to("GET", f"{MAPS}?watch=1")).body
    ask(cluster, 0, create(MAPS, {"metadata": {"name": "a"}}))
    assert not watch.take("")[1:]
    wait(cluster, 3)
    assert [event.object["metadata"]["name"] for event in watch.take("")][-1] == "a"


@pytest.mark.long
def test_a_server_that_is_late_follows_another_start_of_etcd(cluster: Cluster) -> None:
    cluster.servers[0].behind_s = 1.5
    ask(cluster, 1, create(MAPS, {"metadata": {"name": "a"}}))
    cluster.etcd[0].crash()
    cluster.etcd[0].start()
    wait(cluster, 5)
    ask(cluster, 1, create(MAPS, {"metadata": {"name": "b"}}), seconds=3)
    assert cluster.servers[0].api
    assert cluster.servers[0].api.caches.get("/configmaps/default/b")
