"""The checks pass rare coincidences of faults, in which the reference does nothing wrong."""

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.impl.client.requests import PODS, create, get, replace
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.control_plane.cluster import SHORT, Flags, Options
from kubeproof.impl.control_plane.messages import StoreAnswer, StoreCall
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.workloads import rivals
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import TxnRequest
from tests.conformance.systems.kubernetes.simulation.faults import find_leader

FLAGS = Flags(heartbeat_ms=200, election_timeout_ms=800)
OPTIONS = Options(3, 2, without=(CLOUD_MANAGER,), times=SHORT, flags=FLAGS, is_fenced=True)


def start(options=OPTIONS):
    checked = CheckedCluster(World(1), options, {})
    checked.world.run(5000)
    return checked


def run_for(checked, milliseconds):
    checked.world.run(checked.world.now_ms + milliseconds)


def create_pod(checked, name):
    rivals.Clients(checked.cluster).run("user", 0, rivals.send(create(PODS.path("default"), rivals.make_pod(name, name))))


def assert_holds(checked, property_):
    account = checked.judge(Limits())
    assert account.findings == account.gaps == []
    assert property_ in account.checked


def test_a_rival_binds_no_pod_to_a_node_that_has_not_registered():
    checked = CheckedCluster(World(1), OPTIONS, {})
    late = checked.cluster.kubelets[0]
    late.crash()
    checked.world.after(rivals.BEGIN_MS + 1000, late.start)
    rivals.compete(checked.cluster, checked.world.stream("rivals"))
    run_for(checked, rivals.BEGIN_MS + 6000)
    assert_holds(checked, "bind_to_existing_node")


def test_an_informer_returns_to_a_server_after_it_has_got_changes_from_others():
    checked = start(OPTIONS._replace(flags=FLAGS._replace(balanced=(CONTROLLER_MANAGER,))))
    manager = find_leader(checked.cluster)
    servers = []
    for number in range(4):
        servers.append(manager.connection.server)
        create_pod(checked, f"pod-{number}")
        run_for(checked, 500)
        server = checked.cluster.connections.processes[manager.connection.server]
        server.crash()
        run_for(checked, 2500)
        server.start()
    assert servers[0] != servers[1] != servers[2] != servers[3]
    assert_holds(checked, "watch_reliable")


def test_a_leader_is_told_to_stop_again_while_it_releases_its_lease():
    checked = start()
    manager = find_leader(checked.cluster)
    manager.restart()
    manager.restart()
    run_for(checked, 500)
    assert_holds(checked, "stopped_leaders_release")


def test_a_renewal_succeeds_after_its_leader_has_given_up():
    elections = dict.fromkeys((CONTROLLER_MANAGER, SCHEDULER), (3, 2, 1))
    checked = start(OPTIONS._replace(flags=FLAGS._replace(elections=elections, has_old_elections=True)))
    manager = find_leader(checked.cluster)
    for member in checked.cluster.etcd:
        member.pause()
    while manager.leads:
        run_for(checked, 100)
    for member in checked.cluster.etcd:
        member.resume()
    run_for(checked, 2000)
    assert_holds(checked, "election")


def test_a_server_crashes_before_it_logs_a_write_and_the_next_attempt_gets_a_conflict():
    checked = start()
    cluster = checked.cluster
    server = cluster.servers[cluster.servers[0].name == find_leader(cluster).connection.server]
    create_pod(checked, "pod")
    run_for(checked, 7000)  # Within the skew of clocks, the binding would explain the change.
    writes = []

    def crash_after_commit(sender, receiver, message):
        if sender == server.name and isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
            if message.request.compare[0].key.startswith(b"/registry/pods/"):
                writes.append(message.number)
        elif receiver == server.name and isinstance(message, StoreAnswer) and message.number in writes:
            cluster.world.after(0, server.crash)

    def relabel(path):
        pod = (yield get(path)).body
        yield replace(path, pod | {"metadata": pod["metadata"] | {"labels": {"app": "other"}}})

    cluster.connections.taps.append(crash_after_commit)
    clients = rivals.Clients(cluster)
    clients.run("user", cluster.servers.index(server), relabel(PODS.path("default", "pod")))
    run_for(checked, 8000)
    assert ("user", "PUT", rivals.CONFLICT) in clients.responses
    assert_holds(checked, "rejected_write_has_no_effect")
