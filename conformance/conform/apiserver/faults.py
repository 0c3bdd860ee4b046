"""The faults: those of the servers that the test has started, and the commands of `--custom-fault`.

A fault is a context manager, which starts it on entry and ends it on exit. `inject` surrounds it with probes, and waits until
the servers have recovered, so that faults never overlap and each violation has one suspect.
"""

import signal
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from math import inf
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.client import Address, Request
from kubeproof.conformance.conform.apiserver.cluster import Cluster, Server
from kubeproof.conformance.conform.apiserver.probes import Probe
from kubeproof.conformance.conform.apiserver.proxy import Disturbance
from kubeproof.conformance.conform.apiserver.survey import Survey
from kubeproof.conformance.conform.apiserver.testbed import MARKER, Testbed
from kubeproof.conformance.conform.real_replay.waiting import START_S, Inconclusive, wait_for
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.impl.store.requests import CompactionRequest, RangeRequest

NEW_LEADER = "new-leader"
COMPACT_DELETION = "compact-deletion"
DELAY_S = 0.1
HELD_WATCHES = Disturbance(holds_watches=True)


class Target(NamedTuple):
    """The server that a fault hits, and an object that the fault may patch."""

    bed: Testbed
    cluster: Cluster
    server: Server
    marker: Address


@contextmanager
def _lose_events(target: Target) -> Iterator[None]:
    with target.server.proxy.disturb(HELD_WATCHES):
        yield
        target.server.proxy.reset()


@contextmanager
def _compact(target: Target) -> Iterator[None]:
    with _lose_events(target):
        yield
        _compact_store(target.server, target.bed.touch(target.server.name, target.marker))


@contextmanager
def _pause(target: Target) -> Iterator[None]:
    target.server.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        target.server.process.send_signal(signal.SIGCONT)


@contextmanager
def _restart(target: Target) -> Iterator[None]:
    target.server.kill()
    target.server.start()
    yield
    target.server.wait_for_success()


@contextmanager
def _replace_leader(target: Target) -> Iterator[None]:
    etcd = target.cluster.etcd
    assert etcd is not None
    leader = wait_for(etcd.find_leader, "a leader of etcd", target.bed.limits)
    leader.kill()
    yield
    wait_for(etcd.find_leader, "a new leader of etcd", target.bed.limits)
    leader.start()
    leader.wait_until_healthy(START_S)


class Fault(NamedTuple):
    """A fault under load. Its sentence is about the server that it hits."""

    sentence: str
    start: Callable[[Target], AbstractContextManager[None]]


def _disturb(disturbance: Disturbance) -> Callable[[Target], AbstractContextManager[None]]:
    return lambda target: target.server.proxy.disturb(disturbance)


UNDER_LOAD = {
    "delay": Fault("the responses of its store are delayed", _disturb(Disturbance(delay_s=DELAY_S))),
    "hold-watches": Fault("the watch events of its store are held", _disturb(HELD_WATCHES)),
    "lose-events": Fault("the watch events of its store are held, and lost with the connection", _lose_events),
    "cut": Fault("it is cut off from its store", _disturb(Disturbance(is_cut=True))),
    "pause": Fault("it is paused", _pause),
    "compact": Fault("the store compacts events that it has not received", _compact),
    NEW_LEADER: Fault("the leader of etcd is killed, and comes back as a follower", _replace_leader),
    "restart": Fault("it is killed, and starts again", _restart),
}
FAULTS = (*UNDER_LOAD, COMPACT_DELETION)


@contextmanager
def run_command(bed: Testbed, name: str, command: str) -> Iterator[None]:
    """Run the user's shell command, which starts a fault and ends it. Raises InvalidInput if it fails."""
    with run_fault_command(name, command, bed.timeout_s, stop_load=bed.stopped.set) as shell:
        bed.wait(lambda: shell.poll() is not None, 1)  # Nothing tells when the fault takes effect.
        yield
        bed.wait(lambda: shell.poll() is not None, inf)


def inject(
    bed: Testbed, survey: Survey, namespace: str, fault: AbstractContextManager[None], sentence: str, server: str, seconds: float
) -> None:
    """Let a fault last for some seconds, and wait for the recovery. Without a `server`, it may hit any."""
    markers = [Address(resource, namespace, MARKER) for resource in bed.resources]
    suspects = [server] if server else bed.servers
    probes = [Probe(bed, survey, suspect, marker) for suspect in suspects for marker in markers]
    started = bed.journal.read_clock()
    with bed.tally.suspend():
        with fault:
            threads = [probe.start() for probe in probes]
            bed.wait(lambda: not any(thread.is_alive() for thread in threads), seconds)
            bed.sleep(seconds)
        bed.journal.add_fault(server or "cluster", started, sentence)
        bed.settle()
    for probe in probes:
        probe.finish()


class CompactedDeletion(NamedTuple):
    """The deletion that a server has missed, from the time `started` on."""

    server: str
    address: Address
    started: float


def compact_deletion(target: Target, deleted: list[CompactedDeletion]) -> None:
    """Compact the store at a deletion that is the very first revision which a server has missed (etcd#18089).

    No other write may come between, so the load must not run. The servers' own writes are rare, and cause another attempt.
    The deletion is added to `deleted` before the recovery, which may fail.
    """
    bed, _, server, marker = target
    for _ in range(10):
        change = writes.Change(bed.make_address(marker.resource, marker.namespace, "compacted"), bed.client.make_mark())
        # Deleting a pod takes two revisions, while removing the last finalizer takes one for every kind.
        bed.client.send(server.name, writes.create(change, finalizers=[writes.FINALIZER]))
        before = bed.client.send(server.name, writes.delete(change)).version
        bed.wait_for_informers(marker, before)
        started = bed.journal.read_clock()
        with server.proxy.disturb(HELD_WATCHES):
            bed.client.send(server.name, writes.patch(change, finalizers=None))
            with server.connect_to_store() as store:
                if store.call(RangeRequest(b"/registry/health")).header.revision != before + 1:
                    continue
            _compact_store(server, before + 1)
            deleted.append(CompactedDeletion(server.name, change.address, started))
            server.proxy.reset()
        bed.journal.add_fault(server.name, started, "it misses a deletion, at which the store is then compacted")
        _wait_for_new_list(target)
        bed.settle()
        cached = bed.client.send(server.name, Request("list", marker.collection, {"resourceVersion": "0"}))
        cached.entry.require("list of any version")
        return
    raise Inconclusive(f"{COMPACT_DELETION}: no deletion got the store's next revision; omit this fault with --faults")


def _wait_for_new_list(target: Target) -> None:
    """Give a cache the time to get past a deletion whose previous value is compacted.

    kube-apiserver retries that watch without a pause for 30 s, and only then lists again (the cacher's
    MaxInternalErrorRetryDuration). The delay keeps this loop from using a whole processor.
    """
    bed, _, server, marker = target
    with server.proxy.disturb(Disturbance(delay_s=DELAY_S)):
        version = bed.touch(server.name, marker)
        bed.wait(lambda: all(informer.reached >= version for informer in bed.informers[marker.collection]), 60)


def _compact_store(server: Server, revision: int) -> None:
    try:
        with server.connect_to_store() as store:
            store.call(CompactionRequest(revision, physical=True))
    except Failed as failure:
        raise Inconclusive(f"the store does not compact: {failure}; omit the compactions with --faults") from None
