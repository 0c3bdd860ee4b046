"""The checks of watch events in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

The API server's watch cache, and through it every informer, is built from these events, so a single lost one leaves a cache
wrong permanently. Each check makes some writes and requires that watches deliver exactly those, in order: live, from a past
revision, on a shared stream, under load, and to a slow reader. needs.py lists the checks.
"""

from collections.abc import Callable
from functools import partial
from random import Random

from kubeproof.conformance.conform.store.differences import find_originals
from kubeproof.conformance.conform.store.probe import COLLECTION, Probe, Verification
from kubeproof.conformance.conform.store.reads import NEIGHBOURS
from kubeproof.conformance.conform.store.watch import Canceled, Watch, WatchStream, open_watch
from kubeproof.conformance.record.etcd.client import Failed

BURST = 280
"""Writes of each client. Together they exceed the batches in which etcd (1,000) and kine (500) read past events."""
WRITES_PER_WATCH = 70
BACKLOG = 1500
"""The events that a slow reader leaves unread. They exceed the queues of etcd (128 twice) and kine (100 several times)."""
BACKLOG_VALUE_BYTES = 4000


def write_history(probe: Probe) -> None:
    """Make each kind of change in the collection, and some outside of it."""
    probe.put("pods/a")
    probe.put("pods/a-1")
    probe.put("pods/a")
    for name in NEIGHBOURS:
        probe.put(name)
    probe.put("pods/a")
    probe.delete("pods/a-1")
    probe.delete("pods/a")
    probe.put("pods/a")


def check_watch_events(probe: Probe) -> None:
    """A watch of a collection or a key delivers each of its changes once, in order, with its type, value and revision."""
    with open_watch(probe) as of_collection, open_watch(probe, "pods/a") as of_key:
        write_history(probe)
        of_collection.expect_changes()
        of_key.expect_changes()


def check_watch_previous_values(probe: Probe) -> None:
    """The event of an update or a deletion has the previous value, also if the watch starts in the past."""
    with open_watch(probe) as live:
        write_history(probe)
        _expect_previous_values(probe, live)
    with open_watch(probe, start=live.start) as resumed:
        _expect_previous_values(probe, resumed)


def span_watch_previous_values(probe: Probe) -> Verification:
    """Old events keep their previous values, and a new event has the old value of its key."""
    return _span_watch(probe, partial(_expect_previous_values, probe))


def _expect_previous_values(probe: Probe, watch: Watch) -> None:
    watch.expect_changes()
    writes = find_originals(probe.list_changes(watch.name, watch.start), watch.changes)
    for change, previous in zip(watch.changes, watch.previous_values, strict=True):
        if write := writes.get(change):  # The type and the revision of the event may be wrong.
            for before in probe.compute_state(write.name, write.revision - 1):
                watch.expect_previous_value(write, before.value, previous)


def check_watch_resumed(probe: Probe) -> None:
    """A watch from a past revision delivers exactly the changes from that one on, and then the new ones."""
    write_history(probe)
    for change in probe.list_changes():
        with open_watch(probe, start=change.revision + 1) as watch:
            probe.put("pods/z")
            watch.expect_changes()


def span_watch_resumed(probe: Probe) -> Verification:
    """A watch from an old revision delivers the old changes, and then a new one."""
    return _span_watch(probe, Watch.expect_changes)


def _span_watch(probe: Probe, expect_events: Callable[[Watch], object]) -> Verification:
    write_history(probe)

    def verify() -> None:
        with open_watch(probe, start=probe.list_changes()[0].revision) as watch:
            probe.put("pods/a")
            expect_events(watch)

    return verify


def check_watch_shared_stream(probe: Probe) -> None:
    """Watches on one stream get their own events, also after one of them is canceled."""
    with open_watch(probe) as canceled:
        stream = canceled.stream
        others = [stream.create(COLLECTION), stream.create("nodes/")]
        probe.put("pods/a")
        probe.put("nodes/a")
        canceled.expect_changes()
        stream.cancel(canceled)
        others.append(stream.create("pods/b"))  # Its confirmation proves that the store has read the cancellation.
        probe.put("pods/b")
        probe.put("nodes/a")
        for watch in others:
            watch.expect_changes("after another one was canceled")


def check_watch_under_load(probe: Probe) -> None:
    """No event of concurrent writers is lost, whether a watch starts before them, among them, or far behind them."""
    for _ in probe.repeat_race(2 + BURST // WRITES_PER_WATCH):
        _watch_burst(probe)


def _watch_burst(probe: Probe) -> None:
    with open_watch(probe) as first:

        def write(client: int) -> None:
            for number in range(1, BURST + 1):
                revision = probe.put(f"pods/{client}")
                if client == 0 and number % WRITES_PER_WATCH == 0:
                    watches.append(first.stream.create(start=revision))

        watches = [first]
        probe.run_clients(write)
        watches.append(first.stream.create(start=first.start))
        for watch in watches:
            watch.expect_changes()


def check_watch_slow_reader(probe: Probe) -> None:
    """A watch whose client stops reading delays no other. Later it delivers every event, or says that it has ended."""
    random = Random(0)
    with probe.client.watch_with_small_window() as stream, open_watch(probe) as other:
        slow = WatchStream(probe, stream).create()
        probe.put("pods/first")
        slow.expect_changes()  # A watch that never works must not pass for one that has ended.
        probe.is_racing = True
        with stream.pause():
            for _ in range(BACKLOG):
                probe.put("pods/a", random.randbytes(BACKLOG_VALUE_BYTES))
            other.expect_changes("beside a slow one")
        try:
            slow.expect_changes("after its pause")
            probe.put("pods/a")
            slow.expect_changes("after its pause")
        except Canceled, Failed:
            # Kubernetes then lists again, or resumes after the last event. So only a gap before that would go unnoticed.
            probe.read("health")
            slow.has_ended = True
            slow.expect_changes("after its pause")
        slow.expect_progress_in_order()
