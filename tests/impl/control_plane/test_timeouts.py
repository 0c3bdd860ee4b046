"""A simulated cluster of a real release waits as long as Kubernetes does. The ranges follow from the timers of client-go."""

from itertools import pairwise

import pytest

from kubeproof.impl.client.requests import LEASES, NODES, get
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.cluster import Cluster, Flags, Options
from kubeproof.impl.control_plane.endpoint import Endpoint
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.operations import set_clock, turn_off, turn_on
from kubeproof.impl.release import Release
from kubeproof.impl.sim.world import World


def start(component=None, masters=3, nodes=0, seed=1, **options):
    without = tuple({CONTROLLER_MANAGER, SCHEDULER, "cloud-controller-manager"} - {component})
    cluster = Cluster(World(seed), Options(masters, nodes, without=without, release=Release.V1_34, **options), Unobserved())
    cluster.world.run(20_000)
    return cluster


def wait(cluster, is_over=lambda: False, limit_s=100):
    since_ms = cluster.world.now_ms
    while not is_over() and cluster.world.now_ms < since_ms + limit_s * 1000:
        cluster.world.run(cluster.world.now_ms + 100)
    return (cluster.world.now_ms - since_ms) / 1000


def find_leader(cluster):
    return next((component for component in cluster.components if component.leads), None)


def read(cluster, path):
    responses = []
    cluster.ports[0].ask(get(path), responses.append)
    wait(cluster, lambda: responses)
    return responses[0].body


@pytest.mark.parametrize(("closes", "least_s", "most_s"), [(False, 35, 45.1), (True, 10, 15.1)])
@pytest.mark.parametrize("is_paused", [False, True])
def test_a_client_stays_on_a_silent_server(closes, least_s, most_s, is_paused):
    cluster = start(nodes=1, endpoint=Endpoint(closes_connections=closes))
    connection = cluster.kubelets[0].connection
    server = cluster.connections.processes[connection.server]
    if is_paused:
        server.pause()
    else:
        turn_off(cluster, server.machine)
    assert least_s <= wait(cluster, lambda: connection.server != server.name) <= most_s
    assert server.name not in cluster.address.list_healthy()


def test_a_machine_that_is_back_resets_its_old_connections():
    cluster = start(masters=1, nodes=1)
    turn_off(cluster, cluster.masters[0])
    wait(cluster, limit_s=3)
    turn_on(cluster, cluster.masters[0])
    path = LEASES.path("kube-node-lease", "node-1")
    wait(cluster, limit_s=25)
    assert read(cluster, path)["spec"]["renewTime"] > "2026-01-01T00:00:23"


def test_a_short_partition_only_delays_a_leader():
    cluster = start(SCHEDULER, masters=1)
    leader = find_leader(cluster)
    cluster.network.cut([leader.name], ["api-1"])
    wait(cluster, limit_s=4)
    cluster.network.heal()
    assert wait(cluster, lambda: not leader.leads, 30) == 30


@pytest.mark.parametrize(("component", "after_renewal_s"), [(CONTROLLER_MANAGER, 12), (SCHEDULER, 17)])
def test_a_leader_that_is_cut_off_works_until_it_exits(component, after_renewal_s):
    cluster = start(component, masters=1)
    leader = find_leader(cluster)
    cluster.network.cut([leader.name], ["api-1"])
    assert after_renewal_s - 2.3 <= wait(cluster, lambda: not leader.leads) <= after_renewal_s + 0.3


@pytest.mark.parametrize(("component", "least_s", "most_s"), [(CONTROLLER_MANAGER, 28, 39), (SCHEDULER, 0, 4.6)])
def test_only_the_scheduler_releases_its_lease(component, least_s, most_s):
    cluster = start(component, masters=2, flags=Flags(elections={component: (30, 10, 2)}))
    find_leader(cluster).restart()
    assert least_s <= wait(cluster, lambda: find_leader(cluster)) <= most_s


def test_an_informer_backs_off(monkeypatch):
    cluster = start(masters=1, nodes=1)
    wait(cluster, limit_s=120)
    connection = cluster.kubelets[0].connection
    call = connection._call
    opened_s = [cluster.world.now_ms / 1000]

    def note(message):
        if message.request.path.endswith("/pods"):
            opened_s.append(cluster.world.now_ms / 1000)
        call(message)

    monkeypatch.setattr(connection, "_call", note)
    cluster.servers[0].crash()
    wait(cluster, lambda: len(opened_s) > 8, 300)
    for (last, following), least_s in zip(pairwise(opened_s), (0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 30, 30), strict=True):
        assert least_s <= following - last <= 2 * least_s + 0.1


def list_evicting(cluster):
    nodes = read(cluster, NODES.path(""))["items"]
    return [node for node in nodes if any(taint["effect"] == "NoExecute" for taint in node["spec"].get("taints", ()))]


def test_a_node_whose_clock_goes_back_is_given_up():
    cluster = start(CONTROLLER_MANAGER, masters=1, nodes=2)
    set_clock(cluster, cluster.kubelets[0].machine, -600)

    def is_unknown():
        ready = read(cluster, NODES.path("", "node-1"))["status"]["conditions"][-1]
        return ready["status"] == "Unknown" or ready["lastTransitionTime"] < "2026"

    assert 40 <= wait(cluster, is_unknown) <= 61


def test_one_node_can_get_its_taint_before_its_zone_stops():
    counts = set()
    for seed in range(1, 4):
        cluster = start(CONTROLLER_MANAGER, masters=1, nodes=5, seed=seed)
        for kubelet in cluster.kubelets[:3]:
            turn_off(cluster, kubelet.machine)
        wait(cluster)
        counts.add(len(list_evicting(cluster)))
    assert max(counts) == 1
