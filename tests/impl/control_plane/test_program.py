"""Components hand over when they are restarted, and work when it is time."""

from __future__ import annotations

import pytest

from kubeproof.impl.client.process import Requests
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.control_plane.machine import Machine
from kubeproof.impl.control_plane.program import Component
from kubeproof.impl.sim.world import World


@pytest.mark.long
def test_a_leader_that_is_restarted_releases_its_lease() -> None:
    cluster = Cluster(World(1), Options(masters=3, nodes=0), Unobserved())
    cluster.world.run(until_ms=10_000)
    (leader,) = [each for each in cluster.components if each.lease == "kube-scheduler" and each.leads]
    leader.restart()
    cluster.world.run(until_ms=16_000)  # a Lease that is not released stays for 15 seconds
    (other,) = [each for each in cluster.components if each.lease == "kube-scheduler" and each.leads]
    assert other is not leader


class Alarm:
    """Works once, when the clock of its machine says that it is time."""

    user_agent = "alarm"

    def __init__(self, machine: Machine) -> None:
        self.due, self.worked_at = machine.now + 10, 0.0

    def update(self, now: float) -> bool:
        return now >= self.due and not self.worked_at

    def next_time(self) -> float | None:
        return None if self.worked_at else self.due

    def work(self, now: float) -> Requests:
        self.worked_at = now
        return iter(())


def test_a_timer_is_set_again_if_the_clock_has_become_slower() -> None:
    cluster = Cluster(World(1), Options(masters=1, nodes=0), Unobserved())
    machine = Machine(cluster.world, "host")
    alarm, machine.rate = Alarm(machine), 1.1
    Component("alarm", machine, cluster.connections, [cluster.servers[0].name], lambda _handle, _notify: alarm).start()
    cluster.world.run(until_ms=1_000)
    machine.rate = 1.0
    cluster.world.run(until_ms=12_000)
    assert alarm.due <= alarm.worked_at <= alarm.due + 0.1
