"""The configuration of the servers in the randomized tests of etcd (cluster.py, server.py).

The quota, the sizes of batches and the interval of lease checkpoints are drawn so small that short executions reach them.
"""

from kubeproof.conformance.systems.white_box.etcd.requests import URLS
from kubeproof.impl.etcd.requests import Member
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import Options


def draw_server_options(stream: Stream) -> ServerOptions:
    """Choose the options of all servers of an execution."""
    store = Options(checkpoint_interval_ms=1500, batch_limit=stream.choose((1, 3, 100)), compaction_batch_limit=2)
    return ServerOptions(store, quota_bytes=stream.choose((2500, 10**6, 10**6)))


def make_initial_members(count: int) -> list[Member]:
    """Return the members of a new cluster."""
    return [Member(id_, f"m{id_}", URLS[id_ - 1 : id_]) for id_ in range(1, count + 1)]
