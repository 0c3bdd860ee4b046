"""The checks of compaction in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

kube-apiserver regularly discards old revisions. A read or watch of a compacted revision must then fail with etcd's error, so
that clients list again, and must never return incomplete data. These checks discard the history of all keys in the store, so
they run only with `--compact`. needs.py lists them.

API servers agree on a compaction by a transaction that compares the version of a key. kine keeps a version only for their own
key, `compact_rev_key`, which the test must not change. So on kine the test checks only that this transaction fails when it
should.
"""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from random import Random

from kubeproof.conformance.conform.store.probe import (
    CLIENTS,
    COLLECTION,
    COMPACTED,
    Probe,
    Undecided,
    Verification,
)
from kubeproof.conformance.conform.store.watch import Compacted, Watch, WatchStream, open_watch
from kubeproof.conformance.conform.store.writes import decode_conflict
from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.impl.store import requests as etcd

RETAINED = 1000
"""kine never compacts its latest revisions (--compact-min-retain)."""
CYCLES = 32
"""A key is created, updated and deleted so often before a fault. Compacting each of these revisions takes about 25 s."""
CONGESTING_WATCHES = 20
CONGESTING_WRITES = 30
CONGESTING_VALUE_BYTES = 4000
"""Each write is an event for each watch. Together they exceed the buffers of gRPC, and etcd's queue of 128 responses."""
COMPACTION_KEY = b"compact_rev_key"
NOT_COMPACTED = f"the store accepts a compaction, but still has the history after {RETAINED:,} more writes"


def check_compaction_key(probe: Probe) -> None:
    """The transaction with which API servers agree on a compaction compares the version of a key, and returns it."""
    probe.names.add("compactor")
    key = probe.encode_key("compactor")
    try:
        first = probe.call(_make_claim(key, 0, b"1"))
    except Failed as failure:
        if failure.is_transient:
            raise
        _check_real_key(probe)
        return
    probe.expect("success of the transaction that expects version 0 of an absent key", True, first.succeeded)
    second = probe.call(_make_claim(key, 1, b"2"))
    probe.expect("success of the transaction that expects version 1", True, second.succeeded)
    if not (first.succeeded and second.succeeded):
        raise Undecided("a transaction with the current version has failed, so one with a stale version cannot be checked")
    stale = probe.call(_make_claim(key, 1, b"3"))
    probe.expect("success of the transaction that expects the stale version 1", False, stale.succeeded)
    values = [entry.value for entry in decode_conflict(probe, stale)]
    probe.expect("values that the failed transaction has read", [b"2"], values, detail="others" if values else "none")
    for pair in stale.responses[0].kvs:
        probe.expect("version that the failed transaction has read", 2, pair.version)


def _check_real_key(probe: Probe) -> None:
    """Try the transaction on the API servers' own key, the only one with versions in kine. Version -1 makes it write nothing."""
    response = probe.call(_make_claim(COMPACTION_KEY, -1, b"0"))
    probe.expect("success of the transaction that expects version -1 of compact_rev_key", False, response.succeeded)
    decode_conflict(probe, response)


def _make_claim(key: bytes, version: int, value: bytes) -> etcd.TxnRequest:
    compare = etcd.Compare(target=etcd.CompareTarget.VERSION, key=key, version=version)
    return etcd.TxnRequest((compare,), (etcd.PutRequest(key, value),), (etcd.RangeRequest(key),))


def check_compacted_reads(probe: Probe) -> None:
    """A compaction keeps the state from its revision on. An earlier read fails with etcd's error, or is still correct."""
    past, revision = _write_history(probe)
    _expect_reads(probe, [past], revision, _compact(probe, revision))


def span_compacted_reads(probe: Probe) -> Verification:
    """No member forgets a compaction, and then returns what is left of an old revision, or discards too much.

    The compactions go on during the fault, one revision at a time, so that a member misses some and is interrupted in others.
    As those of Kubernetes, they stay behind the latest revision. They discard nothing that a later check writes.
    """
    past, revision = _write_history(probe)
    is_compacted = _compact(probe, revision)
    steps = [write("pods/passing") for _ in range(CYCLES) for write in (probe.put, probe.put, probe.delete)]
    requested = [revision]

    def compact_further(member: Endpoint) -> None:
        if steps:
            requested.append(steps.pop(0))
            with suppress(Failed):  # It may have taken effect all the same.
                member.client.call(etcd.CompactionRequest(requested[-1]))

    probe.chores.append(compact_further)
    return lambda: _expect_reads(probe, [past, *requested[:-1]], requested[-1], is_compacted)


