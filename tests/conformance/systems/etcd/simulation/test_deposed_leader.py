"""A leader that stood still renews a lease before it hears that it is deposed."""

import pytest

from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import API_SERVER, Cluster, Options
from kubeproof.impl.etcd.requests import Request
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import LeaseGrantRequest, LeaseKeepAliveRequest, LeaseTimeToLiveRequest

TTL_S, LEASE = 12, 7


class Clients:
    """Those of a cluster whose leader is paused at 10 s."""

    def __init__(self, *bugs: str) -> None:
        self.world = World(1)
        self.cluster = Cluster(self.world, Options(nodes=0, without=(API_SERVER,), bugs=switched_on(bugs)), Unobserved())
        self.world.run(10_000)
        self.leader = next(each for each in self.cluster.etcd if each.member and each.member.server.leadership.leads)

    def ask(self, request: Request, *, leader: bool = True) -> list:
        """Ask the member that has led, or another one. The answer comes later."""
        answers: list = []
        members = zip(self.cluster.etcd, self.cluster.store_ports, strict=True)
        next(port for member, port in members if (member is self.leader) is leader).ask(request, answers.append)
        return answers

    def run(self, seconds: float) -> None:
        self.world.run(self.world.now_ms + int(seconds * 1000))


@pytest.mark.parametrize("bugs", [(), ("stale_leader_renews",)])
def test_a_lease_lives_as_long_as_its_renewal_promises(bugs: tuple[str, ...]) -> None:
    """Asked 10 s after the last renewal, which is more than 7 s after the election of a new leader."""
    clients = Clients(*bugs)
    clients.ask(LeaseGrantRequest(TTL_S, LEASE))
    clients.run(0.1)
    clients.leader.pause()
    clients.run(10)
    renewed = clients.ask(LeaseKeepAliveRequest(LEASE))
    clients.run(1)
    clients.leader.resume_in_any_order(clients.world.stream("connections"))
    clients.run(8)
    looked = clients.ask(LeaseTimeToLiveRequest(LEASE), leader=False)
    clients.run(1)
    assert renewed[0].ttl == TTL_S
    assert (looked[0].ttl < 0) is bool(bugs)
