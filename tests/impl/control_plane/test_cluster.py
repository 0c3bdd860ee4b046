"""The options of a cluster reach its parts, and controllers have the names of `--controllers`."""

import pytest

from kubeproof.impl.control_plane.bugs import NO_BUGS, switched_on
from kubeproof.impl.control_plane.cluster import SHORT, Flags
from kubeproof.impl.control_plane.components import cloud_of, master
from kubeproof.impl.control_plane.names import ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names, get_alias, get_flag_name
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.release import Release
from tests.impl.control_plane.clusters import COMPONENTS, FENCED, REAL, build, wait


@pytest.mark.parametrize(("is_external", "hosts"), [(False, ["cp-1", "cp-2"]), (True, ["etcd-host-1", "etcd-host-2"])])
def test_each_process_has_its_machine(is_external, hosts):
    cluster = build(SCHEDULER, masters=2, has_external_etcd=is_external)
    assert [member.machine.name for member in cluster.etcd] == hosts
    assert [(server.name, server.store, server.address) for server in cluster.servers] == [
        ("api-1", "etcd-1", "192.0.2.11"),
        ("api-2", "etcd-2", "192.0.2.12"),
    ]
    assert [(component.name, component.machine.name, component.connection.server) for component in cluster.components] == [
        ("kube-scheduler-1", "cp-1", "api-1"),
        ("kube-scheduler-2", "cp-2", "api-2"),
    ]


def test_only_a_real_release_has_a_balancer_with_checks():
    assert build(masters=2, **FENCED).address == ["api-1", "api-2"]
    cluster = build(SCHEDULER, CONTROLLER_MANAGER, flags=Flags(balanced=(SCHEDULER,)))
    cluster.servers[0].crash()
    assert wait(cluster, lambda: not cluster.address.list_healthy()) <= 10
    assert [component.connection.server for component in cluster.components] == ["api-1", None]


@pytest.mark.parametrize(("mode", "timers_ms"), [(REAL, (50, 700)), (FENCED, (200, 2000))])
def test_the_timers_of_etcd(mode, timers_ms):
    options = build(**mode, flags=Flags(heartbeat_ms=50, election_timeout_ms=700)).etcd[0].options
    assert (options.tick_ms, options.server.store.election_timeout_ms) == timers_ms


def test_nodes_get_their_flags_and_phases_of_their_own():
    first, second = build(nodes=2, times=SHORT, flags=Flags(waits_for_cloud=True, allocate_node_cidrs=True)).nodes
    assert (first.lease_s, first.waits_for_cloud, first.is_given_addresses) == (20, True, True)
    assert first.phase != second.phase
    assert build(nodes=1, release=Release.V1_34).nodes[0].kubelet_version.startswith("v1.34.")


@pytest.mark.parametrize(
    ("options", "field", "values"),
    [
        ({}, "release_on_cancel", [False, False, True] * 2),
        (FENCED, "release_on_cancel", [True] * 6),
        ({}, "coordinated", [False] * 6),
        ({"flags": Flags(coordinator=Coordinator())}, "coordinated", [True, False, True] * 2),
        ({"flags": Flags(elections={SCHEDULER: (30, 10, 2)})}, "lease_duration", [60, 60, 120] * 2),
        ({"flags": Flags(lease_durations_s=(60,))}, "renew_deadline", [160] * 3 + [40] * 3),
        ({"flags": Flags(has_old_elections=True)}, "request_timeout", [0] * 6),
    ],
)
def test_the_options_of_each_election(options, field, values):
    assert [getattr(component._options, field) for component in build(*COMPONENTS, masters=2, **options).components] == values


def list_controllers(**options):
    """Return the controllers of kube-controller-manager, and those of the cloud's manager."""
    return [component.start.args[0] for component in master(cloud_of([]), min, **options)[:2]]


def list_flag_names(**options):
    return [*map(get_flag_name, list_controllers(**options)[0])]


def test_a_complete_control_plane_has_all_controllers_and_a_provisioner():
    of_cluster, of_cloud = list_controllers(is_complete=True)
    assert {*map(get_flag_name, (*of_cluster, *of_cloud))} >= {*ACCOUNTS}
    assert len(of_cloud) > len(list_controllers()[1]) > 0


def test_controllers_can_be_added_omitted_and_reversed():
    usual = list_flag_names()
    assert list_flag_names(has_rbac=True) == [*usual, "clusterrole-aggregation-controller"]
    assert {*usual} - {*list_flag_names(without=["taint-eviction-controller"])} == {"taint-eviction-controller"}
    assert list_flag_names(is_reversed=True) == usual[::-1]


@pytest.mark.parametrize(
    ("name", "flag_names"),
    [
        ("daemon-set-controller", ["daemonset-controller"]),
        ("node-controller", ["node-lifecycle-controller", "taint-eviction-controller"]),
        ("ttl-controller", ["ttl-controller"]),
        (CONTROLLER_MANAGER, [*ACCOUNTS]),
        (SCHEDULER, []),
    ],
)
def test_a_service_account_stands_for_its_controllers(name, flag_names):
    assert find_flag_names(name) == flag_names


def test_former_names():
    assert [*map(get_alias, ("job-controller", "pod-garbage-collector-controller"))] == ["job", "podgc"]


def test_a_bug_is_injected_only_into_its_part():
    bugs = switched_on(["assumed_pods_expire"])
    assert bugs.scheduler.assumed_pods_expire
    assert bugs._replace(scheduler=NO_BUGS.scheduler) == NO_BUGS
