"""An API server as a process: its watch cache, its connection to etcd, and its timers."""

import pytest

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    ENDPOINTS,
    PODS,
    SERVICE_ACCOUNTS,
    create,
    delete_by_name,
    get,
    merge,
    replace,
)
from kubeproof.impl.control_plane.api_server import NO_ANSWER, Unobserved
from kubeproof.impl.control_plane.cluster import SHORT
from kubeproof.impl.control_plane.endpoint import has_etcd
from kubeproof.impl.control_plane.messages import Call, Close, StoreCall
from kubeproof.impl.control_plane.operations import BUMP, restore_etcd
from kubeproof.impl.store.requests import CompactionRequest
from tests.impl.control_plane.clusters import FENCED, REAL, Peer, build, call, read, run, start, wait

MAPS = CONFIG_MAPS.path("default")
WATCH = Request.to("GET", f"{MAPS}?watch=1")


def make_creation(name):
    return create(MAPS, {"metadata": {"name": name}})


def send(cluster, request, master=0):
    return call(cluster, cluster.ports[master], request)


def take_names(watch):
    return [event.object["metadata"]["name"] for event in watch.take("")]


def get_version(value):
    return int(value["metadata"]["resourceVersion"])


def test_a_server_is_unavailable_until_it_has_read_the_store():
    cluster = build()
    run(cluster, 0.1)
    cluster.etcd[0].crash()
    run(cluster, 2)
    assert send(cluster, get(MAPS)).code == 429
    assert not has_etcd(cluster.servers[0])
    cluster.etcd[0].start()
    assert wait(cluster, lambda: cluster.servers[0].api) < 10
    assert has_etcd(cluster.servers[0])
    cluster.servers[0].crash()
    assert cluster.servers[0].api is None


def test_a_watch_goes_on_with_the_next_member_of_an_external_etcd():
    cluster = start(masters=3, has_external_etcd=True)
    assert [server.store for server in cluster.servers] == ["etcd-1", "etcd-2", "etcd-3"]
    watch = send(cluster, WATCH, 2).body
    send(cluster, make_creation("a"))
    cluster.connections.reset("api-3", "etcd-3")
    send(cluster, make_creation("b"))
    run(cluster, 2)
    assert (cluster.servers[2].store, take_names(watch), watch.has_ended) == ("etcd-1", ["a", "b"], False)


def test_a_server_that_lags_delivers_changes_later_and_in_order():
    cluster = start()
    watch = send(cluster, WATCH).body
    cluster.servers[0].behind_s = 2
    send(cluster, make_creation("a"))
    assert take_names(watch) == []
    cluster.servers[0].behind_s = 0
    send(cluster, make_creation("b"))
    run(cluster, 2)
    assert take_names(watch) == ["a", "b"]


def test_a_server_that_lags_follows_another_start_of_etcd():
    cluster = start()
    cluster.servers[0].behind_s = 1.5
    send(cluster, make_creation("a"))
    cluster.etcd[0].crash()
    cluster.etcd[0].start()
    run(cluster, 5)
    send(cluster, make_creation("b"))
    run(cluster, 2)
    assert cluster.servers[0].api.caches.get("/configmaps/default/b")


@pytest.mark.parametrize(("behind_s", "code", "waited_s"), [(2, 200, 2), (5, 504, 3)])
def test_a_list_waits_three_seconds_for_its_version(behind_s, code, waited_s):
    cluster, responses = start(), []
    cluster.servers[0].behind_s = behind_s
    send(cluster, make_creation("a"))
    version = get_version(send(cluster, make_creation("b")).body)
    cluster.ports[0].ask(Request.to("GET", f"{MAPS}?resourceVersion={version}"), responses.append)
    assert wait(cluster, lambda: responses) == pytest.approx(waited_s, abs=0.15)
    assert responses[0].code == code


def test_a_write_starts_from_the_cache_which_never_decides():
    cluster, sent = start(), []
    path = f"{MAPS}/a"
    send(cluster, make_creation("a"))
    cluster.servers[0].behind_s = 10
    cluster.network.swallow = sent.append
    latest = send(cluster, merge(path, {"data": {"x": "1"}})).body
    assert sum(isinstance(message, StoreCall) for message in sent) == 1
    assert send(cluster, replace(path, latest | {"data": {"x": "2"}})).code == 200
    send(cluster, merge(path, {"data": None}))
    assert "data" not in read(cluster, path)


@pytest.mark.parametrize(("mode", "timeout_s"), [(REAL, 60), (FENCED, 15)])
def test_a_lost_request_to_etcd_times_out(mode, timeout_s):
    cluster = start(**mode)
    client = Peer("client", cluster.connections, cluster.world)
    cluster.network.swallow = lambda message: isinstance(message, StoreCall)
    client.send("api-1", Call("client", 0, get(f"{MAPS}/a"), 100))
    client.send("api-1", Call("client", 1, get(f"{MAPS}/a"), 10))
    assert wait(cluster, lambda: client.got) == timeout_s + 0.1
    assert [reply.response.code for reply in client.got] == [500, 504]


@pytest.mark.parametrize(("mode", "code", "created"), [(REAL, 201, 1), (FENCED, NO_ANSWER.code, 0)])
def test_only_a_real_release_serves_the_requests_that_have_waited_for_a_stall(mode, code, created):
    cluster, responses = start(**mode), []
    cluster.servers[0].pause()
    cluster.ports[0].ask(make_creation("a"), responses.append)
    run(cluster, 10)
    assert responses == []
    cluster.servers[0].resume()
    run(cluster, 1)
    assert (responses[0].code, len(read(cluster, MAPS)["items"])) == (code, created)


