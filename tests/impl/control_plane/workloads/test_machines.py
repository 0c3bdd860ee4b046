"""The workloads in which machines are lost or replaced."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.operations import delete_instance, turn_off, turn_on
from kubeproof.impl.control_plane.workloads.losses import lose_machines
from kubeproof.impl.control_plane.workloads.pool import Pool
from tests.impl.choices import Choices
from tests.impl.control_plane.clusters import build, run, wait


def build_machines(codes, **options):
    """Return a cluster without running processes, and the requests to its first port, which responds with these codes."""
    cluster, requests = build(**options), []
    for process in cluster.connections.processes.values():
        process.crash()

    def respond(request, then):
        requests.append(f"{request.method} {request.path}")
        then(Response(codes.pop(0)))

    cluster.ports[0].ask = respond
    return cluster, requests


def list_instances(cluster):
    return [instance.provider_id.removeprefix("kubeproof://") for instance in cluster.cloud.state.resources.instances]


@pytest.mark.parametrize(("masters", "lost"), [(2, ["node-1", "node-2"]), (3, ["cp-1", "node-1", "node-2"])])
def test_machines_are_lost_permanently_but_etcd_keeps_its_quorum(masters, lost):
    cluster, requests = build_machines([200], masters=masters, nodes=3)
    lose_machines(cluster, Choices())
    run(cluster, 60)
    machines = [*cluster.masters, *[kubelet.machine for kubelet in cluster.kubelets]]
    assert [machine.name for machine in machines if not machine.is_up] == lost
    for machine in machines:
        turn_on(cluster, machine)
    assert [machine.name for machine in machines if not machine.is_up] == lost
    assert (list_instances(cluster), requests) == (["node-1", "node-3"], ["DELETE /api/v1/nodes/node-2"])


def test_a_pool_starts_half_of_its_machines_later_and_replaces_those_that_stay_off():
    cluster, requests = build_machines([504, 404], nodes=3)
    failed, joining, lost = (kubelet.machine for kubelet in cluster.kubelets)
    Pool(cluster, Choices())
    assert list_instances(cluster) == ["node-1"]
    assert wait(cluster, lambda: joining.is_up) == 35
    lost.is_lost = True
    turn_off(cluster, lost)
    turn_off(cluster, failed)
    cluster.nodes[0].pods["uid"] = None
    assert wait(cluster, lambda: requests) == 35
    assert list_instances(cluster) == ["node-2/1", "node-3/2"]
    turn_on(cluster, failed)
    assert wait(cluster, lambda: failed.is_up) == 10
    assert (list_instances(cluster)[0], cluster.nodes[0].pods) == ("node-1/3", {})
    assert requests == ["DELETE /api/v1/nodes/node-1"] * 2


def test_a_machine_whose_instance_is_deleted_while_it_boots_stays_off():
    cluster, _ = build_machines([], nodes=3)
    _, deleted, other = (kubelet.machine for kubelet in cluster.kubelets)
    Pool(cluster, Choices())
    wait(cluster, lambda: "node-2/1" in list_instances(cluster))
    delete_instance(cluster, "node-2")
    run(cluster, 10)
    assert (deleted.is_up, other.is_up) == (False, True)
