"""Every environment fault happens and ends; an operator leaves a cluster that works."""

from itertools import permutations

import pytest

from kubeproof.impl.cluster.client import Client
from kubeproof.impl.cluster.cluster import Cluster
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS, LASTS_MS, Environment
from kubeproof.impl.cluster.settings import Settings
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType
from kubeproof.impl.raft.types import Message, MessageType
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World
from tests.impl.choices import Choices
from tests.impl.cluster.scripts import THREE, Notes


@pytest.mark.parametrize("fault", ENVIRONMENT_FAULTS)
def test_a_cluster_recovers_from_a_fault(fault: str) -> None:
    world = World(7)
    network = Network(world)
    cluster = Cluster(world, network, Settings(snapshot_every=20, keep_entries=0, disk_ms=(0, 2)))
    environment = Environment(cluster, network, [fault], every_ms=40)
    client = Client(cluster, 25, reads=True)
    cluster.bootstrap((1, 2, 3))
    client.start()
    environment.start()
    world.run(until_ms=1_000)
    assert environment.happened.keys() == {fault}
    assert environment.happened[fault] > 1
    environment.heal()
    world.run(until_ms=1_500)
    client.stop()
    for _ in range(5):
        world.run(until_ms=world.now_ms + 100)
        environment.stop_removed()
    leader = cluster.leader()
    assert leader is not None
    states = {cluster.members[id_].machine.export() for id_ in (*leader.conf_state.voters, *leader.conf_state.learners)}
    assert len(states) == 1
    assert all(member.panic is None for member in cluster.members.values())


def test_unknown_faults_are_refused() -> None:
    world = World(1)
    network = Network(world)
    with pytest.raises(ValueError, match="unknown faults: flood"):
        Environment(Cluster(world, network, Settings()), network, ["flood"], every_ms=10)


HOUR_MS = 3_600_000


def start(fault, seed=1):
    """Return a cluster with the leader 1 and hardly any ticks, and an environment in which a fault is rare."""
    world = World(seed)
    cluster = Cluster(world, Network(world), Settings(tick_ms=HOUR_MS, keep_entries=0), watcher=Notes())
    cluster.bootstrap(THREE)
    cluster.members[1].campaign()
    world.run(100)
    environment = Environment(cluster, cluster.network, [fault], every_ms=HOUR_MS)
    environment.start()
    return cluster, environment


def await_fault(cluster, environment):
    before = {**environment.happened}
    while environment.happened == before:
        assert cluster.world.now_ms < 100 * HOUR_MS
        cluster.world.run(cluster.world.next_ms)


def list_effects(cluster):
    members, network = cluster.members.values(), cluster.network
    effects = {
        "crash": any(not member.up for member in members),
        "pause": any(member.up and not member.running for member in members),
        "slow_disk": any(member.store.disk.latency_ms != (0, 0) for member in members),
        "clock_skew": any(member.tick_ms != HOUR_MS for member in members),
        "partition": network.is_cut(1, 2) or network.is_cut(1, 3),
        "loss": network.conditions.loss,
        "duplicate": network.conditions.duplicate,
        "reorder": network.conditions.late,
        "snapshot_loss": network.swallow and network.swallow(Message(MessageType.MsgSnap)),
    }
    return [fault for fault, is_present in effects.items() if is_present]


LASTING = [fault for fault in ENVIRONMENT_FAULTS if fault not in ("membership", "transfer", "compaction")]


@pytest.mark.parametrize("fault", LASTING)
def test_a_fault_ends_by_itself_and_returns_until_it_is_healed(fault):
    cluster, environment = start(fault)
    await_fault(cluster, environment)
    assert list_effects(cluster) == [fault]
    assert all(HOUR_MS / 2 <= member.tick_ms <= 2 * HOUR_MS for member in cluster.members.values())
    cluster.world.run(cluster.world.now_ms + LASTS_MS[1])
    assert list_effects(cluster) == []
    await_fault(cluster, environment)
    environment.heal()
    assert list_effects(cluster) == []
    cluster.world.run(cluster.world.now_ms + 2 * HOUR_MS)
    assert environment.happened == {fault: 2}


@pytest.mark.parametrize("fault", ENVIRONMENT_FAULTS)
def test_members_that_are_retired_or_have_panicked_stay_down(fault):
    cluster, environment = start(fault)
    cluster.members[1].retire()
    cluster.members[2].retire()
    cluster.members[3].receive(Message(MessageType.MsgHeartbeat, to=3, from_=1, term=2, commit=99))
    await_fault(cluster, environment)
    environment.heal()
    environment.stop_removed()
    assert not any(member.up for member in cluster.members.values())


def test_healing_restarts_no_member_that_runs():
    cluster, environment = start("crash")
    environment.heal()
    assert cluster.members[1].is_leader


def test_a_compaction_drops_the_log_of_one_member():
    cluster, environment = start("compaction")
    await_fault(cluster, environment)
    assert sorted(member.store.storage.first_index() for member in cluster.members.values()) == [1, 1, 5]


def test_a_removed_member_is_stopped_after_healing_too():
    cluster, environment = start("membership")
    environment.stop_removed()
    environment.heal()
    cluster.members[1].propose_conf_change(ConfChange(type=ConfChangeType.ConfChangeRemoveNode, node_id=3))
    for time_ms in (200, 300):
        cluster.world.run(time_ms)
        environment.stop_removed()
    assert cluster.members[3].retired


@pytest.mark.parametrize(
    ("ways", "is_lucky", "cut", "groups"),
    [
        (0, False, {(2, 1), (3, 1)}, ()),
        (1, False, {(1, 2), (1, 3)}, ()),
        (2, False, {(1, 2), (1, 3), (2, 1), (3, 1)}, ((1,), (2, 3))),
        (1, True, {(2, 1), (2, 3)}, ()),
    ],
)
def test_a_partition_replaces_the_last_and_isolates_a_minority_or_the_leader(monkeypatch, ways, is_lucky, cut, groups):
    cluster, earlier = start("loss")
    earlier.heal()
    cluster.members[2].campaign()
    cluster.world.run(200)
    cluster.network.cut([3], [2])
    choices = Choices(is_lucky=is_lucky)
    choices.below = lambda _bound: ways
    monkeypatch.setattr(cluster.world, "stream", lambda _name: choices)
    environment = Environment(cluster, cluster.network, ["partition"], every_ms=1)
    environment.start()
    await_fault(cluster, environment)
    assert {link for link in permutations(THREE, 2) if not cluster.network.send(*link, None)} == cut
    assert cluster.watcher.groups == groups
    environment.heal()
    assert cluster.watcher.groups == ()


def test_faults_share_the_mean_interval_and_operations_have_their_own(monkeypatch):
    world = World(1)
    monkeypatch.setattr(world, "stream", lambda _name: Choices())
    cluster = Cluster(world, Network(world), Settings())
    environment = Environment(cluster, cluster.network, ["loss", "compaction"], every_ms=10)
    environment.start()
    world.run(240)
    assert environment.happened == {"loss": 6, "compaction": 2}