def test_a_watch_ends_when_its_client_closes_it_or_disconnects():
    cluster = start()
    clients = [Peer(name, cluster.connections, cluster.world) for name in ("closes", "crashes", "stays")]
    for client in clients:
        client.send("api-1", Call(client.name, 0, WATCH, 30))
    run(cluster, 0.1)
    clients[0].send("api-1", Close("closes", 0))
    clients[1].crash()
    clients[1].start()
    run(cluster, 0.1)
    assert all(client.take() for client in clients)
    send(cluster, make_creation("a"))
    assert [len(client.got) for client in clients] == [0, 0, 1]


def test_a_restore_keeps_objects_and_ends_watches():
    cluster = start()
    old = send(cluster, make_creation("a")).body
    watch = send(cluster, WATCH).body
    assert restore_etcd(cluster)
    assert wait(cluster, lambda: watch.is_over and cluster.servers[0].api) < 10
    assert read(cluster, f"{MAPS}/a") == old
    assert get_version(send(cluster, make_creation("b")).body) > get_version(old) + BUMP
    cluster.etcd[0].crash()
    assert not restore_etcd(cluster)


def test_a_compaction_removes_what_was_old_at_the_one_before():
    cluster = start(times=SHORT._replace(versions_s=5))
    old = get_version(send(cluster, make_creation("a")).body)
    send(cluster, make_creation("b"))
    store = cluster.etcd[0].member.server.kv.store
    wait(cluster, lambda: store.compact_revision > old)
    assert cluster.world.now_ms == 10_100


def find_master(cluster, *, is_leader):
    return next(number for number, member in enumerate(cluster.etcd) if member.is_leader == is_leader)


def compact_while_paused(cluster, follower, write):
    """Let a member of etcd apply a write and its compaction together, so that the event has no previous value."""
    leader = find_master(cluster, is_leader=True)
    cluster.etcd[follower].pause()
    assert send(cluster, write, leader).code < 300
    revision = cluster.etcd[leader].member.server.kv.store.revision
    call(cluster, cluster.store_ports[leader], CompactionRequest(revision))
    cluster.etcd[follower].resume()


@pytest.mark.parametrize("mode", [REAL, FENCED], ids=["default", "fenced"])
@pytest.mark.parametrize(
    ("write", "events", "names"),
    [
        pytest.param(merge(f"{MAPS}/a", {"data": {"x": "1"}}), [], ["a"], id="an update is not ADDED"),
        pytest.param(Request.to("DELETE", f"{MAPS}/a"), [], [], id="a deletion is not lost"),
        pytest.param(make_creation("b"), ["b"], ["a", "b"], id="a creation has no previous value"),
    ],
)
def test_watches_end_if_the_previous_value_of_a_change_is_compacted(mode, write, events, names):
    cluster = start(masters=3, **mode)
    follower = find_master(cluster, is_leader=False)
    send(cluster, make_creation("a"), follower)
    watch = send(cluster, WATCH, follower).body
    assert take_names(watch) == ["a"]
    compact_while_paused(cluster, follower, write)
    run(cluster, 1)
    assert (take_names(watch), watch.has_ended) == (events, not events)
    assert take_names(send(cluster, WATCH, follower).body) == names


def test_a_server_that_lags_does_not_read_the_store_again_for_a_change_that_it_has_read():
    cluster = start(masters=3)
    follower = find_master(cluster, is_leader=False)
    server = cluster.servers[follower]
    send(cluster, make_creation("a"), follower)
    first = server.api
    server.behind_s = 3
    for value in "12":
        compact_while_paused(cluster, follower, merge(f"{MAPS}/a", {"data": {"x": value}}))
        run(cluster, 1)
    assert wait(cluster, lambda: server.api not in (first, None), 3) < 3
    second = server.api
    run(cluster, 3)
    assert server.api is second


def test_a_server_registers_its_address_every_ten_seconds():
    cluster = start()
    path = ENDPOINTS.path("default", "kubernetes")
    for _ in range(3):
        assert read(cluster, path)["subsets"][0]["addresses"] == [{"ip": "192.0.2.11"}]
        send(cluster, merge(path, {"subsets": None}))
        run(cluster, 10)


def test_an_observer_gets_the_transactions_of_clients_and_the_times_of_the_wall_clock():
    observer, proposed, answered = Unobserved(), [], []
    observer.proposed = lambda sent, _transaction: proposed.append(sent.request.method)
    observer.answered = lambda _server, _call, response, *times: answered.append((response.code, *times))
    cluster = start(observer=observer)
    cluster.masters[0].ahead_s = 60
    wall = cluster.masters[0].wall
    send(cluster, make_creation("a"))
    [(code, begun, ended)] = answered
    send(cluster, get(f"{MAPS}/a"))
    assert (proposed, code) == (["POST"], 201)
    assert wall < begun < ended < wall + 0.1


def test_a_pod_is_warned_of_a_missing_config_map_and_its_shortened_grace_period_ends_now():
    cluster = start()
    send(cluster, create(SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}}))
    run(cluster, 1)
    container = {"name": "a", "image": "a", "envFrom": [{"configMapRef": {"name": "typo"}}]}
    pod = {"metadata": {"name": "a"}, "spec": {"nodeName": "node-1", "containers": [container]}}
    [warning] = send(cluster, create(PODS.path("default"), pod)).warnings
    assert "without their ConfigMap typo" in warning
    send(cluster, delete_by_name(PODS.path("default", "a")))
    run(cluster, 5)
    shortened = send(cluster, delete_by_name(PODS.path("default", "a"), gracePeriodSeconds=2))
    assert shortened.body["metadata"]["deletionGracePeriodSeconds"] == 1
