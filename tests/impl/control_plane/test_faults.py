"""Each fault has its own effect on a cluster, where it is reported, and leaves none after its end."""

import pytest

from kubeproof.impl.client.requests import NODES
from kubeproof.impl.cloud import Behaviour
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.faults import Faults
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.control_plane.operations import BUMP, NEW, OLD, turn_off, upgrade
from tests.impl.choices import Choices
from tests.impl.control_plane.clusters import build, find_leader, read, run, start, wait

MASTER = ("etcd-1", "api-1", "api-1-port", "etcd-1-port")
KUBELET = "kubelet-node-1"


def inject(cluster, name, choices):
    """Inject a fault after a millisecond, and not again for hours. Return the faults, and where it has happened."""
    reports = []
    faults = Faults(cluster, [name], 10_000, lambda *report: reports.append(report))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cluster.world, "stream", lambda _name: choices)
        patch.setattr(choices, "between", min)
        faults.start()
    run(cluster, 0.001)
    [(reported, where, _)] = reports
    assert (reported, faults.happened) == (name, {name: 1})
    return faults, where


def list_effects(cluster):
    """Return all that differs from a healthy cluster, such as `api-1 down`."""
    effects = {"cloud disturbed": cluster.cloud.state.behaviour != Behaviour()}
    for name, process in cluster.connections.processes.items():
        machine = process.machine
        effects |= {f"{name} down": not process.is_running, f"{name} paused": process.is_paused}
        effects |= {f"{machine.name} rate": machine.rate != 1, f"{machine.name} clock": machine.ahead_s}
        effects[f"{name} cut"] = cluster.network.is_cut(name, "api-1")
        for field in ("sync_ms", "apply_ms", "lateness", "steps_left", "failpoint_steps", "behind_s"):
            effects[f"{name} {field}"] = getattr(process, field, None)
        for field in ("late_until", "last_write"):
            effects[f"{name} {field}"] = getattr(getattr(process, "connection", None), field, None)
    effects |= {f"{node.name} heartbeats": node.clock_s for node in cluster.nodes}
    effects |= {f"{instance.name} shut down": instance.is_shut_down for instance in cluster.cloud.state.resources.instances}
    return {effect for effect, is_present in effects.items() if is_present}


@pytest.mark.parametrize(
    ("name", "pick", "is_lucky", "where", "effects"),
    [
        ("crash", 0, False, "etcd-1", {"etcd-1 steps_left"}),
        ("crash", 1, False, "api-1", {"api-1 down"}),
        ("crash", 0, True, KUBELET, {f"{KUBELET} down"}),
        ("quick_restart", 1, False, "etcd-1", {"etcd-1 down"}),
        ("failpoint", 0, False, "etcd-1", {"etcd-1 failpoint_steps"}),
        ("machine_crash", 0, False, "cp-1", {f"{name} down" for name in MASTER}),
        ("pause", 0, False, "cp-1", {f"{name} paused" for name in MASTER}),
        ("pause", 1, True, "api-1", {"api-1 paused"}),
        ("partition", 0, True, "cp-1", {f"{KUBELET} cut", "kubelet-node-2 cut", "balancer cut"}),
        ("partition", 1, False, "node-1", {f"{KUBELET} cut"}),
        ("outage", 0, False, "nodes", {f"{KUBELET} cut", "kubelet-node-2 cut"}),
        ("slow_disk", 0, False, "etcd-1", {"etcd-1 sync_ms"}),
        ("disk_stall", 0, False, "etcd-1", {"etcd-1 sync_ms"}),
        ("slow_apply", 0, False, "etcd-1", {"etcd-1 apply_ms"}),
        ("late_messages", 0, False, "etcd", {"etcd-1 lateness"}),
        ("late_server", 0, False, "api-1", {"api-1 behind_s"}),
        ("clock_rate", 0, False, "cp-1", {"cp-1 rate"}),
        ("clock_step", 1, False, "node-1", {"node-1 clock", "node-1 heartbeats"}),
        ("node_failure", 0, False, "node-1", {f"{KUBELET} down", "node-1 shut down"}),
        ("cloud", 0, False, "cloud", {"cloud disturbed"}),
        *[(name, 0, False, "nowhere", set()) for name in ("restart", "late_events", "unfinished_work", "leader_pause")],
    ],
)
def test_a_fault_has_its_effect_until_it_is_healed(name, pick, is_lucky, where, effects):
    cluster = build(nodes=2)
    faults, reported = inject(cluster, name, Choices(pick, is_lucky=is_lucky))
    assert (reported, list_effects(cluster)) == (where, effects)
    faults.heal()
    assert list_effects(cluster) == set()


