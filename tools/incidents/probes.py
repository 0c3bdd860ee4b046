"""The client that records what works. Each probe has a thread, so that one which hangs delays no other."""

import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from threading import Event

from kubeproof.conformance.conform.real_replay.client import API_SERVER, SYSTEM_NAMESPACE, Client
from kubeproof.conformance.conform.real_replay.control_plane import ETCD
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.record.etcd import client as etcd
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES
from kubeproof.impl.etcd.requests import AlarmRequest, AlarmType
from kubeproof.impl.store.requests import PutRequest
from tools.incidents.plane import ELECTED, SERVERS, Plane
from tools.incidents.truth import Truth

LIMIT_S = 2.8
Probe = Callable[[], str]
NamedProbe = tuple[str, str, Probe]
"""A probe after the process and the kind of its facts."""


def write_key(client: etcd.Client, value: bytes = b"") -> str:
    """Write through a member of etcd."""
    client.call(PutRequest(b"/probe", value))
    return "ok"


def read_status(client: etcd.Client) -> str:
    """Return the ids of a member's cluster, itself and its leader."""
    status = client.fetch_status()
    # The client decodes ids as signed numbers, while etcd prints them unsigned.
    return " ".join(f"{number % 2**64:x}" for number in (status.cluster, status.member, status.leader))


def read_alarms(client: etcd.Client) -> str:
    """Return the active alarms. The request goes through Raft, so it shows a quorum even while writes are refused."""
    return " ".join(sorted({AlarmType(member.alarm).name for member in client.call(AlarmRequest()).alarms}))


def write_object(client: Client) -> str:
    """Write through an API server."""
    client.require("POST", CONFIG_MAPS.path("default"), {"metadata": {"generateName": "probe-"}})
    return "ok"


def read_lease(client: Client, name: str) -> str:
    """Return the holder of a Lease, and the second of its last renewal."""
    spec = client.require("GET", LEASES.path(SYSTEM_NAMESPACE, name))["spec"]
    return f"{spec.get('holderIdentity', '')} {spec['renewTime'][:19]}Z"


def attempt(probe: Probe) -> str | None:
    """Return the result of a probe, or None if it fails."""
    try:
        return probe()
    except (etcd.Failed, Inconclusive) as failure:
        return "nospace" if "database space exceeded" in str(failure) else None


def list_probes(plane: Plane) -> Iterator[NamedProbe]:
    """Yield the probes of each member of etcd and each API server."""
    for node, address in SERVERS.items():
        name = plane.pods[ETCD, node].name
        member = plane.connect_member(node, LIMIT_S)
        yield name, "write", partial(write_key, member)
        yield name, "status", partial(read_status, member)
        yield name, "alarms", partial(read_alarms, member)
        name = plane.pods[API_SERVER, node].name
        yield name, "write", partial(write_object, plane.connect(address, LIMIT_S))
        for lease in ELECTED:
            yield name, lease, partial(read_lease, plane.connect(address, LIMIT_S), lease)


@contextmanager
def observe(truth: Truth, probes: Iterable[NamedProbe]) -> Iterator[None]:
    """Run some probes at each full second."""
    is_over = Event()

    def repeat(process: str, kind: str, probe: Probe) -> None:
        while not is_over.wait(1 - time.time() % 1):
            start = time.time()
            truth.note(process, kind, attempt(probe), start)

    probes = list(probes)
    with ThreadPoolExecutor(len(probes)) as pool:
        threads = [pool.submit(repeat, *probe) for probe in probes]
        try:
            yield
        finally:
            is_over.set()
    for thread in threads:
        thread.result()
