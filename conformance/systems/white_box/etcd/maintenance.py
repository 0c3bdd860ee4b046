"""Checks of two administrative features of the reference etcd: the hash of its keys, and restoring a backup.

The randomized test of a server (server.py) runs them at random moments. The hash must not depend on the progress of a
compaction, and must change if a record is corrupted. A restored backup must have all applied writes and only the new members,
and a damaged one must be rejected.
"""

from functools import partial
from typing import Any

from kubeproof.conformance.systems.white_box.etcd import rules
from kubeproof.conformance.systems.white_box.etcd.history import State, read_content
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.etcd import backup
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.server import EtcdServer
from kubeproof.impl.sim.streams import Stream
from kubeproof.impl.store import Backend, Committed, Server, hash_kv
from kubeproof.impl.store.compaction import remove_batch

NEW_CLUSTER = {"one": ("https://new-1",), "two": ("https://new-2",)}


def check_hash(monitor: Monitor, stream: Stream, server: EtcdServer) -> None:
    """Compare the server's hash with those of copies: one that has finished its compactions, and one with a corrupt record."""
    store = server.kv.store
    written = server.kv.backend.written()
    revision = stream.between(max(1, store.compact_revision), store.revision)

    def hash_copy(content: Committed) -> int:
        copy = Server.start(server.options.store, Backend(committed=content)).store
        while remove_batch(copy):
            pass
        return hash_kv(copy, revision).hash

    own = hash_kv(store, revision).hash
    monitor.expect(rules.HASHES, f"the hash of a copy at revision {revision}", hash_copy(written), own)
    visible = store.range(b"\0", b"", revision).kvs
    # A tombstone has no version. Of the compacted records, only those that are still visible count.
    puts = [
        (at, record) for at, record in written.key if record.version and (at[0] > store.compact_revision or record in visible)
    ]
    if puts:
        at, record = stream.choose(puts)
        damage: dict[str, Any] = stream.choose(
            ({"value": record.value[:-1] + b"?"}, {"lease": 999}, {"version": 999}, {"create_revision": 999})
        )
        corrupt = written._replace(key=tuple({**dict(written.key), at: record._replace(**damage)}.items()))
        what = f"whether {damage} in the record of revision {at[0]} changes the hash at revision {revision}"
        monitor.expect(rules.HASHES, what, hash_copy(corrupt) != own, at[0] <= revision)


def check_backup(monitor: Monitor, stream: Stream, server: EtcdServer, state: State) -> None:
    """Save a backup of a server that has this state, and start a new cluster from it."""
    saved = backup.save(server.kv.backend)
    bump = stream.choose((0, 3, 1000))
    expect = partial(monitor.expect, rules.BACKUPS)
    damaged = saved._replace(content=saved.content._replace(meta=()))
    for what, snapshot, its_bump in (
        ("damaged", damaged, 0),
        ("without a hash", saved._replace(sha256=b""), 0),
        ("bumped, but not marked as compacted", saved, 1),
    ):
        monitor.require(rules.BACKUPS, not _is_restored(snapshot, its_bump), f"a backup is restored {what}")
    restored = {
        name: backup.restore(saved, name, NEW_CLUSTER, bump_revision=bump, mark_compacted=bump > 0) for name in NEW_CLUSTER
    }
    ids = {result.member_id: name for name, result in restored.items()}
    other = backup.restore(saved, "one", NEW_CLUSTER, "another-token")
    clusters = {result.cluster_id for result in restored.values()}
    monitor.require(rules.BACKUPS, len(clusters) == 1 and other.cluster_id not in clusters, "cluster ids do not follow the token")
    member = Member(restored["one"].member_id, MemberOptions(server.options), restored["one"].disk, lambda ticks: ticks)
    expect("the restored members", {peer.id: peer.name for peer in member.server.cluster.members}, ids)
    expect("the removed members", member.server.cluster.removed, ())
    expect("the applied index of the new log", member.server.applied_index, member.log.last_index())
    got = read_content(member.server.kv)
    expected = state.content
    if bump:
        # etcd counts from the last record, which is older than the revision if a compaction has removed deletions.
        revision = max((at[0] for at, _ in saved.content.key), default=0) + bump
        expect(
            "revision and compaction after a bump",
            got[:2],
            (max(revision, expected.revision), max(revision, expected.compacted)),
        )
        expect("keys and leases after a bump", (got.pairs, got.leases), (expected.pairs, expected.leases))
    else:
        expect("the restored content", got, expected)


def _is_restored(snapshot: backup.Snapshot, bump: int) -> bool:
    try:
        backup.restore(snapshot, "one", NEW_CLUSTER, bump_revision=bump)
    except backup.RestoreError:
        return False
    return True