def _expect_reads(probe: Probe, discarded: Sequence[int], revision: int, is_compacted: bool) -> None:
    probe.expect_state("after a compaction")
    try:
        probe.expect_state(f"at revision {revision}, at which the store was compacted", revision=revision)
    except Failed as failure:
        if str(failure) != COMPACTED:
            raise
        probe.require(False, f"revision {revision} cannot be read after a compaction at {revision}, which must keep it")
    single_keys = [(name, discarded[0]) for name in ("pods/updated", "pods/deleted")]
    for name, past in [*((COLLECTION, past) for past in discarded), *single_keys]:
        try:
            probe.expect_state(f"at the compacted revision {past}", name, past)
        except Failed as failure:
            if str(failure) != COMPACTED:
                raise
    probe.put("pods/unchanged")
    probe.put("pods/deleted")
    probe.expect_state("after a compaction and further writes")
    if not is_compacted:
        raise Undecided(NOT_COMPACTED)


def check_compacted_watch(probe: Probe) -> None:
    """A watch from a compacted revision is canceled or complete. One that starts after the compaction is complete."""
    past, revision = _write_history(probe)
    is_compacted = _compact(probe, revision)
    with open_watch(probe, start=revision + 1) as watch:
        watch.expect_changes()
    _expect_canceled_or_complete(probe, past, is_compacted)


def span_compacted_watch(probe: Probe) -> Verification:
    """No member forgets a compaction, and then delivers what is left of the events."""
    past, revision = _write_history(probe)
    return partial(_expect_canceled_or_complete, probe, past, _compact(probe, revision))


def check_compacted_deletion(probe: Probe) -> None:
    """A watch that starts at the revision of a compaction does not skip a deletion at that revision (etcd#18089)."""
    probe.put("pods/deleted")
    revision = probe.delete("pods/deleted")
    probe.put("pods/later")
    _expect_canceled_or_complete(probe, revision, _compact(probe, revision))


def check_compacted_slow_watch(probe: Probe) -> None:
    """On a congested stream, a cancellation has to wait, and must not get lost meanwhile (etcd#17529).

    The client stops reading. A compaction overtakes the watches that have fallen behind, and one more starts from a compacted
    revision. When the client reads again, each must be canceled or complete.
    """
    random = Random(0)
    with probe.client.watch_with_small_window() as connection:
        stream = WatchStream(probe, connection)
        start = probe.read_start()
        watches = [stream.create("nodes/", start) for _ in range(CONGESTING_WATCHES)]
        probe.put("nodes/a")
        for watch in watches:
            watch.expect_changes()  # A watch that never works must not pass for one that has ended.
        probe.is_racing = True
        with connection.pause():
            for _ in range(CONGESTING_WRITES):
                probe.put("nodes/a", random.randbytes(CONGESTING_VALUE_BYTES))
            past, revision = _write_history(probe)
            is_compacted = _compact(probe, revision)
            watches.append(Watch(stream, COLLECTION, past, is_resumed=True))
            stream.request(watches[-1])
            # etcd looks at all watches that are behind at intervals. Each such watch on a free stream awaits one of these.
            for _ in range(2):
                _expect_canceled_or_complete(probe, past, is_compacted)
        probe.put("nodes/a")
        probe.put("pods/later")
        _expect_ended_or_complete(probe, watches)


def _expect_ended_or_complete(probe: Probe, watches: Sequence[Watch]) -> None:
    """A store may end a slow reader's watch or stream for any reason. Kubernetes then lists again, or resumes."""
    for watch in watches:
        watch.may_end = True
    try:
        is_patient = True
        for watch in watches:  # They share a stream, so one timeout is enough for all.
            is_patient = watch.expect_changes("after its pause", is_patient=is_patient) and is_patient
    except Failed:
        probe.read("health")
        for watch in watches:
            watch.has_ended = True
            watch.expect_changes("after its pause")
    for watch in watches:
        watch.expect_progress_in_order()


def _write_history(probe: Probe) -> tuple[int, int]:
    """Return a revision whose state a compaction discards, and the revision to compact at."""
    probe.put("pods/unchanged")
    probe.put("pods/updated")
    past = probe.put("pods/deleted")
    probe.put("pods/updated")
    probe.delete("pods/deleted")
    revision = probe.put("pods/created")
    probe.put("pods/updated")
    return past, revision


def _expect_canceled_or_complete(probe: Probe, start: int, is_compacted: bool) -> None:
    with suppress(Compacted), open_watch(probe, start=start) as watch:
        watch.expect_changes("from a compacted revision")
        if not is_compacted:
            raise Undecided(NOT_COMPACTED)


def _compact(probe: Probe, revision: int) -> bool:
    """Compact at a revision. Returns whether the store has discarded the revision before it."""
    if _try_compaction(probe, revision):
        return True

    def write(client: int) -> None:
        for _ in range(RETAINED // CLIENTS + 1):
            probe.put(f"filler/{client}")

    probe.run_clients(write)
    return _try_compaction(probe, revision)


def _try_compaction(probe: Probe, revision: int) -> bool:
    try:
        # Kubernetes does not wait for the removal, but its effects are what is checked.
        probe.call(etcd.CompactionRequest(revision, physical=True))
        probe.read(revision=revision - 1)
    except Failed as failure:
        if str(failure) != COMPACTED:
            raise
        return True
    return False
