"""Small simulated clusters, and stubs for the peers of a single process."""

from kubeproof.impl.client.requests import get
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.control_plane.machine import Connections, Machine, Process
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.release import DEFAULT_RELEASE
from kubeproof.impl.sim.network import Network
from kubeproof.impl.sim.world import World

COMPONENTS = (CONTROLLER_MANAGER, USER_AGENT, SCHEDULER)
REAL = {}
FENCED = {"is_fenced": True, "has_short_timeouts": True}
"""The options of a cluster or of its connections, without fencing and with it."""


def build(*components, masters=1, nodes=0, seed=1, observer=None, **options):
    """Return a cluster with only these elected components, in which no time has passed."""
    options.setdefault("without", tuple(name for name in COMPONENTS if name not in components))
    return Cluster(World(seed), Options(masters, nodes, **options), observer or Unobserved())


def start(*components, **options):
    """Return a cluster whose API servers serve, and whose components have leaders."""
    cluster = build(*components, **options)
    assert wait(cluster, lambda: any(member.is_leader for member in cluster.etcd)) < 30
    assert wait(cluster, lambda: all(server.api for server in cluster.servers)) < 30
    assert wait(cluster, lambda: sum(component.leads for component in cluster.components) == len(components)) < 30
    run(cluster, 1)
    return cluster


def run(cluster, seconds):
    cluster.world.run(cluster.world.now_ms + round(seconds * 1000))


def wait(cluster, is_over, limit_s=100):
    """Return the seconds until a condition holds, or the limit."""
    since_ms = cluster.world.now_ms
    while not is_over() and cluster.world.now_ms < since_ms + limit_s * 1000:
        run(cluster, 0.1)
    return (cluster.world.now_ms - since_ms) / 1000


def call(cluster, port, request):
    """Send a request to an API server or a member of etcd, and wait for its response."""
    responses = []
    port.ask(request, responses.append)
    wait(cluster, lambda: responses)
    (response,) = responses
    return response


def read(cluster, path):
    return call(cluster, cluster.ports[0], get(path)).body


def find_leader(cluster):
    return next((component for component in cluster.components if component.leads), None)


class Peer(Process):
    """A process with a machine of its own, which keeps what it has received."""

    def __init__(self, name, connections, world):
        super().__init__(name, Machine(world, f"{name}-host"), connections)
        self.got = []
        self.start()

    def receive(self, message):
        self.got.append(message)

    def disconnected(self, peer):
        self.got.append(f"without {peer}")

    def take(self):
        got, self.got = self.got, []
        return got


class Pair:
    """The peers `a` and `b` in a network."""

    def __init__(self, kind=Connections, **mode):
        self.world = World(1)
        self.network = Network(self.world, lambda *lost: self.connections.lost(*lost))
        self.connections = kind(self.world, self.network, DEFAULT_RELEASE, **mode)
        self.a = self.add("a")
        self.b = self.add("b")

    def add(self, name):
        return Peer(name, self.connections, self.world)

    def run(self, ms):
        self.world.run(self.world.now_ms + ms)
