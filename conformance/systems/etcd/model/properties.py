"""The invariants of the explored etcd cluster, and the situations that an exploration must reach.

The client component (client.py) knows all entries that any member has applied. A separate, simple model of the store
(systems/store/model/history.py) says what these must produce, and each member's real store is compared with that. A property of
two components is called with every pair of local states, and is true for the pairs that it is not about.

The *witnesses* at the end guard against a vacuous pass: for example, some restart must really replay the log.
"""

from dataclasses import dataclass, field

from kubeproof.conformance.explore.system import Local, Property
from kubeproof.conformance.systems.etcd.model.client import Client, Contradicted, compute_expected_history
from kubeproof.conformance.systems.etcd.model.member import NOW_MS, Panicked, Running
from kubeproof.conformance.systems.store.model.history import History
from kubeproof.impl.etcd.member import MemberOptions
from kubeproof.impl.store import Server, ServerState, hash_kv
from kubeproof.impl.store.hash_kv import HashKV


def has_not_panicked(state: Local) -> bool:
    """The member has not panicked."""
    return not isinstance(state, Panicked)


@dataclass(frozen=True, slots=True)
class ClientCheck:
    """The invariant that the client has not detected a violation of the property `id`."""

    id: str

    def holds(self, state: Local) -> bool:
        return not (isinstance(state, Contradicted) and state.promise == self.id)


@dataclass(frozen=True, slots=True)
class Comparison:
    """Compares the store of a member with the history of its entries. Entries up to `base` are not requests."""

    options: MemberOptions
    base: int
    _hashes: dict[ServerState, HashKV] = field(default_factory=dict, init=False, repr=False, compare=False)

    def applies_once(self, one: Local, other: Local) -> bool:
        """The revision is that of the entries up to the consistent index: each was applied exactly once."""
        pair = self._pair_with_history(one, other)
        return pair is None or pair[0].member.server.kv.revision == pair[1].revision

    def is_durable(self, one: Local, other: Local) -> bool:
        """In a cluster of one, every acknowledged write is in the synced log, so it survives a crash."""
        if not isinstance(one, Running) or not isinstance(other, Client):
            return True
        synced = one.member.wal.synced.entries[-1].index
        return compute_expected_history(other, synced - self.base).revision >= other.known

    def has_written(self, one: Local, other: Local) -> bool:
        """The store contains the result of its applied entries."""
        pair = self._pair_with_history(one, other)
        if pair is None:
            return True
        found = self._restore_server(pair[0]).store.range(b"\x00", b"", 0).kvs
        return tuple(found) == tuple(pair[1].at(pair[1].revision).values())

    def agree(self, one: Local, other: Local) -> bool:
        """Members that have applied the same entries have the same revision and hash."""
        if not isinstance(one, Running) or not isinstance(other, Running) or one.applied != other.applied:
            return True
        return self._hash_store(one) == self._hash_store(other)

    def _hash_store(self, state: Running) -> HashKV:
        """Return the revision and hash of a member's store. Many states of members have the same store."""
        kv = state.member.server.kv
        if kv not in self._hashes:
            self._hashes[kv] = hash_kv(self._restore_server(state).store)
        return self._hashes[kv]

    def _pair_with_history(self, one: Local, other: Local) -> tuple[Running, History] | None:
        """Return a member with the expected history of its entries, or None unless these are a member and the client."""
        if isinstance(one, Running) and isinstance(other, Client):
            return one, compute_expected_history(other, one.applied - self.base)
        return None

    def _restore_server(self, state: Running) -> Server:
        return Server.restore(self.options.server.store, state.member.server.kv, NOW_MS)


def list_invariants(options: MemberOptions, base: int, *, alone: bool) -> tuple[Property, ...]:
    """Return all invariants.

    Durability is checked only if the member is `alone`. In a larger cluster, a write need only be in the logs of a quorum.
    """
    comparison = Comparison(options, base)
    invariants = (
        Property("no_panic", "No member panics.", has_not_panicked),
        Property(
            "acknowledged_writes_survive", "An applied entry is never replaced.", ClientCheck("acknowledged_writes_survive").holds
        ),
        Property("applied_in_order", "Entries are applied without gaps.", ClientCheck("applied_in_order").holds),
        Property(
            "reads_are_linearizable",
            "A read returns no older revision than any client had received before the read was sent.",
            ClientCheck("reads_are_linearizable").holds,
        ),
        Property(
            "reads_what_was_written", "A read returns the contents of its revision.", ClientCheck("reads_what_was_written").holds
        ),
        Property("applied_once", "The revision is that of the entries up to the consistent index.", comparison.applies_once, 2),
        Property("has_what_was_written", "The store contains the result of these entries.", comparison.has_written, 2),
        Property("members_agree", "Members with the same consistent index have the same hash.", comparison.agree, 2),
    )
    if not alone:
        return invariants
    durable = Property("acknowledged_writes_are_durable", "Every acknowledged write survives a crash.", comparison.is_durable, 2)
    return (durable, *invariants)


def has_uncommitted_write(one: Local, other: Local) -> bool:
    """A write was acknowledged but not committed by the backend: only the log has it."""
    if not isinstance(one, Running) or not isinstance(other, Client):
        return False
    return other.known > 1 and dict(one.member.server.kv.committed.meta).get("consistent_index", 0) < one.applied


def has_entries_to_replay(state: Local) -> bool:
    """After a crash the log has entries that the backend does not have."""
    return isinstance(state, Running) and state.boots > 1 and state.member.wal.synced.entries[-1].index > state.applied


def deposed(one: Local, other: Local) -> bool:
    """Two members consider themselves leader, in different terms."""
    return (
        isinstance(one, Running) and isinstance(other, Running) and one.is_leader and other.is_leader and one.term != other.term
    )


def has_snapshot(state: Local) -> bool:
    """A member has received a snapshot."""
    return isinstance(state, Running) and bool(state.member.snapshots)


def has_compacted_log(state: Local) -> bool:
    """A log starts after a snapshot."""
    return isinstance(state, Running) and state.member.wal.synced.snapshot.index > 0


AN_UNSYNCED_WRITE = Property("an_unsynced_write", "An acknowledged write is only in the log.", has_uncommitted_write, 2)
A_REPLAY = Property("a_replay", "A restarted member has entries to replay.", has_entries_to_replay)
A_DEPOSED_LEADER = Property("a_deposed_leader", "Two members consider themselves leader.", deposed, 2)
A_SNAPSHOT = Property("a_snapshot", "A member has received a snapshot.", has_snapshot)
A_CUT_LOG = Property("a_cut_log", "A log was compacted.", has_compacted_log)
