"""Backups, as taken by `etcdctl snapshot save` and restored by `etcdutl snapshot restore` (etcdutl/snapshot/v3_snapshot.go).

A restore begins a new cluster with the old content. Clients of the old cluster take the new one for its continuation, since
revisions continue from the backup. With `bump_revision` and `mark_compacted`, they continue after the lost revisions instead,
and earlier ones cannot be read (models/backup.py defines how large a bump must be).
"""

from collections.abc import Mapping, Sequence
from hashlib import sha1, sha256
from typing import NamedTuple

from kubeproof.impl.etcd.configure import added
from kubeproof.impl.etcd.encoding import encode
from kubeproof.impl.etcd.membership import MEMBERS, REMOVED
from kubeproof.impl.etcd.requests import Member
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.etcd.wal import Record, mark, store
from kubeproof.impl.raft import Entry, HardState, MemoryStorage
from kubeproof.impl.raft.confchange import encode_conf_change
from kubeproof.impl.raft.storage import StorageState
from kubeproof.impl.store import Backend, Committed, KeyValue
from kubeproof.impl.store.backend import CONSISTENT_INDEX, SCHEDULED_COMPACT

FIRST_TERM = 1
"""The term of the log that a restored cluster begins with."""


class RestoreError(Exception):
    """The restore has failed; the message is etcd's."""


class Snapshot(NamedTuple):
    """A backup. `sha256` is empty if it was copied from a data directory instead of saved."""

    content: Committed
    sha256: bytes = b""


class Restored(NamedTuple):
    """A member of a new cluster, and the disk that it starts from."""

    cluster_id: int
    member_id: int
    disk: Disk


def save(backend: Backend) -> Snapshot:
    """Take a backup of everything written so far. A sync point."""
    backend.commit()
    content = backend.committed()
    return Snapshot(content, checksum(content))


def checksum(content: Committed) -> bytes:
    """Return the integrity hash. (etcd hashes the bytes of its own file.)"""
    return sha256(encode(content)).digest()


def restore(
    snapshot: Snapshot,
    name: str,
    initial_cluster: Mapping[str, Sequence[str]],
    token: str = "etcd-cluster",
    *,
    bump_revision: int = 0,
    mark_compacted: bool = False,
    skip_hash_check: bool = False,
) -> Restored:
    """Make the member `name` of a new cluster, in which each member has a name and peer URLs. Raises RestoreError."""
    if mark_compacted != (bump_revision > 0):
        raise RestoreError("--mark-compacted required if --revision-bump > 0")
    members = _members(initial_cluster, token)
    local = next((member for member in members if member.name == name), None)
    if local is None:
        raise RestoreError(f'couldn\'t find local name "{name}" in the initial cluster configuration')
    if not skip_hash_check:
        _check_hash(snapshot)
    content = snapshot.content
    if bump_revision:
        content = scheduled_to_be_compacted(bumped(content, bump_revision))
    content = _with_mark(_with_members(content, members), CONSISTENT_INDEX, len(members))
    return Restored(_cluster_id(members), local.id, Disk(content, _log(members)))


def bumped(content: Committed, amount: int) -> Committed:
    """Add a record `amount` revisions after the last one. Without records it counts from 0, although an empty store has 1.

    Its key is empty, so no client can request it. In etcd the whole record is empty, but not a tombstone. Here it needs a
    version for that.
    """
    last = max((main for (main, _), _ in content.key), default=0)
    revision = last + amount
    record = KeyValue(b"", revision, revision, 1)
    return content._replace(key=(*content.key, ((revision, 0), record)))


def scheduled_to_be_compacted(content: Committed) -> Committed:
    """Schedule a compaction at the last record's revision. A member that starts from this compacts before it serves reads."""
    return _with_mark(content, SCHEDULED_COMPACT, content.key[-1][0][0])


def _with_mark(content: Committed, name: str, value: int) -> Committed:
    return content._replace(meta=tuple(sorted({**dict(content.meta), name: value}.items())))


def _check_hash(snapshot: Snapshot) -> None:
    if not snapshot.sha256:
        raise RestoreError("snapshot missing hash but --skip-hash-check=false")
    seen = checksum(snapshot.content)
    if snapshot.sha256 != seen:
        raise RestoreError(f"expected sha256 {list(snapshot.sha256)}, got {list(seen)}")


# ---- the new cluster


def _members(initial_cluster: Mapping[str, Sequence[str]], token: str) -> tuple[Member, ...]:
    """Return the members by id. Ids are hashes of URLs and token, so all members' restores agree (membership/member.go)."""
    members = [Member(_member_id(urls, token), name, tuple(urls)) for name, urls in initial_cluster.items()]
    return tuple(sorted(members))


def _member_id(peer_urls: Sequence[str], token: str) -> int:
    return _id("".join(sorted(peer_urls)).encode() + token.encode())


def _cluster_id(members: Sequence[Member]) -> int:
    return _id(b"".join(member.id.to_bytes(8, "big") for member in members))


def _id(made_of: bytes) -> int:
    return int.from_bytes(sha1(made_of, usedforsecurity=False).digest()[:8], "big")


def _with_members(content: Committed, members: tuple[Member, ...]) -> Committed:
    """Replace the former members. Removed members may return."""
    kept = {name: value for name, value in content.cluster if name not in (MEMBERS, REMOVED)}
    return content._replace(cluster=tuple(sorted({**kept, MEMBERS: members}.items())))


def _log(members: Sequence[Member]) -> StorageState:
    """Make a new log, whose entries add the members. They are committed, and the backend contains their effects."""
    storage, last = MemoryStorage(), len(members)
    entries = tuple(Entry(FIRST_TERM, index, *encode_conf_change(added(member))) for index, member in enumerate(members, 1))
    store(storage, Record(HardState(FIRST_TERM, members[0].id, last), entries))
    mark(storage, last, last)
    return storage.export()
