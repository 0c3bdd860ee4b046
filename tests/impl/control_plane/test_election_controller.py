"""A simulated cluster with the feature gate CoordinatedLeaderElection behaves as Kubernetes 1.34 does."""

import pytest

from kubeproof.impl.client.coordination import LEASE_CANDIDATES
from kubeproof.impl.control_plane.cluster import Flags
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.release import Release
from tests.impl.control_plane.clusters import build, find_leader, read, run, start, wait
from tests.sampling import sample_first


def start_coordinated(**settings):
    cluster = build(SCHEDULER, masters=3, release=Release.V1_34, flags=Flags(coordinator=Coordinator(**settings)))
    run(cluster, 20)
    return cluster


def lose_next_update(cluster, senders):
    """Drop the next update of the schedulers' Lease by one of some processes."""
    send, names = cluster.connections.send, {process.name for process in senders}

    def drop(sender, receiver, message):
        if sender in names and message.request.method == "PUT" and message.request.path.endswith(f"/leases/{SCHEDULER}"):
            names.clear()
        else:
            send(sender, receiver, message)

    cluster.connections.send = drop


@pytest.mark.essential
def test_a_failover_waits_for_the_ping_of_the_crashed_leader_whose_candidate_is_collected_later():
    cluster = start_coordinated(candidate_duration=60)
    find_leader(cluster).crash()
    assert 18 <= wait(cluster, lambda: find_leader(cluster)) <= 35
    assert len(read(cluster, LEASE_CANDIDATES.everywhere)["items"]) == 3
    run(cluster, 25)
    next(each for each in cluster.election_controllers if each.leads).restart()  # The next one starts with a collection.
    run(cluster, 6)
    assert len(read(cluster, LEASE_CANDIDATES.everywhere)["items"]) == 2


@pytest.mark.parametrize("regrant", [False, True])
def test_a_lost_first_update_leaves_no_leader_without_the_fix(regrant):
    cluster = start_coordinated(regrant=regrant)
    find_leader(cluster).crash()
    lose_next_update(cluster, cluster.components)
    wait(cluster, lambda: find_leader(cluster), limit_s=60)
    assert (find_leader(cluster) is not None) == regrant


@pytest.mark.parametrize(("requeues", "least_s", "most_s"), sample_first([(True, 80, 110), (False, 270, 310)]))
def test_a_lost_grant_is_repeated_only_when_a_candidate_renews(requeues, least_s, most_s):
    cluster = start_coordinated(requeue_after_error=requeues)
    find_leader(cluster).crash()
    lose_next_update(cluster, cluster.election_controllers)
    assert least_s <= wait(cluster, lambda: find_leader(cluster), limit_s=400) <= most_s


def test_a_leader_whose_clock_is_behind_gets_a_rival():
    cluster = start_coordinated()
    find_leader(cluster).machine.ahead_s = -20
    for controller, server in zip(cluster.election_controllers, cluster.servers, strict=True):
        if server.machine.ahead_s:
            controller.crash()
    assert wait(cluster, lambda: sum(each.leads for each in cluster.components) == 2, limit_s=60) < 60


def test_an_older_candidate_replaces_the_leader_after_the_controller_has_failed_over():
    cluster = start_coordinated()
    number = next(number for number, each in enumerate(cluster.election_controllers) if each.leads)
    cluster.servers[number].crash()
    assert not cluster.election_controllers[number].is_running
    cluster.servers[number].start()
    older = next(each for each in cluster.components if not each.leads)
    older.versions = ("1.34.3", "1.33.0")
    older.restart()
    assert 26 <= wait(cluster, lambda: older.leads) <= 55
    assert [each for each in cluster.components if each.leads] == [older]


def test_the_controller_starts_pauses_and_exits_with_its_server():
    cluster = start(SCHEDULER, flags=Flags(coordinator=Coordinator()))
    [server], [controller] = cluster.servers, cluster.election_controllers
    [candidate] = read(cluster, LEASE_CANDIDATES.everywhere)["items"]
    assert candidate["spec"]["emulationVersion"] == "1.36.0"
    server.pause()
    assert controller.is_paused
    server.resume()
    controller.restart()
    assert wait(cluster, lambda: not controller.is_running) < 1
    assert wait(cluster, lambda: controller.is_running) == 2
    server.crash()
    controller.start()
    assert not controller.is_running
