"""A simulated cluster of a real release waits as long as Kubernetes does. The ranges follow from the timers of client-go."""

import pytest

from kubeproof.impl.client.requests import NODES
from kubeproof.impl.control_plane.cluster import Flags
from kubeproof.impl.control_plane.endpoint import Endpoint
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.operations import set_clock, turn_off
from tests.impl.control_plane.clusters import find_leader, read, run, start, wait


@pytest.mark.parametrize(("closes", "least_s", "most_s", "is_paused"), [(False, 35, 45.1, False), (True, 10, 15.1, True)])
def test_a_client_stays_on_a_silent_server(closes, least_s, most_s, is_paused):
    cluster = start(nodes=1, endpoint=Endpoint(closes_connections=closes))
    run(cluster, 15)
    connection = cluster.kubelets[0].connection
    server = cluster.connections.processes[connection.server]
    if is_paused:
        server.pause()
    else:
        turn_off(cluster, server.machine)
    assert least_s <= wait(cluster, lambda: connection.server != server.name) <= most_s
    assert server.name not in cluster.address.list_healthy()


def test_a_short_partition_only_delays_a_leader():
    cluster = start(SCHEDULER)
    leader = find_leader(cluster)
    cluster.network.cut([leader.name], ["api-1"])
    run(cluster, 4)
    cluster.network.heal()
    assert wait(cluster, lambda: not leader.leads, 30) == 30


@pytest.mark.parametrize(("component", "after_renewal_s"), [(CONTROLLER_MANAGER, 12), (SCHEDULER, 17)])
def test_a_leader_that_is_cut_off_works_until_it_exits(component, after_renewal_s):
    cluster = start(component)
    leader = find_leader(cluster)
    cluster.network.cut([leader.name], ["api-1"])
    assert after_renewal_s - 2.3 <= wait(cluster, lambda: not leader.leads) <= after_renewal_s + 0.3


@pytest.mark.parametrize(("component", "least_s", "most_s"), [(CONTROLLER_MANAGER, 28, 39), (SCHEDULER, 0, 4.6)])
def test_only_the_scheduler_releases_its_lease(component, least_s, most_s):
    cluster = start(component, masters=2, flags=Flags(elections={component: (30, 10, 2)}))
    find_leader(cluster).restart()
    assert least_s <= wait(cluster, lambda: find_leader(cluster)) <= most_s


def list_evicting(cluster):
    nodes = read(cluster, NODES.path(""))["items"]
    return [node for node in nodes if any(taint["effect"] == "NoExecute" for taint in node["spec"].get("taints", ()))]


def test_a_node_whose_clock_goes_back_is_given_up():
    cluster = start(CONTROLLER_MANAGER, nodes=2)
    run(cluster, 15)
    set_clock(cluster, cluster.kubelets[0].machine, -600)

    def is_unknown():
        run(cluster, 0.8)
        ready = read(cluster, NODES.path("", "node-1"))["status"]["conditions"][-1]
        return ready["status"] == "Unknown" or ready["lastTransitionTime"] < "2026"

    assert 40 <= wait(cluster, is_unknown) <= 61


def test_one_node_can_get_its_taint_before_its_zone_stops():
    counts = set()
    for seed in range(1, 4):
        cluster = start(CONTROLLER_MANAGER, nodes=5, seed=seed)
        run(cluster, 15)
        for kubelet in cluster.kubelets[:3]:
            turn_off(cluster, kubelet.machine)
        run(cluster, 70)
        counts.add(len(list_evicting(cluster)))
    assert max(counts) == 1
