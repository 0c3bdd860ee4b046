"""A member's responses to HashKV, which come from its latest compactions where they can (etcd mvcc/hash.go, hashStorage).

Since 3.5, a compaction hashes the records that it passes, and the member remembers the result until it restarts. So members can
still be compared at a revision that they have compacted.
"""

from kubeproof.impl.etcd.requests import HashKVResponse
from kubeproof.impl.store import Server, Version, hash_kv
from kubeproof.impl.store.errors import ErrCompacted
from kubeproof.impl.store.hash_kv import HashedRecords, select_for_compaction
from kubeproof.impl.store.requests import ResponseHeader

REMEMBERED_MAX = 10


class Hashes:
    """The hashes of a store. It remembers the records of a compaction instead of their hash, which is rarely requested."""

    def __init__(self, kv: Server) -> None:
        self._kv = kv
        self.remembered: tuple[HashedRecords, ...] = ()

    def note_compaction(self, revision: int) -> None:
        """Remember the hash of a compaction that is about to be applied, unless it fails or an earlier one is unfinished."""
        store = self._kv.store
        if self._kv.options.version is Version.V3_4 or store.compactions:
            return
        if store.compact_revision < revision <= store.revision:
            self.remembered = (*self.remembered, select_for_compaction(store, revision))[-REMEMBERED_MAX:]

    def respond(self, revision: int) -> HashKVResponse:
        """Return the hash at a revision. After a compaction at 0, etcd takes 0 for that one. ErrCompacted, ErrFutureRev."""
        store = self._kv.store
        version = self._kv.options.version
        if version is Version.V3_4 and 0 < revision == store.compact_revision:
            raise ErrCompacted
        remembered = next((records for records in self.remembered if records.hash_revision == revision), None)
        is_unfinished = any(compaction.revision == revision for compaction in store.compactions)
        result = hash_kv(store, revision) if remembered is None or is_unfinished else remembered.compute_hash()
        response = HashKVResponse(ResponseHeader(store.revision), *result)
        return response if version >= Version.V3_6 else response._replace(hash_revision=0)
