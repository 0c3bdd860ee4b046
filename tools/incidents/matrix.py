"""Records one lasting fault behind four endpoints at once, which takes up to five minutes. Run it as root:

    unshare --net python -m tools.incidents.matrix ROW OUT

It needs etcd 3.4 or later, etcdctl, the components of Kubernetes, kubectl, haproxy, keepalived, nft, curl and strace on the PATH.
single_faults.py has the rows. OUT gets `logs/` and `truth.ndjson`.
"""

import argparse
from collections.abc import Iterator
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from tools.incidents.endpoints import CONFIGURATIONS, HAProxy, KeptConnection, start_keepalived
from tools.incidents.plane import API_PORT, Address, Plane, create_plane
from tools.incidents.probes import LIMIT_S, NamedProbe, list_probes, observe, write_object
from tools.incidents.single_faults import ROWS, VICTIM, Endpoints

BALANCERS = ("haproxy-tcp.cfg", "haproxy-readyz.cfg")
VIRTUAL_ADDRESSES = {"keepalived-plain.conf": "192.0.2.101", "keepalived-script.conf": "192.0.2.102"}
ENDPOINTS = (*BALANCERS, *VIRTUAL_ADDRESSES)
HEALTHY_S = 8
"""For so long before the fault, the record shows that everything works."""


def _write_once(plane: Plane, address: Address) -> str:
    client = plane.connect(address, LIMIT_S)
    with client.pool:
        return write_object(client)


def _connect_clients(plane: Plane, balancers: dict[str, HAProxy], stack: ExitStack) -> Iterator[NamedProbe]:
    """Yield two clients of each endpoint: one that keeps a connection to the victim, and one that connects for each write."""

    def connect(file: str, address: Address) -> Iterator[NamedProbe]:
        kept = stack.enter_context(closing(KeptConnection(plane, address)))
        yield file, "kept-connection", partial(write_object, kept.connect(LIMIT_S))
        yield file, "new-connection", partial(_write_once, plane, address)

    for file, balancer in balancers.items():
        balancer.pin(VICTIM)
        yield from connect(file, balancer.address)
        balancer.pin(None)
    for file, host in VIRTUAL_ADDRESSES.items():
        yield from connect(file, (host, API_PORT))


def record(name: str, out: Path) -> None:
    """Write the recording of a row."""
    (out / "logs").mkdir(parents=True)
    with create_plane(out / "logs") as plane, observe(plane.truth, list_probes(plane)), ExitStack() as stack:
        for member in plane.select(ETCD):
            member.flags |= {"pre-vote": "true", "logger": "zap"}  # These are the defaults since 3.5.
        if prepare := ROWS[name].prepare:
            prepare(plane)
        plane.start_servers()
        routers = [start_keepalived(plane.machines[VICTIM], CONFIGURATIONS / file) for file in VIRTUAL_ADDRESSES]
        plane.elect(VICTIM)
        balancers = {file: stack.enter_context(closing(HAProxy(plane, CONFIGURATIONS / file))) for file in BALANCERS}
        stack.enter_context(observe(plane.truth, _connect_clients(plane, balancers, stack)))
        for node in plane.machines.keys() - {VICTIM}:
            for file in VIRTUAL_ADDRESSES:
                start_keepalived(plane.machines[node], CONFIGURATIONS / file)
        plane.wait(HEALTHY_S)
        victims = [pod for pod in plane.pods.values() if pod.machine.name == VICTIM]
        plane.wait_until(lambda: all(pod.prober and pod.prober.has_started for pod in victims), "the startup probes")
        plane.truth.note("", "plan", name)
        ROWS[name].inject(plane, Endpoints(routers, [balancer.process for balancer in balancers.values()]))
        plane.wait(ROWS[name].seconds)
        plane.truth.note("", "plan", "end")
        plane.truth.save(out)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m tools.incidents.matrix", description=__doc__)
    parser.add_argument("row", choices=ROWS)
    parser.add_argument("out", type=Path)
    options = parser.parse_args()
    record(options.row, options.out.resolve())