def test_faults_of_a_leader():
    cluster = start(SCHEDULER)
    leader = find_leader(cluster)
    for name, lasts_s in (("late_events", 40), ("silent_watch", 50)):
        faults, where = inject(cluster, name, Choices())
        assert (where, leader.connection.late_until) == (f"pods at {leader.name}", {"pods": leader.machine.now + lasts_s})
        faults.heal()
    for crashes in (False, True):
        assert list_effects(cluster) == set()
        faults, _ = inject(cluster, "unfinished_work", Choices())
        assert leader.connection.last_write == "pods"
        if crashes:
            inject(cluster, "restart", Choices())
            assert wait(cluster, lambda: not leader.is_running) < 1
        faults.heal()
    assert leader.is_running


@pytest.mark.parametrize(("ways", "passes"), [(0, [False, True]), (1, [True, False]), (2, [False, False])])
def test_a_partition_cuts_one_direction_or_both(ways, passes):
    cluster, choices = build(masters=2), Choices()
    choices.below = lambda _bound: ways
    inject(cluster, "partition", choices)
    assert [cluster.network.send(1, 2, None), cluster.network.send(2, 1, None)] == passes


def test_the_leader_of_etcd_is_paused_only_if_the_others_can_elect():
    cluster = start(masters=3, without=(API_SERVER,))
    [leader] = [member for member in cluster.etcd if member.is_leader]
    faults, _ = inject(cluster, "leader_pause", Choices())
    assert list_effects(cluster) == {f"{leader.name} paused"}
    assert inject(cluster, "leader_pause", Choices())[1] == "nowhere"
    faults.heal()
    assert list_effects(cluster) == set()
    inject(cluster, "restore", Choices())
    assert leader.member.server.kv.store.revision >= BUMP


def test_faults_end_and_return_until_they_are_healed():
    cluster = build(without=(API_SERVER,))
    cluster.world.stream = lambda _name: Choices()
    faults = Faults(cluster, ["cloud"], 1, lambda *_: None, lasts=lambda _name: (1, 1))
    faults.start()
    assert wait(cluster, lambda: list_effects(cluster)) == 2
    assert wait(cluster, lambda: not list_effects(cluster)) == 1
    assert wait(cluster, lambda: list_effects(cluster)) == 1
    faults.heal()
    run(cluster, 5)
    assert faults.happened == {"cloud": 2}


def test_a_node_is_replaced_by_an_empty_one():
    cluster = start(nodes=1)
    path, node = NODES.path("", "node-1"), cluster.nodes[0]
    assert wait(cluster, lambda: read(cluster, path)["kind"] == "Node") < 30
    node.pods["uid"] = None
    faults, _ = inject(cluster, "node_replacement", Choices())
    run(cluster, 1)
    assert (read(cluster, path)["reason"], cluster.cloud.state.resources.instances, node.pods) == ("NotFound", (), {})
    faults.heal()
    assert [instance.provider_id for instance in cluster.cloud.state.resources.instances] == ["kubeproof://node-1"]
    assert wait(cluster, lambda: cluster.kubelets[0].is_running) == 15


def test_an_upgrade_takes_one_machine_after_the_other_and_skips_those_that_are_off():
    cluster = build(masters=4)
    for machine, server, member in zip(cluster.masters, cluster.servers, cluster.etcd, strict=True):
        upgrade(cluster, machine, OLD)
        server.crash()
        member.crash()
    turn_off(cluster, cluster.masters[1])
    faults, _ = inject(cluster, "upgrade", Choices())
    assert wait(cluster, lambda: cluster.masters[0].is_up) == 8
    assert wait(cluster, lambda: not cluster.masters[2].is_up) == 22
    faults.heal()
    run(cluster, 16)
    assert [member.options.server.store.version for member in cluster.etcd] == [NEW, OLD, NEW, OLD]
